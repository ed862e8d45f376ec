//! The standard input, output and error of commands, and their redirections.

use super::values::Cause;
use super::{Dialect, Shell, Status, Step};
use crate::Error;
use crate::translation::containers::files::{Chunk, Text};
use crate::translation::formats::shell::Redirect;

/// Where output goes.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Sink {
    /// The container's log, or another place from which nothing comes back.
    Log,
    /// `/dev/null`.
    Nowhere,
    /// A pipe or `$(..)`, by its position among the captures.
    Capture(usize),
    File(String),
}

/// The output that a pipe or `$(..)` collects.
pub(super) struct Capture {
    pub text: Text,
    /// Why a part of it may not be printed.
    pub doubt: Option<Cause>,
    /// The number of unknown conditions that enclose the capture itself.
    doubts: usize,
}

impl<'a> Shell<'a> {
    pub(super) fn print(&mut self, text: Text) -> Result<Status, Error> {
        self.print_to(1, text).map(|()| Status::OK)
    }

    pub(super) fn print_line(&mut self, line: &str) -> Result<Status, Error> {
        self.print(self.chunk(&format!("{line}\n")).into())
    }

    /// Prints a line to standard error.
    pub(super) fn complain(&mut self, line: &str) -> Result<(), Error> {
        self.print_to(2, self.chunk(&format!("{line}\n")).into())
    }

    fn print_to(&mut self, descriptor: usize, text: Text) -> Result<(), Error> {
        self.send(&self.sinks[descriptor - 1].clone(), text)
    }

    pub(super) fn send(&mut self, sink: &Sink, text: Text) -> Result<(), Error> {
        self.ledger.charge_text(text.weight(), &self.here)?;
        match sink {
            Sink::Log | Sink::Nowhere => {}
            Sink::File(path) => self.append_file(path, text)?,
            Sink::Capture(at) => {
                let doubt = self.doubt().filter(|_| self.doubts() > self.captures[*at].doubts);
                let text = if let Some(cause) = doubt { self.conditional(text, cause) } else { text };
                let capture = &mut self.captures[*at];
                capture.doubt = capture.doubt.max(doubt);
                capture.text.append(text);
            }
        }
        Ok(())
    }

    /// Evaluates something and returns its standard output.
    pub(super) fn capture(&mut self, inner: Step<'_, 'a>) -> Result<(Status, Capture), Error> {
        let at = self.captures.len();
        self.captures.push(Capture { text: Text::default(), doubt: None, doubts: self.doubts() });
        let outer = std::mem::replace(&mut self.sinks[0], Sink::Capture(at));
        let status = inner(self)?;
        self.sinks[0] = outer;
        Ok((status, self.captures.remove(at)))
    }

