//! States each finding once: its harm, its cause, and the changes that fix it.

use super::super::transactions;
use super::Layout;
use crate::analysis::account::{Account, Explanation};
use crate::analysis::clients::{given_up, not_promoted, reported};
use crate::analysis::cover::listed;
use crate::analysis::cover::remedy::Remedy;
use crate::analysis::full_recovery;
use crate::analysis::scenario::outcome::mood;
use crate::result::cover::AdvisedChange;
use crate::result::rehearsal::Rehearsal;
use crate::result::{
    Campaign, ExpectationResult, FailureLine, Judgement, ScenarioSummary, Verdict, judgement_word,
};
use crate::text::{LOG_LINE, Mood, Sentence, printable};

/// A finding names this many drills, and counts the others.
const NAMED_MAX: usize = 6;
/// A finding has this many notes with evidence.
const NOTES_MAX: usize = 3;

/// The findings that are not accepted.
pub(super) struct Findings<'a> {
    campaign: &'a Campaign,
    all: Vec<(Explanation<'a>, Remedy<'a>)>,
}

/// A change, with its effect if that was measured.
struct Change<'a> {
    step: &'a AdvisedChange,
    effect: Option<&'a str>,
    /// Whether an earlier change has the same rehearsed steps, which cover both.
    shares_rehearsal: bool,
}

/// The changes that the text has so far, each with the drill of its finding.
type Shown<'a> = Vec<(&'a AdvisedChange, &'a str)>;

impl<'a> Findings<'a> {
    pub fn of(campaign: &'a Campaign, account: &Account<'a>) -> Findings<'a> {
        let open = account.causes().into_iter().filter(|it| !it.summary.is_accepted());
        let with_remedy = |mut finding: Explanation<'a>| {
            let remedy = Remedy::of(campaign, &finding);
            finding.sentences.splice(..0, remedy.proven.clone());
            (finding, remedy)
        };
        Findings { campaign, all: open.map(with_remedy).collect() }
    }

    /// A change in the application does not count, because the user may be unable to make it.
    pub fn has_fix_in_files(&self) -> bool {
        self.all.iter().flat_map(|(_, remedy)| &remedy.fixes).any(|fix| fix.step.declaration.is_none())
    }

    /// Only a change that has its place in the files can be measured.
    pub fn has_measurable_idea(&self) -> bool {
        self.all.iter().flat_map(|(_, remedy)| &remedy.ideas).any(|idea| !idea.lines.is_empty())
    }

    /// Returns a failed run of the most harmful finding that has one.
    pub fn first_failure(&self) -> Option<&'a FailureLine> {
        self.all.iter().find_map(|(finding, _)| finding.summary.failures.first())
    }

    /// Returns a text for each finding, and one for the measured changes that belong to none.
    pub fn texts(&self, layout: Layout) -> Vec<String> {
        let mut shown = Shown::new();
        let mut texts = Vec::new();
        for (at, (finding, remedy)) in self.all.iter().enumerate() {
            let is_new_drill = self.all[..at].iter().all(|(earlier, _)| earlier.index != finding.index);
            let advice = remedy_text(remedy, &finding.summary.name, &mut shown, layout);
            texts.push(self.statement(finding, is_new_drill, layout) + &advice);
        }
        // With `-v`, the account of the whole search has these changes.
        if let Some(advice) = &self.campaign.cover.advice
            && !layout.is_verbose
        {
            let others =
                advice.steps.iter().filter(|step| shown.iter().all(|(it, _)| it.change != step.change));
            let effect = Some("-v shows the figures.");
            let text = |(at, step)| Change::new(step, effect, &shown).text(&label(at), layout);
            texts.push(others.enumerate().map(text).collect());
        }
        texts
    }

    /// Returns the drills of a finding and its cause. The first finding of a drill also has its harm and the evidence.
    fn statement(&self, finding: &Explanation<'_>, is_new_drill: bool, layout: Layout) -> String {
        let s = finding.summary;
        let harms = Vec::from_iter(s.expectations.iter().filter_map(|it| harm(it, s, layout)));
        let mut heading = format!("{} ({})", s.name, s.phrase());
        if !is_new_drill {
            heading += " has a further cause";
        } else if !harms.is_empty() {
            heading += &format!(": {}", harms.join("; "));
        }
        heading.push('.');
        heading.extend(self.same_cause(finding));
        let cause = match (&s.cause, s.unproven.first()) {
            (None, Some(reason)) => format!("{}.", reason.trim_end_matches(['.', ':'])),
            _ => finding.sentences.join(" "),
        };
        let mut text =
            layout.marked("finding", mood(s.verdict), &heading) + &layout.paragraph("  cause", &cause);
        if let Some((example, sum)) = finding.example(self.campaign) {
            text += &transactions::example(&example, &sum, layout.width);
        }
        // With `-v`, the description of the drill has all the evidence.
        if layout.is_verbose || !is_new_drill {
            return text;
        }
        let mut notes = evidence(s, &cause);
        if notes.len() > NOTES_MAX {
            notes.truncate(NOTES_MAX);
            notes.push("-v shows more.".to_owned());
        }
        text + &layout.paragraphs("  note", &notes)
    }

    fn same_cause(&self, finding: &Explanation<'_>) -> Option<String> {
        let is_accepted = |name: &str| {
            self.campaign.scenarios.iter().any(|it| it.summary.name == name && it.summary.is_accepted())
        };
        let open = finding.others.iter().filter(|name| !is_accepted(name));
        let mut names = Vec::from_iter(open.map(|name| (*name).to_owned()));
        if names.len() > NAMED_MAX {
            let more = names.split_off(NAMED_MAX - 1).len();
            names.push(format!("{more} more drills"));
        }
        let verb = if finding.summary.verdict == Verdict::Inconclusive { "affected" } else { "failed" };
        (!names.is_empty()).then(|| format!(" The same cause also {verb} {}.", listed(&names)))
    }
}

