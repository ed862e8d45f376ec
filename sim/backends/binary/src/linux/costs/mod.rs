//! Lets bytes take time. A thread runs up a debt for its bytes, and gets no further slice while that is more than a few
//! milliseconds. Ordinary writes therefore keep their speed.
//!
//! This module charges the real bytes, which the fast path reports too. `sample` charges the marks that stand for the declared data,
//! and `steps` the work that is calculated.

mod sample;
mod steps;

pub use sample::Passage;

use super::clocks::Alarm;
use super::fs::InodeId;
use super::{Linux, ProcessId, SECOND, ThreadId};
use crate::data::Costs;
use crate::guest::layout::field;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::data::{DataUse, Work, WorkKind};
use std::ops::Range;
use std::rc::Rc;

/// Buffers and caches hide a debt up to this one.
const GRACE: u64 = SECOND / 100;
/// Work that resumes within this time counts as one stretch.
const PAUSE_MAX: u64 = 2 * SECOND;
/// A smaller file holds neither a sample nor most of a server's data.
const LARGE_FILE: u64 = 1 << 20;

#[derive(Clone, Default)]
pub(super) struct Meter {
    /// The costs that wait for the beginning of the run, and those that apply.
    planned: Option<Rc<Costs>>,
    costs: Option<Rc<Costs>>,
    /// Each stretch of work with its process, and whether that was giving bytes out.
    work: Vec<(ProcessId, bool, Work)>,
    /// The latest period in which some program was moving the sample.
    busy: Range<u64>,
}

/// The part of a thread's state that concerns its costs.
#[derive(Clone, Copy, Default)]
pub struct Debt {
    paid_at: u64,
    /// The marks of its last read. Its next call shows whether it loads them or passes them on.
    undecided: u64,
    /// Whether the last marks that it has read came from a log.
    has_read_log: bool,
    /// The times at which the disk has done its reads and its writes of marks.
    read_at: u64,
    written_at: u64,
}

fn nanos(bytes: u64, rate: u64) -> u64 {
    (u128::from(bytes) * u128::from(SECOND) / u128::from(rate.max(1))).min(u128::from(u64::MAX / 4)) as u64
}

fn is_named(path: &[u8], name: &str) -> bool {
    path.rsplit(|byte| *byte == b'/').next() == Some(name.as_bytes())
}

impl Costs {
    fn is_server(&self, node: usize, path: &[u8]) -> bool {
        !self.other_nodes.contains(&node) && self.programs.iter().any(|name| is_named(path, name))
    }
}

impl Linux {
    pub fn plan_costs(&mut self, costs: Costs) {
        self.meter.planned = Some(costs.into());
    }

    pub fn begin_costs(&mut self) {
        self.meter.costs = self.meter.planned.take();
    }

    pub fn data_use(&self) -> DataUse {
        let mut used = self.meter.costs.as_ref().map(|it| it.known.clone()).unwrap_or_default();
        used.work = self.meter.work.iter().map(|(.., work)| *work).collect();
        used.computed.clone_from(&self.census.computed);
        used
    }

    fn is_server(&self, costs: &Costs, process: ProcessId) -> bool {
        costs.is_server(self.processes[process].node, &self.processes[process].started_with.path)
    }

    /// Lets a thread that is due wait until it has paid, and returns whether it must.
    pub(super) fn postpones(&mut self, id: ThreadId) -> bool {
        let thread = &mut self.threads[id];
        let node = thread.node;
        let debt = thread.debt.paid_at.saturating_sub(self.now);
        if debt > GRACE {
            thread.busy_since = None;
            thread.cpu_time_at_rest = thread.cpu_time;
            self.set_timer(node, self.monotonic(node) + debt, Alarm::Scheduled(id));
        }
        debt > GRACE
    }

    /// Adds to the debt of a thread, and returns the time in which it pays that.
    fn charge(&mut self, id: ThreadId, bytes: u64, rate: u64) -> Range<u64> {
        let paid_at = &mut self.threads[id].debt.paid_at;
        let from = self.now.max(*paid_at);
        *paid_at = from + nanos(bytes, rate);
        from..*paid_at
    }

