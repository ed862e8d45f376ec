//! Writes to stderr and ignores errors. The standard macros panic if stderr is closed, which would end the
//! program and its campaign. A library such as anstream is not enough, because it passes escape sequences on to a
//! terminal, and commands on to a CI service.

use firedrill_reports::text::{Style, harmless};
use std::io::Write;

/// Writes lines in which no text from a user's file acts on the terminal or a CI service.
pub fn write_line(words: std::fmt::Arguments<'_>) {
    let _ = writeln!(std::io::stderr(), "{}", harmless(&words.to_string(), Style::Plain));
}

/// Like the standard macro, but through [`write_line`].
#[doc(hidden)]
#[macro_export]
macro_rules! eprintln {
    ($($words:tt)*) => {{
        $crate::stderr::write_line(format_args!($($words)*));
    }};
}

/// Writes the text unchanged, without an end of line, and ignores errors.
#[doc(hidden)]
#[macro_export]
macro_rules! eprint {
    ($($words:tt)*) => {{
        use std::io::Write as _;
        let _ = write!(std::io::stderr(), $($words)*);
    }};
}
