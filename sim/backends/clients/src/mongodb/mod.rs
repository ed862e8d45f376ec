//! Speaks the protocol of MongoDB 3.6 and later. A key is one document with an array.

pub(crate) mod bson;
mod lists;
pub(crate) mod options;

use crate::failure::{Cause, Failure, Result};
use crate::inventory::Inventory;
use crate::io::{Connection, Io};
use crate::session::Purpose;
use crate::{Action, Address, Login, Operation, Reply, Role, SessionSettings, scram};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use options::Level;
use serde_json::{Value, json};

const OP_MSG: u32 = 2013;
/// A server sends no longer message.
const MESSAGE_MAX: usize = 48_000_000;
const COLLECTION: &str = "firedrill";
const NO_SCRAM: &str =
    "the client lacks X.509, PLAIN, GSSAPI and OIDC; add SCRAM-SHA-256 to `authenticationMechanisms`";

/// These are the values of `maxWireVersion` in the releases 4.0, 4.2 and 5.0.
const WIRE_4_0: u64 = 7;
const WIRE_4_2: u64 = 8;
const WIRE_5_0: u64 = 13;

const UNAUTHORIZED: i64 = 13;
const AUTHENTICATION_FAILED: i64 = 18;
const MECHANISM_UNAVAILABLE: i64 = 334;
const DUPLICATE_KEY: i64 = 11_000;

pub(crate) struct Session {
    pub(crate) connection: Connection,
    database: String,
    options: options::Options,
    purpose: Purpose,
    /// The server is a member of a replica set, or a router.
    is_replicated: bool,
    has_transactions: bool,
    /// A read outside of a transaction can have the level `snapshot`.
    has_snapshot_reads: bool,
}

fn garbled() -> Failure {
    Failure::garbled("MongoDB")
}

fn failure(error: &Value) -> Failure {
    let cause = match error["code"].as_i64() {
        Some(UNAUTHORIZED | AUTHENTICATION_FAILED) => Cause::Denied,
        Some(MECHANISM_UNAVAILABLE) => return Cause::Unsupported.because(NO_SCRAM),
        _ => Cause::Outage,
    };
    cause.because(format!("{} ({})", error["errmsg"].as_str().unwrap_or_default(), error["code"]))
}

fn has_label(reply: &Value, label: &str) -> bool {
    reply["errorLabels"].as_array().is_some_and(|labels| labels.contains(&label.into()))
}

/// Since release 4.4, a server labels such errors. The codes are those of the specification "Retryable Writes" for older ones.
fn is_retryable(reply: &Value) -> bool {
    const CODES: [i64; 12] = [6, 7, 89, 91, 189, 262, 9001, 10_107, 11_600, 11_602, 13_435, 13_436];
    has_label(reply, "RetryableWriteError")
        || CODES.iter().any(|code| reply["code"] == *code || reply["writeConcernError"]["code"] == *code)
}

fn checked(reply: Value) -> Result<Value> {
    if reply["ok"] == 1 { Ok(reply) } else { Err(failure(&reply)) }
}

/// Returns the update that appends to a list.
fn push(key: &str, value: &str) -> Value {
    json!({ "q": { "_id": key }, "u": { "$push": { "v": value } }, "upsert": true })
}

/// Returns the list in the reply to a `find`.
fn list_in(reply: &Value) -> Result<Vec<String>> {
    let values = reply["cursor"]["firstBatch"][0]["v"].as_array().into_iter().flatten();
    // A secondary that has skipped an append fills its position with null.
    values
        .filter(|value| !value.is_null())
        .map(|value| value.as_str().map(str::to_owned).ok_or_else(garbled))
        .collect()
}

