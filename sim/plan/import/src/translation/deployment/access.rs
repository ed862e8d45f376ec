//! Determines who can connect to the servers. The options `bind` and `protected-mode` can lock out replicas
//! and sentinels, which prevents replication or failover.

use crate::translation::deployment::{Deployment, Kind};
use crate::translation::redis::line::Line;
use crate::translation::redis::release::Release;
use crate::translation::redis::sides::{acl_is_of_sentinels, is_acl, sentinels, servers};
use firedrill_protocols::redis::config::access::{Access as Settings, is_loopback};
use firedrill_protocols::redis::version::Version;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// What each file says of it.
#[derive(Debug, Default)]
pub(crate) struct Access {
    servers: Vec<Own>,
    sentinels: Vec<Own>,
    /// All addresses that the files name are loopback ones: everything runs on one machine.
    is_one_machine: bool,
    /// `sentinel monitor` names such an address.
    monitored: Option<String>,
}

#[derive(Debug)]
struct Own {
    settings: Settings,
    has_password: bool,
}

impl Own {
    fn of(file: &[Line]) -> Own {
        let value = |name: &str| {
            let is = |line: &&Line| line[0] == name;
            file.iter().rev().find(is).map_or(String::new(), |words| words[1..].join(" "))
        };
        Own {
            settings: Settings {
                bind: value("bind"),
                protected_mode: value("protected-mode").eq_ignore_ascii_case("yes"),
            },
            has_password: !value("requirepass").is_empty() || file.iter().any(closes_default_user),
        }
    }

    fn is_closed(&self, version: Version) -> bool {
        self.settings.is_closed(version, self.has_password)
    }

    /// The options that close it, if it is closed.
    fn reasons(&self) -> Vec<String> {
        let bind = self.settings.is_local().then(|| format!("bind {}", self.settings.bind));
        let is_protected = self.settings.protected_mode && !self.has_password;
        bind.into_iter()
            .chain(is_protected.then(|| "protected-mode yes without a password".to_owned()))
            .collect()
    }

    fn reason(&self) -> String {
        self.reasons().into_iter().next().unwrap_or_default()
    }

    /// Takes these options from the list of those without effect.
    fn unignore(&self, found: &mut Deployment) {
        let reasons = self.reasons();
        found.ignored.retain(|name| !reasons.iter().any(|reason| reason.starts_with(name.as_str())));
    }

    /// The same in a scenario, which has no password if the files agree on one.
    fn write(&self, place: &mut Value) {
        if !self.settings.bind.is_empty() {
            place["bind"] = json!(self.settings.bind);
        }
        if self.settings.protected_mode && !self.has_password {
            place["protected-mode"] = json!(true);
        }
    }
}

impl Access {
    /// What these files say, one list of options each.
    pub fn of(files: &[Vec<Line>]) -> Access {
        let servers = servers(files);
        let sentinels = sentinels(files);
        // An `aclfile` is of all data nodes, or of all sentinels.
        let is_closed = files.iter().filter(|file| is_acl(file)).flatten().any(closes_default_user);
        let is_of_sentinels = acl_is_of_sentinels(files);
        let own = |files: Vec<&Vec<Line>>, has_users: bool| {
            let of = |file: &Vec<Line>| {
                let own = Own::of(file);
                Own { has_password: own.has_password || has_users, ..own }
            };
            files.into_iter().map(of).collect()
        };
        let monitored = files
            .iter()
            .flatten()
            .find(|line| line[0] == "sentinel" && line.get(1).is_some_and(|option| option == "monitor"));
        let hosts: Vec<&str> =
            files.iter().flatten().filter_map(|line| host(line).or(primary(line))).collect();
        Access {
            monitored: monitored.and_then(host).filter(|host| is_loopback(host)).map(str::to_owned),
            is_one_machine: !hosts.is_empty() && hosts.into_iter().all(is_loopback),
            servers: own(servers, is_closed && !is_of_sentinels),
            sentinels: own(sentinels, is_closed && is_of_sentinels),
        }
    }

