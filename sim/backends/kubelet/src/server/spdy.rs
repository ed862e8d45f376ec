//! Carries the channels of a command as streams of SPDY/3.1, without flow control, as client-go does.
//!
//! That library opens the streams in a fixed order, so their compressed headers need not be read.

use super::exec::{INPUT, Input};

/// The first four bytes of control frames. Those of a data frame are the id of its stream.
const SYN_STREAM: u32 = 0x8003_0001;
const SYN_REPLY: u32 = 0x8003_0002;
const RST_STREAM: u32 = 0x8003_0003;
const PING: u32 = 0x8003_0006;
const FIN: u8 = 1;
/// All header blocks form one zlib stream. Each of ours stores the count 0, and is then flushed.
const ZLIB_START: &[u8] = b"\x78\x01";
const NO_HEADERS: &[u8] = b"\0\x04\0\xfb\xff\0\0\0\0\0\0\0\xff\xff";

#[derive(Clone)]
pub(super) struct Spdy {
    /// Both lists are in the order in which the client opens the streams.
    channels: Vec<u8>,
    streams: Vec<u32>,
}

fn frame(kind: u32, flags: u8, body: &[u8], output: &mut Vec<u8>) {
    output
        .extend([&kind.to_be_bytes()[..], &[flags], &(body.len() as u32).to_be_bytes()[1..], body].concat());
}

impl Spdy {
    pub(super) fn new(channels: &[u8]) -> Spdy {
        Spdy { channels: channels.to_vec(), streams: Vec::new() }
    }

    pub(super) fn has_all_streams(&self) -> bool {
        self.streams.len() >= self.channels.len()
    }

    fn stream_of(&self, channel: u8) -> Option<u32> {
        self.streams.get(self.channels.iter().position(|own| *own == channel)?).copied()
    }

    /// Removes the complete frames, and answers those that need it.
    pub(super) fn read(&mut self, frames: &mut Vec<u8>, input: &mut Input, output: &mut Vec<u8>) {
        while let Some((head, rest)) = frames.split_first_chunk() {
            let head = u64::from_be_bytes(*head);
            let kind = (head >> 32) as u32;
            let flags = (head >> 24) as u8;
            let length = head as usize & 0xff_ffff;
            let Some(body) = rest.get(..length) else { return };
            match (kind, body.first_chunk().copied().map(u32::from_be_bytes)) {
                (SYN_STREAM, Some(stream)) => {
                    let start = if self.streams.is_empty() { ZLIB_START } else { &[] };
                    frame(SYN_REPLY, 0, &[&body[..4], start, NO_HEADERS].concat(), output);
                    self.streams.push(stream);
                }
                (RST_STREAM, stream) => input.has_ended |= stream == self.stream_of(INPUT),
                (PING, _) => frame(PING, 0, body, output),
                _ if Some(kind) == self.stream_of(INPUT) => {
                    input.bytes.extend(body);
                    input.has_ended |= flags & FIN != 0;
                }
                _ => {}
            }
            frames.drain(..8 + length);
        }
    }

    pub(super) fn write(&self, channel: u8, bytes: &[u8], output: &mut Vec<u8>) {
        if let Some(stream) = self.stream_of(channel) {
            frame(stream, 0, bytes, output);
        }
    }

    pub(super) fn end(&self, output: &mut Vec<u8>) {
        self.streams.iter().for_each(|stream| frame(*stream, FIN, &[], output));
    }
}
