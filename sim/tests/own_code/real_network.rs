//! Tests that the code in a drill reaches no real socket. Every address here belongs to a socket of the test.

use super::{Nobody, with_fault};
use firedrill::own::{Drill, Env};
use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::unix::net::{UnixListener, UnixStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, mpsc};

/// Runs servers that do this at their start and ignore its result. Returns the message if the drill fails.
fn failure<F: Future + 'static>(start: impl Fn() -> F + 'static) -> Option<String> {
    let server = move |_: Env| {
        let started = start();
        async move {
            started.await;
            std::future::pending().await
        }
    };
    let drill = Drill::text(&with_fault(""), "crash.json", server, |_| Nobody);
    let panic = catch_unwind(AssertUnwindSafe(|| drill.run("1"))).err()?;
    Some(*panic.downcast::<String>().expect("a text"))
}

fn assert_refused<F: Future + 'static>(attempt: &str, start: impl Fn() -> F + 'static) {
    let message = failure(start).expect("the drill fails");
    for words in ["seed 1: your code tried to use the real network", attempt, "own::net"] {
        assert!(message.contains(words), "no {words}: {message}");
    }
}

fn listener() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

fn assert_nothing_arrived<T: std::fmt::Debug>(result: io::Result<T>) {
    assert_eq!(result.expect_err("nothing has arrived").kind(), ErrorKind::WouldBlock);
}

#[test]
fn no_task_thread_or_program_of_a_server_opens_a_real_connection() {
    let (listener, address) = listener();
    let attempt = format!("connect to {address}");
    let dial = move || TcpStream::connect(address);
    assert_refused(&attempt, move || async move { dial() });
    assert_refused(&attempt, move || async move { dial().expect("a panic does not hide the cause") });
    assert_refused(&attempt, move || tokio::net::TcpStream::connect(address));
    // This is how reqwest and hyper connect.
    assert_refused(&attempt, move || tokio::net::TcpSocket::new_v4().unwrap().connect(address));
    assert_refused(&attempt, move || tokio::task::spawn_blocking(dial));
    assert_refused(&attempt, move || async move {
        std::thread::spawn(move || std::thread::spawn(dial).join()).join()
    });
    assert_refused(&attempt, move || async move {
        let script = format!("exec 3<> /dev/tcp/127.0.0.1/{}", address.port());
        std::process::Command::new("bash").args(["-c", &script]).output()
    });
    assert_nothing_arrived(listener.accept());
}

#[test]
fn a_server_sends_no_real_datagram_and_listens_on_no_real_port() {
    let receiver = UdpSocket::bind("127.0.0.1:0").unwrap();
    receiver.set_nonblocking(true).unwrap();
    let address = receiver.local_addr().unwrap();
    assert_refused("bind to 127.0.0.1:0", move || async move {
        UdpSocket::bind("127.0.0.1:0")?.send_to(b"x", address)
    });
    let of_test = UdpSocket::bind("127.0.0.1:0").unwrap();
    assert_refused(&format!("send to {address}"), move || std::future::ready(of_test.send_to(b"x", address)));
    assert_refused("bind to 127.0.0.1:0", || tokio::net::TcpListener::bind("127.0.0.1:0"));
    assert_nothing_arrived(receiver.recv(&mut [0]));
}

#[test]
fn a_server_reaches_no_real_unix_socket() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("socket");
    let listener = UnixListener::bind(&path).unwrap();
    listener.set_nonblocking(true).unwrap();
    let attempt = format!("connect to the Unix socket {path:?}");
    assert_refused(&attempt, move || std::future::ready(UnixStream::connect(&path)));
    assert_nothing_arrived(listener.accept());
}

#[test]
fn a_pair_of_sockets_works_in_a_server() {
    let exchange = || -> io::Result<()> {
        let (mut one, mut other) = UnixStream::pair()?;
        one.write_all(b"a")?;
        assert_eq!(one.write_vectored(&[IoSlice::new(b"b")])?, 1);
        other.read_exact(&mut [0; 2])
    };
    assert_eq!(failure(move || async move { exchange().unwrap() }), None);
}

#[test]
fn a_thread_that_outlives_the_drill_stays_without_the_real_network() {
    let (listener, address) = listener();
    let (sender, threads) = mpsc::channel();
    let drill_is_running = Arc::new(Mutex::new(()));
    let running = drill_is_running.lock().unwrap();
    let shared = drill_is_running.clone();
    let start = move || {
        let shared = shared.clone();
        let dial_later = move || {
            drop(shared.lock());
            TcpStream::connect(address)
        };
        std::future::ready(sender.send(std::thread::spawn(dial_later)))
    };
    assert_eq!(failure(start), None);
    drop(running);
    let have_connected = Vec::from_iter(threads.try_iter().map(|thread| thread.join().unwrap().is_ok()));
    assert_eq!(have_connected, [false; 2]);
    assert_nothing_arrived(listener.accept());
}

#[test]
fn other_threads_keep_the_real_network_during_and_after_a_drill() {
    let (_listener, address) = listener();
    let (ask, requests) = mpsc::channel();
    let (answer, answers) = mpsc::channel();
    let other_test = std::thread::spawn(move || {
        for () in requests {
            answer.send(TcpStream::connect(address).is_ok()).unwrap();
        }
    });
    let answers = std::rc::Rc::new(answers);
    let start = move || {
        ask.send(()).unwrap();
        let answers = answers.clone();
        async move { assert_eq!(answers.recv(), Ok(true)) }
    };
    assert_eq!(failure(start), None);
    other_test.join().unwrap();
    TcpStream::connect(address).unwrap();
}
