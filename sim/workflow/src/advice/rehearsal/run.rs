//! Runs an operator's work on the simulated deployment, while the clients write.

use super::deployment::{Deployment, MemberIndex, Platform};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_engine::backends::Backend;
use firedrill_engine::run::{Detail, measure};
use firedrill_engine::scenario::faults::{Answer, Fault, Operator, RunEnded, Runbook, Terminal};
use firedrill_engine::scenario::units::{At, Span, WHOLE};
use firedrill_engine::scenario::{Evidence, Rate, Scenario, Workload};
use firedrill_engine::system::AnySystem;
use firedrill_gallery::profiles::rollout::Step;
use firedrill_systems::SystemConfig;
use std::sync::{Arc, Mutex};

/// The drills' first seed, whose start is the likeliest to have a snapshot.
const SEED: u64 = 1;
/// The clients write for this long before the first step.
const FILLED_AFTER: Span = Span::secs(5);
/// The deployment must stay healthy for this long after the last step.
const WATCHED_FOR: Span = Span::secs(5);
/// The operator's work may take this long. The run ends much earlier if all goes well.
const WORK_WITHIN: Span = Span::secs(3_000);
const COMMAND_WITHIN: Span = Span::secs(30);
const POLL_EVERY: Span = Span::secs(1);

/// Runs commands in the containers of the members.
pub(super) struct Console<'a> {
    pub(super) terminal: &'a mut Terminal,
    pub(super) deployment: &'a Deployment,
}

impl Console<'_> {
    pub(super) fn node(&self, member: MemberIndex) -> NodeIndex {
        let name = self.deployment.members[member].name();
        self.terminal.view().named(name).expect("each container is a node of the run")
    }

    pub(super) fn is_up(&self, member: MemberIndex) -> bool {
        self.terminal.view().is_up(self.node(member))
    }

    /// Runs a command as it is.
    pub(super) fn run_plain(&mut self, member: MemberIndex, command: &str) -> Result<Answer, RunEnded> {
        let node = self.node(member);
        self.terminal.run(node, command, COMMAND_WITHIN)
    }

    /// Runs `kubectl` on the control plane, where `$NAMESPACE` and `$POD` are those of the member.
    pub(super) fn kubectl(&mut self, member: MemberIndex, arguments: &str) -> Result<Answer, RunEnded> {
        let node = self.node(member);
        self.terminal.run(node, &format!("kubectl {arguments}"), WORK_WITHIN)
    }

    /// Runs a command with the functions of the member's profile. The simulation sets the variables that these name.
    pub(super) fn run(&mut self, member: MemberIndex, command: &str) -> Result<Answer, RunEnded> {
        let tools = &self.deployment.members[member].procedure.shell;
        let command = command.replace("{group}", "\"$FIREDRILL_GROUP\"");
        self.run_plain(member, &format!("{tools}\n{command}"))
    }

    /// Runs a step once. It fails unless its answer has the texts for which it waits.
    pub(super) fn check(&mut self, member: MemberIndex, step: &Step) -> Result<Answer, RunEnded> {
        let answer = self.run(member, &step.command())?;
        Ok(answer.and_then(|text| match step.until.iter().find(|awaited| !text.contains(*awaited)) {
            Some(awaited) => Err(format!("it does not show `{awaited}`")),
            None => Ok(text),
        }))
    }
}

/// Repeats a test once a second until it passes or the time is over, and returns whether it has passed.
pub(super) fn until(
    console: &mut Console<'_>,
    time: Span,
    mut test: impl FnMut(&mut Console<'_>) -> Result<bool, RunEnded>,
) -> Result<bool, RunEnded> {
    let deadline = SimTime(console.terminal.now().0 + time.0.as_micros() as u64);
    while !test(console)? {
        if console.terminal.now() >= deadline {
            return Ok(false);
        }
        console.terminal.wait(POLL_EVERY)?;
    }
    Ok(true)
}

fn scenario(deployment: &Deployment, operator: Operator) -> Scenario {
    let mut scenario = deployment.drill.clone();
    scenario.name = "rollout".to_owned();
    if let Platform::Compose(compose) = &deployment.platform {
        let mut config = compose.old.clone();
        config.successor = Some(Box::new(compose.new.clone()));
        scenario.system = AnySystem::new(SystemConfig::Compose(config.into()));
    }
    let mut runbook = Runbook::new(Vec::new());
    runbook.at = At::Time(FILLED_AFTER);
    runbook.operator = Some(operator);
    scenario.faults = vec![Fault::Runbook(runbook)];
    scenario.expect = vec![WHOLE.parse().expect("it is a metric")];
    scenario.linearizability_budget = 0;
    scenario.probe.evidence = vec![Evidence::Inventory];
    // The drills of an application write only once a second.
    scenario.probe.every = scenario.probe.every.min(Span::millis(250));
    let (Workload::Append(load) | Workload::Register(load) | Workload::Queue(load)) = &mut scenario.workload;
    load.rate = Rate { per_1000s: load.rate.per_1000s.max(10_000) };
    let limits = load.until_whole.get_or_insert_default();
    limits.stays = WATCHED_FOR;
    limits.at_least = None;
    limits.application = None;
    limits.after_failover = None;
    scenario.heal_at = Some(WORK_WITHIN);
    scenario.duration = Span(WORK_WITHIN.0 + limits.within.0 + WATCHED_FOR.0);
    scenario
}

/// Returns the result of the work, and the figures of its run. The error is the reason why the run shows nothing.
pub(super) fn rehearse<T: Send + 'static>(
    deployment: &Arc<Deployment>,
    work: impl Fn(&mut Console<'_>) -> Result<T, RunEnded> + Send + Sync + 'static,
) -> Result<(T, Measurement), String> {
    let shared = Arc::new(Mutex::new(None));
    let operator = {
        let shared = shared.clone();
        let deployment = deployment.clone();
        Operator::new(move |terminal| {
            let result = work(&mut Console { terminal, deployment: &deployment });
            *shared.lock().expect("no thread panics with the lock") = result.ok();
        })
    };
    let scenario = scenario(deployment, operator);
    // Only runs that agree in their notes share a snapshot.
    let outcome = Backend::Binary.run(&scenario, SEED, &Detail { notes: true, ..Detail::default() });
    let measurement = measure(&scenario, &outcome.records);
    if let Some(problem) = measurement.problems().first() {
        let first_line = problem.lines().next().unwrap_or_default();
        return Err(format!("its run had a problem: {}", first_line.trim_end_matches(['.', ':'])));
    }
    if let Some(problem) = measurement.whole.iter().flat_map(|it| &it.flaws_at_start).next() {
        return Err(format!("the deployment is not healthy before the change: {}", problem.what));
    }
    let result = shared.lock().expect("no thread panics with the lock").take();
    Ok((result.ok_or("its run ended too early")?, measurement))
}
