//! Decides whether the model agrees with the measurements, and provides the statistics for that decision.

use firedrill_contract::{Random, stream};

/// Below this many measured samples the whole distribution is compared and not the median.
const MEDIAN_MIN: usize = 8;
/// From this many on the 90th percentile is compared too.
const P90_MIN: usize = 15;
/// A distribution of the model is worth something from this many runs on.
const RUNS_MIN: usize = 100;
/// How finely times were measured, in seconds.
const RESOLUTION: f64 = 0.010;
/// Values that are closer than this differ by rounding only.
const EQUAL: f64 = 1e-9;
/// Samples that are less probable than this as runs of the model are none.
const PROBABLE_MIN: f64 = 0.01;
/// So many sets of samples are drawn from the model to see how probable the measured one is.
const COMPARED: usize = 1_000;
/// So many measurements are drawn from the model to see how often chance alone puts it outside.
const DRAWN: usize = 50;

/// A set stops early only if each percentile of the model is on one side of its limits with an error probability below this.
const STOP_ERROR: f64 = 0.001;
/// A few samples stop their set early only if they are at least this probable, which is well above [`PROBABLE_MIN`].
const PROBABLE_TO_STOP: f64 = 0.05;

/// What the rule says of a figure.
#[derive(Clone, Debug, PartialEq)]
pub enum Fit {
    Inside,
    Outside(String),
    /// The model was not run often enough for the rule.
    TooFewRuns,
}

/// Whether the model is where the measurements are; both sorted, neither empty.
///
/// The median must lie inside the 95 % bootstrap interval of the measured median, widened by 10 % or 10 ms, whichever is
/// more; the 90th percentile likewise with 15 % where there are 15 samples or more. For fewer than 8 samples see `few`.
pub fn fits(real: &[f64], model: &[f64]) -> Fit {
    if real.len() < MEDIAN_MIN {
        return if model.len() < RUNS_MIN { Fit::TooFewRuns } else { few(real, model) };
    }
    let mut verdict = within("p50", median(model), interval(real, median), 0.10);
    if verdict == Fit::Inside && real.len() >= P90_MIN {
        verdict = within("p90", quantile(model, 900), interval(real, |sorted| quantile(sorted, 900)), 0.15);
    }
    verdict
}

/// Whether further runs of the model cannot be expected to change what [`fits`] says; both sorted, `real` not empty.
///
/// That is so if the confidence interval of each compared percentile of the model lies wholly inside its limits, or if one lies
/// wholly outside.
pub fn is_settled(real: &[f64], model: &[f64]) -> bool {
    if real.len() < MEDIAN_MIN {
        // Further runs only widen the range of the model, so samples that are inside it stay there.
        return model.len() >= RUNS_MIN
            && beyond(real, model).is_none()
            && probable(real, model) >= PROBABLE_TO_STOP;
    }
    let mut compared = vec![(widened(interval(real, median), 0.10), confidence(model, 0.5))];
    if real.len() >= P90_MIN {
        compared
            .push((widened(interval(real, |sorted| quantile(sorted, 900)), 0.15), confidence(model, 0.9)));
    }
    compared.iter().all(|(limits, (low, high))| limits.0 <= *low && *high <= limits.1)
        || compared.iter().any(|(limits, (low, high))| *high < limits.0 || limits.1 < *low)
}

/// The values between which the true quantile lies, but for [`STOP_ERROR`] on each side; infinite where the runs are too few.
fn confidence(sorted: &[f64], quantile: f64) -> (f64, f64) {
    // The number of runs below the true quantile is binomial. Its terms are kept as logarithms, as the first ones underflow.
    let n = sorted.len();
    let mut log_term = n as f64 * (1.0 - quantile).ln();
    let mut at_most = 0.0;
    let mut low = f64::NEG_INFINITY;
    let mut high = f64::INFINITY;
    for (below, value) in sorted.iter().enumerate() {
        at_most += log_term.exp();
        if at_most <= STOP_ERROR {
            low = *value;
        } else if at_most >= 1.0 - STOP_ERROR {
            high = high.min(*value);
        }
        log_term += ((n - below) as f64 / (below + 1) as f64 * quantile / (1.0 - quantile)).ln();
    }
    (low, high)
}

/// A few samples must be plausible as runs of the model: none lies beyond all runs by more than 10 % or 10 ms, and less
/// than 99 % of as many runs together are distributed more like the model (Anderson and Darling's distance). Both may
/// differ by the resolution of the measurement.
fn few(real: &[f64], model: &[f64]) -> Fit {
    beyond(real, model).unwrap_or_else(|| match probable(real, model) {
        probable if probable >= PROBABLE_MIN => Fit::Inside,
        probable => Fit::Outside(format!(
            "{:.1} % of samples of this size lie so far from the rest",
            100.0 * probable
        )),
    })
}

