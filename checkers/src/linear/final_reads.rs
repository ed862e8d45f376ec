//! Chooses the final reads that belong to a history. Each node is read at the end, whatever its role. A replica that lags is a matter of
//! convergence, but the surviving primary answers for the whole deployment, so its reads must show every acknowledged write.

use crate::record::{History, NodeIndex, Operation, Purpose};

/// For each key, the node whose final reads count.
pub(crate) struct Reads(Vec<Option<NodeIndex>>);

impl Reads {
    /// Takes the node of each shard whose final state is authoritative.
    pub fn of_survivors(history: &History, survivors: &[Option<NodeIndex>]) -> Reads {
        Reads(history.keys.iter().map(|key| *survivors.get(usize::from(key.shard.0))?).collect())
    }

    /// A history alone does not name the primary, so a key's final reads count if all nodes have given the same answer.
    pub fn that_agree(history: &History) -> Reads {
        let mut first: Vec<Option<(NodeIndex, &Operation)>> = vec![None; history.keys.len()];
        let mut differs = vec![false; history.keys.len()];
        for read in &history.operations {
            if let Purpose::FinalRead { node } = read.purpose
                && read.outcome.is_ok()
            {
                let key = read.key.0 as usize;
                differs[key] |= first[key].get_or_insert((node, read)).1.outcome != read.outcome;
            }
        }
        let nodes = first.into_iter().zip(differs).map(|(first, differs)| if differs { None } else { first });
        Reads(nodes.map(|first| Some(first?.0)).collect())
    }

    /// Whether an operation is a part of the history that is checked.
    #[inline]
    pub fn include(&self, operation: &Operation) -> bool {
        match operation.purpose {
            Purpose::Workload | Purpose::Probe | Purpose::NewConnection => true,
            Purpose::FinalRead { node } => self.0[operation.key.0 as usize] == Some(node),
        }
    }
}
