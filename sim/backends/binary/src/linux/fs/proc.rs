//! `/proc`, as far as servers and their runtimes read it. Every figure in it is virtual or fixed.

use super::{Target, proc_status};
use crate::linux::credentials::Owner;
use crate::linux::processes::Process;
use crate::linux::{FileId, KERNEL_RELEASE, Linux, ProcessId, SECOND};
use firedrill_contract::terms::CompactSort;
use rustix::io::Errno;

pub enum ProcEntry {
    /// [`Linux::proc_text`] has its content.
    File,
    /// [`Linux::proc_names`] lists it.
    Directory,
    Link(Vec<u8>),
    Descriptor(FileId),
}

const MOUNTS: &str = "/dev/vda / ext4 rw 0 0\nproc /proc proc rw 0 0\ntmpfs /run tmpfs rw 0 0\ntmpfs /dev/shm tmpfs rw 0 0\n\
    /dev/vdb /data ext4 rw 0 0\n";
const MOUNT_INFO: &str = "1 1 254:0 / / rw - ext4 /dev/vda rw\n2 1 0:22 / /proc rw - proc proc rw\n\
    3 1 0:24 / /run rw - tmpfs tmpfs rw\n4 1 0:24 /shm /dev/shm rw - tmpfs tmpfs rw\n5 1 254:16 / /data rw - ext4 /dev/vdb rw\n";
const CGROUPS_HEADING: &str = "#subsys_name\thierarchy\tnum_cgroups\tenabled\n";
const FIXED: &[(&str, &str)] = &[
    ("/cgroups", CGROUPS_HEADING),
    ("/cmdline", "root=/dev/vda\n"),
    ("/diskstats", " 254 16 vdb 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n"),
    ("/filesystems", "\text4\nnodev\tproc\nnodev\ttmpfs\n"),
    ("/loadavg", "0.00 0.00 0.00 1/1 1\n"),
    ("/partitions", "major minor  #blocks  name\n\n 254       16  134217728 vdb\n"),
    ("/swaps", "Filename\tType\tSize\tUsed\tPriority\n"),
    ("/sys/fs/file-nr", "1024\t0\t1048576\n"),
    ("/sys/fs/pipe-max-size", "1048576\n"),
    ("/sys/kernel/cap_last_cap", "40\n"),
    ("/sys/kernel/ngroups_max", "65536\n"),
    ("/sys/kernel/ostype", "Linux\n"),
    ("/sys/kernel/random/entropy_avail", "256\n"),
    ("/sys/kernel/random/poolsize", "256\n"),
    ("/vmstat", "pgpgin 0\npgpgout 0\npswpin 0\npswpout 0\npgfault 0\npgmajfault 0\noom_kill 0\n"),
];
/// The names and units of the resources, in the order of their numbers.
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];
const COMPUTED: [&str; 10] = [
    "/cpuinfo",
    "/meminfo",
    "/mounts",
    "/stat",
    "/sys/kernel/hostname",
    "/sys/kernel/osrelease",
    "/sys/kernel/random/boot_id",
    "/sys/kernel/random/uuid",
    "/uptime",
    "/version",
];
const PROCESS_FILES: &[&str] = &[
    "cgroup",
    "cmdline",
    "comm",
    "coredump_filter",
    "cpuset",
    "io",
    "limits",
    "maps",
    "mountinfo",
    "mounts",
    "oom_adj",
    "oom_score",
    "oom_score_adj",
    "schedstat",
    // Redis and Valkey do not start without this file on Arm. Elsewhere it would only change the runs of stored seeds.
    #[cfg(target_arch = "aarch64")]
    "smaps",
    "smaps_rollup",
    "stat",
    "statm",
    "status",
];
/// The size that every process appears to have, in pages. Its real size differs between runs.
pub(super) const PAGES: u64 = 2_560;
/// The end of a process's `stat`.
const UNUSED_FIELDS: &str = " 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0";

/// The files that belong to no process.
fn files() -> impl Iterator<Item = &'static str> {
    FIXED
        .iter()
        .chain(crate::sysctls::SETTINGS)
        .map(|(name, _)| *name)
        .chain(COMPUTED)
        .chain(super::proc_net::FILES)
}

fn uuid(random: &[u8]) -> String {
    let hex = hex::encode(random);
    format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}

fn limits_of(process: &Process) -> String {
    let line = |name: &str, soft: &str, hard: &str, unit: &str| {
        format!("{name:<25} {soft:<20} {hard:<20} {unit:<10}\n")
    };
    let text = |limit: u64| if limit == u64::MAX { "unlimited".to_owned() } else { limit.to_string() };
    let rows = LIMITS.iter().zip(process.limits);
    let rows =
        rows.map(|((name, unit), (soft, hard))| line(&format!("Max {name}"), &text(soft), &text(hard), unit));
    [line("Limit", "Soft Limit", "Hard Limit", "Units")].into_iter().chain(rows).collect()
}

