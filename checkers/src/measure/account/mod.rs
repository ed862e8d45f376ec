//! Defines the account of a run: everything that was seen to go wrong, as facts. The verdict compares its entries with the objectives, and
//! causes, accepted risks and pictures are views of it.
//!
//! Times are milliseconds from the start of the run, and nodes have the names that the user knows.

pub(crate) mod anomaly;
pub mod damage;
mod loss;
mod outage;
mod split_brain;
mod upgrade;

pub use anomaly::{Anomaly, AnomalyKind};
pub use damage::Damage;
pub use loss::{Erasure, ErasureKind, Loss};
pub use outage::{Outage, Service};
pub use split_brain::SplitBrain;

use serde::{Deserialize, Serialize};

/// What went wrong in one run. Each list is in the order of time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Account {
    /// The times in which writes were not acknowledged.
    pub outages: Vec<Outage>,
    /// The acknowledged writes that are gone, by the event that erased them.
    pub losses: Vec<Loss>,
    /// The times in which two primaries of one shard both acknowledged writes.
    pub split_brains: Vec<SplitBrain>,
    /// The kinds of answers that no consistent store gives.
    pub anomalies: Vec<Anomaly>,
    /// What is worse after the recovery than before the fault.
    pub damage: Vec<Damage>,
    #[serde(skip)]
    is_missing: bool,
}

impl Account {
    /// Returns the outages of the database.
    pub fn outages_of_shards(&self) -> impl Iterator<Item = (u16, &Outage)> + Clone {
        self.outages.iter().filter_map(|outage| match outage.service {
            Service::Shard(shard) => Some((shard, outage)),
            Service::Check(_) => None,
        })
    }

    /// Returns the loss that decides the RPO. One without a bound is worse than any other.
    pub fn worst_loss(&self) -> Option<&Loss> {
        let badness = |loss: &Loss| (loss.is_everything, loss.ending, loss.ms());
        self.losses.iter().reduce(|worst, loss| if badness(loss) > badness(worst) { loss } else { worst })
    }
}

/// How an outage or a loss ended, and so whether its length describes the deployment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    /// The deployment ended it, or the fault was short.
    #[default]
    Recovered,
    /// It ended only because the drill ended a long fault. It lasts as long as the fault does, and so has no bound.
    WithFault,
    /// It had not ended when the run did.
    Never,
}
