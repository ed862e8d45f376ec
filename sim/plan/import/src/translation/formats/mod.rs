//! Parsers for the general formats in which deployments are written.

pub(crate) mod shell;

pub(crate) use firedrill_input::{dotenv, interpolation, yaml};
