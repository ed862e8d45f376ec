//! Exports stored runs as a Chrome trace, which Perfetto (ui.perfetto.dev) shows as a zoomable timeline.
//!
//! Each run is a process and each node is a thread. Simulated microseconds are trace microseconds. Roles are
//! slices of their thread, and so are the operations of a client that has only one open at a time. Slices of
//! one thread must nest, so things that may overlap (downtime, faults and probes) are asynchronous slices.
//! Perfetto shows those on tracks of the process and ignores their thread, so their names include the node.
//! Steps of a failover and violations are instant events, and recorded messages are flows.

use crate::Report;
use crate::result::{Campaign, StoredRun};
use crate::run::lanes::{Lane, Lanes, Seen, lanes, mark_word, node_name, role_word, seen};
use firedrill_checkers::record::{Operation, Records};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io;

/// The thread that shows the faults of a run, above its nodes.
const FAULT_THREAD: u32 = 0;

/// The trace of every stored run.
pub struct Trace;

impl Report for Trace {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let mut writer = Writer { out, first: true, last_id: 0 };
        writer.out.write_all(b"{\"displayTimeUnit\":\"ms\",\"traceEvents\":[\n")?;
        let runs =
            campaign.scenarios.iter().flat_map(|s| s.stored.iter().map(|run| (s.summary.name.as_str(), run)));
        for (process, (scenario, run)) in (1_u32..).zip(runs) {
            if let Some(run) = campaign.recorded(scenario, run) {
                write_run(process, scenario, &run, &mut writer)?;
            }
        }
        writer.out.write_all(b"\n]}\n")
    }
}

struct Writer<'a> {
    out: &'a mut dyn io::Write,
    first: bool,
    /// Number of the last asynchronous slice or flow: each needs its own.
    last_id: u64,
}

impl Writer<'_> {
    fn event(&mut self, event: Value) -> io::Result<()> {
        if !std::mem::replace(&mut self.first, false) {
            self.out.write_all(b",\n")?;
        }
        serde_json::to_writer(&mut *self.out, &event)?;
        Ok(())
    }

    fn name(&mut self, what: &str, process: u32, thread: u32, name: &str) -> io::Result<()> {
        self.event(json!({"ph": "M", "name": what, "pid": process, "tid": thread, "args": {"name": name}}))
    }

    fn slice(&mut self, at: (u32, u32), kind: &str, name: &str, from: u64, until: u64) -> io::Result<()> {
        let duration = until.saturating_sub(from);
        self.event(json!({
            "ph": "X", "cat": kind, "name": name, "pid": at.0, "tid": at.1, "ts": from, "dur": duration
        }))
    }

    fn span(&mut self, at: (u32, u32), kind: &str, name: &str, from: u64, until: u64) -> io::Result<()> {
        self.last_id += 1;
        for (phase, when) in [("b", from), ("e", until.max(from))] {
            self.event(json!({
                "ph": phase, "cat": kind, "name": name, "id": self.last_id, "pid": at.0, "tid": at.1, "ts": when
            }))?;
        }
        Ok(())
    }

    fn instant(&mut self, at: (u32, u32), kind: &str, name: &str, when: u64) -> io::Result<()> {
        self.event(json!({
            "ph": "i", "cat": kind, "name": name, "pid": at.0, "tid": at.1, "ts": when, "s": "t"
        }))
    }
}

/// Threads are numbered by node, after the thread of the faults.
fn thread(node: firedrill_checkers::record::NodeIndex) -> u32 {
    u32::from(node.0) + 1
}

fn write_run(process: u32, scenario: &str, run: &StoredRun, out: &mut Writer<'_>) -> io::Result<()> {
    let records = &run.records;
    let drawn = lanes(&run.records).as_measured(&run.records, &run.measurement);
    out.name("process_name", process, FAULT_THREAD, &format!("{scenario} seed {} ({})", run.seed, run.why))?;
    out.name("thread_name", process, FAULT_THREAD, "faults")?;
    for fault in &records.journal.faults {
        let until = fault.healed.map_or(records.end, |healed| healed.at);
        out.span((process, FAULT_THREAD), "fault", &fault.label, fault.began.at.0, until.0)?;
    }
    for violation in &run.violations {
        let name = format!("VIOLATION {}", violation.what);
        out.instant((process, FAULT_THREAD), "violation", &name, violation.at.0)?;
    }
    for conflict in &drawn.conflicts {
        let at = (process, FAULT_THREAD);
        out.span(at, "violation", "two writable primaries", conflict.from.0, conflict.until.0)?;
    }
    drawn.lanes.iter().try_for_each(|lane| write_lane(process, lane, out))?;
    write_marks(process, records, &drawn, out)?;
    // Until when each thread has a slice.
    let mut busy = BTreeMap::new();
    for operation in &records.history.operations {
        write_operation(process, records, operation, &mut busy, out)?;
    }
    write_messages(process, records, out)
}

