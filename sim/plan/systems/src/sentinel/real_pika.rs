//! Runs real Pika as the data nodes on the backend `binary`. Pika has no sentinel of its own, so those are `redis-server`.

use super::{Config, DataNodes, PORT_DATA};
use crate::ProgramsError;
use crate::redis_server::programs::{CONFIG, Server, blocks_writes_after, question};
use crate::redis_server::{field, program};
use firedrill_binary::{Command, Launch, Program, Start};
use firedrill_contract::{Observation, Role, Shard, SocketAddrV4};
use firedrill_deployments::installed::{Installed, release_in};
use firedrill_simulator::world::{Data, Log};
use serde_json::json;
use std::time::Duration;

/// The sentinels wait this long for Pika's replicas to connect. If they found none, they would ask again only after ten seconds.
pub(super) const SENTINELS_LATER: Duration = Duration::from_secs(3);

/// The settings below `data` that a real Pika is given.
const GIVEN: [&str; 6] =
    ["version", "replication_ids", "priorities", "requirepass", "masterauth", "file_system"];

/// The options for paths, the process and the network, which a user's file cannot set. Pika's defaults keep all files in the node's folder.
const LEFT_OUT: [&str; 7] =
    ["daemonize", "db-path", "db-sync-path", "dump-path", "log-path", "network-interface", "pidfile"];

/// The options that a node gets unless the user's file has them. The values are those of the `pika.conf` that Pika ships, because its built-in defaults
/// are missing or differ. Only the last two are our own, and keep a node small.
const OPTIONS: [(&str, &str); 17] = [
    ("databases", "1"),
    ("db-instance-num", "3"),
    ("default-slot-num", "1024"),
    ("thread-num", "1"),
    ("sync-thread-num", "6"),
    ("timeout", "60"),
    ("root-connection-num", "2"),
    ("log-retention-time", "7"),
    ("expire-logs-days", "7"),
    ("slowlog-log-slower-than", "10000"),
    ("db-sync-speed", "-1"),
    ("compression", "snappy"),
    ("cache-model", "1"),
    ("cache-type", "string, set, zset, list, hash, bit"),
    ("wash-data", "true"),
    ("write-buffer-size", "8M"),
    ("maxclients", "1000"),
];

/// An installed Pika.
pub(super) struct Pika {
    installed: Installed,
    /// Its name and release, for reports.
    pub software: String,
}

impl Pika {
    /// Returns whether the program of a setting `run` is called as Pika is.
    pub fn is_named(run: &str) -> bool {
        program(run)
            .first()
            .and_then(|path| path.rsplit('/').next())
            .is_some_and(|name| name.starts_with("pika"))
    }

    pub fn find(run: &str) -> Result<Pika, ProgramsError> {
        let [name] = &program(run)[..] else { return Err(ProgramsError::PikaWithArguments) };
        let installed = Installed::find(name).ok_or_else(|| ProgramsError::NoPika(name.clone()))?;
        let said = Installed::output_of(std::slice::from_ref(&installed), installed.command(["-v"]));
        let said =
            said.map_err(|failure| ProgramsError::UnknownReleaseOfPika { name: name.clone(), failure })?;
        let release = said.split_once("pika_version:").and_then(|(_, rest)| release_in(rest));
        let release = release.ok_or_else(|| ProgramsError::NotPika(name.clone()))?;
        Ok(Pika { software: format!("Pika {release}"), installed })
    }

    /// Returns the program of the sentinels.
    pub fn sentinel(&self) -> Result<String, ProgramsError> {
        let found = self.installed.neighbour("redis-server").map(|installed| installed.path());
        found.ok_or(ProgramsError::NoSentinelForPika)
    }
}

impl Config {
    /// Names the settings that a real Pika cannot be given.
    pub(super) fn not_for_real_pika(&self) -> Vec<String> {
        let given = json!(self.data);
        let usual = json!(DataNodes::default());
        let changed =
            given.as_object().into_iter().flatten().filter(|(name, value)| usual[name.as_str()] != **value);
        let changed = changed
            .filter(|(name, _)| !GIVEN.contains(&name.as_str()))
            .map(|(name, _)| format!("data.{name}"));
        changed.chain(self.knows_names().then(|| "announce-hostnames".to_owned())).collect()
    }

    /// `at` counts the data nodes of all groups.
    pub(super) fn pika_program(
        &self,
        (pika, server): (&Pika, &Server),
        at: usize,
        follows: Option<SocketAddrV4>,
    ) -> Program {
        let size = usize::from(self.nodes_of_a_group());
        let shard = Shard((at / size) as u16);
        let node = format!("data-{}", at + 1);
        let (config, changes) =
            self.pika_configuration(at % size, follows, server.own_file(&node).unwrap_or_default());
        server.note_changes(&node, changes);
        let mut program = Program::new(Command::default());
        let command = pika.installed.command(["-c", CONFIG]);
        program.launch = Box::new(move |start: &Start| {
            let file = (start.is_first || start.data == Data::Wiped)
                .then(|| (CONFIG.to_owned(), config.clone().into_bytes()));
            Launch { command: command.clone(), files: file.into_iter().collect() }
        });
        program.configuration.push(CONFIG.to_owned());
        program.log = Box::new(move || log(shard));
        // Pika logs no change of its role.
        let login = (PORT_DATA, self.data.accounts.requirepass.as_str());
        program.monitors.push(question(login, "INFO replication", move |info| role_in(info, shard)));
        let id = |at: usize| self.data.replication_ids.get(at).filter(|id| !id.is_empty());
        // A replica never connects if it has another replication id or password than its primary.
        let accounts = &self.data.accounts;
        let connects = id(at % size).is_none_or(|own| id(0) == Some(own))
            && (accounts.requirepass.is_empty() || accounts.requirepass == accounts.masterauth);
        program.ready = Some(question(login, "INFO replication", move |info| match field(info, "role") {
            Some("slave") if connects => field(info, "master_link_status") == Some("up"),
            role => role.is_some(),
        }));
        program.blocks_writes_after = blocks_writes_after(&self.data.durability);
        pika.installed.show_to(&mut program);
        program
    }

