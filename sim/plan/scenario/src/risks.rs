//! Defines the risks that a user has accepted, and decides whether a result stays within them.

use crate::Span;
use firedrill_input::{Error, Ledger, Place, text, yaml};
use firedrill_reports::result::cause::Symptom;
use firedrill_reports::result::{Acceptance, Judgement, ScenarioResult, Verdict};
use firedrill_reports::text::ms;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;

const HELP: &str = "`firedrill manual risks` has the fields";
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

/// The accepted risks, by the names of their drills.
pub type Risks = BTreeMap<String, Risk>;

/// The terms on which a drill may fail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "fields, as in `{reason: TEXT}`")]
#[non_exhaustive]
pub struct Risk {
    pub reason: String,
    /// The last day on which it is accepted, in UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    until: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rto: Option<Span>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rpo: Option<Span>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    kinds: Vec<Symptom>,
}

/// Reads a YAML or JSON file that maps the names of drills to risks, with or without the key `accept` above them.
///
/// # Errors
/// The file cannot be read, or a risk is invalid.
pub fn read(path: &Path) -> Result<Risks, Error> {
    let ledger = Ledger::default();
    let place = Place::of(path);
    let documents = yaml::documents(&ledger, &text::read(&ledger, path)?, &place)?;
    let top = documents.first().filter(|_| documents.len() == 1).map(|it| it.cursor());
    let all = top.map(|top| {
        ["x-firedrill", "accept"].into_iter().fold(top, |outer, key| {
            if outer.fields().count() == 1 && outer.get(key).exists() { outer.get(key) } else { outer }
        })
    });
    let all = all
        .filter(|all| all.is_map())
        .ok_or_else(|| place.error("expected lines such as `volume-lost: {reason: TEXT}`", HELP))?;
    let entry = |(drill, fields): (&str, yaml::Cursor<'_>)| {
        let risk = Risk::deserialize(fields.peek_json()).map_err(|why| why.to_string());
        let risk = risk.and_then(|risk| risk.check().map(|()| risk));
        Ok((drill.to_owned(), risk.map_err(|why| fields.error(&why, HELP))?))
    };
    all.fields().map(entry).collect()
}

impl Risk {
    /// # Errors
    /// The reason is empty, or `until` is no day.
    pub fn check(&self) -> Result<(), String> {
        // Days are compared as texts, so they need their leading zeros.
        let is_day =
            |text: &&String| text.parse::<chrono::NaiveDate>().is_ok_and(|day| day.to_string() == **text);
        match self.until.as_ref().filter(|text| !is_day(text)) {
            Some(text) => Err(format!("`until` is `{text}`: write a day such as 2027-03-31")),
            None if self.reason.trim().is_empty() => Err("an accepted risk needs a `reason`".to_owned()),
            None => Ok(()),
        }
    }

    /// Compares a result with these terms on a day such as `2027-03-31`.
    pub fn judge(&self, result: &ScenarioResult, day: &str) -> Acceptance {
        let terms = [
            self.until.as_ref().map(|day| format!("until {day}")),
            self.rto.map(|time| format!("recovery within {time}")),
            self.rpo.map(|time| format!("a loss of at most {time}")),
        ];
        let mut acceptance = Acceptance::default();
        acceptance.reason.clone_from(&self.reason);
        acceptance.terms = terms.into_iter().flatten().collect();
        if result.summary.verdict != Verdict::Ok {
            acceptance.objection = self.objection(result, day);
            acceptance.applies = acceptance.objection.is_none();
        }
        acceptance
    }

    /// Without a bound or a kind, the user has accepted every failure of the drill. A bound covers only what it measures.
    fn covers(&self, expectation: &str) -> bool {
        let parsed = firedrill_checkers::expect::parse(expectation).ok();
        let metric = parsed.as_ref().map_or("", |it| it.subject.name());
        self.kinds.is_empty() && self.rto.is_none() && self.rpo.is_none()
            || self.rto.is_some() && ScenarioResult::is_recovery_metric(metric)
            || self.rpo.is_some() && LOSS_METRICS.contains(&metric)
            || self.kinds.iter().any(|kind| match metric {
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

    fn objection(&self, result: &ScenarioResult, day: &str) -> Option<String> {
        let s = &result.summary;
        if let Err(why) = self.check() {
            return Some(why);
        } else if let Some(until) = self.until.as_deref().filter(|until| *until < day) {
            return Some(format!("it was accepted only until {until}"));
        } else if !matches!(s.verdict, Verdict::TargetMissed | Verdict::Stuck | Verdict::Safety)
            || !s.unproven.is_empty()
            || s.expectations.iter().any(|it| it.verdict == Judgement::Inconclusive)
        {
            return Some("the runs lack evidence".to_owned());
        } else if let Some(failure) = s.unmet().find(|failure| !self.covers(failure)) {
            return Some(format!("`{failure}` is another kind of failure"));
        }
        if !self.kinds.is_empty()
            && !self.kinds.contains(&Symptom::Loss)
            && s.whole.as_ref().is_some_and(|it| it.lacks_own_data)
        {
            return Some("a loss of your own data is another kind of failure".to_owned());
        }
        let bounds =
            [("recovery", self.rto, result.worst_recovery_ms()), ("loss", self.rpo, result.worst_loss_ms())];
        bounds.into_iter().find_map(|(what, bound, figure)| {
            let bound = bound?;
            match figure {
                Some(figure) if figure * 1e3 <= bound.micros() as f64 => None,
                Some(figure) => Some(format!("the {what} of {} exceeds the accepted {bound}", ms(figure))),
                None => Some(format!("the {what} has no measured limit, and only {bound} is accepted")),
            }
        })
    }
}
