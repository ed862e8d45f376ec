//! Derives one entry of `accept` for each cause that still fails a drill.

use crate::campaign::Job;
use crate::cli::support::accept::{self, drill_name};
use crate::cli::support::cover::real_day;
use crate::scenario::Span;
use crate::scenario::risks::{Risk, Risks};
use firedrill_compose::settings::FILE_NAME;
use firedrill_reports::cover::listed;
use firedrill_reports::result::cause::{Harm, NamedCause, Symptom};
use firedrill_reports::result::{Campaign, ScenarioSummary, Verdict};
use std::collections::BTreeSet;

/// A bound is at least this multiple of the worst figure. The figures of other seeds are seldom a fifth higher.
const MARGIN: f64 = 1.5;
/// The round bounds in seconds. Longer ones are multiples of the last.
const BOUNDS: [u64; 13] = [1, 2, 3, 5, 10, 15, 20, 30, 45, 60, 90, 120, 300];

const RECOVERY: &[Symptom] = &[Symptom::Outage, Symptom::Application];
const LOSS: &[Symptom] = &[Symptom::Loss];

/// One cause in one scenario.
type Case<'a> = (&'a str, &'a NamedCause);

pub(super) struct Entries {
    all: Vec<Entry>,
    /// The scenarios that go on failing, because they lack evidence or have no cause.
    refused: Vec<String>,
}

struct Entry {
    key: String,
    risk: Risk,
    /// The entry of this key in the file.
    earlier: Option<Risk>,
    /// The drills that need it.
    drills: Vec<String>,
    /// A sentence on the cause in one run. Further seeds can show a cause that the user has never seen.
    example: Option<String>,
}

impl Entries {
    /// Returns the entries for the failures that the campaign does not accept. `recorded` are those of the user's file.
    pub(super) fn of(jobs: &[Job], campaign: &Campaign, recorded: &Risks, reason: &str) -> Entries {
        let summaries = campaign.scenarios.iter().map(|result| &result.summary);
        let failed = summaries.filter(|s| s.verdict != Verdict::Ok && !s.is_accepted());
        let (acceptable, refused): (Vec<&ScenarioSummary>, Vec<&ScenarioSummary>) =
            failed.partition(|s| s.can_be_accepted_by_cause());
        let open = acceptable.iter().flat_map(|s| accept::causes(s).iter().map(|it| (s.name.as_str(), it)));
        let mut open: Vec<Case<'_>> = open.filter(|(_, cause)| !cause.is_accepted).collect();

        let mut taken: BTreeSet<String> = recorded.keys().cloned().collect();
        taken.extend(jobs.iter().flat_map(|job| accept::Accepted::of(job).causes.into_keys()));
        let mut all = Vec::new();
        while let Some(&(_, first)) = open.first() {
            // A failure without a limit must not lift the bounds of the other drills with the same cause.
            let is_alike =
                |cause: &NamedCause| cause.name == first.name && unlimited(cause) == unlimited(first);
            let cases = Vec::from_iter(open.extract_if(.., |(_, cause)| is_alike(cause)));
            let entry = Entry::of(&cases, recorded, reason, &taken);
            taken.insert(entry.key.clone());
            all.push(entry);
        }
        Entries { all, refused: refused.iter().map(|s| s.name.clone()).collect() }
    }

    pub(super) fn risks(&self) -> Risks {
        self.all.iter().map(|entry| (entry.key.clone(), entry.risk.clone())).collect()
    }

