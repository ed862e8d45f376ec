//! Writes the reports and the baseline of a campaign, and prints its results.

use super::Session;
use crate::cli::Failure;
use crate::cli::support::baseline;
use crate::cli::support::conclude::{Outputs, conclude};
use firedrill_reports::result::Campaign;

impl Session<'_> {
    /// Writes the reports into `--out`, prints the results, and saves the baseline of `--save-baseline`. A failure of
    /// one step does not prevent the later ones. If several fail, the error of the baseline is returned.
    pub(super) fn publish(&mut self, campaign: &Campaign) -> Result<(), Failure> {
        let args = self.args;
        let outputs = Outputs {
            format: args.format,
            full: args.full,
            keep: args.keep,
            threads: args.threads(),
            parts: &[],
            resume: match args.r#for {
                Some(_) => "use --resume in place of --for",
                None => "add --resume to the same command",
            },
        };
        let concluded = conclude(&outputs, &self.jobs, &mut self.runs, campaign, self.store.as_ref());

        // The baseline is saved even if printing has failed with a broken pipe, so that error is returned only afterwards.
        if let Some(path) = &args.save_baseline {
            let extra_seeds = self.extra_seeds();
            baseline::save(path, &self.jobs, &mut self.runs, &extra_seeds, self.runs_missing)?;
        }
        concluded
    }
}
