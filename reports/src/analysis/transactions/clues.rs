//! Turns anomalies into clues. Anomalies with the same fix share a kind, so that the seed does not decide on a finding.
//!
//! The advice in the server profiles matches the settings and the model in these sentences.

use super::words;
use crate::analysis::account::Explanation;
use crate::analysis::cover::listed;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::result::transactions::{Example, TransactionSummary};
use crate::result::{Campaign, Seed};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::measure::transactions::{Anomaly, Kind, Promise};
use firedrill_checkers::transactions::Level;

/// A level that allows one of these anomalies also allows the later ones.
const OF_ISOLATION: [ClueKind; 3] = [ClueKind::DirtyRead, ClueKind::SnapshotAnomaly, ClueKind::WriteSkew];

pub(super) fn kind_of(anomaly: &Anomaly) -> ClueKind {
    match anomaly.kind {
        Kind::SessionOrder | Kind::StaleRead if anomaly.on_replica => ClueKind::StaleReplicaRead,
        _ if anomaly.on_replica => ClueKind::ReplicaAnomaly,
        Kind::SessionOrder | Kind::StaleRead => ClueKind::StaleRead,
        Kind::LostCommit => ClueKind::LostCommit,
        Kind::TwoHolders => ClueKind::TwoHolders,
        Kind::WriteCycle | Kind::AbortedRead | Kind::IntermediateRead | Kind::CircularFlow => {
            ClueKind::DirtyRead
        }
        Kind::LostUpdate | Kind::NonRepeatableRead | Kind::ReadSkew | Kind::LongFork => {
            ClueKind::SnapshotAnomaly
        }
        Kind::WriteSkew => ClueKind::WriteSkew,
        _ => ClueKind::CorruptTransaction,
    }
}

/// Returns the weakest model that forbids an anomaly. The objective for data loss judges lost commits.
fn forbidding_model(anomaly: &Anomaly) -> Option<Level> {
    Some(match anomaly.kind {
        Kind::LostCommit => return None,
        Kind::TwoHolders | Kind::LostUpdate | Kind::NonRepeatableRead | Kind::ReadSkew | Kind::LongFork => {
            Level::SnapshotIsolation
        }
        Kind::WriteSkew => Level::Serializable,
        Kind::SessionOrder => Level::SessionSerializable,
        Kind::StaleRead => Level::StrictSerializable,
        _ => Level::ReadCommitted,
    })
}

/// Groups anomalies by the kinds of their clues.
fn grouped<'a>(all: impl Iterator<Item = &'a Anomaly>) -> Vec<(ClueKind, Vec<&'a Anomaly>)> {
    let mut groups: Vec<(ClueKind, Vec<&Anomaly>)> = Vec::new();
    for anomaly in all {
        match groups.iter_mut().find(|(kind, _)| *kind == kind_of(anomaly)) {
            Some((_, group)) => group.push(anomaly),
            None => groups.push((kind_of(anomaly), vec![anomaly])),
        }
    }
    groups
}

fn clue(
    sum: &TransactionSummary,
    kind: ClueKind,
    anomalies: &[&Anomaly],
    rule: &str,
    model: Option<Level>,
) -> Clue {
    let subject =
        if anomalies[0].on_replica { "Reads from replicas and transactions" } else { "Transactions" };
    let found = listed(&Vec::from_iter(anomalies.iter().map(|it| it.kind.name())));
    let mut clue = Clue {
        kind: kind.name().to_owned(),
        at_ms: anomalies[0].transactions.first().map_or(0.0, |it| it.invoked_ms),
        text: format!("{subject}{} broke {rule}: {found}", words::with_main_settings(sum)),
        explains: vec![Symptom::Inconsistency],
        ..Clue::default()
    };
    for (name, value) in &sum.settings {
        clue = clue.with_fact(name, value);
    }
    match model {
        Some(model) if model >= Level::Serializable => clue.with_fact("needs", "serializable"),
        Some(Level::SnapshotIsolation) => clue.with_fact("needs", "snapshot_isolation"),
        _ => clue,
    }
}

