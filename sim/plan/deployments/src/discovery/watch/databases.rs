//! Lets the clients write where and how the application does. A backup or a filter of replication may cover only its database.

use super::{Formation, Server, Watch};
use crate::programs::application::on_test_key;
use firedrill_clients::{Action, MONGODB_OPTIONS, MONGODB_READ_OPTIONS, Protocol, Request, SessionSettings};
use firedrill_engine::topology::NodeRole;
use regex_lite::Regex;
use std::sync::LazyLock;

/// Exporters and health checks connect to these databases.
const OF_SERVERS: [&str; 6] = ["", "admin", "local", "mysql", "postgres", "template1"];

/// Returns the database of each URL with one of these schemes, and those of its options that MongoDB's client knows.
fn in_urls(text: &str, schemes: &[String]) -> Vec<(String, String)> {
    static URL: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"([a-z]+)[a-z0-9+]*://(?:[^\s"']*@)?[^\s/?"']+/?([^\s?"',;)\]]*)\??([^\s"']*)"#)
            .expect("it is valid")
    });
    let is_known = |pair: &&str| {
        pair.split_once('=').is_some_and(|(name, value)| {
            MONGODB_OPTIONS.iter().chain(MONGODB_READ_OPTIONS).any(|it| name.eq_ignore_ascii_case(it))
                && !value.is_empty()
                && value.chars().all(|it| it.is_alphanumeric() || it == '_')
        })
    };
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let urls = lines
        .flat_map(|line| URL.captures_iter(line))
        .filter(|url| schemes.iter().any(|it| url[1].starts_with(it)));
    urls.map(|url| {
        (
            url[2].trim_end_matches('}').to_owned(),
            Vec::from_iter(url[3].split(['&', ',', ';', ']', '}']).filter(is_known)).join("&"),
        )
    })
    .collect()
}

/// Returns the options of the URL with the weakest write concern, because that decides what the database can lose. URLs that name
/// `database` go before all others. Returns `None` if that URL has no options.
fn weakest_write_concern<'a>(urls: &'a [(String, String)], database: &str) -> Option<&'a String> {
    let (_, options) = urls.iter().max_by_key(|(name, options)| {
        let has = |option: &str| options.split('&').any(|it| it.eq_ignore_ascii_case(option));
        (name == database, has("w=0"), has("w=1"), !has("w=majority"))
    })?;
    (!options.is_empty()).then_some(options)
}

impl Watch<'_> {
    /// Gives a client of PostgreSQL, MySQL or MongoDB that has no database the first usable one that the deployment's
    /// URLs or variables name. A MongoDB client also gets the weakest write concern in those URLs, with the read concern beside it.
    /// It changes nothing
    /// for a managed database, or in a run whose discovery changed nothing.
    pub(super) fn prefer_application_database(&mut self, primary: &Server, formation: &mut Formation) {
        // The commands in stored drills may name the database that the clients used at their discovery.
        if self.subject.has_stored_roles() && !self.subject.follows_application {
            return;
        }
        let has_names = |it: &SessionSettings| {
            matches!(it.protocol, Protocol::Postgresql | Protocol::Mysql | Protocol::Mongodb)
        };
        // The clients only tell when a managed database is back.
        let Some(mut client) =
            formation.client.clone().filter(|it| has_names(it) && self.subject.managed.is_none())
        else {
            return;
        };
        let variables = self.subject.instances.iter().flat_map(|it| it.environment.values());
        let texts = variables.chain(self.subject.texts.iter().map(|(_, text)| text));
        let urls = Vec::from_iter(texts.flat_map(|text| in_urls(text, &primary.product.logins.schemes)));
        if client.database.is_empty() {
            let usable = self.first_usable_database(&urls, primary, &client, formation);
            client.database = usable.unwrap_or_default();
        }
        if let Some(options) = weakest_write_concern(&urls, &client.database)
            && matches!(client.protocol, Protocol::Mongodb)
            && !client.database.contains('?')
        {
            client.database += &format!("?{options}");
        }
        if let Some(login) = formation.login.as_mut()
            && !client.database.is_empty()
        {
            *login += &format!(", and use the database `{}`", client.database);
        }
        formation.follows_application =
            formation.client.as_ref().is_some_and(|it| it.database != client.database);
        formation.client = Some(client);
    }

    /// Tries the databases that the URLs name, and then those of the primary's variables, with a read and a write each.
    fn first_usable_database(
        &mut self,
        urls: &[(String, String)],
        primary: &Server,
        client: &SessionSettings,
        formation: &Formation,
    ) -> Option<String> {
        let own = self.subject.instances[primary.node].environment.iter();
        let of_variables = own
            .filter(|(name, _)| name.ends_with("_DB") || name.ends_with("_DATABASE"))
            .map(|(_, value)| value.clone());
        let names = urls.iter().map(|(name, _)| name.clone()).chain(of_variables);
        names
            .filter(|name| {
                !OF_SERVERS.contains(&&**name)
                    && name.chars().all(|it| it.is_alphanumeric() || "_-".contains(it))
            })
            .find(|name| {
                self.try_read_and_write(
                    &SessionSettings { database: name.clone(), ..client.clone() },
                    formation,
                )
            })
    }

    /// Whether a client can read at every data node, as the final reads do, and can write. The reads come first, because a write would
    /// create a database of PostgreSQL.
    fn try_read_and_write(&mut self, client: &SessionSettings, formation: &Formation) -> bool {
        formation.with_role(NodeRole::Data).iter().all(|server| {
            let read = Request::ReadAt(self.address(server), on_test_key(Action::Read));
            self.world.request_exactly(self.clients.start, client.clone(), read).is_ok()
        }) && self.write(client).is_ok()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_url_gives_its_database_and_write_concern_with_or_without_a_login() {
        let text = "mongodb://a:1,b:2/shop?replicaSet=r&w=1&retryWrites=false redis://c/2 {URL: mongodb+srv://u:p/q@d/?W=2}\n# mongodb://e/f";
        let found = super::in_urls(text, &["mongodb".to_owned()]);
        assert_eq!(found, [("shop".into(), "w=1&retryWrites=false".into()), (String::new(), "W=2".into())]);
        let found =
            super::in_urls("mongodb://a/b?readConcernLevel=majority&tls=true", &["mongodb".to_owned()]);
        assert_eq!(found, [("b".into(), "readConcernLevel=majority".into())]);
    }
}
