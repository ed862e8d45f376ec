//! Describes the changes of settings that help most, with the effect that was measured for each.

use super::objectives::{longest_outage, other_reasons, outage_in_words, row};
use super::{listed, seconds};
use crate::analysis::account::{Account, Explanation};
use crate::result::cover::{AdvisedChange, ChangedLine, Figures, MeasuredAdvice};
use crate::result::{Campaign, ScenarioResult, Verdict};
use crate::table::{Table, wrap};
use crate::text::{NOT_MEASURED, Style, plural, printable};
use firedrill_checkers::measure::Span;
use firedrill_contract::terms::CompactSort;

/// A change must lower the [`harm`] by this much, which is about a quarter of one outage.
const GAIN_MIN: f64 = 0.25;

/// The table of effects has at most this many figures that only improve.
const GAINS_MAX: usize = 6;

/// A change shows this many of its lines.
const LINES_MAX: usize = 4;

/// Up to this many scenarios are named in a sentence.
const NAMED_MAX: usize = 4;

impl Figures {
    /// Takes the figures from a scenario's result.
    pub fn of(result: &ScenarioResult) -> Figures {
        let s = &result.summary;
        let name = s.name.clone();
        if s.verdict == Verdict::Inconclusive || s.inert >= s.runs {
            return Figures { name, inconclusive: true, ..Figures::default() };
        }
        Figures {
            name,
            met: s.verdict == Verdict::Ok,
            inconclusive: false,
            outage: longest_outage(result),
            loss_ms: s.rpo.writes_max.map(|_| s.rpo.judged_ms_max().unwrap_or(0.0)),
            lost_everything: s.rpo.runs_with_nothing_left > 0,
            ..Figures::default()
        }
    }

    /// Takes the figures that the table of results shows for a drill, such as the recovery of an application, and notes
    /// which limits they exceed.
    pub fn of_drill(result: &ScenarioResult) -> Figures {
        let figures = Figures::of(result);
        if figures.inconclusive {
            return figures;
        }
        let row = row(0, result, &[]);
        let wait_and_limit = result.summary.clients.wait_for_heal_ms.zip(row.recovery.bound_ms);
        let outlasts_objective = result.summary.judged_outage().is_none()
            && wait_and_limit.is_some_and(|(wait, limit)| wait > limit);
        Figures {
            waits_for_heal: row.recovery.is_missed && (row.recovery.lasts_with_fault || outlasts_objective)
                || row.loss.is_missed && row.loss.lasts_with_fault,
            outage: row.recovery.ms.map(|ms| Span { ms, censored: row.recovery.is_open }),
            loss_ms: row.loss.ms,
            misses_rto: row.recovery.is_missed || result.summary.stuck > 0,
            misses_rpo: row.loss.is_missed,
            other_failures: other_reasons(&result.summary),
            ..figures
        }
    }

    /// Whether it is the loss that lasts as long as the fault. Of two missed figures, that is the longer one.
    pub(super) fn loses_until_healed(&self) -> bool {
        let is_longer = !self.misses_rto || self.loss_ms > self.outage.map(|span| span.ms);
        self.waits_for_heal && self.misses_rpo && is_longer
    }

    pub(super) fn loss_in_words(&self) -> Option<String> {
        self.loss_ms.map(|ms| if self.lost_everything { "all data".to_owned() } else { seconds(ms) })
    }
}

/// Returns the cause and the names of the scenarios of each finding, with the most harmful finding first.
pub fn scenarios_by_cause(campaign: &Campaign) -> Vec<(String, Vec<&str>)> {
    Account::of(campaign).causes().iter().map(|it| (it.sentences.join(" "), names_of(it))).collect()
}

/// The scenario that stands for the finding comes first.
pub(super) fn names_of<'a>(finding: &Explanation<'a>) -> Vec<&'a str> {
    [&[finding.summary.name.as_str()], finding.others.as_slice()].concat()
}

