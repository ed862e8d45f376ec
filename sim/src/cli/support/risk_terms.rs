//! Decides whether a result stays within the terms on which the user has accepted a risk.

use crate::scenario::risks::Risk;
use firedrill_reports::result::cause::Symptom;
use firedrill_reports::result::{Acceptance, Judgement, ScenarioResult, Verdict};
use firedrill_reports::text::ms;

/// These metrics count only writes that the time of a loss includes.
const LOSS_METRICS: [&str; 9] = [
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

/// Compares a result with the terms of a risk on a day such as `2027-03-31`.
pub(crate) fn judge(risk: &Risk, result: &ScenarioResult, day: &str) -> Acceptance {
    let terms = [
        risk.until.as_ref().map(|day| format!("until {day}")),
        risk.rto.map(|time| format!("recovery within {time}")),
        risk.rpo.map(|time| format!("a loss of at most {time}")),
    ];
    let mut acceptance = Acceptance::default();
    acceptance.reason.clone_from(&risk.reason);
    acceptance.terms = terms.into_iter().flatten().collect();
    if result.summary.verdict != Verdict::Ok {
        acceptance.objection = objection(risk, result, day);
        acceptance.applies = acceptance.objection.is_none();
    }
    acceptance
}

/// Whether a result has failed within the terms of a risk, apart from their last day.
pub(crate) fn holds_on_some_day(risk: &Risk, result: &ScenarioResult) -> bool {
    // Days are compared as texts, and the empty one is before all others.
    judge(risk, result, "").applies
}

/// Without a bound or a kind, the user has accepted every failure of the drill. A bound covers only what it measures.
fn covers(risk: &Risk, expectation: &str) -> bool {
    let parsed = firedrill_checkers::expect::parse(expectation).ok();
    let metric = parsed.as_ref().map_or("", |it| it.subject.name());
    risk.kinds.is_empty() && risk.rto.is_none() && risk.rpo.is_none()
        || risk.rto.is_some() && ScenarioResult::is_recovery_metric(metric)
        || risk.rpo.is_some() && LOSS_METRICS.contains(&metric)
        || risk.kinds.iter().any(|kind| match metric {
            "split_brain.divergent_writes" | "split_brain.lost_writes" => {
                [Symptom::Loss, Symptom::SplitBrain].contains(kind)
            }
            "restore.holes" | "rpo.duplicates" | "rpo.phantom_writes" | "rpo.unexpected" => {
                *kind == Symptom::Inconsistency
            }
            "runbook.succeeds" => false,
            _ => Symptom::of(expectation) == Some(*kind),
        })
}

fn objection(risk: &Risk, result: &ScenarioResult, day: &str) -> Option<String> {
    let s = &result.summary;
    if let Err(why) = risk.validate() {
        return Some(why.to_string());
    } else if let Some(until) = risk.until.as_deref().filter(|until| *until < day) {
        return Some(format!("it was accepted only until {until}"));
    } else if !matches!(s.verdict, Verdict::TargetMissed | Verdict::Stuck | Verdict::Safety)
        || !s.unproven.is_empty()
        || s.expectations.iter().any(|it| it.verdict == Judgement::Inconclusive)
    {
        return Some("the runs lack evidence".to_owned());
    } else if let Some(failure) = s.unmet().find(|failure| !covers(risk, failure)) {
        return Some(format!("`{failure}` is another kind of failure"));
    }
    if !risk.kinds.is_empty()
        && !risk.kinds.contains(&Symptom::Loss)
        && s.whole.as_ref().is_some_and(|it| it.lacks_own_data)
    {
        return Some("a loss of your own data is another kind of failure".to_owned());
    }
    let bounds =
        [("recovery", risk.rto, result.worst_recovery_ms()), ("loss", risk.rpo, result.worst_loss_ms())];
    bounds.into_iter().find_map(|(what, bound, figure)| {
        let bound = bound?;
        match figure {
            Some(figure) if figure * 1e3 <= bound.micros() as f64 => None,
            Some(figure) => Some(format!("the {what} of {} exceeds the accepted {bound}", ms(figure))),
            None => Some(format!("the {what} has no measured limit, and only {bound} is accepted")),
        }
    })
}
