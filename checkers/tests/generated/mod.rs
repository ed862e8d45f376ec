//! Generates histories whose verdicts are known, and checks small ones by brute force. The unit tests and the benchmark include it too.
#![allow(dead_code, reason = "each of them uses only a part")]

pub mod generate;
pub mod proof;
pub mod rng;
pub mod stores;
pub mod strings;

/// The environment variable that names a folder with the `jepsen` and `kv` logs of Porcupine's repository.
pub const PORCUPINE: &str = "FIREDRILL_PORCUPINE";
