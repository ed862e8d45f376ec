//! Lists every metric that an expectation can name. To add a metric, add one entry to this list.

use super::facts::{Entry, Facts, Need};
use super::open_ended::{alert, at_least_if, is_losing, is_open, is_unanswered, is_unavailable, phase};
use super::{probes, transactions};
use crate::measure::transactions::Kind;
use crate::measure::{Linearizability, Measurement, Span};
use crate::stats::Sample;
use crate::symptoms::{MetricFamily, Symptom};

/// A metric of a run.
#[derive(Clone, Copy, Debug)]
pub struct Metric {
    /// The name that expectations use.
    pub name: &'static str,
    /// Other names for the metric, such as its field in the JSON output.
    pub aliases: &'static [&'static str],
    /// The unit of the metric.
    pub unit: Unit,
    /// A one-line description for users.
    pub meaning: &'static str,
    /// How serious it is to break an expectation on this metric.
    pub gravity: Severity,
    /// How a run without a value for this metric is treated.
    pub absent: WhenMissing,
    /// How an expectation without an aggregation is evaluated.
    pub plain: DefaultAggregation,
    /// Reads the metric from the measurement of a run.
    pub read: fn(&Measurement) -> Option<Sample>,
}

/// The unit of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Milliseconds; written with `us`, `ms`, `s`, `m` or `h`.
    Time,
    /// Bytes; written with `B`, `kB`, `KiB`, `MB`, `MiB`, `GB` or `GiB`.
    Bytes,
    /// A plain number.
    Count,
    /// Yes or no.
    Flag,
}

/// How serious it is to break an expectation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// It is always a safety violation.
    Safety,
    /// It is a safety violation if the expectation forbids every occurrence (`rpo.writes == 0`), and a missed
    /// target if it sets a threshold.
    SafetyIfForbidden,
    /// It is a missed target.
    Target,
    /// It means that the system did not recover.
    NoProgress,
}

/// How a run without a value for a metric is treated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WhenMissing {
    /// There was nothing to measure, so the run is left out.
    LeftOut,
    /// The expectation cannot be checked in that run, so the verdict is at best inconclusive.
    Inconclusive,
}

/// How an expectation without an aggregation is evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefaultAggregation {
    /// The comparison must be true in each run.
    EachRun,
    /// The metric counts runs, so the comparison applies to its sum over all runs.
    Sum,
}

use DefaultAggregation::{EachRun, Sum};
use Need::{Queue, RecoveryChecks, RepeatedReads};
use Severity::{NoProgress, Safety, SafetyIfForbidden, Target};
use Symptom::{Application, Failover, Inconsistency, Loss, Outage, Redundancy, SideService, SplitBrain};
use Unit::{Bytes, Count, Flag, Time};
use WhenMissing::{Inconclusive, LeftOut};

/// The metric that a scenario must name in an expectation to pass with a fault that was cut short.
pub const SHORTENED: &str = "faults.shortened";

/// The metric that every scenario expects to be 0, unless one of its expectations names it.
pub const UNWRITTEN: &str = "reads.unwritten";

/// The metric of broken promises, which every scenario also expects to be 0 unless one of its expectations names it.
pub const BROKEN_PROMISES: &str = "transactions.broken";

/// The metric of the programs' own checks, which every scenario also expects to be 0 unless one of its expectations names it.
pub const FAILED_PROPERTIES: &str = "properties.failed";

/// The metric of the account's damage. Every scenario expects it to be 0, unless it names the metric or is meant to show harm.
pub const DAMAGE: &str = "damage";

/// The minimum of this metric counts all runs of a scenario together.
pub const UNREACHED_PROPERTIES: &str = "properties.unreached";

/// All metrics that expectations can name.
pub const METRICS: &[Metric] = &{
    let mut metrics = [ENTRIES[0].metric; ENTRIES.len()];
    let mut at = 0;
    while at < ENTRIES.len() {
        metrics[at] = ENTRIES[at].metric;
        at += 1;
    }
    metrics
};

