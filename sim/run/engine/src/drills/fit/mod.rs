//! Fits a drill to one deployment. This module answers the catalogue's questions about the deployment, `plan` puts injections together,
//! and `scenario` or `model_scenario` writes the result. All times are in ms.

mod age;
mod bursts;
mod final_failover;
mod incident;
pub mod model_on_programs;
mod model_scenario;
mod network;
mod plan;
mod replacement;
mod scenario;

pub use model_scenario::LOAD_OF_MODELS;
pub use plan::{Load, Plan, REPAIR_AFTER_MS, SequenceStep};
pub use scenario::sets_times;

use crate::drills::expect::{Expect, Loss, Objectives};
use crate::drills::fault::{Target, at};
use crate::drills::given::Given;
use crate::drills::model::ModelFacts;
use crate::drills::platform::models::Models;
use crate::drills::platform::{Platform, Reason, Setting, Victim};
use crate::drills::profile::{Profile, millis};
use crate::scenario::At;
use crate::topology::NodeRole;
use crate::topology::Topology;

/// The load runs for at most this long before the first fault, however much loss the objective allows.
const HISTORY_MAX_MS: u64 = 300_000;
/// A drill waits at least this long until the deployment has recovered, which outlasts Docker's longest pause before a restart.
const HEALTHY_WITHIN_MS: u64 = 90_000;

/// A deployment, with all that shapes its drills.
pub struct Fit<'a> {
    pub topology: &'a Topology,
    pub platform: Box<dyn Platform + 'a>,
    /// It is set if the drills run on a model.
    pub model: Option<&'a ModelFacts>,
    pub profile: &'a Profile,
    pub objectives: Objectives,
    /// The time that the drills leave for a failover.
    pub recovery: u64,
    /// Whether a drill takes out only the first of the victims that it would take out in turn.
    pub has_one_victim: bool,
    /// Whether the drill begins with aged containers, and injects its fault just before a snapshot.
    pub is_aged: bool,
    /// Whether the load runs until the kernel has written its first writes back, before a power loss comes.
    pub awaits_write_back: bool,
}

/// The ways in which one drill differs from the others of its deployment.
#[derive(Clone, Copy, Default)]
pub struct Terms {
    pub objectives: Given,
    pub is_aged: bool,
    pub awaits_write_back: bool,
}

