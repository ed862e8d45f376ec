//! Tests the simulated network of sockets.

mod acknowledgements;
mod closing;
mod dials;
mod entrances;
mod filter;
mod floating;
mod random;

use super::*;
use std::time::Duration;

const A: HostIndex = HostIndex(0);
const B: HostIndex = HostIndex(1);
const CUT: FaultId = FaultId(1);
const SECOND: u64 = 1_000_000;

fn server() -> SocketAddr {
    ([10, 1, 0, 1], 7).into()
}

/// Three machines, 1 ms apart, and a listener on the second.
fn listening(backlog: usize) -> (Net, SocketId) {
    let latency = |micros| Latency::constant(Duration::from_micros(micros));
    let settings = WorldSettings {
        seed: 1,
        latencies: vec![latency(1_000)],
        links: Vec::new(),
        loopback: latency(20),
        sync: latency(1),
        syn_linear_timeouts: 0,
        tcp_user_timeout: None,
        certificates: None,
        timer_lateness: None,
        record_messages: false,
        notes: false,
    };
    let mut net = Net::new(&settings, &[[10, 1, 0, 0].into(), [10, 1, 0, 1].into(), [10, 1, 0, 2].into()]);
    let listener = net.tcp_socket(B, 1);
    net.bind(listener, (Ipv4Addr::UNSPECIFIED, 7).into()).unwrap();
    net.listen(listener, backlog).unwrap();
    (net, listener)
}

fn dial(net: &mut Net, to: SocketAddr) -> SocketId {
    let client = net.tcp_socket(A, 0);
    net.connect(client, to).unwrap();
    client
}

/// A connection between the machines, at one second.
fn connected() -> (Net, SocketId, SocketId) {
    let (mut net, listener) = listening(8);
    let client = dial(&mut net, server());
    net.advance(SECOND);
    let accepted = net.accept(listener).unwrap();
    (net, client, accepted)
}

fn cut(net: &mut Net) {
    net.cut(CUT, vec![(A, B), (B, A)]);
}

fn set(net: &mut Net, id: SocketId, change: fn(&mut Options)) {
    let mut options = net.options(id);
    change(&mut options);
    net.set_options(id, options);
}

fn wait(net: &mut Net, millis: u64) {
    net.advance(net.now() + millis * 1_000);
}

fn read(net: &mut Net, id: SocketId) -> Vec<u8> {
    let bytes = net.unread(id).to_vec();
    net.consume(id, bytes.len());
    bytes
}

/// Writes until the socket takes no more although a little time passes, and returns the number of bytes.
fn fill(net: &mut Net, id: SocketId) -> usize {
    let mut written = 0;
    while let Ok(length) = net.send(id, &[0; 1 << 20]) {
        written += length;
        wait(net, 10);
    }
    written
}

/// Runs until the socket is readable, and returns that time in milliseconds.
fn readable_at(net: &mut Net, id: SocketId) -> u64 {
    while !net.readiness(id).readable {
        net.advance(net.next_event().expect("the socket becomes readable"));
    }
    net.now() / 1_000
}

#[test]
fn a_conversation_knows_who_has_dialled_and_finds_an_error_only_in_a_reply() {
    let (mut net, client, accepted) = connected();
    net.record_conversations(|bytes| (bytes == b"no").then_some("refused"));
    let mut seen_after = |id| {
        net.send(id, b"no").unwrap();
        wait(&mut net, 10);
        Vec::from_iter(
            net.conversations()
                .map(|it| (it.client, it.server, it.port, it.last_error.map(|error| error.name))),
        )
    };
    assert_eq!(seen_after(client), [(0, 1, 7, None)]);
    assert_eq!(seen_after(accepted), [(0, 1, 7, Some("refused"))]);
    assert_eq!(Vec::from_iter(net.conversations().map(|it| it.requests)), [1], "a reply is no request");
}

