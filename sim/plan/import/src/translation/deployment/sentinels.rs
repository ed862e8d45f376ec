//! Converts the options of a primary, its replicas and its sentinels into the settings of the system
//! `sentinel`.

use super::{Deployment, Kind, Nodes, millis};
use crate::Error;
use crate::translation::redis::options::SENTINEL;
use firedrill_checkers::text::{ms, plural};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// What `sentinel.conf` says of one group.
#[derive(Default)]
pub(super) struct Group {
    /// Its place in the file.
    pub nth: usize,
    pub quorum: Option<u64>,
    /// Its primary is given by a host name.
    pub is_named: bool,
    pub options: BTreeMap<String, String>,
}

impl Deployment {
    pub(super) fn watched(
        &mut self,
        mut data: Map<String, Value>,
        groups: BTreeMap<String, Group>,
        priority: Option<&str>,
        nodes: Option<Nodes>,
    ) -> Result<(), Error> {
        self.kind = Kind::Sentinel;
        if groups.is_empty() && nodes.is_none() {
            self.assumed.push("3 sentinels with default settings: no sentinel.conf was given".to_owned());
        }
        let group = self.first_group(groups);
        let mut settings = Map::new();
        let mut options = group.options;
        self.take(&mut settings, &mut options, SENTINEL)?;
        let (replicas, sentinels) = if let Some(nodes) = &nodes {
            (nodes.replicas, nodes.sentinels)
        } else {
            // A file that no sentinel has written to yet names no other node.
            self.assumed.push("2 replicas and 3 sentinels: the files name no other nodes".to_owned());
            (2, 3)
        };
        settings.insert("replicas".to_owned(), json!(replicas));
        settings.insert("sentinels".to_owned(), json!(sentinels));
        if nodes.is_some_and(|nodes| nodes.together) {
            settings.insert("placement".to_owned(), json!("with_data"));
        }
        let quorum = group.quorum.unwrap_or(u64::from(sentinels / 2 + 1));
        settings.insert("quorum".to_owned(), json!(quorum));
        if sentinels > 0 && quorum > sentinels.into() {
            let comes = "they can never agree that the primary is down, so no replica is promoted";
            self.warnings
                .push(format!("quorum {quorum} with {}: {comes}", plural(sentinels.into(), "sentinel")));
        }
        self.detection_ms = millis(settings.get("down-after-milliseconds")).unwrap_or(30_000);
        (self.nodes, self.replicas) = (replicas + 1, replicas);
        self.priorities(&mut data, priority, replicas);
        self.host_names(&mut settings, group.is_named);
        settings.insert("data".to_owned(), Value::Object(data));
        self.summary = format!(
            "1 primary, {replicas} replica{}, {sentinels} sentinel{}, quorum {quorum}, down-after {}",
            if replicas == 1 { "" } else { "s" },
            if sentinels == 1 { "" } else { "s" },
            ms(self.detection_ms as f64)
        );
        self.system = json!({ "sentinel": settings });
        Ok(())
    }

    /// The group that is simulated; the defaults if the files name none.
    fn first_group(&mut self, groups: BTreeMap<String, Group>) -> Group {
        let more = groups.len().saturating_sub(1);
        let Some((name, group)) = groups.into_iter().min_by_key(|(_, group)| group.nth) else {
            return Group::default();
        };
        if more > 0 {
            self.cannot.push(format!(
                "{} of these sentinels (only `{name}`, the first one, is simulated)",
                plural(more as u64, "more group")
            ));
        }
        group
    }

    fn priorities(&mut self, data: &mut Map<String, Value>, priority: Option<&str>, replicas: u32) {
        // The file is that of one node: only 0 makes a difference, and then another node must be there to be promoted.
        match priority {
            Some("0") => {
                let mut priorities = vec![100; replicas as usize];
                priorities.push(0);
                data.insert("priorities".to_owned(), json!(priorities));
                self.used.push("replica-priority 0".to_owned());
                self.assumed
                    .push("only one replica has replica-priority 0: the file is that of one node".to_owned());
            }
            Some("100") => self.ignored.push("replica-priority".to_owned()),
            Some(priority) => self
                .assumed
                .push(format!("replica-priority {priority} of all nodes: give the files of the others, too")),
            None => {}
        }
    }

    /// Sentinels know each other by host names only if both options for it are on. To resolve alone concerns a primary that is named.
    fn host_names(&mut self, settings: &mut Map<String, Value>, is_named: bool) {
        let by_name = std::mem::take(&mut self.by_name);
        let both = by_name.len() == 2;
        for option in by_name {
            let resolves = option.starts_with("resolve");
            if both || resolves && is_named {
                self.used.push(format!("sentinel {option} yes"));
                settings.insert(option, json!(true));
            } else if resolves {
                self.ignored.push(format!("sentinel {option}"));
            } else {
                self.cannot.push(format!("sentinel {option} yes (without `resolve-hostnames`)"));
            }
        }
    }
}
