//! States what the user can do about one finding.

use super::advice::{helps, names_of, some_drills};
use super::objectives::outage_in_words;
use super::{listed, seconds};
use crate::analysis::account::Explanation;
use crate::result::Campaign;
use crate::result::cause::{Cause, NamedCause, Symptom};
use crate::result::cover::{
    AdvisedChange, Figures, Gain, Guilty, MeasuredAdvice, Objection, Outcome, Purpose, Rejection, Wait,
};
use crate::text::{capitalised, plural};
use std::slice;

/// A figure that keeps more than this part of its value may differ only by chance.
const FALLEN: f64 = 0.8;

pub(super) const CONFIRMED: &str = "Experiments confirm the cause";

#[derive(Default)]
pub(crate) struct Remedy<'a> {
    /// The sentences with which the cause begins, because experiments have shown them.
    pub proven: Vec<String>,
    /// The changes that were measured to help.
    pub fixes: Vec<Fix<'a>>,
    /// A few short sentences which say that no change met the objective, and what remains.
    pub limit: Option<String>,
    /// The changes that fit the cause, but were not measured.
    pub ideas: Vec<&'a AdvisedChange>,
}

pub(crate) struct Fix<'a> {
    pub step: &'a AdvisedChange,
    /// One sentence with the figures before and after the change. Further ones name the drills that it harms, and the
    /// line that declares a change in the application.
    pub effect: String,
    /// The effect with what is known of the drill that the finding describes, if the search has tried the change in a cheaper one.
    pub own_effect: Option<String>,
}

impl<'a> Remedy<'a> {
    pub fn of(campaign: &'a Campaign, finding: &Explanation<'_>) -> Remedy<'a> {
        // The changes that fit a drill concern its other causes, and none of them repairs a program.
        if is_about_property(finding) {
            return Remedy::default();
        }
        let names = names_of(finding);
        let is_own = |name: &String| names.contains(&name.as_str());
        let advice = campaign.cover.advice.as_ref();
        let unmeasured = advice.map_or(&campaign.cover.candidates, |advice| &advice.untested);
        let mut ideas = Vec::from_iter(unmeasured.iter().filter(|step| step.fits.iter().any(is_own)));
        ideas.retain(|step| !is_against_other_harm(campaign, step, finding));
        let Some(advice) = advice else { return Remedy { ideas, ..Remedy::default() } };
        if advice.findings.is_empty() {
            return Remedy {
                fixes: fixes_by_figures(advice, &finding.summary.name),
                ideas,
                ..Remedy::default()
            };
        }
        // A drill with two causes belongs to two findings.
        let sharing = advice.findings.iter().filter(|it| it.drills.iter().any(is_own));
        let Some(outcome) = sharing.min_by_key(|it| it.cause != finding.sentences.join(" ")) else {
            return Remedy { ideas, ..Remedy::default() };
        };
        let gains = outcome.gains.iter().filter(|gain| concerns(gain, finding));
        let fixes = gains.flat_map(|gain| fixes_of(advice, gain, &finding.summary.name)).collect();
        // The ideas fit a whole drill. One that another finding has too belongs to that finding's cause.
        let has_several_causes = finding.summary.cause.as_ref().is_some_and(|it| it.named.len() > 1);
        let is_of_other_cause = |step: &AdvisedChange| {
            let mut others = advice.findings.iter().filter(|it| it.cause != outcome.cause);
            has_several_causes
                && others.any(|it| it.drills != outcome.drills && it.ideas.contains(&step.change))
        };
        ideas.retain(|step| outcome.ideas.contains(&step.change) && !is_of_other_cause(step));
        let has_unmeasured_setting = ideas.iter().any(|step| !step.is_of_design);
        Remedy {
            proven: proven(outcome),
            fixes,
            limit: limit(advice, outcome, has_unmeasured_setting),
            ideas,
        }
    }
}

