//! Executes runs that are identical up to some moment. The common prefix is simulated once, and each run continues from
//! a copy of the world.

use super::{Branch, Detail, Harness, Outcome};
use crate::run::alarms::Alarm;
use crate::scenario::faults::Fault;
use crate::scenario::{At, Scenario, Seeds, clients_of};
use firedrill_simulator::world::{Happening, World};

/// One of several runs that share a prefix.
#[derive(Clone, Copy, Debug)]
pub struct Continuation<'a> {
    pub scenario: &'a Scenario,
    /// The point at which the runs diverge, if they are continuations of one run. The moment must be the same for all
    /// of them.
    pub branch: Option<Branch>,
}

/// Returns a key for everything, except the seed, that a run depends on before its first fault. Scenarios with equal
/// keys share a prefix.
pub fn beginning(scenario: &Scenario) -> String {
    let times: Vec<&At> = scenario.faults.iter().map(Fault::at).collect();
    // A cut with clients on both sides adds a probe.
    let clients = clients_of(scenario).len();
    let rest = Scenario {
        schema: None,
        version: 1,
        name: String::new(),
        story: String::new(),
        source: None,
        affects: Vec::new(),
        note: None,
        tags: Vec::new(),
        heal_at: Some(scenario.heal_at()),
        faults: Vec::new(),
        expect: Vec::new(),
        targets: None,
        seeds: Seeds::new("1").expect("a seed"),
        min_runs: None,
        inert_max: None,
        linearizability_budget: 0,
        caught_by: Vec::new(),
        remedy: None,
        ..scenario.clone()
    };
    // A recovery check before the first fault depends on the target of that fault.
    let first_targets =
        super::recovery::has_recovery_checks(scenario).then(|| scenario.faults.first().map(Fault::names));
    format!(
        "{times:?} {clients} {} {first_targets:?} {}",
        crate::scenario::logs::are_read(scenario),
        rest.to_json()
    )
}

/// Executes these runs on the kernel, with the same results as [`super::run`] gives for each. The runs must branch at
/// the same moment, or their scenarios must have the same [`beginning`]. `each` receives the outcomes in order, and
/// returns `false` to stop.
pub fn run_alike(
    runs: &[Continuation<'_>],
    seed: u64,
    detail: &Detail,
    each: &mut dyn FnMut(Outcome) -> bool,
) {
    let Some(&Continuation { scenario, branch }) = runs.first() else { return };
    let (setup, mut kernel) = scenario.system.kernel(scenario, seed, detail).expect("the system has a model");
    let setup = setup.branching(branch);
    if detail.no_digest {
        kernel.skip_digest();
    }
    let mut harness = Harness::new(scenario, setup, seed);
    harness.prepare(&mut *kernel);
    let divergence = harness.run_until_divergence(&mut *kernel);
    for run in runs {
        let mut kernel = kernel.copy();
        let mut harness = Harness { scenario: run.scenario, branch: run.branch, ..harness.clone() };
        if let Some(divergence) = divergence {
            harness.on_alarm(divergence, &mut *kernel);
        }
        let records = harness.run_to_end(&mut *kernel);
        let trace = kernel.trace().expect("the kernel traces");
        if !each(Outcome { records, trace, events: Vec::new(), starved: None }) {
            return;
        }
    }
}

impl Harness<'_> {
    /// Runs until the alarm at which the runs diverge, and returns that alarm without handling it.
    fn run_until_divergence(&mut self, world: &mut dyn World) -> Option<Alarm> {
        let branches = self.branch.is_some();
        let diverges = |alarm| {
            if branches { alarm == Alarm::Branch } else { matches!(alarm, Alarm::Inject(_) | Alarm::Watch) }
        };
        loop {
            match self.clients.serve(world, &self.view)? {
                Happening::Alarm(tag) if diverges(Alarm::from_tag(tag)) => return Some(Alarm::from_tag(tag)),
                other => self.handle(other, world),
            }
        }
    }
}
