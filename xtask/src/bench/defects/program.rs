//! Runs `new` and `run` of a build of Firedrill, as a user would.

use super::DefectOptions;
use super::catch::Drill;
use super::pairs::{Deployment, Files};
use crate::bench::Error;
use firedrill_contract::terms::CompactSort;
use firedrill_reports::result::Verdict;
use serde::Deserialize;
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use xxhash_rust::xxh3::xxh3_64;

const INVALID_INPUT: i32 = 65;
/// The system is no drill, and the control drill tests other settings than those of the deployment.
const NOT_DRILLS: [&str; 2] = ["deployment", "unsafe-settings"];

/// A build of Firedrill.
pub(super) struct Program {
    path: PathBuf,
    digest: u64,
    /// The options that say where images come from.
    images: Vec<OsString>,
    /// The beginnings of the names of the drills that run. Without any, all drills run.
    drills: Vec<String>,
}

/// The reason why a deployment has no verdicts.
pub(super) enum Stop {
    /// `new` refused the files with this error.
    Refused(String),
    /// A command ended in another way, which the text describes.
    Failed(String),
    /// The benchmark itself cannot go on.
    Io(std::io::Error),
}

impl From<std::io::Error> for Stop {
    fn from(error: std::io::Error) -> Stop {
        Stop::Io(error)
    }
}

impl Program {
    /// Takes the other build if there is one, and otherwise this one.
    pub(super) fn new(other: Option<&Path>, chosen: &DefectOptions) -> Result<Program, Error> {
        let path = match other {
            Some(other) => std::path::absolute(on_path(other).as_deref().unwrap_or(other))?,
            None => std::env::current_exe()?,
        };
        let content =
            fs::read(&path).map_err(|it| Error::BadInput(format!("cannot read {}: {it}", path.display())))?;
        let mut options = Vec::from_iter(chosen.pulls_images.then(|| "--pull".into()));
        for layout in &chosen.image_paths {
            options.extend(["--images".into(), std::path::absolute(layout)?.into_os_string()]);
        }
        Ok(Program { path, digest: xxh3_64(&content), images: options, drills: chosen.drill.clone() })
    }
}

fn on_path(name: &Path) -> Option<PathBuf> {
    if name.components().count() != 1 {
        return None;
    }
    let folders = std::env::var_os("PATH")?;
    std::env::split_paths(&folders).map(|folder| folder.join(name)).find(|path| path.is_file())
}

/// The fixed or the weak half of a pair, with the folder for its files, its drills and the output of each command.
pub(super) struct Half<'a> {
    pub(super) program: &'a Program,
    pub(super) deployment: &'a Deployment,
    pub(super) folder: PathBuf,
}

