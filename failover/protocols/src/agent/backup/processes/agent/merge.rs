//! This module merges a backup chain from the objects in the store, as an LSM tree merges its runs.
//!
//! The agent fetches the newest copy of each block and stores it again as part of a new base backup. The data node is
//! not read, and the older backups can then expire.

use super::*;

impl BackupAgent {
    /// The newest backup, if so many deltas lead to it that they are to be merged.
    fn chain_to_merge(&self) -> Option<Arc<Backup>> {
        let after = self.backup().merge_after as usize;
        let deltas = self.mirror.catalog().rev().take_while(|backup| backup.kind == Kind::Delta).count();
        self.mirror.catalog().next_back().filter(|_| after > 0 && deltas >= after).cloned()
    }

    /// Begins to read what the newest backup consists of; false: there is nothing to merge.
    pub(super) fn begin_merge(&mut self, cx: &mut Cx<'_, Agent>) -> bool {
        let Some(newest) = self.chain_to_merge() else { return false };
        cx.note(|| alloc::format!("the chain up to backup {} is merged", newest.id.0));
        for name in newest.needs() {
            self.store.ask(cx, StoreAsk::Get { name });
        }
        self.phase = Phase::Merging(newest);
        true
    }

    /// All parts are here: puts them under the name of a new base.
    pub(super) fn merge(&mut self, cx: &mut Cx<'_, Agent>, newest: &Backup) {
        let id = BackupId(newest.id.0 + 1);
        let mut merged = Backup {
            id,
            kind: Kind::Base,
            parent: None,
            blocks: Default::default(),
            rolled: Digest::default(),
            bytes: 0,
            ..newest.clone()
        };
        let mut puts = Vec::new();
        for (number, place) in &newest.blocks {
            let block =
                self.mirror.block(place.name(*number)).filter(|block| digest_of(&***block) == place.digest);
            let Some(block) = block.cloned() else {
                return self.retry_backup(cx, "a block of the chain is missing or broken: it is not merged");
            };
            merged.rolled = merged.rolled.roll(*number, &block);
            let place = BlockRef { holder: id, ..*place };
            merged.blocks.insert(*number, place);
            puts.push((place.name(*number), Object::Block(block)));
        }
        if let Some(digest) = newest.log {
            let log = self.mirror.log(Name::Log(newest.id, digest)).cloned();
            let Some(log) = log.filter(|log| digest_of(&&**log) == digest) else {
                return self.retry_backup(
                    cx,
                    "the log of the newest backup is missing or broken: the chain is not merged",
                );
            };
            puts.push((Name::Log(id, digest), Object::Log(log)));
        }
        for (name, object) in puts {
            merged.bytes += object.size();
            self.put(cx, Put { name, object, condition: Condition::Always });
        }
        self.merged += 1;
        cx.observe(Observation::Gauge { name: "backup_merged", value: self.merged });
        let (name, object) = (Name::Catalog(id), Object::Catalog(Arc::new(merged)));
        self.phase = Phase::Closing(Put { name, object, condition: Condition::Absent });
        self.go_on(cx);
    }
}