    /// Ends the running slice if its thread must wait until then. No call that the fast path can serve may do this.
    fn hold_until(&mut self, id: ThreadId, until: u64) {
        let paid_at = &mut self.threads[id].debt.paid_at;
        *paid_at = until.max(*paid_at);
        if *paid_at > self.now + GRACE {
            self.supervisor.page.set(field::CALLS_LEFT, 0);
        }
    }

    /// The files of an image are taken to be cached.
    pub(super) fn charge_read(&mut self, id: ThreadId, inode: InodeId, bytes: usize) {
        let Some(costs) = self.meter.costs.clone() else { return };
        let node = self.threads[id].node;
        let process = self.threads[id].process;
        let file = self.length_of(node, inode);
        let length = bytes as u64;
        let entry = self.stores[node].tree.inode(inode);
        if entry.is_volatile || entry.is_host && entry.file_system == self.nodes[node].mounts.top.root {
            return;
        }
        match costs.load.filter(|_| file >= LARGE_FILE && self.is_server(&costs, process)) {
            // The rate counts bytes of memory, of which a server needs more than its file has.
            Some(load) => {
                self.charge(id, length * costs.known.held.unwrap_or(0).max(file) / file, load.min(costs.disk))
            }
            None => self.charge(id, length, costs.disk),
        };
    }

    pub(super) fn charge_write(&mut self, id: ThreadId, inode: InodeId, bytes: usize) {
        let Some(rate) = self.meter.costs.as_ref().map(|it| it.disk) else { return };
        if !self.stores[self.threads[id].node].tree.inode(inode).is_volatile {
            let until = self.charge(id, bytes as u64, rate).end;
            self.hold_until(id, until);
        }
    }

    pub(super) fn charge_send(&mut self, id: ThreadId, bytes: usize) {
        if let Some(rate) = self.meter.costs.as_ref().map(|it| it.link) {
            self.charge(id, bytes as u64, rate);
        }
    }

    fn time_of_run(&self, at: u64) -> SimTime {
        SimTime(at.saturating_sub(self.origin) / 1_000)
    }

    fn note_work(
        &mut self,
        process: ProcessId,
        (kind, is_output): (WorkKind, bool),
        bytes: u64,
        time: Range<u64>,
    ) -> &mut Work {
        let [from, until] = [time.start, time.end].map(|at| self.time_of_run(at));
        let Meter { work: all, busy, .. } = &mut self.meter;
        *busy = if time.start > busy.end + PAUSE_MAX { time } else { busy.start..busy.end.max(time.end) };
        let earlier = all.iter().rposition(|it| (it.0, it.1, it.2.kind) == (process, is_output, kind));
        let at = earlier.filter(|at| all[*at].2.until.0 + PAUSE_MAX / 1_000 >= from.0).unwrap_or_else(|| {
            let mut work = Work::default();
            work.node = self.processes[process].node as u16;
            work.kind = kind;
            work.from = from;
            all.push((process, is_output, work));
            all.len() - 1
        });
        let work = &mut all[at].2;
        work.until = work.until.max(until);
        work.bytes += bytes;
        work
    }

    /// Notes the work that a process leaves undone as it ends.
    pub(super) fn end_work(&mut self, process: ProcessId) {
        let now = self.time_of_run(self.now);
        let size = self.meter.costs.as_ref().and_then(|it| it.known.data_size).unwrap_or(0);
        for (.., work) in self.meter.work.iter_mut().filter(|it| it.0 == process) {
            // A server that loads may handle a signal between two marks.
            work.is_interrupted = match work.is_calculated {
                true => work.until.0 > now.0 + GRACE / 1_000,
                false => work.until.0 + PAUSE_MAX / 1_000 > now.0 && work.bytes < size / 10 * 9,
            };
            work.until = work.until.min(now).max(work.from);
        }
    }
}
