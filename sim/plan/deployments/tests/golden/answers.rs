//! Gives the answers of a start a form in JSON. The types of the product have none, because nothing else stores them.

use firedrill_binary::{ContainerState, Exit, Running};
use firedrill_clients::{Cause, Failure, Reply, Role, TlsProblem};
use firedrill_containers::images::{Entry, Image, Kind};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The parts of an image that the discovery reads. Its files and its digest differ with each build.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ImageDefaults {
    entrypoint: Vec<String>,
    command: Vec<String>,
    environment: BTreeMap<String, String>,
    volumes: Vec<String>,
    stop_signal: String,
}

impl From<&Image> for ImageDefaults {
    fn from(image: &Image) -> ImageDefaults {
        let firedrill_containers::images::Config {
            entrypoint,
            command,
            environment,
            volumes,
            stop_signal,
            ..
        } = image.config.clone();
        ImageDefaults { entrypoint, command, environment, volumes, stop_signal }
    }
}

impl From<ImageDefaults> for Image {
    fn from(stored: ImageDefaults) -> Image {
        let config = firedrill_containers::images::Config {
            entrypoint: stored.entrypoint,
            command: stored.command,
            environment: stored.environment,
            volumes: stored.volumes,
            stop_signal: stored.stop_signal,
            ..firedrill_containers::images::Config::default()
        };
        Image::new("recorded".to_owned(), config, Entry::new(Kind::Directory(Default::default()), 0o755))
    }
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Process {
    pub program: String,
    pub arguments: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub listens: Vec<SocketAddr>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub working_directory: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub environment: BTreeMap<String, String>,
}

impl From<Running> for Process {
    fn from(running: Running) -> Process {
        let Running { program, arguments, listens, working_directory, environment, .. } = running;
        Process { program, arguments, listens, working_directory, environment }
    }
}

impl From<Process> for Running {
    fn from(stored: Process) -> Running {
        let mut running = Running::new(stored.program, stored.working_directory);
        running.arguments = stored.arguments;
        running.listens = stored.listens;
        running.environment = stored.environment;
        running
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct State {
    starts: u32,
    #[serde(skip_serializing_if = "is_default")]
    is_running: bool,
    #[serde(skip_serializing_if = "is_default")]
    exit: Option<StoredExit>,
    #[serde(skip_serializing_if = "is_default")]
    ended_at: Option<(Duration, Duration)>,
    #[serde(skip_serializing_if = "is_default")]
    is_finished: bool,
    #[serde(skip_serializing_if = "is_default")]
    lacks_health: bool,
    #[serde(skip_serializing_if = "is_default")]
    awaits_health: bool,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct StoredExit(#[serde(with = "ExitForm")] Exit);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Exit")]
enum ExitForm {
    Code(u8),
    Signal(u8),
}

impl From<ContainerState> for State {
    fn from(state: ContainerState) -> State {
        let ContainerState {
            starts,
            is_running,
            exit,
            ended_at,
            is_finished,
            lacks_health,
            awaits_health,
            ..
        } = state;
        State {
            starts,
            is_running,
            exit: exit.map(StoredExit),
            ended_at,
            is_finished,
            lacks_health,
            awaits_health,
        }
    }
}

impl From<State> for ContainerState {
    fn from(stored: State) -> ContainerState {
        ContainerState {
            starts: stored.starts,
            is_running: stored.is_running,
            exit: stored.exit.map(|exit| exit.0),
            ended_at: stored.ended_at,
            is_finished: stored.is_finished,
            lacks_health: stored.lacks_health,
            awaits_health: stored.awaits_health,
            lacks_watchdog: false,
        }
    }
}

/// The result of a built-in client's request.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientAnswer {
    Reply(#[serde(with = "ReplyForm")] Reply),
    Failure(#[serde(with = "CauseForm")] Cause, String),
}

impl From<Result<Reply, Failure>> for ClientAnswer {
    fn from(result: Result<Reply, Failure>) -> ClientAnswer {
        match result {
            Ok(reply) => ClientAnswer::Reply(reply),
            Err(Failure { cause, reason }) => ClientAnswer::Failure(cause, reason),
        }
    }
}

impl From<ClientAnswer> for Result<Reply, Failure> {
    fn from(answer: ClientAnswer) -> Result<Reply, Failure> {
        match answer {
            ClientAnswer::Reply(reply) => Ok(reply),
            ClientAnswer::Failure(cause, reason) => Err(Failure { cause, reason }),
        }
    }
}

/// A skipped variant has contents that only the clients' crate can create. Recording one fails.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Reply")]
enum ReplyForm {
    Done,
    Mismatch,
    Value(Option<String>),
    List(Vec<String>),
    Role(#[serde(with = "RoleForm")] Role, Option<u64>),
    FirstOfGroup,
    Inventory(BTreeMap<String, u64>, BTreeMap<String, String>),
    #[serde(skip)]
    Visited((), ()),
    #[serde(skip)]
    Directions(()),
    #[serde(skip)]
    Prepared(()),
    #[serde(skip)]
    Committed((), ()),
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Role")]
enum RoleForm {
    Primary,
    ReadOnlyPrimary,
    Replica,
    Candidate,
    Arbiter,
    Relay,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Cause")]
enum CauseForm {
    Outage,
    Down,
    Conflict,
    Denied,
    Mistake,
    Expired,
    Timeout,
    Unsupported,
    Tls(#[serde(with = "tls_problem")] TlsProblem),
    #[serde(skip)]
    Redirected(()),
}

/// `TlsProblem` is not exhaustive, so serde cannot derive a form for it.
mod tls_problem {
    use firedrill_clients::TlsProblem::{self, *};
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub fn serialize<S: Serializer>(problem: &TlsProblem, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&format_args!("{problem:?}"))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<TlsProblem, D::Error> {
        let name = String::deserialize(from)?;
        let all = [NotBuilt, NotOffered, Demanded, UnknownAuthority, InvalidCertificate, Refused];
        all.into_iter().find(|problem| format!("{problem:?}") == name).ok_or_else(|| Error::custom(name))
    }
}
