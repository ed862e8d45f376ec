//! A fast path that proves linearizability directly from the record of a run. It covers the usual workloads:
//! lists, and registers with or without compare-and-set, whose written values are unique over the whole run.
//!
//! It applies the rules of [`super::zones`] and [`super::versions`]. They need only the order of events,
//! which the record already numbers ([`crate::record::Instant::seq`]), so nothing is sorted or copied. The
//! check makes one pass over the operations and keeps one cell for each value. The last element of a list
//! serves as its version.
//!
//! This path decides only whether the history is certainly linearizable. Violations are left to the general
//! checker, which can explain them. So are unusual histories: those with a value written twice, a diverging
//! list, a version number reported by the store, or large gaps between numbers.

use super::zones::squeeze;
use crate::linear::Reads;
use crate::linear::columns::OPEN;
use crate::record::{Action, History, KeyInfo, Operation, Outcome, Returned, Value};
use std::hint::select_unpredictable;

/// Whether the operations, with these final reads, are linearizable without doubt.
pub(crate) fn holds(history: &History, reads: &Reads) -> bool {
    let mut table = Table::new(history);
    table.collect(history, reads).is_some()
        && table.lists(&history.keys).is_some()
        && table.chains().is_some()
        && table.registers().is_some()
}

/// The number of an event plus one: 0 is the beginning.
type Position = u32;

/// One value. All zero: no operation names it.
#[derive(Clone, Copy, Default)]
struct Cell {
    /// First completion of an operation that set or saw it, as its distance from [`OPEN`]: 0 is "none".
    first: u32,
    /// Last invocation of such an operation.
    last: Position,
    /// Invocation of its write.
    written: Position,
    /// Key plus one.
    key: u32,
}

/// [`Cell::key`] of a value that was met where it stands in its list.
const IN_PLACE: u32 = u32::MAX;

/// One key.
#[derive(Clone, Copy, Default)]
struct Slot {
    is_list: bool,
    is_register: bool,
    /// Last invocation of an operation that saw nothing there; of a list, in the end, of any that saw what reads show.
    last: Position,
    /// Of a list, how many elements reads show.
    length: u32,
    /// The value that a compare-and-set put where nothing was.
    next: u32,
    /// First completion and last invocation of the value of a register that was surely in force.
    zone: (Position, Position),
}

/// Compare-and-sets around a value. All zero: none.
#[derive(Clone, Copy, Default)]
struct Link {
    /// The value that replaced it by one.
    next: u32,
    /// Whether one put it there: [`BY_KNOWN`], or the index of one of unknown outcome plus 2.
    by: u32,
}

const BY_KNOWN: u32 = 1;

/// A compare-and-set of unknown outcome. It happened exactly if somebody saw its value.
#[derive(Clone, Copy)]
struct Unknown {
    key: usize,
    /// 0: from nothing.
    from: u32,
    to: u32,
    inv: Position,
}

/// Values and numbers of events go up to so many times the number of operations.
const GAPS: usize = 8;

/// So many values beyond the one just met are made ready for those to come.
const AHEAD: usize = 1_024;

struct Table {
    /// By value, as far as values were met: memory that is never written to costs nothing.
    cells: Vec<Cell>,
    slots: Vec<Slot>,
    /// By value, the place in its list that its append was told; 0: none. Empty if that is never told.
    places: Vec<u32>,
    /// As long as `cells` if there is a compare-and-set, else empty.
    links: Vec<Link>,
    unknown: Vec<Unknown>,
    /// All values and numbers of events are below.
    limit: u64,
    /// Number of the last event that matters.
    events: Position,
}

impl Table {
    fn new(history: &History) -> Table {
        let operations = history.operations.len();
        Table {
            cells: Vec::with_capacity(operations + 2 * AHEAD),
            slots: vec![Slot::default(); history.keys.len()],
            places: Vec::new(),
            links: Vec::new(),
            unknown: Vec::new(),
            limit: (GAPS * operations + 1_024).min(1 << 31) as u64,
            events: 0,
        }
    }

