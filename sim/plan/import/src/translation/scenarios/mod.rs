//! Generates the scenarios for a model, each with its faults and expectations.

mod disks;
mod kubernetes;
mod members;
mod partial;

use crate::translation::deployment::pods::{NEW_POD_MS, Pods};
use crate::translation::deployment::{Deployment, Experiment, Kind};
use firedrill_drills::Files;
use firedrill_drills::expect::Expect::{self, Converged, Loses, NoFailover, Recovery, RecoveryWithin};
use firedrill_drills::expect::Loss;
use firedrill_drills::expect::Objectives;
use firedrill_drills::standard::{RESTART_MS, SHORT_MS, Standard, in_words, ms};
use firedrill_drills::{Profile, Promises};
use firedrill_gallery::DEPLOYMENT;
use firedrill_scenario::NOT_SIMULATED;
use firedrill_servers::{Catalog, Timing};
use serde_json::{Value, json};

/// The load of every scenario, in words.
pub(crate) const ASSUMED_LOAD: &str = "a load of 200 operations a second from 4 clients, half of them writes, with a timeout of 500 ms \
    (`workload` in each scenario sets yours)";

/// The next step for a drill that depends on a script of the pods. Real servers in the simulation do not get that script either.
const ON_STAGING: &str =
    "to test it, run this drill on a staging cluster with `firedrill export --to chaos-mesh`";

/// A scenario to write: its name, what happens, the faults, and what must hold.
struct Drill {
    name: &'static str,
    story: String,
    faults: Value,
    /// From the first fault to the end of the last one, in ms.
    lasts_ms: u64,
    expect: Vec<Expect>,
}

/// Faults begin in this range, in which each seed draws its own time.
const AT: &str = "20s..30s";
const LAST_BEGIN_MS: u64 = 30_000;
/// A machine stays away for longer than Linux tries to reach it (924.6 s): some clients wait for that.
const GONE_MS: u64 = 17 * 60_000;
/// Memgraph's drivers keep a routing table for so long, even if its MAIN has become a replica.
const ROUTING_TABLE_S: u64 = 300;
/// Later the load is small, or such runs would take long.
const LOAD_UNTIL_MS: u64 = 120_000;
/// No pod is back sooner.
const SOONEST_POD_MS: u64 = 2_000;
/// Large processes stop for so long when they fork, and virtual machines when they are moved: a shorter detection takes it for a death.
const USUAL_STALL_MS: u64 = 1_500;

impl Drill {
    /// The scenario.
    fn to_json(&self, prefix: &str, deployment: &Deployment, objectives: Objectives) -> Value {
        // So many seconds a node needs until it has all data again.
        let return_s = deployment.return_s;
        // Faults heal at two thirds of a run; what is left shows whether everything comes together again.
        let over = (LAST_BEGIN_MS + self.lasts_ms + 20_000) / 1_000;
        let is_long = self.lasts_ms >= GONE_MS;
        let duration = if is_long { over + 40 } else { over * 3 / 2 + 1 };
        let heal = if is_long { over } else { duration * 2 / 3 };
        let stale_s = self.stale_s(deployment);
        let heal_at = (return_s + stale_s > 0 || is_long).then(|| ("heal_at", json!(format!("{heal}s"))));
        let mut load = json!({ "clients": 4, "rate": "200/s", "op_timeout": "500ms" });
        if is_long || stale_s > 0 {
            let until = if is_long { LOAD_UNTIL_MS } else { over * 1_000 };
            load["phases"] = json!([{ "from": "0s", "rate": "200/s" }, { "from": ms(until), "rate": "5/s" }]);
        }
        let duration = duration + return_s + stale_s;
        // Recovery times are good to the distance of two probes.
        let probe = (self.lasts_ms <= SHORT_MS).then(|| ("probe", json!({ "every": "10ms" })));
        let machines = (!deployment.machines.is_empty()).then(|| ("machines", json!(deployment.machines)));
        let zones = deployment.zones().map(|zones| ("zones", json!(zones)));
        let lines = [
            ("version", json!(1)),
            ("name", json!(format!("{prefix}{}", self.name))),
            ("story", json!(self.story)),
            ("system", json!(DEPLOYMENT)),
            ("workload", json!({ "append": load })),
            ("duration", json!(format!("{duration}s"))),
            ("faults", self.faults.clone()),
            (
                "expect",
                json!(promises(deployment).texts(&[&self.expect[..], &[Expect::Whole]].concat(), objectives)),
            ),
            ("seeds", json!("1..20")),
        ];
        let script =
            deployment.start_script.as_ref().filter(|_| self.name == kubernetes::TOGETHER).map(|script| {
                let why = format!("{script}, on which the outcome depends ({ON_STAGING})");
                (NOT_SIMULATED, json!([why]))
            });
        lines.into_iter().chain(script).chain(heal_at).chain(probe).chain(machines).chain(zones).collect()
    }

