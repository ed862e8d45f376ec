//! Decides whether a value can be a password, and whether it can be told from ordinary text.

/// A shorter password cannot be told from ordinary text.
pub(crate) const LENGTH_MIN: usize = 4;

/// A password of this length is masked even inside a longer word.
pub(crate) const LENGTH_DISTINCT: usize = 8;

/// Words that logs and messages contain anyway. To mask one everywhere would garble the text and show which word the password is.
pub(crate) const ORDINARY: &str = "admin auth cluster config consul coordinator database default etcd haproxy hostname keepalived \
    localhost mariadb master memgraph mongo mymaster mysql pass password patroni pika postgres postgresql primary redis replica \
    replication right root secret sentinel server snapshots superuser test user valkey wrong";

/// Switches, the login methods of PostgreSQL, and the signs of shells and of YAML that can follow a name.
const NO_VALUES: &str = "true false yes no on off none null ident md5 peer scram-sha-256 trust \
    *** = : \\ | || |- & && > >> >- < { } {} [ ] [] ~";

/// These begin a value that only says where the password comes from.
const REFERENCES: &[&str] = &["$(", "${", "$$", "$@", "`", "{{", "os.environ", "os.getenv", "process.env"];

/// Whether a value in the position of a password is one, and not a switch, a variable or the path of a file.
pub fn is_password(value: &str) -> bool {
    !value.is_empty()
        && !is_listed(NO_VALUES, value)
        && !REFERENCES.iter().any(|start| value.starts_with(start))
        && !is_variable(value)
        && !is_path(value)
}

/// Whether the value of a secret could be a variable, as `$uperman` could, but is better masked.
pub(crate) fn is_doubtful(value: &str) -> bool {
    value.starts_with('$') && !value.contains(['{', '(']) && value.contains(char::is_lowercase)
}

/// Whether a password can be masked wherever it stands. The others are masked only in the position of a password.
pub fn is_distinctive(password: &str) -> bool {
    password.len() >= LENGTH_MIN && !is_listed(ORDINARY, password) && !is_listed(NO_VALUES, password)
}

pub(crate) fn is_switch(value: &str) -> bool {
    is_listed(NO_VALUES, value)
}

fn is_listed(list: &str, value: &str) -> bool {
    list.split_ascii_whitespace().any(|word| word.eq_ignore_ascii_case(value))
}

/// `$WORD` and `$word` are variables, but `$2b$12$Zk`, `$eCret` and `$word!42` are passwords.
fn is_variable(value: &str) -> bool {
    let Some(rest) = value.strip_prefix('$') else { return false };
    let name = rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next().unwrap_or_default();
    !name.is_empty()
        && !rest[name.len()..].starts_with(['!', '#', '%', '*', '+', '?', '^', '~'])
        && (!name.contains(char::is_lowercase) || name.chars().all(|c| c.is_lowercase() || c == '_'))
}

/// Random passwords can begin with a slash too, but they have capitals.
fn is_path(value: &str) -> bool {
    value.trim_start_matches('.').starts_with('/')
        && value.matches(['/', '.']).count() > 1
        && value.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "/._-".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn switches_variables_and_paths_are_no_passwords() {
        for value in
            ["", "Yes", "$WORD", "$word", "$1", "${A:-b}", "$(cat", "/run/secrets/db", "./tls.key", "|"]
        {
            assert!(!is_password(value), "{value}");
        }
        for value in ["a", "redis", "$2b$12$Zk", "$eCret", "$word!42", "/k9+Zq/A==", "!!!!"] {
            assert!(is_password(value), "{value}");
        }
    }
}
