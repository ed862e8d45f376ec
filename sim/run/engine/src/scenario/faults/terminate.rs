//! Defines a graceful stop as Kubernetes and systemd perform it: SIGTERM, followed by SIGKILL after a grace period.

use super::{Away, Injectable, Keeps, Plan, named};
use crate::scenario::units::{Length, Span};
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The process receives SIGTERM, and is killed if it has not exited by the end of the grace period.
    pub struct Terminate {
        /// The processes to terminate.
        pub target: String,
        /// The time from SIGTERM to SIGKILL.
        #[serde(default = "grace")]
        pub grace: Span,
        /// The time from SIGTERM to the restart. If the process is still running then, it restarts as soon as it has
        /// exited.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub restart_after: Option<Length>,
        /// What happens to the process's data before it restarts.
        #[serde(default, skip_serializing_if = "Keeps::is_kept")]
        pub data: Keeps,
        /// Whether the process returns with a new IP address, like a replaced pod. All other processes on its machine
        /// are replaced with it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub new_address: bool,
        /// Whether the machine's host names stop resolving until it is back, as after `docker stop` or with a headless
        /// Service.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub name_vanishes: bool,
    }
}

pub(super) fn grace() -> Span {
    Span::secs(30)
}

impl Injectable for Terminate {
    fn planned(&self) -> bool {
        true
    }
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn over_after(&self) -> Option<Span> {
        self.restart_after.map(Length::longest)
    }
    fn readdresses(&self) -> bool {
        self.new_address
    }
    fn needs_names(&self) -> Option<&'static str> {
        self.name_vanishes.then_some("name_vanishes")
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        self.data.needs_power_loss()
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let away = Away { new_address: self.new_address, name_vanishes: self.name_vanishes };
        let targets = away.with_neighbours(view, view.resolve(&self.target, random));
        let after = self.restart_after.map(|span| span.draw(random));
        let restart = after.unwrap_or_else(|| view.until_heal()).max(self.grace);
        let restart = after.filter(|after| *after < self.grace).unwrap_or(restart);
        let mut later: Vec<(Span, Action)> = Vec::new();
        if restart > self.grace {
            later.extend(targets.iter().map(|node| (self.grace, Action::Kill(*node))));
        }
        later.extend(away.come_back(view, &targets).into_iter().map(|action| (restart, action)));
        later.extend(targets.iter().map(|node| (restart, self.data.start(view, *node))));
        Plan {
            label: format!(
                "{} asked to stop (SIGTERM){}{}",
                named(view, &targets),
                away.label(),
                self.data.label()
            ),
            actions: targets
                .iter()
                .map(|node| Action::Terminate(*node))
                .chain(away.leave(view, &targets))
                .collect(),
            later,
            targets,
            heal_after: Some(restart),
            grace: Some(self.grace),
            ..Plan::default()
        }
    }
}
