//! Combines all given files into one deployment.

use super::cluster_nodes::{self, ClusterNodes};
use super::haproxy::{self, HaProxy};
use super::{chart, compose, operator};
use crate::deployment::access::Access;
use crate::deployment::each::Each;
use crate::deployment::release::{self, Named, Release};
use crate::deployment::tls::Tls;
use crate::deployment::{Deployment, topology};
use crate::error::Error;
use crate::redis::source::{self, Line};
use crate::redis::{foreign, sides};
use firedrill_engine::scenario::merge;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The files by what they are.
#[derive(Default)]
struct Inputs {
    files: Vec<Vec<Line>>,
    values: Option<Value>,
    /// The last file with values: other files are looked for beside it.
    values_path: PathBuf,
    proxy: Option<HaProxy>,
    cluster: Option<ClusterNodes>,
}

impl Inputs {
    /// The order of the files matters only among values, where the later ones count, as `helm install -f` has it.
    fn read(paths: &[PathBuf]) -> Result<Inputs, Error> {
        let (mut inputs, mut others) = (Inputs::default(), Vec::new());
        for path in paths {
            match chart::read(path)? {
                Some(more) => {
                    merge(inputs.values.get_or_insert(json!({})), &more);
                    inputs.values_path.clone_from(path);
                }
                None => others.push(path),
            }
        }
        // That of a compose.yaml is read with it.
        let variables = inputs.values_path.with_file_name(".env");
        others.retain(|path| inputs.values.is_none() || **path != variables);
        others.sort_by_cached_key(|path| std::fs::read(path).unwrap_or_default());
        for path in others {
            if let Some(found) = haproxy::read(path)? {
                inputs.proxy = Some(found);
            } else if let Some(found) = cluster_nodes::read(path)? {
                inputs.cluster = inputs.cluster.filter(|_| found.only_counts).or(Some(found));
            } else {
                inputs.files.push(source::read(path)?);
            }
        }
        Ok(Inputs { files: sides::arranged(inputs.files), ..inputs })
    }
}

/// The deployment that all files describe together.
pub(crate) fn read(
    paths: &[PathBuf],
    version: Option<Named>,
    chart: Option<&chart::Named>,
) -> Result<Deployment, Error> {
    let Inputs { mut files, values, values_path, proxy, cluster } = Inputs::read(paths)?;
    let is_log_new = source::turns_log_on(&files);
    let mixed = release::FIELDS.iter().find_map(|(field, product)| {
        let lines = files.iter().flatten().filter(|Line(words)| words[0] == *field);
        let numbers: Vec<&str> = lines.filter_map(|Line(words)| words.get(1).map(String::as_str)).collect();
        release::mixed(*product, &numbers)
    });
    let (access, each, tls) = (Access::of(&files), Each::of(&files, "files"), Tls::of(&files));
    files.extend(cluster.as_ref().map(|cluster: &ClusterNodes| cluster.lines.clone()));
    let servers = proxy.as_ref().map_or(0, |proxy| proxy.servers);
    let values = values.map(|values| (values, &*values_path));
    let mut deployment = behind(paths, &files, values, (servers, cluster), (version, chart))?;
    if let Some(proxy) = proxy {
        proxy.apply(&mut deployment);
    }
    access.apply(&mut deployment);
    each.apply(&mut deployment);
    tls.apply(&mut deployment);
    deployment.warn_of_priorities();
    deployment.assume_surroundings();
    deployment.warn_of_releases(mixed);
    if is_log_new {
        let comes = "started again with it, the server reads an empty log and has lost everything, and its replicas copy that";
        deployment.warnings.push(format!(
            "appendonly yes in the file and `no` in the running server: {comes}. Say `config set appendonly yes` first"
        ));
        deployment.not_simulated.push("appendonly yes in the file only".to_owned());
    }
    // Several files often say the same.
    let Deployment { warnings, assumed, ignored, cannot, not_simulated, .. } = &mut deployment;
    for texts in [warnings, assumed, ignored, cannot, not_simulated] {
        let mut said = BTreeSet::new();
        texts.retain(|text| said.insert(text.clone()));
    }
    Ok(deployment)
}

/// The servers that these files describe. Beside them, a proxy names so many, or a cluster lists its nodes.
fn behind(
    paths: &[PathBuf],
    files: &[Vec<Line>],
    values: Option<(Value, &Path)>,
    (servers, cluster): (usize, Option<ClusterNodes>),
    (named, chart): (Option<Named>, Option<&chart::Named>),
) -> Result<Deployment, Error> {
    let seen = topology::seen(files, servers)?;
    let lines = sides::lines(files);
    let is_valkey = paths.iter().any(|path| is_of_valkey(path));
    let release = Release { is_valkey, ..Release::default() };
    let release = match named {
        Some(Named::Server(version, number)) => Release { version: Some(version), number, ..release },
        Some(Named::Memgraph(version)) => Release { memgraph: Some(version), ..release },
        None => release,
    };
    let is_chart =
        values.as_ref().is_some_and(|(values, _)| !values["services"].is_object() && lines.is_empty());
    if release.memgraph.is_some() && !is_chart {
        let help = "for Memgraph give the values.yaml of its Helm chart";
        return Err(Error::Usage(format!("--version: these are no files of Memgraph\n  help: {help}")));
    }
    if chart.is_some() && !is_chart {
        return Err(Error::Usage("--chart: these are not the values of a chart".to_owned()));
    }
    if let Some((values, path)) = values.as_ref().filter(|_| is_chart) {
        foreign::check_values(values, &format!("{}: ", path.display()))?;
    }
    match values {
        None => {
            let nodes = cluster.as_ref().map(|cluster| cluster.nodes).or(seen.nodes);
            let mut found = Deployment::of(lines, release, nodes)?;
            found.assumed.extend(seen.assumed);
            found.machines = seen.machines;
            cluster.into_iter().for_each(|cluster| cluster.apply(&mut found));
            Ok(found)
        }
        Some((values, path)) if values["services"].is_object() => {
            compose::deployment(&values, path, release, lines)
        }
        Some((values, path)) if lines.is_empty() && operator::is_one(&values) => {
            operator::deployment(&values, path, release)
        }
        Some((values, path)) if lines.is_empty() => chart::deployment(&values, path, release, chart),
        Some(_) => {
            let what = "values of a chart and configuration files are two deployments";
            let help = "give the values of the chart alone, or the configuration files that a pod has";
            Err(Error::BadInput(format!("{what}\n  help: {help}")))
        }
    }
}

/// The two servers have the same options: the file tells by its name or its folder's, as `/etc/valkey/sentinel.conf`.
fn is_of_valkey(path: &Path) -> bool {
    let folder = path.parent().and_then(Path::file_name);
    let names = [path.file_name(), folder];
    names.into_iter().flatten().any(|name| name.to_string_lossy().to_lowercase().contains("valkey"))
}
