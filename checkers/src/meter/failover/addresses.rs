//! Finds the periods in which two machines held the same floating address.
//!
//! An address belongs to a machine, whichever of its processes adds or removes it. A machine that loses power loses its
//! addresses. A suspended machine answers nothing, so its addresses count again only when it resumes.

use crate::record::{FaultKind, Instant, Life, NodeIndex, Records, SimTime};
use firedrill_contract::terms::CompactSort;
use std::net::IpAddr;

/// A period in which two machines held one address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddressConflict<'a> {
    /// The address that both held.
    pub address: IpAddr,
    /// The machine that held it first, and the other one.
    pub machines: [&'a str; 2],
    /// When the conflict began.
    pub from: SimTime,
    /// When the conflict or the run ended.
    pub until: SimTime,
}

/// A change in the state of a machine.
enum Change {
    Gains(IpAddr),
    Loses(IpAddr),
    LosesPower,
    IsSuspended,
    Resumes,
}

/// Returns the conflicts in the order of their beginnings.
pub fn address_conflicts(records: &Records) -> Vec<AddressConflict<'_>> {
    if records.journal.addresses.is_empty() {
        return Vec::new();
    }
    let mut machines = Machines::default();
    let (mut open, mut ended): (Vec<AddressConflict>, Vec<AddressConflict>) = Default::default();
    for (instant, machine, change) in changes(records) {
        machines.apply(machine, &change);
        let pairs = machines.pairs();
        let over = open.extract_if(.., |it| !pairs.contains(&(it.address, it.machines)));
        ended.extend(over.map(|conflict| AddressConflict { until: instant.at, ..conflict }));
        for (address, machines) in pairs {
            if !open.iter().any(|it| (it.address, it.machines) == (address, machines)) {
                open.push(AddressConflict { address, machines, from: instant.at, until: records.end });
            }
        }
    }
    ended.append(&mut open);
    // All events from before the run have the time 0, so a conflict that was over by then has no length.
    ended.retain(|conflict| conflict.from < conflict.until);
    ended.compact_sort_by_key(|conflict| conflict.from);
    ended
}

/// Returns the events that decide which addresses a machine holds, in order of time and each with the machine's name. A
/// loss of power may be listed more than once.
fn changes(records: &Records) -> Vec<(Instant, &str, Change)> {
    let machine = |node: NodeIndex| records.topology.nodes[usize::from(node.0)].host.as_str();
    let journal = &records.journal;
    let mut all = Vec::new();
    for event in &journal.addresses {
        let change = if event.is_held { Change::Gains(event.address) } else { Change::Loses(event.address) };
        all.push((event.instant, machine(event.node), change));
    }
    let lost = journal.life.iter().filter(|event| event.life == Life::HostLost);
    all.extend(lost.map(|event| (event.instant, machine(event.node), Change::LosesPower)));
    for fault in &journal.faults {
        for machine in fault.targets.iter().map(|node| machine(*node)) {
            match fault.fault_kind() {
                // If all processes of the machine had ended before, only the fault shows that it lost power.
                FaultKind::HostCrash => all.push((fault.began, machine, Change::LosesPower)),
                FaultKind::Suspend => {
                    all.push((fault.began, machine, Change::IsSuspended));
                    all.extend(fault.healed.map(|healed| (healed, machine, Change::Resumes)));
                }
                _ => {}
            }
        }
    }
    all.compact_sort_by_key(|(instant, ..)| *instant);
    all
}

/// The state of all machines at one moment.
#[derive(Default)]
struct Machines<'a> {
    /// Each address with its holder, in the order in which they were gained.
    held: Vec<(IpAddr, &'a str)>,
    /// A machine is listed once for each suspension, because faults can overlap.
    suspended: Vec<&'a str>,
}

impl<'a> Machines<'a> {
    fn apply(&mut self, machine: &'a str, change: &Change) {
        match *change {
            Change::Gains(address) if self.held.contains(&(address, machine)) => {}
            Change::Gains(address) => self.held.push((address, machine)),
            Change::Loses(address) => self.held.retain(|held| *held != (address, machine)),
            Change::LosesPower => self.held.retain(|(_, holder)| *holder != machine),
            Change::IsSuspended => self.suspended.push(machine),
            Change::Resumes => {
                if let Some(at) = self.suspended.iter().position(|it| *it == machine) {
                    self.suspended.swap_remove(at);
                }
            }
        }
    }

