//! Finds the worst case with an evolutionary search over faults, times, load and seeds.
//!
//! Each generation keeps the worst runs so far, changes a few of their values, and runs the results. Generations have a
//! fixed size, so a hunt with a given number of runs finds the same result on any number of threads.

use super::fits::room;
use super::mutate::{MutationScope, mutated, retimed, usual_faults};
use super::smaller::{length, with_field};
use super::{Promise, ScenarioLab};
use firedrill_checkers::expect::{ExitClass, Expectation};
use firedrill_checkers::measure::Measurement;
use firedrill_contract::terms::CompactSort;
use firedrill_contract::{Random, stream};
use firedrill_engine::run::{Continuation, Detail, beginning};
use firedrill_engine::scenario::{Scenario, Span};
pub use firedrill_reports::compare::NEVER_MS;
use firedrill_simulator::activity;
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use std::time::Duration;

/// Runs of a generation.
const GENERATION: usize = 12;
/// The worst runs, from which the next generation comes.
const PARENTS: usize = 6;
/// Parents with faults of the same kinds: others may lead further.
const PARENTS_ALIKE: usize = 3;
/// The share of the runs that goes to the search; the others show what is dangerous around the worst run.
const SEARCH_PERCENT: u64 = 60;
/// Runs at each length of a fault around the worst one.
const RUNS_AROUND: u64 = 5;
/// Lengths around the worst one, in percent of it.
const AROUND: [u64; 10] = [10, 25, 50, 70, 85, 100, 120, 150, 220, 400];
/// Looks at the edge of a dangerous range, each at half the distance.
const EDGE_STEPS: usize = 3;
/// A length is dangerous if half of its runs are at least this bad, in percent of the worst one's.
const DANGEROUS_PERCENT: f64 = 75.0;

/// What counts as bad.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
#[value(rename_all = "snake_case")]
pub enum Worst {
    /// Recovery time.
    Rto,
    /// Acknowledged writes that are lost.
    Rpo,
    /// Time with two writable primaries.
    SplitBrain,
    /// Real programs that end by themselves.
    Crashes,
    /// Copies that still differ when the run ends.
    Divergence,
}

impl Worst {
    /// How bad a run is: milliseconds or a count, and [`NEVER_MS`] if clients never recovered, which is worse than any long
    /// outage that ends. `None`: it does not count.
    pub fn of(self, run: &Measurement) -> Option<f64> {
        let seen = self.seen(run)?;
        let outage = run.rto.judged().or(run.clients.no_answer);
        let never_recovered = self == Worst::Rto && outage.is_some_and(|span| span.censored);
        Some(if never_recovered { NEVER_MS } else { seen })
    }

    /// How much of it was seen until the run ended.
    fn seen(self, run: &Measurement) -> Option<f64> {
        match self {
            _ if run.never_served => None,
            Worst::Rto if run.inert() => None,
            Worst::Rto => run.rto.judged().or(run.clients.no_answer).map(|span| span.ms),
            Worst::Rpo => run.rpo.writes.map(|writes| writes as f64),
            Worst::SplitBrain => Some(run.split_brain.ms),
            Worst::Crashes => run.programs.as_ref().map(|programs| programs.crashes.len() as f64),
            Worst::Divergence => run.converged.map(|is_converged| f64::from(!is_converged)),
        }
    }

    /// The metric of expectations.
    pub fn metric(self) -> &'static str {
        match self {
            Worst::Rto => "rto",
            Worst::Rpo => "rpo.writes",
            Worst::SplitBrain => "split_brain.ms",
            Worst::Crashes => "crashes",
            Worst::Divergence => "converged",
        }
    }
}

/// A run, and how bad it was.
#[derive(Clone)]
pub struct Found {
    /// Which of the scenarios it began from.
    pub from: usize,
    pub scenario: Scenario,
    pub seed: u64,
    pub value: f64,
}

/// Runs with one length of a fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Tried {
    pub length: Span,
    pub low: f64,
    pub median: f64,
    pub high: f64,
}

