//! Defines what a campaign records if it runs one seed of each drill, and further seeds only where they can differ.

use super::{Campaign, Seed};
use firedrill_checkers::text::plural;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The reason why a drill has got more than its first seed. If several apply, the first one in this list is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SeedReason {
    /// The runs so far neither pass nor fail the drill.
    Inconclusive,
    /// The result depends on which of two close events comes first.
    ShortRace,
    /// A figure is close to its limit, or to the bound of an accepted risk.
    NearLimit,
    /// A run differs from the baseline's run of that seed, or the baseline lacks it, or has failed or come near a limit.
    Baseline,
    /// The drill has failed, and `--advise` must measure its fixes with all seeds.
    Advice,
    /// With another seed, the faults reach members with other roles, or that start is not healthy.
    OtherPosition,
}

/// The seeds that one drill has got beside its first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FurtherSeeds {
    /// Why the drill has got them.
    pub reason: SeedReason,
    /// The seeds, in ascending order.
    pub seeds: Vec<Seed>,
}

/// The seeds that a campaign has added to its plan. A campaign's folder stores this as `seeds.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SeedChoice {
    /// Whether every drill has been decided. This is false if the campaign was stopped before.
    pub is_complete: bool,
    /// The drills with further seeds, by their names.
    pub repeated: BTreeMap<String, FurtherSeeds>,
}

/// How the seeds of a campaign were chosen, as its JSON summary states it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SeedSummary {
    /// The number of runs in the campaign. Runs that only decide a comparison with a baseline do not count.
    pub runs: u64,
    /// A sentence that explains the choice.
    pub note: String,
    /// The drills with further seeds, by their names.
    pub repeated: BTreeMap<String, FurtherSeeds>,
}

impl SeedSummary {
    /// Returns `None` if the campaign has run fixed seeds.
    pub(crate) fn of(campaign: &Campaign) -> Option<SeedSummary> {
        let choice = campaign.cover.seed_choice.as_ref()?;
        let runs = campaign.scenarios.iter().map(|result| result.summary.runs).sum();
        let note = format!(
            "The verdicts are based on {}. A drill got its second and third seed only where they could differ; --runs 3 runs all seeds.",
            plural(runs, "run")
        );
        Some(SeedSummary { runs, note, repeated: choice.repeated.clone() })
    }
}
