//! Applies the harness's actions to machines, programs and models, and undoes them when a fault heals.

use super::BinaryWorld;
use firedrill_checkers::record::{Life, NodeIndex, Sentence};
use firedrill_contract::{Observation, Orchestration, Shard, SocketAddrV4};
use firedrill_simulator::world::{Action, Data, DiskFault, FaultId, FileHarm, HostIndex};

impl BinaryWorld {
    pub(super) fn see_change_of_faults(&mut self) {
        let now = self.shared.linux.now();
        self.recovery.see_fault(now);
        self.application.faults_changed_at = Some(now);
        self.distrust_sessions();
    }

    pub(super) fn inject(&mut self, fault: FaultId, action: &Action) {
        let linux = &mut self.shared.linux;
        let names = &mut self.shared.names;
        match action {
            Action::Kill(node) | Action::Terminate(node) | Action::Pause { node, .. }
                if !self.shared.members[usize::from(node.0)].is_up =>
            {
                self.refused.insert(fault, "the process was not running");
            }
            Action::Kill(node) => {
                linux.count_effect(fault);
                self.end(usize::from(node.0), Life::Killed);
            }
            Action::Terminate(node) => {
                linux.count_effect(fault);
                self.terminate(usize::from(node.0));
            }
            Action::Pause { node, hold_outputs } => {
                linux.pause(fault, usize::from(node.0), *hold_outputs);
                if !hold_outputs {
                    self.shared.announce_life(usize::from(node.0), Life::Paused);
                }
            }
            Action::Start { node, data } => self.start_in_any_order(usize::from(node.0), *data),
            Action::Recreate(node) => self.recreate(node.0.into()),
            Action::Replace(node) => self.replace(node.0.into()),
            Action::Keep(survivors) => linux.survivors = *survivors,
            Action::LoseHost(host) => self.lose_host(fault, *host),
            Action::Suspend(host) => {
                linux.suspend(fault, *host);
                // No timer or packet wakes a thread there, so nothing else would count. Its programs' clocks stay behind for good.
                for node in self.running_on(*host) {
                    self.shared.linux.count_effect(fault);
                    self.shared.announce_life(node, Life::Paused);
                }
            }
            Action::Block(pairs) => linux.net.cut(fault, pairs.clone()),
            Action::Degrade(pairs, worse) => linux.net.degrade(fault, pairs.clone(), *worse),
            Action::Reset(pairs) => {
                linux.net.reset(fault, pairs);
                linux.advance(linux.now());
            }
            Action::Clock(host, kind) => linux.inject_clock_fault(fault, *host, *kind),
            Action::Disk(node, DiskFault::Full) => self.fill_disk(fault, *node, None, 0),
            Action::Fill { node, path, free } => self.fill_disk(fault, *node, path.as_deref(), *free),
            Action::Disk(node, kind) => linux.inject_disk_fault(fault, usize::from(node.0), *kind),
            Action::DelayThreads(node, delays) => {
                linux.delay_threads(fault, usize::from(node.0), (**delays).clone());
                self.refused
                    .insert(fault, "no thread was held; raise `chance`, or check the points and their times");
            }
            Action::Readdress { host, to } => {
                linux.net.readdress(*host, *to);
                self.shared.hosts[usize::from(host.0)].ip = *to;
                self.shared.fix_address(*host);
            }
            Action::HideNames(ip) => names.hide(fault, *ip),
            Action::PointNames { from, to } => names.point(*from, *to),
            Action::LookUps(host, trouble) => {
                names.trouble(fault, *host, *trouble);
                self.update_hosts_files();
            }
            Action::Rename { zone, name, to } => names.change(fault, zone, name, *to),
            Action::DropIdle(pairs, after) => {
                linux.net.drop_idle(fault, pairs.clone(), *after);
                self.pause_checks(fault);
            }
            Action::Demote(node) => self.change_role(fault, node.0.into(), false),
            Action::Promote(node) => self.change_role(fault, node.0.into(), true),
            Action::Release { node, is_new } => self.choose_release(node.0.into(), *is_new),
            Action::Wipe(node) => self.wipe(node.0.into()),
            Action::Damage { node, path, harm, choice } => {
                self.damage(fault, node.0.into(), path, (*harm, *choice))
            }
            Action::Certificates(..) => _ = self.refused.insert(fault, "real programs get no certificates"),
        }
    }

