//! Defines capsules. A capsule is a file that describes one run, so that the run can be shared and replayed. It
//! refers to the passwords of its scenario, and names files by their paths from the working folder.

use super::build_id;
use crate::passwords::refer_to_passwords;
use crate::scenario::{LoadError, Loaded, Scenario, decode, load_recorded, parse, references, reread};
use firedrill_checkers::record::FaultRecord;
use firedrill_checkers::record::programs::Fingerprints;
use firedrill_files::input::text::normalized;
use firedrill_reports::result::{RunLine, Seed};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::path::{Path, PathBuf};

const VERSION: u32 = 1;

/// Stands for the working folder in the paths of the fingerprints.
const WORKING_FOLDER: &str = "$PWD";

/// The description of one run: its scenario, its seed, its digest and the expectations that it violated.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Capsule {
    /// The version of the file format, which is 1.
    pub capsule: u32,
    /// The build id of the program that made the run.
    pub engine: String,
    pub scenario: Scenario,
    pub seed: Seed,
    pub backend: String,
    /// The digest of the run.
    pub trace_hash: String,
    /// The digest after every 1,024 events, which locates the first difference between two runs.
    pub checkpoints: Vec<String>,
    pub events: u64,
    /// The faults as the seed resolved them.
    pub faults: Vec<FaultRecord>,
    /// The expectations that the run violated. This is empty if the run was saved for another reason.
    pub violations: Vec<String>,
    /// The date on which the failure was first seen, if a repository keeps the capsule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_seen: Option<String>,
    /// The digests of the real programs and of the files that they read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprints: Option<Fingerprints>,
}

/// Why a capsule cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CapsuleError {
    /// The file cannot be read.
    #[error("cannot read {path}: {source}")]
    Missing { path: String, source: std::io::Error },
    /// The file is not a capsule, or is truncated.
    #[error(
        "{0}\n  help: a reproducer is a complete JSON file written by `firedrill run --out`; copy it again"
    )]
    Bad(LoadError),
    /// A file with the scenario's passwords is missing, or no longer has them.
    #[error(transparent)]
    Passwords(references::MissingPassword),
    /// The file has an unknown format version.
    #[error("{path}: {why}")]
    Version { path: String, why: String },
}

impl Capsule {
    /// Creates the capsule of a run that has just been executed or replayed.
    pub fn of(scenario: &Scenario, seed: u64, outcome: &crate::run::Outcome, line: &RunLine) -> Self {
        Capsule {
            capsule: VERSION,
            engine: build_id().to_owned(),
            scenario: scenario.clone(),
            seed: Seed(seed),
            backend: line.backend.clone(),
            trace_hash: outcome.trace.hex(),
            checkpoints: outcome.trace.checkpoints.iter().map(|hash| format!("{hash:016x}")).collect(),
            events: outcome.trace.events,
            faults: outcome.records.journal.faults.clone(),
            violations: line.failures.clone(),
            first_seen: None,
            fingerprints: outcome.records.programs.as_ref().map(|programs| programs.fingerprints.clone()),
        }
    }

    /// Reads a capsule from a file.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is truncated, or is not a capsule.
    pub fn read(path: &Path) -> Result<Self, CapsuleError> {
        Capsule::read_with(path, |scenario| {
            references::add_reproducer(path, scenario);
            references::resolve(scenario, path)
        })
    }

    /// Reads a capsule whose seed will run with the present scenario, so that it may lack its passwords.
    ///
    /// # Errors
    /// Fails as [`read`](Self::read) does.
    pub fn read_for_its_seed(path: &Path) -> Result<Self, CapsuleError> {
        Capsule::read_with(path, |scenario| {
            // This keeps the placeholders that it cannot resolve.
            let _ = references::resolve(scenario, path);
            Ok(())
        })
    }

    fn read_with(path: &Path, resolve: impl Fn(&mut Value) -> Resolved<()>) -> Result<Self, CapsuleError> {
        let shown = path.display().to_string();
        let bytes =
            std::fs::read(path).map_err(|source| CapsuleError::Missing { path: shown.clone(), source })?;
        let text = decode(&bytes, &shown).map_err(CapsuleError::Bad)?;
        super::versions::check(&text, "capsule", VERSION)
            .map_err(|why| CapsuleError::Version { path: shown.clone(), why })?;
        let text = with_references_resolved(text, resolve).map_err(CapsuleError::Passwords)?;
        let mut capsule = parse::<Capsule>(&text, &shown).map_err(CapsuleError::Bad)?;
        if let Some(scenario) = with_former_defaults(&text) {
            capsule.scenario = scenario;
        }
        let here = std::env::current_dir().unwrap_or_default();
        let absolute = |path: &Path| Some(normalized(&here.join(path.strip_prefix(WORKING_FOLDER).ok()?)));
        capsule.fingerprints = capsule.fingerprints.map(|stored| with_other_paths(stored, absolute));
        Ok(capsule)
    }

