//! Tests the engine with the built-in systems, which its unit tests cannot link.

mod capsules;
mod commands;
mod crash_causes;
mod defaults;
mod delayed_threads;
mod deployment_files;
mod disk_faults;
mod error_places;
mod host_crashes;
mod passwords;
mod places;
mod positions;
mod settings;

use firedrill_engine::scenario::{load_text, view_of};
use firedrill_simulator::view::View;

fn view_of_sentinel() -> View {
    let loaded = load_text(r#"{"name": "a", "system": {"sentinel": {}}}"#, "a.json");
    view_of(&loaded.expect("the scenario is valid").scenario)
}
