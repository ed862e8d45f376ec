//! Selects the changes that fit the causes and symptoms of failed runs, and ranks them.

use super::changes;
use super::files::Files;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::campaign::Job;
use firedrill_gallery::profiles::KnownFix;
use firedrill_gallery::profiles::edit::Located;
use firedrill_reports::result::cause::{Cause, Clue, Symptom};
use firedrill_reports::result::cover::{AdvisedChange, Figures, Guilty};
use firedrill_reports::result::{Campaign, ScenarioSummary};
use firedrill_systems::SystemConfig;
use firedrill_systems::servers::{self, Advisor};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// A report names this many untested changes.
pub(super) const CANDIDATES_MAX: usize = 4;
/// A scenario without a limit counts as having one of this many seconds.
const NO_OBJECTIVE: f64 = 3600.0;

/// A change that fits what happened.
pub(super) struct Candidate {
    pub(super) advice: KnownFix,
    /// The member that showed the cause.
    pub(super) member: String,
    /// The store in whose drills it showed, as [`store_of`] names it.
    pub(super) store: String,
    /// The positions of the scenarios that it may help, with the closest fit first.
    pub(super) scenarios: Vec<usize>,
    /// The setting that is the cause if this change helps. The advice of a profile has none.
    pub(super) guilty: Option<Guilty>,
}

impl Candidate {
    pub(super) fn of(advice: KnownFix, store: &str, member: &str) -> Candidate {
        Candidate {
            advice,
            store: store.to_owned(),
            member: member.to_owned(),
            scenarios: Vec::new(),
            guilty: None,
        }
    }

    /// Whether it can only name a cause, because a person must decide on its removal.
    pub(super) fn stays_out(&self) -> bool {
        self.guilty.as_ref().is_some_and(|it| it.purpose.is_some())
    }

    /// For a change in the application, returns the line of `firedrill.yaml` that declares it, such as
    /// `client: {wait_replicas: 1}`. Such a change edits none of the deployment's files.
    pub(super) fn declaration(&self) -> Option<String> {
        let hints = self.advice.hints.as_ref()?.to_string();
        let line = hints.strip_prefix('{')?.strip_suffix('}')?;
        Some(line.replace('"', "").replace(':', ": ").replace(',', ", "))
    }

    /// Returns `None` if the files have the change already.
    pub(super) fn step(&self, files: Option<&Files>) -> Option<AdvisedChange> {
        let mut step = step_of(&self.advice, Vec::new());
        match files.map(|files| (files, files.locate(self))) {
            Some((_, Located::Needless)) => return None,
            Some((files, Located::Lines(changes))) => step.lines = files.shown(&changes),
            _ => {}
        }
        Some(step)
    }
}

/// Returns the name of a drill's store, which is empty for the first one.
pub(super) fn store_of(job: &Job) -> &str {
    SystemConfig::of(&job.loaded.scenario).store()
}

/// Every change that a report shows is made here, so that none lacks its preconditions and its source.
pub(super) fn step_of(advice: &KnownFix, figures: Vec<Figures>) -> AdvisedChange {
    let mut step = AdvisedChange::new(&advice.change, &advice.cost, figures);
    step.is_of_design = advice.is_of_design;
    let kinds = advice.helps.iter().map(|item| item.split_once(": ").map_or(item.as_str(), |(kind, _)| kind));
    step.causes = kinds.map(str::to_owned).collect();
    if let Some(rollout) = &advice.rollout {
        step.requires = rollout.requires.clone();
        step.rollout = rollout.steps.clone();
        step.rollout_source = rollout.source.clone();
    }
    step
}

pub(super) fn fits(advice: &KnownFix, clue: &Clue) -> bool {
    advice.helps.iter().any(|item| match item.split_once(": ") {
        _ if *item == clue.kind => true,
        Some((kind, details)) if kind == clue.kind => details.split(" + ").all(|detail| clue.shows(detail)),
        // Any other item without these characters names another kind.
        _ => item.contains(|letter: char| " =".contains(letter) || letter.is_uppercase()) && clue.shows(item),
    })
}

