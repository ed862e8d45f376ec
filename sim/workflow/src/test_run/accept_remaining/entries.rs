//! Derives one entry of `accept` for each cause that still fails each drill.

use crate::risks::accept::{self, Accepted, drill_name};
use crate::risks::terms::{Drill, Entry, bound_for, names_harm, terms};
use firedrill_checkers::expect::Expectation;
use firedrill_containers::compose::settings::FILE_NAME;
use firedrill_engine::campaign::Job;
use firedrill_engine::scenario::Span;
use firedrill_engine::scenario::risks::{Bound, Day, Kind, Risk, Risks};
use firedrill_reports::cover::listed;
use firedrill_reports::result::cause::{Figure, Harm, NamedCause, Symptom};
use firedrill_reports::result::{Campaign, Judgement, ScenarioSummary, Verdict};
use std::collections::BTreeMap;
use std::time::Duration;

/// A bound is at least this multiple of the worst figure. The figures of other seeds are seldom a fifth higher.
const MARGIN: f64 = 1.5;
/// The round bounds in seconds. Longer ones are multiples of the last.
const BOUNDS: [u64; 13] = [1, 2, 3, 5, 10, 15, 20, 30, 45, 60, 90, 120, 300];
/// The recovery after a fault depends on the moment of the next retry, which differs between seeds.
const AFTER_FAULT_MIN: Span = Span::secs(10);

pub(super) struct Entries {
    /// The entries of the user's file, with the changes so far.
    recorded: Risks,
    changes: Vec<Change>,
    /// The last day of each entry that would be needed, but has expired.
    expired: BTreeMap<String, Day>,
    /// The scenarios that go on failing, because they lack evidence or have no cause.
    refused: Vec<String>,
    reason: String,
    today: Day,
}

struct Change {
    entry: Entry,
    verb: &'static str,
    /// A sentence on the cause in one run. Further seeds can show a cause that the user has never seen.
    example: Option<String>,
}

const ADDED: &str = "added";

/// One cause in one drill.
struct Case<'a> {
    drill: &'a Drill,
    cause: &'a NamedCause,
    /// The drill's limit for a loss, if it has met that.
    met_rpo: Option<Span>,
}

impl Entries {
    /// Returns the entries for the failures that the campaign does not accept. `recorded` are those of the user's file.
    pub(super) fn of(jobs: &[Job], campaign: &Campaign, recorded: &Risks, reason: &str) -> Entries {
        let mut entries = Entries::new(recorded, reason, accept::today());
        for (job, summary) in jobs.iter().zip(campaign.scenarios.iter().map(|result| &result.summary)) {
            if summary.verdict == Verdict::Ok || summary.is_accepted() {
                continue;
            }
            if !summary.can_be_accepted_by_cause() {
                entries.refused.push(summary.name.clone());
                continue;
            }
            let Accepted { drill, entries: hinted } = Accepted::of(job);
            for cause in accept::causes(summary).iter().filter(|cause| !cause.is_accepted) {
                entries.cover(&Case { drill: &drill, cause, met_rpo: met_rpo(summary) }, &hinted);
            }
        }
        entries
    }

    fn new(recorded: &Risks, reason: &str, today: Day) -> Entries {
        Entries {
            recorded: recorded.clone(),
            changes: Vec::new(),
            expired: BTreeMap::new(),
            refused: Vec::new(),
            reason: reason.trim().to_owned(),
            today,
        }
    }

