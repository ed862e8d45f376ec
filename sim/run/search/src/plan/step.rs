//! Defines the steps of a plan, each of which is one fault or one command with its times.

use crate::plan::event::AwaitedEvent;
use crate::plan::untimed;
use crate::rule_name::RuleName;
use firedrill_engine::scenario::faults::{Command, DiskHarm, Fault, Keeps};
use firedrill_engine::scenario::{At, Length, Span};
use firedrill_files::secrets::MASK;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A fault or a command. Its times are milliseconds from the beginning of the schedule or of the last event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct PlanStep {
    /// Its own times are not set. They follow from the other fields when the scenario is written.
    #[serde(flatten, with = "crate::plan::stored")]
    pub fault: Fault,
    pub at: u64,
    /// Its wait for an event begins this many microseconds after `at`.
    #[serde(default)]
    pub micros: u64,
    pub lasts: u64,
    /// The event for which it waits from `at` on, and the longest wait.
    pub trigger: Option<(AwaitedEvent, u64)>,
    /// An earlier `at`, with an event that names the same call less exactly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wider: Option<(u64, AwaitedEvent)>,
    /// Whether it only restarts its target, so that no failover need follow.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restart: bool,
    /// The rules that need not hold after it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub breaks: Vec<RuleName>,
    /// The commands that complete a procedure, with times from `at` on. Shrinking must not separate them from it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub then: Vec<PlanStep>,
    /// The kind of fault or the description's command from which it was drawn.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub source: String,
}

pub(crate) fn span(millis: u64) -> String {
    format!("{millis}ms")
}

impl PlanStep {
    pub fn new(fault: impl Into<Fault>) -> PlanStep {
        PlanStep {
            fault: fault.into(),
            at: 0,
            micros: 0,
            lasts: 1,
            trigger: None,
            wider: None,
            is_restart: false,
            breaks: Vec::new(),
            then: Vec::new(),
            source: String::new(),
        }
    }

    pub fn on_all_nodes(words: &str) -> PlanStep {
        PlanStep::new(Command { each: true, unplanned: true, ..untimed::command("data", words) })
    }

    fn command(&self) -> Option<&Command> {
        match &self.fault {
            Fault::Command(command) => Some(command),
            _ => None,
        }
    }

    pub fn is_command(&self) -> bool {
        self.command().is_some()
    }

    /// Whether it is a command that goes to every node of its target, and not to one of them.
    pub fn is_sent_to_each(&self) -> bool {
        self.command().is_some_and(|command| command.each)
    }

    pub fn words(&self) -> Option<&str> {
        self.command().map(|command| command.words.as_str())
    }

    /// Gives a command another target.
    pub fn send_to(&mut self, target: &str) {
        let Fault::Command(command) = &mut self.fault else { unreachable!("only commands are sent") };
        command.target = target.to_owned();
    }

    /// Keeps the target of a crash down until the run ends.
    pub fn prevent_restart(&mut self) {
        match &mut self.fault {
            Fault::Crash(crash) => crash.forever = true,
            Fault::HostCrash(crash) => crash.forever = true,
            _ => unreachable!("only a crash is followed by a restart"),
        }
    }

    pub fn stops(&self) -> bool {
        matches!(self.fault, Fault::Crash(_) | Fault::HostCrash(_) | Fault::Terminate(_))
    }

    pub fn is_disk_error(&self) -> bool {
        matches!(&self.fault, Fault::Disk(disk) if !matches!(disk.harm, DiskHarm::Slow(_) | DiskHarm::Stuck))
    }

    pub fn delays_threads(&self) -> bool {
        matches!(self.fault, Fault::DelayThreads(_))
    }

    pub fn damages_file(&self) -> bool {
        matches!(self.fault, Fault::Damage(_))
    }

    pub fn is_first_start(&self) -> bool {
        match &self.fault {
            Fault::Crash(crash) => crash.data == Keeps::FirstStart,
            Fault::Command(command) => command.words == crate::kubernetes::DESTROY,
            _ => false,
        }
    }

    /// Whether it is a partition from certain nodes only, so that clients may still reach its target.
    pub fn is_partial_cut(&self) -> bool {
        matches!(&self.fault, Fault::Cut(cut) if cut.from.is_some())
    }

    /// Returns the name of the unusual thing that it does, if there is one. Stored findings have these names.
    pub fn unusual_effect(&self) -> Option<&'static str> {
        match &self.fault {
            Fault::Damage(_) | Fault::Upgrade(_) => Some(self.fault.kind()),
            _ if self.is_disk_error() => Some("disk error"),
            _ if self.is_first_start() => Some("data"),
            Fault::Crash(crash) if crash.data == Keeps::Wiped => Some("data"),
            Fault::Crash(crash) if crash.name_vanishes => Some("name_vanishes"),
            _ if self.fault.readdresses() => Some("new_address"),
            _ => None,
        }
    }

    /// Replaces its trigger with the less exact one, if it has that.
    pub fn widen(&mut self) {
        if let Some(((from, event), (_, waits))) = self.wider.clone().zip(self.trigger.clone()) {
            self.trigger = Some((event, waits + self.at.saturating_sub(from)));
            self.micros = 0;
            self.at = self.at.min(from);
        }
    }

    /// Whether it is the command of this label, which hides passwords and may end with the reason for a failure.
    pub fn is_shown_by(&self, label: &str) -> bool {
        self.words().is_some_and(|words| {
            label.starts_with(words)
                || label.split_once(MASK).is_some_and(|(before, _)| words.starts_with(before))
        })
    }

    pub fn target(&self) -> &str {
        // Every kind of fault lists its target first.
        self.fault.names().first().map_or("", |(_, target)| target)
    }

    pub fn end(&self) -> u64 {
        let own = self.trigger.as_ref().map_or(0, |(event, waits)| waits + event.delay()) + self.lasts;
        self.at + self.then.iter().map(PlanStep::end).fold(own, u64::max)
    }

    /// Returns its fault, and those of the rest of its procedure, with times that count from the beginning of the run.
    pub fn faults(&self, origin: u64) -> Vec<Fault> {
        let at = origin + self.at;
        let start = match &self.trigger {
            Some((event, waits)) => {
                let from = Span(Duration::from_millis(at) + Duration::from_micros(self.micros));
                event.during(Length { from, to: Span::millis(at + waits) })
            }
            None => At::Time(Span::millis(at)),
        };
        let mut faults = vec![self.starting_at(start)];
        faults.extend(self.then.iter().flat_map(|step| step.faults(at)));
        faults
    }

    pub fn starting_at(&self, at: At) -> Fault {
        untimed::with_times(self.fault.clone(), at, Span::millis(self.lasts))
    }
}
