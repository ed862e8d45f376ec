//! The values of a chart: which were given, what was asked for, and options of the servers among them.

use super::known::{Chart, Kind};
use crate::deployment::known_bugs::Number;
use crate::deployment::pods::{HookFailover, Pods};
use crate::deployment::release::Release;
use crate::deployment::{Deployment, Nodes, millis};
use crate::error::Error;
use crate::redis::source::{Line, options, words};
use crate::sources::compose::on_command_line;
use crate::sources::haproxy;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;

/// No deployment has more.
const PODS_MAX: u32 = 1_000;

/// A drill does not wait longer for a pod.
const READY_AFTER_MAX_S: u64 = 600;

/// Wrong letters in the path of a misspelt value.
const SLIPS_MAX: usize = 2;

/// A warning names so many values at most.
const NAMED_MAX: usize = 3;

/// So many values of the sentinels are a copy of the chart's defaults.
const COPIED_MIN: usize = 20;

pub(super) struct Values<'v> {
    pub values: &'v Value,
    pub path: &'v Path,
    pub chart: Chart,
    /// The release of the chart, if it was named.
    pub named: Option<Number>,
    /// The values that were looked for.
    pub asked: RefCell<BTreeSet<String>>,
}

impl Values<'_> {
    /// Whether the chart was said to be older than this release.
    pub fn is_before(&self, release: Number) -> bool {
        self.named.is_some_and(|named| named < release)
    }

    /// Values that no chart reads, each a slip away from one that was looked for and is not there. Helm ignores them in silence.
    pub fn misspelt(&self) -> Vec<String> {
        let asked = self.asked.borrow();
        let absent: Vec<&String> = asked.iter().filter(|at| self.values.pointer(at).is_none()).collect();
        let mut given = Vec::new();
        pointers(self.values, "", &mut given);
        given.retain(|at| !asked.contains(at));
        let meant = |at: &String| {
            absent
                .iter()
                .find(|name| strsim::damerau_levenshtein(at, name) <= SLIPS_MAX)
                .map(|name| dotted(name))
        };
        let told = |at: &String| Some(format!("{} (did you mean {}?)", dotted(at), meant(at)?));
        given.iter().filter_map(told).collect()
    }

    /// The value at a path; helm takes numbers and texts alike.
    pub fn text(&self, pointer: &str) -> Option<String> {
        self.asked.borrow_mut().insert(pointer.to_owned());
        text(self.values.pointer(pointer)?)
    }

    /// The texts of a list.
    pub fn list(&self, pointer: &str) -> Option<Vec<String>> {
        self.asked.borrow_mut().insert(pointer.to_owned());
        Some(self.values.pointer(pointer)?.as_array()?.iter().filter_map(text).collect())
    }

    pub fn number(&self, pointer: &str, default: u32) -> Result<u32, Error> {
        let Some(text) = self.text(pointer) else { return Ok(default) };
        text.parse().map_err(|_| {
            let name = dotted(pointer);
            Error::BadInput(format!("{}: {name}: `{text}` is not a number", self.path.display()))
        })
    }

    /// How many pods.
    pub fn count(&self, pointer: &str, default: u32) -> Result<u32, Error> {
        let count = self.number(pointer, default)?;
        if count > PODS_MAX {
            return Err(Error::BadInput(format!("{}: {count} are more than {PODS_MAX}", dotted(pointer))));
        }
        Ok(count)
    }

    pub fn is_on(&self, pointer: &str) -> bool {
        // As YAML 1.1 has it, which Helm reads.
        self.text(pointer).is_some_and(|text| ["true", "yes", "on"].contains(&text.to_lowercase().as_str()))
    }

    /// Whether nothing turns this off that is on by default.
    pub fn stays_on(&self, pointer: &str) -> bool {
        self.text(pointer).is_none() || self.is_on(pointer)
    }

    /// Options of the servers that stand in values as text.
    pub fn options(&self, texts: &[Option<String>]) -> Result<Vec<Line>, Error> {
        let texts: Vec<&str> = texts.iter().flatten().map(String::as_str).collect();
        options(&texts.join("\n"), self.path)
    }

    /// `disableCommands`: commands without a name.
    pub fn disabled(&self, pointer: &str) -> Vec<Line> {
        let all = self.list(pointer).unwrap_or_else(|| vec!["FLUSHDB".to_owned(), "FLUSHALL".to_owned()]);
        all.into_iter()
            .map(|command| Line(vec!["rename-command".to_owned(), command, String::new()]))
            .collect()
    }

    /// `extraFlags`: options on the command line, which count more than those in files.
    pub fn flags(&self, pointer: &str) -> Vec<Line> {
        let all = self.list(pointer).unwrap_or_default().join(" ");
        on_command_line(&words(&all).unwrap_or_default())
    }

    /// The password of servers and clients, if it is among the values.
    pub fn password(&self, pointer: &str) -> Vec<Line> {
        let password = self.text(pointer).filter(|password| !password.is_empty());
        let lines = |password: String| {
            ["requirepass", "masterauth"].map(|option| Line(vec![option.to_owned(), password.clone()]))
        };
        password.map(lines).into_iter().flatten().collect()
    }

    /// From a pod's start to the moment when it is ready, at the earliest. Each of its containers has a probe; of that the chart's
    /// defaults are given: seconds until the first try, seconds between tries, and successes in a row.
    pub fn ready_after_ms(&self, probes: &[(&str, [u32; 3])], least: &str) -> Result<u64, Error> {
        let mut after = 0;
        for (probe, [delay, period, successes]) in probes {
            if !self.stays_on(&format!("{probe}/enabled")) {
                continue;
            }
            let number =
                |name: &str, default| self.number(&format!("{probe}/{name}"), default).map(u64::from);
            let again = number("successThreshold", *successes)?.saturating_sub(1);
            after =
                after.max(number("initialDelaySeconds", *delay)? + again * number("periodSeconds", *period)?);
        }
        Ok((after + u64::from(self.number(least, 0)?)).min(READY_AFTER_MAX_S) * 1_000)
    }

    /// The group that the sentinels watch, with these options: where each stands, and the chart's default.
    pub fn sentinels(&self, options: [(&str, &str, u32); 3]) -> Result<Vec<Line>, Error> {
        let line = |words: &[&str]| Line(words.iter().map(|word| (*word).to_owned()).collect());
        let quorum = self.number("/sentinel/quorum", 2)?.to_string();
        let mut lines = vec![line(&["sentinel", "monitor", "mymaster", "chart", "6379", &quorum])];
        for (option, pointer, default) in options {
            lines.push(line(&["sentinel", option, "mymaster", &self.number(pointer, default)?.to_string()]));
        }
        Ok(lines)
    }

    /// Each pod has a server and a sentinel. Its start script asks the sentinels for the primary, and clients know these by the name of a
    /// Service.
    pub fn watched(
        &self,
        lines: Vec<Line>,
        release: Release,
        count: u32,
        (pods, script): (Pods, &str),
    ) -> Result<Deployment, Error> {
        let nodes =
            Nodes { replicas: count.saturating_sub(1), sentinels: count, together: true, ..Nodes::default() };
        let mut found = Deployment { pods: Some(pods), ..Deployment::of(lines, release, Some(nodes))? };
        if let HookFailover::Missed(why) = pods.failover {
            found.assumed.push(why.to_owned());
        }
        let sentinel = &mut found.system["sentinel"];
        sentinel["data"]["start_script"] = json!(script);
        if !pods.keeps_address && sentinel["announce-hostnames"] != true {
            sentinel["client"]["sentinels_by_name"] = json!(true);
            let repaired_after_ms = millis(sentinel.get("failover-timeout")).unwrap_or(0);
            found.pods = Some(Pods { repaired_after_ms, ..pods });
        }
        Ok(found)
    }

    /// A primary that no sentinel watches: clients and replicas know it by the name of a Service. `probe`: that of its readiness.
    pub fn unwatched(
        &self,
        lines: Vec<Line>,
        release: Release,
        replicas: u32,
        (pods, probe): (Pods, &str),
    ) -> Result<Deployment, Error> {
        let nodes = Nodes { replicas, ..Nodes::default() };
        let mut found = Deployment { pods: Some(pods), ..Deployment::of(lines, release, Some(nodes))? };
        let ready = pods.unseen_ms() / 1_000;
        found.assumed.push(format!(
            "clients dial the Service of the primary, which leads to its pod only when that is ready: {ready} s after each start ({probe})"
        ));
        if let Some(ignored) = self.ignored_sentinels() {
            found.warnings.push(ignored);
        }
        Ok(found)
    }

    /// Values of sentinels that the chart does not start. In a copy of all its defaults they mean nothing.
    fn ignored_sentinels(&self) -> Option<String> {
        let mut given = Vec::new();
        pointers(self.values.get("sentinel")?, "/sentinel", &mut given);
        let is_on = self.is_on("/sentinel/enabled");
        given.retain(|at| at != "/sentinel/enabled");
        if given.len() > COPIED_MIN || given.is_empty() && !is_on {
            return None;
        }
        let why = match self.chart.kind {
            Kind::Valkey => "this chart has no sentinels",
            _ if is_on => "`architecture` is not `replication`, so the chart starts no sentinels",
            _ => "`sentinel.enabled` is not true, so the chart starts no sentinels",
        };
        let names: Vec<String> = given.iter().take(NAMED_MAX).map(|at| dotted(at)).collect();
        let and = if names.is_empty() { "" } else { " and ignores " };
        Some(format!("{why}{and}{}: no replica is promoted", names.join(", ")))
    }

    /// Says what these values change that is not simulated: each with its consequence, if it is set.
    pub fn say_unread(&self, found: &mut Deployment, values: &[(&str, &str)]) {
        for (pointer, comes) in values {
            self.asked.borrow_mut().insert((*pointer).to_owned());
            let is_set = self.values.pointer(pointer).is_some_and(|value| match value {
                Value::Bool(is_on) => *is_on,
                Value::Null => false,
                Value::String(text) => !text.is_empty(),
                Value::Array(all) => !all.is_empty(),
                Value::Object(all) => !all.is_empty(),
                Value::Number(_) => true,
            });
            if is_set {
                found.cannot.push(format!("{} ({comes})", dotted(pointer)));
            }
        }
    }
}

