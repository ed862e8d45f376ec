//! Reads the fields of `client` that describe how the user's application uses its database, and applies them to a built-in client.

use super::built_in_description::{BuiltInClient, ReadSource, WriteConcern};
use super::mistake::Mistake;
use super::templates::Variables;
use firedrill_clients::transaction::{Isolation, ReadsFrom};
use firedrill_clients::{Address, Protocol, SessionSettings};
use serde::Deserialize;

/// The options of MongoDB's connection strings.
pub(crate) const READ_CONCERN: &str = "readConcernLevel";
pub(crate) const WRITE_CONCERN: &str = "w";

const READ_CONCERNS: [&str; 5] = ["local", "available", "majority", "linearizable", "snapshot"];
const COMMIT_LEVELS: [&str; 5] = ["off", "local", "remote_write", "on", "remote_apply"];

/// The fields of [`BuiltInClient`] that a hint may give without a protocol, as the user has written them.
#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct WrittenChoices {
    wait_replicas: Option<u8>,
    isolation: Option<String>,
    locks: Option<String>,
    reads_from: Option<ReadSource>,
    read_concern: Option<String>,
    write_concern: Option<WriteConcern>,
    synchronous_commit: Option<String>,
}

/// The valid values of those fields. A missing one leaves the client as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClientChoices {
    pub(crate) wait_replicas: Option<u8>,
    pub(crate) isolation: Option<Isolation>,
    pub(crate) has_unfenced_locks: Option<bool>,
    pub(crate) reads_from: Option<ReadsFrom>,
    pub(crate) read_concern: Option<String>,
    pub(crate) write_concern: Option<String>,
    pub(crate) synchronous_commit: Option<String>,
}

impl From<&BuiltInClient> for WrittenChoices {
    fn from(client: &BuiltInClient) -> WrittenChoices {
        WrittenChoices {
            wait_replicas: client.wait_replicas,
            isolation: client.isolation.clone(),
            locks: client.locks.clone(),
            reads_from: client.reads_from.clone(),
            read_concern: client.read_concern.clone(),
            write_concern: client.write_concern.clone(),
            synchronous_commit: client.synchronous_commit.clone(),
        }
    }
}

impl WrittenChoices {
    pub(crate) const FIELDS: [&str; 7] = [
        "wait_replicas",
        "isolation",
        "locks",
        "reads_from",
        "read_concern",
        "write_concern",
        "synchronous_commit",
    ];

    /// Fills the templates, and fails for the first wrong value.
    pub(crate) fn read(&self, variables: &Variables) -> Result<ClientChoices, Mistake> {
        let write_concern = self.write_concern.as_ref().map(|concern| match concern {
            WriteConcern::Members(count) => count.to_string(),
            WriteConcern::Named(name) => name.clone(),
        });
        let reads_from = self.reads_from.as_ref().map(|source| source.read(variables));
        Ok(ClientChoices {
            wait_replicas: self.wait_replicas,
            isolation: read_word(
                ("isolation", &self.isolation),
                variables,
                isolation_named,
                "`read uncommitted`, `read committed`, `repeatable read` or `serializable`",
            )?,
            has_unfenced_locks: read_word(
                ("locks", &self.locks),
                variables,
                |word| ["fenced", "unfenced"].contains(&word).then_some(word == "unfenced"),
                "`fenced` or `unfenced`",
            )?,
            reads_from: reads_from.transpose().map_err(|mistake| mistake.below(&["reads_from"]))?,
            read_concern: read_word(
                ("read_concern", &self.read_concern),
                variables,
                |word| READ_CONCERNS.contains(&word).then(|| word.to_owned()),
                "`local`, `available`, `majority`, `linearizable` or `snapshot`",
            )?,
            write_concern: read_word(
                ("write_concern", &write_concern),
                variables,
                |word| (word == "majority" || word.parse::<u8>().is_ok()).then(|| word.to_owned()),
                "`majority` or a number of members",
            )?,
            synchronous_commit: read_word(
                ("synchronous_commit", &self.synchronous_commit),
                variables,
                |word| COMMIT_LEVELS.contains(&word).then(|| word.to_owned()),
                "`off`, `local`, `remote_write`, `on` or `remote_apply`",
            )?,
        })
    }
}

/// Parses the text of a field in small letters. `expected` lists the valid values for the error.
fn read_word<T>(
    (field, template): (&str, &Option<String>),
    variables: &Variables,
    parse: fn(&str) -> Option<T>,
    expected: &str,
) -> Result<Option<T>, Mistake> {
    let Some(template) = template else { return Ok(None) };
    let text = variables.fill(template).map_err(|mistake| mistake.below(&[field]))?;
    match parse(&text.trim().to_lowercase()) {
        None => Err(Mistake::new(format!("`{text}` is not valid: write {expected}")).below(&[field])),
        value => Ok(value),
    }
}

