//! Evaluates the shell scripts of a container far enough to find the servers that they start and the files
//! that they write.
//!
//! A value that is known only at run time becomes a placeholder. A condition on a placeholder cannot be
//! decided, so both branches are evaluated and the lines that they write are marked as conditional. Unknown
//! programs are reported.

mod expand;
mod programs;
mod sed;
mod test;
mod text_tools;

use super::files::{self, Chunk, Text, Volumes};
use super::{Container, Started};
use crate::error::Error;
use crate::formats::shell::{self, Assignment, Command, Kind, Pipeline, Redirect, Script, Word};
use crate::input::limits::{DEPTH, check_depth, exceeded};
use crate::input::rules::is_listed;
use crate::input::{Ledger, Place};
use crate::redis::line::Origin;
use crate::redis::options::is_shared;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A loop that has run this often is taken to wait for something that happens in the end.
const ROUNDS_MAX: usize = 100;
/// The same for a loop that sleeps or asks a server.
const WAITING_ROUNDS_MAX: usize = 3;

const SYSTEM_FOLDERS: &str = "bin bitnami data dev etc home lib opt proc root run sbin sys tmp usr var";

/// Whether a command succeeds. `None` means that this cannot be known here.
type Status = Option<bool>;

/// What other servers answer to a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answers {
    /// Nothing answers, as at the first start. Only a loop that waits for a server gets its PONG.
    None,
    /// Everything answers, with a text that is not known.
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flow {
    Next,
    Break,
    Continue,
    Return,
    Exit,
}

/// What a subshell or another script changes only for itself.
#[derive(Clone)]
struct Scope {
    /// A variable that is no array has one element.
    variables: BTreeMap<String, Vec<String>>,
    /// Each function with the script that defines it.
    functions: BTreeMap<String, (Rc<Command>, Chunk)>,
    arguments: Vec<String>,
    working_dir: String,
}

