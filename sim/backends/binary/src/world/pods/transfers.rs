//! Carries out the orchestrator's connections and commands, and collects what they return.

use crate::linux::JobId;
use crate::orchestration::{Handle, Transfer};
use crate::world::{BinaryWorld, Purpose, owner};
use crate::{Command, Exit};
use firedrill_simulator::shared::net::{Keepalive, Net, Options, SocketId};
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
    channel: TransferChannel,
}

#[derive(Clone)]
enum TransferChannel {
    /// The socket, and the bytes that it has not taken yet.
    Socket(SocketId, Vec<u8>),
    Listener(SocketId),
    Job(JobId),
    AttachedJob(JobId),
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
        match net.send(socket, unsent) {
            // The peer may read only after it has sent its own bytes.
            Err(ErrorKind::WouldBlock) => break,
            taken => drop(unsent.drain(..taken?)),
        }
    }
    while let bytes @ [_, ..] = net.receive(socket)? {
        transfer.bytes.extend_from_slice(bytes);
        net.consume(socket, usize::MAX);
    }
    Ok(())
}

impl BinaryWorld {
    fn add_transfer(&mut self, channel: TransferChannel, transfer: Transfer) -> Handle {
        if transfer.end.is_some() {
            self.wake_orchestrator();
        }
        let pods = self.shared.pods();
        pods.last_handle += 1;
        pods.transfers.insert(Handle(pods.last_handle), Open { transfer, channel });
        Handle(pods.last_handle)
    }

    fn new_socket(&mut self, node: usize) -> (&mut Net, SocketId) {
        let net = &mut self.shared.linux.net;
        let socket = net.tcp_socket(self.shared.members[node].host, owner::ORCHESTRATOR);
        net.set_options(socket, Options { no_delay: true, keepalive: KEEPALIVE, ..Options::default() });
        (net, socket)
    }

    pub(super) fn open_listener(&mut self, node: usize, port: u16) -> Handle {
        let (net, socket) = self.new_socket(node);
        let result = net.bind(socket, ([0; 4], port).into()).and_then(|_| net.listen(socket, usize::MAX));
        self.add_transfer(
            TransferChannel::Listener(socket),
            result.err().map(Transfer::failed).unwrap_or_default(),
        )
    }

    pub(super) fn accept_transfer(&mut self, listener: Handle) -> Option<Handle> {
        let TransferChannel::Listener(listener) = self.shared.pods().transfers[&listener].channel else {
            return None;
        };
        let socket = self.shared.linux.net.accept(listener).ok()?;
        let handle = self.add_transfer(TransferChannel::Socket(socket, Vec::new()), Transfer::default());
        self.connection_changed(socket);
        Some(handle)
    }

    pub(super) fn write_transfer(&mut self, handle: Handle, bytes: &[u8]) {
        match self.shared.pods().transfers.get_mut(&handle).map(|open| &mut open.channel) {
            Some(&mut TransferChannel::Socket(socket, ref mut unsent)) => {
                unsent.extend(bytes);
                self.connection_changed(socket);
            }
            Some(&mut TransferChannel::AttachedJob(job)) => self.shared.linux.write_input(job, bytes),
            _ => {}
        }
    }

    pub(super) fn end_transfer_input(&mut self, handle: Handle) -> bool {
        match self.shared.pods().transfers[&handle].channel {
            TransferChannel::AttachedJob(job) => self.shared.linux.close_input(job),
            TransferChannel::Socket(socket, ref unsent) if unsent.is_empty() => {
                _ = self.shared.linux.net.shutdown(socket, false, true)
            }
            _ => return false,
        }
        true
    }

    pub(super) fn open_connection(&mut self, from: usize, to: SocketAddrV4, bytes: Vec<u8>) -> Handle {
        let (net, socket) = self.new_socket(from);
        let transfer = net.connect(socket, to.into()).err().map(Transfer::failed).unwrap_or_default();
        self.add_transfer(TransferChannel::Socket(socket, bytes), transfer)
    }

    pub(super) fn open_command(&mut self, node: usize, words: Vec<String>, is_attached: bool) -> Handle {
        if self.shared.is_in_pod(node) && self.shared.linux.is_paused(node) {
            let refusal = std::io::Error::other("the container is paused");
            return self.add_transfer(TransferChannel::NotStarted, Transfer::failed(refusal));
        }
        let command = self.on_node(node, Command::new(words));
        match self.shared.linux.start_job(node, &command, is_attached) {
            Ok(job) => {
                let channel =
                    if is_attached { TransferChannel::AttachedJob(job) } else { TransferChannel::Job(job) };
                let handle = self.add_transfer(channel, Transfer { has_begun: true, ..Transfer::default() });
                self.jobs.insert(job, Purpose::Transfer(handle));
                handle
            }
            Err(error) => self.add_transfer(TransferChannel::NotStarted, Transfer::failed(error)),
        }
    }

    pub(super) fn job_of(&self, handle: Handle) -> Option<JobId> {
        match self.shared.pods.as_ref()?.transfers.get(&handle)?.channel {
            TransferChannel::Job(job) | TransferChannel::AttachedJob(job) => Some(job),
            _ => None,
        }
    }

    pub(super) fn close_transfer(&mut self, handle: Handle) {
        match self.shared.pods().transfers.remove(&handle).map(|open| open.channel) {
            Some(TransferChannel::Socket(socket, _) | TransferChannel::Listener(socket)) => {
                self.shared.linux.net.close(socket)
            }
            Some(TransferChannel::Job(job) | TransferChannel::AttachedJob(job)) => {
                self.jobs.remove(&job);
                self.shared.linux.kill_leader(job);
            }
            Some(TransferChannel::NotStarted) | None => {}
        }
    }

    pub(in crate::world) fn connection_changed(&mut self, changed: SocketId) {
        for Open { transfer, channel } in
            self.shared.pods.iter_mut().flat_map(|pods| pods.transfers.values_mut())
        {
            if let TransferChannel::Socket(socket, unsent) = channel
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

    pub(in crate::world) fn read_transfer_output(&mut self, handle: Handle, is_error: bool, bytes: &[u8]) {
        let Some(Open { transfer, channel }) = self.shared.pods().transfers.get_mut(&handle) else { return };
        if matches!(channel, TransferChannel::AttachedJob(_)) {
            let output = if is_error { &mut transfer.errors } else { &mut transfer.bytes };
            output.extend(bytes);
            self.wake_orchestrator();
        } else if transfer.bytes.len() < OUTPUT_MAX {
            transfer.bytes.extend(bytes);
        }
    }

    pub(in crate::world) fn command_ended(&mut self, handle: Handle, exit: Exit) {
        if let Some(open) = self.shared.pods().transfers.get_mut(&handle) {
            open.transfer.exit = Some(exit);
            open.transfer.end = Some(if exit == Exit::Code(0) { Ok(()) } else { Err(exit.to_string()) });
        }
        self.wake_orchestrator();
    }
}
