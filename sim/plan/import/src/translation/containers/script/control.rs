//! Evaluates lists, pipelines, branches, loops and functions.

use super::values::{self, Cause};
use super::{Context, Dialect, Flow, ROUNDS_MAX, Shell, Status, Step, Variable};
use crate::Error;
use crate::translation::containers::files::Chunk;
use crate::translation::formats::shell::{Assignment, Command, Kind, Pipeline, Script, Statement, Word};
use crate::translation::input::limits::check_depth;
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;
use crate::translation::redis::options::{is_shared, present};
use std::cell::Cell;

/// A loop that sleeps or asks a server, and that has run this often, is taken to wait for something that happens in the end.
const WAITING_ROUNDS_MAX: usize = 30;

/// The built-ins after which a shell other than bash keeps the variables that precede them.
const SPECIAL: &str = ": . eval exec set shift unset trap break continue return exit";

/// What decides whether a branch runs.
enum Guard<'s> {
    Commands(&'s Script),
    Patterns(&'s str, &'s [Word]),
}

impl<'a> Shell<'a> {
    pub(super) fn script(&mut self, script: &Script) -> Result<Status, Error> {
        let mut status = Status::OK;
        for statement in script {
            if self.flow != Flow::Next {
                break;
            }
            status = if statement.is_background {
                self.background(statement)?
            } else {
                self.statement(statement)?
            };
            self.status = status;
        }
        Ok(status)
    }

    fn statement(&mut self, statement: &Statement) -> Result<Status, Error> {
        let mut status = Status::OK;
        for (at, (runs_if, pipeline)) in statement.pipelines.iter().enumerate() {
            if self.flow != Flow::Next {
                break;
            }
            let is_condition =
                self.context.is_condition || pipeline.is_negated || at + 1 < statement.pipelines.len();
            let run = |shell: &mut Self| {
                shell.within(Context { is_condition, ..shell.context }, &|shell| shell.pipeline(pipeline))
            };
            status = match (*runs_if, status) {
                (Some(wanted), Status::Code(code)) if wanted != (code == 0) => {
                    self.skip(pipeline).map(|()| status)?
                }
                (Some(wanted), Status::Open(cause)) => {
                    let (follows_cd, reached) =
                        (self.scope.folders_by_status.is_some(), Cell::new(String::new()));
                    let run = |shell: &mut Self| {
                        let status = run(shell)?;
                        let entered = shell.scope.folders_by_status.as_ref().map(|[entered, _]| entered);
                        reached.set(entered.unwrap_or(&shell.scope.working_dir).clone());
                        Ok(status)
                    };
                    let status = self
                        .by_status(cause, wanted, &run, &|_| Ok(if wanted { status } else { Status::OK }))?;
                    // If `cd a && b` succeeds, then `cd` has succeeded too.
                    if follows_cd && wanted {
                        self.scope.folders_by_status = Some([reached.take(), self.scope.working_dir.clone()]);
                    }
                    status
                }
                _ => run(self)?,
            };
            self.status = status;
        }
        Ok(status)
    }