/// Each metric with its [`Facts`], which the methods after its description set.
#[rustfmt::skip]
const ENTRIES: &[Entry] = &[
    metric("rto", &["rto.first", "rto_ms"], Time, Target, Inconclusive, EachRun, |m| span(m.rto.first),
        "time from the fault to the first successful write after the first failed one, in the worst shard; isolated clients do not count").of_rto(),
    metric("rto.longest", &[], Time, Target, Inconclusive, EachRun, |m| span(m.rto.longest.map(|it| it.counted)),
        "longest time after a fault in which no write to a shard was acknowledged, as the verdict rule counts it").of_rto()
        .without_bound_if(|m| m.rto.longest.is_some_and(|longest| longest.lasts_with_fault)),
    metric("rto.elapsed", &[], Time, Target, Inconclusive, EachRun, |m| span(m.rto.longest.map(|it| it.elapsed)),
        "like rto.longest, but including the time that the verdict rule excludes").of_rto(),
    metric("rto.client", &[], Time, Target, Inconclusive, EachRun, |m| span(m.rto.client),
        "longest outage of a single client of the workload that could reach the deployment").of_rto(),
    metric("rto.stable", &[], Time, Target, Inconclusive, EachRun, |m| span(m.rto.stable),
        "time from the fault to the end of the last outage").of_rto(),
    metric("rto.read", &[], Time, Target, LeftOut, EachRun, |m| span(m.rto.read),
        "like rto, for reads").of_rto().needs(RepeatedReads),
    metric("rto.cut_side", &[], Time, Target, LeftOut, EachRun, |m| span(m.rto.cut_side),
        "like rto, for the clients on the isolated side of a partition").of_rto(),
    metric("rto.write_gap", &["write_gap"], Time, Target, Inconclusive, EachRun, |m| span(m.rto.write_gap),
        "longest gap between two successful writes around or after the fault; use it for a planned switchover").of_rto(),
    metric("rto.unavail_total", &["unavail_total"], Time, Target, Inconclusive, EachRun, |m| at_least_if(is_unavailable(m), m.rto.unavail_total),
        "total duration of all outages of the worst shard").of_rto(),
    metric("rto.unavail_max", &["unavail_max"], Time, Target, Inconclusive, EachRun, |m| at_least_if(is_unavailable(m), m.rto.unavail_max),
        "longest single outage").of_rto(),
    metric("rto.weighted_mean", &[], Time, Target, Inconclusive, EachRun, |m| span(m.rto.weighted_mean),
        "rto of every shard, weighted by its traffic").of_rto(),
    metric("rto.after_heal", &[], Time, Target, LeftOut, EachRun, |m| span(m.rto.after_heal),
        "time from the end of the fault to the first successful write, if service returned only after the fault").of_rto(),
    metric("rto.redundancy", &[], Time, Target, LeftOut, EachRun, |m| span(m.rto.redundancy),
        "time from the fault until every replica was in sync again and an old primary's divergent data was replaced").of_rto(),
    metric("rto.resolution", &[], Time, Target, LeftOut, EachRun, |m| exact(m.rto.resolution_ms),
        "mean interval between probes, which is about the precision of the times").of_rto(),
    metric("rto.censored", &[], Count, Target, LeftOut, Sum, |m| count(m.rto.first.is_some_and(|s| s.censored)),
        "number of runs that had not recovered when they ended").of_rto(),
    metric("rto.outage", &["outage"], Flag, Target, LeftOut, EachRun, |m| count(m.rto.outage),
        "some write probe failed after the fault; without a fault, at any time").of_rto().harmful_if_true(),
    metric("clients.no_answer", &["clients.no_answer_ms"], Time, Target, Inconclusive, EachRun, |m| span(m.clients.no_answer),
        "longest time without an acknowledged write, worst shard, or with all clients of the workload waiting; isolated clients do not count")
        .shows(Outage),
    metric("clients.lost_later", &["clients.lost_later_ms"], Time, Target, Inconclusive, EachRun,
        |m| time_of_loss(m, m.clients.lost_later_ms), "like rpo.span, but 0 if nothing was lost").shows(Loss),
    metric("clients.longest_wait", &["clients.longest_wait_ms"], Time, Target, Inconclusive, EachRun,
        |m| span(m.clients.longest_wait), "longest time that one client of the workload waited for an answer").shows(Outage),
    metric("clients.longest_call", &["clients.longest_call_ms"], Time, Target, Inconclusive, EachRun,
        |m| span(m.clients.longest_call), "longest time that a single call of the workload took to succeed or fail").shows(Outage),
    metric("clients.unprovoked", &["clients.unprovoked_ms"], Time, Target, Inconclusive, EachRun,
        |m| span(m.clients.unprovoked), "longest time without an acknowledged write that began while no fault was active or still taking effect")
        .shows(Outage),
    metric("clients.unserved", &["clients.unserved_ms"], Time, Target, LeftOut, EachRun, |m| at_least_if(is_unanswered(m) || is_open(m.rto.read), m.clients.unserved_ms),
        "total time without answers to reads and writes, on average over several shards").shows(Outage),
    metric("phases.detect", &[], Time, Target, LeftOut, EachRun, |m| phase(m, exact(m.rto.judged_phases().detect)),
        "time from the fault until the primary was declared down").shows(Outage),
    metric("phases.elect", &[], Time, Target, LeftOut, EachRun, |m| phase(m, exact(m.rto.judged_phases().elect)),
        "time from the detection until the election was won").shows(Outage),
    metric("phases.fence", &[], Time, Target, LeftOut, EachRun, |m| phase(m, exact(m.rto.judged_phases().fence)),
        "time from the election until the old primary was fenced").shows(Outage),
    metric("phases.promote", &[], Time, Target, LeftOut, EachRun, |m| phase(m, exact(m.rto.judged_phases().promote)),
        "time from fencing until the new primary accepted writes").shows(Outage),
    metric("phases.redirect", &[], Time, Target, LeftOut, EachRun, |m| phase(m, exact(m.rto.judged_phases().redirect)),
        "time from the promotion until a client's write was acknowledged").shows(Outage),
    metric("phases.stabilise", &[], Time, Target, LeftOut, EachRun, |m| phase(m, span(m.rto.stabilise)),
        "time from the first acknowledged write until service was stable; not part of rto").shows(Outage),
    metric("rpo.writes", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(m.rpo.writes),
        "acknowledged writes of the workload that are missing from the authoritative final state").of_rpo().of_probes(probes::LOST_WRITES),
    metric("rpo.bytes", &[], Bytes, SafetyIfForbidden, Inconclusive, EachRun, |m| number(m.rpo.bytes),
        "their payload").of_rpo().of_probes(probes::LOST_WRITES),
    metric("rpo.probe_writes", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(m.rpo.probe_writes),
        "lost writes of the probes; they also break an expectation that forbids any loss").of_rpo(),
    metric("rpo.time", &["rpo.time_ms"], Time, SafetyIfForbidden, Inconclusive, EachRun, |m| loss_window(m, m.rpo.time_ms),
        "age of the oldest lost write at the fault").of_rpo(),
    metric("rpo.age", &["rpo.age_ms"], Time, Target, LeftOut, EachRun, |m| loss_window(m, age_of_loss(m)),
        "age of the oldest lost write when the new primary became writable").of_rpo(),
    metric("rpo.before_faults", &[], Time, SafetyIfForbidden, Inconclusive, EachRun, |m| exact(m.extra.get("rpo.before_faults").copied()),
        "age of the oldest lost write when the first of all faults began").of_rpo(),
    metric("rpo.before_host_crash", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| exact(m.extra.get("rpo.before_host_crash").copied()),
        "lost writes of the workload and the probes that the last `host_crash` does not explain; all of them if no machine was lost").of_rpo(),
    metric("rpo.holes", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| exact(m.extra.get("rpo.holes").copied()),
        "lost appends that were followed by a surviving append before any node stopped; a log that loses only its tail has none").of_rpo(),
    metric("rpo.post", &["rpo.post_ms"], Time, Target, LeftOut, EachRun, |m| at_least_if(is_losing(m), m.rpo.post_ms),
        "time from the fault to the last acknowledgement of a lost write, which is how long a stale primary kept accepting writes").of_rpo(),
    metric("rpo.span", &["rpo.span_ms"], Time, Target, Inconclusive, EachRun,
        |m| time_of_loss(m, m.rpo.span_ms.or((m.rpo.writes == Some(0)).then_some(0.0))),
        "length of the period in which the lost writes were acknowledged").of_rpo(),
    metric("rpo.longest", &[], Time, Target, Inconclusive, EachRun, longest_loss,
        "longest time from the last surviving write before a loss to its last lost write or its fault, as the verdict rule counts it")
        .of_rpo().without_bound_if(|m| m.rpo.longest.is_some_and(|longest| longest.lasts_with_fault)),
    metric("rpo.survived_between", &[], Count, Target, LeftOut, EachRun, |m| lost(m, m.rpo.survived_between),
        "surviving writes acknowledged after the first lost one: the loss has holes").of_rpo(),
    metric("rpo.visible_writes", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(m.rpo.visible_writes),
        "lost writes that a final read can miss").of_rpo().of_probes(probes::LOST_WRITES),
    metric("rpo.unreplicated", &[], Count, SafetyIfForbidden, LeftOut, EachRun, |m| lost(m, m.rpo.causes.unreplicated),
        "writes lost because they were acknowledged before the fault and not replicated").of_rpo().of_probes(probes::UNREPLICATED),
    metric("rpo.stale_primary", &[], Count, SafetyIfForbidden, LeftOut, EachRun, |m| lost(m, m.rpo.causes.stale_primary),
        "writes lost because a stale primary acknowledged them after the fault").of_rpo().of_probes(probes::LOST_BY_STALE_PRIMARY),
    metric("rpo.storage", &[], Count, SafetyIfForbidden, LeftOut, EachRun, |m| lost(m, m.rpo.causes.storage),
        "writes lost because the primary was restarted without its data").of_rpo().of_probes(probes::LOST_BY_STORAGE),
    metric("rpo.other", &[], Count, SafetyIfForbidden, LeftOut, EachRun, |m| lost(m, m.rpo.causes.other),
        "writes that the surviving line of primaries acknowledged and lost").of_rpo().of_probes(probes::LOST_OTHERWISE),
    metric("rpo.unknown_survived", &[], Count, Target, LeftOut, EachRun, |m| number(Some(m.rpo.unknown_survived)),
        "writes of unknown outcome that took effect").of_rpo(),
    metric("rpo.unknown_vanished", &[], Count, Target, LeftOut, EachRun, |m| number(Some(m.rpo.unknown_vanished)),
        "writes of unknown outcome that did not take effect").of_rpo(),
    metric("rpo.phantom_writes", &["phantom_writes"], Count, SafetyIfForbidden, LeftOut, EachRun,
        |m| number(Some(m.rpo.phantom_writes)), "writes reported as failed that took effect anyway")
        .of_rpo().of_probes(probes::PHANTOM_WRITES),
    metric("rpo.duplicates", &["duplicates"], Count, SafetyIfForbidden, LeftOut, EachRun,
        |m| number(Some(m.rpo.duplicates)), "writes that were applied twice").of_rpo().of_probes(probes::DUPLICATES),
    metric("rpo.unexpected", &[], Count, Safety, Inconclusive, EachRun, |m| number(m.rpo.unexpected),
        "values in a queue that no client sent; the workload `queue` expects none unless the scenario names this metric")
        .of_rpo().needs(Queue),
    metric("rpo.runs_with_loss", &[], Count, SafetyIfForbidden, Inconclusive, Sum,
        |m| m.rpo.writes.and(count(m.rpo.lost_any())), "number of runs that lost an acknowledged write of the workload or the probes")
        .of_rpo(),
    metric("split_brain.grade", &[], Count, Safety, LeftOut, EachRun, |m| number(Some(u64::from(m.split_brain.grade))),
        "0 none, 1 two roles, 2 two writable or two holders of an address, 3 both acknowledged, 4 diverged").shows(SplitBrain),
    metric("split_brain.ms", &["split_brain.time"], Time, Safety, LeftOut, EachRun, |m| exact(Some(m.split_brain.ms)),
        "time with two writable primaries, or with two machines that hold the same address").shows(SplitBrain),
    metric("split_brain.address", &[], Time, Safety, LeftOut, EachRun,
        |m| exact(Some(m.split_brain.shared_address.as_ref().map_or(0.0, |shared| shared.ms))),
        "time with two machines that hold the same address").shows(SplitBrain),
    metric("split_brain.divergent_writes", &[], Count, Safety, LeftOut, EachRun,
        |m| number(Some(m.split_brain.divergent_writes)), "acknowledged writes of the workload that are not in the surviving history")
        .shows(Loss).of_probes(probes::DIVERGENT_WRITES),
    metric("split_brain.lost_writes", &[], Count, Safety, LeftOut, EachRun, |m| number(Some(m.split_brain.lost_writes)),
        "lost writes, also of the probes, that were acknowledged while two primaries both acknowledged writes").shows(Loss),
    metric("split_brain.ack_window", &["split_brain.ack_window_ms"], Time, Safety, LeftOut, EachRun,
        |m| exact(m.split_brain.ack_window_ms), "time from the new primary's first acknowledgement to the old primary's last").shows(SplitBrain),
    metric("split_brain.runs", &[], Count, Safety, LeftOut, Sum, |m| count(m.split_brain.grade >= 2),
        "number of runs with two writable primaries, or with two machines that hold the same address").shows(SplitBrain),
    metric("failovers", &["failover.count", "failovers.count"], Count, Target, LeftOut, EachRun,
        |m| number(Some(u64::from(m.failover.count))), "promotions").shows(Failover),
    metric("crashes", &[], Count, SafetyIfForbidden, Inconclusive, EachRun,
        |m| number(m.programs.as_ref().map(|programs| programs.crashes.len() as u64)), "processes of real programs that crashed or exited with an error, other than by an injected fault")
        .shows(Redundancy),
    metric(FAILED_PROPERTIES, &[], Count, Safety, LeftOut, EachRun, |m| number(Some(m.properties().map_or(0, |it| it.failures().count() as u64))),
        "assertions of an Antithesis SDK and test commands that failed; they break safety unless the scenario names this metric")
        .shows(Symptom::Property),
    metric(UNREACHED_PROPERTIES, &[], Count, Target, Inconclusive, EachRun, |m| number(m.properties().map(|it| it.unreached())),
        "assertions that were never reached or never true, although they must be; `.min` counts all runs of the scenario together"),
    metric("false_failovers", &["failovers.false"], Count, Target, LeftOut, EachRun,
        |m| number(Some(u64::from(m.failover.false_failovers))), "promotions although the primary could serve").shows(Failover),
    metric("missed_failovers", &["failovers.missed"], Count, Target, LeftOut, EachRun,
        |m| number(Some(u64::from(m.failover.missed))), "long outages with a candidate alive and no promotion").shows(Outage),
    metric("needless_failovers", &["failovers.needless"], Count, Target, LeftOut, EachRun,
        |m| number(Some(u64::from(m.failover.needless))), "failovers for a fault that had healed before the primary was declared down").shows(Failover),
    metric("unwanted_failovers", &["failovers.unwanted"], Count, Target, LeftOut, EachRun,
        |m| number(m.failover.unwanted.map(u64::from)),
        "failovers that were false, needless, longer than the fault, or lost writes without a shorter outage").shows(Failover),
    metric("wrong_candidates", &["failovers.wrong_candidates"], Count, Target, Inconclusive, EachRun,
        |m| number(m.failover.wrong_candidates.map(u64::from)),
        "promotions of a node although another candidate held more acknowledged writes"),
    metric("flaps", &["failovers.flaps"], Count, Target, LeftOut, EachRun, |m| number(Some(u64::from(m.failover.flaps))),
        "promotions shortly after another one of the same shard").shows(Failover),
    metric("aborted_failovers", &["failovers.aborted"], Count, Target, LeftOut, EachRun,
        |m| number(Some(u64::from(m.failover.aborted))), "failovers that were started and aborted"),
    metric("reads.stale", &["stale_reads"], Count, SafetyIfForbidden, LeftOut, EachRun,
        |m| number(Some(m.reads.stale)), "reads of the workload that missed a write acknowledged before they began")
        .shows(Inconsistency).needs(RepeatedReads).of_probes(probes::STALE_READS),
    metric("reads.staleness", &["reads.staleness_ms"], Time, Target, LeftOut, EachRun,
        |m| exact(m.reads.staleness_max_ms), "largest age of a stale read").shows(Inconsistency).needs(RepeatedReads),
    metric("reads.stale_share", &[], Count, Target, LeftOut, EachRun,
        |m| exact((m.reads.answered > 0).then(|| m.reads.stale as f64 / m.reads.answered as f64)),
        "share of stale reads among the answered reads, from 0 to 1")
        .shows(Inconsistency).needs(RepeatedReads).fraction().of_probes(probes::STALE_READS),
    metric("reads.staleness_p99", &["reads.staleness_p99_ms"], Time, Target, LeftOut, EachRun,
        |m| exact(m.reads.staleness_p99_ms), "99th percentile of the ages of stale reads").shows(Inconsistency).needs(RepeatedReads),
    metric("reads.versions_behind", &[], Count, Target, LeftOut, EachRun, |m| number(Some(m.reads.versions_behind)),
        "most writes that a stale read missed").shows(Inconsistency).needs(RepeatedReads).of_probes(probes::STALE_READS),
    metric("reads.dirty", &["dirty_reads"], Count, SafetyIfForbidden, LeftOut, EachRun, |m| number(Some(m.reads.dirty)),
        "reads that showed a write which is not in the final state")
        .shows(Inconsistency).needs(RepeatedReads).of_probes(probes::DIRTY_READS),
    metric(UNWRITTEN, &[], Count, Safety, LeftOut, EachRun, |m| number(Some(m.reads.unwritten)),
        "reads that returned a value which no client wrote; they break safety unless the scenario names this metric")
        .shows(Inconsistency).needs(RepeatedReads),
    metric("sessions.read_your_writes", &[], Count, SafetyIfForbidden, Inconclusive, EachRun,
        |m| number(m.sessions.map(|s| s.read_your_writes)), "reads that missed an acknowledged append of their own client")
        .shows(Inconsistency).needs(RepeatedReads),
    metric("sessions.monotonic_reads", &[], Count, SafetyIfForbidden, Inconclusive, EachRun,
        |m| number(m.sessions.map(|s| s.monotonic_reads)), "reads that missed what their client had seen before")
        .shows(Inconsistency).needs(RepeatedReads),
    metric("sessions.causal", &[], Count, SafetyIfForbidden, Inconclusive, EachRun,
        |m| number(m.sessions.map(|s| s.causal)), "reads that missed something that their client could know of")
        .shows(Inconsistency).needs(RepeatedReads),
    metric("linearizable", &[], Flag, Safety, Inconclusive, EachRun, linearizable,
        "every key's history has a linearization").shows(Inconsistency).needs(RepeatedReads),
    metric("concurrent", &[], Count, Target, Inconclusive, EachRun, |m| number(m.concurrent),
        "acknowledged operations that began while another one on their key was open, if one of the two is a write").needs(RepeatedReads),
    metric(BROKEN_PROMISES, &[], Count, Safety, LeftOut, EachRun, |m| number(transactions::broken(m)),
        "anomalies of transactions that the server's promise or your demand forbids; they break safety unless the scenario names this metric")
        .shows(Inconsistency),
    metric("transactions.anomalies", &[], Count, Target, Inconclusive, EachRun, |m| number(transactions::cases(m, |_| true)),
        "anomalies of transactions of any kind, forbidden or not, also on replicas").shows(Inconsistency),
    metric("transactions.lost", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(transactions::lost(m)),
        "acknowledged commits that the final state lacks").shows(Loss),
    metric("transactions.lost_updates", &[], Count, SafetyIfForbidden, Inconclusive, EachRun,
        |m| number(transactions::of_kind(m, Kind::LostUpdate)),
        "transactions that appended to a list although another one had read the same version and appended to it (P4)").shows(Inconsistency),
    metric("transactions.read_skews", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(transactions::of_kind(m, Kind::ReadSkew)),
        "cycles of transactions with one anti-dependency (G-single), as a lower bound").shows(Inconsistency),
    metric("transactions.write_skews", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(transactions::of_kind(m, Kind::WriteSkew)),
        "cycles with two anti-dependencies in a row (G2-item), as a lower bound").shows(Inconsistency),
    metric("transactions.long_forks", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(transactions::of_kind(m, Kind::LongFork)),
        "cycles with several anti-dependencies, but no two in a row (G-nonadjacent), also on replicas, as a lower bound").shows(Inconsistency),
    metric("transactions.stale_reads", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(transactions::stale_reads(m)),
        "transactions on the write path that missed a commit acknowledged before they began").shows(Inconsistency),
    metric("transactions.two_holders", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(transactions::of_kind(m, Kind::TwoHolders)),
        "updates under a lock that another holder of that lock has overwritten").shows(Inconsistency),
    metric("transactions.concurrent", &[], Count, Target, Inconclusive, EachRun, |m| number(transactions::concurrent(m)),
        "judged transactions that began while another one used one of their keys, if one of the two appends to it"),
    metric("replica_reads.stale", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(Some(transactions::replicas(m)?.stale)),
        "reads from replicas or through a read port that missed a commit acknowledged before they began").shows(Inconsistency),
    metric("replica_reads.staleness", &["replica_reads.staleness_ms"], Time, Target, Inconclusive, EachRun,
        |m| exact(Some(transactions::replicas(m)?.staleness_ms_max.unwrap_or(0.0))), "largest age of a stale read from a replica or a read port, and 0 if none was stale")
        .shows(Inconsistency),
    metric("replica_reads.without_own_write", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(transactions::without_own_write(m)),
        "reads from replicas or through a read port that missed a commit of their own client").shows(Inconsistency),
    metric("converged", &[], Flag, NoProgress, Inconclusive, EachRun, |m| m.converged.and_then(count),
        "at the end of the run, all replicas that should run are up and have the same data, and writes are served")
        .shows(Redundancy).needs(RepeatedReads),
    metric("whole", &[], Flag, NoProgress, Inconclusive, EachRun, |m| m.whole.as_ref()?.holds.and_then(count),
        "full recovery: at the end, the original redundancy is back, and all members run, replicate and agree on one primary")
        .shows(Redundancy).needs(RecoveryChecks),
    metric("whole.after", &["whole.after_ms"], Time, Target, Inconclusive, EachRun, |m| span(m.whole.as_ref()?.after),
        "longest time from a fault until the deployment had fully recovered").shows(Redundancy).needs(RecoveryChecks),
    metric("whole.watched", &["whole.watched_ms"], Time, Target, Inconclusive, EachRun, |m| span(m.whole.as_ref()?.watched),
        "time for which the load continued after the full recovery").shows(Redundancy).needs(RecoveryChecks),
    metric(DAMAGE, &[], Count, NoProgress, LeftOut, EachRun, |m| number(Some(m.account.damage.len() as u64)),
        "things that are worse after the recovery than before the fault; they fail the run unless the scenario names this metric")
        .shows(Symptom::Damage),
    metric("steady_state.changed", &[], Count, NoProgress, Inconclusive, EachRun, |m| exact(Some(m.steady_state.as_ref()?.changed()? as f64)),
        "containers of `probe.steady_state` that have changed permanently, except for accepted changes").shows(SideService),
    metric("size.fits", &[], Flag, NoProgress, Inconclusive, EachRun, |m| count(m.data.as_ref()?.exceeded.is_empty()),
        "by calculation, the declared data and writes fit the limits of memory and buffers").shows(Redundancy),
    metric("application.rto", &[], Time, Target, Inconclusive, EachRun, |m| span(m.application.as_ref()?.recovery),
        "longest time from a fault until the checks of the application no longer failed or waited").shows(Application),
    metric("application.outage", &[], Time, Target, Inconclusive, EachRun, |m| span(Some(m.application.as_ref()?.outage?.counted)),
        "longest outage of the application's checks, as the verdict rule counts it").shows(Application)
        .without_bound_if(|m| m.application.iter().flat_map(|application| application.outage).any(|longest| longest.lasts_with_fault)),
    metric("application.delay", &[], Time, Target, Inconclusive, EachRun, |m| span(m.application.as_ref()?.delay),
        "like application.rto, but measured from the return of the database or DNS, or from the end of a quiet time").shows(Application),
    metric("application.recovers", &[], Flag, NoProgress, Inconclusive, EachRun, |m| count(!m.application.as_ref()?.recovery?.censored),
        "the checks of the application pass again at the end").shows(Application),
    metric("application.violations", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(m.application.as_ref()?.violations),
        "answers of the application that broke one of its invariants").shows(Inconsistency),
    metric("runbook.succeeds", &[], Flag, NoProgress, Inconclusive, EachRun, |m| m.runbooks_succeed.and_then(count),
        "every command of the faults `runbook` and `restore` has succeeded").shows(Loss),
    metric("restore.loss", &[], Time, Target, Inconclusive, EachRun, |m| span(m.restore.as_ref()?.worst_loss()),
        "age of the restored data when the data nodes were lost, and at least the time between two backups").shows(Loss),
    metric("restore.holes", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| number(m.restore.as_ref()?.holes),
        "writes that the restored data lacks although it has later ones").shows(Loss),
    metric("restore.rto", &[], Time, Target, Inconclusive, EachRun, |m| span(m.restore.as_ref()?.total_time()),
        "time from the loss of the data nodes to the first write after the restore, plus the time that was calculated for the real data").shows(Outage),
    metric("restore.least_time", &[], Time, Target, Inconclusive, EachRun, |m| span(m.restore.as_ref()?.least_time()),
        "the same, or only the measured time if the size of the real data is not known").shows(Outage),
    metric("stuck", &[], Count, NoProgress, LeftOut, Sum, |m| count(m.stuck),
        "number of runs that served no successful write after the last heal, or none in their last 5 s or more").shows(Outage),
    metric("nodes_down", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| exact(m.extra.get("nodes_down").copied()),
        "data nodes and arbiters that are not running at the end"),
    metric("digests", &[], Count, NoProgress, Inconclusive, EachRun, |m| exact(m.extra.get("digests").copied()),
        "different answers to `probe.digest` among the copies of one shard, if at least two copies answer"),
    metric("failed_digests", &[], Count, NoProgress, Inconclusive, EachRun, |m| exact(m.extra.get("failed_digests").copied()),
        "running data nodes on which `probe.digest` answers with an error"),
    metric("sentinels.primaries", &[], Count, NoProgress, Inconclusive, EachRun, |m| exact(m.extra.get("sentinels.primaries").copied()),
        "different primaries that sentinels name at the end, if any of them answers; measured only in containers and pods")
        .shows(Redundancy),
    metric("shared_epochs", &[], Count, NoProgress, Inconclusive, EachRun, |m| exact(m.extra.get("shared_epochs").copied()),
        "primaries that end with the same epoch as another primary, of any shard"),
    metric("last_fault.write_gap", &[], Time, Target, Inconclusive, EachRun, |m| at_least_if(is_unanswered(m), m.extra.get("last_fault.write_gap").copied()),
        "longest time without an acknowledged write probe while the last fault lasted, or after it if it is a command"),
    metric("last_fault.failovers", &[], Count, Target, Inconclusive, EachRun, |m| exact(m.extra.get("last_fault.failovers").copied()),
        "promotions in that time after which the node acknowledged writes"),
    metric("load.operations", &["operations"], Count, Target, LeftOut, EachRun, |m| number(Some(m.load.operations)),
        "operations invoked by the workload"),
    metric("load.ok", &[], Count, Target, LeftOut, EachRun, |m| number(Some(m.load.ok)),
        "of these, acknowledged"),
    metric("load.failed", &[], Count, Target, LeftOut, EachRun, |m| number(Some(m.load.failed)),
        "operations of the workload that certainly failed"),
    metric("load.unknown", &[], Count, Target, LeftOut, EachRun, |m| number(Some(m.load.unknown)),
        "operations of the workload with an unknown outcome"),
    metric("load.write_p50", &["load.write_p50_ms"], Time, Target, LeftOut, EachRun, |m| exact(m.load.write_p50_ms),
        "median write latency before the first fault"),
    metric("load.write_p99", &["load.write_p99_ms"], Time, Target, LeftOut, EachRun, |m| exact(m.load.write_p99_ms),
        "99th percentile of write latency before the first fault"),
    metric("load.messages", &["messages"], Count, Target, LeftOut, EachRun, |m| number(Some(m.load.messages)),
        "messages sent between nodes"),
    metric("cost.messages_per_write", &[], Count, Target, LeftOut, EachRun, |m| exact(m.cost.messages_per_write),
        "messages sent per acknowledged write"),
    metric("cost.bytes_per_write", &[], Bytes, Target, LeftOut, EachRun, |m| exact(m.cost.bytes_per_write),
        "bytes sent per acknowledged write"),
    metric("cost.write_amplification", &[], Count, Target, LeftOut, EachRun, |m| exact(m.cost.write_amplification),
        "bytes between data nodes per payload byte of acknowledged writes"),
    metric("cost.write_p999", &["cost.write_p999_ms"], Time, Target, LeftOut, EachRun, |m| exact(m.cost.write_p999_ms),
        "99.9th percentile of write latency before the first fault"),
    metric("cost.write_p99_in_backup", &["cost.write_p99_in_backup_ms"], Time, Target, LeftOut, EachRun,
        |m| exact(m.cost.write_p99_in_backup_ms),
        "99th percentile of write latency while a backup was copied, before the first fault"),
    metric("cost.renewals_per_second", &[], Count, Target, LeftOut, EachRun, |m| exact(m.cost.renewals_per_second),
        "renewals of leases per second"),
    metric("alerts.ratio", &[], Count, Target, LeftOut, EachRun, |m| alert(m, |s| s.ratio_after_ms),
        "1: the rule `more than 1 % of 5 minutes bad, for 10 minutes` fires, assuming no errors before and after the run"),
    metric("alerts.burn_rate", &[], Count, Target, LeftOut, EachRun,
        |m| alert(m, |s| s.burn_rate_after_ms),
        "1: a burn rate of 14.4 over an hour and five minutes of 99.95 % fires"),
    metric("alerts.burn_rate_after", &[], Time, Target, LeftOut, EachRun,
        |m| exact(m.service.as_ref().and_then(|s| s.burn_rate_after_ms)), "time from the first bad request to the burn-rate alert"),
    metric("slo.budget_used", &[], Count, Target, LeftOut, EachRun, |m| at_least_if(is_unanswered(m), m.service.map(|s| s.budget_used)),
        "share of the 99.95 % budget of 30 days that the bad requests use; 1 is all of it"),
    metric("slo.hour_bad_share", &[], Count, Target, LeftOut, EachRun, |m| at_least_if(is_unanswered(m), m.service.map(|s| s.hour_bad_share)),
        "largest share of bad requests in an hour, assuming no errors before and after the run"),
    metric("slo.minute_latency", &[], Time, Target, LeftOut, EachRun, |m| of_service(m, |s| s.minute_latency_ms),
        "largest mean latency of acknowledged operations in a minute"),
    metric("backup.broken", &[], Count, SafetyIfForbidden, Inconclusive, EachRun, |m| of_backup(m, |b| Some(b.broken_total)),
        "violated backup invariants: wrong states, open chains, gaps, early listings"),
    metric("backup.listed", &[], Count, Target, LeftOut, EachRun, |m| of_backup(m, |b| Some(b.listed)),
        "backups listed at the end"),
    metric("backup.restorable", &[], Count, Target, LeftOut, EachRun, |m| of_backup(m, |b| Some(b.restorable)),
        "points that were restored and compared at the end"),
    metric("backup.refused", &[], Count, Target, LeftOut, EachRun, |m| of_backup(m, |b| Some(b.refused)),
        "points that a restore refused at the end"),
    metric("backup.restored", &[], Count, Target, LeftOut, EachRun, |m| of_backup(m, |b| Some(b.restored)),
        "requested restores that produced a state"),
    metric("backup.restore_level", &[], Count, Target, LeftOut, EachRun, |m| of_backup(m, |b| b.restore_level),
        "how far the worst restore was verified: 2 restored, 3 compared with the source's digest"),
    metric("backup.restore_rto", &["backup.restore_rto_ms"], Time, Target, LeftOut, EachRun,
        |m| exact(m.backup.as_ref().and_then(|backup| backup.restore_rto_ms)), "time from the restore request until the state was restored and verified"),
    metric("backup.restore_rpo_writes", &[], Count, Target, LeftOut, EachRun, |m| of_backup(m, |b| b.restore_rpo_writes),
        "writes acknowledged before the restore request that the restored state lacks").of_probes(probes::LOST_BY_RESTORE),
    metric("backup.restore_rpo_bytes", &[], Bytes, Target, LeftOut, EachRun, |m| of_backup(m, |b| b.restore_rpo_bytes),
        "their payload").of_probes(probes::LOST_BY_RESTORE),
    metric("backup.disaster_writes", &[], Count, Target, LeftOut, EachRun, |m| of_backup(m, |b| b.disaster_writes),
        "acknowledged writes that a disaster at the end would cost").of_probes(probes::LOST_BY_DISASTER),
    metric("backup.disaster_bytes", &[], Bytes, Target, LeftOut, EachRun, |m| of_backup(m, |b| b.disaster_bytes),
        "their payload").of_probes(probes::LOST_BY_DISASTER),
    metric("faults.injected", &["faults"], Count, Target, LeftOut, EachRun, |m| number(Some(u64::from(m.faults))),
        "faults injected"),
    metric("faults.effective", &[], Count, Target, LeftOut, EachRun, |m| number(Some(u64::from(m.faults_effective))),
        "faults with a proven effect"),
    metric(SHORTENED, &[], Count, Target, LeftOut, EachRun, |m| number(Some(m.shortened.len() as u64)),
        "faults that `heal_at` or the end of the run cut short; only an expectation about this metric allows them"),
];

