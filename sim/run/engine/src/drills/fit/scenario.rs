//! Writes the plan of a drill as a scenario for real programs, which get shorter drills and fewer seeds than the models do.

use super::bursts::merge_with_bursts;
use super::{Fit, Load, Plan};
use crate::drills::expect::{Expect, Loss, PROBE_INTERVAL_MAX_MS};
use crate::drills::experiment::Experiment;
use crate::drills::fault;
use crate::drills::limits::LossLimits;
use crate::drills::profile::millis;
use crate::drills::standard::ms;
use crate::topology::Route;
use firedrill_checkers::symptoms::tags;
use firedrill_gallery::DEPLOYMENT;
use serde_json::{Value, json};

/// A run lets its first fault wait this long for a deployment that is still forming.
const START_WITHIN_MS: u64 = 30_000;
/// A drill ends when the deployment has been healthy for this long, which takes two recovery checks.
const SHORT_WATCH_MS: u64 = 3_000;
/// This time replaces it where a restart loop or a further outage can follow the recovery.
pub(super) const LONG_WATCH_MS: u64 = 20_000;
/// A drill waits at most this long from the beginning of a short fault for a reaction to it. This is Patroni's usual `ttl`.
const REACTION_MAX_MS: u64 = 30_000;
/// If the members may need longer for their data, a run costs ten times as much as usual, and a drill gets only one seed.
const LONG_REBUILD_MS: u64 = 600_000;
/// An experiment begins at this time or earlier.
const EXPERIMENT_MS: u64 = 30_000;

/// Whether the changes of a drill give it times of its own, which then hold whatever the deployment does.
pub fn sets_times(changes: &Value) -> bool {
    ["faults", "heal_at", "duration"].iter().any(|field| changes.get(field).is_some())
}

