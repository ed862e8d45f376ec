//! What real programs notice of faults of disks, clocks and names. `sim/tests/conformance/mod.rs` covers links and processes.

use crate::stage::{Stage, compiled, program};
use firedrill_binary::Command;
use firedrill_checkers::record::NodeIndex;
use firedrill_simulator::world::{Action, ClockFault, Data, DiskFault, FaultId, HostIndex, LookUpTrouble};
use std::collections::BTreeSet;
use std::time::Duration;

const NODE: NodeIndex = NodeIndex(0);
const HOST: HostIndex = HostIndex(0);

fn stage(arguments: &[&str], seed: u64) -> Stage {
    let file = compiled("odd", &[]);
    Stage::new(vec![program(&file, arguments), program(&file, &["idle"])], seed)
}

/// What the program finds in its journal after this end and this start.
fn journal_after(end: Action, data: Data, seed: u64) -> String {
    let mut stage = stage(&["journal", "aBcd"], seed);
    stage
        .until(5_000)
        .act(1, end)
        .act(1, Action::Start { node: NODE, data })
        .until(5_500)
        .lines()
        .pop()
        .unwrap()
}

#[test]
fn a_crash_keeps_all_writes_and_a_power_loss_keeps_the_synced_ones_and_some_more() {
    assert_eq!(journal_after(Action::Kill(NODE), Data::Kept, 1), "text 'aBcd'");
    assert_eq!(journal_after(Action::Kill(NODE), Data::Wiped, 1), "text ''");
    let found: BTreeSet<String> =
        (1..=20).map(|seed| journal_after(Action::LoseHost(HOST), Data::Kept, seed)).collect();
    assert_eq!(Vec::from_iter(found), ["text 'aB'", "text 'aBc'", "text 'aBcd'"]);
}

#[test]
fn a_power_loss_may_take_back_stores_through_a_mapping_unless_they_were_synced() {
    let found = |seed| {
        let mut stage = stage(&["mapped"], seed);
        stage
            .until(2_000)
            .act(1, Action::LoseHost(HOST))
            .act(1, Action::Start { node: NODE, data: Data::Kept });
        stage.until(2_500).lines().pop().unwrap()
    };
    assert_eq!(Vec::from_iter((1..=12).map(found).collect::<BTreeSet<_>>()), ["text 'A.'", "text 'Ab'"]);
}

#[test]
fn a_disk_is_slow_stuck_failing_or_full_until_it_heals() {
    let first_two = |kind| {
        let mut stage = stage(&["journal", "AB"], 1);
        stage.until(500).act(1, Action::Disk(NODE, kind)).until(1_900).undo(1).until(9_000);
        assert!(stage.world.effects(FaultId(1)) > 0);
        (stage.said[1].0 / 100, stage.said[1].1.clone(), stage.said[2].1.clone())
    };
    let expected = |tenths, first: &str| (tenths, first.to_owned(), "B 0".to_owned());
    assert_eq!(first_two(DiskFault::Slow(Duration::from_millis(500))), expected(15, "A 0"));
    assert_eq!(first_two(DiskFault::Stuck), expected(19, "A 0"));
    assert_eq!(first_two(DiskFault::Fail { once: false }), expected(10, "A 5"));
    assert_eq!(first_two(DiskFault::Full), expected(10, "A 28"));
}

#[test]
fn a_jump_moves_the_wall_clock_and_drift_and_suspension_move_both_clocks() {
    let first_reading = |action| {
        let mut stage = stage(&["clocks"], 1);
        stage.until(100).act(1, action).until(15_100).undo(1).until(40_000);
        (stage.said[0].0 / 1_000, stage.said[0].1.clone())
    };
    assert_eq!(first_reading(Action::Clock(HOST, ClockFault::Jump(-30_000_000))), (10, "10 -20".to_owned()));
    assert_eq!(first_reading(Action::Clock(HOST, ClockFault::Drift(1_000_000))), (5, "10 10".to_owned()));
    assert_eq!(first_reading(Action::Suspend(HOST)), (25, "10 10".to_owned()));
    assert_eq!(first_reading(Action::Pause { node: NODE, hold_outputs: false }), (15, "15 15".to_owned()));
}

#[test]
fn the_resolver_of_the_c_library_meets_slow_failing_and_silent_name_servers() {
    let second_answer = |trouble| {
        let mut stage = stage(&["look-up", "node-1"], 1);
        stage.until(1_000).act(1, Action::LookUps(HOST, trouble)).until(35_000);
        assert_eq!((stage.said[0].1.as_str(), stage.problems().as_str()), ("10.1.0.1", ""));
        (stage.said[1].0 / 1_000, stage.said[1].1.clone())
    };
    assert_eq!(second_answer(LookUpTrouble::Slow(Duration::from_secs(3))), (23, "10.1.0.1".to_owned()));
    assert_eq!(second_answer(LookUpTrouble::Failing), (20, "try again".to_owned()));
    assert_eq!(second_answer(LookUpTrouble::Silent), (30, "try again".to_owned()));
    assert_eq!(stage(&["look-up", "nobody"], 1).until(1_000).lines(), ["unknown"]);
}

#[test]
fn set_up_prepares_the_disk_and_a_wiped_disk_is_prepared_again() {
    let mut prepared = program(&compiled("odd", &[]), &["journal", "x"]);
    prepared.set_up.push(Command::new(["sh", "-c", "printf prepared > journal"]));
    let mut stage = Stage::new(vec![prepared], 1);
    stage
        .until(100)
        .act(1, Action::Kill(NODE))
        .act(1, Action::Start { node: NODE, data: Data::Wiped })
        .until(200);
    assert_eq!(stage.lines(), ["text 'prepared'"; 2]);
}

#[test]
fn a_hook_runs_before_sigterm_and_a_program_that_ends_by_itself_is_restarted() {
    let mut hooked = program(&compiled("odd", &[]), &["idle"]);
    hooked.pre_stop = Some(Command::new(["sh", "-c", "sleep 2; echo hook"]));
    let mut stage = Stage::new(vec![hooked], 1);
    stage.until(1_000).act(1, Action::Terminate(NODE)).finish();
    assert_eq!((stage.when("hook") / 100, stage.world.now().0 / 100_000), (30, 30));
    assert!(stage.world.report().crashes.is_empty());

    let mut failing = program(&compiled("odd", &[]), &["refuse"]);
    failing.restart_after = Some(Duration::from_secs(1));
    let crashes = Stage::new(vec![failing], 1).until(2_500).world.report().crashes;
    assert_eq!((crashes.len(), &crashes[0].last_lines[..]), (3, &["bad option in line 3".to_owned()][..]));
}
