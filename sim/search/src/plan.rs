//! Defines the plan of a run, and turns it into a scenario.
//!
//! A run begins with a *storm* of overlapping faults, during which the system need not serve. A calm time follows. The *finale* is
//! then one failure or switchover, which a recovered system must master. It reveals the damage that the storm has left unseen.

use crate::description::Occasion;
use crate::step::{Setting, Step, span};
use crate::variant::{Variant, checked};
use firedrill_engine::scenario::{Scenario, merge};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A failure outlasts the promised failover by this many milliseconds, so that a missing failover shows.
const MARGIN: u64 = 3_000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub seed: u64,
    pub settings: Vec<Setting>,
    pub storm: Vec<Step>,
    pub finale: Vec<Step>,
    /// Whether the system gets all the time that it has promised. Most runs wait less, and are repeated if that was too short.
    pub is_patient: bool,
    /// The servers that have exited by themselves. They are started again after the storm, as a supervisor would do it.
    pub restarted: Vec<String>,
}

impl Plan {
    pub fn storm_ends(&self) -> u64 {
        self.storm.iter().map(Step::end).max().unwrap_or(0)
    }

    pub fn occasion(&self) -> Option<Occasion> {
        let ([], [only]) = (&self.storm[..], &self.finale[..]) else { return None };
        Some(if only.is_command() { Occasion::Switchover } else { Occasion::Failure })
    }

    /// The time for which writes may stop in the finale, if these settings promise one.
    pub fn promised_gap(&self, variant: &Variant) -> Option<u64> {
        match &self.finale[..] {
            [] => None,
            [only] if only.is_command() => variant.switchover,
            [_] => variant.failover,
            _ => variant.interrupted_switchover,
        }
    }

    /// The time for which this run lets writes stop in the finale.
    pub fn allowed_gap(&self, variant: &Variant) -> Option<u64> {
        let usual = if self.is_patient { u64::MAX } else { 2 * variant.detection + variant.rejoins };
        Some(self.promised_gap(variant)?.min(usual))
    }

    pub fn scenario(&self, variant: &Variant, expect: &[&str]) -> Result<Scenario, String> {
        let calm = if self.is_patient { variant.recovery } else { variant.rejoins.min(variant.recovery) };
        let mut faults: Vec<Value> =
            self.storm.iter().map(|step| step.written(variant.first_fault)).collect();
        let mut end = variant.first_fault + self.storm_ends();
        if !self.restarted.is_empty() {
            end += variant.rejoins;
            faults.push(Step::new("crash", &self.restarted.join("+"), json!({})).written(end));
        }
        if let Some(gap) = self.allowed_gap(variant) {
            let origin = end + if faults.is_empty() { 0 } else { calm };
            for step in &self.finale {
                let step = Step { lasts: gap + MARGIN, ..step.clone() };
                faults.push(step.written(origin));
                end = origin + step.end();
            }
        }
        let mut scenario = variant.base.clone();
        if !expect.iter().any(|text| text.contains("linearizable")) {
            scenario["linearizability_budget"] = 0.into();
        }
        // Real programs let a fault begin a little late, and its end must not be cut off.
        let heal_at = end + 100;
        let own = json!({ "faults": faults, "heal_at": span(heal_at), "duration": span(heal_at + calm), "expect": expect, "seeds": self.seed.to_string() });
        merge(&mut scenario, &own);
        checked(&scenario)
    }
}
