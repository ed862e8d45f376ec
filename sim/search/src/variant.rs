//! Applies the settings of one run to a system, and evaluates the description for them.

use crate::description::{Command, Description, OwnRule};
use crate::kinds::Kind;
use firedrill_engine::backends::Backend;
use firedrill_engine::scenario::{LoadError, Scenario, load_begins, load_text, merge, view_of};
use firedrill_reports::text::{ms, plural};
use firedrill_servers::formula::{Formula, Scope};
use serde_json::{Value, json};

/// A system with certain settings. Times count in milliseconds.
#[derive(Default)]
pub(crate) struct Variant {
    pub base: Value,
    pub is_real: bool,
    pub data: Vec<String>,
    pub arbiters: Vec<String>,
    pub services: Vec<String>,
    pub shards: u16,
    pub has_primary: bool,
    pub first_fault: u64,
    pub detection: u64,
    pub rejoins: u64,
    pub recovery: u64,
    pub failover: Option<u64>,
    pub switchover: Option<u64>,
    pub interrupted_switchover: Option<u64>,
    pub replicates_within: Option<u64>,
    pub is_durable: bool,
    pub is_linearizable: bool,
    pub converges: bool,
    pub majority_may_fail: bool,
    pub kinds: Vec<Kind>,
    pub commands: Vec<Command>,
    pub background: Vec<String>,
    pub rules: Vec<OwnRule>,
}

/// Checks a generated scenario like a file. The error has no place, because no file has this text.
pub(crate) fn checked(scenario: &Value) -> Result<Scenario, String> {
    load_text(&scenario.to_string(), "").map(|loaded| loaded.scenario).map_err(|error| match error {
        LoadError::Bad(diagnosis) => diagnosis.what,
        other => other.to_string(),
    })
}

/// The promises about lost writes, in words.
pub(crate) const NO_LOSS: &str = "no lost write";
pub(crate) const NO_OLD_LOSS: &str = "no loss of writes older than";

impl Variant {
    pub fn new(mut base: Value, backend: Backend, description: &Description) -> Result<Variant, String> {
        base["duration"] = json!("10m");
        let scenario = checked(&base)?;
        let view = view_of(&scenario);
        let (data, arbiters): (Vec<_>, Vec<_>) =
            view.servers().into_iter().partition(|node| view.is_data_node(*node));
        let names = |nodes: Vec<_>| {
            nodes
                .into_iter()
                .map(|node| view.name(node).to_owned())
                .filter(|name| name != "operator")
                .collect()
        };
        if data.is_empty() {
            return Err("the system has no data node".to_owned());
        }
        let mut variant = Variant {
            base,
            is_real: backend == Backend::Binary,
            data: names(data),
            arbiters: names(arbiters),
            // The services of a model stand for an operator's tools, and those of Kubernetes for its control plane.
            services: if matches!(scenario.system.name(), "programs" | "compose") {
                names(view.services())
            } else {
                Vec::new()
            },
            shards: view.shards(),
            has_primary: firedrill_engine::systems::servers::show_failovers(&scenario.system),
            first_fault: load_begins(&scenario).micros() / 1_000,
            background: description.background.clone(),
            ..Variant::default()
        };
        variant.evaluate(description, &scenario)?;
        variant.kinds.retain(|kind| !kind.needs_names() || !view.host_names().is_empty());
        Ok(variant)
    }

    fn evaluate(&mut self, description: &Description, scenario: &Scenario) -> Result<(), String> {
        let system = &self.base["system"][scenario.system.name()];
        let mut variables =
            if scenario.system.needs_real_programs() { &system["settings"] } else { system }.clone();
        let latency = scenario.network.latency.p99;
        merge(
            &mut variables,
            &json!({ "data_nodes": self.data.len(), "arbiters": self.arbiters.len(), "real": self.is_real, "latency": latency }),
        );
        let scope = Scope::new(&variables);
        let needed =
            |name: &str, formula| scope.millis(formula)?.ok_or_else(|| format!("`{name}` needs a time"));
        let applies = |when: &Option<Formula>| when.as_ref().map_or(Ok(true), |when| scope.holds(when));
        let has_reads = scenario.workload.kind() != "queue";
        self.first_fault += needed("settles", &description.settles)?;
        self.detection = needed("detection", &description.detection)?;
        self.rejoins = needed("rejoins", &description.rejoins)?;
        self.recovery = needed("recovery", &description.recovery)?;
        self.failover = scope.millis(&description.failover)?;
        self.switchover = scope.millis(&description.switchover)?;
        self.interrupted_switchover = scope.millis(&description.interrupted_switchover)?;
        self.replicates_within = scope.millis(&description.replicates_within)?;
        self.is_durable = scope.holds(&description.durable)?;
        self.is_linearizable = scope.holds(&description.linearizable)? && has_reads;
        self.converges = scope.holds(&description.converges)? && has_reads;
        self.majority_may_fail = scope.holds(&description.majority_may_fail)?;
        for kind in Kind::USUAL
            .iter()
            .filter(|kind| !description.faults.contains_key(kind))
            .chain(description.faults.keys())
        {
            self.kinds.extend(applies(&description.faults.get(kind).cloned())?.then_some(kind));
        }
        for command in &description.commands {
            self.commands.extend(applies(&command.when)?.then(|| command.clone()));
        }
        for rule in &description.rules {
            self.rules.extend(applies(&rule.when)?.then(|| rule.clone()));
        }
        Ok(())
    }

    pub fn has_pods(&self) -> bool {
        !self.base["system"]["kubernetes"].is_null()
    }

    pub fn nodes(&self) -> impl Iterator<Item = &String> {
        self.data.iter().chain(&self.arbiters).chain(&self.services)
    }

    pub fn promises(&self) -> Vec<String> {
        let flag = |is_promised: bool, words: &str| is_promised.then(|| words.to_owned());
        let time = |time: Option<u64>, words: &str| time.map(|time| format!("{words} {}", ms(time as f64)));
        let usual = [
            flag(self.is_real, "no crash or failed assertion"),
            flag(self.is_durable, NO_LOSS),
            time(self.replicates_within, NO_OLD_LOSS),
            flag(self.is_linearizable, "linearizability"),
            flag(self.converges, "equal copies"),
            time(Some(self.recovery), "recovery within"),
            time(self.failover, "a failover within"),
            time(self.switchover, "a switchover within"),
            time(self.interrupted_switchover, "an interrupted one within"),
        ];
        let own = (!self.rules.is_empty()).then(|| plural(self.rules.len() as u64, "further rule"));
        usual.into_iter().flatten().chain(own).collect()
    }
}
