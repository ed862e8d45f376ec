//! Passes each input file to the reader for its kind, and combines the results into one deployment.

pub(crate) mod chaos_mesh;
pub(crate) mod cluster_nodes;
mod config_files;
pub(crate) mod files;
pub(crate) mod haproxy;
pub(crate) mod memgraph;
pub(crate) mod other_software;
pub(crate) mod session;

use crate::Error;
use crate::drills::{Draft, Request};
use crate::translation::AS_PROGRAMS;
use crate::translation::deployment::Deployment;
use crate::translation::redis::release::{self, Named, Release};
use config_files::ConfigFiles;
use files::{Documents, Sorted, TextKind};
use firedrill_files::input::yaml::{self, Node};
use firedrill_files::input::{Ledger, Place};
use memgraph::chart;
use std::path::{Path, PathBuf};

/// The files to read, and what the user says about them.
pub(crate) struct Inputs<'a> {
    pub from: &'a [PathBuf],
    pub version: Option<Named>,
    pub chart: Option<&'a chart::Named>,
    pub profiles: &'a [String],
}

/// Translates the deployment that the files of a request describe together.
pub(crate) fn draft(ledger: &Ledger, request: &Request, sorted: Sorted) -> Result<Draft, Error> {
    // Options that the user has just given are valid, so an invalid one was remembered.
    let damaged = |why: String| request.damaged(&why);
    let chart = request.chart.as_deref().map(chart::parse).transpose().map_err(damaged)?;
    let inputs = &Inputs {
        from: &request.from,
        version: request.version.as_deref().map(release::parse).transpose().map_err(damaged)?,
        chart: chart.as_ref(),
        profiles: &request.profiles,
    };
    let mut deployment = read_for_models(ledger, inputs, sorted)?;
    deployment.set_size(request)?;
    let mut draft = deployment.into_draft(&ledger.account());
    for (_, text) in &mut draft.copies {
        *text = ledger.secrets().replace_in_copy(text);
    }
    Ok(draft)
}

/// Translates experiments of Chaos Mesh for manifests that run as they are.
pub(crate) fn add_experiments(ledger: &Ledger, documents: &[Node], draft: &mut Draft) -> Result<(), Error> {
    let mut deployment = Deployment {
        kind: crate::translation::deployment::Kind::Programs,
        system: draft.system.clone(),
        summary: draft.summary.clone(),
        profile: Some(draft.profile.clone()),
        hides_primary: !draft.has_primary(),
        running: draft.pods().map(<[_]>::to_vec),
        ..Deployment::default()
    };
    chaos_mesh::add_experiments(ledger, documents, &mut deployment)?;
    (draft.summary, draft.experiments) = (deployment.summary, deployment.experiments);
    draft.assumed.extend(deployment.assumed);
    draft.warnings.extend(deployment.warnings);
    Ok(())
}

fn refuse_other_software(texts: &[(TextKind, PathBuf, String)], inputs: &Inputs<'_>) -> Result<(), Error> {
    for (kind, path, _) in texts {
        if let TextKind::Other(software) = kind {
            let error = software.refusal_of_file(&Place::of(path));
            let others = if inputs.from.len() > 1 {
                "\n  help: to import the other files, leave this one out"
            } else {
                ""
            };
            return Err(Error::BadInput(format!("{error}{others}")));
        }
    }
    Ok(())
}