    /// One pass over the operations; `None` where these rules do not reach.
    fn collect(&mut self, history: &History, reads: &Reads) -> Option<()> {
        let mut before = Default::default();
        for operation in &history.operations {
            if operation.invoked < before {
                return None;
            }
            before = operation.invoked;
            if reads.include(operation) {
                self.operation(operation, &history.keys)?;
            }
        }
        Some(())
    }

    /// On its own, so that the compiler knows of all of the operation that it is there, and need not ask before it loads.
    #[inline(never)]
    fn operation(&mut self, operation: &Operation, keys: &[KeyInfo]) -> Option<()> {
        let key = operation.key.0 as usize;
        let inv = self.position(operation.invoked.seq)?;
        if let Some((written, value)) = plain(operation) {
            let ret = self.returned(operation)?;
            self.slots[key].is_register |= written;
            return self.value(key, value, inv, ret, written);
        }
        let ret = match &operation.outcome {
            Outcome::Ok(_) => self.returned(operation)?,
            Outcome::Info(_) if operation.action != Action::Read => OPEN,
            Outcome::Fail(_) | Outcome::Info(_) => return Some(()),
        };
        let (written, value) = match (operation.action, &operation.outcome) {
            (Action::Append(value), Outcome::Ok(Returned::Version(place))) => {
                return self.told(key, value, *place, inv, ret);
            }
            (_, Outcome::Ok(Returned::Version(_))) => return None,
            (_, Outcome::Ok(Returned::Mismatch(value))) => (false, value.unwrap_or(0)),
            (Action::Write(value) | Action::Append(value), _) => (true, value),
            (Action::Read, Outcome::Ok(Returned::List { shared, tail })) if tail.is_empty() => {
                self.slots[key].is_list = true;
                (false, shared.checked_sub(1).map_or(0, |at| keys[key].spine[at as usize]))
            }
            (Action::Cas { from, to }, _) => return self.cas(key, from, to, inv, ret),
            _ => return None,
        };
        let slot = &mut self.slots[key];
        slot.is_list |= matches!(operation.action, Action::Append(_));
        slot.is_register |= matches!(operation.action, Action::Write(_));
        self.value(key, value, inv, ret, written)
    }

    /// An operation that set or saw a value, or saw nothing.
    #[inline(always)]
    fn value(&mut self, key: usize, value: Value, inv: u32, ret: u32, written: bool) -> Option<()> {
        let slot = &mut self.slots[key];
        if slot.is_list & slot.is_register {
            return None;
        }
        if value == 0 {
            slot.last = slot.last.max(inv);
            return (!written).then_some(());
        }
        self.meet(value, key, inv, ret, written)
    }

    /// When an operation that took effect returned.
    #[inline(always)]
    fn returned(&mut self, operation: &Operation) -> Option<Position> {
        let ret = self.position(operation.completed.filter(|done| *done > operation.invoked)?.seq)?;
        self.events = self.events.max(ret);
        Some(ret)
    }

    /// An append that was told the length of the list it made.
    #[inline(always)]
    fn told(&mut self, key: usize, value: Value, place: u64, inv: u32, ret: u32) -> Option<()> {
        self.slots[key].is_list = true;
        if self.slots[key].is_register || value == 0 || place == 0 || place >= self.limit {
            return None;
        }
        self.meet(value, key, inv, ret, true)?;
        if self.places.len() < self.cells.len() {
            self.places.resize(self.cells.len(), 0);
        }
        self.places[value as usize] = place as u32;
        Some(())
    }

    /// An event by its number.
    #[inline(always)]
    fn position(&self, seq: u64) -> Option<Position> {
        (seq < self.limit).then_some(seq as u32 + 1)
    }

    /// It saw the one value and put the other in its place.
    fn cas(&mut self, key: usize, from: Option<Value>, to: Value, inv: u32, ret: u32) -> Option<()> {
        let from = from.unwrap_or(0);
        let slot = &mut self.slots[key];
        slot.is_register = true;
        if slot.is_list || from == to || to == 0 {
            return None;
        }
        self.meet(to, key, inv, ret, true)?;
        match (ret, from) {
            (_, 0) => {}
            (OPEN, _) => self.reach(from)?,
            _ => self.meet(from, key, inv, ret, false)?,
        }
        if self.links.len() < self.cells.len() {
            self.links.resize(self.cells.len(), Link::default());
        }
        if ret == OPEN {
            self.links[to as usize].by = self.unknown.len() as u32 + 2;
            self.unknown.push(Unknown { key, from: from as u32, to: to as u32, inv });
            return Some(());
        }
        self.links[to as usize].by = BY_KNOWN;
        self.replaced(key, from as u32, to as u32, inv)
    }

