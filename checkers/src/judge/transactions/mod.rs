//! Judges the transactions of a run by the promises of its server.
//!
//! Every anomaly is a proof. A fault may take commits away, which is a matter of the RPO and not of isolation, so `survival` first leaves
//! out each transaction that a loss has touched. The others are checked twice, without and with the reads from replicas.

mod history;
mod keys;
mod locks;
mod promises;
mod stale;
mod statements;
mod survival;

pub use promises::{ConditionalPromise, Promises};

use super::concurrency::OpenUntil;
use crate::measure::transactions::{Anomaly, CONCURRENT_MIN, Kind, ReplicaReads, Transactions};
use crate::measure::{Linearizability, Measurement};
use crate::record::transactions::{self as record, Abilities, Ending, Place, Step, key_name};
use crate::record::{FaultRecord, Records};
use crate::transactions::lists::{self, Findings, Role, Scope};
use crate::transactions::{Class, History, Level};
use firedrill_contract::terms::CompactSort;
use keys::{Fate, Run};
use promises::Rules;
use stale::Staleness;

/// The stale reads on the way of the writes, which also count among those of the workload.
#[derive(Default)]
pub(super) struct StaleReads(Staleness);

impl StaleReads {
    pub fn add_to(self, measured: &mut Measurement) {
        let StaleReads(own) = self;
        measured.reads.answered += own.reads;
        measured.reads.stale += own.stale;
        let Some((ms, key, value)) = own.oldest else { return };
        measured.reads.staleness_max_ms =
            Some(measured.reads.staleness_max_ms.map_or(ms, |known| known.max(ms)));
        if measured.linearizable == Linearizability::Holds {
            let why = format!(
                "{}: the list was read without {value} after that append had been acknowledged",
                Kind::StaleRead.name()
            );
            measured.linearizable = Linearizability::Violated { key: key_name(key), why, levels: None };
        }
    }
}

/// Fills [`Measurement::transactions`]. The RPO must have been measured.
pub(super) fn add_figures(
    records: &Records,
    promises: &Promises,
    expectations: &[crate::expect::Expectation],
    measured: &mut Measurement,
) -> StaleReads {
    let Some(record) = &records.transactions else { return StaleReads::default() };
    let fails_for_loss = promises::forbids_loss(expectations) && !measured.rpo.lost_any();
    let faults = begun_faults(records);
    let (figures, stale) = measure(record, faults, promises, fails_for_loss);
    if record.not_sent > 0 && faults.is_empty() {
        measured
            .limits_of_evidence
            .push(format!("the load ended before its last {} transactions", record.not_sent));
    }
    measured.transactions = Some(Box::new(figures));
    StaleReads(stale)
}

/// A fault that never began is recorded when the run ends.
fn begun_faults(records: &Records) -> &[FaultRecord] {
    let faults = &records.journal.faults;
    let is_late = |fault: &FaultRecord| fault.effects == 0 && fault.began.at == records.end;
    &faults[..faults.iter().position(is_late).unwrap_or(faults.len())]
}

/// Returns the transactions that [`Transactions::lost`] counts.
pub fn lost_commits(records: &Records) -> Vec<&record::Transaction> {
    let Some(record) = &records.transactions else { return Vec::new() };
    let has_fenced_locks =
        record.abilities.as_ref().is_some_and(|it| promises::has_fenced_locks(&it.settings));
    let mut run = Run::new(&record.all, begun_faults(records));
    let mut unused = Findings::default();
    locks::check(&mut run, has_fenced_locks, &mut unused);
    survival::check(&run, &mut unused).1.into_iter().map(|at| &record.all[at]).collect()
}

fn measure(
    record: &record::Transactions,
    faults: &[FaultRecord],
    promises: &Promises,
    fails_for_loss: bool,
) -> (Transactions, Staleness) {
    let no_abilities = Abilities::default();
    let abilities = record.abilities.as_ref().unwrap_or(&no_abilities);
    let promise = promises.strongest(&abilities.settings);
    let has_fenced_locks = promises::has_fenced_locks(&abilities.settings);
    let rules = Rules {
        promises,
        model: promise.as_ref().map(|it| it.model),
        has_fenced_locks,
        has_faults: !faults.is_empty(),
        fails_for_loss,
    };

    let mut of_primary = Findings::default();
    let mut of_replicas = Findings::default();
    let mut run = Run::new(&record.all, faults);
    locks::check(&mut run, has_fenced_locks, &mut of_primary);
    let (roles, _) = survival::check(&run, &mut of_primary);
    let stale = stale::check(&run, false, &mut of_primary);
    let on_replicas = stale::check(&run, true, &mut of_replicas);

    let history = history::of(&run);
    let is_on_replica = Vec::from_iter(record.all.iter().map(|it| it.place == Place::Replica));
    let without_replicas = Vec::from_iter(
        roles
            .iter()
            .zip(&is_on_replica)
            .map(|(role, is_absent)| if *is_absent { Role::Absent } else { *role }),
    );
    let level =
        check_isolation(&history, &without_replicas, None, Level::StrictSerializable, &mut of_primary);
    let level_with_replicas = match level {
        Some(level) if on_replicas.reads > 0 => {
            check_isolation(&history, &roles, Some(&is_on_replica), level, &mut of_replicas)
        }
        _ => None,
    };

    let concurrent = count_concurrent(&run, &without_replicas);
    let count = |ending| record.all.iter().filter(|it| it.ending == ending).count() as u64;
    let why_untested = match level {
        None => Some(lists::APPENDED_TWICE.to_owned()),
        Some(Level::StrictSerializable) if concurrent < CONCURRENT_MIN => {
            Some(lack_of_concurrency(record, concurrent))
        }
        Some(_) => None,
    };
    let unread_lists =
        run.keys.values().filter(|key| key.fate == Fate::Unread && !key.appends.is_empty()).count();
    let has_replicas =
        abilities.reads_replicas || promises.demand_of_replicas.is_some() || is_on_replica.contains(&true);
    let figures = Transactions {
        committed: count(Ending::Committed),
        aborted: count(Ending::Aborted),
        unknown: count(Ending::Unknown),
        concurrent,
        settings: abilities.settings.clone(),
        held: if why_untested.is_some() { None } else { level },
        why_untested,
        promise,
        lost: of_primary.count(Kind::LostCommit),
        unread_lists: unread_lists as u64,
        replicas: has_replicas.then(|| ReplicaReads {
            reads: on_replicas.reads,
            stale: on_replicas.stale,
            staleness_ms_max: on_replicas.oldest.map(|(ms, ..)| ms),
            after_own_write: on_replicas.after_own_write,
            without_own_write: on_replicas.without_own_write,
            held: level_with_replicas,
            demand: promises.demand_of_replicas,
        }),
        anomalies: anomalies([(false, of_primary), (true, of_replicas)], &run, abilities, &rules),
    };
    (figures, stale)
}

