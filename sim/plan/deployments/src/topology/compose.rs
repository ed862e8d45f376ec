//! Gives the topology of a Compose project.

use super::{FirstStart, Member, Place, PlatformKind, Route, Topology};
use crate::compose::{Config, Node, Survey};
use firedrill_checkers::text::plural;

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

impl From<Survey> for FirstStart {
    fn from(survey: Survey) -> FirstStart {
        let mut topology = Topology {
            alike: survey.alike,
            first_primary: survey.primary,
            asks_sentinels: survey.asks_sentinels,
            ..Topology::from(&survey.config)
        };
        for member in &mut topology.members {
            member.stop_grace = survey.stop_graces.get(&member.name).copied().unwrap_or(survey.stop_grace);
            member.has_restart_policy = !survey.without_restart.contains(&member.name);
        }
        FirstStart {
            summary: format!("{} in {}", survey.software, plural(topology.members.len() as u64, "container")),
            topology,
            system: serde_json::json!({ "compose": survey.config }),
            choices: survey.choices,
            warnings: survey.warnings,
            assumed: survey.assumed,
            left_out: survey.left_out,
            not_simulated: survey.not_simulated,
            profile: survey.profile,
            quorums: survey.quorums,
        }
    }
}
