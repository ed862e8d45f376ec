//! Speaks with the JSON gateway of etcd 3.4 and later. A list is the keys below one prefix, in the order of their creation.

mod transactions;

use crate::failure::{Cause, Failure, Result, text};
use crate::http::{Link, Message};
use crate::inventory::{self, Inventory};
use crate::io::Io;
use crate::session::Purpose;
use crate::{Action, Address, Login, Operation, Reply, Role, SessionSettings};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use serde_json::{Value, json};

/// With a configuration file, etcd 3.4 starts without the gateway.
const NO_GATEWAY: &str =
    "the server has no JSON gateway; use etcd 3.4 or later with `enable-grpc-gateway: true`";
/// etcd does so once both authentication and `client-cert-auth` are on (`server/embed/serve.go`).
const NAMED_CERTIFICATE: &str =
    "etcd's JSON gateway refuses a certificate with a common name; give the client one without it";

pub(crate) struct Session {
    pub(crate) link: Link,
    io: Io,
    /// The release of a lock has failed, so a late reply may still arrive.
    is_abandoned: bool,
    /// A wait for a lock can only be given up with its connection, so the session must be able to open another.
    origin: Box<(Address, Login)>,
    token: Option<String>,
    /// Reads do not ask the other members.
    reads_own_copy: bool,
}

fn garbled() -> Failure {
    Failure::garbled("etcd's JSON gateway")
}

/// The gateway writes 64-bit numbers as texts, and leaves out zeros.
fn number(value: &Value) -> u64 {
    value.as_str().and_then(|digits| digits.parse().ok()).unwrap_or(0)
}

impl Session {
    pub(crate) async fn open(
        io: &Io,
        settings: &SessionSettings,
        to: &Address,
        purpose: Purpose,
    ) -> Result<Session> {
        let link = Link::open(io, to, &settings.login).await?;
        let login = &settings.login;
        let reads_own_copy =
            purpose == Purpose::Inspection || matches!(settings.protocol, crate::Protocol::EtcdSerializable);
        let origin = Box::new((to.clone(), login.clone()));
        let mut session =
            Session { link, io: io.clone(), is_abandoned: false, origin, token: None, reads_own_copy };
        if !login.user.is_empty() || !login.password.is_empty() {
            let request = json!({ "name": login.user_or("root"), "password": login.password });
            match session.call("auth/authenticate", &request).await {
                Ok(reply) => session.token = reply["token"].as_str().map(str::to_owned),
                // etcd's own client goes on without a token too.
                Err(failure) if failure.reason.contains("authentication is not enabled") => {}
                Err(failure) => return Err(failure),
            }
        }
        Ok(session)
    }

    pub(crate) fn is_usable(&self) -> bool {
        !self.is_abandoned && self.link.is_usable()
    }

    async fn call(&mut self, method: &str, request: &Value) -> Result<Value> {
        let message = Message {
            method: "POST".to_owned(),
            path: format!("/v3/{method}"),
            headers: self.token.iter().map(|token| ("Authorization".to_owned(), token.clone())).collect(),
            body: request.to_string(),
        };
        let response = self.link.exchange(&message).await?;
        let reply: Value = serde_json::from_str(&response.body).unwrap_or_default();
        if response.status == 200 && reply["header"].is_object() {
            return Ok(reply);
        }
        let Some(error) = reply["message"].as_str().or(reply["error"].as_str()) else {
            return Err(match response.status {
                500.. => Cause::Outage.because(response.summary()),
                404 => Cause::Unsupported.because(NO_GATEWAY),
                400 if response.body.contains("CommonName") => Cause::Unsupported.because(NAMED_CERTIFICATE),
                _ => garbled(),
            });
        };
        let has = |phrases: &[&str]| phrases.iter().any(|phrase| error.contains(phrase));
        let cause = if has(&["invalid auth token", "revision of auth store is old"]) {
            Cause::Expired
        } else if has(&["permission denied", "user name is empty", "authentication failed"]) {
            Cause::Denied
        } else {
            // After any other error, a proposal may still be committed.
            return Err(Cause::Outage.because(error));
        };
        self.link.connection.rule_out_effect();
        Err(cause.because(error))
    }

    fn request(&self, Operation { key: name, action }: &Operation) -> (&'static str, Value) {
        let put =
            |key: &str, value: &str| json!({ "key": BASE64.encode(key), "value": BASE64.encode(value) });
        let key = BASE64.encode(name);
        match action {
            Action::Read => ("kv/range", json!({ "key": key, "serializable": self.reads_own_copy })),
            Action::ReadList => {
                // The character after `/` is `0`.
                let [first, end] = ['/', '0'].map(|letter| BASE64.encode(format!("{name}{letter}")));
                ("kv/range", json!({ "key": first, "range_end": end, "serializable": self.reads_own_copy }))
            }
            Action::Append(value) => {
                ("kv/put", put(&format!("{name}/{}", value.trim_end_matches('.')), value))
            }
            Action::Write(value) => ("kv/put", put(name, value)),
            Action::Cas { expected, value } => {
                let test = match expected {
                    Some(expected) => {
                        json!({ "key": key, "target": "VALUE", "value": BASE64.encode(expected) })
                    }
                    None => json!({ "key": key, "target": "VERSION", "version": "0" }),
                };
                ("kv/txn", json!({ "compare": [test], "success": [{ "request_put": put(name, value) }] }))
            }
            Action::Remove => ("kv/deleterange", json!({ "key": key })),
        }
    }

    pub(crate) async fn perform(&mut self, operation: &Operation) -> Result<Reply> {
        let (method, request) = self.request(operation);
        let action = &operation.action;
        self.link.connection.begin_operation(action.is_write())?;
        let reply = self.call(method, &request).await?;
        if action.is_write() {
            return Ok(action.written(reply["succeeded"] == true));
        }
        let mut pairs: Vec<&Value> = reply["kvs"].as_array().into_iter().flatten().collect();
        pairs.sort_by_key(|pair| number(&pair["create_revision"]));
        let value = |pair: &Value| Some(text(&BASE64.decode(pair["value"].as_str()?).ok()?));
        Ok(action.found(pairs.into_iter().map(value).collect::<Option<_>>().ok_or_else(garbled)?))
    }

    pub(crate) async fn inventory(&mut self) -> Result<Inventory> {
        let all = json!({ "key": "AA==", "range_end": "AA==", "keys_only": true, "serializable": true });
        let reply = self.call("kv/range", &all).await?;
        let lasting = reply["kvs"].as_array().into_iter().flatten().filter(|pair| pair["lease"].is_null());
        Ok(inventory::of_keys(
            lasting.filter_map(|pair| Some(text(&BASE64.decode(pair["key"].as_str()?).ok()?))),
        ))
    }

    pub(crate) async fn role(&mut self) -> Result<Reply> {
        let status = self.call("maintenance/status", &json!({})).await?;
        let role = match number(&status["leader"]) {
            0 => Role::Candidate,
            leader if leader == number(&status["header"]["member_id"]) => Role::Primary,
            _ => Role::Replica,
        };
        Ok(Reply::Role(role, Some(number(&status["raftTerm"]))))
    }
}
