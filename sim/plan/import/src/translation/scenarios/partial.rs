//! Generates the drills in which a model's primary is only half gone, or the clocks disagree. They have the names and the limits of the
//! drills for real programs.

use super::{AT, Drill};
use crate::translation::deployment::{Deployment, Kind};
use firedrill_drills::expect::Expect::{self, Converged, Handover, Loses, Recovery, RecoveryAfterLag};
use firedrill_drills::expect::Loss;
use firedrill_drills::standard::{RESTART_MS, in_words, ms};
use serde_json::{Value, json};

const LAG_MS: u64 = 3_000;
const FLAPS: u64 = 4;

pub(super) fn drills(deployment: &Deployment, recovery: u64, detection: u64) -> Vec<Drill> {
    let fails_over = match deployment.kind {
        Kind::Memgraph => deployment.coordinators() > 0 && deployment.nodes > 1,
        _ => deployment.replicas > 0 && !deployment.is_unwatched,
    };
    if !fails_over {
        return Vec::new();
    }
    let out = recovery + 20_000;
    let mut drills = links(deployment, out, detection);
    drills.extend(clocks(deployment, out));
    drills.extend(overlaps(out));
    if deployment.has_log && deployment.kind != Kind::Memgraph {
        let story = format!("The primary's disk hangs for {}, while its process runs on.", in_words(out));
        let fault = json!([{ "disk": { "target": "primary", "at": AT, "harm": "stuck", "for": ms(out) } }]);
        drills.push(drill("disk-hangs", story, (fault, out), Recovery, Loss::Failures(1)));
    }
    if deployment.has_sentinels() {
        let story = "An operator hands the primary's role to a replica.".to_owned();
        let fault = json!([{ "command": { "target": "sentinel-1", "at": AT, "words": "sentinel failover mymaster" } }]);
        let mut switchover = drill("switchover", story, (fault, recovery), Recovery, Loss::Isolation);
        switchover.expect.push(Handover);
        drills.push(switchover);
    }
    drills
}

fn drill(
    name: &'static str,
    story: String,
    (faults, lasts_ms): (Value, u64),
    outage: Expect,
    loss: Loss,
) -> Drill {
    Drill { name, story, faults, lasts_ms, expect: vec![outage, Loses(loss), Converged] }
}

fn later(delay: u64) -> Value {
    json!({ "on": "began", "plus": ms(delay) })
}

fn has_arbiters(deployment: &Deployment) -> bool {
    deployment.has_sentinels() || deployment.coordinators() > 0
}

fn links(deployment: &Deployment, out: u64, detection: u64) -> Vec<Drill> {
    let cut = |name, target: &str, words: &str| {
        let story = format!("For {}, {words} and one client cannot reach the primary.", in_words(out));
        let fault = json!([{ "cut": { "target": target, "from": "primary", "at": AT, "for": ms(out), "with_clients": 1 } }]);
        drill(name, story, (fault, out), Recovery, Loss::Isolation)
    };
    let mut drills = vec![cut("partial-cut", "replica", "one replica")];
    if has_arbiters(deployment) && deployment.machines.is_empty() && deployment.pods.is_none() {
        drills.push(cut("partial-cut-arbiters", "arbiters", "the arbiters"));
    }
    let members = if has_arbiters(deployment) { "data+arbiters" } else { "data" };
    let story = format!("For {}, the primary receives nothing from the other members.", in_words(out));
    let fault = json!([{ "cut": { "target": "primary", "from": members, "direction": "inbound", "at": AT, "for": ms(out) } }]);
    drills.push(drill("one-way-cut", story, (fault, out), Recovery, Loss::Isolation));
    let down = detection + 2_000;
    let every = down + (detection / 2).max(1_000);
    let story =
        format!("The link between the primary and one replica fails {FLAPS} times for {}.", in_words(down));
    let fault = json!([{ "cut": { "target": "replica", "from": "primary", "at": AT, "for": ms(down), "times": FLAPS, "every": ms(every) } }]);
    drills.push(drill("flapping-link", story, (fault, FLAPS * every), Recovery, Loss::Isolation));
    drills
}

fn clocks(deployment: &Deployment, out: u64) -> Vec<Drill> {
    let jump = |name, target: &str, words: &str| {
        let story = format!("The clock of {words} is {0} ahead for {0}, and then jumps back.", in_words(out));
        let fault = json!([{ "clock": { "target": target, "at": AT, "jump": ms(out), "for": ms(out) } }]);
        // Timers may wait until the clock has reached its former time again.
        drill(name, story, (fault, 2 * out), Recovery, Loss::None)
    };
    let story = format!(
        "The primary's clock runs 8 % slow, and it is cut off with one client for {}.",
        in_words(out)
    );
    let faults = json!([
        { "clock": { "target": "primary", "at": AT, "drift_ppm": -80_000, "for": ms(LAG_MS + out) } },
        { "cut": { "target": "same", "at": later(LAG_MS), "for": ms(out), "with_clients": 1 } },
    ]);
    let mut drills = vec![
        jump("clock-jump", "primary", "the primary"),
        drill("clock-drift", story, (faults, LAG_MS + out), Recovery, Loss::Isolation),
    ];
    // The model of Memgraph's replica never reads its clock.
    drills.extend(
        (deployment.kind != Kind::Memgraph).then(|| jump("clock-jump-replica", "replica", "a replica")),
    );
    drills.extend(has_arbiters(deployment).then(|| jump("clock-jump-arbiter", "arbiter", "an arbiter")));
    drills
}

fn overlaps(out: u64) -> [Drill; 2] {
    let lost = |target: &str, at: Value, down| json!({ "host_crash": { "target": target, "at": at, "restart_after": ms(down) } });
    let stall =
        json!({ "cut": { "target": "primary", "from": "replicas", "at": AT, "for": ms(LAG_MS + 500) } });
    [
        drill(
            "failover-under-lag",
            format!(
                "The replicas get nothing for {}, and the primary then loses power for {}.",
                in_words(LAG_MS),
                in_words(out)
            ),
            (json!([stall, lost("same", later(LAG_MS), out)]), LAG_MS + out),
            RecoveryAfterLag(LAG_MS),
            Loss::Lag(LAG_MS),
        ),
        drill(
            "old-primary-returns",
            format!(
                "The primary loses power. Just before it returns, its successor loses power for {}.",
                in_words(2 * out)
            ),
            (
                json!([lost("primary", json!(AT), out + RESTART_MS), lost("primary", later(out), 2 * out)]),
                3 * out,
            ),
            Recovery,
            Loss::Failures(2),
        ),
    ]
}
