//! Supports real `redis-server` and `valkey-server` processes. This module generates their configuration from a
//! scenario's settings, and parses their logs and INFO replies.

use firedrill_contract::units::Millis;
use firedrill_contract::units::Span;
use firedrill_contract::{Observation, Role, Shard, SocketAddrV4};
use firedrill_protocols::redis::config::settings::{Accounts, Durability, Memory, Options, Replication};
use firedrill_protocols::redis::persistence::{FileSystem, Persistence};
use firedrill_protocols::redis::version::Version;
use firedrill_simulator::world::{Log, Look};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

mod own_files;
pub(super) mod programs;
mod real;
mod release;
mod scripts;
mod system_config;

pub(super) use firedrill_deployments::redis_text::{parse, quoted};
pub use real::Real;
use release::Release;
pub use release::written_for;
pub(super) use scripts::shell;

/// Longest wait for an answer: a stopped server gives none.
const PATIENCE: Duration = Duration::from_millis(200);

/// What every server is told: where it listens, the address by which others know it, and to stay in the foreground.
pub(super) fn common(me: SocketAddrV4) -> String {
    let listens = "bind {ip}\nport {port}\ndir {data}\nprotected-mode no\ndaemonize no\nlogfile \"\"\n";
    format!("{listens}bind-source-addr {}\n", me.ip())
}

/// The lines of `redis.conf` for these settings.
pub(super) fn replication(replication: &Replication, durability: &Durability, version: Version) -> String {
    let Replication { timeout, ping_period, backlog, buffer_limit, min_replicas, max_lag, .. } = replication;
    let mut lines = vec![
        format!("repl-timeout {}", timeout.0.as_secs()),
        format!("repl-ping-replica-period {}", ping_period.0.as_secs()),
        format!("repl-diskless-sync-delay {}", replication.sync_delay(version).as_secs()),
        format!("client-output-buffer-limit replica {buffer_limit}"),
        format!("min-replicas-to-write {min_replicas}"),
        format!("min-replicas-max-lag {}", max_lag.0.as_secs()),
        "save \"\"".to_owned(),
    ];
    lines.extend(backlog.map(|bytes| format!("repl-backlog-size {}", bytes.0)));
    match durability.persistence_of(version) {
        Persistence::None => {}
        Persistence::Snapshots => {
            let rules = durability.save.to_string();
            let words: Vec<&str> = rules.split(' ').collect();
            lines.extend(words.chunks(2).map(|rule| format!("save {}", rule.join(" "))));
        }
        Persistence::LogEverySecond => lines.extend(["appendonly yes".into(), "appendfsync everysec".into()]),
        Persistence::LogAlways => lines.extend(["appendonly yes".into(), "appendfsync always".into()]),
    }
    lines.join("\n") + "\n"
}

/// Settings of data nodes with which real ones are not started, by name.
pub(super) fn only_modelled(replication: &Replication, durability: &Durability) -> Vec<&'static str> {
    let whole = |span: Span| span.0.subsec_nanos() == 0;
    let fractions = [
        ("repl-timeout (whole seconds only)", replication.timeout),
        ("repl-ping-replica-period (whole seconds only)", replication.ping_period),
        ("repl-diskless-sync-delay (whole seconds only)", replication.sync_delay.unwrap_or_default()),
        ("min-replicas-max-lag (whole seconds only)", replication.max_lag),
    ];
    let fractions = fractions.into_iter().filter(|(_, span)| !whole(*span)).map(|(name, _)| name);
    let others = [
        ("copy_time", replication.copy_time != Span::default()),
        ("tls_mismatch", replication.tls_mismatch),
        ("file_system", durability.file_system != FileSystem::default()),
    ];
    fractions.chain(others.into_iter().filter(|(_, set)| *set).map(|(name, _)| name)).collect()
}

/// The lines of `redis.conf` for these users, passwords and limits.
pub(super) fn limits(accounts: &Accounts, memory: &Memory) -> String {
    let Accounts { requirepass, masterauth, masteruser, users } = accounts;
    let named = [("requirepass", requirepass), ("masterauth", masterauth), ("masteruser", masteruser)];
    let set = named.into_iter().filter(|(_, text)| !text.is_empty());
    let lines = set.map(|(name, text)| format!("{name} {}\n", quoted(text)));
    let users = users.iter().map(|user| format!("user {user}\n"));
    let memory = format!("maxmemory {}\nmaxmemory-policy {}\n", memory.maxmemory.0, memory.eviction.name());
    lines.chain(users).chain([memory]).collect()
}

/// The line for `busy-reply-threshold`, by the name that all releases have.
pub(super) fn busy_reply_threshold(threshold: Option<Millis>) -> String {
    threshold.map_or_else(String::new, |millis| format!("lua-time-limit {}\n", millis.0.as_millis()))
}

