//! Writes campaigns and runs in each output format. `human` and `screen` are the two layouts of `terminal`, and `svg`
//! draws the charts that the pages embed.

#[cfg(feature = "cli")]
pub mod annotations;
pub mod hgrm;
pub mod html;
pub mod human;
pub mod json;
pub mod junit;
pub mod markdown;
pub mod screen;
pub mod svg;
mod terminal;
#[cfg(feature = "cli")]
pub mod trace;
pub mod watch;
