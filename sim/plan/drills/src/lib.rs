//! Writes the standard drills of a deployment into a folder.
//!
//! 1. A [`Draft`] holds what is known about the deployment. [`compose`] and [`kubernetes`] draft one by starting the containers
//!    once, and a [`Server`] by reading its folder. The translation in `firedrill-import` drafts one for a [`Model`].
//! 2. `catalog` lists the drills. Each asks the deployment's `platform` for its faults, `fit` gives it the times of the draft's
//!    [`Profile`], and [`expect`] the user's objectives.
//! 3. `folder` writes or updates the files, and a [`Report`] says what happened.

mod catalog;
mod caveats;
mod changes;
pub mod compose;
mod containers;
mod description;
mod draft;
pub mod expect;
mod experiment;
mod fault;
mod fit;
mod folder;
pub mod kubernetes;
mod model;
mod objectives;
mod platform;
mod profile;
mod promises;
mod quorum;
mod read_profile;
mod report;
mod request;

mod servers;
mod size;
mod sources;
pub mod standard;
mod upgrade;

#[doc(hidden)]
pub use catalog::{failure_rank, manual_page, title_of};
pub use containers::check_hints;
pub use draft::Draft;
pub use experiment::Experiment;
#[doc(hidden)]
pub use firedrill_deployments::size::ByteRate;
pub use folder::{COPIES, Files};
#[doc(hidden)]
pub use model::{HookFailover, ModelFacts, ModelKind, NEW_POD_MS, NO_HOOK, Pods};
pub use model::{Model, NodeConfig};
#[doc(hidden)]
pub use platform::kubernetes::DELETE;
pub use profile::Profile;
#[doc(hidden)]
pub use promises::Promises;
pub use quorum::tolerates_no_loss;
#[doc(hidden)]
pub use read_profile::InvalidProfile;
pub use report::{Report, entry_for};
pub use request::Request;
pub use servers::Server;
pub use sources::check_sources;

use expect::{Objectives, RPO_METRICS, RTO_METRICS};
use firedrill_input::{Error, Ledger};
use folder::Changes;
use folder::record::Record;

/// Drafts the deployment that the files of a request describe, and accounts for their parts in the ledger.
pub type Reader = fn(&Ledger, &Request) -> Result<Draft, Error>;

/// Writes the drills of a request. No password of the input is in the report, the error or the files.
///
/// # Errors
/// An input is missing or invalid, or the folder cannot be written. The folder is then unchanged.
pub fn write(request: &Request, read: Reader) -> Result<Report, Error> {
    let ledger = Ledger::default();
    match write_unmasked(&ledger, request, read) {
        Ok(report) => Ok(report.without_secrets(ledger.secrets())),
        Err(error) => Err(error.cleaned(|message| ledger.secrets().hide(message))),
    }
}

/// Returns the detection time of the deployment, if a command has written this folder for its own run.
#[doc(hidden)]
pub fn detection_of_run(folder: &std::path::Path) -> Option<u64> {
    Record::read(folder).ok()??.detection_of_run_ms
}

/// An objective that is given now replaces the user's edits. One that is only remembered does not.
fn replaced_metrics(given: &Request) -> Vec<&'static str> {
    let mut metrics = Vec::new();
    if given.rto.is_some() {
        metrics.extend(RTO_METRICS);
    }
    if given.rpo.is_some() {
        metrics.extend(RPO_METRICS);
    }
    metrics
}

fn draft(ledger: &Ledger, options: &Request, read: Reader) -> Result<Draft, Error> {
    let mut deployment = match &options.system {
        Some(system) => Server::find(system)?.into_draft()?,
        None => read(ledger, options)?,
    };
    deployment.read_description(&options.out)?;
    if let Some(application) = options.application()?
        && options.system.is_some()
    {
        deployment.test_services(application)?;
    }
    options.upgrade_to.iter().try_for_each(|release| deployment.upgrade_to(release))?;
    deployment.check_size(options)?;
    deployment.remove_repetitions();
    Ok(deployment)
}

