//! Cuts the power under PostgreSQL and etcd while a client writes. They need the packages `postgresql` and `etcd-server`.

use crate::engines::{MODES, POWER_LOSSES, Promises};
use crate::stage::{Stage, compiled, program};
use firedrill_binary::{Command, Deployment, Program};
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::{Random, stream};
use firedrill_simulator::shared::disk::DiskMode;
use firedrill_simulator::world::{Action, Data, HostIndex};
use std::path::Path;

/// A server that has not answered so many milliseconds after its boot does not start.
const STARTS_WITHIN: u64 = 20_000;

const TABLE: &str = "create extension amcheck
create table rows(key int primary key, number int, filler text) with (fillfactor = 70)
insert into rows select key, key % 16, repeat(md5((key % 16)::text), 16) from generate_series(0, 319) key
";

/// Few buffers and small log files make PostgreSQL overwrite pages and reuse log files all the time.
const POSTGRES_SETTINGS: [&str; 9] = [
    "listen_addresses=*",
    "unix_socket_directories=",
    "shared_buffers=128kB",
    "max_connections=5",
    "min_wal_size=2MB",
    "max_wal_size=4MB",
    "autovacuum=off",
    "jit=off",
    // Otherwise each recovery syncs a thousand files one by one.
    "recovery_init_sync_method=syncfs",
];

/// A power loss can leave a lock file without a process id, which an operator must remove.
const REMOVE_BROKEN_LOCK: &str =
    r#"read -r pid < db/postmaster.pid; [ "$pid" -gt 0 ] || rm -f db/postmaster.pid"#;

/// `first` is a command of the shell that runs before each start.
fn postgres(first: &str, settings: &[&str]) -> Program {
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let folder = versions.map(|it| it.path().join("bin")).filter(|it| it.join("postgres").exists()).max();
    let folder = folder.expect("this test needs PostgreSQL 14 or later, from the package `postgresql`");
    let folder = folder.display();
    let options = [&POSTGRES_SETTINGS, settings].concat().join(" --");
    let line = format!("set -f; {first}; exec {folder}/postgres -D db --{options}");
    let mut server = Program::new(Command::new(["sh", "-c", &line]));
    server.files.push(("/data/table.sql".to_owned(), TABLE.into()));
    let set_up = [
        format!("{folder}/initdb --no-sync --data-checksums --wal-segsize=1 --locale=C -U postgres db"),
        "echo host all all all trust > db/pg_hba.conf".to_owned(),
        format!("{folder}/postgres --single -D db --exit_on_error=on postgres < table.sql"),
    ];
    server.set_up.extend(set_up.map(|line| Command::new(["sh", "-c", &line])));
    server
}

/// Short timers, frequent snapshots and frequent commits of the database put all of etcd's files at risk in each boot.
fn etcd(options: &[&str]) -> Program {
    assert!(Path::new("/usr/bin/etcd").exists(), "this test needs etcd, from the package `etcd-server`");
    let usual = [
        "/usr/bin/etcd",
        "--data-dir=db",
        "--listen-client-urls=http://0.0.0.0:2379",
        "--advertise-client-urls=http://10.1.0.0:2379",
        "--heartbeat-interval=20",
        "--election-timeout=100",
        "--snapshot-count=15",
        "--backend-batch-interval=20ms",
    ];
    let mut command = Command::new(usual.iter().chain(options).copied());
    // With its garbage collector, Go can spin while it waits for another thread. A stage does not begin again after that.
    command.environment.insert("GOGC".to_owned(), "off".to_owned());
    let mut server = Program::new(command);
    let first_start = format!("GOGC=off {} & sleep 2; kill $!; wait", usual.join(" "));
    server.set_up.push(Command::new(["sh", "-c", &first_start]));
    server
}

