//! The drills for a cluster of Patroni. They run real programs, so they are shorter and have fewer seeds than those of the models.

use super::expect::Expect::{
    self, Converged, LostWrites, NoFailover, Recovery, RecoveryWithin, WriteGapWithin,
};
use super::expect::Objectives;
use super::{SHORT_MS, ms};
use crate::deployment::Deployment;
use firedrill_engine::gallery::DEPLOYMENT;
use serde_json::{Value, json};

/// The load of every scenario, in words.
pub(super) const ASSUMED_LOAD: &str = "a load of 10 operations a second from 2 clients, which try every node to find the primary, with a timeout \
    of 2 s (`workload` in each scenario sets yours)";

pub(super) const NOTE: &str = "there is no model of Patroni: the scenarios run the installed programs, and each run takes a minute or more";

struct Drill {
    name: &'static str,
    story: &'static str,
    /// The kind of its fault, and the fields of that fault without the time.
    fault: (&'static str, Value),
    lasts_ms: u64,
    expect: Vec<Expect>,
}

/// Returns the scenarios by the names of their files. `recovery` is the time in ms that they leave for a failover.
pub(super) fn files(
    deployment: &Deployment,
    objectives: Objectives,
    prefix: &str,
    recovery: u64,
) -> Vec<(String, Value)> {
    let programs = &deployment.system["programs"];
    let round = programs["settings"]["loop_wait"].as_u64().unwrap_or_default() * 1_000;
    // The primary chooses its synchronous replica in its next round. Each seed strikes at another moment of the round after that.
    let first = if programs["settings"]["synchronous_mode"] == false { 3_000 } else { round + 3_000 };
    let file = |drill: Drill| {
        let (kind, mut fault) = drill.fault;
        fault["at"] = json!(format!("{}..{}", ms(first), ms(first + round)));
        let heal = first + round + drill.lasts_ms + 1_000;
        let scenario = json!({
            "version": 1,
            "name": format!("{prefix}{}", drill.name),
            "story": drill.story,
            "system": DEPLOYMENT,
            "workload": { "append": { "clients": 2, "rate": "10/s", "op_timeout": "2s" } },
            "probe": { "every": "250ms", "deadline": "2s" },
            // An old primary needs some rounds to stop, rewind and follow.
            "duration": ms(heal + 3 * round + 10_000),
            "heal_at": ms(heal),
            "faults": [{ kind: fault }],
            "expect": drill.expect.iter().map(|expect| objectives.text(*expect)).collect::<Vec<_>>(),
            "seeds": "1..3",
        });
        (format!("{}.json", drill.name), scenario)
    };
    let members = programs["machines"]["store"]["count"].as_u64().unwrap_or_default();
    let store: Vec<String> = (1..=members).map(|number| format!("store-{number}")).collect();
    drills(recovery, round, &store.join("+")).into_iter().map(file).collect()
}

fn drills(recovery: u64, round: u64, store: &str) -> Vec<Drill> {
    let out = recovery + 10_000;
    vec![
        Drill {
            name: "process-killed",
            story: "Patroni and PostgreSQL on the primary are killed, and their supervisor starts them again two seconds later.",
            fault: ("crash", json!({ "target": "primary", "restart_after": "2s" })),
            lasts_ms: recovery,
            expect: vec![Recovery, LostWrites(0), Converged],
        },
        Drill {
            name: "machine-lost",
            story: "The primary's machine loses power, and comes back after the failover.",
            fault: ("host_crash", json!({ "target": "primary", "restart_after": ms(out) })),
            lasts_ms: out,
            expect: vec![Recovery, LostWrites(5), Converged],
        },
        Drill {
            name: "frozen",
            story: "Patroni and PostgreSQL on the primary stop for longer than a failover takes, and then continue.",
            fault: ("pause", json!({ "target": "primary", "for": ms(out) })),
            lasts_ms: out,
            expect: vec![Recovery, LostWrites(5), Converged],
        },
        Drill {
            name: "long-cut",
            story: "The primary and one client are cut off from everything else for longer than a failover takes.",
            fault: ("cut", json!({ "target": "primary", "for": ms(out), "with_clients": 1 })),
            lasts_ms: out,
            expect: vec![Recovery, LostWrites(200), Converged],
        },
        Drill {
            name: "short-cut",
            story: "The network around the primary and one client fails for 2.5 s. No failover should follow.",
            fault: ("cut", json!({ "target": "primary", "for": ms(SHORT_MS), "with_clients": 1 })),
            lasts_ms: SHORT_MS,
            expect: vec![RecoveryWithin(10_000), NoFailover, LostWrites(0), Converged],
        },
        Drill {
            name: "switchover",
            story: "An operator hands the primary's role to a replica with `patronictl switchover`.",
            fault: (
                "command",
                json!({ "target": "primary", "words": "patronictl -c patroni.yml switchover --force" }),
            ),
            lasts_ms: round,
            expect: vec![WriteGapWithin(10_000), LostWrites(0), Converged],
        },
        Drill {
            name: "store-down",
            story: "All members of the store are down for longer than a failover takes. Without `failsafe_mode`, the primary demotes itself.",
            fault: ("crash", json!({ "target": store, "restart_after": ms(out) })),
            lasts_ms: out,
            expect: vec![WriteGapWithin(10_000), LostWrites(0), Converged],
        },
    ]
}
