//! Gives the drills that were written for a model the lengths and seeds that real programs can afford.

use crate::backends::Backend;
use crate::campaign::Job;
use crate::faults::Fault;
use crate::scenario::{Loaded, Scenario, Seeds, Span, reread};
use firedrill_checkers::expect::parse;
use firedrill_reports::summarise::recovery_target;
use serde_json::{Value, json};
use std::time::Duration;

/// Only the values that `firedrill new` writes are replaced, so a user's own stay.
const SEEDS_OF_MODELS: &str = "1..20";
const ABSENCE_OF_MODELS: &str = "17 minutes";
const ABSENCE: Duration = Duration::from_secs(17 * 60);
/// A machine stays away this much longer than a recovery may take, so a client that waits for it still fails.
const MARGIN: Duration = Duration::from_secs(20);

fn is_for_model(loaded: &Loaded) -> bool {
    !loaded.scenario.system.needs_real_programs() && loaded.reservations().is_some()
}

/// Returns the seeds of a job for which the command line names none.
pub(crate) fn seeds(job: &Job) -> Seeds {
    let own = &job.loaded.scenario.seeds;
    match job.backend == Backend::Binary && own.to_string() == SEEDS_OF_MODELS && is_for_model(&job.loaded) {
        true => Seeds::of(&[1, 2, 3]),
        false => own.clone(),
    }
}

/// Shortens the absence that outlasts Linux's retransmissions.
pub(crate) fn shorten(loaded: &mut Loaded) {
    if let Some(shorter) = is_for_model(loaded).then(|| with_shorter_absence(&loaded.scenario)).flatten() {
        loaded.scenario = shorter;
        loaded.renew_text();
    }
}

/// Returns the scenario with its absence of 17 minutes reduced to the recovery target plus [`MARGIN`]. Returns `None`
/// if the scenario has no such absence or target, or has another form than the generated drill.
fn with_shorter_absence(scenario: &Scenario) -> Option<Scenario> {
    let expected = Vec::from_iter(scenario.expect.iter().filter_map(|text| parse(text).ok()));
    let absence =
        Duration::from_secs((recovery_target(expected.iter())? / 1e3).ceil() as u64).checked_add(MARGIN)?;
    let saved = ABSENCE.checked_sub(absence)?;
    let mut all = scenario.to_value();
    let time = |value: &Value| Some(value.as_str()?.parse::<Span>().ok()?.0);
    let mut places = vec!["/duration".to_owned(), "/heal_at".to_owned()];
    match &scenario.faults[..] {
        [last] => places.push(format!("/faults/0/{}/restart_after", last.kind())),
        [Fault::Disk(_), last] => places
            .extend(["/faults/0/disk/for".to_owned(), format!("/faults/1/{}/restart_after", last.kind())]),
        _ => return None,
    }
    time(all.pointer(places.last()?)?).filter(|it| *it == ABSENCE)?;
    for place in places {
        let value = all.pointer_mut(&place)?;
        *value = json!(Span(time(value)?.checked_sub(saved)?));
    }
    // The load of the long drill becomes small at a time that the short one may not reach.
    let end = time(&all["duration"]);
    all.pointer_mut("/workload/append/phases")?.as_array_mut()?.retain(|phase| time(&phase["from"]) < end);
    all["story"] = json!(scenario.story.replace(ABSENCE_OF_MODELS, &format!("{} s", absence.as_secs())));
    reread(&all.to_string())
}
