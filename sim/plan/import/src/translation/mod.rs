//! Translates configuration files, Compose files and charts into the settings of our models, or into a description of Patroni.
//!
//! This part is frozen: correct it, and let it refuse what it does not know, but do not extend it. Deployments that run as they are do
//! not need it.
//!
//! - `formats` and `redis` parse shell scripts and the servers' own configuration.
//! - `sources` reads each kind of file. Compose files and manifests go through `containers`, which imitates their start scripts.
//! - `deployment` is the result, and `draft` hands it over to the catalogue of drills.

mod containers;
mod deployment;
mod draft;
pub(crate) mod formats;
pub(crate) mod input;
pub(crate) mod redis;

pub(crate) mod sources;
#[cfg(test)]
mod tests;
