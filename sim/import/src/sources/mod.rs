//! Passes each input file to the reader for its kind, and combines the results into one deployment.

mod chaos_mesh;
pub(crate) mod chart;
mod cluster_nodes;
mod compose;
mod config_files;
mod haproxy;
mod kind;
mod kubernetes;
mod memgraph;
mod other_software;
mod patroni;
mod session;

use crate::Error;
use crate::deployment::Deployment;
use crate::formats::yaml::{self, Node};
use crate::input::AS_PROGRAMS;
use crate::input::{Ledger, Place, text};
use crate::redis::foreign;
use crate::redis::release::{Named, Release};
use config_files::ConfigFiles;
use kind::{DocumentKind, TextKind};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The files to read, and what the user says about them.
pub(crate) struct Inputs<'a> {
    pub from: &'a [PathBuf],
    pub version: Option<Named>,
    pub chart: Option<&'a chart::Named>,
    pub profiles: &'a [String],
    pub env_files: &'a [PathBuf],
    pub environment: &'a BTreeMap<String, String>,
    /// Whether the containers of a Compose project or of manifests are to run.
    pub real: bool,
    pub images: &'a [PathBuf],
    /// The folder of the drills, from which they refer to the files.
    pub out: &'a Path,
}

/// The YAML documents of all inputs by their kind, each with its file.
#[derive(Default)]
struct Documents {
    compose: Vec<(PathBuf, Node)>,
    resources: Vec<Node>,
    values: Vec<Node>,
    experiments: Vec<Node>,
    patroni: Vec<Node>,
    /// The text of each file with resources or experiments.
    manifests: Vec<(PathBuf, String)>,
}

/// The inputs by their kinds.
struct Sorted {
    documents: Documents,
    texts: Vec<(TextKind, PathBuf, String)>,
    env_files: Vec<PathBuf>,
    /// The error for a file of variables without a Compose file.
    stray_variables: Option<Error>,
}

fn sort(ledger: &Ledger, inputs: &Inputs<'_>) -> Result<Sorted, Error> {
    let (mut documents, mut texts, mut env_files) =
        (Documents::default(), Vec::new(), inputs.env_files.to_vec());
    let mut stray_variables = None;
    for path in inputs.from {
        let (text, place) = (text::read(ledger, path)?, Place::of(path));
        let text = session::without_noise(ledger, &text, &place)?;
        match kind::of_text(path, &text, &place)? {
            TextKind::Empty => {}
            TextKind::Yaml => match yaml::documents(ledger, &text, &place) {
                Ok(found) if found.iter().all(|document| document.cursor().is_map()) => {
                    documents.add(path, &text, found)?
                }
                found => match kind::of_broken_yaml(path, &text) {
                    Some(software) => texts.push((TextKind::Other(software), path.clone(), text)),
                    None => documents.add(path, &text, found?)?,
                },
            },
            TextKind::Variables => {
                let software =
                    other_software::of_text(path, &text).filter(|_| !other_software::mentions_ours(&text));
                stray_variables =
                    stray_variables.or(software.map(|software| software.refusal_of_file(&place)));
                env_files.push(path.clone());
            }
            kind => texts.push((kind, path.clone(), text)),
        }
    }
    Ok(Sorted { documents, texts, env_files, stray_variables })
}