/// An expectation that is written with one of these aliases has this family and symptom, instead of those of its metric. They decide
/// which accepted risks cover it.
const IRREGULAR_ALIASES: &[(&str, MetricFamily, Option<Symptom>)] = &[
    ("write_gap", MetricFamily::Other, Some(Outage)),
    ("unavail_total", MetricFamily::Other, Some(Outage)),
    ("unavail_max", MetricFamily::Other, Some(Outage)),
    ("outage", MetricFamily::Other, None),
    ("phantom_writes", MetricFamily::Other, None),
    ("duplicates", MetricFamily::Other, None),
    ("failovers.missed", MetricFamily::Other, Some(Failover)),
    ("failovers.wrong_candidates", MetricFamily::Other, Some(Failover)),
    ("failovers.aborted", MetricFamily::Other, Some(Failover)),
];

#[expect(clippy::too_many_arguments, reason = "one line of the list above, in the order of its columns")]
const fn metric(
    name: &'static str,
    aliases: &'static [&'static str],
    unit: Unit,
    gravity: Severity,
    absent: WhenMissing,
    plain: DefaultAggregation,
    read: fn(&Measurement) -> Option<Sample>,
    meaning: &'static str,
) -> Entry {
    Entry::new(Metric { name, aliases, unit, meaning, gravity, absent, plain, read })
}

