//! Puts the figures of two variants side by side and gives the verdict of `compare`. This module writes the
//! terminal output, and `page` renders the HTML page.

mod page;
mod picture;
mod standing;

pub use page::page;

use super::{
    COUNTED_DIFFERENTLY, Change, Comparison, FirstDifference, Gate, MetricComparison, NEVER_MS, PAIRS_MIN,
    ScenarioComparison, Unpaired, figure, seed_list, unpaired,
};
use crate::analysis::headline::Mood;
use crate::result::{RunLine, Seed};
use crate::table::{Cell, Table, wrap};
use crate::text::{Style, count, percent, plural, printable};
use firedrill_checkers::measure::LossCauses;
use firedrill_contract::terms::CompactSort;
use serde::Serialize;
use standing::Standing;
use std::collections::BTreeMap;

/// The result of comparing A with B. Its JSON is a public interface: fields keep name, type and unit; more may be added.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Sides {
    /// What A is.
    pub a: String,
    /// What B is.
    pub b: String,
    /// Whether B is `better`, `worse`, `equal`, a `trade-off`, or `unsure`. [`super::Gate`] says when it is `worse`.
    pub verdict: &'static str,
    /// Runs with the same scenario and seed on both sides; nothing else is compared.
    pub pairs: u64,
    /// What their scenarios set differently, each setting with both values.
    pub settings: Vec<String>,
    /// Each figure of each scenario.
    pub metrics: Vec<SideMetric>,
    /// Runs that the other side has no partner for.
    pub unpaired: Vec<Unpaired>,
    /// Where the two runs part whose figures differ most; `null`: no pair differs, or its records are not kept.
    pub parts_at: Option<FirstDifference>,
    /// It was interrupted: some runs are missing.
    pub partial: bool,
    /// Expectations that runs of B break and the same seeds of A do not, though no figure above may show it.
    pub newly_failing: Vec<NewlyFailing>,
    /// Why writes were lost, where the two sides lost different numbers of them.
    pub losses: Vec<Losses>,
    /// Why the runs do not prove what the verdict says, such as a fault without effect.
    pub unproven: Vec<String>,
    /// Upper limits that B misses, with what was measured and whether A misses them too.
    pub missed: Vec<String>,
    /// What else a reader must know to weigh the figures.
    pub notes: Vec<String>,
}

/// The lost writes of all runs of one side by cause.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Losses {
    /// `a` or `b`.
    pub side: &'static str,
    /// Name of the scenario.
    pub scenario: String,
    /// Lost writes of all its runs, by cause.
    pub causes: LossCauses,
}

impl Losses {
    /// Those of a scenario; `None`: that side lost nothing.
    fn of(side: &'static str, scenario: &str, lines: &[RunLine]) -> Option<Losses> {
        let mut causes = LossCauses::default();
        for line in lines.iter().filter(|line| line.scenario == scenario && !line.inert) {
            crate::analysis::summarise::add_causes(&mut causes, &line.measurement.rpo.causes);
        }
        (causes != LossCauses::default()).then(|| Losses { side, scenario: scenario.to_owned(), causes })
    }

    fn sentence(&self) -> String {
        let causes = crate::formats::svg::causes::named(&self.causes);
        let all: u64 = causes.iter().map(|(_, _, n, _)| n).sum();
        let mut some: Vec<_> = causes.into_iter().filter(|(_, _, n, _)| *n > 0).collect();
        some.compact_sort_by_key(|(_, _, n, _)| std::cmp::Reverse(*n));
        let share =
            |n: u64| if n == all { String::new() } else { format!("{} ", percent(n as f64 / all as f64)) };
        let words = some.iter().map(|(_, meaning, n, _)| format!("{}{meaning}", share(*n)));
        let words = words.collect::<Vec<_>>().join("; ");
        format!("Lost by {} in {}: {words}", self.side.to_uppercase(), self.scenario)
    }
}

/// Seeds of one scenario that pass in A and fail in B.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct NewlyFailing {
    /// Name of the scenario.
    pub scenario: String,
    /// The seeds.
    pub seeds: Vec<Seed>,
    /// The expectations that they break in B.
    pub expectations: Vec<String>,
    /// Whether that makes B worse. A lower bound that a better system breaks does not.
    pub counts: bool,
}

