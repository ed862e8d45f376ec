//! A program notices the holds of its threads only as time, and a run repeats them.

use crate::stage::{Stage, StageIn, compiled, parts, program};
use firedrill_binary::{Branching, Deployment, Snapshots};
use firedrill_checkers::record::NodeIndex;
use firedrill_checkers::record::holds::Hold;
use firedrill_simulator::world::{Action, DelayPoint, FaultId, PlannedHold, ThreadDelays};
use std::collections::BTreeSet;

const RESULTS: [&str; 6] = ["sum 1000300, signals 10", "fork 5", "exec 7", "killed 9", "fault", "flag 2"];

fn delays(points: &[DelayPoint]) -> ThreadDelays {
    ThreadDelays {
        fault: 0,
        node: NodeIndex(0),
        seed: 1,
        points: points.to_vec(),
        chance_ppm: 300_000,
        sites_ppm: 1_000_000,
        threads_ppm: 1_000_000,
        longest_micros: 5_000,
        only: None,
    }
}

fn everywhere() -> ThreadDelays {
    delays(&[DelayPoint::Syscall, DelayPoint::Lock])
}

fn delay(stage: &mut StageIn<'_>, delays: ThreadDelays) {
    stage.until(50).act(1, Action::DelayThreads(NodeIndex(0), Box::new(delays)));
}

fn stage() -> Stage {
    Stage::new(vec![program(&compiled("held", &[]), &[])], 1)
}

fn finished(delays: ThreadDelays) -> Stage {
    let mut stage = stage();
    delay(&mut stage, delays);
    stage.finish();
    stage
}

#[test]
fn a_program_gets_the_same_results_later_and_named_holds_repeat_the_run() {
    let drawn = finished(everywhere());
    assert_eq!((drawn.lines(), drawn.problems()), (RESULTS.map(String::from).into(), String::new()));
    let holds = drawn.world.report().holds;
    let kinds = BTreeSet::from_iter(holds.iter().map(|it| (it.is_at_lock(), it.is_after)));
    assert_eq!(kinds.len(), 4);
    assert!(holds.iter().any(|it| it.function.is_some()));
    assert_eq!(drawn.world.effects(FaultId(1)), holds.iter().filter(|it| it.began.is_some()).count() as u64);

    let planned = |it: &Hold| PlannedHold {
        point: it.point.clone(),
        from: it.from,
        skip: it.skip,
        is_after: it.is_after,
        micros: it.micros,
    };
    let named = finished(ThreadDelays { only: Some(holds.iter().map(planned).collect()), ..everywhere() });
    assert_eq!((named.world.report().holds, &named.said), (holds, &drawn.said));
}

#[test]
fn points_at_which_no_thread_is_held_change_no_time() {
    let watched = finished(ThreadDelays { only: Some(Vec::new()), ..everywhere() });
    assert_eq!(watched.said, stage().finish().said);
    assert_eq!(watched.world.effects(FaultId(1)), 0);
}

#[test]
fn the_end_of_the_fault_releases_its_threads_and_removes_its_breakpoints() {
    let mut stage = stage();
    let always =
        ThreadDelays { chance_ppm: 1_000_000, longest_micros: 1 << 50, ..delays(&[DelayPoint::Lock]) };
    delay(&mut stage, always);
    assert!(stage.until(5_000).said.is_empty());
    let effects = stage.undo(1).world.effects(FaultId(1));
    assert_eq!(stage.until(6_000).lines(), RESULTS);
    assert!(effects > 0 && stage.world.effects(FaultId(1)) == effects);
}

#[test]
fn the_point_write_holds_only_calls_that_change_files() {
    let mut stage = Stage::new(vec![program(&compiled("odd", &[]), &["journal", "AB"])], 1);
    delay(&mut stage, ThreadDelays { chance_ppm: 1_000_000, ..delays(&[DelayPoint::Write]) });
    let points = Vec::from_iter(stage.until(9_000).world.report().holds.into_iter().map(|it| it.point));
    assert_eq!(points, ["write", "fsync", "write", "fsync"]);
}

#[test]
fn a_snapshot_keeps_held_threads_and_breakpoints() {
    let run = |snapshots: &mut Snapshots, heals_at: u64| {
        let programs = vec![program(&compiled("held", &[]), &[])];
        let (layout, settings, deployment) = parts(programs, 1, Deployment::default());
        let branching =
            Branching { deployment: Some(String::new()), bytes_max: u64::MAX, ..Branching::default() };
        let mut stage =
            StageIn::of(snapshots.start(layout, &settings, None, deployment, &branching).unwrap());
        delay(&mut stage, everywhere());
        stage.until(130).until(heals_at).undo(1).finish();
        (stage.digest(), stage.world.report().holds)
    };
    let mut shared = Snapshots::default();
    let [.., last] = [140, 150, 160].map(|heals_at| run(&mut shared, heals_at));
    assert_eq!(last, run(&mut Snapshots::default(), 160));
}
