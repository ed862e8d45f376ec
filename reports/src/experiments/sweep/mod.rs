//! Reports the results of a sweep: the figures for each combination of values, the combinations that no other
//! one beats, and the recommended one.

mod growth;
mod layout;
mod page;
mod pareto;
mod picture;
mod target;

pub use growth::{AtSize, Growth};
pub use page::{page, picture_file};
pub use pareto::{Grid, Runs};
pub use target::{Closest, Target, TargetStatus};

use super::compare::{NEVER_MS, NOISE_MS, NOISE_RATIO};
use crate::analysis::headline::Mood;
use crate::result::{RunLine, ScenarioSummary, Verdict};
use crate::table::{Cell, wrap};
use crate::text::{Style, count, ms, ms_or, percent, plural, printable};
use firedrill_checkers::stats::Rate;
use serde::{Serialize, Serializer};
use serde_json::Value;

/// Names and the values that were set, in the order of the command line.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Set(pub Vec<(String, Value)>);

impl Serialize for Set {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

/// A value as people type it.
fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

impl Set {
    /// The names without their values.
    pub fn names(&self) -> String {
        self.0.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// The values without their names.
    pub fn short(&self) -> String {
        self.0.iter().map(|(_, value)| plain(value)).collect::<Vec<_>>().join(", ")
    }
}

impl std::fmt::Display for Set {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let parts: Vec<String> =
            self.0.iter().map(|(name, value)| format!("{name}={}", plain(value))).collect();
        f.write_str(&parts.join(" "))
    }
}

/// One combination of values.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Point {
    /// The values.
    pub set: Set,
    /// The scenarios have these values as they are.
    pub today: bool,
    /// Its runs, scenario by scenario, as `run` sums them up.
    pub scenarios: Vec<ScenarioSummary>,
    /// No other combination beats it.
    pub on_front: bool,
    /// The first combination that beats it; it got no further runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub beaten_by: Option<Set>,
    /// Whether it meets the target in all scenarios; `null`: too little is known, or nothing was asked.
    pub meets_target: Option<bool>,
    /// The slowest recovery of a run, in ms. `null`: not measured.
    pub slowest_ms: Option<f64>,
    /// Recovery from failures, in ms: the median, or the mean of the medians of several scenarios. `null`: not measured.
    pub recovery_ms: Option<f64>,
    /// Clients never recovered; `recovery_ms` is then the time until the run ended.
    pub never_recovers: bool,
    /// Lost writes in a run, on average.
    pub lost_writes: f64,
    /// Share of runs with an unwanted failover, 0 to 1, in the scenario that has the most.
    pub unwanted_failovers: f64,
}

/// The combination to take.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Best {
    /// Its values.
    pub set: Set,
    /// Why this one.
    pub why: String,
    /// How sure it is that failovers are wanted.
    pub sure: Confidence,
}

/// A limit of what was tried, and how to go beyond it.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Untested {
    /// What was not tried.
    pub what: String,
    /// The command that tries it.
    pub command: String,
}

/// What a scenario does.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Tested {
    /// Its name.
    pub scenario: String,
    /// Its description; empty if other faults were set than it tells of.
    pub story: String,
    /// Its faults with their lengths, as they were run.
    pub faults: String,
}

impl Tested {
    /// `Its name: what it does. (pause of primary for 1s)`
    fn line(&self) -> String {
        let first = self.story.split_inclusive(". ").next().unwrap_or_default().trim();
        let faults = if self.faults.is_empty() { String::new() } else { format!("({})", self.faults) };
        let about = [first, &faults].into_iter().filter(|text| !text.is_empty());
        match about.collect::<Vec<_>>().join(" ") {
            about if about.is_empty() => self.scenario.clone(),
            about => format!("{}: {about}", self.scenario),
        }
    }
}

/// How much the number of runs supports the recommendation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Confidence {
    /// Runs of the scenario that decides.
    pub runs: u64,
    /// Of these, runs with an unwanted failover.
    pub seen: u64,
    /// The share of unwanted failovers, 0 to 1, that so many runs still allow, with 95 % confidence.
    pub upper_bound: f64,
}

/// The combination that costs clients most, where faults or load vary and there is nothing to choose.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Worst {
    /// Its values.
    pub set: Set,
    /// What it costs.
    pub why: String,
}

