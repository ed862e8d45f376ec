//! Draws the schedules that are built around an operator's commands.

use crate::description::Command;
use crate::draw::rng::PlanRng;
use crate::kinds::Kind::*;
use crate::plan::step::PlanStep;
use crate::plan::untimed;
use crate::variant::Variant;
use firedrill_engine::scenario::Span;
use firedrill_engine::scenario::faults::DiskHarm;

/// Peers need up to this many milliseconds to connect to a member that has returned.
const RECONNECTS_WITHIN: u64 = 1_500;

impl PlanRng {
    /// A node fails in the middle of a command, or just after it. A slow disk stretches the steps of that command.
    pub fn interrupted_commands(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        let mut steps = Vec::new();
        let mut at = self.below(500);
        let count = if !variant.majority_may_fail {
            1
        } else if self.keeps_schedule_short {
            1 + self.below(3)
        } else {
            3 + self.below(5)
        };
        let safe = variant.commands.iter().filter(|it| !it.risky);
        for command in self.shuffled(safe).into_iter().take(count as usize) {
            let command = PlanStep { at, ..self.command(variant, command) };
            let target = match command.target() {
                _ if self.one_in(2) || !variant.majority_may_fail => self.node(variant),
                "primaries" => self.primary(variant),
                own => own.to_owned(),
            };
            let kinds = [HostCrash, HostCrash, Crash, Crash, Crash, Cut, Reset];
            let mut fault = self.fault_among(&kinds, &target, variant)?;
            fault.lasts = fault.lasts.min(variant.detection / 2);
            fault.at = at + command.then.first().map_or(self.scale(20, 640), |next| next.at / 2);
            if variant.kinds.contains(&SlowDisk) && self.one_in(5) {
                let sync = self.scale(20, 500);
                let lasts = sync + self.below(12 * sync);
                let slow = PlanStep::new(untimed::disk(&target, DiskHarm::Slow(Span::millis(sync))));
                steps.push(PlanStep { at, lasts, ..slow });
                fault.at = at + lasts;
            }
            at = fault.end().max(command.end()) + self.scale(variant.rejoins / 8 + 1, variant.rejoins / 3);
            steps.extend([command, fault]);
        }
        Some(steps)
    }

    /// Faults come and go between two steps of a procedure. The operator waits for their end, because a step that fails would
    /// leave nothing to check.
    pub fn interrupted_procedure(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        let procedures = variant.commands.iter().filter(|it| !it.then.is_empty() && !it.risky);
        let procedure = *self.shuffled(procedures).first()?;
        let mut procedure = self.command(variant, procedure);
        let next = self.below(procedure.then.len() as u64) as usize;
        let mut faults = Vec::new();
        let mut at = procedure.then[next].at;
        let count = if variant.majority_may_fail && variant.starts_cheaply { 1 + self.below(3) } else { 1 };
        for _ in 0..count {
            let target = if variant.majority_may_fail { self.target(variant) } else { self.node(variant) };
            let kinds = [HostCrash, Crash, Crash, Reset, Reset, Cut, Pause];
            let fault = PlanStep { at, ..self.fault_among(&kinds, &target, variant)? };
            at = fault.end() + self.scale(100, RECONNECTS_WITHIN);
            faults.push(fault);
        }
        let waits = at - procedure.then[next].at + RECONNECTS_WITHIN + self.scale(100, variant.rejoins / 4);
        procedure.then[next..].iter_mut().for_each(|step| step.at += waits);
        Some([vec![procedure], faults].concat())
    }

    /// Draws a part of the commands, in the order of the description, in which data is written before it is tidied up.
    pub fn routine<'a>(
        &mut self,
        variant: &'a Variant,
        most: u64,
        is_fit: impl Fn(&Command) -> bool,
    ) -> Vec<&'a Command> {
        let all = Vec::from_iter(variant.commands.iter().filter(|it| is_fit(it)));
        let wanted = self.scale(most / 4, if self.keeps_schedule_short { most / 2 } else { most });
        let mut chosen = Vec::new();
        for command in &all {
            if self.below(all.len() as u64) < wanted {
                chosen.push(*command);
            }
        }
        chosen
    }

    /// One node gets many commands in turn.
    pub fn maintenance(&mut self, variant: &Variant) -> Vec<PlanStep> {
        let node = self.pick(&variant.data);
        self.maintenance_of(node, variant, 16, |it| !it.risky)
    }

    /// Draws a command, and gives it to this node if it suits any data node.
    pub fn command_on(&mut self, node: &str, variant: &Variant, command: &Command) -> PlanStep {
        let mut step = self.command(variant, command);
        if command.target == "data" && !command.each {
            step.send_to(node);
        }
        step
    }

    pub fn maintenance_of(
        &mut self,
        node: &str,
        variant: &Variant,
        most: u64,
        is_fit: fn(&Command) -> bool,
    ) -> Vec<PlanStep> {
        let mut at = 0;
        let mut steps = Vec::new();
        for command in self.routine(variant, most, is_fit) {
            let step = PlanStep { at, ..self.command_on(node, variant, command) };
            at = step.end() + self.scale(100, 500);
            steps.push(step);
        }
        steps
    }

    /// Several commands wait for a paused node, which then finds them all at once.
    pub fn simultaneous_commands(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        let are_cheap =
            2 * variant.commands.iter().filter(|it| it.is_built_in()).count() > variant.commands.len();
        let mut steps = Vec::new();
        let mut at = 0;
        let pauses = if are_cheap { 1 + self.below(4) } else { 1 };
        for _ in 0..pauses {
            let target = if self.one_in(3) { self.replica(variant) } else { self.primary(variant) };
            steps.push(PlanStep { at, lasts: 200, ..self.fault_among(&[Pause], &target, variant)? });
            let is_for_it = |it: &Command| {
                it.target == "data" || target.starts_with(&it.target.replace("primaries", "primary"))
            };
            for command in self.routine(variant, if are_cheap { 32 } else { 8 }, is_for_it) {
                let mut step = PlanStep { at: at + 1 + self.below(150), ..self.command(variant, command) };
                if !command.each {
                    step.send_to(&target);
                }
                steps.push(step);
            }
            at = steps.iter().map(PlanStep::end).max()? + self.scale(200, 1_000);
        }
        Some(steps).filter(|steps| steps.iter().any(PlanStep::is_command))
    }
}
