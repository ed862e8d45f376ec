//! Makes a scenario of the stages of a rollout, and runs it on the real containers.

use super::plan::{Command, Stage, Switchover};
use crate::backends::binary;
use crate::campaign::Job;
use crate::faults::{Fault, Order, Runbook, Upgrade};
use crate::run::{Injected, measure};
use crate::scenario::{Evidence, Rate, Scenario, Workload};
use crate::systems::compose::{Config, Node};
use crate::systems::{SystemConfig, servers};
use crate::units::{At, HEALED, Span, WHOLE};
use crate::world::REDIS_WORDS;
use firedrill_checkers::measure::Measurement;
use firedrill_servers::Catalog;
use firedrill_servers::rollout::{Language, Procedure};
use std::path::Path;

/// The drills' first seed, whose start is the likeliest to have a snapshot.
const SEED: u64 = 1;
/// The clients write for this long before the first step.
const FILLED_AFTER: Span = Span::secs(5);
/// The deployment must stay healthy for this long after the last step.
const WATCHED_FOR: Span = Span::secs(5);
/// A stage gets this much time beside that for its recovery. The run ends much earlier if all goes well.
const STAGE_WITHIN: Span = Span::secs(180);

/// The deployment before and after the changes.
pub(super) struct Subject {
    pub(super) old: Config,
    pub(super) new: Config,
    pub(super) switchover: Option<Switchover>,
    /// A drill whose clients and network the rehearsal uses.
    drill: Scenario,
    catalog: Catalog,
}

/// Returns the project of some drills. The standby that Firedrill gives to an application's database is left out,
/// because the user's deployment has none.
fn project_of(jobs: &[Job]) -> Result<Config, String> {
    let Some(SystemConfig::Compose(config)) = jobs.first().map(|job| &job.loaded.scenario.system) else {
        return Err("only Compose projects can be rehearsed".to_owned());
    };
    let mut config = Config::clone(config);
    if let Some(managed) = config.managed.take() {
        config.containers.retain(|it| Some(&it.name) != managed.standby.as_ref());
        config.has_primary = true;
    }
    Ok(config)
}

impl Subject {
    /// The error is the reason why there can be no rehearsal.
    pub(super) fn of(before: &[Job], after: &[Job]) -> Result<Subject, String> {
        let old = project_of(before)?;
        let new = project_of(after)?;
        let first = &before[0].loaded;
        // The user may have selected other drills than these.
        let drill =
            |file| Some(crate::scenario::load(&Path::new(&first.path).with_file_name(file)).ok()?.scenario);
        let switchover = drill("switchover.json").and_then(|it| match &it.faults[..] {
            [Fault::Command(it)] => {
                Some(Switchover::OfDrill { target: it.target.clone(), words: it.words.clone() })
            }
            _ => None,
        });
        let catalog = servers::catalog(&first.scenario.system)?;
        let drill = drill("planned-restart.json").unwrap_or_else(|| first.scenario.clone());
        Ok(Subject { old, new, switchover, drill, catalog })
    }

    /// A server without a `rollout.yaml` has no rules.
    pub(super) fn procedure_of(&self, node: &Node) -> Result<Procedure, String> {
        let Some(product) = self.catalog.by_name(&node.product) else { return Ok(Procedure::default()) };
        let unreadable = |error: String| {
            format!(
                "a server profile is invalid: {}",
                Vec::from_iter(error.lines().map(str::trim)).join("; ")
            )
        };
        Procedure::of(product, &self.catalog)
            .map(Option::unwrap_or_default)
            .map_err(|it| unreadable(it.to_string()))
    }

