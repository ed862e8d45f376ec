//! Tells the user which objectives the drills have, or which targets stand in for them.

use crate::draft::Draft;
use crate::expect::Objectives;
use crate::profile::millis;
use crate::promises::Promises;
use firedrill_checkers::text;

impl Objectives {
    /// Adds the objectives to the report, or the targets that stand in for them.
    pub(crate) fn report(self, deployment: &mut Draft) {
        let time = |ms: u64| text::ms(ms as f64);
        let usual = deployment.usual_recovery_ms();
        let detection = deployment.detection_ms;
        let is_managed = deployment.topology.managed.is_some();
        match self.rto_ms {
            Some(rto) => deployment.used.push(format!("RTO {}", time(rto))),
            None if is_managed => deployment.assumed.push(format!(
                "a recovery target (RTO) of {} after the database is back (`--rto` sets yours)",
                time(self.assumed_recovery_ms)
            )),
            None => {
                let origin = match self.assumed_recovery_ms == usual {
                    true => "which is what these settings need",
                    false => "as before this update",
                };
                let planned = match deployment.model {
                    None => {
                        format!(
                            "{} for a switchover or a short fault",
                            time(millis(deployment.profile.pause))
                        )
                    }
                    Some(_) => "5 to 20 s for a planned restart".to_owned(),
                };
                deployment.assumed.push(format!(
                    "a recovery target (RTO) of {} for a failover, {origin}, and of {planned} (`--rto` sets yours)",
                    time(self.assumed_recovery_ms)
                ));
            }
        }
        match self.rpo_ms {
            Some(_) if is_managed && !deployment.topology.measures_loss() => deployment.warnings.push(
                "--rpo is not tested: the standby of your single database is Firedrill's own, so its loss says nothing about yours. \
                 To test the loss of the database itself, also run the command without a check of the application"
                    .to_owned(),
            ),
            given if !deployment.topology.measures_loss() => {
                if given.is_some() {
                    deployment.breaks_unseen(
                        "the loss of data that --rpo limits, because the workload only checks for answers (leave out --rpo)"
                            .to_owned(),
                    );
                }
            }
            Some(0) => deployment.used.push("RPO 0".to_owned()),
            Some(rpo) => deployment.used.push(format!("RPO {}", time(rpo))),
            None if deployment.model.is_none() && !deployment.profile.asynchronous => deployment
                .assumed
                .push("a loss target (RPO) of no write at all (`--rpo` sets yours)".to_owned()),
            None => {
                let promises = deployment
                    .model
                    .as_ref()
                    .map_or(Promises::of(&deployment.profile), |model| model.promises);
                deployment.assumed.push(format!(
                    "a loss target (RPO) of {} (`--rpo` sets yours)",
                    promises.in_words(self.assumed_recovery_ms)
                ));
            }
        }
        if !is_managed {
            self.report_failover(deployment, detection);
        }
    }

    fn report_failover(self, deployment: &mut Draft, detection: u64) {
        let time = |ms: u64| text::ms(ms as f64);
        self.report_recovery_terms(deployment);
        if detection >= self.recovery_ms()
            && deployment.model.as_ref().is_none_or(|model| !model.is_unwatched)
        {
            deployment.warnings.push(format!(
                "a failure is detected after {}, so no failover can meet the recovery target of {}",
                time(detection),
                time(self.recovery_ms())
            ));
        }
    }

    /// Adds the terms on which the deployment counts as recovered.
    fn report_recovery_terms(self, deployment: &mut Draft) {
        if deployment.model.is_none() && deployment.profile.whole_within.is_none() {
            let within = text::ms(deployment.fit(self).healthy_within() as f64);
            deployment.assumed.push(format!(
                "the deployment must be whole again within {within} after a fault has ended (`firedrill manual whole` has the hints)"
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
