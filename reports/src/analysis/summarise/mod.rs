//! Summarises the runs of a scenario, with one pass over the runs and one sort per metric.
//!
//! Runs in which a fault had no effect are counted but left out of percentiles. Safety is checked over every
//! run. Runs that never recovered stay in every percentile and count as longer than any other run.

pub mod gather;

pub use crate::result::{figure, recovery_target};

use crate::result::{
    BackupSummary, ClientsSummary, FailoverSummary, Incidence, LinearizableSummary, PhaseSummary,
    PhasesSummary, ReadSummary, RpoSummary, RtoSummary, RunLine, ScenarioSummary, SplitBrainSummary,
};
use firedrill_checkers::expect::aggregate::Percentiles;
use firedrill_checkers::measure::{Linearizability, LossCauses, Measurement};
use firedrill_checkers::samples::Samples;
use firedrill_checkers::stats::{Distribution, Frequency, Rate, Sample};
use gather::Gatherer;
use std::collections::BTreeMap;

/// Summarises `lines`, which must all belong to one scenario and backend. The verdict, the expectations and
/// the failures depend on the scenario, so the caller adds them.
pub fn summarise(lines: &[RunLine]) -> ScenarioSummary {
    let mut gatherer = Gatherer::default();
    lines.iter().for_each(|line| gatherer.add(line));
    gatherer.finish().0
}

impl ClientsSummary {
    /// Summarises what clients noticed in these runs.
    pub fn of(lines: &[RunLine]) -> ClientsSummary {
        summarise(lines).clients
    }
}

/// Summarises recovery times as percentiles, or returns an empty summary if there are none. An end of the p99's
/// confidence interval is `None` if it is unknown or only a lower bound. The caller sets the target.
pub(crate) fn rto(times: &Distribution) -> RtoSummary {
    let Some(p) = Percentiles::of(times) else { return RtoSummary::default() };
    let known = |sample: Option<Sample>| sample.filter(|s| !s.censored).map(|s| s.value);
    let (low, high) = times.interval(990);
    RtoSummary {
        p50: Some(p.p50),
        p90: Some(p.p90),
        p95: Some(p.p95),
        p99: Some(p.p99),
        max: Some(p.max),
        censored: u64::from(p.censored),
        samples: u64::from(p.samples),
        lower_bounds: p.lower_bounds,
        maxima: p.maxima,
        p99_low: known(low),
        p99_high: known(high),
        target: None,
    }
}

/// Summarises the phases. `times` holds their distributions by metric name, and `total` is the sum of all
/// recovery times.
pub(crate) fn phases(times: &BTreeMap<&str, Distribution>, total: f64) -> PhasesSummary {
    let one = |name: &str| times.get(name).and_then(|times| phase(times, total));
    PhasesSummary {
        detect: one("phases.detect"),
        elect: one("phases.elect"),
        fence: one("phases.fence"),
        promote: one("phases.promote"),
        redirect: one("phases.redirect"),
    }
}

fn phase(times: &Distribution, total: f64) -> Option<PhaseSummary> {
    if times.is_empty() {
        return None;
    }
    let share = (total > 0.0).then(|| times.sorted().iter().map(|s| s.value).sum::<f64>() / total);
    let at = |per_mille| times.quantile(per_mille).map(|q| q.value);
    Some(PhaseSummary { p50: at(500), p99: at(990), share })
}

/// Adds the lost writes of `more` to `sum`, for each cause.
pub(crate) fn add_causes(sum: &mut LossCauses, more: &LossCauses) {
    sum.unreplicated += more.unreplicated;
    sum.stale_primary += more.stale_primary;
    sum.storage += more.storage;
    sum.other += more.other;
}

