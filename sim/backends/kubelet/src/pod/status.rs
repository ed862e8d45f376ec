//! Reports the status of a pod to the API server, and completes the deletion of a pod whose containers have ended.

use super::container::{Container, Kind, Listed, RELIST};
use super::{Context, Pod};
use crate::api::{Client, INVALID};
use crate::object::{Object, has_ended, timestamp};
use crate::{is_due, view};
use firedrill_binary::orchestration::Runtime;
use serde_json::{Value, json};
use std::time::Duration;

/// A status is also invalid for a moment when a new pod has taken the name. If it stays so, the fault is ours.
const REJECTIONS_MAX: u32 = 20;

#[derive(Clone)]
pub(super) struct Reporter {
    pub(super) client: Client,
    /// The status that was sent last, unless that has failed.
    sent: Option<Summary>,
    /// The time of the list that will show the latest changes of the containers.
    lists_at: Option<Duration>,
    deletes_at: Option<Duration>,
    has_deleted: bool,
    rejections: u32,
}

/// The facts whose change makes a new status necessary.
#[derive(Clone, PartialEq)]
struct Summary {
    phase: &'static str,
    /// The values of [`CONDITIONS`].
    conditions: [bool; 4],
    /// The state of each container, and whether it lets the next one start and is ready.
    containers: Vec<(Listed, [bool; 2])>,
}

const CONDITIONS: [&str; 4] = ["Ready", "ContainersReady", "Initialized", "PodReadyToStartContainers"];

impl Reporter {
    pub(super) fn new(kubelet: usize) -> Reporter {
        Reporter {
            client: Client::new(kubelet),
            sent: None,
            lists_at: None,
            deletes_at: None,
            has_deleted: false,
            rejections: 0,
        }
    }

    /// The kubelet finishes with an ended pod after its next list of containers (`SyncTerminatedPod`).
    fn has_cleaned_up(&mut self, runtime: &mut dyn Runtime) -> bool {
        let at = *self.deletes_at.get_or_insert_with(|| runtime.now() + runtime.jitter(RELIST));
        is_due(runtime, at)
    }

    /// The node controller marks the pods of a silent node as not ready, which the kubelet must take back.
    pub(super) fn compare_with(&mut self, pod: &Value) {
        self.sent.take_if(|sent| sent.conditions[0] != pod.is_ready());
    }
}

impl Pod {
    /// Lets the kubelet see the changes of the containers. Its worker for the pod reads no list while it starts or stops one of them.
    fn list_containers(&mut self, runtime: &mut dyn Runtime) {
        let is_busy = self.is_ending()
            || self.next_start.is_some_and(|at| at > runtime.now())
            || self.containers.iter().any(Container::blocks_pod);
        let has_changed = self.containers.iter().any(|it| it.listing(runtime) != it.listed);
        let lists_at = &mut self.reporter.lists_at;
        // The worker reads the state of a pod that it has ended without waiting for a list.
        let is_listed = match self.slot {
            _ if !has_changed => false,
            None => true,
            Some(_) if is_busy => false,
            Some(_) => {
                let at = *lists_at.get_or_insert_with(|| runtime.now() + runtime.jitter(RELIST));
                is_due(runtime, at)
            }
        };
        if is_listed || is_busy || !has_changed {
            *lists_at = None;
        }
        if is_listed {
            self.containers.iter_mut().for_each(|it| it.list(runtime));
            // The first result of a readiness probe causes a further sync.
            if self.containers.iter().any(|it| it.is_running() && !it.readiness.passes()) {
                self.sources.expire_at(runtime.now() + RELIST);
            }
            runtime.wake_at(runtime.now());
        }
    }

