//! Recognises secrets, and masks them in texts.
//!
//! A secret is a password, which [`is_secret_name`] recognises by its name and [`places`] by its position, or a long value
//! from a private source such as `.env`. A program can print a secret anywhere, so [`Passwords`] remembers the values, and
//! masks them wherever they appear and however they are encoded.
//!
//! Text is masked twice. [`run`] masks what a run quotes from its programs, with all secrets of that run. [`mask`] then masks
//! each finished file and each printed line, with those secrets of the process that no file format can contain by chance.

mod commands;
mod escapes;
mod excerpts;
pub mod fields;
mod forms;
mod matcher;
mod names;
mod passwords;
mod places;
mod private;
mod process;
pub mod run;
mod values;

pub use commands::without_passwords;
pub use excerpts::{excerpt_of, line_without_passwords, message_without_passwords};
pub use names::is_secret_name;
pub use passwords::{CUT, Passwords};
pub use places::{places, places_in_setting};
pub use private::is_long;
pub use process::{is_private_file, keep_public, known, mask, remember, remember_private_file};
pub use values::{is_distinctive, is_password};

/// The text that output shows in the place of a password.
pub const MASK: &str = "***";
