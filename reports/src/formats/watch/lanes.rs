//! Builds the lanes of the chart with their bands. The script adds the operations and the log lines of each lane's name.

use super::names::{Name, Names, checks, of_node};
use super::side_services;
use crate::analysis::cover::seconds;
use crate::result::StoredRun;
use crate::run::entries;
use crate::run::lanes::{self, Absence, label_of, moment, role_word};
use firedrill_checkers::measure::account::{Loss, Service, SplitBrain};
use firedrill_checkers::record::{NodeClass, Records, SimTime};
use serde::Serialize;
use std::collections::BTreeMap;

/// Faults that overlap are spread over at most this many lanes.
const FAULT_LANES_MAX: usize = 3;
/// The node from which Firedrill sends its own commands has a lane only if something happens to it.
const OPERATOR: &str = "operator";

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Group {
    Faults,
    Checks,
    Members,
    Clients,
    Services,
}

#[derive(Serialize)]
pub(super) struct Lane {
    group: Group,
    label: String,
    name: Option<Name>,
    /// Whether the lane shows one activity of the service above it.
    is_detail: bool,
    /// Later bands are drawn over earlier ones.
    bands: Vec<Band>,
}

/// A period with its beginning, its end, its look in `script/paint.js`, and its label.
type Band = (SimTime, SimTime, &'static str, String);

fn lane(group: Group, label: &str, name: Option<Name>, bands: Vec<Band>) -> Lane {
    Lane { group, label: label.to_owned(), name, is_detail: false, bands }
}

pub(super) fn of(run: &StoredRun, names: &mut Names) -> Vec<Lane> {
    let records = &run.records;
    let nodes = lanes::lanes(records);
    let mut all = faults(records);
    all.extend(account(run));
    for (position, check) in checks(records).iter().enumerate() {
        let name = names.of_check(records, position);
        let slow = check.attempts.iter().filter(|it| it.is_late && it.error.is_none());
        let waits = slow.map(|it| (it.began, it.ended, "degraded", "waits for an answer".to_owned()));
        all.push(lane(Group::Checks, &names.all[name], Some(name), waits.collect()));
    }
    all.extend(recovery_check(run));
    let of_node =
        |group, node: &lanes::Lane| lane(group, &node.name, Some(of_node(node.node)), bands(run, node));
    let is_member = |node: &&lanes::Lane| matches!(node.class, NodeClass::Data | NodeClass::Arbiter);
    all.extend(nodes.lanes.iter().filter(is_member).map(|node| of_node(Group::Members, node)));
    if !nodes.conflicts.is_empty() {
        let account = &run.measurement.account;
        let bands = nodes.conflicts.iter().map(|it| {
            let overlaps = |own: &SplitBrain| moment(own.start_ms) < it.until && it.from < moment(own.end_ms);
            let is_unused = run.measurement.split_brain.is_harmless()
                || !account.split_brains.is_empty() && !account.split_brains.iter().any(overlaps);
            match is_unused {
                true => (it.from, it.until, "degraded", "two primaries, of which one is unused".to_owned()),
                false => (it.from, it.until, "problem", "two primaries accept writes".to_owned()),
            }
        });
        all.push(lane(Group::Members, "split-brain", None, bands.collect()));
    }
    all.extend(
        nodes.lanes.iter().filter(|it| it.class.is_client()).map(|node| of_node(Group::Clients, node)),
    );
    for node in nodes.lanes.iter().filter(|it| it.class == NodeClass::Service) {
        if node.name != OPERATOR || !node.absences.is_empty() {
            all.push(of_node(Group::Services, node));
            all.extend(side_services::changes(run, &node.name).iter().map(|it| change(it, records.end)));
        }
    }
    all
}

fn faults(records: &Records) -> Vec<Lane> {
    let mut all = Vec::new();
    for fault in &records.journal.faults {
        let is_free = |it: &Lane| it.bands.last().is_none_or(|(_, until, ..)| *until < fault.began.at);
        let position = all.iter().position(is_free).unwrap_or(all.len().min(FAULT_LANES_MAX - 1));
        if position == all.len() {
            all.push(lane(Group::Faults, if position == 0 { "faults" } else { "" }, None, Vec::new()));
        }
        let until = fault.healed.map_or(records.end, |healed| healed.at);
        all[position].bands.push((fault.began.at, until, "fault", label_of(fault)));
    }
    all
}

/// Returns a lane for the outages of each service, one for their phases, and one for the losses.
fn account(run: &StoredRun) -> Vec<Lane> {
    let account = &run.measurement.account;
    let mut outages = BTreeMap::<_, Vec<Band>>::new();
    let mut phases = Vec::new();
    for outage in &account.outages {
        let label = match &outage.service {
            Service::Shard(_) => "outages".to_owned(),
            Service::Check(name) => format!("outages of {name}"),
        };
        let words = entries::outage(outage, run.records.topology.shards, seconds);
        outages.entry(label).or_default().push((
            moment(outage.start_ms),
            moment(outage.end_ms),
            "problem",
            words,
        ));
        let mut from = outage.start_ms;
        for (name, length) in entries::named_phases(outage.phases, outage.elapsed_ms()) {
            phases.push((
                moment(from),
                moment(from + length),
                "phase",
                format!("{name} {}", seconds(length)),
            ));
            from += length;
        }
    }
    let loss = |it: &Loss| (moment(it.start_ms), moment(it.end_ms), "losing", entries::loss(it, seconds));
    let others =
        [("phases".to_owned(), phases), ("losses".to_owned(), account.losses.iter().map(loss).collect())];
    let all = outages.into_iter().chain(others).filter(|(_, bands)| !bands.is_empty());
    all.map(|(label, bands)| lane(Group::Checks, &label, None, bands)).collect()
}

fn recovery_check(run: &StoredRun) -> Option<Lane> {
    let records = &run.records;
    let mut bands = vec![(SimTime(0), records.end, "healthy", "members are healthy".to_owned())];
    let checks = records.roll_calls.as_ref()?;
    if let Some(problem) = checks.at_start.first() {
        bands = vec![(SimTime(0), records.end, "degraded", format!("not healthy: {}", problem.what))];
    }
    for (from, until) in &checks.spells {
        bands.push(match (until, checks.at_end.iter().flatten().next()) {
            (None, Some(problem)) => {
                (*from, records.end, "problem", format!("not recovered: {}", problem.what))
            }
            _ => (*from, until.unwrap_or(records.end), "degraded", "not fully recovered".to_owned()),
        });
    }
    // Only the end shows that the final reads differ, or that a member has died after the last recovery.
    let recovered = checks.spells.last().map_or(Some(SimTime(0)), |(_, until)| *until);
    let problem = run.measurement.whole.as_ref().and_then(|it| it.flaws.first());
    if let Some((from, problem)) = recovered.zip(problem) {
        bands.push((from, records.end, "problem", format!("found at the end: {}", problem.what)));
    }
    Some(lane(Group::Checks, "recovery check", None, bands))
}

fn bands(run: &StoredRun, node: &lanes::Lane) -> Vec<Band> {
    let records = &run.records;
    let mut bands = Vec::new();
    if !node.class.is_client() {
        bands.push((SimTime(0), records.end, "running", String::new()));
    }
    for role in &node.roles {
        bands.push((role.from, role.until, role_word(role.what), role_word(role.what).to_owned()));
    }
    let activity = side_services::activity(run, &node.name);
    bands.extend(activity.into_iter().map(|(from, until)| (from, until, "activity", String::new())));
    for application in records.programs.iter().flat_map(|it| &it.application) {
        let states = application.findings.iter().chain(&application.stalls).chain(&application.open_stalls);
        let own = states.filter(|it| it.member == node.name && it.from < it.until);
        bands.extend(own.map(|it| (it.from, it.until, "problem", it.text.clone())));
    }
    for absence in &node.absences {
        let word = match absence.what {
            Absence::Down => "down",
            Absence::Paused => "paused",
            Absence::Cut => "partitioned",
        };
        bands.push((absence.from, absence.until, word, word.to_owned()));
    }
    if node.absences.iter().all(|it| it.what != Absence::Cut) {
        let cuts = records.cut_clients.iter().filter(|it| it.client == node.node);
        bands.extend(cuts.map(|it| (it.from, it.until, "partitioned", "partitioned".to_owned())));
    }
    bands
}

fn change(it: &side_services::Changed, end: SimTime) -> Lane {
    let mut bands = vec![(it.since, end, "problem", format!("{}: {}", it.trend, it.label))];
    bands.extend(it.periods.iter().map(|(from, until)| (*from, *until, "activity", String::new())));
    Lane { is_detail: true, ..lane(Group::Services, &it.label, None, bands) }
}
