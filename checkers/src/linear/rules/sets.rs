//! Checks sets that only grow, where clients add elements and read the whole set. The check needs no search,
//! and its time is proportional to the total size of the reads.
//!
//! An element is *known* once an add of it was acknowledged or a read returned it. The *start* of a read is
//! the earliest time at which it can have taken effect: after its own invocation, and after the adds of all
//! its elements were invoked. The history is linearizable exactly if these rules hold:
//! 1. Every element that is read was added, and its add did not begin after the read completed.
//! 2. Every read returns all elements that were known before its start.
//! 3. Of any two reads, one contains the other.
//!
//! To get a linearization, sort the reads by size and put each add before the first read that returns its
//! element. Any pair that contradicts real time in this order breaks one of the rules. Adding an element
//! again changes nothing, so all adds of an element count as one, from the first invocation to the first
//! acknowledgement.
//!
//! ```text
//! holds:   add x |-------|               violated:  add x |--|
//!          read    |--| []                          read        |--| []
//! ```

use crate::linear::columns::{Kind, Lane, NIL, OPEN, Token};
use crate::linear::evidence::explain::Core;
use crate::linear::evidence::report::{Class, Finding};

/// All adds of one element, and when it was surely there.
struct Element {
    token: Token,
    /// The add that began first.
    add: usize,
    /// Position from which on it is known, and the operation that shows it.
    known: u32,
    by: usize,
}

/// Decides a key; `None`: it is linearizable.
pub(crate) fn check(lane: &Lane<'_>) -> Option<Finding> {
    let mut elements = added(lane);
    let find = |elements: &[Element], token: Token| elements.binary_search_by_key(&token, |e| e.token).ok();
    let reads: Vec<usize> =
        (0..lane.len()).filter(|&i| matches!(lane.kind[i], Kind::ReadList | Kind::Read)).collect();
    let mut shown: Vec<(usize, Vec<usize>)> = Vec::with_capacity(reads.len());
    for &i in &reads {
        let mut seen = Vec::new();
        for token in read(lane, i) {
            let Some(e) = find(&elements, token) else { return Some(nobodys(lane, i, token)) };
            if lane.ret[i] < lane.inv[elements[e].add] {
                return Some(from_future(i, &elements[e]));
            }
            seen.push(e);
        }
        seen.sort_unstable();
        seen.dedup();
        for &e in &seen {
            if lane.ret[i] < elements[e].known {
                elements[e].known = lane.ret[i];
                elements[e].by = i;
            }
        }
        shown.push((i, seen));
    }
    missing(lane, &elements, &shown).or_else(|| apart(&elements, shown))
}

/// The elements that were added, by token.
fn added(lane: &Lane<'_>) -> Vec<Element> {
    let mut elements: Vec<Element> = (0..lane.len())
        .filter(|&i| lane.kind[i] == Kind::Append)
        .map(|i| Element { token: lane.a[i], add: i, known: lane.ret[i], by: i })
        .collect();
    elements.sort_by_key(|e| (e.token, e.add));
    elements.dedup_by(|later, first| {
        let same = later.token == first.token;
        if same && later.known < first.known {
            first.known = later.known;
            first.by = later.by;
        }
        same
    });
    elements
}

/// What a read shows.
fn read<'a>(lane: &Lane<'a>, i: usize) -> impl Iterator<Item = Token> + use<'a> {
    let (shared, tail) = match lane.kind[i] {
        Kind::ReadList => (lane.a[i] as usize, lane.b[i]),
        _ => (0, 0),
    };
    let tail = tail.checked_sub(1).map_or(&[][..], |t| &lane.meta.tails[t as usize]);
    lane.meta.spine[..shared].iter().chain(tail).copied().filter(|token| *token != NIL)
}

/// A read without an element that was known before its start.
fn missing(lane: &Lane<'_>, elements: &[Element], shown: &[(usize, Vec<usize>)]) -> Option<Finding> {
    let mut by_time: Vec<usize> = (0..elements.len()).filter(|&e| elements[e].known != OPEN).collect();
    by_time.sort_by_key(|&e| elements[e].known);
    for (i, seen) in shown {
        let latest = seen.iter().map(|&e| elements[e].add).max_by_key(|&add| lane.inv[add]);
        let latest = latest.filter(|&add| lane.inv[add] > lane.inv[*i]);
        let start = latest.map_or(lane.inv[*i], |add| lane.inv[add]);
        let known = by_time.partition_point(|&e| elements[e].known < start);
        if seen.iter().filter(|&&e| elements[e].known < start).count() < known {
            let gone = by_time[..known].iter().find(|e| seen.binary_search(e).is_err())?;
            let again =
                shown.iter().any(|(j, seen)| lane.inv[*j] > lane.ret[*i] && seen.binary_search(gone).is_ok());
            return Some(left_out(lane, *i, &elements[*gone], latest, again));
        }
    }
    None
}

