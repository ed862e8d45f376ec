//! Carries out the orchestrator's connections and commands, and collects what they return.

use crate::linux::JobId;
use crate::orchestration::{Handle, Transfer};
use crate::world::{BinaryWorld, Purpose, owner};
use crate::{Command, Exit};
use firedrill_worlds::shared::net::{Keepalive, Net, Options, SocketId};
use std::io::ErrorKind;
use std::net::SocketAddrV4;
use std::time::Duration;

/// client-go pings a silent connection after 30 s, and closes it 15 s later.
const KEEPALIVE: Keepalive =
    Keepalive { enabled: true, idle: Duration::from_secs(30), interval: Duration::from_secs(5), probes: 3 };
const OUTPUT_MAX: usize = 1 << 20;

#[derive(Clone)]
pub(super) struct Open {
    pub(super) transfer: Transfer,
    way: Way,
}

#[derive(Clone)]
enum Way {
    /// The socket, and the bytes that it has not taken yet.
    Socket(SocketId, Vec<u8>),
    Job(JobId),
    NotStarted,
}

/// Returns without an error only when the peer has closed the connection.
fn serve(
    net: &mut Net,
    socket: SocketId,
    unsent: &mut Vec<u8>,
    transfer: &mut Transfer,
) -> Result<(), ErrorKind> {
    net.connected(socket)?;
    transfer.has_begun = true;
    while !unsent.is_empty() {
        let taken = net.send(socket, unsent)?;
        unsent.drain(..taken);
    }
    while let bytes @ [_, ..] = net.receive(socket)? {
        transfer.bytes.extend_from_slice(bytes);
        net.consume(socket, usize::MAX);
    }
    Ok(())
}

impl BinaryWorld {
    fn add_transfer(&mut self, way: Way, transfer: Transfer) -> Handle {
        if transfer.end.is_some() {
            self.wake_orchestrator();
        }
        let pods = self.shared.pods();
        pods.last_handle += 1;
        pods.transfers.insert(Handle(pods.last_handle), Open { transfer, way });
        Handle(pods.last_handle)
    }

    pub(super) fn open_connection(&mut self, from: usize, to: SocketAddrV4, bytes: Vec<u8>) -> Handle {
        let net = &mut self.shared.linux.net;
        let socket = net.tcp_socket(self.shared.members[from].host, owner::ORCHESTRATOR);
        net.set_options(socket, Options { no_delay: true, keepalive: KEEPALIVE, ..Options::default() });
        let transfer = net.connect(socket, to.into()).err().map(Transfer::failed).unwrap_or_default();
        self.add_transfer(Way::Socket(socket, bytes), transfer)
    }

    pub(super) fn open_command(&mut self, node: usize, words: Vec<String>) -> Handle {
        let command = self.on_node(node, Command::new(words));
        match self.shared.linux.start_job(node, &command, false) {
            Ok(job) => {
                let handle =
                    self.add_transfer(Way::Job(job), Transfer { has_begun: true, ..Transfer::default() });
                self.jobs.insert(job, Purpose::Transfer(handle));
                handle
            }
            Err(error) => self.add_transfer(Way::NotStarted, Transfer::failed(error)),
        }
    }

    pub(super) fn close_transfer(&mut self, handle: Handle) {
        match self.shared.pods().transfers.remove(&handle).map(|open| open.way) {
            Some(Way::Socket(socket, _)) => self.shared.linux.net.close(socket),
            Some(Way::Job(job)) => {
                self.jobs.remove(&job);
                self.shared.linux.kill_leader(job);
            }
            Some(Way::NotStarted) | None => {}
        }
    }

    pub(in crate::world) fn connection_changed(&mut self, changed: SocketId) {
        for Open { transfer, way } in self.shared.pods.iter_mut().flat_map(|pods| pods.transfers.values_mut())
        {
            if let Way::Socket(socket, unsent) = way
                && *socket == changed
                && transfer.end.is_none()
            {
                let result = serve(&mut self.shared.linux.net, changed, unsent, transfer);
                transfer.end =
                    (result != Err(ErrorKind::WouldBlock)).then(|| result.map_err(|why| why.to_string()));
            }
        }
        self.wake_orchestrator();
    }

    pub(in crate::world) fn read_transfer_output(&mut self, handle: Handle, bytes: &[u8]) {
        let open = self
            .shared
            .pods()
            .transfers
            .get_mut(&handle)
            .filter(|open| open.transfer.bytes.len() < OUTPUT_MAX);
        open.into_iter().for_each(|open| open.transfer.bytes.extend_from_slice(bytes));
    }

    pub(in crate::world) fn command_ended(&mut self, handle: Handle, exit: Exit) {
        if let Some(open) = self.shared.pods().transfers.get_mut(&handle) {
            open.transfer.end = Some(if exit == Exit::Code(0) { Ok(()) } else { Err(exit.to_string()) });
        }
        self.wake_orchestrator();
    }
}
