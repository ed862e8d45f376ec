//! Reads the units of systemd into plain data, by `systemd.unit(5)`, `systemd.service(5)`, `systemd.exec(5)` and `systemd.kill(5)`
//! of release 252.
//!
//! `syntax` splits lines, words and values. `directives` gives each directive one of four fates: it is obeyed, it cannot affect a
//! failover, it is named as not enforced, or it is refused.

mod directives;
mod syntax;
#[cfg(test)]
mod tests;

pub use syntax::{assignments, environment_file, words};

use crate::compose::Omission;
use std::collections::BTreeMap;
use std::time::Duration;

/// A service or a target, after its drop-ins and specifiers have been applied.
#[derive(Clone, Debug, PartialEq)]
pub struct Unit {
    /// The full name, as in `redis-server@cache.service`.
    pub name: String,
    pub aliases: Vec<String>,
    pub relations: Vec<(Relation, String)>,
    pub conditions: Vec<Condition>,
    pub kind: Kind,
    pub commands: BTreeMap<Step, Vec<Line>>,
    pub remains_after_exit: bool,
    pub pid_file: Option<String>,
    pub guesses_main_process: bool,
    pub notify_access: NotifyAccess,
    pub restart: Restart,
    pub restart_after: Duration,
    /// `None` means no limit.
    pub start_timeout: Option<Duration>,
    pub stop_timeout: Option<Duration>,
    pub watchdog: Option<Duration>,
    /// No more than `start_burst` starts may happen within `start_interval`, unless one of them is zero.
    pub start_interval: Duration,
    pub start_burst: u32,
    pub successes: Vec<Status>,
    pub prevent_restart: Vec<Status>,
    pub force_restart: Vec<Status>,
    pub kill: Kill,
    pub execution: Execution,
    pub folders: Vec<Folder>,
    pub keeps_runtime_folders: bool,
    /// In bytes, and in thousandths of a CPU.
    pub memory_limit: Option<u64>,
    pub cpu_limit: Option<u32>,
    /// The directives that may affect a failover, and that no field represents.
    pub refused: Vec<Omission>,
    /// The restrictions that are not enforced, and the directives that systemd itself ignores where they stand.
    pub unenforced: Vec<Omission>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    Wants,
    Requires,
    BindsTo,
    PartOf,
    Conflicts,
    After,
    Before,
    OnFailure,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    pub test: PathTest,
    pub path: String,
    pub is_negated: bool,
    /// Of the conditions that begin with `|`, one is enough.
    pub is_trigger: bool,
    /// The start fails, where a condition would skip it.
    pub is_assertion: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathTest {
    Exists,
    IsFolder,
    IsFileWithContent,
    IsExecutable,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Simple,
    Exec,
    Forking,
    Oneshot,
    Notify,
}

/// The directives that hold commands, from `ExecCondition` to `ExecStopPost`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    Condition,
    StartPre,
    Start,
    StartPost,
    Reload,
    Stop,
    StopPost,
}

