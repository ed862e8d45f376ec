//! Parses `pika.conf`. Pika has its own options, and silently skips every line that it does not know.
//!
//! The lists of options come from `src/pika_conf.cc` and `conf/pika.conf` of Pika 3.2 to 4.0.1.

use super::directives;
use super::line::{Line, Origin};
use super::options::{is_harmless, present};
use crate::Error;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::{Ledger, Place, unknown};

/// Options that only Pika has, and that nearly every `pika.conf` sets.
const OF_PIKA_ONLY: [&str; 7] = [
    "write-binlog",
    "instance-mode",
    "db-instance-num",
    "sync-thread-num",
    "db-sync-path",
    "binlog-file-size",
    "replication-id",
];

/// The options that mean the same as in Redis.
const AS_IN_REDIS: &str =
    "port slaveof slave-priority requirepass masterauth user aclfile acl-pubsub-default rename-command";

/// The options on which no failover depends: threads, paths, logs, caches and the tuning of RocksDB.
const HARMLESS: &str = "acllog-max-len admin-cmd-list admin-thread-pool-size arena-block-size binlog-file-size binlog-writer-num blob-* \
    block-cache block-size cache-* compact-* compression compression_per_level daemonize databases db-instance-num db-path \
    db-statistics-level db-sync-path default-slot-num delayed-write-rate disable_auto_compactions dump-* enable-blob-* enable-db-statistics \
    enable-partitioned-index-filters level-compaction-dynamic-level-bytes level0-* log-path log-retention-time loglevel master-run-id \
    max-background-* max-bytes-for-level-multiplier max-cache-* max-client-response-size max-compaction-bytes max-conn-rbuf-size \
    max-key-size-in-cache max-rsync-parallel-num max-subcompactions max-total-wal-size max-write-buffer-* maxclients min-blob-size \
    min-write-buffer-number-to-merge num-shard-bits optimize-filters-for-hits pidfile pin_l0_filter_and_index_blocks_in_cache \
    rate-limiter-* rocksdb-* root-connection-num rtc-cache-read run-id server-id share-block-cache slotmigrate* slow-cmd-* slowlog-* \
    small-compaction-* sync-binlog-thread-num sync-thread-num target-file-size-base thread-migrate-keys-num thread-num thread-pool-size \
    timeout userpass wash-data write-buffer-size zset-cache-*";

/// The options on which a failover can depend, with the default at which the model describes them.
const AT_DEFAULT: [(&str, &str); 16] = [
    ("write-binlog", "yes"),
    ("instance-mode", "classic"),
    ("replication-num", "0"),
    ("consensus-level", "0"),
    ("expire-logs-days", "7"),
    ("expire-logs-nums", "10"),
    ("db-sync-speed", "-1"),
    ("sync-window-size", "9000"),
    ("throttle-bytes-per-second", "207200000"),
    ("rsync-timeout-ms", "1000"),
    ("least-free-disk-resume-size", "256M"),
    ("manually-resume-interval", "60"),
    ("min-check-resume-ratio", "0.7"),
    ("network-interface", ""),
    ("userblacklist", ""),
    ("internal-used-unfinished-full-sync", ""),
];

/// Whether a text is a `pika.conf`, whose lines are `name : value`.
pub(crate) fn is_conf(text: &str) -> bool {
    let is_own = |line: &str| {
        line.split_once(':').is_some_and(|(name, _)| is_own_option(&name.trim_end().to_lowercase()))
    };
    text.lines().any(is_own)
}

/// Whether only Pika has this option.
pub(crate) fn is_own_option(name: &str) -> bool {
    OF_PIKA_ONLY.contains(&name)
}

/// Returns a line as a real Pika gets it. Addresses and logins come from the scenario, and an unknown line may be a password.
pub(crate) fn for_copy(line: &Line) -> Option<String> {
    let name = &*line[0];
    let is_known = is_listed(HARMLESS, name) || AT_DEFAULT.iter().any(|(option, _)| *option == name);
    (is_known && name != "userpass")
        .then(|| format!("{name} : {}", line[1..].join(" ")).trim_end().to_owned())
}

/// Whether the model may lack the effect of a line, and a real Pika gets that line as it is.
pub(crate) fn is_left_to_real_servers(line: &Line) -> bool {
    AT_DEFAULT.iter().any(|(option, _)| *option == line[0])
        && !["network-interface", "userblacklist"].contains(&&*line[0])
        && !unknown::is_in(line.word(1))
}

/// Parses a `pika.conf`. `places` has the place of each line.
pub(crate) fn parse<'t>(
    ledger: &Ledger,
    lines: impl Iterator<Item = (&'t str, Place)>,
) -> Result<Vec<Line>, Error> {
    let written = lines.filter(|(text, _)| !text.trim().is_empty() && !text.trim_start().starts_with('#'));
    let line = |(text, place): (&str, Place)| {
        let (name, value) =
            text.split_once(':').or_else(|| text.trim().split_once(' ')).unwrap_or((text, ""));
        let value = if name.trim() == "slaveof" { value.replace(':', " ") } else { value.to_owned() };
        let mut words: Vec<String> =
            [name.trim()].into_iter().chain(value.split_whitespace()).map(str::to_owned).collect();
        words.extend((words.len() == 1 && text.contains(':')).then(String::new));
        Line::read(ledger, place, words, Origin::Written)
    };
    written.map(line).collect()
}

/// Whether the simulation uses a line. The others are accounted for here.
///
/// # Errors
/// The line sets an option of Redis that changes failovers and that Pika lacks.
pub(super) fn accept(line: &Line) -> Result<bool, Error> {
    let name = &*line[0];
    if is_listed(AS_IN_REDIS, name)
        || line.origin == Origin::Printed && super::printed::is_field(name)
        || name == "replication-id"
    {
        return Ok(true);
    }
    match AT_DEFAULT.iter().find(|(option, _)| *option == name) {
        Some((_, default)) if line.word(1).is_empty() || line[1].eq_ignore_ascii_case(default) => {
            line.ignore("the option has Pika's default value");
        }
        Some(_) if unknown::is_in(&line[1]) => line.reject(&unknown::explain(&line[1])),
        Some((_, default)) => {
            line.reject(&format!("the model describes Pika only with the default, `{default}`"))
        }
        None if is_listed(HARMLESS, name) => {
            line.ignore("threads, paths, logs and the tuning of the store do not change a failover")
        }
        None if directives::exists(name)
            && (is_harmless(&present(name)) || line.origin == Origin::Printed) =>
        {
            line.ignore("Pika lacks this option of Redis");
        }
        None if directives::exists(name) => {
            return Err(line.error(
                "Pika has no such option and skips the line, so it has no effect",
                "remove the line",
            ));
        }
        None => line.reject("the releases of Pika that we know have no such option"),
    }
    Ok(false)
}
