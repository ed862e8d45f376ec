//! Describes the changes of settings that help most, with the effect that was measured for each.

use super::objectives::{longest_outage, outage_in_words};
use super::{listed, seconds};
use crate::result::cover::{Advice, Figures, Step};
use crate::result::{Judgement, ScenarioResult, Verdict};
use crate::table::wrap;
use crate::text::{plural, printable};

/// A change must lower the [`harm`] by this much, which is about a quarter of one outage.
const GAIN_MIN: f64 = 0.25;

/// A sentence about an effect names at most this many figures.
const FIGURES_MAX: usize = 2;

/// Up to this many scenarios that still miss an objective are named.
const MISSED_MAX: usize = 3;

impl Figures {
    /// Takes the figures from a scenario's result.
    pub fn of(result: &ScenarioResult) -> Figures {
        let s = &result.summary;
        Figures {
            name: s.name.clone(),
            met: s.verdict != Verdict::Stuck && s.expectations.iter().all(|e| e.verdict == Judgement::Ok),
            outage: longest_outage(result),
            loss_ms: s.rpo.writes_max.map(|_| s.rpo.span_ms_max.unwrap_or(0.0)),
            lost_everything: s.rpo.runs_with_nothing_left > 0,
        }
    }
}

/// Times count by their logarithm, so that halving a short outage weighs about as much as halving a long one.
fn weight(ms: f64) -> f64 {
    (ms / 1e3).ln_1p()
}

/// Sums missed expectations, outages and losses into one number by which changes are ranked. Less is better.
pub fn harm(scenarios: &[Figures]) -> f64 {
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
        (a.outage.is_none() || b.outage.is_some()) && (a.loss_ms.is_none() || b.loss_ms.is_some())
    };
    before.iter().zip(after).all(is_known)
        && met(after) >= met(before)
        && harm(before) - harm(after) >= GAIN_MIN
}

fn met(scenarios: &[Figures]) -> usize {
    scenarios.iter().filter(|s| s.met).count()
}

impl Step {
    /// A change with its cost and the figures that were measured with it.
    pub fn new(change: &str, cost: &str, scenarios: Vec<Figures>) -> Step {
        Step { change: change.to_owned(), cost: cost.to_owned(), scenarios }
    }

    /// What the change did to the figures, in sentences.
    fn effect(&self, before: &[Figures]) -> String {
        let mut moved: Vec<(f64, String)> = Vec::new();
        for (old, new) in before.iter().zip(&self.scenarios) {
            let name = &new.name;
            if let Some((from, to)) = old.outage.zip(new.outage) {
                let words = format!(
                    "recovery time in {name} from {} to {}",
                    outage_in_words(from),
                    outage_in_words(to)
                );
                moved.push((weight(from.ms) - weight(to.ms), words));
            }
            if let Some((from, to)) = old.loss_ms.zip(new.loss_ms) {
                let loss = |figures: &Figures, ms: f64| {
                    if figures.lost_everything { "all data".to_owned() } else { seconds(ms) }
                };
                let words = format!("data loss in {name} from {} to {}", loss(old, from), loss(new, to));
                moved.push((weight(from) - weight(to), words));
            }
        }
        moved.retain(|(gain, _)| gain.abs() >= GAIN_MIN);
        moved.sort_by(|a, b| b.0.abs().total_cmp(&a.0.abs()));
        let sentence = |verb: &str, is_gain: bool| {
            let mut all: Vec<String> = moved
                .iter()
                .filter(|(gain, _)| (*gain > 0.0) == is_gain)
                .map(|(_, words)| words.clone())
                .collect();
            // Every cost is named, because a reader would act on the advice without looking for more.
            let shown = if is_gain { all.len().min(FIGURES_MAX) } else { all.len() };
            let more = all.split_off(shown).len() as u64;
            let others = if more > 0 {
                format!(" It also improves {}.", plural(more, "other figure"))
            } else {
                String::new()
            };
            if all.is_empty() { String::new() } else { format!(" {verb} {}.{others}", listed(&all)) }
        };
        let missed: Vec<&String> = self.scenarios.iter().filter(|s| !s.met).map(|s| &s.name).collect();
        let missed = if (1..=MISSED_MAX).contains(&missed.len()) {
            format!(" Still missed: {}.", listed(&missed))
        } else {
            String::new()
        };
        format!(
            "Scenarios that meet their objectives: {} of {} (before: {}).{missed}{}{}",
            met(&self.scenarios),
            self.scenarios.len(),
            met(before),
            sentence("The change reduces", true),
            sentence("The change raises", false),
        )
    }
}

impl Advice {
    /// How the changes were found, or why there are none.
    pub(crate) fn method(&self) -> String {
        let (tried, runs) = (plural(self.tried, "change"), plural(self.runs, "run"));
        match (self.tried, self.steps.len()) {
            (0, _) => {
                "Firedrill knows no change to try for this system. `firedrill sweep` measures your own."
                    .to_owned()
            }
            (_, 0) => format!("Firedrill tried {tried} of settings on the model, and none helped clearly."),
            _ => format!(
                "Firedrill tried {tried} of settings, and lists those that helped most. It measured each one on the model, together \
                 with the ones above it, in {runs} of each scenario."
            ),
        }
    }

    /// Each change, and the sentences about its effect and its cost.
    pub(crate) fn items(&self) -> Vec<(&str, String)> {
        let before = std::iter::once(&self.today).chain(self.steps.iter().map(|step| &step.scenarios));
        let steps = self.steps.iter().zip(before);
        steps
            .map(|(step, before)| (step.change.as_str(), format!("{} {}", step.effect(before), step.cost)))
            .collect()
    }

    /// The advice for a terminal, in lines of at most `width` characters.
    pub fn text(&self, width: usize) -> String {
        let paragraph = |label: &str, text: &str| -> String {
            let lines = wrap(&printable(text), width.saturating_sub(9)).into_iter().enumerate();
            lines.map(|(at, line)| format!("{:<9}{line}\n", if at == 0 { label } else { "" })).collect()
        };
        let items = self.items().into_iter().zip(1..);
        let items = items.map(|((change, effect), number)| {
            paragraph(&format!("      {number}."), &format!("{change} {effect}"))
        });
        paragraph("advice", &self.method()) + &items.collect::<String>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::measure::Span;

    fn figures(met: bool, outage_s: f64, loss_s: f64) -> Vec<Figures> {
        let outage = Some(Span { ms: outage_s * 1e3, censored: false });
        vec![Figures {
            name: "cut".to_owned(),
            met,
            outage,
            loss_ms: Some(loss_s * 1e3),
            lost_everything: false,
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
    fn an_effect_names_a_total_loss_and_what_still_fails() {
        let before = [Figures { lost_everything: true, ..figures(false, 6.0, 22.0).remove(0) }];
        assert_eq!(
            Step::new("Do it.", "", figures(false, 6.0, 2.0)).effect(&before),
            "Scenarios that meet their objectives: 0 of 1 (before: 0). Still missed: cut. The change reduces data loss in cut from all data to 2.0 s."
        );
    }

    #[test]
    fn an_effect_names_what_got_worse_too() {
        let step = Step::new("Do it.", "", figures(true, 12.0, 2.0));
        assert_eq!(
            step.effect(&figures(false, 6.0, 50.0)),
            "Scenarios that meet their objectives: 1 of 1 (before: 0). The change reduces data loss in cut from 50.0 s to 2.0 s. \
             The change raises recovery time in cut from 6.0 s to 12.0 s."
        );
    }
}
