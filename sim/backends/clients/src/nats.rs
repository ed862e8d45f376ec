//! Speaks the protocol of NATS. All keys are subjects of one stream of JetStream, whose leader counts as the primary.

use crate::failure::{Cause, Failure, Result, TlsProblem, text};
use crate::io::{Connection, Io};
use crate::{Action, Address, Operation, Reply, Role, SessionSettings};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

const STREAM: &str = "firedrill";
const COPIES_MAX: usize = 3;
/// A stream without a leader answers no question.
const INFO_WITHIN: Duration = Duration::from_millis(500);
/// The server's own limit is 64 MB.
const MESSAGE_MAX: usize = 64 << 20;

/// A read asks for this many messages in one round trip.
const BATCH: usize = 128;

const NO_MESSAGE: i64 = 10_037;
const NO_ACCOUNT: i64 = 10_039;
const NO_STREAM: i64 = 10_059;

pub(crate) struct Session {
    pub(crate) connection: Connection,
    /// The server's greeting.
    info: Value,
    inbox: String,
    requests: u64,
    copies: usize,
}

fn garbled() -> Failure {
    Failure::garbled("NATS")
}

fn checked(reply: Option<Value>) -> Result<Value> {
    let reply = reply.ok_or_else(|| Cause::Outage.because("no server of JetStream responds"))?;
    let Some(description) = reply["error"]["description"].as_str() else { return Ok(reply) };
    Err(if reply["error"]["err_code"] == NO_ACCOUNT { Cause::Denied } else { Cause::Outage }
        .because(description))
}

/// Returns the number and the value of the message in a reply.
fn message_in(reply: Option<Value>) -> Result<(u64, String)> {
    let message = checked(reply)?["message"].take();
    let value = message["data"].as_str().and_then(|data| BASE64.decode(data).ok());
    message["seq"].as_u64().zip(value.map(|value| text(&value))).ok_or_else(garbled)
}

/// Whether the server speaks first. With `handshake_first`, it waits for TLS instead.
async fn is_greeted(connection: &Connection) -> Result<bool> {
    let limit = connection.shorten_wait(INFO_WITHIN);
    let begun = connection.read(|input| input.first().map(|_| (true, 0))).await;
    connection.restore_wait(limit);
    begun.or_else(|failure| if failure.cause == Cause::Timeout { Ok(false) } else { Err(failure) })
}

impl Session {
    pub(crate) async fn open(io: &Io, settings: &SessionSettings, to: &Address) -> Result<Session> {
        let login = &settings.login;
        let connection = io.connect_plainly(to, b"").await?;
        let is_tls_first = login.tls.is_some() && !is_greeted(&connection).await?;
        if is_tls_first {
            connection.secure(to, login).await?;
        }
        let greeting = connection.read_line().await?;
        let info: Value = greeting
            .strip_prefix("INFO ")
            .and_then(|it| serde_json::from_str(it).ok())
            .ok_or_else(garbled)?;
        if info["tls_required"] == true && login.tls.is_none() {
            return Err(Cause::Tls(TlsProblem::Demanded).because("the server demands TLS"));
        }
        if !is_tls_first {
            connection.secure(to, login).await?;
        }
        let mut options = json!({ "verbose": false, "headers": true, "no_responders": true });
        match (&*login.user, &*login.password) {
            (_, "") => {}
            ("", token) => options["auth_token"] = token.into(),
            (user, password) => {
                options["user"] = user.into();
                options["pass"] = password.into();
            }
        }
        let inbox = format!("_INBOX.{}", crate::scram::md5_in_hex(&io.nonce()));
        connection.send(format!("CONNECT {options}\r\nSUB {inbox}.* 1\r\nPING\r\n").into_bytes());
        // A single address of a cluster may be that of a proxy.
        let is_unknown = settings.servers.len() == 1 && info["cluster"].is_string();
        let announced = info["connect_urls"].as_array().map_or(COPIES_MAX, Vec::len);
        let copies = if is_unknown { announced } else { settings.servers.len() }.clamp(1, COPIES_MAX);
        let session = Session { connection, info, inbox, requests: 0, copies };
        while session.next_line().await? != "PONG" {}
        Ok(session)
    }

    async fn next_line(&self) -> Result<String> {
        let line = self.connection.read_line().await?;
        if line == "PING" {
            self.connection.send(b"PONG\r\n".to_vec());
        }
        match line.strip_prefix("-ERR ").map(|error| error.trim_matches('\'')) {
            // A server sends a nonce only if some of its users have keys.
            Some(error @ "Authorization Violation") if self.info["nonce"].is_string() => Err(Cause::Denied
                .because(format!("{error} (the server uses NKeys or JWTs, which this client lacks)"))),
            Some(error) if error.contains("Violation") => Err(Cause::Denied.because(error)),
            Some(error) => Err(Cause::Outage.because(error)),
            None => Ok(line),
        }
    }

    /// Returns `None` if the server knows that nothing listens to the subject.
    async fn request(&mut self, subject: &str, body: &str) -> Result<Option<Value>> {
        Ok(self.request_all(subject, &[body.to_owned()]).await?.pop().flatten())
    }

