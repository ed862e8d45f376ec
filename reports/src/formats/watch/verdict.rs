//! States the result of a run in a headline that begins with whatever decided it, and chooses the clues of its cause.

use super::{Judged, Objection, cost, side_services};
use crate::analysis::application::returns;
use crate::analysis::damage;
use crate::result::StoredRun;
use crate::result::cause::{Cause, Clue, ClueKind, Symptom};
use crate::run::clues::{Knowledge, clues};
use crate::run::lanes::judged_outage;
use crate::text::{capitalised, ms, plural};
use firedrill_checkers::expect::Expectation;
use firedrill_checkers::measure::account::{AnomalyKind, Ending};
use firedrill_checkers::measure::{Linearizability, Measurement};
use firedrill_checkers::record::properties::PropertyKind;
use firedrill_checkers::text::listed;
use firedrill_contract::terms::CompactSort;

/// A headline states at most this many symptoms.
const STATED: usize = 2;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    Failed,
    Inconclusive,
    /// The run has met its expectations, but shows damage.
    Damaged,
    Passed,
}

pub(super) struct Verdict {
    pub standing: Standing,
    pub headline: String,
    /// The expectations that were not met, or else the reason for the standing.
    pub remarks: Vec<String>,
    /// The symptom that has decided the failure comes first.
    pub symptoms: Vec<Symptom>,
    pub clues: Vec<Clue>,
    pub cause_in_words: Vec<String>,
}

impl Verdict {
    pub fn of(run: &StoredRun, judged: Judged) -> Verdict {
        let Judged { expect, objections, cause: known, explanation } = judged;
        let measured = &run.measurement;
        let has_failed =
            known.is_some() || objections.iter().any(|it| !matches!(it, Objection::Inconclusive(_)));
        let stated = Vec::from_iter(objections.iter().map(Objection::to_string));
        let (standing, remarks) = match (has_failed, objections) {
            (true, _) => (Standing::Failed, stated),
            (false, []) => unbroken(measured, expect),
            (false, _) => (Standing::Inconclusive, stated),
        };
        let mut verdict = Verdict {
            standing,
            headline: String::new(),
            remarks,
            symptoms: if has_failed { symptoms(measured, objections) } else { Vec::new() },
            clues: Vec::new(),
            cause_in_words: Vec::new(),
        };
        if !verdict.symptoms.is_empty() {
            let cause = cause(run, &verdict.symptoms, known);
            verdict.cause_in_words = old_primaries(run, &cause).chain(cause.sentences()).collect();
            verdict.clues = cause.clues.iter().filter(|clue| cause.states(clue)).cloned().collect();
        }
        if !explanation.is_empty() {
            verdict.cause_in_words = explanation.to_vec();
        }
        verdict.headline = verdict.sentences(measured, objections).join(" ");
        verdict
    }

    fn sentences(&self, measured: &Measurement, objections: &[Objection]) -> Vec<String> {
        if let Some(problem) = measured.problems().first() {
            return vec![format!(
                "The programs did not work: {}",
                problem.lines().next().unwrap_or_default()
            )];
        }
        let of_symptom = |symptom: &Symptom| sentence(*symptom, measured);
        let mut stated = Vec::from_iter(self.symptoms.iter().filter_map(of_symptom));
        stated.dedup();
        stated.truncate(STATED);
        if !stated.is_empty() {
            return stated;
        }
        // The database's clients can be content while the application or a side service is not.
        let beside = [Symptom::Application, Symptom::SideService].iter().filter_map(of_symptom);
        let unmet = objections.first().filter(|it| it.expectation().is_some());
        unmet
            .map(|it| capitalised(&it.to_string()) + ".")
            .into_iter()
            .chain(beside)
            .chain(cost::sentences(measured))
            .collect()
    }
}

