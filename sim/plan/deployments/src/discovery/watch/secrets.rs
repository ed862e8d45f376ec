//! Reads logins from the Secrets of a running cluster. An operator makes its passwords at run time, and no pod need mount them.

use super::Watch;
use super::accounts::{DatabaseAccount, in_urls_and_statements, in_variables};
use crate::discovery::ClusterSecret;
use firedrill_gallery::profiles::Logins;
use std::collections::BTreeMap;

/// Each attempt is a login at the server, and some servers lock a host out after a hundred failures.
const ACCOUNTS_MAX: usize = 40;
const PASSWORD_LENGTH_MAX: usize = 128;

/// Returns the name that a key such as `dbname` or `postgres-password` would have as a variable.
fn as_variable(key: &str) -> String {
    let name = key.to_uppercase().replace(['-', '.'], "_");
    name.strip_suffix("DBNAME").map_or_else(|| name.clone(), |prefix| format!("{prefix}DB"))
}

fn origin_of(secret: &ClusterSecret) -> String {
    format!("the Secret {}", secret.name)
}

/// Returns the logins whose keys say what they are, and those in URLs.
fn named_accounts(secret: &ClusterSecret, logins: &Logins) -> Vec<DatabaseAccount> {
    let entries = secret.values.iter().map(|(key, value)| (as_variable(key), value.clone()));
    let mut accounts = in_variables(&BTreeMap::from_iter(entries), &[logins]);
    accounts.iter_mut().for_each(|account| account.origin = origin_of(secret));
    for value in secret.values.values() {
        accounts.extend(in_urls_and_statements(value, &origin_of(secret), &logins.schemes));
    }
    accounts
}

/// Takes each key for a user and its value for the password, as Percona's operators store them.
fn accounts_by_user(secret: &ClusterSecret) -> Vec<DatabaseAccount> {
    let can_be_password =
        |value: &str| value.len() <= PASSWORD_LENGTH_MAX && !value.contains(char::is_whitespace);
    let entries = secret.values.iter().filter(|(_, value)| can_be_password(value));
    let account = |(user, password): (&String, &String)| DatabaseAccount {
        user: user.clone(),
        password: password.clone(),
        origin: origin_of(secret),
        ..DatabaseAccount::default()
    };
    entries.map(account).collect()
}

/// Returns the logins to try, with the likely ones first. A login for replication often cannot write.
pub(super) fn in_secrets(secrets: &[ClusterSecret], logins: &Logins) -> Vec<DatabaseAccount> {
    let mut named = Vec::new();
    let mut guessed = Vec::new();
    for secret in secrets {
        match named_accounts(secret, logins) {
            none if none.is_empty() => guessed.extend(accounts_by_user(secret)),
            accounts => named.extend(accounts),
        }
    }
    let is_internal =
        |it: &DatabaseAccount| ["repl", "standby", "monitor"].iter().any(|word| it.user.contains(word));
    let (internal, usual): (Vec<_>, Vec<_>) = named.into_iter().partition(is_internal);
    usual.into_iter().chain(internal).chain(guessed).take(ACCOUNTS_MAX).collect()
}

impl Watch<'_> {
    /// Reads the cluster's Secrets again, and returns whether they have changed. It is called only after a denial, so a start whose
    /// files name the login makes no such request.
    pub(super) fn renew_secrets(&mut self) -> bool {
        let Some(read) = self.subject.read_secrets else { return false };
        let secrets = read(self.world);
        let have_changed = secrets != self.memory.secrets;
        self.memory.secrets = secrets;
        have_changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(name: &str, values: &[(&str, &str)]) -> ClusterSecret {
        let values = values.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        ClusterSecret { name: name.to_owned(), values: values.collect() }
    }

    #[test]
    fn the_logins_of_applications_come_before_internal_and_guessed_ones() {
        let secrets = [
            secret("users", &[("root", "a"), ("ca.crt", "two\nlines")]),
            secret("standby", &[("username", "standby"), ("password", "b")]),
            secret("app", &[("username", "app"), ("password", "c"), ("dbname", "shop")]),
            secret("chart", &[("postgres-password", "d")]),
        ];
        let accounts = in_secrets(&secrets, &Logins::default());
        let logins = accounts.iter().map(|it| format!("{}:{}/{}", it.user, it.password, it.database));
        assert_eq!(Vec::from_iter(logins), ["app:c/shop", ":d/", "standby:b/", "root:a/"]);
        assert_eq!(accounts[0].origin, "the Secret app");
    }
}
