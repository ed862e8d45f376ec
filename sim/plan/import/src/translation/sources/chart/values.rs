//! Looks up the values of a chart and extracts the servers' options from them. It remembers which paths were
//! looked up, so that it can point out misspelt keys.

use super::bitnami_older;
use super::known::{Chart, Kind};
use crate::Error;
use crate::translation::containers::files::Chunk;
use crate::translation::deployment::known_bugs::Number;
use crate::translation::deployment::pods::{Pods, READY_AFTER_MAX_S};
use crate::translation::deployment::{Deployment, Nodes};
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::Ledger;
use crate::translation::redis::conf::{self, TextLine};
use crate::translation::redis::line::{Line, Origin};
use crate::translation::redis::release::Release;
use crate::translation::sources::haproxy;
use serde_json::json;
use std::cell::RefCell;
use std::collections::BTreeSet;

/// Wrong letters in the path of a misspelt value.
const SLIPS_MAX: usize = 2;

/// Only this many unread values are compared with the names of the chart.
const MISSPELT_MAX: usize = 1_000;

/// A warning names so many values at most.
const NAMED_MAX: usize = 3;

/// So many values of the sentinels are a copy of the chart's defaults.
const COPIED_MIN: usize = 20;

pub(super) struct Values<'v> {
    pub ledger: &'v Ledger,
    pub root: Cursor<'v>,
    pub chart: Chart,
    /// The release of the chart, if it was named.
    pub named: Option<Number>,
    /// Whether the values have the names of Bitnami's chart before 14.0.0.
    pub has_old_names: bool,
    /// The paths that were looked for.
    pub asked: RefCell<BTreeSet<String>>,
}

impl<'v> Values<'v> {
    /// Whether the chart was said to be older than this release.
    pub fn is_before(&self, release: Number) -> bool {
        self.named.is_some_and(|named| named < release)
    }

