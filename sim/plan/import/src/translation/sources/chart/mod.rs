//! Reads the `values.yaml` of a Helm chart. It supports Bitnami's and CloudPirates' charts for Redis and
//! Valkey (including clusters), redis-ha, Valkey's own chart and Memgraph's charts. Values that the user does
//! not give take the chart's defaults.

mod bitnami;
mod bitnami_older;
mod cloudpirates;
mod guess;
mod known;
mod redis_ha;
mod valkey;
mod values;

use super::{memgraph, other_software};
use crate::Error;
use crate::translation::containers::site::named_node;
use crate::translation::deployment::known_bugs::number;
use crate::translation::deployment::placement::Placement;
use crate::translation::deployment::topics::Topic;
use crate::translation::deployment::{Deployment, tls};
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::Ledger;
use crate::translation::redis::release::Release;
use crate::translation::redis::stated::Stated;
pub(super) use bitnami::with_known_faults;
use firedrill_protocols::redis::version::Product;
use known::{Chart, Found, Kind, MEMGRAPH, recognise};
pub(crate) use known::{Named, parse};
use serde_json::Value;
use std::cell::RefCell;
use values::Values;

/// No chart has a value with one of these names, so such a key holds the values that an umbrella chart passes to that dependency.
const HANDED_ON: [&str; 4] = ["redis-cluster", "valkey-cluster", "redis-ha", MEMGRAPH[0]];

/// Returns the deployment that a chart makes of these values.
pub(super) fn deployment(
    ledger: &Ledger,
    root: Cursor<'_>,
    release: Release,
    named: Option<&Named>,
) -> Result<Deployment, Error> {
    let given = root.peek_json();
    let is_on = |name: &&&str| given[**name].is_object() && given[**name]["enabled"] != false;
    if let Some(name) = HANDED_ON.iter().find(is_on) {
        let of_name = parse(name).ok();
        let found = deployment(ledger, root.get(name), release, named.or(of_name.as_ref()))?;
        return Ok(as_dependency(root, name, found));
    }
    if named.is_none() {
        other_software::check_values(root)?;
    }
    let is_of_memgraph = match named {
        Some(named) => MEMGRAPH.contains(&&*named.name),
        None => release.memgraph.is_some() || memgraph::chart::is_one(&given),
    };
    if is_of_memgraph {
        return memgraph::chart::deployment(ledger, root, release, named);
    }
    match chart_of(&given, release.is_valkey, named) {
        Some((Some(name), chart)) => {
            Ok(as_dependency(root, name, read(ledger, root.get(name), chart, release, named)?))
        }
        Some((None, chart)) => {
            if named.is_none() {
                guess::check_image(root)?;
            }
            read(ledger, root, chart, release, named)
        }
        None => {
            let keys: Vec<String> =
                root.fields().filter_map(|(_, value)| Some(value.entry()?.path())).collect();
            Err(guess::unknown_chart(root, &keys))
        }
    }
}

/// Accounts for the values of an umbrella chart, of which only those below `name` reach the servers.
fn as_dependency(root: Cursor<'_>, name: &str, mut found: Deployment) -> Deployment {
    let others = root.fields().filter(|(key, _)| *key != name);
    for (key, values) in others.clone() {
        found.leave_out_dependency(key, &values.peek_json());
    }
    let others: Vec<&str> = others
        .inspect(|(_, value)| value.ignore("it belongs to the chart around that of the servers"))
        .map(|(key, _)| key)
        .collect();
    if !others.is_empty() {
        found.assumed.push(format!(
            "only what stands below `{name}` counts, as for a dependency of that name, and not {}",
            others.join(", ")
        ));
    }
    found
}

