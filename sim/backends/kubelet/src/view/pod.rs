//! The fields of a pod and of its status.

use super::{Container, List, Security, Volume, views};
use crate::object::{Object, containers_of};
use serde_json::Value;
use std::time::Duration;

views! {
    Pod {
        generate_name: &'a str = ["metadata", "generateName"],
        labels: &'a Value = ["metadata", "labels"],
        annotations: &'a Value = ["metadata", "annotations"],
        /// Only the pods of a Deployment have it.
        template_hash: Option<&'a str> = ["metadata", "labels", "pod-template-hash"],
        owners: List<'a, Owner<'a>> = ["metadata", "ownerReferences"],
        deletion_grace_period: Option<Duration> = ["metadata", "deletionGracePeriodSeconds"],

        main_containers: List<'a, Container<'a>> = ["spec", "containers"],
        volumes: List<'a, Volume<'a>> = ["spec", "volumes"],
        node_name: Option<&'a str> = ["spec", "nodeName"],
        restart_policy: &'a str = ["spec", "restartPolicy"],
        grace_period: Duration = ["spec", "terminationGracePeriodSeconds"],
        readiness_gates: List<'a, ReadinessGate<'a>> = ["spec", "readinessGates"],
        service_account: &'a str = ["spec", "serviceAccountName"],
        enables_service_links: Option<bool> = ["spec", "enableServiceLinks"],
        security: Security<'a> = ["spec", "securityContext"],
        sysctls: List<'a, Sysctl<'a>> = ["spec", "securityContext", "sysctls"],
        shares_processes: bool = ["spec", "shareProcessNamespace"],
        hostname: Option<&'a str> = ["spec", "hostname"],
        subdomain: Option<&'a str> = ["spec", "subdomain"],
        has_full_hostname: bool = ["spec", "setHostnameAsFQDN"],
        host_aliases: List<'a, HostAlias<'a>> = ["spec", "hostAliases"],
        dns_options: List<'a, DnsOption<'a>> = ["spec", "dnsConfig", "options"],
        dns_searches: List<'a, &'a str> = ["spec", "dnsConfig", "searches"],

        phase: &'a str = ["status", "phase"],
        ip: &'a str = ["status", "podIP"],
        start_time: Option<&'a str> = ["status", "startTime"],
        main_statuses: List<'a, ContainerStatus<'a>> = ["status", "containerStatuses"],
        init_statuses: List<'a, ContainerStatus<'a>> = ["status", "initContainerStatuses"],
    }

    Owner {
        kind_name: &'a str = ["kind"],
        name: &'a str = ["name"],
        uid: &'a str = ["uid"],
    }

    ReadinessGate {
        condition: &'a str = ["conditionType"],
    }

    Sysctl {
        name: &'a str = ["name"],
        value: &'a str = ["value"],
    }

    HostAlias {
        ip: &'a str = ["ip"],
        names: List<'a, &'a str> = ["hostnames"],
    }

    DnsOption {
        name: &'a str = ["name"],
        value: Option<&'a str> = ["value"],
    }

    Condition {
        /// It is `True`, `False` or `Unknown`, and empty if the pod lacks the condition.
        status: &'a str = ["status"],
        message: &'a str = ["message"],
        last_transition: Option<&'a str> = ["lastTransitionTime"],
    }

    ContainerStatus {
        name: &'a str = ["name"],
        /// Only a container that has started has one.
        id: Option<&'a str> = ["containerID"],
        restarts: Option<u64> = ["restartCount"],
        running: Option<&'a Value> = ["state", "running"],
        exit_code: Option<u64> = ["state", "terminated", "exitCode"],
        reason_of_end: &'a str = ["state", "terminated", "reason"],
    }
}

impl<'a> Pod<'a> {
    /// The containers in the order of [`containers_of`], which has the init containers last.
    pub(crate) fn containers(self) -> impl Iterator<Item = Container<'a>> {
        containers_of(self.0).map(Container)
    }

    /// The first owner. Its fields are empty if the pod has none.
    pub(crate) fn owner(self) -> Owner<'a> {
        self.owners().next().unwrap_or(Owner(&Value::Null))
    }

    pub(crate) fn condition(self, kind: &str) -> Condition<'a> {
        Condition(self.0.condition(kind))
    }
}

/// The controllers whose pods the kubelet treats differently.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OwnerKind {
    /// The pod has no owner.
    Absent,
    DaemonSet,
    Job,
    ReplicaSet,
    StatefulSet,
    /// Any other owner, such as the resource of an operator.
    Other,
}

impl Owner<'_> {
    pub(crate) fn kind(self) -> OwnerKind {
        match self.kind_name() {
            "" => OwnerKind::Absent,
            "DaemonSet" => OwnerKind::DaemonSet,
            "Job" => OwnerKind::Job,
            "ReplicaSet" => OwnerKind::ReplicaSet,
            "StatefulSet" => OwnerKind::StatefulSet,
            _ => OwnerKind::Other,
        }
    }
}
