//! Computes what an outage means to an operator: how much of an error budget it uses, which alerts it fires
//! and when, and what availability a year of such failures gives.
//!
//! All of this is arithmetic in simulated time. The time around a run is assumed to have no errors, so a run
//! of ninety seconds can show whether a rule with a one-hour window would have fired.

pub use crate::measure::Service;

use crate::measure::{Measurement, Span};
use crate::record::{Operation, Purpose, Records, SimTime};
use crate::stats::Sample;
use serde::{Deserialize, Serialize};

/// The share of requests that must be good over a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Objective {
    /// Good requests per million: 999,500 for 99.95 %.
    pub good_per_million: u32,
    /// The period it is promised for.
    pub period: SimTime,
}

/// Thirty days, the usual period.
pub const MONTH: SimTime = SimTime(30 * 24 * 3_600 * 1_000_000);

const MINUTE: SimTime = SimTime(60_000_000);

/// A year of 365 days.
pub const YEAR: SimTime = SimTime(365 * 24 * 3_600 * 1_000_000);

impl Objective {
    /// Bad requests per million that the objective allows.
    fn bad_per_million(&self) -> u64 {
        1_000_000 - u64::from(self.good_per_million.min(1_000_000))
    }

    /// The total outage that the objective allows in its period.
    pub fn budget(&self) -> SimTime {
        SimTime((u128::from(self.period.0) * u128::from(self.bad_per_million()) / 1_000_000) as u64)
    }

    /// The part of the budget that an outage uses; 1 is all of it. `None`: the objective allows no outage at all.
    pub fn used_by(&self, outage: SimTime) -> Option<f64> {
        let budget = self.budget().0;
        (budget > 0).then(|| outage.0 as f64 / budget as f64)
    }

    /// How many outages of this length the budget holds; `None`: any number, for the outage has no length.
    pub fn outages_allowed(&self, outage: SimTime) -> Option<u64> {
        self.budget().0.checked_div(outage.0)
    }

    /// As reports say it: `28.0 s uses 2.16 % of the 99.95 % budget of 30 days (21.6 min); 46 such outages use it up`.
    pub fn words(&self, outage: SimTime) -> String {
        let percent = f64::from(self.good_per_million) / 10_000.0;
        let days = self.period.0 / 86_400_000_000;
        let objective = format!("the {percent} % budget of {days} days");
        match (self.used_by(outage), self.outages_allowed(outage)) {
            (None, _) => format!("{objective} allows no outage"),
            (_, None) => format!("no outage: nothing of {objective} is used"),
            (Some(used), Some(allowed)) => format!(
                "{} uses {:.2} % of {objective} ({}); {allowed} such outages fit",
                span(outage),
                used * 100.0,
                span(self.budget())
            ),
        }
    }
}

/// A duration as people say it.
fn span(duration: SimTime) -> String {
    let seconds = duration.0 as f64 / 1e6;
    match seconds {
        s if s < 120.0 => format!("{s:.1} s"),
        s if s < 7_200.0 => format!("{:.1} min", s / 60.0),
        s => format!("{:.2} h", s / 3_600.0),
    }
}

/// One request and whether it was good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Request {
    /// When it was asked.
    pub at: SimTime,
    /// Whether it was answered well and in time.
    pub good: bool,
}

/// The requests of a run, padded with successful requests at the same mean rate before and after it. This lets a
/// short run be tested against alert rules with long windows. The run begins at `before`. The padding is
/// computed, not stored.
#[derive(Clone, Copy, Debug)]
pub struct WithCalmTraffic<'r> {
    run: &'r [Request],
    before: SimTime,
    after: SimTime,
    /// Between two calm requests.
    gap: u64,
}

impl<'r> WithCalmTraffic<'r> {
    /// Surrounds a run; `None` if nothing was asked in it.
    pub fn new(run: &'r [Request], before: SimTime, after: SimTime) -> Option<Self> {
        let length = run.last()?.at.0 - run.first()?.at.0;
        let gap = (length / (run.len() as u64 - 1).max(1)).max(1);
        Some(WithCalmTraffic { run, before, after, gap })
    }