/// Adds the data loss of one run to the maxima and totals in `sum`. A run whose loss is unknown adds no lost writes and
/// is counted in `runs_unknown`. A run in which only probes were lost counts as a run with loss.
pub(crate) fn add_loss(mut sum: RpoSummary, m: &Measurement) -> RpoSummary {
    let writes = m.rpo.writes.unwrap_or(0);
    sum.lost_writes_max = sum.lost_writes_max.max(m.rpo.lost_writes());
    sum.lasts_with_fault |= m.rpo.longest.is_some_and(|longest| longest.lasts_with_fault);
    sum.has_several_losses |= m.rpo.judges_longest && m.account.losses.len() > 1;
    sum.writes_max = sum.writes_max.max(m.rpo.writes);
    sum.bytes_max = sum.bytes_max.max(m.rpo.bytes);
    sum.span_ms_max = larger(sum.span_ms_max, m.rpo.span_ms);
    sum.longest_ms_max = larger(sum.longest_ms_max, m.rpo.longest.map(|loss| loss.length.ms));
    sum.judges_longest |= m.rpo.judges_longest;
    sum.probe_writes_max = sum.probe_writes_max.max(m.rpo.probe_writes);
    sum.runs_with_probe_loss_only += u64::from(writes == 0 && m.rpo.lost_any());
    sum.includes_probes |= !m.probes_apart && writes + m.reads.stale + m.rpo.duplicates > 0;
    sum.time_ms_max = larger(sum.time_ms_max, m.rpo.time_ms);
    sum.post_ms_max = larger(sum.post_ms_max, m.rpo.post_ms);
    sum.runs_with_loss += u64::from(m.rpo.lost_any());
    sum.runs_with_nothing_left += u64::from(m.rpo.everything);
    sum.writes_total += writes;
    add_causes(&mut sum.causes, &m.rpo.causes);
    sum.unknown_survived += m.rpo.unknown_survived;
    sum.unknown_vanished += m.rpo.unknown_vanished;
    sum.phantom_writes += m.rpo.phantom_writes;
    sum.duplicates += m.rpo.duplicates;
    sum.sent_again += m.rpo.sent_again;
    sum.runs_unknown += u64::from(m.rpo.writes.is_none());
    sum.runs_unresolved += u64::from(!m.rpo.unresolved.is_empty());
    sum.visible_only |= m.rpo.visible_only;
    sum
}

/// Returns the larger of two optional values. A value wins over `None`, and `b` is ignored unless it is
/// finite.
fn larger(a: Option<f64>, b: Option<f64>) -> Option<f64> {
    match (a, b.filter(|b| b.is_finite())) {
        (Some(a), Some(b)) => Some(a.max(b)),
        (a, b) => a.or(b),
    }
}

/// Adds the split-brain of one run to `sum`. Every run is counted under its grade, but `runs` counts only those from
/// grade 2 on, which means two writable primaries or a shared address.
pub(crate) fn add_split_brain(mut sum: SplitBrainSummary, m: &Measurement) -> SplitBrainSummary {
    let grade = m.split_brain.grade.min(4);
    sum.grade_max = sum.grade_max.max(grade);
    sum.ms_max = larger(Some(sum.ms_max), Some(m.split_brain.ms)).unwrap_or(sum.ms_max);
    sum.divergent_writes_max = sum.divergent_writes_max.max(m.split_brain.divergent_writes);
    sum.lost_writes_max = sum.lost_writes_max.max(m.split_brain.lost_writes);
    sum.runs += u64::from(grade >= 2);
    sum.runs_by_grade[usize::from(grade)] += 1;
    sum.runs_written_without_acknowledgement += u64::from(grade == 2 && m.split_brain.both_written);
    if let Some(shared) = &m.split_brain.shared_address {
        let all = sum.shared_address.get_or_insert_default();
        all.runs += 1;
        all.runs_without_two_primaries += u64::from(shared.grade_of_primaries < 2);
        all.runs_without_other_harm += u64::from(grade == 2 && !m.split_brain.both_written);
        if shared.ms > all.longest.ms {
            all.longest = shared.clone();
        }
    }
    sum
}

pub(crate) fn add_linearizable(mut sum: LinearizableSummary, m: &Measurement) -> LinearizableSummary {
    match m.linearizable {
        Linearizability::Holds => sum.holds += 1,
        Linearizability::Violated { .. } => sum.violated += 1,
        Linearizability::Unknown { .. } => sum.unknown += 1,
        Linearizability::NotChecked => sum.not_checked += 1,
    }
    sum
}