/// The lengths of a fault that are dangerous.
pub struct Band {
    /// Which of the worst run's faults.
    pub fault: usize,
    /// The field, as `cut.for`.
    pub field: String,
    pub from: Span,
    pub to: Span,
    /// The median of the worst length in it.
    pub value: f64,
    /// Everything that was tried, by length.
    pub tried: Vec<Tried>,
}

/// Makes a scenario that differs a little from another one.
type Change = dyn Fn(&Scenario, &mut ChaCha8Rng) -> Scenario;

/// What a hunt may do.
pub struct Hunt<'a> {
    pub worst: Worst,
    pub any_fault: bool,
    /// Scenarios with the seeds that they may run with.
    pub scenarios: &'a [(Scenario, Vec<u64>)],
    /// No more runs than this.
    pub runs_max: u64,
    /// How much of its time is over, from 0 to 1.
    pub time_over: &'a (dyn Fn() -> f64 + Sync),
}

impl Hunt<'_> {
    /// The worst runs that were found, with different kinds of faults; the worst of all comes first.
    pub fn search(&self, lab: &ScenarioLab<'_>) -> Vec<Found> {
        let freedom = MutationScope { any_fault: self.any_fault };
        self.search_by(lab, &move |scenario, random| mutated(scenario, freedom, random))
    }

    /// Works as `search`, among runs that differ only in their seeds, and in when faults begin and how long they last.
    pub fn search_timing(&self, lab: &ScenarioLab<'_>) -> Vec<Found> {
        self.search_by(lab, &retimed)
    }

    fn search_by(&self, lab: &ScenarioLab<'_>, change: &Change) -> Vec<Found> {
        let mut random = stream(1, 33, 0, 0);
        let mut worst: Vec<Found> = Vec::new();
        let mut first = self.first().into_iter();
        let budget = (self.runs_max.saturating_mul(SEARCH_PERCENT) / 100).max(1);
        let over = || (self.time_over)() * 100.0 >= SEARCH_PERCENT as f64;
        while lab.runs() < budget && !over() && !lab.is_interrupted() {
            let size = GENERATION.min((budget - lab.runs()) as usize);
            let next =
                (0..size).map(|_| first.next().unwrap_or_else(|| self.child(&worst, change, &mut random)));
            let next: Vec<Found> = next.collect();
            worst.extend(lab.each(&next, |child| self.made(lab, child)).into_iter().flatten());
            worst = parents(worst);
            lab.recorded.keep_only(&mut worst.iter().map(|found| (&found.scenario, found.seed)));
        }
        if let Some(first) = worst.first_mut() {
            *first = self.with_the_load_of_the_scenario(lab, first);
        }
        worst
    }

    /// Changes of the load that make nothing worse only distract.
    fn with_the_load_of_the_scenario(&self, lab: &ScenarioLab<'_>, worst: &Found) -> Found {
        let workload = self.scenarios[worst.from].0.workload.clone();
        if worst.scenario.workload == workload {
            return worst.clone();
        }
        let usual = Found { scenario: Scenario { workload, ..worst.scenario.clone() }, ..worst.clone() };
        self.made(lab, &usual)
            .filter(|usual| usual.value >= worst.value * 0.9)
            .unwrap_or_else(|| worst.clone())
    }

    /// The scenarios as they are, and with the usual faults if any may be tried.
    fn first(&self) -> Vec<Found> {
        let mut first: Vec<Found> = Vec::new();
        for (from, (scenario, seeds)) in self.scenarios.iter().enumerate() {
            let scenario = lean(scenario);
            let usual = if self.any_fault { usual_faults(&scenario) } else { Vec::new() };
            let as_it_is = (!scenario.faults.is_empty()).then_some(scenario);
            let found = |scenario| Found { from, scenario, seed: seeds[0], value: 0.0 };
            first.extend(as_it_is.into_iter().chain(usual).map(found));
        }
        first
    }

    /// One of the worst runs with some changes, or now and then a scenario with some.
    fn child(&self, worst: &[Found], change: &Change, random: &mut ChaCha8Rng) -> Found {
        let fresh = worst.is_empty() || random.chance(1, 8);
        let mut child = if fresh {
            let from = random.between(0, self.scenarios.len() as u64 - 1) as usize;
            Found { from, scenario: lean(&self.scenarios[from].0), seed: 0, value: 0.0 }
        } else {
            // The worst ones more often.
            let bound = random.between(0, worst.len() as u64 - 1);
            worst[random.between(0, bound) as usize].clone()
        };
        for _ in 0..random.between(1, 2) {
            child.scenario = change(&child.scenario, random);
        }
        if fresh || random.chance(1, 2) {
            let seeds = &self.scenarios[child.from].1;
            child.seed = seeds[random.between(0, seeds.len() as u64 - 1) as usize];
        }
        child
    }

    /// Make a run and see how bad it is. If it ends before clients recover, it goes on for as long again: a fault that comes late
    /// is no endless outage.
    pub fn made(&self, lab: &ScenarioLab<'_>, run: &Found) -> Option<Found> {
        self.judged(lab, run, &lab.run(&run.scenario, run.seed, &Detail::default())?.measurement)
    }

    fn judged(&self, lab: &ScenarioLab<'_>, run: &Found, measured: &Measurement) -> Option<Found> {
        let value = self.worst.of(measured)?;
        let ended = Found { value, ..run.clone() };
        let duration = Span(self.scenarios[run.from].0.duration.0 * 2);
        if value < NEVER_MS || run.scenario.duration >= duration {
            return Some(ended);
        }
        let scenario = Scenario { heal_at: Some(run.scenario.heal_at()), duration, ..run.scenario.clone() };
        let longer = || lab.run_uncounted(&scenario, run.seed, &Detail::default()).measurement;
        let recovered = self.worst.of(&activity::unless_stopped(longer)?).filter(|value| *value < NEVER_MS);
        Some(recovered.map_or(ended, |value| Found { scenario, value, ..run.clone() }))
    }

    /// Works as `made` for several runs of one seed, which share the time before their first difference.
    fn made_together(&self, lab: &ScenarioLab<'_>, runs: &[Found]) -> Vec<Option<Found>> {
        let same = beginning(&runs[0].scenario);
        if !runs.iter().all(|run| beginning(&run.scenario) == same) {
            return runs.iter().map(|run| self.made(lab, run)).collect();
        }
        let ways: Vec<Continuation<'_>> =
            runs.iter().map(|run| Continuation { scenario: &run.scenario, branch: None }).collect();
        let measured = lab.together(&ways, runs[0].seed, |run| run.measurement);
        let mut made: Vec<Option<Found>> =
            runs.iter().zip(&measured).map(|(run, measured)| self.judged(lab, run, measured)).collect();
        made.resize(runs.len(), None);
        made
    }

    /// The lengths around the worst run's that are as dangerous, for each of its faults that has a length. If one of the runs
    /// with them is even worse, it takes the place of the worst one.
    pub fn bands(&self, lab: &ScenarioLab<'_>, worst: &mut Found) -> Vec<Band> {
        self.bands_with_scenarios(lab, worst).into_iter().map(|(band, _)| band).collect()
    }

    /// Works as `bands`, and returns each band with the scenario in which its lengths were tried.
    pub fn bands_with_scenarios(&self, lab: &ScenarioLab<'_>, worst: &mut Found) -> Vec<(Band, Scenario)> {
        let faults = 0..worst.scenario.faults.len();
        let band = |fault| {
            let base = worst.clone();
            Some((self.band(lab, &base, fault, worst)?, base.scenario))
        };
        let mut bands: Vec<(Band, Scenario)> = faults.filter_map(band).collect();
        // A length of a later fault may be so much worse that these are harmless beside it.
        bands.retain(|(band, _)| band.value >= dangerous_from(worst));
        bands
    }

    fn band(&self, lab: &ScenarioLab<'_>, worst: &Found, fault: usize, worse: &mut Found) -> Option<Band> {
        let (field, Span(now)) = length(&worst.scenario, fault)?;
        let longest = room(&worst.scenario, &worst.scenario.faults[fault]);
        let around = |length: Duration| {
            let at = |percent: &u64| readable((length * *percent as u32 / 100).min(longest)).0;
            let mut lengths: Vec<Duration> = AROUND.iter().map(at).collect();
            lengths.dedup();
            lengths
        };
        let mut tried = self.lengths(lab, worst, (fault, field), &around(now), worse);
        let mut near = now;
        if worst.value < dangerous_from(worse) {
            // Another length is so much worse that the present one is harmless beside it: longer ones count too.
            let peak = tried.iter().max_by(|a, b| a.median.total_cmp(&b.median))?;
            near = peak.length.0;
            let last = tried.last()?.length.0;
            let longer: Vec<Duration> = around(near).into_iter().filter(|length| *length > last).collect();
            tried.extend(self.lengths(lab, worst, (fault, field), &longer, worse));
        }
        // Bisect both edges of the dangerous range.
        for _ in 0..EDGE_STEPS {
            let Some(range) = dangerous(&tried, near, dangerous_from(worse)) else { break };
            let found = self.lengths(lab, worst, (fault, field), &just_outside(&tried, range), worse);
            if found.is_empty() {
                break;
            }
            tried.extend(found);
            tried.compact_sort_by_key(|tried| tried.length);
        }
        let (first, last) = dangerous(&tried, near, dangerous_from(worse))?;
        let value = tried[first..=last].iter().map(|tried| tried.median).fold(0.0, f64::max);
        Some(Band {
            fault,
            field: format!("{}.{field}", worst.scenario.faults[fault].kind()),
            from: tried[first].length,
            to: tried[last].length,
            value,
            tried,
        })
    }

    /// Returns as many seeds as the remaining runs allow for each length, beginning with that of the worst run.
    fn seeds_for_lengths(&self, lab: &ScenarioLab<'_>, worst: &Found, lengths: u64) -> Vec<u64> {
        let left = self.runs_max.saturating_sub(lab.runs());
        // The edges need some runs too.
        let mut each = left / (lengths + 2 * EDGE_STEPS as u64);
        if left >= lengths {
            each = each.max(1);
        }
        let others = self.scenarios[worst.from].1.iter().copied().filter(|seed| *seed != worst.seed);
        std::iter::once(worst.seed).chain(others).take(each.min(RUNS_AROUND) as usize).collect()
    }

    /// Makes runs with other lengths of a fault, and skips the lengths that are not valid. A run that is worse than `worse` replaces it.
    fn lengths(
        &self,
        lab: &ScenarioLab<'_>,
        worst: &Found,
        (fault, field): (usize, &str),
        lengths: &[Duration],
        worse: &mut Found,
    ) -> Vec<Tried> {
        let with = |length: &Duration| {
            let length = readable(*length);
            Some((length, with_field(&worst.scenario, fault, field, json!(length.to_string()))?))
        };
        let scenarios: Vec<(Span, Scenario)> = lengths.iter().filter_map(with).collect();
        let seeds = self.seeds_for_lengths(lab, worst, scenarios.len() as u64);
        if scenarios.is_empty() || seeds.is_empty() || (self.time_over)() >= 1.0 || lab.is_interrupted() {
            return Vec::new();
        }
        // Runs of a seed differ from the fault on: each thread makes the time before it once.
        let share = scenarios.len().div_ceil(lab.threads.max(1));
        let with_seeds = |part| seeds.iter().map(move |seed| (part, *seed));
        let all: Vec<(&[(Span, Scenario)], u64)> = scenarios.chunks(share).flat_map(with_seeds).collect();
        let made = lab.each(&all, |(part, seed)| {
            // With the worst run's seed each length has one run, however late it is.
            if *seed != worst.seed && (self.time_over)() >= 1.0 {
                return vec![None; part.len()];
            }
            let found = |(_, scenario): &(Span, Scenario)| Found {
                scenario: scenario.clone(),
                seed: *seed,
                ..worst.clone()
            };
            self.made_together(lab, &part.iter().map(found).collect::<Vec<_>>())
        });
        let tried = scenarios.iter().enumerate().filter_map(|(at, (length, _))| {
            let of_all_seeds = &made[at / share * seeds.len()..][..seeds.len()];
            let mut made: Vec<&Found> =
                of_all_seeds.iter().filter_map(|made| made[at % share].as_ref()).collect();
            made.compact_sort_by(|a, b| a.value.total_cmp(&b.value));
            let mildest = *made.first()?;
            let last = *made.last()?;
            if last.value > worse.value {
                *worse = last.clone();
            }
            let median = made[made.len() / 2].value;
            Some(Tried { length: *length, low: mildest.value, median, high: last.value })
        });
        tried.collect()
    }
}

