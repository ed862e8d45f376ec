//! Explains why the final reads did not show the final state of a shard.

use crate::meter::index::Run;
use crate::record::{Fact, Failure, NodeClass, NodeIndex, Operation, Outcome, Purpose};

/// Returns the reason as a clause that can follow "because".
pub(super) fn reason(run: &Run, shard: usize) -> String {
    let authority = run.finals.authority[shard].node;
    let mut reads = run.records.history.operations.iter().filter_map(|operation| match operation.purpose {
        Purpose::FinalRead { node } if run.shard_of(operation) == shard => Some((node, operation)),
        _ => None,
    });
    let name = |node: NodeIndex| &run.records.topology.nodes[usize::from(node.0)].name;
    let failed = reads.find(|(node, read)| !read.outcome.is_ok() && authority.is_none_or(|it| it == *node));
    match (failed, authority) {
        (Some((_, read)), _) if run.records.is_queue => {
            format!("the final read of the queue {}", failure(run, read))
        }
        (Some((node, read)), Some(_)) => format!("a final read from {} {}", name(node), failure(run, read)),
        (Some((node, read)), None) => {
            format!("no final read succeeded, and the first one from {} {}", name(node), failure(run, read))
        }
        (None, Some(node)) => format!("some keys were not read from {} at the end", name(node)),
        (None, None) => without_reads(run, shard),
    }
}

fn without_reads(run: &Run, shard: usize) -> String {
    let of_shard = if run.shards > 1 { format!(" of shard {shard}") } else { String::new() };
    let mut data = (0..).zip(&run.records.topology.nodes).filter(|(_, node)| {
        node.class == NodeClass::Data && node.shard.is_none_or(|own| usize::from(own.0) == shard)
    });
    match data.clone().next().is_some() && !data.any(|(at, _)| run.timeline.up_at_end(NodeIndex(at))) {
        true => format!("no data node{of_shard} was running when the run ended"),
        false => format!("the history has no final reads{of_shard}"),
    }
}

/// Says how a read failed, in the words of its client if it gave any.
fn failure(run: &Run, read: &Operation) -> String {
    // A client reports a reason just before it completes the read, and does not repeat the same one.
    let meanwhile = read.invoked..=read.completed.unwrap_or(read.invoked);
    let reported = run.records.observations.iter().rev().find_map(|seen| match &seen.fact {
        Fact::Note(text) if seen.node == read.client && meanwhile.contains(&seen.instant) => Some(text),
        _ => None,
    });
    // Only real clients always record their reasons. The notes of models would make the result differ in a replay.
    let reported = if run.records.programs.is_some() { reported } else { None };
    match (&read.outcome, reported) {
        (Outcome::Fail(Failure::Other) | Outcome::Info(Failure::Other), Some(text)) => {
            format!("failed with `{text}`")
        }
        (Outcome::Fail(why) | Outcome::Info(why), _) if read.completed.is_some() => match why {
            Failure::Timeout => "got no answer",
            Failure::Unreachable | Failure::NoRoute => "could not connect",
            Failure::Disconnected => "lost its connection",
            Failure::Other => "failed",
            _ => "was refused",
        }
        .to_owned(),
        _ => "got no answer".to_owned(),
    }
}
