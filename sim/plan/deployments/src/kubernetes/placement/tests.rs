use super::groups::{Member, Pod};
use super::*;
use firedrill_engine::topology::NodeRole;
use serde_json::json;

const HOST: &str = "kubernetes.io/hostname";
const ZONE: &str = "topology.kubernetes.io/zone";

/// Returns the pods of a workload, which have its name as the label `app`. The first data pod is the primary.
fn workload(app: &str, count: usize, role: NodeRole, spec: &Value) -> Vec<Pod> {
    let pod = |at: usize| {
        let name = format!("{app}-{at}");
        let is_primary = role == NodeRole::Data && at == 0;
        Pod {
            object: json!({ "metadata": { "name": name, "labels": { "app": app, "first": (at == 0).to_string() } }, "spec": spec }),
            members: vec![Member { name: name.clone(), role, shard: None, is_primary }],
            workload: app.to_owned(),
            is_pinned: false,
            name,
        }
    };
    (0..count).map(pod).collect()
}

fn term(app: &str, key: &str) -> Value {
    json!({ "topologyKey": key, "labelSelector": { "matchExpressions": [{ "key": "app", "operator": "In", "values": [app] }] } })
}

fn required(app: &str, key: &str) -> Value {
    json!({ "affinity": { "podAntiAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": [term(app, key)] } } })
}

fn preferred(app: &str) -> Value {
    let terms = json!([{ "weight": 1, "podAffinityTerm": term(app, HOST) }]);
    json!({ "affinity": { "podAntiAffinity": { "preferredDuringSchedulingIgnoredDuringExecution": terms } } })
}

fn constraint(skew: u8, otherwise: &str) -> Value {
    let mut constraint = term("db", HOST);
    constraint["maxSkew"] = json!(skew);
    constraint["whenUnsatisfiable"] = json!(otherwise);
    json!({ "topologySpreadConstraints": [constraint] })
}

/// The pods of the workload `voters` decide by a majority.
fn rules(pods: Vec<Pod>, voters: &str, nodes: u8) -> Rules {
    let candidates = Vec::from_iter(pods.iter().filter(|it| it.workload == voters).map(|it| it.name.clone()));
    let size = candidates.len();
    let quorum = Quorum { name: "Raft".to_owned(), candidates, size, needed: size / 2 + 1 };
    Rules::of_pods(pods, &Config { nodes, ..Config::default() }, &[quorum])
}

fn voting(count: usize, spec: &Value, nodes: u8) -> Rules {
    rules(workload("db", count, NodeRole::Data, spec), "db", nodes)
}

fn of_spreading(rules: &Rules) -> String {
    spreading::warnings(&rules.forecast, &rules.groups).join("\n")
}

fn of_budgets(rules: &Rules, specs: &[Value], is_written: bool) -> String {
    let budget = |(spec, at): (&Value, u8)| {
        Budget::new(&json!({ "metadata": { "name": format!("b{at}") }, "spec": spec }), "default", is_written)
    };
    let budgets = Vec::from_iter(specs.iter().zip(1..).map(budget));
    budgets::warnings(&rules.forecast.pods, &rules.groups, &budgets).join("\n")
}

#[track_caller]
fn assert_says(warnings: &str, words: &str) {
    assert!(warnings.contains(words) && warnings.is_empty() == words.is_empty(), "`{words}` in `{warnings}`");
    assert!(warnings.lines().count() <= 1, "{warnings}");
}

#[test]
fn only_required_spreading_draws_no_warning() {
    for (spec, nodes, words) in [
        (required("db", HOST), 3, ""),
        (required("db", ZONE), 6, ""),
        (constraint(1, "DoNotSchedule"), 3, ""),
        (json!({ "containers": [{ "ports": [{ "hostPort": 80 }] }] }), 3, ""),
        (json!({}), 1, ""),
        (
            json!({}),
            3,
            "one node may hold all 3 copies of the data: no rule spreads the pods db-0, db-1 and db-2",
        ),
        (required("other", HOST), 3, "no rule spreads"),
        (required("db", "rack"), 3, "has the key rack, which no node has"),
        (required("db", HOST), 6, "one zone may hold 2 of the 3 voters of Raft, although its quorum needs 2"),
        (preferred("db"), 3, "is only preferred"),
        (constraint(1, "ScheduleAnyway"), 3, "is only preferred"),
        (constraint(2, "DoNotSchedule"), 3, "allows that with `maxSkew: 2`"),
    ] {
        assert_says(&of_spreading(&voting(3, &spec, nodes)), words);
    }
}

