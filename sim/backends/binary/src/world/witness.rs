//! Collects the evidence that faults have done what they claim: who reached a node during a cut, which data has survived, and which
//! programs have run. Looking at these changes nothing in a run.

use super::BinaryWorld;
use super::writers::Arrivals;
use crate::linux::{ProgramFile, Volume};
use firedrill_checkers::record::witnessed::Witnessed;
use firedrill_checkers::record::{NodeClass, NodeIndex};
use firedrill_simulator::world::{Action, FaultId};
use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub(super) struct Witness {
    /// The keys are the indices of the harness, which stay the same when a pod's successor runs in another slot.
    servers: BTreeMap<usize, Server>,
    /// For each active cut, what each data node had got from writers before it.
    cuts: BTreeMap<FaultId, BTreeMap<usize, Arrivals>>,
    /// The nodes that were reached during each cut, and whether that was certainly by a writer.
    reached: BTreeMap<(u32, NodeIndex), bool>,
    emptied: Vec<Volume>,
    /// The volumes that were not emptied for a restore, with their nodes.
    spared: Vec<(usize, Volume)>,
}

/// A container whose servers listened when a fault began.
#[derive(Clone)]
struct Server {
    data: Vec<Volume>,
    image: String,
    programs: Vec<ProgramFile>,
    /// The programs that it last ran with another image.
    upgraded: Vec<ProgramFile>,
}

impl Server {
    /// An interpreter is taken to run new code, unless a volume keeps another of the server's programs as it was.
    fn has_other_release(&self) -> bool {
        let is_old = |file: &ProgramFile| self.programs.iter().any(|it| it.is_same_as(file));
        !self.upgraded.iter().all(is_old)
            || self.upgraded.iter().any(|it| it.is_interpreter)
                && self.upgraded.iter().all(|it| it.is_in_image)
    }
}

impl BinaryWorld {
    pub(super) fn witness_fault(&mut self, fault: FaultId, action: &Action) {
        if matches!(action, Action::Block(_)) {
            self.witness.cuts.insert(fault, self.arrivals_from_writers());
        }
        self.witness_first_state();
    }

    pub(super) fn witness_first_state(&mut self) {
        for node in 0..self.shared.members.len() {
            let member = self.shared.counterpart(node);
            let is_new = self.shared.main_of(node).is_none() && !self.witness.servers.contains_key(&member);
            if !is_new {
                continue;
            }
            let linux = &mut self.shared.linux;
            let Some(image) = linux.image_of(node) else { continue };
            let image = image.to_owned();
            let programs = linux.programs_of_servers(node);
            if !programs.is_empty() {
                self.witness.servers.insert(
                    member,
                    Server { data: linux.data_volumes_of(node), image, programs, upgraded: Vec::new() },
                );
            }
        }
    }

    /// Returns the running containers that listened when a fault began, and do not listen now.
    pub(super) fn starting_servers(&mut self) -> Vec<usize> {
        let shared = &mut self.shared;
        let mut nodes = Vec::from_iter(self.witness.servers.keys().map(|member| shared.counterpart(*member)));
        nodes
            .retain(|node| shared.members[*node].is_up && shared.linux.programs_of_servers(*node).is_empty());
        nodes
    }

    pub(super) fn witness_heal(&mut self, fault: FaultId) {
        let reached = self.reached_during(fault);
        self.witness.reached.extend(reached);
        self.witness.cuts.remove(&fault);
    }

    /// Notes the programs of the containers that have got another image.
    pub(super) fn witness_servers(&mut self) {
        for (member, server) in &mut self.witness.servers {
            let node = self.shared.counterpart(*member);
            let linux = &mut self.shared.linux;
            if linux.image_of(node) != Some(&server.image)
                && let programs @ [_, ..] = &linux.programs_of_servers(node)[..]
            {
                server.upgraded = programs.to_vec();
            }
        }
    }

