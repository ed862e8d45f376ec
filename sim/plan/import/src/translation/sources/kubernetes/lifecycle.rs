//! How pods start and end: probes, hooks, the grace period and the order in which a StatefulSet starts them.

use super::pod::Workload;
use crate::Error;
use crate::translation::containers::Program;
use crate::translation::containers::calls::Call;
use crate::translation::containers::files::Chunk;
use crate::translation::deployment::pods::{self, HookFailover, NO_HOOK, Pods};
use crate::translation::deployment::{Deployment, Kind};
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::Ledger;
use crate::translation::sources::chart;

/// The drills give a pod this many seconds to end.
const GRACE_MIN_S: u32 = 10;

/// What the other objects say about the pods of the primary.
pub(super) struct Facts {
    /// Each pod has a Service of its own.
    pub has_own_services: bool,
    pub sentinels_are_apart: bool,
    pub replicas_are_apart: bool,
    /// Each pod starts as a primary if no other one answers.
    pub each_pod_may_lead: bool,
}

/// What the pods of one workload do.
pub(super) struct Lifecycle {
    ready_after_ms: u64,
    /// What their preStop hooks send.
    calls: Vec<Call>,
    /// Whether the sentinel's container has a hook that keeps it alive.
    sentinel_waits: bool,
    starts_in_parallel: bool,
}

/// Whether a start script sends this to choose or repair roles.
pub(super) fn is_about_roles(call: &Call) -> bool {
    ["sentinel failover", "sentinel reset", "sentinel remove", "sentinel flushconfig"]
        .iter()
        .any(|command| call.is(command))
}

/// Reads the probes and hooks of a workload that belongs to the deployment.
pub(super) fn read(
    ledger: &Ledger,
    workload: &mut Workload<'_>,
    found: &mut Deployment,
) -> Result<Lifecycle, Error> {
    let (spec, grace) = (
        workload.object.node.get("spec"),
        workload.object.template().at("spec/terminationGracePeriodSeconds"),
    );
    if grace.number()?.is_some_and(|seconds| seconds < GRACE_MIN_S) {
        grace.reject(&format!("the drills give a pod at least {GRACE_MIN_S} s to end"));
    }
    let starts_in_parallel =
        spec.get("podManagementPolicy").text() == Some("Parallel") || workload.object.kind != "StatefulSet";
    let mut lifecycle =
        Lifecycle { ready_after_ms: 0, calls: Vec::new(), sentinel_waits: false, starts_in_parallel };
    let Some(pod) = workload.pods.first_mut() else { return Ok(lifecycle) };
    let mut ready_after_s = 0;
    for own in pod.containers.iter_mut().filter(|own| !own.started.launches.is_empty()) {
        let number = |probe: Cursor<'_>, name: &str, default: u32| {
            probe.get(name).number().map(|number| u64::from(number.unwrap_or(default)))
        };
        for probe in ["startupProbe", "readinessProbe"].map(|name| own.node.get(name)) {
            let again =
                number(probe, "successThreshold", 1)?.saturating_sub(1) * number(probe, "periodSeconds", 10)?;
            ready_after_s = ready_after_s.max(number(probe, "initialDelaySeconds", 0)?.saturating_add(again));
        }
        let liveness = own.node.get("livenessProbe");
        let is_sentinel = own.started.launch_of(Program::Sentinel).is_some();
        if liveness.is_map() && !is_sentinel {
            let seconds = number(liveness, "failureThreshold", 3)? * number(liveness, "periodSeconds", 10)?;
            found.cannot.push(format!(
                "the liveness probe of `{}`, which kills a server that is frozen for about {seconds} s",
                own.name
            ));
        }
        for (hook, is_stop) in [("postStart", false), ("preStop", true)] {
            let hook = own.node.get("lifecycle").get(hook);
            let words: Vec<Chunk> = hook.at("exec/command").items().filter_map(Chunk::take).collect();
            let ran = own.container.run_hook(ledger, &pod.volumes, &words)?;
            own.started.absorb(&ran);
            lifecycle.sentinel_waits |= is_sentinel && is_stop && hook.is_map();
            for call in ran.calls.into_iter().filter(|call| !call.is_harmless()) {
                let is_simulated = ["client pause", "client unpause", "sentinel failover", "shutdown"]
                    .iter()
                    .any(|command| call.is(command));
                match is_stop && is_simulated {
                    true => lifecycle.calls.push(call),
                    false => ledger
                        .add(call.place.clone(), &call.name())?
                        .reject("a hook sends it, and the drills do not"),
                }
            }
        }
    }
    let least = u64::from(spec.get("minReadySeconds").number()?.unwrap_or(0));
    lifecycle.ready_after_ms = ready_after_s.saturating_add(least).min(pods::READY_AFTER_MAX_S) * 1_000;
    Ok(lifecycle)
}

