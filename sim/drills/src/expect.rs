//! Defines the expectations of the drills: the user's objectives, or assumed targets where there are none.

use crate::standard::ms;

/// The metrics that `--rto` limits.
pub(crate) const RTO_METRICS: [&str; 2] = ["rto.max", "write_gap.max"];
pub(crate) const APPLICATION_METRICS: [&str; 2] = ["application.rto.max", "application.delay.max"];
/// The metrics that `--rpo` limits.
pub(crate) const RPO_METRICS: [&str; 2] = ["rpo.writes_max", "rpo.span_max"];

/// The metrics of a restore that `--rto` and `--rpo` limit.
pub(crate) const RESTORE_METRICS: [&str; 2] = ["restore.rto.max", "restore.loss.max"];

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
    /// A limit like `WriteGap`, counted after an outage that the drill itself makes last for this many ms.
    WriteGapAfter(u64),
    /// At most this many acknowledged writes are lost.
    LostWrites(u64),
    NoFailover,
    /// There are never two primaries.
    OnePrimary,
    /// Two machines hold the same address only for the moment in which one hands it back.
    OneHolder,
    /// An address has one holder, as with `OneHolder`. The drill may cause a failover, so two primaries do not count.
    OneHolderDuringFailover,
    /// All nodes have the same data at the end.
    Converged,
    /// All sentinels name the same primary at the end.
    SentinelsAgree,
    /// The deployment has its first redundancy again at the end.
    Whole,
    /// The application works again within the time that a failover may take.
    ApplicationRecovery,
    /// That time counts from the return of the database or the name server, because the drill sets the length of their outage.
    ApplicationDelay,
    ApplicationRecovers,
    RunbookSucceeds,
    /// The restored data is a state that once existed.
    RestoredState,
    /// A restore loses the writes of at most this many ms.
    RestoreLoss(u64),
    RestoreTime,
    /// No more is lost than the server's promises allow. Without any promise, that is nothing.
    #[doc(hidden)]
    Loses(Loss),
    /// The writes of at most this many ms are lost.
    #[doc(hidden)]
    LossWithin(u64),
    /// No write is lost that was acknowledged while two primaries were writable.
    #[doc(hidden)]
    NoDivergence,
    #[doc(hidden)]
    Linearizable,
    /// Another node has become the primary.
    #[doc(hidden)]
    Handover,
    #[doc(hidden)]
    SizeFits,
    #[doc(hidden)]
    InvariantsHold,
}

/// The loss that the faults of a drill can excuse if replication is asynchronous.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
#[non_exhaustive]
pub enum Loss {
    None,
    /// This many failures each take the writes that were not yet on a disk or a replica.
    Failures(u64),
    /// A primary goes on acknowledging writes while it is replaced.
    Isolation,
    /// The primary fails while its replicas lag by this time.
    Lag(u64),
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

    /// Returns the probes for real programs. They measure to 1 % of the target, but no finer than 100 ms.
    pub(crate) fn probe(self) -> serde_json::Value {
        let resolution = (self.recovery_ms() / 100).max(100);
        serde_json::json!({ "every": ms(resolution.min(250)), "deadline": "2s", "resolution": ms(resolution) })
    }

    /// Returns an expectation as a scenario writes it.
    pub fn text(self, expect: Expect) -> String {
        let ([recovery, gap], [writes, window]) = (RTO_METRICS, RPO_METRICS);
        let within =
            |metric: &str, assumed: u64| format!("{metric} <= {}", ms(self.rto_ms.unwrap_or(assumed)));
        match (expect, self.rpo_ms) {
            (Expect::OneHolder, _) => "split_brain.ms <= 100ms".to_owned(),
            (Expect::OneHolderDuringFailover, _) => "split_brain.address <= 100ms".to_owned(),
            (Expect::Recovery, _) => within(recovery, self.assumed_recovery_ms),
            (Expect::RecoveryWithin(limit), _) => within(recovery, limit),
            (Expect::WriteGap, _) => within(gap, self.assumed_recovery_ms),
            (Expect::WriteGapAfter(outage), _) => format!("{gap} <= {}", ms(outage + self.recovery_ms())),
            (Expect::WriteGapWithin(limit), _) => within(gap, limit),
            (Expect::LostWrites(_), Some(0)) | (Expect::LostWrites(0), None) => format!("{writes} == 0"),
            (Expect::LostWrites(_), Some(rpo)) => format!("{window} <= {}", ms(rpo)),
            (Expect::LostWrites(limit), None) => format!("{writes} <= {limit}"),
            (Expect::LossWithin(limit), None) => format!("{window} <= {}", ms(limit)),
            (Expect::LossWithin(_) | Expect::Loses(_), _) => self.text(Expect::LostWrites(0)),
            (Expect::NoDivergence, _) => "split_brain.divergent_writes == 0".to_owned(),
            (Expect::Linearizable, _) => "linearizable".to_owned(),
            (Expect::Handover, _) => "failovers >= 1".to_owned(),
            (Expect::NoFailover, _) => "failovers == 0".to_owned(),
            (Expect::OnePrimary, _) => "split_brain.grade == 0".to_owned(),
            (Expect::Converged, _) => "converged".to_owned(),
            (Expect::ApplicationRecovery, _) => within(APPLICATION_METRICS[0], self.assumed_recovery_ms),
            (Expect::ApplicationDelay, _) => within(APPLICATION_METRICS[1], self.assumed_recovery_ms),
            (Expect::ApplicationRecovers, _) => "application.recovers".to_owned(),
            (Expect::RunbookSucceeds, _) => "runbook.succeeds".to_owned(),
            (Expect::RestoredState, _) => "restore.holes == 0".to_owned(),
            (Expect::RestoreLoss(limit), rpo) => {
                format!("{} <= {}", RESTORE_METRICS[1], ms(rpo.unwrap_or(limit)))
            }
            (Expect::RestoreTime, _) => within(RESTORE_METRICS[0], self.assumed_recovery_ms),
            (Expect::InvariantsHold, _) => "application.violations == 0".to_owned(),
            (Expect::SizeFits, _) => "size.fits".to_owned(),
            (Expect::Whole, _) => "whole".to_owned(),
            (Expect::SentinelsAgree, _) => "sentinels.primaries <= 1".to_owned(),
        }
    }
}