/// Adds the failovers of one run to `sum`. The count of wrong candidates stays `None` until a run has measured it.
pub(crate) fn add_failovers(mut sum: FailoverSummary, m: &Measurement) -> FailoverSummary {
    let count = u64::from(m.failover.count);
    sum.min = Some(sum.min.map_or(count, |min| min.min(count)));
    sum.max = sum.max.max(Some(count));
    sum.false_failovers += u64::from(m.failover.false_failovers);
    sum.missed += u64::from(m.failover.missed);
    sum.needless += u64::from(m.failover.needless);
    sum.unwanted += u64::from(m.failover.unwanted.unwrap_or(0));
    sum.flaps += u64::from(m.failover.flaps);
    sum.aborted += u64::from(m.failover.aborted);
    let wrong = m.failover.wrong_candidates.map(u64::from);
    sum.wrong_candidates =
        wrong.map(|wrong| wrong + sum.wrong_candidates.unwrap_or(0)).or(sum.wrong_candidates);
    sum
}

/// Adds the rate of each kind of bad failover. A kind that never occurred still gets an upper bound, which
/// depends on the number of faults and hours.
pub(crate) fn with_rates(sum: FailoverSummary, faults: u64, hours: f64) -> FailoverSummary {
    let counted = [
        ("false", Some(sum.false_failovers)),
        ("missed", Some(sum.missed)),
        ("needless", Some(sum.needless)),
        ("unwanted", Some(sum.unwanted)),
        ("flaps", Some(sum.flaps)),
        ("wrong_candidates", sum.wrong_candidates),
    ];
    let incidence = |events: u64| Incidence {
        per_fault: Rate::new(events.min(faults), faults),
        in_time: Frequency::new(events, hours),
    };
    let rates = counted.into_iter().filter_map(|(kind, n)| Some((kind.to_owned(), incidence(n?)))).collect();
    FailoverSummary { rates, ..sum }
}

pub(crate) fn add_reads(mut sum: ReadSummary, m: &Measurement) -> ReadSummary {
    sum.stale += m.reads.stale;
    sum.dirty += m.reads.dirty;
    sum.staleness_ms_max = larger(sum.staleness_ms_max, m.reads.staleness_max_ms);
    sum.answered += m.reads.answered;
    sum.versions_behind_max = sum.versions_behind_max.max(m.reads.versions_behind);
    sum
}

/// Backups and restores of all runs.
#[derive(Default)]
pub(crate) struct Backups {
    /// It is `None` until a run with backups is added.
    sum: Option<BackupSummary>,
    restore_rto_ms: Samples,
    restore_rpo_bytes: Samples,
    disaster_bytes: Samples,
}

impl Backups {
    /// Adds the backups and restores of one run. A run without backups changes nothing.
    pub(crate) fn add(&mut self, of_a_run: Option<&firedrill_checkers::backup::Backups>) {
        let Some(b) = of_a_run else { return };
        let sum = self.sum.get_or_insert_default();
        sum.proved += b.restorable;
        sum.refused += b.refused;
        sum.broken += b.broken_total;
        sum.restored += b.restored;
        if sum.first_broken.is_none() {
            sum.first_broken = b.broken.first().map(ToString::to_string);
        }
        let bytes = |bytes: Option<u64>| bytes.map(|bytes| bytes as f64);
        for (samples, value) in [
            (&mut self.restore_rto_ms, b.restore_rto_ms),
            (&mut self.restore_rpo_bytes, bytes(b.restore_rpo_bytes)),
            (&mut self.disaster_bytes, bytes(b.disaster_bytes)),
        ] {
            value.into_iter().for_each(|value| samples.push(Sample::exact(value)));
        }
    }

