//! Parses lists, pipelines, compound commands and redirections.

use super::{
    Assignment, Command, Kind, Parsed, Parser, Part, Pending, Piece, Pipeline, Redirect, Script, Source,
    Statement, Word,
};
use crate::translation::formats::interpolation::name_length;
use std::cell::OnceCell;
use std::rc::Rc;

/// The reserved words that end a list of commands.
const CLOSING: [&str; 8] = ["then", "elif", "else", "fi", "do", "done", "esac", "}"];

/// The commands whose arguments are assignments.
const DECLARING: [&str; 5] = ["export", "local", "declare", "readonly", "typeset"];

impl Parser {
    pub(super) fn script(&mut self) -> Parsed<Script> {
        self.nested(|parser| {
            let mut script = Vec::new();
            loop {
                parser.skip_lines()?;
                if parser.is_at_end_of_list() {
                    return Ok(script);
                }
                script.push(parser.statement()?);
            }
        })
    }

    fn is_at_end_of_list(&self) -> bool {
        let rest = self.rest();
        rest.is_empty()
            || rest.starts_with(')')
            || rest.starts_with(";;")
            || CLOSING.iter().any(|word| self.is_at(word))
    }

    /// Parses a list that must have a command.
    fn body(&mut self) -> Parsed<Script> {
        let script = self.script()?;
        if script.is_empty() { Err(self.error()) } else { Ok(script) }
    }

    fn statement(&mut self) -> Parsed<Statement> {
        let mut pipelines = vec![(None, self.pipeline()?)];
        while let Some(runs_if) = if self.eat("&&") { Some(true) } else { self.eat("||").then_some(false) } {
            self.skip_lines()?;
            pipelines.push((Some(runs_if), self.pipeline()?));
        }
        let is_background = self.eat("&");
        if !is_background && !self.is_at_end_of_list() && !self.eat(";") && self.peek() != Some('\n') {
            return Err(self.error());
        }
        Ok(Statement { pipelines, is_background })
    }

    fn pipeline(&mut self) -> Parsed<Pipeline> {
        let (start, is_negated) = (self.at, self.keyword("!"));
        let mut commands = vec![self.command()?];
        while !self.rest().starts_with("||") && self.eat("|") {
            if let Some(last) = commands.last_mut().filter(|_| self.eat("&")) {
                self.only_in_bash("|&");
                last.redirects.push(Redirect::Duplicate { descriptor: 2, other: 1 });
            }
            self.skip_lines()?;
            commands.push(self.command()?);
        }
        Ok(Pipeline { is_negated, commands, source: Source(self.text.clone(), start..self.at) })
    }

    fn command(&mut self) -> Parsed<Command> {
        self.skip_blanks();
        let (line, mut redirects) = (self.line, Vec::new());
        let kind = match self.compound()? {
            Some(kind) => kind,
            None => self.simple(&mut redirects)?,
        };
        while self.redirect(&mut redirects)? {}
        Ok(Command { kind, redirects, line })
    }

    fn compound(&mut self) -> Parsed<Option<Kind>> {
        let kind = if self.keyword("if") {
            self.if_clause()?
        } else if self.is_at("while") || self.is_at("until") {
            let runs_if = self.keyword("while") || !self.keyword("until");
            Kind::While { condition: self.body()?, runs_if, body: self.loop_body()? }
        } else if self.keyword("for") {
            self.for_clause()?
        } else if self.keyword("case") {
            self.case_clause()?
        } else if self.keyword("{") {
            Kind::Group(self.script_until("}")?)
        } else if self.keyword("[[") {
            self.beyond_dash("[[");
            self.test()?
        } else if self.eat("((") {
            self.only_in_bash("((");
            Kind::Arithmetic(self.arithmetic()?)
        } else if self.eat("(") {
            let script = self.body()?;
            self.expect(")")?;
            Kind::Subshell(script)
        } else {
            return self.function();
        };
        Ok(Some(kind))
    }

    fn if_clause(&mut self) -> Parsed<Kind> {
        let mut branches = vec![(self.script_until("then")?, self.body()?)];
        while self.keyword("elif") {
            branches.push((self.script_until("then")?, self.body()?));
        }
        if self.keyword("else") {
            branches.push((Vec::new(), self.body()?));
        }
        if self.keyword("fi") { Ok(Kind::If(branches)) } else { Err(self.error()) }
    }

    fn for_clause(&mut self) -> Parsed<Kind> {
        let name = self.name();
        let mut words = Vec::new();
        if self.eat("((") {
            self.only_in_bash("for ((");
            // A counting loop is evaluated like one whose condition is not known.
            let kind = Kind::Arithmetic(self.arithmetic()?);
            let commands = vec![Command { kind, redirects: Vec::new(), line: self.line }];
            let pipeline = Pipeline { is_negated: false, commands, source: Source(self.text.clone(), 0..0) };
            let condition = vec![Statement { pipelines: vec![(None, pipeline)], is_background: false }];
            return Ok(Kind::While { condition, runs_if: true, body: self.loop_body()? });
        } else if self.keyword("in") {
            while let Some(word) = self.word()? {
                words.push(word);
            }
        } else {
            let all =
                Piece::Parameter { name: "@".to_owned(), index: None, operator: "", argument: Vec::new() };
            words.push(vec![Part { piece: all, is_quoted: true }]);
        }
        Ok(Kind::For { name, words, body: self.loop_body()? })
    }

