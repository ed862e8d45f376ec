//! Prepares a project whose containers a real engine runs. The engine chooses their addresses, and the rest is as in a simulated run.

use super::plan::Plan;
use super::{Config, Node, start};
use crate::RealPrograms;
use crate::error::EngineError;
use firedrill_binary::Running;
use firedrill_contract::Ipv4Addr;
use firedrill_gallery::profiles::{Catalog, Purpose};
use std::collections::BTreeMap;

impl Config {
    /// Returns the project without the standby of a managed database, which is no service that an engine could start.
    pub fn without_standby(&self) -> Config {
        let mut config = self.clone();
        let standby = config.managed.as_mut().and_then(|it| it.standby.take());
        config.containers.retain(|node| Some(&node.name) != standby.as_ref());
        config
    }

    /// Returns the containers with the images that the files name now.
    ///
    /// # Errors
    /// The files no longer fit the drills, or the containers reach each other through the host.
    pub fn engine_containers(&self) -> Result<Vec<Node>, EngineError> {
        let plan = Plan::read(self)?;
        plan.check_against(self)?;
        match plan.host_address {
            None => Ok(plan.nodes()),
            Some(host) => Err(EngineError::UsesHostPorts(host)),
        }
    }

    /// Whether a process moves a floating address, as keepalived does.
    pub fn moves_addresses(process: &Running) -> bool {
        Catalog::built_in().with_purpose(Purpose::FloatingAddress).any(|it| it.has_program(&process.program))
    }

    /// Returns the project with the addresses that its containers have got. One that never showed any gets one that nothing uses.
    pub fn at_addresses(&self, addresses: &[Option<Ipv4Addr>]) -> Config {
        let mut config = self.clone();
        for ((node, address), number) in config.containers.iter_mut().zip(addresses).zip(1..) {
            node.address = address.unwrap_or(Ipv4Addr::new(192, 0, 2, number));
        }
        config
    }

    /// Returns the programs of a result of [`Config::at_addresses`], in a layout with this many processes.
    ///
    /// # Errors
    /// A file or an image is missing or invalid.
    pub fn engine_programs(&self, processes: usize) -> Result<RealPrograms, EngineError> {
        let mut plan = Plan::read(self)?;
        let mut real = RealPrograms::new(String::new(), &[], BTreeMap::new());
        plan.add_containers(&mut real.deployment).map_err(EngineError::SetUp)?;
        for (instance, node) in plan.instances.iter_mut().zip(&self.containers) {
            instance.address = node.address;
        }
        start::prepare(plan, self, self.containers.len()..processes, &mut real)
            .map_err(EngineError::SetUp)?;
        #[expect(clippy::disallowed_methods, reason = "real containers have the real date")]
        let today = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        real.deployment.date = today.ok();
        Ok(real)
    }
}
