//! Places a scenario's nodes on the machines, racks and zones that the scenario defines.

use super::{Scenario, clients_of};
use firedrill_checkers::record::SimTime;
use firedrill_simulator::view::View;

/// Who is there before anything has happened, to check a scenario's words.
pub fn view_of(scenario: &Scenario) -> View {
    let heal_at = SimTime(scenario.heal_at().micros());
    placed(scenario.system.view(&clients_of(scenario), &scenario.zones, heal_at), scenario)
}

/// Adds the machines and racks that nodes share.
pub fn placed(view: View, scenario: &Scenario) -> View {
    let machines = [scenario.machines.clone(), scenario.system.shared_machines()].concat();
    view.with_machines(&machines).with_racks(&scenario.racks)
}
