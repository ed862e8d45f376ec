//! Records what each fault takes away from the deployment, so that the judges need not know the kinds of faults.

use super::Harness;
use crate::faults::{DiskHarm, DnsHarm, Fault, Plan};
use crate::world::{Action, HostIndex};
use firedrill_checkers::record::impacts::{Impact, Withheld};
use firedrill_checkers::record::{NodeIndex, SimTime};
use std::collections::BTreeSet;

/// A scenario with this tag lets a real certificate expire before its first fault, and renews it with its second one.
const CERTIFICATE_EXPIRES: &str = "certificate-expires";

impl Harness<'_> {
    /// Describes the fault with this index, which begins now. Its end is not known yet.
    pub(super) fn impact(&self, at: usize, plan: &Plan, now: SimTime) -> Impact {
        let fault = &self.scenario.faults[at];
        let mut impact = Impact::default();
        impact.fault = at as u32;
        impact.from = now;
        impact.is_planned = fault.planned();
        impact.out = if stops_its_targets(fault) { plan.targets.clone() } else { plan.isolated.clone() };
        impact.separated = self.separated(plan);
        impact.withheld = match fault {
            Fault::Dns(dns) if matches!(dns.harm, DnsHarm::Failing | DnsHarm::Silent | DnsHarm::Stale) => {
                Some(Withheld::Dns)
            }
            Fault::Idle(_) => Some(Withheld::Requests),
            Fault::Reset(_) if at == 0 && self.scenario.tags.iter().any(|tag| tag == CERTIFICATE_EXPIRES) => {
                Some(Withheld::Certificate)
            }
            _ => None,
        };
        impact
    }

    fn separated(&self, plan: &Plan) -> Vec<(NodeIndex, NodeIndex)> {
        let data_on = |host: HostIndex| {
            let mut nodes = self.view.processes_on(host);
            nodes.retain(|node| self.data.iter().any(|(data, _)| data == node));
            nodes
        };
        let mut pairs = BTreeSet::new();
        for action in &plan.actions {
            // An isolated node is out, which says more than its links do.
            if let (Action::Block(links), true) = (action, plan.isolated.is_empty()) {
                for &(from, to) in links {
                    for one in data_on(from) {
                        pairs.extend(data_on(to).into_iter().map(|other| (one.min(other), one.max(other))));
                    }
                }
            }
        }
        Vec::from_iter(pairs)
    }

    /// Returns the impacts of all faults that have taken something away, at the end of the run.
    pub(super) fn impacts(&self, end: SimTime) -> Vec<Impact> {
        let mut impacts = Vec::new();
        for (at, injected) in self.struck.iter().enumerate() {
            let mut impact = injected.impact.clone();
            impact.until = match impact.withheld {
                Some(Withheld::Certificate) => {
                    self.struck.get(at + 1).map_or(impact.from, |renewal| renewal.began)
                }
                _ => injected.healed.unwrap_or(end),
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
        Fault::DiskSpace(disk) => is_unusable(disk.harm),
        _ => false,
    }
}
