//! Explains the longest outage by the members that were away, by the course of the failover, and by the errors that clients got.

use super::logs::Log;
use super::pods::Place;
use super::setup::lack_of_restart;
use super::{Scene, clue, time};
use crate::analysis::clients::{because, waited_for_the_heal};
use crate::analysis::cover::{listed, seconds};
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::run::lanes::{Absence, Lane, MarkAt, moment};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::measure::account::{self, Ending};
use firedrill_checkers::record::{FaultKind, Life, Mark, NodeClass, SimTime};

const ABOUT: &[Symptom] = &[Symptom::Outage];
const NO_MANAGER: &str = "Firedrill found no program in the deployment that promotes a replica";

/// The outage of the account that needs an explanation.
pub(super) struct Outage {
    pub shard: u16,
    pub from: SimTime,
    pub until: SimTime,
    pub has_ended: bool,
    only_new_connections: bool,
}

impl Outage {
    /// Returns the worst outage of any shard. One lost shard can stop all others, which then have nearly the same outage, so one
    /// that lost its primary is preferred among those.
    pub fn worst(scene: &Scene) -> Option<Outage> {
        let all = scene.measured.account.outages_of_shards();
        let (worst_shard, worst) = all
            .clone()
            .reduce(|worst, other| if other.1.badness() > worst.1.badness() { other } else { worst })?;
        let is_alike = |other: &account::Outage| {
            let common_ms = other.end_ms.min(worst.end_ms) - other.start_ms.max(worst.start_ms);
            common_ms >= 0.75 * worst.elapsed_ms()
        };
        let others = all.filter(|(shard, other)| *shard != worst_shard && is_alike(other));
        let mut candidates = [(worst_shard, worst)].into_iter().chain(others).map(Outage::of);
        candidates
            .find(|outage| outage.lost_primary(scene).is_some())
            .or(Some(Outage::of((worst_shard, worst))))
    }

    fn of((shard, entry): (u16, &account::Outage)) -> Outage {
        Outage {
            shard,
            from: moment(entry.start_ms),
            until: moment(entry.end_ms),
            has_ended: entry.ending != Ending::Never,
            only_new_connections: entry.only_new_connections,
        }
    }

    /// Returns a clue if only new connections were refused, with the error that they got.
    pub fn refused_logins(&self, scene: &Scene, log: &Log) -> Vec<Clue> {
        if !self.only_new_connections {
            return Vec::new();
        }
        let text = format!(
            "Open sessions were served, but no new client could write from {} until {}",
            time(self.from),
            self.end()
        );
        vec![self.with_client_error(
            scene,
            log,
            clue(ClueKind::NewConnectionsRefused, "", self.from, text, ABOUT),
            self.from,
        )]
    }

    fn length(&self) -> u64 {
        self.until.0 - self.from.0
    }

    /// Whether this outage is only a small part of the metric `rto`, which also includes the writes that were acknowledged and lost.
    pub fn is_minor(&self, measured: &Measurement) -> bool {
        let longest = [measured.rto.first, measured.rto.write_gap]
            .into_iter()
            .flatten()
            .fold(0.0, |most, span| span.ms.max(most));
        longest * 1e3 > 2.0 * self.length() as f64
    }

    /// Whether something at this time can have caused the outage or prolonged it.
    pub fn includes(&self, at: SimTime) -> bool {
        const BEFORE_US: u64 = 1_000_000;
        (self.from.0.saturating_sub(BEFORE_US)..=self.until.0).contains(&at.0)
    }

    fn overlap(&self, from: SimTime, until: SimTime) -> u64 {
        until.min(self.until).0.saturating_sub(from.max(self.from).0)
    }

    /// Whether a period covers more than a third of the outage.
    pub fn is_filled_by(&self, from: SimTime, until: SimTime) -> bool {
        3 * self.overlap(from, until) > self.length()
    }

