//! Decides what a power loss leaves of [`Env::files`](super::Env::files). Their single writes are not known, so each file is
//! compared as a whole with what was synced.

use crate::shared::power_loss::{Survivor, Unsynced};
use firedrill_contract::ChaCha8Rng;
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

/// What the device holds of a file.
#[derive(Clone, Default)]
struct Stored {
    bytes: Vec<u8>,
    /// Parts whose sync failed: the operating system does not write them again.
    dropped: Vec<Range<usize>>,
}

impl Stored {
    /// What the device would hold if all were written now.
    fn with(&self, content: &[u8]) -> Vec<u8> {
        let mut bytes = content.to_vec();
        for at in self.dropped.iter().cloned().flatten().filter(|at| *at < content.len()) {
            bytes[at] = self.bytes.get(at).copied().unwrap_or(0);
        }
        bytes
    }

    fn sync(&mut self, content: &[u8]) {
        self.bytes = self.with(content);
    }

    fn fail(&mut self, content: &[u8]) {
        let same = self.bytes.iter().zip(content).take_while(|(stored, new)| stored == new).count();
        self.dropped.push(same..content.len());
    }

    /// What a power loss leaves: what was synced, and a part of what was appended since. Of other changes, all or nothing.
    fn after_power_loss(&mut self, content: &[u8], random: &mut ChaCha8Rng) -> Vec<u8> {
        let mut new = self.with(content);
        let unsynced = match new.starts_with(&self.bytes) {
            true => Unsynced::Appended { synced: self.bytes.len() as u64, length: new.len() as u64 },
            false => Unsynced::Rewritten,
        };
        match unsynced.survivor(random) {
            Survivor::Prefix(length) => {
                new.truncate(length as usize);
                self.bytes = new;
            }
            Survivor::Present => self.bytes = new,
            Survivor::Synced => {}
        }
        self.dropped.clear();
        self.bytes.clone()
    }
}

/// The files of [`Env::files`](super::Env::files) as of the last sync; `None` if the process never synced them, which means
/// that each write is durable at once.
#[derive(Default)]
pub(super) struct Synced(Option<BTreeMap<String, Stored>>);

impl Synced {
    pub(super) fn end(&mut self, files: &BTreeMap<String, Vec<u8>>, result: &io::Result<()>) {
        let synced = self.0.get_or_insert_default();
        synced.retain(|name, _| files.contains_key(name) || result.is_err());
        for (name, content) in files {
            let stored = synced.entry(name.clone()).or_default();
            if result.is_ok() { stored.sync(content) } else { stored.fail(content) }
        }
    }

    pub(super) fn lose_power(&mut self, files: &mut BTreeMap<String, Vec<u8>>, random: &mut ChaCha8Rng) {
        let Some(synced) = &mut self.0 else { return };
        for (name, stored) in synced.iter_mut() {
            let content = files.get(name).cloned().unwrap_or_default();
            files.insert(name.clone(), stored.after_power_loss(&content, random));
        }
        files.retain(|name, _| synced.contains_key(name));
    }
}