fn names(words: &[String], symptom: Symptom) -> bool {
    words.iter().any(|word| serde_json::json!(symptom) == word.replace('-', "_"))
}

/// Advice that names neither a clue nor a symptom may help with every failure.
fn is_general(advice: &KnownFix) -> bool {
    advice.helps.is_empty() && advice.bears_on.is_empty() && !advice.is_of_reference
}

/// How closely a change fits a result, with the closest fit first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    Cause,
    /// It fits the cause, but by its profile it cannot reach the objective.
    CauseInPart,
    /// It fits another clue of the failure, which may be a side effect.
    OtherClue,
    Symptom,
    /// The drill passes, or its failure is accepted.
    NoFailure,
}

/// The fit of a change to one result. Closer matches are the smaller ones.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Match {
    fit: Fit,
    /// The position of the clue, of which the most telling one is the first.
    clue: usize,
    member: String,
}

/// The clues of one result, and those among them that are its cause.
struct FailureFacts<'a> {
    clues: Vec<&'a Clue>,
    causes: Vec<&'a Clue>,
    symptoms: Vec<Symptom>,
    is_failure: bool,
}

impl<'a> FailureFacts<'a> {
    /// The cause consists of the clues that the report states. Those may only describe a symptom, so it also has the
    /// first clue for each symptom that some advice fits.
    fn new(
        cause: Option<&'a Cause>,
        trouble: &'a [Clue],
        is_accepted: bool,
        known: &[KnownFix],
    ) -> FailureFacts<'a> {
        let named = || cause.into_iter().flat_map(|it| &it.named);
        let anomalies =
            Vec::from_iter(named().flat_map(|it| &it.clue).filter(|it| it.clue_kind().is_anomaly()));
        let mut symptoms = cause.map(|it| it.symptoms.clone()).unwrap_or_default();
        let mut own = Vec::from_iter(cause.into_iter().flat_map(|it| &it.clues));
        // Anomalies have advice of their own. If they are the only inconsistency, that for the workload's cannot help.
        let inconsistencies = named().filter(|it| it.symptoms.contains(&Symptom::Inconsistency)).count();
        if !anomalies.is_empty() && anomalies.len() == inconsistencies {
            symptoms.retain(|it| *it != Symptom::Inconsistency);
            own.retain(|clue| clue.explains.iter().any(|it| symptoms.contains(it)));
        }
        let stated = Vec::from_iter(cause.into_iter().flat_map(Cause::stated));
        let first_with_advice = |symptom: &Symptom| {
            own.iter()
                .copied()
                .find(|clue| clue.explains.contains(symptom) && known.iter().any(|it| fits(it, clue)))
        };
        let is_stated = |clue: &&Clue| stated.contains(clue);
        FailureFacts {
            clues: anomalies.iter().chain(&own).copied().chain(trouble).collect(),
            causes: own
                .iter()
                .copied()
                .filter(is_stated)
                .chain(anomalies)
                .chain(symptoms.iter().filter_map(first_with_advice))
                .collect(),
            symptoms,
            is_failure: cause.is_some() && !is_accepted,
        }
    }

    fn match_of(&self, advice: &KnownFix, can_suffice: bool) -> Option<Match> {
        if self.symptoms.iter().any(|it| names(&advice.never_for, *it)) {
            return None;
        }
        let of_cause = if can_suffice { Fit::Cause } else { Fit::CauseInPart };
        let fitting = self.clues.iter().enumerate().filter(|(_, clue)| fits(advice, clue));
        let by_clue = fitting.map(|(at, clue)| {
            let fit = if self.causes.contains(clue) { of_cause } else { Fit::OtherClue };
            Match { fit, clue: at, member: clue.member.clone() }
        });
        let without_clue = |fit| Match { fit, clue: self.clues.len(), member: String::new() };
        let by_symptom =
            self.symptoms.iter().any(|it| names(&advice.bears_on, *it)).then(|| without_clue(Fit::Symptom));
        let general = (is_general(advice) && self.is_failure).then(|| without_clue(Fit::CauseInPart));
        let best = by_clue.chain(by_symptom).chain(general).min()?;
        Some(if self.is_failure { best } else { Match { fit: Fit::NoFailure, ..best } })
    }
}

