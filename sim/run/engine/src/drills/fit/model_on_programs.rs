//! Gives a drill that was written for a model the lengths and seeds that real programs can afford. Only the values that
//! `model_scenario` writes are replaced, so a user's own stay.

use super::model_scenario::SEEDS_OF_MODELS;
use crate::drills::platform::models::GONE_MS;
use crate::drills::standard::in_words;
use crate::scenario::faults::Fault;
use crate::scenario::{Scenario, Seeds, Span, reread};
use serde_json::{Value, json};
use std::time::Duration;

const ABSENCE: Duration = Duration::from_millis(GONE_MS);
/// A machine stays away this much longer than a recovery may take, so a client that waits for it still fails.
const MARGIN: Duration = Duration::from_secs(20);

/// Returns the seeds that real programs run in the place of these.
pub fn seeds(of_model: &Seeds) -> Seeds {
    if of_model.to_string() == SEEDS_OF_MODELS { Seeds::of(&[1, 2, 3]) } else { of_model.clone() }
}

/// Returns the scenario with the absence that outlasts Linux's retransmissions reduced to the recovery target plus a
/// margin. Returns `None` if the scenario has no such absence, or has another form than the generated drill.
pub fn with_shorter_absence(scenario: &Scenario, recovery_target_ms: f64) -> Option<Scenario> {
    let absence = Duration::from_secs((recovery_target_ms / 1e3).ceil() as u64).checked_add(MARGIN)?;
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
    all["story"] = json!(scenario.story.replace(&in_words(GONE_MS), &format!("{} s", absence.as_secs())));
    reread(&all.to_string())
}
