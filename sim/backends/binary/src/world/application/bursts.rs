//! Chooses how many attempts a check makes at once. A pool with spare room serves the check on new connections while its old ones
//! hang, so the bursts before the first fault double until the application keeps no more connections to its database.

use super::diagnosis::Symptom;
use crate::world::BinaryWorld;
use firedrill_simulator::shared::net::Health;
use std::collections::BTreeSet;

const SIZE_MIN: usize = 6;
const SIZE_MAX: usize = 48;
/// PostgreSQL admits 100 connections by default, and pools without a limit must leave some of them to the other clients.
const CONNECTIONS_MAX: usize = 64;

#[derive(Clone)]
pub(super) struct Bursts {
    /// The number of attempts in an ordinary burst. It is 1 if the application cannot take any burst.
    size: usize,
    growth: Growth,
}

#[derive(Clone, Copy)]
enum Growth {
    /// The next round tries a burst of this size.
    Due(usize),
    /// A burst of this size has begun at this time, when the pool had `before` connections.
    Sent {
        size: usize,
        began: u64,
        before: usize,
    },
    Over,
}

/// The working connections to the database.
#[derive(Clone, Copy)]
struct Connections {
    /// The connections of the containers that serve one check.
    pool: usize,
    /// The connections of all members of the application.
    all: usize,
}

/// The reason why the bursts have stopped growing although the pool may have more room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shortfall {
    Size,
    Connections,
    /// A burst of this size has failed, was late, or has met a rate limit.
    Overload(usize),
    Fault,
}

impl Default for Bursts {
    fn default() -> Bursts {
        Bursts { size: SIZE_MIN, growth: Growth::Due(SIZE_MIN) }
    }
}

impl Bursts {
    pub(super) fn are_possible(&self) -> bool {
        self.size > 1
    }

    pub(super) fn is_trial_due(&self) -> bool {
        matches!(self.growth, Growth::Due(_))
    }

    /// Whether a burst that is larger than any earlier one is under way.
    pub(super) fn is_trying(&self) -> bool {
        matches!(self.growth, Growth::Sent { size, .. } if size > self.size)
    }

    /// Returns the size of the burst that begins now.
    fn begin(&mut self, now: u64, pool: usize) -> usize {
        let Growth::Due(size) = self.growth else { return self.size };
        self.growth = Growth::Sent { size, began: now, before: pool };
        size
    }

    /// Takes the connections that remain after a burst has passed, and decides on the next one.
    fn conclude(&mut self, kept: Connections) -> Option<Shortfall> {
        let Growth::Sent { size, before, .. } = self.growth else { return None };
        let added = kept.pool.saturating_sub(before);
        // Some pools open all their connections at the start, and a burst must still be able to use each of them.
        if added > 0 || self.size < kept.pool {
            self.size = size;
        }
        self.growth = Growth::Over;
        if added == 0 && kept.pool < size {
            None
        } else if size >= SIZE_MAX {
            Some(Shortfall::Size)
        } else if added > 0 && kept.all + 2 * added > CONNECTIONS_MAX {
            Some(Shortfall::Connections)
        } else {
            self.growth = Growth::Due(2 * size);
            None
        }
    }

    /// Returns to the last size that the application could take. Only the first failure of a burst changes anything.
    fn reduce(&mut self, is_trial: bool) -> Option<Shortfall> {
        let failed = match self.growth {
            Growth::Sent { size, .. } if is_trial => size,
            _ if is_trial || !self.are_possible() => return None,
            _ => {
                let failed = self.size;
                self.size = if failed > SIZE_MIN { failed / 2 } else { 1 };
                failed
            }
        };
        self.growth = Growth::Over;
        Some(Shortfall::Overload(failed))
    }

    /// Ends the growth, because after a fault a failed burst can no longer be told from an outage.
    fn interrupt(&mut self) -> Option<Shortfall> {
        let was_growing = matches!(self.growth, Growth::Sent { .. })
            || matches!(self.growth, Growth::Due(size) if size > self.size);
        self.growth = Growth::Over;
        was_growing.then_some(Shortfall::Fault)
    }
}

impl Shortfall {
    /// Returns the words that follow the name of the service. `size` is that of its further bursts.
    fn in_words(self, size: usize) -> String {
        let reason = match self {
            Shortfall::Overload(failed) if size == 1 => {
                return format!(
                    "failed or was slow when it got {failed} requests at once, so it got only one at a time"
                );
            }
            Shortfall::Overload(failed) => format!("it failed or was slow with {failed}"),
            Shortfall::Size => "that is the limit".to_owned(),
            Shortfall::Connections => {
                format!("more could have exceeded the limit of {CONNECTIONS_MAX} connections to the database")
            }
            Shortfall::Fault => "the first fault came before a larger burst had passed".to_owned(),
        };
        format!(
            "got at most {size} requests at once, because {reason}. Its pool may have had spare room, which can hide dead connections"
        )
    }
}

