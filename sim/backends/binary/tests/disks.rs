//! What real programs find after a power loss, and what they notice of a harmed disk. `programs/power.c` has the cases.

use crate::stage::{Stage, compiled, program};
use firedrill_binary::Deployment;
use firedrill_checkers::record::NodeIndex;
use firedrill_simulator::shared::disk::DiskMode;
use firedrill_simulator::world::{Action, Data, DiskFault, FaultId, HostIndex};
use std::collections::BTreeSet;

const NODE: NodeIndex = NodeIndex(0);

fn stage(case: &str, seed: u64, deployment: Deployment) -> Stage {
    Stage::with(vec![program(&compiled("power", &[]), &[case])], seed, deployment)
}

/// Cuts the power at this time, and returns the first byte of each page of the file afterwards.
fn after_power_loss(stage: &mut Stage, millis: u64) -> String {
    stage
        .until(millis)
        .act(9, Action::LoseHost(HostIndex(0)))
        .act(9, Action::Start { node: NODE, data: Data::Kept });
    assert_eq!(stage.until(millis + 500).problems(), "");
    stage.lines().pop().unwrap()
}

fn outcomes_at(case: &str, disk_mode: DiskMode, millis: u64) -> Vec<String> {
    let outcome = |seed| {
        after_power_loss(&mut stage(case, seed, Deployment { disk_mode, ..Deployment::default() }), millis)
    };
    Vec::from_iter((1..=24).map(outcome).collect::<BTreeSet<_>>())
}

fn outcomes(case: &str) -> Vec<String> {
    outcomes_at(case, DiskMode::Ext4, 2_000)
}

/// The results of the calls of a program, without the calls.
fn results(stage: &Stage) -> Vec<String> {
    stage.lines().iter().map(|line| line.rsplit(") ").next().unwrap().to_owned()).collect()
}

/// A case whose disk is harmed from before it acts until 3 s.
fn harmed(case: &str, fault: DiskFault) -> Stage {
    let mut stage = stage(case, 1, Deployment::default());
    stage.until(500).act(1, Action::Disk(NODE, fault)).until(3_000).undo(1).until(4_000);
    assert!(stage.world.effects(FaultId(1)) > 0);
    stage
}

#[test]
fn overwritten_pages_survive_independently_until_they_are_old() {
    assert_eq!(outcomes("overwrite"), ["NN", "No", "oN", "oo"]);
    assert_eq!(outcomes_at("overwrite", DiskMode::Ext4, 45_000), ["NN"]);
}

#[test]
fn a_synchronous_write_and_a_written_range_cover_only_their_own_pages() {
    for case in ["dsync", "rwf-dsync", "range"] {
        assert_eq!(outcomes(case), ["NN", "oN"], "{case}");
    }
}

#[test]
fn a_direct_write_and_a_punched_hole_are_not_durable_without_a_sync() {
    assert_eq!(outcomes("direct"), ["No", "oo"]);
    assert_eq!(outcomes("punch"), ["_o", "oo"]);
}

#[test]
fn a_file_that_replaces_another_is_whole_and_a_rewritten_one_is_safe_only_once_closed() {
    assert_eq!(outcomes("replace"), ["NN", "oo"]);
    assert_eq!(outcomes("rewrite"), ["NN"]);
    assert_eq!(outcomes_at("rewrite-open", DiskMode::Ext4, 20_000), ["--", "N-"]);
}

#[test]
fn a_rename_is_durable_after_a_commit_of_the_journal() {
    assert_eq!(outcomes("rename-fdatasync"), ["NN", "oo"]);
    assert_eq!(outcomes("rename-fsync"), ["NN"]);
    assert_eq!(outcomes_at("rename", DiskMode::Ext4, 8_000), ["NN"]);
}

#[test]
fn the_strict_mode_keeps_a_rename_only_after_a_sync_of_its_folder_and_protects_no_content() {
    let strict = |case| outcomes_at(case, DiskMode::Strict, 60_000);
    assert_eq!(strict("rename-fsync"), ["NN", "oo"]);
    assert_eq!(strict("rename-folder"), ["NN"]);
    assert!(strict("replace").contains(&"--".to_owned()));
}

#[test]
fn stores_are_followed_through_mprotect_mremap_and_munmap() {
    assert_eq!(outcomes("mprotect"), ["No", "oo"]);
    assert_eq!(outcomes("mremap"), ["NN", "oN"]);
    assert_eq!(outcomes("munmap"), ["NN", "oN"]);
}

#[test]
fn stores_through_a_mapping_are_written_back_when_they_are_old() {
    let late = |case| outcomes_at(case, DiskMode::Ext4, 60_000);
    assert_eq!(late("store"), ["No"]);
    assert_eq!(late("store-then-wake"), ["No"]);
    assert_eq!(late("wake-then-store"), ["No", "oo"]);
}

#[test]
fn a_power_loss_leaves_the_same_without_the_fast_path() {
    for (case, seed) in [("overwrite", 1), ("replace", 2), ("mremap", 3), ("store-then-wake", 4)] {
        let [fast, slow] = [false, true].map(|without_fast_path| {
            let mut stage = stage(case, seed, Deployment { without_fast_path, ..Deployment::default() });
            (after_power_loss(&mut stage, 5_000), stage.digest())
        });
        assert_eq!(fast, slow);
    }
}

#[test]
fn a_failed_msync_loses_only_the_pages_that_are_not_changed_again() {
    let mut stage = harmed("msync-again", DiskFault::Fail { once: true });
    assert_eq!(results(&stage), ["fails with 5", "= 0"]);
    assert_eq!(after_power_loss(&mut stage, 60_000), "oa");
}

#[test]
fn a_failed_sync_is_reported_once_to_each_file_that_was_open() {
    let stage = harmed("openers", DiskFault::Fail { once: true });
    assert_eq!(results(&stage), ["fails with 5", "= 0", "fails with 5", "= 0"]);
}

#[test]
fn direct_and_synchronous_writes_wait_for_a_stuck_disk_and_fail_on_a_failing_one() {
    for (case, left) in [("write-direct", "text 'o'"), ("write-dsync", "text 'N'")] {
        let stuck = harmed(case, DiskFault::Stuck);
        assert_eq!((stuck.said[0].0 / 1_000, results(&stuck)[0].as_str()), (3, "= 4096"));
        assert_eq!(results(&harmed(case, DiskFault::Fail { once: false })), ["fails with 5", left]);
    }
}

#[test]
fn a_full_disk_refuses_only_new_blocks() {
    let full = "fails with 28";
    let expected = ["= 95", "= 4000", full, "= 0", full, full, "= 4096", "= 4096"];
    assert_eq!(results(&harmed("full", DiskFault::Full)), expected);
}

#[test]
fn unaligned_transfers_read_only_files_other_owners_and_other_devices_are_refused() {
    let mut stage = Stage::new(vec![program(&compiled("refusals", &[]), &[])], 1);
    let results = results(stage.finish());
    assert_eq!(results[0], "= 512");
    assert_eq!(results[1..], [22, 22, 22, 13, 13, 1, 18, 18].map(|errno| format!("fails with {errno}")));
}