    fn loop_body(&mut self) -> Parsed<Script> {
        self.skip_blanks();
        self.eat(";");
        self.skip_lines()?;
        if self.keyword("do") { self.script_until("done") } else { Err(self.error()) }
    }

    fn case_clause(&mut self) -> Parsed<Kind> {
        let (word, mut arms) = (self.required_word()?, Vec::new());
        self.skip_lines()?;
        self.expect("in")?;
        loop {
            self.skip_lines()?;
            if self.keyword("esac") {
                return Ok(Kind::Case { word, arms });
            }
            self.eat("(");
            let mut patterns = vec![self.required_word()?];
            while self.eat("|") {
                patterns.push(self.required_word()?);
            }
            self.expect(")")?;
            arms.push((patterns, self.script()?));
            self.eat(";;");
        }
    }

    fn test(&mut self) -> Parsed<Kind> {
        let mut words: Vec<Word> = Vec::new();
        loop {
            self.skip_lines()?;
            if self.keyword("]]") {
                return if is_condition(&words) { Ok(Kind::Test(words)) } else { Err(self.error()) };
            }
            let is_regex = words.last().is_some_and(|word| literal(word).as_deref() == Some("=~"));
            let operator =
                ["&&", "||", "(", ")", "<", ">"].into_iter().find(|operator| !is_regex && self.eat(operator));
            words.push(match operator {
                Some(operator) => vec![Part { piece: Piece::Text(operator.to_owned()), is_quoted: false }],
                None if is_regex => self.parts(&|c| c.is_ascii_whitespace(), false)?,
                None => self.required_word()?,
            });
        }
    }

