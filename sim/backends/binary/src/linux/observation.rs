//! Notes the exits and the written files of some nodes, for the comparison with their steady state. This does not change the run.

use super::calls::{Call, DiskCall};
use super::{JobId, Linux, ProcessId};
use crate::Exit;
use firedrill_simulator::world::Syscall;
use std::collections::BTreeSet;

#[derive(Clone, Default)]
pub struct Observation {
    pub nodes: BTreeSet<usize>,
    /// The world takes these after each step.
    pub deeds: Vec<(JobId, Deed)>,
}

#[derive(Clone)]
pub enum Deed {
    Exited { program: String, exit: Exit },
    Wrote { path: String, bytes: u64 },
}

impl Linux {
    pub(super) fn observe_exit(&mut self, id: ProcessId, exit: Exit) {
        let process = &self.processes[id];
        if self.observation.nodes.contains(&process.node) {
            let program = String::from_utf8_lossy(&process.name).into_owned();
            self.observation.deeds.push((process.job, Deed::Exited { program, exit }));
        }
    }

    pub(super) fn observe_disk_call(&mut self, call: &Call, done: &DiskCall, result: i64) {
        let writes = matches!(done.family, Syscall::Write | Syscall::Create | Syscall::Rename);
        if writes && result >= 0 && self.observation.nodes.contains(&call.node) {
            let bytes = if done.family == Syscall::Write { result as u64 } else { 0 };
            let job = self.processes[call.process].job;
            self.observation.deeds.push((job, Deed::Wrote { path: done.path.clone(), bytes }));
        }
    }
}
