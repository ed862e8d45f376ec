//! Holds what several commands share: selecting scenarios, storing and printing results, progress and signals.

#[macro_use]
pub(super) mod stdout;

pub(super) mod accept;
pub(super) mod advise;
pub(super) mod baseline;
pub(super) mod budget;
pub(super) mod changes;
pub(super) mod compose;
pub(super) mod conclude;
pub(super) mod confirm;
pub(super) mod cover;
pub(super) mod cross_check;
pub(super) mod details;
pub(super) mod drills_folder;
pub(super) mod exit;
pub(super) mod failing_run;
pub(super) mod fit_to_programs;
pub(super) mod format;
pub(super) mod images;
pub(super) mod keep;
pub(super) mod known_failures;
pub(super) mod last_line;
pub(super) mod log;
pub(super) mod outputs;
pub(super) mod page;
pub(super) mod progress;
pub(super) mod project;
pub(super) mod real;
pub(crate) mod risk_terms;
pub(super) mod seed_choice;
pub(super) mod seeds;
pub(super) mod select;
pub(super) mod signals;
pub(super) mod stopped;
pub(super) mod store;
pub(super) mod terminal;
pub(crate) mod trouble;
