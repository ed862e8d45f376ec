//! Defines the ways in which scenarios differ from the deployment that they were generated from.
//!
//! `firedrill new` writes them into the deployment's file, beside the system. They change no run, so they are no part
//! of a [`crate::scenario::Scenario`] or of its digest. They stay in the text of the loaded scenario, from which a
//! campaign stores them and a report takes them.

use serde::{Deserialize, Serialize};

/// The key in the deployment's file.
pub const RESERVATIONS: &str = "reservations";

/// What a reader must know before applying the results to the real deployment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Reservations {
    /// The parts that no drill tests and that the user has not excluded, each with the way to test or exclude it. With any of
    /// them, a test run is at best inconclusive.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<String>,
    /// The risks in the configuration, and the parts that others stand in for.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// What the configuration files do not say, and what was replaced.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub assumed: Vec<String>,
    /// The parts of the deployment that are not simulated. Unlike `not_simulated`, they keep no scenario from passing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// A sentence for each drill that the user or a server's folder has left out or changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waived: Vec<String>,
    /// The titles of the failures that can strike the deployment, although it gets no drill for them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_drill: Vec<String>,
    /// The risks that the user has accepted, by the names of their scenarios.
    #[serde(skip_serializing_if = "crate::scenario::risks::Risks::is_empty")]
    pub accepted: crate::scenario::risks::Risks,
    /// The accepted risks that name a cause, by the names of their entries. They apply to every scenario.
    #[serde(skip_serializing_if = "crate::scenario::risks::Risks::is_empty")]
    pub accepted_causes: crate::scenario::risks::Risks,
}
