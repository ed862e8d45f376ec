//! Defines the measurements of one run. They are plain numbers and verdicts, small enough to keep for every
//! seed.
//!
//! Times are milliseconds of true time. `None` means *not measured* or *does not exist*, and never stands
//! for 0.

pub mod account;
mod rule;
pub mod steady_state;
pub mod transactions;

pub use rule::{LeftOut, LongestLoss, LongestOutage};

use crate::linear::levels::Levels;
use crate::record::roll_calls::{Flaw, Growth};
use serde::{Deserialize, Serialize};

/// Everything measured in one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
// The traits are implemented in `account::upgrade`, with the functions that this derives.
#[serde(remote = "Self")]
pub struct Measurement {
    /// Everything that went wrong.
    #[serde(default = "crate::measure::account::Account::missing")]
    pub account: crate::measure::account::Account,
    /// Recovery as clients saw it.
    pub rto: Rto,
    /// The outages that clients noticed, whether or not their writes survived.
    #[serde(default)]
    pub clients: Clients,
    /// Loss of acknowledged writes.
    pub rpo: Rpo,
    /// Whether there were two primaries at the same time, and with what result.
    pub split_brain: SplitBrain,
    /// Number and quality of the failovers.
    pub failover: FailoverQuality,
    /// Stale and dirty reads.
    pub reads: ReadQuality,
    /// The operations of the workload and their outcomes.
    pub load: Load,
    /// What the service costs in messages and bytes.
    #[serde(default)]
    pub cost: Cost,
    /// How alert rules and service level agreements rate the run. It is `None` if every probe was good or
    /// there were no probes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<Service>,
    /// The results of backups and restores, or `None` if the system has no backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<crate::backup::Backups>,
    /// Whether the history is linearizable.
    pub linearizable: Linearizability,
    /// The acknowledged operations that began while another one on their key was open, if one of the two is a write. It is `None`
    /// for a queue, and in runs that an earlier release stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concurrent: Option<u64>,
    /// The results of the transactions, if the scenario asks for them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Box<transactions::Transactions>>,
    /// Violations of session guarantees and causal order, or `None` if they were not checked.
    #[serde(default)]
    pub sessions: Option<crate::sessions::Sessions>,
    /// Whether all replicas of each shard hold the same data, and writes succeed again, after the quiet tail
    /// (the last part of the run, in which all faults are healed).
    pub converged: Option<bool>,
    /// A description of how the final states of the nodes differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disagreement: Option<String>,
    /// Whether the deployment had its redundancy again at the end. It is `None` if the scenario does not ask for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Whole>,
    /// The recovery of the user's application, if the run had checks for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub application: Option<Application>,
    /// The comparison of the other containers with their steady state, if the scenario asks for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steady_state: Option<steady_state::SteadyState>,
    /// The first restore of real programs from their backup, if the run had one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restore>,
    /// Whether every command of the run's runbooks and restores has succeeded, if it had any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runbooks_succeed: Option<bool>,
    /// Whether the system failed to recover: after the last fault healed, either no write probe was good, or
    /// the probes began to fail again and still failed when the run ended.
    pub stuck: bool,
    /// Whether no request ever succeeded, although clients had been sending requests for a while before the
    /// first fault. Such a system does not work even without faults.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never_served: bool,
    /// The number of injected faults.
    pub faults: u32,
    /// The number of faults with a proven effect.
    pub faults_effective: u32,
    /// One sentence for each fault of the scenario that `heal_at` or the end of the run cut short.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shortened: Vec<String>,
    /// The faults in the order of their injection.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub strikes: Vec<crate::injections::InjectedFault>,
    /// Whether the measurements from the history agree with the simulator's ground truth. It is `None` if
    /// there is no ground truth.
    pub truth_agrees: Option<bool>,
    /// System-specific metrics by name, such as the write gap of a switchover or the time of a restore.
    pub extra: std::collections::BTreeMap<String, f64>,
    /// A sentence for each fact of `probe.evidence` that the run has not shown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_evidence: Vec<String>,
    /// A sentence for each limit of that evidence, such as a volume that was spared. These do not keep the run from passing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limits_of_evidence: Vec<String>,
    /// The work that was still in progress when the run ended. A longer run would show its outcome.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub under_way: Vec<String>,
    /// The work that was abandoned before it was finished.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub given_up: Vec<String>,
    /// The error that clients reported during their longest outage, if that outage was long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients_reported: Option<String>,
    /// Whether the counts of writes and reads are the workload's alone. It is false in runs that an earlier release stored, whose
    /// counts include the probes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub probes_apart: bool,
    /// The real programs of a run on the backend `binary`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub programs: Option<crate::record::programs::Programs>,
    /// The data with which those programs were tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<Box<TestedData>>,
}

