//! States the results of transactions in words.

use super::clues::kind_of;
use crate::analysis::cover::advice::some_scenarios;
use crate::analysis::cover::listed;
use crate::result::Campaign;
use crate::result::transactions::{Prevention, TransactionSummary};
use crate::text::{count, ms, plural};
use firedrill_checkers::measure::transactions::{Anomaly, Kind, ReplicaReads};
use firedrill_checkers::transactions::Level;

fn in_code<'a>(settings: impl Iterator<Item = (&'a String, &'a String)>) -> String {
    listed(&Vec::from_iter(settings.map(|(name, value)| format!("`{name}: {value}`"))))
}

/// Returns words such as `` with `isolation: read committed` ``. An isolation level stands for all settings, because the
/// others are variables of the server that matter only for certain anomalies.
pub(super) fn with_main_settings(sum: &TransactionSummary) -> String {
    match sum.settings.get_key_value("isolation") {
        _ if sum.settings.is_empty() => String::new(),
        Some(isolation) => format!(" with {}", in_code([isolation].into_iter())),
        None => format!(" with {}", in_code(sum.settings.iter())),
    }
}

/// Returns words such as `12 lost updates`.
pub(crate) fn counted(anomaly: &Anomaly) -> String {
    let name = anomaly.kind.name();
    let noun = name.split(" (").next().unwrap_or(name);
    let words = match anomaly.kind {
        Kind::BrokenAtomicity | Kind::TwoHolders => format!("{} of {noun}", plural(anomaly.count, "case")),
        _ => plural(anomaly.count, noun),
    };
    if anomaly.on_replica { words + " on replicas" } else { words }
}

fn anomalies(sum: &TransactionSummary, is_wanted: impl Fn(&Anomaly) -> bool) -> Option<String> {
    let all =
        Vec::from_iter(sum.anomalies.iter().map(|it| &it.anomaly).filter(|it| is_wanted(it)).map(counted));
    (!all.is_empty()).then(|| listed(&all))
}

fn held(model: Level) -> String {
    format!("{} held", if model == Level::None { "no model" } else { model.name() })
}

