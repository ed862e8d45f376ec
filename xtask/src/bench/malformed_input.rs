//! Sends hostile input to a node on real sockets: random bytes, oversized messages, incomplete messages, single bytes,
//! and requests whose replies are never read. Every kind of node must reply with an error or disconnect, retain almost
//! no memory, and keep serving other clients.

use super::figure::{Bar, Table};
use super::live::Node;
use super::{Bench, Error};
use firedrill_contract::{Random, stream};
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

/// Connections of each kind.
const STRANGERS: usize = 100;
/// A node has this long to answer or to hang up.
const PATIENCE: Duration = Duration::from_secs(10);
/// Bytes of the unfinished messages of all strangers together.
const HALVES: usize = 32 << 20;
/// What a node may keep of all that, in MiB: one peer's outbox (8), as much again for the allocator, and what halves there are.
const KEPT_MIB: f64 = 24.0 + ((2 * HALVES) >> 20) as f64;

/// What a port speaks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Language {
    Resp,
    Bolt,
}

/// A kind of node, how it is started, and where.
struct Kind {
    name: &'static str,
    arguments: &'static [&'static str],
    port: u16,
    language: Language,
}

const KINDS: &[Kind] = &[
    Kind {
        name: "data node",
        arguments: &["--role", "data", "--keep", "nothing", "--listen", "HOST:6379"],
        port: 6379,
        language: Language::Resp,
    },
    Kind {
        name: "sentinel",
        arguments: &["--role", "sentinel", "--primary", "HOST:6379", "--listen", "HOST:26379"],
        port: 26379,
        language: Language::Resp,
    },
    Kind {
        name: "cluster node",
        arguments: &["--of", "cluster/primary-killed", "--name", "node-1", "--network", "N"],
        port: 7000,
        language: Language::Resp,
    },
    Kind {
        name: "coordinator",
        arguments: &["--of", "memgraph/main-killed", "--name", "coordinator-1", "--network", "N"],
        port: 7687,
        language: Language::Bolt,
    },
];

pub(super) fn measure<W: Write>(bench: &Bench<'_>, table: &mut Table<W>) -> Result<(), Error> {
    for kind in KINDS {
        table.heading(&format!("misbehaving peers of a {}, {STRANGERS} of each kind", kind.name))?;
        let scenarios = bench.gallery.to_string_lossy();
        let node = Node::start(&[&["--scenarios", &scenarios], kind.arguments].concat(), kind.port)?;
        greets(&mut node.dial()?, kind.language)?;
        let before = node.resident();
        let all = Bar::AtLeast(STRANGERS as f64);
        for (what, attack) in ATTACKS {
            let survived =
                (0..STRANGERS).filter(|number| attack(&node, kind.language, *number as u64).is_ok());
            table.figure(what, survived.count() as f64, "of them", all)?;
        }
        let halves: Vec<io::Result<TcpStream>> = (0..STRANGERS).map(|_| half(&node, kind.language)).collect();
        deaf(&node, kind.language)?;
        let served = greets(&mut node.dial()?, kind.language).is_ok();
        table.figure(
            "another client is served meanwhile",
            f64::from(u8::from(served)),
            "",
            Bar::AtLeast(1.0),
        )?;
        table.figure(
            "growth with partial requests and unread replies",
            node.resident() - before,
            "MiB",
            Bar::AtMost(KEPT_MIB),
        )?;
        drop(halves);
    }
    Ok(())
}

/// What one stranger does; an error if the node lets it hang.
type Attack = fn(&Node, Language, u64) -> io::Result<()>;

const ATTACKS: [(&str, Attack); 3] = [
    ("random bytes: answered, and closed on disconnect", noise),
    ("oversized input: refused at once", too_much),
    ("one byte at a time: served", slow),
];

/// A healthy exchange: PING, or the handshake.
fn greets(peer: &mut TcpStream, language: Language) -> io::Result<()> {
    peer.write_all(greeting(language))?;
    answered(peer, language)
}

fn greeting(language: Language) -> &'static [u8] {
    match language {
        Language::Resp => b"*1\r\n$4\r\nPING\r\n",
        Language::Bolt => b"\x60\x60\xb0\x17\0\0\x02\x05\0\0\0\0\0\0\0\0\0\0\0\0",
    }
}

