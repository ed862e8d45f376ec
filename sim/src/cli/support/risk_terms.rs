//! Decides whether a result stays within the terms on which the user has accepted a risk.

use super::accept::drill_name;
use crate::scenario::Span;
use crate::scenario::risks::{Risk, Risks};
use firedrill_reports::cover::listed;
use firedrill_reports::result::cause::{Harm, NamedCause, Symptom};
use firedrill_reports::result::{Acceptance, ScenarioResult, ScenarioSummary, Verdict};
use firedrill_reports::text::ms;

/// These metrics count only writes that the time of a loss includes.
const LOSS_METRICS: [&str; 10] = [
    "rpo.before_host_crash",
    "rpo.longest",
    "rpo.span",
    "rpo.writes",
    "rpo.bytes",
    "rpo.runs_with_loss",
    "clients.lost_later",
    "restore.loss",
    "split_brain.divergent_writes",
    "split_brain.lost_writes",
];

const LACKS_EVIDENCE: &str = "the runs lack evidence";
const LACKS_OWN_DATA: &str = "a loss of your own data is another kind of failure";

/// Compares a result with the terms of its drill's risk on a day such as `2027-03-31`.
pub(crate) fn judge(risk: &Risk, result: &ScenarioResult, day: &str) -> Acceptance {
    let mut acceptance = Acceptance::default();
    acceptance.reason.clone_from(&risk.reason);
    acceptance.terms = terms(risk);
    if result.summary.verdict != Verdict::Ok {
        acceptance.objection = objection(risk, result, day);
        acceptance.applies = acceptance.objection.is_none();
    }
    acceptance
}

/// Compares each cause of a failure with the risks that name a cause. Returns `None` if no risk names any of them.
pub(crate) fn judge_causes(risks: &Risks, s: &ScenarioSummary, day: &str) -> Option<Acceptance> {
    let mut used: Vec<&Risk> = Vec::new();
    let mut objections = Vec::from_iter((!s.has_certainly_failed()).then(|| LACKS_EVIDENCE.to_owned()));
    for cause in causes(s) {
        match closest_risk(risks, &s.name, cause, day) {
            Some((risk, objection)) => {
                used.push(risk);
                objections.extend(objection);
            }
            None => objections.push(format!("`{}` is another cause", cause.name)),
        }
    }
    let mut reasons = Vec::from_iter(used.iter().map(|risk| risk.reason.trim()));
    reasons.dedup();
    let mut acceptance = Acceptance::default();
    acceptance.reason = reasons.join("; ");
    acceptance.terms = used.iter().flat_map(|risk| terms(risk)).collect();
    acceptance.applies = objections.is_empty();
    acceptance.objection = objections.into_iter().next();
    (!used.is_empty()).then_some(acceptance)
}

/// Returns the risk that covers a cause in a scenario, or else another one for that cause with the objection to it.
pub(crate) fn closest_risk<'a>(
    risks: &'a Risks,
    scenario: &str,
    cause: &NamedCause,
    day: &str,
) -> Option<(&'a Risk, Option<String>)> {
    let own = risks.values().filter(|risk| risk.cause.as_ref() == Some(&cause.name));
    own.map(|risk| (risk, cause_objection(risk, scenario, cause, day)))
        .min_by_key(|(risk, objection)| (objection.is_some(), !includes(risk, scenario)))
}

/// Returns the causes of all failed runs of a scenario.
pub(crate) fn causes(s: &ScenarioSummary) -> &[NamedCause] {
    s.cause.as_ref().map_or(&[], |cause| &cause.named)
}

/// Returns the cause, the drills, the date and the bounds of a risk in words.
pub(crate) fn terms(risk: &Risk) -> Vec<String> {
    let all = [
        risk.cause.as_ref().map(|cause| format!("cause `{cause}`")),
        (!risk.drills.is_empty()).then(|| format!("only in {}", listed(&risk.drills))),
        risk.until.as_ref().map(|day| format!("until {day}")),
        risk.rto.map(|time| format!("recovery within {time}")),
        risk.rpo.map(|time| format!("a loss of at most {time}")),
    ];
    all.into_iter().flatten().collect()
}

/// Whether a result has failed within the terms of a risk, apart from their last day.
pub(crate) fn holds_on_some_day(risk: &Risk, result: &ScenarioResult) -> bool {
    // Days are compared as texts, and the empty one is before all others.
    judge(risk, result, "").applies
}

