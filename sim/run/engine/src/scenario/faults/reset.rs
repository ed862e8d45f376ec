//! Defines the reset of connections, as a firewall or a load balancer causes it when it drops its sessions.

use super::cut::split;
use super::{Direction, Injectable, Plan, named};
use crate::scenario::units::Span;
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The fault is over at once, but a timeline needs an end that follows the beginning.
const MOMENT: Span = Span(Duration::from_millis(1));

fault! {
    /// Both ends of the target's TCP connections get a reset, and the bytes in flight are lost. New connections work.
    pub struct Reset {
        /// The nodes whose machines lose their connections.
        pub target: String,
        /// The nodes at the other end of these connections. The default is all other nodes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub from: Option<String>,
    }
}

impl Injectable for Reset {
    fn names(&self) -> Vec<(&'static str, &str)> {
        [("target", self.target.as_str())]
            .into_iter()
            .chain(self.from.as_deref().map(|from| ("from", from)))
            .collect()
    }
    fn over_after(&self) -> Option<Span> {
        Some(MOMENT)
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let peers = self.from.as_ref().map(|word| (word, view.resolve(word, random)));
        let others =
            peers.as_ref().map_or_else(|| view.all_hosts(), |(word, nodes)| view.hosts_meant(word, nodes));
        let mut pairs = split(&view.hosts_meant(&self.target, &targets), &others, Direction::default());
        pairs.retain(|(one, other)| one != other);
        let with = peers.map(|(_, nodes)| format!(" with {}", named(view, &nodes))).unwrap_or_default();
        Plan {
            label: format!("connections of {}{with} are reset", named(view, &targets)),
            actions: if targets.is_empty() { Vec::new() } else { vec![Action::Reset(pairs)] },
            targets,
            heal_after: Some(MOMENT),
            ..Plan::default()
        }
    }
}
