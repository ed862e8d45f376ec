//! What the generated scenarios expect: the user's objectives, or assumed targets where there are none.

use crate::Draft;
use crate::profile::millis;
use crate::standard::ms;
use firedrill_reports::text;

/// The metrics that `--rto` limits.
pub(crate) const RTO_METRICS: [&str; 2] = ["rto.max", "write_gap.max"];
/// The metrics that `--rpo` limits.
pub(crate) const RPO_METRICS: [&str; 2] = ["rpo.writes_max", "rpo.span_max"];

/// One expectation of a drill. The numbers are the assumed targets, which an objective replaces.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Expect {
    /// Writes succeed again within the time that a failover may take.
    Recovery,
    /// Writes succeed again within this many ms.
    RecoveryWithin(u64),
    /// No gap between two successful writes is longer than a failover may take.
    WriteGap,
    /// No gap between two successful writes is longer than this many ms.
    WriteGapWithin(u64),
    /// At most this many acknowledged writes are lost.
    LostWrites(u64),
    NoFailover,
    /// There are never two primaries.
    OnePrimary,
    /// Two machines hold the same address only for the moment in which one hands it back.
    OneHolder,
    /// All nodes have the same data at the end.
    Converged,
    /// All sentinels name the same primary at the end.
    SentinelsAgree,
}

/// The limits for recovery time and data loss, in ms.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Objectives {
    pub rto_ms: Option<u64>,
    pub rpo_ms: Option<u64>,
    /// The recovery target without an RTO. An update keeps it, so that a slower configuration cannot loosen its own target.
    pub assumed_recovery_ms: u64,
    /// Short faults are shorter than this detection time. An update keeps it, so that a changed setting meets the same faults.
    pub first_detection_ms: u64,
}

impl Objectives {
    /// Returns the time that a failover may take.
    pub fn recovery_ms(self) -> u64 {
        self.rto_ms.unwrap_or(self.assumed_recovery_ms)
    }

    /// Returns the time that drills leave for a failover, which usually takes `usual_ms`. A fault that ends before the target would let a
    /// deployment pass without a failover.
    pub fn time_for_failover_ms(self, usual_ms: u64) -> u64 {
        usual_ms.max(self.recovery_ms())
    }

    /// Returns an expectation as a scenario writes it.
    pub fn text(self, expect: Expect) -> String {
        let ([recovery, gap], [writes, window]) = (RTO_METRICS, RPO_METRICS);
        let within =
            |metric: &str, assumed: u64| format!("{metric} <= {}", ms(self.rto_ms.unwrap_or(assumed)));
        match (expect, self.rpo_ms) {
            (Expect::OneHolder, _) => "split_brain.ms <= 100ms".to_owned(),
            (Expect::Recovery, _) => within(recovery, self.assumed_recovery_ms),
            (Expect::RecoveryWithin(limit), _) => within(recovery, limit),
            (Expect::WriteGap, _) => within(gap, self.assumed_recovery_ms),
            (Expect::WriteGapWithin(limit), _) => within(gap, limit),
            (Expect::LostWrites(_), Some(0)) | (Expect::LostWrites(0), None) => format!("{writes} == 0"),
            (Expect::LostWrites(_), Some(rpo)) => format!("{window} <= {}", ms(rpo)),
            (Expect::LostWrites(limit), None) => format!("{writes} <= {limit}"),
            (Expect::NoFailover, _) => "failovers == 0".to_owned(),
            (Expect::OnePrimary, _) => "split_brain.grade == 0".to_owned(),
            (Expect::Converged, _) => "converged".to_owned(),
            (Expect::SentinelsAgree, _) => "sentinels.primaries <= 1".to_owned(),
        }
    }

    /// Adds the objectives to the report, or the targets that stand in for them.
    pub(crate) fn report(self, deployment: &mut Draft) {
        let time = |ms: u64| text::ms(ms as f64);
        let (usual, detection) = (deployment.usual_recovery_ms(), deployment.detection_ms);
        match self.rto_ms {
            Some(rto) => deployment.used.push(format!("RTO {}", time(rto))),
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
            given if deployment.docker.as_ref().is_some_and(|docker| !docker.measures_loss) => {
                if given.is_some() {
                    deployment.breaks_unseen("the loss of data that --rpo limits, because the workload only checks for answers".to_owned());
                }
            }
            Some(0) => deployment.used.push("RPO 0".to_owned()),
            Some(rpo) => deployment.used.push(format!("RPO {}", time(rpo))),
            None if deployment.model.is_none() && !deployment.profile.asynchronous => {
                deployment.assumed.push("a loss target (RPO) of no write at all (`--rpo` sets yours)".to_owned())
            }
            None => deployment.assumed.push(
                "a loss target (RPO) of 5 writes for a failover, 200 for a long network cut, and none otherwise (`--rpo` sets yours)"
                    .to_owned(),
            ),
        }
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
}
