//! Turns the files of a deployment into Firedrill's drills. This is the library behind `firedrill new`.
//!
//! [`import`] is the only entry point. It has the files `sorted` by their `kind`. Compose files and manifests
//! go straight to [`crate::drills`], which writes all drills. Charts, kustomizations and exports get there
//! through `rendering`. Other files first go through `translation`.

pub mod drills;
mod find;
mod kind;
mod rendering;
mod sorted;
mod translation;

pub use crate::drills::kubernetes::HelmOptions;
pub use crate::drills::settings::{ProjectSettings, Renderer, schema as settings_schema};
pub use crate::drills::{Report, Request, check_hints, detection_of_run};
pub use find::{command_for_working_folder, find_deployment};
use firedrill_files::input::Error;
pub use rendering::{Origin, Untraced};

use crate::drills::Draft;
use crate::drills::kubernetes::Derived;
use firedrill_files::input::{Ledger, yaml};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use translation::sources::files::Documents;
use translation::sources::memgraph;

/// Reads the files of a deployment and writes its scenarios. No password of the input is in the report, the error or the files.
///
/// # Errors
/// An input is missing or invalid, or the folder cannot be written. The folder is then unchanged.
pub fn import(request: &Request) -> Result<Report, Error> {
    crate::drills::write(request, draft_deployment)
}

/// Checks that the drills in `request.out` still describe their files. If that cannot be told, it returns the reason.
///
/// # Errors
/// A file has changed.
pub fn check_sources(request: &Request) -> Result<Option<String>, Error> {
    let warning = crate::drills::check_sources(request, draft_deployment, has_model)?;
    Ok(rendering::check(&request.out)?.or(warning))
}

/// Renders the manifests to which a run's drills only refer, for the runs of this process.
///
/// # Errors
/// An input is missing or has changed, came through a pipe, or needs a secret value of `--set`.
pub fn render_again(drills: &Path) -> Result<(), Error> {
    let ledger = Ledger::default();
    let render = || {
        let request = Request::remembered(drills)?;
        let rendering::Rendering { sources, texts, mut derived } = rendering::render(&ledger, &request)?;
        let documents = &mut sorted::sort(&ledger, &request, &texts)?.documents;
        complete_manifests(&ledger, &request, &sources, documents, &mut derived)?;
        crate::drills::kubernetes::restore(&ledger, &documents.manifests, &derived, &request)
    };
    render().map_err(|error| error.cleaned(|message| ledger.secrets().hide(message)))
}

/// Checks the name of a server and its release, such as `redis-7.2` or `memgraph-3.12`.
///
/// # Errors
/// No model has that release.
pub fn server_version(text: &str) -> Result<String, String> {
    translation::redis::release::parse(text).map(|_| text.to_owned())
}

/// Checks the name of a Helm chart as `helm list` shows it, such as `memgraph-high-availability-1.3.3`.
///
/// # Errors
/// No model reads the values of that chart.
pub fn chart_version(text: &str) -> Result<String, String> {
    memgraph::chart::parse(text).map(|_| text.to_owned())
}

/// Cleans the exports among the manifests, and renders the release of `--upgrade-to`.
fn complete_manifests(
    ledger: &Ledger,
    request: &Request,
    sources: &[rendering::Source],
    documents: &mut Documents,
    derived: &mut Derived,
) -> Result<(), Error> {
    let resources = documents.resources.iter().map(yaml::Node::cursor);
    rendering::clean_exports(resources, &mut documents.manifests, derived)?;
    rendering::next_release(ledger, request, sources, &documents.manifests, derived)
}

/// Whether these files describe containers: as a Compose project, a chart, a kustomization or manifests. Files that cannot be read
/// describe none, and their import reports why.
pub fn describe_containers(files: Vec<PathBuf>, settings: Option<ProjectSettings>) -> bool {
    let mut request = Request { from: files, settings, ..Request::default() };
    request.add_settings().is_ok()
        && (has_hosts(&request) || is_rendered(&request) || documents_of(&request).has_containers())
}

fn has_hosts(request: &Request) -> bool {
    request.settings.as_ref().is_some_and(ProjectSettings::has_hosts)
}

fn is_rendered(request: &Request) -> bool {
    request.deployment_files().any(|path| Renderer::of(path).is_some())
}

fn documents_of(request: &Request) -> Documents {
    let sorted = sorted::sort(&Ledger::default(), request, &BTreeMap::new());
    sorted.map(|sorted| sorted.documents).unwrap_or_default()
}

/// Whether a model can be derived from the files. Stored drills may model a Compose file or a chart, from which none is derived any more.
fn has_model(request: &Request) -> bool {
    let documents = documents_of(request);
    let is_of_memgraph = |values: &yaml::Node| memgraph::chart::is_one(&values.cursor().peek_json());
    let names_memgraph =
        request.chart.iter().chain(&request.version).any(|name| name.starts_with("memgraph"));
    let has_other_values = !documents.values.is_empty() && !documents.values.iter().any(is_of_memgraph);
    !documents.has_containers() && (names_memgraph || request.chart.is_none() && !has_other_values)
}

/// Drafts the deployment of a request's files. Containers are booted once to discover their servers, and all other input goes through
/// `translation`.
fn draft_deployment(ledger: &Ledger, request: &Request) -> Result<Draft, Error> {
    if has_hosts(request) {
        return crate::drills::compose::draft_hosts(ledger, Vec::new(), request);
    }
    let rendering::Rendering { sources, texts, mut derived } = rendering::render(ledger, request)?;
    let mut sorted = sorted::sort(ledger, request, &texts)?;
    let documents = &mut sorted.documents;
    if request.namespace.is_some() && (!documents.compose.is_empty() || documents.resources.is_empty()) {
        return Err(Error::Usage("--namespace needs manifests\n  help: leave it out".to_owned()));
    }
    if !documents.compose.is_empty() {
        let files = std::mem::take(&mut documents.compose);
        return crate::drills::compose::draft(ledger, files, sorted.env_files, request);
    }
    if !documents.patroni.is_empty() && documents.resources.is_empty() {
        // The messages and the drills name the folder of the first file.
        let mut files = Vec::from_iter(request.deployment_files().cloned());
        files.sort_by_key(|path| !documents.patroni.contains(path));
        return crate::drills::compose::draft_hosts(ledger, files, request);
    }
    if let Some(values) = documents.values.first()
        && (request.real || documents.has_containers())
    {
        return Err(translation::sources::values_without_chart(values));
    }
    if documents.has_containers() {
        complete_manifests(ledger, request, &sources, documents, &mut derived)?;
        let mut draft = crate::drills::kubernetes::draft(ledger, &documents.manifests, &derived, request)?;
        // The API server has read these.
        documents.resources.iter().for_each(|document| mark_all_used(document.cursor()));
        translation::sources::add_experiments(ledger, &documents.experiments, &mut draft)?;
        return Ok(draft);
    }
    if !request.images.is_empty() {
        return Err(Error::Usage("--images needs a Compose file or manifests".to_owned()));
    }
    translation::sources::draft(ledger, request, sorted)
}

fn mark_all_used(at: yaml::Cursor<'_>) {
    at.mark_used();
    at.fields().for_each(|(_, field)| mark_all_used(field));
    if at.is_list() {
        at.items().for_each(mark_all_used);
    }
}
