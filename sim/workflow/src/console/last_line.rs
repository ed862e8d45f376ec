//! Holds back the line with a campaign's verdict until the exit code of the command is certain.

use crate::console::terminal;
use crate::exit::{Exit, Failure};
use firedrill_reports::screen::LastLine;
use std::io::Write;
use std::sync::{Mutex, PoisonError};

static PENDING: Mutex<Option<LastLine>> = Mutex::new(None);

pub fn hold_back(line: LastLine) {
    *PENDING.lock().unwrap_or_else(PoisonError::into_inner) = Some(line);
}

/// Prints the line that was held back, if there is one, with the code of `exit`. Returns the command's exit, which
/// changes only if the line cannot be printed after an otherwise complete command.
pub fn print(exit: Exit) -> Exit {
    let Some(line) = PENDING.lock().unwrap_or_else(PoisonError::into_inner).take() else { return exit };
    match writeln!(crate::console::stdout::masked(), "{}", line.with_exit(exit.code(), terminal::style())) {
        Err(error) if matches!(exit, Exit::Holds | Exit::Verdict(_)) => {
            let failure = Failure::Io(error);
            if failure.exit() != Exit::NoReader {
                eprintln!("error: {failure}");
            }
            failure.exit()
        }
        _ => exit,
    }
}
