//! Describes the example of an anomaly, with the same words for the text and for the picture.

use crate::result::transactions::Example;
use crate::text::{capitalised, printable};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::measure::transactions::{Anomaly, Dependency, Participant, Statement};

/// Returns the name of an anomaly with its place, and its summary.
pub(crate) fn headline(anomaly: &Anomaly) -> String {
    format!("{}: {}.", title(anomaly), anomaly.summary)
}

pub(crate) fn title(anomaly: &Anomaly) -> String {
    capitalised(anomaly.kind.name()) + if anomaly.on_replica { " with a read from a replica" } else { "" }
}

impl Example {
    pub(crate) fn origin(&self) -> String {
        format!("{}, seed {}", self.scenario, self.seed)
    }
}

/// Returns the name of the transaction at a position.
pub(crate) fn name(at: usize) -> String {
    format!("T{}", at + 1)
}

/// Returns the session, the server and the time of a transaction. A client has several sessions, whose numbers are not its own.
pub(crate) fn circumstances(it: &Participant) -> String {
    let server = it.server.as_ref().map(|server| format!(" at {server}")).unwrap_or_default();
    let seconds = |ms: f64| format!("{:.4} s", ms / 1e3);
    let time = match it.completed_ms {
        Some(end) => format!("{} to {}", seconds(it.invoked_ms), seconds(end)),
        None => format!("from {}", seconds(it.invoked_ms)),
    };
    format!("session {}{server}, {time}", it.process)
}

pub(crate) fn statement(it: &Statement) -> String {
    match &it.result {
        Some(result) => format!("{} -> {result}", it.text),
        None => it.text.clone(),
    }
}

/// The reason why one transaction of an example must come before another.
pub(crate) struct Arrow {
    /// The position of the later transaction. It is 0 for the arrow that closes a cycle.
    pub to: usize,
    /// The name of the dependency, such as `rw`.
    pub label: &'static str,
    pub words: String,
}

/// Returns the arrow that leaves the transaction at a position.
pub(crate) fn arrow(anomaly: &Anomaly, at: usize) -> Option<Arrow> {
    let all = &anomaly.transactions;
    let to = (at + 1) % all.len();
    let is_cycle = all.len() > 1 && all.iter().all(|it| it.next.is_some());
    if to == 0 && !is_cycle {
        return None;
    }
    let own = name(at);
    let next = name(to);
    let (label, words) = match all[at].next? {
        Dependency::WriteWrite => ("ww", format!("{next} appended after {own}")),
        Dependency::WriteRead => ("wr", format!("{next} read the append of {own}")),
        Dependency::ReadWrite => ("rw", format!("{own} did not see the append of {next}")),
        Dependency::Session => ("session", format!("the client of {own} began {next} later")),
        Dependency::RealTime => ("real time", format!("{own} ended before {next} began")),
    };
    Some(Arrow { to, label, words })
}

/// Returns a line for each transaction, and indented ones for its statements. The brief form has only the statements that matter.
pub(crate) fn lines(anomaly: &Anomaly, is_brief: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for (at, it) in anomaly.transactions.iter().enumerate() {
        let circumstances = if is_brief { String::new() } else { format!("({}) ", circumstances(it)) };
        lines.push(format!("{} {circumstances}{}", name(at), it.part));
        for own in it.statements.iter().filter(|it| it.matters || !is_brief) {
            lines.push(format!("  {} {}", if own.matters && !is_brief { "*" } else { " " }, statement(own)));
        }
        if !is_brief && let Some(arrow) = arrow(anomaly, at) {
            lines.push(format!("  before {} ({}): {}", name(arrow.to), arrow.label, arrow.words));
        }
    }
    lines.iter().map(|line| printable(line).trim_end().to_owned()).collect()
}

/// Returns the result of one run's transactions, and the example of each anomaly with all its statements.
pub fn examples_of_run(run: &Measurement) -> String {
    let Some(transactions) = &run.transactions else { return String::new() };
    let sum = crate::result::transactions::TransactionSummary::of_run("", Default::default(), transactions);
    let mut text = "\nTransactions\n".to_owned();
    for (label, fact) in super::words::facts(&sum) {
        text += &format!("  {:<14}{}\n", label.to_lowercase(), printable(&fact));
    }
    for anomaly in &transactions.anomalies {
        let label = if anomaly.breaks_promise { "FORBIDDEN" } else { "anomaly" };
        text += &format!("\n{label}  {}\n", printable(&headline(anomaly)));
        text.extend(lines(anomaly, false).iter().map(|line| format!("  {line}\n")));
    }
    text
}