    /// How long clients may go on writing to a server that is MAIN no more, in s. It must be replaced while it keeps their connections.
    fn stale_s(&self, deployment: &Deployment) -> u64 {
        let last = self.faults.as_array().and_then(|faults| faults.last()).unwrap_or(&Value::Null);
        let keeps_running =
            ["pause", "cut"].iter().any(|kind| self.faults[0].get(kind).or(last.get(kind)).is_some());
        let is_replaced = keeps_running && self.lasts_ms > deployment.detection_ms;
        if deployment.coordinators() > 0 && is_replaced { ROUTING_TABLE_S } else { 0 }
    }

    /// A pod whose machine was lost has another address when it is back.
    fn move_pods(&mut self) {
        let faults = self.faults.as_array_mut().into_iter().flatten();
        for lost in faults.filter_map(|fault| fault.get_mut("host_crash")) {
            lost["new_address"] = json!(true);
        }
    }

    /// The host name of a container or pod that has ended means nothing until it is back.
    fn lose_names(&mut self, kinds: &[&str]) {
        let faults = self.faults.as_array_mut().into_iter().flatten();
        for (kind, fault) in faults.filter_map(Value::as_object_mut).flatten() {
            if kinds.contains(&kind.as_str()) {
                fault["name_vanishes"] = json!(true);
            }
        }
    }

    /// A pod that is replaced, and one whose machine is lost, begins without what its `emptyDir` held. A killed process finds it.
    fn lose_volumes(&mut self, kind: Kind) {
        let faults = self.faults.as_array_mut().into_iter().flatten();
        let replaced = faults.filter_map(|fault| {
            let kind = if fault.get("terminate").is_some() { "terminate" } else { "host_crash" };
            fault.get_mut(kind)
        });
        let mut pods = 0;
        for fault in replaced {
            fault["data"] = json!("volume_lost");
            if kind == Kind::Cluster {
                // The next pod has another address, so the cluster does not take it for the old one.
                fault["new_address"] = json!(true);
            }
            pods += 1;
        }
        if pods > 0 {
            self.story += " What a pod had stored is lost with it.";
        }
    }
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
        Kind::Programs => {
            deployment.profile.as_ref().map_or(0, |profile| profile.recovery.0.as_millis() as u64)
        }
    }
}

/// Returns what the folders of the servers promise with the settings of a model, so that it gets the same limits as its containers would.
pub(crate) fn promises(deployment: &Deployment) -> Promises {
    let (data, folders) = match deployment.kind {
        Kind::Sentinel => (&deployment.system["sentinel"]["data"], &["redis"][..]),
        Kind::Cluster => (&deployment.system["cluster"], &["redis", "cluster"][..]),
        Kind::Memgraph | Kind::Programs => (&Value::Null, &[][..]),
    };
    let settings = json!({
        "appendonly": if data["persistence"] == "log_every_second" { "yes" } else { "no" },
        "min-replicas-to-write": data["min-replicas-to-write"],
        "min-replicas-max-lag": data["min-replicas-max-lag"],
        "cluster-node-timeout": ms(deployment.detection_ms),
    });
    let mut timing = Timing::default();
    for product in folders.iter().filter_map(|id| Catalog::built_in().by_id(id)) {
        // A time of more than a day is an error, and promises nothing.
        _ = timing.add_promises(&[(product, settings.clone())]);
    }
    Promises::of(&Profile::of_value(timing.fields.into()).unwrap_or_default())
}

