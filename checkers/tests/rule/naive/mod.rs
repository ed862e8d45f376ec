//! A second, deliberately naive implementation of the verdict rule. It follows `docs/manual/verdicts.md`
//! alone and shares no code with the checkers, so a difference shows a flaw in one of them or in the page.

mod consistency;
mod final_state;
mod left_out;
mod long_faults;
mod loss;
mod outage;
mod roles;
mod split_brain;

use firedrill_checkers::record::{
    Instant, KeyIndex, NodeIndex, Operation, Outcome, Records, Returned, Shard, SimTime, Value,
};
use std::collections::{BTreeMap, BTreeSet};

/// All times are in microseconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Figures {
    /// The longest outage of any shard without the time that is left out, and whether any outage had not
    /// ended. None if no counting probe was sent at or after the first fault.
    pub outage: Option<(u64, bool)>,
    /// The longest outage of any shard if no time is left out.
    pub elapsed: Option<u64>,
    /// The longest loss (0 without a lost write), and whether any loss is only a lower bound. None if the
    /// final state is unknown.
    pub loss: Option<(u64, bool)>,
    /// The number of different losses.
    pub losses: usize,
    /// Whether any outage, and whether any loss, ends with a long fault.
    pub ends_with_fault: [bool; 2],
    /// Lost writes of the workload and the probes together. None if the final state is unknown.
    pub lost_writes: Option<u64>,
    pub split_brain_lost_writes: u64,
    /// None for a queue (`Records::is_queue`).
    pub is_linearizable: Option<bool>,
    /// Stale reads of the workload and the probes together (not final reads).
    pub stale_reads: u64,
    /// Reads of any kind that returned a value which no client tried to write to that key (0 for a queue).
    pub unwritten_reads: u64,
}

/// Takes the RTO in microseconds, if there is one.
pub fn figures(records: &Records, rto: Option<u64>) -> Figures {
    let mut figures = Figures::default();
    if records.history.operations.is_empty() {
        // Without an operation, nothing was measured.
        return figures;
    }
    let run = Run::new(records, rto);
    if let Some(longest) = outage::longest(&run) {
        figures.outage = Some((longest.counted, longest.is_open));
        figures.elapsed = Some(longest.elapsed);
        figures.ends_with_fault[0] = longest.ends_with_fault;
    }
    if run.is_final_state_known {
        let losses = loss::all(&run);
        let longest = losses.iter().map(|loss| loss.length).max().unwrap_or(0);
        figures.loss = Some((longest, losses.iter().any(|loss| loss.is_lower_bound)));
        figures.losses = losses.len();
        figures.ends_with_fault[1] = losses.iter().any(|loss| loss.ends_with_fault);
        figures.lost_writes = Some(run.lost.len() as u64);
    }
    figures.split_brain_lost_writes = split_brain::lost_writes(&run);
    figures.stale_reads = consistency::stale_reads(&run);
    if !records.is_queue {
        figures.is_linearizable = Some(consistency::is_linearizable(&run));
        figures.unwritten_reads = consistency::unwritten_reads(&run);
    }
    figures
}

/// The records, and what all figures need to know about the final state.
struct Run<'a> {
    records: &'a Records,
    rto: Option<u64>,
    /// Whether the final state of every shard is known.
    is_final_state_known: bool,
    /// The node that has the final state, for each shard whose final state is known.
    final_nodes: BTreeMap<Shard, NodeIndex>,
    /// The invocations of the lost writes. An instant is unique, so it identifies its operation.
    lost: BTreeSet<Instant>,
}

impl<'a> Run<'a> {
    fn new(records: &'a Records, rto: Option<u64>) -> Run<'a> {
        let mut is_final_state_known = true;
        let mut final_nodes = BTreeMap::new();
        let mut lost = BTreeSet::new();
        for shard in shards(records) {
            let Some((node, state)) = final_state::of_shard(records, shard) else {
                is_final_state_known = false;
                continue;
            };
            final_nodes.insert(shard, node);
            for write in acknowledged_writes(records, shard) {
                if !state[&write.key].contains(&value_of(write)) {
                    lost.insert(write.invoked);
                }
            }
        }
        Run { records, rto, is_final_state_known, final_nodes, lost }
    }

    fn is_lost(&self, operation: &Operation) -> bool {
        self.lost.contains(&operation.invoked)
    }

    fn survives(&self, operation: &Operation) -> bool {
        operation.is_write() && operation.outcome.is_ok() && !self.is_lost(operation)
    }
}

/// The shards that any operation has used.
fn shards(records: &Records) -> BTreeSet<Shard> {
    records.history.operations.iter().map(|operation| shard_of(records, operation.key)).collect()
}

fn shard_of(records: &Records, key: KeyIndex) -> Shard {
    records.history.keys[key.0 as usize].shard
}

/// The acknowledged writes of a shard, in the order of their acknowledgements.
fn acknowledged_writes(records: &Records, shard: Shard) -> Vec<&Operation> {
    let mut writes = Vec::new();
    for operation in &records.history.operations {
        if operation.is_write() && operation.outcome.is_ok() && shard_of(records, operation.key) == shard {
            writes.push(operation);
        }
    }
    writes.sort_by_key(|write| end_of(records, write));
    writes
}

fn value_of(write: &Operation) -> Value {
    write.action.value().expect("every write is an append")
}

/// The whole list that a successful read returned.
fn list_of(records: &Records, operation: &Operation) -> Option<Vec<Value>> {
    if operation.is_write() {
        return None;
    }
    match &operation.outcome {
        Outcome::Ok(Returned::List { shared, tail }) => {
            let spine = &records.history.keys[operation.key.0 as usize].spine;
            let mut list = spine[..*shared as usize].to_vec();
            list.extend(tail);
            Some(list)
        }
        Outcome::Ok(Returned::Value(None)) => Some(Vec::new()),
        Outcome::Ok(Returned::Value(Some(value))) => Some(vec![*value]),
        _ => None,
    }
}

fn end_of(records: &Records, operation: &Operation) -> Instant {
    operation.completed.unwrap_or(Instant { at: records.end, seq: u64::MAX })
}

fn first_fault(records: &Records) -> SimTime {
    records.journal.faults.iter().map(|fault| fault.began.at).min().expect("every run has a fault")
}
