//! Turns the clues of a cause, the anomalies and the changed side services into findings with their evidence.

use super::finding::{Block, Finding, Tab, time};
use crate::analysis::transactions::example;
use crate::formats::watch::names::{Names, of_node};
use crate::formats::watch::side_services;
use crate::formats::watch::verdict::Verdict;
use crate::result::StoredRun;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::run::lanes::node_name;
use crate::text::capitalised;
use firedrill_checkers::linear::{self, CoreOperation};
use firedrill_checkers::measure::Linearizability;
use firedrill_checkers::measure::transactions::{Anomaly, Participant};
use firedrill_checkers::record::{Fact, Records, SimTime};

pub(super) fn of(run: &StoredRun, verdict: &Verdict, names: &mut Names) -> Vec<Finding> {
    let anomalies = run.measurement.transactions.iter().flat_map(|it| &it.anomalies);
    let mut all = Vec::from_iter(anomalies.filter(|it| it.breaks_promise).map(|it| anomaly(run, it)));
    if all.is_empty() && verdict.symptoms.contains(&Symptom::Inconsistency) {
        all.extend(contradiction(run));
    }
    let has_proof = !all.is_empty();
    all.extend(changed_services(run, names));
    // The findings above say more than the clues of these kinds.
    let is_new = |it: &&Clue| match it.clue_kind() {
        ClueKind::ChangedContainer | ClueKind::StoppedWork => false,
        ClueKind::NotLinearizable => !has_proof,
        kind => !kind.is_anomaly(),
    };
    all.extend(verdict.clues.iter().filter(is_new).map(|it| clue(run, it, names)));
    all
}

fn clue(run: &StoredRun, clue: &Clue, names: &mut Names) -> Finding {
    let row = logged_at(&run.records, clue).map(|at| (Tab::Logs, at));
    let mut blocks = Vec::new();
    if !clue.line.is_empty() {
        blocks.push(Block { lines: vec![(clue.line.clone(), true)], row, ..Block::default() });
    }
    if clue.clue_kind() == ClueKind::FailedProperty {
        let failure = run.measurement.properties().and_then(|it| it.first_failure());
        blocks.extend(failure.and_then(|(_, it)| it.stack.as_ref()).map(|stack| Block {
            lines: stack.below("").trim().lines().map(|line| (line.trim().to_owned(), false)).collect(),
            ..Block::default()
        }));
    }
    let kind = match clue.clue_kind() {
        ClueKind::NotWhole => "Not recovered".to_owned(),
        _ => capitalised(&clue.kind.replace('-', " ")),
    };
    Finding {
        at: time(clue.at_ms),
        node: (!clue.member.is_empty()).then(|| names.add(&clue.member)),
        title: if clue.member.is_empty() { kind } else { format!("{kind} ({})", clue.member) },
        text: format!("{}{}", clue.text, if clue.line.is_empty() { "." } else { ":" }),
        blocks,
        row,
        explains: clue.explains.clone(),
        is_cause: true,
        ..Finding::default()
    }
}

/// Returns the time at which the member logged the quoted line: the first one since the clue began, or else the last one before.
fn logged_at(records: &Records, clue: &Clue) -> Option<SimTime> {
    let quote = Some(clue.line.trim_matches(['\u{2026}', '.', ' '])).filter(|quote| !quote.is_empty())?;
    let mut times = records.observations.iter().filter_map(|seen| {
        let is_quoted = matches!(&seen.fact, Fact::Note(line) if line.contains(quote));
        let is_own = || clue.member.is_empty() || node_name(records, seen.node) == clue.member;
        (is_quoted && is_own()).then_some(seen.instant.at)
    });
    times.clone().find(|at| *at >= time(clue.at_ms)).or_else(|| times.next_back())
}

fn anomaly(run: &StoredRun, anomaly: &Anomaly) -> Finding {
    let block = |(position, it): (usize, &Participant)| Block {
        heading: format!("{} {}", example::name(position), it.part),
        note: example::circumstances(it),
        lines: it.statements.iter().map(|own| (example::statement(own), own.matters)).collect(),
        arrow: example::arrow(anomaly, position).map_or_else(String::new, |arrow| {
            format!("before {} ({}): {}", example::name(arrow.to), arrow.label, arrow.words)
        }),
        row: Some((Tab::Operations, time(it.invoked_ms))),
    };
    let at = anomaly.transactions.first().map_or(SimTime(0), |it| time(it.invoked_ms));
    let mut all = run.records.transactions.iter().flat_map(|it| &it.all);
    Finding {
        at,
        node: all.find(|it| it.invoked.at == at).map(|it| of_node(it.client)),
        title: example::title(anomaly),
        text: capitalised(&anomaly.summary) + ".",
        blocks: anomaly.transactions.iter().enumerate().map(block).collect(),
        row: Some((Tab::Operations, at)),
        explains: vec![Symptom::Inconsistency],
        is_cause: true,
        ..Finding::default()
    }
}

/// Returns the operations that no linearization can order. A measurement does not keep them, so the history is checked again.
fn contradiction(run: &StoredRun) -> Option<Finding> {
    if !matches!(run.measurement.linearizable, Linearizability::Violated { .. }) {
        return None;
    }
    let columns = firedrill_checkers::judge::columns_of_run(&run.records);
    let report = linear::check_columns(&columns, &run.records, &linear::Options::default());
    let (key, evidence) = report.strongest()?;
    let block = |it: &CoreOperation| Block {
        heading: capitalised(&it.part),
        note: it.operation.node.as_ref().map_or_else(String::new, |node| format!("answered by {node}")),
        lines: vec![(it.operation.text.clone(), true)],
        row: it.operation.invoked_ms.map(|ms| (Tab::Operations, time(ms))),
        ..Block::default()
    };
    let at = evidence.core.iter().filter_map(|it| it.operation.invoked_ms).map(time).max()?;
    Some(Finding {
        at,
        title: format!("{} of {}", capitalised(evidence.name), key.key),
        text: capitalised(evidence.summary.trim_end_matches('.')) + ".",
        blocks: evidence.core.iter().map(block).collect(),
        row: Some((Tab::Operations, at)),
        explains: vec![Symptom::Inconsistency],
        is_cause: true,
        ..Finding::default()
    })
}

fn changed_services(run: &StoredRun, names: &mut Names) -> Vec<Finding> {
    let Some(state) = &run.measurement.steady_state else { return Vec::new() };
    let block = |it: &side_services::Changed| Block {
        heading: format!("{}: {}", capitalised(it.trend), it.label),
        note: it.figures.clone(),
        ..Block::default()
    };
    let mut all = Vec::new();
    for container in &state.containers {
        let changes = side_services::changes(run, &container.name);
        let Some(first) = changes.first() else { continue };
        let old_primary = side_services::old_primary(run, &container.name, first.since);
        all.push(Finding {
            at: first.since,
            row: old_primary.as_ref().map(|it| (Tab::Connections, it.connected)),
            node: Some(names.add(&container.name)),
            title: format!("{} leaves its steady state", container.name),
            text: old_primary
                .map_or("These activities differ from those before the fault.".to_owned(), |it| it.sentence),
            blocks: changes.iter().map(block).collect(),
            explains: [Symptom::SideService]
                .into_iter()
                .chain(container.has_stopped_work().then_some(Symptom::Damage))
                .collect(),
            is_cause: true,
            ..Finding::default()
        });
    }
    all
}
