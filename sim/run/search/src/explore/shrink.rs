//! Reduces a failing run to the smallest one that violates the same expectation.
//!
//! Each step tries smaller variants of the scenario and continues from the first one that still fails. The steps are
//! always tried in the same order, so a run shrinks to the same result on any number of threads.

use super::smaller::{
    earlier, edited, ending_earlier, length, numbers_of_nodes, with_fewer_clients, with_fewer_nodes,
    with_field, with_lower_rate,
};
use super::{Promise, ScenarioLab, holds, lab::Ran};
use firedrill_checkers::measure::{FailoverRequirement, Measurement};
use firedrill_checkers::record::{FaultRecord, Records};
use firedrill_engine::run::Detail;
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{At, Scenario, Seeds, Span, load_text};
use serde_json::{Value, json};
use std::time::Duration;

/// Lengths are searched to within this part of themselves, and not below [`LENGTH_STEP`].
const LENGTH_PART: u32 = 20;
const LENGTH_STEP: Duration = Duration::from_millis(100);
/// Lengths that are tried in one round.
const LENGTHS: u32 = 2;

/// A scenario on its way to the smallest one.
#[derive(Clone)]
pub struct Smallest {
    pub scenario: Scenario,
    /// Which fault of the original each of its faults is.
    pub faults: Vec<usize>,
}

/// Why there is nothing to shrink.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum NothingToShrink {
    #[error("this run breaks no expectation")]
    Passes,
    #[error("`{0}` is also broken without any fault, so no fault is to blame")]
    WithoutFaults(String),
    #[error("interrupted")]
    Interrupted,
}

/// The gravest promise that a run breaks because of its faults.
///
/// # Errors
/// There is none.
pub fn promise_of(
    lab: &ScenarioLab<'_>,
    scenario: &Scenario,
    seed: u64,
    run: &Ran,
) -> Result<Promise, NothingToShrink> {
    let broken = Promise::broken(scenario, &run.measurement);
    let first = broken.first().ok_or(NothingToShrink::Passes)?.text().to_owned();
    if scenario.faults.is_empty() {
        return Ok(broken[0].clone());
    }
    let calm = without_faults(lab, scenario, seed).ok_or(NothingToShrink::Interrupted)?;
    let by_faults = broken.into_iter().find(|promise| !promise.is_broken_by(&calm));
    by_faults.ok_or(NothingToShrink::WithoutFaults(first))
}

fn without_faults(lab: &ScenarioLab<'_>, scenario: &Scenario, seed: u64) -> Option<Measurement> {
    let calm = Scenario { faults: Vec::new(), ..scenario.clone() };
    Some(lab.run(&calm, seed, &Detail::default())?.measurement)
}

/// In what way a run failed, so that a smaller system does not fail in another one.
#[derive(Clone, Copy, PartialEq)]
struct Symptom {
    stuck: bool,
    recovered: bool,
    fails_over: bool,
    /// The step of a failover that was not taken, and whether some voters were up.
    hindrance: Option<(FailoverRequirement, bool)>,
}

impl Symptom {
    fn of(run: &Measurement) -> Symptom {
        Symptom {
            stuck: run.stuck,
            recovered: run.rto.judged().is_none_or(|span| !span.censored),
            fails_over: run.failover.count > 0,
            hindrance: run.failover.hindrance.map(|missing| (missing.at, missing.down < missing.of)),
        }
    }
}

/// What a smaller form must have in common with the run before it, beside the broken promise.
#[derive(Clone, Copy, PartialEq)]
enum Same {
    Promise,
    /// It fails in the same way.
    Symptom,
    /// And keeps its promise without faults: the system is another one.
    Cause,
}

struct Shrinker<'a> {
    lab: &'a ScenarioLab<'a>,
    seed: u64,
    promise: &'a Promise,
    best: Smallest,
    symptom: Symptom,
}

