//! Finds when a watched container was active, and since when each of its lasting changes has held.

use crate::result::StoredRun;
use crate::run::lanes::{lanes, node_name};
use firedrill_checkers::measure::steady_state::{Change, Peer, Signal};
use firedrill_checkers::record::behaviour::{Series, tick_length};
use firedrill_checkers::record::{NodeClass, Role, SimTime};
use std::collections::BTreeSet;

/// A container gets lanes for at most this many changes.
const CHANGES_MAX: usize = 4;

type Period = (SimTime, SimTime);

/// An activity that has stopped, is new, or has another rate.
pub(super) struct Changed {
    /// The activity in words that follow the container's name.
    pub label: String,
    pub trend: &'static str,
    /// The figures before the fault and at the end, as a sentence without its full stop.
    pub figures: String,
    pub since: SimTime,
    pub periods: Vec<Period>,
}

fn series<'a>(run: &'a StoredRun, container: &'a str) -> impl Iterator<Item = &'a Series> {
    let all = run.records.programs.iter().flat_map(|it| &it.behaviour).flat_map(|it| &it.series);
    all.filter(move |it| it.container == container)
}

fn periods<'a>(run: &StoredRun, series: impl Iterator<Item = &'a Series>) -> Vec<Period> {
    let Some(state) = &run.measurement.steady_state else { return Vec::new() };
    let length = tick_length((state.watched_ms * 1e3) as u64);
    let ticks = BTreeSet::from_iter(series.flat_map(|it| &it.ticks).map(|tick| u64::from(tick.at)));
    let ticks = Vec::from_iter(ticks);
    let period = |own: &[u64]| (SimTime(own[0] * length), SimTime((own[own.len() - 1] + 1) * length));
    ticks.chunk_by(|a, b| a + 1 == *b).map(period).collect()
}

pub(super) fn activity(run: &StoredRun, container: &str) -> Vec<Period> {
    periods(run, series(run, container))
}

/// Returns the changes that the user has not accepted, with the most telling one first.
pub(super) fn changes(run: &StoredRun, container: &str) -> Vec<Changed> {
    let fault = run.records.journal.faults.first().map_or(SimTime(0), |it| it.began.at);
    let changed = |change: &Change| {
        let periods = periods(run, series(run, container).filter(|it| shows(it, change)));
        let (trend, since) = match (change.before, change.after) {
            (0, _) => ("new", periods.iter().map(|it| it.0).find(|from| *from >= fault)),
            (_, 0) => ("stopped", periods.last().map(|it| it.1)),
            (before, after) => (if after > before { "more often" } else { "less often" }, None),
        };
        let unit = if change.counts_bytes { "bytes" } else { "times" };
        let figures = format!("{} {unit} before the fault, {} at the end", change.before, change.after);
        Changed { label: label(change), trend, figures, since: since.unwrap_or(fault).max(fault), periods }
    };
    let all = run.measurement.steady_state.iter().flat_map(|it| &it.containers);
    all.filter(|it| it.name == container)
        .flat_map(|it| it.open_changes())
        .take(CHANGES_MAX)
        .map(changed)
        .collect()
}

/// The evidence that a container has not followed a failover.
pub(super) struct OldPrimary {
    pub sentence: String,
    /// The beginning of its first connection to that node which was open since the change.
    pub connected: SimTime,
}

/// Returns the former primary that has got all connections of a container to the data nodes since a moment.
pub(super) fn old_primary(run: &StoredRun, container: &str, since: SimTime) -> Option<OldPrimary> {
    let records = &run.records;
    let fault = records.journal.faults.first()?.began.at;
    let nodes = lanes(records).lanes;
    let data_node = |node| nodes.iter().find(|lane| Some(lane.node) == node && lane.class == NodeClass::Data);
    // A full record may lack a later connection to the new primary.
    let connections = records.programs.as_ref()?.connections.as_ref().filter(|it| it.left_out == 0)?;
    let own = Vec::from_iter(connections.all.iter().filter(|it| {
        let is_open = it.opened.is_some() && it.client_end.is_none_or(|(at, _)| at >= since);
        is_open && data_node(it.server).is_some() && node_name(records, it.client) == container
    }));
    let first = own.first()?;
    let server = data_node(first.server)?;
    let has_led =
        server.roles.iter().any(|it| it.what == Role::Primary && (it.from..=it.until).contains(&fault));
    let demoted = server.roles.last().filter(|it| it.what == Role::Replica)?.from;
    let has_stayed = own.iter().any(|it| it.client_end.is_none_or(|(at, _)| at > demoted));
    (has_led && has_stayed && own.iter().all(|it| it.server == first.server)).then(|| OldPrimary {
        sentence: format!(
            "{container} still connects only to {}, which was the primary before the fault and has been a replica since {:.1} s.",
            server.name,
            demoted.as_ms() / 1e3
        ),
        connected: first.began.unwrap_or_default(),
    })
}

fn shows(series: &Series, change: &Change) -> bool {
    // The comparison takes all data nodes and their proxies for one peer, unless the role has changed.
    let is_signal = match (&change.signal, &series.signal) {
        (Signal::Sent(Peer::Database), Signal::Sent(peer))
        | (Signal::Received(Peer::Database), Signal::Received(peer)) => *peer != Peer::Arbiter,
        (wanted, own) => wanted == own,
    };
    is_signal && (change.example.is_empty() || change.example == series.pattern.example)
}

fn label(change: &Change) -> String {
    let name = |peer: &Peer| match peer {
        Peer::Primary => "the primary".to_owned(),
        Peer::Replica => "a replica".to_owned(),
        Peer::Arbiter => "an arbiter".to_owned(),
        Peer::Container(name) => name.clone(),
        _ => "the database".to_owned(),
    };
    let example = match change.example.as_str() {
        "" => String::new(),
        text => format!(" \u{201c}{text}\u{201d}"),
    };
    match &change.signal {
        Signal::Sent(to) => format!("sends{example} to {}", name(to)),
        Signal::Received(from) => format!("receives{example} from {}", name(from)),
        Signal::Exit => format!("a process exits{example}"),
        Signal::File => format!("writes a file{example}"),
        _ => format!("logs{example}"),
    }
}