/// The same for users and memory. Who looks at a server is its default user.
pub(super) fn only_modelled_limits(accounts: &Accounts, memory: &Memory) -> Vec<&'static str> {
    let set = [
        ("users: default", accounts.users.iter().any(|user| user.name == "default")),
        ("data_size", memory.data_size.0 != 0),
        (
            "maxmemory (under 8MiB: real servers need some for themselves)",
            (1..8 << 20).contains(&memory.maxmemory.0),
        ),
        ("copy_per_second", memory.copy_per_second.is_some()),
        ("load_per_second", memory.load_per_second.is_some()),
    ];
    set.into_iter().filter(|(_, set)| *set).map(|(name, _)| name).collect()
}

/// The same for the options of data nodes outside a cluster.
pub(super) fn only_modelled_options(options: &Options) -> Vec<&'static str> {
    let none = Span::default();
    let set = [
        ("shutdown-timeout (whole seconds only)", options.shutdown_timeout.0.subsec_nanos() != 0),
        ("hand_over_on_term", options.hand_over_on_term != none),
        ("asks_before_hand_over", options.asks_before_hand_over),
        ("load_time", options.load_time != none),
        ("lag_alert", options.lag_alert.0 != 0),
        ("log_gap", options.log_gap != none),
        ("protected_restart", options.protected_restart),
        ("quirks", !options.quirks.is_empty()),
    ];
    set.into_iter().filter(|(_, set)| *set).map(|(name, _)| name).collect()
}

/// When a line of a log was written, in milliseconds of the day.
pub(super) fn time_of(line: &str) -> Option<u32> {
    let mut parts =
        line.split_whitespace().nth(4)?.split([':', '.']).map_while(|part| part.parse::<u32>().ok());
    let hours = parts.next()?;
    let minutes = parts.next()?;
    let seconds = parts.next()?;
    let millis = parts.next()?;
    Some(((hours * 60 + minutes) * 60 + seconds) * 1000 + millis)
}

/// Reads the log of a data node. Every line names the role of its process, but a replica that is given another primary has none for
/// a moment, and calls itself one. So does a replica of a cluster when it starts. With `asked`, whether a primary accepts writes is
/// found by [`accepts_writes`].
pub(super) fn data_log(shard: Shard, asked: bool, clustered: bool) -> Log {
    let mut serves = false;
    let mut known = None;
    Box::new(move |line| {
        let Some((letter, words)) = parse(line) else { return Vec::new() };
        let starts = words.starts_with(&["Ready", "to", "accept", "connections"]);
        let promoted = words.starts_with(&["Setting", "secondary", "replication", "ID"]);
        serves |= starts;
        let role = match letter {
            'M' if starts && !clustered || promoted => Role::Primary,
            'S' => Role::Replica,
            // Others are children that write a snapshot.
            _ => return Vec::new(),
        };
        if !serves || known == Some(role) {
            return Vec::new();
        }
        known = Some(role);
        let writable = (role != Role::Primary || !asked).then_some(role == Role::Primary);
        let facts = [Some(Observation::Role(role)), writable.map(Observation::Writable)];
        facts.into_iter().flatten().map(|fact| (shard, fact)).collect()
    })
}

/// Asks a primary that needs so many replicas whether it accepts writes: no log line says so.
pub(super) fn accepts_writes(min_replicas: u32, password: &str) -> Option<Look> {
    let password = password.to_owned();
    let look = move |server| {
        let info = info(server, &password, "replication").ok()?;
        let good = field(&info, "min_slaves_good_slaves")?.parse::<u32>().ok()?;
        Some(Observation::Writable(field(&info, "role") == Some("master") && good >= min_replicas))
    };
    (min_replicas > 0).then(|| Arc::new(look) as Look)
}

/// The program of a setting `run`, with its first arguments.
pub(super) fn program(run: &str) -> Vec<String> {
    run.split_whitespace().map(str::to_owned).collect()
}

/// Tells the options and commands that the program of a setting `run` does not have. This starts the program.
pub(super) fn lacks(run: &str) -> impl Fn(&str) -> bool + use<> {
    let release = Release::of(run);
    move |line| release.is_some_and(|release| !release.has(line))
}

/// A section of INFO.
pub(super) fn info(server: SocketAddrV4, password: &str, section: &str) -> io::Result<String> {
    ask(server, password, &format!("INFO {section}"))
}

/// The text that a command gives.
pub(super) fn ask(server: SocketAddrV4, password: &str, command: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect_timeout(&SocketAddr::V4(server), PATIENCE)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    if !password.is_empty() {
        write!(stream, "AUTH {}\r\n", quoted(password))?;
    }
    write!(stream, "{command}\r\n")?;
    let mut answer = Vec::new();
    let mut piece = [0; 4096];
    loop {
        if let Some(text) = bulk(&answer) {
            return Ok(text);
        }
        match stream.read(&mut piece)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            length => answer.extend_from_slice(&piece[..length]),
        }
    }
}