pub(super) struct Shell<'a> {
    ledger: &'a Ledger,
    pub container: &'a Container,
    volumes: &'a mut Volumes,
    answers: Answers,
    pub started: Started,
    /// Whether it wrote a line that names a primary without an address.
    pub wrote_incomplete_line: bool,
    scope: Scope,
    /// The place of the script that runs, without its text.
    source: Chunk,
    /// The place of the command that runs.
    here: Place,
    input: Text,
    output: Text,
    status: Status,
    flow: Flow,
    depth: usize,
    /// The number of enclosing conditions whose outcome is not known.
    guesses: usize,
    /// The number of enclosing `while` and `until` loops.
    loops: usize,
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
        let given =
            container.variables.iter().map(|(name, variable)| (name.clone(), vec![variable.value.clone()]));
        let scope = Scope {
            variables: [("HOSTNAME".to_owned(), vec![container.hostname.clone()])]
                .into_iter()
                .chain(given)
                .collect(),
            functions: BTreeMap::new(),
            arguments: Vec::new(),
            working_dir: container
                .working_dir
                .clone()
                .unwrap_or_else(|| container.image.working_dir().to_owned()),
        };
        Shell {
            ledger,
            container,
            volumes,
            answers,
            started: Started::default(),
            wrote_incomplete_line: false,
            scope,
            source: Chunk::new("", &container.place),
            here: container.place.clone(),
            input: Text::default(),
            output: Text::default(),
            status: Some(true),
            flow: Flow::Next,
            depth: 0,
            guesses: 0,
            loops: 0,
            waits: 0,
            depends_on_state: false,
        }
    }

    /// Evaluates a command of the container.
    pub fn run_alone(&mut self, arguments: &[Chunk]) -> Result<Status, Error> {
        self.subshell(|shell| shell.run(arguments))
    }

    pub fn finish(self) -> Started {
        self.started
    }

    /// Returns a variable with the place where the container's description sets it.
    pub fn variable(&mut self, name: &str) -> Option<Chunk> {
        let value = self.elements(name)?.first()?.clone();
        let given = self
            .container
            .variables
            .get(name)
            .filter(|given| given.value == value)
            .and_then(|given| given.entry.as_ref());
        Some(Chunk::new(&value, &given.map_or_else(|| self.here.clone(), |entry| entry.place())))
    }

    fn elements(&mut self, name: &str) -> Option<&Vec<String>> {
        self.started.read.insert(name.to_owned());
        self.scope.variables.get(name)
    }

    fn absolute(&self, path: &str) -> String {
        files::absolute(&self.scope.working_dir, path)
    }

    pub fn exists(&mut self, path: &str) -> bool {
        let path = self.absolute(path);
        self.depends_on_state |= self.volumes.is_persistent(&self.container.mounts, &path);
        self.volumes.exists(&self.container.mounts, &path)
    }

    /// Whether a folder exists. An image has folders of its own, but only below the usual ones of a system.
    fn is_folder(&self, path: &str) -> Status {
        let (path, mounts) = (self.absolute(path), &self.container.mounts);
        if mounts.iter().any(|mount| mount.path == path) || !self.volumes.list(mounts, &path).is_empty() {
            return Some(true);
        }
        let top = path.split('/').nth(1).unwrap_or_default();
        (!is_listed(SYSTEM_FOLDERS, top)).then_some(false)
    }

    pub fn read_file(&mut self, path: &str) -> Result<Option<Text>, Error> {
        match &*self.absolute(path) {
            "/dev/null" => Ok(Some(Text::default())),
            "/dev/stdin" => Ok(Some(std::mem::take(&mut self.input))),
            "/etc/hostname" | "/proc/sys/kernel/hostname" => {
                Ok(Some(self.chunk(&format!("{}\n", self.container.hostname)).into()))
            }
            path => self.volumes.read_all(self.ledger, &self.container.mounts, path),
        }
    }

    pub fn write_file(&mut self, path: &str, text: Text) -> Result<(), Error> {
        self.ledger.charge_text(text.weight(), &self.here)?;
        self.volumes.write(&self.container.mounts, &self.absolute(path), Some(text));
        Ok(())
    }

    fn append_file(&mut self, path: &str, more: Text) -> Result<(), Error> {
        let mut text =
            if self.exists(path) { self.read_file(path)?.unwrap_or_default() } else { Text::default() };
        text.append(more);
        self.volumes.write(&self.container.mounts, &self.absolute(path), Some(text));
        Ok(())
    }

    /// Records a command whose effect is not known.
    pub fn cannot_follow(&mut self, place: &Place, name: &str, why: &str) {
        self.started.unfollowed.push((place.clone(), name.to_owned(), why.to_owned()));
    }

    /// Returns a text that the current command produces.
    fn chunk(&self, text: &str) -> Chunk {
        let origin = if self.guesses > 0 { Origin::Conditional } else { Origin::Written };
        Chunk {
            origin,
            has_own_lines: self.source.has_own_lines && text.len() > 200,
            ..Chunk::new(text, &self.here)
        }
    }

    fn print(&mut self, text: Text) -> Result<Status, Error> {
        self.ledger.charge_text(text.weight(), &self.here)?;
        self.output.append(text);
        Ok(Some(true))
    }

    fn print_line(&mut self, line: &str) -> Result<Status, Error> {
        self.print(self.chunk(&format!("{line}\n")).into())
    }

    /// Parses and evaluates a script in the current scope.
    fn evaluate(&mut self, script: &Chunk) -> Result<Status, Error> {
        self.ledger.charge_text(script.text.len() * 32, &script.place)?;
        self.ledger.secrets().learn_text(&script.text);
        let parsed = match shell::parse(&script.text) {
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
                return Ok(None);
            }
        };
        let outer = std::mem::replace(&mut self.source, script.with(""));
        let status = self.script(&parsed);
        self.source = outer;
        status
    }

    fn subshell<T>(&mut self, inner: impl FnOnce(&mut Self) -> Result<T, Error>) -> Result<T, Error> {
        let weight: usize = self.scope.variables.values().flatten().map(|value| value.len() + 16).sum();
        self.ledger.charge_text((weight + 16 * self.scope.functions.len()) / 8, &self.here)?;
        let (scope, flow) = (self.scope.clone(), self.flow);
        let result = inner(self);
        (self.scope, self.flow) = (scope, flow);
        result
    }

    /// Evaluates something and returns its standard output.
    fn capture(
        &mut self,
        inner: impl FnOnce(&mut Self) -> Result<Status, Error>,
    ) -> Result<(Status, Text), Error> {
        let outer = std::mem::take(&mut self.output);
        let status = inner(self);
        let text = std::mem::replace(&mut self.output, outer);
        Ok((status?, text))
    }

    /// Evaluates something that may or may not run. It cannot end the script, because what follows may run as well.
    fn guess(&mut self, inner: impl FnOnce(&mut Self) -> Result<Status, Error>) -> Result<Status, Error> {
        self.guesses += 1;
        let status = inner(self);
        self.guesses -= 1;
        self.flow = Flow::Next;
        status.map(|_| None)
    }

    /// Reports commands that do not run now, but that can set an option at a later start.
    fn skip(&mut self, pipeline: &Pipeline) -> Result<(), Error> {
        if !self.depends_on_state {
            return Ok(());
        }
        self.ledger.charge_text(pipeline.source.text().len(), &self.here)?;
        let text = pipeline.source.text().to_lowercase();
        let mut words = text
            .split(|c: char| !c.is_ascii_alphanumeric() && c != '-')
            .map(|word| word.trim_start_matches("--"));
        if let Some(option) = words.find(|word| is_shared(&crate::redis::options::present(word))) {
            let place = self.source.place_of(pipeline.commands[0].line);
            self.cannot_follow(&place, option, "the script sets it at some starts only");
        }
        Ok(())
    }

    fn skip_all(&mut self, script: &Script) -> Result<(), Error> {
        script
            .iter()
            .flat_map(|statement| &statement.pipelines)
            .try_for_each(|(_, pipeline)| self.skip(pipeline))
    }

    fn script(&mut self, script: &Script) -> Result<Status, Error> {
        let mut status = Some(true);
        for statement in script {
            for (runs_if, pipeline) in &statement.pipelines {
                if self.flow != Flow::Next {
                    return Ok(status);
                }
                status = match (*runs_if, status) {
                    (Some(wanted), Some(was)) if wanted != was => self.skip(pipeline).map(|()| status)?,
                    (Some(_), None) => self.guess(|shell| shell.pipeline(pipeline))?,
                    _ if statement.is_background => self.subshell(|shell| shell.pipeline(pipeline))?,
                    _ => self.pipeline(pipeline)?,
                };
                self.status = status;
            }
        }
        Ok(status)
    }

    fn pipeline(&mut self, pipeline: &Pipeline) -> Result<Status, Error> {
        let Some((last, earlier)) = pipeline.commands.split_last() else { return Ok(Some(true)) };
        for command in earlier {
            self.input = self.capture(|shell| shell.subshell(|shell| shell.command(command)))?.1;
        }
        let status = self.command(last)?;
        if !earlier.is_empty() {
            self.input = Text::default();
        }
        Ok(status.map(|succeeds| succeeds != pipeline.is_negated))
    }

    fn command(&mut self, command: &Command) -> Result<Status, Error> {
        self.here = self.source.place_of(command.line);
        self.ledger.charge_step(&self.here)?;
        self.depth += 1;
        check_depth(self.depth, &self.here)?;
        let status = self.redirected(command);
        self.depth -= 1;
        status
    }

    fn redirected(&mut self, command: &Command) -> Result<Status, Error> {
        let (mut target, mut has_input) = (None, false);
        for redirect in &command.redirects {
            has_input |= matches!(redirect, Redirect::Input(_) | Redirect::Text(_));
            match redirect {
                Redirect::Output { path, appends } => target = Some((self.text(path)?, *appends)),
                Redirect::Discard => target = Some(("/dev/null".to_owned(), false)),
                Redirect::Input(path) => {
                    let path = self.text(path)?;
                    self.input = self.read_or_missing(&path)?;
                }
                Redirect::Text(body) => {
                    let Some((word, line)) = body.get() else { continue };
                    let text = self.text(word)?;
                    let (place, has_own_lines) = (self.source.place_of(*line), self.source.has_own_lines);
                    self.input = Chunk { place, has_own_lines, ..self.chunk(&text) }.into();
                }
                Redirect::Other => {}
            }
        }
        let is_bare = matches!(&command.kind, Kind::Simple { assignments, words } if assignments.is_empty() && words.is_empty());
        let status = match target {
            // `$(< file)` is short for `$(cat file)`.
            None if has_input && is_bare => {
                let input = std::mem::take(&mut self.input);
                self.print(input)?
            }
            None => self.unredirected(&command.kind)?,
            Some((path, appends)) => {
                let (status, text) = self.capture(|shell| shell.unredirected(&command.kind))?;
                self.note_incomplete_lines(&text.string());
                match (path.starts_with("/dev/") || path.starts_with("/proc/"), appends) {
                    (true, _) => {}
                    (false, true) => self.append_file(&path, text)?,
                    (false, false) => self.write_file(&path, text)?,
                }
                status
            }
        };
        if has_input {
            self.input = Text::default();
        }
        Ok(status)
    }

    /// Reads a file that a command needs. A file of the image is one that we cannot see.
    fn read_or_missing(&mut self, path: &str) -> Result<Text, Error> {
        let why = || {
            format!(
                "{path} is neither mounted nor written by the command, so it would be a file of the image"
            )
        };
        Ok(self.read_file(path)?.unwrap_or_else(|| Text::missing(&self.here, path, why())))
    }

    fn note_incomplete_lines(&mut self, text: &str) {
        let is_incomplete = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["replicaof" | "slaveof", ref rest @ ..] => rest.len() < 2,
            ["sentinel", "monitor", ref rest @ ..] => rest.len() < 4,
            _ => false,
        };
        self.wrote_incomplete_line |= text.to_lowercase().lines().any(is_incomplete);
    }

    fn unredirected(&mut self, kind: &Kind) -> Result<Status, Error> {
        match kind {
            Kind::Simple { assignments, words } => self.simple(assignments, words),
            Kind::If(branches) => self.branches(branches),
            Kind::While { condition, runs_if, body } => self.while_loop(condition, *runs_if, body),
            Kind::For { name, words, body } => {
                for value in self.fields(words)? {
                    self.scope.variables.insert(name.clone(), vec![value]);
                    if !self.round(body)? {
                        break;
                    }
                }
                Ok(Some(true))
            }
            Kind::Case { word, arms } => self.case(word, arms),
            Kind::Group(script) => self.script(script),
            Kind::Subshell(script) => self.subshell(|shell| shell.script(script)),
            Kind::Function(name, body) => {
                self.scope.functions.insert(name.clone(), (body.clone(), self.source.clone()));
                Ok(Some(true))
            }
            Kind::Test(words) => self.double_brackets(words),
            Kind::Arithmetic(word) => Ok(self.arithmetic(word)?.map(|number| number != 0)),
        }
    }

    fn simple(&mut self, assignments: &[Assignment], words: &[Word]) -> Result<Status, Error> {
        let here = self.here.clone();
        self.status = if words.is_empty() && !assignments.iter().any(expand::reads_status) {
            Some(true)
        } else {
            self.status
        };
        let words = self.fields(words)?;
        let is_declaration = words
            .first()
            .is_none_or(|name| ["export", "local", "declare", "readonly", "typeset"].contains(&&**name));
        if is_declaration {
            assignments.iter().try_for_each(|assignment| self.assign(assignment))?;
            return Ok(if words.is_empty() { self.status } else { Some(true) });
        }
        let run = |shell: &mut Self| {
            assignments.iter().try_for_each(|assignment| shell.assign(assignment))?;
            shell.here = here;
            let arguments: Vec<Chunk> = words.iter().map(|word| shell.chunk(word)).collect();
            shell.run(&arguments)
        };
        // The variables that precede a command hold only for it. It may be `read`, whose variables must stay.
        let names = assignments.iter().map(|assignment| &assignment.name);
        let outer: Vec<_> = names.map(|name| (name, self.scope.variables.get(name).cloned())).collect();
        let weight = outer.iter().flat_map(|(_, values)| values).flatten().map(String::len).sum();
        self.ledger.charge_text(weight, &self.here)?;
        let status = run(self)?;
        for (name, values) in outer {
            self.scope.variables.remove(name);
            self.scope.variables.extend(values.map(|values| (name.clone(), values)));
        }
        Ok(status)
    }

    fn assign(&mut self, assignment: &Assignment) -> Result<(), Error> {
        let mut values = if assignment.is_array {
            self.fields(&assignment.words)?
        } else {
            vec![self.text(&assignment.words[0])?]
        };
        values.iter().for_each(|value| self.ledger.secrets().learn_pair(&assignment.name, value));
        let variable = self.scope.variables.entry(assignment.name.clone()).or_default();
        if let Some(at) = assignment.index {
            variable.resize(variable.len().max(usize::from(at) + 1), String::new());
            variable[usize::from(at)] = values.concat();
            return self.ledger.charge_text(24 * variable.len(), &self.here);
        }
        match (assignment.appends, variable.first_mut()) {
            (true, Some(first)) if !assignment.is_array => *first += &values.concat(),
            (true, _) => variable.append(&mut values),
            (false, _) => *variable = values,
        }
        Ok(())
    }

    fn branches(&mut self, branches: &[(Script, Script)]) -> Result<Status, Error> {
        let mut is_guess = false;
        for (at, (condition, body)) in branches.iter().enumerate() {
            let outcome = self.script(condition)?;
            is_guess |= outcome.is_none();
            let status = match outcome {
                Some(false) => self.skip_all(body).map(|()| None)?,
                _ if is_guess => self.guess(|shell| shell.script(body))?,
                _ => self.script(body)?,
            };
            if outcome == Some(true) {
                branches[at + 1..].iter().try_for_each(|(_, body)| self.skip_all(body))?;
                return Ok(status);
            }
        }
        Ok((!is_guess).then_some(true))
    }

    fn while_loop(&mut self, condition: &Script, runs_if: bool, body: &Script) -> Result<Status, Error> {
        let waits = self.waits;
        self.loops += 1;
        for round in 0..ROUNDS_MAX {
            match self.script(condition)? {
                Some(outcome) if outcome != runs_if => break,
                Some(_) if round < WAITING_ROUNDS_MAX || self.waits == waits => {
                    if !self.round(body)? {
                        break;
                    }
                }
                Some(_) => break,
                None => {
                    self.guess(|shell| shell.script(body))?;
                    break;
                }
            }
        }
        self.loops -= 1;
        Ok(Some(true))
    }

    /// Evaluates the body of a loop once, and returns whether the loop goes on.
    fn round(&mut self, body: &Script) -> Result<bool, Error> {
        self.ledger.charge_step(&self.here)?;
        self.script(body)?;
        let flow = self.flow;
        if matches!(flow, Flow::Break | Flow::Continue) {
            self.flow = Flow::Next;
        }
        Ok(matches!(flow, Flow::Next | Flow::Continue))
    }

    fn case(&mut self, word: &Word, arms: &[(Vec<Word>, Script)]) -> Result<Status, Error> {
        let value = self.text(word)?;
        for (patterns, body) in arms {
            if crate::input::unknown::is_in(&value) {
                self.guess(|shell| shell.script(body))?;
                continue;
            }
            for pattern in patterns {
                if expand::fits(&self.pattern(pattern)?, &value) {
                    return self.script(body);
                }
            }
            self.skip_all(body)?;
        }
        Ok(Some(true))
    }
}
