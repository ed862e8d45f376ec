//! Assigns pods to slots. Faults and checks need a fixed list of nodes, so a pod takes over the slot of the pod that it replaces.
//! If that one still runs, as it can after a deletion by force, a data node begins in the slot's spare. Some operators replace a data
//! node with a pod of a new name, which inherits the empty slot.

use crate::KubeletSettings;
use crate::object::{Object, containers_of};
use crate::view::{self, OwnerKind};
use firedrill_binary::orchestration::{KUBERNETES_STEP, Runtime};
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::time::Duration;

/// Each container is at least one real process of this machine.
const CONTAINERS_MAX: usize = 100;

/// The nodes in which one pod at a time runs.
#[derive(Clone, Debug, Default)]
pub struct Slot {
    /// The namespace and the name that the pods share which can use it.
    pub group: String,
    /// The names of its nodes. The first is also the name of the slot.
    pub names: Vec<String>,
    pub first_node: usize,
    /// The checks follow one of its containers, so no pod of its group may run in a slot that they do not know.
    pub is_checked: bool,
    /// The first node of a further slot with the same containers, until that slot is needed.
    pub spare: Option<usize>,
    /// The pod that uses it, or that used it last.
    pub pod: Rc<Value>,
    /// The variables with which each of its nodes started last.
    pub environments: BTreeMap<usize, BTreeMap<String, String>>,
    /// The time that this pod needed until all its containers ran, and until it was ready.
    pub start_time: Option<Duration>,
    pub ready_time: Option<Duration>,
    pub(crate) is_taken: bool,
    is_spare: bool,
    /// The workload of its first pod, once a pod of another name has inherited the slot.
    first_workload: Option<String>,
    /// The nodes of the containers that a later pod has beyond those of the first.
    further_nodes: Vec<usize>,
    /// The node of each container of its pod.
    nodes: Vec<usize>,
    /// The addresses of its pod and of that pod's node, while the pod has a network.
    pub(crate) addresses: Option<(Ipv4Addr, Ipv4Addr)>,
}

impl Slot {
    /// The StatefulSet, Deployment or DaemonSet of its pod, as `kubectl` names it.
    pub fn workload(&self) -> Option<String> {
        let pod = view::Pod(&self.pod);
        let owner = view::Pod(&self.pod).owner();
        match owner.kind() {
            OwnerKind::ReplicaSet if pod.template_hash().is_some() => {
                Some(format!("deployment/{}", stem(&self.pod).0))
            }
            OwnerKind::StatefulSet => Some(format!("statefulset/{}", owner.name())),
            OwnerKind::DaemonSet => Some(format!("daemonset/{}", owner.name())),
            _ => None,
        }
    }

    pub fn claims(&self) -> Vec<&str> {
        view::Pod(&self.pod).volumes().filter_map(view::Volume::claim).collect()
    }

    /// Returns the node of the container with this index.
    pub(crate) fn node(&self, index: usize) -> usize {
        self.nodes[index]
    }

    /// Whether a pod of another release still has the containers that faults and checks know. It may have further ones.
    fn is_continued_by(&self, pod: &Value) -> bool {
        let [old, new] = [&*self.pod, pod].map(|it| node_names(&self.names[0], it));
        let mut lasting = old.iter().take(view::Pod(&self.pod).main_containers().len());
        let first = |pod| containers_of(pod).next().map(|it| &it["name"]);
        first(&self.pod) == first(pod) && lasting.all(|name| new.contains(name) || !self.names.contains(name))
    }

    /// Gives each container of its pod a node. A pod that has inherited the slot may have other names for its containers.
    fn assign_nodes(&mut self, runtime: &mut dyn Runtime) {
        self.nodes.clear();
        let mut further = 0;
        for (index, name) in node_names(&self.names[0], &self.pod).iter().enumerate() {
            let own = match self.first_workload {
                Some(_) => (index < self.names.len()).then_some(index),
                None => self.names.iter().position(|it| it == name),
            };
            if let Some(at) = own {
                self.nodes.push(self.first_node + at);
                continue;
            }
            if further == self.further_nodes.len() {
                let node = runtime.extend_slot(self.first_node, name);
                self.further_nodes.push(node.expect("the world of pods can add nodes"));
            }
            self.nodes.push(self.further_nodes[further]);
            further += 1;
        }
    }

