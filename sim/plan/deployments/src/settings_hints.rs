//! Joins the hints of a `firedrill.yaml` with those of the deployment's files.

use firedrill_containers::compose::settings::{FILE_NAME, SettingsDocument, override_hints};
use firedrill_engine::topology::TestedApplication;
use serde_json::Value;

/// The settings of the system that hints can give.
pub(crate) const OF_CLUSTER: [&str; 8] = [
    "control_plane",
    "nodes",
    "zones",
    "node_labels",
    "proxy_delay",
    "dns_cache",
    "attach_time",
    "outside_clients",
];
/// Every run reads this hint from the manifests.
pub(crate) const DNS_PODS: &str = "dns_pods";

/// Whether a hint describes a cluster of Kubernetes.
pub(crate) fn is_about_cluster(key: &str) -> bool {
    key == DNS_PODS || OF_CLUSTER.contains(&key)
}

/// Returns the hints of the deployment's own files, overridden by the settings. An option such as `--check`, which is
/// among the `given` ones, overrides the key of the same name in turn.
pub(crate) fn joined_hints(
    own: &Value,
    settings: &SettingsDocument,
    given: Option<&TestedApplication>,
) -> Value {
    let mut later = settings.hints();
    for line in given.into_iter().flat_map(crate::programs::application::lines_of) {
        later.remove(line.option);
    }
    let mut hints = own.clone();
    override_hints(&mut hints, &later.into());
    hints
}

/// Returns a digest of the keys that runs read, if there are any. Another objective, accepted risk or comment therefore
/// leaves stored runs valid.
pub(crate) fn digest(settings: &SettingsDocument) -> Option<(String, String)> {
    let fields = Some(settings.read_by_runs()).filter(|fields| !fields.is_empty())?;
    // A password could be guessed from a digest of so little text.
    let text = settings.passwords.hide(&Value::from(fields).to_string());
    Some((FILE_NAME.to_owned(), format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()))))
}
