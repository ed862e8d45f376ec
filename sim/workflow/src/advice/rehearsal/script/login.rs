//! Writes the shell code with which a command in a container finds its login. The script is published, and production may have
//! other passwords than the test, so it names only the place of a secret.

use super::super::survey::Login;
use firedrill_checkers::text::shell_word;
use firedrill_deployments::compose::ContainerChange;
use firedrill_files::secrets::{is_secret_name, known, mask};

/// `between TEXT BEFORE AFTER` prints the part of a text between these two. A server that rewrites its file may add quotes.
const BETWEEN: &str = r#"between() {
  part=${1#*"$2"}; [ -z "$3" ] || part=${part%%"$3"*}
  case $part in \"*\") part=${part#\"} && part=${part%\"} ;; esac; printf %s "$part"
}"#;
/// A secret is recognised by at most this many words before it.
const WORDS_MAX: usize = 3;

pub(super) struct LoginCode {
    pub(super) text: String,
    /// Whether the code reads the container's arguments, which only Docker still knows.
    pub(super) needs_arguments: bool,
    /// Whether the user must give the password.
    pub(super) lacks_password: bool,
}

/// A text that the container can read.
struct Source {
    expression: String,
    text: String,
    /// Whether a secret may be the whole text.
    may_be_secret: bool,
}

const ARGUMENTS: &str = "\"$FIREDRILL_ARGUMENTS\"";

fn sources(login: &Login, container: &ContainerChange) -> Vec<Source> {
    let mut sources = Vec::new();
    for (name, value) in &login.variables {
        if name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_') {
            let may_be_secret = is_secret_name(name) || mask(value) != *value;
            sources.push(Source { expression: format!("\"${name}\""), text: value.clone(), may_be_secret });
        }
    }
    let arguments = container.arguments.join("\n");
    sources.push(Source { expression: ARGUMENTS.to_owned(), text: arguments, may_be_secret: false });
    if container.unit.is_some() {
        // A login on a host has neither the variables nor the arguments of a unit.
        sources.clear();
    }
    for (path, text) in login.files.iter().chain(&container.files) {
        let expression = format!("\"$(cat {})\"", shell_word(path));
        sources.push(Source {
            expression,
            text: text.trim_end_matches('\n').to_owned(),
            may_be_secret: true,
        });
    }
    sources
}

impl Source {
    /// Returns the shell expression for a secret in this text.
    fn expression_for(&self, secret: &str) -> Option<String> {
        if self.text == secret {
            return self.may_be_secret.then(|| self.expression.clone());
        }
        self.text.match_indices(secret).find_map(|(start, _)| {
            let after: String = self.text[start + secret.len()..].chars().take(1).collect();
            let is_delimited =
                !after.contains(char::is_alphanumeric) && (after.is_empty() || !secret.contains(&after));
            if !is_delimited {
                return None;
            }
            let before = self.introduction(start)?;
            Some(format!("\"$(between {} {} {})\"", self.expression, shell_word(before), shell_word(&after)))
        })
    }

    /// Returns the shortest words before a position that announce a password, and that occur there first.
    fn introduction(&self, position: usize) -> Option<&str> {
        let head = &self.text[..position];
        let begins_word = |at: &usize| {
            head.is_char_boundary(*at)
                && !head[*at..].starts_with(char::is_whitespace)
                && head[..*at].chars().next_back().is_none_or(char::is_whitespace)
        };
        let announces = |words: &str| {
            words.ends_with('>')
                || words.split(|c: char| c.is_whitespace() || "=:".contains(c)).any(is_secret_name)
        };
        let mut starts = (0..position).rev().filter(begins_word).take(WORDS_MAX);
        let start = starts.find(|at| announces(&head[*at..]) && self.text.find(&head[*at..]) == Some(*at))?;
        let words = &head[start..];
        (known().hide(words) == words).then_some(words)
    }
}

/// The error names a value that is secret and has no known place.
pub(super) fn code_for(login: &Login, container: &ContainerChange) -> Result<LoginCode, &'static str> {
    let sources = sources(login, container);
    let find = |secret: &str| sources.iter().find_map(|source| source.expression_for(secret));
    let published = |value: &str| match value {
        "" => Some(String::new()),
        _ if mask(value) == value => Some(shell_word(value)),
        _ => find(value),
    };
    let user = published(&login.user).ok_or("user")?;
    let group = published(&login.group).ok_or("group")?;
    let mut text = format!("FIREDRILL_PORT={} FIREDRILL_USER={user} FIREDRILL_GROUP={group}", login.port);
    let password = if login.password.is_empty() { Some(String::new()) } else { find(&login.password) };
    if let Some(expression) = &password {
        text += &format!(" FIREDRILL_PASSWORD=${{FIREDRILL_PASSWORD:-{expression}}}");
    }
    if text.contains("$(between ") {
        text = format!("{BETWEEN}\n{text}");
    }
    Ok(LoginCode { needs_arguments: text.contains(ARGUMENTS), lacks_password: password.is_none(), text })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    const PASSWORD: &str = "made-up$word";

    /// Returns the password that the code finds in a container with these arguments and this variable.
    fn found(arguments: &[&str], variable: &str) -> Option<String> {
        let variables = vec![("DB_PASSWORD".to_owned(), variable.to_owned())];
        let login = Login { password: PASSWORD.to_owned(), variables, ..Login::default() };
        let container = ContainerChange {
            arguments: arguments.iter().map(|word| (*word).to_owned()).collect(),
            ..ContainerChange::default()
        };
        let code = code_for(&login, &container).unwrap();
        assert!(!code.text.contains(PASSWORD), "{}", code.text);
        let output = Command::new("/bin/sh")
            .args(["-c", &format!("{}\nprintf %s \"$FIREDRILL_PASSWORD\"", code.text)])
            .envs([("FIREDRILL_ARGUMENTS", &*arguments.join("\n")), ("DB_PASSWORD", variable)])
            .output()
            .unwrap();
        (!code.lacks_password).then(|| String::from_utf8(output.stdout).unwrap())
    }

    #[test]
    fn the_container_finds_its_password_without_the_script_containing_it() {
        let password = Some(PASSWORD.to_owned());
        assert_eq!(found(&[], PASSWORD), password);
        assert_eq!(found(&["--port", "1", "--requirepass", PASSWORD, "--save", ""], ""), password);
        assert_eq!(found(&["-c", &format!("redis-server --requirepass '{PASSWORD}'")], ""), password);
        assert_eq!(found(&[&format!("--password={PASSWORD}")], ""), password);
    }

    #[test]
    fn a_place_that_announces_no_password_is_not_revealed() {
        assert_eq!(found(&["--name", PASSWORD], ""), None);
    }
}
