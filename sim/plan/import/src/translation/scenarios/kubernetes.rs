//! Generates the drills that replace pods: an eviction, an upgrade of the chart, and a restart of all pods at
//! once.

use super::{AT, Drill, ms};
use crate::translation::deployment::cluster::shards_of_replicas;
use crate::translation::deployment::pods::{HookFailover, Pods};
use crate::translation::deployment::{Deployment, Kind};
use firedrill_drills::expect::Expect::{Converged, Loses, OnePrimary, RecoveryWithin};
use firedrill_drills::expect::Loss;
use firedrill_protocols::cluster::slots::even_split;
use serde_json::{Value, json};

/// Between two pods of an upgrade, at least.
const TURN_MS: u64 = 20_000;

/// How long all pods are away when they start together.
const DOWN_MS: u64 = 15_000;

/// When a pod ends.
#[derive(Clone, Copy)]
enum Moment {
    /// So many ms after the begin of the run.
    Time(u64),
    /// So many ms after the pod before it serves.
    Ready(u64),
}

impl Moment {
    fn json(self) -> Value {
        match self {
            Moment::Time(at) => json!(ms(at)),
            Moment::Ready(plus) => json!({ "on": "ready", "plus": ms(plus) }),
        }
    }

    /// The same so much later, whatever happens meanwhile.
    fn later(self, by: u64) -> Value {
        match self {
            Moment::Time(at) => Moment::Time(at + by),
            Moment::Ready(plus) => Moment::Ready(plus + by),
        }
        .json()
    }

    /// The time of a step that follows this one, so much after the step before.
    fn then(self, after: u64) -> Value {
        match self {
            Moment::Time(at) => json!(ms(at + after)),
            Moment::Ready(_) => json!({ "on": "healed", "plus": ms(after) }),
        }
    }
}

/// The primary's pod is evicted.
pub(super) fn eviction(deployment: &Deployment, pods: Pods, recovery: u64) -> Drill {
    let expect = vec![RecoveryWithin(10_000), Loses(Loss::None), Converged];
    if deployment.has_sentinels() {
        return Drill {
            name: "planned-restart",
            story: format!(
                "The primary's pod is evicted, as `kubectl drain` does it, and another one takes its place: {}.{}",
                pods.failover.story(),
                then(pods)
            ),
            faults: Value::Array(replace_primary(pods, Moment::Time(20_000))),
            lasts_ms: recovery + pods.failover.lasts_ms() + pods.follows_itself_ms.unwrap_or(0),
            expect,
        };
    }
    let back = pods.primary_back_ms + pods.unseen_ms();
    let ready = if pods.by_service { " Clients reach that when it is ready." } else { "" };
    Drill {
        name: "planned-restart",
        story: format!(
            "The primary's pod is deleted, as `kubectl drain` does it, and another one takes its place.{ready}"
        ),
        faults: json!([replace(pods, "primary", back, json!(AT))]),
        lasts_ms: recovery.max(back),
        expect,
    }
}

/// `helm upgrade` replaces each pod.
pub(super) fn upgrade(deployment: &Deployment, pods: Pods) -> Drill {
    if deployment.has_sentinels() { when_ready(deployment, pods) } else { by_time(deployment, pods) }
}

/// The name of the drill in which all pods start together.
pub(super) const TOGETHER: &str = "pods-start-together";

