//! Tracks which changes of names are not durable yet, and chooses those that survive a power loss.

use super::{Luck, Stamp};
use firedrill_contract::ChaCha8Rng;
use std::collections::{BTreeSet, VecDeque};

/// A name in a folder. Changes of one place survive in their order in every mode.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    folder: Option<u64>,
    name: Vec<u8>,
}

impl Place {
    /// Every move of a folder also names this place. If moves survived out of order, a folder could end up inside itself.
    pub const FOLDER_MOVES: Place = Place { folder: None, name: Vec::new() };

    pub fn new(folder: u64, name: &[u8]) -> Place {
        Place { folder: Some(folder), name: name.to_owned() }
    }
}

#[derive(Clone, Default)]
pub(super) struct Names {
    /// The oldest change comes first.
    unsynced: VecDeque<(Stamp, Vec<Place>)>,
    stored: Vec<Stamp>,
}

impl Names {
    pub(super) fn push(&mut self, stamp: Stamp, places: Vec<Place>) {
        self.unsynced.push_back((stamp, places));
    }

    pub(super) fn stamps(&self) -> impl Iterator<Item = Stamp> {
        self.unsynced.iter().map(|(stamp, _)| *stamp)
    }

    pub(super) fn has_changes_in(&self, folder: u64) -> bool {
        self.unsynced.iter().flat_map(|(_, places)| places).any(|place| place.folder == Some(folder))
    }

    pub(super) fn take_stored(&mut self) -> Vec<Stamp> {
        std::mem::take(&mut self.stored)
    }

    pub(super) fn store_until(&mut self, until: Stamp) {
        while let Some(&(stamp, _)) = self.unsynced.front().filter(|(stamp, _)| *stamp <= until) {
            self.unsynced.pop_front();
            self.stored.push(stamp);
        }
    }

    pub(super) fn store_folder(&mut self, folder: u64, until: Stamp) {
        self.store(&mut |stamp, places| stamp <= until && places.iter().any(|it| it.folder == Some(folder)));
    }

    /// Stores the chosen changes, and the earlier ones that they build on.
    fn store(&mut self, is_chosen: &mut dyn FnMut(Stamp, &[Place]) -> bool) {
        let mut needed = BTreeSet::new();
        for (stamp, places) in std::mem::take(&mut self.unsynced).into_iter().rev() {
            if is_chosen(stamp, &places) || places.iter().any(|place| needed.contains(place)) {
                needed.extend(places);
                self.stored.push(stamp);
            } else {
                self.unsynced.push_front((stamp, places));
            }
        }
    }

    /// Returns the changes that are lost, latest first. A journal keeps those up to its last commit.
    pub(super) fn lose_power(
        &mut self,
        journal: Option<Stamp>,
        luck: Option<Luck>,
        random: &mut ChaCha8Rng,
    ) -> Vec<Stamp> {
        match journal {
            Some(cut) => self.store_until(cut),
            None => {
                let luck = Luck::draw(luck, random);
                self.store(&mut |_, _| luck.keeps(1, random) == 1);
            }
        }
        self.unsynced.drain(..).rev().map(|(stamp, _)| stamp).collect()
    }
}
