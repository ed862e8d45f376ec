//! Lists the first faults, failovers, crashes and symptoms of a run.

use super::finding::{Block, Finding, Look, Tab, time};
use crate::analysis::cover::seconds;
use crate::formats::watch::names::{Names, checks, of_node};
use crate::result::StoredRun;
use crate::result::cause::Symptom;
use crate::run::entries;
use crate::run::lanes::{judged_outage, label_of, node_name, outage_fault, outage_length};
use crate::text::{capitalised, ms, plural};
use firedrill_checkers::record::{Fact, Operation, Records, Role, SimTime};
use std::collections::BTreeMap;

/// The events have the further faults and failovers.
const OF_A_KIND_MAX: usize = 3;

pub(super) fn of(run: &StoredRun, names: &mut Names) -> Vec<Finding> {
    let records = &run.records;
    let mut all = faults(run);
    all.extend(new_primaries(records));
    all.extend(failed_check(records, names).or_else(|| slowest_check(records, names)));
    all.extend(outage(run));
    all.extend(crash(records, names));
    all
}

pub(super) fn split_brain(run: &StoredRun) -> Option<Finding> {
    if run.measurement.split_brain.is_harmless() {
        return None;
    }
    run.measurement.split_brain.intervals.first().map(|it| Finding {
        at: time(it.from_ms),
        title: "Split-brain begins".to_owned(),
        text: format!("Two primaries are writable for {}.", ms(it.until_ms - it.from_ms)),
        explains: vec![Symptom::SplitBrain],
        ..Finding::default()
    })
}

/// Returns the first faults, and those that came before the worst outage and the worst loss.
fn faults(run: &StoredRun) -> Vec<Finding> {
    let decisive = [
        judged_outage(&run.measurement).and_then(|outage| outage.fault),
        run.measurement.account.worst_loss().and_then(|loss| loss.fault),
    ];
    let mut all = Vec::new();
    for (position, fault) in run.records.journal.faults.iter().enumerate() {
        if position >= OF_A_KIND_MAX && !decisive.contains(&Some(position as u32)) {
            continue;
        }
        let label = label_of(fault);
        let node = fault.targets.first().copied().map(of_node);
        let length = fault.healed.map(|healed| healed.at.as_ms() - fault.began.at.as_ms());
        let text = match length {
            _ if fault.effects == 0 => "It had no effect.".to_owned(),
            Some(length) if length > 1.0 => {
                format!("Firedrill injected it here, and ended it after {}.", ms(length))
            }
            Some(_) => "Firedrill injected it here.".to_owned(),
            None => "Firedrill injected it here, and it lasted until the end.".to_owned(),
        };
        let title = format!("{}: {label}", if fault.planned { "Action" } else { "Fault" });
        all.push(Finding { at: fault.began.at, look: Look::Fault, node, title, text, ..Finding::default() });
        if let Some(healed) = fault.healed.filter(|it| it.at.0 > fault.began.at.0 + 1_000_000) {
            let title = format!("Healed: {label}");
            all.push(Finding { at: healed.at, look: Look::Step, node, title, ..Finding::default() });
        }
    }
    all
}

fn new_primaries(records: &Records) -> Vec<Finding> {
    let mut roles = BTreeMap::new();
    let first_fault = records.journal.faults.first().map_or(SimTime(0), |it| it.began.at);
    let promotions = records.observations.iter().filter(|seen| {
        let Fact::Role(role) = seen.fact else { return false };
        let before = roles.insert((seen.node, seen.shard.0), role);
        role == Role::Primary && before.is_some_and(|it| it != role) && seen.instant.at >= first_fault
    });
    Vec::from_iter(promotions.take(OF_A_KIND_MAX).map(|seen| Finding {
        at: seen.instant.at,
        look: Look::Step,
        node: Some(of_node(seen.node)),
        title: format!("{} becomes primary", node_name(records, seen.node)),
        explains: vec![Symptom::Failover],
        ..Finding::default()
    }))
}

fn failed_check(records: &Records, names: &mut Names) -> Option<Finding> {
    let attempts =
        checks(records).iter().enumerate().flat_map(|(at, it)| it.attempts.iter().map(move |own| (at, own)));
    let (position, first) = attempts.filter(|(_, it)| it.error.is_some()).min_by_key(|(_, it)| it.began)?;
    let check = &checks(records)[position];
    let failed = check.attempts.iter().filter(|it| it.error.is_some()).count();
    Some(Finding {
        at: first.began,
        node: Some(names.of_check(records, position)),
        title: format!("The check of {} begins to fail", check.service),
        text: format!(
            "{failed} of its {} failed. The first error was:",
            plural(check.attempts.len() as u64, "attempt")
        ),
        blocks: vec![Block { lines: vec![(first.error.clone()?, true)], ..Block::default() }],
        row: Some((Tab::Operations, first.began)),
        explains: vec![Symptom::Application],
        ..Finding::default()
    })
}

