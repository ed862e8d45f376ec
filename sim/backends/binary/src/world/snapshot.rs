//! Freezes a world, and makes copies of it.

use super::{BinaryWorld, Shared};
use crate::linux::{Frozen, Mappings};
use std::io;

pub(crate) struct Snapshot {
    world: BinaryWorld,
    frozen: Frozen,
}

impl BinaryWorld {
    /// Prepares a snapshot without changing anything, or says why there can be none.
    pub(crate) fn prepare_snapshot(&self) -> Result<Mappings, String> {
        if let Some((node, _)) = self.programs.iter().find(|(_, real)| !real.log.journal.is_complete()) {
            return Err(format!("{} has printed too much", self.shared.members[*node].name));
        }
        if !self.built_in.can_be_cloned() || self.models.copy().is_none() {
            return Err("a client cannot be copied".to_owned());
        }
        self.shared.linux.mappings_for_snapshot()
    }

    pub(crate) fn freeze(mut self, mappings: Mappings) -> io::Result<Snapshot> {
        Ok(Snapshot { frozen: self.shared.linux.freeze(mappings)?, world: self })
    }
}

impl Snapshot {
    pub(crate) fn bytes(&self) -> u64 {
        self.frozen.bytes
    }

    pub(crate) fn copy(&self) -> io::Result<BinaryWorld> {
        let world = &self.world;
        let shared = &self.world.shared;
        Ok(BinaryWorld {
            shared: Shared {
                linux: shared.linux.copy(&self.frozen)?,
                hosts: shared.hosts.clone(),
                members: shared.members.clone(),
                names: shared.names.clone(),
                containers: shared.containers.clone(),
                units: shared.units.clone(),
                pods: shared.pods.clone(),
                real_time: None,
                happenings: shared.happenings.clone(),
                notes: shared.notes,
            },
            programs: world.programs.clone(),
            models: world.models.copy().expect("`prepare_snapshot` has tried it"),
            built_in: world.built_in.clone(),
            dns_servers: world.dns_servers.clone(),
            queries: world.queries.clone(),
            single_query: world.single_query.clone(),
            recovery: world.recovery.clone(),
            behaviour: world.behaviour.clone(),
            witness: world.witness.clone(),
            consoles: world.consoles.clone(),
            application: world.application.clone(),
            test_commands: world.test_commands.clone(),
            jobs: world.jobs.clone(),
            tasks: world.tasks.clone(),
            inspections: world.inspections.clone(),
            orders: world.orders.clone(),
            environment: world.environment.clone(),
            report: world.report.clone(),
            refused: world.refused.clone(),
            ..*world
        })
    }
}
