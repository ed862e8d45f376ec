//! Finds the login of a server by trying the passwords that the project gives to its own containers.

use super::{Obstacle, Server, Watch};
use firedrill_binary::Running;
use firedrill_clients::{self as clients, Address, Cause, Login, Reply, Request, Role, Settings};
use firedrill_servers::{Logins, Protocol, Purpose};
use firedrill_terms::CompactSort;
use regex_lite::Regex;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// A larger file is no configuration.
const FILE_MAX: usize = 1 << 20;
const FILES_MAX: usize = 16;

/// Empty texts select the protocol's administrator and its default database.
#[derive(Clone, Default)]
pub(super) struct Account {
    pub(super) user: String,
    pub(super) password: String,
    database: String,
    /// Where the password stands, as `the variable REDIS_PASSWORD`.
    origin: String,
}

impl Account {
    pub(super) fn login(&self) -> Login {
        Login { user: self.user.clone(), password: self.password.clone() }
    }

    pub(super) fn settings(&self, protocol: clients::Protocol) -> Settings {
        let has_names = matches!(protocol, clients::Protocol::Postgresql | clients::Protocol::Mysql);
        let database = Some(self.database.clone()).filter(|name| has_names || name.parse::<u32>().is_ok());
        Settings { login: self.login(), database: database.unwrap_or_default(), ..Settings::new(protocol) }
    }

    /// Whether it is an ordinary user with a database of its own, as `MYSQL_USER` and `MYSQL_DATABASE` create one.
    pub(super) fn is_of_application(&self) -> bool {
        !["", "root"].contains(&&*self.user) && !self.database.is_empty()
    }

    /// Continues the sentence "Clients log in".
    pub(super) fn in_words(&self) -> String {
        let user = if self.user.is_empty() { String::new() } else { format!("as `{}` ", self.user) };
        match self.password.is_empty() {
            true => format!("{user}without a password"),
            false => format!("{user}with the password from {}", self.origin),
        }
    }
}

impl Server {
    pub(in crate::discovery) fn protocol(&self) -> Option<clients::Protocol> {
        match self.product.purpose {
            Purpose::Store(Protocol::Redis) | Purpose::Sentinel => Some(clients::Protocol::Redis),
            Purpose::Store(Protocol::Postgresql) => Some(clients::Protocol::Postgresql),
            Purpose::Store(Protocol::Mysql) => Some(clients::Protocol::Mysql),
            Purpose::Store(Protocol::Etcd) => Some(clients::Protocol::Etcd),
            _ => None,
        }
    }
}

/// Pairs `X_PASSWORD` with `X_USER` and `X_DATABASE`, as the official images and those of Bitnami name them.
fn in_variables(variables: &BTreeMap<String, String>, places: &[&Logins]) -> Vec<Account> {
    let account = |(name, value): (&String, &String)| {
        let ends = ["PASSWORD", "PASSWD", "PASS", "_AUTH"];
        let prefix = ends
            .iter()
            .find_map(|end| name.strip_suffix(end))
            .filter(|it| !it.contains("EMPTY") && !it.contains("RANDOM"));
        let stem = &name[..name.rfind('_').map_or(0, |at| at + 1)];
        let prefix = prefix.or(places.iter().any(|it| it.password_variables.contains(name)).then_some(stem));
        let is_user = places.iter().any(|it| it.user_variables.contains(name));
        let (prefix, password) =
            prefix.map(|it| (it, value.clone())).or(is_user.then(|| (stem, String::new())))?;
        let beside = |ends: [&str; 2]| {
            ends.iter().find_map(|end| variables.get(&format!("{prefix}{end}"))).cloned().unwrap_or_default()
        };
        let origin = format!("the variable {name}");
        Some(Account {
            user: if is_user { value.clone() } else { beside(["USER", "USERNAME"]) },
            password,
            database: beside(["DB", "DATABASE"]),
            origin,
        })
    };
    variables.iter().filter_map(account).collect()
}

/// Reads the options that the folders of servers name, in the forms `option value`, `option: value` and `option=value`.
fn in_options(text: &str, origin: &str, places: &[&Logins]) -> Vec<Account> {
    let account = |line: &str| {
        let (option, value) = line.trim().split_once([' ', '\t', ':', '='])?;
        let password = value.trim_start_matches([' ', '\t', ':', '=']).trim_matches(['"', '\'']).to_owned();
        let is_named = places.iter().flat_map(|it| &it.password_options).any(|own| own == option);
        is_named.then(|| Account { password, origin: origin.to_owned(), ..Account::default() })
    };
    text.lines().filter_map(account).collect()
}

