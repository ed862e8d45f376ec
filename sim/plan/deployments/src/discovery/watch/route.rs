//! Finds the way that an application would take to the data, and sends the clients along it.

use super::accounts::DatabaseAccount;
use super::libraries::library_without_servers;
use super::redis::sentinels_in;
use super::{Formation, Obstacle, Server, Watch};
use crate::discovery::Subject;
use crate::discovery::products;
use crate::programs::application::on_test_key;
use crate::programs::choices::{ClientChoices, WrittenChoices};
use crate::programs::client::ClientSetting;
use crate::programs::description::{BuiltInClient, ClientProgram};
use firedrill_binary::{Command, Deployment, Program, Running};
use firedrill_clients::{Action, Address, Failure, Login, Protocol, Request, SessionSettings};
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::{Product, Purpose};
use std::ops::Range;
use std::time::Duration;

/// How the clients reach the data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Route {
    /// The clients know all data nodes.
    #[default]
    Direct,
    Sentinels,
    /// The clients follow the routing table of the arbiters.
    Routers,
    Proxies,
    /// The project's hints or the server's folder describe the client.
    Hinted,
    /// The hinted client speaks with an application, and so cannot read the data nodes themselves.
    Application,
}

/// Returns the client of the hints, or else that of the server's folder.
fn described_client(subject: &Subject, product: Option<&Product>) -> Result<Option<ClientProgram>, String> {
    match (&subject.hints.client, product) {
        (None, Some(product)) => products::client(product),
        (hinted, _) => Ok(hinted.clone()),
    }
}

/// Whether the clients are programs. The discovery does not know the server yet, whose folder may bring one.
pub(crate) fn has_client_program(subject: &Subject) -> bool {
    let client = described_client(subject, tested_product(subject));
    !matches!(client, Ok(None | Some(ClientProgram::BuiltIn(_))))
}

fn tested_product(subject: &Subject) -> Option<&Product> {
    let mut data = subject.nodes.iter().filter(|node| node.role == NodeRole::Data);
    data.find_map(|node| subject.catalog.by_name(&node.product)).map(|it| &**it)
}

/// Adds the client program of the hints or of the server's folder, or clients whose settings follow when the cluster has formed.
pub(crate) fn add_clients(
    subject: &Subject,
    nodes: Range<usize>,
    deployment: &mut Deployment,
) -> Result<(), String> {
    let data = subject.nodes.iter().filter(|node| node.role == NodeRole::Data);
    let servers = data.filter_map(|node| Some(format!("{}:{}", node.name, node.port?))).collect();
    let setting = ClientSetting { servers, ..ClientSetting::default() };
    let placed = |mistake| match subject.hints.settings.as_ref().filter(|it| it.fields.contains_key("client"))
    {
        Some(settings) => format!("{}: client: {mistake}", settings.place_of(&["client"])),
        None => format!("{}: {}.client: {mistake}", subject.hints_place, subject.wording().key()),
    };
    match &described_client(subject, tested_product(subject))? {
        Some(ClientProgram::BuiltIn(client)) => _ = client.settings(&setting.variables).map_err(placed)?,
        Some(program) => {
            program.check(&setting).map_err(placed)?;
            return Ok(program.add_to(deployment, nodes, &setting)?);
        }
        None => {}
    }
    deployment
        .programs
        .extend(nodes.map(|node| (node, Program { is_client: true, ..Program::new(Command::default()) })));
    Ok(())
}

