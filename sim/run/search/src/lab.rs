//! Turns plans into scenarios, has the engine's runner run them, and judges the results by the rules.

use crate::excuses::Excuses;
use crate::plan::Plan;
use crate::repairs;
use crate::rule_name::RuleName;
use crate::rules::{self, Rule};
use crate::runner::{self, MeasuredRun, RunRequest, Runner};
use crate::subject::Subject;
use crate::sweep::{Purpose, RESTART_CHECK_LASTS};
use crate::variant::Variant;
use crate::verdict::{self, Inconclusive, Verdict};
use firedrill_checkers::measure::Measurement;
use firedrill_engine::backends::{Backend, RunOptions};
use firedrill_engine::run::{Detail, Outcome};
use firedrill_engine::scenario::{Scenario, Span};
use firedrill_reports::text::printable;
use firedrill_simulator::own::ReachedPoint;
use firedrill_simulator::world::programs::{DurableStep, Reuse};
use std::time::Duration;

/// The scenario of a finding has this tag.
pub const TAG: &str = "finding";

/// Seeds at this distance branch from the same start of real servers.
pub(crate) const SEED_STEP: u64 = 4;

/// The time is over, or the user has interrupted the search.
#[derive(Clone, Copy, Debug)]
pub struct Stopped;

pub struct BugLab<'a> {
    pub(crate) subject: &'a Subject,
    pub(crate) threads: usize,
    must_stop: &'a (dyn Fn(&BugLab<'_>) -> bool + Sync),
    is_late: &'a (dyn Fn() -> bool + Sync),
    runner: Runner,
}

pub(crate) struct JudgedRun {
    pub variant: Variant,
    pub scenario: Scenario,
    pub outcome: Outcome,
    pub measurement: Measurement,
    /// The time at which the schedule began, in milliseconds.
    pub origin: u64,
    pub last_event_began: Option<u64>,
    /// Whether no fault of the schedule has waited in vain.
    pub has_met_triggers: bool,
    pub durable_steps: Vec<DurableStep>,
    pub points: Vec<ReachedPoint>,
    /// The symptoms of the rules for which it had evidence.
    pub judged: Vec<String>,
    /// The rules that it breaks. Only the first one is reported.
    pub broken: Vec<Rule>,
    pub excuses: Excuses,
}

impl JudgedRun {
    /// Whether its schedule is worth a further fault. A broken rule would only break again, and after a damaged file the data has
    /// one copy less.
    pub fn can_grow(&self, plan: &Plan) -> bool {
        self.broken.is_empty() && plan.schedule.iter().all(|it| !it.damages_file())
    }

    /// Whether all its servers have kept running and it breaks no rule, except perhaps that it is not healthy.
    pub fn fails_at_most_recovery_check(&self) -> bool {
        self.broken.iter().all(|it| it.name == RuleName::NotWhole)
    }

    pub fn first_breaks(&self, rule: &Rule) -> bool {
        self.broken.first().is_some_and(|first| first.is_like(rule))
    }

    /// Whether it breaks this rule at all, with any symptom and even beside an earlier rule.
    pub fn breaks(&self, rule: &Rule) -> bool {
        self.broken.iter().any(|it| it.expect == rule.expect)
    }
}

/// A run that proves a finding.
pub struct Shown {
    pub(crate) plan: Plan,
    pub(crate) rule: Rule,
    pub(crate) ran: JudgedRun,
}

impl Shown {
    /// Returns its run as a scenario that expects what the run has broken. The name begins with `prefix`.
    pub(crate) fn scenario(&self, prefix: &str) -> Scenario {
        let Shown { rule, ran, .. } = self;
        let id = xxhash_rust::xxh3::xxh3_64(ran.scenario.to_json().as_bytes()) >> 40;
        Scenario {
            name: format!("{prefix}/{}-{id:06x}", rule.name),
            story: format!("A search has found that {}.", printable(&rule.symptom)),
            tags: vec![TAG.to_owned()],
            expect: rule.expect.parse().into_iter().collect(),
            ..ran.scenario.clone()
        }
    }

    /// Whether a server has logged a line that matches.
    pub fn logs(&self, pattern: &regex_lite::Regex) -> bool {
        let crashes =
            self.ran.measurement.programs.iter().flat_map(|it| &it.crashes).flat_map(|it| &it.last_lines);
        repairs::lines(&self.ran.outcome.records)
            .map(|(_, line)| line)
            .chain(crashes.map(String::as_str))
            .any(|line| pattern.is_match(line))
    }
}

pub(crate) fn with_log() -> Detail {
    Detail { notes: true, ..Detail::default() }
}

