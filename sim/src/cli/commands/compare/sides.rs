//! Represents one side of a comparison, which is a set of scenarios to run, a stored campaign, or another build of the
//! program.

use crate::cli::Cli;
use firedrill_checkers::record::Records;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Interrupt, Job, Rounds, read_plan, read_results, unpack_run};
use firedrill_engine::run::{Detail, run};
use firedrill_engine::scenario::{Loaded, Scenario, Seeds, load_recorded, load_text};
use firedrill_reports::json::read_lines;
use firedrill_reports::result::RunLine;
use firedrill_workflow::console::signals;
use firedrill_workflow::exit::Failure;
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::results::baseline;
use serde_json::Value;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::Ordering;

pub(super) struct Side {
    label: String,
    from: From,
}

enum From {
    Scenarios(Vec<Job>),
    /// A folder with records, or a file of runs.
    Stored(PathBuf, Vec<RunLine>),
    Program {
        path: PathBuf,
        scenarios: Vec<String>,
        seeds: Seeds,
        /// The folder that names are looked up in.
        folder: PathBuf,
        /// Where it runs the scenarios.
        flags: Vec<String>,
    },
}

/// A stored campaign or baseline, if this is one.
pub(super) fn campaign_of(path: &Path) -> Result<Option<Side>, Failure> {
    let lines = if path.join("campaign.json").is_file() {
        read_plan(path)?;
        read_results(path)?
    } else if path.is_file()
        && [&b"{\"run\":"[..], b"{\"scenario\""].iter().any(|begin| begins_with(path, begin))
    {
        baseline::read(path)?
    } else {
        return Ok(None);
    };
    Ok(Some(Side { label: path.display().to_string(), from: From::Stored(path.to_owned(), lines) }))
}

/// A file that the system can run: a compiled program or a script.
pub(super) fn is_program(path: &Path) -> bool {
    path.is_file() && (begins_with(path, b"\x7fELF") || begins_with(path, b"#!"))
}

fn begins_with(path: &Path, wanted: &[u8]) -> bool {
    let mut bytes = vec![0; wanted.len()];
    std::fs::File::open(path).and_then(|mut file| file.read_exact(&mut bytes)).is_ok() && bytes == wanted
}

impl Side {
    pub(super) fn scenarios(
        label: String,
        loaded: Vec<Loaded>,
        seeds: &[u64],
        real: &BackendArgs,
    ) -> Result<Side, Failure> {
        let job = |mut loaded: Loaded| {
            real.prepare(&mut loaded)?;
            Ok(Job { loaded, seeds: seeds.to_vec(), own_seeds: false, backend: real.backend() })
        };
        let jobs: Result<Vec<Job>, Failure> = loaded.into_iter().map(job).collect();
        Ok(Side { label, from: From::Scenarios(jobs?) })
    }

    pub(super) fn program(
        path: &Path,
        names: &[String],
        seeds: &Seeds,
        (cli, real): (&Cli, &BackendArgs),
    ) -> Result<Side, Failure> {
        if names.is_empty() {
            let what = "name the scenarios that both programs should run, after the two programs";
            return Err(Failure::Usage(what.to_owned()));
        }
        // Without a folder the shell's search path would be asked.
        let path = std::fs::canonicalize(path)?;
        let scenarios = names.to_vec();
        let folder = cli.scenarios.clone();
        let flags = real.arguments_for_any_build();
        let label = path.display().to_string();
        Ok(Side { label, from: From::Program { path, scenarios, seeds: seeds.clone(), folder, flags } })
    }

    pub(super) fn is_program(&self) -> bool {
        matches!(self.from, From::Program { .. })
    }

    /// The jobs, if its runs are made here.
    pub(super) fn jobs(&self) -> &[Job] {
        match &self.from {
            From::Scenarios(jobs) => jobs,
            From::Stored(..) | From::Program { .. } => &[],
        }
    }

    pub(super) fn label(&self) -> String {
        self.label.clone()
    }

    /// The scenarios of a stored campaign, or those that are run here; another program's are the same on both sides.
    pub(super) fn settings(&self) -> Vec<Scenario> {
        match &self.from {
            From::Scenarios(jobs) => jobs.iter().map(|job| job.loaded.scenario.clone()).collect(),
            From::Stored(folder, _) => {
                let jobs = read_plan(folder).map(|plan| plan.jobs).unwrap_or_default();
                let read = jobs.iter().filter_map(|job| load_recorded(&job.text, &job.path).ok());
                read.map(|loaded| loaded.scenario).collect()
            }
            From::Program { .. } => Vec::new(),
        }
    }

    /// Runs that are still to be made.
    pub(super) fn runs(&self) -> usize {
        match &self.from {
            From::Scenarios(jobs) => jobs.iter().map(|job| job.seeds.len()).sum(),
            From::Stored(..) => 0,
            From::Program { .. } => 1,
        }
    }

