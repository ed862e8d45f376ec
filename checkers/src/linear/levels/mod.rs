//! Grades a history that is not linearizable. It checks sequential and causal consistency and the session
//! guarantees, measures how stale reads were, and checks whether the replicas agreed in the end.
//!
//! The method needs append-only lists with unique elements, whose reads show the order of all writes to a
//! key. Element `p` of the list is version `p`, and a read of `n` elements saw version `n`. Registers do not
//! show the order of their writes. For them, `registers` checks what each client must have known, and
//! `one_order` searches for a total order. If that search takes too long, the history is graded as causal.
//!
//! - **Sequential**: There is one order of all operations on all keys that keeps each client's order and
//!   explains every read. With known versions, this means that a graph has no cycle. Its edges are each
//!   client's order and, for every key, the order of write `p`, its reads, and write `p + 1` (Lamport 1979).
//!   The check takes linear time.
//! - **Causal**: No read misses a write that its client could know of, through its own earlier operations or
//!   through what it read (Ahamad et al. 1995). The check keeps a vector clock for each write, with one entry
//!   per client.
//! - **Session guarantees**: These are read your writes, monotonic reads, monotonic writes, and writes follow
//!   reads (Terry et al. 1994).
//!
//! Each level implies the next. Acknowledged appends that no read returned are ordered after everything that
//! was read.

mod one_order;
mod registers;

use super::evidence::report::{Overall, Report, Verdict};
use crate::record::{Action, History, Instant, Operation, Outcome, Purpose, Returned, Value};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The strongest promise a history keeps, from weak to strong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    /// Reads contradict each other about the order of writes, or show what was never written.
    None,
    /// The order of writes is one, but a client met something older than it knew.
    Ordered,
    /// All four session guarantees.
    Sessions,
    /// No read misses what its client could know of.
    Causal,
    /// One order for all that keeps each client's own.
    Sequential,
    /// That, and real time.
    Linearizable,
}

/// How often each session guarantee was broken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sessions {
    /// A client did not see its own acknowledged append.
    pub read_your_writes: u64,
    /// A client saw less than before.
    pub monotonic_reads: u64,
    /// A client's appends stand in another order than it made them.
    pub monotonic_writes: u64,
    /// A client's append stands before what it had read.
    pub writes_follow_reads: u64,
}

impl Sessions {
    fn add(&mut self, other: &Sessions) {
        self.read_your_writes += other.read_your_writes;
        self.monotonic_reads += other.monotonic_reads;
        self.monotonic_writes += other.monotonic_writes;
        self.writes_follow_reads += other.writes_follow_reads;
    }
}

/// How far behind reads were.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Staleness {
    /// Reads that missed something acknowledged before they began.
    pub reads: u64,
    /// Acknowledged appends the worst of them missed.
    pub versions_max: u64,
    /// How long the oldest appended element that one missed had been acknowledged.
    pub ms_max: f64,
}

/// What holds for a key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KeyLevel {
    /// The key.
    pub key: String,
    /// The strongest level, looking at this key alone.
    pub level: Level,
}

/// What holds for a history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Levels {
    /// The strongest level of all graded keys together.
    pub level: Level,
    /// Every graded key that is not linearizable.
    pub keys: Vec<KeyLevel>,
    /// Keys that are not linearizable and cannot be graded: registers whose values repeat.
    pub not_graded: u32,
    /// Broken session guarantees.
    pub sessions: Sessions,
    /// Reads that missed something their client could know of.
    pub causal_violations: u64,
    /// Staleness of reads.
    pub staleness: Staleness,
    /// Keys on which the final reads of several nodes differ; `None`: they were not read.
    pub diverged_keys: Option<u32>,
}

impl Level {
    /// The level as people say it.
    pub fn name(self) -> &'static str {
        match self {
            Level::None => "nothing",
            Level::Ordered => "one order of writes",
            Level::Sessions => "the session guarantees",
            Level::Causal => "causal consistency",
            Level::Sequential => "sequential consistency",
            Level::Linearizable => "linearizability",
        }
    }
}