/// Times count by their logarithm, so that halving a short outage weighs about as much as halving a long one.
fn weight(ms: f64) -> f64 {
    (ms / 1e3).ln_1p()
}

/// Sums missed expectations, outages and losses into one number by which changes are ranked. Less is better.
fn harm(scenarios: &[Figures]) -> f64 {
    let one = |s: &Figures| {
        f64::from(u8::from(!s.met))
            + s.outage.map_or(0.0, |span| weight(span.ms))
            + s.loss_ms.map_or(0.0, weight)
    };
    scenarios.iter().map(one).sum()
}

/// Whether a change is worth making. It must not win by leaving a figure unmeasured, or by meeting fewer objectives.
pub fn helps(before: &[Figures], after: &[Figures]) -> bool {
    let is_known = |(a, b): (&Figures, &Figures)| {
        (a.inconclusive || !b.inconclusive)
            && (a.outage.is_none() || b.outage.is_some())
            && (a.loss_ms.is_none() || b.loss_ms.is_some())
    };
    before.iter().zip(after).all(is_known)
        && met(after) >= met(before)
        && harm(before) - harm(after) >= GAIN_MIN
}

fn met(scenarios: &[Figures]) -> usize {
    scenarios.iter().filter(|s| s.met).count()
}

impl AdvisedChange {
    /// A change with its cost and the figures that were measured with it.
    pub fn new(change: &str, cost: &str, scenarios: Vec<Figures>) -> AdvisedChange {
        AdvisedChange {
            change: change.to_owned(),
            cost: cost.to_owned(),
            scenarios,
            ..AdvisedChange::default()
        }
    }

    pub(super) fn measured(&self) -> Vec<&Figures> {
        self.scenarios.iter().filter(|it| !it.not_run && !it.inconclusive).collect()
    }

    /// Returns the instruction without its explanation.
    pub(crate) fn instruction(&self) -> &str {
        let ends =
            [". ", ", which ", ", so ", ", because "].into_iter().filter_map(|it| self.change.find(it));
        self.change[..ends.min().unwrap_or(self.change.len())].trim_end_matches('.')
    }

    /// Returns what the profile says about a deployment that already runs, and the result of the rehearsal.
    /// Every output shows it with the change.
    pub fn rollout_in_words(&self) -> Option<String> {
        let mut sentences = self.preconditions_in_words();
        sentences.extend(self.rehearsal.as_ref().map(|rehearsal| rehearsal.in_words()));
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    pub(crate) fn preconditions_in_words(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        if !self.requires.is_empty() {
            sentences.push(self.requires.clone());
        }
        if !self.rollout.is_empty() {
            sentences.push(format!("These steps were not rehearsed: {}", self.rollout));
        }
        if !self.rollout_source.is_empty() {
            sentences.push(format!("(Source: {})", self.rollout_source));
        }
        sentences
    }

    /// Says how to declare a change in the application.
    pub(crate) fn declaration_in_words(&self) -> Option<String> {
        let line = self.declaration.as_ref()?;
        Some(format!("Once the application does this, add `{line}` to firedrill.yaml."))
    }

    /// The first lines to change, as a diff in which each change follows its place.
    pub(crate) fn diff(&self) -> Vec<String> {
        let hunk = |ChangedLine { file, line, before, after }: &ChangedLine| {
            let place = format!("@@ {}{file}:{line}", if before.is_empty() { "below " } else { "" });
            let signed =
                |sign: char, text: &str| Vec::from_iter(text.lines().map(|it| format!("{sign} {it}")));
            [vec![place], signed('-', before), signed('+', after)].concat()
        };
        let more = self.lines.len().saturating_sub(LINES_MAX) as u64;
        let rest = (more > 0).then(|| format!("@@ cover.json has {}", plural(more, "more line")));
        self.lines.iter().take(LINES_MAX).flat_map(hunk).chain(rest).collect()
    }
}

/// A table of the effects of the recommended changes, with a column for today and one for each change.
pub(crate) struct Effects {
    pub headings: Vec<String>,
    /// Each row begins with the name of its figure.
    pub rows: Vec<Vec<String>>,
    /// A note that counts the figures which the table leaves out, and names the scenarios that still fail.
    pub note: String,
}

/// One figure of one scenario, today and after each change.
struct Series {
    cells: Vec<String>,
    /// By how much the changes lower its [`weight`] together.
    gain: f64,
    /// Whether a change moves it clearly, and whether one makes it clearly worse.
    moves: bool,
    worsens: bool,
}

impl Series {
    /// Each value is a time and its wording.
    fn new(label: String, values: Vec<Option<(f64, String)>>) -> Series {
        let mut series = Series { cells: vec![label], gain: 0.0, moves: false, worsens: false };
        let mut before = None;
        for value in values {
            let now = value.as_ref().map(|(ms, _)| weight(*ms));
            let gain = before.zip(now).map_or(0.0, |(before, now): (f64, f64)| before - now);
            let is_worse = gain <= -GAIN_MIN;
            let words = value.map_or(NOT_MEASURED.to_owned(), |(_, words)| words);
            series.cells.push(if is_worse { format!("{words} (worse)") } else { words });
            series.gain += gain;
            series.moves |= gain.abs() >= GAIN_MIN;
            series.worsens |= is_worse;
            before = now;
        }
        series
    }