/// The data with which real programs were tested. All sizes are in bytes, and are those of one data node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TestedData {
    /// The data that the server really held before the run, by its own account.
    pub held: Option<u64>,
    /// The size of the files that it had written by then.
    pub files: Option<u64>,
    /// The writes that the clients and the probes began in each second.
    pub writes_per_second: f64,
    /// The value of `--data-size`.
    pub data_size: Option<u64>,
    /// The value of `--write-rate`.
    pub write_rate: Option<u64>,
    /// Whether clients waited for a data node to start, which takes longer with more data.
    pub recovery_grows: bool,
    /// Whether the time until the deployment had fully recovered includes a start, or the return of a replaced primary.
    pub whole_grows: bool,
    /// The longest stretch of each kind of work on the declared data.
    pub work: Vec<crate::record::data::Work>,
    /// The time of a full copy that the declared writes would have made necessary, although the run had none.
    pub calculated_copy_ms: Option<f64>,
    /// The limits that the run would have exceeded with the declared figures.
    pub exceeded: Vec<crate::record::data::Limit>,
    /// The servers that computed for long in no virtual time. This depends on the host.
    pub computed: std::collections::BTreeSet<String>,
    /// The busy containers that their CPU limits have slowed down.
    #[serde(skip_serializing_if = "std::collections::BTreeSet::is_empty")]
    pub throttled: std::collections::BTreeSet<String>,
}

impl TestedData {
    /// Adds another run of the same scenario.
    pub fn add(&mut self, other: &TestedData) {
        self.recovery_grows |= other.recovery_grows;
        self.whole_grows |= other.whole_grows;
        self.calculated_copy_ms = self.calculated_copy_ms.or(other.calculated_copy_ms);
        self.computed.extend(other.computed.iter().cloned());
        self.throttled.extend(other.throttled.iter().cloned());
        self.exceeded
            .extend(Vec::from_iter(other.exceeded.iter().filter(|it| !self.exceeded.contains(it)).cloned()));
        other.work.iter().for_each(|work| self.add_work(*work));
    }

    /// Keeps a stretch of work if it is the longest of its kind.
    pub fn add_work(&mut self, work: crate::record::data::Work) {
        match self.work.iter_mut().find(|own| own.kind == work.kind) {
            Some(own) if own.ms() < work.ms() => *own = work,
            Some(_) => {}
            None => self.work.push(work),
        }
    }
}

impl Measurement {
    /// The properties that the real programs have checked themselves.
    pub fn properties(&self) -> Option<&crate::record::properties::Properties> {
        self.programs.as_ref()?.properties.as_ref()
    }

    /// Returns whether an injected fault had no effect, so that the run did not test what the scenario
    /// describes. Such runs are counted but left out of percentiles. Safety violations in them still count.
    pub fn inert(&self) -> bool {
        self.faults_effective < self.faults
    }

    /// Why the real programs of the run could not be simulated. Nothing else is measured in such a run.
    pub fn problems(&self) -> &[String] {
        self.programs.as_ref().map_or(&[], |programs| &programs.problems)
    }
}

