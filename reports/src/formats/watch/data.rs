//! Builds the data that the page's script draws. The JSON is compact, because a run has nearly a hundred
//! thousand messages.

use crate::result::StoredRun;
use crate::run::lanes::{Interval, failure_word, lanes, outage_fault, role_word};
use crate::run::timeline::{Weight, timeline};
use firedrill_checkers::CompactSort;
use firedrill_checkers::meter::{MeterOptions, lost_writes};
use firedrill_checkers::record::{Fact, Instant, MessageRecord, Note, Outcome, Purpose, Records, SimTime};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Messages of a kind that is rarer are shown with their whole text.
const RARE: usize = 300;
/// Longer texts of messages are cut.
const TEXT_CHARS: usize = 240;

/// Of the lines of one member that differ only in their numbers, the page keeps this many from the beginning and from the end.
const ALIKE_MAX: usize = 100;
/// The page keeps at most this many lines, which are about 5 MB.
const LOG_MAX: usize = 30_000;

/// The run for the script, safe inside a script element.
pub(super) fn json(run: &StoredRun) -> String {
    let records = &run.records;
    let data = json!({
        "end": ms(records.end),
        "fault": ms(outage_fault(records, Some(&run.measurement)).unwrap_or_default()),
        "nodes": nodes(records),
        "faults": faults(records),
        "events": events(run),
        "logs": logs(records),
        "conflicts": conflicts(records),
        "asked": asked(records),
        "messages": messages(&records.journal.messages),
    });
    // The only way out of a script element begins with this character.
    data.to_string().replace('<', "\\u003c")
}

fn ms(at: SimTime) -> f64 {
    at.as_ms()
}

/// Hundredths of a millisecond: fine enough to see a message fly, and short.
fn ticks(at: SimTime) -> u64 {
    at.0 / 10
}

fn nodes(records: &Records) -> Vec<Value> {
    let spans = |intervals: Vec<(&str, SimTime, SimTime)>| -> Vec<Value> {
        intervals.into_iter().map(|(what, from, until)| json!([what, ms(from), ms(until)])).collect()
    };
    let mut lanes = lanes(records).lanes;
    lanes.compact_sort_by_key(|lane| lane.node);
    let node = |(lane, info): (&crate::run::lanes::Lane, &firedrill_checkers::record::NodeInfo)| {
        let span = |interval: &Interval<_>, word| (word, interval.from, interval.until);
        json!({
            "name": info.name,
            "class": info.class,
            "zone": info.zone,
            "shard": info.shard,
            "roles": spans(lane.roles.iter().map(|role| span(role, role_word(role.what))).collect()),
            "away": spans(lane.absences.iter().map(|away| (away.what.word(), away.from, away.until)).collect()),
            "writable": spans(lane.writable.iter().map(|open| ("writable", open.from, open.until)).collect()),
        })
    };
    lanes.iter().zip(&records.topology.nodes).map(node).collect()
}

fn faults(records: &Records) -> Vec<Value> {
    let until = |healed: Option<Instant>| healed.map_or(records.end, |healed| healed.at);
    let faults = records.journal.faults.iter();
    faults
        .map(|fault| {
            let targets: Vec<u16> = fault.targets.iter().map(|target| target.0).collect();
            json!({ "text": fault.label, "from": ms(fault.began.at), "until": ms(until(fault.healed)), "targets": targets })
        })
        .collect()
}

fn events(run: &StoredRun) -> Vec<Value> {
    let lines = timeline(&run.records, Some(&run.measurement), &run.violations, true).lines;
    let told = lines.iter().filter(|line| line.weight > Weight::Background);
    told.map(|line| json!([ms(line.at), line.text, line.weight >= Weight::Turn])).collect()
}

/// The lines that the members logged, each with its time and its node, and the number of lines that were left out.
fn logs(records: &Records) -> Value {
    let lines = records.observations.iter().filter_map(|seen| match &seen.fact {
        Fact::Note(text) if !matches!(Note::parse(text), Note::FailoverBlocked(_)) => Some((seen, text)),
        _ => None,
    });
    let mut alike = BTreeMap::<_, Vec<usize>>::new();
    let all: Vec<_> = lines.collect();
    for (at, (seen, text)) in all.iter().enumerate() {
        alike.entry((seen.node, text.replace(|c: char| c.is_ascii_digit(), ""))).or_default().push(at);
    }
    let ends = |places: Vec<usize>| {
        let middle = ALIKE_MAX..places.len().saturating_sub(ALIKE_MAX);
        places.into_iter().enumerate().filter(move |(rank, _)| !middle.contains(rank)).map(|(_, at)| at)
    };
    let kept: BTreeSet<usize> = alike.into_values().flat_map(ends).collect();
    let line = |at: &usize| json!([ms(all[*at].0.instant.at), all[*at].0.node.0, all[*at].1]);
    let lines: Vec<Value> = kept.iter().take(LOG_MAX).map(line).collect();
    json!({ "left_out": all.len() - lines.len(), "lines": lines })
}

/// When two primaries of a shard accepted writes.
fn conflicts(records: &Records) -> Vec<[f64; 2]> {
    lanes(records).conflicts.iter().map(|both| [ms(both.from), ms(both.until)]).collect()
}

