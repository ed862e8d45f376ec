//! Finds the work that was still in progress when the run ended. Nodes report their own work if a simulator
//! can inspect them. An unfinished failover is detected from the steps that nodes announced.

use super::failover::timeline::{MarkAt, ShardLine};
use super::index::Run;
use crate::measure::Rto;
use crate::record::{Mark, Unfinished};

/// A failover whose last step is more than this many microseconds before the end no longer counts as in
/// progress.
const RECENT_US: u64 = 60_000_000;

/// Descriptions of the work that a run did not finish.
#[derive(Default)]
pub(crate) struct UnfinishedWork {
    pub under_way: Vec<String>,
    pub given_up: Vec<String>,
}

/// Returns the work in progress and the abandoned work. If several nodes report the same work, it is listed
/// once.
pub(crate) fn find(run: &Run, rto: &Rto) -> UnfinishedWork {
    let nodes = &run.records.topology.nodes;
    let left: &[Unfinished] = run.records.truth.as_ref().map_or(&[], |truth| &truth.unfinished);
    let mut listed: Vec<&str> = Vec::new();
    let mut work = UnfinishedWork::default();
    for Unfinished { node, what, given_up } in left {
        if !listed.contains(&what.as_str()) {
            listed.push(what);
            let text = format!("{}: {what}", nodes[usize::from(node.0)].name);
            if *given_up { work.given_up.push(text) } else { work.under_way.push(text) }
        }
    }
    if rto.first.is_some_and(|first| first.censored) {
        work.under_way.extend(run.timeline.shards.iter().filter_map(|line| failover(run, line)));
    }
    work
}

/// Describes a failover of the shard that began but was neither aborted nor completed.
fn failover(run: &Run, line: &ShardLine) -> Option<String> {
    let is_step = |mark: &&MarkAt| !matches!(mark.mark, Mark::Suspected | Mark::Declared | Mark::Routed);
    let last = line.marks.iter().filter(is_step).max_by_key(|mark| mark.at)?;
    let begun = matches!(last.mark, Mark::Elected | Mark::Fenced | Mark::Promoting);
    let promoted = line.promotions.last().is_some_and(|promotion| promotion.at >= last.at);
    let age = run.records.end.0.saturating_sub(last.at.0);
    (begun && !promoted && age <= RECENT_US)
        .then(|| format!("a failover that had begun {:.1} s before the end", age as f64 / 1e6))
}
