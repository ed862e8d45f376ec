//! Runs one probe of a container, as `pkg/kubelet/prober/worker.go` does.

use super::handlers::{Failure, Handler, Place};
use crate::{SECOND, is_due, view};
use firedrill_binary::orchestration::{Runtime, Sentence};
use serde_json::Value;
use std::time::Duration;

pub(super) const STARTUP: &str = "startupProbe";
pub(super) const LIVENESS: &str = "livenessProbe";
pub(super) const READINESS: &str = "readinessProbe";

#[derive(Clone, Default)]
pub(super) struct Probe {
    /// The name of its field, for messages.
    field: &'static str,
    /// It is null if the container has no such probe, which then always passes.
    spec: Value,
    /// The ticker runs from the pod's admission on, whatever the container does. Only a trigger sets it anew.
    next_tick: Duration,
    next_trigger: Option<Duration>,
    /// The end of the initial delay.
    not_before: Duration,
    /// The probe has not had a step since the container started, or since a change of the pod has triggered it.
    is_new: bool,
    open: Option<Handler>,
    verdict: Option<bool>,
    /// The last result, and how often it has come in a row.
    streak: (bool, u64),
    last_failure: Option<Failure>,
}

impl Probe {
    pub(super) fn new(field: &'static str, spec: view::Probe<'_>, now: Duration) -> Probe {
        Probe { field, spec: spec.0.clone(), next_tick: now, ..Probe::default() }
    }

    pub(super) fn spec(&self) -> view::Probe<'_> {
        view::Probe(&self.spec)
    }

    pub(super) fn reset(&mut self, now: Duration) {
        self.not_before = now + self.spec().initial_delay();
        self.is_new = true;
        self.verdict = None;
        self.streak = (false, 0);
    }

    /// Lets a readiness probe that does not pass yet run at once.
    pub(super) fn trigger(&mut self) {
        self.is_new |= !self.passes();
    }

    pub(super) fn trigger_at(&mut self, time: Duration) {
        self.next_trigger = Some(time);
    }

    pub(super) fn passes(&self) -> bool {
        self.spec.is_null() || self.verdict == Some(true)
    }

    /// Whether it does not pass, and its last attempt has failed.
    pub(super) fn is_failing(&self) -> bool {
        !self.passes() && self.last_failure.is_some()
    }

    pub(super) fn has_failed(&self) -> bool {
        self.verdict == Some(false)
    }

    /// Continues a sentence about the container.
    pub(super) fn complaint(&self) -> String {
        match &self.last_failure {
            Some(why) => format!("fails its {} ({why})", self.field),
            None => format!("has not passed its {} yet", self.field),
        }
    }

    pub(super) fn note_of_stop(&self) -> String {
        match &self.last_failure {
            Some(why) => Sentence::StoppedForProbe.with(&[&self.field, why]),
            None => format!("the kubelet stops it, because it {}", self.complaint()),
        }
    }

    pub(super) fn step(&mut self, place: &mut Place<'_>, node: usize, container: view::Container<'_>) {
        while !self.spec.is_null() && (self.open.is_some() || self.is_due(place.runtime)) {
            let Some(result) = Handler::poll(&mut self.open, place, |place| {
                Handler::of_probe(place, node, container, view::Probe(&self.spec))
            }) else {
                return;
            };
            self.count(result);
        }
    }

    fn is_due(&mut self, runtime: &mut dyn Runtime) -> bool {
        if self.next_trigger.take_if(|at| is_due(runtime, *at)).is_some() {
            self.trigger();
        }
        let now = runtime.now();
        let is_new = std::mem::take(&mut self.is_new);
        // Earlier ticks found no started container. But its start triggers the readiness probe at once (`UpdatePodStatus`).
        let is_triggered = if is_new { self.field == READINESS } else { self.next_tick <= now };
        if is_new && is_triggered {
            self.next_tick = now;
        }
        while is_due(runtime, self.next_tick) {
            self.next_tick += self.spec().period().max(SECOND);
        }
        is_triggered && self.not_before <= now
    }

    fn count(&mut self, result: Result<(), Failure>) {
        let is_success = result.is_ok();
        self.last_failure = result.err();
        // The kubelet throws an error of the runtime away.
        if matches!(self.last_failure, Some(Failure::NotStarted(_))) {
            return;
        }
        self.streak = (is_success, if self.streak.0 == is_success { self.streak.1 + 1 } else { 1 });
        let threshold =
            if is_success { self.spec().success_threshold() } else { self.spec().failure_threshold() };
        if self.streak.1 >= threshold.unwrap_or(1) {
            self.verdict = Some(is_success);
        }
    }

    pub(super) fn close(&mut self, runtime: &mut dyn Runtime) {
        if let Some(handler) = self.open.take() {
            handler.close(runtime);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_results_in_a_row_reach_a_threshold() {
        let spec = serde_json::json!({ "successThreshold": 2, "failureThreshold": 3 });
        let mut probe = Probe::new(READINESS, view::Probe(&spec), Duration::ZERO);
        let after = |result: char| {
            probe.count(if result == '+' { Ok(()) } else { Err(Failure::Failed(String::new())) });
            if probe.passes() { '+' } else { '-' }
        };
        assert_eq!("+-++--+---".chars().map(after).collect::<String>(), "---++++++-");
    }

    #[test]
    fn a_command_that_could_not_start_does_not_count() {
        let spec = serde_json::json!({ "failureThreshold": 1 });
        let mut probe = Probe::new(LIVENESS, view::Probe(&spec), Duration::ZERO);
        probe.count(Err(Failure::NotStarted(String::new())));
        assert!(!probe.has_failed());
        probe.count(Err(Failure::Failed("it cannot run".to_owned())));
        assert!(probe.has_failed());
    }
}
