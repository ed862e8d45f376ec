//! This module defines a sentinel's settings and the state that it writes back to its configuration file.

use super::quirks::Quirks;
use crate::contract::Shard;
use crate::redis::config::hosts::Hosts;
use crate::redis::wire::message::Command;
use crate::redis::wire::values::{Addr, RunId};
use crate::units::{Millis, Span};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Configuration of a sentinel.
#[derive(Clone, Debug, Default)]
pub struct SentinelConfig {
    /// The groups it watches.
    pub groups: Vec<Group>,
    /// Which faults it has.
    pub quirks: Quirks,
    /// With `resolve-hostnames` and `announce-hostnames`: the names of all servers.
    pub hosts: Hosts,
    /// It refuses connections from other machines (`bind`, `protected-mode`).
    pub is_closed: bool,
    /// It can connect only to servers on its own machine.
    pub dials_locally: bool,
    /// Nodes with which it cannot talk: only one side uses TLS, or they refuse it.
    pub tls_mismatch: Arc<[Watched]>,
    /// Commands that data nodes do not know by the names that it has for them (`rename-command`).
    pub unknown: Arc<[Needed]>,
}

/// A kind of node that a sentinel watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Watched {
    /// The other sentinels.
    Sentinels,
    /// Primaries and replicas.
    DataNodes,
    /// Only the replicas, which announce a different port than the one in `sentinel monitor`.
    Replicas,
}

/// A command that a sentinel needs in order to promote a replica or to cooperate with other sentinels. MULTI and SCRIPT
/// are not needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Needed {
    /// CLIENT KILL is part of the transaction that changes a node's role.
    Client,
    /// CONFIG REWRITE is part of the transaction that changes a node's role.
    Config,
    /// EXEC runs the transaction that changes a node's role.
    Exec,
    /// INFO lists the replicas and reports roles.
    Info,
    /// PUBLISH lets sentinels discover each other.
    Publish,
    /// Sentinels of all releases send SLAVEOF, so `replicaof` is not needed.
    Slaveof,
    /// Without SUBSCRIBE, each connection to a node closes at once.
    Subscribe,
}

impl Needed {
    /// All of them.
    pub const ALL: [Needed; 7] = [
        Needed::Client,
        Needed::Config,
        Needed::Exec,
        Needed::Info,
        Needed::Publish,
        Needed::Slaveof,
        Needed::Subscribe,
    ];

    /// Its name in configuration files.
    pub fn name(self) -> &'static str {
        match self {
            Needed::Client => "client",
            Needed::Config => "config",
            Needed::Exec => "exec",
            Needed::Info => "info",
            Needed::Publish => "publish",
            Needed::Slaveof => "slaveof",
            Needed::Subscribe => "subscribe",
        }
    }

    /// The one that this command is.
    pub(super) fn of(command: &Command) -> Option<Needed> {
        Some(match command {
            Command::ClientSetName(_) | Command::ClientKill(_) | Command::ClientPause(_) => Needed::Client,
            Command::ConfigRewrite => Needed::Config,
            Command::Exec => Needed::Exec,
            Command::Info => Needed::Info,
            Command::Publish { .. } => Needed::Publish,
            Command::ReplicaOf(_) => Needed::Slaveof,
            Command::Subscribe(_) => Needed::Subscribe,
            _ => return None,
        })
    }
}

/// `sentinel monitor` and the options of one group.
#[derive(Clone, Debug)]
pub struct Group {
    pub name: Arc<str>,
    /// The shard that it is to observers.
    pub shard: Shard,
    /// Its primary, when the sentinel is started for the first time.
    pub primary: Addr,
    /// The host name by which `sentinel monitor` names it, with `resolve-hostnames` alone.
    pub host: Option<Arc<str>>,
    /// How many sentinels must agree that the primary is down.
    pub quorum: u32,
    pub options: Options,
    /// `notification-script`.
    pub notification_script: Option<Arc<str>>,
    /// `client-reconfig-script`.
    pub client_reconfig_script: Option<Arc<str>>,
}

