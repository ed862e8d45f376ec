//! Strikes at many durable steps in one run. A search knows hundreds of points, and a run for each would take hours.
//!
//! A *volley* is a series of episodes. Each *episode* repeats only the last steps of a run that has reached a point, strikes there, and
//! lets the server return. Earlier episodes have changed the system, so the point may not come again. The strike is then left out.

use super::activity::ACTIVITY_LASTS;
use super::way::{WATCH_LEAD, Way, event};
use super::{DurableSteps, sides_and_kinds};
use crate::dice::Dice;
use crate::kinds::Kind;
use crate::plan::Plan;
use crate::setting::Setting;
use crate::step::Step;
use crate::subject::Subject;
use crate::variant::Variant;

const EPISODES: usize = 12;
/// An episode begins with the earliest of this many steps before its point.
const CAUSES_MAX: usize = 2;
const STEPS_MAX: usize = 8;
const LEAD_MAX_MS: u64 = 15_000;
/// This many earlier commands prepare an episode. For example, a checkpoint can store only a transaction that was prepared.
const PREPARATIONS_MAX: usize = 8;
const PREPARATION_LASTS: u64 = 60;
/// The step may come this many milliseconds earlier or later than it did.
const LEEWAY: u64 = 500;

/// Returns the end of a fault that is over at `at`, and the beginning of any other step.
fn moment(step: &Step, at: u64) -> u64 {
    if step.end() <= at && !step.is_command() { step.end() } else { step.at }
}

/// A step that excuses a rule or a crash would do so for all other episodes too. Each run may wipe only one arbiter, and episodes come
/// from several runs. A step that waits for an event has no fixed time from which to await the point.
fn is_repeatable(step: &Step) -> bool {
    let is_wipe = !step.fields["data"].is_null();
    step.breaks.is_empty()
        && step.then.is_empty()
        && step.fault != "disk"
        && !is_wipe
        && step.trigger.is_none()
}

fn of_start(way: &Way) -> impl Iterator<Item = &Setting> {
    way.plan.settings.iter().filter(|it| !it.changes_only_clients())
}

impl Way {
    fn steps(&self) -> impl Iterator<Item = &Step> {
        self.plan.storm.iter().filter(|it| !it.is_noise)
    }

    /// Returns the time at which its episode begins, unless that episode would be long or harmful.
    fn episode_begins(&self) -> Option<u64> {
        let mut causes = Vec::from_iter(self.steps().map(|it| (moment(it, self.at), it.at)));
        causes.retain(|(moment, _)| moment + ACTIVITY_LASTS > self.at);
        causes.sort_unstable();
        let begins = causes.iter().rev().take(CAUSES_MAX).map(|(_, at)| *at).min()?;
        let absences = self.steps().filter(|it| it.stops() && it.end() > self.at);
        let begins = absences.map(|it| it.at).fold(begins, u64::min);
        let steps = Vec::from_iter(self.steps().filter(|it| it.at >= begins));
        (steps.len() <= STEPS_MAX && self.at - begins <= LEAD_MAX_MS && steps.into_iter().all(is_repeatable))
            .then_some(begins)
    }

    /// Appends its episode to a storm.
    fn add_episode(
        &self,
        storm: &mut Vec<Step>,
        (aim, kind): ((&str, &str), Kind),
        variant: &Variant,
        dice: &mut Dice,
    ) -> Option<()> {
        let begins = self.episode_begins()?;
        let mut now = storm.iter().map(Step::end).max().map_or(0, |end| end + variant.rejoins / 8);
        let is_missing = |step: &&Step| storm.iter().all(|it| it.source != step.source);
        let earlier = self.steps().filter(|it| it.at < begins && it.is_command() && is_repeatable(it));
        let earlier = Vec::from_iter(earlier.filter(is_missing));
        for step in &earlier[earlier.len().saturating_sub(PREPARATIONS_MAX)..] {
            storm.push(Step { at: now, ..(*step).clone() });
            now += PREPARATION_LASTS;
        }
        let lead = Vec::from_iter(self.steps().filter(|it| it.at >= begins));
        let moved = |at: u64| now + WATCH_LEAD + at - begins;
        storm.extend(lead.iter().map(|step| Step { at: moved(step.at), ..(*step).clone() }));
        let last = lead.iter().max_by_key(|it| moment(it, self.at))?;
        let from = moved(moment(last, self.at).max(self.at.saturating_sub(LEEWAY))) - WATCH_LEAD;
        // A role may belong to another node by now.
        let by = (last.target() == self.node).then_some(self.node.as_str());
        storm.push(Step {
            at: from,
            lasts: dice.scale(50, 200),
            trigger: Some((event(aim, by), moved(self.at) + LEEWAY - from)),
            aimed_at: Some(aim.1.to_owned()),
            ..kind.step("cause", variant, dice)
        });
        if last.is_command() {
            // An operator repeats what was interrupted, which then meets what the first attempt has left.
            let returns = storm.iter().map(Step::end).max()?;
            storm.push(Step { at: returns + variant.rejoins / 6, ..(*last).clone() });
        }
        Some(())
    }
}