    fn lose_host(&mut self, fault: FaultId, host: HostIndex) {
        if self.shared.linux.lose_power(host) {
            self.shared.linux.count_effect(fault);
        }
        self.forget_units_on(host);
        self.running_on(host).into_iter().for_each(|node| self.end(node, Life::HostLost));
        // A container that was about to start would bring its machine back.
        let members = &self.shared.members;
        self.tasks.retain(
            |_, task| !matches!(task, super::Task::StartWith(node, _) if members[*node].host == host),
        );
    }

    fn damage(&mut self, fault: FaultId, node: usize, path: &str, how: (FileHarm, u64)) {
        self.end(node, Life::Killed);
        match self.shared.linux.damage_file(node, path, how) {
            Ok(Some(place)) => {
                self.shared.linux.count_effect(fault);
                self.announce(node, Shard(0), Observation::Note(Sentence::Damaged.with(&[&place])));
            }
            Ok(None) => _ = self.refused.insert(fault, "the process has written no such file"),
            Err(error) => self.shared.linux.report_problem(format!("cannot damage a file: {error}")),
        }
    }

    fn fill_disk(&mut self, fault: FaultId, node: NodeIndex, path: Option<&str>, free: u64) {
        self.shared.linux.fill_disk(fault, usize::from(node.0), path, free);
        self.refused
            .insert(fault, "the disk refused no write; write more during the fault, or let it last longer");
    }

    pub(super) fn heal(&mut self, fault: FaultId) {
        self.shared.names.undo(fault);
        self.shared.forget_link_faults(fault);
        self.resume_checks(fault);
        self.wake_orchestrator();
        self.update_hosts_files();
        let resumed = self.shared.linux.heal(fault);
        self.heal_in_real_time(fault, &resumed);
        for node in resumed {
            if self.shared.members[node].is_up {
                self.shared.announce_life(node, Life::Resumed);
                self.models.resume(&mut self.shared, node);
            }
        }
    }

    fn running_on(&self, host: HostIndex) -> Vec<usize> {
        let members = self.shared.members.iter().enumerate();
        members.filter(|(_, member)| member.host == host && member.is_up).map(|(node, _)| node).collect()
    }

    /// Starts a process that is down, and first its machine if that is down too.
    pub(super) fn start(&mut self, node: usize, data: Data) {
        if self.shared.members[node].is_up || self.is_finished_job(node) {
            return;
        }
        let host = self.shared.members[node].host;
        if self.shared.linux.boot(host) {
            self.dns_servers.open(&mut self.shared.linux.net, host);
        }
        if self.is_unit(node) {
            return self.start_unit_or_host(node, data);
        }
        if self.shared.real_time.is_none() {
            self.shared.take_lowest_address(node);
        }
        self.shared.announce_life(node, Life::Up);
        self.recovery.see_start(node, self.shared.linux.now());
        match self.programs.contains_key(&node) {
            true if self.shared.is_agent(node) => {}
            true => self.start_program(node, data),
            false => self.models.start(&mut self.shared, node),
        }
    }

    pub(super) fn end(&mut self, node: usize, life: Life) {
        if !self.shared.members[node].is_up {
            return;
        }
        self.see_end(node);
        match self.programs.contains_key(&node) {
            true => self.stop_program(node),
            false => self.models.stop(&mut self.shared, node),
        }
        self.shared.note_exit(node, crate::Exit::Signal(linux_raw_sys::general::SIGKILL as u8));
        self.wake_orchestrator();
        self.shared.linux.forget_pauses(node);
        self.shared.announce_life(node, life);
        if self.is_unit(node) {
            self.kill_unit(node);
        }
    }

    fn terminate(&mut self, node: usize) {
        match self.programs.contains_key(&node) {
            true if self.is_unit(node) => self.stop_unit_for_restart(node),
            true => self.terminate_program(node),
            false => self.models.terminate(&mut self.shared, node),
        }
    }

    /// A model acts on another process, as Kubernetes or systemd would.
    pub(super) fn orchestrate(&mut self, target: SocketAddrV4, action: Orchestration) {
        let Some(node) = self.shared.member_at(target) else { return };
        self.has_had_fault = true;
        match action {
            Orchestration::Terminate => self.terminate(node),
            Orchestration::Kill => self.end(node, Life::Killed),
            Orchestration::Start => self.start(node, Data::Kept),
        }
        self.handle_events();
    }
}
