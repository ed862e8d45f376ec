//! A Compose project as plain data, after variables, override files, `include`, `extends` and profiles have been applied.
//!
//! `None` means that the files do not say, so the image's value or Docker's default applies. Paths of this machine work from
//! the working directory.

use firedrill_files::input::secrets::Passwords;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;

/// The arguments and variables of `docker compose`.
#[derive(Clone, Default)]
pub struct Request {
    /// The files of `-f`. A single file with a default name also brings in the override file beside it.
    pub files: Vec<PathBuf>,
    /// The files of `--env-file`. Without any, `.env` beside the first file is read.
    pub env_files: Vec<PathBuf>,
    /// The active profiles. Without any, `COMPOSE_PROFILES` applies.
    pub profiles: Vec<String>,
    /// The variables of the shell. `PWD` is replaced by the folder of the first file, so that a project is the same from everywhere.
    pub variables: BTreeMap<String, String>,
}

/// The services and networks that `docker compose up` would start.
#[derive(Clone, Debug, Default)]
pub struct Project {
    pub name: String,
    /// `COMPOSE_COMPATIBILITY` is set, so `_` instead of `-` joins the parts of the default names of images and containers.
    pub uses_underscores: bool,
    /// The active services with at least one container, in the order of their names. Their dependencies have no cycle.
    pub services: Vec<Service>,
    /// The networks that these services join, by their keys. This includes `default` if it is used.
    pub networks: BTreeMap<String, Network>,
    /// `x-firedrill`, or null.
    pub hints: Value,
    /// The place of `x-firedrill`, or else `firedrill.yaml` or the first file.
    pub hints_place: Place,
    /// The `firedrill.yaml` among the files. The services have their hints from it, but `hints` lacks those of the project.
    pub settings: Option<crate::compose::settings::SettingsDocument>,
    /// The Compose files and files of variables that were read, in that order. The sources of mounts are not read.
    pub files: Vec<PathBuf>,
    /// The names of [`Request::variables`] that were used.
    pub shell_variables: BTreeSet<String>,
    /// Each variable that the files use, with the value that `.env` or another file of variables gives it. Secrets are not masked.
    pub used_variables: BTreeMap<String, Option<String>>,
    /// The variables that are used without a default and are not set. They are empty, as in Compose, which warns of them.
    pub unset_variables: BTreeSet<String>,
    /// The values that stand in the position of a password. [`Passwords::hide`] masks them in a text.
    pub passwords: Passwords,
    /// The parts of the input that cannot affect a failover.
    pub without_effect: Vec<Omission>,
    /// The parts of the input that may affect a failover, and that no field here represents.
    pub not_honoured: Vec<Omission>,
}

impl Project {
    /// Returns the name that Compose gives a container without `container_name`. Replicas are numbered from 1.
    pub fn usual_container_name(&self, service: &str, number: u32) -> String {
        [&self.name, service, &number.to_string()].join(if self.uses_underscores { "_" } else { "-" })
    }

    /// The folder of the first file, or else that of the settings.
    pub fn folder(&self) -> &std::path::Path {
        let first = self.files.first().or(self.settings.as_ref().map(|it| &it.path));
        first.and_then(|file| file.parent()).unwrap_or("".as_ref())
    }

    pub fn service(&self, name: &str) -> Option<&Service> {
        self.services.iter().find(|service| service.name == name)
    }
}

/// A line of a file. It is displayed as `file:line`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: String,
    /// The first line is 1, and 0 stands for the whole file.
    pub line: usize,
}

impl From<firedrill_files::input::Place> for Place {
    fn from(place: firedrill_files::input::Place) -> Place {
        Place { file: place.file.to_string(), line: place.line }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        firedrill_files::input::Place { file: self.file.as_str().into(), line: self.line }.fmt(f)
    }
}

/// A part of the input that is left out. It is displayed as `file:line: name: reason`, and contains no password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Omission {
    pub place: Place,
    /// The path of keys, such as `services.db.sysctls`.
    pub name: String,
    pub reason: String,
}

impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: {}", self.place, self.name, self.reason)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Service {
    pub name: String,
    pub place: Place,
    /// The place of each of its keys.
    pub places: BTreeMap<String, Place>,
    /// The image as it is written. A service with only `build` has Compose's default name, `PROJECT-SERVICE`.
    pub image: String,
    /// Whether the service has `build`, so that `docker compose build` provides its image.
    pub is_built: bool,
    /// The name that another tool gives the built image, such as `PROJECT_SERVICE` of podman-compose. It applies if `image` is missing.
    pub other_image: Option<String>,
    /// Any value, even an empty one, also discards the image's command.
    pub entrypoint: Option<Vec<String>>,
    pub command: Option<Vec<String>>,
    /// `env_file` and `environment`.
    pub environment: BTreeMap<String, String>,
    /// The names in `environment` that have no value anywhere. Docker removes them from the image's variables.
    pub unset_environment: BTreeSet<String>,
    pub user: Option<String>,
    pub group_add: Vec<String>,
    pub working_dir: Option<String>,
    pub hostname: Option<String>,
    pub domainname: Option<String>,
    pub container_name: Option<String>,
    /// `deploy.replicas` or `scale`. It is at least 1.
    pub replicas: u32,
    /// Services of the project, including those that `links`, `volumes_from` and `network_mode` imply.
    pub depends_on: Vec<Dependency>,
    pub healthcheck: HealthCheck,
    pub restart: Restart,
    /// A name or a number, as it is written.
    pub stop_signal: Option<String>,
    pub stop_grace_period: Option<Duration>,
    pub init: bool,
    pub tty: bool,
    pub stdin_open: bool,
    pub read_only: bool,
    /// Names in upper case and without `CAP_`, or `ALL`.
    pub cap_add: Vec<String>,
    /// The paths in the container at which `devices` provides the host's watchdog.
    pub watchdogs: Vec<String>,
    pub cap_drop: Vec<String>,
    pub privileged: bool,
    pub no_new_privileges: bool,
    /// In bytes.
    pub memory_limit: Option<u64>,
    /// The limit of memory and swap together. It is `u64::MAX` if the swap has none.
    pub memory_and_swap_limit: Option<u64>,
    /// The number of processors that it may use.
    pub cpu_limit: Option<f64>,
    /// `volumes`, `tmpfs`, `configs` and `secrets`, in the order of their targets, which all differ.
    pub mounts: Vec<Mount>,
    /// The services whose volumes and bind mounts it shares. These include the volumes that their images declare, so the caller
    /// resolves them. An entry of `mounts` with the same target takes precedence.
    pub volumes_from: Vec<VolumesFrom>,
    pub network_mode: NetworkMode,
    /// The networks that it joins, by falling priority and then by key. It is empty unless the mode is [`NetworkMode::Networks`].
    pub networks: Vec<Attachment>,
    pub links: Vec<Link>,
    /// Pairs of a name and an address. The address may be one of IPv6, or `host-gateway`.
    pub extra_hosts: Vec<(String, String)>,
    pub dns_search: Vec<String>,
    pub dns_opt: Vec<String>,
    /// In the order of the file, with ranges expanded.
    pub ports: Vec<Port>,
    pub expose: Vec<Port>,
    /// `x-firedrill`, or null.
    pub hints: Value,
}

impl Service {
    /// Returns the place of a key such as `image`, or else that of the service.
    pub fn place_of(&self, key: &str) -> &Place {
        self.places.get(key).unwrap_or(&self.place)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    pub service: String,
    pub condition: Condition,
    /// If not, the dependent service starts even when the condition has failed.
    pub required: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Started,
    Healthy,
    CompletedSuccessfully,
}

/// Each `None` is taken from the image. Docker treats zero in the same way, so no value is zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HealthCheck {
    /// As in an image: `["NONE"]`, `["CMD", program, ..]` or `["CMD-SHELL", script]`. `disable: true` gives the first.
    pub test: Option<Vec<String>>,
    pub interval: Option<Duration>,
    pub timeout: Option<Duration>,
    pub start_period: Option<Duration>,
    pub start_interval: Option<Duration>,
    pub retries: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Restart {
    #[default]
    No,
    Always,
    UnlessStopped,
    /// With the greatest number of restarts, if there is one.
    OnFailure(Option<u32>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    /// An absolute path in the container, without `.`, `..` or a slash at its end.
    pub target: String,
    pub source: Source,
    pub read_only: bool,
    pub place: Place,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// Mounts with the same name share one volume. Unless `no_copy` is set, an empty volume gets the image's files.
    Volume { name: String, no_copy: bool },
    /// A volume of one container.
    Anonymous { no_copy: bool },
    /// A file or folder of this machine, which may be that of a config or secret. If it is missing, Docker makes an empty folder.
    Bind { path: PathBuf },
    /// `size` is in bytes.
    Tmpfs { size: Option<u64>, mode: Option<u32>, uid: u32, gid: u32 },
    /// A config or secret from `content` or `environment`. Compose copies it into the container, so it is no mount point there.
    Content { text: String, mode: u32, uid: u32, gid: u32 },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumesFrom {
    pub service: String,
    pub read_only: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum NetworkMode {
    /// The service joins [`Service::networks`].
    #[default]
    Networks,
    /// Docker's default bridge, on which only links resolve.
    Bridge,
    Host,
    None,
    /// `service:NAME`, or `container:NAME` for a container of the project.
    Service(String),
}

/// The membership of a service in a network.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attachment {
    /// A key of [`Project::networks`].
    pub network: String,
    pub aliases: Vec<String>,
    /// It lies in the network's subnet if that is known, and no other container has it.
    pub address: Option<Ipv4Addr>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    pub service: String,
    /// The name of the service, unless the link gives another.
    pub alias: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Port {
    /// The port in the container.
    pub target: u16,
    /// The port of the host. For a range from which Docker picks one, it is the first.
    pub published: Option<u16>,
    /// The only address of the host at which it is published.
    pub host_ip: Option<std::net::IpAddr>,
    pub is_udp: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Network {
    /// Docker's name for it, such as `shop_default`.
    pub name: String,
    pub place: Place,
    /// An external network has no known subnet, although services may have fixed addresses in it.
    pub is_external: bool,
    pub subnet: Option<Subnet>,
    pub ip_range: Option<Subnet>,
    pub gateway: Option<Ipv4Addr>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subnet {
    /// The first address.
    pub address: Ipv4Addr,
    /// The number of leading bits that all addresses share.
    pub prefix: u8,
}

impl Subnet {
    /// Returns the subnet with this prefix to which an address belongs.
    pub fn around(address: Ipv4Addr, prefix: u8) -> Subnet {
        let mask = !u32::MAX.checked_shr(prefix.into()).unwrap_or(0);
        Subnet { address: (address.to_bits() & mask).into(), prefix }
    }

    pub fn contains(self, address: Ipv4Addr) -> bool {
        Subnet::around(address, self.prefix) == self
    }
}