    /// Its runs, made here or read. After an interrupt none are begun.
    fn lines(
        &self,
        threads: usize,
        interrupt: &Interrupt,
        tell: &mut dyn FnMut(&str),
    ) -> Result<Vec<RunLine>, Failure> {
        match &self.from {
            From::Scenarios(jobs) => Ok(run_all(jobs, threads, interrupt, tell)?.concat()),
            From::Stored(_, lines) => Ok(lines.clone()),
            From::Program { .. } if interrupt.load(Ordering::Relaxed) => Ok(Vec::new()),
            From::Program { path, scenarios, seeds, folder, flags } => {
                let threads = threads.to_string();
                let mut command = program(path, folder);
                command
                    .arg("run")
                    .args(scenarios)
                    .args(flags)
                    .args(["--format", "jsonl", "--jobs", &threads, "--seeds"]);
                let output = signals::output_of(command.arg(seeds.to_string()))?;
                tell(&self.label);
                let read = read_lines(output.stdout.as_slice()).map_err(|error| {
                    Failure::BadInput(format!("{} printed no runs: {error}", path.display()))
                })?;
                if read.lines.is_empty() && !interrupt.load(Ordering::Relaxed) {
                    let why = String::from_utf8_lossy(&output.stderr).trim().to_owned();
                    return Err(Failure::BadInput(format!("{} made no runs: {why}", path.display())));
                }
                Ok(read.lines)
            }
        }
    }

    /// The same, where a run of a stored campaign is made again if this program makes the same one.
    pub(super) fn records_or_replay(&self, line: &RunLine) -> Option<Records> {
        self.records(&line.scenario, line.seed.0).or_else(|| {
            let all = self.settings();
            // Of a pair with two names there is one scenario.
            let scenario = all.iter().find(|scenario| scenario.name == line.scenario).or(all.first())?;
            Backend::Kernel.check_support(scenario).ok()?;
            let outcome = run(scenario, line.seed.0, &Detail::default());
            (outcome.trace.hex() == line.trace_hash).then_some(outcome.records)
        })
    }

    /// The records of one run, if they can be had.
    pub(super) fn records(&self, scenario: &str, seed: u64) -> Option<Records> {
        match &self.from {
            From::Scenarios(jobs) => {
                // Of a pair with two names there is one job.
                let job = jobs.iter().find(|job| job.loaded.scenario.name == scenario).or(jobs.first())?;
                job.backend
                    .repeats()
                    .then(|| job.backend.run(&job.loaded.scenario, seed, &Detail::default()).records)
            }
            From::Stored(folder, _) => {
                let name =
                    format!("{}-{seed}.json.gz", firedrill_workflow::results::outputs::file_name(scenario));
                let places = ["records", "records/samples"].map(|inside| folder.join(inside).join(&name));
                places.iter().find_map(|path| Some(unpack_run(&std::fs::read(path).ok()?).ok()?.records))
            }
            From::Program { path, folder, scenarios, flags, .. } => {
                // The other program finds a scenario outside of its folder by its file alone.
                let file = scenarios.iter().find(|name| Path::new(name).is_file() && scenarios.len() == 1);
                let scenario = file.map_or(scenario, String::as_str);
                let temporary = firedrill_engine::files::TemporaryFolder::new("compare").ok()?;
                let records = temporary.path().join("records.json");
                let mut command = program(path, folder);
                command
                    .args(["replay", scenario, "--seed", &seed.to_string(), "--records"])
                    .arg(&records)
                    .args(flags);
                signals::output_of(&mut command).ok()?;
                let bytes = std::fs::read(&records).ok()?;
                Some(unpack_run(&bytes).ok()?.records)
            }
        }
    }
}

/// Gives the drills of two Compose projects the same faults and targets. Each was fitted to its own timeouts, and a longer
/// fault would pass for a worse deployment. The longer drill leaves both sides the time to fail over.
///
/// Returns a note for each expectation of B that was replaced.
pub(super) fn use_same_faults(a: &mut Side, b: &mut Side) -> Result<Vec<String>, Failure> {
    let mut notes = Vec::new();
    let From::Scenarios(of_a) = &mut a.from else { return Ok(notes) };
    let From::Scenarios(of_b) = &mut b.from else { return Ok(notes) };
    for first in of_a.iter_mut().map(|job| &mut job.loaded.scenario) {
        let Some(second) =
            of_b.iter_mut().map(|job| &mut job.loaded.scenario).find(|it| it.name == first.name)
        else {
            continue;
        };
        if first.expect.len() == second.expect.len() {
            for (wanted, own) in first.expect.iter().zip(&second.expect) {
                let note =
                    format!("B is checked against A's expectation `{wanted}` instead of its own `{own}`");
                notes.extend((wanted != own && !notes.contains(&note)).then_some(note));
            }
            second.expect.clone_from(&first.expect);
        }
        let longer = if second.duration.0 > first.duration.0 { second.to_value() } else { first.to_value() };
        *first = with_times(first, &longer, &a.label)?;
        *second = with_times(second, &longer, &b.label)?;
    }
    Ok(notes)
}

