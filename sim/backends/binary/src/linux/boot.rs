//! Cuts a machine's power, and boots it again.

use super::Linux;
use firedrill_contract::Random;
use firedrill_simulator::world::HostIndex;

/// A boot starts up to this many processes more or fewer than the first one did. A new process therefore often gets the id
/// that a stale pid file names.
const PID_JITTER: i32 = 3;

impl Linux {
    /// Cuts a machine's power, and returns whether it had any.
    pub fn lose_power(&mut self, host: HostIndex) -> bool {
        self.remove_added_addresses(host);
        self.net.lose_power(host);
        self.forget_settings(host);
        let machine = &mut self.machines[usize::from(host.0)];
        machine.tune(self.now);
        let had_power = std::mem::replace(&mut machine.has_power, false);
        for at in self.nodes_on(host) {
            self.nodes_on_disk_of(at).into_iter().for_each(|user| self.kill(user, None));
            self.forget_shared_memory(at);
            if let Err(error) = self.cut_disk_power(at) {
                self.report_problem(format!("the host cannot store a node's files: {error}"));
            }
        }
        had_power
    }

    /// Removes the System V segments and semaphores of a node without processes.
    pub(super) fn forget_shared_memory(&mut self, node: usize) {
        self.nodes[node].semaphores = Default::default();
        let segments = std::mem::take(&mut self.nodes[node].segments);
        segments.into_values().for_each(|segment| self.stores[node].tree.release(segment.inode));
    }

    /// Gives a machine power, and returns whether it had none.
    pub fn boot(&mut self, host: HostIndex) -> bool {
        let machine = &mut self.machines[usize::from(host.0)];
        if std::mem::replace(&mut machine.has_power, true) {
            return false;
        }
        machine.restart_clock(self.now);
        self.net.power_on(host);
        if !machine.suspended_by.is_empty() {
            self.net.suspend(host);
        }
        for node in self.nodes.iter_mut().filter(|node| node.host == host) {
            node.last_pid =
                node.pid_at_boot - PID_JITTER + node.random.between(0, 2 * PID_JITTER as u64) as i32;
        }
        true
    }

    /// Gives a host without processes the new namespaces of a pod on this machine.
    pub fn begin_pod(&mut self, host: HostIndex, machine: HostIndex) {
        self.pod_machines.insert(host, machine);
        self.end_pause(host);
        self.forget_settings(host);
    }

    pub fn has_power(&self, host: HostIndex) -> bool {
        self.machines[usize::from(host.0)].has_power
    }
}
