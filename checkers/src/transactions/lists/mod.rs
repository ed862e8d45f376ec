//! Checks transactions on append-only lists. Reads show the order of all writes, which gives a graph of
//! dependencies between the transactions. The history is strictly serializable exactly if this graph has no
//! cycle.
//!
//! The graph has these edges, where `x1` is the transaction that appended element 1 to `x`:
//! ```text
//! append before append    x1 -> x2          they stand next to each other in the list
//! append before read      x1 -> r           r read the list up to 1
//! read before append      r  -> x2          r read the list up to 1 and did not see 2
//! time                    a  -> b           a completed before b was invoked
//! ```
//! An acknowledged append that no read returned comes after everything that was read from its list. Every
//! valid order must respect all edges, and any order that respects them explains every read. Such an order
//! exists if there is no cycle.
//!
//! For example, `T1: append 1 to x` followed by `T2: read x = [1]` is valid. It is a violation if
//! `T2: read x = []` is invoked after `T1: append 1 to x` was acknowledged.

mod dependencies;
mod examples;
mod links;
mod orders;
mod reads;

pub(crate) use examples::{Example, Findings, Part};
pub(crate) use orders::Role;

use super::History;
use super::cycles::{Components, Shape};
use super::graph::{Graph, Node};
use super::report::{Anomaly, Class, CycleStep, Level, Report, Statistics};
use crate::linear::{Ending, Overall};
use examples::Found;
use firedrill_contract::terms::CompactSort;
use orders::Orders;
use std::collections::BTreeSet;

/// Judges a history of appends and reads of lists.
pub fn check(history: &History) -> Report {
    let statistics = statistics(history);
    let roles = vec![Role::Judged; history.transactions.len()];
    let scope = Scope { roles: &roles, focus: None, explained: Level::StrictSerializable };
    let Some(findings) = analyse(history, &scope) else {
        let notes = vec![APPENDED_TWICE.into()];
        return Report { verdict: Overall::Unknown, level: None, anomalies: Vec::new(), notes, statistics };
    };
    let mut anomalies = Vec::from_iter(
        findings.into_all().map(|(class, count, example)| anomaly(history, class, count, example)),
    );
    anomalies.compact_sort_by_key(|anomaly| anomaly.class.leaves());
    Report {
        verdict: if anomalies.is_empty() { Overall::Holds } else { Overall::Violated },
        level: Some(anomalies.first().map_or(Level::StrictSerializable, |it| it.class.leaves())),
        anomalies,
        notes: Vec::new(),
        statistics,
    }
}

/// The reason why [`analyse`] returns `None`.
pub(crate) const APPENDED_TWICE: &str =
    "an element was appended twice to one list, so reads do not show the order of writes";

/// The part of a history that is analysed.
pub(crate) struct Scope<'a> {
    pub roles: &'a [Role],
    /// With a focus, only the anomalies that involve one of the marked transactions are sought.
    pub focus: Option<&'a [bool]>,
    /// The caller has anomalies of its own that leave only this level, so it needs no further proof of that.
    pub explained: Level,
}

/// Finds the smallest example of each class of anomaly.
///
/// The searches are bounded, but the level is exact. It is the weakest one that the findings or [`Scope::explained`] leave.
pub(crate) fn analyse(history: &History, scope: &Scope<'_>) -> Option<Findings<Class>> {
    let mut found = Found { history, focus: scope.focus, findings: Findings::default() };
    let orders = Orders::of(history, scope.roles, &mut found)?;
    let sightings = reads::check(&orders, &mut found);
    let graph = dependencies::graph(&orders, &sightings);
    let level = graph.level();
    if level < Level::Serializable {
        search_cycles(&orders, &graph, level, &mut found);
    }
    let mut findings = found.findings;
    let explained = findings.kinds().map(Class::leaves).fold(scope.explained, Level::min);
    if level < explained {
        let links = links::of_cycle(&orders, &graph.cycle_above(level));
        findings.add(links::class(&links), 1, links::example(history, &links));
    }
    Some(findings)
}

fn search_cycles(orders: &Orders<'_>, graph: &Graph, level: Level, found: &mut Found<'_>) {
    let components = Components::of(graph, Shape::AdjacentMisses);
    let starts = Vec::from_iter((0..orders.happened.len() as Node).filter(|&t| found.is_in_focus(t)));
    for (shape, class) in [
        (Shape::Writes, Class::WriteCycle),
        (Shape::Flow, Class::CircularFlow),
        (Shape::OneMiss, Class::ReadSkew),
        (Shape::SeparateMisses, Class::LongFork),
        (Shape::AdjacentMisses, Class::WriteSkew),
    ] {
        if class.leaves() < level {
            continue;
        }
        let narrower = (!shape.has_misses()).then(|| Components::of(graph, shape));
        // A lost update and a non-repeatable read are also cycles on one list. They have better names, so they are not repeated.
        let is_named =
            found.findings.kinds().any(|it| matches!(it, Class::LostUpdate | Class::NonRepeatableRead));
        let needs_two_keys = shape.has_misses() && is_named;
        let mut members = BTreeSet::new();
        for cycle in
            narrower.as_ref().unwrap_or(&components).short_cycles(graph, shape, &starts, needs_two_keys)
        {
            let links = links::of_cycle(orders, &cycle);
            let mut transactions = Vec::from_iter(links.iter().map(|link| link.from));
            transactions.compact_sort();
            if members.insert(transactions.clone()) {
                found.add(class, &transactions, || links::example(orders.history, &links));
            }
        }
    }
}

/// Counts for a report.
pub(super) fn statistics(history: &History) -> Statistics {
    let count = |ending: Ending| history.transactions.iter().filter(|t| t.ending == ending).count() as u64;
    Statistics {
        transactions: history.transactions.len() as u64,
        committed: count(Ending::Ok),
        aborted: count(Ending::Failed),
        unknown: count(Ending::Unknown),
        keys: history.keys.len() as u64,
        search_steps: 0,
    }
}

fn anomaly(history: &History, class: Class, count: u64, example: Example) -> Anomaly {
    let circle = example.parts.iter().all(|part| part.next.is_some());
    let summary = match count {
        1 => example.summary,
        _ => format!("{} (the smallest of {count} cases that were found)", example.summary),
    };
    let step =
        |part: Part| CycleStep { transaction: history.describe(part.transaction as usize), part: part.words };
    Anomaly {
        class,
        name: class.name(),
        summary,
        steps: example.parts.into_iter().map(step).collect(),
        circle,
    }
}