/// Divides a line with a mapping in YAML's flow style into its entries. Any other line stays whole.
fn entries_of(line: &str) -> Vec<&str> {
    let is_flow = line.trim_end().ends_with('}') && line.contains(": {");
    let mut quote = None;
    let is_separator = |letter: char| {
        if matches!(letter, '"' | '\'') && quote.is_none_or(|open| open == letter) {
            quote = quote.xor(Some(letter));
        }
        is_flow && quote.is_none() && matches!(letter, '{' | '}' | ',')
    };
    line.split(is_separator).collect()
}

/// Reads `requirepass` and the users of Redis, and `username` and `password` of Patroni.
fn in_configuration(text: &str, origin: &str) -> Vec<Account> {
    static LINE: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = r#"(?i)^\s*(?:(requirepass|masterauth|sentinel auth-pass \S+|password|username)(?:\s*:\s+|\s+)|user\s+(\S+).*?\s>)(?:"(.*?)"|'(.*?)'|(\S+))"#;
        Regex::new(pattern).expect("it is valid")
    });
    let (mut user, mut accounts) = (String::new(), Vec::new());
    for found in text.lines().flat_map(entries_of).filter_map(|line| LINE.captures(line)) {
        let group = |at: usize| found.get(at).map(|group| group.as_str().to_owned());
        let value = (3..=5).find_map(group).unwrap_or_default();
        if group(1).is_some_and(|key| key == "username") {
            user = value;
        } else {
            let user = group(2).unwrap_or_else(|| std::mem::take(&mut user));
            accounts.push(Account { user, password: value, origin: origin.to_owned(), ..Account::default() });
        }
    }
    accounts
}

