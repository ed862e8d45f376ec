//! Writes the standard drills of a deployment into a folder.
//!
//! 1. A [`Draft`] holds what is known about the deployment. [`compose`] and [`kubernetes`] draft one by starting the containers
//!    once, and a [`Server`] by reading its folder. The translation in `firedrill-import` drafts one for a [`Model`].
//! 2. `catalog` lists the drills. Each asks the deployment's `platform` for its faults, `fit` gives it the times of the draft's
//!    [`Profile`], and [`expect`] the user's objectives.
//! 3. `folder` writes or updates the files, and a [`Report`] says what happened.
//!
//! `steps` calls these in their order.

mod catalog;
mod caveats;
mod changes;
pub mod compose;
mod containers;
mod description;
mod draft;
pub mod expect;
mod experiment;
mod fault;
mod fit;
mod folder;
pub mod kubernetes;
mod limits;
mod model;
mod objectives;
mod platform;
mod profile;
mod quorum;
mod read_profile;
mod report;
mod request;
mod servers;
pub mod settings;
mod size;
mod sources;
pub mod standard;
mod steady_state;
mod steps;
mod upgrade;

pub use catalog::{SAMPLE_DRILL, failure_rank, is_short_race, manual_page, title_of};
pub use containers::check_hints;
pub use draft::Draft;
pub use experiment::Experiment;
pub use fit::model_on_programs;
pub use folder::{COPIES, Files, open_folder};
pub use model::{Model, ModelFacts, ModelKind, NodeConfig};
pub use platform::kubernetes::DELETE;
pub use profile::Profile;
pub use quorum::tolerates_no_loss;
pub use read_profile::InvalidProfile;
pub use report::{Report, entry_for};
pub use request::Request;
pub use servers::Server;
pub use sources::{check_sources, may_be_outdated};

use firedrill_files::input::{Error, Ledger};

use folder::record::Record;

/// Drafts the deployment that the files of a request describe, and accounts for their parts in the ledger.
pub type Reader = fn(&Ledger, &Request) -> Result<Draft, Error>;

/// Writes the drills of a request. No password of the input is in the report, the error or the files.
///
/// # Errors
/// An input is missing or invalid, or the folder cannot be written. The folder is then unchanged.
pub fn write(request: &Request, read: Reader) -> Result<Report, Error> {
    folder::must_be_usable(request)?;
    let ledger = Ledger::default();
    match steps::write_drills(&ledger, request, read) {
        Ok(report) => Ok(report.without_secrets(ledger.secrets())),
        Err(error) => Err(error.cleaned(|message| ledger.secrets().hide(message))),
    }
}

/// Returns the detection time of the deployment, if a command has written this folder for its own run.
pub fn detection_of_run(folder: &std::path::Path) -> Option<u64> {
    Record::read(folder).ok()??.detection_of_run_ms
}
