//! Decides what kind of plan comes next, and which plans share their settings and their load.

use crate::dice::Dice;
use crate::finale::count_of_lone_finales;
use crate::lab::SEED_STEP;
use crate::load::settings_of_start;
use crate::plan::Plan;
use crate::search::{Search, Strategy};
use crate::setting::STRICT_DISK;
use crate::subject::Subject;

/// This many runs in a row have the same settings, so that real servers start once for all of them.
const RUNS_PER_START: u64 = 10;
/// This many runs in a row have the same seed and load too, and so share the time before their first fault.
const RUNS_PER_LOAD: u64 = 5;
/// Settings come again, and their snapshot serves only the same seed of the start. A start can cost as much as several runs.
const RUNS_PER_START_SEED: u64 = 60;
/// A system with expensive starts gets no more runs than these, so they have more of the cheapest plans.
const EARLY_RUNS: u64 = 80;

/// Counts the runs that have only a finale, if this is one of them. There are few such plans, so most starts need only one.
fn turn_of_lone_finale(number: u64, is_frugal: bool) -> Option<u64> {
    let per_start = if is_frugal { 3 } else { 1 };
    (number % RUNS_PER_START < per_start)
        .then_some(number / RUNS_PER_START * per_start + number % RUNS_PER_START)
}

impl Search {
    pub(crate) fn draw(&mut self, subject: &Subject, number: u64) -> Plan {
        let of_all_parts =
            |own: u64| self.part.map_or(own, |part| own * part.of as u64 + part.number as u64 - 1);
        let mut dice = Dice::new(self.seed, 0, of_all_parts(number));
        dice.is_frugal = number < EARLY_RUNS && !subject.starts_cheaply;
        dice.turn = Some(Dice::new(self.seed, 3, 0).favourite + of_all_parts(number));
        let lone_turn = turn_of_lone_finale(number, dice.is_frugal);
        // A bug may need one command together with several settings, so every start gets one survey of the commands.
        dice.is_survey = subject.starts_cheaply && number % RUNS_PER_START == 1;
        let mut of_start = Dice::new(self.seed, 1, of_all_parts(number / RUNS_PER_START));
        let start = of_all_parts(number / RUNS_PER_START_SEED) % SEED_STEP;
        let strike = match dice.below(20) {
            // The first runs have reached only the lines of a calm system.
            _ if self.strategy != Strategy::Guided || number < RUNS_PER_START => None,
            _ if lone_turn.is_some() || dice.is_survey => None,
            5 => self.coverage.strike(subject, &mut dice),
            _ => None,
        };
        if let Some(plan) = strike {
            return plan;
        }
        let mut of_load = Dice::new(self.seed, 2, of_all_parts(number / RUNS_PER_LOAD));
        let mut plan = Plan { seed: 1 + start + SEED_STEP * of_load.below(1 << 20), ..Plan::default() };
        dice.follow(plan.seed);
        if self.strategy != Strategy::Uniform && !of_start.one_in(16) {
            plan.settings =
                settings_of_start(&subject.settings, self.seed, of_all_parts(number / RUNS_PER_START));
            plan.settings.retain(|setting| self.coverage.is_worth_trying(setting, &mut of_start));
            // A server that needs more than POSIX promises shows that again and again, and each symptom costs a proof and a shrinking.
            let of_disk = self.findings.iter().filter(|it| it.needs(self.runs).contains(STRICT_DISK)).count();
            if of_disk > 0 && !of_start.one_in(2 * of_disk as u64) {
                plan.settings.retain(|setting| setting.label != STRICT_DISK);
            }
        }
        // The run reports settings that contradict each other.
        let Ok(mut variant) = subject.variant(&plan.settings) else { return plan };
        if self.strategy == Strategy::Uniform {
            (variant.commands, variant.manual_failovers) = Default::default();
            return Plan { storm: dice.uniform_storm(&variant), finale: dice.finale(&variant), ..plan };
        }
        // A system with few events would otherwise get the same one twice with the same settings.
        let lone_turn = lone_turn.filter(|_| number % RUNS_PER_START < count_of_lone_finales(&variant));
        plan.finale = lone_turn.map(|turn| dice.lone_finale(&variant, turn)).unwrap_or_default();
        if plan.finale.is_empty() {
            plan.finale = if dice.one_in(5) { Vec::new() } else { dice.finale(&variant) };
            plan.storm = dice.storm(&variant);
        }
        plan.lingers = if dice.one_in(6) { dice.scale(1_000, variant.rejoins) } else { 0 };
        if subject.draws_load {
            plan.settings.extend(of_load.load(&variant, &plan.storm));
            if let Ok(variant) = subject.variant(&plan.settings) {
                plan.settings.extend(dice.burst(&variant, &plan.storm));
            }
        }
        plan
    }
}