impl Watch<'_> {
    pub(super) fn text_of(&mut self, node: usize, process: &Running, path: &str) -> Option<String> {
        let path = if path.starts_with('/') {
            path.to_owned()
        } else {
            format!("{}/{path}", process.working_directory)
        };
        String::from_utf8(self.world.read_file(node, &path).filter(|bytes| bytes.len() <= FILE_MAX)?).ok()
    }

    fn accounts_of(&mut self, Server { node, process, .. }: &Server) -> Vec<Account> {
        // Entry points remove some variables before they start the server, and add others.
        let mut variables = process.environment.clone();
        variables.extend(self.subject.instances[*node].environment.clone());
        for (name, path) in variables.clone() {
            if let Some(name) =
                name.strip_suffix("_FILE").filter(|name| name.contains("PASS") || name.contains("USER"))
                && let Some(text) = self.text_of(*node, process, &path)
            {
                variables.insert(name.to_owned(), text.trim_end_matches('\n').to_owned());
            }
        }
        // A proxy gets the variables of its database, so the places of all servers count in each container.
        let places: Vec<&Logins> = self.subject.catalog.products().iter().map(|it| &it.logins).collect();
        let in_text = |text: &str, origin: &str| {
            [in_configuration(text, origin), in_options(text, origin, &places)].concat()
        };
        let mut accounts = in_variables(&variables, &places);
        accounts.extend(in_text(&process.arguments.join(" ").replace(" --", "\n"), "the command line"));
        let is_configuration =
            |word: &&str| [".conf", ".acl", ".yml", ".yaml"].iter().any(|end| word.ends_with(end));
        let named_in = |text: &str| {
            text.split([' ', '"']).filter(is_configuration).map(str::to_owned).collect::<Vec<_>>()
        };
        let mut paths = named_in(&process.arguments.join(" "));
        for at in 0..FILES_MAX {
            let Some(path) = paths.get(at).cloned() else { break };
            let text = self.text_of(*node, process, &path).unwrap_or_default();
            accounts.extend(in_text(&text, &path));
            paths.extend(
                text.lines()
                    .filter(|line| line.starts_with("include ") || line.starts_with("aclfile "))
                    .flat_map(named_in),
            );
        }
        accounts
    }

    /// The logins to try at a server, administrators first. A replica may know its password only from the primary's data.
    pub(super) fn candidates(&mut self, server: &Server, all: &[Server]) -> Vec<Account> {
        let (own, others): (Vec<&Server>, Vec<&Server>) =
            all.iter().partition(|other| other.node == server.node);
        let mut found: Vec<Account> =
            own.into_iter().chain(others).flat_map(|it| self.accounts_of(it)).collect();
        found.compact_sort_by_key(|it| {
            (it.password.is_empty(), it.user.contains("repl") || it.origin.contains("REPL"))
        });
        let hints = &self.subject.instances[server.node].hints;
        let as_administrator =
            |it: &Account| Account { user: String::new(), database: String::new(), ..it.clone() };
        let mut accounts: Vec<Account> = Vec::new();
        for mut account in
            [Account::default()].into_iter().chain(found.iter().map(as_administrator)).chain(found.clone())
        {
            self.passwords.insert(account.password.clone());
            if let Some(password) = &hints.password {
                (account.password, account.origin) = (password.clone(), "`x-firedrill`".to_owned());
            }
            let or_usual =
                |found: String, usual: &String| if found.is_empty() { usual.clone() } else { found };
            account.user = hints.user.clone().unwrap_or(or_usual(account.user, &server.product.logins.user));
            account.database =
                hints.database.clone().unwrap_or(or_usual(account.database, &server.product.logins.database));
            if !accounts.iter().any(|it| (&it.user, &it.password) == (&account.user, &account.password)) {
                accounts.push(account);
            }
        }
        self.passwords.extend(hints.password.clone());
        accounts
    }

    pub(super) fn address(&self, server: &Server) -> Address {
        Address { host: self.name(server.node).to_owned(), port: server.port }
    }

    pub(super) fn account(&self, server: &Server) -> Account {
        self.accounts.get(&(server.node, server.port)).cloned().unwrap_or_default()
    }

    /// Logs in, and returns the server's role. A server whose protocol is unknown has none.
    pub(super) fn log_in(&mut self, server: &Server, all: &[Server]) -> Result<Option<Role>, Obstacle> {
        let Some(protocol) = server.protocol() else { return Ok(None) };
        let known = self.accounts.remove(&(server.node, server.port));
        let mut denial = String::new();
        for account in known.map_or_else(|| self.candidates(server, all), |known| vec![known]) {
            let request = Request::Role(self.address(server));
            match self.world.request(self.clients.start, account.settings(protocol.clone()), request) {
                Ok(reply) => {
                    self.accounts.insert((server.node, server.port), account);
                    return Ok(if let Reply::Role(role, _) = reply { Some(role) } else { None });
                }
                Err(failure) if [Cause::Denied, Cause::Mistake].contains(&failure.cause) => {
                    denial = failure.reason
                }
                Err(failure) => {
                    return Err(self.obstacle(
                        server.node,
                        &format!("does not answer at port {}: {}", server.port, failure.reason),
                    ));
                }
            }
        }
        let hint = "Give the service `x-firedrill: {user: NAME, password: PASSWORD}`";
        Err(self.obstacle(server.node, &format!("accepts no login that the project names: {denial}. {hint}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logins(accounts: Vec<Account>) -> Vec<String> {
        accounts.iter().map(|it| format!("{}:{}/{}", it.user, it.password, it.database)).collect()
    }

    #[test]
    fn a_password_is_paired_with_the_user_of_its_prefix() {
        let variables = "ALLOW_EMPTY_PASSWORD=yes MYSQL_DATABASE=shop MYSQL_PASSWORD=a MYSQL_ROOT_PASSWORD=b MYSQL_USER=app";
        let variables = variables
            .split(' ')
            .filter_map(|pair| pair.split_once('='))
            .map(|(name, value)| (name.into(), value.into()));
        assert_eq!(logins(in_variables(&variables.collect(), &[])), ["app:a/shop", ":b/"]);
    }

    #[test]
    fn only_a_user_with_a_database_stands_for_the_application() {
        let names = "DATABASE PASSWORD REPLICATION_PASSWORD REPLICATION_USER ROOT_PASSWORD USER";
        let variables = names.split(' ').map(|name| (format!("MYSQL_{name}"), name.to_lowercase())).collect();
        let mut accounts = in_variables(&variables, &[]);
        accounts.retain(Account::is_of_application);
        assert_eq!(logins(accounts), ["user:password/database"]);
    }

    #[test]
    fn a_folder_names_further_variables_and_options() {
        let mut places = Logins::default();
        (places.user_variables, places.password_variables) =
            (vec!["PG_USER".into()], vec!["KV_TOKEN".into()]);
        places.password_options = vec!["token".into()];
        let variables = [("KV_TOKEN", "a"), ("KV_USER", "app"), ("PG_DB", "shop"), ("PG_USER", "boss")];
        let variables = variables.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
        assert_eq!(logins(in_variables(&variables, &[&places])), ["app:a/", "boss:/shop"]);
        assert!(in_variables(&variables, &[]).is_empty());
        let text = "token b\n  token: \"c\"\ntoken=d\ntokens e\n# token f";
        assert_eq!(logins(in_options(text, "", &[&places])), [":b/", ":c/", ":d/"]);
    }

    #[test]
    fn a_login_in_flow_style_is_read_like_one_on_several_lines() {
        let read = |text| logins(in_configuration(text, "a"));
        let flow = read("superuser: {username: admin, password: 'a,b'}");
        assert_eq!((flow.len(), flow), (1, read("superuser:\n  username: admin\n  password: 'a,b'")));
    }

    #[test]
    fn configurations_of_redis_pika_and_patroni_give_their_logins() {
        let text = "# requirepass no\r\nRequirePass \"a b\"\r\nuser app on >c ~* +@all\nrequirepass : d\n  username: boss\n  password: 'e'";
        assert_eq!(logins(in_configuration(text, "")), [":a b/", "app:c/", ":d/", "boss:e/"]);
    }
}