impl Fit<'_> {
    /// Returns the scenario of a plan with the name of its file. The user's patches may rename it.
    pub fn file(&self, name: &str, plan: &Plan, prefix: &str) -> (String, Value) {
        let mut scenario = self.under(plan.terms).scenario(name, plan);
        let name = scenario["name"].as_str().unwrap_or(name).to_owned();
        scenario["name"] = json!(format!("{prefix}{name}"));
        if scenario["system"].is_object() {
            scenario["system"]["from"] = json!(DEPLOYMENT);
        }
        (format!("{name}.json"), scenario)
    }

    /// Returns the scenario of a Chaos Mesh experiment with the name of its file, if the deployment has pods.
    pub fn file_of_experiment(&self, experiment: &Experiment, prefix: &str) -> Option<(String, Value)> {
        let fit =
            self.under(super::Terms { objectives: self.profile.store.objectives(), ..Default::default() });
        let expect = [Expect::Recovery, fit.lost(Loss::Failures(1))];
        let lasts =
            EXPERIMENT_MS + experiment.lasts_ms + fit.recovery + millis(fit.topology.pods()?.start_time);
        let mut plan = fit.plan(&experiment.story, Vec::new(), lasts, &expect);
        plan.patches.push(json!({ "faults": experiment.faults }));
        Some(experiment.file(fit.scenario(&experiment.name, &plan), prefix))
    }

    /// Returns the usual load, in words.
    pub fn assumed_load(&self) -> String {
        let clients = match self.topology.route {
            // The report of a first start names the route already.
            _ if self.topology.runs_containers() => "",
            Route::Proxy => ", which connect through the proxy",
            _ => ", which try every node",
        };
        format!(
            "a load of 10 operations a second from 2 clients{clients}, with a timeout of 2 s (`workload` in each \
             scenario sets yours)"
        )
    }

    /// Returns the JSON scenario of a plan, with the user's patches applied. Unless the plan or a patch fixes the
    /// times, a run ends once the deployment has stayed healthy, and `heal_at` and `duration` are only upper limits.
    fn scenario(&self, name: &str, plan: &Plan) -> Value {
        let (mut load, probe) = self.load_and_probe(plan);
        let mut heal_at = self.latest_start() + plan.lasts + 1_000;
        let mut time_after_healing = millis(self.profile.rejoins) + self.rebuild();
        if !plan.has_fixed_times && !plan.patches.iter().any(sets_times) {
            heal_at += START_WITHIN_MS + plan.waits() * (self.healthy_within() + 2_000);
            let (terms, longest_wait) = self.until_healthy(plan);
            if plan.has_final_failover && terms.get("application").is_some() {
                heal_at += millis(self.profile.application_within);
            }
            load["until_whole"] = terms;
            time_after_healing = longest_wait;
        }
        let mut expect = [plan.expect.clone(), self.of_application(&plan.expect)].concat();
        let is_cache = self.profile.store.cache;
        expect.retain(|expect| !is_cache || !expect.is_about_loss());
        let interval = self.pause_between_writes(plan).unwrap_or(PROBE_INTERVAL_MAX_MS);
        let expectations = LossLimits::of(self.profile).texts(&expect, self.objectives, interval);
        let mut scenario = json!({
            "version": 1,
            "name": name,
            "story": plan.description,
            "system": DEPLOYMENT,
            "workload": { self.profile.workload.name(): load },
            "probe": probe,
            "duration": ms(heal_at + time_after_healing),
            "heal_at": ms(heal_at),
            "faults": plan.faults.iter().map(fault::to_json).collect::<Vec<_>>(),
            "expect": expectations,
            "seeds": if self.rebuild() > LONG_REBUILD_MS { "1" } else { "1..3" },
        });
        // With the user's own faults, the drill has another description.
        if !plan.evidence.is_empty() && plan.patches.iter().all(|patch| patch.get("faults").is_none()) {
            scenario["probe"]["evidence"] = json!(plan.evidence);
        }
        if let Some(steady_state) = &plan.steady_state {
            scenario["probe"]["steady_state"] = json!(steady_state);
        }
        let tags = Vec::from_iter(plan.tags.iter().chain(is_cache.then_some(&tags::CACHE)));
        if !tags.is_empty() {
            scenario["tags"] = json!(tags);
        }
        if self.is_aged {
            merge_with_bursts(&mut scenario, &self.aged_system());
        }
        if let Some(sites) = &self.profile.sites {
            sites.place(&mut scenario);
        }
        for patch in &plan.patches {
            merge_with_bursts(&mut scenario, patch);
        }
        if !plan.must_lose_writes {
            self.objectives.keep(&expectations, &mut scenario);
        }
        scenario
    }

    /// Returns the value of `until_whole`, which says when a run ends, and the longest time in ms that the run may then
    /// take after its last fault.
    fn until_healthy(&self, plan: &Plan) -> (Value, u64) {
        let mut within = self.healthy_within();
        let mut terms = json!({ "within": ms(within) });
        let watch = plan.steady_state.as_ref().map(|it| millis(it.watch));
        if let Some(watch) = watch {
            terms["stays"] = json!(ms(watch));
        } else if plan.can_fail_late || self.topology.application.is_some() {
            // An application finds a dead connection of its pool only when it next uses that one.
            terms["stays"] = json!(ms(LONG_WATCH_MS));
        } else {
            terms["stays"] = json!(ms(SHORT_WATCH_MS));
            // The deployment may look whole after a short fault, while the timers that the fault has started still run.
            terms["at_least"] = json!(ms(self.recovery.min(REACTION_MAX_MS)));
        }
        // One long wait shows how late the application is, so a drill with several faults need not repeat it.
        if self.topology.application.is_some() && plan.waits() == u64::from(plan.has_final_failover) {
            within = within.max(millis(self.profile.application_within));
            terms["application"] = json!(ms(within));
        }
        if let Some(lag) = self.profile.lag {
            terms["lag"] = json!(ms(millis(lag) + 1_000));
        }
        (terms, within + LONG_WATCH_MS + watch.unwrap_or(0))
    }

    /// Returns the pause of a load that only writes now and then.
    fn pause_between_writes(&self, plan: &Plan) -> Option<u64> {
        let limits_loss = plan.expect.iter().any(|expect| matches!(expect, Expect::Loses(_)));
        match plan.load {
            Load::Sparse(pause) => Some(pause),
            // Our clients only tell when a managed database is back, and a run may wait for the application for 20 minutes.
            Load::Usual | Load::LargeValues | Load::Contended => {
                (!self.topology.measures_loss() && !limits_loss).then_some(1_000)
            }
        }
    }

    fn load_and_probe(&self, plan: &Plan) -> (Value, Value) {
        let kind = plan.load;
        let mut load = json!({ "clients": 2, "rate": "10/s", "op_timeout": "2s" });
        let mut probe = self.objectives.probe();
        if let Load::LargeValues = kind {
            load["value"] = json!("1KiB");
        }
        if let Some(pause) = self.pause_between_writes(plan) {
            load["rate"] = json!(format!("{}/s", (100_000 / pause) as f64 / 100.0));
            load["reads"] = json!("0%");
            probe["every"] = json!(ms(pause));
        } else if self.can_contend().is_ok() && !plan.must_lose_writes {
            // The control must show that the usual load alone finds a loss.
            load["bursts"] = json!(self.bursts(kind));
        }
        (load, probe)
    }

    /// Returns the expectations about the application, in a drill that has these about the database.
    fn of_application(&self, expect: &[Expect]) -> Vec<Expect> {
        let Some(application) = &self.topology.application else { return Vec::new() };
        let always = [Expect::ApplicationRecovers]
            .into_iter()
            .chain(application.has_invariant.then_some(Expect::InvariantsHold));
        let is_restore = expect.iter().any(|expect| matches!(expect, Expect::RestoredState));
        let time = if is_restore { Expect::ApplicationDelay } else { Expect::ApplicationRecovery };
        [time].into_iter().chain(always).collect()
    }
}
