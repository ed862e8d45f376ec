//! Checks that a run has shown the facts of `probe.evidence`. A fault can have an effect and still miss its purpose, as an upgrade does
//! that restarts the same program.

use super::transactions::Promises;
use crate::measure::Measurement;
use crate::measure::transactions::CONCURRENT_MIN;
use crate::record::witnessed::Witnessed;
use crate::record::{
    Action, Fact, FaultKind, FaultRecord, Instant, NodeClass, NodeIndex, NodeInfo, Operation, Outcome,
    Records, Role,
};
use std::collections::BTreeMap;

/// A fact which shows that a fault has served its purpose. The scenario's type `Evidence` explains each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StoryFact {
    Failover,
    Writer,
    Lag,
    DataGone,
    OtherRelease,
    Inventory,
    Contention,
}

const NO_FAILOVER: &str =
    "no failover took place. If the deployment has no automatic one, leave this drill out with `without`";

const OVERWRITTEN_LOSS: &str = "reads have missed acknowledged writes that were overwritten later, so the run cannot show whether \
    those writes were lost. Use the workload `append`";

/// Adds a sentence to `missing_evidence` for each required fact that the run has not shown, which keeps the run from
/// passing. A fact that this backend cannot show, or shows only in part, goes to `limits_of_evidence` instead, which
/// does not.
pub(super) fn note_missing(
    required: &[StoryFact],
    promises: &Promises,
    records: &Records,
    measured: &mut Measurement,
) {
    let witnessed = records.programs.as_ref().and_then(|it| it.witnessed.as_ref());
    let inside = witnessed.filter(|it| it.sees_inside);
    for evidence in required {
        let (missing, limit) = match (evidence, inside) {
            (StoryFact::Failover, _) => {
                ((measured.failover.count == 0).then(|| NO_FAILOVER.to_owned()), None)
            }
            (StoryFact::Contention, _) => (lack_of_contention(promises, records, measured), None),
            (StoryFact::Lag, _) => (
                lack_of_lag(records).or_else(|| lack_of_writer(records, inside?)),
                inside.and_then(|seen| unproven_writer(records, seen)),
            ),
            (StoryFact::Inventory, _) => {
                let why = witnessed.map_or(Some("a model has none"), |it| it.lack_of_inventory.as_deref());
                (None, why.map(|why| format!("your own data was not compared: {why}")))
            }
            (StoryFact::Writer, Some(seen)) => {
                (lack_of_writer(records, seen), unproven_writer(records, seen))
            }
            (StoryFact::DataGone, Some(seen)) => (lack_of_data_loss(records, seen), kept_volumes(seen)),
            (StoryFact::OtherRelease, Some(seen)) => (lack_of_other_release(records, seen), None),
            (other, _) => (
                None,
                Some(format!(
                    "only real programs in virtual time can show the evidence {}",
                    serde_json::json!(other)
                )),
            ),
        };
        measured.missing_evidence.extend(missing);
        measured.limits_of_evidence.extend(limit);
    }
}

/// The final state of a register shows only its last write. A stale read may be the only trace of an earlier write that was lost.
pub(super) fn note_overwritten_losses(records: &Records, measured: &mut Measurement) {
    let overwrites =
        |operation: &Operation| matches!(operation.action, Action::Write(_) | Action::Cas { .. });
    if measured.reads.stale > 0 && records.history.operations.iter().any(overwrites) {
        measured.missing_evidence.push(OVERWRITTEN_LOSS.to_owned());
    }
}

/// Returns why the run could not have shown an anomaly, or `None` if it could.
fn lack_of_contention(promises: &Promises, records: &Records, measured: &Measurement) -> Option<String> {
    let concurrent = measured.concurrent.unwrap_or(0);
    if concurrent < CONCURRENT_MIN {
        return Some(format!(
            "consistency was not tested, because only {concurrent} of the {CONCURRENT_MIN} necessary operations were concurrent"
        ));
    }
    let abilities = records.transactions.as_ref().and_then(|it| it.abilities.as_ref());
    let is_demanded = promises.demand.or(promises.demand_of_replicas).is_some();
    let has_none = records.transactions.is_none() || abilities.is_some_and(|it| it.statements.is_empty());
    if !is_demanded && has_none {
        return None;
    }
    let Some(transactions) = &measured.transactions else {
        return Some(
            "the demanded model was not tested, because only the built-in clients run transactions"
                .to_owned(),
        );
    };
    if let Some(why) = &transactions.why_untested {
        let help = if is_demanded {
            ""
        } else {
            ". To do without them, set `drills: {consistency: {transactions: 0}}`"
        };
        return Some(format!("transactions were not tested: {why}{help}"));
    }
    if records.transactions.iter().flat_map(|it| &it.all).any(|it| it.stalls && it.completed.is_none()) {
        return Some("the load ended while the holder of a lock still stalled".to_owned());
    }
    if transactions.replicas.as_ref().is_some_and(|it| it.reads > 0) {
        None
    } else if abilities.is_some_and(|it| it.reads_replicas) {
        Some("reads from replicas were not tested, because none was answered".to_owned())
    } else {
        promises.demand_of_replicas.map(|_| {
            "`demand_of_replicas` was not tested, because the clients read from no replica. Set `reads_from` of the `client`".to_owned()
        })
    }
}

fn node(records: &Records, index: NodeIndex) -> &NodeInfo {
    &records.topology.nodes[usize::from(index.0)]
}

