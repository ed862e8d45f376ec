//! Judges the records of real servers, which `.ci/store_runs.py` has stored in `runs` with the results of their commands.

use super::harm::assert_no_improvement;
use super::{figures, measure, naive};
use firedrill_checkers::expect::{self, ExitClass, Verdict};
use firedrill_checkers::judge::{StoryFact, Terms};
use firedrill_checkers::measure::account::{Ending, ErasureKind};
use firedrill_checkers::measure::{LeftOut, Measurement};
use firedrill_checkers::meter::MeterOptions;
use firedrill_checkers::record::{Records, SimTime};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

#[derive(Deserialize)]
struct StoredRun {
    name: String,
    deadline: SimTime,
    resolution: Option<SimTime>,
    interval: SimTime,
    evidence: Vec<StoryFact>,
    /// The verdict that the command gave for each expectation, and its figure.
    expectations: BTreeMap<String, (Verdict, Option<f64>)>,
    missing_evidence: Vec<String>,
    records: Records,
}

impl StoredRun {
    fn read(path: &Path) -> StoredRun {
        let mut json = Vec::new();
        let file = std::fs::File::open(path).expect("a stored run");
        flate2::read::GzDecoder::new(file).read_to_end(&mut json).expect("a compressed file");
        serde_json::from_slice(&json).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    }

    /// Returns the limit on the longest outage in microseconds.
    fn rto(&self) -> Option<u64> {
        let limit = self
            .expectations
            .keys()
            .find(|text| text.starts_with("rto.longest") || text.starts_with("application.outage"))?;
        Some(expect::parse(limit).expect("a valid expectation").bound as u64 * 1_000)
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
}

/// `FIREDRILL_RUNS` names another folder of such runs, such as all those of one command.
static RUNS: LazyLock<Vec<(StoredRun, Measurement)>> = LazyLock::new(|| {
    let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/rule/runs");
    let folder = std::env::var_os("FIREDRILL_RUNS").map_or(own, PathBuf::from);
    let files =
        std::fs::read_dir(folder).expect("a folder of runs").map(|entry| entry.expect("a file").path());
    let judged = |path: PathBuf| {
        let run = StoredRun::read(&path);
        let measured = measure(&run.records, &run.terms());
        (run, measured)
    };
    let runs = Vec::from_iter(BTreeSet::from_iter(files).into_iter().map(judged));
    assert!(!runs.is_empty(), "the folder has no runs");
    runs
});

#[test]
fn the_second_implementation_agrees_on_real_runs() {
    for (run, measured) in RUNS.iter() {
        assert_eq!(figures(measured), naive::figures(&run.records, run.rto()), "{}", run.name);
    }
}

#[test]
fn real_runs_keep_their_verdicts_and_figures() {
    let mut differences = Vec::new();
    for (run, measured) in RUNS.iter() {
        for (text, stored) in &run.expectations {
            let judged =
                expect::parse(text).expect("a valid expectation").judge(std::slice::from_ref(measured));
            let now = (judged.verdict, judged.measured);
            if now != *stored {
                differences.push(format!("{}: {text}: {stored:?} is now {now:?}", run.name));
            }
        }
        assert_eq!(measured.missing_evidence, run.missing_evidence, "{}", run.name);
    }
    assert!(differences.is_empty(), "{differences:#?}");
}

fn measured(name: &str) -> &'static Measurement {
    &RUNS.iter().find(|(run, _)| run.name == name).expect("a stored run").1
}

#[test]
fn writes_that_a_later_fault_erased_are_a_loss_and_no_outage() {
    let account = &measured("example-restart-after-failover").account;
    let outages =
        Vec::from_iter(account.outages.iter().map(|outage| (outage.fault, outage.counted_ms < 10_000.0)));
    assert_eq!(outages, [(Some(0), true), (Some(1), true)]);
    assert!(account.outages[0].phases.detect > Some(5_000.0));
    let [loss] = &account.losses[..] else { panic!("{:?}", account.losses) };
    assert_eq!((loss.fault, loss.ending, loss.is_everything), (Some(1), Ending::Recovered, true));
}

