//! Runs a command for `kubectl exec`, with version 4 of Kubernetes' protocol for remote commands. The API server translates version 5.

use super::spdy::Spdy;
use super::websocket::WebSocket;
use super::{Refusal, Request};
use firedrill_binary::Exit;
use firedrill_binary::orchestration::{Handle, Runtime};
use serde_json::{Value, json};

const PROTOCOL: &str = "v4.channel.k8s.io";
/// The numbers of the channels.
pub(super) const INPUT: u8 = 0;
const OUTPUT: u8 = 1;
const ERRORS: u8 = 2;
const STATUS: u8 = 3;
const FRAME_MAX: usize = 32 << 10;

/// The standard input that has arrived.
#[derive(Clone, Default)]
pub(super) struct Input {
    pub(super) bytes: Vec<u8>,
    pub(super) has_ended: bool,
}

#[derive(Clone)]
enum Framing {
    Spdy(Spdy),
    WebSocket(WebSocket),
}

#[derive(Clone)]
pub(super) struct Exec {
    node: usize,
    words: Vec<String>,
    channels: Vec<u8>,
    framing: Framing,
    input: Input,
    command: Option<Handle>,
}

impl Exec {
    pub(super) fn begin(
        runtime: &dyn Runtime,
        request: &Request,
        node: usize,
        output: &mut Vec<u8>,
    ) -> Result<Exec, Refusal> {
        let wanted = [("input", INPUT), ("output", OUTPUT), ("error", ERRORS)]
            .into_iter()
            .filter(|(name, _)| request.flag(name));
        let channels: Vec<u8> = [STATUS].into_iter().chain(wanted.map(|(_, channel)| channel)).collect();
        let (framing, upgrade, versions) = match request.header("Sec-WebSocket-Key").next() {
            Some(key) => {
                (Framing::WebSocket(WebSocket::default()), WebSocket::upgrade(key), "Sec-WebSocket-Protocol")
            }
            None => (Framing::Spdy(Spdy::new(&channels)), "SPDY/3.1".to_owned(), "X-Stream-Protocol-Version"),
        };
        if request.flag("tty") {
            return Err(Refusal::NotSimulated("`exec` with a terminal"));
        } else if request.header(versions).all(|offered| offered != PROTOCOL) {
            return Err(Refusal::NotSimulated("`exec` without the protocol v4.channel.k8s.io"));
        } else if !runtime.state(node).is_running {
            return Err(Refusal::Invalid("the container is not running".to_owned()));
        }
        output.extend(format!("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: {upgrade}\r\n{versions}: {PROTOCOL}\r\n\r\n").bytes());
        let input = Input { bytes: Vec::new(), has_ended: !channels.contains(&INPUT) };
        Ok(Exec {
            node,
            words: request.values("command").map(str::to_owned).collect(),
            channels,
            framing,
            input,
            command: None,
        })
    }

    /// Returns whether the command has ended. `frames` is `None` when the client is gone.
    pub(super) fn step(
        &mut self,
        runtime: &mut dyn Runtime,
        frames: Option<&mut Vec<u8>>,
        output: &mut Vec<u8>,
    ) -> bool {
        match (&mut self.framing, frames) {
            (_, None) if self.command.is_none() => return true,
            (_, None) => self.input.has_ended = true,
            (Framing::Spdy(spdy), Some(frames)) => spdy.read(frames, &mut self.input, output),
            (Framing::WebSocket(socket), Some(frames)) => socket.read(frames, &mut self.input, output),
        }
        if matches!(&self.framing, Framing::Spdy(spdy) if !spdy.has_all_streams()) {
            return false;
        }
        let command =
            *self.command.get_or_insert_with(|| runtime.exec_attached(self.node, self.words.clone()));
        if !self.input.bytes.is_empty() {
            runtime.write(command, &std::mem::take(&mut self.input.bytes));
        }
        if self.input.has_ended {
            runtime.end_input(command);
        }
        let killed = (!runtime.state(self.node).is_running).then_some(Exit::Signal(9));
        let transfer = runtime.transfer(command);
        self.write(OUTPUT, &std::mem::take(&mut transfer.bytes), output);
        self.write(ERRORS, &std::mem::take(&mut transfer.errors), output);
        let status = match (transfer.exit.or(killed), &transfer.end) {
            (Some(exit), _) => status_of(exit),
            (None, Some(Err(why))) => {
                json!({ "status": "Failure", "reason": "InternalError", "message": why })
            }
            _ => return false,
        };
        runtime.close(command);
        self.write(STATUS, status.to_string().as_bytes(), output);
        match &self.framing {
            Framing::Spdy(spdy) => spdy.end(output),
            Framing::WebSocket(_) => WebSocket::end(output),
        }
        true
    }

    fn write(&self, channel: u8, bytes: &[u8], output: &mut Vec<u8>) {
        if !self.channels.contains(&channel) {
            return;
        }
        for part in bytes.chunks(FRAME_MAX) {
            match &self.framing {
                Framing::Spdy(spdy) => spdy.write(channel, part, output),
                Framing::WebSocket(_) => WebSocket::write(channel, part, output),
            }
        }
    }
}

fn status_of(exit: Exit) -> Value {
    match crate::exit_code(exit) {
        0 => json!({ "metadata": {}, "status": "Success" }),
        code => json!({
            "status": "Failure",
            "reason": "NonZeroExitCode",
            "message": format!("the command has ended with exit code {code}"),
            "details": { "causes": [{ "reason": "ExitCode", "message": code.to_string() }] },
        }),
    }
}
