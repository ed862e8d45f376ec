//! Tests that runs which share a common prefix give the same results as runs that are executed separately.

use firedrill_checkers::record::SimTime;
use firedrill_engine::run::{Branch, Continuation, Detail, Outcome, beginning, run, run_alike};
use firedrill_engine::scenario::Scenario;
use firedrill_search::explore::set_text;

/// One of each system.
const NAMES: [&str; 5] = [
    "sentinel/primary-crash",
    "cluster/primary-killed",
    "memgraph/main-killed",
    "raft/leader-killed",
    "agent/primary-crash-sync",
];

fn scenario(name: &str) -> Scenario {
    let path = std::path::Path::new(firedrill_gallery::BUILT_IN).join(format!("{name}.json"));
    firedrill_engine::scenario::load(&path).expect("it is in the gallery").scenario
}

/// All of them, and as many as there are ways.
fn together(ways: &[Continuation<'_>], seed: u64) -> Vec<Outcome> {
    let mut made = Vec::new();
    run_alike(ways, seed, &Detail::default(), &mut |outcome| {
        made.push(outcome);
        true
    });
    assert_eq!(made.len(), ways.len());
    made
}

fn assert_equal(a: &Outcome, b: &Outcome, what: &str) {
    assert_eq!(a.trace, b.trace, "{what}");
    assert!(a.records == b.records, "{what}: the records differ");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn runs_that_share_their_beginning_are_those_made_alone() {
    for name in NAMES {
        let as_it_is = scenario(name);
        let restart = |time| {
            let place = format!("faults[0].{}.restart_after", as_it_is.faults[0].kind());
            set_text(&as_it_is, &place, time).expect("it fits").scenario
        };
        let variants = [as_it_is.clone(), restart("2s")];
        assert!(variants.iter().all(|other| beginning(other) == beginning(&as_it_is)), "{name}");
        let ways = variants.each_ref().map(|scenario| Continuation { scenario, branch: None });
        let made = together(&ways, 3);
        assert!(made[0].trace != made[1].trace, "{name}: the fault makes no difference");
        for (scenario, made) in variants.iter().zip(&made) {
            assert_equal(made, &run(scenario, 3, &Detail::default()), name);
        }
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn continuations_from_copies_are_those_of_whole_runs() {
    for name in NAMES {
        let scenario = scenario(name);
        // During the failover, with a node down that comes back in the continuation.
        let at = SimTime(24_000_000);
        let branches = [(7, false), (8, true)].map(|(seed, heals)| Branch { at, seed, heals });
        let ways = branches.map(|branch| Continuation { scenario: &scenario, branch: Some(branch) });
        for (branch, made) in branches.into_iter().zip(together(&ways, 3)) {
            let alone = Detail { branch: Some(branch), ..Detail::default() };
            assert_equal(&made, &run(&scenario, 3, &alone), name);
        }
    }
}

#[test]
fn a_run_is_the_same_if_nobody_reads_its_digest() {
    let scenario = scenario("sentinel/primary-crash");
    let read = run(&scenario, 3, &Detail::default());
    let unread = run(&scenario, 3, &Detail { no_digest: true, ..Detail::default() });
    assert!(read.records == unread.records);
    assert_eq!((unread.trace.digest, unread.trace.events), (0, read.trace.events));
}

#[test]
fn scenarios_that_differ_before_their_faults_do_not_begin_alike() {
    let crash = scenario("sentinel/primary-crash");
    let other = |place: &str, value| beginning(&set_text(&crash, place, value).expect("it fits").scenario);
    for (place, value) in [
        ("system.sentinel.down-after-milliseconds", "3s"),
        ("faults[0].crash.at", "20s..31s"),
        ("duration", "74s"),
        ("probe.every", "40ms"),
    ] {
        assert_ne!(other(place, value), beginning(&crash), "{place}");
    }
}

/// While the text of any event is kept, the kernel takes none of its short cuts for messages.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn short_cuts_of_the_kernel_change_no_run() {
    for name in NAMES.into_iter().chain(["sentinel/one-way-cut", "sentinel/primary-frozen"]) {
        let scenario = scenario(name);
        let the_long_way = run(&scenario, 2, &Detail { events: 0..1, ..Detail::default() });
        assert_equal(&run(&scenario, 2, &Detail::default()), &the_long_way, name);
    }
}