/// Returns the level with this name, in any letter case and with any of the usual separators between its words.
pub(crate) fn isolation_named(name: &str) -> Option<Isolation> {
    let letters = |text: &str| text.to_lowercase().replace([' ', '-', '_'], "");
    Isolation::ALL.into_iter().find(|level| letters(level.name()) == letters(name))
}

impl ReadSource {
    /// One template can give several addresses, between commas or spaces.
    fn read(&self, variables: &Variables) -> Result<ReadsFrom, Mistake> {
        let help = |what: String| {
            Mistake::new(format!("{what}: write `primary`, `replicas` or a list such as `[proxy:5001]`"))
        };
        let text = match self {
            ReadSource::Named(template) => variables.fill(template)?,
            ReadSource::Addresses(templates) => variables.fill(&templates.join(" "))?,
        };
        match &*text.trim().to_lowercase() {
            "primary" => return Ok(ReadsFrom::Primary),
            "replicas" => return Ok(ReadsFrom::Replicas),
            _ => {}
        }
        let words = text.replace(',', " ");
        let addresses: Vec<Address> =
            words.split_whitespace().map(str::parse).collect::<Result<_, String>>().map_err(help)?;
        match addresses.is_empty() {
            true => Err(help("it names no address".to_owned())),
            false => Ok(ReadsFrom::Endpoints(addresses)),
        }
    }
}

/// Whether the clients of a protocol have a use for one of the [`WrittenChoices::FIELDS`], and the servers for which they do.
fn fit_of(field: &str, protocol: &Protocol) -> (bool, &'static str) {
    use Protocol::{Consul, Etcd, EtcdSerializable, Mongodb, Mysql, Postgresql, Zookeeper};
    let is_sql = matches!(protocol, Postgresql | Mysql);
    let is_mongodb = matches!(protocol, Mongodb);
    let has_locks =
        protocol.is_redis() || matches!(protocol, Etcd | EtcdSerializable | Consul | Zookeeper { .. });
    match field {
        "wait_replicas" => (protocol.is_redis(), "Redis and Valkey"),
        "synchronous_commit" => (matches!(protocol, Postgresql), "PostgreSQL"),
        "isolation" => (is_sql, "PostgreSQL, MySQL and MariaDB"),
        "locks" => (has_locks, "etcd, Consul, ZooKeeper, Redis and Valkey"),
        "reads_from" => (
            is_sql || is_mongodb || has_locks,
            "PostgreSQL, MySQL, MariaDB, MongoDB, etcd, Consul, ZooKeeper, Redis and Valkey",
        ),
        _ => (is_mongodb, "MongoDB"),
    }
}

pub(crate) fn fits(field: &str, protocol: &Protocol) -> bool {
    fit_of(field, protocol).0
}

impl ClientChoices {
    /// Returns the names of the fields that have a value.
    pub(crate) fn given(&self) -> impl Iterator<Item = &'static str> + use<> {
        let are_given = [
            self.wait_replicas.is_some(),
            self.isolation.is_some(),
            self.has_unfenced_locks.is_some(),
            self.reads_from.is_some(),
            self.read_concern.is_some(),
            self.write_concern.is_some(),
            self.synchronous_commit.is_some(),
        ];
        WrittenChoices::FIELDS.into_iter().zip(are_given).filter(|(_, is_given)| *is_given).map(|it| it.0)
    }

    /// Changes the client, unless a field does not fit its protocol.
    pub(crate) fn apply(&self, client: &mut SessionSettings) -> Result<(), Mistake> {
        for field in self.given() {
            if let (false, servers) = fit_of(field, &client.protocol) {
                let what = format!("`{field}` is only for {servers}: leave it out");
                return Err(Mistake::new(what).below(&[field]));
            }
        }
        let login = &mut client.login;
        login.wait_replicas = self.wait_replicas.unwrap_or(login.wait_replicas);
        let choices = &mut login.choices;
        choices.isolation = self.isolation.or(choices.isolation);
        choices.has_unfenced_locks = self.has_unfenced_locks.unwrap_or(choices.has_unfenced_locks);
        if self.synchronous_commit.is_some() {
            choices.synchronous_commit.clone_from(&self.synchronous_commit);
        }
        if let Some(source) = &self.reads_from {
            choices.reads_from = source.clone();
        }
        for (name, value) in [(READ_CONCERN, &self.read_concern), (WRITE_CONCERN, &self.write_concern)] {
            if let Some(value) = value {
                client.database = with_option(&client.database, name, value);
            }
        }
        Ok(())
    }
}

/// Returns the value of an option in a text such as `shop?w=1`. MongoDB ignores the letter case of their names.
pub(crate) fn option_of<'a>(database: &'a str, name: &str) -> Option<&'a str> {
    let pairs = database.split_once('?')?.1.split('&').filter_map(|pair| pair.split_once('='));
    pairs.filter(|(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| value).next_back()
}

