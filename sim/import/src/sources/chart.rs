//! `values.yaml` of Helm charts: those of Bitnami and CloudPirates for Redis and Valkey, also as clusters, redis-ha, Valkey's own, and
//! Memgraph's for high availability. People give the values that they change; for the others those of the charts hold.

mod bitnami;
mod bitnami_older;
mod cloudpirates;
mod known;
mod redis_ha;
mod valkey;
mod values;

use crate::deployment::Deployment;
use crate::deployment::release::{self, Release};
use crate::deployment::tls;
use crate::error::Error;
use crate::redis::source::is_of_pika;
use crate::redis::text;
use crate::sources::memgraph;
use crate::sources::yaml;
use known::{Chart, Found, Kind, MEMGRAPH, recognise};
pub(crate) use known::{Named, parse};
use serde_json::{Map, Value};
use std::cell::RefCell;
use std::path::Path;
use values::Values;
use yaml_rust2::{Yaml, YamlLoader};

/// Charts whose names are no values: below them stand the values that an umbrella chart hands on.
const HANDED_ON: [&str; 4] = ["redis-cluster", "valkey-cluster", "redis-ha", MEMGRAPH];

/// The values of a file; `None` if it is no YAML.
pub(crate) fn read(path: &Path) -> Result<Option<Value>, Error> {
    let shown = path.display();
    let text = text::read(path)?;
    let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'));
    // Options of the servers never end with a colon.
    let is_yaml =
        first.is_some_and(|line| line == "---" || line.split(' ').next().unwrap_or("").ends_with(':'));
    if !is_yaml || is_of_pika(&text) {
        return Ok(None);
    }
    let documents = YamlLoader::load_from_str(&text).map_err(|error| {
        let why = yaml::cause(&text).unwrap_or_else(|| error.to_string());
        Error::BadInput(format!("{shown}: {why}\n  help: `helm template` finds such errors too"))
    })?;
    Ok(documents.first().map(json))
}

fn json(yaml: &Yaml) -> Value {
    match yaml {
        Yaml::Integer(number) => Value::from(*number),
        Yaml::Boolean(value) => Value::from(*value),
        Yaml::Real(text) | Yaml::String(text) => Value::from(text.as_str()),
        Yaml::Array(items) => items.iter().map(json).collect(),
        Yaml::Hash(pairs) => {
            let name = |key: &Yaml| json(key).as_str().map_or_else(|| json(key).to_string(), str::to_owned);
            let mut found = Map::new();
            // `<<` takes over what another mapping has; what stands beside it counts more.
            let merged = pairs.iter().filter(|(key, _)| name(key) == "<<").map(|(_, value)| json(value));
            for base in merged.flat_map(|base| if let Value::Array(all) = base { all } else { vec![base] }) {
                base.as_object().into_iter().flatten().for_each(|(key, value)| {
                    found.entry(key.clone()).or_insert_with(|| value.clone());
                });
            }
            found.extend(
                pairs.iter().map(|(key, value)| (name(key), json(value))).filter(|(key, _)| key != "<<"),
            );
            Value::Object(found)
        }
        Yaml::Alias(_) | Yaml::Null | Yaml::BadValue => Value::Null,
    }
}

/// The deployment that a chart makes of these values.
pub(crate) fn deployment(
    values: &Value,
    path: &Path,
    release: Release,
    named: Option<&Named>,
) -> Result<Deployment, Error> {
    refuse_resource(values, path)?;
    let is_on = |inner: &&Value| inner.is_object() && inner["enabled"] != false;
    let handed_on = HANDED_ON.iter().find_map(|name| Some((name, values.get(name).filter(is_on)?)));
    if let Some((name, inner)) = handed_on {
        let of_name = parse(name).ok();
        let mut found = deployment(inner, path, release, named.or(of_name.as_ref()))?;
        found.assumed.push(format!("only what stands below `{name}` counts, as for the chart of that name"));
        return Ok(found);
    }
    if named.map_or_else(|| is_of_memgraph(values, release), |named| named.name == MEMGRAPH) {
        return match release.version {
            Some(other) => Err(Error::Usage(format!(
                "--version {other}: these are the values of Memgraph's chart\n  help: `--version memgraph-3.12`, or none"
            ))),
            None => memgraph::deployment(values, release.memgraph),
        };
    }
    let Some((values, Found { chart, other, .. })) = chart_of(values, release.is_valkey, named) else {
        return Err(unknown(path));
    };
    let release_of_chart = named.and_then(|named| named.release);
    let (given, has_past) = (values, chart.kind == Kind::Bitnami && !chart.is_valkey);
    let meant = if has_past { bitnami_older::release(given, release_of_chart) } else { release_of_chart };
    let renamed = bitnami_older::renamed(given, meant.filter(|_| has_past));
    let values = Values { values: &renamed, path, chart, named: meant, asked: RefCell::default() };
    // Behind it may stand a digest.
    let tag = release::tag(values.values).split('@').next().unwrap_or_default();
    let told = Release { is_valkey: chart.is_valkey, ..release }.or_tag(tag);
    let is_told = told.version.is_some();
    let mut found = of_chart(&values, told.or_tag(chart.installs))?;
    found.chart = described(chart, named);
    if values.is_on("/tls/enabled") {
        found.assumed.push(tls::ASSUMED.to_owned());
    }
    if !is_told {
        say_release(&mut found, chart, named, tag);
    }
    if has_past {
        bitnami_older::say(given, release_of_chart, &mut found);
    }
    if let Some(other) = other {
        let Chart { maker, name, release, .. } = other;
        found.assumed.insert(0, format!(
            "{}'s chart: these values fit that of {maker} as well, which `--chart {name}-{release}` takes",
            chart.maker
        ));
    }
    found.cannot.push("liveness probes, which end a server that is frozen for some 30 s".to_owned());
    found.cannot.extend(values.misspelt());
    Ok(found)
}

