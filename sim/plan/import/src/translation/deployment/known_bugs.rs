//! Enables the known bugs of the deployment's exact release. For example, Redis 6.2.6 gets the bugs that
//! later 6.2 releases fixed.

use crate::translation::deployment::users::Users;
use crate::translation::deployment::{Deployment, Kind};
use firedrill_protocols::memgraph::version::Version as Memgraph;
use firedrill_protocols::redis::version::{Product, Version};
use firedrill_protocols::redis::wire::message::Command;
pub(crate) use firedrill_systems::release::{Number, number};
use firedrill_systems::release::{Simulated, add_known_bugs, name};
use serde_json::{Value, json};
use std::time::Duration;

/// Gives a deployment the known bugs of its release that are switches in its system.
pub(crate) fn apply(found: &mut Deployment, software: &str, release: Number) {
    let system = match found.kind {
        Kind::Sentinel => "sentinel",
        Kind::Cluster => "cluster",
        Kind::Memgraph => "memgraph",
        Kind::Programs => return,
    };
    let mut quirks = Value::Null;
    let shown = add_known_bugs(&mut quirks, system, software, release);
    if shown.is_empty() {
        return;
    }
    // With its number in the place of its bugs, a change of the version changes these too. Scenarios cannot name the oldest releases,
    // and an older Memgraph is under `not_simulated`, where the user can accept its stand-in.
    let (exact, settings) = (name(software, release), &mut found.system[system]);
    let simulated = match found.kind {
        Kind::Memgraph => Memgraph::numbered(&exact)
            .filter(|release| release.stand_in().is_none())
            .map(|release| json!(release.simulated)),
        _ => Version::numbered(&exact).map(|release| json!(release.simulated)),
    };
    if simulated.is_some_and(|simulated| simulated == settings["version"]) {
        settings["version"] = json!(exact);
    } else {
        settings["quirks"] = quirks;
    }
    let [major, minor, patch] = release;
    found.used.push(format!("known bugs of {software} {major}.{minor}.{patch}: {}", shown.join(", ")));
}

/// Sentinels of Valkey 9.0.0 say FAILOVER ABORT in each transaction that changes a role, which is dropped if they may not (valkey #2779).
pub(crate) fn needs_right_to_abort(found: &mut Deployment, product: Product, release: Number, users: &Users) {
    let abort = Command::Failover { to: None, force: false, timeout: Duration::ZERO, abort: true };
    if (product, release) == (Product::Valkey, [9, 0, 0])
        && found.has_sentinels()
        && users.sentinels_may_not(&abort)
    {
        let comes = "in Valkey 9.0.0 no replica is promoted without it. Add it, or update to 9.0.1";
        found.warnings.push(format!("the user of the sentinels lacks `+failover`: {comes}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deployment_has_the_bugs_of_its_release_and_no_others() {
        let settings = |release| {
            let system = json!({ "sentinel": { "version": "redis-6.2" } });
            let mut found = Deployment { system, ..Deployment::default() };
            apply(&mut found, "Redis", release);
            (found.system["sentinel"].take(), found.used.len())
        };
        assert_eq!(settings([6, 2, 6]), (json!({ "version": "redis-6.2.6" }), 1));
        assert_eq!(settings([6, 2, 17]), (json!({ "version": "redis-6.2" }), 0));
        let (oldest, _) = settings([5, 0, 7]);
        assert!(oldest["quirks"].to_string().contains("repoints_promoted_on_timeout"), "{oldest}");
    }
}
