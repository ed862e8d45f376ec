//! Decides from a rehearsal's run whether its steps were safe and had their effect.

use super::plan::{Command, Group, Plan, Stage};
use super::run::{Answer, Run};
use super::steps::Steps;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::text::plural;
use firedrill_reports::result::rehearsal::{Rehearsal, Value, Verdict};
use firedrill_servers::rollout::Setting;

pub(super) const NO_CONTAINER: &str = "the change concerns no container that keeps running";
/// Two runs of the same steps can differ by this many lost writes, which the clients send in about a second.
const WRITES_BY_CHANCE: u64 = 20;

#[derive(Debug, PartialEq)]
pub(super) enum Harm {
    Loss { writes: u64, is_everything: bool },
    NoRecovery(String),
}

impl Harm {
    pub(super) fn of(measurement: &Measurement) -> Vec<Harm> {
        let Measurement { rpo, whole, application, stuck, .. } = measurement;
        let lost = rpo.writes.filter(|writes| *writes > 0);
        let loss = lost.map(|writes| Harm::Loss { writes, is_everything: rpo.everything });
        let of_member = whole.iter().flat_map(|it| &it.flaws).next().map(|it| it.what.clone());
        let failing = application.as_ref().filter(|it| it.recovery.is_some_and(|span| span.censored));
        let problem = of_member.or(failing.map(|it| format!("the checks of {} kept failing", it.service)));
        let problem = problem.or(stuck.then(|| "writes kept failing".to_owned()));
        loss.into_iter().chain(problem.map(Harm::NoRecovery)).collect()
    }

    /// Whether a replacement without the change has done about as much harm.
    pub(super) fn is_like(&self, control: &Harm) -> bool {
        match (self, control) {
            (Harm::Loss { is_everything: true, .. }, Harm::Loss { is_everything, .. }) => *is_everything,
            (Harm::Loss { writes, .. }, Harm::Loss { writes: usual, .. }) => {
                *writes <= usual + WRITES_BY_CHANCE
            }
            (Harm::NoRecovery(_), Harm::NoRecovery(_)) => true,
            _ => false,
        }
    }

    fn in_words(&self) -> String {
        match self {
            Harm::Loss { writes, is_everything } => {
                let all = if *is_everything { ", and with them all earlier data" } else { "" };
                format!("the deployment lost {}{all}", plural(*writes, "acknowledged write"))
            }
            Harm::NoRecovery(problem) => format!("the deployment did not recover ({problem})"),
        }
    }
}

/// The answers of the servers about the options of one change.
#[derive(Default)]
struct Effect {
    values: Vec<Value>,
    /// A clause for each option that a server did not have, and for each that could not be checked.
    missing: Vec<String>,
    unchecked: Vec<String>,
}

fn answer_to<'a>(command: &Command, commands: &[Command], answers: &'a [Answer]) -> Option<&'a Answer> {
    answers.get(commands.iter().position(|it| it == command)?)
}

impl Effect {
    /// Evaluates the stage at this position, which reads the values.
    fn of(change: usize, plan: &Plan, run: &Run, position: Option<usize>) -> Effect {
        let mut effect = Effect::default();
        let read = position.and_then(|at| Some((plan.stages.get(at)?, run.answers.get(at)?)));
        let Some((Stage::Read(reads), answers)) = read else { return effect };
        for group in plan.groups.iter().filter(|it| it.change == change) {
            for setting in &group.settings {
                let own = group.reads_of(setting);
                let answered = own.iter().filter_map(|it| Some((it, answer_to(it, reads, answers)?)));
                let found = answered.map(|(read, answer)| (read, answer, first_answer(read, plan, run)));
                effect.add(group, setting, found);
            }
        }
        effect
    }