/// One command of a unit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line {
    pub program: String,
    /// They begin with the name that the program gets.
    pub words: Vec<String>,
    pub may_fail: bool,
    pub is_literal: bool,
    pub privilege: Privilege,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Privilege {
    #[default]
    None,
    /// It runs as root, with the unit's other restrictions.
    Root,
    Full,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotifyAccess {
    None,
    Main,
    Exec,
    All,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restart {
    No,
    Always,
    OnSuccess,
    OnFailure,
    OnAbnormal,
    OnAbort,
    OnWatchdog,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Code(u8),
    Signal(u8),
}

/// The way in which a start of a service has ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    #[default]
    Success,
    /// `ExecCondition` has skipped the start.
    Skipped,
    ExitCode,
    Signal,
    Timeout,
    Watchdog,
    /// The service has not sent `READY=1`, or has written no valid pid file.
    Protocol,
    /// A command could not be prepared.
    Resources,
    StartLimit,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kill {
    pub mode: KillMode,
    pub signal: u8,
    pub final_signal: u8,
    pub watchdog_signal: u8,
    pub sends_hangup: bool,
    pub sends_final_signal: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KillMode {
    ControlGroup,
    Mixed,
    Process,
    None,
}

/// The circumstances in which the commands of a unit run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Execution {
    /// An empty text means root, or the user's own group.
    pub user: String,
    pub group: String,
    pub groups: Vec<String>,
    /// Only `ExecStart` runs as the user.
    pub has_privileged_helpers: bool,
    /// `~` is the user's home.
    pub working_directory: Option<OptionalPath>,
    pub umask: u32,
    pub environment: BTreeMap<String, String>,
    pub environment_files: Vec<OptionalPath>,
    /// The soft and the hard limit.
    pub open_files: (u64, u64),
    /// Each assignment of `CapabilityBoundingSet` has its names, and whether it removes them.
    pub bounding_capabilities: Vec<(Vec<String>, bool)>,
    pub ambient_capabilities: Vec<String>,
    pub no_new_privileges: bool,
    pub ignores_broken_pipes: bool,
    /// The rule for the nearest folder above a file applies to it. Among those for the same path, the last one does.
    pub paths: Vec<(String, Access)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptionalPath {
    pub path: String,
    pub may_be_missing: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    Writable,
    ReadOnly,
    Hidden,
    Executable,
    NotExecutable,
}

/// A folder that systemd creates for the unit's user before each start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Folder {
    pub path: String,
    pub mode: u32,
    /// The variable that names it, such as `RUNTIME_DIRECTORY`.
    pub variable: String,
}

/// A file that defines or changes a unit.
pub struct Fragment {
    /// The name that messages give it.
    pub file: String,
    pub text: String,
}

impl Unit {
    /// Reads a unit from its file and its drop-ins. `manager` has `system.conf` and its drop-ins, which set the defaults.
    pub fn parse(name: &str, host_name: &str, manager: &[Fragment], fragments: &[Fragment]) -> Unit {
        directives::read(name, host_name, manager, fragments)
    }

    /// The name without `.service`.
    pub fn stem(&self) -> &str {
        self.name.strip_suffix(".service").unwrap_or(&self.name)
    }

    pub fn is_called(&self, name: &str) -> bool {
        self.name == name || self.aliases.iter().any(|alias| alias == name)
    }

    pub fn lines(&self, step: Step) -> &[Line] {
        self.commands.get(&step).map_or(&[], Vec::as_slice)
    }

    pub fn related(&self, relation: Relation) -> impl Iterator<Item = &str> {
        self.relations.iter().filter(move |(own, _)| *own == relation).map(|(_, name)| name.as_str())
    }

    /// Whether its start waits for that of another unit.
    pub fn comes_after(&self, other: &Unit) -> bool {
        self.name != other.name
            && (self.related(Relation::After).any(|name| other.is_called(name))
                || other.related(Relation::Before).any(|name| self.is_called(name)))
    }

    /// Returns a condition or an assertion that keeps the unit from starting.
    pub fn unmet_condition(&self, mut passes: impl FnMut(PathTest, &str) -> bool) -> Option<&Condition> {
        [false, true].into_iter().find_map(|is_assertion| {
            let own = self.conditions.iter().filter(|it| it.is_assertion == is_assertion);
            let (triggers, required): (Vec<_>, Vec<_>) = own.partition(|it| it.is_trigger);
            let mut fails = |it: &&Condition| passes(it.test, &it.path) == it.is_negated;
            let untriggered = if triggers.iter().all(&mut fails) { triggers.first().copied() } else { None };
            required.into_iter().find(fails).or(untriggered)
        })
    }

    /// Judges the end of the main process.
    pub fn outcome_of(&self, status: Status) -> Outcome {
        const HARMLESS: [u8; 4] = [1, 2, 13, 15];
        match status {
            _ if status == Status::Code(0) || self.successes.contains(&status) => Outcome::Success,
            Status::Signal(signal) if self.kind != Kind::Oneshot && HARMLESS.contains(&signal) => {
                Outcome::Success
            }
            Status::Signal(_) => Outcome::Signal,
            Status::Code(_) => Outcome::ExitCode,
        }
    }

    /// Whether the service is restarted after it has ended by itself. `status` is that of its main process.
    pub fn restarts_after(&self, outcome: Outcome, status: Option<Status>) -> bool {
        let is_among = |list: &[Status]| status.is_some_and(|it| list.contains(&it));
        let by_policy = match self.restart {
            _ if outcome == Outcome::Skipped => false,
            Restart::No => false,
            Restart::Always => true,
            Restart::OnSuccess => outcome == Outcome::Success,
            Restart::OnFailure => outcome != Outcome::Success,
            Restart::OnAbnormal => !matches!(outcome, Outcome::Success | Outcome::ExitCode),
            Restart::OnAbort => outcome == Outcome::Signal,
            Restart::OnWatchdog => outcome == Outcome::Watchdog,
        };
        !is_among(&self.prevent_restart) && (by_policy || is_among(&self.force_restart))
    }

    pub fn restarts_after_kill(&self) -> bool {
        let status = Status::Signal(9);
        self.restarts_after(self.outcome_of(status), Some(status))
    }
}

impl Line {
    /// Returns the arguments, with the variables replaced.
    pub fn arguments(&self, variables: &BTreeMap<String, String>) -> Vec<String> {
        if self.is_literal {
            return self.words.clone();
        }
        self.words.iter().flat_map(|word| syntax::expanded(word, variables)).collect()
    }
}

impl Outcome {
    /// The word of `$SERVICE_RESULT`.
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Success => "success",
            Outcome::Skipped => "exec-condition",
            Outcome::ExitCode => "exit-code",
            Outcome::Signal => "signal",
            Outcome::Timeout => "timeout",
            Outcome::Watchdog => "watchdog",
            Outcome::Protocol => "protocol",
            Outcome::Resources => "resources",
            Outcome::StartLimit => "start-limit-hit",
        }
    }

    pub fn is_failure(self) -> bool {
        !matches!(self, Outcome::Success | Outcome::Skipped)
    }
}

/// Adds `.service` to a name without a type, as `systemctl` does.
pub fn full_name(name: &str) -> String {
    const TYPES: [&str; 11] = [
        "service",
        "socket",
        "target",
        "timer",
        "path",
        "mount",
        "automount",
        "swap",
        "device",
        "slice",
        "scope",
    ];
    match name.rsplit_once('.') {
        Some((_, ending)) if TYPES.contains(&ending) => name.to_owned(),
        _ => format!("{name}.service"),
    }
}