impl<'a> Fit<'a> {
    pub fn new(topology: &'a Topology, profile: &'a Profile, objectives: Objectives) -> Fit<'a> {
        let recovery = objectives.time_for_failover_ms(millis(profile.recovery));
        let platform = Setting { topology, recovery, limit: objectives.recovery_ms() }.platform();
        Fit {
            topology,
            platform,
            model: None,
            profile,
            objectives,
            recovery,
            has_one_victim: false,
            is_aged: false,
            awaits_write_back: false,
        }
    }

    /// Returns the same deployment for a drill with these terms.
    pub fn under(&self, terms: Terms) -> Fit<'a> {
        let objectives = terms.objectives.over(self.objectives);
        let fit = match self.model {
            Some(facts) => Fit::of_model(facts, self.topology, self.profile, objectives),
            None => Fit::new(self.topology, self.profile, objectives),
        };
        let Terms { is_aged, awaits_write_back, .. } = terms;
        Fit { has_one_victim: self.has_one_victim, is_aged, awaits_write_back, ..fit }
    }

    pub fn of_model(
        facts: &'a ModelFacts,
        topology: &'a Topology,
        profile: &'a Profile,
        objectives: Objectives,
    ) -> Fit<'a> {
        let fit = Fit::new(topology, profile, objectives);
        Fit { platform: Box::new(fit.platform_of(facts)), model: Some(facts), ..fit }
    }

    /// Returns the platform with the methods that only it has, if the drills run on a model.
    pub fn models(&self) -> Result<Models<'a>, Reason> {
        Ok(self.platform_of(self.model.ok_or("the deployment does not run on a model")?))
    }

    fn platform_of(&self, facts: &'a ModelFacts) -> Models<'a> {
        let setting = Setting {
            topology: self.topology,
            recovery: self.recovery,
            limit: self.objectives.recovery_ms(),
        };
        Models { setting, facts, first_detection_ms: self.objectives.first_detection_ms }
    }

    /// The length of a fault that outlasts a failover.
    pub fn long(&self) -> u64 {
        self.platform.long()
    }

    /// The time for which writes may stop without a failure of the primary.
    pub fn pause(&self) -> u64 {
        millis(self.profile.pause)
    }

    /// The latest time at which the first fault begins. It includes the warm-up, and a fault needs writes before it.
    pub fn latest_start(&self) -> u64 {
        // A loss can exceed the objective only if older writes exist.
        let usual = if self.profile.asynchronous { millis(self.profile.unsynced) } else { 0 };
        let history = self.objectives.rpo_ms.unwrap_or(usual).min(HISTORY_MAX_MS) + 1_000;
        let history = if self.awaits_write_back { history.max(age::WRITE_BACK_MS) } else { history };
        let settled = millis(self.profile.settles).max(millis(self.topology.warmup) + history);
        let usual = settled + millis(self.profile.round);
        if self.is_aged { self.before_snapshot(usual) } else { usual }
    }

    /// The start of the first fault. Each seed meets another moment in the period of the server's checks.
    pub fn start(&self) -> At {
        let latest = self.latest_start();
        self.platform
            .fixed_start()
            .unwrap_or_else(|| at::between(latest - millis(self.profile.round), latest))
    }

    /// The start of a fault that begins at least this long after the first.
    pub fn after(&self, delay: u64) -> At {
        at::time(self.latest_start() + delay)
    }

    /// The time for which a drill waits until the deployment has recovered.
    pub fn healthy_within(&self) -> u64 {
        let usual = HEALTHY_WITHIN_MS.max(self.recovery + 2 * millis(self.profile.rejoins))
            + self.platform.comeback()
            + self.rebuild();
        self.profile.whole_within.map_or(usual + self.profile.lag.map_or(0, millis), millis)
    }

    /// The time that the members may need for the declared data.
    pub fn rebuild(&self) -> u64 {
        self.topology.size.rebuild.map_or(0, millis)
    }

    /// Allows this loss if replication is asynchronous.
    pub fn lost(&self, loss: Loss) -> Expect {
        Expect::Loses(if self.profile.asynchronous { loss } else { Loss::None })
    }

    pub fn names(&self, role: NodeRole) -> Vec<&'a str> {
        match role {
            // A description gives its proxies no role of their own.
            NodeRole::Proxy if !self.topology.runs_containers() => {
                Vec::from_iter(self.profile.proxy.as_deref())
            }
            _ => self.topology.names(role),
        }
    }

    /// Returns the proxy of the profile, and then all others. Among services, `proxy-2` is a proxy if `proxy-1` is one.
    pub fn proxies(&self) -> Vec<&'a str> {
        let Some(first) = self.profile.proxy.as_deref() else { return Vec::new() };
        let mut others = self.topology.names(NodeRole::Proxy);
        if !others.contains(&first) {
            let kind = |name: &'a str| name.trim_end_matches(|letter: char| letter.is_ascii_digit());
            let services = self.topology.names(NodeRole::Service).into_iter();
            others.extend(services.filter(|name| kind(name) == kind(first)));
        }
        others.retain(|name| *name != first);
        [vec![first], others].concat()
    }

    /// Returns the members in the order in which an operator would restart them.
    pub fn members(&self) -> Vec<&'a str> {
        [NodeRole::Arbiter, NodeRole::Proxy, NodeRole::Data].map(|role| self.names(role)).concat()
    }

    /// Returns the primary, or each data node if nothing tells which of them it is. There is at least one.
    pub fn possible_primaries(&self) -> Vec<Victim> {
        let data = self.names(NodeRole::Data);
        // In Kubernetes, a node is a machine.
        let words = if self.topology.pods().is_some() { "a member" } else { "a node" };
        match self.topology.has_primary || data.is_empty() {
            true => vec![Victim::primary()],
            false => data.into_iter().map(|name| Victim::new(Target::named(name), words)).collect(),
        }
    }

    /// Returns the primary, or the first data node if none can be told to be that.
    pub fn primary(&self) -> Victim {
        self.possible_primaries().swap_remove(0)
    }

    /// Returns the command that an operator must run after the fault of this drill.
    pub fn repair(&self, drill: &str) -> Option<&'a str> {
        self.profile.repairs.get(drill).map(String::as_str)
    }

    /// Returns the drill's own repair, or else the command with which a data node rejoins its cluster.
    pub fn rejoin(&self, drill: &str) -> Option<&'a str> {
        self.repair(drill).or(self.profile.rejoin.as_deref())
    }
}
