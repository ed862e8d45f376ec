//! Renders one run as an animated page. It shows the nodes, the messages in flight, what each client sees,
//! and a timeline that can be dragged.
//!
//! The page is one file with an embedded script and works offline. The script only draws what `data`
//! computed. It receives all names and texts as JSON and displays them as plain text.

mod cost;
mod data;

use super::html::STYLE;
use crate::analysis::damage;
use crate::result::cause::Cause;
use crate::result::{ScenarioSummary, StoredRun};
use crate::text::capitalised;
use firedrill_checkers::expect::parse;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::page::Document;
use maud::{PreEscaped, html};

/// The fixed part of the page, which the script fills.
const CONTROLS: &str = include_str!("controls.html");
const LOOK: &str = include_str!("watch.css");
const SCRIPT: &str = concat!(include_str!("watch.js"), include_str!("logs.js"));

/// The page of a run. `about` is the scenario's text, `broken` the expectations that this run did not meet. The records
/// should hold the messages; without them the page shows everything else.
pub fn page(title: &str, about: &str, run: &StoredRun, broken: &[String]) -> String {
    page_expecting(title, about, run, broken, &[])
}

/// The same for a scenario with these expectations. If they require damage, the page says that the run is as expected.
pub fn page_expecting(
    title: &str,
    about: &str,
    run: &StoredRun,
    broken: &[String],
    expect: &[String],
) -> String {
    page_with_cause(title, about, run, (broken, expect), &[])
}

/// The page of a scenario's run, for the folder of a report.
pub(crate) fn page_in_report(s: &ScenarioSummary, run: &StoredRun) -> String {
    let expect: Vec<String> = s.expectations.iter().map(|it| it.expect.clone()).collect();
    let is_broken = |text: &&String| parse(text).is_ok_and(|it| it.broken_by(&run.measurement).is_some());
    let mut broken: Vec<String> =
        expect.iter().filter(is_broken).map(|text| format!("not met: {text}")).collect();
    // The reasons for an inconclusive scenario keep the page from calling its run a success.
    broken.extend(s.unproven.iter().map(|why| format!("inconclusive: {why}")));
    let cause = s.cause.as_ref().filter(|cause| cause.seed == run.seed).map(Cause::sentences);
    page_with_cause(&s.name, &s.story, run, (&broken, &expect), &cause.unwrap_or_default())
}

/// Renders the page with the sentences that explain the run's failure.
#[doc(hidden)]
pub fn page_with_cause(
    title: &str,
    about: &str,
    run: &StoredRun,
    (broken, expect): (&[String], &[String]),
    cause: &[String],
) -> String {
    let title = format!("{title}, seed {}", run.seed);
    let (class, verdict) = if broken.is_empty() {
        let (class, words) = unbroken(&run.measurement, expect);
        (class, html! { p { (words) } })
    } else {
        (
            "bad",
            html! { ul { @for line in broken { li { (line) } } } @if !cause.is_empty() { p { b { "Cause: " } (cause.join(" ")) } } },
        )
    };
    let body = html! {
        header {
            p.product { "Firedrill" }
            h1 { (title) }
            p { (super::html::with_code(about)) }
            div class={ "verdict " (class) } { p { (cost::sentences(&run.measurement).join(" ")) } (verdict) }
        }
        "\n"
        (PreEscaped(CONTROLS))
        footer { p { "Replay: " code { (run.replay) } } } "\n"
    };
    let scripts = html! {
        script type="application/json" id="run" { (PreEscaped(data::json(run))) } "\n"
        script { "\n" (PreEscaped(SCRIPT)) } "\n"
    };
    Document { title: &title, styles: &[STYLE, LOOK], style_sheet: None, body, scripts: Some(scripts) }
        .into_string()
}

/// The colour and the words for a run that broke no expectation. Only a run that proves something and lost nothing is green.
fn unbroken(run: &Measurement, expect: &[String]) -> (&'static str, String) {
    match damage::required(expect) {
        _ if run.inert() => ("unsure", "Inconclusive: a fault had no effect in this run.".to_owned()),
        _ if !run.shortened.is_empty() => ("unsure", run.shortened.join("; ") + "."),
        Some(damage) => ("plain", capitalised(&damage::as_expected(damage)) + "."),
        None => {
            (if run.rpo.lost_any() { "plain" } else { "good" }, "This run met all expectations.".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn run() -> StoredRun {
        let campaign = sample::campaign(sample::Size::Small);
        campaign
            .scenarios
            .into_iter()
            .flat_map(|scenario| scenario.stored)
            .next()
            .expect("the sample has a stored run")
    }

    #[test]
    fn names_and_texts_cannot_end_the_script_or_add_markup() {
        let mut run = run();
        run.records.topology.nodes[0].name = "</script><img src=x>".to_owned();
        let page = page("<b>title", "a < b", &run, &["x < \"y\"".to_owned()]);
        assert!(
            !page.contains("<img")
                && !page.contains("<b>title")
                && page.contains("\\u003c/script>\\u003cimg")
        );
        assert_eq!(page.matches("</script>").count(), 2);
    }

    #[test]
    fn the_page_loads_nothing() {
        let page = page("title", "about", &run(), &[]).to_lowercase();
        for part in ["http://", "https://", " src=", "@import", "<link", "fetch("] {
            assert!(!page.contains(part), "{part} is in the page");
        }
    }
}
