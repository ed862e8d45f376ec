//! Lists the durable steps that runs have reached, and tries a kill and a power loss at each.
//!
//! A *point* is a kind of call on a kind of path during one activity, such as a rename to `snap/db` during a defragmentation. A strike
//! repeats a run up to such a point. The recovery from that strike has points of its own, which later strikes reach in the same way.

use crate::description::Command;
use crate::dice::Dice;
use crate::kinds::Kind;
use crate::lab::Ran;
use crate::plan::Plan;
use crate::step::{Step, gist};
use crate::subject::Subject;
use crate::template::{path_pattern, path_template};
use crate::variant::Variant;
use firedrill_checkers::record::{Fact, Life, NodeClass, Purpose, Records, Role};
use firedrill_engine::backends::binary::DurableStep;
use firedrill_engine::world::Syscall;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;

/// Random names of files would otherwise fill the memory.
const POINTS_MAX: usize = 2_000;
const REPEATED_COMMANDS_MAX: usize = 3;
/// An event explains the steps of a node for this many milliseconds.
const ACTIVITY_LASTS: u64 = 3_000;
/// No server keeps its data in these folders.
const VOLATILE: [&str; 4] = ["/dev/", "/proc/", "/run/", "/tmp/"];
/// A fault begins only when a thread's time slice ends, so the watch must begin a little earlier than its step.
const WATCH_LEAD: u64 = 2;
const WATCH_LASTS: u64 = 2_000;
/// The last command gets this many milliseconds to finish.
const REST_BEFORE_RESTART: u64 = 500;

/// The points, by their call with its path, and by their activity.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct DurableSteps(BTreeMap<String, BTreeMap<String, Point>>);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Point {
    runs: u64,
    strikes: u64,
    /// The strikes that have met their step.
    hits: u64,
    /// A recent run that reaches it. Each is used once, so that further strikes meet other circumstances.
    way: Option<Way>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Way {
    plan: Plan,
    /// The milliseconds from the beginning of the storm.
    at: u64,
    node: String,
    /// The other data nodes that are down at that time.
    #[serde(default)]
    down: Vec<String>,
}

/// Ends the activity of a point at which the system has lost some of its redundancy.
const DEGRADED: &str = ", while another member is down";

fn down_at(records: &Records, at: u64) -> Vec<String> {
    let mut lives = BTreeMap::new();
    for event in records.journal.life.iter().take_while(|it| it.instant.at.0 / 1_000 <= at) {
        lives.insert(usize::from(event.node.0), event.life);
    }
    let down =
        lives.into_iter().filter(|(_, life)| matches!(life, Life::Exited | Life::Killed | Life::HostLost));
    let nodes = down.filter_map(|(node, _)| records.topology.nodes.get(node));
    nodes.filter(|it| it.class == NodeClass::Data).map(|it| it.name.clone()).collect()
}

/// Returns the events that change what a node does, each with its time in milliseconds. A role is `None` if it stays.
fn activities(plan: &Plan, records: &Records, node: usize) -> Vec<(u64, String, Option<bool>)> {
    let is_it = |index: u16| usize::from(index) == node;
    let mut all = Vec::new();
    for fault in &records.journal.faults {
        let words = fault
            .label
            .split_once(": ")
            .filter(|_| fault.kind == "command")
            .map(|(_, words)| gist(plan.source_of(words)));
        match words {
            Some(words) if fault.targets.iter().any(|it| is_it(it.0)) => all.push((fault.began, words, None)),
            Some(_) => all.push((fault.began, "a command on another node".to_owned(), None)),
            None => all.extend(fault.healed.map(|at| (at, "the end of a fault".to_owned(), None))),
        }
    }
    let starts = records
        .journal
        .life
        .iter()
        .filter(|it| is_it(it.node.0) && it.life == Life::Up && it.instant.at.0 > 0);
    // The end of the fault that has stopped the node comes in the same moment.
    all.retain(|(at, ..)| starts.clone().all(|start| start.instant.at != at.at));
    all.extend(starts.map(|it| (it.instant, "its start".to_owned(), Some(false))));
    for seen in records.observations.iter().filter(|it| is_it(it.node.0)) {
        if let Fact::Role(role) = seen.fact {
            all.push((seen.instant, "a change of its role".to_owned(), Some(role == Role::Primary)));
        }
    }
    all.sort_by_key(|(at, ..)| *at);
    all.into_iter().map(|(at, what, leads)| (at.at.0 / 1_000, what, leads)).collect()
}

fn activity_at(events: &[(u64, String, Option<bool>)], at: u64) -> String {
    let earlier = &events[..events.partition_point(|(began, ..)| *began <= at)];
    let leads = earlier.iter().rev().find_map(|(.., leads)| *leads) == Some(true);
    let last = earlier.last().filter(|(began, ..)| *began > 0 && at < began + ACTIVITY_LASTS);
    format!(
        "{} after {}",
        if leads { "a primary" } else { "a member" },
        last.map_or("a calm time", |(_, what, _)| what)
    )
}