/// The result of a sweep. Its JSON is a public interface: fields keep name, type and unit; more may be added.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Sweep {
    /// Every combination, in the order of the command line.
    pub points: Vec<Point>,
    /// The one to take; `null` where faults or load vary, or too little is known.
    pub best: Option<Best>,
    /// The worst one where faults or load vary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub worst: Option<Worst>,
    /// All values gave the same figures: other settings or scenarios show more.
    pub no_difference: bool,
    /// Every run had a failover that was wanted: only other scenarios show which settings are too aggressive.
    pub only_failures: bool,
    /// It was interrupted: some runs are missing.
    pub partial: bool,
    /// What the settings are to meet; `null`: faults or load vary, or nothing sets a limit.
    pub target: Option<Target>,
    /// What each scenario does.
    pub tested: Vec<Tested>,
    /// What the runs do not show of the best combination, or of the closest one, with the commands that do.
    pub untested: Vec<Untested>,
    /// Why some runs prove nothing, such as a fault without effect or one that was cut short.
    pub unproven: Vec<String>,
    /// Faults that were cut short, as the scenarios allow.
    pub shortened: Vec<String>,
    /// What the real program made of the result, if that was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirmation: Option<super::confirmation::Confirmation>,
    /// The times by the size of the data, if nothing else varies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub growth: Option<Growth>,
    #[serde(skip)]
    cells: Vec<Vec<Figures>>,
}

/// What a table and a picture show of a combination in one scenario.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Figures {
    /// Median, smallest and largest recovery time; [`NEVER_MS`] if it never came.
    recovery: Option<(f64, f64, f64)>,
    lost_max: u64,

    unwanted: f64,
    /// Runs that never recovered, and all.
    never: (u64, u64),
    /// The time without answers, the mean of several shards.
    unserved: Option<f64>,
}

/// One combination of values, with the runs that were made with it.
#[derive(Clone, Debug, Default)]
pub struct CombinationRuns {
    /// Its values.
    pub set: Set,
    /// The scenarios had them before.
    pub today: bool,
    /// For each scenario the summary with the lines behind it.
    pub scenarios: Vec<(ScenarioSummary, Vec<RunLine>)>,
}

impl Sweep {
    /// Sums up the runs. With `choice` the values are settings, of which one is to be taken; else conditions.
    pub fn of(made: Vec<CombinationRuns>, choice: bool) -> Sweep {
        Self::with_target(made, choice, false)
    }

    /// The same; with `stated`, all that the scenarios expect is the target that was stated for this sweep.
    pub fn with_target(made: Vec<CombinationRuns>, choice: bool, stated: bool) -> Sweep {
        let runs = |made: &CombinationRuns| made.scenarios.iter().map(|(_, lines)| Runs::of(lines)).collect();
        let rows = made.iter().map(runs).collect();
        let summaries = |made: &CombinationRuns| {
            TargetStatus::of(made.scenarios.iter().map(|(summary, _)| summary), stated)
        };
        let standings: Vec<TargetStatus> = made.iter().map(summaries).collect();
        let grid = if choice { Grid::new(rows) } else { Grid::of_conditions(rows) };
        // Margins count where somebody asked for them.
        let unstated = |one: &TargetStatus| TargetStatus { margin: f64::INFINITY, ..one.clone() };
        let grid = match stated {
            true => grid.with_target(standings.clone()),
            false => grid.with_target(standings.iter().map(unstated).collect()),
        };
        let beaten = if choice { grid.beaten_by() } else { vec![None; made.len()] };
        let sets: Vec<Set> = made.iter().map(|made| made.set.clone()).collect();
        let mut sweep = Sweep::default();
        for (at, CombinationRuns { set, today, scenarios }) in made.into_iter().enumerate() {
            let cell = |(column, (summary, lines)): (usize, &(ScenarioSummary, Vec<RunLine>))| {
                figures(summary, lines, &grid.row(at)[column])
            };
            sweep.cells.push(scenarios.iter().enumerate().map(cell).collect());
            let recovery = grid.recovery(at);
            let never_recovers = recovery.is_some_and(is_never);
            let slowest = sweep.cells[at].iter().filter_map(|cell| cell.recovery).map(|(.., high)| high);
            let slowest = slowest.reduce(f64::max).filter(|ms| !is_never(*ms));
            sweep.points.push(Point {
                set,
                today,
                meets_target: standings[at].met,
                slowest_ms: slowest,
                on_front: choice && beaten[at].is_none(),
                beaten_by: beaten[at].map(|by| sets[by].clone()),
                recovery_ms: if never_recovers { until_the_end(&scenarios) } else { recovery },
                never_recovers,
                lost_writes: grid.lost(at),
                unwanted_failovers: grid.unwanted_share(at),
                scenarios: scenarios.into_iter().map(|(summary, _)| summary).collect(),
            });
        }
        sweep.compare_shards();
        if choice {
            let today = sweep.points.iter().position(|point| point.today);
            sweep.target = sweep.target_of(&standings, stated);
            let missed = sweep.target.as_ref().is_some_and(|target| stated && target.met == Some(false));
            let best = if missed { None } else { grid.best(today) };
            sweep.best = best.map(|at| sweep.best_is(&grid, at, &standings[at]));
            let is_alike = |pair: &[TargetStatus]| pair[0].met == pair[1].met;
            sweep.no_difference = grid.makes_no_difference() && standings.windows(2).all(is_alike);
            sweep.only_failures = !sweep.no_difference && grid.only_failures();
        } else {
            sweep.target = if stated { sweep.target_of(&standings, stated) } else { None };
            sweep.worst = sweep.worst_of();
        }
        sweep.weigh_evidence();
        sweep
    }

