//! Counts the log lines and system calls for which faults wait, and injects each fault before its program continues.

use super::Harness;
use crate::run::agenda::Alarm;
use crate::units::Trigger;
use crate::world::{Point, World};
use firedrill_checkers::record::{FAILOVER_BLOCKED, NodeIndex, SimTime};
use regex_lite::Regex;
use std::ops::Range;

#[derive(Clone, Default)]
pub(super) struct Triggers(Vec<Awaited>);

#[derive(Clone)]
struct Awaited {
    fault: usize,
    point: Point,
    pattern: Regex,
    by: String,
    during: Range<u64>,
    is_watched: bool,
    /// Its time has passed without the event.
    has_expired: bool,
    events_left: u32,
    cause: Option<NodeIndex>,
}

impl Triggers {
    pub(super) fn has_expired(&self, fault: usize) -> bool {
        self.0.iter().any(|awaited| awaited.fault == fault && awaited.has_expired)
    }

    pub(super) fn cause_of(&self, fault: usize) -> Option<NodeIndex> {
        self.0.iter().find(|awaited| awaited.fault == fault)?.cause
    }
}

impl Harness<'_> {
    /// A trigger that loading would have refused never fires, so its fault is reported as one without effect.
    pub(super) fn await_trigger(&mut self, fault: usize, trigger: &Trigger, world: &mut dyn World) {
        let pattern = Regex::new(trigger.matches.as_deref().unwrap_or_default());
        let (Some(point), Ok(pattern)) = (trigger.point(), pattern) else { return };
        let whole = self.warmup.0..self.scenario.heal_at().micros();
        let during = trigger.during.map_or(whole, |during| during.from.micros()..during.to.micros());
        for edge in [during.start, during.end] {
            world.alarm(SimTime(edge), Alarm::Watch.tag());
        }
        let by = trigger.by.as_deref().unwrap_or("data+arbiters").to_owned();
        let events_left = trigger.nth.map_or(1, u32::from);
        self.triggers.0.push(Awaited {
            fault,
            point,
            pattern,
            by,
            during,
            is_watched: false,
            has_expired: false,
            events_left,
            cause: None,
        });
    }

    /// Watching slows programs down, so it lasts only while an event can count.
    pub(super) fn renew_watch(&mut self, world: &mut dyn World) {
        let mut points = Vec::new();
        for awaited in &mut self.triggers.0 {
            awaited.is_watched = awaited.events_left > 0 && awaited.during.contains(&world.now().0);
            awaited.has_expired = awaited.events_left > 0 && awaited.during.end <= world.now().0;
            points.extend(awaited.is_watched.then_some(awaited.point));
        }
        world.watch(&points);
    }

    /// Returns the faults that have waited for this event. The caller must [`Self::fire`] them.
    pub(super) fn count_event(&mut self, node: NodeIndex, point: Point, subject: &str) -> Vec<usize> {
        let mut due = Vec::new();
        for awaited in self.triggers.0.iter_mut().filter(|it| it.is_watched && it.point == point) {
            // With a copy of the random numbers, a target such as `replica` does not change from one event to the next.
            let is_meant = || self.view.resolve(&awaited.by, &mut self.random.clone()).contains(&node);
            if !subject.starts_with(FAILOVER_BLOCKED) && awaited.pattern.is_match(subject) && is_meant() {
                awaited.events_left -= 1;
                awaited.cause = Some(node);
                due.extend((awaited.events_left == 0).then_some(awaited.fault));
            }
        }
        due
    }

    pub(super) fn fire(&mut self, due: &[usize], world: &mut dyn World) {
        for &fault in due {
            self.renew_watch(world);
            match self.scenario.faults[fault]
                .at()
                .trigger()
                .and_then(|it| it.plus)
                .unwrap_or_default()
                .micros()
            {
                0 => self.strike(fault, world),
                plus => world.alarm(SimTime(world.now().0 + plus), Alarm::Strike(fault).tag()),
            }
        }
    }
}
