//! Keeps a profile's changes of the drills from weakening the test of the user's objectives.

use crate::drills::draft::Draft;
use firedrill_engine::drills::expect::{Objectives, PROBE_INTERVAL_MAX_MS};
use firedrill_engine::drills::profile::{Workload, millis};
use firedrill_engine::drills::standard::ms;
use firedrill_engine::scenario::Span;
use firedrill_files::input::Error;
use serde::Deserialize;

/// Refuses probes that are too rare to test the RTO. A whole outage could lie between two of them.
pub(crate) fn check_probes(objectives: Objectives, deployment: &Draft) -> Result<(), Error> {
    let Some(rto) = objectives.rto_ms else { return Ok(()) };
    let longest = (rto / 2).max(PROBE_INTERVAL_MAX_MS);
    for (drill, changes) in &deployment.profile.drills {
        let Ok(every) = Span::deserialize(&changes["probe"]["every"]) else { continue };
        if millis(every) > longest {
            return Err(Error::BadInput(format!(
                "the drill `{drill}` has one probe in {}, which cannot test an RTO of {}\n  \
                     help: set its `probe.every` to {} or less, or leave it out",
                ms(millis(every)),
                ms(rto),
                ms(longest)
            )));
        }
    }
    Ok(())
}

/// Warns if a workload overwrites its values, because the final state then hides most losses.
pub(crate) fn warn_of_overwrites(objectives: Objectives, deployment: &mut Draft) {
    let profile = &deployment.profile;
    let is_changed = profile.drills.values().any(|changes| changes["workload"]["register"].is_object());
    let overwrites = is_changed || matches!(profile.workload, Workload::Register);
    if overwrites && objectives.rpo_ms.is_some() {
        deployment.warnings.push(
                "the workload `register` overwrites its values, so --rpo is tested only on each key's last write (`append` shows every loss)"
                    .to_owned(),
            );
    }
}