#[test]
fn an_isolated_primary_without_fencing_loses_writes_as_long_as_the_fault_lasts() {
    let account = &measured("example-long-cut").account;
    let [loss] = &account.losses[..] else { panic!("{:?}", account.losses) };
    let [split_brain] = &account.split_brains[..] else { panic!("{:?}", account.split_brains) };
    let erasure = loss.erased_by.as_ref().expect("a failover");
    assert_eq!((loss.ending, erasure.kind), (Ending::WithFault, ErasureKind::Promotion));
    assert_eq!([loss.acknowledged_by.as_ref(), Some(&erasure.node)], split_brain.nodes.each_ref().map(Some));
    assert_eq!(measured("valkey-long-cut").account.losses[0].ending, Ending::Recovered);
}

#[test]
fn an_outage_that_ends_with_its_fault_meets_no_objective() {
    let run = std::slice::from_ref(measured("fenced-partial-cut-replicas"));
    for limit in ["rto.longest <= 1h", "rto.longest.max <= 1h", "rto.longest.p50 <= 1h"] {
        let judged = expect::parse(limit).expect("a valid expectation").judge(run);
        assert_eq!((judged.verdict, judged.lasts_with_fault), (Verdict::Broken, true), "{limit}");
    }
}

#[test]
fn the_stored_runs_have_every_kind_of_verdict() {
    let mut classes = Vec::new();
    let mut broken = BTreeSet::new();
    let mut left_out = BTreeSet::new();
    for (run, measured) in RUNS.iter() {
        let expectations =
            run.expectations.keys().map(|text| expect::parse(text).expect("a valid expectation"));
        let own = Vec::from_iter(expectations.filter_map(|it| Some((it.broken_by(measured)?, it))));
        classes.extend(own.iter().map(|(class, _)| Some(*class)).chain(own.is_empty().then_some(None)));
        broken.extend(own.iter().map(|(_, expectation)| expectation.subject.name().to_owned()));
        let of_application = measured.application.as_ref().and_then(|application| application.outage);
        left_out
            .extend([measured.rto.longest, of_application].into_iter().filter_map(|outage| outage?.left_out));
    }
    for class in [None, Some(ExitClass::Safety), Some(ExitClass::Target), Some(ExitClass::NoProgress)] {
        assert!(classes.contains(&class), "no run has the class {class:?}");
    }
    for metric in
        ["rto.longest", "rpo.longest", "rpo.writes", "split_brain.lost_writes", "application.outage"]
    {
        assert!(broken.contains(metric), "no run breaks {metric}");
    }
    for reason in [LeftOut::NoMajority, LeftOut::NoCurrentCopy, LeftOut::OnlyDatabase, LeftOut::Dns] {
        assert!(left_out.contains(&reason), "no run has {reason:?}");
    }
    assert!(RUNS.iter().any(|(_, measured)| measured.reads.unwritten > 0));
    assert!(RUNS.iter().any(|(_, measured)| measured.inert() || !measured.missing_evidence.is_empty()));
}

#[test]
fn added_harm_never_improves_a_real_run() {
    let mut worse = [0, 0];
    for (at, (run, _)) in (0..).zip(RUNS.iter()) {
        // The runs share the sixths of their lengths among them.
        let sixth = run.records.end.0 / 6;
        let period = SimTime(at % 6 * sixth)..SimTime((at % 6 + 1) * sixth);
        let [by_outage, by_loss] = assert_no_improvement(&run.records, &run.terms(), period);
        worse[0] += usize::from(by_outage);
        worse[1] += usize::from(by_loss);
    }
    assert!(worse.iter().all(|runs| 4 * runs > RUNS.len()), "the harm had hardly any effect: {worse:?}");
}
