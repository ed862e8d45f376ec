//! Lists the settings below `/proc/sys` that a privileged container can change.

/// Each setting has its path below `/proc` and its first value. Only [`AIO_REQUESTS`] and [`KEEPALIVE`] have an effect. The others are
/// limits that a drill does not reach, or tunings of speed.
pub(crate) const SETTINGS: &[(&str, &str)] = &[
    (AIO_REQUESTS, "65536"),
    ("/sys/fs/file-max", "1048576"),
    ("/sys/fs/inotify/max_queued_events", "16384"),
    ("/sys/fs/inotify/max_user_instances", "128"),
    ("/sys/fs/inotify/max_user_watches", "65536"),
    ("/sys/fs/nr_open", "1048576"),
    ("/sys/fs/suid_dumpable", "0"),
    ("/sys/kernel/core_pattern", "core"),
    ("/sys/kernel/core_uses_pid", "0"),
    ("/sys/kernel/msgmax", "8192"),
    ("/sys/kernel/msgmnb", "16384"),
    ("/sys/kernel/numa_balancing", "0"),
    ("/sys/kernel/pid_max", "4194304"),
    ("/sys/kernel/sem", "32000\t1024000000\t500\t32000"),
    ("/sys/kernel/shmall", "18446744073692774399"),
    ("/sys/kernel/shmmax", "18446744073692774399"),
    ("/sys/kernel/shmmni", "4096"),
    ("/sys/kernel/threads-max", "65536"),
    ("/sys/net/core/netdev_max_backlog", "1000"),
    ("/sys/net/core/rmem_default", "212992"),
    ("/sys/net/core/rmem_max", "212992"),
    ("/sys/net/core/somaxconn", "4096"),
    ("/sys/net/core/wmem_default", "212992"),
    ("/sys/net/core/wmem_max", "212992"),
    ("/sys/net/ipv4/ip_local_port_range", "32768\t60999"),
    ("/sys/net/ipv4/ip_unprivileged_port_start", "0"),
    ("/sys/net/ipv4/tcp_fin_timeout", "60"),
    (KEEPALIVE[0], "7200"),
    (KEEPALIVE[1], "75"),
    (KEEPALIVE[2], "9"),
    ("/sys/net/ipv4/tcp_max_syn_backlog", "512"),
    ("/sys/net/ipv4/tcp_max_tw_buckets", "32768"),
    (RETRIES[0], "15"),
    (RETRIES[1], "6"),
    ("/sys/net/ipv4/tcp_rmem", "4096\t131072\t6291456"),
    ("/sys/net/ipv4/tcp_slow_start_after_idle", "1"),
    ("/sys/net/ipv4/tcp_syncookies", "1"),
    ("/sys/net/ipv4/tcp_tw_reuse", "2"),
    ("/sys/net/ipv4/tcp_wmem", "4096\t16384\t4194304"),
    ("/sys/vm/dirty_background_ratio", "10"),
    ("/sys/vm/dirty_ratio", "20"),
    ("/sys/vm/max_map_count", "1677720"),
    ("/sys/vm/min_free_kbytes", "67584"),
    ("/sys/vm/overcommit_memory", "1"),
    ("/sys/vm/overcommit_ratio", "50"),
    ("/sys/vm/swappiness", "0"),
    ("/sys/vm/zone_reclaim_mode", "0"),
];

pub(crate) const AIO_REQUESTS: &str = "/sys/fs/aio-max-nr";

/// The idle time, the interval and the number of probes.
pub(crate) const KEEPALIVE: [&str; 3] = [
    "/sys/net/ipv4/tcp_keepalive_time",
    "/sys/net/ipv4/tcp_keepalive_intvl",
    "/sys/net/ipv4/tcp_keepalive_probes",
];

/// These decide when a connection times out, and the network knows only their first values.
const RETRIES: [&str; 2] = ["/sys/net/ipv4/tcp_retries2", "/sys/net/ipv4/tcp_syn_retries"];

/// Returns the path of a setting that is written as `sysctl` takes it, with dots or with slashes.
pub(crate) fn path_of(name: &str) -> String {
    format!("/sys/{}", name.replace('.', "/"))
}

/// Returns the path and the first value of a setting.
pub(crate) fn find(path: &str) -> Option<(&'static str, &'static str)> {
    SETTINGS.iter().copied().find(|(own, _)| *own == path)
}

pub(crate) fn is_simulated(path: &str, value: &str) -> bool {
    find(path).is_some_and(|(_, first)| !RETRIES.contains(&path) || value.trim() == first)
}