/// Returns the lengths halfway between each end of a range and its harmless neighbour.
fn just_outside(tried: &[Tried], (first, last): (usize, usize)) -> Vec<Duration> {
    let below = first.checked_sub(1).map(|at| (tried[at].length.0 + tried[first].length.0) / 2);
    let above = tried.get(last + 1).map(|next| (tried[last].length.0 + next.length.0) / 2);
    [below, above].into_iter().flatten().collect()
}

/// Rounds down to a length that people can read: to a tenth of a second from five seconds on, below that to 10 ms.
fn readable(length: Duration) -> Span {
    let millis = length.as_millis() as u64;
    let unit = match millis {
        0..500 => 1,
        500..5_000 => 10,
        _ => 100,
    };
    Span::millis((millis / unit * unit).max(1))
}

/// The worst ones first, without too many that are alike.
fn parents(mut found: Vec<Found>) -> Vec<Found> {
    found.compact_sort_by(|a, b| b.value.total_cmp(&a.value));
    let mut kept: Vec<Found> = Vec::new();
    for next in found {
        let alike = kept.iter().filter(|kept| kinds(kept) == kinds(&next)).count();
        if kept.len() < PARENTS && alike < PARENTS_ALIKE {
            kept.push(next);
        }
    }
    kept
}

/// The scenario and the kinds of its faults.
fn kinds(found: &Found) -> (usize, String) {
    let mut kinds: Vec<&str> = found.scenario.faults.iter().map(|fault| fault.kind()).collect();
    kinds.compact_sort();
    (found.from, kinds.join("+"))
}

