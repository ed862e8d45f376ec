//! Writes the records of a healthy run of ten seconds, and plants harm in them. All times are in microseconds.

use firedrill_checkers::record::impacts::Impact;
use firedrill_checkers::record::roll_calls::RollCalls;
use firedrill_checkers::record::*;
use std::ops::Range;

pub const SECOND: u64 = 1_000_000;
/// Each client writes once in this time, and reads once.
pub const TICK: u64 = 100_000;
pub const FIRST_FAULT: u64 = SECOND;
const LOAD_ENDS: u64 = 10 * SECOND;
const LATENCY: u64 = 10_000;
const TIMEOUT: u64 = 350_000;
const COPIES: u16 = 3;
/// The first two clients are the probes, and the others send the workload.
const CLIENTS: u16 = 4;

#[derive(Clone, Debug, Default)]
pub struct Plan {
    pub shards: u16,
    pub arbiters: u16,
    /// Whether the clients cannot tell which node has answered.
    pub has_proxy: bool,
    /// The deployment has fully recovered at this time, if another fault follows.
    pub recovers_at: Option<u64>,
    pub planted: Vec<Planted>,
}

#[derive(Clone, Debug)]
pub struct Planted {
    pub harm: Harm,
    pub shard: u16,
    pub period: Range<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Harm {
    /// Every operation runs into its timeout.
    Outage,
    /// Every operation is answered only at the end of the period.
    Stall,
    /// The writes of every nth tick are lost.
    Loss(u64),
    /// A replica is a primary too, and the clients with an odd number, or else all, write to it in vain.
    SecondPrimary { takes_all: bool },
    /// The primary's term ends with the period. In its next term, it lacks the writes of every nth tick.
    Restart(u64),
    /// New connections are refused, while the sessions work.
    Refusal,
    /// Reads lack the last element.
    StaleReads,
    /// Reads have an element that no client wrote.
    UnwrittenValue,
    /// A fault takes this copy of the shard out. That has no effect on the operations.
    CopyOut(u16),
    /// A fault takes this many arbiters out.
    ArbitersOut { first: u16, count: u16 },
    /// A partition separates the primary from its replicas, and takes the second probe along.
    Partition,
}

struct Writer<'a> {
    plan: &'a Plan,
    records: Records,
    /// For each key, the list on the surviving primary, and the list that the last writer has seen.
    surviving: Vec<Vec<Value>>,
    visible: Vec<Vec<Value>>,
}

impl Plan {
    pub fn records(&self) -> Records {
        let keys = usize::from(self.shards * CLIENTS);
        let mut writer = Writer {
            plan: self,
            records: Records::default(),
            surviving: vec![Vec::new(); keys],
            visible: vec![Vec::new(); keys],
        };
        writer.topology();
        writer.faults();
        for tick in 0..LOAD_ENDS / TICK {
            (0..keys).for_each(|key| writer.write_and_read(tick, key));
            (0..self.shards).for_each(|shard| writer.connect_anew(tick, shard));
        }
        (0..keys).for_each(|key| writer.read_finally(key));
        writer.records.history.operations.sort_by_key(|operation| operation.invoked);
        writer.records.observations.sort_by_key(|seen| seen.instant);
        writer.records.end = SimTime(LOAD_ENDS + 5 * SECOND);
        writer.records
    }

    fn copy(&self, shard: u16, number: u16) -> NodeIndex {
        NodeIndex(CLIENTS + shard * COPIES + number)
    }
}

/// No two events have the same time, so the time serves as their number.
fn instant(at: u64) -> Instant {
    Instant { at: SimTime(at), seq: at }
}

