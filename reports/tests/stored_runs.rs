//! Explains and summarises the records of real servers that `checkers/tests/rule/runs` stores, and compares the words with `snapshots/`.
//! To accept an intended change, run `INSTA_UPDATE=always cargo test-crate firedrill-reports` and review the diff.

mod drills;

use firedrill_checkers::expect::{self, Verdict as Judgement};
use firedrill_checkers::judge::{self, StoryFact, Terms};
use firedrill_checkers::meter::MeterOptions;
use firedrill_checkers::record::{Records, SimTime};
use firedrill_reports::Report;
use firedrill_reports::clues::{Knowledge, clues};
use firedrill_reports::markdown::Markdown;
use firedrill_reports::result::cause::{Cause, ClueKind, Symptom};
use firedrill_reports::result::cover::{AdvisedChange, ChangedLine};
use firedrill_reports::result::{Campaign, RunLine, ScenarioResult, Seed, Verdict};
use firedrill_reports::screen::{Options, Screen};
use firedrill_reports::summarise::summarise;
use firedrill_reports::text::Style;
use insta::assert_snapshot;
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::io::Read;
use std::path::Path;
use std::sync::LazyLock;

#[derive(Deserialize)]
struct StoredRun {
    name: String,
    deadline: SimTime,
    resolution: Option<SimTime>,
    interval: SimTime,
    evidence: Vec<StoryFact>,
    /// The checkers' own tests compare the stored verdicts, so only the keys matter here.
    expectations: BTreeMap<String, IgnoredAny>,
    records: Records,
}

impl StoredRun {
    fn read(path: &Path) -> StoredRun {
        let mut json = Vec::new();
        let file = std::fs::File::open(path).expect("a stored run");
        flate2::read::GzDecoder::new(file).read_to_end(&mut json).expect("a compressed file");
        serde_json::from_slice(&json).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    }

    fn terms(&self) -> Terms {
        let meter = MeterOptions {
            deadline: self.deadline,
            resolution: self.resolution,
            regular_interval: self.resolution.and(Some(self.interval)),
            ..MeterOptions::default()
        };
        let expectations =
            self.expectations.keys().map(|text| text.parse().expect("a valid expectation")).collect();
        Terms { meter, expectations, evidence: self.evidence.clone(), appends: true, ..Terms::default() }
    }

    /// The server profiles belong to a crate above this one, so the log lines that they explain give no clues here.
    fn line(&self) -> RunLine {
        let records = &self.records;
        let measurement = judge::measure(records, &self.terms(), |survivors| {
            judge::linearizability(records, &survivors, 1_000_000)
        });
        RunLine {
            scenario: self.name.clone(),
            seed: Seed(1),
            backend: "binary".to_owned(),
            inert: measurement.inert(),
            clues: clues(records, &measurement, &Knowledge::default()),
            measurement,
            ..RunLine::default()
        }
    }

    /// Returns the result of a drill that consists of this run.
    fn result(&self) -> ScenarioResult {
        let line = self.line();
        let mut judged = Vec::new();
        let mut symptoms = Vec::new();
        for text in self.expectations.keys() {
            let expectation = expect::parse(text).expect("a valid expectation");
            let judgement = expectation.judge(std::slice::from_ref(&line.measurement));
            if judgement.verdict == Judgement::Broken {
                symptoms.extend(Symptom::of(text));
            }
            judged.push((expectation, judgement));
        }
        let mut summary = summarise(std::slice::from_ref(&line));
        summary.take_expectations(&judged);
        if !line.measurement.missing_evidence.is_empty() {
            summary.unproven.clone_from(&line.measurement.missing_evidence);
            summary.worsen(Verdict::Inconclusive);
        }
        if !symptoms.is_empty() {
            summary.cause = Some(Cause::of(line.seed, &line.clues, &symptoms));
        }
        ScenarioResult { summary, lines: vec![line], stored: Vec::new() }
    }
}

static RUNS: LazyLock<Vec<StoredRun>> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../checkers/tests/rule/runs");
    let files = std::fs::read_dir(folder).expect("a folder of runs");
    let paths = BTreeSet::from_iter(files.map(|entry| entry.expect("a file").path()));
    assert!(!paths.is_empty(), "the folder has no runs");
    paths.iter().map(|path| StoredRun::read(path)).collect()
});

