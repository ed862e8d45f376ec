//! Expands words: variables, command output and arithmetic.

use super::Shell;
use crate::error::Error;
use crate::formats::shell::{Assignment, Piece, Word};
use crate::input::unknown;

/// Patterns are applied only to values up to this length, because matching takes quadratic time.
const PATTERN_INPUT_MAX: usize = 1_000;

/// Whether an assignment reads `$?`.
pub(super) fn reads_status(assignment: &Assignment) -> bool {
    assignment
        .words
        .iter()
        .flatten()
        .any(|part| matches!(&part.piece, Piece::Parameter { name, .. } if name == "?"))
}

/// Whether a text fits a pattern of the shell.
pub(super) fn fits(pattern: &str, text: &str) -> bool {
    matcher(pattern).is_some_and(|regex| regex.is_match(text))
}

/// The `glob` crate backtracks, so a pattern becomes a regular expression, which matches in linear time.
fn matcher(pattern: &str) -> Option<regex_lite::Regex> {
    let (mut regex, mut chars, mut is_in_class) = (String::from("(?s)^"), pattern.chars(), false);
    while let Some(c) = chars.next() {
        match c {
            '\\' => regex += &regex_lite::escape(&chars.next().unwrap_or('\\').to_string()),
            '!' if regex.ends_with('[') && is_in_class => regex.push('^'),
            _ if is_in_class || c == '[' && pattern.contains(']') => {
                regex.push(c);
                is_in_class = c != ']';
            }
            '*' => regex += ".*",
            '?' => regex.push('.'),
            _ => regex += &regex_lite::escape(&c.to_string()),
        }
    }
    super::sed::compile(&(regex + "$"))
}

