//! Carries out the action of a probe or a hook: a command, an HTTP request, a call of gRPC, a connection or a sleep.

use super::environment::expand;
use super::grpc;
use super::http::Get;
use crate::object::Object;
use crate::tls::Tls;
use crate::{is_due, view};
use firedrill_binary::orchestration::{Handle, Runtime};
use firedrill_clients::http::wire::head_of;
use serde_json::Value;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

const TIMED_OUT: &str = "it has timed out";
/// The kubelet waits this much longer than a probe's timeout for the runtime (`runtimeRequestTimeout`, in `ExecSync` of cri-client).
const RUNTIME_TIMEOUT: Duration = Duration::from_secs(120);
/// The pause between two looks at the output of a command that has left children behind.
const OUTPUT_PAUSE: Duration = Duration::from_millis(100);

/// The reason why a probe or a hook has not succeeded.
#[derive(Clone)]
pub(super) enum Failure {
    /// The runtime could not start the command.
    NotStarted(String),
    Failed(String),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::NotStarted(why) => write!(f, "it cannot run: {why}"),
            Failure::Failed(why) => f.write_str(why),
        }
    }
}

/// The pod in which actions run, and the kubelet from which their connections come.
pub(super) struct Place<'a> {
    pub(super) runtime: &'a mut dyn Runtime,
    pub(super) pod: &'a Value,
    pub(super) address: Ipv4Addr,
    pub(super) kubelet: usize,
}

#[derive(Clone)]
pub(super) struct Handler {
    action: Action,
    deadline: Duration,
    /// A hook accepts any HTTP status, and its command goes on when the kubelet stops waiting.
    is_hook: bool,
    /// The command of a probe was killed at its timeout.
    is_killed: bool,
}

#[derive(Clone)]
enum Action {
    Command(Handle),
    /// With HTTPS, it has its session and the decrypted reply.
    Request(Handle, Get, Option<(Tls, Vec<u8>)>),
    Grpc(Handle),
    Connection(Handle),
    Sleep(Duration),
}

impl Action {
    fn begin(
        place: &mut Place<'_>,
        node: usize,
        container: view::Container<'_>,
        action: view::Action<'_>,
        words: Vec<String>,
    ) -> Action {
        let Some(target) = action.http_get().or(action.tcp_socket()).or(action.grpc()) else {
            return match action.sleep() {
                Some(span) => Action::Sleep(place.runtime.now() + span),
                None => Action::Command(place.runtime.exec(node, words)),
            };
        };
        let to = SocketAddrV4::new(place.address, container.port_of(target));
        let mut send = |bytes| place.runtime.send(place.kubelet, to, bytes);
        match target.scheme() {
            "HTTP" | "HTTPS" => Action::request(place, Get::new(target, to)),
            _ if action.grpc().is_some() => {
                Action::Grpc(send(grpc::request(&to.to_string(), target.service())))
            }
            _ => Action::Connection(send(Vec::new())),
        }
    }

    fn request(place: &mut Place<'_>, get: Get) -> Action {
        if !get.is_secure {
            return Action::Request(place.runtime.send(place.kubelet, get.to, get.bytes()), get, None);
        }
        let handle = place.runtime.send(place.kubelet, get.to, Vec::new());
        let mut tls = Tls::new(handle, false);
        tls.send(place.runtime, &get.bytes());
        Action::Request(handle, get, Some((tls, Vec::new())))
    }

    fn handle(&self) -> Option<Handle> {
        match self {
            Action::Command(it) | Action::Request(it, ..) | Action::Grpc(it) | Action::Connection(it) => {
                Some(*it)
            }
            Action::Sleep(_) => None,
        }
    }
}

impl Handler {
    pub(super) fn of_hook(
        place: &mut Place<'_>,
        node: usize,
        container: view::Container<'_>,
        hook: view::Action<'_>,
        deadline: Duration,
    ) -> Handler {
        Handler {
            action: Action::begin(place, node, container, hook, hook.command().map(str::to_owned).collect()),
            deadline,
            is_hook: true,
            is_killed: false,
        }
    }

    /// The command of a probe can use only the variables that have a plain value (`ExpandContainerCommandOnlyStatic`).
    pub(super) fn of_probe(
        place: &mut Place<'_>,
        node: usize,
        container: view::Container<'_>,
        probe: view::Probe<'_>,
    ) -> Handler {
        let plain = container.variables().map(|it| (it.name().to_owned(), it.value().to_owned())).collect();
        let words = probe.action().command().map(|word| expand(word, &plain)).collect();
        let action = Action::begin(place, node, container, probe.action(), words);
        let patience = if matches!(action, Action::Command(_)) { RUNTIME_TIMEOUT } else { Duration::ZERO };
        let deadline = place.runtime.now() + probe.timeout() + patience;
        Handler { action, deadline, is_hook: false, is_killed: false }
    }

