//! Implements `firedrill schema`, which prints a JSON schema for editors.

use firedrill_workflow::exit::Exit;

/// Arguments of `schema`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Print the schema of firedrill.yaml instead.
    #[arg(long)]
    settings: bool,
}

pub(crate) fn main(args: &Args) -> Exit {
    print!(
        "{}",
        if args.settings {
            firedrill_import::settings_schema()
        } else {
            firedrill_engine::scenario::schema()
        }
    );
    Exit::Holds
}
