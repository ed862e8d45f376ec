//! Services and network policies: the names by which pods are reached, and whether the servers may reach each other.

use super::objects::{Object, Objects};
use super::pod::{Pod, Workload};
use crate::translation::deployment::Deployment;
use crate::translation::formats::yaml::Cursor;
use std::collections::BTreeSet;

/// The label that Kubernetes gives each pod of a StatefulSet.
const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";

/// Whether the pods of a workload have all of these labels. With `pod`, that one must fit too.
fn selects(selector: Cursor<'_>, workload: &Workload<'_>, pod: Option<&str>) -> bool {
    let labels = workload.object.template().at("metadata/labels");
    selector.fields().all(|(name, value)| match name {
        POD_NAME => {
            value.peek().is_some_and(|name| pod.map_or(name.starts_with(workload.name), |pod| pod == name))
        }
        _ => labels.get(name).peek() == value.peek(),
    })
}

fn services<'o>(objects: &'o Objects<'_>, workload: &Workload<'_>, pod: &Pod<'_>) -> Vec<&'o Object<'o>> {
    let leads_here = |service: &&Object<'_>| {
        let selector = service.node.at("spec/selector");
        !selector.is_empty()
            && service.is_beside(workload.object)
            && selects(selector, workload, Some(&pod.name))
    };
    objects.of_kind("Service").filter(leads_here).collect()
}

/// Returns the first parts of the host names that lead to a pod.
pub(super) fn hosts(objects: &Objects<'_>, workload: &Workload<'_>, pod: &Pod<'_>) -> BTreeSet<String> {
    let names = services(objects, workload, pod)
        .into_iter()
        .flat_map(|service| [Some(service.name), service.node.at("spec/clusterIP").peek()]);
    names.flatten().chain([&*pod.name]).map(str::to_owned).collect()
}

/// Whether each pod has a Service of its own, whose address stays when the pod is replaced.
pub(super) fn has_own_services(objects: &Objects<'_>, workload: &Workload<'_>) -> bool {
    let is_own = |service: &&Object<'_>| {
        service.node.at("spec/selector").get(POD_NAME).exists()
            && service.node.at("spec/clusterIP").peek() != Some("None")
    };
    workload.pods.iter().all(|pod| services(objects, workload, pod).iter().any(is_own))
}

/// Accounts for all Services and network policies.
pub(super) fn account(objects: &Objects<'_>, members: &[&Workload<'_>], found: &mut Deployment) {
    let concerns = |object: &Object<'_>, selector: Cursor<'_>| {
        members.iter().any(|member| object.is_beside(member.object) && selects(selector, member, None))
    };
    for service in objects.of_kind("Service") {
        let selector = service.node.at("spec/selector");
        // A selector with further labels, such as `role: master`, fits the pods once something has set them.
        let is_moved = |member: &&Workload<'_>| {
            let labels = member.object.template().at("metadata/labels");
            let (known, other): (Vec<_>, Vec<_>) =
                selector.fields().partition(|(name, _)| labels.get(name).exists());
            let is_about_role = other.iter().any(|(name, _)| {
                ["role", "master", "primary"].iter().any(|word| name.to_lowercase().contains(word))
            });
            is_about_role
                && !known.is_empty()
                && known.iter().all(|(name, value)| labels.get(name).peek() == value.peek())
        };
        if members.iter().any(is_moved) {
            selector.reject("it selects the primary by a label that something sets at run time, and clients of this Service are not simulated");
        } else if selector.is_empty() || !concerns(service, selector) {
            service.node.ignore("the Service does not lead to the servers");
        } else if matches!(service.node.at("spec/type").peek(), Some("NodePort" | "LoadBalancer")) {
            found.assumed.push(format!(
                "clients are inside of Kubernetes, although the Service `{}` is open to others",
                service.name
            ));
        }
        selector.fields().for_each(|(_, value)| value.mark_used());
    }
    for policy in objects.of_kind("NetworkPolicy") {
        let spec = policy.node.get("spec");
        if !concerns(policy, spec.at("podSelector/matchLabels")) {
            policy.node.ignore("the policy does not concern the servers");
            continue;
        }
        let types = spec.get("policyTypes").texts();
        for (direction, peers) in [("Ingress", "from"), ("Egress", "to")] {
            let key = direction.to_lowercase();
            let applies = types.iter().any(|own| own == direction)
                || types.is_empty() && (direction == "Ingress" || spec.get(&key).exists());
            // Policies add to each other, so any that concerns the servers may open the way.
            let policies = objects
                .of_kind("NetworkPolicy")
                .filter(|other| concerns(other, other.node.at("spec/podSelector/matchLabels")));
            let rules: Vec<Cursor<'_>> =
                policies.flat_map(|other| other.node.get("spec").get(&key).items()).collect();
            match applies && !members.iter().all(|member| is_open(&rules, peers, member, members)) {
                true => spec.get("policyTypes").entry().into_iter().chain(spec.entry()).take(1).for_each(
                    |entry| {
                        entry.reject(&format!(
                            "we cannot tell that its {key} rules let the servers reach each other"
                        ));
                    },
                ),
                false => spec.get(&key).ignore("the policy lets the servers reach each other"),
            }
        }
    }
}

/// Whether rules let all members reach the ports of a member's servers.
fn is_open(rules: &[Cursor<'_>], peers: &str, member: &Workload<'_>, members: &[&Workload<'_>]) -> bool {
    let allows_peers = |rule: Cursor<'_>| {
        let allows = |other: &&Workload<'_>| {
            rule.get(peers).items().any(|peer| selects(peer.at("podSelector/matchLabels"), other, None))
        };
        rule.get(peers).is_empty() || members.iter().all(allows)
    };
    let servers = member
        .pods
        .iter()
        .take(1)
        .flat_map(|pod| &pod.containers)
        .filter(|own| !own.started.launches.is_empty());
    servers.flat_map(|own| own.node.get("ports").items()).all(|port| {
        let names = [port.get("containerPort").peek(), port.get("name").peek()];
        let allows_port = |rule: Cursor<'_>| {
            rule.get("ports").is_empty()
                || rule.get("ports").items().any(|own| names.contains(&own.get("port").peek()))
        };
        rules.iter().any(|rule| allows_port(*rule) && allows_peers(*rule))
    }) && !rules.is_empty()
}
