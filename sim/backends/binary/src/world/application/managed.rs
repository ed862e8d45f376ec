//! Fails a managed database over: runs the commands that demote and promote its servers, and moves its name.

use crate::linux::JobId;
use crate::world::{BinaryWorld, Purpose};
use crate::{Command, Exit};
use firedrill_checkers::record::{NodeClass, Sentence};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::{FaultId, HostIndex, Resolution};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Default)]
pub(super) struct Endpoint {
    /// The time at which the name has moved.
    pub(super) moved_at: Option<u64>,
    /// The old primary, once it refuses writes.
    pub(super) demoted: Option<usize>,
    /// The time at which each machine has last looked it up, and the address that it has got.
    pub(super) lookups: BTreeMap<HostIndex, (u64, Option<std::net::Ipv4Addr>)>,
    /// The commands that run, each with its output.
    outputs: BTreeMap<JobId, String>,
}

impl BinaryWorld {
    /// Whether a node belongs to a managed database, whose redundancy is the matter of its provider.
    pub(in crate::world) fn is_managed(&self, node: usize) -> bool {
        self.application.plan.managed.is_some() && self.shared.members[node].class == NodeClass::Data
    }

    pub(in crate::world) fn see_lookup(
        &mut self,
        host: HostIndex,
        name: &str,
        address: Option<std::net::Ipv4Addr>,
    ) {
        if self.application.plan.managed.as_ref().is_some_and(|it| match self.shared.pods {
            Some(_) => it.services.iter().any(|(own, _)| name.ends_with(own)),
            None => self.shared.is_called(it.primary, name, host),
        }) {
            self.application.endpoint.lookups.insert(host, (self.shared.linux.now(), address));
        }
    }

    pub(in crate::world) fn change_role(&mut self, fault: FaultId, node: usize, promotes: bool) {
        let managed = self.application.plan.managed.as_ref();
        let Some(managed) = managed.filter(|it| self.is_managed(node) && (it.primary == node) != promotes)
        else {
            let problem = "the fault `failover` needs the primary and the standby of a project that --check or --test has given one";
            self.is_over = true;
            return self.shared.linux.report_problem(problem.to_owned());
        };
        let command: Command = if promotes { &managed.promote } else { &managed.demote }.clone();
        match self.takes_commands(node).then(|| self.shared.start_command(node, &command)) {
            Some(Ok(job)) => {
                self.jobs.insert(job, Purpose::Role { fault, node, promotes });
                self.application.endpoint.outputs.insert(job, String::new());
            }
            Some(Err(error)) => self.fail(node, &format!("cannot run `{}`: {error}", command.program())),
            None => self.fail(node, "is not running, so the failover cannot take place"),
        }
    }

    pub(in crate::world) fn read_role_output(&mut self, job: JobId, bytes: &[u8]) {
        crate::world::append_output(self.application.endpoint.outputs.entry(job).or_default(), bytes);
    }

    pub(in crate::world) fn role_changed(&mut self, job: JobId, exit: Exit) {
        let Some(Purpose::Role { fault, node, promotes }) = self.jobs.remove(&job) else { return };
        let output = self.application.endpoint.outputs.remove(&job).unwrap_or_default();
        let primary = self.application.plan.managed.as_ref().map_or(node, |it| it.primary);
        if exit != Exit::Code(0) {
            let what = if promotes { "promoted" } else { "made read-only" };
            let line = output.trim().lines().last();
            return self.fail(
                node,
                &format!(
                    "could not be {what}: the command exited with {exit:#} (`{}`)",
                    line.unwrap_or_default()
                ),
            );
        }
        self.shared.linux.count_effect(fault);
        if !promotes {
            self.application.endpoint.demoted = Some(node);
            // MariaDB lets the open sessions of `root` write on, and our own clients may have no other login.
            let all = &self.shared.members;
            let server = self.shared.members[node].host;
            let clients = all.iter().filter(|it| it.class.is_client());
            let pairs = Vec::from_iter(clients.flat_map(|it| [(it.host, server), (server, it.host)]));
            self.shared.linux.net.reset(fault, &pairs);
            return self.announce(node, Shard(0), Observation::Note(Sentence::MadeReadOnly.with(&[])));
        }
        let name = self.shared.members[primary].name.clone();
        let address = self.shared.ip_of(node);
        for zone in BTreeSet::from_iter(self.shared.hosts.iter().map(|host| host.zone.clone())) {
            self.shared.names.change(fault, &zone, &name, Resolution::Ip(address));
        }
        if let Some((pods, managed)) = self.shared.pods.as_mut().zip(self.application.plan.managed.as_ref()) {
            pods.moved_names.clone_from(&managed.services);
        }
        self.application.endpoint.moved_at = Some(self.shared.linux.now());
        self.announce(node, Shard(0), Observation::Note(Sentence::Promoted.with(&[&name, &address])));
    }
}
