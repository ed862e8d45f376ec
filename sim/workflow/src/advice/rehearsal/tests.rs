use super::judge::{self, Harm};
use firedrill_checkers::measure::{Measurement, Whole};

fn measurement(lost: Option<u64>, is_everything: bool, has_recovered: Option<bool>) -> Measurement {
    let whole = Whole { holds: has_recovered, ..Whole::default() };
    let mut measurement = Measurement { whole: Some(whole), ..Measurement::default() };
    measurement.rpo.writes = lost;
    measurement.rpo.everything = is_everything;
    measurement
}

#[test]
fn a_pass_needs_a_recovery_and_a_count_of_the_lost_writes() {
    assert_eq!(judge::require_evidence(&measurement(Some(0), false, Some(true))), Ok(()));
    assert!(judge::require_evidence(&measurement(Some(0), false, None)).is_err());
    assert!(judge::require_evidence(&measurement(None, false, Some(true))).is_err());
}

#[test]
fn a_loss_counts_against_the_change_unless_any_restart_has_it() {
    let harms = Harm::of(&measurement(Some(60), true, Some(true)));
    let loss = |writes, is_everything| Harm::Loss { writes, is_everything };
    assert_eq!(harms, [loss(60, true)]);
    assert!(!harms[0].is_like(&loss(55, false)));
    assert!(harms[0].is_like(&loss(40, true)));
    assert!(loss(9, false).is_like(&loss(3, false)) && !loss(90, false).is_like(&loss(3, false)));
}

#[test]
fn lost_data_is_not_excused_by_another_problem_of_the_restart() {
    assert!(!Harm::LostData(String::new()).is_like(&Harm::NoRecovery(String::new())));
}
