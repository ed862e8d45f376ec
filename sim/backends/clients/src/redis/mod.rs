//! Speaks RESP2 with a data node or a sentinel of Redis or Valkey.

pub(crate) mod cluster;
pub(crate) mod graph;
mod transactions;

pub(crate) use cluster::Slots;

use crate::failure::{Cause, Failure, Redirect, Result, text};
use crate::inventory::{Checksums, Inventory, is_of_workload};
use crate::io::{Connection, Io};
use crate::session::Purpose;
use crate::{Action, Address, Login, Operation, Protocol, Reply, Role, SessionSettings};
use redis_protocol::resp2::decode::decode;
use redis_protocol::resp2::types::OwnedFrame as Frame;

const CAS: &str = "if (redis.call('get', KEYS[1]) or '') ~= ARGV[1] then return 0 end redis.call('set', KEYS[1], ARGV[2]) return 1";

/// The errors with which Redis refuses a command before it runs. A proxy may send others after it has passed the command on.
const REFUSALS: [&str; 9] =
    ["READONLY", "LOADING", "MASTERDOWN", "NOREPLICAS", "CLUSTERDOWN", "TRYAGAIN", "MISCONF", "OOM", "BUSY"];
/// The same, for errors that point to the client's settings. `DENIED` is the protected mode.
const DENIALS: [&str; 5] = ["NOAUTH", "WRONGPASS", "NOPERM", "WRONGTYPE", "DENIED"];

/// The timeout of `WAIT` in milliseconds, as in the advice of the profile `redis`.
const WAIT_MS: &str = "100";

pub(crate) struct Session {
    pub(crate) connection: Connection,
    io: Io,
    /// The release of a lock has failed, so a late reply may still arrive.
    is_abandoned: bool,
    server: Address,
    follows_redirects: bool,
    graph: Option<String>,
    wait_replicas: u8,
    /// The last full `INFO`, unless the server was still loading its data.
    known: Option<Known>,
}

/// The parts of `INFO` that do not change while a server keeps its role.
struct Known {
    role: String,
    is_clustered: bool,
}

fn field<'a>(info: &'a str, name: &str) -> Option<&'a str> {
    info.lines().find_map(|line| line.strip_prefix(name))
}

fn garbled() -> Failure {
    Failure::garbled("Redis")
}

/// Lists about 200 keys, each after `true` if it has no expiry. A long name may contain a secret, so a hash replaces its end.
const SAMPLE_OF_EXPIRIES: &str = "local keys = redis.call('scan', 0, 'count', 200)[2] \
    for at, key in ipairs(keys) do keys[at] = tostring(redis.call('ttl', key) == -1) .. ' ' \
    .. (#key <= 16 and key or key:sub(1, 10) .. '...' .. redis.sha1hex(key):sub(1, 8)) end return keys";

/// Counts the keys that expire after the next day, such as sessions. The limit is a date, so that neither the passing of time nor a
/// step of the clock moves a key across it.
const COUNT_OF_LONG_LIVED: &str = "local count, left = 0, 2 * 86400 - redis.call('time')[1] % 86400 \
    for _, key in ipairs(redis.call('keys', '*')) do if redis.call('ttl', key) > left then count = count + 1 end end return count";

fn text_of(frame: &Frame) -> Option<String> {
    match frame {
        Frame::BulkString(bytes) | Frame::SimpleString(bytes) => Some(text(bytes)),
        _ => None,
    }
}

/// Reads the number of keys without an expiry in each database, from lines such as `db0:keys=3,expires=1`.
fn lasting_keys(info: &Frame) -> Inventory {
    let count = |line: &str| {
        let (database, rest) = line.strip_prefix("db")?.split_once(":keys=")?;
        let (keys, rest) = rest.split_once(",expires=")?;
        Some((
            database.to_owned(),
            keys.parse::<u64>().ok()?.checked_sub(rest.split(',').next()?.parse().ok()?)?,
        ))
    };
    text_of(info).unwrap_or_default().lines().filter_map(count).collect()
}

