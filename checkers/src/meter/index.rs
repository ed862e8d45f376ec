//! Indexes the records of a run once, for use by all measurements.

use super::MeterOptions;
use super::consequences::Consequences;
use super::data::final_state::{Finals, Survival};
use super::failover::timeline::Timeline;
use crate::record::{NodeIndex, Operation, Outcome, Purpose, Records, Returned, SimTime};
use std::cell::OnceCell;

/// The records of a run, with the derived data that all measurements share.
pub(crate) struct Run<'a> {
    pub records: &'a Records,
    pub options: &'a MeterOptions,
    /// Number of shards, at least 1.
    pub shards: usize,
    pub timeline: Timeline,
    pub finals: Finals,
    /// Whether each operation survived, by its index in the history.
    pub survival: Vec<Survival>,
    consequences: OnceCell<Consequences>,
}

impl<'a> Run<'a> {
    pub fn new(records: &'a Records, options: &'a MeterOptions) -> Self {
        let shards = shard_count(records);
        let timeline = Timeline::new(records, shards);
        let (finals, survival) = Finals::new(records, shards, &timeline);
        // The measurements index these three by shard or by operation, without a further check.
        assert_eq!(timeline.shards.len(), shards);
        assert_eq!(finals.authority.len(), shards);
        assert_eq!(survival.len(), records.history.operations.len());
        Run { records, options, shards, timeline, finals, survival, consequences: OnceCell::new() }
    }

    /// The consequences are collected on demand, because most runs need none.
    pub fn consequences(&self) -> &Consequences {
        self.consequences.get_or_init(|| Consequences::of(self.records))
    }

    /// The shard of an operation.
    #[inline]
    pub fn shard_of(&self, operation: &Operation) -> usize {
        self.records.history.keys[operation.key.0 as usize].shard.0 as usize
    }

    /// Returns the name of a node, as the account has it.
    pub fn name_of(&self, node: NodeIndex) -> String {
        self.records.topology.nodes[usize::from(node.0)].name.clone()
    }

    /// When each fault began, in order.
    pub fn fault_times(&self) -> impl Iterator<Item = SimTime> + '_ {
        self.records.journal.faults.iter().map(|fault| fault.began.at)
    }

    /// The latest fault begun at or before `at`.
    pub fn fault_before(&self, at: SimTime) -> Option<usize> {
        self.fault_times().take_while(|began| *began <= at).count().checked_sub(1)
    }

    /// Returns when the last fault healed. A fault that never healed counts until the start of the quiet
    /// tail. Without faults, this is the start of the run.
    pub fn last_heal(&self) -> SimTime {
        let heals = self.records.journal.faults.iter().map(|fault| match fault.healed {
            Some(healed) => healed.at,
            None => self.records.healed,
        });
        heals.max().unwrap_or_default()
    }
}

/// Returns the number of shards in the topology, or more if the records refer to more.
fn shard_count(records: &Records) -> usize {
    let used = records.history.keys.iter().map(|key| key.shard.0);
    let seen = records.observations.iter().map(|said| said.shard.0);
    let most = used.chain(seen).max().map_or(1, |last| last as usize + 1);
    most.max(records.topology.shards as usize)
}

/// Returns whether the operation is a write whose client was told that it took effect. Deletes and
/// compare-and-sets count, except for a compare-and-set that found another value and changed nothing.
#[inline]
pub(crate) fn acknowledged_write(operation: &Operation) -> bool {
    operation.is_write()
        && matches!(&operation.outcome, Outcome::Ok(returned) if !matches!(returned, Returned::Mismatch(_)))
}

/// Whether the meter itself sent the operation. Counts of what happened to the application leave these out.
#[inline]
pub(crate) fn is_probe(operation: &Operation) -> bool {
    operation.purpose.is_probe()
}

/// Returns whether the operation belongs to the workload or the probes, as opposed to the final reads.
#[inline]
pub(crate) fn by_clients(operation: &Operation) -> bool {
    match operation.purpose {
        Purpose::Workload | Purpose::Probe | Purpose::NewConnection => true,
        Purpose::FinalRead { .. } => false,
    }
}
