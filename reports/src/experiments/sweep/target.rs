//! Determines the target that settings must meet. This is the sweep's own target, or else the expectations of
//! the scenarios.

use crate::result::{ExpectationResult, ScenarioSummary};
use crate::text::{measured, plural};
use firedrill_checkers::expect::registry::SHORTENED;
use firedrill_checkers::expect::{Expectation, Operator, Verdict};
use serde::Serialize;

/// What was asked of all combinations, and whether one meets it.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Target {
    /// The expectations that count.
    pub expect: Vec<String>,
    /// They were stated for this sweep; else they are those of the scenarios that set a limit.
    pub stated: bool,
    /// Whether some combination meets all of them in all scenarios; `null`: too little is known.
    pub met: Option<bool>,
    /// If none does: the one that comes nearest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closest: Option<Closest>,
}

/// The combination that comes nearest to a target that none meets.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Closest {
    /// Its values.
    pub set: super::Set,
    /// What it misses, and by how much.
    pub misses: Vec<String>,
}

/// Whether one combination of values meets the target.
#[derive(Clone, Debug, PartialEq)]
pub struct TargetStatus {
    /// `None`: too little is known, or nothing was asked.
    pub met: Option<bool>,
    /// The part of its limit that the tightest expectation leaves free; negative where it is missed. Infinite without a limit.
    pub margin: f64,
    /// What is missed, with what was measured.
    pub misses: Vec<String>,
    /// The tightest expectation, with what was measured.
    pub tightest: Option<String>,
}

impl Default for TargetStatus {
    fn default() -> Self {
        TargetStatus { met: None, margin: f64::INFINITY, misses: Vec::new(), tightest: None }
    }
}

impl TargetStatus {
    /// Of the scenarios of a combination. Unless the target was stated, only expectations count that set a limit: others, such as
    /// `failovers == 1`, say what the scenario shows.
    pub fn of<'a>(scenarios: impl IntoIterator<Item = &'a ScenarioSummary>, stated: bool) -> TargetStatus {
        let mut standing = TargetStatus::default();
        let mut asked = false;
        let mut unknown = false;
        for scenario in scenarios {
            unknown |= !scenario.unproven.is_empty();
            for (result, expectation) in counted(scenario, stated) {
                asked = true;
                unknown |= result.verdict == Verdict::Inconclusive;
                standing.take(&scenario.name, result, expectation);
            }
        }
        standing.met = match (asked, standing.misses.is_empty()) {
            (false, _) => None,
            (_, false) => Some(false),
            (_, true) => (!unknown).then_some(true),
        };
        standing
    }

    fn take(&mut self, scenario: &str, result: &ExpectationResult, expectation: &Expectation) {
        let value = value(result);
        let margin = margin(result, expectation);
        if margin < self.margin {
            self.margin = margin;
            self.tightest = Some(format!("{value} in {scenario}"));
        }
        if result.verdict == Verdict::Broken {
            self.misses.push(format!("`{}` is {value} in {scenario}", result.expect));
        }
    }

    /// Fewer misses are nearer, then a smaller excess.
    pub(super) fn is_nearer(&self, other: &TargetStatus) -> bool {
        let order = self.misses.len().cmp(&other.misses.len());
        order.then(other.margin.total_cmp(&self.margin)).is_lt()
    }
}

/// What was measured; near the limit in more digits, so that `1.00 s` is not said to miss one second.
fn value(result: &ExpectationResult) -> String {
    let shown = measured(&result.expect, result.measured);
    let bound = measured(&result.expect, result.bound);
    let beyond = result.measured.zip(result.bound).map(|(value, bound)| value - bound);
    match beyond.filter(|by| *by > 0.0 && shown == bound) {
        Some(by) => format!("{shown} ({} over)", measured(&result.expect, Some(by))),
        None if result.censored => format!("> {shown}"),
        None => shown,
    }
}

/// The expectations of a scenario that count.
pub(super) fn counted(
    scenario: &ScenarioSummary,
    stated: bool,
) -> impl Iterator<Item = (&ExpectationResult, &Expectation)> {
    scenario.expectations.iter().map(|result| (result, &result.expect)).filter(move |(_, expectation)| {
        expectation.subject.name() != SHORTENED && (stated || expectation.is_limit())
    })
}