/// Whether a risk that names a cause is about this scenario.
pub(crate) fn includes(risk: &Risk, scenario: &str) -> bool {
    risk.drills.is_empty() || risk.drills.iter().any(|it| it == scenario || it == drill_name(scenario))
}

/// Without a bound or a kind, the user has accepted every failure of the drill or by the cause.
pub(crate) fn accepts_every_kind(risk: &Risk) -> bool {
    risk.kinds.is_empty() && risk.rto.is_none() && risk.rpo.is_none()
}

/// Whether a bound or a kind of the risk is about this expectation. A bound covers only what it measures.
fn names(risk: &Risk, expectation: &str) -> bool {
    let parsed = firedrill_checkers::expect::parse(expectation).ok();
    let metric = parsed.as_ref().map_or("", |it| it.subject.name());
    risk.rto.is_some() && ScenarioResult::is_recovery_metric(metric)
        || risk.rpo.is_some() && LOSS_METRICS.contains(&metric)
        || risk.kinds.iter().any(|kind| match metric {
            "split_brain.divergent_writes" | "split_brain.lost_writes" => {
                [Symptom::Loss, Symptom::SplitBrain].contains(kind)
            }
            "runbook.succeeds" => false,
            _ => Harm::kind_of(expectation, metric) == Some(*kind),
        })
}

/// Works as [`names`] for a risk with a cause. A harm without a kind is part of its cause's name.
pub(crate) fn names_harm(risk: &Risk, harm: &Harm) -> bool {
    harm.kind.is_none_or(|kind| risk.kinds.contains(&kind)) || names(risk, &harm.expect)
}

fn objection(risk: &Risk, result: &ScenarioResult, day: &str) -> Option<String> {
    let s = &result.summary;
    if let Some(why) = invalidity(risk, day) {
        return Some(why);
    } else if !s.has_certainly_failed() {
        return Some(LACKS_EVIDENCE.to_owned());
    } else if let Some(failure) = s.unmet().find(|it| !accepts_every_kind(risk) && !names(risk, it)) {
        return Some(format!("`{failure}` is another kind of failure"));
    } else if forbids_loss_of_own_data(risk) && s.whole.as_ref().is_some_and(|it| it.lacks_own_data) {
        return Some(LACKS_OWN_DATA.to_owned());
    }
    excess("recovery", risk.rto, result.worst_recovery_ms())
        .or_else(|| excess("loss", risk.rpo, result.worst_loss_ms()))
}

/// Returns the reason why a risk that names this cause does not cover its harms in a scenario.
pub(crate) fn cause_objection(risk: &Risk, scenario: &str, cause: &NamedCause, day: &str) -> Option<String> {
    if let Some(why) = invalidity(risk, day) {
        return Some(why);
    } else if !includes(risk, scenario) {
        return Some("it does not name this drill".to_owned());
    } else if cause.is_vague && risk.drills.is_empty() {
        return Some(format!(
            "`{}` can stand for several weaknesses, so its entry needs `drills`",
            cause.name
        ));
    }
    cause.harms.iter().find_map(|harm| match harm.kind {
        _ if !accepts_every_kind(risk) && !names_harm(risk, harm) => {
            Some(format!("`{}` is another kind of failure", harm.expect))
        }
        Some(Symptom::Outage | Symptom::Application) => excess("recovery", risk.rto, harm.ms),
        Some(Symptom::Loss) => excess("loss", risk.rpo, harm.ms),
        _ => (harm.lacks_own_data && forbids_loss_of_own_data(risk)).then(|| LACKS_OWN_DATA.to_owned()),
    })
}

fn invalidity(risk: &Risk, day: &str) -> Option<String> {
    let expired = risk.until.as_deref().filter(|until| *until < day);
    let invalid = risk.validate().err().map(|why| why.to_string());
    invalid.or_else(|| expired.map(|until| format!("it was accepted only until {until}")))
}

fn forbids_loss_of_own_data(risk: &Risk) -> bool {
    !risk.kinds.is_empty() && !risk.kinds.contains(&Symptom::Loss)
}

fn excess(what: &str, bound: Option<Span>, figure_ms: Option<f64>) -> Option<String> {
    let bound = bound?;
    match figure_ms {
        Some(figure) if figure * 1e3 <= bound.micros() as f64 => None,
        Some(figure) => Some(format!("the {what} of {} exceeds the accepted {bound}", ms(figure))),
        None => Some(format!("the {what} has no measured limit, and only {bound} is accepted")),
    }
}
