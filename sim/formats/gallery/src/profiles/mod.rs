//! Reads what Firedrill knows about each server. All of it is data, in one folder for each server.
//!
//! A server is added without code: write `scenarios/<name>/product.yaml`, or `scenarios/recognised/<name>/product.yaml` for one that
//! has no deployment in the gallery. A user puts the same file into `firedrill-servers/<name>` beside the deployment. Such a folder is
//! the server's profile.
//!
//! A folder's `product.yaml` applies wherever the server runs, and becomes a [`Product`]. The [`Catalog`] has those of the gallery, and
//! those beside a user's deployment. The folder's other files are optional: `deployment.json` describes one deployment of the server.
//! The section `deployment` of the profile fits the drills to it, and is a part of the [`DescribedServer`].
//!
//! To add a field, give it to `Product`, read it in `read.rs`, and describe it in `sim/src/cli/commands/manual/product.yaml`.
//!
//! This crate is a part of Firedrill, and has no stable interface of its own.

mod access;
mod catalog;
mod described;
mod dialect;
#[cfg(feature = "servers")]
pub mod edit;
// The compiler makes no machine code for the unused parts of a private module.
#[cfg(not(feature = "servers"))]
#[allow(unused)]
mod edit;
#[cfg_attr(not(feature = "servers"), path = "no_expressions.rs")]
mod expressions;
mod fields;
pub mod formula;
mod product;
mod read;
#[cfg(feature = "servers")]
pub mod rollout;
mod running;
mod situation;
mod syntax;
#[cfg(test)]
mod tests;
mod timing;

pub use catalog::{Catalog, OWN_FOLDERS};
pub use described::{DeploymentSection, DescribedServer, described_servers};
pub use fields::HELP;
pub use product::Witness;
pub use product::{
    Files, KnownFix, Library, Logins, Part, Product, Protocol, Purpose, Release, Sign, Standby,
};
pub use timing::Timing;
pub use {access::Access, dialect::Dialect, product::Job, product::Rollout};
pub use {running::OptionValues, running::Running, situation::Situation, syntax::Syntax};