/// The text of `$LENGTH` and so many bytes, once all are there. An error has no text.
fn bulk(answer: &[u8]) -> Option<String> {
    // To AUTH.
    let answer = answer.strip_prefix(b"+OK\r\n").unwrap_or(answer);
    let line = answer.iter().position(|byte| *byte == b'\n')?;
    let head = std::str::from_utf8(&answer[..line]).ok()?.trim_end();
    let Some(length) = head.strip_prefix('$').and_then(|length| length.parse::<usize>().ok()) else {
        return Some(String::new());
    };
    let text = answer.get(line + 1..line + 1 + length)?;
    Some(String::from_utf8_lossy(text).into_owned())
}

/// A field of INFO.
pub(super) fn field<'a>(info: &'a str, name: &str) -> Option<&'a str> {
    info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::trim_end)
}

/// Whether a data node serves, and has as many replicas as it should have, or a link to its primary.
pub(super) fn is_linked(server: SocketAddrV4, password: &str, replicas: Option<u16>) -> bool {
    let Ok(info) = info(server, password, "replication") else { return false };
    match replicas {
        Some(count) => info.matches("state=online").count() == usize::from(count),
        None => field(&info, "master_link_status") == Some("up"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts(log: &mut Log, lines: &[&str]) -> Vec<Observation> {
        lines.iter().flat_map(|line| log(line)).map(|(_, fact)| fact).collect()
    }

    #[test]
    fn a_data_node_tells_its_role_by_its_log() {
        let mut log = data_log(Shard(0), false, false);
        let start = [
            "71:C 22 Dec 2026 10:11:12.120 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo",
            "71:M 22 Dec 2026 10:11:12.121 * monotonic clock: POSIX clock_gettime",
            "71:S 22 Dec 2026 10:11:12.131 * Ready to accept connections",
        ];
        let replica = [Observation::Role(Role::Replica), Observation::Writable(false)];
        assert_eq!(facts(&mut log, &start), replica);
        let promoted = [
            "71:M 22 Dec 2026 10:11:20.000 # Connection with master lost.",
            "71:S 22 Dec 2026 10:11:20.000 * Connecting to MASTER 127.0.0.1:1",
            "71:M 22 Dec 2026 10:11:21.000 # Setting secondary replication ID to 9f43, valid up to offset: 568.",
            "90:C 22 Dec 2026 10:11:21.100 * DB saved on disk",
            "71:M 22 Dec 2026 10:11:22.000 # CONFIG REWRITE executed with success.",
        ];
        let primary = [Observation::Role(Role::Primary), Observation::Writable(true)];
        assert_eq!(facts(&mut log, &promoted), primary);
        assert_eq!(facts(&mut log, &["no line of a log", "", "::: :"]), []);
    }

    #[test]
    fn a_primary_that_needs_replicas_is_asked_whether_it_accepts_writes() {
        let mut log = data_log(Shard(0), true, false);
        let line = "71:M 22 Dec 2026 10:11:12.131 * Ready to accept connections tcp";
        assert_eq!(facts(&mut log, &[line]), [Observation::Role(Role::Primary)]);
    }

    #[test]
    fn users_and_limits_are_lines_of_the_configuration() {
        let text = r#"{"requirepass": "a \"b\" c", "masterauth": "d", "users": ["replica on >d +psync +replconf +ping"]}"#;
        let memory = serde_json::from_str(r#"{"maxmemory": "3MiB", "maxmemory-policy": "allkeys-lru"}"#);
        let accounts = serde_json::from_str(text).expect("they are settings");
        let lines = limits(&accounts, &memory.expect("they are settings"));
        let expected = [
            r#"requirepass "a \"b\" c""#,
            r#"masterauth "d""#,
            "user replica on >d +psync +replconf +ping",
            "maxmemory 3145728",
            "maxmemory-policy allkeys-lru",
        ];
        assert_eq!(lines.lines().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn an_answer_is_read_when_it_is_whole() {
        assert_eq!(bulk(b"$10\r\nrole:ma"), None);
        assert_eq!(bulk(b"$13\r\nrole:master\r\n\r\n").as_deref(), Some("role:master\r\n"));
        assert_eq!(bulk(b"-LOADING it reads its data\r\n").as_deref(), Some(""));
        assert_eq!(bulk(b"+OK\r\n"), None);
        assert_eq!(bulk(b"+OK\r\n$2\r\nup\r\n").as_deref(), Some("up"));
        assert_eq!(field("# Replication\r\nrole:master\r\n", "role"), Some("master"));
    }
}
