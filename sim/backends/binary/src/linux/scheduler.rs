//! Runs threads, one at a time. A thread runs until it waits or its time slice ends. Slices are counted in system calls and
//! clock readings, never in real time, so the host's load cannot change a run.

use super::calls::{Call, Halt};
use super::{Linux, SECOND, ThreadId};
use crate::guest::Stop;
use crate::guest::arch::CounterRead;
use crate::guest::layout::{CALL_NANOS, CALL_YIELD, READING_NANOS, field};
use firedrill_contract::{ChaCha8Rng, Random, stream};
use firedrill_simulator::shared::net::Net;
use linux_raw_sys::general::{SIGKILL, SIGTRAP};
use std::io;

const SLICE_CALLS: u64 = 200;
const SLICE_READINGS: u64 = 2_000;
/// A thread whose system calls have taken this much virtual time without one wait is taken to poll, and is slowed down.
const POLLS_AFTER: u64 = SECOND / 2;

/// How the seed varies the order of threads.
#[derive(Clone)]
pub(super) struct Schedule {
    pub(super) random: ChaCha8Rng,
    /// Whether any runnable thread may be next, and not just the one that has waited longest.
    shuffles: bool,
    /// One slice in this many ends after a few calls; none if zero.
    short_slice_in: u64,
    /// The virtual time at which the latest slice began, plus the naps in it.
    pub(super) slice_began: u64,
}

impl Schedule {
    pub(super) fn new(seed: u64, net: &mut Net) -> Schedule {
        let mut random = stream(seed, super::purpose::SCHEDULE, 0, 0);
        // In a quarter of the runs, one segment in twenty arrives in two parts.
        net.split_segments(if random.chance(1, 4) { 50_000 } else { 0 });
        let shuffles = random.chance(1, 2);
        let short_slice_in = [0, 0, 32, 4][random.between(0, 3) as usize];
        Schedule { random, shuffles, short_slice_in, slice_began: 0 }
    }
}

/// What the running thread does next.
enum Next {
    Run,
    /// It waits, or it has ended.
    Rest,
}

impl Linux {
    pub(super) fn enqueue(&mut self, thread: ThreadId) {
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
        let started = self.now;
        self.begin_slice(node);
        self.time_readings(id);
        self.allow_naps(id, until);
        self.threads[id].busy_since.get_or_insert(started);
        if let Err(error) = self.run_thread(id) {
            self.abandon(id, &error.to_string());
        }
        let now = self.now;
        let used = self.time_in_slice();
        self.machine_mut(node).end_slice(now);
        if self.supervisor.page.get(field::READINGS_LEFT) != SLICE_READINGS {
            self.count_clock_reading(node);
        }
        if let Some(thread) = self.threads.get_mut(id) {
            thread.cpu_time += used;
            self.processes[thread.process].cpu_time += used;
        }
        self.take_census_if_due();
        true
    }

    fn next_thread(&mut self) -> Option<ThreadId> {
        loop {
            let last = self.runnable.len().checked_sub(1)? as u64;
            let at = if self.schedule.shuffles { self.schedule.random.between(0, last) } else { 0 };
            let id = self.runnable.remove(at as usize)?;
            if !self.threads.contains_key(id) || self.postpones(id) {
                continue;
            }
            let thread = &self.threads[id];
            let node = &mut self.nodes[thread.node];
            if node.paused_by.is_empty() && !self.processes[thread.process].is_stopped {
                return Some(id);
            }
            node.parked.push(id);
            node.paused_by.clone().into_iter().for_each(|fault| self.count_effect(fault));
        }
    }

    /// The CPU time of the running slice, which is booked only at its end. The CPU clocks must include it, because MySQL
    /// does not start until two readings in a row have differed.
    pub(super) fn time_in_slice(&self) -> u64 {
        self.now - self.schedule.slice_began
    }

