//! Expresses what a run violated as a single-run expectation, against which other runs can be checked.

use firedrill_checkers::expect::registry::{DefaultAggregation, Unit};
use firedrill_checkers::expect::{self, ExitClass, Expectation, Operator, Subject, Verdict};
use firedrill_checkers::measure::Measurement;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::run::implied_expectations;
use firedrill_engine::scenario::Scenario;

/// An expectation that each run can keep or break by itself.
#[derive(Clone, Debug, PartialEq)]
pub struct Promise(Expectation);

impl Promise {
    pub fn text(&self) -> &str {
        &self.0.text
    }

    pub fn metric(&self) -> &str {
        self.0.metric()
    }

    pub fn class(&self) -> ExitClass {
        self.0.class()
    }

    /// The scenario with this promise alone: nothing else is measured that takes time.
    pub fn alone(&self, scenario: &Scenario) -> Scenario {
        let searches = self.metric() == "linearizable";
        Scenario {
            expect: vec![self.0.clone()],
            caught_by: Vec::new(),
            linearizability_budget: if searches { scenario.linearizability_budget } else { 0 },
            ..scenario.clone()
        }
    }

    pub fn is_broken_by(&self, run: &Measurement) -> bool {
        self.0.judge(std::slice::from_ref(run)).verdict == Verdict::Broken
    }

    /// The opposite of what shows a known bug: runs with the bug break it.
    pub fn against_bug(scenario: &Scenario) -> Vec<Promise> {
        scenario.caught_by.iter().filter_map(|expectation| of_a_run(expectation, true)).map(Promise).collect()
    }

    /// The promises that a run breaks, the gravest first: expectations of the scenario, the opposite of what shows a known
    /// bug, that service comes back, and the expectations that every scenario implies.
    pub fn broken(scenario: &Scenario, run: &Measurement) -> Vec<Promise> {
        let expected = scenario.expect.iter().filter_map(|expectation| of_a_run(expectation, false));
        let served = expect::parse("stuck == 0").ok();
        let implied = implied_expectations(scenario).into_iter().map(Promise);
        let mut broken: Vec<Promise> = Vec::new();
        for promise in
            expected.chain(served).map(Promise).chain(Promise::against_bug(scenario)).chain(implied)
        {
            if promise.is_broken_by(run) && !broken.contains(&promise) {
                broken.push(promise);
            }
        }
        broken.compact_sort_by_key(|promise| match promise.class() {
            ExitClass::Safety => 0,
            ExitClass::NoProgress => 1,
            ExitClass::Target => 2,
        });
        broken
    }
}

/// An expectation, or its opposite, without its aggregation over runs.
fn of_a_run(expectation: &Expectation, opposite: bool) -> Option<Expectation> {
    if let Some(share) = expectation.share() {
        // What is to be true in most runs is a promise for each. What is to show in a few is none, unless it shows a known bug.
        let at_least = share.operator() == Operator::AtLeast;
        let condition = expectation.text.rsplit_once(" in ")?.0;
        let is_usual = at_least == (share.ratio() >= 0.5);
        if !is_usual && !opposite {
            return None;
        }
        return of_a_run(&expect::parse(condition).ok()?, opposite == at_least);
    }
    let Expectation { subject, operator, bound, text, .. } = expectation.clone();
    let name = match &subject {
        Subject::Known(metric) => metric.0.name.to_owned(),
        Subject::Extra(name) if firedrill_engine::scenario::logs::kind_and_pattern(name).is_some() => {
            name.clone()
        }
        Subject::Extra(name) => format!("extra.{name}"),
    };
    let is = |unit| matches!(&subject, Subject::Known(metric) if metric.0.unit == unit);
    if is(Unit::Flag) {
        let wanted = (bound != 0.0) == (operator == Operator::Equal);
        return expect::parse(&if wanted == opposite { format!("not {name}") } else { name }).ok();
    }
    if opposite && matches!(&subject, Subject::Known(metric) if metric.0.plain == DefaultAggregation::Sum) {
        // It counts runs: a single one is one too many.
        return expect::parse(&format!("{name} == 0")).ok();
    }
    let (symbol, reverse) = match operator {
        Operator::AtMost => ("<=", ">"),
        Operator::Below => ("<", ">="),
        Operator::AtLeast => (">=", "<"),
        Operator::Above => (">", "<="),
        Operator::Equal => ("==", "!="),
        Operator::Unequal => ("!=", "=="),
    };
    let value = text.trim_end().rsplit(['<', '>', '=']).next()?.trim();
    expect::parse(&format!("{name} {} {value}", if opposite { reverse } else { symbol })).ok()
}

#[cfg(test)]
mod tests {
    use super::of_a_run;

    #[test]
    fn expectations_over_many_runs_become_promises_of_one() {
        let text = |text: &str, opposite| {
            of_a_run(&text.parse().unwrap(), opposite).expect("it is an expectation").text
        };
        assert_eq!(text("rto.p99 <= 12s", false), "rto <= 12s");
        assert_eq!(text("rpo.writes_min >= 600", true), "rpo.writes < 600");
        assert_eq!(text("not converged", true), "converged");
        assert_eq!(text("linearizable", false), "linearizable");
        assert_eq!(text("stuck >= 1", true), "stuck == 0");
        assert_eq!(text("failovers == 0", true), "failovers != 0");
    }
}
