//! Uses this crate and the checkers as programs written against earlier releases do.

use firedrill_checkers::expect::{Judged, Verdict};
use firedrill_checkers::import::{self, ImportedHistory, Model};
use firedrill_checkers::linear::{Options, Overall, check_imported};
use firedrill_checkers::slo::YearEstimate;
use std::sync::Arc;

#[test]
fn an_imported_history_is_checked_through_a_pointer() {
    let text = "0\t:invoke\t:write\t4\n0\t:ok\t:write\t4\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t3\n";
    let history = import::parse("a history", text.into(), &import::Options::default()).expect("four events");
    let boxed = Box::new(history);
    let options = Options::default();
    assert_eq!(check_imported(&boxed, &options).verdict, Overall::Violated);
    assert_eq!(check_imported(boxed.as_ref(), &options).verdict, Overall::Violated);
    assert_eq!(check_imported::<ImportedHistory>(&boxed, &options).verdict, Overall::Violated);
    let shared: Arc<ImportedHistory> = boxed.into();
    assert_eq!(check_imported(&shared, &options).verdict, Overall::Violated);
}

#[test]
fn the_array_of_model_names_keeps_its_length() {
    let names: [&str; 8] = Model::NAMES;
    assert!(names.iter().all(|name| Model::names().contains(name)));
}

#[test]
fn results_have_defaults_that_do_not_pass() {
    assert_eq!(Judged { measured: Some(1.0), ..Default::default() }.verdict, Verdict::Inconclusive);
    assert_eq!(YearEstimate { failures_per_year: 2.0, ..Default::default() }.availability, 0.0);
}

/// These imports compile only while the old names exist.
#[expect(unused_imports)]
mod old_names {
    use firedrill_checkers::backup::{Catalogued as _, Listed as _, Shown as _};
    use firedrill_checkers::expect::registry::Absent;
    use firedrill_checkers::expect::registry::Gravity;
    use firedrill_checkers::expect::registry::Plain;
    use firedrill_checkers::linear::online::Early;
    use firedrill_checkers::linear::online::Watch;
    use firedrill_checkers::measure::Hindrance;
    use firedrill_checkers::record::backups::Catalogued;
    use firedrill_checkers::record::backups::Listed;
    use firedrill_checkers::record::backups::Shown;
    use firedrill_checkers::slo::AmongCalm;
    use firedrill_checkers::strikes::Moment;
    use firedrill_checkers::strikes::Strike;
    use firedrill_checkers::strikes::strikes;
    use firedrill_checkers::transactions::registers::check;
    use firedrill_reports::compare::PartsAt;
    use firedrill_reports::hunt::Tried;
    use firedrill_reports::result::LeftUndone;
    use firedrill_reports::result::Shelf;
    use firedrill_reports::result::Take;
    use firedrill_reports::result::gathered::Hit;
    use firedrill_reports::story::Story;
    use firedrill_reports::story::story;
    use firedrill_reports::sweep::Made;
    use firedrill_reports::sweep::Standing;
    use firedrill_reports::sweep::Sure;
    use firedrill_reports::targets::Kept;
    use firedrill_reports::why::Differs;
}
