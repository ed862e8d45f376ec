//! Evaluates the conditions of `test`, `[ .. ]`, `[[ .. ]]` and `case`.

use super::options::{BINARY_TESTS, UNARY_TESTS};
use super::patterns::{self, Posix, Syntax};
use super::values::{self, Cause};
use super::{Dialect, Shell, Status, storage};
use crate::Error;
use crate::translation::formats::shell::{Word, literal};
use crate::translation::input::unknown;

/// The status of a condition that is invalid.
const INVALID: Status = Status::Code(2);

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|own| own == word)
}

/// Returns whether one of two conditions holds.
fn any(one: Status, other: Status) -> Status {
    match (one, other) {
        (Status::OK, _) | (_, Status::OK) => Status::OK,
        (Status::Open(one), Status::Open(other)) => Status::Open(one.max(other)),
        (Status::Open(_), _) => one,
        _ => other,
    }
}

fn both(one: Status, other: Status) -> Status {
    any(one.negated(), other.negated()).negated()
}

fn not(status: Status) -> Status {
    if status == INVALID { status } else { status.negated() }
}

impl Shell<'_> {
    /// Evaluates `test`, which tells operators from operands by the number of its arguments.
    pub(super) fn test(&mut self, words: &[&str]) -> Result<Status, Error> {
        let status = match *words {
            [] => Status::FAILED,
            [value] => self.is_empty(value).negated(),
            [_, "==", _] if self.scope.dialect == Dialect::Dash => {
                self.refuse("a script", "the `sh` of this image lacks `==`; write `=`")
            }
            [left, operator, right] if is_among(BINARY_TESTS, operator) => self.binary(left, operator, right),
            ["!", ref rest @ ..] if rest.len() <= 3 && !rest.contains(&"!") => not(self.test(rest)?),
            [operator, operand] if is_among(UNARY_TESTS, operator) => self.unary(operator, operand)?,
            // This is what remains of a comparison with an empty variable that has no quotes.
            [one, other]
                if (is_among(BINARY_TESTS, one)
                    || is_among(BINARY_TESTS, other) && !one.starts_with('-'))
                    && !unknown::is_in(one) =>
            {
                INVALID
            }
            _ if words.contains(&"-a") || words.contains(&"-o") => self.combined(words)?,
            _ => Status::UNKNOWN,
        };
        if status == INVALID {
            self.complain(&values::result_of("test"))?;
        }
        Ok(status)
    }

    /// Evaluates conditions that `-a` and `-o` join. The shells differ in how they read all but the plain ones.
    fn combined(&mut self, words: &[&str]) -> Result<Status, Error> {
        let is_operand = |word: &str| !word.starts_with('-') && !is_among("( ) ! = == !=", word);
        let mut outcome = Status::FAILED;
        for alternative in words.split(|word| *word == "-o") {
            let mut all = Status::OK;
            for term in alternative.split(|word| *word == "-a") {
                let is_plain = match *term.strip_prefix(&["!"]).unwrap_or(term) {
                    [value] => is_operand(value),
                    [operator, value] => is_among(UNARY_TESTS, operator) && is_operand(value),
                    [left, _, right] => is_operand(left) && is_operand(right),
                    _ => false,
                };
                let own = if is_plain { self.test(term)? } else { INVALID };
                if own == INVALID || own == Status::UNKNOWN {
                    return Ok(Status::UNKNOWN);
                }
                all = both(all, own);
            }
            outcome = any(outcome, all);
        }
        Ok(outcome)
    }

    pub(super) fn double_brackets(&mut self, words: &[Word]) -> Result<Status, Error> {
        if words.iter().any(|word| operator(word) == "(") {
            // The patterns of such a condition may still set the array of matches.
            if words.iter().any(|word| operator(word) == "=~") {
                self.set("BASH_REMATCH", vec![values::result_of("test")]);
            }
            return Ok(Status::UNKNOWN);
        }
        let mut outcome = Status::FAILED;
        for alternative in words.split(|word| operator(word) == "||") {
            let mut all = Status::of(outcome != Status::OK);
            for term in alternative.split(|word| operator(word) == "&&") {
                if all != Status::FAILED {
                    all = both(all, self.term(term)?);
                }
            }
            outcome = any(outcome, all);
        }
        Ok(outcome)
    }

    /// Evaluates one condition of `[[ .. ]]`.
    fn term(&mut self, words: &[Word]) -> Result<Status, Error> {
        let negations = words.iter().take_while(|word| operator(word) == "!").count();
        let status = match &words[negations..] {
            [value] => self.text(value).map(|value| self.is_empty(&value).negated())?,
            [name, operand] if is_among(UNARY_TESTS, &operator(name)) => {
                let operand = self.text(operand)?;
                self.unary(&operator(name), &operand)?
            }
            [left, name, right] => match (self.text(left)?, &*operator(name)) {
                (left, "=" | "==") => self.fits_any(&left, std::slice::from_ref(right))?,
                (left, "!=") => self.fits_any(&left, std::slice::from_ref(right))?.negated(),
                (left, "=~") => self.matches(&left, right)?,
                (left, name) if is_among(BINARY_TESTS, name) => {
                    let right = self.text(right)?;
                    let [left, right] = [left, right].map(|text| self.computed(&text));
                    self.binary(&left, name, &right)
                }
                _ => Status::UNKNOWN,
            },
            _ => Status::UNKNOWN,
        };
        Ok(if negations % 2 == 1 { status.negated() } else { status })
    }

    /// Whether a value fits one of these patterns of the shell.
    pub(super) fn fits_any(&mut self, value: &str, words: &[Word]) -> Result<Status, Error> {
        let mut outcome = Status::FAILED;
        for word in words {
            let pattern = self.pattern(word)?;
            let fits = match patterns::literal(&pattern) {
                Some(text) if !unknown::labels(&pattern).any(|label| label.starts_with("result_of_")) => {
                    self.binary(value, "=", &text)
                }
                _ if pattern == "*" => Status::OK,
                _ if unknown::is_in(value) || unknown::is_in(&pattern) => {
                    Status::Open(Cause::of(&(pattern + value)))
                }
                _ => patterns::wildcards(&pattern)
                    .map_or(Status::UNKNOWN, |regex| Status::of(regex.is_match(value))),
            };
            outcome = any(outcome, fits);
        }
        Ok(outcome)
    }

    /// Evaluates `=~`, for which quoted characters have no special meaning.
    fn matches(&mut self, value: &str, word: &Word) -> Result<Status, Error> {
        let escape = |c: char| "\\.[]()*+?{}|^$".contains(c).then_some('\\').into_iter().chain([c]);
        let source = self.escaped(word, &|text| text.chars().flat_map(escape).collect())?;
        let pattern = Posix::new(&source, Syntax { is_extended: true, ..Syntax::default() });
        let all = format!("{value}{source}");
        let Some(pattern) = pattern.filter(|_| !unknown::is_in(&all)) else {
            self.set("BASH_REMATCH", vec![values::derived(&all, "test")]);
            return Ok(Status::Open(Cause::of(&all)));
        };
        self.ledger.charge_text(pattern.cost(value), &self.here)?;
        let found = pattern.regex.captures(value);
        let groups = match &found {
            Some(groups) if !pattern.is_longest(value, groups) => vec![values::result_of("test")],
            Some(groups) => {
                groups.iter().map(|group| group.map_or("", |group| group.as_str()).to_owned()).collect()
            }
            None => Vec::new(),
        };
        self.set("BASH_REMATCH", groups);
        Ok(Status::of(found.is_some()))
    }

    fn unary(&mut self, operator: &str, operand: &str) -> Result<Status, Error> {
        let is_there = |shell: &mut Self| any(shell.has_file(operand), shell.has_folder(operand));
        Ok(match operator {
            "-n" => self.is_empty(operand).negated(),
            "-z" => self.is_empty(operand),
            "-d" => self.has_folder(operand),
            _ if storage::is_device(operand) => Status::UNKNOWN,
            "-f" => self.has_file(operand),
            "-s" if self.has_file(operand) == Status::OK => {
                let text = self.read_or_missing(operand)?;
                let content =
                    if text.missing.is_some() { text.string().trim_end().to_owned() } else { text.string() };
                if text.is_conditional() || values::has_result(&content) {
                    Status::UNKNOWN
                } else {
                    self.is_empty(&content).negated()
                }
            }
            // A name with an extension is taken to be no folder of the image.
            _ if operand.rsplit('/').next().is_some_and(|name| name.ends_with(".conf"))
                && self.has_file(operand) == Status::FAILED =>
            {
                Status::of(self.has_folder(operand) == Status::OK)
            }
            "-e" | "-r" => is_there(self),
            // The modes of files and the sizes of folders are not known.
            _ => both(is_there(self), Status::UNKNOWN),
        })
    }

    fn binary(&mut self, left: &str, operator: &str, right: &str) -> Status {
        let open = Status::Open(Cause::of(&format!("{left}{right}")));
        let is_known = !unknown::is_in(left) && !unknown::is_in(right);
        if !operator.starts_with('-') {
            let are_equal = match (left, right) {
                _ if is_known => Status::of(left == right),
                ("", value) | (value, "") => self.is_empty(value),
                _ if left == right && !unknown::labels(left).any(values::is_shared) => Status::OK,
                _ => open,
            };
            return if operator == "!=" { are_equal.negated() } else { are_equal };
        }
        let (Ok(left), Ok(right)) = (left.trim().parse::<i64>(), right.trim().parse::<i64>()) else {
            return if is_known { INVALID } else { open };
        };
        Status::of(match operator {
            "-eq" => left == right,
            "-ne" => left != right,
            "-lt" => left < right,
            "-le" => left <= right,
            "-gt" => left > right,
            _ => left >= right,
        })
    }

    /// Whether a value is empty.
    pub(super) fn is_empty(&self, value: &str) -> Status {
        let is_filled = |label: &str| values::is_never_empty(label) || self.passwords.contains(label);
        match value {
            "" => Status::OK,
            _ if unknown::labels(value).any(is_filled)
                || !unknown::replaced(value, &|_| String::new()).is_empty() =>
            {
                Status::FAILED
            }
            _ => Status::Open(Cause::of(value)),
        }
    }
}

/// Returns the text of a word that can be an operator of `[[`, because it has neither quotes nor expansions.
fn operator(word: &Word) -> String {
    literal(word).filter(|_| word.iter().all(|part| !part.is_quoted)).unwrap_or_default()
}
