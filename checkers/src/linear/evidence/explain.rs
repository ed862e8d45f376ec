//! Classifies violations and finds the few operations that prove them. It runs only after a rule has failed,
//! so it can afford a pass over the key for each query.

use super::report::{Class, Finding};
use crate::linear::columns::{Interner, Kind, Lane, NIL, OPEN, Token};
use crate::linear::rules::zones::Scratch;

/// The operations that set or saw a value, and the two that bound its zone.
struct Cluster {
    /// As it stands in the columns.
    value: Token,
    write: Option<usize>,
    /// Completed first.
    first: Option<usize>,
    /// Invoked last.
    last: Option<usize>,
    members: Vec<usize>,
}

/// The cluster of one value.
fn cluster(lane: &Lane<'_>, scratch: &Scratch, value: usize) -> Cluster {
    let dense = scratch.dense(lane);
    let mut members = Vec::new();
    for i in 0..lane.len() {
        let belongs = match lane.kind[i] {
            Kind::Read | Kind::Write => dense.a(i) == value,
            Kind::Cas => {
                let happened = lane.ret[i] != OPEN || scratch.cells[dense.a(i)].next == i as u32;
                happened && (dense.a(i) == value || dense.b(i) == value)
            }
            Kind::NotEqual | Kind::Aborted | Kind::Append | Kind::ReadList => false,
        };
        if belongs {
            members.push(i);
        }
    }
    if value == 0 {
        // No operation writes the initial state.
        return bounds(lane, NIL, None, members);
    }
    let write = scratch.cells[value].writer();
    let named = |&i: &usize| if dense.a(i) == value { lane.a[i] } else { lane.b[i] };
    let token = members.first().map_or(NIL, named);
    bounds(lane, token, write, members)
}

/// The clusters of a chain as one.
fn block(lane: &Lane<'_>, scratch: &Scratch, head: usize) -> Cluster {
    let mut whole = cluster(lane, scratch, head);
    let mut value = head;
    while scratch.cells[value].next != crate::linear::rules::zones::NONE {
        value = scratch.dense(lane).b(scratch.cells[value].next as usize);
        whole.members.extend(cluster(lane, scratch, value).members);
    }
    whole.members.sort_unstable();
    whole.members.dedup();
    bounds(lane, whole.value, whole.write, whole.members)
}

fn bounds(lane: &Lane<'_>, value: Token, write: Option<usize>, members: Vec<usize>) -> Cluster {
    let first = if value == NIL { None } else { members.iter().copied().min_by_key(|&i| lane.ret[i]) };
    let last = members.iter().copied().max_by_key(|&i| lane.inv[i]);
    Cluster { value, write, first, last, members }
}

/// Two blocks of which each must come before the other.
pub(crate) fn overlap(lane: &Lane<'_>, scratch: &Scratch, a: usize, b: usize) -> Finding {
    contradiction(lane, &block(lane, scratch, a), &block(lane, scratch, b))
}

/// Two values of one chain of compare-and-sets, the earlier of which was seen too late.
pub(crate) fn chain_order(lane: &Lane<'_>, scratch: &Scratch, earlier: usize, later: usize) -> Finding {
    let mut finding = contradiction(lane, &cluster(lane, scratch, earlier), &cluster(lane, scratch, later));
    let steps = if scratch.is_of_appends { "appends" } else { "compare-and-sets" };
    finding.summary += &format!("; {steps} lead from the one to the other");
    finding
}

/// Sorts the two into older and newer by their writes, and tells what became of the newer. What shows that the newer one
/// is newer is left out where the writes themselves show it.
fn contradiction(lane: &Lane<'_>, a: &Cluster, b: &Cluster) -> Finding {
    let written = |c: &Cluster| c.write.map_or(0, |w| lane.inv[w]);
    let (old, new) = if written(a) <= written(b) { (a, b) } else { (b, a) };
    let (class, summary) = name(lane, old, new);
    let stale = old.last.expect("a value in conflict has been seen");
    let mut core = Core::default();
    core.add(old.write, "sets {older}");
    if !in_order(lane, old, new) && old.first != old.write {
        core.add(old.first, "reads {older}: it is there when this completes");
    }
    core.add(new.write, "sets {newer}");
    if new.first != new.write {
        core.add(new.first, "reads {newer}: it is there when this completes");
    }
    if !in_order(lane, old, new) && new.last != new.write {
        core.add(new.last, "began after that and reads {newer}, so {newer} is newer");
    }
    core.add(Some(stale), "began when {newer} had been there, and reads {older}");
    let staleness = new.first.map(|first| (first, stale));
    let values = Some((old.value, new.value));
    Finding { class, core: core.operations, summary: summary.to_owned(), staleness, values, held: Vec::new() }
}

/// Whether the writes alone show which is newer.
fn in_order(lane: &Lane<'_>, old: &Cluster, new: &Cluster) -> bool {
    match (old.write, new.write) {
        (None, _) => true,
        (Some(a), Some(b)) => lane.ret[a] < lane.inv[b],
        (Some(_), None) => false,
    }
}

fn name(lane: &Lane<'_>, old: &Cluster, new: &Cluster) -> (Class, &'static str) {
    let only_written = new.members.iter().all(|&i| Some(i) == new.write);
    let acked = new.write.is_some_and(|w| lane.ret[w] != OPEN);
    if only_written && acked {
        (Class::LostWrite, "{newer} was acknowledged and never read, and {older} was read later")
    } else if in_order(lane, old, new) {
        (Class::StaleRead, "{older} was read after {newer} had replaced it")
    } else {
        (Class::FlipFlop, "{older} and {newer} took turns although no write had set either again")
    }
}

