//! Defines damage.

use serde::{Deserialize, Serialize};

/// Something that is worse after the recovery than before the fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Damage {}