    /// Evaluates a job at once. Unless it starts a server itself, the files that it changes may be read before or after the change.
    fn background(&mut self, statement: &Statement) -> Result<Status, Error> {
        let (accesses, launches, input) =
            (self.accesses.len(), self.started.launches.len(), self.input.take());
        self.nested(&|shell| {
            shell.context.is_in_background = true;
            shell.statement(statement)
        })?;
        self.input = input;
        if launches == self.started.launches.len() {
            self.mark_changed_files(accesses, "a_background_job")?;
        }
        Ok(Status::OK)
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
        if let Some(option) = words.find(|word| is_shared(&present(word))) {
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

    fn pipeline(&mut self, pipeline: &Pipeline) -> Result<Status, Error> {
        let (status, is_compound) = match &pipeline.commands[..] {
            [only] => {
                let is_compound = matches!(
                    only.kind,
                    Kind::If(_) | Kind::While { .. } | Kind::For { .. } | Kind::Case { .. } | Kind::Group(_)
                );
                (self.command(only)?, is_compound)
            }
            commands => (self.stages(commands)?, false),
        };
        if self.flow != Flow::Next {
            return Ok(status);
        }
        if !self.context.is_condition && !is_compound && status != Status::OK {
            return self.failed(status);
        }
        if let Some(folders) = self.scope.folders_by_status.as_mut().filter(|_| pipeline.is_negated) {
            folders.reverse();
        }
        Ok(if pipeline.is_negated { status.negated() } else { status })
    }

    /// Applies `set -e` and the trap `ERR` to a command that has or may have failed.
    fn failed(&mut self, status: Status) -> Result<Status, Error> {
        if self.scope.on_error.is_some() && matches!(status, Status::Code(_)) {
            self.refuse("trap", "a command fails here, and we do not imitate the trap `ERR`");
        }
        if self.is_on("errexit")
            && let Some([entered, _]) = self.scope.folders_by_status.take()
        {
            self.scope.working_dir = entered;
        }
        match status {
            _ if !self.is_on("errexit") => Ok(status),
            Status::Open(Cause::Other) if self.context.is_in_subshell => {
                self.either(Cause::Other, &|shell| Ok(shell.exit(status)), &|_| Ok(Status::OK))
            }
            Status::Open(_) => Ok(status),
            Status::Code(_) => Ok(self.exit(status)),
        }
    }

    /// Ends the script or the subshell.
    pub(super) fn exit(&mut self, status: Status) -> Status {
        let is_error = matches!(status, Status::Code(1..)) && !self.context.is_in_subshell;
        self.flow = if is_error { Flow::Abort } else { Flow::Exit };
        if is_error && self.guesses.is_empty() {
            self.aborted_at.get_or_insert_with(|| self.here.clone());
        }
        status
    }

    /// Evaluates the commands of a pipeline one after the other.
    fn stages(&mut self, commands: &[Command]) -> Result<Status, Error> {
        self.scope.folders_by_status = None;
        let (start, mut status, mut piped) = (self.accesses.len(), Status::OK, None);
        for (at, command) in commands.iter().enumerate() {
            let outer = piped.take().map(|text| self.input.replace(text));
            let (own_start, run) =
                (self.accesses.len(), |shell: &mut Self| shell.nested(&|shell| shell.command(command)));
            let own = match at + 1 < commands.len() {
                true => {
                    let (own, output) = self.capture(&run)?;
                    piped = Some(output.text);
                    own
                }
                false => run(self)?,
            };
            if let Some(outer) = outer {
                self.input = outer;
            }
            self.check_race(start, own_start)?;
            status = if own == Status::OK && self.is_on("pipefail") { status } else { own };
        }
        Ok(status)
    }

    fn command(&mut self, command: &Command) -> Result<Status, Error> {
        self.here = self.source.place_of(command.line);
        self.scope.folders_by_status = None;
        self.ledger.charge_step(&self.here)?;
        self.depth += 1;
        check_depth(self.depth, &self.here)?;
        if self.is_on("xtrace") {
            self.complain(&values::result_of("set_x"))?;
        }
        let redirects = &command.redirects;
        let status = match &command.kind {
            Kind::Simple { assignments, words } => {
                self.substituted = None;
                // The words are expanded first, so `echo "$(cat file)" > file` reads the file before it is emptied.
                let words = self.fields(words)?;
                match &words[..] {
                    [name] if name == "exec" => self.redirect_script(redirects)?,
                    [] if assignments.is_empty() && self.is_short_for_cat(redirects) => {
                        self.redirected(redirects, &|shell| shell.cat(&[]))?
                    }
                    _ => self.redirected(redirects, &|shell| shell.simple(assignments, &words))?,
                }
            }
            kind => self.redirected(redirects, &|shell| shell.compound(kind))?,
        };
        self.depth -= 1;
        Ok(status)
    }

    fn compound(&mut self, kind: &Kind) -> Result<Status, Error> {
        match kind {
            Kind::If(branches) => self.branches(&Vec::from_iter(
                branches.iter().map(|(condition, body)| (Guard::Commands(condition), body)),
            )),
            Kind::Case { word, arms } => {
                let value = self.text(word)?;
                self.branches(&Vec::from_iter(
                    arms.iter().map(|(patterns, body)| (Guard::Patterns(&value, patterns), body)),
                ))
            }
            Kind::While { condition, runs_if, body } => {
                let context = Context { is_in_loop: true, may_wait: true, ..self.context };
                self.within(context, &|shell| shell.while_loop(condition, *runs_if, body))
            }
            Kind::For { name, words, body } => {
                let values = self.fields(words)?;
                self.within(Context { is_in_loop: true, ..self.context }, &|shell| {
                    shell.for_loop(name, &values, body)
                })
            }
            Kind::Group(script) => self.script(script),
            Kind::Subshell(script) => self.nested(&|shell| shell.script(script)),
            Kind::Function(name, body) => {
                self.scope.functions.insert(name.clone(), (body.clone(), self.source.clone()));
                Ok(Status::OK)
            }
            Kind::Test(words) => self.double_brackets(words),
            Kind::Arithmetic(word) => {
                let text = self.arithmetic(word)?;
                Ok(if unknown::is_in(&text) {
                    Status::Open(Cause::of(&text))
                } else {
                    Status::of(text != "0")
                })
            }
            Kind::Simple { .. } => Ok(Status::OK),
        }
    }

    fn simple(&mut self, assignments: &[Assignment], words: &[String]) -> Result<Status, Error> {
        let Some(name) = words.first() else {
            for assignment in assignments {
                let values = self.assigned(assignment)?;
                self.assign(assignment, values)?;
            }
            return Ok(self.substituted.unwrap_or(Status::OK));
        };
        if is_listed("export local declare readonly typeset", name) {
            return self.declare(name, &Vec::from_iter(words[1..].iter().map(String::as_str)), assignments);
        }
        // The variables that precede a command hold only for it. It may be `read`, whose variables must stay.
        let mut outer = Vec::new();
        let are_kept = self.scope.dialect != Dialect::Bash && is_listed(SPECIAL, name);
        for assignment in assignments {
            let values = self.assigned(assignment)?;
            // The variable is saved after the expansion, because an assignment by `${name:=value}` outlasts the command.
            let variable = self.scope.variables.get(&assignment.name).cloned();
            let weight = variable.iter().flat_map(|variable| &variable.values).map(String::len).sum();
            self.ledger.charge_text(weight, &self.here)?;
            outer.push((&assignment.name, variable));
            self.assign(assignment, values)?;
            let variable = self.scope.variables.entry(assignment.name.clone()).or_default();
            variable.values.truncate(1);
            variable.is_array = false;
            variable.is_exported |= !are_kept || name == "exec";
        }
        let status = self.run(&Vec::from_iter(words.iter().map(|word| self.chunk(word))))?;
        for (name, variable) in outer.into_iter().rev().filter(|_| !are_kept) {
            self.restore(name.clone(), variable);
        }
        Ok(status)
    }

    fn restore(&mut self, name: String, variable: Option<Variable>) {
        match variable {
            Some(variable) => self.scope.variables.insert(name, variable),
            None => self.scope.variables.remove(&name),
        };
    }

    /// Evaluates a function that `source` defines.
    pub(super) fn call(&mut self, body: &Command, source: Chunk, words: &[&str]) -> Result<Status, Error> {
        let outer_source = std::mem::replace(&mut self.source, source);
        let outer = std::mem::replace(
            &mut self.scope.arguments,
            words.iter().map(|word| (*word).to_owned()).collect(),
        );
        self.scope.hidden.push(Default::default());
        let status = self.until_return(&|shell| shell.command(body))?;
        for (name, variable) in self.scope.hidden.pop().unwrap_or_default() {
            self.restore(name, variable);
        }
        (self.source, self.scope.arguments) = (outer_source, outer);
        Ok(status)
    }

    /// Evaluates a function or a sourced script.
    pub(super) fn until_return(&mut self, inner: Step<'_, 'a>) -> Result<Status, Error> {
        let mark = self.pending.len();
        let status = self.within(Context { can_return: true, is_in_loop: false, ..self.context }, inner)?;
        Ok(self.arrive(Flow::Return, mark, status))
    }

    fn condition(&mut self, script: &Script) -> Result<Status, Error> {
        self.within(Context { is_condition: true, ..self.context }, &|shell| shell.script(script))
    }

    /// Evaluates the first branch whose guard holds.
    fn branches(&mut self, branches: &[(Guard<'_>, &Script)]) -> Result<Status, Error> {
        for (at, (guard, body)) in branches.iter().enumerate() {
            let rest = &branches[at + 1..];
            let outcome = match guard {
                Guard::Commands(script) => self.condition(script)?,
                Guard::Patterns(value, patterns) => self.fits_any(value, patterns)?,
            };
            match outcome {
                _ if self.flow != Flow::Next => return Ok(outcome),
                Status::OK => {
                    let status = self.script(body)?;
                    return rest.iter().try_for_each(|(_, body)| self.skip_all(body)).map(|()| status);
                }
                Status::Code(_) => self.skip_all(body)?,
                Status::Open(cause) => {
                    return self
                        .by_status(cause, true, &|shell| shell.script(body), &|shell| shell.branches(rest));
                }
            }
        }
        Ok(Status::OK)
    }

    fn for_loop(&mut self, name: &str, values: &[String], body: &Script) -> Result<Status, Error> {
        let (mark, mut status) = (self.pending.len(), Status::OK);
        for value in values {
            let round = |shell: &mut Self| {
                shell.set(name, vec![value.clone()]);
                shell.round(body)
            };
            // A value that is not known may stand for any number of words.
            status = match self.is_empty(value) {
                Status::Open(cause) => self.some_rounds(cause, &round)?,
                Status::Code(_) => round(self)?,
            };
            if self.flow != Flow::Next {
                break;
            }
        }
        Ok(self.arrive(Flow::Break, mark, status))
    }

    fn while_loop(&mut self, condition: &Script, runs_if: bool, body: &Script) -> Result<Status, Error> {
        let (waits, mark, here) = (self.waits, self.pending.len(), self.here.clone());
        let (mut status, mut rounds, mut earlier) = (Status::OK, 0, None);
        while self.flow == Flow::Next {
            let unread = self.unread();
            let outcome = self.condition(condition)?;
            let is_waiting = self.waits != waits && self.unread() == unread;
            let doubt = match outcome {
                _ if self.flow != Flow::Next => {
                    status = outcome;
                    break;
                }
                Status::Code(code) if (code == 0) != runs_if => break,
                Status::Open(cause) => Some(cause),
                _ if self.pending.len() > mark && self.unread() == unread => self.doubt(),
                _ if is_waiting
                    && (rounds >= WAITING_ROUNDS_MAX || earlier.as_ref() == Some(&self.scope.variables)) =>
                {
                    Some(Cause::Network)
                }
                _ => None,
            };
            if let Some(cause) = doubt {
                status = self.some_rounds(cause, &|shell| {
                    let status = shell.round(body)?;
                    if shell.flow == Flow::Next {
                        shell.condition(condition)?;
                    }
                    Ok(status)
                })?;
                break;
            }
            if rounds == ROUNDS_MAX {
                self.cannot_follow(&here, "a loop", &format!("it does not end within {ROUNDS_MAX} rounds"));
                break;
            }
            earlier = if is_waiting { Some(self.copy_of_scope()?.variables) } else { None };
            status = self.round(body)?;
            rounds += usize::from(self.unread() == unread);
        }
        Ok(self.arrive(Flow::Break, mark, status))
    }

    /// Evaluates rounds whose number is not known, until they make no further variable unknown.
    fn some_rounds(&mut self, cause: Cause, round: Step<'_, 'a>) -> Result<Status, Error> {
        let mut status = Status::OK;
        for _ in 0..3 {
            let earlier = self.copy_of_scope()?.variables;
            status = self.either(cause, round, &|_| Ok(Status::OK))?;
            if earlier == self.scope.variables {
                break;
            }
        }
        Ok(status)
    }

    /// Evaluates the body of a loop once.
    fn round(&mut self, body: &Script) -> Result<Status, Error> {
        self.ledger.charge_step(&self.here)?;
        let mark = self.pending.len();
        let status = self.script(body)?;
        Ok(self.arrive(Flow::Continue, mark, status))
    }
}
