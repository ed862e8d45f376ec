//! Replaces the pods of a model, with their preStop hooks.

use super::{EARLIEST_START_MS, GRACE_MS, Models, Procedure, SENTINEL_FAILOVER};
use crate::fault::{self, Fault, Target, Timed, at};
use crate::model::{HookFailover, Pods};
use crate::platform::{Injection, Victim};
use crate::standard::RESTART_MS;
use firedrill_scenario::At;
use firedrill_scenario::faults::{Crash, Terminate};

/// The grace period of a member that is named in a procedure.
pub(super) const SHORT_GRACE_MS: u64 = 10_000;

/// The moment at which a pod begins to end.
#[derive(Clone, Copy)]
pub(super) enum Turn {
    /// The pod is the first of its drill.
    First,
    /// The pod before it has been serving for this long.
    AfterReady(u64),
}

impl Turn {
    /// Returns the start of the first fault of this turn.
    pub fn start(self, delay: u64) -> At {
        match self {
            Turn::First => at::time(EARLIEST_START_MS + delay),
            Turn::AfterReady(serving) => at::after_ready(serving + delay),
        }
    }

    /// Returns the start of a further fault of this turn.
    fn follow(self, delay: u64) -> At {
        match self {
            Turn::First => at::time(EARLIEST_START_MS + delay),
            Turn::AfterReady(_) => at::after_heal(delay),
        }
    }
}

impl Models<'_> {
    /// Deletes a primary's pod whose end moves no role.
    pub(super) fn delete_pod(&self, pods: Pods, victim: &Victim) -> Injection {
        let back = pods.primary_back_ms + pods.unseen_ms();
        let ready = if pods.by_service { " Clients reach that when it is ready." } else { "" };
        let description = format!(
            "The {} is deleted, as `kubectl drain` does it, and another one takes its place.{ready}",
            victim.own("pod")
        );
        Injection::lasting(
            self.setting.recovery.max(back),
            pods.replace(&victim.target, GRACE_MS, back),
            description,
        )
    }

    /// Evicts the primary's pod, if it has a sentinel that its hook may ask for a failover.
    pub fn eviction(&self) -> Option<Procedure> {
        let pods = self.facts.pods?;
        self.facts.has_sentinels().then(|| Procedure {
            description: format!(
                "The primary's pod is evicted, as `kubectl drain` does it, and another one takes its place: {}",
                pods.fate_of_primary()
            ),
            faults: pods.replace_primary(Turn::First),
            lasts: self.setting.recovery + pods.failover.lasts_ms() + pods.follows_itself_ms.unwrap_or(0),
        })
    }
}

impl Pods {
    /// Sends SIGTERM to a pod. A new address replaces everything on its machine.
    pub(super) fn replace(self, target: &Target, grace: u64, back: u64) -> Terminate {
        Terminate { new_address: !self.keeps_address, ..fault::terminate(target, grace, back) }
    }

    /// Sends SIGTERM to a pod with a data node and a sentinel.
    pub(super) fn replace_with_sentinel(self, pod: u32) -> Terminate {
        let back = if pod == 1 { self.primary_back_ms } else { self.back_ms };
        let mut members = vec![format!("data-{pod}")];
        if self.keeps_address {
            members.push(format!("sentinel-{pod}"));
        }
        self.replace(&Target::all(&members), SHORT_GRACE_MS, back)
    }

    /// Returns the end of the first primary's pod: its preStop hook, SIGTERM, and another pod in its place.
    pub(super) fn replace_primary(self, turn: Turn) -> Vec<Fault> {
        let primary = Target::named("data-1");
        let failover = fault::command(&Target::named("sentinel-1"), SENTINEL_FAILOVER);
        let sigterm = self.replace_with_sentinel(1);
        let after_hook = turn.follow(self.failover.lasts_ms());
        let mut faults = match self.failover {
            HookFailover::Paused(pause) | HookFailover::Hurried(pause) => vec![
                fault::command(&primary, &format!("client pause {pause} write")).starting(turn.start(0)),
                failover.starting(turn.follow(0)),
                sigterm.starting(after_hook),
            ],
            HookFailover::Unpaused(_) => vec![failover.starting(turn.start(0)), sigterm.starting(after_hook)],
            HookFailover::Missed(_) => vec![sigterm.starting(turn.start(0))],
            HookFailover::Killed(grace) => {
                let killed = Crash { new_address: true, ..fault::crash(&primary, self.primary_back_ms) };
                vec![killed.starting(turn.start(grace))]
            }
        };
        if let Some(unnoticed) = self.follows_itself_ms {
            faults.push(fault::command(&primary, "replicaof data-1 6379").starting(at::after_heal(200)));
            faults.push(fault::terminate(&primary, 1_000, RESTART_MS).starting(at::after_heal(unnoticed)));
        }
        faults
    }

    /// Describes the faults of `replace_primary`, as the end of a sentence.
    pub(super) fn fate_of_primary(self) -> String {
        let mut fate = format!("{}.", self.failover.in_words());
        if let Some(unnoticed) = self.follows_itself_ms {
            fate += &format!(
                " It begins as a replica of itself, and copies nothing until the chart notices that {} s later.",
                unnoticed / 1_000
            );
        }
        fate
    }
}