/// Returns the password that SCRAM gets. MongoDB's specification "Authentication" demands a digest for SCRAM-SHA-1, and SASLprep
/// without a fallback for SCRAM-SHA-256. The user's name is never normalised.
fn prepared(user: &str, password: &str, is_sha1: bool) -> Result<String> {
    if is_sha1 {
        return Ok(scram::md5_in_hex(format!("{user}:mongo:{password}").as_bytes()));
    }
    // The library's error would quote a character of the password.
    let refusal = |_| Cause::Denied.because("the password has characters that SCRAM-SHA-256 forbids");
    stringprep::saslprep(password).map(String::from).map_err(refusal)
}

impl Session {
    pub(crate) async fn open(
        io: &Io,
        settings: &SessionSettings,
        to: &Address,
        purpose: Purpose,
    ) -> Result<Session> {
        let login = &settings.login;
        let connection = io.connect(to, b"", &settings.login).await?;
        let (database, query) = settings.database.split_once('?').unwrap_or((&settings.database, ""));
        let database = if database.is_empty() { COLLECTION } else { database };
        let mut session = Session {
            connection,
            database: database.to_owned(),
            options: options::parse(query)?,
            purpose,
            is_replicated: false,
            has_transactions: false,
            has_snapshot_reads: false,
        };
        let hello = session.hello().await?;
        let is_router = hello["msg"] == "isdbgrid";
        let version = hello["maxWireVersion"].as_u64().unwrap_or(0);
        session.is_replicated = is_router || hello["setName"].is_string();
        let has_sessions = session.is_replicated && hello["logicalSessionTimeoutMinutes"].is_number();
        session.has_transactions = has_sessions && version >= if is_router { WIRE_4_2 } else { WIRE_4_0 };
        session.has_snapshot_reads = version >= WIRE_5_0;
        // The specification "Retryable Writes" excludes a server without sessions, and one that stands alone.
        session.options.retries &= has_sessions;
        // An arbiter knows no users.
        if hello["arbiterOnly"] == true {
            return Ok(session);
        }
        if !login.password.is_empty() {
            match session.log_in("admin", login, io.nonce()).await {
                Err(it) if it.cause.is_denial() => session.log_in(database, login, io.nonce()).await?,
                other => other?,
            }
        } else if purpose == Purpose::Inspection {
            // The query for the role needs no login, so it would not show that one is missing.
            let denial = session.find("firedrill-ready").await.err().filter(|it| it.cause.is_denial());
            denial.map_or(Ok(()), Err)?;
        }
        Ok(session)
    }

    /// Runs the command with this name and value, whose other fields are in `options`.
    async fn call(&self, database: &str, command: (&str, Value), options: Value) -> Result<Value> {
        checked(self.exchange(database, command, options).await?)
    }

    /// As `call`, but also returns a reply that reports an error.
    async fn exchange(
        &self,
        database: &str,
        (name, value): (&str, Value),
        mut options: Value,
    ) -> Result<Value> {
        options["$db"] = database.into();
        let options = options.as_object().into_iter().flatten().map(|(name, value)| (&**name, value));
        let body = bson::document([(name, &value)].into_iter().chain(options));
        // The header has the length, the request's id, the id that it answers, its kind and its flags.
        let header = [21 + body.len() as u32, 1, 0, OP_MSG, 0].map(u32::to_le_bytes).concat();
        self.connection.send([&header[..], &[0], &body].concat());
        let length = self.connection.read_exact(4).await?.first_chunk().map(|it| u32::from_le_bytes(*it));
        let length = length.map(|it| it as usize).filter(|it| (26..=MESSAGE_MAX).contains(it));
        let message = self.connection.read_exact(length.ok_or_else(garbled)? - 4).await?;
        bson::parse(&message[17..]).ok_or_else(garbled)
    }

    /// Every release knows the older name of `hello`.
    async fn hello(&self) -> Result<Value> {
        self.call("admin", ("isMaster", 1.into()), json!({})).await
    }

