//! Runs threads, one at a time. A thread runs until it waits or its time slice ends. Slices are counted in system calls and
//! clock readings, never in real time, so the host's load cannot change a run.
//!
//! A thread is always in exactly one of these states:
//!
//! - It is *running*.
//! - It is *runnable*, in the queue from which the seed picks the next thread.
//! - It is *blocked* in a call, until a channel, a timeout or a signal wakes it (see `waiting`).
//! - It is *delayed* by a busy machine, its I/O or its CPU limit, until its `Alarm::Scheduled` makes it runnable.
//! - It is *held* by the fault `delay_threads`, until its `Alarm::Released` or the end of that fault (see `holds`).
//! - It is *parked*, because it would run but its node is paused or its process is stopped.

use super::calls::{Call, Halt};
use super::true_time::TrueTime;
use super::{Linux, SECOND, ThreadId};
use crate::guest::Stop;
use crate::guest::arch::CounterRead;
use crate::guest::layout::{CALL_NANOS, CALL_YIELD, READING_NANOS, SHARED_SIZE, field};
use firedrill_contract::{ChaCha8Rng, Random, stream};
use linux_raw_sys::general::{SIGKILL, SIGTRAP};
use std::io;
use std::time::Duration;

const SLICE_CALLS: u64 = 200;
const SLICE_READINGS: u64 = 2_000;
/// A thread whose system calls have taken this much virtual time without one wait is taken to poll, and is slowed down.
const POLLS_AFTER: Duration = Duration::from_millis(500);

/// How the seed varies the order of threads.
#[derive(Clone)]
pub(super) struct Schedule {
    pub(super) random: ChaCha8Rng,
    /// Whether any runnable thread may be next, and not just the one that has waited longest.
    shuffles: bool,
    /// One slice in this many ends after a few calls; none if zero.
    short_slice_in: u64,
    /// This many TCP segments in a million arrive in two parts, if the run allows that.
    split_ppm: u32,
    /// The time at which the latest slice began, plus the naps in it.
    pub(super) slice_began: TrueTime,
    /// The thread that has the present slice. It is `None` between slices.
    pub(super) running: Option<ThreadId>,
}

/// The virtual CPU time of a thread, from which the scheduler also tells whether the thread polls.
#[derive(Clone, Copy, Default)]
pub struct CpuUsage {
    /// The sum of its finished slices.
    pub(super) total: Duration,
    total_at_last_wait: Duration,
    /// The time since which it has not waited for anything. The sleeps that the scheduler imposes do not count as waits.
    busy_since: Option<TrueTime>,
}

impl CpuUsage {
    pub(super) fn begin_running(&mut self, now: TrueTime) {
        self.busy_since.get_or_insert(now);
    }

    pub(super) fn begin_wait(&mut self) {
        self.busy_since = None;
        self.total_at_last_wait = self.total;
    }

    fn is_polling(&self) -> bool {
        self.total - self.total_at_last_wait > POLLS_AFTER
    }
}

impl Schedule {
    pub(super) fn new(seed: u64) -> Schedule {
        let mut random = stream(seed, super::purpose::SCHEDULE, 0, 0);
        let split_ppm = if random.chance(1, 4) { 50_000 } else { 0 };
        let shuffles = random.chance(1, 2);
        let short_slice_in = [0, 0, 32, 4][random.between(0, 3) as usize];
        Schedule {
            random,
            shuffles,
            short_slice_in,
            split_ppm,
            slice_began: TrueTime::default(),
            running: None,
        }
    }
}

/// What the running thread does next.
enum Next {
    Run,
    /// It waits, or it has ended.
    Rest,
}

impl Linux {
    /// Lets small segments arrive in two parts, if the present schedule is one that splits them. TCP permits that, but a
    /// network splits only what exceeds a packet, and some servers rely on it.
    pub fn allow_split_segments(&mut self) {
        self.net.split_segments(self.schedule.split_ppm);
    }

    pub(super) fn enqueue(&mut self, thread: ThreadId) {
        debug_assert!(!self.runnable.contains(&thread), "a thread is queued twice");
        self.runnable.push_back(thread);
    }

    /// Queues the threads again that could not run while their node or process was stopped.
    pub(super) fn unpark(&mut self, node: usize) {
        self.runnable.extend(self.nodes[node].parked.drain(..));
    }

