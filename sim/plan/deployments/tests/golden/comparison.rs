//! Compares a real start with a recorded one.
//!
//! The two are equal byte for byte only with the same images on the same kind of CPU. Images that are built later have newer
//! releases, and any change gives other times, other random ids and perhaps another primary. So the comparison leaves those out.

use crate::recording::{Exchange, WAIT};
use regex_lite::Regex;
use std::collections::{BTreeMap, BTreeSet};

/// The answers to these requests are about a moment, or are a server's log.
const MOMENTARY: [&str; 4] = ["state", "explanation", "lines", "opened-files"];

/// Lists the lines that only one of two texts has.
pub fn changed_lines(old: &str, new: &str) -> String {
    let only_in = |sign: char, one: &str, other: &str| -> String {
        one.lines()
            .filter(|line| other.lines().all(|it| it != *line))
            .map(|line| format!("{sign} {line}\n"))
            .collect()
    };
    let changes = only_in('-', old, new) + &only_in('+', new, old);
    if changes.is_empty() { "the order or the number of lines\n".to_owned() } else { changes }
}

/// Masks the releases, the first primary and the time of a failure in the result of a discovery.
pub fn without_chance(result: &str) -> String {
    let pattern = r"(?m)^\S.* containers$|^  about: .*|^  first primary: .*|which was \S+|[0-9]+ s after";
    let numbers = Regex::new("[0-9]+").expect("it is valid");
    let mask = |found: &regex_lite::Captures| numbers.replace_all(&found[0], "#").into_owned();
    Regex::new(pattern).expect("it is valid").replace_all(result, mask).into_owned()
}

/// Returns a line for each way in which a recording misrepresents the formed cluster of a real start.
///
/// `real` must have all exchanges, including repeated ones. The recording must know each request of its last round. The last recorded
/// answers to such a request must have no word that the real servers never used. A newer server may add words, such as settings.
pub fn untrue_answers(recording: &[Exchange], real: &[Exchange]) -> Vec<String> {
    let last_answers = BTreeMap::from_iter(recording.iter().map(|exchange| (&exchange.request, exchange)));
    let recorded = words_by_request(last_answers.into_values());
    let said = words_by_request(real.iter());
    let last_round = real.rsplit(|exchange| exchange.verb() == WAIT).next().unwrap_or_default();
    let requests = BTreeSet::from_iter(
        last_round.iter().filter(|it| !MOMENTARY.contains(&it.verb())).map(on_any_member),
    );
    let mut found = Vec::new();
    for request in requests {
        let Some(words) = recorded.get(&request) else {
            found.push(format!("it lacks the request `{request}`"));
            continue;
        };
        // The answer of a single member depends on the role that it happened to get. The result of the discovery covers it.
        let variants =
            BTreeSet::from_iter(real.iter().filter(|it| on_any_member(it) == request).map(|it| &it.request));
        if variants.len() == 1 {
            continue;
        }
        let untrue = Vec::from_iter(words.difference(&said[&request]));
        if !untrue.is_empty() {
            found.push(format!("no real answer to `{request}` has {untrue:?}"));
        }
    }
    found
}

/// Members differ only in their numbers, and any of them may become the primary.
fn on_any_member(exchange: &Exchange) -> String {
    exchange.request.replace(|letter: char| letter.is_ascii_digit(), "#")
}

fn words_by_request<'a>(exchanges: impl Iterator<Item = &'a Exchange>) -> BTreeMap<String, BTreeSet<String>> {
    let mut words = BTreeMap::<String, BTreeSet<String>>::new();
    for exchange in exchanges {
        add_words(&exchange.answer, words.entry(on_any_member(exchange)).or_default());
    }
    words
}

/// A word with a digit may be a release, a time or an id, and does not count.
fn add_words(answer: &serde_json::Value, words: &mut BTreeSet<String>) {
    use serde_json::Value;
    match answer {
        Value::String(text) => {
            let all = text.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter));
            words.extend(
                all.filter(|word| !word.is_empty() && !word.contains(char::is_numeric)).map(str::to_owned),
            );
        }
        Value::Array(items) => items.iter().for_each(|item| add_words(item, words)),
        // A process that does not listen may be a health check that happens to run.
        Value::Object(fields) if fields.contains_key("program") && !fields.contains_key("listens") => {}
        Value::Object(fields) => {
            words.extend(fields.keys().filter(|name| !name.contains(char::is_numeric)).cloned());
            fields.values().for_each(|value| add_words(value, words));
        }
        Value::Bool(value) => _ = words.insert(value.to_string()),
        Value::Null | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start(answers: &[(&str, &str)]) -> Vec<Exchange> {
        let exchange = |(request, answer): &(&str, &str)| {
            Exchange::new(Default::default(), request.to_string(), (*answer).into())
        };
        answers.iter().map(exchange).collect()
    }

    #[test]
    fn another_primary_and_a_newer_release_agree_with_a_recording() {
        let recording = start(&[
            ("ask db1", "role:master version:7.0.15"),
            ("ask db2", "role:slave"),
            ("get db1", "leader"),
        ]);
        let real = start(&[
            ("ask db1", "role:slave"),
            ("ask db2", "role:master version:7.0.16 new_field:1"),
            ("get db1", "follower"),
        ]);
        assert_eq!(untrue_answers(&recording, &real), [""; 0]);
    }

    #[test]
    fn a_renamed_field_and_a_new_request_do_not() {
        let real = start(&[("ask db1", "role:primary"), ("ask db2", "role:replica"), ("file db1:/a", "")]);
        assert_eq!(
            untrue_answers(&start(&[("ask db1", "role:master")]), &real),
            [r#"no real answer to `ask db#` has ["master"]"#, "it lacks the request `file db#:/a`"]
        );
    }
}
