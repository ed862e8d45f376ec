//! These tests check the differences between releases.

use super::*;
use crate::redis::wire::info::LinkState;

fn of(version: Version, persistence: Persistence) -> impl Fn(&mut DataNodeConfig) {
    move |settings: &mut DataNodeConfig| {
        settings.options.version = Some(version);
        settings.durability.persistence = Some(persistence);
        settings.durability.save = "1 1".parse().expect("a rule");
    }
}

#[test]
fn replicas_of_a_restarted_redis_6_need_full_copies() {
    for (version, copies) in [(Version::Redis6_2, 1), (Version::Redis7_0, 0)] {
        let mut net = Net::new(2, of(version, Persistence::Snapshots));
        net.ask(0, set(1, 5));
        net.run(3);
        net.restart(0);
        net.run(10);
        assert_eq!((net.ask(0, get(1)), net.ask(1, get(1))), (value(5), value(5)));
        assert_eq!(net.nodes[0].full_copies, copies, "{version}");
    }
}

#[test]
fn redis_6_copies_at_once_and_later_releases_wait_for_more_replicas() {
    for (version, is_there) in [(Version::Redis6_2, true), (Version::Redis7_0, false)] {
        let net = Net::new(2, |settings| {
            settings.options.version = Some(version);
            settings.replication.sync_delay = None;
        });
        let connected = net.nodes[1].link_state() == Some(LinkState::Connected);
        assert_eq!(connected, is_there, "{version}, three seconds after the start");
    }
}

/// Redis 6.2.6, 7.0.15 and 8.8.0 and Valkey 9.1.0 report these states.
#[test]
fn two_nodes_that_follow_each_other_keep_their_links_since_redis_7() {
    for version in [Version::Redis6_2, Version::Redis7_0, Version::Redis8, Version::Valkey9] {
        let mut net = Net::new(2, of(version, Persistence::None));
        net.ask(0, set(1, 5));
        net.ask(0, Command::ReplicaOf(Some(addr(1))));
        net.run(3);
        let are_up = [0, 1].map(|node| net.nodes[node].link_state() == Some(LinkState::Connected));
        assert_eq!(are_up, [version != Version::Redis6_2; 2], "{version}");
    }
}

#[test]
fn a_replica_of_redis_6_goes_on_with_a_full_disk() {
    for (version, exited) in [(Version::Redis6_2, &[][..]), (Version::Redis7_2, &[1][..])] {
        let mut net = Net::new(2, of(version, Persistence::Snapshots));
        net.ask(0, set(1, 5));
        net.disk = Device::Full;
        net.run(3);
        let ping = net.ask(1, Command::Ping);
        assert_eq!(ping == Reply::Pong, exited.is_empty(), "{version}: {ping:?}");
        // The primary's disk works again.
        net.nodes[0].files = crate::redis::server::persistence::Files::new(LocalTime(net.now));
        net.ask(0, set(1, 6));
        assert_eq!(net.exited, exited, "{version}");
    }
}

#[test]
fn an_early_pika_does_not_say_how_far_it_is() {
    for (version, says) in [(Version::Pika3_5, false), (Version::Pika4, true)] {
        let mut net = Net::new(2, of(version, Persistence::LogEverySecond));
        net.ask(0, set(1, 5));
        let Reply::Info(info) = net.ask(1, Command::Info) else { panic!("INFO") };
        assert_eq!(info.follows.is_some_and(|follows| follows.offset > Offset(0)), says, "{version}");
        assert_eq!(alloc::format!("{info}").contains("slave_repl_offset"), says, "{version}");
    }
}

#[test]
fn a_pika_that_knows_transactions_and_no_types_of_clients_discards_a_promotion() {
    for (version, follows) in [(Version::Pika3_5_4, true), (Version::Pika4, false)] {
        let mut net = Net::new(2, of(version, Persistence::LogEverySecond));
        let order = [
            Command::Multi,
            Command::ReplicaOf(None),
            Command::ConfigRewrite,
            Command::ClientKill(ClientType::Normal),
            Command::Exec,
        ];
        let session = net.client(1);
        order.into_iter().for_each(|command| drop(net.say(1, session, command)));
        assert_eq!(!net.nodes[1].is_primary(), follows, "{version}");
    }
}

#[test]
fn releases_have_their_own_defaults() {
    let of = |version| {
        let mut settings = DataNodeConfig::default();
        settings.options.version = Some(version);
        (settings.backlog_bytes() >> 20, settings.shutdown_timeout().as_secs())
    };
    assert_eq!(of(Version::Redis6_2), (1, 0));
    assert_eq!(of(Version::Redis8), (1, 10));
    assert_eq!(of(Version::Valkey8), (10, 10));
    assert_eq!(of(Version::Pika4), (1_000, 0));
}