/// Only a run that proves something and lost nothing has simply passed.
fn unbroken(run: &Measurement, expect: &[Expectation]) -> (Standing, Vec<String>) {
    let has_changed = run.steady_state.as_ref().and_then(|it| it.changed()) > Some(0);
    let (standing, words) = match damage::required(expect) {
        _ if !run.problems().is_empty() => (Standing::Inconclusive, "Nothing was measured.".to_owned()),
        _ if run.inert() => (Standing::Inconclusive, "A fault had no effect in this run.".to_owned()),
        _ if !run.shortened.is_empty() => (Standing::Inconclusive, run.shortened.join("; ") + "."),
        Some(damage) => (Standing::Damaged, capitalised(&damage::as_expected(damage)) + "."),
        None => {
            let is_damaged = run.rpo.lost_any() || run.stuck || has_changed;
            let standing = if is_damaged { Standing::Damaged } else { Standing::Passed };
            (standing, "This run met all expectations.".to_owned())
        }
    };
    (standing, vec![words])
}

fn symptoms(measured: &Measurement, objections: &[Objection]) -> Vec<Symptom> {
    let broken = objections.iter().filter_map(Objection::expectation);
    // An expectation that requires damage is broken by the lack of a symptom.
    let limits = broken.filter(|it| damage::required([*it]).is_none());
    let mut all = Vec::new();
    for symptom in limits.filter_map(Expectation::symptom).chain(measured.stuck.then_some(Symptom::Outage)) {
        if !all.contains(&symptom) {
            all.push(symptom);
        }
    }
    let mut anomalies = measured.transactions.iter().flat_map(|it| &it.anomalies);
    let has_anomaly = anomalies.any(|it| it.breaks_promise);
    // A lost write also breaks linearizability, and is the plainer statement.
    all.compact_sort_by_key(|symptom| match symptom {
        Symptom::Property => 0,
        Symptom::Inconsistency if has_anomaly && !measured.rpo.lost_any() => 1,
        Symptom::Application => 2,
        Symptom::SideService | Symptom::Damage => 3,
        Symptom::Loss => 4,
        Symptom::Inconsistency => 6,
        _ => 5,
    });
    // A loss that no expectation limits may still be the reason for an inconsistency.
    if all == [Symptom::Inconsistency] && !has_anomaly && measured.rpo.lost_any() {
        all.push(Symptom::Loss);
    }
    all
}

fn cause(run: &StoredRun, symptoms: &[Symptom], known: Option<&Cause>) -> Cause {
    // The cause of a scenario may quote other runs, whose moments mean nothing in this one.
    let is_own = |clue: &&Clue| !clue.text.starts_with("Seed ");
    let mut all = Vec::from_iter(known.iter().flat_map(|it| &it.clues).filter(is_own).cloned());
    let is_explained = |symptom: &Symptom| all.iter().any(|clue| clue.explains.contains(symptom));
    if !symptoms.iter().all(is_explained) && run.measurement.problems().is_empty() {
        all.extend(clues(&run.records, &run.measurement, &Knowledge::default()));
    }
    Cause::of(run.seed, &all, symptoms)
}

/// The clue of a changed side service says only what it does, and its connections may show why.
fn old_primaries(run: &StoredRun, cause: &Cause) -> impl Iterator<Item = String> {
    let changed = cause
        .clues
        .iter()
        .filter(|clue| matches!(clue.clue_kind(), ClueKind::ChangedContainer | ClueKind::StoppedWork));
    changed.filter_map(|clue| {
        let since = side_services::changes(run, &clue.member).first()?.since;
        Some(side_services::old_primary(run, &clue.member, since)?.sentence)
    })
}