#[test]
fn bytes_behind_a_cut_arrive_with_the_first_retransmission_after_the_heal() {
    let (mut net, client, accepted) = connected();
    cut(&mut net);
    net.send(client, b"one ").unwrap();
    net.advance(3 * SECOND);
    net.heal(CUT);
    net.send(client, b"two").unwrap();
    // A probe follows after 0.2 s, and retransmissions after 0.2, 0.4, 0.8 and 1.6 s more.
    assert!((4_300..4_450).contains(&readable_at(&mut net, accepted)));
    wait(&mut net, 10);
    assert_eq!(net.receive(accepted), Ok(&b"one two"[..]));
    assert!(net.effects(CUT) > 0);
}

#[test]
fn a_connection_that_stays_cut_is_given_up_after_fifteen_minutes() {
    let (mut net, client, _) = connected();
    cut(&mut net);
    net.send(client, b"x").unwrap();
    assert!((925_000..960_000).contains(&readable_at(&mut net, client)));
    assert_eq!(net.receive(client), Err(ErrorKind::TimedOut));
}

#[test]
fn a_user_timeout_ends_a_connection_only_while_bytes_are_unacknowledged() {
    let (mut net, client, _) = connected();
    net.set_options(client, Options { user_timeout: Some(Duration::from_secs(2)), ..Options::default() });
    net.cut(CUT, vec![(B, A)]);
    net.advance(10 * SECOND);
    assert_eq!(net.receive(client), Err(ErrorKind::WouldBlock));
    net.send(client, b"x").unwrap();
    // The time counts from the first retransmission.
    assert!((12_400..12_480).contains(&readable_at(&mut net, client)));
    assert_eq!(net.receive(client), Err(ErrorKind::TimedOut));
}

#[test]
fn keepalive_finds_a_silent_peer_and_leaves_a_healthy_one_alone() {
    let (mut net, client, _) = connected();
    let idle = Duration::from_secs(10);
    let interval = Duration::from_secs(2);
    let keepalive = Keepalive { enabled: true, idle, interval, probes: 3 };
    net.set_options(client, Options { keepalive, ..Options::default() });
    net.advance(95 * SECOND);
    assert_eq!(net.receive(client), Err(ErrorKind::WouldBlock));
    net.lose_power(B);
    assert!((106_000..106_100).contains(&readable_at(&mut net, client)));
    assert_eq!(net.receive(client), Err(ErrorKind::TimedOut));
}

#[test]
fn a_machine_that_rebooted_resets_its_old_connections() {
    let (mut net, client, _) = connected();
    net.lose_power(B);
    net.send(client, b"x").unwrap();
    net.advance(2 * SECOND);
    assert_eq!(net.receive(client), Err(ErrorKind::WouldBlock));
    net.power_on(B);
    readable_at(&mut net, client);
    assert_eq!(net.receive(client), Err(ErrorKind::ConnectionReset));
}

#[test]
fn a_reader_that_stands_still_stops_the_writer_and_loses_nothing() {
    let (mut net, client, accepted) = connected();
    let bytes: Vec<u8> = (0..4 << 20).map(|at: u32| (at % 251) as u8).collect();
    let mut written = 0;
    for second in 2..9 {
        written += net.send(client, &bytes[written..]).unwrap_or(0);
        net.advance(second * SECOND);
    }
    assert!((128 << 10..1 << 20).contains(&written), "{written}");
    assert_eq!(net.unread(accepted).len(), 128 << 10);
    assert!(!net.readiness(client).writable);
    net.close(client);
    let mut read = Vec::new();
    while readable_at(&mut net, accepted) > 0 && !net.unread(accepted).is_empty() {
        read.extend_from_slice(net.unread(accepted));
        net.consume(accepted, usize::MAX);
    }
    assert!(read == bytes[..written]);
}

#[test]
fn a_full_backlog_makes_the_next_dial_wait_for_its_repetition() {
    let (mut net, listener) = listening(1);
    let clients = [(); 3].map(|()| dial(&mut net, server()));
    net.advance(SECOND / 2);
    assert_eq!(clients.map(|client| net.connected(client)), [Ok(()), Ok(()), Err(ErrorKind::WouldBlock)]);
    net.accept(listener).unwrap();
    net.advance(2 * SECOND);
    assert_eq!(net.connected(clients[2]), Ok(()));
}

