//! Reads the values of Valkey's own chart. It deploys a single server, or a primary with replicas and no
//! automatic failover.

use super::values::Values;
use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::pods::Pods;
use crate::translation::redis::line::Line;
use crate::translation::redis::release::Release;

/// The first try of its probe comes before the server listens, and the second one so much later.
const READY_AFTER_MS: u64 = 10_000;

pub(super) fn deployment(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let mut lines = Vec::new();
    let is_replicated = values.is_on("/replica/enabled");
    let least = values.number("/replica/minReplicasToWrite", 0)?;
    if is_replicated && least > 0 {
        let lag = values.number("/replica/minReplicasMaxLag", 10)?;
        lines.extend(
            [format!("min-replicas-to-write {least}"), format!("min-replicas-max-lag {lag}")]
                .map(|text| Line::of(&text)),
        );
    }
    // The user's options come last, so they count.
    lines.extend(values.options("/valkeyConfig", &[])?);
    let replicas = if is_replicated { values.count("/replica/replicas", 2)? } else { 0 };
    let pods = Pods::behind_service(READY_AFTER_MS);
    let found = values.unwatched(lines, release, replicas, (pods, "startupProbe.periodSeconds"))?;
    // Replication demands a volume; a single server has one if it is asked for.
    Ok(found.on_volumes(is_replicated || values.is_on("/dataStorage/enabled")))
}
