//! Evaluates the shell conditions `test`, `[ .. ]` and `[[ .. ]]`.

use super::{Shell, Status, expand, sed};
use crate::error::Error;
use crate::formats::shell::Word;
use crate::input::unknown;

impl Shell<'_> {
    pub(super) fn double_brackets(&mut self, words: &[Word]) -> Result<Status, Error> {
        let mut texts: Vec<String> = Vec::new();
        for word in words {
            let is_pattern = texts.last().is_some_and(|last| ["=", "==", "!="].contains(&&**last));
            texts.push(if is_pattern { self.pattern(word)? } else { self.text(word)? });
        }
        Ok(self.condition(&texts.iter().map(String::as_str).collect::<Vec<_>>(), true))
    }

    /// Evaluates a condition. With `has_patterns`, the right side of a comparison is a pattern.
    pub(super) fn condition(&mut self, words: &[&str], has_patterns: bool) -> Status {
        let mut any = Some(false);
        for alternative in words.split(|word| ["||", "-o"].contains(word)) {
            let terms = alternative.split(|word| ["&&", "-a"].contains(word));
            let outcomes: Vec<Status> = terms.map(|term| self.term(term, has_patterns)).collect();
            match (outcomes.contains(&Some(false)), outcomes.contains(&None)) {
                (false, false) => any = Some(true),
                (false, true) => any = any.filter(|holds| *holds),
                (true, _) => {}
            }
        }
        any.filter(|_| !words.contains(&"("))
    }

    fn term(&mut self, words: &[&str], has_patterns: bool) -> Status {
        let negations = words.iter().take_while(|word| **word == "!").count();
        let outcome = match words[negations..] {
            [] | ["-n"] => false,
            // A value that is not known is taken to be set.
            [value] | ["-n", value] => !value.is_empty(),
            ["-z", value] => value.is_empty(),
            ["-f" | "-e" | "-s" | "-r" | "-w" | "-x", path] => !path.is_empty() && self.exists(path),
            ["-d", path] => self.is_folder(path)?,
            [left, "=" | "==", right] if left == right => true,
            [left, "!=", right] if left == right => false,
            [left, operator @ ("=" | "==" | "!="), right]
                if left.is_empty() && unknown::is_in(right) || right.is_empty() && unknown::is_in(left) =>
            {
                operator == "!="
            }
            [left, _, right] if unknown::is_in(left) || unknown::is_in(right) => return None,
            [left, operator @ ("=" | "==" | "!="), right] => {
                (has_patterns && expand::fits(right, left)) != (operator == "!=")
            }
            [left, "=~", right] => {
                let groups = sed::compile(right)?.captures(left);
                let texts = groups
                    .iter()
                    .flat_map(|groups| groups.iter())
                    .map(|group| group.map_or("", |group| group.as_str()).to_owned());
                self.scope.variables.insert("BASH_REMATCH".to_owned(), texts.collect());
                groups.is_some()
            }
            [left, operator, right] => {
                let (Ok(left), Ok(right)) = (left.trim().parse::<i64>(), right.trim().parse::<i64>()) else {
                    return Some(false);
                };
                match operator {
                    "-eq" => left == right,
                    "-ne" => left != right,
                    "-lt" => left < right,
                    "-le" => left <= right,
                    "-gt" => left > right,
                    "-ge" => left >= right,
                    _ => return None,
                }
            }
            _ => return None,
        };
        Some(outcome != (negations % 2 == 1))
    }
}
