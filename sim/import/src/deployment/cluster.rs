//! Converts the options of a Redis or Valkey cluster into the settings of the system `cluster`.

use super::{Deployment, Kind, Nodes, millis};
use crate::error::Error;
use crate::input::unknown;
use crate::redis::options::CLUSTER;
use firedrill_protocols::redis::version::Version;
use firedrill_reports::text::ms;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

impl Deployment {
    pub(super) fn cluster(
        &mut self,
        mut settings: Map<String, Value>,
        data: &mut BTreeMap<String, String>,
        version: Version,
        nodes: Option<Nodes>,
    ) -> Result<(), Error> {
        self.kind = Kind::Cluster;
        self.take(&mut settings, data, CLUSTER)?;
        self.announcements(&mut settings, data);
        self.detection_ms = millis(settings.get("cluster-node-timeout")).unwrap_or(15_000);
        if data.get("cluster-config-save-behavior").is_some_and(|value| value == "best-effort") {
            data.remove("cluster-config-save-behavior");
            self.used.push("cluster-config-save-behavior best-effort".to_owned());
            settings.insert("save_best_effort".to_owned(), json!(true));
        }
        let at_term = data.get("shutdown-on-sigterm").is_some_and(|value| value.contains("failover"));
        if at_term && version == Version::Valkey9 {
            data.remove("shutdown-on-sigterm");
            self.used.push("shutdown-on-sigterm failover".to_owned());
            settings.insert("hand_over".to_owned(), json!("force"));
        } else if at_term {
            self.warnings.push(format!("shutdown-on-sigterm failover: {version} does not start with it"));
            self.only_for_real_servers(format!("shutdown-on-sigterm failover with {version}"));
        }
        let (shards, replicas) = nodes.map_or((3, 1), |nodes| (nodes.primaries, nodes.replicas));
        (self.nodes, self.replicas) = (shards * (replicas + 1), replicas);
        if nodes.is_none() {
            self.assumed
                .push("3 primaries with 1 replica each: the files do not say how many there are".to_owned());
        }
        let stays =
            data.get("cluster-replica-no-failover").is_some_and(|value| value.eq_ignore_ascii_case("yes"));
        if stays && replicas > 0 {
            data.remove("cluster-replica-no-failover");
            let nodes: Vec<String> = (1..=self.nodes).map(|node| format!("node-{node}")).collect();
            settings.insert("no_failover".to_owned(), json!(nodes));
            self.warnings.push("cluster-replica-no-failover yes: no replica takes over by itself, only after `cluster failover`".to_owned());
        }
        settings.insert("shards".to_owned(), json!(shards));
        settings.insert("replicas".to_owned(), json!(replicas));
        settings.insert("version".to_owned(), json!(version));
        self.summary = format!(
            "a cluster of {shards} primaries and {} replicas, cluster-node-timeout {}",
            shards * replicas,
            ms(self.detection_ms as f64)
        );
        self.system = json!({ "cluster": settings });
        Ok(())
    }

    /// How cluster nodes say where they are. The files are those of one node: the others announce theirs alike.
    fn announcements(&mut self, settings: &mut Map<String, Value>, data: &mut BTreeMap<String, String>) {
        // A template names the variable that holds the address of the pod; a plain address stays what it is.
        let follows = data
            .get("cluster-announce-ip")
            .is_some_and(|value| value.starts_with(['$', '{']) || unknown::is_in(value));
        let hostname = data.get("cluster-announce-hostname").is_some_and(|value| !value.is_empty());
        for (option, is_set) in [("cluster-announce-ip", follows), ("cluster-announce-hostname", hostname)] {
            let Some(value) = is_set.then(|| data.remove(option)).flatten() else { continue };
            self.used.push(format!("{option} {value}"));
            settings.insert(option.to_owned(), json!(true));
        }
        // `unknown-endpoint` needs one host in front of all nodes, which is not simulated.
        let preferred = data.get("cluster-preferred-endpoint-type").map(|value| value.to_lowercase());
        if let Some(kind) = preferred.filter(|kind| ["ip", "hostname"].contains(&kind.as_str())) {
            data.remove("cluster-preferred-endpoint-type");
            self.used.push(format!("cluster-preferred-endpoint-type {kind}"));
            settings.insert("cluster-preferred-endpoint-type".to_owned(), json!(kind));
        }
    }
}
