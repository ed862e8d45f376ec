//! Finds container images, and unpacks their layers into a cache.
//!
//! This crate is a part of `firedrill-engine` and has no stable interface of its own.

mod bundle;
mod cache;
mod catalog;
mod config;
mod digest;
mod error;
mod image;
mod layer;
mod limits;
mod reference;
mod search;
mod store;
mod streams;
#[cfg(test)]
mod tests;
mod tools;
mod tree;

pub use cache::{Cache, CachedImage};
pub use error::Error;
pub use image::{Config, Entry, HealthCheck, Image, Kind};
pub use store::Store;

/// The host's architecture as images name it. Programs run on the real CPU, so images for another one cannot run.
pub const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

/// Is called many times a second during slow work, with a text such as `unpacking redis:7, layer 1 of 3, 40 %`. It may
/// unwind to cancel the work.
pub type Progress = fn(&str);