    /// Sends the requests together, and returns the replies in their order.
    async fn request_all(&mut self, subject: &str, bodies: &[String]) -> Result<Vec<Option<Value>>> {
        let mut open = BTreeMap::new();
        let mut lines = String::new();
        for (at, body) in bodies.iter().enumerate() {
            self.requests += 1;
            let inbox = format!("{}.{}", self.inbox, self.requests);
            lines += &format!("PUB {subject} {inbox} {}\r\n{body}\r\n", body.len());
            open.insert(inbox, at);
        }
        self.connection.send(lines.into_bytes());
        let mut replies = vec![None; bodies.len()];
        while !open.is_empty() {
            let line = self.next_line().await?;
            let [kind @ ("MSG" | "HMSG"), to, .., length] = line.split(' ').collect::<Vec<_>>()[..] else {
                continue;
            };
            let length = length.parse::<usize>().ok().filter(|it| *it <= MESSAGE_MAX).ok_or_else(garbled)?;
            let message = self.connection.read_exact(length + 2).await?;
            if let Some(at) = open.remove(to)
                && kind == "MSG"
            {
                replies[at] = Some(serde_json::from_slice(&message).map_err(|_| garbled())?);
            }
        }
        Ok(replies)
    }

    /// Returns null if no answer comes soon.
    async fn stream_info(&mut self) -> Result<Value> {
        let limit = self.connection.shorten_wait(INFO_WITHIN);
        let reply = self.request(&format!("$JS.API.STREAM.INFO.{STREAM}"), "").await;
        self.connection.restore_wait(limit);
        match reply {
            Err(failure)
                if matches!(failure.cause, Cause::Outage | Cause::Timeout) && self.connection.is_open() =>
            {
                Ok(Value::Null)
            }
            reply => Ok(reply?.unwrap_or_default()),
        }
    }

    async fn publish(&mut self, subject: &str, value: &str) -> Result<Option<Value>> {
        self.connection.begin_operation(true)?;
        let reply = self.request(subject, value).await?;
        if reply.is_none() {
            self.connection.rule_out_effect();
        }
        Ok(reply)
    }

    async fn append(&mut self, subject: &str, value: &str) -> Result<Reply> {
        let mut reply = self.publish(subject, value).await?;
        if reply.is_none()
            && [NO_STREAM, NO_ACCOUNT]
                .map(Value::from)
                .contains(&self.stream_info().await?["error"]["err_code"])
        {
            let stream =
                json!({ "name": STREAM, "subjects": [format!("{STREAM}.>")], "num_replicas": self.copies });
            checked(self.request(&format!("$JS.API.STREAM.CREATE.{STREAM}"), &stream.to_string()).await?)?;
            reply = self.publish(subject, value).await?;
        }
        checked(reply).map(|_| Reply::Done)
    }

    /// Returns the number and the value of the last message with this subject.
    async fn last_message(&mut self, subject: &str) -> Result<Option<(u64, String)>> {
        let query = json!({ "last_by_subj": subject }).to_string();
        let reply = self.request(&format!("$JS.API.STREAM.MSG.GET.{STREAM}"), &query).await?;
        match reply.as_ref().and_then(|reply| reply["error"]["err_code"].as_i64()) {
            Some(NO_STREAM) => Ok(None),
            // NATS also returns this code when its storage fails, so check that the subject really has no message.
            Some(NO_MESSAGE) if !self.has_subject(subject).await? => Ok(None),
            _ => message_in(reply).map(Some),
        }
    }

    async fn has_subject(&mut self, subject: &str) -> Result<bool> {
        let query = json!({ "subjects_filter": subject }).to_string();
        let info = checked(self.request(&format!("$JS.API.STREAM.INFO.{STREAM}"), &query).await?)?;
        Ok(!info["state"]["subjects"][subject].is_null())
    }

    /// Reads up to the message that is the last one now. Each query before it must find a message, so no error ends the list early.
    async fn read_list(&mut self, subject: &str) -> Result<Vec<String>> {
        let Some((last, _)) = self.last_message(subject).await? else { return Ok(Vec::new()) };
        let mut values = BTreeMap::new();
        let mut next = 1;
        while next <= last {
            let query = |from: u64| json!({ "seq": from, "next_by_subj": subject }).to_string();
            let queries = Vec::from_iter((next..=last).take(BATCH).map(query));
            // Queries that begin among the messages of other subjects find the same one.
            for reply in self.request_all(&format!("$JS.API.STREAM.MSG.GET.{STREAM}"), &queries).await? {
                let (number, value) = message_in(reply)?;
                values.insert(number, value);
                next = next.max(number.saturating_add(1));
            }
        }
        Ok(values.into_values().collect())
    }

    pub(crate) async fn perform(&mut self, Operation { key, action }: &Operation) -> Result<Reply> {
        let subject = format!("{STREAM}.{key}");
        self.connection.begin_operation(false)?;
        match action {
            Action::Append(value) | Action::Write(value) => self.append(&subject, value).await,
            Action::Read => {
                Ok(action.found(Vec::from_iter(self.last_message(&subject).await?.map(|it| it.1))))
            }
            Action::ReadList => Ok(action.found(self.read_list(&subject).await?)),
            _ => Err(Failure::needs_workload("queue", action)),
        }
    }

    pub(crate) async fn role(&mut self) -> Result<Reply> {
        if self.info["jetstream"] != true {
            return Ok(Reply::Role(Role::Relay, None));
        }
        let info = self.stream_info().await?;
        if info["error"]["err_code"] == NO_ACCOUNT {
            checked(Some(info.clone()))?;
        }
        let role = match &info["cluster"]["leader"] {
            Value::Null if info["config"].is_object() && self.info["cluster"].is_null() => Role::Primary,
            Value::Null => Role::Candidate,
            leader if *leader == self.info["server_name"] => Role::Primary,
            _ => Role::Replica,
        };
        Ok(Reply::Role(role, None))
    }
}