    /// One compare-and-set at most replaces a value: two are a fork.
    fn replaced(&mut self, key: usize, from: u32, to: u32, inv: Position) -> Option<()> {
        let slot = &mut self.slots[key];
        let (next, last) = match from {
            0 => (&mut slot.next, &mut slot.last),
            value => (&mut self.links[value as usize].next, &mut self.cells[value as usize].last),
        };
        *last = inv.max(*last);
        (std::mem::replace(next, to) == 0).then_some(())
    }

    /// Makes cells up to this value.
    #[cold]
    fn reach(&mut self, value: Value) -> Option<()> {
        if value >= self.limit {
            return None;
        }
        self.cells.resize(self.cells.len().max(value as usize + AHEAD), Cell::default());
        Some(())
    }

    /// An operation over `[inv, ret]` set or saw the value.
    #[inline(always)]
    fn meet(&mut self, value: Value, key: usize, inv: u32, ret: u32, written: bool) -> Option<()> {
        let at = value as usize;
        let key = key as u32 + 1;
        if at >= self.cells.len() {
            self.reach(value)?;
        }
        let cell = &mut self.cells[at];
        let elsewhere = cell.key != 0 && cell.key != key;
        let again = written && cell.written != 0;
        cell.first = cell.first.max(OPEN - ret);
        cell.last = cell.last.max(inv);
        cell.written = select_unpredictable(written, inv, cell.written);
        cell.key = key;
        (!elsewhere && !again).then_some(())
    }

    /// Lists: what reads show is in the order of time. Leaves in [`Slot::last`] the last invocation of it all.
    fn lists(&mut self, keys: &[KeyInfo]) -> Option<()> {
        for (k, (slot, key)) in self.slots.iter_mut().zip(keys).enumerate().filter(|(_, both)| both.0.is_list)
        {
            let mut last = slot.last;
            for (place, &value) in (1..).zip(&key.spine) {
                let cell = self.cells.get_mut(value as usize)?;
                let first = OPEN - cell.first;
                let written = cell.written != 0 && first >= cell.written && cell.key == k as u32 + 1;
                if !written
                    || first < last
                    || self.places.get(value as usize).is_some_and(|&told| told != 0 && told != place)
                {
                    return None;
                }
                last = last.max(cell.last);
                cell.key = IN_PLACE;
            }
            slot.last = last;
            slot.length = key.spine.len() as u32;
        }
        Some(())
    }

    /// Compare-and-sets: each chain of values is in the order of time, and becomes one zone in the place of its head.
    fn chains(&mut self) -> Option<()> {
        if self.links.is_empty() {
            return Some(());
        }
        self.links.resize(self.cells.len(), Link::default());
        self.settle()?;
        let mut seen = 0;
        let mut walked = 0;
        for value in 1..self.cells.len() {
            if !self.is_seen(value) {
                continue;
            }
            seen += 1;
            if self.links[value].by == 0 {
                let Cell { first, last, .. } = self.cells[value];
                let zone = self.walk(self.links[value].next, (first, last), &mut walked)?;
                (self.cells[value].first, self.cells[value].last) = zone;
                walked += 1;
            }
        }
        for key in 0..self.slots.len() {
            let Slot { next, last, .. } = self.slots[key];
            self.slots[key].last = self.walk(next, (OPEN, last), &mut walked)?.1;
        }
        // What no chain has led to is a circle.
        (seen == walked).then_some(())
    }

    /// What a compare-and-set of unknown outcome left behind was seen, so it happened; and so on backwards.
    fn settle(&mut self) -> Option<()> {
        let mut happened: Vec<Unknown> =
            self.unknown.iter().copied().filter(|cas| self.is_seen(cas.to as usize)).collect();
        while let Some(Unknown { key, from, to, inv }) = happened.pop() {
            let known = from == 0 || self.is_seen(from as usize);
            let elsewhere = from != 0 && self.cells.get(from as usize)?.key != key as u32 + 1;
            if elsewhere {
                return None;
            }
            self.replaced(key, from, to, inv)?;
            let by = self.links[from as usize].by;
            if !known && by > BY_KNOWN {
                happened.push(self.unknown[by as usize - 2]);
            }
        }
        Some(())
    }