    pub(super) fn report(&mut self, context: &mut Context<'_>) {
        self.list_containers(context.runtime);
        let runtime = &mut *context.runtime;
        let reporter = &mut self.reporter;
        if let Some(reply) = reporter.client.take_reply(runtime).filter(|reply| !reply.is_success()) {
            reporter.sent = None;
            reporter.has_deleted = false;
            reporter.rejections += u32::from(reply.code == INVALID);
            if reporter.rejections >= REJECTIONS_MAX {
                runtime.abort(format!(
                    "the API server rejects the status from Firedrill's kubelet: {}",
                    reply.body["message"].text()
                ));
            }
        }
        // The pod worker reports nothing while it waits for a postStart hook, not even the address.
        let is_blocked = self.containers.iter().any(Container::is_in_post_start);
        if self.is_gone || is_blocked || !self.reporter.client.is_free(runtime) {
            return;
        }
        let pod = &self.object;
        let summary = self.summary();
        let path = || format!("/api/v1/namespaces/{}/pods/{}", pod.namespace(), pod.name());
        if !has_ended(pod) && self.reporter.sent.as_ref() != Some(&summary) {
            let patch = json!({ "metadata": { "uid": pod.uid() }, "status": self.status(&summary, context) });
            self.reporter.client.send(context.runtime, "PATCH", &(path() + "/status"), &patch);
            if self.reporter.sent.as_ref().is_some_and(|sent| sent.containers != summary.containers) {
                self.containers.iter_mut().for_each(|it| it.readiness.trigger());
                // Each such change comes from a sync of the pod, which also updates its volumes.
                self.sources.expire();
            }
            self.reporter.sent = Some(summary);
        } else if pod.is_deleted()
            && self.slot.is_none()
            && self.reporter.has_cleaned_up(runtime)
            && !std::mem::replace(&mut self.reporter.has_deleted, true)
        {
            self.reporter.client.send(
                runtime,
                "DELETE",
                &path(),
                &json!({ "gracePeriodSeconds": 0, "preconditions": { "uid": pod.uid() } }),
            );
        }
    }

    fn summary(&self) -> Summary {
        let pod = view::Pod(&self.object);
        let phase = match self.slot.is_none() && self.is_ending() {
            true if self.of_kind(Kind::Main).all(Container::has_succeeded) => "Succeeded",
            true => "Failed",
            false if self.of_kind(Kind::Main).all(|it| it.listed.has_run()) || pod.phase() == "Running" => {
                "Running"
            }
            false => "Pending",
        };
        let are_ready = self.containers.iter().all(Container::is_ready);
        let is_ready =
            are_ready && pod.readiness_gates().all(|gate| pod.condition(gate.condition()).status() == "True");
        Summary {
            phase,
            conditions: [is_ready, are_ready, self.is_initialized(), self.slot.and(self.address).is_some()],
            containers: self
                .containers
                .iter()
                .map(|it| (it.listed, [it.lets_next_start(), it.is_ready()]))
                .collect(),
        }
    }

    fn status(&self, summary: &Summary, context: &Context<'_>) -> Value {
        let date = context.runtime.date();
        let pod = view::Pod(&self.object);
        let now = timestamp(date + context.runtime.now());
        let condition = |(kind, holds): (&str, bool)| {
            let status = if holds { "True" } else { "False" };
            let before = pod.condition(kind);
            let since = if before.status() == status { before.last_transition() } else { Some(now.as_str()) };
            json!({ "type": kind, "status": status, "lastTransitionTime": since })
        };
        let containers = |are_main: bool| -> Vec<Value> {
            self.containers
                .iter()
                .filter(|it| (it.kind == Kind::Main) == are_main)
                .map(|it| it.status(&self.object, self.is_ending(), date))
                .collect()
        };
        let mut status = json!({
            "phase": summary.phase,
            "conditions": Vec::from_iter(CONDITIONS.into_iter().zip(summary.conditions).map(condition)),
            "hostIP": context.machine.address,
            "hostIPs": [{ "ip": context.machine.address }],
            "startTime": pod.start_time().unwrap_or(&now),
            "initContainerStatuses": containers(false),
            "containerStatuses": containers(true),
        });
        // The kubelet learns the address from its next list of containers, and so not before one of them runs.
        if let Some(ip) = self.address
            && self.containers.iter().any(|it| it.listed.has_run())
        {
            // Older API servers take the directive for an address if there is no list to replace.
            let directive = (!pod.ip().is_empty()).then(|| json!({ "$patch": "replace" }));
            status["podIP"] = json!(ip);
            status["podIPs"] = [json!({ "ip": ip })].into_iter().chain(directive).collect();
        }
        status
    }
}