/// Whether a change fits the drills of a finding only through causes that do another kind of harm.
fn is_against_other_harm(campaign: &Campaign, step: &AdvisedChange, finding: &Explanation<'_>) -> bool {
    let Some(own) = &finding.cause else { return false };
    let helps =
        |cause: &&NamedCause| cause.clue.as_ref().is_some_and(|clue| step.causes.contains(&clue.kind));
    let harms = |cause: &NamedCause| {
        // An outage of the database is one of the application too.
        let alike = |it: &Symptom| if *it == Symptom::Application { Symptom::Outage } else { *it };
        Vec::from_iter(cause.symptoms.iter().map(alike))
    };
    let own_harms = harms(own);
    let names = names_of(finding);
    let summaries = campaign.scenarios.iter().map(|result| &result.summary);
    let mut fitted = summaries.filter(|it| names.contains(&it.name.as_str()) && step.fits.contains(&it.name));
    !helps(&own)
        && fitted.all(|drill| {
            let all = Vec::from_iter(drill.cause.iter().flat_map(Cause::all_named));
            let mut helped = all.iter().filter(helps).peekable();
            helped.peek().is_some() && !helped.flat_map(harms).any(|it| own_harms.contains(&it))
        })
}

/// The search judges a change by the whole drill. If that has several causes, the change belongs to those whose harm it lessens.
fn concerns(gain: &Gain, finding: &Explanation<'_>) -> bool {
    let Gain { before, after, .. } = gain;
    let ends_other_failure = before.other_failures.iter().any(|it| !after.other_failures.contains(it));
    let lessens = |symptom: &Symptom| match symptom {
        Symptom::Loss => fall_of_loss(before, after).is_some(),
        Symptom::Outage | Symptom::Application => fall_of_outage(before, after).is_some(),
        _ => ends_other_failure,
    };
    let symptoms = finding.cause.as_ref().map_or(&[][..], |named| &named.symptoms);
    let is_clear =
        fall_of_loss(before, after).or(fall_of_outage(before, after)).is_some() || ends_other_failure;
    after.met || !is_clear || symptoms.is_empty() || symptoms.iter().any(lessens)
}

/// Names the servers that waited, and then the settings.
fn proven(outcome: &Outcome) -> Vec<String> {
    let wait = outcome.wait.iter().map(|Wait { drill, servers, ms, outage_ms }| {
        format!(
            "In {drill}, {} waited for {} of the {} without writes.",
            listed(servers),
            seconds(*ms),
            seconds(*outage_ms)
        )
    });
    let setting = |Guilty { setting, place, missing_on, purpose }: &Guilty| {
        let purpose = purpose.map_or("", |purpose| match purpose {
            Purpose::Login => ", which is for logins",
            Purpose::Script => ", which runs a script",
            Purpose::Protection => ", which protects against other failures",
        });
        match (place.as_str(), missing_on.as_str()) {
            ("", "") => format!("the default `{setting}`"),
            ("", members) => format!("the lack of `{setting}` on {members}"),
            (place, _) => format!("`{setting}` in {place}{purpose}"),
        }
    };
    let settings = Vec::from_iter(outcome.guilty.iter().map(setting));
    wait.chain((!settings.is_empty()).then(|| format!("{CONFIRMED}: {}.", listed(&settings)))).collect()
}

/// Whether a finding is about a failed property, and its drill has a further cause.
fn is_about_property(finding: &Explanation<'_>) -> bool {
    let causes = finding.summary.cause.as_ref().map_or(&[][..], |cause| &cause.named);
    let mut clues = causes.iter().flat_map(|cause| &cause.clue).filter(|clue| !clue.property.is_empty());
    causes.len() > 1 && clues.any(|clue| finding.sentences.iter().any(|it| it.contains(&clue.text)))
}

/// On a model, each change has run in every scenario, so the figures show which changes help one.
fn fixes_by_figures<'a>(advice: &'a MeasuredAdvice, scenario: &str) -> Vec<Fix<'a>> {
    let own = |all: &'a [Figures]| all.iter().find(|it| it.name == scenario);
    let earlier = [&advice.today].into_iter().chain(advice.steps.iter().map(|step| &step.scenarios));
    let fix = |(step, before): (&'a AdvisedChange, &'a Vec<Figures>)| {
        let before = own(before)?;
        let after = own(&step.scenarios)?;
        helps(slice::from_ref(before), slice::from_ref(after)).then(|| Fix {
            step,
            effect: capitalised(&effect(before, after)),
            own_effect: None,
        })
    };
    advice.steps.iter().zip(earlier).filter_map(fix).collect()
}