    /// Returns the text of its file.
    pub fn to_json(&self) -> String {
        // An installed program and its libraries have the same paths from any working folder.
        let is_own = |path: &Path| self.scenario.system.runs_containers() || !path.starts_with("..");
        let relative = |path: &Path| {
            let relative = path.is_absolute().then(|| references::relative(path))?;
            is_own(&relative).then(|| Path::new(WORKING_FOLDER).join(relative))
        };
        let mut file = self.clone();
        file.fingerprints = file.fingerprints.map(|found| with_other_paths(found, relative));
        let original = self.scenario.to_value();
        let mut scenario = original.clone();
        refer_to_passwords(&self.scenario, &mut scenario);
        references::make_paths_relative(&mut scenario);
        if scenario == original {
            return serde_json::to_string_pretty(&file).expect("a capsule is JSON") + "\n";
        }
        // A file is recognised by its first key, and a map of JSON sorts its keys.
        #[derive(Serialize)]
        struct Changed {
            capsule: u32,
            #[serde(flatten)]
            rest: Value,
        }
        let mut rest = serde_json::json!(file);
        rest["scenario"] = scenario;
        rest.as_object_mut().into_iter().for_each(|fields| drop(fields.remove("capsule")));
        serde_json::to_string_pretty(&Changed { capsule: self.capsule, rest }).expect("a capsule is JSON")
            + "\n"
    }

    /// Returns the capsule's scenario, validated like a scenario file.
    ///
    /// # Errors
    /// Fails if the scenario is not valid for this build.
    pub fn loaded(&self, path: &Path) -> Result<Loaded, LoadError> {
        let text = serde_json::to_string_pretty(&self.scenario).expect("a scenario is JSON");
        load_recorded(&text, &format!("{} (scenario)", path.display()))
    }

    pub fn checkpoint_numbers(&self) -> Vec<u64> {
        self.checkpoints.iter().filter_map(|hex| u64::from_str_radix(hex, 16).ok()).collect()
    }
}

fn with_other_paths(
    mut fingerprints: Fingerprints,
    change: impl Fn(&Path) -> Option<PathBuf>,
) -> Fingerprints {
    for digests in [&mut fingerprints.files, &mut fingerprints.read] {
        let changed = |(path, digest): (String, String)| {
            (change(Path::new(&path)).map_or(path, |other| other.display().to_string()), digest)
        };
        *digests = std::mem::take(digests).into_iter().map(changed).collect();
    }
    fingerprints
}

type Resolved<T> = Result<T, references::MissingPassword>;

/// Returns the text of a capsule with the passwords and the paths of this machine. A damaged text stays as it is.
fn with_references_resolved(text: String, resolve: impl Fn(&mut Value) -> Resolved<()>) -> Resolved<String> {
    let Ok(original) = serde_json::from_str::<Value>(&text) else { return Ok(text) };
    let mut json = original.clone();
    if let Some(scenario) = json.get_mut("scenario") {
        resolve(scenario)?;
        references::make_outer_paths_absolute(scenario);
    }
    Ok(if json == original { text } else { format!("{json:#}") })
}

/// The settings that capsules of the first release lack, with the values that match that release's behaviour. Later
/// releases write all of these settings.
const FORMER_DEFAULTS: [(&str, &str, &str); 5] = [
    ("/network", "syn_linear_timeouts", "0"),
    ("/system/memgraph", "version", "\"3.13\""),
    ("/system/sentinel/data", "save", "\"60 1\""),
    ("/system/sentinel/data", "file_system", "\"xfs\""),
    ("/system/cluster", "file_system", "\"xfs\""),
];

/// Returns the capsule's scenario with the former defaults filled in, or `None` if it lacks none of these settings.
pub fn with_former_defaults(capsule: &str) -> Option<Scenario> {
    let mut capsule: Value = serde_json::from_str(capsule).ok()?;
    let mut scenario = capsule.get_mut("scenario")?.take();
    let mut lacks_some = false;
    for (place, setting, value) in FORMER_DEFAULTS {
        if let Some(settings) = scenario.pointer_mut(place).and_then(Value::as_object_mut)
            && !settings.contains_key(setting)
        {
            settings.insert(setting.to_owned(), serde_json::from_str(value).ok()?);
            lacks_some = true;
        }
    }
    lacks_some.then(|| reread(&scenario.to_string()))?
}
