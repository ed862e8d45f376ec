//! Chooses the classes that are tried next. Rare calls come first, because ordinary tests and real crashes have seldom met them.
//!
//! Concurrent work splits one call into many classes, so those with the same call form a *family*. Each family gets one trial before any
//! gets more, and the folders take turns. Among torn writes, the kinds of tears take turns too.

use super::classes::{Class, Classes, Progress};
use super::states::{Crash, Relation, Stage, Traits, folder_of};
use super::trial::Depth;
use crate::draw::rng::PlanRng;
use crate::plan::Plan;
use crate::rule_name::RuleName;
use crate::subject::Subject;
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeMap;

/// This many trials share one pass through their history. The first ones get a verdict at once, and the others first get a restart check.
const BATCH: usize = 56;
/// The later stages of a history have this many trials each.
const TEARS: usize = 15;
const HOLDS: usize = 10;
const OVERTAKINGS: usize = 12;
const JUDGED_AT_ONCE: usize = 4;
/// The kills of a large server would otherwise fill every batch.
const POWER_LOSS_EVERY: usize = 4;
/// A call that is this much rarer than its neighbour gives that neighbour a family of its own.
const MUCH_RARER: u64 = 8;

struct Candidate<'a> {
    name: &'a str,
    class: &'a Class,
    family: (&'a str, Traits<&'a str>),
    folder: (&'a str, &'a str),
    /// It is low for a class that should come soon.
    weight: u64,
}

/// A recovery rarely reads a temporary file.
fn is_temporary(call: &str) -> bool {
    let name = call.rsplit('/').next().unwrap_or_default();
    call.contains(" /tmp/") || name.contains("tmp") || name.contains("temp")
}

impl Classes {
    fn candidate<'a>(&self, name: &'a str, class: &'a Class) -> Candidate<'a> {
        let Traits { crash, is_starting, unsynced, size, ref call, ref neighbours, .. } = class.traits;
        let count = |call: &str| self.calls.get(call).copied().unwrap_or(1);
        let rare = neighbours
            .each_ref()
            .map(|it| if count(it) * MUCH_RARER <= count(call) { it.as_str() } else { "" });
        let rarest = rare.into_iter().filter(|it| !it.is_empty()).min_by_key(|it| count(it)).unwrap_or(call);
        // A kill is the most common crash, and files that belong together are the most likely to disagree after a power loss.
        let of_crash = match (crash, unsynced) {
            (Crash::Kill | Crash::Overtaking, _) | (_, Relation::SameKind) => 1,
            // Other files most often rely on a name, and so on the moment at which it changes.
            (Crash::Hold, _) if call.starts_with("rename") || call.starts_with("remove") => 1,
            (Crash::SyncedAndNames, Relation::None) => 6,
            _ => 3,
        };
        // The middle of a row of writes differs from its end.
        let repeats = usize::from(*call == neighbours[1]);
        let frequency = match crash {
            // A tear matters most in a log, which gets the most frequent writes.
            Crash::Tear(_) => 3,
            Crash::Overtaking => count(call).ilog2() + count(&neighbours[1]).ilog2(),
            _ => count(rarest).ilog2(),
        };
        let neighbours =
            if crash == Crash::Overtaking { neighbours.each_ref().map(String::as_str) } else { rare };
        Candidate {
            name,
            class,
            family: (
                &class.group,
                Traits { crash, is_starting, leads: false, repeats, unsynced, size, call, neighbours },
            ),
            folder: (&class.group, folder_of(rarest)),
            weight: u64::from(3 + frequency)
                * of_crash
                * (1 + class.trials)
                * if is_temporary(rarest) { 3 } else { 1 },
        }
    }

