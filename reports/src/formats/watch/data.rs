//! Gathers all that the page's script shows.

use super::findings::{self, Finding};
use super::lanes::{self, Lane};
use super::names::Names;
use super::packing::embedded;
use super::rows;
use super::table::{Focus, Table};
use super::verdict::Verdict;
use crate::result::StoredRun;
use firedrill_checkers::meter::{MeterOptions, lost_writes};
use firedrill_checkers::record::{Records, SimTime};
use serde::Serialize;

/// The shares of the tabs, in bytes. With the script and the lanes, a page stays below 5 MB.
const OPERATIONS_MAX: usize = 2_600_000;
const LOGS_MAX: usize = 1_000_000;
const CONNECTIONS_MAX: usize = 400_000;
const EVENTS_MAX: usize = 200_000;
const MESSAGES_MAX: usize = 400_000;

/// All times are in microseconds.
#[derive(Serialize)]
struct Data<'a> {
    end: SimTime,
    replay: &'a str,
    /// Whether `replay` can look into the nodes, which needs real programs in virtual time.
    can_inspect: bool,
    names: Vec<String>,
    lanes: Vec<Lane>,
    findings: Vec<Finding>,
    /// The position of the finding at which the page opens.
    decisive: Option<usize>,
    operations: Table,
    logs: Table,
    connections: Table,
    events: Table,
    messages: Table,
    connections_note: String,
}

/// Returns the run for the script, safe inside a script element.
pub(super) fn json(run: &StoredRun, verdict: &Verdict) -> String {
    let records = &run.records;
    let mut names = Names::of(records);
    let options = MeterOptions::default();
    let lost = lost_writes(records, &options).unwrap_or_default();
    let (findings, decisive) = findings::of(run, verdict, &lost, &mut names);
    let focus = Focus {
        decisive: decisive.map_or(SimTime(0), |position| findings[position].at),
        pinned: findings.iter().flat_map(Finding::moments).collect(),
    };
    embedded(&Data {
        end: records.end,
        replay: &run.replay,
        can_inspect: records.programs.as_ref().is_some_and(|it| it.engine.is_empty()),
        lanes: lanes::of(run, &mut names),
        operations: Table::of(rows::operations(run, &lost, &mut names), &focus, OPERATIONS_MAX),
        logs: Table::of(rows::logs(records), &focus, LOGS_MAX),
        connections: Table::of(rows::connections(records), &focus, CONNECTIONS_MAX),
        events: Table::of(rows::events(run, &findings), &focus, EVENTS_MAX),
        messages: Table::of(rows::messages(records), &focus, MESSAGES_MAX),
        connections_note: connections_note(records),
        findings,
        decisive,
        names: names.all,
    })
}

fn connections_note(records: &Records) -> String {
    let only_faults = "so this tab has only the faults of the network.";
    match records.programs.as_ref().map(|it| it.connections.as_ref().map(|all| all.left_out)) {
        None => format!("Only real programs in virtual time have recorded connections, {only_faults}"),
        Some(None) => format!("This run was recorded without its connections, {only_faults}"),
        Some(Some(0)) => String::new(),
        Some(Some(more)) => {
            format!("The last {more} connections were not recorded. `replay --pcap` has them.")
        }
    }
}
