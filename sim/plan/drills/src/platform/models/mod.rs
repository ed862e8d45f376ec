//! Injects faults into one of our models. A model has no Docker and no kubelet, so each fault must itself say what they would do.
//!
//! Its runs are cheap, so its faults last longer than those of real programs.

mod pods;
mod rollout;

use super::{Injection, Platform, Reason, Setting, Victim, refused_upgrade_of_model};
use crate::fault::{self, Fault, Target, at};
use crate::model::{ModelFacts, ModelKind, NEW_POD_MS};
use crate::standard::{RESTART_MS, in_words};
use firedrill_input::Error;
use firedrill_scenario::At;
use firedrill_scenario::faults::{Crash, Keeps};
use serde_json::Value;

/// The first fault begins between these times.
const EARLIEST_START_MS: u64 = 20_000;
pub(crate) const LATEST_START_MS: u64 = 30_000;
/// A lost machine stays away for longer than Linux tries to reach it (924.6 s), because some clients wait for that.
pub(crate) const GONE_MS: u64 = 17 * 60_000;
/// The command with which a sentinel moves the primary's role.
pub(crate) const SENTINEL_FAILOVER: &str = "sentinel failover mymaster";
/// A long fault outlasts the time for a failover by this much.
const BEYOND_RECOVERY_MS: u64 = 20_000;
const GRACE_MS: u64 = 30_000;
/// No pod is back sooner.
const SOONEST_POD_MS: u64 = 2_000;

#[derive(Clone, Copy)]
pub(crate) struct Models<'a> {
    pub setting: Setting<'a>,
    pub facts: &'a ModelFacts,
    /// The detection time with which the drills were first written.
    pub first_detection_ms: u64,
}

/// Several faults with their own times, which together are one action of an operator.
pub(crate) struct Procedure {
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
        (self.first_detection_ms / 2).clamp(SOONEST_POD_MS, NEW_POD_MS)
    }

    /// Adds to the faults of a drill what Docker or Kubernetes would add to them.
    pub fn add_side_effects(&self, faults: &mut [Fault], description: &mut String) {
        let facts = self.facts;
        // Where each server begins as a replica of itself, the address of its pod changes nothing.
        let moves_with_machine = facts.pods_move() && !facts.restarts_following_itself;
        // Docker drops a name when its container ends, and Kubernetes only when the pod is deleted.
        let name_ends_with_process = facts.uses_names && facts.in_docker && !facts.pods_move();
        let name_ends_with_stop = name_ends_with_process || facts.uses_names && facts.pods_move();
        // A new pod of a cluster needs another address, so that the others do not take it for the old node.
        let moves_with_volume = facts.loses_volumes && facts.kind == ModelKind::Cluster;
        let mut loses_data = false;
        for fault in faults {
            let (data, new_address) = match fault {
                Fault::HostCrash(lost) => {
                    lost.new_address |= moves_with_machine;
                    lost.name_vanishes |= name_ends_with_process;
                    (&mut lost.data, &mut lost.new_address)
                }
                Fault::Terminate(stopped) => {
                    stopped.name_vanishes |= name_ends_with_stop;
                    (&mut stopped.data, &mut stopped.new_address)
                }
                // A killed process finds its `emptyDir` again.
                Fault::Crash(killed) => {
                    killed.name_vanishes |= name_ends_with_process;
                    continue;
                }
                _ => continue,
            };
            *new_address |= moves_with_volume;
            if facts.loses_volumes {
                *data = Keeps::VolumeLost;
                loses_data = true;
            }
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
        let killed = format!("The {} is killed", victim.own("process"));
        let unseen = self.facts.unseen_ms();
        if unseen > 0 {
            let description = format!(
                "{killed}. Kubernetes starts it again, and the Service leads clients there when it is ready."
            );
            let crash = fault::crash(&victim.target, RESTART_MS + unseen);
            Injection::lasting(self.setting.recovery.max(unseen), crash, description)
        } else if self.facts.killed_primary_stays_down() {
            let down = self.long();
            let description = format!("{killed}, and somebody starts it again {} later.", in_words(down));
            Injection::lasting(down, fault::crash(&victim.target, down), description)
        } else {
            let description =
                format!("{killed}, and {} starts it again two seconds later.", self.restarter());
            self.setting.brief(fault::crash(&victim.target, RESTART_MS), description)
        }
    }

    fn restarter(&self) -> &'static str {
        "its supervisor"
    }

    fn stop(&self, victim: &Victim) -> Injection {
        if let Some(pods) = self.facts.pods {
            return self.delete_pod(pods, victim);
        }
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

    fn add_release(&self, _: &mut Value, _: &str) -> Result<Vec<String>, Error> {
        Err(refused_upgrade_of_model())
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