/// Returns the scenarios of a model, by the names of their files.
pub(crate) fn files(deployment: &Deployment, objectives: Objectives, prefix: &str) -> Files {
    let recovery = objectives.time_for_failover_ms(usual_recovery_ms(deployment));
    let file = |drill: Drill| (format!("{}.json", drill.name), drill.to_json(prefix, deployment, objectives));
    let drills = if deployment.is_assumed {
        Vec::new()
    } else {
        drills(deployment, recovery, objectives.first_detection_ms)
    };
    let experiment = |it: &Experiment| it.file(file(of_experiment(it, deployment, recovery)).1, prefix);
    drills.into_iter().map(file).chain(deployment.experiments.iter().map(experiment)).collect()
}

/// An experiment gets the targets of a failover, and the time for one after its last fault.
fn of_experiment(experiment: &Experiment, deployment: &Deployment, recovery: u64) -> Drill {
    Drill {
        name: "experiment",
        story: experiment.story.clone(),
        faults: json!(experiment.faults),
        lasts_ms: experiment.lasts_ms + recovery + deployment.pods.map_or(0, |pods| pods.repaired_after_ms),
        expect: vec![Recovery, Loses(Loss::Failures(1)), Converged],
    }
}

/// Explains which drills are missing or cannot pass on the model.
pub(crate) fn notes(deployment: &Deployment) -> Vec<String> {
    if deployment.is_assumed {
        return Vec::new();
    }
    let script =
        deployment.start_script.as_ref().filter(|_| kubernetes::start_together(deployment, 0).is_some());
    let together = script.map(|script| {
        format!(
            "{} cannot pass, on the model or with real servers, because its outcome depends on {script} ({ON_STAGING})",
            kubernetes::TOGETHER
        )
    });
    disks::note(deployment).into_iter().chain(together).collect()
}

/// Returns the drills in the order in which people ask for them. `recovery` is the time in ms that they leave for a failover, and
/// the short faults end before `detection`.
fn drills(deployment: &Deployment, recovery: u64, detection: u64) -> Vec<Drill> {
    let mut drills = losses(recovery, deployment);
    drills.extend(lone_primary_lost(recovery, deployment));
    drills.extend(members::drills(deployment, recovery));
    drills.extend(moments(detection));
    drills.extend(partial::drills(deployment, recovery, detection));
    drills.extend(disks::drill_for(deployment, recovery));
    let restart = match deployment.pods {
        Some(pods) => kubernetes::eviction(deployment, pods, recovery),
        None => planned_restart(recovery),
    };
    let mut upgrade = upgrade(deployment);
    if deployment.kind != Kind::Memgraph {
        upgrade.story += " All have the same release before and after: a server of a lower one cannot copy from a higher one.";
    }
    drills.extend([restart, upgrade]);
    let back = (detection / 2).clamp(SOONEST_POD_MS, NEW_POD_MS);
    drills.extend(pod_lost(deployment, recovery, back).or_else(|| volume_lost(deployment, recovery, back)));
    if deployment.system["memgraph"]["names"]["clients_outside"] == true {
        drills.push(tables_expire());
    }
    // Where each server begins as a replica of itself, the pod's address changes nothing.
    let follows_itself = deployment.system["sentinel"]["data"]["restarts_following_itself"] == true;
    if deployment.pods.is_some_and(|pods| !pods.keeps_address) && !follows_itself {
        drills.iter_mut().for_each(Drill::move_pods);
    }
    // Kubernetes keeps the name of a pod until that is deleted.
    let is_headless = deployment.pods.is_some_and(|pods| !pods.keeps_address);
    if deployment.uses_names() && (deployment.in_docker || is_headless) {
        let kinds: &[&str] = if is_headless { &["terminate"] } else { &["terminate", "crash", "host_crash"] };
        drills.iter_mut().for_each(|drill| drill.lose_names(kinds));
    }
    if deployment.loses_volumes {
        drills.iter_mut().for_each(|drill| drill.lose_volumes(deployment.kind));
    }
    drills.extend(kubernetes::start_together(deployment, recovery));
    drills
}

