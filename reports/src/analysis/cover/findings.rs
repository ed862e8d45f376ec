//! Joins each cause of a failure with its title, its harm and the changes that fix it.

use super::advice::names_of;
use super::classes::figures_with_patch;
use super::objectives::{Measured, Row, reasons};
use super::problem;
use super::remedy::Remedy;
use crate::analysis::account::{Account, Explanation};
use crate::result::cause::Symptom;
use crate::result::cover::AdvisedChange;
use crate::result::rehearsal::Rehearsal;
use crate::result::{Campaign, FailureLine};
use crate::text::{capitalised, plural};
use std::ptr;

/// A finding states this where it has no measured fix.
pub(crate) const NO_FIX: &str = "No fix was measured.";

pub(crate) struct Finding<'a> {
    /// The problem in a few words. No other finding has the same title.
    pub title: String,
    /// The scenario that stands for all with this cause.
    pub row: Row<'a>,
    /// Whether each cause of that scenario has a finding. A scenario of a model has one for all its causes.
    is_by_cause: bool,
    /// The worst of the others, if it did more harm.
    worse: Option<Row<'a>>,
    pub cause: Explanation<'a>,
    /// Its changes, with the measured ones first.
    pub changes: Vec<Numbered<'a>>,
    /// The sentences which say that no change met the objective.
    pub limit: Option<String>,
}

/// A change with its place among all changes.
pub(crate) struct Numbered<'a> {
    pub number: usize,
    pub step: &'a AdvisedChange,
    pub is_measured: bool,
    /// Its measured effect on the finding, and the way to declare a change in the application.
    pub effect: Option<String>,
    /// Whether a table of effects refers to its number.
    shows_number: bool,
    /// The number of an earlier finding that has its cost and its preconditions.
    pub stands_in: Option<usize>,
}

impl Numbered<'_> {
    /// Only a measured change is called a fix.
    pub fn label(&self) -> String {
        match (self.is_measured, self.shows_number) {
            (true, true) => format!("Fix {}", self.number),
            (true, false) => "Fix".to_owned(),
            (false, _) => "Idea".to_owned(),
        }
    }

    /// Says whether the change was measured.
    pub fn status(&self) -> &'static str {
        if self.is_measured { "Measured" } else { "Not measured" }
    }

    /// Points to the finding with the rest of the change.
    pub fn reference(&self) -> Option<String> {
        self.stands_in.map(|finding| format!("Finding {finding} has its details."))
    }
}

pub(crate) struct Findings<'a> {
    /// The most harmful one comes first.
    pub all: Vec<Finding<'a>>,
    /// The findings beyond the limit.
    pub rest: Vec<Explanation<'a>>,
    /// The changes that belong to none of `all`.
    pub other_changes: Vec<Numbered<'a>>,
}

/// Returns all changes in the order of their numbers, with the measured ones first.
fn numbered<'a>(campaign: &'a Campaign) -> Vec<Numbered<'a>> {
    let (measured, unmeasured) = match &campaign.cover.advice {
        Some(advice) => (&advice.steps[..], &advice.untested),
        None => (&[][..], &campaign.cover.candidates),
    };
    let change = |(step, number): (&'a AdvisedChange, usize)| Numbered {
        number,
        step,
        is_measured: number <= measured.len(),
        effect: step.declaration_in_words(),
        shows_number: has_table_of_effects(campaign),
        stands_in: None,
    };
    measured.iter().chain(unmeasured).zip(1..).map(change).collect()
}

/// On real programs, only the whole patch has figures, which the table of the classes shows.
pub(crate) fn has_table_of_effects(campaign: &Campaign) -> bool {
    !campaign.cover.are_drills || campaign.cover.advice.as_ref().is_some_and(|it| !it.on_real_programs)
}

/// Returns the rehearsals of these changes. Changes that were rehearsed together share one.
pub(crate) fn rollouts<'a>(changes: &[Numbered<'a>]) -> Vec<&'a Rehearsal> {
    let mut all = Vec::from_iter(changes.iter().filter_map(|change| change.step.rehearsal.as_ref()));
    all.dedup_by(|a, b| a.steps == b.steps && a.verdict == b.verdict && a.is_left_out == b.is_left_out);
    all
}

/// Returns the changes of a remedy with their numbers.
fn changes_of<'a>(campaign: &'a Campaign, remedy: &Remedy<'a>) -> Vec<Numbered<'a>> {
    let own = |change: Numbered<'a>| match remedy.fixes.iter().find(|fix| ptr::eq(fix.step, change.step)) {
        Some(fix) => {
            Some(Numbered { effect: Some(fix.own_effect.as_ref().unwrap_or(&fix.effect).clone()), ..change })
        }
        None => remedy.ideas.iter().any(|idea| ptr::eq(*idea, change.step)).then_some(change),
    };
    numbered(campaign).into_iter().filter_map(own).collect()
}

