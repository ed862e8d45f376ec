//! Repeats the first start of containers within a run, as `docker compose down --volumes` and `up` do.

use crate::world::{BinaryWorld, Task};
use firedrill_checkers::record::Life;
use firedrill_simulator::world::Data;
use std::time::Duration;

impl BinaryWorld {
    pub(in crate::world) fn recreate(&mut self, node: usize) {
        self.end(node, Life::Killed);
        if !self.is_container(node) {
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
