//! Runs plans, and repeats a suspicious one until the suspicion is proven or gone.

use crate::plan::Plan;
use crate::repairs;
use crate::rule_name::RuleName;
use crate::rules::{self, Proof, Rule, exited};
use crate::step::Step;
use crate::subject::Subject;
use crate::variant::Variant;
use firedrill_checkers::measure::{Linearizability, Measurement};
use firedrill_checkers::record::Records;
use firedrill_engine::backends::binary::DurableStep;
use firedrill_engine::backends::{Backend, activity, binary};
use firedrill_engine::run::{self, Detail, Outcome};
use firedrill_engine::scenario::Scenario;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Seeds at this distance branch from the same start of real servers.
pub(crate) const SEED_STEP: u64 = 4;
/// A rule that bad luck can break needs this many of so many further seeds.
const REPEATS: (u64, u64) = (3, 6);

/// Begins the reason of a run that proves nothing.
pub(crate) const NOT_WHOLE_AT_START: &str = "the system was not whole before any fault: ";

/// The time is over, or the user has interrupted the search.
#[derive(Clone, Copy, Debug)]
pub struct Stopped;

pub struct Lab<'a> {
    pub(crate) subject: &'a Subject,
    pub(crate) threads: usize,
    must_stop: &'a (dyn Fn(&Lab<'_>) -> bool + Sync),
    programs_micros: AtomicU64,
}

pub(crate) struct Ran {
    pub scenario: Scenario,
    pub outcome: Outcome,
    pub measurement: Measurement,
    /// The time at which the storm began, in milliseconds.
    pub origin: u64,
    pub finale_began: Option<u64>,
    /// Whether no fault of the storm has waited in vain.
    pub has_met_triggers: bool,
    pub durable_steps: Vec<DurableStep>,
    /// The rules that it breaks. Only the first one is reported.
    broken: Vec<Rule>,
}

impl Ran {
    pub fn first_breaks(&self, rule: &Rule) -> bool {
        self.broken.first().is_some_and(|first| first.is_like(rule))
    }

