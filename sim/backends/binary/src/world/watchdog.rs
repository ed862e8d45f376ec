//! Resets a machine whose watchdog has expired. That is a loss of power which no fault has planned.

use super::{BinaryWorld, Task};
use crate::Restart;
use firedrill_checkers::record::Sentence;
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::{Action, Data, FaultId};
use std::time::Duration;

const REBOOT_TAKES: Duration = Duration::from_secs(30);
/// The reset must not count as the effect of any fault.
const NO_FAULT: FaultId = FaultId(u32::MAX);

impl BinaryWorld {
    pub(super) fn reset_by_watchdog(&mut self, node: usize) {
        self.announce(node, Shard(0), Observation::Note(Sentence::WatchdogReset.with(&[])));
        let machine = self.shared.machine_below(self.shared.members[node].host);
        let on_machine = (0..self.shared.members.len()).filter(|it| self.shared.members[*it].host == machine);
        let returning = Vec::from_iter(on_machine.filter(|it| self.starts_at_boot(*it)));
        for action in self.among_pods(NO_FAULT, &Action::LoseHost(machine)) {
            self.inject(NO_FAULT, &action);
        }
        for node in returning {
            self.plan_after(REBOOT_TAKES, Task::StartWith(node, Data::Kept));
        }
    }

    /// A process that a fault keeps down returns with the end of that fault.
    fn starts_at_boot(&self, own: usize) -> bool {
        let is_start = |task: &Task| matches!(task, Task::StartWith(node, _) | Task::Restart { node, .. } if *node == own);
        // The boot of a host chooses its services itself.
        self.is_unit(own)
            || self.shared.containers.get(&own).is_none_or(|it| !matches!(it.spec.restart, Restart::No))
                && (self.shared.members[own].is_up || self.tasks.values().any(is_start))
    }
}
