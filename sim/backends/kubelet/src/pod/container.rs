//! Follows the life of one container: its hooks, the effects of its probes, its graceful stop and the back-off of its restarts.

use super::handlers::{Handler, Place};
use super::probes::{LIVENESS, Probe, READINESS, STARTUP};
use crate::object::{Object, timestamp};
use crate::{SECOND, UnreadyKind, is_due, view};
use firedrill_binary::orchestration::{Runtime, Sentence};
use serde_json::{Value, json};
use std::time::Duration;

/// The kubelet lists its containers this often (`genericPlegRelistPeriod`), and learns only then that one has started or ended.
pub(super) const RELIST: Duration = SECOND;
/// A container gets this much time after its signal, even if its hook has used up the grace period (`minimumGracePeriodInSeconds`).
const GRACE_MIN: Duration = Duration::from_secs(2);
/// The limits of the back-off, and the time after which it begins anew (`pkg/kubelet/kubelet.go`).
const BACK_OFF: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(300)];
const STABLE_AFTER: Duration = Duration::from_secs(600);
/// During a back-off, the kubelet looks at the pod again only after this time (`backOffPeriod`). It adds up to half as much, and
/// up to a second until its next tick.
const RETRY: Duration = Duration::from_secs(10);
const RETRY_JITTER: Duration = Duration::from_secs(6);
/// The time that the runtime needs to begin a hook, or to deliver a stop signal, for each of which it starts runc. Up to half as much
/// is added.
const RUNTIME_TIME: Duration = Duration::from_millis(40);
/// containerd reports this code for a container that a reboot has ended.
const UNKNOWN_EXIT: u8 = 255;
const OOM_KILLED: &str = "OOMKilled";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Init,
    Sidecar,
    Main,
}

#[derive(Clone)]
pub(super) struct Container {
    pub(super) kind: Kind,
    /// Its position in the slot, and its node once the pod has a slot.
    pub(super) index: usize,
    pub(super) node: usize,
    life: Option<Life>,
    last: Option<End>,
    pub(super) starts: u64,
    back_off: BackOff,
    restart: Restart,
    pub(super) listed: Listed,
    startup: Probe,
    liveness: Probe,
    pub(super) readiness: Probe,
}

#[derive(Clone)]
struct Life {
    began: Duration,
    image: String,
    stage: Stage,
    hook: Option<Handler>,
    gap: Gap,
    /// The time at which it has ended, and that at which the kubelet notices this.
    end: Option<(Duration, Duration)>,
    /// The kubelet stops it for a probe or a new image, and starts the next life before it lists its containers again.
    is_replaced: bool,
}

/// The end of the runtime's work on a hook or a signal, if that work has begun.
#[derive(Clone, Default)]
struct Gap(Option<Duration>);

impl Gap {
    /// Begins a gap unless one is open, and closes it when its time has passed.
    fn has_passed(&mut self, runtime: &mut dyn Runtime) -> bool {
        self.0.get_or_insert_with(|| runtime.now() + RUNTIME_TIME + runtime.jitter(RUNTIME_TIME / 2));
        self.0.take_if(|end| is_due(runtime, *end)).is_some()
    }
}

/// A container's state in the kubelet's last list. The pod's status and the probes follow this, and not the process.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Listed {
    starts: u64,
    /// The start of the life that runs.
    began: Option<Duration>,
    last: Option<End>,
    is_backing_off: bool,
}

/// How and when a life of a container has ended.
#[derive(Clone, Copy, PartialEq)]
struct End {
    code: u8,
    at: Duration,
    is_oom_killed: bool,
}

impl End {
    fn reason(self) -> &'static str {
        match self.code {
            _ if self.is_oom_killed => OOM_KILLED,
            0 => "Completed",
            _ => "Error",
        }
    }
}

impl Listed {
    pub(super) fn has_run(&self) -> bool {
        self.began.is_some() || self.last.is_some()
    }
}

#[derive(Clone, Default)]
struct Restart {
    at: Duration,
    /// The kubelet's first look at the pod that finds the back-off still in force.
    refused_at: Option<Duration>,
    /// The end of a life that the restart adds to the back-off.
    counted_end: Option<Duration>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    PostStart,
    Running,
    /// The hook runs until the deadline. A sidecar also `waits` for the other containers until then.
    PreStop {
        deadline: Duration,
        waits: bool,
        hook_has_ended: bool,
    },
    Signalled {
        deadline: Duration,
    },
}

