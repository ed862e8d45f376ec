//! Carries out the requests of the orchestrator.

use super::PodContainer;
use crate::linux::NodeSpec;
use crate::orchestration::{
    Dropped, Filter, Handle, NodeState, Output, Runtime, Transfer, Translations, VolumeFile,
};
use crate::world::programs::RealNode;
use crate::world::{BinaryWorld, Member};
use crate::{Additions, Command, Program, Sandbox};
use firedrill_checkers::record::{Life, NodeClass, SimTime};
use firedrill_contract::{Observation, Random, Shard};
use firedrill_simulator::world::{Data, Host, HostIndex};
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::time::Duration;

impl BinaryWorld {
    /// Adds nodes that the layout lacks, and returns the first.
    fn add_containers(&mut self, host: HostIndex, names: &[String], is_new_host: bool) -> usize {
        let shared = &mut self.shared;
        let first = shared.members.len();
        let settings = shared.pods().settings.clone();
        for name in names.iter().cloned() {
            let node = shared.members.len();
            let program = Program::new(Command::default());
            shared.members.push(Member {
                name,
                class: NodeClass::Service,
                host,
                ports: Vec::new(),
                starts_at: SimTime(0),
                is_up: false,
            });
            shared.pods().containers.insert(node, PodContainer::default());
            self.programs.insert(node, RealNode::new(program, Additions::default(), None));
        }
        let specs = shared.members[first..]
            .iter()
            .map(|member| NodeSpec { sandbox: Some(Sandbox::empty()), ..member.spec() });
        let hosts = if is_new_host { &shared.hosts[usize::from(host.0)..] } else { &[] };
        shared.linux.add_machines(&settings, hosts, specs);
        let pods = shared.pods();
        pods.first_added = pods.first_added.min(first);
        first
    }
}

impl Runtime for BinaryWorld {
    fn now(&self) -> Duration {
        Duration::from_nanos(self.shared.linux.now())
    }

    fn date(&self) -> Duration {
        self.shared.linux.date()
    }

