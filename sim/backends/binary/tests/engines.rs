//! Cuts the power under storage engines whose guarantees are known. They need the packages `libsqlite3-dev` and `liblmdb-dev`.

use crate::stage::{Stage, compiled, program};
use firedrill_binary::{Command, Deployment};
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::{Random, stream};
use firedrill_simulator::shared::disk::DiskMode;
use firedrill_simulator::world::{Action, Data, HostIndex};
use std::path::Path;

pub const MODES: [DiskMode; 2] = [DiskMode::Ext4, DiskMode::Strict];
pub const POWER_LOSSES: usize = 200;

/// Follows a program that prints `found N` at each start, and `committed N` after each transaction.
#[derive(Default)]
pub struct Promises {
    last: Option<u32>,
    starts: usize,
    commits: usize,
}

impl Promises {
    /// Takes the new lines from the stage, and returns the first crash, corruption or lost commit.
    pub fn check(&mut self, stage: &mut Stage) -> Option<String> {
        let report = stage.world.report();
        assert!(report.problems.is_empty(), "{}", report.problems.join("\n"));
        if let Some(crash) = report.crashes.first() {
            return Some(format!("{} with {:#?}", crash.exit, crash.last_lines));
        }
        for (_, line) in std::mem::take(&mut stage.said) {
            match line.split_once(' ').map(|(word, number)| (word, number.parse::<u32>())) {
                Some(("committed", Ok(number))) => {
                    self.last = Some(number);
                    self.commits += 1;
                }
                // The transaction that the power loss has interrupted may have survived.
                Some(("found", Ok(number)))
                    if self.last.is_none_or(|last| [last, last + 1].contains(&number)) =>
                {
                    self.last = Some(number);
                    self.starts += 1;
                }
                _ => return Some(format!("`{line}` with {} committed,", self.last.unwrap_or(0))),
            }
        }
        None
    }

    /// Makes sure that a run without an alarm has done enough to mean something, and says how much it has done.
    pub fn conclude(&self) -> String {
        let summary = format!("{} checked starts, {} commits", self.starts, self.commits);
        assert!(self.starts > POWER_LOSSES / 2 && self.commits > POWER_LOSSES / 2, "only {summary}");
        summary
    }
}

/// The first corruption or lost commit, if there is one.
fn first_alarm(settings: &str, disk_mode: DiskMode) -> Option<String> {
    for (header, package) in [("sqlite3.h", "libsqlite3-dev"), ("lmdb.h", "liblmdb-dev")] {
        assert!(Path::new("/usr/include").join(header).exists(), "this test needs the package `{package}`");
    }
    let mut engine = program(&compiled("engines", &["-lsqlite3", "-llmdb"]), &[settings]);
    engine.set_up.push(Command::new(["/opt/test/program", settings, "create"]));
    let mut stage = Stage::with(vec![engine], 1, Deployment { disk_mode, ..Deployment::default() });
    let mut random = stream(1, 0, 0, 0);
    let mut now = 0;
    let mut promises = Promises::default();
    for loss in 0..=POWER_LOSSES {
        // The last start has time to check what all power losses have left.
        now += if loss < POWER_LOSSES { random.between(15, 45) } else { 100 };
        if let Some(alarm) = promises.check(stage.until(now)) {
            return Some(format!("{alarm} after power loss {loss}"));
        }
        stage
            .act(1, Action::LoseHost(HostIndex(0)))
            .act(1, Action::Start { node: NodeIndex(0), data: Data::Kept });
    }
    println!("{settings} in {disk_mode:?}: {}", promises.conclude());
    None
}

#[test]
#[ignore = "it needs the development files of SQLite and LMDB"]
fn engines_with_safe_settings_lose_nothing() {
    let safe = [
        "pragma journal_mode = delete; pragma synchronous = extra",
        "pragma journal_mode = wal; pragma synchronous = full; pragma wal_autocheckpoint = 20",
        "lmdb",
        "lmdb writemap",
    ];
    for (settings, mode) in safe.into_iter().flat_map(|settings| MODES.map(|mode| (settings, mode))) {
        assert_eq!(first_alarm(settings, mode), None, "{settings} in {mode:?}");
    }
}

#[test]
#[ignore = "it needs the development files of SQLite and LMDB"]
fn engines_with_unsafe_settings_are_caught() {
    let unsafe_ones = [
        "pragma synchronous = off",
        // SQLite documents that only `extra` syncs the folder after the journal is removed.
        "pragma journal_mode = delete; pragma synchronous = full",
        "pragma journal_mode = wal; pragma synchronous = off",
        "lmdb nosync",
        "lmdb writemap nosync",
    ];
    for (settings, mode) in unsafe_ones.into_iter().flat_map(|settings| MODES.map(|mode| (settings, mode))) {
        let alarm =
            first_alarm(settings, mode).unwrap_or_else(|| panic!("{settings} in {mode:?} is not caught"));
        println!("{settings} in {mode:?}: {alarm}");
    }
}
