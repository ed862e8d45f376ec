//! Finds the times in which no new client could write. A server that shuts down or has no free connection still serves its sessions.

use super::is_acknowledged;
use super::outage::Gap;
use crate::meter::index::Run;
use crate::record::impacts::Withheld;
use crate::record::{NodeClass, NodeIndex, Operation, Purpose, Records, SimTime};

/// Returns the outages that the probes on new connections have seen in one shard.
pub(super) fn gaps(run: &Run, shard: usize) -> Vec<Gap> {
    let records = run.records;
    let is_attempt =
        |write: &&Operation| write.purpose == Purpose::NewConnection && run.shard_of(write) == shard;
    let mut gaps = Vec::new();
    let mut failing: Option<Gap> = None;
    let mut previous = None;
    for attempt in records.history.operations.iter().filter(is_attempt) {
        let sent = attempt.invoked.at;
        let ended = attempt.completed.map_or(records.end, |completed| completed.at);
        let counts = counts(records, attempt.client, sent, ended);
        if counts && !is_acknowledged(attempt) {
            let fault = run.fault_times().find(|began| Some(*began) > previous && *began <= sent);
            let gap = failing.get_or_insert(Gap::failed_from(fault.unwrap_or(sent)));
            gap.until = gap.until.max(ended);
        } else if let Some(gap) = failing.take() {
            gaps.push(Gap { until: if counts { ended } else { sent }, is_open: false, ..gap });
        }
        previous = Some(sent);
    }
    gaps.extend(failing);
    gaps
}

/// A new client finds the primary through DNS and perhaps through the arbiters, and no deployment can replace all of those.
fn counts(records: &Records, client: NodeIndex, sent: SimTime, ended: SimTime) -> bool {
    let is_cut =
        records.cut_clients.iter().any(|cut| cut.client == client && sent < cut.until && ended > cut.from);
    let impacts = records.journal.impacts.iter().filter(|impact| sent < impact.until && ended >= impact.from);
    let nodes = (0..).map(NodeIndex).zip(&records.topology.nodes);
    let mut arbiters = nodes.filter(|(_, node)| node.class == NodeClass::Arbiter).peekable();
    let lacks_arbiters = arbiters.peek().is_some()
        && arbiters.all(|(arbiter, _)| impacts.clone().any(|impact| impact.out.contains(&arbiter)));
    let lacks_dns = impacts.clone().any(|impact| impact.withheld == Some(Withheld::Dns));
    !is_cut && !lacks_arbiters && !lacks_dns
}
