//! Says in words whether the deployment got its redundancy back, and when.

use super::clients::largest;
use crate::result::ScenarioSummary;
use crate::text::{LOG_LINE, count, ms, plural};
use firedrill_checkers::record::roll_calls::describe;

/// Returns words that follow "full recovery", or `None` if the runs did not measure that.
pub(crate) fn when(s: &ScenarioSummary) -> Option<String> {
    let whole = s.whole.as_ref()?;
    let mark = super::data_size::mark_of_full_recovery(s);
    let watched = whole.watched_ms.map(|figure| format!("; then watched for {}", ms(figure.min)));
    let watched = watched.unwrap_or_default();
    Some(match (whole.runs_not_whole, s.runs) {
        (0, 1) => format!("{} after the fault began{mark}{watched}", largest(whole.after_ms.as_ref()?)),
        (0, _) => {
            format!("at most {} after the fault began{mark}{watched}", largest(whole.after_ms.as_ref()?))
        }
        (_, 1) => "never".to_owned(),
        (some, all) => format!("never in {} of {}", count(some), plural(all, "run")),
    })
}

/// Returns only the first sentence of [`problems`], without the words that introduce the log.
pub(crate) fn problems_without_log(s: &ScenarioSummary) -> Option<String> {
    let (seed, mut problems) = s.whole.as_ref()?.first_flaws.clone()?;
    problems.iter_mut().for_each(|problem| problem.last_lines.clear());
    Some(format!("at the end of seed {seed}, {}", describe(&problems)))
}

/// Returns a sentence about the first run that did not fully recover, followed by the lines of a member's log.
pub(crate) fn problems(s: &ScenarioSummary) -> Vec<String> {
    let Some((seed, problems)) = s.whole.as_ref().and_then(|whole| whole.first_flaws.as_ref()) else {
        return Vec::new();
    };
    let text = format!("at the end of seed {seed}, {}", describe(problems));
    let mut lines = text.split("\n  ");
    lines.next().map(str::to_owned).into_iter().chain(lines.map(|line| format!("{LOG_LINE}{line}"))).collect()
}
