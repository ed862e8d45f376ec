//! Describes a scenario's system in the terms that its operators use.

use crate::cover::agreement::{self, Agreement, Servers};
use firedrill_engine::scenario::Scenario;
use firedrill_reports::cover::listed;
use firedrill_reports::text::plural;
use firedrill_systems::SystemConfig;
use serde_json::Value;

#[derive(Default)]
pub(super) struct Description {
    pub software: String,
    pub topology: String,
    pub settings: String,
    /// How closely the model agrees with real servers.
    pub accuracy: String,
}

/// Describes the system of a scenario for the cover of a report. A named program replaces the description of the
/// software, and the checks of the user's application are appended to the topology. A field is empty if nothing is
/// known about it.
pub(super) fn describe(scenario: &Scenario) -> Description {
    let config = &scenario.to_value()["system"][scenario.system.name()];
    let number = |name: &str| config[name].as_u64().unwrap_or(0);
    let some = |name: &str, noun: &str| plural(number(name), noun);
    let mut description = match SystemConfig::of(scenario) {
        SystemConfig::Sentinel(_) => Description {
            topology: format!(
                "{}1 primary and {}, watched by {} with a quorum of {}{}",
                if number("groups") > 1 { format!("{} groups of ", number("groups")) } else { String::new() },
                some("replicas", "replica"),
                some("sentinels", "sentinel"),
                config["quorum"].as_u64().unwrap_or(number("sentinels") / 2 + 1),
                if config["proxy"].is_null() { "" } else { ", behind a proxy" },
            ),
            ..redis(config, &config["data"], &["down-after-milliseconds", "failover-timeout"])
        },
        SystemConfig::Cluster(_) => Description {
            topology: cluster(config),
            ..redis(config, config, &["cluster-node-timeout", "cluster-require-full-coverage"])
        },
        SystemConfig::Memgraph(_) => {
            let modes: Vec<String> =
                config["instances"].as_array().into_iter().flatten().map(plain).collect();
            let names =
                ["instance_down_timeout_sec", "instance_health_check_frequency_sec", "sync_failover_only"];
            Description {
                software: format!("Memgraph {}", plain(&config["version"])),
                topology: format!(
                    "{} ({}) and {}",
                    plural(modes.len() as u64, "data instance"),
                    modes.join(", ").to_uppercase(),
                    some("coordinators", "coordinator")
                ),
                settings: settings(&config["settings"], &names).join(", "),
                accuracy:
                    "The model of Memgraph follows its source code, and was not compared with real servers."
                        .to_owned(),
            }
        }
        SystemConfig::Raft(_) => Description {
            software: "Firedrill's own Raft store".to_owned(),
            topology: some("servers", "server"),
            settings: settings(config, &["heartbeat", "election_min", "election_max", "pre_vote"]).join(", "),
            accuracy: String::new(),
        },
        SystemConfig::Agent(_) => Description {
            software: "Firedrill's own lease-based failover agent".to_owned(),
            topology: listed(&[
                some("agents", "data node"),
                some("coordinators", "coordinator"),
                some("routers", "router"),
            ]),
            settings: [settings(config, &["replication", "fence"]), settings(&config["lease"], &["ttl"])]
                .concat()
                .join(", "),
            accuracy: String::new(),
        },
        SystemConfig::Programs(config) => super::programs::describe(scenario, config),
        SystemConfig::Kubernetes(config) => super::containers::describe_pods(config),
        SystemConfig::Compose(config) => super::containers::describe(scenario, config),
        _ => Description {
            topology: listed(&firedrill_engine::scenario::view_of(scenario).node_names()),
            ..Description::default()
        },
    };
    if let Some(program) = SystemConfig::of(scenario).program() {
        description.software = program.to_owned();
    }
    let titles = firedrill_systems::servers::tested_application(SystemConfig::of(scenario))
        .map_or(&[][..], |it| &it.titles);
    if !titles.is_empty() {
        let all = listed(&Vec::from_iter(titles.iter().map(|title| format!("`{title}`"))));
        description.topology = format!(
            "{}. The application was checked with {all}.",
            description.topology.trim_end_matches('.')
        );
    }
    description
}

