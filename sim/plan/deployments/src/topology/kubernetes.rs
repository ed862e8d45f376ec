//! Gives the topology of manifests.

use super::{FirstStart, Member, Place, PlatformKind, Route, Topology};
use crate::RealSystem;
use crate::kubernetes::{Config, Container, PodFacts, Survey};
use firedrill_checkers::text::plural;

fn member(container: &Container) -> Member {
    Member {
        image: container.image.clone(),
        product: container.product.clone(),
        ..Member::new(&container.name, container.role, Place::Pod(container.pod.clone()))
    }
}

impl From<&Config> for Topology {
    fn from(config: &Config) -> Topology {
        let members: Vec<Member> = config.containers.iter().map(member).collect();
        Topology {
            platform: PlatformKind::Kubernetes(PodFacts::default()),
            route: Route::of_containers(&members, config.application.as_deref()),
            members,
            shards: config.shards.len(),
            application: config.tested_application.clone(),
            managed: config.managed.clone(),
            size: config.size.clone().unwrap_or_default(),
            warmup: config.warmup(),
            has_primary: config.has_primary,
            ..Topology::default()
        }
    }
}

impl From<Survey> for FirstStart {
    fn from(survey: Survey) -> FirstStart {
        let pods =
            survey.config.containers.iter().filter(|container| container.name == container.pod).count();
        FirstStart {
            topology: Topology {
                platform: PlatformKind::Kubernetes(survey.pods),
                with_standby: survey.with_standby.map(Box::new),
                alike: survey.alike,
                first_primary: survey.primary,
                asks_sentinels: survey.asks_sentinels,
                ..Topology::from(&survey.config)
            },
            system: serde_json::json!({ "kubernetes": survey.config }),
            summary: format!("{} in {}", survey.software, plural(pods as u64, "pod")),
            choices: survey.choices,
            warnings: survey.warnings,
            assumed: survey.assumed,
            left_out: survey.left_out,
            not_simulated: survey.config.omissions,
            profile: survey.profile,
            quorums: survey.quorums,
        }
    }
}
