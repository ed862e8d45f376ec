//! Decides whether a failure stays within the terms on which the user has accepted a risk.

use crate::risks::accept::drill_name;
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::risks::{Bound, Day, Kind, Risk};
use firedrill_engine::scenario::{At, Scenario};
use firedrill_reports::cover::listed;
use firedrill_reports::result::cause::{Figure, Harm, NamedCause, Symptom};
use firedrill_reports::text::ms;

/// An accepted risk with its name.
#[derive(Clone, Debug)]
pub struct Entry {
    pub key: String,
    pub risk: Risk,
}

/// What the terms must know about a drill.
#[derive(Clone, Debug)]
pub struct Drill {
    /// The name of its scenario.
    pub name: String,
    /// The length of its longest fault, to which [`Bound::AfterFault`] adds.
    pub fault_ms: f64,
}

impl Drill {
    pub fn of(scenario: &Scenario) -> Drill {
        let micros = |fault: &Fault| match (fault.over_after(), fault.at()) {
            (Some(length), _) => length.micros(),
            _ if fault.stays() => 0,
            (None, At::Range(earliest, _) | At::Time(earliest)) => {
                scenario.heal_at().micros().saturating_sub(earliest.micros())
            }
            (None, _) => scenario.heal_at().micros(),
        };
        let longest = scenario.faults.iter().map(micros).max().unwrap_or(0);
        Drill { name: scenario.name.clone(), fault_ms: longest as f64 / 1e3 }
    }

    pub fn has_name(&self, name: &str) -> bool {
        name == self.name || name == drill_name(&self.name)
    }

    pub(crate) fn limit_ms(&self, bound: Bound) -> f64 {
        match bound {
            Bound::Time(time) => time.micros() as f64 / 1e3,
            Bound::AfterFault(time) => self.fault_ms + time.micros() as f64 / 1e3,
        }
    }
}

impl Entry {
    pub fn includes(&self, drill: &Drill) -> bool {
        match &self.risk.drills[..] {
            [] => drill.has_name(&self.key),
            names => names.iter().any(|name| drill.has_name(name)),
        }
    }

    /// Whether it names this cause, or is the drill's own entry for any cause.
    pub fn is_about(&self, drill: &Drill, cause: &NamedCause) -> bool {
        self.risk.cause.as_ref().map_or_else(|| self.includes(drill), |name| *name == cause.name)
    }

    pub fn has_expired(&self, today: Day) -> bool {
        self.risk.until.is_some_and(|until| until < today)
    }

    /// Returns the reason why it does not cover a cause that it [is about](Self::is_about). Without a day, its expiry
    /// does not count.
    pub fn objection(&self, drill: &Drill, cause: &NamedCause, today: Option<Day>) -> Option<String> {
        if let Err(why) = self.risk.validate() {
            return Some(why.to_string());
        }
        if !self.includes(drill) {
            return Some("it does not name this drill".to_owned());
        }
        if let Some(until) = self.risk.until
            && today.is_some_and(|today| self.has_expired(today))
        {
            return Some(format!("it was accepted only until {until}"));
        }
        cause.harms.iter().find_map(|harm| objection_to(&self.risk, drill, harm))
    }
}

pub(crate) fn bound_for(risk: &Risk, harm: &Harm) -> Option<Bound> {
    match harm.figure? {
        Figure::Outage => risk.rto,
        Figure::Loss => risk.rpo,
    }
}

/// Whether a kind or a bound of the risk is about this harm. A bound covers only what it measures.
pub(crate) fn names_harm(risk: &Risk, harm: &Harm) -> bool {
    risk.kinds.contains(&Kind(harm.kind)) || harm.is_all_in_figure && bound_for(risk, harm).is_some()
}

fn objection_to(risk: &Risk, drill: &Drill, harm: &Harm) -> Option<String> {
    if !names_harm(risk, harm) {
        return Some(format!("`{}` is another kind of failure (`{}`)", harm.expect, Kind(harm.kind)));
    }
    if harm.lacks_own_data && !risk.kinds.contains(&Kind(Some(Symptom::Loss))) {
        return Some("a loss of your own data is another kind of failure".to_owned());
    }
    let bound = bound_for(risk, harm)?;
    let what = if harm.figure == Some(Figure::Loss) { "loss" } else { "outage" };
    match (harm.ms, bound) {
        (None, _) => Some(format!("the {what} has no measured limit, and only {bound} is accepted")),
        (_, Bound::Time(_)) if harm.lasts_with_fault => {
            Some(format!("the {what} lasts as long as the fault, and only {bound} is accepted"))
        }
        (Some(length), _) if length <= drill.limit_ms(bound) => None,
        (Some(length), _) => Some(format!("the {what} of {} exceeds the accepted {bound}", ms(length))),
    }
}