impl Levels {
    /// What holds, in one line.
    pub fn words(&self) -> String {
        let mut out = match self.level {
            Level::None => "no weaker consistency level holds either".to_owned(),
            level => format!("strongest level that holds: {}", level.name()),
        };
        let Sessions { read_your_writes, monotonic_reads, monotonic_writes, writes_follow_reads } =
            self.sessions;
        let broken = [
            (read_your_writes, "read your writes"),
            (monotonic_reads, "monotonic reads"),
            (monotonic_writes, "monotonic writes"),
            (writes_follow_reads, "writes follow reads"),
        ];
        let broken: Vec<String> = broken
            .iter()
            .filter(|(n, _)| *n > 0)
            .map(|(n, what)| format!("{what} ({n} {})", if *n == 1 { "time" } else { "times" }))
            .collect();
        if !broken.is_empty() {
            out.push_str(&format!("; broken: {}", broken.join(", ")));
        }
        if self.staleness.reads > 0 {
            let Staleness { reads, versions_max, ms_max } = self.staleness;
            out.push_str(&format!(
                "; stale reads: {reads}, behind by up to {versions_max} appends and {}",
                crate::text::duration(ms_max)
            ));
        }
        if let Some(keys @ 1..) = self.diverged_keys {
            out.push_str(&format!("; replicas differ on {keys} keys"));
        }
        if self.not_graded > 0 {
            out.push_str(&format!("; {} registers with repeated values not graded", self.not_graded));
        }
        // A key at the level of the whole history adds nothing.
        let stronger = || self.keys.iter().filter(|key| !key.key.is_empty() && key.level > self.level);
        let shown = stronger().take(KEYS_SHOWN);
        let keys: Vec<String> = shown.map(|key| format!("{}: {}", key.key, key.level.name())).collect();
        if !keys.is_empty() {
            let more = stronger().count().saturating_sub(KEYS_SHOWN);
            let more = if more > 0 { format!(", and {more} more") } else { String::new() };
            out.push_str(&format!(
                "; keys that keep a stronger level when checked alone: {}{more}",
                keys.join(", ")
            ));
        }
        out
    }
}

/// Keys whose level is spelled out in words; the JSON has all.
const KEYS_SHOWN: usize = 8;

/// Whether grading so many clients and operations takes less than about 200 MB: it keeps a number for each client with
/// each operation.
pub fn is_affordable(history: &History) -> bool {
    let mut clients: Vec<u32> = history.operations.iter().map(|o| o.process).collect();
    clients.sort_unstable();
    clients.dedup();
    let writes = history.operations.iter().filter(|o| o.is_write()).count();
    (writes + clients.len()).saturating_mul(clients.len()) <= 50_000_000
}

/// Grades a run; `report` is the verdict on it by [`super::check_history`].
pub fn grade(history: &History, report: &Report) -> Levels {
    let sorted = Sorted::of(history);
    let violated = |k: &usize| !matches!(report.keys[*k].verdict, Verdict::Holds);
    // The levels describe the sessions of the workload. A probe sends its operations without waiting, so it has none.
    let is_probed = |k: &usize| sorted.by_key[*k].first().is_some_and(|it| it.purpose.is_probe());
    let (of_probes, of_workload): (Vec<_>, Vec<_>) =
        (0..history.keys.len()).filter(violated).partition(is_probed);
    let levels = of_workload.into_iter().map(|k| (k, sorted.key(k)));
    let (graded, not_graded): (Vec<_>, Vec<_>) = levels.partition(|(_, level)| level.is_some());
    let key = |(k, level): (usize, Option<Level>)| {
        Some(KeyLevel { key: history.keys[k].name.clone(), level: level? })
    };
    let keys: Vec<KeyLevel> = graded.into_iter().filter_map(key).collect();
    let past = registers::past(sorted.of_registers());
    let level = if keys.iter().any(|key| key.level == Level::None) {
        Level::None
    } else if keys.is_empty() && of_probes.is_empty() && report.verdict != Overall::Unknown {
        Level::Linearizable
    } else {
        sorted.together(past.as_ref())
    };
    let past = past.unwrap_or_default();
    let mut sessions = sessions(&sorted.events);
    sessions.add(&past.sessions);
    Levels {
        level,
        keys,
        not_graded: not_graded.len() as u32,
        sessions,
        causal_violations: causal(&sorted.events) + past.causal_violations,
        staleness: staleness(history, &sorted.events, &sorted.orders),
        diverged_keys: diverged(history),
    }
}

/// A history by key, lists apart from registers.
struct Sorted<'a> {
    history: &'a History,
    by_key: Vec<Vec<&'a Operation>>,
    is_register: Vec<bool>,
    /// Of each list; `None`: it has no one order.
    orders: Vec<Option<Order>>,
    /// Of all lists with an order, and of each.
    events: Vec<Event>,
    events_by_key: Vec<Vec<Event>>,
}

