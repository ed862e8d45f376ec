//! Runs plans as scenarios, and counts the time that real programs take.

use crate::plan::Plan;
use crate::repairs;
use crate::rule_name::RuleName;
use crate::rules::{self, Rule};
use crate::subject::Subject;
use crate::sweep::{GLANCE_LASTS, Purpose};
use crate::variant::Variant;
use crate::verdict::{self, Doubt, Verdict};
use firedrill_checkers::measure::Measurement;
use firedrill_engine::backends::binary::{DurableStep, Reuse};
use firedrill_engine::backends::{activity, binary};
use firedrill_engine::run::{self, Detail, Outcome};
use firedrill_engine::scenario::{Scenario, Span};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Seeds at this distance branch from the same start of real servers.
pub(crate) const SEED_STEP: u64 = 4;

/// The time is over, or the user has interrupted the search.
#[derive(Clone, Copy, Debug)]
pub struct Stopped;

pub struct Lab<'a> {
    pub(crate) subject: &'a Subject,
    pub(crate) threads: usize,
    must_stop: &'a (dyn Fn(&Lab<'_>) -> bool + Sync),
    is_late: &'a (dyn Fn() -> bool + Sync),
    programs_micros: AtomicU64,
}

pub(crate) struct Ran {
    pub variant: Variant,
    pub scenario: Scenario,
    pub outcome: Outcome,
    pub measurement: Measurement,
    /// The time at which the storm began, in milliseconds.
    pub origin: u64,
    pub finale_began: Option<u64>,
    /// Whether no fault of the storm has waited in vain.
    pub has_met_triggers: bool,
    pub durable_steps: Vec<DurableStep>,
    /// The symptoms of the rules for which it had evidence.
    pub judged: Vec<String>,
    /// The rules that it breaks. Only the first one is reported.
    pub broken: Vec<Rule>,
}

impl Ran {
    /// Whether its storm is worth a further fault. A broken rule would only break again, and after a damaged file the data has
    /// one copy less.
    pub fn can_grow(&self, plan: &Plan) -> bool {
        self.broken.is_empty() && plan.storm.iter().all(|it| !it.damages_file())
    }

    /// Whether all its servers have kept running and it breaks no rule, except perhaps that it is not whole.
    pub fn has_only_flaws(&self) -> bool {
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
    pub(crate) ran: Ran,
}

impl Shown {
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

impl<'a> Lab<'a> {
    /// `must_stop` is asked before each run.
    pub fn new(
        subject: &'a Subject,
        threads: usize,
        must_stop: &'a (dyn Fn(&Lab<'_>) -> bool + Sync),
    ) -> Lab<'a> {
        Lab {
            subject,
            threads: threads.max(1),
            must_stop,
            is_late: &|| false,
            programs_micros: AtomicU64::new(0),
        }
    }

    /// Lets a search shrink all its findings as soon as this says that the time is running out.
    pub fn hurried_by(self, is_late: &'a (dyn Fn() -> bool + Sync)) -> Lab<'a> {
        Lab { is_late, ..self }
    }

    pub(crate) fn is_late(&self) -> bool {
        (self.is_late)()
    }

    /// The CPU time that real programs have used, which is not part of this process's own.
    pub fn programs_cpu(&self) -> Duration {
        Duration::from_micros(self.programs_micros.load(Ordering::Relaxed))
    }

    pub(crate) fn has_real_programs(&self) -> bool {
        self.subject.has_real_programs()
    }

    pub(crate) fn unless_stopped<T>(&self, work: impl FnOnce() -> T) -> Result<T, Stopped> {
        if (self.must_stop)(self) { Err(Stopped) } else { activity::unless_stopped(work).ok_or(Stopped) }
    }

    /// The inner error says why the run proves nothing.
    pub(crate) fn run(&self, plan: &Plan) -> Result<Result<Ran, Doubt>, Stopped> {
        self.unless_stopped(|| {
            let variant = self.subject.variant(&plan.settings)?;
            if let Some(step) = plan.steps().find(|step| !variant.allows(step)) {
                return Err(format!("these settings do not allow `{}`", step.source).into());
            }
            let rules = rules::of(plan, &variant);
            let of_storm = rules::of(&Plan { finale: Vec::new(), ..plan.clone() }, &variant);
            let more = of_storm.iter().filter(|rule| !rules.contains(rule));
            let scenario = plan.scenario(
                &variant,
                &Vec::from_iter(rules.iter().chain(more).map(|rule| rule.expect.as_str())),
            )?;
            let (outcome, durable_steps) = self.outcome(&scenario, plan, variant.first_fault);
            let measurement = run::measure(&scenario, &outcome.records);
            let records = &outcome.records;
            let finale_began = verdict::finale_began(plan, &variant, records);
            let rules = if finale_began.is_some() { rules } else { of_storm };
            let Verdict { judged, broken } =
                verdict::of(plan, rules, &self.subject.description, (&measurement, records))?;
            let began = records.journal.faults.iter().filter(|it| it.began.at < records.end).count();
            let planned = scenario.faults.len()
                - if finale_began.is_some() { 0 } else { plan.faults_of_finale().min(scenario.faults.len()) };
            let has_met_triggers = match plan.purpose {
                Purpose::Trial { .. } => {
                    crate::sweep::has_struck(plan, variant.first_fault, records, &durable_steps)
                }
                _ => began >= planned,
            };
            let origin = variant.first_fault;
            Ok(Ran {
                variant,
                scenario,
                outcome,
                measurement,
                origin,
                finale_began,
                has_met_triggers,
                durable_steps,
                judged,
                broken,
            })
        })
    }

    fn outcome(&self, scenario: &Scenario, plan: &Plan, origin: u64) -> (Outcome, Vec<DurableStep>) {
        if !self.has_real_programs() {
            return (run::run(scenario, plan.seed, &with_log()), Vec::new());
        }
        let reuse = match plan.purpose {
            Purpose::Storm => Reuse::Unknown,
            Purpose::History { .. } => Reuse::Trunk,
            Purpose::Trial { .. } => Reuse::Twig,
        };
        let until =
            plan.is_glance().then(|| Span(Duration::from_millis(origin + plan.inherited + GLANCE_LASTS)));
        let (outcome, cost, steps) = binary::run_for_search(scenario, plan.seed, &with_log(), reuse, until);
        self.programs_micros.fetch_add(cost.programs_cpu.as_micros() as u64, Ordering::Relaxed);
        (outcome, steps)
    }
}