impl Shell<'_> {
    /// Returns the characters at which values are split into words.
    pub(super) fn separators(&self) -> String {
        self.scope
            .variables
            .get("IFS")
            .map_or_else(|| " \t\n".to_owned(), |values| values.concat().chars().take(10).collect())
    }

    /// Expands words into the arguments of a command. Values without quotes are split at white space.
    pub(super) fn fields(&mut self, words: &[Word]) -> Result<Vec<String>, Error> {
        let (mut fields, separators) = (Vec::new(), self.separators());
        for word in words {
            let mut open: Option<String> = None;
            for part in word {
                let is_split = !part.is_quoted && !matches!(part.piece, Piece::Text(_));
                for (at, value) in self.values(&part.piece)?.into_iter().enumerate() {
                    let pieces: Vec<&str> = if is_split {
                        value.split(|c| separators.contains(c)).collect()
                    } else {
                        vec![&value]
                    };
                    self.ledger.charge_text(64 * pieces.len(), &self.here)?;
                    for (nth, piece) in pieces.into_iter().enumerate() {
                        if at > 0 || nth > 0 {
                            fields.extend(open.take());
                        }
                        if !is_split || !piece.is_empty() {
                            open.get_or_insert_default().push_str(piece);
                        }
                    }
                }
            }
            match open {
                Some(field) if word.iter().all(|part| !part.is_quoted) => fields.extend(with_range(field)),
                open => fields.extend(open),
            }
        }
        Ok(fields)
    }

    /// Expands a word into one text.
    pub(super) fn text(&mut self, word: &Word) -> Result<String, Error> {
        word.iter().map(|part| Ok(self.values(&part.piece)?.join(" "))).collect()
    }

    /// Expands a word into a pattern, in which quoted characters have no special meaning.
    pub(super) fn pattern(&mut self, word: &Word) -> Result<String, Error> {
        let escaped = |text: String| {
            text.chars().flat_map(|c| "\\*?[".contains(c).then_some('\\').into_iter().chain([c])).collect()
        };
        let part = |part: &crate::formats::shell::Part| {
            let text = self.values(&part.piece)?.join(" ");
            Ok(if part.is_quoted { escaped(text) } else { text })
        };
        word.iter().map(part).collect()
    }

    fn values(&mut self, piece: &Piece) -> Result<Vec<String>, Error> {
        let values = match piece {
            Piece::Text(text) => vec![text.clone()],
            Piece::Output(script) => {
                let here = self.here.clone();
                let (status, output) = self.capture(|shell| shell.subshell(|shell| shell.script(script)))?;
                (self.status, self.here) = (status, here);
                vec![output.string().trim_end_matches('\n').to_owned()]
            }
            Piece::Arithmetic(word) => vec![
                self.arithmetic(word)?.map_or_else(|| unknown::placeholder("a_sum"), |sum| sum.to_string()),
            ],
            Piece::Parameter { name, index, operator, argument } => {
                let values = self.parameter(name, index.as_ref())?;
                self.modified(name, values, operator, argument)?
            }
        };
        self.ledger.charge_text(values.iter().map(|value| value.len() + 8).sum(), &self.here)?;
        Ok(values)
    }

    /// Returns the values of a parameter, or `None` if it is not set.
    fn parameter(&mut self, name: &str, index: Option<&Word>) -> Result<Option<Vec<String>>, Error> {
        let index = index.map(|index| self.text(index)).transpose()?;
        let is_whole_array = matches!(index.as_deref(), Some("@" | "*"));
        let arguments = &self.scope.arguments;
        let one = |text: String| Some(vec![text]);
        Ok(match name {
            "@" => Some(arguments.clone()),
            "*" => one(arguments.join(" ")),
            "#" => one(arguments.len().to_string()),
            "?" => one(self.status.map_or_else(
                || unknown::placeholder("an_exit_code"),
                |succeeds| u8::from(!succeeds).to_string(),
            )),
            "$" | "!" | "-" | "0" | "RANDOM" => one(unknown::placeholder(name)),
            _ if name.len() == 1 && name.as_bytes()[0].is_ascii_digit() => {
                arguments.get(usize::from(name.as_bytes()[0] - b'1')).cloned().and_then(one)
            }
            _ if name.starts_with('#') => {
                let values = self.elements(&name[1..]).cloned().unwrap_or_default();
                one(if is_whole_array { values.len() } else { values.first().map_or(0, String::len) }
                    .to_string())
            }
            _ if name.starts_with('!') => {
                let target = self.variable(&name[1..]).map(|value| value.text).unwrap_or_default();
                self.variable(&target).and_then(|value| one(value.text))
            }
            _ if is_whole_array => {
                let values = self.elements(name).cloned().unwrap_or_default();
                if index.as_deref() == Some("*") { one(values.join(" ")) } else { Some(values) }
            }
            _ => {
                let at = index.map_or(Some(0), |index| self.number(&index));
                self.elements(name).and_then(|values| match (values.as_slice(), at) {
                    // Output that is not known may have any number of words.
                    ([only], _) if unknown::is_whole(only) => one(only.clone()),
                    (_, None) => one(unknown::placeholder(name)),
                    (_, Some(at)) => {
                        let at =
                            usize::try_from(if at < 0 { at.saturating_add(values.len() as i64) } else { at })
                                .ok()?;
                        values.get(at).cloned().and_then(one)
                    }
                })
            }
        })
    }

    /// Applies the operator of `${name:-default}` and its relatives.
    fn modified(
        &mut self,
        name: &str,
        values: Option<Vec<String>>,
        operator: &str,
        argument: &Word,
    ) -> Result<Vec<String>, Error> {
        if operator.is_empty() {
            return Ok(values.unwrap_or_else(|| vec![String::new()]));
        }
        let value = values.map(|values| values.join(" "));
        let is_set = value.as_ref().is_some_and(|value| !operator.starts_with(':') || !value.is_empty());
        let value = value.unwrap_or_default();
        Ok(vec![match operator {
            ":-" | "-" | ":=" | "=" | ":?" | "?" if is_set => value,
            ":-" | "-" => self.text(argument)?,
            ":=" | "=" => {
                let value = self.text(argument)?;
                self.scope.variables.insert(name.to_owned(), vec![value.clone()]);
                value
            }
            ":?" | "?" => unknown::placeholder(name),
            ":+" | "+" => {
                if is_set {
                    self.text(argument)?
                } else {
                    String::new()
                }
            }
            _ if unknown::is_in(&value) => value,
            "^^" | "^" => value.to_uppercase(),
            ",," | "," => value.to_lowercase(),
            _ if value.len() > PATTERN_INPUT_MAX || operator == ":" => unknown::placeholder(name),
            _ => {
                self.ledger.charge_text(value.len() * value.len(), &self.here)?;
                let pattern = self.pattern(argument)?;
                edited(&value, operator, &pattern).unwrap_or_else(|| unknown::placeholder(name))
            }
        }])
    }

    /// Evaluates sums and products of whole numbers. Anything else is not known.
    pub(super) fn arithmetic(&mut self, word: &Word) -> Result<Option<i64>, Error> {
        let text = self.text(word)?;
        Ok(self.number(&text))
    }

    fn number(&mut self, text: &str) -> Option<i64> {
        let mut sum: i64 = 0;
        for term in text.replace('-', "+-").split('+').filter(|term| !term.trim().is_empty()) {
            let (sign, term) = term.trim().strip_prefix('-').map_or((1, term), |term| (-1, term));
            let mut factors = term.split('*').map(str::trim);
            let product = factors.try_fold(sign, |product: i64, factor| {
                product.checked_mul(factor.parse().ok().or_else(|| self.variable(factor)?.text.parse().ok())?)
            })?;
            sum = sum.checked_add(product)?;
        }
        Some(sum).filter(|_| !text.contains("++") && !text.contains("--"))
    }
}

