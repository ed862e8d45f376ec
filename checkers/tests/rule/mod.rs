//! Tests the verdict rule against a second implementation, on the records of real runs and on histories with planted harm.

mod harm;
mod naive;
mod planted;
mod stored;

use firedrill_checkers::judge::{self, Terms};
use firedrill_checkers::measure::{Linearizability, Measurement, Span};
use firedrill_checkers::record::Records;

fn measure(records: &Records, terms: &Terms) -> Measurement {
    judge::measure(records, terms, |survivors| judge::linearizability(records, &survivors, 1_000_000))
}

fn micros(span: Span) -> u64 {
    (span.ms * 1_000.0).round() as u64
}

/// Returns the product's figures in the form of the second implementation.
fn figures(measured: &Measurement) -> naive::Figures {
    let Measurement { rto, rpo, reads, .. } = measured;
    naive::Figures {
        outage: rto.longest.map(|outage| (micros(outage.counted), outage.counted.censored)),
        elapsed: rto.longest.map(|outage| micros(outage.elapsed)),
        loss: rpo.longest.map(|loss| (micros(loss.length), loss.length.censored)),
        losses: measured.account.losses.len(),
        ends_with_fault: [
            rto.longest.is_some_and(|outage| outage.lasts_with_fault),
            rpo.longest.is_some_and(|loss| loss.lasts_with_fault),
        ],
        lost_writes: rpo.writes.map(|_| measured.account.losses.iter().map(|loss| loss.writes).sum()),
        split_brain_lost_writes: measured.split_brain.lost_writes,
        is_linearizable: match measured.linearizable {
            Linearizability::NotChecked => None,
            Linearizability::Holds => Some(true),
            Linearizability::Violated { .. } => Some(false),
            Linearizability::Unknown { .. } => panic!("a history of lists needs no search"),
        },
        stale_reads: reads.stale + reads.probe_stale,
        unwritten_reads: reads.unwritten,
    }
}
