//! Chooses the two sides of a partition.

use super::Fit;
use crate::drills::fault::{self, Target};
use crate::drills::platform::{Injection, Victim};
use crate::drills::standard::in_words;
use crate::scenario::faults::Cut;
use crate::topology::NodeRole;
use crate::topology::{Member, Route};

impl<'a> Fit<'a> {
    /// Returns the data nodes and the arbiters.
    pub fn servers(&self) -> Target {
        let has_arbiters = match self.model {
            Some(model) => model.has_arbiters(),
            None => !self.names(NodeRole::Arbiter).is_empty(),
        };
        let arbiters = has_arbiters.then_some(Target::Arbiters);
        Target::Several([Target::Data].into_iter().chain(arbiters).collect())
    }

    /// Returns the arbiters that share neither a machine nor a pod with a data node.
    pub fn separate_arbiters(&self) -> Vec<&'a str> {
        let is_beside = |name: &str| match self.topology.pods() {
            Some(_) => self.topology.is_in_data_pod(name),
            None => self.topology.may_be_beside_data(name),
        };
        self.names(NodeRole::Arbiter).into_iter().filter(|name| !is_beside(name)).collect()
    }

    pub fn separate_arbiter(&self) -> Option<&'a str> {
        self.separate_arbiters().pop()
    }

    /// Returns a partition between two groups. In Kubernetes it separates their pods, and spares the other pods of those nodes.
    pub fn link(&self, target: Target, from: Target, lasts: u64) -> Cut {
        Cut { from: Some(self.alone(from).to_string()), ..fault::cut(&self.alone(target), lasts) }
    }

    fn alone(&self, target: Target) -> Target {
        match target {
            Target::Several(all) => Target::Several(all.into_iter().map(|one| self.alone(one)).collect()),
            Target::Client => target,
            one => self.platform.alone(&one.to_string()),
        }
    }

    /// Whether the clients write through other members, from which isolating a whole machine would separate its node too.
    pub fn has_intermediary(&self) -> bool {
        self.topology.route != Route::Direct && self.topology.replicas() > 0
    }

    /// Cuts the victim off together with a writer. Clients that use a proxy or the application can only write if that still reaches the victim.
    pub fn isolation(&self, victim: &Victim) -> Injection {
        let topology = self.topology;
        let (addresses, writer) = match &topology.route {
            _ if !self.has_intermediary() => return self.platform.isolate(victim),
            Route::Application(addresses) => (&**addresses, "the application"),
            _ => ("", "the proxies"),
        };
        let is_entry = |member: &Member| {
            let service = member.name.trim_end_matches(|it: char| it.is_ascii_digit()).trim_end_matches('-');
            addresses.split([' ', ':']).any(|host| host == member.name || host == service)
        };
        // A service may be a part of the failover, such as a witness. Behind a proxy, it may also be a part of the application.
        let is_direct = topology.members.iter().any(|it| is_entry(it) && it.product.is_empty());
        let is_tested =
            |member: &Member| topology.application.iter().any(|it| it.members.contains(&member.name));
        let services = topology
            .members
            .iter()
            .filter(|it| is_direct && it.role == NodeRole::Service && !is_entry(it) && !is_tested(it))
            .chain(topology.members.iter().filter(|it| it.role == NodeRole::Operator));
        let others = Target::Several(
            [self.servers()].into_iter().chain(services.map(|it| Target::named(&it.name))).collect(),
        );
        let lasts = self.platform.outage();
        let description = format!(
            "A partition separates {} from the other members for {}, but not from {writer}.",
            victim.words,
            in_words(lasts)
        );
        let mut link = self.link(victim.target.clone(), others, lasts);
        if topology.pods().is_some() {
            // A pod may keep its lock in the control plane.
            link.from = link.from.map(|members| format!("{members}+kube-apiserver"));
        }
        Injection::lasting(lasts, link, description)
    }
}