fn drill(name: &'static str, story: &str, fault: Value, lasts_ms: u64, expect: Vec<Expect>) -> Drill {
    Drill { name, story: story.to_owned(), faults: json!([fault]), lasts_ms, expect }
}

/// Returns a standard drill that strikes the primary for `span_ms`.
fn standard(which: Standard, story: &str, span_ms: u64, lasts_ms: u64, expect: Vec<Expect>) -> Drill {
    drill(which.name(), story, which.fault("primary", AT, span_ms), lasts_ms, expect)
}

/// Returns how long a lost machine stays away. It must not return before the recovery target is over.
fn gone_ms(recovery: u64) -> u64 {
    GONE_MS.max(recovery + 20_000)
}

/// Faults after which another node should take over.
fn losses(recovery: u64, deployment: &Deployment) -> Vec<Drill> {
    let (out, gone) = (recovery + 20_000, gone_ms(recovery));
    // Memgraph's new MAIN answers with errors until its SYNC replica is back, so a short absence would pass for the recovery time.
    let zone_gone = if deployment.kind == Kind::Memgraph { gone } else { out };
    let taken_over = || vec![Recovery, Loses(Loss::Failures(1)), Converged];
    vec![
        process_killed(recovery, deployment),
        standard(
            Standard::MachineLost,
            &format!("The primary's machine loses power for {}.", in_words(gone)),
            gone,
            gone,
            taken_over(),
        ),
        drill(
            "zone-lost",
            &format!("All machines of the primary's zone lose power for {}.", in_words(zone_gone)),
            json!({ "host_crash": { "target": "zone:zone-1", "at": AT, "restart_after": ms(zone_gone) } }),
            zone_gone,
            taken_over(),
        ),
        standard(
            Standard::Frozen,
            &format!(
                "The primary's process freezes for {}, which is longer than a failover takes.",
                in_words(out)
            ),
            out,
            out,
            taken_over(),
        ),
        standard(
            Standard::LongCut,
            &format!("The primary and one client are cut off from everything else for {}.", in_words(out)),
            out,
            out,
            vec![Recovery, Loses(Loss::Isolation), Converged],
        ),
    ]
}

/// The other drills strike a primary that has a replica, so they alone would make a cluster look safer than it is.
fn lone_primary_lost(recovery: u64, deployment: &Deployment) -> Option<Drill> {
    let (node, gone) = (deployment.lone_primaries().into_iter().next()?, gone_ms(recovery));
    Some(drill(
        "lone-primary-lost",
        &format!("The machine of {node}, a primary without a replica, loses power for {}.", in_words(gone)),
        json!({ "host_crash": { "target": node, "at": AT, "restart_after": ms(gone) } }),
        gone,
        vec![Recovery, Loses(Loss::Failures(1)), Converged],
    ))
}