/// A resource of Kubernetes looks like the values of a chart, but for its `kind`.
fn refuse_resource(values: &Value, path: &Path) -> Result<(), Error> {
    let Some(kind) = values["kind"].as_str() else { return Ok(()) };
    let help = "of resources, only `RedisFailover` is known: for others give the redis.conf of a pod, or what `redis-cli config get '*'` prints there";
    Err(Error::BadInput(format!("{}: `kind: {kind}` is not known\n  help: {help}", path.display())))
}

fn unknown(path: &Path) -> Error {
    let help = "charts for Redis and Valkey (Bitnami's, CloudPirates', Valkey's own, redis-ha) and Memgraph's for high availability are known; for \
                    others give the redis.conf and sentinel.conf of a pod. \
                    Does the file name nothing of the chart? `--chart redis-23.1.1` does, as `helm list` shows it, or `--version memgraph-3.12`";
    Error::BadInput(format!("{}: no chart that is known has these values\n  help: {help}", path.display()))
}

fn is_of_memgraph(values: &Value, release: Release) -> bool {
    release.memgraph.is_some()
        || values["data"].is_array()
        || values.get("commonArgs").is_some()
        || image(values).contains("memgraph")
        || memgraph::is_one(values)
}

/// The chart of these values. In those of a chart that has it as a dependency, they stand below its name.
fn chart_of<'v>(values: &'v Value, is_valkey: bool, named: Option<&Named>) -> Option<(&'v Value, Found)> {
    let own = recognise(values, is_valkey, named).map(|found| (values, found));
    let fits = own.as_ref().map_or(0, |(_, found)| found.fits);
    let is_server =
        |name: &str| ["redis", "valkey"].iter().any(|server| name.to_lowercase().contains(server));
    let below = values.as_object().into_iter().flatten();
    let mut below = below.filter(|(name, below)| is_server(name) && below.is_object());
    let dependency = below.find_map(|(name, below)| {
        let found = recognise(below, is_valkey || name.contains("valkey"), named)?;
        (found.fits > fits).then_some((below, found))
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

/// Begins the report: the defaults of another release may be others.
fn described(chart: Chart, named: Option<&Named>) -> String {
    let Chart { maker, name, release, .. } = chart;
    let maker = if maker.ends_with('s') { format!("{maker}'") } else { format!("{maker}'s") };
    let read = format!("{maker} {name} {release}, whose defaults hold for what the values leave out");
    match named.and_then(|named| named.release) {
        Some([major, minor, patch]) if format!("{major}.{minor}.{patch}") != release => {
            format!("{maker} {name} {major}.{minor}.{patch}, with the defaults of {release}")
        }
        _ => read,
    }
}

/// The values name no release of the server, so it is the one that the chart installs.
fn say_release(found: &mut Deployment, chart: Chart, named: Option<&Named>, tag: &str) {
    let is_release = |text: &String| text.starts_with("version ");
    let version = found.used.iter().find(|text| is_release(text)).cloned().unwrap_or_default();
    found.used.retain(|text| !is_release(text));
    let tag =
        if tag.is_empty() { "name no `image.tag`".to_owned() } else { format!("say `image.tag: {tag}`") };
    let is_other = named.is_some_and(|named| named.release.is_some());
    let installs = match is_other {
        true => format!(
            "release {} of the chart installs {}; another may install another (`--version`)",
            chart.release, chart.installs
        ),
        false => format!("the chart installs {}", chart.installs),
    };
    let version = version.trim_start_matches("version ");
    found.assumed.insert(0, format!("{version}: {installs}, and the values {tag}"));
}

fn image(values: &Value) -> String {
    values["image"]["repository"].as_str().unwrap_or_default().to_lowercase()
}