/// Clients dial a Service of the primary, which changes so many seconds after a failover.
pub(super) fn dial_service(found: &mut Deployment, how: &str, after_s: u64) {
    let sentinel = &mut found.system["sentinel"];
    sentinel["client"]["finds_primary_by"] = json!("name");
    sentinel["client-reconfig-script"] = json!({ "takes": format!("{after_s}s"), "moves_name": true });
    found.proxy_ms = after_s * 1_000;
    haproxy::keep_late_connections(found);
    lead_to_pods(found);
    found.assumed.push(format!(
        "clients dial the Service of the primary, and no sentinel: {how}, up to {after_s} s after a failover"
    ));
}

/// A Service, and a proxy that asks for names, lead to the next pod too, whatever address that has. For clients it keeps its own.
pub(super) fn lead_to_pods(found: &mut Deployment) {
    if let Some(pods) = &mut found.pods {
        pods.keeps_address = true;
    }
    let script = &mut found.system["sentinel"]["data"]["start_script"];
    if script == "asks_sentinels_in_new_pods" {
        *script = json!("asks_sentinels");
    }
}

/// The path as people write it.
pub(super) fn dotted(pointer: &str) -> String {
    pointer[1..].replace('/', ".")
}

fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Null => None,
        value => Some(value.to_string()),
    }
}

/// The paths of all single values, as JSON pointers.
fn pointers(value: &Value, at: &str, found: &mut Vec<String>) {
    match value {
        Value::Object(fields) => {
            fields.iter().for_each(|(name, value)| pointers(value, &format!("{at}/{name}"), found));
        }
        _ => found.push(at.to_owned()),
    }
}