impl NewlyFailing {
    fn of(comparison: &ScenarioComparison) -> Option<NewlyFailing> {
        let scenario = comparison.name.clone();
        let seeds = comparison.newly_failing.clone();
        let expectations = comparison.newly_broken.clone();
        let counts = comparison.failures_count;
        (!seeds.is_empty()).then_some(NewlyFailing { scenario, seeds, expectations, counts })
    }

    fn sentence(&self) -> String {
        let Self { scenario, seeds, expectations, counts } = self;
        let broken = expectations.join("`, `");
        let seeds = seed_list(seeds);
        match counts {
            true => format!("Only B breaks `{broken}`: {scenario}, {seeds}"),
            false => format!(
                "B breaks `{broken}` ({scenario}, {seeds}). An expectation that is not an upper limit does not count against B"
            ),
        }
    }
}

/// One figure of one scenario on both sides; less is better.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct SideMetric {
    /// Name of the metric, as in expectations.
    pub name: String,
    /// What people call it.
    pub label: String,
    /// Name of the scenario.
    pub scenario: String,
    /// Median of A.
    pub a: Option<f64>,
    /// Median of B.
    pub b: Option<f64>,
    /// Half of the runs of A never recovered; `a` is then the longest time until one of them ended.
    pub a_never: bool,
    /// The same for B.
    pub b_never: bool,
    /// The difference of a pair, B less A: where its median lies with 95 % confidence. `null`: too few pairs, or no recovery.
    pub interval: Option<(f64, f64)>,
    /// Pairs in which B is worse.
    pub worse: u64,
    /// Pairs in which B is better.
    pub better: u64,
    /// Pairs that are the same but for noise.
    pub equal: u64,
    /// Whether B is `better`, `worse`, `equal`, or `unsure`.
    pub verdict: &'static str,
    #[serde(skip)]
    metric: MetricComparison,
    /// The figures of each pair.
    #[serde(skip)]
    pairs: Vec<(f64, f64)>,
}

impl Sides {
    /// From a comparison and the runs behind it, each with the name that the comparison gives its scenario.
    pub fn of(names: (String, String), comparison: &Comparison, a: &[RunLine], b: &[RunLine]) -> Sides {
        Sides::gated(names, comparison, a, b, &Gate::Auto)
    }

    /// The same for a comparison that was made with this gate. Only a gated figure can make the verdict `unsure`.
    pub fn gated(
        names: (String, String),
        comparison: &Comparison,
        a: &[RunLine],
        b: &[RunLine],
        gate: &Gate,
    ) -> Sides {
        let mut metrics = Vec::new();
        for scenario in &comparison.scenarios {
            for metric in scenario.shown() {
                let pairs = pairs(&scenario.name, &metric.metric, a, b);
                let mut metric = SideMetric::of(&scenario.name, metric, pairs);
                metric.a = metric.a.or_else(|| until_the_end(&metric, a));
                metric.b = metric.b.or_else(|| until_the_end(&metric, b));
                metrics.push(metric);
            }
        }
        let newly_failing: Vec<NewlyFailing> =
            comparison.scenarios.iter().filter_map(NewlyFailing::of).collect();
        let any = |wanted: Standing| metrics.iter().any(|metric| metric.standing() == wanted);
        let open = || {
            let changed = metrics.iter().filter(|m| m.worse + m.better > 0);
            changed.filter(|m| m.standing() == Standing::Unsure && gate.counts(&m.metric))
        };
        let standing = if comparison.verdict == Change::Regressed {
            Standing::Worse
        } else if matches!(comparison.verdict, Change::Unpaired | Change::Undecided) {
            Standing::Unsure
        } else if any(Standing::Worse) {
            Standing::TradeOff
        } else if open().any(SideMetric::may_be_worse) {
            // A few runs that lose data count for more than many that are faster.
            Standing::Unsure
        } else if any(Standing::Better) {
            Standing::Better
        } else if metrics.is_empty() || open().next().is_some() {
            Standing::Unsure
        } else {
            Standing::Equal
        };
        let losing = metrics.iter().filter(|m| m.name == "rpo.writes" && m.worse + m.better > 0);
        let both = |m: &SideMetric| [Losses::of("a", &m.scenario, a), Losses::of("b", &m.scenario, b)];
        let losses = losing.flat_map(both).flatten().collect();
        let pairs = comparison.scenarios.iter().map(|scenario| scenario.pairs).sum();
        let unpaired = unpaired::of(a, b);
        let (a, b) = names;
        let differs = comparison.scenarios.iter().any(|scenario| scenario.counted_differently);
        let notes = differs.then(|| COUNTED_DIFFERENTLY.to_owned()).into_iter().collect();
        let verdict = standing.name();
        Sides { a, b, verdict, pairs, metrics, unpaired, newly_failing, losses, notes, ..Sides::default() }
    }

