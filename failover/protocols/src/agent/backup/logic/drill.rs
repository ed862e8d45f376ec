//! A restore drill estimates what a disaster would cost now, by running a restore and modelling its duration.

use crate::agent::backup::{BackupId, Level, Source, Store, Unrestorable, newest, verify};
use crate::agent::wal::Lsn;
use crate::contract::{Duration, Key, Value};
use crate::units::{Bytes, Span};
use alloc::vec::Vec;
use firedrill_contract::terms::CompactSort;

settings! {
    /// The speed of the object store and of restores.
    #[derive(Copy)]
    pub struct Costs {
        /// The time until someone has decided to restore and a machine is available.
        prepare: Span = Span::secs(5),
        /// The time from a request to the store until the first byte arrives.
        object_latency: Span = Span::millis(1),
        /// The number of bytes per second that can be read from or written to the store.
        "store_bandwidth" => bandwidth: Bytes = Bytes(100 << 20),
        /// The number of log entries that a restore replays per second.
        replay_per_second: u64 = 50_000,
        /// The number of bytes that are verified per second.
        #[serde(skip)]
        verify_per_second: u64 = 500 << 20,
    }
}

impl Costs {
    /// Time to fetch so many objects of so many bytes together.
    pub fn fetch(&self, objects: u64, bytes: u64) -> Duration {
        self.object_latency.0 * objects as u32 + per(bytes, self.bandwidth.0)
    }

    /// Time to replay so many entries and to verify so many bytes.
    pub fn replay(&self, entries: u64, bytes: u64) -> Duration {
        per(entries, self.replay_per_second) + per(bytes, self.verify_per_second)
    }
}

/// So much at so much a second.
pub fn per(amount: u64, rate: u64) -> Duration {
    Duration::from_micros(amount.saturating_mul(1_000_000) / rate.max(1))
}

/// The result of a drill.
#[derive(Clone, Debug, PartialEq)]
pub struct Drill {
    pub from: BackupId,
    /// The position that it reached, with the archive.
    pub reached: Lsn,
    /// Newer backups that could not be restored.
    pub broken: usize,
    /// Links of the chain, the backup itself included.
    pub chain: usize,
    /// How far it was proved.
    pub level: Level,
    /// Decide, fetch, replay, verify.
    pub rto: Duration,
    /// Acknowledged entries behind the position.
    pub rpo_writes: u64,
    pub rpo_bytes: u64,
}

/// Restores the newest state there is, as if the source were gone now, and compares it with the source's log.
///
/// # Errors
/// Nothing can be restored.
pub fn drill(
    store: &Store,
    source: &Source,
    costs: &Costs,
    state_at: impl Fn(Lsn) -> Vec<(Key, Vec<Value>)>,
) -> Result<Drill, Unrestorable> {
    let (reached, broken) = newest(store).ok_or(Unrestorable::Unlisted)?;
    let backup = store.backup(reached.from).ok_or(Unrestorable::Unlisted)?;
    let equal = reached.elements() == state_at(reached.at);
    let level = match verify(store, backup.id, Level::Compared, |_| equal) {
        Ok(level) => level,
        Err((level, _)) => level.unwrap_or(Level::Listed),
    };
    let bytes = reached.size();
    let rto = costs.prepare.0 + costs.fetch(reached.fetched, bytes) + costs.replay(reached.replayed, bytes);
    let lost = &source.entries()[reached.at.0 as usize..];
    let mut holders: Vec<BackupId> = backup.blocks.values().map(|place| place.holder).collect();
    holders.compact_sort();
    holders.dedup();
    Ok(Drill {
        from: backup.id,
        reached: reached.at,
        broken,
        chain: holders.len(),
        level,
        rto,
        rpo_writes: lost.len() as u64,
        rpo_bytes: super::chain::log_bytes(lost),
    })
}
