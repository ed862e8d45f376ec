//! Describes how Docker treats a container: when it starts and restarts, how its health is checked, and which names lead to it.

use crate::{Command, Sandbox};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Clone, Debug)]
pub struct Container {
    pub sandbox: Sandbox,
    /// The first start waits for these nodes. Later starts do not, as in Docker.
    pub dependencies: Vec<(usize, Condition)>,
    /// The dependencies whose failure does not keep it from starting.
    pub optional_dependencies: Vec<usize>,
    pub health_check: Option<HealthCheck>,
    pub restart: Restart,
    pub stop_signal: u8,
    /// The names that lead to it on each of its networks, in small letters. A reverse lookup gives the first one.
    pub networks: BTreeMap<String, Vec<String>>,
    pub prefix_length: u8,
    /// Docker chooses its address, and may choose another at a restart.
    pub has_dynamic_address: bool,
    /// The host's address in its network, unless it is on the host's own network.
    pub gateway: Option<std::net::Ipv4Addr>,
    /// The addresses of the host that lead to its TCP ports.
    pub published: BTreeMap<std::net::SocketAddrV4, u16>,
    /// The names that only this container resolves, with their nodes.
    pub links: Vec<(String, usize)>,
    /// The lines that `/etc/hosts` and `/etc/resolv.conf` have in addition to Docker's own.
    pub hosts_lines: Vec<String>,
    pub resolver_lines: Vec<String>,
    /// Its host name is the id of a container, so a new container gets another one.
    pub has_generated_host_name: bool,
    /// An empty text means that its host name has no domain.
    pub domain: String,
    /// The time from the decision to start it until its process runs.
    pub start_time: Duration,
    /// The time that the host's DNS server needs to say that it does not know a name.
    pub failed_look_up: Duration,
    /// The container whose network it shares.
    pub network_owner: Option<usize>,
    /// Its names are the endpoint of a managed database, so they also resolve while it is stopped.
    pub is_endpoint: bool,
    /// It makes the node a service of a host. Its unit then takes the place of the dependencies, the policy and the stop signal.
    pub service: Option<Service>,
}

/// A unit of systemd on one host.
#[derive(Clone, Debug)]
pub struct Service {
    pub unit: std::sync::Arc<firedrill_containers::systemd::Unit>,
    /// A boot starts it. The first boot starts the other services too, as their operator once did.
    pub is_enabled: bool,
    /// It runs only when another unit fails, or a script starts it.
    pub is_on_demand: bool,
    /// The files that a deployment writes before this release of it starts, with their paths on the host.
    pub deployed_files: Vec<(String, Vec<u8>)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Started,
    Healthy,
    /// The container has ended with the exit code 0.
    Completed,
}

#[derive(Clone, Debug)]
pub struct HealthCheck {
    pub command: Command,
    pub interval: Duration,
    pub timeout: Duration,
    /// Until the first success, checks in this period come every `start_interval`, and their failures do not count.
    pub start_period: Duration,
    pub start_interval: Duration,
    pub retries: u32,
}

/// The policy for a container that ends by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restart {
    No,
    /// It restarts after an error, at most this many times if there is a limit.
    OnFailure(Option<u32>),
    Always,
}

impl Container {
    /// The usual `start_time`.
    pub const START_TIME: Duration = Duration::from_millis(300);
    /// The usual `failed_look_up`. A resolver in the same data centre needs about 1 ms, and Docker's own one relays the query.
    pub(crate) const FAILED_LOOKUP: Duration = Duration::from_millis(2);
    /// The first pause before a restart (`defaultTimeout` in Moby's `restartmanager`).
    pub const FIRST_BACK_OFF: Duration = Duration::from_millis(100);

    /// A container without a network, which starts at once and stops on SIGTERM.
    pub fn new(sandbox: Sandbox) -> Container {
        Container {
            sandbox,
            dependencies: Vec::new(),
            health_check: None,
            restart: Restart::No,
            stop_signal: 15,
            networks: BTreeMap::new(),
            prefix_length: 16,
            has_dynamic_address: false,
            gateway: None,
            published: BTreeMap::new(),
            optional_dependencies: Vec::new(),
            links: Vec::new(),
            hosts_lines: Vec::new(),
            resolver_lines: Vec::new(),
            has_generated_host_name: false,
            domain: String::new(),
            start_time: Container::START_TIME,
            failed_look_up: Container::FAILED_LOOKUP,
            network_owner: None,
            is_endpoint: false,
            service: None,
        }
    }
}

impl HealthCheck {
    /// A check with Docker's default times.
    pub fn new(command: Command) -> HealthCheck {
        HealthCheck {
            command,
            interval: Duration::from_secs(30),
            timeout: Duration::from_secs(30),
            start_period: Duration::ZERO,
            start_interval: Duration::from_secs(5),
            retries: 3,
        }
    }
}
