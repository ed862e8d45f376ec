//! The meter measures how a run affected its clients. It is a pure function of the [`Records`], so a stored
//! run can be measured again, and the same code measures a run over real sockets.
//!
//! Each module answers one question:
//!
//! | Module | Question |
//! |---|---|
//! | `rule` | Which outages, losses and split-brains does the account have? |
//! | `rto` | How long did clients have no good write or read, per shard and per side of a partition? |
//! | `clients` | How long did clients get no answers, or answers for writes that were later lost? |
//! | `all_waited` | When were all clients of the workload waiting? |
//! | `windows` | During which periods was the service degraded? |
//! | `consequences` | Which fault was still unfolding when an outage began? |
//! | `phases` | How long did each phase of a recovery take? |
//! | `redundancy` | When was every replica in sync again? |
//! | `full_recovery` | Did the deployment get its redundancy back? |
//! | `rpo` | Which acknowledged writes are missing at the end, and why? |
//! | `split_brain` | Were there two primaries, and did that do harm? |
//! | `addresses` | When did two machines hold the same address? |
//! | `quality` | Were the failovers justified? |
//! | `blocker` | Why was there no failover? |
//! | `unfinished` | What was still in progress at the end? |
//! | `reads` | Were reads stale or dirty? |
//! | `load` | How many operations were there, and how fast were they answered? |
//! | [`twin`] | How does the same run go without the fault? |
//!
//! All modules use these definitions:
//!
//! - A write is *acknowledged* if its client was told that it took effect.
//! - A write *survives* if it is in the authoritative final state.
//! - Outside `rule`, a probe is *good* if it was acknowledged within [`MeterOptions::deadline`] and, if it is a write,
//!   survives. So for the metric `rto`, acknowledgements from a primary whose writes are later lost do not end an outage.
//!
//! Everything is computed in whole microseconds and converted to milliseconds for the results.

mod application;
mod availability;
mod consequences;
mod data;
mod failover;
mod full_recovery;
pub(crate) mod index;
pub(crate) mod load;
mod restore;
mod rule;
mod sentinels;
pub mod twin;
pub(crate) mod unfinished;

#[cfg(test)]
mod tests;

use crate::injections::is_inert;
use crate::measure::account::{Account, Outage};
use crate::measure::{Linearizability, Measurement, Rpo, Voters};
use crate::record::{Fact, NodeIndex, Operation, Purpose, Records, SENT_AGAIN, SimTime};
pub use availability::windows;
use availability::{clients, redundancy, rto};
use data::{reads, rpo};
pub use failover::addresses::{AddressConflict, address_conflicts};
use failover::{blocker, quality, split_brain};
use firedrill_contract::terms::CompactSort;
use index::Run;
pub use sentinels::FOLLOWED_PRIMARY;
use std::collections::BTreeMap;

/// The settings of the meter. All durations are in [`SimTime`].
#[derive(Clone, Debug, PartialEq)]
pub struct MeterOptions {
    /// A probe that takes longer than this counts as failed. The default is 500 ms. To measure a planned
    /// switchover, it must be well below the expected gap.
    pub deadline: SimTime,
    /// A bin is bad if its share of good probes is below this fraction of the share before the first fault,
    /// in thousandths. The default is 990.
    pub theta_per_mille: u32,
    /// The width of the time bins from which bad windows are built. The default is 100 ms.
    pub bin: SimTime,
    /// Bad bins that are closer together than this form one bad window. The default is 1 s.
    pub merge: SimTime,
    /// The length of the calm window, the period before the first fault in which the background error rate is
    /// measured. The default is 10 s.
    pub calm: SimTime,
    /// An outage is not attributed to a fault that has healed and has had no consequence for this long, such as
    /// a restart or a change of roles. The default is 30 s.
    pub horizon: SimTime,
    /// How long a client still counts as cut off after its cut ends, to allow for reconnecting and backing
    /// off. The default is 5 s.
    pub rejoin: SimTime,
    /// A shard has missed a failover if it has no good writes for this long, a candidate is alive, and no
    /// node is promoted. The default is 30 s.
    pub missed_after: SimTime,
    /// Two promotions in one shard within this time count as a flap. The default is 60 s.
    pub flap_window: SimTime,
    /// Which operations are used to measure recovery.
    pub basis: Basis,
    /// The kind of node that votes on failovers. By default it is unknown, and a missing failover is not
    /// explained.
    pub voters: Option<Voters>,
    /// The `resolution` of the scenario's probes. With one, a wait for more than half of it is an outage, even if the probe
    /// succeeds before its deadline. By default there is none.
    pub resolution: Option<SimTime>,
    /// The interval of the regular probes, if there are further ones during outages. By default all probes are regular.
    pub regular_interval: Option<SimTime>,
    /// The scenario's RTO, which a long fault outlasts. The default is 30 s.
    pub objective: SimTime,
}

