//! Copies the beginning of each segment that some owners of sockets send or receive.

use super::{Net, SocketId};
use std::collections::BTreeSet;

const HEAD_MAX: usize = 192;

/// The beginning of the bytes that one segment has delivered.
#[derive(Clone, Debug)]
pub struct Tapped {
    pub from: u16,
    pub to: u16,
    /// The socket that has sent it, if that still exists.
    pub sender: Option<SocketId>,
    pub receiver: SocketId,
    pub length: usize,
    pub head: Vec<u8>,
}

#[derive(Clone, Default)]
pub(super) struct Tap {
    owners: BTreeSet<u16>,
    segments: Vec<Tapped>,
}

impl Tap {
    pub(super) fn see(
        &mut self,
        (from, sender): (u16, Option<SocketId>),
        (to, receiver): (u16, SocketId),
        bytes: &[u8],
    ) {
        if !bytes.is_empty() && (self.owners.contains(&from) || self.owners.contains(&to)) {
            let head = bytes[..bytes.len().min(HEAD_MAX)].to_vec();
            self.segments.push(Tapped { from, to, sender, receiver, length: bytes.len(), head });
        }
    }
}

impl Net {
    /// Taps the connections of these owners from now on.
    pub fn tap(&mut self, owners: BTreeSet<u16>) {
        self.tap.owners = owners;
    }

    /// Returns the tapped segments since the last call.
    pub fn take_tapped(&mut self) -> Vec<Tapped> {
        std::mem::take(&mut self.tap.segments)
    }
}
