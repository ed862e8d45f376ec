//! Runs scenarios on turmoil, where the production driver and its codecs use a simulated TCP network.

use crate::SystemConfig;

use crate::layout_of;
use crate::{SystemSettings, Visit};
use firedrill_engine::run::{Detail, Outcome, Setup, drive, kernel_settings};
use firedrill_engine::scenario::Scenario;
use firedrill_simulator::layout::SIMULATED;

/// Run one seed of a scenario on turmoil; `None` if its system has no wire form.
pub fn run(scenario: &Scenario, seed: u64, detail: &Detail) -> Option<Outcome> {
    struct Go<'a>(&'a Scenario, u64, &'a Detail);
    impl Visit for Go<'_> {
        type Out = Option<Outcome>;
        fn visit<T: SystemSettings>(self, system: &T) -> Option<Outcome> {
            let Go(scenario, seed, detail) = self;
            let wire = system.wire()?;
            let layout = layout_of(scenario, system, SIMULATED);
            let setup = Setup::new(scenario, &layout).watched(detail.watch);
            let settings = kernel_settings(scenario, &layout, seed, detail);
            let mut world = (T::worlds().turmoil)(layout, settings, wire);
            if !detail.events.is_empty() {
                world.keep_events(detail.events.clone());
            }
            let records = drive(scenario, setup, &mut *world, seed);
            let trace = world.trace().expect("turmoil traces");
            Some(Outcome { records, trace, events: world.kept_events(), starved: None })
        }
    }
    SystemConfig::of(scenario).accept(Go(scenario, seed, detail)).flatten()
}
