//! Identifies the files, images and variables with which containers ran, so that a replay notices when it would make another run.

use crate::scenario::Scenario;
use firedrill_checkers::record::programs::{MODE, SHELL};
use std::fmt;
use std::str::FromStr;

/// The parts of a setup, in the order of their digests.
const PARTS: [&str; 4] = ["the drill", "a file of the deployment", "an image", SHELL];

/// A short digest of each part, so that a refusal can name the one that differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Setup {
    parts: [u16; PARTS.len()],
    /// The modes of the mounted files. A deployment without any, and a command of an earlier release, lack this part.
    modes: Option<u16>,
}

/// Returns a drill of containers as text. Its paths depend on the working folder, and its other fields have digests of their own.
pub(super) fn without_paths(scenario: &Scenario) -> Option<String> {
    let mut drill = scenario.system.container_set().map(|_| scenario.to_value())?;
    if let Some(fields) = drill["system"][scenario.system.name()].as_object_mut() {
        fields.retain(|name, _| {
            !["files", "upgrade_files", "env_files", "images", "digests", "shell"].contains(&name.as_str())
        });
    }
    Some(drill.to_string())
}

/// Returns the modes of the mounted files as one text.
pub(super) fn modes(scenario: &Scenario) -> String {
    let digests = scenario.system.container_set().into_iter().flat_map(|it| it.stored_digests());
    digests.filter(|(name, _)| name.starts_with(MODE)).map(|(_, mode)| mode.as_str()).collect()
}

impl Setup {
    /// Returns `None` for a system without containers. The digests in the scenario must be the present ones.
    pub fn of(scenario: &Scenario) -> Option<Setup> {
        let digests = scenario.system.container_set()?.stored_digests();
        let drill = without_paths(scenario)?;
        let mut files = String::new();
        let mut images = String::new();
        let mut shell = String::new();
        for (name, digest) in digests.iter().filter(|(name, _)| !name.starts_with(MODE)) {
            if name == SHELL {
                shell += digest;
            } else if name.starts_with("image ") {
                images += digest;
            } else {
                files += digest;
            }
        }
        let short = |text: String| xxhash_rust::xxh3::xxh3_64(text.as_bytes()) as u16;
        let modes = Some(modes(scenario)).filter(|it| !it.is_empty()).map(short);
        Some(Setup { parts: [drill, files, images, shell].map(short), modes })
    }

    /// Returns a setup whose `differences` from another leave the modes out.
    #[must_use]
    pub fn without_modes(self) -> Setup {
        Setup { modes: None, ..self }
    }

    /// Names the parts in which two setups differ.
    pub fn differences(self, other: Setup) -> Vec<&'static str> {
        let modes = self
            .modes
            .zip(other.modes)
            .filter(|(own, other)| own != other)
            .map(|_| "the mode of a mounted file");
        (0..PARTS.len())
            .filter(|at| self.parts[*at] != other.parts[*at])
            .map(|at| PARTS[at])
            .chain(modes)
            .collect()
    }
}

impl fmt::Display for Setup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.parts.iter().chain(&self.modes).try_for_each(|part| write!(f, "{part:04x}"))
    }
}

impl FromStr for Setup {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Setup, Self::Err> {
        let part = |at: usize| u16::from_str_radix(text.get(at..at + 4)?, 16).ok();
        match Option::<Vec<u16>>::from_iter((0..text.len()).step_by(4).map(part)).as_deref() {
            Some(&[a, b, c, d, ref modes @ ..]) if modes.len() < 2 => {
                Ok(Setup { parts: [a, b, c, d], modes: modes.first().copied() })
            }
            _ => Err("expected the 16 or 20 characters that `run` has printed"),
        }
    }
}