    /// Lets one thread run for one slice. Returns false if none can run. The caller has nothing to do before `until`.
    pub fn run_slice(&mut self, until: Option<u64>) -> bool {
        let Some(id) = self.next_thread() else { return false };
        let node = self.threads[id].node;
        let profiled = self.begin_profiling(id);
        self.begin_slice(id);
        self.time_readings(id);
        self.allow_naps(id, until);
        if let Err(error) = self.run_thread(id) {
            self.abandon(id, &error.to_string());
        }
        self.end_slice(id, node);
        if let Some(start) = profiled {
            self.end_profiling(start);
        }
        self.take_census_if_due();
        true
    }

    /// Takes threads from the queue until one can run. Those that cannot become delayed or parked.
    fn next_thread(&mut self) -> Option<ThreadId> {
        loop {
            let last = self.runnable.len().checked_sub(1)? as u64;
            let at = if self.schedule.shuffles { self.schedule.random.between(0, last) } else { 0 };
            let id = self.runnable.remove(at as usize)?;
            // A thread that has ended stays in the queue until it is drawn.
            if !self.threads.contains_key(id) || self.sleep_if_delayed(id) || self.sleep_if_throttled(id) {
                continue;
            }
            let thread = &self.threads[id];
            let node = &mut self.nodes[thread.node];
            if node.paused_by.is_empty() && !self.processes[thread.process].is_stopped {
                return Some(id);
            }
            node.parked.push(id);
            for fault in node.paused_by.clone() {
                self.count_effect(fault);
            }
        }
    }

    /// The CPU time of the running slice, which is booked only at its end. The CPU clocks must include it, because MySQL
    /// does not start until two readings in a row have differed.
    pub(super) fn time_in_slice(&self) -> Duration {
        self.true_time().since(self.schedule.slice_began)
    }

    /// Ends the running slice after the present call.
    pub(super) fn preempt(&mut self) {
        self.supervisor.page.set(field::CALLS_LEFT, 0);
    }

    fn begin_slice(&mut self, id: ThreadId) {
        debug_assert!(self.schedule.running.is_none(), "only one thread runs at a time");
        debug_assert!(!self.threads[id].is_blocked, "a blocked thread was in the queue");
        debug_assert!(self.schedule.slice_began <= self.true_time(), "time has gone back");
        let now = self.now;
        let node = self.threads[id].node;
        self.schedule.running = Some(id);
        self.schedule.slice_began = TrueTime(now);
        self.threads[id].cpu.begin_running(TrueTime(now));
        if let Some(history) = &mut self.disk_history {
            history.slice_began = now;
        }

        // The guest reads its clocks without the supervisor, by adding these offsets to true time.
        let machine = self.machine_mut(node);
        machine.tune(now);
        let monotonic = machine.monotonic(now).wrapping_sub(now);
        let wall = monotonic.wrapping_add_signed(machine.wall_offset());
        let Schedule { random, short_slice_in, .. } = &mut self.schedule;
        let calls = if random.chance(1, *short_slice_in) { random.between(1, 4) } else { SLICE_CALLS };
        let page = &mut self.supervisor.page;
        page.set(field::MONOTONIC, monotonic);
        page.set(field::WALL, wall);
        page.set(field::READINGS_LEFT, SLICE_READINGS);
        page.set(field::CALLS_LEFT, calls);
    }

    /// Books the time of the slice. The thread may have ended in it, so the caller names its node.
    fn end_slice(&mut self, id: ThreadId, node: usize) {
        debug_assert_eq!(self.schedule.running, Some(id));
        self.schedule.running = None;
        let now = self.now;
        self.machine_mut(node).end_slice(now);
        if self.supervisor.page.get(field::READINGS_LEFT) != SLICE_READINGS {
            self.count_clock_reading(node);
        }
        self.book_cpu(node);
        let used = self.time_in_slice();
        if let Some(thread) = self.threads.get_mut(id) {
            thread.cpu.total += used;
            self.processes[thread.process].cpu_time += used;
        }
    }

