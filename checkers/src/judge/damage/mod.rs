//! Lists what is worse after the recovery than before the fault.
//!
//! A failover exchanges the roles of the members, so `own_data` and `replicas` compare by role. `restarts` finds the processes that ended
//! although no fault had touched them, and `stalls` the side services that depend on one arbiter.

mod own_data;
mod replicas;
mod restarts;
mod stalls;
#[cfg(test)]
mod tests;

use super::Terms;
use crate::measure::Measurement;
use crate::measure::account::Damage;
use crate::record::behaviour::AbandonedRequest;
use crate::record::{Fact, NodeClass, NodeIndex, Records, Role, Shard, SimTime};
use firedrill_contract::flat::FlatMap;

pub(super) use own_data::seems_lost;

/// Returns the damage of a run. It leaves out the kinds for which the scenario states a limit of its own.
pub(super) fn find(records: &Records, terms: &Terms, measured: &Measurement) -> Vec<Damage> {
    let mut all = restarts::server_errors(records);
    // Only a scenario with recovery checks asks for the state in which the deployment began.
    if records.roll_calls.is_some() {
        // Firedrill itself has made the standby of a managed database.
        if measured.application.as_ref().is_none_or(|application| !application.is_managed) {
            all.extend(of_database(records, terms, measured));
        }
        all.extend(restarts::liveness_kills(records));
        all.extend(stopped_work(records, terms, measured));
        all.extend(duplicates(records, terms, measured));
    }
    let commands = measured.properties().into_iter().flat_map(|properties| &properties.commands);
    let hung = commands.filter(|command| command.hung > 0);
    all.extend(hung.map(|command| Damage::HungCommand { command: command.name.clone() }));
    all
}

fn of_database(records: &Records, terms: &Terms, measured: &Measurement) -> Vec<Damage> {
    let has_recovered = measured.whole.as_ref().is_some_and(|whole| whole.holds == Some(true));
    // A restore goes back in time, and the limit on lost writes already judges a loss of all data.
    let is_loss_judged = measured.restore.is_some() || measured.rpo.everything && terms.mentions("rpo.");
    let mut all = if is_loss_judged || terms.is_cache {
        Vec::new()
    } else {
        own_data::find(records, measured.rpo.lost_any())
    };
    // Until the deployment has recovered, its replicas are expected to lack something.
    if has_recovered {
        all.extend(replicas::find(records));
    } else {
        all.retain(|damage| matches!(damage, Damage::LostData { .. }));
    }
    if let Some(witnessed) = records.programs.as_ref().and_then(|programs| programs.witnessed.as_ref()) {
        all.extend(witnessed.state.weaker_settings.iter().cloned().map(Damage::WeakerSetting));
        let costly = witnessed.grown.iter().filter(|growth| !growth.is_harmless);
        all.extend(costly.cloned().map(Damage::GrownList));
    }
    all
}

fn stopped_work(records: &Records, terms: &Terms, measured: &Measurement) -> Vec<Damage> {
    let mut expectations = terms.expectations.iter();
    if expectations.any(|it| it.subject.name() == "steady_state.changed" && !it.forbids_any()) {
        return Vec::new();
    }
    let behaviour = records.programs.iter().flat_map(|programs| &programs.behaviour);
    let is_open = |it: &&AbandonedRequest| {
        terms.watch.as_ref().is_some_and(|watch| watch.reason_to_accept(&it.container, &it.request).is_none())
    };
    let abandoned = behaviour.flat_map(|behaviour| &behaviour.abandoned).filter(is_open);
    let mut all = Vec::from_iter(abandoned.cloned().map(Damage::AbandonedWork));
    let application = records.programs.iter().flat_map(|programs| &programs.application);
    match &terms.watch {
        Some(watch) => all.extend(stalls::find(records, watch, measured)),
        // The comparison with the steady state would find these containers too, and knows their events.
        None => all.extend(
            application
                .flat_map(|application| &application.given_up)
                .map(|it| Damage::StoppedWork { container: it.member.clone(), events: Vec::new() }),
        ),
    }
    for container in measured.steady_state.iter().flat_map(|state| &state.containers) {
        let events = Vec::from_iter(container.open_changes().filter(|change| change.ends_work).cloned());
        if !events.is_empty() {
            all.push(Damage::StoppedWork { container: container.name.clone(), events });
        }
    }
    all
}

/// A queue may deliver a message twice. The clients of the models are Firedrill's own, and resend as the libraries that they imitate do.
fn duplicates(records: &Records, terms: &Terms, measured: &Measurement) -> Option<Damage> {
    if records.is_queue || records.programs.is_none() || terms.mentions("duplicates") {
        return None;
    }
    let rpo = &measured.rpo;
    // The measurement says only for the workload which duplicates a library has resent.
    let of_probes = if records.sent_again().is_empty() { rpo.probe_duplicates } else { 0 };
    let writes = rpo.duplicates - rpo.sent_again + of_probes;
    (writes > 0).then_some(Damage::Duplicates { writes })
}

/// The place of a data node in the deployment.
#[derive(Clone, Copy)]
struct Place {
    shard: Shard,
    /// It is `None` for a server that announces no role.
    role: Option<Role>,
}

/// Returns the places of the data nodes when the first fault began, and at the end.
fn places(records: &Records) -> [FlatMap<NodeIndex, Place>; 2] {
    let first_fault = records.journal.faults.iter().map(|fault| fault.began.at).min();
    let places_before = |time: SimTime| {
        let nodes = (0..).map(NodeIndex).zip(&records.topology.nodes);
        let mut places = FlatMap::new();
        for (index, node) in nodes.filter(|(_, node)| node.class == NodeClass::Data) {
            places.insert(index, Place { shard: node.shard.unwrap_or_default(), role: None });
        }
        for seen in records.observations.iter().take_while(|seen| seen.instant.at < time) {
            if let (Fact::Role(role), Some(place)) = (&seen.fact, places.get_mut(&seen.node)) {
                *place = Place { shard: seen.shard, role: Some(*role) };
            }
        }
        places
    };
    [first_fault.unwrap_or(records.end), records.end].map(places_before)
}

fn name_of(records: &Records, node: NodeIndex) -> String {
    records.topology.nodes[usize::from(node.0)].name.clone()
}
