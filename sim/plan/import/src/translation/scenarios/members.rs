//! Generates the drills for a model that strike other members than the primary, or strike twice.

use super::{AT, Drill, drill};
use crate::translation::deployment::{Deployment, Kind};
use firedrill_drills::expect::Expect::{Converged, Loses, Recovery};
use firedrill_drills::expect::Loss;
use firedrill_drills::standard::{RESTART_MS, Standard, in_words, when_whole};
use serde_json::{Value, json};

/// The second fault of a drill has this much time to wait until the deployment is whole.
const WHOLE_WITHIN_MS: u64 = 60_000;

pub(super) fn drills(deployment: &Deployment, recovery: u64) -> Vec<Drill> {
    let out = recovery + 20_000;
    let lost = |target: &str| Standard::MachineLost.fault(target, AT, out);
    let alone = |name, target: &str, who: &str| {
        let story = format!("The machine of {who} loses power for {}.", in_words(out));
        drill(name, &story, lost(target), out, vec![Recovery, Loses(Loss::Failures(1)), Converged])
    };
    let after_failover = |name, then: &str, mut fault: Value, lasts_ms: u64| {
        when_whole(&mut fault);
        Drill {
            name,
            story: format!(
                "The primary loses power, and returns after the failover. When the deployment is whole, {then}."
            ),
            faults: json!([lost("primary"), fault]),
            lasts_ms: out + WHOLE_WITHIN_MS + deployment.return_s * 1_000 + lasts_ms,
            expect: vec![Recovery, Loses(Loss::Failures(2)), Converged],
        }
    };
    // Memgraph takes no writes while a synchronous replica is away, which its other drills show already.
    let has_replica = deployment.replicas > 0 && deployment.kind != Kind::Memgraph;
    let fails_over = has_replica && !deployment.is_unwatched;
    let restart = Standard::PlannedRestart.fault("arbiters", AT, RESTART_MS);
    let all = [
        (has_replica, alone("replica-lost", "replica", "a replica")),
        (deployment.has_sentinels(), alone("arbiter-lost", "arbiter", "a sentinel")),
        (
            fails_over,
            after_failover("second-failover", "the new primary loses power too", lost("primary"), out),
        ),
        (
            fails_over && deployment.has_sentinels() && deployment.pods.is_none(),
            after_failover("arbiters-restart", "all sentinels are restarted together", restart, recovery),
        ),
    ];
    all.into_iter().filter_map(|(applies, drill)| applies.then_some(drill)).collect()
}