/// Changes that were measured together have one effect, which the last of them states.
fn fixes_of<'a>(advice: &'a MeasuredAdvice, gain: &Gain, drill: &str) -> Vec<Fix<'a>> {
    let fix = |position: &usize| {
        let step = advice.steps.get(*position)?;
        let mut sentences = vec![match gain.steps.as_slice() {
            [_] => capitalised(&effect(&gain.before, &gain.after)),
            [.., last] if last == position => {
                format!("With these changes together, {}", effect(&gain.before, &gain.after))
            }
            _ => "It was measured together with the next change.".to_owned(),
        }];
        let is_last = gain.steps.last() == Some(position);
        if is_last {
            sentences.extend(new_failures(&gain.before, &gain.after));
        }
        if !step.harms.is_empty() {
            sentences.push(format!("But it makes {} fail or get worse.", some_drills(&step.harms)));
        }
        sentences.extend(unchecked_drills(step));
        sentences.extend(step.declaration_in_words());
        let effect = sentences.join(" ");
        let is_of_other_drill = is_last && gain.after.name != drill && step.declaration.is_none();
        let own = if is_of_other_drill { effect_of_patch(advice, drill) } else { None };
        let is_untried =
            is_of_other_drill && advice.with_patch().is_some_and(|all| all.iter().all(|it| it.name != drill));
        let own = own.or(is_untried.then(|| format!("{} The patch is untried in {drill}.", sentences[0])));
        let own_effect = own.map(|own| effect.replacen(&sentences[0], &own, 1));
        Some(Fix { step, effect, own_effect })
    };
    gain.steps.iter().filter_map(fix).collect()
}

fn effect_of_patch(advice: &MeasuredAdvice, drill: &str) -> Option<String> {
    let before = advice.today.iter().find(|it| it.name == drill)?;
    let after = advice.with_patch()?.into_iter().find(|it| it.name == drill)?;
    helps(slice::from_ref(before), slice::from_ref(after))
        .then(|| format!("With the patch, {}", effect(before, after)))
}

/// Says that a change in the application has not run in all drills. The note on the patch says so for the other changes.
fn unchecked_drills(step: &AdvisedChange) -> Option<String> {
    let all = step.scenarios.len();
    let run = step.scenarios.iter().filter(|it| !it.not_run).count();
    (step.declaration.is_some() && run > 0 && run < all)
        .then(|| format!("It was measured in only {run} of {all} drills, and may harm others."))
}

/// Returns a sentence that begins in lower case. It has the figures that missed their limits, or else all that have fallen.
fn effect(before: &Figures, after: &Figures) -> String {
    let knows_limits = before.misses_rto || before.misses_rpo || !before.other_failures.is_empty();
    let mut parts = Vec::new();
    if before.misses_rpo || !knows_limits {
        parts.extend(fall_of_loss(before, after));
    }
    if before.misses_rto || !knows_limits {
        parts.extend(fall_of_outage(before, after));
    }
    if parts.is_empty() {
        let gone = before.other_failures.iter().filter(|it| !after.other_failures.contains(it));
        parts.extend(gone.map(|failure| format!("“{failure}” no longer occurs")));
    }
    let name = &after.name;
    match (after.met && !before.met, parts.is_empty()) {
        (true, true) => format!("the drill {name} passes."),
        (true, false) => format!("the drill {name} passes: {}.", listed(&parts)),
        (false, true) => format!("in {name}, the failure is clearly smaller."),
        (false, false) => format!("in {name}, {}.", listed(&parts)),
    }
}

/// Returns a sentence on the ways in which a drill fails only with a change.
fn new_failures(before: &Figures, after: &Figures) -> Option<String> {
    let mut parts = Vec::new();
    if after.misses_rpo && !before.misses_rpo {
        parts.extend(after.loss_in_words().map(|loss| format!("a loss of {loss}")));
    }
    if after.misses_rto && !before.misses_rto {
        parts.extend(after.outage.map(|span| format!("a recovery time of {}", outage_in_words(span))));
    }
    let new = after.other_failures.iter().filter(|it| !before.other_failures.contains(it));
    parts.extend(new.map(|failure| format!("“{failure}”")));
    (!parts.is_empty()).then(|| format!("But that drill now fails with {}.", listed(&parts)))
}

