//! Lists the beginnings and the ends of connections, among the faults of the network.

use crate::formats::watch::names::of_node;
use crate::formats::watch::table::{Row, Tone};
use crate::run::lanes::{label_of, node_name};
use firedrill_checkers::record::connections::{Connection, End};
use firedrill_checkers::record::{FaultKind, Records, SimTime};

/// A side that closes within this time after its peer has only answered, and gets no row.
const PROMPTLY: u64 = 1_000_000;

pub fn connections(records: &Records) -> Vec<Row> {
    let mut rows = faults(records);
    for it in records.programs.iter().flat_map(|it| &it.connections).flat_map(|it| &it.all) {
        let own = [beginning(it)].into_iter().chain(ends(records, it));
        rows.extend(own.map(|row| Row { from: Some(of_node(it.client)), to: it.server.map(of_node), ..row }));
    }
    rows
}

fn faults(records: &Records) -> Vec<Row> {
    let mut rows = Vec::new();
    for fault in &records.journal.faults {
        let (what, healed) = match FaultKind::from_name(&fault.kind) {
            FaultKind::Cut => ("partition", Some("partition healed")),
            FaultKind::Slow => ("slow link", Some("slow link healed")),
            FaultKind::Dns => ("DNS fault", Some("DNS fault healed")),
            FaultKind::Idle => ("idle timeout", Some("idle timeout removed")),
            FaultKind::Reset => ("injected resets", None),
            _ => continue,
        };
        let row = |at, what: &str| Row {
            at,
            tone: Tone::Fault,
            what: what.to_owned(),
            result: label_of(fault),
            ..Row::default()
        };
        let until = fault.healed.map(|healed| healed.at);
        rows.push(Row { until, ..row(fault.began.at, what) });
        rows.extend(until.zip(healed).map(|(at, what)| row(at, what)));
    }
    rows
}

/// The script takes the rows with the tone `Ok` for the times in which the client held a connection.
fn beginning(it: &Connection) -> Row {
    let (tone, what) = match (it.opened, it.client_end) {
        (Some(_), _) if it.began.is_none() => (Tone::Ok, "open before the load"),
        (Some(_), _) => (Tone::Ok, "opened"),
        (None, Some((_, End::Refused))) => (Tone::Failed, "refused"),
        (None, Some((_, End::Reset))) => (Tone::Failed, "reset while connecting"),
        (None, Some((_, End::Unreachable))) => (Tone::Failed, "unreachable"),
        (None, Some((_, End::TimedOut))) => (Tone::Failed, "connect timed out"),
        (None, Some(_)) => (Tone::Unsure, "no answer, given up"),
        (None, None) => (Tone::Unsure, "no answer"),
    };
    Row {
        at: it.began.unwrap_or_default(),
        until: it.client_end.map(|(at, _)| at),
        tone,
        what: what.to_owned(),
        result: it.address.to_string(),
        ..Row::default()
    }
}

fn ends(records: &Records, it: &Connection) -> Vec<Row> {
    if it.opened.is_none() {
        return Vec::new();
    }
    let client = node_name(records, it.client);
    let server = it.server.map_or("the server".to_owned(), |node| node_name(records, node));
    let mut sides = [(&client, it.client_end), (&server, it.server_end)];
    let order = |end: Option<(SimTime, End)>| end.map_or(u64::MAX, |(at, _)| at.0);
    if order(it.server_end) < order(it.client_end) {
        sides.reverse();
    }
    let [(first, Some((at, how))), (second, later)] = sides else { return Vec::new() };
    let address = it.address;
    let held = later.map_or(records.end, |(until, _)| until).0.saturating_sub(at.0);
    let result = match later {
        _ if held <= PROMPTLY => address.to_string(),
        Some((until, _)) => {
            format!("{address}; {second} kept its end open until {:.3} s", until.as_ms() / 1e3)
        }
        // The server's side was already gone when the recording began.
        None if it.began.is_none() && it.server.is_none() => address.to_string(),
        None => format!("{address}; {second} never closed its end"),
    };
    let mut rows = vec![Row { result, ..end(at, how, first) }];
    if let Some((at, how)) = later.filter(|(_, how)| held > PROMPTLY || *how == End::TimedOut) {
        rows.push(Row { result: address.to_string(), ..end(at, how, second) });
    }
    rows
}

fn end(at: SimTime, how: End, side: &str) -> Row {
    let (tone, what) = match how {
        End::Closed => (Tone::Plain, format!("closed by {side}")),
        End::Aborted => (Tone::Unsure, format!("reset by {side}")),
        End::Reset | End::Refused => (Tone::Failed, format!("reset at {side}")),
        End::TimedOut | End::Unreachable => (Tone::Failed, format!("timed out at {side}")),
        End::PowerLost => (Tone::Failed, format!("{side} lost power")),
    };
    Row { at, tone, what, ..Row::default() }
}
