//! Gives the sessions of all protocols one interface.

use crate::failure::{Cause, Redirect, Result};
use crate::io::Io;
use crate::{
    Address, Operation, Protocol, Reply, Settings, etcd, http, mysql, postgresql, redis, sql, zookeeper,
};

/// A connection to one server, after the login.
pub(crate) enum Session {
    Redis(redis::Session),
    Postgresql(postgresql::Session),
    Mysql(mysql::Session),
    Etcd(etcd::Session),
    Http(http::Session),
    Zookeeper(zookeeper::Session),
}

/// What a session is opened for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The session serves the workload, and may create what that needs.
    Work,
    /// The session reads the server's own copy or its role, and changes nothing.
    Inspection,
}

impl Session {
    pub(crate) async fn open(
        io: &Io,
        settings: &Settings,
        to: &Address,
        purpose: Purpose,
    ) -> Result<Session> {
        io.allow_login();
        Ok(match &settings.protocol {
            Protocol::Redis | Protocol::RedisSentinel { .. } | Protocol::RedisCluster => {
                Session::Redis(redis::Session::open_for_data(io, settings, to, purpose).await?)
            }
            Protocol::Postgresql => {
                Session::Postgresql(postgresql::Session::open(io, settings, to, purpose).await?)
            }
            Protocol::Mysql => Session::Mysql(mysql::Session::open(io, settings, to).await?),
            Protocol::Zookeeper { syncs } => Session::Zookeeper(
                zookeeper::Session::open(io, to, *syncs && purpose == Purpose::Work).await?,
            ),
            Protocol::Etcd | Protocol::EtcdSerializable => {
                Session::Etcd(etcd::Session::open(io, settings, to, purpose).await?)
            }
            Protocol::Http(api) => {
                Session::Http(http::Session::open(io, (api, &settings.login), to, purpose).await?)
            }
        })
    }

    pub(crate) fn is_usable(&self) -> bool {
        match self {
            Session::Redis(session) => session.connection.is_usable(),
            Session::Postgresql(session) => session.connection.is_usable(),
            Session::Mysql(session) => session.connection.is_usable(),
            Session::Zookeeper(session) => session.connection.is_usable(),
            Session::Etcd(session) => session.link.is_usable(),
            Session::Http(session) => session.link.is_usable(),
        }
    }

    /// Whether a library that looks for the primary would stay with this server.
    pub(crate) async fn takes_writes(&mut self) -> Result<bool> {
        match self {
            Session::Redis(session) => session.is_primary().await,
            Session::Postgresql(session) => session.takes_writes().await,
            Session::Mysql(session) => session.is_writable().await,
            // These servers pass writes on to their leader.
            Session::Etcd(_) | Session::Http(_) | Session::Zookeeper(_) => Ok(true),
        }
    }

    pub(crate) async fn role(&mut self) -> Result<Reply> {
        match self {
            Session::Redis(session) => Ok(Reply::Role(session.role().await?, None)),
            Session::Postgresql(session) => Ok(Reply::Role(session.role().await?, None)),
            Session::Mysql(session) => Ok(Reply::Role(session.role().await?, None)),
            Session::Etcd(session) => session.role().await,
            Session::Http(_) => Err(Cause::Mistake.because("HTTP has no request for a role")),
            Session::Zookeeper(_) => {
                Err(Cause::Mistake.because("a session of ZooKeeper has no request for a role"))
            }
        }
    }

    pub(crate) async fn perform(
        &mut self,
        operation: &Operation,
        redirect: Option<&Redirect>,
    ) -> Result<Reply> {
        match self {
            Session::Redis(session) => session.perform(operation, redirect).await,
            Session::Postgresql(session) => sql::perform(session, operation).await,
            Session::Mysql(session) => sql::perform(session, operation).await,
            Session::Zookeeper(session) => session.perform(operation).await,
            Session::Etcd(session) => session.perform(operation).await,
            Session::Http(session) => session.perform(operation, redirect).await,
        }
    }
}