/// The verdict if a sample lies beyond all runs.
fn beyond(real: &[f64], model: &[f64]) -> Option<Fit> {
    let range = (model[0], model[model.len() - 1]);
    let ends = [real[0], real[real.len() - 1]].map(|sample| within("a sample", sample, range, 0.10));
    ends.into_iter().find(|fit| *fit != Fit::Inside)
}

/// How often as many runs of the model lie at least as far from the rest as the samples do.
fn probable(real: &[f64], model: &[f64]) -> f64 {
    let shift = (median(model) - median(real)).clamp(-RESOLUTION, RESOLUTION);
    let measured: Vec<f64> = real.iter().map(|value| value + shift).collect();
    let mut random = stream(1, 32, 2, 0);
    let distance = distance(&measured, model);
    let last = model.len() as u64 - 1;
    let farther = |_: &usize| {
        let mut runs: Vec<f64> = real.iter().map(|_| model[random.between(0, last) as usize]).collect();
        runs.sort_by(f64::total_cmp);
        self::distance(&runs, model) >= distance - EQUAL
    };
    (0..COMPARED).filter(farther).count() as f64 / COMPARED as f64
}

/// Anderson and Darling's distance between samples and a distribution that is known by its runs; both sorted.
fn distance(samples: &[f64], model: &[f64]) -> f64 {
    let count = samples.len() as f64;
    let rank = |value: f64| {
        let below = model.partition_point(|run| *run < value - EQUAL);
        let up_to = model.partition_point(|run| *run <= value + EQUAL);
        ((below + up_to) as f64 / 2.0 + 0.5) / (model.len() as f64 + 1.0)
    };
    let ranks: Vec<f64> = samples.iter().map(|value| rank(*value)).collect();
    let pairs = ranks.iter().zip(ranks.iter().rev()).enumerate();
    let sum: f64 = pairs.map(|(at, (low, high))| (2 * at + 1) as f64 * (low.ln() + (1.0 - high).ln())).sum();
    -count - sum / count
}

/// How often the rule would find this model outside if it were the real thing: as many measurements, and as many runs, are
/// drawn from the model itself and judged by the same rule. For a few samples the rule itself says how often.
pub fn outside_by_chance(measured: usize, model: &[f64]) -> f64 {
    if measured < MEDIAN_MIN {
        return if model.first() == model.last() { 0.0 } else { PROBABLE_MIN };
    }
    let mut random = stream(1, 32, 1, 0);
    let last = model.len() as u64 - 1;
    let mut drawn = |count: usize| {
        let mut values: Vec<f64> = (0..count).map(|_| model[random.between(0, last) as usize]).collect();
        values.sort_by(f64::total_cmp);
        values
    };
    let outside = |_: &usize| matches!(fits(&drawn(measured), &drawn(model.len())), Fit::Outside(_));
    (0..DRAWN).filter(outside).count() as f64 / DRAWN as f64
}

/// How many figures of an exact model are inside at least, in 19 of 20 comparisons; `outside` has the chance of each to be
/// outside.
pub fn inside_at_least(outside: &[f64]) -> usize {
    // The chance that 0, 1, 2, ... figures are outside.
    let mut counts = vec![1.0];
    for chance in outside {
        counts.push(0.0);
        for at in (0..counts.len()).rev() {
            let one_more = if at > 0 { counts[at - 1] * chance } else { 0.0 };
            counts[at] = counts[at] * (1.0 - chance) + one_more;
        }
    }
    let mut sum = 0.0;
    let most = counts.iter().position(|chance| {
        sum += chance;
        sum >= 0.95
    });
    outside.len() - most.unwrap_or(outside.len())
}

/// An interval with each end moved outwards by this share of itself, and by the resolution at least.
fn widened((low, high): (f64, f64), share: f64) -> (f64, f64) {
    let by = |bound: f64| (bound.abs() * share).max(RESOLUTION);
    (low - by(low), high + by(high))
}

fn within(what: &str, value: f64, limits: (f64, f64), share: f64) -> Fit {
    let (low, high) = widened(limits, share);
    if (low..=high).contains(&value) {
        Fit::Inside
    } else {
        Fit::Outside(format!("{what} not in {low:.3}..{high:.3}"))
    }
}

/// The 95 % bootstrap interval of a statistic: 2,000 resamples from a stream of their own.
fn interval(real: &[f64], statistic: impl Fn(&[f64]) -> f64) -> (f64, f64) {
    let mut random = stream(1, 32, 0, 0);
    let last = real.len() as u64 - 1;
    let mut statistics: Vec<f64> = (0..2_000)
        .map(|_| {
            let mut sample: Vec<f64> = real.iter().map(|_| real[random.between(0, last) as usize]).collect();
            sample.sort_by(f64::total_cmp);
            statistic(&sample)
        })
        .collect();
    statistics.sort_by(f64::total_cmp);
    (quantile(&statistics, 25), quantile(&statistics, 975))
}