impl Session {
    pub(crate) async fn open(io: &Io, login: &Login, to: &Address) -> Result<Session> {
        let connection = io.connect(to, b"", login).await?;
        let session = Session {
            connection,
            io: io.clone(),
            is_abandoned: false,
            server: to.clone(),
            follows_redirects: false,
            graph: None,
            wait_replicas: 0,
            known: None,
        };
        match (login.user.as_str(), login.password.as_str()) {
            ("", "") => {}
            ("", password) => _ = session.set_up(&["AUTH", password]).await?,
            (user, password) => _ = session.set_up(&["AUTH", user, password]).await?,
        }
        Ok(session)
    }

    pub(crate) async fn open_for_data(
        io: &Io,
        settings: &SessionSettings,
        to: &Address,
        purpose: Purpose,
    ) -> Result<Session> {
        let mut session = Session::open(io, &settings.login, to).await?;
        session.follows_redirects = matches!(settings.protocol, Protocol::RedisCluster);
        session.wait_replicas = settings.login.wait_replicas;
        let graph = settings.database.strip_prefix(graph::GRAPH);
        // A graph lies in one slot, so the other shards of a cluster would get no load.
        session.graph = if session.follows_redirects { None } else { graph.map(str::to_owned) };
        if !settings.database.is_empty() && graph.is_none() {
            session.set_up(&["SELECT", &settings.database]).await?;
        }
        // Without this command, a replica in a cluster redirects reads to its primary.
        if session.follows_redirects && purpose == Purpose::Inspection {
            session.set_up(&["READONLY"]).await?;
        }
        Ok(session)
    }

    pub(crate) fn is_usable(&self) -> bool {
        !self.is_abandoned && self.connection.is_usable()
    }

    async fn exchange(&self, words: &[&str]) -> Result<Frame> {
        let arguments: String = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        self.connection.send(format!("*{}\r\n{arguments}", words.len()).into_bytes());
        let parse =
            |input: &[u8]| decode(input).map_or(Some((None, 0)), |it| it.map(|(it, end)| (Some(it), end)));
        self.connection.read(parse).await?.ok_or_else(garbled)
    }

    async fn call(&self, words: &[&str]) -> Result<Frame> {
        match self.exchange(words).await? {
            Frame::Error(message) => Err(self.failure(message)),
            frame => Ok(frame),
        }
    }

    /// Calls a command that a server refuses with a plain `ERR` if the client's settings do not suit it.
    pub(crate) async fn set_up(&self, words: &[&str]) -> Result<Frame> {
        let is_denial = |error: &str| error.starts_with("ERR ") && !error.contains("max number of clients");
        self.call(words).await.map_err(|failure| match is_denial(&failure.reason) {
            // The error for an unknown command quotes the arguments, which may be a password.
            true => Cause::Denied.because(failure.reason.split(", with args").next().unwrap_or_default()),
            false => failure,
        })
    }

    fn failure(&self, message: String) -> Failure {
        // Pika puts `ERR` before the codes of Redis.
        let code = message.trim_start_matches("ERR ").split(' ').next().unwrap_or_default();
        let cause = match cluster::redirect(&message, &self.server) {
            Some(redirect) if self.follows_redirects => Cause::Redirected(Box::new(redirect)),
            Some(_) => {
                self.connection.rule_out_effect();
                return Cause::Mistake.because(format!("{message}, so use the protocol `redis-cluster`"));
            }
            None if DENIALS.contains(&code) => Cause::Denied,
            None if REFUSALS.contains(&code) => Cause::Outage,
            None => return Cause::Outage.because(message),
        };
        self.connection.rule_out_effect();
        cause.because(message)
    }

    pub(crate) async fn perform(&self, operation: &Operation, redirect: Option<&Redirect>) -> Result<Reply> {
        let reply = self.send(operation, redirect).await?;
        if self.wait_replicas > 0 && operation.action.is_write() {
            self.await_replicas().await?;
        }
        Ok(reply)
    }

