//! Hands a translated deployment over to the writer of drills.

use super::deployment::{Deployment, node_config, releases};
use super::redis::options::is_bookkeeping;

use crate::drills::{Draft, entry_for};
use firedrill_engine::drills::model::Model;
use firedrill_engine::scenario::NOT_SIMULATED;
use firedrill_files::input::{Account, Place};
use std::mem::take;

const OTHER_CHART: &str =
    "if your chart is not the one named above, give its folder or archive, so that its containers run";

impl Deployment {
    /// `account` has the parts of the input that were not understood.
    pub(super) fn into_draft(mut self, account: &Account) -> Draft {
        self.cover_new_options(account);
        self.add_copies();
        let is_doubted = !self.chart.is_empty() && account.not_understood.iter().any(|item| item.may_matter);
        let closing_notes =
            is_doubted.then(|| OTHER_CHART.to_owned()).into_iter().chain(real_note(&self)).collect();
        // The model refuses writes after a failed snapshot, so it cannot test a server that goes on.
        if self.cannot.iter().any(|option| option.starts_with("stop-writes-on-bgsave-error")) {
            self.snapshot_after_s = None;
        }
        let mut draft = Draft::default();
        (draft.system, draft.summary, draft.detection_ms) =
            (self.system.clone(), take(&mut self.summary), self.detection_ms);
        (draft.used, draft.ignored, draft.cannot) =
            (take(&mut self.used), take(&mut self.ignored), take(&mut self.cannot));
        (draft.assumed, draft.warnings) = (take(&mut self.assumed), take(&mut self.warnings));
        (draft.not_simulated, draft.copies) = (take(&mut self.not_simulated), take(&mut self.copies));
        draft.experiments = take(&mut self.experiments);
        draft.use_model(Model {
            facts: self.model_facts(),
            usual_recovery_ms: self.usual_recovery_ms(),
            nodes: node_config::of(&self),
            closing_notes,
            is_minor: is_bookkeeping,
            chart: Some(self.chart).filter(|chart| !chart.is_empty()),
        });
        draft
    }

    /// Real servers get the options that are too new for the model, with the copies.
    fn cover_new_options(&mut self, account: &Account) {
        let new_options = node_config::new_options(self);
        for item in account.not_understood.iter().filter(|item| item.may_matter) {
            let (place, entry) =
                (Place { file: item.file.as_str().into(), line: item.line }, entry_for(item));
            if new_options.contains(&(place, item.name.clone())) && !self.covered.contains(&entry) {
                self.covered.push(entry);
            }
        }
    }
}

/// Points to real servers if their copies have an option that the model lacks.
fn real_note(deployment: &Deployment) -> Option<String> {
    deployment.version().filter(|_| !deployment.copies.is_empty())?;
    let flag = match deployment.real_release {
        Some(release) => releases::can_run(release).then_some("--run")?,
        None => "--real",
    };
    let covered = match deployment.covered.join("; ") {
        all if all.is_empty() => all,
        all => format!(". These entries of `{NOT_SIMULATED}` then do not count: {all}"),
    };
    (!deployment.cannot.is_empty() || !covered.is_empty()).then(|| {
        format!(
            "with `{flag}`, real servers get your options, except addresses, paths, logins and TLS{covered}"
        )
    })
}