    /// Keeps, widens or adds an entry for a case. `hinted` are the entries that the drill has from any file.
    fn cover(&mut self, case: &Case<'_>, hinted: &[Entry]) {
        let recorded =
            Vec::from_iter(self.recorded.clone().into_iter().map(|(key, risk)| Entry { key, risk }));
        let related = |entry: &&Entry| case.is_related_to(entry);
        if let Some(enough) =
            recorded.iter().filter(related).find(|entry| case.is_covered_by(entry, self.today))
        {
            return self.note(case, enough.clone(), "kept");
        }

        // The user has chosen the date, so no change of ours outlives it.
        let dated = recorded.iter().chain(hinted).filter(related);
        let earliest =
            dated.filter_map(|entry| Some((entry.risk.until?, entry))).min_by_key(|(until, _)| *until);
        if let Some((until, entry)) = earliest.filter(|(_, entry)| entry.has_expired(self.today)) {
            self.expired.insert(entry.key.clone(), until);
            return;
        }
        if let Some(narrow) = recorded.iter().filter(related).find(|entry| case.can_widen(entry)) {
            let mut entry = narrow.clone();
            case.widen(&mut entry.risk);
            return self.note(case, entry, "widened");
        }

        let drill = drill_name(&case.drill.name);
        let is_taken = |key: &str| recorded.iter().chain(hinted).any(|entry| drill_name(&entry.key) == key);
        let key = free_key(drill, &case.cause.name, is_taken);
        let mut risk = Risk {
            reason: self.reason.clone(),
            until: earliest.map(|(until, _)| until),
            cause: Some(case.cause.name.clone()),
            drills: Vec::from_iter((key != drill).then(|| drill.to_owned())),
            ..Risk::default()
        };
        case.widen(&mut risk);
        self.note(case, Entry { key, risk }, ADDED);
    }

    fn note(&mut self, case: &Case<'_>, entry: Entry, verb: &'static str) {
        let Case { drill, cause, .. } = case;
        let example = cause.clue.as_ref();
        let example =
            example.map(|clue| format!("In {} with seed {}: {}", drill.name, cause.seed, clue.sentence()));
        self.recorded.insert(entry.key.clone(), entry.risk.clone());
        self.changes.push(Change { entry, verb, example });
    }

    pub(super) fn risks(&self) -> Risks {
        self.changes.iter().map(|change| (change.entry.key.clone(), change.entry.risk.clone())).collect()
    }

    /// Returns a line for each entry and one for its cause, and lines about the failures that stay.
    pub(super) fn report(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for change in &self.changes {
            lines.push(change.report());
            lines.extend(change.example.as_ref().map(|example| format!("  cause  {example}")));
        }
        if self.changes.iter().any(|change| change.verb == ADDED) {
            lines.push(format!(
                "note: further seeds can show causes that your earlier tests did not, so review the entries in {FILE_NAME}"
            ));
        }
        for (key, until) in &self.expired {
            lines.push(format!(
                "warning: `{key}` was accepted only until {until}, so its failure stays. To accept it again, change its `until`"
            ));
        }
        if !self.refused.is_empty() {
            let names = listed(&self.refused);
            lines
                .push(format!("warning: a result that lacks evidence or a cause is never accepted: {names}"));
        } else if lines.is_empty() {
            lines.push(format!("note: no finding remains, so {FILE_NAME} is unchanged"));
        }
        lines
    }
}

impl Change {
    fn report(&self) -> String {
        let Entry { key, risk } = &self.entry;
        let mut terms = terms(risk);
        terms.extend(risk.kinds.iter().filter_map(|kind| match kind.0 {
            Some(Symptom::Outage | Symptom::Application) if risk.rto.is_some() => None,
            Some(Symptom::Loss) if risk.rpo.is_some() => None,
            Some(Symptom::SplitBrain) if risk.rpo.is_some() => Some("also by split-brain".to_owned()),
            symptom => Some(format!("any {}", symptom.map_or("other failure", Symptom::noun))),
        }));
        format!("{FILE_NAME}: {} `{key}` ({})", self.verb, terms.join(", "))
    }
}

