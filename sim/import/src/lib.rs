//! Turns the configuration files of a deployment into Firedrill scenarios. This is the library behind `firedrill new`.
//!
//! [`import`] is the only entry point. Inside, the work goes through these modules:
//!
//! - `input` reads files within limits, keeps the ledger in which every part of the input must be accounted for, and hides passwords.
//! - `formats` and `redis` parse YAML, `.env` files, shell scripts and the servers' own configuration.
//! - `sources` recognises each file and reads it. Compose files and manifests go through `containers`, unless
//!   the containers themselves are to run.
//! - `servers` reads the descriptions of servers that have no model, which are data in the gallery: a `description`, and a
//!   `profile` that fits the `standard` drills to it.
//! - `deployment` is the result, in the terms of a scenario's `system`.
//! - `scenarios` makes the drills, `folder` writes or updates them, and `report` says what happened.

mod containers;
mod deployment;
mod description;
mod folder;
mod formats;
mod input;
mod options;
mod profile;
mod redis;
mod report;
mod scenarios;
mod servers;
mod sources;
mod standard;

pub use deployment::node_config::NodeConfig;
pub use firedrill_input::Error;
pub use options::{ChartVersion, Options, ServerVersion};
pub use report::Report;

use folder::Changes;
use folder::record::Record;
use input::Ledger;
use scenarios::expect::{Objectives, RPO_METRICS, RTO_METRICS, usual_recovery_ms};

/// Reads the files of a deployment and writes its scenarios. No password of the input is in the report, the error or the files.
///
/// # Errors
/// An input is missing or invalid, or the folder cannot be written. The folder is then unchanged.
pub fn import(options: &Options) -> Result<Report, Error> {
    let ledger = Ledger::default();
    match run(&ledger, options) {
        Ok(report) => Ok(report.without_secrets(ledger.secrets())),
        Err(error) => Err(error.cleaned(|message| ledger.secrets().hide(message))),
    }
}

fn run(ledger: &Ledger, given: &Options) -> Result<Report, Error> {
    let earlier = if given.update { Record::read(&given.out)? } else { None };
    let remembered = earlier.as_ref().filter(|_| !given.forget_options);
    let options = given.completed(remembered)?;
    earlier.iter().filter(|_| !options.real).try_for_each(|record| record.check_kind(&options.out, false))?;
    let mut deployment = match &options.system {
        Some(system) => servers::Server::find(system)?.into_deployment()?,
        None => sources::read(ledger, &options.inputs())?,
    };
    let runs_containers = deployment.docker.is_some();
    earlier.iter().try_for_each(|record| record.check_kind(&options.out, runs_containers))?;
    // The parser of Compose projects keeps a ledger of its own.
    let account = if runs_containers && deployment.experiments.is_empty() {
        Default::default()
    } else {
        ledger.account()
    };
    let known = deployment.warnings.len();
    report::add_not_understood(&account, &mut deployment);
    let unread = deployment.warnings[known..].to_vec();
    deployment.add_copies();
    deployment.copies.iter_mut().for_each(|(_, text)| *text = ledger.secrets().hide_in_text(text));

    let mut record = options.record();
    let kept_target = remembered.and_then(|earlier| earlier.assumed_recovery_ms);
    let assumed_recovery_ms = kept_target.unwrap_or_else(|| usual_recovery_ms(&deployment));
    let kept_detection = remembered.and_then(|earlier| earlier.first_detection_ms);
    let first_detection_ms = kept_detection.unwrap_or(deployment.detection_ms);
    let objectives =
        Objectives { rto_ms: record.rto_ms, rpo_ms: record.rpo_ms, assumed_recovery_ms, first_detection_ms };
    objectives.report(&mut deployment);
    deployment.assumed.push(scenarios::assumed_load(&deployment));
    let mut files = scenarios::files(&deployment, objectives, &record.prefix);
    // Drills of containers hold only names and paths, which must stay intact even if one of them is also a password.
    files.iter_mut().filter(|_| !runs_containers).for_each(|(_, file)| ledger.secrets().hide_in_file(file));
    folder::reservations::add(&mut files, &deployment, &unread, ledger.secrets());

    let mut changes = if options.update {
        // An objective that is given now replaces the user's edits. One that is only remembered does not.
        let replaced = [given.rto.map(|_| RTO_METRICS), given.rpo.map(|_| RPO_METRICS)];
        let replaced: Vec<&str> = replaced.into_iter().flatten().flatten().collect();
        Changes::update(&options.out, &files, &deployment.copies, earlier.as_ref(), &replaced)?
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
