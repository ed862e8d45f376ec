//! Fetches the ConfigMaps, Secrets and tokens of one pod when they are first needed, and again from time to time.

use crate::api::{Client, NOT_FOUND};
use crate::object::{Object, data_of};
use crate::{is_due, view};
use firedrill_binary::orchestration::Runtime;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

pub(super) const FETCHING: &str = "the kubelet has not got its ConfigMaps, Secrets and tokens yet";

/// The kubelet updates the volumes of a pod this often (`syncFrequency`), with a jitter of a half.
const SYNC: Duration = Duration::from_secs(60);
/// The pause before a missing object is sought again.
const RETRY: Duration = Duration::from_secs(4);

#[derive(Clone)]
pub(super) struct Sources {
    pub(super) client: Client,
    namespace: String,
    entries: Vec<Entry>,
    /// The entry that the open request is for.
    requested: usize,
    /// The time of a further sync of the pod.
    syncs_at: Option<Duration>,
}

#[derive(Clone)]
struct Entry {
    path: String,
    /// The body of a request for a token, or else null.
    request: Value,
    /// It is null if the object does not exist.
    reply: Option<Value>,
    is_required: bool,
    expires_at: Duration,
}

impl Sources {
    pub(super) fn new(kubelet: usize, pod: &Value) -> Sources {
        Sources {
            client: Client::new(kubelet),
            namespace: pod.namespace().to_owned(),
            entries: Vec::new(),
            requested: 0,
            syncs_at: None,
        }
    }

    fn get(&mut self, path: String, request: Value, is_required: bool) -> Result<&Value, String> {
        let at = self.entries.iter().position(|it| it.path == path && it.request == request).unwrap_or_else(
            || {
                self.entries.push(Entry {
                    path,
                    request,
                    reply: None,
                    is_required,
                    expires_at: Duration::ZERO,
                });
                self.entries.len() - 1
            },
        );
        self.entries[at].reply.as_ref().ok_or_else(|| FETCHING.to_owned())
    }

    /// Returns the values of the `ConfigMap` or `Secret` that a pod refers to. An optional one that is missing has none.
    pub(super) fn data(
        &mut self,
        kind: &str,
        reference: view::Reference<'_>,
    ) -> Result<BTreeMap<String, Vec<u8>>, String> {
        let name = reference.secret_name().unwrap_or(reference.name());
        let is_required = !reference.is_optional();
        match self.get(format!("{}s/{name}", kind.to_lowercase()), Value::Null, is_required)? {
            Value::Null if is_required => {
                Err(format!("the {kind} {name} does not exist. Add it to the manifests"))
            }
            object => Ok(data_of(object)),
        }
    }

    /// Returns one value of such an object, or `None` if it is optional and missing.
    pub(super) fn value(
        &mut self,
        kind: &str,
        reference: view::Reference<'_>,
        key: &str,
    ) -> Result<Option<Vec<u8>>, String> {
        match self.data(kind, reference)?.remove(key) {
            None if !reference.is_optional() => Err(format!("a {kind} lacks the key {key}")),
            value => Ok(value),
        }
    }

    pub(super) fn token(&mut self, pod: &Value, projection: view::Token<'_>) -> Result<Vec<u8>, String> {
        let account = view::Pod(pod).service_account();
        let request = json!({ "spec": {
            "audiences": Vec::from_iter(projection.audience()),
            "expirationSeconds": projection.expiration_seconds(),
            "boundObjectRef": { "apiVersion": "v1", "kind": "Pod", "name": pod.name(), "uid": pod.uid() },
        } });
        let token =
            self.get(format!("serviceaccounts/{account}/token"), request, true)?["status"]["token"].as_str();
        token
            .map(Vec::from)
            .ok_or_else(|| format!("the ServiceAccount {account} does not exist. Add it to the manifests"))
    }

    /// Fetches the ConfigMaps and Secrets again, as each sync of a pod sees their present state. Until then the old ones serve.
    pub(super) fn expire(&mut self) {
        self.entries
            .iter_mut()
            .filter(|it| it.request.is_null())
            .for_each(|it| it.expires_at = Duration::ZERO);
    }

    pub(super) fn expire_at(&mut self, time: Duration) {
        self.syncs_at = Some(time);
    }

    /// Returns whether a reply has come.
    pub(super) fn receive(&mut self, runtime: &mut dyn Runtime) -> bool {
        let Some(reply) = self.client.take_reply(runtime) else { return false };
        let entry = &mut self.entries[self.requested];
        if !reply.is_success() && reply.code != NOT_FOUND {
            entry.expires_at = runtime.now() + RETRY;
            return false;
        }
        let lifetime = match entry.request["spec"]["expirationSeconds"].seconds() {
            _ if reply.code == NOT_FOUND && entry.is_required => RETRY,
            // A token is renewed after 80 % of its time (`pkg/kubelet/token/token_manager.go`).
            Some(validity) => validity * 4 / 5,
            None => SYNC + runtime.jitter(SYNC / 2),
        };
        entry.expires_at = runtime.now() + lifetime;
        entry.reply = Some(if reply.is_success() { reply.body } else { Value::Null });
        self.client.pause(runtime, Duration::ZERO);
        true
    }

    pub(super) fn request(&mut self, runtime: &mut dyn Runtime) {
        if self.syncs_at.take_if(|at| is_due(runtime, *at)).is_some() {
            self.expire();
        }
        if let Some(at) = self.entries.iter().position(|entry| is_due(runtime, entry.expires_at))
            && self.client.is_free(runtime)
        {
            let Entry { path, request, .. } = &self.entries[at];
            self.client.send(
                runtime,
                if request.is_null() { "GET" } else { "POST" },
                &format!("/api/v1/namespaces/{}/{path}", self.namespace),
                request,
            );
            self.requested = at;
        }
    }
}