/// The shards of a cluster, which may have different numbers of replicas.
fn cluster(config: &Value) -> String {
    let number = |value: &Value| value.as_u64().unwrap_or(0);
    let replicas = |shard: u64| {
        let of_first = if shard == 0 { number(&config["extra_replicas"]) } else { 0 };
        number(&config["replicas"]) + number(&config["extra_replicas_by_shard"][shard as usize]) + of_first
    };
    let all: Vec<u64> = (0..number(&config["shards"])).map(replicas).collect();
    let replicas = match all.first().filter(|first| all.iter().all(|other| other == *first)) {
        Some(each) => format!("{} each", plural(*each, "replica")),
        None => format!("{} replicas", listed(&all.iter().map(u64::to_string).collect::<Vec<_>>())),
    };
    format!("A cluster of {} with {replicas}", plural(all.len() as u64, "shard"))
}

/// Redis, Valkey or Pika. `data` holds the settings of the data nodes.
fn redis(config: &Value, data: &Value, failover: &[&str]) -> Description {
    let version = plain(&config["version"]);
    let (product, release) = version.split_once('-').unwrap_or((&version, ""));
    let persistence = match data["persistence"].as_str() {
        Some("log_every_second") => "appendonly yes, appendfsync everysec",
        Some("log_always") => "appendonly yes, appendfsync always",
        Some("nothing") => "no persistence",
        None if product == "pika" => "default persistence",
        _ => "appendonly no",
    };
    let limits = ["min-replicas-to-write", "min-replicas-max-lag"];
    let limits = &limits[..if data[limits[0]] == 0 { 1 } else { 2 }];
    let (measured, servers) =
        if product == "pika" { (Servers::Pika, "Pika") } else { (Servers::Redis, "Redis and Valkey") };
    let Agreement { agreeing, figures, .. } = agreement::published_for(measured);
    Description {
        software: format!("{}{} {release}", product[..1].to_uppercase(), &product[1..]),
        settings: [settings(config, failover), settings(data, limits), vec![persistence.to_owned()]]
            .concat()
            .join(", "),
        accuracy: format!(
            "In a comparison with real {servers} servers, {agreeing} of {figures} figures of the model agreed, with a tolerance of about 10 %."
        ),
        ..Description::default()
    }
}

fn settings(config: &Value, names: &[&str]) -> Vec<String> {
    let given = names.iter().filter(|name| !config[name].is_null());
    given.map(|name| format!("{name} {}", plain(&config[name]))).collect()
}

pub(super) fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(flag) => if *flag { "yes" } else { "no" }.to_owned(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_published_calibration_can_be_read() {
        for (servers, plausible) in [(Servers::Redis, 500..5_000), (Servers::Pika, 20..500)] {
            let Agreement { agreeing, figures, .. } = agreement::published_for(servers);
            assert!(
                plausible.contains(&figures) && agreeing > figures / 2 && agreeing <= figures,
                "{servers:?}"
            );
        }
    }

    #[test]
    fn shards_with_different_numbers_of_replicas_are_not_called_equal() {
        let config = serde_json::json!({"shards": 3, "replicas": 1, "extra_replicas": 1});
        assert_eq!(cluster(&config), "A cluster of 3 shards with 2, 1 and 1 replicas");
    }

    #[test]
    fn every_modelled_system_names_its_software_nodes_and_settings() {
        for system in SystemConfig::defaults() {
            let text = format!(r#"{{"name": "a", "system": {{"{}": {{}}}}}}"#, system.name());
            let found = describe(
                &firedrill_engine::scenario::load_text(&text, "a.json").expect("it is valid").scenario,
            );
            assert!(found.software.len() > 6 && found.settings.contains(", "), "{}", system.name());
            assert!(found.topology.contains('3') && !found.topology.contains(" 0 "), "{}", found.topology);
        }
    }
}
