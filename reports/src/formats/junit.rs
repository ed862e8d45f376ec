//! Writes JUnit XML in the form that Jenkins reads and GitLab partly reads. Each scenario is a suite and each
//! expectation is a test case, whose text lists the seeds that broke it. Seeds are not test cases, because CI
//! servers would then report new and removed tests whenever the seeds change.
//!
//! The file has no timestamps or ids, so equal campaigns give identical bytes.

use crate::Report;
use crate::result::{Campaign, ExpectationResult, FailureLine, ScenarioResult, ScenarioSummary, Verdict};
use crate::text::{count, measured, number, percentile, percentile_label, printable};
use firedrill_checkers::expect::Verdict as Judgement;
use firedrill_checkers::page::{sanitise, visible};
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use std::io;
use std::time::Duration;

/// Failing seeds of a scenario that are listed; servers choke on thousands. The rest is counted in `system-out`.
pub const SEED_CASES_MAX: usize = 50;

/// The JUnit file.
pub struct Junit;

impl Report for Junit {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let mut report = quick_junit::Report::new("firedrill");
        report.add_test_suites(campaign.scenarios.iter().map(suite));
        if campaign.exit() != 0 && report.failures + report.errors == 0 {
            report.add_test_suite(stopped(campaign));
        }
        out.write_all(to_xml(&report)?.as_bytes())
    }
}

/// Returns the file for a search that has found no failure, which has passed or is inconclusive.
///
/// # Errors
/// Only those of quick-junit.
pub fn of_search(name: &str, has_passed: bool, summary: &str) -> io::Result<String> {
    let status = if has_passed {
        TestCaseStatus::success()
    } else {
        not_passed(NonSuccessKind::Error, "inconclusive", "the search is inconclusive", summary)
    };
    let mut suite = TestSuite::new(clean(name));
    add_case(&mut suite, "search", status);
    suite.set_system_out(clean(summary));
    let mut report = quick_junit::Report::new("firedrill");
    report.add_test_suite(suite);
    to_xml(&report)
}

fn to_xml(report: &quick_junit::Report) -> io::Result<String> {
    let xml = report.to_string().map_err(io::Error::other)?;
    // Scripts that copy a quoted command from the file know the same reference as in the HTML report.
    Ok(sanitise(&xml.replace("&apos;", "&#39;")).to_string())
}

/// Prepares a user's text for quick-junit, which would drop tabs and other control characters without a trace.
fn clean(text: &str) -> String {
    text.chars().map(|c| if c == '\t' { ' ' } else { visible(c) }).collect()
}

/// Returns the status of a test case that did not pass. `cause` becomes the attribute `type`.
fn not_passed(kind: NonSuccessKind, cause: &str, message: &str, text: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_type(cause).set_message(clean(message)).set_description(clean(text));
    status
}

fn add_case(suite: &mut TestSuite, name: &str, status: TestCaseStatus) {
    let mut case = TestCase::new(clean(name), status);
    case.set_classname(format!("scenarios.{}", suite.name.replace('/', ".")));
    suite.add_test_case(case);
}

fn suite(result: &ScenarioResult) -> TestSuite {
    let s = &result.summary;
    let name = match s.backend.as_str() {
        "" | "kernel" => s.name.clone(),
        backend => format!("{}@{backend}", s.name),
    };
    let mut suite = TestSuite::new(clean(&name));
    suite.time = s.cpu_seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    properties(s, &mut suite);
    if let Some(risk) = s.acceptance_in_words()
        && s.is_accepted()
    {
        let mut skipped = TestCaseStatus::skipped();
        skipped.set_message(clean(&risk));
        for met in s.expectations.iter().filter(|it| it.verdict == Judgement::Ok) {
            add_case(&mut suite, &met.expect.text, TestCaseStatus::success());
        }
        for unmet in s.unmet() {
            add_case(&mut suite, unmet, skipped.clone());
        }
        return suite;
    }
    let failures = &s.failures[..s.failures.len().min(SEED_CASES_MAX)];
    let unmet = || s.expectations.iter().filter(|e| e.verdict != Judgement::Ok);
    for expectation in &s.expectations {
        let mut own: Vec<_> = failures.iter().filter(|failure| is_broken_in(expectation, failure)).collect();
        if own.is_empty() {
            own.extend(failures.first());
        }
        add_case(&mut suite, &expectation.expect.text, status(expectation, &own));
    }
    let is_other = |failure: &&FailureLine| !unmet().any(|expectation| is_broken_in(expectation, failure));
    let others: Vec<&FailureLine> = failures.iter().filter(is_other).collect();
    if let Some(first) = others.first() {
        let message = format!("{} (seed {})", first.what, first.seed);
        let text = seeds(&others, &message);
        add_case(&mut suite, "every run", not_passed(NonSuccessKind::Failure, "run", &message, &text));
    }
    if s.verdict != Verdict::Ok && suite.failures + suite.errors == 0 {
        add_case(&mut suite, "verdict", unexplained(s));
    }
    let cut = s.failures_total.saturating_sub(s.failures.len().min(SEED_CASES_MAX) as u64);
    if cut > 0 {
        suite.set_system_out(format!("{} more failing seeds are not listed.", count(cut)));
    }
    suite
}

