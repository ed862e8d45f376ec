//! Fills names, addresses and settings into the commands and files of a description.

use super::description::{Command, Text};
use super::mistake::Mistake;
use super::template_errors;
use firedrill_binary::HOME;
use minijinja::{Environment, UndefinedBehavior};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// A template may take this many steps, which no loop over machines needs.
const FUEL: u64 = 1_000_000;

/// The values that one process's templates can use.
#[derive(Clone, Default)]
pub(crate) struct Variables(pub(crate) Map<String, Value>);

impl Variables {
    pub(super) fn with(&self, name: &str, value: impl Into<Value>) -> Variables {
        let mut more = self.clone();
        more.0.insert(name.to_owned(), value.into());
        more
    }

    pub(super) fn fill(&self, template: &str) -> Result<String, Mistake> {
        if !template.contains('{') {
            return Ok(template.to_owned());
        }
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_fuel(Some(FUEL));
        // Jinja drops the last line end.
        let filled = environment
            .render_str(&format!("{template}\n"), minijinja::Value::from(minijinja::value::Serde(&self.0)));
        filled.map_err(|error| template_errors::explain(&error, template, self))
    }

    /// Fills the field `environment`.
    pub(super) fn environment(
        &self,
        variables: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, Mistake> {
        let fill = |name: &str, value| self.fill(value).map_err(|it| it.below(&["environment", name]));
        variables.iter().map(|(name, value)| Ok((name.clone(), fill(name, value)?))).collect()
    }

    /// Fills the field `files`, and returns the files by their absolute paths.
    pub(super) fn files(&self, files: &BTreeMap<String, Text>) -> Result<Vec<(String, Vec<u8>)>, Mistake> {
        files
            .iter()
            .map(|(path, text)| self.file(path, text).map_err(|it| it.below(&["files", path])))
            .collect()
    }

    fn file(&self, path: &str, text: &Text) -> Result<(String, Vec<u8>), Mistake> {
        // A line would be taken for one of the file's content.
        let path = self.fill(path).map_err(|mistake| Mistake { line: None, ..mistake })?;
        if path.ends_with('/') || path.is_empty() || path.split('/').any(|name| name == ".." || name == ".") {
            let help = Some("write a path without `.` and `..` that ends in the name of a file".to_owned());
            return Err(Mistake { help, ..Mistake::new(format!("`{path}` is not a plain path of a file")) });
        }
        let path = if path.starts_with('/') { path } else { format!("{HOME}/{path}") };
        let content = self.fill(&text.content().map_err(|error| Mistake::new(error.to_string()))?).map_err(
            |mistake| {
                let (Text::Lines(items), Some(line)) = (text, mistake.line) else { return mistake };
                // One item can hold several lines.
                let mut item_of_line =
                    items.iter().enumerate().flat_map(|(at, item)| item.split('\n').map(move |_| at));
                Mistake { line: None, ..mistake }.in_item(item_of_line.nth(line - 1).unwrap_or_default())
            },
        )?;
        Ok((path, content.into_bytes()))
    }

    /// The command with these variables, which are filled already, as its environment. Words that turn out empty are left out.
    pub(crate) fn command(
        &self,
        command: &Command,
        environment: &BTreeMap<String, String>,
    ) -> Result<firedrill_binary::Command, Mistake> {
        let words = match command {
            Command::Shell(text) => shell_words(self.fill(text)?.trim()),
            Command::Words(templates) => {
                let mut words = Vec::new();
                for (at, template) in templates.iter().enumerate() {
                    let word = self.fill(template).map_err(|mistake| mistake.in_item(at))?;
                    words.extend((template.is_empty() || !word.is_empty()).then_some(word));
                }
                words
            }
        };
        Ok(firedrill_binary::Command { words, environment: environment.clone(), ..Default::default() })
    }
}

/// A simple command replaces its shell, so that signals reach the program itself.
fn shell_words(text: &str) -> Vec<String> {
    const BUILT_IN: [&str; 7] = ["exec", "exit", "cd", ".", ":", "!", "command"];
    let first = text.split_whitespace().next().unwrap_or_default();
    let is_simple = !text.contains([';', '&', '|', '\n'])
        && !first.contains(['=', '(', '{'])
        && !BUILT_IN.contains(&first);
    match text {
        "" => Vec::new(),
        _ => vec![
            "/bin/sh".to_owned(),
            "-c".to_owned(),
            format!("{}{text}", if is_simple { "exec " } else { "" }),
        ],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn variables() -> Variables {
        Variables::default().with("number", 2).with("db", json!([{"name": "db-1"}, {"name": "db-2"}]))
    }

    #[test]
    fn templates_loop_over_machines_and_keep_their_last_line_end() {
        let template = "{{ number }}: {% for node in db %}{{ node.name }}{{ ',' if not loop.last else '' }}{% endfor %}\n";
        assert_eq!(variables().fill(template).as_deref(), Ok("2: db-1,db-2\n"));
    }

    #[test]
    fn only_a_simple_command_replaces_its_shell() {
        assert_eq!(shell_words("etcd --name a")[2], "exec etcd --name a");
        for text in ["mkdir x && etcd", "A=1 etcd", "exit 1"] {
            assert_eq!(shell_words(text)[2], text);
        }
    }
}
