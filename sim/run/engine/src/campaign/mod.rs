//! Runs campaigns. A campaign runs each scenario with each of its seeds, on several threads. The results are in seed
//! order, however the threads are scheduled.

mod capsule;
mod causes;
mod cross_check;
mod evidence;
mod line;
mod made;
mod order;
mod plan;
mod position;
mod records;
mod rounds;
mod run_digest;
mod runs;
mod setup;
mod start_views;
mod store;
mod twin;
mod verdict;
mod versions;
mod violations;
mod warnings;
mod work;

pub use capsule::{Capsule, CapsuleError, with_former_defaults};
pub use causes::cause_of;
pub use cross_check::cross_check;
pub use evidence::has_unexplained_crash;
pub use line::{
    can_end_at_violation, line_from, line_of, line_until_broken, line_without_digest, lines_of, run_with_line,
};
pub use made::MadeRuns;
pub use order::breadth_first;
pub use plan::{Part, Plan, PlannedJob};
pub use position::Position;
pub use records::{PACKED, pack, pack_run, unpack, unpack_outline, unpack_run};
pub use rounds::Rounds;
pub use run_digest::{Circumstance, RunDigest, checked_replay, sum_of};
pub use runs::{Lines, Runs};
pub use setup::Setup;
pub use start_views::StartViews;
pub use store::{
    COVER, PATCH, REPORTS, ROLLOUT_PATCH, ROLLOUT_SCRIPT, SEED_CHOICE, Store, StoreError, adopt_unlisted,
    open_runs, read_plan, read_results, stem_of, unfinished,
};
pub use twin::{twins, unprovoked, unprovoked_on};
pub use verdict::{judge, judge_each};
pub use violations::violations;
pub use warnings::warnings;
pub use work::{
    Interrupt, Progress, Selection, Task, beginnings, cores, execute, execute_alike, execute_by_start,
    execute_selected, remaining, spread,
};

use crate::backends::Backend;
use crate::run::{Detail, Outcome};
use crate::scenario::{Loaded, Scenario};
use firedrill_gallery::BUILT_IN;
use firedrill_reports::result::{RunLine, ScenarioSummary, Seed, StoredRun};
use firedrill_reports::text::shell_word;

/// Returns the build id, which is a digest of the sources from which this program was built.
pub fn build_id() -> &'static str {
    crate::system::registry().build_id
}

/// A scenario and the seeds to run it with.
#[derive(Clone, Debug)]
pub struct Job {
    pub loaded: Loaded,
    /// The seeds, in order.
    pub seeds: Vec<u64>,
    /// Whether the seeds are the scenario's own. Only then does its `min_runs` apply.
    pub own_seeds: bool,
    /// The backend on which the scenario runs.
    pub backend: Backend,
}

/// Returns the command that replays a seed of a job.
pub fn replay_command(job: &Job, seed: u64) -> String {
    let Loaded { scenario, path, .. } = &job.loaded;
    // A scenario of the gallery is identified by its name, and any other scenario by its path.
    let known = path.ends_with(&format!("scenarios/{}.json", scenario.name)) || path.starts_with(BUILT_IN);
    let target = if known { &scenario.name } else { path };
    let setup = Setup::of(scenario).map(|setup| format!(" --setup {setup}")).unwrap_or_default();
    format!(
        "firedrill replay {} --seed {seed}{}{setup}",
        shell_word(target),
        backend_flags(job.backend, scenario)
    )
}

/// Returns the flags that select this backend, and the scenario's real program if the backend runs it. Each flag begins
/// with a space.
pub fn backend_flags(backend: Backend, scenario: &Scenario) -> String {
    let programs = scenario.system.flags_for_programs(backend);
    match backend {
        Backend::Kernel | Backend::Binary => programs,
        Backend::Turmoil | Backend::Tcp | Backend::Docker => {
            format!(" --backend {}{programs}", backend.name())
        }
    }
}

/// Which whole records a campaign keeps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
pub enum Keep {
    /// Two failing runs, the slowest recovery, and as samples seeds 100, 200 and so on, at most about a hundred.
    #[default]
    Worst,
    /// Every run.
    All,
}

/// The reason that is stored with a run which was recorded only as a sample, and which reports do not draw.
pub const SAMPLE: &str = "sample";

/// The approximate maximum number of sampled runs per scenario.
const SAMPLES: usize = 100;

/// Returns the seeds whose runs are recorded in full, each with the reason. The runs that the report draws come first,
/// followed by the samples.
pub fn runs_to_keep(seeds: &[u64], summary: &ScenarioSummary, keep: Keep) -> Vec<(Seed, String)> {
    let mut kept = worth_drawing(summary);
    let every = if keep == Keep::All { 1 } else { sample_every(seeds.len()) };
    let drawn: Vec<Seed> = kept.iter().map(|(seed, _)| *seed).collect();
    let samples = seeds.iter().copied().filter(|seed| seed % every == 0).map(Seed);
    kept.extend(samples.filter(|seed| !drawn.contains(seed)).map(|seed| (seed, SAMPLE.to_owned())));
    kept
}

/// Returns the sampling interval, which is 100 or a larger power of ten. Seeds that are multiples of it are samples.
/// This way, a part of a campaign records all of its own runs that the whole campaign would sample.
fn sample_every(runs: usize) -> u64 {
    let mut every = 100;
    while runs as u64 / every > SAMPLES as u64 {
        every *= 10;
    }
    every
}

/// Returns the full outcome of a run. The run is replayed if its backend is deterministic, and loaded from `made`
/// otherwise.
///
/// # Errors
/// Fails if the run cannot be replayed and was not stored.
pub fn whole_run(job: &Job, seed: u64, detail: &Detail, made: &MadeRuns) -> std::io::Result<Outcome> {
    // A replay of real programs is expensive, so their stored run is preferred, unless the caller wants more than it has.
    let is_stored_run_enough =
        !detail.messages && !detail.watch && detail.events.is_empty() && detail.branch.is_none();
    if is_stored_run_enough
        && job.backend == Backend::Binary
        && made.has(job, seed)
        && let Ok(outcome) = made.outcome(job, seed)
    {
        return Ok(outcome);
    }
    if job.backend.repeats() {
        return Ok(job.backend.run(&job.loaded.scenario, seed, detail));
    }
    made.outcome(job, seed)
}

/// Converts the outcome of a run into the recorded run that reports use.
pub fn record_of(job: &Job, why: String, outcome: Outcome, line: RunLine) -> StoredRun {
    let scenario = &job.loaded.scenario;
    let replay = checked_replay(job, &line);
    let RunLine { seed, measurement, .. } = line;
    StoredRun {
        seed,
        why,
        violations: violations(scenario, &outcome.records, &measurement),
        records: outcome.records,
        measurement,
        replay,
    }
}

/// Selects the runs that a scenario's report draws: two failing runs, and the run with the slowest recovery.
fn worth_drawing(summary: &ScenarioSummary) -> Vec<(Seed, String)> {
    let mut worth: Vec<(Seed, String)> =
        summary.failures.iter().take(2).map(|failure| (failure.seed, failure.what.clone())).collect();
    let slowest = summary.gathered.as_ref().and_then(|gathered| gathered.drawn);
    if let Some(seed) = slowest.filter(|slowest| !worth.iter().any(|(seed, _)| seed == slowest)) {
        worth.push((seed, "worst recovery".to_owned()));
    }
    worth
}