impl<'a> Sorted<'a> {
    fn of(history: &'a History) -> Sorted<'a> {
        let mut by_key: Vec<Vec<&Operation>> = vec![Vec::new(); history.keys.len()];
        for operation in &history.operations {
            by_key[operation.key.0 as usize].push(operation);
        }
        let of_key = by_key.iter().zip(&history.keys);
        let orders: Vec<_> = of_key.map(|(operations, key)| Order::of(&key.spine, operations)).collect();
        let events = events(history, &orders);
        let mut events_by_key = vec![Vec::new(); history.keys.len()];
        for event in &events {
            events_by_key[event.key].push(*event);
        }
        let is_register = by_key.iter().map(|operations| is_register(operations)).collect();
        Sorted { history, by_key, is_register, orders, events, events_by_key }
    }

    /// The level of one key, looking at it alone; `None`: a register whose values repeat.
    fn key(&self, k: usize) -> Option<Level> {
        if self.is_register[k] {
            let operations = || self.by_key[k].iter().copied();
            return Some(register_level(&registers::past(operations())?, operations()));
        }
        let order = &self.orders[k];
        let level = || order_level(&self.events_by_key[k], std::slice::from_ref(order), k);
        Some(if order.is_some() { level() } else { Level::None })
    }

    /// The level of all keys together; `past` is that of all registers, if their values do not repeat.
    fn together(&self, past: Option<&registers::Past>) -> Level {
        // Keys on which nothing was ever written or seen may as well be registers.
        let has_lists = self.events.iter().any(|e| e.is_append || e.version > 0);
        let lists = has_lists.then(|| order_level(&self.events, &self.orders, 0));
        let registers = match past {
            Some(past) if self.is_register.contains(&true) => Some(register_level(past, self.of_registers())),
            _ => None,
        };
        match (lists, registers) {
            // One order of each is not yet one order of both.
            (Some(lists), Some(registers)) => lists.min(registers).min(Level::Causal),
            (lists, registers) => lists.or(registers).unwrap_or(Level::Sequential),
        }
    }

    /// The operations on registers.
    fn of_registers(&self) -> impl Iterator<Item = &'a Operation> {
        self.history.operations.iter().filter(|o| self.is_register[o.key.0 as usize])
    }
}

/// The level below linearizability of these events, whose keys begin at `first`.
fn order_level(events: &[Event], orders: &[Option<Order>], first: usize) -> Level {
    if is_sequential(events, orders, first) {
        Level::Sequential
    } else if sessions(events) != Sessions::default() {
        Level::Ordered
    } else if causal(events) == 0 {
        Level::Causal
    } else {
        Level::Sessions
    }
}

/// The level below linearizability of these operations on registers.
fn register_level<'a>(past: &registers::Past, operations: impl Iterator<Item = &'a Operation>) -> Level {
    match past.level() {
        Level::Causal if one_order::exists(operations) == Some(true) => Level::Sequential,
        level => level,
    }
}

fn is_register(operations: &[&Operation]) -> bool {
    operations.iter().any(|o| {
        matches!(o.action, Action::Write(_) | Action::Cas { .. } | Action::Remove)
            || matches!(o.outcome, Outcome::Ok(Returned::Value(Some(_))))
    })
}

/// The versions of a key.
struct Order {
    /// Position of each element that somebody saw.
    position: BTreeMap<u64, u32>,
}

impl Order {
    /// `None` if reads contradict each other, show something twice, or show what no operation can have appended.
    fn of(spine: &[Value], operations: &[&Operation]) -> Option<Order> {
        let position: BTreeMap<u64, u32> = spine.iter().copied().zip(1..).collect();
        let mut appended: BTreeMap<u64, u32> = BTreeMap::new();
        let mut consistent = position.len() == spine.len();
        for operation in operations {
            match (&operation.action, &operation.outcome) {
                (Action::Append(v), outcome) if !matches!(outcome, Outcome::Fail(_)) => {
                    *appended.entry(*v).or_default() += 1;
                }
                (Action::Read, Outcome::Ok(Returned::List { tail, .. })) => consistent &= tail.is_empty(),
                (Action::Write(_) | Action::Cas { .. } | Action::Remove, _) => consistent = false,
                _ => {}
            }
        }
        consistent &= spine.iter().all(|v| appended.get(v) == Some(&1));
        consistent.then_some(Order { position })
    }
}

/// An operation that says something about versions.
#[derive(Clone, Copy, Debug)]
struct Event {
    process: u32,
    key: usize,
    is_append: bool,
    /// Version written or seen; [`UNSEEN`] for an acknowledged append that no read shows.
    version: u32,
    /// Whether the client knows that it happened.
    acknowledged: bool,
    invoked: Instant,
    /// Of unknown appends that somebody saw: never.
    completed: Instant,
}

const UNSEEN: u32 = u32::MAX;

