//! Detects and rejects the files of KeyDB, Dragonfly and similar servers. They look like those of Redis, but these servers
//! replicate and fail over differently.

use crate::Error;
use crate::translation::AS_PROGRAMS;
use crate::translation::redis::line::Line;
use firedrill_files::input::rules::is_listed;
use std::path::Path;

/// A server that is not simulated, and the names that only it has: options, fields of INFO, programs and values of its chart.
struct Server {
    name: &'static str,
    words: &'static str,
}

const SERVERS: [Server; 5] = [
    Server {
        name: "KeyDB",
        words: "active-client-balancing active-replica allow-write-during-load db-s3-object enable-async-commands enable-motd \
                maxstorage min-clients-per-thread multi-master multi-master-no-forward repl-backlog-disk-reserve replica-quorum \
                replica-weighting-factor scratch-file-path server-thread-affinity server-threads storage-cache-mode storage-provider \
                master_global_link_status mvcc_depth server_threads keydb-cli keydb-sentinel keydb-server activeReplicas multiMaster",
    },
    Server {
        name: "Dragonfly",
        words: "admin_port cache_mode cluster_mode dbnum default_lua_flags df_snapshot_format proactor_threads snapshot_cron \
                tiered_prefix dragonfly_version",
    },
    Server {
        name: "Kvrocks",
        words: "kvrocks_version kvrocks_git_sha1 kvrocks_mode rocksdb.* max-replication-mb max-io-mb max-db-size",
    },
    Server { name: "Garnet", words: "garnet_version garnetserver garnet-server" },
    Server { name: "Redict", words: "redict_version redict-server redict-sentinel" },
];

/// Fails if the word is one of such a server's own.
fn check_word(word: &str, place: &str) -> Result<(), Error> {
    let server = SERVERS.iter().find(|server| is_listed(server.words, word));
    server.map_or(Ok(()), |server| Err(refusal(server, &format!("{place}`{word}`"))))
}

/// Fails if a file, a program, an image or a resource is named after such a server.
pub(crate) fn check_name(name: &str, place: &str) -> Result<(), Error> {
    let last = name.rsplit('/').next().unwrap_or(name);
    let stem = last.split([':', '@', '.']).next().unwrap_or(last).to_lowercase();
    check_word(&stem, place)?;
    let server = SERVERS.iter().find(|server| server.name.eq_ignore_ascii_case(&stem));
    server.map_or(Ok(()), |server| Err(refusal(server, &format!("{place}`{last}`"))))
}

fn refusal(server: &Server, sign: &str) -> Error {
    let help = format!("to test it, {AS_PROGRAMS}");
    Error::BadInput(format!("{sign} belongs to {}, which is not simulated\n  help: {help}", server.name))
}

/// Checks options, wherever they stood. Dragonfly has them as `--name=value`.
pub(crate) fn check_lines(lines: &[Line], place: &str) -> Result<(), Error> {
    lines.iter().try_for_each(|words| {
        let name = words[0].trim_start_matches('-');
        check_word(name.split('=').next().unwrap_or(name), place)
    })
}

/// Checks the name of a file, and its text for fields of INFO and pasted commands, which become no options.
pub(crate) fn check_file(path: &Path, text: &str) -> Result<(), Error> {
    let place = format!("{}: ", path.display());
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
        check_word(line.split([':', ' ', '=']).next().unwrap_or(line).trim_start_matches('-'), &place)?;
        match line.strip_prefix("executable:") {
            Some(program) => check_name(program, &place)?,
            None if line.contains("keydb-cli ") => check_word("keydb-cli", &place)?,
            None => {}
        }
    }
    check_name(&path.file_name().unwrap_or_default().to_string_lossy(), &place)
}