/// Adds the anomalies of isolation to `findings`, and returns the strongest model up to `limit` that all findings leave.
fn check_isolation(
    history: &History,
    roles: &[Role],
    focus: Option<&[bool]>,
    limit: Level,
    findings: &mut Findings<Kind>,
) -> Option<Level> {
    let left = |findings: &Findings<Kind>| findings.kinds().map(Kind::leaves).fold(limit, Level::min);
    let scope = Scope { roles, focus, explained: left(findings) };
    for (class, count, example) in lists::analyse(history, &scope)?.into_all() {
        findings.add(kind_of(class), count, example);
    }
    Some(left(findings))
}

fn kind_of(class: Class) -> Kind {
    match class {
        Class::DuplicateAppend | Class::Phantom => Kind::CorruptRead,
        Class::DivergedLists => Kind::IncompatibleOrder,
        Class::Internal => Kind::BrokenAtomicity,
        Class::WriteCycle => Kind::WriteCycle,
        Class::AbortedRead => Kind::AbortedRead,
        Class::IntermediateRead => Kind::IntermediateRead,
        Class::CircularFlow => Kind::CircularFlow,
        Class::LostUpdate => Kind::LostUpdate,
        Class::NonRepeatableRead => Kind::NonRepeatableRead,
        Class::ReadSkew => Kind::ReadSkew,
        Class::LongFork => Kind::LongFork,
        Class::WriteSkew => Kind::WriteSkew,
        Class::SessionOrder => Kind::SessionOrder,
        Class::RealTime => Kind::StaleRead,
        Class::TornRead | Class::TwoWrites | Class::WrongState | Class::NoOrder => {
            unreachable!("lists have no {class:?}")
        }
    }
}

/// Only commits count on either side, because a transaction that hangs in an outage contends with nothing.
fn count_concurrent(run: &Run<'_>, roles: &[Role]) -> u64 {
    let mut keys = vec![OpenUntil::default(); run.keys.len()];
    let mut concurrent = 0;
    for (_, transaction, completed) in run.committed().filter(|(at, ..)| roles[*at as usize] == Role::Judged)
    {
        let uses = || {
            transaction
                .steps
                .iter()
                .map(|step| (run.keys[&step.key()].index, matches!(step, Step::Append { .. })))
        };
        concurrent +=
            u64::from(uses().any(|(key, is_write)| keys[key].conflicts(transaction.invoked, is_write)));
        uses().for_each(|(key, is_write)| keys[key].add(completed, is_write));
    }
    concurrent
}

fn lack_of_concurrency(record: &record::Transactions, concurrent: u64) -> String {
    match (&record.why_untested, &record.abilities) {
        (Some(why), _) => why.clone(),
        (None, None) => "no client has reached the server".to_owned(),
        (None, Some(it)) if it.statements.is_empty() => "the protocol has no transactions".to_owned(),
        (None, Some(_)) => {
            format!(
                "a verdict needs {CONCURRENT_MIN} concurrent transactions, and there were only {concurrent}"
            )
        }
    }
}

fn anomalies(
    places: [(bool, Findings<Kind>); 2],
    run: &Run<'_>,
    abilities: &Abilities,
    rules: &Rules<'_>,
) -> Vec<Anomaly> {
    let mut all = Vec::new();
    for (on_replica, findings) in places {
        all.extend(findings.into_all().map(|(kind, count, example)| Anomaly {
            kind,
            count,
            on_replica,
            breaks_promise: rules.forbid(kind, on_replica),
            transactions: statements::participants(run.all, abilities, example.parts),
            summary: example.summary,
        }));
    }
    all.compact_sort_by_key(|it| (!it.breaks_promise, it.kind));
    all
}
