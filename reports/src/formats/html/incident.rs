//! Renders one run as an incident, with the time of each stage: alert, grade, diagnosis, plan, the wait for
//! an operator, recovery and replay.

use super::parts::{cell, collapsed, number_cell, table};
use crate::analysis::damage;
use crate::result::StoredRun;
use crate::text::ms;
use firedrill_checkers::measure::{Measurement, Span};
use firedrill_checkers::record::FaultKind;
use maud::Html;

/// The stages of the incident of a run; empty where there was no outage.
pub fn of_run(run: &StoredRun) -> Html {
    let m = &run.measurement;
    if !m.rto.outage {
        return Html::default();
    }
    let stages = [alert(m), grade(m), diagnosis(m), plan(run), operator(run), recovery(m), replay(run)];
    let rows = stages
        .into_iter()
        .map(|(stage, took, words)| [cell(stage), number_cell(took.map_or("–".to_owned(), ms)), cell(words)]);
    collapsed("This run as an incident", table(&["stage", "#time", "what"], rows))
}

type Stage = (&'static str, Option<f64>, String);

fn alert(m: &Measurement) -> Stage {
    let service = m.service.unwrap_or_default();
    let fired = |after: Option<f64>| {
        after.map_or("never fires".to_owned(), |after| format!("fires after {}", ms(after)))
    };
    let words = format!(
        "burn rate of 14.4: {}; more than 1 % of 5 minutes, for 10 minutes: {}",
        fired(service.burn_rate_after_ms),
        fired(service.ratio_after_ms)
    );
    ("alert", service.burn_rate_after_ms, words)
}

/// Returns the stage that sums up a run's harm: split-brain, lost data, both, or an outage without loss. Two writable
/// primaries (grade 2) are named beside a loss only if an address was shared too.
fn grade(m: &Measurement) -> Stage {
    let lost = damage::loss(&m.rpo);
    let shared = m.split_brain.shared_address.as_ref();
    let two = match shared {
        Some(shared) if shared.grade_of_primaries >= 2 => {
            format!(
                "two writable primaries for {}, and {}",
                ms(shared.ms_of_primaries),
                damage::shared_address(shared)
            )
        }
        Some(shared) => format!("split-brain: {}", damage::shared_address(shared)),
        None => format!("two writable primaries for {}", ms(m.split_brain.ms)),
    };
    let words = match (m.split_brain.grade, lost) {
        (2, Some(lost)) if shared.is_some() => format!("{two}; {lost}"),
        (3.., Some(lost)) => format!("{two}; {lost}"),
        (2, None) if m.split_brain.is_harmless() => format!("{two}, but {}", damage::UNUSED),
        (2.., None) => format!("{two}, without loss"),
        (_, Some(lost)) => format!("data lost: {lost}"),
        (_, None) => "outage without loss".to_owned(),
    };
    ("grade", None, words)
}

fn diagnosis(m: &Measurement) -> Stage {
    ("diagnosis", m.rto.phases.detect, "from the fault to the verdict that the primary is dead".to_owned())
}

/// From the verdict to the new primary, without the time for which an operator was waited for.
fn plan(run: &StoredRun) -> Stage {
    let phases = &run.measurement.rto.phases;
    let took =
        [phases.elect, phases.fence, phases.promote].into_iter().flatten().reduce(|sum, phase| sum + phase);
    let Some((waited, _)) = order(run) else {
        return ("plan", took, "election, fence and promotion, without an operator".to_owned());
    };
    let after_verdict = waited - phases.detect.unwrap_or(0.0);
    let took = took.map(|took| took - after_verdict.clamp(0.0, took));
    ("plan", took, "election, fence and promotion, without the wait for the operator".to_owned())
}

/// The first order that an operator gave after the first failure: how long after it, and which.
fn order(run: &StoredRun) -> Option<(f64, &str)> {
    let faults = &run.records.journal.faults;
    let first = faults.iter().find(|fault| fault.fault_kind() != FaultKind::Command)?;
    let order =
        faults.iter().find(|fault| fault.fault_kind() == FaultKind::Command && fault.began > first.began)?;
    Some((order.began.at.as_ms() - first.began.at.as_ms(), &order.label))
}

fn operator(run: &StoredRun) -> Stage {
    match order(run) {
        Some((waited, label)) => {
            ("operator", Some(waited), format!("from the failure to the order: {label}"))
        }
        None => ("operator", None, "none was needed".to_owned()),
    }
}

fn recovery(m: &Measurement) -> Stage {
    let (took, words) = match m.rto.judged() {
        Some(Span { ms, censored: false }) => (Some(ms), "a client's write was acknowledged"),
        Some(Span { .. }) | None => (None, "not before the run ended"),
    };
    ("recovery", took, words.to_owned())
}

fn replay(run: &StoredRun) -> Stage {
    ("replay", None, run.replay.clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::record::{FaultRecord, Instant, SimTime};

    fn fault(kind: &str, second: u64) -> FaultRecord {
        let began = Instant { at: SimTime(second * 1_000_000), seq: second };
        let label = format!("{kind} struck");
        let kind = kind.to_owned();
        FaultRecord { kind, label, targets: vec![], began, healed: None, effects: 1, planned: false }
    }

    #[test]
    fn the_wait_for_a_human_counts_from_the_failure_to_the_order() {
        let mut run = StoredRun::default();
        assert_eq!(of_run(&run).into_string(), "", "no outage, no incident");
        run.measurement.rto.outage = true;
        run.measurement.rpo.writes = Some(3);
        run.records.journal.faults = vec![fault("host_crash", 10), fault("command", 52)];
        assert_eq!(operator(&run).1, Some(42_000.0));
        let page = of_run(&run).into_string();
        assert!(
            page.contains("from the failure to the order: command struck")
                && page.contains("data lost: acknowledged writes were lost (3 writes)"),
            "{page}"
        );
        run.records.journal.faults.pop();
        assert_eq!(operator(&run).1, None);
    }

    #[test]
    fn the_wait_for_an_operator_is_no_planning_and_the_page_does_not_say_that_nobody_helped() {
        let mut run = StoredRun::default();
        run.measurement.rto.outage = true;
        run.measurement.rto.phases.detect = Some(2_000.0);
        run.measurement.rto.phases.promote = Some(41_500.0);
        run.records.journal.faults = vec![fault("host_crash", 10), fault("command", 52)];
        assert_eq!(plan(&run).1, Some(1_500.0), "42 s to the order, 2 s of them before the verdict");
        assert!(!of_run(&run).into_string().contains("without an operator"));
        run.records.journal.faults.pop();
        assert_eq!(plan(&run).1, Some(41_500.0));
        assert!(of_run(&run).into_string().contains("without an operator"));
    }
}
