//! Checks sequential consistency (Lamport 1979) for registers with unique values. It looks for one order of
//! all operations that keeps each client's order and explains every read.
//!
//! It is known which write each read saw, but not in which order the writes to a key took effect. Finding
//! such an order is NP-hard (Gibbons and Korach 1997). Histories of real stores leave few choices, so the
//! search alternates between three steps:
//!
//! 1. Derive the forced edges until no new one follows. If a write precedes a read of another value of the
//!    same key, it also precedes the write of that value. If it follows that write, it also follows the read.
//!    A cycle proves that no order exists.
//! 2. Place operations greedily. Reads are placed as soon as they fit, and other operations in order of
//!    invocation. A write is not placed before all reads of the value that it replaces. If all operations are
//!    placed, the order is found.
//! 3. Backtrack when nothing fits. A write is then waiting for reads of the current value, and those reads
//!    are waiting for the write. So the two writes are tried in the opposite order. If that gives a cycle,
//!    their original order was right, and the previous decision is reconsidered.
//!
//! The search ends when it finds an order or proves that none exists. After too many passes over the
//! operations, it ends without an answer.

use crate::record::{Action, Operation, Outcome, Purpose, Returned, Value};
use std::collections::{BTreeMap, BTreeSet};

/// More operations than these are not looked at: the first step keeps a number for each client with each operation,
/// and may go over them several times.
const OPERATIONS_MAX: usize = 200_000;
/// How often all operations may be gone over.
const ROUNDS_MAX: usize = 20;
/// So many more may be looked at, which lets a few operations be gone over often.
const VISITS_MORE: usize = 50_000;

/// An operation that happened, as far as the order is concerned.
#[derive(Clone, Copy, Debug)]
struct Node {
    client: usize,
    key: u32,
    /// What it must find; `None`: it does not look. `Some(None)`: nothing.
    finds: Option<Option<Value>>,
    /// What it leaves behind.
    sets: Option<Value>,
}

/// Whether one order explains these operations, in order of invocation, of registers whose values are written once.
/// `None`: not known.
pub(super) fn exists<'a>(operations: impl Iterator<Item = &'a Operation>) -> Option<bool> {
    let mut graph = Graph::of(operations)?;
    // Of each decision: how many demands there were before it, and the two writes as they stood until then.
    let mut decisions: Vec<(usize, (usize, usize))> = Vec::new();
    loop {
        if graph.complete()? {
            let Err((first, second)) = graph.place() else { return Some(true) };
            decisions.push((graph.demanded.len(), (first, second)));
            graph.put(second, first);
        } else {
            let Some((before, (first, second))) = decisions.pop() else { return Some(false) };
            graph.forget(before);
            graph.put(first, second);
        }
    }
}

struct Graph {
    nodes: Vec<Node>,
    clients: usize,
    /// Of each key and value its write.
    writer: BTreeMap<(u32, Value), usize>,
    /// Of each write who finds its value.
    readers: Vec<Vec<usize>>,
    /// Who must come after each.
    after: Vec<BTreeSet<usize>>,
    /// The pairs in `after` that were not there from the beginning, in the order in which they came.
    demanded: Vec<(usize, usize)>,
    /// How many operations may still be looked at.
    visits: usize,
}

