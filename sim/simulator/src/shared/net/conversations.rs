//! Records who uses which server, and which servers answer with a certain error. Recording changes nothing in a run.

use super::sockets::{Socket, State};
use super::{Net, SocketId};
use std::collections::BTreeMap;
use std::net::IpAddr;

/// An error is a short reply. Longer segments carry data, which may quote any text and would be slow to search.
const ERROR_BYTES_MAX: usize = 2_048;

/// Returns the name of the error that a reply contains, if that error is of interest.
pub type FindError = fn(&[u8]) -> Option<&'static str>;

/// The traffic of all connections that one owner has opened to one port of another. Times are in microseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conversation {
    pub client: u16,
    pub server: u16,
    pub port: u16,
    /// Whether both ends are on the same machine.
    pub is_local: bool,
    /// The time at which bytes last arrived at either end.
    pub last_at: u64,
    /// The number of times that bytes have arrived at the server.
    pub requests: u64,
    pub last_error: Option<ErrorReply>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErrorReply {
    pub at: u64,
    pub name: &'static str,
    /// The address that the client has dialled, which may be a virtual one.
    pub dialled: Option<IpAddr>,
}

#[derive(Clone)]
pub(super) struct Recorder {
    find_error: FindError,
    all: BTreeMap<(u16, u16, u16), Conversation>,
}

impl Net {
    /// Records the conversations from now on.
    pub fn record_conversations(&mut self, find_error: FindError) {
        self.recorder = Some(Recorder { find_error, all: BTreeMap::new() });
    }

    /// Ends the recording, and drops what it has found.
    pub fn forget_conversations(&mut self) {
        self.recorder = None;
    }

    pub fn conversations(&self) -> impl Iterator<Item = &Conversation> {
        self.recorder.iter().flat_map(|recorder| recorder.all.values())
    }

    /// Notes the bytes that a socket has just got from the owner `from`. They begin at `start` among its unread bytes.
    pub(super) fn note_conversation(&mut self, from: u16, id: SocketId, start: usize) {
        let Some(recorder) = &mut self.recorder else { return };
        let Socket { owner, local, remote, state: State::Stream(stream), .. } = &self.sockets[id] else {
            return;
        };
        let bytes = &stream.receiver.unread[start..];
        if bytes.is_empty() || from == *owner {
            return;
        }
        let (client, server, address) = match stream.was_accepted {
            true => (from, *owner, *local),
            false => (*owner, from, stream.backend.or(*remote)),
        };
        let port = address.map_or(0, |address| address.port());
        let is_local = stream.path.is_some_and(|path| path.hosts.0 == path.hosts.1);
        let new = Conversation { client, server, port, is_local, last_at: 0, requests: 0, last_error: None };
        let conversation = recorder.all.entry((client, server, port)).or_insert(new);
        conversation.last_at = self.now;
        conversation.requests += u64::from(stream.was_accepted);
        conversation.is_local &= is_local;
        if !stream.was_accepted
            && bytes.len() <= ERROR_BYTES_MAX
            && let Some(name) = (recorder.find_error)(bytes)
        {
            let dialled = remote.map(|address| address.ip());
            conversation.last_error = Some(ErrorReply { at: self.now, name, dialled });
        }
    }
}
