//! Decides which arrivals at a point are held, and gives each hold a name by which a scenario can repeat it.
//!
//! A name is a time and not a count of arrivals, so a hold keeps its meaning when a scenario leaves out earlier ones.

use firedrill_checkers::record::SimTime;
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::world::{PlannedHold, ThreadDelays};
use std::collections::{BTreeMap, VecDeque};

pub(super) const MILLION: u64 = 1_000_000;
/// The time in a name lies up to this many microseconds before the arrival, so that it also meets a thread that comes a little earlier.
const LEAD: u64 = 2_000;
/// A fault begins only when the running thread's time slice ends, which can be this many microseconds after its time.
const LATE_BEGINNING: u64 = 1_000;

/// The digest of the name of a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct SiteId(u64);

impl SiteId {
    pub(super) fn of(point: &str) -> SiteId {
        SiteId(xxhash_rust::xxh3::xxh3_64(point.as_bytes()))
    }
}

/// A hold without its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::linux) struct Drawn {
    pub(super) from: SimTime,
    pub(super) skip: u32,
    pub(super) is_after: bool,
    pub(super) micros: u64,
}

/// The arrivals at one site in the latest microsecond that had any. Locks take no virtual time, so there can be many.
#[derive(Clone, Copy)]
struct Arrivals {
    at: u64,
    count: u32,
    /// No earlier arrival lies at or after this time.
    from: u64,
    since_last_hold: u32,
}

/// The decisions of one fault on one node.
#[derive(Clone)]
pub(super) struct Draws {
    pub(super) settings: ThreadDelays,
    began: u64,
    arrivals: BTreeMap<SiteId, Arrivals>,
    /// The holds that the scenario names and that are still to come.
    planned: Option<BTreeMap<SiteId, VecDeque<Drawn>>>,
}

impl Draws {
    pub(super) fn new(mut settings: ThreadDelays, now: SimTime) -> Draws {
        let by_site = |holds: Vec<PlannedHold>| {
            let mut sites = BTreeMap::<_, VecDeque<_>>::new();
            for hold in holds {
                let PlannedHold { point, from, skip, is_after, micros } = hold;
                sites.entry(SiteId::of(&point)).or_default().push_back(Drawn {
                    from,
                    skip,
                    is_after,
                    micros,
                });
            }
            sites
        };
        let planned = settings.only.take().map(by_site);
        Draws { settings, began: now.0, arrivals: BTreeMap::new(), planned }
    }

    /// Leaves out the named holds before `now`, which belong to an earlier repetition of the fault.
    pub(super) fn repeated(mut settings: ThreadDelays, now: SimTime) -> Draws {
        if let Some(holds) = &mut settings.only {
            holds.retain(|hold| hold.from.0 + LATE_BEGINNING >= now.0);
        }
        Draws::new(settings, now)
    }

    /// The hasher alone mixes the last word too little.
    fn random(&self, purpose: &str, subject: impl std::hash::Hash) -> u64 {
        let digest = StableHasher::digest(&(self.settings.seed, purpose, subject));
        xxhash_rust::xxh3::xxh3_64(&digest.to_le_bytes())
    }

    /// Whether the seed selects a site, if it may select no more than `limit_ppm` of them. All nodes get the same sites.
    pub(super) fn selects_site(&self, site: SiteId, limit_ppm: u64) -> bool {
        self.random("site", site) % MILLION < limit_ppm.min(self.settings.sites_ppm.into())
    }

    fn selects_thread(&self, tid: i32) -> bool {
        self.random("thread", (self.settings.node.0, tid)) % MILLION < self.settings.threads_ppm.into()
    }

    /// Counts the arrival of a thread at a site, and returns its hold if it gets one.
    pub(super) fn arrive(&mut self, site: SiteId, tid: i32, now: SimTime) -> Option<Drawn> {
        if !self.selects_site(site, MILLION) || !self.selects_thread(tid) {
            return None;
        }
        let Some(planned) = &mut self.planned else { return self.draw(site, now.0) };
        let holds = planned.get_mut(&site)?;
        let next = holds.front_mut().filter(|next| next.from <= now)?;
        let passed = &mut self.arrivals.entry(site).or_insert(Arrivals::none(self.began)).since_last_hold;
        if *passed < next.skip {
            *passed += 1;
            return None;
        }
        *passed = 0;
        holds.pop_front()
    }