/// Without a failover, if it is back soon.
fn process_killed(recovery: u64, deployment: &Deployment) -> Drill {
    let out = recovery + 20_000;
    let unseen = deployment.pods.map_or(0, Pods::unseen_ms);
    if unseen > 0 {
        standard(
            Standard::ProcessKilled,
            "The primary's process is killed. Kubernetes starts it again, and the Service leads clients there when it is ready.",
            RESTART_MS + unseen,
            recovery.max(unseen),
            vec![Recovery, Loses(Loss::None), Converged],
        )
    } else if deployment.stays_down {
        standard(
            Standard::ProcessKilled,
            &format!(
                "The primary's process is killed, and somebody starts it again {} later.",
                in_words(out)
            ),
            out,
            out,
            vec![Recovery, Loses(Loss::Failures(1)), Converged],
        )
    } else {
        standard(
            Standard::ProcessKilled,
            "The primary's process is killed, and its supervisor starts it again two seconds later.",
            RESTART_MS,
            recovery,
            vec![Recovery, Loses(Loss::None), Converged],
        )
    }
}

/// Faults that are over before a failover should begin.
fn moments(detection: u64) -> Vec<Drill> {
    let stall = SHORT_MS.min(detection / 2).max(USUAL_STALL_MS);
    let cut = 5_000.min(detection / 2).max(1);
    vec![
        drill(
            "short-stall",
            &format!(
                "The primary stops for {}, as in a live migration or a slow command. No failover should follow.",
                in_words(stall)
            ),
            json!({ "pause": { "target": "primary", "at": AT, "for": ms(stall) } }),
            stall,
            vec![RecoveryWithin(stall + 1_000), NoFailover, Loses(Loss::None), Converged],
        ),
        standard(
            Standard::ShortCut,
            &format!(
                "The network around the primary and one client fails for {}. No failover should follow.",
                in_words(cut)
            ),
            cut,
            cut,
            // TCP doubles its pauses, so a packet may be sent again only as long after the cut as the cut lasted.
            vec![RecoveryWithin(2 * cut + 1_500), NoFailover, Loses(Loss::None), Converged],
        ),
    ]
}

fn planned_restart(recovery: u64) -> Drill {
    standard(
        Standard::PlannedRestart,
        "The primary is restarted, as `systemctl restart` does it.",
        RESTART_MS,
        recovery,
        vec![RecoveryWithin(10_000), Loses(Loss::None), Converged],
    )
}

/// A pod without a volume that is back before anybody misses it: an empty primary, which its replicas copy. The hook does not run, as
/// when the kubelet evicts for lack of memory.
fn pod_lost(deployment: &Deployment, recovery: u64, back: u64) -> Option<Drill> {
    let pods = deployment.pods.filter(|_| deployment.loses_volumes && deployment.has_sentinels())?;
    let when = in_words(back);
    // Some pods wait until there is another primary.
    if pods.primary_back_ms > NEW_POD_MS {
        return None;
    }
    let mut lost = json!({ "target": "primary", "at": AT, "data": "volume_lost", "restart_after": ms(back) });
    if !pods.keeps_address {
        lost["new_address"] = json!(true);
    }
    Some(drill(
        "pod-lost",
        &format!(
            "The primary's pod is evicted without a preStop hook, as for lack of memory, and another one is there {when} later. What \
         the pod had stored is lost with it."
        ),
        json!({ "crash": lost }),
        recovery,
        vec![Recovery, Loses(Loss::None), Converged],
    ))
}

/// The same where the files say nothing of pods: a primary that returns empty before anybody misses it. In a Redis cluster such a node
/// has another id, and Memgraph's coordinators do not let it accept writes.
fn volume_lost(deployment: &Deployment, recovery: u64, back: u64) -> Option<Drill> {
    let keeps_role =
        deployment.has_sentinels() || deployment.kind == Kind::Memgraph && deployment.coordinators() == 0;
    let when = in_words(back);
    (keeps_role && deployment.replicas > 0 && deployment.pods.is_none() && !deployment.loses_volumes).then(|| {
        standard(Standard::VolumeLost,
            &format!("The primary is killed and loses its data, as when a volume is deleted. It is back, empty, {when} later."),
            back,
            recovery,
            vec![Recovery, Loses(Loss::None), Converged],
        )
    })
}

