//! Tests how a client on the first machine follows an address that moves from the second machine to the third.

use super::*;

const C: HostIndex = HostIndex(2);
const FLOATING: Ipv4Addr = Ipv4Addr::new(10, 1, 9, 9);

fn service() -> SocketAddr {
    (FLOATING, 7).into()
}

fn hold(net: &mut Net, host: HostIndex, holds: bool) {
    net.set_added_addresses(host, holds.then_some((FLOATING, 32)).into_iter().collect());
}

/// Sends the gratuitous ARP request that keepalived sends.
fn announce(net: &mut Net, host: HostIndex) {
    let own = net.hardware_address_of(host);
    let ip = FLOATING.octets();
    let frame = [&[0xff; 6][..], &own, &[8, 6, 0, 1, 8, 0, 6, 4, 0, 1], &own, &ip, &[0xff; 6], &ip].concat();
    net.send_frame(host, &frame);
}

/// What the client believes.
fn belief(net: &Net) -> Option<(NeighbourState, Option<HostIndex>)> {
    let (_, state, hardware) = net.neighbours(A).pop()?;
    Some((state, hardware.and_then(|hardware| net.host_with(hardware))))
}

/// A connection to the floating address at the second machine, at two seconds.
fn connected_to_floating() -> (Net, SocketId, SocketId) {
    let (mut net, listener) = listening(8);
    hold(&mut net, B, true);
    let client = dial(&mut net, service());
    net.advance(2 * SECOND);
    let accepted = net.accept(listener).unwrap();
    assert_eq!(net.local_address(accepted), Some(service()));
    assert_eq!(belief(&net), Some((NeighbourState::Reachable, Some(B))));
    (net, client, accepted)
}

#[test]
fn the_first_connection_waits_one_round_trip_for_arp() {
    let (mut net, listener) = listening(8);
    hold(&mut net, B, true);
    dial(&mut net, service());
    assert_eq!(readable_at(&mut net, listener), 3);
}

#[test]
fn after_a_gratuitous_arp_the_new_holder_resets_the_old_connection() {
    let (mut net, client, _) = connected_to_floating();
    net.lose_power(B);
    hold(&mut net, C, true);
    announce(&mut net, C);
    wait(&mut net, 10);
    assert_eq!(belief(&net), Some((NeighbourState::Stale, Some(C))));
    net.send(client, b"x").unwrap();
    assert_eq!(readable_at(&mut net, client), 2_012);
    assert_eq!(net.receive(client), Err(ErrorKind::ConnectionReset));
}

#[test]
fn a_gratuitous_arp_creates_no_entry() {
    let (mut net, _) = listening(8);
    hold(&mut net, C, true);
    announce(&mut net, C);
    wait(&mut net, 10);
    assert_eq!(belief(&net), None);
}

#[test]
fn a_client_that_misses_the_announcement_finds_the_new_holder_when_its_entry_has_expired() {
    let (mut net, _, _) = connected_to_floating();
    hold(&mut net, B, false);
    hold(&mut net, C, true);
    net.cut(CUT, vec![(C, A)]);
    announce(&mut net, C);
    net.heal(CUT);
    let socket = net.udp_socket(A, 0);
    let mut states = Vec::new();
    while belief(&net).unwrap().1 != Some(C) {
        net.send_datagram(socket, service(), b"x", false).unwrap();
        states.push(belief(&net).unwrap().0);
        wait(&mut net, 100);
    }
    let spans: Vec<_> = states.chunk_by(PartialEq::eq).map(|span| (span[0], span.len())).collect();
    assert!(matches!(spans[0], (NeighbourState::Reachable, 130..=430)), "{spans:?}");
    let rest = [(NeighbourState::Delay, 50), (NeighbourState::Probe, 30), (NeighbourState::Incomplete, 1)];
    assert_eq!(spans[1..], rest);
}

#[test]
fn a_busy_connection_stays_with_the_old_holder_while_two_machines_hold_the_address() {
    let (mut net, client, accepted) = connected_to_floating();
    hold(&mut net, C, true);
    for _ in 0..100 {
        net.send(client, b"x").unwrap();
        wait(&mut net, 1_000);
        assert_eq!(read(&mut net, accepted), b"x");
        assert_eq!(belief(&net), Some((NeighbourState::Reachable, Some(B))));
    }
}

#[test]
fn a_connection_pauses_while_its_address_is_removed() {
    let (mut net, client, accepted) = connected_to_floating();
    hold(&mut net, B, false);
    net.send(client, b"up").unwrap();
    net.send(accepted, b"down").unwrap();
    wait(&mut net, 2_000);
    assert_eq!((net.unread(client), net.unread(accepted)), (&[][..], &[][..]));
    hold(&mut net, B, true);
    wait(&mut net, 3_000);
    assert_eq!((net.unread(client), net.unread(accepted)), (&b"down"[..], &b"up"[..]));
}

#[test]
fn a_connection_attempt_fails_after_three_seconds_if_nobody_answers_arp() {
    let (mut net, _) = listening(8);
    hold(&mut net, B, true);
    cut(&mut net);
    let client = dial(&mut net, service());
    assert_eq!(readable_at(&mut net, client), 3_000);
    assert_eq!(net.connected(client), Err(ErrorKind::HostUnreachable));
}

#[test]
fn a_machine_connects_from_a_floating_address() {
    let (mut net, listener) = listening(8);
    hold(&mut net, A, true);
    let client = net.tcp_socket(A, 0);
    net.bind(client, service()).unwrap();
    net.connect(client, server()).unwrap();
    wait(&mut net, 10);
    assert_eq!(net.connected(client), Ok(()));
    let accepted = net.accept(listener).unwrap();
    assert_eq!(net.peer_address(accepted), Some(service()));
}

#[test]
fn a_power_loss_removes_the_added_addresses() {
    let (mut net, _, _) = connected_to_floating();
    net.lose_power(B);
    net.power_on(B);
    assert!(!net.holds(B, FLOATING.into()));
}

#[test]
fn an_unused_address_of_a_bridge_has_no_route_but_its_gateway_is_only_silent() {
    for (gateway, error) in
        [(Ipv4Addr::new(10, 9, 9, 1), Err(ErrorKind::HostUnreachable)), (FLOATING, Err(ErrorKind::TimedOut))]
    {
        let (mut net, _) = listening(8);
        net.join_bridge(A, 8, gateway);
        let client = dial(&mut net, service());
        net.advance(200 * SECOND);
        assert_eq!(net.connected(client), error);
    }
}
