//! Evaluates the shell scripts of a container far enough to find the servers that they start and the files that they write.
//!
//! The imitation is strict and frozen: it does what the real shell and tools do, or it says that it cannot. `tests` compares it with
//! them. Correct it where it differs, but do not extend it.
//!
//! # What is imitated
//!
//! [`options`] lists the options of each command. Any other option or program is reported as not understood.
//!
//! | Commands | Limits |
//! |---|---|
//! | `sh`, `bash`, `ash`, `dash` | The image decides which shell `sh` is. Syntax that this shell lacks is reported. |
//! | `.`, `break`, `cd`, `continue`, `declare`, `eval`, `exec`, `exit`, `export`, `local`, `read`, `readonly`, `return`, `set`, `shift`, `test`, `trap`, `unset` | Only the descriptors 0 to 2 exist. Arithmetic has `+`, `-`, `*` and `name++`. Traps for signals do not run. |
//! | `echo`, `printf` | They know `\n`, `\r`, `\t` and `\\`, and `%s`, `%b` and `%d` without a width. |
//! | `sed` | It has `s`, `d`, `p`, `a`, `i` and `c`, with one address. |
//! | `grep`, `egrep` | They read basic, extended and fixed patterns without back references. |
//! | `awk`, `cut`, `tr` | They print one field, or replace or delete one character. |
//! | `basename`, `cat`, `dirname`, `envsubst`, `head`, `hostname`, `pwd`, `seq`, `tail`, `tee` | |
//! | `cp`, `install`, `ln`, `mkdir`, `mktemp`, `mv`, `rm`, `touch` | Files have no owners or modes. A later change of a linked file is reported. |
//! | `command`, `dumb-init`, `env`, `gosu`, `nohup`, `setpriv`, `setsid`, `su-exec`, `sudo`, `time`, `timeout`, `tini` | They run another command. |
//!
//! `programs` also lists the programs that change no file, whose output is not known.
//!
//! # What is not known
//!
//! A value that is known only at run time, or that a tool computes beyond these limits, becomes a placeholder ([`values`]). It is reported
//! when it reaches an option that matters. A condition on a placeholder cannot be decided, so both branches are evaluated, and what they
//! change is reported in the same way ([`guess`]).
//!
//! A few things are assumed. Addresses, names and passwords are not empty. Names can be looked up, and permissions suffice. A script does
//! not fail under a condition that cannot be decided, and a loop that waits comes to an end.

mod builtins;
mod control;
mod expand;
mod file_tools;
mod guess;
mod options;
mod patterns;
mod programs;
mod sed;
mod servers;
mod storage;
mod streams;
mod test;
#[cfg(all(test, target_os = "linux"))]
mod tests;
mod text_tools;
mod values;

pub(super) use values::{reject_unknown_results, report_unknown_lines};

use super::files::{Chunk, Text, Volumes};
use super::image::{Family, Image};
use super::{Container, Program, Started};
use crate::Error;
use crate::translation::formats::shell::{self, Command};
use crate::translation::input::limits::{DEPTH, exceeded};
use crate::translation::input::secrets::is_secret_name;
use crate::translation::input::{Ledger, Place, unknown};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use streams::{Capture, Sink};
use values::Cause;

/// The most rounds of a loop that reads no input, and the most numbers of a sequence.
const ROUNDS_MAX: usize = 100;

/// How a command ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Code(u8),
    /// It cannot be known here.
    Open(Cause),
}

impl Status {
    const OK: Status = Status::Code(0);
    const FAILED: Status = Status::Code(1);
    const UNKNOWN: Status = Status::Open(Cause::Other);

    fn of(succeeds: bool) -> Status {
        Status::Code(u8::from(!succeeds))
    }

    fn negated(self) -> Status {
        if let Status::Code(code) = self { Status::of(code != 0) } else { self }
    }
}

/// What other servers answer to a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answers {
    /// Nothing answers, as at the first start. Only a loop that waits for a server gets its PONG.
    None,
    /// Everything answers, with a text that is not known.
    Unknown,
}

