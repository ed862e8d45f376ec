//! Defines the plan of a campaign, which is stored in `campaign.json`, and splits a campaign into parts for several
//! machines.

use super::{Job, build_id};
use crate::passwords::text_with_references;
use crate::scenario::{Seeds, SeedsError};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The scenarios, seeds and backends that a campaign runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The version of the file format. Files of the first release lack this field.
    #[serde(default = "first")]
    pub campaign: u32,
    pub engine: String,
    /// The part that this machine ran. `jobs` lists the jobs of all parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<Part>,
    /// The jobs in order.
    pub jobs: Vec<PlannedJob>,
}

/// One job of the plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PlannedJob {
    /// The path of the scenario file, as the user gave it.
    pub path: String,
    /// The scenario, with references in the place of its passwords.
    pub text: String,
    pub seeds: Seeds,
    /// Whether the seeds are the scenario's own.
    pub own_seeds: bool,
    /// The backend's name.
    pub backend: String,
}

/// In version 1, an accepted risk without drills or bounds covered all of them.
const VERSION: u32 = 2;

fn first() -> u32 {
    1
}

impl Plan {
    /// Parses a plan.
    ///
    /// # Errors
    /// Fails if the text is not a plan, or has a newer format version.
    pub fn read(text: &str) -> Result<Plan, String> {
        super::versions::check(text, "campaign", VERSION)?;
        serde_json::from_str(text).map_err(|error| error.to_string())
    }

    /// Creates the plan for these jobs. `part` is the part that this machine runs.
    pub fn of(jobs: &[Job], part: Option<Part>) -> Self {
        let planned = jobs.iter().map(|job| PlannedJob {
            path: job.loaded.path.clone(),
            text: text_with_references(&job.loaded),
            seeds: Seeds::of(&job.seeds),
            own_seeds: job.own_seeds,
            backend: job.backend.name().to_owned(),
        });
        Plan { campaign: VERSION, engine: build_id().to_owned(), part, jobs: planned.collect() }
    }

    /// Whether its accepted risks have the wider meaning of the first format.
    pub fn has_wide_risks(&self) -> bool {
        self.campaign == first()
    }

    /// Describes how another plan differs from this one, or returns `None` if they match.
    pub fn difference(&self, other: &Plan) -> Option<String> {
        if self.engine != other.engine {
            return Some(format!("made by build {}, this is {}", other.engine, self.engine));
        }
        if self.jobs != other.jobs {
            return Some("other scenarios or seeds".to_owned());
        }
        let name =
            |part: &Option<Part>| part.map_or("the whole test run".to_owned(), |part| part.to_string());
        (self.part != other.part).then(|| format!("{}, this is {}", name(&other.part), name(&self.part)))
    }
}

/// One part of a campaign that is split across machines, written as `slice:3/16`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Part {
    /// The number of this part, starting at 1.
    pub number: usize,
    pub of: usize,
}

impl Part {
    /// Returns the jobs of this part. It takes every `of`th run of the campaign, so that all parts get the same amount
    /// of work.
    pub fn take(self, jobs: &[Job]) -> Vec<Job> {
        let mut runs = 0;
        let own = |job: &Job| {
            let mut seeds = job.seeds.clone();
            seeds.retain(|_| {
                runs += 1;
                (runs - 1) % self.of == self.number - 1
            });
            // The scenario's `min_runs` is checked only when all parts are merged.
            Job { seeds, own_seeds: false, ..job.clone() }
        };
        let own: Vec<Job> = jobs.iter().map(own).collect();
        own.into_iter().filter(|job| !job.seeds.is_empty()).collect()
    }

    /// Returns the same as [`Part::take`] for the jobs of a plan, without listing the seeds of the other parts. The seeds
    /// come from `plan`, and everything else from `jobs`.
    ///
    /// # Errors
    /// Fails if the plan's seeds cannot be read.
    pub fn take_planned(self, plan: &Plan, jobs: &[Job]) -> Result<Vec<Job>, SeedsError> {
        // The number of runs of other parts that come before the next one of this part.
        let mut others = self.number - 1;
        let mut own = Vec::new();
        for (planned, job) in plan.jobs.iter().zip(jobs) {
            let seeds: Vec<u64> = planned.seeds.iter(0)?.skip(others).step_by(self.of).collect();
            others = others + seeds.len() * self.of - planned.seeds.iter(0)?.count();
            own.extend((!seeds.is_empty()).then(|| Job { seeds, own_seeds: false, ..job.clone() }));
        }
        Ok(own)
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "slice:{}/{}", self.number, self.of)
    }
}

impl std::str::FromStr for Part {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let form = || {
            format!("`{text}` is not a valid part; write slice:K/N, the Kth of N parts, such as slice:1/4")
        };
        let (number, of) = text.strip_prefix("slice:").and_then(|k| k.split_once('/')).ok_or_else(form)?;
        let Ok(number) = number.trim().parse() else { return Err(form()) };
        let Ok(of @ 1..) = of.trim().parse() else { return Err(form()) };
        if number < 1 || number > of {
            return Err(format!("parts are counted from 1: slice:1/{of} to slice:{of}/{of}"));
        }
        Ok(Part { number, of })
    }
}

impl TryFrom<String> for Part {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Part> for String {
    fn from(part: Part) -> String {
        part.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]
        #[test]
        fn a_part_of_a_plan_has_the_seeds_of_that_part_of_its_jobs(
            ranges in prop::collection::vec(prop::collection::vec((0..30u64, 0..9u64), 1..4), 1..4),
            (of, number) in (1..7usize).prop_flat_map(|of| (Just(of), 1..=of)),
        ) {
            let text = r#"{"name": "a", "system": {"own": {"servers": ["one"]}}, "workload": {"append": {}}, "duration": "20s"}"#;
            let loaded = crate::scenario::load_text(text, "a").unwrap();
            let job = |ranges: &Vec<(u64, u64)>| {
                let text: Vec<String> = ranges.iter().map(|(from, more)| format!("{from}..{}", from + more)).collect();
                let seeds = Seeds::new(&text.join(",")).unwrap().list(0).unwrap();
                Job { loaded: loaded.clone(), seeds, own_seeds: false, backend: Default::default() }
            };
            let jobs: Vec<Job> = ranges.iter().map(job).collect();
            let part = Part { number, of };
            let seeds = |jobs: Vec<Job>| jobs.into_iter().map(|job| job.seeds).collect::<Vec<_>>();
            prop_assert_eq!(seeds(part.take_planned(&Plan::of(&jobs, None), &jobs).unwrap()), seeds(part.take(&jobs)));
        }
    }

    #[test]
    fn parts_are_counted_from_one() {
        assert_eq!("slice:3/16".parse(), Ok(Part { number: 3, of: 16 }));
        assert_eq!(Part { number: 3, of: 16 }.to_string(), "slice:3/16");
        for text in ["slice:0/4", "slice:5/4"] {
            assert_eq!(text.parse::<Part>().unwrap_err(), "parts are counted from 1: slice:1/4 to slice:4/4");
        }
        for text in ["3/16", "slice:3", "slice:a/b", "slice:-1/4", "slice:0/0", ""] {
            assert!(text.parse::<Part>().unwrap_err().contains("slice:K/N"), "{text}");
        }
    }
}
