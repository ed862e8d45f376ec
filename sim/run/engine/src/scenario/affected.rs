//! Describes which real software has a known bug.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Software that has a known bug, and where in its source the bug is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Affected {
    /// The name of the software, such as `Redis`.
    pub software: String,
    /// The versions that have the bug, such as `2.8.0 to 6.0.8`, or `2.8.0 and later` if it is not fixed.
    pub versions: String,
    /// The source file and function that contain the bug, such as `sentinel.c: sentinelSelectSlave`.
    pub function: String,
}

impl fmt::Display for Affected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ({})", self.software, self.versions, self.function)
    }
}
