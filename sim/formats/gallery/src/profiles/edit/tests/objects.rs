//! Tests changes of Kubernetes objects.

use super::*;
use serde_json::json;

const SET: &str = "kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 3
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      hostname: a
      containers: [{name: main}]
";

const OPERATOR: &str = "kind: CustomResourceDefinition
metadata: {name: stores.example.com}
spec:
  properties:
    livenessProbe:
      type: object
    appendonly: no
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, labels: {app: operator}}
spec:
  replicas: 1
  template: {spec: {containers: [{name: manager, args: [--appendonly, no], livenessProbe: {periodSeconds: 1}}]}}
---
apiVersion: example.com/v1
kind: Store
metadata: {name: db}
spec:
  config: appendonly no
";

fn after(words: &str, text: &str) -> String {
    Case::new(words, &[("/p/all.yaml", text)]).of(&["db-0/main", "db-1/main"], &[]).after()
}

/// Applies one edit, which is written as in a profile, to the operator's manifests.
fn after_edit(edit: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let own = folder.path().join(crate::profiles::OWN_FOLDERS).join("store");
    std::fs::create_dir_all(&own).unwrap();
    let profile = format!("name: Store\nadvice: [{{change: a, cost: b, edits: [{edit}]}}]\n");
    std::fs::write(own.join("product.yaml"), profile).unwrap();
    let catalog = Catalog::beside(&folder.path().join("all.yaml")).unwrap();
    let context = Context { member: "", variables: &BTreeMap::new() };
    match locate(&catalog.by_id("store").unwrap().advice[0].edits, &[OPERATOR], &context) {
        Located::Lines(changes) => changed_text(OPERATOR, 0, &changes),
        other => format!("{other:?}"),
    }
}

#[test]
fn neither_a_definition_nor_the_operator_gets_the_change_of_a_data_node() {
    assert_eq!(after("probe fail 12", OPERATOR), "Nowhere");
    assert_eq!(after("Keep the pods apart", OPERATOR), "Nowhere");
    assert_eq!(after("appendonly yes", OPERATOR), OPERATOR.replace("appendonly no", "appendonly yes"));
}

#[test]
fn a_field_is_set_in_the_objects_of_one_kind() {
    let added = after_edit("{object: Store.example.com, field: spec.stop.timeout, to: 0}");
    assert_eq!(added, format!("{OPERATOR}  stop:\n    timeout: 0\n"));
    let replicas = |rest| after_edit(&format!("{{object: Deployment, field: spec.replicas, to: 2, {rest}}}"));
    assert_eq!(replicas("labels: {app: operator}"), OPERATOR.replace("replicas: 1", "replicas: 2"));
    assert_eq!(replicas("labels: {app: other}"), "Nowhere");
    assert_eq!(replicas("below: 1"), "Needless");
    assert_eq!(after_edit("{object: Store.other.org, field: spec.a, to: 0}"), "Nowhere");
}

#[test]
fn pods_get_a_required_anti_affinity() {
    let required = "      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app: db
              topologyKey: kubernetes.io/hostname
";
    let with = |affinity: &str| SET.replace("      containers", &format!("{affinity}      containers"));
    assert_eq!(after("Keep the pods apart", SET), with(required));
    let preferred = "      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 1
            podAffinityTerm: {labelSelector: {matchLabels: {app: db}}, topologyKey: kubernetes.io/hostname}
";
    assert_eq!(after("Keep the pods apart", &with(preferred)), with(required));
    assert_eq!(after("Keep the pods apart", &with(&required.replace("Anti", ""))), with(required));
}