/// The redundancy of the deployment before the first fault and after the last.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Whole {
    /// Whether it was whole at the end, or `None` if the faults left no time to check that.
    pub holds: Option<bool>,
    /// The longest time from a fault until it was whole again.
    pub after: Option<Span>,
    /// How long the load went on after it was whole again. A failure after that time would not have shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watched: Option<Span>,
    /// The ways in which it was not whole at the end.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flaws: Vec<Flaw>,
    /// The ways in which it was not whole before any fault.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub flaws_at_start: Vec<Flaw>,
    /// The lists of the servers that have grown since the start.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub grown: Vec<Growth>,
}

/// The recovery of the user's application beside that of its database, after the fault from which it recovered last.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Application {
    /// The service whose check recovered last.
    pub service: String,
    /// Whether the database stands for a managed one.
    pub is_managed: bool,
    /// The time of the run at which that fault began.
    pub began_ms: f64,
    /// The time from that fault until the database took writes again. It is `None` if no client asked the database itself.
    pub database: Option<Span>,
    /// The time from that fault until no check failed any more.
    pub recovery: Option<Span>,
    /// The time of the run from which the application could have worked, because the database and the name server did.
    pub possible_ms: f64,
    /// The longest time from such a moment until no check failed any more. It is `None` if the database never returned.
    pub delay: Option<Span>,
    /// The longest time from a fault until no check failed any more, as the verdict rule counts it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<LongestOutage>,
    /// The same for each service that is checked, or that has stalled.
    #[serde(skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub outages_of_checks: std::collections::BTreeMap<String, LongestOutage>,
    /// The number of the checks that began after `possible_ms` and failed.
    pub late_failures: u64,
    /// The error of the one in their middle, or else that of an earlier check.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub error: String,
    /// The reason why the checks that passed at the end prove nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
    /// Whether the times are those of a container that had exited or waited on a dead connection, and not those of a check.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_stall: bool,
    /// The number of the answers that broke an invariant. It is `None` without an invariant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub violations: Option<u64>,
}

impl Application {
    /// Whether its recovery took longer. One that had not ended counts as the longest.
    pub fn is_worse_than(&self, other: &Application) -> bool {
        let length = |it: &Application| it.recovery.map(|span| (span.censored, span.ms));
        length(self) > length(other)
    }
}

/// The result of a restore after the loss of all data nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Restore {
    /// Whether one of its commands has failed.
    pub has_failed: bool,
    /// The time from the loss until a write succeeded again.
    pub took: Option<Span>,
    /// The time that the user's real data would add, from the size and the rates that the user has given.
    pub calculated_ms: Option<f64>,
    /// The time from the newest write that came back to the loss. It is a lower bound if none came back.
    pub age: Option<Span>,
    /// The time from one backup to the next.
    pub cycle_ms: f64,
    /// The writes that are missing although later ones came back.
    pub holes: Option<u64>,
    /// Whether no write is missing, although the last backup must be older than some.
    pub has_kept_data: bool,
    /// Whether it should bring back an earlier moment. `age` then counts up to that moment, and `cycle_ms` is 0.
    pub is_to_point: bool,
    /// Whether writes from after that moment came back. They count as `holes`.
    pub is_past_point: bool,
}

impl Restore {
    /// The loss at the worst moment of the cycle, which is just before a backup, or the measured loss if that is larger.
    pub fn worst_loss(&self) -> Option<Span> {
        self.age.map(|age| Span { ms: age.ms.max(self.cycle_ms), ..age })
    }

    /// The time that the restore takes at least. Without the size of the real data, that is the measured time alone.
    pub fn least_time(&self) -> Option<Span> {
        self.total_time().or(self.took)
    }

    /// The measured time and the calculated one together.
    pub fn total_time(&self) -> Option<Span> {
        self.took.zip(self.calculated_ms).map(|(took, more)| Span { ms: took.ms + more, ..took })
    }
}

/// A duration that may not have ended before the run did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Span {
    /// The length in milliseconds. If `censored` is set, this is the length observed so far.
    pub ms: f64,
    /// Whether the duration had not ended when the run did, so that the true value is larger.
    pub censored: bool,
}

impl Span {
    /// Returns the longer of two durations. If either has not ended, it may yet become the longer one, so the result is a
    /// lower bound.
    pub fn longer(self, other: Span) -> Span {
        Span { ms: self.ms.max(other.ms), censored: self.censored || other.censored }
    }
}

