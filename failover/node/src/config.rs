//! This module defines the configuration file of a node that runs as a separate process.

use firedrill_contract::units::Span;
use firedrill_contract::*;
use firedrill_protocols::redis::config::settings::{self as data, Durability, Replication};
use firedrill_protocols::redis::persistence::Persistence;
use firedrill_protocols::sentinel::settings::{Group, Options, SentinelConfig};
use firedrill_protocols::sentinel::{DataNode, Kind, Sentinel, SentinelSystem};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Configuration of a process. Everything with a default may be left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The address it listens on, by which others know it.
    pub listen: SocketAddrV4,
    /// Folder of its files.
    pub data: PathBuf,
    /// Folder of its certificates, as [`firedrill_driver::tls`] reads them; without it streams are plain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<PathBuf>,
    pub role: Role,
}

/// Roles of the system `sentinel`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    Data(Box<Data>),
    Sentinel(Box<Watch>),
}

/// A Redis-like data node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Data {
    /// The primary that it follows at its first start.
    pub follows: Option<SocketAddrV4>,
    /// Lower is promoted first, 0 never.
    #[serde(rename = "replica-priority", alias = "priority")]
    pub priority: u32,
    #[serde(flatten)]
    pub replication: Replication,
    #[serde(flatten)]
    pub durability: Durability,
    #[serde(flatten)]
    pub accounts: data::Accounts,
    #[serde(flatten)]
    pub memory: data::Memory,
    #[serde(flatten)]
    pub options: data::Options,
    /// Older name of `persistence`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep: Option<Persistence>,
    /// Older form of `repl-diskless-sync-delay`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sync_delay_ms: Option<u64>,
}

/// A sentinel and the group that it watches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Watch {
    /// Name of the group.
    #[serde(default = "group")]
    pub group: String,
    /// The group's primary at the sentinel's first start.
    pub primary: SocketAddrV4,
    /// How many sentinels must agree that it is down.
    #[serde(default = "quorum")]
    pub quorum: u32,
    #[serde(flatten)]
    pub options: Options,
    /// Programs that it runs.
    #[serde(default)]
    pub scripts: Scripts,
    /// Older form of `down-after-milliseconds`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub down_after_ms: Option<u64>,
    /// Older form of `failover-timeout`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover_timeout_ms: Option<u64>,
}

/// Programs of the operator that a sentinel runs, as named in its configuration at its first start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Scripts {
    /// `notification-script`.
    pub notification: Option<String>,
    /// `client-reconfig-script`.
    pub client_reconfig: Option<String>,
}

fn group() -> String {
    "mymaster".to_owned()
}

fn quorum() -> u32 {
    2
}

impl Default for Data {
    fn default() -> Self {
        let data::DataNodeConfig {
            follows,
            priority,
            replication,
            durability,
            accounts,
            memory,
            options,
            ..
        } = data::DataNodeConfig::default();
        Data {
            follows,
            priority,
            replication,
            durability,
            accounts,
            memory,
            options,
            keep: None,
            sync_delay_ms: None,
        }
    }
}

impl Data {
    /// Unlike Redis, a node that is started by hand keeps its data without being told to, and copies it at once.
    fn settings(&self) -> data::DataNodeConfig {
        let Data {
            follows,
            priority,
            mut replication,
            mut durability,
            accounts,
            memory,
            options,
            keep,
            sync_delay_ms,
        } = self.clone();
        durability.persistence = keep.or(durability.persistence).or(Some(Persistence::LogEverySecond));
        replication.sync_delay =
            sync_delay_ms.map(Span::millis).or(replication.sync_delay).or(Some(Span::default()));
        data::DataNodeConfig {
            follows,
            priority,
            replication,
            durability,
            accounts,
            memory,
            options,
            ..Default::default()
        }
    }
}

impl Watch {
    /// A sentinel with the defaults of Redis 7.0.
    pub fn new(primary: SocketAddrV4) -> Self {
        Watch {
            group: group(),
            primary,
            quorum: quorum(),
            options: Options::default(),
            scripts: Scripts::default(),
            down_after_ms: None,
            failover_timeout_ms: None,
        }
    }

    fn settings(&self) -> SentinelConfig {
        let mut options = self.options.clone();
        if let Some(millis) = self.down_after_ms {
            options.down_after = Span::millis(millis).into();
        }
        if let Some(millis) = self.failover_timeout_ms {
            options.failover_timeout = Span::millis(millis);
        }
        let group = Group {
            options,
            notification_script: self.scripts.notification.as_deref().map(Into::into),
            client_reconfig_script: self.scripts.client_reconfig.as_deref().map(Into::into),
            ..Group::new(&self.group, self.primary, self.quorum)
        };
        SentinelConfig { groups: vec![group], ..Default::default() }
    }
}

impl Config {
    pub(crate) fn node(&self) -> Box<dyn Node<SentinelSystem>> {
        match &self.role {
            Role::Data(data) => Box::new(DataNode::new(data.settings(), self.listen)),
            Role::Sentinel(watch) => Box::new(Sentinel::new(watch.settings(), self.listen)),
        }
    }

    pub(crate) fn kind(&self) -> Kind {
        match self.role {
            Role::Data(_) => Kind::Data,
            Role::Sentinel(_) => Kind::Sentinel,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn role(text: &str) -> Role {
        let text = format!(r#"{{ "listen": "127.0.0.1:1", "data": "d", "role": {text} }}"#);
        serde_json::from_str::<Config>(&text).expect(&text).role
    }

    #[test]
    fn what_has_a_default_may_be_left_out() {
        let Role::Sentinel(watch) = role(r#"{ "sentinel": { "primary": "127.0.0.1:6379" } }"#) else {
            panic!("a sentinel")
        };
        assert_eq!(*watch, Watch::new("127.0.0.1:6379".parse().expect("an address")));
        let Role::Data(data) = role(r#"{ "data": {} }"#) else { panic!("a data node") };
        let settings = data.settings();
        assert_eq!(settings.persistence(), Persistence::LogEverySecond);
        assert!(settings.sync_delay().is_zero());
    }

    #[test]
    fn older_names_mean_the_same() {
        let old =
            r#"{ "data": { "follows": null, "priority": 5, "keep": "snapshots", "sync_delay_ms": 7 } }"#;
        let new = r#"{ "data": { "replica-priority": 5, "persistence": "snapshots", "repl-diskless-sync-delay": "7ms" } }"#;
        let [Role::Data(old), Role::Data(new)] = [role(old), role(new)] else { panic!("data nodes") };
        assert_eq!(format!("{:?}", old.settings()), format!("{:?}", new.settings()));
        let old = r#"{ "sentinel": { "primary": "127.0.0.1:1", "down_after_ms": 9, "failover_timeout_ms": 8, "parallel_syncs": 2 } }"#;
        let new = r#"{ "sentinel": { "primary": "127.0.0.1:1", "down-after-milliseconds": 9, "failover-timeout": "8ms", "parallel-syncs": 2 } }"#;
        let [Role::Sentinel(old), Role::Sentinel(new)] = [role(old), role(new)] else { panic!("sentinels") };
        assert_eq!(format!("{:?}", old.settings()), format!("{:?}", new.settings()));
    }
}
