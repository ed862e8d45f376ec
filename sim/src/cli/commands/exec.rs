//! Implements `firedrill exec`, which runs one command on one simulated machine.

use crate::backends::{activity, installation};
use crate::cli::support::signals;
use crate::cli::{Exit, Failure};
use firedrill_reports::text::printable;
use std::io::{ErrorKind, Write};

/// Arguments of `exec`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// The seed, which decides random numbers and the order of threads.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// The program and its arguments. It has an empty input, a disk of its own, and no network but its own machine.
    #[arg(required = true, trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<String>,
}

const EXAMPLES: &str = "Examples:
  firedrill exec -- sh -c 'date; sleep 3600; date'
  firedrill exec --seed 2 -- python3 -c 'import random; print(random.random())'
Exit codes: that of the command, or 128 plus the number of the signal that ended it; 125 it cannot be simulated; 127 there is no
  such program.";

/// The codes with which `env` and `timeout` report their own failures.
const NOT_SIMULATED: u8 = 125;
const NOT_FOUND: u8 = 127;

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    let (program, arguments) = args.command.split_first().expect("the parser requires a command");
    signals::take();
    let mut unwritten = None;
    // The output is data for a pipe or a file, so it is passed on byte for byte.
    let mut output = |is_error: bool, bytes: &[u8]| {
        if is_error {
            let _ = std::io::stderr().write_all(bytes);
        } else if let Err(error) = std::io::stdout().write_all(bytes).and_then(|()| std::io::stdout().flush())
        {
            // A command such as `yes` ends only when its output is closed.
            unwritten = Some(error);
            activity::stop_all();
        }
    };
    let run = || {
        installation::check_host().map_err(std::io::Error::other)?;
        installation::run_alone(program, arguments, args.seed, &mut output)
    };
    let ended = activity::unless_stopped(run);
    match (unwritten, ended) {
        (Some(error), _) => Err(Failure::Io(error)),
        (None, None) => Ok(Exit::Interrupted),
        (None, Some(Ok(code))) => Ok(Exit::Verdict(code)),
        (None, Some(Err(error))) => {
            eprintln!("error: cannot simulate `{}`: {error}", printable(program));
            Ok(Exit::Verdict(if error.kind() == ErrorKind::NotFound { NOT_FOUND } else { NOT_SIMULATED }))
        }
    }
}
