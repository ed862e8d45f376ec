//! Imports `haproxy.cfg`. Clients then connect through a proxy, which finds the primary with its own health
//! checks.

mod account;
pub(super) mod cfg;

use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::machines::{Hosts, hosts_of};
use crate::translation::redis::conf::TextLine;
use cfg::Section;
use firedrill_checkers::text::plural;
use firedrill_engine::scenario::Span;
use firedrill_files::input::{Ledger, Place};
use serde_json::{Map, Value, json};

/// Where HAProxy is not told how often it checks, and how many results count.
pub(super) const INTER_MS: u64 = 2_000;
pub(super) const RISE: u64 = 2;

/// The drills wait at most this long for a proxy.
pub(super) const NOTICES_MAX_MS: u64 = 3_600_000;

/// Times of a section that are used.
const TIMEOUTS: [&str; 5] = ["check", "connect", "client", "server", "tunnel"];

/// Options of a `server` line that are used.
const OF_SERVER: [&str; 7] =
    ["inter", "fastinter", "downinter", "rise", "fall", "on-marked-down", "resolvers"];

/// The proxy of a deployment.
#[derive(Debug, Default)]
pub(crate) struct HaProxy {
    /// The value of `haproxy` in a scenario.
    settings: Map<String, Value>,
    /// The section that leads to the primary.
    name: String,
    /// The frontends that lead to that section.
    frontends: Vec<String>,
    /// The address of each of its servers.
    pub servers: Vec<String>,
    /// The hosts at which it listens.
    pub hosts: Hosts,
    /// How long it takes at most until it has noticed a new primary.
    notices_ms: u64,
    used: Vec<String>,
    assumed: Vec<String>,
    cannot: Vec<String>,
    ignored: Vec<String>,
}

/// Whether a text is a `haproxy.cfg`.
pub(crate) fn is_config(text: &str) -> bool {
    text.lines()
        .map(str::trim)
        .find(|line| !line.is_empty() && !line.starts_with(['#', '.']))
        .is_some_and(cfg::begins_section)
}

/// Returns the proxy that a configuration describes, or `None` if no section leads to the servers.
pub(super) fn read(ledger: &Ledger, lines: &[TextLine]) -> Result<Option<HaProxy>, Error> {
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    if let Some(first) = lines.first() {
        charge(ledger, &text, &first.place)?;
    }
    let Some(mut proxy) = cfg::sections(&text).and_then(|sections| HaProxy::of(&sections)) else {
        return Ok(None);
    };
    account::lines(ledger, lines, &mut proxy)?;
    Ok(Some(proxy))
}

/// Counts the text that parsing produces. Each section gets a copy of the defaults, and a template stands for many servers.
pub(super) fn charge(ledger: &Ledger, text: &str, place: &Place) -> Result<(), Error> {
    let sections = text.lines().filter(|line| cfg::begins_section(line)).count();
    let copies = sections + text.matches("server-template").count() * 20;
    ledger.charge_text(copies * (text.len() + 100 * text.lines().count()), place)
}

/// What a section's checks tell of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asks {
    Primary,
    Replica,
    Sentinel,
    Ping,
    Connect,
    Nothing,
}

impl Asks {
    fn of(section: &Section) -> Asks {
        let has = |word: &str| server_has(section, word);
        let rules = section.checks();
        let says =
            |what: &str| rules.iter().any(|rule| rule.iter().any(|word| word.to_lowercase().contains(what)));
        let sends = |command: &str| {
            let sent = |rule: &&[String]| rule.len() > 1 && rule[0].starts_with("send");
            rules.iter().copied().filter(sent).any(|rule| rule[1].to_lowercase().starts_with(command))
        };
        // Without a colon: the answer to ROLE.
        let expects = |role: &str| says(&format!("role:{role}")) || sends("role") && says(role);
        match section.check() {
            _ if !has("check") => Asks::Nothing,
            Some("redis-check") => Asks::Ping,
            Some("httpchk") if says_of_role(section) => Asks::Primary,
            check if check != Some("tcp-check") => Asks::Connect,
            _ if expects("master") || expects("primary") => Asks::Primary,
            _ if expects("slave") || expects("replica") => Asks::Replica,
            _ if sends("sentinel") => Asks::Sentinel,
            _ if says("expect") => Asks::Ping,
            _ => Asks::Connect,
        }
    }

    /// In the words of a scenario.
    fn written(self) -> &'static str {
        match self {
            Asks::Primary | Asks::Replica | Asks::Sentinel => "role",
            Asks::Ping => "ping",
            Asks::Connect => "connect",
            Asks::Nothing => "nothing",
        }
    }
}

/// Whether an agent beside each server is asked by HTTP whether it is the primary.
fn says_of_role(section: &Section) -> bool {
    let asked = section.last(&["option", "httpchk"]).unwrap_or_default().concat().to_lowercase();
    ["master", "primary"].iter().any(|role| asked.contains(role))
}