/// Returns the sentence about a symptom, if the run shows it.
fn sentence(symptom: Symptom, measured: &Measurement) -> Option<String> {
    match symptom {
        Symptom::Application => application(measured),
        Symptom::Inconsistency => inconsistency(measured),
        Symptom::Outage if measured.never_served => Some("No request ever succeeded.".to_owned()),
        Symptom::Outage => outage(measured),
        Symptom::Loss => damage::loss(&measured.rpo).map(|loss| capitalised(&loss) + "."),
        Symptom::SplitBrain => match &measured.split_brain.shared_address {
            Some(shared) => Some(damage::shared_address(shared) + "."),
            None if measured.split_brain.ms > 0.0 => {
                Some(format!("Two primaries accepted writes for {}.", ms(measured.split_brain.ms)))
            }
            None => None,
        },
        Symptom::Redundancy => {
            let problem = measured.whole.as_ref()?.flaws.first()?;
            Some(match problem.member.as_str() {
                "" => format!("The deployment did not fully recover: {}.", problem.what),
                member => {
                    format!("The deployment did not fully recover: {member} still has a problem at the end.")
                }
            })
        }
        Symptom::Failover => {
            Some(format!("The run had {}.", plural(measured.failover.count.into(), "failover")))
        }
        Symptom::SideService => {
            let changed = measured.steady_state.as_ref()?.containers.iter().filter(|it| it.has_changed());
            let names = Vec::from_iter(changed.map(|it| it.name.as_str()));
            let noun = if names.len() > 1 { "services" } else { "service" };
            (!names.is_empty()).then(|| {
                format!("The side {noun} {} did not return to normal after the fault.", listed(&names))
            })
        }
        Symptom::Damage => match measured.account.damage.first()? {
            firedrill_checkers::measure::account::Damage::StoppedWork { container, .. } => {
                sentence(Symptom::SideService, measured)
                    .or_else(|| Some(format!("The side service {container} has stopped working.")))
            }
            _ => Some("Something is worse after the recovery than before the fault.".to_owned()),
        },
        Symptom::Property => {
            let (property, failure) = measured.properties()?.first_failure()?;
            let noun = match property.kind {
                PropertyKind::Exit => "test command",
                PropertyKind::Invariant => "invariant",
                _ => "assertion",
            };
            Some(format!("The {noun} \u{201c}{}\u{201d} failed on {}.", property.message, failure.node))
        }
    }
}

fn application(measured: &Measurement) -> Option<String> {
    let it = measured.application.as_ref()?;
    let recovery = it.recovery.filter(|span| span.ms > 0.0)?;
    let what = if recovery.censored { "did not recover" } else { "had an outage" };
    Some(format!("The application {} {what}: {}.", it.service, returns(it)))
}

fn outage(measured: &Measurement) -> Option<String> {
    if judged_outage(measured)
        .is_some_and(|outage| outage.ending == Ending::WithFault || outage.only_new_connections)
    {
        return cost::outage(measured);
    }
    match measured.rto.judged().filter(|span| span.ms > 0.0) {
        Some(span) if span.censored => {
            Some(format!("Writes did not recover: their outage lasted at least {}.", ms(span.ms)))
        }
        Some(span) => Some(format!("The outage of writes lasted {}.", ms(span.ms))),
        None if measured.clients.no_answer?.ms > 0.0 => cost::outage(measured),
        None => None,
    }
}

fn inconsistency(measured: &Measurement) -> Option<String> {
    let anomalies = measured.transactions.iter().flat_map(|it| &it.anomalies);
    let forbidden = Vec::from_iter(anomalies.filter(|it| it.breaks_promise).map(|it| it.kind.name()));
    if !forbidden.is_empty() {
        return Some(format!("Transactions showed a forbidden anomaly: {}.", listed(&forbidden)));
    }
    if let Some(it) = measured.application.as_ref().filter(|it| it.violations > Some(0)) {
        return Some(format!("The application {} broke its invariant.", it.service));
    }
    match &measured.linearizable {
        Linearizability::Violated { key, why, .. } => {
            let kind = why.split(": ").next().unwrap_or_default();
            Some(format!("The history of {key} is not linearizable ({kind})."))
        }
        _ => {
            let stale =
                measured.account.anomalies.iter().find(|anomaly| anomaly.kind == AnomalyKind::StaleValue)?;
            Some(format!("Clients got {}.", plural(stale.cases, "stale read")))
        }
    }
}
