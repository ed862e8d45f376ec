//! Lists the changes that `--advise` tries. An operator can make each of them to the real software.

use crate::explore::{find, set_text};
use crate::scenario::{Loaded, Scenario, Span};
use serde_json::Value;

pub(super) struct Change {
    systems: &'static [&'static str],
    needs: Needs,
    /// Names as `sweep --vary` takes them, with their new values. Changes with the same first name are alternatives.
    pub values: &'static [(&'static str, &'static str)],
    pub words: &'static str,
    /// What the change costs outside of the scenarios.
    pub cost: &'static str,
}

/// What the software must have for an operator to make a change.
#[derive(Clone, Copy)]
enum Needs {
    Nothing,
    Sentinels,
    /// Valkey, or Redis in this major release or a later one. Pika has no such option or command.
    RedisSince(u32),
    /// Coordinators of a Memgraph that has this setting.
    CoordinatorSettings,
    /// A Memgraph from before 3.13.
    OlderMemgraph,
}

/// Older releases of Memgraph take the coordinators' timeouts from flags.
const COORDINATOR_SETTINGS_SINCE: [u32; 2] = [3, 10];

const REDIS: &[&str] = &["sentinel", "cluster"];

pub(super) const CHANGES: &[Change] = &[
    Change {
        systems: &["sentinel"],
        needs: Needs::Sentinels,
        values: &[("down-after-milliseconds", "5s")],
        words: "Set `down-after-milliseconds 5000` on the sentinels.",
        cost: "A stall of about 5 s then causes a failover.",
    },
    Change {
        systems: &["sentinel"],
        needs: Needs::Sentinels,
        values: &[("down-after-milliseconds", "3s")],
        words: "Set `down-after-milliseconds 3000` on the sentinels.",
        cost: "A stall of about 3 s then causes a failover.",
    },
    Change {
        systems: &["sentinel"],
        needs: Needs::Sentinels,
        values: &[("failover-timeout", "10s")],
        words: "Set `failover-timeout 10000` on the sentinels.",
        cost: "A promotion that takes longer than 10 s is then given up and repeated.",
    },
    Change {
        systems: &["cluster"],
        needs: Needs::Nothing,
        values: &[("cluster-node-timeout", "5s")],
        words: "Set `cluster-node-timeout 5000`.",
        cost: "A stall of about 5 s then causes a failover.",
    },
    Change {
        systems: &["cluster"],
        needs: Needs::Nothing,
        values: &[("cluster-node-timeout", "3s")],
        words: "Set `cluster-node-timeout 3000`.",
        cost: "A stall of about 3 s then causes a failover.",
    },
    Change {
        systems: REDIS,
        needs: Needs::RedisSince(5),
        values: &[("min-replicas-to-write", "1"), ("min-replicas-max-lag", "2s")],
        words: "Set `min-replicas-to-write 1` and `min-replicas-max-lag 2`.",
        cost: "A primary without a working replica then refuses writes.",
    },
    Change {
        systems: REDIS,
        needs: Needs::RedisSince(2),
        values: &[("persistence", "log_every_second")],
        words: "Set `appendonly yes` with `appendfsync everysec`.",
        cost: "The servers then write to disk constantly, and a disk that hangs blocks them.",
    },
    Change {
        systems: &["sentinel"],
        needs: Needs::RedisSince(3),
        values: &[("wait_replicas", "1")],
        words: "Make the application send `WAIT 1 100` after each write, and treat a reply of 0 as an error.",
        cost: "Each write then waits for a replica.",
    },
    Change {
        systems: &["memgraph"],
        needs: Needs::CoordinatorSettings,
        values: &[("instance_down_timeout_sec", "3")],
        words: "Set the coordinator setting `instance_down_timeout_sec` to 3.",
        cost: "A stall of about 3 s then causes a failover.",
    },
    Change {
        systems: &["memgraph"],
        needs: Needs::OlderMemgraph,
        values: &[("system.memgraph.version", "3.13")],
        words: "Upgrade to Memgraph 3.13.",
        cost: "A commit then succeeds with only a warning while a SYNC replica is down.",
    },
    Change {
        systems: &["memgraph"],
        needs: Needs::Nothing,
        values: &[("storage-wal-file-flush-every-n-tx", "1")],
        words: "Set `--storage-wal-file-flush-every-n-tx=1`.",
        cost: "Each commit then waits for the disk.",
    },
];

