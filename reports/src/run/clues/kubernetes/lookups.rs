//! Explains an outage by the DNS lookups that failed during it.
//!
//! Lookups fail in many runs without doing harm. So they count only if the outage ended with them, or if the failover stalled while they failed.

use super::SECOND_US;
use crate::analysis::cover::listed;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::run::clues::outage::Outage;
use crate::run::clues::pods::cluster_of;
use crate::run::clues::{Scene, clue, time};
use crate::run::lanes::Absence;
use crate::text::count;
use firedrill_checkers::record::cluster::{FailedLookups, LookupFailure};
use firedrill_checkers::record::{ClueGroup, NodeClass, SimTime};
use firedrill_contract::terms::CompactSort;
use std::collections::{BTreeMap, BTreeSet};

/// A resolver waits this long for an answer by default.
const TIMEOUT_US: u64 = 5 * SECOND_US;
/// An outage that ends within this time after the last failure has ended with it. A container may first have to restart.
const FOLLOWS_WITHIN_US: u64 = 20 * SECOND_US;
const ASKERS_MAX: usize = 3;

/// The failures of a run that have one reason.
struct Series<'a> {
    failure: &'a LookupFailure,
    in_outage: Vec<&'a FailedLookups>,
    /// The time of the last failure, which may lie after the outage.
    last: SimTime,
}

/// Whether the asker takes part in the writes or in the failover. The lookups of an isolated member fail because of its isolation.
fn has_part(scene: &Scene, failed: &FailedLookups) -> bool {
    let in_pod = scene.pod_of(&failed.asker, failed.at).into_iter().flat_map(|it| &it.pod.containers);
    let members = Vec::from_iter(in_pod.map(|it| &it.member).chain([&failed.asker]));
    let mut lanes = scene.lanes.lanes.iter().filter(|lane| members.contains(&&lane.name));
    let is_isolated = lanes
        .clone()
        .flat_map(|lane| &lane.absences)
        .any(|it| it.what == Absence::Cut && (it.from..=it.until).contains(&failed.at));
    let decides = |name: &String| {
        scene.setup().is_some_and(|it| it.voters.contains(name) || it.operators.contains(name))
    };
    let is_cut_client = scene
        .records
        .cut_clients
        .iter()
        .any(|it| scene.name(it.client) == failed.asker && (it.from..=it.until).contains(&failed.at));
    !is_isolated
        && !is_cut_client
        && lanes.any(|lane| {
            lane.class != NodeClass::Service || scene.proxy_in(&lane.name).is_some() || decides(&lane.name)
        })
}

/// Returns a pod that ran, but was not ready and so had no records under this name. The name of a pod that is gone hides nothing.
fn hidden_pod<'a>(scene: &Scene<'a>, failed: &FailedLookups) -> Option<&'a str> {
    let label = failed.name.split('.').next()?;
    // The records do not say which pods a Service selects. A headless one is usually named after their StatefulSet.
    let is_named = |pod: &str| pod.rsplit_once('-').is_some_and(|(set, _)| label.starts_with(set));
    let is_of_pod = scene.pods().iter().any(|pod| pod.name == label);
    let servers =
        scene.lanes.lanes.iter().filter(|lane| matches!(lane.class, NodeClass::Data | NodeClass::Arbiter));
    let mut running = servers.filter_map(|lane| scene.pod_of(&lane.name, failed.at));
    let hidden = running.find(|it| {
        (it.pod.name == label || !is_of_pod && is_named(&it.pod.name))
            && it.container.running.include(failed.at)
            && !it.pod.ready.include(failed.at)
            && !it.pod.cut_off.include(failed.at)
            && it.pod.deletion.is_none_or(|deletion| failed.at < deletion.at)
    });
    hidden.map(|it| it.pod.name.as_str())
}

fn series_of<'a>(scene: &Scene<'a>, outage: &Outage) -> Vec<Series<'a>> {
    let all = cluster_of(scene.records).map_or(&[][..], |it| &it.failed_lookups);
    let usual = BTreeSet::from_iter(all.iter().filter(|it| it.at < scene.first_fault).map(|it| &it.name));
    let mut by_reason = BTreeMap::<&LookupFailure, Series>::new();
    for failed in all.iter().filter(|it| it.at >= outage.from && !usual.contains(&it.name)) {
        let failure = &failed.failure;
        if has_part(scene, failed)
            && (*failure != LookupFailure::NoSuchName || hidden_pod(scene, failed).is_some())
        {
            let series = by_reason.entry(failure).or_insert(Series {
                failure,
                in_outage: Vec::new(),
                last: failed.at,
            });
            series.in_outage.extend((failed.at < outage.until).then_some(failed));
            series.last = failed.at;
        }
    }
    by_reason.into_values().filter(|series| !series.in_outage.is_empty()).collect()
}