    /// Begins a handler unless one is open, and returns its result once it has one. Only a hook that is late stays open then.
    pub(super) fn poll(
        open: &mut Option<Handler>,
        place: &mut Place<'_>,
        begin: impl FnOnce(&mut Place<'_>) -> Handler,
    ) -> Option<Result<(), Failure>> {
        let handler = open.get_or_insert_with(|| begin(place));
        let result = if handler.awaits_output(place.runtime) { None } else { handler.result(place) };
        if result.is_none() && !is_due(place.runtime, handler.deadline) {
            return None;
        }
        open.take_if(|it| result.is_some() || !it.is_hook)
            .into_iter()
            .for_each(|handler| handler.close(place.runtime));
        Some(result.unwrap_or_else(|| Err(Failure::Failed(TIMED_OUT.to_owned()))))
    }

    /// containerd kills only the first process of a late probe. It answers for a probe or a hook only when all children have closed
    /// the command's output (`execInternal` and `drainExecSyncIO`).
    fn awaits_output(&mut self, runtime: &mut dyn Runtime) -> bool {
        let Action::Command(handle) = self.action else { return false };
        let has_ended = runtime.transfer(handle).end.is_some();
        if !self.is_hook && !self.is_killed && !has_ended && is_due(runtime, self.deadline - RUNTIME_TIMEOUT)
        {
            runtime.kill_command(handle);
            self.is_killed = true;
        }
        let waits = (has_ended || self.is_killed) && runtime.has_open_output(handle);
        if waits {
            runtime.wake_at(runtime.now() + OUTPUT_PAUSE);
        }
        waits
    }

    fn result(&mut self, place: &mut Place<'_>) -> Option<Result<(), Failure>> {
        if let Action::Command(handle) = self.action
            && !self.is_killed
            && !place.runtime.transfer(handle).has_begun
        {
            return Some(place.runtime.transfer(handle).end.clone()?.map_err(Failure::NotStarted));
        }
        Some(self.answer(place)?.map_err(Failure::Failed))
    }

    fn answer(&mut self, place: &mut Place<'_>) -> Option<Result<(), String>> {
        match &self.action {
            Action::Command(_) if self.is_killed => return Some(Err(TIMED_OUT.to_owned())),
            Action::Sleep(until) => return is_due(place.runtime, *until).then_some(Ok(())),
            Action::Request(..) => return self.http_answer(place),
            _ => {}
        }
        let transfer = place.runtime.transfer(self.action.handle()?);
        match &self.action {
            Action::Grpc(_) => grpc::result(&transfer.bytes)
                .or_else(|| Some(transfer.end.clone()?.and(Err("no gRPC reply".to_owned())))),
            Action::Connection(_) if transfer.has_begun => Some(Ok(())),
            _ => Some(transfer.end.clone()?.map_err(|why| {
                match String::from_utf8_lossy(&transfer.bytes).trim_end().lines().last() {
                    Some(line) => format!("{why}: {line}"),
                    None => why,
                }
            })),
        }
    }

    /// A redirect replaces the request with the next one, under the same deadline.
    fn http_answer(&mut self, place: &mut Place<'_>) -> Option<Result<(), String>> {
        let Action::Request(handle, get, session) = &mut self.action else { return None };
        if let Some((tls, reply)) = session
            && let Err(why) = tls.receive(place.runtime, reply)
        {
            // The real kubelet has older versions too, and repeats a hook without TLS.
            let pod = place.pod.name();
            place.runtime.abort(format!(
                "in a probe or a hook of the pod {pod} with `scheme: HTTPS`, {why}. Check its scheme, or use `exec`"
            ));
            return Some(Err(why));
        }
        let transfer = place.runtime.transfer(*handle);
        let reply = session.as_ref().map_or(&transfer.bytes, |(_, decrypted)| decrypted);
        let Some((status, length)) = head_of(reply) else {
            return Some(transfer.end.clone()?.and(Err("no HTTP reply".to_owned())));
        };
        match get.redirected(status, &String::from_utf8_lossy(&reply[..length])) {
            Ok(Some(next)) => {
                place.runtime.close(*handle);
                self.action = Action::request(place, next);
                self.http_answer(place)
            }
            Ok(None) if self.is_hook || (200..400).contains(&status) => Some(Ok(())),
            Ok(None) => Some(Err(format!("HTTP status {status}"))),
            Err(why) => Some(Err(why)),
        }
    }

    pub(super) fn close(self, runtime: &mut dyn Runtime) {
        if let Some(handle) = self.action.handle() {
            runtime.close(handle);
        }
    }
}