/// Removes a prefix or suffix, or replaces a part.
fn edited(value: &str, operator: &str, pattern: &str) -> Option<String> {
    if operator.starts_with('/') {
        let (from, to) = pattern.split_once('/').unwrap_or((pattern, ""));
        let (from, to) = (literal(from, "*?[").filter(|from| !from.is_empty())?, literal(to, "")?);
        return Some(if operator == "//" {
            value.replace(&from, &to)
        } else {
            value.replacen(&from, &to, 1)
        });
    }
    let regex = matcher(pattern)?;
    let cuts = (0..=value.len()).filter(|at| value.is_char_boundary(*at)).map(|at| value.split_at(at));
    let mut rests = cuts.filter_map(|(start, end)| match operator.starts_with('#') {
        true => regex.is_match(start).then_some(end),
        false => regex.is_match(end).then_some(start),
    });
    Some(
        if matches!(operator, "#" | "%%") { rests.next() } else { rests.next_back() }
            .unwrap_or(value)
            .to_owned(),
    )
}

/// Removes the backslashes of a pattern. `None` means that it has one of the wildcards.
fn literal(pattern: &str, wildcards: &str) -> Option<String> {
    let (mut text, mut chars) = (String::new(), pattern.chars());
    while let Some(c) = chars.next() {
        match c {
            _ if wildcards.contains(c) => return None,
            '\\' => text.push(chars.next()?),
            _ => text.push(c),
        }
    }
    Some(text)
}

/// Expands `node-{1..6}:6379`.
fn with_range(field: String) -> Vec<String> {
    let range = || {
        let (before, rest) = field.split_once('{')?;
        let (range, after) = rest.split_once('}')?;
        let (first, last) = range.split_once("..")?;
        let (first, last): (u32, u32) = (first.parse().ok()?, last.parse().ok()?);
        (field.len() < 200).then(|| {
            (first..=last).take(super::ROUNDS_MAX).map(|number| format!("{before}{number}{after}")).collect()
        })
    };
    range().unwrap_or_else(|| vec![field.clone()])
}