/// The pause before the next restart, and the time at which it was set. The first restart has no pause.
#[derive(Clone, Default)]
struct BackOff(Duration, Duration);

impl BackOff {
    fn pause_after(&self, end: Duration) -> Duration {
        if end.saturating_sub(self.1) > STABLE_AFTER { Duration::ZERO } else { self.0 }
    }

    /// Plans the restart after a life that has ended at `end`. `jitter` returns a random time up to its argument.
    fn restart_after(
        &self,
        end: Duration,
        now: Duration,
        mut jitter: impl FnMut(Duration) -> Duration,
    ) -> Restart {
        let mut restart = Restart { at: now, refused_at: None, counted_end: Some(end) };
        let expiry = end + self.pause_after(end);
        while restart.at < expiry {
            restart.at += RETRY + jitter(RETRY_JITTER);
            restart.refused_at = restart.refused_at.or(Some(restart.at).filter(|at| *at < expiry));
        }
        restart
    }

    /// The kubelet's list still shows a replaced container as running, so `doBackOff` measures from the end of the life before it.
    fn replacement(&self, earlier_end: Option<Duration>, now: Duration) -> Option<Restart> {
        let is_free = earlier_end.is_none_or(|end| end + self.pause_after(end) <= now);
        is_free.then_some(Restart { at: now, refused_at: None, counted_end: earlier_end })
    }

    fn count_restart(&mut self, end: Duration, now: Duration) {
        *self = BackOff((self.pause_after(end) * 2).clamp(BACK_OFF[0], BACK_OFF[1]), now);
    }
}