/// Where the evaluation goes on. A later variant leaves more behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Flow {
    Next,
    Continue,
    Break,
    Return,
    Exit,
    /// The script ends with an error.
    Abort,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Dialect {
    Bash,
    Dash,
    BusyBox,
    /// The `sh` of an image that we do not know, which may be any of the others.
    Unknown,
}

impl Dialect {
    /// Returns the shell that is `sh` in an image.
    fn of(image: &Image) -> Dialect {
        let has = |word: &str| image.name == word || image.tag.contains(word);
        match image.family {
            _ if has("alpine") || has("busybox") => Dialect::BusyBox,
            _ if has("debian") || has("ubuntu") => Dialect::Dash,
            _ if unknown::is_in(&image.tag) => Dialect::Unknown,
            Family::Official | Family::RedisStack | Family::Memgraph | Family::HaProxy => Dialect::Dash,
            _ => Dialect::Unknown,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Variable {
    /// A variable that is no array has one element, and one that is not set has none.
    values: Vec<String>,
    is_exported: bool,
    is_read_only: bool,
    is_array: bool,
}

impl Variable {
    /// Whether programs get it. Bash passes no array on, even if it is exported.
    fn is_in_environment(&self) -> bool {
        self.is_exported && !self.is_array
    }
}

/// What a subshell or another script changes only for itself.
#[derive(Clone)]
struct Scope {
    dialect: Dialect,
    variables: BTreeMap<String, Variable>,
    /// For each function that runs, the variables that its local ones hide.
    hidden: Vec<BTreeMap<String, Option<Variable>>>,
    /// Each function with the script that defines it.
    functions: BTreeMap<String, (Rc<Command>, Chunk)>,
    /// The value of `$0`.
    name: String,
    arguments: Vec<String>,
    working_dir: String,
    /// The working folder if the last status is a success, and if it is a failure. Only a `cd` that may have failed sets it.
    folders_by_status: Option<[String; 2]>,
    /// The options of `set` that are on.
    settings: BTreeSet<&'static str>,
    /// The actions of the traps `EXIT` and `ERR`.
    on_exit: Option<Chunk>,
    on_error: Option<Chunk>,
    /// Whether it has read the image's script that gives the server's variables their defaults.
    has_image_defaults: bool,
}

/// What encloses the command that runs.
#[derive(Clone, Copy, Default)]
struct Context {
    /// The command is part of a condition, in which `set -e` has no effect.
    is_condition: bool,
    /// `break` and `continue` have a loop to leave.
    is_in_loop: bool,
    /// `return` has a function or a sourced script to leave.
    can_return: bool,
    /// A `while` or `until` loop, which may wait for a server.
    may_wait: bool,
    /// A subshell, after whose failure the script may go on.
    is_in_subshell: bool,
    is_in_background: bool,
}

pub(super) struct Shell<'a> {
    ledger: &'a Ledger,
    pub container: &'a Container,
    volumes: &'a mut Volumes,
    answers: Answers,
    pub started: Started,
    /// Whether it wrote a line that names a primary without an address.
    pub wrote_incomplete_line: bool,
    /// Where a script first ended with an error.
    pub aborted_at: Option<Place>,
    scope: Scope,
    context: Context,
    /// The place of the script that runs, without its text.
    source: Chunk,
    /// The place of the command that runs.
    here: Place,
    /// `None` is the container's own standard input, which is empty.
    input: Option<Text>,
    /// Where standard output and standard error go.
    sinks: [Sink; 2],
    captures: Vec<Capture>,
    /// The files that redirections hold open at a position of their own.
    open_files: Vec<String>,
    /// Every access to a file so far, with whether it changed the file. A search for file names is listed by its pattern.
    accesses: Vec<(String, bool)>,
    /// The paths of links and of their targets.
    links: Vec<String>,
    /// The folders that a script may or may not have created or deleted.
    guessed_folders: BTreeSet<String>,
    /// The value of `$?`.
    status: Status,
    /// The status of the last `$(..)` in the current command.
    substituted: Option<Status>,
    flow: Flow,
    depth: usize,
    /// The causes of the enclosing conditions whose outcome is not known.
    guesses: Vec<Cause>,
    /// The ways on which the script may have left what runs now.
    pending: Vec<guess::Way>,
    /// The servers that start only under a condition that is not known.
    guessed_launches: Vec<(Program, Cause)>,
    /// Whether a server runs in the foreground, so that the next command waits for its end.
    is_blocked: bool,
    /// The labels of the placeholders that stand for passwords.
    passwords: BTreeSet<String>,
    /// How often it has slept or asked a server.
    waits: usize,
    /// Whether a later start may take other branches, because the script has looked at servers or at a persistent volume.
    depends_on_state: bool,
}

impl<'a> Shell<'a> {
    pub fn new(
        ledger: &'a Ledger,
        container: &'a Container,
        volumes: &'a mut Volumes,
        answers: Answers,
    ) -> Self {
        let exported = |value: &str| Variable {
            values: vec![value.to_owned()],
            is_exported: true,
            ..Variable::default()
        };
        let given =
            container.variables.iter().map(|(name, variable)| (name.clone(), exported(&variable.value)));
        let secrets = container.variables.iter().filter(|(name, _)| is_secret_name(name));
        let scope = Scope {
            folders_by_status: None,
            dialect: Dialect::of(&container.image),
            variables: [("HOSTNAME".to_owned(), exported(&container.hostname))]
                .into_iter()
                .chain(given)
                .collect(),
            hidden: Vec::new(),
            functions: BTreeMap::new(),
            name: "sh".to_owned(),
            arguments: Vec::new(),
            working_dir: container
                .working_dir
                .clone()
                .unwrap_or_else(|| container.image.working_dir().to_owned()),
            settings: BTreeSet::new(),
            on_exit: None,
            on_error: None,
            has_image_defaults: false,
        };
        Shell {
            ledger,
            container,
            volumes,
            answers,
            started: Started::default(),
            wrote_incomplete_line: false,
            aborted_at: None,
            scope,
            context: Context::default(),
            source: Chunk::new("", &container.place),
            here: container.place.clone(),
            input: None,
            sinks: [Sink::Log, Sink::Log],
            captures: Vec::new(),
            open_files: Vec::new(),
            accesses: Vec::new(),
            links: Vec::new(),
            guessed_folders: BTreeSet::new(),
            status: Status::OK,
            substituted: None,
            flow: Flow::Next,
            depth: 0,
            guesses: Vec::new(),
            pending: Vec::new(),
            guessed_launches: Vec::new(),
            is_blocked: false,
            passwords: secrets
                .flat_map(|(_, variable)| unknown::labels(&variable.value))
                .map(str::to_owned)
                .collect(),
            waits: 0,
            depends_on_state: false,
        }
    }

    /// Evaluates a command of the container.
    pub fn run_alone(&mut self, arguments: &[Chunk]) -> Result<Status, Error> {
        self.subshell(&|shell| shell.run_program(arguments))
    }

    pub fn finish(mut self) -> Started {
        self.report_guessed_launches();
        self.started
    }

    /// Returns a variable of the environment, with the place where the container's description sets it.
    pub fn variable(&mut self, name: &str) -> Option<Chunk> {
        self.started.read.insert(name.to_owned());
        let value =
            self.scope.variables.get(name).filter(|variable| variable.is_in_environment())?.values.first()?;
        let given = self
            .container
            .variables
            .get(name)
            .filter(|given| given.value == *value)
            .and_then(|given| given.entry.as_ref());
        Some(Chunk::new(value, &given.map_or_else(|| self.here.clone(), |entry| entry.place())))
    }

    /// Records a command whose effect is not known.
    pub fn cannot_follow(&mut self, place: &Place, name: &str, why: &str) {
        let entry = (place.clone(), name.to_owned(), why.to_owned());
        if self.started.unfollowed.last() != Some(&entry) {
            self.started.unfollowed.push(entry);
        }
    }

    /// Records that the effect of the current command is not known, and returns its status.
    fn refuse(&mut self, name: &str, why: &str) -> Status {
        self.cannot_follow(&self.here.clone(), name, why);
        Status::UNKNOWN
    }

    fn refuse_option(&mut self, command: &str, option: &str) -> Status {
        self.refuse(&format!("{command} {option}"), "we do not imitate this option")
    }

    fn refuse_operands(&mut self, command: &str) -> Status {
        self.refuse(command, "we do not imitate it with these arguments")
    }

    fn is_on(&self, setting: &str) -> bool {
        self.scope.settings.contains(setting)
    }

    /// Returns a text that the current command produces.
    fn chunk(&self, text: &str) -> Chunk {
        Chunk { has_own_lines: self.source.has_own_lines && text.len() > 200, ..Chunk::new(text, &self.here) }
    }

    /// Parses and evaluates a script in the current scope.
    fn evaluate(&mut self, script: &Chunk) -> Result<Status, Error> {
        self.ledger.charge_text(script.text.len() * 32, &script.place)?;
        self.ledger.secrets().learn_text(&script.text);
        let (parsed, extensions) = match shell::parse(&script.text) {
            Ok(parsed) => parsed,
            Err(error) if error.is_too_deep => {
                return Err(exceeded(&script.place_of(error.line), &format!("{DEPTH} levels of nesting")));
            }
            Err(error) => {
                self.cannot_follow(
                    &script.place_of(error.line),
                    "a script",
                    "its syntax is invalid here, or not supported",
                );
                return Ok(Status::UNKNOWN);
            }
        };
        let dialect = self.scope.dialect;
        if let Some(lacking) = extensions
            .iter()
            .find(|own| dialect == Dialect::Dash || dialect == Dialect::BusyBox && own.needs_bash)
        {
            let why = format!("the `sh` of this image lacks `{}`; run the script with `bash`", lacking.name);
            self.cannot_follow(&script.place_of(lacking.line), "a script", &why);
        }
        let outer = std::mem::replace(&mut self.source, script.with(""));
        let status = self.script(&parsed);
        self.source = outer;
        status
    }

    /// Returns a copy of the scope, and counts its size.
    fn copy_of_scope(&self) -> Result<Scope, Error> {
        let variables = self
            .scope
            .variables
            .values()
            .chain(self.scope.hidden.iter().flat_map(|frame| frame.values().flatten()));
        let values = variables.flat_map(|variable| &variable.values).chain(&self.scope.arguments);
        let weight: usize = values.map(|value| value.len() + 16).sum();
        self.ledger.charge_text((weight + 16 * self.scope.functions.len()) / 8, &self.here)?;
        Ok(self.scope.clone())
    }

    /// Evaluates something in a process of its own.
    fn subshell(&mut self, inner: Step<'_, 'a>) -> Result<Status, Error> {
        let outer = (self.copy_of_scope()?, self.context, self.sinks.clone(), self.flow, self.status);
        let (open_files, pending) = (self.open_files.len(), self.pending.len());
        (self.scope.on_exit, self.context.is_in_loop) = (None, false);
        let mut status = inner(self)?;
        if let Some(action) = self.scope.on_exit.take() {
            (self.flow, self.status) = (Flow::Next, status);
            let own = self.evaluate(&action)?;
            status = if self.flow == Flow::Next { status } else { own };
        }
        let status = self.pending.drain(pending..).fold(status, |status, way| way.joined_status(status));
        self.open_files.truncate(open_files);
        (self.scope, self.context, self.sinks, self.flow, self.status) = outer;
        Ok(status)
    }

    /// Evaluates something in a subshell of the script.
    fn nested(&mut self, inner: Step<'_, 'a>) -> Result<Status, Error> {
        self.subshell(&|shell| {
            shell.context.is_in_subshell = true;
            inner(shell)
        })
    }

    /// Evaluates something in another context.
    fn within(&mut self, context: Context, inner: Step<'_, 'a>) -> Result<Status, Error> {
        let outer = std::mem::replace(&mut self.context, context);
        let status = inner(self);
        self.context = outer;
        status
    }
}

/// A part of a script that can be evaluated.
type Step<'s, 'a> = &'s dyn Fn(&mut Shell<'a>) -> Result<Status, Error>;
