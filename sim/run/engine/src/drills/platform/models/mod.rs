//! Injects faults into one of our models. A model has no Docker and no kubelet, so each fault must itself say what they would do.
//!
//! Its runs are cheap, so its faults last longer than those of real programs.

mod rollout;

use super::{Injection, Platform, Reason, Setting, Victim};
use crate::drills::fault::{self, Fault, Target, at};
use crate::drills::model::ModelFacts;
use crate::drills::standard::{RESTART_MS, in_words};
use crate::scenario::At;
use crate::scenario::faults::{Crash, Keeps};

/// The first fault begins between these times.
const EARLIEST_START_MS: u64 = 20_000;
pub const LATEST_START_MS: u64 = 30_000;
/// A lost machine stays away for longer than Linux tries to reach it (924.6 s), because some clients wait for that.
pub const GONE_MS: u64 = 17 * 60_000;
/// The command with which a sentinel moves the primary's role.
pub const SENTINEL_FAILOVER: &str = "sentinel failover mymaster";
/// A long fault outlasts the time for a failover by this much.
const BEYOND_RECOVERY_MS: u64 = 20_000;
const GRACE_MS: u64 = 30_000;
/// A server without its data is back between these times.
const SOONEST_RETURN_MS: u64 = 2_000;
const LATEST_RETURN_MS: u64 = 5_000;

#[derive(Clone, Copy)]
pub struct Models<'a> {
    pub setting: Setting<'a>,
    pub facts: &'a ModelFacts,
    /// The detection time with which the drills were first written.
    pub first_detection_ms: u64,
}

/// Several faults with their own times, which together are one action of an operator.
pub struct Procedure {
    pub description: String,
    pub faults: Vec<Fault>,
    /// The time until the deployment should work again.
    pub lasts: u64,
}

impl Models<'_> {
    /// The time for which a lost machine stays away. It must not return before the recovery target is over.
    pub fn gone(&self) -> u64 {
        GONE_MS.max(self.long())
    }

    /// The time after which a primary without its data is back. No failover should have begun by then.
    pub fn quick_return(&self) -> u64 {
        (self.first_detection_ms / 2).clamp(SOONEST_RETURN_MS, LATEST_RETURN_MS)
    }

    /// Lets a pod without a volume lose its data when it is replaced. A killed process finds its `emptyDir` again.
    pub fn add_side_effects(&self, faults: &mut [Fault], description: &mut String) {
        if !self.facts.loses_volumes {
            return;
        }
        let mut loses_data = false;
        for fault in faults {
            match fault {
                Fault::HostCrash(lost) => lost.data = Keeps::VolumeLost,
                Fault::Terminate(stopped) => stopped.data = Keeps::VolumeLost,
                _ => continue,
            }
            loses_data = true;
        }
        if loses_data {
            *description += " What a pod had stored is lost with it.";
        }
    }
}

impl Platform for Models<'_> {
    fn setting(&self) -> Setting<'_> {
        self.setting
    }

    fn kill(&self, victim: &Victim) -> Injection {
        let process = victim.own("process");
        let description =
            format!("The {process} is killed, and {} starts it again two seconds later.", self.restarter());
        self.setting.brief(fault::crash(&victim.target, RESTART_MS), description)
    }

    fn restarter(&self) -> &'static str {
        "its supervisor"
    }

    fn stop(&self, victim: &Victim) -> Injection {
        let description = format!("{} is restarted, as `systemctl restart` does it.", victim.as_subject());
        self.setting.brief(fault::terminate(&victim.target, GRACE_MS, RESTART_MS), description)
    }

    fn wipe(&self, victim: &Victim) -> Result<Injection, Reason> {
        let back = self.quick_return();
        let description = format!(
            "{} is killed and loses its data, as when a volume is deleted. It is back, empty, {} later.",
            victim.as_subject(),
            in_words(back)
        );
        let crash = Crash { data: Keeps::VolumeLost, ..fault::crash(&victim.target, back) };
        Ok(Injection::lasting(self.setting.recovery, crash, description))
    }

    fn lose_machine(&self, victim: &Victim) -> Injection {
        let down = self.gone();
        let description = format!("The {} loses power for {}.", victim.own("machine"), in_words(down));
        Injection::lasting(down, fault::host_crash(&victim.target, down), description)
    }

    /// The first primary of a model is in the first zone.
    fn lose_zone(&self, victim: &Victim) -> Result<Injection, Reason> {
        // Memgraph's new MAIN answers with errors until its SYNC replica is back, so a short absence would pass for the recovery time.
        let down = if self.facts.is_memgraph() { self.gone() } else { self.long() };
        let description =
            format!("All machines of the {} lose power for {}.", victim.own("zone"), in_words(down));
        let zone = Target::ZoneOf(Target::named("zone-1").into());
        Ok(Injection::lasting(down, fault::host_crash(&zone, down), description))
    }

    fn isolate(&self, victim: &Victim) -> Injection {
        let lasts = self.long();
        let description = format!(
            "{} and one client are partitioned from everything else for {}.",
            victim.as_subject(),
            in_words(lasts)
        );
        Injection::lasting(lasts, fault::cut_with_client(&victim.target, lasts), description)
    }

    fn grace(&self, _: &Target) -> u64 {
        GRACE_MS
    }

    fn long(&self) -> u64 {
        self.setting.outlasted() + BEYOND_RECOVERY_MS
    }

    fn fixed_start(&self) -> Option<At> {
        Some(at::between(EARLIEST_START_MS, LATEST_START_MS))
    }

    fn needs_repairs(&self) -> bool {
        false
    }

    fn part_of(&self, victim: &Victim, part: &str) -> String {
        victim.own(part)
    }
}
