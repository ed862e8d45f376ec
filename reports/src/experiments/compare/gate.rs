//! Decides which differences fail a comparison.

use super::{Change, METRICS, MetricComparison, ScenarioComparison, sign_test};
use crate::analysis::damage::only_improvement_breaks;
use firedrill_checkers::expect::{parse, registry};

/// Recovery time, data loss and split-brain: the figures that other costs may be traded for.
pub(super) const MAIN: [&str; 13] = [
    "rto.longest",
    "rpo.longest",
    "split_brain.lost_writes",
    "application.outage",
    "rto",
    "rpo.writes",
    "rpo.span",
    "split_brain.ms",
    "split_brain.divergent_writes",
    "application.rto",
    "application.delay",
    "restore.rto",
    "restore.loss",
];

/// A main figure counts as unharmed only if the sign test leaves at least this probability to chance.
const UNHARMED: f64 = 0.1;

/// The rule that says which differences are regressions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Gate {
    /// Any worse figure is a regression, unless the change is a trade-off: it improves recovery time, data loss or split-brain,
    /// worsens none of the three, and breaks no upper limit.
    #[default]
    Auto,
    /// Any worse figure and any newly failing seed is a regression.
    All,
    /// Only these figures and newly broken upper limits count.
    Only(Vec<&'static str>),
}

impl std::str::FromStr for Gate {
    type Err = String;

    /// Reads `auto`, `all`, or names of figures with commas between them.
    fn from_str(text: &str) -> Result<Gate, String> {
        Gate::parse(text).map_err(|error| error.to_string())
    }
}

/// A name in a gate that no compared figure has.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` is not a compared figure; write `auto`, `all`, or some of these: {names}", names = Vec::from_iter(compared()).join(", "))]
pub struct UnknownFigure(String);

fn compared() -> impl Iterator<Item = &'static str> {
    METRICS.iter().map(|metric| metric.name)
}

impl Gate {
    /// Parses the text as `from_str` does, but returns a typed error.
    pub fn parse(text: &str) -> Result<Gate, UnknownFigure> {
        let canonical = |name: &str| registry::find(name).map(|metric| metric.name);
        let figure = |name: &str| {
            let known = compared().find(|known| canonical(known) == canonical(name.trim()));
            known.ok_or_else(|| UnknownFigure(name.to_owned()))
        };
        match text.trim() {
            "auto" => Ok(Gate::Auto),
            "all" => Ok(Gate::All),
            names => names.split(',').map(figure).collect::<Result<_, _>>().map(Gate::Only),
        }
    }

    pub(super) fn counts(&self, metric: &MetricComparison) -> bool {
        !matches!(self, Gate::Only(names) if !names.contains(&metric.metric.as_str()))
    }

    /// Decides which of the worse figures and newly failing seeds are regressions, and marks the others as trade-offs. The decision
    /// is about the change as a whole, so an improvement in one scenario can pay for a cost in another. A figure that only looks
    /// worse is undecided if it would be a regression once it is certain.
    pub(super) fn apply(&self, scenarios: &mut [ScenarioComparison]) {
        let is_trade_off = *self == Gate::Auto && is_trade_off(scenarios);
        for scenario in scenarios {
            for metric in &mut scenario.metrics {
                let is_gated = !is_trade_off && self.counts(metric);
                if metric.verdict == Change::Regressed && !is_gated {
                    metric.verdict = Change::TradeOff;
                } else if metric.leans_to_worse() && is_gated {
                    metric.verdict = Change::Undecided;
                }
            }
            let counts = |text: &String| match (self, parse(text)) {
                (Gate::All, _) | (_, Err(_)) => true,
                (Gate::Auto, Ok(broken)) if !is_trade_off => !only_improvement_breaks(&broken),
                (_, Ok(broken)) => broken.is_limit(),
            };
            scenario.failures_count =
                !scenario.newly_failing.is_empty() && scenario.newly_broken.iter().any(counts);
        }
    }

    /// Whether a figure that the user chose could not be compared in any scenario.
    pub(super) fn lacks_a_figure(&self, scenarios: &[ScenarioComparison]) -> bool {
        let is_compared = |name: &&str| scenarios.iter().flat_map(|s| &s.metrics).any(|m| m.metric == *name);
        matches!(self, Gate::Only(names) if !names.iter().all(is_compared))
    }
}