fn answered(peer: &mut TcpStream, language: Language) -> io::Result<()> {
    peer.set_read_timeout(Some(PATIENCE))?;
    let mut answer = [0; 4];
    peer.read_exact(&mut answer)?;
    let wanted: &[u8; 4] = if language == Language::Resp { b"+PON" } else { &[0, 0, 2, 5] };
    if answer == *wanted { Ok(()) } else { Err(io::Error::other("an unexpected answer")) }
}

/// Reads until the node hangs up.
fn until_over(peer: &mut TcpStream) -> io::Result<()> {
    peer.set_read_timeout(Some(PATIENCE))?;
    let mut buffer = [0; 4096];
    loop {
        match peer.read(&mut buffer) {
            Ok(0) => return Ok(()),
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::ConnectionReset => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}

fn noise(node: &Node, language: Language, number: u64) -> io::Result<()> {
    let mut random = stream(number, 1, 1, 1);
    let mut peer = node.dial()?;
    // Half of them begin as a peer would.
    if number.is_multiple_of(2) {
        peer.write_all(greeting(language))?;
    }
    let bytes: Vec<u8> = (0..4096).map(|_| random.between(0, 255) as u8).collect();
    // The node may have hung up before all of it has left.
    let _ = peer.write_all(&bytes).and_then(|()| peer.shutdown(Shutdown::Write));
    until_over(&mut peer)
}

fn too_much(node: &Node, language: Language, number: u64) -> io::Result<()> {
    let mut peer = node.dial()?;
    let (once, often): (&[u8], Vec<u8>) = match (language, number % 3) {
        (Language::Resp, 0) => (b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9999999999\r\n", Vec::new()),
        (Language::Resp, 1) => (b"*9999999\r\n", Vec::new()),
        (Language::Resp, _) => (b"GET ", vec![b'x'; 1 << 10]),
        // Chunks of one message that never ends.
        (Language::Bolt, _) => (greeting(language), [&[0xff, 0xff], &*vec![0x90; 0xffff]].concat()),
    };
    peer.write_all(once)?;
    // Until the node has had enough: its bounds are far below so many.
    for _ in 0..1 << 10 {
        if often.is_empty() || peer.write_all(&often).is_err() {
            break;
        }
    }
    until_over(&mut peer)
}

#[expect(clippy::disallowed_methods, reason = "a slow peer takes real time")]
fn slow(node: &Node, language: Language, _: u64) -> io::Result<()> {
    let mut peer = node.dial()?;
    peer.set_nodelay(true)?;
    for byte in greeting(language) {
        peer.write_all(&[*byte])?;
        std::thread::sleep(Duration::from_micros(200));
    }
    answered(&mut peer, language)
}

/// Something that never becomes whole, and stays.
fn half(node: &Node, language: Language) -> io::Result<TcpStream> {
    let mut peer = node.dial()?;
    let bytes = HALVES / STRANGERS;
    match language {
        Language::Resp => {
            write!(peer, "*2\r\n$4\r\nECHO\r\n${}\r\n", 2 * bytes)?;
            peer.write_all(&vec![b'x'; bytes])?;
        }
        Language::Bolt => {
            peer.write_all(greeting(language))?;
            for _ in 0..bytes / 0xffff {
                peer.write_all(&[0xff, 0xff])?;
                peer.write_all(&[0x90; 0xffff])?;
            }
        }
    }
    Ok(peer)
}

/// Asks for hundreds of megabytes of answers and reads none of them.
fn deaf(node: &Node, language: Language) -> io::Result<()> {
    let mut peer = node.dial()?;
    peer.set_write_timeout(Some(Duration::from_secs(1)))?;
    let question: &[u8] = match language {
        Language::Resp => b"INFO\r\n",
        // HELLO, which is answered with what the server is.
        Language::Bolt => b"\0\x03\xb1\x01\xa0\0\0",
    };
    if language == Language::Bolt {
        peer.write_all(greeting(language))?;
    }
    let many = question.repeat(10_000);
    // The node hangs up, or stops reading.
    let _ = (0..100).try_for_each(|_| peer.write_all(&many));
    Ok(())
}
