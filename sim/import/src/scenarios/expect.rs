//! What the generated scenarios expect: the user's objectives, or assumed targets where there are none.

use super::ms;
use crate::deployment::{Deployment, Kind};
use crate::profile::millis;
use firedrill_reports::text;

/// The metrics that `--rto` limits.
pub(crate) const RTO_METRICS: [&str; 2] = ["rto.max", "write_gap.max"];
/// The metrics that `--rpo` limits.
pub(crate) const RPO_METRICS: [&str; 2] = ["rpo.writes_max", "rpo.span_max"];

/// One expectation of a drill. The numbers are the assumed targets, which an objective replaces.
#[derive(Clone, Copy, Debug)]
pub(super) enum Expect {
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
pub(crate) struct Objectives {
    pub rto_ms: Option<u64>,
    pub rpo_ms: Option<u64>,
    /// The recovery target without an RTO. An update keeps it, so that a slower configuration cannot loosen its own target.
    pub assumed_recovery_ms: u64,
    /// Short faults are shorter than this detection time. An update keeps it, so that a changed setting meets the same faults.
    pub first_detection_ms: u64,
}

/// Returns the time that a healthy failover of this deployment needs: detection, votes, promotion and the clients' search for the new
/// primary.
pub(crate) fn usual_recovery_ms(deployment: &Deployment) -> u64 {
    let detection = deployment.detection_ms;
    match deployment.kind {
        Kind::Sentinel => detection + 5_000 + deployment.proxy_ms,
        Kind::Cluster => detection * 2 + 3_000,
        // An operator's monitoring waits 5 s for a silent instance, when it first notices it and once more before the promotion.
        Kind::Memgraph if deployment.coordinators() == 0 => detection + 20_000,
        Kind::Memgraph => detection + 10_000,
        Kind::Programs => deployment.profile.as_ref().map_or(0, |profile| millis(profile.recovery)),
    }
}

impl Objectives {
    /// Returns the time that a failover may take.
    pub fn recovery_ms(self) -> u64 {
        self.rto_ms.unwrap_or(self.assumed_recovery_ms)
    }

    /// Returns an expectation as a scenario writes it.
    pub(super) fn text(self, expect: Expect) -> String {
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
    pub fn report(self, deployment: &mut Deployment) {
        let time = |ms: u64| text::ms(ms as f64);
        let (usual, detection) = (usual_recovery_ms(deployment), deployment.detection_ms);
        match self.rto_ms {
            Some(rto) => deployment.used.push(format!("RTO {}", time(rto))),
            None => {
                let origin = match self.assumed_recovery_ms == usual {
                    true => "which is what these settings need",
                    false => "as before this update",
                };
                let planned = match &deployment.profile {
                    Some(profile) => {
                        format!("{} for a switchover or a short fault", time(millis(profile.pause)))
                    }
                    None => "5 to 20 s for a planned restart".to_owned(),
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
            None if deployment.profile.as_ref().is_some_and(|profile| !profile.asynchronous) => {
                deployment.assumed.push("a loss target (RPO) of no write at all (`--rpo` sets yours)".to_owned())
            }
            None => deployment.assumed.push(
                "a loss target (RPO) of 5 writes for a failover, 200 for a long network cut, and none otherwise (`--rpo` sets yours)"
                    .to_owned(),
            ),
        }
        if detection >= self.recovery_ms() && !deployment.is_unwatched {
            deployment.warnings.push(format!(
                "a failure is detected after {}, so no failover can meet the recovery target of {}",
                time(detection),
                time(self.recovery_ms())
            ));
        }
    }
}