    /// The figures that changed or may have.
    fn changed(&self) -> impl Iterator<Item = &SideMetric> {
        self.metrics.iter().filter(|metric| metric.worse + metric.better > 0)
    }

    /// The result for a terminal.
    pub fn text(&self, width: usize, style: Style) -> String {
        let has_several = self.metrics.iter().any(|it| it.scenario != self.metrics[0].scenario)
            || !self.unpaired.is_empty();
        let mut headings = vec!["", "figure", "A", "B", "worse", "better", "equal"];
        headings.extend(has_several.then_some("scenario"));
        let mut table = Table::new(&headings).right(&[4, 5, 6]);
        for metric in self.changed() {
            let (label, a, b) = metric.in_tables();
            let numbers = [metric.worse, metric.better, metric.equal].map(count);
            let mut row = vec![Cell::new(metric.first_word(), metric.mood())];
            row.extend([label, metric.metric.show(a), metric.metric.show(b)].map(Cell::from));
            row.extend(numbers.map(Cell::from));
            row.extend(has_several.then(|| Cell::from(metric.scenario.clone())));
            table.row(row);
        }
        let mut out = format!("A  {}\nB  {}\n", printable(&self.a), printable(&self.b));
        if !self.settings.is_empty() {
            let settings = format!("differ in {}", self.settings.join(", "));
            wrap(&settings, width).iter().for_each(|line| out += &format!("{line}\n"));
        }
        out.push('\n');
        if self.changed().next().is_some() {
            out += &table.text(width, style);
            out.push('\n');
        }
        let parts = self.parts_at.as_ref().map(|parts| format!("They diverge at: {}", parts.sentence()));
        let fails = self.newly_failing.iter().map(NewlyFailing::sentence);
        let lost = self.losses.iter().map(Losses::sentence);
        let left_out = self.left_out().map(Unpaired::sentence);
        for line in [self.sentence()]
            .into_iter()
            .chain(self.caveats())
            .chain(self.interval())
            .chain(left_out)
            .chain(fails)
            .chain(lost)
            .chain(parts)
        {
            wrap(&line, width).iter().for_each(|line| out += &format!("{line}\n"));
        }
        out
    }

    /// What weakens or limits the verdict, a sentence each.
    fn caveats(&self) -> impl Iterator<Item = String> {
        let unproven = self.unproven.iter().map(|why| format!("Inconclusive: {why}"));
        unproven.chain(self.missed.iter().chain(&self.notes).cloned())
    }

    /// What B gains and what that costs: `lost writes 900 -> 50, at the cost of failed requests 0 -> 700`.
    fn trade_off(&self) -> String {
        let list = |wanted: Standing| {
            let mut figures: Vec<&SideMetric> = Vec::new();
            for metric in self.metrics.iter().filter(|metric| metric.standing() == wanted) {
                if figures.iter().all(|named| named.name != metric.name) {
                    figures.push(metric);
                }
            }
            let change = |figure: &&SideMetric| {
                let (a, b) = figure.metric.typical();
                format!("{} {} -> {}", figure.label, figure.metric.show(a), figure.metric.show(b))
            };
            figures.iter().map(change).collect::<Vec<_>>().join(", ")
        };
        match list(Standing::Better) {
            gains if gains.is_empty() => {
                format!("B is worse only in figures that are not gated: {}", list(Standing::Worse))
            }
            gains => format!("B is a trade-off: {gains}, at the cost of {}", list(Standing::Worse)),
        }
    }

    /// How large the difference is in the figure that decides, or else in the first one.
    fn interval(&self) -> Option<String> {
        let known = || self.metrics.iter().filter(|metric| metric.interval.is_some());
        let metric =
            known().find(|metric| metric.standing() == self.standing()).or_else(|| known().next())?;
        Some(format!("B minus A, median with 95 % confidence: {} {}", metric.label, metric.interval_text()?))
    }

    /// What was not compared; after an interrupt that says nothing of the two.
    fn left_out(&self) -> impl Iterator<Item = &Unpaired> {
        let shown: &[Unpaired] = if self.partial { &[] } else { &self.unpaired };
        shown.iter()
    }