/// The others that are worth a line beside the worst one, which comes first: one for each combination of faults.
pub fn unlike(worst: &[Found]) -> Vec<&Found> {
    let is_first =
        |(at, found): &(usize, &Found)| worst[..*at].iter().all(|other| kinds(other) != kinds(found));
    let others = worst.iter().enumerate().filter(is_first).skip(1);
    others.map(|(_, found)| found).filter(|found| found.value > 0.0).collect()
}

/// The least value that is dangerous beside that of the worst run.
fn dangerous_from(worst: &Found) -> f64 {
    worst.value * DANGEROUS_PERCENT / 100.0
}

/// The first and the last of the dangerous lengths around the present one, without a harmless one in between.
fn dangerous(tried: &[Tried], now: Duration, limit: f64) -> Option<(usize, usize)> {
    let near = |tried: &&(usize, &Tried)| tried.1.length.0.abs_diff(now);
    let bad: Vec<(usize, &Tried)> =
        tried.iter().enumerate().filter(|(_, tried)| tried.median >= limit && tried.median > 0.0).collect();
    let (at, _) = *bad.iter().min_by_key(near)?;
    let is_bad = |at: &usize| tried[*at].median >= limit;
    let first = (0..=at).rev().take_while(is_bad).last()?;
    let last = (at..tried.len()).take_while(is_bad).last()?;
    Some((first, last))
}

