//! Divides the time after a fault into the steps with which Kubernetes brings the struck pod back.

use super::lanes::outage_fault;
use crate::result::StoredRun;
use firedrill_checkers::record::{Fact, KubernetesEvent, NodeClass, Note, PodChange, Role};

pub(crate) struct PodStep<'a> {
    pub name: &'static str,
    /// The line of the timeline that ends it.
    pub event: &'a str,
    /// Its beginning and its end, in milliseconds after the fault.
    pub span: (f64, f64),
}

/// The stages of a pod's return, in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Detection,
    Eviction,
    Scheduling,
    Start,
    Readiness,
    Routing,
}

impl Stage {
    fn name(self) -> &'static str {
        match self {
            Stage::Detection => "detection",
            Stage::Eviction => "eviction",
            Stage::Scheduling => "scheduling",
            Stage::Start => "start",
            Stage::Readiness => "readiness",
            Stage::Routing => "routing",
        }
    }

    fn ended_by(event: &KubernetesEvent<'_>, pod: &str) -> Option<Stage> {
        match event {
            KubernetesEvent::Route { pods } if pods.contains(&pod) => Some(Stage::Routing),
            KubernetesEvent::Pod { name, change } if *name == pod => match change {
                PodChange::NotReady => Some(Stage::Detection),
                PodChange::Gone => Some(Stage::Eviction),
                PodChange::Scheduled => Some(Stage::Scheduling),
                PodChange::Started => Some(Stage::Start),
                PodChange::Ready => Some(Stage::Readiness),
                PodChange::Terminating | PodChange::Other => None,
            },
            _ => None,
        }
    }
}

fn divide<'a>(events: impl Iterator<Item = (f64, &'a str)>, pod: &str) -> Vec<PodStep<'a>> {
    let mut steps = Vec::<PodStep<'a>>::new();
    let mut passed = None;
    for (at, text) in events {
        let event = KubernetesEvent::parse(text);
        // Kubernetes need not detect what it was told to do.
        if event == (KubernetesEvent::Pod { name: pod, change: PodChange::Terminating }) {
            passed = passed.max(Some(Stage::Detection));
        }
        let Some(stage) = Stage::ended_by(&event, pod) else { continue };
        // A route that comes before the pod is ready has not brought it back.
        let is_early_route = stage == Stage::Routing && passed < Some(Stage::Readiness);
        if Some(stage) > passed && !is_early_route {
            let from = steps.last().map_or(0.0, |last| last.span.1);
            steps.push(PodStep { name: stage.name(), event: text, span: (from, at) });
            passed = Some(stage);
        }
    }
    steps
}

/// Returns the pod that the fault of the outage has struck, with the steps that Kubernetes has taken for it.
pub(crate) fn of(run: &StoredRun) -> Option<(&str, Vec<PodStep<'_>>)> {
    let records = &run.records;
    let zero = outage_fault(records, Some(&run.measurement))?;
    let faults = records.journal.faults.iter().filter(|fault| fault.began.at == zero);
    let was_primary = |node| {
        let mut earlier = records.observations.iter().filter(|it| it.node == node && it.instant.at < zero);
        earlier
            .rfind(|it| matches!(it.fact, Fact::Role(_)))
            .is_some_and(|it| matches!(it.fact, Fact::Role(Role::Primary)))
    };
    let targets = faults
        .flat_map(|fault| &fault.targets)
        .filter_map(|node| Some((*node, records.topology.nodes.get(usize::from(node.0))?)));
    let pod = &*targets
        .filter(|(_, it)| it.class == NodeClass::Data)
        .min_by_key(|(node, _)| !was_primary(*node))?
        .1
        .host;
    let events = records.observations.iter().filter(|it| it.instant.at >= zero).filter_map(|it| {
        let Fact::Note(note) = &it.fact else { return None };
        let Note::Kubernetes(event) = Note::parse(note) else { return None };
        Some((it.instant.at.as_ms() - zero.as_ms(), event))
    });
    Some((pod, divide(events, pod))).filter(|(_, steps)| !steps.is_empty())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_deleted_pod_needs_no_detection_and_other_pods_do_not_count() {
        let events = [
            "pod db-1 is being deleted",
            "pod db-1 is not ready",
            "pod db-10 is gone",
            "pod db-1 is gone",
            "Service all leads to db-0, db-1",
            "pod db-1 has started",
            "pod db-1 is ready",
            "Service db leads to db-10",
            "Service db leads to db-0, db-1",
        ];
        let steps = super::divide((0..).map(f64::from).zip(events), "db-1");
        assert_eq!(
            Vec::from_iter(steps.iter().map(|step| (step.name, step.span))),
            [
                ("eviction", (0.0, 3.0)),
                ("start", (3.0, 5.0)),
                ("readiness", (5.0, 6.0)),
                ("routing", (6.0, 8.0))
            ]
        );
    }
}