    /// When a request of the run is asked, in shifted time.
    fn asked(&self, request: &Request) -> SimTime {
        SimTime(request.at.0 - self.run[0].at.0 + self.before.0)
    }

    /// When the run ends.
    fn run_end(&self) -> SimTime {
        self.asked(&self.run[self.run.len() - 1])
    }

    /// When the last request of all is asked.
    fn end(&self) -> SimTime {
        SimTime(self.run_end().0 + self.after.0 / self.gap * self.gap)
    }

    /// Calm requests asked up to this time: whole gaps before the run and whole gaps behind it.
    fn calm_upto(&self, at: SimTime) -> u64 {
        let lead = self.before.0 / self.gap;
        let to_come = self.before.0.saturating_sub(at.0).div_ceil(self.gap).saturating_sub(1);
        let tail = at.0.min(self.end().0).saturating_sub(self.run_end().0) / self.gap;
        lead.saturating_sub(to_come) + tail
    }
}

/// A rule that pages somebody.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AlertRule {
    /// The share of bad requests over `window` has been above `bad_per_million` for `hold` without a break.
    Ratio {
        /// The sliding window.
        window: SimTime,
        /// Bad requests per million.
        bad_per_million: u32,
        /// How long it must last.
        hold: SimTime,
    },
    /// The budget is burnt more than `tenths / 10` times too fast, over both windows (Google, The Site Reliability
    /// Workbook, chapter 5).
    BurnRate {
        /// What is burnt.
        objective: Objective,
        /// Tenths of the factor: 144 for 14.4.
        tenths: u32,
        /// The window that proves significance.
        long: SimTime,
        /// The window that proves that it still goes on.
        short: SimTime,
    },
}

impl AlertRule {
    /// When the rule first fires, evaluated at every multiple of `every`; `None`: never while there are requests.
    pub fn fires_at(&self, requests: WithCalmTraffic<'_>, every: SimTime) -> Option<SimTime> {
        let mut true_since = None;
        let mut windows = self.windows(requests);
        for step in 0..=requests.end().0 / every.0.max(1) {
            let now = SimTime(step * every.0.max(1));
            if !self.holds(&mut windows, now) {
                true_since = None;
                continue;
            }
            let since: SimTime = *true_since.get_or_insert(now);
            if now.0 - since.0 >= self.hold().0 {
                return Some(now);
            }
        }
        None
    }

    fn hold(&self) -> SimTime {
        match self {
            AlertRule::Ratio { hold, .. } => *hold,
            AlertRule::BurnRate { .. } => SimTime(0),
        }
    }

    fn windows<'r>(&self, requests: WithCalmTraffic<'r>) -> Vec<Sliding<'r>> {
        let windows = match self {
            AlertRule::Ratio { window, .. } => vec![*window],
            AlertRule::BurnRate { long, short, .. } => vec![*long, *short],
        };
        windows.into_iter().map(|window| Sliding::new(requests, window)).collect()
    }

    fn holds(&self, windows: &mut [Sliding<'_>], now: SimTime) -> bool {
        // bad / all > limit, in whole numbers: the limit is a share in units of a tenth of a millionth.
        let limit = match self {
            AlertRule::Ratio { bad_per_million, .. } => u64::from(*bad_per_million) * 10,
            AlertRule::BurnRate { objective, tenths, .. } => u64::from(*tenths) * objective.bad_per_million(),
        };
        let above = |sliding: &mut Sliding<'_>| {
            let (bad, all) = sliding.upto(now);
            u128::from(bad) * 10_000_000 > u128::from(limit) * u128::from(all)
        };
        windows.iter_mut().all(above)
    }
}

/// Counts from the beginning up to a time that moves forward.
struct Counter<'r> {
    requests: WithCalmTraffic<'r>,
    /// Requests of the run so far, and the bad ones among them.
    asked: usize,
    bad: u64,
}

