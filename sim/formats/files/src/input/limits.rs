//! The limits on input. Each is far above real files, and keeps the time and memory of a refusal small.

use super::Place;
use crate::input::error::Error;

/// The size of one file. The largest rendered chart that we have seen has 130 kB.
pub const FILE_BYTES: usize = 8 << 20;
/// The text of all files, together with everything that aliases, variables and scripts make of it.
pub const TEXT_BYTES: usize = 32 << 20;
/// The number of times that a file is read. A file that includes itself reaches this limit or [`DEPTH`].
pub const FILES: usize = 2_000;
/// The number of keys, options and variables in all files, with each alias expanded.
pub const ENTRIES: usize = 200_000;
/// The number of punctuation marks in one YAML or JSON file.
pub const YAML_MARKS: usize = 400_000;
/// The nesting of YAML, variables, shell commands and included files.
pub const DEPTH: usize = 64;
/// The steps of Chaos Mesh workflows.
pub const WORKFLOW_STEPS: usize = 200_000;
/// The number of containers or pods of one service. Scenarios have a lower limit of their own.
pub const REPLICAS: u32 = 1_000;

/// Returns the error for input that exceeds a limit, such as "64 levels of nesting".
pub fn exceeded(place: &Place, limit: &str) -> Error {
    let help = "give only the part that describes the deployment, and check for aliases, variables or files that include themselves";
    place.error(&format!("this exceeds the limit of {limit}"), help)
}

/// Fails if something is nested too deeply.
pub fn check_depth(depth: usize, place: &Place) -> Result<(), Error> {
    if depth > DEPTH { Err(exceeded(place, &format!("{DEPTH} levels of nesting"))) } else { Ok(()) }
}
