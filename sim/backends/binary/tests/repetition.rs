//! A seed is a run.

use crate::stage::{Stage, compiled, program};
use firedrill_binary::Deployment;
use firedrill_simulator::world::{Action, Degradation, FaultId, HostIndex};
use std::collections::BTreeSet;

fn run(seed: u64) -> (String, Vec<String>) {
    let file = compiled("odd", &[]);
    let mut stage = Stage::new(vec![program(&file, &["differ"]), program(&file, &["differ"])], seed);
    assert_eq!(stage.finish().problems(), "");
    (stage.digest(), stage.lines())
}

#[test]
fn a_seed_gives_the_same_run_a_hundred_times_on_several_threads() {
    let runs: BTreeSet<_> = std::thread::scope(|scope| {
        let threads = [(); 4].map(|()| scope.spawn(|| (0..25).map(|_| run(7)).collect::<Vec<_>>()));
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    assert_eq!(runs.len(), 1, "{runs:#?}");
}

#[test]
fn seeds_differ_in_their_random_numbers_and_in_the_order_of_threads() {
    let runs: Vec<_> = (1..=12).map(run).collect();
    let orders: BTreeSet<_> = runs.iter().map(|(_, lines)| &lines[0]).collect();
    assert_eq!(runs.iter().map(|(digest, _)| digest).collect::<BTreeSet<_>>().len(), runs.len());
    assert!(orders.len() > 3, "{orders:?}");
}

#[test]
fn the_fast_path_changes_nothing_in_a_stream_under_loss_and_cuts() {
    let file = compiled("streams", &[]);
    let a = HostIndex(0);
    let b = HostIndex(1);
    for seed in 1..=4 {
        let [fast, slow] = [false, true].map(|without_fast_path| {
            let programs = vec![program(&file, &[]), program(&file, &["10.1.0.0"])];
            let mut stage =
                Stage::with(programs, seed, Deployment { without_fast_path, ..Deployment::default() });
            let lossy = Degradation { loss_ppm: 50_000, ..Degradation::default() };
            stage.until(500).act(1, Action::Degrade(vec![(a, b), (b, a)], lossy));
            stage.until(1_000).act(2, Action::Block(vec![(a, b)])).until(3_000).undo(2);
            assert_eq!(stage.finish().lines(), ["done"]);
            assert!(stage.world.effects(FaultId(1)) > 0 && stage.world.effects(FaultId(2)) > 0);
            assert_eq!(stage.world.report().usage.fast_calls == 0, without_fast_path);
            stage.digest()
        });
        assert_eq!(fast, slow, "seed {seed}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_busy_loop_that_counts_ends_the_first_run_and_the_next_one_gets_past_it_repeatably() {
    let programs = || vec![program(&compiled("odd", &[]), &["count"])];
    let mut first = Stage::new(programs(), 1);
    let problems = first.finish().problems();
    assert!(problems.contains("at /opt/test/program+0x") && problems.contains(" in `main`"), "{problems}");
    let found = first.world.report().known_loop.unwrap();
    let again = |known_loops| {
        let mut stage = Stage::with(programs(), 1, Deployment { known_loops, ..Deployment::default() });
        assert_eq!((stage.finish().problems(), stage.lines()), (String::new(), vec!["done".to_owned()]));
        assert_eq!(stage.world.report().slept_in.len(), 1);
        stage.digest()
    };
    assert_eq!(again(vec![found]), again(Vec::new()), "a later run needs no restart, and is the same");
    // The loop ends by itself here, so knowing it must change nothing.
    let mut bounded = Stage::new(vec![program(&compiled("odd", &[]), &["count", "1000"])], 1);
    assert_eq!((bounded.finish().lines().len(), bounded.world.report().slept_in.len()), (1, 0));
}

#[test]
fn a_spinning_thread_lets_the_others_run_in_the_same_way_whether_or_not_its_place_is_known() {
    for case in ["spin", "pause", "wrap", "relock", "neighbours", "atomic"] {
        let run = || {
            let mut stage = Stage::new(vec![program(&compiled("odd", &["-O2"]), &[case])], 1);
            assert_eq!(stage.finish().lines(), ["done"], "{case}: {}", stage.problems());
            let deviations = stage.world.report().deviations;
            assert!(deviations.iter().any(|it| it.name.contains("waits in a loop")), "{case}");
            stage.digest()
        };
        assert_eq!(run(), run(), "{case}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_long_computation_is_no_error_even_if_it_only_counts() {
    let mut stage = Stage::new(vec![program(&compiled("odd", &[]), &["compute", "3000000000"])], 1);
    assert_eq!(stage.finish().lines(), ["done"], "{}", stage.problems());
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_fast_path_changes_nothing_in_wakes_polls_and_naps() {
    for seed in 1..=6 {
        let [fast, slow] = [false, true].map(|without_fast_path| {
            let programs = vec![program(&compiled("runtime", &[]), &[])];
            let mut stage =
                Stage::with(programs, seed, Deployment { without_fast_path, ..Deployment::default() });
            assert_eq!(stage.finish().lines(), ["done"]);
            (stage.digest(), stage.world.report().usage.stops)
        });
        assert_eq!(fast.0, slow.0, "seed {seed}");
        assert!(4 * fast.1 < 3 * slow.1, "seed {seed}: {} of {} stops are left", fast.1, slow.1);
    }
}

#[test]
fn the_fast_path_answers_each_group_of_frequent_calls() {
    let file = compiled("frequent", &[]);
    // Each group has 1,000 turns. A pipe is offered for one byte at a time, so a part of its calls must stop.
    let mut groups = vec![("seek", 300), ("interest", 300), ("byte", 300), ("futex", 300), ("text", 1_200)];
    if cfg!(target_arch = "x86_64") {
        groups.extend([("own file", 1_200), ("new epoll", 1_200), ("children", 300), ("usage", 300)]);
    }
    for (group, least) in groups {
        let mut stage = Stage::new(vec![program(&file, &[group])], 1);
        assert_eq!(stage.finish().lines(), ["done"]);
        let answered = stage.world.report().usage.fast_calls;
        assert!(answered > least, "{group}: {answered}");
    }
}
