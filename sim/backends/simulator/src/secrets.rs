//! Hides passwords in text that is shown to users, such as operators' commands and lines of scenarios.

pub use firedrill_secrets::{line_without_passwords, message_without_passwords, without_passwords};
