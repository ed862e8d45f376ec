//! Tells the user what happens while a command works, and hears their signals.

#[macro_use]
pub mod stdout;

pub mod details;
pub mod format;
pub mod last_line;
pub mod log;
pub mod progress;
pub mod signals;
pub mod terminal;
pub mod trouble;
