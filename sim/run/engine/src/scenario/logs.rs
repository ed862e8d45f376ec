//! Finds the faults and expectations of a scenario that depend on log lines or system calls.

use super::Scenario;
use firedrill_checkers::expect::Expectation;
use firedrill_simulator::world::Point;

/// Splits the name of such a metric into `log` or `log.repeats`, and the regular expression.
pub fn kind_and_pattern(metric: &str) -> Option<(&str, &str)> {
    metric.strip_suffix('/')?.split_once(" /")
}

pub fn metrics(scenario: &Scenario) -> impl Iterator<Item = String> {
    let all = scenario.expect.iter().chain(&scenario.caught_by).map(Expectation::metric);
    all.filter(|metric| metric.contains('/')).map(str::to_owned)
}

pub fn awaited_points(scenario: &Scenario) -> impl Iterator<Item = Point> {
    scenario.faults.iter().filter_map(|fault| fault.at().trigger()?.point())
}

/// Whether a fault or an expectation needs the log, which runs do not record otherwise.
pub fn are_read(scenario: &Scenario) -> bool {
    awaited_points(scenario).any(|point| point == Point::Logged) || metrics(scenario).next().is_some()
}