fn properties(s: &ScenarioSummary, suite: &mut TestSuite) {
    let mut add = |name: &str, value: &str| {
        suite.add_property((name, clean(value).as_str()));
    };
    add("backend", &s.backend);
    add("system", &s.system);
    add("runs", &s.runs.to_string());
    add("inert", &s.inert.to_string());
    add("sim_seconds", &number(s.sim_seconds));
    add("trace_hash", &s.trace_hash);
    add("rto p50", &percentile(s.recovery(), "p50"));
    add(&format!("rto {}", percentile_label(99, s.recovery().samples)), &percentile(s.recovery(), "p99"));
}

/// Whether this is one of the expectations that the run broke, which its line names by their texts or metrics.
fn is_broken_in(expectation: &ExpectationResult, failure: &FailureLine) -> bool {
    let mut broken = failure.what.split("; ").filter(|what| !what.is_empty());
    broken.any(|what| expectation.expect.text.starts_with(what))
}

fn status(e: &ExpectationResult, broken_in: &[&FailureLine]) -> TestCaseStatus {
    let message = if e.text.is_empty() {
        format!("measured {}", measured(&e.expect, e.measured))
    } else {
        e.text.clone()
    };
    let text = seeds(broken_in, &message);
    match e.verdict {
        Judgement::Ok => TestCaseStatus::success(),
        Judgement::Broken => not_passed(NonSuccessKind::Failure, "expectation", &message, &text),
        Judgement::Inconclusive => not_passed(NonSuccessKind::Error, "inconclusive", &message, &text),
    }
}

/// How to see what is wrong. The command to repeat the first run comes first and bare, so that a reader, or a script, copies the
/// line.
fn seeds(failures: &[&FailureLine], message: &str) -> String {
    let Some((first, others)) = failures.split_first() else { return message.to_owned() };
    let seen = first.first_seen.iter().map(|seen| format!("first seen: {seen}"));
    let steps =
        seen.chain(first.shrink().map(|shrink| format!("shrink: {shrink}"))).map(|line| printable(&line));
    let capsule = first.capsule.iter().map(|capsule| format!("reproducer: {}", printable(capsule)));
    let other = |failure: &&FailureLine| {
        let capsule = failure.capsule.as_ref().map_or(String::new(), |capsule| format!("   # {capsule}"));
        format!("also: {}{}", printable(&failure.replay), printable(&capsule))
    };
    let lines = [printable(&first.replay), message.to_owned()].into_iter();
    lines.chain(steps).chain(capsule).chain(others.iter().map(other)).collect::<Vec<_>>().join("\n")
}

/// A verdict that no expectation and no seed explains (inert faults, two hashes for one seed) must not look green.
fn unexplained(s: &ScenarioSummary) -> TestCaseStatus {
    let message = format!("{} (exit {})", s.phrase(), s.exit);
    let text = s.notes.iter().map(|n| printable(n)).collect::<Vec<_>>().join("\n");
    match s.verdict {
        Verdict::Inconclusive => not_passed(NonSuccessKind::Error, "inconclusive", &message, &text),
        Verdict::Ok
        | Verdict::Regressed
        | Verdict::TargetMissed
        | Verdict::Stuck
        | Verdict::Safety
        | Verdict::CanaryMissed
        | Verdict::Nondeterministic => not_passed(NonSuccessKind::Failure, s.verdict.word(), &message, &text),
    }
}

