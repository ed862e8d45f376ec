//! Classifies the options of the servers. An option is simulated, is ignored because failover does not depend
//! on it, or is reported as not simulated or unknown.

use crate::translation::redis::printed::LISTED;
use firedrill_files::input::rules::is_listed;
pub(crate) use firedrill_protocols::redis::auth::login::OPTIONS as SECRETS;
use std::net::IpAddr;

/// How an option's value is written in a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Number,
    Seconds,
    Milliseconds,
    Bytes,
    YesNo,
    Text,
}

/// Options that are used under their own names: of data nodes in any deployment.
pub(crate) const DATA: &[(&str, Form)] = &[
    ("min-replicas-to-write", Form::Number),
    ("min-replicas-max-lag", Form::Seconds),
    ("repl-timeout", Form::Seconds),
    ("repl-ping-replica-period", Form::Seconds),
    ("repl-backlog-size", Form::Bytes),
    ("repl-diskless-sync-delay", Form::Seconds),
    (BUFFER_LIMIT, Form::Text),
    ("shutdown-timeout", Form::Seconds),
    (BUSY, Form::Milliseconds),
];

/// Of servers with a limit for their memory.
pub(crate) const MEMORY: &[(&str, Form)] = &[("maxmemory", Form::Bytes), ("maxmemory-policy", Form::Text)];

/// Of data nodes under Sentinel.
pub(crate) const STANDALONE: &[(&str, Form)] = &[("lazyfree-lazy-user-del", Form::YesNo)];

/// Of cluster nodes.
pub(crate) const CLUSTER: &[(&str, Form)] = &[
    ("cluster-node-timeout", Form::Milliseconds),
    ("cluster-replica-validity-factor", Form::Number),
    ("cluster-migration-barrier", Form::Number),
    ("cluster-allow-replica-migration", Form::YesNo),
    ("cluster-require-full-coverage", Form::YesNo),
    ("cluster-allow-reads-when-down", Form::YesNo),
    ("cluster-manual-failover-timeout", Form::Milliseconds),
];

/// Of sentinels, for each group.
pub(crate) const SENTINEL: &[(&str, Form)] = &[
    ("down-after-milliseconds", Form::Milliseconds),
    ("failover-timeout", Form::Milliseconds),
    ("parallel-syncs", Form::Number),
    ("master-reboot-down-after-period", Form::Milliseconds),
];

/// The options of the modules that Redis 8 and Valkey's bundle include.
pub(crate) const MODULES: &str = "search-* search.* ts-* bf-* bf.* cf-* json.* lua.*";

/// Has a line for each class of clients, or one for all; that of replicas matters.
pub(crate) const BUFFER_LIMIT: &str = "client-output-buffer-limit";

/// After so many ms of a script the server answers BUSY, and before that nothing.
const BUSY: &str = "busy-reply-threshold";

/// Options on which a failover can depend and that are not simulated, with the value at which they change nothing.
const NOT_SIMULATED: &[(&str, &str)] = &[
    ("maxmemory", "0"),
    ("aclfile", ""),
    ("replica-serve-stale-data", "yes"),
    ("replica-read-only", "yes"),
    ("replica-announce-ip", ""),
    ("replica-announced", "yes"),
    ("cluster-announce-ip", ""),
    ("cluster-announce-hostname", ""),
    ("cluster-preferred-endpoint-type", "ip"),
    ("cluster-replica-no-failover", "no"),
    ("tls-port", "0"),
    ("tls-replication", "no"),
    ("tls-cluster", "no"),
    ("stop-writes-on-bgsave-error", "yes"),
    ("no-appendfsync-on-rewrite", "no"),
    ("shutdown-on-sigterm", "default"),
    ("repl-diskless-load", "disabled"),
    ("repl-diskless-sync-max-replicas", "0"),
    ("repl-backlog-ttl", "3600"),
    ("repl-disable-tcp-nodelay", "no"),
    ("dual-channel-replication-enabled", "no"),
    ("replica-ignore-maxmemory", "yes"),
    ("replica-ignore-disk-write-errors", "no"),
    ("propagation-error-behavior", "ignore"),
    ("aof-load-truncated", "yes"),
    ("rdb-version-check", "strict"),
    ("rdb-key-save-delay", "0"),
    ("key-load-delay", "0"),
    ("bind-source-addr", ""),
    ("cluster-announce-client-ipv4", ""),
    ("cluster-announce-client-ipv6", ""),
    ("cluster-blacklist-ttl", "60"),
    ("cluster-config-save-behavior", "sync"),
    ("cluster-link-sendbuf-limit", "0"),
    ("cluster-ping-interval", "0"),
    ("cluster-message-gossip-perc", "10"),
    ("aof-load-corrupt-tail-max-size", "0"),
    ("repl-rdb-channel", "yes"),
    ("replica-full-sync-buffer-limit", "0"),
    ("repl-mptcp", "no"),
    ("include", ""),
    ("loadmodule", ""),
];

