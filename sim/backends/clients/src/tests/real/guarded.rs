//! Lets several clients contend for the lists of real key-value stores.

use super::loopback::Loopback;
use super::{Server, eventually, free_port};
use crate::tests::guarded::{transaction, unfenced};
use crate::transaction::{Style, Transaction};
use crate::{Cause, Failure, Protocol, Reply, Request, SessionSettings};
use std::time::Duration;

const PATIENT: Duration = Duration::from_secs(40);

/// Returns the list that the transaction has read.
fn run(client: &mut Loopback, transaction: Transaction, timeout: Duration) -> Result<Vec<String>, Failure> {
    match client.ask_within(Request::Transact(Box::new(transaction)), timeout)? {
        Reply::Committed(_, mut lists) if lists.len() == 1 => Ok(lists.remove(0)),
        other => panic!("{other:?}"),
    }
}

fn list_of(settings: &SessionSettings, key: &str) -> Vec<String> {
    run(&mut Loopback::in_real_time(settings.clone(), 1), transaction(Style::Read, key, ""), PATIENT).unwrap()
}

/// Checks that the list has exactly the committed values, each directly after the values that its transaction has read.
pub(super) fn assert_excludes(settings: &SessionSettings, style: Style, key: &str) {
    let contend = |seed: u64| {
        let mut client = Loopback::in_real_time(settings.clone(), seed);
        let mut written = Vec::new();
        for number in 0..20 {
            let value = format!("{seed}x{number}");
            match run(&mut client, transaction(style, key, &value), PATIENT) {
                Ok(list) => written.push([list, vec![value]].concat()),
                Err(failure) => {
                    assert!(failure.cause == Cause::Conflict && !client.may_have_written(), "{failure:?}");
                }
            }
        }
        written
    };
    let written = std::thread::scope(|scope| {
        [1, 2, 3, 4].map(|seed| scope.spawn(move || contend(seed))).map(|it| it.join().unwrap()).concat()
    });
    let list = list_of(settings, key);
    assert!(list.len() > 1 && list.len() == written.len(), "{list:?} after {written:?}");
    assert!(written.iter().all(|it| list.starts_with(it)), "{list:?} after {written:?}");
}

/// Lets one holder stall while another client keeps appending. Returns its outcome, and whether a committed value was lost.
#[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
fn stall(settings: &SessionSettings, key: &str) -> (Result<Vec<String>, Failure>, bool) {
    let hold = || loop {
        let mut client = Loopback::in_real_time(settings.clone(), 1);
        match run(&mut client, Transaction { stalls: true, ..transaction(Style::Lock, key, "late") }, PATIENT)
        {
            Err(failure) if failure.reason.contains("another client holds") => {}
            outcome => {
                assert_eq!(client.may_have_written(), outcome.is_ok(), "{outcome:?}");
                return outcome;
            }
        }
    };
    std::thread::scope(|scope| {
        let holder = scope.spawn(hold);
        let mut client = Loopback::in_real_time(settings.clone(), 2);
        let mut committed = Vec::new();
        for value in (0_u32..).map(|number| number.to_string()).take_while(|_| !holder.is_finished()) {
            if run(&mut client, transaction(Style::Lock, key, &value), Duration::from_secs(2)).is_ok() {
                committed.push(value);
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        let outcome = holder.join().unwrap();
        committed.extend(outcome.is_ok().then(|| "late".to_owned()));
        let list = list_of(settings, key);
        assert!(outcome.is_ok() || !list.iter().any(|value| value == "late"), "{list:?}");
        (outcome, committed.iter().any(|value| !list.contains(value)))
    })
}

/// Checks both styles under contention, and that only an unfenced lock lets a stalled holder overwrite other values.
pub(super) fn assert_guards(settings: &SessionSettings) {
    assert_excludes(settings, Style::CompareAndSet, "t1");
    assert_excludes(settings, Style::Lock, "t2");
    let is_always_fenced = matches!(settings.protocol, Protocol::Zookeeper { .. });
    std::thread::scope(|scope| {
        for (settings, key) in [(settings.clone(), "t3"), (unfenced(settings), "t4")] {
            scope.spawn(move || {
                let (outcome, has_lost) = stall(&settings, key);
                if settings.login.choices.has_unfenced_locks && !is_always_fenced {
                    assert!(outcome.is_ok() && has_lost, "{outcome:?}");
                } else {
                    let failure = outcome.unwrap_err();
                    assert!(failure.reason.contains("lock was lost") && !has_lost, "{failure:?}");
                }
            });
        }
    });
}

/// Checks that the style certainly fails with these settings, and that the failure points to them.
pub(super) fn assert_style_denied(settings: &SessionSettings, style: Style, key: &str) {
    let mut client = Loopback::in_real_time(settings.clone(), 1);
    let failure = run(&mut client, transaction(style, key, "1"), PATIENT).unwrap_err();
    assert!(failure.cause == Cause::Denied && !client.may_have_written(), "{failure:?}");
}

#[test]
#[ignore = "needs `consul` on the PATH"]
fn consul_guards_its_lists() {
    let mut server = Server::new();
    let settings =
        SessionSettings { servers: vec![server.address.clone()], ..SessionSettings::new(Protocol::Consul) };
    let raft = free_port();
    let gossip = free_port();
    let ports = format!("server = {raft}, serf_lan = {gossip}, serf_wan = -1, dns = -1, grpc = -1");
    server.write("agent.hcl", &format!("ports {{ {ports} }}\ndisable_update_check = true\n"));
    server.start("consul", "agent -dev -bind 127.0.0.1 -http-port PORT -config-file agent.hcl", &settings);
    // A session needs the agent's node in the catalog.
    let mut client = Loopback::in_real_time(settings.clone(), 1);
    eventually("a lock was granted", || {
        run(&mut client, transaction(Style::Lock, "t0", "1"), PATIENT).is_ok()
    });
    assert_guards(&settings);
}

#[test]
#[ignore = "needs the package zookeeper"]
fn zookeeper_guards_its_lists() {
    let mut server = Server::new();
    let protocol = Protocol::Zookeeper { syncs: true };
    let settings =
        SessionSettings { servers: vec![server.address.clone()], ..SessionSettings::new(protocol) };
    let listener = format!("clientPortAddress=127.0.0.1\nclientPort={}", server.address.port);
    server
        .write("zoo.cfg", &format!("{listener}\ndataDir=./data\ntickTime=2000\nadmin.enableServer=false\n"));
    let main = "org.apache.zookeeper.server.ZooKeeperServerMain";
    server.start("java", &format!("-cp /usr/share/java/zookeeper.jar {main} FOLDER/zoo.cfg"), &settings);
    let mut client = Loopback::in_real_time(settings.clone(), 1);
    eventually("it served", || run(&mut client, transaction(Style::Read, "t0", ""), PATIENT).is_ok());
    assert_guards(&settings);
}
