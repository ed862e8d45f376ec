//! Splits the commands that are written as one text.

use firedrill_files::input::Error;
use firedrill_files::input::yaml::Cursor;

/// Returns the words of the text of `command` or `entrypoint`, each with the number of lines before it.
pub fn words(node: Cursor<'_>, text: &str) -> Result<Vec<(String, usize)>, Error> {
    let Some(entry) = node.entry() else { return Ok(Vec::new()) };
    entry.ledger().charge_text(100 * text.split_whitespace().count(), &node.text_place())?;
    let (words, rest) =
        split(text).map_err(|(what, help)| node.error(what, &format!("{help}; Compose refuses it too")))?;
    if let Some(sign) = rest {
        node.reject(&format!("Compose drops everything from `{sign}` on, because no shell runs this command; write `sh -c \"..\"`"));
    }
    Ok(words)
}

/// Words, each with the number of lines before it, and the operator at which the rest was dropped.
type Split = (Vec<(String, usize)>, Option<char>);

/// Splits a command as Compose does, with release 1.0.14 of the Go package shellwords. It knows no comments and no variables, and ends
/// at an operator. `$(..)` and backticks are not run, but keep their spaces. An error has the problem and its fix.
fn split(text: &str) -> Result<Split, (&'static str, &'static str)> {
    let mut words = Vec::new();
    let mut word = None::<(String, usize)>;
    let mut quote = None;
    let mut line = 0;
    let mut chars = text.chars();
    let mut in_backticks = false;
    let mut in_parentheses = false;
    while let Some(c) = chars.next() {
        let mut kept = Some(c);
        let is_bare = quote.is_none() && !in_backticks && !in_parentheses;
        match c {
            '\\' if quote != Some('\'') => {
                let next = chars.next().ok_or(("it ends with a backslash", "remove it"))?;
                kept = Some(match next {
                    'n' => '\n',
                    't' => '\t',
                    other => other,
                });
            }
            '"' | '\'' if is_bare || quote == Some(c) => {
                quote = quote.xor(Some(c));
                kept = None;
            }
            '`' if quote.is_none() && !in_parentheses => in_backticks = !in_backticks,
            '(' if is_bare && word.as_ref().is_some_and(|(word, _)| word.ends_with('$')) => {
                in_parentheses = true
            }
            ')' if in_parentheses => in_parentheses = false,
            '(' | ')' if quote.is_none() && !in_backticks => {
                return Err(("a parenthesis stands outside quotes", "put its word in quotes"));
            }
            ' ' | '\t' | '\n' | '\r' if is_bare => {
                words.extend(word.take());
                line += usize::from(c == '\n');
                continue;
            }
            ';' | '&' | '|' | '<' | '>' if is_bare => {
                // The word before `>` counts as the number of a descriptor if it begins with a digit.
                let is_number =
                    |word: &str| c == '>' && word.starts_with(|first: char| first.is_ascii_digit());
                words.extend(word.filter(|(word, _)| !is_number(word)));
                return Ok((words, Some(c)));
            }
            _ => {}
        }
        word.get_or_insert((String::new(), line)).0.extend(kept);
        line += usize::from(c == '\n');
    }
    words.extend(word);
    match quote.is_some() || in_backticks || in_parentheses {
        true => Err(("a quote is not closed", "close it")),
        false => Ok((words, None)),
    }
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn escapes_and_substitutions_are_split_as_by_compose() {
        let words =
            |text| split(text).map(|(words, _)| Vec::from_iter(words.into_iter().map(|(word, _)| word)));
        assert_eq!(words(r#""a\nb" c\td 'e\n' \f ''"#).unwrap(), ["a\nb", "c\td", "e\\n", "f", ""]);
        assert_eq!(words("$(a 'b' | c)d `e \"f\"` 2>g").unwrap(), ["$(a 'b' | c)d", "`e \"f\"`"]);
        for text in ["a (b)", "a)", "$(a", "`a", "a\\", "$(a $(b))"] {
            assert!(words(text).is_err(), "{text}");
        }
    }
}
