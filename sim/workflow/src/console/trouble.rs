//! Ends a command when the host has trouble, such as a full temporary folder. As after Ctrl-C, the finished runs are kept.

use crate::console::signals;
use crate::exit::Exit;
use firedrill_binary::host::{self, Trouble};
use firedrill_reports::text::printable;
use std::sync::OnceLock;

static FIRST: OnceLock<Trouble> = OnceLock::new();

pub fn listen() {
    host::listen(hear);
    let usual = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        // The standard library panics if the host refuses a thread, and only its message says so.
        if panic.payload().downcast_ref::<String>().is_some_and(|it| it.starts_with("failed to spawn thread"))
        {
            hear(&Trouble::too_few_processes());
        } else if !is_heard() {
            usual(panic);
        }
    }));
}

fn hear(trouble: &Trouble) {
    // A CI service that ends a job may kill the simulated processes too.
    if signals::heard().is_none() && FIRST.set(trouble.clone()).is_ok() {
        signals::stop_for_trouble();
    }
}

pub fn is_heard() -> bool {
    FIRST.get().is_some()
}

/// Returns the trouble as a note for the reports.
pub fn note() -> Option<String> {
    FIRST.get().map(|it| format!("a problem of this machine has stopped the runs: {}", it.cause))
}

/// Prints the trouble, if there was one. Any other error of the command is only its consequence.
pub fn conclude() -> Option<Exit> {
    let Trouble { cause, cure, .. } = FIRST.get()?;
    eprintln!("error: {}\n  help: {}", printable(cause), printable(cure));
    eprintln!("  note: the cause is this machine, which `firedrill doctor` checks, and not what you test");
    Some(Exit::Io)
}
