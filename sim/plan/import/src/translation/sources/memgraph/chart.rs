//! Memgraph's charts: `memgraph-high-availability`, and the plain chart `memgraph`, which has no coordinators.

use super::{Servers, external, flags, number_of};
use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::known_bugs::{Number, number};
use crate::translation::redis::release::Release;
use firedrill_files::input::Ledger;
use firedrill_files::input::yaml::Cursor;
use serde_json::Value;

const RULES: [&str; 2] =
    [include_str!("../../../../rules/charts.txt"), include_str!("../../../../rules/memgraph.txt")];

/// The charts, each with the release that is described.
const CHARTS: [(&str, &str); 2] = [("memgraph-high-availability", "1.3.3"), ("memgraph", "1.0.5")];

/// The chart that the user has named with `--chart`.
pub(crate) struct Named {
    pub name: String,
    pub release: Option<Number>,
}

/// Parses a chart as `helm list` shows it.
pub(crate) fn parse(text: &str) -> Result<Named, String> {
    let (name, release) = match text.rsplit_once('-') {
        Some((name, release)) if release.starts_with(|letter: char| letter.is_ascii_digit()) => {
            let release =
                number(release).ok_or_else(|| format!("`{release}` is not a release such as 1.3.3"))?;
            (name, Some(release))
        }
        _ => (text, None),
    };
    if CHARTS.iter().all(|(known, _)| *known != name) {
        return Err(
            "only Memgraph's charts have a model; for another, give its folder or archive before the values"
                .to_owned(),
        );
    }
    Ok(Named { name: name.to_owned(), release })
}

/// Whether these are values of one of the charts.
pub(crate) fn is_one(values: &Value) -> bool {
    fn has_name(values: &Value) -> bool {
        let is_name = |name: String| {
            name.contains("memgraph") || ["coordinators", "externalaccessconfig"].contains(&&*name)
        };
        values
            .as_object()
            .into_iter()
            .flatten()
            .any(|(name, value)| is_name(name.to_lowercase()) || has_name(value))
    }
    let image = values["image"]["repository"].as_str().unwrap_or_default();
    values["data"].is_array()
        || values.get("commonArgs").is_some()
        || image.contains("memgraph")
        || has_name(values)
}

/// The values of a chart. Before Memgraph 3.0, most of them stood below `memgraph`.
#[derive(Clone, Copy)]
pub(super) struct Values<'a>(pub Cursor<'a>);

impl<'a> Values<'a> {
    pub fn at(self, path: &str) -> Cursor<'a> {
        Some(self.0.at(path)).filter(|own| own.exists()).unwrap_or_else(|| self.0.get("memgraph").at(path))
    }
}

/// Reads the values. `named` is the chart that the user has named.
pub(crate) fn deployment(
    ledger: &Ledger,
    root: Cursor<'_>,
    release: Release,
    named: Option<&Named>,
) -> Result<Deployment, Error> {
    let values = Values(root);
    let has = |keys: &[&str]| keys.iter().any(|key| values.at(key).exists());
    let is_plain = named.map(|named| named.name == CHARTS[1].0).unwrap_or_else(|| {
        has(&["memgraphConfig", "replicaCount", "persistentVolumeClaim", "service"])
            && !has(&["coordinators", "data", "commonArgs"])
    });
    let mut servers = Servers {
        tags: values.at("image/tag").text().map(str::to_owned).into_iter().collect(),
        ..Servers::default()
    };
    let mut lists = Vec::new();
    if is_plain {
        servers.instances = values.at("replicaCount").count()?.unwrap_or(1) as usize;
        lists.push(values.at("memgraphConfig"));
    } else {
        let count = |name: &str, default: usize| {
            if values.at(name).is_list() { values.at(name).items().count() } else { default }
        };
        (servers.instances, servers.coordinators) = (count("data", 2), count("coordinators", 3));
        for name in ["data", "coordinators"] {
            lists.extend(
                values
                    .at(name)
                    .items()
                    .map(|process| process.get("args"))
                    .chain([values.at("commonArgs").get(name)]),
            );
        }
    }
    for list in lists {
        servers.flags.extend(flags::parse(ledger, list)?);
    }
    let (instances, coordinators, number) = (
        servers.instances,
        servers.coordinators,
        release.memgraph.or(servers.tags.first().and_then(|tag| number_of(tag))),
    );
    let mut found = servers.deployment(release)?;
    let (name, described) = CHARTS[usize::from(is_plain)];
    found.say_chart("Memgraph", name, described, named.and_then(|named| named.release));
    found.in_kubernetes = true;
    if is_plain {
        let claim = values.at("persistentVolumeClaim");
        found = found.on_volumes(
            claim.get("createStorageClaim").switch() != Some(false)
                || claim.get("existingClaim").switch() != Some(false),
        );
    } else {
        found.pods_together = values.at("updateStrategy/type").text() != Some("OnDelete");
        share_machines(&mut found, values.at("affinity"), instances.min(coordinators));
        external::apply(values, number, &mut found)?;
    }
    root.get("memgraph").apply_rules(&RULES);
    root.apply_rules(&RULES);
    Ok(found)
}

/// Says which pods Kubernetes puts on one machine. By default the chart only tries to keep those of the same role apart.
fn share_machines(found: &mut Deployment, affinity: Cursor<'_>, pairs: usize) {
    let [selection, unique, parity] =
        ["nodeSelection", "unique", "parity"].map(|name| affinity.get(name).switch() == Some(true));
    if selection || unique {
        return found.used.push(format!(
            "affinity.{}: a machine for each pod",
            if selection { "nodeSelection" } else { "unique" }
        ));
    }
    found.machines = (1..=pairs).map(|at| vec![format!("data-{at}"), format!("coordinator-{at}")]).collect();
    if parity {
        found.used.push("affinity.parity: a coordinator beside each data instance".to_owned());
    } else {
        let why = "the chart does not prevent it (affinity.unique does)";
        found.assumed.push(format!("each data instance shares its node with a coordinator: {why}"));
    }
}