impl DurableSteps {
    /// Returns a plan that aims at several rare points, which runs with the same settings have reached.
    pub fn volley(&mut self, subject: &Subject, dice: &mut Dice) -> Option<Plan> {
        let (mut first, mut storm) = (None::<(Way, Variant)>, Vec::new());
        for _ in 0..EPISODES {
            let fits = |way: &Way| {
                first.iter().all(|(first, _)| of_start(first).eq(of_start(way)))
                    && way.episode_begins().is_some()
            };
            let (call, activity) = self.rarest(|point| point.strikes + point.volleys, fits, dice)?;
            let point = self.0.get_mut(&call)?.get_mut(&activity)?;
            let way = point.way.as_ref()?;
            if first.is_none() {
                let variant = subject.variant(&way.plan.settings).ok().filter(|it| it.majority_may_fail)?;
                dice.follow(way.plan.seed);
                first = Some((way.clone(), variant));
            }
            let (_, variant) = first.as_ref()?;
            let choices = sides_and_kinds(&call, point.volleys % 2 == 1, variant);
            let (side, kind) = *dice.shuffled(choices).first()?;
            way.add_episode(&mut storm, ((side, &call), kind), variant, dice)?;
            point.volleys += 1;
        }
        let (Way { plan, .. }, variant) = first?;
        // A server's memory can hide damage to its files, and a restart reveals it.
        let finale = dice.restart(&variant);
        Some(Plan { seed: plan.seed, settings: plan.settings, storm, finale, ..Plan::default() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn command(words: &str, at: u64) -> Step {
        Step { at, source: words.to_owned(), ..Step::new("command", "a", json!({ "words": words })) }
    }

    fn way(storm: Vec<Step>, at: u64) -> Way {
        Way { plan: Plan { storm, ..Plan::default() }, at, node: "a".to_owned(), down: Vec::new() }
    }

    fn add(way: &Way, storm: &mut Vec<Step>) -> Option<()> {
        let variant = Variant { rejoins: 8_000, ..Variant::default() };
        way.add_episode(storm, (("before", "rename db"), Kind::Crash), &variant, &mut Dice::new(1, 0, 0))
    }

    #[test]
    fn an_episode_prepares_its_command_strikes_during_it_and_repeats_it() {
        let old_fault = Step::new("crash", "b", json!({}));
        let way = way(vec![old_fault, command("prepare", 1_000), command("store", 60_000)], 60_200);
        let mut storm = Vec::new();
        add(&way, &mut storm).and_then(|()| add(&way, &mut storm)).expect("it is short");
        let sources = Vec::from_iter(storm.iter().map(|it| it.source.as_str()));
        assert_eq!(sources, ["prepare", "store", "crash", "store", "store", "crash", "store"]);
        for [sent, strike, repeated] in [[1, 2, 3], [4, 5, 6]].map(|all| all.map(|at| &storm[at])) {
            let (event, waits) = strike.trigger.clone().expect("it waits for its step");
            assert_eq!(event, json!({ "on": "before_rename", "matches": "^db$", "by": "a" }));
            assert!(strike.at < sent.at && sent.at + 200 < strike.at + waits && strike.end() < repeated.at);
        }
        assert!(storm[3].at < storm[4].at && storm[6].at < 10_000);
    }

    #[test]
    fn a_step_of_a_recovery_is_awaited_only_after_the_restart() {
        let crash = Step { at: 9_000, lasts: 4_000, ..Step::new("crash", "a", json!({})) };
        let mut storm = Vec::new();
        add(&way(vec![crash], 13_100), &mut storm).expect("it is short");
        assert_eq!((storm.len(), storm[1].at + WATCH_LEAD), (2, storm[0].end()));
    }

    #[test]
    fn an_episode_begins_with_the_failure_of_a_member_that_is_still_down() {
        let crash = |lasts| Step { at: 1_000, lasts, ..Step::new("crash", "b", json!({})) };
        let begins = |lasts| way(vec![crash(lasts), command("store", 9_000)], 9_100).episode_begins();
        assert_eq!([20_000, 100].map(begins), [Some(1_000), Some(9_000)]);
    }

    #[test]
    fn a_point_that_needs_a_risky_command_or_a_lost_disk_gets_no_episode() {
        let wipe = Step::new("crash", "b", json!({ "data": "wiped" }));
        assert_eq!(way(vec![wipe], 100).episode_begins(), None);
        let risky = Step { breaks: vec![crate::rule_name::RuleName::LostWrites], ..command("flush", 0) };
        assert_eq!(way(vec![risky], 100).episode_begins(), None);
        assert_eq!(way(vec![command("store", 0)], 100).episode_begins(), Some(0));
    }
}