/// Words an expectation that does not hold. With `-v`, its formula follows.
fn harm(expectation: &ExpectationResult, s: &ScenarioSummary, layout: Layout) -> Option<String> {
    let ExpectationResult { expect, text, verdict, .. } = expectation;
    if let Some(words) = expectation.in_words() {
        return Some(if layout.is_verbose { format!("{words} (not met: `{expect}`)") } else { words });
    }
    // A figure that stayed open is worth naming only if nothing else explains the verdict.
    let is_only_reason = s.verdict == Verdict::Inconclusive && s.unproven.is_empty();
    let is_shown = *verdict == Judgement::Broken || *verdict != Judgement::Ok && is_only_reason;
    is_shown.then(|| {
        format!("{}: {}", judgement_word(*verdict), if text.is_empty() { &expect.text } else { text })
    })
}

/// Returns the sentences about a drill's failure that its cause does not have. A known cause quotes the line of the
/// log that matters, so only an unknown one gets the ends of the logs.
fn evidence(s: &ScenarioSummary, cause: &str) -> Vec<String> {
    let is_explained = s.cause.as_ref().is_some_and(|it| !it.clues.is_empty());
    let is_broken =
        |metric| s.expectations.iter().any(|it| it.verdict == Judgement::Broken && it.expect.text == metric);
    let mut all = s.unproven.clone();
    if is_broken("whole") && is_explained {
        all.extend(full_recovery::problems_without_log(s));
    } else if is_broken("whole") {
        all.extend(full_recovery::problems(s));
    }
    if let Some((seed, what)) = &s.clients.first_disagreement
        && is_broken("converged")
    {
        all.push(format!("at the end of seed {seed}, {what}"));
    }
    all.extend(s.notes.iter().cloned());
    if s.cause.is_some() && !is_explained && s.application.is_none() {
        all.extend([not_promoted(s), reported(s), given_up(s)].into_iter().flatten());
    }
    // A problem from before the first fault has its own finding.
    for problem in s.unhealthy_start().iter().flat_map(|clue| &clue.subjects) {
        all.retain(|note| !note.contains(problem));
    }
    let mut said = cause.to_lowercase();
    let mut notes = Vec::new();
    for note in all.iter().filter(|note| !(is_explained && note.starts_with(LOG_LINE))) {
        let note = if is_explained { Sentence::without_last_lines(note) } else { note };
        let words = note.trim_end_matches(['.', ':']);
        if !said.contains(&words.to_lowercase()) {
            said += &words.to_lowercase();
            notes.push(if note.starts_with(LOG_LINE) { note.to_owned() } else { format!("{words}.") });
        }
    }
    notes
}

