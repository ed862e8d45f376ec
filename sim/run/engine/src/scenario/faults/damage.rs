//! Defines the fault that damages a file, as a failing disk or a broken copy does.

use super::{Injectable, Plan, named};
use crate::scenario::units::Span;
use firedrill_contract::Random;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, Data, FileHarm};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const DOWN_FOR: Span = Span::secs(1);

fault! {
    /// The process is killed, one of its files is damaged, and it starts again after a second. It needs real programs.
    pub struct Damage {
        /// The processes whose files are damaged.
        pub target: String,
        /// A part of the file's path, such as `.wal`. The seed draws one of the files that match, and a place before its trailing zeros.
        pub path: String,
        /// The way in which the file is damaged.
        pub harm: FileHarm,
    }
}

impl Injectable for Damage {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn over_after(&self) -> Option<Span> {
        Some(DOWN_FOR)
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let what = match self.harm {
            FileHarm::FlippedBit => "has a flipped bit",
            FileHarm::ZeroedSector => "has a sector of zeros",
            _ => "is truncated",
        };
        let damage = |node: &_| Action::Damage {
            node: *node,
            path: self.path.clone(),
            harm: self.harm,
            choice: random.between(0, u64::MAX >> 1),
        };
        Plan {
            label: format!(
                "{} killed, and a file with `{}` in its path {what}",
                named(view, &targets),
                self.path
            ),
            actions: targets.iter().map(damage).collect(),
            later: targets
                .iter()
                .map(|node| (DOWN_FOR, Action::Start { node: *node, data: Data::Kept }))
                .collect(),
            targets,
            heal_after: Some(DOWN_FOR),
            ..Plan::default()
        }
    }
}
