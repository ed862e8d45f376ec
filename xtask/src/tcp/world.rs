//! Implements `World` for real processes, so that the harness can drive them.

use super::wire::{Line, Order, monotonic};
use super::{CHILDREN, LATER_START, SHOW_MAX, Tcp};
use firedrill_checkers::record::{Life, NodeIndex, SimTime};
use firedrill_contract::{BackupEvidence, Inspection, Op, RequestId, System};
use firedrill_simulator::shared::counts::Said;
use firedrill_simulator::trace::TraceHash;
use firedrill_simulator::world::{Action, Data, FaultId, Happening, Traffic, World};
use std::time::Duration;

/// An operator's words name addresses as a scenario knows them, in 10.1.0.0/16: here they are in the drill's own network.
fn moved(op: Op, [a, b]: [u8; 2]) -> Op {
    match op {
        Op::Command { node, words } => {
            let in_drill = |word: &str| match word.strip_prefix("10.1.") {
                Some(host) => format!("{a}.{b}.{host}"),
                None => word.to_owned(),
            };
            let words: Vec<String> = words.split(' ').map(in_drill).collect();
            Op::Command { node, words: words.join(" ") }
        }
        op => op,
    }
}

impl<S: System> World for Tcp<S> {
    fn now(&self) -> SimTime {
        SimTime(self.now)
    }

    fn alarm(&mut self, at: SimTime, tag: u64) {
        self.agenda.alarm(at, tag);
    }

    fn request(&mut self, client: NodeIndex, request: RequestId, op: Op, deadline: Duration) {
        if let Some(client) = &self.processes[usize::from(client.0)].client {
            client.handle.request(request, moved(op, self.assignment.network), deadline);
        }
    }

    fn act(&mut self, fault: FaultId, action: &Action) {
        self.now = self.since_began(monotonic());
        let done = match action {
            Action::Kill(node) => self.end(node.0, Life::Killed),
            Action::LoseHost(host) => self.lose_host(*host),
            Action::Start { node, data } => {
                self.start(node.0, *data);
                false
            }
            Action::Pause { node, hold_outputs: false } => {
                self.stop(fault, node.0);
                false
            }
            Action::Pause { node, hold_outputs: true } => {
                self.processes[usize::from(node.0)].stops.hold_next(fault);
                self.order(node.0, &Order::Act(fault, action.clone()));
                false
            }
            Action::Suspend(host) => {
                self.suspend(fault, *host);
                false
            }
            Action::Terminate(node) => {
                self.terminate(node.0);
                self.is_up(node.0)
            }
            Action::Certificates(host, change) => {
                // The files first: every handshake that is counted from then on has seen them.
                if let Some(registry) = &mut self.registry {
                    registry.change(fault, *host, *change).expect("our folder takes certificates");
                }
                self.spread(fault, action);
                false
            }
            // Refused before the run.
            Action::Readdress { .. }
            | Action::LookUps(..)
            | Action::Reset(_)
            | Action::Fill { .. }
            | Action::DropIdle(..)
            | Action::Demote(_)
            | Action::Promote(_)
            | Action::Release { .. }
            | Action::Damage { .. }
            | Action::Keep(_)
            | Action::DelayThreads(..)
            | Action::Recreate(_)
            | Action::Replace(_)
            | Action::Wipe(_) => false,
            Action::Block(_)
            | Action::HideNames(_)
            | Action::PointNames { .. }
            | Action::Degrade(..)
            | Action::Clock(..)
            | Action::Disk(..)
            | Action::Rename { .. } => {
                self.spread(fault, action);
                false
            }
        };
        *self.own_effects.entry(fault).or_default() += u64::from(done);
    }

    fn undo(&mut self, fault: FaultId) {
        self.now = self.since_began(monotonic());
        self.faults.retain(|(by, _)| *by != fault);
        if let Some(registry) = &mut self.registry {
            registry.undo(fault).expect("our folder takes certificates");
        }
        self.order_all(&Order::Undo(fault));
        self.parts.iter_mut().for_each(|part| part.undo(fault));
        self.write_hosts().expect("our folder takes files");
        (0..self.processes.len() as u16).for_each(|node| self.resume(fault, node));
    }

    fn effects(&self, fault: FaultId) -> u64 {
        let reported: u64 =
            self.effects.iter().filter(|((by, ..), _)| *by == fault).map(|(_, count)| count).sum();
        let here: u64 = self.parts.iter().map(|part| part.effects(fault)).sum();
        reported + here + self.own_effects.get(&fault).copied().unwrap_or(0)
    }

    fn advance(&mut self, happenings: &mut Vec<Happening>) -> bool {
        loop {
            if let Some(at) = self.agenda.tell(happenings) {
                self.now = self.now.max(at);
                return true;
            }
            let Some(next) = self.agenda.next_alarm() else { return false };
            let now = self.since_began(monotonic());
            if let Some(tag) = self.agenda.due(now) {
                self.now = now;
                if tag & LATER_START != 0 {
                    self.start((tag & 0xffff) as u16, Data::Kept);
                    continue;
                }
                if tag & CHILDREN != 0 {
                    self.bury_children();
                    continue;
                }
                happenings.push(Happening::Alarm(tag));
                return true;
            }
            self.wait(next);
        }
    }

    fn inspect(&self, _: NodeIndex) -> Vec<Inspection> {
        // A real process cannot be inspected: its data is read as a client reads it.
        Vec::new()
    }

    fn exhibits(&mut self, node: NodeIndex) -> Vec<BackupEvidence> {
        let process = &self.processes[usize::from(node.0)];
        if process.stops.on() || process.server.is_some() {
            return Vec::new();
        }
        self.order(node.0, &Order::Show);
        match self.await_line(node.0, SHOW_MAX, |line| matches!(line, Line::Shown(_))) {
            Some(Line::Shown(exhibits)) => exhibits,
            _ => Vec::new(),
        }
    }

    fn messages(&self) -> u64 {
        self.all_said().messages
    }

    fn traffic(&self) -> Option<Traffic> {
        Some(self.all_said().traffic)
    }

    fn trace(&self) -> Option<TraceHash> {
        None
    }
}

impl<S: System> Tcp<S> {
    /// What was said in this world so far. A process that was killed took its last tenth of a second with it.
    fn all_said(&self) -> Said {
        self.said.values().fold(self.counts.said(), |mut all, said| {
            all += *said;
            all
        })
    }

    /// Tell everybody of a fault; each does what concerns it.
    pub(super) fn spread(&mut self, fault: FaultId, action: &Action) {
        self.faults.push((fault, action.clone()));
        self.order_all(&Order::Act(fault, action.clone()));
        self.parts.iter_mut().for_each(|part| part.act(fault, action));
        self.write_hosts().expect("our folder takes files");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_contract::{Ipv4Addr, SocketAddrV4};

    #[test]
    fn an_operators_words_name_addresses_of_the_drill() {
        let node = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 1);
        let command = |words: &str| Op::Command { node, words: words.into() };
        let words = "sentinel monitor mymaster 10.1.0.0 6379 2";
        assert_eq!(moved(command(words), [127, 9]), command("sentinel monitor mymaster 127.9.0.0 6379 2"));
    }
}