/// Returns the smallest limit, in seconds, that a scenario sets on the metrics with this prefix.
pub(super) fn objective(job: &Job, prefix: &str) -> f64 {
    let all = job.loaded.scenario.expect.iter();
    // A limit of 0 means the same in every unit.
    let limits =
        all.filter(|it| it.subject.name().starts_with(prefix) && (it.bound == 0.0 || it.text.ends_with('s')));
    limits.filter(|it| !it.is_lower_bound()).map(|it| it.bound / 1e3).fold(NO_OBJECTIVE, f64::min)
}

/// Returns all advice that applies to the deployment and the objectives of a job, in the order of the profiles.
pub(super) fn applicable(job: &Job) -> Vec<KnownFix> {
    let advisor = Advisor::of(SystemConfig::of(&job.loaded.scenario));
    advisor.fitted_advice(&[], &advisor.situation(objective(job, "rto."), objective(job, "rpo.")))
}

/// Returns the changes that fit one result, in the order of the profiles.
fn matches(job: &Job, summary: &ScenarioSummary) -> Vec<(KnownFix, Match)> {
    let scenario = &job.loaded.scenario;
    let advisor = Advisor::of(SystemConfig::of(scenario));
    let situation = advisor.situation(objective(job, "rto."), objective(job, "rpo."));
    let kinds = Vec::from_iter(summary.cause.iter().flat_map(|it| &it.clues).map(|it| it.kind.as_str()));
    let of_model =
        changes::Change::all().filter(|it| it.apply(scenario).is_some()).map(|it| it.advice.clone());
    let known = Vec::from_iter(of_model.chain(advisor.fitted_advice(&kinds, &situation)));
    let is_accepted = summary.acceptance.as_ref().is_some_and(|it| it.applies);
    let evidence = FailureFacts::new(summary.cause.as_ref(), &summary.trouble, is_accepted, &known);
    let with_match = |advice: KnownFix| {
        let found = evidence.match_of(&advice, advice.can_suffice(&situation))?;
        // An operator's release sets its pods, and only the operator's own profile knows what may change there.
        let is_for_operator = advisor.is_of_platform(&advice) && advisor.is_operator(&found.member);
        let is_misplaced = is_for_operator || advisor.is_for_other_library(&advice, &found.member);
        (!is_misplaced && !advisor.has_already(&advice)).then_some((advice, found))
    };
    let mut all = Vec::from_iter(known.into_iter().filter_map(with_match));
    // If the cause lies in the design, settings that fit only its side effects would only use up the budget.
    if all.iter().any(|(advice, found)| advice.is_of_design && found.fit == Fit::Cause) {
        all.retain(|(_, found)| found.fit <= Fit::CauseInPart);
    }
    all
}

/// Returns each change once whose fit is at least `loosest`. The changes with the closest fit come first, and among
/// those the settings before the changes of design, then the ones for the most telling clue, and then the ones that fit most scenarios.
fn ranked<'a>(results: impl Iterator<Item = (&'a Job, &'a ScenarioSummary)>, loosest: Fit) -> Vec<Candidate> {
    let mut all: Vec<(Candidate, BTreeSet<(Match, usize)>)> = Vec::new();
    let has_clues = |summary: &ScenarioSummary| summary.cause.is_some() || !summary.trouble.is_empty();
    for (at, (job, summary)) in
        results.enumerate().filter(|(_, (job, it))| !expects_damage(job) && has_clues(it))
    {
        for (advice, found) in matches(job, summary).into_iter().filter(|(_, it)| it.fit <= loosest) {
            match all
                .iter_mut()
                .find(|(other, _)| other.advice.change == advice.change && other.store == store_of(job))
            {
                Some((_, places)) => _ = places.insert((found, at)),
                None => all.push((Candidate::of(advice, store_of(job), ""), [(found, at)].into())),
            }
        }
    }
    all.compact_sort_by_key(|(Candidate { advice, .. }, places)| {
        places.first().map(|(best, _)| {
            (
                best.fit,
                advice.is_of_design,
                best.clue,
                Reverse(places.iter().filter(|(it, _)| it.fit == best.fit).count()),
            )
        })
    });
    let candidate = |(change, places): (Candidate, BTreeSet<(Match, usize)>)| Candidate {
        member: places.first().map(|(best, _)| best.member.clone()).unwrap_or_default(),
        scenarios: places.into_iter().map(|(_, at)| at).collect(),
        ..change
    };
    all.into_iter().map(candidate).collect()
}