/// A value was seen before its write was invoked.
pub(crate) fn future(lane: &Lane<'_>, scratch: &Scratch, value: usize) -> Finding {
    let c = cluster(lane, scratch, value);
    let mut core = Core::default();
    core.add(c.first, "reads {older}");
    core.add(c.write, "is the only one that sets {older}, and began later");
    core.finding(Class::FutureRead, "{older} was read before any operation wrote it").about(c.value)
}

/// A value that no operation wrote, or whose write certainly failed.
pub(crate) fn phantom(lane: &Lane<'_>, scratch: &Scratch, value: usize) -> Finding {
    let dense = scratch.dense(lane);
    let c = cluster(lane, scratch, value);
    let aborted = (0..lane.len()).find(|&i| lane.kind[i] == Kind::Aborted && dense.a(i) == value);
    let mut core = Core::default();
    core.add(aborted, "would have set {older}, but certainly failed");
    core.add(c.first.or(c.last), "reads {older}");
    let finding = match aborted {
        Some(_) => {
            core.finding(Class::AbortedRead, "{older} was read, and its only write had certainly failed")
        }
        None => core.finding(Class::Phantom, "{older} was read, and no operation wrote it"),
    };
    finding.about(c.value)
}

/// Two compare-and-sets from one value.
pub(crate) fn fork(lane: &Lane<'_>, scratch: &Scratch, first: u32, second: u32) -> Finding {
    let dense = scratch.dense(lane);
    let from = dense.a(first as usize);
    let mut core = Core::default();
    core.add(scratch.cells[from].writer(), "sets {older}, once");
    for cas in [first, second] {
        core.add(Some(cas as usize), "replaces {older}");
        if lane.ret[cas as usize] == OPEN {
            let seen = cluster(lane, scratch, dense.b(cas as usize)).members;
            core.add(seen.into_iter().find(|&i| i != cas as usize), "shows that the one before happened");
        }
    }
    let summary =
        "two compare-and-sets both found {older} and replaced it, as if two nodes had decided at once";
    core.finding(Class::CasFork, summary).about(lane.a[first as usize])
}

/// Values that came from compare-and-sets only, round in a circle.
pub(crate) fn cycle(lane: &Lane<'_>, scratch: &Scratch) -> Finding {
    let dense = scratch.dense(lane);
    let cells = &scratch.cells;
    // From any value that no chain reaches, going back n times ends inside the circle.
    let mut reached = vec![false; cells.len()];
    for head in (0..cells.len()).filter(|&v| cells[v].seen() && !cells[v].by_cas()) {
        let mut v = head;
        loop {
            reached[v] = true;
            if cells[v].next == crate::linear::rules::zones::NONE {
                break;
            }
            v = dense.b(cells[v].next as usize);
        }
    }
    let mut v = (0..cells.len()).find(|&v| cells[v].seen() && !reached[v]).expect("called for a circle");
    for _ in 0..cells.len() {
        v = dense.a(cells[v].writer().expect("values of a circle are written"));
    }
    let start = v;
    let mut core = Core::default();
    loop {
        let writer = cells[v].writer().expect("values of a circle are written");
        if core.operations.len() < CORE_MAX {
            core.add(Some(writer), "needs the value that the next one sets");
        }
        v = dense.a(writer);
        if v == start {
            break;
        }
    }
    core.finding(Class::CasCycle, "compare-and-sets each needed the result of another")
}

/// Operations in a core; more are too many to check by hand.
pub(crate) const CORE_MAX: usize = 6;

/// Collects the operations of a core; one that plays two parts stays one operation.
#[derive(Default)]
pub(crate) struct Core {
    operations: Vec<(usize, String)>,
}

impl Core {
    /// Adds an operation with its part.
    pub fn add(&mut self, operation: Option<usize>, part: &str) {
        let Some(i) = operation else { return };
        match self.operations.iter_mut().find(|(j, _)| *j == i) {
            Some((_, text)) => {
                text.push_str("; ");
                text.push_str(part);
            }
            None => self.operations.push((i, part.to_owned())),
        }
    }

    /// The finding these operations prove.
    pub fn finding(self, class: Class, summary: &str) -> Finding {
        Finding {
            class,
            core: self.operations,
            summary: summary.into(),
            staleness: None,
            values: None,
            held: Vec::new(),
        }
    }
}

impl Finding {
    /// Tells which value its words call `{older}`.
    pub fn about(self, value: Token) -> Finding {
        Finding { values: Some((value, value)), ..self }
    }

    /// The same with both values in its words; without them they are "the older value" and "the newer value".
    pub fn spelled(mut self, values: &Interner) -> Finding {
        let word = |token: Token| match (token, values.bytes_of(token)) {
            (NIL, _) => "the start value".to_owned(),
            (_, []) => Some(values.spell(token)).filter(|text| !text.is_empty()).unwrap_or("\"\"".to_owned()),
            (_, text) if text.len() > VALUE_SHOWN => {
                format!("\"{}..\"", String::from_utf8_lossy(&text[..VALUE_SHOWN]))
            }
            _ => format!("\"{}\"", values.spell(token)),
        };
        let (older, newer) = match self.values {
            Some((older, newer)) => (word(older), word(newer)),
            None => ("the older value".to_owned(), "the newer value".to_owned()),
        };
        let held: Vec<String> = self.held.iter().map(|&token| word(token)).collect();
        let held = held.join(" or ");
        let spell = |text: &mut String| {
            *text = text.replace("{older}", &older).replace("{newer}", &newer).replace("{held}", &held);
        };
        spell(&mut self.summary);
        self.core.iter_mut().for_each(|(_, part)| spell(part));
        self
    }
}

/// Of a longer value only so many bytes are spelled out; the operation itself shows it all.
const VALUE_SHOWN: usize = 24;