/// Reads the deployment that all given files describe together.
pub(crate) fn read(ledger: &Ledger, inputs: &Inputs<'_>) -> Result<Deployment, Error> {
    let sorted = sort(ledger, inputs)?;
    let deployment = if let Some(files) = sorted.documents.files_to_run(inputs)? {
        compose::real::deployment(ledger, files, sorted.env_files, inputs)
    } else if inputs.real && !sorted.documents.resources.is_empty() {
        sorted.documents.read_manifests(ledger, inputs)
    } else if !sorted.documents.patroni.is_empty() {
        sorted.documents.read_patroni(ledger, inputs, sorted.texts, sorted.env_files)
    } else {
        read_for_models(ledger, inputs, sorted)
    };
    deployment.map(without_repetitions)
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
    let has_documents =
        !documents.compose.is_empty() || !documents.resources.is_empty() || !documents.values.is_empty();
    if inputs.chart.is_some() && documents.values.is_empty() && (has_documents || !texts.is_empty()) {
        return Err(Error::Usage("--chart: these are not the values of a chart".to_owned()));
    }
    if documents.compose.is_empty() && (!env_files.is_empty() || !inputs.profiles.is_empty()) {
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
            let described = documents.read(ledger, inputs, &env_files, release, texts.is_empty())?;
            ConfigFiles::read(ledger, texts)?.complete(ledger, described, release)?
        };
    if named.is_some_and(|named| matches!(named, Named::Memgraph(_)))
        && deployment.kind != crate::deployment::Kind::Memgraph
    {
        let help = "for Memgraph give the values of its chart, its manifests or its Compose file";
        return Err(Error::Usage(format!("--version: these are no files of Memgraph\n  help: {help}")));
    }
    if deployment.detection_ms > DETECTION_MAX_MS {
        let help = "check `down-after-milliseconds` or `cluster-node-timeout`";
        return Err(Error::BadInput(format!(
            "a failure would be detected only after more than a day, which is not simulated\n  help: {help}"
        )));
    }
    chaos_mesh::add_experiments(ledger, &experiments, &mut deployment)?;
    deployment.warn_of_priorities();
    deployment.assume_surroundings();
    deployment.say_start_script();
    Ok(deployment)
}

/// Several files often say the same.
fn without_repetitions(mut deployment: Deployment) -> Deployment {
    let Deployment { warnings, assumed, used, ignored, cannot, not_simulated, .. } = &mut deployment;
    for texts in [warnings, assumed, used, ignored, cannot, not_simulated] {
        let mut said = BTreeSet::new();
        texts.retain(|text| said.insert(text.clone()));
    }
    deployment
}

/// Faults outlast the detection, and a run of several days is of no use.
const DETECTION_MAX_MS: u64 = 86_400_000;

impl Documents {
    fn add(&mut self, path: &Path, text: &str, documents: Vec<Node>) -> Result<(), Error> {
        let earlier = self.resources.len() + self.experiments.len();
        for document in documents {
            match kind::of_document(document.cursor(), !self.compose.is_empty())? {
                DocumentKind::Compose => self.compose.push((path.to_owned(), document)),
                DocumentKind::Resource => self.resources.push(document),
                DocumentKind::Experiment => self.experiments.push(document),
                DocumentKind::Patroni => self.patroni.push(document),
                DocumentKind::Values => self.values.push(document),
            }
        }
        self.manifests.extend(
            (self.resources.len() + self.experiments.len() > earlier)
                .then(|| (path.to_owned(), text.to_owned())),
        );
        Ok(())
    }

    /// Returns the Compose files if their containers are to run. Configuration files need nothing more for `--real`, because
    /// their drills can run on installed servers anyway.
    fn files_to_run(&self, inputs: &Inputs<'_>) -> Result<Option<Vec<PathBuf>>, Error> {
        let mut files: Vec<PathBuf> = self.compose.iter().map(|(path, _)| path.clone()).collect();
        files.dedup();
        if let Some(document) = self.values.first().filter(|_| inputs.real && files.is_empty()) {
            return Err(Error::Usage(format!(
                "{}: --real runs Compose files and manifests, and these look like the values of a chart\n  help: render the chart: \
                 `helm template NAME CHART -f VALUES | firedrill new --from - --real --out drills`",
                document.entry.place().file
            )));
        }
        if files.is_empty() && self.resources.is_empty() && !inputs.images.is_empty() {
            return Err(Error::Usage("--images needs a Compose file or manifests".to_owned()));
        }
        Ok(Some(files).filter(|files| inputs.real && !files.is_empty()))
    }