    /// The primary has the write already, so its outcome stays unknown after any failure here.
    async fn await_replicas(&self) -> Result<()> {
        let needed = self.wait_replicas;
        match self.exchange(&["WAIT", &needed.to_string(), WAIT_MS]).await? {
            Frame::Integer(count) if count >= i64::from(needed) => Ok(()),
            Frame::Integer(count) => {
                Err(Cause::Outage.because(format!("`WAIT {needed} {WAIT_MS}` returned {count}")))
            }
            Frame::Error(message) => Err(Cause::Outage.because(message)),
            _ => Err(garbled()),
        }
    }

    async fn send(&self, operation: &Operation, redirect: Option<&Redirect>) -> Result<Reply> {
        if let Some(graph) = &self.graph {
            return self.perform_in_graph(graph, operation).await;
        }
        let key = operation.key.as_str();
        let action = &operation.action;
        let words = match action {
            Action::Append(value) => vec!["RPUSH", key, value],
            Action::ReadList => vec!["LRANGE", key, "0", "-1"],
            Action::Write(value) => vec!["SET", key, value],
            Action::Read => vec!["GET", key],
            Action::Cas { expected, value } => {
                vec!["EVAL", CAS, "1", key, expected.as_deref().unwrap_or(""), value]
            }
            Action::Remove => vec!["DEL", key],
        };
        if redirect.is_some_and(|redirect| redirect.is_migrating) {
            self.call(&["ASKING"]).await?;
        }
        self.connection.begin_operation(action.is_write())?;
        let values = match self.call(&words).await? {
            reply if action.is_write() => return Ok(action.written(reply != Frame::Integer(0))),
            Frame::Null => Vec::new(),
            Frame::Array(items) => items,
            value => vec![value],
        };
        Ok(action.found(values.iter().map(text_of).collect::<Option<_>>().ok_or_else(garbled)?))
    }

    pub(crate) async fn inventory(&self) -> Result<(Inventory, Checksums)> {
        let mut inventory = Inventory::new();
        let mut expiries = Checksums::new();
        for database in lasting_keys(&self.call(&["INFO", "keyspace"]).await?).into_keys() {
            self.call(&["SELECT", &database]).await?;
            // The workload must not add a key between these commands.
            for words in
                [&["MULTI"][..], &["KEYS", "k[0-9]*"], &["KEYS", "firedrill*"], &["INFO", "keyspace"]]
            {
                self.call(words).await?;
            }
            let Frame::Array(replies) = self.call(&["EXEC"]).await? else { return Err(garbled()) };
            let [Frame::Array(first), Frame::Array(second), info] = &replies[..] else {
                return Err(garbled());
            };
            let keys = first.iter().chain(second).filter_map(text_of);
            let ours = keys.filter(|key| is_of_workload(key) && !transactions::is_lock(key)).count();
            let count = lasting_keys(info).get(&database).map_or(0, |all| all.saturating_sub(ours as u64));
            inventory.extend((count > 0).then(|| (format!("the database {database}"), count)));
            let has_expiring_keys = text_of(info).is_some_and(|info| {
                field(&info, &format!("db{database}:")).is_some_and(|line| !line.contains(",expires=0,"))
            });
            if has_expiring_keys
                && let Frame::Integer(count @ 1..) =
                    self.exchange(&["EVAL", COUNT_OF_LONG_LIVED, "0"]).await?
            {
                inventory.insert(
                    format!("the set of long-lived keys in the database {database}"),
                    count.unsigned_abs(),
                );
            }
            // A server without scripts answers with an error, and so has no sample.
            if let Frame::Array(sample) = self.exchange(&["EVAL", SAMPLE_OF_EXPIRIES, "0"]).await? {
                for line in sample.iter().filter_map(text_of) {
                    let own = line.split_once(' ').filter(|(_, key)| !is_of_workload(key));
                    expiries.extend(own.map(|(lasts, key)| {
                        (format!("the expiry of the key {key} in the database {database}"), lasts.to_owned())
                    }));
                }
            }
        }
        Ok((inventory, expiries))
    }

