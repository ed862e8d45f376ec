//! Chooses labels for the nodes, so that the pods with a `nodeSelector` or a required node affinity can run on them.

use super::Config;
use super::kind::ObjectKind;
use firedrill_contract::terms::CompactSort;
use firedrill_kubelet::object::Object;
use firedrill_kubelet::selector::meets;
use firedrill_kubelet::standard_labels;
use regex_lite::Regex;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The values of each label, which the nodes get in turns.
type Labels = BTreeMap<String, Vec<String>>;

/// Volumes find their node by its host name, and the images must be for Linux.
const FIXED: [&str; 2] = ["kubernetes.io/hostname", "kubernetes.io/os"];
const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";

/// Continues the message about a pod that no node suits.
pub(super) const ADVICE: &str = ". To give the nodes the labels that it selects, add the annotation \
    `firedrill/hints: \"{node_labels: {LABEL: [VALUE]}}\"` to an object, and run `firedrill new` again";

/// One of the `matchExpressions`, with the object that has it.
type Wish<'a> = (&'a Value, Value);

/// Collects the demands of pods at any depth, because a custom resource may have them too. A demand is met by any of its lists.
fn find_demands(value: &Value, found: &mut Vec<Vec<Vec<Value>>>) {
    let pairs = value["nodeSelector"].fields().filter(|(_, wanted)| wanted.is_string());
    found
        .push(vec![pairs.map(|(key, it)| json!({ "key": key, "operator": "In", "values": [it] })).collect()]);
    let terms = value["nodeAffinity"][REQUIRED]["nodeSelectorTerms"].items();
    found.push(terms.iter().map(|term| term["matchExpressions"].items().to_vec()).collect());
    found.retain(|demand| demand.iter().any(|list| !list.is_empty()));
    let inner = value.items().iter().chain(value.fields().map(|(_, inner)| inner));
    inner.for_each(|inner| find_demands(inner, found));
}

/// Returns one value for all nodes. It is `Some(None)` if they must lack the label.
fn common_value(wishes: &[&Value]) -> Option<Option<String>> {
    let named = wishes.iter().flat_map(|wish| wish["values"].texts());
    let near = named
        .clone()
        .flat_map(|it| it.parse::<u32>())
        .flat_map(|it| [it.saturating_add(1), it.saturating_sub(1)]);
    let others = named.chain(near.map(|it| it.to_string())).chain(["true".to_owned()]);
    [None].into_iter().chain(others.map(Some)).find(|it| wishes.iter().all(|wish| meets(wish, it.as_deref())))
}