    /// A scenario can pass or fail without a change of its times, for example if a member stays away.
    fn of_verdicts(name: &str, passes: impl Iterator<Item = bool>) -> Series {
        let as_time =
            |passes: bool| Some(if passes { (0.0, "passes".to_owned()) } else { (1e3, "fails".to_owned()) });
        Series::new(format!("Verdict of {name}"), passes.map(as_time).collect())
    }
}

/// A few names, or their number.
pub(crate) fn some(names: &[impl AsRef<str>], noun: &str) -> String {
    if names.len() > NAMED_MAX { plural(names.len() as u64, noun) } else { listed(names) }
}

pub(crate) fn some_scenarios(names: &[impl AsRef<str>]) -> String {
    some(names, "scenario")
}

pub(super) fn some_drills(names: &[impl AsRef<str>]) -> String {
    some(names, "drill")
}

impl MeasuredAdvice {
    /// How the changes were found, or why there are none.
    pub fn method(&self) -> String {
        let tried = plural(self.tried, "change");
        let runs = plural(self.runs, "run");
        let subject = if self.on_real_programs { "the real programs" } else { "the model" };
        let method = match (self.tried, self.steps.len()) {
            (0, _) if self.findings.iter().any(|it| it.is_cut_short) => {
                "Firedrill had no time to try a change. Add `--advise` to the command.".to_owned()
            }
            (0, _)
                if !self.on_real_programs && !self.today.is_empty() && self.today.iter().all(|it| it.met) =>
            {
                "Every scenario passed on the model, so Firedrill tried no change.".to_owned()
            }
            (0, _) if !self.untested.is_empty() || !self.rejected.is_empty() => {
                "Firedrill could not try any change.".to_owned()
            }
            (0, _) if self.on_real_programs => {
                "Firedrill knows no setting that fits what happened, so it tried no change.".to_owned()
            }
            (0, _) if !self.inconclusive.is_empty() => "No change was tried.".to_owned(),
            (0, _) => {
                "Firedrill knows no change to try for this system. `firedrill sweep` measures your own."
                    .to_owned()
            }
            (_, 0) if !self.findings.is_empty() => {
                format!("Firedrill tried {tried} on {subject}, and recommends none.")
            }
            (_, 0) => format!("Firedrill tried {tried} of settings on {subject}, and none helped clearly."),
            _ if !self.findings.is_empty() => {
                let mut sentences = vec![format!("Firedrill tried {tried} on {subject}.")];
                let is_left_out =
                    |step: &AdvisedChange| step.rehearsal.as_ref().is_some_and(|it| it.is_left_out);
                match (self.patch.is_some(), self.steps.iter().any(is_left_out)) {
                    (true, false) => {
                        sentences.push("`fix.patch` has the recommended changes to your files.".to_owned())
                    }
                    (true, true) => sentences
                        .push("`fix.patch` has the changes that are safe without further steps.".to_owned()),
                    (false, _) => {}
                }
                [sentences, self.limits_of_patch()].concat().join(" ")
            }
            _ => format!(
                "Firedrill tried {tried} of settings, and lists those that helped. It measured each one on {subject}, together \
                 with the ones above it, in up to {runs} for each figure. Those runs can be worse than the test's own, and do not change its verdict."
            ),
        };
        match self.inconclusive.len() {
            0 => method,
            count => format!(
                "{method} The advice leaves out {}, which {} inconclusive on {subject}.",
                some(&self.inconclusive, if self.on_real_programs { "drill" } else { "scenario" }),
                if count == 1 { "is" } else { "are" }
            ),
        }
    }

