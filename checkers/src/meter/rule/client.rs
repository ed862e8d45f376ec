//! Finds the longest outage of a single client. The deployment may work while one client's library keeps using a dead server.

use super::{is_acknowledged, is_mismatch, outage};
use crate::measure::Span;
use crate::meter::index::Run;
use crate::meter::ms;
use crate::record::{CutClient, Life, Purpose, Records, SimTime};

/// Returns the longest time from a write of one client of the workload until that client's next acknowledged write to the same shard.
pub(crate) fn longest_outage(run: &Run) -> Option<Span> {
    let records = run.records;
    let start = outage::start(records)?;
    let isolations = isolations(records);
    // For each client and shard, this holds the period in which its latest writes have failed.
    let mut failing: Vec<Option<(SimTime, SimTime)>> = vec![None; records.topology.nodes.len() * run.shards];
    let mut longest = None;
    let length = |from: SimTime, until: SimTime| until.0.saturating_sub(from.max(start).0);
    for write in &records.history.operations {
        if write.purpose != Purpose::Workload || !write.is_write() {
            continue;
        }
        let sent = write.invoked.at;
        let ended = write.completed.map_or(records.end, |completed| completed.at);
        if ended < start {
            continue;
        }
        let Some(own) = failing.get_mut(usize::from(write.client.0) * run.shards + run.shard_of(write))
        else {
            continue;
        };
        let earlier = own.take();
        if isolations.iter().any(|it| it.client == write.client && sent < it.until && ended > it.from) {
            longest = longest.max(earlier.map(|(from, until)| length(from, until)));
            continue;
        }
        let from = earlier.map_or(sent, |(from, _)| from);
        longest = longest.max(Some(length(from, ended)));
        if !is_acknowledged(write) && !is_mismatch(write) {
            *own = Some((from, ended));
        }
    }
    longest.map(|micros| Span { ms: ms(micros), censored: failing.iter().any(Option::is_some) })
}

/// Returns the times in which a client was isolated together with a node. A client that loses only some links still reaches the deployment.
fn isolations(records: &Records) -> Vec<&CutClient> {
    let isolates = |cut: &&CutClient| {
        records.journal.life.iter().any(|event| event.life == Life::Isolated && event.instant.at == cut.from)
    };
    records.cut_clients.iter().filter(isolates).collect()
}
