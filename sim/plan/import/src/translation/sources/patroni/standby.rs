//! Gives a standby cluster the primary that it follows, in another site, and the drills in which it must take over.

use super::options::{Options, listed};
use super::placement::Placement;
use super::placement::{DB, STORE};
use crate::translation::deployment::Deployment;
use firedrill_files::input::yaml::Cursor;
use serde_json::{Value, json};

pub(super) const KEY: &str = "standby_cluster";
const UPSTREAM: &str = "upstream-1";

/// Returns the section for the copies, or `None` if the cluster has a primary of its own.
pub(super) fn section(given: Cursor<'_>, found: &mut Deployment) -> Option<Options> {
    if given.get("host").peek().is_none() {
        if given.is_map() {
            given.reject("a standby cluster without `host`, which reads only an archive, is not simulated");
        }
        return None;
    }
    let mut section = listed(given, "recovery_min_apply_delay", found);
    for name in [
        "host",
        "port",
        "primary_slot_name",
        "create_replica_methods",
        "restore_command",
        "archive_cleanup_command",
    ] {
        given.get(name).ignore("the standby cluster copies a simulated primary, and streams its log");
    }
    section.extend([("host".to_owned(), json!(UPSTREAM)), ("port".to_owned(), json!(5432))]);
    Some(section)
}

/// Makes the nodes begin as copies of the other site. It must be called before they are placed on their machines.
pub(super) fn follow_upstream(found: &mut Deployment) -> Value {
    let process = &mut found.system["programs"]["machines"]["db"]["processes"]["db"];
    let mut upstream = json!({ "port": 5432, "log": process["log"].clone() });
    process["set_up"] = json!([]);
    process["command"] = json!(process["command"].as_str().unwrap_or_default().replace("db-1", UPSTREAM));
    process["ready"] =
        json!({ "matches": r"I am \(.*\), (the standby leader with the lock|a secondary, and following)" });
    upstream["set_up"] = json!([
        "initdb --no-sync --auth=trust --username=postgres --wal-segsize=1 --data-checksums /data/postgres",
        r"printf 'host all all all trust\nhost replication all all trust\n' >> postgres/pg_hba.conf",
    ]);
    upstream["command"] =
        json!("exec postgres -D postgres -h '*' -k /tmp -c shared_buffers=16MB -c wal_keep_size=256MB");
    upstream["ready"] = json!({ "matches": "database system is ready to accept" });
    upstream
}

/// Adds the other site, and returns the fields of the profile for its drills.
pub(super) fn add_site(upstream: Value, placement: &Placement, found: &mut Deployment) -> Value {
    found.system["programs"]["machines"]["upstream"] = json!({ "processes": { "upstream": upstream } });
    found.assumed.push(format!(
        "this standby cluster follows a single PostgreSQL, {UPSTREAM}, in a site that is 40 ms away. An operator promotes it 60 s after \
         that site has failed (`firedrill manual disasters` shows how to give your own runbook)"
    ));
    found.warnings.push(
        "your files do not say how the first site is fenced, so it returns as a second primary, and site-lost and site-cut fail"
            .to_owned(),
    );
    json!({
        "only": ["site"],
        "sites": {
            "members": { "main": [UPSTREAM], "standby": ([placement.names(DB), placement.names(STORE)].concat()) },
            "latency": "40ms",
            "reaction": "60s",
            "failover": { "main": [format!("db-1 patronictl -c patroni.yml edit-config --force --set {KEY}=null")] },
        },
    })
}