/// All pods end at the same moment, and their successors start together.
pub(super) fn start_together(deployment: &Deployment, recovery: u64) -> Option<Drill> {
    let names = |name: &'static str, count: u64| (1..=count).map(move |number| format!("{name}-{number}"));
    let data = names(if deployment.kind == Kind::Cluster { "node" } else { "data" }, deployment.nodes.into());
    let coordinators = names("coordinator", deployment.coordinators());
    let all: Vec<String> =
        data.chain(names("sentinel", deployment.sentinels())).chain(coordinators).collect();
    if deployment.pods.is_none() && !deployment.in_kubernetes || all.len() < 2 {
        return None;
    }
    let back = DOWN_MS + deployment.pods.map_or(0, Pods::unseen_ms);
    let mut fault = json!({ "target": all.join("+"), "at": AT, "grace": "10s", "restart_after": ms(back) });
    let mut expect = vec![RecoveryWithin(back + recovery + 10_000), OnePrimary, Loses(Loss::None), Converged];
    let mut story = "All pods end at the same moment and start together, as after a restart of the whole Kubernetes cluster.".to_owned();
    if deployment.loses_volumes {
        fault["data"] = json!("volume_lost");
        story += " What they had stored is lost with them.";
    }
    if deployment.start_script.is_some() {
        // The model can only show that the servers themselves would come together. Whether they get the chance is up to the script.
        expect.retain(|expect| !deployment.loses_volumes || !matches!(expect, Loses(_)));
    } else if deployment.pods.is_some_and(|pods| !pods.keeps_address) {
        fault["new_address"] = json!(true);
    }
    Some(Drill {
        name: TOGETHER,
        story,
        faults: json!([{ "terminate": fault }]),
        lasts_ms: back + recovery + 10_000,
        expect,
    })
}

/// What follows after the hook.
fn then(pods: Pods) -> String {
    let comes = |span| {
        format!(
            " It begins as a replica of itself, and copies nothing until the chart notices that {} s later.",
            span / 1_000
        )
    };
    pods.follows_itself_ms.map(comes).unwrap_or_default()
}

/// SIGTERM to a pod. With its address, everything on its machine is replaced.
fn replace(pods: Pods, target: &str, back: u64, at: Value) -> Value {
    let grace = ms(if target == "primary" { 30_000 } else { 10_000 });
    let mut fault = json!({ "target": target, "at": at, "grace": grace, "restart_after": ms(back) });
    if !pods.keeps_address {
        fault["new_address"] = json!(true);
    }
    json!({ "terminate": fault })
}

/// SIGTERM to a pod with a data node and a sentinel.
fn replace_both(pods: Pods, pod: u32, at: Value) -> Value {
    let back = if pod == 1 { pods.primary_back_ms } else { pods.back_ms };
    let own = format!("data-{pod}");
    let target = if pods.keeps_address { format!("{own}+sentinel-{pod}") } else { own };
    replace(pods, &target, back, at)
}

/// The pod of the first data node ends: its preStop hook, SIGTERM, and another pod in its place.
fn replace_primary(pods: Pods, first: Moment) -> Vec<Value> {
    let command = |target: &str, at: Value, words: String| json!({ "command": { "target": target, "at": at, "words": words } });
    let failover = "sentinel failover mymaster".to_owned();
    let term = || first.then(pods.failover.lasts_ms());
    let mut faults = match pods.failover {
        HookFailover::Paused(ms) | HookFailover::Hurried(ms) => vec![
            command("data-1", first.json(), format!("client pause {ms} write")),
            command("sentinel-1", first.then(0), failover),
            replace_both(pods, 1, term()),
        ],
        HookFailover::Unpaused(_) => {
            vec![command("sentinel-1", first.json(), failover), replace_both(pods, 1, term())]
        }
        HookFailover::Missed(_) => vec![replace_both(pods, 1, first.json())],
        HookFailover::Killed(grace) => {
            let back = ms(pods.primary_back_ms);
            let killed = json!({ "target": "data-1", "at": first.later(grace), "restart_after": back, "new_address": true });
            vec![json!({ "crash": killed })]
        }
    };
    if let Some(span) = pods.follows_itself_ms {
        let healed = |after| json!({ "on": "healed", "plus": ms(after) });
        faults.push(command("data-1", healed(200), "replicaof data-1 6379".to_owned()));
        let again = json!({ "target": "data-1", "at": healed(span), "grace": "1s", "restart_after": "2s" });
        faults.push(json!({ "terminate": again }));
    }
    faults
}