fn slowest_check(records: &Records, names: &mut Names) -> Option<Finding> {
    let attempts =
        checks(records).iter().enumerate().flat_map(|(at, it)| it.attempts.iter().map(move |own| (at, own)));
    let late = attempts.filter(|(_, it)| it.is_late);
    let (position, slowest) = late.max_by_key(|(_, it)| it.ended.0.saturating_sub(it.began.0))?;
    Some(Finding {
        at: slowest.began,
        node: Some(names.of_check(records, position)),
        title: format!("The check of {} waits for an answer", checks(records)[position].service),
        text: format!("This attempt succeeded after {}.", ms(slowest.ended.as_ms() - slowest.began.as_ms())),
        row: Some((Tab::Operations, slowest.began)),
        explains: vec![Symptom::Application],
        ..Finding::default()
    })
}

fn outage(run: &StoredRun) -> Option<Finding> {
    let length = outage_length(&run.measurement).filter(|span| span.ms > 0.0)?;
    let from = outage_fault(&run.records, Some(&run.measurement))?;
    let until = SimTime(from.0 + time(length.ms).0);
    let mut probes = run.records.history.operations.iter().filter(|operation| operation.purpose.is_probe());
    let first =
        probes.find(|it| it.is_write() && !it.outcome.is_ok() && (from..until).contains(&it.invoked.at))?;
    let bound = if length.censored { "at least " } else { "" };
    Some(Finding {
        at: first.invoked.at,
        node: Some(of_node(first.client)),
        title: "Writes begin to fail".to_owned(),
        text: format!("This is the first failed probe of an outage of {bound}{}.", ms(length.ms)),
        row: Some((Tab::Operations, first.invoked.at)),
        explains: vec![Symptom::Outage],
        ..Finding::default()
    })
}

fn crash(records: &Records, names: &mut Names) -> Option<Finding> {
    let crash = records.programs.as_ref()?.crashes.first()?;
    let lines = crash.last_lines.iter().map(|line| (line.clone(), false)).collect();
    Some(Finding {
        at: crash.at,
        node: Some(names.add(&crash.node)),
        title: format!("{} exits with {}", crash.node, crash.how.trim_start_matches("exit ")),
        text: "This is the first process that exited without being killed.".to_owned(),
        blocks: vec![Block { heading: "Its last lines".to_owned(), lines, ..Block::default() }],
        explains: vec![Symptom::Redundancy],
        ..Finding::default()
    })
}

/// Returns the event that has erased the writes of the worst loss. Its row is the first of them.
pub(super) fn erasure(run: &StoredRun, lost: &[&Operation], names: &mut Names) -> Option<Finding> {
    let loss = run.measurement.account.worst_loss()?;
    let event = loss.erased_by.as_ref()?;
    let first = lost.iter().find(|it| it.completed.is_some_and(|end| end.at == time(loss.first_write_ms)));
    Some(Finding {
        at: time(event.at_ms),
        node: Some(names.add(&event.node)),
        title: format!("{} serves without {}", event.node, plural(loss.writes, "acknowledged write")),
        text: capitalised(&entries::loss(loss, seconds)) + ".",
        row: first.map(|it| (Tab::Operations, it.invoked.at)),
        explains: vec![Symptom::Loss],
        ..Finding::default()
    })
}

/// Returns the first lost commit, unless a lost write comes before it.
pub(super) fn first_lost_commit(run: &StoredRun, lost_writes: &[&Operation]) -> Option<Finding> {
    let lost = firedrill_checkers::judge::lost_commits(&run.records);
    let first = lost.iter().min_by_key(|it| it.invoked)?;
    lost_writes.iter().all(|write| write.invoked > first.invoked).then(|| Finding {
        at: first.invoked.at,
        node: Some(of_node(first.client)),
        title: "First lost commit".to_owned(),
        text: format!(
            "The final state lacks this transaction. In all, it lacks {}.",
            plural(lost.len() as u64, "commit")
        ),
        row: Some((Tab::Operations, first.invoked.at)),
        ..Finding::default()
    })
}

pub(super) fn first_lost_write(run: &StoredRun, lost: &[&Operation]) -> Option<Finding> {
    let first = lost.iter().min_by_key(|it| it.invoked)?;
    let last = lost.iter().filter_map(|it| it.completed).max()?;
    let name = |node| node_name(&run.records, node);
    let server = first.answered_by.map_or("The database".to_owned(), name);
    let mut text =
        format!("{server} acknowledged this write of {}, but the final state lacks it.", name(first.client));
    if lost.len() > 1 {
        let all = plural(lost.len() as u64, "write");
        text += &format!(" In all, it lacks {all}, up to {:.3} s.", last.at.as_ms() / 1e3);
    }
    Some(Finding {
        at: first.invoked.at,
        node: Some(of_node(first.answered_by.unwrap_or(first.client))),
        title: "First lost write".to_owned(),
        text,
        row: Some((Tab::Operations, first.invoked.at)),
        explains: vec![Symptom::Loss],
        ..Finding::default()
    })
}
