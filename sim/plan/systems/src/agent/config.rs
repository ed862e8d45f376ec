//! Defines the settings of the system `agent`, which cover the protocol and the placement of the nodes.

use super::Problem;
use firedrill_contract::settings;
use firedrill_contract::units::Span;
use firedrill_protocols::agent::lease::semantics::CONSUL_TTL_MIN;
use firedrill_protocols::agent::quirks::Quirks;
use firedrill_protocols::agent::settings::{
    AgentConfig, AgentSettings, BackupSettings, Cluster, CoordinationSettings, HealthSettings,
    LeaseSemantics, RolloutSettings, RoutingSettings,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

settings! {
    /// Settings of the system `agent`. The defaults are a corrected form of the design that the system follows.
    pub struct Config {
        /// The number of data nodes.
        agents: u8 = 3,
        /// The number of members of the coordination service.
        coordinators: u8 = 3,
        /// The number of routers, which clients ask for the primary.
        routers: u8 = 1,
        /// How the nodes are spread over regions.
        place: Place = Place::OneRegion,
        #[serde(flatten)]
        options: AgentSettings = AgentSettings::default(),
        /// The monitor's health checks. The defaults are an interval of 5 s, a timeout of 2 s and 3 retries.
        health: HealthSettings = HealthSettings::default(),
        #[serde(flatten)]
        coordination: CoordinationSettings = CoordinationSettings::default(),
        #[serde(flatten)]
        routing: RoutingSettings = RoutingSettings::default(),
        /// Whether each port accepts only the messages that it is meant for. If false, any message is accepted from any
        /// sender.
        least_privilege: bool = true,
        /// Whether a process with stolen certificates attempts actions that those certificates must not allow.
        intruder: bool = false,
        /// A bad change that is rolled out while the service runs, or `null` for none.
        #[serde(skip_serializing_if = "Option::is_none")]
        rollout: Option<RolloutSettings> = None,
        /// The backup settings, or `null` for no backups.
        #[serde(skip_serializing_if = "Option::is_none")]
        backup: Option<BackupSettings> = None,
        /// The known bugs to switch on.
        quirks: Quirks = Quirks::default(),
    }
}

impl Config {
    /// ZooKeeper counts time in ticks of whole milliseconds: shorter ones would never let time pass.
    fn impossible_ticks(&self) -> Option<Problem> {
        let LeaseSemantics::ZooKeeper { tick, sync_limit } = self.coordination.semantics else { return None };
        let what = if tick < Span::millis(1) {
            format!("`lease_semantics.zoo_keeper.tick` is {tick}: it must be at least 1ms")
        } else if sync_limit == 0 {
            "`lease_semantics.zoo_keeper.sync_limit` is 0: it must be at least 1".to_owned()
        } else {
            return None;
        };
        Some(Problem::Impossible(what))
    }

    /// The service cannot run, or does not grant the lease that is asked for.
    pub(super) fn odd_lease(&self) -> Option<Problem> {
        if let Some(impossible) = self.impossible_ticks() {
            return Some(impossible);
        }
        let semantics = self.coordination.semantics;
        let asked = self.options.lease.ttl;
        let service = match semantics {
            LeaseSemantics::Etcd => "etcd",
            LeaseSemantics::Consul { .. } => "Consul",
            LeaseSemantics::ZooKeeper { .. } => "ZooKeeper",
        };
        match semantics.granted(asked.0) {
            Some(granted) if granted == asked.0 => None,
            Some(granted) => Some(Problem::Hopeless(format!(
                "`lease.ttl` is {asked}, and {service} makes it {}: the run uses that.",
                Span(granted)
            ))),
            None => Some(Problem::Impossible(format!(
                "`lease.ttl` is {asked}, and {service} refuses sessions shorter than {}",
                Span(CONSUL_TTL_MIN)
            ))),
        }
    }

    /// The settings of all processes of a cluster.
    pub(super) fn settings(&self, cluster: Cluster) -> AgentConfig {
        let mut agent = self.options.clone();
        agent.lease.ttl = Span(self.coordination.semantics.negotiated(agent.lease.ttl.0));
        AgentConfig {
            agent,
            coordination: self.coordination,
            health: self.health,
            routing: self.routing,
            rollout: self.rollout,
            backup: if cluster.store.is_some() { self.backup.clone() } else { None },
            least_privilege: self.least_privilege,
            quirks: self.quirks,
            cluster,
        }
    }
}

/// How the nodes are spread over regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Place {
    /// All nodes are in one region, and nodes with the same number share a zone.
    OneRegion,
    /// Region `one` has the first data nodes (the primary and, with three nodes, a replica), and region `two` has the
    /// last one. Each of these regions has a member of the coordination service. The third member is the `witness` in
    /// region `three`, which votes but holds no data. Clients are in region `users`.
    TwoRegions,
    /// Regions `one`, `two` and `three` each have a data node and a member of the coordination service. In quorum mode,
    /// a write waits for two of the three. Clients are in region `users`.
    ThreeRegions,
}
