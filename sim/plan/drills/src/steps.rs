//! Takes a request through the steps from its input to the written drills.

use crate::expect::{Objectives, RPO_METRICS, RTO_METRICS};
use crate::folder::Changes;
use crate::folder::record::Record;
use crate::{Draft, Files, Reader, Report, Request, Server, caveats, report, sources};
use firedrill_input::{Account, Error, Ledger};

/// Writes the drills of a request. The report and the error may still hold passwords.
pub(crate) fn write_unmasked(ledger: &Ledger, given: &Request, read: Reader) -> Result<Report, Error> {
    let earlier = if given.update { Record::read(&given.out)? } else { None };
    let remembered = if given.forget_options { None } else { earlier.as_ref() };
    let options = given.completed(remembered)?;

    // A command may replace the drills that it has written for its own run, but not those of the user.
    let of_user = earlier.as_ref().filter(|it| !given.forget_options || it.detection_of_run_ms.is_none());
    if let Some(record) = of_user
        && !options.real
    {
        record.check_kind(&options.out, false)?;
    }
    let mut deployment = draft(ledger, &options, read)?;
    options.check_stored_checks(ledger.secrets(), &deployment.topology)?;
    if let Some(record) = of_user {
        check_replacement(record, given, &options, &deployment)?;
    }

    let account = account(ledger, &deployment);
    let unread = report::add_not_understood(&account, &mut deployment);
    for (_, text) in &mut deployment.copies {
        *text = ledger.secrets().hide_in_text(text);
    }

    let mut record = options.record();
    if !deployment.topology.runs_containers() {
        record.sources = sources::digests(ledger, &options.out);
    }
    let objectives = objectives(&record, remembered, given, &deployment);
    describe_drills(&mut deployment, objectives)?;
    let mut files = masked_files(ledger, &mut deployment, objectives, &record.prefix);
    caveats::add(&mut files, &deployment, &unread, ledger.secrets())?;

    // Nothing in the folder changes until all files have been checked.
    let mut changes = if options.update {
        Changes::update(&options.out, &files, &deployment.copies, earlier.as_ref(), &replaced_metrics(given))?
    } else {
        Changes::create(&options.out, &files, &deployment.copies)?
    };
    changes.add_piped(&options.out, &deployment.piped, options.update)?;

    // The next update needs these to keep the targets, and to tell the user's edits from the generated text.
    record.detection_of_run_ms = given.least_detection_ms.is_some().then_some(deployment.detection_ms);
    record.assumed_recovery_ms = Some(objectives.assumed_recovery_ms);
    record.first_detection_ms = Some(objectives.first_detection_ms);
    record.generated = files.into_iter().collect();
    record.copies = deployment.copies.iter().cloned().collect();
    changes.apply(&options.out, record)?;
    Ok(Report::new(&options, deployment, account, objectives, changes))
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
    if let Some(release) = &options.upgrade_to {
        deployment.upgrade_to(release)?;
    }
    deployment.check_size(options)?;
    deployment.remove_repetitions();
    Ok(deployment)
}

/// Fails if the new drills must not replace the user's earlier ones.
fn check_replacement(
    earlier: &Record,
    given: &Request,
    options: &Request,
    deployment: &Draft,
) -> Result<(), Error> {
    let runs_containers = deployment.topology.runs_containers();
    earlier.check_kind(&options.out, runs_containers)?;
    // Earlier releases wrote drills of containers for a run without marking them.
    if given.least_detection_ms.is_some() && !runs_containers {
        let folder = options.out.display();
        let help = "name another folder with --out, or run those drills";
        return Err(Error::Usage(format!(
            "{folder} has drills of `firedrill new`, which this would replace\n  help: {help}"
        )));
    }
    Ok(())
}

/// Returns what has become of each part of the input.
fn account(ledger: &Ledger, deployment: &Draft) -> Account {
    // The parser of Compose projects keeps a ledger of its own.
    if deployment.topology.runs_containers() && deployment.experiments.is_empty() {
        Account::default()
    } else {
        ledger.account()
    }
}

/// Returns the user's objectives, with the assumed target and the detection time that an update keeps.
fn objectives(
    record: &Record,
    remembered: Option<&Record>,
    given: &Request,
    deployment: &Draft,
) -> Objectives {
    let kept_target = remembered.and_then(|earlier| earlier.assumed_recovery_ms);
    let kept_detection = remembered.and_then(|earlier| earlier.first_detection_ms);
    let detection = deployment.detection_ms.max(given.least_detection_ms.unwrap_or(0));
    Objectives {
        rto_ms: record.rto_ms,
        rpo_ms: record.rpo_ms,
        assumed_recovery_ms: kept_target.unwrap_or_else(|| deployment.usual_recovery_ms()),
        first_detection_ms: kept_detection.unwrap_or(detection),
    }
}

/// Adds to the draft what its drills assume, and fails if they cannot test the objectives.
fn describe_drills(deployment: &mut Draft, objectives: Objectives) -> Result<(), Error> {
    objectives.report(deployment);
    objectives.check_probes(deployment)?;
    objectives.warn_of_overwrites(deployment);
    deployment.describe_disasters(objectives)?;
    deployment.add_example_of_lost_writes();
    deployment.assumed.extend(deployment.load(objectives));
    Ok(())
}

fn masked_files(ledger: &Ledger, deployment: &mut Draft, objectives: Objectives, prefix: &str) -> Files {
    let mut files = deployment.files(objectives, prefix);
    // Drills of containers hold only names and paths, which must stay intact even if one of them is also a password.
    if !deployment.topology.runs_containers() {
        for (_, file) in &mut files {
            ledger.secrets().hide_in_file(file);
        }
    }
    files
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