    /// Collects what keeps runs from proving anything. Nothing is best or worst if its own runs, or those of all others, prove nothing.
    fn weigh_evidence(&mut self) {
        for point in &self.points {
            for s in &point.scenarios {
                let place = |what: &String| format!("{} with {}: {what}", s.name, point.set);
                self.unproven.extend(s.unproven.iter().map(place));
                self.shortened.extend(
                    [&s.shortened]
                        .into_iter()
                        .filter(|how| !how.is_empty() && s.unproven.is_empty())
                        .map(place),
                );
            }
        }
        let lacks_its_faults =
            |s: &ScenarioSummary| !s.unproven.is_empty() && (s.inert == s.runs || !s.shortened.is_empty());
        let counts = |point: &&Point| !point.scenarios.iter().any(lacks_its_faults);
        let counted: Vec<&Set> = self.points.iter().filter(counts).map(|point| &point.set).collect();
        let stands = |set: &Set| counted.contains(&set) && counted.len() >= self.points.len().min(2);
        self.best = self.best.take().filter(|best| stands(&best.set));
        self.worst = self.worst.take().filter(|worst| stands(&worst.set));
        self.no_difference &= counted.len() == self.points.len();
    }

    /// The verdict that `run` would give: that of the closest values if none meet the target, and inconclusive if the runs prove
    /// nothing.
    pub fn verdict(&self) -> Verdict {
        let missed = self.target.as_ref().map_or(Verdict::Ok, |target| {
            let closest = self
                .points
                .iter()
                .find(|point| target.closest.as_ref().is_some_and(|near| near.set == point.set));
            let scenarios = closest.iter().flat_map(|point| &point.scenarios);
            let results = scenarios.flat_map(|scenario| target::counted(scenario, target.stated));
            let unknown = if target.met.is_none() { Verdict::Inconclusive } else { Verdict::Ok };
            results.fold(unknown, |worst, (result, _)| worst.worst(result.asks_for()))
        });
        missed.worst(if self.unproven.is_empty() { Verdict::Ok } else { Verdict::Inconclusive })
    }

    /// The values that the result is about: the best ones, or else the closest to the target, or else the worst conditions.
    pub fn result(&self) -> Option<&Set> {
        let closest =
            self.target.as_ref().and_then(|target| target.closest.as_ref()).map(|closest| &closest.set);
        self.best.as_ref().map(|best| &best.set).or(closest).or(self.worst.as_ref().map(|worst| &worst.set))
    }

    /// The reasons for an inconclusive verdict, as many as are worth reading.
    fn doubts(&self) -> Vec<String> {
        let mut doubts: Vec<String> = self.unproven.iter().take(DOUBTS_SHOWN).cloned().collect();
        if let more @ 1.. = self.unproven.len().saturating_sub(DOUBTS_SHOWN) {
            doubts.push(format!("{more} more such reasons; --format json lists all"));
        }
        let undecided = self.target.as_ref().filter(|target| target.met.is_none() && doubts.is_empty());
        doubts.extend(undecided.map(|target| {
            format!("the runs do not show whether any of these values meets {}", target.words())
        }));
        doubts
    }

    /// The mean of the shards is shown where recovery, that of the slowest one, hides a difference.
    fn compare_shards(&mut self) {
        let differ = |a: f64, b: f64| (a - b).abs() > a.abs() * NOISE_RATIO + NOISE_MS;
        let median = |cell: &Figures| cell.recovery.map_or(0.0, |(median, ..)| median);
        let first = self.cells.first().cloned().unwrap_or_default();
        let hides = |(a, b): (&Figures, &Figures)| {
            !differ(median(a), median(b)) && differ(a.unserved.unwrap_or(0.0), b.unserved.unwrap_or(0.0))
        };
        if !self.cells.iter().any(|row| first.iter().zip(row).any(hides)) {
            self.cells.iter_mut().flatten().for_each(|cell| cell.unserved = None);
        }
    }

    /// What was asked for, and which setting comes nearest if none meets it.
    fn target_of(&self, standings: &[TargetStatus], stated: bool) -> Option<Target> {
        let mut expect: Vec<String> = Vec::new();
        for scenario in self.points.iter().flat_map(|point| &point.scenarios) {
            let texts = target::counted(scenario, stated).map(|(result, _)| result.expect.text.clone());
            for text in texts {
                if !expect.contains(&text) {
                    expect.push(text);
                }
            }
        }
        if expect.is_empty() {
            return None;
        }
        let all = |wanted| standings.iter().all(|standing| standing.met == wanted);
        let met = match standings.iter().any(|standing| standing.met == Some(true)) {
            true => Some(true),
            false => all(Some(false)).then_some(false),
        };
        let nearest = (0..standings.len())
            .reduce(|best, next| if standings[next].is_nearer(&standings[best]) { next } else { best });
        let closest = match nearest {
            Some(at) if met == Some(false) => {
                Some(Closest { set: self.points[at].set.clone(), misses: standings[at].misses.clone() })
            }
            _ => None,
        };
        Some(Target { expect, stated, met, closest })
    }

