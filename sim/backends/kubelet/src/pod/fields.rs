//! Finds the fields of a pod that the kubelet does not honour. The lists name what is known, so a new field is reported too.

use crate::object::Object;
use crate::view;
use firedrill_binary::Sandbox;
use serde_json::Value;

/// For each part of a pod, the fields that the kubelet or the control plane honours, or that cannot affect a failover.
/// `NAME=VALUE` allows only that value, and `NAME:PART` says which list applies below a field.
const KNOWN: [(&str, &str); 12] = [
    (
        "pod",
        "affinity automountServiceAccountToken containers:container dnsConfig:dns dnsPolicy=ClusterFirst dnsPolicy=ClusterFirstWithHostNet \
         enableServiceLinks hostAliases hostname hostUsers imagePullSecrets initContainers:container nodeName nodeSelector os overhead \
         preemptionPolicy priority priorityClassName readinessGates resources restartPolicy schedulerName schedulingGates \
         securityContext:security serviceAccount serviceAccountName setHostnameAsFQDN shareProcessNamespace subdomain \
         terminationGracePeriodSeconds tolerations topologySpreadConstraints volumes:volume",
    ),
    (
        "container",
        "args command env:variable envFrom image imagePullPolicy lifecycle:lifecycle livenessProbe:action name ports:port \
         readinessProbe:action resizePolicy resources restartPolicy=Always securityContext:security startupProbe:action \
         terminationMessagePath terminationMessagePolicy volumeMounts:mount workingDir",
    ),
    (
        "security",
        "allowPrivilegeEscalation appArmorProfile capabilities fsGroup fsGroupChangePolicy privileged procMount readOnlyRootFilesystem \
         runAsGroup runAsNonRoot runAsUser seccompProfile seLinuxChangePolicy seLinuxOptions supplementalGroups \
         supplementalGroupsPolicy=Merge sysctls windowsOptions",
    ),
    ("dns", "options searches"),
    ("variable", "name value valueFrom:variable configMapKeyRef fieldRef resourceFieldRef secretKeyRef"),
    ("lifecycle", "postStart:action preStop:action"),
    (
        "action",
        "exec grpc httpGet:target sleep tcpSocket:target failureThreshold initialDelaySeconds periodSeconds successThreshold \
         terminationGracePeriodSeconds timeoutSeconds",
    ),
    ("target", "httpHeaders path port scheme"),
    ("port", "containerPort name protocol"),
    ("mount", "mountPath mountPropagation name readOnly recursiveReadOnly subPath subPathExpr"),
    (
        "volume",
        "configMap downwardAPI emptyDir ephemeral hostPath name persistentVolumeClaim projected:projection secret",
    ),
    ("projection", "defaultMode sources:projection configMap downwardAPI secret serviceAccountToken"),
];

/// Names each field that is not honoured. The texts are the same for all pods of a workload.
pub(super) fn omissions(pod: &Value) -> Vec<String> {
    let mut paths = Vec::new();
    search(&pod["spec"], "pod", "spec", &mut paths);
    if view::Pod(pod).sysctls().any(|it| !Sandbox::simulates_sysctl(it.name(), it.value())) {
        paths.push("spec.securityContext.sysctls".to_owned());
    }
    let first = view::Pod(pod).containers().next().map_or("", view::Container::name);
    paths.iter().map(|path| format!("`{path}` of the pods with the container {first}")).collect()
}

fn search(value: &Value, part: &str, path: &str, found: &mut Vec<String>) {
    value
        .items()
        .iter()
        .for_each(|item| search(item, part, &format!("{path}[{}]", item["name"].text()), found));
    let rules = KNOWN.iter().find(|(name, _)| *name == part).expect("each part has a list").1;
    for (key, inner) in value.fields().filter(|(_, inner)| **inner != false) {
        let endings = || rules.split(' ').filter_map(|rule| rule.strip_prefix(key.as_str()));
        if let Some(below) = endings().find_map(|ending| ending.strip_prefix(':')) {
            search(inner, below, &format!("{path}.{key}"), found);
        } else if !endings().any(|ending| ending.is_empty() || ending.strip_prefix('=') == Some(inner.text()))
        {
            found.push(format!("{path}.{key}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_fields_and_values_are_reported_at_any_depth() {
        let probe = |key: &str| serde_json::json!({ "httpGet": { "port": 1, key: "a" } });
        let pod = serde_json::json!({ "spec": {
            "hostNetwork": true,
            "hostPID": false,
            "containers": [{ "name": "db", "livenessProbe": probe("host"), "readinessProbe": probe("path") }],
            "volumes": [{ "name": "a", "emptyDir": {} }, { "name": "b", "nfs": {} }],
        } });
        let paths =
            ["spec.containers[db].livenessProbe.httpGet.host", "spec.hostNetwork", "spec.volumes[b].nfs"];
        assert_eq!(omissions(&pod), paths.map(|path| format!("`{path}` of the pods with the container db")));
    }

    #[test]
    fn only_a_sysctl_whose_effect_is_missing_is_reported() {
        let count = |(name, value): (&str, &str)| {
            let context = serde_json::json!({ "sysctls": [{ "name": name, "value": value }] });
            omissions(&serde_json::json!({ "spec": { "securityContext": context } })).len()
        };
        let retries = "net.ipv4.tcp_retries2";
        let all = [("net.core.somaxconn", "9"), (retries, "15"), (retries, "5"), ("net.ipv4.tcp_ecn", "1")];
        assert_eq!(all.map(count), [0, 0, 1, 1]);
    }
}