/// The smallest scenario that still breaks the promise with this seed, as far as the search gets before an interrupt.
pub fn shrink(
    lab: &ScenarioLab<'_>,
    scenario: &Scenario,
    seed: u64,
    run: &Ran,
    promise: &Promise,
) -> Smallest {
    let original = Smallest { scenario: bare(scenario), faults: (0..scenario.faults.len()).collect() };
    let mut search = Shrinker { lab, seed, promise, best: original, symptom: Symptom::of(&run.measurement) };
    search.pin(&run.records);
    search.remove_faults();
    // What makes runs cheaper comes first.
    search.step(Same::Symptom, |best| with_lower_rate(best).into_iter().collect());
    search.leave_idle_time_out();
    for field in numbers_of_nodes(&search.best.scenario) {
        search.step(Same::Cause, |best| with_fewer_nodes(best, field));
    }
    search.step(Same::Cause, with_fewer_clients);
    search.shorten_faults();
    search.leave_idle_time_out();
    // Named holds have their own times, which the steps above would not move.
    search.reduce_holds();
    search.remove_faults();
    search.round_times();
    search.best
}

impl Shrinker<'_> {
    /// Whether a smaller form can be written as a file and still fails; then the way in which it does.
    fn fails(&self, scenario: &Scenario, same: Same) -> Option<Symptom> {
        let checked = load_text(&scenario.to_json(), "smaller").ok()?;
        let odd = |scenario: &Scenario| scenario.system.hopeless_settings().len();
        if odd(&checked.scenario) > odd(&self.best.scenario) {
            return None;
        }
        let run = self.lab.run(&self.promise.alone(scenario), self.seed, &Detail::default())?.measurement;
        let symptom = Symptom::of(&run);
        if run.never_served
            || !self.promise.is_broken_by(&run)
            || (same != Same::Promise && symptom != self.symptom)
        {
            return None;
        }
        if same == Same::Cause && !scenario.faults.is_empty() {
            let calm = without_faults(self.lab, &self.promise.alone(scenario), self.seed)?;
            return (!self.promise.is_broken_by(&calm)).then_some(symptom);
        }
        Some(symptom)
    }

    /// Go on from the first of these that still fails.
    fn try_all(&mut self, smaller: &[Smallest], same: Same) -> Option<usize> {
        // Those behind the first that fails need no run.
        let threads = self.lab.threads.max(1);
        let (at, symptom) = smaller.chunks(threads).enumerate().find_map(|(chunk, some)| {
            let fails = self.lab.each(some, |smaller| self.fails(&smaller.scenario, same));
            fails.into_iter().enumerate().find_map(|(at, symptom)| Some((chunk * threads + at, symptom?)))
        })?;
        self.best = smaller[at].clone();
        self.symptom = symptom;
        Some(at)
    }

    /// The same for forms with the same faults.
    fn step(&mut self, same: Same, smaller: impl FnOnce(&Scenario) -> Vec<Scenario>) -> bool {
        let faults = &self.best.faults;
        let smaller = smaller(&self.best.scenario).into_iter();
        let smaller: Vec<Smallest> =
            smaller.map(|scenario| Smallest { scenario, faults: faults.clone() }).collect();
        self.try_all(&smaller, same).is_some()
    }

    /// Write down what the seed drew: else each fault that goes would change what the others draw.
    fn pin(&mut self, records: &Records) {
        let injections = strikes(&self.best.scenario, records);
        self.step(Same::Promise, |best| {
            [true, false]
                .map(|targets| pinned(best, &injections, records, targets))
                .into_iter()
                .flatten()
                .collect()
        });
    }

    fn remove_faults(&mut self) {
        let mut many = self.best.faults.len() / 2;
        while many > 0 && !self.best.faults.is_empty() {
            let starts = (0..self.best.faults.len()).step_by(many).rev();
            let without = starts.map(|from| {
                let mut smaller = self.best.clone();
                let until = (from + many).min(smaller.faults.len());
                smaller.faults.drain(from..until);
                smaller.scenario.faults.drain(from..until);
                smaller
            });
            let without: Vec<Smallest> = without.filter(|smaller| !smaller.faults.is_empty()).collect();
            if self.try_all(&without, Same::Promise).is_none() {
                many /= 2;
            }
            many = many.min(self.best.faults.len() / 2);
        }
    }

    fn reduce_holds(&mut self) {
        for index in 0..self.best.faults.len() {
            let Fault::DelayThreads(fault) = self.best.scenario.faults[index].clone() else { continue };
            let alone = self.promise.alone(&self.best.scenario);
            let Some(run) = self.lab.run(&alone, self.seed, &Detail::default()) else { return };
            // Each attempt that fails becomes the best scenario, so an interrupt loses nothing.
            let _ = holds::reduce(&fault, &run.records, &mut |smaller| {
                let fails = self.step(Same::Promise, |best| {
                    let mut scenario = best.clone();
                    scenario.faults[index] = Fault::DelayThreads(smaller.clone());
                    vec![scenario]
                });
                if self.lab.is_interrupted() { Err(NothingToShrink::Interrupted) } else { Ok(fails) }
            });
            self.leave_idle_time_out();
        }
    }

    fn leave_idle_time_out(&mut self) {
        self.step(Same::Symptom, earlier);
        self.step(Same::Symptom, |best| ending_earlier(best).into_iter().collect());
    }

    fn shorten_faults(&mut self) {
        for fault in 0..self.best.faults.len() {
            self.step(Same::Symptom, |best| begin_once(best, fault).into_iter().collect());
            if let Fault::Cut(cut) = &self.best.scenario.faults[fault]
                && cut.with_clients > 1
            {
                self.step(Same::Symptom, |best| {
                    with_field(best, fault, "with_clients", json!(1)).into_iter().collect()
                });
            }
            self.shorten(fault);
        }
    }

    /// Search the shortest length between one that is too short and the present one.
    fn shorten(&mut self, fault: usize) {
        let Some((field, Span(now))) = length(&self.best.scenario, fault) else { return };
        let mut short = Duration::ZERO;
        let mut long = now;
        while long - short > LENGTH_STEP.max(long / LENGTH_PART) {
            let between: Vec<Duration> =
                (1..=LENGTHS).map(|part| rounded(short + (long - short) * part / (LENGTHS + 1))).collect();
            let shorter = |length: &Duration| {
                let scenario =
                    with_field(&self.best.scenario, fault, field, json!(Span(*length).to_string()))?;
                Some(Smallest { scenario, faults: self.best.faults.clone() })
            };
            let Some(shorter) = between.iter().map(shorter).collect::<Option<Vec<_>>>() else { return };
            match self.try_all(&shorter, Same::Symptom) {
                Some(at) => {
                    long = between[at];
                    short = if at == 0 { short } else { between[at - 1] };
                }
                None => short = between[between.len() - 1],
            }
            if self.lab.is_interrupted() {
                return;
            }
        }
    }

    /// Times that people can read, where the failure does not depend on the microsecond.
    fn round_times(&mut self) {
        for fault in 0..self.best.faults.len() {
            self.step(Same::Symptom, |best| {
                let At::Time(Span(at)) = best.faults[fault].at() else { return Vec::new() };
                let rounds = [1_000_000, 100_000, 10_000, 1_000].map(|unit| {
                    let micros = (at.as_micros() as u64 + unit / 2) / unit * unit;
                    let text = Span(Duration::from_micros(micros)).to_string();
                    with_field(best, fault, "at", json!(text))
                });
                rounds.into_iter().flatten().collect()
            });
        }
    }
}

