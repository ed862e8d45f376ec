//! Prints all output of commands except the reports of campaigns.
//!
//! The macros here replace the standard `print!` and `println!` in all commands, so that text from a user's file cannot
//! control the terminal or a CI service, and so that no secret is printed.

use crate::console::terminal;
use crate::exit::{Exit, Failure};
use firedrill_files::secrets::mask;
use firedrill_reports::text::harmless;
use std::io::{self, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

#[macro_export]
macro_rules! print {
    ($($words:tt)*) => { $crate::console::stdout::text(&format!($($words)*)) };
}

#[macro_export]
macro_rules! println {
    () => { $crate::print!("\n") };
    ($($words:tt)*) => { $crate::console::stdout::text(&(format!($($words)*) + "\n")) };
}

/// Whether the command goes on when it cannot print.
static HAS_FILES_TO_WRITE: AtomicBool = AtomicBool::new(false);

/// The first error that was put off for that reason.
static ERROR: Mutex<Option<io::Error>> = Mutex::new(None);

/// Prints text for people.
pub fn text(text: &str) {
    data(&harmless(&mask(text), terminal::style()));
}

/// Prints a document for programs, such as JSON, without its secrets. Its format escapes what needs it.
pub fn data(text: &str) {
    let Err(error) = io::stdout().write_all(mask(text).as_bytes()) else { return };
    if !HAS_FILES_TO_WRITE.load(Ordering::Relaxed) {
        // The command has nothing left to do but to print. A reader that has gone, as after `| head`, is no error.
        let failure = Failure::Io(error);
        if failure.exit() != Exit::NoReader {
            eprintln!("error: {failure}");
        }
        std::process::exit(i32::from(failure.exit().code()));
    }
    if let Ok(mut first) = ERROR.lock() {
        first.get_or_insert(error);
    }
}

/// Returns the standard output for a report. It masks the secrets in each line.
pub fn masked() -> impl Write {
    Masked { unfinished: Vec::new() }
}

struct Masked {
    /// The beginning of a line, which may end in the middle of a secret.
    unfinished: Vec<u8>,
}

impl Masked {
    fn print(&mut self, length: usize) -> io::Result<()> {
        let lines = Vec::from_iter(self.unfinished.drain(..length));
        io::stdout().write_all(mask(&String::from_utf8_lossy(&lines)).as_bytes())
    }
}

impl Write for Masked {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let earlier = self.unfinished.len();
        self.unfinished.extend(bytes);
        if let Some(at) = bytes.iter().rposition(|byte| *byte == b'\n') {
            self.print(earlier + at + 1)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.print(self.unfinished.len())?;
        io::stdout().flush()
    }
}

impl Drop for Masked {
    fn drop(&mut self) {
        // Reports end with a line feed, so their errors have been returned already.
        let _ = self.flush();
    }
}

/// Lets the command finish and write its files even if the reader of its output has gone, as after `| head`.
pub fn outlive_the_reader() {
    HAS_FILES_TO_WRITE.store(true, Ordering::Relaxed);
}

/// The error that [`outlive_the_reader`] put off, if there was one.
pub fn postponed_error() -> Option<io::Error> {
    ERROR.lock().ok()?.take()
}