    /// Returns a line for each entry and one for its cause, and a line about the failures that stay.
    pub(super) fn report(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for entry in &self.all {
            lines.push(entry.report());
            lines.extend(entry.example.as_ref().map(|example| format!("  cause  {example}")));
        }
        if self.all.iter().any(|entry| entry.earlier.is_none()) {
            lines.push(format!(
                "note: further seeds can show causes that your earlier tests did not, so review the entries in {FILE_NAME}"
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

impl Entry {
    /// Widens the recorded entry for the cause of these cases, or makes a new one.
    fn of(cases: &[Case<'_>], recorded: &Risks, reason: &str, taken: &BTreeSet<String>) -> Entry {
        let name = &cases[0].1.name;
        let today = real_day();
        let drills = Vec::from_iter(cases.iter().map(|(scenario, _)| drill_name(scenario).to_owned()));
        let example = cases.iter().find_map(|(scenario, cause)| {
            Some(format!("In {scenario} with seed {}: {}", cause.seed, cause.clue.as_ref()?.sentence()))
        });
        let is_enough = |risk: &Risk| {
            cases
                .iter()
                .all(|(scenario, cause)| accept::cause_objection(risk, scenario, cause, &today).is_none())
        };
        // An entry never loses a bound, and a drill with a figure never joins an entry that has no bound for it.
        let has_no_limit = cases.iter().any(|(_, cause)| !unlimited(cause).is_empty());
        let can_widen = |risk: &Risk| {
            let has_drills = cases.iter().all(|(scenario, _)| accept::includes(risk, scenario));
            !has_no_limit && (has_drills || !lacks_a_bound(risk))
        };
        let own = recorded.iter().filter(|(_, risk)| risk.cause.as_ref() == Some(name));
        let found = own
            .clone()
            .find(|(_, risk)| is_enough(risk))
            .or_else(|| own.clone().find(|(_, it)| can_widen(it)));
        let Some((key, earlier)) = found else {
            let mut risk = Risk::of_cause(name, reason.trim());
            widen_terms(&mut risk, cases);
            add_drills(&mut risk, cases, has_no_limit);
            return Entry { key: free_key(name, taken), risk, earlier: None, drills, example };
        };
        let mut risk = earlier.clone();
        if !is_enough(earlier) {
            risk.until.take_if(|until| *until < today);
            if !accept::accepts_every_kind(earlier) {
                widen_terms(&mut risk, cases);
            }
            add_drills(&mut risk, cases, !earlier.drills.is_empty());
        }
        Entry { key: key.clone(), risk, earlier: Some(earlier.clone()), drills, example }
    }

    fn report(&self) -> String {
        let risk = &self.risk;
        let unbounded = risk.kinds.iter().filter(|kind| {
            !(RECOVERY.contains(kind) && risk.rto.is_some() || LOSS.contains(kind) && risk.rpo.is_some())
        });
        let mut terms = accept::terms(risk);
        terms.extend(unbounded.map(|kind| format!("any {}", kind.noun())));
        if risk.drills.is_empty() {
            terms.push("in any drill".to_owned());
        }
        let (verb, remark) = match &self.earlier {
            None => ("added", ""),
            Some(earlier) if earlier == risk => ("kept", ""),
            Some(earlier) if earlier.until != risk.until => {
                ("widened", "; it keeps its reason, but not its expired date")
            }
            Some(_) => ("widened", "; it keeps its reason"),
        };
        let seen = if risk.drills == self.drills {
            String::new()
        } else {
            format!("; the cause occurred in {}", listed(&self.drills))
        };
        format!("{FILE_NAME}: {verb} `{}` ({}){remark}{seen}", self.key, terms.join(", "))
    }
}

fn harms<'a>(cases: &'a [Case<'a>]) -> impl Iterator<Item = &'a Harm> {
    cases.iter().flat_map(|(_, cause)| &cause.harms)
}

fn is_of(harm: &Harm, kinds: &[Symptom]) -> bool {
    harm.kind.is_some_and(|kind| kinds.contains(&kind))
}

/// Returns the families in which a cause has done harm that no bound can cover, such as the loss of all data.
fn unlimited(cause: &NamedCause) -> Vec<&'static [Symptom]> {
    let has_no_limit = |harm: &Harm, family: &[Symptom]| {
        harm.ms.is_none() && is_of(harm, family) || harm.lacks_own_data && family == LOSS
    };
    [RECOVERY, LOSS]
        .into_iter()
        .filter(|family| cause.harms.iter().any(|it| has_no_limit(it, family)))
        .collect()
}

/// Whether a risk accepts outages or losses of any length.
fn lacks_a_bound(risk: &Risk) -> bool {
    let has = |family: &[Symptom]| risk.kinds.iter().any(|kind| family.contains(kind));
    accept::accepts_every_kind(risk) || has(RECOVERY) && risk.rto.is_none() || has(LOSS) && risk.rpo.is_none()
}

/// Raises the bounds above the figures of these cases, and adds the kinds of failure that no bound covers.
fn widen_terms(risk: &mut Risk, cases: &[Case<'_>]) {
    for (bound, family) in [(&mut risk.rto, RECOVERY), (&mut risk.rpo, LOSS)] {
        let figures = Vec::from_iter(harms(cases).filter(|harm| is_of(harm, family)).map(|harm| harm.ms));
        let is_unbounded = bound.is_none() && risk.kinds.iter().any(|kind| family.contains(kind));
        if is_unbounded || figures.contains(&None) {
            *bound = None;
        } else if let Some(worst) = figures.into_iter().flatten().reduce(f64::max) {
            *bound = (*bound).max(Some(round_bound(worst)));
        }
    }
    for harm in harms(cases) {
        let own = if accept::names_harm(risk, harm) { None } else { harm.kind };
        for kind in own.into_iter().chain(harm.lacks_own_data.then_some(Symptom::Loss)) {
            if !risk.kinds.contains(&kind) {
                risk.kinds.push(kind);
            }
        }
    }
}

/// Ties a risk to the drills of these cases if their cause is vague, or if the caller asks for that.
fn add_drills(risk: &mut Risk, cases: &[Case<'_>], is_tied: bool) {
    for (scenario, cause) in cases {
        let drill = drill_name(scenario).to_owned();
        if (is_tied || cause.is_vague) && !risk.drills.contains(&drill) {
            risk.drills.push(drill);
        }
    }
}

fn round_bound(worst_ms: f64) -> Span {
    let seconds = (worst_ms * MARGIN / 1e3).ceil() as u64;
    let longer = seconds.next_multiple_of(BOUNDS[BOUNDS.len() - 1]);
    Span::secs(BOUNDS.into_iter().find(|bound| *bound >= seconds).unwrap_or(longer))
}

/// Names an entry after its cause. The name of a drill is avoided, because another file may have an entry for that drill.
fn free_key(cause: &str, taken: &BTreeSet<String>) -> String {
    let stem = cause.split(':').next().unwrap_or(cause);
    let stem = match firedrill_import::title_of(stem) {
        Some(_) => format!("cause-{stem}"),
        None => stem.to_owned(),
    };
    let mut keys = [stem.clone()].into_iter().chain((2..).map(|number| format!("{stem}-{number}")));
    keys.find(|key| !taken.contains(key)).expect("the numbers do not end")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn cause(name: &str, is_vague: bool, expect: &str, ms: Option<f64>) -> NamedCause {
        let harm = json!({"expect": expect, "kind": Symptom::of(expect), "ms": ms});
        serde_json::from_value(json!({"name": name, "is_vague": is_vague, "harms": [harm]})).unwrap()
    }

    fn loss(ms: Option<f64>) -> NamedCause {
        cause("not-replicated", false, "rpo.longest.max <= 1s", ms)
    }

    /// Returns the key and the fields of the entry for these cases, and checks that it covers them.
    fn entry(cases: &[Case<'_>], recorded: Value) -> Value {
        let recorded: Risks = serde_json::from_value(recorded).unwrap();
        let entry = Entry::of(cases, &recorded, "new", &recorded.keys().cloned().collect());
        for (scenario, cause) in cases {
            assert_eq!(accept::cause_objection(&entry.risk, scenario, cause, &real_day()), None);
        }
        json!({ entry.key: entry.risk })
    }

    #[test]
    fn bounds_are_round_and_leave_a_margin() {
        for (ms, bound) in
            [(0.001, "1s"), (2_000.0, "3s"), (3_073.0, "5s"), (55_600.0, "90s"), (401_000.0, "15m")]
        {
            assert_eq!(round_bound(ms).to_string(), bound);
        }
    }

    #[test]
    fn a_new_entry_is_reported_with_its_cause() {
        let clue = json!({"text": "db-1 cannot read its log"});
        let torn = serde_json::from_value(json!({"name": "torn-file", "seed": "7", "clue": clue})).unwrap();
        let entry = Entry::of(&[("machine-lost", &torn)], &Risks::new(), "new", &BTreeSet::new());
        let lines = Entries { all: vec![entry], refused: Vec::new() }.report();
        assert_eq!(lines[1], "  cause  In machine-lost with seed 7: db-1 cannot read its log.");
        assert!(lines[2].contains("review the entries"), "{lines:?}");
    }

    #[test]
    fn one_entry_covers_a_known_cause_in_all_drills() {
        assert_eq!(
            entry(&[("a", &loss(Some(1_200.0))), ("b", &loss(Some(3_000.0)))], json!({})),
            json!({"not-replicated": {"cause": "not-replicated", "reason": "new", "rpo": "5s"}})
        );
    }

    #[test]
    fn a_vague_cause_and_a_loss_without_a_limit_are_tied_to_their_drills() {
        let unknown = cause("unknown: outage", true, "rto.longest.max <= 1s", Some(2_000.0));
        assert_eq!(
            entry(&[("shop/a", &unknown)], json!({})),
            json!({"unknown": {"cause": "unknown: outage", "reason": "new", "rto": "3s", "drills": ["a"]}})
        );
        let bounded = json!({"not-replicated": {"cause": "not-replicated", "reason": "old", "rpo": "5s"}});
        assert_eq!(
            entry(&[("a", &loss(None))], bounded),
            json!({"not-replicated-2": {"cause": "not-replicated", "reason": "new", "kinds": ["loss"], "drills": ["a"]}})
        );
    }

    #[test]
    fn failures_with_and_without_a_limit_never_share_an_entry() {
        let mine = |terms: Value| {
            let mut fields = json!({"cause": "not-replicated", "reason": "old", "drills": ["a"]});
            fields.as_object_mut().unwrap().extend(terms.as_object().unwrap().clone());
            json!({ "mine": fields })
        };
        let beside_bounded = entry(&[("b", &loss(None))], mine(json!({"rpo": "5s"})));
        assert_eq!(beside_bounded["not-replicated"]["drills"], json!(["b"]));
        let beside_unbounded = entry(&[("b", &loss(Some(2_000.0)))], mine(json!({"kinds": ["loss"]})));
        assert_eq!(beside_unbounded["not-replicated"]["rpo"], "3s");
    }

    #[test]
    fn an_entry_of_the_same_cause_is_widened_only_if_it_is_too_narrow() {
        let mine = |rpo: &str, drills: &[&str]| json!({"mine": {"cause": "not-replicated", "reason": "old", "rpo": rpo, "drills": drills}});
        assert_eq!(entry(&[("a", &loss(Some(1_900.0)))], mine("2s", &["a"])), mine("2s", &["a"]));
        assert_eq!(entry(&[("b", &loss(Some(2_100.0)))], mine("2s", &["a"])), mine("5s", &["a", "b"]));
        let mut expired = mine("1m", &["a"]);
        expired["mine"]["until"] = json!("2001-01-01");
        assert_eq!(entry(&[("a", &loss(Some(1.0)))], expired), mine("1m", &["a"]));
    }
}
