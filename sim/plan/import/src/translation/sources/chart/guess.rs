//! Refuses values that fit a known chart only by chance. Charts of all kinds of software share keys such as `replicas` and `auth`.

use crate::Error;
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::AS_PROGRAMS;
use crate::translation::input::rules::is_listed;
use crate::translation::input::{Entry, Ledger};
use crate::translation::sources::other_software::{self, mentions_ours};
use std::collections::BTreeSet;

/// The error for an unknown chart names this many of the keys.
const KEYS_NAMED: usize = 20;

/// Values of a known chart may have so many unknown keys at the top, however few known ones they have.
const STRAY_KEYS_MAX: usize = 2;

/// The keys by which charts choose their servers and their numbers, and those of other databases, in lower case.
const OF_TOPOLOGY: &str = "*shard* cluster clustermode clusterenabled clustersize mode architecture topology ha highavailability \
    replication nodes size *replicas replicacount replicasper* masters primaries leaders followers sentinel sentinels redis valkey image \
    database databases rootpassword";

const UNKNOWN: &str = "give the rendered manifests, which work for any chart: `helm template NAME CHART -f values.yaml | firedrill new --from - ..`. \
    If this is a chart of Bitnami, CloudPirates, Valkey or Memgraph, or redis-ha, name it as `helm list` shows it: `--chart redis-23.1.1`";

/// The keys at the top that suggest one of our servers, although they do not name it.
const OF_OUR_CHARTS: &str =
    "master replica slave commonConfiguration haproxy splitBrainDetection clusterReplicaCount";

/// The words in the names of well-known images that are no server of ours, whatever the other values say.
const OTHER_IMAGES: &str = "grafana prometheus alertmanager loki influxdb couchdb keycloak traefik varnish hazelcast haproxy twemproxy \
    nutcracker exporter redisinsight commander";

/// The words in the names that users give to their copies of our servers' images.
const OF_MIRRORS: &str = "cache* kv* keyvalue session*";

/// Returns the error for values whose `keys` no known chart has.
pub(super) fn unknown_chart(root: Cursor<'_>, keys: &[String]) -> Error {
    other_software::refusal(&root.place().at(0), &root.peek_json(), &[]).unwrap_or_else(|| {
        let keys = keys[..keys.len().min(KEYS_NAMED)].join(", ");
        let what = format!("no chart that is known has these values, so they are not understood: {keys}");
        root.place()
            .at(0)
            .error(&what, &format!("{UNKNOWN}. If this configures another server, {AS_PROGRAMS}"))
    })
}

/// Fails if the chart was only guessed and the values contradict the guess, because the drills would test another deployment. `fits` is
/// the number of values that support the guess.
pub(super) fn check_keys(ledger: &Ledger, root: Cursor<'_>, fits: usize) -> Result<(), Error> {
    let all = ledger.account().not_understood;
    let unknown: BTreeSet<String> =
        all.into_iter().filter(|item| item.why.is_none()).map(|item| item.name).collect();
    let path = |value: Cursor<'_>| value.entry().map(Entry::path).filter(|path| unknown.contains(path));
    let at_top: Vec<String> = root.fields().filter_map(|(_, value)| path(value)).collect();
    let keys = root.fields().chain(root.fields().flat_map(|(_, value)| value.fields()));
    let of_topology = keys.filter(|(key, _)| is_listed(OF_TOPOLOGY, &key.to_lowercase()));
    let mut keys: BTreeSet<String> = of_topology.filter_map(|(_, value)| path(value)).collect();
    if !suggests_ours(root) {
        // A mapping of which nothing is known is recorded as a whole. No chart of ours has a name of a user, as other databases have.
        for (_, parent) in root.fields() {
            let telling = parent
                .fields()
                .filter(|(key, _)| *key == "username" || is_listed(OF_TOPOLOGY, &key.to_lowercase()));
            let unknown = telling.filter(|(_, value)| path(parent).or(path(*value)).is_some());
            keys.extend(unknown.filter_map(|(_, value)| value.entry().map(Entry::path)));
        }
    }
    if keys.is_empty() && at_top.len() <= fits.max(STRAY_KEYS_MAX) {
        return Ok(());
    }
    keys.extend(at_top);
    Err(unknown_chart(root, &Vec::from_iter(keys)))
}

/// Whether the name of the file or a key suggests one of our servers.
fn suggests_ours(root: Cursor<'_>) -> bool {
    let names_one = |(key, value): (&str, Cursor<'_>)| {
        mentions_ours(key)
            || is_listed(OF_OUR_CHARTS, key)
            || value.fields().any(|(key, _)| mentions_ours(key))
    };
    mentions_ours(root.place().file.rsplit('/').next().unwrap_or_default()) || root.fields().any(names_one)
}

/// Returns the image in the values if its name is not that of our servers.
pub(super) fn renamed_image(root: Cursor<'_>) -> Option<&str> {
    given_image(root).filter(|image| !mentions_ours(image))
}

fn given_image(root: Cursor<'_>) -> Option<&str> {
    ["image", "image/repository", "image/name"]
        .iter()
        .find_map(|path| root.at(path).peek())
        .filter(|image| !image.is_empty())
}

/// Fails if the image is that of other software, or if nothing suggests that it is a copy of our servers' images.
pub(super) fn check_image(root: Cursor<'_>) -> Result<(), Error> {
    let Some(image) = given_image(root) else { return Ok(()) };
    let name = image.rsplit('/').next().unwrap_or(image).to_lowercase();
    let name = name.split([':', '@']).next().unwrap_or_default();
    let has = |list: &str| name.split(|c: char| !c.is_ascii_alphabetic()).any(|word| is_listed(list, word));
    let is_other = has(OTHER_IMAGES) || !mentions_ours(name) && other_software::by_image(name).is_some();
    if !is_other && (mentions_ours(image) || has(OF_MIRRORS) || suggests_ours(root)) {
        return Ok(());
    }
    Err(root.get("image").place().error(
        &format!("the image `{name}` is not known to be Redis or Valkey"),
        &format!(
            "if it is a copy of one of them, name the chart as `helm list` shows it: `--chart redis-23.1.1`. To test another server, {AS_PROGRAMS}"
        ),
    ))
}