impl BinaryWorld {
    fn connections_for(&self, check: usize) -> Connections {
        let plan = &self.application.plan;
        let count = |members: &[usize]| {
            let nodes = BTreeSet::from_iter(members.iter().flat_map(|it| self.successors_of(*it)));
            let held = nodes.into_iter().flat_map(|node| self.connections_to_database(node));
            held.filter(|it| it.connection.health == Health::Working).count()
        };
        // A real engine does not show the connections.
        let members = if self.shared.real_time.is_some() { &[][..] } else { &plan.members };
        let all = count(members);
        // A check that addresses a proxy can reach any member.
        let addressed =
            members.iter().find(|it| self.shared.members[**it].name == plan.checks[check].service);
        Connections { pool: addressed.map_or(all, |member| count(&[*member])), all }
    }

    /// Returns the size of the burst that a check begins now.
    pub(super) fn begin_burst(&mut self, check: usize) -> usize {
        let is_counted = self.application.repeaters[check].bursts.is_trial_due();
        let pool = if is_counted { self.connections_for(check).pool } else { 0 };
        self.application.repeaters[check].bursts.begin(self.shared.linux.now(), pool)
    }

    /// Lets the bursts of a check grow if the last one has ended. The connections are counted only at the following round, because
    /// an application without a pool may close its connection after it has answered.
    pub(super) fn grow_bursts(&mut self, check: usize) {
        let is_open = |began| self.application.open.values().any(|it| it.check == check && it.began == began);
        let shortfall = match self.application.repeaters[check].bursts.growth {
            _ if self.has_had_fault => self.application.repeaters[check].bursts.interrupt(),
            Growth::Sent { began, .. } if !is_open(began) => {
                let kept = self.connections_for(check);
                self.application.repeaters[check].bursts.conclude(kept)
            }
            _ => None,
        };
        self.note_shortfall(check, shortfall);
    }

    /// Makes the bursts of a check smaller, because an attempt of the burst that began at this time has not passed.
    pub(super) fn reduce_bursts(&mut self, check: usize, began: u64, is_trial: bool) {
        let own = &mut self.application.repeaters[check];
        let shortfall = if self.has_had_fault {
            own.bursts.interrupt()
        } else if own.overloaded_at.replace(began) == Some(began) {
            None
        } else {
            own.bursts.reduce(is_trial)
        };
        self.note_shortfall(check, shortfall);
    }

    fn note_shortfall(&mut self, check: usize, shortfall: Option<Shortfall>) {
        if let Some(shortfall) = shortfall {
            let text = shortfall.in_words(self.application.repeaters[check].bursts.size);
            self.note_finding(self.application.plan.checks[check].service.clone(), Symptom::NoBursts, text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the sizes that are tried, the size that remains, and the shortfall. `after` gives the connections of the pool
    /// from those before a burst and its size.
    fn grown(mut pool: usize, after: fn(usize, usize) -> usize) -> (Vec<usize>, usize, Option<Shortfall>) {
        let mut bursts = Bursts::default();
        let mut tried = Vec::new();
        let mut shortfall = None;
        while bursts.is_trial_due() {
            let size = bursts.begin(0, pool);
            tried.push(size);
            pool = after(pool, size);
            shortfall = bursts.conclude(Connections { pool, all: pool });
        }
        (tried, bursts.size, shortfall)
    }

    #[test]
    fn bursts_keep_the_smallest_size_that_fills_the_pool() {
        assert_eq!(grown(1, |_, size| size.min(10)), (vec![6, 12, 24], 12, None));
        assert_eq!(grown(1, |_, size| size.min(5)), (vec![6, 12], 6, None));
        assert_eq!(grown(20, |pool, _| pool), (vec![6, 12, 24], 24, None));
        assert_eq!(grown(6, |_, size| size.min(9)), (vec![6, 12, 24], 12, None));
    }

    #[test]
    fn an_application_without_a_pool_gets_no_larger_burst() {
        assert_eq!(grown(0, |_, _| 0), (vec![6], 6, None));
        assert_eq!(grown(1, |_, _| 1), (vec![6], 6, None));
    }

    #[test]
    fn a_pool_without_a_limit_meets_one_of_ours() {
        assert_eq!(grown(1, |_, size| size), (vec![6, 12, 24, 48], 48, Some(Shortfall::Size)));
        assert_eq!(grown(0, |pool, size| pool + size), (vec![6, 12, 24], 24, Some(Shortfall::Connections)));
    }

    #[test]
    fn a_burst_that_fails_gives_way_to_the_last_one_that_passed() {
        let mut bursts = Bursts::default();
        bursts.begin(0, 1);
        bursts.conclude(Connections { pool: 6, all: 6 });
        assert_eq!(bursts.clone().interrupt(), Some(Shortfall::Fault));
        assert_eq!(bursts.begin(1, 6), 12);
        assert_eq!(bursts.reduce(true), Some(Shortfall::Overload(12)));
        assert_eq!(bursts.begin(2, 6), 6);
        assert_eq!(bursts.reduce(false), Some(Shortfall::Overload(6)));
        assert!(!bursts.are_possible());
        assert_eq!(bursts.interrupt(), None);
    }
}
