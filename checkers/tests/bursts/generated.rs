//! Judges the histories of reference stores. None may show an anomaly beyond its model, and each must show its typical ones.

use super::{judged, kinds_at};
use crate::generated::stores::{Failover, Isolation, Setup, records};
use firedrill_checkers::measure::transactions::{Anomaly, Dependency, Kind, Transactions};
use firedrill_checkers::transactions::Level;
use std::collections::BTreeSet;

const SEEDS: u64 = if cfg!(debug_assertions) { 100 } else { 12 };

const STORES: [(Isolation, Level); 5] = [
    (Isolation::Strict, Level::StrictSerializable),
    (Isolation::Snapshot, Level::SnapshotIsolation),
    (Isolation::SnapshotUntilAppend, Level::ReadCommitted),
    (Isolation::ReadCommitted, Level::ReadCommitted),
    (Isolation::ReadUncommitted, Level::ReadUncommitted),
];

fn setup(isolation: Isolation, seed: u64) -> Setup {
    Setup { isolation, transactions: 300, per_burst: 100, replica_lag: None, failover: None, seed }
}

fn judge(setup: Setup) -> Transactions {
    let judged = judged(&records(setup));
    judged.anomalies.iter().for_each(assert_shape);
    judged
}

/// A cycle must have the shape that its name states, and pass no transaction twice.
fn assert_shape(anomaly: &Anomaly) {
    let all = &anomaly.transactions;
    let is_miss = |at: usize| all[at % all.len()].next == Some(Dependency::ReadWrite);
    let misses = (0..all.len()).filter(|at| is_miss(*at)).count();
    let has_adjacent = (0..all.len()).any(|at| is_miss(at) && is_miss(at + 1));
    let fits = match anomaly.kind {
        Kind::WriteCycle | Kind::CircularFlow => misses == 0,
        Kind::ReadSkew => misses == 1,
        Kind::LongFork => misses > 1 && !has_adjacent,
        Kind::WriteSkew => has_adjacent,
        _ => true,
    };
    let distinct = BTreeSet::from_iter(all.iter().map(|it| it.invoked_ms.to_bits()));
    assert!(fits && distinct.len() == all.len(), "{anomaly:#?}");
    assert!(
        all.iter().all(|it| it.statements.iter().any(|it| it.matters) || it.next.is_some()),
        "{anomaly:#?}"
    );
}

#[test]
fn each_store_keeps_its_model_and_shows_its_typical_anomalies() {
    use Kind::*;
    let weak = [LostUpdate, NonRepeatableRead, ReadSkew, LongFork, WriteSkew];
    let dirty = [&[AbortedRead, IntermediateRead, CircularFlow][..], &weak].concat();
    let typical: [&[Kind]; 5] = [&[], &[WriteSkew], &weak, &weak, &dirty];
    for ((isolation, model), typical) in STORES.into_iter().zip(typical) {
        let mut found = BTreeSet::new();
        for seed in 0..SEEDS {
            let judged = judge(setup(isolation, seed));
            assert!(judged.held >= Some(model), "{isolation:?}, seed {seed}: {judged:#?}");
            found.extend(kinds_at(&judged, false));
        }
        assert_eq!(Vec::from_iter(found), typical, "{isolation:?}");
    }
}

#[test]
fn a_lagging_replica_is_only_stale() {
    for seed in 0..SEEDS {
        let judged = judge(Setup { replica_lag: Some(5), ..setup(Isolation::Strict, seed) });
        assert_eq!(judged.held, Some(Level::StrictSerializable), "seed {seed}");
        assert_eq!(kinds_at(&judged, true), [Kind::SessionOrder, Kind::StaleRead], "seed {seed}");
        assert_eq!(judged.replicas.unwrap().held, Some(Level::Serializable), "seed {seed}");
    }
}

#[test]
fn no_failover_breaks_the_isolation_of_a_store() {
    for (isolation, model) in STORES {
        for (loses, split_brain) in [(0, 0), (4, 0), (4, 40), (usize::MAX, 0), (usize::MAX, 40)] {
            let mut lost = 0;
            for seed in 0..SEEDS / 2 {
                let failover = Some(Failover { after: 80 + (seed as usize * 23) % 150, loses, split_brain });
                let setup = Setup { failover, replica_lag: Some(3), ..setup(isolation, seed) };
                let judged = judge(setup);
                // A former primary that still answers is stale, which only the models above serializability forbid.
                let model = model.min(Level::Serializable);
                let is_allowed = |it: &Anomaly| it.kind.leaves() >= model && it.kind != Kind::BrokenAtomicity;
                assert!(judged.anomalies.iter().all(is_allowed), "{setup:?}: {judged:#?}");
                lost += judged.lost;
            }
            assert!(lost > 0 || loses == 0, "{isolation:?}");
        }
    }
}
