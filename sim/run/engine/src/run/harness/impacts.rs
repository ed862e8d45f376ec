//! Records what each fault takes away from the deployment, so that the judges need not know the kinds of faults.

use super::Harness;
use crate::scenario::faults::{DiskHarm, DnsHarm, Fault, Plan};
use firedrill_checkers::record::impacts::{Impact, Withheld};
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_simulator::world::{Action, HostIndex};
use std::collections::BTreeSet;

impl Harness<'_> {
    /// Describes what the fault with this index takes away from now on: the nodes that it stops or isolates, the links
    /// between data nodes that it blocks, and a service such as DNS. [`Self::impacts`] adds its end.
    pub(super) fn impact(&self, index: usize, plan: &Plan, now: SimTime) -> Impact {
        let fault = &self.scenario.faults[index];
        Impact {
            fault: index as u32,
            from: now,
            is_planned: fault.planned(),
            out: if stops_its_targets(fault) { plan.targets.clone() } else { plan.isolated.clone() },
            separated: self.separated_data_nodes(plan),
            withheld: match fault {
                Fault::Dns(dns)
                    if matches!(dns.harm, DnsHarm::Failing | DnsHarm::Silent | DnsHarm::Stale) =>
                {
                    Some(Withheld::Dns)
                }
                Fault::Idle(_) => Some(Withheld::Requests),
                Fault::Reset(_) if index == 0 && self.scenario.lets_certificate_expire() => {
                    Some(Withheld::Certificate)
                }
                _ => None,
            },
            ..Impact::default()
        }
    }

    /// Returns the pairs of data nodes whose link the plan blocks, each with the lower index first.
    fn separated_data_nodes(&self, plan: &Plan) -> Vec<(NodeIndex, NodeIndex)> {
        // An isolated node is out, which says more than its links do.
        if !plan.isolated.is_empty() {
            return Vec::new();
        }
        let data_nodes_on = |host: HostIndex| {
            let mut nodes = self.view.processes_on(host);
            nodes.retain(|node| self.data_nodes.iter().any(|(data_node, _)| data_node == node));
            nodes
        };
        let mut pairs = BTreeSet::new();
        for action in &plan.actions {
            let Action::Block(links) = action else { continue };
            for &(from, to) in links {
                for one in data_nodes_on(from) {
                    for other in data_nodes_on(to) {
                        pairs.insert((one.min(other), one.max(other)));
                    }
                }
            }
        }
        Vec::from_iter(pairs)
    }

    /// Returns the impacts of all faults that have taken something away. Each lasts until its fault has healed, or else
    /// until `end`. That of an expired certificate lasts until the next injection, which renews it.
    pub(super) fn impacts(&self, end: SimTime) -> Vec<Impact> {
        let mut impacts = Vec::new();
        for (index, injection) in self.injections.iter().enumerate() {
            let mut impact = injection.impact.clone();
            impact.until = match impact.withheld {
                Some(Withheld::Certificate) => {
                    self.injections.get(index + 1).map_or(impact.from, |renewal| renewal.began)
                }
                _ => injection.healed.unwrap_or(end),
            };
            if !impact.out.is_empty() || !impact.separated.is_empty() || impact.withheld.is_some() {
                impacts.push(impact);
            }
        }
        impacts
    }
}

fn stops_its_targets(fault: &Fault) -> bool {
    let is_unusable = |harm| matches!(harm, DiskHarm::Stuck | DiskHarm::Failing | DiskHarm::Full);
    match fault {
        Fault::Crash(_) | Fault::HostCrash(_) | Fault::Pause(_) | Fault::Suspend(_) => true,
        Fault::Terminate(_) | Fault::Upgrade(_) | Fault::Failover(_) => true,
        Fault::Disk(disk) => is_unusable(disk.harm),
        _ => false,
    }
}
