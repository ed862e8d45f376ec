//! Charges each container CPU time for the work that its system calls show, and throttles a container that stays above its limit.
//!
//! Instructions cannot be counted repeatably, so the work has fixed prices. They lie below the costs on Linux, because a database
//! that is slowed too much would cause false alarms. The fast path reports the same calls and bytes, so it changes no run.

use super::endless_loop::{self, EndlessLoop};
use super::quota::Quota;
use crate::Sandbox;
use crate::activity;
use crate::guest::layout::CALL_NANOS;
use crate::linux::clocks::Alarm;
use crate::linux::true_time::nanos_of;
use crate::linux::{Linux, ThreadId};
use firedrill_simulator::shared::net::SocketId;
use firedrill_simulator::world::{Degradation, FaultId};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

const CALL: Duration = Duration::from_nanos(CALL_NANOS);
/// The price of creating and removing a process, beyond its system calls.
const PROCESS: Duration = Duration::from_micros(100);
/// The price of a byte to or from Kubernetes' API server. A controller makes few calls, and spends its time on decoding, copying and
/// comparing the objects that it exchanges. CloudNativePG's operator needed 370 ns on a real cluster.
const API_BYTE: Duration = Duration::from_nanos(300);
/// A loop is serial, so it gets one core if its container has no limit.
const MILLICORES_WITHOUT_LIMIT: u32 = 1_000;
/// A container whose traffic with the API server stays above this is named as busy, even if its limit allows that traffic.
const MILLICORES_OF_LOOP: u32 = 100;

/// The CPU time of one life of a container.
#[derive(Clone, Copy)]
pub struct CpuAccount {
    limit: Quota,
    api_traffic: Quota,
    api_server: Option<SocketAddr>,
    control_plane: Option<IpAddr>,
    endless_loop: EndlessLoop,
    /// The charges of the running slice, and their part for the API server. The fast path reports its calls late, so charges count
    /// only at the end of the slice.
    pending: Duration,
    pending_for_api: Duration,
}

impl CpuAccount {
    pub(in crate::linux) fn new(sandbox: &Sandbox) -> CpuAccount {
        // For Docker and the kubelet, a limit of zero means no limit.
        let limit = sandbox.cpu_limit.filter(|limit| *limit > 0);
        CpuAccount {
            limit: Quota::of_millicores(limit.unwrap_or(MILLICORES_WITHOUT_LIMIT)),
            api_traffic: Quota::of_millicores(MILLICORES_OF_LOOP),
            api_server: sandbox.api_server,
            control_plane: sandbox.control_plane,
            endless_loop: EndlessLoop::default(),
            pending: Duration::ZERO,
            pending_for_api: Duration::ZERO,
        }
    }
}

/// The faults of a scenario are numbered from 0, so the delays of the loops take the highest numbers.
fn delay_of(node: usize) -> FaultId {
    FaultId(u32::MAX - 1 - node as u32)
}

impl Linux {
    pub(in crate::linux) fn charge_call(&mut self, node: usize) {
        if let Some(account) = &mut self.nodes[node].cpu {
            account.pending += CALL;
        }
    }

    pub(in crate::linux) fn charge_new_process(&mut self, node: usize) {
        if let Some(account) = &mut self.nodes[node].cpu {
            account.pending += PROCESS;
        }
    }

    /// Returns the account of a node if this connection leads to the API server.
    fn account_for_api(&mut self, node: usize, socket: SocketId) -> Option<&mut CpuAccount> {
        let account = self.nodes[node].cpu.as_mut()?;
        let api_server = account.api_server?;
        (self.net.endpoints(socket)?.1 == api_server).then_some(account)
    }

    pub(in crate::linux) fn charge_request(&mut self, node: usize, socket: SocketId, length: usize) {
        self.charge_traffic(node, socket, length);
        if let Some(account) = self.account_for_api(node, socket) {
            account.endless_loop.count_sent(length);
        }
    }

    /// Charges the bytes that a node has sent or received on a connection.
    pub(in crate::linux) fn charge_traffic(&mut self, node: usize, socket: SocketId, length: usize) {
        if let Some(account) = self.account_for_api(node, socket) {
            let time = API_BYTE * length as u32;
            account.pending += time;
            account.pending_for_api += time;
            account.endless_loop.count_exchanged(length);
        }
    }

    /// Books the charges of a slice that has ended.
    pub(in crate::linux) fn book_cpu(&mut self, node: usize) {
        let now = self.true_time();
        let Some(account) = &mut self.nodes[node].cpu else { return };
        account.limit.charge(now, std::mem::take(&mut account.pending));
        account.api_traffic.observe(now, std::mem::take(&mut account.pending_for_api));
        let was_endless = account.endless_loop.is_running();
        let is_busy = account.limit.is_busy(now) || account.api_traffic.is_busy(now);
        account.endless_loop.advance(now, is_busy && self.origin > 0);
        match (was_endless, account.endless_loop.is_running(), account.control_plane) {
            (false, true, Some(machine)) => self.delay_requests(node, machine),
            (true, false, _) => self.net.heal(delay_of(node)),
            _ => {}
        }
    }

    /// Gives a container that starts a new account, and ends the delay of its earlier life.
    pub(in crate::linux) fn renew_cpu_account(&mut self, node: usize, account: Option<CpuAccount>) {
        let earlier = std::mem::replace(&mut self.nodes[node].cpu, account);
        if earlier.is_some_and(|it| it.endless_loop.is_running()) {
            self.net.heal(delay_of(node));
        }
    }

    /// A slower link spares the container's probes, which a smaller quota would let time out.
    fn delay_requests(&mut self, node: usize, control_plane: IpAddr) {
        let Some(to) = self.net.host_at(control_plane) else { return };
        let slower = Degradation { delay: endless_loop::DELAY, ..Degradation::default() };
        self.net.degrade(delay_of(node), vec![(self.nodes[node].host, to)], slower);
        self.costs.throttled.insert(self.nodes[node].name.clone());
    }

    /// Puts a runnable thread to sleep if its container is throttled. Returns whether it did.
    pub(in crate::linux) fn sleep_if_throttled(&mut self, id: ThreadId) -> bool {
        let now = self.true_time();
        let node = self.threads[id].node;
        let Some(wait) = self.nodes[node].cpu.as_mut().and_then(|it| it.limit.wait(now)) else {
            return false;
        };
        let name = &self.nodes[node].name;
        if self.origin > 0 && !self.costs.throttled.contains(name) {
            self.costs.throttled.insert(name.clone());
            activity::announce_throttling(name);
        }
        self.set_timer(node, self.monotonic(node) + nanos_of(wait), Alarm::Scheduled(id));
        true
    }

    /// Passes the names of the busy containers on to the progress line.
    pub(in crate::linux) fn show_busy_containers(&mut self) {
        let now = self.true_time();
        let mut throttled = Vec::new();
        let mut looping = Vec::new();
        for node in &mut self.nodes {
            let Some(account) = &mut node.cpu else { continue };
            if account.limit.is_busy(now) || account.endless_loop.is_running() {
                throttled.push(node.name.clone());
            } else if account.api_traffic.is_busy(now) {
                looping.push(node.name.clone());
            }
        }
        activity::update(|activity| {
            activity.throttled = throttled;
            activity.looping = looping;
        });
    }
}
