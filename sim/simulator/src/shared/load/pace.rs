//! Decides when a probe with a `resolution` writes. It writes more often only while a server may be failing, because each write
//! of a real program costs CPU time.

use super::settings::Probe;
use firedrill_checkers::record::{Operation, SimTime};
use std::collections::BTreeMap;

/// The pace of one probe node. All times are in microseconds.
#[derive(Clone)]
pub(super) struct Pace {
    /// The time between two ticks. It is at most half of the resolution, so one probe may go to the wrong server.
    pub(super) step: u64,
    /// The number of ticks from one regular probe to the next.
    regular: u64,
    ticks: u64,
    deadline: u64,
    shards: BTreeMap<u16, Progress>,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    /// When the newest write was sent, if it is still open.
    open_since: Option<SimTime>,
    /// Until a write has succeeded, the system is only starting.
    has_served: bool,
    /// How long the last acknowledged write took. It is `None` after a failure or an overdue answer.
    latency: Option<u64>,
}

/// The writes of one tick.
#[derive(Default)]
pub(super) struct Due {
    pub(super) shards: Vec<u16>,
    pub(super) is_regular: bool,
    /// Whether the writes must not wait for earlier operations, which may hang.
    pub(super) is_urgent: bool,
}

impl Pace {
    pub(super) fn of(probe: &Probe) -> Option<Pace> {
        let every = probe.every.micros().max(1);
        let regular = every.div_ceil((probe.resolution?.micros() / 2).max(1));
        let deadline = probe.deadline.micros();
        Some(Pace { step: every / regular, regular, ticks: 0, deadline, shards: BTreeMap::new() })
    }

    /// `disturbed` is the time of the last fault, or of the last start or end of a process.
    pub(super) fn tick(&mut self, now: SimTime, shards: &[u16], disturbed: Option<SimTime>) -> Due {
        let mut due = Due { is_regular: self.ticks.is_multiple_of(self.regular), ..Due::default() };
        self.ticks += 1;
        // A short outage would fit between two regular probes.
        let is_alert = disturbed.is_some_and(|at| now.0 <= at.0 + 2 * self.regular * self.step);
        for &shard in shards {
            let progress = self.shards.entry(shard).or_default();
            // More writes would only queue up at a server that is slow but answers.
            let patience = progress.latency.map_or(0, |latency| (2 * latency).min(self.deadline / 2));
            match progress.open_since {
                Some(since) if now.0 - since.0 < patience => continue,
                Some(_) => progress.latency = None,
                None => {}
            }
            let is_out = progress.has_served && progress.latency.is_none();
            due.is_urgent |= is_out;
            if due.is_regular || is_alert || is_out {
                progress.open_since = Some(now);
                due.shards.push(shard);
            }
        }
        due
    }

    /// Whether the last write to a shard was acknowledged in time.
    pub(super) fn is_served(&self, shard: u16) -> bool {
        self.shards.get(&shard).is_some_and(|progress| progress.latency.is_some())
    }

    pub(super) fn completed(&mut self, shard: u16, write: &Operation, now: SimTime) {
        let Some(progress) = self.shards.get_mut(&shard) else { return };
        let is_newest = progress.open_since.take_if(|since| *since == write.invoked.at).is_some();
        progress.has_served |= write.outcome.is_ok();
        // The failure of an older write says nothing about the present.
        if write.outcome.is_ok() || is_newest {
            progress.latency = write.outcome.is_ok().then(|| now.0 - write.invoked.at.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::record::{
        Action, Failure, Instant, KeyIndex, NodeIndex, Outcome, Purpose, Returned,
    };
    use firedrill_contract::units::Span;

    /// Returns the times in ms at which writes are sent in 4 s. `server` gives the latency of a write and whether it succeeds.
    fn sent(disturbed: Option<u64>, server: impl Fn(u64) -> (u64, bool)) -> Vec<u64> {
        let every = Span::millis(250);
        let resolution = Some(Span::millis(100));
        let mut pace = Pace::of(&Probe { every, resolution, deadline: Span::secs(2), ..Probe::default() })
            .expect("a pace");
        let mut sent = Vec::new();
        let at = |ms: u64| SimTime(ms * 1_000);
        for now in 0..4_000 {
            for &asked in sent.iter().filter(|asked| **asked + server(**asked).0 == now) {
                let write = Operation {
                    process: 0,
                    client: NodeIndex(0),
                    purpose: Purpose::Probe,
                    key: KeyIndex(0),
                    action: Action::Append(asked),
                    bytes: 1,
                    invoked: Instant { at: at(asked), seq: asked },
                    completed: None,
                    outcome: if server(asked).1 {
                        Outcome::Ok(Returned::Done)
                    } else {
                        Outcome::Info(Failure::Timeout)
                    },
                    answered_by: None,
                };
                pace.completed(0, &write, at(now));
            }
            if at(now).0.is_multiple_of(pace.step) {
                let due = pace.tick(at(now), &[0], disturbed.filter(|ms| *ms <= now).map(at));
                sent.extend(due.shards.iter().map(|_| now));
            }
        }
        sent
    }

    #[test]
    fn further_probes_are_sent_only_during_an_outage() {
        let regular = |from: u64, until: u64| (from..until).step_by(250);
        for latency in [1, 2_000] {
            let sent =
                sent(None, |ms| if (1_000..1_600).contains(&ms) { (latency, false) } else { (1, true) });
            let expected = regular(0, 1_000).chain((1_000..=1_600).step_by(50)).chain(regular(1_750, 4_000));
            assert_eq!(sent, expected.collect::<Vec<_>>(), "failures after {latency} ms");
        }
    }

    #[test]
    fn a_fault_is_followed_by_further_probes_for_a_moment() {
        let further: Vec<u64> =
            sent(Some(1_010), |_| (1, true)).into_iter().filter(|ms| ms % 250 != 0).collect();
        assert_eq!(further, [1_050, 1_100, 1_150, 1_200, 1_300, 1_350, 1_400, 1_450]);
    }

    #[test]
    fn a_slow_server_gets_one_write_at_a_time() {
        let sent = sent(None, |ms| (if ms < 1_000 { 1 } else { 320 }, true));
        let later: Vec<u64> = sent.into_iter().filter(|ms| *ms >= 2_000).collect();
        assert!(later.len() >= 4 && later.windows(2).all(|two| two[1] - two[0] >= 320), "{later:?}");
    }
}
