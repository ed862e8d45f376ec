//! Lets a drill meet a server that has run for longer than it keeps writes unsaved. Otherwise it would seem to lose all its data.
//!
//! If it saves periodically, the containers run until shortly before their first snapshot, and the load begins then. So the first writes
//! survive, and show where the loss begins. The fault comes just before the next snapshot. Any server may leave its writes to the
//! kernel, so a power loss waits until that has stored the first ones.

use super::{Fit, Terms};
use crate::drills::profile::millis;
use crate::drills::standard::ms;
use crate::topology::PlatformKind;
use firedrill_simulator::shared::disk::WRITTEN_WITHIN;
use serde_json::{Value, json};

/// The fault comes this long before a snapshot, unless the period is short.
const MARGIN_MAX_MS: u64 = 2_500;
/// The load needs less than this for a change.
const CHANGE_MS: u64 = 250;
/// After this much load, the writes of its first second are on the disk.
pub(super) const WRITE_BACK_MS: u64 = WRITTEN_WITHIN / 1_000_000 + 1_000;

impl Fit<'_> {
    /// Whether the loss of a restart depends on the age of the containers, and counts.
    pub(in crate::drills) fn does_age_matter(&self) -> bool {
        self.topology.measures_loss() && !self.profile.store.cache && self.topology.runs_containers()
    }

    /// Whether a restart loses the writes since a snapshot, and that loss counts.
    pub fn can_age(&self) -> bool {
        self.period() > 0 && self.does_age_matter()
    }

    fn period(&self) -> u64 {
        millis(self.profile.saves_every)
    }

    fn margin(&self) -> u64 {
        MARGIN_MAX_MS.min(self.period() / 8)
    }

    /// Returns the time from the beginning of the run to the first snapshot. The server takes it only after enough changes.
    fn lead(&self) -> u64 {
        let of_changes = self.profile.saves_after.saturating_mul(CHANGE_MS);
        of_changes.clamp(2 * self.margin(), self.period())
    }

    /// Returns the first moment from `earliest` on that lies just before a snapshot.
    pub(super) fn before_snapshot(&self, earliest: u64) -> u64 {
        let phase = self.lead() - self.margin();
        earliest.saturating_sub(phase).div_ceil(self.period()).max(1) * self.period() + phase
    }

    /// Returns how much later than usual the first fault must come, if it needs `wait` more before it. An aged drill keeps its place in the period.
    pub(in crate::drills) fn delay_for(&self, wait: u64) -> u64 {
        if !self.is_aged {
            return wait;
        }
        let earliest = self.under(Terms::default()).latest_start() + wait;
        self.before_snapshot(earliest).saturating_sub(self.latest_start())
    }

    /// Returns the change of a scenario that ages its containers.
    pub(super) fn aged_system(&self) -> Value {
        let system =
            if matches!(self.topology.platform, PlatformKind::Compose) { "compose" } else { "kubernetes" };
        json!({ "system": { system: { "age": { "period": ms(self.period()), "lead": ms(self.lead()) } } } })
    }
}