    /// Adds one setting. Each of its reads comes with the present answer, and with that before the change.
    fn add<'a>(
        &mut self,
        group: &Group,
        setting: &Setting,
        reads: impl Iterator<Item = (&'a Command, &'a Answer, Option<&'a Answer>)>,
    ) {
        let rule = &group.rule;
        let option = rule.name_of(setting);
        let value_in = |answer: &Answer| rule.value_in(answer.as_ref().ok()?, setting);
        let mut confirmed = Value::default();
        let mut unchecked = None;
        for (Command { member, .. }, answer, before) in reads {
            let why = match (value_in(answer), answer) {
                (Some(value), _) if setting.has_value(&value) => {
                    confirmed.value = value;
                    confirmed.members.push(member.clone());
                    continue;
                }
                // Any other value may be the server's own spelling of the new one.
                (Some(value), _)
                    if rule.has_names() || before.and_then(value_in).as_ref() == Some(&value) =>
                {
                    self.missing.push(format!("`{option}` was still `{value}` on {member}"));
                    return;
                }
                (None, Ok(_)) if rule.has_names() => {
                    self.missing.push(format!("`{option}` was still not set on {member}"));
                    return;
                }
                (Some(value), _) => format!("{member} reports it as `{value}`"),
                (None, Ok(_)) => format!("{member} does not report it"),
                (None, Err(error)) => format!("reading it failed on {member} ({error})"),
            };
            unchecked.get_or_insert(why);
        }
        if rule.read.is_none() {
            unchecked = Some("the server profile has no command for it".to_owned());
        }
        self.unchecked.extend(unchecked.map(|why| format!("`{option}` could not be checked, because {why}")));
        if !confirmed.members.is_empty() {
            confirmed.option = option;
            self.values.push(confirmed);
        }
    }

    fn is_complete(&self) -> bool {
        !self.values.is_empty() && self.missing.is_empty() && self.unchecked.is_empty()
    }
}

/// Returns the answer to a read before any command had set its option.
fn first_answer<'a>(read: &Command, plan: &Plan, run: &'a Run) -> Option<&'a Answer> {
    plan.stages.iter().zip(&run.answers).find_map(|(stage, answers)| match stage {
        Stage::Set { reads, .. } => answer_to(read, reads, answers),
        _ => None,
    })
}

/// Returns the reason why a run without harm is no proof of safe steps.
fn doubt(plan: &Plan, run: &Run) -> Option<String> {
    let Measurement { rpo, whole, .. } = &run.measurement;
    if rpo.writes.is_none() {
        let why = rpo.unknown_because.as_deref().unwrap_or("the clients cannot read their writes");
        return Some(format!("lost writes could not be counted: {why}"));
    }
    let has_recovered = whole.as_ref().is_some_and(|it| it.holds == Some(true));
    (run.answers.len() < plan.stages.len() || !has_recovered).then(|| "its run ended too early".to_owned())
}

/// Returns the result for one change. `control` is that of the same replacement without any change.
pub(super) fn result(change: usize, plan: &Plan, run: &Run, control: Option<&Measurement>) -> Rehearsal {
    if !plan.has_container[change] {
        return Rehearsal::impossible(NO_CONTAINER);
    }
    let is_read = |stage: &Stage| matches!(stage, Stage::Read(_));
    let mut effect = Effect::of(change, plan, run, plan.stages.iter().rposition(is_read));
    let mut steps = Steps::until_patch(plan, run);
    let harms = Harm::of(&run.measurement);
    let usual = control.map(Harm::of).unwrap_or_default();
    let unusual = harms.iter().find(|own| !usual.iter().any(|it| own.is_like(it)));
    let (verdict, reason) = match unusual.or(harms.first()) {
        Some(harm) if unusual.is_some() => (Verdict::Harmful, harm.in_words()),
        _ if !effect.missing.is_empty() => (Verdict::NoEffect, effect.missing.join(", and ")),
        Some(harm) => (Verdict::UnsafeToRestart, harm.in_words()),
        None => match doubt(plan, run) {
            Some(why) => return Rehearsal::impossible(&why),
            None => (Verdict::Passed, String::new()),
        },
    };
    if verdict == Verdict::UnsafeToRestart {
        // The steps cover the whole patch, so the containers can keep running only if no change needs new ones.
        let live = |change| Effect::of(change, plan, run, plan.stages.iter().position(is_read));
        let mut all = (0..plan.has_container.len()).filter(|change| plan.has_container[*change]);
        effect = if all.all(|change| live(change).is_complete()) { live(change) } else { Effect::default() };
    }
    if verdict == Verdict::UnsafeToRestart && effect.is_complete() {
        steps.done.push("leave the containers running".to_owned());
    } else {
        steps.add_replacement(run);
    }
    if verdict == Verdict::Passed && effect.values.is_empty() && effect.unchecked.is_empty() {
        effect.unchecked.push("Firedrill did not verify that the change was active".to_owned());
    }
    let mut result = Rehearsal::impossible(&reason);
    result.verdict = verdict;
    result.steps = steps.done;
    result.values = effect.values;
    result.omissions = [steps.refused, effect.unchecked].concat();
    result.write_gap_ms = run.measurement.rto.write_gap.map(|gap| gap.ms);
    result
}