/// Turns off the checks that cost time, because a hunt measures only one figure.
fn lean(scenario: &Scenario) -> Scenario {
    Scenario { linearizability_budget: 0, caught_by: Vec::new(), remedy: None, ..scenario.clone() }
}

/// The scenario of a worst run as it is kept, so that `shrink` and `why` follow what was hunted: without targets for other figures, and
/// with one for this figure that the run breaks. Broken safety stays, and comes first.
pub fn kept(found: &Found, original: &Scenario, run: &Measurement, worst: Worst) -> Scenario {
    let mut scenario = Scenario {
        linearizability_budget: original.linearizability_budget,
        caught_by: original.caught_by.clone(),
        ..found.scenario.clone()
    };
    let Some(seen) = worst.seen(run).filter(|seen| *seen > 0.0) else { return scenario };
    let metric = worst.metric();
    let allows =
        |expectation: &Expectation| original.about_shortened_faults().any(|about| about == expectation);
    scenario.expect.retain(|expectation| {
        expectation.metric() == metric || expectation.class() != ExitClass::Target || allows(expectation)
    });
    if !Promise::broken(&scenario, run).iter().any(|promise| promise.metric() == metric) {
        let bound = (seen * 0.75) as u64;
        let text = match worst {
            Worst::Rpo => format!("{metric} <= {bound}"),
            Worst::Rto | Worst::SplitBrain => format!("{metric} <= {bound}ms"),
            Worst::Crashes => format!("{metric} == 0"),
            Worst::Divergence => metric.to_owned(),
        };
        scenario.expect.push(text.parse().expect("each hunted metric takes such a bound"));
    }
    scenario
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_that_never_ends_is_worse_than_a_long_one() {
        use firedrill_checkers::measure;
        let run = |ms, censored| {
            let mut run = Measurement::default();
            run.rto.first = Some(measure::Span { ms, censored });
            run
        };
        let ends = run(50_000.0, false);
        let never = run(20_000.0, true);
        assert!(Worst::Rto.of(&never) > Worst::Rto.of(&ends));
        let path = std::path::Path::new(firedrill_gallery::BUILT_IN).join("sentinel/primary-crash.json");
        let scenario = firedrill_engine::scenario::load(&path).expect("it is in the gallery").scenario;
        let scenario = Scenario { expect: Vec::new(), ..scenario };
        let found = Found { from: 0, scenario: scenario.clone(), seed: 1, value: NEVER_MS };
        let kept = kept(&found, &scenario, &never, Worst::Rto);
        assert_eq!(
            serde_json::json!(kept.expect).as_array().unwrap()[..],
            ["rto <= 15000ms"],
            "the bound comes from the time that was measured"
        );
        let mut lost = ends;
        lost.rpo.writes = Some(400);
        let scenario = Scenario {
            expect: vec!["rto.max <= 1s".parse().unwrap(), "linearizable".parse().unwrap()],
            ..scenario
        };
        let found = Found { scenario: scenario.clone(), ..found };
        assert_eq!(
            serde_json::json!(super::kept(&found, &scenario, &lost, Worst::Rpo).expect).as_array().unwrap()[..],
            ["linearizable", "rpo.writes <= 300"]
        );
    }

    #[test]
    fn only_runs_with_other_kinds_of_faults_are_listed_beside_the_worst() {
        let path = std::path::Path::new(firedrill_gallery::BUILT_IN).join("sentinel/primary-crash.json");
        let crash = firedrill_engine::scenario::load(&path).expect("it is in the gallery").scenario;
        let calm = Scenario { faults: Vec::new(), ..crash.clone() };
        let found =
            |scenario: &Scenario, value| Found { from: 0, scenario: scenario.clone(), seed: 1, value };
        let worst = [found(&crash, 9.0), found(&crash, 8.0), found(&calm, 7.0), found(&calm, 6.0)];
        assert_eq!(unlike(&worst).iter().map(|found| found.value).collect::<Vec<_>>(), [7.0]);
    }

    #[test]
    fn a_dangerous_range_ends_at_the_next_harmless_length() {
        let tried = |(seconds, median): (u64, f64)| Tried {
            length: Span::secs(seconds),
            low: median,
            median,
            high: median,
        };
        let tried: Vec<Tried> =
            [(1, 2.0), (3, 3.0), (4, 17.0), (6, 16.0), (8, 7.0), (30, 16.0)].map(tried).to_vec();
        let range = |now| dangerous(&tried, Duration::from_secs(now), 12.0);
        assert_eq!(range(5), Some((2, 3)));
        assert_eq!(range(30), Some((5, 5)));
        assert_eq!(dangerous(&tried, Duration::from_secs(5), 20.0), None);
    }
}
