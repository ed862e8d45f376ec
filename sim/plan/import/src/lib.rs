//! Turns the files of a deployment into Firedrill's drills. This is the library behind `firedrill new`.
//!
//! [`import`] is the only entry point. It has the files `sorted` by their `kind`. Compose files and manifests that are to run as they
//! are go straight to [`firedrill_drills`], which writes all drills. Charts, kustomizations and exports get there
//! through `rendering`. Other files first go through the frozen `translation`.

mod find;
mod kind;
mod options;
mod rendering;
mod sorted;
mod translation;

pub use find::{command_for_working_folder, find_deployment};
pub use firedrill_drills::kubernetes::HelmOptions;
pub use firedrill_drills::settings::{CheckedSettings, Renderer, schema as settings_schema};
pub use firedrill_drills::{ByteRate, SAMPLE_DRILL, failure_rank, is_short_race, model_on_programs};
pub use firedrill_drills::{NodeConfig, Report, check_hints, detection_of_run, title_of};
pub use firedrill_input::{Error, withheld};
pub use options::{ChartVersion, Options, ServerVersion};
pub use rendering::{Origin, Untraced};

use firedrill_drills::kubernetes::Derived;
use firedrill_drills::{Draft, Request};
use firedrill_input::{Ledger, yaml};
use std::path::Path;

/// Reads the files of a deployment and writes its scenarios. No password of the input is in the report, the error or the files.
///
/// # Errors
/// An input is missing or invalid, or the folder cannot be written. The folder is then unchanged.
pub fn import(options: &Options) -> Result<Report, Error> {
    firedrill_drills::write(&options.request(), draft_deployment)
}

/// Checks that the drills in `options.out` still describe their files. If that cannot be told, it returns the reason.
///
/// # Errors
/// A file has changed.
pub fn check_sources(options: &Options) -> Result<Option<String>, Error> {
    let warning = firedrill_drills::check_sources(&options.request(), draft_deployment)?;
    Ok(rendering::check(&options.out)?.or(warning))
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
        firedrill_drills::kubernetes::restore(&ledger, &documents.manifests, &derived, &request)
    };
    render().map_err(|error| error.cleaned(|message| ledger.secrets().hide(message)))
}

/// Cleans the exports among the manifests, and renders the release of `--upgrade-to`.
fn complete_manifests(
    ledger: &Ledger,
    request: &Request,
    sources: &[rendering::Source],
    documents: &mut translation::sources::files::Documents,
    derived: &mut Derived,
) -> Result<(), Error> {
    let resources = documents.resources.iter().map(yaml::Node::cursor);
    rendering::clean_exports(resources, &mut documents.manifests, derived)?;
    rendering::next_release(ledger, request, sources, &documents.manifests, derived)
}

/// Drafts the deployment of a request's files. A Compose project that is to run as it is, and manifests with `--real`,
/// are booted once to discover their servers. All other input goes through `translation`. `--namespace` is an error
/// except for such manifests.
fn draft_deployment(ledger: &Ledger, request: &Request) -> Result<Draft, Error> {
    let rendering::Rendering { sources, texts, mut derived } = rendering::render(ledger, request)?;
    let mut sorted = sorted::sort(ledger, request, &texts)?;
    let documents = &mut sorted.documents;
    let compose_files = documents.files_to_run(request)?;
    if request.namespace.is_some()
        && (compose_files.is_some() || !request.real || documents.resources.is_empty())
    {
        return Err(Error::Usage("--namespace needs manifests and --real\n  help: leave it out".to_owned()));
    }
    if let Some(files) = compose_files {
        return firedrill_drills::compose::draft(ledger, files, sorted.env_files, request);
    }
    if request.real && !documents.resources.is_empty() {
        complete_manifests(ledger, request, &sources, documents, &mut derived)?;
        let mut draft =
            firedrill_drills::kubernetes::draft_with(ledger, &documents.manifests, &derived, request)?;
        // The API server has read these.
        documents.resources.iter().for_each(|document| mark_all_used(document.cursor()));
        translation::sources::add_experiments(ledger, &documents.experiments, &mut draft)?;
        return Ok(draft);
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