    fn read_manifests(&self, ledger: &Ledger, inputs: &Inputs<'_>) -> Result<Deployment, Error> {
        let mut deployment = kubernetes::real::deployment(ledger, &self.manifests, inputs)?;
        // The API server has read these.
        self.resources.iter().for_each(|document| mark_all_used(document.cursor()));
        chaos_mesh::add_experiments(ledger, &self.experiments, &mut deployment)?;
        Ok(deployment)
    }

    /// Reads a cluster of Patroni and its proxies. All other documents and files are reported.
    fn read_patroni(
        self,
        ledger: &Ledger,
        inputs: &Inputs<'_>,
        texts: Vec<(TextKind, PathBuf, String)>,
        mut other_files: Vec<PathBuf>,
    ) -> Result<Deployment, Error> {
        if inputs.version.is_some() || inputs.chart.is_some() || !inputs.profiles.is_empty() {
            let help = "leave them out; `firedrill run --run PROGRAM` chooses the installation of Patroni";
            return Err(Error::Usage(format!(
                "--version, --chart and --profile do not apply to Patroni\n  help: {help}"
            )));
        }
        let why = "beside the files of Patroni, only those of HAProxy and keepalived are read";
        let compose = self.compose.iter().map(|(_, document)| document);
        for document in compose.chain(&self.resources).chain(&self.values).chain(&self.experiments) {
            document.entry.reject(why);
        }
        let mut proxies = patroni::proxy::Files::default();
        for (kind, path, text) in texts {
            match kind {
                TextKind::HaProxy => proxies.haproxy.push((Place::of(&path), text)),
                TextKind::Other(software) if software.name == "keepalived" => {
                    proxies.keepalived.push((Place::of(&path), text))
                }
                _ => other_files.push(path),
            }
        }
        for path in &other_files {
            ledger.add(Place::of(path), "")?.reject(why);
        }
        patroni::deployment(ledger, &self.patroni, &proxies)
    }

    /// Reads the deployment that the documents describe, if there are any. With `is_alone`, no other file has content.
    fn read(
        self,
        ledger: &Ledger,
        inputs: &Inputs<'_>,
        env_files: &[PathBuf],
        release: Release,
        is_alone: bool,
    ) -> Result<Option<Deployment>, Error> {
        let chart = inputs.chart;
        // Documents of another kind than the one that is read stay unmarked, and are reported.
        let Documents { compose, resources, values, .. } = self;
        if !compose.is_empty() || !resources.is_empty() {
            let why = "it is not a Compose file or a Kubernetes object like the other documents";
            values.iter().for_each(|document| document.entry.reject(why));
        }
        if !compose.is_empty() {
            resources.iter().for_each(|document| {
                document.entry.reject("it is a Kubernetes object beside a Compose file")
            });
            return compose::deployment(ledger, compose, inputs, env_files, release).map(Some);
        }
        if !resources.is_empty() {
            return kubernetes::deployment(ledger, &resources, release).map(Some);
        }
        // Of several files and documents the later ones count, as with `helm install -f`.
        let merged = values.into_iter().reduce(|mut earlier, later| {
            earlier.merge(later);
            earlier
        });
        let place = Place::of(&inputs.from[0]);
        match merged {
            Some(values) => {
                foreign::check_values(
                    &values.cursor().peek_json(),
                    &format!("{}: ", values.entry.place().file),
                )?;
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

/// The two servers have the same options, so a file tells by its name or its folder's, as `/etc/valkey/sentinel.conf` does.
fn is_of_valkey(path: &Path) -> bool {
    let names = [path.file_name(), path.parent().and_then(Path::file_name)];
    names.into_iter().flatten().any(|name| name.to_string_lossy().to_lowercase().contains("valkey"))
}

fn mark_all_used(at: yaml::Cursor<'_>) {
    at.mark_used();
    at.fields().map(|(_, field)| field).chain(at.items().filter(|_| at.is_list())).for_each(mark_all_used);
}
