//! Generates campaigns, and checks each figure and claim of the first page and of the terminal against their runs. The expected values
//! come from the plain numbers below, without the code that summarises runs.

#[path = "../../checkers/tests/generated/rng.rs"]
#[expect(dead_code, reason = "the checkers use the rest")]
mod rng;

use firedrill_checkers::expect::parse;
use firedrill_checkers::measure::{Measurement, Span};
use firedrill_reports::Report;
use firedrill_reports::html::Html;
use firedrill_reports::markdown::Markdown;
use firedrill_reports::result::{Campaign, RunLine, ScenarioResult, Seed, Verdict};
use firedrill_reports::screen::Screen;
use firedrill_reports::summarise::summarise;
use firedrill_reports::text::Style;
use rng::Rng;

const FAULTS: [(&str, &str); 3] =
    [("crash", "a killed process"), ("cut", "a network partition"), ("host_crash", "power loss")];

/// All times are whole seconds, so that rounding cannot hide a difference.
struct Run {
    outage: u64,
    never_recovers: bool,
    no_answer: u64,
    /// The time of the lost writes, or `None` if the final state is unknown.
    lost: Option<u64>,
    split: u64,
    has_effect: bool,
}

struct Drill {
    name: String,
    fault: usize,
    is_control: bool,
    runs: Vec<Run>,
}

struct Case {
    drills: Vec<Drill>,
    /// The user's objectives. Without one, the drills have Firedrill's limits.
    rto: Option<u64>,
    rpo: Option<u64>,
}

const DEFAULT_RTO: u64 = 41;
const DEFAULT_WRITES: u64 = 207;

fn generated(seed: u64) -> Case {
    let rng = &mut Rng::new(seed);
    let run = |rng: &mut Rng| {
        let outage = 1 + rng.below(60);
        let never_recovers = rng.percent(6);
        let lost = if rng.percent(25) { 1 + rng.below(90) } else { 0 };
        Run {
            outage,
            never_recovers,
            no_answer: 1 + rng.below(outage),
            lost: (!rng.percent(6)).then_some(lost),
            split: if rng.percent(12) { 1 + rng.below(50) } else { 0 },
            has_effect: !rng.percent(10),
        }
    };
    let drills = (0..1 + rng.below(7)).map(|at| Drill {
        name: format!("drill-{}", char::from(b'a' + at as u8)),
        fault: rng.below(3) as usize,
        is_control: at > 0 && rng.percent(20),
        runs: (0..1 + rng.below(3)).map(|_| run(rng)).collect(),
    });
    let drills = drills.collect();
    Case {
        drills,
        rto: rng.percent(60).then(|| 10 + rng.below(50)),
        rpo: rng.percent(50).then(|| 1 + rng.below(60)),
    }
}

fn measurement(run: &Run) -> Measurement {
    let span = |seconds: u64, censored| Some(Span { ms: seconds as f64 * 1e3, censored });
    let mut m = Measurement {
        faults: 1,
        faults_effective: run.has_effect.into(),
        probes_apart: true,
        ..Measurement::default()
    };
    m.rto.first = span(run.outage, run.never_recovers);
    m.rto.outage = true;
    m.stuck = run.never_recovers;
    // Clients can be answered by a stale primary although the outage never ends.
    m.clients.no_answer = span(run.no_answer, false);
    m.load.operations = 100;
    m.load.ok = 90;
    m.failover.count = 1;
    m.rpo.writes = run.lost.map(|seconds| 3 * seconds);
    m.rpo.span_ms = run.lost.map(|seconds| seconds as f64 * 1e3);
    m.split_brain.ms = run.split as f64 * 1e3;
    m.split_brain.grade = if run.split > 0 { 3 } else { 0 };
    m
}

