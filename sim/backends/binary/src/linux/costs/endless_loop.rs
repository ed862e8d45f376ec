//! Recognises a reconcile loop that does not end, so that its requests can be delayed.
//!
//! Each turn of such a loop also costs the API server and every watcher their real CPU time. Even at its CPU limit, a loop that lasts
//! for minutes would cost more than the rest of a campaign.

use crate::linux::true_time::TrueTime;
use std::time::Duration;

/// The extra time that each request of an endless loop takes.
pub(super) const DELAY: Duration = Duration::from_millis(600);
const WINDOW: Duration = Duration::from_secs(2);
/// The steps of a failover or a rollout end sooner than this many windows.
const WINDOWS_OF_LOOP: u32 = 5;
/// One turn of a delayed loop can be longer than a window, so only this many quiet ones end it.
const WINDOWS_OF_REST: u32 = 3;
/// A container that only watches the changes of a loop sends less than one in this many bytes of its traffic.
const SHARE_OF_WATCHER: usize = 70;
/// A container that only renews its lease exchanges fewer bytes in a window.
const BYTES_AT_REST: usize = 12_000;

#[derive(Clone, Copy, Default)]
pub(super) struct EndlessLoop {
    window_began: TrueTime,
    /// The bytes that the container has exchanged with the API server in the present window, and the part that it has sent.
    exchanged: usize,
    sent: usize,
    busy_windows: u32,
    quiet_windows: u32,
}

impl EndlessLoop {
    pub(super) fn count_exchanged(&mut self, bytes: usize) {
        self.exchanged += bytes;
    }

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
        let exchanged = std::mem::take(&mut self.exchanged);
        let drives_loop = std::mem::take(&mut self.sent) * SHARE_OF_WATCHER > exchanged && is_busy;
        let windows = length.div_duration_f32(WINDOW) as u32;
        let is_quiet = exchanged < BYTES_AT_REST * windows as usize;
        self.quiet_windows = if is_quiet { self.quiet_windows.saturating_add(windows) } else { 0 };
        let goes_on = match self.is_running() {
            true => self.quiet_windows < WINDOWS_OF_REST,
            false => drives_loop && !is_quiet,
        };
        self.busy_windows = if goes_on { self.busy_windows.saturating_add(1) } else { 0 };
        self.window_began = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns for each window whether the loop counts as endless after it.
    fn states(windows: &[(usize, usize, bool)]) -> Vec<bool> {
        let mut found = EndlessLoop::default();
        let after = |((exchanged, sent, is_busy), number): (&(usize, usize, bool), u32)| {
            found.count_exchanged(*exchanged);
            found.count_sent(*sent);
            found.advance(TrueTime::default() + WINDOW * number, *is_busy);
            found.is_running()
        };
        windows.iter().zip(1..).map(after).collect()
    }

    #[test]
    fn a_loop_is_endless_after_ten_busy_seconds_and_until_it_rests() {
        let slow_turn = [(3_000, 1_000, false), (60_000, 2_000, false)];
        let windows = [&[(500_000, 20_000, true); 5][..], &slow_turn, &[(3_000, 1_000, false); 3]].concat();
        assert_eq!(states(&windows), [&[false; 4][..], &[true; 5], &[false]].concat());
    }

    #[test]
    fn neither_a_watcher_nor_a_calm_writer_is_a_loop() {
        assert!(!states(&[(500_000, 2_000, true); 9]).contains(&true));
        assert!(!states(&[(50_000, 20_000, false); 9]).contains(&true));
    }
}
