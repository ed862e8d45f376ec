//! Joins the transactions of runs and of scenarios, and keeps the smallest example of each anomaly.

use super::{Example, TransactionSummary};
use crate::result::{Campaign, ScenarioSummary, Seed};
use firedrill_checkers::measure::transactions::{Kind, ReplicaReads, Transactions};
use firedrill_checkers::symptoms::tags;
use firedrill_checkers::transactions::Level;
use firedrill_contract::terms::CompactSort;

impl Example {
    /// Examples with the same key are cases of one anomaly, and reports list them in the order of their keys.
    fn key(&self) -> (bool, bool, Kind) {
        (!self.anomaly.breaks_promise, self.anomaly.on_replica, self.anomaly.kind)
    }

    fn size(&self) -> (bool, usize, usize) {
        let all = &self.anomaly.transactions;
        (all.is_empty(), all.len(), all.iter().map(|it| it.statements.len()).sum())
    }
}

fn weaker(one: Option<Level>, other: Option<Level>) -> Option<Level> {
    one.into_iter().chain(other).min()
}

impl TransactionSummary {
    pub(crate) fn of_run(scenario: &str, seed: Seed, run: &Transactions) -> TransactionSummary {
        let example =
            |anomaly| Example { scenario: scenario.to_owned(), seed, replay: String::new(), anomaly };
        TransactionSummary {
            scenarios: vec![scenario.to_owned()],
            committed: run.committed,
            aborted: run.aborted,
            unknown: run.unknown,
            concurrent: run.concurrent,
            settings: run.settings.clone(),
            held: run.held,
            why_untested: run.why_untested.clone(),
            promise: run.promise.clone(),
            lost: run.lost,
            replicas: run.replicas.clone(),
            anomalies: run.anomalies.iter().cloned().map(example).collect(),
        }
    }

    pub(crate) fn add(&mut self, other: &TransactionSummary) {
        for name in &other.scenarios {
            if !self.scenarios.contains(name) {
                self.scenarios.push(name.clone());
            }
        }
        self.committed += other.committed;
        self.aborted += other.aborted;
        self.unknown += other.unknown;
        self.concurrent += other.concurrent;
        self.lost += other.lost;
        if self.settings.is_empty() {
            self.settings.clone_from(&other.settings);
        }
        self.held = weaker(self.held, other.held);
        self.why_untested = match self.held {
            Some(_) => None,
            None => self.why_untested.take().or_else(|| other.why_untested.clone()),
        };
        let rank = |it: &TransactionSummary| {
            (it.promise.is_none(), !it.is_broken(false), it.promise.as_ref().map(|promise| promise.model))
        };
        if rank(other) < rank(self) {
            self.promise.clone_from(&other.promise);
        }
        if let Some(reads) = &other.replicas {
            add_reads(self.replicas.get_or_insert_default(), reads);
        }
        other.anomalies.iter().for_each(|example| self.add_example(example));
        self.anomalies.compact_sort_by_key(Example::key);
    }

    fn add_example(&mut self, new: &Example) {
        let Some(known) = self.anomalies.iter_mut().find(|it| it.key() == new.key()) else {
            return self.anomalies.push(new.clone());
        };
        let count = known.anomaly.count + new.anomaly.count;
        if new.size() < known.size() {
            known.clone_from(new);
        }
        known.anomaly.count = count;
    }

    /// Whether a forbidden anomaly has occurred with the reads from replicas, or else on the way of the writes.
    pub(crate) fn is_broken(&self, on_replica: bool) -> bool {
        self.anomalies.iter().any(|it| it.anomaly.breaks_promise && it.anomaly.on_replica == on_replica)
    }
}

fn add_reads(sum: &mut ReplicaReads, more: &ReplicaReads) {
    sum.reads += more.reads;
    sum.stale += more.stale;
    sum.staleness_ms_max = sum.staleness_ms_max.into_iter().chain(more.staleness_ms_max).reduce(f64::max);
    sum.after_own_write += more.after_own_write;
    sum.without_own_write += more.without_own_write;
    sum.held = weaker(sum.held, more.held);
    sum.demand = sum.demand.max(more.demand);
}

/// Returns one summary for the drills of each store. Other scenarios share one if they have the same software and
/// settings. A scenario that is meant to show damage never shares one with a scenario that is not.
pub fn of_campaign(campaign: &Campaign) -> Vec<TransactionSummary> {
    let subject = |s: &ScenarioSummary, own: &TransactionSummary| {
        let software = s.programs.as_ref().map_or(&s.system, |it| &it.software);
        let store = s.tags.iter().find(|tag| tag.starts_with(tags::STORE)).cloned();
        (
            s.is_control(),
            store,
            (!campaign.cover.are_drills).then(|| (software.clone(), own.settings.clone())),
        )
    };
    let mut groups: Vec<(_, TransactionSummary)> = Vec::new();
    for s in campaign.scenarios.iter().map(|result| &result.summary) {
        let Some(own) = &s.transactions else { continue };
        let subject = subject(s, own);
        match groups.iter_mut().find(|(other, _)| *other == subject) {
            Some((_, sum)) => sum.add(own),
            None => groups.push((subject, TransactionSummary::clone(own))),
        }
    }
    groups.into_iter().map(|(_, sum)| sum).collect()
}
