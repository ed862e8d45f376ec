//! Measures whether the deployment had fully recovered at the end, and how long that took.

use super::index::Run;
use super::ms;
use crate::measure::{Span, Whole};
use crate::record::roll_calls::{Flaw, RollCalls};
use crate::record::{FaultKind, Life, NodeClass, NodeIndex, Purpose, Records, SimTime};

/// An operator's command with one of these words may be meant to end a server.
const ENDING_WORDS: [&str; 9] =
    ["shutdown", "stop", "kill", "crash", "segfault", "scale", "remove", "forget", "decommission"];

/// Returns `None` for a run without recovery checks. `disagreement` describes how the final reads differ.
pub(super) fn measure(run: &Run, disagreement: Option<&String>) -> Option<Whole> {
    let checks = run.records.roll_calls.as_ref()?;
    let mut problems = checks.at_end.clone().unwrap_or_default();
    if problems.is_empty() && checks.compares_copies {
        problems.extend(disagreement.map(|what| Flaw::new("", what.clone())));
    }
    let holds = (checks.at_end.is_some() || !problems.is_empty()).then_some(problems.is_empty());
    let length = |(at, (from, until)): (usize, &(SimTime, Option<SimTime>))| {
        // A recovery from the last fault counts only if the deployment was still healthy at the end.
        let is_confirmed = at + 1 < checks.spells.len() || holds == Some(true);
        let until = if is_confirmed { *until } else { None };
        (until.is_none(), until.unwrap_or(run.records.end).0.saturating_sub(from.0))
    };
    let lengths = || checks.spells.iter().enumerate().map(length);
    let censored = lengths().any(|(is_open, _)| is_open);
    let after = lengths().map(|(_, micros)| micros).max().map(|micros| Span { ms: ms(micros), censored });
    let watched = if holds == Some(true) { time_watched(run.records, checks) } else { None };
    let witnessed = run.records.programs.as_ref().and_then(|programs| programs.witnessed.as_ref());
    let grown = witnessed.map(|seen| seen.grown.clone()).unwrap_or_default();
    Some(Whole { holds, after, watched, flaws: problems, flaws_at_start: checks.at_start.clone(), grown })
}

/// Returns the time from the last recovery to the last probe.
fn time_watched(records: &Records, checks: &RollCalls) -> Option<Span> {
    let recovered = checks.spells.last()?.1?;
    let last_probe = records.history.operations.iter().rfind(|it| it.purpose == Purpose::Probe)?;
    Some(Span { ms: ms(last_probe.invoked.at.0.saturating_sub(recovered.0)), censored: false })
}

/// Returns a data node that has stopped by the end, although neither a fault nor an operator keeps it down.
pub(super) fn missing_data_node(records: &Records) -> Option<&str> {
    let is_missing = |node: NodeIndex| {
        let mut lives = records.journal.life.iter().filter(|event| event.node == node);
        let last =
            lives.rfind(|it| matches!(it.life, Life::Up | Life::Exited | Life::Killed | Life::HostLost));
        last.is_some_and(|last| last.life != Life::Up && !is_meant_to_be_down(records, node, last.instant.at))
    };
    let nodes = (0..).zip(&records.topology.nodes);
    let mut data = nodes.filter(|(_, node)| node.class == NodeClass::Data);
    data.find(|(at, _)| is_missing(NodeIndex(*at))).map(|(_, node)| node.name.as_str())
}

fn is_meant_to_be_down(records: &Records, node: NodeIndex, since: SimTime) -> bool {
    let mut faults = records.journal.faults.iter().filter(|fault| fault.began.at <= since);
    faults.any(|fault| match fault.fault_kind() {
        // A command may end any node, and not only the one that gets it.
        FaultKind::Command => ENDING_WORDS.iter().any(|word| fault.label.to_lowercase().contains(word)),
        _ => fault.targets.contains(&node) && fault.healed.is_none(),
    })
}
