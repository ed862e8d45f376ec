//! Tests the ways into a cluster.

use super::*;

const RELAY: HostIndex = HostIndex(2);

#[test]
fn a_socket_outside_reaches_only_a_node_port_and_depends_on_its_machine() {
    let (mut net, listener) = listening(8);
    let entrance = SocketAddr::from(([10, 1, 0, 2], 30_000));
    net.set_translations(A, BTreeMap::from([(entrance, vec![server()])]).into());
    net.set_entrances([entrance].into());
    net.keep_outside(A, 0, net.address_of(A));
    let [direct, relayed] = [server(), entrance].map(|to| dial(&mut net, to));
    wait(&mut net, 100);
    assert_eq!([direct, relayed].map(|id| net.connected(id)), [Err(ErrorKind::WouldBlock), Ok(())]);
    let accepted = net.accept(listener).unwrap();
    assert_eq!(net.peer_address(accepted).map(|it| it.ip()), Some(entrance.ip()));
    net.send(relayed, b"one").unwrap();
    wait(&mut net, 100);
    net.lose_power(RELAY);
    net.send(relayed, b"two").unwrap();
    wait(&mut net, 2_000);
    assert_eq!(read(&mut net, accepted), b"one");
    net.power_on(RELAY);
    assert_eq!(net.receive(relayed), Err(ErrorKind::ConnectionReset));
}
