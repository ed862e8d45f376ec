//! Lists the log lines, the events and the messages of a run.

use crate::formats::watch::findings::Finding;
use crate::formats::watch::names::of_node;
use crate::formats::watch::table::{Row, Tone};
use crate::result::StoredRun;
use crate::run::lanes::label_of;
use crate::run::timeline::{Line, Weight, timeline};
use firedrill_checkers::record::{Fact, MessageRecord, Note, Records};

/// A log line with one of these words is highlighted. That decides nothing.
const ALARMING: [&str; 6] = ["error", "fatal", "panic", "exception", "failed", "refused"];

pub fn logs(records: &Records) -> Vec<Row> {
    let mut rows = Vec::new();
    for seen in &records.observations {
        let Fact::Note(line) = &seen.fact else { continue };
        // The steps of Kubernetes are events, and a reason for not failing over repeats another line.
        if matches!(Note::parse(line), Note::FailoverBlocked(_) | Note::Kubernetes(_)) {
            continue;
        }
        let lower = line.to_ascii_lowercase();
        let tone = if ALARMING.iter().any(|word| lower.contains(word)) { Tone::Failed } else { Tone::Plain };
        let from = Some(of_node(seen.node));
        rows.push(Row { at: seen.instant.at, from, tone, what: line.clone(), ..Row::default() });
    }
    rows
}

/// Returns the lines of the timeline without those of the logs, and the findings that no other tab has.
pub fn events(run: &StoredRun, findings: &[Finding]) -> Vec<Row> {
    let lines = timeline(&run.records, Some(&run.measurement), &run.violations, true).lines;
    let is_fault = |line: &Line| {
        let mut faults = run.records.journal.faults.iter();
        faults.any(|it| {
            let is_now = it.began.at == line.at || it.healed.is_some_and(|end| end.at == line.at);
            is_now && line.text.contains(&label_of(it))
        })
    };
    let event = |line: Line| {
        let tone = match line.weight {
            Weight::Key if is_fault(&line) => Tone::Fault,
            Weight::Key | Weight::Turn => Tone::Key,
            _ => Tone::Plain,
        };
        Row { at: line.at, tone, what: line.text, ..Row::default() }
    };
    let cause = |it: &Finding| Row {
        at: it.at,
        from: it.node,
        tone: Tone::Failed,
        what: format!("CAUSE  {}. {} {}", it.title, it.text, quote(it)),
        ..Row::default()
    };
    let lines = lines.into_iter().filter(|line| line.weight > Weight::Background && !line.is_log);
    lines.map(event).chain(findings.iter().filter(|it| it.is_cause).map(cause)).collect()
}

/// Returns the line that the text of a finding announces.
fn quote(finding: &Finding) -> &str {
    let first = finding.blocks.first().and_then(|block| block.lines.first());
    first.filter(|(_, matters)| *matters && finding.text.ends_with(':')).map_or("", |(line, _)| line)
}

pub fn messages(records: &Records) -> Vec<Row> {
    let row = |it: &MessageRecord| Row {
        at: it.sent.at,
        until: it.delivered.map(|end| end.at),
        from: Some(of_node(it.from)),
        to: Some(of_node(it.to)),
        tone: if it.delivered.is_some() { Tone::Plain } else { Tone::Unsure },
        what: match records.programs {
            // The bytes of real programs can hold a password in an encoding that no masking knows, so only their number is shown.
            Some(_) => it.label.split(": ").next().unwrap_or_default().to_owned(),
            None => it.label.clone(),
        },
        result: if it.delivered.is_some() { "delivered" } else { "not delivered" }.to_owned(),
    };
    records.journal.messages.iter().map(row).collect()
}
