//! Finds the login of a server by trying the passwords that the project gives to its own containers.

use super::accounts::{
    DatabaseAccount, as_configuration, in_configuration, in_options, in_pairs, in_urls_and_statements,
    in_variables,
};
use super::secrets::in_secrets;
use super::{Obstacle, Server, Watch};
use crate::discovery::Subject;
use crate::discovery::certificates::Texts;
use firedrill_binary::Running;
use firedrill_clients::tls::{Certificate, Tls};
use firedrill_clients::{
    self as clients, Address, Cause, Failure, Reply, Request, Role, SessionSettings, TlsProblem,
};
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::{Catalog, Logins, Protocol, Purpose};

/// A larger file is no configuration.
const FILE_MAX: usize = 1 << 20;
const FILES_MAX: usize = 16;

impl Server {
    pub(in crate::discovery) fn protocol(&self) -> Option<clients::Protocol> {
        match self.product.purpose {
            Purpose::Store(Protocol::Redis) | Purpose::Sentinel => Some(clients::Protocol::Redis),
            Purpose::Store(Protocol::Postgresql) => Some(clients::Protocol::Postgresql),
            Purpose::Store(Protocol::Mysql) => Some(clients::Protocol::Mysql),
            Purpose::Store(Protocol::Etcd) => Some(clients::Protocol::Etcd),
            Purpose::Store(Protocol::Mongodb) => Some(clients::Protocol::Mongodb),
            Purpose::Store(Protocol::Nats) => Some(clients::Protocol::Nats),
            Purpose::Store(Protocol::Amqp) => Some(clients::Protocol::Amqp),
            Purpose::Store(Protocol::Zookeeper) => Some(clients::Protocol::Zookeeper { syncs: true }),
            Purpose::Store(Protocol::Consul) => Some(clients::Protocol::Consul),
            Purpose::Store(Protocol::Bolt) => Some(clients::Protocol::Bolt),
            Purpose::Store(Protocol::Elasticsearch) => Some(clients::Protocol::Elasticsearch),
            Purpose::Store(Protocol::S3) => Some(clients::Protocol::S3),
            _ => None,
        }
    }

    /// Whether the built-in client can ask it whether it is the primary.
    pub(in crate::discovery) fn tells_role(&self) -> bool {
        matches!(self.product.purpose, Purpose::Store(protocol) if protocol.tells_role())
    }

    /// Whether its primary is the leader of a queue, which the clients must create first.
    pub(super) fn has_queue(&self) -> bool {
        matches!(self.product.purpose, Purpose::Store(Protocol::Nats | Protocol::Amqp))
    }
}

/// Returns the words of a text that end in one of these ways.
fn paths_in(text: &str, endings: &[&str]) -> Vec<String> {
    let words = text.split([' ', '\t', '\n', '\r', '"', '\'', '=', ',', ';']);
    words.filter(|word| endings.iter().any(|end| word.ends_with(end))).map(str::to_owned).collect()
}

/// Whether a client with TLS has met a server that speaks it too.
fn has_met_tls(failure: &Failure) -> bool {
    failure.cause.is_denial() && failure.cause != Cause::Tls(TlsProblem::NotOffered)
}

/// Whether a server refuses the client's address, which no other password would change.
fn refuses_other_hosts(reason: &str, catalog: &Catalog) -> bool {
    catalog.access().flat_map(|access| &access.refuses_host).any(|it| reason.contains(it))
}