impl Case<'_> {
    /// Whether an entry is about this cause in this drill. Earlier releases wrote entries that name only the cause.
    fn is_related_to(&self, entry: &Entry) -> bool {
        let names_no_drill =
            entry.risk.drills.is_empty() && firedrill_engine::drills::catalog::title_of(&entry.key).is_none();
        entry.is_about(self.drill, self.cause) && (entry.includes(self.drill) || names_no_drill)
    }

    fn is_covered_by(&self, entry: &Entry, today: Day) -> bool {
        entry.objection(self.drill, self.cause, Some(today)).is_none()
    }

    /// A wider entry must cover no more in another drill or for another cause, and must not lose a bound.
    fn can_widen(&self, entry: &Entry) -> bool {
        let lifts_bound = |harm: &Harm| harm.ms.is_none() && bound_for(&entry.risk, harm).is_some();
        entry.risk.cause.is_some()
            && entry.includes(self.drill)
            && entry.risk.drills.len() <= 1
            && !self.cause.harms.iter().any(lifts_bound)
    }

    /// Raises the bounds above the figures, and adds the kinds of failure that no bound covers.
    fn widen(&self, risk: &mut Risk) {
        risk.rto = self.bound(Figure::Outage, risk.rto, &risk.kinds);
        risk.rpo = self.bound(Figure::Loss, risk.rpo, &risk.kinds);
        for harm in &self.cause.harms {
            let own = (!names_harm(risk, harm)).then_some(Kind(harm.kind));
            for kind in own.into_iter().chain(harm.lacks_own_data.then_some(Kind(Some(Symptom::Loss)))) {
                if !risk.kinds.contains(&kind) {
                    risk.kinds.push(kind);
                }
            }
        }
    }

    /// Returns the bound for a figure in an entry that has this `earlier` bound and these `kinds`.
    fn bound(&self, figure: Figure, earlier: Option<Bound>, kinds: &[Kind]) -> Option<Bound> {
        let harms = Vec::from_iter(self.cause.harms.iter().filter(|harm| harm.figure == Some(figure)));
        let is_unbounded = earlier.is_none() && harms.iter().all(|harm| kinds.contains(&Kind(harm.kind)));
        if harms.is_empty() || is_unbounded {
            return earlier;
        }
        let worst_ms = harms.iter().try_fold(0.0, |worst: f64, harm| Some(worst.max(harm.ms?)))?;
        let lasts_with_fault = harms.iter().any(|harm| harm.lasts_with_fault);
        let needed = if lasts_with_fault || matches!(earlier, Some(Bound::AfterFault(_))) {
            Bound::AfterFault(with_margin(worst_ms - self.drill.fault_ms).max(AFTER_FAULT_MIN))
        } else {
            // The margin must not accept a miss of an objective that the drill has met.
            let met =
                self.met_rpo.filter(|met| figure == Figure::Loss && worst_ms * 1e3 <= met.micros() as f64);
            Bound::Time(met.into_iter().fold(with_margin(worst_ms), Span::min))
        };
        let is_enough = |bound: &Bound| {
            worst_ms <= self.drill.limit_ms(*bound)
                && (!lasts_with_fault || matches!(bound, Bound::AfterFault(_)))
        };
        earlier.filter(is_enough).or(Some(needed))
    }
}

fn met_rpo(summary: &ScenarioSummary) -> Option<Span> {
    let limits_length =
        |it: &Expectation| it.is_limit() && ["rpo.longest", "rpo.span"].contains(&it.metric());
    let met =
        summary.expectations.iter().filter(|it| it.verdict == Judgement::Ok && limits_length(&it.expect));
    met.filter_map(|it| Some(Span(Duration::from_micros((it.bound? * 1e3) as u64)))).min()
}

fn with_margin(worst_ms: f64) -> Span {
    let seconds = (worst_ms * MARGIN / 1e3).ceil() as u64;
    let longer = seconds.next_multiple_of(BOUNDS[BOUNDS.len() - 1]);
    Span::secs(BOUNDS.into_iter().find(|bound| *bound >= seconds).unwrap_or(longer))
}

