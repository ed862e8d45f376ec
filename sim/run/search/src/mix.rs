//! Decides what kind of plan comes next, and which plans share their settings and their load.

use crate::dice::Dice;
use crate::finale::count_of_lone_finales;
use crate::lab::SEED_STEP;
use crate::load::settings_of_start;
use crate::plan::Plan;
use crate::search::{Search, Strategy};
use crate::setting::{STRICT_DISK, Setting};
use crate::subject::Subject;

/// This many runs in a row have the same settings, so that real servers start once for all of them.
const RUNS_PER_START: u64 = 10;
/// This many runs in a row have the same seed and load too, and so share the time before their first fault.
const RUNS_PER_LOAD: u64 = 5;
/// Settings come again, and their snapshot serves only the same seed of the start. A start can cost as much as several runs.
const RUNS_PER_START_SEED: u64 = 60;
/// A system with expensive starts gets no more runs than these, so they have more of the cheapest plans.
const EARLY_RUNS: u64 = 80;

/// The numbers of the random streams. Each choice has its own, so that plans can share one choice and differ in another.
mod stream {
    pub const PLAN: u16 = 0;
    pub const START: u16 = 1;
    pub const LOAD: u16 = 2;
    pub const TURN: u16 = 3;
}

/// Counts the runs that have only a finale, if this is one of them. There are few such plans, so most starts need only one.
fn turn_of_lone_finale(number: u64, is_frugal: bool) -> Option<u64> {
    let per_start = if is_frugal { 3 } else { 1 };
    (number % RUNS_PER_START < per_start)
        .then_some(number / RUNS_PER_START * per_start + number % RUNS_PER_START)
}

impl Search {
    pub(crate) fn draw(&mut self, subject: &Subject, number: u64) -> Plan {
        let mut dice = self.dice_for_plan(subject, number);
        let lone_turn = turn_of_lone_finale(number, dice.is_frugal);

        // The first runs have reached only the lines of a calm system.
        let may_aim = self.strategy == Strategy::Guided
            && number >= RUNS_PER_START
            && lone_turn.is_none()
            && !dice.is_survey;
        let is_turn_to_aim = dice.below(20) == 5;
        if may_aim
            && is_turn_to_aim
            && let Some(plan) = self.coverage.strike(subject, &mut dice)
        {
            return plan;
        }

        let mut of_load = Dice::new(self.seed, stream::LOAD, self.across_parts(number / RUNS_PER_LOAD));
        let start = self.across_parts(number / RUNS_PER_START_SEED) % SEED_STEP;
        let seed = 1 + start + SEED_STEP * of_load.below(1 << 20);
        let mut plan = Plan { seed, settings: self.draw_settings(subject, number), ..Plan::default() };
        dice.follow(seed);

        // The run reports settings that contradict each other.
        let Ok(mut variant) = subject.variant(&plan.settings) else { return plan };
        if self.strategy == Strategy::Uniform {
            variant.commands.clear();
            variant.manual_failovers.clear();
            return Plan { storm: dice.uniform_storm(&variant), finale: dice.finale(&variant), ..plan };
        }

        // A system with few events would otherwise get the same one twice with the same settings.
        if let Some(turn) = lone_turn
            && number % RUNS_PER_START < count_of_lone_finales(&variant)
        {
            plan.finale = dice.lone_finale(&variant, turn);
        }
        if plan.finale.is_empty() {
            plan.finale = if dice.one_in(5) { Vec::new() } else { dice.finale(&variant) };
            plan.storm = dice.storm(&variant);
        }
        plan.lingers = if dice.one_in(6) { dice.scale(1_000, variant.rejoins) } else { 0 };
        if subject.draws_load {
            plan.settings.extend(of_load.load(&variant, &plan.storm));
            // A burst ends with the rate that was just drawn.
            if let Ok(variant) = subject.variant(&plan.settings) {
                plan.settings.extend(dice.burst(&variant, &plan.storm));
            }
        }
        plan
    }

    /// Turns a number of this part into one that no other part of the search has.
    fn across_parts(&self, own: u64) -> u64 {
        self.part.map_or(own, |part| own * part.of as u64 + part.number as u64 - 1)
    }

    fn dice_for_plan(&self, subject: &Subject, number: u64) -> Dice {
        let mut dice = Dice::new(self.seed, stream::PLAN, self.across_parts(number));
        dice.is_frugal = number < EARLY_RUNS && !subject.starts_cheaply;
        dice.turn = Some(Dice::new(self.seed, stream::TURN, 0).favourite + self.across_parts(number));
        // A bug may need one command together with several settings, so one run of every start sends all commands.
        dice.is_survey = subject.starts_cheaply && number % RUNS_PER_START == 1;
        dice
    }

    /// One start in 16 keeps the system's own settings.
    fn draw_settings(&self, subject: &Subject, number: u64) -> Vec<Setting> {
        let start = self.across_parts(number / RUNS_PER_START);
        let mut dice = Dice::new(self.seed, stream::START, start);
        if self.strategy == Strategy::Uniform || dice.one_in(16) {
            return Vec::new();
        }
        let mut settings = settings_of_start(&subject.settings, self.seed, start);
        settings.retain(|setting| self.coverage.is_worth_trying(setting, &mut dice));
        // A server that needs more than POSIX promises shows that again and again, and each symptom costs a proof and a shrinking.
        let of_disk = self.findings.iter().filter(|it| it.needs(self.runs).contains(STRICT_DISK)).count();
        if of_disk > 0 && !dice.one_in(2 * of_disk as u64) {
            settings.retain(|setting| setting.label != STRICT_DISK);
        }
        settings
    }
}