/// Operations by client: when each was asked, how long it took, and its end, as one flat list.
fn asked(records: &Records) -> Value {
    let options = MeterOptions::default();
    let lost = lost_writes(records, &options).unwrap_or_default();
    let lost: BTreeSet<Instant> = lost.iter().map(|write| write.invoked).collect();
    // The script knows the first two by their places.
    let mut words: Vec<&str> = vec!["ok", "ok, lost later"];
    let mut clients: BTreeMap<u16, Vec<u64>> = BTreeMap::new();
    let mut last: BTreeMap<u16, u64> = BTreeMap::new();
    for operation in &records.history.operations {
        if matches!(operation.purpose, Purpose::FinalRead { .. }) {
            continue;
        }
        let word = match (&operation.outcome, operation.completed) {
            (_, None) => "no answer yet",
            (Outcome::Ok(_), _) if lost.contains(&operation.invoked) => "ok, lost later",
            (Outcome::Ok(_), _) => "ok",
            (Outcome::Fail(why) | Outcome::Info(why), _) => failure_word(*why),
        };
        let word = words.iter().position(|known| *known == word).unwrap_or_else(|| {
            words.push(word);
            words.len() - 1
        });
        let at = ticks(operation.invoked.at);
        let took =
            ticks(operation.completed.map_or(records.end, |completed| completed.at)).saturating_sub(at);
        let before = last.insert(operation.client.0, at).unwrap_or(0);
        clients.entry(operation.client.0).or_default().extend([at.saturating_sub(before), took, word as u64]);
    }
    json!({ "words": words, "clients": clients })
}

/// Messages in the order of their sending: pause since the one before, time on the way, link, kind.
fn messages(messages: &[MessageRecord]) -> Value {
    let mut sorted: Vec<&MessageRecord> = messages.iter().collect();
    sorted.sort_by_key(|message| message.sent);
    let mut kinds: BTreeMap<String, (usize, usize)> = BTreeMap::new();
    for message in &sorted {
        kinds.entry(kind(&message.label)).or_default().0 += 1;
    }
    for (index, (_, found)) in kinds.values_mut().enumerate() {
        *found = index;
    }
    let mut links: Vec<(u16, u16)> = sorted.iter().map(|message| (message.from.0, message.to.0)).collect();
    links.sort_unstable();
    links.dedup();
    let mut flat = Vec::new();
    let mut texts = BTreeMap::new();
    let mut before = 0;
    for (index, message) in sorted.iter().enumerate() {
        let (count, kind) = kinds[&kind(&message.label)];
        let link = links.binary_search(&(message.from.0, message.to.0)).expect("all links are in the list");
        let at = ticks(message.sent.at);
        let took = message.delivered.map_or(0, |delivered| ticks(delivered.at).saturating_sub(at));
        flat.extend([at - before, took, link as u64, kind as u64]);
        before = at;
        if count <= RARE {
            texts.insert(index, message.label.chars().take(TEXT_CHARS).collect::<String>());
        }
    }
    let kinds: Vec<(&String, usize)> = kinds.iter().map(|(name, (count, _))| (name, *count)).collect();
    json!({ "kinds": kinds, "links": links, "flat": flat, "texts": texts })
}

/// A message's kind: the names at the beginning of its text, without those that only say in which protocol it is.
fn kind(label: &str) -> String {
    let end = label.find(|c: char| !c.is_alphanumeric() && c != '(').unwrap_or(label.len());
    let names: Vec<&str> =
        label[..end].split('(').filter(|name| name.starts_with(char::is_alphabetic)).collect();
    let wrapper = |name: &&&str| matches!(**name, "Redis" | "Command" | "Data" | "Bolt" | "Call" | "Peer");
    let telling: Vec<&str> = names.iter().filter(|name| !wrapper(name)).copied().collect();
    if telling.is_empty() { names.join(" ") } else { telling.join(" ") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use firedrill_checkers::record::{Action, NodeIndex, Operation, Returned};

    #[test]
    fn writes_that_are_missing_at_the_end_are_told_from_those_that_lasted() {
        let mut campaign = sample::campaign(sample::Size::Small);
        let records = &mut campaign.scenarios[0].stored[0].records;
        let lost = |records: &Records| {
            let asked = asked(records);
            let clients = asked["clients"].as_object().expect("by client");
            let outcomes = clients.values().flat_map(|flat| flat.as_array().expect("a list").chunks(3));
            assert_eq!(asked["words"][1], "ok, lost later");
            outcomes.filter(|operation| operation[2] == 1).count()
        };
        assert_eq!(lost(records), 0);
        let nothing_left = Operation {
            purpose: Purpose::FinalRead { node: NodeIndex(1) },
            action: Action::Read,
            outcome: Outcome::Ok(Returned::List { shared: 0, tail: Vec::new() }),
            answered_by: Some(NodeIndex(1)),
            ..records.history.operations.last().expect("clients were at work").clone()
        };
        records.history.operations.push(nothing_left);
        assert!(lost(records) > 0);
        assert!(
            conflicts(records).is_empty() && !conflicts(&campaign.scenarios[1].stored[0].records).is_empty()
        );
    }

    #[test]
    fn a_kind_is_what_a_reader_of_the_protocol_calls_the_message() {
        assert_eq!(kind("Command(Ping)"), "Ping");
        assert_eq!(kind("Redis(Command(Data(Push { key: 3 })))"), "Push");
        assert_eq!(kind("Reply(List([1, 2]))"), "Reply List");
        assert_eq!(kind("Raft(Append { term: Term(3) })"), "Raft Append");
        assert_eq!(kind("Data"), "Data");
        assert_eq!(kind(""), "");
    }
}