/// Two reads that both show something that the other does not.
fn apart(elements: &[Element], mut shown: Vec<(usize, Vec<usize>)>) -> Option<Finding> {
    shown.sort_by_key(|(i, seen)| (seen.len(), *i));
    let mut marks = vec![usize::MAX; elements.len()];
    for (n, two) in shown.windows(2).enumerate() {
        let [(small, fewer), (large, more)] = two else { continue };
        more.iter().for_each(|&e| marks[e] = n);
        if let Some(&only) = fewer.iter().find(|&&e| marks[e] != n) {
            let mut core = Core::default();
            core.add(Some(*small), "shows {older}");
            core.add(Some(*large), "does not show it, and shows an element that the other read does not");
            let summary = "two reads show sets of which neither contains the other";
            return Some(core.finding(Class::DivergedLists, summary).about(elements[only].token));
        }
    }
    None
}

fn nobodys(lane: &Lane<'_>, read: usize, token: Token) -> Finding {
    let failed = (0..lane.len()).find(|&i| lane.kind[i] == Kind::Aborted && lane.a[i] == token);
    let mut core = Core::default();
    core.add(failed, "would have added {older}, but certainly failed");
    core.add(Some(read), "shows {older}");
    let finding = match failed {
        Some(_) => {
            core.finding(Class::AbortedRead, "{older} was seen although adding it had certainly failed")
        }
        None => core.finding(Class::Phantom, "{older} was read, and no operation added it"),
    };
    finding.about(token)
}

fn from_future(read: usize, element: &Element) -> Finding {
    let mut core = Core::default();
    core.add(Some(read), "shows {older}");
    core.add(Some(element.add), "is the first to add it, and began later");
    core.finding(Class::FutureRead, "{older} was read before any operation added it").about(element.token)
}

/// `latest`: an add that the read shows and that began after the element was known, if the read itself did not.
fn left_out(lane: &Lane<'_>, read: usize, element: &Element, latest: Option<usize>, again: bool) -> Finding {
    let is_acknowledged = lane.kind[element.by] == Kind::Append;
    let mut core = Core::default();
    core.add(
        Some(element.by),
        if is_acknowledged { "added {older}, acknowledged" } else { "showed {older}" },
    );
    match latest {
        Some(add) => {
            core.add(Some(add), "began after that");
            core.add(Some(read), "shows the element added later, and does not show {older}");
        }
        None => core.add(Some(read), "began after that, and does not show {older}"),
    }
    let mut finding = match (is_acknowledged, again) {
        (true, false) => {
            core.finding(Class::LostWrite, "{older} was added, acknowledged, and is missing from then on")
        }
        _ => core.finding(Class::StaleRead, "a read shows the set as it was before {older} was there"),
    };
    finding.staleness = Some((element.by, read));
    finding.about(element.token)
}

/// The operations in an order that explains a linearizable key; `None` if elements were added more than once.
pub(crate) fn order(lane: &Lane<'_>) -> Option<Vec<u32>> {
    let elements = added(lane);
    if elements.len() < lane.kind.iter().filter(|kind| **kind == Kind::Append).count() {
        return None;
    }
    let mut first_shown = vec![usize::MAX; elements.len()];
    let mut order: Vec<(usize, bool, u32)> = Vec::new();
    for i in (0..lane.len()).filter(|&i| matches!(lane.kind[i], Kind::ReadList | Kind::Read)) {
        let mut seen: Vec<usize> = read(lane, i)
            .filter_map(|token| elements.binary_search_by_key(&token, |e| e.token).ok())
            .collect();
        seen.sort_unstable();
        seen.dedup();
        seen.iter().for_each(|&e| first_shown[e] = first_shown[e].min(seen.len()));
        order.push((seen.len(), true, i as u32));
    }
    let happened = |(e, size): (&Element, usize)| {
        (size != usize::MAX || e.known != OPEN).then_some((size, false, e.add as u32))
    };
    order.extend(elements.iter().zip(first_shown).filter_map(happened));
    order.sort_unstable();
    Some(order.into_iter().map(|(_, _, i)| i).collect())
}
