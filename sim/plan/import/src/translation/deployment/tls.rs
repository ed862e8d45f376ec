//! Determines which connections use TLS and which ports expect it.
//!
//! `tls-replication` decides whether a server or a sentinel opens its connections with TLS. A node announces
//! its `tls-port` only if both options are set. The source is `sentinelReconnectInstance`,
//! `sentinelSendHello` and `syncWithMaster` in Redis.

use crate::translation::deployment::{Deployment, Kind};
use crate::translation::redis::line::Line;
use crate::translation::redis::options::present;
use crate::translation::redis::sides::{sentinels, servers};
use firedrill_protocols::redis::version::Version;
use serde_json::{Value, json};

/// What is taken for granted of it.
pub(crate) const ASSUMED: &str = "TLS: all certificates are valid (`tls` in `network` lets them fail)";

const OPTIONS: [&str; 3] = ["tls-port", "tls-replication", "tls-cluster"];
const SERVER_PORT: u16 = 6379;
const SENTINEL_PORT: u16 = 26379;

/// What one file says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Own {
    /// The plain one; 0: none.
    port: u16,
    /// 0: none.
    tls_port: u16,
    /// It opens its connections with TLS.
    dials: bool,
    /// `tls-cluster`.
    is_bus_encrypted: bool,
}

impl Own {
    fn of(file: &[Line], port: u16) -> Own {
        let value = |name: &str| {
            let is = |line: &&Line| line[0] == name && line.len() == 2;
            file.iter().rev().find(is).map(|words| &*words[1])
        };
        let number = |name: &str| value(name).and_then(|text| text.parse().ok());
        let is_on = |name: &str| value(name).is_some_and(|on| on.eq_ignore_ascii_case("yes"));
        Own {
            port: number("port").unwrap_or(port),
            tls_port: number("tls-port").unwrap_or(0),
            dials: is_on("tls-replication"),
            is_bus_encrypted: is_on("tls-cluster"),
        }
    }

    fn has_tls(self) -> bool {
        self.dials || self.tls_port > 0
    }

    /// Whether the port that others are told of expects TLS; `None` if there is no such port.
    fn announces_tls(self) -> Option<bool> {
        match (self.dials && self.tls_port > 0, self.port) {
            (true, _) => Some(true),
            (false, 0) => None,
            (false, _) => Some(false),
        }
    }

    /// Whether this port of it expects TLS, if it has it.
    fn expects_tls(self, port: u16) -> Option<bool> {
        match port {
            0 => None,
            port if port == self.tls_port => Some(true),
            port if port == self.port => Some(false),
            _ => None,
        }
    }
}

/// What the files say of it.
#[derive(Debug, Default)]
pub(crate) struct Tls {
    servers: Vec<Own>,
    sentinels: Vec<Own>,
    /// The port of the primary, as the sentinels and as the replicas name it.
    watched: Option<u16>,
    followed: Option<u16>,
}

impl Tls {
    pub fn of(files: &[Vec<Line>]) -> Tls {
        let own = |files: Vec<&Vec<Line>>, port| files.into_iter().map(|file| Own::of(file, port)).collect();
        let lines = || files.iter().flatten();
        let port = |words: &Vec<String>, at: usize| words.get(at).and_then(|text| text.parse().ok());
        Tls {
            servers: own(servers(files), SERVER_PORT),
            sentinels: own(sentinels(files), SENTINEL_PORT),
            watched: lines()
                .find(|words| words[0] == "sentinel" && words.len() > 4 && words[1] == "monitor")
                .and_then(|words| port(words, 4)),
            followed: servers(files)
                .into_iter()
                .flatten()
                .find(|words| present(&words[0]) == "replicaof")
                .and_then(|words| port(words, 2)),
        }
    }

    /// Records which nodes cannot connect because only one side uses TLS, and warns of the consequence.
    pub fn apply(&self, found: &mut Deployment) {
        if !self.servers.iter().chain(&self.sentinels).any(|own| own.has_tls()) {
            return;
        }
        found.cannot.retain(|text| !OPTIONS.iter().any(|option| text.starts_with(option)));
        found.assumed.push(ASSUMED.to_owned());
        let system = if found.kind == Kind::Cluster { "cluster" } else { "sentinel" };
        if let Some(why) =
            self.nothing_is_replicated(found.kind).or_else(|| self.other_port_is_announced(found))
        {
            found.warnings.push(format!("{why}: nothing is replicated"));
            let data = if found.kind == Kind::Cluster {
                &mut found.system[system]
            } else {
                &mut found.system[system]["data"]
            };
            data["tls_mismatch"] = json!(true);
        }
        if found.sentinels() > 0 {
            self.apply_to_sentinels(found);
        }
    }

    /// Why no replica can connect to its primary.
    fn nothing_is_replicated(&self, kind: Kind) -> Option<String> {
        let own = self.servers.iter().find(|own| own.has_tls())?;
        let expected = match self.followed.filter(|_| kind == Kind::Sentinel) {
            // As the sentinels and CONFIG REWRITE will name it later, if not in this file.
            None if own.dials => Some(own.tls_port > 0),
            None => own.announces_tls(),
            Some(port) => self.servers.iter().find_map(|server| server.expects_tls(port)).or(Some(own.dials)),
        };
        (expected != Some(own.dials)).then(|| match own.dials {
            true if own.tls_port == 0 => "tls-replication yes without a tls-port".to_owned(),
            true => "tls-replication yes, and replicas name the port without TLS".to_owned(),
            false => "tls-port without `tls-replication yes`, and replicas have no other port".to_owned(),
        })
    }