    /// Whether the table compares with a target: then the slowest runs count, not the medians.
    fn shows_target(&self) -> bool {
        let missed = |point: &Point| point.meets_target == Some(false);
        self.target.as_ref().is_some_and(|target| target.stated || self.points.iter().any(missed))
    }

    /// Marks a sweep that was interrupted. Nothing is best, worst or a trade-off while some values have no runs.
    #[must_use]
    pub fn interrupted(mut self) -> Sweep {
        self.partial = true;
        self.no_difference = false;
        let mut scenarios = self.points.iter().flat_map(|point| &point.scenarios);
        if scenarios.any(|scenario| scenario.runs == 0) {
            self.best = None;
            self.worst = None;
            self.target = None;
            self.points.iter_mut().for_each(|point| point.on_front = false);
        }
        self
    }

    fn best_is(&self, grid: &Grid, at: usize, standing: &TargetStatus) -> Best {
        let point = &self.points[at];
        let decides = grid.most_unwanted(at);
        let (seen, runs) = decides.map_or((0, 0), |runs| (runs.unwanted(), runs.len() as u64));
        let unwanted = match point.unwanted_failovers {
            0.0 => "no unwanted failover".to_owned(),
            share => {
                let least = self.points.iter().all(|other| other.unwanted_failovers >= share);
                format!(
                    "unwanted failovers in {} of runs{}",
                    percent(share),
                    if least { ", the fewest" } else { "" }
                )
            }
        };
        let lost = self.most_lost(at);
        let today = self.points.iter().position(|other| other.today && other.set != point.set);
        let today = today.map_or(String::new(), |at| format!(" ({} today)", self.longest(grid, at).0));
        let shortest = if point.never_recovers { "but" } else { "and the shortest recovery with that:" };
        let shards = self.cells[at].iter().find_map(|cell| cell.unserved);
        let shards = shards
            .map_or(String::new(), |mean| format!("; shards gave no answers for {}, on average", ms(mean)));
        let (longest, scenario) = self.longest(grid, at);
        let stated = self.target.as_ref().filter(|target| target.stated && standing.met == Some(true));
        let why = match (stated, &standing.tightest) {
            (Some(target), Some(tightest)) => {
                format!("meets {} ({tightest}), {unwanted}, {lost}", target.words())
            }
            (Some(target), None) => format!("meets {}, {unwanted}, {lost}", target.words()),
            _ => format!("{unwanted}, {lost}, {shortest} {longest}{scenario}{today}{shards}"),
        };
        let upper_bound = upper_bound(seen, runs);
        let sure = Confidence { runs, seen, upper_bound };
        Best { set: point.set.clone(), why, sure }
    }

    /// The most writes that a run lost, as the table has them, and in which of several scenarios.
    fn most_lost(&self, at: usize) -> String {
        let all = self.cells[at].iter().map(|cell| cell.lost_max).zip(&self.points[at].scenarios);
        match all.reduce(|most, next| if next.0 > most.0 { next } else { most }) {
            None | Some((0, _)) => "no lost write".to_owned(),
            Some((lost, scenario)) => {
                let which =
                    if self.cells[at].len() > 1 { format!(" ({})", scenario.name) } else { String::new() };
                format!("up to {} in a run{which}", plural(lost, "lost write"))
            }
        }
    }

    /// The recovery from failures as the table has it, the longest of several scenarios, and which one that is.
    fn longest(&self, grid: &Grid, at: usize) -> (String, String) {
        let point = &self.points[at];
        let cells = &self.cells[at];
        if point.never_recovers || cells.len() < 2 {
            return (recovery(point), String::new());
        }
        let only_disturbances = (0..cells.len()).all(|column| grid.is_disturbance(column));
        let failures = (0..cells.len()).filter(|column| only_disturbances || !grid.is_disturbance(*column));
        let times = failures.filter_map(|column| {
            let (median, _, slowest) = cells[column].recovery?;
            Some((if self.shows_target() { slowest } else { median }, column))
        });
        match times.reduce(|longest, next| if next.0 > longest.0 { next } else { longest }) {
            None => (recovery(point), String::new()),
            Some((time, _)) if is_never(time) => ("some runs never recover".to_owned(), String::new()),
            Some((time, column)) => {
                (format!("up to {}", ms(time)), format!(" in {}", point.scenarios[column].name))
            }
        }
    }

