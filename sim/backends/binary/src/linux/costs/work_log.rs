//! Records who worked on the declared data, and when. Many small charges merge into the few stretches that a report shows.

use super::delay::THRESHOLD;
use crate::linux::ProcessId;
use crate::linux::true_time::TrueTime;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::data::{Work, WorkKind};
use firedrill_contract::units::Bytes;
use std::ops::Range;
use std::time::Duration;

/// Work that resumes within this time belongs to the same stretch.
const GAP_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Input,
    Output,
}

/// Charges merge only if they agree in all these fields.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Activity {
    pub(super) node: usize,
    pub(super) process: ProcessId,
    pub(super) kind: WorkKind,
    pub(super) direction: Direction,
}

#[derive(Clone, Default)]
pub(super) struct WorkLog {
    /// The stretches, in the order in which they were first charged.
    stretches: Vec<(Activity, Work)>,
    /// The latest period in which any process worked without a long gap.
    busy: Range<TrueTime>,
}

fn later_by(time: SimTime, span: Duration) -> SimTime {
    SimTime(time.0 + span.as_micros() as u64)
}

impl WorkLog {
    /// Adds a charge, and returns the stretch that contains it. `origin` is the beginning of the run.
    pub(super) fn add(
        &mut self,
        activity: Activity,
        size: Bytes,
        period: Range<TrueTime>,
        origin: TrueTime,
    ) -> &mut Work {
        let from = period.start.in_run(origin);
        let until = period.end.in_run(origin);
        if period.start > self.busy.end + GAP_MAX {
            self.busy = period;
        } else {
            self.busy.end = self.busy.end.max(period.end);
        }
        let work = self.stretch_for(activity, from);
        work.until = work.until.max(until);
        work.bytes += size.0;
        work
    }

    /// Returns the stretch that a charge at `from` continues, or else a new one.
    fn stretch_for(&mut self, activity: Activity, from: SimTime) -> &mut Work {
        if let Some(latest) = self.stretches.iter().rposition(|(other, _)| *other == activity)
            && from <= later_by(self.stretches[latest].1.until, GAP_MAX)
        {
            return &mut self.stretches[latest].1;
        }
        let work = Work { node: activity.node as u16, kind: activity.kind, from, ..Work::default() };
        self.stretches.push((activity, work));
        &mut self.stretches.last_mut().expect("one was just pushed").1
    }

    /// Returns the beginning of the present busy period, or `now` if no process has worked lately.
    pub(super) fn busy_since(&self, now: TrueTime) -> TrueTime {
        if now <= self.busy.end + GAP_MAX { self.busy.start } else { now }
    }

    pub(super) fn is_in_progress(&self, node: usize, kind: WorkKind, now: SimTime) -> bool {
        self.stretches.iter().any(|(it, work)| it.node == node && it.kind == kind && work.until > now)
    }

    /// Ends the stretches of a process that exits, and flags the unfinished ones. `data_size` is the size of all declared data.
    pub(super) fn end_process(&mut self, process: ProcessId, now: SimTime, data_size: Bytes) {
        for (_, work) in self.stretches.iter_mut().filter(|(activity, _)| activity.process == process) {
            work.is_interrupted = if work.is_calculated {
                work.until > later_by(now, THRESHOLD)
            } else {
                // A server that loads may handle a signal between two marks, so its stretch can be over although data remains.
                let is_recent = later_by(work.until, GAP_MAX) > now;
                is_recent && work.bytes < data_size.0 / 10 * 9
            };
            work.until = work.until.min(now).max(work.from);
        }
    }

    pub(super) fn records(&self) -> Vec<Work> {
        self.stretches.iter().map(|(_, work)| *work).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> TrueTime {
        TrueTime::default() + Duration::from_secs(seconds)
    }

    fn copying(direction: Direction) -> Activity {
        Activity { node: 0, process: ProcessId::default(), kind: WorkKind::Copy, direction }
    }

    /// Logs one byte for each second.
    fn add(log: &mut WorkLog, direction: Direction, seconds: Range<u64>) -> &mut Work {
        log.add(
            copying(direction),
            Bytes(seconds.end - seconds.start),
            at(seconds.start)..at(seconds.end),
            at(0),
        )
    }

    fn stretches(log: &WorkLog) -> Vec<(Range<u64>, u64)> {
        let seconds = |time: SimTime| time.0 / 1_000_000;
        log.records().iter().map(|work| (seconds(work.from)..seconds(work.until), work.bytes)).collect()
    }

    #[test]
    fn charges_of_one_activity_merge_across_short_gaps() {
        let mut log = WorkLog::default();
        add(&mut log, Direction::Input, 0..1);
        add(&mut log, Direction::Output, 1..2);
        add(&mut log, Direction::Input, 3..5);
        add(&mut log, Direction::Input, 8..9);
        assert_eq!(stretches(&log), [(0..5, 3), (1..2, 1), (8..9, 1)]);
    }

    #[test]
    fn a_busy_period_spans_all_activities_and_ends_after_a_long_gap() {
        let mut log = WorkLog::default();
        add(&mut log, Direction::Input, 10..12);
        add(&mut log, Direction::Output, 13..15);
        assert_eq!(log.busy_since(at(17)), at(10));
        assert_eq!(log.busy_since(at(18)), at(18));
    }

    #[test]
    fn an_exit_interrupts_only_recent_work_that_lacks_much_of_the_data() {
        let is_interrupted = |exits_at, data_size| {
            let mut log = WorkLog::default();
            add(&mut log, Direction::Input, 0..90);
            log.end_process(ProcessId::default(), at(exits_at).in_run(at(0)), Bytes(data_size));
            log.records()[0].is_interrupted
        };
        assert!(is_interrupted(91, 200));
        assert!(!is_interrupted(91, 100));
        assert!(!is_interrupted(92, 200));
    }

    #[test]
    fn an_exit_cuts_calculated_work_short() {
        let mut log = WorkLog::default();
        add(&mut log, Direction::Input, 0..90).is_calculated = true;
        let now = at(30).in_run(at(0));
        assert!(log.is_in_progress(0, WorkKind::Copy, now));
        log.end_process(ProcessId::default(), now, Bytes(0));
        assert!(log.records()[0].is_interrupted);
        assert!(!log.is_in_progress(0, WorkKind::Copy, now));
    }
}
