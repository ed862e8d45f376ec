//! Stops a thread for the work that no system call shows, such as the replay of a log that only real load would have filled.

use super::{LARGE_FILE, is_named};
use crate::data::Trigger;
use crate::linux::Linux;
use crate::linux::calls::Call;
use crate::linux::exec::Exec;
use crate::linux::fs::InodeId;
use memchr::memmem;

impl Linux {
    fn begin_steps(&mut self, call: &Call, has_happened: impl Fn(&Trigger) -> bool) {
        let Some(costs) = self.meter.costs.as_ref().filter(|it| !it.steps.is_empty()).cloned() else {
            return;
        };
        for step in costs.steps.iter().filter(|step| has_happened(&step.begins)) {
            let is_its_program = match &step.program {
                Some(name) => is_named(&self.processes[call.process].started_with.path, name),
                None => self.is_server(&costs, call.process),
            };
            // Another process of the server may copy the line into its log file.
            let now = self.time_of_run(self.now);
            let is_under_way =
                self.meter.work.iter().any(|(.., it)| {
                    (usize::from(it.node), it.kind) == (call.node, step.kind) && it.until > now
                });
            if is_its_program && !is_under_way {
                let time = self.charge(call.thread, step.bytes, step.rate);
                self.hold_until(call.thread, time.end);
                self.note_work(call.process, (step.kind, false), step.bytes, time).is_calculated = true;
            }
        }
    }

    pub(in crate::linux) fn begin_logged_steps(&mut self, call: &Call, bytes: &[u8]) {
        self.begin_steps(
            call,
            |it| matches!(it, Trigger::Logs(text) if memmem::find(bytes, text.as_bytes()).is_some()),
        );
    }

    /// The file is being opened for writing.
    pub(in crate::linux) fn begin_steps_of_file(&mut self, call: &Call, inode: InodeId, path: &[u8]) {
        if self.length_of(call.node, inode) >= LARGE_FILE {
            self.begin_steps(call, |it| matches!(it, Trigger::Opens(end) if path.ends_with(end.as_bytes())));
        }
    }

    pub(in crate::linux) fn begin_steps_of_fork(&mut self, call: &Call) {
        self.begin_steps(call, |it| *it == Trigger::Forks);
    }

    /// Gives the server the arguments that fit it to the sample.
    pub(in crate::linux) fn add_arguments_for_sample(&self, node: usize, exec: &mut Exec) {
        if let Some(costs) = self.meter.costs.as_ref().filter(|it| it.is_server(node, &exec.path)) {
            exec.arguments.extend(costs.arguments.iter().map(|word| word.clone().into_bytes()));
        }
    }
}
