//! Keeps the classes of crash states that the runs have reached.

use super::Purpose;
use super::held_threads::{HeldCall, calls_to_hold, only_holds, overtaking_states};
use super::states::{self, Crash, Stage, Traits, micros};
use super::trial::CrashPoint;
use crate::draw::rng::PlanRng;
use crate::lab::JudgedRun;
use crate::plan::Plan;
use crate::plan::step::PlanStep;
use crate::rule_name::RuleName;
use crate::setting::STRICT_DISK;
use firedrill_checkers::record::{self, FaultKind, Life, NodeClass};
use firedrill_engine::campaign::Part;
use firedrill_simulator::world::programs::DurableStep;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

/// Random names of files would otherwise fill the memory.
const CLASSES_MAX: usize = 20_000;
/// A run crashes at no more calls than these: one in the work, and one in the recovery from that.
const CRASHES_MAX: usize = 2;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Classes {
    pub(super) by_name: BTreeMap<String, Class>,
    /// The plans of the runs that have reached these states, by their digests.
    pub(super) plans: BTreeMap<u64, Plan>,
    /// How often each kind of call was made.
    pub(super) calls: BTreeMap<String, u64>,
    is_cut_off: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Class {
    /// The members that share it, because they run the same code.
    pub group: String,
    pub traits: Traits,
    pub states: u64,
    pub trials: u64,
    pub progress: Progress,
    /// One of its states, from the last run that has reached it. A verdict uses it up.
    #[serde(rename = "way")]
    pub point: Option<CrashPoint>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Progress {
    #[default]
    Untried,
    /// Its trial has missed the call, or has proved nothing.
    Inconclusive,
    Restarted,
    Judged,
}

/// The numbers of the known states and classes, and of the classes by their results.
#[derive(Serialize)]
pub(crate) struct Counts {
    pub states: u64,
    pub classes: u64,
    pub tried: u64,
    pub judged: u64,
    pub inconclusive: u64,
    /// The classes of torn writes that were tried.
    pub torn: u64,
    /// The calls before which a thread was held, and the classes that only those runs have reached.
    pub held: u64,
    pub reordered: u64,
    /// Whether states are missing, because a run had too many steps or the search had too many classes.
    pub cut_off: bool,
}

/// The microseconds of a run in which a further crash tells something new.
fn usable_time(plan: &Plan, ran: &JudgedRun) -> Option<Range<u64>> {
    let records = &ran.outcome.records;
    let is_sound = match &plan.purpose {
        Purpose::History { is_first_start, .. } => !is_first_start || ran.fails_at_most_recovery_check(),
        _ => {
            ran.can_grow(plan)
                && ran.has_met_triggers
                && plan.schedule.iter().filter(|it| it.trigger.is_some()).count() < CRASHES_MAX
        }
    };
    let inherited = (ran.origin + plan.inherited) * 1_000;
    let from = records.journal.faults.iter().map(|it| it.began.at.0).find(|at| *at >= inherited)?;
    // A trial replaces the last event, and needs the load to go on.
    let last_probe = records.history.operations.iter().rfind(|it| it.purpose == record::Purpose::Probe)?;
    let exit =
        records.journal.life.iter().find(|it| {
            it.life == Life::Exited && it.instant.at.0 > from && !ran.fails_at_most_recovery_check()
        });
    let ends = [ran.last_event_began.map(|at| at * 1_000), exit.map(|it| it.instant.at.0)];
    is_sound.then(|| from + 1..ends.into_iter().flatten().fold(last_probe.invoked.at.0, u64::min))
}

/// Returns the indices of the steps for each group of members and each class.
fn states_by_class<'a>(
    plan: &Plan,
    ran: &JudgedRun,
    steps: &[DurableStep],
    calls: &'a [Rc<str>],
) -> BTreeMap<(Rc<str>, Traits<&'a str>), Vec<usize>> {
    let records = &ran.outcome.records;
    let variant = &ran.variant;
    let mut all = BTreeMap::<_, Vec<_>>::new();
    let prefix = if plan.is_first_start() { "new " } else { "" };
    let is_strict = plan.settings.iter().any(|it| it.label == STRICT_DISK);
    // A run holds one thread at most. A kubelet does not let a run end early.
    let may_hold =
        variant.delays_threads && !variant.has_pods() && !plan.steps().any(PlanStep::delays_threads);
    let end = steps.last().map_or(0, micros);
    for (node, info) in records.topology.nodes.iter().enumerate() {
        let mut faults = records
            .journal
            .faults
            .iter()
            .filter(|it| it.fault_kind() != FaultKind::Command && it.began.at.0 < end);
        let may_fail = match plan.purpose {
            _ if only_holds(plan) => plan.schedule.last().is_some_and(|it| it.target() == info.name),
            Purpose::Trial { .. } => {
                plan.schedule.iter().any(|it| it.wider.is_some() && it.target() == info.name)
            }
            _ => {
                variant.majority_may_fail
                    || faults.all(|fault| fault.targets.iter().any(|it| usize::from(it.0) == node))
            }
        };
        if may_fail && variant.nodes().any(|name| *name == info.name) {
            let name = if info.class == NodeClass::Data {
                "data".to_owned()
            } else {
                info.name.replace(char::is_numeric, "")
            };
            let group = Rc::<str>::from(format!("{prefix}{name}"));
            // The strict disk cuts a write at other places, so its tears are other classes.
            let of_tears =
                if is_strict { Rc::from(format!("{group} on the strict disk")) } else { group.clone() };
            let mut states = match only_holds(plan) {
                true => overtaking_states(steps, calls, node, records),
                false => states::of_node(steps, calls, node, records),
            };
            if may_hold {
                states.extend(calls_to_hold(steps, calls, node));
            }
            for (step, traits) in states {
                let group = if traits.crash.stage() == Stage::Tears { &of_tears } else { &group };
                all.entry((group.clone(), traits)).or_default().push(step);
            }
        }
    }
    all.retain(|(_, traits), _| variant.kinds.contains(&traits.crash.kind()));
    // A server that lacks the sync of a folder would fail in most other classes of the strict disk, which the schedules show already.
    if is_strict && plan.purpose != Purpose::Schedule {
        all.retain(|(_, traits), _| traits.crash.stage() == Stage::Tears);
    }
    all
}

impl Classes {
    pub fn of(plan: &Plan, ran: &JudgedRun) -> Classes {
        if ran.durable_steps.is_empty() {
            return Classes::default();
        }
        let is_full =
            |node| ran.durable_steps.iter().filter(|it| it.node == node).count() >= DurableStep::MAX;
        let mut own = Classes {
            is_cut_off: (0..ran.outcome.records.topology.nodes.len()).any(is_full),
            ..Classes::default()
        };
        let digest = plan.digest();
        let mut repeated = plan.clone();
        let mut rng = PlanRng::new(digest, 0, 0);
        // If the first start does not lead to a healthy system even without a crash, its trials cannot demand one.
        if plan.is_first_start() && !ran.broken.is_empty() {
            repeated.schedule.iter_mut().for_each(|step| step.breaks.push(RuleName::NotWhole));
        }
        let time = usable_time(plan, ran).unwrap_or_default();
        let steps = &ran.durable_steps;
        let steps = &steps[..steps.partition_point(|step| micros(step) < time.end)];
        let steps =
            &steps[steps.partition_point(|step| (step.slice_began.as_micros() as u64) < time.start)..];
        let calls = states::calls_of(steps);
        for ((group, traits), indices) in states_by_class(plan, ran, steps, &calls) {
            // The last state differs most from those of the usual order.
            let candidates =
                if traits.crash == Crash::Overtaking { &indices[indices.len() - 1..] } else { &indices };
            let until = &steps[..=*rng.pick(candidates)];
            let mut point = CrashPoint::to(until, &calls, (plan, digest), ran);
            point.held = (traits.crash == Crash::Hold).then(|| HeldCall::of(until));
            let point = Some(point);
            let states = indices.len() as u64;
            let class =
                Class { group: group.to_string(), traits: traits.owned(), states, point, ..Class::default() };
            own.by_name.insert(format!("{group} {traits:?}"), class);
        }
        for (call, _) in calls.iter().zip(steps).filter(|(_, step)| states::matters(step)) {
            *own.calls.entry(call.to_string()).or_default() += 1;
        }
        if !own.by_name.is_empty() {
            own.plans.insert(digest, repeated);
        }
        if let Purpose::Trial { class, .. } = &plan.purpose
            && ran.has_met_triggers
        {
            let is_judged = ran.last_event_began.is_some();
            own.by_name.entry(class.clone()).or_default().progress =
                if is_judged { Progress::Judged } else { Progress::Restarted };
        }
        own
    }

    /// Books the result of a trial, and leaves in `found` only what this search should add. `has_failed` says that it shows a finding.
    pub fn take_result(
        &mut self,
        (purpose, has_failed): (&Purpose, bool),
        part: Option<Part>,
        found: &mut Classes,
    ) {
        match (purpose, part) {
            (Purpose::Trial { class, .. }, _) => {
                let progress = found
                    .by_name
                    .get(class)
                    .map_or(Progress::Untried, |it| it.progress)
                    .max(if has_failed { Progress::Judged } else { Progress::Inconclusive });
                let known = self.by_name.entry(class.clone()).or_default();
                known.progress = known.progress.max(progress);
                // After a restart check, the same state still needs its verdict.
                if progress != Progress::Restarted {
                    known.point = None;
                }
                // Each trial has a recovery, which would soon look like the most common work of all.
                found.by_name.retain(|name, _| !self.by_name.contains_key(name));
                found.calls.retain(|call, _| !self.calls.contains_key(call));
            }
            // All parts record the same histories. Each remembers the classes of the others, so that no recovery offers them again.
            (Purpose::History { .. }, Some(Part { number, of })) => {
                let is_foreign =
                    |name: &str| xxhash_rust::xxh3::xxh3_64(name.as_bytes()) % of as u64 != number as u64 - 1;
                found.by_name.iter_mut().filter(|(name, _)| is_foreign(name)).for_each(|(_, it)| {
                    it.states = 0;
                    it.point = None;
                });
            }
            (Purpose::History { .. }, None) => {}
            // A trial must repeat its schedule, which costs more than a history that many trials share.
            (Purpose::Schedule, _) => {
                found.by_name.retain(|name, _| self.by_name.get(name).is_none_or(|it| it.point.is_none()))
            }
        }
    }

    /// Leaves the class of a trial untried.
    pub fn give_up(&mut self, purpose: &Purpose) {
        if let Purpose::Trial { class, .. } = purpose {
            self.by_name.entry(class.clone()).and_modify(|it| it.point = None);
        }
    }

    /// Returns whether the other list had a new class.
    pub fn add(&mut self, other: Classes) -> bool {
        let before = self.by_name.len();
        for (name, new) in other.by_name {
            if let Some(known) = self.by_name.get_mut(&name) {
                known.states += new.states;
                known.progress = known.progress.max(new.progress);
                known.point = new.point.or(known.point.take());
            } else if self.by_name.len() < CLASSES_MAX {
                self.by_name.insert(name, new);
            } else {
                self.is_cut_off = true;
            }
        }
        if self.by_name.len() < CLASSES_MAX {
            other.calls.into_iter().for_each(|(call, states)| *self.calls.entry(call).or_default() += states);
        }
        self.is_cut_off |= other.is_cut_off;
        self.plans.extend(other.plans);
        let needed =
            BTreeSet::from_iter(self.by_name.values().flat_map(|it| &it.point).map(|point| point.plan));
        self.plans.retain(|digest, _| needed.contains(digest));
        self.by_name.len() > before
    }

    pub fn counts(&self) -> Counts {
        let crashes = self.by_name.values().filter(|it| it.traits.crash != Crash::Hold);
        let count = |is: fn(Progress) -> bool| crashes.clone().filter(|it| is(it.progress)).count() as u64;
        let in_stage = |stage, least| {
            self.by_name
                .values()
                .filter(|it| it.traits.crash.stage() == stage && it.progress >= least)
                .count() as u64
        };
        Counts {
            states: crashes.clone().map(|it| it.states).sum(),
            classes: crashes.clone().count() as u64,
            tried: count(|it| it >= Progress::Restarted),
            judged: count(|it| it == Progress::Judged),
            inconclusive: count(|it| it == Progress::Inconclusive),
            torn: in_stage(Stage::Tears, Progress::Restarted),
            held: in_stage(Stage::Holds, Progress::Restarted),
            reordered: in_stage(Stage::Overtakings, Progress::Untried),
            cut_off: self.is_cut_off,
        }
    }

    pub(super) fn has_work(&self) -> bool {
        self.by_name.values().any(|it| it.point.is_some())
    }
}