fn name_of(call: Syscall) -> &'static str {
    match call {
        Syscall::Rename => "rename",
        Syscall::Remove => "remove",
        Syscall::Truncate => "truncate",
        _ => "sync",
    }
}

impl DurableSteps {
    pub fn of(plan: &Plan, ran: &Ran) -> DurableSteps {
        let (mut own, records) = (DurableSteps::default(), &ran.outcome.records);
        let events =
            Vec::from_iter((0..records.topology.nodes.len()).map(|node| activities(plan, records, node)));
        // A strike replaces the finale, and needs the load to go on.
        let last_probe = records.history.operations.iter().rfind(|it| it.purpose == Purpose::Probe);
        let until = ran.finale_began.or(last_probe.map(|it| it.invoked.at.0 / 1_000)).unwrap_or(0);
        for DurableStep { at, node, call, path, .. } in &ran.durable_steps {
            let member = records
                .topology
                .nodes
                .get(*node)
                .filter(|it| matches!(it.class, NodeClass::Data | NodeClass::Arbiter));
            let Some(member) = member.filter(|_| !VOLATILE.iter().any(|folder| path.starts_with(folder)))
            else {
                continue;
            };
            let at = at.as_millis() as u64;
            let of_path = own.0.entry(format!("{} {}", name_of(*call), path_template(path))).or_default();
            let down = Vec::from_iter(down_at(records, at).into_iter().filter(|it| *it != member.name));
            let activity = activity_at(&events[*node], at) + if down.is_empty() { "" } else { DEGRADED };
            // The rarest steps often come late in a long storm, so each path gets one way however long that is.
            let is_affordable = of_path.values().all(|it| it.way.is_none())
                || plan.is_short_until(at.saturating_sub(ran.origin));
            let point = of_path.entry(activity).or_insert(Point { runs: 1, ..Point::default() });
            if point.way.is_none()
                && (ran.origin + WATCH_LEAD..until).contains(&at)
                && ran.can_grow(plan)
                && is_affordable
            {
                let at = at - ran.origin;
                point.way = Some(Way { plan: plan.until(at), at, node: member.name.clone(), down });
            }
        }
        if let Some((call, activity)) = plan.aimed_at.clone().filter(|_| ran.has_met_triggers) {
            own.0.entry(call).or_default().entry(activity).or_default().hits = 1;
        }
        own
    }

    /// Returns whether the other list had a new point.
    pub fn add(&mut self, other: DurableSteps) -> bool {
        let (before, mut known) = (self.known(), self.known());
        for (call, activity, new) in other.0.into_iter().flat_map(|(call, points)| {
            points.into_iter().map(move |(activity, it)| (call.clone(), activity, it))
        }) {
            let is_new = self.0.get(&call).is_none_or(|points| !points.contains_key(&activity));
            // A new path tells more than a further activity at a known one.
            if is_new && known >= if self.0.contains_key(&call) { POINTS_MAX } else { 2 * POINTS_MAX } {
                continue;
            }
            known += usize::from(is_new);
            let of_path = self.0.entry(call).or_default();
            let has_way = of_path.values().any(|it| it.way.is_some());
            let point = of_path.entry(activity).or_default();
            (point.runs, point.strikes, point.hits) =
                (point.runs + new.runs, point.strikes + new.strikes, point.hits + new.hits);
            // The start of a recent run still has its snapshot.
            let is_as_good =
                |way: &Way| point.way.as_ref().is_none_or(|old| way.at <= old.at + ACTIVITY_LASTS);
            let is_affordable = |way: &Way| !has_way || way.plan.is_short_until(way.at);
            point.way = new.way.filter(is_affordable).filter(is_as_good).or(point.way.take());
        }
        known > before
    }

    pub fn known(&self) -> usize {
        self.0.values().map(BTreeMap::len).sum()
    }

    pub fn tried(&self) -> usize {
        self.0.values().flat_map(BTreeMap::values).filter(|point| point.hits > 0).count()
    }

    /// Returns two plans for a rare point that has had few strikes. The second continues from the snapshot that the first leaves.
    pub fn strike(&mut self, subject: &Subject, dice: &mut Dice) -> Option<Vec<Plan>> {
        let mut best = None;
        for (call, points) in &self.0 {
            let (runs, strikes) =
                points.values().fold((1, 1), |(runs, strikes), it| (runs + it.runs, strikes + it.strikes));
            for (activity, point) in points.iter().filter(|(_, it)| it.way.is_some()) {
                let rarity = u64::from(runs.ilog2() + point.runs.max(1).ilog2()) + 2;
                // A rename commits earlier work, and a degraded system has no spare copy.
                let harmless = [!call.starts_with("rename"), !activity.ends_with(DEGRADED)];
                let rank = harmless.into_iter().fold(rarity, |rank, doubles| rank << u8::from(doubles));
                let rank = (point.strikes + 1) * strikes * rank * (8 + dice.below(8));
                best = best.take().into_iter().chain([(rank, call, activity)]).min();
            }
        }
        let (call, activity) = best.map(|(_, call, activity)| (call.clone(), activity.clone()))?;
        let point = self.0.get_mut(&call)?.get_mut(&activity)?;
        let (way, is_odd) = (point.way.take()?, point.strikes % 2 == 1);
        point.strikes += 1;
        let variant = subject.variant(&way.plan.settings).ok()?;
        dice.follow(way.plan.seed);
        // A kill keeps unsynced data, so it matters most after a sync, and a power loss before one.
        let kills_first = call.starts_with("sync") == is_odd;
        let kinds = if kills_first { [Kind::Crash, Kind::HostCrash] } else { [Kind::HostCrash, Kind::Crash] };
        let strikes =
            ["before", "after"].into_iter().zip(kinds).filter(|(_, kind)| variant.kinds.contains(kind));
        let aimed = |plan| Plan { aimed_at: Some((call.clone(), activity.clone())), ..plan };
        let plans = strikes.filter_map(|(side, kind)| way.plan(&variant, (side, &call), kind, dice));
        let inherits = |(plan, inherited)| aimed(Plan { inherited, ..plan });
        Some(plans.zip([0, way.at - WATCH_LEAD]).map(inherits).collect())
    }
}

