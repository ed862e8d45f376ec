//! Describes the moment at which a finding has crashed a member: its last calls, the file that they have left, and its complaint.

use super::states::{matters, micros, name_of};
use super::trial::crash_of;
use crate::lab::JudgedRun;
use crate::plan::Plan;
use crate::rules::last_complaint;
use firedrill_checkers::record::{FaultKind, Life, Sentence, SimTime};
use firedrill_reports::text::plural;
use firedrill_simulator::world::programs::DurableStep;
use serde::{Deserialize, Serialize};

const CALLS_MAX: usize = 12;
/// The file that a server complains about is sought among this many of its last calls.
const SEARCHED_CALLS: usize = 200;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CrashSite {
    pub node: String,
    pub last_calls: Vec<Call>,
    /// The file that the server names in its error. Without one, it is the last that lost data or was changed.
    pub file: String,
    pub error: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub at_ms: f64,
    pub call: String,
    pub path: String,
    /// The length of the file afterwards.
    pub bytes: Option<u64>,
}

impl Call {
    pub fn in_words(&self) -> String {
        let length = self.bytes.map(|bytes| format!(", which then had {}", plural(bytes, "byte")));
        format!("{} {}{}", self.call, self.path, length.unwrap_or_default())
    }
}

impl CrashSite {
    /// Returns none if the plan crashes no member at a call to its disk.
    pub fn of(plan: &Plan, ran: &JudgedRun) -> Option<CrashSite> {
        let records = &ran.outcome.records;
        let steps = &ran.durable_steps;
        let (node, fault) =
            plan.schedule.iter().rev().find_map(|step| crash_of(step, ran.origin, records, steps))?;
        let mut starts =
            records.journal.life.iter().filter(|it| usize::from(it.node.0) == node && it.life == Life::Up);
        let life =
            starts.rfind(|it| it.instant < fault.began).map_or(0, |it| it.instant.at.0)..=fault.began.at.0;
        let earlier =
            steps.iter().rev().filter(|it| it.node == node && life.contains(&micros(it)) && matters(it));
        let name = &records.topology.nodes[node].name;
        let last = earlier.clone().next()?;
        let mut crashes = ran.measurement.programs.iter().flat_map(|it| &it.crashes);
        let crash = crashes.find(|it| it.at >= fault.began.at && Sentence::node_of(&it.node) == name);
        let error = crash.and_then(|it| last_complaint(it, records)).map(str::to_owned);
        let is_named = |step: &&DurableStep| {
            let name = step.path.rsplit('/').next();
            let is_separator = |letter: char| !letter.is_alphanumeric() && !"._-".contains(letter);
            error.iter().flat_map(|line| line.split(is_separator)).any(|word| Some(word) == name)
        };
        let has_lost_other_file = fault.fault_kind() == FaultKind::HostCrash && !last.is_unsynced;
        let lost = if has_lost_other_file { last.other_unsynced.as_ref() } else { None };
        let file = earlier
            .clone()
            .take(SEARCHED_CALLS)
            .find(is_named)
            .map(|it| &it.path)
            .or(lost)
            .unwrap_or(&last.path);
        let call = |step: &DurableStep| Call {
            at_ms: SimTime(micros(step)).as_ms(),
            call: name_of(step.call).to_owned(),
            path: step.path.to_string(),
            bytes: step.length,
        };
        let mut last_calls = Vec::from_iter(earlier.take(CALLS_MAX).map(call));
        last_calls.reverse();
        Some(CrashSite { node: name.clone(), last_calls, file: file.to_string(), error })
    }

    /// Returns no cause if the member has started without an error.
    pub fn cause(&self) -> Option<String> {
        self.error.as_ref()?;
        let call = self.last_calls.last()?;
        Some(format!(
            "{} crashed just after the call “{} {}”, and then failed on the files that the crash had left behind.",
            self.node, call.call, call.path
        ))
    }

    pub fn lines(&self) -> Vec<String> {
        let call = self
            .last_calls
            .last()
            .map(|it| format!("the last call of {} before its crash: {}", self.node, it.in_words()));
        call.into_iter().chain(self.error.iter().map(|line| format!("its error: {line}"))).collect()
    }
}
