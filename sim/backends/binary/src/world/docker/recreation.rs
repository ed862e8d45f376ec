//! Gives services new containers within a run, with or without their volumes.

use crate::world::{BinaryWorld, Task};
use firedrill_checkers::record::Life;
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::world::Data;
use std::time::Duration;

impl BinaryWorld {
    /// Repeats the first start, as `docker compose down --volumes` and `up` do.
    pub(in crate::world) fn recreate(&mut self, node: usize) {
        self.end(node, Life::Killed);
        if !self.is_container(node) || self.is_unit(node) {
            return self.start(node, Data::Wiped);
        }
        let linux = &mut self.shared.linux;
        let running = self.shared.containers.keys().filter(|it| self.shared.members[**it].is_up);
        let in_use = Vec::from_iter(running.flat_map(|it| linux.volumes_of(*it)));
        for volume in linux
            .volumes_of(node)
            .iter()
            .filter(|it| it.is_named && !in_use.iter().any(|used| used.is_same_as(it)))
        {
            linux.empty_if_shared(node, volume);
        }
        linux.renew_container(node);
        self.start_as_new(node);
    }

    /// Does what `docker compose up --force-recreate` does to a container that it has stopped. The new container has the named
    /// volumes, the anonymous volumes and the bind mounts of the old one, but not its writable layer.
    pub(in crate::world) fn replace(&mut self, node: usize) {
        if !self.is_container(node) || self.is_unit(node) {
            return self.start(node, Data::Kept);
        } else if self.is_finished_job(node) {
            return;
        }
        self.end(node, Life::Killed);
        let spec = &mut self.managed(node).spec;
        if spec.has_generated_host_name {
            // Containers that share a network have the same host name, and derive the same new one from it.
            let new = format!("c{:011x}", StableHasher::digest(&spec.sandbox.host_name) >> 20);
            let old = std::mem::replace(&mut spec.sandbox.host_name, new.clone());
            for name in spec.networks.values_mut().flatten().filter(|name| **name == old) {
                name.clone_from(&new);
            }
        }
        let sandbox = spec.sandbox.clone();
        self.shared.linux.recreate_container(node, sandbox);
        self.start_as_new(node);
    }

    fn start_as_new(&mut self, node: usize) {
        // This drops a planned restart.
        self.real(node).starts += 1;
        let managed = self.managed(node);
        managed.was_job |= std::mem::take(&mut managed.is_job);
        managed.first_start = Some(managed.spec.start_time);
        managed.is_finished = false;
        (managed.exit, managed.back_off, managed.health) = Default::default();
        // The containers on which it depends may be recreated in the same moment.
        self.plan_after(Duration::from_millis(1), Task::StartDueContainers);
    }
}