    /// Alternates between the thread and its system calls, until it waits, ends, is stopped or has used up its slice.
    fn run_thread(&mut self, id: ThreadId) -> io::Result<()> {
        loop {
            if self.holds_before_call(id) {
                return Ok(());
            }
            // The call is either new, or one in which the thread has waited and that is now tried again.
            if let Some(call) = self.threads[id].call.take()
                && let Next::Rest = self.serve(call)?
            {
                return Ok(());
            }
            if self.begins_hold(id) {
                return Ok(());
            }
            if self.supervisor.page.get(field::CALLS_LEFT) as i64 <= 0 {
                if self.threads[id].cpu.is_polling() {
                    self.threads[id].call = Some(self.yield_for_clock(id));
                }
                self.enqueue(id);
                return Ok(());
            }
            // A signal may end the thread or stop its process.
            let is_stopped = |linux: &Linux| linux.processes[linux.threads[id].process].is_stopped;
            if !is_stopped(self) {
                self.deliver_signals(id)?;
            }
            if !self.threads.contains_key(id) {
                return Ok(());
            }
            if is_stopped(self) {
                self.enqueue(id);
                return Ok(());
            }
            self.run_to_stop(id)?;
            if !self.threads.contains_key(id) {
                return Ok(());
            }
        }
    }

    /// Lets the real thread run until it needs the supervisor, and notes what it needs.
    fn run_to_stop(&mut self, id: ThreadId) -> io::Result<()> {
        debug_assert_eq!(self.schedule.running, Some(id), "guest code runs only in its thread's slice");
        self.supervisor.page.set(field::NOW, self.now);
        self.update_lock_sites(id)?;
        self.offer(id);
        let must_ask = self.delays_fast_calls(id);
        if must_ask {
            // The stub serves no call while its log is full.
            self.supervisor.page.set(field::LOG_END, SHARED_SIZE);
        }
        let stop = self.run_past_untimed_calls(id);
        if !must_ask {
            self.replay_served_calls(id);
        }
        // A faulty guest can overwrite the shared page, so the time that it reports is bounded.
        self.set_now(self.supervisor.page.get(field::NOW).min(self.now + SECOND));
        match stop? {
            Stop::Call { number: CALL_YIELD, .. } => self.threads[id].call = Some(self.yield_for_clock(id)),
            Stop::Call { number, arguments } => {
                self.profile_call(id, number);
                self.set_now(self.now + CALL_NANOS);
                self.spend(field::CALLS_LEFT);
                let call = Call::new(&self.threads[id], id, number, arguments);
                // A patch would become part of a loaded copy, and the fast path serves no call of our library.
                if self.threads[id].linking.is_none() && !self.is_call_of_library(call.node, number) {
                    self.consider_patching(&call);
                }
                if !self.takes_nap(&call) {
                    self.arrive_at_call(&call);
                    self.threads[id].call = Some(call);
                }
            }
            Stop::Counter(read) => self.read_counter(id, read),
            Stop::Fault(_) if self.is_due_for_hold(id) => {}
            Stop::Fault(fault) if fault.signal == SIGTRAP && self.spring_trap(id)? => {}
            Stop::Fault(fault) => {
                self.spend(field::CALLS_LEFT);
                self.set_now(self.now + CALL_NANOS);
                self.deliver_fault(id, fault)?;
            }
            Stop::Busy => {
                let now = self.now;
                self.memory_mut(self.threads[id].process).locks.note_spin(now);
                self.threads[id].has_spun = true;
                self.threads[id].call = Some(self.spin_sleep(id));
            }
        }
        Ok(())
    }

    pub(super) fn read_counter(&mut self, id: ThreadId, read: CounterRead) {
        self.set_now(self.now + READING_NANOS);
        let nanos = if self.is_in_linker(id) { 0 } else { self.monotonic(self.threads[id].node) };
        read.finish(self.threads[id].tracee.registers(), nanos);
        if self.spend(field::READINGS_LEFT) < 0 {
            self.threads[id].call = Some(self.yield_for_clock(id));
        }
    }

    /// Moves time forward within a slice. An earlier time is ignored, so time never goes back.
    pub(super) fn set_now(&mut self, now: u64) {
        self.now = self.now.max(now);
        self.net.set_now(self.now / 1_000);
    }

    /// Takes one from a counter of the slice, and returns what is left.
    fn spend(&mut self, counter: usize) -> i64 {
        let left = (self.supervisor.page.get(counter) as i64).saturating_sub(1);
        self.supervisor.page.set(counter, left as u64);
        left
    }

