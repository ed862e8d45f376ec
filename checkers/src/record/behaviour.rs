//! Defines what the containers beside a database have done in a run: their traffic, log lines, exits and written files.

use serde::{Deserialize, Serialize};

/// The recorded behaviour of the watched containers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Behaviour {
    /// The names of the watched containers.
    pub containers: Vec<String>,
    /// The containers that serve our own clients or checks. Their rates depend on that load.
    pub under_load: Vec<String>,
    pub series: Vec<Series>,
    /// The series of the same seed without the faults. That run is made only if something seems to have changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without_faults: Option<Vec<Series>>,
    /// The requests that the containers have given up while the deployment started.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub abandoned: Vec<AbandonedRequest>,
}

/// A request that a data node has refused during the start with a passing error, and whose command its sender never sent again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AbandonedRequest {
    /// The sender.
    pub container: String,
    /// The first words of the request.
    pub request: String,
    /// The code of the error, such as `LOADING`.
    pub error: String,
}

/// All events of one container that look alike.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Series {
    pub container: String,
    pub signal: Signal,
    pub pattern: Pattern,
    /// The ticks with events, in their order.
    pub ticks: Vec<Tick>,
}

/// A kind of event that the simulation sees from outside a program. The kinds that tell a reader most come first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Signal {
    /// The container has logged a line.
    Log,
    /// It has written a file.
    File,
    /// It has received a TCP segment.
    Received(Peer),
    /// It has sent a TCP segment.
    Sent(Peer),
    /// One of its processes has exited.
    Exit,
}

/// The other end of a connection. Members of the database are known by their roles, because a failover exchanges those.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Peer {
    /// A data node of any role, or a proxy before the data nodes.
    Database,
    /// The data node that was the primary at that time.
    Primary,
    /// A data node that was a replica at that time.
    Replica,
    /// A sentinel or another member that decides on failovers.
    Arbiter,
    /// Another container, by its name.
    Container(String),
}

/// The part of an event that stays the same when it recurs. Numbers, addresses and the names of members are no part of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pattern {
    /// The first word of a message, the program of an exit, or the folder of a file.
    pub family: String,
    /// It tells the patterns of one signal apart. It is empty for the events beyond the limit of patterns.
    pub key: String,
    /// The first such event, in the words that a report quotes.
    pub example: String,
}

/// The events of a series in one tick of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tick {
    /// The number of the tick, from the beginning of the run.
    pub at: u32,
    pub events: u32,
    pub bytes: u64,
}

/// Returns the length of a tick for a watch of this length. Both are in microseconds.
pub fn tick_length(watch: u64) -> u64 {
    const TICKS_OF_A_WATCH: u64 = 60;
    (watch / TICKS_OF_A_WATCH).max(1)
}