    /// Empties the named volumes with a node's data although other containers use them. A volume that also has the data of another
    /// server is emptied only if that loses its data too.
    pub(super) fn empty_data_volumes(&mut self, node: usize, with_all_others: bool) {
        let Witness { servers, emptied, .. } = &mut self.witness;
        let shared = &mut self.shared;
        let is_spared = |other: usize| {
            other != node && !(with_all_others && shared.members[other].class == NodeClass::Data)
        };
        let others = servers.iter().filter(|(other, _)| is_spared(shared.counterpart(**other)));
        let of_others = Vec::from_iter(others.flat_map(|(_, it)| &it.data));
        for volume in shared.linux.volumes_of(node).into_iter().filter(|it| it.is_named) {
            if servers.get(&shared.counterpart(node)).is_some_and(|it| it.data.contains(&volume))
                && !of_others.iter().any(|it| it.is_same_as(&volume))
            {
                shared.linux.empty_if_shared(node, &volume);
                emptied.push(volume);
            }
        }
    }

    /// Removes the data of a service from its host.
    pub(super) fn reset_data_folders(&mut self, node: usize) {
        let folders = self.witness.servers.get(&node).map(|it| it.data.clone()).unwrap_or_default();
        if folders.is_empty() && self.shared.members[node].class == NodeClass::Data {
            self.fail(
                node,
                "cannot lose its data, because it has neither a working directory nor open files",
            );
        }
        folders.iter().for_each(|folder| self.shared.linux.reset_folder(node, folder));
    }

    /// Empties the volumes of a data node for a restore.
    pub(super) fn empty_volumes(&mut self, node: usize) {
        let others = self.shared.linux.empty_volumes_of(node);
        self.witness.spared.extend(others.into_iter().map(|volume| (node, volume)));
        self.empty_data_volumes(node, true);
    }

    fn reached_during(&self, cut: FaultId) -> Vec<((u32, NodeIndex), bool)> {
        let Some(earlier) = self.witness.cuts.get(&cut) else { return Vec::new() };
        let grown = |(node, now): (usize, Arrivals)| {
            let before = earlier.get(&node).copied().unwrap_or_default();
            let is_certain = now.certain > before.certain;
            (is_certain || now.unreadable > before.unreadable)
                .then(|| ((cut.0, self.index_of(node)), is_certain))
        };
        self.arrivals_from_writers().into_iter().filter_map(grown).collect()
    }

    fn index_of(&self, node: usize) -> NodeIndex {
        NodeIndex(self.shared.counterpart(node) as u16)
    }

    pub(super) fn witnessed(&self) -> Witnessed {
        let Witness { servers, cuts, reached, emptied, spared } = &self.witness;
        let mut seen = Witnessed {
            sees_inside: self.shared.real_time.is_none(),
            grown: self.recovery.grown(),
            state: self.recovery.state(),
            cluster: self.shared.recorded_cluster(),
            lack_of_inventory: self.lack_of_inventory(),
            ..Witnessed::default()
        };
        for (key, is_certain) in
            reached.clone().into_iter().chain(cuts.keys().flat_map(|cut| self.reached_during(*cut)))
        {
            seen.reached.insert(key);
            seen.unreadable.extend((!is_certain).then_some(key));
        }
        let is_kept = |node: usize, volume: &Volume| {
            !emptied.contains(volume) && self.shared.linux.volumes_of(node).contains(volume)
        };
        seen.kept_volumes =
            spared.iter().filter(|(node, it)| is_kept(*node, it)).map(|(_, it)| it.path.clone()).collect();
        for (member, server) in servers.iter().filter(|(member, _)| self.shared.is_in_layout(**member)) {
            let node = self.shared.counterpart(*member);
            let kept = server.data.iter().filter(|it| is_kept(node, it));
            seen.kept_data.extend(kept.map(|it| (self.index_of(node), it.path.clone())));
            let change =
                (!server.upgraded.is_empty()).then(|| (self.index_of(node), server.has_other_release()));
            seen.upgraded.get_or_insert_default().extend(change);
        }
        seen
    }
}