impl Counter<'_> {
    /// Bad and all requests up to this time.
    fn upto(&mut self, at: SimTime) -> (u64, u64) {
        let requests = self.requests;
        while let Some(request) = requests.run.get(self.asked).filter(|r| requests.asked(r) <= at) {
            self.bad += u64::from(!request.good);
            self.asked += 1;
        }
        (self.bad, self.asked as u64 + requests.calm_upto(at))
    }
}

/// Counts over a window that moves forward.
struct Sliding<'r> {
    window: SimTime,
    entered: Counter<'r>,
    left: Counter<'r>,
}

impl<'r> Sliding<'r> {
    fn new(requests: WithCalmTraffic<'r>, window: SimTime) -> Self {
        let counter = || Counter { requests, asked: 0, bad: 0 };
        Sliding { window, entered: counter(), left: counter() }
    }

    /// Bad and all requests in `(now - window, now]`.
    fn upto(&mut self, now: SimTime) -> (u64, u64) {
        let (bad, all) = self.entered.upto(now);
        let Some(before) = now.0.checked_sub(self.window.0) else { return (bad, all) };
        let (bad_before, all_before) = self.left.upto(SimTime(before));
        (bad - bad_before, all - all_before)
    }
}

/// The largest share of bad requests in any window that ends with a request; what an objective "per hour" is held
/// against.
pub fn worst_share(requests: WithCalmTraffic<'_>, window: SimTime) -> f64 {
    let mut sliding = Sliding::new(requests, window);
    let run = requests.run.iter().map(|request| requests.asked(request));
    // Behind the run one calm request enters for each that leaves, so nothing changes until the run itself leaves.
    let first = requests.run_end().0 + requests.gap;
    let last = requests.end().0;
    let leaves = (requests.before.0 + window.0).saturating_sub(2 * requests.gap).max(first);
    let leaves = leaves + (requests.gap - (leaves - first) % requests.gap) % requests.gap;
    let gone = (requests.run_end().0 + window.0).min(last);
    let tail = std::iter::once(first).chain((leaves..=gone).step_by(requests.gap as usize));
    let shares = run.chain(tail.filter(|at| *at <= last).map(SimTime)).map(|now| {
        let (bad, all) = sliding.upto(now);
        bad as f64 / all.max(1) as f64
    });
    shares.fold(0.0, f64::max)
}

/// The availability that is promised for a month.
const PROMISED: Objective = Objective { good_per_million: 999_500, period: MONTH };

/// How often rules are evaluated (Prometheus: `evaluation_interval`, commonly 15 s).
const EVALUATED_EVERY: SimTime = SimTime(15_000_000);

const HOUR: SimTime = SimTime(3_600_000_000);

impl Service {
    /// Of a run and its requests in order of time; `None`: none was bad.
    pub fn of(records: &Records, run: &[Request]) -> Option<Service> {
        let first = run.first()?.at;
        let bad = run.iter().find(|request| !request.good)?.at;
        let all = WithCalmTraffic::new(run, HOUR, HOUR)?;
        let begins = SimTime(bad.0 - first.0 + HOUR.0);
        let after = |rule: AlertRule| {
            let fires = rule.fires_at(all, EVALUATED_EVERY)?;
            Some(SimTime(fires.0.saturating_sub(begins.0)).as_ms())
        };
        let minutes = |minutes: u64| SimTime(minutes * 60_000_000);
        let ratio = AlertRule::Ratio { window: minutes(5), bad_per_million: 10_000, hold: minutes(10) };
        let burn = AlertRule::BurnRate { objective: PROMISED, tenths: 144, long: HOUR, short: minutes(5) };
        let length = run.last()?.at.0 - first.0;
        let bad_count = run.iter().filter(|request| !request.good).count() as u64;
        let outage = SimTime((u128::from(length) * u128::from(bad_count) / run.len() as u128) as u64);
        Some(Service {
            ratio_after_ms: after(ratio),
            burn_rate_after_ms: after(burn),
            budget_used: PROMISED.used_by(outage).unwrap_or(0.0),
            hour_bad_share: worst_share(all, HOUR),
            minute_latency_ms: worst_minute(records),
        })
    }
}