    /// Returns the last change of the deployment's files. Its figures are those of the whole patch.
    fn last_of_patch(&self) -> Option<&AdvisedChange> {
        self.steps.iter().rfind(|step| step.declaration.is_none())
    }

    /// Returns the figures of the drills that have run with the whole patch, if there is one.
    pub(super) fn with_patch(&self) -> Option<Vec<&Figures>> {
        Some(self.last_of_patch()?.measured())
    }

    /// Returns sentences on the limits of the patch: that it could not be written, and in which drills it has run.
    pub fn limits_of_patch(&self) -> Vec<String> {
        let lack = self.no_patch.as_ref().map(|reason| format!("There is no patch, because {reason}."));
        lack.into_iter().chain(self.coverage()).collect()
    }

    fn coverage(&self) -> Option<String> {
        if !self.on_real_programs {
            return None;
        }
        let all = &self.last_of_patch()?.scenarios;
        let run = all.iter().filter(|it| !it.not_run).count();
        let drills = plural((all.len() + self.inconclusive.len()) as u64, "drill");
        let mut sentence = format!("The recommended changes were measured together in {run} of {drills}");
        if run < all.len() {
            sentence += " (`--advise` checks all)";
        }
        let measured = || self.today.iter().zip(all).filter(|(_, after)| !after.not_run);
        let before = measured().filter(|(before, _)| before.met).count();
        sentence += &format!(". Of those, {} passed with them, against {before} today", met(all));
        if !self.new_drills.is_empty() {
            sentence += &format!(". They make further drills apply: {}", some_drills(&self.new_drills));
        }
        let failed = all.iter().chain(&self.new_results).filter(|it| !it.not_run && !it.met);
        let failed = Vec::from_iter(failed.map(|it| &it.name));
        if !failed.is_empty() {
            sentence += &format!(". With them, {} would not pass", some_drills(&failed));
        }
        Some(sentence + ".")
    }

    /// Returns the rejected changes that no finding states. Only the results of earlier releases have any.
    pub(crate) fn unplaced_rejections(&self) -> &[String] {
        if self.findings.is_empty() { &self.rejected } else { &[] }
    }

    /// The sentence above the untested changes.
    pub(crate) fn about_untested(&self) -> Option<&'static str> {
        let why = "These changes are untested. You may have made them already.";
        (!self.untested.is_empty()).then_some(why)
    }

