//! Defines the faults in which an operator works through several commands: a runbook, and the restore of a backup.

use super::cut::split;
use super::{Direction, Injectable, Operator, Plan, named};
use crate::scenario::units::Span;
use firedrill_checkers::record::NodeIndex;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, Data};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One step of a runbook. It begins when the one before has succeeded.
#[derive(Clone, Debug, PartialEq)]
pub enum RunbookStep {
    Act(Action),
    /// A shell command, which is repeated for a while if it fails, because its server may still be starting.
    Run(NodeIndex, String),
    /// A shell command on a node whose program is down. It gets one attempt.
    RunWhileDown(NodeIndex, String),
    Wait(Span),
    /// A shell command whose answer goes to the operator. It gets one attempt of at most this length.
    Ask(NodeIndex, String, Span),
    /// The operator chooses all further steps.
    Consult(Operator),
}

fault! {
    /// An operator runs shell commands, one after another. A command that fails is repeated for a minute, and then breaks
    /// `runbook.succeeds`. It needs real programs.
    pub struct Runbook {
        /// The commands, each after its target, as in `db-2 pg_ctl promote`.
        pub commands: Vec<String>,
        /// In a rehearsal, this takes the place of `commands`.
        #[serde(skip)]
        pub operator: Option<Operator>,
    }
}

fault! {
    /// All data nodes are killed and lose their volumes. An operator then restores a backup, and keeps the clients away until
    /// that is done. It needs real programs.
    pub struct Restore {
        /// The commands that fill the new volumes, each after its target. They run before the data nodes start, as with `docker compose run`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub before_start: Vec<String>,
        /// The commands that run after that start, as in a `runbook`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub commands: Vec<String>,
        /// The command that destroys a data node, instead of killing it. Kubernetes needs it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub destroy: Option<String>,
        /// The time from one backup to the next. A disaster just before a backup loses that much.
        #[serde(default)]
        pub cycle: Span,
        /// The time that a restore of the real data takes in addition. Without it, `restore.rto` is not measured.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub calculated: Option<Span>,
        /// Restores the state from this long ago. The commands find that moment in `RESTORE_TIME`, and the loss counts up to it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub back: Option<Span>,
        /// The time from the loss of the volumes until the operator begins.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub delay: Option<Span>,
    }
}

const HELP: &str = "write each command after its target, as in `db-1 pg_ctl promote`";

fn target_and_words(line: &str) -> (&str, &str) {
    line.trim().split_once(char::is_whitespace).unwrap_or((line.trim(), ""))
}

fn names_in<'a>(field: &'static str, lines: &'a [String]) -> impl Iterator<Item = (&'static str, &'a str)> {
    lines.iter().map(move |line| (field, target_and_words(line).0))
}

fn lacks_words<'a>(lines: impl Iterator<Item = &'a String> + Clone) -> Option<(&'static str, &'static str)> {
    let is_wrong =
        lines.clone().next().is_none() || lines.clone().any(|line| target_and_words(line).1.is_empty());
    is_wrong.then_some(("a command is missing", HELP))
}

/// Pairs each command with the nodes of its target. It returns `None` if a target matches no node at this moment.
fn resolved(lines: &[String], view: &View, random: &mut ChaCha8Rng) -> Option<Vec<(NodeIndex, String)>> {
    let mut all = Vec::new();
    for (target, words) in lines.iter().map(|line| target_and_words(line)) {
        let nodes = Some(view.resolve(target, random)).filter(|nodes| !nodes.is_empty())?;
        all.extend(nodes.into_iter().map(|node| (node, words.trim().to_owned())));
    }
    Some(all)
}

impl Injectable for Runbook {
    fn names(&self) -> Vec<(&'static str, &str)> {
        names_in("commands", &self.commands).collect()
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        lacks_words(self.commands.iter())
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        if let Some(operator) = &self.operator {
            return Plan {
                label: "operator rolls out a change".to_owned(),
                steps: vec![RunbookStep::Consult(operator.clone())],
                targets: view.servers(),
                ..Plan::default()
            };
        }
        let commands = resolved(&self.commands, view, random).unwrap_or_default();
        let mut targets = Vec::from_iter(commands.iter().map(|(node, _)| *node));
        targets.dedup();
        Plan {
            label: format!("operator runs the commands for {}", named(view, &targets)),
            steps: commands.into_iter().map(|(node, words)| RunbookStep::Run(node, words)).collect(),
            targets,
            ..Plan::default()
        }
    }
}

impl Injectable for Restore {
    fn names(&self) -> Vec<(&'static str, &str)> {
        names_in("before_start", &self.before_start).chain(names_in("commands", &self.commands)).collect()
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let is_mixed = self.destroy.is_some() && !self.before_start.is_empty();
        let mixed =
            ("`before_start` cannot run if `destroy` replaces the nodes", "move its commands to `commands`");
        is_mixed.then_some(mixed).or(lacks_words(self.before_start.iter().chain(&self.commands)))
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve("data", random);
        let Some((before, after)) =
            resolved(&self.before_start, view, random).zip(resolved(&self.commands, view, random))
        else {
            return Plan::default();
        };
        let (clients, others): (Vec<_>, Vec<_>) =
            view.all_hosts().into_iter().partition(|host| view.has_clients(*host));
        let mut actions = vec![Action::Block(split(&clients, &others, Direction::Both))];
        let mut steps = Vec::new();
        if let Some(words) = &self.destroy {
            steps.extend(targets.iter().map(|node| RunbookStep::Run(*node, words.clone())));
            steps.extend(self.delay.map(RunbookStep::Wait));
        } else {
            steps.extend(self.delay.map(RunbookStep::Wait));
            let is_filled = |node: &NodeIndex| before.iter().any(|(own, _)| own == node);
            actions.extend(targets.iter().map(|node| Action::Kill(*node)));
            actions.extend(targets.iter().copied().map(Action::Wipe));
            let start = |node: &NodeIndex| Action::Start {
                node: *node,
                data: if is_filled(node) { Data::Kept } else { Data::VolumeLost },
            };
            let run = |(node, words): (NodeIndex, String)| {
                if targets.contains(&node) {
                    RunbookStep::RunWhileDown(node, words)
                } else {
                    RunbookStep::Run(node, words)
                }
            };
            steps.extend(
                before.iter().cloned().map(run).chain(targets.iter().map(start).map(RunbookStep::Act)),
            );
        }
        steps.extend(after.into_iter().map(|(node, words)| RunbookStep::Run(node, words)));
        Plan {
            label: format!("{} destroyed, and restored from a backup", named(view, &targets)),
            actions,
            steps,
            targets,
            ..Plan::default()
        }
    }
}
