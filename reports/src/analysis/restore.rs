//! Says in words what a restore has brought back, and which of its times are measured.

use super::application::length;
use crate::text::plural;
use firedrill_checkers::measure::Restore;

/// Returns a sentence without its capital and its full stop.
pub(crate) fn outcome(it: &Restore) -> String {
    let data = match it.age {
        _ if it.has_failed => return "the restore failed".to_owned(),
        _ if it.is_past_point => {
            return "the restored data went past the requested time".to_owned();
        }
        None => "the restored data could not be read".to_owned(),
        Some(age) if age.censored => "no write was restored".to_owned(),
        Some(age) if it.is_to_point => {
            format!("the restored data ended {} before the requested time", length(age.ms))
        }
        Some(age) if age.ms < it.cycle_ms => {
            format!(
                "the restored data was {} old, and would be {} old just before a backup",
                length(age.ms),
                length(it.cycle_ms)
            )
        }
        Some(age) => format!("the restored data was {} old", length(age.ms)),
    };
    let holes = it
        .holes
        .filter(|holes| *holes > 0)
        .map(|holes| format!(", and lacked {}", plural(holes, "older write")));
    format!("{data}{}. The restore took {}", holes.unwrap_or_default(), time(it))
}

/// The measured time, and the part that was calculated for the user's real data.
pub(crate) fn time(it: &Restore) -> String {
    let measured =
        it.took.map(|span| format!("{}{}", if span.censored { "at least " } else { "" }, length(span.ms)));
    match it.calculated_ms {
        Some(0.0) => format!("{} at the size of your data", measured.unwrap_or_default()),
        Some(more) => format!("{} plus {} (calculated)", measured.unwrap_or_default(), length(more)),
        None => format!("{} for our small data set", measured.unwrap_or_default()),
    }
}
