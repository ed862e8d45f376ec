//! This module implements RESP, the wire protocol of Redis, Valkey and Pika, for data nodes, sentinels and their
//! clients.
//!
//! [`Resp`] is the codec of one connection. The server side reads commands, as arrays of strings or inline, and writes
//! replies in RESP2, or in RESP3 after HELLO 3. The client side reads both versions. It remembers its unanswered
//! commands, because the meaning of a reply depends on the command. After PSYNC, a connection carries a snapshot
//! ([`rdb`]) and then the replication stream.
//!
//! Sources: the RESP2 and RESP3 specifications of the Redis documentation; the replication handshake and the texts of
//! INFO, ROLE and SENTINEL as Redis 7.0 and Valkey 9.1 send them.

pub mod about;
pub mod command;
pub mod frame;
pub mod names;
pub mod rdb;
pub mod reply;
pub mod table;
pub mod write;

use about::{Present, Process, Sections};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use firedrill_contract::System;
use firedrill_driver::driver::{BadInput, Codec, Side, Wire};
use firedrill_protocols::redis::wire::message::{Command, Message, Push, Reply, Snapshot};
use firedrill_protocols::redis::wire::values::{Datum, Hex, ReplId};
use frame::{LINE_MAX, Scanner};
use reply::{Expected, Instances};
use std::collections::VecDeque;
use std::rc::Rc;
use write::Protocol;

/// Keys of a snapshot that are handed over as one message.
const KEYS_PER_MESSAGE: usize = 128;

/// The codec of one RESP connection.
#[derive(Clone, Debug)]
pub struct Resp {
    side: Side,
    scanner: Scanner,
    /// Bytes of an unfinished inline command known to hold no line end.
    searched: usize,
    protocol: Protocol,
    /// Channels and patterns the connection listens to, as far as its pushes told.
    subscriptions: u32,
    shard_subscriptions: u32,
    /// The commands without a reply yet, oldest first, by the form their reply has.
    unanswered: VecDeque<Expected>,
    link: Link,
    writer: rdb::Writer,
    reader: rdb::Reader,
    /// The process that was dialled, if it tells of itself.
    process: Option<Present>,
    /// What names in replies stand for.
    addresses: names::Addresses,
}

/// What a connection has become.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Link {
    None,
    /// We wait for the header of a snapshot.
    Header,
    /// A snapshot is coming, with the mark that ends it; none if it ends by itself.
    Snapshot(Option<ReplId>),
    /// The snapshot is over but for its mark.
    Mark(ReplId),
    Stream,
}

impl Resp {
    pub fn new(side: Side) -> Self {
        Resp {
            side,
            scanner: Scanner::new(side == Side::Dialled),
            searched: 0,
            protocol: Protocol::default(),
            subscriptions: 0,
            shard_subscriptions: 0,
            unanswered: VecDeque::new(),
            link: Link::None,
            writer: rdb::Writer::default(),
            reader: rdb::Reader::default(),
            process: None,
            addresses: names::Addresses::default(),
        }
    }

    /// Version of the protocol that we write.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    // --------------------------------------------------------------------------------------------------- writing

    fn write(&mut self, message: &Message, out: &mut BytesMut) {
        match message {
            Message::Command(command) => {
                write::command(command, out);
                if self.side == Side::Dialled && self.link == Link::None {
                    self.unanswered.extend(reply::expected(command));
                }
            }
            Message::Reply(reply) => self.write_reply(reply, out),
            Message::Push(push) => {
                match push {
                    Push::Subscribed { count, .. } | Push::Unsubscribed { count, .. } => {
                        self.subscriptions = *count
                    }
                    Push::ShardSubscription { count, .. } => self.shard_subscriptions = *count,
                    Push::Published { .. } | Push::ShardPublished { .. } => {}
                }
                write::push(push, self.protocol, out);
            }
            Message::Snapshot(piece) => self.write_snapshot(piece, out),
            Message::Stream { command, .. } | Message::Missed { command, .. } => write::command(command, out),
        }
    }

    fn write_reply(&mut self, reply: &Reply, out: &mut BytesMut) {
        // On the accepting side, too, the form of a reply may depend on its command.
        let asked = self.unanswered.pop_front();
        match (asked, reply) {
            (Some(Expected::Commands(asked)), _) => return table::write(asked, out),
            (Some(Expected::Misused(misuse)), _) => return misuse.write(out),
            (Some(Expected::Sections(sections)), Reply::Info(info)) => {
                let text = sections.of_text(&info.to_string(), self.process.as_ref());
                return write::bulk(text.as_bytes(), out);
            }
            (Some(Expected::Sections(sections)), Reply::Text(info)) => {
                let text = sections.of_text(info, self.process.as_ref());
                return write::bulk(text.as_bytes(), out);
            }
            _ => {}
        }
        match reply {
            Reply::Hello(server) if server.protocol >= 3 => self.protocol = Protocol::Resp3,
            Reply::Hello(_) => self.protocol = Protocol::Resp2,
            Reply::Simple(text) if **text == *"RESET" => {
                (self.protocol, self.subscriptions, self.shard_subscriptions) = (Protocol::Resp2, 0, 0)
            }
            _ => {}
        }
        let subscribed =
            self.subscriptions + self.shard_subscriptions > 0 && self.protocol == Protocol::Resp2;
        match reply {
            Reply::Instances(list) if asked == Some(Expected::Instances(Instances::OnePrimary)) => {
                list.iter().for_each(|instance| write::instance(instance, self.protocol, out));
            }
            Reply::Pong if subscribed => write::subscribed_pong(out),
            _ => write::reply(reply, self.protocol, out),
        }
    }

