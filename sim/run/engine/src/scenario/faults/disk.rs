//! Defines disk faults, which make a disk slow, stuck, failing or full.

use super::{Injectable, Plan, Timing, named};
use crate::scenario::units::{Bytes, Span};
use firedrill_checkers::record::{NodeIndex, Sentence};
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, Data, DiskFault};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The target's disk malfunctions. Processes that exit because of it are restarted once the disk works again, as a
    /// supervisor would do.
    pub struct Disk for {
        /// The processes whose disks are affected.
        pub target: String,
        /// How the disk malfunctions.
        pub harm: DiskHarm,
        /// With `full`, only the mount that holds this file or folder fills, such as one volume of a container. By default
        /// the target's root and its volumes fill. This needs real programs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub path: Option<String>,
        /// With `full`, the space that is left on each mount when the fault starts. By default none is left. This needs real
        /// programs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub free: Option<Bytes>,
    }
}

/// The ways in which a disk can malfunction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DiskHarm {
    /// Every sync and every direct write takes this much longer, as with a noisy neighbour or a degraded array.
    Slow(Span),
    /// No sync or direct write completes, and nothing is written back, as with a hung controller.
    Stuck,
    /// Every sync and every write to the device fails, as with a dying device.
    Failing,
    /// One sync fails. Later syncs succeed, but do not store the data of the failed one.
    FailingOnce,
    /// Something else takes all free space. Real programs can still write to the blocks that their files have, and can use
    /// the space that they free themselves.
    Full,
}

impl Disk {
    /// Whether it names the mount that fills, or the space that is left.
    pub fn fills_in_part(&self) -> bool {
        self.path.is_some() || self.free.is_some()
    }
}

impl Injectable for Disk {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        if self.fills_in_part() && self.harm != DiskHarm::Full {
            return Some((
                "`path` and `free` apply only to a full disk",
                "leave them out, or set `harm` to `full`",
            ));
        }
        if self.path.as_ref().is_some_and(|path| !path.starts_with('/')) {
            return Some((
                "`path` is not absolute",
                "write it as the target sees it, such as `/var/lib/postgresql`",
            ));
        }
        let slower = DiskHarm::Slow(Span::default()) != self.harm;
        (!slower).then_some(("this fault makes no sync slower", "say how much longer a sync takes"))
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let names = named(view, &targets);
        let (harm, mut label) = match self.harm {
            DiskHarm::Slow(span) => (DiskFault::Slow(span.0), Sentence::DiskSlow.with(&[&names, &span])),
            DiskHarm::Stuck => (DiskFault::Stuck, Sentence::DiskHangs.with(&[&names])),
            DiskHarm::Failing => {
                (DiskFault::Fail { once: false }, format!("disk of {names} fails every sync"))
            }
            DiskHarm::FailingOnce => {
                (DiskFault::Fail { once: true }, format!("disk of {names} fails one sync"))
            }
            DiskHarm::Full => (DiskFault::Full, format!("disk of {names} is full")),
        };
        label.extend(self.path.as_ref().map(|path| format!(" at {path}")));
        label.extend(self.free.map(|free| format!(", with {free} left")));
        let action = |node: &NodeIndex| {
            if self.fills_in_part() {
                let free = self.free.map_or(0, |free| free.0);
                Action::Fill { node: *node, path: self.path.clone(), free }
            } else {
                Action::Disk(*node, harm)
            }
        };
        let heal_after = self.lasts().map(|span| span.draw(random));
        let well = heal_after.unwrap_or_else(|| view.until_heal());
        let start = |node: &NodeIndex| (well, Action::Start { node: *node, data: Data::Kept });
        let ends_processes = matches!(self.harm, DiskHarm::Failing | DiskHarm::FailingOnce | DiskHarm::Full);
        Plan {
            later: if ends_processes { targets.iter().map(start).collect() } else { Vec::new() },
            label,
            actions: targets.iter().map(action).collect(),
            targets,
            heal_after,
            ..Plan::default()
        }
    }
}