fn read(
    ledger: &Ledger,
    root: Cursor<'_>,
    Found { chart, other, fits }: Found,
    release: Release,
    named: Option<&Named>,
) -> Result<Deployment, Error> {
    let release_of_chart = named.and_then(|named| named.release);
    let has_past = chart.kind == Kind::Bitnami && !chart.is_valkey;
    let meant =
        if has_past { bitnami_older::release(&root.peek_json(), release_of_chart) } else { release_of_chart };
    let has_old_names = has_past && bitnami_older::has_old_names(meant);
    let values = Values { ledger, root, chart, named: meant, has_old_names, asked: RefCell::default() };
    // A digest may follow the tag.
    let tag = root.at("image/tag").text().and_then(|tag| tag.split('@').next()).unwrap_or_default();
    // Some charts for Redis also run the image of Valkey, whose tags are then releases of Valkey.
    let is_valkey = chart.is_valkey || image(&root.peek_json()).contains("valkey");
    let product = if is_valkey { Product::Valkey } else { Product::Redis };
    let of_sentinels = root.at("sentinel/image/tag").peek().filter(|_| values.is_on("/sentinel/enabled"));
    let of_sentinels = of_sentinels.and_then(|tag| Stated::read(product, tag));
    let told = Release { is_valkey, of_sentinels, ..release }.or_tag(tag);
    let is_installed = told.version.is_none() && is_valkey == chart.is_valkey;
    let mut found = of_chart(&values, if is_installed { told.or_installed(chart.installs) } else { told })?;
    found.say_chart(chart.maker, chart.name, chart.release, release_of_chart);
    // A chart gives all pods of a StatefulSet the same selector. Only without a failover has the primary a StatefulSet of its own.
    let is_tied = |pods: Cursor<'_>| named_node(pods).is_some();
    let of_pods = [root, root.get("replica"), root.get("redis"), root.get("valkey")];
    if !found.is_unwatched && of_pods.into_iter().any(is_tied) {
        found.place(&Placement::on_one_machine(&found));
    }
    if values.is_on("/tls/enabled") {
        found.assumed.push(tls::ASSUMED.to_owned());
    }
    if let Some(image) = guess::renamed_image(root) {
        found.assumed.push(format!("the image {image} is a copy of the chart's own"));
    }
    if is_installed {
        say_release(&mut found, chart, named, tag);
    }
    if has_past {
        bitnami_older::say(root, release_of_chart, &mut found);
    }
    if let Some(other) = other {
        let Chart { maker, name, release, .. } = other;
        found.assumed.insert(0, format!(
            "{}'s chart: these values fit that of {maker} as well, which `--chart {name}-{release}` takes",
            chart.maker
        ));
    }
    found.cannot.push("liveness probes, which kill a server that is frozen for about 30 s".to_owned());
    root.apply_rules(&chart.kind.rules());
    values.explain_misspelt();
    if named.is_none() {
        guess::check_keys(ledger, root, fits)?;
    }
    Ok(found)
}

/// Returns the chart of these values. If another chart has it as a dependency, they stand below a name, which is returned too.
fn chart_of<'v>(
    values: &'v Value,
    is_valkey: bool,
    named: Option<&Named>,
) -> Option<(Option<&'v str>, Found)> {
    let own = recognise(values, is_valkey, named).map(|found| (None, found));
    let fits = own.as_ref().map_or(0, |(_, found)| found.fits);
    let is_server =
        |name: &str| ["redis", "valkey"].iter().any(|server| name.to_lowercase().contains(server));
    let below = values.as_object().into_iter().flatten();
    let mut below = below.filter(|(name, below)| is_server(name) && below.is_object());
    let dependency = below.find_map(|(name, below)| {
        let found = recognise(below, is_valkey || name.contains("valkey"), named)?;
        (found.fits > fits).then_some((Some(&**name), found))
    });
    dependency.or(own)
}

fn of_chart(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    match values.chart.kind {
        Kind::Bitnami => bitnami::deployment(values, release),
        Kind::BitnamiCluster => bitnami::cluster(values, release),
        Kind::CloudPirates => cloudpirates::deployment(values, release),
        Kind::RedisHa => redis_ha::deployment(values, release),
        Kind::Valkey => valkey::deployment(values, release),
    }
}

/// Says that the release of the server is the one that the chart installs, because the values name none.
fn say_release(found: &mut Deployment, chart: Chart, named: Option<&Named>, tag: &str) {
    found.withdraw(&Topic::Version);
    let tag =
        if tag.is_empty() { "name no `image.tag`".to_owned() } else { format!("say `image.tag: {tag}`") };
    let is_other =
        named.and_then(|named| named.release).is_some_and(|own| Some(own) != number(chart.release));
    let installs = match is_other {
        true => format!(
            "release {} of the chart installs {}; another may install another (`--version`)",
            chart.release, chart.installs
        ),
        false => format!("the chart installs {}", chart.installs),
    };
    let version = found.named_version.map(|version| version.to_string()).unwrap_or_default();
    found.assumed.insert(0, format!("{version}: {installs}, and the values {tag}"));
}

fn image(values: &Value) -> String {
    values["image"]["repository"].as_str().unwrap_or_default().to_lowercase()
}
