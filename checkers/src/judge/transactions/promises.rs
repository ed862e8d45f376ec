//! Decides which anomalies the promise of a server or the demands of its user forbid.

use crate::expect::{Aggregation, Expectation};
use crate::measure::transactions::{Kind, Promise};
use crate::transactions::Level;
use std::collections::BTreeMap;

/// The models that must hold.
#[derive(Clone, Debug, Default)]
pub struct Promises {
    /// The first one whose condition holds applies.
    pub of_server: Vec<ConditionalPromise>,
    /// The user's demands, for the way of the writes and with the reads from replicas.
    pub demand: Option<Level>,
    pub demand_of_replicas: Option<Level>,
}

/// A model that a server promises with certain settings.
#[derive(Clone, Debug)]
pub struct ConditionalPromise {
    /// Each of these settings must have one of its values. The letter case does not matter.
    pub when: BTreeMap<String, Vec<String>>,
    pub model: Level,
    pub source: String,
}

impl ConditionalPromise {
    fn fits(&self, settings: &BTreeMap<String, String>) -> bool {
        self.when.iter().all(|(name, values)| has_setting(settings, name, values))
    }
}

fn has_setting(settings: &BTreeMap<String, String>, name: &str, values: &[impl AsRef<str>]) -> bool {
    let is_listed = |value: &str| values.iter().any(|it| it.as_ref().eq_ignore_ascii_case(value));
    settings.iter().any(|(own, value)| own.eq_ignore_ascii_case(name) && is_listed(value))
}

pub(super) fn has_fenced_locks(settings: &BTreeMap<String, String>) -> bool {
    has_setting(settings, "locks", &["fenced"])
}

impl Promises {
    /// Returns the stronger of the server's promise and the demand. If they are equal, the promise has the better source.
    pub(super) fn strongest(&self, settings: &BTreeMap<String, String>) -> Option<Promise> {
        match self.of_server.iter().find(|it| it.fits(settings)) {
            Some(it) if Some(it.model) >= self.demand => {
                Some(Promise::new(it.model, Some(it.source.clone())))
            }
            _ => self.demand.map(|model| Promise::new(model, None)),
        }
    }
}

/// Returns whether one of the expectations forbids every lost write.
pub(super) fn forbids_loss(expectations: &[Expectation]) -> bool {
    expectations.iter().any(|it| {
        let limits_each_run =
            matches!(it.aggregation, Aggregation::EachRun | Aggregation::Max | Aggregation::Sum);
        it.subject.name() == "rpo.writes" && it.forbids_any() && limits_each_run
    })
}

/// The rules that apply to one run.
pub(super) struct Rules<'a> {
    pub promises: &'a Promises,
    pub model: Option<Level>,
    pub has_fenced_locks: bool,
    pub has_faults: bool,
    /// Whether a loss is forbidden, and the RPO does not fail the run for it already.
    pub fails_for_loss: bool,
}

impl Rules<'_> {
    pub fn forbid(&self, kind: Kind, on_replica: bool) -> bool {
        let is_below = |model: Option<Level>| model.is_some_and(|model| kind.leaves() < model);
        match kind {
            Kind::LostCommit => self.fails_for_loss,
            Kind::CorruptRead => true,
            Kind::TwoHolders if self.promises.demand.is_some() => true,
            // Each of two primaries can grant the lock, which only strict serializability rules out.
            Kind::TwoHolders => {
                self.has_fenced_locks && (!self.has_faults || self.model == Some(Level::StrictSerializable))
            }
            // The demand for the replicas is about all transactions together, so it also covers those on the way of the writes.
            _ if is_below(self.promises.demand_of_replicas) => true,
            Kind::AbortedRead => is_below(self.model),
            _ => !on_replica && is_below(self.model),
        }
    }
}