    /// The verdict without the figure that decides it.
    fn what(&self) -> String {
        let figures = |wanted: Standing| {
            self.metrics.iter().filter(|metric| metric.standing() == wanted).count() as u64
        };
        let more = match self.left_out().next() {
            Some(_) => "the same seeds on both sides",
            None => "more seeds",
        };
        let certain = |word| {
            format!(
                "B is {word} in every pair that differs, but only {PAIRS_MIN} such pairs make it certain, so run {more}"
            )
        };
        let all = |is: fn(&SideMetric) -> bool| self.changed().next().is_some() && self.changed().all(is);
        let what = match (self.standing(), figures(Standing::Worse), figures(Standing::Better)) {
            _ if self.pairs == 0 => {
                return "Nothing was compared: A and B have no seed of a scenario in common".to_owned();
            }
            (Standing::TradeOff, ..) => return self.trade_off(),
            (Standing::Unsure, ..) if !self.unproven.is_empty() => {
                "The runs do not prove which of A and B is better"
            }
            (Standing::Worse, 0, _) => "B breaks expectations that A meets",
            (Standing::Worse, worse, better @ 1..) => {
                let figures = plural(worse, "figure");
                return format!("B is worse than A in {figures} and better in {}", count(better));
            }
            (Standing::Worse, ..) => "B is worse than A",
            (Standing::Better, ..) => "B is better than A",
            (Standing::Equal, ..)
                if self.left_out().any(|one| one.side == "b" && one.only_here && one.failed > 0) =>
            {
                "A and B are equal in what both ran, and a scenario fails that only B has"
            }
            (Standing::Equal, ..) if self.changed().any(|metric| metric.standing() != Standing::Equal) => {
                "A and B are equal in the gated figures"
            }
            (Standing::Equal, ..)
                if self.metrics.iter().any(|metric| metric.standing() != Standing::Equal) =>
            {
                return format!("A and B are equal in {}", plural(self.pairs, "pair"));
            }
            (Standing::Equal, ..) => "A and B are equal",
            _ if self.changed().next().is_none() => {
                return format!("No difference, in too few pairs to call A and B equal, so run {more}");
            }
            _ if all(|metric| metric.worse == 0) => return certain("better"),
            _ if all(|metric| metric.better == 0) => return certain("worse"),
            (_, _, 1..) => {
                return format!(
                    "B is better than A in some figures and may be worse in others, so run {more}"
                );
            }
            _ => return format!("Too few pairs differ clearly to say which is better, so run {more}"),
        };
        what.to_owned()
    }

    /// The verdict in a sentence, with the figure that decides it.
    pub fn sentence(&self) -> String {
        let what = self.what();
        let is_cost = |metric: &SideMetric| metric.metric.verdict == Change::TradeOff;
        let decides =
            || self.changed().filter(|metric| metric.standing() == self.standing() && !is_cost(metric));
        let decides = decides().find(|metric| metric.may_be_worse()).or_else(|| decides().next());
        let shown = decides.map_or(String::new(), |decides| {
            let SideMetric { metric, label, worse, better, .. } = decides;
            let (a, b) = metric.typical();
            let leans_to_better = self.standing() == Standing::Better
                || decides.standing() == Standing::Unsure && better > worse;
            let changed = if leans_to_better { better } else { worse };
            let changed = count(*changed);
            let pairs = count(metric.pairs);
            format!(": {label} {} -> {} in {changed} of {pairs} pairs", metric.show(a), metric.show(b))
        });
        let alone: u64 = self.left_out().map(|unpaired| unpaired.runs).sum();
        let rest = match (self.partial, alone) {
            (true, _) => " (interrupted, some runs are missing)".to_owned(),
            (false, 0) => String::new(),
            (false, _) if self.pairs == 0 => String::new(),
            (false, _) => format!(" ({} compared, {} not)", plural(self.pairs, "pair"), plural(alone, "run")),
        };
        format!("{what}{shown}{rest}")
    }
}

