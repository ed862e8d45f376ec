//! Reads from the settings of an application how it connects to its database.

use crate::programs::choices::isolation_named;
use firedrill_clients::Protocol;
use firedrill_clients::transaction::Isolation;
use regex_lite::Regex;
use std::sync::LazyLock;

/// These statements set a default for the sessions of another login than that of our clients.
const SESSION_DEFAULTS: [&str; 3] = ["alter role ", "alter user ", "alter database "];

/// A variable of an application, or a line of one of its files.
pub(super) struct Setting {
    /// The place in words, such as `the variable PGOPTIONS of web`.
    pub(super) origin: String,
    /// A line of a file has no name.
    name: String,
    value: String,
}

impl Setting {
    /// The texts are kept in small letters and without the escapes of URLs.
    pub(super) fn new(origin: String, name: &str, value: &str) -> Setting {
        let value = percent_encoding::percent_decode_str(value).decode_utf8_lossy().to_lowercase();
        Setting { origin, name: name.to_lowercase(), value }
    }

    /// Whether this line sets a default for a role that none of the application's settings names.
    pub(super) fn is_for_other_role(&self, all: &[Setting]) -> bool {
        let words: Vec<&str> = self.value.split([' ', '\t', '"']).filter(|word| !word.is_empty()).collect();
        let Some(role) = words
            .windows(3)
            .find(|words| words[0] == "alter" && ["role", "user"].contains(&words[1]))
            .map(|words| words[2])
        else {
            return false;
        };
        let logins = [format!("//{role}:"), format!("//{role}@"), format!("user={role}")];
        let names_role = |setting: &Setting| {
            setting.is_variable() && setting.value == role
                || logins.iter().any(|login| setting.value.contains(login))
        };
        role != "all" && !all.iter().any(names_role)
    }

    pub(super) fn is_variable(&self) -> bool {
        !self.name.is_empty()
    }

    fn mentions(&self, words: &[&str]) -> bool {
        words.iter().any(|word| self.name.contains(word) || self.value.contains(word))
    }

    fn has_url(&self, schemes: &[String]) -> bool {
        let before = self.value.match_indices("://").map(|(at, _)| &self.value[..at]);
        let mut own =
            before.flat_map(|it| it.rsplit([' ', '"', '\'', '=']).next()).flat_map(|it| it.split(':'));
        own.any(|scheme| schemes.iter().any(|it| scheme.starts_with(it)))
    }

    /// Whether it may be meant for a client of this database. A file may as well configure a server, so its line must
    /// show that it is for a client.
    pub(super) fn concerns(&self, protocol: &Protocol, schemes: &[String]) -> bool {
        if self.value.contains("://") {
            // The driver of MariaDB connects to MySQL too.
            return self.has_url(schemes)
                || matches!(protocol, Protocol::Mysql) && self.mentions(&["mariadb:"]);
        }
        if self.mentions(&["pgoptions", "default_transaction_isolation"]) {
            return matches!(protocol, Protocol::Postgresql)
                && (self.is_variable() || self.mentions(&["options"]));
        }
        if self.mentions(&SESSION_DEFAULTS) {
            return matches!(protocol, Protocol::Postgresql);
        }
        if self.mentions(&["@tcp("]) {
            return matches!(protocol, Protocol::Mysql);
        }
        self.is_variable() || self.mentions(&["datasource", "hikari"])
    }

    pub(super) fn isolation(&self) -> Option<Isolation> {
        static OPTION: LazyLock<Regex> = LazyLock::new(|| {
            let name = r#"(?:transaction|tx)[_.-]?isolation(?:[_.-]?level)?["']?\s*[=:][\s"'\\]*"#;
            let level = r"(?:transaction_)?(serializable|(?:read|repeatable)[\\ +_-]*[a-z]+|[1248]\b)";
            Regex::new(&format!("{name}{level}")).expect("it is valid")
        });
        let text = format!("{}={}", self.name, self.value);
        let level = OPTION.captures_iter(&text).last()?[1].replace(['\\', '+'], "");
        match level.parse::<u8>() {
            // The pools of Java also take the numbers of JDBC's constants, which are powers of two.
            Ok(number) if self.mentions(&["spring", "datasource", "hikari"]) => {
                Isolation::ALL.get(number.ilog2() as usize).copied()
            }
            _ => isolation_named(&level),
        }
    }