impl Writer<'_> {
    fn topology(&mut self) {
        let plan = self.plan;
        let clients = [NodeClass::Probe, NodeClass::Probe, NodeClass::Client, NodeClass::Client]
            .map(|class| (class, None));
        let data = (0..plan.shards * COPIES).map(|at| (NodeClass::Data, Some(Shard(at / COPIES))));
        let arbiters = (0..plan.arbiters).map(|_| (NodeClass::Arbiter, None));
        for (at, (class, shard)) in clients.into_iter().chain(data).chain(arbiters).enumerate() {
            let name = format!("node-{at}");
            let node = NodeInfo {
                host: name.clone(),
                name,
                class,
                zone: String::new(),
                region: String::new(),
                shard,
            };
            self.records.topology.nodes.push(node);
        }
        self.records.topology.shards = plan.shards;
        for shard in 0..plan.shards {
            self.role(1 + u64::from(shard), plan.copy(shard, 0), shard, Role::Primary);
            for client in 0..CLIENTS {
                let name = format!("k{shard}-{client}");
                self.records.history.keys.push(KeyInfo { name, shard: Shard(shard), spine: Vec::new() });
            }
        }
    }

    fn role(&mut self, at: u64, node: NodeIndex, shard: u16, role: Role) {
        let seen = Observation { instant: instant(at), node, shard: Shard(shard), fact: Fact::Role(role) };
        self.records.observations.push(seen);
    }

    fn fault(&mut self, period: Range<u64>, mut impact: Impact) {
        impact.fault = self.records.journal.faults.len() as u32;
        impact.from = SimTime(period.start);
        impact.until = SimTime(period.end);
        self.records.journal.faults.push(FaultRecord {
            kind: "pause".to_owned(),
            label: String::new(),
            targets: impact.out.clone(),
            began: instant(period.start),
            healed: Some(instant(period.end)),
            effects: 1,
            planned: false,
        });
        self.records.journal.impacts.push(impact);
    }

    fn faults(&mut self) {
        let plan = self.plan;
        self.fault(FIRST_FAULT - 1..FIRST_FAULT, Impact::default());
        for (number, Planted { harm, shard, period }) in (1..).zip(&plan.planted) {
            let period = period.start + number..period.end + number;
            let mut impact = Impact::default();
            match *harm {
                Harm::CopyOut(copy) => impact.out = vec![plan.copy(*shard, copy)],
                Harm::ArbitersOut { first, count } => {
                    let arbiters = first.min(plan.arbiters)..(first + count).min(plan.arbiters);
                    impact.out = arbiters.map(|arbiter| plan.copy(plan.shards, arbiter)).collect();
                }
                Harm::Partition => {
                    impact.separated =
                        (1..COPIES).map(|copy| (plan.copy(*shard, 0), plan.copy(*shard, copy))).collect();
                    let client = CutClient {
                        client: NodeIndex(1),
                        from: SimTime(period.start),
                        until: SimTime(period.end),
                    };
                    self.records.cut_clients.push(client);
                }
                Harm::SecondPrimary { .. } => {
                    self.role(period.start, plan.copy(*shard, 1), *shard, Role::Primary);
                    self.role(period.end, plan.copy(*shard, 1), *shard, Role::Replica);
                    continue;
                }
                Harm::Restart(_) => {
                    self.role(period.end, plan.copy(*shard, 0), *shard, Role::Replica);
                    self.role(period.end + 10, plan.copy(*shard, 0), *shard, Role::Primary);
                    continue;
                }
                _ => continue,
            }
            self.fault(period, impact);
        }
        self.records.journal.faults.sort_by_key(|fault| fault.began);
        let mut began = self.records.journal.faults.iter().map(|fault| fault.began.at);
        if let Some(recovered) = plan.recovers_at.map(SimTime)
            && let Some(next) = began.find(|at| *at >= recovered)
        {
            let calls = RollCalls {
                spells: vec![(SimTime(FIRST_FAULT - 1), Some(recovered)), (next, None)],
                ..RollCalls::default()
            };
            self.records.roll_calls = Some(calls);
        }
    }

    fn write_and_read(&mut self, tick: u64, key: usize) {
        let client = key as u16 % CLIENTS;
        let shard = key as u16 / CLIENTS;
        let offset = 1_000 * (1 + key as u64);
        let sent = tick * TICK + offset;
        let active = self.plan.planted.iter().filter(|it| it.shard == shard && it.period.contains(&sent));
        let has = |harm: Harm| active.clone().any(|it| it.harm == harm);
        let is_misled = has(Harm::SecondPrimary { takes_all: true })
            || client % 2 == 1 && has(Harm::SecondPrimary { takes_all: false });
        let is_lost = is_misled
            || active.clone().any(
                |it| matches!(it.harm, Harm::Loss(nth) | Harm::Restart(nth) if tick.is_multiple_of(nth)),
            );
        let stalls_until = active.clone().filter(|it| it.harm == Harm::Stall).map(|it| it.period.end).max();

        let value = 1 + tick * 100 + key as u64;
        let mut write = self.operation(key, client, Action::Append(value), sent);
        if !self.plan.has_proxy {
            write.answered_by = Some(self.plan.copy(shard, u16::from(is_misled)));
        }
        if has(Harm::Outage) {
            write.completed = Some(instant(sent + TIMEOUT + 500));
            write.outcome = Outcome::Info(Failure::Timeout);
            return self.records.history.operations.push(write);
        }
        if let Some(until) = stalls_until {
            write.completed = Some(instant(until + offset + 100 + tick));
        }
        self.records.history.operations.push(write);
        // A lost write is visible until the next write that survives.
        if !is_lost {
            self.surviving[key].push(value);
            self.visible[key] = self.surviving[key].clone();
        } else {
            self.visible[key].push(value);
        }
        let mut list = self.visible[key].clone();
        if has(Harm::StaleReads) {
            list.pop();
        }
        if has(Harm::UnwrittenValue) {
            list.push(7_777_777);
        }
        let mut read = self.operation(key, client, Action::Read, sent + 30_000);
        read.outcome = self.list(key, &list);
        self.records.history.operations.push(read);
    }

    /// Only refused probes are recorded, with the good ones around them. The writes of the others would change the losses.
    fn connect_anew(&mut self, tick: u64, shard: u16) {
        let sent = tick * TICK + 60_000 + 1_000 * u64::from(shard);
        let plan = self.plan;
        let is_refused = |at: u64| {
            plan.planted
                .iter()
                .any(|it| it.harm == Harm::Refusal && it.shard == shard && it.period.contains(&at))
        };
        let is_near = is_refused(sent.saturating_sub(TICK)) || is_refused(sent + TICK);
        if sent < FIRST_FAULT || !is_refused(sent) && !is_near {
            return;
        }
        let key = usize::from(shard * CLIENTS);
        let value = 51 + tick * 100 + key as u64;
        let mut write = self.operation(key, 0, Action::Append(value), sent);
        write.purpose = Purpose::NewConnection;
        if is_refused(sent) {
            write.outcome = Outcome::Fail(Failure::Other);
        } else {
            self.surviving[key].push(value);
            self.visible[key] = self.surviving[key].clone();
        }
        self.records.history.operations.push(write);
    }

    fn read_finally(&mut self, key: usize) {
        let sent = LOAD_ENDS + 4 * SECOND + 1_000 * key as u64;
        let mut read = self.operation(key, 2, Action::Read, sent);
        read.purpose = Purpose::FinalRead { node: self.plan.copy(key as u16 / CLIENTS, 0) };
        read.outcome = self.list(key, &self.surviving[key].clone());
        self.records.history.operations.push(read);
    }

    fn operation(&self, key: usize, client: u16, action: Action, sent: u64) -> Operation {
        Operation {
            process: client.into(),
            client: NodeIndex(client),
            purpose: if client < 2 { Purpose::Probe } else { Purpose::Workload },
            key: KeyIndex(key as u32),
            action,
            bytes: 8,
            invoked: instant(sent),
            completed: Some(instant(sent + LATENCY + 500)),
            outcome: Outcome::Ok(Returned::Done),
            answered_by: None,
        }
    }

    /// Stores a list as a recorder does, relative to the longest one that was read first.
    fn list(&mut self, key: usize, list: &[Value]) -> Outcome {
        let spine = &mut self.records.history.keys[key].spine;
        if list.starts_with(spine) {
            *spine = list.to_vec();
        }
        let shared = list.iter().zip(spine.iter()).take_while(|(own, other)| own == other).count();
        Outcome::Ok(Returned::List { shared: shared as u32, tail: list[shared..].to_vec() })
    }
}