#[test]
fn an_even_spread_of_all_pods_can_leave_a_shard_on_one_node() {
    let sharded = |spec: &Value, nodes| {
        let mut pods = workload("db", 6, NodeRole::Data, spec);
        pods.iter_mut().zip([0, 1, 2, 1, 2, 0]).for_each(|(pod, shard)| pod.members[0].shard = Some(shard));
        of_spreading(&rules(pods, "", nodes))
    };
    assert_says(&sharded(&constraint(1, "DoNotSchedule"), 3), "one node may hold both copies of shard 0");
    assert_says(&sharded(&required("db", HOST), 6), "one zone may hold both copies of shard 0");
}

#[test]
fn a_budget_may_allow_only_what_the_quorum_tolerates() {
    let rules = voting(5, &json!({}), 5);
    let db = json!({ "matchLabels": { "app": "db" } });
    for (field, limit, selector, words) in [
        ("maxUnavailable", json!(2), &db, ""),
        ("maxUnavailable", json!("40%"), &json!({}), ""),
        ("minAvailable", json!("41%"), &db, ""),
        ("maxUnavailable", json!("41%"), &db, "3 of the 5 voters of Raft at once"),
        ("minAvailable", json!(2), &db, "the PodDisruptionBudget b1 has `minAvailable: 2`"),
        ("maxUnavailable", json!(7), &db, "all 5 copies of the data"),
        ("maxUnavailable", json!(1), &Value::Null, "b1 in default selects no pod"),
        ("maxUnavailable", json!(1), &json!({ "matchLabels": { "app": "bd" } }), "selects no pod"),
        (
            "minAvailable",
            json!("81%"),
            &db,
            "cannot finish: the PodDisruptionBudget b1 has `minAvailable: 81%`",
        ),
    ] {
        assert_says(&of_budgets(&rules, &[json!({ field: limit, "selector": selector })], true), words);
    }
    assert_says(&of_budgets(&rules, &[], true), "no disruption budget selects the pods db-0,");
    assert_says(&of_budgets(&voting(1, &json!({}), 3), &[], true), "");
    let sound = json!({ "maxUnavailable": 1, "selector": db });
    assert_says(&of_budgets(&rules, &[sound.clone(), sound], true), "b1 and b2 all select it");
}

#[test]
fn only_an_operator_may_hold_its_primary_with_a_budget() {
    let rules = voting(3, &json!({}), 3);
    let budget = |first| json!({ "minAvailable": 1, "selector": { "matchLabels": { "first": first } } });
    let both = [budget("true"), budget("false")];
    assert_says(&of_budgets(&rules, &both, false), "");
    assert_says(&of_budgets(&rules, &both, true), "no drain can evict the pod db-0");
}

fn crowded(is_close_worse: bool, is_packed_worse: bool, fullest_node: Option<&str>) -> Crowding {
    Crowding { is_close_worse, is_packed_worse, fullest_node: fullest_node.map(str::to_owned) }
}

#[test]
fn a_placement_is_chosen_only_where_it_is_worse() {
    let even = Crowding::default;
    let close = || crowded(true, false, None);
    assert_eq!(voting(3, &required("db", HOST), 3).crowding(), [even(), even()]);
    assert_eq!(voting(1, &json!({}), 3).crowding(), [even(), even()]);
    assert_eq!(voting(3, &json!({}), 3).crowding(), [close(), close()]);
    assert_eq!(voting(3, &preferred("db"), 3).crowding(), [crowded(false, true, None), even()]);
    // The vote may make the third pod the primary, which is alone in its zone.
    let fullest = crowded(true, false, Some("kube-node-1"));
    assert_eq!(voting(3, &required("db", HOST), 6).crowding(), [even(), fullest]);
}

#[test]
fn the_pods_on_which_a_failover_depends_count_too() {
    let with = |mut pods: Vec<Pod>, of_data: &Value| {
        pods.extend(workload("db", 3, NodeRole::Data, of_data));
        let [of_nodes, _] = rules(pods, "vote", 3).crowding();
        of_nodes
    };
    let apart = required("db", HOST);
    let operator = |count, spec: &Value| workload("op", count, NodeRole::Operator, spec);
    assert_eq!(with(operator(1, &json!({})), &preferred("db")), crowded(true, true, None));
    assert_eq!(with(operator(2, &required("op", HOST)), &apart), Crowding::default());
    assert_eq!(with(workload("vote", 3, NodeRole::Arbiter, &json!({})), &apart), crowded(true, false, None));
    let elsewhere = json!({ "nodeSelector": { HOST: "kube-node-2" } });
    let proxies = workload("proxy", 2, NodeRole::Proxy, &elsewhere);
    assert_eq!(with(proxies, &apart), crowded(true, false, Some("kube-node-2")));
}
