//! Describes what the processes of a container see and may do, as the OCI runtime specification does.

use firedrill_containers::images::Image;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub struct Sandbox {
    pub image: Arc<Image>,
    pub host_name: String,
    /// A name or a number, optionally with a group after a colon. Names are those of the image. An empty text means root.
    pub user: String,
    /// Further groups, by name or number.
    pub groups: Vec<String>,
    /// An empty text means `/`. A missing folder is created.
    pub working_directory: String,
    /// The changes to Docker's default capabilities, by names such as `NET_ADMIN` or `ALL`.
    pub added_capabilities: Vec<String>,
    pub dropped_capabilities: Vec<String>,
    pub no_new_privileges: bool,
    pub has_read_only_root: bool,
    /// Process 1 is an init that passes signals on to the command and reaps orphans, as with `docker run --init`.
    pub has_init: bool,
    /// The containers of the machine share their process ids, and process 1 is a `pause` with this user and group. It excludes `has_init`.
    pub pause_owner: Option<(u32, u32)>,
    pub mounts: Vec<Mount>,
    /// The host's user who owns the project. If it is known, files in bind mounts keep any owner other than that user and root.
    pub project_owner: Option<u32>,
    /// The limits that the cgroup files show, in bytes and in thousandths of a CPU. That of CPU slows only a container that stays busy.
    pub memory_limit: Option<u64>,
    /// The bytes that it may hold beyond that limit.
    pub swap_limit: u64,
    pub cpu_limit: Option<u32>,
    /// The address at which it reaches Kubernetes' API server. Traffic with that server counts toward its CPU limit.
    pub api_server: Option<SocketAddr>,
    /// The names and values of kernel settings. Each must pass [`Sandbox::simulates_sysctl`].
    pub sysctls: Vec<(String, String)>,
    /// The paths below `/dev` that lead to the machine's watchdog.
    pub watchdogs: Vec<String>,
    /// Whether the host lets other users than root write to its watchdog.
    pub is_watchdog_writable: bool,
    /// It is set for a service of a host. All services of a machine share the image, the mounts and the sysctls of the first one.
    pub host: Option<Arc<HostSystem>>,
}

/// The setup that each boot of a host makes before its services start.
#[derive(Clone, Debug, Default)]
pub struct HostSystem {
    /// The name of its network interface.
    pub link: String,
    pub allows_nonlocal_binds: bool,
    /// The results of `tmpfiles.d` and of the rules of udev.
    pub at_boot: Vec<HostEntry>,
}

/// The owner and the mode that a path on a host gets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostEntry {
    pub path: String,
    /// A folder is created if it is missing.
    pub is_folder: bool,
    /// Names or numbers. An empty text means root, or the user's own group.
    pub user: String,
    pub group: String,
    pub mode: Option<u32>,
}

#[derive(Clone, Debug)]
pub struct Mount {
    pub source: Source,
    /// An absolute path in the container.
    pub target: String,
    pub is_read_only: bool,
    /// The part of a volume that is mounted. An empty text means all of it.
    pub sub_path: String,
    /// The bytes that a volume or a tmpfs can hold. Without a size, it has 128 GiB, of which half are free at first.
    pub size: Option<u64>,
}

#[derive(Clone, Debug)]
pub enum Source {
    /// All containers that name a volume share it. An empty one gets what the image has at the target, if `copies_image`.
    Volume { name: String, copies_image: bool },
    /// A copy of a file or folder of the host, which all containers that name it share. A missing path is an empty folder.
    Bind(PathBuf),
    /// A folder in memory, which is empty at each start.
    Tmpfs { mode: u32, user: u32, group: u32 },
    /// A file with this content, as for a config or a secret.
    File { content: Vec<u8>, mode: u32, user: u32, group: u32 },
}

/// A process of a node.
#[derive(Clone, Debug)]
pub struct Running {
    /// The path of its executable. For a script, that is the interpreter.
    pub program: String,
    /// The arguments and the environment are those of its last `exec`, even if it has set a title since.
    pub arguments: Vec<String>,
    pub environment: BTreeMap<String, String>,
    pub working_directory: String,
    /// The addresses of the listening TCP sockets among its descriptors.
    pub listens: Vec<SocketAddr>,
}

impl Sandbox {
    /// The sandbox of a slot in which no pod has run yet.
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    pub(crate) fn empty() -> Sandbox {
        let root = firedrill_containers::images::Entry::new(
            firedrill_containers::images::Kind::Directory(Arc::default()),
            0o755,
        );
        Sandbox::new(Image::new(String::new(), Default::default(), root).into(), String::new())
    }

    /// Whether a kernel setting, such as `net.core.somaxconn`, can have this value.
    pub fn simulates_sysctl(name: &str, value: &str) -> bool {
        crate::sysctls::is_simulated(&crate::sysctls::path_of(name), value)
    }

    /// A sandbox with the image's user and working directory, and without mounts.
    pub fn new(image: Arc<Image>, host_name: String) -> Sandbox {
        Sandbox {
            host_name,
            user: image.config.user.clone(),
            groups: Vec::new(),
            working_directory: image.config.working_directory.clone(),
            added_capabilities: Vec::new(),
            dropped_capabilities: Vec::new(),
            no_new_privileges: false,
            has_read_only_root: false,
            has_init: false,
            pause_owner: None,
            mounts: Vec::new(),
            project_owner: None,
            memory_limit: None,
            swap_limit: 0,
            cpu_limit: None,
            api_server: None,
            sysctls: Vec::new(),
            watchdogs: Vec::new(),
            is_watchdog_writable: false,
            host: None,
            image,
        }
    }
}

impl Mount {
    pub fn new(source: Source, target: impl Into<String>) -> Mount {
        Mount { source, target: target.into(), is_read_only: false, sub_path: String::new(), size: None }
    }
}
