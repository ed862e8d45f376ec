//! Defines the fault that replaces the release of one member.

use super::{Injectable, Plan, named};
use crate::scenario::units::Span;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, Data};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The member is down for at least this long.
const DOWN_FOR: Span = Span::secs(1);

fault! {
    /// One member is stopped, and starts with the release that `upgrade_to` of the system names. It keeps its volumes. It needs real programs.
    pub struct Upgrade {
        /// The members among which one is chosen that still runs the other release. A primary comes last.
        pub target: String,
        /// Whether the member returns to its first release.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub back: bool,
        /// The time from SIGTERM to SIGKILL.
        #[serde(default = "super::terminate::grace")]
        pub grace: Span,
    }
}

impl Injectable for Upgrade {
    fn planned(&self) -> bool {
        true
    }
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn over_after(&self) -> Option<Span> {
        Some(DOWN_FOR)
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let left =
            view.resolve(&self.target, random).into_iter().filter(|it| view.is_upgraded(*it) == self.back);
        let is_primary = |node: &_| view.shard_of(*node).and_then(|shard| view.primary(shard)) == Some(*node);
        let Some(node) = left.min_by_key(is_primary) else { return Plan::default() };
        let restart = DOWN_FOR.min(self.grace);
        Plan {
            label: format!("{} {}", named(view, &[node]), if self.back { "rolled back" } else { "upgraded" }),
            actions: vec![Action::Release { node, is_new: !self.back }, Action::Terminate(node)],
            later: vec![(restart, Action::Start { node, data: Data::Kept })],
            targets: vec![node],
            heal_after: Some(restart),
            grace: Some(self.grace),
            ..Plan::default()
        }
    }
}
