//! Compares a scenario's figures with the goals in its field `targets`.

use crate::result::{RtoSummary, ScenarioSummary};
use crate::text::{bytes, ms};

/// The objectives and their results, for a scenario that states how much may be lost.
pub fn asked_for(s: &ScenarioSummary) -> Option<String> {
    let asked = s.loss_target?;
    let lost = s.rpo.bytes_max?;
    let word = |kept| if kept { "met" } else { "missed" };
    let mut out = match s.recovery().target {
        Some(target) => {
            format!("Objective: recovery in {} ({})", ms(target), word(!over_target(s.recovery())))
        }
        None => "Objective: any recovery time".to_owned(),
    };
    out.push_str(&format!(
        ", at most {} lost ({}: up to {} in a run)",
        bytes(asked),
        word(keeps_loss_target(s)),
        bytes(lost)
    ));
    Some(out)
}

/// Whether no run lost more than the scenario's target. Lost probe writes miss a target of nothing too.
pub(crate) fn keeps_loss_target(s: &ScenarioSummary) -> bool {
    s.rpo.bytes_max <= s.loss_target && (s.loss_target != Some(0) || s.rpo.runs_with_probe_loss_only == 0)
}

/// Whether the 99th percentile is known to be above the scenario's target.
pub fn over_target(rto: &RtoSummary) -> bool {
    let over =
        |(target, p99): (f64, f64)| if rto.is_lower_bound("p99") { p99 >= target } else { p99 > target };
    rto.target.zip(rto.p99).is_some_and(over)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_target_is_called_met_or_missed_beside_the_recovery_target() {
        let mut s = ScenarioSummary { loss_target: Some(1024), ..ScenarioSummary::default() };
        assert_eq!(asked_for(&s), None, "nothing measured");
        s.rpo.bytes_max = Some(1024);
        s.rto_ms.target = Some(45_000.0);
        assert!(
            asked_for(&s).is_some_and(|text| text.contains("45.0 s (met)") && text.contains("(met: up to 1"))
        );
        s.rpo.bytes_max = Some(500_000);
        assert!(asked_for(&s).is_some_and(|text| text.contains("(missed: up to ")));
        s.loss_target = None;
        assert_eq!(asked_for(&s), None, "nothing asked for");
    }
}
