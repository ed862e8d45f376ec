//! Applies the risks that the user has accepted, in a hint or with `--accept`.

use super::risk_terms;
use crate::campaign::{Job, read_plan};
use crate::cli::Failure;
use crate::scenario::load_recorded;
use crate::scenario::risks::{self, Risk};
use firedrill_reports::result::Campaign;
use firedrill_reports::text::printable;
use std::path::Path;

pub(crate) fn risk_of(job: &Job) -> Option<Risk> {
    job.loaded.reservations()?.accepted.remove(&job.loaded.scenario.name)
}

/// Returns the risk that a campaign has accepted for the scenario of one of its capsules. The capsule itself has no risks.
pub(crate) fn risk_beside(capsule: &Path, name: &str) -> Option<Risk> {
    let plan = read_plan(capsule.canonicalize().ok()?.parent()?.parent()?).ok()?;
    let mut all = plan.jobs.iter().filter_map(|job| load_recorded(&job.text, &job.path).ok());
    all.find(|it| it.scenario.name == name)?.reservations()?.accepted.remove(name)
}

/// Writes the risks of a file into the texts of their scenarios, which a campaign stores.
pub(crate) fn add_from(path: &Path, jobs: &mut [Job]) -> Result<(), Failure> {
    for (name, risk) in risks::read(path).map_err(|why| Failure::BadInput(why.to_string()))? {
        match jobs.iter_mut().find(|job| job.loaded.scenario.name == name) {
            Some(job) => job.loaded.accept(risk),
            None => super::progress::say(&printable(&format!(
                "warning: {} accepts a risk of `{name}`, but no scenario of this command has that name",
                path.display()
            ))),
        }
    }
    Ok(())
}

/// Compares each result with its accepted risk, and sets the scenario's exit code to 0 if the risk covers it. The
/// verdict stays. The real date of today counts, because an old `SOURCE_DATE_EPOCH` or an old campaign must not keep a
/// risk alive.
pub(crate) fn apply_risks(jobs: &[Job], campaign: &mut Campaign) {
    let day = super::cover::real_day();
    for (job, result) in jobs.iter().zip(&mut campaign.scenarios) {
        if result.summary.runs == 0 {
            continue;
        }
        let Some(risk) = risk_of(job) else { continue };
        let acceptance = risk_terms::judge(&risk, result, &day);
        if acceptance.applies {
            result.summary.exit = 0;
        }
        result.summary.acceptance = Some(acceptance);
    }
}
