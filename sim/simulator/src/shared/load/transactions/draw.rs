//! Draws the transactions of the bursts.

use firedrill_checkers::record::Value;
use firedrill_checkers::record::transactions::{Abilities, Place, Step, Style};
use firedrill_contract::Random;
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;
use std::time::Duration;

/// A list retires after at most this many appends. Some bugs of isolation need a row that was just inserted.
const APPENDS_MAX: u64 = 4;
const STEPS_MAX: u64 = 4;
/// The database's own transactions use this many lists at a time.
const LISTS: usize = 4;
/// A transaction pauses for at most this long between two steps, in which several others can begin and commit.
const PAUSE_MAX: Duration = Duration::from_millis(20);
/// A final read in a transaction covers this many lists.
const FINAL_KEYS_MAX: usize = 25;

/// A transaction before it is sent.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Draft {
    pub(super) style: Style,
    pub(super) place: Place,
    pub(super) steps: Vec<Step>,
    pub(super) stalls: bool,
    pub(super) pause: Option<(usize, Duration)>,
    pub(super) rolls_back: bool,
}

impl Draft {
    fn new(style: Style, place: Place, steps: Vec<Step>) -> Draft {
        Draft { style, place, steps, stalls: false, pause: None, rolls_back: false }
    }

    /// Returns a transaction that reads these lists, of which only the database's own transaction can have several.
    pub(super) fn reading(keys: &[u32], place: Place) -> Draft {
        let style = if keys.len() > 1 { Style::Transaction } else { Style::Read };
        Draft::new(style, place, keys.iter().copied().map(read).collect())
    }
}

fn read(key: u32) -> Step {
    Step::Read { key, found: None }
}

#[derive(Clone)]
struct List {
    key: u32,
    appends_left: u64,
}

#[derive(Clone)]
pub(super) struct Drawer {
    pub(super) random: ChaCha8Rng,
    /// The styles in which the server takes appends.
    styles: Vec<Style>,
    reads_replicas: bool,
    has_transactions_on_replicas: bool,
    /// The lists that each style uses now.
    lists: BTreeMap<Style, Vec<List>>,
    keys_used: u32,
    values_used: Value,
}

impl Drawer {
    pub(super) fn new(random: ChaCha8Rng) -> Drawer {
        Drawer {
            random,
            styles: Vec::new(),
            reads_replicas: false,
            has_transactions_on_replicas: false,
            lists: BTreeMap::new(),
            keys_used: 0,
            values_used: 0,
        }
    }

    pub(super) fn learn(&mut self, abilities: &Abilities) {
        self.styles = abilities.statements.keys().copied().filter(|style| *style != Style::Read).collect();
        self.reads_replicas = abilities.reads_replicas;
        self.has_transactions_on_replicas = abilities.has_transactions_on_replicas;
    }

    pub(super) fn can_append(&self) -> bool {
        !self.styles.is_empty()
    }

    pub(super) fn has(&self, style: Style) -> bool {
        self.styles.contains(&style)
    }

    pub(super) fn keys_per_final_read(&self) -> usize {
        if self.has(Style::Transaction) { FINAL_KEYS_MAX } else { 1 }
    }

    /// Lets all further transactions use new lists.
    pub(super) fn retire_lists(&mut self) {
        self.lists.clear();
    }

    pub(super) fn new_key(&mut self) -> u32 {
        self.keys_used += 1;
        self.keys_used - 1
    }

    fn append(&mut self, key: u32) -> Step {
        self.values_used += 1;
        Step::Append { key, value: self.values_used }
    }

    /// Returns the keys that a style uses now, after it has replaced the lists that are full.
    fn keys_of(&mut self, style: Style) -> Vec<u32> {
        let wanted = if style == Style::Transaction { LISTS } else { 1 };
        let mut lists = self.lists.remove(&style).unwrap_or_default();
        lists.retain(|list| list.appends_left > 0);
        while lists.len() < wanted {
            lists.push(List { key: self.new_key(), appends_left: self.random.between(2, APPENDS_MAX) });
        }
        let keys = lists.iter().map(|list| list.key).collect();
        self.lists.insert(style, lists);
        keys
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.random.between(0, all.len() as u64 - 1) as usize]
    }

    /// Returns a transaction that reads a list, and then appends to it.
    pub(super) fn update(&mut self, style: Style, key: u32) -> Draft {
        Draft::new(style, Place::Primary, vec![read(key), self.append(key)])
    }

    /// Draws the next transaction of a client. `own` is a list to which that client has just appended.
    pub(super) fn draw(&mut self, own: Option<u32>) -> Draft {
        let style = self.pick(&self.styles.clone());
        let keys = self.keys_of(style);
        if self.reads_replicas && self.random.chance(1, 3) {
            return match own {
                Some(key) if self.random.chance(1, 2) => Draft::reading(&[key], Place::Replica),
                _ if self.has_transactions_on_replicas => Draft::reading(&keys, Place::Replica),
                _ => Draft::reading(&[self.pick(&keys)], Place::Replica),
            };
        }
        let draft = match self.random.between(0, 9) {
            0 => Draft::reading(&keys, Place::Primary),
            2..=5 if style == Style::Transaction => {
                let steps = self.read_and_append_apart(&keys);
                self.paused(steps)
            }
            6.. if style == Style::Transaction => {
                let steps = self.mixed(&keys);
                self.paused(steps)
            }
            _ => {
                let key = self.pick(&keys);
                self.update(style, key)
            }
        };
        for list in self.lists.entry(style).or_default() {
            let is_append = |step: &&Step| matches!(step, Step::Append { key, .. } if *key == list.key);
            let appends = draft.steps.iter().filter(is_append).count();
            list.appends_left = list.appends_left.saturating_sub(appends as u64);
        }
        draft
    }

    /// Draws a read of one list and an append to another, in either order. Two such transactions make the smallest cycles.
    fn read_and_append_apart(&mut self, keys: &[u32]) -> Vec<Step> {
        let appended = self.pick(keys);
        let others = Vec::from_iter(keys.iter().copied().filter(|key| *key != appended));
        let mut steps = vec![read(self.pick(&others)), self.append(appended)];
        if self.random.chance(1, 2) {
            steps.reverse();
        }
        steps
    }

    /// Draws reads and appends. All transactions append in the order of the keys, because a deadlock stops PostgreSQL for a second.
    fn mixed(&mut self, keys: &[u32]) -> Vec<Step> {
        let mut steps = Vec::new();
        let mut last_appended = 0;
        for _ in 0..self.random.between(1, STEPS_MAX) {
            let key = self.pick(keys);
            if key >= last_appended && self.random.chance(1, 2) {
                last_appended = key;
                steps.push(self.append(key));
            } else {
                steps.push(read(key));
            }
        }
        steps
    }

    /// Makes a transaction that pauses once. Some roll back, without which no aborted read could show.
    fn paused(&mut self, steps: Vec<Step>) -> Draft {
        let last = steps.len() as u64 - 1;
        let mut draft = Draft::new(Style::Transaction, Place::Primary, steps);
        if last > 0 {
            let before = self.random.between(1, last) as usize;
            draft.pause = Some((before, self.random.duration(Duration::ZERO, PAUSE_MAX)));
        }
        draft.rolls_back = self.random.chance(1, 20);
        draft
    }

    /// Draws a read of a list to which another client has just appended. A stale read is likeliest at that moment.
    pub(super) fn follow(&mut self, key: u32) -> Draft {
        let uses_replica = self.reads_replicas && self.random.chance(1, 2);
        Draft::reading(&[key], if uses_replica { Place::Replica } else { Place::Primary })
    }
}