/// Gives the zones the names that pods select. They stay apart, so that the loss of a zone hits the same pods as in production.
fn zone_names(wishes: &[&Value], zones: u8) -> Vec<String> {
    let lists =
        Vec::from_iter(wishes.iter().filter(|it| it["operator"] == "In").map(|it| it["values"].texts()));
    let in_turns =
        (0..usize::from(zones)).flat_map(|at| lists.iter().filter_map(move |list| list.get(at).cloned()));
    let mut names = Vec::new();
    for name in in_turns.chain((1..=zones).map(|number| format!("zone-{number}"))) {
        if names.len() < zones.into() && !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// Returns the values that a label needs, which are none if the nodes suit the wishes as they are.
fn values_for(config: &Config, key: &str, wishes: &[&Value]) -> Option<Vec<String>> {
    let suit = |values: &[Option<String>]| {
        wishes.iter().all(|wish| values.iter().take(config.nodes.into()).any(|it| meets(wish, it.as_deref())))
    };
    let present = Vec::from_iter((1..=config.nodes).map(|at| standard_labels(at, config.zones).remove(key)));
    if config.node_labels.contains_key(key) || suit(&present) {
        Some(Vec::new())
    } else if key.ends_with("/zone") {
        Some(zone_names(wishes, config.zones))
            .filter(|names| suit(&Vec::from_iter(names.iter().cloned().map(Some))))
    } else if FIXED.contains(&key) {
        None
    } else {
        common_value(wishes).flatten().map(|value| vec![value])
    }
}

/// Returns the labels that meet all wishes, or else the key for which there are none.
fn labels_for(config: &Config, wishes: &[Wish<'_>]) -> Result<Labels, String> {
    let mut by_key = BTreeMap::<&str, Vec<&Value>>::new();
    wishes.iter().for_each(|(_, wish)| by_key.entry(wish["key"].text()).or_default().push(wish));
    let mut labels = config.node_labels.clone();
    for (key, wishes) in by_key {
        let values = values_for(config, key, &wishes).ok_or(key)?;
        labels.extend((!values.is_empty()).then(|| (key.to_owned(), values)));
    }
    Ok(labels)
}

fn contradiction(key: &str, wishes: &[Wish<'_>]) -> String {
    let in_words = |(object, wish): &Wish<'_>| {
        let values = wish["values"].texts().join(", ");
        let wish = format!("{} {values}", wish["operator"].text());
        format!("the {} {} has `{}`", object["kind"].text(), object.name(), wish.trim_end())
    };
    let all =
        Vec::from_iter(wishes.iter().filter(|(_, wish)| wish["key"] == key).map(in_words)).join(", and ");
    let help = if FIXED.contains(&key) {
        "the nodes run Linux, and are named kube-node-1 and so on: change that selector".to_owned()
    } else if key.ends_with("/zone") {
        "give the cluster more zones, with an annotation such as `firedrill/hints: \"{nodes: 4, zones: 4}\"`"
            .to_owned()
    } else {
        format!(
            "give each node its value, with an annotation such as `firedrill/hints: \"{{nodes: 4, node_labels: {{{key}: [a, a, a, b]}}}}\"`"
        )
    };
    format!("no node would suit all pods that select the label {key}: {all}\n  help: {help}")
}

/// A node with an invalid label could not register, and the start would wait for it.
fn check(labels: &Labels) -> Result<(), String> {
    let word = "[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?";
    let valid =
        Regex::new(&format!("^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?{word}=({word})?$")).expect("it is valid");
    let mut pairs =
        labels.iter().flat_map(|(key, values)| values.iter().map(move |it| (key, format!("{key}={it}"))));
    match pairs.find(|(key, pair)| FIXED.contains(&key.as_str()) || !valid.is_match(pair)) {
        Some((_, pair)) => Err(format!(
            "a node cannot have the label `{}`: correct it in `node_labels`, or in the selector that has it",
            pair.escape_debug()
        )),
        None => Ok(()),
    }
}

/// Returns the labels of the setting `node_labels`, and those that the objects select besides.
pub(super) fn chosen<'a>(
    config: &Config,
    objects: impl Iterator<Item = &'a Value>,
) -> Result<Labels, String> {
    // These may be meant for other nodes, so they never cause an error.
    let is_optional =
        |object: &Value| ObjectKind::of(object) == ObjectKind::DaemonSet || object["spec"]["replicas"] == 0;
    let mut demands = Vec::new();
    for object in objects.filter(|it| ObjectKind::of(it) != ObjectKind::CustomResourceDefinition) {
        let mut found = Vec::new();
        find_demands(&object["spec"], &mut found);
        demands.extend(found.into_iter().map(|demand| (object, demand)));
    }
    demands.compact_sort_by_key(|(object, demand)| (is_optional(object), demand.len()));
    let mut wishes = Vec::<Wish<'a>>::new();
    let mut labels = config.node_labels.clone();
    for (object, demand) in demands {
        let attempts = Vec::from_iter(demand.into_iter().map(|list| {
            let all =
                Vec::from_iter(wishes.iter().cloned().chain(list.into_iter().map(|wish| (object, wish))));
            (labels_for(config, &all), all)
        }));
        match attempts.into_iter().min_by_key(|(result, _)| result.is_err()) {
            Some((Ok(found), all)) => {
                labels = found;
                wishes = all;
            }
            Some((Err(key), all)) if !is_optional(object) => return Err(contradiction(&key, &all)),
            _ => {}
        }
    }
    check(&labels).map(|()| labels)
}

/// Returns the assumption about the labels, if the nodes have further ones.
pub(super) fn in_words(config: &Config) -> Vec<String> {
    let label = |(key, values): (&String, &Vec<String>)| match &values[..] {
        [value] => format!("{key}={value}"),
        _ => format!("{key}={} in turns", values.join("|")),
    };
    let all = Vec::from_iter(config.node_labels.iter().map(label)).join(", ");
    Vec::from_iter(
        (!all.is_empty())
            .then(|| format!("the nodes have the labels {all} (the setting `node_labels` sets them)")),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const ZONE: &str = "topology.kubernetes.io/zone";

    fn selecting(key: &str, value: &str) -> Value {
        json!({ "kind": "Pod", "metadata": { "name": value }, "spec": { "nodeSelector": { key: value } } })
    }

    /// A pod with one term for each expression.
    fn requiring(expressions: &[(&str, &str, &[&str])]) -> Value {
        let term = |(key, operator, values): &(_, _, _)| json!({ "matchExpressions": [{ "key": key, "operator": operator, "values": values }] });
        let terms = Vec::from_iter(expressions.iter().map(term));
        json!({ "spec": { "affinity": { "nodeAffinity": { REQUIRED: { "nodeSelectorTerms": terms } } } } })
    }

    fn labels(objects: &[Value]) -> String {
        chosen(&Config::default(), objects.iter()).map_or_else(|why| why, |labels| json!(labels).to_string())
    }

    #[test]
    fn all_nodes_get_a_value_that_suits_all_pods() {
        let either = requiring(&[("pool", "In", &["web"]), ("cores", "Gt", &["8"])]);
        let objects = [either, requiring(&[("pool", "In", &["a", "db"])]), selecting("pool", "db")];
        assert_eq!(labels(&objects), r#"{"cores":["9"],"pool":["db"]}"#);
        let met = [selecting("kubernetes.io/os", "linux"), requiring(&[("spot", "DoesNotExist", &[])])];
        assert_eq!(labels(&met), "{}");
    }

    #[test]
    fn zones_are_renamed_and_stay_apart() {
        let objects = ["a", "b", "c", "d"].map(|name| selecting(ZONE, name));
        assert_eq!(labels(&objects[..2]), format!(r#"{{"{ZONE}":["a","b","zone-1"]}}"#));
        assert!(labels(&objects).contains("more zones"));
    }

    #[test]
    fn a_contradiction_names_its_objects_and_a_hint_settles_it() {
        let objects = ["db", "web"].map(|name| selecting("pool", name));
        let error = labels(&objects);
        assert!(
            error.contains("the Pod db has `In db`, and the Pod web") && error.contains("node_labels"),
            "{error}"
        );
        let node_labels = Labels::from([("pool".into(), vec!["db".into(), "web".into()])]);
        let config = Config { node_labels: node_labels.clone(), ..Config::default() };
        assert_eq!(chosen(&config, objects.iter()), Ok(node_labels));
        assert!(labels(&[selecting("kubernetes.io/hostname", "big")]).contains("kube-node-1"));
        assert!(labels(&[selecting("pool", "a b")]).contains("cannot have the label"));
    }
}