/// Options on which no failover depends. A `*` stands only for the rest of a name in a family of options with one purpose: a new option
/// must count as unknown, not as harmless.
const HARMLESS: &str = "active-defrag-* active-expire-effort activedefrag activerehashing bind client-query-buffer-limit \
    cluster-allow-pubsubshard-when-down cluster-announce-bus-port cluster-announce-client-port cluster-announce-client-tls-port \
    cluster-announce-human-nodename cluster-announce-port cluster-announce-tls-port cluster-compatibility-sample-ratio \
    cluster-config-file cluster-databases cluster-port cluster-slot-migration-* cluster-slot-stats-enabled import-mode \
    lazyfree-lazy-* max-new-connections-per-cycle max-new-tls-connections-per-cycle maxclients maxmemory-clients \
    maxmemory-eviction-tenacity maxmemory-samples protected-mode rename-command repl-diskless-sync replica-announce-port \
    replica-lazy-flush shutdown-on-sigint slot-migration-max-failover-repl-bytes tcp-backlog tcp-keepalive timeout tls-auth-clients \
    tls-auth-clients-user tls-auto-reload-interval tls-ca-cert-* tls-cert-file tls-ciphers tls-ciphersuites tls-client-cert-file tls-client-key-file \
    tls-dh-params-file tls-key-file tls-prefer-server-ciphers tls-protocols tls-session-* unixsocket unixsocketgroup unixsocketperm";

/// The same of those about files, logs, ids and memory layout, which nobody expects to matter: they are only counted.
const BOOKKEEPING: &str = "acl-pubsub-default acllog-max-len always-show-logo aof-disable-auto-gc aof-rewrite-cpulist \
    aof-rewrite-incremental-fsync aof-timestamp-enabled aof-use-rdb-preamble aof_rewrite_cpulist appenddirname appendfilename \
    auto-aof-rewrite-* availability-zone bgsave-cpulist bgsave_cpulist bio-cpulist bio_cpulist commandlog-* crash-log-enabled \
    crash-memcheck-enabled daemonize databases dbfilename debug-context dir disable-thp dynamic-hz enable-debug-* \
    enable-module-command enable-protected-configs events-per-io-thread extended-redis-compatibility gopher-enabled hash-max-* \
    hash-seed hide-user-data-from-log hll-sparse-max-bytes hz ignore-warnings io-threads io-threads-do-reads jemalloc-bg-thread \
    latency-monitor-threshold latency-tracking* lfu-* list-compress-depth list-max-* locale-collate log-format log-timestamp-format \
    logfile loglevel lua-enable-* lua-replicate-commands min-io-threads-avoid-copy-reply min-string-size-* mptcp \
    notify-keyspace-events oom-score-adj* pidfile port prefetch-batch-max-size proc-title-template proto-max-bulk-len \
    rdb-del-sync-files rdb-save-incremental-fsync rdbchecksum rdbcompression rdma-* sanitize-dump-payload server-cpulist \
    server_cpulist set-max-* set-proc-title slowlog-* socket-mark-id stream-node-max-* supervised syslog-* tracking-table-max-keys \
    watchdog-period zset-max-* array-* io-threads-always-active key-memory-histograms lazyexpire-nested-arbitrary-keys \
    loading-process-events-interval-bytes lookahead stream-idmp-* use-exit-on-panic vset-force-single-threaded-execution";

/// The options whose values can be any text, such as names, paths and hosts. All others take only numbers and keywords.
const WITH_FREE_TEXT: &str = "aclfile appenddirname appendfilename availability-zone bind bind-source-addr cluster-announce-* \
    cluster-config-file dbfilename debug-context dir hash-seed include loadmodule logfile masteruser pidfile proc-title-template \
    rdma-bind rename-command replica-announce-ip replicaof sentinel syslog-ident tls-* unixsocket* user";

/// Returns the words of a line that are the server's own keywords, and so can be no secrets.
pub(crate) fn keywords(line: &[String]) -> Vec<&str> {
    let name = present(&line[0]);
    let words = line.iter().map(String::as_str);
    match &*name {
        _ if !is_option(&name) || name == LISTED || super::printed::is_field(&name) => Vec::new(),
        "sentinel" if line.len() > 2 => words.take(2).collect(),
        // The other rules of a user have a password or a pattern.
        "user" => {
            words.skip(2).filter(|rule| rule.starts_with(['+', '-']) || is_listed(ACL_FLAGS, rule)).collect()
        }
        _ if SECRETS.contains(&&*name) || is_listed(WITH_FREE_TEXT, &name) => words.take(1).collect(),
        _ => words.collect(),
    }
}

