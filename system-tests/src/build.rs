//! Builds Firedrill and the test programs that the cases name.

use crate::case::Case;
use crate::process;
use crate::variables::Variables;
use anyhow::{Context, Result};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Stdio;

pub struct Build {
    pub program: PathBuf,
    /// The developers' tools, if a case needs them.
    pub xtask: Option<PathBuf>,
    /// The keys have the form of [`crate::case::RustTests::program`].
    pub tests: BTreeMap<String, Artifact>,
}

/// The message of Cargo about a program that it has built.
#[derive(Deserialize)]
pub struct Artifact {
    pub executable: PathBuf,
    pub manifest_path: PathBuf,
    target: Target,
    package_id: String,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: [String; 1],
}

impl Build {
    pub fn make(root: &Path, mut program: Option<PathBuf>, cases: &[Case]) -> Result<Self> {
        let targets = BTreeSet::from_iter(cases.iter().flat_map(|case| &case.rust).map(|rust| {
            rust.program.split_once("::").map_or("--lib".to_owned(), |(_, test)| format!("--test={test}"))
        }));
        let mut tests = BTreeMap::new();
        if !targets.is_empty() {
            for artifact in
                cargo(root, ["test", "--no-run"].into_iter().chain(targets.iter().map(String::as_str)))?
            {
                // An id ends in `#NAME@VERSION`, or in `/NAME#VERSION` if the folder has that name.
                let package = artifact.package_id.rsplit(['#', '@', '/']).nth(1).unwrap_or_default();
                match (artifact.target.kind[0].as_str(), artifact.target.name.as_str()) {
                    ("test", test) => _ = tests.insert(format!("{package}::{test}"), artifact),
                    ("lib", _) => _ = tests.insert(package.to_owned(), artifact),
                    ("bin", "firedrill") => program = program.or(Some(artifact.executable)),
                    _ => {}
                }
            }
        }
        let program = match program {
            Some(program) => program.canonicalize()?,
            None => executable(root, "--bin=firedrill")?,
        };
        let needs_xtask =
            cases.iter().flat_map(|case| &case.steps).any(|step| step.run.trim_start().starts_with("xtask "));
        let xtask = needs_xtask.then(|| executable(root, "--bin=xtask")).transpose()?;
        Ok(Self { program, xtask, tests })
    }
}

fn executable(root: &Path, target: &str) -> Result<PathBuf> {
    Ok(cargo(root, ["build", target])?.pop().context("cargo has built no program")?.executable)
}

fn cargo<'a>(root: &Path, arguments: impl IntoIterator<Item = &'a str>) -> Result<Vec<Artifact>> {
    let mut command = Variables::new(root).command("cargo");
    // Another selection of packages would compile the crates again with other features.
    command.args(arguments).args([
        "--workspace",
        "--profile=gate",
        "--message-format=json-render-diagnostics",
    ]);
    let messages = process::output(command.current_dir(root).stderr(Stdio::inherit()))?;
    Ok(messages.lines().filter_map(|line| serde_json::from_str(line).ok()).collect())
}
