//! Reads the properties and limits of the host from `/proc` and `/sys`. Other systems than Linux have none of them.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;

pub(super) fn setting(path: &str) -> Option<String> {
    Some(std::fs::read_to_string(path).ok()?.trim().to_owned())
}

/// The first word behind a label at the start of a line.
fn word_after(path: &str, label: &str) -> Option<String> {
    let text = setting(path)?;
    Some(text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.to_owned())
}

/// Whether a field of this thread's status, such as `Seccomp:`, is not zero.
pub(super) fn has(field: &str) -> bool {
    word_after("/proc/thread-self/status", field).is_some_and(|value| value != "0")
}

/// A soft limit by its name in `/proc/self/limits`, unless it is unlimited.
pub(super) fn limit(name: &str) -> Option<u64> {
    word_after("/proc/self/limits", &format!("Max {name}"))?.parse().ok()
}

/// The lowest limit in a file of this process's cgroup or of one above it.
pub(super) fn cgroup_limit(file: &str) -> Option<u64> {
    let text = setting("/proc/self/cgroup")?;
    let groups = text.lines().filter_map(|line| line.split_once(':')?.1.split_once(':'));
    let files = groups.flat_map(|(controller, path)| {
        Path::new(path)
            .ancestors()
            .map(move |it| format!("/sys/fs/cgroup/{controller}{}/{file}", it.display()))
    });
    // Version 1 of cgroups has a huge number for no limit.
    files.filter_map(|path| setting(&path)?.parse().ok()).min().filter(|limit| *limit < 1 << 60)
}

pub(super) fn memory_limit() -> Option<u64> {
    cgroup_limit("memory.max").or_else(|| cgroup_limit("memory.limit_in_bytes"))
}

/// gVisor names a fixed date as that of its kernel's build.
pub(super) fn is_gvisor() -> bool {
    setting("/proc/version")
        .is_some_and(|it| it.contains("Sun Jan 10 15:06:54 PST 2016") || it.contains("gvisor"))
}

pub(super) struct Mount {
    pub(super) kind: String,
    pub(super) is_noexec: bool,
}

/// The mount on which a path is, or would be created.
pub(super) fn mount_of(path: &Path) -> Option<Mount> {
    let real = path.ancestors().find_map(|it| it.canonicalize().ok())?;
    let mounts = setting("/proc/self/mounts")?;
    let lines = mounts.lines().map(|line| Vec::from_iter(line.split(' '))).filter(|it| it.len() > 3);
    let own =
        lines.filter(|it| real.starts_with(it[1].replace("\\040", " "))).max_by_key(|it| it[1].len())?;
    Some(Mount { kind: own[2].to_owned(), is_noexec: own[3].split(',').any(|option| option == "noexec") })
}

pub fn kernel() -> &'static str {
    static RELEASE: LazyLock<String> = LazyLock::new(|| {
        setting("/proc/sys/kernel/osrelease")
            .map_or(std::env::consts::OS.to_owned(), |it| format!("Linux {it}"))
    });
    &RELEASE
}

const ARCHITECTURE: &str = "the architecture";

/// The architecture in the [`surroundings`] of a run. Releases that did not store it ran only on x86-64.
pub fn architecture_in(surroundings: &BTreeMap<String, String>) -> &str {
    surroundings.get(ARCHITECTURE).map_or("x86_64", String::as_str)
}

/// The architecture and further properties, by their names. No run should depend on the latter, but they are the first suspects if one differs.
pub fn surroundings() -> &'static BTreeMap<String, String> {
    static ALL: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
        let cache = firedrill_containers::images::Cache::of_user().ok().and_then(|it| mount_of(it.folder()));
        let all = [
            (ARCHITECTURE, Some(std::env::consts::ARCH.to_owned())),
            ("the seccomp filter", Some(if has("Seccomp:") { "on" } else { "off" }.to_owned())),
            ("the file system of the temporary folder", mount_of(&std::env::temp_dir()).map(|it| it.kind)),
            (
                "the user, who may be unable to read a file,",
                Some(rustix::process::geteuid().as_raw().to_string()),
            ),
            ("the file system of the cache", cache.map(|it| it.kind)),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    });
    &ALL
}