#[test]
fn a_closed_port_refuses_and_an_unknown_address_times_out() {
    let (mut net, _) = listening(1);
    let refused = dial(&mut net, ([10, 1, 0, 1], 8).into());
    let unanswered = dial(&mut net, ([10, 9, 9, 9], 7).into());
    assert_eq!(readable_at(&mut net, refused), 2);
    assert_eq!(net.connected(refused), Err(ErrorKind::ConnectionRefused));
    assert!((127_000..135_000).contains(&readable_at(&mut net, unanswered)));
    assert_eq!(net.connected(unanswered), Err(ErrorKind::TimedOut));
}

#[test]
fn closing_with_unread_bytes_resets_after_what_was_in_flight() {
    let (mut net, client, accepted) = connected();
    net.send(client, b"request").unwrap();
    net.advance(2 * SECOND);
    net.send(accepted, b"bye").unwrap();
    net.close(accepted);
    net.advance(3 * SECOND);
    assert_eq!(net.receive(client), Ok(&b"bye"[..]));
    net.consume(client, 3);
    assert_eq!(net.receive(client), Err(ErrorKind::ConnectionReset));
    assert_eq!(net.send(client, b"x"), Err(ErrorKind::BrokenPipe));
}

#[test]
fn a_service_leads_to_a_machine_that_moved_and_its_old_connections_are_dead() {
    let (mut net, old, accepted) = connected();
    net.add_service(server(), B);
    net.readdress(B, [10, 1, 16, 1].into());
    net.send(old, b"x").unwrap();
    let new = dial(&mut net, server());
    net.advance(9 * SECOND);
    assert_eq!((net.connected(new), net.unread(accepted)), (Ok(()), &[][..]));
}

#[test]
fn listeners_that_share_a_port_share_its_connections() {
    let (mut net, _) = listening(1);
    let address = SocketAddr::new(server().ip(), 8);
    let listeners = [(); 2].map(|()| {
        let listener = net.tcp_socket(B, 1);
        set(&mut net, listener, |options| options.reuse_port = true);
        net.bind(listener, address).and_then(|_| net.listen(listener, 99)).unwrap();
        listener
    });
    (0..40).for_each(|_| _ = dial(&mut net, address));
    wait(&mut net, 10);
    let counts = listeners.map(|listener| std::iter::from_fn(|| net.accept(listener).ok()).count());
    assert!(counts[0] + counts[1] == 40 && counts.iter().all(|count| *count >= 10), "{counts:?}");
}

#[test]
fn a_deferred_connection_is_accepted_with_its_first_bytes_or_after_the_time() {
    let (mut net, listener) = listening(8);
    set(&mut net, listener, |options| options.defer_accept = Some(Duration::from_secs(3)));
    let [speaking, _silent] = [(); 2].map(|()| dial(&mut net, server()));
    net.advance(SECOND);
    net.send(speaking, b"x").unwrap();
    assert_eq!(readable_at(&mut net, listener), 1_001);
    net.accept(listener).unwrap();
    assert_eq!(readable_at(&mut net, listener), 3_001);
}

#[test]
fn a_closed_udp_port_refuses_a_connected_socket_unless_the_way_back_is_cut() {
    let (mut net, _) = listening(1);
    let socket = net.udp_socket(A, 0);
    let error = |net: &mut Net| {
        net.send_datagram(socket, server(), b"x", true).unwrap();
        wait(net, 10);
        net.take_error(socket)
    };
    assert_eq!(error(&mut net), None);
    net.connect(socket, server()).unwrap();
    assert_eq!(error(&mut net), Some(ErrorKind::ConnectionRefused));
    net.cut(CUT, vec![(B, A)]);
    assert_eq!(error(&mut net), None);
}