    /// The figures that the changes move, or `None` if no change is recommended.
    pub(crate) fn effects(&self) -> Option<Effects> {
        if self.findings.is_empty() {
            return self.effects_of_steps();
        }
        // Only the whole patch has run in more than a few drills.
        let last = self.last_of_patch()?;
        let pairs = self.today.iter().zip(&last.scenarios).filter(|(_, after)| !after.not_run);
        let (today, after) = pairs.map(|(before, after)| (before.clone(), after.clone())).unzip();
        let steps = vec![AdvisedChange::new("", "", after)];
        let mut effects =
            MeasuredAdvice { today, steps, on_real_programs: true, ..MeasuredAdvice::default() }
                .effects_of_steps()?;
        "With the changes".clone_into(effects.headings.last_mut()?);
        "Measured drills that pass".clone_into(effects.rows.first_mut()?.first_mut()?);
        Some(effects)
    }

    fn effects_of_steps(&self) -> Option<Effects> {
        let last = &self.steps.last()?.scenarios;
        let states = || std::iter::once(&self.today).chain(self.steps.iter().map(|step| &step.scenarios));
        let mut all = Vec::new();
        for (at, Figures { name, .. }) in self.today.iter().enumerate() {
            let outage = |s: &Figures| s.outage.map(|span| (span.ms, outage_in_words(span)));
            let loss = |s: &Figures| s.loss_ms.zip(s.loss_in_words());
            let figures = || states().map(|scenarios| scenarios.get(at));
            all.push(Series::new(
                format!("Recovery time in {name}"),
                figures().map(|s| outage(s?)).collect(),
            ));
            all.push(Series::new(format!("Data loss in {name}"), figures().map(|s| loss(s?)).collect()));
        }
        if self.on_real_programs {
            for (at, Figures { name, .. }) in self.today.iter().enumerate() {
                let met = states().map(|scenarios| scenarios.get(at).is_some_and(|s| s.met));
                all.push(Series::of_verdicts(name, met));
            }
        }
        all.retain(|series| series.moves);
        all.compact_sort_by(|a, b| b.gain.total_cmp(&a.gain));
        // Every cost is shown, because a reader would act on the advice without looking for more.
        let (costs, mut gains): (Vec<Series>, Vec<Series>) =
            all.into_iter().partition(|series| series.worsens);
        let more = gains.split_off(gains.len().min(GAINS_MAX)).len() as u64;
        let missed: Vec<&String> = last.iter().filter(|s| !s.met).map(|s| &s.name).collect();
        let failing = match missed.len() {
            count if count > NAMED_MAX => format!("{count} of {}", last.len()),
            _ => listed(&missed),
        };
        let note = [
            (more > 0).then(|| format!("The changes also improve {}.", plural(more, "other figure"))),
            (!missed.is_empty()).then(|| format!("With these changes, {failing} would still fail.")),
        ];
        let heading = |count: usize| match count {
            0 => "Today".to_owned(),
            1 => "With 1".to_owned(),
            2 => "With 1 and 2".to_owned(),
            _ => format!("With 1 to {count}"),
        };
        let passed = states().map(|scenarios| format!("{} of {}", met(scenarios), scenarios.len()));
        let passed = ["Passed".to_owned()].into_iter().chain(passed).collect();
        Some(Effects {
            // The advice for a model has more seeds than the test, so it can meet a worse run.
            headings: [if self.runs > 1 {
                format!("Worst of {} runs", self.runs)
            } else {
                "Worst run".to_owned()
            }]
            .into_iter()
            .chain((0..=self.steps.len()).map(heading))
            .collect(),
            rows: [passed]
                .into_iter()
                .chain(gains.into_iter().chain(costs).map(|series| series.cells))
                .collect(),
            note: note.into_iter().flatten().collect::<Vec<_>>().join(" "),
        })
    }