    /// The variables by which an operator's command refers to its pod.
    pub(crate) fn variables(&self) -> [(&'static str, String); 5] {
        [
            ("POD", self.pod.name().to_owned()),
            ("NAMESPACE", self.pod.namespace().to_owned()),
            ("NODE", view::Pod(&self.pod).node_name().unwrap_or_default().to_owned()),
            ("WORKLOAD", self.workload().unwrap_or_default()),
            ("CLAIMS", self.claims().join(" ")),
        ]
    }
}

/// Returns the name of a pod without its generated parts, and whether it had any.
fn stem(pod: &Value) -> (&str, bool) {
    let prefix = view::Pod(pod).generate_name().trim_end_matches('-');
    let hash = view::Pod(pod).template_hash().unwrap_or_default();
    match view::Pod(pod).owner().kind() {
        kind if kind == OwnerKind::StatefulSet || prefix.is_empty() => (pod.name(), false),
        // The Jobs of a CronJob have their time in their names.
        OwnerKind::Job => (
            prefix.rsplit_once('-').filter(|(_, time)| time.parse::<u64>().is_ok()).map_or(prefix, |it| it.0),
            true,
        ),
        _ => (prefix.strip_suffix(hash).unwrap_or(prefix).trim_end_matches('-'), true),
    }
}

fn group_of(pod: &Value) -> String {
    format!("{}/{}", pod.namespace(), stem(pod).0)
}

/// Returns the name that a pod shares with its siblings and its successors.
pub(crate) fn lasting_name<'a>(slots: &'a [Slot], pod: &'a Value) -> &'a str {
    let mut inherited =
        slots.iter().filter(|slot| slot.first_workload.is_some() && slot.group == group_of(pod));
    inherited.find_map(|slot| slot.first_workload.as_deref()).unwrap_or(workload_name(pod))
}

/// Whether a new pod runs the same server as an earlier one. A Job may have the same image, but only forms or copies a database.
fn is_alike(earlier: &Value, new: &Value) -> bool {
    let traits = |object| {
        let pod = view::Pod(object);
        let containers = pod.main_containers().map(|it| (it.image(), &it.0["ports"]));
        (
            object.namespace(),
            Vec::from_iter(containers),
            pod.volumes().filter_map(view::Volume::claim).count(),
        )
    };
    ![OwnerKind::Absent, OwnerKind::Job].contains(&view::Pod(new).owner().kind())
        && traits(earlier) == traits(new)
}

fn workload_name(pod: &Value) -> &str {
    let owner = view::Pod(pod).owner();
    if [OwnerKind::Absent, OwnerKind::ReplicaSet].contains(&owner.kind()) {
        stem(pod).0
    } else {
        owner.name()
    }
}

/// As in `kubectl`, the name of a pod alone means its first container.
fn node_names(slot: &str, pod: &Value) -> Vec<String> {
    let others = view::Pod(pod).containers().skip(1).map(|container| format!("{slot}.{}", container.name()));
    [slot.to_owned()].into_iter().chain(others).collect()
}

/// Takes a slot for a pod and returns its index, or says why there is none now.
pub(crate) fn take(
    slots: &mut Vec<Slot>,
    runtime: &mut dyn Runtime,
    settings: &KubeletSettings,
    pod: &Rc<Value>,
) -> Result<usize, String> {
    let (stem, is_generated) = stem(pod);
    let group = group_of(pod);
    if settings.known_omissions.is_some() && !runtime.has_begun() {
        follow_random_name(slots, pod, &group);
    }
    inherit(slots, runtime, pod, &group);
    let may_change = settings.upgrade.is_some() && runtime.has_begun();
    let has_shape = |slot: &Slot| match slot.first_workload {
        Some(_) => view::Pod(&slot.pod).main_containers().len() == view::Pod(pod).main_containers().len(),
        None => slot.names == node_names(&slot.names[0], pod) || may_change && slot.is_continued_by(pod),
    };
    let fits = |slot: &Slot| !slot.is_spare && slot.group == group && has_shape(slot);
    // After a reboot, a pod returns to its own slot.
    let free = (0..slots.len()).filter(|at| !slots[*at].is_taken && fits(&slots[*at]));
    let free = free.min_by_key(|at| slots[*at].pod.uid() != pod.uid()).or_else(|| {
        // Only a pod with a fixed name is certain to replace another one, and not to be a further replica.
        if is_generated {
            return None;
        }
        let main = slots.iter().position(fits)?;
        may_overlap(&slots[main], runtime, settings, pod).then(|| spare_of(slots, main, runtime))?
    });
    if free.is_none() {
        check_addition(slots, runtime, settings, pod, &group)?;
        let is_free = |name: &String| {
            !settings.reserved_names.contains(name) && slots.iter().all(|slot| slot.names[0] != *name)
        };
        let mut candidates = (!is_generated)
            .then(|| stem.to_owned())
            .into_iter()
            .chain((1..).map(|number| format!("{stem}-pod{number}")));
        let names = node_names(&candidates.find(is_free).expect("the numbers do not end"), pod);
        slots.push(Slot { group, first_node: runtime.add_slot(&names), names, ..Slot::default() });
    }
    let at = free.unwrap_or(slots.len() - 1);
    let slot = &mut slots[at];
    slot.is_taken = true;
    slot.pod = pod.clone();
    slot.start_time = None;
    slot.ready_time = None;
    slot.assign_nodes(runtime);
    Ok(at)
}

/// Returns a name without the parts that Kubernetes' generator of names could have drawn. Its letters include no vowel.
fn without_random_parts(name: &str) -> Vec<&str> {
    let is_random =
        |part: &str| part.len() >= 4 && part.chars().all(|it| "bcdfghjklmnpqrstvwxz2456789".contains(it));
    name.split('-').map(|part| if is_random(part) { "" } else { part }).collect()
}

/// Some operators draw the names of their pods, so each start has other ones. Such a pod gets an unused slot of a similar name.
fn follow_random_name(slots: &mut [Slot], pod: &Value, group: &str) {
    if slots.iter().any(|slot| slot.group == group) {
        return;
    }
    let is_unused = |slot: &Slot| slots.iter().filter(|it| it.group == slot.group).all(|it| it.pod.is_null());
    let is_similar = |slot: &Slot| {
        without_random_parts(&slot.group) == without_random_parts(group)
            && slot.names == node_names(&slot.names[0], pod)
    };
    let Some(old) = slots.iter().find(|it| is_unused(it) && is_similar(it)).map(|it| it.group.clone()) else {
        return;
    };
    for slot in slots.iter_mut().filter(|slot| slot.group == old) {
        group.clone_into(&mut slot.group);
    }
}

/// Gives the empty slot of a data node to the group of a pod that has a new name and runs the same server.
fn inherit(slots: &mut [Slot], runtime: &mut dyn Runtime, pod: &Value, group: &str) {
    if !runtime.has_begun() || slots.iter().any(|slot| slot.group == group) {
        return;
    }
    let is_alone =
        |slot: &Slot| slots.iter().filter(|it| !it.is_spare && it.group == slot.group).count() == 1;
    let is_empty = |slot: &&Slot| slot.is_checked && !slot.is_taken && !slot.is_spare && is_alone(slot);
    let Some(old) = slots.iter().filter(is_empty).find(|slot| is_alike(&slot.pod, pod)).cloned() else {
        return;
    };
    let step = format!(
        "the new pod {} replaces {}, and has that name in faults and results",
        pod.name(),
        old.names[0]
    );
    runtime.note(old.first_node, format!("{KUBERNETES_STEP}{step}"));
    for slot in slots.iter_mut().filter(|slot| slot.group == old.group) {
        slot.first_workload.get_or_insert_with(|| workload_name(&old.pod).to_owned());
        group.clone_into(&mut slot.group);
    }
}

/// Whether a pod can start while its predecessor still has this slot.
fn may_overlap(slot: &Slot, runtime: &dyn Runtime, settings: &KubeletSettings, pod: &Value) -> bool {
    // A volume that is taken from a running pod fails its reads and writes, which is not simulated.
    let takes_volume = settings.attach_time.is_some()
        && !slot.claims().is_empty()
        && view::Pod(&slot.pod).node_name() != view::Pod(pod).node_name();
    let is_held = (slot.first_node..).take(slot.names.len()).any(|node| runtime.state(node).is_held);
    runtime.has_begun() && !takes_volume && !is_held
}

/// Prepares the spare of a slot and returns its index, if there is one and it is free.
fn spare_of(slots: &mut Vec<Slot>, main: usize, runtime: &mut dyn Runtime) -> Option<usize> {
    if let Some(first_node) = slots[main].spare.take()
        && slots[main].is_checked
    {
        slots.push(Slot {
            first_node,
            further_nodes: Vec::new(),
            is_spare: true,
            is_taken: false,
            addresses: None,
            ..slots[main].clone()
        });
    }
    let at = slots.iter().position(|it| it.is_spare && !it.is_taken && it.group == slots[main].group)?;
    runtime.prepare_spare(slots[at].first_node);
    Some(at)
}

/// Frees a slot. If the successor of its pod runs in the spare, the two slots exchange their parts.
pub(crate) fn release(slots: &mut [Slot], runtime: &mut dyn Runtime, at: usize) {
    slots[at].is_taken = false;
    slots[at].addresses = None;
    runtime.vacate(slots[at].first_node);
    if let Some(spare) = slots.iter().position(|it| it.is_spare && it.is_taken && it.group == slots[at].group)
    {
        runtime.promote_spare(slots[spare].first_node);
        slots[at].is_spare = true;
        slots[spare].is_spare = false;
    }
}

fn check_addition(
    slots: &[Slot],
    runtime: &dyn Runtime,
    settings: &KubeletSettings,
    pod: &Value,
    group: &str,
) -> Result<(), String> {
    let owner = view::Pod(pod).owner().uid();
    let is_new = slots.iter().all(|slot| slot.group != group);
    let is_sibling = |slot: &Slot| {
        slot.group == group
            || !owner.is_empty() && owner == view::Pod(&slot.pod).owner().uid()
            || is_new && is_alike(&slot.pod, pod)
    };
    let why = if settings.known_omissions.is_some() && !runtime.has_begun() {
        "is not among the pods of the drills: run `firedrill new --update --real --out FOLDER` for their folder".to_owned()
    } else if slots.iter().any(|slot| slot.is_checked && is_sibling(slot)) {
        "would be one more server than the drills know, for example beside the pod that it replaces. The checks cannot follow that".to_owned()
    } else if slots.iter().map(|slot| slot.names.len()).sum::<usize>() + containers_of(pod).count()
        > CONTAINERS_MAX
    {
        format!("exceeds the limit of {CONTAINERS_MAX} containers: leave out what has no part in a failover")
    } else {
        return Ok(());
    };
    Err(format!("the pod {} {why}", pod.name()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_a_lasting_pod_with_the_same_image_and_ports_can_inherit_a_slot() {
        let pod = |kind: &str, image: &str, port: u16| {
            let containers = json!([{ "name": kind, "image": image, "ports": [{ "containerPort": port }] }]);
            json!({ "metadata": { "ownerReferences": [{ "kind": kind }] }, "spec": { "containers": containers } })
        };
        let others = [
            ("Cluster", "db", 1),
            ("Job", "db", 1),
            ("", "db", 1),
            ("Cluster", "db", 2),
            ("Cluster", "web", 1),
        ];
        let fits =
            others.map(|(kind, image, port)| is_alike(&pod("StatefulSet", "db", 1), &pod(kind, image, port)));
        assert_eq!(fits, [true, false, false, false, false]);
    }

    #[test]
    fn a_new_release_may_add_containers_and_drop_only_init_containers() {
        let pod = |main: &[&str], init: &[&str]| {
            let list = |names: &[&str]| Vec::from_iter(names.iter().map(|name| json!({ "name": name })));
            json!({ "spec": { "containers": list(main), "initContainers": list(init) } })
        };
        let old = pod(&["db", "sentinel"], &["setup"]);
        let slot = Slot { names: node_names("db-0", &old), pod: old.into(), ..Slot::default() };
        let new = [&["db", "metrics", "sentinel"][..], &["db"], &["metrics", "db", "sentinel"]];
        assert_eq!(new.map(|main| slot.is_continued_by(&pod(main, &[]))), [true, false, false]);
    }

    #[test]
    fn a_pod_with_a_drawn_name_gets_an_unused_slot_of_a_similar_name() {
        let slot = |name: &str| Slot {
            group: format!("shop/{name}"),
            names: vec![name.to_owned()],
            ..Slot::default()
        };
        let mut slots = ["db-7qwh4-0", "db-lshts-0", "db-2"].map(slot);
        let pod = json!({ "spec": { "containers": [{ "name": "db" }] } });
        slots[0].pod = pod.clone().into();
        for name in ["shop/db-3", "shop/web-g8d8q-0", "shop/db-g8d8q-0"] {
            follow_random_name(&mut slots, &pod, name);
        }
        assert_eq!(slots.map(|it| it.group), ["shop/db-7qwh4-0", "shop/db-g8d8q-0", "shop/db-2"]);
    }

    #[test]
    fn a_pod_and_its_replacement_have_the_same_stem() {
        let pod = |kind: &str, prefix: &str| json!({ "metadata": { "name": "db-0", "generateName": prefix, "ownerReferences": [{ "kind": kind }], "labels": { "pod-template-hash": "5d4f" } } });
        assert_eq!(stem(&pod("StatefulSet", "db-")), ("db-0", false));
        assert_eq!(stem(&pod("ReplicaSet", "proxy-5d4f-")), ("proxy", true));
        assert_eq!(stem(&pod("Job", "backup-29453760-")), ("backup", true));
        assert_eq!(stem(&pod("Cluster", "")), ("db-0", false));
    }
}
