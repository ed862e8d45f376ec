//! Defines the reasons for which the programs of a description cannot be prepared.

use super::Mistake;
use crate::error::ProgramError;
use firedrill_binary::LoneFailure;

/// The servers or the clients of a description cannot be prepared on this machine.
#[derive(Debug, thiserror::Error)]
pub enum SetUpError {
    #[error(transparent)]
    Description(#[from] Mistake),
    /// The settings of a client are invalid. They lie at `place` in a system that has no description.
    #[error("{place}: {mistake}")]
    ClientSettings { place: String, mistake: Mistake },
    #[error(transparent)]
    Program(#[from] ProgramError),
    #[error("`version_command` {0}")]
    VersionCommand(LoneFailure),
    #[error("the upgrade to {path} is not possible: {why}")]
    NoUpgrade { path: String, why: ProgramError },
    #[error("{path} runs already: give `--upgrade-to` another program, or `--run` the old one")]
    UpgradeToItself { path: String },
    /// `remedy` says how to get the client's library.
    #[error("the client needs `{name}`, which is not on the `PATH`: install it, and {remedy}")]
    NoInterpreter { name: &'static str, remedy: &'static str },
    #[error("the client needs `{name}` with the library `{library}`: install {remedy}")]
    NoLibrary { name: &'static str, library: &'static str, remedy: &'static str },
    /// The interpreter at `path` has failed for another reason than a missing library.
    #[error("the client cannot load `{library}`: {path} {failure}")]
    BrokenLibrary { library: &'static str, path: String, failure: LoneFailure },
}

impl From<SetUpError> for String {
    fn from(error: SetUpError) -> String {
        error.to_string()
    }
}
