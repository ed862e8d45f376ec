//! Starts agents and speaks with them. An agent is this program in a container of its own, or in the network of a project's container.
//! It reads one JSON line for each order, and ends with its input.

mod names;
mod neighbours;
mod serve;

pub use serve::serve;

use crate::docker::api::{ANSWER_WITHIN, Api, Stream, frame, text};
use crate::docker::harmless::{NDOTS, NO_DNS_SERVER};
use crate::docker::leftovers::{OBSERVER_LABEL, RUN_LABEL};
use crate::docker::{AGENT_COMMAND, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::Write;
use std::net::{Ipv4Addr, Shutdown};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The folder of the program and its libraries in an agent's container.
const HOME: &str = "/firedrill-agent";
/// The observer sees the copies of the mounted files here.
const COPIES: &str = "/firedrill-copies";

#[derive(Serialize, Deserialize)]
pub(crate) enum Order {
    Connect(u64, String, u16),
    Send(u64, Bytes),
    Close(u64),
    /// From now on, packets to exactly these addresses are lost.
    Block(BTreeSet<Ipv4Addr>),
    ListPorts,
    /// Empties the folder of the copies, in which containers may have written as other users.
    RemoveCopies,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Reply {
    Connected(u64, Ipv4Addr),
    Received(u64, Bytes),
    Closed(u64, End),
    Done(Result<()>),
    /// The TCP ports at which other machines can connect.
    Ports(BTreeSet<u16>),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum End {
    Orderly,
    UnknownName,
    Errno(i32),
}

/// Each byte is one character, which keeps the text of protocols short in JSON.
#[derive(Serialize, Deserialize)]
pub(crate) struct Bytes(String);

impl Bytes {
    pub(crate) fn new(bytes: &[u8]) -> Bytes {
        Bytes(bytes.iter().copied().map(char::from).collect())
    }

    pub(crate) fn to_vec(&self) -> Vec<u8> {
        self.0.chars().map(|letter| letter as u8).collect()
    }
}

/// The place in which an agent runs.
pub(crate) enum Place<'a> {
    /// It has the folder of the copies, and joins the networks when they exist.
    Observer(&'a Path),
    Client(&'a [String]),
    /// It shares the network of the container with this id.
    Beside(&'a str),
}

/// Starts the agents of one run. They use an image of the project with our program mounted, so no image is pulled or built.
#[derive(Clone)]
pub(crate) struct Launcher {
    api: Api,
    run: String,
    image: String,
    command: Vec<String>,
    mounts: Vec<Value>,
}

pub(crate) struct Agent {
    pub(crate) id: String,
    orders: UnixStream,
}

pub(crate) struct Replies {
    stream: Stream,
    input: Vec<u8>,
    errors: Vec<u8>,
}

/// Returns the libraries of a program by the names under which it seeks them. A static program has none.
fn libraries_of(program: &Path) -> Vec<(String, PathBuf)> {
    let listed = Command::new(program)
        .arg("--version")
        .env("LD_TRACE_LOADED_OBJECTS", "1")
        .env_remove("LD_PRELOAD")
        .output();
    let listed =
        String::from_utf8_lossy(&listed.map(|output| output.stdout).unwrap_or_default()).into_owned();
    let library = |line: &str| {
        let (names, _) = line.trim().rsplit_once(" (0x")?;
        let (name, path) = names.split_once(" => ").unwrap_or((names, names));
        Some((name.rsplit('/').next()?.to_owned(), PathBuf::from(path)))
            .filter(|(_, path)| path.is_absolute())
    };
    listed.lines().filter_map(library).collect()
}

fn bind(source: &Path, target: &str, is_read_only: bool) -> Value {
    json!({ "Type": "bind", "Source": source.to_string_lossy(), "Target": target, "ReadOnly": is_read_only })
}

impl Launcher {
    pub(crate) fn new(api: &Api, run: &str, image: &str, program: &Path) -> Launcher {
        let mut files = libraries_of(program);
        let loader = files.iter().find(|(name, _)| name.starts_with("ld-"));
        let loader =
            loader.map(|(name, _)| [format!("{HOME}/{name}"), "--library-path".to_owned(), HOME.to_owned()]);
        let command = loader
            .into_iter()
            .flatten()
            .chain([format!("{HOME}/firedrill"), AGENT_COMMAND.to_owned()])
            .collect();
        files.push(("firedrill".to_owned(), program.to_owned()));
        let mounts = files.iter().map(|(name, path)| bind(path, &format!("{HOME}/{name}"), true)).collect();
        Launcher { api: api.clone(), run: run.to_owned(), image: image.to_owned(), command, mounts }
    }

    pub(crate) fn start(&self, place: &Place<'_>) -> Result<(Agent, Replies)> {
        let mut labels = json!({ RUN_LABEL: self.run });
        let mut mounts = self.mounts.clone();
        let (network, capabilities) = match place {
            Place::Observer(copies) => {
                labels[OBSERVER_LABEL] = "true".into();
                mounts.push(bind(copies, COPIES, false));
                ("none".to_owned(), vec!["DAC_OVERRIDE", "FOWNER"])
            }
            Place::Client(networks) => {
                (networks.first().map_or("none", String::as_str).to_owned(), vec!["NET_ADMIN"])
            }
            Place::Beside(container) => (format!("container:{container}"), vec!["NET_ADMIN"]),
        };
        let mut host = json!({
            "NetworkMode": network, "Mounts": mounts, "AutoRemove": true, "CapDrop": ["ALL"], "CapAdd": capabilities,
            "SecurityOpt": ["label=disable"], "LogConfig": { "Type": "none" },
        });
        if !matches!(place, Place::Beside(_)) {
            host["Dns"] = json!([NO_DNS_SERVER]);
            host["DnsOptions"] = json!([NDOTS]);
        }
        let description = json!({
            "Image": self.image, "Entrypoint": self.command, "User": "0", "Env": ["LD_PRELOAD="], "Labels": labels, "HostConfig": host,
            "Healthcheck": { "Test": ["NONE"] }, "OpenStdin": true, "StdinOnce": true, "AttachStdin": true,
        });
        let id = text(&self.api.call("POST", "/containers/create", &description)?["Id"]).to_owned();
        if let Place::Client([_, others @ ..]) = place {
            others.iter().try_for_each(|network| self.connect(&id, network))?;
        }
        let stream = self.api.open(
            "POST",
            &format!("/containers/{id}/attach?stream=1&stdin=1&stdout=1&stderr=1"),
            &Value::Null,
        )?;
        let agent = Agent { orders: stream.get_ref().try_clone().map_err(|error| error.to_string())?, id };
        self.api.post(&format!("/containers/{}/start", agent.id))?;
        let mut replies = Replies { stream, input: Vec::new(), errors: Vec::new() };
        let limit = |time| agent.orders.set_read_timeout(time).map_err(|error| error.to_string());
        limit(Some(ANSWER_WITHIN))?;
        agent.send(&Order::ListPorts);
        replies.next()?;
        // The other agents may have nothing to say for a whole run.
        limit(matches!(place, Place::Beside(_)).then_some(ANSWER_WITHIN))?;
        Ok((agent, replies))
    }

    pub(crate) fn connect(&self, agent: &str, network: &str) -> Result<()> {
        self.api
            .call("POST", &format!("/networks/{network}/connect"), &json!({ "Container": agent }))
            .map(drop)
    }

    /// Moves the observer from no network into those of the project.
    pub(crate) fn admit(&self, observer: &Agent, networks: &[String]) -> Result<()> {
        self.api.call("POST", "/networks/none/disconnect", &json!({ "Container": observer.id }))?;
        networks.iter().try_for_each(|network| self.connect(&observer.id, network))
    }
}

impl Agent {
    /// The end of an agent shows in its replies.
    pub(crate) fn send(&self, order: &Order) {
        let line = serde_json::to_string(order).expect("an order is plain data") + "\n";
        let _ = (&self.orders).write_all(line.as_bytes());
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        let _ = self.orders.shutdown(Shutdown::Both);
    }
}

impl Replies {
    pub(crate) fn next(&mut self) -> Result<Reply> {
        loop {
            if let Some(end) = self.input.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.input.drain(..=end).collect();
                return serde_json::from_slice(&line)
                    .map_err(|error| format!("Firedrill's agent in Docker is garbled: {error}"));
            }
            match frame(&mut self.stream) {
                Some((true, bytes)) => self.errors.extend(bytes),
                Some((false, bytes)) => self.input.extend(bytes),
                None => {
                    let ended = format!(
                        "Firedrill's agent in Docker has exited: {}",
                        String::from_utf8_lossy(&self.errors)
                    );
                    return Err(ended.trim_end().trim_end_matches(':').to_owned());
                }
            }
        }
    }
}
