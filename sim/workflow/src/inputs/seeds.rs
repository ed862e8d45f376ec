//! Defines `--seeds` and `--runs` for every command that runs scenarios.

use crate::exit::Failure;
use crate::inputs::select;
use firedrill_engine::scenario::Seeds;
use std::sync::Once;

/// Which runs to make.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct SeedArgs {
    /// Seeds to run instead of each scenario's own: 1..300, 7, 3,9,0x1f, random:50, @FILE.
    #[arg(long)]
    seeds: Option<Seeds>,
    /// Number of runs of each scenario: seeds 1 to N, or the first N of --seeds.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
}

impl SeedArgs {
    /// Whether they differ from call to call.
    pub fn are_drawn(&self) -> bool {
        self.seeds.as_ref().is_some_and(Seeds::are_drawn)
    }

    /// A single number looks like a count of runs. For 1, both readings agree.
    fn note_of_single_seed(&self) -> Option<String> {
        let seed = self.seeds.as_ref()?.to_string().parse::<u64>().ok()?;
        (seed > 1 && self.runs.is_none())
            .then(|| format!("--seeds {seed} runs only seed {seed}; --runs {seed} runs seeds 1 to {seed}"))
    }

    /// The seeds that the user asked for; `None`: each scenario's own.
    pub fn chosen(&self) -> Result<Option<Seeds>, Failure> {
        static NOTED: Once = Once::new();
        if let Some(note) = self.note_of_single_seed() {
            NOTED.call_once(|| eprintln!("note: {note}"));
        }
        let Some(runs) = self.runs else { return Ok(self.seeds.clone()) };
        let Some(seeds) = &self.seeds else { return Ok(Some(Seeds::new(&format!("1..{runs}"))?)) };
        let mut list = seeds.list(select::entropy())?;
        list.truncate(usize::try_from(runs).unwrap_or(usize::MAX));
        Ok(Some(Seeds::of(&list)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(seeds: Option<&str>, runs: Option<u64>) -> Option<String> {
        let seeds = seeds.map(|text| Seeds::new(text).expect("seeds"));
        let args = SeedArgs { seeds, runs };
        args.chosen().expect("seeds").map(|seeds| seeds.to_string())
    }

    #[test]
    fn only_a_number_that_could_be_a_count_gets_a_note() {
        let note = |text, runs| SeedArgs { seeds: Seeds::new(text).ok(), runs }.note_of_single_seed();
        assert_eq!(
            note("20", None).as_deref(),
            Some("--seeds 20 runs only seed 20; --runs 20 runs seeds 1 to 20")
        );
        assert_eq!(
            [note("1", None), note("1..20", None), note("3,9", None), note("20", Some(1))],
            [const { None }; 4]
        );
    }

    #[test]
    fn runs_counts_from_the_first_seed_or_takes_the_first_of_those_named() {
        assert_eq!(chosen(None, None), None);
        assert_eq!(chosen(None, Some(50)).as_deref(), Some("1..50"));
        assert_eq!(chosen(Some("7..9,3"), Some(2)).as_deref(), Some("7..8"));
        assert_eq!(chosen(Some("7..9"), Some(50)).as_deref(), Some("7..9"));
        assert_eq!(chosen(Some("7..9"), None).as_deref(), Some("7..9"));
    }
}