    fn is_seen(&self, value: usize) -> bool {
        self.cells[value].first != 0 || self.links[value].next != 0
    }

    /// Follows a chain from its second value on: first completion (as in [`Cell::first`]) and last invocation of it all. It
    /// has an end, because it has a beginning and no value is written twice.
    fn walk(&self, mut value: u32, zone: (u32, Position), walked: &mut usize) -> Option<(u32, Position)> {
        let (mut first, mut last) = zone;
        while value != 0 {
            let cell = &self.cells[value as usize];
            if OPEN - cell.first < last {
                return None;
            }
            first = first.max(cell.first);
            last = last.max(cell.last);
            *walked += 1;
            value = self.links[value as usize].next;
        }
        Some((first, last))
    }

    /// Registers: no two zones overlap. Appends that no read shows come after all that was read.
    fn registers(&mut self) -> Option<()> {
        // Appends that no read shows and that were told their place: of which list, at which place.
        let mut unseen: Vec<(u32, u32, u32)> = Vec::new();
        let mut at = vec![0; self.events as usize + 1];
        for (value, cell) in self.cells.iter().enumerate() {
            if cell.first == 0 || cell.key == IN_PLACE {
                continue;
            }
            let first = OPEN - cell.first;
            let slot = &self.slots[cell.key as usize - 1];
            if cell.written == 0 || first < cell.written || (slot.is_list && first < slot.last) {
                return None;
            }
            if let Some(&place @ 1..) = self.places.get(value) {
                if place <= slot.length {
                    return None;
                }
                unseen.push((cell.key, place, value as u32));
            }
            if !slot.is_list && self.links.get(value).is_none_or(|link| link.by == 0) {
                at[first as usize] = value as u32;
            }
        }
        unseen.sort_unstable();
        self.in_their_places(&unseen)?;
        for slot in &mut self.slots {
            slot.zone = (0, slot.last);
        }
        let values = squeeze(&mut at, 0);
        at[..values].iter().all(|value| self.is_apart(*value)).then_some(())
    }

    /// Places that were told are in the order of time, and no two are the same.
    fn in_their_places(&self, told: &[(u32, u32, u32)]) -> Option<()> {
        let mut before = (0, 0);
        let mut last = 0;
        for &(key, place, value) in told {
            let cell = &self.cells[value as usize];
            if key != before.0 {
                last = 0;
            } else if place == before.1 || OPEN - cell.first < last {
                return None;
            }
            before = (key, place);
            last = last.max(cell.last);
        }
        Some(())
    }

    /// Values arrive by their first completion. At any time at most one that was surely in force is open.
    #[inline(always)]
    fn is_apart(&mut self, value: u32) -> bool {
        let cell = &self.cells[value as usize];
        let first = OPEN - cell.first;
        let last = cell.last;
        let zone = &mut self.slots[cell.key as usize - 1].zone;
        let apart = zone.1 <= first || zone.0 >= last;
        if last > first && last > zone.1 {
            *zone = (first, last);
        }
        apart
    }
}