    fn wake_at(&mut self, time: Duration) {
        self.wake_orchestrator_at(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX));
    }

    fn jitter(&mut self, longest: Duration) -> Duration {
        Duration::from_micros(self.shared.pods().random.between(0, longest.as_micros() as u64))
    }

    fn note(&mut self, node: usize, text: String) {
        tracing::debug!(
            "{:?} {}: {}",
            Runtime::now(self),
            self.shared.members[node].name,
            firedrill_files::secrets::run::mask(&text)
        );
        self.recovery.see_note_of_kubelet(node, &text);
        self.record_liveness_kill(node, &text);
        self.announce(node, Shard(0), Observation::Note(text));
    }

    fn abort(&mut self, problem: String) {
        if !std::mem::replace(&mut self.is_over, true) {
            self.shared.linux.report_problem(problem);
        }
    }

    fn state(&self, node: usize) -> NodeState {
        let shared = &self.shared;
        let member = &self.shared.members[node];
        NodeState {
            is_running: member.is_up,
            is_paused: shared.linux.is_paused(node),
            is_held: shared.pod_container(node).is_some_and(|container| container.is_held),
            exit: shared.exit_in_pod(node),
            is_oom_killed: shared.linux.is_oom_killed(node),
            power_losses: shared
                .pods
                .as_ref()
                .and_then(|pods| pods.power_losses.get(&member.host))
                .copied()
                .unwrap_or(0),
            is_stopping: self.programs.get(&node).is_some_and(|real| real.is_ending),
            is_cut_off: shared.is_cut_from_control_plane(member.host),
        }
    }

    fn start_node(&mut self, node: usize) {
        self.start(node, Data::Kept);
    }

    fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>> {
        self.shared.linux.read_file(node, path)
    }

    fn put_file(&mut self, node: usize, path: &str, bytes: &[u8]) {
        self.shared.linux.put_file(node, path, bytes);
    }

    fn send(&mut self, from: usize, to: SocketAddrV4, bytes: Vec<u8>) -> Handle {
        self.open_connection(from, to, bytes)
    }

    fn exec(&mut self, node: usize, words: Vec<String>) -> Handle {
        self.open_command(node, words, false)
    }

    fn exec_attached(&mut self, node: usize, words: Vec<String>) -> Handle {
        self.open_command(node, words, true)
    }

    fn listen(&mut self, node: usize, port: u16) -> Handle {
        self.open_listener(node, port)
    }

    fn accept(&mut self, listener: Handle) -> Option<Handle> {
        self.accept_transfer(listener)
    }

    fn write(&mut self, handle: Handle, bytes: &[u8]) {
        self.write_transfer(handle, bytes);
    }

    fn end_input(&mut self, handle: Handle) -> bool {
        self.end_transfer_input(handle)
    }

    fn output(&self, node: usize, is_previous: bool) -> &Output {
        let container = self.shared.pod_container(node).expect("it is a node of a slot");
        if is_previous { &container.previous_output } else { &container.output }
    }

    fn transfer(&mut self, handle: Handle) -> &mut Transfer {
        &mut self.shared.pods().transfers.get_mut(&handle).expect("the handle is not closed").transfer
    }

    fn kill_command(&mut self, handle: Handle) {
        if let Some(job) = self.job_of(handle) {
            self.shared.linux.kill_leader(job);
        }
    }

    fn has_open_output(&self, handle: Handle) -> bool {
        self.job_of(handle).is_some_and(|job| self.shared.linux.has_open_output(job))
    }

    fn close(&mut self, handle: Handle) {
        self.close_transfer(handle);
    }

    fn has_begun(&self) -> bool {
        self.has_begun
    }

    fn add_slot(&mut self, names: &[String]) -> usize {
        let shared = &mut self.shared;
        let ip = Ipv4Addr::UNSPECIFIED;
        let host = HostIndex(shared.hosts.len() as u16);
        shared.hosts.push(Host { name: names[0].clone(), zone: String::new(), region: String::new(), ip });
        shared.pods().slots.insert(host, None);
        let first = self.add_containers(host, names, true);
        self.dns_servers.add(&mut self.shared.linux.net, 1);
        first
    }

    fn extend_slot(&mut self, slot: usize, name: &str) -> Option<usize> {
        Some(self.add_containers(self.shared.members[slot].host, &[name.to_owned()], false))
    }

    fn place(&mut self, slot: usize, machine: usize, ip: Ipv4Addr) {
        self.shared.trace("placed", slot, &(machine, ip));
        self.place_slot(self.shared.members[slot].host, self.shared.members[machine].host, ip);
    }

    fn prepare_spare(&mut self, spare: usize) {
        self.equip_spare(spare);
    }

    fn promote_spare(&mut self, spare: usize) {
        self.shared.trace("promoted spare", spare, &());
        self.exchange_with_main(spare);
    }

    fn vacate(&mut self, slot: usize) {
        let host = self.shared.members[slot].host;
        self.shared.pods().slots.insert(host, None);
        self.shared.linux.net.lose_power(host);
    }

    fn distribute(&mut self, from: usize, translations: &Translations) -> bool {
        self.shared.distribute(self.shared.members[from].host, translations)
    }

    fn set_entrances(&mut self, addresses: BTreeSet<SocketAddr>) {
        self.shared.linux.net.set_entrances(addresses);
    }

    fn set_filter(&mut self, slot: usize, filter: Filter) {
        self.shared.linux.net.set_filter(self.shared.members[slot].host, filter);
    }

    fn take_dropped(&mut self) -> Vec<Dropped> {
        self.shared.linux.net.take_dropped()
    }

    fn create_volume(&mut self, slot: usize, name: &str, mode_and_group: (u32, u32), is_in_memory: bool) {
        self.shared.linux.create_pod_volume(slot, name, mode_and_group, is_in_memory);
    }

    fn fill_volume(&mut self, slot: usize, name: &str, files: &[VolumeFile]) {
        self.shared.linux.fill_pod_volume(slot, name, files);
    }

    fn start_container(&mut self, node: usize, sandbox: Sandbox, command: Command) {
        let stop_signal = firedrill_containers::signals::signal_number(&sandbox.image.config.stop_signal);
        let container = self.shared.pods().containers.entry(node).or_default();
        let previous_output = std::mem::take(&mut container.output);
        *container = PodContainer { command, stop_signal, previous_output, ..PodContainer::default() };
        self.shared.linux.replace_container(node, sandbox);
        self.start(node, Data::Kept);
    }

    fn stop_container(&mut self, node: usize) {
        self.terminate_program(node);
    }

    fn kill_container(&mut self, node: usize) {
        self.end(node, Life::Killed);
    }
}