    fn scenario(&self, stages: &[Stage], successor: &Config) -> Scenario {
        let mut scenario = self.drill.clone();
        let mut config = self.old.clone();
        config.successor = Some(Box::new(successor.clone()));
        scenario.name = "rollout".to_owned();
        scenario.system = SystemConfig::Compose(config.into());
        scenario.faults = stages.iter().enumerate().map(|(at, stage)| fault_of(stage, at == 0)).collect();
        scenario.expect = vec![WHOLE.to_owned()];
        scenario.linearizability_budget = 0;
        scenario.probe.evidence = vec![Evidence::Inventory];
        // The drills of an application write only once a second.
        scenario.probe.every = scenario.probe.every.min(Span::millis(250));
        let (Workload::Append(load) | Workload::Register(load) | Workload::Queue(load)) =
            &mut scenario.workload;
        load.rate = Rate { per_1000s: load.rate.per_1000s.max(10_000) };
        let limits = load.until_whole.get_or_insert_default();
        limits.stays = WATCHED_FOR;
        limits.at_least = None;
        limits.application = None;
        limits.after_failover = None;
        let each = limits.within.0 + STAGE_WITHIN.0;
        let heal_at = each * (stages.len() as u32 + 1);
        scenario.heal_at = Some(Span(heal_at));
        scenario.duration = Span(heal_at + each);
        scenario
    }
}

fn order(command: &Command, may_fail: bool) -> Order {
    let Command { member, step, shell } = command;
    let words = match step.language {
        Language::Redis => format!("{REDIS_WORDS}{}", step.words),
        Language::Sql => format!("{shell}\nsql '{}'", step.words.replace('\'', r"'\''")),
        Language::Shell => format!("{shell}\n{}", step.words),
    };
    Order { target: member.clone(), words, until: step.until.clone(), may_fail }
}

fn fault_of(stage: &Stage, is_first: bool) -> Fault {
    let after = |event: &str, plus| At::Event { on: event.to_owned(), plus };
    let at = if is_first { At::Time(FILLED_AFTER) } else { after(WHOLE, Span::secs(1)) };
    let mut runbook = Runbook::new(Vec::new());
    match stage {
        Stage::Set { reads, commands } => {
            runbook.orders = reads.iter().chain(commands).map(|it| order(it, false)).collect();
        }
        Stage::Read(reads) => runbook.orders = reads.iter().map(|it| order(it, true)).collect(),
        Stage::Switchover { members, how } => {
            runbook.before_upgrade_of = Some(members.join("+"));
            runbook.orders = match how {
                Switchover::OfProfile(commands) => commands.iter().map(|it| order(it, false)).collect(),
                Switchover::OfDrill { target, words } => {
                    vec![Order { target: target.clone(), words: words.clone(), ..Order::default() }]
                }
            };
        }
        Stage::Replace { members, grace, is_at_once } => {
            let mut upgrade = Upgrade::new(members.join("+"), *grace, false);
            upgrade.at = if *is_at_once { after(HEALED, Span::default()) } else { at };
            return Fault::Upgrade(upgrade);
        }
    }
    runbook.at = at;
    Fault::Runbook(runbook)
}

/// The output of a command, or the reason why it has failed.
pub(super) type Answer = Result<String, String>;

/// The result of a rehearsal's run.
pub(super) struct Run {
    pub(super) measurement: Measurement,
    /// For each stage that has begun, the answers to the commands that it has reached.
    pub(super) answers: Vec<Vec<Answer>>,
}

impl Run {
    /// Runs the stages on the old deployment. Unless it `is_changed`, the new containers equal the old ones. The error
    /// is the reason why the run shows nothing about the stages.
    pub(super) fn of(subject: &Subject, stages: &[Stage], is_changed: bool) -> Result<Run, String> {
        let scenario = subject.scenario(stages, if is_changed { &subject.new } else { &subject.old });
        let (outcome, injected) = binary::rehearsed(&scenario, SEED);
        let measurement = measure(&scenario, &outcome.records);
        if let Some(problem) = measurement.problems().first() {
            let first_line = problem.lines().next().unwrap_or_default();
            return Err(format!("its run had a problem: {}", first_line.trim_end_matches(['.', ':'])));
        }
        if let Some(problem) = measurement.whole.iter().flat_map(|it| &it.flaws_at_start).next() {
            return Err(format!("the deployment is not healthy before the change: {}", problem.what));
        }
        if injected.is_empty() {
            return Err("the deployment accepted no writes before the change".to_owned());
        }
        Ok(Run {
            measurement,
            answers: injected.into_iter().map(|Injected { answers, .. }| answers).collect(),
        })
    }
}