impl Watch<'_> {
    fn addresses(&self, servers: &[Server]) -> Vec<Address> {
        servers.iter().map(|server| self.address(server)).collect()
    }

    /// Writes the test key once, from the machine of the first client.
    pub(crate) fn write(&mut self, settings: &SessionSettings) -> Result<(), Failure> {
        let request = Request::Perform(on_test_key(Action::Write("1".to_owned())));
        self.world.request_exactly(self.clients.start, settings.clone(), request).map(drop)
    }

    /// Writes with the server's known login. If that is denied, it tries the candidates, and remembers the first that
    /// works for this server. If none does, it returns the first failure. `client` builds the settings for a login.
    pub(super) fn write_with_any_login(
        &mut self,
        server: &Server,
        all: &[Server],
        client: &dyn Fn(&DatabaseAccount) -> SessionSettings,
    ) -> Result<DatabaseAccount, Failure> {
        let known = self.known_account(server);
        let denial = match self.write(&client(&known)) {
            // An account of NATS without JetStream gets no answer at all.
            Err(failure) if failure.cause.is_denial() || server.has_queue() => failure,
            result => return result.map(|()| known),
        };
        let search = |watch: &mut Self| {
            watch.candidate_logins(server, all).into_iter().find(|it| watch.write(&client(it)).is_ok())
        };
        let mut found = search(self);
        if found.is_none() && self.renew_secrets() {
            found = search(self);
        }
        let account = found.ok_or(denial)?;
        self.memory.accounts.insert((server.node, server.port), account.clone());
        Ok(account)
    }

    /// Returns a warning if a container runs a program that moves a floating address. Without this warning, a floating
    /// address that never moves would pass every drill unnoticed.
    fn bypassed_address(&mut self) -> Option<String> {
        let movers = self.subject.catalog.with_purpose(Purpose::FloatingAddress).collect::<Vec<_>>();
        let moves_addresses = |process: &Running| movers.iter().any(|it| it.has_program(&process.program));
        let holders: Vec<String> = (0..self.subject.instances.len())
            .filter(|node| self.subject.instances[*node].hints.role != Some(NodeRole::Service))
            .filter(|node| self.world.running(*node).iter().any(moves_addresses))
            .map(|node| self.subject.instances[node].name.clone())
            .collect();
        (!holders.is_empty()).then(|| {
            format!(
                "clients bypass the floating address of {}, so no drill tests it. To send them there, give {}. `role: service` excludes a container",
                firedrill_checkers::text::listed(&holders),
                self.subject.wording().hint("client: {protocol: NAME, servers: [ADDRESS:PORT]}")
            )
        })
    }

    /// Decides how the clients reach the data, and stores the client, its login and the route in `formation`. A client
    /// that the hints or the server's profile describe takes precedence over the route that the discovery would choose.
    /// A failed trial write is an obstacle for this round, and a protocol that no client knows is a final one.
    pub(super) fn find_route(&mut self, formation: &mut Formation) -> Result<(), Obstacle> {
        let data = formation.with_role(NodeRole::Data);
        let target = data.iter().find(|server| Some(server.node) == formation.primary).unwrap_or(&data[0]);
        self.make_trial_write(target, &data, formation)?;
        let is_protocol_known = formation.client.is_some();

        let described = described_client(self.subject, Some(&target.product)).map_err(Obstacle::new_final)?;
        formation.has_client_program = !matches!(described, None | Some(ClientProgram::BuiltIn(_)));
        let mut choices = ClientChoices::default();
        match &described {
            Some(ClientProgram::BuiltIn(client)) => {
                choices =
                    WrittenChoices::from(&**client).read(&Default::default()).map_err(Obstacle::new_final)?;
                self.use_described_client(client, target, formation)
            }
            // A client library that names no servers takes the same route as the built-in client.
            Some(program) if is_protocol_known && library_without_servers(program).is_some() => {
                self.choose_route(target, formation)
            }
            Some(_) => {
                self.leave_route_to_program(formation);
                Ok(())
            }
            None if is_protocol_known => self.choose_route(target, formation),
            None => Err(self.unknown_protocol(target)),
        }?;
        self.follow_choices(&choices, formation)
    }

    /// Writes directly at the primary, or through all data servers if none is known as the primary, and stores a direct client with
    /// the login that worked. It does nothing if no built-in client speaks the protocol of `target`.
    fn make_trial_write(
        &mut self,
        target: &Server,
        data: &[Server],
        formation: &mut Formation,
    ) -> Result<(), Obstacle> {
        let protocol =
            if formation.shards.is_empty() { target.protocol() } else { Some(Protocol::RedisCluster) };
        let Some(protocol) = protocol else { return Ok(()) };
        let servers = self.addresses(data);
        let tried = if formation.primary.is_some() { vec![self.address(target)] } else { servers.clone() };
        let client = |account: &DatabaseAccount| SessionSettings {
            servers: tried.clone(),
            ..account.settings(protocol.clone())
        };
        let written = self.write_with_any_login(target, &formation.servers, &client);
        let account =
            written.map_err(|it| self.obstacle(target.node, &format!("takes no write: {}", it.reason)))?;
        formation.client = Some(SessionSettings { servers, ..client(&account) });
        formation.login = Some(account.in_words());
        self.prefer_application_login(target, formation);
        Ok(())
    }

    /// Takes the first route that the deployment offers: proxies, then sentinels, then routers. Without any, the route stays direct.
    /// If a write along the offered route fails, that is an obstacle, and the later routes are not tried.
    fn choose_route(&mut self, primary: &Server, formation: &mut Formation) -> Result<(), Obstacle> {
        self.route_through_proxies(primary, formation)?;
        // A proxy may accept other logins than the database behind it.
        if formation.route == Route::Proxies {
            self.prefer_application_login(primary, formation);
        }
        self.prefer_application_database(primary, formation);
        if formation.route == Route::Direct {
            self.route_through_sentinels(formation)?;
        }
        if formation.route == Route::Direct {
            self.route_through_routers(formation)?;
        }
        if !self.route_through_floating_address(formation)? {
            formation.gaps.extend(self.bypassed_address());
        }
        Ok(())
    }

    /// Sends the clients of hosts to the first floating address that takes their writes at the port which they would use, and
    /// returns whether there is one. A mover needs some seconds to add its address, so that is awaited.
    fn route_through_floating_address(&mut self, formation: &mut Formation) -> Result<bool, Obstacle> {
        const ADDED_WITHIN: Duration = Duration::from_secs(90);
        let is_plain = matches!(formation.route, Route::Direct | Route::Proxies);
        let Some(client) = formation.client.clone() else { return Ok(false) };
        if !self.subject.is_on_hosts || !is_plain || self.bypassed_address().is_none() {
            return Ok(false);
        }
        for address in self.world.floating_addresses() {
            let servers = vec![Address { host: address.to_string(), port: client.servers[0].port }];
            let floating = SessionSettings { servers, ..client.clone() };
            if self.write(&floating).is_ok() {
                formation.client = Some(floating);
                formation.floating_address = Some(address);
                return Ok(true);
            }
        }
        match self.world.now() < ADDED_WITHIN {
            true => Err(Obstacle::new("no floating address takes writes yet".to_owned())),
            false => Ok(false),
        }
    }

    /// Prepares for a client program that finds the data itself.
    fn leave_route_to_program(&mut self, formation: &mut Formation) {
        // The program only learns about the sentinels, so they need not work for the built-in client.
        _ = self.route_through_sentinels(formation);
        formation.route = Route::Hinted;
        formation.login = None;
    }

    fn unknown_protocol(&self, server: &Server) -> Obstacle {
        let what = format!(
            "runs a server that no built-in client knows. Give {} {} (`firedrill manual any-server` has examples)",
            self.subject.wording().whole(),
            self.subject.wording().hint("client: ...")
        );
        Obstacle { node: None, is_final: true, ..self.obstacle(server.node, &what) }
    }

    /// Replaces MySQL's `root` by the first login of the application that can write, and read at every data node.
    /// Without one, the client stays as it is. MySQL's `read_only` does not stop `root`, so a demoted primary would
    /// take writes that it refuses an application.
    fn prefer_application_login(&mut self, primary: &Server, formation: &mut Formation) {
        let is_root = |it: &SessionSettings| {
            matches!(it.protocol, Protocol::Mysql) && ["", "root"].contains(&&*it.login.user)
        };
        let Some(client) = formation.client.clone().filter(is_root) else { return };
        let data = self.addresses(&formation.with_role(NodeRole::Data));
        for account in self
            .candidate_logins(primary, &formation.servers)
            .into_iter()
            .filter(DatabaseAccount::is_of_application)
        {
            let settings =
                SessionSettings { servers: client.servers.clone(), ..account.settings(Protocol::Mysql) };
            // The final reads use this login at every data node.
            let mut reads =
                data.iter().map(|server| Request::ReadAt(server.clone(), on_test_key(Action::Read)));
            if self.write(&settings).is_ok()
                && reads.all(|read| {
                    self.world.request_exactly(self.clients.start, settings.clone(), read).is_ok()
                })
            {
                formation.client = Some(settings);
                formation.login = Some(account.in_words());
                return;
            }
        }
    }

    /// Stores the built-in client that the hints or the server's profile describe, and fails if it cannot write. The
    /// discovery fills in the servers, the login and TLS where the description names none.
    fn use_described_client(
        &mut self,
        client: &BuiltInClient,
        primary: &Server,
        formation: &mut Formation,
    ) -> Result<(), Obstacle> {
        if client.database.is_none() && client.protocol.of_one_server().is_some() {
            self.prefer_application_database(primary, formation);
        }
        let mut settings = client
            .settings_without_choices(&Default::default())
            .map_err(|mistake| Obstacle::new(mistake.into()))?;
        let is_http = matches!(settings.protocol, Protocol::Http(_));
        let sentinels = sentinels_in(formation);
        let mut servers = formation.with_role(NodeRole::Data);
        if let (Protocol::RedisSentinel { group, login }, Some(sentinel)) =
            (&mut settings.protocol, sentinels.first())
        {
            *group = formation.group.clone().unwrap_or_default();
            servers = sentinels.clone();
            *login = if client.sentinel_password.is_some() {
                login.clone()
            } else {
                self.known_account(sentinel).login()
            };
            login.tls = login.tls.take().or(self.known_account(sentinel).login().tls);
        }
        formation.route =
            if is_http && !settings.servers.is_empty() { Route::Application } else { Route::Hinted };
        if settings.servers.is_empty() {
            settings.servers = self.addresses(&servers);
        }
        let given_tls = settings.login.tls.take();
        // The login that works at the database means nothing to a server of HTTP.
        let found = if is_http { None } else { formation.client.take() };
        let found_tls = found.as_ref().and_then(|it| it.login.tls.clone());
        if let Some(found) = found
            && client.user.is_none()
            && client.password.is_none()
        {
            settings.login = Login { wait_replicas: settings.login.wait_replicas, ..found.login };
            if settings.database.is_empty() {
                settings.database = found.database;
            }
        } else {
            formation.login = None;
        }
        settings.login.tls = given_tls.or(found_tls);
        let appends = matches!(&settings.protocol, Protocol::Http(api) if !api.contains_key("write"));
        let action = if appends { Action::Append } else { Action::Write }("1".to_owned());
        let written = self.world.request_exactly(
            self.clients.start,
            settings.clone(),
            Request::Perform(on_test_key(action)),
        );
        formation.client = Some(settings);
        written.map(drop).map_err(|it| {
            Obstacle::new(format!(
                "the client of {} cannot write: {}",
                self.subject.origin_of_client(),
                it.reason
            ))
        })
    }

    /// Remembers for a proxy the first choice of TLS with which a write works, and keeps the known one if none does. A
    /// proxy may speak TLS although its database does not, or the reverse.
    fn choose_encryption(
        &mut self,
        proxy: &Server,
        all: &[Server],
        client: &dyn Fn(&DatabaseAccount) -> SessionSettings,
    ) {
        let known = self.known_account(proxy);
        let place = (proxy.node, proxy.port);
        let has_certificates = self.subject.certificates.first_to_expire(Default::default()).is_some();
        if known.tls.is_none() && !has_certificates || self.write(&client(&known)).is_ok() {
            return;
        }
        for tls in [None].into_iter().chain(self.tls_choices(proxy).into_iter().map(Some)) {
            self.memory.accounts.insert(place, DatabaseAccount { tls, ..known.clone() });
            if self.write_with_any_login(proxy, all, client).is_ok() {
                return;
            }
        }
        self.memory.accounts.insert(place, known);
    }

    /// Returns the proxy with its first port that passes one write for each data node, and a client for that port. A
    /// port that also leads to replicas fails one of these writes. Only a hinted or stored port is tried if the proxy
    /// listens there. The error joins the reasons of all ports.
    fn port_for_writes(
        &mut self,
        proxy: &Server,
        primary: &Server,
        formation: &Formation,
    ) -> Result<(Server, SessionSettings), String> {
        let given = self.subject.instances[proxy.node].hints.port.or(self.subject.nodes[proxy.node].port);
        let is_fixed = given == Some(proxy.port);
        let others = proxy.ports.iter().copied().filter(|port| !is_fixed && *port != proxy.port);
        let protocol = formation.client.clone().expect("the primary took a write").protocol;
        let mut failures = Vec::new();
        for port in [proxy.port].into_iter().chain(others) {
            let proxy = Server { port, ..proxy.clone() };
            let account = self.known_account(primary);
            self.memory.accounts.entry((proxy.node, port)).or_insert(account);
            let address = self.address(&proxy);
            let client = |account: &DatabaseAccount| SessionSettings {
                servers: vec![address.clone()],
                ..account.settings(protocol.clone())
            };
            self.choose_encryption(&proxy, &formation.servers, &client);
            let mut rounds = 0..formation.with_role(NodeRole::Data).len();
            match rounds
                .try_for_each(|_| self.write_with_any_login(&proxy, &formation.servers, &client).map(drop))
            {
                Ok(()) => return Ok((proxy.clone(), client(&self.known_account(&proxy)))),
                Err(failure) => failures.push(failure.reason),
            }
        }
        Err(failures.join("; "))
    }

    /// Sends the clients to the proxies that they would meet first, if there are any. A proxy without a port for writes
    /// is an obstacle, except a web proxy without a given role, which becomes a service and causes a warning.
    fn route_through_proxies(&mut self, primary: &Server, formation: &mut Formation) -> Result<(), Obstacle> {
        self.keep_only_front_proxies(formation);
        for (at, proxy) in
            formation.servers.clone().iter().enumerate().filter(|(_, it)| it.role == NodeRole::Proxy)
        {
            match self.port_for_writes(proxy, primary, formation) {
                Ok((proxy, client)) => {
                    formation.route = Route::Proxies;
                    formation.client = Some(client);
                    formation.login = Some(self.known_account(&proxy).in_words());
                    formation.servers[at] = proxy;
                }
                Err(_)
                    if proxy.product.purpose == Purpose::WebProxy
                        && self.given_role(proxy.node).is_none() =>
                {
                    formation.servers[at].role = NodeRole::Service;
                    formation.bypassed.push(format!("clients bypass {}, because none of its ports forwards every write (`{key}` settles this with `role: proxy` or `role: service`)", self.name(proxy.node), key = self.subject.wording().key()));
                }
                Err(why) => {
                    let hint = format!(
                        "If clients of the database do not use it, give it {}",
                        self.subject.wording().hint("role: service")
                    );
                    return Err(self.obstacle(
                        proxy.node,
                        &format!("has no port that forwards every write ({why}). {hint}"),
                    ));
                }
            }
        }
        let proxies = self.addresses(&formation.with_role(NodeRole::Proxy));
        if let Some(client) = &mut formation.client
            && !proxies.is_empty()
        {
            client.servers = proxies;
        }
        Ok(())
    }

    /// Makes the client ask the sentinels for the primary, if they monitor one. The client and the route stay changed
    /// even if the trial write then fails.
    fn route_through_sentinels(&mut self, formation: &mut Formation) -> Result<(), Obstacle> {
        let sentinels = sentinels_in(formation);
        let (Some(group), Some(client)) = (formation.group.clone(), &mut formation.client) else {
            return Ok(());
        };
        client.protocol = Protocol::RedisSentinel { group, login: self.known_account(&sentinels[0]).login() };
        client.servers = self.addresses(&sentinels);
        formation.route = Route::Sentinels;
        self.write(client).map_err(|failure| {
            self.obstacle(
                sentinels[0].node,
                &format!(
                    "names a primary to which clients cannot write ({}){of_host}",
                    failure.reason,
                    of_host = self.subject.wording().how_to_name_host()
                ),
            )
        })
    }

    /// Makes a Bolt client follow the routing table of the arbiters, and fails if it then cannot write. It does nothing
    /// for other protocols, or without arbiters.
    fn route_through_routers(&mut self, formation: &mut Formation) -> Result<(), Obstacle> {
        let routers = formation.with_role(NodeRole::Arbiter);
        let client = formation.client.as_mut().filter(|it| matches!(it.protocol, Protocol::Bolt));
        let (Some(client), Some(first)) = (client, routers.first()) else {
            return Ok(());
        };
        client.protocol = Protocol::BoltRouting;
        client.servers = self.addresses(&routers);
        formation.route = Route::Routers;
        self.write(client).map_err(|it| {
            let what = format!(
                "has a routing table with which clients cannot write ({}){of_host}",
                it.reason,
                of_host = self.subject.wording().how_to_name_host()
            );
            self.obstacle(first.node, &what)
        })
    }

    /// Returns the data nodes' own login if they refuse that of the clients, which may have its own users or TLS.
    fn login_for_copies(&mut self, client: &SessionSettings, formation: &Formation) -> Option<Login> {
        let node =
            formation.with_role(NodeRole::Data).into_iter().find(|it| Some(it.node) == formation.primary)?;
        let [own, used] = [&self.known_account(&node).login(), &client.login]
            .map(|it| (it.user.clone(), it.password.clone(), it.tls.is_some()));
        let read = Request::ReadAt(self.address(&node), on_test_key(Action::Read));
        let is_other = own != used && !matches!(client.protocol, Protocol::Http(_));
        (is_other && self.world.request_exactly(self.clients.start, client.clone(), read).is_err())
            .then(|| self.known_account(&node).login())
    }

    /// Returns the time at which the first certificate expires that the clients meet or show. A client that trusts only one
    /// certificate can write exactly if that one is in the server's chain.
    pub(super) fn end_of_certificates(
        &mut self,
        client: &SessionSettings,
        data: &[Server],
    ) -> Option<Duration> {
        let tls = client.login.tls.as_ref()?;
        let mut ends = Vec::from_iter(tls.identity.iter().flat_map(|it| &it.chain).map(|it| it.not_after));
        for (_, certificate) in self.subject.certificates.all() {
            let mut client = client.clone();
            client.login.tls.iter_mut().for_each(|tls| tls.authorities = [certificate.clone()].into());
            let is_used = self.write(&client).is_ok()
                || data.iter().any(|server| {
                    let request = Request::Role(self.address(server));
                    self.world.request_exactly(self.clients.start, client.clone(), request).is_ok()
                });
            ends.extend(is_used.then_some(certificate.not_after));
        }
        ends.into_iter().min()
    }

    /// Hands the chosen client and route to the workload, or to a client program as variables. Each client begins with
    /// another server. With proxies, all begin with the first, which the drill `proxy-lost` kills.
    pub(crate) fn configure_clients(&mut self, formation: &Formation) {
        let product = &formation.with_role(NodeRole::Data)[0].product;
        let described = described_client(self.subject, Some(product)).unwrap_or_default();
        if let Some(program) = described.filter(|it| !matches!(it, ClientProgram::BuiltIn(_))) {
            return self.inform_programs(&program, formation);
        }
        let Some(mut settings) = formation.client.clone() else { return };
        let for_copies = self.login_for_copies(&settings, formation);
        settings.login.for_copies =
            for_copies.map(|login| Login { choices: settings.login.choices.clone(), ..login }.into());
        let rotates = formation.route != Route::Proxies;
        let reads_copies = formation.route != Route::Application && self.subject.managed.is_none();
        self.world.set_clients(self.clients.clone(), settings, rotates, reads_copies);
    }
}