    pub(crate) fn summary(self) -> Option<BackupSummary> {
        Some(BackupSummary {
            restore_rto_ms: figure(self.restore_rto_ms.distribution()),
            restore_rpo_bytes: figure(self.restore_rpo_bytes.distribution()),
            disaster_bytes: figure(self.disaster_bytes.distribution()),
            ..self.sum?
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::Seed;
    use firedrill_checkers::expect::Expectation;
    use firedrill_checkers::measure::{Phases, Span};

    fn run(seed: u64, ms: f64, censored: bool) -> RunLine {
        let mut line = RunLine { seed: Seed(seed), ..RunLine::default() };
        line.measurement.rto.first = Some(Span { ms, censored });
        line
    }

    #[test]
    fn a_run_that_never_recovered_stays_in_every_percentile() {
        let mut lines: Vec<RunLine> = (0..300).map(|i| run(i, i as f64, false)).collect();
        lines.extend((300..310).map(|i| run(i, 70_000.0, true)));
        let rto = summarise(&lines).rto_ms;
        assert_eq!((rto.p50, rto.p99, rto.max), (Some(154.0), Some(70_000.0), Some(70_000.0)));
        assert_eq!((rto.censored, rto.samples, rto.p99_high), (10, 310, None));
        assert_eq!(rto.lower_bounds, ["p99", "max"]);
    }

    #[test]
    fn with_too_few_samples_a_percentile_is_the_maximum() {
        let lines: Vec<RunLine> = (1..=20).map(|i| run(i, i as f64, false)).collect();
        let rto = summarise(&lines).rto_ms;
        assert_eq!((rto.p50, rto.p90, rto.p99), (Some(10.0), Some(20.0), Some(20.0)));
    }

    #[test]
    fn inert_runs_are_counted_and_left_out_of_percentiles_but_not_of_safety() {
        let mut inert = run(2, 9_000.0, false);
        inert.inert = true;
        inert.measurement.split_brain.grade = 3;
        let summary = summarise(&[run(1, 10.0, false), inert]);
        assert_eq!((summary.runs, summary.inert, summary.rto_ms.max), (2, 1, Some(10.0)));
        assert_eq!((summary.split_brain.grade_max, summary.split_brain.runs), (3, 1));
    }

    #[test]
    fn what_never_went_wrong_has_the_rate_that_so_few_faults_leave_possible() {
        let mut lines: Vec<RunLine> = (1..=300).map(|i| run(i, 10.0, false)).collect();
        for line in &mut lines {
            line.measurement.faults_effective = 1;
            line.sim_seconds = 90.0;
        }
        lines[7].measurement.failover.flaps = 2;
        let rates = summarise(&lines).failovers.rates;
        let never = rates["false"];
        assert_eq!((never.per_fault.trials, never.per_fault.high), (300, 0.01));
        let hours = never.in_time.expect("7.5 hours");
        assert_eq!((hours.per_1000_hours, hours.high), (0.0, 400.0));
        assert_eq!(rates["flaps"].per_fault.events, 2);
        assert!(!rates.contains_key("wrong_candidates"), "nobody looked inside");
    }

    #[test]
    fn what_nobody_measured_is_none_and_never_zero() {
        let summary = summarise(&[RunLine::default()]);
        assert_eq!(summary.rto_ms.p50, None);
        assert_eq!(summary.rpo.writes_max, None);
        assert_eq!(summary.phases_ms.detect, None);
        assert_eq!(summarise(&[]).failovers.max, None);
        assert_eq!(summarise(&[]).cpu_seconds, None);
    }

    #[test]
    fn the_target_is_the_one_for_the_tail() {
        let target = |texts: &[&str]| {
            let parsed: Vec<Expectation> = texts.iter().map(|t| t.parse().unwrap()).collect();
            recovery_target(parsed.iter())
        };
        assert_eq!(target(&["rto.p50 <= 5s", "rto <= 30s", "rto.p99 <= 12s"]), Some(12_000.0));
        assert_eq!(target(&["rto.max < 30s", "rto.stable.p99 <= 1s"]), Some(30_000.0));
        assert_eq!(target(&["rto.p50 <= 5s", "rto.max >= 1s"]), None);
    }

    #[test]
    fn shares_of_the_phases_add_up_to_the_whole() {
        let mut line = run(1, 1_000.0, false);
        line.measurement.rto.phases = Phases {
            detect: Some(700.0),
            elect: Some(200.0),
            fence: None,
            promote: Some(0.0),
            redirect: Some(100.0),
        };
        let phases = summarise(&[line]).phases_ms;
        let sum: f64 = phases.named().iter().filter_map(|(_, _, p)| p.and_then(|p| p.share)).sum();
        assert!((sum - 1.0).abs() < 1e-9);
        assert_eq!(phases.fence, None);
    }
}