    /// The advice for a terminal, in lines of at most `width` characters.
    pub fn text(&self, width: usize) -> String {
        let mut out = paragraph("advice", &self.method(), width) + &steps(&self.steps, width);
        if let Some(Effects { headings, rows, note }) = self.effects() {
            let columns: Vec<usize> = (1..headings.len()).collect();
            let mut table =
                Table::new(&headings.iter().map(String::as_str).collect::<Vec<_>>()).right(&columns);
            rows.iter().for_each(|row| table.row(row.iter().map(|cell| printable(cell))));
            out.extend(
                table
                    .text(width.saturating_sub(7), Style::Plain)
                    .lines()
                    .map(|line| format!("       {line}\n")),
            );
            out.extend((!note.is_empty()).then(|| paragraph("", &note, width)));
        }
        out.extend(
            self.rejected
                .iter()
                .map(String::as_str)
                .chain(self.about_untested())
                .map(|note| paragraph("", note, width)),
        );
        out + &steps(&self.untested, width)
    }
}

/// Wraps a text for a terminal, beside its label.
pub(crate) fn paragraph(label: &str, text: &str, width: usize) -> String {
    let lines = wrap(&printable(text), width.saturating_sub(9)).into_iter().enumerate();
    lines.map(|(at, line)| format!("{:<9}{line}\n", if at == 0 { label } else { "" })).collect()
}

/// Numbers the changes for a terminal.
pub(crate) fn steps(all: &[AdvisedChange], width: usize) -> String {
    let step = |(step, number): (&AdvisedChange, u32)| {
        let lines: String = step.diff().iter().map(|line| paragraph("", line, width)).collect();
        let change = paragraph(&format!("      {number}."), &format!("{} {}", step.change, step.cost), width);
        let rollout = step.rollout_in_words().map(|text| paragraph("", &text, width)).unwrap_or_default();
        change + &rollout + &lines
    };
    all.iter().zip(1..).map(step).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn figures(met: bool, outage_s: f64, loss_s: f64) -> Vec<Figures> {
        let outage = Some(Span { ms: outage_s * 1e3, censored: false });
        vec![Figures {
            name: "cut".to_owned(),
            met,
            outage,
            loss_ms: Some(loss_s * 1e3),
            ..Figures::default()
        }]
    }

    #[test]
    fn a_change_helps_only_if_it_gains_clearly_and_hides_nothing() {
        let today = figures(true, 30.0, 50.0);
        assert!(helps(&today, &figures(true, 6.0, 50.0)));
        assert!(!helps(&today, &figures(true, 29.0, 49.0)));
        assert!(!helps(&today, &figures(false, 1.0, 0.0)));
        assert!(!helps(&today, &[Figures { loss_ms: None, ..figures(true, 6.0, 0.0).remove(0) }]));
    }

    #[test]
    fn an_inconclusive_scenario_meets_nothing_although_its_expectations_hold() {
        let mut result = crate::sample::campaign().scenarios.remove(0);
        assert!(Figures::of(&result).met);
        result.summary.worsen(Verdict::Inconclusive);
        let unproven = Figures::of(&result);
        assert!(!unproven.met && unproven.outage.is_none());
        assert!(!helps(&figures(false, 30.0, 50.0), &[unproven]));
    }

    #[test]
    fn the_table_of_effects_shows_a_total_loss_what_got_worse_and_what_still_fails() {
        let advice = MeasuredAdvice {
            today: vec![Figures { lost_everything: true, ..figures(false, 6.0, 22.0).remove(0) }],
            steps: vec![
                AdvisedChange::new("A.", "", figures(true, 6.0, 2.0)),
                AdvisedChange::new("B.", "", figures(false, 12.0, 0.0)),
            ],
            ..MeasuredAdvice::default()
        };
        let Effects { headings, rows, note } = advice.effects().expect("there are changes");
        assert_eq!(headings, ["Worst run", "Today", "With 1", "With 1 and 2"]);
        assert_eq!(
            rows,
            [
                ["Passed", "0 of 1", "1 of 1", "0 of 1"],
                ["Data loss in cut", "all data", "2.0 s", "0 s"],
                ["Recovery time in cut", "6.0 s", "6.0 s", "12.0 s (worse)"],
            ]
        );
        assert_eq!(note, "With these changes, cut would still fail.");
    }
}