/// Returns the model that held on the way of the writes, and the anomalies there.
pub(crate) fn result(sum: &TransactionSummary) -> String {
    let verdict = match (sum.held, &sum.why_untested) {
        (Some(model), _) if sum.settings.get("isolation").is_some_and(|level| level == model.name()) => {
            held(model) + ", which is the isolation level"
        }
        // Fenced locks are the default of Firedrill's clients. The report lists them with the settings.
        (Some(model), _) if sum.settings.iter().all(|(name, value)| name == "locks" && value == "fenced") => {
            held(model)
        }
        (Some(model), _) => held(model) + &with_main_settings(sum),
        (None, Some(why)) => format!("not tested: {}", why.trim_end_matches('.')),
        (None, None) => "not tested".to_owned(),
    };
    // A lost commit is damage whatever the promise says, so it is never called allowed.
    let is_lost = |it: &Anomaly| it.kind == Kind::LostCommit && !it.breaks_promise;
    let forbidden = anomalies(sum, |it| !it.on_replica && it.breaks_promise);
    let allowed = anomalies(sum, |it| !it.on_replica && !it.breaks_promise && !is_lost(it));
    let label = if sum.promise.is_some() { "allowed" } else { "seen" };
    let parts = [
        Some(if sum.lost > 0 && sum.held.is_some() {
            format!("for the transactions that were not lost, {verdict}")
        } else {
            verdict
        }),
        forbidden.map(|all| format!("forbidden: {all}")),
        anomalies(sum, is_lost).map(|all| format!("{all}, judged as lost writes")),
        allowed.map(|all| format!("{label}: {all}")),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join("; ")
}

/// Returns how stale the reads from replicas were, and the anomalies that these figures do not show.
pub(crate) fn replica_reads(sum: &TransactionSummary) -> Option<String> {
    let ReplicaReads { reads, stale, staleness_ms_max, after_own_write, without_own_write, .. } =
        *sum.replicas.as_ref()?;
    if reads == 0 {
        return Some("not tested: no read from a replica succeeded".to_owned());
    }
    let staleness = match (stale, staleness_ms_max) {
        (0, _) => format!("none of {} stale", count(reads)),
        (_, Some(age)) => format!("{} of {} stale, by up to {}", count(stale), count(reads), ms(age)),
        (_, None) => format!("{} of {} stale", count(stale), count(reads)),
    };
    let own = match (after_own_write, without_own_write) {
        (0, _) => "none followed a write of its client".to_owned(),
        (_, 0) => "clients read their own writes".to_owned(),
        (all, some) => {
            format!("clients missed their own write in {} of {}", count(some), plural(all, "read"))
        }
    };
    let others =
        anomalies(sum, |it| it.on_replica && !matches!(it.kind, Kind::StaleRead | Kind::SessionOrder));
    Some(Vec::from_iter([staleness, own].into_iter().chain(others)).join("; "))
}

/// Returns the model that must hold on the way of the writes, with its source.
pub(crate) fn promise(sum: &TransactionSummary) -> String {
    match &sum.promise {
        Some(it) => match &it.source {
            Some(source) => format!("{} (source: {})", it.model.name(), source.trim_end_matches('.')),
            None => format!("{}, which you demand", it.model.name()),
        },
        None => "none is known for these settings".to_owned(),
    }
}

/// Returns the sentences for the summary of a campaign. That is plain text, which shows no code.
pub(crate) fn sentences(sum: &TransactionSummary, names_scenarios: bool) -> Vec<String> {
    let place =
        if names_scenarios { format!(" in {}", some_scenarios(&sum.scenarios)) } else { String::new() };
    let mut all = vec![format!("Transactions{place}: {}.", result(sum).replace('`', ""))];
    all.extend(replica_reads(sum).map(|words| format!("Reads from replicas{place}: {words}.")));
    all
}

/// Returns all facts, each with its label.
pub(crate) fn facts(sum: &TransactionSummary) -> Vec<(&'static str, String)> {
    let load = format!(
        "{} committed, {} aborted and {} with an unknown outcome; {} concurrent",
        count(sum.committed),
        count(sum.aborted),
        count(sum.unknown),
        count(sum.concurrent)
    );
    let mut all = vec![("Result", result(sum)), ("Promise", promise(sum))];
    if !sum.settings.is_empty() {
        all.push(("Settings", in_code(sum.settings.iter())));
    }
    all.push(("Load", load));
    if let Some((reads, words)) = sum.replicas.as_ref().zip(replica_reads(sum)) {
        let model = reads.held.map(|model| format!("; with these reads, {}", held(model)));
        let demand = reads.demand.map(|model| format!("; you demand {}", model.name()));
        all.push(("Replica reads", String::from_iter([Some(words), model, demand].into_iter().flatten())));
    }
    all
}

/// Returns the unmeasured changes for the allowed anomalies, each with the anomalies that it is meant for.
pub(crate) fn preventions<'a>(
    campaign: &'a Campaign,
    sum: &TransactionSummary,
) -> Vec<(&'a Prevention, String)> {
    let own = campaign.cover.preventions.iter().filter(|it| it.change.fits == sum.scenarios);
    let with_anomalies = |it: &'a Prevention| {
        let is_meant = |anomaly: &Anomaly| !anomaly.breaks_promise && kind_of(anomaly).name() == it.clue;
        Some((it, format!("Against the {}", anomalies(sum, is_meant)?)))
    };
    own.filter_map(with_anomalies).collect()
}

impl Prevention {
    /// Says that the change was not measured, and how to have it measured.
    pub(crate) fn way_to_measure(&self) -> String {
        match &self.demand {
            Some(line) => format!("It was not measured. To measure it, add `{line}` to firedrill.yaml."),
            None => "It was not measured.".to_owned(),
        }
    }
}

/// Returns the few sentences that a terminal has about the anomalies which fail nothing.
pub(crate) fn note_on_allowed(campaign: &Campaign, sum: &TransactionSummary) -> Option<String> {
    sum.anomalies.iter().find(|it| !it.anomaly.breaks_promise)?;
    let mut sentences =
        vec!["The report has an example of each kind of inconsistent transaction or read.".to_owned()];
    let all = preventions(campaign, sum);
    let mut changes: Vec<&str> = Vec::new();
    for (it, _) in &all {
        // The report has the purpose of each change.
        let change = it.change.change.split(", so that").next().unwrap_or_default().trim_end_matches('.');
        if !changes.contains(&change) {
            changes.push(change);
        }
    }
    if !changes.is_empty() {
        sentences.push(format!("Not measured: {}.", changes.join(". ")));
    }
    if let Some(line) = all.iter().find_map(|(it, _)| it.demand.as_ref()) {
        let which = if changes.len() > 1 { "the first change" } else { "that" };
        sentences.push(format!("To measure {which}, add `{line}` to firedrill.yaml."));
    }
    Some(sentences.join(" "))
}
