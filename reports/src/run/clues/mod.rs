//! Finds the clues that explain a run's lost writes, its longest outage and its state at the end.
//!
//! Every clue states only what the records show. `loss`, `outage` and `roles` read the roles and the history, `members` reads the exits and the
//! state at the end, `logs` reads the lines of real programs, and `application` and `restore` the results of those drills.
//! `setup` adds the settings that belong to a clue, and `healthy` keeps ordinary log lines out of the quotes.
//! `dependency` names a killed container that is no part of the database. `kubernetes` reads the facts about pods and lookups, and `pods` says
//! where a member ran. `damage` states the account's damage, and a problem from before the first fault. `unusual` compares the run with its own beginning.

mod application;
mod damage;
mod data_size;
mod dependency;
mod healthy;
mod kubernetes;
mod logs;
mod loss;
mod members;
mod outage;
mod pods;
mod properties;
mod restore;
mod roles;
mod setup;
mod steady_state;
mod unusual;

use super::lanes::{Lane, Lanes, lanes};
use crate::result::cause::{Clue, ClueKind, Symptom};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::setup::Setup;
use firedrill_checkers::record::{NodeClass, NodeIndex, Records, Role, SimTime, StorageHarm};

pub use firedrill_checkers::symptoms::KnownBug;
#[doc(inline)]
pub use firedrill_checkers::symptoms::{Knowledge, Sign};
pub use unusual::Unusual;

/// Beyond this many clues, a run keeps only the first one for each symptom, because each is stored in its line of
/// results.
const CLUES_MAX: usize = 8;

/// Returns the clues of a run, with the most specific ones first. A clue is a sentence about something in the records
/// that may explain a symptom, such as an outage or lost writes. The list is cut after eight clues, except for those
/// that are the first to explain a symptom.
pub fn clues(records: &Records, measured: &Measurement, known: &Knowledge) -> Vec<Clue> {
    let first_fault = records.journal.faults.iter().map(|fault| fault.began.at).min().unwrap_or_default();
    let mut lanes = lanes(records);
    pods::add_isolated_neighbours(records, &mut lanes);
    let scene = Scene { records, measured, known, lanes, first_fault };
    let log = logs::Log::of(&scene);
    let (loss, outage) = loss_clue_and_outage(&scene);
    let of_outage = |find: fn(&outage::Outage, &Scene, &logs::Log) -> Vec<Clue>| {
        outage.iter().flat_map(|outage| find(outage, &scene, &log)).collect()
    };
    let signs = log.signs(&scene, outage.as_ref());
    let exits = members::exits(&scene, &log, outage.as_ref(), &signs);
    let explained: Vec<String> = signs.iter().chain(&exits).map(|clue| clue.member.clone()).collect();
    let changed = steady_state::clues(&scene);
    // The comparison with the steady state has judged the errors of its containers already.
    let compared =
        measured.steady_state.iter().flat_map(|it| &it.containers).filter(|it| !it.changes.is_empty());
    let with_known_errors = Vec::from_iter(explained.iter().chain(compared.map(|it| &it.name)).cloned());
    let lost = kubernetes::lost(&scene);
    // A cause states the first clue for each symptom, so the more specific sources come first.
    let all = [
        crate::analysis::transactions::of_run(measured),
        kubernetes::rollout::clues(&scene, outage.as_ref(), &lost),
        data_size::clues(&scene, outage.as_ref()),
        restore::clues(&scene, &log),
        application::clues(&scene, &log),
        loss.map(|loss| loss::with_exchanged_addresses(&scene, &log, loss)).unwrap_or_default(),
        of_outage(outage::Outage::missing_copy_or_majority),
        of_outage(outage::Outage::missing_proxy),
        Vec::from_iter(outage.as_ref().and_then(|it| kubernetes::operator::absence(&scene, it))),
        Vec::from_iter(outage.as_ref().and_then(|it| kubernetes::shutdown::slow_shutdown(&scene, &log, it))),
        of_outage(outage::Outage::refused_logins),
        signs,
        exits,
        Vec::from_iter(roles::two_primaries(&scene)),
        of_outage(outage::Outage::missing_replica),
        of_outage(outage::Outage::under_fault),
        members::hooks(&scene, &log, outage.as_ref()),
        of_outage(outage::Outage::failover_progress),
        members::problems_at_end(&scene, &log, &explained),
        log.lasting_errors(&scene, &with_known_errors),
        of_outage(outage::Outage::client_errors),
        roles::clues(&scene),
        Vec::from_iter(properties::first_failure(&scene)),
    ];
    let mut all = Vec::from_iter(all.into_iter().flatten());
    kubernetes::shutdown::add_slow_fence(&scene, &log, &lost, &mut all);
    if let Some(outage) = &outage {
        members::add_lost_peers(&scene, &log, outage, &mut all);
        kubernetes::lookups::add_failures(&scene, outage, &mut all);
    }
    let unusual = unusual::clues(&scene, &log, outage.as_ref());
    dependency::name_killed_containers(&scene, outage.map(|it| it.from), &mut all);
    let damage = damage::clues(&scene);
    if damage.iter().any(|clue| clue.clue_kind() == ClueKind::LivenessKills) {
        all.iter_mut().for_each(|clue| clue.is_trouble &= clue.clue_kind() != ClueKind::FailedProbe);
    }
    // Each damage is a cause, and the name of a cause lists all changed containers, so none of them may be cut off.
    let start = Vec::from_iter(damage::unhealthy_start(&scene));
    [start, keep_first_clues(&scene, all.into_iter()), damage, changed, unusual].concat()
}

