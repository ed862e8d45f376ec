//! Decides the bursts of contention that a drill adds to its load.

use super::{Fit, Load};
use crate::drills::platform::Reason;
use crate::drills::profile::Workload;
use crate::scenario::{Bursts, merge};
use firedrill_files::input::Error;
use serde_json::{Value, json};

/// The size of the one burst of the drill `contention`, whose transactions the profile counts.
const LONG_BURST_OPERATIONS: u32 = 400;
const LONG_BURST_CLIENTS: u16 = 6;

/// Applies a user's patch to a drill. A patch that does not name the bursts keeps them, as far as its workload can have them.
pub(super) fn merge_with_bursts(scenario: &mut Value, patch: &Value) {
    let of_kind = |scenario: &Value, kind: &str| scenario["workload"][kind].get("bursts").cloned();
    let before = of_kind(scenario, "append").or(of_kind(scenario, "register"));
    merge(scenario, patch);
    for kind in ["append", "register"] {
        if let Some(bursts) = &before
            && of_kind(patch, kind).is_none()
            && let Some(load) = scenario["workload"].get_mut(kind).and_then(Value::as_object_mut)
        {
            let mut bursts = bursts.clone();
            if load.contains_key("pause") {
                bursts["operations"] = json!(0);
            }
            load.insert("bursts".to_owned(), bursts);
        }
    }
}

impl Fit<'_> {
    /// Fails if the user demands a model, but does without the drill that must show it.
    pub fn check_demands(&self, has_contention: impl Fn() -> bool) -> Result<(), Error> {
        let consistency = &self.profile.consistency;
        if consistency.demand.or(consistency.demand_of_replicas).is_none() {
            return Ok(());
        }
        let (why, help) = match self.can_contend() {
            Err(why) => (why, "remove the demand, or test the database itself"),
            Ok(()) if consistency.transactions == 0 => {
                ("`transactions` is 0", "allow some, or remove the demand")
            }
            Ok(()) if !has_contention() => {
                ("the drill `contention` is left out", "keep it, or remove the demand")
            }
            Ok(()) => return Ok(()),
        };
        Err(Error::BadInput(format!(
            "the demand of `consistency` cannot be tested, because {why}\n  help: {help}"
        )))
    }

    /// Returns the reason why the clients cannot contend for keys, if there is one.
    pub fn can_contend(&self) -> Result<(), Reason> {
        if self.profile.workload == Workload::Queue {
            Err("a queue is read only once")
        } else if !self.topology.compares_copies() {
            Err("the drills test the application, and not its database")
        } else {
            Ok(())
        }
    }

    pub(super) fn bursts(&self, kind: Load) -> Bursts {
        let consistency = &self.profile.consistency;
        let mut bursts = Bursts::default();
        bursts.transactions = bursts.transactions.min(consistency.transactions);
        if let Load::Contended = kind {
            bursts.operations = LONG_BURST_OPERATIONS;
            bursts.transactions = consistency.transactions;
            bursts.transaction_clients = LONG_BURST_CLIENTS;
            bursts.stalls = true;
        }
        bursts.demand = consistency.demand;
        bursts.demand_of_replicas = consistency.demand_of_replicas;
        // A demand keeps the transactions, so that the run says why it could not be checked.
        if self.topology.has_built_in_client || bursts.demand.or(bursts.demand_of_replicas).is_some() {
            bursts.promises = consistency.promises.clone();
        } else {
            bursts.transactions = 0;
        }
        bursts
    }
}
