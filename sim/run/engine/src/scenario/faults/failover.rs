//! Defines the failover of a managed database, whose name moves to a standby.

use super::{Injectable, Plan, named};
use crate::scenario::units::Span;
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The primary of a managed database stops taking writes. Its standby is then promoted, and gets its host names. It needs a
    /// deployment to which `--check` or `--test` has added that standby.
    pub struct Failover {
        /// The primary.
        pub target: String,
        /// The standby.
        pub to: String,
        /// The state in which the primary is left.
        pub old_primary: OldPrimary,
        /// The time until the standby is promoted.
        pub takes: Span,
    }
}

/// The state in which a failover leaves the old primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OldPrimary {
    /// Its machine loses power, and its address never answers again.
    Silent,
    /// It keeps its address and its connections, and refuses writes.
    ReadOnly,
}

impl Injectable for Failover {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target), ("to", &self.to)]
    }
    fn over_after(&self) -> Option<Span> {
        Some(self.takes)
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let standbys = view.resolve(&self.to, random);
        let (Some(&primary), Some(&standby)) = (targets.first(), standbys.first()) else {
            return Plan::default();
        };
        let (actions, how) = match self.old_primary {
            OldPrimary::Silent => {
                // A pod falls silent without its node, and the kill keeps the kubelet from starting it again.
                let hosts = view.hosts_meant("pod:", &[primary]);
                let kill = (hosts != view.hosts_of(&[primary])).then_some(Action::Kill(primary));
                (hosts.into_iter().map(Action::LoseHost).chain(kill).collect(), "falls silent")
            }
            OldPrimary::ReadOnly => (vec![Action::Demote(primary)], "turns read-only"),
        };
        Plan {
            label: format!("{} {how}, and its name moves to {}", view.name(primary), named(view, &[standby])),
            actions,
            later: vec![(self.takes, Action::Promote(standby))],
            targets: vec![primary],
            heal_after: Some(self.takes),
            ..Plan::default()
        }
    }
}
