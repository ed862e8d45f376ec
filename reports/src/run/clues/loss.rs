//! Explains lost writes by the node that acknowledged them, and by the restart or the failover after which they were gone.

use super::logs::Log;
use super::members::new_address;
use super::setup::settings_of;
use super::{Scene, time};
use crate::result::cause::{Clue, ClueKind, Symptom::Loss};
use crate::run::lanes::{Absence, Interval, Lane};
use firedrill_checkers::meter::{MeterOptions, lost_writes};
use firedrill_checkers::record::{Life, NodeClass, Role, SimTime};
use std::collections::BTreeSet;

/// Lost writes that lie further apart than this, in microseconds, may have different causes.
const APART_US: u64 = 10_000_000;

/// The largest series of lost writes in the shard that lost the earliest one.
struct Lost {
    shard: u16,
    first: SimTime,
    last: SimTime,
}

/// Explains the largest series of lost writes in the shard that lost the earliest one. The first explanation that fits
/// wins: the application, an old primary that leads again, and then a failover or a restart, whichever lost more
/// writes. Returns `None` if nothing was lost or nothing fits.
pub(super) fn clue(scene: &Scene) -> Option<Clue> {
    let records = scene.records;
    let rpo = &scene.measured.rpo;
    let options = MeterOptions::default();
    let writes = rpo.lost_any().then(|| lost_writes(records, &options))??;
    let all = writes.iter().filter_map(|write| {
        Some((write.completed?.at, records.history.keys.get(write.key.0 as usize)?.shard.0))
    });
    let (_, shard) = all.clone().min()?;
    let times = Vec::from_iter(BTreeSet::from_iter(all.filter(|(_, own)| *own == shard).map(|(at, _)| at)));
    let series = times.chunk_by(|a, b| b.0 - a.0 < APART_US).max_by_key(|series| series.len())?;
    let lost = Lost { shard, first: series[0], last: series[series.len() - 1] };
    if let Some(clue) = lost.in_application(scene, series).or_else(|| lost.to_old_primary(scene)) {
        return Some(clue);
    }
    let causes = [rpo.causes, rpo.probe_causes];
    let by_failover: u64 = causes.iter().map(|it| it.stale_primary + it.unreplicated).sum();
    let by_other_causes: u64 = causes.iter().map(|it| it.storage + it.other).sum();
    if by_failover > by_other_causes {
        lost.in_failover(scene).or_else(|| lost.in_restart(scene))
    } else {
        lost.in_restart(scene).or_else(|| lost.in_failover(scene))
    }
}

/// The nodes of a cluster know each other by their addresses, so a replica can copy the wrong shard after they have
/// exchanged them. That is the likelier cause of a loss in a restart, unless a setting explains the loss.
pub(super) fn with_exchanged_addresses(scene: &Scene, log: &Log, loss: Clue) -> Vec<Clue> {
    let is_unexplained = matches!(loss.clue_kind(), ClueKind::NotStored | ClueKind::LostInRestart)
        && scene.records.topology.shards > 1
        && settings_of(scene, &loss).is_none();
    match new_address(scene, log, &loss.explains) {
        Some(moved) if is_unexplained => {
            let restart = time(super::at(loss.at_ms));
            let text =
                format!("Acknowledged writes were gone after {} had restarted at {restart}", loss.member);
            vec![moved, Clue { kind: ClueKind::LostInRestart.name().to_owned(), text, ..loss }]
        }
        _ => vec![loss],
    }
}

impl Lost {
    fn period(&self) -> String {
        match (time(self.first), time(self.last)) {
            (first, last) if first == last => format!("at {first}"),
            (first, last) => format!("from {first} to {last}"),
        }
    }

    /// Finds an application that has confirmed some of these writes without passing them on.
    fn in_application(&self, scene: &Scene, confirmed: &[SimTime]) -> Option<Clue> {
        let recorded = scene.records.programs.as_ref()?.application.as_ref()?;
        let unsent = confirmed.iter().filter(|at| recorded.unsent.binary_search(at).is_ok());
        let own = Lost { first: *unsent.clone().next()?, last: *unsent.max()?, ..*self };
        let text = format!(
            "The application confirmed writes {}, although they had not reached a database that could store them",
            own.period()
        );
        Some(super::clue(ClueKind::ConfirmedUnsent, "", own.first, text, &[Loss]))
    }

    /// Finds a replaced primary that has outlasted its successor, without having followed it in between.
    fn to_old_primary(&self, scene: &Scene) -> Option<Clue> {
        if scene.has_no_single_primary(self.shard) {
            return None;
        }
        let new = scene.primary(self.shard, self.last)?;
        let term = new.roles.iter().rfind(|role| role.what == Role::Primary && role.from <= self.last)?;
        let old = scene.primary(self.shard, scene.records.end).filter(|old| old.node != new.node)?;
        let during = |role: &&Interval<Role>| role.from < self.last && term.from < role.until;
        let has_led = old.roles.iter().any(|role| role.what == Role::Primary && role.from < term.from);
        if !has_led || old.roles.iter().filter(during).any(|role| role.what == Role::Replica) {
            return None;
        }
        let has_restarted = old.absences.iter().any(|it| it.what == Absence::Down && it.until > term.from);
        let text = format!(
            "{} acknowledged writes {}, which were lost when the old primary {} {} without them",
            new.name,
            self.period(),
            old.name,
            if has_restarted { "returned and led again" } else { "led again" }
        );
        let kind = if has_restarted { ClueKind::OldPrimaryReturned } else { ClueKind::OldPrimaryLeads };
        Some(super::clue(kind, &old.name, self.first, text, &[Loss]))
    }

