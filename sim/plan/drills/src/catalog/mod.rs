//! Lists the standard drills of real programs. Each is one [`Drill`] in one of the groups, which says all that is known about it.
//!
//! To add a drill, add an entry to a group. It then reaches Compose projects, manifests and descriptions, the manual's table, and the
//! list of drills that a deployment does not get.

mod application;
mod clocks;
mod control;
mod kubernetes;
mod links;
mod manual;
mod members;
mod needs;
mod primary;
mod restores;
mod sequences;
mod sites;
mod upgrades;

pub use manual::manual_page;

use crate::fit::{Fit, Plan};
use crate::platform::Reason;
use firedrill_checkers::symptoms::Topic;
use firedrill_scenario::Evidence;
use needs::Need;
use serde::{Deserialize, Serialize};

const GROUPS: [Group; 12] = [
    primary::GROUP,
    members::GROUP,
    links::GROUP,
    clocks::GROUP,
    sequences::GROUP,
    kubernetes::GROUP,
    application::OF_ANY_DATABASE,
    application::OF_MANAGED_DATABASE,
    restores::GROUP,
    sites::GROUP,
    upgrades::GROUP,
    control::GROUP,
];

/// The drills that share a section of the manual.
struct Group {
    title: &'static str,
    about: &'static str,
    /// The needs that all drills of the group share.
    needs: &'static [Need],
    drills: &'static [Drill],
}

struct Drill {
    /// The name of its scenario, on which scripts rely.
    name: &'static str,
    /// The failure in a few plain words.
    title: &'static str,
    topic: Topic,
    /// Its place among the drills that deployments and applications have failed most often, from 0. A campaign runs those first.
    /// The order is a judgement, and changes no result.
    failure_rank: Option<usize>,
    /// The description of the failure in the manual.
    about: &'static str,
    needs: &'static [Need],
    /// The facts that a run must show, beyond an effect of each fault.
    evidence: &'static [Evidence],
    /// Gives its faults and its expectations. It is called only if the needs are met.
    plan: Planner,
}

