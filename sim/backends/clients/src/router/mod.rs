//! Chooses the server for each request as the protocol's usual library does, and keeps the sessions.

mod jobs;
mod kept;

pub use kept::Topic;

use crate::failure::{Cause, Failure, Result, text};
use crate::io::{Connection, Io};
use crate::redis::{self, Slots};
use crate::session::{Purpose, Session};
use crate::{Address, Login, Protocol, Reply, Request, SessionSettings, bolt, zookeeper};
use jobs::Job;
use kept::Source;
use std::collections::BTreeMap;

pub(crate) struct Router {
    settings: SessionSettings,
    io: Io,
    sessions: BTreeMap<(Address, Lane), Session>,
    /// The server that gets the operations until one fails.
    current: Option<Address>,
    /// The map of a Redis Cluster. It is empty until it is needed, and after a failure.
    slots: Slots,
    /// The routers of Bolt's last table.
    routers: Vec<Address>,
    /// The connection of the last poll, with its server.
    polled: Option<(Address, Connection)>,
}

/// A client has one session with a server in each lane, so that a failure in one lane leaves the others alone.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Lane {
    Inspection,
    Work,
    /// The session has the workload's login, but its server need not take writes.
    Endpoint,
}

fn place(server: &Address, lane: Lane) -> (Address, Lane) {
    (server.clone(), lane)
}

impl Router {
    pub(crate) fn new(settings: SessionSettings, io: Io) -> Router {
        Router {
            settings,
            io,
            sessions: BTreeMap::new(),
            current: None,
            slots: Slots::default(),
            routers: Vec::new(),
            polled: None,
        }
    }

    pub(crate) async fn answer(&mut self, request: &Request) -> Result<Reply> {
        match request {
            Request::Perform(operation) => self.carry_out(Job::Perform(operation), None).await,
            Request::ReadAt(server, operation) => {
                self.carry_out(Job::Perform(operation), Some((server, Lane::Inspection))).await
            }
            Request::Role(server) => self.role(server).await,
            Request::Inventory(server) => crate::inventory::take(&self.io, &self.settings, server).await,
            Request::Query(server, statement) => {
                crate::query::rows(&self.io, &self.settings, server, statement).await.map(Reply::List)
            }
            Request::Execute(server, statement) => {
                crate::query::execute(&self.io, &self.settings, server, statement).await.map(|()| Reply::Done)
            }
            Request::Visit(visitor, value) => Ok(visitor.visit(&self.io, value).await),
            Request::Poll(server, bytes, is_complete) => self.poll(server, bytes, *is_complete).await,
            Request::Scout(server, topic) => self.scout(server, *topic).await,
            Request::Prepare(names) => self.carry_out(Job::Prepare(names), None).await,
            Request::Transact(transaction) => self.transact(transaction).await,
            Request::Exchange(server, bytes, is_complete) => {
                self.io.allow_answer(false);
                let connection = self.io.connect(server, b"", &self.settings.login).await?;
                connection.send(bytes.clone());
                Ok(Reply::Value(Some(text(&connection.read_until(*is_complete).await?))))
            }
        }
    }

    async fn role(&mut self, server: &Address) -> Result<Reply> {
        if let Protocol::Zookeeper { .. } = self.settings.protocol {
            self.io.allow_answer(false);
            return Ok(Reply::Role(zookeeper::role(&self.io, server, &self.settings.login).await?, None));
        }
        let mut session = self.take_session(server, Lane::Inspection).await?;
        self.io.allow_answer(false);
        let role = session.role().await?;
        self.sessions.insert(place(server, Lane::Inspection), session);
        Ok(role)
    }

    async fn take_session(&mut self, server: &Address, lane: Lane) -> Result<Session> {
        if let Some(session) = self.sessions.remove(&place(server, lane)).filter(Session::is_usable) {
            return Ok(session);
        }
        if lane != Lane::Inspection {
            return Session::open(&self.io, &self.settings, server, Purpose::Work).await;
        }
        let other = self.settings.login.for_copies.as_deref();
        let other = other.map(|login| SessionSettings { login: login.clone(), ..self.settings.clone() });
        Session::open(&self.io, other.as_ref().unwrap_or(&self.settings), server, Purpose::Inspection).await
    }

    /// Makes the next operation search again. libpq always begins with its first host, and other libraries go on to the next.
    fn leave(&mut self, server: &Address) {
        let server = self.current.take().unwrap_or_else(|| server.clone());
        self.sessions.remove(&place(&server, Lane::Work));
        self.slots = Slots::default();
        if !matches!(self.settings.protocol, Protocol::Postgresql) {
            self.settings.servers.sort_by_key(|other| *other == server);
        }
    }

    async fn find_server(&mut self, key: &str) -> Result<Address> {
        if matches!(self.settings.protocol, Protocol::RedisCluster) {
            return self.owner_of(key).await;
        }
        let is_usable =
            |server: &Address| self.sessions.get(&place(server, Lane::Work)).is_some_and(Session::is_usable);
        if let Some(server) = self.current.clone().filter(is_usable) {
            return Ok(server);
        }
        self.current.take().and_then(|server| self.sessions.remove(&place(&server, Lane::Work)));
        let server = match self.settings.protocol.clone() {
            Protocol::RedisSentinel { group, login } => self.follow_sentinels(&group, &login).await?,
            Protocol::BoltRouting => self.ask_routers().await?,
            _ => self.search_primary().await?,
        };
        Ok(self.current.insert(server).clone())
    }