/// The campaign did not end well although every scenario did: nothing selected, interrupted, or something untested.
fn stopped(campaign: &Campaign) -> TestSuite {
    let mut suite = TestSuite::new("campaign");
    let message = format!("the test run ended with exit code {}", campaign.exit());
    let compared = campaign.comparison.as_ref().map_or(String::new(), |c| c.lines().join("\n"));
    let gaps = String::from_iter(campaign.cover.gaps.iter().map(|gap| format!("{gap}\n")));
    let text = format!("{message}\n{gaps}{compared}");
    add_case(&mut suite, "campaign", not_passed(NonSuccessKind::Error, "campaign", &message, &text));
    suite
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::Seed;
    use crate::sample;

    fn xml(campaign: &Campaign) -> String {
        let mut out = Vec::new();
        Junit.write(campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn an_inconclusive_search_is_an_error_with_its_summary() {
        assert!(
            of_search("store", true, "200 runs")
                .unwrap()
                .contains(r#"tests="1" skipped="0" failures="0" errors="0""#)
        );
        let xml = of_search("store", false, "never <reached>").unwrap();
        assert!(xml.contains(r#"errors="1""#) && xml.contains("never &lt;reached&gt;"), "{xml}");
    }

    #[test]
    fn the_replay_command_comes_first_in_the_failure_text() {
        let text = xml(&sample::campaign());
        let at = text.find(" type=\"expectation").expect("an expectation is broken");
        let body = &text[at..][text[at..].find('>').unwrap() + 1..];
        assert!(body.starts_with("firedrill replay "), "{body}");
    }

    #[test]
    fn other_seeds_give_the_same_cases() {
        let mut campaign = sample::campaign();
        let names = |campaign: &Campaign| -> Vec<String> {
            let text = xml(campaign);
            let cases = text.lines().filter(|line| line.contains("<testcase "));
            cases.map(|line| line.trim_end_matches(['/', '>']).to_owned()).collect()
        };
        let before = names(&campaign);
        let failures = &mut campaign.scenarios[1].summary.failures;
        assert!(failures.len() > 1 && before.len() > 5, "{before:?}");
        failures.truncate(1);
        failures[0].seed = Seed(99);
        assert_eq!(names(&campaign), before);
    }

    #[test]
    fn at_most_fifty_seeds_are_listed_and_the_rest_is_counted() {
        let mut campaign = sample::campaign();
        let summary = &mut campaign.scenarios[0].summary;
        summary.verdict = Verdict::Safety;
        let failure =
            |i| FailureLine { seed: Seed(i), replay: format!("replay {i}"), ..FailureLine::default() };
        summary.failures = (0..80).map(failure).collect();
        summary.failures_total = 200;
        let text = xml(&campaign);
        let first = &text[..text.find("</testsuite>").unwrap()];
        assert_eq!(first.matches("also: replay ").count(), SEED_CASES_MAX - 1);
        assert!(first.contains("150 more failing seeds"));
    }

    #[test]
    fn a_bad_exit_code_is_never_green() {
        let mut campaign = Campaign { exit: Some(9), ..Campaign::default() };
        assert!(xml(&campaign).contains("errors=\"1\""));
        campaign.exit = None;
        let mut result = ScenarioResult::default();
        result.summary.verdict = Verdict::Nondeterministic;
        campaign.scenarios.push(result);
        assert!(xml(&campaign).contains("failures=\"1\""));
    }

    #[test]
    fn a_name_cannot_act_as_a_command_in_a_ci_log() {
        let mut campaign = sample::campaign();
        campaign.scenarios[0].summary.name = "a\n::error ##[x]".into();
        let text = xml(&campaign);
        assert!(text.contains(":error ##&#91;x]") && !text.contains("##["), "{text}");
        assert!(!text.lines().any(|line| line.trim_start().starts_with("::")), "{text}");
    }

    #[test]
    fn control_characters_do_not_reach_the_file() {
        let mut campaign = sample::campaign();
        campaign.scenarios[0].summary.name = "a<b>\u{1}&\"'\u{1b}".into();
        let text = xml(&campaign);
        assert!(text.contains("a&lt;b&gt;\u{fffd}&amp;&quot;&#39;\u{fffd}"));
        assert!(!text.chars().any(|c| c.is_control() && c != '\n'));
    }
}