/// Operations of the keys with an order, by time of invocation.
fn events(history: &History, orders: &[Option<Order>]) -> Vec<Event> {
    let never = Instant { at: crate::record::SimTime(u64::MAX), seq: u64::MAX };
    let mut events = Vec::new();
    for operation in history.operations.iter().filter(|o| o.purpose == Purpose::Workload) {
        let Some(order) = &orders[operation.key.0 as usize] else { continue };
        let acknowledged = operation.outcome.is_ok();
        let version = match (&operation.action, &operation.outcome) {
            (Action::Append(v), Outcome::Ok(_)) => order.position.get(v).copied().unwrap_or(UNSEEN),
            (Action::Append(v), Outcome::Info(_)) => match order.position.get(v) {
                Some(position) => *position,
                None => continue,
            },
            (Action::Read, Outcome::Ok(Returned::List { shared, .. })) => *shared,
            (Action::Read, Outcome::Ok(Returned::Value(None))) => 0,
            _ => continue,
        };
        events.push(Event {
            process: operation.process,
            key: operation.key.0 as usize,
            is_append: operation.action != Action::Read,
            version,
            acknowledged,
            invoked: operation.invoked,
            completed: if acknowledged { operation.completed.unwrap_or(never) } else { never },
        });
    }
    events
}

/// Each client against what it did and saw before, key by key.
fn sessions(events: &[Event]) -> Sessions {
    // (highest version read, highest version written) of each client on each key.
    let mut known: BTreeMap<(u32, usize), (u32, u32)> = BTreeMap::new();
    let mut broken = Sessions::default();
    for event in events.iter().filter(|e| e.acknowledged) {
        let (read, written) = known.entry((event.process, event.key)).or_default();
        if event.is_append {
            broken.monotonic_writes += u64::from(event.version < *written);
            broken.writes_follow_reads += u64::from(event.version <= *read);
            *written = event.version.max(*written);
        } else {
            broken.read_your_writes += u64::from(event.version < *written);
            broken.monotonic_reads += u64::from(event.version < *read);
            *read = event.version.max(*read);
        }
    }
    broken
}

/// Reads that miss an append in their causal past.
fn causal(events: &[Event]) -> u64 {
    let mut processes: Vec<u32> = events.iter().map(|e| e.process).collect();
    processes.sort_unstable();
    processes.dedup();
    let index = |process: u32| processes.binary_search(&process).expect("every process is listed");
    // Of each client: what it knows, as the number of operations of each client.
    let mut clocks: Vec<Vec<u32>> = vec![vec![0; processes.len()]; processes.len()];
    // Of each write: what its client knew.
    let mut at_write: BTreeMap<(usize, u32), Vec<u32>> = BTreeMap::new();
    // Of each key and client: its appends as (operation number, highest version up to it).
    let mut appends: BTreeMap<(usize, usize), Vec<(u32, u32)>> = BTreeMap::new();
    let mut violations = 0;
    for (_, is_end, e) in by_time(events) {
        let event = &events[e];
        let own = index(event.process);
        match (event.is_append, is_end) {
            (true, false) if !event.acknowledged => {
                // A client that reads it learns what its client knew; the client itself does not know that it happened.
                at_write.insert((event.key, event.version), clocks[own].clone());
            }
            (true, false) => {
                clocks[own][own] += 1;
                let number = clocks[own][own];
                let list = appends.entry((event.key, own)).or_default();
                let before = list.last().map_or(0, |l| l.1);
                list.push((number, event.version.max(before)));
                at_write.insert((event.key, event.version), clocks[own].clone());
            }
            (false, true) => {
                if let Some(learned) = at_write.get(&(event.key, event.version)) {
                    for (known, more) in clocks[own].iter_mut().zip(learned) {
                        *known = (*known).max(*more);
                    }
                }
                let misses = |q: usize| {
                    let list = appends.get(&(event.key, q)).map_or(&[][..], Vec::as_slice);
                    let upto = list.partition_point(|l| l.0 <= clocks[own][q]);
                    upto.checked_sub(1).is_some_and(|n| list[n].1 > event.version)
                };
                violations += u64::from((0..processes.len()).any(misses));
            }
            (true, true) | (false, false) => {}
        }
    }
    violations
}

/// Beginnings and ends in order of time.
fn by_time(events: &[Event]) -> Vec<(Instant, bool, usize)> {
    let mut all: Vec<(Instant, bool, usize)> = Vec::with_capacity(2 * events.len());
    for (i, event) in events.iter().enumerate() {
        all.push((event.invoked, false, i));
        all.push((event.completed, true, i));
    }
    all.sort_unstable();
    all
}

