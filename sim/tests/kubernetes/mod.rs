//! Tests manifests on the real control plane. `.ci/cases kubernetes/` provides its programs and the images.

use crate::user::Folder;
use serde_json::{Value, json};

const STORE: &str = include_str!("store.yaml");
const PASSWORD: &str = "Hush-4711-Hush";

#[test]
fn wrong_hints_are_refused_before_anything_starts() {
    let folder = Folder::new("kubernetes-hints");
    for (right, wrong, words) in [
        ("nodes: 2", "nodes: 0", "from 1 to 30 `nodes`"),
        ("nodes: 2", "node: 2", "store.yaml:7: firedrill/hints.node"),
        ("nodes: 2", "dns_pods: no", "firedrill/hints.dns_pods is not valid"),
        ("firedrill/hints", "firedrill/nodes", "write the settings in `firedrill/hints`"),
    ] {
        folder.write("store.yaml", &STORE.replace(right, wrong));
        folder.says("new --from store.yaml --real --out drills", 65, &[words]);
    }
    assert!(!folder.0.join("drills").exists());
}

#[test]
fn one_error_names_all_missing_images() {
    let folder = Folder::new("kubernetes-images");
    let pod = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: 'firedrill.test/none:2'}]}}";
    let set = include_str!("single.yaml").replace("redis:7", "firedrill.test/none:1");
    folder.write("pods.yaml", &format!("{set}---\n{pod}\n"));
    let words = "2 images are missing: firedrill.test/none:1, firedrill.test/none:2";
    folder.says("new --from pods.yaml --real --out drills", 65, &[words]);
}

#[test]
fn a_fault_that_would_bypass_the_kubelet_is_refused() {
    let folder = Folder::new("kubernetes-faults");
    let system =
        json!({ "kubernetes": { "files": ["a.yaml"], "containers": [{ "name": "db-0", "role": "data" }] } });
    let scenario = json!({ "name": "a", "system": system, "faults": [{ "terminate": { "target": "db-0", "at": "5s" } }] });
    folder.write("a.json", &scenario.to_string());
    folder.says("validate a.json", 65, &["faults[0].terminate", "kubectl delete pod"]);
}

/// Returns a scenario of commands. One that fails has no effect, which makes the run inconclusive.
fn commands(steps: &[(u32, &str)]) -> String {
    let fault = |(at, words): &(u32, &str)| json!({ "command": { "target": "store-0", "at": format!("{at}s"), "words": words, "unplanned": true } });
    let end = steps.last().unwrap().0;
    let scenario = json!({
        "name": "commands",
        "system": "drills/deployment.json",
        "workload": { "append": { "clients": 1, "rate": "2/s", "op_timeout": "1s" } },
        "probe": { "every": "500ms", "deadline": "1s" },
        "heal_at": format!("{}s", end + 1),
        "duration": format!("{}s", end + 5),
        "faults": steps.iter().map(fault).collect::<Vec<Value>>(),
        "expect": ["rpo.writes_max == 0"],
        "seeds": "1",
    });
    scenario.to_string()
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn a_piped_stateful_set_moves_with_its_volume_and_keeps_its_password_to_itself() {
    let folder = Folder::new("kubernetes-store");
    folder.write("store.yaml", STORE);
    let mut new = std::process::Command::new(env!("CARGO_BIN_EXE_firedrill"));
    new.args("new -v --from - --real --out drills".split(' ')).current_dir(&folder.0);
    let output = new.stdin(std::fs::File::open(folder.0.join("store.yaml")).unwrap()).output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(said.contains("the Service store.shop:7000") && !said.contains(PASSWORD), "{said}");

    let life = "init sidecar starts stops sidecar-stops init sidecar starts stops starts";
    let steps = [
        (2, "[ $(id -u):$STORE_SERVICE_PORT = 1234:7000 ] && ! touch /tmp/a && ! touch /config/a"),
        (
            3,
            "getent hosts store | grep $STORE_SERVICE_HOST && [ -s /var/run/secrets/kubernetes.io/serviceaccount/token ]",
        ),
        (4, "kubectl drain $NODE"),
        (25, "touch /data/sick"),
        (
            40,
            &format!(
                "echo $(cat /data/log) | tee /dev/stderr | grep -x '{life}' && [ $(sort -u /data/nodes | wc -l) = 2 ]"
            ),
        ),
        (
            41,
            r#"kubectl patch --namespace $NAMESPACE configmap store --patch '{"data": {"colour": "blue"}}'"#,
        ),
        (
            45,
            "kubectl logs -n shop $POD --previous --tail 1 | grep 'bye bye' && kubectl logs -n shop $POD | grep 'Ready to'",
        ),
        (
            50,
            "kubectl exec -n shop $POD -- sh -c 'echo a; echo b >&2; exit 3' > out 2> err || [ $?$(cat out)$(grep -x b err) = 3ab ]",
        ),
        (
            55,
            "kubectl exec -n shop $POD -- seq 50000 | KUBECTL_REMOTE_COMMAND_WEBSOCKETS=false kubectl exec -n shop $POD -i -- wc -l | grep -x 50000",
        ),
        (60, "[ $(stat -fc %b /data) = 262144 ]"),
        (125, "[ $(cat /config/colour /etc/colour) = bluered ]"),
    ];
    folder.write("commands.json", &commands(&steps));
    let said = folder.says("run commands.json --real --out results -vv", 0, &["passed", "init has ***"]);
    assert!(!said.contains(PASSWORD));

    let found = std::process::Command::new("grep")
        .args(["-rl", PASSWORD, "drills", "results"])
        .current_dir(&folder.0)
        .output()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&found.stdout), "drills/real/secrets.yaml\n");
    assert_eq!(std::fs::read_to_string(folder.0.join("drills/real/.gitignore")).unwrap(), "secrets.yaml*\n");
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn piped_manifests_get_the_folders_of_the_working_directory() {
    let folder = Folder::new("kubernetes-folder");
    folder.write("store.yaml", STORE);
    folder.write("firedrill-servers/redis/product.yaml", "name: Renamed\n");
    let mut new = folder.command("new -v --from - --real --out drills");
    let output = new.stdin(std::fs::File::open(folder.0.join("store.yaml")).unwrap()).output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(said.contains("firedrill-servers/redis describes Renamed"), "{said}");
    assert_eq!(folder.read("drills/real/firedrill-servers/redis/product.yaml"), "name: Renamed\n");
    assert!(folder.read("drills/deployment.json").contains("firedrill-servers/redis/product.yaml"));
}