/// Returns the changes that are worth measuring for these results, with the most promising one first. Those that fit a
/// cause come before those that only bear on a symptom. A change that the running servers have already is left out, and
/// scenarios that should show damage get none.
pub(super) fn fitting_changes<'a>(
    results: impl Iterator<Item = (&'a Job, &'a ScenarioSummary)>,
) -> Vec<Candidate> {
    ranked(results, Fit::NoFailure)
}

/// Returns those of the [`fitting_changes`] that fit the cause of this result.
pub(super) fn changes_for_cause(job: &Job, summary: &ScenarioSummary) -> Vec<Candidate> {
    ranked([(job, summary)].into_iter(), Fit::CauseInPart)
}

/// Whether the scenario passes by showing damage, such as a loss, so that no change should prevent that.
pub(super) fn expects_damage(job: &Job) -> bool {
    firedrill_reports::damage::required(&job.loaded.scenario.expect).is_some()
}

pub(super) fn summaries<'a>(
    jobs: &'a [Job],
    campaign: &'a Campaign,
) -> impl Iterator<Item = (&'a Job, &'a ScenarioSummary)> {
    jobs.iter().zip(campaign.scenarios.iter().map(|result| &result.summary))
}

/// Returns at most `CANDIDATES_MAX` changes that a report names as untested. They fit the cause of a failure that is not
/// accepted. It leaves out a change that the files have already, and all but the first of several values for one setting.
pub fn candidates(jobs: &[Job], campaign: &Campaign) -> Vec<AdvisedChange> {
    let all = ranked(summaries(jobs, campaign), Fit::CauseInPart);
    let mut listed: Vec<(&Candidate, AdvisedChange)> = Vec::new();
    for candidate in &all {
        // Without figures, alternative values of one setting would only contradict each other.
        if listed.len() < CANDIDATES_MAX
            && listed.iter().all(|(other, _)| !other.advice.is_alternative_to(&candidate.advice))
        {
            let files = Files::of(&jobs[candidate.scenarios[0]]);
            listed.extend(candidate.step(files.as_ref()).map(|step| (candidate, step)));
        }
    }
    for (candidate, step) in &mut listed {
        step.fits =
            candidate.scenarios.iter().map(|at| campaign.scenarios[*at].summary.name.clone()).collect();
    }
    listed.into_iter().map(|(_, step)| step).collect()
}