fn with_times(drill: &Scenario, longer: &Value, project: &str) -> Result<Scenario, Failure> {
    let mut value = drill.to_value();
    copy_times(longer, &mut value);
    load_text(&format!("{value:#}"), &drill.name).map(|loaded| loaded.scenario).map_err(|error| {
        Failure::BadInput(format!(
            "the drill {} of {project} cannot have the same faults as that of the other file; choose other drills with --drill\n{error}",
            drill.name
        ))
    })
}

/// Copies the length of a drill and the times of its faults. The targets and the grace period belong to each project.
fn copy_times(from: &Value, to: &mut Value) {
    for key in ["duration", "heal_at"] {
        to[key] = from[key].clone();
    }
    for (at, fault) in to.get_mut("faults").and_then(Value::as_array_mut).into_iter().flatten().enumerate() {
        for (kind, fields) in fault.as_object_mut().into_iter().flatten() {
            for key in ["at", "for", "restart_after"] {
                // Without `restart_after`, a restart policy decides, and that belongs to each project too.
                if let Some(time) = from["faults"][at][kind].get(key)
                    && fields.get(key).is_some()
                {
                    fields[key] = time.clone();
                }
            }
        }
    }
}

/// The runs of both sides. Where both are run here, they take turns: an interrupted comparison has as many of one as of the
/// other.
pub(super) fn lines_of_both(
    a: &Side,
    b: &Side,
    threads: usize,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(&str),
) -> Result<(Vec<RunLine>, Vec<RunLine>), Failure> {
    let (From::Scenarios(of_a), From::Scenarios(of_b)) = (&a.from, &b.from) else {
        return Ok((a.lines(threads, interrupt, tell)?, b.lines(threads, interrupt, tell)?));
    };
    let jobs = [of_a.as_slice(), of_b.as_slice()].concat();
    let lines = run_all(&jobs, threads, interrupt, tell)?;
    let (a_lines, b_lines) = lines.split_at(of_a.len());
    Ok((a_lines.concat(), b_lines.concat()))
}

/// Returns the lines of each job.
fn run_all(
    jobs: &[Job],
    threads: usize,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(&str),
) -> Result<Vec<Vec<RunLine>>, Failure> {
    let mut rounds = Rounds::new(jobs, threads, interrupt);
    let all: Vec<usize> = (0..jobs.len()).collect();
    rounds.run(&all, usize::MAX, &mut |line| {
        firedrill_workflow::inputs::backend::must_have_started_if_real_time(line)
            .map_err(std::io::Error::other)?;
        tell(&line.scenario);
        Ok(())
    })?;
    Ok(rounds.lines)
}

/// Another build, with the scenarios of this one where they are files.
fn program(path: &Path, folder: &Path) -> Command {
    let mut command = Command::new(path);
    if folder.is_dir() {
        command.arg("--scenarios").arg(folder);
    }
    command
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn side(label: &str, duration: &str, crashes: &[&str], expect: &str) -> Side {
        let faults =
            Vec::from_iter(crashes.iter().map(|at| json!({"crash": {"target": "primary", "at": at}})));
        let drill = json!({
            "version": 1, "name": "crash", "system": {"sentinel": {}},
            "duration": duration, "faults": faults, "expect": [expect, "converged"],
        });
        let loaded = load_text(&drill.to_string(), label).expect("it is valid");
        let job = Job { loaded, seeds: vec![1], own_seeds: false, backend: Backend::Kernel };
        Side { label: label.to_owned(), from: From::Scenarios(vec![job]) }
    }

    #[test]
    fn a_replaced_expectation_is_named() {
        for crashes in [&["10s"][..], &[]] {
            let mut a = side("a.yaml", "60s", crashes, "write_gap.max <= 5s");
            let mut b = side("b.yaml", "90s", crashes, "write_gap.max <= 9s");
            assert_eq!(
                use_same_faults(&mut a, &mut b).expect("the drills fit"),
                [
                    "B is checked against A's expectation `write_gap.max <= 5s` instead of its own `write_gap.max <= 9s`"
                ]
            );
            assert_eq!(a.settings()[0].to_value(), b.settings()[0].to_value());
        }
    }

    #[test]
    fn a_drill_that_cannot_take_the_times_of_the_other_is_an_error() {
        let mut a = side("a.yaml", "100s", &["10s"], "rto.max <= 5s");
        let mut b = side("b.yaml", "90s", &["10s", "40s"], "rto.max <= 5s");
        let From::Scenarios(jobs) = &mut a.from else { unreachable!("it has scenarios") };
        jobs[0].loaded.scenario.heal_at = serde_json::from_value(json!("20s")).expect("it is a time");
        let error =
            use_same_faults(&mut a, &mut b).expect_err("the second crash follows the heal").to_string();
        assert!(error.contains("the drill crash of b.yaml"), "{error}");
    }
}