/// Cuts the power so many times, and fails at the first corruption, lost commit or failed start.
fn survive(
    protocol: &str,
    server: Program,
    disk_mode: DiskMode,
    losses: usize,
    seed: u64,
) -> Result<Promises, String> {
    let client = program(&compiled("servers", &[]), &[protocol, "10.1.0.0"]);
    let mut stage =
        Stage::with(vec![server, client], seed, Deployment { disk_mode, ..Deployment::default() });
    let mut random = stream(seed, 0, 0, 0);
    let mut promises = Promises::default();
    let mut now = 0;
    let mut start_takes = 0;
    for loss in 0..=losses {
        // Some power losses interrupt the recovery from the one before.
        if loss > 0 && loss < losses && random.chance(1, 5) {
            now += random.between(1, start_takes);
        } else {
            let booted = now;
            while stage.said.is_empty() && now < booted + STARTS_WITHIN {
                now += 5;
                stage.until(now);
            }
            if stage.said.is_empty() {
                let alarm = promises.check(&mut stage).unwrap_or_else(|| "no answer".to_owned());
                return Err(format!("{alarm} after power loss {loss}"));
            }
            start_takes = now - booted;
            now += random.between(1, 100);
        }
        // The client still gets the acknowledgements that are on their way.
        stage.until(now).act(1, Action::LoseHost(HostIndex(0))).until(now + 5);
        now += 5;
        if let Some(alarm) = promises.check(&mut stage) {
            return Err(format!("{alarm} after power loss {loss}"));
        }
        stage.act(1, Action::LoseHost(HostIndex(1)));
        for node in [0, 1] {
            stage.act(1, Action::Start { node: NodeIndex(node), data: Data::Kept });
        }
    }
    Ok(promises)
}

fn assert_safe(protocol: &str, server: impl Fn() -> Program) {
    for mode in MODES {
        match survive(protocol, server(), mode, POWER_LOSSES, 1) {
            Ok(promises) => println!("{protocol} in {mode:?}: {}", promises.conclude()),
            Err(alarm) => panic!("{protocol} in {mode:?}: {alarm}"),
        }
    }
}

fn alarms(protocol: &str, server: impl Fn() -> Program) -> [String; 2] {
    MODES.map(|mode| {
        let alarm = survive(protocol, server(), mode, POWER_LOSSES, 1).err();
        let alarm = alarm.unwrap_or_else(|| panic!("{protocol} is not caught in {mode:?}"));
        println!("{protocol} in {mode:?}: {alarm}");
        alarm
    })
}

#[test]
#[ignore = "it needs PostgreSQL, and takes minutes"]
fn postgres_with_safe_settings_loses_nothing() {
    assert_safe("postgres", || postgres(REMOVE_BROKEN_LOCK, &[]));
}

#[test]
#[ignore = "it needs etcd, and takes minutes"]
fn etcd_with_safe_settings_loses_nothing() {
    assert_safe("etcd", || etcd(&[]));
}

#[test]
#[ignore = "it needs PostgreSQL"]
fn postgres_without_syncs_is_caught() {
    alarms("postgres", || postgres(REMOVE_BROKEN_LOCK, &["fsync=off"]));
}

#[test]
#[ignore = "it needs PostgreSQL"]
fn postgres_without_full_page_writes_is_caught_with_a_torn_page() {
    let alarms = alarms("postgres", || postgres(REMOVE_BROKEN_LOCK, &["full_page_writes=off"]));
    assert!(alarms.iter().all(|alarm| alarm.contains("invalid page in block")));
}

#[test]
#[ignore = "it needs etcd"]
fn etcd_without_syncs_is_caught() {
    alarms("etcd", || etcd(&["--unsafe-no-fsync"]));
}

/// PostgreSQL creates `postmaster.pid` under its final name before it writes and syncs it.
#[test]
#[ignore = "it needs PostgreSQL"]
fn a_power_loss_while_postgres_starts_can_leave_an_empty_lock_file_that_stops_it() {
    let mut stage = Stage::new(vec![postgres("true", &[])], 1);
    let mut now = 1_000;
    let crash = (0..POWER_LOSSES as u64).find_map(|loss| {
        stage
            .until(now)
            .act(1, Action::LoseHost(HostIndex(0)))
            .act(1, Action::Start { node: NodeIndex(0), data: Data::Kept });
        now += 1 + loss % 3;
        stage.world.report().crashes.pop()
    });
    let lines = crash.expect("PostgreSQL has always started").last_lines.concat();
    assert!(lines.contains("lock file \"postmaster.pid\" is empty"), "{lines}");
}

/// etcd does not sync the folders above `member` after it has created them.
#[test]
#[ignore = "it needs etcd"]
fn only_the_strict_mode_can_lose_the_folders_that_etcd_makes_at_its_first_start() {
    let [ext4, strict] = MODES.map(|mode| {
        let new = || Program { set_up: Vec::new(), ..etcd(&[]) };
        Vec::from_iter((1..=8).filter_map(|seed| survive("etcd", new(), mode, 1, seed).err()))
    });
    println!("{strict:#?}");
    assert_eq!(ext4, [""; 0]);
    assert!(strict.iter().any(|alarm| alarm.starts_with("`found 0`")));
}