    /// The pairs of running machines that hold the same address.
    fn pairs(&self) -> Vec<(IpAddr, [&'a str; 2])> {
        let running: Vec<_> =
            self.held.iter().filter(|(_, holder)| !self.suspended.contains(holder)).collect();
        let mut pairs = Vec::new();
        for (at, (address, first)) in running.iter().enumerate() {
            let others = running[at + 1..].iter().filter(|(other, _)| other == address);
            pairs.extend(others.map(|(_, second)| (*address, [*first, *second])));
        }
        pairs
    }
}

#[cfg(test)]
mod tests {
    use crate::measure::SplitBrain;
    use crate::meter::tests::builder::*;
    use crate::record::{AddressEvent, Life, NodeClass, NodeIndex};

    /// Records that the machine of a node gains or loses the address that ends with `last`.
    fn address(builder: &mut RunBuilder, ms: u64, node: NodeIndex, last: u8, is_held: bool) {
        let event = AddressEvent::new(builder.instant(ms), node, [10, 1, 0, last].into(), is_held);
        builder.records.journal.addresses.push(event);
    }

    /// Measures a minute in which `a` has the address from the start, and `b` adds it at 20 s.
    fn taken_over(happens: impl Fn(&mut RunBuilder)) -> SplitBrain {
        let mut builder = RunBuilder::new(60_000);
        address(&mut builder, 0, A, 100, true);
        happens(&mut builder);
        address(&mut builder, 20_000, B, 100, true);
        builder.measure().split_brain
    }

    #[test]
    fn two_holders_are_split_brain_until_one_lets_go() {
        let split = taken_over(|builder| address(builder, 27_000, A, 100, false));
        assert_eq!((split.grade, split.ms, split.is_harmless()), (2, 7_000.0, false));
        assert_eq!((split.intervals[0].from_ms, split.intervals[0].until_ms), (20_000.0, 27_000.0));
        let shared = split.shared_address.unwrap();
        assert_eq!(shared.machines, ["host-a", "host-b"]);
        assert_eq!((&*shared.address, shared.ms, shared.grade_of_primaries), ("10.1.0.100", 7_000.0, 0));
    }

    #[test]
    fn an_address_outlives_its_process_but_not_the_power_of_its_machine() {
        assert_eq!(taken_over(|builder| builder.kill(10_000, A)).ms, 40_000.0);
        assert_eq!(taken_over(|builder| builder.life(10_000, A, Life::HostLost)), SplitBrain::default());
        assert_eq!(taken_over(|builder| _ = builder.fault(10_000, "host_crash", A)), SplitBrain::default());
    }

    #[test]
    fn a_suspended_machine_counts_again_when_it_resumes() {
        let split = taken_over(|builder| {
            let healed = Some(builder.instant(50_000));
            builder.fault(10_000, "suspend", A).healed = healed;
        });
        assert_eq!(split.ms, 10_000.0);
    }

    #[test]
    fn processes_of_one_machine_are_one_holder() {
        let split = taken_over(|builder| {
            let neighbour = builder.node("neighbour", NodeClass::Service, None);
            builder.records.topology.nodes[usize::from(neighbour.0)].host = "host-a".to_owned();
            address(builder, 1_000, neighbour, 100, true);
            address(builder, 19_000, neighbour, 100, false);
        });
        assert_eq!(split, SplitBrain::default());
    }

    #[test]
    fn other_addresses_and_conflicts_before_the_run_do_not_count() {
        let split = taken_over(|builder| {
            address(builder, 0, C, 100, true);
            address(builder, 0, A, 100, false);
            address(builder, 5_000, A, 101, true);
            address(builder, 20_000, C, 100, false);
        });
        assert_eq!(split, SplitBrain::default());
    }

    #[test]
    fn time_with_two_primaries_and_two_holders_counts_once() {
        let split = taken_over(|builder| {
            builder.promote(15_000, B);
            builder.demote(25_000, A);
            address(builder, 27_000, A, 100, false);
        });
        let shared = split.shared_address.unwrap();
        assert_eq!((split.ms, shared.ms, shared.grade_of_primaries), (12_000.0, 7_000.0, 2));
    }
}