/// Recovery time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Rto {
    /// The time from the fault to the first good write after the first bad one, in the worst shard. Clients
    /// that the fault cut off do not count.
    ///
    /// If no probe failed, the time is 0 and `outage` is false. It is `None` if there was no fault or no
    /// probe to observe it.
    pub first: Option<Span>,
    /// Whether any write probe failed after the fault. In a run without faults, a failure at any time counts.
    pub outage: bool,
    /// The time from the fault to the end of the last bad window, which is a period in which too many probes
    /// failed.
    pub stable: Option<Span>,
    /// The recovery time of read probes, defined like `first`.
    pub read: Option<Span>,
    /// The recovery time of the clients that the fault cut off, defined like `first`.
    pub cut_side: Option<Span>,
    /// The total length of the bad windows of the worst shard.
    pub unavail_total: Option<f64>,
    /// The longest gap between two good writes after the fault, which measures a planned switchover. In a run
    /// without faults it covers the whole run, which measures a rolling restart.
    pub write_gap: Option<Span>,
    /// The phases of `first`. If there was a failover, they add up to exactly `first`.
    pub phases: Phases,
    /// The reason why the recovery time could not be measured, if it could not.
    pub not_observable: Option<String>,
    /// The length of the longest bad window.
    #[serde(default)]
    pub unavail_max: Option<f64>,
    /// The mean of `first` over all shards, weighted by the writes that clients sent to each. With one shard
    /// it equals `first`.
    #[serde(default)]
    pub weighted_mean: Option<Span>,
    /// The mean interval between two probes of the worst shard. The times are accurate to about this much.
    #[serde(default)]
    pub resolution_ms: Option<f64>,
    /// The journal index of the fault from which `first` is measured, or `None` if there was no fault.
    #[serde(default)]
    pub fault: Option<u32>,
    /// The number of other faults that began during the outage of `first`. The outage is still attributed to
    /// the earlier fault.
    #[serde(default)]
    pub overlapping_faults: u32,
    /// The time from the heal of that fault to the first good write, if service returned only after the heal.
    #[serde(default)]
    pub after_heal: Option<Span>,
    /// The time from that fault until every replica was in sync with a primary. It is `None` if no node
    /// reports its replication state.
    #[serde(default)]
    pub redundancy: Option<Span>,
    /// The time from the first good write until service was steady, which is the end of the last bad window
    /// of the same fault and shard.
    #[serde(default)]
    pub stabilise: Option<Span>,
    /// The longest outage of any shard. It is `None` if no probe was sent after the first fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longest: Option<LongestOutage>,
    /// The longest outage of a single client of the workload that was not isolated from the deployment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<Span>,
    /// Whether the scenario is judged by `longest`, as the standard drills are, and not by `first`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub judges_longest: bool,
}

impl Rto {
    /// Returns the write gap minus the interval between two probes, or 0 if no probe was missed. This
    /// measures an outage when there is no fault to count from, as in a rolling restart.
    pub fn outage_in_gap(&self) -> Option<Span> {
        let gap = self.write_gap?;
        let apart = self.resolution_ms.unwrap_or(0.0);
        let missed = gap.censored || gap.ms > 1.5 * apart;
        Some(Span { ms: if missed { gap.ms - apart } else { 0.0 }, ..gap })
    }
}

/// The outages that clients noticed. Clients that a fault cut off do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Clients {
    /// The longest time without an acknowledged write probe in the worst shard, or `all_waited` if that is
    /// longer. It is `None` if there were no write probes.
    pub no_answer: Option<Span>,
    /// The same as [`Rpo::span_ms`], but 0 if nothing was lost. It is `None` if the final state is unknown.
    pub lost_later_ms: Option<f64>,
    /// The longest time that one client of the workload waited for an answer, or `None` if there is no
    /// workload.
    pub longest_wait: Option<Span>,
    /// The longest time that a single call of the workload took to succeed or fail, including the retries of the client library.
    /// `None`: there is no workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longest_call: Option<Span>,
    /// The longest time without an acknowledged write that began while no fault was active or still unfolding.
    pub unprovoked: Option<Span>,
    /// When `unprovoked` began, measured from the start of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unprovoked_from_ms: Option<f64>,
    /// The longest time in which all clients of the workload were waiting for an answer. It is `None` if no
    /// such time exceeded the deadline of a probe.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub all_waited: Option<AllWaited>,
    /// The total time in which read and write probes got no answer, averaged over the shards. It is `None` if
    /// there is only one shard or there were no probes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unserved_ms: Option<f64>,
}