fn cuts(records: &Records) -> impl Iterator<Item = (u32, &FaultRecord)> {
    (0..).zip(&records.journal.faults).filter(|(_, fault)| fault.fault_kind() == FaultKind::Cut)
}

/// Returns the writes that began between these moments.
fn writes(records: &Records, from: Instant, until: Option<Instant>) -> impl Iterator<Item = &Operation> {
    let all = records.history.operations.iter();
    all.filter(move |it| it.is_write() && it.invoked > from && until.is_none_or(|until| it.invoked < until))
}

/// Returns the data nodes among the targets of a cut. Only the primaries count if there are any, because a machine may also have a replica.
fn isolated(records: &Records, cut: &FaultRecord) -> Vec<NodeIndex> {
    let earlier = records.observations.iter().take_while(|seen| seen.instant < cut.began);
    let roles =
        BTreeMap::from_iter(earlier.filter_map(|seen| {
            if let Fact::Role(role) = seen.fact { Some((seen.node, role)) } else { None }
        }));
    let data = cut.targets.iter().copied().filter(|it| node(records, *it).class == NodeClass::Data);
    let (primaries, others): (Vec<_>, _) = data.partition(|it| roles.get(it) == Some(&Role::Primary));
    if primaries.is_empty() { others } else { primaries }
}

/// Returns why the run does not show that a writer reached an isolated data node during every partition, or `None` if
/// it does. A run without a partition lacks this evidence, but a partition that isolates no data node is ignored.
fn lack_of_writer(records: &Records, seen: &Witnessed) -> Option<String> {
    if cuts(records).next().is_none() {
        return Some("no partition took place".to_owned());
    }
    for (at, cut) in cuts(records) {
        let nodes = isolated(records, cut);
        let is_reached = nodes.iter().any(|it| seen.reached.contains(&(at, *it)))
            && writes(records, cut.began, cut.healed).next().is_some();
        if !is_reached && let Some(first) = nodes.first() {
            let name = &node(records, *first).name;
            return Some(format!(
                "no writer reached {name} while it was isolated, so the run cannot show what it would lose. Give the `client` the address of each member"
            ));
        }
    }
    None
}

/// An acknowledged write proves nothing here, because the client does not know which node behind a service has taken it.
fn unproven_writer(records: &Records, seen: &Witnessed) -> Option<String> {
    let mut nodes =
        cuts(records).flat_map(|(at, cut)| isolated(records, cut).into_iter().map(move |it| (at, it)));
    nodes.any(|it| seen.unreadable.contains(&it)).then(|| {
        "the traffic that reached the isolated primary shows no value of the workload, so it may have been only health checks".to_owned()
    })
}

/// Returns why the run shows no lag: every write to the shard during the first partition has failed, or there was none.
fn lack_of_lag(records: &Records) -> Option<String> {
    let has_lagged = cuts(records).next().is_some_and(|(at, cut)| {
        let end = records.journal.faults.get(at as usize + 1).map(|next| next.began).or(cut.healed);
        let is_of_shard = |write: &Operation| {
            let shard = records.history.keys[write.key.0 as usize].shard;
            cut.targets.iter().any(|it| node(records, *it).shard.is_none_or(|own| own == shard))
        };
        writes(records, cut.began, end).any(|it| is_of_shard(it) && !matches!(it.outcome, Outcome::Fail(_)))
    });
    (!has_lagged).then(|| "the primary got no write while replication stalled, so no replica lagged. Raise the rate of the workload".to_owned())
}

/// Returns why the run does not show that data was destroyed: no fault could destroy a volume, or the data of a target
/// survived in a shared path. Returns `None` if the data is gone.
fn lack_of_data_loss(records: &Records, seen: &Witnessed) -> Option<String> {
    // Kubernetes loses a volume by a planned command.
    let destroys = |fault: &&FaultRecord| {
        matches!(fault.fault_kind(), FaultKind::Crash | FaultKind::Restore) || fault.planned
    };
    let targets = Vec::from_iter(records.journal.faults.iter().filter(destroys).flat_map(|it| &it.targets));
    if targets.is_empty() {
        return Some("no fault destroyed a volume".to_owned());
    }
    let (at, path) = seen.kept_data.iter().find(|(at, _)| targets.contains(&at))?;
    Some(format!(
        "the data of {} survived in {path}, which it shares with another container or with its host. Give the data a named volume or a claim of its own",
        node(records, *at).name
    ))
}

fn kept_volumes(seen: &Witnessed) -> Option<String> {
    let paths = Vec::from_iter(seen.kept_volumes.iter().map(String::as_str)).join(", ");
    (!paths.is_empty())
        .then(|| format!("the restore assumes that these shared volumes survive the data nodes: {paths}"))
}

/// Returns why an upgrade has not run another release. Returns `None` if it has, or if no upgrade was recorded. The
/// other members may run another program of the same image, so they count only if no data node was upgraded.
fn lack_of_other_release(records: &Records, seen: &Witnessed) -> Option<String> {
    let (data, others): (Vec<_>, Vec<_>) =
        seen.upgraded.as_ref()?.iter().partition(|(at, _)| node(records, *at).class == NodeClass::Data);
    if data.is_empty() && others.is_empty() {
        return Some(
            "no member ran another image. Give `--upgrade-to` an image that differs from the present one"
                .to_owned(),
        );
    }
    let &(at, _) = if data.is_empty() { others } else { data }
        .into_iter()
        .find(|(_, is_new): &&(NodeIndex, bool)| !is_new)?;
    Some(format!(
        "{} ran the same program with the new image. Check that this image has another release, and that no volume covers the program",
        node(records, at).name
    ))
}