fn is_trade_off(scenarios: &[ScenarioComparison]) -> bool {
    let main = || scenarios.iter().flat_map(|s| &s.metrics).filter(|m| MAIN.contains(&m.metric.as_str()));
    let is_harmed = |m: &MetricComparison| match m.outside {
        Some(outside) => outside.is_mostly_worse() || m.verdict == Change::Regressed,
        None => m.worse > m.better && sign_test(m.worse, m.better) < UNHARMED,
    };
    let mut broken = scenarios.iter().flat_map(|scenario| &scenario.newly_broken);
    main().any(|metric| metric.verdict == Change::Improved)
        && !main().any(is_harmed)
        && broken.all(|text| parse(text).is_ok_and(|expectation| !expectation.is_limit()))
}

#[cfg(test)]
mod tests {
    use super::super::compare_gated;
    use super::*;
    use crate::result::{RunLine, Seed};
    use firedrill_checkers::measure::Span;

    /// Twenty runs with this recovery time, these lost writes and failed requests, which all break these expectations.
    fn runs(ms: f64, lost: u64, failed: u64, broken: &[&str]) -> Vec<RunLine> {
        let line = |seed| {
            let mut line = RunLine { scenario: "s".into(), seed: Seed(seed), ..RunLine::default() };
            let m = &mut line.measurement;
            m.rto.first = Some(Span { ms, censored: false });
            m.probes_apart = true;
            m.rpo.writes = Some(lost);
            m.load.failed = failed;
            line.failures = broken.iter().map(|text| (*text).to_owned()).collect();
            line
        };
        (1..=20).map(line).collect()
    }

    fn verdict(gate: &str, now: &[RunLine]) -> Change {
        compare_gated(&runs(6_000.0, 900, 0, &[]), now, &gate.parse().unwrap()).verdict
    }

    #[test]
    fn fewer_lost_writes_at_the_cost_of_failed_requests_are_a_trade_off() {
        let fixed = runs(6_000.0, 50, 700, &[]);
        assert_eq!((verdict("auto", &fixed), verdict("all", &fixed)), (Change::TradeOff, Change::Regressed));
        let lines = compare_gated(&runs(6_000.0, 900, 0, &[]), &fixed, &Gate::Auto).lines().join("\n");
        assert!(
            lines.contains("COST       failed requests 0 -> 700") && !lines.contains("REGRESSED"),
            "{lines}"
        );
    }

    #[test]
    fn a_cost_without_a_gain_a_worse_main_figure_and_a_broken_limit_are_regressions() {
        assert_eq!(verdict("auto", &runs(6_000.0, 900, 700, &[])), Change::Regressed);
        assert_eq!(verdict("auto", &runs(9_000.0, 50, 0, &[])), Change::Regressed);
        assert_eq!(verdict("auto", &runs(6_000.0, 50, 700, &["load.failed <= 10"])), Change::Regressed);
        assert_eq!(verdict("auto", &runs(6_000.0, 900, 0, &["failovers == 1"])), Change::Regressed);
    }

    #[test]
    fn a_lower_bound_that_a_better_system_breaks_is_no_regression() {
        let faster = runs(2_000.0, 900, 0, &["rto.min >= 5s"]);
        assert_eq!(
            (verdict("auto", &faster), verdict("all", &faster)),
            (Change::Improved, Change::Regressed)
        );
    }

    #[test]
    fn only_the_chosen_figures_are_gated() {
        let slower = runs(9_000.0, 900, 700, &[]);
        assert_eq!(verdict("rpo.writes", &slower), Change::TradeOff);
        assert_eq!(verdict("rpo.writes, rto", &slower), Change::Regressed);
        assert_eq!(verdict("rto.redundancy", &slower), Change::Unpaired, "it was not measured");
        assert!("rpo.write".parse::<Gate>().unwrap_err().contains("rpo.writes"));
    }

    #[test]
    fn counts_that_include_the_probes_are_not_compared_with_those_that_do_not() {
        let mut old = runs(6_000.0, 1_463, 0, &["rpo.writes_max <= 1000"]);
        old.iter_mut().for_each(|line| line.measurement.probes_apart = false);
        let now = runs(6_000.0, 820, 0, &[]);
        for comparison in [compare_gated(&old, &now, &Gate::Auto), compare_gated(&now, &old, &Gate::All)] {
            assert_eq!(comparison.verdict, Change::WithinNoise);
            assert!(comparison.lines().concat().contains("counted the probes"), "{:?}", comparison.lines());
        }
    }
}
