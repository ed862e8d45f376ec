//! Runs the commands of one case in a fresh folder outside the checkout, as a user of an installed program would.

use crate::build::Build;
use crate::case::{Case, RustTests, Step, Time};
use crate::expect::{Check, Output};
use crate::variables::Variables;
use crate::{files, process};
use anyhow::{Context, Result, bail, ensure};
use std::fs::{self, File, Permissions};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// A failure shows this many lines from the end of the log.
const SHOWN_LINES: usize = 40;

pub struct Execution<'a> {
    case: &'a Case,
    build: &'a Build,
    variables: Variables,
    /// This folder holds the working folder and the output of the running command.
    temporary: TempDir,
    work: PathBuf,
    log: PathBuf,
    deadline: Instant,
    cpu: Duration,
    /// The exit code of the last step, if its command has ended.
    exit: Option<i32>,
    renew: bool,
}

impl<'a> Execution<'a> {
    pub fn new(
        case: &'a Case,
        build: &'a Build,
        mut variables: Variables,
        log: PathBuf,
        renew: bool,
    ) -> Result<Self> {
        // Some servers read their inputs as another user.
        let temporary =
            tempfile::Builder::new().prefix("case-").permissions(Permissions::from_mode(0o755)).tempdir()?;
        // Compose names a project after its folder, so this name must be the same each time.
        let work = temporary.path().join("work");
        for input in case.inputs.iter().chain([&case.folder]) {
            files::copy_into(input, &work)?;
        }
        fs::remove_file(work.join("case.toml"))?;
        variables.set("WORK", work.display());
        variables.set("FIREDRILL", build.program.display());
        if let Some(xtask) = &build.xtask {
            variables.set("XTASK", xtask.display());
        }
        File::create(&log)?;
        let variables = variables.with(&case.env)?;
        let deadline = Instant::now() + case.timeout;
        Ok(Self {
            case,
            build,
            variables,
            temporary,
            work,
            log,
            deadline,
            exit: None,
            cpu: Duration::ZERO,
            renew,
        })
    }

    /// Stops at the first unmet expectation, and then keeps the working folder.
    pub fn run(mut self, cpu: &mut Duration) -> Result<()> {
        let result = self.run_all();
        *cpu = self.cpu;
        let Err(error) = result else { return Ok(()) };
        self.temporary.disable_cleanup(!cfg!(test));
        let log = files::read(&self.log)?;
        let end =
            Vec::from_iter(log.lines().skip(log.lines().count().saturating_sub(SHOWN_LINES))).join("\n");
        bail!(
            "{error:#}\n\nThe files are in {}, and {} ends with:\n{end}",
            self.work.display(),
            self.log.display()
        )
    }

    fn run_all(&mut self) -> Result<()> {
        for (number, step) in (1..).zip(&self.case.steps) {
            let mut result = self.run_step(step);
            for _ in 1..step.tries.map_or(1, u8::from) {
                // A race may not have shown, but another try must not hide an error.
                if result.is_err() && self.exit == Some(0) {
                    result = self.run_step(step);
                }
            }
            result.with_context(|| format!("step {number}, `{}`", step.run))?;
        }
        for rust in &self.case.rust {
            self.run_rust(rust).with_context(|| format!("the tests of {}", rust.program))?;
        }
        Ok(())
    }

    fn run_step(&mut self, step: &Step) -> Result<()> {
        let variables = self.variables.with(&step.env)?;
        let work = self.work.clone();
        let expand = |word: &String| {
            variables.expand(match word.as_str() {
                "firedrill" => "${FIREDRILL}",
                "xtask" => "${XTASK}",
                other => other,
            })
        };
        let words = step.words()?.iter().map(expand).collect::<Result<Vec<_>>>()?;
        if let Some(out) = step.out() {
            // The results of an earlier step must not meet the expectations of this one.
            files::remove_folder(&work.join(out))?;
        }
        self.exit = None;
        let output = self.command(&words, &variables, &work)?;
        self.exit = Some(output.exit);
        if let Some(file) = &step.save {
            fs::write(work.join(file), &output.stdout)?;
        }
        if let Some(name) = &step.variable {
            self.variables.set(name, output.stdout.trim_end());
        }
        Check { step, output, work: &work, stored: &self.case.folder, renew: self.renew }.all()
    }

    fn run_rust(&mut self, rust: &RustTests) -> Result<()> {
        let artifact =
            self.build.tests.get(&rust.program).context("the workspace has no such test program")?;
        let package = artifact.manifest_path.with_file_name("");
        let variables = self.variables.clone();
        let mode = if rust.also_unignored { "--include-ignored" } else { "--ignored" };
        let mut words = vec![artifact.executable.display().to_string(), mode.to_owned()];
        words.extend(rust.skip.iter().map(|text| format!("--skip={text}")).chain(rust.tests.clone()));
        // A test program passes if a filter matches nothing, so a test that was renamed would be lost without this check.
        let list = process::output(variables.command(&words[0]).args(&words[1..]).arg("--list"))?;
        for filter in &rust.tests {
            let mut names = list.lines().filter_map(|line| line.strip_suffix(": test"));
            ensure!(names.any(|name| name.contains(filter)), "the filter `{filter}` selects no test");
        }
        words.push("--show-output".to_owned());
        ensure!(self.command(&words, &variables, &package)?.exit == 0, "a test has failed");
        Ok(())
    }

    fn command(&mut self, words: &[String], variables: &Variables, folder: &Path) -> Result<Output> {
        let mut log = File::options().append(true).open(&self.log)?;
        writeln!(log, "$ {}", shlex::try_join(words.iter().map(String::as_str))?)?;
        // With pipes, a server that the command leaves behind would keep the runner waiting.
        let [stdout, stderr] = ["stdout", "stderr"].map(|name| self.temporary.path().join(name));
        // The case in real time must get a core as soon as it wakes.
        let niceness = if self.case.time == Time::Virtual { "15" } else { "0" };
        let mut command = variables.command("nice");
        command.args(["-n", niceness]).args(words).current_dir(folder).env("PWD", folder);
        command.stdout(File::create(&stdout)?).stderr(File::create(&stderr)?);
        let start = Instant::now();
        let mut cpu = Duration::ZERO;
        let exit = process::run_until(&mut command, self.deadline, &mut cpu);
        self.cpu += cpu;
        let stdout = files::read(&stdout)?;
        let stderr = files::read(&stderr)?;
        writeln!(log, "{stderr}{stdout}[{:.1?}, with {cpu:.1?} of CPU time]", start.elapsed())?;
        Ok(Output { exit: exit?, stdout, stderr })
    }
}
