//! Carries the channels of a command in a WebSocket (RFC 6455). The first byte of each message is its channel.

use super::exec::{INPUT, Input};
use base64::Engine;
use sha1::{Digest, Sha1};

const FINAL: u8 = 0x80;
const BINARY: u8 = 2;
const CLOSE: u8 = 8;
const PING: u8 = 9;
const PONG: u8 = 10;
const NORMAL_CLOSURE: u16 = 1000;

#[derive(Clone, Default)]
pub(super) struct WebSocket {
    /// The fragments of a message so far.
    message: Vec<u8>,
}

/// The body must be shorter than 64 KiB.
fn frame(kind: u8, body: &[u8], output: &mut Vec<u8>) {
    output.extend([FINAL | kind, body.len().min(126) as u8]);
    if body.len() >= 126 {
        output.extend((body.len() as u16).to_be_bytes());
    }
    output.extend(body);
}

/// Removes a client's frame once it is complete, and returns its first byte and its unmasked body.
fn take_frame(frames: &mut Vec<u8>) -> Option<(u8, Vec<u8>)> {
    let (&[first, second], rest) = frames.split_first_chunk()?;
    let (length, rest) = match second & 0x7f {
        126 => rest.split_first_chunk().map(|(it, rest)| (u16::from_be_bytes(*it).into(), rest))?,
        127 => rest.split_first_chunk().map(|(it, rest)| (u64::from_be_bytes(*it) as usize, rest))?,
        short => (short.into(), rest),
    };
    let (mask, rest) = rest.split_first_chunk::<4>()?;
    let (body, rest) = rest.split_at_checked(length)?;
    let body = body.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask).collect();
    let used = frames.len() - rest.len();
    frames.drain(..used);
    Some((first, body))
}

impl WebSocket {
    /// Returns the value of the header `Upgrade`, followed by the header that accepts this key.
    pub(super) fn upgrade(key: &str) -> String {
        let digest = Sha1::digest(format!("{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11"));
        format!("websocket\r\nSec-WebSocket-Accept: {}", base64::prelude::BASE64_STANDARD.encode(digest))
    }

    /// Removes the complete frames, and answers those that need it.
    pub(super) fn read(&mut self, frames: &mut Vec<u8>, input: &mut Input, output: &mut Vec<u8>) {
        while let Some((first, body)) = take_frame(frames) {
            match first & 0x0f {
                CLOSE => input.has_ended = true,
                PING => frame(PONG, &body, output),
                PONG => {}
                _ => {
                    self.message.extend(body);
                    if first & FINAL != 0 {
                        input.bytes.extend(
                            std::mem::take(&mut self.message).strip_prefix(&[INPUT]).unwrap_or_default(),
                        );
                    }
                }
            }
        }
    }

    pub(super) fn write(channel: u8, bytes: &[u8], output: &mut Vec<u8>) {
        frame(BINARY, &[&[channel], bytes].concat(), output);
    }

    pub(super) fn end(output: &mut Vec<u8>) {
        frame(CLOSE, &NORMAL_CLOSURE.to_be_bytes(), output);
    }
}