    /// The longest recovery, and of equals the most lost writes. `None`: no run shows any.
    fn worst_of(&self) -> Option<Worst> {
        let cost = |at: &usize| {
            let longest = self.cells[*at].iter().filter_map(|cell| cell.recovery).map(|(median, ..)| median);
            (longest.fold(0.0, f64::max), self.points[*at].lost_writes)
        };
        let by_cost = |a: &usize, b: &usize| {
            let (a_time, a_lost) = cost(a);
            let (b_time, b_lost) = cost(b);
            a_time.total_cmp(&b_time).then(a_lost.total_cmp(&b_lost))
        };
        let at = (0..self.points.len()).rev().max_by(by_cost)?;
        let lost = self.cells[at].iter().map(|cell| cell.lost_max).max().unwrap_or(0);
        let (longest, _) = cost(&at);
        if longest == 0.0 && lost == 0 {
            return None;
        }
        let recovery =
            if is_never(longest) { NEVER.to_owned() } else { format!("recovery takes {}", ms(longest)) };
        let mut why = match lost {
            0 => recovery,
            lost => format!("{recovery}, and a run loses up to {}", plural(lost, "write")),
        };
        let most = |other: usize| self.cells[other].iter().map(|cell| cell.lost_max).max().unwrap_or(0);
        let lossiest = (0..self.points.len()).rev().max_by_key(|other| most(*other))?;
        if most(lossiest) as f64 > lost as f64 * (1.0 + NOISE_RATIO) + 1.0 {
            why += &format!(
                "; {} loses most, up to {}",
                self.points[lossiest].set,
                plural(most(lossiest), "write")
            );
        }
        Some(Worst { set: self.points[at].set.clone(), why })
    }

    /// The result for a terminal.
    pub fn text(&self, width: usize, style: Style) -> String {
        let mut out = layout::text(self, width, style);
        for line in [self.legend().to_owned() + layout::star(self)]
            .into_iter()
            .chain(self.tested.iter().map(Tested::line))
        {
            out.push_str(&format!("  {}\n", style.dim(&cut(&printable(&line), width.saturating_sub(2)))));
        }
        out.push('\n');
        for (label, text) in self.findings() {
            for (at, line) in wrap(&text, width.saturating_sub(8).max(20)).into_iter().enumerate() {
                let label = if at == 0 { style.bold(&format!("{label:<6}")) } else { " ".repeat(6) };
                out.push_str(&format!("{label}  {line}\n"));
            }
        }
        for Untested { what, command } in &self.untested {
            // The command in one piece, to be copied.
            out.push_str(&format!("{}  {what}:\n        {}\n", style.bold("NEXT  "), printable(command)));
        }
        out
    }

    /// What follows from the table, each with its label.
    fn findings(&self) -> Vec<(&'static str, String)> {
        let mut out = Vec::new();
        out.extend(self.doubts().into_iter().map(|why| ("UNSURE", why)));
        if let Some(growth) = &self.growth {
            out.push(("SIZE", growth.finding.clone()));
            out.extend(growth.redundancy().map(|text| ("WHOLE", text)));
        }
        // Before the best, as the best of them is no good either.
        out.extend(self.target.as_ref().and_then(Target::miss).map(|miss| ("MISSED", miss)));
        if let Some(best) = &self.best {
            out.push(("BEST", format!("{}: {}", best.set, best.why)));
            out.push(("SURE", best.sure.sentence()));
        }
        if let Some(worst) = &self.worst {
            out.push(("WORST", format!("{}: {}", worst.set, worst.why)));
        }
        out.extend(self.confirmation.as_ref().map(|confirmation| ("REAL", confirmation.sentence())));
        let notes = [
            (self.no_difference, NO_DIFFERENCE),
            (self.only_failures, ONLY_FAILURES),
            (self.partial, "the sweep was interrupted: some runs are missing"),
        ];
        out.extend(notes.into_iter().filter(|(is, _)| *is).map(|(_, note)| ("NOTE", note.to_owned())));
        out.extend(self.shortened.iter().take(DOUBTS_SHOWN).map(|how| ("NOTE", how.clone())));
        out
    }

    /// What the figures of the table are.
    fn legend(&self) -> &'static str {
        match self.shows_target() {
            true => "recovery of the slowest run, most writes that one run lost",
            false => "median recovery, most writes that one run lost",
        }
    }

    /// Whether it is better than the best one in some figure; else there are too few runs to say that it is beaten.
    fn is_trade_off(&self, point: &Point) -> bool {
        let cells =
            |set: &Set| self.points.iter().position(|other| other.set == *set).map(|at| &self.cells[at]);
        let best = self.best.as_ref().and_then(|best| cells(&best.set));
        let (Some(best), Some(here)) = (best, cells(&point.set)) else { return true };
        let median = |cell: &Figures| cell.recovery.map_or(0.0, |(median, ..)| median);
        here.iter().zip(best).any(|(here, best)| {
            median(best) - median(here) > (median(best) * NOISE_RATIO).max(NOISE_MS)
                || here.lost_max < best.lost_max
                || here.unwanted < best.unwanted
        })
    }

    /// How a combination stands to the others.
    fn sign(&self, point: &Point) -> (&'static str, Mood) {
        let is = |set: Option<&Set>| set == Some(&point.set);
        if is(self.best.as_ref().map(|best| &best.set)) {
            ("best", Mood::Good)
        } else if is(self.worst.as_ref().map(|worst| &worst.set)) {
            ("worst", Mood::Bad)
        } else if point.beaten_by.is_some() {
            ("beaten", Mood::Plain)
        } else if point.on_front {
            let sign = if self.is_trade_off(point) { "trade-off" } else { "unsure" };
            (sign, Mood::Plain)
        } else {
            ("", Mood::Plain)
        }
    }
}