/// Whether the clients' orders and the versions' orders go together: the graph of both has no cycle.
fn is_sequential(events: &[Event], orders: &[Option<Order>], first: usize) -> bool {
    // Besides operations the graph has a node for each version of each key ("written") and one for its end ("no
    // longer the latest"): written p -> reads of p -> over p -> written p + 1.
    let mut offsets = Vec::with_capacity(orders.len());
    let mut nodes = events.len();
    for order in orders {
        offsets.push(nodes);
        nodes += 2 * (order.as_ref().map_or(0, |o| o.position.len()) + 1);
    }
    let version = |key: usize, version: u32| offsets[key - first] + 2 * version as usize;
    let last = |key: usize| orders[key - first].as_ref().map_or(0, |o| o.position.len() as u32);
    let mut edges: Vec<(usize, usize)> = Vec::new();
    for (k, order) in orders.iter().enumerate() {
        for p in 0..order.as_ref().map_or(0, |o| o.position.len() as u32) {
            let node = version(k + first, p);
            edges.extend([(node, node + 1), (node + 1, node + 2)]);
        }
    }
    let mut latest: BTreeMap<u32, usize> = BTreeMap::new();
    for (i, event) in events.iter().enumerate() {
        let unseen = event.version == UNSEEN;
        let node = version(event.key, if unseen { last(event.key) } else { event.version });
        match (event.is_append, unseen) {
            // The append makes the version: after the one before is over, before any read of it.
            (true, false) => edges.extend([(node - 1, i), (i, node)]),
            (true, true) => edges.push((node + 1, i)),
            (false, _) => edges.extend([(node, i), (i, node + 1)]),
        }
        // What is not acknowledged may happen at any time after the client's operations before it.
        if let Some(&before) = latest.get(&event.process) {
            edges.push((before, i));
        }
        if event.acknowledged {
            latest.insert(event.process, i);
        }
    }
    is_acyclic(nodes, &edges)
}

/// Kahn's algorithm.
fn is_acyclic(nodes: usize, edges: &[(usize, usize)]) -> bool {
    let mut incoming = vec![0u32; nodes];
    let mut start = vec![0usize; nodes + 1];
    for &(from, to) in edges {
        incoming[to] += 1;
        start[from + 1] += 1;
    }
    for n in 0..nodes {
        start[n + 1] += start[n];
    }
    let mut next = start.clone();
    let mut targets = vec![0; edges.len()];
    for &(from, to) in edges {
        targets[next[from]] = to;
        next[from] += 1;
    }
    let mut ready: Vec<usize> = (0..nodes).filter(|&n| incoming[n] == 0).collect();
    let mut done = 0;
    while let Some(node) = ready.pop() {
        done += 1;
        for &target in &targets[start[node]..start[node + 1]] {
            incoming[target] -= 1;
            if incoming[target] == 0 {
                ready.push(target);
            }
        }
    }
    done == nodes
}

/// Reads against what had been acknowledged before they began.
fn staleness(history: &History, events: &[Event], orders: &[Option<Order>]) -> Staleness {
    let mut worst = Staleness::default();
    // Of each key the acknowledged versions, with the time of the acknowledgement.
    let mut acked: Vec<BTreeMap<u32, Instant>> = vec![BTreeMap::new(); orders.len()];
    debug_assert_eq!(history.keys.len(), orders.len(), "one order a key");
    for (at, is_end, e) in by_time(events) {
        let event = &events[e];
        match (event.is_append, is_end) {
            (true, true) if event.acknowledged && event.version != UNSEEN => {
                acked[event.key].insert(event.version, at);
            }
            (false, false) => {
                let mut missed = acked[event.key].range(event.version + 1..).map(|m| *m.1).peekable();
                if missed.peek().is_none() {
                    continue;
                }
                let (count, since) = missed.fold((0, at), |(n, t), m| (n + 1, m.min(t)));
                worst.reads += 1;
                worst.versions_max = worst.versions_max.max(count);
                worst.ms_max = worst.ms_max.max(at.at.as_ms() - since.at.as_ms());
            }
            _ => {}
        }
    }
    worst
}

/// Keys whose final reads differ from node to node.
fn diverged(history: &History) -> Option<u32> {
    let mut finals: BTreeMap<u32, Vec<&Returned>> = BTreeMap::new();
    for operation in &history.operations {
        if let (Purpose::FinalRead { .. }, Outcome::Ok(returned)) = (operation.purpose, &operation.outcome) {
            finals.entry(operation.key.0).or_default().push(returned);
        }
    }
    let differ = |reads: &Vec<&Returned>| reads.iter().any(|r| *r != reads[0]);
    (!finals.is_empty()).then(|| finals.values().filter(|reads| differ(reads)).count() as u32)
}
