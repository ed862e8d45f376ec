//! Gives the topology of a Compose project.

use super::FirstStart;
use crate::compose::{Config, DiscoveredProject, Node};
use firedrill_checkers::text::plural;
use firedrill_engine::topology::{Member, Place, Route};
use firedrill_engine::topology::{PlatformKind, Topology};

fn member(node: &Node) -> Member {
    let place = node.machine.clone().map_or(Place::OwnMachine, Place::Machine);
    Member {
        image: node.image.clone(),
        product: node.product.clone(),
        ..Member::new(&node.name, node.role, place)
    }
}

impl From<&Config> for Topology {
    fn from(config: &Config) -> Topology {
        let members: Vec<Member> = config.containers.iter().map(member).collect();
        Topology {
            platform: PlatformKind::Compose,
            is_on_hosts: config.hosts.is_some(),
            route: Route::of_containers(&members, config.application.as_deref()),
            members,
            shards: config.shards.len(),
            application: config.tested_application.clone(),
            size: config.size.clone().unwrap_or_default(),
            managed: config.managed.clone(),
            has_primary: config.has_primary,
            warmup: config.warmup,
            ..Topology::default()
        }
    }
}

impl From<DiscoveredProject> for FirstStart {
    /// Adds the facts that only a first start shows to the topology of the discovered configuration.
    fn from(discovered: DiscoveredProject) -> FirstStart {
        let mut topology = Topology {
            alike: discovered.alike,
            first_primary: discovered.primary,
            asks_sentinels: discovered.asks_sentinels,
            has_built_in_client: discovered.has_built_in_client,
            dependencies: discovered.dependencies,
            further_stores: discovered.further_stores,
            ..Topology::from(&discovered.config)
        };
        for member in &mut topology.members {
            member.stop_grace =
                discovered.stop_graces.get(&member.name).copied().unwrap_or(discovered.stop_grace);
            member.has_restart_policy = !discovered.without_restart.contains(&member.name);
        }
        let place = match topology.is_on_hosts {
            true => format!("on {}", plural(discovered.config.machines().len() as u64, "host")),
            false => format!("in {}", plural(topology.members.len() as u64, "container")),
        };
        FirstStart {
            summary: format!("{} {place}", discovered.software),
            topology,
            system: serde_json::json!({ "compose": discovered.config }),
            store: discovered.store,
            choices: discovered.choices,
            gaps: discovered.gaps,
            warnings: discovered.warnings,
            assumed: discovered.assumed,
            left_out: discovered.left_out,
            not_simulated: discovered.not_simulated,
            profile: discovered.profile,
            derived_times: discovered.derived_times,
            quorums: discovered.quorums,
        }
    }
}