/// Says why no login has worked, and what to do. The text continues a sentence that begins with the node's name.
fn advice_for(Failure { cause, reason }: &Failure, port: u16, subject: &Subject) -> String {
    let wording = subject.wording();
    match cause {
        Cause::Tls(TlsProblem::InvalidCertificate | TlsProblem::UnknownAuthority) => format!(
            "cannot be used, because {reason}. Give {whole} a day on which it is valid, as in {date}",
            whole = wording.whole(),
            date = wording.hint("date: 2027-03-01")
        ),
        Cause::Tls(_) => format!(
            "accepts none of the TLS configurations that {files} allow: {reason}. Mount a client's certificate and its key into a container",
            files = wording.choose("the project's files", "files")
        ),
        _ if refuses_other_hosts(reason, &subject.catalog) => format!(
            "accepts no client from another container: {}. Firedrill's clients connect from other containers. Allow that in the server's settings, or create a user for these clients with the setting `set_up`, as in {set_up}",
            reason.split(". ").next().unwrap_or_default(),
            set_up = wording.set_up_hint()
        ),
        Cause::Denied | Cause::Mistake => format!(
            "accepts no login that the project names: {reason}. Give {member} {login}",
            member = wording.member(),
            login = wording.hint("user: NAME, password: PASSWORD")
        ),
        Cause::Unsupported => format!("cannot be used by the built-in client: {reason}"),
        _ => format!("does not answer at port {port}: {reason}"),
    }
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

    /// Returns the configuration files that a server's command line or its profile names, and those that they include,
    /// up to [`FILES_MAX`]. A file that cannot be read has an empty text.
    pub(super) fn configuration_of(&mut self, Server { node, process, product, .. }: &Server) -> Texts {
        let catalog = &self.subject.catalog;
        let mut endings = vec![".conf", ".yml", ".yaml", ".cnf", ".cfg"];
        endings.extend(catalog.access().flat_map(|access| &access.file_endings).map(String::as_str));
        let named_in = |text: &str| paths_in(text, &endings);
        let is_include =
            |word: &str| catalog.access().flat_map(|access| &access.includes).any(|own| own == word);
        let mut paths = named_in(&process.arguments.join(" "));
        let mut texts = Texts::new();
        paths.extend(product.logins.files.clone());
        while texts.len() < FILES_MAX
            && let Some(path) = paths.get(texts.len()).cloned()
        {
            let text = self.text_of(*node, process, &path).unwrap_or_default();
            let includes =
                text.lines().filter(|line| line.split_once(' ').is_some_and(|(word, _)| is_include(word)));
            paths.extend(includes.flat_map(named_in));
            texts.push((path, text));
        }
        texts
    }

    /// Returns the TLS settings to try at a server, each with the file of its client certificate. The first has no such
    /// certificate. It also reads files in the container, because an image or a job may have made certificates.
    pub(super) fn tls_choices(&mut self, server: &Server) -> Vec<(Tls, Option<String>)> {
        let mut settings = server.process.arguments.clone();
        settings.extend(server.process.environment.values().cloned());
        settings.extend(self.configuration_of(server).into_iter().map(|(_, text)| text));
        let mut paths = paths_in(&settings.join("\n"), &[".pem", ".crt", ".cer", ".key"]);
        let folder =
            paths.first().and_then(|path| path.rsplit_once('/')).map_or(".", |(folder, _)| folder).to_owned();
        let usual =
            "ca.crt ca.pem client.crt client.key client.pem client-cert.pem client-key.pem".split(' ');
        paths.extend(usual.map(|name| format!("{folder}/{name}")));
        let read = |path: String| Some((path.clone(), self.text_of(server.node, &server.process, &path)?));
        let texts = paths.into_iter().filter_map(read).collect();
        let mut certificates = self.subject.certificates.clone();
        certificates.add(&texts);
        // A container that has signed its own certificate makes another one at each start, and so do its peers.
        let is_lasting = |it: &&Certificate| {
            certificates.is_authority(it) || self.subject.certificates.all().any(|(_, given)| given == *it)
        };
        let mut ways = certificates.ways();
        for (tls, _) in &mut ways {
            tls.authorities = tls.authorities.iter().filter(is_lasting).cloned().collect();
        }
        ways
    }

    /// Returns the logins that only the deployment's applications, its scripts or the cluster's Secrets name.
    fn accounts_of_others(&self, server: &Server) -> Vec<DatabaseAccount> {
        let logins = &server.product.logins;
        let mut accounts = Vec::new();
        for (name, value) in self.subject.instances.iter().flat_map(|it| &it.environment) {
            accounts.extend(in_urls_and_statements(value, &format!("the variable {name}"), &logins.schemes));
        }
        for (name, text) in &self.subject.texts {
            accounts.extend(
                [in_urls_and_statements(text, name, &logins.schemes), in_options(text, name, &[logins])]
                    .concat(),
            );
            // A service of a host may read a whole folder, whose files its command does not name.
            if self.subject.is_on_hosts {
                accounts.extend(in_configuration(text, name, &self.subject.catalog));
            }
        }
        accounts.extend(in_secrets(&self.memory.secrets, logins));
        accounts
    }

    /// Returns the logins in a server's variables, in the files that `*_FILE` variables name, on its command line and
    /// in its configuration.
    fn accounts_of(&mut self, server: &Server) -> Vec<DatabaseAccount> {
        let Server { node, process, .. } = server;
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
        let mut accounts = in_variables(&variables, &places);
        let command_line = ("the command line".to_owned(), as_configuration(&process.arguments));
        for (origin, text) in [command_line].into_iter().chain(self.configuration_of(server)) {
            accounts.extend(
                [
                    in_configuration(&text, &origin, &self.subject.catalog),
                    in_options(&text, &origin, &places),
                ]
                .concat(),
            );
            accounts.extend(in_pairs(if server.has_queue() { &text } else { "" }, &origin, &variables));
        }
        accounts
    }

    /// Returns the distinct logins to try at a server, and records their passwords for masking. The first has no
    /// password, and administrators precede named users. The logins of `all` servers count, because a replica may know
    /// its password only from the primary's data. Hints override the user, password and database of each.
    pub(super) fn candidate_logins(&mut self, server: &Server, all: &[Server]) -> Vec<DatabaseAccount> {
        let (own, others): (Vec<&Server>, Vec<&Server>) =
            all.iter().partition(|other| other.node == server.node);
        let mut found: Vec<DatabaseAccount> =
            own.into_iter().chain(others).flat_map(|it| self.accounts_of(it)).collect();
        found.compact_sort_by_key(|it| {
            (it.password.is_empty(), it.user.contains("repl") || it.origin.contains("REPL"))
        });
        let hints = &self.subject.instances[server.node].hints;
        let as_administrator = |it: &DatabaseAccount| DatabaseAccount {
            user: String::new(),
            database: String::new(),
            ..it.clone()
        };
        let mut accounts: Vec<DatabaseAccount> = Vec::new();
        // An application's URL for a proxy has the scheme of the database.
        let database = all.iter().find(|it| it.role == NodeRole::Data && server.role == NodeRole::Proxy);
        let own = [DatabaseAccount::default()]
            .into_iter()
            .chain(found.iter().map(as_administrator))
            .chain(found.clone());
        for mut account in own.chain(self.accounts_of_others(database.unwrap_or(server))) {
            account.tls = self.known_account(server).tls;
            self.passwords.insert(account.password.clone());
            if let Some(password) = &hints.password {
                account.password = password.clone();
                account.origin = format!("`{}`", self.subject.wording().key());
            }
            let or_usual =
                |found: String, usual: &String| if found.is_empty() { usual.clone() } else { found };
            account.user = hints.user.clone().unwrap_or(or_usual(account.user, &server.product.logins.user));
            // A number selects a database of Redis, but no graph.
            if server.product.logins.database.starts_with(clients::GRAPH) {
                account.database.clear();
            }
            account.database =
                hints.database.clone().unwrap_or(or_usual(account.database, &server.product.logins.database));
            if !accounts.iter().any(|it| {
                (&it.user, &it.password, &it.database)
                    == (&account.user, &account.password, &account.database)
            }) {
                accounts.push(account);
            }
        }
        self.passwords.extend(hints.password.clone());
        accounts
    }

    pub(super) fn address(&self, server: &Server) -> Address {
        Address { host: self.name(server.node).to_owned(), port: server.port }
    }

    /// Returns the login that has worked at this server, or else the empty one.
    pub(super) fn known_account(&self, server: &Server) -> DatabaseAccount {
        self.memory.accounts.get(&(server.node, server.port)).cloned().unwrap_or_default()
    }

    /// Asks for the server's role with each login, and remembers the first that works. It stops at a failure that has
    /// nothing to do with the login, and otherwise returns the last denial.
    fn try_accounts(
        &mut self,
        server: &Server,
        accounts: Vec<DatabaseAccount>,
    ) -> Result<Option<Role>, Failure> {
        let (Some(protocol), mut denial) = (server.protocol(), None) else { return Ok(None) };
        for account in accounts {
            let request = Request::Role(self.address(server));
            match self.world.request_exactly(self.clients.start, account.settings(protocol.clone()), request)
            {
                Ok(reply) => {
                    self.memory.accounts.insert((server.node, server.port), account);
                    return Ok(match reply {
                        Reply::Role(role, _) => Some(role),
                        Reply::FirstOfGroup => {
                            self.memory.all_accept_writes = true;
                            Some(firedrill_clients::Role::Primary)
                        }
                        _ => None,
                    });
                }
                Err(it) if [Cause::Denied, Cause::Mistake, Cause::Unsupported].contains(&it.cause) => {
                    denial = Some(it)
                }
                Err(failure) => return Err(failure),
            }
        }
        Err(denial.expect("there is always a candidate"))
    }

    /// Tries the logins with each choice of TLS. If no known authority has signed the server's certificate, it goes on
    /// without checking that certificate. The error is `None` unless the server speaks TLS.
    fn try_with_tls(
        &mut self,
        server: &Server,
        accounts: &[DatabaseAccount],
    ) -> Result<Option<Role>, Option<Failure>> {
        let mut ways = self.tls_choices(server);
        let mut refusal = None;
        let mut at = 0;
        while let Some(way) = ways.get(at) {
            // A server may take the user's name from the certificate.
            let name = way.0.identity.as_ref().and_then(|it| it.chain[0].common_name());
            let named =
                name.map(|user| DatabaseAccount { user, password: String::new(), ..accounts[0].clone() });
            let secured = accounts
                .iter()
                .cloned()
                .chain(named)
                .map(|it| DatabaseAccount { tls: Some(way.clone()), ..it });
            match self.try_accounts(server, secured.collect()) {
                Ok(role) => return Ok(role),
                Err(it) if it.cause == Cause::Tls(TlsProblem::UnknownAuthority) => {
                    ways.iter_mut().for_each(|(tls, _)| tls.authorities = [].into());
                    continue;
                }
                Err(failure) if has_met_tls(&failure) => refusal = Some(failure),
                // A server that misses the client's certificate may just close the connection.
                Err(it) if it.cause == Cause::Outage => {}
                Err(_) => break,
            }
            at += 1;
        }
        Err(refusal)
    }

    /// Logs in and returns the server's role, which is `None` if its protocol is unknown. It tries only the remembered
    /// login if there is one, and forgets it if it fails. Otherwise it tries all candidates, first without TLS and then
    /// with it.
    pub(super) fn log_in(&mut self, server: &Server, all: &[Server]) -> Result<Option<Role>, Obstacle> {
        if server.protocol().is_none() {
            return Ok(None);
        }
        if server.product.can_coordinate && server.product.group_ports.contains(&server.port) {
            let what = format!(
                "has no port for clients that other containers can reach. Each member must be asked for its role, so let it listen at 0.0.0.0:{}",
                server.product.port
            );
            return Err(self.obstacle(server.node, &what));
        }
        let known = self.memory.accounts.remove(&(server.node, server.port));
        let accounts = known.clone().map_or_else(|| self.candidate_logins(server, all), |known| vec![known]);
        let failure = match self.try_accounts(server, accounts.clone()) {
            Ok(role) => return Ok(role),
            Err(failure) if known.is_some() || failure.cause == Cause::Down => failure,
            Err(failure) => match self.try_with_tls(server, &accounts) {
                Ok(role) => return Ok(role),
                Err(refusal) => refusal.unwrap_or(failure),
            },
        };
        if failure.cause.is_denial() && self.renew_secrets() {
            return self.log_in(server, all);
        }
        Err(self.obstacle(server.node, &advice_for(&failure, server.port, self.subject)))
    }

    /// Reads at a server. After a denial, it tries the logins of the other data nodes and remembers one that works,
    /// because a server such as etcd tells its role without a login. If none works, it returns the first denial.
    pub(super) fn read_at(
        &mut self,
        server: &Server,
        settings: SessionSettings,
        all: &[Server],
        read: &Request,
    ) -> Result<Reply, Failure> {
        let answer = self.world.request_exactly(self.clients.start, settings.clone(), read.clone());
        if !answer.as_ref().is_err_and(|it| it.cause.is_denial()) {
            return answer;
        }
        let own = self.known_account(server);
        for other in all.iter().filter(|it| it.role == NodeRole::Data) {
            let account = DatabaseAccount { tls: own.tls.clone(), ..self.known_account(other) };
            if (&account.user, &account.password) == (&own.user, &own.password) {
                continue;
            }
            let settings = SessionSettings { login: account.login(), ..settings.clone() };
            if let Ok(reply) = self.world.request_exactly(self.clients.start, settings, read.clone()) {
                self.memory.accounts.insert((server.node, server.port), account);
                return Ok(reply);
            }
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_address_gets_no_advice_about_passwords() {
        let subject = Subject { catalog: Catalog::built_in().clone(), ..Subject::default() };
        let advice = |reason: &str| {
            advice_for(&Failure { cause: Cause::Denied, reason: reason.to_owned() }, 1, &subject)
        };
        assert!(advice("Host '10.0.0.5' is not allowed to connect to this MySQL server").contains("set_up"));
        assert!(advice("DENIED Redis is running in protected mode").contains("set_up"));
        assert!(advice("Access denied for user 'TLS'").contains("password: PASSWORD"));
    }
}