impl Needs {
    fn are_met_by(self, scenario: &Scenario) -> bool {
        let settings = &scenario.to_value()["system"][scenario.system.name()];
        let version = settings["version"].as_str().unwrap_or_default();
        // For a release that the model does not describe, `version` is only the stand-in, and `not_simulated` names the real one.
        let release = |product: &str| {
            let entry = scenario.not_simulated.iter().find_map(|entry| entry.strip_prefix(product));
            let text = entry.unwrap_or(version).trim_start_matches(|c: char| !c.is_ascii_digit());
            let mut parts = text.split(['.', ' ']).map_while(|part| part.parse::<u32>().ok());
            [parts.next().unwrap_or(0), parts.next().unwrap_or(0)]
        };
        match self {
            Needs::Nothing => true,
            Needs::Sentinels => settings["sentinels"] != 0,
            Needs::RedisSince(major) => !version.starts_with("pika") && release("Redis ")[0] >= major,
            Needs::CoordinatorSettings => {
                settings["coordinators"] != 0 && release("Memgraph ") >= COORDINATOR_SETTINGS_SINCE
            }
            Needs::OlderMemgraph => release("Memgraph ") < [3, 13],
        }
    }
}

impl Change {
    /// The scenario with this change. Returns `None` if the software lacks the option, or if the scenario is as strict already.
    pub fn apply(&self, scenario: &Scenario) -> Option<Loaded> {
        if !self.systems.contains(&scenario.system.name()) || !self.needs.are_met_by(scenario) {
            return None;
        }
        let mut changed: Option<Loaded> = None;
        for (name, value) in self.values {
            let current = changed.as_ref().map_or(scenario, |loaded| &loaded.scenario);
            let field = find(current, name).ok()?;
            if !field.value.as_ref().is_some_and(|old| is_as_strict(name, old, value)) {
                changed = Some(set_text(current, &field.path, value).ok()?);
            }
        }
        changed.filter(|loaded| loaded.scenario != *scenario)
    }
}

/// Whether a setting's present value goes at least as far as the new one, so that the change would be a step back.
fn is_as_strict(name: &str, old: &Value, new: &str) -> bool {
    match (name, old) {
        ("min-replicas-to-write" | "wait_replicas", _) => old.as_u64() >= new.parse().ok(),
        (_, Value::Number(old)) => old.as_u64() <= new.parse().ok(),
        (_, Value::String(old)) => match (old.parse::<Span>(), new.parse::<Span>()) {
            (Ok(old), Ok(new)) => !old.0.is_zero() && old.0 <= new.0,
            _ => old == "log_always",
        },
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scenario(system: &str, settings: &str) -> Scenario {
        let text = format!(r#"{{"name": "a", "system": {{"{system}": {settings}}}}}"#);
        crate::scenario::load_text(&text, "a.json").expect("it is valid").scenario
    }

    #[test]
    fn every_change_applies_once_to_the_defaults_of_its_systems() {
        for change in CHANGES {
            for system in change.systems {
                let changed = change.apply(&scenario(system, "{}")).expect(change.words);
                assert!(change.apply(&changed.scenario).is_none(), "{}", change.words);
            }
        }
    }

    #[test]
    fn only_options_that_the_software_has_are_offered() {
        let offered = |system: &str, settings: &str, not_simulated: &[&str]| -> String {
            let mut scenario = scenario(system, settings);
            scenario.not_simulated = not_simulated.iter().map(|entry| (*entry).to_owned()).collect();
            CHANGES
                .iter()
                .filter(|change| change.apply(&scenario).is_some())
                .map(|change| change.words)
                .collect()
        };
        for (all, has, lacks) in [
            (
                offered("sentinel", r#"{"version": "pika-4"}"#, &[]),
                "down-after",
                &["min-replicas", "appendonly", "WAIT"][..],
            ),
            (
                offered("sentinel", r#"{"version": "redis-6.2"}"#, &["Redis 3 (to test it)"]),
                "WAIT",
                &["min-replicas"],
            ),
            (offered("sentinel", r#"{"version": "redis-6.2"}"#, &["Redis 2.8.24"]), "appendonly", &["WAIT"]),
            (offered("sentinel", r#"{"sentinels": 0}"#, &[]), "appendonly", &["sentinels"]),
            (offered("memgraph", r#"{"version": "3.4.0"}"#, &[]), "Upgrade", &["coordinator setting"]),
            (offered("memgraph", "{}", &["Memgraph 2.22.0"]), "Upgrade", &["coordinator setting"]),
        ] {
            assert!(all.contains(has) && !lacks.iter().any(|option| all.contains(option)), "{all}");
        }
    }

    #[test]
    fn no_change_loosens_a_strict_deployment() {
        let strict = r#"{"down-after-milliseconds": "1s", "failover-timeout": "5s", "client": {"wait_replicas": 2},
            "data": {"min-replicas-to-write": 2, "min-replicas-max-lag": "1s", "persistence": "log_always"}}"#;
        let strict = scenario("sentinel", strict);
        assert!(CHANGES.iter().all(|change| change.apply(&strict).is_none()));
    }
}