/// A period in which every client of the workload waited and none got an answer.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct AllWaited {
    /// The length of the period.
    pub span: Span,
    /// The number of waiting clients, which is all that were not cut off.
    pub clients: u32,
    /// The number of clients that were cut off.
    pub cut_off: u32,
}

/// The consecutive phases of one recovery, in milliseconds. A phase that the protocol does not have is
/// `None`. Without a failover, only `redirect` is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Phases {
    /// The time from the fault until the deciding node or group declared the primary dead.
    pub detect: Option<f64>,
    /// The further time until a node won the right to fail over.
    pub elect: Option<f64>,
    /// The further time until the old primary was known to be fenced.
    pub fence: Option<f64>,
    /// The further time until the new primary accepted writes.
    pub promote: Option<f64>,
    /// The further time until a client's write was acknowledged.
    pub redirect: Option<f64>,
}

impl Phases {
    /// Returns the sum of the phases in whole microseconds, the unit in which they are measured. Returns
    /// `None` if no phase is known.
    pub fn total_us(&self) -> Option<u64> {
        let phases = [self.detect, self.elect, self.fence, self.promote, self.redirect];
        phases.into_iter().flatten().map(|ms| (ms * 1_000.0).round() as u64).reduce(|sum, us| sum + us)
    }
}

/// Loss of acknowledged writes. Counts are those of the workload unless their name begins with `probe`. Times also use the probes,
/// which make them more exact.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Rpo {
    /// The number of acknowledged writes that are missing from the authoritative final state, or `None` if
    /// the final state is unknown.
    pub writes: Option<u64>,
    /// Why the final state is unknown, as a clause such as `no data node was running when the run ended`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown_because: Option<String>,
    /// The payload bytes of the lost writes.
    pub bytes: Option<u64>,
    /// The age of the oldest lost write at the time of the fault. It is 0 if all lost writes were
    /// acknowledged after the fault.
    pub time_ms: Option<f64>,
    /// Age of the oldest lost write when the new primary became writable.
    pub age_ms: Option<f64>,
    /// The time from the fault to the last acknowledgement of a lost write. It shows how long a stale primary
    /// kept accepting writes.
    pub post_ms: Option<f64>,
    /// The time from the first acknowledgement of a lost write to the last, summed over the periods of loss.
    #[serde(default)]
    pub span_ms: Option<f64>,
    /// The longest loss of any shard. It is `None` if the final state is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longest: Option<LongestLoss>,
    /// Whether the scenario is judged by `longest`, as the standard drills are, and not by `span_ms`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub judges_longest: bool,
    /// The number of separate periods in which lost writes were acknowledged.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub periods: u64,
    /// The number of surviving writes that were acknowledged after the first lost one. If there are any, the
    /// loss is not just the newest writes.
    #[serde(default)]
    pub survived_between: u64,
    /// Whether a shard lost every write that was acknowledged up to its last lost write.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub everything: bool,
    /// The number of lost writes that a final read can detect. For a register, these are the writes that no
    /// later surviving write overwrote.
    pub visible_writes: Option<u64>,
    /// Lost writes by cause.
    pub causes: LossCauses,
    /// The number of writes with an unknown outcome that are in the final state.
    pub unknown_survived: u64,
    /// The number of writes with an unknown outcome that are not in the final state.
    pub unknown_vanished: u64,
    /// The number of writes that were reported as failed but are in the final state.
    pub phantom_writes: u64,
    /// Whether the workload wrote registers, where an overwritten write cannot be seen to be lost.
    pub visible_only: bool,
    /// The number of extra copies of writes in the final state, as when a retry is applied twice.
    #[serde(default)]
    pub duplicates: u64,
    /// The number of duplicates that the client library had resent.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub sent_again: u64,
    /// The number of values in a queue that no client had sent. It is `None` for other workloads, and if the queue was not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unexpected: Option<u64>,
    /// If a shard still had several primaries at the end, this lists the loss for each choice of the
    /// authoritative one.
    #[serde(default)]
    pub unresolved: Vec<RpoChoice>,
    /// The number of acknowledged probe writes that are missing, or `None` if the final state is unknown.
    #[serde(default)]
    pub probe_writes: Option<u64>,
    /// Lost writes of the probes by cause.
    #[serde(default, skip_serializing_if = "LossCauses::is_empty")]
    pub probe_causes: LossCauses,
    /// Writes of the probes that were reported as failed and are in the final state.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub probe_phantom_writes: u64,
    /// Writes of the probes that were applied twice.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub probe_duplicates: u64,
}