static RESULTS: LazyLock<Vec<ScenarioResult>> =
    LazyLock::new(|| RUNS.iter().map(StoredRun::result).collect());

fn screen(scenarios: &[ScenarioResult]) -> String {
    let campaign = Campaign { scenarios: scenarios.to_vec(), ..Campaign::default() };
    let mut out = Vec::new();
    Screen { style: Style::Plain, width: 140, next: None }.write(&campaign, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn real_runs_keep_their_clues_and_causes() {
    let mut text = String::new();
    for ScenarioResult { summary, lines, .. } in RESULTS.iter() {
        writeln!(text, "{}: {}", summary.name, summary.verdict.phrase()).unwrap();
        for clue in &lines[0].clues {
            writeln!(text, "  {} {:?}: {}", clue.kind, clue.explains, clue.sentence()).unwrap();
        }
        if let Some(cause) = &summary.cause {
            writeln!(text, "  cause of {:?}: {}", cause.symptoms, cause.sentences().join(" ")).unwrap();
        }
    }
    assert_snapshot!("causes", text);
}

#[test]
fn every_clue_of_a_real_run_has_a_known_kind() {
    for clue in RESULTS.iter().flat_map(|result| &result.lines[0].clues) {
        assert_ne!(clue.clue_kind(), ClueKind::Other, "{clue:?}");
    }
}

#[test]
fn each_real_run_keeps_its_description() {
    let screens = Vec::from_iter(RESULTS.chunks(1).map(screen));
    assert_snapshot!("each_run", screens.join("\n"));
}

/// Applications have a table of their own, so they are summarised apart from the databases.
#[test]
fn real_runs_keep_their_summaries() {
    let (applications, databases): (Vec<_>, Vec<_>) =
        RESULTS.iter().cloned().partition(|result| result.summary.application.is_some());
    assert_snapshot!("databases", screen(&databases));
    // Up to four drills are described one by one, so a database fills the table up.
    assert_snapshot!("applications", screen(&[&applications[..], &databases[..1]].concat()));
}

/// Returns the stored runs with these names as the drills of one deployment.
fn drills(names: &[&str]) -> Campaign {
    let named =
        |name: &&str| RESULTS.iter().find(|it| it.summary.name == *name).expect("it is stored").clone();
    let mut campaign = Campaign { scenarios: names.iter().map(named).collect(), ..Campaign::default() };
    campaign.cover.are_drills = true;
    campaign
}

/// Adds a change with safe steps and a diff, which fits this drill.
fn suggest(campaign: &mut Campaign, drill: &str, setting: &str) {
    let line = ChangedLine {
        file: "compose.yaml".to_owned(),
        line: 19,
        before: "command: redis-server".to_owned(),
        after: format!("command: redis-server --{setting}"),
    };
    let mut change = AdvisedChange::new(&format!("Set `{setting}`."), "Writes then take longer.", Vec::new());
    change.requires = format!("A node that restarts with `{setting}` must have been prepared for it.");
    change.rollout_source = "the server's documentation".to_owned();
    change.lines = vec![line];
    change.fits = vec![drill.to_owned()];
    campaign.cover.candidates.push(change);
}

/// Returns the screen at this width, or without one the text of a log.
fn screen_of_drills(campaign: &Campaign, width: Option<usize>) -> String {
    let options =
        Options { is_log: width.is_none(), files: "report   out/report.html\n", ..Options::default() };
    screen_with(campaign, width.unwrap_or(100), &options)
}

/// Returns the text of `-v` in a log.
fn details_of_drills(campaign: &Campaign) -> String {
    screen_with(campaign, 100, &Options { is_log: true, is_verbose: true, ..Options::default() })
}

fn screen_with(campaign: &Campaign, width: usize, options: &Options<'_>) -> String {
    let mut out = Vec::new();
    let screen = Screen { style: Style::Plain, width, next: None };
    let verdict = screen.write_up_to_verdict(campaign, options, &mut out).unwrap();
    String::from_utf8(out).unwrap() + &verdict.text(Style::Plain)
}

fn two_failures() -> Campaign {
    let mut campaign = drills(&["example-process-killed", "example-long-cut"]);
    suggest(&mut campaign, "example-process-killed", "appendonly yes");
    suggest(&mut campaign, "example-long-cut", "min-replicas-to-write 1");
    campaign
}

#[test]
fn drills_keep_their_screens() {
    assert_snapshot!("two_drills_at_80", screen_of_drills(&two_failures(), Some(80)));
    assert_snapshot!("two_drills_in_a_log", details_of_drills(&two_failures()));
    let names = RESULTS.iter().map(|it| it.summary.name.as_str());
    let example = drills(&Vec::from_iter(names.filter(|name| name.starts_with("example-"))));
    assert_snapshot!("all_drills_at_120", screen_of_drills(&example, Some(120)));
    let applications = RESULTS.iter().filter(|it| it.summary.application.is_some());
    let applications = drills(&Vec::from_iter(applications.map(|it| it.summary.name.as_str())));
    assert_snapshot!("drills_of_applications_at_80", screen_of_drills(&applications, Some(80)));
}

fn markdown(campaign: &Campaign) -> String {
    let mut out = Vec::new();
    Markdown.write(campaign, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn the_report_of_drills_names_each_problem() {
    let report = markdown(&two_failures());
    assert_snapshot!("report_of_two_drills", report.split("### Results against").next().unwrap());
}

#[test]
fn damage_that_a_scenario_requires_is_as_expected_and_meets_no_objective() {
    let mut result = drills(&["example-long-cut"]).scenarios.remove(0);
    let runs = [result.lines[0].measurement.clone()];
    let expectations = ["rpo.writes_min >= 1", "split_brain.grade == 4", "not linearizable"];
    let judged =
        expectations.map(|text| expect::parse(text).unwrap()).map(|it| (it.clone(), it.judge(&runs)));
    result.summary = summarise(&result.lines);
    result.summary.take_expectations(&judged);
    let report = markdown(&Campaign { scenarios: vec![result], ..Campaign::default() });
    assert!(report.contains("| Recovery | • not judged | no RTO | 6.4 s "), "{report}");
    assert_eq!(report.matches("| • as expected | damage intended |").count(), 3, "{report}");
}

#[test]
fn every_real_run_fits_80_columns_as_a_drill() {
    let names = Vec::from_iter(RESULTS.iter().map(|it| it.summary.name.as_str()));
    for name in names {
        let text = screen_of_drills(&drills(&[name]), Some(80));
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        assert!(!text.contains("scenario"), "{text}");
    }
}

#[test]
fn the_details_give_every_change_its_safe_steps() {
    let mut campaign = two_failures();
    suggest(&mut campaign, "example-long-cut", "timeout 1");
    let text = details_of_drills(&campaign);
    for change in &campaign.cover.candidates {
        assert!(text.contains(&change.change) && text.contains(&change.requires), "{text}");
    }
    assert!(text.contains("\n         + command: redis-server --appendonly yes\n"), "{text}");
}

#[test]
fn a_figure_is_met_only_with_evidence_and_an_objective_of_the_users() {
    let recovery = |campaign: &Campaign| {
        let text = details_of_drills(campaign);
        let line = text.lines().rfind(|line| line.starts_with("  recovery ")).expect("it is one of the four");
        Vec::from_iter(line.split_whitespace().skip(1)).join(" ")
    };
    let sound = drills(&["example-frozen", "example-machine-lost"]);
    assert!(recovery(&sound).starts_with("met RTO "), "{}", recovery(&sound));

    let mut unproven = sound.clone();
    unproven.scenarios[0].summary.worsen(Verdict::Inconclusive);
    assert!(recovery(&unproven).starts_with("unproven RTO "), "{}", recovery(&unproven));

    let mut by_default = sound.clone();
    for ScenarioResult { summary, .. } in &sound.scenarios {
        let limits =
            summary.expectations.iter().map(|it| it.expect.text.clone()).filter(|it| it.starts_with("rto"));
        by_default.cover.proposed.insert(summary.name.clone(), limits.collect());
    }
    assert!(recovery(&by_default).starts_with("not judged no RTO "), "{}", recovery(&by_default));
}
