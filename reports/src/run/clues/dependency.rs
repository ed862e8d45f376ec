//! Names the container whose failure has caused a symptom, in a run that kills nothing but services. The other clues describe the
//! clients and the application, and need not mention it.

use super::{Scene, clue, time};
use crate::analysis::cover::listed;
use crate::result::cause::{Clue, ClueKind, Symptom};
use firedrill_checkers::record::{FaultKind, NodeClass, NodeIndex, SimTime};

/// An outage begins at the last good write, which is at most this long before its fault.
const BEFORE_US: u64 = 1_000_000;

/// The services that one fault has killed.
struct Killed {
    names: Vec<String>,
    at: SimTime,
    until: Option<SimTime>,
}

impl Killed {
    /// Returns the last kill before a time. There is none if any fault of the run does something else.
    fn before(scene: &Scene, at: SimTime) -> Option<Killed> {
        let faults = &scene.records.journal.faults;
        let is_service =
            |node: &NodeIndex| scene.records.topology.nodes[usize::from(node.0)].class == NodeClass::Service;
        let kills_only_services = faults.iter().all(|it| {
            it.fault_kind() == FaultKind::Crash && !it.targets.is_empty() && it.targets.iter().all(is_service)
        });
        if !kills_only_services || scene.setup().is_none() {
            return None;
        }
        let fault = faults.iter().rfind(|it| it.began.at.0 <= at.0 + BEFORE_US)?;
        let names = fault.targets.iter().map(|node| scene.name(*node)).collect();
        Some(Killed { names, at: fault.began.at, until: fault.healed.map(|it| it.at) })
    }

    fn in_words(&self) -> String {
        let verb = if self.names.len() == 1 { "was" } else { "were" };
        let names = listed(&self.names);
        match self.until {
            Some(until) => format!("{names} {verb} down from {} until {}", time(self.at), time(until)),
            None => format!("{names} {verb} killed at {}", time(self.at)),
        }
    }
}

/// Adds that a killed proxy had a spare, if another kind of proxy could have used that. A second one is then no advice.
fn add_unused_spare(scene: &Scene, killed: &Killed, clue: &mut Clue) {
    let Some((setup, server)) = scene.setup().zip(scene.proxy_in(&killed.names[0])) else { return };
    let spares = setup.proxies.iter().filter(|(name, own)| own == server && !killed.names.contains(name));
    let spares = Vec::from_iter(spares.map(|(name, _)| name));
    if !spares.is_empty() && setup.proxies.iter().any(|(_, other)| other != server) {
        clue.kind = ClueKind::SpareUnused.name().to_owned();
        clue.text += &format!(". {} did not take its place", listed(&spares));
    }
}

/// Lets the first clue for the longest outage, and the first for the application, begin with the container that was killed before.
/// If there is no such clue, the kill becomes one.
pub(super) fn name_killed_containers(scene: &Scene, outage_from: Option<SimTime>, clues: &mut Vec<Clue>) {
    let of_application = scene.measured.application.as_ref().map(|it| super::at(it.began_ms));
    for (from, symptom) in [(outage_from, Symptom::Outage), (of_application, Symptom::Application)] {
        let Some(killed) = from.and_then(|from| Killed::before(scene, from)) else { continue };
        let words = killed.in_words();
        match clues.iter_mut().find(|it| it.explains.contains(&symptom)) {
            Some(first) if first.clue_kind() == ClueKind::ProxyDown => {
                add_unused_spare(scene, &killed, first)
            }
            Some(first) if first.text.starts_with(&words) => {}
            Some(first) => first.text = format!("{words}. {}", first.text),
            None => {
                clues.push(clue(ClueKind::DependencyDown, &killed.names[0], killed.at, words, &[symptom]))
            }
        }
    }
}