fn write_unmasked(ledger: &Ledger, given: &Request, read: Reader) -> Result<Report, Error> {
    let earlier = if given.update { Record::read(&given.out)? } else { None };
    let remembered = if given.forget_options { None } else { earlier.as_ref() };
    let options = given.completed(remembered)?;
    let of_user = earlier.as_ref().filter(|it| !given.forget_options || it.detection_of_run_ms.is_none());
    if let Some(record) = of_user
        && !options.real
    {
        record.check_kind(&options.out, false)?;
    }
    let mut deployment = draft(ledger, &options, read)?;
    let runs_containers = deployment.topology.runs_containers();
    options.check_stored_checks(ledger.secrets(), &deployment.topology)?;
    of_user.iter().try_for_each(|record| record.check_kind(&options.out, runs_containers))?;
    // Earlier releases wrote drills of containers for a run without marking them.
    if of_user.is_some() && given.least_detection_ms.is_some() && !runs_containers {
        let folder = options.out.display();
        let help = "name another folder with --out, or run those drills";
        return Err(Error::Usage(format!(
            "{folder} has drills of `firedrill new`, which this would replace\n  help: {help}"
        )));
    }
    // The parser of Compose projects keeps a ledger of its own.
    let account = if runs_containers && deployment.experiments.is_empty() {
        Default::default()
    } else {
        ledger.account()
    };
    let known = deployment.warnings.len();
    report::add_not_understood(&account, &mut deployment);
    let unread = deployment.warnings[known..].to_vec();
    deployment.copies.iter_mut().for_each(|(_, text)| *text = ledger.secrets().hide_in_text(text));

    let mut record = options.record();
    if !runs_containers {
        record.sources = sources::digests(ledger, &options.out);
    }
    let kept_target = remembered.and_then(|earlier| earlier.assumed_recovery_ms);
    let assumed_recovery_ms = kept_target.unwrap_or_else(|| deployment.usual_recovery_ms());
    let kept_detection = remembered.and_then(|earlier| earlier.first_detection_ms);
    let first_detection_ms =
        kept_detection.unwrap_or(deployment.detection_ms.max(given.least_detection_ms.unwrap_or(0)));
    record.detection_of_run_ms = given.least_detection_ms.map(|_| deployment.detection_ms);
    let objectives =
        Objectives { rto_ms: record.rto_ms, rpo_ms: record.rpo_ms, assumed_recovery_ms, first_detection_ms };
    objectives.report(&mut deployment);
    objectives.check_probes(&deployment)?;
    objectives.warn_of_overwrites(&mut deployment);
    deployment.describe_disasters(objectives)?;
    deployment.add_example_of_lost_writes();
    deployment.assumed.extend(deployment.load(objectives));
    let mut files = deployment.files(objectives, &record.prefix);
    // Drills of containers hold only names and paths, which must stay intact even if one of them is also a password.
    if !runs_containers {
        files.iter_mut().for_each(|(_, file)| ledger.secrets().hide_in_file(file));
    }
    caveats::add(&mut files, &deployment, &unread, ledger.secrets())?;

    let mut changes = if options.update {
        Changes::update(&options.out, &files, &deployment.copies, earlier.as_ref(), &replaced_metrics(given))?
    } else {
        Changes::create(&options.out, &files, &deployment.copies)?
    };
    changes.add_piped(&options.out, &deployment.piped, options.update)?;
    record.assumed_recovery_ms = Some(assumed_recovery_ms);
    record.first_detection_ms = Some(first_detection_ms);
    record.generated = files.into_iter().collect();
    record.copies = deployment.copies.iter().cloned().collect();
    changes.apply(&options.out, record)?;
    Ok(Report::new(&options, deployment, account, objectives, changes))
}
