//! The fields of a container, with its probes, hooks and variables.

use super::{List, Reference, views};
use serde_json::Value;
use std::time::Duration;

views! {
    Container {
        name: &'a str = ["name"],
        image: &'a str = ["image"],
        command: List<'a, &'a str> = ["command"],
        arguments: List<'a, &'a str> = ["args"],
        working_directory: Option<&'a str> = ["workingDir"],
        variables: List<'a, Variable<'a>> = ["env"],
        variable_sources: List<'a, VariableSource<'a>> = ["envFrom"],
        ports: List<'a, Port<'a>> = ["ports"],
        mounts: List<'a, Mount<'a>> = ["volumeMounts"],
        resources: &'a Value = ["resources"],
        cpu_limit: &'a Value = ["resources", "limits", "cpu"],
        memory_limit: &'a Value = ["resources", "limits", "memory"],
        security: Security<'a> = ["securityContext"],
        /// `Always` makes a sidecar of an init container.
        restart_policy: &'a str = ["restartPolicy"],
        termination_message_path: &'a str = ["terminationMessagePath"],
        startup_probe: Probe<'a> = ["startupProbe"],
        liveness_probe: Probe<'a> = ["livenessProbe"],
        readiness_probe: Probe<'a> = ["readinessProbe"],
        post_start: Option<Action<'a>> = ["lifecycle", "postStart"],
        pre_stop: Option<Action<'a>> = ["lifecycle", "preStop"],
    }

    Probe {
        action: Action<'a> = [],
        initial_delay: Duration = ["initialDelaySeconds"],
        period: Duration = ["periodSeconds"],
        timeout: Duration = ["timeoutSeconds"],
        success_threshold: Option<u64> = ["successThreshold"],
        failure_threshold: Option<u64> = ["failureThreshold"],
        grace_period: Option<Duration> = ["terminationGracePeriodSeconds"],
    }

    /// The action of a probe or a hook. It has one of these fields.
    Action {
        command: List<'a, &'a str> = ["exec", "command"],
        http_get: Option<Target<'a>> = ["httpGet"],
        tcp_socket: Option<Target<'a>> = ["tcpSocket"],
        grpc: Option<Target<'a>> = ["grpc"],
        sleep: Option<Duration> = ["sleep", "seconds"],
    }

    /// The receiver of an HTTP request, a connection or a call of gRPC.
    Target {
        port_number: u64 = ["port"],
        port_name: Option<&'a str> = ["port"],
        scheme: &'a str = ["scheme"],
        path: &'a str = ["path"],
        headers: List<'a, Header<'a>> = ["httpHeaders"],
        service: &'a str = ["service"],
    }

    Header {
        name: &'a str = ["name"],
        value: &'a str = ["value"],
    }

    Port {
        name: Option<&'a str> = ["name"],
        number: u64 = ["containerPort"],
    }

    Variable {
        name: &'a str = ["name"],
        value: &'a str = ["value"],
        source: Option<ValueSource<'a>> = ["valueFrom"],
    }

    /// The source of one variable, or of one file of the downward API.
    ValueSource {
        config_map: Option<Reference<'a>> = ["configMapKeyRef"],
        secret: Option<Reference<'a>> = ["secretKeyRef"],
        field_path: &'a str = ["fieldRef", "fieldPath"],
        resource: Option<ResourceField<'a>> = ["resourceFieldRef"],
    }

    ResourceField {
        container: &'a str = ["containerName"],
        /// An example is `limits.memory`.
        resource: &'a str = ["resource"],
        divisor: &'a Value = ["divisor"],
    }

    /// A ConfigMap or a Secret, all of whose values become variables.
    VariableSource {
        prefix: &'a str = ["prefix"],
        config_map: Reference<'a> = ["configMapRef"],
        secret: Option<Reference<'a>> = ["secretRef"],
    }

    Mount {
        volume: &'a str = ["name"],
        path: &'a str = ["mountPath"],
        is_read_only: bool = ["readOnly"],
        sub_path: Option<&'a str> = ["subPath"],
        sub_path_expression: &'a str = ["subPathExpr"],
    }

    /// The security context of a container or a pod. Only the first three fields exist in both.
    Security {
        user: Option<u64> = ["runAsUser"],
        group: Option<u64> = ["runAsGroup"],
        refuses_root: Option<bool> = ["runAsNonRoot"],
        volume_group: Option<u64> = ["fsGroup"],
        supplemental_groups: List<'a, u64> = ["supplementalGroups"],
        is_privileged: bool = ["privileged"],
        added_capabilities: List<'a, &'a str> = ["capabilities", "add"],
        dropped_capabilities: List<'a, &'a str> = ["capabilities", "drop"],
        allows_escalation: Option<bool> = ["allowPrivilegeEscalation"],
        has_read_only_root: bool = ["readOnlyRootFilesystem"],
    }
}

impl Container<'_> {
    /// Returns the port that a probe or a hook means. It is 0 if the container has no port of that name.
    pub(crate) fn port_of(self, target: Target<'_>) -> u16 {
        let named = self.ports().find(|port| port.name().is_some() && port.name() == target.port_name());
        named.map_or(target.port_number(), Port::number) as u16
    }
}
