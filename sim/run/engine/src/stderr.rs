//! Writes to stderr and ignores errors. The standard macros panic if stderr is closed, which would end the
//! program and its campaign. A library such as anstream is not enough, because it passes escape sequences on to a
//! terminal, and commands on to a CI service.

use firedrill_files::secrets::mask;
use firedrill_reports::text::{Style, harmless};
use std::io::Write;

/// Writes lines that have no secret, and in which no text from a user's file acts on the terminal or a CI service.
pub fn write_line(words: std::fmt::Arguments<'_>) {
    let _ = writeln!(std::io::stderr(), "{}", harmless(&mask(&words.to_string()), Style::Plain));
}

/// Writes a text that may control the terminal, without its secrets.
pub fn write(words: std::fmt::Arguments<'_>) {
    let _ = write!(std::io::stderr(), "{}", mask(&words.to_string()));
}

/// Like the standard macro, but through [`write_line`].
#[macro_export]
macro_rules! eprintln {
    ($($words:tt)*) => {{
        $crate::stderr::write_line(format_args!($($words)*));
    }};
}

/// Like the standard macro, but through [`write()`].
#[macro_export]
macro_rules! eprint {
    ($($words:tt)*) => {{
        $crate::stderr::write(format_args!($($words)*));
    }};
}