    fn write_snapshot(&mut self, piece: &Snapshot, out: &mut BytesMut) {
        match piece {
            Snapshot::KeepAlive => out.put_u8(b'\n'),
            Snapshot::Begin { mark } => {
                out.put_slice(format!("$EOF:{}\r\n", mark.0).as_bytes());
                self.writer.begin(out);
            }
            Snapshot::Keys(keys) => {
                keys.iter().for_each(|entry| self.writer.key(entry, out));
            }
            Snapshot::End { mark } => {
                self.writer.end(out);
                out.put_slice(mark.0.to_string().as_bytes());
            }
        }
    }

    // --------------------------------------------------------------------------------------------------- reading

    fn read(&mut self, input: &mut BytesMut) -> Result<Option<Message>, BadInput> {
        match (self.side, self.link) {
            (Side::Accepted, _) => self.read_command(input),
            (Side::Dialled, Link::None) => self.read_reply(input),
            (Side::Dialled, Link::Header) => self.read_snapshot_header(input),
            (Side::Dialled, Link::Snapshot(mark)) => self.read_snapshot(mark, input),
            (Side::Dialled, Link::Mark(mark)) => self.read_mark(mark, input),
            (Side::Dialled, Link::Stream) => self.read_stream(input),
        }
    }

    fn read_command(&mut self, input: &mut BytesMut) -> Result<Option<Message>, BadInput> {
        loop {
            let words = match input.first() {
                None => return Ok(None),
                Some(b'*') => self.scanner.next(input)?.map(|scanned| scanned.words()).transpose()?,
                Some(_) => self.inline(input)?,
            };
            match words {
                None => return Ok(None),
                // An empty line, or an array of nothing: people press Enter.
                Some(words) if words.is_empty() => {}
                Some(words) => {
                    let command = command::parse(&words);
                    self.process.iter().for_each(Present::heard_command);
                    let expected = match &command {
                        Command::Info => Some(Expected::Sections(Sections::named(&words[1..]))),
                        Command::Other(_) => Some(
                            table::asked(&words)
                                .map(Expected::Commands)
                                .or_else(|| table::misuse(&words).map(Expected::Misused))
                                .unwrap_or(Expected::Text),
                        ),
                        command => reply::expected(command),
                    };
                    // On a migration of slots nothing is answered after its first step.
                    if expected.is_none() && matches!(command, Command::Cluster(_)) {
                        self.link = Link::Stream;
                    }
                    if self.link == Link::None {
                        self.unanswered.extend(expected);
                    }
                    return Ok(Some(Message::Command(command)));
                }
            }
        }
    }

    /// A command as people type it.
    fn inline(&mut self, input: &mut BytesMut) -> Result<Option<Vec<Bytes>>, BadInput> {
        match input[self.searched..].iter().position(|&byte| byte == b'\n') {
            None if input.len() > LINE_MAX => Err(BadInput("too big inline request")),
            None => {
                self.searched = input.len();
                Ok(None)
            }
            Some(place) => {
                let line = input.split_to(self.searched + place + 1);
                self.searched = 0;
                if line.starts_with(b"POST ") || line.to_ascii_lowercase().starts_with(b"host:") {
                    return Err(BadInput("an HTTP request: a web page must not give orders here"));
                }
                command::inline_words(&line).map(Some).ok_or(BadInput("unbalanced quotes in request"))
            }
        }
    }

    fn read_reply(&mut self, input: &mut BytesMut) -> Result<Option<Message>, BadInput> {
        // While a primary prepares a snapshot it sends line ends before the reply to PSYNC.
        if input.first() == Some(&b'\n') {
            input.advance(1);
            return Ok(Some(Message::Snapshot(Snapshot::KeepAlive)));
        }
        let (frame, first) = loop {
            let Some(scanned) = self.scanner.next(input)? else { return Ok(None) };
            if matches!(self.unanswered.front(), Some(Expected::List))
                && let Some(strings) = scanned.strings()
            {
                // Most of what is read: taken as it stands.
                self.unanswered.pop_front();
                return Ok(Some(Message::Reply(Reply::List(strings.map(Datum::from_bytes).collect()))));
            }
            let (frame, first) = (names::by_address(scanned.frame()?, &self.addresses), scanned.bytes[0]);
            match reply::push(&frame) {
                Some(push) => return Ok(Some(Message::Push(push))),
                // Pushes that we did not ask for mean nothing to us.
                None if first == b'>' => {}
                None => break (frame, first),
            }
        };
        let is_array = first == b'*';
        let expected = self.unanswered.pop_front().ok_or(BadInput("a reply without a request"))?;
        let reply = reply::reply(&frame, is_array, expected);
        match reply {
            Reply::FullResync { .. } => self.link = Link::Header,
            Reply::Continue(_) => self.link = Link::Stream,
            Reply::Ok if expected == Expected::Import => self.link = Link::Stream,
            _ => {}
        }
        Ok(Some(Message::Reply(reply)))
    }

