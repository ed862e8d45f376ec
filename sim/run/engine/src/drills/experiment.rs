//! Holds one of the user's experiments of Chaos Mesh.

use crate::scenario::NOT_SIMULATED;
use serde_json::{Value, json};

/// An experiment, a schedule or a workflow of Chaos Mesh, in the words of a scenario.
#[derive(Debug, Default)]
pub struct Experiment {
    /// The name of its scenario.
    pub name: String,
    pub story: String,
    pub faults: Vec<Value>,
    /// From the first fault to the end of the last one, in ms.
    pub lasts_ms: u64,
    /// The effects of the experiment that its faults lack.
    pub not_simulated: Vec<String>,
}

impl Experiment {
    /// Gives a scenario of this experiment its name and its omissions, and returns it with the name of its file.
    pub fn file(&self, mut scenario: Value, prefix: &str) -> (String, Value) {
        scenario["name"] = json!(format!("{prefix}{}", self.name));
        if !self.not_simulated.is_empty() {
            scenario[NOT_SIMULATED] = json!(self.not_simulated);
        }
        (format!("{}.json", self.name), scenario)
    }
}