impl Rpo {
    /// Returns the number of all lost writes, of the workload and the probes. Results show this count. It is `None` if the final
    /// state is unknown.
    pub fn lost_writes(&self) -> Option<u64> {
        Some(self.writes? + self.probe_writes.unwrap_or(0))
    }

    /// Whether an acknowledged write of the workload or of the probes is known to be lost.
    pub fn lost_any(&self) -> bool {
        self.writes > Some(0) || self.probe_writes > Some(0)
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The loss of one shard if a given node is taken as authoritative.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RpoChoice {
    /// Name of the node taken as authoritative.
    pub node: String,
    /// Acknowledged writes missing from its final state.
    pub writes: u64,
    /// The payload bytes of these writes.
    pub bytes: u64,
}

/// The numbers of lost writes, by the cause of the loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LossCauses {
    /// Writes that the primary acknowledged before the fault and had not replicated when it failed.
    pub unreplicated: u64,
    /// Writes that a primary acknowledged after the fault that led to its replacement.
    pub stale_primary: u64,
    /// Writes that were lost because a surviving primary or its successor restarted without data that its
    /// disk should have kept, as after a wiped disk or a failed sync.
    #[serde(default)]
    pub storage: u64,
    /// Writes that a surviving primary acknowledged and that were lost for another reason.
    pub other: u64,
}

impl LossCauses {
    fn is_empty(&self) -> bool {
        *self == LossCauses::default()
    }
}

/// The extent to which there were two primaries at the same time. Two machines that hold the same address count
/// as grade 2.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SplitBrain {
    /// The severity: 0 means no split-brain, 1 that two nodes had the primary role, 2 that both accepted
    /// writes, 3 that both acknowledged writes, and 4 that their histories diverged.
    pub grade: u8,
    /// The time spent at grade 2 or above.
    pub ms: f64,
    /// The number of acknowledged workload writes on the branch of history that did not survive.
    pub divergent_writes: u64,
    /// The number of acknowledged probe writes on the branch of history that did not survive.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub probe_divergent_writes: u64,
    /// The number of lost writes, of the workload and the probes, that were acknowledged while two primaries both acknowledged writes.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub lost_writes: u64,
    /// The time from the new primary's first acknowledgement to the old primary's last one, if that came
    /// later.
    pub ack_window_ms: Option<f64>,
    /// The first sixteen periods with two writable primaries, in the shard that had two for the longest time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub intervals: Vec<Interval>,
    /// Whether both primaries took a write while they were writable together, or one of them took a write that is lost. A write
    /// counts if it may have had an effect, even where its client got an error.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub both_written: bool,
    /// The address that two machines held at once, if there was one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_address: Option<SharedAddress>,
}

/// An address that two machines held at the same time. If that happened more than once, this names the longest case.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SharedAddress {
    /// The address, as `10.1.0.100`.
    pub address: String,
    /// The machine that held it first, and the other one.
    pub machines: [String; 2],
    /// The total time in which two machines held this or another address.
    pub ms: f64,
    /// The grade of split-brain that the run has without the addresses.
    pub grade_of_primaries: u8,
    /// The time with two writable primaries.
    pub ms_of_primaries: f64,
}

