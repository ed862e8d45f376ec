//! Sends requests to the API server, and mirrors its objects. With HTTP/1.0, each reply simply ends with its connection.

use crate::control_plane::GATEWAY;
use crate::object::Object;
use crate::{SECOND, is_due};
use firedrill_binary::orchestration::{Handle, Runtime};
use firedrill_clients::http::wire::{self, HTTP_1_0, head_of};
use serde_json::Value;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// The timeout of the kubelet's heartbeats (`cmd/kubelet/app/server.go`). It applies to all requests here.
const TIMEOUT: Duration = Duration::from_secs(10);
pub(crate) const NOT_FOUND: u16 = 404;
pub(crate) const CONFLICT: u16 = 409;
pub(crate) const INVALID: u16 = 422;

#[derive(Default)]
pub(crate) struct Reply {
    /// It is 0 if no complete reply has come.
    pub(crate) code: u16,
    pub(crate) body: Value,
}

impl Reply {
    pub(crate) fn is_success(&self) -> bool {
        (200..300).contains(&self.code)
    }
}

fn open(runtime: &mut dyn Runtime, from: usize, method: &str, path: &str, body: &Value) -> Handle {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let format =
        if method == "PATCH" { "application/strategic-merge-patch+json" } else { "application/json" };
    let host = GATEWAY.to_string();
    let length = body.len().to_string();
    let headers =
        [("Host", &*host), ("User-Agent", "kubelet"), ("Content-Type", format), ("Content-Length", &length)];
    runtime.send(from, GATEWAY, wire::request(method, path, HTTP_1_0, &headers, &body))
}

/// Sends one request at a time, and pauses after a failure.
#[derive(Clone)]
pub(crate) struct Client {
    from: usize,
    /// The open request, and its deadline.
    open: Option<(Handle, Duration)>,
    free_at: Duration,
}

impl Client {
    pub(crate) fn new(from: usize) -> Client {
        Client { from, open: None, free_at: Duration::ZERO }
    }

    pub(crate) fn is_free(&self, runtime: &mut dyn Runtime) -> bool {
        self.open.is_none() && is_due(runtime, self.free_at)
    }

    pub(crate) fn pause(&mut self, runtime: &dyn Runtime, span: Duration) {
        self.free_at = runtime.now() + span;
    }

    pub(crate) fn send(&mut self, runtime: &mut dyn Runtime, method: &str, path: &str, body: &Value) {
        let deadline = runtime.now() + TIMEOUT;
        self.open = Some((open(runtime, self.from, method, path, body), deadline));
        runtime.wake_at(deadline);
    }

    pub(crate) fn take_reply(&mut self, runtime: &mut dyn Runtime) -> Option<Reply> {
        let (handle, deadline) = self.open?;
        if runtime.transfer(handle).end.is_none() && !is_due(runtime, deadline) {
            return None;
        }
        let bytes = &runtime.transfer(handle).bytes;
        let read = |(code, head): (u16, usize)| match &bytes[head..] {
            b"ok" => Some(Reply { code, body: Value::Null }),
            body => Some(Reply { code, body: serde_json::from_slice(body).ok()? }),
        };
        let reply = head_of(bytes).and_then(read).unwrap_or_default();
        self.close(runtime);
        if !reply.is_success() {
            self.pause(runtime, SECOND);
        }
        Some(reply)
    }

    pub(crate) fn close(&mut self, runtime: &mut dyn Runtime) {
        if let Some((handle, _)) = self.open.take() {
            runtime.close(handle);
        }
    }
}

/// Objects by their UIDs.
pub(crate) type Objects = BTreeMap<String, Rc<Value>>;

/// Lists a collection, and then follows its changes, as a reflector of client-go does.
#[derive(Clone)]
pub(crate) struct Mirror {
    pub(crate) objects: Objects,
    /// The last states of the objects that the latest step has seen deleted.
    pub(crate) deleted: Objects,
    /// The path with its query, which may be empty.
    path: String,
    client: Client,
    watch: Option<Handle>,
}

impl Mirror {
    pub(crate) fn new(from: usize, path: &str, query: &str) -> Mirror {
        let (objects, deleted) = Default::default();
        Mirror { objects, deleted, path: format!("{path}?{query}"), client: Client::new(from), watch: None }
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Value> {
        self.objects.values().map(|object| &**object)
    }

    pub(crate) fn named(&self, namespace: &str, name: &str) -> Option<&Value> {
        self.all().find(|object| object.name() == name && object.namespace() == namespace)
    }

    /// Returns whether an object may have changed.
    pub(crate) fn step(&mut self, runtime: &mut dyn Runtime) -> bool {
        self.deleted.clear();
        let mut has_changed = false;
        if let Some(Reply { body, .. }) = self.client.take_reply(runtime).filter(Reply::is_success) {
            self.objects = body["items"]
                .items()
                .iter()
                .map(|item| (item.uid().to_owned(), Rc::new(item.clone())))
                .collect();
            let path = format!(
                "{}&watch=1&resourceVersion={}",
                self.path,
                body["metadata"]["resourceVersion"].text()
            );
            self.watch = Some(open(runtime, self.client.from, "GET", &path, &Value::Null));
            has_changed = true;
        }
        if let Some(transfer) = self.watch.map(|handle| runtime.transfer(handle)) {
            let complete = memchr::memrchr(b'\n', &transfer.bytes).map_or(0, |at| at + 1);
            // The lines of the reply's head are no JSON, and so are skipped.
            for event in
                transfer.bytes[..complete].split(|byte| *byte == b'\n').flat_map(serde_json::from_slice)
            {
                has_changed |= self.apply(event);
            }
            transfer.bytes.drain(..complete);
            if transfer.end.is_some() {
                self.close(runtime);
                self.client.pause(runtime, SECOND);
            }
        }
        if self.watch.is_none() && self.client.is_free(runtime) {
            self.client.send(runtime, "GET", &self.path, &Value::Null);
        }
        has_changed
    }

    fn apply(&mut self, mut event: Value) -> bool {
        let Some(object) = event.get_mut("object").map(Value::take) else { return false };
        let uid = object.uid().to_owned();
        match event["type"].text() {
            "ADDED" | "MODIFIED" => self.objects.insert(uid, object.into()),
            "DELETED" => self.objects.remove(&uid).and(self.deleted.insert(uid, object.into())),
            _ => return false,
        };
        true
    }

    /// Closes the connections. The next step lists the collection again.
    pub(crate) fn close(&mut self, runtime: &mut dyn Runtime) {
        self.client.close(runtime);
        if let Some(handle) = self.watch.take() {
            runtime.close(handle);
        }
    }
}