    /// A thread that reads the clock again and again either computes or polls. It sleeps for about the time that the readings
    /// take on a real machine, and for longer the longer it goes on, so that a loop that waits for minutes stays affordable.
    fn yield_for_clock(&mut self, id: ThreadId) -> Call {
        self.back_off(id, Duration::from_micros(200), Duration::from_millis(50))
    }

    /// Returns a call that sleeps for a hundredth of the time for which the thread has not waited, within these bounds.
    pub(super) fn back_off(&self, id: ThreadId, shortest: Duration, longest: Duration) -> Call {
        let busy_for =
            self.threads[id].cpu.busy_since.map_or(Duration::ZERO, |since| self.true_time().since(since));
        self.sleeping_call(id, (busy_for / 100).clamp(shortest, longest))
    }

    /// Runs the handler of a call, and gives the thread its result.
    fn serve(&mut self, mut call: Call) -> io::Result<Next> {
        let id = call.thread;
        self.last_refusal = None;
        let reply = if self.stops_before(&mut call) { Err(Halt::Yield) } else { self.dispatch(&mut call) };
        let refusal = self.last_refusal;
        let is_accepted = self.note_refusal(call.node);
        if !matches!(reply, Err(Halt::Block))
            && let Some(ends) = call.held.take()
        {
            self.close_ends(ends);
        }
        self.notify_sockets();
        let result = match reply {
            Ok(value) => value as i64,
            Err(Halt::Errno(errno)) => -i64::from(errno.raw_os_error()),
            Err(Halt::Unsupported(what, errno)) => {
                if !is_accepted {
                    self.report_unsupported(&call, &what, refusal);
                }
                -i64::from(errno.raw_os_error())
            }
            Err(Halt::Host(error)) => return Err(error),
            Err(halt @ (Halt::Block | Halt::Yield)) => {
                self.suspend_call(call);
                if matches!(halt, Halt::Yield) {
                    self.enqueue(id);
                }
                return Ok(Next::Rest);
            }
            Err(Halt::Restart) => {
                self.threads[id].tracee.repeat_call(call.number, call.arguments[0]);
                return Ok(Next::Run);
            }
            Err(Halt::Done) => return Ok(if self.threads.contains_key(id) { Next::Run } else { Next::Rest }),
        };
        self.trace_call(&call, result);
        if self.stops_after(&call, result) {
            self.preempt();
        }
        let Some(thread) = self.threads.get_mut(id) else { return Ok(Next::Rest) };
        thread.tracee.set_result(result as u64);
        self.step_aside_after_wake(&call, result);
        Ok(Next::Run)
    }

    /// Keeps a call that cannot finish yet for the next slice of its thread.
    fn suspend_call(&mut self, call: Call) {
        let thread = &mut self.threads[call.thread];
        // A sleep that the scheduler has imposed does not show that the thread has stopped polling.
        if call.number != CALL_YIELD {
            thread.cpu.begin_wait();
            thread.has_spun = false;
        }
        thread.call = Some(call);
    }

    fn report_unsupported(&mut self, call: &Call, what: &str, name: Option<&str>) {
        let program = self
            .processes
            .get(call.process)
            .map(|process| String::from_utf8_lossy(&process.name).into_owned());
        let hints = match self.pod_machines.contains_key(&self.nodes[call.node].host) {
            true => "the annotation `firedrill/hints`",
            false => "the system `programs` or of `x-firedrill`",
        };
        let advice = name
            .map(|name| format!(". If it can do without, add \"{name}\" to `accept_refusals` of {hints}"));
        let program = program.unwrap_or_default();
        let advice = advice.unwrap_or_default();
        self.report_problem(format!("{program} uses {what}, which is not simulated{advice}"));
    }

    /// Kills a process that the supervisor cannot run any longer, which ends the run.
    fn abandon(&mut self, id: ThreadId, reason: &str) {
        let Some(thread) = self.threads.get(id) else {
            self.report_problem(reason.to_owned());
            return self.events.push(super::Event::Abandoned);
        };
        let node = &self.nodes[thread.node].name;
        let process = thread.process;
        let program = String::from_utf8_lossy(&self.processes[process].name);
        self.report_problem(format!("{program} on {node} cannot continue: {reason}"));
        self.end_process(process, SIGKILL as i32);
        self.events.push(super::Event::Abandoned);
    }
}
