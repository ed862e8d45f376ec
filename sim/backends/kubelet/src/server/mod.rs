//! Answers the requests that the API server passes on to a kubelet: `logs`, and `exec` over `spdy` or a `websocket`.

mod exec;
mod logs;
mod request;
mod spdy;
mod websocket;

use crate::pod::Pod;
use crate::tls::Tls;
use firedrill_binary::orchestration::{Handle, Runtime};
use request::Request;
use std::collections::BTreeMap;

/// The API server assumes this port if a node names none.
const PORT: u16 = 10250;

/// The pods of a kubelet, and the slots of all.
type Pods<'a> = (&'a BTreeMap<String, Pod>, &'a [crate::Slot]);

#[derive(Clone, Default)]
pub(crate) struct Server {
    listener: Option<Handle>,
    sessions: Vec<Session>,
}

#[derive(Clone)]
struct Session {
    connection: Handle,
    tls: Tls,
    input: Vec<u8>,
    stage: Stage,
}

#[derive(Clone)]
enum Stage {
    AwaitsRequest,
    Logs(logs::Logs),
    Exec(exec::Exec),
    Answered,
    /// Only our direction has ended, because a reset could destroy the end of the answer.
    AwaitsClose,
}

/// The reason why a request is not served.
enum Refusal {
    /// The real kubelet refuses it too.
    Invalid(String),
    NotSimulated(&'static str),
}

impl Server {
    pub(crate) fn step(&mut self, runtime: &mut dyn Runtime, kubelet: usize, pods: Pods<'_>) {
        let listener = *self.listener.get_or_insert_with(|| runtime.listen(kubelet, PORT));
        while let Some(connection) = runtime.accept(listener) {
            let tls = Tls::new(connection, true);
            self.sessions.push(Session { connection, tls, input: Vec::new(), stage: Stage::AwaitsRequest });
        }
        self.sessions.retain_mut(|session| session.step(runtime, pods));
    }

    pub(crate) fn close(&mut self, runtime: &mut dyn Runtime) {
        if let Some(listener) = self.listener.take() {
            runtime.close(listener);
        }
        self.sessions.drain(..).for_each(|session| runtime.close(session.connection));
    }
}

impl Session {
    /// Returns false when the session has ended. A command goes on without its client, as in containerd.
    fn step(&mut self, runtime: &mut dyn Runtime, pods: Pods<'_>) -> bool {
        let is_open = self.tls.receive(runtime, &mut self.input).is_ok()
            && runtime.transfer(self.connection).end.is_none();
        let mut output = Vec::new();
        if matches!(self.stage, Stage::AwaitsRequest)
            && let Some(request) = Request::take(&mut self.input)
        {
            self.stage = begin(runtime, &request, pods, &mut output).unwrap_or_else(|refusal| {
                output = refusal.reply(runtime);
                Stage::Answered
            });
        }
        let has_ended = match &mut self.stage {
            Stage::Logs(logs) => logs.step(runtime, &mut output),
            Stage::Exec(exec) => exec.step(runtime, is_open.then_some(&mut self.input), &mut output),
            Stage::AwaitsRequest | Stage::Answered | Stage::AwaitsClose => false,
        };
        if has_ended {
            self.stage = Stage::Answered;
        }
        if is_open {
            self.tls.send(runtime, &output);
            if matches!(self.stage, Stage::Answered) && runtime.end_input(self.connection) {
                self.stage = Stage::AwaitsClose;
            }
        } else if !matches!(self.stage, Stage::Exec(_)) {
            runtime.close(self.connection);
            return false;
        }
        true
    }
}

fn begin(
    runtime: &mut dyn Runtime,
    request: &Request,
    (pods, slots): Pods<'_>,
    output: &mut Vec<u8>,
) -> Result<Stage, Refusal> {
    let parts: Vec<&str> = request.path.split('/').collect();
    let ["", verb @ ("exec" | "containerLogs"), namespace, name, container] = parts[..] else {
        return Err(Refusal::NotSimulated("a request to a kubelet other than `exec` and `logs`"));
    };
    let (node, starts) = pods
        .values()
        .find_map(|pod| pod.started_container(slots, namespace, name, container))
        .ok_or_else(|| {
            Refusal::Invalid(format!(
                "the container {container} of the pod {name} has not started, or is gone"
            ))
        })?;
    match verb {
        "exec" => exec::Exec::begin(runtime, request, node, output).map(Stage::Exec),
        _ => logs::Logs::begin(runtime, request, (node, starts), output).map(Stage::Logs),
    }
}

impl Refusal {
    fn reply(self, runtime: &mut dyn Runtime) -> Vec<u8> {
        let text = match self {
            Refusal::Invalid(text) => text,
            Refusal::NotSimulated(what) => {
                let text = format!("{what} is not simulated: leave it out");
                runtime.abort(text.clone());
                text
            }
        };
        format!(
            "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{text}",
            text.len()
        )
        .into()
    }
}
