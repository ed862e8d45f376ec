//! Tests how connections end, and how long closed sockets remain.

use super::*;

/// Runs until a socket is gone, and returns that time in seconds.
fn gone_at(net: &mut Net, id: SocketId) -> u64 {
    while net.sockets.contains_key(id) {
        net.advance(net.next_event().expect("the socket has a timer"));
    }
    net.now() / SECOND
}

#[test]
fn the_side_that_closes_first_keeps_its_port_for_a_minute_after_the_other_has_closed() {
    let (mut net, client, accepted) = connected();
    net.close(accepted);
    net.advance(10 * SECOND);
    net.close(client);
    assert_eq!(gone_at(&mut net, client), 10);
    net.advance(69 * SECOND);
    assert!(net.is_in_time_wait(B, 7));
    assert_eq!(gone_at(&mut net, accepted), 70);
    assert!(!net.is_in_time_wait(B, 7));
    assert_eq!((net.sockets.len(), net.next_event()), (1, None), "only the listener remains");
}

#[test]
fn a_dial_that_was_given_up_resets_its_other_end() {
    let (mut net, listener) = listening(8);
    let client = dial(&mut net, server());
    wait(&mut net, 1);
    net.close(client);
    let accepted = net.accept(listener).unwrap();
    readable_at(&mut net, accepted);
    assert_eq!(net.receive(accepted), Err(ErrorKind::ConnectionReset));
}

#[test]
fn a_closed_socket_waits_a_minute_for_the_end_of_its_peer() {
    let (mut net, client, accepted) = connected();
    net.close(client);
    assert_eq!(gone_at(&mut net, client), 61);
    assert_eq!(net.receive(accepted), Ok(&[][..]));
}

#[test]
fn a_closed_socket_behind_a_cut_gives_up_after_100_seconds_and_tells_nobody() {
    let (mut net, client, accepted) = connected();
    cut(&mut net);
    net.send(client, b"last").unwrap();
    net.close(client);
    assert!((103..115).contains(&gone_at(&mut net, client)));
    net.heal(CUT);
    wait(&mut net, 1_000_000);
    assert_eq!(net.receive(accepted), Err(ErrorKind::WouldBlock));
}

#[test]
fn a_closed_socket_gives_up_on_a_peer_that_never_reads() {
    let (mut net, client, accepted) = connected();
    fill(&mut net, client);
    net.close(client);
    assert!((320..360).contains(&gone_at(&mut net, client)));
    read(&mut net, accepted);
    readable_at(&mut net, accepted);
    assert_eq!(net.receive(accepted), Err(ErrorKind::ConnectionReset));
}

#[test]
fn keepalive_resets_the_peer_that_it_cannot_hear() {
    let (mut net, client, accepted) = connected();
    set(&mut net, client, |options| options.keepalive.enabled = true);
    net.cut(CUT, vec![(B, A)]);
    assert_eq!(readable_at(&mut net, accepted) / 1_000, 7_200 + 9 * 75);
    assert_eq!(net.receive(accepted), Err(ErrorKind::ConnectionReset));
}

#[test]
fn a_lingering_socket_changes_when_its_end_is_acknowledged() {
    let (mut net, client, _) = connected();
    set(&mut net, client, |options| options.linger = Some(Duration::from_secs(9)));
    cut(&mut net);
    assert_eq!(net.linger(client), Some(Duration::from_secs(9)));
    wait(&mut net, 1_000);
    assert!(net.linger(client).is_some());
    net.changes.clear();
    net.heal(CUT);
    wait(&mut net, 1_000);
    assert!(net.changes.iter().any(|change| change.socket == client));
    assert_eq!(net.linger(client), None);
}

#[test]
fn a_disconnected_socket_resets_its_peer_and_can_connect_again() {
    let (mut net, client, accepted) = connected();
    net.send(accepted, b"old").unwrap();
    net.disconnect(client);
    net.connect(client, server()).unwrap();
    wait(&mut net, 10);
    assert_eq!(net.receive(accepted), Err(ErrorKind::ConnectionReset));
    assert_eq!((net.connected(client), net.receive(client)), (Ok(()), Err(ErrorKind::WouldBlock)));
}