/// A percentile of sorted values that are not empty, in thousandths.
pub fn quantile(sorted: &[f64], per_mille: u32) -> f64 {
    let at = firedrill_checkers::stats::rank(sorted.len(), per_mille).unwrap_or(0);
    sorted[at.min(sorted.len() - 1)]
}

/// The median of sorted values that are not empty, by the same rank as in every report.
pub fn median(sorted: &[f64]) -> f64 {
    quantile(sorted, 500)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ramp(n: u32, from: f64) -> Vec<f64> {
        (0..n).map(|i| from + 0.01 * f64::from(i)).collect()
    }

    #[test]
    fn a_model_that_is_twice_as_slow_does_not_fit() {
        let real = ramp(18, 2.2);
        assert_eq!(fits(&real, &real), Fit::Inside);
        let slow: Vec<f64> = real.iter().map(|value| value * 2.0).collect();
        assert!(matches!(fits(&real, &slow), Fit::Outside(_)));
    }

    #[test]
    fn the_90th_percentile_is_asked_for_from_fifteen_samples_on() {
        let tailed = |n: u32| {
            let mut model = ramp(n, 2.2);
            let from = model.len() * 8 / 10;
            model[from..].iter_mut().for_each(|value| *value += 5.0);
            model
        };
        assert_eq!(fits(&ramp(14, 2.2), &tailed(14)), Fit::Inside);
        assert!(matches!(fits(&ramp(20, 2.2), &tailed(20)), Fit::Outside(_)));
    }

    #[test]
    fn a_few_samples_are_compared_with_the_whole_distribution() {
        let model = ramp(200, 2.0);
        let inside = |samples: &[f64]| fits(samples, &model) == Fit::Inside;
        assert!(inside(&[2.1, 2.6, 3.0, 3.3, 3.9]));
        assert!(
            !inside(&[3.85, 3.87, 3.89, 3.9, 3.95]),
            "each of them is a possible run, all together are not"
        );
        assert!(!inside(&[2.5, 2.6, 3.0, 3.3, 4.5]), "one lies far beyond all runs");
        assert_eq!(fits(&[2.1, 2.5], &model[..99]), Fit::TooFewRuns);
    }

    #[test]
    fn a_few_samples_may_differ_by_the_resolution_of_the_measurement() {
        let model = [2.5; 100];
        assert_eq!(fits(&[2.508; 5], &model), Fit::Inside);
        assert!(matches!(fits(&[2.52; 5], &model), Fit::Outside(_)));
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn chance_puts_a_right_model_outside_now_and_then_and_a_constant_never() {
        let wide: Vec<f64> = (0..300).map(|i| 0.1 * f64::from(i)).collect();
        for measured in [5, 8, 16] {
            let share = outside_by_chance(measured, &wide);
            assert!(share > 0.0 && share < 0.35, "{measured}: {share}");
        }
        assert_eq!(outside_by_chance(16, &[2.0; 100]), 0.0);
        assert_eq!(outside_by_chance(5, &[2.0; 100]), 0.0);
    }

    #[test]
    fn of_many_figures_some_may_be_outside_by_chance() {
        assert_eq!(inside_at_least(&[0.0; 100]), 100);
        assert_eq!(inside_at_least(&[0.01; 10]), 9, "one of ten is outside in 10 % of comparisons");
        assert_eq!(inside_at_least(&[0.01; 100]), 97);
        assert_eq!(inside_at_least(&[]), 0);
    }

    #[test]
    fn times_before_the_fault_are_widened_outwards_too() {
        let real: Vec<f64> = (0..10).map(|i| -1.0 - 0.001 * f64::from(i)).collect();
        let model: Vec<f64> = real.iter().map(|value| value - 0.05).collect();
        assert_eq!(fits(&real, &model), Fit::Inside);
    }

    #[test]
    fn a_figure_is_settled_only_if_the_model_is_clearly_inside_or_outside() {
        let spread = |count: usize, from: f64, to: f64| -> Vec<f64> {
            (0..count).map(|at| from + (to - from) * at as f64 / (count - 1) as f64).collect()
        };
        let real = spread(10, 5.9, 6.1);
        assert!(is_settled(&real, &spread(30, 5.8, 6.2)), "inside");
        assert!(is_settled(&real, &spread(30, 8.0, 9.0)), "outside");
        assert!(!is_settled(&real, &spread(30, 6.0, 7.2)), "its median is near the limit");
        assert!(!is_settled(&real, &spread(5, 6.0, 6.0)) && !is_settled(&real, &[]), "too few runs");
        assert!(!is_settled(&spread(20, 5.9, 6.1), &spread(30, 5.8, 6.2)), "too few for the 90th percentile");
        let few = [5.9, 6.0, 6.1];
        assert!(is_settled(&few, &spread(100, 5.8, 6.2)) && !is_settled(&few, &spread(99, 5.8, 6.2)));
        assert!(!is_settled(&few, &spread(100, 8.0, 9.0)), "a later run may reach the samples");
    }
}