/// The keywords of ACL rules that are long enough to be taken for secrets.
const ACL_FLAGS: &str = "resetchannels clearselectors sanitize-payload skip-sanitize-payload";

/// The options of a sentinel that are only counted.
const OF_SENTINEL: &[&str] =
    &["myid", "config-epoch", "leader-epoch", "current-epoch", "deny-scripts-reconfig", "announce-port"];

/// Whether an option that is ignored needs no name. Pika's own options and lines of HAProxy count, too.
pub(crate) fn is_bookkeeping(ignored: &str) -> bool {
    let name = ignored.split(' ').next().unwrap_or(ignored);
    match ignored.strip_prefix("sentinel ") {
        Some(option) => OF_SENTINEL.contains(&option),
        None => is_listed(BOOKKEEPING, name) || !is_option(name),
    }
}

/// Whether no value of this option changes a failover.
pub(crate) fn is_harmless(name: &str) -> bool {
    let decides_access = ["bind", "protected-mode", "rename-command", "repl-diskless-sync"].contains(&name);
    (is_listed(HARMLESS, name) || is_listed(BOOKKEEPING, name)) && !decides_access
}

/// Whether some kind of deployment uses it under its own name.
fn is_used(name: &str) -> bool {
    [DATA, MEMORY, STANDALONE, CLUSTER]
        .iter()
        .any(|options| options.iter().any(|(option, _)| *option == name))
}

/// What is done with an option that the deployment does not use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Ignored,
    /// An address or a port under which others know the node. All simulated nodes can be reached under theirs.
    Announced,
    /// Failover can depend on it.
    NotSimulated,
    /// No server has it, as far as we know.
    Unknown,
}

pub(crate) fn fate(name: &str, value: &str) -> Fate {
    if NOT_SIMULATED.contains(&(name, &value.to_lowercase())) {
        return Fate::Ignored;
    }
    let is_port = name.contains("-announce-") && name.ends_with("-port") && value != "0";
    if is_port || name.ends_with("announce-ip") && value.parse::<IpAddr>().is_ok() {
        return Fate::Announced;
    }
    if NOT_SIMULATED.iter().any(|(option, _)| *option == name) {
        return Fate::NotSimulated;
    }
    // One that is left over is for another kind of deployment, as `cluster-node-timeout` under sentinels.
    let known = is_used(name) || is_listed(HARMLESS, name) || is_listed(BOOKKEEPING, name);
    if known { Fate::Ignored } else { Fate::Unknown }
}

/// Whether the simulation uses it with one value for all nodes.
pub(crate) fn is_shared(name: &str) -> bool {
    let is_one = |(option, _): &(&str, Form)| *option == name && name != BUFFER_LIMIT;
    ["appendonly", "appendfsync"].contains(&name)
        || [DATA, MEMORY, STANDALONE, CLUSTER, SENTINEL].concat().iter().any(is_one)
}

/// Whether a server has it, as far as we know.
pub(crate) fn is_option(name: &str) -> bool {
    const OTHERS: [&str; 11] = [
        "masteruser",
        "sentinel",
        "user",
        "save",
        "appendonly",
        "appendfsync",
        "replicaof",
        "replica-priority",
        "requirepass",
        "masterauth",
        "cluster-enabled",
    ];
    let name = &*present(name);
    let is_other =
        name == LISTED || OTHERS.contains(&name) || SECRETS.contains(&name) || super::printed::is_field(name);
    is_other || fate(name, "") != Fate::Unknown
}

/// The name of an option in Redis 7. The servers still accept the older ones, and Valkey has newer ones.
pub(crate) fn present(name: &str) -> String {
    match name {
        "slaveof" => "replicaof".to_owned(),
        "lua-time-limit" => BUSY.to_owned(),
        "primary-reboot-down-after-period" => "master-reboot-down-after-period".to_owned(),
        "primaryauth" => "masterauth".to_owned(),
        "primaryuser" => "masteruser".to_owned(),
        "repl-ping-slave-period" => "repl-ping-replica-period".to_owned(),
        "cluster-slave-validity-factor" => "cluster-replica-validity-factor".to_owned(),
        "cluster-slave-no-failover" => "cluster-replica-no-failover".to_owned(),
        _ => name
            .replace("min-slaves", "min-replicas")
            .replace("slave-", "replica-")
            .replace("known-slave", "known-replica"),
    }
}
