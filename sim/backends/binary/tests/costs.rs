//! How long data takes to move in a run. `programs/costs.c` has the actions, and begins with them after one second.

use crate::stage::{Stage, compiled, program};
use firedrill_binary::Deployment;
use firedrill_binary::data::{CalculatedWork, Costs, Trigger};
use firedrill_checkers::record::data::WorkKind;

const MIB: u64 = 1 << 20;

/// The 64 marks of the program stand for 6,400 MiB.
fn with_sample() -> Costs {
    let programs = vec!["program".to_owned()];
    Costs { disk: 100 * MIB, link: 50 * MIB, weight: 100 * MIB, programs, ..Costs::default() }
}

/// Runs one node for each list of actions.
fn run(costs: Costs, nodes: &[&[&str]]) -> Stage {
    let set_costs: firedrill_binary::Watcher = Box::new(|startup| {
        assert!(startup.set_costs(costs));
        Ok(())
    });
    let programs = nodes.iter().map(|actions| program(&compiled("costs", &[]), actions)).collect();
    let mut stage =
        Stage::with(programs, 1, Deployment { watcher: Some(set_costs), ..Deployment::default() });
    assert_eq!(stage.finish().problems(), "");
    stage
}

/// The whole seconds of each recorded stretch of work.
fn work(stage: &Stage) -> Vec<(WorkKind, u64)> {
    let seconds = |ms: f64| (ms / 1e3).round() as u64;
    stage.world.report().data.work.iter().map(|work| (work.kind, seconds(work.ms()))).collect()
}

#[test]
fn plain_writes_take_the_time_of_the_disk() {
    let stage = run(Costs { disk: MIB, ..Costs::default() }, &[&["plain"]]);
    assert_eq!(stage.when("plain") / 100, 30, "2 MiB take two seconds");
    assert_eq!(work(&stage), []);
}

#[test]
fn a_server_in_memory_saves_and_loads_the_sample_as_slowly_as_the_declared_data() {
    let stage = run(Costs { load: Some(50 * MIB), ..with_sample() }, &[&["save", "load"]]);
    assert!((64_000..66_000).contains(&stage.when("save")), "{:?}", stage.said);
    let [save, load] = work(&stage)[..] else { panic!("{:?}", work(&stage)) };
    assert_eq!(save, (WorkKind::Save, 64));
    // The last read is free, because no later call shows that its marks were loaded.
    assert!(matches!(load, (WorkKind::Load, 120..=128)), "{load:?}");
}

#[test]
fn a_copy_between_nodes_has_the_pace_of_the_link() {
    let stage = run(with_sample(), &[&["save", "send"], &["receive"]]);
    // The sender exits as soon as it has handed over the last mark, which would take two more seconds.
    assert_eq!(work(&stage), [(WorkKind::Copy, 126)]);
}

#[test]
fn calculated_work_stops_the_thread_that_triggers_it() {
    let fork =
        CalculatedWork { kind: WorkKind::Fork, begins: Trigger::Forks, program: None, bytes: 30, rate: 10 };
    let stage = run(Costs { steps: vec![fork], ..with_sample() }, &[&["fork"]]);
    assert_eq!(stage.when("fork") / 1_000, 4);
    assert_eq!(work(&stage), [(WorkKind::Fork, 3)]);
}