/// Returns the clue for lost writes, and the longest outage unless that loss explains most of the scenario's recovery time.
fn loss_clue_and_outage(scene: &Scene) -> (Option<Clue>, Option<outage::Outage>) {
    let measured = scene.measured;
    let mut outage = outage::Outage::worst(scene);
    // The loss of a restore is intended, and has its own clue.
    if measured.restore.is_some() {
        return (None, outage);
    }
    let Some(mut loss) = loss::clue(scene) else { return (None, outage) };
    loss.is_trouble = scene.records.programs.is_some();
    if !measured.rto.judges_longest && outage.as_ref().is_none_or(|outage| outage.is_minor(measured)) {
        outage = None;
        loss.explains.push(Symptom::Outage);
    }
    // A lost write breaks linearizability too, but does not explain a stale read.
    if measured.reads.stale + measured.reads.probe_stale == 0 {
        loss.explains.push(Symptom::Inconsistency);
    }
    (Some(loss), outage)
}

/// Keeps the first [`CLUES_MAX`] clues and every later one that explains a new symptom, and adds the known bugs that
/// fit them.
fn keep_first_clues(scene: &Scene, all: impl Iterator<Item = Clue>) -> Vec<Clue> {
    let mut kept: Vec<Clue> = Vec::new();
    for clue in all {
        let is_first = |symptom: &Symptom| kept.iter().all(|other| !other.explains.contains(symptom));
        if kept.len() < CLUES_MAX || clue.explains.iter().any(is_first) {
            kept.push(scene.with_matching_known_bugs(setup::with_settings(scene, clue)));
        }
    }
    kept
}

/// Everything that the search for clues reads about one run.
struct Scene<'a> {
    records: &'a Records,
    measured: &'a Measurement,
    known: &'a Knowledge,
    lanes: Lanes,
    first_fault: SimTime,
}