    /// Returns the value of `synchronous_commit` if it lets PostgreSQL acknowledge a commit that no standby has.
    pub(super) fn weak_commit_level(&self) -> Option<&'static str> {
        static OPTION: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(r"synchronous[_-]commit(?:\s*=\s*|\s+to\s+)'?(\w+)").expect("it is valid")
        });
        if !self.mentions(&["options"]) && !self.mentions(&SESSION_DEFAULTS) {
            return None;
        }
        match &OPTION.captures_iter(&self.value).last()?[1] {
            "off" | "false" | "no" | "0" => Some("off"),
            "local" => Some("local"),
            _ => None,
        }
    }

    /// Whether it tells the driver to choose a replica among its servers.
    pub(super) fn prefers_replicas(&self) -> bool {
        static OPTION: LazyLock<Regex> = LazyLock::new(|| {
            let of_mongodb = "read_?preference=(secondary|nearest|primary_?preferred)";
            let of_libpq = "target_?session_?attrs=(prefer-)?(standby|read-only)";
            let of_jdbc = "targetservertype=(prefer)?(secondary|slave)";
            Regex::new(&[of_mongodb, of_libpq, of_jdbc].join("|")).expect("it is valid")
        });
        OPTION.is_match(&format!("{}={}", self.name, self.value))
    }

    /// Returns the hosts that it names, each with its port if it has one.
    pub(super) fn hosts(&self) -> Vec<(&str, Option<u16>)> {
        let value = &*self.value;
        let is_address =
            ["host", "addr", "server", "endpoint", "node"].iter().any(|it| self.name.contains(it));
        let list = match value.split_once("://") {
            Some((_, rest)) => rest.rsplit('@').next().and_then(|it| it.split(['/', '?']).next()),
            None => match ["@tcp(", "host=", "server="].iter().find_map(|it| value.split_once(it)) {
                Some((_, rest)) => rest.split([' ', ';', ')']).next(),
                None => (is_address || value.contains(':')).then_some(value),
            },
        };
        // A connection string may have its port in a field of its own.
        let own_port = value.split([' ', ';']).find_map(|field| field.strip_prefix("port=")?.parse().ok());
        let items = list.unwrap_or_default().split([',', ';', ' ']).filter(|item| !item.is_empty());
        items
            .filter_map(|item| match item.split_once(':') {
                Some((host, port)) => Some((host, Some(port.parse().ok()?))),
                // A sentinel often shares its host with a replica.
                None => (!self.mentions(&["sentinel"])).then_some((item, own_port)),
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Isolation::{ReadCommitted, RepeatableRead, Serializable};

    fn setting(name: &str, value: &str) -> Setting {
        Setting::new(String::new(), name, value)
    }

    /// Returns the level for PostgreSQL and that for MySQL.
    fn levels(name: &str, value: &str) -> [Option<Isolation>; 2] {
        let setting = setting(name, value);
        [(Protocol::Postgresql, "postgres"), (Protocol::Mysql, "mysql")].map(|(protocol, scheme)| {
            if setting.concerns(&protocol, &[scheme.to_owned()]) { setting.isolation() } else { None }
        })
    }

    #[test]
    fn only_options_of_a_session_that_weaken_its_commits_count() {
        let level = |name, value| Setting::new(String::new(), name, value).weak_commit_level();
        assert_eq!(level("PGOPTIONS", "-c statement_timeout=30s -c synchronous_commit=OFF"), Some("off"));
        assert_eq!(level("URL", "postgres://db/shop?options=-c%20synchronous_commit%3Dlocal"), Some("local"));
        assert_eq!(level("", "ALTER ROLE app SET synchronous_commit = 'off';"), Some("off"));
        assert_eq!(level("", "ALTER ROLE app SET synchronous_commit TO off;"), Some("off"));
        let application = [Setting::new(String::new(), "DB_USER", "app")];
        let is_for_other = |line| Setting::new(String::new(), "", line).is_for_other_role(&application);
        assert_eq!(
            ["ALTER ROLE app SET a = 1", "ALTER USER loader SET a = 1"].map(is_for_other),
            [false, true]
        );
        assert_eq!(level("PGOPTIONS", "-c synchronous_commit=on"), None);
        assert_eq!(level("", "command: postgres -c synchronous_commit=off"), None);
    }

    #[test]
    fn each_driver_gives_the_level_only_to_its_own_database() {
        for (name, value, level) in [
            (
                "URL",
                "postgresql://db/shop?options=-c%20default_transaction_isolation%3Dserializable",
                Serializable,
            ),
            (
                "URL",
                "jdbc:postgresql://db/a?options=-c+default_transaction_isolation=read\\+committed",
                ReadCommitted,
            ),
            ("PGOPTIONS", "-c default_transaction_isolation=repeatable\\ read -c a=b", RepeatableRead),
            ("", "dsn: host=db options='-c default_transaction_isolation=serializable'", Serializable),
        ] {
            assert_eq!(levels(name, value), [Some(level), None], "{value}");
        }
        for (value, level) in [
            (
                "jdbc:mysql://db/shop?sessionVariables=transaction_isolation='READ-COMMITTED'&a=b",
                ReadCommitted,
            ),
            ("jdbc:mariadb:sequential://a,b/shop?transactionIsolation=SERIALIZABLE", Serializable),
            ("app:secret@tcp(db:3306)/shop?tx_isolation=%27REPEATABLE-READ%27", RepeatableRead),
        ] {
            assert_eq!(levels("DSN", value), [None, Some(level)], "{value}");
        }
        for value in ["TRANSACTION_REPEATABLE_READ", "4"] {
            let name = "SPRING_DATASOURCE_HIKARI_TRANSACTION_ISOLATION";
            assert_eq!(levels(name, value), [Some(RepeatableRead); 2], "{value}");
        }
    }

    #[test]
    fn the_settings_of_servers_and_queues_give_no_level() {
        assert_eq!(levels("", "default_transaction_isolation = 'serializable'"), [None; 2]);
        assert_eq!(levels("", "transaction-isolation = READ-COMMITTED"), [None; 2]);
        assert_eq!(levels("KAFKA_ISOLATION_LEVEL", "read_committed"), [None; 2]);
    }

    #[test]
    fn only_a_preference_other_than_the_primary_leads_to_replicas() {
        let prefers = |options| setting("URL", &format!("x://a,b/shop?{options}")).prefers_replicas();
        assert!(
            ["readPreference=secondaryPreferred", "target_session_attrs=prefer-standby"]
                .into_iter()
                .all(prefers)
        );
        assert!(!["readPreference=primary&w=1", "target_session_attrs=read-write"].into_iter().any(prefers));
    }

    #[test]
    fn hosts_are_told_from_logins_and_databases() {
        for (name, value, hosts) in [
            ("URL", "postgres://copy:1@a:5001,b/copy?x=y", &[("a", Some(5001)), ("b", None)][..]),
            ("DSN", "copy:1@tcp(a:3307)/copy", &[("a", Some(3307))]),
            ("DSN", "user=copy host=a port=5001", &[("a", Some(5001))]),
            ("DB_READ_HOST", "a", &[("a", None)]),
            ("READS", "a:6379", &[("a", Some(6379))]),
            ("DB_USER", "copy", &[]),
            ("SENTINEL_HOST", "a", &[]),
        ] {
            assert_eq!(setting(name, value).hosts(), hosts, "{value}");
        }
    }
}
