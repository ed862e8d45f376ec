//! Tests which lost writes the last loss of a machine explains.

use super::builder::*;
use crate::judge::{self, Terms};
use crate::measure::Linearizability;
use crate::record::roll_calls::RollCalls;

const METRIC: &str = "rpo.before_host_crash";

/// Measures a run with a write in each second, of which those in `lost` do not survive. A restart at 5 s has healed at
/// 10 s, and a fault of this kind follows at 20.5 s.
fn unexplained(lost: &[u64], last_fault: &str) -> f64 {
    let mut builder = RunBuilder::new(40_000);
    for second in 1..30 {
        assert_eq!(builder.acked(second * 1_000, second * 1_000 + 5, A), second);
    }
    builder.fault(5_000, "terminate", A);
    builder.fault(20_500, last_fault, A);
    let spells = vec![(at(5_000), Some(at(10_000))), (at(20_500), Some(at(25_000)))];
    builder.records.roll_calls = Some(RollCalls { spells, ..RollCalls::default() });
    builder.survives_all_but(&[A, B, C], lost);
    builder.sort();
    let terms = Terms { expectations: vec![format!("{METRIC} == 0").parse().unwrap()], ..Terms::default() };
    judge::measure(&builder.records, &terms, |_| Linearizability::Holds).extra[METRIC]
}

#[test]
fn a_loss_of_the_rolling_part_counts_beside_that_of_the_failover() {
    assert_eq!(unexplained(&[19, 20], "host_crash"), 0.0);
    assert_eq!(unexplained(&[4, 19, 20], "host_crash"), 1.0);
}

#[test]
fn a_lost_machine_explains_an_unbroken_loss_that_reaches_back_beyond_the_recovery() {
    assert_eq!(unexplained(&Vec::from_iter(8..=20), "host_crash"), 0.0);
}

#[test]
fn without_a_lost_machine_every_lost_write_counts() {
    assert_eq!(unexplained(&[19, 20], "crash"), 2.0);
}
