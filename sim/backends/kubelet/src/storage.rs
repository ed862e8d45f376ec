//! Provisions a volume for each claim, whatever its class, and attaches volumes that can move between nodes.

use crate::api::{CONFLICT, Client, Mirror};
use crate::object::Object;
use crate::{KubeletSettings, is_due, view};
use firedrill_binary::orchestration::Runtime;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A volume is taken from a node that does not release it after this time (`ReconcilerMaxWaitForUnmountDuration`).
const FORCED_DETACH: Duration = Duration::from_secs(360);

/// Returns a class whose claims wait for their first pod, as those of local volumes and of most clouds do.
pub fn storage_class(name: &str, is_default: bool) -> Value {
    json!({
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": { "name": name, "annotations": { "storageclass.kubernetes.io/is-default-class": is_default.to_string() } },
        "provisioner": "firedrill/volumes",
        "volumeBindingMode": "WaitForFirstConsumer",
    })
}

#[derive(Clone)]
pub(crate) struct Storage {
    pub(crate) claims: Mirror,
    client: Client,
    /// The UIDs of the claims that have a volume, and that of the claim whose volume is being created.
    served: BTreeSet<String>,
    serving: String,
    attachments: BTreeMap<String, Attachment>,
}

#[derive(Clone)]
struct Attachment {
    node: String,
    /// The UIDs of the pods that have not released the volume.
    users: BTreeSet<String>,
    ready_at: Duration,
    /// The time since which another node has waited for the volume.
    wanted_since: Option<Duration>,
}

impl Storage {
    pub(crate) fn new(from: usize) -> Storage {
        let (served, serving, attachments) = Default::default();
        Storage {
            claims: Mirror::new(from, "/api/v1/persistentvolumeclaims", ""),
            client: Client::new(from),
            served,
            serving,
            attachments,
        }
    }

    pub(crate) fn step(&mut self, runtime: &mut dyn Runtime, settings: &KubeletSettings) {
        self.claims.step(runtime);
        if self.client.take_reply(runtime).is_some_and(|reply| reply.is_success() || reply.code == CONFLICT) {
            self.served.insert(std::mem::take(&mut self.serving));
        }
        // The binder sets this annotation when a claim needs a new volume.
        let is_open = |claim: &&Value| {
            !self.served.contains(claim.uid())
                && claim["metadata"]["annotations"]["volume.kubernetes.io/storage-provisioner"].is_string()
        };
        if let Some(claim) = self.claims.all().find(is_open)
            && self.client.is_free(runtime)
        {
            // A class that binds at once names no node, so the nodes take turns.
            let next_node =
                crate::node_place((self.served.len() % usize::from(settings.nodes)) as u8 + 1, 1).0;
            let node = claim["metadata"]["annotations"]["volume.kubernetes.io/selected-node"]
                .as_str()
                .unwrap_or(&next_node);
            let is_local = settings.attach_time.is_none() && !is_shared(claim);
            claim.uid().clone_into(&mut self.serving);
            self.client.send(
                runtime,
                "POST",
                "/api/v1/persistentvolumes",
                &volume_for(claim, is_local.then_some(node)),
            );
        }
    }

    /// Returns the volume of a claim once a pod can use it, or says what the pod waits for.
    pub(crate) fn attach(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &KubeletSettings,
        pod: &Value,
        name: &str,
    ) -> Result<String, String> {
        let claim =
            self.claims.named(pod.namespace(), name).filter(|claim| claim["status"]["phase"] == "Bound");
        let claim = claim.ok_or_else(|| format!("the claim {name} is not bound"))?;
        let volume = claim["spec"]["volumeName"].text().to_owned();
        let node = view::Pod(pod).node_name().unwrap_or_default();
        let now = runtime.now();
        let Some(time) = settings.attach_time else { return Ok(volume) };
        if is_shared(claim) {
            return Ok(volume);
        }
        let new = || Attachment {
            node: node.to_owned(),
            users: BTreeSet::new(),
            ready_at: now + time,
            wanted_since: None,
        };
        let attachment = self.attachments.entry(volume.clone()).or_insert_with(new);
        if attachment.node != node {
            if !attachment.users.is_empty()
                && !is_due(runtime, *attachment.wanted_since.get_or_insert(now) + FORCED_DETACH)
            {
                return Err(format!("the volume of {name} is still attached to {}", attachment.node));
            }
            *attachment = new();
        }
        attachment.users.insert(pod.uid().to_owned());
        is_due(runtime, attachment.ready_at)
            .then_some(volume)
            .ok_or_else(|| format!("the volume of {name} is being attached"))
    }

    /// Releases the volumes of a node, except for the pods that still use them.
    pub(crate) fn release(&mut self, node: &str, is_used_by: impl Fn(&String) -> bool) {
        self.attachments
            .values_mut()
            .filter(|it| it.node == node)
            .for_each(|it| it.users.retain(&is_used_by));
    }
}

fn is_shared(claim: &Value) -> bool {
    claim["spec"]["accessModes"].items().iter().any(|mode| mode.text().ends_with("Many"))
}

fn volume_for(claim: &Value, node: Option<&str>) -> Value {
    let name = format!("pvc-{}", claim.uid());
    let spec = &claim["spec"];
    let affinity = |node| {
        let term = json!({ "matchExpressions": [{ "key": "kubernetes.io/hostname", "operator": "In", "values": [node] }] });
        json!({ "required": { "nodeSelectorTerms": [term] } })
    };
    json!({
        "metadata": { "name": name },
        "spec": {
            "accessModes": spec["accessModes"],
            "capacity": spec["resources"]["requests"],
            "storageClassName": spec["storageClassName"],
            "claimRef": { "namespace": claim.namespace(), "name": claim.name(), "uid": claim.uid() },
            "hostPath": { "path": format!("/volumes/{name}") },
            "nodeAffinity": node.map(affinity),
        },
    })
}
