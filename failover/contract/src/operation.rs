//! This module defines the operations that a workload gives to a client, and their outcomes.

use super::Observation;
use crate::terms::Failure;
use alloc::string::String;
use alloc::sync::Arc;
use core::fmt::Display;
use core::net::SocketAddrV4;

/// A key of the workload. Each system chooses how it appears on the wire, such as `k17` or vertex 17.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub struct Key(pub u32);

/// A value or list element. Workloads write each value only once, so a read identifies the write that it saw.
pub type Value = u64;

/// An operation that a workload gives to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Op {
    /// Reads the whole value of a key. The client's read policy decides which node is asked.
    Read {
        /// The key to read.
        key: Key,
    },
    /// Appends one element to a list.
    Append {
        /// The key of the list.
        key: Key,
        /// The element to append.
        value: Value,
        /// The payload size in bytes that the element represents.
        bytes: u32,
    },
    /// Sets a register.
    Write {
        /// The key of the register.
        key: Key,
        /// The value to write.
        value: Value,
        /// The payload size in bytes that the value represents.
        bytes: u32,
    },
    /// Sets a register to `to` if it holds `from`.
    Cas {
        /// The key of the register.
        key: Key,
        /// The expected value. `None` means that the key must not exist.
        from: Option<Value>,
        /// The new value.
        to: Value,
    },
    /// Reads a key from one specific node, regardless of its role and of whether it may serve clients. The final reads
    /// of a run use this.
    ReadAt {
        /// The client address of the node.
        node: SocketAddrV4,
        /// The key to read.
        key: Key,
    },
    /// Sends an operator's command to one specific node, in the system's own syntax, such as
    /// `sentinel failover mymaster`.
    Command {
        /// The address at which the node accepts such commands.
        node: SocketAddrV4,
        /// The text of the command.
        words: String,
    },
    /// Removes a key and its content. Removing a key that does not exist succeeds.
    Remove {
        /// The key to remove.
        key: Key,
    },
}

impl Op {
    /// The prefix of a note that explains why a server refused an operator's command.
    pub const REFUSED: &str = "refused: ";

    /// Returns a note with the server's error text. A client announces it before it completes an operator's command as
    /// failed.
    pub fn refused(words: &dyn Display) -> Observation {
        Observation::Note(alloc::format!("{}{words}", Op::REFUSED))
    }

    /// Returns whether executing the operation twice in a row gives other data or another answer than executing it
    /// once.
    pub fn differs_if_repeated(&self) -> bool {
        matches!(self, Op::Append { .. } | Op::Cas { .. })
    }

    /// Returns whether the operation changes data.
    pub fn is_write(&self) -> bool {
        matches!(self, Op::Append { .. } | Op::Write { .. } | Op::Cas { .. } | Op::Remove { .. })
    }
}

/// The result of an operation, as far as the client knows it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Outcome {
    /// A write was acknowledged.
    Done,
    /// A write was acknowledged, with its position among the writes to that key.
    Version(u64),
    /// The value of a register, or `None` if the key does not exist.
    Value(Option<Value>),
    /// A list, oldest element first.
    List(Arc<[Value]>),
    /// A list, and every account with its balance, from one snapshot.
    Audit {
        /// The list, oldest element first.
        list: Arc<[Value]>,
        /// The number and balance of every account.
        accounts: Arc<[(u64, Value)]>,
    },
    /// A compare-and-set found this value instead of the expected one, and changed nothing.
    Mismatch(Option<Value>),
    /// The reply to an operator's command.
    Text(String),
    /// The operation certainly did not take effect.
    Fail(Failure),
    /// The operation may have taken effect, may take effect later, or may never take effect.
    Unknown(Failure),
}
