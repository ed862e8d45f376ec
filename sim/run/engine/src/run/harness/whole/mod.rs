//! Follows whether the deployment is whole: before the first fault, between faults that wait for that, and at the end.
//!
//! While no fault is active, a `roll_call` is repeated. It asks the world about the members, checks their `roles`, and reads a recent
//! write from every copy. With `until_whole`, the `pace` of the run follows from the results.

mod pace;
mod roles;
mod roll_call;

use super::super::agenda::Alarm;
use super::Harness;
use crate::faults::Fault;
use crate::scenario::{At, Evidence, Scenario, UntilWhole};
use crate::units::WHOLE;
use crate::world::World;
use firedrill_checkers::record::roll_calls::{Flaw, RollCalls};
use firedrill_checkers::record::{Life, NodeClass, NodeIndex, SimTime};

const TICK: u64 = 500_000;
/// The time from one roll call to the next while the deployment is whole, and while it is not.
const PAUSES: [u64; 2] = [3_000_000, 1_000_000];
/// Members may load or copy their data for hours. A flaw that has lasted this long is measured only to a hundredth of its length.
const LONG_FLAW: u64 = 180_000_000;

/// The state of a run that has roll calls.
#[derive(Clone, Default)]
pub(super) struct Wholeness {
    limits: UntilWhole,
    roles: roles::Roles,
    call: Option<roll_call::Call>,
    calls: u64,
    next_call: SimTime,
    /// The beginning of the first roll call without a flaw, if no later one has found any.
    whole_since: Option<SimTime>,
    was_whole_at_start: bool,
    /// The time since which no fault has been active.
    calm_since: Option<SimTime>,
    /// The last promotion since the last fault began, and the time since which writes have succeeded after it.
    promoted_at: Option<SimTime>,
    served_since: Option<SimTime>,
    delay: pace::Delay,
    application: pace::Application,
    /// The reason that the client of the roll calls has given for its last failure.
    last_reason: String,
    found: RollCalls,
}

/// Whether an expectation names a metric that only roll calls measure.
fn expects_whole(scenario: &Scenario) -> bool {
    let names_it = |text: &String| {
        firedrill_checkers::expect::parse(text)
            .is_ok_and(|it| it.subject.name().split('.').next() == Some(WHOLE))
    };
    scenario.expect.iter().chain(&scenario.caught_by).filter(|text| text.contains(WHOLE)).any(names_it)
}

/// Whether a run of this scenario has roll calls. Other runs must not get their requests.
pub(super) fn has_roll_calls(scenario: &Scenario) -> bool {
    let waits = |at: &At| matches!(at, At::Event { on, .. } if on == WHOLE);
    scenario.workload.load().until_whole.is_some()
        || !scenario.probe.evidence.is_empty()
        || expects_whole(scenario)
        || scenario.faults.iter().any(|fault| waits(fault.at()))
}

impl Wholeness {
    pub(super) fn of(scenario: &Scenario) -> Option<Box<Wholeness>> {
        let limits = scenario.workload.load().until_whole.unwrap_or_default();
        has_roll_calls(scenario).then(|| Wholeness { limits, ..Wholeness::default() }.into())
    }

    /// Whether the load may end before the next roll call, and before the clients have shown that they can write again.
    fn ends_soon(&self) -> bool {
        self.limits.stays.micros() <= PAUSES[0]
    }

    /// A member has ended, or has changed its role, so the next roll call must not wait.
    fn doubt(&mut self) {
        self.call = None;
        self.whole_since = None;
        self.next_call = SimTime(0);
    }

    pub(super) fn see_strike(&mut self, now: SimTime) {
        if self.found.spells.is_empty() && self.found.at_start.is_empty() && !self.was_whole_at_start {
            let what = "the first fault began before a roll call had ended, so let it begin later";
            self.found.at_start.push(Flaw::new("", what.to_owned()));
        }
        self.doubt();
        self.promoted_at = None;
        self.served_since = None;
        self.calm_since = None;
        self.found.at_end = None;
        self.application.works_since = None;
        if self.found.spells.last().is_none_or(|(_, end)| end.is_some()) {
            self.found.spells.push((now, None));
        }
    }

