//! Decides when a probe writes on a new connection. A login can cost a server a new process, so these probes are rare while they succeed.

use firedrill_checkers::record::{Operation, SimTime};
use std::collections::BTreeMap;

/// The pause after a success grows with the time since the last disturbance, between these microseconds.
const PAUSE: [u64; 2] = [500_000, 5_000_000];
/// During an outage, the pause is this share of its length so far, which is also the precision of that length.
const PAUSES_IN_OUTAGE: u64 = 32;

/// The pace of those probes. All times are in microseconds.
#[derive(Clone)]
pub(super) struct NewConnections {
    resolution: u64,
    shards: BTreeMap<u16, Progress>,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    last_sent: Option<SimTime>,
    is_open: bool,
    failing_since: Option<SimTime>,
    /// How long the last success took.
    latency: u64,
}

impl NewConnections {
    pub(super) fn new(resolution: u64) -> NewConnections {
        NewConnections { resolution, shards: BTreeMap::new() }
    }

    /// Whether a shard gets a probe now. It gets none while even existing sessions cannot write. `disturbed` is the time of the last
    /// fault, or of the last start or end of a process.
    pub(super) fn is_due(
        &mut self,
        now: SimTime,
        shard: u16,
        serves_sessions: bool,
        disturbed: SimTime,
    ) -> bool {
        let progress = self.shards.entry(shard).or_default();
        if !serves_sessions {
            progress.last_sent = None;
            return false;
        }
        if let Some(sent) = progress.last_sent {
            let pause = match progress.failing_since {
                Some(since) => ((now.0 - since.0) / PAUSES_IN_OUTAGE).max(self.resolution),
                None if progress.is_open => 2 * progress.latency.max(self.resolution),
                None if disturbed > sent => 0,
                None => (sent.0 - disturbed.0).clamp(PAUSE[0], PAUSE[1]),
            };
            if now.0 < sent.0 + pause {
                return false;
            }
        }
        progress.last_sent = Some(now);
        progress.is_open = true;
        true
    }

    pub(super) fn completed(&mut self, shard: u16, write: &Operation, now: SimTime) {
        let Some(progress) = self.shards.get_mut(&shard) else { return };
        let sent = write.invoked.at;
        let is_newest = progress.last_sent == Some(sent);
        if write.outcome.is_ok() {
            progress.latency = now.0 - sent.0;
        }
        // The end of an older probe says nothing about the present, unless all since have failed too.
        if is_newest {
            progress.is_open = false;
        }
        if is_newest && write.outcome.is_ok() {
            progress.failing_since = None;
        } else if !write.outcome.is_ok() && (is_newest || progress.is_open) {
            progress.failing_since.get_or_insert(sent);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::record::{
        Action, Failure, Instant, KeyIndex, NodeIndex, Outcome, Purpose, Returned,
    };

    /// Returns the times in ms at which probes are sent in the 20 s after a fault. The server answers at once.
    fn sent(serves_sessions: impl Fn(u64) -> bool, accepts: impl Fn(u64) -> bool) -> Vec<u64> {
        let mut pace = NewConnections::new(100_000);
        let mut sent = Vec::new();
        for ms in (0..20_000).step_by(50) {
            let now = SimTime(ms * 1_000);
            if !pace.is_due(now, 0, serves_sessions(ms), SimTime(0)) {
                continue;
            }
            sent.push(ms);
            let write = Operation {
                process: 0,
                client: NodeIndex(0),
                purpose: Purpose::NewConnection,
                key: KeyIndex(0),
                action: Action::Append(ms),
                bytes: 1,
                invoked: Instant { at: now, seq: ms },
                completed: None,
                outcome: if accepts(ms) {
                    Outcome::Ok(Returned::Done)
                } else {
                    Outcome::Fail(Failure::Other)
                },
                answered_by: None,
            };
            pace.completed(0, &write, now);
        }
        sent
    }

    #[test]
    fn logins_become_rare_while_they_succeed() {
        assert_eq!(sent(|_| true, |_| true), [0, 500, 1_000, 2_000, 4_000, 8_000, 13_000, 18_000]);
    }

    #[test]
    fn a_refused_login_is_repeated_until_it_succeeds() {
        assert_eq!(sent(|_| true, |ms| ms >= 300)[..5], [0, 100, 200, 300, 800]);
    }

    #[test]
    fn the_first_login_follows_the_return_of_the_sessions() {
        assert_eq!(sent(|ms| ms >= 6_050, |_| true)[..2], [6_050, 11_050]);
    }
}
