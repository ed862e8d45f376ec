//! Tests Unix sockets and sockets that a server configures itself, including after a restart.

use super::machines::{notes, of_one};
use firedrill::own::{fs, net};
use std::future::pending;
use std::io::{self, ErrorKind};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::time::sleep;

const CRASH: &str = r#"{"crash": {"target": "one", "at": "5s", "restart_after": "1s"}}"#;

#[test]
fn the_name_of_a_unix_socket_outlives_its_process() {
    let notes = notes(CRASH, |_, note| async move {
        const PATH: &str = "/app.sock";
        let listener = match net::UnixListener::bind(PATH) {
            Ok(listener) => listener,
            Err(error) => {
                note(Err(error.kind()));
                note(net::UnixStream::connect(PATH).await.map_err(|error| error.kind()).map(|_| 0));
                fs::remove_file(PATH).await?;
                net::UnixListener::bind(PATH)?
            }
        };
        let client = tokio::task::spawn_local(async {
            let mut client = net::UnixStream::connect(PATH).await?;
            client.write_all(b"ping").await?;
            client.read_u8().await
        });
        let (mut stream, _) = listener.accept().await?;
        stream.read_exact(&mut [0; 4]).await?;
        stream.write_u8(7).await?;
        note(client.await?.map_err(|error| error.kind()));
        pending().await
    });
    let of = |start| of_one(notes.clone(), start);
    assert_eq!(of(1), [Ok(7)]);
    assert_eq!(of(2), [Err(ErrorKind::AddrInUse), Err(ErrorKind::ConnectionRefused), Ok(7)]);
}

/// How `one` can bind its address, with SO_REUSEADDR if it must, at its first start and after a fault.
fn bound_around(fault: &str) -> [Vec<Result<(), ErrorKind>>; 2] {
    let notes = notes(fault, |env, note| async move {
        if env.name() == "two" {
            sleep(Duration::from_secs(1)).await;
            let _client = net::TcpStream::connect(env.servers()[0].1).await?;
            return pending().await;
        }
        let socket = net::TcpSocket::new_v4()?;
        let bound = socket.bind(env.address().into());
        note(bound.as_ref().map_err(io::Error::kind).copied());
        if bound.is_err() {
            socket.set_reuseaddr(true)?;
            note(socket.bind(env.address().into()).map_err(|error| error.kind()));
        }
        let listener = socket.listen(1)?;
        let _stream = listener.accept().await?;
        pending().await
    });
    [1, 2].map(|start| of_one(notes.clone(), start))
}

#[test]
fn a_restarted_server_needs_so_reuseaddr_unless_its_machine_was_off() {
    assert_eq!(bound_around(CRASH), [vec![Ok(())], vec![Err(ErrorKind::AddrInUse), Ok(())]]);
    assert_eq!(bound_around(&CRASH.replace("crash", "host_crash")), [vec![Ok(())], vec![Ok(())]]);
}

#[test]
fn small_buffers_hold_a_writer_up() {
    let notes = notes(CRASH, |env, note| async move {
        let socket = net::TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.set_recv_buffer_size(1_000)?;
        socket.bind(env.address().into())?;
        let _listener = socket.listen(8)?;
        let socket = net::TcpSocket::new_v4()?;
        socket.set_send_buffer_size(500)?;
        let stream = socket.connect(env.address().into()).await?;
        note(stream.try_write(&[0; 9_999])?);
        pending().await
    });
    assert_eq!(of_one(notes, 1), [1_500]);
}

#[test]
fn a_request_in_two_writes_is_delayed_unless_nagles_algorithm_is_off() {
    let notes = notes(CRASH, |env, note| async move {
        let listener = net::TcpListener::bind(env.address()).await?;
        let mut client = net::TcpStream::connect(env.address()).await?;
        let (mut server, _) = listener.accept().await?;
        for round in 0..3 {
            let began = tokio::time::Instant::now();
            client.write_u8(1).await?;
            client.write_u8(2).await?;
            server.read_u16().await?;
            server.write_u8(3).await?;
            client.read_u8().await?;
            note((client.nodelay()?, began.elapsed() >= Duration::from_millis(40)));
            client.set_nodelay(round > 0)?;
        }
        pending().await
    });
    // A new connection acknowledges at once.
    assert_eq!(of_one(notes, 1), [(false, false), (false, true), (true, false)]);
}

#[test]
fn what_is_not_simulated_is_refused_by_name() {
    let real = std::net::TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let real = &*Box::leak(Box::new(real));
    let notes = notes(CRASH, move |_, note| async move {
        let real = real.try_clone()?;
        note(net::TcpListener::from_std(real).expect_err("it is real").to_string());
        let socket = net::TcpSocket::new_v4()?;
        note(socket.set_reuseport(true).expect_err("it is missing").to_string());
        note(socket.set_tos_v4(8).expect_err("it is missing").to_string());
        pending().await
    });
    let expected = [
        "a socket of std is outside the simulation: use TcpListener::bind",
        "SO_REUSEPORT is not simulated: let one socket listen in a drill",
        "IP_TOS is not simulated: do not set it in a drill",
    ];
    assert_eq!(of_one(notes, 1), expected);
}

