//! Recognises the drills of a model that run on real programs, and has them made cheaper.

use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::Job;
use firedrill_engine::scenario::{Loaded, Seeds};

use firedrill_engine::drills::fit::model_on_programs;
use firedrill_reports::summarise::recovery_target;

fn is_for_model(loaded: &Loaded) -> bool {
    !loaded.scenario.system.needs_real_programs() && loaded.reservations().is_some()
}

/// Returns the seeds of a job for which the command line names none.
pub fn seeds(job: &Job) -> Seeds {
    let own = &job.loaded.scenario.seeds;
    if job.backend == Backend::Binary && is_for_model(&job.loaded) {
        return model_on_programs::seeds(own);
    }
    own.clone()
}

/// Shortens the longest absence of a machine, in a drill of a model that has a recovery target.
pub fn shorten(loaded: &mut Loaded) {
    if is_for_model(loaded)
        && let Some(target_ms) = recovery_target(loaded.scenario.expect.iter())
        && let Some(shorter) = model_on_programs::with_shorter_absence(&loaded.scenario, target_ms)
    {
        loaded.scenario = shorter;
        loaded.renew_text();
    }
}