fn campaign(case: &Case) -> Campaign {
    let mut campaign = Campaign::default();
    let recovery = format!("rto.max <= {}s", case.rto.unwrap_or(DEFAULT_RTO));
    let loss = case
        .rpo
        .map_or(format!("rpo.writes_max <= {DEFAULT_WRITES}"), |rpo| format!("rpo.span_max <= {rpo}s"));
    for drill in &case.drills {
        let line = |(run, seed): (&Run, u64)| RunLine {
            scenario: drill.name.clone(),
            seed: Seed(seed),
            inert: !run.has_effect,
            measurement: measurement(run),
            ..RunLine::default()
        };
        let lines: Vec<RunLine> = drill.runs.iter().zip(1..).map(line).collect();
        let measured: Vec<Measurement> = lines.iter().map(|line| line.measurement.clone()).collect();
        let expect = if drill.is_control { vec!["rpo.writes_min >= 1"] } else { vec![&*recovery, &*loss] };
        let parsed = expect.into_iter().map(|text| parse(text).unwrap());
        let mut summary = summarise(&lines);
        summary.take_expectations(&Vec::from_iter(parsed.map(|it| (it.clone(), it.judge(&measured)))));
        if summary.inert > 0 {
            summary.unproven.push("a fault had no effect".to_owned());
            summary.worsen(Verdict::Inconclusive);
        }
        let proposed =
            [(case.rto, &recovery), (case.rpo, &loss)].into_iter().filter(|(given, _)| given.is_none());
        campaign.cover.proposed.insert(drill.name.clone(), proposed.map(|(_, text)| text.clone()).collect());
        campaign
            .cover
            .faults
            .get_or_insert_default()
            .insert(drill.name.clone(), vec![FAULTS[drill.fault].0.to_owned()]);
        campaign.scenarios.push(ScenarioResult { summary, lines, stored: Vec::new() });
    }
    campaign
}