/// Returns the advice that names no cause. A user who asks for advice gets it even if nothing has failed.
pub(super) fn general(jobs: &[Job]) -> Vec<AdvisedChange> {
    let known =
        jobs.first().map(|job| servers::advice(SystemConfig::of(&job.loaded.scenario))).unwrap_or_default();
    let general = known.iter().filter(|advice| is_general(advice)).take(CANDIDATES_MAX);
    general.map(|advice| step_of(advice, Vec::new())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_gallery::profiles::Catalog;

    fn clue(kind: &str, symptom: Symptom) -> Clue {
        Clue {
            kind: kind.to_owned(),
            text: format!("A member showed {kind}"),
            explains: vec![symptom],
            ..Clue::default()
        }
    }

    /// Returns the fit of the advice whose sentence has these words, to a failure with these clues.
    fn fit(words: &str, clues: &[Clue], symptom: Symptom, is_accepted: bool) -> Option<Fit> {
        let profiles = ["redis", "galera", "kubernetes"].map(|id| Catalog::built_in().by_id(id).unwrap());
        let known = Vec::from_iter(profiles.iter().flat_map(|it| it.advice.clone()));
        let cause = Cause::of(Default::default(), clues, &[symptom]);
        let advice = known.iter().find(|it| it.change.contains(words)).unwrap();
        FailureFacts::new(Some(&cause), &[], is_accepted, &known).match_of(advice, true).map(|it| it.fit)
    }

    #[test]
    fn a_side_effect_ranks_behind_the_cause() {
        let clues = ["bootstrap-again", "crash-loop", "grace-period"].map(|kind| clue(kind, Symptom::Outage));
        assert_eq!(fit("Bootstrap", &clues, Symptom::Outage, false), Some(Fit::Cause));
        assert_eq!(fit("terminationGrace", &clues, Symptom::Outage, false), Some(Fit::OtherClue));
        assert_eq!(fit("Bootstrap", &clues, Symptom::Outage, true), Some(Fit::NoFailure));
    }

    #[test]
    fn behind_vague_clues_the_first_one_with_advice_is_the_cause() {
        let clues = ["during-cut", "client-error", "grace-period"].map(|kind| clue(kind, Symptom::Outage));
        assert_eq!(fit("terminationGrace", &clues, Symptom::Outage, false), Some(Fit::Cause));
    }

    #[test]
    fn an_unknown_cause_gets_the_changes_that_bear_on_its_symptom() {
        assert_eq!(fit("appendfsync always", &[], Symptom::Loss, false), Some(Fit::Symptom));
        assert_eq!(fit("max-lag", &[], Symptom::SplitBrain, false), Some(Fit::Symptom));
        assert_eq!(fit("appendfsync always", &[], Symptom::Outage, false), None);
    }

    #[test]
    fn an_anomaly_gets_only_its_own_advice_although_its_run_has_other_clues() {
        let clues = ["write-skew", "not-linearizable"].map(|kind| clue(kind, Symptom::Inconsistency));
        let mut cause = Cause::of(Default::default(), &clues, &[Symptom::Inconsistency]);
        let known = &Catalog::built_in().by_id("galera").unwrap().advice;
        let fitting = |cause: &Cause| {
            let evidence = FailureFacts::new(Some(cause), &[], false, known);
            String::from_iter(
                known.iter().filter(|it| evidence.match_of(it, true).is_some()).map(|it| &*it.change),
            )
        };
        for clue in clues {
            let named = serde_json::json!({"clue": clue, "symptoms": [Symptom::Inconsistency]});
            cause.named.push(serde_json::from_value(named).unwrap());
            assert!(fitting(&cause).contains("FOR UPDATE"));
            assert_eq!(fitting(&cause).contains("wsrep_sync_wait"), clue.kind == "not-linearizable");
        }
    }

    #[test]
    fn a_probe_that_may_be_the_fence_is_not_loosened() {
        let fit_for = |symptom| {
            let mut probe = clue("probe", symptom);
            probe.line = "the kubelet stops it, because it fails its livenessProbe".to_owned();
            fit("fail 12 times", &[probe], symptom, false)
        };
        assert_eq!(fit_for(Symptom::Outage), Some(Fit::Cause));
        assert_eq!([Symptom::Loss, Symptom::SplitBrain].map(fit_for), [None, None]);
    }

    #[test]
    fn objectives_are_the_limits_in_seconds() {
        let objectives = |expect: &[&str]| {
            let text =
                serde_json::json!({"name": "a", "system": {"sentinel": {}}, "expect": expect}).to_string();
            let loaded = firedrill_engine::scenario::load_text(&text, "a.json").unwrap();
            let job = Job {
                loaded,
                seeds: Vec::new(),
                own_seeds: false,
                backend: firedrill_engine::backends::Backend::Binary,
            };
            ["rto.", "rpo."].map(|prefix| objective(&job, prefix))
        };
        assert_eq!(objectives(&["rto.longest.max <= 30s", "rpo.longest.max <= 500ms"]), [30.0, 0.5]);
        assert_eq!(objectives(&["rpo.writes == 0"]), [NO_OBJECTIVE, 0.0]);
    }

    #[test]
    fn a_change_in_the_application_is_declared_in_one_line() {
        let advice = Catalog::built_in().by_id("redis").unwrap().advice.iter().find(|it| it.hints.is_some());
        let candidate = Candidate::of(advice.unwrap().clone(), "", "");
        assert_eq!(candidate.declaration().as_deref(), Some("client: {wait_replicas: 1}"));
    }
}