    /// Explains the loss by a successor that took over without the writes. The old primary counts as stale if it
    /// acknowledged writes while cut off or after the promotion, and otherwise the writes were not yet replicated.
    /// Returns `None` if the shard had no such pair of primaries.
    fn in_failover(&self, scene: &Scene) -> Option<Clue> {
        let latest = scene.primary(self.shard, self.first)?;
        let (old, (new, promoted)) = match self.superseded(scene, latest) {
            Some((old, promoted)) => (old, (latest, promoted)),
            None => (latest, scene.successor(self.shard, latest.node, self.first)?),
        };
        let cut = old
            .absences
            .iter()
            .find(|it| it.what == Absence::Cut && it.from < self.last && self.first < it.until);
        let (kind, when) = match cut {
            Some(cut) if self.last <= cut.until => (ClueKind::StalePrimary, " while it was isolated"),
            Some(_) => (ClueKind::StalePrimary, ", during its partition and after it"),
            None if self.last > promoted => (ClueKind::StalePrimary, ""),
            None => (ClueKind::NotReplicated, ""),
        };
        let text = format!(
            "{} acknowledged writes {}{when}, although they had not reached {}, which took over at {} without them",
            old.name,
            self.period(),
            new.name,
            time(promoted)
        );
        Some(super::clue(kind, &old.name, self.first, text, &[Loss]))
    }

    /// Returns the old primary that still led beside `latest` at the first lost write and then gave way, and the time of the promotion.
    fn superseded<'a>(&self, scene: &'a Scene, latest: &Lane) -> Option<(&'a Lane, SimTime)> {
        let term = |lane: &Lane| {
            let mut own = lane.roles.iter().filter(|role| role.what == Role::Primary);
            own.find(|role| (role.from..role.until).contains(&self.first)).map(|role| (role.from, role.until))
        };
        if scene.has_no_single_primary(self.shard) {
            return None;
        }
        let (promoted, until) = term(latest)?;
        let gave_way = |lane: &&Lane| term(lane).is_some_and(|own| own.0 < promoted && own.1 < until);
        Some((scene.copies(self.shard).into_iter().find(gave_way)?, promoted))
    }

    /// Explains the loss by the restart of a data node: a primary returned empty, a kill came before the writes were
    /// stored, or they were merely gone afterwards. After a kill, the primary's own restart is preferred to the one
    /// nearest to the last lost write. Returns `None` if no data node of the shard started after the first fault and
    /// the first lost write.
    fn in_restart(&self, scene: &Scene) -> Option<Clue> {
        let primary = scene.primary(self.shard, self.last);
        let is_copy = |node| scene.copies(self.shard).iter().any(|lane| lane.node == node);
        let starts = scene.records.journal.life.iter().filter(|event| {
            event.life == Life::Up
                && event.instant.at > self.first.max(scene.first_fault)
                && is_copy(event.node)
        });
        let own = starts.clone().find(|event| {
            event.instant.at >= self.last && primary.is_some_and(|lane| lane.node == event.node)
        });
        let nearest = starts.min_by_key(|event| event.instant.at.0.abs_diff(self.last.0));
        let has_returned_empty = scene.measured.rpo.everything && scene.measured.failover.count == 0;
        let start =
            if self.ends_with_a_kill(scene) || has_returned_empty { own.or(nearest)? } else { nearest? };
        let name = scene.name(start.node);
        let at = start.instant.at;
        let is_wiped = scene.is_wiped(start.node, at);
        let stayed =
            primary.is_some_and(|lane| lane.node == start.node) && scene.measured.failover.count == 0;
        let (kind, text) = if scene.measured.rpo.everything && stayed {
            let (kind, how) = match is_wiped {
                true => (ClueKind::EmptyVolume, "with a new, empty volume"),
                false => (ClueKind::NotStored, "without its data"),
            };
            // The replicas of some servers refuse an empty primary, and then differ from it at the end.
            let are_equal = scene.measured.whole.as_ref().is_none_or(|whole| whole.flaws.is_empty());
            let others = if scene.copies(self.shard).len() > 1 && are_equal {
                ", so the replicas copied its empty state"
            } else {
                ""
            };
            (
                kind,
                format!(
                    "{name} returned at {} {how}, before any failover, and was the primary again{others}",
                    time(at)
                ),
            )
        } else if self.ends_with_a_kill(scene) && !is_wiped {
            let period = self.period();
            (
                ClueKind::NotStored,
                format!(
                    "Writes were acknowledged {period} before they were safe on a disk or a replica, and were gone when {name} returned at {}",
                    time(at)
                ),
            )
        } else {
            (
                ClueKind::LostInRestart,
                format!(
                    "Writes that were acknowledged {} were gone after {name} had restarted at {}",
                    self.period(),
                    time(at)
                ),
            )
        };
        Some(super::clue(kind, &name, at, text, &[Loss]))
    }

    /// Whether a kill or a power loss of a data node ended the period of the lost writes.
    fn ends_with_a_kill(&self, scene: &Scene) -> bool {
        // An acknowledgement can still be on its way when its server ends.
        const NEAR_US: u64 = 1_000_000;
        let is_data = |node| scene.of_class(NodeClass::Data).any(|lane: &Lane| lane.node == node);
        scene.records.journal.life.iter().any(|event| {
            matches!(event.life, Life::Killed | Life::HostLost)
                && is_data(event.node)
                && event.instant.at.0.abs_diff(self.last.0) < NEAR_US
        })
    }
}
