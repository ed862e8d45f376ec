//! Lists the operations of the clients, their transactions, and the attempts of the application's checks.

use super::transactions::{list, transactions};
use crate::formats::watch::names::{Names, checks, of_node};
use crate::formats::watch::table::{Row, Tone};
use crate::result::StoredRun;
use crate::run::lanes::failure_word;
use firedrill_checkers::record::application::Attempt;
use firedrill_checkers::record::{Action, KeyInfo, Operation, Outcome, Purpose, Returned, Value};
use std::collections::BTreeSet;

pub fn operations(run: &StoredRun, lost: &[&Operation], names: &mut Names) -> Vec<Row> {
    let records = &run.records;
    let lost = BTreeSet::from_iter(lost.iter().map(|write| write.invoked));
    let unknown_key = KeyInfo::default();
    let mut rows = Vec::new();
    for it in &records.history.operations {
        let key = records.history.keys.get(it.key.0 as usize).unwrap_or(&unknown_key);
        let (tone, result) = match &it.outcome {
            _ if it.completed.is_none() => (Tone::Unsure, "no answer when the run ended".to_owned()),
            Outcome::Ok(_) if lost.contains(&it.invoked) => (Tone::Lost, "ok, but lost later".to_owned()),
            Outcome::Ok(value) => (Tone::Ok, returned(value, key)),
            Outcome::Fail(why) => (Tone::Failed, format!("failed: {}", failure_word(*why))),
            Outcome::Info(why) => (Tone::Unsure, format!("outcome unknown: {}", failure_word(*why))),
        };
        let what = match it.purpose {
            Purpose::FinalRead { .. } => format!("final read of {}", key.name),
            Purpose::NewConnection => format!("{}, on a new connection", action(it.action, &key.name)),
            Purpose::Workload | Purpose::Probe => action(it.action, &key.name),
        };
        rows.push(Row {
            at: it.invoked.at,
            until: it.completed.map(|end| end.at),
            from: Some(of_node(it.client)),
            to: it.answered_by.map(of_node),
            tone,
            what,
            result,
        });
    }
    rows.extend(transactions(run, names));
    for (position, check) in checks(records).iter().enumerate() {
        let from = Some(names.of_check(records, position));
        let to = Some(names.add(&check.service));
        rows.extend(check.attempts.iter().map(|it| Row { from, to, ..attempt(it) }));
    }
    rows
}

fn action(action: Action, key: &str) -> String {
    match action {
        Action::Read => format!("read {key}"),
        Action::Append(value) => format!("append {value} to {key}"),
        Action::Write(value) => format!("write {value} to {key}"),
        Action::Cas { from, to } => format!("cas {key} from {} to {to}", register(from)),
        Action::Remove => format!("remove {key}"),
    }
}

fn register(value: Option<Value>) -> String {
    value.map_or("nothing".to_owned(), |value| value.to_string())
}

fn returned(value: &Returned, key: &KeyInfo) -> String {
    match value {
        Returned::Done => "ok".to_owned(),
        Returned::Version(version) => format!("ok, version {version}"),
        Returned::Value(value) => format!("ok: {}", register(*value)),
        Returned::Mismatch(value) => format!("unchanged, found {}", register(*value)),
        Returned::List { shared, tail } => {
            format!("ok: {}", list(key.spine.get(..*shared as usize).unwrap_or_default(), tail))
        }
    }
}

fn attempt(it: &Attempt) -> Row {
    let (tone, result) = match &it.error {
        Some(error) => (Tone::Failed, format!("failed: {error}")),
        None => (Tone::Ok, if it.is_late { "ok, but slow" } else { "ok" }.to_owned()),
    };
    Row { at: it.began, until: Some(it.ended), tone, what: "check".to_owned(), result, ..Row::default() }
}