    /// Returns the time at which a member went away, and how, if it was away for a third of the outage.
    pub fn absence(&self, lane: &Lane) -> Option<(SimTime, Absence)> {
        let longest = lane.absences.iter().max_by_key(|it| self.overlap(it.from, it.until))?;
        let alike =
            lane.absences.iter().filter(|it| it.what == longest.what && self.overlap(it.from, it.until) > 0);
        // A member that crashes again and again is away from its first crash on.
        let from = if alike.clone().count() > 2 { alike.map(|it| it.from).min()? } else { longest.from };
        self.is_filled_by(longest.from, longest.until).then_some((from, longest.what))
    }

    /// Returns the primary if it went away when the outage began, or was away for a third of it.
    pub fn absent_primary<'a>(&self, scene: &'a Scene) -> Option<&'a Lane> {
        let lane = scene.primary(self.shard, self.from)?;
        let is_absent = self.lost_primary(scene).is_some() || self.absence(lane).is_some();
        (is_absent && !scene.has_no_single_primary(self.shard)).then_some(lane)
    }

    fn end(&self) -> String {
        if self.has_ended { time(self.until) } else { "the end of the run".to_owned() }
    }

    /// Returns the primary if it went away when the outage began, with the time and the way in which it did.
    fn lost_primary<'a>(&self, scene: &'a Scene) -> Option<LostPrimary<'a>> {
        if scene.has_no_single_primary(self.shard) {
            return None;
        }
        let lane = scene.primary(self.shard, self.from)?;
        let absence = lane
            .absences
            .iter()
            .find(|it| self.includes(it.from) && 2 * it.from.0 < self.from.0 + self.until.0)?;
        Some(LostPrimary { lane, at: absence.from, how: absence.what })
    }

    /// Returns a clue if all data nodes of the shard were away, and one if at least half of the voters were. The voters
    /// are the arbiters that are no mere witnesses. Without arbiters, the data nodes vote if the system needs a majority or has no single primary,
    /// and their clue is given only if a copy was left. With several shards, their primaries vote.
    pub fn missing_copy_or_majority(&self, scene: &Scene, _: &Log) -> Vec<Clue> {
        let of_shard = match scene.records.topology.shards {
            0 | 1 => String::new(),
            _ => format!(" of shard {}", self.shard),
        };
        let copies = scene.copies(self.shard);
        let is_witness = |lane: &Lane| scene.setup().is_some_and(|it| it.witnesses.contains(&lane.name));
        let votes = |lane: &&Lane| {
            lane.class == NodeClass::Arbiter && !is_witness(lane)
                || scene.setup().is_some_and(|it| it.voters.contains(&lane.name))
        };
        let arbiters = Vec::from_iter(scene.lanes.lanes.iter().filter(votes));
        // The two servers of a managed database announce no roles, but they do not vote either.
        let application = scene.records.programs.as_ref().and_then(|it| it.application.as_ref());
        let is_managed = application.is_some_and(|it| it.is_managed);
        let mut clues = Vec::new();
        if let Some(mut away) = self.clue_if_away(scene, &copies, copies.len(), ClueKind::NoCopy) {
            clues.extend(copies.iter().find_map(|lane| self.without_restart(scene, lane)));
            away.text = match copies.len() {
                1 => format!(
                    "{}, and it was the only data node{of_shard}, so no replica could take over",
                    away.text
                ),
                _ => format!("{}, so no data node{of_shard} was left", away.text),
            };
            clues.push(away.with_fact("copies", copies.len()).with_fact("sharded", !of_shard.is_empty()));
        }
        let shards = scene.records.topology.shards;
        let voters = match arbiters.is_empty() {
            true if clues.is_empty() && shards > 1 && self.lost_primary(scene).is_some() => {
                let primaries = (0..shards).filter_map(|shard| scene.primary(shard, self.from));
                Some((primaries.collect(), ["primary", "primaries"]))
            }
            true if clues.is_empty()
                && !is_managed
                && (scene.known.needs_majority || scene.has_no_single_primary(self.shard)) =>
            {
                Some((copies, ["data node", "data nodes"]))
            }
            true => None,
            false => Some((arbiters, ["arbiter", "arbiters"])),
        };
        if let Some((group, [noun, nouns])) = voters
            && let Some(away) =
                self.clue_if_away(scene, &group, group.len().div_ceil(2), ClueKind::NoMajority)
        {
            let left = group.iter().filter(|lane| self.absence(lane).is_none()).count();
            let text = match group.len() {
                1 => format!("{}, and it was the only {noun}", away.text),
                all => {
                    format!("{}, which left {left} of {all} {nouns}, and that is not a majority", away.text)
                }
            };
            clues.push(Clue { text, ..away }.with_fact("voters", group.len()));
        }
        clues
    }

    /// Returns a clue if a member was away because it was killed, and has no restart policy.
    fn without_restart(&self, scene: &Scene, lane: &Lane) -> Option<Clue> {
        let (at, _) = self.absence(lane)?;
        let mut events = scene.records.journal.life.iter();
        let was_killed =
            events.any(|it| it.node == lane.node && it.instant.at == at && it.life == Life::Killed);
        let why = lack_of_restart(scene, &lane.name);
        let text = format!("{} was killed at {}, and Docker did not restart it{why}", lane.name, time(at));
        (was_killed && !why.is_empty()).then(|| clue(ClueKind::StaysDown, &lane.name, at, text, ABOUT))
    }

    /// Names the replicas that went away when the outage began, if their primary stayed and took no writes without them.
    pub fn missing_replica(&self, scene: &Scene, log: &Log) -> Vec<Clue> {
        let Some(primary) = scene.primary(self.shard, self.from) else { return Vec::new() };
        let has_stayed = !scene.has_no_single_primary(self.shard)
            && self.absence(primary).is_none()
            && self.lost_primary(scene).is_none()
            && scene.leads(primary.node, self.middle());
        if !has_stayed || !self.missing_copy_or_majority(scene, log).is_empty() {
            return Vec::new();
        }
        let mut replicas = scene.copies(self.shard);
        replicas.retain(|lane| self.absence(lane).is_some());
        let Some(away) = self.clue_if_away(scene, &replicas, 1, ClueKind::NeedsReplica) else {
            return Vec::new();
        };
        let text = format!(
            "{}. {} stayed the primary, but accepted no writes until {}",
            away.text,
            primary.name,
            self.end()
        );
        vec![self.with_client_error(
            scene,
            log,
            Clue { text, member: primary.name.clone(), ..away },
            self.from,
        )]
    }

    fn middle(&self) -> SimTime {
        SimTime(self.from.0 + self.length() / 2)
    }

    /// Names the proxies and poolers that went away when the outage began. If the primary did too, that explains the
    /// outage, unless no proxy of one kind was left until its end.
    pub fn missing_proxy(&self, scene: &Scene, _: &Log) -> Vec<Clue> {
        let proxies =
            Vec::from_iter(scene.lanes.lanes.iter().filter(|lane| scene.proxy_in(&lane.name).is_some()));
        let is_away = |lane: &Lane| self.absence(lane).is_some_and(|(from, _)| self.includes(from));
        let has_primary = self.lost_primary(scene).is_none();
        let is_decisive = |lane: &Lane| {
            let mut alike =
                proxies.iter().filter(|it| scene.proxy_in(&it.name) == scene.proxy_in(&lane.name));
            let lasts = |it: &Lane| {
                it.absences.iter().any(|away| self.includes(away.from) && self.is_in_second_half(away.until))
            };
            has_primary || alike.all(|it| lasts(it))
        };
        let away = Vec::from_iter(proxies.iter().copied().filter(|lane| is_away(lane) && is_decisive(lane)));
        let Some((at, how)) = away.first().and_then(|lane| self.absence(lane)) else { return Vec::new() };
        let named = |lane: &&Lane| match scene.proxy_in(&lane.name).unwrap_or_default() {
            "" => lane.name.clone(),
            server => format!("{} ({server})", lane.name),
        };
        let names = listed(&Vec::from_iter(away.iter().map(named)));
        let (state, member) = match away[..] {
            [only] => (format!("The proxy {names} was {}", how.word()), only.name.as_str()),
            _ => (format!("The proxies {names} were unavailable"), ""),
        };
        let mut text =
            format!("{state} from {} on, and clients could not write until {}", time(at), self.end());
        if let Some(place) = self.shared_place(scene, &away) {
            text +=
                &format!(". {} {}", if away.len() == 1 { "It" } else { "They" }, scene.whereabouts(&place));
        }
        vec![clue(ClueKind::ProxyDown, member, at, text, ABOUT)]
    }

    /// Returns the node or the zone of Kubernetes with which all these members went away.
    fn shared_place<'a>(&self, scene: &Scene<'a>, away: &[&Lane]) -> Option<Place<'a>> {
        let members = away.iter().filter_map(|lane| Some((lane.name.as_str(), self.absence(lane)?.0)));
        scene.place_of_members(&Vec::from_iter(members))
    }

    /// Begins a clue if at least so many of these members were away. It has the given kind, unless they shared a machine.
    fn clue_if_away(&self, scene: &Scene, group: &[&Lane], least: usize, kind: ClueKind) -> Option<Clue> {
        let away: Vec<_> = group.iter().filter_map(|lane| Some((lane, self.absence(lane)?))).collect();
        if away.len() < least {
            return None;
        }
        let (at, how) = away.iter().map(|(_, absence)| *absence).max_by_key(|(at, _)| *at)?;
        let lost_power = |lane: &Lane| {
            let mut events = scene.records.journal.life.iter();
            events.any(|event| {
                event.node == lane.node && event.instant.at == at && event.life == Life::HostLost
            })
        };
        let is_shared = away.len() > 1
            && scene.known.strikes_single_machines
            && away.iter().all(|(lane, _)| lost_power(lane));
        let names = listed(&Vec::from_iter(away.iter().map(|(lane, _)| &lane.name)));
        if away.len() > 1
            && let Some(place) = self.shared_place(scene, group)
        {
            let text = format!("{names} shared {} when it {}", place.name, place.event());
            return Some(clue(
                if place.is_node { ClueKind::SharedMachine } else { kind },
                "",
                at,
                text,
                ABOUT,
            ));
        }
        let text = match (is_shared, away.len()) {
            (true, _) => format!("{names} shared the machine that lost power at {}", time(at)),
            (false, 1) => format!("{names} was {} from {} on", how.word(), time(at)),
            (false, _) => format!("{names} were unavailable from {} on", time(at)),
        };
        Some(clue(if is_shared { ClueKind::SharedMachine } else { kind }, "", at, text, ABOUT))
    }

    /// Names the first disk, clock, hang or partition fault that had an effect and lasted for more than half of the
    /// outage. Returns nothing if the outage began with the loss of the primary.
    pub fn under_fault(&self, scene: &Scene, log: &Log) -> Vec<Clue> {
        if self.lost_primary(scene).is_some() {
            return Vec::new();
        }
        let covering = scene.records.journal.faults.iter().filter(|fault| {
            let until = fault.healed.map_or(self.until, |healed| healed.at.min(self.until));
            fault.effects > 0 && 2 * until.0.saturating_sub(fault.began.at.max(self.from).0) > self.length()
        });
        let mut partial = covering.filter_map(|fault| Some((fault, during(fault.fault_kind())?)));
        Vec::from_iter(partial.next().map(|(fault, kind)| {
            let is_kept = scene.measured.failover.count == 0
                && scene.copies(self.shard).len() > 1
                && !scene.has_no_single_primary(self.shard);
            let text = format!(
                "Clients could not write from {} until {}, during the fault \u{201c}{}\u{201d}{}",
                time(self.from),
                self.end(),
                fault.label,
                if is_kept {
                    format!(", and no replica took over{}", self.state_of_primary(scene))
                } else {
                    String::new()
                }
            );
            if is_kept && lacks_manager(scene) {
                return clue(ClueKind::NoManager, "", self.from, format!("{text}. {NO_MANAGER}"), ABOUT);
            }
            let mut found = clue(kind, "", self.from, text, ABOUT);
            if let Some((client, line)) = log.complaint(self.from, self.until) {
                found.text += &format!(". {} reported", scene.name(client));
                found.line = line;
            }
            found
        }))
    }

    /// Returns a further sentence if the primary kept its role in the middle of the outage, although it served no client.
    fn state_of_primary(&self, scene: &Scene) -> String {
        let middle = self.middle();
        let Some(primary) = scene.primary(self.shard, middle).filter(|it| scene.leads(it.node, middle))
        else {
            return String::new();
        };
        let was_writable = |at: SimTime| primary.writable.iter().any(|it| (it.from..=it.until).contains(&at));
        let refuses = was_writable(scene.first_fault) && !was_writable(middle);
        format!(". {} stayed the primary{}", primary.name, if refuses { ", but refused writes" } else { "" })
    }

    /// Returns at most one clue on how far the failover got, and in which part of it most of the time passed. For real
    /// programs there is none unless the outage began with the loss of the primary.
    pub fn failover_progress(&self, scene: &Scene, log: &Log) -> Vec<Clue> {
        let measured = scene.measured;
        // The models announce their reasons, so the meter knows more about them than the steps show.
        if scene.records.programs.is_none()
            && waited_for_the_heal(measured)
            && let Some(blocker) = measured.failover.hindrance
        {
            let text = format!("No replica was promoted after {}: {}", time(self.from), because(&blocker));
            return vec![clue(ClueKind::NoFailover, "", self.from, text, ABOUT)];
        }
        let lost = self.lost_primary(scene);
        Vec::from_iter(lost.and_then(|lost| {
            self.after_return(scene, log, lost).or_else(|| self.slowest_failover_step(scene, log, lost))
        }))
    }

    pub fn is_in_second_half(&self, at: SimTime) -> bool {
        2 * at.0.saturating_sub(self.from.0) > self.length()
    }

    fn successor<'a>(&self, scene: &'a Scene, lost: LostPrimary<'_>) -> Option<(&'a Lane, SimTime)> {
        // Roles are polled, so clients can write to a new primary before its promotion is recorded.
        const POLLED_WITHIN_US: u64 = 500_000;
        let found = scene.successor(self.shard, lost.lane.node, lost.at);
        found.filter(|(_, at)| at.0 <= self.until.0 + POLLED_WITHIN_US)
    }

    /// Explains an outage whose primary was back in the first half of it, without a failover. Returns `None` for any
    /// other outage.
    fn after_return(&self, scene: &Scene, log: &Log, lost: LostPrimary<'_>) -> Option<Clue> {
        let back = return_of(lost)
            .filter(|at| !self.is_in_second_half(*at) && self.successor(scene, lost).is_none())?;
        let text = format!(
            "{}. It was back at {}, but clients could not write until {}",
            describe_loss(lost),
            time(back),
            self.end()
        );
        Some(self.with_client_error(
            scene,
            log,
            clue(ClueKind::AfterReturn, &lost.lane.name, back, text, ABOUT),
            back,
        ))
    }

    /// Names the step that held the failover up. With a successor, that is the time after its promotion, the detection
    /// or the promotion itself. Without one, it is the missing agreement or the missing takeover, and `None` if no
    /// replica was left to take over.
    fn slowest_failover_step(&self, scene: &Scene, log: &Log, primary: LostPrimary<'_>) -> Option<Clue> {
        let LostPrimary { lane: old, at: lost_at, .. } = primary;
        let lost = describe_loss(primary);
        let step =
            |wanted: Mark| {
                let is_about_old = |mark: &MarkAt| mark.about.is_none_or(|about| about == old.node);
                scene.lanes.marks.iter().find(|it| {
                    it.mark == wanted && it.at >= lost_at && it.at <= self.until && is_about_old(it)
                })
            };
        let after = |at: SimTime| seconds(at.0.saturating_sub(lost_at.0) as f64 / 1e3);
        let quoting = |mark: &MarkAt, clue: Clue| Clue { line: log.line_at(mark.by, mark.at), ..clue };
        Some(match (self.successor(scene, primary), step(Mark::Suspected), step(Mark::Declared)) {
            (Some((new, at)), ..) if !self.is_in_second_half(at) => {
                let text = format!(
                    "{} took over at {}, but clients could not write until {}",
                    new.name,
                    time(at),
                    self.end()
                );
                self.with_client_error(
                    scene,
                    log,
                    clue(ClueKind::AfterFailover, &new.name, at, text, ABOUT),
                    at,
                )
            }
            (Some(_), Some(first), _) | (Some(_), None, Some(first)) if self.is_in_second_half(first.at) => {
                let text = match return_of(primary).filter(|back| *back < first.at) {
                    Some(back) => format!(
                        "{} was back at {} but accepted no writes, and {} suspected it only at {}",
                        old.name,
                        time(back),
                        scene.name(first.by),
                        time(first.at)
                    ),
                    None => format!(
                        "{lost}, and {} needed {} to notice that",
                        scene.name(first.by),
                        after(first.at)
                    ),
                };
                quoting(first, clue(ClueKind::SlowDetection, &scene.name(first.by), first.at, text, ABOUT))
            }
            (Some((new, at)), ..) => {
                let text = format!("{lost}, and {} took over only {} later", new.name, after(at));
                clue(ClueKind::SlowFailover, &new.name, at, text, ABOUT)
            }
            (None, Some(first), None) => {
                let text = format!(
                    "{lost}. {} noticed that at {}, but too few agreed to declare it down",
                    scene.name(first.by),
                    time(first.at)
                );
                quoting(first, clue(ClueKind::NoAgreement, &scene.name(first.by), first.at, text, ABOUT))
            }
            (None, _, declared) => return self.no_takeover(scene, primary, declared),
        })
    }

    fn no_takeover(&self, scene: &Scene, lost: LostPrimary<'_>, declared: Option<&MarkAt>) -> Option<Clue> {
        let ready = scene
            .copies(self.shard)
            .into_iter()
            .filter(|lane| lane.node != lost.lane.node && self.absence(lane).is_none());
        let ready = Vec::from_iter(ready.map(|lane| &lane.name));
        let declared =
            declared.map(|it| format!(" and was declared down at {}", time(it.at))).unwrap_or_default();
        if ready.is_empty() {
            return None;
        }
        let text = format!("{}{declared}, but {} did not take over", describe_loss(lost), listed(&ready));
        Some(if lacks_manager(scene) {
            clue(ClueKind::NoManager, &lost.lane.name, lost.at, format!("{text}. {NO_MANAGER}"), ABOUT)
        } else {
            clue(ClueKind::NoFailover, &lost.lane.name, lost.at, text, ABOUT)
        })
    }

    /// Returns a clue that quotes the clients' main error during the outage, or nothing if they reported none.
    pub fn client_errors(&self, scene: &Scene, log: &Log) -> Vec<Clue> {
        let text = format!("Clients could not write from {} until {}", time(self.from), self.end());
        let found = self.with_client_error(
            scene,
            log,
            clue(ClueKind::ClientError, "", self.from, text, ABOUT),
            self.from,
        );
        Vec::from_iter((!found.line.is_empty()).then_some(found))
    }

    fn with_client_error(&self, scene: &Scene, log: &Log, mut clue: Clue, from: SimTime) -> Clue {
        if let Some((client, line)) = log.complaint(from, self.until) {
            clue.text = format!("{}, and {} reported", clue.text, scene.name(client));
            clue.line = line;
        }
        clue
    }
}

fn lacks_manager(scene: &Scene) -> bool {
    scene.setup().is_some_and(|setup| setup.lacks_manager)
}

/// Returns the kind of clue for an outage during a fault that need not take any member away.
fn during(fault: FaultKind) -> Option<ClueKind> {
    match fault {
        FaultKind::Disk => Some(ClueKind::DuringDisk),
        FaultKind::Clock => Some(ClueKind::DuringClock),
        FaultKind::Hang => Some(ClueKind::DuringHang),
        FaultKind::Cut => Some(ClueKind::DuringCut),
        _ => None,
    }
}

/// A primary that went away, with the time and the way in which it did.
#[derive(Clone, Copy)]
struct LostPrimary<'a> {
    lane: &'a Lane,
    at: SimTime,
    how: Absence,
}

fn describe_loss(lost: LostPrimary<'_>) -> String {
    format!("{} was {} from {} on", lost.lane.name, lost.how.word(), time(lost.at))
}

fn return_of(lost: LostPrimary<'_>) -> Option<SimTime> {
    lost.lane.absences.iter().find(|it| it.from == lost.at).map(|it| it.until)
}
