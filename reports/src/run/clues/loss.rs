//! Explains lost writes by the node that acknowledged them, and by the restart or the failover after which they were gone.

use super::logs::Log;
use super::members::new_address;
use super::setup::settings_of;
use super::{Scene, time};
use crate::result::cause::{Clue, ClueKind, Symptom::Loss};
use crate::run::lanes::{Absence, Lane, moment};
use firedrill_checkers::measure::account::{self, Erasure, ErasureKind};
use firedrill_checkers::meter::{MeterOptions, lost_writes};
use firedrill_checkers::record::{Life, NodeClass, SimTime};

/// An acknowledgement can still be on its way for this many microseconds when a fault hits its server.
const NEAR_US: u64 = 1_000_000;

/// The loss of the account that needs an explanation, with the acknowledgements of its first and its last write.
struct Lost<'a> {
    entry: &'a account::Loss,
    first: SimTime,
    last: SimTime,
}

/// Explains the worst loss by the application, or else by the event that erased its writes. Returns `None` if nothing was lost or
/// the records show no such event.
pub(super) fn clue(scene: &Scene) -> Option<Clue> {
    let entry = scene.measured.account.worst_loss()?;
    let lost = Lost { entry, first: moment(entry.first_write_ms), last: moment(entry.last_write_ms) };
    let mut clue = lost.in_application(scene).or_else(|| {
        let event = entry.erased_by.as_ref()?;
        let successor = lane_of(scene, &event.node)?;
        match event.kind {
            ErasureKind::OldPrimary => lost.to_old_primary(successor),
            ErasureKind::Promotion => lost.in_failover(scene, successor, event),
            ErasureKind::Restart => Some(lost.in_restart(scene, successor, event)),
        }
    })?;
    if let losses @ 2.. = scene.measured.account.losses.len() {
        clue.text += &format!(". This was the worst of {losses} losses");
    }
    Some(clue)
}

fn lane_of<'a>(scene: &'a Scene, name: &str) -> Option<&'a Lane> {
    scene.lanes.lanes.iter().find(|lane| lane.name == name)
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

impl Lost<'_> {
    fn period(&self) -> String {
        match (time(self.first), time(self.last)) {
            (first, last) if first == last => format!("at {first}"),
            (first, last) => format!("from {first} to {last}"),
        }
    }

    /// Finds an application that has confirmed some of these writes without passing them on.
    fn in_application(&self, scene: &Scene) -> Option<Clue> {
        let recorded = scene.records.programs.as_ref()?.application.as_ref()?;
        let options = MeterOptions::default();
        let writes = lost_writes(scene.records, &options)?;
        let confirmed = writes.iter().filter_map(|write| Some(write.completed?.at));
        let unsent = confirmed
            .filter(|at| (self.first..=self.last).contains(at) && recorded.unsent.binary_search(at).is_ok());
        let own = Lost { first: unsent.clone().min()?, last: unsent.max()?, ..*self };
        let text = format!(
            "The application confirmed writes {}, although they had not reached a database that could store them",
            own.period()
        );
        Some(super::clue(ClueKind::ConfirmedUnsent, "", own.first, text, &[Loss]))
    }

    /// Explains the loss by a replaced primary that has outlasted its successor, without having followed it in between.
    fn to_old_primary(&self, old: &Lane) -> Option<Clue> {
        let has_restarted =
            old.absences.iter().any(|away| away.what == Absence::Down && away.until > self.first);
        let node = self.entry.acknowledged_by.as_ref()?;
        let text = format!(
            "{} acknowledged writes {}, which were lost when the old primary {} {} without them",
            if self.entry.is_everything { "The database" } else { node },
            self.period(),
            old.name,
            if has_restarted { "returned and led again" } else { "led again" }
        );
        let kind = if has_restarted { ClueKind::OldPrimaryReturned } else { ClueKind::OldPrimaryLeads };
        Some(super::clue(kind, &old.name, self.first, text, &[Loss]))
    }

    /// Explains the loss by a successor that took over without the writes. The old primary counts as stale if it
    /// acknowledged writes while cut off or after the promotion, and otherwise the writes were not yet replicated.
    fn in_failover(&self, scene: &Scene, new: &Lane, promotion: &Erasure) -> Option<Clue> {
        let old = lane_of(scene, self.entry.acknowledged_by.as_ref()?)?;
        let promoted = moment(promotion.at_ms);
        let cut = old
            .absences
            .iter()
            .find(|it| it.what == Absence::Cut && it.from < self.last && self.first < it.until);
        let is_behind = cut.is_some_and(|cut| self.first.0 + NEAR_US < cut.from.0);
        let (kind, when) = match cut {
            Some(_) if is_behind => (ClueKind::StalePrimary, ", before its partition and during it"),
            Some(cut) if self.last <= cut.until => (ClueKind::StalePrimary, " while it was isolated"),
            Some(_) => (ClueKind::StalePrimary, ", during its partition and after it"),
            None if self.last > promoted => (ClueKind::StalePrimary, ""),
            None => (ClueKind::NotReplicated, ""),
        };
        let successor = if is_behind { format!("the stale replica {}", new.name) } else { new.name.clone() };
        let text = format!(
            "{} acknowledged writes {}{when}, although they had not reached {successor}, which took over at {} without them",
            old.name,
            self.period(),
            time(promoted)
        );
        Some(super::clue(kind, &old.name, self.first, text, &[Loss]))
    }

    /// Explains the loss by the restart of a data node: a primary returned empty, a kill came before the writes were
    /// stored, or they were merely gone afterwards.
    fn in_restart(&self, scene: &Scene, restarted: &Lane, restart: &Erasure) -> Clue {
        let name = &restarted.name;
        let at = moment(restart.at_ms);
        let is_wiped = scene.is_wiped(restarted.node, at);
        let shard = self.entry.shard;
        let stayed = scene.primary(shard, self.last).is_some_and(|primary| primary.node == restarted.node)
            && scene.measured.failover.count == 0;
        let (kind, text) = if self.entry.is_everything && stayed {
            let (kind, how) = match is_wiped {
                true => (ClueKind::EmptyVolume, "with a new, empty volume"),
                false => (ClueKind::NotStored, "without its data"),
            };
            // The replicas of some servers refuse an empty primary, and then differ from it at the end.
            let are_equal = scene.measured.whole.as_ref().is_none_or(|whole| whole.flaws.is_empty());
            let others = if scene.copies(shard).len() > 1 && are_equal {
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
            // The records do not show whether the writes were on a disk. A server can also fail to read them back.
            let period = self.period();
            (
                ClueKind::NotStored,
                format!(
                    "Writes that were acknowledged {period}, up to a crash, were gone when {name} returned at {}",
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
        let clue = super::clue(kind, name, at, text, &[Loss]);
        let has_returned_empty = self.entry.is_everything && stayed;
        if kind == ClueKind::NotStored && !has_returned_empty {
            clue.with_fact("lost", "unsynced")
        } else {
            clue
        }
    }

    /// Whether a kill or a power loss of a data node ended the period of the lost writes.
    fn ends_with_a_kill(&self, scene: &Scene) -> bool {
        let is_data = |node| scene.of_class(NodeClass::Data).any(|lane: &Lane| lane.node == node);
        scene.records.journal.life.iter().any(|event| {
            matches!(event.life, Life::Killed | Life::HostLost)
                && is_data(event.node)
                && event.instant.at.0.abs_diff(self.last.0) < NEAR_US
        })
    }
}