/// To tens of milliseconds.
fn rounded(length: Duration) -> Duration {
    Duration::from_millis((length.as_millis() as u64 / 10).max(1) * 10)
}

fn begin_once(scenario: &Scenario, fault: usize) -> Option<Scenario> {
    if scenario.faults[fault].repeats().0 <= 1 {
        return None;
    }
    with_field(&with_field(scenario, fault, "every", Value::Null)?, fault, "times", json!(1))
}

/// The scenario without what only concerns known bugs and many runs.
fn bare(scenario: &Scenario) -> Scenario {
    Scenario {
        schema: None,
        affects: Vec::new(),
        note: None,
        source: None,
        targets: None,
        tags: Vec::new(),
        min_runs: None,
        inert_max: None,
        caught_by: Vec::new(),
        remedy: None,
        ..scenario.clone()
    }
}

/// What a run recorded of each fault of its scenario, in the order in which it was injected.
pub fn strikes<'a>(scenario: &Scenario, records: &'a Records) -> Vec<Vec<&'a FaultRecord>> {
    let mut injections = vec![Vec::new(); scenario.faults.len()];
    for record in &records.journal.faults {
        let at = Duration::from_micros(record.began.at.0);
        // The nearest in time of its kind that has injections left.
        let distance = |fault: &Fault, injections: usize| match fault.at() {
            At::Event { .. } | At::Trigger(_) => Duration::from_secs(1),
            At::Time(from) | At::Range(from, _) => {
                let (_, every) = fault.repeats();
                let due = from.0 + every.map_or(Duration::ZERO, |every| every.0 * injections as u32);
                let late = at.saturating_sub(due);
                let room = if let At::Range(from, to) = fault.at() { to.0 - from.0 } else { Duration::ZERO };
                if at < due { Duration::MAX } else { late.saturating_sub(room) * 2 }
            }
        };
        let fits = |(number, fault): &(usize, &Fault)| {
            fault.kind() == record.kind && (injections[*number].len() as u32) < fault.repeats().0.max(1)
        };
        let faults = scenario.faults.iter().enumerate().filter(fits);
        let nearest = faults.min_by_key(|(number, fault)| distance(fault, injections[*number].len()));
        if let Some((number, _)) = nearest {
            injections[number].push(record);
        }
    }
    injections
}