/// Writes the drills of a Redis in a pod with these further lines for its container.
fn single_pod(name: &str, lines: &str) -> Folder {
    let folder = Folder::new(name);
    folder.write("pod.yaml", &format!("{}{lines}", include_str!("single.yaml")));
    folder.says("new --from pod.yaml --real --out drills", 0, &[]);
    folder
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn a_late_probe_fails_only_when_its_children_have_closed_its_output() {
    // Each probe that finds the file hangs in a child for 20 s. The container's new start has a new /tmp.
    let probe = "[sh, -c, '[ ! -e /tmp/sick ] || answer=$(sleep 20)']";
    let lines = format!(
        "          livenessProbe: {{exec: {{command: {probe}}}, periodSeconds: 1, failureThreshold: 1}}\n"
    );
    let folder = single_pod("kubernetes-probe", &lines);
    let steps = [(1, "touch /tmp/sick"), (18, "[ -e /tmp/sick ]"), (30, "[ ! -e /tmp/sick ]")];
    folder.write("commands.json", &commands(&steps));
    folder.says("run commands.json --real", 0, &["passed"]);
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn a_pod_that_is_deleted_by_force_on_an_unreachable_node_takes_writes_beside_its_successor() {
    let folder = single_pod("kubernetes-force", "");
    // The later commands find the successor under the pod's name, and replace it once more.
    let steps = [
        (3, "touch /data/old"),
        (5, "kubectl cordon $NODE && kubectl delete pod $POD --force"),
        (12, "[ -e /data/old ]"),
        (25, "[ ! -e /data/old ] && touch /data/old"),
        (26, "kubectl delete pod $POD --force"),
        (32, "[ ! -e /data/old ]"),
    ];
    let mut scenario: Value = serde_json::from_str(&commands(&steps)).unwrap();
    let cut = json!({ "cut": { "target": "store-0", "from": "kube-apiserver", "at": "4s", "for": "12s" } });
    scenario["faults"].as_array_mut().unwrap().insert(1, cut);
    scenario["expect"] = json!(["split_brain.grade == 0", "whole"]);
    scenario["duration"] = json!("45s");
    folder.write("commands.json", &scenario.to_string());
    let words = ["safety broken", "two primaries in 1 run", "broken: split_brain.grade == 0"];
    folder.says("run commands.json --real --out results", 1, &words);
    let run: Value = serde_json::from_str(&folder.read("results/runs.jsonl")).unwrap();
    let found = ["/measurement/split_brain/both_written", "/measurement/whole/holds", "/inert"];
    assert_eq!(found.map(|at| run.pointer(at) == Some(&json!(true))), [true, true, false], "{run}");
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn a_data_node_can_be_replaced_by_a_pod_with_a_new_name_and_an_init_container() {
    let folder = single_pod("kubernetes-renamed", "");
    let patch = r#"{"metadata": {"name": "other"}, "spec": {"template": {"spec": {"initContainers":
        [{"name": "init", "image": "redis:7", "command": ["touch", "/data/new"], "volumeMounts": [{"name": "data", "mountPath": "/data"}]}]}}}}"#;
    let replace = format!(
        "kubectl patch $WORKLOAD --dry-run=client -o yaml -p '{patch}' > new.yaml && kubectl delete $WORKLOAD && kubectl create -f new.yaml"
    );
    let mut scenario: Value =
        serde_json::from_str(&commands(&[(3, &replace), (12, "[ -e /data/new ]")])).unwrap();
    scenario["expect"] = json!(["whole"]);
    scenario["duration"] = json!("25s");
    folder.write("commands.json", &scenario.to_string());
    folder.says("run commands.json --real", 0, &["passed"]);
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn some_look_ups_time_out_until_a_lost_node_is_marked() {
    let lines = "      nodeSelector: {kubernetes.io/hostname: kube-node-1}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: hints, annotations: {firedrill/hints: '{nodes: 2}'}}}
";
    let folder = single_pod("kubernetes-names", lines);
    let answers = |test: &str| {
        let look_up = "RES_OPTIONS='timeout:1 attempts:1' getent ahostsv4 store.default.svc.cluster.local.";
        format!("n=0; for _ in $(seq 16); do {look_up} && n=$((n + 1)); sleep 0.1; done; {test}")
    };
    let steps = [(3, &*answers("[ $n -gt 0 ] && [ $n -lt 16 ]")), (70, &*answers("[ $n = 16 ]"))];
    let mut scenario: Value = serde_json::from_str(&commands(&steps)).unwrap();
    let loss = json!({ "host_crash": { "target": "kube-node-2", "at": "1s" } });
    scenario["faults"].as_array_mut().unwrap().insert(0, loss);
    scenario["heal_at"] = json!("75s");
    scenario["duration"] = json!("80s");
    folder.write("commands.json", &scenario.to_string());
    folder.says("run commands.json --real", 0, &["passed"]);
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn a_pod_gets_its_namespace_labels_sysctls_shared_processes_and_policies() {
    let folder = Folder::new("kubernetes-settings");
    folder.write("pod.yaml", include_str!("settings.yaml"));
    let words = ["the Service store.shop:6379", "labels pool=databases", "clients are outside"];
    folder.says("new -v --from pod.yaml --real --namespace shop --out drills", 0, &words);
    assert!(folder.read("drills/import.lock").contains(r#""namespace": "shop""#));
    let look_up = "RES_OPTIONS='timeout:1 attempts:1' getent ahostsv4 store.shop.svc.cluster.local.";
    let steps = [
        (1, "[ $(cat /proc/sys/vm/max_map_count):$(cat /proc/sys/net/ipv4/tcp_keepalive_time) = 262144:60 ]"),
        (
            2,
            "[ $(cat /proc/1/comm) = pause ] && kill -HUP $(cat /data/pid) && sleep 1 && [ -e /data/reloaded ]",
        ),
        (4, "timeout 1 redis-cli -h $KUBERNETES_SERVICE_HOST -p 443 ping; [ $? = 124 ]"),
        (6, look_up),
        (7, "kubectl get service store | grep ' 198.18.' && kubectl delete networkpolicy names"),
        (10, &format!("! {look_up}")),
    ];
    folder.write("commands.json", &commands(&steps));
    folder.says("run commands.json --real", 0, &["passed"]);
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn a_policy_that_admits_no_peer_stops_the_start() {
    let folder = Folder::new("kubernetes-policy");
    let policy = "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}";
    folder.write("pod.yaml", &format!("{}---\n{policy}\n", include_str!("single.yaml")));
    let words = "the NetworkPolicy deny blocks ingress from the clients to port 6379 of store-0";
    folder.says("new --from pod.yaml --real --out drills", 65, &[words]);
}
