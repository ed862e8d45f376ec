//! Connects the protocols' async code with the driver, through buffers that both can reach.

use crate::failure::{Cause, Failure, Result, text};
use crate::tls::Channel;
use crate::{Address, Login, Topic};
use sha2::{Digest, Sha256};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io::ErrorKind;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

/// A server gets this long to accept a connection and a login. It is the smallest `connect_timeout` of libpq.
const LOGIN_WITHIN: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectionId(u64);

/// What a client asks its driver to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    Connect(ConnectionId, Address),
    Send(ConnectionId, Vec<u8>),
    Close(ConnectionId),
    /// The connection that was just requested begins with this question, so [`Event::Directions`] may replace it.
    Inquire(ConnectionId, Topic),
    /// The server of the last inquiry has given an answer that a scout could repeat.
    SuggestScout,
}

/// What has happened to a connection.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    Connected,
    Received(&'a [u8]),
    /// The connection has ended or could not be made. `UnexpectedEof` is an orderly end, and `NotFound` an unknown host name.
    Ended(ErrorKind),
    /// A scout has answered the connection's inquiry, so the connection is not made.
    Directions(Option<&'a Address>),
}

#[derive(Default)]
pub(crate) struct State {
    pub(crate) now: Duration,
    /// The time since 1970 at which `now` was zero.
    pub(crate) date: Duration,
    /// When the current request runs out of time.
    pub(crate) deadline: Duration,
    /// When the current wait ends without success.
    pub(crate) limit: Option<Duration>,
    /// A write was sent, and the server has not refused it.
    pub(crate) is_in_doubt: bool,
    /// The number of the current request.
    pub(crate) request: u64,
    /// The current write has an identity, by which a server would recognise its repetition.
    pub(crate) is_repeatable: bool,
    /// An earlier attempt of the current write may have had an effect.
    pub(crate) was_in_doubt: bool,
    pub(crate) effects: Vec<Effect>,
    pub(crate) has_scouts: bool,
    /// The question with which the next connection begins.
    pub(crate) inquiry: Option<Topic>,
    /// The answer that a scout has given to the current inquiry.
    pub(crate) directions: Option<Option<Address>>,
    streams: BTreeMap<ConnectionId, Stream>,
    connections: u64,
    seed: u64,
    nonces: u64,
}

#[derive(Default)]
struct Stream {
    is_connected: bool,
    input: Vec<u8>,
    end: Option<ErrorKind>,
    channel: Option<Channel>,
    /// The reason why TLS has ended the connection.
    refusal: Option<Failure>,
}

#[derive(Clone)]
pub(crate) struct Io(pub(crate) Rc<RefCell<State>>);

impl Io {
    pub(crate) fn new(seed: u64) -> Io {
        Io(Rc::new(RefCell::new(State { seed, ..State::default() })))
    }

    pub(crate) fn deliver(&self, id: ConnectionId, event: Event<'_>) {
        let mut state = self.0.borrow_mut();
        let State { streams, effects, directions, .. } = &mut *state;
        let Some(stream) = streams.get_mut(&id) else { return };
        match (event, &mut stream.channel) {
            (Event::Connected, _) => stream.is_connected = true,
            (Event::Received(bytes), None) => stream.input.extend_from_slice(bytes),
            (Event::Received(bytes), Some(channel)) => {
                if let Err(why) = channel.receive(bytes, &mut stream.input) {
                    stream.refusal.get_or_insert(why);
                    stream.end.get_or_insert(ErrorKind::InvalidData);
                }
                let due = channel.encrypt(&[]);
                effects.extend((!due.is_empty()).then_some(Effect::Send(id, due)));
            }
            (Event::Ended(why), _) => _ = stream.end.get_or_insert(why),
            (Event::Directions(primary), _) => {
                *directions = Some(primary.cloned());
                stream.end = Some(ErrorKind::ConnectionAborted);
            }
        }
    }

    /// Bytes that follow from the seed, and differ with each call.
    pub(crate) fn nonce(&self) -> [u8; 32] {
        let mut state = self.0.borrow_mut();
        state.nonces += 1;
        Sha256::digest([state.seed.to_le_bytes(), state.nonces.to_le_bytes()].concat()).into()
    }

    /// Whether the write that has failed may be sent again. That is true only once for each request.
    pub(crate) fn begin_repetition(&self) -> bool {
        let mut state = self.0.borrow_mut();
        let may_repeat =
            state.is_repeatable && state.is_in_doubt && !state.was_in_doubt && state.now < state.deadline;
        state.was_in_doubt |= may_repeat;
        may_repeat
    }

    /// Waits for this time. It fails at once if the request would be over by then.
    pub(crate) async fn pause(&self, span: Duration) -> Option<()> {
        let until = Some(self.0.borrow().now + span).filter(|until| *until < self.0.borrow().deadline)?;
        self.0.borrow_mut().limit = Some(until);
        poll_fn(|_| if self.0.borrow().now < until { Poll::Pending } else { Poll::Ready(Some(())) }).await
    }

    /// Limits the following waits to the time of one login. That may outlast the request, whose successor then has a connection.
    pub(crate) fn allow_login(&self) {
        let mut state = self.0.borrow_mut();
        state.limit = Some(state.now + LOGIN_WITHIN);
    }

    /// Lets the following waits last until the request's deadline, or without a limit.
    pub(crate) fn allow_answer(&self, is_unlimited: bool) {
        let mut state = self.0.borrow_mut();
        state.limit = (!is_unlimited).then_some(state.deadline);
    }

    pub(crate) fn check_deadline(&self) -> Result<()> {
        let state = self.0.borrow();
        match state.now < state.deadline {
            true => Ok(()),
            false => Err(Cause::Outage.because("the time was over before the operation could be sent")),
        }
    }

    /// Opens a connection, with TLS if the login has it. `farewell` is sent when it is closed, so that the server does not log an error.
    pub(crate) async fn connect(
        &self,
        to: &Address,
        farewell: &'static [u8],
        login: &Login,
    ) -> Result<Connection> {
        let connection = self.connect_plainly(to, farewell).await?;
        connection.secure(to, login).await.map(|()| connection)
    }

    /// Opens a connection for a protocol that begins before TLS does.
    pub(crate) async fn connect_plainly(&self, to: &Address, farewell: &'static [u8]) -> Result<Connection> {
        let id = {
            let mut state = self.0.borrow_mut();
            state.connections += 1;
            let id = ConnectionId(state.connections);
            state.streams.insert(id, Stream::default());
            state.effects.push(Effect::Connect(id, to.clone()));
            if let Some(topic) = state.inquiry.take() {
                state.effects.push(Effect::Inquire(id, topic));
            }
            id
        };
        let connection = Connection { io: self.clone(), id, farewell };
        connection.wait(|stream| stream.is_connected.then_some(())).await?;
        Ok(connection)
    }
}

/// A connection, which is closed when it is dropped.
pub(crate) struct Connection {
    io: Io,
    id: ConnectionId,
    farewell: &'static [u8],
}

impl Connection {
    async fn wait<T>(&self, mut attempt: impl FnMut(&mut Stream) -> Option<T>) -> Result<T> {
        poll_fn(|_| {
            let mut state = self.io.0.borrow_mut();
            let is_late = state.limit.is_some_and(|limit| limit <= state.now);
            let stream = state.streams.get_mut(&self.id).expect("a stream lives as long as its connection");
            match (attempt(stream), stream.end) {
                (Some(found), _) => Poll::Ready(Ok(found)),
                (None, Some(why)) => Poll::Ready(Err(match &stream.refusal {
                    Some(refusal) => refusal.clone(),
                    None => ended(why),
                })),
                (None, None) if is_late => Poll::Ready(Err(Cause::Timeout.because("no answer in time"))),
                (None, None) => Poll::Pending,
            }
        })
        .await
    }

    /// Goes on with TLS if the login has it.
    pub(crate) async fn secure(&self, to: &Address, login: &Login) -> Result<()> {
        let Some(tls) = &login.tls else { return Ok(()) };
        let now = self.io.0.borrow().date + self.io.0.borrow().now;
        let channel = Channel::open(tls, &to.host, now)?;
        self.io.0.borrow_mut().streams.entry(self.id).or_default().channel = Some(channel);
        self.send(Vec::new());
        self.wait(|stream| stream.channel.as_ref().is_some_and(Channel::is_ready).then_some(())).await
    }

    /// Lets this time pass between two statements, unless the request would be over by then.
    pub(crate) async fn pause(&self, span: Duration) {
        let limit = self.io.0.borrow().limit;
        self.io.pause(span).await;
        self.restore_wait(limit);
    }

    /// Ends the following waits after this time at the latest, and returns their former limit.
    pub(crate) fn shorten_wait(&self, span: Duration) -> Option<Duration> {
        let mut state = self.io.0.borrow_mut();
        let limit = state.limit.unwrap_or(Duration::MAX).min(state.now + span);
        state.limit.replace(limit)
    }

    pub(crate) fn restore_wait(&self, limit: Option<Duration>) {
        self.io.0.borrow_mut().limit = limit;
    }

    pub(crate) fn nonce(&self) -> [u8; 32] {
        self.io.nonce()
    }

    pub(crate) fn is_open(&self) -> bool {
        self.io.0.borrow().streams[&self.id].end.is_none()
    }

    /// Whether a request can be sent. A server that speaks without being asked is about to close the connection.
    pub(crate) fn is_usable(&self) -> bool {
        let stream = &self.io.0.borrow().streams[&self.id];
        stream.end.is_none() && stream.input.is_empty()
    }

    pub(crate) fn send(&self, bytes: Vec<u8>) {
        let mut state = self.io.0.borrow_mut();
        let channel = state.streams.get_mut(&self.id).and_then(|stream| stream.channel.as_mut());
        let bytes = channel.map(|channel| channel.encrypt(&bytes)).unwrap_or(bytes);
        state.effects.push(Effect::Send(self.id, bytes));
    }

    /// Must precede the message that carries out an operation. It fails after the deadline, because the driver has by then
    /// reported that the operation had no effect.
    pub(crate) fn begin_operation(&self, is_write: bool) -> Result<()> {
        self.io.check_deadline()?;
        self.io.0.borrow_mut().is_in_doubt = is_write;
        Ok(())
    }

    /// Allows the current write to be repeated, and returns the numbers of the client and of its request.
    pub(crate) fn identify_write(&self) -> (u64, u64) {
        let mut state = self.io.0.borrow_mut();
        state.is_repeatable = true;
        (state.seed, state.request)
    }

    pub(crate) fn forbid_repetition(&self) {
        self.io.0.borrow_mut().is_repeatable = false;
    }

    /// Records that the server has refused the operation in a way that rules out any effect.
    pub(crate) fn rule_out_effect(&self) {
        self.io.0.borrow_mut().is_in_doubt = false;
    }

    /// Reads one message. `parse` returns it with its length as soon as the input holds all of it.
    pub(crate) async fn read<T>(&self, parse: impl Fn(&[u8]) -> Option<(T, usize)>) -> Result<T> {
        self.wait(|stream| {
            let (message, length) = parse(&stream.input)?;
            stream.input.drain(..length);
            Some(message)
        })
        .await
    }

    pub(crate) async fn read_exact(&self, length: usize) -> Result<Vec<u8>> {
        self.read(|input| Some((input.get(..length)?.to_vec(), length))).await
    }

    pub(crate) async fn read_line(&self) -> Result<String> {
        let parse = |input: &[u8]| {
            let end = memchr::memchr(b'\n', input)?;
            Some((text(&input[..end]).trim_end().to_owned(), end + 1))
        };
        self.read(parse).await
    }

    /// Takes the input that has arrived, without waiting.
    pub(crate) fn take_input(&self) -> Vec<u8> {
        let mut state = self.io.0.borrow_mut();
        state.streams.get_mut(&self.id).map(|stream| std::mem::take(&mut stream.input)).unwrap_or_default()
    }

    /// Reads until the server closes the connection, or until the input is `enough`.
    pub(crate) async fn read_until(&self, enough: fn(&[u8]) -> bool) -> Result<Vec<u8>> {
        let is_complete =
            |stream: &Stream| stream.end == Some(ErrorKind::UnexpectedEof) || enough(&stream.input);
        self.wait(|stream| is_complete(stream).then(|| std::mem::take(&mut stream.input))).await
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if self.is_open() && self.io.0.borrow().streams[&self.id].is_connected && !self.farewell.is_empty() {
            self.send(self.farewell.to_vec());
        }
        let mut state = self.io.0.borrow_mut();
        state.streams.remove(&self.id);
        state.effects.push(Effect::Close(self.id));
    }
}

fn ended(why: ErrorKind) -> Failure {
    match why {
        ErrorKind::UnexpectedEof => Cause::Outage.because("the server closed the connection"),
        ErrorKind::NotFound => Cause::Denied.because("the host name is unknown"),
        ErrorKind::ConnectionRefused => Cause::Down.because("connection refused"),
        other => Cause::Outage.because(other.to_string()),
    }
}