    /// Returns the value at a path such as `/sentinel/quorum`.
    pub fn at(&self, path: &str) -> Cursor<'v> {
        self.asked.borrow_mut().insert(path.to_owned());
        self.root.at(&if self.has_old_names { bitnami_older::old_path(path) } else { path.to_owned() })
    }

    /// Explains each unread value that is one slip away from a missing one. Helm ignores such values in silence.
    pub fn explain_misspelt(&self) {
        let asked = self.asked.borrow();
        let absent: Vec<&String> = asked.iter().filter(|path| !self.root.at(path).exists()).collect();
        let mut given = Vec::new();
        leaves(self.root, "", &mut given);
        let unread = given.iter().filter(|(_, value)| value.entry().is_some_and(|entry| !entry.is_marked()));
        for (path, value) in unread.take(MISSPELT_MAX) {
            let is_near = |name: &&&String| {
                name.len().abs_diff(path.len()) <= SLIPS_MAX
                    && strsim::damerau_levenshtein(path, name) <= SLIPS_MAX
            };
            if let Some(meant) = absent.iter().find(is_near) {
                value.reject(&format!("the chart has no such value; did you mean {}?", dotted(meant)));
            }
        }
    }

    /// Takes a value as a template prints it. Helm reads `yes` and `no` without quotes as booleans.
    pub fn text(&self, path: &str) -> Option<String> {
        printed(self.at(path))
    }

    /// Takes a list of texts.
    pub fn list(&self, path: &str) -> Option<Vec<String>> {
        let list = self.at(path);
        (list.is_list() || list.is_null()).then(|| list.texts())
    }

    pub fn number(&self, path: &str, default: u32) -> Result<u32, Error> {
        Ok(self.or_default(path).number()?.unwrap_or(default))
    }

    /// Takes a number of pods.
    pub fn count(&self, path: &str, default: u32) -> Result<u32, Error> {
        Ok(self.or_default(path).count()?.unwrap_or(default))
    }

    /// Returns a value that the templates cannot do without.
    fn or_default(&self, path: &str) -> Cursor<'v> {
        let value = self.at(path);
        if value.is_null() {
            value.reject("`null` removes the chart's default, and the chart then writes no value");
        }
        value
    }

    pub fn is_on(&self, path: &str) -> bool {
        self.at(path).switch().unwrap_or(false)
    }

    /// Whether nothing turns off a switch that is on by default.
    pub fn stays_on(&self, path: &str) -> bool {
        self.at(path).switch().unwrap_or(true)
    }

    /// Takes configuration lines. `default` is the chart's own text, which any given value replaces, even `null`.
    pub fn options(&self, path: &str, default: &[&str]) -> Result<Vec<Line>, Error> {
        let value = self.at(path);
        if !value.exists() {
            return Ok(default.iter().map(|text| Line::of(text)).collect());
        }
        let texts = if value.is_list() { value.items().collect() } else { vec![value] };
        self.parse(&texts.into_iter().flat_map(text_lines).collect::<Vec<_>>())
    }

    /// Takes a value that the chart writes behind the name of an option.
    pub fn option(&self, name: &str, value: Cursor<'_>) -> Result<Vec<Line>, Error> {
        let Some(text) = printed(value) else { return Ok(Vec::new()) };
        let text = format!("{name} {}", if text.is_empty() { "''" } else { &text });
        self.parse(&conf::text_lines(&text, &value.place(), false))
    }

    fn parse(&self, lines: &[TextLine]) -> Result<Vec<Line>, Error> {
        conf::parse(self.ledger, lines, &|_, _| Ok(None))
    }

    /// Takes `disableCommands`, a list of commands that get no name.
    pub fn disabled(&self, path: &str) -> Result<Vec<Line>, Error> {
        let place = self.at(path).place();
        // Old releases have the commands in one text.
        let given =
            self.list(path).or_else(|| Some(self.text(path)?.split(',').map(str::to_owned).collect()));
        let line = |command: &str| vec!["rename-command".to_owned(), command.to_owned(), String::new()];
        match given {
            Some(all) => all
                .iter()
                .filter(|name| !name.is_empty())
                .map(|name| Line::read(self.ledger, place.clone(), line(name), Origin::Written))
                .collect(),
            None => Ok(["FLUSHDB", "FLUSHALL"].map(|command| Line::new(line(command))).into()),
        }
    }

    /// Takes `extraFlags`, options on the command line, which count more than those in files.
    pub fn flags(&self, path: &str) -> Result<Vec<Line>, Error> {
        let arguments: Vec<TextLine> =
            self.at(path).items().filter_map(Chunk::take).map(|word| word.as_line()).collect();
        self.parse(&conf::from_arguments(&arguments))
    }

    /// Takes the password of servers and clients, if it is among the values.
    pub fn password(&self, path: &str) -> Vec<Line> {
        let password = self.text(path).filter(|password| !password.is_empty());
        password
            .iter()
            .flat_map(|password| ["requirepass", "masterauth"].map(|option| Line::new([option, password])))
            .collect()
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
            let startup = probe.replace("readinessProbe", "startupProbe");
            if self.is_on(&format!("{startup}/enabled")) {
                after = after.max(u64::from(self.number(&format!("{startup}/initialDelaySeconds"), 0)?));
            }
            let again = number("successThreshold", *successes)?.saturating_sub(1);
            after = after.max(
                number("initialDelaySeconds", *delay)?
                    + (again * number("periodSeconds", *period)?).min(READY_AFTER_MAX_S),
            );
        }
        Ok((after + u64::from(self.number(least, 0)?)).min(READY_AFTER_MAX_S) * 1_000)
    }

    /// Returns the group that the sentinels watch. `name` is the path of its name, and each option has its path and the chart's default.
    pub fn sentinels(&self, name: &str, options: &[(&str, &str, u32)]) -> Result<Vec<Line>, Error> {
        let group =
            self.text(name).filter(|name| !name.contains("{{")).unwrap_or_else(|| "mymaster".to_owned());
        let quorum = self.number("/sentinel/quorum", 2)?.to_string();
        let mut all = vec![("/sentinel/quorum", vec!["monitor", &group, "chart", "6379"], quorum)];
        for (option, path, default) in options {
            all.push((path, vec![option, &group], self.number(path, *default)?.to_string()));
        }
        let line = |(path, words, value): (&str, Vec<&str>, String)| {
            let line = Line::new(["sentinel"].into_iter().chain(words).chain([&*value]));
            if self.at(path).exists() {
                Line::read(self.ledger, self.at(path).place(), line.to_vec(), Origin::Written)
            } else {
                Ok(line)
            }
        };
        all.into_iter().map(line).collect()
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
        let mut found = Deployment::of(lines, release, Some(nodes))?;
        if found.has_sentinels() {
            found.under_sentinels(pods, Some(script));
            found.start_script = Some("the chart's start script".to_owned());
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
        let mut found = Deployment::of(lines, release, Some(nodes))?;
        found.behind_service(pods, probe);
        if let Some(ignored) = self.ignored_sentinels() {
            found.warnings.push(ignored);
        }
        Ok(found)
    }

    /// Values of sentinels that the chart does not start. In a copy of all its defaults they mean nothing.
    fn ignored_sentinels(&self) -> Option<String> {
        let mut given = Vec::new();
        leaves(self.root.get("sentinel"), "/sentinel", &mut given);
        let mut given: Vec<String> = given.into_iter().map(|(path, _)| path).collect();
        let is_on = self.is_on("/sentinel/enabled");
        self.root.get("sentinel").ignore("the chart starts no sentinels");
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

    /// Lists the switches that are on and whose effect is known but not simulated, each with its consequence.
    pub fn say_not_simulated(&self, found: &mut Deployment, switches: &[(&str, &str)]) {
        let on = switches.iter().filter(|(path, _)| self.is_on(path));
        found.cannot.extend(on.map(|(path, comes)| format!("{} ({comes})", dotted(path))));
    }
}

/// Clients dial a Service of the primary, which changes so many seconds after a failover.
pub(super) fn dial_service(found: &mut Deployment, how: &str, after_s: u64) {
    let after_s = after_s.min(READY_AFTER_MAX_S);
    let sentinel = &mut found.system["sentinel"];
    sentinel["client"]["finds_primary_by"] = json!("name");
    sentinel["client-reconfig-script"] = json!({ "takes": format!("{after_s}s"), "moves_name": true });
    found.proxy_ms = after_s * 1_000;
    haproxy::keep_late_connections(found);
    lead_to_pods(found);
    found.assumed.push(format!(
        "clients connect to the Service of the primary, and to no sentinel: {how}, up to {after_s} s after a failover"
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

fn printed(value: Cursor<'_>) -> Option<String> {
    let text = value.text()?;
    let typed = value.peek_json();
    Some(if typed.is_string() { text.to_owned() } else { typed.to_string() })
}

/// Takes the lines of a text.
pub(super) fn text_lines(value: Cursor<'_>) -> Vec<TextLine> {
    conf::text_lines(
        &crate::translation::input::text::with_line_feeds(value.text().unwrap_or_default()),
        &value.text_place(),
        value.is_block(),
    )
}

/// Collects all values that are no mappings, with their paths.
fn leaves<'v>(value: Cursor<'v>, path: &str, found: &mut Vec<(String, Cursor<'v>)>) {
    if value.is_map() {
        value.fields().for_each(|(name, value)| {
            leaves(value, &format!("{path}/{}", name.get(..name.len().min(80)).unwrap_or_default()), found)
        });
    } else if value.exists() {
        found.push((path.to_owned(), value));
    }
}