impl Scene<'_> {
    /// Appends a remark for each known bug that has this kind of clue and affects the software of the run. A release
    /// matches only if no further digit follows it, so `7.2.1` does not match `7.2.10`.
    fn with_matching_known_bugs(&self, mut clue: Clue) -> Clue {
        let software =
            self.records.programs.as_ref().map(|it| it.software.to_lowercase()).unwrap_or_default();
        let runs = |release: &&String| {
            software
                .split(&release.to_lowercase())
                .skip(1)
                .any(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
        };
        for bug in self.known.bugs.iter().filter(|bug| bug.clue == clue.kind) {
            if let Some(release) = bug.software.iter().find(runs) {
                clue.text += &format!(" (this fits the known bug {} of {release})", bug.name);
            }
        }
        clue
    }

    fn setup(&self) -> Option<&Setup> {
        self.records.programs.as_ref()?.setup.as_ref()
    }

    /// Returns the name of the server in a member that is a proxy or a pooler.
    fn proxy_in(&self, member: &str) -> Option<&str> {
        self.setup()?.proxies.iter().find(|(name, _)| name == member).map(|(_, server)| server.as_str())
    }

    /// Whether a node was the only primary of its shard at this time. Such a node also logs the errors of its replicas.
    fn leads(&self, node: NodeIndex, at: SimTime) -> bool {
        let shard = self.records.topology.nodes[usize::from(node.0)].shard.map_or(0, |it| it.0);
        let is_primary = |lane: &&Lane| {
            lane.roles.iter().any(|role| role.what == Role::Primary && (role.from..=role.until).contains(&at))
        };
        self.copies(shard).into_iter().filter(is_primary).map(|lane| lane.node).eq([node])
    }

    fn of_class(&self, class: NodeClass) -> impl Iterator<Item = &Lane> + Clone {
        self.lanes.lanes.iter().filter(move |lane| lane.class == class)
    }

    fn name(&self, node: NodeIndex) -> String {
        super::lanes::node_name(self.records, node)
    }

    /// Whether a member was not in order at the end, or may not have been.
    fn is_unhealthy(&self, member: &str) -> bool {
        self.measured
            .whole
            .as_ref()
            .is_none_or(|whole| whole.flaws.iter().any(|problem| problem.member == member))
    }

    /// The data nodes that began in this shard.
    fn copies(&self, shard: u16) -> Vec<&Lane> {
        let own =
            |lane: &Lane| self.records.topology.nodes[usize::from(lane.node.0)].shard.map_or(0, |it| it.0);
        self.of_class(NodeClass::Data).filter(|lane| own(lane) == shard).collect()
    }

    /// The node that was the primary of a shard at this time, or else had last been that. Of several, the latest one counts.
    fn primary(&self, shard: u16, at: SimTime) -> Option<&Lane> {
        let term = |lane: &Lane| {
            let own = lane.roles.iter().filter(|role| role.what == Role::Primary && role.from <= at);
            own.map(|role| (role.until.min(at), role.from)).max()
        };
        self.copies(shard).into_iter().filter(|lane| term(lane).is_some()).max_by_key(|lane| term(lane))
    }

    /// Whether none or several data nodes of a shard called themselves the primary when the first fault began, as in a
    /// system of equal peers.
    fn has_no_single_primary(&self, shard: u16) -> bool {
        let leads = |lane: &&Lane| {
            let mut own = lane.roles.iter().filter(|role| role.what == Role::Primary);
            own.any(|role| (role.from..=role.until).contains(&self.first_fault))
        };
        self.copies(shard).into_iter().filter(leads).count() != 1
    }

    /// Whether a fault had replaced the volume of a node by this time.
    fn is_wiped(&self, node: NodeIndex, at: SimTime) -> bool {
        let mut faults = self.records.journal.faults.iter();
        faults.any(|fault| {
            fault.targets.contains(&node)
                && fault.began.at <= at
                && fault.storage_harm() == Some(StorageHarm::VolumeLost)
        })
    }

    /// The first other node that became the primary of a shard after this time, and when it did.
    fn successor(&self, shard: u16, old: NodeIndex, after: SimTime) -> Option<(&Lane, SimTime)> {
        let others = self.copies(shard).into_iter().filter(|lane| lane.node != old);
        others
            .filter_map(|lane| Some((lane, terms(lane).find(|from| *from > after)?)))
            .min_by_key(|(_, at)| *at)
    }
}

/// The times at which a node became the primary.
fn terms(lane: &Lane) -> impl Iterator<Item = SimTime> {
    lane.roles.iter().filter(|role| role.what == Role::Primary).map(|role| role.from)
}

/// A time of the run, on the clock of timelines and of `replay --at`.
fn time(at: SimTime) -> String {
    format!("{:.1} s", at.as_ms() / 1e3)
}

fn at(ms: f64) -> SimTime {
    SimTime((ms * 1e3) as u64)
}

fn clue(kind: ClueKind, member: &str, at: SimTime, text: String, explains: &[Symptom]) -> Clue {
    clue_named(kind.name(), member, at, text, explains)
}

/// Builds a clue whose kind comes from the records or from a server profile, and may therefore be one that [`ClueKind`] lacks.
fn clue_named(kind: &str, member: &str, at: SimTime, text: String, explains: &[Symptom]) -> Clue {
    let kind = kind.to_owned();
    let member = member.to_owned();
    Clue { kind, member, at_ms: at.as_ms(), text, explains: explains.to_vec(), ..Clue::default() }
}

#[cfg(test)]
mod tests;
