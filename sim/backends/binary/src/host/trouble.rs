//! Names the true cause when the host refuses something, and its cure.
//!
//! A trouble is reported where it arises, because many layers above would take the error for that of the user's service. The command
//! line listens, stops all runs, and ends with the trouble.

use super::facts::{self, cgroup_limit, has, limit, setting};
use rustix::io::Errno;
use rustix::process::{Resource, getrlimit};
use std::cell::RefCell;
use std::io;
use std::path::Path;
use std::sync::OnceLock;

static LISTENER: OnceLock<fn(&Trouble)> = OnceLock::new();

thread_local! {
    /// The troubles of the present call of [`tolerating`], if there is one.
    static TOLERATED: RefCell<Option<Vec<Trouble>>> = const { RefCell::new(None) };
}

/// The manual has the same line, which a system test runs.
const IN_CONTAINER: &str = r#"docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:$PWD" --workdir "$PWD" firedrill test --images images.tar"#;
const ALLOW_CALLS: &str =
    "allow it in that filter; with Docker, use its default profile or `--security-opt seccomp=unconfined`";

#[derive(Clone, Debug, thiserror::Error)]
#[error("{cause}\n  help: {cure}")]
pub struct Trouble {
    pub cause: String,
    pub cure: String,
}

/// Has `listener` called for each trouble that a run cannot get past.
pub fn listen(listener: fn(&Trouble)) {
    let _ = LISTENER.set(listener);
}

/// Does work whose troubles are only returned, because the caller has another way or reports them itself.
pub fn tolerating<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let before = TOLERATED.replace(Some(Vec::new()));
    let result = work();
    TOLERATED
        .replace(before)
        .into_iter()
        .flatten()
        .next()
        .map_or(result, |first| Err(io::Error::other(first)))
}

/// Reports the error of a real file if it is the host's fault, and passes any other error on.
pub fn in_file(path: &Path) -> impl Fn(io::Error) -> io::Error {
    |error| Trouble::of_file(path, &error).map_or(error, Trouble::report)
}

/// Describes the folder of a real file, and the way to choose another one.
fn folder_of(path: &Path) -> (String, &'static str) {
    let temporary = std::env::temp_dir();
    let cache = firedrill_containers::images::Cache::of_user();
    let is_of_run =
        |rest: &Path| rest.iter().next().is_none_or(|it| it.to_string_lossy().starts_with("firedrill-"));
    match cache.ok().filter(|cache| path.starts_with(cache.folder())) {
        Some(cache) => {
            (format!("the cache of images {}", cache.folder().display()), "set FIREDRILL_CACHE to")
        }
        None if path.strip_prefix(&temporary).is_ok_and(is_of_run) => {
            (format!("the temporary folder {}", temporary.display()), "set TMPDIR to")
        }
        None => (format!("the folder of {}", path.display()), "move the file to"),
    }
}

/// Lists those of some limits that are set, in brackets.
fn limits<const N: usize>(all: [(&str, Option<u64>); N]) -> String {
    let set =
        Vec::from_iter(all.into_iter().filter_map(|(name, value)| Some(format!("{name} is {}", value?))));
    if set.is_empty() { String::new() } else { format!(" ({})", set.join(", ")) }
}

impl Trouble {
    pub fn new(cause: impl Into<String>, cure: impl Into<String>) -> Trouble {
        Trouble { cause: cause.into(), cure: cure.into() }
    }

    /// Tells the listener, and returns the trouble as an error.
    pub fn report(self) -> io::Error {
        TOLERATED.with_borrow_mut(|tolerated| match tolerated {
            Some(all) => all.push(self.clone()),
            None => _ = LISTENER.get().inspect(|listener| listener(&self)),
        });
        io::Error::other(self)
    }

    pub fn killed() -> Trouble {
        let limits = limits([("the cgroup's limit in MiB", facts::memory_limit().map(|bytes| bytes >> 20))]);
        Trouble::new(
            format!("the host has killed a simulated process, probably for lack of memory{limits}"),
            "give Firedrill more memory, or lower `--jobs`",
        )
    }

    pub fn killed_by_filter() -> Trouble {
        Trouble::new(
            "a seccomp filter of the host kills processes for a call that the simulation needs",
            ALLOW_CALLS,
        )
    }

    pub fn too_few_processes() -> Trouble {
        let limits = limits([
            ("`ulimit -u`", limit("processes")),
            ("the cgroup's `pids.max`", cgroup_limit("pids.max")),
        ]);
        Trouble::new(
            format!("the host allows too few processes and threads{limits}"),
            "raise that limit to some thousands (`--pids-limit` in Docker), or lower `--jobs`",
        )
    }

    pub(super) fn too_few_files() -> Trouble {
        let limits = limits([("`ulimit -n`", getrlimit(Resource::Nofile).current)]);
        Trouble::new(
            format!("the host allows too few open files{limits}"),
            "raise `ulimit -Hn`, or lower `--jobs`",
        )
    }

    pub(super) fn too_small_files() -> Trouble {
        let limits = limits([("`ulimit -f` in bytes", limit("file size"))]);
        Trouble::new(format!("the host limits the size of files{limits}"), "run `ulimit -f unlimited`")
    }

    pub(super) fn too_few_addresses() -> Trouble {
        let number = |name: &str| setting(&format!("/proc/sys/vm/{name}"))?.parse::<u64>().ok();
        let limits = limits([
            ("`ulimit -v`", limit("address space").map(|bytes| bytes >> 10)),
            ("`ulimit -d`", limit("data size").map(|bytes| bytes >> 10)),
            ("`vm.overcommit_memory`", number("overcommit_memory").filter(|mode| *mode == 2)),
            ("`vm.max_map_count`", number("max_map_count")),
        ]);
        Trouble::new(
            format!("the host limits the memory that a program may reserve{limits}"),
            "lift that limit. To limit the memory that is really used, take a cgroup, as `docker run --memory` does",
        )
    }

