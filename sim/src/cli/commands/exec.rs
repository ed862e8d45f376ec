//! Implements `firedrill exec`, which runs one command on one simulated machine.

use firedrill_reports::text::printable;
use firedrill_simulator::activity;
use firedrill_systems::backends::images::LoneContainer;
use firedrill_systems::backends::installation;
use firedrill_workflow::console::{signals, trouble};
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::backend as real;
use firedrill_workflow::inputs::images::ImageArgs;
use std::io::{ErrorKind, Write};

/// Arguments of `exec`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, mut_arg("pull", |pull| pull.requires("image")))]
pub(crate) struct Args {
    /// The seed, which decides random numbers and the order of threads.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Run in a container of this image. As with `docker run`, COMMAND is optional and follows the image's entry point.
    #[arg(long, value_name = "NAME")]
    image: Option<String>,
    #[command(flatten)]
    sources: ImageArgs,
    /// Replace the image's entry point. An empty string removes it.
    #[arg(long, requires = "image", value_name = "PROGRAM")]
    entrypoint: Option<String>,
    /// Set a variable in the container. Can be repeated.
    #[arg(short, long, requires = "image", value_name = "NAME=VALUE", value_parser = variable)]
    env: Vec<(String, String)>,
    /// Replace the image's user, by name or number.
    #[arg(short, long, requires = "image", value_name = "USER[:GROUP]")]
    user: Option<String>,
    /// The program and its arguments. It has an empty input, a disk of its own, and no network but its own machine.
    #[arg(required_unless_present = "image", trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<String>,
}

const EXAMPLES: &str = "Examples:
  firedrill exec -- sh -c 'date; sleep 3600; date'
  firedrill exec --seed 2 -- python3 -c 'import random; print(random.random())'
  firedrill exec --image redis:7 -- redis-server --version
Exit codes: that of the command, or 128 plus the number of the signal that ended it; 125 it cannot be simulated, or its
  image is not available; 127 there is no such program; 74 this machine has a problem.";

/// The codes with which `env` and `timeout` report their own failures.
const NOT_SIMULATED: u8 = 125;
const NOT_FOUND: u8 = 127;

fn variable(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) =
        text.split_once('=').filter(|(name, _)| !name.is_empty()).ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

impl Args {
    fn run(&self, output: &mut dyn FnMut(bool, &[u8])) -> std::io::Result<u8> {
        let Some(image) = &self.image else {
            return installation::run_alone(&self.command[0], &self.command[1..], self.seed, output);
        };
        self.sources.apply();
        let container = LoneContainer {
            image: image.clone(),
            entrypoint: self.entrypoint.clone(),
            command: self.command.clone(),
            environment: self.env.clone(),
            user: self.user.clone(),
        };
        container.run(self.seed, output)
    }
}

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    let program = args
        .entrypoint
        .as_ref()
        .or(args.command.first())
        .or(args.image.as_ref())
        .expect("the parser requires one of them");
    if args.image.is_none() && args.sources.has_paths_from_command_line() {
        return Err(Failure::Usage(
            "--images only says where images are\n  help: choose one with --image NAME".to_owned(),
        ));
    }
    signals::take();
    real::check_host()?;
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
    let ended = activity::unless_stopped(|| args.run(&mut output));
    match (unwritten, ended) {
        (Some(error), _) => Err(Failure::Io(error)),
        _ if trouble::is_heard() => Ok(Exit::Io),
        (None, None) => Ok(Exit::Interrupted),
        (None, Some(Ok(code))) => Ok(Exit::Verdict(code)),
        (None, Some(Err(error))) => {
            eprintln!("error: cannot simulate `{}`: {error}", printable(program));
            Ok(Exit::Verdict(if error.kind() == ErrorKind::NotFound { NOT_FOUND } else { NOT_SIMULATED }))
        }
    }
}
