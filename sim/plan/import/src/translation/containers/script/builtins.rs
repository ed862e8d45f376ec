//! Evaluates assignments and the built-ins that change the shell itself.

use super::options::{Arguments, OF_SHELLS, SETTINGS};
use super::streams::Sink;
use super::values::{self, Cause};
use super::{Dialect, Flow, Shell, Status};
use crate::Error;
use crate::translation::containers::files::Chunk;
use crate::translation::formats::interpolation::name_length;
use crate::translation::formats::shell::Assignment;
use crate::translation::input::rules::is_listed;
use crate::translation::input::secrets::is_secret_name;
use crate::translation::input::unknown;

const WITH_OPTIONS: &str = ". source break continue eval exec exit return shift cd trap unset read";

fn is_name(word: &str) -> bool {
    !word.is_empty() && name_length(word) == word.len()
}

impl Shell<'_> {
    /// Evaluates a built-in. `None` means that the command is none.
    pub(super) fn builtin(
        &mut self,
        name: &str,
        chunks: &[Chunk],
        words: &[&str],
    ) -> Result<Option<Status>, Error> {
        let status = match name {
            ":" | "true" => Status::OK,
            "[" => match words.strip_suffix(&["]"]) {
                Some(words) => self.test(words)?,
                None => self.refuse("a script", "a `[` has no `]`"),
            },
            "test" => self.test(words)?,
            "set" => self.set_builtin(words),
            "shopt" => self.refuse_option(name, &words.join(" ")),
            _ if !is_listed(WITH_OPTIONS, name) => return Ok(None),
            _ => match Arguments::parse(name, words) {
                // Dash takes `--` for the name of a command.
                Ok(_) if is_listed("eval exec", name) && words.first() == Some(&"--") => {
                    self.refuse_option(name, "--")
                }
                Ok(arguments) => self.with_options(name, &arguments, chunks)?,
                Err(option) => self.refuse_option(name, &option),
            },
        };
        Ok(Some(status))
    }

    fn with_options(
        &mut self,
        name: &str,
        arguments: &Arguments<'_>,
        chunks: &[Chunk],
    ) -> Result<Status, Error> {
        Ok(match (name, &arguments.operands[..]) {
            ("exit" | "return", operands @ ([] | [_])) if name == "exit" || self.context.can_return => {
                let status = match operands.first().map(|code| (code, code.parse())) {
                    None => self.status,
                    Some((_, Ok(code))) => Status::Code(code),
                    Some((code, _)) if unknown::is_in(code) => Status::Open(Cause::of(code)),
                    Some(_) => self.refuse_operands(name),
                };
                self.flow = Flow::Return;
                if name == "exit" { self.exit(status) } else { status }
            }
            ("break" | "continue", [] | ["1"]) if self.context.is_in_loop => {
                self.flow = if name == "break" { Flow::Break } else { Flow::Continue };
                Status::OK
            }
            ("exec", _) => {
                let status = self.run_program(chunks)?;
                (self.flow, self.scope.on_exit) = (Flow::Exit, None);
                status
            }
            ("eval", words) => self.evaluate(&self.chunk(&words.join(" ")))?,
            ("source", _) if self.scope.dialect == Dialect::Dash => {
                self.refuse(name, "the `sh` of this image lacks it; write `.`")
            }
            ("." | "source", [path]) if path.starts_with("/opt/bitnami/scripts/") && !self.exists(path) => {
                self.scope.has_image_defaults |= path.ends_with("-env.sh");
                Status::OK
            }
            // Dash looks for a name without a folder only in `PATH`.
            ("." | "source", [path]) if path.contains('/') || self.scope.dialect != Dialect::Dash => {
                self.until_return(&|shell| shell.script_file(path, false))?
            }
            ("cd", [path]) if !["", "-"].contains(path) => self.change_folder(path)?,
            ("shift", operands @ ([] | [_])) => {
                match operands.first().map_or(Ok(1), |count| count.parse::<usize>()) {
                    Ok(_) if self.scope.arguments.iter().any(|argument| values::has_result(argument)) => {
                        self.refuse_operands(name)
                    }
                    Ok(count) if count <= self.scope.arguments.len() => {
                        self.scope.arguments.drain(..count);
                        Status::OK
                    }
                    Ok(_) if self.scope.dialect == Dialect::Bash => Status::FAILED,
                    _ => self.refuse_operands(name),
                }
            }
            ("unset", names) if arguments.has("-f") => {
                self.scope.functions.retain(|own, _| !names.contains(&&**own));
                Status::OK
            }
            ("unset", names) if names.iter().all(|name| is_name(name)) => {
                for name in names {
                    self.set(name, Vec::new());
                    self.scope.variables.entry((*name).to_owned()).or_default().is_exported = false;
                }
                Status::OK
            }
            ("trap", [action, events @ ..]) if !events.is_empty() => self.trap(action, events),
            ("read", names) if names.iter().chain(&arguments.value("-a")).all(|name| is_name(name)) => {
                self.read(arguments)
            }
            _ => self.refuse_operands(name),
        })
    }

    fn change_folder(&mut self, path: &str) -> Result<Status, Error> {
        let (earlier, target) = (self.scope.working_dir.clone(), self.absolute(path));
        if self.guessed_folders.contains(&target) {
            return Ok(self.refuse_operands("cd"));
        }
        let found = self.has_folder(path);
        if found == Status::FAILED && (self.exists(path) || self.knows_all_at(path)) {
            self.complain(&values::result_of("cd"))?;
            return Ok(Status::Code(if self.scope.dialect == Dialect::Bash { 1 } else { 2 }));
        }
        // A script that neither tests the status nor hides the error relies on a folder of its image.
        if found == Status::OK || !self.context.is_condition && self.sinks[1] == Sink::Log {
            self.scope.working_dir = target;
            self.set("OLDPWD", vec![earlier]);
        } else {
            self.scope.working_dir = format!("/{}", values::result_of("cd"));
            self.set("OLDPWD", vec![values::result_of("cd")]);
            self.scope.folders_by_status = Some([target, earlier]);
        }
        Ok(if found == Status::OK { found } else { Status::UNKNOWN })
    }

    fn trap(&mut self, action: &str, events: &[&str]) -> Status {
        let action = Some(self.chunk(action)).filter(|action| !["", "-"].contains(&&*action.text));
        for event in events {
            match &*event.to_uppercase() {
                "EXIT" | "0" => self.scope.on_exit.clone_from(&action),
                "ERR" => self.scope.on_error.clone_from(&action),
                "DEBUG" | "RETURN" => return self.refuse_operands("trap"),
                _ => {}
            }
        }
        Status::OK
    }

    fn set_builtin(&mut self, words: &[&str]) -> Status {
        match self.apply_settings(words, "") {
            Ok(_) if words.is_empty() => self.refuse_operands("set"),
            Ok((_, count)) => {
                if count < words.len() || words[count - 1] == "--" {
                    self.scope.arguments = words[count..].iter().map(|word| (*word).to_owned()).collect();
                }
                Status::OK
            }
            Err(option) => self.refuse_option("set", &option),
        }
    }

    /// Applies the options of a shell. Returns those that are no settings, and the number of words that all of them take.
    pub(super) fn apply_shell_options(&mut self, words: &[&str]) -> Result<(Vec<String>, usize), String> {
        self.apply_settings(words, OF_SHELLS)
    }

    /// Applies options of `set`, and accepts `others` too. The error is the first option that is not implemented.
    fn apply_settings(&mut self, words: &[&str], others: &str) -> Result<(Vec<String>, usize), String> {
        let (mut found, mut at) = (Vec::new(), 0);
        while let Some(word) = words.get(at).filter(|word| word.starts_with(['-', '+'])) {
            at += 1;
            match *word {
                "--" | "-" => break,
                long if long.starts_with("--") && is_listed(others, long) => continue,
                long if long.starts_with("--") => {
                    return Err(long.split('=').next().unwrap_or(long).to_owned());
                }
                _ => {}
            }
            for letter in word.chars().skip(1) {
                let name = words.get(at).copied().filter(|_| letter == 'o');
                at += usize::from(name.is_some());
                match SETTINGS.iter().find(|(own, long)| *own == Some(letter) || Some(*long) == name) {
                    Some((_, setting)) if word.starts_with('-') => drop(self.scope.settings.insert(setting)),
                    Some((_, setting)) => drop(self.scope.settings.remove(setting)),
                    None if is_listed(others, &format!("-{letter}")) => found.push(format!("-{letter}")),
                    None => {
                        return Err(format!("-{letter} {}", name.unwrap_or_default()).trim_end().to_owned());
                    }
                }
            }
        }
        Ok((found, at))
    }

    /// Takes a line of the standard input into variables.
    fn read(&mut self, arguments: &Arguments<'_>) -> Status {
        let (array, names) = (arguments.value("-a"), &arguments.operands);
        let is_posix = matches!(self.scope.dialect, Dialect::Dash | Dialect::BusyBox);
        if array.is_some() && is_posix || array.is_none() && names.is_empty() {
            return self.refuse_operands("read");
        }
        array.into_iter().for_each(|name| self.make_array(name));
        let taken = self.input.as_mut().map(|input| input.take_line()).unwrap_or_default();
        let whole = taken.string();
        let line = whole.strip_suffix('\n').unwrap_or(&whole);
        if unknown::is_whole(line) || values::has_result(line) || taken.is_conditional() {
            // It may be any number of lines, so the rest of the input is not known either.
            let value = if taken.is_conditional() {
                values::result_of("read")
            } else {
                values::derived(line, "read")
            };
            names.iter().chain(&array).for_each(|name| self.set(name, vec![value.clone()]));
            self.input = Some(self.chunk(&format!("{value}\n")).into());
            return Status::Open(Cause::of(&value));
        }
        if line.contains('\\') && !arguments.has("-r") {
            return self.refuse("read", "we imitate it only with `-r` for a line that has a backslash");
        }
        let separators = self.separators();
        let is_space = |c: char| separators.contains(c) && " \t\n".contains(c);
        let take_field = |rest: &mut &str| {
            let (field, after) = rest.split_at(rest.find(|c| separators.contains(c)).unwrap_or(rest.len()));
            let after = after.trim_start_matches(is_space);
            *rest =
                after.strip_prefix(|c| separators.contains(c)).unwrap_or(after).trim_start_matches(is_space);
            field.to_owned()
        };
        let mut rest = line.trim_matches(is_space);
        if let Some(name) = array {
            self.set(
                name,
                std::iter::from_fn(|| (!rest.is_empty()).then(|| take_field(&mut rest))).collect(),
            );
        }
        for (at, name) in names.iter().enumerate().filter(|_| array.is_none()) {
            let (all, field) = (rest, take_field(&mut rest));
            self.set(
                name,
                vec![if at + 1 == names.len() && !rest.is_empty() { all.to_owned() } else { field }],
            );
        }
        Status::of(whole.ends_with('\n'))
    }

    /// Evaluates `export`, `local` and their relatives. `assignments` are the arguments that the script writes as such.
    pub(super) fn declare(
        &mut self,
        command: &str,
        words: &[&str],
        assignments: &[Assignment],
    ) -> Result<Status, Error> {
        let arguments = match Arguments::parse(command, words) {
            Ok(arguments) => arguments,
            Err(option) => return Ok(self.refuse_option(command, &option)),
        };
        let is_posix = matches!(self.scope.dialect, Dialect::Dash | Dialect::BusyBox);
        if is_posix
            && (is_listed("declare typeset", command)
                || ["-a", "-r", "-x"].iter().any(|option| arguments.has(option)))
        {
            return Ok(
                self.refuse(command, "the `sh` of this image lacks this form; run the script with `bash`")
            );
        }
        let pairs: Vec<(&str, Option<&str>)> = arguments
            .operands
            .iter()
            .map(|word| word.split_once('=').map_or((*word, None), |(name, value)| (name, Some(value))))
            .collect();
        if pairs.iter().any(|(name, _)| !is_name(name)) {
            return Ok(self.refuse(command, "the name of a variable is invalid, or not known here"));
        }
        if command == "local" && self.scope.hidden.is_empty() {
            return Ok(self.refuse(command, "it fails outside of a function"));
        }
        if pairs.is_empty() && assignments.is_empty() {
            return self.print_line(&values::result_of(command));
        }
        // All arguments are expanded before the first one is assigned.
        let values =
            assignments.iter().map(|assignment| self.assigned(assignment)).collect::<Result<Vec<_>, _>>()?;
        let names: Vec<&str> = pairs
            .iter()
            .map(|(name, _)| *name)
            .chain(assignments.iter().map(|assignment| &*assignment.name))
            .collect();
        if is_listed("local declare typeset", command) && !arguments.has("-g") {
            names.iter().for_each(|name| self.make_local(name));
        }
        for (name, value) in pairs.iter().filter_map(|(name, value)| Some((name, (*value)?))) {
            if assignments.iter().any(|assignment| assignment.name == *name) {
                self.refuse_operands(command);
            }
            self.set(name, vec![value.to_owned()]);
        }
        assignments
            .iter()
            .zip(values)
            .try_for_each(|(assignment, values)| self.assign(assignment, values))?;
        for name in names {
            let variable = self.scope.variables.entry(name.to_owned()).or_default();
            variable.is_exported |= command == "export" || arguments.has("-x");
            variable.is_array |= arguments.has("-a");
            variable.is_read_only |= command == "readonly" || arguments.has("-r");
        }
        Ok(Status::OK)
    }

    /// Hides a variable until the current function ends. Only in dash does the local one begin with the same value.
    fn make_local(&mut self, name: &str) {
        let scope = &mut self.scope;
        let Some(frame) = scope.hidden.last_mut().filter(|frame| !frame.contains_key(name)) else { return };
        frame.insert(name.to_owned(), scope.variables.get(name).cloned());
        if let Some(variable) = scope.variables.get_mut(name).filter(|_| scope.dialect != Dialect::Dash) {
            variable.values.clear();
            (variable.is_read_only, variable.is_array) = (false, false);
        }
    }

    /// Expands the right side of an assignment.
    pub(super) fn assigned(&mut self, assignment: &Assignment) -> Result<Vec<String>, Error> {
        if assignment.is_array {
            self.fields(&assignment.words)
        } else {
            Ok(vec![self.text(&assignment.words[0])?])
        }
    }

    pub(super) fn assign(&mut self, assignment: &Assignment, mut values: Vec<String>) -> Result<(), Error> {
        let name = &assignment.name;
        let mut all = match self.scope.variables.get(name) {
            _ if assignment.appends => self.elements(name),
            Some(variable)
                if !assignment.is_array && (variable.values.len() > 1 || assignment.index.is_some()) =>
            {
                variable.values.clone()
            }
            _ => Vec::new(),
        };
        self.ledger.charge_text(all.iter().map(|value| value.len() + 24).sum(), &self.here)?;
        let at = assignment.index.map_or(0, usize::from);
        if assignment.is_array && values.iter().any(|value| value.starts_with('[') && value.contains("]="))
            || at > all.len()
        {
            self.refuse(name, "we do not imitate arrays with gaps or keys");
        }
        match all.get_mut(at).filter(|_| !assignment.is_array) {
            Some(element) if assignment.appends => *element += &values.concat(),
            Some(element) => *element = values.concat(),
            None => all.append(&mut values),
        }
        self.set(name, all);
        if assignment.is_array || assignment.index.is_some() {
            self.make_array(name);
        }
        Ok(())
    }

    fn make_array(&mut self, name: &str) {
        self.scope.variables.entry(name.to_owned()).or_default().is_array = true;
    }

    /// Gives a variable these elements.
    pub(super) fn set(&mut self, name: &str, mut values: Vec<String>) {
        for value in &mut values {
            self.ledger.secrets().learn_pair(name, value);
            if is_secret_name(name) && unknown::is_whole(value) {
                // The label of a password counts as not empty, which must not spread to other values with the same label.
                if unknown::labels(value)
                    .any(|label| values::is_shared(label) && !values::is_never_empty(label))
                {
                    *value = unknown::placeholder(name);
                }
                self.passwords.extend(unknown::labels(value).map(str::to_owned));
            }
        }
        let is_exported = self.is_on("allexport");
        let variable = self.scope.variables.entry(name.to_owned()).or_default();
        variable.is_exported |= is_exported;
        variable.values = values;
        if variable.is_read_only {
            self.refuse(name, "the variable is read-only, so this assignment fails");
        }
    }
}
