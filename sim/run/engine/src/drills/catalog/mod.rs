//! Lists the standard drills. Each is one `Drill` in one of the groups, which says all that is known about it.
//!
//! To add a drill, add an entry to a group. It then reaches Compose projects, manifests and descriptions, the manual's table, and the
//! list of drills that a deployment does not get. Its `on_models` says which models get it too.

mod application;
mod clocks;
mod consistency;
mod containers;
mod control;
mod dependencies;
mod disks;
mod drains;
mod kubernetes;
mod links;
mod members;
mod models;
mod needs;
mod normal_network;
mod operators;
mod outline;
mod placement;
mod primary;
mod restores;
mod returns;
mod sequences;
mod side_services;
mod sites;
mod upgrades;
mod victims;

pub use models::notes as notes_on_model;
pub use needs::Form;
pub use outline::{DrillOutline, GroupOutline, outline};

use crate::drills::fit::{Fit, Plan, Terms};
use crate::drills::model::ModelFacts;
use crate::drills::platform::Reason;
use crate::scenario::Evidence;
use crate::scenario::faults::Fault;
use firedrill_checkers::symptoms::Topic;
use firedrill_contract::terms::CompactSort;
use needs::Need;
use serde::{Deserialize, Serialize};

/// The drills of real programs, in the order of the manual.
const GROUPS: [Group; 17] = [
    primary::GROUP,
    members::GROUP,
    containers::GROUP,
    dependencies::GROUP,
    side_services::GROUP,
    links::GROUP,
    clocks::GROUP,
    sequences::GROUP,
    consistency::GROUP,
    kubernetes::GROUP,
    operators::GROUP,
    application::OF_ANY_DATABASE,
    application::OF_MANAGED_DATABASE,
    restores::GROUP,
    sites::GROUP,
    upgrades::GROUP,
    control::GROUP,
];

/// The name of a drill that every kind of deployment gets, for a quick check that one can run at all.
pub const SAMPLE_DRILL: &str = primary::FROZEN.name;

/// The drill in which every recommended change is checked, because it stands for an ordinary day.
pub const NORMAL_DAY: &str = normal_network::DRILL.name;

const AFTER_STORE: char = '.';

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
    /// Its place among the drills that deployments and applications have failed most often, from 0. A test run begins with those.
    /// The order is a judgement, and changes no result.
    failure_rank: Option<usize>,
    /// The description of the failure. The manual has those of real programs.
    about: &'static str,
    /// What real programs must have for it.
    needs: &'static [Need],
    on_models: OnModels,
    /// The facts that a run of real programs must show, beyond an effect of each fault.
    evidence: &'static [Evidence],
    /// The failures that one brief run of real programs could miss, and for which the drill therefore gets more time.
    pitfalls: &'static [Pitfall],
    /// Gives its faults and its expectations. For real programs, it is called only if the needs are met. For a model,
    /// `on_models` decides instead.
    plan: Planner,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pitfall {
    /// The result depends on which of two close events comes first, such as a restart and a failover. The drill gets more seeds.
    ShortRace,
    /// A restart loop or a further outage can follow the recovery. The drill watches the recovered deployment for longer.
    LateFailure,
    /// Another container can stay broken although the database recovers. The drill compares it with its steady state.
    SideService,
    /// A data node returns before it is replaced, with only what it has saved. The drill gets aged containers.
    Reload,
}

/// The models that get a drill. They are frozen, so a new drill is for none.
enum OnModels {
    Never,
    All,
    If(fn(&ModelFacts) -> bool),
}

