//! Defines how the faults of a device affect a sync, and what a power loss leaves of a file that is only known as a whole,
//! such as those of `Env::files`. [`super::disk`] has the rules for file systems.

use crate::world::{DiskFault, FaultId};
use firedrill_contract::{ChaCha8Rng, Random};
use std::collections::BTreeMap;
use std::time::Duration;

/// The unsynced changes of one file.
#[derive(Clone, Copy, Debug)]
pub enum Unsynced {
    /// Bytes were only appended, so that the file grew from `synced` to `length` bytes.
    Appended { synced: u64, length: u64 },
    /// Synced bytes were overwritten or cut off.
    Rewritten,
}

/// What a power loss leaves of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Survivor {
    /// The first so many bytes of its present content.
    Prefix(u64),
    Present,
    Synced,
}

impl Unsynced {
    pub fn survivor(self, random: &mut ChaCha8Rng) -> Survivor {
        match self {
            Unsynced::Appended { synced, length } => Survivor::Prefix(random.between(synced, length)),
            Unsynced::Rewritten if random.chance(1, 2) => Survivor::Present,
            Unsynced::Rewritten => Survivor::Synced,
        }
    }
}

/// How many of the unsynced changes that survive in order, such as those of names, a power loss leaves.
pub fn surviving_names(unsynced: usize, random: &mut ChaCha8Rng) -> usize {
    random.between(0, unsynced as u64) as usize
}

/// How a sync that begins now will end, apart from waiting for a stuck device.
#[derive(Clone, Copy, Debug, Default)]
pub struct SyncPlan {
    /// It takes this much longer than on a healthy device.
    pub delay: Duration,
    pub fails: bool,
}

/// The faults of one device, and how often each was noticed.
#[derive(Clone, Debug, Default)]
pub struct DiskFaults {
    active: Vec<(FaultId, DiskFault)>,
    effects: BTreeMap<FaultId, u64>,
}

impl DiskFaults {
    pub fn inject(&mut self, fault: FaultId, kind: DiskFault) {
        self.active.push((fault, kind));
    }

    pub fn heal(&mut self, fault: FaultId) {
        self.active.retain(|(id, _)| *id != fault);
    }

    pub fn effects(&self, fault: FaultId) -> u64 {
        self.effects.get(&fault).copied().unwrap_or(0)
    }

    pub fn is_stuck(&self) -> bool {
        self.active.iter().any(|(_, kind)| *kind == DiskFault::Stuck)
    }

    /// Whether a sync that would end now must go on waiting. That is an effect of the fault, also if the sync began before it.
    pub fn holds_sync(&mut self) -> bool {
        let stuck = self.active.iter().filter(|(_, kind)| *kind == DiskFault::Stuck);
        stuck.for_each(|(id, _)| _ = self.effects.entry(*id).or_insert(1));
        self.is_stuck()
    }

    /// Whether the device refuses every write.
    pub fn is_failing(&self) -> bool {
        self.active.iter().any(|(_, kind)| *kind == DiskFault::Fail { once: false })
    }

    pub fn is_full(&self) -> bool {
        self.active.iter().any(|(_, kind)| *kind == DiskFault::Full)
    }

    /// Whether the device refuses a new block, which counts as an effect of the fault that fills it.
    pub fn refuses_space(&mut self) -> bool {
        let full = self.active.iter().find(|(_, kind)| *kind == DiskFault::Full);
        full.inspect(|(id, _)| *self.effects.entry(*id).or_default() += 1).is_some()
    }

    pub fn begin_sync(&mut self) -> SyncPlan {
        let mut plan = SyncPlan::default();
        let DiskFaults { active, effects } = self;
        active.retain(|(id, kind)| {
            match kind {
                DiskFault::Slow(span) => plan.delay += *span,
                DiskFault::Fail { .. } => plan.fails = true,
                DiskFault::Stuck => {}
                DiskFault::Full => return true,
            }
            *effects.entry(*id).or_default() += 1;
            *kind != DiskFault::Fail { once: true }
        });
        plan
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hang_that_begins_during_a_sync_has_an_effect() {
        let mut faults = DiskFaults::default();
        faults.begin_sync();
        assert!(!faults.holds_sync());
        faults.inject(FaultId(1), DiskFault::Stuck);
        assert!(faults.holds_sync());
        assert_eq!(faults.effects(FaultId(1)), 1);
    }
}
