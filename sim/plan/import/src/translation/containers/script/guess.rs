//! Evaluates both ways from a condition whose outcome is not known, and joins them again.
//!
//! Each way has its own variables, and a variable in which they differ becomes a placeholder. The ways share the files, so the lines that
//! one of them writes are marked as conditional. If one way leaves a loop, a function or the script, all that it skips is conditional too.

use super::values::{self, Cause};
use super::{Flow, Scope, Shell, Status, Step, Variable};
use crate::Error;
use crate::translation::containers::files::{Chunk, Text};
use crate::translation::input::limits::check_depth;
use crate::translation::input::unknown;
use crate::translation::redis::conf::TextLine;
use crate::translation::redis::line::Origin;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The state at the end of one way.
pub(super) struct Way {
    scope: Scope,
    flow: Flow,
    status: Status,
    cause: Cause,
}

impl Way {
    /// Returns the status after this way and another one have met.
    pub(super) fn joined_status(&self, other: Status) -> Status {
        let cause = |status| if let Status::Open(cause) = status { cause } else { self.cause };
        match self.status {
            Status::Code(_) if self.status == other => other,
            _ => Status::Open(self.cause.max(cause(self.status)).max(cause(other))),
        }
    }
}

impl<'a> Shell<'a> {
    /// Returns why the current command may not run, if it may not.
    pub(super) fn doubt(&self) -> Option<Cause> {
        self.guesses.iter().copied().chain(self.pending.iter().map(|way| way.cause)).max()
    }

    /// Returns the number of unknown conditions on which the current command depends.
    pub(super) fn doubts(&self) -> usize {
        self.guesses.len() + self.pending.len()
    }

    /// Evaluates two alternatives, of which one runs.
    pub(super) fn either(
        &mut self,
        cause: Cause,
        first: Step<'_, 'a>,
        second: Step<'_, 'a>,
    ) -> Result<Status, Error> {
        let (scope, status, sinks) = (self.copy_of_scope()?, self.status, self.sinks.clone());
        self.guesses.push(cause);
        check_depth(self.guesses.len(), &self.here)?;
        let step = |shell: &mut Self, inner: Step<'_, 'a>| {
            let unread = shell.unread();
            let status = inner(shell)?;
            if shell.unread() != unread {
                shell.input = Some(shell.chunk(&(cause.choice("read") + "\n")).into());
            }
            if shell.sinks != sinks {
                shell.refuse(
                    "exec",
                    "it redirects the output under a condition that cannot be evaluated here",
                );
            }
            Ok::<_, Error>(status)
        };
        let own = step(self, first)?;
        let way =
            Way { scope: std::mem::replace(&mut self.scope, scope), flow: self.flow, status: own, cause };
        (self.flow, self.status) = (Flow::Next, status);
        let status = step(self, second)?;
        self.guesses.pop();
        Ok(self.join(way, status))
    }

    /// Evaluates the way for a success and the way for a failure of the last command, each in the folder that this outcome implies.
    /// `first_if` is the outcome that leads to `first`.
    pub(super) fn by_status(
        &mut self,
        cause: Cause,
        first_if: bool,
        first: Step<'_, 'a>,
        second: Step<'_, 'a>,
    ) -> Result<Status, Error> {
        let folders = self.scope.folders_by_status.take();
        let step = |shell: &mut Self, has_succeeded: bool, inner: Step<'_, 'a>| {
            if let Some(folders) = &folders {
                shell.scope.working_dir.clone_from(&folders[usize::from(!has_succeeded)]);
            }
            inner(shell)
        };
        self.either(cause, &|shell| step(shell, first_if, first), &|shell| step(shell, !first_if, second))
    }

    /// Lets the ways that have left with `flow` since `mark` arrive here.
    pub(super) fn arrive(&mut self, flow: Flow, mark: usize, mut status: Status) -> Status {
        if self.flow == flow {
            self.flow = Flow::Next;
        }
        let ways: Vec<Way> =
            self.pending.extract_if(mark.min(self.pending.len()).., |way| way.flow == flow).collect();
        for way in ways {
            status = self.join(Way { flow: Flow::Next, ..way }, status);
        }
        status
    }

    /// Joins another way with the current one, or keeps the one that leaves more behind for later.
    fn join(&mut self, mut other: Way, mut status: Status) -> Status {
        if other.flow == self.flow {
            let status = other.joined_status(status);
            self.merge(other.scope, other.cause);
            return status;
        }
        if other.flow < self.flow {
            std::mem::swap(&mut other.scope, &mut self.scope);
            std::mem::swap(&mut other.flow, &mut self.flow);
            std::mem::swap(&mut other.status, &mut status);
        }
        // A container whose script fails has no server, so that way says nothing about the configuration.
        if other.flow != Flow::Abort {
            self.pending.push(other);
        }
        status
    }

