//! Cuts the power under storage engines whose guarantees are known. They need the packages `libsqlite3-dev` and `liblmdb-dev`.

use crate::stage::{Stage, compiled, program};
use firedrill_binary::{Command, Deployment};
use firedrill_checkers::record::NodeIndex;
use firedrill_protocols::contract::{Random, stream};
use firedrill_worlds::shared::disk::DiskMode;
use firedrill_worlds::world::{Action, Data, HostIndex};

const MODES: [DiskMode; 2] = [DiskMode::Ext4, DiskMode::Strict];
const POWER_LOSSES: usize = 200;

/// The first corruption or lost commit, if there is one.
fn first_alarm(settings: &str, disk_mode: DiskMode) -> Option<String> {
    let mut engine = program(&compiled("engines", &["-lsqlite3", "-llmdb"]), &[settings]);
    engine.set_up.push(Command::new(["/opt/test/program", settings, "create"]));
    let mut stage = Stage::with(vec![engine], 1, Deployment { disk_mode, ..Deployment::default() });
    let (mut random, mut now, mut promised, mut checks) = (stream(1, 0, 0, 0), 0, 0, 0);
    for loss in 0..=POWER_LOSSES {
        now += random.between(15, 45);
        assert_eq!(stage.until(now).problems(), "");
        if let Some(crash) = stage.world.report().crashes.first() {
            return Some(format!("{} after power loss {loss}", crash.exit));
        }
        for (_, line) in std::mem::take(&mut stage.said) {
            match line.split_once(' ').and_then(|(_, number)| number.parse::<u32>().ok()) {
                Some(number) if number >= promised => promised = number,
                _ => return Some(format!("`{line}` after power loss {loss}, with {promised} committed")),
            }
            checks += usize::from(line.starts_with("found"));
        }
        stage
            .act(1, Action::LoseHost(HostIndex(0)))
            .act(1, Action::Start { node: NodeIndex(0), data: Data::Kept });
    }
    assert!(checks > POWER_LOSSES / 2 && promised > 100, "only {checks} checks of {promised} commits");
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
