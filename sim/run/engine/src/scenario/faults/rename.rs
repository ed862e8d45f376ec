//! Defines changes of DNS records, as when a pod is rescheduled with a new address or a name is withdrawn.

use super::{Injectable, Plan};
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, Resolution};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// A host name resolves differently in the given zones.
    pub struct Rename {
        /// The zone whose resolver gives the new answer. Join several zones with `+`, or write `everywhere` for all
        /// zones.
        pub zone: String,
        /// The host name to change.
        pub name: String,
        /// The node to whose machine the name resolves from now on. Two special values last until all faults heal: with
        /// `unknown` the name does not resolve, and with `black_hole` it resolves to an address that never answers.
        pub to: String,
    }
}

/// Stands for all zones.
pub const EVERYWHERE: &str = "everywhere";

impl Injectable for Rename {
    fn planned(&self) -> bool {
        true
    }
    fn names(&self) -> Vec<(&'static str, &str)> {
        match self.to.as_str() {
            "unknown" | "black_hole" => Vec::new(),
            word => vec![("to", word)],
        }
    }
    fn stays(&self) -> bool {
        !self.names().is_empty()
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let to = match self.to.as_str() {
            "unknown" => Some(Resolution::Unknown),
            "black_hole" => Some(Resolution::BlackHole),
            word => view.resolve(word, random).first().map(|node| Resolution::Ip(*view.address(*node).ip())),
        };
        let zones: Vec<String> = match self.zone.as_str() {
            EVERYWHERE => view.zones(),
            zones => zones.split('+').map(str::to_owned).collect(),
        };
        let rename = |to| {
            let name = &self.name;
            zones.iter().map(move |zone| Action::Rename { zone: zone.clone(), name: name.clone(), to })
        };
        Plan {
            label: format!("{} means {} in {}", self.name, self.to, self.zone),
            actions: to.into_iter().flat_map(rename).collect(),
            ..Plan::default()
        }
    }
}
