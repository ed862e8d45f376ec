//! Tells the user which objectives the drills have, or which targets stand in for them.

use crate::drills::draft::Draft;
use firedrill_checkers::text;
use firedrill_engine::drills::expect::Objectives;
use firedrill_engine::drills::limits::LossLimits;
use firedrill_engine::drills::profile::millis;

/// Sentinel, a Redis cluster and Patroni fail over within this time if they have their default timeouts, which are at most 30 s.
const RTO_MS: u64 = 60_000;
/// Kubernetes itself needs up to 55 s to give a node up.
const RTO_IN_KUBERNETES_MS: u64 = 90_000;

fn time(ms: u64) -> String {
    text::ms(ms as f64)
}

impl Draft {
    /// Returns the longest outage that a failover may cause without an RTO.
    pub(crate) fn default_rto_ms(&self) -> u64 {
        if self.model.is_none() && !self.has_derived_recovery {
            millis(self.profile.recovery)
        } else if self.topology.pods().is_some() {
            RTO_IN_KUBERNETES_MS
        } else {
            RTO_MS
        }
    }

    /// Adds the objectives to the texts of the draft, or the targets that stand in for them.
    pub(crate) fn describe_objectives(&mut self, objectives: Objectives) {
        self.report_recovery_target(objectives);
        self.report_loss_target(objectives);
        // The failover of a managed database is its provider's concern.
        if self.topology.managed.is_none() {
            self.report_recovery_terms(objectives);
            self.warn_of_late_detection(objectives);
        }
    }

    /// Lists the user's RTO as used. Without `--rto`, it lists the default limit instead.
    fn report_recovery_target(&mut self, objectives: Objectives) {
        if let Some(rto) = objectives.rto_ms {
            self.used.push(format!("RTO {}", time(rto)));
            return;
        }
        let target = time(objectives.assumed_recovery_ms);
        let terms = if self.topology.managed.is_some() {
            "after the database is back".to_owned()
        } else {
            "for a usual failover; other drills state their own limits".to_owned()
        };
        self.assumed.push(format!("a recovery target (RTO) of {target} {terms} (`--rto` sets yours)"));
    }

    /// Lists the user's RPO as used, or without `--rpo` the default limit.
    fn report_loss_target(&mut self, objectives: Objectives) {
        match objectives.rpo_ms {
            Some(0) => self.used.push("RPO 0".to_owned()),
            Some(rpo) => self.used.push(format!("RPO {}", time(rpo))),
            None => {
                let target = if self.model.is_some() || self.profile.asynchronous {
                    LossLimits::of(&self.profile).in_words()
                } else {
                    "no write at all".to_owned()
                };
                self.assumed
                    .push(format!("no RPO, so the default limit on a loss is {target} (`--rpo` sets yours)"));
            }
        }
    }

    fn warn_of_late_detection(&mut self, objectives: Objectives) {
        let is_watched = self.model.as_ref().is_none_or(|model| !model.facts.is_unwatched);
        if is_watched && self.detection_ms >= objectives.recovery_ms() {
            self.warnings.push(format!(
                "a failure is detected after {}, so no failover can meet the recovery target of {}",
                time(self.detection_ms),
                time(objectives.recovery_ms())
            ));
        }
    }

    /// Adds the terms on which the deployment counts as recovered.
    fn report_recovery_terms(&mut self, objectives: Objectives) {
        if self.model.is_none() && self.profile.whole_within.is_none() {
            let within = time(self.fit(objectives).healthy_within());
            self.assumed.push(format!(
                "the deployment must fully recover within {within} after a fault has ended (`firedrill manual verdicts` has the settings)"
            ));
        }
        if self.profile.rejoin.is_some() {
            self.assumed.push(
                "rejoining is manual: an operator runs your command on each data node that returns"
                    .to_owned(),
            );
        }
    }
}