    fn begin_slice(&mut self, node: usize) {
        let now = self.now;
        self.schedule.slice_began = now;
        self.disk_history.iter_mut().for_each(|history| history.slice_began = now);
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

    fn run_thread(&mut self, id: ThreadId) -> io::Result<()> {
        loop {
            if let Some(call) = self.threads[id].call.take()
                && let Next::Rest = self.serve(call)?
            {
                return Ok(());
            }
            if self.supervisor.page.get(field::CALLS_LEFT) as i64 <= 0 {
                if self.threads[id].cpu_time - self.threads[id].cpu_time_at_rest > POLLS_AFTER {
                    self.threads[id].call = Some(self.yield_for_clock(id));
                }
                self.enqueue(id);
                return Ok(());
            }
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
        self.supervisor.page.set(field::NOW, self.now);
        self.offer(id);
        let stop = self.run_past_untimed_calls(id);
        self.replay_served_calls(id);
        self.set_now(self.supervisor.page.get(field::NOW).min(self.now + SECOND));
        self.usage.stops += 1;
        match stop? {
            Stop::Call { number: CALL_YIELD, .. } => self.threads[id].call = Some(self.yield_for_clock(id)),
            Stop::Call { number, arguments } => {
                self.set_now(self.now + CALL_NANOS);
                self.spend(field::CALLS_LEFT);
                let call = Call::new(&self.threads[id], id, number, arguments);
                self.consider_patching(&call);
                self.threads[id].call = (!self.takes_nap(&call)).then_some(call);
            }
            Stop::Counter(read) => self.read_counter(id, read),
            Stop::Fault(fault) if fault.signal == SIGTRAP && self.spring_trap(id)? => {}
            Stop::Fault(fault) => {
                self.spend(field::CALLS_LEFT);
                self.set_now(self.now + CALL_NANOS);
                self.deliver_fault(id, fault)?;
            }
            Stop::Busy => {
                self.threads[id].has_spun = true;
                self.threads[id].call = Some(self.spin_sleep(id));
            }
        }
        Ok(())
    }

    pub(super) fn read_counter(&mut self, id: ThreadId, read: CounterRead) {
        self.set_now(self.now + READING_NANOS);
        let nanos = self.monotonic(self.threads[id].node);
        read.finish(self.threads[id].tracee.registers(), nanos);
        if self.spend(field::READINGS_LEFT) < 0 {
            self.threads[id].call = Some(self.yield_for_clock(id));
        }
    }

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
        const SHORTEST: u64 = 200_000;
        const LONGEST: u64 = 50_000_000;
        let busy_for = self.threads[id].busy_since.map_or(0, |since| self.now - since);
        self.sleeping_call(id, (busy_for / 100).clamp(SHORTEST, LONGEST))
    }

    /// Runs the handler of a call, and gives the thread its result.
    fn serve(&mut self, mut call: Call) -> io::Result<Next> {
        let id = call.thread;
        self.last_refusal = None;
        let reply = if self.stops_before(&mut call) { Err(Halt::Yield) } else { self.dispatch(&mut call) };
        let refusal = self.last_refusal;
        let is_accepted = self.note_refusal(call.node);
        if !matches!(reply, Err(Halt::Block)) {
            call.held.take().into_iter().for_each(|ends| self.close_ends(ends));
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
                let thread = &mut self.threads[id];
                if call.number != CALL_YIELD {
                    thread.busy_since = None;
                    thread.cpu_time_at_rest = thread.cpu_time;
                    thread.has_spun = false;
                }
                thread.call = Some(call);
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
            self.supervisor.page.set(field::CALLS_LEFT, 0);
        }
        let Some(thread) = self.threads.get_mut(id) else { return Ok(Next::Rest) };
        thread.tracee.set_result(result as u64);
        self.step_aside_after_wake(&call, result);
        Ok(Next::Run)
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
        self.report_problem(format!("{program} on {node} cannot go on: {reason}"));
        self.end_process(process, SIGKILL as i32);
        self.events.push(super::Event::Abandoned);
    }
}
