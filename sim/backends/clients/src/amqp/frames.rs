//! Reads and writes the frames of AMQP 0-9-1.

use crate::failure::{Failure, Result};
use crate::io::Connection;

const METHOD: u8 = 1;
const HEADER: u8 = 2;
const BODY: u8 = 3;
const END: u8 = 0xce;
/// RabbitMQ's default. A longer frame is the text of another protocol.
pub(super) const FRAME_MAX: usize = 131_072;

/// The number of a class and that of one of its methods.
pub(super) type Method = [u8; 2];

pub(super) enum Frame {
    Method(Method, Vec<u8>),
    /// A message's body of this length follows.
    Header(u64),
    Body(Vec<u8>),
    Heartbeat,
}

pub(super) fn garbled() -> Failure {
    Failure::garbled("AMQP 0-9-1")
}

pub(super) fn short(text: &str) -> Vec<u8> {
    let bytes = &text.as_bytes()[..text.len().min(255)];
    [&[bytes.len() as u8], bytes].concat()
}

pub(super) fn long(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

/// Each entry has a name, the letter of its type, and its value.
pub(super) fn table(entries: &[(&str, u8, &[u8])]) -> Vec<u8> {
    let entry = |(name, kind, value): &(&str, u8, &[u8])| [&short(name)[..], &[*kind], value].concat();
    long(&entries.iter().flat_map(entry).collect::<Vec<u8>>())
}

fn frame(kind: u8, channel: u8, payload: &[u8]) -> Vec<u8> {
    [&[kind, 0, channel][..], &long(payload), &[END]].concat()
}

pub(super) fn method(channel: u8, [class, method]: Method, arguments: &[&[u8]]) -> Vec<u8> {
    frame(METHOD, channel, &[&[0, class, 0, method][..], &arguments.concat()].concat())
}

/// Returns the frames of a persistent message. The smallest frame that a server may demand has 4,096 bytes.
pub(super) fn content(channel: u8, body: &[u8]) -> Vec<u8> {
    const PERSISTENT: [u8; 3] = [0x10, 0, 2];
    let header = [&[0, 60, 0, 0][..], &(body.len() as u64).to_be_bytes(), &PERSISTENT].concat();
    let parts = body.chunks(4_000).flat_map(|part| frame(BODY, channel, part));
    frame(HEADER, channel, &header).into_iter().chain(parts).collect()
}

pub(super) async fn receive(connection: &Connection) -> Result<Frame> {
    let head = connection.read_exact(7).await?;
    let length = u32::from_be_bytes([head[3], head[4], head[5], head[6]]) as usize;
    if length > FRAME_MAX || ![METHOD, HEADER, BODY, 8].contains(&head[0]) {
        return Err(garbled());
    }
    let mut payload = connection.read_exact(length + 1).await?;
    payload.pop().filter(|last| *last == END).ok_or_else(garbled)?;
    match (head[0], &payload[..]) {
        (METHOD, [0, class, 0, method, arguments @ ..]) => {
            Ok(Frame::Method([*class, *method], arguments.to_vec()))
        }
        (HEADER, [_, _, _, _, rest @ ..]) => {
            rest.first_chunk().map(|size| Frame::Header(u64::from_be_bytes(*size))).ok_or_else(garbled)
        }
        (METHOD | HEADER, _) => Err(garbled()),
        (BODY, _) => Ok(Frame::Body(payload)),
        _ => Ok(Frame::Heartbeat),
    }
}