    async fn log_in(&self, source: &str, login: &Login, nonce: [u8; 32]) -> Result<()> {
        let user = login.user_or("root");
        let password = &login.password;
        let asked = json!({ "saslSupportedMechs": format!("{source}.{user}") });
        let offered = self.call("admin", ("isMaster", 1.into()), asked).await?["saslSupportedMechs"].take();
        let is_old = offered == json!(["SCRAM-SHA-1"]);
        let password = prepared(user, password, is_old)?;
        let first =
            format!("n={},r={}", user.replace('=', "=3D").replace(',', "=2C"), BASE64.encode(&nonce[..24]));
        let start = json!({
            "mechanism": if is_old { "SCRAM-SHA-1" } else { "SCRAM-SHA-256" },
            "payload": { bson::BINARY: format!("n,,{first}") },
        });
        let reply = self.call(source, ("saslStart", 1.into()), start).await?;
        let challenge = reply["payload"].as_str().unwrap_or_default();
        let response = match is_old {
            true => scram::response::<sha1::Sha1>(&password, &first, challenge),
            false => scram::response::<sha2::Sha256>(&password, &first, challenge),
        };
        let (proof, signature) = response.ok_or_else(garbled)?;
        let next = |payload: &str| json!({ "conversationId": reply["conversationId"], "payload": { bson::BINARY: payload } });
        let signed = self.call(source, ("saslContinue", 1.into()), next(&proof)).await?;
        if signed["payload"] != signature {
            return Err(Cause::Denied.because("the server's SCRAM signature is wrong"));
        }
        // The server ends the exchange only after a further, empty message.
        if signed["done"] != true {
            self.call(source, ("saslContinue", 1.into()), next("")).await?;
        }
        Ok(())
    }

    /// Whether a read outside of a transaction can have this level.
    fn can_read_at(&self, level: Level, is_at_primary: bool) -> bool {
        match level {
            Level::Local | Level::Available => true,
            Level::Majority => self.is_replicated,
            Level::Linearizable => self.is_replicated && is_at_primary,
            Level::Snapshot => self.is_replicated && self.has_snapshot_reads,
        }
    }

    /// Reads a key of the workload. An inspection has no read concern, because it must show all of the server's own copy.
    async fn find(&self, key: &str) -> Result<Vec<String>> {
        let is_work = self.purpose == Purpose::Work;
        let level = if is_work { self.level_of_single_read(true) } else { None };
        self.find_in(COLLECTION, key, level, is_work).await
    }

    async fn find_in(
        &self,
        collection: &str,
        key: &str,
        level: Option<Level>,
        is_at_primary: bool,
    ) -> Result<Vec<String>> {
        let mut options = json!({ "filter": { "_id": key } });
        if let Some(level) = level {
            options["readConcern"] = level.concern();
        }
        if !is_at_primary {
            options["$readPreference"] = json!({ "mode": "nearest" });
        }
        list_in(&self.call(&self.database, ("find", collection.into()), options).await?)
    }

    /// Returns the fields by which a server recognises the current write or transaction, and allows its repetition.
    fn identity(&self) -> Value {
        let (client, request) = self.connection.identify_write();
        json!({ "lsid": { "id": { bson::UUID: format!("{client:016x}") } }, "txnNumber": { bson::LONG: request } })
    }

    /// Returns the fields of the command that makes this update.
    fn fields_of(&self, update: Value, action: &Action) -> Value {
        let mut fields = if self.options.retries { self.identity() } else { json!({}) };
        fields["updates"] = json!([update]);
        if !self.options.concern.is_empty() {
            fields["writeConcern"] = self.options.concern.clone().into();
        }
        // Without an acknowledgement, a compare-and-set would have no result.
        if matches!(action, Action::Cas { .. }) && fields["writeConcern"]["w"] == 0 {
            fields["writeConcern"]["w"] = 1.into();
        }
        fields
    }