/// Returns the label of a finding's change. Scripts look for its beginning.
fn label(at: usize) -> String {
    if at == 0 { "advice".to_owned() } else { format!("advice#{}", at + 1) }
}

/// Returns the measured fixes of a finding, the limit that can be met, and the ideas. A change that stands with an
/// earlier finding is only referred to.
fn remedy_text<'a>(remedy: &'a Remedy<'_>, drill: &'a str, shown: &mut Shown<'a>, layout: Layout) -> String {
    let fixes = remedy.fixes.iter().map(|fix| (fix.step, Some(fix.effect.as_str())));
    let ideas = remedy.ideas.iter().map(|step| (*step, None));
    let mut texts = Vec::new();
    for (step, effect) in fixes.chain(ideas) {
        let change = Change::new(step, effect, shown);
        if let Some((_, earlier)) = shown.iter().find(|(it, _)| it.change == step.change) {
            texts.push(layout.marked(&label(texts.len()), change.mood(), &change.reference(earlier)));
            continue;
        }
        shown.push((step, drill));
        texts.push(change.text(&label(texts.len()), layout));
    }
    let limit = remedy.limit.as_ref().map(|limit| layout.paragraph("  note", limit));
    texts.into_iter().chain(limit).collect()
}

impl<'a> Change<'a> {
    fn new(step: &'a AdvisedChange, effect: Option<&'a str>, shown: &Shown<'_>) -> Change<'a> {
        let steps = |it: &AdvisedChange| it.rehearsal.as_ref()?.steps_in_words();
        let shares_rehearsal = steps(step).is_some() && shown.iter().any(|(it, _)| steps(it) == steps(step));
        Change { step, effect, shares_rehearsal }
    }

    fn mood(&self) -> Mood {
        if self.effect.is_some() { Mood::Good } else { Mood::Plain }
    }

    fn headline(&self) -> String {
        let kind = if self.effect.is_some() { "Measured" } else { "Not measured" };
        format!("{kind}: {}", self.step.change)
    }

    /// Points to the place that has the change with its safe steps.
    fn reference(&self, drill: &str) -> String {
        let effect = self.effect.map(|effect| format!(" {effect}")).unwrap_or_default();
        format!("{}{effect} See the details under {drill} above.", self.headline())
    }

    /// No form leaves out the rollout, because a plain restart with a change can lose data.
    fn text(&self, label: &str, layout: Layout) -> String {
        let mut text = layout.marked(label, self.mood(), &self.headline());
        let needs = self.step.preconditions_in_words().join(" ");
        let parts =
            [("  effect", self.effect.unwrap_or_default()), ("  cost", &self.step.cost), ("  needs", &needs)];
        text.extend(
            parts
                .iter()
                .filter(|(_, part)| !part.is_empty())
                .map(|(label, part)| layout.paragraph(label, part)),
        );
        text.extend(self.step.rehearsal.as_ref().map(|rehearsal| self.rollout(rehearsal, layout)));
        text.extend(self.step.diff().iter().map(|line| diff_line(line, layout)));
        text
    }

    fn rollout(&self, rehearsal: &Rehearsal, layout: Layout) -> String {
        if self.shares_rehearsal {
            let text = format!("The rollout above includes this change. {}", rehearsal.effect_in_words());
            return layout.paragraph("  steps", &text);
        }
        match rehearsal.instructions() {
            Some((instruction, steps @ [_, ..])) if rehearsal.script.is_some() => {
                let step = |(step, number): (&String, usize)| {
                    format!("({number}) {step}{}", if number < steps.len() { ';' } else { '.' })
                };
                layout.paragraph("  steps", &format!("{instruction} Its steps are:"))
                    + &layout.paragraphs("", &Vec::from_iter(steps.iter().zip(1..).map(step)))
                    + &layout.paragraph("", &rehearsal.outcome_in_words())
            }
            _ => layout.paragraph("  steps", &rehearsal.in_words()),
        }
    }
}

/// The lines of a diff are never wrapped, because they are the text of a file.
fn diff_line(line: &str, layout: Layout) -> String {
    let line = printable(line);
    let painted = match line.chars().next() {
        Some('+') => layout.style.good(&line),
        Some('-') => layout.style.bad(&line),
        _ => layout.style.dim(&line),
    };
    format!("{:9}{painted}\n", "")
}