impl Way {
    fn plan(
        &self,
        variant: &Variant,
        (side, call): (&str, &str),
        kind: Kind,
        dice: &mut Dice,
    ) -> Option<Plan> {
        let (mut plan, (call, path)) =
            (Plan { finale: Vec::new(), lingers: 0, ..self.plan.clone() }, call.split_once(' ')?);
        plan.storm.retain(|step| step.at <= self.at);
        if !variant.majority_may_fail
            && plan.storm.iter().any(|it| !it.is_command() && it.target() != self.node)
        {
            return None;
        }
        let event = json!({ "on": format!("{side}_{call}"), "matches": path_pattern(path), "by": self.node });
        let (at, trigger) = (self.at - WATCH_LEAD, Some((event, WATCH_LASTS)));
        let mut returns = at;
        // The others may fail in the same moment, so that the half-changed member is among the first to return.
        let is_up = |node: &&String| **node != self.node && !self.down.contains(node);
        let fail_too = variant.majority_may_fail && dice.below(4) < if self.down.is_empty() { 1 } else { 3 };
        let others = variant.data.iter().filter(is_up).filter(|_| fail_too);
        let stops = plan.storm.iter().filter(|it| it.stops());
        let late = stops.map(Step::end).fold(at, u64::max) - at + variant.detection + variant.rejoins / 2;
        for (turn, node) in [&self.node].into_iter().chain(others).enumerate() {
            // The members that were down have the oldest data, and get the time to form a majority without the others.
            let is_late = turn > 0 && (!self.down.is_empty() || dice.one_in(2));
            let lasts = if is_late { late } else { dice.scale(100, 1_000) };
            returns = returns.max(at + lasts);
            plan.storm.push(Step { at, lasts, trigger: trigger.clone(), ..kind.step(node, variant, dice) });
        }
        let ends_with_restart = dice.one_in(2);
        if !dice.one_in(6) {
            let mut at = returns + variant.rejoins / 4;
            for command in self.later_work(variant, dice) {
                let step = Step { at, ..command };
                at = step.end() + 200;
                plan.storm.push(step);
            }
            // The server's memory can hide damage that these commands did to its files, and a restart reveals it.
            if variant.starts_cheaply && !ends_with_restart {
                let restart = dice.fault_among(&[Kind::Crash], &self.node, variant);
                plan.storm.extend(restart.map(|step| Step {
                    at: at + REST_BEFORE_RESTART,
                    lasts: 200,
                    ..step
                }));
            }
        }
        plan.finale = if ends_with_restart { dice.restart(variant) } else { dice.finale(variant) };
        Some(plan)
    }

    /// Other work goes on, and an operator repeats what was interrupted. Both then meet what the first attempt has left.
    fn later_work(&self, variant: &Variant, dice: &mut Dice) -> Vec<Step> {
        let is_recent = |it: &&Step| it.is_command() && (it.at..it.at + ACTIVITY_LASTS).contains(&self.at);
        let mut recent = Vec::from_iter(self.plan.storm.iter().filter(is_recent).cloned());
        recent.sort_by_key(|step| step.at);
        recent.drain(..recent.len().saturating_sub(REPEATED_COMMANDS_MAX));
        if !variant.data.contains(&self.node) {
            return recent;
        }
        // The role that the last command has named may belong to another node by now.
        // A command for replicas could destroy the data of a primary, whereas a replica refuses what is meant for a primary.
        let names_primary = |it: &&Step| it.target().starts_with("primar") && it.fields["each"] != true;
        let on_node = recent.last().filter(names_primary);
        let mut on_node = on_node.filter(|it| it.then.is_empty()).cloned();
        on_node.iter_mut().for_each(|step| step.fields["target"] = self.node.as_str().into());
        let other_work = variant
            .starts_cheaply
            .then(|| dice.maintenance_of(&self.node, variant, 48, Command::is_harmless));
        other_work.into_iter().flatten().chain(recent).chain(on_node).collect()
    }
}