    /// Reads all of the standard input.
    pub(super) fn take_input(&mut self) -> Text {
        self.input.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Returns the number of bytes that are left in the standard input.
    pub(super) fn unread(&self) -> usize {
        self.input.iter().flat_map(|input| &input.chunks).map(|chunk| chunk.text.len()).sum()
    }

    /// Whether redirections without a command are the `$(< file)` of bash.
    pub(super) fn is_short_for_cat(&mut self, redirects: &[Redirect]) -> bool {
        let is_short = matches!((redirects, &self.sinks[0]), ([Redirect::Input(_)], Sink::Capture(_)));
        if is_short && matches!(self.scope.dialect, Dialect::Dash | Dialect::BusyBox) {
            self.refuse("a script", "the `sh` of this image lacks `$(< file)`; run the script with `bash`");
        }
        is_short
    }

    /// Evaluates something with redirections.
    pub(super) fn redirected(
        &mut self,
        redirects: &[Redirect],
        inner: Step<'_, 'a>,
    ) -> Result<Status, Error> {
        if redirects.is_empty() {
            return inner(self);
        }
        let (outer, open_files) = (self.sinks.clone(), self.open_files.len());
        let input = self.open(redirects)?.map(|text| self.input.replace(text));
        let sinks = self.sinks.clone();
        let status = inner(self)?;
        if self.sinks != sinks {
            self.refuse("exec", "we do not imitate its redirections inside a command that has its own");
        }
        self.sinks = outer;
        self.open_files.truncate(open_files);
        if let Some(input) = input {
            self.input = input;
        }
        Ok(status)
    }

    /// Applies the redirections of `exec` to the rest of the script.
    pub(super) fn redirect_script(&mut self, redirects: &[Redirect]) -> Result<Status, Error> {
        Ok(if self.open(redirects)?.is_some() { self.refuse_operands("exec") } else { Status::OK })
    }

    /// Redirects the output, and returns the new input, if there is one.
    fn open(&mut self, redirects: &[Redirect]) -> Result<Option<Text>, Error> {
        let (mut input, mut input_path, mut has_output) = (None, None, false);
        for redirect in redirects {
            match redirect {
                Redirect::Output { descriptor, path, appends } => {
                    let path = self.target(path)?;
                    // `> log 2> log` mixes the output in a way that depends on messages, which are not imitated anyway.
                    let is_shared =
                        *descriptor == 2 && self.sinks[0] == Sink::File(self.absolute(&path)) && has_output;
                    self.sinks[descriptor - 1] =
                        if is_shared { self.sinks[0].clone() } else { self.sink(&path, *appends)? };
                    has_output = true;
                }
                Redirect::Duplicate { descriptor, other } => {
                    self.sinks[descriptor - 1] = self.sinks[other - 1].clone()
                }
                Redirect::Input(path) => {
                    let path = self.target(path)?;
                    if self.has_file(&path) == Status::FAILED {
                        self.refuse(
                            "a redirection",
                            &format!("{path} is neither mounted nor written by the command"),
                        );
                    }
                    input_path = Some(self.absolute(&path));
                }
                Redirect::Text(body) => {
                    let Some((word, line)) = body.get() else { continue };
                    let text = self.text(word)?;
                    let (place, has_own_lines) = (self.source.place_of(*line), self.source.has_own_lines);
                    (input, input_path) =
                        (Some(Chunk { place, has_own_lines, ..self.chunk(&text) }.into()), None);
                }
                Redirect::Other => drop(self.refuse(
                    "a redirection",
                    "we imitate only standard input, output and error, and do not close them",
                )),
            }
        }
        // A file is read only when the command runs, which is after another redirection may have emptied it.
        if let Some(path) = input_path {
            if self.sinks[0] == Sink::File(path.clone()) {
                self.refuse("a redirection", "the command reads the file to which it writes");
            }
            input = Some(self.read_or_missing(&path)?);
            self.open_files.push(path);
        }
        Ok(input)
    }

    /// Opens a file for writing.
    pub(super) fn sink(&mut self, path: &str, appends: bool) -> Result<Sink, Error> {
        let absolute = self.absolute(path);
        let descriptor = [
            ["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"],
            ["/dev/stderr", "/dev/fd/2", "/proc/self/fd/2"],
        ]
        .iter()
        .position(|names| names.contains(&&*absolute));
        if let Some(sink) = descriptor.map(|at| self.sinks[at].clone()) {
            if matches!(sink, Sink::File(_)) && !appends {
                self.refuse("a redirection", "it empties the file to which the output goes already");
            }
            return Ok(sink);
        }
        if super::storage::is_device(&absolute) || !self.may_change(path) {
            return Ok(if absolute == "/dev/null" { Sink::Nowhere } else { Sink::Log });
        }
        if appends {
            self.check_closed(&absolute);
            self.append_file(&absolute, Text::default())?;
        } else {
            self.write_file(&absolute, Text::default())?;
            self.open_files.push(absolute.clone());
        }
        Ok(Sink::File(absolute))
    }
}