impl Half<'_> {
    /// Writes the files and their drills, and returns the names of the drills.
    pub(super) fn write_drills(&self, files: &Files) -> Result<Vec<String>, Stop> {
        if self.folder.exists() {
            // With `--keep`, the user may have added files to it.
            let mut names =
                (1..=u32::MAX).map(|number| PathBuf::from(format!("{}.{number}", self.folder.display())));
            fs::rename(&self.folder, names.find(|path| !path.exists()).unwrap_or_default())?;
        }
        self.deployment.write(files, &self.folder.join("files"))?;
        let mut new = self.command("new");
        new.arg("--from").args(&self.deployment.from).args(&self.deployment.options);
        let status = self.execute(new.args(["--out", "../drills"]), "new.txt", "new.log")?;
        if !status.success() {
            let error = self.error_in("new.log")?;
            return Err(match status.code() {
                Some(INVALID_INPUT) => Stop::Refused(error),
                _ => Stop::Failed(format!("`new` failed with {status}: {error}")),
            });
        }
        let mut names = Vec::new();
        for entry in fs::read_dir(self.folder.join("drills"))? {
            let file = entry?.file_name().to_string_lossy().into_owned();
            names.extend(file.strip_suffix(".json").filter(|it| !NOT_DRILLS.contains(it)).map(str::to_owned));
        }
        let chosen = &self.program.drills;
        names.retain(|name| chosen.is_empty() || chosen.iter().any(|it| name.starts_with(it)));
        if names.is_empty() {
            return Err(Stop::Failed("it has none of the drills of --drill".to_owned()));
        }
        names.compact_sort();
        Ok(names)
    }

    /// Runs all drills of the fixed files, unless the folder has their results from the same program and input.
    pub(super) fn run_all(&self) -> Result<Vec<Drill>, Stop> {
        let Program { digest, images, drills, .. } = self.program;
        let Deployment { from, options, files, .. } = self.deployment;
        let input = format!(
            "{:016x}\n",
            xxh3_64(format!("{:?}", (digest, images, drills, from, options, files)).as_bytes())
        );
        let stamp = self.folder.join("digest");
        if fs::read_to_string(&stamp).is_ok_and(|stored| stored == input) {
            return self.results_in("run.json");
        }
        let drills = self.run(&self.write_drills(files)?, &[], "run")?;
        fs::write(stamp, input)?;
        Ok(drills)
    }

    /// Runs the drills in their order until one fails, and returns the results of those that ran.
    pub(super) fn run_until_failure(&self, mut names: Vec<String>) -> Result<Vec<Drill>, Stop> {
        let mut results: Vec<Drill> = Vec::new();
        // `--fail-fast` also stops at an unmet expectation of a drill that turns out to be inconclusive.
        while !names.is_empty() && !results.iter().any(Drill::failed) {
            let ran = self.run(&names, &["--fail-fast"], &format!("run-{}", results.len() + 1))?;
            let before = names.len();
            names.retain(|name| ran.iter().all(|drill| drill.name != *name));
            if names.len() == before {
                return Err(Stop::Failed(format!("`run` gave no result for {}", names.join(", "))));
            }
            results.extend(ran);
        }
        Ok(results)
    }

    fn run(&self, names: &[String], options: &[&str], output: &str) -> Result<Vec<Drill>, Stop> {
        let mut run = self.command("run");
        run.args(names.iter().map(|name| format!("../drills/{name}.json")));
        run.args(["--real", "--seeds", "1", "--jobs", "1", "--format", "json"]).args(options);
        let json = format!("{output}.json");
        let log = format!("{output}.log");
        let status = self.execute(&mut run, &json, &log)?;
        if !Verdict::BY_WEIGHT.iter().any(|verdict| status.code() == Some(verdict.exit().into())) {
            return Err(Stop::Failed(format!("`run` failed with {status}: {}", self.error_in(&log)?)));
        }
        self.results_in(&json)
    }

    /// The command runs among the deployment's files, so that each build takes its own gallery.
    fn command(&self, name: &str) -> Command {
        let mut command = Command::new(&self.program.path);
        command.arg(name).current_dir(self.folder.join("files"));
        command.env_remove("FIREDRILL_SCENARIOS").env_remove("FIREDRILL_IMAGES");
        if self.deployment.options.iter().any(|option| option == "--real") {
            command.args(&self.program.images);
        }
        command
    }

    fn execute(&self, command: &mut Command, stdout: &str, stderr: &str) -> std::io::Result<ExitStatus> {
        command
            .stdout(File::create(self.folder.join(stdout))?)
            .stderr(File::create(self.folder.join(stderr))?);
        let named =
            |error| std::io::Error::other(format!("cannot start {}: {error}", self.program.path.display()));
        command.status().map_err(named)
    }

    /// Returns the error in a log. The folder is left out of its paths, because the defect's name may contain the word for its cause.
    fn error_in(&self, log: &str) -> std::io::Result<String> {
        let log = String::from_utf8_lossy(&fs::read(self.folder.join(log))?).into_owned();
        let lines: Vec<&str> = log.lines().skip_while(|line| !line.starts_with("error")).collect();
        Ok(lines.join("\n").replace(&*self.folder.to_string_lossy(), "."))
    }

    fn results_in(&self, file: &str) -> Result<Vec<Drill>, Stop> {
        let results: Results = serde_json::from_slice(&fs::read(self.folder.join(file))?)
            .map_err(|error| Stop::Failed(format!("cannot read the results of `run`: {error}")))?;
        Ok(results.scenarios.into_iter().filter(|it| it.runs > 0).map(Scenario::into_drill).collect())
    }
}

/// The part of `run --format json` that every build prints.
#[derive(Deserialize)]
struct Results {
    scenarios: Vec<Scenario>,
}

#[derive(Deserialize)]
struct Scenario {
    name: String,
    runs: u64,
    verdict: Verdict,
    expectations: Vec<Expectation>,
    #[serde(default)]
    unproven: Vec<String>,
}

#[derive(Deserialize)]
struct Expectation {
    verdict: String,
    /// The expectation with the measured value.
    text: String,
}

impl Scenario {
    fn into_drill(self) -> Drill {
        let unmet = self.expectations.into_iter().filter(|it| it.verdict != "ok");
        let reasons = unmet.map(|it| it.text).chain(self.unproven).collect();
        Drill { name: self.name, verdict: self.verdict, reasons }
    }
}