impl Default for MeterOptions {
    fn default() -> Self {
        MeterOptions {
            deadline: SimTime(500_000),
            theta_per_mille: 990,
            bin: SimTime(100_000),
            merge: SimTime(1_000_000),
            calm: SimTime(10_000_000),
            horizon: SimTime(30_000_000),
            rejoin: SimTime(5_000_000),
            missed_after: SimTime(30_000_000),
            flap_window: SimTime(60_000_000),
            basis: Basis::Probes,
            voters: None,
            resolution: None,
            regular_interval: None,
            objective: SimTime(30_000_000),
        }
    }
}

/// Which operations the recovery time is read from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Basis {
    /// The probes. They are open-loop, which means that they do not wait for answers, so they cannot miss an
    /// outage.
    #[default]
    Probes,
    /// The workload itself, for histories without probes. A closed-loop client sends nothing while it is
    /// blocked, so it under-reports outages (coordinated omission). The results are lower bounds.
    Workload,
}

/// Measures one run. The linearizability verdict is left as `NotChecked`, because a separate checker provides
/// it.
pub fn measure(records: &Records, options: &MeterOptions) -> Measurement {
    measure_with_survivors(records, options).0
}

/// Returns the node of each shard whose final state is authoritative.
pub(crate) fn survivors(records: &Records) -> Vec<Option<NodeIndex>> {
    Run::new(records, &MeterOptions::default()).finals.survivors()
}

/// Measures one run, and also returns its [`survivors`]. Linearizability, session guarantees, the size of the data and
/// the evidence are left empty for [`crate::judge::measure`].
pub(crate) fn measure_with_survivors(
    records: &Records,
    options: &MeterOptions,
) -> (Measurement, Vec<Option<NodeIndex>>) {
    let run = Run::new(records, options);
    // This step copies the probes, which take much memory in a long run. It comes first, so that its copy is freed before the next.
    let outages = rule::outage::measure(&run);
    let probes = rto::Probes::collect(&run);
    let windows = windows::all(&run, &probes);
    // The age of lost writes and the reason for a missing failover refer to the same fault as the recovery time.
    let (mut rto, reference_fault) = rto::measure(&run, &probes, &windows);
    rto.longest = outages.longest;
    rto.client = rule::client::longest_outage(&run);
    let (load, cost) = load::measure(&run);
    let unfinished::UnfinishedWork { under_way, given_up } = unfinished::find(&run, &rto);
    let (rpo, losses) = rpo::measure(&run, &reference_fault);
    let (split_brains, lost_to_split_brain) = rule::split_brain::list(&run);
    let of_checks = application::outages(&run, &outages.excused);
    let application = application::measure(records, &of_checks);
    let mut account = Account::default();
    account.outages = outages.listed;
    account
        .outages
        .extend(of_checks.into_iter().filter(|outage| outage.elapsed_ms() >= Outage::LISTED_FROM_MS));
    account.outages.compact_sort_by(|earlier, later| earlier.start_ms.total_cmp(&later.start_ms));
    account.losses = losses;
    account.split_brains = split_brains;
    let clients = clients::measure(&run, &probes, &rpo);
    let stopped_node = full_recovery::missing_data_node(records).map(|name| format!("{name} is not running"));
    let disagreement = run.finals.disagreement(&run).or(stopped_node.clone());
    let measured = Measurement {
        account,
        concurrent: None,
        transactions: None,
        steady_state: None,
        missing_evidence: Vec::new(),
        limits_of_evidence: Vec::new(),
        data: None,
        strikes: crate::injections::strikes(records),
        application,
        restore: restore::measure(&run),
        runbooks_succeed: restore::runbooks_succeed(records),
        rpo,
        // This marks the stored format: the counts of writes and reads leave the probes out, which older results did not.
        probes_apart: true,
        programs: records.programs.as_ref().map(crate::record::programs::Programs::measured),
        split_brain: split_brain::measure(&run, lost_to_split_brain),
        clients_reported: clients::reported(&run, &probes, &clients),
        clients,
        failover: quality::measure(&run, &windows, &reference_fault),
        reads: reads::measure(&run),
        load,
        cost,
        service: crate::slo::Service::of(records, &probes.requests(&run)),
        backup: crate::backup::judge(records),
        linearizable: Linearizability::NotChecked,
        sessions: None,
        converged: run
            .finals
            .converged(&run)
            .map(|same| same && stopped_node.is_none() && probes.serving_at_end()),
        whole: full_recovery::measure(&run, disagreement.as_ref()),
        disagreement,
        stuck: probes.stuck(run.last_heal()),
        never_served: never_served(&run),
        faults: records.journal.faults.len() as u32,
        faults_effective: records
            .journal
            .faults
            .iter()
            .filter(|fault| !is_inert(fault, &records.journal.faults))
            .count() as u32,
        shortened: records.journal.shortened.values().cloned().collect(),
        truth_agrees: run.finals.agrees_with_truth(&run),
        extra: gauge_maxima(records).into_iter().chain(sentinels::figure(records)).collect(),
        under_way,
        given_up,
        rto,
    };
    assert_unknown_loss_is_no_figure(&measured.rpo);
    (measured, run.finals.survivors())
}