    fn function(&mut self) -> Parsed<Option<Kind>> {
        let has_keyword = self.keyword("function");
        let rest = self.rest();
        let length =
            rest.find(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c)).unwrap_or(rest.len());
        if length == 0 || !has_keyword && !rest[length..].trim_start_matches(' ').starts_with("()") {
            return Ok(None);
        }
        let name = rest[..length].to_owned();
        if has_keyword {
            self.beyond_dash("function");
        }
        self.advance(length);
        self.skip_blanks();
        self.eat("()");
        self.skip_lines()?;
        Ok(Some(Kind::Function(name, Rc::new(self.nested(Parser::command)?))))
    }

    fn simple(&mut self, redirects: &mut Vec<Redirect>) -> Parsed<Kind> {
        let (mut assignments, mut words, mut declares) = (Vec::new(), Vec::<Word>::new(), false);
        loop {
            if self.redirect(redirects)? {
                continue;
            }
            if let Some(assignment) = if words.is_empty() || declares { self.assignment()? } else { None } {
                assignments.push(assignment);
            } else if let Some(word) = self.word()? {
                declares |=
                    words.is_empty() && literal(&word).is_some_and(|name| DECLARING.contains(&&*name));
                words.push(word);
            } else if assignments.is_empty() && words.is_empty() && redirects.is_empty() {
                return Err(self.error());
            } else {
                return Ok(Kind::Simple { assignments, words });
            }
        }
    }

    fn assignment(&mut self) -> Parsed<Option<Assignment>> {
        let length = name_length(self.rest());
        let after = &self.rest()[length..];
        let digits = after
            .strip_prefix('[')
            .map(|rest| rest.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default());
        let digits = digits.filter(|digits| after[digits.len() + 1..].starts_with("]="));
        let (index, brackets) =
            (digits.and_then(|digits| digits.parse().ok()), digits.map_or(0, |digits| digits.len() + 2));
        if length == 0 || index.is_none() && !after.starts_with('=') && !after.starts_with("+=") {
            return Ok(None);
        }
        let name = self.rest()[..length].to_owned();
        self.advance(length + brackets);
        let appends = self.eat("+");
        self.expect("=")?;
        let (is_array, mut words) = (self.eat("("), Vec::new());
        if is_array || appends || index.is_some() {
            self.only_in_bash(if appends { "+=" } else { "name=(..)" });
        }
        if is_array {
            while self.skip_lines().map(|()| !self.eat(")"))? {
                words.push(self.required_word()?);
            }
        } else {
            words.push(self.parts(&super::words::ends_word, false)?);
        }
        Ok(Some(Assignment { name, index, appends, is_array, words }))
    }

    /// Parses a redirection, and returns whether there was one.
    fn redirect(&mut self, redirects: &mut Vec<Redirect>) -> Parsed<bool> {
        self.skip_blanks();
        let rest = self.rest();
        let descriptor =
            rest.chars().next().filter(|_| rest.get(1..2) != Some("&")).and_then(|c| c.to_digit(10));
        let after = &rest[usize::from(descriptor.is_some())..];
        let operators = ["&>>", "&>", ">>", ">&", ">|", "<<<", "<<-", "<<", "<&", ">", "<"];
        let Some(operator) =
            operators.into_iter().find(|operator| after.starts_with(operator) && !after.starts_with("<("))
        else {
            return Ok(false);
        };
        self.advance(usize::from(descriptor.is_some()) + operator.len());
        let mut word = self.required_word()?;
        let is_input = operator.starts_with('<');
        let descriptor = descriptor.map_or(usize::from(!is_input), |digit| digit as usize);
        let redirect = match operator {
            "<" => Redirect::Input(word),
            "<<<" => {
                self.only_in_bash("<<<");
                word.push(Part { piece: Piece::Text("\n".to_owned()), is_quoted: true });
                Redirect::Text(Rc::new(OnceCell::from((word, self.line))))
            }
            "<<" | "<<-" => {
                let body = Rc::new(OnceCell::new());
                let (delimiter, is_literal) =
                    (literal(&word).ok_or_else(|| self.error())?, word.iter().any(|part| part.is_quoted));
                self.pending.push(Pending {
                    delimiter,
                    is_literal,
                    strips_tabs: operator == "<<-",
                    body: body.clone(),
                });
                Redirect::Text(body)
            }
            "<&" => Redirect::Other,
            ">&" => match literal(&word).as_deref() {
                Some("1") => Redirect::Duplicate { descriptor, other: 1 },
                Some("2") => Redirect::Duplicate { descriptor, other: 2 },
                _ => Redirect::Other,
            },
            _ => Redirect::Output { descriptor, path: word, appends: operator.ends_with(">>") },
        };
        let is_standard = if is_input { descriptor == 0 } else { matches!(descriptor, 1 | 2) };
        redirects.push(if is_standard { redirect } else { Redirect::Other });
        if operator.starts_with('&') {
            self.beyond_dash("&>");
            redirects.push(Redirect::Duplicate { descriptor: 2, other: 1 });
        }
        Ok(true)
    }

    /// Reads the bodies of the here-documents that the last line began.
    fn here_documents(&mut self) -> Parsed<()> {
        for Pending { delimiter, is_literal, strips_tabs, body } in std::mem::take(&mut self.pending) {
            let (first, mut text) = (self.line, String::new());
            while let Some(whole) = self.rest().split_inclusive('\n').next().map(str::to_owned) {
                self.advance(whole.len());
                let line = if strips_tabs { whole.trim_start_matches('\t') } else { &whole };
                if line.trim_end_matches('\n') == delimiter {
                    break;
                }
                text.push_str(line);
            }
            let word = match is_literal {
                true => vec![Part { piece: Piece::Text(text), is_quoted: true }],
                false => {
                    let mut inner = Parser::new(&text, first, self.depth);
                    let word = inner.parts(&|_| false, true)?;
                    self.extensions.append(&mut inner.extensions);
                    word
                }
            };
            body.get_or_init(|| (word, first));
        }
        Ok(())
    }

    fn name(&mut self) -> String {
        let name = self.rest()[..name_length(self.rest())].to_owned();
        self.advance(name.len());
        name
    }

    fn script_until(&mut self, closing: &str) -> Parsed<Script> {
        let script = self.body()?;
        if self.keyword(closing) { Ok(script) } else { Err(self.error()) }
    }

    fn is_at(&self, word: &str) -> bool {
        self.rest()
            .strip_prefix(word)
            .is_some_and(|after| after.chars().next().is_none_or(super::words::ends_word))
    }

    /// Takes a reserved word, if it comes next.
    fn keyword(&mut self, word: &str) -> bool {
        self.skip_blanks();
        let is_there = self.is_at(word) && self.eat(word);
        self.skip_blanks();
        is_there
    }

    /// Skips spaces, continued lines and a comment.
    pub(super) fn skip_blanks(&mut self) {
        while self.eat(" ") || self.eat("\t") || self.eat("\r") || self.eat("\x0c") || self.eat("\\\n") {}
        if self.rest().starts_with('#') {
            self.advance(self.rest().find('\n').unwrap_or(self.rest().len()));
        }
    }

    fn skip_lines(&mut self) -> Parsed<()> {
        self.skip_blanks();
        while self.eat("\n") {
            self.here_documents()?;
            self.skip_blanks();
        }
        Ok(())
    }
}

/// Whether each term of `[[ .. ]]` has as many words as its operator needs.
fn is_condition(words: &[Word]) -> bool {
    let plain =
        |word: &Word| literal(word).filter(|_| word.iter().all(|part| !part.is_quoted)).unwrap_or_default();
    let words: Vec<String> =
        words.iter().map(plain).filter(|word| !["(", ")", "!"].contains(&&**word)).collect();
    words.split(|word| word == "&&" || word == "||").all(|term| {
        let is_unary = term
            .first()
            .is_some_and(|first| matches!(first.as_bytes(), [b'-', letter] if letter.is_ascii_alphabetic()));
        if is_unary { term.len() == 2 } else { matches!(term.len(), 1 | 3) }
    })
}

/// Returns the text of a word that has no expansions.
pub(crate) fn literal(word: &Word) -> Option<String> {
    word.iter()
        .map(|part| if let Piece::Text(text) = &part.piece { Some(text.as_str()) } else { None })
        .collect()
}
