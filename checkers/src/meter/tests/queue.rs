//! Tests what the one final read of a queue shows.

use super::builder::*;
use crate::measure::Measurement;
use crate::record::{Action, Purpose, Value};

/// The messages 1 to 3 are acknowledged and 4 gets no answer. The final read returns `drained`, or gets no answer.
fn queue(drained: Option<&[Value]>) -> Measurement {
    let mut builder = RunBuilder::new(10_000);
    builder.records.is_queue = true;
    for ms in [100, 200, 300] {
        builder.acked(ms, ms + 1, A);
    }
    let key = builder.append(Purpose::Workload, "load", 400).key;
    match drained {
        Some(values) => builder.final_read("load", CLIENT, values),
        None => _ = builder.operation(Purpose::FinalRead { node: CLIENT }, key, Action::Read, 9_000),
    }
    builder.measure()
}

#[test]
fn only_missing_acknowledged_messages_are_lost() {
    let counts = |drained: &[Value]| {
        let rpo = queue(Some(drained)).rpo;
        (rpo.writes, rpo.duplicates, rpo.unexpected)
    };
    assert_eq!(counts(&[1, 2, 3]), (Some(0), 0, Some(0)));
    assert_eq!(counts(&[3, 1, 4, 1, 2, 4]), (Some(0), 2, Some(0)));
    assert_eq!(counts(&[1, 1, 4]), (Some(2), 1, Some(0)));
    assert_eq!(counts(&[]), (Some(3), 0, Some(0)));
    assert_eq!(counts(&[1, 2, 77, 3]), (Some(0), 0, Some(1)));
}

#[test]
fn one_read_does_not_show_convergence() {
    assert_eq!(queue(Some(&[1, 2, 3])).converged, None);
}

#[test]
fn a_queue_that_was_not_read_has_no_counts() {
    let rpo = queue(None).rpo;
    assert_eq!((rpo.writes, rpo.unexpected), (None, None));
    assert_eq!(rpo.unknown_because.as_deref(), Some("the final read of the queue got no answer"));
}
