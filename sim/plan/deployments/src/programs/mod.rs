//! Defines the system `programs`, which runs any Linux programs from a declarative description. It has no model and
//! runs only on the backend `binary`.
//!
//! `description` defines the file format, `templates` fills in names and addresses, and `processes` and `client` turn
//! the result into the programs of a world.

pub(crate) mod application;
mod built_in;
mod built_in_description;
pub(crate) mod choices;
pub(crate) mod client;
pub mod description;
pub(crate) mod endpoints;
mod http_requests;
mod mistake;
mod observations;
mod processes;
mod search_path;
mod set_up_error;
mod shards;
mod template_errors;
mod templates;
mod upgrade;

pub use description::Config;
pub(crate) use mistake::Mistake;
pub(crate) use observations::{Patterns, facts_of_role, role_among};
pub use set_up_error::SetUpError;
pub(crate) use templates::Variables;

use crate::RealSystem;
use description::{Process, ProcessRole};
use firedrill_checkers::record::NodeClass;
use firedrill_contract::units::Span;
use firedrill_contract::{Key, Shard};
use firedrill_simulator::layout::{Builder, Client, Network, NoModel, no_model};
use firedrill_simulator::world::{Layout, Resolution};

/// One process on one machine.
#[derive(Clone, Copy)]
struct Instance<'a> {
    machine: &'a str,
    /// The name that it shares with its copies on the other machines.
    kind: &'a str,
    number: u16,
    process: &'a Process,
}

impl Instance<'_> {
    fn name(&self) -> String {
        format!("{}-{}", self.kind, self.number)
    }

    fn machine(&self) -> String {
        format!("{}-{}", self.machine, self.number)
    }
}

impl Config {
    /// All processes, in the order of the layout: machine by machine.
    fn instances(&self) -> Vec<Instance<'_>> {
        let mut instances = Vec::new();
        for (machine, group) in &self.machines {
            for number in 1..=group.count {
                instances.extend(group.processes.iter().map(|(kind, process)| Instance {
                    machine,
                    kind,
                    number,
                    process,
                }));
            }
        }
        instances
    }
}

impl RealSystem for Config {
    fn layout(&self, network: Network, clients: &[Client]) -> Layout<NoModel> {
        let mut build = Builder::new(network);
        for instances in self.instances().chunk_by(|a, b| a.machine() == b.machine()) {
            let host = build.host(&instances[0].machine(), &format!("zone-{}", instances[0].number), "here");
            let ip = Resolution::Ip(*build.address(host, 0).ip());
            build.names().everywhere(&instances[0].machine(), ip);
            for (instance, at) in instances.iter().zip(1..) {
                let class = match instance.process.role {
                    ProcessRole::Data => NodeClass::Data,
                    ProcessRole::Arbiter => NodeClass::Arbiter,
                    ProcessRole::Service => NodeClass::Service,
                };
                // Faults and final reads tell the processes of a machine apart by their ports.
                let ports = [(instance.process.port.unwrap_or(at), ())];
                build.process(
                    &instance.name(),
                    class,
                    host,
                    &ports,
                    (class == NodeClass::Data).then(|| self.shard_of_process(instance.process)),
                    no_model,
                );
                build.names().everywhere(&instance.name(), ip);
            }
        }
        clients.iter().for_each(|client| build.client(client, "clients", "here", no_model));
        build.shards(self.shards().len().max(1) as u16);
        build.build()
    }

    fn shard_of(&self, key: Key) -> Shard {
        crate::slots::shard_of_key(&self.shards(), key)
    }

    fn mistakes(&self) -> Vec<String> {
        self.mistake().map(String::from).into_iter().collect()
    }

    fn follows_addresses(&self) -> bool {
        true
    }

    fn warmup(&self) -> Span {
        self.warmup
    }

    fn quiesce(&self) -> Span {
        self.quiesce
    }
}