fn with_option(database: &str, name: &str, value: &str) -> String {
    let (database, options) = database.split_once('?').unwrap_or((database, ""));
    let stays = |pair: &&str| {
        !pair.is_empty() && !pair.split('=').next().is_some_and(|own| own.eq_ignore_ascii_case(name))
    };
    let others: String = options.split('&').filter(stays).map(|pair| format!("{pair}&")).collect();
    format!("{database}?{others}{name}={value}")
}

/// Returns the value that a client has for each field that fits its protocol. It is `default` where the server decides.
pub(crate) fn present_values(client: &SessionSettings) -> Vec<(&'static str, String)> {
    let choices = &client.login.choices;
    let option = |name| option_of(&client.database, name).unwrap_or("default").to_owned();
    let values = [
        client.login.wait_replicas.to_string(),
        choices.isolation.map_or("default", Isolation::name).to_owned(),
        if choices.has_unfenced_locks { "unfenced" } else { "fenced" }.to_owned(),
        match &choices.reads_from {
            ReadsFrom::Primary => "primary".to_owned(),
            ReadsFrom::Replicas => "replicas".to_owned(),
            ReadsFrom::Endpoints(all) => Vec::from_iter(all.iter().map(Address::to_string)).join(", "),
        },
        option(READ_CONCERN),
        option(WRITE_CONCERN),
        choices.synchronous_commit.as_deref().unwrap_or("default").to_owned(),
    ];
    let all = WrittenChoices::FIELDS.into_iter().zip(values);
    all.filter(|(field, _)| fits(field, &client.protocol)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn settings(client: Value) -> Result<SessionSettings, String> {
        let client: BuiltInClient = serde_json::from_value(client).map_err(|it| it.to_string())?;
        Ok(client.settings(&Variables::default().with("level", "serializable".to_owned()))?)
    }

    #[test]
    fn an_isolation_level_may_be_spelled_as_any_driver_does() {
        let level = |name| settings(json!({"protocol": "mysql", "isolation": name})).unwrap().login.choices;
        for name in ["repeatable read", "REPEATABLE-READ", "Repeatable_Read", "RepeatableRead"] {
            assert_eq!(level(name).isolation, Some(Isolation::RepeatableRead), "{name}");
        }
        assert_eq!(level("{{ level }}").isolation, Some(Isolation::Serializable));
    }

    #[test]
    fn the_concerns_replace_only_their_own_options() {
        let database = |database| {
            let client = json!({"protocol": "mongodb", "database": database, "read_concern": "Snapshot", "write_concern": 2});
            settings(client).unwrap().database
        };
        assert_eq!(database(""), "?readConcernLevel=snapshot&w=2");
        assert_eq!(
            database("shop?W=1&wtimeoutMS=5&readconcernlevel=local"),
            "shop?wtimeoutMS=5&readConcernLevel=snapshot&w=2"
        );
    }

    #[test]
    fn advice_sees_the_fields_that_fit_the_protocol() {
        let values = |client| json!(present_values(&settings(client).unwrap()));
        assert_eq!(
            values(json!({"protocol": "etcd", "locks": "unfenced", "reads_from": ["a:1", "b:2"]})),
            json!([["locks", "unfenced"], ["reads_from", "a:1, b:2"]])
        );
        assert_eq!(
            values(json!({"protocol": "mongodb", "database": "shop?w=1", "reads_from": "replicas"})),
            json!([["reads_from", "replicas"], ["read_concern", "default"], ["write_concern", "1"]])
        );
    }

    #[test]
    fn a_wrong_value_or_a_foreign_field_is_named_with_the_next_step() {
        for (protocol, field, value, error) in [
            (
                "postgresql",
                "isolation",
                json!("snapshot"),
                "`snapshot` is not valid: write `read uncommitted`",
            ),
            ("etcd", "isolation", json!("serializable"), "is only for PostgreSQL, MySQL and MariaDB: leave"),
            ("mysql", "locks", json!("fenced"), "is only for etcd"),
            ("redis", "locks", json!("none"), "write `fenced` or `unfenced`"),
            ("nats", "reads_from", json!("replicas"), "is only for"),
            ("redis", "reads_from", json!("replica"), "write `primary`, `replicas` or a list"),
            ("redis", "reads_from", json!([]), "it names no address"),
            ("redis", "read_concern", json!("local"), "is only for MongoDB"),
            ("mongodb", "write_concern", json!("1&j=true"), "write `majority` or a number"),
        ] {
            let found = settings(json!({"protocol": protocol, field: value})).err().unwrap();
            assert!(found.starts_with(field) && found.contains(error), "{found}");
        }
    }
}
