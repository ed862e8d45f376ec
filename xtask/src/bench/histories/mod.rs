//! Times the checkers on generated and recorded histories, and verifies their verdicts.

mod baseline;
#[path = "../../../../checkers/tests/generated/mod.rs"]
mod generated;
pub(super) mod memory;
mod table;

use generated::{PORCUPINE, generate, proof, stores, strings};
pub(super) use table::{Extent, run};
