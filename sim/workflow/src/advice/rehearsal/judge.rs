//! Decides from a rehearsal's run whether its steps were safe and had their effect.

use super::deployment::Deployment;
use super::settings::{Group, Read, Values};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::text::plural;
use firedrill_gallery::profiles::rollout::Setting;
use firedrill_reports::result::rehearsal::{Rehearsal, Value, Verdict};
use std::fmt;

/// Two runs of the same steps can differ by this many lost writes, which the clients send in about a second.
const WRITES_BY_CHANCE: u64 = 20;

#[derive(Debug, PartialEq)]
pub(super) enum Harm {
    Loss {
        writes: u64,
        is_everything: bool,
    },
    /// The user's own data is missing.
    LostData(String),
    NoRecovery(String),
}

impl Harm {
    pub(super) fn of(measurement: &Measurement) -> Vec<Harm> {
        let Measurement { rpo, whole, application, stuck, .. } = measurement;
        let mut harms = Vec::new();
        if let Some(writes) = rpo.lost_writes().filter(|writes| *writes > 0) {
            harms.push(Harm::Loss { writes, is_everything: rpo.everything });
        }
        let (of_data, of_members): (Vec<_>, Vec<_>) =
            whole.iter().flat_map(|it| &it.flaws).partition(|flaw| flaw.lacks_own_data());
        harms.extend(of_data.first().map(|flaw| Harm::LostData(flaw.what.clone())));
        let failing = application.as_ref().filter(|it| it.recovery.is_some_and(|span| span.censored));
        if let Some(flaw) = of_members.first() {
            harms.push(Harm::NoRecovery(flaw.what.clone()));
        } else if let Some(application) = failing {
            harms.push(Harm::NoRecovery(format!("the checks of {} kept failing", application.service)));
        } else if *stuck {
            harms.push(Harm::NoRecovery("writes kept failing".to_owned()));
        }
        harms
    }

    /// Whether a restart without the change has done about as much harm.
    pub(super) fn is_like(&self, control: &Harm) -> bool {
        match (self, control) {
            (Harm::Loss { is_everything: true, .. }, Harm::Loss { is_everything, .. }) => *is_everything,
            (Harm::Loss { writes, .. }, Harm::Loss { writes: usual, .. }) => {
                *writes <= usual + WRITES_BY_CHANCE
            }
            (Harm::LostData(_), Harm::LostData(_)) | (Harm::NoRecovery(_), Harm::NoRecovery(_)) => true,
            _ => false,
        }
    }

    /// Whether only the writes around a restart were lost.
    pub(super) fn is_slight(&self) -> bool {
        matches!(self, Harm::Loss { is_everything: false, .. })
    }
}

impl fmt::Display for Harm {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Harm::Loss { is_everything: true, .. } => out.write_str("the deployment lost all its data"),
            Harm::Loss { writes, .. } => {
                write!(out, "the deployment lost {}", plural(*writes, "acknowledged write"))
            }
            Harm::LostData(problem) => write!(out, "the deployment lost data ({problem})"),
            Harm::NoRecovery(problem) => write!(out, "the deployment did not recover ({problem})"),
        }
    }
}

/// Fails with the reason why a run without harm is no proof of safe steps.
pub(super) fn require_evidence(measurement: &Measurement) -> Result<(), String> {
    let Measurement { rpo, whole, .. } = measurement;
    if rpo.writes.is_none() {
        let why = rpo.unknown_because.as_deref().unwrap_or("the clients cannot read their writes");
        return Err(format!("lost writes could not be counted: {why}"));
    }
    let has_recovered = whole.as_ref().is_some_and(|it| it.holds == Some(true));
    if has_recovered { Ok(()) } else { Err("its run ended too early".to_owned()) }
}

/// The meaning of the value that a server reports after a change.
pub(super) enum Reported<'a> {
    New(&'a str),
    Old(&'a str),
    /// The value has changed, and may be the server's own spelling of the new one.
    Other(&'a str),
    Unreadable(&'a str),
}

pub(super) fn reported<'a>(
    read: &Read,
    setting: &Setting,
    before: &Values,
    after: &'a Values,
) -> Reported<'a> {
    match after.get(read) {
        Some(Ok(value)) if setting.has_value(value) => Reported::New(value),
        Some(Ok(value)) if before.get(read) == after.get(read) => Reported::Old(value),
        Some(Ok(value)) => Reported::Other(value),
        Some(Err(error)) => Reported::Unreadable(error),
        None => Reported::Unreadable("it was not asked"),
    }
}

/// Whether all members of a group report that they have left the old values.
pub(super) fn is_active(group: &Group, before: &Values, after: &Values) -> bool {
    let has_left = |read: &Read, setting| {
        matches!(reported(read, setting, before, after), Reported::New(_) | Reported::Other(_))
    };
    group.rule.read.is_some()
        && group
            .settings
            .iter()
            .all(|setting| group.reads_of(setting).iter().all(|read| has_left(read, setting)))
}

/// The answers of the servers about the options of one change.
#[derive(Default)]
pub(super) struct Effect {
    values: Vec<Value>,
    /// A clause about an option that has kept its old value.
    pub(super) missing: Option<String>,
    /// A clause for each option that could not be checked.
    unchecked: Vec<String>,
}

impl Effect {
    pub(super) fn of(change: usize, deployment: &Deployment, before: &Values, after: &Values) -> Effect {
        let mut effect = Effect::default();
        for group in deployment.groups.iter().filter(|group| group.change == change) {
            for setting in &group.settings {
                let reads = group.reads_of(setting);
                let answers = reads.iter().map(|read| {
                    (deployment.members[read.member].name(), reported(read, setting, before, after))
                });
                effect.add(group.rule.name_of(setting), answers);
            }
        }
        effect
    }

    fn add<'a>(&mut self, option: String, answers: impl Iterator<Item = (&'a str, Reported<'a>)>) {
        let mut confirmed = Value { option: option.clone(), ..Value::default() };
        let mut doubt = None;
        for (member, answer) in answers {
            match answer {
                Reported::New(value) => {
                    confirmed.value = value.to_owned();
                    confirmed.members.push(member.to_owned());
                }
                Reported::Old(value) => {
                    let value = if value.is_empty() { "empty".to_owned() } else { format!("`{value}`") };
                    self.missing.get_or_insert(format!("`{option}` was still {value} on {member}"));
                }
                Reported::Other(value) => doubt = Some(format!("{member} reports it as `{value}`")),
                Reported::Unreadable(error) => {
                    doubt = Some(format!("reading it failed on {member} ({error})"))
                }
            }
        }
        self.unchecked.extend(doubt.map(|why| format!("`{option}` could not be checked, because {why}")));
        if !confirmed.members.is_empty() {
            self.values.push(confirmed);
        }
    }

    /// Returns a pass with these values.
    pub(super) fn into_result(mut self) -> Rehearsal {
        if self.values.is_empty() && self.unchecked.is_empty() {
            self.unchecked.push("Firedrill did not verify that the change was active".to_owned());
        }
        Rehearsal {
            verdict: Verdict::Passed,
            values: self.values,
            omissions: self.unchecked,
            ..Rehearsal::default()
        }
    }
}