/// Names an entry after its drill, and a further one after the cause too.
fn free_key(drill: &str, cause: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let longer = format!("{drill}-{}", cause.split(':').next().unwrap_or(cause));
    let numbered = (2..).map(|number| format!("{longer}-{number}"));
    let mut keys = [drill.to_owned(), longer.clone()].into_iter().chain(numbered);
    keys.find(|key| !is_taken(key)).expect("the numbers do not end")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn loss(ms: Option<f64>) -> Value {
        json!({"kind": "loss", "figure": "loss", "is_all_in_figure": true, "ms": ms})
    }

    /// Returns the entries for a harm of the cause `lag` in each of these drills, whose faults last 30 s.
    fn entries(harms: &[(&str, Value)], recorded: Value, met_rpo: Option<Span>) -> Entries {
        let today = Day::try_from("2027-01-01".to_owned()).unwrap();
        let mut entries = Entries::new(&serde_json::from_value(recorded).unwrap(), "new", today);
        for (name, harm) in harms {
            let drill = Drill { name: (*name).to_owned(), fault_ms: 30_000.0 };
            let cause = json!({"name": "lag", "seed": "7", "clue": {"text": "db-2 lagged"}, "harms": [harm]});
            let case = Case { drill: &drill, cause: &serde_json::from_value(cause).unwrap(), met_rpo };
            entries.cover(&case, &[]);
            assert!(entries.changes.last().is_none_or(|change| case.is_covered_by(&change.entry, today)));
        }
        entries
    }

    fn written(harms: &[(&str, Value)], recorded: Value) -> Value {
        json!(entries(harms, recorded, None).risks())
    }

    #[test]
    fn bounds_are_round_and_leave_a_margin() {
        for (ms, bound) in
            [(0.001, "1s"), (2_000.0, "3s"), (3_073.0, "5s"), (55_600.0, "90s"), (401_000.0, "15m")]
        {
            assert_eq!(with_margin(ms).to_string(), bound);
        }
    }

    #[test]
    fn a_new_entry_is_reported_with_its_cause() {
        let lines = entries(&[("frozen", loss(Some(1.0)))], json!({}), None).report();
        assert_eq!(lines[0], "firedrill.yaml: added `frozen` (cause `lag`, a loss of at most 1s)");
        assert_eq!(lines[1], "  cause  In frozen with seed 7: db-2 lagged.");
        assert!(lines[2].contains("review the entries"), "{lines:?}");
    }

    #[test]
    fn each_drill_gets_its_own_bound() {
        let mut with_fault = loss(Some(40_000.0));
        with_fault["lasts_with_fault"] = json!(true);
        let harms =
            [("shop/frozen", loss(Some(1_200.0))), ("long-cut", with_fault), ("volume-lost", loss(None))];
        assert_eq!(
            written(&harms, json!({})),
            json!({
                "frozen": {"cause": "lag", "reason": "new", "rpo": "2s"},
                "long-cut": {"cause": "lag", "reason": "new", "rpo": "fault + 15s"},
                "volume-lost": {"cause": "lag", "reason": "new", "kinds": ["loss"]},
            })
        );
    }

    #[test]
    fn the_bound_for_split_brain_stays_within_an_objective_that_was_met() {
        let harm = json!({"kind": "split_brain", "figure": "loss", "ms": 760.0});
        assert_eq!(
            json!(entries(&[("switchover", harm)], json!({}), Some(Span::secs(1))).risks()),
            json!({"switchover": {"cause": "lag", "reason": "new", "rpo": "1s", "kinds": ["split_brain"]}})
        );
    }

    #[test]
    fn an_entry_is_widened_only_for_its_only_drill_and_never_loses_its_bound() {
        let own = |rpo: &str| json!({"frozen": {"cause": "lag", "reason": "old", "rpo": rpo}});
        assert_eq!(written(&[("frozen", loss(Some(1_900.0)))], own("2s")), own("2s"));
        assert_eq!(written(&[("frozen", loss(Some(2_100.0)))], own("2s")), own("5s"));
        assert_eq!(
            written(&[("frozen", loss(None))], own("2s")),
            json!({"frozen-lag": {"cause": "lag", "reason": "new", "kinds": ["loss"], "drills": ["frozen"]}})
        );
        let shared =
            json!({"both": {"cause": "lag", "reason": "old", "rpo": "2s", "drills": ["frozen", "long-cut"]}});
        assert_eq!(
            written(&[("frozen", loss(Some(2_100.0)))], shared),
            json!({"frozen": {"cause": "lag", "reason": "new", "rpo": "5s"}})
        );
    }

    #[test]
    fn an_expiry_is_kept() {
        let harms = [("frozen", loss(Some(2_100.0)))];
        for key in ["frozen", "lag"] {
            let until =
                |day: &str| json!({key: {"cause": "lag", "reason": "old", "rpo": "2s", "until": day}});
            assert_eq!(written(&harms, until("2027-01-01"))["frozen"]["until"], "2027-01-01");
            let expired = entries(&harms, until("2026-12-31"), None);
            assert!(expired.risks().is_empty());
            assert!(expired.report()[0].contains("was accepted only until 2026-12-31"));
        }
    }
}
