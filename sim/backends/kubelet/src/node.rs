//! The kubelet of one node. It registers the node, renews its lease, and runs the pods that the scheduler has bound to it.

use crate::api::{CONFLICT, Client, Mirror, NOT_FOUND};
use crate::cluster::Common;
use crate::control_plane::PROCESSES;
use crate::object::{Object, timestamp};
use crate::pod::{Context, Pod};
use crate::server::Server;
use crate::{KubeletSettings, node_place, standard_labels};
use firedrill_binary::orchestration::Runtime;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

/// The lease lasts 40 s, and is renewed after a quarter of that, with a jitter of 4 % (`pkg/kubelet/kubelet.go`).
const HEARTBEAT: Duration = Duration::from_secs(10);
const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";

/// The resources of every node. They are large, so that requests keep no pod from being scheduled.
pub(crate) fn capacity() -> Value {
    json!({ "cpu": "64", "memory": "512Gi", "ephemeral-storage": "4Ti", "pods": "110" })
}

/// The facts about a node that its pods need.
#[derive(Clone)]
pub(crate) struct Machine {
    /// The index of the kubelet in the layout.
    pub(crate) process: usize,
    pub(crate) name: String,
    pub(crate) address: Ipv4Addr,
    pub(crate) power_losses: u32,
    labels: BTreeMap<String, String>,
    pod_networks: u32,
}

impl Machine {
    /// Returns the next address of the node's range, which is used in turns, as the plug-in `host-local` does.
    pub(crate) fn next_pod_address(&mut self) -> Ipv4Addr {
        self.pod_networks += 1;
        Ipv4Addr::new(10, 244, self.address.octets()[3], (self.pod_networks % 250) as u8 + 1)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Heartbeat {
    Register,
    CreateLease,
    RenewLease,
    PostStatus,
}

#[derive(Clone)]
pub(crate) struct Kubelet {
    machine: Machine,
    client: Client,
    /// The request that is open, or that comes next.
    heartbeat: Heartbeat,
    bound: Mirror,
    server: Server,
    pub(crate) pods: BTreeMap<String, Pod>,
}

impl Kubelet {
    pub(crate) fn new(settings: &KubeletSettings, number: u8) -> Kubelet {
        let (name, _, address) = node_place(number, settings.zones);
        let process = settings.first_process + PROCESSES.len() + usize::from(number - 1);
        let mut labels = standard_labels(number, settings.zones);
        for (key, values) in &settings.node_labels {
            let value = values.iter().cycle().nth(usize::from(number - 1));
            labels.extend(value.map(|value| (key.clone(), value.clone())));
        }
        Kubelet {
            client: Client::new(process),
            heartbeat: Heartbeat::Register,
            bound: Mirror::new(process, "/api/v1/pods", &format!("fieldSelector=spec.nodeName%3D{name}")),
            pods: BTreeMap::new(),
            server: Server::default(),
            machine: Machine { process, name, address, power_losses: 0, labels, pod_networks: 0 },
        }
    }

    pub(crate) fn step(&mut self, runtime: &mut dyn Runtime, common: &mut Common) {
        let state = runtime.state(self.machine.process);
        if std::mem::replace(&mut self.machine.power_losses, state.power_losses) != state.power_losses {
            self.client.close(runtime);
            self.bound.close(runtime);
            self.server.close(runtime);
            self.client = Client::new(self.machine.process);
            self.heartbeat = Heartbeat::Register;
            let context = &mut Context { runtime, common, machine: &mut self.machine };
            std::mem::take(&mut self.pods).into_values().for_each(|mut pod| pod.discard(context));
        }
        if !state.is_running || state.is_paused {
            return;
        }
        self.beat(runtime, common);
        self.server.step(runtime, self.machine.process, (&self.pods, &common.slots));
        let has_changed = self.bound.step(runtime);
        let context = &mut Context { runtime, common, machine: &mut self.machine };
        if has_changed {
            for (uid, object) in &self.bound.objects {
                self.pods.entry(uid.clone()).or_insert_with(|| Pod::new(object.clone(), context));
            }
            for (uid, pod) in &mut self.pods {
                pod.update(
                    self.bound.objects.get(uid).or(self.bound.deleted.get(uid)),
                    !self.bound.objects.contains_key(uid),
                );
            }
        }
        let count = self.pods.len();
        self.pods.retain(|_, pod| pod.step(context));
        if has_changed || self.pods.len() < count {
            common.storage.release(&self.machine.name, |uid| self.pods.contains_key(uid));
            // A pod that waits for one of the volumes may have had its turn in this step already.
            runtime.wake_at(runtime.now());
        }
    }

    fn beat(&mut self, runtime: &mut dyn Runtime, common: &Common) {
        if let Some(reply) = self.client.take_reply(runtime) {
            let is_ready =
                common.nodes.all().find(|node| node.name() == self.machine.name).is_none_or(Object::is_ready);
            self.heartbeat = match (self.heartbeat, reply.is_success() || reply.code == CONFLICT) {
                (Heartbeat::RenewLease, false) if reply.code == NOT_FOUND => Heartbeat::CreateLease,
                (same, false) => {
                    // The connections may be dead, so the kubelet closes them all (`OnHeartbeatFailure`).
                    self.bound.close(runtime);
                    same
                }
                (Heartbeat::Register, true) => Heartbeat::RenewLease,
                (Heartbeat::RenewLease, true) if !is_ready => Heartbeat::PostStatus,
                (_, true) => {
                    let pause = HEARTBEAT + runtime.jitter(HEARTBEAT / 25);
                    self.client.pause(runtime, pause);
                    Heartbeat::RenewLease
                }
            };
        }
        if self.client.is_free(runtime) {
            let (method, path, body) = self.request(&timestamp(runtime.date() + runtime.now()));
            self.client.send(runtime, method, &path, &body);
        }
    }

    fn request(&self, now: &str) -> (&'static str, String, Value) {
        let Machine { name, labels, address, .. } = &self.machine;
        let lease = json!({ "metadata": { "name": name }, "spec": { "holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": now } });
        let condition = |kind: &str, status: &str| {
            json!({
                "type": kind,
                "status": status,
                "reason": "KubeletReady",
                "message": "",
                "lastHeartbeatTime": now,
                "lastTransitionTime": now,
            })
        };
        let status = json!({
            "capacity": capacity(),
            "allocatable": capacity(),
            "addresses": [{ "type": "InternalIP", "address": address }],
            "conditions": [
                condition("Ready", "True"),
                condition("MemoryPressure", "False"),
                condition("DiskPressure", "False"),
                condition("PIDPressure", "False"),
            ],
        });
        match self.heartbeat {
            Heartbeat::Register => (
                "POST",
                "/api/v1/nodes".to_owned(),
                json!({ "metadata": { "name": name, "labels": labels }, "status": status }),
            ),
            Heartbeat::CreateLease => ("POST", LEASES.to_owned(), lease),
            Heartbeat::RenewLease => ("PATCH", format!("{LEASES}/{name}"), lease),
            Heartbeat::PostStatus => {
                ("PATCH", format!("/api/v1/nodes/{name}/status"), json!({ "status": status }))
            }
        }
    }
}
