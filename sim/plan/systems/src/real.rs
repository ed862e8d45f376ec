//! Lets a scenario name a deployment of real programs as its system.

use crate::{Problem, ProgramsError, SystemSettings, Visit};
use firedrill_checkers::measure::Voters;
use firedrill_contract::units::Span;
use firedrill_contract::{Key, Shard, System};
use firedrill_deployments::RealSystem;
use firedrill_deployments::{RealPrograms, compose, kubernetes, programs};
use firedrill_simulator::layout::no_model;
use firedrill_simulator::layout::{Client, Network};
use firedrill_simulator::own::OwnCode;
use firedrill_simulator::world::{Layout, Process};

macro_rules! systems_under_test {
    ($($config:ty),*) => {$(
        impl SystemSettings for $config {
            type System = OwnCode;

            fn layout(&self, network: Network, clients: &[Client]) -> Layout<OwnCode> {
                with_other_type(&RealSystem::layout(self, network, clients))
            }

            fn programs(&self, layout: &Layout<OwnCode>) -> Result<RealPrograms, ProgramsError> {
                // This is the method that each of these types has of its own.
                Ok(<$config>::programs(self, &with_other_type(layout))?)
            }

            fn problems(&self) -> Vec<Problem> {
                self.mistakes().into_iter().map(Problem::Impossible).collect()
            }

            fn shard_of(&self, key: Key) -> Shard {
                RealSystem::shard_of(self, key)
            }

            fn voters(&self) -> Option<Voters> {
                RealSystem::voters(self)
            }

            fn follows_addresses(&self) -> bool {
                RealSystem::follows_addresses(self)
            }

            fn warmup(&self) -> Span {
                RealSystem::warmup(self)
            }

            fn quiesce(&self) -> Span {
                RealSystem::quiesce(self)
            }

            fn accept<V: Visit>(&self, _: V) -> Option<V::Out> {
                None
            }
        }
    )*};
}

systems_under_test!(compose::Config, kubernetes::Config, programs::Config);

/// Copies a layout whose processes have no models.
fn with_other_type<S: System<Kind = ()>, T: System<Kind = ()>>(layout: &Layout<S>) -> Layout<T> {
    let copy = |process: &Process<S>| Process {
        name: process.name.clone(),
        class: process.class,
        host: process.host,
        listens: process.listens.clone(),
        shard: process.shard,
        starts_at: process.starts_at,
        make: Box::new(no_model),
        server: None,
    };
    Layout {
        hosts: layout.hosts.clone(),
        processes: layout.processes.iter().map(copy).collect(),
        names: layout.names.clone(),
        programs: layout.programs.clone(),
        shards: layout.shards,
        keyless: layout.keyless.clone(),
    }
}