    fn take_result(&mut self, began: SimTime, flaws: Vec<Flaw>, is_before_faults: bool) {
        self.whole_since = self.whole_since.or(Some(began)).filter(|_| flaws.is_empty());
        self.next_call = SimTime(began.0 + PAUSES[usize::from(!flaws.is_empty())]);
        if let Some(calm) = self.calm_since
            && flaws.is_empty()
            && self.application.is_awaited()
        {
            // An application may need a quarter of an hour, in which roll calls would cost more than the deployment does.
            self.next_call.0 += began.0.saturating_sub(calm.0) / 20;
        } else if let Some(calm) = self.calm_since
            && !flaws.is_empty()
        {
            self.next_call.0 += began.0.saturating_sub(calm.0 + LONG_FLAW) / 100;
        }
        if is_before_faults {
            self.was_whole_at_start |= flaws.is_empty();
            // The first fault may come soon, and the start must have been checked by then.
            self.next_call = if self.was_whole_at_start { self.next_call } else { began };
            self.found.at_start = if self.was_whole_at_start { Vec::new() } else { flaws.clone() };
        }
        self.found.spells.last_mut().into_iter().for_each(|(_, end)| *end = self.whole_since);
        self.found.at_end = Some(flaws);
    }
}

impl Harness<'_> {
    fn wholeness(&mut self) -> &mut Wholeness {
        self.whole.as_mut().expect("only a run with roll calls gets here")
    }

    pub(super) fn plan_roll_calls(&mut self, world: &mut dyn World) {
        if self.scenario.probe.evidence.contains(&Evidence::Inventory) {
            world.take_inventories();
        }
        if self.whole.is_some() {
            world.alarm(SimTime(self.warmup.0 + TICK), Alarm::RollCall.tag());
        }
    }

    pub(super) fn tick(&mut self, world: &mut dyn World) {
        if self.load_ended.is_none() {
            self.end_after_failover(world);
        }
        let now = world.now();
        let is_calm = !self.has_active_fault();
        if self.load_ended.is_some() {
            return;
        }
        world.alarm(SimTime(now.0 + TICK), Alarm::RollCall.tag());
        let whole = self.wholeness();
        whole.calm_since = whole.calm_since.or(Some(now)).filter(|_| is_calm);
        match &whole.call {
            Some(call) if call.is_overdue(now) => self.give_up_roll_call(world),
            None if is_calm && now >= whole.next_call => self.begin_roll_call(world),
            None if whole.whole_since.is_some() && whole.ends_soon() => self.set_pace(world),
            _ => {}
        }
    }

    fn conclude_roll_call(&mut self, flaws: Vec<Flaw>, world: &mut dyn World) {
        let mut faults = self.scenario.faults.iter().zip(&self.strikes);
        let awaits_restore =
            faults.any(|(fault, strikes)| matches!(fault, Fault::Restore(_)) && *strikes == 0);
        let is_before_faults = self.struck.is_empty();
        let whole = self.wholeness();
        let Some(call) = whole.call.take() else { return };
        whole.take_result(call.began, flaws, is_before_faults);
        if awaits_restore && whole.whole_since.is_some() {
            // The backups may take hours, and nothing depends on the roll calls of that time.
            whole.next_call.0 += call.began.0 / 10;
        }
        self.set_pace(world);
    }

    pub(super) fn see_life_in_roll_calls(&mut self, node: NodeIndex, life: Life) {
        let has_ended = matches!(life, Life::Exited | Life::Killed | Life::HostLost);
        if let Some(whole) = self.whole.as_mut()
            && has_ended
            && self.view.servers().contains(&node)
        {
            whole.roles.forget(node);
            whole.doubt();
        }
    }

    /// Whether a run that is meant to end soon has just seen its copies follow, and no operation has waited for long.
    pub(super) fn is_at_rest(&self) -> bool {
        let Some((whole, now)) = self.whole.as_ref().zip(self.load_ended) else { return false };
        let mut recent = self.clients.recorder.history().operations.iter().rev().take(100);
        whole.ends_soon()
            && whole.whole_since.is_some()
            && recent.all(|it| it.completed.is_some() || it.invoked.at.0 + TICK / 5 > now.0)
    }

    /// Whether these faults have not begun only because the deployment never was whole, which the expectation `whole` then reports.
    pub(super) fn has_given_up(&self) -> bool {
        let has_flaws = |whole: &Wholeness| {
            whole.found.at_end.as_ref().is_some_and(|flaws| !flaws.is_empty())
                || whole.application.is_awaited()
        };
        self.whole.as_deref().is_some_and(has_flaws) && self.awaits_whole() && expects_whole(self.scenario)
    }

    /// Returns the results, with the last lines of the members that have a flaw at the end.
    pub(super) fn roll_calls(&mut self, world: &dyn World) -> Option<RollCalls> {
        let mut found = self.whole.take()?.found;
        if let Some(flaws) = found.at_end.as_mut() {
            if flaws.is_empty() {
                // A data node may have ended since the last roll call.
                flaws.extend(self.stopped_members(&[NodeClass::Data]));
            }
            for flaw in flaws {
                flaw.last_lines =
                    self.view.named(&flaw.member).map(|node| world.last_lines(node)).unwrap_or_default();
            }
        }
        Some(found)
    }
}
