//! Keeps the stacks of crashes and of failed assertions.
//!
//! Many servers catch a fatal signal, print a report and exit later, and Java's runtime catches thousands that mean nothing. So a
//! signal only copies the top of a stack. The copy is unwound if the process dies of that signal, and named if the world asks for it.

use super::names;
use super::threads::{Stopped, Unwound};
use crate::examination::{Failure, Process};
use crate::linux::signals::SignalInfo;
use crate::linux::{JobId, Linux, ProcessId, SECOND, ThreadId};
use crate::stacks::FrameKind;
use firedrill_checkers::record::stacks::Stack;
use linux_raw_sys::general::{SI_KERNEL, SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};
use std::time::Duration;

/// A process that is still running after this time has survived its signal.
const HANDLER_TIME_MAX: u64 = 60 * SECOND;
/// Go turns a fault into a panic, and returns from its handler. The program then exits with this code unless it recovers.
const EXIT_OF_GO_PANIC: i32 = 2 << 8;
/// A replay lists no more failures than these.
const FAILURES_MAX: usize = 1_000;

/// A failure of a thread.
#[derive(Clone)]
struct Stop {
    number: u64,
    at: u64,
    event: String,
}

#[derive(Clone)]
pub(super) struct Signalled {
    stop: Stop,
    thread: ThreadId,
    /// The number of handlers that were running before.
    handlers: u32,
    /// The thread that has got the signal comes first.
    threads: Vec<Stopped>,
}

#[derive(Clone)]
pub(super) struct Crashed {
    stop: Stop,
    job: JobId,
    ended_at: u64,
    process: Process,
    threads: Vec<Unwound>,
}

fn name_of_fatal(signal: u32) -> Option<&'static str> {
    Some(match signal {
        SIGSEGV => "SIGSEGV",
        SIGBUS => "SIGBUS",
        SIGILL => "SIGILL",
        SIGFPE => "SIGFPE",
        SIGABRT => "SIGABRT",
        SIGTRAP => "SIGTRAP",
        SIGSYS => "SIGSYS",
        _ => return None,
    })
}

impl Linux {
    /// Notes a signal that a thread is about to get, if it is one of a crash.
    pub(in crate::linux) fn see_signal(&mut self, id: ThreadId, info: SignalInfo) {
        let Some(name) = name_of_fatal(info.signal) else { return };
        let process = self.threads[id].process;
        // A handler often ends with the same signal or with `abort`, whose stack shows only the handler.
        if self.is_handling(process) {
            return;
        }
        let has_address =
            [SIGSEGV, SIGBUS].contains(&info.signal) && (1..SI_KERNEL as i32).contains(&info.code);
        let event =
            if has_address { format!("{name} for address {:#x}", info.details[0]) } else { name.to_owned() };
        let stop = self.count_stop(id, event, Some(info));
        let threads = self.threads_to_show(id).into_iter().map(|it| self.stopped_with_copy(it)).collect();
        let handlers = self.processes[process].signal_frames;
        self.examiner.signals.insert(process, Signalled { stop, thread: id, handlers, threads });
    }

    /// Whether the handler of a process's last fatal signal still runs.
    fn is_handling(&mut self, id: ProcessId) -> bool {
        let Some(signal) = self.examiner.signals.get(&id) else { return false };
        let has_returned = self.processes[id].signal_frames <= signal.handlers;
        if has_returned
            || self.now - signal.stop.at > HANDLER_TIME_MAX
            || !self.threads.contains_key(signal.thread)
        {
            return false;
        }
        // Only the stack shows whether the handler has left by `longjmp`.
        let threads = self.unwind(id, &[self.stopped(signal.thread)]);
        threads.iter().flat_map(|it| &it.frames).any(|frame| frame.kind == FrameKind::Signal)
    }

