//! Tells the user which objectives the drills have, or which targets stand in for them.

use crate::draft::Draft;
use crate::expect::Objectives;
use crate::limits::LossLimits;
use crate::profile::millis;
use firedrill_checkers::text;

fn time(ms: u64) -> String {
    text::ms(ms as f64)
}

impl Objectives {
    /// Adds the objectives to the texts of the draft, or the targets that stand in for them.
    pub(crate) fn describe_in(self, deployment: &mut Draft) {
        self.report_recovery_target(deployment);
        self.report_loss_target(deployment);
        // The failover of a managed database is its provider's concern.
        if deployment.topology.managed.is_none() {
            self.report_recovery_terms(deployment);
            self.warn_of_late_detection(deployment);
        }
    }

    /// Lists the user's RTO as used. Without `--rto`, it lists the default limit instead.
    fn report_recovery_target(self, deployment: &mut Draft) {
        if let Some(rto) = self.rto_ms {
            deployment.used.push(format!("RTO {}", time(rto)));
            return;
        }
        let target = time(self.assumed_recovery_ms);
        let terms = if deployment.topology.managed.is_some() {
            "after the database is back".to_owned()
        } else {
            let planned = match deployment.model {
                None => {
                    format!("{} for a switchover or a short fault", time(millis(deployment.profile.pause)))
                }
                Some(_) => "5 to 20 s for a planned restart".to_owned(),
            };
            format!("for a failover, and of {planned}")
        };
        deployment.assumed.push(format!("a recovery target (RTO) of {target} {terms} (`--rto` sets yours)"));
    }

    /// Lists the user's RPO as used, or without `--rpo` the default limit.
    fn report_loss_target(self, deployment: &mut Draft) {
        match self.rpo_ms {
            Some(0) => deployment.used.push("RPO 0".to_owned()),
            Some(rpo) => deployment.used.push(format!("RPO {}", time(rpo))),
            None => {
                let target = if deployment.model.is_some() || deployment.profile.asynchronous {
                    LossLimits::of(&deployment.profile).in_words()
                } else {
                    "no write at all".to_owned()
                };
                deployment.assumed.push(format!("a loss target (RPO) of {target} (`--rpo` sets yours)"));
            }
        }
    }

    fn warn_of_late_detection(self, deployment: &mut Draft) {
        let is_watched = deployment.model.as_ref().is_none_or(|model| !model.facts.is_unwatched);
        if is_watched && deployment.detection_ms >= self.recovery_ms() {
            deployment.warnings.push(format!(
                "a failure is detected after {}, so no failover can meet the recovery target of {}",
                time(deployment.detection_ms),
                time(self.recovery_ms())
            ));
        }
    }

    /// Adds the terms on which the deployment counts as recovered.
    fn report_recovery_terms(self, deployment: &mut Draft) {
        if deployment.model.is_none() && deployment.profile.whole_within.is_none() {
            let within = time(deployment.fit(self).healthy_within());
            deployment.assumed.push(format!(
                "the deployment must fully recover within {within} after a fault has ended (`firedrill manual recovery` has the settings)"
            ));
        }
        if deployment.profile.rejoin.is_some() {
            deployment.assumed.push(
                "rejoining is manual: an operator runs your command on each data node that returns"
                    .to_owned(),
            );
        }
    }
}