impl Graph {
    /// `None`: too large, or a value that no operation wrote, or that was written twice.
    fn of<'a>(operations: impl Iterator<Item = &'a Operation>) -> Option<Graph> {
        let operations: Vec<&Operation> = operations.filter(|o| o.purpose == Purpose::Workload).collect();
        let mut clients: BTreeMap<u32, usize> = BTreeMap::new();
        let seen: BTreeSet<(u32, Value)> =
            operations.iter().filter_map(|o| Some((o.key.0, finds(o)??))).collect();
        let mut nodes = Vec::new();
        for operation in operations {
            let finds = finds(operation);
            let sets = sets(operation);
            // What is unknown happened if somebody saw it, and is left out else.
            let unknown = matches!(operation.outcome, Outcome::Info(_));
            let happened = !unknown || sets.is_some_and(|value| seen.contains(&(operation.key.0, value)));
            if !happened || (finds.is_none() && sets.is_none()) {
                continue;
            }
            let next = clients.len();
            // The client of an unknown one does not wait for it: nothing need come after it.
            let client = if unknown { usize::MAX } else { *clients.entry(operation.process).or_insert(next) };
            nodes.push((operation.process, Node { client, key: operation.key.0, finds, sets }));
        }
        if nodes.len() > OPERATIONS_MAX {
            return None;
        }
        let mut graph = Graph {
            clients: clients.len(),
            writer: BTreeMap::new(),
            readers: vec![Vec::new(); nodes.len()],
            after: vec![BTreeSet::new(); nodes.len()],
            demanded: Vec::new(),
            visits: ROUNDS_MAX * nodes.len() + VISITS_MORE,
            nodes: Vec::new(),
        };
        graph.link(&nodes)?;
        Some(graph)
    }

    /// Each client's own order, and every read after its write.
    fn link(&mut self, nodes: &[(u32, Node)]) -> Option<()> {
        let mut last: BTreeMap<u32, usize> = BTreeMap::new();
        for (i, (process, node)) in nodes.iter().enumerate() {
            if let Some(before) = last.get(process) {
                self.after[*before].insert(i);
            }
            if node.client != usize::MAX {
                last.insert(*process, i);
            }
            if let Some(value) = node.sets
                && self.writer.insert((node.key, value), i).is_some()
            {
                return None;
            }
            self.nodes.push(*node);
        }
        for (i, (_, node)) in nodes.iter().enumerate() {
            if let Some(Some(value)) = node.finds {
                let writer = *self.writer.get(&(node.key, value))?;
                self.after[writer].insert(i);
                self.readers[writer].push(i);
            }
        }
        self.link_beginning();
        Some(())
    }

    /// Who found nothing was before all writes of the key: each client's last such read before each client's first write.
    fn link_beginning(&mut self) {
        let mut last: BTreeMap<(u32, usize), usize> = BTreeMap::new();
        let mut first: BTreeMap<(u32, usize), usize> = BTreeMap::new();
        for (i, node) in self.nodes.iter().enumerate() {
            // Of unknown clients each is its own.
            let client = if node.client == usize::MAX { usize::MAX - i } else { node.client };
            if node.finds == Some(None) {
                last.insert((node.key, client), i);
            }
            if node.sets.is_some() {
                first.entry((node.key, client)).or_insert(i);
            }
        }
        for (&(key, _), &reader) in &last {
            let writes = first.range((key, 0)..=(key, usize::MAX)).map(|write| *write.1);
            self.after[reader].extend(writes.filter(|write| *write != reader));
        }
    }

    /// One write of a key before another, and so before it all that finds what the first set.
    fn put(&mut self, first: usize, second: usize) {
        self.demand(first, second);
        for n in 0..self.readers[first].len() {
            let reader = self.readers[first][n];
            if reader != second {
                self.demand(reader, second);
            }
        }
    }

    fn demand(&mut self, before: usize, after: usize) {
        if self.after[before].insert(after) {
            self.demanded.push((before, after));
        }
    }

    /// Forgets all but the first of the demands.
    fn forget(&mut self, kept: usize) {
        for (before, after) in self.demanded.drain(kept..) {
            self.after[before].remove(&after);
        }
    }

    /// The operations in an order of the graph, those first that began first; shorter if there is a circle.
    fn sorted(&self) -> Vec<usize> {
        let mut waits = vec![0; self.nodes.len()];
        for to in self.after.iter().flatten() {
            waits[*to] += 1;
        }
        let mut ready: BTreeSet<usize> = (0..self.nodes.len()).filter(|&i| waits[i] == 0).collect();
        let mut order = Vec::with_capacity(self.nodes.len());
        while let Some(i) = ready.pop_first() {
            order.push(i);
            for &to in &self.after[i] {
                waits[to] -= 1;
                if waits[to] == 0 {
                    ready.insert(to);
                }
            }
        }
        order
    }

    /// Adds what follows until nothing new does. False: a circle. `None`: no end in sight.
    fn complete(&mut self) -> Option<bool> {
        loop {
            self.visits = self.visits.checked_sub(self.nodes.len())?;
            let order = self.sorted();
            if order.len() < self.nodes.len() {
                return Some(false);
            }
            let new = self.follows(&order);
            if new.is_empty() {
                return Some(true);
            }
            for (before, after) in new {
                self.demand(before, after);
            }
        }
    }

    /// Pairs that the order of others demands and the graph does not have.
    fn follows(&self, order: &[usize]) -> Vec<(usize, usize)> {
        // Of each operation and client: how many of that client's operations are before it.
        let mut past = vec![vec![0u32; self.clients]; self.nodes.len()];
        // Of each client and key: its writes, by their place among its operations.
        let mut writes: BTreeMap<(usize, u32), Vec<(u32, usize)>> = BTreeMap::new();
        let mut count = vec![0; self.clients];
        for &i in order {
            let node = &self.nodes[i];
            if node.client != usize::MAX {
                count[node.client] += 1;
                past[i][node.client] = count[node.client];
                if node.sets.is_some() {
                    writes.entry((node.client, node.key)).or_default().push((count[node.client], i));
                }
            }
            let known = std::mem::take(&mut past[i]);
            for &to in &self.after[i] {
                for (client, n) in known.iter().enumerate() {
                    past[to][client] = past[to][client].max(*n);
                }
            }
            past[i] = known;
        }
        let mut new = Vec::new();
        for &i in order {
            let node = &self.nodes[i];
            for (client, known) in past[i].iter().enumerate() {
                let list = writes.get(&(client, node.key)).map_or(&[][..], Vec::as_slice);
                let own = u32::from(client == node.client);
                let upto = list.partition_point(|w| w.0 + own <= *known);
                let Some(&(_, before)) = upto.checked_sub(1).map(|n| &list[n]) else { continue };
                self.follow(i, before, &mut new);
            }
        }
        new
    }

    /// `before` is a write of the same key that comes before `i`.
    fn follow(&self, i: usize, before: usize, new: &mut Vec<(usize, usize)>) {
        let node = &self.nodes[i];
        if let Some(finds) = node.finds {
            match finds.map(|value| self.writer[&(node.key, value)]) {
                Some(writer) if writer == before => {}
                Some(writer) if !self.after[before].contains(&writer) => new.push((before, writer)),
                Some(_) => {}
                // It found nothing although something had been written: a circle of one.
                None => new.push((i, before)),
            }
        }
        if node.sets.is_some() {
            let late = self.readers[before].iter().filter(|&&r| r != i && !self.after[r].contains(&i));
            new.extend(late.map(|&r| (r, i)));
        }
    }

    /// Whether all find a place. If not, two writes of one key stand in the way: one that has been placed, and one that
    /// waits for readers of the first.
    fn place(&self) -> Result<(), (usize, usize)> {
        let mut waits = vec![0; self.nodes.len()];
        for to in self.after.iter().flatten() {
            waits[*to] += 1;
        }
        let mut unread: Vec<usize> = self.readers.iter().map(Vec::len).collect();
        // Of each key the write whose value it holds.
        let mut holds: BTreeMap<u32, usize> = BTreeMap::new();
        let (mut reads, mut writes): (BTreeSet<usize>, BTreeSet<usize>) =
            (0..self.nodes.len()).filter(|&i| waits[i] == 0).partition(|&i| self.nodes[i].sets.is_none());
        loop {
            // A read can be placed at once: nothing that could follow without it cannot follow with it.
            let write = || writes.iter().copied().find(|&i| self.fits(i, &holds, &unread));
            let Some(i) = reads.first().copied().or_else(write) else { break };
            reads.remove(&i);
            writes.remove(&i);
            let node = &self.nodes[i];
            if let Some(Some(value)) = node.finds {
                unread[self.writer[&(node.key, value)]] -= 1;
            }
            if node.sets.is_some() {
                holds.insert(node.key, i);
            }
            for &to in &self.after[i] {
                waits[to] -= 1;
                if waits[to] == 0 {
                    if self.nodes[to].sets.is_none() { &mut reads } else { &mut writes }.insert(to);
                }
            }
        }
        // No read waits for the initial value: it was required from the beginning.
        writes.first().map_or(Ok(()), |&write| Err((holds[&self.nodes[write].key], write)))
    }

    /// Whether no other read still has to find the value that this write replaces.
    fn fits(&self, i: usize, holds: &BTreeMap<u32, usize>, unread: &[usize]) -> bool {
        let node = &self.nodes[i];
        let Some(&held) = holds.get(&node.key) else { return true };
        unread[held] == usize::from(node.finds == Some(self.nodes[held].sets))
    }
}

fn finds(operation: &Operation) -> Option<Option<Value>> {
    match (operation.action, &operation.outcome) {
        (_, Outcome::Ok(Returned::Mismatch(seen))) => Some(*seen),
        (Action::Read, Outcome::Ok(Returned::Value(seen))) => Some(*seen),
        (Action::Cas { from, .. }, Outcome::Ok(_) | Outcome::Info(_)) => Some(from),
        _ => None,
    }
}

fn sets(operation: &Operation) -> Option<Value> {
    match (operation.action, &operation.outcome) {
        (_, Outcome::Ok(Returned::Mismatch(_)) | Outcome::Fail(_)) => None,
        (Action::Write(value) | Action::Cas { to: value, .. }, _) => Some(value),
        _ => None,
    }
}