/// A StatefulSet replaces the pod with the highest number first, and the next one as soon as that is ready.
fn when_ready(deployment: &Deployment, pods: Pods) -> Drill {
    let ready = Moment::Ready(pods.ready_after_ms);
    let mut next = Moment::Time(20_000);
    let mut faults = Vec::new();
    for pod in (2..=deployment.nodes).rev() {
        faults.push(replace_both(pods, pod, std::mem::replace(&mut next, ready).json()));
    }
    faults.extend(replace_primary(pods, next));
    // Each pod may take a while longer to end and to start.
    let each = pods.ready_after_ms + pods.back_ms + 5_000;
    Drill {
        name: "rolling-upgrade",
        story: format!(
            "`helm upgrade`: each pod is replaced once, the highest number first, and the next one when that is ready. The primary is in the last one: {}.{}",
            pods.failover.story(),
            then(pods)
        ),
        lasts_ms: u64::from(deployment.nodes) * each + pods.primary_back_ms - pods.back_ms
            + pods.follows_itself_ms.unwrap_or(pods.repaired_after_ms),
        faults: Value::Array(faults),
        expect: vec![RecoveryWithin(5_000), Loses(Loss::None), Converged],
    }
}

/// The same without sentinels. A cluster's first pod, which comes last, creates a cluster as on the first day if it finds no `nodes.conf`.
fn by_time(deployment: &Deployment, pods: Pods) -> Drill {
    let nodes = deployment.nodes;
    let is_cluster = deployment.kind == Kind::Cluster;
    let name = if is_cluster { "node" } else { "data" };
    let turn = TURN_MS.max(pods.back_ms + pods.ready_after_ms + 5_000);
    let at = |nth: u32| TURN_MS + u64::from(nth) * turn;
    let is_primary = |pod| !is_cluster && pod == 1;
    let mut turns: Vec<(u32, u32)> = (1..=nodes).rev().zip(0..).collect();
    if pods.primary_apart
        && let Some(last) = turns.last_mut()
    {
        last.1 = 0;
    }
    let replaced = |(pod, nth): (u32, u32)| {
        let back = if is_primary(pod) { pods.primary_back_ms + pods.unseen_ms() } else { pods.back_ms };
        replace(pods, &format!("{name}-{pod}"), back, json!(ms(at(nth))))
    };
    let mut faults: Vec<Value> = turns.into_iter().map(replaced).collect();
    let is_created = is_cluster && deployment.loses_volumes;
    if is_created {
        faults.extend(creation(nodes, &deployment.shards, at(nodes - 1) + 15_000));
    }
    let then = match (is_created, pods.primary_apart, is_cluster) {
        (true, ..) => " The first pod then creates a new cluster of all.",
        (_, true, _) => " The primary's is replaced together with the first replica's.",
        (.., true) => " Nothing moves a primary's role before its turn.",
        _ => "",
    };
    Drill {
        name: "rolling-upgrade",
        story: format!("`helm upgrade`: each pod is replaced once, the highest number first.{then}"),
        faults: Value::Array(faults),
        lasts_ms: u64::from(nodes) * turn + pods.unseen_ms(),
        expect: vec![RecoveryWithin(10_000), Loses(Loss::None), Converged],
    }
}

/// What `redis-cli --cluster create` does with nodes that have all lost their data, and with it their ids, once.
fn creation(nodes: u32, shards: &[u32], at: u64) -> Vec<Value> {
    let command = |node: u32, at: u64, words: String| json!({ "command": { "target": format!("node-{node}"), "at": ms(at), "words": words } });
    let slots = even_split(shards.len() as u16).into_iter().zip(1..);
    let owns =
        slots.map(|((first, last), node)| command(node, at, format!("cluster addslotsrange {first} {last}")));
    let meets = (2..=nodes).map(|node| command(node, at + 1_000, "cluster meet node-1 7000".to_owned()));
    let follows = (shards.len() as u32 + 1..).zip(shards_of_replicas(shards)).map(|(node, shard)| {
        let new_id = shard as u32 + nodes;
        command(node, at + 6_000, format!("cluster replicate {new_id}"))
    });
    owns.chain(meets).chain(follows).collect()
}