    /// Returns the names of classes with one trunk, whose families have had at most `most` trials.
    fn choose(&self, fresh: Option<(u64, Stage)>, most: u64, rng: &mut PlanRng) -> Vec<String> {
        let (mut trunk, stage) = fresh.unzip();
        let batch = match stage {
            None | Some(Stage::Crashes) => BATCH,
            Some(Stage::Tears) => TEARS,
            Some(Stage::Holds) => HOLDS,
            Some(Stage::Overtakings) => OVERTAKINGS,
        };
        let classes =
            self.by_name.iter().filter(|(_, it)| stage.is_none_or(|stage| it.traits.crash.stage() == stage));
        let mut open = rng.shuffled(classes.map(|(name, class)| self.candidate(name, class)));
        let mut tears = BTreeMap::new();
        let mut families = BTreeMap::new();
        let mut folders = BTreeMap::new();
        let mut chosen = Vec::new();
        for it in &open {
            *families.entry(it.family.clone()).or_insert(0) += it.class.trials;
            *folders.entry(it.folder).or_insert(0) += it.class.trials;
        }
        while chosen.len() < batch {
            open.retain(|it| {
                it.class.point.as_ref().is_some_and(|point| trunk.is_none_or(|it| it == point.trunk))
                    && families[&it.family] <= most
            });
            let rank =
                |it: &Candidate<'_>| it.weight * (1 + 4 * families[&it.family]) * (2 + folders[&it.folder]);
            let must_wait = |it: &Candidate<'_>| {
                it.class.traits.crash == Crash::Kill && (chosen.len() + 1).is_multiple_of(POWER_LOSS_EVERY)
            };
            let key =
                |it: &Candidate<'_>| (must_wait(it), tears.get(&it.class.traits.crash).copied(), rank(it));
            let Some(at) = (0..open.len()).min_by_key(|at| key(&open[*at])) else { break };
            let best = open.swap_remove(at);
            if stage == Some(Stage::Tears) {
                *tears.entry(best.class.traits.crash).or_insert(0) += 1;
            }
            trunk = best.class.point.as_ref().map(|point| point.trunk);
            *families.entry(best.family).or_default() += 1;
            *folders.entry(best.folder).or_default() += 1;
            chosen.push(best.name.to_owned());
        }
        chosen
    }

    /// Returns the next trials in the order of their times. Without a given trunk and stage, the best class chooses it.
    pub(super) fn trials(
        &mut self,
        subject: &Subject,
        fresh: Option<(u64, Stage)>,
        most: u64,
        rng: &mut PlanRng,
    ) -> Vec<Plan> {
        let mut plans = Vec::new();
        let has_containers = subject.variant(&[]).is_ok_and(|it| it.has_containers());
        for (turn, name) in self.choose(fresh, most, rng).iter().enumerate() {
            let class = self.by_name.get_mut(name).expect("it was just chosen");
            let point = class.point.take().expect("only classes with a point are chosen");
            // An entry point may hang or fail late, which no restart check shows.
            let is_entry_point = has_containers && self.plans[&point.plan].is_first_start();
            let depth = match class.progress {
                // A server may start without a complaint on a series of files of which one lacks data. Its repair of a torn write
                // may go wrong in silence too.
                Progress::Untried
                    if turn >= JUDGED_AT_ONCE
                        && !is_entry_point
                        && class.traits.crash.stage() != Stage::Tears
                        && class.traits.unsynced != Relation::SameKind =>
                {
                    Depth::RestartCheck
                }
                Progress::Judged => Depth::Stress,
                _ => Depth::Verdict,
            };
            class.trials += 1;
            let plan = point.trial(subject, &self.plans[&point.plan], (name, class.traits.crash, depth), rng);
            // A restart check leaves the state for a later trial with a verdict, if it can get one.
            let awaits_verdict = |it: &Plan| it.is_restart_check() && !it.excuses(RuleName::NotWhole);
            if point.held.is_none() && plan.as_ref().is_some_and(awaits_verdict) {
                class.point = Some(point);
            }
            plans.extend(plan);
        }
        plans.compact_sort_by_key(|plan| {
            let first = plan.schedule.iter().find(|it| it.wider.is_some());
            first.map_or((plan.inherited, 0), |it| (it.at, it.micros))
        });
        plans
    }
}