impl Container {
    /// After a reboot, the pod's status tells how often the container has started before.
    pub(super) fn new(pod: &Value, index: usize, now: Duration) -> Container {
        let pod = view::Pod(pod);
        let spec = pod.containers().nth(index).expect("the pod has this container");
        let (kind, mut statuses) = match index < pod.main_containers().len() {
            true => (Kind::Main, pod.main_statuses()),
            false if spec.restart_policy() == "Always" => (Kind::Sidecar, pod.init_statuses()),
            false => (Kind::Init, pod.init_statuses()),
        };
        let earlier = statuses.find(|it| it.name() == spec.name() && it.id().is_some());
        let end_of = |status: view::ContainerStatus<'_>| End {
            code: status.exit_code().map_or(UNKNOWN_EXIT, |code| code as u8),
            at: now,
            is_oom_killed: status.reason_of_end() == OOM_KILLED,
        };
        let last = match earlier {
            Some(status) if pod.restart_policy() != "Always" => Some(end_of(status)),
            _ => None,
        };
        let starts = earlier.and_then(view::ContainerStatus::restarts).map_or(0, |count| count + 1);
        Container {
            kind,
            index,
            node: 0,
            life: None,
            last,
            starts,
            back_off: BackOff::default(),
            restart: Restart { counted_end: earlier.map(|_| now), ..Restart::default() },
            listed: Listed { starts, last, ..Listed::default() },
            startup: Probe::new(STARTUP, spec.startup_probe(), now),
            liveness: Probe::new(LIVENESS, spec.liveness_probe(), now),
            readiness: Probe::new(READINESS, spec.readiness_probe(), now),
        }
    }

    pub(super) fn spec<'a>(&self, pod: &'a Value) -> view::Container<'a> {
        view::Pod(pod).containers().nth(self.index).expect("a pod keeps its containers")
    }

    pub(super) fn is_running(&self) -> bool {
        self.life.is_some()
    }

    pub(super) fn has_run(&self) -> bool {
        self.is_running() || self.last.is_some()
    }

    pub(super) fn has_succeeded(&self) -> bool {
        !self.is_running() && self.last.is_some_and(|end| end.code == 0)
    }

    /// Whether it has ended, and its policy does not restart it.
    pub(super) fn has_finished(&self, pod: &Value) -> bool {
        match (self.kind, view::Pod(pod).restart_policy()) {
            (Kind::Sidecar, _) | (Kind::Main, "Always") => false,
            (_, "Never") => self.has_run() && !self.is_running(),
            _ => self.has_succeeded(),
        }
    }

    fn has_started(&self) -> bool {
        self.listed.began.is_some() && self.startup.passes()
    }

    /// Returns what a list of the containers would show now.
    pub(super) fn listing(&self, runtime: &mut dyn Runtime) -> Listed {
        Listed {
            starts: self.starts,
            began: self.life.as_ref().map(|life| life.began),
            last: self.last,
            is_backing_off: self.restart.refused_at.is_some_and(|at| is_due(runtime, at)),
        }
    }

    pub(super) fn list(&mut self, runtime: &mut dyn Runtime) {
        if self.listed.starts != self.starts {
            // The probe's first result makes the kubelet look at the pod again, as soon as it has a newer list.
            self.readiness.trigger_at(runtime.now() + RELIST);
        }
        self.listed = self.listing(runtime);
    }

    pub(super) fn is_ready(&self) -> bool {
        if self.kind == Kind::Init {
            self.has_succeeded()
        } else {
            self.has_started() && self.readiness.passes()
        }
    }

    pub(super) fn lets_next_start(&self) -> bool {
        if self.kind == Kind::Init { self.has_succeeded() } else { self.has_started() }
    }

    pub(super) fn is_in_post_start(&self) -> bool {
        self.life.as_ref().is_some_and(|life| life.stage == Stage::PostStart)
    }

    pub(super) fn blocks_pod(&self) -> bool {
        self.life.as_ref().is_some_and(|life| life.stage != Stage::Running)
    }

    pub(super) fn is_due(&self, runtime: &mut dyn Runtime, pod: &Value) -> bool {
        !self.is_running()
            && !self.has_finished(pod)
            && !runtime.state(self.node).is_held
            && is_due(runtime, self.restart.at)
    }

    pub(super) fn begin_life(&mut self, pod: &Value, now: Duration) {
        if let Some(end) = std::mem::take(&mut self.restart).counted_end {
            self.back_off.count_restart(end, now);
        }
        self.life = Some(Life {
            began: now,
            image: self.spec(pod).image().to_owned(),
            stage: Stage::PostStart,
            hook: None,
            gap: Gap::default(),
            end: None,
            is_replaced: false,
        });
        self.starts += 1;
        [&mut self.startup, &mut self.liveness, &mut self.readiness]
            .into_iter()
            .for_each(|probe| probe.reset(now));
    }

    /// Begins to stop it, or shortens its grace period.
    pub(super) fn stop(&mut self, runtime: &mut dyn Runtime, grace: Duration, waits: bool) {
        let Some(life) = &mut self.life else { return };
        let now = runtime.now();
        let stage = match life.stage {
            Stage::PostStart | Stage::Running => {
                if let Some(hook) = life.hook.take() {
                    hook.close(runtime);
                }
                life.gap = Gap::default();
                Stage::PreStop { deadline: now + grace, waits, hook_has_ended: false }
            }
            Stage::PreStop { deadline, hook_has_ended, .. } => {
                Stage::PreStop { deadline: deadline.min(now + grace), waits, hook_has_ended }
            }
            Stage::Signalled { deadline } => {
                Stage::Signalled { deadline: deadline.min(now + grace.max(GRACE_MIN)) }
            }
        };
        if std::mem::replace(&mut life.stage, stage) != stage {
            runtime.wake_at(now);
        }
    }

    pub(super) fn step(&mut self, place: &mut Place<'_>, is_deleted: bool) {
        if !self.is_running() || self.sees_end(place.runtime) {
            return;
        }
        let spec = self.spec(place.pod);
        let failure = self
            .advance(place, spec)
            .err()
            .map(|note| (note, None))
            .or_else(|| self.probe(place, spec, is_deleted));
        if let Some((note, grace)) = failure {
            place.runtime.note(self.node, note);
            if let Some(life) = &mut self.life {
                life.is_replaced = life.stage == Stage::Running;
            }
            self.stop(place.runtime, grace.unwrap_or(view::Pod(place.pod).grace_period()), false);
        }
    }

    /// Returns whether the process has ended, even if the kubelet does not know it yet.
    fn sees_end(&mut self, runtime: &mut dyn Runtime) -> bool {
        let Some(life) = &mut self.life else { return false };
        let state = runtime.state(self.node);
        let Some(exit) = state.exit else { return false };
        let now = runtime.now();
        let longest = if matches!(life.stage, Stage::Signalled { .. }) { Duration::ZERO } else { RELIST };
        let (end, noticed) = *life.end.get_or_insert_with(|| (now, now + runtime.jitter(longest)));
        if is_due(runtime, noticed) {
            let was_stopped = !matches!(life.stage, Stage::PostStart | Stage::Running);
            let replacement = if life.is_replaced {
                self.back_off.replacement(self.last.map(|end| end.at), now)
            } else {
                None
            };
            self.restart = replacement
                .unwrap_or_else(|| self.back_off.restart_after(end, now, |most| runtime.jitter(most)));
            self.close(runtime);
            self.last =
                Some(End { code: crate::exit_code(exit), at: end, is_oom_killed: state.is_oom_killed });
            if !was_stopped {
                self.list(runtime);
            }
            if let pause @ 1.. = (self.restart.at - now).as_secs() {
                runtime.note(self.node, Sentence::BackOff.with(&[&pause]));
            }
        }
        true
    }

    /// Takes its hooks and its stop as far as they can go now. An error is the note with which it must be stopped.
    fn advance(&mut self, place: &mut Place<'_>, spec: view::Container<'_>) -> Result<(), String> {
        let Some(life) = &mut self.life else { return Ok(()) };
        let node = self.node;
        let now = place.runtime.now();
        let mut run_hook =
            |place: &mut Place<'_>, hook: Option<view::Action<'_>>, deadline: Duration| match hook {
                Some(action) if life.hook.is_some() || deadline > now => {
                    if life.hook.is_none() && !life.gap.has_passed(place.runtime) {
                        return None;
                    }
                    Handler::poll(&mut life.hook, place, |place| {
                        Handler::of_hook(place, node, spec, action, deadline)
                    })
                }
                _ => Some(Ok(())),
            };
        match life.stage {
            Stage::PostStart => {
                let Some(result) = run_hook(place, spec.post_start(), Duration::MAX) else { return Ok(()) };
                result.map_err(|why| Sentence::StoppedForPostStart.with(&[&why]))?;
                life.stage = Stage::Running;
            }
            Stage::Running if spec.image() != life.image => {
                return Err(Sentence::StoppedForImage.with(&[]));
            }
            Stage::PreStop { deadline, waits, hook_has_ended } => {
                let is_late = is_due(place.runtime, deadline);
                let result =
                    if hook_has_ended { Some(Ok(())) } else { run_hook(place, spec.pre_stop(), deadline) };
                if let Some(Err(why)) = &result {
                    place.runtime.note(node, Sentence::PreStopFailed.with(&[why]));
                }
                life.stage = Stage::PreStop { deadline, waits, hook_has_ended: result.is_some() };
                let may_signal = is_late || result.is_some() && !waits;
                if may_signal && life.gap.has_passed(place.runtime) {
                    place.runtime.note(node, Sentence::StopSignal.with(&[]));
                    place.runtime.stop_container(node);
                    life.stage = Stage::Signalled { deadline: deadline.max(now + GRACE_MIN) };
                    place.runtime.wake_at(now + GRACE_MIN);
                }
            }
            Stage::Signalled { deadline } if is_due(place.runtime, deadline) => {
                place.runtime.note(node, Sentence::GraceOver.with(&[]));
                place.runtime.kill_container(node);
            }
            Stage::Running | Stage::Signalled { .. } => {}
        }
        Ok(())
    }

    /// Runs the probes that apply now. Returns the note with which one of them stops the container, with that probe's own grace period.
    fn probe(
        &mut self,
        place: &mut Place<'_>,
        spec: view::Container<'_>,
        is_deleted: bool,
    ) -> Option<(String, Option<Duration>)> {
        if self.listed.starts != self.starts {
            return None;
        }
        let stage = self.life.as_ref()?.stage;
        let may_stop = stage == Stage::Running && !is_deleted;
        if may_stop && !self.startup.passes() {
            self.startup.step(place, self.node, spec);
        }
        if self.startup.passes() || is_deleted {
            self.readiness.step(place, self.node, spec);
        }
        if may_stop && self.startup.passes() {
            self.liveness.step(place, self.node, spec);
        }
        let failed =
            [&self.startup, &self.liveness].into_iter().find(|probe| may_stop && probe.has_failed())?;
        Some((failed.note_of_stop(), failed.spec().grace_period()))
    }

    /// Ends its life, with all that is still open for it.
    pub(super) fn close(&mut self, runtime: &mut dyn Runtime) {
        if let Some(hook) = self.life.take().and_then(|life| life.hook) {
            hook.close(runtime);
        }
        [&mut self.startup, &mut self.liveness, &mut self.readiness]
            .into_iter()
            .for_each(|probe| probe.close(runtime));
    }

    /// Continues a sentence about a container that is not ready.
    pub(super) fn trouble(&self) -> (UnreadyKind, String) {
        let kind = match self.last {
            Some(End { code: 0, .. }) => UnreadyKind::EndedCleanly,
            None if self.is_running() && self.startup.passes() && self.readiness.is_failing() => {
                UnreadyKind::FailsReadiness
            }
            _ => UnreadyKind::NotRunning,
        };
        let words =
            match (self.last, [&self.startup, &self.readiness].into_iter().find(|probe| !probe.passes())) {
                (Some(end), _) if end.is_oom_killed => {
                    format!("has exited with code {} ({OOM_KILLED})", end.code)
                }
                (Some(end), _) => format!("has exited with code {}", end.code),
                _ if !self.is_running() => "has not started".to_owned(),
                (None, Some(probe)) => probe.complaint(),
                (None, None) => "has not finished its work".to_owned(),
            };
        (kind, words)
    }

    /// Returns its entry in the status of a pod, which may be ending.
    pub(super) fn status(&self, pod: &Value, is_ending: bool, date: Duration) -> Value {
        let Listed { starts, began, last, is_backing_off } = self.listed;
        let has_init = view::Pod(pod).containers().count() > view::Pod(pod).main_containers().len();
        let ended = last.map(|end| {
            json!({ "terminated": { "exitCode": end.code, "reason": end.reason(), "finishedAt": timestamp(date + end.at) } })
        });
        let waiting = |reason: &str| json!({ "waiting": { "reason": reason } });
        let (state, last_state) = match (began, ended) {
            (Some(began), ended) => (json!({ "running": { "startedAt": timestamp(date + began) } }), ended),
            (None, Some(ended)) if is_ending || !is_backing_off || self.has_finished(pod) => (ended, None),
            (None, ended @ Some(_)) => (waiting("CrashLoopBackOff"), ended),
            (None, None) => (waiting(if has_init { "PodInitializing" } else { "ContainerCreating" }), None),
        };
        json!({
            "name": self.spec(pod).name(),
            "image": self.spec(pod).image(),
            "imageID": self.spec(pod).image(),
            "containerID": (starts > 0).then(|| format!("firedrill://{}-{}-{starts}", pod.uid(), self.index)),
            "ready": self.is_ready(),
            "started": self.has_started(),
            "restartCount": starts.saturating_sub(1),
            "state": state,
            "lastState": last_state,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_restart_is_immediate_and_later_pauses_double_up_to_five_minutes() {
        let mut back_off = BackOff::default();
        let mut now = Duration::ZERO;
        let pause_after_running = |seconds: u32| {
            let end = now + SECOND * seconds;
            now = end + back_off.pause_after(end);
            back_off.count_restart(end, now);
            (now - end).as_secs()
        };
        assert_eq!(
            [1, 1, 1, 1, 1, 1, 1, 600, 601, 1].map(pause_after_running),
            [0, 10, 20, 40, 80, 160, 300, 300, 0, 10]
        );
    }

    #[test]
    fn a_restart_waits_for_the_first_look_after_its_pause() {
        let restart = |pause: u32| {
            let restart =
                BackOff(SECOND * pause, Duration::ZERO)
                    .restart_after(Duration::ZERO, SECOND, |most| most / 2);
            (restart.at.as_secs(), restart.refused_at.map(|at| at.as_secs()))
        };
        assert_eq!([0, 10, 20, 40].map(restart), [(1, None), (14, None), (27, Some(14)), (40, Some(14))]);
    }

    #[test]
    fn a_container_that_fails_its_probe_restarts_at_once_while_it_outlives_the_pause() {
        let mut back_off = BackOff::default();
        let mut earlier_end = None;
        let is_immediate = |life: u32| {
            let now = SECOND * 12 * life;
            let restart = back_off.replacement(earlier_end.replace(now), now);
            restart.iter().flat_map(|it| it.counted_end).for_each(|end| back_off.count_restart(end, now));
            restart.is_some()
        };
        assert_eq!([1, 2, 3, 4].map(is_immediate), [true, true, true, false]);
    }
}
