//! Tests changes in manifests.

use super::Case;

const MAP: &str = "kind: ConfigMap
metadata: {name: files}
data:
  my.cnf: |
    [mysqld]
    port = 1
  LOG: 'no'
";

/// Asserts the change for the container `main` of the StatefulSet `db`, which has these lines.
#[track_caller]
fn in_container(words: &str, lines: &str, old: &str, new: &str) {
    let lines = lines.replace('\n', "\n        ");
    let text = format!(
        "{MAP}---
kind: StatefulSet
metadata:
  name: db
spec:
  replicas: 3
  template:
    spec:
      hostname: a
      volumes: [{{name: v, configMap: {{name: files}}}}]
      containers:
      - name: main
        {lines}
      - {{name: side, args: [--appendonly, 'no'], livenessProbe: {{failureThreshold: 1}}}}
---
kind: Deployment
metadata: {{name: db-cache}}
spec: {{template: {{spec: {{containers: [{{name: main, args: [--appendonly, 'no']}}]}}}}}}
"
    );
    Case::new(words, &[("/p/all.yaml", &text)])
        .of(&["db-0/main", "db-1/main"], &["db-cache/main"])
        .replaces(old, new);
}

#[test]
fn an_option_joins_the_arguments_or_a_mounted_entry() {
    let aof = "appendonly yes";
    in_container(
        aof,
        "image: redis:7",
        "name: main",
        "name: main\n        args: [\"redis-server\", \"--appendonly\", \"yes\"]",
    );
    in_container(
        aof,
        "command: [redis-server]\nargs: [/a.conf]",
        ".conf]",
        ".conf, \"--appendonly\", \"yes\"]",
    );
    in_container(
        aof,
        "command: [sh, -c]\nargs:\n- |\n  exec redis-server --port 2",
        "--port 2",
        "--appendonly yes --port 2",
    );
    in_container("sync_binlog", "volumeMounts: [{name: v}]", "[mysqld]", "[mysqld]\n    sync_binlog = 1");
    let variable = "value: b\n        - {name: ETCD_QUOTA_BACKEND_BYTES, value: \"8589934592\"}";
    in_container("quota-backend", "env:\n- name: A\n  value: b", "value: b", variable);
}

#[test]
fn a_variable_is_followed_to_the_pod_or_to_a_config_map() {
    let args = "args: [--appendonly, $(LOG)]";
    in_container(
        "appendonly yes",
        &format!("{args}\nenv:\n- name: LOG\n  value: \"no\""),
        "\"no\"",
        "\"yes\"",
    );
    in_container(
        "appendonly yes",
        &format!("{args}\nenvFrom: [{{configMapRef: {{name: files}}}}]"),
        "'no'",
        "'yes'",
    );
}

#[test]
fn probes_pods_and_workloads_get_their_own_keys() {
    let probes = "readinessProbe:\n  failureThreshold: 2\nlivenessProbe:\n  exec: a";
    in_container("probe fail 12", probes, "exec: a", "failureThreshold: 12\n          exec: a");
    in_container(
        "terminationGrace",
        probes,
        "hostname: a",
        "hostname: a\n      terminationGracePeriodSeconds: 60",
    );
    in_container(
        "podManagementPolicy",
        probes,
        "replicas: 3",
        "replicas: 3\n  podManagementPolicy: Parallel",
    );
}