fn terminated(strings: &[Vec<u8>]) -> Vec<u8> {
    strings.iter().flat_map(|it| it.iter().chain(&[0])).copied().collect()
}

fn names_below(path: &str) -> impl Iterator<Item = &'static str> {
    files().filter_map(move |file| file.strip_prefix(path)?.strip_prefix('/')?.split('/').next())
}

impl Linux {
    /// The process that a path below `/proc` is about, and the rest of the path. A thread shows its process.
    pub(in crate::linux) fn proc_subject<'a>(
        &self,
        reader: ProcessId,
        path: &'a str,
    ) -> Option<(ProcessId, &'a str)> {
        let path = path.strip_prefix('/')?;
        let (number, rest) = path.split_once('/').unwrap_or((path, ""));
        let process = self.process_numbered(self.processes[reader].node, number.parse().ok()?)?;
        let Some(task) = rest.strip_prefix("task/") else { return Some((process, rest)) };
        Some((process, task.split_once('/').unwrap_or_default().1))
    }

    pub fn proc_owner(&self, reader: ProcessId, path: &str) -> Owner {
        match self.proc_subject(reader, path) {
            Some((process, _)) => self.processes[process].credentials.effective_owner(),
            None => self.outsider(self.processes[reader].node).owner,
        }
    }

    /// Fails for the descriptors, links and environment of a process that the reader may not inspect.
    pub fn check_inspection(&self, reader: ProcessId, target: &Target) -> Result<(), Errno> {
        if let Target::Proc(path) = target
            && let Some(credentials) = self.confined(reader)
            && let Some((process, rest)) = self.proc_subject(reader, path)
            && process != reader
            && (rest.starts_with("fd/")
                || rest.starts_with("fdinfo/")
                || ["cwd", "environ", "exe", "maps", "root", "smaps", "smaps_rollup"].contains(&rest))
            && !credentials.may_inspect(&self.processes[process].credentials)
        {
            return Err(Errno::ACCESS);
        }
        Ok(())
    }

    pub fn proc_entry(&self, reader: ProcessId, path: &str) -> Option<ProcEntry> {
        if path.is_empty() {
            return Some(ProcEntry::Directory);
        }
        if let Some((process, rest)) = self.proc_subject(reader, path) {
            return self.process_entry(process, rest);
        }
        if path == "/self" || path == "/thread-self" {
            return Some(ProcEntry::Link(self.processes[reader].pid.to_string().into()));
        }
        if files().any(|file| file == path) {
            return Some(ProcEntry::File);
        }
        names_below(path).next().map(|_| ProcEntry::Directory)
    }

    /// The entries of a directory. Paths are resolved without this list, because servers open files here many times a second.
    pub fn proc_names(&self, reader: ProcessId, path: &str) -> Vec<String> {
        if let Some((id, rest)) = self.proc_subject(reader, path) {
            let process = &self.processes[id];
            let container_links: &[&str] =
                if self.is_container(process.node) { &["environ", "root"] } else { &[] };
            return match rest {
                "" => PROCESS_FILES
                    .iter()
                    .chain(&["cwd", "exe", "fd", "fdinfo", "net", "task"])
                    .chain(container_links)
                    .map(|name| (*name).to_owned())
                    .collect(),
                "net" => names_below("/net").map(str::to_owned).collect(),
                "fd" | "fdinfo" => process.descriptors.open().map(|(number, _)| number.to_string()).collect(),
                "task" => process.threads.iter().map(|id| self.threads[*id].tid.to_string()).collect(),
                _ => Vec::new(),
            };
        }
        let mut names: Vec<String> = names_below(path).map(str::to_owned).collect();
        if path.is_empty() {
            let pids = self.processes_seen_by(self.processes[reader].node).map(|id| self.processes[id].pid);
            names.extend(pids.map(|pid| pid.to_string()).chain(["self".to_owned()]));
        }
        names.compact_sort();
        names.dedup();
        names
    }

    fn process_entry(&self, id: ProcessId, path: &str) -> Option<ProcEntry> {
        let process = &self.processes[id];
        if let Some(link) = self.is_pause(id).then(|| Linux::link_of_pause(path)).flatten() {
            return Some(link);
        }
        Some(match path {
            "" | "fd" | "fdinfo" | "net" | "task" => ProcEntry::Directory,
            "children" => ProcEntry::File,
            "exe" => ProcEntry::Link(process.executable.clone()),
            "cwd" => ProcEntry::Link(self.path_for(id, process.directory, None)),
            "root" if self.is_container(process.node) => ProcEntry::Link(b"/".into()),
            "environ" if self.is_container(process.node) => ProcEntry::File,
            _ if PROCESS_FILES.contains(&path) => ProcEntry::File,
            _ if path.starts_with("net/") => {
                names_below("/net").find(|name| *name == &path["net/".len()..]).and(Some(ProcEntry::File))?
            }
            _ if path.starts_with("fdinfo/") => {
                self.descriptor_text(id, &path["fdinfo/".len()..]).and(Some(ProcEntry::File))?
            }
            _ => {
                ProcEntry::Descriptor(process.descriptors.get(path.strip_prefix("fd/")?.parse().ok()?)?.file)
            }
        })
    }

    pub fn proc_text(&mut self, reader: ProcessId, path: &str) -> Vec<u8> {
        if let Some((process, rest)) = self.proc_subject(reader, path) {
            return self.process_text(process, rest);
        }
        let node = self.processes[reader].node;
        if let Some(value) = self.setting(node, path) {
            return format!("{value}\n").into_bytes();
        }
        let uptime = self.monotonic(node) / SECOND;
        let text = match path {
            "/cgroups" if self.is_container(node) => {
                let lines = ["cpuset", "cpu", "cpuacct", "blkio", "memory", "pids"]
                    .map(|name| format!("{name}\t0\t1\t1\n"));
                CGROUPS_HEADING.to_owned() + &lines.concat()
            }
            "/cpuinfo" => self.cpu.info(),
            "/mounts" => return self.process_text(reader, "mounts"),
            "/meminfo" => proc_status::memory_text(),
            "/stat" => self.statistics_text(node),
            "/sys/kernel/hostname" => format!("{}\n", self.host_name(node)),
            "/sys/kernel/osrelease" => format!("{KERNEL_RELEASE}\n"),
            "/sys/kernel/random/boot_id" => uuid(&self.machine_of(node).boot_id),
            "/sys/kernel/random/uuid" => uuid(&self.random_bytes(node, 16)),
            "/uptime" => format!("{uptime}.{:02} 0.00\n", self.monotonic(node) % SECOND / (SECOND / 100)),
            "/version" => format!("Linux version {KERNEL_RELEASE} (firedrill) #1\n"),
            _ if super::proc_net::FILES.contains(&path) => self.network_text(node, path),
            _ => FIXED
                .iter()
                .find(|(name, _)| *name == path)
                .map(|(_, text)| (*text).to_owned())
                .unwrap_or_default(),
        };
        text.into_bytes()
    }

    pub(in crate::linux) fn process_text(&self, id: ProcessId, file: &str) -> Vec<u8> {
        let process = &self.processes[id];
        let pid = process.pid;
        let parent = self.parent_pid(id);
        let threads = process.threads.len();
        let name = String::from_utf8_lossy(&process.name);
        let (state, _) = proc_status::state_of(process);
        let text = match file {
            "cgroup" => "0::/\n".to_owned(),
            "cmdline" => return self.command_line(id),
            "comm" => format!("{name}\n"),
            "coredump_filter" => format!("{:08x}\n", process.coredump_filter),
            "environ" => return terminated(&process.started_with.environment),
            "io" => "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n".to_owned(),
            "limits" => limits_of(process),
            "maps" | "smaps" => self.memories.get(process.memory).map(|it| it.listing(file == "smaps")).unwrap_or_default(),
            "mountinfo" | "mounts" if self.is_container(process.node) => {
                self.nodes[process.node].mounts.table(&self.stores[process.node].tree, file == "mountinfo")
            }
            "mountinfo" => MOUNT_INFO.to_owned(),
            "mounts" => MOUNTS.to_owned(),
            "stat" => format!(
                "{pid} ({name}) {state} {parent} {} {} 0 -1 0 0 0 0 0 0 0 0 0 20 0 {threads} 0 {} {} {PAGES} 0 0 0 {}{UNUSED_FIELDS}\n",
                process.group,
                process.session,
                process.started / (SECOND / 100),
                PAGES * 4_096,
                process.arguments.0,
            ),
            "statm" => format!("{PAGES} {PAGES} 0 0 0 0 0\n"),
            "status" => self.status_text(id),
            "smaps_rollup" => proc_status::rollup_text(),
            "children" => self.children_of(id).iter().map(|it| format!("{} ", self.processes[*it].pid)).collect(),
            "cpuset" => "/\n".to_owned(),
            "schedstat" => "0 0 0\n".to_owned(),
            _ if file.starts_with("net/") => self.network_text(process.node, &format!("/{file}")),
            _ => match file.strip_prefix("fdinfo/") {
                Some(name) => self.descriptor_text(id, name).unwrap_or_default(),
                None => "0\n".to_owned(),
            },
        };
        text.into_bytes()
    }

    /// The arguments as they are in the process's memory, where it may have replaced them by a title.
    fn command_line(&self, id: ProcessId) -> Vec<u8> {
        if self.is_built_in_init(id) || self.is_pause(id) {
            return terminated(&self.processes[id].started_with.arguments);
        }
        let (address, length) = self.processes[id].arguments;
        let Some(memory) = self.memory_of(id) else { return Vec::new() };
        match memory.read(address, length) {
            Ok(bytes) if bytes.last() == Some(&0) => bytes,
            _ => memory.read_string(address, 4_096).unwrap_or_default(),
        }
    }
}
