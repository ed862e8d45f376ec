//! Divides the time after a fault into the steps with which Kubernetes brings the struck pod back.

use super::lanes::outage_fault;
use crate::result::StoredRun;
use firedrill_checkers::record::{Fact, KUBERNETES_STEP, NodeClass, Role, Sentence};

pub(crate) struct PodStep<'a> {
    pub name: &'static str,
    /// The line of the timeline that ends it.
    pub event: &'a str,
    /// Its beginning and its end, in milliseconds after the fault.
    pub span: (f64, f64),
}

const NAMES: [&str; 6] = ["detection", "eviction", "scheduling", "start", "readiness", "routing"];
const DETECTION: usize = 0;
const READINESS: usize = 4;
const ROUTING: usize = 5;

/// Returns the index of the step that an event ends for this pod.
fn ended_by(event: &str, pod: &str) -> Option<usize> {
    if let Some([_, backends]) = Sentence::Route.read(event).as_deref() {
        return backends.split(", ").any(|name| name == pod).then_some(ROUTING);
    }
    [
        Sentence::PodNotReady,
        Sentence::PodGone,
        Sentence::PodScheduled,
        Sentence::PodStarted,
        Sentence::PodReady,
    ]
    .iter()
    .position(|step| step.read(event).is_some_and(|values| values[0] == pod))
}

fn divide<'a>(events: impl Iterator<Item = (f64, &'a str)>, pod: &str) -> Vec<PodStep<'a>> {
    let mut steps = Vec::<PodStep<'a>>::new();
    let mut next = DETECTION;
    let deletions = [Sentence::PodDeleted, Sentence::PodEvicted].map(|step| step.with(&[&pod]));
    for (at, event) in events {
        // Kubernetes need not detect what it was told to do.
        if deletions.iter().any(|words| words == event) {
            next = next.max(DETECTION + 1);
        }
        if let Some(step) =
            ended_by(event, pod).filter(|it| *it >= next && (*it != ROUTING || next > READINESS))
        {
            steps.push(PodStep {
                name: NAMES[step],
                event,
                span: (steps.last().map_or(0.0, |last| last.span.1), at),
            });
            next = step + 1;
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
    let events =
        records.observations.iter().filter(|it| it.instant.at >= zero).filter_map(|it| match &it.fact {
            Fact::Note(note) => {
                Some((it.instant.at.as_ms() - zero.as_ms(), note.strip_prefix(KUBERNETES_STEP)?))
            }
            _ => None,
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
