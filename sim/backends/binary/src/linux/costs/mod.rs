//! Models the time that disk and network I/O takes.
//!
//! A system call moves its bytes at once. Their time, which is their size divided by a [`Throughput`], is *charged* to the calling
//! thread: it is added to the thread's [`Delay`]. While that delay is below a threshold, the thread keeps running. Above it, the
//! scheduler gives the thread no further slice until the delay has passed.
//!
//! There are three sources of charges:
//!
//! - This module charges the bytes that a call really moves. The fast path reports its calls too, so it changes no run.
//! - `sample` charges the data that the user has declared. Each mark of a small sample stands for a share of it.
//! - `calculated` charges work that no system call shows, such as the replay of a log.
//!
//! The last two also go into the [`WorkLog`], from which the reports explain a slow recovery. The modules `delay`, `throughput`, `marks`
//! and `work_log` hold the mechanism, and need no simulated kernel.
//!
//! CPU time is charged to a whole container instead. `cpu` has its prices, and `quota` the mechanism.

mod calculated;
mod cpu;
mod delay;
mod marks;
mod quota;
mod sample;
mod throughput;
mod work_log;

pub use cpu::CpuAccount;
pub use sample::FileCosts;

use super::calls::Call;
use super::clocks::Alarm;
use super::fs::InodeId;
use super::true_time::{TrueTime, nanos_of};
use super::{Linux, ProcessId, ThreadId};
use crate::data::Costs;
use delay::Delay;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::data::{DataUse, Work, WorkKind};
use firedrill_contract::units::Bytes;
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use throughput::Throughput;
use work_log::{Activity, Direction, WorkLog};

/// A smaller file holds neither a sample nor most of a server's data.
const LARGE_FILE: Bytes = Bytes(1 << 20);

/// The state of the model for a whole world.
#[derive(Clone, Default)]
pub(super) struct CostModel {
    /// The costs that will apply once the run begins. The start of the deployment is free.
    planned: Option<Rc<Costs>>,
    active: Option<Rc<Costs>>,
    work: WorkLog,
    /// The names of the containers that have waited for their CPU quota since the run began.
    throttled: BTreeSet<String>,
}

/// The state of the model for one thread.
#[derive(Clone, Copy, Default)]
pub struct ThreadCosts {
    delay: Delay,
    sample: sample::Progress,
}

fn has_file_name(path: &[u8], name: &str) -> bool {
    path.rsplit(|byte| *byte == b'/').next() == Some(name.as_bytes())
}

impl Costs {
    fn is_server(&self, node: usize, path: &[u8]) -> bool {
        !self.other_nodes.contains(&node) && self.programs.iter().any(|name| has_file_name(path, name))
    }

    fn disk_throughput(&self) -> Throughput {
        Throughput(self.disk)
    }

    /// The pace at which the server reads its files into memory, if it is a server that does so.
    fn load_throughput(&self) -> Option<Throughput> {
        self.load.map(|rate| Throughput(rate).min(self.disk_throughput()))
    }
}

impl Linux {
    pub fn plan_costs(&mut self, costs: Costs) {
        self.costs.planned = Some(costs.into());
    }

    pub fn begin_costs(&mut self) {
        self.costs.active = self.costs.planned.take();
    }

    pub fn data_use(&self) -> DataUse {
        let mut used = self.costs.active.as_ref().map(|it| it.known.clone()).unwrap_or_default();
        used.work = self.costs.work.records();
        used.computed.clone_from(&self.census.computed);
        used.throttled.clone_from(&self.costs.throttled);
        used
    }

    /// Puts a runnable thread to sleep if its delay exceeds the threshold. Returns whether it did.
    pub(super) fn sleep_if_delayed(&mut self, id: ThreadId) -> bool {
        let now = self.true_time();
        let thread = &mut self.threads[id];
        let Some(wait) = thread.costs.delay.wait(now) else { return false };
        thread.cpu.begin_wait();
        let node = thread.node;
        self.set_timer(node, self.monotonic(node) + nanos_of(wait), Alarm::Scheduled(id));
        true
    }