impl<'a> BugLab<'a> {
    /// `must_stop` is asked before each run.
    pub fn new(
        subject: &'a Subject,
        threads: usize,
        must_stop: &'a (dyn Fn(&BugLab<'_>) -> bool + Sync),
    ) -> BugLab<'a> {
        let runner = match &subject.own_code {
            Some(code) => Runner::of_own_code(code.run.clone()),
            None if subject.has_real_programs() => Runner::new(Backend::Binary),
            None => Runner::new(Backend::Kernel),
        };
        BugLab { subject, threads: threads.max(1), must_stop, is_late: &|| false, runner }
    }

    /// Lets a search shrink all its findings as soon as this says that the time is running out.
    pub fn hurried_by(self, is_late: &'a (dyn Fn() -> bool + Sync)) -> BugLab<'a> {
        BugLab { is_late, ..self }
    }

    pub(crate) fn is_late(&self) -> bool {
        (self.is_late)()
    }

    /// The CPU time that real programs have used, which is not part of this process's own.
    pub fn programs_cpu(&self) -> Duration {
        self.runner.programs_cpu()
    }

    pub(crate) fn has_real_programs(&self) -> bool {
        self.subject.has_real_programs()
    }

    fn unless_stopped<T>(&self, work: impl FnOnce() -> T) -> Result<T, Stopped> {
        runner::unless_stopped((self.must_stop)(self), work).ok_or(Stopped)
    }

    /// The inner error says why the run proves nothing.
    pub(crate) fn run(&self, plan: &Plan) -> Result<Result<JudgedRun, Inconclusive>, Stopped> {
        self.unless_stopped(|| self.run_and_judge(plan))
    }

    /// Whether the run has the same digest when it is made again, without any snapshot.
    pub(crate) fn replays(&self, Shown { plan, ran, .. }: &Shown) -> Result<bool, Stopped> {
        let request = RunRequest {
            scenario: &ran.scenario,
            seed: plan.seed,
            detail: &with_log(),
            options: RunOptions { from_beginning: true, ..RunOptions::default() },
        };
        let replay = self.unless_stopped(|| self.runner.run_unmeasured(request))?;
        Ok(replay.trace.hex() == ran.outcome.trace.hex())
    }

    fn run_and_judge(&self, plan: &Plan) -> Result<JudgedRun, Inconclusive> {
        let variant = self.subject.variant(&plan.settings)?;
        if let Some(step) = plan.steps().find(|step| !variant.allows(step)) {
            return Err(format!("these settings do not allow `{}`", step.source).into());
        }
        let origin = variant.first_fault;

        // The last event may never begin, and other rules apply then. The scenario must measure both sets.
        let with_last_event = rules::of(plan, &variant);
        let without_last_event = rules::of(&Plan { last_event: Vec::new(), ..plan.clone() }, &variant);
        let further = without_last_event.iter().filter(|rule| !with_last_event.contains(rule));
        let expect = Vec::from_iter(with_last_event.iter().chain(further).map(|rule| rule.expect.as_str()));
        let scenario = plan.scenario(&variant, &expect)?;

        let options = snapshots_for(plan, origin);
        let request = RunRequest { scenario: &scenario, seed: plan.seed, detail: &with_log(), options };
        let MeasuredRun { outcome, measurement, durable_steps, points } = self.runner.run(request);

        let records = &outcome.records;
        let last_event_began = verdict::last_event_began(plan, &variant, records);
        let rules = if last_event_began.is_some() { with_last_event } else { without_last_event };
        let Verdict { judged, broken, excuses } =
            verdict::of(plan, rules, &self.subject.description, (&measurement, records))?;
        let has_met_triggers = match plan.purpose {
            Purpose::Trial { .. } => {
                crate::sweep::has_crashed_as_planned(plan, origin, records, &durable_steps)
            }
            _ => {
                let began = records.journal.faults.iter().filter(|it| it.began.at < records.end).count();
                let not_due = if last_event_began.is_some() { 0 } else { plan.faults_of_last_event() };
                began >= scenario.faults.len().saturating_sub(not_due)
            }
        };
        Ok(JudgedRun {
            variant,
            scenario,
            outcome,
            measurement,
            origin,
            last_event_began,
            has_met_triggers,
            durable_steps,
            points,
            judged,
            broken,
            excuses,
        })
    }
}

/// The trials of a history continue from its snapshots. `origin` is the millisecond at which the schedule begins.
fn snapshots_for(plan: &Plan, origin: u64) -> RunOptions {
    let reuse = match plan.purpose {
        Purpose::Schedule => Reuse::Schedule,
        Purpose::History { .. } => Reuse::Trunk,
        Purpose::Trial { .. } => Reuse::Twig,
    };
    let until = plan.is_restart_check().then(|| Span::millis(origin + plan.inherited + RESTART_CHECK_LASTS));
    RunOptions { keeps_any_start: true, reuse, until, ..RunOptions::default() }
}