fn fall_of_loss(before: &Figures, after: &Figures) -> Option<String> {
    let has_fallen =
        !after.lost_everything && (before.lost_everything || after.loss_ms? < FALLEN * before.loss_ms?);
    let from = before.loss_in_words()?;
    let to = after.loss_in_words()?;
    has_fallen.then(|| format!("the loss falls from {from} to {to}"))
}

fn fall_of_outage(before: &Figures, after: &Figures) -> Option<String> {
    let (from, to) = before.outage.zip(after.outage)?;
    let has_fallen = !to.censored && (from.censored || to.ms < FALLEN * from.ms);
    let [from, to] = [from, to].map(outage_in_words);
    (has_fallen && from != to).then(|| format!("the recovery time falls from {from} to {to}"))
}

/// Returns `None` unless a drill of the finding is known to fail with the patch.
fn limit(advice: &MeasuredAdvice, outcome: &Outcome, has_unmeasured_setting: bool) -> Option<String> {
    if outcome.remaining.is_empty() {
        return None;
    }
    let is_of_files = |at: &usize| advice.steps.get(*at).is_some_and(|step| step.declaration.is_none());
    let has_patch = outcome.gains.iter().any(|gain| gain.steps.iter().any(is_of_files));
    let was_measured = |it: &Rejection| !matches!(it.objection, Objection::Unmeasured(_));
    let has_tried = has_patch || outcome.experiments > 0 || outcome.rejections.iter().any(was_measured);
    let were_all_useless = outcome.rejections.iter().all(|it| it.drill_without_gain().is_some());
    let verdict = match (outcome.is_cut_short, has_tried) {
        (true, _) => "The objective is not met yet; `--advise` tries further changes.",
        (false, true) if outcome.has_untried_pairs => {
            "No single setting meets the objective; `--advise` also tries pairs."
        }
        (false, true) if has_unmeasured_setting || !outcome.rejections.iter().all(was_measured) => {
            "No setting that Firedrill could measure meets the objective."
        }
        (false, true) if were_all_useless => "No setting that Firedrill knows meets the objective.",
        (false, true) => "No setting that Firedrill can recommend meets the objective.",
        (false, false) if has_unmeasured_setting || !outcome.rejections.is_empty() => {
            "Firedrill could not measure a setting for this cause."
        }
        (false, false) => "Firedrill knows no setting for this cause.",
    };
    let mut sentences = vec![verdict.to_owned()];
    sentences.extend(rejections_in_words(&outcome.rejections));
    if outcome.experiments > 0 && outcome.guilty.iter().all(|it| it.purpose.is_none()) {
        sentences.push(format!(
            "{} on your settings found nothing more.",
            plural(outcome.experiments, "experiment")
        ));
    }
    sentences.push(remainder(&outcome.remaining, outcome.has_run_with_patch));
    Some(sentences.join(" "))
}

/// The changes without a gain share one sentence. A change that was also tried in a pair is named once.
fn rejections_in_words(all: &[Rejection]) -> Vec<String> {
    let (useless, others): (Vec<&Rejection>, Vec<&Rejection>) =
        all.iter().partition(|it| it.drill_without_gain().is_some());
    let mut names: Vec<String> = Vec::new();
    for name in useless.iter().flat_map(|it| &it.changes).map(|change| short_name(change)) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let mut drills = Vec::from_iter(useless.iter().filter_map(|it| it.drill_without_gain()));
    drills.dedup();
    let first =
        (!names.is_empty()).then(|| format!("{} did not help in {}.", listed(&names), listed(&drills)));
    first.into_iter().chain(others.into_iter().map(Rejection::in_words)).collect()
}

impl Rejection {
    fn drill_without_gain(&self) -> Option<&str> {
        if let Objection::NoGain(drill) = &self.objection { Some(drill) } else { None }
    }

