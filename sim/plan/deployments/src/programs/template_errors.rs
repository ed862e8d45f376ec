//! Explains the errors of the template engine in terms of the user's template.

use super::mistake::Mistake;
use super::templates::Variables;
use firedrill_files::input::nearest::nearest;
use minijinja::{Environment, Error, ErrorKind};
use serde_json::Value;
use std::collections::BTreeSet;

const RAW: &str = "text between {% raw %} and {% endraw %} stays as it is";

/// Describes why a template could not be filled.
pub(super) fn explain(error: &Error, template: &str, variables: &Variables) -> Mistake {
    let number = error.line().map(|number| number.min(template.lines().count()).max(1));
    let line = number.and_then(|number| template.lines().nth(number - 1)).unwrap_or(template);
    let (what, help) = match error.kind() {
        ErrorKind::OutOfFuel => (
            "the template is too large: filling it takes more than a million steps".to_owned(),
            "shorten its loops, or let a `set_up` command write the text".to_owned(),
        ),
        ErrorKind::UndefinedError => undefined(template, line, variables),
        kind => {
            let detail = error.detail().map_or_else(String::new, |detail| format!(": {detail}"));
            (format!("{kind} in the template{detail}"), RAW.to_owned())
        }
    };
    // The place of an error shows only the start of a long text.
    let what = match number {
        Some(number) if template.trim_end().contains('\n') => {
            format!("{what} (line {number} of the template)")
        }
        _ => what,
    };
    Mistake { line: number, what, help: Some(help), ..Mistake::default() }
}

/// The engine does not say which value is undefined, so this looks for the first unknown name in the line.
fn undefined(template: &str, line: &str, variables: &Variables) -> (String, String) {
    let environment = Environment::new();
    let free = environment.template_from_str(template).map(|it| it.undeclared_variables(false));
    let free = free.unwrap_or_default();
    let known: BTreeSet<&str> = variables.0.keys().map(String::as_str).collect();
    let mut fields = BTreeSet::new();
    variables.0.values().for_each(|value| collect_fields(value, &mut fields));
    for (before, name, after) in names_in(line) {
        let after = after.trim_start().trim_start_matches('|').trim_start();
        if ["(", "default", "d(", "is "].iter().any(|guard| after.starts_with(guard)) {
            continue;
        }
        if before.ends_with('.') {
            if !before.ends_with("loop.") && !fields.contains(name) {
                return (
                    format!("the template uses the unknown field `{name}`"),
                    choices(name, "fields", &fields),
                );
            }
        } else if free.contains(name) && !known.contains(name) {
            let help = format!("{}; {RAW}", choices(name, "variables", &known));
            return (format!("the template uses the unknown variable `{name}`"), help);
        }
    }
    let what = "the template uses a field or a list item that does not exist".to_owned();
    (what, format!("lists count from 0, and {}", choices("", "variables", &known)))
}

fn choices(wrong: &str, kind: &str, known: &BTreeSet<&str>) -> String {
    let all = match known.is_empty() {
        true => format!("there are no {kind} here"),
        false => format!("the {kind} are {}", known.iter().copied().collect::<Vec<_>>().join(", ")),
    };
    match nearest(wrong, known.iter().copied()) {
        Some(near) if !wrong.is_empty() => format!("did you mean `{near}`? T{}", &all[1..]),
        _ => all,
    }
}

fn collect_fields<'a>(value: &'a Value, fields: &mut BTreeSet<&'a str>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_fields(item, fields)),
        Value::Object(object) => {
            fields.extend(object.keys().map(String::as_str));
            object.values().for_each(|inner| collect_fields(inner, fields));
        }
        _ => {}
    }
}

/// The names inside the tags of a line and outside its quotes, each between the text before it and the text after it.
fn names_in(line: &str) -> Vec<(&str, &str, &str)> {
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    // A line without an opening tag continues the tag of an earlier line.
    let mut is_inside = !line.contains("{{") && !line.contains("{%");
    let mut quote = None;
    let mut names = Vec::new();
    for (at, letter) in line.char_indices() {
        let (before, rest) = line.split_at(at);
        if !is_inside {
            is_inside = rest.starts_with("{{") || rest.starts_with("{%");
        } else if quote.is_some() {
            quote = quote.filter(|quote| *quote != letter);
        } else if matches!(letter, '"' | '\'') {
            quote = Some(letter);
        } else if rest.starts_with("}}") || rest.starts_with("%}") {
            is_inside = false;
        } else if is_letter(letter) && !letter.is_ascii_digit() && !before.ends_with(is_letter) {
            let (name, after) = rest.split_at(rest.find(|letter| !is_letter(letter)).unwrap_or(rest.len()));
            names.push((before, name, after));
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_error_names_the_unknown_value_and_its_line() {
        let variables = Variables::default().with("port", 1).with("db", json!([{"name": "db-1"}]));
        for (template, line, words) in [
            (
                "a\nport {{ prot }}\n",
                2,
                "variable `prot` (line 2 of the template); did you mean `port`? The variables are db, port",
            ),
            ("{{ size | default(1) }} size.x {{ 'a.b' ~ sise }}", 1, "variable `sise`"),
            ("{% for it in db %}\n{{ loop.index }} {{ it.nme }}{% endfor %}", 2, "field `nme`"),
            ("{{ db[3].name }}", 1, "lists count from 0"),
            ("a\nb\n{{ port", 3, "syntax error"),
            ("{% for a in range(2000) %}{% for b in range(2000) %}{% endfor %}{% endfor %}", 1, "too large"),
        ] {
            let mistake = variables.fill(template).unwrap_err();
            assert!(mistake.to_string().contains(words), "{template}: {mistake}");
            assert_eq!(mistake.line, Some(line), "{template}");
        }
    }
}
