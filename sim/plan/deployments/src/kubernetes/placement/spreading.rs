//! Warns if the rules of the pods let one node or zone hold a quorum or all copies.

use super::forecast::Forecast;
use super::groups::{Group, names_of, warn_once};
use super::nodes::Domain;
use super::rules::{self, APART};
use firedrill_engine::topology::Placement;
use firedrill_kubelet::object::Object;

pub(super) fn warnings(forecast: &Forecast, groups: &[Group]) -> Vec<String> {
    let warn =
        |group: &Group| [Domain::Node, Domain::Zone].into_iter().find_map(|it| warning(forecast, group, it));
    warn_once(&forecast.pods, groups, &warn)
}

fn warning(forecast: &Forecast, group: &Group, domain: Domain) -> Option<String> {
    // No rule helps in a cluster that is too small.
    if group.even_share(domain.count_in(&forecast.nodes)) > group.tolerates {
        return None;
    }
    let count = forecast.most_together(group, domain, Placement::Packed);
    (count > group.tolerates).then(|| {
        format!(
            "one {} may hold {}{}: {}. Give just these pods a required anti-affinity for {}, or spread them with `maxSkew: 1` and \
             `DoNotSchedule` (`firedrill manual helm`)",
            domain.noun(),
            group.loss_in_words(count),
            group.consequence(),
            cause(forecast, group, domain),
            domain.topology_key()
        )
    })
}

fn cause(forecast: &Forecast, group: &Group, domain: Domain) -> String {
    let names = names_of(&forecast.pods, &group.pods);
    if forecast.most_together(group, domain, Placement::Close) <= group.tolerates {
        return format!("the spreading of {names} is only preferred");
    }
    let pod = &forecast.pods[group.pods[0]].object;
    let mut keys = rules::required(pod, APART).iter().map(|term| term["topologyKey"].text());
    if let Some(key) = keys.find(|key| forecast.nodes.iter().all(|node| node.labels[key].is_null())) {
        return format!(
            "the anti-affinity of {names} has the key {key}, which no node has (the setting `node_labels` adds it)"
        );
    }
    let is_hard = |it: &&serde_json::Value| {
        it["topologyKey"] == domain.topology_key() && it["whenUnsatisfiable"] == "DoNotSchedule"
    };
    match rules::constraints(pod).iter().find(is_hard) {
        Some(it) if rules::is_about(it, pod, pod) => {
            format!("the spread constraint of {names} allows that with `maxSkew: {}`", it["maxSkew"])
        }
        _ => format!("no rule spreads {names} over the {}s", domain.noun()),
    }
}