    async fn search_primary(&mut self) -> Result<Address> {
        let mut failures = Vec::new();
        for (at, server) in self.settings.servers.clone().into_iter().enumerate() {
            match self.join_primary(&server).await {
                Ok(()) if matches!(self.settings.protocol, Protocol::Postgresql) => return Ok(server),
                Ok(()) => {
                    self.settings.servers.rotate_left(at);
                    return Ok(server);
                }
                Err(failure) => failures.push(failure),
            }
        }
        Err(Failure::of_all(failures))
    }

    /// Opens a session, and keeps it if the server takes writes.
    async fn join_primary(&mut self, server: &Address) -> Result<()> {
        let read_only = || Cause::Outage.because("it is read-only").at(server);
        let io = self.io.clone();
        let opened = io.inquire(Some(Topic::OwnRole), self.take_session(server, Lane::Work)).await;
        let Source::Server(mut session) = opened.map_err(|failure| failure.at(server))? else {
            return Err(read_only());
        };
        // A library with one address does not ask for the role, and a proxy may not know the answer. MySQL is asked all the
        // same, because `read_only` would not keep an administrator from writing to a replica.
        let has_no_choice = matches!(self.settings.protocol, Protocol::Redis | Protocol::Postgresql)
            && self.settings.servers.len() == 1;
        self.io.allow_login();
        if !has_no_choice && !session.takes_writes().await.map_err(|failure| failure.at(server))? {
            if session.is_refusal_general() {
                self.io.suggest_scout();
            }
            return Err(read_only());
        }
        self.sessions.insert(place(server, Lane::Work), session);
        Ok(())
    }

    /// Joins the primary that a sentinel names. If a scout has named one that works, the client asks a sentinel itself too, because
    /// the sentinels may refuse a new login.
    async fn follow_sentinels(&mut self, group: &str, login: &Login) -> Result<Address> {
        let mut topic = Some(Topic::Primary);
        loop {
            let (server, is_from_scout) = self.ask_sentinels(group, login, topic.take()).await?;
            self.join_primary(&server).await?;
            if !is_from_scout {
                self.sessions.retain(|(other, lane), _| *other == server || *lane != Lane::Work);
                return Ok(server);
            }
        }
    }

    /// Returns the primary, and whether a scout has named it. The sentinel that answers is asked first the next time, as the
    /// guidelines for Sentinel clients say.
    async fn ask_sentinels(
        &mut self,
        group: &str,
        login: &Login,
        topic: Option<Topic>,
    ) -> Result<(Address, bool)> {
        let mut failures = Vec::new();
        for sentinel in self.settings.servers.clone() {
            self.io.allow_login();
            let question =
                async { redis::Session::open(&self.io, login, &sentinel).await?.primary_of(group).await };
            let named = match self.io.inquire(topic, question).await {
                Ok(Source::Server(primary)) => {
                    if topic.is_some() {
                        self.io.suggest_scout();
                    }
                    (primary, false)
                }
                Ok(Source::Scout(primary)) => (primary.expect("a scout at a sentinel names a primary"), true),
                Err(failure) => {
                    failures.push(failure.at(&sentinel));
                    continue;
                }
            };
            self.settings.servers.sort_by_key(|other| *other != sentinel);
            return Ok(named);
        }
        Err(Failure::of_all(failures))
    }

    /// As the official drivers do, it asks the routers of its last table before the servers that it was given. A router that fails goes last.
    async fn ask_routers(&mut self) -> Result<Address> {
        let given = self.settings.servers.iter().filter(|server| !self.routers.contains(server));
        let all = Vec::from_iter(self.routers.iter().chain(given).cloned());
        let mut failures = Vec::new();
        for router in all {
            self.io.allow_login();
            let table =
                async { bolt::Session::open(&self.io, &self.settings.login, &router).await?.table().await };
            match self.io.inquire(Some(Topic::Primary), table).await {
                Ok(Source::Server(bolt::Table { mut writers, routers })) if !writers.is_empty() => {
                    self.routers = routers;
                    return Ok(writers.remove(0));
                }
                Ok(_) => {
                    self.io.suggest_scout();
                    failures.push(Cause::Outage.because("its routing table has no writer").at(&router));
                }
                Err(failure) => {
                    self.routers.sort_by_key(|other| *other == router);
                    failures.push(failure.at(&router));
                }
            }
        }
        Err(Failure::of_all(failures))
    }

    async fn owner_of(&mut self, key: &str) -> Result<Address> {
        if let Some(owner) = self.slots.owner_of(key) {
            return Ok(owner);
        }
        let mut failures = Vec::new();
        for node in self.settings.servers.clone() {
            match self.load_slots(&node, key).await {
                Ok(owner) => return Ok(owner),
                Err(failure) => failures.push(failure.at(&node)),
            }
            self.leave(&node);
        }
        Err(Failure::of_all(failures))
    }

    async fn load_slots(&mut self, node: &Address, key: &str) -> Result<Address> {
        let session = self.take_session(node, Lane::Work).await?;
        if let Session::Redis(redis) = &session {
            self.io.allow_login();
            self.slots = redis.slots().await?;
        }
        self.sessions.insert(place(node, Lane::Work), session);
        self.slots.owner_of(key).ok_or_else(|| Cause::Outage.because("no node serves the key's slot"))
    }
}