    pub(crate) async fn perform(&self, Operation { key, action }: &Operation) -> Result<Reply> {
        self.connection.begin_operation(action.is_write())?;
        let set = |value: &str| json!({ "$set": { "v": [value] } });
        let update = match action {
            Action::Read | Action::ReadList => return Ok(action.found(self.find(key).await?)),
            Action::Append(value) => push(key, value),
            Action::Write(value) => json!({ "q": { "_id": key }, "u": set(value), "upsert": true }),
            Action::Cas { expected: Some(old), value } => {
                json!({ "q": { "_id": key, "v": [old] }, "u": set(value) })
            }
            Action::Cas { expected: None, value } => {
                json!({ "q": { "_id": key, "v": { "$exists": false } }, "u": set(value), "upsert": true })
            }
            Action::Remove => json!({ "q": { "_id": key }, "u": { "$unset": { "v": "" } } }),
        };
        let reply = self
            .exchange(&self.database, ("update", COLLECTION.into()), self.fields_of(update, action))
            .await?;
        if !is_retryable(&reply) {
            self.connection.forbid_repetition();
        }
        // After any other error, a primary that steps down may have applied the write.
        if reply["code"] == UNAUTHORIZED {
            self.connection.rule_out_effect();
        }
        let reply = checked(reply)?;
        match (&reply["writeErrors"][0], &reply["writeConcernError"]) {
            (Value::Null, Value::Null) => Ok(action.written(reply["n"] != 0)),
            (error, _) if error["code"] == DUPLICATE_KEY && matches!(action, Action::Cas { .. }) => {
                Ok(Reply::Mismatch)
            }
            (Value::Null, error) | (error, _) => Err(failure(error)),
        }
    }

    pub(crate) async fn inventory(&self) -> Result<Inventory> {
        let ask = async |database: &str, command: (&str, Value), mut options: Value| {
            options["$readPreference"] = json!({ "mode": "nearest" });
            self.call(database, command, options).await
        };
        let names = |list: &Value| {
            Vec::from_iter(
                list.as_array().into_iter().flatten().filter_map(|it| Some(it["name"].as_str()?.to_owned())),
            )
        };
        let mut inventory = Inventory::new();
        let databases = names(
            &ask("admin", ("listDatabases", 1.into()), json!({ "nameOnly": true })).await?["databases"],
        );
        for database in databases.iter().filter(|name| !["admin", "config", "local"].contains(&name.as_str()))
        {
            let listed = ask(database, ("listCollections", 1.into()), json!({ "nameOnly": true })).await?;
            for name in names(&listed["cursor"]["firstBatch"]).iter().filter(|name| {
                ![COLLECTION, lists::LISTS].contains(&name.as_str()) && !name.starts_with("system.")
            }) {
                // The documents of a view, which has no indexes, belong to another collection.
                let Ok(indexes) = ask(database, ("listIndexes", json!(name)), json!({})).await else {
                    continue;
                };
                if indexes["cursor"]["firstBatch"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|it| it["expireAfterSeconds"].is_number())
                {
                    continue;
                }
                // Without a query, the server would give an estimate.
                let all = json!({ "query": { "_id": { "$exists": true } } });
                let count =
                    ask(database, ("count", json!(name)), all).await?["n"].as_u64().ok_or_else(garbled)?;
                inventory.insert(format!("the collection {database}.{name}"), count);
            }
        }
        Ok(inventory)
    }

    pub(crate) async fn role(&self) -> Result<Reply> {
        let hello = self.hello().await?;
        let roles =
            [("ismaster", Role::Primary), ("secondary", Role::Replica), ("arbiterOnly", Role::Arbiter)];
        let role = roles.into_iter().find(|(field, _)| hello[field] == true);
        Ok(Reply::Role(role.map_or(Role::Candidate, |(_, role)| role), hello["electionId"].as_u64()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_scram_sha_256_normalises_the_password() {
        assert_eq!(prepared("user", "\u{2168}", false).unwrap(), "IX");
        assert_eq!(prepared("user", "\u{7}", false).unwrap_err().cause, Cause::Denied);
        assert_ne!(prepared("user", "\u{2168}", true), prepared("user", "IX", true));
    }
}