    pub(super) fn charge_read(&mut self, id: ThreadId, inode: InodeId, length: usize) {
        let Some(costs) = self.costs.active.clone() else { return };
        let node = self.threads[id].node;
        let file_size = Bytes(self.length_of(node, inode));
        let file = self.stores[node].tree.inode(inode);
        // The files of an image are assumed to be in the page cache.
        let is_of_image = file.is_host && file.file_system == self.nodes[node].mounts.top.root;
        if file.is_volatile || is_of_image {
            return;
        }
        if let Some(throughput) = costs.load_throughput()
            && file_size >= LARGE_FILE
            && self.is_server(&costs, self.threads[id].process)
        {
            // This throughput counts bytes of memory, and a server needs more memory than its file has bytes.
            let memory = costs.known.held.unwrap_or(0).max(file_size.0);
            self.charge(id, Bytes(length as u64 * memory / file_size.0), throughput);
        } else {
            self.charge(id, Bytes(length as u64), costs.disk_throughput());
        }
    }

    pub(super) fn charge_write(&mut self, id: ThreadId, inode: InodeId, length: usize) {
        let Some(disk) = self.costs.active.as_ref().map(|it| it.disk_throughput()) else { return };
        if !self.stores[self.threads[id].node].tree.inode(inode).is_volatile {
            self.charge(id, Bytes(length as u64), disk);
            self.end_slice_if_delayed(id);
        }
    }

    pub(super) fn charge_send(&mut self, id: ThreadId, length: usize) {
        if let Some(link) = self.costs.active.as_ref().map(|it| Throughput(it.link)) {
            self.charge(id, Bytes(length as u64), link);
        }
    }

    /// Records which work a process leaves unfinished as it exits.
    pub(super) fn end_work(&mut self, process: ProcessId) {
        let data_size = self.costs.active.as_ref().and_then(|it| it.known.data_size).unwrap_or(0);
        self.costs.work.end_process(process, self.now_in_run(), Bytes(data_size));
    }

    fn is_server(&self, costs: &Costs, process: ProcessId) -> bool {
        costs.is_server(self.processes[process].node, &self.processes[process].started_with.path)
    }

    /// Adds the time of a transfer to the delay of a thread, and returns the period of that transfer.
    fn charge(&mut self, id: ThreadId, size: Bytes, throughput: Throughput) -> Range<TrueTime> {
        let now = self.true_time();
        self.threads[id].costs.delay.add(now, throughput.time_for(size))
    }

    /// Charges work that the calling thread does by itself, and logs it.
    fn charge_work(&mut self, call: &Call, kind: WorkKind, size: Bytes, throughput: Throughput) -> &mut Work {
        let period = self.charge(call.thread, size, throughput);
        self.end_slice_if_delayed(call.thread);
        self.log_work(call, kind, Direction::Input, size, period)
    }

    /// Makes a delay above the threshold take effect after the present call, and not only at the end of the slice.
    ///
    /// A call that the fast path can serve must not do this. The fast path reports such a call only later, so runs with it and
    /// without it would differ.
    fn end_slice_if_delayed(&mut self, id: ThreadId) {
        if self.threads[id].costs.delay.wait(self.true_time()).is_some() {
            self.preempt();
        }
    }

    fn log_work(
        &mut self,
        call: &Call,
        kind: WorkKind,
        direction: Direction,
        size: Bytes,
        period: Range<TrueTime>,
    ) -> &mut Work {
        let activity = Activity { node: call.node, process: call.process, kind, direction };
        self.costs.work.add(activity, size, period, TrueTime(self.origin))
    }

    fn now_in_run(&self) -> SimTime {
        self.true_time().in_run(TrueTime(self.origin))
    }
}
