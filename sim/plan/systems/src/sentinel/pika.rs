//! Rejects the settings that Pika lacks, because a run with one of them would show a guarantee that no real Pika gives.
//! It also rejects Pika's own settings for other servers.

use super::{Clients, Config, DataNodes};
use firedrill_protocols::redis::persistence::Persistence;
use serde_json::{Value, json};

/// The settings below `data` that only Redis and Valkey have, with what Pika does instead.
const OF_DATA: [(&str, &str); 9] = [
    ("min-replicas-to-write min-replicas-max-lag", "a primary without replicas goes on accepting writes"),
    ("repl-timeout repl-ping-replica-period", "it sends keepalives every 2 s and gives a link up after 20 s"),
    ("repl-backlog-size client-output-buffer-limit", "it feeds replicas from its log on disk"),
    ("maxmemory maxmemory-policy save lazyfree-lazy-user-del", "it keeps its data on disk"),
    ("shutdown-timeout", "it does not wait for its replicas when it exits"),
    ("hand_over_on_term asks_before_hand_over", "it has neither FAILOVER nor CLIENT PAUSE"),
    ("busy-reply-threshold", "it runs no scripts"),
    ("masteruser", "a replica logs in with `masterauth` alone"),
    ("replica-announce-ip", "a replica announces the address of its `network-interface`"),
];

/// The same below `client`.
const OF_CLIENT: [(&str, &str); 2] = [
    ("wait_replicas", "it has no WAIT, and acknowledges a write before any replica has it"),
    ("follows_redirects", "it has no CLIENT CAPA"),
];

impl Config {
    /// Describes each setting that does not fit the server: one of Redis with Pika, or one of Pika with another server.
    pub(super) fn unfit_for_pika(&self) -> Vec<String> {
        let version = self.version();
        let ids = self.data.replication_ids.len();
        let nodes = self.nodes_of_a_group();
        if !version.is_pika() {
            let what = format!("only Pika has `replication_ids`, and this is {version}: remove them");
            return Vec::from_iter((ids > 0).then_some(what));
        }
        let mut found = changed(&OF_DATA, &json!(self.data), &json!(DataNodes::default()));
        found.extend(changed(&OF_CLIENT, &json!(self.client), &json!(Clients::default())));
        if self.data.durability.persistence_of(version) != Persistence::LogEverySecond {
            found.push("Pika always writes its data and a log to disk: remove `persistence`".to_owned());
        }
        if ids > nodes.into() {
            found.push(format!(
                "`replication_ids` has {ids} entries for {nodes} data nodes: give one for each"
            ));
        }
        found
    }
}

fn changed(lacked: &[(&str, &str)], given: &Value, default: &Value) -> Vec<String> {
    let each = lacked.iter().flat_map(|(names, instead)| names.split(' ').map(move |name| (name, instead)));
    each.filter(|(name, _)| given[name] != default[name])
        .map(|(name, instead)| format!("`{name}` does not exist in Pika: {instead}. Remove the setting"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_name_is_a_setting() {
        let lists = [
            (&OF_DATA[..], schemars::schema_for!(DataNodes)),
            (&OF_CLIENT[..], schemars::schema_for!(Clients)),
        ];
        for (list, schema) in lists {
            for name in list.iter().flat_map(|(names, _)| names.split(' ')) {
                assert!(schema.as_value()["properties"].get(name).is_some(), "{name}");
            }
        }
    }

    #[test]
    fn settings_of_redis_are_refused_with_pika_only() {
        let unfit = |version: &str, mut settings: Value| {
            settings["version"] = json!(version);
            serde_json::from_value::<Config>(settings).expect("it is well-formed").unfit_for_pika().concat()
        };
        for (name, settings) in [
            ("min-replicas-to-write", json!({ "data": { "min_replicas": 1 } })),
            ("wait_replicas", json!({ "client": { "wait_replicas": 1 } })),
            ("persistence", json!({ "data": { "persistence": "log_always" } })),
        ] {
            assert!(unfit("pika-3.5.5", settings.clone()).contains(name), "{name}");
            assert_eq!(unfit("redis-7.0", settings), "");
        }
        let ids = json!({ "data": { "replication_ids": ["a", "b"] } });
        assert_eq!(unfit("pika-4", ids.clone()), "");
        assert!(unfit("redis-7.0", ids).contains("only Pika"));
    }
}