    /// Merges the scenario's settings into the user's file, and also returns a phrase for each of its lines that this changes.
    fn pika_configuration(
        &self,
        at: usize,
        follows: Option<SocketAddrV4>,
        file: &str,
    ) -> (String, Vec<String>) {
        let data = &self.data;
        // CONFIG REWRITE only changes lines that exist, so empty options are written too.
        let own = [
            ("port", PORT_DATA.to_string()),
            ("slaveof", follows.map(|primary| primary.to_string()).unwrap_or_default()),
            ("slave-priority", data.priorities.get(at).copied().unwrap_or(100).to_string()),
            ("replication-id", data.replication_ids.get(at).cloned().unwrap_or_default()),
            ("requirepass", data.accounts.requirepass.clone()),
            ("masterauth", data.accounts.masterauth.clone()),
        ];
        let mut options = Vec::from_iter(own.iter().map(|(name, value)| (*name, &**value)));
        let mut changes = Vec::new();
        let lines =
            file.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(':'));
        for (name, value) in lines.map(|(name, value)| (name.trim(), value.trim())) {
            match own.iter().find(|(option, _)| *option == name) {
                Some((_, ours)) => {
                    changes.extend((ours != value).then(|| format!("`{name}` has the scenario's value")))
                }
                None if LEFT_OUT.contains(&name) => changes.push(format!("`{name}` is left out")),
                None => options.push((name, value)),
            }
        }
        let missing =
            Vec::from_iter(OPTIONS.into_iter().filter(|(name, _)| options.iter().all(|it| it.0 != *name)));
        (
            options.into_iter().chain(missing).flat_map(|(name, value)| [name, " : ", value, "\n"]).collect(),
            changes,
        )
    }
}

fn role_in(info: &str, shard: Shard) -> Vec<(Shard, Observation)> {
    let role = match field(info, "role") {
        Some("master") => Role::Primary,
        // A replica that has replicas of its own calls itself `master&&slave`.
        Some(role) if role.ends_with("slave") => Role::Replica,
        _ => return Vec::new(),
    };
    vec![(shard, Observation::Role(role)), (shard, Observation::Writable(role == Role::Primary))]
}

/// Keeps the message of each log line. The other output is the list of options at the start.
fn log(shard: Shard) -> Log {
    // Each question about the role causes these four lines.
    const OF_CONNECTIONS: [&str; 4] =
        ["accept new conn", "find worker", "QutCmd will close", "will close client"];
    Box::new(move |line| {
        let message = line.split_once("] ").filter(|(head, text)| {
            head.contains(".cc:") && !OF_CONNECTIONS.iter().any(|start| text.starts_with(start))
        });
        message.map(|(_, text)| (shard, Observation::Note(text.trim().to_owned()))).into_iter().collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pika(data: &serde_json::Value) -> Config {
        serde_json::from_value(json!({ "version": "pika-4", "data": data })).expect("it is well-formed")
    }

    #[test]
    fn a_setting_reaches_the_file_or_is_refused() {
        let config = pika(
            &json!({ "replication_ids": ["a", "b"], "priorities": [1, 2], "requirepass": "p", "masterauth": "q" }),
        );
        let (file, _) = config.pika_configuration(1, Some("10.1.0.0:6379".parse().unwrap()), "");
        let expected = "port : 6379\nslaveof : 10.1.0.0:6379\nslave-priority : 2\nreplication-id : b\nrequirepass : p\nmasterauth : q\n";
        assert!(file.starts_with(expected) && config.not_for_real_pika().is_empty(), "{file}");
        assert_eq!(pika(&json!({ "log_gap": "2ms" })).not_for_real_pika(), ["data.log_gap"]);
    }

    #[test]
    fn the_users_file_replaces_the_usual_options_but_no_address_or_path() {
        let own = "# timeout : 1\nport : 9221\ntimeout: 5\ndb-path : /mnt/db\nsync-window-size : 100\n";
        let (file, changes) = pika(&json!({})).pika_configuration(0, None, own);
        let values = |name: &str| {
            Vec::from_iter(file.lines().filter_map(|it| it.strip_prefix(name)?.strip_prefix(" : ")))
        };
        let found = ["port", "timeout", "sync-window-size", "databases", "db-path"].map(values);
        assert_eq!(found, [vec!["6379"], vec!["5"], vec!["100"], vec!["1"], vec![]]);
        assert_eq!(changes, ["`port` has the scenario's value", "`db-path` is left out"]);
    }

    #[test]
    fn only_a_primary_accepts_writes() {
        let facts = |role: &str| {
            role_in(&format!("$9\r\n# Replication\r\nrole:{role}\r\n"), Shard(0)).pop().map(|(_, fact)| fact)
        };
        let writable = |is: bool| Some(Observation::Writable(is));
        assert_eq!(
            ["master", "slave", "master&&slave", ""].map(facts),
            [writable(true), writable(false), writable(false), None]
        );
    }
}