    /// Writes down what keeps others out, and says what comes of it.
    pub fn apply(&self, found: &mut Deployment, release: Release) {
        self.apply_monitored(found);
        let version = found.version();
        // Pika has neither option.
        let Some(version) = version.filter(|version| !version.is_pika()) else { return };
        if self.is_one_machine {
            return self.assume_open(found, version);
        }
        self.apply_to_servers(found, version);
        if found.sentinels() > 0 {
            self.apply_to_sentinels(found, version);
            let depends_on_release =
                |own: &&Own| !own.is_closed(version) && own.settings.dials_locally(Version::Redis6_2);
            if let Some(own) =
                self.sentinels.iter().find(depends_on_release).filter(|_| release.version.is_none())
            {
                found.ignored.retain(|name| name != "bind");
                found.assumed.push(format!(
                    "sentinels of Redis 7 or later: up to 6.2 they connect from the first address of `bind {}`, and promote no replica",
                    own.settings.bind
                ));
            }
        }
    }

    /// Files for one machine are simulated on several, where the same options would keep all others out.
    fn assume_open(&self, found: &mut Deployment, version: Version) {
        let all = || self.servers.iter().chain(&self.sentinels).filter(|own| own.is_closed(version));
        let reasons: BTreeSet<String> = all().flat_map(Own::reasons).collect();
        if reasons.is_empty() {
            return;
        }
        all().for_each(|own| own.unignore(found));
        let reasons = reasons.into_iter().collect::<Vec<_>>().join(" and ");
        found.assumed.push(format!(
            "other machines reach these servers in spite of {reasons}: with several machines change that, or nothing is replicated and nothing fails over"
        ));
    }

    /// The sentinel beside the primary then tells replicas to follow that address, which is their own.
    fn apply_monitored(&self, found: &mut Deployment) {
        let Some(address) = self.monitored.as_ref().filter(|_| found.kind == Kind::Sentinel) else { return };
        if self.is_one_machine {
            let else_ = "with several machines write that instead, or replicas end up following themselves";
            found
                .assumed
                .push(format!("sentinel monitor {address} stands for the address of the primary: {else_}"));
            return;
        }
        found.warnings.push(format!(
            "sentinel monitor {address}: on each machine this address means another server. Replicas are configured to follow it, so each follows itself, and none is promoted: write the primary's own address"
        ));
        let sentinel = &mut found.system["sentinel"];
        sentinel["monitors_loopback"] = json!(true);
        sentinel["placement"] = json!("with_data");
    }

    fn apply_to_servers(&self, found: &mut Deployment, version: Version) {
        let closed: Vec<&Own> = self.servers.iter().filter(|own| own.is_closed(version)).collect();
        let Some(first) = closed.first() else { return };
        let reason = first.reason();
        first.unignore(found);
        if found.kind == Kind::Cluster && closed.len() == self.servers.len() {
            let comes = match first.settings.is_local() {
                true => "no other machine reaches these nodes, so they form no cluster",
                false => {
                    "the nodes hear each other, but no client and no replica of another machine is let in"
                }
            };
            found.warnings.push(format!("{reason}: {comes}"));
            first.write(&mut found.system["cluster"]);
        } else if closed.len() < self.servers.len() {
            let (some, all) = (closed.len(), self.servers.len());
            found.warnings.push(format!(
                "{reason} in {some} of {all} files: no other machine reaches such a server, so it cannot lead"
            ));
            found.breaks_unseen(format!("{reason} of some servers only"));
        } else {
            found.warnings.push(format!(
                "{reason}: no other machine reaches these servers, so nothing is replicated and nothing fails over"
            ));
            first.write(&mut found.system["sentinel"]["data"]);
        }
    }

    fn apply_to_sentinels(&self, found: &mut Deployment, version: Version) {
        let count = found.sentinels();
        let is_cut_off = |own: &&Own| own.is_closed(version) || own.settings.dials_locally(version);
        let cut_off: Vec<&Own> = self.sentinels.iter().filter(is_cut_off).collect();
        let Some(first) = cut_off.first() else { return };
        let bind = &first.settings.bind;
        let (reason, comes) = match first.is_closed(version) {
            false => (
                format!("bind {bind}"),
                "sentinels of this release connect from the first address, so they reach no other machine and promote no replica",
            ),
            true if count > 1 => {
                (first.reason(), "the sentinels cannot reach each other, so no majority promotes a replica")
            }
            true => (first.reason(), "clients on other machines cannot ask it for the primary"),
        };
        first.unignore(found);
        found.ignored.retain(|name| !reason.starts_with(name.as_str()));
        if cut_off.len() < self.sentinels.len() {
            let (some, all) = (cut_off.len(), self.sentinels.len());
            found.warnings.push(format!(
                "{reason} in {some} of {all} files of sentinels: those have no part in failovers"
            ));
            found.breaks_unseen(format!("{reason} of some sentinels only"));
            return;
        }
        found.warnings.push(format!("{reason} in sentinel.conf: {comes}"));
        let sentinel = &mut found.system["sentinel"];
        first.write(sentinel);
        if first.is_closed(version) && sentinel["proxy"].is_null() {
            // They work today, so they have another way than these sentinels.
            sentinel["client"]["finds_primary_by"] = json!("any_node");
            found.assumed.push(
                "clients ask the data nodes which is the primary, because these sentinels answer no other machine"
                    .to_owned(),
            );
        }
    }
}

