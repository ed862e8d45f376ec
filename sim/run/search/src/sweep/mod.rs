//! Tries the states in which a crash can leave a member's files.
//!
//! A run of one of the `histories` records its calls to the disk. From these follow its crash `states`, which form `classes` in an `order`. A `trial`
//! continues that run from a snapshot, crashes the member in one state of a class, and lets it start again. The trial's recovery has
//! crash states too. Each trial is an ordinary plan, so it needs no second run to become a finding. `crash_site` describes such a finding.
//! `held_threads` adds the states of other orders of the threads.

mod classes;
mod crash_site;
mod held_threads;
mod histories;
mod order;
mod states;
mod trial;

pub(crate) use classes::{Classes, Counts};
pub(crate) use crash_site::CrashSite;
pub(crate) use trial::{RESTART_CHECK_LASTS, has_crashed_as_planned, is_suspect};

use crate::draw::rng::PlanRng;
use crate::plan::Plan;
use crate::search::{BugSearch, Strategy};
use crate::subject::Subject;
use serde::{Deserialize, Serialize};
use states::Stage;
use std::collections::BTreeSet;

/// A schedule costs about as much as this many runs of the sweep, so each gets about half of a search's time.
const RUNS_PER_SCHEDULE: u64 = 5;
const STREAM_OF_PLANS: u16 = 4;

/// The reason for which a plan is run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) enum Purpose {
    #[default]
    #[serde(rename = "Storm")]
    Schedule,
    History {
        name: String,
        /// Nothing is promised for members that have lost their disks, so such a history is no finding by itself.
        is_first_start: bool,
    },
    Trial {
        class: String,
        /// The digest of the history or schedule from which it descends.
        trunk: u64,
        /// Whether it ends soon after the restart, and so shows only whether the member starts.
        #[serde(rename = "is_glance")]
        is_restart_check: bool,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
enum Turn {
    #[default]
    Record,
    /// The history with this digest has just run, and still has its snapshots.
    Fresh(u64),
    /// That history has had the trials of the earlier stages.
    Later(u64, Stage),
    Backlog,
}

/// The progress of a search through its histories.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sweep {
    pub runs: u64,
    /// The number of histories that have been drawn, of those that have run without a problem, and of all.
    histories: usize,
    pub recorded: usize,
    pub planned: usize,
    /// Whether nothing is left to try.
    pub is_complete: bool,
    turn: Turn,
    /// The members whose first start has a finding.
    pub failed_first_starts: BTreeSet<String>,
}

impl BugSearch {
    pub(crate) fn is_turn_of_sweep(&self, subject: &Subject) -> bool {
        match self.strategy {
            Strategy::Crashes => true,
            Strategy::Guided if subject.has_real_programs() => {
                matches!(self.sweep.turn, Turn::Fresh(_) | Turn::Later(..))
                    || self.sweep.runs <= RUNS_PER_SCHEDULE * self.runs
            }
            _ => false,
        }
    }

    /// Returns the member of a trial, if its first start has a finding already. An unsafe set-up such as `initdb` would otherwise give
    /// one for each file that it creates.
    pub(crate) fn failed_first_start<'a>(&self, plan: &'a Plan) -> Option<&'a str> {
        if !plan.is_first_start() || !matches!(plan.purpose, Purpose::Trial { .. }) {
            return None;
        }
        let node = plan.schedule.iter().find(|it| it.wider.is_some())?.target();
        self.sweep.failed_first_starts.contains(node).then_some(node)
    }

    /// Books the end of a history. The error says why its states cannot be tried, or cannot be judged.
    pub(crate) fn take_history(&mut self, subject: &Subject, purpose: &Purpose, error: Option<&String>) {
        let Purpose::History { name, is_first_start } = purpose else { return };
        let Some(why) = error else {
            self.sweep.recorded += 1;
            return;
        };
        let what = format!("the verdicts on {name}: {}", why.lines().next().unwrap_or_default());
        self.leave_out(what);
        // Entry points write most of their files then, so a sweep of containers proves little without it.
        let has_containers = subject.variant(&[]).is_ok_and(|it| it.has_containers());
        self.is_unproven |= *is_first_start && has_containers && self.strategy == Strategy::Crashes;
    }

    /// Returns the next history or the next trials. It returns no plan if the sweep is complete.
    pub(crate) fn draw_sweep(&mut self, subject: &Subject) -> Vec<Plan> {
        let sweep = &mut self.sweep;
        let classes = &mut self.coverage.classes;
        let mut rng = PlanRng::new(self.seed, STREAM_OF_PLANS, sweep.runs);
        let all = histories::List::of(subject);
        sweep.planned = all.len();
        loop {
            let turn = std::mem::take(&mut sweep.turn);
            let plans = match turn {
                Turn::Record if sweep.histories < all.len() => {
                    let plan = all.plan(subject, self.seed, sweep.histories);
                    sweep.turn = plan.as_ref().map_or(Turn::Record, |it| Turn::Fresh(it.digest()));
                    sweep.histories += 1;
                    Vec::from_iter(plan)
                }
                Turn::Fresh(trunk) | Turn::Later(trunk, _) => {
                    let stage = if let Turn::Later(_, stage) = turn { stage } else { Stage::Crashes };
                    // Each kind of history gets its rarest classes tried before any gets more.
                    sweep.turn = match stage.next() {
                        Some(next) => Turn::Later(trunk, next),
                        None if sweep.histories.is_multiple_of(all.per_round()) => Turn::Backlog,
                        None => Turn::Record,
                    };
                    classes.trials(
                        subject,
                        Some((trunk, stage)),
                        ((sweep.histories - 1) / all.per_round()) as u64,
                        &mut rng,
                    )
                }
                Turn::Record | Turn::Backlog => classes.trials(subject, None, u64::MAX, &mut rng),
            };
            sweep.is_complete = plans.is_empty() && sweep.histories >= all.len() && !classes.has_work();
            if !plans.is_empty() || sweep.is_complete {
                return plans;
            }
        }
    }
}