impl SideMetric {
    fn of(scenario: &str, metric: &MetricComparison, pairs: Vec<(f64, f64)>) -> SideMetric {
        let known = |value: f64| (value.abs() < NEVER_MS / 2.0).then_some(value);
        SideMetric {
            name: metric.metric.clone(),
            label: metric.label().to_owned(),
            scenario: scenario.to_owned(),
            a: known(metric.baseline_p50),
            b: known(metric.now_p50),
            a_never: known(metric.baseline_p50).is_none(),
            b_never: known(metric.now_p50).is_none(),
            interval: metric.interval.and_then(|(low, high)| Some((known(low)?, known(high)?))),
            worse: metric.worse,
            better: metric.better,
            equal: metric.equal(),
            verdict: metric.verdict_word(),
            metric: metric.clone(),
            pairs,
        }
    }

    /// The figure and its two values for a table: medians, but the most writes that a run lost, because a median hides a few runs
    /// that lose some.
    fn in_tables(&self) -> (String, f64, f64) {
        if self.name != "rpo.writes" {
            let (a, b) = self.metric.typical();
            return (format!("{}, median", self.label), a, b);
        }
        let most = |side: fn(&(f64, f64)) -> f64| self.pairs.iter().map(side).fold(0.0, f64::max);
        (format!("{}, most in a run", self.label), most(|pair| pair.0), most(|pair| pair.1))
    }

    /// The words of a comparison with a baseline.
    fn first_word(&self) -> &'static str {
        match self.standing() {
            _ if self.metric.verdict == Change::TradeOff => "COST",
            Standing::Worse => "REGRESSED",
            Standing::Better => "IMPROVED",
            Standing::Equal => "EQUAL",
            _ => "UNSURE",
        }
    }

    fn mood(&self) -> Mood {
        match self.standing() {
            _ if self.metric.verdict == Change::TradeOff => Mood::Unsure,
            Standing::Worse => Mood::Bad,
            Standing::Better => Mood::Good,
            Standing::Equal => Mood::Plain,
            Standing::TradeOff | Standing::Unsure => Mood::Unsure,
        }
    }

    /// `-1.10 s to +50 ms`
    fn interval_text(&self) -> Option<String> {
        let signed =
            |value: f64| format!("{}{}", if value < 0.0 { '-' } else { '+' }, self.metric.show(value.abs()));
        self.interval.map(|(low, high)| format!("{} to {}", signed(low), signed(high)))
    }

    /// Too few pairs show it, but more of them are worse than better.
    fn may_be_worse(&self) -> bool {
        self.standing() == Standing::Unsure && self.worse > self.better
    }
}

/// The longest time from a fault to the end of its run, of the runs that never recovered.
fn until_the_end(metric: &SideMetric, lines: &[RunLine]) -> Option<f64> {
    let runs = lines.iter().filter(|line| line.scenario == metric.scenario && !line.inert);
    let spans = runs.filter_map(|line| match metric.name.as_str() {
        "rto.stable" => line.measurement.rto.stable,
        "rto" => line.measurement.rto.first,
        _ => line.measurement.rto.judged(),
    });
    spans.filter(|span| span.censored).map(|span| span.ms).reduce(f64::max)
}

