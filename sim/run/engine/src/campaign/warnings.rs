//! Produces warnings about parts of a scenario that are suspicious but may be intended.

use crate::scenario::faults::Fault;
use crate::scenario::{Scenario, shortened};
use firedrill_checkers::expect::registry;
use firedrill_files::input::nearest::nearest;
use firedrill_reports::summarise::recovery_target;
use firedrill_reports::text::plural;

/// Returns the warnings about a scenario, for `validate` and for the results of its runs.
pub fn warnings(scenario: &Scenario) -> Vec<String> {
    [of_settings(scenario), cut_short(scenario), scenario.system.missing_program().into_iter().collect()]
        .concat()
}

/// Returns the warnings that do not concern the length of faults, which runs report more exactly.
pub(super) fn of_settings(scenario: &Scenario) -> Vec<String> {
    let clients = scenario.workload.load().clients;
    let crowd = scenario.faults.iter().filter_map(|fault| match fault {
        Fault::Cut(cut) if cut.with_clients > clients => Some(format!(
            "A partition isolates {}, but the workload has only {clients}, so it isolates all of them.",
            plural(cut.with_clients as u64, "client")
        )),
        _ => None,
    });
    let half_repeated = scenario.faults.iter().enumerate().filter_map(|(at, fault)| match fault {
        Fault::Cut(cut) => cut.half_repeated().map(|why| format!("`faults[{at}].cut` begins once. {why}.")),
        _ => None,
    });
    let found = scenario
        .system
        .hopeless_settings()
        .into_iter()
        .chain(scenario.system.warnings(scenario))
        .chain(crowd)
        .chain(half_repeated)
        .chain(coarse_probe(scenario));
    found
        .chain(claims_nothing(scenario))
        .chain(compared_by_nothing(scenario))
        .chain(large(scenario))
        .collect()
}

/// Warns if the probes limit the precision of recovery times to more than a hundredth of the target. A scenario without
/// a recovery target gets no warning, and a `probe.resolution` of [`FINEST_NEEDED_MS`] is always fine enough.
fn coarse_probe(scenario: &Scenario) -> Option<String> {
    let target = scenario.targets.and_then(|targets| targets.rto).map(|rto| rto.0.as_secs_f64() * 1e3);
    let target = target.or_else(|| recovery_target(scenario.expect.iter()))?;
    if let Some(resolution) = scenario.probe.resolution.map(|span| span.micros() as f64 / 1e3) {
        let coarse = format!(
            "`probe.resolution` is {resolution} ms, more than a hundredth of the target of {target} ms."
        );
        return (resolution > FINEST_NEEDED_MS.max(target / 100.0)).then_some(coarse);
    }
    let every = scenario.probe.every.0.as_secs_f64() * 1e3;
    let precision = match scenario.system.needs_real_programs() {
        true => format!(
            "without `probe.resolution`, recovery times can be late by the deadline of {}",
            scenario.probe.deadline
        ),
        false => format!("recovery times are accurate to about {every} ms"),
    };
    (every * 100.0 > target).then(|| {
        format!(
            "Probes are {every} ms apart, more than a hundredth of the target of {target} ms: {precision}."
        )
    })
}

/// Real programs vary by more than this from run to run, so a finer `probe.resolution` would add nothing.
const FINEST_NEEDED_MS: f64 = 100.0;

/// The memory that a run keeps for each operation until it is checked. This was measured with Raft, and Sentinel needs
/// a little less.
const BYTES_PER_OPERATION: f64 = 360.0;

/// Warns if a run may not fit into the memory of a small machine.
fn large(scenario: &Scenario) -> Option<String> {
    let seconds = scenario.duration.0.as_secs_f64();
    let apart = [scenario.workload.load().rate.interval(), scenario.probe.every.0];
    let operations: f64 = apart.iter().map(|apart| seconds / apart.as_secs_f64().max(1e-6)).sum();
    let gigabytes = operations * BYTES_PER_OPERATION / 1e9;
    (gigabytes > 1.0).then(|| {
        format!(
            "A run has about {:.0} million operations and takes about {gigabytes:.0} GB of memory, and each thread has a run of its \
             own: lower `rate`, or use `--jobs 1`.",
            operations / 1e6
        )
    })
}

/// Warns about faults that can be cut short, and says what to do about them.
fn cut_short(scenario: &Scenario) -> Vec<String> {
    let all = scenario.shortened_faults();
    let help = match scenario.allows_shortened_faults() {
        true => "The scenario allows that".to_owned(),
        false => shortened::help(all.len()),
    };
    all.iter().map(|how| format!("{how}. {help}.")).collect()
}

fn claims_nothing(scenario: &Scenario) -> Option<String> {
    scenario.expect.is_empty().then(|| {
        "`expect` is empty: the scenario passes if clients are served at the end, whatever else happens. Add expectations, such as \"rto.max <= 10s\" or \"rpo.writes_max == 0\"."
            .to_owned()
    })
}

/// Warns if a `compare:` tag, which requests a table of a metric, names an unknown metric. Other tags are free text.
fn compared_by_nothing(scenario: &Scenario) -> Option<String> {
    let metrics = scenario.tags.iter().filter_map(|tag| tag.strip_prefix("compare:"));
    let unknown = metrics.into_iter().find(|metric| registry::find(metric).is_none())?;
    let near = nearest(unknown, registry::METRICS.iter().map(|known| known.name));
    let help = near.map_or(String::new(), |near| format!(" Did you mean `{near}`?"));
    Some(format!("The tag `compare:{unknown}` makes no table: there is no such metric.{help}"))
}
