//! Reads and validates the files `case.toml`.

use crate::files;
use crate::needs::Needs;
use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;
use std::num::NonZeroU8;
use std::path::{Path, PathBuf};
use std::time::Duration;

const FILE: &str = "case.toml";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    #[serde(skip)]
    pub name: String,
    #[serde(skip)]
    pub folder: PathBuf,
    pub labels: Vec<Label>,
    #[serde(deserialize_with = "duration")]
    pub timeout: Duration,
    #[serde(default)]
    pub time: Time,
    #[serde(default)]
    pub needs: Needs,
    /// Files and folders of the repository, which are copied to the working folder beside the case's own.
    #[serde(default)]
    pub inputs: Vec<PathBuf>,
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    #[serde(default, rename = "step")]
    pub steps: Vec<Step>,
    #[serde(default)]
    pub rust: Vec<RustTests>,
}

/// Names the command that runs a case.
#[derive(Clone, Copy, PartialEq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Label {
    Gate,
    Nightly,
    Measure,
}

/// Says how much a case depends on the load of the machine.
#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Time {
    /// The load cannot change the result.
    #[default]
    Virtual,
    /// The case mostly waits for real timers, and must get a core when it wakes.
    Real,
    /// The case measures real times.
    Quiet,
}

/// A command with its expected result.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Step {
    pub run: String,
    pub env: BTreeMap<String, String>,
    pub save: Option<PathBuf>,
    pub variable: Option<String>,
    pub tries: Option<NonZeroU8>,
    pub exit: Option<i32>,
    pub says: Vec<String>,
    pub never_says: Vec<String>,
    pub json: Vec<String>,
    pub contains: BTreeMap<PathBuf, Vec<String>>,
    pub lacks: BTreeMap<PathBuf, Vec<String>>,
    pub verdicts: Option<BTreeMap<String, String>>,
    pub cause: Option<String>,
    pub summary: Vec<String>,
    pub runs: Vec<String>,
    pub same_runs_as: Option<PathBuf>,
    pub stored_verdicts: Option<PathBuf>,
    pub stored_digests: Option<PathBuf>,
}

/// Tests of the workspace that are ignored there, because they need servers or take long.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RustTests {
    /// `PACKAGE::TEST`, or `PACKAGE` for the tests of its library.
    pub program: String,
    pub tests: Vec<String>,
    #[serde(default)]
    pub skip: Vec<String>,
    #[serde(default)]
    pub also_unignored: bool,
}

fn duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    humantime::parse_duration(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
}

impl Case {
    /// Reads each folder `cases/GROUP/NAME`. A folder without its file is an error, because its test would be lost.
    pub fn read_all(root: &Path) -> Result<Vec<Self>> {
        let home = root.join("system-tests/cases");
        let mut cases = Vec::new();
        for group in files::entries(&home)? {
            ensure!(!group.join(FILE).exists(), "{} must be inside the folder of a group", group.display());
            for folder in files::entries(&group)?.into_iter().filter(|path| path.is_dir()) {
                let name = folder.strip_prefix(&home)?.display().to_string();
                let case = Self::read(root, &folder).with_context(|| format!("in the case {name}"))?;
                cases.push(Self { name, folder, ..case });
            }
        }
        Ok(cases)
    }

    fn read(root: &Path, folder: &Path) -> Result<Self> {
        let mut case: Self = toml::from_str(&files::read(&folder.join(FILE))?)?;
        ensure!(!case.labels.is_empty(), "`labels` is empty, so nothing would run the case");
        ensure!(!case.steps.is_empty() || !case.rust.is_empty(), "the case expects nothing. Add a [[step]]");
        ensure!(case.rust.iter().all(|rust| !rust.tests.is_empty()), "`tests` needs a filter");
        for input in &mut case.inputs {
            *input = root.join(&input);
            ensure!(input.exists(), "the input {} does not exist", input.display());
        }
        for (number, step) in (1..).zip(&case.steps) {
            step.validate(case.time).with_context(|| format!("step {number}"))?;
        }
        Ok(case)
    }
}

impl Step {
    pub fn words(&self) -> Result<Vec<String>> {
        shlex::split(&self.run).context("`run` has a quote without an end")
    }

    /// Returns the folder after `--out`.
    pub fn out(&self) -> Option<String> {
        self.words().ok()?.into_iter().skip_while(|word| word != "--out").nth(1)
    }

    fn validate(&self, time: Time) -> Result<()> {
        ensure!(!self.words()?.is_empty(), "`run` is missing");
        ensure!(
            self.exit.is_some() != self.stored_verdicts.is_some(),
            "give either `exit`, or `stored_verdicts`, whose file has the exit code"
        );
        ensure!(self.tries.is_none() || time != Time::Virtual, "`tries` is only for cases in real time");
        let reads_results = self.verdicts.is_some()
            || self.cause.is_some()
            || !self.summary.is_empty()
            || !self.runs.is_empty()
            || [&self.same_runs_as, &self.stored_verdicts, &self.stored_digests]
                .iter()
                .any(|path| path.is_some());
        match self.out() {
            None => ensure!(!reads_results, "expectations about results need `--out FOLDER` in `run`"),
            Some(out) => {
                // The folder is removed before the command runs.
                let is_plain = !out.is_empty() && out.chars().all(|c| c.is_alphanumeric() || c == '-');
                ensure!(is_plain, "the folder after `--out` may have only letters, digits and hyphens");
                ensure!(self.same_runs_as != Some(out.into()), "`same_runs_as` names the step's own results");
            }
        }
        Ok(())
    }
}
