//! Stores the settings below `/proc/sys`. A pod has its own for the network and for IPC, and shares the others with its machine.

use crate::linux::calls::Halt;
use crate::linux::table::cases;
use crate::linux::{Linux, ProcessId};
use crate::sysctls::{self, KEEPALIVE};
use firedrill_simulator::shared::net::SocketId;
use firedrill_simulator::world::HostIndex;
use rustix::io::Errno;
use std::time::Duration;

const OF_NAMESPACES: [&str; 4] = ["/sys/net/", "/sys/kernel/msg", "/sys/kernel/sem", "/sys/kernel/shm"];

/// Returns the value that a write leaves. A list of numbers keeps those for which the write has none.
fn changed(old: &str, written: &str) -> Result<String, Errno> {
    let is_number = |word: &str| word.parse::<u64>().is_ok();
    if !old.split('\t').all(is_number) {
        return Ok(written.lines().next().unwrap_or_default().to_owned());
    }
    let mut new = written.split_whitespace();
    let words = Vec::from_iter(old.split('\t').map(|old| new.next().unwrap_or(old)));
    if words.iter().all(|word| is_number(word)) { Ok(words.join("\t")) } else { Err(Errno::INVAL) }
}

impl Linux {
    fn holder_of(&self, node: usize, path: &str) -> HostIndex {
        let host = self.nodes[node].host;
        let is_own = OF_NAMESPACES.iter().any(|it| path.starts_with(it));
        if is_own { host } else { self.pod_machines.get(&host).copied().unwrap_or(host) }
    }

    pub(in crate::linux) fn setting(&self, node: usize, path: &str) -> Option<&str> {
        let (path, first) = sysctls::find(path)?;
        Some(self.sysctls.get(&(self.holder_of(node, path), path)).map_or(first, String::as_str))
    }

    /// Fails unless a process may write to a file below `/proc/sys`. Only a privileged container has that folder writable.
    pub fn check_setting(&self, process: ProcessId, path: &str) -> Result<(), Errno> {
        let node = self.processes[process].node;
        let user = self.processes[process].credentials.user.effective;
        if self.may_change_network(node, path) {
            Ok(())
        } else if self.is_container(node) && !self.is_privileged(node) {
            Err(Errno::ROFS)
        } else if self.is_container(node) && user == 0 && sysctls::find(path).is_some() {
            Ok(())
        } else {
            Err(Errno::ACCESS)
        }
    }

    /// Changes a setting until its pod is removed or its machine loses power.
    pub(in crate::linux) fn change_setting(
        &mut self,
        node: usize,
        path: &str,
        text: &str,
    ) -> Result<(), Halt> {
        let (path, first) = sysctls::find(path).ok_or(Errno::INVAL)?;
        // A text stays a text, even if it has been given a value that looks like a number.
        let is_text = first.starts_with(char::is_alphabetic);
        let present = if is_text { first } else { self.setting(node, path).unwrap_or(first) };
        let value = changed(present, text)?;
        if !sysctls::is_simulated(path, &value) {
            return Err(self.refuse(cases::TCP_RETRIES));
        }
        self.meet(cases::WRITE_TO_SETTING);
        self.sysctls.insert((self.holder_of(node, path), path), value);
        Ok(())
    }

    /// Applies the settings of a container's sandbox, except those that its pod has changed already.
    pub(in crate::linux) fn apply_settings(&mut self, node: usize) -> std::io::Result<()> {
        for (name, value) in self.sandbox(node).map(|it| it.sysctls.clone()).unwrap_or_default() {
            let path = sysctls::path_of(&name);
            let holder = self.holder_of(node, &path);
            let is_set = sysctls::find(&path).is_some_and(|it| self.sysctls.contains_key(&(holder, it.0)));
            if !is_set && self.change_setting(node, &path, &value).is_err() {
                return Err(std::io::Error::other(format!(
                    "the sysctl {name} cannot have the value `{value}`"
                )));
            }
        }
        Ok(())
    }

    pub(in crate::linux) fn forget_settings(&mut self, host: HostIndex) {
        self.sysctls.retain(|(holder, _), _| *holder != host);
    }

    /// Gives a new TCP socket the times for keepalive that its machine has now.
    pub(in crate::linux) fn apply_keepalive(&mut self, node: usize, socket: SocketId) {
        if self.sysctls.is_empty() {
            return;
        }
        let number =
            |path| self.setting(node, path).and_then(|it| it.parse().ok()).unwrap_or(u32::MAX).max(1);
        let [idle, interval, probes] = KEEPALIVE.map(number);
        let mut options = self.net.options(socket);
        options.keepalive.idle = Duration::from_secs(idle.into());
        options.keepalive.interval = Duration::from_secs(interval.into());
        options.keepalive.probes = probes.min(u8::MAX.into());
        self.net.set_options(socket, options);
    }
}
