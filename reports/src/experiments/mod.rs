//! Reports the results of the commands that vary a scenario: `compare`, `sweep`, `hunt`, `shrink` and `why`.
//! Each result can be written as text, JSON and HTML.

pub mod compare;
#[cfg(feature = "cli")]
pub mod confirmation;
#[cfg(feature = "cli")]
pub mod hunt;
#[cfg(feature = "cli")]
pub mod shrink;
#[cfg(feature = "cli")]
pub mod sweep;
#[cfg(feature = "cli")]
pub mod why;
