//! Nodes announce typed facts, which are part of each protocol's public interface.
//!
//! Failover phases and split-brain periods are computed from these facts. A node must therefore announce what it
//! *believes*, at the moment when it starts to believe it.

use super::RequestId;
use crate::terms::{Mark, Role, SENT_AGAIN};
use alloc::string::String;
use core::net::SocketAddrV4;

/// A fact that a node announces about itself or about a failover.
#[derive(Clone, Debug, PartialEq)]
pub enum Observation {
    /// The node's role in the shard from now on. Announce it at the start and at each change.
    Role(Role),
    /// The epoch (term, configuration epoch or generation) that the node acts under from now on.
    Epoch(u64),
    /// Whether the node would acknowledge a write that arrives now. Announce it at the start and at each change.
    Writable(bool),
    /// A step of a failover.
    Mark {
        /// The step that was reached.
        mark: Mark,
        /// The client or peer address of the node concerned, such as the one that was suspected, elected or promoted.
        about: Option<SocketAddrV4>,
    },
    /// A measured quantity.
    Gauge {
        /// The name of the quantity, such as `replication_lag_bytes`.
        name: &'static str,
        /// The measured value.
        value: u64,
    },
    /// Text for the timeline of a run. It is never checked and is not part of the trace. Create it with
    /// [`super::Cx::note`].
    Note(String),
}

impl Observation {
    /// Returns the observation that a client has resent an unanswered write, which may therefore be applied twice.
    pub fn sent_again(request: RequestId) -> Observation {
        Observation::Gauge { name: SENT_AGAIN, value: request.0 }
    }
}
