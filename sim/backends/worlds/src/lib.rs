//! Compiles the worlds of [`firedrill_simulator`] for each of our models, and re-exports that crate. The two are apart so that
//! real programs, which need the simulator, do not depend on the models.

pub mod compiled;

pub use firedrill_simulator::{kernel, own, secrets, shared, tcp, trace, turmoil, view, world};

pub use shared::{certificates, children, load};
