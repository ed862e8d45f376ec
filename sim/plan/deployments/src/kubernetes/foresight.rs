//! Tells from the manifests which pods they will start. If that proves right, the discovery has had the layout of the runs, and the first
//! seed continues from it. Any other pod still gets a slot during the discovery, and the cluster then starts again.

use super::kind::{ObjectKind, pod_template};
use super::manifests::Manifests;
use super::{CONTAINERS_MAX, Config, Container};
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::NodeRole;
use firedrill_kubelet::object::{Object, containers_of};
use serde_json::Value;
use std::collections::BTreeSet;

/// Returns the name of each pod of an object, and the name that it shares with the pods that can replace it.
fn pods_of(object: &Value, nodes: u8) -> Vec<(String, String)> {
    let name = object.name();
    let spec = &object["spec"];
    let count = |field: &str| spec[field].as_u64().unwrap_or(1).min(CONTAINERS_MAX as u64 + 1);
    let generated = |count| (1..=count).map(|at| (format!("{name}-pod{at}"), name.to_owned())).collect();
    let fixed = |pod: String| (pod.clone(), pod);
    match ObjectKind::of(object) {
        ObjectKind::StatefulSet => {
            let first = spec["ordinals"]["start"].as_u64().unwrap_or(0);
            (0..count("replicas")).map(|at| fixed(format!("{name}-{}", first.saturating_add(at)))).collect()
        }
        ObjectKind::Pod => vec![fixed(name.to_owned())],
        ObjectKind::Deployment => generated(count("replicas")),
        ObjectKind::Job => generated(count("parallelism")),
        ObjectKind::DaemonSet => generated(nodes.into()),
        _ => Vec::new(),
    }
}

/// Returns the containers without roles, or none if the kubelet would have to choose other names.
pub(super) fn containers(manifests: &Manifests, config: &Config) -> Vec<Container> {
    let mut all = Vec::new();
    let mut taken = BTreeSet::from_iter(super::programs::reserved_names());
    for object in manifests.objects() {
        let template = pod_template(object);
        for (pod, stem) in pods_of(object, config.nodes) {
            all.extend(containers_of(template).enumerate().map(|(at, it)| Container {
                name: if at == 0 { pod.clone() } else { format!("{pod}.{}", it["name"].text()) },
                pod: pod.clone(),
                group: format!("{}/{stem}", manifests.namespace_of(object)),
                image: it["image"].text().to_owned(),
                ..Container::default()
            }));
            if !taken.insert(pod) || all.len() > CONTAINERS_MAX {
                return Vec::new();
            }
        }
    }
    all.compact_sort_by_key(|container| container.pod.clone());
    all
}

impl Config {
    pub(super) fn has_pods_of(&self, other: &Config) -> bool {
        let [own, others] = [self, other].map(|it| it.containers.iter().map(|it| (&it.name, &it.group)));
        own.eq(others)
    }

    /// Returns the system as its discovery has known it.
    pub(super) fn without_roles(&self) -> Config {
        let plain = |it: &Container| Container {
            role: NodeRole::Service,
            product: String::new(),
            port: None,
            shard: None,
            profiles: Vec::new(),
            settings: Default::default(),
            ..it.clone()
        };
        let containers = self.containers.iter().map(plain).collect();
        Config { containers, shards: Vec::new(), service: None, ..self.clone() }
    }

    /// Whether the discovery has found what these drills expect. The manifests may have changed since those were written.
    pub(super) fn agrees_with(&self, found: &Config) -> bool {
        let role = |it: &Container| (it.role, it.port, it.shard, it.product.clone());
        self.containers.iter().map(role).eq(found.containers.iter().map(role))
            && (&self.shards, &self.service) == (&found.shards, &found.service)
            && self.follows_application == found.follows_application
            && (self.starts_degraded || !found.starts_degraded)
    }
}