fn rendered(report: &dyn Report, campaign: &Campaign) -> String {
    let mut out = Vec::new();
    report.write(campaign, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn without_tags(html: &str) -> String {
    let texts = html.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    words(&texts.collect::<Vec<_>>().join(" ").replace("&nbsp;", " "))
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split(start).nth(1).and_then(|rest| rest.split(end).next()).unwrap_or_default()
}

impl Case {
    /// Each run of the deployment itself, with the name of its drill.
    fn runs(&self) -> impl Iterator<Item = (&str, &Run)> + Clone {
        let own = self.drills.iter().filter(|drill| !drill.is_control);
        own.flat_map(|drill| drill.runs.iter().map(|run| (drill.name.as_str(), run)))
    }

    /// Checks that the text has the sentence for one of the runs with the largest value.
    fn claims_largest(
        &self,
        text: &str,
        value: impl Fn(&Run) -> Option<u64>,
        sentence: impl Fn(&str, u64) -> String,
    ) -> bool {
        let Some(most) = self.runs().filter_map(|(_, run)| value(run)).max() else { return false };
        let mut worst = self.runs().filter(|(_, run)| value(run) == Some(most));
        assert!(
            worst.any(|(name, _)| text.contains(&sentence(name, most))),
            "expected `{}` in: {text}",
            sentence("…", most)
        );
        true
    }

    fn check_findings(&self, text: &str) {
        let is_open = self.claims_largest(
            text,
            |run| (run.has_effect && run.never_recovers).then_some(run.outage),
            |name, seconds| format!("a run of {name} ended, so its outage lasts at least {seconds}.0 s"),
        );
        assert!(!is_open || !text.contains("at most") && !text.contains("longest recovery"), "{text}");
        if !is_open {
            let sentence = |name: &str, seconds| {
                format!("The longest recovery took {seconds}.0 s, in the scenario {name}.")
            };
            assert_eq!(
                self.claims_largest(text, |run| run.has_effect.then_some(run.outage), sentence),
                text.contains("longest recovery")
            );
        }
        let sentence = |name: &str, seconds| {
            format!("largest data loss was {seconds}.0 s ({} writes), in the scenario {name}.", 3 * seconds)
        };
        let has_loss = self.claims_largest(text, |run| run.lost.filter(|seconds| *seconds > 0), sentence);
        let is_known = self.runs().all(|(_, run)| run.lost.is_some());
        assert_eq!(text.contains("No acknowledged write was lost"), !has_loss && is_known, "{text}");
        assert_eq!(text.contains("could not be measured"), !is_known, "{text}");
        let sentence =
            |name: &str, seconds| format!("(split-brain) for {seconds}.0 s in the scenario {name}.");
        let has_split = self.claims_largest(text, |run| (run.split > 0).then_some(run.split), sentence);
        let has_evidence = self.runs().any(|(_, run)| run.has_effect);
        assert_eq!(text.contains("never two primaries"), !has_split && has_evidence, "{text}");
        assert_eq!(text.contains("No RTO"), self.rto.is_none(), "{text}");
        assert_eq!(text.contains("RPO was given"), self.rpo.is_none(), "{text}");
    }

    /// A card has the worst value of any run, and is green only if every run has shown that it meets the user's objective.
    fn check_cards(&self, opening: &str) {
        let cards = Vec::from_iter(opening.split("<div class=\"key ").skip(1).map(without_tags));
        let [recovery, loss, split_brain, _] = &cards[..] else { panic!("{cards:?}") };
        let effective = || self.runs().map(|(_, run)| run).filter(|run| run.has_effect);
        let has_evidence = self.runs().all(|(_, run)| run.has_effect);
        let slowest = effective().map(|run| (run.never_recovers, run.outage)).max();
        let expected = match slowest {
            Some((true, _)) => "At least".to_owned(),
            Some((false, seconds)) => format!(" {seconds}.0 s"),
            None => "Not measured".to_owned(),
        };
        // A drill that ends without a recovery comes first, even if its fault had no effect and so gave no time.
        if self.runs().any(|(_, run)| run.never_recovers && !run.has_effect) {
            assert!(recovery.contains('✖') && !recovery.contains("Not measured"), "{recovery}");
        } else {
            assert!(recovery.contains(&expected), "expected `{expected}` in: {recovery}");
        }
        let is_in_time = self.rto.is_some_and(|rto| slowest <= Some((false, rto)));
        // A drill with an open outage or an unknown loss can be inconclusive, and then proves neither figure.
        let is_complete = self.runs().all(|(_, run)| !run.never_recovers && run.lost.is_some());
        let check_colour = |card: &str, is_met: bool| {
            let is_green = card.contains('✔');
            assert!(is_green == (is_met && has_evidence) || !is_green && !is_complete, "{card}");
        };
        check_colour(recovery, is_in_time);

        let is_kept = |rpo| self.runs().all(|(_, run)| run.lost.is_some_and(|lost| lost <= rpo));
        check_colour(loss, self.rpo.is_some_and(is_kept));
        if has_evidence && let Some(lost @ 1..) = self.runs().filter_map(|(_, run)| run.lost).max() {
            assert!(loss.contains(&format!(" {lost}.0 s {} writes", 3 * lost)), "{lost}: {loss}");
        }
        let has_split = self.runs().any(|(_, run)| run.split > 0);
        assert_eq!(split_brain.contains("Two primaries"), has_split, "{split_brain}");
    }

    fn check_row(&self, drill: &Drill, row: &str, has_passed: bool) {
        let text = without_tags(row);
        let effective = || drill.runs.iter().filter(|run| run.has_effect);
        match effective().map(|run| (run.never_recovers, run.outage)).max() {
            Some((true, _)) => assert!(text.contains("at least"), "{text}"),
            Some((false, seconds)) => {
                assert!(text.contains(&format!(" {seconds}.0 s")) && !text.contains("at least"), "{text}")
            }
            None => assert!(text.contains("not measured"), "{text}"),
        }
        let lost = drill.runs.iter().filter_map(|run| run.lost).max();
        let expected = lost.map_or("not measured".to_owned(), |it| {
            if it == 0 { "none".to_owned() } else { format!("{it}.0 s ({} writes)", 3 * it) }
        });
        assert!(text.contains(&expected), "expected `{expected}` in: {text}");
        assert!(
            !text.contains("objective"),
            "all drills have the same objectives, which the heading states: {text}"
        );
        let is_in_time =
            self.rto.is_some_and(|rto| effective().all(|run| !run.never_recovers && run.outage <= rto));
        let is_kept = drill.runs.iter().all(|run| run.lost.is_some_and(|lost| lost <= self.rpo.unwrap_or(0)));
        let has_evidence = drill.runs.iter().all(|run| run.has_effect);
        assert_eq!(text.contains('✔'), is_in_time && is_kept && has_evidence && !drill.is_control, "{text}");
        assert!(has_passed || !text.to_lowercase().contains(" met"), "{text}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn every_figure_and_claim_of_the_summary_agrees_with_the_runs() {
    let mut seen = std::collections::BTreeSet::new();
    for seed in 1..=400 {
        let case = generated(seed);
        let campaign = campaign(&case);
        let page = rendered(&Html, &campaign);
        let page = page.split("<main").nth(1).and_then(|rest| rest.split("</main>").next()).unwrap();
        let opening = page.split("<h2>").next().unwrap();
        let in_words = between(page, "The worst figures in words", "</details>");
        let verdict = without_tags(between(opening, "<p class=\"result", "</p>"));
        let claims = without_tags(&format!("{opening}{in_words}"));
        case.check_findings(&claims);
        case.check_cards(opening);
        let markdown = rendered(&Markdown, &campaign);
        let in_words = between(&markdown, "a single server would show.", "###");
        case.check_findings(&format!("{}{in_words}", markdown.split("###").next().unwrap()));
        if case.drills.len() > 4 {
            let screen = rendered(&Screen { style: Style::Plain, width: 100, next: None }, &campaign);
            case.check_findings(&words(screen.split("\nsummary ").nth(1).unwrap()));
        }
        for (drill, result) in case.drills.iter().zip(&campaign.scenarios) {
            let row =
                page.split("<tr>").skip(1).find(|row| row.contains(&format!(">{}</a>", drill.name))).unwrap();
            case.check_row(drill, row.split("</tr>").next().unwrap(), result.summary.verdict == Verdict::Ok);
        }
        let heading = without_tags(
            page.split("<thead>").nth(1).and_then(|rest| rest.split("</thead>").next()).unwrap(),
        );
        let [rto, rpo] = [case.rto, case.rpo]
            .map(|given| given.map_or("none given".to_owned(), |seconds| format!("{seconds} s")));
        assert_eq!(
            heading,
            format!(
                "Failure Recovery time (RTO: {rto}) Data loss (RPO: {rpo}) Split-brain and consistency Verdict"
            )
        );
        let untested = page
            .split("No run has tested these failures")
            .nth(1)
            .and_then(|rest| rest.split('<').next())
            .unwrap();
        for (at, (_, name)) in FAULTS.into_iter().enumerate() {
            let is_tested = case
                .drills
                .iter()
                .any(|it| it.fault == at && !it.is_control && it.runs.iter().any(|run| run.has_effect));
            assert_eq!(untested.contains(name), !is_tested, "seed {seed}: {untested}");
        }
        let has_control = case.drills.iter().any(|drill| drill.is_control);
        assert_eq!(claims.contains("These figures leave out"), has_control, "{claims}");
        assert_eq!(
            verdict.contains("? Yes"),
            campaign.scenarios.iter().all(|it| it.summary.verdict == Verdict::Ok),
            "{verdict}"
        );
        assert!(!verdict.contains('✔') || case.rto.is_some(), "{verdict}");
        seen.extend(
            ["? Yes", "Inconclusive", "at least", "leave out", "No RPO", "never two"]
                .into_iter()
                .filter(|it| claims.contains(it)),
        );
    }
    assert_eq!(seen.len(), 6, "the campaigns cover every kind of claim: {seen:?}");
}
