//! Defines damage.

use crate::measure::steady_state::Change;
use crate::record::behaviour::AbandonedRequest;
use crate::record::roll_calls::Growth;
use crate::record::state::WeakerSetting;
use serde::{Deserialize, Serialize};

/// Something that is worse after the recovery than before the fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Damage {
    /// A primary lacks some of the user's own data that its shard had before the fault.
    LostData {
        /// The primary.
        node: String,
        /// The parts that lack something, in the order of their names.
        parts: Vec<Shortfall>,
    },
    /// A replica lacks some of the user's own data that its primary has, and that the replicas had before the fault.
    IncompleteCopy {
        /// The replica.
        node: String,
        /// The parts that lack something, in the order of their names.
        parts: Vec<Shortfall>,
    },
    /// A shard has fewer replicas than any shard had before the fault.
    FewerReplicas {
        /// The shard.
        shard: u16,
        /// Its replicas before the fault.
        before: u64,
        /// Its replicas at the end.
        after: u64,
    },
    /// A list of members has dead entries that cost something, such as a vote.
    GrownList(Growth),
    /// A primary's setting guarantees less than that of the primary before the fault.
    WeakerSetting(WeakerSetting),
    /// The kubelet has killed a container that no fault had touched, because its liveness probe failed.
    LivenessKills {
        /// The container.
        container: String,
        /// The number of the kills.
        kills: u64,
        /// The time of the first one.
        start_ms: f64,
        /// The result of the probe at that time.
        result: String,
    },
    /// A container beside the database no longer does some of its work.
    StoppedWork {
        /// The container.
        container: String,
        /// The recurring events that have stopped. They are unknown in a run that has not watched its steady state.
        events: Vec<Change>,
    },
    /// A container beside the database has stopped using it for as long as an arbiter was away, although it served other clients.
    StalledWork {
        /// The container.
        container: String,
        /// When it last sent a request.
        start_ms: f64,
        /// When the arbiter returned.
        end_ms: f64,
    },
    /// A container beside the database has given up some of its work when the start of the deployment refused it.
    AbandonedWork(AbandonedRequest),
    /// The deployment or the user's application has applied writes twice.
    Duplicates {
        /// The number of those writes.
        writes: u64,
    },
    /// A test command still ran long after the last fault had ended.
    HungCommand {
        /// Its template and its file.
        command: String,
    },
    /// The user's own server has returned an error that no fault of its disk explains.
    ServerError {
        /// The server.
        node: String,
        /// When it first did that.
        start_ms: f64,
        /// The error as it prints itself.
        error: String,
    },
}

/// A part of the user's own data, such as a table, that has lost entries or is gone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shortfall {
    /// Its name in the inventory.
    pub part: String,
    /// The entries that it had before the fault. A part such as an index has none.
    pub before: u64,
    /// The entries that are left, or `None` if the part is gone.
    pub after: Option<u64>,
}
