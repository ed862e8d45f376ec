//! Defines clock faults, such as a bad oscillator, a step by the time service, or an operator's `date -s`.

use super::{Injectable, Plan, Timing, named};
use crate::scenario::units::Span;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, ClockFault};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The clocks of the target's machine jump or drift. All processes on the machine see the same clocks.
    pub struct Clock for {
        /// The processes whose machines are affected.
        pub target: String,
        /// The wall clock jumps forward by this much, and back again when the fault heals.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub jump: Option<Span>,
        /// The wall clock jumps back by this much, and forward again when the fault heals.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub jump_back: Option<Span>,
        /// The wall clock and the monotonic clock run fast by this many parts per million, or slow if the value is
        /// negative.
        #[serde(default)]
        pub drift_ppm: i64,
    }
}

impl Injectable for Clock {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let jumps = self.jump.unwrap_or_default() != self.jump_back.unwrap_or_default();
        (!jumps && self.drift_ppm == 0)
            .then_some(("this fault leaves every clock as it is", "set `jump`, `jump_back` or `drift_ppm`"))
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let mut actions = Vec::new();
        for host in view.hosts_meant(&self.target, &targets) {
            let jump = self.jump.map_or(0, |span| span.micros() as i64)
                - self.jump_back.map_or(0, |span| span.micros() as i64);
            if jump != 0 {
                actions.push(Action::Clock(host, ClockFault::Jump(jump)));
            }
            if self.drift_ppm != 0 {
                actions.push(Action::Clock(host, ClockFault::Drift(self.drift_ppm)));
            }
        }
        Plan {
            label: format!("clocks of {} go wrong", named(view, &targets)),
            actions,
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}