settings! {
    /// The options of a monitored group, named as in `sentinel.conf`. The defaults are those of Redis 7.0.
    pub struct Options {
        /// How long a node may be silent before a sentinel suspects that it is down.
        "down-after-milliseconds" | "down_after" => down_after: Millis = Millis::from(Span::secs(30)),
        /// The time limit for each step of a failover. A sentinel waits twice this long before it tries another
        /// failover.
        #[serde(deserialize_with = "crate::units::in_millis")]
        #[schemars(with = "crate::units::Millis")]
        "failover-timeout" | "failover_timeout" => failover_timeout: Span = Span::secs(180),
        /// How many replicas are repointed to a new primary at the same time.
        "parallel-syncs" | "parallel_syncs" => parallel_syncs: u32 = 1,
        /// A restarted primary counts as down after this time, even though it replies. 0 disables this check.
        #[serde(deserialize_with = "crate::units::in_millis")]
        #[schemars(with = "crate::units::Millis")]
        "master-reboot-down-after-period" | "reboot_down_after" => reboot_down_after: Span = Span::default(),
        /// The password that sentinels send to data nodes.
        #[serde(skip_serializing_if = "String::is_empty")]
        "auth-pass" | "auth_pass" => auth_pass: String = String::new(),
        /// The user that sentinels log in as, if it is not the default user.
        #[serde(skip_serializing_if = "String::is_empty")]
        "auth-user" | "auth_user" => auth_user: String = String::new(),
    }
}

impl Group {
    /// A group with the defaults of Redis 7.0.
    pub fn new(name: &str, primary: Addr, quorum: u32) -> Group {
        Group {
            name: name.into(),
            shard: Shard(0),
            primary,
            host: None,
            quorum,
            options: Options::default(),
            notification_script: None,
            client_reconfig_script: None,
        }
    }
}

/// File of [`Saved`].
pub const CONFIG: &str = "sentinel.conf";

/// What a sentinel keeps: its id, the epochs it voted in, and the other sentinels. It does not keep which candidate got its
/// vote: after a restart it names none for that epoch, so it cannot vote twice.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Saved {
    pub run_id: RunId,
    pub epoch: u64,
    pub groups: Vec<SavedGroup>,
    /// What it says to data nodes, group by group: `auth-user` and `auth-pass`. Last, because files of the first release end
    /// before it.
    #[serde(deserialize_with = "or_none")]
    pub logins: Vec<(String, String)>,
}

fn or_none<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<(String, String)>, D::Error> {
    Ok(Vec::deserialize(deserializer).unwrap_or_default())
}

impl Saved {
    pub fn new(run_id: RunId, epoch: u64, groups: Vec<SavedGroup>) -> Saved {
        let login =
            |SavedGroup { options, .. }: &SavedGroup| (options.auth_user.clone(), options.auth_pass.clone());
        Saved { run_id, epoch, logins: groups.iter().map(login).collect(), groups }
    }

    /// Its groups with their logins.
    pub fn groups(&self) -> impl Iterator<Item = SavedGroup> {
        let none = (String::new(), String::new());
        let logins = self.logins.iter().cloned().chain(core::iter::repeat(none));
        self.groups.iter().cloned().zip(logins).map(|(mut group, login)| {
            (group.options.auth_user, group.options.auth_pass) = login;
            group
        })
    }
}

/// One group of [`Saved`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SavedGroup {
    pub name: String,
    /// Its options, as they were set last.
    pub options: SavedOptions,
    pub primary: Addr,
    /// Epoch of that configuration.
    pub config_epoch: u64,
    /// Last epoch in which a vote was given.
    pub leader_epoch: u64,
    pub replicas: Vec<Addr>,
    pub peers: Vec<(RunId, Addr)>,
}

/// The options of a group, times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SavedOptions {
    pub quorum: u32,
    /// `down-after-milliseconds`.
    pub down_after: u64,
    /// `failover-timeout`.
    pub failover_timeout: u64,
    /// `parallel-syncs`.
    pub parallel_syncs: u32,
    /// `master-reboot-down-after-period`.
    pub reboot_down_after: u64,
    /// `notification-script`.
    pub notification_script: Option<String>,
    /// `client-reconfig-script`.
    pub client_reconfig_script: Option<String>,
    /// `auth-pass`, which [`Saved::logins`] keeps.
    #[serde(skip)]
    pub auth_pass: String,
    /// `auth-user`, as well.
    #[serde(skip)]
    pub auth_user: String,
}