/// The options of the first server, after those that count for all.
fn of_servers(section: &Section) -> Vec<&String> {
    let defaults = section.all(&["default-server"]).into_iter().flatten();
    defaults
        .chain(section.all(&["server"]).first().copied().into_iter().flat_map(|server| server.iter().skip(2)))
        .collect()
}

fn server_has(section: &Section, word: &str) -> bool {
    of_servers(section).iter().any(|known| *known == word)
}

/// Whether its names and ports are those of Redis.
fn is_of_redis(section: &Section) -> bool {
    let known =
        |text: &String| ["redis", "valkey", ":6379"].iter().any(|part| text.to_lowercase().contains(part));
    known(&section.name) || section.all(&["server"]).into_iter().flatten().any(known)
}

impl HaProxy {
    fn of(sections: &[Section]) -> Option<HaProxy> {
        let with_servers = || sections.iter().filter(|section| section.last(&["server"]).is_some());
        let asking = |what: Asks| with_servers().filter(move |section| Asks::of(section) == what);
        let others = [Asks::Ping, Asks::Connect, Asks::Nothing];
        let section = asking(Asks::Primary).next().or_else(|| {
            with_servers().find(|section| others.contains(&Asks::of(section)) && is_of_redis(section))
        })?;
        let mut found = HaProxy { name: section.name.clone(), ..HaProxy::default() };
        found.servers =
            section.all(&["server"]).iter().map(|words| words.get(1).cloned().unwrap_or_default()).collect();
        let mut section = section.clone();
        for front in sections.iter().filter(|front| front.kind == "frontend") {
            if front.lines.iter().any(|line| line.get(1) == Some(&section.name)) {
                section.add_client_side(front);
                found.frontends.push(front.name.clone());
            }
        }
        let bound = section.all(&["bind"]).into_iter().flat_map(<[_]>::first);
        found.hosts = bound.flat_map(|addresses| addresses.split(',')).flat_map(hosts_of).collect();
        found.take_servers(&section);
        found.take_section(&section);
        found.notices_ms = found.notices();
        found.name_the_rest(&section);
        let more = asking(Asks::Primary).count().saturating_sub(1);
        if more > 0 {
            let more = plural(more as u64, "more section");
            found
                .cannot
                .push(format!("haproxy: {more} for a primary (only `{}` is simulated)", section.name));
        }
        if asking(Asks::Sentinel).next().is_some() {
            found.cannot.push("haproxy: checks that ask sentinels".to_owned());
        }
        if let Some(reads) = asking(Asks::Replica).next() {
            found.assumed.push(format!(
                "clients read from the primary, not by `{}` (set `read_from_replicas` in `client`)",
                reads.name
            ));
        }
        Some(found)
    }

    /// What the simulated proxy has a setting for, of the `server` lines.
    fn take_servers(&mut self, section: &Section) {
        let options = of_servers(section);
        let value = |name: &str| {
            let at = options.iter().rposition(|word| *word == name)?;
            options.get(at + 1).map(|value| (*value).clone())
        };
        let asks = Asks::of(section).written();
        self.settings.insert("check".to_owned(), json!(asks));
        for name in OF_SERVER {
            let Some(text) = value(name) else { continue };
            let written = match name {
                "rise" | "fall" => text.parse::<u32>().ok().map(|number| json!(number)),
                "on-marked-down" => (text == "shutdown-sessions").then(|| json!(text)),
                "resolvers" => Some(json!(true)),
                _ => time(&text).map(|time| json!(time)),
            };
            self.set(name, &text, written);
        }
        let spares: Vec<bool> = section
            .all(&["server"])
            .iter()
            .map(|server| server.iter().any(|word| word == "backup"))
            .collect();
        match spares.split_first() {
            Some((false, others)) if !others.is_empty() && others.iter().all(|spare| *spare) => {
                self.set("backup", "", Some(json!(true)));
            }
            _ if spares.contains(&true) => {
                self.cannot.push("haproxy: backup (only where all servers but the first have it)".to_owned());
            }
            _ => {}
        }
    }

    /// The same of other lines.
    fn take_section(&mut self, section: &Section) {
        for name in TIMEOUTS {
            let words = ["timeout", name];
            let Some(text) = section.last(&words).and_then(<[String]>::first) else { continue };
            // 0 is no timeout, which is the default of the others.
            if text != "0" || name == "connect" {
                let name = words.join(" ");
                self.set(&name, text, time(text).map(|time| json!(time)));
            }
        }
        if let Some(text) = section.last(&["balance"]).and_then(<[String]>::first) {
            let known = ["roundrobin", "first", "leastconn", "source"].contains(&&**text);
            let alike = text == "static-rr";
            let written = known.then_some(&**text).or(alike.then_some("roundrobin"));
            self.set("balance", text, written.map(|text| json!(text)));
        }
    }

