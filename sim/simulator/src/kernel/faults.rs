//! Applies faults to hosts, clocks and disks. Faults of links are handled in [`crate::shared::network`].

use super::*;

impl<S: System> Kernel<S> {
    pub(super) fn count(&mut self, fault: Option<FaultId>) {
        if let Some(fault) = fault {
            self.effects[fault.0 as usize] += 1;
        }
    }

    pub(super) fn update_undisturbed(&mut self) {
        // A host that was ever lost or suspended rules out the fast path, because messages from that time may stay in
        // flight for a long time.
        let never_lost = |host: &Host| host.running && host.boot == 0;
        self.undisturbed = self.hosts.iter().all(never_lost)
            && !self.has_suspended
            && self.network.is_unhindered()
            && !self.record_messages
            && self.tracer.log().is_none()
            && self.late_wakes.is_none();
    }

    pub(super) fn lose_host(&mut self, host: HostIndex) {
        let seed = self.seed;
        for node in 0..self.processes.len() as u16 {
            if self.processes[usize::from(node)].host == host {
                self.end(node, Life::HostLost);
                self.children.host_lost(NodeIndex(node));
                let process = &mut self.processes[usize::from(node)];
                let mut random = firedrill_contract::stream(
                    seed,
                    process::PURPOSE_DISK,
                    u32::from(node),
                    process.incarnation,
                );
                process.disk.power_lost(&mut random);
            }
        }
        let machine = &mut self.hosts[usize::from(host.0)];
        machine.running = false;
        machine.boot += 1;
    }

    /// Moves a host to a new IP address. Traffic to the old address no longer arrives.
    pub(super) fn readdress(&mut self, host: HostIndex, to: Ipv4Addr) {
        let from = std::mem::replace(&mut self.hosts[usize::from(host.0)].ip, to);
        for (address, node) in std::mem::take(&mut self.ports) {
            let moved = SocketAddrV4::new(to, address.port());
            self.ports.insert(if *address.ip() == from { moved } else { address }, node);
        }
        for process in self.processes.iter_mut().filter(|process| process.host == host) {
            process.address.set_ip(to);
            process.moved_to = Some(to);
            process.moved_lately = true;
        }
        self.strand_streams_of(host);
    }

    pub(super) fn suspend(&mut self, fault: FaultId, host: HostIndex) {
        let machine = &mut self.hosts[usize::from(host.0)];
        self.has_suspended = true;
        machine.suspended_by.push(fault);
        machine.running = false;
        machine.clock.set_stopped(self.now, true);
        for node in 0..self.processes.len() as u16 {
            let process = &mut self.processes[usize::from(node)];
            if process.host == host && process.is_up() {
                process.paused_by.push(fault);
                self.happenings.push(Happening::Life { node: NodeIndex(node), life: Life::Paused });
            }
        }
    }

    pub(super) fn wake(&mut self, fault: FaultId, host: HostIndex) {
        let machine = &mut self.hosts[usize::from(host.0)];
        machine.suspended_by.retain(|id| *id != fault);
        if machine.suspended_by.is_empty() {
            machine.running = true;
            machine.clock.set_stopped(self.now, false);
            self.reschedule_timers(host);
            self.wake_streams_of(host);
        }
    }

    pub(super) fn clock_fault(&mut self, fault: FaultId, host: HostIndex, kind: ClockFault) {
        let machine = &mut self.hosts[usize::from(host.0)];
        machine.clock_faults.push(fault);
        match kind {
            ClockFault::Jump(micros) => {
                machine.jumps.push((fault, micros));
                machine.clock.jump_wall(micros);
            }
            ClockFault::Drift(ppm) => {
                machine.drifts.push((fault, ppm));
                let drift = machine.clock.drift() + ppm;
                machine.clock.set_drift(self.now, drift);
                self.reschedule_timers(host);
            }
        }
    }

    pub(super) fn heal_clock(&mut self, fault: FaultId, host: HostIndex) {
        let now = self.now;
        let machine = &mut self.hosts[usize::from(host.0)];
        machine.clock_faults.retain(|id| *id != fault);
        for (_, micros) in machine.jumps.extract_if(.., |(id, _)| *id == fault) {
            machine.clock.jump_wall(-micros);
        }
        let undone: i64 = machine.drifts.extract_if(.., |(id, _)| *id == fault).map(|(_, ppm)| ppm).sum();
        if undone != 0 {
            let drift = machine.clock.drift() - undone;
            machine.clock.set_drift(now, drift);
            self.reschedule_timers(host);
        }
    }

    pub(super) fn heal_disk(&mut self, fault: FaultId, node: u16) {
        if !self.processes[usize::from(node)].disk.heal(fault) {
            return;
        }
        let incarnation = self.processes[usize::from(node)].incarnation;
        for token in self.processes[usize::from(node)].disk.waiting() {
            self.queue.push(self.now, Event::SyncDone { node, incarnation, token, result: Ok(()) });
        }
    }
}
