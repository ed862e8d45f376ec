//! Recognises a reconcile loop that does not end, so that its requests can be delayed.
//!
//! Each turn of such a loop also costs the API server and every watcher their real CPU time. Even at its CPU limit, a loop that lasts
//! for minutes would cost more than the rest of a campaign.

use crate::linux::true_time::TrueTime;
use std::time::Duration;

/// The extra time that each request of an endless loop takes.
pub(super) const DELAY: Duration = Duration::from_millis(400);
const WINDOW: Duration = Duration::from_secs(2);
/// The steps of a failover or a rollout end sooner than this many windows.
const WINDOWS_OF_LOOP: u32 = 5;
/// A container that only watches the changes of a loop sends less than this in a window.
const BYTES_OF_LOOP: usize = 16_000;
/// The renewal of a lease sends less than this in a window.
const BYTES_AT_REST: usize = 3_000;

#[derive(Clone, Copy, Default)]
pub(super) struct EndlessLoop {
    window_began: TrueTime,
    /// The bytes that the container has sent to the API server in the present window.
    sent: usize,
    busy_windows: u32,
}

impl EndlessLoop {
    pub(super) fn count_sent(&mut self, bytes: usize) {
        self.sent += bytes;
    }

    pub(super) fn is_running(&self) -> bool {
        self.busy_windows >= WINDOWS_OF_LOOP
    }

    /// Ends the present window if it is over. A delayed loop is no longer busy, so it lasts until the container is at rest.
    pub(super) fn advance(&mut self, now: TrueTime, is_busy: bool) {
        let length = now.since(self.window_began);
        if length < WINDOW {
            return;
        }
        let sent = std::mem::take(&mut self.sent) / length.div_duration_f32(WINDOW) as usize;
        let goes_on =
            if self.is_running() { sent >= BYTES_AT_REST } else { is_busy && sent >= BYTES_OF_LOOP };
        self.busy_windows = if goes_on { self.busy_windows.saturating_add(1) } else { 0 };
        self.window_began = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns for each window whether the loop counts as endless after it.
    fn states(windows: &[(usize, bool)]) -> Vec<bool> {
        let mut found = EndlessLoop::default();
        let after = |((bytes, is_busy), number): (&(usize, bool), u32)| {
            found.count_sent(*bytes);
            found.advance(TrueTime::default() + WINDOW * number, *is_busy);
            found.is_running()
        };
        windows.iter().zip(1..).map(after).collect()
    }

    #[test]
    fn a_loop_is_endless_after_ten_busy_seconds_and_until_it_rests() {
        let windows = [&[(50_000, true); 5][..], &[(8_000, false), (1_000, false)]].concat();
        assert_eq!(states(&windows), [false, false, false, false, true, true, false]);
    }

    #[test]
    fn neither_a_watcher_nor_a_calm_writer_is_a_loop() {
        assert!(!states(&[(2_000, true); 9]).contains(&true));
        assert!(!states(&[(50_000, false); 9]).contains(&true));
    }
}