/// Finds a metric by its name or an alias.
pub fn find(name: &str) -> Option<&'static Metric> {
    METRICS.iter().find(|metric| metric.name == name || metric.aliases.contains(&name))
}

/// Returns the facts of the metric with this name or alias.
pub(super) fn facts(name: &str) -> Option<Facts> {
    let entry = ENTRIES.iter().find(|it| it.metric.name == name || it.metric.aliases.contains(&name))?;
    match IRREGULAR_ALIASES.iter().find(|(alias, ..)| *alias == name) {
        Some(&(_, family, symptom)) => Some(Facts { family, symptom, ..entry.facts }),
        None => Some(entry.facts),
    }
}

fn span(span: Option<Span>) -> Option<Sample> {
    span.map(|span| Sample { value: span.ms, censored: span.censored })
}

/// A server that returns without its data needs no successor, so the age of such a loss counts until the fault.
fn age_of_loss(m: &Measurement) -> Option<f64> {
    if m.rpo.everything { m.rpo.age_ms.or(m.rpo.time_ms) } else { m.rpo.age_ms }
}

/// If everything was lost, the window ends only because the load began there. A deployment that had run for longer would have
/// lost more, so the value is a lower bound.
fn loss_window(measurement: &Measurement, ms: Option<f64>) -> Option<Sample> {
    ms.map(|value| Sample { value, censored: measurement.rpo.everything })
}