enum Planner {
    One(fn(&Fit<'_>) -> Result<Plan, Reason>),
    /// The plans differ in their [`Plan::variant`].
    Variants(fn(&Fit<'_>) -> Result<Vec<Plan>, Reason>),
}

/// A drill that a deployment does not get.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Omission {
    pub drill: String,
    pub reason: String,
}

/// The whole catalogue for one deployment. Each entry is in at least one of the lists.
#[derive(Default)]
pub(crate) struct Selection {
    pub plans: Vec<(String, Plan)>,
    pub omitted: Vec<Omission>,
}

#[derive(Clone, Copy)]
struct Entry {
    group: &'static Group,
    drill: &'static Drill,
}

fn entries() -> impl Iterator<Item = Entry> {
    GROUPS.iter().flat_map(|group| group.drills.iter().map(move |drill| Entry { group, drill }))
}

/// Finds the entry that a profile means with a name. The control is no such entry, because it is itself a change of one.
fn find(name: &str) -> Option<Entry> {
    let fitting = entries().filter(|entry| !entry.needs(Need::UnsafeSettings)).filter(|entry| {
        let has_variants = matches!(entry.drill.plan, Planner::Variants(_));
        name.strip_prefix(entry.drill.name)
            .is_some_and(|rest| rest.is_empty() || has_variants && rest.starts_with('-'))
    });
    fitting.max_by_key(|entry| entry.drill.name.len())
}

/// Returns the failure of a standard drill in a few plain words, and its topic. The drills of models have the same names.
#[doc(hidden)]
pub fn title_of(name: &str) -> Option<(&'static str, Topic)> {
    if let Some((_, title, topic)) = OF_MODELS.into_iter().find(|(own, ..)| *own == name) {
        return Some((title, topic));
    }
    let entry = entries().find(|entry| entry.drill.name == name).or_else(|| find(name))?;
    Some((entry.drill.title, entry.drill.topic))
}

/// Returns the place of a standard drill among those that fail most often, from 0. Its variants and all other drills have none.
#[doc(hidden)]
pub fn failure_rank(drill: &str) -> Option<usize> {
    entries().find(|entry| entry.drill.name == drill)?.drill.failure_rank
}

/// The titles of the drills that only models get, and that therefore have no entry.
const OF_MODELS: [(&str, &str, Topic); 5] = [
    ("lone-primary-lost", "A primary without a replica fails", Topic::Crashes),
    ("pod-lost", "The primary's pod is evicted", Topic::Crashes),
    ("rolling-upgrade", "The servers are upgraded", Topic::Operations),
    ("routing-table-expires", "The clients' routing table expires", Topic::Operations),
    ("short-stall", "The primary hangs for a moment", Topic::Crashes),
];

impl Entry {
    fn all_needs(self) -> impl Iterator<Item = Need> {
        self.group.needs.iter().chain(self.drill.needs).copied()
    }

    fn needs(self, need: Need) -> bool {
        self.all_needs().any(|own| own == need)
    }

    /// Returns its plans with their names, and with the user's changes.
    fn plans(self, fit: &Fit<'_>) -> Result<Vec<(String, Plan)>, Reason> {
        self.all_needs().try_for_each(|need| need.check(fit))?;
        let plans = match self.drill.plan {
            Planner::One(plan) => vec![plan(fit)?],
            Planner::Variants(plans) => plans(fit)?,
        };
        let named = |mut plan: Plan| {
            let suffix = plan.variant.take().map(|variant| format!("-{variant}"));
            let name = format!("{}{}", self.drill.name, suffix.unwrap_or_default());
            if self.needs(Need::UnattendedRejoin) {
                fit.repair_last(&mut plan, &name);
            }
            let is_possible = |it: &Evidence| *it != Evidence::Writer || !plan.lacks_writer;
            plan.evidence = self.drill.evidence.iter().copied().filter(is_possible).collect();
            plan.patches.extend(fit.profile.drills.get(&name).cloned());
            (name, plan)
        };
        Ok(plans.into_iter().map(named).collect())
    }

    /// Returns the reason for which the profile leaves one of its plans out.
    fn exclusion<'a>(self, name: &str, fit: &Fit<'a>) -> Option<&'a str> {
        let only = &fit.profile.only;
        let without = &fit.profile.without;
        // The user has asked for these in another place than `only`.
        let is_requested = self.needs(Need::NewRelease) || self.needs(Need::UnsafeSettings);
        let is_chosen = is_requested || only.is_empty() || only.iter().any(|start| name.starts_with(start));
        // The variants of a site stand for other sites, and the plain name only for one of them.
        let of_all = without.get(self.drill.name).filter(|_| !self.needs(Need::Sites));
        without
            .get(name)
            .or(of_all)
            .map(String::as_str)
            .or((!is_chosen).then_some("`only` chooses other drills"))
    }
}

/// Goes through the catalogue for a deployment.
pub(crate) fn select(fit: &Fit<'_>) -> Selection {
    let mut selection = Selection::default();
    for entry in entries() {
        let plans = entry.plans(fit).unwrap_or_else(|reason| {
            selection.omit(entry.drill.name, entry.exclusion(entry.drill.name, fit).unwrap_or(reason));
            Vec::new()
        });
        for (name, plan) in plans {
            match entry.exclusion(&name, fit) {
                Some(reason) => selection.omit(&name, reason),
                None => selection.plans.push((name, plan)),
            }
        }
    }
    selection
}

impl Selection {
    fn omit(&mut self, drill: &str, reason: &str) {
        self.omitted.push(Omission { drill: drill.to_owned(), reason: reason.to_owned() });
    }
}

/// Returns the titles of the failures that can strike this deployment, although it gets no drill for them. A group stands for all its drills.
pub(crate) fn untested(fit: &Fit<'_>) -> Vec<String> {
    let mut titles = Vec::from_iter(entries().filter_map(|entry| {
        let unmet = Vec::from_iter(entry.all_needs().filter(|need| need.check(fit).is_err()));
        let title =
            if entry.group.needs.contains(unmet.first()?) { entry.group.title } else { entry.drill.title };
        unmet.iter().all(|need| need.is_only_for_testing()).then(|| title.to_owned())
    }));
    titles.dedup();
    titles
}

/// Whether the deployment has what a drill needs whose name begins with this text.
pub(crate) fn offers(fit: &Fit<'_>, start: &str) -> bool {
    entries().flat_map(|entry| entry.plans(fit)).flatten().any(|(name, _)| name.starts_with(start))
}

/// Whether a profile may refer to a drill of this name.
pub(crate) fn is_standard(name: &str) -> bool {
    // That entry has only variants, so a hint with its bare name would have no effect.
    find(name).is_some() && name != members::MEMBER_LOST.name
}

/// Whether a profile must not give this name to another drill. The names of Kubernetes' drills are free elsewhere.
pub(crate) fn is_reserved(name: &str) -> bool {
    find(name).is_some_and(|entry| !entry.needs(Need::Kubernetes))
}