/// Returns the cause, the drills, the date and the bounds of a risk in words.
pub fn terms(risk: &Risk) -> Vec<String> {
    let recovery = |bound| match bound {
        Bound::Time(time) => format!("recovery within {time}"),
        Bound::AfterFault(time) => format!("an outage as long as the fault lasts, plus at most {time}"),
    };
    let loss = |bound| match bound {
        Bound::Time(time) => format!("a loss of at most {time}"),
        Bound::AfterFault(time) => format!("a loss as long as the fault lasts, plus at most {time}"),
    };
    let all = [
        risk.cause.as_ref().map(|cause| format!("cause `{cause}`")),
        (!risk.drills.is_empty()).then(|| format!("only in {}", listed(&risk.drills))),
        risk.until.map(|day| format!("until {day}")),
        risk.rto.map(recovery),
        risk.rpo.map(loss),
    ];
    all.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// Returns the objection of an entry to a loss in `long-cut`, whose partition lasts 30 s.
    fn objection(key: &str, mut fields: Value, mut harm: Value) -> Option<String> {
        fields["reason"] = json!("rare");
        harm["figure"] = json!("loss");
        if harm.get("kind").is_none() {
            harm["kind"] = json!("loss");
            harm["is_all_in_figure"] = json!(true);
        }
        let entry = Entry { key: key.to_owned(), risk: serde_json::from_value(fields).unwrap() };
        let cause = serde_json::from_value(json!({"name": "lag", "harms": [harm]})).unwrap();
        entry.objection(&Drill { name: "shop/long-cut".to_owned(), fault_ms: 30_000.0 }, &cause, None)
    }

    #[test]
    fn a_loss_that_lasts_with_the_fault_needs_a_bound_that_says_so() {
        let with_fault = |ms: f64| json!({"ms": ms, "lasts_with_fault": true});
        for (rpo, harm, expected) in [
            ("45s", json!({"ms": 40_000.0}), ""),
            ("45s", with_fault(40_000.0), "the loss lasts as long as the fault, and only 45s is accepted"),
            ("fault + 10s", with_fault(40_000.0), ""),
            ("fault+10s", json!({"ms": 2_000.0}), ""),
            ("fault + 10s", with_fault(41_000.0), "the loss of 41.0 s exceeds the accepted fault + 10s"),
            ("fault + 1h", json!({}), "the loss has no measured limit, and only fault + 1h is accepted"),
        ] {
            assert_eq!(objection("long-cut", json!({"rpo": rpo}), harm).unwrap_or_default(), expected);
        }
    }

    #[test]
    fn an_entry_covers_only_the_drills_that_it_names() {
        let covers = |key, fields| objection(key, fields, json!({"ms": 1.0})).is_none();
        assert!(covers("long-cut", json!({"cause": "lag", "rpo": "5s"})));
        assert!(covers("lag", json!({"cause": "lag", "rpo": "5s", "drills": ["long-cut"]})));
        assert!(!covers("lag", json!({"cause": "lag", "rpo": "5s"})));
        assert!(!covers("long-cut", json!({"cause": "lag", "rpo": "5s", "drills": ["frozen"]})));
    }

    #[test]
    fn split_brain_needs_its_kind_and_stays_within_the_bound_for_a_loss() {
        let covers =
            |fields, ms| objection("long-cut", fields, json!({"kind": "split_brain", "ms": ms})).is_none();
        assert!(!covers(json!({"rpo": "5s"}), 1_000.0));
        assert!(covers(json!({"rpo": "5s", "kinds": ["split_brain"]}), 1_000.0));
        assert!(!covers(json!({"rpo": "5s", "kinds": ["split_brain"]}), 6_000.0));
    }

    #[test]
    fn a_stored_entry_without_a_bound_covers_nothing() {
        assert!(objection("long-cut", json!({}), json!({"ms": 1.0})).unwrap().contains("needs a bound"));
    }
}
