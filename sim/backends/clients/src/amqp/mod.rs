//! Speaks with RabbitMQ. One quorum queue holds the lists of all keys, and each message waits for its confirmation.
//!
//! A single value is only the existence of an exchange with the key's name. All nodes of a cluster share their exchanges, so it shows
//! who has joined before the queue chooses its members.

mod frames;

use crate::failure::{Cause, Failure, Result, text};
use crate::io::{Connection, Io};
use crate::{Action, Address, Operation, Reply, SessionSettings};
use frames::{Frame, Method, garbled, long, short, table};

const QUEUE: &str = "firedrill";
/// The method `connection.close` with the code 200.
pub(crate) const FAREWELL: &[u8] = b"\x01\0\0\0\0\0\x0b\0\x0a\0\x32\0\xc8\0\0\0\0\0\xce";

const START: Method = [10, 10];
const TUNE: Method = [10, 30];
const OPEN: Method = [10, 40];
const CLOSE: Method = [10, 50];
const OPEN_CHANNEL: Method = [20, 10];
const CLOSE_CHANNEL: Method = [20, 40];
const DECLARE_EXCHANGE: Method = [40, 10];
const DECLARE_QUEUE: Method = [50, 10];
const PREFETCH: Method = [60, 10];
const CONSUME: Method = [60, 20];
const PUBLISH: Method = [60, 40];
const RETURN: Method = [60, 50];
const ACK: Method = [60, 80];
const NACK: Method = [60, 120];
const CONFIRM: Method = [85, 10];

const PASSIVE: u8 = 1;
const DURABLE: u8 = 2;
/// The first argument of many methods is reserved.
const RESERVED: &[u8] = &[0, 0];
const NO_ARGUMENTS: &[u8] = &[0; 4];

/// Reads have a channel of their own, because its end returns their messages to the queue.
const WRITER: u8 = 1;
const READER: u8 = 2;

pub(crate) struct Session {
    pub(crate) connection: Connection,
}

fn reply_to([class, method]: Method) -> Method {
    [class, method + 1]
}

/// Returns the login methods in the arguments of `START`, where they follow the version and the server's properties.
fn mechanisms(start: &[u8]) -> Option<String> {
    let (length, rest) = start.get(2..)?.split_first_chunk()?;
    let (length, rest) = rest.get(u32::from_be_bytes(*length) as usize..)?.split_first_chunk()?;
    rest.get(..u32::from_be_bytes(*length) as usize).map(text)
}

impl Session {
    pub(crate) async fn open(io: &Io, settings: &SessionSettings, to: &Address) -> Result<Session> {
        let login = &settings.login;
        let session = Session { connection: io.connect(to, FAREWELL, login).await? };
        session.connection.send(b"AMQP\0\0\x09\x01".to_vec());
        let offered = mechanisms(&session.expect(START).await?);
        if let Some(names) = offered.filter(|names| names.split(' ').all(|name| name != "PLAIN")) {
            let reason =
                format!("the server offers only logins with {names}; add PLAIN to `auth_mechanisms`");
            return Err(Cause::Unsupported.because(reason));
        }
        let password = if login.password.is_empty() { "guest" } else { &login.password };
        let secret = long(format!("\0{}\0{password}", login.user_or("guest")).as_bytes());
        // Without this, the server ends a refused login without a word.
        let abilities = table(&[("authentication_failure_close", b't', &[1]), ("basic.nack", b't', &[1])]);
        let properties = table(&[("capabilities", b'F', &abilities)]);
        session.send(0, reply_to(START), &[&properties, &short("PLAIN"), &secret, &short("en_US")]);
        let limits = session.expect(TUNE).await?;
        let frame_max = limits.get(2..).and_then(<[u8]>::first_chunk).map(|it| u32::from_be_bytes(*it));
        let frame_max = frame_max.filter(|it| *it != 0).unwrap_or(u32::MAX).min(frames::FRAME_MAX as u32);
        // The client wants no heartbeats, because it runs only during an operation.
        session.send(0, reply_to(TUNE), &[&[0, READER], &frame_max.to_be_bytes(), &[0, 0]]);
        let host = if settings.database.is_empty() { "/" } else { &settings.database };
        session.call(0, OPEN, &[&short(host), RESERVED]).await?;
        session.call(WRITER, OPEN_CHANNEL, &[&[0]]).await?;
        session.call(WRITER, CONFIRM, &[&[0]]).await?;
        Ok(session)
    }

    fn send(&self, channel: u8, method: Method, arguments: &[&[u8]]) {
        self.connection.send(frames::method(channel, method, arguments));
    }

    /// Fails if the server closes the connection or a channel.
    async fn receive(&self) -> Result<Frame> {
        match frames::receive(&self.connection).await? {
            Frame::Method(CLOSE | CLOSE_CHANNEL, arguments) => {
                let [high, low, length, rest @ ..] = &arguments[..] else { return Err(garbled()) };
                let is_denial = [403, 530].contains(&u16::from_be_bytes([*high, *low]));
                let reason = text(rest.get(..usize::from(*length)).ok_or_else(garbled)?);
                Err(if is_denial { Cause::Denied } else { Cause::Outage }.because(reason))
            }
            frame => Ok(frame),
        }
    }

