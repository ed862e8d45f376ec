//! Turns the configuration files of a deployment into Firedrill scenarios. This is the library behind `firedrill new`.

mod deployment;
mod error;
mod folder;
mod options;
mod redis;
mod report;
mod scenarios;
mod sources;

pub use error::Error;
pub use options::{ChartVersion, Options, ServerVersion};
pub use report::Report;

use folder::Changes;
use folder::record::Record;
use scenarios::expect::{Objectives, RPO_METRICS, RTO_METRICS, usual_recovery_ms};
use std::path::PathBuf;

/// Reads the files of a deployment and writes its scenarios.
///
/// # Errors
/// An input is missing or invalid, or the folder cannot be written. The folder is then unchanged.
pub fn import(given: &Options) -> Result<Report, Error> {
    let earlier = if given.update { Record::read(&given.out)? } else { None };
    let options = given.completed(earlier.as_ref())?;
    let version = options.version.as_ref().map(|version| version.named);
    let chart = options.chart.as_ref().map(|chart| &chart.named);
    let mut deployment = sources::files::read(&options.from, version, chart)?;

    let mut record = options.record();
    let kept_target = earlier.as_ref().and_then(|earlier| earlier.assumed_recovery_ms);
    let assumed_recovery_ms = kept_target.unwrap_or_else(|| usual_recovery_ms(&deployment));
    let objectives = Objectives { rto_ms: record.rto_ms, rpo_ms: record.rpo_ms, assumed_recovery_ms };
    objectives.report(&mut deployment);
    deployment.assumed.push(scenarios::ASSUMED_LOAD.to_owned());
    let files = scenarios::files(&deployment, objectives, &record.prefix);

    let changes = if options.update {
        // An objective that is given now replaces the user's edits. One that is only remembered does not.
        let replaced = [given.rto.map(|_| RTO_METRICS), given.rpo.map(|_| RPO_METRICS)];
        let replaced: Vec<&str> = replaced.into_iter().flatten().flatten().collect();
        Changes::update(&options.out, &files, earlier.as_ref(), &replaced)?
    } else {
        Changes::create(&options.out, &files)?
    };
    record.assumed_recovery_ms = Some(assumed_recovery_ms);
    record.generated = files.into_iter().collect();
    changes.apply(&options.out, record)?;

    let name = |path: &PathBuf| path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
    let notes = scenarios::note(&deployment).into_iter().chain(report::blocking_note(&changes.not_simulated));
    Ok(Report {
        read: options.from.iter().map(name).collect(),
        folder: options.out,
        notes: notes.chain(changes.notes.iter().cloned()).collect(),
        chart: Some(deployment.chart).filter(|chart| !chart.is_empty()),
        summary: deployment.summary,
        warnings: deployment.warnings,
        assumed: deployment.assumed,
        used: deployment.used,
        ignored: deployment.ignored,
        cannot: deployment.cannot,
        rto_ms: objectives.rto_ms,
        rpo_ms: objectives.rpo_ms,
        updated: options.update.then(|| changes.changed()),
        not_simulated: changes.not_simulated,
        wrote: changes.names,
    })
}