impl Lifecycle {
    /// Describes the pods of the primary's workload in the deployment.
    pub fn apply(&self, workload: &Workload<'_>, facts: &Facts, found: &mut Deployment) {
        let ready = self.ready_after_ms;
        let pod = &workload.pods[0];
        let script = pod.containers.iter().find_map(|own| own.started.script.clone());
        let script = script.map_or_else(
            || format!("the start script of `{}`", workload.name),
            |name| format!("the start script {name}"),
        );
        if found.kind == Kind::Cluster {
            found.pods = Some(Pods { keeps_address: facts.has_own_services, ..Pods::without_hook(ready) });
            let has_setup = pod.containers.iter().any(|own| {
                own.container.image.family == crate::translation::containers::image::Family::Bitnami
            });
            found.start_script = (has_setup
                || pod.containers.iter().any(|own| own.started.script.is_some())
                || pod.calls().next().is_some())
            .then_some(script);
        } else if !found.has_sentinels() {
            found.behind_service(
                Pods { primary_apart: facts.replicas_are_apart, ..Pods::behind_service(ready) },
                "readinessProbe",
            );
            found.start_script = pod.calls().any(Call::asks_for_role).then_some(script);
        } else {
            let asking = pod.containers.iter().find(|own| own.started.calls.iter().any(Call::asks_for_role));
            let pods = Pods {
                failover: self.failover(facts),
                keeps_address: facts.has_own_services,
                ..Pods::without_hook(ready)
            };
            let label =
                workload.object.node.at("metadata/labels").get("helm.sh/chart").peek().unwrap_or_default();
            let pods =
                if script.ends_with("start-node.sh") { chart::with_known_faults(pods, label) } else { pods };
            // An init container runs only in a new pod, and not when a server is started again in its pod.
            let kind = asking.map(|own| {
                if own.is_init && !pods.keeps_address {
                    "asks_sentinels_in_new_pods"
                } else {
                    "asks_sentinels"
                }
            });
            found.under_sentinels(pods, kind);
            found.start_script = asking.map(|_| script);
            if self.starts_in_parallel && facts.each_pod_may_lead {
                found.warnings.push(pods::parallel_start("podManagementPolicy: Parallel"));
            }
        }
    }

    fn failover(&self, facts: &Facts) -> HookFailover {
        let pause = self.calls.iter().find(|call| call.is("client pause"));
        let pause_ms =
            pause.map(|call| call.words.get(2).and_then(|ms| ms.parse::<u32>().ok()).unwrap_or(30_000));
        match (self.calls.iter().any(|call| call.is("sentinel failover")), pause_ms) {
            (false, _) => HookFailover::Missed(NO_HOOK),
            (true, _) if !self.sentinel_waits && !facts.sentinels_are_apart => {
                HookFailover::Missed(pods::ASKS_IN_VAIN)
            }
            (true, Some(ms)) => HookFailover::Paused(ms.into()),
            (true, None) => HookFailover::Unpaused(pods::UNPAUSED_HOOK_MS),
        }
    }
}
