//! Defines what the harness and the search know about real programs, whichever world runs them.

use super::Tear;
use firedrill_checkers::record::Sentence;
use std::fmt;
use std::time::Duration;

/// The usual output of the Antithesis SDKs. Some truncate their output, so they need a regular file.
pub const ASSERTIONS: &str = "/dev/shm/antithesis.jsonl";

/// How a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Exit {
    Code(u8),
    Signal(u8),
}

/// Writes `exit code 3` or `signal 9`. The alternate form, `{:#}`, writes `code 3`, which reads better after "exited with".
impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exit::Code(code) if f.alternate() => write!(f, "code {code}"),
            Exit::Code(code) => write!(f, "exit code {code}"),
            Exit::Signal(signal) => f.write_str(&Sentence::Signal.with(&[signal])),
        }
    }
}

/// The way in which later runs will build on a run. It decides only where snapshots are taken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reuse {
    #[default]
    Unknown,
    /// A search for bugs may return to this run much later, and vary it at any moment.
    Schedule,
    /// Many runs will leave this one, each at another moment.
    Trunk,
    /// It is one of those, and the next will leave the trunk a little later.
    Twig,
}

/// A completed call that changes or syncs a file. A crash at such a moment can leave a server's files half changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DurableStep {
    /// The time since the beginning of the run.
    pub at: Duration,
    pub node: usize,
    pub call: super::Syscall,
    pub path: std::sync::Arc<str>,
    /// The beginning of its thread's time slice. A fault that waits from then on sees all steps of that slice.
    pub slice_began: Duration,
    pub pid: i32,
    pub tid: i32,
    /// The name of the system call, such as `renameat`.
    pub name: &'static str,
    /// Whether the call has changed anything. A fault that waits for such calls counts the others too.
    pub has_effect: bool,
    /// The length of the file afterwards, if the call has used a descriptor.
    pub length: Option<u64>,
    /// Whether a power loss could then take back data of that file.
    pub is_unsynced: bool,
    /// Among the node's other files with such data, the one that it has changed last.
    pub other_unsynced: Option<std::sync::Arc<str>>,
    /// Whether a power loss could then take back a creation, rename or removal.
    pub has_unsynced_names: bool,
    /// Whether the file had unsynced data before this call.
    pub was_unsynced: bool,
    /// The size of an unsynced write, and the ways in which the disk's mode lets it tear.
    pub written: u64,
    pub tears: [Option<Tear>; Tear::ALL.len()],
}

impl DurableStep {
    /// A run records no more than these of one node, because each snapshot copies the list.
    pub const MAX: usize = 40_000;
}