/// A line about the default user begins without `nopass`: unless it says that again, nobody comes in without a password.
fn closes_default_user(words: &Line) -> bool {
    words.len() > 1
        && words[0] == "user"
        && words[1] == "default"
        && words.iter().all(|rule| rule != "nopass")
}

/// The host that a line of a sentinel names.
fn host(words: &Line) -> Option<&str> {
    let names = words[0] == "sentinel"
        && words.len() > 4
        && ["monitor", "known-replica", "known-slave", "known-sentinel"].contains(&&*words[1].to_lowercase());
    names.then(|| &*words[3])
}

/// The host of the primary that a replica names.
fn primary(line: &Line) -> Option<&str> {
    line.is_of_replica().then(|| &*line[1])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::translation::redis::sides;

    /// The deployment that these files make, with a replica and three sentinels.
    fn made(files: &[&str], version: Version) -> Deployment {
        let line = Line::of;
        let files: Vec<Vec<Line>> = files.iter().map(|text| text.lines().map(line).collect()).collect();
        let release = Release { version: Some(version), ..Release::default() };
        let mut found = Deployment::of(sides::lines(&files), release, None).expect("it is a deployment");
        Access::of(&files).apply(&mut found, release);
        found
    }

    const MONITOR: &str = "sentinel monitor m 10.0.0.1 6379 2";

    #[test]
    fn sentinels_on_loopback_addresses_are_cut_off() {
        let found = made(&[&format!("bind 127.0.0.1\n{MONITOR}")], Version::Redis7_2);
        let sentinel = &found.system["sentinel"];
        assert_eq!((&sentinel["bind"], &sentinel["data"]["bind"]), (&json!("127.0.0.1"), &Value::Null));
        assert_eq!(sentinel["client"]["finds_primary_by"], "any_node");
        assert!(
            found.warnings[0].contains("cannot reach each other") && found.ignored.is_empty(),
            "{found:?}"
        );
    }

    #[test]
    fn the_first_address_counts_in_older_sentinels_only() {
        let file = format!("bind 127.0.0.1 10.0.0.9\n{MONITOR}");
        let [old, new] = [Version::Redis6_2, Version::Redis7_0].map(|version| made(&[&file], version));
        assert!(old.warnings[0].contains("connect from the first address"), "{old:?}");
        assert!(new.warnings.is_empty() && new.system["sentinel"]["bind"].is_null(), "{new:?}");
    }

    #[test]
    fn a_password_lifts_the_protection_of_a_server() {
        let closed = made(&["protected-mode yes\nport 6379"], Version::Redis7_2);
        assert_eq!(closed.system["sentinel"]["data"]["protected-mode"], true);
        let open = made(&["protected-mode yes\nrequirepass x\nport 6379"], Version::Redis7_2);
        assert!(open.warnings.is_empty() && open.system["sentinel"]["data"]["protected-mode"].is_null());
        for users in ["user default off", "user default on >x ~* +@all"] {
            let open = made(&["protected-mode yes\nport 6379", users], Version::Redis7_2);
            assert!(open.warnings.is_empty(), "{open:?}");
        }
    }

    #[test]
    fn loopback_addresses_of_one_machine_are_assumed_to_keep_nobody_out() {
        let sentinel = "bind 127.0.0.1\nsentinel monitor m 127.0.0.1 6379 2";
        let found = made(&["bind 127.0.0.1 -::1\nprotected-mode yes", sentinel], Version::Redis7_2);
        assert!(found.warnings.is_empty() && found.ignored.is_empty(), "{found:?}");
        let assumed = found.assumed.last().expect("it is said");
        assert!(
            assumed.contains("bind 127.0.0.1 -::1 and protected-mode yes without a password"),
            "{assumed}"
        );
    }
}
