//! Derives the default limits on lost writes from the promises of a server's settings. All times are in ms.

use crate::expect::{Expect, Loss, Objectives};
use crate::profile::{Profile, millis};
use crate::standard::BEYOND_RECOVERY_MS;

/// The promises of a deployment with asynchronous replication.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Promises {
    /// The age of the oldest write that a failure may take.
    pub unsynced: u64,
    /// The time after which an isolated primary refuses writes, if it ever does.
    pub fencing: Option<u64>,
}

impl Promises {
    pub fn of(profile: &Profile) -> Promises {
        Promises {
            unsynced: millis(profile.unsynced),
            fencing: Some(millis(profile.fencing)).filter(|time| *time > 0),
        }
    }

    /// Returns the expectations of a drill in which a shard gets a write at least once in `interval`.
    pub(crate) fn texts(self, expect: &[Expect], objectives: Objectives, interval: u64) -> Vec<String> {
        let all =
            expect.iter().flat_map(|expect| self.resolve(*expect, objectives.assumed_recovery_ms, interval));
        all.map(|expect| objectives.text(expect)).collect()
    }

    /// Turns a loss into its limits, in a deployment whose failover takes the time `recovery`. Other expectations stay as they are.
    fn resolve(self, expect: Expect, recovery: u64, interval: u64) -> Vec<Expect> {
        let Expect::Loses(loss) = expect else { return vec![expect] };
        let allowed = match loss {
            Loss::None => None,
            Loss::Failures(_) => Some(self.unsynced),
            Loss::Lag(lag) => Some(self.fencing.unwrap_or(lag).min(lag) + self.unsynced),
            // Something that we do not know may fence the primary, but it must do so before the successor takes over.
            Loss::Isolation => Some(self.testable_fencing(recovery).unwrap_or(recovery)),
        };
        // A loss begins at the last surviving write, which can be one interval older than the first lost one.
        let limit = allowed.map_or(Expect::LostWrites(0), |time| Expect::LossWithin(time + interval));
        vec![limit, Expect::NoDivergence]
    }

    /// A promise of fencing that outlasts the partition could never be broken, so it counts as none.
    fn testable_fencing(self, recovery: u64) -> Option<u64> {
        self.fencing.filter(|fencing| *fencing < recovery + BEYOND_RECOVERY_MS)
    }

    /// Continues the words "a loss target (RPO) of".
    pub(crate) fn in_words(self, recovery: u64) -> String {
        let time = |ms: u64| firedrill_checkers::text::ms(ms as f64);
        let isolation = match self.testable_fencing(recovery) {
            Some(fencing) => format!("{} for an isolated primary", time(fencing)),
            None => "the time until the failover for an isolated primary".to_owned(),
        };
        format!("{} for a failure, {isolation}, and none otherwise", time(self.unsynced))
    }
}