/// Returns a clue for each independent way in which a run has broken a promise or a demand.
pub(crate) fn of_run(run: &Measurement) -> Vec<Clue> {
    let Some(transactions) = &run.transactions else { return Vec::new() };
    let sum = TransactionSummary::of_run("", Seed::default(), transactions);
    let mut groups = grouped(transactions.anomalies.iter().filter(|it| it.breaks_promise));
    // The anomalies are sorted, so the first group of isolation is the gravest, and stands for the others.
    if let Some(first) = groups.iter().position(|(kind, _)| OF_ISOLATION.contains(kind)) {
        let lesser = groups.extract_if(first + 1.., |(kind, _)| OF_ISOLATION.contains(kind));
        let lesser = Vec::from_iter(lesser.flat_map(|(_, anomalies)| anomalies));
        groups[first].1.extend(lesser);
    }
    let of_group = |(kind, anomalies): &(ClueKind, Vec<&Anomaly>)| {
        let model = broken_promise(&sum, anomalies[0]).map(|promise| promise.model);
        clue(&sum, *kind, anomalies, &broken_rule(&sum, anomalies[0]), model)
    };
    groups.iter().map(of_group).collect()
}

/// Returns the promise or the demand for the way of the writes, if that is the rule which forbids an anomaly.
pub(crate) fn broken_promise<'a>(sum: &'a TransactionSummary, anomaly: &Anomaly) -> Option<&'a Promise> {
    let has_own_rule = anomaly.on_replica && sum.replicas.as_ref().is_some_and(|it| it.demand.is_some());
    let promise = sum.promise.as_ref()?;
    (!has_own_rule && anomaly.kind != Kind::TwoHolders && forbidding_model(anomaly)? <= promise.model)
        .then_some(promise)
}

fn broken_rule(sum: &TransactionSummary, anomaly: &Anomaly) -> String {
    let demanded = match (anomaly.kind, broken_promise(sum, anomaly)) {
        (Kind::LostCommit, _) => return "durability, which your RPO demands".to_owned(),
        (Kind::TwoHolders, _) => return "mutual exclusion".to_owned(),
        (_, Some(it)) if it.source.is_some() => {
            return format!("{}, which the server promises", it.model.name());
        }
        (_, Some(it)) => Some(it.model),
        (_, None) => sum.replicas.as_ref().and_then(|it| it.demand),
    };
    demanded.map_or("their promise".to_owned(), |model| format!("{}, which you demand", model.name()))
}

/// Anomalies that no promise forbids, and that have the same fix.
pub struct Allowed {
    /// The clue that they would give with the demand.
    pub clue: Clue,
    /// The line of `firedrill.yaml` that forbids them.
    pub demand: Option<String>,
}

/// Returns the anomalies that fail no drill, with the gravest first.
pub fn allowed(sum: &TransactionSummary) -> Vec<Allowed> {
    let groups = grouped(sum.anomalies.iter().map(|it| &it.anomaly).filter(|it| !it.breaks_promise));
    let allowed = |(kind, anomalies): &(ClueKind, Vec<&Anomaly>)| {
        let model = anomalies.iter().filter_map(|it| forbidding_model(it)).max();
        let field = if anomalies[0].on_replica { "demand_of_replicas" } else { "demand" };
        let line = |model| format!("drills: {{consistency: {{{field}: {}}}}}", serde_json::json!(model));
        Allowed {
            clue: clue(sum, *kind, anomalies, model.map_or("durability", Level::name), model),
            demand: model.map(|model| line(model).replace('"', "")),
        }
    };
    groups.iter().map(allowed).collect()
}

impl Explanation<'_> {
    /// Returns the smallest example over all runs, with its summary, if the cause of this finding is an anomaly.
    pub(crate) fn example(&self, campaign: &Campaign) -> Option<(Example, TransactionSummary)> {
        let kind = self.cause.as_ref()?.clue.as_ref()?.clue_kind();
        let mut all = super::of_campaign(campaign).into_iter();
        let sum = all.find(|it| it.scenarios.contains(&self.summary.name))?;
        let is_named = |anomaly: &Anomaly| anomaly.breaks_promise && kind_of(anomaly) == kind;
        let example = sum.anomalies.iter().find(|example| is_named(&example.anomaly))?;
        Some((example.clone(), sum))
    }
}
