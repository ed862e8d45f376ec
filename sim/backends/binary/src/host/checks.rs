//! Checks whether real programs can run on this host, and whether they give the same runs as on others.

use super::Trouble;
use super::facts::{self, cgroup_limit, limit};
use crate::Error;
use std::path::Path;

/// Even one Redis needs about this much room, and PostgreSQL with two replicas the second figure.
const BYTES: [u64; 2] = [16 << 20, 1 << 30];
/// The thresholds for processes and for open files.
const COUNTS: [u64; 2] = [64, 1_024];

pub struct Check {
    pub subject: &'static str,
    pub findings: Vec<Finding>,
}

pub struct Finding {
    pub trouble: Trouble,
    /// Otherwise only some deployments will meet it.
    pub is_obstacle: bool,
}

fn obstacle(trouble: Trouble) -> Finding {
    Finding { trouble, is_obstacle: true }
}

fn warning(trouble: Trouble) -> Finding {
    Finding { trouble, is_obstacle: false }
}

fn below(value: Option<u64>, [least, ample]: [u64; 2], trouble: impl FnOnce() -> Trouble) -> Option<Finding> {
    value.filter(|it| *it < ample).map(|it| Finding { trouble: trouble(), is_obstacle: it < least })
}

pub fn examine() -> Vec<Check> {
    let check = |subject, findings| Check { subject, findings };
    let tracing = match crate::check_host() {
        Ok(()) => None,
        Err(Error::Host(error)) => {
            Some(error.downcast().unwrap_or_else(|it| Trouble::of_call("ptrace", &it, None)))
        }
        Err(_) => return vec![check("the platform", vec![obstacle(Trouble::other_platform())])],
    };
    let cache = match firedrill_containers::images::Cache::of_user() {
        Ok(cache) => folder(cache.folder(), true),
        Err(_) => vec![obstacle(Trouble::new("there is no home folder", "set FIREDRILL_CACHE to a folder"))],
    };
    let mut all = vec![
        check("ptrace and seccomp filters", Vec::from_iter(tracing.map(obstacle))),
        check("the temporary folder", folder(&std::env::temp_dir(), false)),
    ];
    let can_run = all.iter().flat_map(|it| &it.findings).all(|it| !it.is_obstacle);
    // A run raises the limit on open files, so it comes before the look at the limits.
    let run = can_run.then(|| check("a built-in program against its stored digest", probe()));
    all.extend([check("the cache of images", cache), check("the limits", limits())].into_iter().chain(run));
    all
}

/// Every container loads programs from the cache, but only some write their own. A cache that cannot be written still has its images.
fn folder(path: &Path, is_cache: bool) -> Vec<Finding> {
    let existing = path.ancestors().find(|it| !is_cache || it.exists()).unwrap_or(path);
    let is_noexec = facts::mount_of(path).is_some_and(|it| it.is_noexec);
    let noexec = is_noexec.then(|| Finding { trouble: Trouble::noexec(path), is_obstacle: is_cache });
    let room = match tempfile::tempfile_in(existing).and_then(|_| Ok(rustix::fs::statvfs(existing)?)) {
        Ok(it) => {
            let free = it.f_bavail * it.f_frsize;
            // A file system without a limit has no blocks at all.
            let known = (it.f_blocks > 0).then_some(free);
            below(known, BYTES, || {
                Trouble::of_folder(path, &format!("has only {} MiB of free space", free >> 20))
            })
        }
        Err(error) => Some(obstacle(Trouble::of_unusable(path, &error))),
    };
    let has_images = || {
        firedrill_containers::images::Cache::of_user()
            .and_then(|it| it.images())
            .is_ok_and(|all| !all.is_empty())
    };
    noexec
        .into_iter()
        .chain(room.map(|it| if is_cache && has_images() { warning(it.trouble) } else { it }))
        .collect()
}

fn limits() -> Vec<Finding> {
    // Linux does not apply `ulimit -u` to root.
    let of_user = if rustix::process::getuid().is_root() { None } else { limit("processes") };
    let reserves = limit("address space").or(limit("data size")).is_some()
        || facts::setting("/proc/sys/vm/overcommit_memory").is_some_and(|mode| mode == "2");
    let little_memory =
        || Trouble::new("the cgroup has less than 1 GiB of memory", "raise its limit, or use `--jobs 1`");
    let all = [
        below(of_user.into_iter().chain(cgroup_limit("pids.max")).min(), COUNTS, Trouble::too_few_processes),
        below(limit("open files"), COUNTS, Trouble::too_few_files),
        below(limit("file size"), BYTES, Trouble::too_small_files),
        below(facts::memory_limit(), BYTES, little_memory),
        reserves.then(|| warning(Trouble::too_few_addresses())),
    ];
    all.into_iter().flatten().collect()
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
fn probe() -> Vec<Finding> {
    use crate::guest::arch::PROBE_DIGEST as DIGEST;
    const FIX: &str = "report this with the kernel and the CPU, and use another machine meanwhile";
    let run = match super::tolerating(crate::world::digest_of_probe) {
        Ok(digest) if digest == DIGEST => None,
        Ok(digest) => Some(Trouble::new(
            format!("its digest is {digest} instead of {DIGEST}, so seeds give different runs here"),
            FIX,
        )),
        Err(error) => {
            Some(error.downcast().unwrap_or_else(|it| Trouble::new(format!("it cannot run: {it}"), FIX)))
        }
    };
    let missing = crate::guest::Cpu::missing().join(", ");
    let cpu = (!missing.is_empty()).then(|| {
        let cure = "replay its runs on a similar CPU. A virtual machine may only need the CPU model `host`";
        warning(Trouble::new(
            format!("the CPU lacks {missing}, so a seed can give a different run than on other machines"),
            cure,
        ))
    });
    run.map(obstacle).into_iter().chain(cpu).collect()
}

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
fn probe() -> Vec<Finding> {
    unreachable!("the platform is checked first")
}