/// What clients learned of the servers is out of date after 5 minutes; only then do some wrong names count.
fn tables_expire() -> Drill {
    Drill {
        name: "routing-table-expires",
        story: "Nothing fails, but clients need a new routing table, as they do every 5 minutes.".to_owned(),
        faults: json!([]),
        lasts_ms: 250_000,
        expect: vec![RecoveryWithin(5_000), Loses(Loss::None), Converged],
    }
}

/// All processes are restarted once, in the way that the deployment has for it.
fn upgrade(deployment: &Deployment) -> Drill {
    match deployment.pods {
        Some(pods) => kubernetes::upgrade(deployment, pods),
        None if deployment.pods_together => pods_together(deployment),
        None => restarts_by_hand(deployment),
    }
}

/// All of Memgraph's servers as one target.
fn memgraph_pods(deployment: &Deployment) -> String {
    let coordinators = deployment.coordinators();
    let data = (1..=deployment.nodes).map(|node| format!("data-{node}"));
    data.chain((1..=coordinators).map(|node| format!("coordinator-{node}"))).collect::<Vec<_>>().join("+")
}

/// Each of Memgraph's pods is a StatefulSet of its own: none waits for another.
fn pods_together(deployment: &Deployment) -> Drill {
    let restart =
        json!({ "target": memgraph_pods(deployment), "at": AT, "grace": "30s", "restart_after": "8s" });
    drill(
        "rolling-upgrade",
        "`helm upgrade` with the chart's `updateStrategy: RollingUpdate` replaces all pods at the same time. Set it to OnDelete to go pod by pod.",
        json!({ "terminate": restart }),
        20_000,
        vec![RecoveryWithin(20_000), Loses(Loss::None), Converged],
    )
}

/// Each process is restarted once, replicas first; before the primary's turn an operator moves its role.
fn restarts_by_hand(deployment: &Deployment) -> Drill {
    let pause = 20_000;
    let restart = |name: &str, at: u64| json!({ "terminate": { "target": name, "at": ms(at), "grace": "10s", "restart_after": "2s" } });
    let mut faults = Vec::new();
    let mut at = 20_000;
    match deployment.kind {
        Kind::Sentinel => {
            for node in 2..=deployment.nodes {
                faults.push(restart(&format!("data-{node}"), at));
                at += pause;
            }
            if !deployment.is_unwatched {
                faults.push(json!({ "command": { "target": "sentinel-1", "at": ms(at), "words": "sentinel failover mymaster" } }));
            }
            faults.push(restart("data-1", at + pause));
        }
        Kind::Cluster => {
            let shards = deployment.shards.len() as u32;
            for node in shards + 1..=deployment.nodes {
                faults.push(restart(&format!("node-{node}"), at));
                at += pause;
            }
            for (primary, replicas) in (1..).zip(&deployment.shards) {
                // The shards without a replica come last, so the first replicas have the order of their primaries.
                if *replicas > 0 {
                    let replica = format!("node-{}", primary + shards);
                    faults.push(
                        json!({ "command": { "target": replica, "at": ms(at), "words": "cluster failover" } }),
                    );
                }
                faults.push(restart(&format!("node-{primary}"), at + pause / 2));
                at += pause;
            }
        }
        Kind::Memgraph | Kind::Programs => {
            for node in (1..=deployment.nodes).rev() {
                faults.push(restart(&format!("data-{node}"), at));
                at += pause;
            }
            faults.extend((deployment.coordinators() > 0).then(|| restart("leader", at)));
        }
    }
    let story = match deployment.kind == Kind::Memgraph || deployment.is_unwatched || deployment.replicas == 0
    {
        true => "Each process is restarted once, replicas first.",
        false => {
            "The replicas restart one by one. An operator then orders a failover and restarts the old primary."
        }
    };
    Drill {
        name: "rolling-upgrade",
        story: story.to_owned(),
        lasts_ms: at + pause - LAST_BEGIN_MS,
        faults: Value::Array(faults),
        expect: vec![RecoveryWithin(5_000), Loses(Loss::None), Converged],
    }
}
