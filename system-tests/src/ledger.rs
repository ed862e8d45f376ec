//! Records the result of each case with the sources that it has tested.

use crate::{files, process};
use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hasher};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, SystemTime};

pub struct Ledger {
    path: PathBuf,
    file: File,
    logs: PathBuf,
    root: PathBuf,
    program: Option<PathBuf>,
    sources: Sources,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Sources {
    /// Sources outside a Git repository have no commit, and their results are never resumed.
    commit: Option<String>,
    /// A digest of the uncommitted changes.
    changes: Option<String>,
    /// The path and the date of the program, if the runner has not built it.
    program: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    case: String,
    passed: bool,
    seconds: u64,
    cpu_seconds: u64,
    started: String,
    #[serde(flatten)]
    sources: Sources,
    log: PathBuf,
    error: Option<String>,
}

impl Ledger {
    pub fn open(root: &Path, program: Option<&Path>) -> Result<Self> {
        let path = root.join("target/cases/results.jsonl");
        let call = format!("{}-{}", SystemTime::UNIX_EPOCH.elapsed()?.as_secs(), std::process::id());
        let logs = path.with_file_name(call);
        fs::create_dir_all(&logs)?;
        let file = File::options().create(true).append(true).open(&path)?;
        Ok(Self {
            path,
            file,
            logs,
            root: root.to_owned(),
            program: program.map(Path::to_owned),
            sources: Sources::of(root, program)?,
        })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn log_of(&self, case: &str) -> PathBuf {
        self.logs.join(format!("{}.log", case.replace('/', "-")))
    }

    /// Returns the cases whose last result with the present sources is a pass.
    pub fn passed(&self) -> Result<BTreeSet<String>> {
        let text = files::read(&self.path)?;
        let mut passed = BTreeSet::new();
        // A crash can leave half a line, whose case then runs again.
        let entries = text.lines().filter_map(|line| serde_json::from_str::<Entry>(line).ok());
        for entry in entries.filter(|entry| entry.sources == self.sources && entry.sources.commit.is_some()) {
            if entry.passed {
                passed.insert(entry.case);
            } else {
                passed.remove(&entry.case);
            }
        }
        Ok(passed)
    }

    pub fn record(
        &self,
        case: &str,
        result: &Result<()>,
        started: SystemTime,
        wall: Duration,
        cpu: Duration,
    ) -> Result<()> {
        let mut sources = self.sources.clone();
        // A case reads the checkout as it runs, so after an edit its result belongs to no commit.
        if !Sources::of(&self.root, self.program.as_deref()).is_ok_and(|now| now == sources) {
            eprintln!("warning: the sources have changed during the run, so {case} will not be resumed");
            sources.commit = None;
        }
        let entry = Entry {
            case: case.to_owned(),
            passed: result.is_ok(),
            seconds: wall.as_secs(),
            cpu_seconds: cpu.as_secs(),
            started: humantime::format_rfc3339_seconds(started).to_string(),
            sources,
            log: self.log_of(case),
            error: result.as_ref().err().map(|error| format!("{error:#}")),
        };
        // A single write keeps the lines of concurrent cases apart.
        Ok((&self.file).write_all((serde_json::to_string(&entry)? + "\n").as_bytes())?)
    }
}

impl Sources {
    fn of(root: &Path, program: Option<&Path>) -> Result<Self> {
        let git = |arguments: &[&str]| process::output(Command::new("git").current_dir(root).args(arguments));
        let commit = git(&["rev-parse", "HEAD"]).ok().map(|line| line.trim().to_owned());
        let mut changes = String::new();
        if commit.is_some() {
            changes = git(&["diff", "--binary", "HEAD"])?;
            for name in git(&["ls-files", "-z", "--others", "--exclude-standard"])?.split_terminator('\0') {
                changes += name;
                changes += &digest(&fs::read(root.join(name)).unwrap_or_default());
            }
        }
        Ok(Self {
            commit,
            changes: (!changes.is_empty()).then(|| digest(changes.as_bytes())),
            program: program.map(identity).transpose()?,
        })
    }
}

fn digest(bytes: &[u8]) -> String {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    format!("{:016x}", hasher.finish())
}

fn identity(program: &Path) -> Result<String> {
    let file =
        fs::metadata(program).with_context(|| format!("cannot find the program {}", program.display()))?;
    Ok(format!("{} {}", program.display(), humantime::format_rfc3339(file.modified()?)))
}