/// Words for targets that the seed draws from.
const DRAWN: [&str; 4] = ["replica", "arbiter", "anybody", "same"];

/// The scenario with the times, lengths and, if wanted, targets that the seed drew.
fn pinned(
    scenario: &Scenario,
    injections: &[Vec<&FaultRecord>],
    records: &Records,
    targets: bool,
) -> Option<Scenario> {
    let mut pinned = scenario.clone();
    for (fault, injections) in injections.iter().enumerate() {
        let Some(first) = injections.first() else { continue };
        let began = first.began.at.0;
        if let At::Range(..) = scenario.faults[fault].at() {
            let at = Span(Duration::from_micros(began)).to_string();
            pinned = with_field(&pinned, fault, "at", json!(at))?;
        }
        let value = scenario.to_value()["faults"][fault][scenario.faults[fault].kind()].clone();
        for field in ["for", "restart_after"] {
            if let (Some(text), Some(healed)) = (value[field].as_str(), first.healed)
                && text.contains("..")
            {
                let length = Span(Duration::from_micros(healed.at.0 - began)).to_string();
                pinned = with_field(&pinned, fault, field, json!(length))?;
            }
        }
        let target = value["target"].as_str().unwrap_or_default();
        let is_drawn = |part: &str| DRAWN.contains(&part.split(':').next().unwrap_or(part));
        if targets && injections.len() == 1 && target.split('+').any(is_drawn) {
            let names =
                first.targets.iter().map(|node| records.topology.nodes[usize::from(node.0)].name.as_str());
            pinned = with_field(&pinned, fault, "target", json!(names.collect::<Vec<_>>().join("+")))?;
        }
    }
    Some(pinned)
}

/// The scenario file of a smallest failure: running it fails in the same way.
pub fn file_of(smallest: &Smallest, original: &str, seed: u64, promise: &Promise) -> Scenario {
    let name = format!("{original}-{seed}-min");
    let file = edited(&smallest.scenario, |scenario| {
        scenario["name"] = json!(name);
        scenario["story"] = json!(format!("The smallest failure found of {original}, seed {seed}."));
        scenario["expect"] = json!([promise.text()]);
    });
    let seeds = Seeds::of(&[seed]);
    Scenario { seeds, ..file.unwrap_or_else(|| smallest.scenario.clone()) }
}
