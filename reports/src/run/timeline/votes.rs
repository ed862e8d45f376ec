//! Describes failed attempts at a failover, such as split votes and leaders that gave up.

use crate::run::lanes::node_name;
use crate::text::ms;
use firedrill_checkers::record::{Fact, FaultKind, Instant, Mark, NodeIndex, Records, Role, Shard, SimTime};
use firedrill_contract::flat::FlatMap;
use firedrill_contract::terms::CompactSort;

/// Candidates that stand within this time of the first, in microseconds, compete for the same votes.
const TOGETHER: u64 = 1_000_000;

/// If so many of the following elections are lost by a candidate without a rival, something other than the split vote is the cause.
const LOST_ALONE: usize = 3;

/// An election that was split between candidates.
pub(crate) struct SplitVote {
    /// When the last candidate stood.
    pub at: Instant,
    /// What happened, and how long it was until a node was elected.
    pub text: String,
}

/// The candidates of one epoch of a shard, with the moments at which they stood.
type Candidates = Vec<(Instant, NodeIndex)>;

/// The split votes since the first fault, in order.
pub(crate) fn split_votes(records: &Records) -> Vec<SplitVote> {
    let begin = records.journal.faults.first().map_or(SimTime(0), |fault| fault.began.at);
    let mut rounds: FlatMap<(Shard, u64), Candidates> = FlatMap::new();
    let mut winners: Vec<(Shard, u64, SimTime)> = Vec::new();
    let mut epochs: FlatMap<(NodeIndex, Shard), u64> = FlatMap::new();
    let mut candidates: Vec<(NodeIndex, Shard)> = Vec::new();
    // A node announces its role and its new epoch at the same moment, in either order.
    for moment in records.observations.chunk_by(|a, b| (a.node, a.instant.at) == (b.node, b.instant.at)) {
        let mut stands = None;
        for seen in moment {
            let node = (seen.node, seen.shard);
            match seen.fact {
                Fact::Epoch(epoch) if epochs.insert(node, epoch) != Some(epoch) => stands = Some(seen),
                Fact::Role(role) => {
                    candidates.retain(|candidate| *candidate != node);
                    candidates.extend((role == Role::Candidate).then_some(node));
                    stands = Some(seen);
                }
                Fact::Mark { mark: Mark::Elected, .. } => {
                    winners.push((seen.shard, epochs.get(&node).copied().unwrap_or(0), seen.instant.at));
                }
                _ => {}
            }
        }
        if let Some(seen) =
            stands.filter(|seen| seen.instant.at >= begin && candidates.contains(&(seen.node, seen.shard)))
            && let Some(epoch) = epochs.get(&(seen.node, seen.shard))
        {
            rounds.entry((seen.shard, *epoch)).or_default().push((seen.instant, seen.node));
        }
    }
    let lost = rounds
        .iter()
        .filter(|(round, _)| !winners.iter().any(|(shard, epoch, _)| (*shard, *epoch) == **round));
    let mut found: Vec<SplitVote> = lost
        .clone()
        .filter_map(|((shard, _), candidates)| {
            let began = candidates[0].0.at;
            let elected = winners.iter().find(|(of, _, at)| of == shard && *at >= began).map(|(.., at)| *at);
            let lost_alone = lost.clone().filter(|((of, _), later)| {
                let at = later[0].0.at;
                of == shard && later.len() == 1 && at > began && elected.is_none_or(|elected| at < elected)
            });
            if lost_alone.count() < LOST_ALONE { split(records, candidates, elected) } else { None }
        })
        .collect();
    found.compact_sort_by_key(|split| split.at);
    found
}

/// The split vote, if several candidates stood together and could reach each other.
fn split(records: &Records, candidates: &Candidates, elected: Option<SimTime>) -> Option<SplitVote> {
    let first = candidates[0].0.at;
    let together = || candidates.iter().filter(|(at, _)| at.at.0 - first.0 <= TOGETHER);
    let mut names: Vec<String> = together().map(|(_, node)| node_name(records, *node)).collect();
    names.compact_sort();
    names.dedup();
    // Candidates on different sides of a cut, or beside too few voters, lose for that reason.
    let was_hindered = records.journal.faults.iter().any(|fault| {
        let is_active = fault.began.at <= first && fault.healed.is_none_or(|healed| healed.at > first);
        is_active
            && fault.fault_kind() == FaultKind::Cut
            && together().any(|(_, node)| fault.targets.contains(node))
    });
    let at = together().next_back()?.0;
    let then = match elected {
        Some(elected) => format!("a leader was elected only {} later", ms(elected.as_ms() - first.as_ms())),
        None => "no leader was elected until the end".to_owned(),
    };
    let text = format!(
        "split vote: {} stood as candidates at the same time and none got a majority; {then}",
        names.join(", ")
    );
    (names.len() > 1 && !was_hindered).then_some(SplitVote { at, text })
}

/// The first failover that its elected leader gave up before it promoted a replica, with the reason that it logged.
pub(crate) fn given_up(records: &Records) -> Option<String> {
    let begin = records.journal.faults.first().map_or(SimTime(0), |fault| fault.began.at);
    let mut leaders: Vec<(NodeIndex, Shard)> = Vec::new();
    let aborted = records.observations.iter().filter(|seen| seen.instant.at >= begin).find(|seen| {
        let node = (seen.node, seen.shard);
        match seen.fact {
            Fact::Mark { mark: Mark::Elected, .. } => leaders.push(node),
            Fact::Mark { mark: Mark::Promoted, .. } => leaders.retain(|(_, shard)| *shard != seen.shard),
            _ => {}
        }
        matches!(seen.fact, Fact::Mark { mark: Mark::Aborted, .. }) && leaders.contains(&node)
    })?;
    let later = || records.observations.iter().filter(|seen| seen.instant.at >= aborted.instant.at);
    let reason = later().find_map(|seen| match &seen.fact {
        Fact::Note(note) if (seen.node, seen.instant.at) == (aborted.node, aborted.instant.at) => {
            // The name of an event in Sentinel's log, such as `-failover-abort-no-good-slave`.
            note.split(' ').next().filter(|event| event.starts_with('-'))
        }
        _ => None,
    });
    let reason = reason.map_or(String::new(), |reason| format!(" ({reason})"));
    let is_next = |fact: &Fact| matches!(fact, Fact::Mark { mark: Mark::Elected, .. });
    let then = match later().find(|seen| seen.shard == aborted.shard && is_next(&seen.fact)) {
        Some(next) => format!(
            "the next leader was elected {} later",
            ms(next.instant.at.as_ms() - aborted.instant.at.as_ms())
        ),
        None => "no other leader was elected".to_owned(),
    };
    let leader = node_name(records, aborted.node);
    Some(format!("the elected leader, {leader}, gave the failover up{reason}; {then}"))
}
