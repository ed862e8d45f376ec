//! Renders one run as the trace viewer: a page with its result, its lanes, and tables of its operations, logs, connections and events.
//!
//! The page is one file that works offline. `verdict` states the result, and `findings` lists the moments that explain it. `lanes` and
//! `rows` build what the script shows, `table` and `packing` make that small, and `markup` is the page around it. The script in `script`
//! receives all names and texts as JSON, and displays them as plain text.

mod cost;
mod data;
mod findings;
mod lanes;
mod markup;
mod names;
mod packing;
mod rows;
mod side_services;
mod table;
#[cfg(test)]
mod tests;
mod verdict;

use crate::result::cause::Cause;
use crate::result::{Judgement, ScenarioSummary, StoredRun};
use firedrill_checkers::expect::Expectation;
use verdict::{INCONCLUSIVE, NOT_MET, Verdict};

/// The page of a run. `about` is the scenario's text, `broken` the expectations that this run did not meet. If the records
/// hold the messages, the page lists them too.
pub fn page(title: &str, about: &str, run: &StoredRun, broken: &[String]) -> String {
    page_expecting(title, about, run, broken, &[])
}

/// The same for a scenario with these expectations. If they require damage, the page says that the run is as expected.
pub fn page_expecting(
    title: &str,
    about: &str,
    run: &StoredRun,
    broken: &[String],
    expect: &[Expectation],
) -> String {
    page_explained(title, about, run, (broken, expect), None)
}

/// The page of a scenario's run, for the folder of a report.
pub(crate) fn page_in_report(s: &ScenarioSummary, run: &StoredRun) -> String {
    let expect: Vec<Expectation> = s.expectations.iter().map(|it| it.expect.clone()).collect();
    let cause = s.cause.as_ref().filter(|cause| cause.seed == run.seed);
    let is_broken = |expectation: &&Expectation| expectation.broken_by(&run.measurement).is_some();
    let mut broken = Vec::from_iter(expect.iter().filter(is_broken).map(|text| format!("{NOT_MET}{text}")));
    if broken.is_empty() && cause.is_some() {
        // No single run breaks a limit on a percentile, but this run is the worst one.
        let of_all = s.expectations.iter().filter(|it| it.verdict == Judgement::Broken);
        broken.extend(of_all.map(|it| format!("{NOT_MET}{}; that is over all runs", it.expect)));
    }
    broken.extend(objections(s, run));
    page_explained(&s.name, &s.story, run, (&broken, &expect), cause)
}

/// Returns the reasons, apart from broken expectations, for which a page must not say that a run of this scenario has passed.
#[doc(hidden)]
pub fn objections(summary: &ScenarioSummary, run: &StoredRun) -> Vec<String> {
    let mut all = Vec::new();
    let is_judged = summary.expectations.iter().any(|it| it.verdict == Judgement::Broken);
    if summary.verdict == crate::result::Verdict::Stuck && run.measurement.stuck && !is_judged {
        all.push("writes were still not served when the run ended".to_owned());
    }
    all.extend(summary.unproven.iter().map(|why| format!("{INCONCLUSIVE}{why}")));
    let open = summary.expectations.iter().filter(|it| it.verdict == Judgement::Inconclusive);
    all.extend(open.map(|it| format!("{INCONCLUSIVE}{} could not be judged", it.expect)));
    all
}

/// Renders the page with the sentences that explain the run's failure.
#[doc(hidden)]
pub fn page_with_cause(
    title: &str,
    about: &str,
    run: &StoredRun,
    (broken, expect): (&[String], &[Expectation]),
    cause: &[String],
) -> String {
    let mut verdict = Verdict::of(run, broken, expect, None);
    if !cause.is_empty() {
        verdict.cause_in_words = cause.to_vec();
    }
    markup::page(title, about, run, &verdict)
}

/// Renders the page with the cause of the run's failure. Without one, the page seeks it in the records, but knows no server profile.
#[doc(hidden)]
pub fn page_explained(
    title: &str,
    about: &str,
    run: &StoredRun,
    (broken, expect): (&[String], &[Expectation]),
    cause: Option<&Cause>,
) -> String {
    markup::page(title, about, run, &Verdict::of(run, broken, expect, cause))
}