#[test]
fn an_affinity_for_a_zone_or_for_other_pods_is_not_reversed() {
    let term = |app: &str, key: &str| {
        format!("{{labelSelector: {{matchLabels: {{app: {app}}}}}, topologyKey: {key}}}")
    };
    let rule = |terms: &str| {
        format!("        podAffinity:\n          requiredDuringSchedulingIgnoredDuringExecution: [{terms}]\n")
    };
    let edited = |terms: &str| {
        let affinity = format!("      affinity:\n{}      containers", rule(terms));
        after("Keep the pods apart", &SET.replace("      containers", &affinity))
    };
    let zone = term("db", "topology.kubernetes.io/zone");
    let text = edited(&zone);
    assert!(text.contains(&rule(&zone)) && text.contains("topologyKey: kubernetes.io/hostname"), "{text}");
    let both = ["db", "cache"].map(|app| term(app, "kubernetes.io/hostname"));
    assert_eq!(edited(&both.join(", ")), "Nowhere");
}

#[test]
fn only_the_budget_of_the_pods_is_limited() {
    let budget = |app: &str, limit: &str| {
        format!(
            "{SET}---\nkind: PodDisruptionBudget\nmetadata: {{name: b}}\nspec: {{{limit}, selector: {{matchLabels: {{app: {app}}}}}}}\n"
        )
    };
    for weak in ["maxUnavailable: 100%", "minAvailable: 1"] {
        assert_eq!(after("maxUnavailable", &budget("db", weak)), budget("db", "maxUnavailable: 1"));
    }
    assert_eq!(after("maxUnavailable", &budget("db", "minAvailable: 2")), "Needless");
    let added = after("maxUnavailable", &budget("web", "maxUnavailable: 3"));
    assert!(added.contains("maxUnavailable: 3") && added.contains("\n  maxUnavailable: 1\n"), "{added}");
}

#[test]
fn an_export_in_json_stays_json_and_keeps_its_pods() {
    let pod = json!({"containers": [{"name": "main", "livenessProbe": {"periodSeconds": 1}}]});
    let owners = json!([{"kind": "StatefulSet", "name": "db"}]);
    let mut list = json!({"kind": "List", "items": [
        {"kind": "Pod", "metadata": {"name": "db-0", "ownerReferences": owners}, "spec": pod},
        {"kind": "StatefulSet", "metadata": {"name": "db"}, "spec": {"template": {"spec": pod}}},
    ]});
    let changed = after("terminationGrace", &after("probe fail 12", &format!("{list:#}\n")));
    let template = &mut list["items"][1]["spec"]["template"]["spec"];
    template["containers"][0]["livenessProbe"]["failureThreshold"] = 12.into();
    template["terminationGracePeriodSeconds"] = 60.into();
    assert_eq!(serde_json::from_str::<serde_json::Value>(&changed).unwrap(), list);
}

#[test]
fn a_value_is_set_in_any_file_of_values() {
    let set = |text| with_field(text, &["a", "b"], &json!("no")).unwrap();
    assert_eq!(set("# Nothing"), "# Nothing\na:\n  b: \"no\"\n");
    assert_eq!(set("a: {}\nc: 1\n"), "a:\n  b: \"no\"\nc: 1\n");
    assert_eq!(set("a:\nc: 1\n"), "a:\n  b: \"no\"\nc: 1\n");
    assert_eq!(set("a:\n  b: x # Why\n"), "a:\n  b: \"no\" # Why\n");
}

#[test]
fn a_cluster_of_cloudnative_pg_keeps_only_one_form_of_synchronous_replication() {
    let cluster = |spec: &str| {
        format!("apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nmetadata: {{name: db}}\nspec:\n{spec}")
    };
    let changed = after("postgresql.synchronous", &cluster("  minSyncReplicas: 1\n  maxSyncReplicas: 2\n"));
    for line in ["minSyncReplicas: 0", "maxSyncReplicas: 0", "method: any", "number: 1"] {
        assert!(changed.contains(line), "{changed}");
    }
    assert!(!after("postgresql.synchronous", &cluster("  instances: 3\n")).contains("SyncReplicas"));
    let preferred =
        cluster("  postgresql:\n    synchronous: {method: any, number: 1, dataDurability: preferred}\n");
    assert_eq!(after("postgresql.synchronous", &preferred), preferred.replace("preferred", "required"));
}
