//! Defines slow, narrow and lossy links, such as a saturated uplink, a bad cable or an overloaded overlay network.

use super::cut::split;
use super::{Direction, Injectable, Plan, Timing, named};
use crate::scenario::units::{Bytes, Chance, Span};
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, Degradation};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The target's network links are degraded. Several such faults on one link combine.
    pub struct Slow for {
        /// The nodes whose links are degraded.
        pub target: String,
        /// The nodes at the other end of the degraded links. The default is all other nodes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub from: Option<String>,
        /// The direction of the traffic to degrade.
        #[serde(default)]
        pub direction: Direction,
        /// The delay that is added to every message.
        #[serde(default)]
        pub delay: Span,
        /// The upper bound of an additional random delay.
        #[serde(default)]
        pub jitter: Span,
        /// The probability that a packet is lost. On a stream, a lost segment costs a retransmission.
        #[serde(default)]
        pub loss: Chance,
        /// The probability that a datagram arrives twice.
        #[serde(default)]
        pub duplicate: Chance,
        /// The probability that a datagram is overtaken by later ones.
        #[serde(default)]
        pub reorder: Chance,
        /// The remaining bandwidth, in bytes per second.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub bandwidth: Option<Bytes>,
    }
}

impl Injectable for Slow {
    fn names(&self) -> Vec<(&'static str, &str)> {
        let from = self.from.as_deref().map(|from| ("from", from));
        std::iter::once(("target", self.target.as_str())).chain(from).collect()
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let spans = [self.delay, self.jitter].iter().all(|span| span.0.is_zero());
        let chances = [self.loss, self.duplicate, self.reorder].iter().all(|chance| chance.ppm == 0);
        (spans && chances && self.bandwidth.is_none()).then_some((
            "this fault makes no link worse",
            "set `delay`, `jitter`, `loss`, `duplicate`, `reorder` or `bandwidth`",
        ))
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let inside = view.hosts_meant(&self.target, &targets);
        let mut outside = match &self.from {
            Some(word) => view.hosts_meant(word, &view.resolve(word, random)),
            None => view.all_hosts(),
        };
        outside.retain(|host| !inside.contains(host));
        let worse = Degradation {
            delay: self.delay.0,
            jitter: self.jitter.0,
            loss_ppm: self.loss.ppm,
            duplicate_ppm: self.duplicate.ppm,
            reorder_ppm: self.reorder.ppm,
            bandwidth: self.bandwidth.map(|bytes| bytes.0),
        };
        let pairs = split(&inside, &outside, self.direction);
        Plan {
            label: format!("links of {} get worse", named(view, &targets)),
            actions: if targets.is_empty() { Vec::new() } else { vec![Action::Degrade(pairs, worse)] },
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}
