//! Tests the filters of machines.

use super::*;

fn only(protocol: Protocol, port: u16) -> Option<Vec<Permit>> {
    Some(vec![Permit::new([10, 1, 0, 0].into()..=[10, 1, 0, 1].into(), protocol, port..=port)])
}

#[test]
fn a_filter_drops_new_connections_silently_and_spares_established_ones() {
    let (mut net, client, accepted) = connected();
    net.set_filter(B, Filter { inbound: only(Protocol::Tcp, 8), outbound: Some(Vec::new()) });
    let second = dial(&mut net, server());
    net.send(client, b"one").unwrap();
    wait(&mut net, 2_000);
    assert_eq!(net.connected(second), Err(ErrorKind::WouldBlock));
    assert_eq!(read(&mut net, accepted), b"one");
    assert_eq!(net.take_dropped(), [Dropped { from: net.address_of(A), to: server(), is_inbound: true }]);
    net.set_filter(B, Filter { inbound: only(Protocol::Tcp, 7), outbound: Some(Vec::new()) });
    wait(&mut net, 2_000);
    assert_eq!(net.connected(second), Ok(()));
}

#[test]
fn a_datagram_opens_the_way_for_its_replies() {
    let (mut net, _) = listening(1);
    net.set_filter(A, Filter { inbound: Some(Vec::new()), outbound: only(Protocol::Udp, 7) });
    let ends = [A, B].map(|host| {
        let socket = net.udp_socket(host, 0);
        let address = SocketAddr::new(net.address_of(host), 7);
        net.bind(socket, address).unwrap();
        (socket, address)
    });
    let arrives = |(from, to): (usize, usize)| {
        net.send_datagram(ends[from].0, ends[to].1, b"a", false).unwrap();
        wait(&mut net, 10);
        net.receive_datagram(ends[to].0, false).is_ok()
    };
    assert_eq!([(1, 0), (0, 1), (1, 0)].map(arrives), [false, true, true]);
}
