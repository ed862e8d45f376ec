//! Defines the times and words that all drills share.
//!
//! [`Standard`] and [`when_whole`] serve a caller that writes the drills of its own `Model`. The catalogue does not use them.

use serde_json::{Value, json};

/// A primary that answers for less than this is no failure to clients: they wait or try again.
pub const SHORT_MS: u64 = 2_500;
/// A supervisor starts a process again after this time.
pub const RESTART_MS: u64 = 2_000;
/// A long fault outlasts the time for a failover by this much, so that a deployment cannot pass by waiting for its end.
pub(crate) const BEYOND_RECOVERY_MS: u64 = 10_000;

/// A fault template for a caller that writes the drills of its own `Model`.
///
/// This is not the list of standard drills. The private module `catalog` has that list, and does not use this type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Standard {
    ProcessKilled,
    PlannedRestart,
    Frozen,
    ShortCut,
    LongCut,
    MachineLost,
    VolumeLost,
    SlowDisk,
    Switchover,
    CoordinatorDown,
    ProxyLost,
    AllRestart,
    DiskFull,
    ProxyKilled,
}

impl Standard {
    /// Returns the name of its scenario, on which scripts rely.
    pub const fn name(self) -> &'static str {
        match self {
            Standard::ProcessKilled => "process-killed",
            Standard::PlannedRestart => "planned-restart",
            Standard::Frozen => "frozen",
            Standard::ShortCut => "short-cut",
            Standard::LongCut => "long-cut",
            Standard::MachineLost => "machine-lost",
            Standard::VolumeLost => "volume-lost",
            Standard::SlowDisk => "slow-disk",
            Standard::DiskFull => "disk-full",
            Standard::Switchover => "switchover",
            Standard::CoordinatorDown => "coordinator-down",
            Standard::ProxyLost => "proxy-lost",
            Standard::ProxyKilled => "proxy-killed",
            Standard::AllRestart => "all-restart",
        }
    }

    /// Returns its fault, which lasts for `span_ms`. The fault of a switchover still needs its `words`.
    pub fn fault(self, target: &str, at: &str, span_ms: u64) -> Value {
        let span = ms(span_ms);
        let (kind, mut fields) = match self {
            Standard::ProcessKilled | Standard::CoordinatorDown | Standard::ProxyKilled => {
                ("crash", json!({ "restart_after": span }))
            }
            Standard::PlannedRestart => ("terminate", json!({ "grace": "30s", "restart_after": span })),
            Standard::Frozen => ("pause", json!({ "for": span })),
            Standard::ShortCut | Standard::LongCut => ("cut", json!({ "for": span, "with_clients": 1 })),
            Standard::MachineLost | Standard::ProxyLost | Standard::AllRestart => {
                ("host_crash", json!({ "restart_after": span }))
            }
            Standard::VolumeLost => ("crash", json!({ "data": "volume_lost", "restart_after": span })),
            Standard::SlowDisk => ("disk", json!({ "harm": { "slow": "200ms" }, "for": span })),
            Standard::DiskFull => ("disk", json!({ "harm": "full", "for": span })),
            Standard::Switchover => ("command", json!({})),
        };
        fields["target"] = json!(target);
        fields["at"] = json!(at);
        json!({ kind: fields })
    }
}

/// Lets a fault begin when the deployment has recovered from the fault before.
pub fn when_whole(fault: &mut Value) {
    for fields in fault.as_object_mut().into_iter().flat_map(|kinds| kinds.values_mut()) {
        fields["at"] = json!({ "on": "whole", "plus": "1s" });
    }
}

/// Writes a span as scenarios do.
pub fn ms(span: u64) -> String {
    if span.is_multiple_of(1_000) { format!("{}s", span / 1_000) } else { format!("{span}ms") }
}

/// Returns a length for a description.
pub fn in_words(span: u64) -> String {
    match span {
        120_000.. if span.is_multiple_of(60_000) => format!("{} minutes", span / 60_000),
        _ => format!("{} s", firedrill_checkers::text::number(span as f64 / 1e3)),
    }
}
