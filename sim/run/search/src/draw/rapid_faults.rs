//! Draws fault schedules of many short faults in a row. They need no recovery in between, so they try far more moments in the same time,
//! and most of them meet a member that is still recovering from the last one.

use crate::description::Command;
use crate::draw::rng::PlanRng;
use crate::kinds::Kind::{self, *};
use crate::plan::step::PlanStep;
use crate::variant::Variant;

/// Other kinds of faults leave a member down or changed for long, so that further faults would have no effect.
const KINDS: [Kind; 11] =
    [Crash, HostCrash, Terminate, NewAddress, Pause, Suspend, Cut, PartialCut, SlowLink, SlowDisk, Reset];
const ROUNDS: [u64; 2] = [20, 60];
/// One expensive start can cost as much as all other faults together.
const EXPENSIVE_STARTS_MAX: usize = 2;
/// After one round in this many, the system gets the time to notice a fault and to make progress.
const ROUNDS_PER_REST: u64 = 8;
const REST_MAX_MS: u64 = 3_000;
/// A system that detects failures later than this also talks more rarely, and would not notice most short faults. It gets longer ones.
const USUAL_DETECTION_MS: u64 = 5_000;

/// The few kinds of faults, commands and targets that one schedule repeats.
struct Selection<'a> {
    kinds: Vec<Kind>,
    /// These take the place of `kinds` when the schedule cannot afford a further start.
    kinds_without_restart: Vec<Kind>,
    commands: Vec<&'a Command>,
    targets: Vec<String>,
}

impl PlanRng {
    pub fn rapid_faults(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        let Selection { kinds, kinds_without_restart, commands, targets } = self.selection(variant);
        let rest = variant.detection.min(REST_MAX_MS);
        let pace = self.scale(100, rest / 2);
        let mut at = self.below(500);
        let rounds = self.scale(ROUNDS[0], ROUNDS[1]) as usize;
        // In the order of the description, a command finds the things that it changes. In a random order, many are refused.
        let first = if commands.len() > rounds { self.below(commands.len() as u64) as usize } else { 0 };

        let mut steps = Vec::new();
        let mut starts = 0;
        for round in first..first + rounds {
            if let Some(command) = self.command_of_round(&commands, round, variant) {
                steps.push(PlanStep { at, ..self.command(variant, command) });
                at += if self.sends_all_commands { self.scale(80, 640) } else { self.scale(2, 320) };
            }

            let can_start = variant.starts_cheaply || starts < EXPENSIVE_STARTS_MAX && self.one_in(8);
            let among = if can_start { &kinds } else { &kinds_without_restart };
            if among.is_empty() {
                continue;
            }
            let kind = *self.pick(among);
            let target = self.pick(&targets);
            let stretch = if kind.restarts() { 1 } else { (variant.detection / USUAL_DETECTION_MS).max(1) };
            let lasts = stretch * self.scale(20, pace);
            starts += usize::from(kind.restarts());
            steps.push(PlanStep { at, lasts, ..kind.step(target, variant, self) });

            let pause =
                if self.one_in(ROUNDS_PER_REST) { self.scale(rest / 2, rest) } else { self.scale(20, pace) };
            at += lasts + pause;
        }
        Some(steps)
    }

    fn selection<'a>(&mut self, variant: &'a Variant) -> Selection<'a> {
        let allowed = KINDS.into_iter().filter(|it| variant.kinds.contains(it));
        let weighted = Vec::from_iter(allowed.flat_map(|kind| vec![kind; kind.weight()]));
        let mild = Vec::from_iter(weighted.iter().copied().filter(|it| !it.restarts()));
        let mut kinds = Vec::from_iter(self.some(&weighted, 3).into_iter().copied());
        let kinds_without_restart = Vec::from_iter(self.some(&mild, 3).into_iter().copied());
        // Only a restart shows what a command has stored, and a kill leaves most of that.
        if self.sends_all_commands && variant.kinds.contains(&Crash) {
            kinds.extend(vec![Crash; kinds.len()]);
        }

        // A run with one risky command checks no more than a run with many.
        let takes_risks = self.sends_all_commands && self.one_in(3);
        let mut commands =
            Vec::from_iter(variant.commands.iter().filter(|it| takes_risks || it.is_harmless()));
        // Other schedules repeat a few commands, which build on each other.
        if !self.sends_all_commands {
            commands = self.some(&commands, 8).into_iter().copied().collect();
        }

        // A schedule with all commands disturbs only one member, because those commands need a majority that works.
        let count = if variant.majority_may_fail && !self.sends_all_commands { 1 + self.below(3) } else { 1 };
        let targets = Vec::from_iter((0..count).map(|_| self.member(variant)));
        Selection { kinds, kinds_without_restart, commands, targets }
    }

    fn command_of_round<'a>(
        &mut self,
        commands: &[&'a Command],
        round: usize,
        variant: &Variant,
    ) -> Option<&'a Command> {
        if commands.is_empty() {
            return None;
        }
        if self.sends_all_commands {
            return Some(commands[round % commands.len()]);
        }
        let rounds_per_command = if variant.starts_cheaply { 6 } else { 12 };
        if self.one_in(rounds_per_command) { Some(*self.pick(commands)) } else { None }
    }

    /// Usually names a node, because a fault aimed at `primary` has no effect during a failover. In a sharded system it more often
    /// names a role, because that keeps the faults in one shard.
    fn member(&mut self, variant: &Variant) -> String {
        match self.below(if variant.shards > 1 { 3 } else { 6 }) {
            0 if variant.majority_may_fail => self.primary(variant),
            1 if variant.majority_may_fail => self.replica(variant),
            _ => self.node(variant),
        }
    }
}
