//! Applies the changes that `--advise` tries to a model. They come from the `advice` in the folders of the servers.

use firedrill_engine::scenario::{Loaded, Scenario, Span};
use firedrill_gallery::profiles::formula::Scope;
use firedrill_gallery::profiles::{Catalog, KnownFix};
use firedrill_search::explore::{find, set_text};
use serde_json::{Value, json};

#[derive(Clone, Copy)]
pub(super) struct Change {
    /// The name of the server that has the option.
    product: &'static str,
    pub advice: &'static KnownFix,
}

impl Change {
    pub fn all() -> impl Iterator<Item = Change> {
        let products = Catalog::built_in().products().iter();
        products.flat_map(|it| it.advice.iter().map(|advice| Change { product: &it.name, advice }))
    }

    /// Whether the software of a scenario lets an operator make this change.
    fn is_possible(&self, scenario: &Scenario) -> bool {
        let Some(condition) = &self.advice.when else { return true };
        let mut settings = scenario.to_value()["system"][scenario.system.name()].take();
        let version = settings["version"].as_str().unwrap_or_default().to_owned();
        // For a release that the model does not describe, `version` is only the stand-in, and `not_simulated` names the real one.
        let entry =
            scenario.not_simulated.iter().find_map(|it| it.strip_prefix(self.product)?.strip_prefix(' '));
        let text = entry.unwrap_or(&version).trim_start_matches(|c: char| !c.is_ascii_digit());
        let mut parts = text.split(['.', ' ']).map_while(|part| part.parse::<u32>().ok());
        settings["release"] = json!([parts.next().unwrap_or(0), parts.next().unwrap_or(0)]);
        settings["version"] = version.into();
        Scope::new(&settings).condition(condition).expect("a test evaluates the built-in conditions")
    }

    /// The scenario with this change. Returns `None` if the software lacks the option, or if the scenario is as strict already.
    pub fn apply(&self, scenario: &Scenario) -> Option<Loaded> {
        if !self.advice.models.iter().any(|name| name == scenario.system.name())
            || !self.is_possible(scenario)
        {
            return None;
        }
        let mut changed: Option<Loaded> = None;
        for (name, value) in &self.advice.set {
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
        firedrill_engine::scenario::load_text(&text, "a.json").expect("it is valid").scenario
    }

    #[test]
    fn every_change_applies_once_to_the_defaults_of_its_systems() {
        for change in Change::all() {
            for system in &change.advice.models {
                let changed = change.apply(&scenario(system, "{}")).expect(&change.advice.change);
                assert!(change.apply(&changed.scenario).is_none(), "{}", change.advice.change);
            }
        }
    }

    #[test]
    fn only_options_that_the_software_has_are_offered() {
        let offered = |system: &str, settings: &str, not_simulated: &[&str]| -> String {
            let mut scenario = scenario(system, settings);
            scenario.not_simulated = not_simulated.iter().map(|entry| (*entry).to_owned()).collect();
            Change::all()
                .filter(|change| change.apply(&scenario).is_some())
                .map(|change| change.advice.change.as_str())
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
        assert!(Change::all().all(|change| change.apply(&strict).is_none()));
    }
}