    /// `$EOF:` and a mark, or `$` and a length; line ends before it keep the link alive.
    fn read_snapshot_header(&mut self, input: &mut BytesMut) -> Result<Option<Message>, BadInput> {
        if input.first() == Some(&b'\n') {
            input.advance(1);
            return Ok(Some(Message::Snapshot(Snapshot::KeepAlive)));
        }
        let Some(end) = input.iter().position(|&byte| byte == b'\n') else {
            return if input.len() > 64 { Err(BadInput("snapshot without a header")) } else { Ok(None) };
        };
        let line = input.split_to(end + 1);
        let line = line.strip_suffix(b"\r\n").ok_or(BadInput("snapshot header without its line end"))?;
        let mark = match line.strip_prefix(b"$EOF:") {
            Some(mark) => Some(ReplId(Hex::parse(mark).ok_or(BadInput("snapshot mark"))?)),
            None if line.starts_with(b"$") && line[1..].iter().all(u8::is_ascii_digit) => None,
            None => return Err(BadInput("snapshot header")),
        };
        self.link = Link::Snapshot(mark);
        self.reader = rdb::Reader::default();
        Ok(Some(Message::Snapshot(Snapshot::Begin { mark: mark.unwrap_or_default() })))
    }

    fn read_snapshot(
        &mut self,
        mark: Option<ReplId>,
        input: &mut BytesMut,
    ) -> Result<Option<Message>, BadInput> {
        let mut keys = Vec::new();
        while keys.len() < KEYS_PER_MESSAGE {
            match self.reader.next(input)? {
                Some(rdb::SnapshotItem::Key(entry)) => keys.push(entry),
                Some(rdb::SnapshotItem::Skipped) => {}
                Some(rdb::SnapshotItem::End) => {
                    self.link = Link::Mark(mark.unwrap_or_default());
                    break;
                }
                None => break,
            }
        }
        if !keys.is_empty() {
            return Ok(Some(Message::Snapshot(Snapshot::Keys(keys.into()))));
        }
        match self.link {
            Link::Mark(mark) => self.read_mark(mark, input),
            _ => Ok(None),
        }
    }

    /// The mark behind a snapshot; there is none (and the mark is zero) if the snapshot came with its length.
    fn read_mark(&mut self, mark: ReplId, input: &mut BytesMut) -> Result<Option<Message>, BadInput> {
        if mark != ReplId::default() {
            let expected = mark.0.to_string();
            if input.len() < expected.len() {
                return Ok(None);
            }
            if input.split_to(expected.len()) != expected.as_bytes() {
                return Err(BadInput("snapshot ends without its mark"));
            }
        }
        self.link = Link::Stream;
        Ok(Some(Message::Snapshot(Snapshot::End { mark })))
    }

    fn read_stream(&mut self, input: &mut BytesMut) -> Result<Option<Message>, BadInput> {
        while input.first() == Some(&b'\n') {
            input.advance(1);
        }
        let Some(scanned) = self.scanner.next(input)? else { return Ok(None) };
        let command = command::parse(&scanned.words()?);
        let bytes = u32::try_from(scanned.bytes.len()).map_err(|_| BadInput("command too long"))?;
        Ok(Some(Message::Stream { command: command.into(), bytes }))
    }
}

impl<S: System<Message = Message>> Codec<S> for Resp {
    fn copy(&self) -> Option<Box<dyn Codec<S>>> {
        Some(Box::new(self.clone()))
    }

    fn encode(&mut self, message: Message, out: &mut BytesMut) {
        self.write(&message, out);
    }

    fn decode(&mut self, input: &mut BytesMut, out: &mut BytesMut) -> Result<Option<Message>, BadInput> {
        let message = self.read(input);
        if let (Err(error), Side::Accepted) = (&message, self.side) {
            out.put_slice(format!("-ERR Protocol error: {}\r\n", error.0).as_bytes());
        }
        message
    }
}

/// All sessions of a system speak RESP.
#[derive(Clone, Debug, Default)]
pub struct RespWire {
    /// A process that tells of itself in INFO; simulated ones do not.
    pub process: Option<Rc<Process>>,
}

impl<S: System<Message = Message>> Wire<S> for RespWire {
    fn codec(&self, _kind: S::Kind, side: Side) -> Box<dyn Codec<S>> {
        let process = self.process.as_ref().filter(|_| side == Side::Accepted).map(Process::enter);
        Box::new(Resp { process, ..Resp::new(side) })
    }
}