fn time_of_loss(measurement: &Measurement, ms: Option<f64>) -> Option<Sample> {
    at_least_if(measurement.rpo.everything || is_losing(measurement), ms)
}

fn longest_loss(measurement: &Measurement) -> Option<Sample> {
    let length = measurement.rpo.longest?.length;
    at_least_if(length.censored || is_losing(measurement), Some(length.ms))
}

fn exact(value: Option<f64>) -> Option<Sample> {
    value.map(Sample::exact)
}

fn number(value: Option<u64>) -> Option<Sample> {
    value.map(|value| Sample::exact(value as f64))
}

fn of_service(measurement: &Measurement, read: impl Fn(&crate::slo::Service) -> f64) -> Option<Sample> {
    exact(measurement.service.as_ref().map(read))
}

fn of_backup(
    measurement: &Measurement,
    read: impl Fn(&crate::backup::Backups) -> Option<u64>,
) -> Option<Sample> {
    number(measurement.backup.as_ref().and_then(read))
}

fn count(holds: bool) -> Option<Sample> {
    Some(Sample::exact(f64::from(u8::from(holds))))
}

/// Returns the count for one cause of loss, but only if the loss itself is known.
fn lost(measurement: &Measurement, writes: u64) -> Option<Sample> {
    measurement.rpo.writes.map(|_| Sample::exact(writes as f64))
}

fn linearizable(measurement: &Measurement) -> Option<Sample> {
    match measurement.linearizable {
        Linearizability::Holds => count(true),
        Linearizability::Violated { .. } => count(false),
        Linearizability::NotChecked | Linearizability::Unknown { .. } => None,
    }
}
