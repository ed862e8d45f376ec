//! Finds a container that has given up on its database. It was busy until an outage took its connections, opens none afterwards,
//! and logs far more than before. A container that has finished its work, or has none, stays quiet.

use crate::linux::SECOND;

/// A container is busy if it has heard from the database on a lasting connection in this many seconds in a row.
const BUSY_SECONDS: u64 = 3;
/// A container can notice an outage this much later than the last check that it has hit.
const NOTICES_WITHIN: u64 = 2 * SECOND;
/// A container that has logged nothing for this long no longer complains.
const QUIET: u64 = 10 * SECOND;

/// The deeds of a container in one second.
#[derive(Clone, Copy)]
pub(super) struct Second {
    pub(super) has_heard: bool,
    /// Whether it has a connection that works, or opens one.
    pub(super) is_connected: bool,
    pub(super) lines: u64,
}

/// Some seconds in a row, and the lines that were logged in them.
#[derive(Clone, Copy, Default)]
struct Stretch {
    seconds: u64,
    lines: u64,
}

/// Times are in nanoseconds.
#[derive(Clone, Default)]
pub(super) struct Work {
    /// The last stretch in which it has heard from the database, and its end.
    busy: Stretch,
    pub(super) heard_at: u64,
    /// The time since which it has been without a connection.
    cut_off: Option<(u64, Stretch)>,
    logged_at: u64,
}

impl Stretch {
    fn with(self, second: Second) -> Stretch {
        Stretch { seconds: self.seconds + 1, lines: self.lines + second.lines }
    }
}

impl Work {
    pub(super) fn add(&mut self, second: Second, now: u64) {
        if second.lines > 0 {
            self.logged_at = now;
        }
        if second.has_heard && second.is_connected {
            let so_far = if now - self.heard_at < 2 * SECOND { self.busy } else { Stretch::default() };
            self.busy = so_far.with(second);
            self.heard_at = now;
        }
        self.cut_off = match self.cut_off {
            _ if second.is_connected => None,
            Some((since, stretch)) if !second.has_heard => Some((since, stretch.with(second))),
            _ => Some((now, Stretch::default().with(second))),
        };
    }

    /// Returns the time since which it has complained without a connection, if that began in an outage of the checks.
    pub(super) fn complains_since(&self, last_bad_check: u64, now: u64) -> Option<u64> {
        let (since, after) = self.cut_off?;
        let is_louder = after.lines * self.busy.seconds > 2 * self.busy.lines * after.seconds;
        let complains = is_louder && now < self.logged_at + QUIET;
        (self.busy.seconds >= BUSY_SECONDS && since <= last_bad_check + NOTICES_WITHIN && complains)
            .then_some(since)
    }
}

#[test]
fn only_a_busy_container_that_an_outage_leaves_complaining_has_given_up() {
    // A letter is a second of work, of work with a log line, of idling, of an error reply, of complaints, or of silence.
    let has_given_up = |letters: &str| {
        let mut work = Work::default();
        for (at, letter) in (1..).zip(letters.chars()) {
            let lines = u64::from("lec".contains(letter));
            let second =
                Second { has_heard: "wle".contains(letter), is_connected: "wli".contains(letter), lines };
            work.add(second, at * SECOND);
        }
        work.complains_since(5 * SECOND, letters.len() as u64 * SECOND).is_some()
    };
    assert!(has_given_up("wwwwccccc") && has_given_up("wwwweeccc"));
    let sound =
        ["wwww.....", "wwwwccccw", "iiiiccccc", "llllccccc", "wwwweeeee", "wwwwwwwwwccc", "wwwwc..........."];
    assert_eq!(sound.map(has_given_up), [false; 7]);
}
