//! Adds an outage or a loss to the records of a run, and checks that no figure improves.

use super::{figures, measure};
use firedrill_checkers::judge::Terms;
use firedrill_checkers::meter::lost_writes;
use firedrill_checkers::record::{Failure, Operation, Outcome, Purpose, Records, Returned, SimTime};
use std::collections::BTreeSet;
use std::ops::Range;

fn is_acknowledged_write(operation: &Operation) -> bool {
    operation.is_write() && operation.outcome.is_ok()
}

/// The surviving writes of this period get no answer. A lost write keeps its acknowledgement, or the outage would remove a loss.
fn with_outage(records: &Records, terms: &Terms, period: &Range<SimTime>) -> Records {
    let lost = lost_writes(records, &terms.meter).unwrap_or_default();
    let lost = BTreeSet::from_iter(lost.iter().map(|write| write.invoked));
    let mut harmed = records.clone();
    for write in &mut harmed.history.operations {
        if is_acknowledged_write(write)
            && period.contains(&write.invoked.at)
            && !lost.contains(&write.invoked)
        {
            write.outcome = Outcome::Info(Failure::Timeout);
        }
    }
    harmed
}

/// The final reads lack the acknowledged writes of this period.
fn with_loss(records: &Records, period: &Range<SimTime>) -> Records {
    let writes = records.history.operations.iter().filter(|it| is_acknowledged_write(it));
    let gone = BTreeSet::from_iter(
        writes.filter(|it| period.contains(&it.invoked.at)).filter_map(|it| it.action.value()),
    );
    let mut harmed = records.clone();
    harmed.truth = None;
    for read in &mut harmed.history.operations {
        if let (Purpose::FinalRead { .. }, Outcome::Ok(Returned::List { shared, tail })) =
            (read.purpose, &mut read.outcome)
        {
            let spine = &records.history.keys[read.key.0 as usize].spine;
            let mut list = [&spine[..*shared as usize], &tail[..]].concat();
            list.retain(|value| !gone.contains(value));
            let common = list.iter().zip(spine).take_while(|(own, other)| own == other).count();
            *shared = common as u32;
            *tail = list.split_off(common);
        }
    }
    harmed
}

/// Harms a run in this period, once with an outage and once with a loss. Returns whether each has made its figure worse.
pub fn assert_no_improvement(records: &Records, terms: &Terms, period: Range<SimTime>) -> [bool; 2] {
    let measured = measure(records, terms);
    let before = figures(&measured);
    // Split-brain needs an acknowledgement of each primary, and tells unknown primaries apart by the fate of their writes. Harm during
    // that time can therefore turn it into a mere loss, which the other figures must then show.
    let meets_split_brain = measured
        .split_brain
        .intervals
        .iter()
        .any(|overlap| overlap.from_ms < period.end.as_ms() && period.start.as_ms() < overlap.until_ms);
    let [of_outage, of_loss] =
        [with_outage(records, terms, &period), with_loss(records, &period)].map(|harmed| {
            let after = figures(&measure(&harmed, terms));
            let is_no_better = |before: Option<(u64, bool)>, after: Option<(u64, bool)>| {
                before.map(|it| it.0) <= after.map(|it| it.0) && before.map(|it| it.1) <= after.map(|it| it.1)
            };
            let change = format!("harm in {period:?} turned {before:?} into {after:?}");
            assert!(is_no_better(before.outage, after.outage), "{change}");
            assert!(is_no_better(before.loss, after.loss), "{change}");
            assert!(before.elapsed <= after.elapsed && before.lost_writes <= after.lost_writes, "{change}");
            assert!(
                meets_split_brain || before.split_brain_lost_writes <= after.split_brain_lost_writes,
                "{change}"
            );
            assert!(after.lost_writes <= Some(0) || after.is_linearizable != Some(true), "{change}");
            after
        });
    [of_outage.outage > before.outage, of_loss.loss > before.loss]
}