    /// Returns a sentence with the change and the objection to it.
    pub fn in_words(&self) -> String {
        let name = Vec::from_iter(self.changes.iter().map(|change| short_name(change))).join(" with ");
        match &self.objection {
            Objection::NoGain(drill) => format!("{name} did not help in {drill}."),
            Objection::Unconfirmed(drill) => {
                format!("{name} helped in {drill} with one seed, but not with others.")
            }
            Objection::Unsafe(drill) => {
                format!("A change of {name} helps in {drill}, but only you can decide on that.")
            }
            Objection::Harms(drills) => {
                format!("{name} helps, but makes {} fail or get worse.", some_drills(drills))
            }
            Objection::Unchecked => format!("{name} helps, but may harm a drill that was not checked."),
            Objection::Unmeasured(error) => format!("{name} could not be measured: {error}."),
            Objection::FailedStart(error) => {
                format!("{name} is harmful, because the servers do not start with it: {error}.")
            }
            Objection::Rollout(outcome) => format!("{name} helps, but is not recommended. {outcome}"),
        }
    }
}

/// Names a change by the first code in its sentence, such as `appendonly yes`, or else by its first clause.
pub(super) fn short_name(change: &str) -> String {
    match change.split('`').nth(1) {
        Some(code) => format!("`{code}`"),
        None => format!("“{}”", change.split(", ").next().unwrap_or(change).trim_end_matches('.')),
    }
}

/// Names the figures that these drills still have, and the failures that no objective allows. Another objective changes
/// the faults, so no sentence promises that one can be met.
fn remainder(failed: &[Figures], has_patch: bool) -> String {
    let state = if has_patch { "With the recommended changes" } else { "Without a change" };
    let names = |drills: &[&Figures]| some_drills(&Vec::from_iter(drills.iter().map(|it| &it.name)));
    let (bounded, beyond): (Vec<&Figures>, Vec<&Figures>) =
        failed.iter().partition(|it| failures_beyond_objectives(it).is_empty());
    // The drills fit their long faults to the RTO, so the figure of such a drill grows with the objective.
    let (waiting, bounded): (Vec<&Figures>, Vec<&Figures>) =
        bounded.into_iter().partition(|it| it.waits_for_heal);

    let mut sentences = Vec::new();
    if !bounded.is_empty() {
        sentences.push(match worst_figures(&bounded).as_slice() {
            [] => format!("{state}, {} would still fail.", names(&bounded)),
            all => format!("{state}, {} had {}.", names(&bounded), listed(all)),
        });
    }
    if !waiting.is_empty() {
        let harm = match waiting.iter().filter(|it| it.loses_until_healed()).count() {
            0 => "outage",
            losing if losing == waiting.len() => "loss",
            _ => "harm",
        };
        sentences.push(format!(
            "{} {harm} lasts as long as the fault does, so it meets no objective.",
            if waiting.len() == failed.len() {
                "The".to_owned()
            } else {
                format!("In {}, the", names(&waiting))
            }
        ));
    }
    if !beyond.is_empty() {
        let mut failures = Vec::new();
        for failure in beyond.iter().flat_map(|it| failures_beyond_objectives(it)) {
            if !failures.contains(&failure) {
                failures.push(failure);
            }
        }
        let failures = failures.join("; ");
        sentences.push(format!("{state}, {} would fail with any objective ({failures}).", names(&beyond)));
    }
    sentences.join(" ")
}

/// Returns the failures of a drill that no RTO and no RPO allows.
fn failures_beyond_objectives(figures: &Figures) -> Vec<&str> {
    let is_endless = figures.misses_rto && figures.outage.is_none_or(|span| span.censored);
    let unlimited = [
        is_endless.then_some("no recovery"),
        (figures.misses_rpo && figures.lost_everything).then_some("all data lost"),
    ];
    unlimited.into_iter().flatten().chain(figures.other_failures.iter().map(String::as_str)).collect()
}