    /// Before 7.2 a node of a cluster announces one port, the `tls-port` with `tls-cluster`, and replicas dial that.
    fn other_port_is_announced(&self, found: &Deployment) -> Option<String> {
        let version = found.version().filter(|_| found.kind == Kind::Cluster)?;
        let own = self.servers.iter().find(|own| own.dials != own.is_bus_encrypted)?;
        let (set, missing) =
            if own.dials { ("tls-replication", "tls-cluster") } else { ("tls-cluster", "tls-replication") };
        (version < Version::Redis7_2).then(|| {
            format!("{set} yes without `{missing} yes`, so replicas of {version} connect to the wrong port")
        })
    }

    fn apply_to_sentinels(&self, found: &mut Deployment) {
        let count = found.sentinels();
        let mut mismatch = Vec::new();
        let mut warn = |nodes: &str, text: String| {
            found.warnings.push(text);
            mismatch.push(json!(nodes));
        };
        let Some(sentinel) = self.sentinels.first().copied() else { return };
        let deaf = self.sentinels.iter().filter(|own| own.announces_tls() != Some(sentinel.dials)).count();
        if deaf > 0 && count > 1 {
            let why = match sentinel.dials {
                true => "tls-replication yes without a tls-port in sentinel.conf",
                false => "tls-port without `tls-replication yes` in sentinel.conf, which has no other port",
            };
            let comes = "the sentinels cannot reach each other, so no majority promotes a replica";
            warn("sentinels", format!("{why}: {comes}"));
        }
        let expects =
            |port: u16| self.servers.iter().find_map(|server| server.expects_tls(port)).or(self.only_form());
        let is_unlike = |expected: Option<bool>| expected.is_some_and(|expected| expected != sentinel.dials);
        let how =
            if sentinel.dials { "TLS" } else { "no TLS (`tls-replication yes` is missing in sentinel.conf)" };
        if is_unlike(self.watched.and_then(expects)) {
            let port = self.watched.unwrap_or_default();
            let comes = "they see no server and promote no replica";
            warn(
                "data_nodes",
                format!(
                    "the sentinels speak {how} to port {port}, and the servers expect the opposite there: {comes}"
                ),
            );
        } else if is_unlike(self.servers.first().and_then(|server| server.announces_tls())) {
            let comes = "they see no replica and promote none";
            warn(
                "replicas",
                format!("the sentinels speak {how}, and replicas announce the other port: {comes}"),
            );
        }
        if !mismatch.is_empty() {
            found.system["sentinel"]["tls_mismatch"] = Value::Array(mismatch);
        }
    }

    /// What all ports of the servers expect, if they have one kind only: then it does not matter how a port is mapped.
    fn only_form(&self) -> Option<bool> {
        let has = |of: fn(&Own) -> u16| self.servers.iter().any(|own| of(own) > 0);
        match (has(|own| own.port), has(|own| own.tls_port)) {
            (true, false) => Some(false),
            (false, true) => Some(true),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::translation::deployment::tests::of_files;

    /// The deployment that these files make, with a replica and three sentinels.
    fn made(files: &[&str]) -> Deployment {
        let (files, mut found) = of_files(files);
        Tls::of(&files).apply(&mut found);
        found
    }

    const MONITOR: &str = "port 26379\nsentinel monitor m 10.0.0.1 6379 2";
    const SERVER: &str = "port 0\ntls-port 6379\ntls-replication yes";

    /// Measured with Redis 7.2: `s_down,sentinel` for both others, and no failover.
    #[test]
    fn sentinels_without_a_tls_port_cannot_reach_each_other() {
        let found = made(&[&format!("{MONITOR}\ntls-replication yes"), SERVER]);
        assert_eq!(found.system["sentinel"]["tls_mismatch"], json!(["sentinels"]));
        assert!(found.warnings.len() == 1 && found.cannot.is_empty(), "{found:?}");
        let right =
            made(&["port 0\ntls-port 26379\ntls-replication yes\nsentinel monitor m a 6379 2", SERVER]);
        assert!(right.warnings.is_empty() && right.system["sentinel"]["tls_mismatch"].is_null(), "{right:?}");
    }

    #[test]
    fn sentinels_without_tls_see_no_server_that_demands_it() {
        let found = made(&[MONITOR, SERVER]);
        assert_eq!(found.system["sentinel"]["tls_mismatch"], json!(["data_nodes"]));
        let both = made(&[MONITOR, "port 6379\ntls-port 6380\ntls-replication yes"]);
        assert_eq!(
            both.system["sentinel"]["tls_mismatch"],
            json!(["replicas"]),
            "they announce the other port"
        );
        assert!(made(&[MONITOR, "port 6379\ntls-port 6380"]).warnings.is_empty(), "TLS is for clients only");
    }

    #[test]
    fn replicas_that_speak_otherwise_than_their_primary_copy_nothing() {
        let mismatch = |file: &str| made(&[file]).system["sentinel"]["data"]["tls_mismatch"] == true;
        assert!(mismatch("port 0\ntls-port 6379"), "they dial without TLS");
        assert!(mismatch("port 6379\ntls-replication yes"));
        assert!(mismatch("port 6379\ntls-port 6380\ntls-replication yes\nreplicaof a 6379"));
        assert!(!mismatch("port 6379\ntls-port 6380\ntls-replication yes\nreplicaof a 6380"));
        assert!(!mismatch("port 6379\ntls-port 6380\nreplicaof a 6379") && !mismatch(SERVER));
    }
}
