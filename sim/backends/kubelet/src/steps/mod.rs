//! Puts the changes of nodes, pods and routes into words for the timeline. `history` keeps typed facts about the pods.

mod history;

pub(crate) use history::History;

use crate::ServicePort;
use crate::api::{Mirror, Objects};
use crate::object::Object;
use crate::view;
use firedrill_binary::orchestration::Sentence;
use serde_json::Value;
use std::collections::BTreeSet;

fn facts_of_pod(object: &Value) -> [Option<String>; 5] {
    let pod = view::Pod(object);
    let status = |condition: &str| pod.condition(condition).status();
    let all_run = pod.main_statuses().len() > 0 && pod.main_statuses().all(|it| it.running().is_some());
    let deletion =
        if status("DisruptionTarget") == "True" { Sentence::PodEvicted } else { Sentence::PodDeleted };
    let name = object.name();
    [
        pod.node_name().map(|node| Sentence::PodScheduled.with(&[&name, &node])),
        (status("PodScheduled") == "False").then(|| format!("pod {name} cannot be scheduled")),
        all_run.then(|| Sentence::PodStarted.with(&[&name])),
        (pod.phase() == "Running" && !status("Ready").is_empty()).then(|| {
            if object.is_ready() { Sentence::PodReady } else { Sentence::PodNotReady }.with(&[&name])
        }),
        object.is_deleted().then(|| deletion.with(&[&name])),
    ]
}

pub(crate) fn of_pods(before: &Objects, now: &Objects) -> Vec<String> {
    let gone = before.values().filter(|pod| !now.contains_key(pod.uid()));
    let mut steps: Vec<String> = gone.map(|pod| Sentence::PodGone.with(&[&pod.name()])).collect();
    for (uid, pod) in now {
        let known = before.get(uid).map(|pod| facts_of_pod(pod)).unwrap_or_default();
        let new = facts_of_pod(pod).into_iter().filter(|fact| !known.contains(fact)).flatten();
        steps.extend(new);
    }
    steps
}

pub(crate) fn of_nodes(before: &Objects, now: &Objects) -> Vec<String> {
    let changed = now
        .values()
        .filter(|node| before.get(node.uid()).is_some_and(|old| old.is_ready() != node.is_ready()));
    changed
        .map(|node| format!("{} is {}", node.name(), if node.is_ready() { "ready" } else { "unreachable" }))
        .collect()
}

pub(crate) fn of_routes(changed: &[ServicePort], pods: &Mirror) -> BTreeSet<String> {
    let name =
        |ip: String| pods.all().find(|pod| view::Pod(pod).ip() == ip).map_or(ip, |pod| pod.name().to_owned());
    let step = |route: &ServicePort| {
        let names = Vec::from_iter(
            route.backends.iter().map(|it| name(it.ip().to_string())).collect::<BTreeSet<_>>(),
        )
        .join(", ");
        let service = route.host.split('.').next().unwrap_or_default();
        let pods = if names.is_empty() { "no pod" } else { &names };
        Sentence::Route.with(&[&service, &pods])
    };
    changed.iter().map(step).collect()
}
