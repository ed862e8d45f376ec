//! Lets a real engine run the containers of a world, in real time.
//!
//! The world keeps its clients, monitors and recovery checks, so both kinds of runs are observed by the same code. It only gives the
//! engine orders and follows its news. It opens no socket itself.

use crate::{Command, Running};
use firedrill_clients::Address;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::time::Duration;

/// The number of a connection or a command.
pub type Ticket = u64;

/// Nodes are the indices of the layout's processes.
pub trait ContainerEngine {
    /// The time since the world began.
    fn now(&self) -> Duration;

    /// Returns at once. Orders for one node are carried out in turn.
    fn order(&mut self, order: Order);

    /// Waits for news, at most until this time.
    fn next(&mut self, until: Duration) -> Option<EngineEvent>;

    fn running(&mut self, node: usize) -> Vec<Running>;

    fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>>;

    /// The container that has this address, or had it last.
    fn holder_of(&self, address: Ipv4Addr) -> Option<usize>;
}

pub enum Order {
    /// Connects from the machine of a client. Without one, it connects from a machine that no fault reaches.
    Connect(Ticket, Option<usize>, Address),
    Send(Ticket, Vec<u8>),
    Close(Ticket),
    Exec(Ticket, usize, Command),
    Start(usize),
    /// Starts a new container with empty volumes in the place of the old one.
    Replace(usize),
    Stop(usize),
    Kill(usize),
    /// Kills the container without letting its peers know.
    KillSilently(usize),
    Pause(usize),
    Resume(usize),
    /// From now on, exactly these senders cannot reach these receivers.
    Cut(BTreeSet<(usize, usize)>),
}

pub enum EngineEvent {
    Started(usize, Option<Ipv4Addr>),
    Printed {
        node: usize,
        is_error: bool,
        bytes: Vec<u8>,
    },
    Ended {
        node: usize,
        code: u8,
        restarts: bool,
    },
    /// The error is the output of the last health check.
    Health(usize, Result<(), String>),
    Connected(Ticket, Ipv4Addr),
    Received(Ticket, Vec<u8>),
    Closed(Ticket, ErrorKind),
    CommandPrinted {
        ticket: Ticket,
        is_error: bool,
        bytes: Vec<u8>,
    },
    CommandEnded(Ticket, u8),
    /// An order has failed, so the run is no evidence. The text is a sentence without its full stop.
    Failed(String),
}
