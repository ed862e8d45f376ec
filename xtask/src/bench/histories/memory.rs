//! Measures the memory needed to read and check a file. The measurement uses a fresh process, because an
//! allocator reuses memory that earlier work has freed, which would hide the growth.

use firedrill_checkers::import;
use firedrill_checkers::linear::{self, Options, Overall};
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::Path;
use std::process::Command;

/// Reads and checks a file, and prints its number of operations and by how many bytes the process grew at most. It prints nothing
/// where the system does not report memory as Linux does.
///
/// # Errors
/// The file is no linearizable history, or `out` failed.
pub fn print(path: &Path, out: &mut dyn Write) -> io::Result<()> {
    let before = status("VmRSS:");
    let history = import::open(path, &import::Options::default()).map_err(io::Error::other)?;
    if linear::check_imported(&history, &Options::default()).verdict != Overall::Holds {
        return Err(io::Error::other("the history is not linearizable"));
    }
    match before.zip(status("VmHWM:")) {
        Some((before, peak)) => writeln!(out, "{} {}", history.operations, peak - before),
        None => Ok(()),
    }
}

/// What [`print`] prints for a file when `command` calls it. `None`: there is no command, or it printed nothing.
pub(super) fn in_fresh_process(command: &[OsString], path: &Path) -> io::Result<Option<(f64, f64)>> {
    let Some((program, arguments)) = command.split_first() else { return Ok(None) };
    let output = Command::new(program).args(arguments).arg(path).output()?;
    if !output.status.success() {
        return Err(io::Error::other(String::from_utf8_lossy(&output.stderr).into_owned()));
    }
    let printed = String::from_utf8_lossy(&output.stdout);
    Ok(printed
        .trim()
        .split_once(' ')
        .and_then(|(operations, bytes)| operations.parse().ok().zip(bytes.parse().ok())))
}

/// The most bytes that this process has held so far, where the system reports that as Linux does.
pub(super) fn peak() -> Option<f64> {
    status("VmHWM:")
}

/// A size of this process in bytes.
fn status(field: &str) -> Option<f64> {
    let text = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = text.lines().find(|line| line.starts_with(field))?;
    line.split_whitespace().nth(1)?.parse::<f64>().ok().map(|kib| kib * 1024.0)
}
