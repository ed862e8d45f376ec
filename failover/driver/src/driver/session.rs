//! This module moves the bytes of one session. It has a bounded outbox, and a reader that pauses when the node falls
//! behind.
//!
//! Bytes that a slow link delays are held by the reader, so they still arrive if the sender dies after sending them.

use super::events::{Event, Events};
use super::gate::{Direction, Gate};
use super::net::Stream;
use super::retries::DELAYED_ACK_MICROS;
use crate::refusal::Refusal;
use bytes::{Buf, BytesMut};
use firedrill_contract::{Closed, SessionId};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::net::Ipv4Addr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::Notify;
use tokio::time::Instant;

/// What a session tells the driver.
#[derive(Debug)]
pub(super) enum SessionEvent {
    Open,
    /// Bytes from the peer.
    Data(BytesMut),
    /// The outbox has room again, as the driver wanted to know.
    Room,
    /// One of us does not trust the other; the session will be closed.
    Refused(Ipv4Addr, Refusal),
    /// The session is over, or never began.
    Closed(Closed),
}

/// Bytes read at once.
const READ_CHUNK: usize = 16 << 10;

/// With less room than this, a new buffer is taken: most messages are far smaller, and many share one.
const READ_LEAST: usize = 2 << 10;

/// Bytes that are written at once, if they did not come as one message.
const PIECE_MAX: usize = 64 << 10;

/// With fewer bytes than these in the outbox, more of a copy goes in.
const ROOM: usize = 1 << 20;

/// Bytes that a slow link may keep; while there are more, nothing is read.
const TRANSIT_MAX: usize = 8 << 20;

/// Bytes of the packet that ends a stream.
const END_BYTES: usize = 64;

/// How long a closed session may take to hand over what was sent before.
const LINGER: Duration = Duration::from_secs(5);

const DELAYED_ACK: Duration = Duration::from_micros(DELAYED_ACK_MICROS);

/// What waits to be written. The driver fills it, and writes what the socket takes at once; the session's task sees to the rest.
pub(super) struct Outbox {
    state: RefCell<OutboxState>,
    /// Where it is written; none before the session is open, and while its task is writing.
    writer: RefCell<Option<Writer>>,
    /// There is something for the session's task to do.
    work: Notify,
    closed: Notify,
}

/// Bytes that a node keeps for its peers.
#[derive(Clone, Debug, Default)]
pub(super) struct Held(Rc<Cell<usize>>);

impl Held {
    pub fn bytes(&self) -> usize {
        self.0.get()
    }
}

/// One peer's share of them, given back with the peer.
#[derive(Debug)]
pub(super) struct Share {
    bytes: usize,
    all: Held,
}

