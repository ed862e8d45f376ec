//! Reports whether the real program confirms a result of the model.

use crate::result::RunLine;
use crate::text::{ms, plural};
use firedrill_checkers::measure::Measurement;
use firedrill_contract::terms::CompactSort;
use serde::Serialize;

/// A figure of the real program may lie outside the model's range by this share, and by a fixed slack.
const MARGIN: f64 = 0.1;
const RECOVERY_SLACK_MS: f64 = 300.0;
const LOSS_SLACK_WRITES: f64 = 5.0;

/// What the real program made of a result that was found with the model.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Confirmation {
    /// What ran, as `Redis 7.0.15`.
    pub software: String,
    /// How many runs it made.
    pub runs: u64,
    /// Whether the result is confirmed; `null`: the runs do not tell.
    pub holds: Option<bool>,
    /// The figures behind that, in words.
    pub details: Vec<String>,
}

impl Confirmation {
    /// A confirmation with these runs of the real program, and no verdict yet.
    pub fn of<'a>(real: impl IntoIterator<Item = &'a RunLine>) -> Confirmation {
        let mut confirmation = Confirmation::default();
        for line in real {
            confirmation.runs += 1;
            line.measurement
                .programs
                .iter()
                .for_each(|programs| confirmation.software.clone_from(&programs.software));
        }
        confirmation
    }

    /// The verdict and its figures.
    pub fn sentence(&self) -> String {
        let verdict = match self.holds {
            Some(true) => "the result is confirmed",
            Some(false) => "the result is NOT confirmed",
            None => "the confirmation is inconclusive",
        };
        let software = if self.software.is_empty() { "the real program" } else { &self.software };
        format!("{verdict} on {software} ({}): {}", plural(self.runs, "run"), self.details.join("; "))
    }
}

/// Compares recovery and loss. Each median of the real program must lie within the range of the model's runs, give or take a margin.
/// Returns whether both do, and the figures in words.
pub fn agreement(model: &[RunLine], real: &[RunLine]) -> (bool, String) {
    let recovery =
        |m: &Measurement| m.rto.judged().map(|span| if span.censored { f64::INFINITY } else { span.ms });
    let time = |value: f64| if value.is_finite() { ms(value) } else { "never".to_owned() };
    let figures = [
        compare("recovery", [model, real].map(|lines| sorted(lines, recovery)), RECOVERY_SLACK_MS, &time),
        compare(
            "lost writes",
            [model, real].map(|lines| sorted(lines, |m| m.rpo.writes.map(|lost| lost as f64))),
            LOSS_SLACK_WRITES,
            &|lost| lost.to_string(),
        ),
    ];
    let words: Vec<&str> = figures.iter().flatten().map(|(_, words)| words.as_str()).collect();
    (figures.iter().flatten().all(|(agrees, _)| *agrees), words.join(", "))
}

fn sorted(lines: &[RunLine], figure: impl Fn(&Measurement) -> Option<f64>) -> Vec<f64> {
    let mut values: Vec<f64> =
        lines.iter().filter(|line| !line.inert).filter_map(|line| figure(&line.measurement)).collect();
    values.compact_sort_by(f64::total_cmp);
    values
}

fn compare(
    name: &str,
    [model, real]: [Vec<f64>; 2],
    slack: f64,
    show: &dyn Fn(f64) -> String,
) -> Option<(bool, String)> {
    let median = |values: &[f64]| firedrill_checkers::stats::median(values.iter().copied());
    let (expected, found) = match (median(&model), median(&real)) {
        (None, None) => return None,
        (Some(expected), Some(found)) => (expected, found),
        _ => return Some((false, format!("{name} was measured on one side only"))),
    };
    let range = model[0] * (1.0 - MARGIN) - slack..=model[model.len() - 1] * (1.0 + MARGIN) + slack;
    Some((range.contains(&found), format!("median {name} {} (model: {})", show(found), show(expected))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::measure::Span;

    fn runs(recoveries: &[f64]) -> Vec<RunLine> {
        let run = |ms: &f64| {
            let mut line = RunLine::default();
            line.measurement.rto.first = Some(Span { ms: *ms, censored: ms.is_infinite() });
            line
        };
        recoveries.iter().map(run).collect()
    }

    #[test]
    fn the_real_median_must_lie_near_the_range_of_the_model() {
        let model = runs(&[5_800.0, 6_200.0, 6_400.0]);
        assert_eq!(
            agreement(&model, &runs(&[6_300.0, 6_900.0, 17_000.0])),
            (true, "median recovery 6.90 s (model: 6.20 s)".to_owned())
        );
        assert!(!agreement(&model, &runs(&[8_000.0])).0);
        assert!(!agreement(&model, &runs(&[f64::INFINITY])).0);
        assert!(!agreement(&model, &[]).0);
        assert!(agreement(&runs(&[f64::INFINITY]), &runs(&[f64::INFINITY])).0);
    }
}
