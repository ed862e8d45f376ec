//! Lists the servers that are recognised in containers.

use crate::programs::description::{Event, Protocol};
use firedrill_binary::Running;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The server holds data, and a built-in client speaks its protocol.
    Store(Protocol),
    Sentinel,
    /// The program runs beside a PostgreSQL, and fails it over.
    Manager,
    /// Patroni can keep its state in this server. etcd is a store, because it can also be tested by itself.
    Coordinator,
    /// Clients use the server unless a hint says otherwise.
    Proxy,
    /// The server may stand in front of the database, but more often in front of something else.
    WebProxy,
    /// Only the hints describe the server.
    Described,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Kind {
    pub(super) product: &'static str,
    programs: &'static str,
    pub(super) purpose: Purpose,
    /// Its usual port for clients.
    pub(super) port: u16,
    /// The flag that prints its release, or an empty text.
    pub(super) version_flag: &'static str,
    /// The log lines that show the steps of a failover.
    pub(super) steps: &'static [(Event, &'static str)],
}

const fn kind(
    product: &'static str,
    programs: &'static str,
    purpose: Purpose,
    port: u16,
    version_flag: &'static str,
) -> Kind {
    Kind { product, programs, purpose, port, version_flag, steps: &[] }
}

/// The ports on which the nodes of Galera and of MySQL's group replication usually speak with each other.
pub(super) const GROUP_PORTS: [u16; 3] = [4567, GALERA_TRANSFER, 33061];
pub(super) const GALERA_TRANSFER: u16 = 4568;

const REDIS: Purpose = Purpose::Store(Protocol::Redis);
const MYSQL: Purpose = Purpose::Store(Protocol::Mysql);
const SENTINEL: Kind =
    kind("Sentinel", "redis-sentinel valkey-sentinel", Purpose::Sentinel, 26379, "--version");
pub(super) const DESCRIBED: Kind = kind("", "", Purpose::Described, 0, "");
pub(super) const PATRONI: Kind = Kind {
    steps: &[
        (Event::Elected, "promoted self to leader by acquiring session lock"),
        (
            Event::Blocked,
            "My wal position exceeds|My timeline \\d+ is behind|[Ii] am not (the healthiest node|allowed to promote)",
        ),
    ],
    ..kind("Patroni", "patroni patroni.py", Purpose::Manager, 8008, "")
};

/// Of several proxies in a row, clients use the one that comes first here.
pub(super) const KINDS: &[Kind] = &[
    kind("Redis", "redis-server", REDIS, 6379, "--version"),
    kind("Valkey", "valkey-server", REDIS, 6379, "--version"),
    kind("Pika", "pika", REDIS, 9221, "-v"),
    SENTINEL,
    Kind {
        steps: &[(Event::Promoting, "received promote request")],
        ..kind("PostgreSQL", "postgres postmaster", Purpose::Store(Protocol::Postgresql), 5432, "--version")
    },
    PATRONI,
    Kind {
        steps: &[
            (Event::Suspected, "unable to connect to upstream node"),
            (Event::Declared, "unable to reconnect to node"),
            (Event::Elected, "will now promote itself"),
        ],
        ..kind("repmgr", "repmgrd", Purpose::Manager, 0, "--version")
    },
    kind("MySQL", "mysqld", MYSQL, 3306, "--version"),
    kind("MariaDB", "mariadbd", MYSQL, 3306, "--version"),
    Kind {
        steps: &[(Event::Suspected, "is starting a new election"), (Event::Elected, "became leader at term")],
        ..kind("etcd", "etcd", Purpose::Store(Protocol::Etcd), 2379, "--version")
    },
    kind("Consul", "consul", Purpose::Coordinator, 8500, "--version"),
    kind("ZooKeeper", "", Purpose::Coordinator, 2181, ""),
    kind("HAProxy", "haproxy", Purpose::Proxy, 0, "-v"),
    kind("PgBouncer", "pgbouncer", Purpose::Proxy, 6432, "--version"),
    kind("Pgpool-II", "pgpool", Purpose::Proxy, 9999, ""),
    kind("ProxySQL", "proxysql", Purpose::Proxy, 6033, "--version"),
    kind("MaxScale", "maxscale", Purpose::Proxy, 4006, "--version"),
    kind("MySQL Router", "mysqlrouter", Purpose::Proxy, 6446, "--version"),
    kind("nginx", "nginx", Purpose::WebProxy, 0, ""),
    kind("Envoy", "envoy", Purpose::WebProxy, 0, ""),
    kind("Traefik", "traefik", Purpose::WebProxy, 0, ""),
];

/// The servers of which only the protocol is known. They are never asked for a release, because they might ignore the flag.
const COMPATIBLE: &[Kind] = &[
    kind("a server like Redis", "", REDIS, 6379, ""),
    kind("a server like Sentinel", "", Purpose::Sentinel, 26379, ""),
    kind("a server like PostgreSQL", "", Purpose::Store(Protocol::Postgresql), 5432, ""),
    kind("a server like MySQL", "", MYSQL, 3306, ""),
    kind("a server like etcd", "", Purpose::Store(Protocol::Etcd), 2379, ""),
];

/// Recognises a process by its file, or else by the name or the script with which it was started.
pub(super) fn by_program(Running { program, arguments, .. }: &Running) -> Option<&'static Kind> {
    let named = |path: &String| {
        let name = path.rsplit('/').next();
        KINDS.iter().find(|kind| kind.programs.split_whitespace().any(|own| Some(own) == name))
    };
    let script =
        arguments.iter().skip(1).find(|word| !word.starts_with('-')).filter(|_| program.contains("python"));
    let kinds: Vec<&Kind> =
        [program].into_iter().chain(arguments.first()).chain(script).filter_map(named).collect();
    // A sentinel is the same file as a server.
    let is_sentinel = kinds.contains(&&SENTINEL) || arguments.iter().any(|word| word == "--sentinel");
    kinds.first().map(|kind| if is_sentinel { &SENTINEL } else { *kind })
}

/// Whether a process manages a floating address. Such programs listen on no port, so they are not among [`KINDS`].
pub(super) fn moves_addresses(process: &Running) -> bool {
    matches!(process.program.rsplit('/').next(), Some("keepalived" | "vip-manager" | "ucarp"))
}

pub(super) fn by_port(ports: &[u16]) -> Option<&'static Kind> {
    let coordinators = KINDS.iter().filter(|kind| kind.programs.is_empty());
    COMPATIBLE.iter().chain(coordinators).find(|kind| ports.contains(&kind.port))
}

pub(super) fn by_protocol(protocol: Protocol) -> Option<&'static Kind> {
    let purpose = match protocol {
        Protocol::RedisSentinel => Purpose::Sentinel,
        Protocol::RedisCluster => REDIS,
        other => Purpose::Store(other),
    };
    COMPATIBLE.iter().find(|kind| kind.purpose == purpose)
}