impl Share {
    pub fn new(all: Held) -> Share {
        Share { bytes: 0, all }
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn set(&mut self, bytes: usize) {
        self.all.0.set(self.all.0.get() + bytes - self.bytes);
        self.bytes = bytes;
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// Bytes of a peer that are no whole message yet.
#[derive(Debug)]
pub(super) struct Inbox {
    pub bytes: BytesMut,
    share: Share,
}

impl Inbox {
    pub fn new(all: Held) -> Inbox {
        Inbox { bytes: BytesMut::new(), share: Share::new(all) }
    }

    /// Put in what came. Nearly always nothing waits for its end: then it is taken as it is.
    pub fn put(&mut self, arrived: BytesMut) {
        match self.bytes.is_empty() {
            true => self.bytes = arrived,
            false => self.bytes.extend_from_slice(&arrived),
        }
    }

    /// Something was taken out, or all that could be. What is empty holds on to the memory it was read into: it goes.
    pub fn recount(&mut self) {
        if self.bytes.is_empty() {
            self.bytes = BytesMut::new();
        }
        self.share.set(self.bytes.len());
    }
}

#[derive(Debug)]
struct OutboxState {
    pieces: VecDeque<BytesMut>,
    /// Bytes not yet taken by the socket, those in the hands of the session's task included.
    waiting: Share,
    closing: bool,
    /// What the driver met when it wrote: the end of the session.
    error: Option<io::Error>,
    /// The driver wants to know when there is room.
    reports_room: bool,
}

impl Outbox {
    pub fn new(all: Held) -> Outbox {
        let pieces = VecDeque::new();
        let waiting = Share::new(all);
        let state = OutboxState { pieces, waiting, closing: false, error: None, reports_room: false };
        let writer = RefCell::new(None);
        Outbox { state: RefCell::new(state), writer, work: Notify::new(), closed: Notify::new() }
    }

    /// Bytes that the peer's socket has not taken yet.
    pub fn waiting(&self) -> usize {
        self.state.borrow().waiting.bytes()
    }

    /// Queue bytes, to leave with the next [`Outbox::flush`]. They join what waits already, so that many small messages to a
    /// slow peer cost little more than their bytes.
    pub fn push(&self, bytes: &mut BytesMut) {
        let mut state = self.state.borrow_mut();
        let waiting = state.waiting.bytes() + bytes.len();
        state.waiting.set(waiting);
        match state.pieces.back_mut() {
            Some(last) if last.len() < PIECE_MAX => last.extend_from_slice(bytes),
            _ => state.pieces.push_back(bytes.split()),
        }
        bytes.clear();
    }

    /// Let everything queued leave: what the socket takes at once now, the rest by the session's task.
    pub fn flush(&self) {
        if !self.write_at_once() {
            self.work.notify_one();
        }
    }

    /// Whether nothing is left for the session's task to do.
    fn write_at_once(&self) -> bool {
        let mut writer = self.writer.borrow_mut();
        let mut state = self.state.borrow_mut();
        let Some(Writer { half, place }) = &mut *writer else { return false };
        // Only the task can wait for a link, and tell of room.
        if state.reports_room || !place.gate.is_open(place.outward) || place.forgotten() {
            return false;
        }
        place.says();
        match write_some(half, &mut state) {
            Poll::Ready(Ok(())) => true,
            Poll::Ready(Err(error)) => {
                state.error = Some(error);
                // What has failed must not be written again.
                *writer = None;
                false
            }
            Poll::Pending => false,
        }
    }

    /// The session is lost: what it was told last may be missing, so it must not hear more.
    pub fn abandon(&self) {
        self.writer.take();
    }

    /// Whether more of a copy may go in.
    pub fn has_room(&self) -> bool {
        self.waiting() < ROOM
    }

    /// Let the session's task tell the driver once there is room.
    pub fn report_room(&self) {
        self.state.borrow_mut().reports_room = true;
    }

    /// No more will be pushed: end the stream after what is there.
    pub fn close(&self) {
        self.state.borrow_mut().closing = true;
        self.work.notify_one();
        self.closed.notify_one();
    }

    /// The next piece, or `None` once closed and empty; and the writer, so that nothing overtakes it.
    async fn next(&self) -> io::Result<(Option<BytesMut>, Writer)> {
        loop {
            {
                let mut state = self.state.borrow_mut();
                if let Some(error) = state.error.take() {
                    return Err(error);
                }
                if (state.closing || !state.pieces.is_empty())
                    && let Some(writer) = self.writer.take()
                {
                    return Ok((state.pieces.pop_front(), writer));
                }
            }
            self.work.notified().await;
        }
    }

    /// The socket has taken so much; whether the driver wants to know that there is room now.
    fn written(&self, bytes: usize) -> bool {
        let mut state = self.state.borrow_mut();
        let waiting = state.waiting.bytes() - bytes;
        state.waiting.set(waiting);
        let tells = state.reports_room && waiting < ROOM;
        state.reports_room &= !tells;
        tells
    }
}

/// Write all that is queued, unless the socket is full before that: no task is woken when it has room again.
fn write_some(half: &mut WriteHalf<Stream>, state: &mut OutboxState) -> Poll<io::Result<()>> {
    let mut nobody = Context::from_waker(Waker::noop());
    while let Some(piece) = state.pieces.front_mut() {
        if piece.is_empty() {
            state.pieces.pop_front();
            continue;
        }
        let taken = ready!(Pin::new(&mut *half).poll_write(&mut nobody, piece))?;
        if taken == 0 {
            return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
        }
        piece.advance(taken);
        state.waiting.set(state.waiting.bytes() - taken);
    }
    let flushed = Pin::new(half).poll_flush(&mut nobody);
    if flushed.is_pending() {
        // An encrypting stream still holds the end of it. The task flushes after each piece: so it gets an empty one.
        state.pieces.push_back(BytesMut::new());
    }
    flushed
}

/// The sending half of an open stream.
struct Writer {
    half: WriteHalf<Stream>,
    place: Place,
}

/// A stream is open for as long as this lives, whatever other handles of the outbox exist.
struct Open<'a>(&'a Outbox);

impl<'a> Open<'a> {
    fn new(outbox: &'a Outbox, writer: Writer) -> Self {
        *outbox.writer.borrow_mut() = Some(writer);
        Open(outbox)
    }
}

impl Drop for Open<'_> {
    fn drop(&mut self) {
        self.0.writer.take();
    }
}

/// What a session's tasks need to know of their place.
#[derive(Clone)]
pub(super) struct Place {
    pub session: SessionId,
    pub gate: Gate,
    /// From us to the peer.
    pub outward: Direction,
    /// How often the peer's host had lost power when the session began.
    pub peer_boot: u32,
    pub events: Rc<Events>,
    pub unanswered: Option<Rc<Unanswered>>,
}

/// What was said on a session with a `TCP_USER_TIMEOUT` and not answered. Gates act above the sockets, so no socket can know.
#[derive(Debug)]
pub(super) struct Unanswered {
    limit: Duration,
    since: Cell<Option<Instant>>,
}

impl Unanswered {
    pub fn new(limit: Duration) -> Unanswered {
        Unanswered { limit, since: Cell::new(None) }
    }