impl Point {
    /// Whether it meets the target, in a word.
    fn standing(&self) -> Cell {
        match self.meets_target {
            Some(true) => Cell::new("met", Mood::Good),
            Some(false) => Cell::new("missed", Mood::Bad),
            None => Cell::new("unsure", Mood::Unsure),
        }
    }
}

impl Confidence {
    /// What the runs allow, and how many would allow less.
    pub fn sentence(self) -> String {
        let Confidence { runs, seen, upper_bound } = self;
        let more = if runs < 300 { "; 300 runs would allow 1 %" } else { "" };
        let so_many = count(seen);
        let runs = plural(runs, "run");
        if seen > 0 {
            return format!(
                "{so_many} of {runs} had an unwanted failover; it may be up to {}",
                percent(upper_bound)
            );
        }
        format!(
            "{} of {runs} had an unwanted failover, which still allows {}{more}",
            count(seen),
            percent(upper_bound)
        )
    }
}

/// The beginning of a text that is too long for a line.
fn cut(text: &str, width: usize) -> String {
    match text.char_indices().nth(width) {
        Some(_) => {
            text.chars().take(width.saturating_sub(2)).collect::<String>().trim_end().to_owned() + " …"
        }
        None => text.to_owned(),
    }
}

/// Reasons for an inconclusive verdict that are shown.
const DOUBTS_SHOWN: usize = 4;

const ONLY_FAILURES: &str = "every run needed a failover, so nothing shows which values are too aggressive: add a scenario that should have none, such as a short pause";
const NO_DIFFERENCE: &str = "these values make no difference in these scenarios: vary another setting, or add scenarios that depend on this one";

/// The share of events that so many runs still allow, with 95 % confidence. Without any event the bound is exact: the rule of
/// three would allow 100 % after three runs.
fn upper_bound(seen: u64, runs: u64) -> f64 {
    match (seen, runs) {
        (0, 1..) => 1.0 - 0.05_f64.powf(1.0 / runs as f64),
        _ => Rate::new(seen, runs).high,
    }
}

/// Whether a median or mean counts runs that never recovered.
fn is_never(value: f64) -> bool {
    value >= NEVER_MS / 100.0
}

const NEVER: &str = "clients never recover";

fn recovery(point: &Point) -> String {
    if point.never_recovers { NEVER.to_owned() } else { ms_or(point.recovery_ms) }
}

/// The longest time from a fault to the end of its run, of the runs that never recovered.
fn until_the_end(scenarios: &[(ScenarioSummary, Vec<RunLine>)]) -> Option<f64> {
    let lines = scenarios.iter().flat_map(|(_, lines)| lines);
    let spans = lines.filter_map(|line| line.measurement.rto.judged()).filter(|span| span.censored);
    spans.map(|span| span.ms).reduce(f64::max)
}

fn figures(summary: &ScenarioSummary, lines: &[RunLine], runs: &Runs) -> Figures {
    let times = || {
        lines.iter().filter(|line| !line.inert).filter_map(|line| super::compare::judged_figure("rto", line))
    };
    let low = times().fold(f64::INFINITY, f64::min);
    let high = times().fold(0.0, f64::max);
    Figures {
        recovery: runs.recovery().map(|median| (median, low, high)),
        lost_max: summary.rpo.most_lost_writes().unwrap_or(0),
        unwanted: runs.unwanted_share(),
        never: (times().filter(|time| is_never(*time)).count() as u64, times().count() as u64),
        unserved: runs.unserved(),
    }
}

impl Figures {
    /// `12.8 s, 1,272 lost, 80 % unwanted failovers`.
    fn words(&self, slowest: bool) -> String {
        match self.unwanted {
            0.0 => self.recovery_and_loss(slowest),
            share => format!("{}, {} unwanted failovers", self.recovery_and_loss(slowest), percent(share)),
        }
    }

    /// The same for a narrow column; the legend explains the star.
    fn short_words(&self, slowest: bool) -> String {
        self.recovery_and_loss(slowest) + if self.unwanted > 0.0 { " *" } else { "" }
    }

    /// `12.8 s, 1,272 lost`: the time of the slowest run, or the median.
    fn recovery_and_loss(&self, slowest: bool) -> String {
        let time = self.recovery.map(|(median, _, high)| if slowest { high } else { median });
        let recovery = match time {
            Some(time) if is_never(time) && self.never.0 == self.never.1 => NEVER.to_owned(),
            Some(time) if is_never(time) => self.some_never(),
            time if self.never.0 > 0 => format!("{}, {}", ms_or(time), self.some_never()),
            time => ms_or(time),
        };
        let recovery = match self.unserved {
            Some(mean) => format!("{recovery} (mean of shards {})", ms(mean)),
            None => recovery,
        };
        match self.lost_max {
            0 => recovery,
            lost => format!("{recovery}, {} lost", count(lost)),
        }
    }

