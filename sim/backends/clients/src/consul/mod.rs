//! Speaks with the key-value store of Consul. A list is the keys below one prefix, in the order of their creation.

mod transactions;

use crate::failure::{Cause, Failure, Result, text};
use crate::http::{Link, Message};
use crate::inventory::{self, Inventory};
use crate::io::Io;
use crate::session::Purpose;
use crate::{Action, Address, Operation, Reply, Role, SessionSettings};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use serde_json::Value;

const ROLLED_BACK: u16 = 409;
const RATE_LIMITED: u16 = 429;

pub(crate) struct Session {
    pub(crate) link: Link,
    io: Io,
    /// The release of a lock has failed, so a late reply may still arrive.
    is_abandoned: bool,
    token: String,
    purpose: Purpose,
}

fn garbled() -> Failure {
    Failure::garbled("Consul's HTTP API")
}

impl Session {
    pub(crate) async fn open(
        io: &Io,
        settings: &SessionSettings,
        to: &Address,
        purpose: Purpose,
    ) -> Result<Session> {
        let link = Link::open(io, to, &settings.login).await?;
        Ok(Session {
            link,
            io: io.clone(),
            is_abandoned: false,
            token: settings.login.password.clone(),
            purpose,
        })
    }

    pub(crate) fn is_usable(&self) -> bool {
        !self.is_abandoned && self.link.is_usable()
    }

    /// Returns null for a key that does not exist.
    async fn call(&mut self, method: &str, path: &str, body: &str) -> Result<Value> {
        let token = (!self.token.is_empty()).then(|| ("X-Consul-Token".to_owned(), self.token.clone()));
        let method = method.to_owned();
        let path = format!("/v1/{path}");
        let message = Message { method, path, headers: Vec::from_iter(token), body: body.to_owned() };
        let response = self.link.exchange(&message).await?;
        match response.status {
            200 => serde_json::from_str(&response.body).map_err(|_| garbled()),
            404 if response.body.is_empty() => Ok(Value::Null),
            400..500 => {
                self.link.connection.rule_out_effect();
                let cause = match response.status {
                    RATE_LIMITED => Cause::Outage,
                    // A transaction also reports a missing permission with this status.
                    ROLLED_BACK if !response.body.contains("Permission denied") => Cause::Conflict,
                    _ => Cause::Denied,
                };
                Err(cause.because(response.summary()))
            }
            _ => Err(Cause::Outage.because(response.summary())),
        }
    }

    /// Returns the values at a path, each with the index of its last change. The path ends with the beginning of a query.
    async fn read(&mut self, path: &str) -> Result<Vec<(String, u64)>> {
        let mode = if self.purpose == Purpose::Inspection { "stale" } else { "consistent" };
        let reply = self.call("GET", &format!("{path}{mode}"), "").await?;
        let mut pairs = Vec::from_iter(reply.as_array().into_iter().flatten());
        pairs.sort_by_key(|pair| pair["CreateIndex"].as_u64());
        let value = |pair: &Value| {
            Some((text(&BASE64.decode(pair["Value"].as_str()?).ok()?), pair["ModifyIndex"].as_u64()?))
        };
        pairs.into_iter().map(value).collect::<Option<_>>().ok_or_else(garbled)
    }

    pub(crate) async fn perform(&mut self, Operation { key, action }: &Operation) -> Result<Reply> {
        let path = format!("kv/firedrill/{key}");
        self.link.connection.begin_operation(false)?;
        let (method, path, body) = match action {
            Action::Read | Action::ReadList => {
                let query = if matches!(action, Action::Read) { "?" } else { "/?recurse&" };
                let values = self.read(&format!("{path}{query}")).await?;
                return Ok(action.found(values.into_iter().map(|(value, _)| value).collect()));
            }
            Action::Append(value) => ("PUT", format!("{path}/{}", value.trim_end_matches('.')), &**value),
            Action::Write(value) => ("PUT", path, &**value),
            Action::Cas { expected, value } => {
                let (found, index) = self.read(&format!("{path}?")).await?.pop().unzip();
                if found != *expected {
                    return Ok(Reply::Mismatch);
                }
                ("PUT", format!("{path}?cas={}", index.unwrap_or(0)), &**value)
            }
            Action::Remove => ("DELETE", path, ""),
        };
        self.link.connection.begin_operation(true)?;
        if self.call(method, &path, body).await? == true {
            return Ok(Reply::Done);
        }
        self.link.connection.rule_out_effect();
        Err(Cause::Conflict.because("another client has changed the key"))
    }

    pub(crate) async fn inventory(&mut self) -> Result<Inventory> {
        let reply = self.call("GET", "kv/?recurse&stale", "").await?;
        let lasting = reply.as_array().into_iter().flatten().filter(|pair| pair["Session"].is_null());
        Ok(inventory::of_keys(lasting.filter_map(|pair| Some(pair["Key"].as_str()?.to_owned()))))
    }

    pub(crate) async fn role(&mut self) -> Result<Reply> {
        let stats = self.call("GET", "agent/self", "").await?["Stats"].take();
        let role = match stats["raft"]["state"].as_str() {
            Some("Leader") => Role::Primary,
            Some("Follower") => Role::Replica,
            Some(_) => Role::Candidate,
            None if stats["consul"]["server"] == "false" => Role::Relay,
            None => return Err(garbled()),
        };
        Ok(Reply::Role(role, stats["raft"]["term"].as_str().and_then(|term| term.parse().ok())))
    }
}