/// The largest mean latency of acknowledged operations of the workload in any minute of the run.
fn worst_minute(records: &Records) -> f64 {
    let mut minutes: std::collections::BTreeMap<u64, (u64, u64)> = std::collections::BTreeMap::new();
    let answered = |op: &Operation| op.purpose == Purpose::Workload && op.outcome.is_ok();
    let minute = |op: &Operation| op.invoked.at.0 / MINUTE.0;
    // Operations are mostly in the order of time.
    for together in records.history.operations.chunk_by(|a, b| minute(a) == minute(b)) {
        let ended = |op: &Operation| if answered(op) { op.completed } else { None };
        let waits = together.iter().filter_map(|op| Some(ended(op)?.at.0.saturating_sub(op.invoked.at.0)));
        let (total, count) = waits.fold((0, 0), |(total, count), wait| (total + wait, count + 1));
        let sum = minutes.entry(minute(&together[0])).or_default();
        *sum = (sum.0 + total, sum.1 + count);
    }
    let means = minutes.values().filter(|(_, count)| *count > 0);
    let means = means.map(|(total, count)| *total as f64 / *count as f64 / 1_000.0);
    means.fold(0.0, f64::max)
}

/// What a year of such failures gives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct YearEstimate {
    /// Failures a year, as assumed by the asker.
    pub failures_per_year: f64,
    /// Mean outage of one failure in milliseconds. Where no fault strikes from which a recovery could be counted, as in a
    /// rolling restart: [`Rto::outage_in_gap`](crate::measure::Rto::outage_in_gap).
    pub outage_ms: f64,
    /// Expected outage in a year, in seconds.
    pub outage_s_per_year: f64,
    /// The share of the year in which writes are served.
    pub availability: f64,
    /// Some runs never recovered: the truth is worse.
    pub at_best: bool,
    /// Expected number of acknowledged writes that are lost in a year, at the load of the runs. `None`: not measured.
    #[serde(default)]
    pub lost_writes_per_year: Option<f64>,
}

impl YearEstimate {
    /// From the recovery times of many runs of one failure and its assumed rate. The failures are taken to be like the
    /// drilled one and not to overlap. `None`: nothing was measured.
    pub fn new(runs: &[Measurement], failures_per_year: f64) -> Option<Self> {
        let mean_of = |span: fn(&Measurement) -> Option<Span>| {
            let spans = runs.iter().filter(|run| !run.inert()).filter_map(span);
            let samples = spans.map(|span| Sample { value: span.ms, censored: span.censored });
            samples.collect::<crate::stats::Distribution>().mean()
        };
        let mean = mean_of(|run| run.rto.first).or_else(|| mean_of(|run| run.rto.outage_in_gap()))?;
        let lost = runs.iter().filter(|run| !run.inert()).filter_map(|run| run.rpo.writes);
        let lost =
            lost.map(|writes| Sample::exact(writes as f64)).collect::<crate::stats::Distribution>().mean();
        let outage_s_per_year = (mean.value / 1_000.0 * failures_per_year).min(YEAR.0 as f64 / 1e6);
        Some(YearEstimate {
            failures_per_year,
            outage_ms: mean.value,
            outage_s_per_year,
            availability: 1.0 - outage_s_per_year / (YEAR.0 as f64 / 1e6),
            at_best: mean.censored,
            lost_writes_per_year: lost.map(|writes| writes.value * failures_per_year),
        })
    }

    /// As reports say it: `12 failures a year of 7.0 s each: 84.0 s without writes, 99.99973 % available`. Where writes are
    /// lost, an outage lasts until one survives: clients may have been answered long before.
    pub fn words(&self) -> String {
        let each = span(SimTime((self.outage_ms * 1_000.0) as u64));
        let total = span(SimTime((self.outage_s_per_year * 1e6) as u64));
        let best = if self.at_best { ", at best" } else { "" };
        let failures = if self.failures_per_year == 1.0 { "failure" } else { "failures" };
        let (without, lost) = match self.lost_writes_per_year {
            Some(lost) if lost > 0.0 => {
                ("without writes that last", format!(", {} acknowledged writes lost", lost_in_words(lost)))
            }
            _ => ("without writes", String::new()),
        };
        format!(
            "{} {failures} a year of {each} each: {total} {without}, {:.5} % available{best}{lost}",
            self.failures_per_year,
            self.availability * 100.0
        )
    }
}