/// What most operations are, a write that took effect or the read of a value: whether it is the write, and the value.
/// Which of the two comes next is anybody's guess, so nothing branches on it.
#[inline(always)]
fn plain(operation: &Operation) -> Option<(bool, Value)> {
    let (is_write, asked) = match operation.action {
        Action::Write(value) => (true, value),
        _ => (false, 0),
    };
    let (is_value, seen) = match operation.outcome {
        Outcome::Ok(Returned::Value(value)) => (true, value.unwrap_or(0)),
        _ => (false, 0),
    };
    let is_done = matches!(operation.outcome, Outcome::Ok(Returned::Done));
    let is_read = matches!(operation.action, Action::Read);
    let is_plain = (is_write & is_done) | (is_read & is_value);
    is_plain.then_some((is_write, select_unpredictable(is_write, asked, seen)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generated::proof::{Flavour, draw, naive, to_record};
    use crate::generated::rng::Rng;

    /// A store that answers an append with the length it made: a run of it, and what may go wrong with one answer.
    #[test]
    fn a_place_that_was_told_is_the_place() {
        let mut rng = Rng::new(61);
        let mut holding = 0;
        let mut violated = 0;
        for _ in 0..20_000 {
            let history = draw(&mut rng, Flavour::List);
            let Some(mut record) = to_record(&[&history], Flavour::List) else { continue };
            if !naive(&history) {
                continue;
            }
            let spine = record.keys[0].spine.clone();
            for operation in &mut record.operations {
                let Action::Append(value) = operation.action else { continue };
                let place = spine.iter().position(|seen| *seen == value).map(|at| at as u64 + 1);
                if let (true, Some(place)) = (operation.outcome.is_ok(), place) {
                    operation.outcome = Outcome::Ok(Returned::Version(place));
                }
            }
            assert!(holds(&record, &Reads::that_agree(&record)), "{record:#?}");
            let told =
                record.operations.iter().position(|o| matches!(o.outcome, Outcome::Ok(Returned::Version(_))));
            let Some(told) = told else { continue };
            let wrong = 1 + rng.below(spine.len() as u64 + 1);
            let right = record.operations[told].outcome.clone();
            record.operations[told].outcome = Outcome::Ok(Returned::Version(wrong));
            let same = right == Outcome::Ok(Returned::Version(wrong));
            assert_eq!(holds(&record, &Reads::that_agree(&record)), same, "{record:#?}");
            let columns = crate::linear::columns_of(&record);
            let verdict = crate::linear::verdict(&columns, &crate::linear::Options::default());
            assert_eq!(verdict == crate::linear::Overall::Holds, same, "{record:#?}");
            if same {
                holding += 1;
            } else {
                violated += 1;
            }
        }
        assert!(holding > 500 && violated > 500, "{holding} hold, {violated} do not");
    }

    /// With values that do not repeat nothing that holds is left to the long way round, and nothing else passes.
    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn it_says_exactly_what_holds() {
        for (seed, flavour) in (50..).zip([Flavour::Unique, Flavour::UniqueCas, Flavour::List]) {
            let mut rng = Rng::new(seed);
            let mut holding = 0;
            let mut violated = 0;
            for _ in 0..10_000 {
                let one = draw(&mut rng, flavour);
                let two = draw(&mut rng, flavour);
                let Some(record) = to_record(&[&one, &two], flavour) else { continue };
                let expected = naive(&one) && naive(&two);
                assert_eq!(
                    holds(&record, &Reads::that_agree(&record)),
                    expected,
                    "{flavour:?} {one:#?} {two:#?}"
                );
                if expected {
                    holding += 1;
                } else {
                    violated += 1;
                }
            }
            assert!(holding > 1_000 && violated > 1_000, "{flavour:?} {holding} hold, {violated} do not");
        }
    }

    /// A compare-and-set of unknown outcome names a value that no other operation does, far from all others.
    #[test]
    fn a_value_that_nobody_met_is_no_trouble() {
        let mut rng = Rng::new(62);
        let history = (0..1_000).map(|_| draw(&mut rng, Flavour::UniqueCas));
        let mut record = history
            .filter_map(|h| to_record(&[&h], Flavour::UniqueCas))
            .find(|it| holds(it, &Reads::that_agree(it)))
            .expect("one holds");
        let mut late = record.operations.last().expect("operations").clone();
        late.action = Action::Cas { from: Some(1_000), to: 1_001 };
        late.outcome = Outcome::Info(crate::record::Failure::Timeout);
        record.operations.push(late);
        assert!(holds(&record, &Reads::that_agree(&record)), "{record:#?}");
    }

    #[test]
    fn what_repeats_is_left_to_others() {
        let mut rng = Rng::new(60);
        for _ in 0..10_000 {
            let history = draw(&mut rng, Flavour::RepeatedList);
            let Some(record) = to_record(&[&history], Flavour::RepeatedList) else { continue };
            assert!(!holds(&record, &Reads::that_agree(&record)) || naive(&history), "{history:#?}");
        }
    }
}
