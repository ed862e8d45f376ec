//! Turns the records of a run into its whole measurement. Nothing here needs a simulator or a server, so stored records are judged by the
//! same code as a run that has just ended.

mod aftermath;
mod concurrency;
mod damage;
mod data_size;
mod evidence;
mod linearizability;
mod steady_state;
mod transactions;

pub use aftermath::digests_among;
pub use evidence::StoryFact;
pub use linearizability::{columns_of_run, linearizability};
pub use steady_state::{Watch, service_of};
pub use transactions::{ConditionalPromise, Promises, lost_commits};

use crate::expect::Expectation;
use crate::measure::steady_state::{NotCompared, SteadyState};
use crate::measure::{Linearizability, Measurement};
use crate::meter::{self, MeterOptions};
use crate::record::programs::Programs;
use crate::record::{NodeIndex, Records, SimTime};
use crate::sessions;

/// What the judges must know of a run's scenario.
#[derive(Clone, Debug, Default)]
pub struct Terms {
    /// The settings of the meter.
    pub meter: MeterOptions,
    /// The expectations. Some figures are measured only if one of them names the figure.
    pub expectations: Vec<Expectation>,
    /// The facts that the run must show.
    pub evidence: Vec<StoryFact>,
    /// When the load ends, unless it ends as soon as the deployment has recovered.
    pub load_ends: Option<SimTime>,
    /// Whether the workload appends to lists, which show every lost write.
    pub appends: bool,
    /// The settings for the comparison of the other containers, if the scenario asks for it.
    pub watch: Option<Watch>,
    /// The models that the transactions must keep.
    pub promises: Promises,
    /// Whether the store is a cache. Its data may then be lost, and the application may work without it.
    pub is_cache: bool,
}

impl Terms {
    /// Whether the name of an expectation's metric has this part.
    fn mentions(&self, part: &str) -> bool {
        self.expectations.iter().any(|expectation| expectation.metric().contains(part))
    }

    /// The strictest limit on the longest outage decides which faults are long.
    fn meter_with_objective(&self) -> MeterOptions {
        let limits = self.expectations.iter().filter(|expectation| {
            expectation.is_limit()
                && ["rto.longest", "application.outage"].contains(&expectation.subject.name())
        });
        let objective = limits.map(|limit| SimTime((limit.bound * 1_000.0) as u64)).min();
        MeterOptions { objective: objective.unwrap_or(self.meter.objective), ..self.meter.clone() }
    }

    fn uses_verdict_rule(&self) -> bool {
        VERDICT_RULE_METRICS.iter().any(|metric| self.mentions(metric))
    }
}

/// The metrics of the verdict rule, which judges a run by its longest outage and its longest loss instead of those of
/// one fault.
const VERDICT_RULE_METRICS: [&str; 4] =
    ["rto.longest", "rpo.longest", "split_brain.lost_writes", "application.outage"];

/// Measures a run. If its real programs could not be simulated, the result has no figures and counts as a run whose
/// fault had no effect.
///
/// `check` gets the node of each shard whose final state counts, and should call `linearizability`. The caller
/// supplies it so that it can interrupt a long search. It is not called for a queue.
pub fn measure(
    records: &Records,
    terms: &Terms,
    check: impl FnOnce(Vec<Option<NodeIndex>>) -> Linearizability,
) -> Measurement {
    if let Some(programs) = records.programs.as_ref().filter(|programs| !programs.problems.is_empty()) {
        return without_figures(programs.clone());
    }
    let (mut measured, survivors) = meter::measure_with_survivors(records, &terms.meter_with_objective());
    assert!(!survivors.is_empty(), "every run has a shard");
    // The history of a queue has no reads, so it would pass these checks whatever the system did.
    if !records.is_queue {
        measured.linearizable = check(survivors);
        measured.concurrent = Some(concurrency::of_history(&records.history));
        measured.sessions = terms.mentions("sessions.").then(|| sessions::measure(&records.history));
    }
    if let Some(application) = &mut measured.application
        && terms.is_cache
    {
        application.doubt = None;
    }
    choose_shown_figures(terms, &mut measured);
    aftermath::add_named_figures(terms, records, &mut measured.extra);
    data_size::add_figures_and_limits(records, &mut measured);
    measured.steady_state = terms.watch.as_ref().map(|watch| steady_state::measure(records, watch));
    if is_unconfirmed(measured.steady_state.as_ref()) {
        measured.missing_evidence.push(UNCONFIRMED_CHANGE.to_owned());
    }
    measured.account.damage = damage::find(records, terms, &measured);
    let stale_reads = transactions::add_figures(records, &terms.promises, &terms.expectations, &mut measured);
    evidence::note_missing(&terms.evidence, &terms.promises, records, &mut measured);
    if terms.uses_verdict_rule() && terms.mentions("rpo.") {
        evidence::note_overwritten_losses(records, &mut measured);
    }
    // The transactions append to lists, so their stale reads must not pass for the trace of an overwritten register.
    stale_reads.add_to(&mut measured);
    measured.account.anomalies = crate::measure::account::anomaly::of(&measured);
    measured
}

const UNCONFIRMED_CHANGE: &str =
    "a container seems to have changed, but the run without faults, which must confirm that, has failed";

fn is_unconfirmed(compared: Option<&SteadyState>) -> bool {
    compared.is_some_and(|state| state.not_compared == Some(NotCompared::NotConfirmed))
}

/// Returns the time until which a run must be repeated without its faults, if a container seems to have changed or the user's own
/// data seems to be lost. Only a difference from that run counts.
pub fn needs_run_without_faults(records: &Records, watch: Option<&Watch>) -> Option<SimTime> {
    let compared = watch.map(|watch| steady_state::measure(records, watch));
    let is_open = is_unconfirmed(compared.as_ref()) || damage::seems_lost(records);
    if is_open { steady_state::load_end(records) } else { None }
}

/// The simulation itself may have caused what happened in a run with such problems. The run therefore counts as one whose fault had no
/// effect, and reports no figures.
fn without_figures(mut programs: Programs) -> Measurement {
    // Only records and capsules keep the fingerprints of the hundreds of files that a program may read.
    programs.fingerprints.shorten();
    programs.application = None;
    programs.witnessed = None;
    programs.data = None;
    programs.behaviour = None;
    let measured =
        Measurement { programs: Some(programs), faults: 1, probes_apart: true, ..Measurement::default() };
    assert!(measured.inert(), "such a run must never count towards a pass");
    measured
}

/// Results show the figure that the scenario limits. A scenario that limits none shows those of the rule if it uses the rule at all.
fn choose_shown_figures(terms: &Terms, measured: &mut Measurement) {
    if !terms.uses_verdict_rule() {
        return;
    }
    let names = |metrics: &[&str]| {
        terms.expectations.iter().any(|expectation| metrics.contains(&expectation.metric()))
    };
    measured.rto.judges_longest = names(&["rto.longest"]) || !names(&["rto", "rto.write_gap"]);
    measured.rpo.judges_longest = names(&["rpo.longest"]) || !names(&["rpo.span", "clients.lost_later"]);
}
