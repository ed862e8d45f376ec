//! Recognises passwords, and masks them in texts.
//!
//! [`is_secret_name`] is the rule for names, and [`places`] finds the passwords in a text by their position. A program can
//! print a password anywhere, so [`Passwords`] remembers the values that these two have shown, and masks them wherever they
//! appear. [`run`] holds the passwords of the run that a thread is making.

mod commands;
mod excerpts;
mod matcher;
mod names;
mod passwords;
mod places;
pub mod run;
mod values;

pub use commands::without_passwords;
pub use excerpts::{excerpt_of, line_without_passwords, message_without_passwords};
pub use names::is_secret_name;
pub use passwords::{CUT, Passwords};
pub use places::{places, places_in_setting};
pub use values::{is_distinctive, is_password};

/// The text that output shows in the place of a password.
pub const MASK: &str = "***";