impl SplitBrain {
    /// Whether two primaries were writable at once, but clients wrote to at most one of them and lost nothing there.
    pub fn is_harmless(&self) -> bool {
        self.grade == 2 && !self.both_written && self.lost_writes == 0 && self.shared_address.is_none()
    }
}

/// A part of a run, in milliseconds from its start.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Interval {
    /// The start of the interval.
    pub from_ms: f64,
    /// The end of the interval.
    pub until_ms: f64,
}

/// How many failovers there were and whether they were justified.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FailoverQuality {
    /// The number of promotions after the start of the workload.
    pub count: u32,
    /// The number of promotions while the old primary was alive and could serve its clients.
    pub false_failovers: u32,
    /// The number of long outages without a promotion although a candidate was alive.
    pub missed: u32,
    /// The number of promotions that followed another one of the same shard within the flap window.
    pub flaps: u32,
    /// The number of failovers that were started and then aborted.
    pub aborted: u32,
    /// The number of failovers for a fault that had healed before the primary was declared dead.
    #[serde(default)]
    pub needless: u32,
    /// The number of failovers that were false or needless, made clients wait longer than the fault itself
    /// lasted, or lost writes without restoring service sooner. It is `None` in stored runs that lack this
    /// count.
    #[serde(default)]
    pub unwanted: Option<u32>,
    /// The number of promotions of a node while another candidate held more acknowledged writes. It is `None`
    /// if the states of the nodes are unknown.
    #[serde(default)]
    pub wrong_candidates: Option<u32>,
    /// Whether the run had no failover, although a replica took the primary role during the longest outage
    /// and then lost it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// What prevented a failover during the longest outage. It is set only if the run had no failover and the
    /// records show the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hindrance: Option<FailoverBlocker>,
    /// The first few reasons for not failing over that real servers logged during the longest outage. It is
    /// empty if the run had a failover.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub logged_reasons: Vec<LoggedReason>,
}

/// A reason for not failing over, in the words of a server's log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LoggedReason {
    /// The nodes that logged this line, or one that differs only in its numbers.
    pub nodes: Vec<String>,
    /// The text of the first of these lines.
    pub text: String,
}

/// Why no replica was promoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailoverBlocker {
    /// The requirement of a failover that was not met.
    pub at: FailoverRequirement,
    /// The kind of node that votes on failovers.
    pub voters: Voters,
    /// The number of voters that were down or cut off for more than half of the last part of the outage (its
    /// second half, but at most a minute).
    pub down: u32,
    /// The total number of voters.
    pub of: u32,
}

/// A requirement of a failover. Each variant describes what is the case when its requirement is not met.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailoverRequirement {
    /// No replica was up.
    Replicas,
    /// No majority of the voters was up.
    Majority,
    /// No node suspected the primary.
    Suspicion,
    /// Too few other nodes agreed with the suspicion.
    Verdict,
    /// No node won the votes of a majority.
    Election,
    /// No replica was fit to be promoted.
    Choice,
    /// No replica was allowed to stand for election, which comes before any vote.
    Candidacy,
    /// The primary was back before it was declared down.
    Time,
    /// There was no reason to fail over, because the primary was up the whole time.
    Reason,
    /// A failover was not the problem: the primary was up, but lacked replicas to confirm its writes.
    Confirmation,
    /// No replica could be promoted, because `replica-priority` 0 forbids it.
    Priority,
    /// No replica had been connected to its primary recently enough.
    Link,
    /// The chosen replica did not take the primary role.
    Promotion,
    /// Too few sentinels were outside TILT mode to form a quorum.
    Tilt,
}

/// The kind of node that votes on failovers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Voters {
    /// The sentinels.
    Sentinels,
    /// The primaries of all shards.
    Primaries,
    /// Coordinators, of which one leads and decides alone.
    Coordinators,
}