    /// Whether it breaks this rule at all, with any symptom and even beside an earlier rule.
    fn breaks(&self, rule: &Rule) -> bool {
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

/// A finale waits for a whole system, and so may never begin.
fn finale_began(plan: &Plan, variant: &Variant, records: &Records) -> Option<u64> {
    let after = if plan.storm.is_empty() {
        0
    } else {
        variant.first_fault + plan.storm.iter().map(|it| it.at + it.lasts).max().unwrap_or(0)
    };
    let began = records.journal.faults.iter().map(|it| it.began.at).filter(|at| *at < records.end).rev();
    let last = began.map(|at| at.0 / 1_000).nth(plan.finale.len().checked_sub(1)?)?;
    let was_whole = records
        .roll_calls
        .as_ref()
        .and_then(|it| it.spells.last())
        .is_none_or(|(at, _)| at.0 / 1_000 >= after);
    (last >= after && was_whole).then_some(last)
}

/// A procedure that has failed half way leaves a configuration for which nothing is promised.
fn has_open_procedure(plan: &Plan, records: &Records) -> bool {
    let failed = records
        .journal
        .faults
        .iter()
        .filter(|it| it.kind == "command" && it.effects < it.targets.len().max(1) as u64);
    let parts = plan.storm.iter().flat_map(|step| {
        step.then.iter().chain((step.fields["each"] == true && !step.then.is_empty()).then_some(step))
    });
    // A label hides the passwords among the later words.
    let beginning = |words: &str| words.split(' ').take(3).collect::<Vec<_>>().join(" ");
    parts
        .filter_map(Step::words)
        .any(|words| failed.clone().any(|fault| fault.label.contains(&beginning(words))))
}

fn with_log() -> Detail {
    Detail { notes: true, ..Detail::default() }
}

impl<'a> Lab<'a> {
    /// `must_stop` is asked before each run.
    pub fn new(
        subject: &'a Subject,
        threads: usize,
        must_stop: &'a (dyn Fn(&Lab<'_>) -> bool + Sync),
    ) -> Lab<'a> {
        Lab { subject, threads: threads.max(1), must_stop, programs_micros: AtomicU64::new(0) }
    }

    /// The CPU time that real programs have used, which is not part of this process's own.
    pub fn programs_cpu(&self) -> Duration {
        Duration::from_micros(self.programs_micros.load(Ordering::Relaxed))
    }

    fn unless_stopped<T>(&self, work: impl FnOnce() -> T) -> Result<T, Stopped> {
        if (self.must_stop)(self) { Err(Stopped) } else { activity::unless_stopped(work).ok_or(Stopped) }
    }

    /// The inner error says why the run proves nothing.
    pub(crate) fn run(&self, plan: &Plan) -> Result<Result<Ran, String>, Stopped> {
        self.unless_stopped(|| {
            let variant = self.subject.variant(&plan.settings)?;
            let (rules, of_storm) = (
                rules::of(plan, &variant),
                rules::of(&Plan { finale: Vec::new(), ..plan.clone() }, &variant),
            );
            let more = of_storm.iter().filter(|rule| !rules.contains(rule));
            let scenario = plan.scenario(
                &variant,
                &Vec::from_iter(rules.iter().chain(more).map(|rule| rule.expect.as_str())),
            )?;
            let (outcome, durable_steps) = self.outcome(&scenario, plan.seed);
            let (measurement, records) = (run::measure(&scenario, &outcome.records), &outcome.records);
            if let Some(problem) = measurement.problems().first() {
                return Err(problem.clone());
            } else if !records.history.operations.iter().any(|it| it.is_write() && it.outcome.is_ok()) {
                return Err("no write ever succeeded".to_owned());
            } else if let Some(flaw) = measurement.whole.iter().flat_map(|it| &it.flaws_at_start).next() {
                return Err(format!("{NOT_WHOLE_AT_START}{}", flaw.what));
            }
            let finale_began = finale_began(plan, &variant, records);
            let broken = self.broken_rules(
                plan,
                if finale_began.is_some() { rules } else { of_storm },
                &measurement,
                records,
            )?;
            let began = records.journal.faults.iter().filter(|it| it.began.at < records.end).count();
            let planned = scenario.faults.len()
                - if finale_began.is_some() { 0 } else { plan.finale.len().min(scenario.faults.len()) };
            let (origin, has_met_triggers) = (variant.first_fault, began >= planned);
            Ok(Ran {
                scenario,
                outcome,
                measurement,
                origin,
                finale_began,
                has_met_triggers,
                durable_steps,
                broken,
            })
        })
    }

    fn broken_rules(
        &self,
        plan: &Plan,
        mut rules: Vec<Rule>,
        run: &Measurement,
        records: &Records,
    ) -> Result<Vec<Rule>, String> {
        if has_open_procedure(plan, records) {
            rules.retain(|rule| !RuleName::AT_RISK.contains(&rule.name));
        }
        let checks = |expect: &str| rules.iter().any(|rule| rule.expect == expect);
        let is_undecided = checks("rpo.writes == 0") && run.rpo.writes.is_none()
            || checks("linearizable") && matches!(run.linearizable, Linearizability::Unknown { .. });
        // Among many faults some have no effect, which does not excuse the system.
        let judged = Measurement { faults_effective: run.faults, ..run.clone() };
        let mut broken =
            Vec::from_iter(rules.into_iter().filter_map(|rule| rule.broken_by(&judged, records)));
        // A server that waits for its operator does not excuse a crash or a wrong answer.
        if !broken.is_empty()
            && let Some(reason) = repairs::needed(&self.subject.description.needs_operator, plan, records)
        {
            broken.retain(|rule| rule.proof == Proof::AnyRun);
            if broken.is_empty() {
                return Err(reason.to_owned());
            }
        }
        match broken.is_empty() && is_undecided {
            true => Err("lost writes or linearizability could not be checked".to_owned()),
            false => Ok(broken),
        }
    }

    fn outcome(&self, scenario: &Scenario, seed: u64) -> (Outcome, Vec<DurableStep>) {
        if self.subject.backend != Backend::Binary {
            return (run::run(scenario, seed, &with_log()), Vec::new());
        }
        let (outcome, cost, steps) = binary::run_with_steps(scenario, seed, &with_log());
        self.programs_micros.fetch_add(cost.programs_cpu.as_micros() as u64, Ordering::Relaxed);
        (outcome, steps)
    }

    /// Follows up the rule that a run has broken, if that is `wanted`.
    pub(crate) fn prove(
        &self,
        plan: &Plan,
        ran: Ran,
        wanted: &dyn Fn(&Rule) -> bool,
    ) -> Result<Option<Shown>, Stopped> {
        let Some(rule) =
            ran.broken.first().cloned().filter(|rule| wanted(rule) || rule.name == RuleName::NoRestart)
        else {
            return Ok(None);
        };
        let mut next = Plan { is_patient: plan.is_patient || rule.proof != Proof::AnyRun, ..plan.clone() };
        if rule.name == RuleName::NoRestart {
            next.finale.clear();
            next.restarted
                .extend(exited(&ran.outcome.records).into_iter().filter(|it| !plan.restarted.contains(it)));
        }
        if next != *plan {
            // The proof of a failed restart has other faults, and must not hide what this run has shown.
            let is_certain =
                |it: &&Rule| rule.name == RuleName::NoRestart && it.proof == Proof::AnyRun && wanted(it);
            let certain = ran.broken.iter().find(is_certain).cloned();
            return Ok(self.examine(&next, wanted)?.or(certain.map(|rule| Shown {
                plan: plan.clone(),
                rule,
                ran,
            })));
        }
        let is_proven =
            wanted(&rule) && (rule.proof != Proof::SeveralSeeds || self.repeats(plan, &rule, REPEATS)?);
        Ok(is_proven.then_some(Shown { plan: next, rule, ran }))
    }

    pub(crate) fn examine(
        &self,
        plan: &Plan,
        wanted: &dyn Fn(&Rule) -> bool,
    ) -> Result<Option<Shown>, Stopped> {
        self.run(plan)?.map_or(Ok(None), |ran| self.prove(plan, ran, wanted))
    }

    fn repeats(&self, plan: &Plan, rule: &Rule, (mut needed, mut left): (u64, u64)) -> Result<bool, Stopped> {
        while (1..=left).contains(&needed) {
            let other = self.run(&Plan { seed: plan.seed + left * SEED_STEP, ..plan.clone() })?;
            needed -= u64::from(other.is_ok_and(|ran| ran.breaks(rule)));
            left -= 1;
        }
        Ok(needed == 0)
    }

    /// Whether the run has the same digest when it is made again, without any snapshot.
    pub(crate) fn replays(&self, Shown { plan, ran, .. }: &Shown) -> Result<bool, Stopped> {
        let run = if self.subject.backend == Backend::Binary { binary::run_from_beginning } else { run::run };
        self.unless_stopped(|| {
            run(&ran.scenario, plan.seed, &with_log()).trace.hex() == ran.outcome.trace.hex()
        })
    }

    pub(crate) fn keeps(&self, plan: &Plan, rule: &Rule, others: u64) -> Result<bool, Stopped> {
        let passes = self.run(plan)?.is_ok_and(|ran| !ran.breaks(rule));
        Ok(passes && !self.repeats(plan, rule, (1, others))?)
    }
}
