//! Lets a start continue from the discovery that has found the roles of its containers.
//!
//! A replay has no such discovery at hand, and makes it again. Both ways must give the same run, so the world knows no role until the
//! discovery is over.

use super::{BinaryWorld, Servers};
use crate::{Deployment, Error, ProgramWorld, Report, Seen, TwoWatchers};
use firedrill_checkers::record::NodeClass;
use firedrill_simulator::kernel::WorldSettings;

/// A world whose discovery is over, and whose start is not.
pub(crate) struct Discovered {
    identity: String,
    world: BinaryWorld,
    first: Vec<usize>,
    seen: Seen,
}

impl Discovered {
    pub(crate) fn bytes(&self) -> u64 {
        self.world.memory().max(1)
    }
}

impl Servers {
    pub(super) fn take_two_watchers(&mut self) -> Option<TwoWatchers> {
        let applies = self.settings.seed == TwoWatchers::SEED && self.deployment.engine.is_none();
        let watchers = self.deployment.two_watchers.take();
        if applies { watchers } else { None }
    }

    /// Returns the classes and the ports that the members had.
    fn forget_roles(&mut self) -> Vec<(NodeClass, Vec<u16>)> {
        let roles = self.members.iter().map(|it| (it.class, it.ports.clone())).collect();
        for member in self.members.iter_mut().filter(|it| !it.class.is_client()) {
            member.class = NodeClass::Service;
            member.ports = Vec::new();
        }
        roles
    }

    fn identity_with(&self, watchers: &TwoWatchers) -> String {
        let Deployment { disk_mode, date, mtu, without_fast_path, .. } = &self.deployment;
        // The type has no `Debug`, and a new field must not be forgotten here.
        let WorldSettings {
            seed: _,
            latencies,
            links,
            loopback,
            sync,
            syn_linear_timeouts,
            tcp_user_timeout,
            certificates,
            timer_lateness,
            record_messages,
            notes,
        } = &self.settings;
        let network = (latencies, links, loopback, syn_linear_timeouts, tcp_user_timeout, certificates, mtu);
        let own = (network, sync, disk_mode, date, timer_lateness, record_messages, notes, without_fast_path);
        format!("{}{own:?}{}", self.identity(), watchers.identity)
    }

    /// Runs the first of two watchers, or else the only one.
    pub(crate) fn discover(mut self) -> Result<(Report, Option<Discovered>), Error> {
        let Some(watchers) = self.take_two_watchers() else { return Ok((self.start(None)?.report(), None)) };
        self.forget_roles();
        let identity = self.identity_with(&watchers);
        let (mut world, first) = self.begin()?;
        match (watchers.survey)(&mut world) {
            Ok(seen) if !world.is_over => {
                Ok((world.report(), Some(Discovered { identity, world, first, seen })))
            }
            other => {
                world.boot(&first, Some(Box::new(|_| other.map(drop))), false);
                Ok((world.report(), None))
            }
        }
    }

    pub(super) fn start_with_discovery(
        mut self,
        watchers: TwoWatchers,
        earlier: Option<Discovered>,
    ) -> Result<BinaryWorld, Error> {
        let roles = self.forget_roles();
        let (mut world, first, seen) = match earlier.filter(|it| it.identity == self.identity_with(&watchers))
        {
            Some(Discovered { mut world, first, seen, .. }) => {
                self.take_over(&mut world);
                (world, first, Ok(seen))
            }
            None => {
                let (mut world, first) = self.begin()?;
                let seen = (watchers.survey)(&mut world);
                (world, first, seen)
            }
        };
        world
            .shared
            .members
            .iter_mut()
            .zip(roles)
            .for_each(|(member, role)| (member.class, member.ports) = role);
        let rest = watchers.rest;
        world.boot(&first, Some(Box::new(|world| rest(world, seen?))), false);
        Ok(world)
    }
}
