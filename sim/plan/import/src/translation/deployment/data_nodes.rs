//! The settings of data nodes: replication, memory and persistence.

use super::Deployment;
use crate::Error;
use crate::translation::redis::directives::{bytes, leading_number};
use crate::translation::redis::options::{DATA, Form, MEMORY, SENTINEL};
use crate::translation::redis::printed::USED_MEMORY;
use firedrill_engine::scenario::Bytes;
use firedrill_protocols::redis::config::settings::Memory;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Writes of the drills' load.
const WRITES_PER_S: u64 = 100;

impl Deployment {
    /// The settings that data nodes have in all kinds of deployments.
    pub(super) fn replication(
        &mut self,
        data: &mut BTreeMap<String, String>,
    ) -> Result<Map<String, Value>, Error> {
        let mut settings = Map::new();
        if data.get("repl-diskless-sync").is_some_and(|value| value.eq_ignore_ascii_case("no")) {
            data.retain(|name, _| !name.starts_with("repl-diskless-sync"));
            self.used.push("repl-diskless-sync no: full copies begin without a delay".to_owned());
            settings.insert("repl-diskless-sync-delay".to_owned(), json!("0s"));
        }
        self.take(&mut settings, data, DATA)?;
        if data.get("maxmemory").is_some_and(|limit| limit != "0") {
            self.take(&mut settings, data, MEMORY)?;
        }
        self.data_size(&mut settings, data);
        Ok(settings)
    }

    /// What a node holds, and how long it needs to have it all again.
    fn data_size(&mut self, settings: &mut Map<String, Value>, data: &mut BTreeMap<String, String>) {
        let Some(bytes) = data.remove(USED_MEMORY).and_then(|bytes| bytes.parse().ok()) else { return };
        self.used.push(format!("{USED_MEMORY} {bytes}"));
        settings.insert("data_size".to_owned(), json!(Bytes(bytes).to_string()));
        let memory = Memory { data_size: Bytes(bytes), ..Memory::default() };
        self.return_s = (memory.load_time() + memory.copy_time()).as_secs();
    }

    /// Moves options into the settings, in the form that scenarios have.
    pub(super) fn take(
        &mut self,
        settings: &mut Map<String, Value>,
        options: &mut BTreeMap<String, String>,
        known: &[(&str, Form)],
    ) -> Result<(), Error> {
        for (name, form) in known {
            let Some(value) = options.remove(*name) else { continue };
            let is_of_sentinel = SENTINEL.iter().any(|(option, _)| option == name);
            let number = leading_number(&value).to_string();
            if is_of_sentinel && number != value {
                self.warnings.push(format!(
                    "sentinel {name}: sentinels read only the leading digits of its value, so it is {number}"
                ));
            }
            let value = if is_of_sentinel { number } else { value };
            let written = written(&value, *form)
                .ok_or_else(|| Error::BadInput(format!("{name}: the simulation cannot use this value\n  help: correct it, or leave the option out")))?;
            self.used.push(format!("{name} {value}"));
            settings.insert((*name).to_owned(), written);
        }
        Ok(())
    }

    pub(super) fn persistence(
        &mut self,
        settings: &mut Map<String, Value>,
        data: &mut BTreeMap<String, String>,
        snapshots: Option<Vec<String>>,
    ) {
        let told = data.remove("appendonly");
        let is_set = told.is_some();
        let log = told.is_some_and(|value| value.eq_ignore_ascii_case("yes"));
        let sync = data.remove("appendfsync").unwrap_or_else(|| "everysec".to_owned()).to_lowercase();
        self.has_log = log;
        let kept = match (log, sync.as_str(), &snapshots) {
            (true, "always", _) => "log_always",
            (true, _, _) => "log_every_second",
            (false, _, Some(rules)) if rules.is_empty() => "nothing",
            (false, _, _) => "snapshots",
        };
        if log && sync == "no" {
            self.cannot.push("appendfsync no (simulated as everysec)".to_owned());
        }
        match (log, is_set) {
            (true, _) => self.used.push(format!("appendonly yes, appendfsync {sync}")),
            (false, true) => self.used.push("appendonly no".to_owned()),
            (false, false) => {
                let comes = "the default, so a server that is started again has its last snapshot only";
                self.assumed.push(format!("appendonly no: {comes}"));
            }
        }
        if kept == "nothing" {
            let comes = "a primary that is back before a failover is empty, and its replicas copy that";
            self.warnings.push(format!("neither `appendonly` nor `save`: {comes}"));
        }
        settings.insert("persistence".to_owned(), json!(kept));
        if kept == "snapshots" {
            let rules = snapshots.as_ref().map_or_else(|| DEFAULT_SAVE.to_owned(), |rules| rules.join(" "));
            self.snapshot_after_s = snapshot_due(&rules);
        }
        if let Some(rules) = snapshots.filter(|rules| !rules.is_empty()) {
            self.used.push(format!("save {}", rules.join(" ")));
            settings.insert("save".to_owned(), json!(rules.join(" ")));
        }
    }
}

/// `save` of the servers where the files say nothing.
pub(super) const DEFAULT_SAVE: &str = "3600 1 300 100 60 10000";

/// When the first rule of `save` is met, at the drills' hundred writes a second.
pub(super) fn snapshot_due(rules: &str) -> Option<u64> {
    let numbers: Vec<u64> = rules.split_whitespace().filter_map(|number| number.parse().ok()).collect();
    numbers.as_chunks::<2>().0.iter().map(|rule| rule[0].max(rule[1] / WRITES_PER_S)).min()
}

/// A value of a configuration file as scenarios write it.
fn written(value: &str, form: Form) -> Option<Value> {
    let number = || value.parse::<u64>().ok();
    Some(match form {
        Form::Number => json!(number()?),
        Form::Seconds => json!(format!("{}s", number()?)),
        Form::Milliseconds => json!(format!("{}ms", number()?)),
        Form::Bytes => json!(Bytes(bytes(value)?.try_into().ok()?).to_string()),
        Form::Text => json!(value.to_lowercase()),
        Form::YesNo => match value.to_lowercase().as_str() {
            "yes" => json!(true),
            "no" => json!(false),
            _ => return None,
        },
    })
}