    /// The draw depends only on the place and the time of the arrival, and on no earlier draw.
    fn draw(&mut self, site: SiteId, now: u64) -> Option<Drawn> {
        let mut arrivals = self.arrivals.get(&site).copied().unwrap_or(Arrivals::none(self.began));
        if arrivals.at != now {
            arrivals = Arrivals { from: now - LEAD.min((now - arrivals.at) / 2), ..Arrivals::none(now) };
        }
        let arrival = (self.settings.node.0, site, now, arrivals.count);
        let is_held = self.random("chance", arrival) % MILLION < self.settings.chance_ppm.into();
        let skip = arrivals.since_last_hold;
        arrivals.count += 1;
        arrivals.since_last_hold = if is_held { 0 } else { skip + 1 };
        self.arrivals.insert(site, arrivals);
        is_held.then(|| Drawn {
            from: SimTime(arrivals.from),
            skip,
            is_after: self.random("side", arrival) % 2 == 1,
            micros: log_uniform(self.settings.longest_micros, |attempt| {
                self.random("length", (arrival, attempt))
            }),
        })
    }
}

impl Arrivals {
    fn none(at: u64) -> Arrivals {
        Arrivals { at, count: 0, from: at, since_last_hold: 0 }
    }
}

/// Draws a length whose density is inverse to it. It uses only integers, because hosts round logarithms differently.
fn log_uniform(longest: u64, random: impl Fn(u32) -> u64) -> u64 {
    const SHORTEST: u64 = ThreadDelays::SHORTEST_MICROS;
    let octaves = u64::from((longest / SHORTEST).max(1).ilog2()) + 1;
    let attempt = |number: u32| {
        let low = SHORTEST << (random(3 * number) % octaves);
        let length = low.saturating_add(random(3 * number + 1) % low);
        (length <= longest && random(3 * number + 2) % length < low).then_some(length)
    };
    (0..64).find_map(attempt).unwrap_or(SHORTEST)
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::record::NodeIndex;

    fn settings() -> ThreadDelays {
        ThreadDelays {
            fault: 0,
            node: NodeIndex(0),
            seed: 1,
            points: Vec::new(),
            chance_ppm: 200_000,
            sites_ppm: 1_000_000,
            threads_ppm: 1_000_000,
            longest_micros: 10_000,
            only: None,
        }
    }

    /// The holds of arrivals that come in threes, at irregular times.
    fn holds(settings: ThreadDelays, earlier_by: u64) -> Vec<(u64, Drawn)> {
        let mut draws = Draws::new(settings, SimTime(0));
        let time = |number: u64| SimTime(1_000 + number / 3 * 100 + number / 3 % 7 * 10 - earlier_by);
        (0..9_000).filter_map(|it| Some((it, draws.arrive(SiteId::of("write"), 1, time(it))?))).collect()
    }

    fn only(holds: &[(u64, Drawn)]) -> ThreadDelays {
        let planned = |&(_, Drawn { from, skip, is_after, micros }): &(u64, Drawn)| PlannedHold {
            point: "write".to_owned(),
            from,
            skip,
            is_after,
            micros,
        };
        ThreadDelays { only: Some(holds.iter().map(planned).collect()), ..settings() }
    }

    #[test]
    fn holds_have_their_chance_and_each_decade_of_lengths_is_equally_likely() {
        let all = holds(settings(), 0);
        assert!((1_700..1_900).contains(&all.len()), "{}", all.len());
        assert!(all.iter().all(|(_, it)| (100..=10_000).contains(&it.micros)));
        let short = all.iter().filter(|(_, it)| it.micros < 1_000).count();
        assert!((45..55).contains(&(100 * short / all.len())), "{short}");
    }

    #[test]
    fn named_holds_meet_the_same_arrivals_even_if_those_come_a_little_earlier() {
        let all = holds(settings(), 0);
        assert_eq!(holds(only(&all), 0), all);
        assert_eq!(holds(only(&all), 10), all);
        let first_of_three = *all.iter().rfind(|(number, _)| number % 3 == 0).expect("there are many");
        assert_eq!(holds(only(&[first_of_three]), 0), [first_of_three]);
    }

    #[test]
    fn a_hold_that_waits_from_before_its_fault_happens_only_in_the_first_repetition() {
        let early = Drawn { from: SimTime(0), skip: 0, is_after: false, micros: 500 };
        let begins = SimTime(5_000_000);
        let arrive = |mut draws: Draws| draws.arrive(SiteId::of("write"), 1, begins);
        assert_eq!(arrive(Draws::new(only(&[(0, early)]), begins)), Some(early));
        assert_eq!(arrive(Draws::repeated(only(&[(0, early)]), begins)), None);
    }

    #[test]
    fn the_seed_selects_a_share_of_the_sites_and_of_the_threads() {
        let draws =
            Draws::new(ThreadDelays { sites_ppm: 100_000, threads_ppm: 500_000, ..settings() }, SimTime(0));
        let sites = (0..1_000).filter(|it| draws.selects_site(SiteId::of(&it.to_string()), MILLION)).count();
        let threads = (0..1_000).filter(|tid| draws.selects_thread(*tid)).count();
        assert!((70..130).contains(&sites) && (450..550).contains(&threads), "{sites} {threads}");
    }
}
