//! A run from a snapshot is the run from its beginning.

use crate::stage::{StageIn, compiled, parts, program};
use firedrill_binary::{Branching, Deployment, Monitor, Program, Query, Snapshots};
use firedrill_checkers::record::NodeIndex;
use firedrill_simulator::world::{Action, HostIndex};
use std::time::Duration;

/// A run that leaves its start after this many microseconds.
fn branch(
    snapshots: &mut Snapshots,
    programs: Vec<Program>,
    (seed, at): (u64, u64),
    shares: bool,
) -> StageIn<'_> {
    let (layout, settings, deployment) = parts(programs, 1, Deployment::default());
    let branching = Branching {
        seed,
        at: Duration::from_micros(at),
        deployment: shares.then(String::new),
        bytes_max: u64::MAX,
        ..Branching::default()
    };
    StageIn::of(snapshots.start(layout, &settings, None, deployment, &branching).unwrap())
}

fn copied(arguments: &[&str]) -> Vec<Program> {
    let ready = Monitor {
        query: Query::Log,
        every: Duration::from_secs(1),
        read: Box::new(|_, line| line.starts_with("thread")),
    };
    vec![Program { ready: Some(ready), ..program(&compiled("copied", &[]), arguments) }]
}

#[test]
fn copies_keep_threads_and_mappings_and_do_not_see_each_other() {
    let mut snapshots = Snapshots::default();
    let mut digests = std::collections::BTreeSet::new();
    for seed in 1..=20 {
        let mut copy = branch(&mut snapshots, copied(&[]), (seed, 1_200_000), true);
        copy.finish();
        for line in ["counts 8 8 8 8 8 8 8 8, wiped 0", "thread 2: 8 signals on its stack, mode 2", "done"] {
            copy.when(line);
        }
        assert_eq!(copy.world.report().is_from_snapshot, seed > 1);
        assert_eq!(
            copy.digest(),
            branch(&mut Snapshots::default(), copied(&[]), (seed, 1_200_000), false).finish().digest()
        );
        let mut random: Vec<String> =
            copy.lines().into_iter().filter(|line| line.starts_with("random")).collect();
        assert!(digests.insert(random[7].clone()), "the seeds must differ");
        random.sort();
        assert!(random.windows(2).all(|pair| pair[0] != pair[1]), "{random:?}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_programs_that_test_each_call_can_be_copied_at_any_moment() {
    let names = [
        "files",
        "descriptors",
        "threads",
        "signals",
        "processes",
        "jobs",
        "unix",
        "inet",
        "storage",
        "services",
        "runtime",
    ];
    for (name, mut snapshots) in names.map(|name| (name, Snapshots::default())) {
        let programs = || vec![program(&compiled(name, &[]), &[])];
        let said = branch(&mut snapshots, programs(), (1, 0), true).finish().said.clone();
        for (millis, _) in said.iter().step_by(said.len().div_ceil(5)) {
            let point = (*millis, millis * 1_000 + 300);
            let expected = branch(&mut Snapshots::default(), programs(), point, false).finish().digest();
            for _ in 0..2 {
                assert_eq!(
                    branch(&mut snapshots, programs(), point, true).finish().digest(),
                    expected,
                    "{name} at {millis} ms"
                );
            }
        }
    }
}

#[test]
fn a_program_that_is_starting_from_a_loaded_copy_can_be_copied() {
    let programs = || vec![program(&compiled("linked", &[]), &[])];
    let mut snapshots = Snapshots::default();
    let mut first = branch(&mut snapshots, programs(), (1, 0), true);
    // The next start has a copy, which no longer fits the libraries.
    let point = (2, first.finish().when("one that was missing") * 1_000 + 999);
    drop(first);
    let expected = branch(&mut Snapshots::default(), programs(), point, false).finish().digest();
    for _ in 0..2 {
        assert_eq!(branch(&mut snapshots, programs(), point, true).finish().digest(), expected);
    }
}

#[test]
fn runs_that_differ_late_share_all_before_and_memory_stays_bounded() {
    let run = |snapshots: &mut Snapshots, (at, seed): (u64, u64), shares: bool| {
        let mut stage = branch(snapshots, copied(&[]), (1, 0), shares);
        stage.until(500).act(1, Action::Pause { node: NodeIndex(0), hold_outputs: false }).until(600).undo(1);
        stage.until(at).world.reseed(seed);
        stage.until(7_200).act(2, Action::LoseHost(HostIndex(0))).finish();
        ((stage.digest(), stage.said.clone()), stage.world.report().usage.stops)
    };
    let mut snapshots = Snapshots::default();
    let mut first_size = None;
    for at in [6_800, 2_900, 5_100, 6_800, 100] {
        for seed in 1..=4 {
            let copy = run(&mut snapshots, (at, seed), true);
            let whole = run(&mut Snapshots::default(), (at, seed), false);
            assert_eq!(copy.0, whole.0, "seed {seed} from {at} ms");
            assert!(at != 6_800 || seed < 3 || 5 * copy.1 < whole.1, "{} of {} stops", copy.1, whole.1);
            assert!(snapshots.bytes() < 4 * *first_size.get_or_insert(snapshots.bytes()));
        }
    }
}

#[test]
fn a_group_of_drills_keeps_its_snapshots_only_until_another_first_fault() {
    let mut snapshots = Snapshots::default();
    let mut run = |hold_outputs: bool, shares_first_fault: bool| {
        let (layout, settings, deployment) = parts(copied(&[]), 1, Deployment::default());
        let branching = Branching {
            deployment: Some(String::new()),
            bytes_max: u64::MAX,
            shares_first_fault,
            ..Branching::default()
        };
        let mut stage =
            StageIn::of(snapshots.start(layout, &settings, None, deployment, &branching).unwrap());
        stage.until(500).act(1, Action::Pause { node: NodeIndex(0), hold_outputs }).until(900).undo(1);
        stage.finish();
        drop(stage);
        snapshots.bytes()
    };
    let of_group = run(false, true);
    assert_eq!(run(false, false), of_group);
    assert!(run(true, false) + 4_096 < of_group);
}

#[test]
fn a_program_that_cannot_be_copied_runs_from_its_beginning_and_says_so() {
    let mut snapshots = Snapshots::default();
    for seed in 1..=2 {
        let mut stage = branch(&mut snapshots, copied(&["private"]), (seed, 0), true);
        stage.finish().when("done");
        let report = stage.world.report();
        assert!(!report.is_from_snapshot && report.not_copied.unwrap().contains("private mapping"));
    }
}
