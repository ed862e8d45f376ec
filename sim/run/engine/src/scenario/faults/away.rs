//! Updates a machine's address and host names while its processes are down and when they return.

use firedrill_checkers::record::NodeIndex;
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;

/// What a fault that ends processes does to their machines.
#[derive(Clone, Copy, Debug)]
pub(super) struct Away {
    pub(super) new_address: bool,
    pub(super) name_vanishes: bool,
}

impl Away {
    /// The processes that end: containers of one pod are replaced together.
    pub(super) fn with_neighbours(self, view: &View, targets: Vec<NodeIndex>) -> Vec<NodeIndex> {
        if !self.new_address {
            return targets;
        }
        view.hosts_of(&targets).into_iter().flat_map(|host| view.processes_on(host)).collect()
    }

    /// What is done when they end.
    pub(super) fn leave(self, view: &View, targets: &[NodeIndex]) -> Vec<Action> {
        if !self.name_vanishes {
            return Vec::new();
        }
        let hosts = view.hosts_of(targets).into_iter();
        hosts.filter_map(|host| view.ip_of(host)).map(Action::HideNames).collect()
    }

    /// What is done just before they start again.
    pub(super) fn come_back(self, view: &View, targets: &[NodeIndex]) -> Vec<Action> {
        let mut actions = Vec::new();
        for host in view.hosts_of(targets) {
            let (Some(from), Some(next)) = (view.ip_of(host), view.next_address(host)) else { continue };
            let to = if self.new_address { next } else { from };
            actions.extend(self.new_address.then_some(Action::Readdress { host, to }));
            actions.extend((to != from || self.name_vanishes).then_some(Action::PointNames { from, to }));
        }
        actions
    }

    /// What the fault's label says of it.
    pub(super) fn label(self) -> &'static str {
        match (self.name_vanishes, self.new_address) {
            (false, false) => "",
            (true, false) => ", its name vanishes",
            (false, true) => ", returns with another address",
            (true, true) => ", its name vanishes, returns with another address",
        }
    }
}
