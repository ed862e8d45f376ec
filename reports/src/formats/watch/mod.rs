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
mod objection;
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
pub use objection::Objection;
use verdict::Verdict;

/// What is known about a run, apart from its records.
#[derive(Clone, Copy, Default)]
pub struct Judged<'a> {
    /// The expectations of its scenario. If they require damage, the page says that the run is as expected.
    pub expect: &'a [Expectation],
    /// Why it has not passed.
    pub objections: &'a [Objection],
    /// The cause of its failure. Without one, the page seeks it in the records, but knows no server profile.
    pub cause: Option<&'a Cause>,
    /// Sentences that replace those of the cause.
    pub explanation: &'a [String],
}

/// Renders the page of a run. `about` is the scenario's text. If the records hold the messages, the page lists them too.
pub fn page(title: &str, about: &str, run: &StoredRun, judged: Judged) -> String {
    markup::page(title, about, run, &Verdict::of(run, judged), None)
}

/// Renders the page of a scenario's run, for the folder of a report.
pub(crate) fn page_in_report(s: &ScenarioSummary, run: &StoredRun) -> String {
    let expect: Vec<Expectation> = s.expectations.iter().map(|it| it.expect.clone()).collect();
    let cause = s.cause.as_ref().filter(|cause| cause.seed == run.seed);
    let broken = expect.iter().filter(|it| it.broken_by(&run.measurement).is_some());
    let mut objections = Vec::from_iter(broken.map(|it| Objection::unmet(it, &run.measurement)));
    if objections.is_empty() && cause.is_some() {
        let of_all = s.expectations.iter().filter(|it| it.verdict == Judgement::Broken);
        objections.extend(of_all.map(|it| Objection::UnmetOverAllRuns(it.expect.clone())));
    }
    objections.extend(Objection::others(s, run));
    let judged = Judged { expect: &expect, objections: &objections, cause, explanation: &[] };
    markup::page(&s.name, &s.story, run, &Verdict::of(run, judged), Some("../report.html"))
}
