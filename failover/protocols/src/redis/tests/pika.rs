//! These tests check the behaviour that is specific to Pika.

use super::*;

fn pika(version: Version) -> impl Fn(&mut DataNodeConfig) {
    move |settings: &mut DataNodeConfig| {
        settings.options.version = Some(version);
        settings.durability.persistence = Some(Persistence::LogEverySecond);
    }
}

fn disk_recovery() -> Command {
    Command::Other([b"diskrecovery"[..].into()].into_iter().collect())
}

#[test]
fn a_write_waits_at_the_primary_until_the_last_batch_is_confirmed() {
    let mut net = Net::new(2, pika(Version::Pika4));
    assert_eq!((net.ask(0, set(1, 10)), net.ask(0, set(1, 11))), (Reply::Ok, Reply::Ok));
    assert_eq!(net.ask(1, get(1)), value(10));
    net.run(1);
    assert_eq!(net.ask(1, get(1)), value(11));
}

#[test]
fn client_kill_silences_even_newer_connections_and_closes_them_later() {
    let mut net = Net::new(1, pika(Version::Pika4));
    assert_eq!(net.ask(0, Command::ClientKill(ClientType::Normal)), Reply::Ok);
    let newer = net.client(0);
    assert_eq!(net.say(0, newer, Command::Ping), [Message::Reply(Reply::Pong)]);
    net.run(4);
    assert_eq!(net.say(0, newer, Command::Ping), []);
    assert!(net.nodes[0].connections.iter().next().is_some(), "it is still open");
    net.run(6);
    assert!(net.nodes[0].connections.iter().next().is_none());
    assert_eq!(net.ask(0, Command::Ping), Reply::Pong);
}

#[test]
fn commands_that_pika_lacks_are_refused() {
    let mut net = Net::new(2, pika(Version::Pika4));
    let timeout = Duration::from_secs(1);
    for command in [
        Command::Wait { replicas: 1, timeout },
        Command::Role,
        Command::Failover { to: None, force: false, timeout, abort: false },
        Command::ClientPause(timeout),
    ] {
        assert!(net.ask(0, command.clone()).is_error(), "{command:?}");
    }
    assert_eq!(net.ask(0, set(1, 5)), Reply::Ok);
}

#[test]
fn release_3_5_1_obeys_a_promotion_without_its_transaction_and_keeps_its_clients() {
    let mut net = Net::new(2, pika(Version::Pika3_5));
    let order =
        [Command::Multi, Command::ReplicaOf(None), Command::ClientKill(ClientType::Normal), Command::Exec];
    assert_eq!(order.map(|command| net.ask(1, command).is_error()), [true, false, true, true]);
    assert!(net.nodes[1].is_primary());
}

#[test]
fn a_full_disk_stops_writes_until_disk_recovery_and_replication_until_a_restart() {
    let mut net = Net::new(2, pika(Version::Pika4));
    net.disk = Device::Full;
    net.ask(0, set(1, 10));
    net.run(2);
    assert!(net.ask(0, disk_recovery()).is_error(), "the disk is still full");
    net.disk = Device::Works;
    net.run(5);
    assert_eq!(
        (net.ask(0, set(1, 11)), net.ask(0, Command::Ping)),
        (Reply::Error(Error::PikaLogFailed), Reply::Pong)
    );
    assert_eq!((net.ask(0, disk_recovery()), net.ask(0, set(1, 12))), (Reply::Ok, Reply::Ok));
    net.run(2);
    assert_eq!(net.ask(1, get(1)), value(10));
    net.restart(0);
    net.run(3);
    assert_eq!(net.ask(1, get(1)), value(12));
}

#[test]
fn a_replica_follows_only_a_primary_with_its_own_replication_id_or_adopts_one() {
    for (ids, follows) in [(["a", "a"], true), (["a", ""], true), (["a", "b"], false), (["", "b"], false)] {
        let mut net = Net::new(2, |settings| {
            pika(Version::Pika4)(settings);
            settings.replication_id = ids[usize::from(settings.follows.is_some())].into();
        });
        net.ask(0, set(1, 10));
        net.run(1);
        assert_eq!(net.ask(1, get(1)) == value(10), follows, "{ids:?}");
        let left = alloc::format!("{:?}", net.nodes[1].unfinished());
        assert_eq!(left.contains("`replication-id` differs"), !follows, "{ids:?}");
    }
}
