//! Lists the transactions of the bursts, and marks those that form the example of an anomaly.

use crate::analysis::transactions::example;
use crate::formats::watch::names::{Names, of_node};
use crate::formats::watch::table::{Row, Tone};
use crate::result::StoredRun;
use firedrill_checkers::judge::lost_commits;
use firedrill_checkers::measure::transactions::{Anomaly, Kind};
use firedrill_checkers::record::transactions::{Ending, Step, Style, Transaction, key_name};
use firedrill_checkers::record::{GARBLED, Value};
use std::collections::BTreeSet;

pub(super) fn transactions(run: &StoredRun, names: &mut Names) -> Vec<Row> {
    let anomalies = run.measurement.transactions.as_ref().map_or(&[][..], |it| &it.anomalies);
    let lost = BTreeSet::from_iter(lost_commits(&run.records).iter().map(|it| it.invoked));
    let row = |it: &Transaction| {
        let (tone, ending) = match it.ending {
            Ending::Committed if lost.contains(&it.invoked) => (Tone::Lost, "committed, but lost later"),
            Ending::Committed => (Tone::Ok, "committed"),
            // A conflict aborts many transactions of a healthy database.
            Ending::Aborted => (Tone::Plain, "aborted"),
            Ending::Unknown => (Tone::Unsure, "outcome unknown"),
        };
        let part = anomalies.iter().find_map(|anomaly| part_in(anomaly, it));
        let style = match it.style {
            Style::Transaction => "transaction",
            Style::CompareAndSet => "compare-and-set",
            Style::Lock => "under a lock",
            Style::Read => "single read",
        };
        Row {
            at: it.invoked.at,
            until: it.completed.map(|end| end.at),
            from: Some(of_node(it.client)),
            to: it.server.as_deref().map(|address| names.of_server(address)),
            tone: part.as_ref().and_then(|(tone, _)| *tone).unwrap_or(tone),
            what: format!("{style}: {}", Vec::from_iter(it.steps.iter().map(step)).join("; ")),
            result: part.map_or(ending.to_owned(), |(_, words)| format!("{words}, {ending}")),
        }
    };
    run.records.transactions.iter().flat_map(|it| &it.all).map(row).collect()
}

/// An anomaly that no promise forbids is named, but gets no colour.
fn part_in(anomaly: &Anomaly, own: &Transaction) -> Option<(Option<Tone>, String)> {
    let mut all = anomaly.transactions.iter();
    let position = all
        .position(|it| it.process == own.process && (it.invoked_ms - own.invoked.at.as_ms()).abs() < 1e-4)?;
    let tone = match anomaly.kind {
        Kind::LostCommit if position == 0 => None,
        _ => anomaly.breaks_promise.then_some(Tone::Anomaly),
    };
    Some((tone, format!("{} of the {}", example::name(position), anomaly.kind.name())))
}

fn step(step: &Step) -> String {
    let key = key_name(step.key());
    match step {
        Step::Append { value, .. } => format!("append {value} to {key}"),
        Step::Read { found: Some(found), .. } => format!("read {key} = {}", list(found, &[])),
        Step::Read { found: None, .. } => format!("read {key}"),
    }
}

/// Describes a list that has two parts. A long one has only its last element and its length.
pub(super) fn list(head: &[Value], tail: &[Value]) -> String {
    const SHOWN_MAX: usize = 3;
    let element = |value: &Value| if *value == GARBLED { "garbled".to_owned() } else { value.to_string() };
    let length = head.len() + tail.len();
    match tail.last().or(head.last()) {
        Some(last) if length > SHOWN_MAX => format!("[\u{2026} {}] ({length} elements)", element(last)),
        _ => format!("[{}]", Vec::from_iter(head.iter().chain(tail).map(element)).join(" ")),
    }
}