/// Stale and dirty reads. The figures are those of the workload unless their name begins with `probe`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReadQuality {
    /// Reads that were answered.
    #[serde(default)]
    pub answered: u64,
    /// Reads that missed a write acknowledged before they began.
    pub stale: u64,
    /// The largest age of a stale read.
    pub staleness_max_ms: Option<f64>,
    /// The 99th percentile of the age of stale reads, or the maximum if there are fewer than 299.
    #[serde(default)]
    pub staleness_p99_ms: Option<f64>,
    /// The largest number of writes to its key that one stale read missed.
    #[serde(default)]
    pub versions_behind: u64,
    /// Reads that returned a write which is not in the final state, so that a client saw data that was later
    /// lost.
    #[serde(default)]
    pub dirty: u64,
    /// Reads of any kind that returned a value which no client had tried to write to that key.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unwritten: u64,
    /// Stale reads of the probes.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub probe_stale: u64,
    /// Dirty reads of the probes.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub probe_dirty: u64,
}

/// The operations of the workload and their outcomes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Load {
    /// Operations invoked by the workload.
    pub operations: u64,
    /// Operations that were acknowledged.
    pub ok: u64,
    /// Operations that certainly failed.
    pub failed: u64,
    /// Operations whose outcome is unknown.
    pub unknown: u64,
    /// The median latency of writes that were acknowledged before the first fault.
    pub write_p50_ms: Option<f64>,
    /// The 99th percentile of the latency of those writes.
    pub write_p99_ms: Option<f64>,
    /// Messages sent between nodes.
    pub messages: u64,
    /// The number of unacknowledged operations for each error that clients got. This separates rejections by
    /// a limit or a circuit breaker from other failures.
    #[serde(default)]
    pub refusals: std::collections::BTreeMap<crate::record::Failure, u64>,
}

/// What the service costs, over the whole run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cost {
    /// The messages sent per acknowledged write, including those of clients.
    pub messages_per_write: Option<f64>,
    /// The bytes sent per acknowledged write, including those of clients.
    pub bytes_per_write: Option<f64>,
    /// Bytes between data nodes per payload byte of acknowledged writes.
    pub write_amplification: Option<f64>,
    /// The 99.9th percentile of the latency of writes acknowledged before the first fault. It requires at
    /// least 1,000 such writes.
    pub write_p999_ms: Option<f64>,
    /// The 99th percentile of the latency of writes that were sent while a backup was being copied and were
    /// acknowledged before the first fault. It requires at least 100 such writes.
    #[serde(default)]
    pub write_p99_in_backup_ms: Option<f64>,
    /// Lease renewals per second, measured from the first renewal to the end of the run.
    #[serde(default)]
    pub renewals_per_second: Option<f64>,
}

/// Verdict over the whole history of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Linearizability {
    /// Not checked.
    #[default]
    NotChecked,
    /// Every key has a linearization.
    Holds,
    /// At least one key has no linearization.
    Violated {
        /// Name of the key.
        key: String,
        /// A one-line description of the kind of violation and the operations that prove it.
        why: String,
        /// The weaker consistency levels that still hold. It is `None` if they were not checked or the
        /// history is too large to grade.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        levels: Option<Box<Levels>>,
    },
    /// The search used up its budget before it reached a verdict.
    Unknown {
        /// A description of how far the search got.
        why: String,
    },
}

/// How common alert rules and service level agreements rate one run, assuming that the hours around it had no
/// errors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Service {
    /// The time from the first bad request until the rule "more than 1 % of 5 minutes bad, for 10 minutes"
    /// fires, or `None` if it never does.
    pub ratio_after_ms: Option<f64>,
    /// The time from the first bad request until the alert for a burn rate of 14.4 over both an hour and five
    /// minutes fires, or `None` if it never does.
    pub burn_rate_after_ms: Option<f64>,
    /// The fraction of the error budget (99.95 % over 30 days) that the bad requests use.
    pub budget_used: f64,
    /// The largest share of bad requests in any hour. The agreement allows 0.1 %.
    pub hour_bad_share: f64,
    /// The largest mean latency of acknowledged operations in any minute. The agreement allows 200 ms.
    pub minute_latency_ms: f64,
}
