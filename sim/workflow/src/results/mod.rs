//! Writes and reads the folder of results, baselines and known failures.

pub mod baseline;
pub mod conclude;
pub mod keep;
pub mod known_failures;
pub mod outputs;
pub mod store;
pub mod stored;