/// The part of the limit that is left.
fn margin(result: &ExpectationResult, expectation: &Expectation) -> f64 {
    let is_broken = result.verdict == Verdict::Broken;
    let Some(value) = result.measured else { return if is_broken { -1.0 } else { f64::INFINITY } };
    let (operator, bound) = expectation.overall();
    let left = match operator {
        Operator::AtMost | Operator::Below => bound - value,
        Operator::AtLeast | Operator::Above => value - bound,
        // One is met or not: there is no more or less of it.
        Operator::Equal | Operator::Unequal if is_broken => -(value - bound).abs(),
        Operator::Equal | Operator::Unequal => return f64::INFINITY,
    };
    left / bound.abs().max(1.0)
}

impl Target {
    /// `rto.max <= 1s` in backticks, or their number where there are many.
    pub(super) fn words(&self) -> String {
        match self.expect.as_slice() {
            few if few.len() <= 3 => {
                few.iter().map(|text| format!("`{text}`")).collect::<Vec<_>>().join(" and ")
            }
            many => plural(many.len() as u64, "expectation"),
        }
    }

    /// That none meets it, and which is nearest; `None`: one does, or it is not known.
    pub(super) fn miss(&self) -> Option<String> {
        let closest = self.closest.as_ref()?;
        let whose = if self.stated { "the target" } else { "what the scenarios expect" };
        let misses = closest.misses.iter().take(2).cloned().collect::<Vec<_>>().join(", ");
        Some(format!("none of these values meets {whose}; the closest is {}: {misses}", closest.set))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::expect::parse;

    fn standing(results: &[(&str, Verdict, f64)], stated: bool) -> TargetStatus {
        let mut scenario = ScenarioSummary { name: "a/b".into(), ..ScenarioSummary::default() };
        for (text, verdict, value) in results {
            let expectation = parse(text).expect("it is one");
            let judged = firedrill_checkers::expect::Judged {
                verdict: *verdict,
                measured: Some(*value),
                ..expectation.judge(&[])
            };
            scenario.expectations.push(ExpectationResult::of(&expectation, &judged));
        }
        TargetStatus::of([&scenario], stated)
    }

    #[test]
    fn the_tightest_limit_decides_the_margin() {
        let met = standing(
            &[("rto.max <= 10s", Verdict::Ok, 4_000.0), ("rpo.writes_max <= 20", Verdict::Ok, 18.0)],
            true,
        );
        assert_eq!((met.met, (met.margin * 100.0).round()), (Some(true), 10.0));
        assert_eq!(met.tightest.as_deref(), Some("18 in a/b"));
    }

    #[test]
    fn a_miss_names_what_was_measured_and_the_smaller_one_is_nearer() {
        let near = standing(&[("rto.max <= 1s", Verdict::Broken, 1_600.0)], true);
        let far = standing(&[("rto.max <= 1s", Verdict::Broken, 2_900.0)], true);
        assert_eq!(near.met, Some(false));
        assert_eq!(near.misses, ["`rto.max <= 1s` is 1.60 s in a/b"]);
        assert!(near.is_nearer(&far) && !far.is_nearer(&near));
        let hardly = standing(&[("rto.max <= 1s", Verdict::Broken, 1_000.2)], true);
        assert_eq!(hardly.misses, ["`rto.max <= 1s` is 1.00 s (0.20 ms over) in a/b"]);
    }

    #[test]
    fn what_a_scenario_shows_is_no_target_unless_it_is_stated() {
        let shows = [("failovers == 1", Verdict::Broken, 0.0), ("rto.min >= 5s", Verdict::Broken, 0.0)];
        assert_eq!(standing(&shows, false), TargetStatus::default());
        assert_eq!(standing(&shows, true).met, Some(false));
        assert_eq!(standing(&[("failovers == 0", Verdict::Broken, 1.0)], false).met, Some(false));
    }

    #[test]
    fn what_is_not_known_is_neither_met_nor_missed() {
        assert_eq!(standing(&[("rto.max <= 1s", Verdict::Inconclusive, 0.0)], true).met, None);
    }
}