/// What `two` notes of a connection to `one`, which ends at 5 s and returns a second later: what it reads, and whether it can
/// still write.
fn heard_by_a_peer(fault: &str) -> Vec<Result<u8, ErrorKind>> {
    let notes = notes(fault, |env, note| async move {
        if env.name() == "one" {
            let listener = net::TcpListener::bind(env.address()).await?;
            let _stream = listener.accept().await?;
            return pending().await;
        }
        sleep(Duration::from_secs(1)).await;
        let mut stream = net::TcpStream::connect(env.servers()[0].1).await?;
        let read = tokio::time::timeout(Duration::from_secs(9), stream.read_u8()).await;
        note(read.map_or(Err(ErrorKind::TimedOut), |read| read.map_err(|error| error.kind())));
        _ = stream.write_u8(1).await;
        sleep(Duration::from_secs(1)).await;
        note(stream.write_u8(2).await.map_err(|error| error.kind()).map(|()| 0));
        pending().await
    });
    notes.into_iter().filter(|note| note.0 == "two").map(|note| note.2).collect()
}

#[test]
fn a_peer_hears_of_a_killed_process_but_not_of_a_power_loss() {
    let killed = heard_by_a_peer(CRASH);
    assert_eq!(killed, [Err(ErrorKind::UnexpectedEof), Err(ErrorKind::BrokenPipe)]);
    let without_power = heard_by_a_peer(&CRASH.replace("crash", "host_crash"));
    assert_eq!(without_power, [Err(ErrorKind::TimedOut), Err(ErrorKind::BrokenPipe)]);
}

#[test]
fn a_full_socket_for_datagrams_lets_its_senders_wait() {
    let notes = notes(CRASH, |_, note| async move {
        const PATH: &str = "/log.sock";
        let sender = net::UnixDatagram::unbound()?;
        let receiver = match net::UnixDatagram::bind(PATH) {
            Ok(receiver) => receiver,
            Err(error) => {
                note(Err(error.kind()));
                note(sender.send_to(b"lost", PATH).await.map_err(|error| error.kind()));
                fs::remove_file(PATH).await?;
                net::UnixDatagram::bind(PATH)?
            }
        };
        while sender.try_send_to(b"line", PATH).is_ok() {}
        let waits = tokio::task::spawn_local(async move { sender.send_to(b"last one", PATH).await });
        sleep(Duration::from_secs(1)).await;
        assert!(!waits.is_finished(), "there is no space");
        let mut received = 0;
        while receiver.recv(&mut [0; 2]).await? == 2 {
            received += 1;
            if received == 513 {
                break;
            }
        }
        note(Ok(received));
        note(waits.await?.map_err(|error| error.kind()));
        pending().await
    });
    let of = |start| of_one(notes.clone(), start);
    assert_eq!(of(1), [Ok(513), Ok(8)]);
    assert_eq!(of(2), [Err(ErrorKind::AddrInUse), Err(ErrorKind::ConnectionRefused), Ok(513), Ok(8)]);
}

#[test]
fn a_connected_socket_for_datagrams_hears_only_its_peer() {
    let notes = notes(CRASH, |_, note| async move {
        let named = net::UnixDatagram::bind("/named.sock")?;
        let (one, other) = net::UnixDatagram::pair()?;
        one.send(b"pair").await?;
        note(other.recv(&mut [0; 9]).await.map_err(|error| error.kind()));
        let peer = net::UnixDatagram::bind("/peer.sock")?;
        named.connect("/peer.sock")?;
        note(one.send_to(b"no", "/named.sock").await.map_err(|error| error.kind()));
        peer.send_to(b"yes", "/named.sock").await?;
        let (length, from) = named.recv_from(&mut [0; 9]).await?;
        assert_eq!(from.as_pathname(), Some("/peer.sock".as_ref()));
        note(Ok(length));
        drop(peer);
        note(named.send(b"gone").await.map_err(|error| error.kind()));
        pending().await
    });
    let expected = [Ok(4), Err(ErrorKind::PermissionDenied), Ok(3), Err(ErrorKind::ConnectionRefused)];
    assert_eq!(of_one(notes, 1), expected);
}

#[test]
fn a_datagram_can_be_looked_at_and_stays() {
    let notes = notes(CRASH, |_, note| async move {
        let one = net::UdpSocket::bind("127.0.0.1:0").await?;
        let other = net::UdpSocket::bind("127.0.0.1:0").await?;
        let now = |buf: &mut [u8]| other.try_io(Interest::READABLE, || other.try_recv(buf));
        note(now(&mut [0; 9]).map_err(|error| error.kind()));
        one.send_to(b"hello", other.local_addr()?).await?;
        assert_eq!(other.peek_sender().await?, one.local_addr()?);
        note(other.peek(&mut [0; 3]).await.map_err(|error| error.kind()));
        note(now(&mut [0; 9]).map_err(|error| error.kind()));
        pending().await
    });
    assert_eq!(of_one(notes, 1), [Err(ErrorKind::WouldBlock), Ok(3), Ok(5)]);
}
