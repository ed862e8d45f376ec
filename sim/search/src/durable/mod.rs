//! Lists the durable steps that runs have reached, and tries a kill and a power loss at each.
//!
//! A *point* is a kind of call on a kind of path during one activity, such as a rename to `snap/db` during a defragmentation. A strike
//! repeats a run up to such a point. The recovery from that strike has points of its own, which later strikes reach in the same way.

mod activity;
mod way;

use crate::dice::Dice;
use crate::kinds::Kind;
use crate::lab::Ran;
use crate::plan::Plan;
use crate::subject::Subject;
use crate::template::path_template;
use activity::{ACTIVITY_LASTS, DEGRADED, activities, activity_at, down_at};
use firedrill_checkers::record::{NodeClass, Purpose};
use firedrill_engine::backends::binary::DurableStep;
use firedrill_engine::world::Syscall;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use way::{WATCH_LEAD, Way};

/// Random names of files would otherwise fill the memory.
const POINTS_MAX: usize = 2_000;
/// No server keeps its data in these folders.
const VOLATILE: [&str; 4] = ["/dev/", "/proc/", "/run/", "/tmp/"];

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
