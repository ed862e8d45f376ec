//! Warns of the options of Patroni that put data at risk, most of which do so by default.
//!
//! The defaults are those of `Config.__DEFAULT_CONFIG` in Patroni 3.0.2, and the consequences are from its `ha.py`.

use super::options::{Member, Options};
use firedrill_checkers::text::count;
use serde_json::Value;

const LAG: (&str, u64) = ("maximum_lag_on_failover", 1 << 20);

/// Returns the options that decide which writes a failover can lose, with their defaults.
pub(super) fn defaults() -> [(&'static str, Value); 4] {
    [
        ("check_timeline", false.into()),
        (LAG.0, LAG.1.into()),
        ("synchronous_mode", false.into()),
        ("synchronous_mode_strict", false.into()),
    ]
}

/// Returns the warnings for a cluster. `dynamic` has only the options that the files set.
pub(super) fn warnings(dynamic: &Options, members: &[Member]) -> Vec<String> {
    // `synchronous_mode` may also be `quorum`.
    let is_on = |value: Option<&Value>| value.is_some_and(|value| !value.is_null() && *value != false);
    let off = |name: &str| {
        let default = if dynamic.contains_key(name) { "" } else { " by default" };
        (!is_on(dynamic.get(name))).then(|| format!("{name} is off{default}"))
    };
    let mut all = Vec::new();
    if let Some(asynchronous) = off("synchronous_mode") {
        let lag = match dynamic.get(LAG.0) {
            Some(given) => {
                given.as_u64().map_or_else(|| given.to_string(), |bytes| format!("{} bytes", count(bytes)))
            }
            None => format!("{} bytes by default", count(LAG.1)),
        };
        all.push(format!(
            "{asynchronous}: a failover loses the writes that the new primary has not received. A replica is promoted if it lags by up \
             to {} ({lag}) behind the last position that the primary has reported",
            LAG.0
        ));
        // In the synchronous mode, only the last primary and its synchronous replicas may lead.
        all.extend(off("check_timeline").map(|unchecked| {
            format!(
                "{unchecked}: a node that missed a failover can become the primary later, which loses what was written since. Set \
                 `check_timeline: true`, which an existing cluster takes only from its dynamic configuration; the drills may not show this"
            )
        }));
    } else if let Some(lenient) = off("synchronous_mode_strict") {
        all.push(format!(
            "{lenient}: while no replica is available, the primary acknowledges writes that exist only on its own disk"
        ));
    }
    let rejoins = |member: &Member| {
        ["use_pg_rewind", "remove_data_directory_on_diverged_timelines"]
            .iter()
            .any(|name| is_on(member.postgresql.get(*name).or(dynamic["postgresql"].get(*name))))
    };
    if !members.iter().all(rejoins) {
        all.push(
            "use_pg_rewind is off: an old primary that has writes which the new one lacks cannot follow it, so the cluster has one copy \
             less until an operator runs `patronictl reinit`"
                .to_owned(),
        );
    }
    if !members.iter().all(|member| member.requires_watchdog) {
        all.push(
            "watchdog.mode is not `required`: a node without a watchdog device may lead, and if its Patroni hangs, its PostgreSQL keeps accepting \
             writes beside the new primary"
                .to_owned(),
        );
    }
    all
}