impl<'a> Findings<'a> {
    /// Turns the causes of the scenarios that did not pass into at most `count_max` findings, with the most harmful first.
    /// The first finding that a change helps has all its details, and later ones refer to that finding.
    pub fn of(campaign: &'a Campaign, count_max: usize) -> Findings<'a> {
        let account = Account::of(campaign);
        let mut causes = account.causes();
        let rest = causes.split_off(causes.len().min(count_max));
        let mut all: Vec<Finding<'a>> = Vec::new();
        for mut cause in causes {
            let remedy = Remedy::of(campaign, &cause);
            let mut changes = changes_of(campaign, &remedy);
            for change in &mut changes {
                change.stands_in = all.iter().position(|earlier| earlier.has(change)).map(|at| at + 1);
            }
            let row = account.row(cause.index);
            let indices = 0..campaign.scenarios.len();
            let others = indices.filter(|at| cause.others.contains(&&*campaign.scenarios[*at].summary.name));
            let size =
                |it: &Row<'_>| size_of_harm(it, cause.cause.as_ref().map_or(&[], |named| &named.symptoms));
            let worse = others.map(|at| account.row(at)).filter(|it| size(it) > size(&row)).max_by_key(size);
            let title = distinct(problem::title(campaign, &cause), &row.summary.name, &all);
            let is_by_cause = campaign.cover.are_drills || row.summary.programs.is_some();
            cause.sentences.splice(..0, remedy.proven);
            all.push(Finding { title, row, is_by_cause, worse, cause, changes, limit: remedy.limit });
        }
        let mut other_changes = numbered(campaign);
        other_changes.retain(|change| !all.iter().any(|finding| finding.has(change)));
        Findings { all, rest, other_changes }
    }
}

/// Orders drills by the figures that a cause with these symptoms explains. The length of a harm without a bound says
/// only how long its drill was.
fn size_of_harm(row: &Row<'_>, symptoms: &[Symptom]) -> [Option<(bool, bool, u64)>; 2] {
    let size = |it: &Measured, is_own: bool| {
        let is_bounded = !it.is_open && !it.lasts_with_fault;
        let ms = if is_bounded { it.ms.unwrap_or(0.0) as u64 } else { 0 };
        (it.fails() && (is_own || symptoms.is_empty())).then_some((it.is_open, !is_bounded, ms))
    };
    [size(&row.loss, symptoms.contains(&Symptom::Loss)), size(&row.recovery, symptoms.iter().any(is_outage))]
}

fn is_outage(symptom: &Symptom) -> bool {
    matches!(symptom, Symptom::Outage | Symptom::Application)
}

/// Adds the drill to a title that an earlier finding has, and a number if that drill has the problem twice.
fn distinct(title: String, drill: &str, earlier: &[Finding<'_>]) -> String {
    let numbered = (2..).map(|number| format!("{title} ({drill}, {number})"));
    let mut candidates = [title.clone(), format!("{title} ({drill})")].into_iter().chain(numbered);
    candidates.find(|it| earlier.iter().all(|finding| finding.title != *it)).expect("the numbers do not end")
}

impl Finding<'_> {
    fn has(&self, change: &Numbered<'_>) -> bool {
        self.changes.iter().any(|own| own.number == change.number)
    }

    pub fn has_measured_fix(&self) -> bool {
        self.changes.iter().any(|change| change.is_measured)
    }

    /// Returns a sentence for each thing that the scenario missed: its limit on data loss, its limit on recovery time, and
    /// any other reason.
    pub fn harm(&self) -> String {
        let figure = |name: &str, it: &Measured| match &it.broken_default {
            Some(limit) => format!("{name}: {}, against a default limit of {limit}.", it.value),
            None => format!("{name}: {}, against an objective of {}.", it.value, it.objective),
        };
        let row = &self.row;
        let others = capitalised(&super::objectives::other_reasons(row.summary).join("; "));
        let others = (!others.is_empty()).then(|| others + ".");
        let all = self.own_harms(
            row,
            [figure("Data loss", &row.loss), figure("Recovery time", &row.recovery)],
            others,
        );
        if all.is_empty() { format!("{}.", row.verdict) } else { all.join(" ") }
    }

    /// Returns the texts of the loss, the outage and the other reasons, as far as the row has missed them. A loss or an
    /// outage that has another cause belongs to the finding of that cause.
    fn own_harms(&self, row: &Row<'_>, [loss, outage]: [String; 2], others: Option<String>) -> Vec<String> {
        let symptoms = self.own_symptoms(row);
        let all = [
            (row.loss.fails().then_some(loss), symptoms.contains(&Symptom::Loss)),
            (row.recovery.fails().then_some(outage), symptoms.iter().any(is_outage)),
            (others, symptoms.iter().any(|it| *it != Symptom::Loss && !is_outage(it))),
        ];
        let all = Vec::from_iter(all.into_iter().filter_map(|(text, is_own)| Some((text?, is_own))));
        let has_own = all.iter().any(|(_, is_own)| *is_own);
        all.into_iter().filter(|(_, is_own)| *is_own || !has_own).map(|(text, _)| text).collect()
    }

    /// Returns its drills and its worst harm in a few words, without a formula.
    pub fn harm_in_brief(&self) -> String {
        let row = self.worse.as_ref().unwrap_or(&self.row);
        let loss = match row.loss.brief() {
            _ if row.loss.is_open => "all data is lost".to_owned(),
            words if row.loss.lasts_with_fault => format!("writes are lost {words}"),
            words => format!("a loss of {words}"),
        };
        let outage = match row.recovery.brief() {
            words if row.recovery.lasts_with_fault && !row.recovery.is_open => format!("an outage {words}"),
            words => format!("an outage of {words}"),
        };
        let others =
            reasons(row.summary, |it| it.symptom().map_or("a missed limit", Symptom::noun).to_owned());
        let harms = self.own_harms(row, [loss, outage], (!others.is_empty()).then(|| others.join("; ")));
        let harm = if harms.is_empty() { row.verdict.to_lowercase() } else { harms.join("; ") };
        match self.cause.others.len() {
            0 => format!("{}: {harm}", row.summary.name),
            more => format!("{} and {more} more: {harm}", row.summary.name),
        }
    }

    /// Returns the texts that can state its cause in one line, with the best one first.
    pub fn causes_in_brief(&self, campaign: &Campaign) -> Vec<String> {
        let text = self.cause.sentences.join(" ");
        let first = text.split_inclusive(". ").next().unwrap_or_default().trim_end().to_owned();
        match &self.cause.cause {
            Some(named) if named.clue.is_some() => {
                let title = problem::title(campaign, &self.cause) + ".";
                let proven = self.cause.sentences.iter().find(|it| it.starts_with(super::remedy::CONFIRMED));
                proven.cloned().into_iter().chain([format!("{title} {first}"), first, title]).collect()
            }
            _ => vec![text],
        }
    }

    /// Returns the changes that help most, and in a few words what becomes of its drills with them.
    pub fn fix_in_brief(&self, campaign: &Campaign) -> Option<(String, String)> {
        let measured = || self.changes.iter().filter(|it| it.is_measured).map(|it| it.step);
        // A change in the application comes second, because the user may be unable to make it.
        let of_files = Vec::from_iter(measured().filter(|step| step.declaration.is_none()));
        let (change, figures) = match (&of_files[..], measured().next()) {
            ([], None) => {
                return Some((
                    self.changes.first()?.step.instruction().to_owned(),
                    "not measured".to_owned(),
                ));
            }
            ([], Some(step)) => (step.instruction().to_owned(), step.measured()),
            ([step], _) => (step.instruction().to_owned(), campaign.cover.advice.as_ref()?.with_patch()?),
            (steps, _) => {
                let names = Vec::from_iter(steps.iter().map(|step| super::remedy::short_name(&step.change)));
                (names.join(" with "), campaign.cover.advice.as_ref()?.with_patch()?)
            }
        };
        let names = names_of(&self.cause);
        let own = Vec::from_iter(figures.into_iter().filter(|it| names.contains(&it.name.as_str())));
        let [outage, loss] = figures_with_patch(&own);
        let row = self.worse.as_ref().unwrap_or(&self.row);
        let loss = if loss.short == "none" { "no loss".to_owned() } else { format!("loss {}", loss.short) };
        let mut parts =
            self.own_harms(row, [loss, format!("recovery {}", outage.short)], Some(String::new()));
        parts.retain(|part| !part.is_empty());
        parts.push(match (own.iter().filter(|it| !it.met).count(), own.len() as u64) {
            (_, 0) => return Some((change, "it has helped in a trial".to_owned())),
            (0, 1) => "1 drill passes".to_owned(),
            (0, drills) => plural(drills, "drill") + " pass",
            (1, _) => "1 still fails".to_owned(),
            (failed, _) => format!("{failed} still fail"),
        });
        Some((change, parts.join(", ")))
    }

    /// Returns the failed run that shows its cause.
    pub fn failure(&self) -> Option<&FailureLine> {
        let failures = &self.row.summary.failures;
        let seed = self.cause.cause.as_ref().map(|named| named.seed);
        failures.iter().find(|it| Some(it.seed) == seed).or(failures.first())
    }

    /// Returns the symptoms of its cause, if the drill has further causes which other findings state.
    fn own_symptoms(&self, row: &Row<'_>) -> Vec<Symptom> {
        let s = row.summary;
        let has_several = s.cause.as_ref().is_some_and(|cause| cause.all_named().len() > 1);
        match &self.cause.cause {
            Some(named) if has_several && self.is_by_cause => named.symptoms.clone(),
            _ => Vec::new(),
        }
    }

    /// Names the drill with this cause that did more harm than the one that explains it.
    pub fn worst_case(&self) -> Option<String> {
        self.worse.as_ref().map(|it| {
            format!(
                "The worst case is {} (data loss: {}; recovery time: {}).",
                it.summary.name, it.loss.value, it.recovery.value
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::summarise::summarise;
    use crate::result::cause::{Cause, Clue};
    use crate::result::{RunLine, ScenarioResult, ScenarioSummary, Verdict};
    use firedrill_checkers::expect::parse;
    use firedrill_checkers::measure::Span;

    /// Returns a campaign with one scenario for each letter, which fails for a reason of its own.
    fn failing(letters: &str) -> Campaign {
        let result = |letter: char| ScenarioResult {
            summary: ScenarioSummary {
                name: letter.to_string(),
                runs: 1,
                verdict: Verdict::Inconclusive,
                unproven: vec![format!("reason {letter}")],
                ..ScenarioSummary::default()
            },
            ..ScenarioResult::default()
        };
        Campaign { scenarios: letters.chars().map(result).collect(), ..Campaign::default() }
    }

    #[test]
    fn each_cause_is_a_finding_with_its_own_title_or_is_among_the_rest() {
        let campaign = failing("abcd");
        let Findings { all, rest, .. } = Findings::of(&campaign, 2);
        let titles = Vec::from_iter(all.iter().map(|it| &*it.title));
        assert_eq!(titles, ["The result is inconclusive", "The result is inconclusive (b)"]);
        assert_eq!(Vec::from_iter(rest.iter().map(Explanation::text)), ["Reason c.", "Reason d."]);
    }

    #[test]
    fn a_drill_with_two_causes_gives_each_finding_only_its_own_harm() {
        let mut line = RunLine::default();
        line.measurement.rto.first = Some(Span { ms: 12_000.0, censored: false });
        line.measurement.rpo.writes = Some(30);
        let runs = [line.measurement.clone()];
        let limits = ["rto.max <= 10s", "rpo.writes_max == 0"].map(|text| parse(text).unwrap());
        let mut summary = summarise(std::slice::from_ref(&line));
        summary.take_expectations(&limits.map(|it| (it.clone(), it.judge(&runs))));
        let clue = |kind: &str, symptom| Clue {
            kind: kind.into(),
            text: kind.into(),
            explains: vec![symptom],
            ..Clue::default()
        };
        let clues = [clue("not-stored", Symptom::Loss), clue("slow-detection", Symptom::Outage)];
        summary.cause = Some(Cause::of(line.seed, &clues, &[Symptom::Loss, Symptom::Outage]));
        let mut campaign = Campaign::default();
        campaign.scenarios.push(ScenarioResult { summary, lines: vec![line], stored: Vec::new() });
        let harms =
            |campaign: &Campaign| Vec::from_iter(Findings::of(campaign, 2).all.iter().map(Finding::harm));
        let loss = "Data loss: 30 writes, against an objective of no loss.";
        let outage = "Recovery time: 12.0 s, against an objective of 10 s.";
        assert_eq!(harms(&campaign), [format!("{loss} {outage}")]);
        campaign.cover.are_drills = true;
        assert_eq!(harms(&campaign), [loss, outage]);
    }

    #[test]
    fn a_change_that_only_fits_is_no_measured_fix_and_has_its_details_once() {
        let mut campaign = failing("abc");
        let fits = vec!["a".to_owned(), "c".to_owned()];
        campaign.cover.candidates = vec![AdvisedChange { fits, ..AdvisedChange::default() }];
        let Findings { all, other_changes, .. } = Findings::of(&campaign, 3);
        let places = |it: &Finding<'_>| Vec::from_iter(it.changes.iter().map(|change| change.stands_in));
        assert_eq!(Vec::from_iter(all.iter().map(places)), [vec![None], vec![], vec![Some(1)]]);
        assert!(other_changes.is_empty() && !all.iter().any(Finding::has_measured_fix));
    }
}
