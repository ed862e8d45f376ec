//! Keeps a profile's changes of the drills from weakening the test of the user's objectives.

use crate::draft::Draft;
use crate::expect::{Objectives, PROBE_INTERVAL_MAX_MS, RPO_METRICS, RTO_METRICS};
use crate::profile::{Workload, millis};
use crate::standard::ms;
use firedrill_engine::scenario::Span;
use firedrill_files::input::Error;
use serde::Deserialize;
use serde_json::Value;

impl Objectives {
    /// Adds those of a drill's `standard` expectations that state an objective, if a changed list lacks them.
    pub(crate) fn keep(self, standard: &[String], scenario: &mut Value) {
        let expect = &mut scenario["expect"];
        if expect.is_null() {
            *expect = Value::Array(Vec::new());
        }
        // Reading the scenario reports a list of another type.
        let Some(changed) = expect.as_array_mut() else { return };
        for text in standard {
            let metric = text.split(' ').next().unwrap_or_default();
            let states_rto = self.rto_ms.is_some() && RTO_METRICS.contains(&metric);
            let states_rpo = self.rpo_ms.is_some() && RPO_METRICS.contains(&metric);
            if (states_rto || states_rpo) && !changed.iter().any(|own| own == text) {
                changed.push(text.as_str().into());
            }
        }
    }

    /// Refuses probes that are too rare to test the RTO. A whole outage could lie between two of them.
    pub(crate) fn check_probes(self, deployment: &Draft) -> Result<(), Error> {
        let Some(rto) = self.rto_ms else { return Ok(()) };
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
    pub(crate) fn warn_of_overwrites(self, deployment: &mut Draft) {
        let profile = &deployment.profile;
        let is_changed = profile.drills.values().any(|changes| changes["workload"]["register"].is_object());
        let overwrites = is_changed || matches!(profile.workload, Workload::Register);
        if overwrites && self.rpo_ms.is_some() {
            deployment.warnings.push(
                "the workload `register` overwrites its values, so --rpo is tested only on each key's last write (`append` shows every loss)"
                    .to_owned(),
            );
        }
    }
}