fn write_lane(process: u32, lane: &Lane, out: &mut Writer<'_>) -> io::Result<()> {
    let at = (process, thread(lane.node));
    out.name("thread_name", at.0, at.1, &lane.name)?;
    for role in &lane.roles {
        out.slice(at, "role", role_word(role.what), role.from.0, role.until.0)?;
    }
    for absence in &lane.absences {
        let name = format!("{} {}", lane.name, absence.what.word());
        out.span(at, "absence", &name, absence.from.0, absence.until.0)?;
    }
    Ok(())
}

fn write_marks(process: u32, records: &Records, drawn: &Lanes, out: &mut Writer<'_>) -> io::Result<()> {
    drawn.marks.iter().try_for_each(|mark| {
        let about = mark.about.map_or(String::new(), |node| format!(" {}", node_name(records, node)));
        out.instant(
            (process, thread(mark.by)),
            "mark",
            &format!("{}{about}", mark_word(mark.mark)),
            mark.at.0,
        )
    })
}

fn write_operation(
    process: u32,
    records: &Records,
    op: &Operation,
    busy: &mut BTreeMap<u32, u64>,
    out: &mut Writer<'_>,
) -> io::Result<()> {
    let verb = if op.is_write() { "write" } else { "read" };
    let outcome = match seen(&op.outcome) {
        Seen::Ok => "ok",
        Seen::Fail => "fail",
        Seen::Unknown => "unknown",
    };
    let from = op.invoked.at.0;
    let until = op.completed.map_or(records.end, |completed| completed.at).0;
    let at = (process, thread(op.client));
    let name = format!("{verb} {outcome}");
    let busy_until = busy.entry(at.1).or_default();
    if from < *busy_until || op.purpose.is_probe() {
        let name = format!("{} {name}", node_name(records, op.client));
        return out.span(at, "operation", &name, from, until);
    }
    *busy_until = until;
    out.slice(at, "operation", &name, from, until)
}

fn write_messages(process: u32, records: &Records, out: &mut Writer<'_>) -> io::Result<()> {
    for message in &records.journal.messages {
        let Some(delivered) = message.delivered else { continue };
        out.last_id += 1;
        let ends = [("s", message.from, message.sent.at), ("f", message.to, delivered.at)];
        for (phase, node, at) in ends {
            out.event(json!({
                "ph": phase, "bp": "e", "cat": "message", "name": message.label, "id": out.last_id,
                "pid": process, "tid": thread(node), "ts": at.0
            }))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn it_is_json_with_every_node_named_and_every_fault_drawn() {
        let campaign = sample::campaign();
        let mut out = Vec::new();
        Trace.write(&campaign, &mut out).unwrap();
        let trace: Value = serde_json::from_slice(&out).unwrap();
        let events = trace["traceEvents"].as_array().unwrap();
        let named = |name: &str| events.iter().any(|e| e["ph"] == "M" && e["args"]["name"] == name);
        assert!(named("data-1") && named("faults"));
        assert!(events.iter().any(|e| e["cat"] == "fault" && e["ph"] == "b"));
        let what = &campaign.scenarios[1].stored[0].violations[0].what;
        let told = |e: &&Value| e["ph"] == "i" && e["name"] == format!("VIOLATION {what}");
        let instant = events.iter().find(told).expect("the violation is an instant");
        assert_eq!(instant["ts"], json!(26_304_000));
        // Perfetto shows no thread for asynchronous slices, and an instant of the process on no thread.
        for event in events.iter().filter(|event| event["ph"] == "b" && event["cat"] != "violation") {
            let name = event["name"].as_str().unwrap_or_default();
            assert!(["data-", "client-", "probe-"].iter().any(|node| name.contains(node)), "{event}");
        }
        assert!(events.iter().all(|event| event["ph"] != "i" || event["s"] == "t"));
        let slices = |thread: &str| {
            let named = events.iter().find(|e| e["name"] == "thread_name" && e["args"]["name"] == thread);
            let thread = named.map(|named| (&named["pid"], &named["tid"]));
            let own = events.iter().filter(move |e| Some((&e["pid"], &e["tid"])) == thread && e["ph"] == "X");
            own.map(|e| (e["ts"].as_u64(), e["dur"].as_u64())).collect::<Vec<_>>()
        };
        let client = slices("client-1");
        assert!(client.len() > 100);
        assert!(client.windows(2).all(|two| two[0].0.zip(two[0].1).map(|(at, took)| at + took) <= two[1].0));
        // What trace viewers ask of every event: a phase, a process, and a time but for names.
        for event in events {
            assert!(event["ph"].is_string() && event["pid"].is_number(), "{event}");
            assert!(event["ph"] == "M" || event["ts"].is_number(), "{event}");
        }
    }

    #[test]
    fn an_empty_campaign_is_an_empty_trace() {
        let mut out = Vec::new();
        Trace.write(&Campaign::default(), &mut out).unwrap();
        let trace: Value = serde_json::from_slice(&out).unwrap();
        assert_eq!(trace["traceEvents"], json!([]));
    }
}