/// The figures of both sides, by seed.
fn pairs(scenario: &str, metric: &str, a: &[RunLine], b: &[RunLine]) -> Vec<(f64, f64)> {
    let by_seed = |lines: &[RunLine]| -> BTreeMap<Seed, f64> {
        let counted = lines.iter().filter(|line| line.scenario == scenario && !line.inert);
        counted.filter_map(|line| Some((line.seed, figure(metric, line)?))).collect()
    };
    let b = by_seed(b);
    by_seed(a).iter().filter_map(|(seed, a)| Some((*a, *b.get(seed)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::measure::Span;

    /// Runs that recover after so long, of which some lose writes; `INFINITY` never recovers.
    fn runs(ms: f64, lossy: u64) -> Vec<RunLine> {
        let line = |seed| {
            let mut line = RunLine { scenario: "a/b".into(), seed: Seed(seed), ..RunLine::default() };
            line.measurement.rto.first = Some(Span { ms: ms.min(60_000.0), censored: ms.is_infinite() });
            line.measurement.rpo.writes = Some(if seed <= lossy { 300 } else { 0 });
            line
        };
        (1..=100).map(line).collect()
    }

    fn sides(a: &[RunLine], b: &[RunLine]) -> Sides {
        Sides::of(("a".to_owned(), "b".to_owned()), &crate::experiments::compare::compare(a, b), a, b)
    }

    #[test]
    fn a_faster_variant_that_loses_data_in_a_few_runs_is_not_better() {
        let slow = runs(9_000.0, 0);
        let fast = runs(5_000.0, 0);
        assert_eq!(sides(&slow, &fast).verdict, "better");
        let lossy = sides(&slow, &runs(5_000.0, 7));
        assert_eq!(lossy.verdict, "unsure");
        assert!(lossy.sentence().contains("may be worse in others"), "{}", lossy.sentence());
        assert!(lossy.sentence().ends_with("lost writes 0 -> 300 in 7 of 100 pairs"), "{}", lossy.sentence());
    }

    #[test]
    fn what_is_on_one_side_only_is_named() {
        let a = runs(5_000.0, 0);
        let mut b = a[..60].to_vec();
        for line in &a[..10] {
            b.push(RunLine { scenario: "a/new".into(), failures: vec!["rpo.writes".into()], ..line.clone() });
        }
        let both = sides(&a, &b);
        assert_eq!((both.verdict, both.pairs), ("equal", 60));
        let text = both.text(200, Style::Plain);
        for part in [
            "A and B are equal in what both ran, and a scenario fails that only B has (60 pairs compared, 50 runs not)",
            "a/b: 40 runs of A with seeds that B lacks",
            "Only B has a/new: 10 runs, and all of them fail",
        ] {
            assert!(text.contains(part), "{text}");
        }
        assert!(page(&both, &[]).contains("Only B has a/new"));
        let none = sides(&a[..50], &a[50..]);
        assert_eq!((none.verdict, none.pairs), ("unsure", 0));
        assert!(none.sentence().starts_with("Nothing was compared"), "{}", none.sentence());
        let few = sides(&a[..3], &a[..9]).sentence();
        assert!(few.starts_with("No difference, in too few pairs") && few.contains("both sides"), "{few}");
        assert_eq!(sides(&a, &a).sentence(), "A and B are equal");
        assert_eq!(sides(&a[..3], &a[..3]).sentence(), "A and B are equal in 3 pairs");
    }

    #[test]
    fn figures_that_are_worse_are_not_hidden_behind_one_that_is_better() {
        let mut a = runs(5_000.0, 0);
        let b = runs(9_000.0, 100);
        a.iter_mut().for_each(|line| line.measurement.load.failed = 500);
        let sentence = sides(&a, &b).sentence();
        assert!(sentence.starts_with("B is worse than A in 2 figures and better in 1: "), "{sentence}");
    }

    #[test]
    fn the_cause_of_lost_writes_is_given_for_the_side_that_lost_them() {
        let kept = runs(5_000.0, 0);
        let mut lost = runs(5_000.0, 100);
        for line in &mut lost {
            line.measurement.rpo.causes.storage = 300;
        }
        let sides = sides(&lost, &kept);
        let sentence = "Lost by A in a/b: missing after the restart of a server that had it";
        assert!(sides.text(200, Style::Plain).contains(sentence) && page(&sides, &[]).contains(sentence));
        assert_eq!(sides.losses.len(), 1, "B lost nothing");
    }

    #[test]
    fn an_expectation_that_only_b_breaks_is_named() {
        let a = runs(5_000.0, 0);
        let mut b = a.clone();
        b[2].failures.push("converged".to_owned());
        let sides = sides(&a, &b);
        assert_eq!(sides.verdict, "worse");
        let sentence = "Only B breaks `converged`: a/b, seed 3";
        assert!(sides.text(200, Style::Plain).contains(sentence) && page(&sides, &[]).contains(sentence));
        let json = serde_json::to_value(&sides).expect("JSON");
        assert_eq!(json["newly_failing"][0]["expectations"][0], "converged");
    }

    #[test]
    fn a_side_that_never_recovers_is_told_from_one_that_was_not_measured() {
        let sides = sides(&runs(5_000.0, 0), &runs(f64::INFINITY, 0));
        let recovery = &sides.metrics[0];
        assert_eq!((recovery.a_never, recovery.b_never, recovery.b), (false, true, Some(60_000.0)));
    }

    #[test]
    fn a_table_does_not_hide_the_few_runs_that_lose_writes() {
        let lossy = runs(5_000.0, 100);
        let rarely = runs(5_000.0, 30);
        let sides = sides(&lossy, &rarely);
        let text = sides.text(200, Style::Plain);
        let row = text.lines().find(|line| line.contains("lost writes, most in a run")).expect("it differs");
        assert_eq!(row.matches(" 300 ").count(), 2, "{row}");
        assert!(page(&sides, &[]).contains("lost writes, most in a run (a/b)"));
    }
}