impl Series<'_> {
    fn from(&self) -> SimTime {
        self.in_outage[0].at
    }

    fn is_timeout(&self) -> bool {
        !matches!(self.failure, LookupFailure::ServerFailure | LookupFailure::NoSuchName)
    }

    /// Whether these failures filled a third of the outage, which ended soon after them.
    fn has_ended_with(&self, outage: &Outage) -> bool {
        let until = SimTime(self.last.0 + if self.is_timeout() { TIMEOUT_US } else { SECOND_US });
        outage.is_filled_by(self.from(), until)
            && (self.last.0..until.0 + FOLLOWS_WITHIN_US).contains(&outage.until.0)
    }

    fn reason(&self, scene: &Scene) -> String {
        match self.failure {
            LookupFailure::LostServer(node) => format!(
                "a pod of CoreDNS on {node} could not be reached. Firedrill assumes that it runs there, \
                 so set `dns_pods: 0` if CoreDNS runs on other nodes than your pods"
            ),
            LookupFailure::CutOff => "their node was partitioned from the control plane".to_owned(),
            LookupFailure::Silence | LookupFailure::ServerFailure => "the DNS server was down".to_owned(),
            LookupFailure::NoSuchName => {
                let pod = hidden_pod(scene, self.in_outage[0]).unwrap_or_default();
                format!("{pod} was running but not ready, and a headless Service names only its ready pods")
            }
        }
    }

    fn clue(&self, scene: &Scene) -> Clue {
        let total: u64 = self.in_outage.iter().map(|it| u64::from(it.count)).sum();
        let mut askers =
            Vec::from_iter(BTreeSet::from_iter(self.in_outage.iter().map(|it| it.asker.clone())));
        // The servers' lookups say more than those of the clients.
        askers.compact_sort_by_key(|name| scene.lives_of(name).is_empty());
        if askers.len() > ASKERS_MAX + 1 {
            let others = askers.split_off(ASKERS_MAX).len();
            askers.push(format!("{others} others"));
        }
        let last = self.in_outage.last().map_or(self.last, |it| it.at);
        let name = &self.in_outage[0].name;
        let (period, lookups, example) = match total {
            1 => (format!("At {}", time(last)), "a DNS lookup".to_owned(), format!("for {name}")),
            _ => (
                format!("From {} to {}", time(self.from()), time(last)),
                format!("{} DNS lookups", count(total)),
                format!("first for {name}"),
            ),
        };
        let verb = if self.is_timeout() { "timed out" } else { "failed" };
        let text = format!(
            "{period}, {lookups} by {} {verb}, {example}, because {}",
            listed(&askers),
            self.reason(scene)
        );
        clue(ClueKind::FailedLookups, "", self.from(), text, &[Symptom::Outage])
    }
}

/// Adds a clue for the failed lookups, unless another clue explains the outage fully. A fault of the DNS itself comes first. Any other
/// failure comes second, because a lost node ends its lookups and leaves its Services at the same time, so either can be the reason.
pub(in crate::run::clues) fn add_failures(scene: &Scene, outage: &Outage, clues: &mut Vec<Clue>) {
    let first = clues.iter().position(|it| it.explains.contains(&Symptom::Outage));
    let kind = first.map_or(ClueKind::ClientError, |first| clues[first].clue_kind());
    for series in series_of(scene, outage) {
        let is_of_fault = matches!(series.failure, LookupFailure::Silence | LookupFailure::ServerFailure);
        let has_ended_with = series.has_ended_with(outage);
        let leads = is_of_fault && has_ended_with;
        // Failed lookups can make the servers give up at any time.
        let has_stalled = kind.is(ClueGroup::Stall) && !outage.is_in_second_half(series.from());
        if leads || has_stalled || has_ended_with && (kind.is(ClueGroup::Delay) || kind.is(ClueGroup::Stall))
        {
            let position = first.map_or(clues.len(), |first| first + usize::from(!leads));
            return clues.insert(position, series.clue(scene));
        }
    }
}