    pub(super) fn noexec(path: &Path) -> Trouble {
        let (folder, choose) = folder_of(path);
        Trouble::new(
            format!("{folder} is mounted with `noexec`, so no program can be loaded from it"),
            format!("{choose} a folder on another mount"),
        )
    }

    fn vanished(path: &Path) -> Trouble {
        Trouble::new(
            format!("{} has lost a file during the run", folder_of(path).0),
            "keep other programs from cleaning it meanwhile",
        )
    }

    /// No file can be made in a folder.
    pub fn of_unusable(folder: &Path, error: &io::Error) -> Trouble {
        let what = match error.kind() {
            io::ErrorKind::NotFound => "does not exist".to_owned(),
            kind => format!("cannot be used: {kind}"),
        };
        match Trouble::of_file(folder, error) {
            Some(trouble) if folder.exists() => trouble,
            _ => Trouble::of_folder(folder, &what),
        }
    }

    /// `what` is the predicate of a sentence about the folder.
    pub fn of_folder(path: &Path, what: &str) -> Trouble {
        let (folder, choose) = folder_of(path);
        Trouble::new(
            format!("{folder} {what}"),
            format!("{choose} a folder that you can write to and that has room"),
        )
    }

    pub fn of_file(path: &Path, error: &io::Error) -> Option<Trouble> {
        Some(match Errno::from_io_error(error)? {
            Errno::NOSPC | Errno::DQUOT => Trouble::of_folder(path, "is full"),
            Errno::ROFS | Errno::IO => Trouble::of_folder(path, &format!("cannot be used: {error}")),
            Errno::NOENT
                if firedrill_containers::images::Cache::of_user()
                    .is_ok_and(|it| path.starts_with(it.folder())) =>
            {
                Trouble::vanished(path)
            }
            _ => return Trouble::of_limit(error),
        })
    }

    pub fn other_platform() -> Trouble {
        let cure = format!("use Firedrill's container image (`firedrill manual install`): {IN_CONTAINER}");
        Trouble::new("real programs need Linux on x86-64 or 64-bit Arm", cure)
    }

    pub fn of_limit(error: &io::Error) -> Option<Trouble> {
        Some(match Errno::from_io_error(error)? {
            Errno::MFILE | Errno::NFILE => Trouble::too_few_files(),
            Errno::FBIG => Trouble::too_small_files(),
            Errno::AGAIN => Trouble::too_few_processes(),
            Errno::NOMEM => Trouble::too_few_addresses(),
            _ => return None,
        })
    }

    /// The host has refused a call that is valid, perhaps for the file at `path`.
    pub fn of_call(call: &str, error: &io::Error, path: Option<&Path>) -> Trouble {
        let is_noexec = |path: &Path| facts::mount_of(path).is_some_and(|it| it.is_noexec);
        if facts::is_gvisor() {
            let cause = format!("this is a sandbox of gVisor, which lacks parts of `{call}`");
            Trouble::new(cause, "use a container of runc or crun, or a virtual machine")
        } else if let Some(limit) = Trouble::of_limit(error) {
            limit
        } else if let Some(path) = path
            && call == "mmap"
            && is_noexec(path)
        {
            Trouble::noexec(path)
        } else if let Some(path) = path
            && error.kind() == io::ErrorKind::NotFound
        {
            Trouble::vanished(path)
        } else if has("Seccomp:") {
            Trouble::new(
                format!("the host refuses `{call}`, probably by its seccomp filter: {error}"),
                ALLOW_CALLS,
            )
        } else {
            let cure =
                "look for a `noexec` mount, and for a denial of SELinux or AppArmor in the kernel's log";
            Trouble::new(format!("the host refuses `{call}`: {error}"), cure)
        }
    }

    /// A child process could not be started under ptrace.
    pub fn of_tracing(error: &io::Error) -> Trouble {
        let scope = setting("/proc/sys/kernel/yama/ptrace_scope").filter(|it| it.as_str() >= "2");
        match (error.kind(), scope) {
            (io::ErrorKind::NotFound, _) => {
                Trouble::new("/proc is not mounted", "run `mount -t proc proc /proc`")
            }
            (io::ErrorKind::PermissionDenied, _) if has("TracerPid:") => Trouble::new(
                "a debugger or strace has taken ptrace for Firedrill's processes",
                "run Firedrill without it",
            ),
            (io::ErrorKind::PermissionDenied, Some(scope)) => Trouble::new(
                format!("the host forbids ptrace, because `kernel.yama.ptrace_scope` is {scope}"),
                "set it to 1 with `sysctl`. The value 3 can only be changed by a reboot",
            ),
            (io::ErrorKind::Unsupported, _) if !has("Seccomp:") => Trouble::new(
                "the host lacks ptrace, as an emulated x86-64 container on Arm does",
                "use the Firedrill for this machine's own architecture, in a container without `--platform`",
            ),
            _ => Trouble::of_call("ptrace", error, None),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn another_platform_gets_the_command_that_the_manual_has() {
        let page =
            std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/manual/install.md"));
        let page = page.unwrap();
        let line = page.lines().find(|it| it.starts_with("docker run ")).unwrap();
        assert!(super::Trouble::other_platform().cure.ends_with(line));
    }
}
