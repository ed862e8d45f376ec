//! Decides which cases run at the same time.
//!
//! Each core runs a case in virtual time, and one case in real time runs beside them. The quiet cases come last, each alone.

use crate::case::Time;
use std::collections::BTreeMap;
use std::sync::{Condvar, Mutex};

pub struct Schedule {
    cores: usize,
    /// The cases that wait or run, by their place in the queue.
    unfinished: Mutex<BTreeMap<usize, Time>>,
    changed: Condvar,
}

/// Lets the next case begin when it is dropped.
pub struct Turn<'a>(&'a Schedule, usize);

impl Schedule {
    pub fn new(queue: impl Iterator<Item = Time>, cores: usize) -> Self {
        Self { cores, unfinished: Mutex::new(queue.enumerate().collect()), changed: Condvar::new() }
    }

    pub fn wait(&self, place: usize) -> Turn<'_> {
        let unfinished = self.unfinished.lock().expect("no holder panics");
        drop(self.changed.wait_while(unfinished, |unfinished| !may_run(unfinished, place, self.cores)));
        Turn(self, place)
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let Self(schedule, place) = self;
        schedule.unfinished.lock().expect("no holder panics").remove(place);
        schedule.changed.notify_all();
    }
}

fn may_run(unfinished: &BTreeMap<usize, Time>, place: usize, cores: usize) -> bool {
    let own = unfinished[&place];
    let ahead = unfinished.range(..place).filter(|(_, time)| **time == own).count();
    match own {
        Time::Virtual => ahead < cores,
        Time::Real => ahead == 0,
        Time::Quiet => ahead == 0 && unfinished.values().all(|time| *time == Time::Quiet),
    }
}

#[test]
fn cases_share_the_cores_and_quiet_ones_run_alone() {
    use Time::{Quiet, Real, Virtual};
    let running = |queue: &[Time]| {
        let unfinished = queue.iter().copied().enumerate().collect();
        Vec::from_iter((0..queue.len()).filter(|place| may_run(&unfinished, *place, 2)))
    };
    assert_eq!(running(&[Quiet, Virtual, Virtual, Virtual, Real, Real]), [1, 2, 4]);
    assert_eq!(running(&[Quiet, Real]), [1]);
    assert_eq!(running(&[Quiet, Quiet]), [0]);
}
