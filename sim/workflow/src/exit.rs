//! Defines the exit codes and the errors that lead to them.

use firedrill_engine::backends::Unsupported;
use firedrill_engine::campaign::{CapsuleError, StoreError};
use firedrill_engine::files::FolderError;
use firedrill_engine::scenario::{LoadError, SeedsError};
use std::io::ErrorKind;

/// Every exit code with its short name and its meaning, for the help and the manual.
pub const CODES: [(u8, &str, &str); 18] = [
    (0, "passed", "Every expectation is met, or its failure is accepted."),
    (1, "safety broken", "A safety rule is broken, such as `rpo.writes == 0` or `linearizable`."),
    (2, "wrong usage", "The command line is wrong."),
    (3, "target missed", "A threshold is exceeded, such as `rto.max <= 10s`."),
    (4, "no recovery", "A run ended without service, or its nodes did not agree at the end."),
    (5, "not deterministic", "Two runs of the same seed differ."),
    (
        6,
        "inconclusive",
        "The runs prove nothing. For example, there are too few, a fault had no effect, an objective or a database stayed untested, or a comparison is undecided.",
    ),
    (
        7,
        "regression",
        "The results are worse than the baseline, or side B of `compare` is worse than side A.",
    ),
    (
        8,
        "bug not caught",
        "`doctor` missed its planted bug, or `known-bugs` could not show a bug or its fix.",
    ),
    (9, "nothing selected", "No scenario matches the names, or none can run on the backend."),
    (65, "invalid input", "A scenario, history, reproducer or configuration file is invalid."),
    (66, "missing input", "A file does not exist."),
    (70, "internal error", "Firedrill has a bug."),
    (
        74,
        "I/O error",
        "A file cannot be written, a real process cannot start, or this machine has a problem, such as no ptrace or no space.",
    ),
    (129, "terminal closed", "The program got SIGHUP."),
    (130, "Ctrl-C", "The program got SIGINT. The results so far are kept."),
    (141, "broken pipe", "The program that read the output has closed the pipe."),
    (143, "SIGTERM", "The program got SIGTERM. The results so far are kept."),
];

/// How the program ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Everything that was asked holds.
    Holds,
    /// A verdict of the reports, by its code: 1, 3, 4, 5, 6, 7, 8.
    Verdict(u8),
    Usage,
    Nothing,
    /// Bad scenario, history or capsule.
    BadInput,
    /// An input is missing.
    Missing,
    /// A bug of the program.
    Internal,
    /// Input or output failed.
    Io,
    /// The user ended it with Ctrl-C.
    Interrupted,
    /// It was ended by SIGTERM.
    Terminated,
    /// Its terminal is gone.
    HungUp,
    /// The reader of the output is gone: as if ended by SIGPIPE.
    NoReader,
}

impl Exit {
    /// How a campaign ends the program.
    pub fn of(campaign: &firedrill_reports::result::Campaign) -> Exit {
        match campaign.exit() {
            0 => Exit::Holds,
            code => Exit::Verdict(code),
        }
    }

    /// How a verdict ends the program.
    pub fn of_verdict(verdict: firedrill_reports::result::Verdict) -> Exit {
        match verdict.exit() {
            0 => Exit::Holds,
            code => Exit::Verdict(code),
        }
    }

    pub fn code(self) -> u8 {
        match self {
            Exit::Holds => 0,
            Exit::Verdict(code) => code,
            Exit::Usage => 2,
            Exit::Nothing => 9,
            Exit::BadInput => 65,
            Exit::Missing => 66,
            Exit::Internal => 70,
            Exit::Io => 74,
            Exit::HungUp => 129,
            Exit::Interrupted => 130,
            Exit::Terminated => 143,
            Exit::NoReader => 141,
        }
    }
}

/// Why a command could not do its work.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error("{0}")]
    Scenario(#[from] LoadError),
    /// A campaign's folder.
    #[error("{0}")]
    Store(#[from] StoreError),
    /// An output folder, and the option that names it.
    #[error("{}", .0.message(.1))]
    Folder(FolderError, &'static str),
    #[error("{0}")]
    Capsule(#[from] CapsuleError),
    #[error("{0}")]
    Seeds(#[from] SeedsError),
    #[error("nothing matches {0}\n  help: `firedrill list` shows the scenarios")]
    Nothing(String),
    #[error(
        "no scenario can run with this backend, for the reasons above\n  help: --real chooses real programs; the model runs without --real, --run and --backend"
    )]
    AllSkipped,
    #[error(
        "there are too few runs to compare any figure\n  help: a set with fewer than 8 samples needs 100 seeds"
    )]
    TooFewRuns,
    /// A file that should be there is not.
    #[error("{0}")]
    Missing(String),
    /// Input that cannot be understood.
    #[error("{0}")]
    BadInput(String),
    /// The combination of arguments makes no sense.
    #[error("{0}")]
    Usage(String),
    /// A file that the user named cannot be written.
    #[error("cannot write {}: {source}\n  help: {}", path.display(), help_to_write(source))]
    Unwritable { path: std::path::PathBuf, source: std::io::Error },
    /// A node could not begin: its port or its folder cannot be used.
    #[error("{0}")]
    Node(std::io::Error),
    #[error("cannot write: {0}")]
    Io(#[source] std::io::Error),
}

fn help_to_write(error: &std::io::Error) -> &'static str {
    match error.kind() {
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => "make the file or its folder writable",
        _ => "name a file in a folder that exists and has free space",
    }
}

impl From<FolderError> for Failure {
    fn from(error: FolderError) -> Failure {
        Failure::Folder(error, "--out")
    }
}

impl From<std::io::Error> for Failure {
    /// A campaign passes on only I/O errors, so another failure of one of its runs arrives inside one.
    fn from(error: std::io::Error) -> Failure {
        error.downcast().unwrap_or_else(Failure::Io)
    }
}

impl From<Unsupported> for Failure {
    fn from(why: Unsupported) -> Failure {
        Failure::Usage(why.to_string())
    }
}

impl Failure {
    /// The exit it leads to.
    pub fn exit(&self) -> Exit {
        match self {
            Failure::Scenario(LoadError::Missing { .. }) | Failure::Missing(_) => Exit::Missing,
            Failure::Capsule(CapsuleError::Missing { .. }) => Exit::Missing,
            Failure::Store(StoreError::NoCampaign { .. }) => Exit::Missing,
            Failure::Scenario(LoadError::Bad(_)) | Failure::Capsule(_) | Failure::BadInput(_) => {
                Exit::BadInput
            }
            Failure::Io(error) if error.kind() == ErrorKind::BrokenPipe => Exit::NoReader,
            Failure::Store(StoreError::Folder(FolderError::Io { .. }))
            | Failure::Folder(FolderError::Io { .. }, _)
            | Failure::Io(_)
            | Failure::Node(_)
            | Failure::Unwritable { .. } => Exit::Io,
            Failure::Store(StoreError::Other { .. } | StoreError::Folder(_))
            | Failure::Folder(..)
            | Failure::Seeds(_)
            | Failure::Usage(_) => Exit::Usage,
            Failure::Nothing(_) | Failure::AllSkipped | Failure::TooFewRuns => Exit::Nothing,
        }
    }
}
