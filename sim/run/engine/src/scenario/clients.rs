//! Determines which clients a scenario needs and when they start.

use super::{Scenario, Span};
use firedrill_checkers::record::NodeClass;
use firedrill_simulator::layout::Client;

/// The clients that a scenario needs: those of the workload, a probe on each side of a cut, and the operator.
pub fn clients_of(scenario: &Scenario) -> Vec<Client> {
    let load = scenario.workload.load();
    let cut_side = scenario.faults.iter().any(|fault| fault.cut_side_clients() > 0);
    let processes = load.clients.div_ceil(load.threads.max(1));
    let mut clients: Vec<Client> =
        (1..=processes).map(|i| Client::new(&format!("client-{i}"), NodeClass::Client)).collect();
    clients.push(Client::new("probe-1", NodeClass::Probe));
    if cut_side {
        clients.push(Client::new("probe-2", NodeClass::Probe));
    }
    clients.push(Client::new("operator", NodeClass::Service));
    clients
}

/// When the first operation of clients and probes comes. Faults count from then on.
pub fn load_begins(scenario: &Scenario) -> Span {
    scenario.workload.load().start.unwrap_or_else(|| scenario.system.warmup())
}