    /// `2 of 10 runs never recover`: a median hides them.
    fn some_never(&self) -> String {
        let (never, runs) = self.never;
        format!("{} of {} never recover", count(never), plural(runs, "run"))
    }

    fn mood(&self) -> Mood {
        if self.unwanted > 0.0 || self.never.0 > 0 { Mood::Bad } else { Mood::Plain }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::Seed;
    use firedrill_checkers::measure::Span;

    /// Settings with their recovery time and whether each run has an unwanted failover.
    fn sweep(settings: &[(&str, f64, u32)], choice: bool) -> Sweep {
        let made = |(value, ms, unwanted): &(&str, f64, u32)| {
            let line = |seed| {
                let mut line = RunLine { scenario: "a/b".into(), seed: Seed(seed), ..RunLine::default() };
                // An endless recovery is seen until the run ends.
                line.measurement.rto.first = Some(Span { ms: ms.min(60_000.0), censored: ms.is_infinite() });
                line.measurement.rpo.writes = Some(0);
                line.measurement.failover.count = 1;
                line.measurement.failover.unwanted = Some(*unwanted);
                line
            };
            let lines: Vec<RunLine> = (1..=20).map(line).collect();
            let set = Set(vec![("down_after".to_owned(), Value::from(*value))]);
            let scenarios = vec![(crate::analysis::summarise::summarise(&lines), lines)];
            CombinationRuns { set, today: *value == "5s", scenarios }
        };
        Sweep::of(settings.iter().map(made).collect(), choice)
    }

    #[test]
    fn the_json_has_the_promised_fields() {
        let json =
            serde_json::to_value(sweep(&[("1s", 12_800.0, 1), ("5s", 2_500.0, 0)], true)).expect("JSON");
        assert_eq!(json["points"][0]["set"], serde_json::json!({"down_after": "1s"}));
        assert_eq!(json["points"][0]["on_front"], false);
        assert_eq!(json["points"][1]["scenarios"][0]["runs"], 20);
        assert_eq!(json["best"]["set"], serde_json::json!({"down_after": "5s"}));
        assert!(json["best"]["why"].is_string());
        assert_eq!(json["best"]["sure"]["runs"], 20);
        let bound = json["best"]["sure"]["upper_bound"].as_f64().expect("a number");
        assert!((bound - 0.139).abs() < 0.001, "0 of 20 runs still allow 14 %: {bound}");
        assert!((upper_bound(0, 3) - 0.632).abs() < 0.001 && upper_bound(0, 0) == 1.0);
    }

    #[test]
    fn the_result_says_what_to_take_what_it_is_today_and_how_sure_that_is() {
        let text = sweep(&[("3s", 4_800.0, 0), ("5s", 6_800.0, 0)], true).text(200, Style::Plain);
        let best = "BEST    down_after=3s: no unwanted failover, no lost write, and the shortest recovery with that: 4.80 s \
                    (6.80 s today)\n";
        assert!(text.contains(best), "{text}");
        assert!(text.contains("0 of 20 runs had an unwanted failover, which still allows 14 %"), "{text}");
        let note = "every run needed a failover";
        assert!(text.contains(note), "{text}");
        let calm = sweep(&[("3s", 4_800.0, 0), ("5s", 6_800.0, 1)], true).text(200, Style::Plain);
        assert!(!calm.contains(note), "one of them was not needed: {calm}");
    }

    #[test]
    fn of_several_scenarios_the_worst_figures_are_named_as_they_stand_in_the_table() {
        let scenario = |name: &str, ms, lost| {
            let line = |seed| {
                let mut line = RunLine { scenario: name.into(), seed: Seed(seed), ..RunLine::default() };
                line.measurement.rto.first = Some(Span { ms, censored: false });
                line.measurement.rpo.writes = Some(lost);
                line.measurement.failover.count = 1;
                line.measurement.failover.unwanted = Some(0);
                line
            };
            let lines: Vec<RunLine> = (1..=20).map(line).collect();
            (crate::analysis::summarise::summarise(&lines), lines)
        };
        let made = |value: &str, more| CombinationRuns {
            set: Set(vec![("down_after".to_owned(), Value::from(value))]),
            today: value == "5s",
            scenarios: vec![
                scenario("a/long", 11_000.0 + more, 1_878),
                scenario("a/short", 2_000.0 + more, 0),
            ],
        };
        let sweep = Sweep::of(vec![made("3s", 0.0), made("5s", 2_000.0)], true);
        let why = &sweep.best.as_ref().expect("3s is faster").why;
        assert_eq!(
            why,
            "no unwanted failover, up to 1,878 lost writes in a run (a/long), and the shortest recovery with that: up to 11.0 s \
             in a/long (up to 13.0 s today)"
        );
        let page = page(&sweep, &[]);
        assert!(page.contains("1,878 lost") && page.contains("11.0 s"), "the table has the same figures");
    }

    #[test]
    fn a_median_hides_no_run_that_never_recovered() {
        let cell =
            Figures { recovery: Some((4_800.0, 4_000.0, NEVER_MS)), never: (2, 10), ..Figures::default() };
        assert_eq!(cell.words(false), "4.80 s, 2 of 10 runs never recover");
        assert_eq!(cell.words(true), "2 of 10 runs never recover");
    }

    #[test]
    fn a_setting_that_never_recovers_is_told_from_one_that_was_not_measured() {
        let mut sweep = sweep(&[("5s", f64::INFINITY, 0), ("1s", 4_800.0, 1)], true);
        let json = serde_json::to_value(&sweep.points[0]).expect("JSON");
        assert_eq!((&json["never_recovers"], &json["recovery_ms"]), (&true.into(), &60_000.0.into()));
        assert_eq!(sweep.best.as_ref().map(|best| best.set.to_string()).as_deref(), Some("down_after=1s"));
        let text = sweep.text(200, Style::Plain);
        assert!(text.contains("4.80 s (clients never recover today)"), "{text}");
        assert!(page(&sweep, &[]).contains("down_after=5s: clients never recover"));
        sweep.points[0].never_recovers = false;
        sweep.points[0].recovery_ms = None;
        assert_eq!(recovery(&sweep.points[0]), "not measured");
    }

    #[test]
    fn the_picture_as_a_file_has_its_own_colours_and_no_links_to_the_page() {
        for choice in [true, false] {
            let file = picture_file(&sweep(&[("1s", 12_800.0, 1), ("5s", 2_500.0, 0)], choice));
            assert!(file.starts_with("<svg xmlns=") && !file.contains("href"), "{file}");
            assert!(file.contains("prefers-color-scheme: dark"), "{file}");
            let (style, body) = file.split_once("</style>").expect("it has its own rules");
            for classes in body.split("class=\"").skip(1).filter_map(|rest| rest.split('"').next()) {
                let styled = |class: &str| style.contains(&format!(".{class}"));
                assert!(classes.split(' ').all(styled), "no rule for `{classes}`: {style}");
            }
        }
    }

    #[test]
    fn an_interrupted_sweep_recommends_nothing_while_some_values_have_no_runs() {
        let mut sweep = sweep(&[("3s", 4_800.0, 0), ("5s", 6_800.0, 0)], true);
        assert!(sweep.clone().interrupted().best.is_some());
        sweep.points[1].scenarios[0].runs = 0;
        sweep.no_difference = true;
        let stopped = sweep.interrupted();
        assert!(!stopped.no_difference, "later runs may differ");
        assert!(!stopped.text(100, Style::Plain).contains("trade-off"));
        assert!(stopped.best.is_none() && stopped.text(100, Style::Plain).contains("some runs are missing"));
    }

    #[test]
    fn the_next_command_can_be_copied_from_the_terminal_and_the_page() {
        let mut sweep = sweep(&[("3s", 4_800.0, 0), ("5s", 6_800.0, 0)], true);
        let command = "firedrill sweep a/b --vary pause.for=1s,2s --seeds 1..20";
        sweep.untested = vec![Untested { what: "no longer pause was tried".into(), command: command.into() }];
        assert!(sweep.text(40, Style::Plain).lines().any(|line| line.trim() == command));
        assert!(page(&sweep, &[]).contains(&format!("<code>{command}</code>")));
    }

    #[test]
    fn of_conditions_the_worst_is_named_and_nothing_is_recommended() {
        let sweep = sweep(&[("5s", 17_000.0, 1), ("30s", 6_800.0, 0)], false);
        assert_eq!(sweep.best, None);
        assert_eq!(sweep.worst.as_ref().map(|worst| worst.set.to_string()).as_deref(), Some("down_after=5s"));
        let calm = self::sweep(&[("5s", 0.0, 0), ("30s", 0.0, 0)], false);
        assert!(calm.worst.is_none() && page(&calm, &[]).contains("<h1>No run shows"));
        let mut stopped = sweep;
        stopped.points[1].scenarios[0].runs = 0;
        assert_eq!(stopped.interrupted().worst, None);
    }

    #[test]
    fn the_page_works_offline_and_leads_from_each_dot_to_its_row() {
        for choice in [true, false] {
            let sweep = sweep(&[("1s", 12_800.0, 1), ("<3s>", 2_500.0, 0), ("5s", 2_500.0, 0)], choice);
            let page = page(&sweep, &["made by & for".to_owned()]);
            for part in ["<script", "http://", "https://", "src=", "@import", "<3s>"] {
                assert!(!page.contains(part), "{part} is in the page");
            }
            for row in 1..=3 {
                assert_eq!(page.matches(&format!("id=\"p{row}\"")).count(), 1);
                assert_eq!(page.matches(&format!("href=\"#p{row}\"")).count(), 2, "on a desk and on a phone");
            }
        }
    }
}