    /// From a promotion to the last good check that is needed.
    fn notices(&self) -> u64 {
        let span = |name: &str| {
            let text = self.settings.get(name)?.as_str()?;
            Some(text.parse::<Span>().ok()?.micros() / 1_000)
        };
        let inter = span("inter").unwrap_or(INTER_MS);
        let rise = self.settings.get("rise").and_then(Value::as_u64).unwrap_or(RISE);
        let (down, fast) = (span("downinter").unwrap_or(inter), span("fastinter").unwrap_or(inter));
        // A check that waits for another answer ends before the next one begins.
        (span("timeout check").unwrap_or(inter) + down)
            .saturating_add(fast.saturating_mul(rise.saturating_sub(1)))
            .min(NOTICES_MAX_MS)
    }

    fn set(&mut self, name: &str, text: &str, written: Option<Value>) {
        match written {
            Some(written) => {
                self.used.push(format!("{name} {text}").trim_end().to_owned());
                self.settings.insert(name.to_owned(), written);
            }
            None => self.cannot.push(format!("haproxy: {name} {text}")),
        }
    }

    /// Names the checks that have no setting.
    fn name_the_rest(&mut self, section: &Section) {
        if section.check() == Some("httpchk") {
            self.cannot.push("haproxy: option httpchk (the servers are asked for their role)".to_owned());
        }
        if section.is_on("external-check") {
            self.cannot.push("haproxy: option external-check".to_owned());
        }
    }

    /// Puts the proxy in front of the data nodes.
    pub fn apply(mut self, found: &mut Deployment) {
        let Some(sentinel) = found.system.get_mut("sentinel") else {
            found.cannot.push("haproxy.cfg (simulated only in front of a primary with replicas)".to_owned());
            return;
        };
        sentinel["proxy"] = json!({ "haproxy": self.settings });
        if let Some(client) = sentinel.get_mut("client").and_then(Value::as_object_mut) {
            client.remove("finds_primary_by");
        }
        keep_connections(found);
        if self.settings["check"] != "role" {
            let text = "its checks do not distinguish a primary from a replica: writes go to replicas too";
            self.assumed.push(format!("haproxy: {text}"));
        }
        found.proxy_ms = self.notices_ms;
        found.summary.push_str(", behind HAProxy");
        found.used.push(format!("haproxy `{}`: {}", self.name, self.used.join(", ")));
        for (place, more) in [
            (&mut found.assumed, self.assumed),
            (&mut found.cannot, self.cannot),
            (&mut found.ignored, self.ignored),
        ] {
            for text in more {
                if !place.contains(&text) {
                    place.push(text);
                }
            }
        }
    }
}

/// Many clients that ask no sentinel keep a connection on which answers are late. The drills show what that costs where nothing closes
/// it.
pub(crate) fn keep_late_connections(found: &mut Deployment) {
    let sentinel = &mut found.system["sentinel"];
    sentinel["client"]["closes_on_timeout"] = json!(false);
    found.assumed.push(
        "clients keep a connection on which answers are late, as lettuce and ioredis do (`closes_on_timeout`)"
            .to_owned(),
    );
}

/// The same behind HAProxy, which can close connections itself.
pub(crate) fn keep_connections(found: &mut Deployment) {
    keep_late_connections(found);
    if found.system["sentinel"]["proxy"]["haproxy"]["on-marked-down"].is_null() {
        let comes = "clients that keep a connection on which answers are late stay with the old primary after a failover";
        found.warnings.push(format!("haproxy without `on-marked-down shutdown-sessions`: {comes}"));
    }
}

/// A time as scenarios write it. Without a unit, HAProxy counts in ms.
pub(crate) fn time(text: &str) -> Option<String> {
    let written = match text.strip_suffix('m') {
        Some(minutes) => format!("{minutes}min"),
        None if text.ends_with(|last: char| last.is_ascii_digit()) => format!("{text}ms"),
        None => text.to_owned(),
    };
    written.parse::<Span>().is_ok().then_some(written)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_are_known_by_what_they_ask_and_expect() {
        let asks = |checks: &str| {
            let text = format!("backend redis\n option tcp-check\n {checks}\n server a 10.0.0.1:6379 check");
            Asks::of(&cfg::sections(&text).expect("it has sections")[0])
        };
        let with_password = "tcp-check send AUTH\\ sentinelpw\\r\\n\n ";
        let role = "tcp-check send info\\ replication\\r\\n\n tcp-check expect string role:master";
        assert_eq!(asks(&format!("{with_password}{role}")), Asks::Primary);
        assert_eq!(asks("tcp-check send ROLE\\r\\n\n tcp-check expect string slave"), Asks::Replica);
        assert_eq!(
            asks("tcp-check send SENTINEL\\ master\\ a\\r\\n\n tcp-check expect string x"),
            Asks::Sentinel
        );
        assert_eq!(asks("option httpchk GET /master"), Asks::Primary);
        assert_eq!(asks("tcp-check expect string +PONG"), Asks::Ping);
    }
}
