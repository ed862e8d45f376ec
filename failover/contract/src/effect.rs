//! Effects are the actions that a node can ask its runner to perform.

use super::{Observation, Outcome, Shard, System};
use alloc::string::String;
use alloc::sync::Arc;
use core::net::SocketAddrV4;
use core::time::Duration;

/// Identifies a session of this node until the node restarts. A session that was opened earlier has a smaller id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub u64);

/// Identifies a sync that the node requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub u64);

/// Identifies a child process of this node until the node restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub struct ChildId(pub u64);

/// Identifies an operation of the workload. It is unique within the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// The destination of a connection.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Endpoint {
    /// An IP address and port.
    Addr(SocketAddrV4),
    /// A host name and port. The name is resolved in the zone of the connecting node.
    Name(Arc<str>, u16),
}

impl core::hash::Hash for Endpoint {
    /// Hashes an address like a bare `SocketAddrV4`, so a message has the same digest whichever of the two types it
    /// uses.
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        match self {
            Endpoint::Addr(addr) => addr.hash(state),
            Endpoint::Name(name, port) => (name, port).hash(state),
        }
    }
}

impl core::fmt::Display for Endpoint {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Endpoint::Addr(addr) => write!(f, "{addr}"),
            Endpoint::Name(name, port) => write!(f, "{name}:{port}"),
        }
    }
}

impl From<SocketAddrV4> for Endpoint {
    fn from(addr: SocketAddrV4) -> Self {
        Endpoint::Addr(addr)
    }
}

/// An action that a node asks its runner to perform. The runner executes the effects of a step in order.
#[derive(Clone, Debug)]
pub enum Effect<S: System> {
    /// Opens a session, whose id has already been allocated.
    Open {
        /// The new session.
        session: SessionId,
        /// The address to connect to.
        to: Endpoint,
        /// The wire protocol of that port.
        kind: S::Kind,
    },
    /// Queues a message on a session. It is ignored if the session has already ended.
    Send {
        /// The session to send on.
        session: SessionId,
        /// The message to send.
        message: S::Message,
    },
    /// Closes a session. Messages that were queued earlier are still sent.
    Close {
        /// The session to close.
        session: SessionId,
    },
    /// Sends one datagram.
    Cast {
        /// The receiver's address.
        to: SocketAddrV4,
        /// The message to send.
        message: S::Message,
    },
    /// Sets or reschedules a timer.
    SetTimer {
        /// The timer to set.
        timer: S::Timer,
        /// The delay from now, on the node's monotonic clock.
        after: Duration,
    },
    /// Cancels a timer.
    CancelTimer {
        /// The timer to cancel.
        timer: S::Timer,
    },
    /// Appends a record to a file.
    Append {
        /// The name of the file.
        file: &'static str,
        /// The record to append.
        record: S::Record,
    },
    /// Truncates a file to its first `records` records.
    Truncate {
        /// The name of the file.
        file: &'static str,
        /// The number of records to keep.
        records: usize,
    },
    /// Atomically replaces the whole content of a file with one record.
    Replace {
        /// The name of the file.
        file: &'static str,
        /// The new content.
        record: S::Record,
    },
    /// Makes a file durable.
    Sync {
        /// The name of the file.
        file: &'static str,
        /// The token that `on_synced` receives with the result.
        token: Token,
    },
    /// Executes an effect after a sync has succeeded, or drops it if the sync fails.
    After {
        /// The sync to wait for.
        token: Token,
        /// The effect to execute.
        effect: alloc::boxed::Box<Effect<S>>,
    },
    /// Completes an operation of the workload.
    Complete {
        /// The operation to complete.
        request: RequestId,
        /// The result, as far as the client knows it.
        outcome: Outcome,
        /// The node that gave the answer.
        by: Option<SocketAddrV4>,
    },
    /// Announces a fact.
    Observe {
        /// The shard that the fact is about.
        shard: Shard,
        /// The fact to announce.
        fact: Observation,
    },
    /// Keeps the process busy. The later effects of the step, and later inputs, are delayed.
    Busy {
        /// The duration, on the node's clock.
        span: Duration,
    },
    /// Blocks the process until a sync has succeeded or failed, like a blocking write. Later inputs are delayed, but
    /// the remaining effects of the step are not.
    AwaitSync {
        /// The sync to wait for.
        token: Token,
    },
    /// Exits the process cleanly.
    Exit,
    /// Stops or starts another process, as an orchestrator does.
    Orchestrate {
        /// The client address of the process.
        target: SocketAddrV4,
        /// The action to take.
        action: Orchestration,
    },
    /// Starts a child process on this host. If the node's process ends first, the child keeps running and its exit is
    /// not reported.
    Run {
        /// The id that `on_child_ended` receives.
        child: ChildId,
        /// The path of the program.
        program: Arc<str>,
        /// The arguments of the program.
        arguments: Arc<[String]>,
    },
    /// Kills a child process with SIGKILL, unless it has already ended. This is reported like any other exit.
    KillChild {
        /// The child process to kill.
        child: ChildId,
    },
}

/// How a child process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Ended {
    /// It exited with this code.
    Code(u8),
    /// It was ended by this signal.
    Signal(u8),
}

/// What an orchestrator (Kubernetes, systemd) can do to a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Orchestration {
    /// Asks the process to shut down (SIGTERM).
    Terminate,
    /// Kills the process (SIGKILL).
    Kill,
    /// Starts the process again with the data that it left on disk.
    Start,
}
