//! The files in `/sys` that the runtimes of Go, Java and Erlang, and servers, read. Every machine has the same ones.

use crate::Sandbox;
use crate::linux::{CPUS, MEMORY_BYTES};

/// The devices of the host's files, of a node's own disk, of its files in memory and of `/proc`, as `st_dev` has them.
pub const ROOT_DEVICE: u64 = 254 << 8;
pub const DISK_DEVICE: u64 = 254 << 8 | 16;
pub const MEMORY_DEVICE: u64 = 24;
pub const PROC_DEVICE: u64 = 22;

const DISK: &str = "/sys/devices/virtual/block/vdb";
pub(super) const LINKS: [(&str, &str); 3] =
    [("/sys/block/vdb", DISK), ("/sys/class/block/vdb", DISK), ("/sys/dev/block/254:16", DISK)];

/// The path and the text of each file, without its last line break.
pub(super) fn files() -> Vec<(String, String)> {
    let mut files = Vec::new();
    let all_cpus = format!("0-{}", CPUS - 1);
    let mask = format!("{:x}", (1 << CPUS) - 1);
    let mut add = |folder: &str, entries: &[(&str, &str)]| {
        files.extend(entries.iter().map(|(name, text)| (format!("{folder}/{name}"), (*text).to_owned())));
    };
    add("/sys/devices/system/cpu", &[("online", &all_cpus), ("possible", &all_cpus), ("present", &all_cpus)]);
    for cpu in 0..CPUS {
        let folder = format!("/sys/devices/system/cpu/cpu{cpu}");
        let number = cpu.to_string();
        let bit = format!("{:x}", 1 << cpu);
        add(
            &format!("{folder}/topology"),
            &[
                ("core_id", &number),
                ("physical_package_id", "0"),
                ("thread_siblings", &bit),
                ("thread_siblings_list", &number),
                ("core_siblings", &mask),
                ("core_siblings_list", &all_cpus),
            ],
        );
        add(
            &format!("{folder}/cache/index0"),
            &[
                ("level", "1"),
                ("type", "Data"),
                ("size", "32K"),
                ("coherency_line_size", "64"),
                ("shared_cpu_map", &bit),
            ],
        );
    }
    let memory = format!("Node 0 MemTotal: {} kB", MEMORY_BYTES >> 10);
    add("/sys/devices/system/node", &[("online", "0"), ("possible", "0")]);
    add("/sys/devices/system/node/node0", &[("cpulist", &all_cpus), ("cpumap", &mask), ("meminfo", &memory)]);
    add(
        "/sys/devices/system/clocksource/clocksource0",
        &[("current_clocksource", "tsc"), ("available_clocksource", "tsc")],
    );
    add(
        "/sys/kernel/mm/transparent_hugepage",
        &[
            ("enabled", "always madvise [never]"),
            ("defrag", "always defer defer+madvise madvise [never]"),
            ("hpage_pmd_size", "2097152"),
        ],
    );
    add(DISK, &[("dev", "254:16"), ("size", "268435456"), ("stat", "0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0")]);
    add(
        &format!("{DISK}/queue"),
        &[
            ("rotational", "0"),
            ("logical_block_size", "512"),
            ("physical_block_size", "512"),
            ("nr_requests", "256"),
            ("read_ahead_kb", "128"),
            ("write_cache", "write back"),
        ],
    );
    files
}

/// The files of a container's cgroup, in version 2.
pub fn cgroup_files(sandbox: &Sandbox) -> impl Iterator<Item = (&'static str, String)> {
    let limit = |limit: Option<u64>| limit.map_or("max".to_owned(), |limit| limit.to_string());
    let fixed = [
        ("cgroup.controllers", "cpuset cpu io memory pids"),
        ("cgroup.type", "domain"),
        (
            "cpu.stat",
            "usage_usec 0\nuser_usec 0\nsystem_usec 0\nnr_periods 0\nnr_throttled 0\nthrottled_usec 0",
        ),
        ("cpu.weight", "100"),
        ("cpuset.cpus", ""),
        ("cpuset.mems", ""),
        ("cpuset.mems.effective", "0"),
        ("memory.current", "10485760"),
        ("memory.events", "low 0\nhigh 0\nmax 0\noom 0\noom_kill 0"),
        ("memory.high", "max"),
        ("memory.low", "0"),
        ("memory.min", "0"),
        (
            "memory.stat",
            "anon 10485760\nfile 0\nkernel 0\nkernel_stack 0\nsock 0\nshmem 0\nfile_mapped 0\nfile_dirty 0\nfile_writeback 0\n\
             inactive_anon 0\nactive_anon 10485760\ninactive_file 0\nactive_file 0\nunevictable 0\nslab_reclaimable 0\nslab 0\n\
             pgfault 0\npgmajfault 0",
        ),
        ("memory.swap.current", "0"),
        ("pids.current", "1"),
        ("pids.max", "max"),
    ];
    fixed.into_iter().map(|(name, text)| (name, text.to_owned())).chain([
        ("cpu.max", limit(sandbox.cpu_limit.map(|thousandths| 100 * u64::from(thousandths))) + " 100000"),
        ("cpuset.cpus.effective", format!("0-{}", CPUS - 1)),
        ("memory.max", limit(sandbox.memory_limit)),
        ("memory.swap.max", limit(sandbox.memory_limit.and(Some(sandbox.swap_limit)))),
    ])
}