enum Planner {
    One(fn(&Fit<'_>) -> Result<Plan, Reason>),
    /// The plans differ in their [`Plan::variant`].
    Variants(fn(&Fit<'_>) -> Result<Vec<Plan>, Reason>),
}

/// A drill that a deployment does not get.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Omission {
    pub drill: String,
    pub reason: String,
}

/// The whole catalogue for one deployment. Each entry is in at least one of the lists.
#[derive(Default)]
pub struct Selection {
    pub plans: Vec<(String, Plan)>,
    pub omitted: Vec<Omission>,
}

#[derive(Clone, Copy)]
struct Entry {
    group: &'static Group,
    drill: &'static Drill,
}

fn entries_of(group: &'static Group) -> impl Iterator<Item = Entry> {
    group.drills.iter().map(move |drill| Entry { group, drill })
}

/// Returns the entries that real programs can get. A profile knows only these.
fn entries() -> impl Iterator<Item = Entry> {
    GROUPS.iter().flat_map(entries_of)
}

fn all_entries() -> impl Iterator<Item = Entry> {
    entries().chain(entries_of(&models::GROUP))
}

/// Finds the entry that a profile means with a name. The control is no such entry, because it is itself a change of one.
fn find(name: &str) -> Option<Entry> {
    find_plain(name).or_else(|| find_plain(name.split_once(AFTER_STORE)?.1))
}

/// Divides the name of a standard drill of a further store, such as `postgresql.frozen`, into its two parts.
pub fn store_and_drill(name: &str) -> Option<(&str, &str)> {
    name.split_once(AFTER_STORE)
        .filter(|(_, drill)| find_plain(name).is_none() && find_plain(drill).is_some())
}

/// Returns the name that a standard drill or an incident has for the first store.
pub fn without_store(name: &str) -> &str {
    match name.split_once(AFTER_STORE) {
        Some((_, drill)) if find_plain(name).is_none() => drill,
        _ => name,
    }
}

/// Returns the name that a drill has for a store. That of the first store is empty.
pub fn name_for_store(store: &str, drill: &str) -> String {
    if store.is_empty() { drill.to_owned() } else { format!("{store}{AFTER_STORE}{drill}") }
}

fn find_plain(name: &str) -> Option<Entry> {
    let fitting = entries().filter(|entry| !entry.needs(Need::UnsafeSettings)).filter(|entry| {
        let has_variants = matches!(entry.drill.plan, Planner::Variants(_));
        name.strip_prefix(entry.drill.name)
            .is_some_and(|rest| rest.is_empty() || has_variants && rest.starts_with('-'))
    });
    fitting.max_by_key(|entry| entry.drill.name.len())
}

/// Returns the failure of a standard drill in a few plain words, and its topic. A variant follows the title in
/// brackets, so no two drills of a deployment have the same title.
pub fn title_of(name: &str) -> Option<(String, Topic)> {
    if let Some((store, drill)) = store_and_drill(name) {
        return title_of(drill).map(|(title, topic)| (format!("{store}: {title}"), topic));
    }
    let drill = all_entries().find(|entry| entry.drill.name == name).or_else(|| find(name))?.drill;
    let title = match name.strip_prefix(drill.name)?.strip_prefix('-') {
        Some(variant) => format!("{} ({})", drill.title, placement::in_words(drill.name, variant)),
        None => drill.title.to_owned(),
    };
    Some((title, drill.topic))
}

/// Returns the place of a standard drill among those that fail most often, from 0. Its variants and all other drills have none.
pub fn failure_rank(drill: &str) -> Option<usize> {
    all_entries().find(|entry| entry.drill.name == drill)?.drill.failure_rank
}

/// Whether a standard drill, or one of its variants, is a race that one seed can miss.
pub fn is_short_race(drill: &str) -> bool {
    find(drill).is_some_and(|entry| entry.drill.pitfalls.contains(&Pitfall::ShortRace))
}

impl Entry {
    fn all_needs(self) -> impl Iterator<Item = Need> {
        self.group.needs.iter().chain(self.drill.needs).copied()
    }

    fn needs(self, need: Need) -> bool {
        self.all_needs().any(|own| own == need)
    }

    /// Returns the reason why a deployment does not get it, if there is one.
    fn check(self, fit: &Fit<'_>) -> Result<(), Reason> {
        let Some(model) = fit.model else {
            return self.all_needs().try_for_each(|need| need.check(fit));
        };
        let applies = match self.drill.on_models {
            OnModels::Never => false,
            OnModels::All => true,
            OnModels::If(applies) => applies(model),
        };
        needs::require(applies, "the model does not get this drill")
    }

    fn is_beside_stores(self) -> bool {
        self.needs(Need::Dependency) || self.drill.name == side_services::SERVICE_RESTART.name
    }

    fn plans_under(self, fit: &Fit<'_>) -> Result<Vec<Plan>, Reason> {
        match self.drill.plan {
            Planner::One(plan) => Ok(vec![plan(fit)?]),
            Planner::Variants(plans) => plans(fit),
        }
    }

    fn terms(self, fit: &Fit<'_>) -> Terms {
        let Drill { topic, pitfalls, .. } = *self.drill;
        let of_database = !self.is_beside_stores();
        let reloads = pitfalls.contains(&Pitfall::Reload)
            || of_database && topic == Topic::Crashes && fit.topology.replicas() == 0;
        let cuts_power = |plan: &Plan| matches!(plan.faults.first(), Some(Fault::HostCrash(_)));
        Terms {
            objectives: fit.profile.store.objectives().or(fit.profile.objectives.of(topic)),
            is_aged: reloads && fit.can_age(),
            awaits_write_back: reloads
                && fit.does_age_matter()
                && self.plans_under(fit).is_ok_and(|plans| plans.iter().any(cuts_power)),
        }
    }

    /// Returns the drill's plans with their names, their evidence and the user's patches, or the reason why the
    /// deployment does not get the drill. The profile's `only` and `without` are not applied here.
    fn plans(self, fit: &Fit<'_>) -> Result<Vec<(String, Plan)>, Reason> {
        self.check(fit)?;
        let terms = self.terms(fit);
        let fit = &fit.under(terms);
        let plans = self.plans_under(fit)?;
        let named = |mut plan: Plan| {
            let suffix = plan.variant.take().map(|variant| format!("-{variant}"));
            let name = format!("{}{}", self.drill.name, suffix.unwrap_or_default());
            if self.needs(Need::UnattendedRejoin) {
                fit.repair_last(&mut plan, &name);
            }
            plan.terms = terms;
            let is_possible = |it: &Evidence| match it {
                Evidence::Writer => !plan.lacks_writer,
                // New manifests may keep the images. The cluster itself checks that they have replaced a pod.
                Evidence::OtherRelease => !fit.upgrade().is_ok_and(|it| it.manifests.is_some()),
                _ => true,
            };
            plan.evidence = self.drill.evidence.iter().copied().filter(is_possible).collect();
            plan.can_fail_late = self.drill.pitfalls.contains(&Pitfall::LateFailure);
            plan.patches.extend(fit.profile.drills.get(&name).cloned());
            if self.drill.pitfalls.contains(&Pitfall::SideService) {
                fit.watch_other_containers(&mut plan);
            }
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
        let of_all = if self.needs(Need::Sites) { None } else { without.get(self.drill.name) };
        without
            .get(name)
            .or(of_all)
            .map(String::as_str)
            .or((!is_chosen).then_some("`only` chooses other drills"))
    }
}

/// Returns the plans of all drills that a deployment of real programs gets, and a reason for each other drill. If the
/// profile excludes a drill, that reason wins over an unmet need.
pub fn select(fit: &Fit<'_>) -> Selection {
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

/// Goes through the catalogue for a model. No report lists the drills that a model lacks, so this returns no reasons.
pub fn select_for_model(fit: &Fit<'_>) -> Vec<(String, Plan)> {
    let Ok(models) = fit.models() else { return Vec::new() };
    if models.facts.has_only_experiments {
        return Vec::new();
    }
    let mut plans = Vec::from_iter(all_entries().flat_map(|entry| entry.plans(fit)).flatten());
    for (_, plan) in plans.iter_mut().filter(|(_, plan)| !plan.has_side_effects) {
        models.add_side_effects(&mut plan.faults, &mut plan.description);
    }
    plans.compact_sort_by_key(|(name, _)| models::place(models.facts, name));
    plans
}

impl Selection {
    fn omit(&mut self, drill: &str, reason: &str) {
        self.omitted.push(Omission { drill: drill.to_owned(), reason: reason.to_owned() });
    }
}

/// Returns the titles of the failures that can affect this deployment, although it gets no drill for them. A group stands for all its drills.
pub fn untested(fit: &Fit<'_>) -> Vec<String> {
    let mut titles = Vec::from_iter(entries().filter_map(|entry| {
        let unmet = Vec::from_iter(entry.all_needs().filter(|need| need.check(fit).is_err()));
        let title =
            if entry.group.needs.contains(unmet.first()?) { entry.group.title } else { entry.drill.title };
        unmet.iter().all(|need| need.is_only_for_testing()).then(|| title.to_owned())
    }));
    titles.dedup();
    titles
}

/// Whether a drill tests a container beside the stores, so that one store's copy of it is enough.
pub fn is_beside_stores(name: &str) -> bool {
    find(name).is_some_and(|entry| entry.is_beside_stores())
}

/// Whether the deployment has what a drill needs whose name begins with this text.
pub fn offers(fit: &Fit<'_>, start: &str) -> bool {
    entries().flat_map(|entry| entry.plans(fit)).flatten().any(|(name, _)| name.starts_with(start))
}

/// Whether a profile may refer to a drill of this name.
pub fn is_standard(name: &str) -> bool {
    // That entry has only variants, so a hint with its bare name would have no effect.
    find(name).is_some() && name != members::MEMBER_LOST.name
}

/// Returns the names of the drills for real programs, without the endings of their variants.
pub fn standard_names() -> Vec<&'static str> {
    entries().map(|entry| entry.drill.name).collect()
}

/// Whether a profile must not give this name to another drill. The names of Kubernetes' drills are free elsewhere.
pub fn is_reserved(name: &str) -> bool {
    find(name).is_some_and(|entry| !entry.needs(Need::Kubernetes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_entries_have_the_same_title() {
        let titles = std::collections::BTreeSet::from_iter(all_entries().map(|entry| entry.drill.title));
        assert_eq!(titles.len(), all_entries().count());
    }

    #[test]
    fn the_title_of_a_variant_names_it() {
        let title = |name| title_of(name).expect("it is a standard drill").0;
        assert_eq!(title("clock-jump"), "A clock jumps");
        assert_eq!(title("clock-jump-replica"), "A clock jumps (replica)");
        assert_eq!(title("clock-jump-in-failover"), "Clocks jump during a failover");
        assert_eq!(title("dependency-restart-my-cache"), "A container on the path restarts (my-cache)");
        assert_eq!(title("redis.clock-jump-replica"), "redis: A clock jumps (replica)");
        assert_eq!(store_and_drill("dependency-restart-my.frozen"), None);
        let names = ["redis.frozen", "redis.last-night", "dependency-restart-my.frozen"];
        assert_eq!(names.map(without_store), ["frozen", "last-night", names[2]]);
        assert_eq!(title("zone-lost-packed"), "The primary's zone fails (with packed pods)");
    }
}
