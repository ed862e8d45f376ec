//! Defines the silent loss of idle connections.

use super::cut::split;
use super::{Direction, Injectable, Plan, Timing, named};
use crate::scenario::units::Span;
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// A gateway forgets idle TCP connections without notifying either end, as a NAT gateway or a load balancer does. The checks of an
    /// application pause meanwhile, as its users do at night. It needs real programs.
    pub struct Idle for {
        /// The nodes behind the gateway.
        pub target: String,
        /// The nodes on its other side.
        pub from: String,
        /// The time without any packet after which a connection is forgotten.
        pub after: Span,
    }
}

impl Injectable for Idle {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target), ("from", &self.from)]
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let peers = view.resolve(&self.from, random);
        let inside = view.hosts_meant(&self.target, &targets);
        let outside = view.hosts_meant(&self.from, &peers);
        let mut pairs = split(&inside, &outside, Direction::Both);
        pairs.retain(|(one, other)| one != other);
        Plan {
            label: format!(
                "connections of {} are dropped after {} without traffic",
                named(view, &targets),
                self.after
            ),
            actions: if targets.is_empty() {
                Vec::new()
            } else {
                vec![Action::DropIdle(pairs, self.after.0)]
            },
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}
