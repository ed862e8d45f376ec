//! Derives the default limits on lost writes from the promises of a server's settings. All times are in ms.

use crate::expect::{Expect, Loss, Objectives};
use crate::platform::BEYOND_RECOVERY_MS;
use crate::profile::{Profile, millis};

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

    /// Returns the expectations of a drill as its scenario writes them.
    pub fn texts(self, expect: &[Expect], objectives: Objectives) -> Vec<String> {
        let all = expect.iter().flat_map(|expect| self.resolve(*expect, objectives.assumed_recovery_ms));
        let is_implied =
            |expect: &Expect| matches!(expect, Expect::NoDivergence) && objectives.rpo_ms == Some(0);
        all.filter(|expect| !is_implied(expect)).map(|expect| objectives.text(expect)).collect()
    }

    /// Turns a loss into its limits, in a deployment whose failover takes the time `recovery`. Other expectations stay as they are.
    fn resolve(self, expect: Expect, recovery: u64) -> Vec<Expect> {
        let Expect::Loses(loss) = expect else { return vec![expect] };
        match (loss, self.testable_fencing(recovery)) {
            (Loss::None, _) => vec![Expect::LostWrites(0)],
            (Loss::Failures(count), _) => vec![Expect::LossWithin(count * self.unsynced)],
            (Loss::Lag(lag), _) => {
                vec![Expect::LossWithin(self.fencing.unwrap_or(lag).min(lag) + self.unsynced)]
            }
            (Loss::Isolation, Some(fencing)) => {
                vec![Expect::LossWithin(fencing)]
            }
            // Something that we do not know may fence the primary, but it must do so before the successor takes over.
            (Loss::Isolation, None) => vec![Expect::LossWithin(recovery), Expect::NoDivergence],
        }
    }

    /// A promise of fencing that outlasts the cut could never be broken, so it counts as none.
    fn testable_fencing(self, recovery: u64) -> Option<u64> {
        self.fencing.filter(|fencing| *fencing < recovery + BEYOND_RECOVERY_MS)
    }

    /// Continues the words "a loss target (RPO) of".
    pub(crate) fn in_words(self, recovery: u64) -> String {
        let time = |ms: u64| firedrill_reports::text::ms(ms as f64);
        let isolation = match self.testable_fencing(recovery) {
            Some(fencing) => format!("{} for an isolated primary", time(fencing)),
            None => "the time until the failover for an isolated primary".to_owned(),
        };
        format!("{} for a failure, {isolation}, and none otherwise", time(self.unsynced))
    }
}