/// How many writes a year loses. Some are not none.
pub fn lost_in_words(lost: f64) -> String {
    if lost < 1.0 { "fewer than 1".to_owned() } else { format!("{lost:.0}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(seconds: u64) -> SimTime {
        SimTime(seconds * 1_000_000)
    }

    const SLO: Objective = Objective { good_per_million: 999_500, period: MONTH };

    /// Ten requests a second, all bad for `tenths` of a second.
    fn outage(tenths: u64) -> Vec<Request> {
        let request = |n: u64| Request { at: SimTime(n * 100_000), good: n >= tenths };
        (0..tenths + 10).map(request).collect()
    }

    fn among_hours(run: &[Request]) -> WithCalmTraffic<'_> {
        WithCalmTraffic::new(run, seconds(3_600), seconds(3_600)).expect("a run with requests")
    }

    #[test]
    fn the_budgets_are_the_well_known_ones() {
        let budget = |good_per_million| Objective { good_per_million, period: MONTH }.budget().0 as f64 / 1e6;
        assert_eq!([999_000, 999_500, 999_900, 999_990].map(budget), [2_592.0, 1_296.0, 259.2, 25.92]);
        let tight = Objective { good_per_million: 999_900, period: MONTH };
        assert_eq!(tight.outages_allowed(seconds(28)), Some(9));
        assert_eq!(tight.outages_allowed(seconds(45)), Some(5));
        assert_eq!(tight.outages_allowed(seconds(0)), None);
    }

    #[test]
    fn an_outage_is_told_in_words() {
        assert_eq!(
            SLO.words(seconds(28)),
            "28.0 s uses 2.16 % of the 99.95 % budget of 30 days (21.6 min); 46 such outages fit"
        );
        let perfect = Objective { good_per_million: 1_000_000, period: MONTH };
        assert_eq!(perfect.words(seconds(28)), "the 100 % budget of 30 days allows no outage");
        assert_eq!(perfect.used_by(seconds(28)), None);
    }

    #[test]
    fn a_ratio_rule_with_a_hold_does_not_see_short_outages() {
        // Above 1 % of 5 minutes from 3 s into the outage until 297 s after its end: 10 minutes take 306 s of outage.
        let rule = AlertRule::Ratio { window: seconds(300), bad_per_million: 10_000, hold: seconds(600) };
        assert_eq!(rule.fires_at(among_hours(&outage(450)), seconds(1)), None);
        assert_eq!(rule.fires_at(among_hours(&outage(3_040)), seconds(1)), None);
        let fired = rule.fires_at(among_hours(&outage(3_100)), seconds(1)).expect("fires");
        assert_eq!(fired.0 / 1_000_000 - 3_600, 603);
    }

    #[test]
    fn a_burn_rate_rule_sees_what_the_budget_cannot_bear() {
        // 14.4 times 0.05 % of an hour are 25.92 s.
        let rule =
            AlertRule::BurnRate { objective: SLO, tenths: 144, long: seconds(3_600), short: seconds(300) };
        assert_eq!(rule.fires_at(among_hours(&outage(259)), seconds(1)), None);
        let fired = rule.fires_at(among_hours(&outage(280)), seconds(1)).expect("a failover of 28 s pages");
        assert_eq!(fired.0 / 1_000_000 - 3_600, 26);
    }

    /// Every request of a run among calm, written down.
    fn written_down(calm: &WithCalmTraffic<'_>) -> Vec<Request> {
        let good = |at: u64| Request { at: SimTime(at), good: true };
        let gap = calm.gap as usize;
        let lead = (calm.before.0 % calm.gap..calm.before.0).step_by(gap).map(good);
        let run = calm.run.iter().map(|request| Request { at: calm.asked(request), ..*request });
        let tail = (calm.run_end().0 + calm.gap..=calm.run_end().0 + calm.after.0).step_by(gap).map(good);
        lead.chain(run).chain(tail).collect()
    }

    #[test]
    fn calm_around_a_run_keeps_its_rate_and_its_order() {
        let run = [Request { at: seconds(5), good: false }, Request { at: seconds(7), good: true }];
        let calm = WithCalmTraffic::new(&run, seconds(10), seconds(4)).unwrap();
        let times: Vec<u64> = written_down(&calm).iter().map(|request| request.at.0 / 1_000_000).collect();
        assert_eq!(times, [0, 2, 4, 6, 8, 10, 12, 14, 16]);
        assert_eq!(calm.end(), seconds(16));
        assert!(WithCalmTraffic::new(&[], seconds(1), seconds(1)).is_none());
    }

    #[test]
    fn calm_is_counted_as_if_it_were_written_down() {
        for seed in 0..200u64 {
            let draw = |n: u64, below: u64| crate::linear::columns::mix(seed << 32 | n) % below;
            let mut at = 0;
            let mut request = |n| {
                at += draw(n, 7);
                Request { at: SimTime(at), good: draw(n + 1_000, 3) > 0 }
            };
            let run: Vec<Request> = (0..=draw(2_000, 12)).map(&mut request).collect();
            let calm =
                WithCalmTraffic::new(&run, SimTime(draw(2_001, 60)), SimTime(draw(2_002, 60))).unwrap();
            let all = written_down(&calm);
            let window = 1 + draw(2_003, 70);
            let count = |now: u64| {
                let inside = |r: &&Request| r.at.0 <= now && r.at.0 + window > now;
                let (bad, good): (Vec<&Request>, Vec<&Request>) =
                    all.iter().filter(inside).partition(|r| !r.good);
                (bad.len() as u64, (bad.len() + good.len()) as u64)
            };
            let mut sliding = Sliding::new(calm, SimTime(window));
            for now in 0..=calm.end().0 {
                assert_eq!(sliding.upto(SimTime(now)), count(now), "seed {seed} at {now}");
            }
            let shares = all.iter().map(|r| count(r.at.0)).map(|(bad, all)| bad as f64 / all as f64);
            assert_eq!(worst_share(calm, SimTime(window)), shares.fold(0.0, f64::max), "seed {seed}");
        }
    }

    #[test]
    fn the_worst_window_is_found_wherever_it_lies() {
        let run = outage(280);
        assert_eq!(worst_share(among_hours(&run), seconds(28)), 1.0);
        let per_hour = worst_share(among_hours(&run), seconds(3_600));
        assert!((per_hour - 28.0 / 3_600.0).abs() < 1e-9, "28 s are 0.78 % of an hour: {per_hour}");
    }

    #[test]
    fn a_year_is_estimated_from_the_mean_outage_and_never_recovering_makes_it_a_best_case() {
        let run = |ms: f64, censored: bool| {
            let mut run = Measurement { faults: 1, faults_effective: 1, ..Measurement::default() };
            run.rto.first = Some(Span { ms, censored });
            run
        };
        let year = YearEstimate::new(&[run(6_000.0, false), run(8_000.0, false)], 12.0).unwrap();
        assert_eq!((year.outage_ms, year.outage_s_per_year, year.at_best), (7_000.0, 84.0, false));
        assert_eq!(
            year.words(),
            "12 failures a year of 7.0 s each: 84.0 s without writes, 99.99973 % available"
        );
        assert!(YearEstimate::new(&[run(6_000.0, true)], 12.0).unwrap().at_best);
        let mut lossy = run(6_000.0, false);
        lossy.rpo.writes = Some(1_300);
        let year = YearEstimate::new(&[lossy], 1.0).unwrap();
        assert_eq!(
            year.words(),
            "1 failure a year of 6.0 s each: 6.0 s without writes that last, 99.99998 % available, 1300 acknowledged \
             writes lost"
        );
        assert_eq!(YearEstimate::new(&[], 12.0), None);
    }
}
