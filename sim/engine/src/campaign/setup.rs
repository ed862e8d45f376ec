//! Identifies the files, images and variables with which containers ran, so that a replay notices when it would make another run.

use crate::scenario::Scenario;
use firedrill_deployments::compose::SHELL;
use std::fmt;
use std::str::FromStr;

/// The parts of a setup, in the order of their digests.
const PARTS: [&str; 4] = ["the drill", "a file of the deployment", "an image", SHELL];

/// A short digest of each part, so that a refusal can name the one that differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Setup([u16; PARTS.len()]);

impl Setup {
    /// Returns `None` for a system without containers. The digests in the scenario must be the present ones.
    pub fn of(scenario: &Scenario) -> Option<Setup> {
        let digests = scenario.system.containers()?.stored_digests();
        let mut drill = scenario.to_value();
        // Paths depend on the working folder, and the other fields have digests of their own.
        if let Some(fields) = drill["system"][scenario.system.name()].as_object_mut() {
            fields.retain(|name, _| {
                !["files", "env_files", "images", "digests", "shell"].contains(&name.as_str())
            });
        }
        let mut texts = [drill.to_string(), String::new(), String::new(), String::new()];
        for (name, digest) in digests {
            let part = if name == SHELL { 3 } else { 1 + usize::from(name.starts_with("image ")) };
            texts[part] += digest;
        }
        Some(Setup(texts.map(|text| xxhash_rust::xxh3::xxh3_64(text.as_bytes()) as u16)))
    }

    /// Names the parts in which two setups differ.
    pub fn differences(self, other: Setup) -> Vec<&'static str> {
        (0..PARTS.len()).filter(|at| self.0[*at] != other.0[*at]).map(|at| PARTS[at]).collect()
    }
}

impl fmt::Display for Setup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|part| write!(f, "{part:04x}"))
    }
}

impl FromStr for Setup {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Setup, Self::Err> {
        let whole = u64::from_str_radix(text, 16).ok().filter(|_| text.len() == 16);
        let whole = whole.ok_or("expected the 16 characters that `run` has printed")?;
        Ok(Setup([48, 32, 16, 0].map(|shift| (whole >> shift) as u16)))
    }
}
