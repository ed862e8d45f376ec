//! Drives a client against servers that follow a script, in virtual time.

use crate::{Cause, Client, ConnectionId, Effect, Event, Failure, Reply, Request, SessionSettings};
use std::collections::VecDeque;
use std::io::ErrorKind;
use std::time::Duration;

pub(super) const TIMEOUT: Duration = Duration::from_secs(1);

/// What the servers do with the next connection or message of the client.
#[derive(Clone)]
pub(super) enum ServerAction {
    /// The client connects to this address, and gets this greeting.
    Accept(&'static str, Vec<u8>),
    Refuse(&'static str),
    /// The client wants to connect to this address, and a scout answers that this server, or none, takes writes.
    Scout(&'static str, Option<&'static str>),
    /// The client sends a message that holds this text, and gets this reply.
    Answer(&'static str, Vec<u8>),
    /// The same, and then the server closes the connection.
    Last(&'static str, Vec<u8>),
}

pub(super) fn accept(address: &'static str) -> ServerAction {
    ServerAction::Accept(address, Vec::new())
}

pub(super) fn answer(wanted: &'static str, reply: impl AsRef<[u8]>) -> ServerAction {
    ServerAction::Answer(wanted, reply.as_ref().to_vec())
}

/// How a request has ended.
#[derive(Debug, PartialEq)]
pub(super) enum End {
    Ok(Reply),
    Failed(Failure),
    Unknown(Failure),
    Waiting,
}

impl End {
    /// The cause of a failure that certainly had no effect.
    pub(super) fn refusal(self) -> Option<Cause> {
        if let End::Failed(failure) = self { Some(failure.cause) } else { None }
    }
}

/// Runs the requests with replies in one piece, and again with replies that are split at every byte.
pub(super) fn play(settings: &SessionSettings, requests: &[Request], script: &[ServerAction]) -> Vec<End> {
    play_within(TIMEOUT, settings, requests, script)
}

/// Works like `play`, and gives each request this much time.
pub(super) fn play_within(
    timeout: Duration,
    settings: &SessionSettings,
    requests: &[Request],
    script: &[ServerAction],
) -> Vec<End> {
    let ends = [usize::MAX, 1, 3].map(|piece| {
        let client = Client::new(settings.clone(), 1);
        let mut stage =
            Stage { client, script: script.iter().cloned().collect(), now: Duration::ZERO, timeout, piece };
        let ends: Vec<End> = requests.iter().map(|request| stage.run(request)).collect();
        assert_eq!(stage.script.len(), 0, "steps are left after {ends:?}");
        ends
    });
    let [whole, bytes, pieces] = ends;
    assert!(whole == bytes && whole == pieces, "{whole:?} {bytes:?} {pieces:?}");
    whole
}

/// The end of a single request.
pub(super) fn end(settings: &SessionSettings, request: Request, script: &[ServerAction]) -> End {
    play(settings, &[request], script).remove(0)
}

struct Stage {
    client: Client,
    script: VecDeque<ServerAction>,
    now: Duration,
    timeout: Duration,
    piece: usize,
}

impl Stage {
    fn run(&mut self, request: &Request) -> End {
        self.client.begin(request.clone(), self.now + self.timeout);
        let mut pieces = VecDeque::new();
        loop {
            let answer = self.client.poll_exactly(self.now);
            let effects = self.client.take_effects();
            let was_busy = !effects.is_empty();
            effects.into_iter().for_each(|effect| self.react(effect, &mut pieces));
            match (answer, pieces.pop_front(), self.client.wake_at()) {
                (Some(Ok(reply)), ..) => return End::Ok(reply),
                (Some(Err(failure)), ..) if self.client.may_have_written() => return End::Unknown(failure),
                (Some(Err(failure)), ..) => return End::Failed(failure),
                (None, Some((id, Some(piece))), _) => self.client.deliver(id, Event::Received(&piece)),
                (None, Some((id, None)), _) => {
                    self.client.deliver(id, Event::Ended(ErrorKind::UnexpectedEof))
                }
                (None, None, _) if was_busy => {}
                (None, None, Some(time)) => self.now = time,
                (None, None, None) => return End::Waiting,
            }
        }
    }

    /// A piece without bytes closes the connection.
    fn react(&mut self, effect: Effect, pieces: &mut VecDeque<(ConnectionId, Option<Vec<u8>>)>) {
        const FAREWELLS: [&[u8]; 5] = [
            b"X\0\0\0\x04",
            b"\x01\0\0\0\x01",
            crate::amqp::FAREWELL,
            crate::bolt::GOODBYE,
            crate::zookeeper::FAREWELL,
        ];
        let (id, seen) = match effect {
            Effect::Close(_) | Effect::Inquire(..) | Effect::SuggestScout => return,
            Effect::Send(_, bytes) if FAREWELLS.contains(&bytes.as_slice()) => return,
            Effect::Send(id, bytes) => (id, format!("message {}", bytes.escape_ascii())),
            Effect::Connect(id, to) => (id, format!("connection to {to}")),
        };
        let step = self.script.pop_front().unwrap_or_else(|| panic!("the script has no step for the {seen}"));
        let (kind, wanted, reply) = match &step {
            ServerAction::Accept(to, greeting) => ("connection", to, greeting.as_slice()),
            ServerAction::Refuse(to) | ServerAction::Scout(to, _) => ("connection", to, &[][..]),
            ServerAction::Answer(text, reply) | ServerAction::Last(text, reply) => {
                ("message", text, reply.as_slice())
            }
        };
        assert!(
            seen.starts_with(kind) && seen.contains(wanted),
            "wanted a {kind} with `{wanted}`, got the {seen}"
        );
        pieces.extend(reply.chunks(self.piece).map(|piece| (id, Some(piece.to_vec()))));
        match step {
            ServerAction::Accept(..) => self.client.deliver(id, Event::Connected),
            ServerAction::Refuse(_) => self.client.deliver(id, Event::Ended(ErrorKind::ConnectionRefused)),
            ServerAction::Scout(_, primary) => {
                let primary = primary.map(|it| it.parse().unwrap());
                self.client.deliver(id, Event::Directions(primary.as_ref()));
            }
            ServerAction::Last(..) => pieces.push_back((id, None)),
            ServerAction::Answer(..) => {}
        }
    }
}

/// Messages of PostgreSQL.
pub(super) mod postgresql {
    use super::{ServerAction, accept, answer};

    pub(in crate::tests) fn message(tag: u8, body: &[u8]) -> Vec<u8> {
        [&[tag][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
    }

    pub(in crate::tests) fn ready(before: &[Vec<u8>]) -> Vec<u8> {
        [before.concat(), message(b'Z', b"I")].concat()
    }

    pub(in crate::tests) fn row(columns: &[&str]) -> Vec<u8> {
        let cell = |text: &&str| [&(text.len() as u32).to_be_bytes(), text.as_bytes()].concat();
        let cells: Vec<u8> = columns.iter().flat_map(cell).collect();
        ready(&[
            message(b'D', &[&[0, columns.len() as u8], &cells[..]].concat()),
            message(b'C', b"SELECT 1\0"),
        ])
    }

    pub(in crate::tests) fn error(code: &str) -> Vec<u8> {
        message(b'E', format!("SERROR\0C{code}\0Mrefused\0\0").as_bytes())
    }

    pub(in crate::tests) fn welcome() -> Vec<u8> {
        ready(&[message(b'R', &[0; 4]), message(b'S', b"a\0b\0")])
    }

    /// A login without a password, and the question for the role.
    pub(in crate::tests) fn session(address: &'static str, in_recovery: &str) -> Vec<ServerAction> {
        vec![accept(address), answer("postgres", welcome()), answer("recovery", row(&[in_recovery, "off"]))]
    }
}

/// Packets of MySQL.
pub(super) mod mysql {
    use super::{ServerAction, answer};

    pub(in crate::tests) fn packet(number: u8, payload: &[u8]) -> Vec<u8> {
        [&payload.len().to_le_bytes()[..3], &[number], payload].concat()
    }

    pub(in crate::tests) fn ok(number: u8, affected: u8) -> Vec<u8> {
        packet(number, &[0, affected, 0, 2, 0, 0, 0])
    }

    pub(in crate::tests) fn error(number: u8, code: u16) -> Vec<u8> {
        packet(number, &[&[0xff][..], &code.to_le_bytes(), b"#HY000refused"].concat())
    }

    pub(in crate::tests) fn rows(rows: &[&[&str]]) -> Vec<u8> {
        let cell = |text: &&str| [&[0xfc][..], &(text.len() as u16).to_le_bytes(), text.as_bytes()].concat();
        let end = || vec![0xfe, 0, 0, 2, 0];
        let rows = rows.iter().map(|row| row.iter().flat_map(cell).collect());
        let payloads = [vec![1], b"\x03def".to_vec(), end()].into_iter().chain(rows).chain([end()]);
        payloads.zip(1..).flat_map(|(payload, number)| packet(number, &payload)).collect()
    }

    /// The salt is `abcdefghijklmnopqrst`.
    pub(in crate::tests) fn greeting(address: &'static str, plugin: &str) -> ServerAction {
        let parts =
            [&b"\x0a9.6\0idid"[..], b"abcdefgh\0", &[1; 18], b"ijklmnopqrst\0", plugin.as_bytes(), b"\0"];
        ServerAction::Accept(address, packet(0, &parts.concat()))
    }

    pub(in crate::tests) fn login(address: &'static str) -> Vec<ServerAction> {
        vec![
            greeting(address, "mysql_native_password"),
            answer("root", ok(2, 0)),
            answer("autocommit", ok(1, 0)),
        ]
    }

    pub(in crate::tests) fn session(address: &'static str, read_only: &str) -> Vec<ServerAction> {
        [login(address), vec![answer("read_only", rows(&[&["read_only", read_only]]))]].concat()
    }
}

/// A response of HTTP.
pub(super) fn response(status: u16, body: &str) -> String {
    format!("HTTP/1.1 {status} Words\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}
