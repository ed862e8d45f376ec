//! This module holds a data node's state for one connection.

use super::pika::Batch;
use super::replication::wait::WaitCondition;
use crate::contract::LocalTime;
use crate::redis::wire::message::{Channel, ClientType, Command};
use crate::redis::wire::values::{Addr, Offset, RunId};
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::Ipv4Addr;

pub use crate::redis::wire::patterns::matches_pattern;

/// One connection that a peer dialled.
#[derive(Clone, Debug)]
pub struct Connection {
    /// The peer's host; its port says nothing.
    pub from: Addr,
    /// Commands queued by MULTI, if it was said.
    pub(crate) queue: Option<Vec<Command>>,
    /// A queued command was refused: EXEC will be too.
    pub(crate) queue_failed: bool,
    /// Its transaction runs, and was admitted as a whole.
    pub executing: bool,
    pub(crate) channels: Vec<Channel>,
    pub(crate) patterns: Vec<Arc<[u8]>>,
    pub(crate) shard_channels: Vec<Channel>,
    pub(crate) blocked: Option<Blocked>,
    /// Commands that came while blocked.
    pub(crate) waiting: VecDeque<Command>,
    /// Position in the history after this connection's last write.
    pub(crate) last_write: Offset,
    /// How many entries the log had after it.
    pub(crate) last_logged: u64,
    /// The peer told the port at which it listens: it is a replica that shakes hands.
    pub(crate) listening_port: Option<u16>,
    pub(crate) announced_ip: Option<Ipv4Addr>,
    /// The peer's id in its cluster, if it told.
    pub cluster_node: Option<RunId>,
    /// The connection feeds a replica.
    pub(crate) attached: Option<Attached>,
    /// Pika: what that replica has been sent, and gets next.
    pub(crate) batch: Batch,
    /// ASKING was said; it holds for one command.
    pub asking: bool,
    /// READONLY was said.
    pub read_only: bool,
    /// The client follows redirections.
    pub redirects: bool,
    /// RESP version.
    pub protocol: u8,
    /// The name that the client set with CLIENT SETNAME.
    pub(crate) name: Option<Arc<[u8]>>,
    /// Bytes of the commands that wait or are queued here.
    pub(crate) kept: usize,
    /// The right password was said, or none was asked for when the connection was made.
    pub(crate) authenticated: bool,
    /// As which user, if not as the default one.
    pub(crate) user: Option<Arc<str>>,
}

/// Why a connection's commands wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Blocked {
    /// WAIT or WAITAOF.
    Durability(WaitCondition),
    /// A write while writes are paused.
    Pause,
    /// A command whose answer comes later.
    Command,
    /// BLPOP or BRPOP, until this time if it has a timeout.
    Pop(Option<LocalTime>),
}

/// A primary's view of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attached {
    /// The replica's client address.
    pub addr: Addr,
    /// How far it is.
    pub stage: Stage,
    /// The offset that the replica acknowledged last.
    pub acked: Offset,
    /// How far its log was on its disk then, if it has one and told.
    pub(crate) synced: Option<Offset>,
    pub(crate) acked_at: LocalTime,
    /// The time of the last acknowledgement in whole seconds of the wall clock, in which lag is measured.
    pub(crate) acked_second: i64,
    /// When it asked for a snapshot.
    pub(crate) asked_at: LocalTime,
    /// Where the stream stood when its copy was begun.
    pub(crate) copied: Offset,
    /// Since when more waits for it than the soft limit allows.
    pub(crate) over_soft_since: Option<LocalTime>,
}

/// How far a replica is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// It waits for a snapshot to be begun.
    WaitsForSnapshot,
    /// The copy is on its way, and the stream waits behind it.
    Copying,
    /// The snapshot was sent; its first acknowledgement will tell that it is loaded.
    Loading,
    /// It follows the stream.
    Online,
}

impl Connection {
    /// A new connection from that host.
    pub(crate) fn new(from: Addr) -> Connection {
        Connection {
            from,
            queue: None,
            queue_failed: false,
            executing: false,
            channels: Vec::new(),
            patterns: Vec::new(),
            shard_channels: Vec::new(),
            blocked: None,
            waiting: VecDeque::new(),
            last_write: Offset(0),
            last_logged: 0,
            listening_port: None,
            announced_ip: None,
            cluster_node: None,
            attached: None,
            batch: Batch::default(),
            asking: false,
            read_only: false,
            redirects: false,
            protocol: 2,
            name: None,
            kept: 0,
            authenticated: false,
            user: None,
        }
    }

    /// The replica at the other end, if it is one.
    pub fn replica(&self) -> Option<&Attached> {
        self.attached.as_ref()
    }

    /// Returns the type by which CLIENT KILL selects this connection.
    pub(crate) fn kind(&self) -> ClientType {
        match &self.attached {
            Some(_) => ClientType::Replica,
            None if self.subscriptions() > 0 || !self.shard_channels.is_empty() => ClientType::Subscriber,
            None => ClientType::Normal,
        }
    }

    pub(crate) fn subscriptions(&self) -> usize {
        self.channels.len() + self.patterns.len()
    }

    /// The connection's subscriptions, by pattern or by name.
    pub(crate) fn subscribed(&self, pattern: bool) -> Vec<Channel> {
        match pattern {
            true => self.patterns.iter().cloned().map(Channel::Named).collect(),
            false => self.channels.clone(),
        }
    }

    pub(crate) fn forget(&mut self, channel: &Channel, pattern: bool) {
        match pattern {
            true => self.patterns.retain(|other| **other != *channel.name()),
            false => self.channels.retain(|other| other != channel),
        }
    }

    /// As what something published there comes to this connection: once by the channel's name, and once by each pattern.
    pub(crate) fn hears(&self, channel: &Channel) -> impl Iterator<Item = Option<Arc<[u8]>>> {
        let by_name = self.channels.contains(channel).then_some(None);
        let patterns = self.patterns.iter().filter(|pattern| matches_pattern(pattern, channel.name()));
        by_name.into_iter().chain(patterns.cloned().map(Some))
    }
}
