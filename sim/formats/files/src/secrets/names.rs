//! Decides by its name whether a variable, a key or an option holds a secret.

/// These count anywhere in a name.
const PARTS: &[&str] =
    &["password", "passwd", "passphrase", "passcode", "secret", "credential", "authorization"];

/// These count as a word of a name, and at its end.
const WORDS: &[&str] = &["pass", "pwd", "pw", "token", "cookie"];

/// These count only at the end. In `auth_plugin` or `key_buffer` they say nothing.
const ENDINGS: &[&str] = &["auth", "key", "apikeys", "tokens", "license", "licence"];

/// A name with one of these as its last word says where or how a secret is kept, as `PASSWORD_FILE` does.
const ABOUT_SECRETS: &str = "class count dir enabled encryption file files host length lifetime method mode name names \
    namespace path policy port prefix ref required seconds size timeout ttl type user username";

/// A name that begins with one of these words is that of a switch or a reference, as `existingSecret` is.
const FIRST_WORDS: &[&str] = &["allow", "disable", "enable", "existing", "no", "skip", "use", "without"];

/// These begin the name of a limit, as in `max_keys`, but not in `maxScalePassword`.
const LIMITS: &[&str] = &["max", "min", "num"];

/// These endings only look like those of secrets. The cluster token of etcd tells clusters apart.
const HARMLESS_ENDINGS: &str = "bypass cachekey clustertoken emptypassword foreignkey labelkey leaderkey lockkey partitionkey \
    passfile pgpassfile passwordfile passwordkey primarykey publickey pullsecret pullsecrets pwfile randomrootpassword routingkey \
    shardkey sortkey topologykey";

/// Whether the value of a variable, a key or an option with this name is a secret.
pub fn is_secret_name(name: &str) -> bool {
    let joined: String =
        name.chars().filter(char::is_ascii_alphabetic).map(|c| c.to_ascii_lowercase()).collect();
    let may_be = PARTS.iter().chain(WORDS).chain(ENDINGS).any(|part| joined.contains(part));
    // The shell keeps folders in the first two. Compose and Kubernetes list names under the next two, and nginx has the last.
    if !may_be || ["PWD", "OLDPWD", "key", "secrets", "proxy_pass"].contains(&name) {
        return false;
    }
    let words = words_of(name);
    let (Some(first), Some(last)) = (words.first(), words.last()) else { return false };
    let is_secret = PARTS.iter().any(|part| joined.contains(part))
        || WORDS.iter().chain(ENDINGS).any(|ending| joined.ends_with(ending) && last != "valkey")
        || words.iter().any(|word| WORDS.contains(&word.as_str()));
    let is_limit = LIMITS.contains(&first.as_str()) && !last.contains("pass");
    // `STANDBY_PASS` does not end with the word `bypass`.
    let ends_with = |ending: &str| {
        let mut rest = joined.strip_suffix(ending).map(str::len);
        rest == Some(0)
            || words.iter().any(|word| {
                rest = rest.and_then(|length| length.checked_sub(word.len()));
                rest == Some(0)
            })
    };
    is_secret
        && !is_limit
        && !FIRST_WORDS.contains(&first.as_str())
        && !ABOUT_SECRETS.split_whitespace().any(|word| word == last)
        && !HARMLESS_ENDINGS.split_whitespace().any(ends_with)
}

/// Splits a name at all that is no letter, and where a capital follows a small letter. The words are in lower case.
fn words_of(name: &str) -> Vec<String> {
    let mut words = Vec::<String>::new();
    let mut before = ' ';
    for letter in name.chars() {
        let continues = before.is_ascii_alphabetic() && !(before.is_lowercase() && letter.is_uppercase());
        match words.last_mut() {
            _ if !letter.is_ascii_alphabetic() => {}
            Some(word) if continues => word.push(letter.to_ascii_lowercase()),
            _ => words.push(letter.to_ascii_lowercase().into()),
        }
        before = letter;
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_passwords_keys_and_tokens_are_secret() {
        let names = "PGPASSWORD JWT_SECRET APP_SECRET SECRET_KEY_BASE RABBITMQ_ERLANG_COOKIE DB_PASSWORD_1 DB_PW pw_1 db_pass \
            MYSQL_PWD Pwd REDISCLI_AUTH apiKey AWS_SECRET_ACCESS_KEY MEMGRAPH_ENTERPRISE_LICENSE --license-key LICENCE_KEY \
            CONSUL_HTTP_TOKEN adminPassword PASSWORD_SUPPORT USER_PASSWORD VALKEY_PASSWORD .pgpass KEY STANDBY_PASS \
            HAPROXY_PASS PROXY_PASS AUTHORIZATION_HEADER maxScalePassword";
        for name in
            names.split_whitespace().chain(firedrill_contract::terms::REDIS_PASSWORD_OPTIONS.iter().copied())
        {
            assert!(is_secret_name(name), "{name}");
        }
    }

    #[test]
    fn names_of_paths_switches_and_references_are_not() {
        let names = "PASSWORD_FILE PGPASSFILE --pwfile ALLOW_EMPTY_PASSWORD MYSQL_ALLOW_EMPTY_PASSWORD PWD OLDPWD key secrets \
            MYSQL_RANDOM_ROOT_PASSWORD password_encryption --no-password existingSecret secretName secretKeyRef topologyKey \
            imagePullSecrets --initial-cluster-token max_keys num_tokens tokens_per_second auth_plugin lock_key valkey \
            proxy_pass POSTGRES_HOST_AUTH_METHOD";
        for name in names.split_whitespace().chain([""]) {
            assert!(!is_secret_name(name), "{name}");
        }
    }
}