/// Returns the worst of the figures with which these drills miss their objectives.
fn worst_figures(drills: &[&Figures]) -> Vec<String> {
    let outages = drills.iter().filter(|it| it.misses_rto).filter_map(|it| Some(it.outage?.ms));
    let losses = drills.iter().filter(|it| it.misses_rpo).filter_map(|it| it.loss_ms);
    let up_to = if drills.len() > 1 { "up to " } else { "" };
    let outage = outages.reduce(f64::max).map(|ms| format!("a recovery time of {up_to}{}", seconds(ms)));
    let loss = losses.reduce(f64::max).map(|ms| format!("a loss of {up_to}{}", seconds(ms)));
    outage.into_iter().chain(loss).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::account::Account;
    use crate::result::{ScenarioResult, ScenarioSummary, Verdict};
    use firedrill_checkers::measure::Span;

    fn losing(seconds: f64) -> Figures {
        let is_missed = seconds > 1.0;
        Figures {
            name: "long-cut".to_owned(),
            met: !is_missed,
            misses_rpo: is_missed,
            loss_ms: Some(seconds * 1e3),
            ..Figures::default()
        }
    }

    /// Returns the effects of the fixes and the limit, for a failed drill with this outcome.
    fn remedy(steps: Vec<AdvisedChange>, outcome: Outcome) -> (Vec<String>, Option<String>) {
        let name = "long-cut".to_owned();
        let summary = ScenarioSummary { name, runs: 1, verdict: Verdict::TargetMissed, ..Default::default() };
        let mut campaign = Campaign::default();
        campaign.scenarios.push(ScenarioResult { summary, ..Default::default() });
        let findings = vec![Outcome { drills: vec!["long-cut".to_owned()], ..outcome }];
        campaign.cover.advice =
            Some(MeasuredAdvice { steps, findings, on_real_programs: true, ..MeasuredAdvice::default() });
        let remedy = Remedy::of(&campaign, &Account::of(&campaign).causes()[0]);
        (remedy.fixes.into_iter().map(|fix| fix.effect).collect(), remedy.limit)
    }

    #[test]
    fn a_fix_that_misses_the_objective_names_what_remains() {
        let outcome = Outcome {
            gains: vec![Gain { steps: vec![0], before: losing(50.0), after: losing(3.0) }],
            rejections: vec![Rejection {
                changes: vec!["Set `ttl 5`, which is short.".to_owned()],
                objection: Objection::NoGain("long-cut".to_owned()),
            }],
            remaining: vec![losing(3.0)],
            has_run_with_patch: true,
            ..Outcome::default()
        };
        let (effects, limit) = remedy(vec![AdvisedChange::default()], outcome);
        assert_eq!(effects, ["In long-cut, the loss falls from 50.0 s to 3.0 s."]);
        assert_eq!(
            limit.unwrap(),
            "No setting that Firedrill knows meets the objective. `ttl 5` did not help in long-cut. \
             With the recommended changes, long-cut had a loss of 3.0 s."
        );
    }

    /// Returns a campaign of one drill that has failed for these kinds of causes.
    fn with_causes(causes: [(&str, Symptom); 2]) -> Campaign {
        use crate::result::cause::Clue;
        let symptoms = causes.map(|(_, symptom)| symptom);
        let clue = |(kind, symptom): (&str, Symptom)| Clue {
            kind: kind.to_owned(),
            text: kind.to_owned(),
            explains: vec![symptom],
            ..Clue::default()
        };
        let clues = causes.map(clue);
        let cause = Some(Cause::of(Default::default(), &clues, &symptoms));
        let summary = ScenarioSummary { runs: 1, verdict: Verdict::Safety, cause, ..Default::default() };
        let mut campaign = Campaign::default();
        campaign.cover.are_drills = true;
        campaign.scenarios.push(ScenarioResult { summary, ..Default::default() });
        campaign
    }

    #[test]
    fn a_change_against_one_harm_is_no_fix_for_another_in_the_same_drill() {
        let campaign = with_causes([("not-stored", Symptom::Loss), ("stopped-work", Symptom::Damage)]);
        let gain = Gain { steps: vec![0], before: losing(50.0), after: losing(3.0) };
        let findings = Account::of(&campaign).causes();
        assert_eq!(Vec::from_iter(findings.iter().map(|it| concerns(&gain, it))), [true, false]);
        let before = Figures { other_failures: vec!["damage".to_owned()], ..losing(50.0) };
        let gain = Gain { steps: vec![0], before, after: losing(50.0) };
        assert_eq!(Vec::from_iter(findings.iter().map(|it| concerns(&gain, it))), [false, true]);
    }

    #[test]
    fn an_idea_stands_only_with_the_harm_that_it_is_against() {
        let campaign = with_causes([("not-stored", Symptom::Loss), ("slow-detection", Symptom::Outage)]);
        let findings = Account::of(&campaign).causes();
        let dropped = |kind: &str| {
            let step = AdvisedChange {
                causes: vec![kind.to_owned()],
                fits: vec![String::new()],
                ..AdvisedChange::default()
            };
            Vec::from_iter(findings.iter().map(|it| is_against_other_harm(&campaign, &step, it)))
        };
        assert_eq!(dropped("slow-detection"), [true, false]);
        assert_eq!(dropped("not-stored"), [false, true]);
        assert_eq!(dropped("of-no-named-cause"), [false, false]);
    }

    #[test]
    fn the_role_that_waited_is_named_before_the_setting() {
        let wait =
            Wait { drill: "a".to_owned(), servers: vec!["HAProxy".to_owned()], ms: 2e4, outage_ms: 2.04e4 };
        let guilty =
            Guilty { setting: "inter 9s".to_owned(), place: "a.cfg:3".to_owned(), ..Guilty::default() };
        assert_eq!(
            proven(&Outcome { wait: Some(wait), guilty: vec![guilty], ..Outcome::default() }).join(" "),
            "In a, HAProxy waited for 20.0 s of the 20.4 s without writes. Experiments confirm the cause: `inter 9s` in a.cfg:3."
        );
    }

    #[test]
    fn a_search_that_was_cut_short_does_not_claim_that_nothing_helps() {
        let outcome = Outcome { remaining: vec![losing(3.0)], is_cut_short: true, ..Outcome::default() };
        let limit = remedy(Vec::new(), outcome).1.unwrap();
        assert!(limit.contains("--advise") && !limit.to_lowercase().contains("no setting"), "{limit}");
    }

    #[test]
    fn a_fix_states_its_harm_and_its_declaration() {
        let step = AdvisedChange {
            harms: vec!["replica-lost".to_owned()],
            declaration: Some("client: {wait_replicas: 1}".to_owned()),
            ..AdvisedChange::default()
        };
        let gains = vec![Gain { steps: vec![0], before: losing(3.0), after: losing(0.0) }];
        let (effects, limit) = remedy(vec![step], Outcome { gains, ..Outcome::default() });
        for words in [
            "passes: the loss falls from 3.0 s to 0 s.",
            "makes replica-lost fail",
            "`client: {wait_replicas: 1}`",
        ] {
            assert!(effects[0].contains(words), "{words}: {effects:?}");
        }
        assert_eq!(limit, None);
    }

    #[test]
    fn a_change_in_the_application_says_that_some_drills_were_not_checked() {
        let scenarios = vec![losing(0.0), Figures { not_run: true, ..Figures::default() }];
        let mut step = AdvisedChange { scenarios, ..AdvisedChange::default() };
        assert_eq!(unchecked_drills(&step), None);
        step.declaration = Some("client: {wait_replicas: 1}".to_owned());
        assert!(unchecked_drills(&step).unwrap().contains("only 1 of 2 drills"));
        step.scenarios.pop();
        assert_eq!(unchecked_drills(&step), None);
    }

    #[test]
    fn no_figure_is_given_for_an_outage_that_lasts_as_long_as_its_fault() {
        let outage = Some(Span { ms: 55e3, censored: false });
        let mut failed = Figures { misses_rto: true, outage, ..losing(0.0) };
        assert!(remainder(slice::from_ref(&failed), false).ends_with("had a recovery time of 55.0 s."));
        failed.waits_for_heal = true;
        let words = remainder(&[failed], false);
        assert!(words.contains("as long as the fault") && !words.contains("55"), "{words}");
    }

    #[test]
    fn a_drill_that_fails_with_any_objective_does_not_speak_for_the_others() {
        let other_failures = vec!["split-brain".to_owned()];
        let split = Figures { name: "switchover".to_owned(), other_failures, ..losing(9.0) };
        assert_eq!(
            remainder(&[split, losing(3.0)], false),
            "Without a change, long-cut had a loss of 3.0 s. \
             Without a change, switchover would fail with any objective (split-brain)."
        );
    }

    #[test]
    fn no_objective_is_offered_for_a_total_loss_or_an_outage_without_an_end() {
        let outage = Some(Span { ms: 9e4, censored: true });
        let failed = Figures { lost_everything: true, misses_rto: true, outage, ..losing(3.0) };
        assert_eq!(
            remainder(&[failed], false),
            "Without a change, long-cut would fail with any objective (no recovery; all data lost)."
        );
    }
}
