//! Defines the limits on a loss for a user who gives no objective. All times are in ms.
//!
//! None follows from a setting of the servers, because a worse setting would then loosen its own test.

use crate::drills::expect::{Expect, Loss, Objectives};
use crate::drills::profile::{Profile, millis};

/// The servers with default timeouts that fence an isolated primary do so within this time, which is Patroni's `ttl`.
const ISOLATION_MS: u64 = 30_000;

/// The loss that asynchronous replication may have without an RPO.
#[derive(Clone, Copy, Debug)]
pub struct LossLimits {
    failure: u64,
    isolation: u64,
}

impl LossLimits {
    pub fn of(profile: &Profile) -> LossLimits {
        // In a profile, 0 says that no time is known.
        let isolation = Some(millis(profile.fencing)).filter(|time| *time > 0).unwrap_or(ISOLATION_MS);
        LossLimits { failure: millis(profile.unsynced), isolation }
    }

    /// Returns the expectations of a drill in which a shard gets a write at least once in `interval`.
    pub fn texts(self, expect: &[Expect], objectives: Objectives, interval: u64) -> Vec<String> {
        let all = expect.iter().flat_map(|expect| self.resolve(*expect, interval));
        all.map(|expect| objectives.text(expect)).collect()
    }

    /// Turns a loss into its limits. Other expectations stay as they are.
    fn resolve(self, expect: Expect, interval: u64) -> Vec<Expect> {
        let Expect::Loses(loss) = expect else { return vec![expect] };
        let allowed = match loss {
            Loss::None => None,
            Loss::Failures(_) => Some(self.failure),
            Loss::Lag(lag) => Some(self.isolation.min(lag) + self.failure),
            Loss::Isolation => Some(self.isolation),
        };
        // A loss begins at the last surviving write, which can be one interval older than the first lost one.
        let limit = allowed.map_or(Expect::LostWrites(0), |time| Expect::LossWithin(time + interval));
        vec![limit, Expect::NoDivergence]
    }

    /// Continues the words "the default limit on a loss is".
    pub fn in_words(self) -> String {
        let [failure, isolation] =
            [self.failure, self.isolation].map(|ms| firedrill_checkers::text::ms(ms as f64));
        format!(
            "{failure} for a failure, {isolation} for an isolated primary, and none otherwise; each drill adds its margins"
        )
    }
}