    /// Returns the items or the lines of the reply to a command. `CONFIG GET` has two items for each row.
    pub(crate) async fn rows(&self, command: &str) -> Result<Vec<String>> {
        let words = Vec::from_iter(command.split_whitespace());
        let width = if words.first().is_some_and(|it| it.eq_ignore_ascii_case("CONFIG")) { 2 } else { 1 };
        Ok(match self.exchange(&words).await? {
            Frame::Array(items) => items
                .chunks(width)
                .map(|row| Vec::from_iter(row.iter().filter_map(text_of)).join(" "))
                .collect(),
            other => text_of(&other).unwrap_or_default().lines().map(str::to_owned).collect(),
        })
    }

    /// Asks a sentinel for the address of a group's primary.
    pub(crate) async fn primary_of(&self, group: &str) -> Result<Address> {
        match self.set_up(&["SENTINEL", "get-master-addr-by-name", group]).await? {
            Frame::Array(parts) => {
                let parts: Vec<String> = parts.iter().filter_map(text_of).collect();
                parts.join(":").parse().map_err(|_| garbled())
            }
            _ => Err(Cause::Denied.because(format!("the sentinel does not monitor the `group` `{group}`"))),
        }
    }

    pub(crate) async fn is_primary(&mut self) -> Result<bool> {
        let parts = match self.set_up(&["ROLE"]).await {
            // Pika lacks this command.
            Err(failure) if failure.reason.contains("unknown command") => {
                return Ok(self.role().await? == Role::Primary);
            }
            reply => reply?,
        };
        let Frame::Array(parts) = parts else { return Err(garbled()) };
        Ok(parts.first().and_then(text_of).is_some_and(|role| role == "master"))
    }

    /// Returns the section `replication` of `INFO` while the role stays the same, and otherwise all sections. Those cost the
    /// server several system calls.
    async fn info_about_role(&mut self) -> Result<String> {
        if let Some(known) = &self.known
            && let Some(section) = text_of(&self.exchange(&["INFO", "replication"]).await?)
            && field(&section, "role:") == Some(&known.role)
        {
            return Ok(section);
        }
        let info = text_of(&self.call(&["INFO"]).await?).ok_or_else(garbled)?;
        // Pika has no field `loading`.
        let has_loaded = matches!(field(&info, "loading:"), Some("0") | None);
        let is_clustered = field(&info, "cluster_enabled:") == Some("1");
        self.known = match field(&info, "role:") {
            Some(role) if has_loaded => Some(Known { role: role.to_owned(), is_clustered }),
            _ => None,
        };
        Ok(info)
    }

    /// A sentinel serves no data, and so is a candidate.
    pub(crate) async fn role(&mut self) -> Result<Role> {
        let info = self.info_about_role().await?;
        Ok(match (field(&info, "role:"), &self.known) {
            // Pika has another name for a replica with replicas of its own.
            (Some("slave" | "master&&slave"), _) => Role::Replica,
            (Some("master"), Some(known)) => {
                let good = field(&info, "min_slaves_good_slaves:").and_then(|count| count.parse().ok());
                if self.refuses_writes(good, known.is_clustered).await? {
                    Role::ReadOnlyPrimary
                } else {
                    Role::Primary
                }
            }
            _ => Role::Candidate,
        })
    }

    /// `INFO` shows the number of good replicas only if the server requires some.
    async fn refuses_writes(&self, good_replicas: Option<u64>, is_clustered: bool) -> Result<bool> {
        if let Some(good) = good_replicas {
            // A server may hide its configuration, but it requires at least one replica.
            let required = match self.exchange(&["CONFIG", "GET", "min-replicas-to-write"]).await? {
                Frame::Array(pair) => pair.last().and_then(text_of).and_then(|count| count.parse().ok()),
                _ => None,
            };
            if good < required.unwrap_or(1) {
                return Ok(true);
            }
        }
        let is_down = |info: Frame| text_of(&info).is_some_and(|info| info.contains("cluster_state:fail"));
        Ok(is_clustered && is_down(self.call(&["CLUSTER", "INFO"]).await?))
    }
}