    fn merge(&mut self, mut other: Scope, cause: Cause) {
        let own = &mut self.scope;
        for name in own.variables.keys() {
            other.variables.entry(name.clone()).or_default();
        }
        for (name, theirs) in other.variables {
            let ours = own.variables.entry(name.clone()).or_default();
            let mut values = merged(&name, &ours.values, &theirs.values, cause);
            let is_exported = ours.is_exported || theirs.is_exported;
            if [&*ours, &theirs].iter().any(|one| is_exported && !one.is_exported && !one.values.is_empty()) {
                values = vec![cause.choice(&name)];
            }
            *ours = Variable {
                values,
                is_exported,
                is_read_only: ours.is_read_only || theirs.is_read_only,
                is_array: ours.is_array && theirs.is_array,
            };
        }
        for (ours, theirs) in own.hidden.iter_mut().zip(other.hidden) {
            for (name, variable) in theirs {
                ours.entry(name).or_insert(variable);
            }
        }
        own.arguments = merged("arguments", &own.arguments, &other.arguments, cause);
        if own.working_dir != other.working_dir {
            own.working_dir = format!("/{}", values::result_of("cd"));
        }
        own.folders_by_status = None;
        own.has_image_defaults |= other.has_image_defaults;
        let decisive =
            |settings: &BTreeSet<&str>| ["allexport", "noglob"].map(|setting| settings.contains(setting));
        let mut is_alike = decisive(&own.settings) == decisive(&other.settings);
        own.settings.retain(|setting| other.settings.contains(setting));
        is_alike &= own.on_exit.as_ref().map(|action| &action.text)
            == other.on_exit.as_ref().map(|action| &action.text);
        for (name, function) in other.functions {
            is_alike &= Rc::ptr_eq(&own.functions.entry(name).or_insert(function.clone()).0, &function.0);
        }
        if !is_alike {
            self.refuse("a script", "it changes a function, a trap or an option of the shell under a condition that cannot be evaluated here");
        }
    }

    /// Returns a line that stands for changes which cannot be followed, to be appended to `text`.
    pub(super) fn marker(&self, text: &Text, name: &str) -> Text {
        let start = if text.is_unterminated() { "\n" } else { "" };
        Chunk::new(&format!("{start}{}\n", values::result_of(name)), &self.here).into()
    }

    /// Marks a text that may or may not be written.
    pub(super) fn conditional(&self, mut text: Text, cause: Cause) -> Text {
        text.chunks.iter_mut().for_each(|chunk| chunk.origin = Origin::Conditional);
        if text.string().lines().any(|line| values::matters_unnoticed(line, cause)) {
            text.append(self.marker(&text, "a_condition"));
        }
        text
    }

    /// Returns the content of a file that may or may not be replaced.
    pub(super) fn replaced_in_doubt(&self, old: Option<Text>, new: &Text, cause: Cause) -> Text {
        let (before, mut lines) = (old.as_ref().map(Text::lines).unwrap_or_default(), new.lines());
        // The lines that both contents begin or end with stay in any case.
        let is_kept =
            |(old, new): &(&TextLine, &TextLine)| old.text == new.text && old.origin != Origin::Conditional;
        let start = before.iter().zip(&lines).take_while(is_kept).count();
        let end = before[start..].iter().rev().zip(lines[start..].iter().rev()).take_while(is_kept).count();
        let changed = start..lines.len() - end;
        let added: BTreeSet<String> = lines[changed.clone()].iter().map(|line| line.text.clone()).collect();
        let is_lost = |line: &TextLine| !added.contains(&line.text) && values::matters(&line.text, cause);
        let needs_marker = before[start..before.len() - end].iter().any(is_lost)
            || added.iter().any(|line| values::matters_unnoticed(line, cause));
        // Lines that no report would name may still be there.
        let is_harmless =
            |line: &&TextLine| !added.contains(&line.text) && !values::matters(&line.text, Cause::Other);
        let harmless: Vec<TextLine> =
            before[start..before.len() - end].iter().filter(is_harmless).cloned().collect();
        let count = harmless.len() + changed.len();
        lines.splice(start..start, harmless);
        lines[start..start + count].iter_mut().for_each(|line| line.origin = Origin::Conditional);
        let mut text = new.with_lines(lines);
        if needs_marker {
            text.append(self.marker(&text, "a_condition"));
        } else if new.is_unterminated() {
            text = text.unterminated();
        }
        text.may_be_absent = old.as_ref().is_none_or(|old| old.may_be_absent);
        text.missing = text.missing.take().or(old.and_then(|old| old.missing));
        text
    }
}

/// Returns the elements of a variable that has either of two lists of elements.
fn merged(name: &str, one: &[String], other: &[String], cause: Cause) -> Vec<String> {
    if one == other {
        return one.to_vec();
    }
    let (short, long) = if one.concat().len() <= other.concat().len() { (one, other) } else { (other, one) };
    if cause == Cause::Network {
        // Options for the role count as given, like the lines for it that a script writes under such a condition.
        let (start, whole) = (short.join(" "), long.join(" "));
        let more = whole.strip_prefix(&start).and_then(|more| more.trim_start().strip_prefix("--"));
        if more.is_some_and(|more| !more.split(" --").any(|option| values::matters(option, cause))) {
            return long.to_vec();
        }
        let is_word = |values: &[String]| matches!(values, [only] if !only.is_empty() && !only.contains(' ') && unknown::labels(only).all(values::is_never_empty));
        if is_word(one) && is_word(other) {
            return vec![unknown::placeholder("output_of_a_branch")];
        }
    }
    let cause = if values::has_result(&(one.concat() + &other.concat())) { Cause::Other } else { cause };
    let common = one.iter().zip(other).take_while(|(one, other)| one == other).map(|(one, _)| one.clone());
    common.chain([cause.choice(name)]).collect()
}
