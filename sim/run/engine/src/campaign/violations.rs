//! Finds the times at which a run violated its expectations, for the violations that have a specific time.

use crate::run::meter_options;
use crate::scenario::Scenario;
use firedrill_checkers::expect::{Expectation, Operator};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::meter::lost_writes;
use firedrill_checkers::record::{Records, SimTime};
use firedrill_checkers::symptoms::MetricFamily;
use firedrill_contract::terms::CompactSort;
use firedrill_reports::result::ViolationAt;

/// Returns the violations in time order. A slow recovery is marked when its target time passes. For lost writes, the
/// acknowledgements of the first and the last are marked. Two writable primaries need no mark, because every drawing
/// shows them.
pub fn violations(scenario: &Scenario, records: &Records, measurement: &Measurement) -> Vec<ViolationAt> {
    let expectations = scenario.expect.iter().cloned();
    let broken: Vec<Expectation> =
        expectations.filter(|expectation| expectation.broken_by(measurement).is_some()).collect();
    let mut found: Vec<ViolationAt> =
        broken.iter().filter_map(|expectation| missed_deadline(expectation, records, measurement)).collect();
    if broken.iter().any(|expectation| MetricFamily::of(expectation.subject.name()) == MetricFamily::Rpo) {
        found.extend(losses(scenario, records));
    }
    found.compact_sort_by_key(|violation| violation.at);
    found
}

/// Returns the moment at which a broken upper limit of `rto` or `rto.longest` ran out. Returns `None` for any other
/// expectation, and if the run does not show when the outage began.
fn missed_deadline(
    expectation: &Expectation,
    records: &Records,
    measurement: &Measurement,
) -> Option<ViolationAt> {
    let limits = matches!(expectation.operator, Operator::AtMost | Operator::Below);
    let began_ms = match expectation.subject.name() {
        "rto" if limits => records.journal.faults.get(measurement.rto.fault? as usize)?.began.at.as_ms(),
        // The time that is left out postpones the moment.
        "rto.longest" if limits => {
            measurement.rto.longest.map(|outage| outage.until_ms - outage.counted.ms)?
        }
        _ => return None,
    };
    Some(ViolationAt {
        at: SimTime(((began_ms + expectation.bound) * 1_000.0).round() as u64),
        what: format!("not recovered in time: {}", expectation.text),
    })
}

/// Returns the acknowledgements of the first and the last lost write, or of the only one. The list is empty if no write
/// was lost, or if the loss is unknown.
fn losses(scenario: &Scenario, records: &Records) -> Vec<ViolationAt> {
    let options = meter_options(scenario);
    let lost = lost_writes(records, &options).unwrap_or_default();
    let mut acks: Vec<SimTime> = lost.iter().filter_map(|write| Some(write.completed?.at)).collect();
    acks.sort_unstable();
    let told = |at: &SimTime, which: &str| ViolationAt {
        at: *at,
        what: format!("acknowledged the {which} of {} writes that were lost later", acks.len()),
    };
    match acks.as_slice() {
        [] => Vec::new(),
        [only] => {
            vec![ViolationAt { at: *only, what: "acknowledged a write that was lost later".to_owned() }]
        }
        [first, .., last] => vec![told(first, "first"), told(last, "last")],
    }
}