    /// Returns the arguments of the next method of this kind.
    async fn expect(&self, wanted: Method) -> Result<Vec<u8>> {
        loop {
            match self.receive().await? {
                Frame::Method(method, arguments) if method == wanted => return Ok(arguments),
                _ => {}
            }
        }
    }

    async fn call(&self, channel: u8, method: Method, arguments: &[&[u8]]) -> Result<Vec<u8>> {
        self.send(channel, method, arguments);
        self.expect(reply_to(method)).await
    }

    /// Creates the queue if it is missing, and returns the numbers of its waiting messages and of its consumers.
    async fn declare_queue(&self) -> Result<[u32; 2]> {
        // Since release 4, a message is dropped after 20 deliveries, and each read of a list is one.
        let limit = i32::MAX.to_be_bytes();
        let arguments =
            table(&[("x-queue-type", b'S', &long(b"quorum")), ("x-delivery-limit", b'I', &limit)]);
        let reply =
            self.call(WRITER, DECLARE_QUEUE, &[RESERVED, &short(QUEUE), &[DURABLE], &arguments]).await?;
        let number =
            |at: usize| reply.get(1 + QUEUE.len() + at..)?.first_chunk().map(|it| u32::from_be_bytes(*it));
        number(0).zip(number(4)).map(Into::into).ok_or_else(garbled)
    }

    /// Returns false if the queue does not exist.
    async fn publish(&self, body: &str) -> Result<bool> {
        const MANDATORY: u8 = 1;
        self.connection.begin_operation(true)?;
        let publish = frames::method(WRITER, PUBLISH, &[RESERVED, &short(""), &short(QUEUE), &[MANDATORY]]);
        self.connection.send([publish, frames::content(WRITER, body.as_bytes())].concat());
        let mut is_routed = true;
        loop {
            match self.receive().await? {
                Frame::Method(RETURN, _) => {
                    self.connection.rule_out_effect();
                    is_routed = false;
                }
                Frame::Method(ACK, _) => return Ok(is_routed),
                Frame::Method(NACK, _) => {
                    return Err(Cause::Outage.because("the server has not confirmed the message"));
                }
                _ => {}
            }
        }
    }

    async fn next_message(&self) -> Result<String> {
        let mut size = None;
        let mut body = Vec::new();
        while size.is_none_or(|size| (body.len() as u64) < size) {
            match self.receive().await? {
                Frame::Header(length) => size = Some(length),
                Frame::Body(part) => body.extend(part),
                _ => {}
            }
        }
        Ok(text(&body))
    }

    async fn append(&self, body: &str) -> Result<()> {
        if !self.publish(body).await? {
            self.declare_queue().await?;
            let refusal = || Cause::Outage.because("the server routes no message to the queue");
            if !self.publish(body).await? {
                return Err(refusal());
            }
        }
        Ok(())
    }

    /// A busy queue may report no messages, so the read ends at a message of its own.
    async fn read_list(&self, key: &str) -> Result<Vec<String>> {
        let end = format!("end-{}", crate::scram::md5_in_hex(&self.connection.nonce()));
        let mut values = Vec::new();
        self.append(&end).await?;
        self.connection.rule_out_effect();
        // The consumer of an earlier read holds its messages until the server has noticed its end.
        while !matches!(self.declare_queue().await?, [1..=u32::MAX, 0]) {}
        self.call(READER, OPEN_CHANNEL, &[&[0]]).await?;
        self.call(READER, PREFETCH, &[&[0; 4], &u16::MAX.to_be_bytes(), &[0]]).await?;
        for held in (0..u16::MAX).cycle() {
            // An acknowledgement would remove a message, so a consumer that holds its limit gets a successor.
            if held == 0 {
                self.call(READER, CONSUME, &[RESERVED, &short(QUEUE), &short(""), &[0], NO_ARGUMENTS])
                    .await?;
            }
            let message = self.next_message().await?;
            if message == end {
                break;
            }
            values.extend(message.split_once(' ').filter(|(own, _)| *own == key).map(|it| it.1.to_owned()));
        }
        self.call(READER, CLOSE_CHANNEL, &[&[0, 200], &short(""), &[0; 4]]).await?;
        Ok(values)
    }

    async fn declare_exchange(&self, name: &str, flags: u8) -> Result<()> {
        let arguments: [&[u8]; 5] = [RESERVED, &short(name), &short("direct"), &[flags], NO_ARGUMENTS];
        self.call(WRITER, DECLARE_EXCHANGE, &arguments).await.map(drop)
    }

    pub(crate) async fn perform(&self, Operation { key, action }: &Operation) -> Result<Reply> {
        self.connection.begin_operation(false)?;
        match action {
            Action::Append(value) => self.append(&format!("{key} {value}")).await.map(|()| Reply::Done),
            Action::ReadList => self.read_list(key).await.map(Reply::List),
            Action::Write(value) if value == "1" => {
                self.declare_exchange(key, DURABLE).await.map(|()| Reply::Done)
            }
            Action::Read => {
                self.declare_exchange(key, PASSIVE).await.map(|()| Reply::Value(Some("1".to_owned())))
            }
            _ => Err(Failure::needs_workload("queue", action)),
        }
    }
}