fn read_for_models(ledger: &Ledger, inputs: &Inputs<'_>, sorted: Sorted) -> Result<Deployment, Error> {
    let Sorted { mut documents, texts, env_files, stray_variables } = sorted;
    refuse_other_software(&texts, inputs)?;
    let named = inputs.version;
    let release =
        Release { is_valkey: inputs.from.iter().any(|path| is_of_valkey(path)), ..Release::default() };
    let release = match named {
        Some(Named::Server(version, stated)) => {
            Release { version: Some(version), stated, is_named: true, ..release }
        }
        Some(Named::Memgraph(number)) => Release { memgraph: Some(number), ..release },
        None => release,
    };
    let has_documents = !documents.values.is_empty();
    if inputs.chart.is_some() && !has_documents && !texts.is_empty() {
        return Err(Error::Usage("--chart: these are not the values of a chart".to_owned()));
    }
    if !env_files.is_empty() || !inputs.profiles.is_empty() {
        let file = env_files.first().map(|path| format!("{}: ", Place::of(path))).unwrap_or_default();
        let help = format!("give the compose.yaml too. If this configures another server, {AS_PROGRAMS}");
        return Err(stray_variables.unwrap_or(Error::Usage(format!(
            "{file}variables and profiles belong to a Compose file, and none is among the inputs\n  help: {help}"
        ))));
    }
    let experiments = std::mem::take(&mut documents.experiments);
    let mut deployment =
        if !experiments.is_empty() && !has_documents && texts.is_empty() && inputs.chart.is_none() {
            chaos_mesh::assumed_deployment(&experiments, release)?
        } else {
            let described = documents.read_values(ledger, inputs, release, texts.is_empty())?;
            ConfigFiles::read(ledger, texts)?.complete(ledger, described, release)?
        };
    if named.is_some_and(|named| matches!(named, Named::Memgraph(_)))
        && deployment.kind != crate::translation::deployment::Kind::Memgraph
    {
        let help = "for Memgraph give the values of its chart";
        return Err(Error::Usage(format!("--version: these are not Memgraph's files\n  help: {help}")));
    }
    if deployment.detection_ms > DETECTION_MAX_MS {
        let help = "check `down-after-milliseconds` or `cluster-node-timeout`";
        return Err(Error::BadInput(format!(
            "a failure would be detected only after more than a day, which is not simulated\n  help: {help}"
        )));
    }
    chaos_mesh::add_experiments(ledger, &experiments, &mut deployment)?;
    deployment.warn_of_priorities();
    deployment.warn_of_redundancy();
    deployment.assume_surroundings();
    Ok(deployment)
}

/// Faults outlast the detection, and a run of several days is of no use.
const DETECTION_MAX_MS: u64 = 86_400_000;

impl Documents {
    /// Reads the deployment that the values of a chart describe, if there are any. With `is_alone`, no other file has content.
    fn read_values(
        self,
        ledger: &Ledger,
        inputs: &Inputs<'_>,
        release: Release,
        is_alone: bool,
    ) -> Result<Option<Deployment>, Error> {
        let chart = inputs.chart;
        // Of several files and documents the later ones count, as with `helm install -f`.
        let merged = self.values.into_iter().reduce(|mut earlier, later| {
            earlier.merge(later);
            earlier
        });
        let place = Place::of(&inputs.from[0]);
        match merged {
            Some(values) => {
                let is_named = chart.is_some() || release.memgraph.is_some();
                if !is_named && !chart::is_one(&values.cursor().peek_json()) {
                    other_software::check_values(values.cursor())?;
                    return Err(values_without_chart(&values));
                }
                chart::deployment(ledger, values.cursor(), release, chart).map(Some)
            }
            // `helm get values` prints no values for a chart with its defaults.
            None if is_alone && chart.is_some() => {
                chart::deployment(ledger, yaml::Cursor::default(), release, chart).map(Some)
            }
            None if is_alone => Err(place.error(
                "there is nothing in it",
                "if these are values of a chart with its defaults, name it with --chart",
            )),
            None => Ok(None),
        }
    }
}

/// Returns the error for values that only their chart can give a meaning.
pub(crate) fn values_without_chart(values: &Node) -> Error {
    Error::Usage(format!(
        "{}: no model reads this YAML file\n  help: if it has the values of a chart, name the chart's folder or archive before it, as in \
         `firedrill test CHART VALUES`. For another server, see `firedrill manual any-server`",
        values.entry.place().file
    ))
}

/// The two servers have the same options, so a file tells by its name or its folder's, as `/etc/valkey/sentinel.conf` does.
fn is_of_valkey(path: &Path) -> bool {
    let names = [path.file_name(), path.parent().and_then(Path::file_name)];
    names.into_iter().flatten().any(|name| name.to_string_lossy().to_lowercase().contains("valkey"))
}
