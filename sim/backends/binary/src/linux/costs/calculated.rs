//! Charges the work that no system call shows, such as the replay of a log that only real load would have filled. The server's profile
//! gives its size, and the event that triggers it.

use super::{LARGE_FILE, Throughput, has_file_name};
use crate::data::Trigger;
use crate::linux::Linux;
use crate::linux::calls::Call;
use crate::linux::fs::InodeId;
use firedrill_contract::units::Bytes;
use memchr::memmem;

impl Linux {
    pub(in crate::linux) fn charge_work_of_log_line(&mut self, call: &Call, bytes: &[u8]) {
        self.charge_triggered_work(
            call,
            |it| matches!(it, Trigger::Logs(text) if memmem::find(bytes, text.as_bytes()).is_some()),
        );
    }

    /// The call opens this file for writing.
    pub(in crate::linux) fn charge_work_of_open(&mut self, call: &Call, inode: InodeId, path: &[u8]) {
        if Bytes(self.length_of(call.node, inode)) >= LARGE_FILE {
            self.charge_triggered_work(
                call,
                |it| matches!(it, Trigger::Opens(end) if path.ends_with(end.as_bytes())),
            );
        }
    }

    pub(in crate::linux) fn charge_work_of_fork(&mut self, call: &Call) {
        self.charge_triggered_work(call, |it| *it == Trigger::Forks);
    }

    fn charge_triggered_work(&mut self, call: &Call, has_happened: impl Fn(&Trigger) -> bool) {
        let Some(costs) = self.costs.active.clone() else { return };
        for work in costs.steps.iter().filter(|work| has_happened(&work.begins)) {
            let is_its_program = match &work.program {
                Some(name) => has_file_name(&self.processes[call.process].started_with.path, name),
                None => self.is_server(&costs, call.process),
            };
            // Another process of the server may copy the line into its log file, which must not begin the work again.
            if is_its_program && !self.costs.work.is_in_progress(call.node, work.kind, self.now_in_run()) {
                self.charge_work(call, work.kind, Bytes(work.bytes), Throughput(work.rate)).is_calculated =
                    true;
            }
        }
    }
}
