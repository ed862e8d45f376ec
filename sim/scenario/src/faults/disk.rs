//! Defines disk faults, which make a disk slow, stuck, failing or full.

use super::{FaultKind, Plan, Timing, named};
use crate::units::Span;
use firedrill_checkers::record::NodeIndex;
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
    /// The disk has no free space. Real programs can still write to the blocks that their files have.
    Full,
}

impl FaultKind for Disk {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let slower = DiskHarm::Slow(Span::default()) != self.harm;
        (!slower).then_some(("this fault makes no sync slower", "say how much longer a sync takes"))
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let (harm, words) = match self.harm {
            DiskHarm::Slow(span) => (DiskFault::Slow(span.0), format!("takes {span} longer for each sync")),
            DiskHarm::Stuck => (DiskFault::Stuck, "hangs".to_owned()),
            DiskHarm::Failing => (DiskFault::Fail { once: false }, "fails every sync".to_owned()),
            DiskHarm::FailingOnce => (DiskFault::Fail { once: true }, "fails one sync".to_owned()),
            DiskHarm::Full => (DiskFault::Full, "is full".to_owned()),
        };
        let heal_after = self.lasts().map(|span| span.draw(random));
        let well = heal_after.unwrap_or_else(|| view.until_heal());
        let start = |node: &NodeIndex| (well, Action::Start { node: *node, data: Data::Kept });
        let ends_processes = matches!(self.harm, DiskHarm::Failing | DiskHarm::FailingOnce | DiskHarm::Full);
        Plan {
            later: targets.iter().filter(|_| ends_processes).map(start).collect(),
            label: format!("disk of {} {words}", named(view, &targets)),
            actions: targets.iter().map(|node| Action::Disk(*node, harm)).collect(),
            targets,
            heal_after,
            ..Plan::default()
        }
    }
}