    fn count_stop(&mut self, id: ThreadId, event: String, signal: Option<SignalInfo>) -> Stop {
        self.examiner.stops += 1;
        let number = self.examiner.stops;
        if self.examiner.wanted.core_at == Some(number) {
            self.dump_core(self.threads[id].process, Some(id), signal);
        }
        Stop { number, at: self.now, event }
    }

    fn shows_all_threads(&self) -> bool {
        self.examiner.found.failures.len() < self.examiner.wanted.failures_with_stacks
    }

    fn threads_to_show(&self, failed: ThreadId) -> Vec<ThreadId> {
        let mut threads = vec![failed];
        if self.shows_all_threads() {
            threads.extend(
                self.processes[self.threads[failed].process].threads.iter().filter(|it| **it != failed),
            );
        }
        threads
    }

    /// Unwinds the stacks of a process that is ending with this wait status, if a signal explains that.
    pub(in crate::linux) fn see_end(&mut self, id: ProcessId, status: i32) {
        let is_handling = status != 0 && status & 0x7f == 0 && self.is_handling(id);
        let Some(signal) = self.examiner.signals.remove(&id) else { return };
        let is_explained = match status as u32 & 0x7f {
            0 => is_handling,
            cause => name_of_fatal(cause).is_some(),
        };
        let may_be_panic_of_go = status == EXIT_OF_GO_PANIC && self.now - signal.stop.at < SECOND;
        if !is_explained && !may_be_panic_of_go {
            return;
        }
        let threads = self.unwind(id, &signal.threads);
        // Another runtime, such as Java's, can exit with that code soon after a signal that it has survived.
        let mut frames = threads.iter().flat_map(|thread| &thread.frames);
        if is_explained
            || frames.any(|raw| raw.code.as_ref().is_some_and(|it| it.module.is_go_at(raw.address)))
        {
            let process = self.without_threads(id);
            let crashed = Crashed {
                stop: signal.stop,
                job: self.processes[id].job,
                ended_at: self.now,
                process,
                threads,
            };
            self.examiner.crashes.insert(self.processes[id].node, crashed);
        }
    }

    /// Returns the stack of the process of a job that has just crashed. A shell that has started it may have exited since.
    pub fn take_stack_of_crash(&mut self, node: usize, job: JobId) -> Option<Stack> {
        let crashed = self
            .examiner
            .crashes
            .remove(&node)
            .filter(|it| it.job == job && self.now - it.ended_at < SECOND)?;
        self.report_failure(node, crashed.stop, crashed.process, &crashed.threads)
    }

    /// Returns the stack of a thread that stands at the call by which it reports a failed assertion.
    pub(in crate::linux) fn stack_of_assertion(&mut self, id: ThreadId, message: &str) -> Option<Stack> {
        let process = self.threads.get(id)?.process;
        let stop = self.count_stop(id, format!("the failed assertion \"{message}\""), None);
        let stopped = Vec::from_iter(self.threads_to_show(id).into_iter().map(|it| self.stopped(it)));
        let threads = self.unwind(process, &stopped);
        let stack =
            self.report_failure(self.threads[id].node, stop, self.without_threads(process), &threads)?;
        // The message may hold a password, and the record of the property has it already.
        Some(Stack { event: "the failed assertion".to_owned(), ..stack })
    }

    fn report_failure(
        &mut self,
        node: usize,
        stop: Stop,
        mut process: Process,
        threads: &[Unwound],
    ) -> Option<Stack> {
        let failed = threads.first()?;
        if self.shows_all_threads() {
            process.threads = threads.iter().map(names::all_frames).collect();
        }
        if self.examiner.found.failures.len() < FAILURES_MAX {
            let since = if self.origin > 0 { stop.at.checked_sub(self.origin) } else { None };
            self.examiner.found.failures.push(Failure {
                stop: stop.number,
                at: since.map(Duration::from_nanos),
                node: self.nodes[node].name.clone(),
                event: stop.event.clone(),
                process,
            });
        }
        Some(Stack { thread: failed.tid, event: stop.event, frames: names::top_frames(failed) })
    }
}