    fn is_over(&self) -> bool {
        self.since.get().is_some_and(|since| since.elapsed() >= self.limit)
    }
}

impl Place {
    fn inward(&self) -> Direction {
        (self.outward.1, self.outward.0)
    }

    /// Whether the peer's host lost power since: then it knows nothing of this session.
    fn forgotten(&self) -> bool {
        self.gate.boot(self.outward.1) != self.peer_boot
    }

    /// Something leaves now, or will when it can.
    fn says(&self) {
        if let Some(unanswered) = &self.unanswered {
            unanswered.since.set(unanswered.since.get().or_else(|| Some(Instant::now())));
        }
    }

    fn hears(&self) {
        if let Some(unanswered) = &self.unanswered {
            unanswered.since.set(None);
        }
    }

    pub async fn tell(&self, event: SessionEvent) {
        self.events.tell(Event::Session(self.session, event)).await;
    }

    /// The session is over by an error.
    pub async fn report_failure(&self, error: &io::Error) {
        if let Some(refusal) = Refusal::of(error) {
            self.tell(SessionEvent::Refused(self.outward.1, refusal)).await;
        }
        self.tell(SessionEvent::Closed(reason(error))).await;
    }
}

/// Serve an open stream until either side ends it.
pub(super) async fn serve(stream: Stream, outbox: Rc<Outbox>, place: Place) {
    let (mut reader, half) = tokio::io::split(stream);
    let _open = Open::new(&outbox, Writer { half, place: place.clone() });
    let mut writing = std::pin::pin!(write_all(&outbox, &place));
    let ended = tokio::select! {
        biased;
        result = &mut writing => End::Written(result),
        result = read_all(&mut reader, &place) => End::Read(result),
        () = linger(&outbox, &place) => End::Lingered,
        () = unacknowledged(&place) => End::GivenUp,
    };
    match ended {
        // We closed: wait for the peer to take it, for closing with unread input destroys what was sent.
        End::Written(Ok(())) => {
            let _ = tokio::time::timeout(LINGER, drain(&mut reader)).await;
        }
        // The peer says no more, and may still want to hear what it asked for.
        End::Read(Ok(())) => {
            place.tell(SessionEvent::Closed(Closed::Eof)).await;
            let _ = tokio::time::timeout(LINGER, writing).await;
        }
        End::Written(Err(error)) | End::Read(Err(error)) => place.report_failure(&error).await,
        End::GivenUp => {
            place.tell(SessionEvent::Closed(Closed::Timeout)).await;
            // TCP does not tell the peer: that learns it when it next speaks.
            place.gate.wait_open_both(place.outward).await;
        }
        End::Lingered => {}
    }
}

enum End {
    Written(io::Result<()>),
    Read(io::Result<()>),
    GivenUp,
    Lingered,
}

/// The end of patience with a peer that does not take what was sent before the close. A cut does not count against it.
async fn linger(outbox: &Outbox, place: &Place) {
    outbox.closed.notified().await;
    place.gate.wait_open(place.outward).await;
    tokio::time::sleep(LINGER).await;
}

/// The end of TCP's patience with a peer that cannot acknowledge what was said. One that can does so without an answer.
async fn unacknowledged(place: &Place) {
    let Some(unanswered) = &place.unanswered else { return std::future::pending().await };
    loop {
        place.gate.wait_cut(place.outward).await;
        let since = unanswered.since.get();
        unanswered.since.set(since.filter(|since| since.elapsed() < DELAYED_ACK));
        let mut healed = std::pin::pin!(place.gate.wait_open_both(place.outward));
        loop {
            let due = unanswered.since.get().unwrap_or_else(Instant::now) + unanswered.limit;
            tokio::select! {
                biased;
                () = &mut healed => break,
                () = tokio::time::sleep_until(due) => {}
            }
            if unanswered.is_over() {
                return;
            }
        }
    }
}

/// Write what is queued and did not leave at once; `Ok` after the node closed the session and all is written.
async fn write_all(outbox: &Outbox, place: &Place) -> io::Result<()> {
    loop {
        let (piece, mut writer) = outbox.next().await?;
        place.says();
        // The end of the stream is held by a cut like data.
        place.gate.pass(place.outward).await;
        let Some(piece) = piece else { return writer.half.shutdown().await };
        if place.forgotten() {
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        writer.half.write_all(&piece).await?;
        // An encrypting stream may still hold the end of it.
        writer.half.flush().await?;
        *outbox.writer.borrow_mut() = Some(writer);
        if outbox.written(piece.len()) {
            place.tell(SessionEvent::Room).await;
        }
    }
}

/// Hand over what the peer sends until it ends; there is room for so many events only, so a busy node slows its peers down.
async fn read_all(reader: &mut ReadHalf<Stream>, place: &Place) -> io::Result<()> {
    let transit = Transit::default();
    tokio::select! {
        biased;
        ended = transit.deliver(place) => ended,
        () = receive(reader, place, &transit) => unreachable!("who has read the end waits for its delivery"),
    }
}

/// What a read gave: bytes, or `None` at the end of the stream.
type Arrived = io::Result<Option<BytesMut>>;

fn bytes_of(arrived: &Arrived) -> usize {
    arrived.as_ref().ok().and_then(Option::as_ref).map_or(0, BytesMut::len)
}

/// What has arrived and that the link still keeps, with the time at which it lets it go; times never decrease.
#[derive(Default)]
struct Transit {
    pieces: RefCell<VecDeque<(Instant, Arrived)>>,
    bytes: Cell<usize>,
    changed: Notify,
}

impl Transit {
    fn keep(&self, delay: Duration, piece: Arrived) {
        let mut pieces = self.pieces.borrow_mut();
        let due = Instant::now() + delay;
        let due = pieces.back().map_or(due, |(last, _)| due.max(*last));
        self.bytes.set(self.bytes.get() + bytes_of(&piece));
        pieces.push_back((due, piece));
        self.changed.notify_one();
    }

    /// Hand over what comes due until the end of the stream.
    async fn deliver(&self, place: &Place) -> io::Result<()> {
        loop {
            let Some(due) = self.pieces.borrow().front().map(|(due, _)| *due) else {
                self.changed.notified().await;
                continue;
            };
            if due > Instant::now() {
                tokio::time::sleep_until(due).await;
            }
            if place.forgotten() {
                // The sender's machine lost power: what was on its way is lost with it.
                return std::future::pending().await;
            }
            let piece = self.pieces.borrow_mut().pop_front().map(|(_, piece)| piece);
            match piece {
                Some(Ok(Some(bytes))) => {
                    self.bytes.set(self.bytes.get() - bytes.len());
                    place.tell(SessionEvent::Data(bytes)).await;
                }
                Some(Ok(None)) => return Ok(()),
                Some(Err(error)) => return Err(error),
                None => {}
            }
        }
    }

    async fn room(&self) {
        while self.bytes.get() > TRANSIT_MAX {
            // Rare, and only behind a link that is slow on purpose.
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}

/// Read until the stream ends; then wait without end.
async fn receive(reader: &mut ReadHalf<Stream>, place: &Place, transit: &Transit) {
    let mut buffer = BytesMut::new();
    loop {
        transit.room().await;
        // Nothing has come yet that a cut could hold back.
        place.gate.wait_open(place.inward()).await;
        if buffer.capacity() < READ_LEAST {
            buffer.reserve(READ_CHUNK);
        }
        let read = reader.read_buf(&mut buffer).await;
        // A cut that fell while we waited holds back what arrived through it.
        place.gate.pass(place.inward()).await;
        if place.forgotten() {
            // Nothing comes from a host that knows us not; only what we send will be answered.
            std::future::pending::<()>().await;
        }
        place.hears();
        let piece = read.map(|read| (read > 0).then(|| buffer.split()));
        let ends = !matches!(piece, Ok(Some(_)));
        let delay = place.gate.delay(place.inward(), bytes_of(&piece).max(END_BYTES));
        match piece {
            Ok(Some(bytes)) if delay.is_zero() && transit.pieces.borrow().is_empty() => {
                place.tell(SessionEvent::Data(bytes)).await;
            }
            piece => transit.keep(delay, piece),
        }
        if ends {
            return std::future::pending().await;
        }
    }
}

async fn drain(reader: &mut ReadHalf<Stream>) {
    let mut buffer = [0u8; 1024];
    while let Ok(1..) = reader.read(&mut buffer).await {}
}

/// What an error of a socket means to a node.
fn reason(error: &io::Error) -> Closed {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => Closed::Refused,
        io::ErrorKind::TimedOut => Closed::Timeout,
        io::ErrorKind::UnexpectedEof => Closed::Eof,
        _ => Closed::Reset,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::BufStream;

    #[tokio::test(flavor = "local")]
    async fn a_stream_that_cannot_flush_yet_may_be_asked_again_and_loses_nothing() {
        // Like an encrypting stream, it takes more than its peer has room for.
        let (ours, mut peer) = tokio::io::duplex(8);
        let stream = BufStream::with_capacity(64, 64, ours);
        let outbox = Rc::new(Outbox::new(Held::default()));
        let link = (Ipv4Addr::LOCALHOST, Ipv4Addr::LOCALHOST);
        let events = Rc::new(Events::new());
        let gate = Gate::default();
        let place =
            Place { session: SessionId(0), gate, outward: link, peer_boot: 0, events, unanswered: None };
        tokio::task::spawn_local(serve(Box::new(stream), outbox.clone(), place));
        tokio::task::yield_now().await;
        for word in ["more than eight bytes, ", "and more"] {
            outbox.push(&mut BytesMut::from(word));
            outbox.flush();
            outbox.flush();
        }
        outbox.close();
        let mut heard = String::new();
        peer.read_to_string(&mut heard).await.expect("the stream ends in good order");
        assert_eq!(heard, "more than eight bytes, and more");
    }
}
