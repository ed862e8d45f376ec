//! The syntax of shell scripts, as far as start scripts of containers use it.
//!
//! The parser is our own because it must stop at a stated depth and keep the line of each command. Nothing here runs a program.

mod commands;
mod words;

use crate::translation::input::limits::DEPTH;
use std::rc::Rc;

pub(crate) use commands::literal;

/// Commands that run one after the other.
pub(crate) type Script = Vec<Statement>;

/// Pipelines that are joined by `&&` and `||`.
#[derive(Debug)]
pub(crate) struct Statement {
    /// Each pipeline with the outcome of the one before that lets it run. The first has `None`.
    pub pipelines: Vec<(Option<bool>, Pipeline)>,
    pub is_background: bool,
}

#[derive(Debug)]
pub(crate) struct Pipeline {
    pub is_negated: bool,
    pub commands: Vec<Command>,
    /// The text as it is written.
    pub source: Source,
}

/// A part of a script's text.
#[derive(Debug)]
pub(crate) struct Source(Rc<str>, std::ops::Range<usize>);

impl Source {
    pub fn text(&self) -> &str {
        &self.0[self.1.clone()]
    }
}

#[derive(Debug)]
pub(crate) struct Command {
    pub kind: Kind,
    pub redirects: Vec<Redirect>,
    /// The number of lines between the beginning of the script and the command.
    pub line: usize,
}

#[derive(Debug)]
pub(crate) enum Kind {
    Simple {
        assignments: Vec<Assignment>,
        words: Vec<Word>,
    },
    /// Each branch has a condition and a body. An `else` is a branch with an empty condition.
    If(Vec<(Script, Script)>),
    /// The body runs while the condition has the outcome `runs_if`.
    While {
        condition: Script,
        runs_if: bool,
        body: Script,
    },
    For {
        name: String,
        words: Vec<Word>,
        body: Script,
    },
    Case {
        word: Word,
        arms: Vec<(Vec<Word>, Script)>,
    },
    Group(Script),
    Subshell(Script),
    Function(String, Rc<Command>),
    /// `[[ .. ]]`, whose words are not split.
    Test(Vec<Word>),
    /// `(( .. ))`.
    Arithmetic(Word),
}

#[derive(Debug)]
pub(crate) struct Assignment {
    pub name: String,
    /// The element of an array that it sets.
    pub index: Option<u8>,
    pub appends: bool,
    pub is_array: bool,
    pub words: Vec<Word>,
}

#[derive(Debug)]
pub(crate) enum Redirect {
    /// Standard output (1) or standard error (2) goes to a file.
    Output {
        descriptor: usize,
        path: Word,
        appends: bool,
    },
    Input(Word),
    /// A here-document or here-string, with its first line. The body of a here-document is read after the end of the command's line.
    Text(Rc<std::cell::OnceCell<(Word, usize)>>),
    /// Standard output or standard error goes where the other one goes.
    Duplicate {
        descriptor: usize,
        other: usize,
    },
    /// A descriptor is closed, or is not one of the standard ones.
    Other,
}

pub(crate) type Word = Vec<Part>;

#[derive(Debug)]
pub(crate) struct Part {
    pub piece: Piece,
    pub is_quoted: bool,
}

#[derive(Debug)]
pub(crate) enum Piece {
    Text(String),
    /// `${name[index]operator argument}`. A name that begins with `#` asks for a length, and one with `!` is indirect.
    Parameter {
        name: String,
        index: Option<Word>,
        operator: &'static str,
        argument: Word,
    },
    /// `$( .. )`.
    Output(Script),
    /// `$(( .. ))`.
    Arithmetic(Word),
    /// `<( .. )`.
    Process,
    /// `$'..'` with an escape that is not supported.
    Escapes,
}

/// A use of syntax that POSIX does not define, and that dash lacks.
#[derive(Debug)]
pub(crate) struct Extension {
    pub line: usize,
    pub name: &'static str,
    /// Whether the shell of BusyBox lacks it too.
    pub needs_bash: bool,
}

/// Text that is not a script, or that uses syntax which is not supported.
#[derive(Debug)]
pub(crate) struct SyntaxError {
    pub line: usize,
    pub is_too_deep: bool,
}

type Parsed<T> = Result<T, SyntaxError>;

/// A here-document whose body follows the current line.
struct Pending {
    delimiter: String,
    is_literal: bool,
    strips_tabs: bool,
    body: Rc<std::cell::OnceCell<(Word, usize)>>,
}

struct Parser {
    text: Rc<str>,
    at: usize,
    line: usize,
    depth: usize,
    pending: Vec<Pending>,
    extensions: Vec<Extension>,
}

/// Parses a script, and lists the extensions that it uses.
pub(crate) fn parse(text: &str) -> Parsed<(Script, Vec<Extension>)> {
    let mut parser = Parser::new(text, 0, 0);
    Ok((parser.whole()?, parser.extensions))
}

impl Parser {
    fn new(text: &str, line: usize, depth: usize) -> Parser {
        Parser { text: text.into(), at: 0, line, depth, pending: Vec::new(), extensions: Vec::new() }
    }

    /// Records syntax that bash and BusyBox have.
    fn beyond_dash(&mut self, name: &'static str) {
        self.extensions.push(Extension { line: self.line, name, needs_bash: false });
    }

    /// Records syntax that only bash has.
    fn only_in_bash(&mut self, name: &'static str) {
        self.extensions.push(Extension { line: self.line, name, needs_bash: true });
    }

    fn whole(&mut self) -> Parsed<Script> {
        let script = self.script()?;
        if self.rest().is_empty() { Ok(script) } else { Err(self.error()) }
    }

    fn rest(&self) -> &str {
        &self.text[self.at..]
    }

    fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn advance(&mut self, bytes: usize) {
        self.line += self.rest()[..bytes].matches('\n').count();
        self.at += bytes;
    }

    fn next(&mut self) -> Option<char> {
        self.peek().inspect(|c| self.advance(c.len_utf8()))
    }

    fn eat(&mut self, token: &str) -> bool {
        let is_there = self.rest().starts_with(token);
        if is_there {
            self.advance(token.len());
        }
        is_there
    }

    fn expect(&mut self, token: &str) -> Parsed<()> {
        if self.eat(token) { Ok(()) } else { Err(self.error()) }
    }

    fn error(&self) -> SyntaxError {
        SyntaxError { line: self.line, is_too_deep: false }
    }

    /// Parses something one level deeper.
    fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        if self.depth >= DEPTH {
            return Err(SyntaxError { line: self.line, is_too_deep: true });
        }
        self.depth += 1;
        let parsed = parse(self);
        self.depth -= 1;
        parsed
    }
}