/// An unknown loss must never read as a loss of 0, because that would pass an expectation.
fn assert_unknown_loss_is_no_figure(rpo: &Rpo) {
    let is_known = rpo.unknown_because.is_none();
    assert_eq!(rpo.writes.is_some(), is_known);
    assert_eq!(rpo.probe_writes.is_some(), is_known);
    assert_eq!(rpo.longest.is_some(), is_known);
}

/// How long requests must keep failing before the system counts as not working.
pub(crate) const IN_VAIN: SimTime = SimTime(5_000_000);

/// Returns whether no request of a client ever succeeded, although one was sent at least [`IN_VAIN`] before the first
/// fault or, without faults, before the end.
fn never_served(run: &Run) -> bool {
    // Final reads do not count, because the harness sends them directly to the nodes and bypasses all
    // routing.
    let of_clients = |operation: &&Operation| matches!(operation.purpose, Purpose::Workload | Purpose::Probe);
    let asked = || run.records.history.operations.iter().filter(of_clients);
    let fault = run.fault_times().next().unwrap_or(run.records.end);
    !asked().any(|operation| operation.outcome.is_ok())
        && asked().any(|operation| operation.invoked.at.0 + IN_VAIN.0 <= fault.0)
}

/// Returns the acknowledged writes of the workload and the probes that are missing from the authoritative
/// final state, ordered by key. Returns `None` if the final state is unknown.
pub fn lost_writes<'a>(records: &'a Records, options: &'a MeterOptions) -> Option<Vec<&'a Operation>> {
    rpo::lost_writes(&Run::new(records, options))
}

/// The gauges whose maximum has no meaning, because their values are states, reason codes or operation
/// numbers.
const CODES: [&str; 6] = [
    redundancy::IN_STEP,
    blocker::UNFIT,
    blocker::TILT,
    SENT_AGAIN,
    FOLLOWED_PRIMARY[0],
    FOLLOWED_PRIMARY[1],
];

/// The largest value of every gauge, by its name.
fn gauge_maxima(records: &Records) -> BTreeMap<String, f64> {
    let mut maxima = BTreeMap::new();
    for observation in &records.observations {
        if let Fact::Gauge { name, value } = &observation.fact
            && !CODES.contains(&name.as_str())
        {
            match maxima.get_mut(name) {
                None => drop(maxima.insert(name.clone(), *value)),
                Some(max) => *max = f64::max(*max, *value),
            }
        }
    }
    maxima
}

/// Converts microseconds to the milliseconds that reports use.
#[inline]
pub(crate) fn ms(us: u64) -> f64 {
    us as f64 / 1_000.0
}
