//! Runs Firedrill's system tests. Each is a folder below `cases` with a `case.toml`, whose keys `README.md` describes.

mod build;
mod case;
mod execute;
mod expect;
mod files;
mod ledger;
mod needs;
mod process;
mod schedule;
#[cfg(test)]
mod tests;
mod variables;

pub use process::end_commands_on_signals;

use anyhow::{Context, Result, anyhow, ensure};
use build::Build;
use case::{Case, Label};
use execute::Execution;
use ledger::Ledger;
use libtest_mimic::{Arguments, Conclusion, Trial};
use needs::Installer;
use schedule::Schedule;
use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

/// Runs the system tests whose names contain the filter, or that have a label.
#[derive(clap::Parser)]
pub struct Options {
    #[command(flatten)]
    libtest: Arguments,
    /// Select only the cases with this label
    #[arg(long, env = "CASES_LABEL")]
    label: Option<Label>,
    /// Test this program, given by its absolute path, instead of the build of the profile `gate`
    #[arg(long, env = "FIREDRILL")]
    program: Option<PathBuf>,
    /// Skip the cases that have passed with the same commit, uncommitted changes and program
    #[arg(long)]
    resume: bool,
    /// Write the stored verdicts and digests instead of comparing them
    #[arg(long, conflicts_with = "resume")]
    renew: bool,
    /// Only install what the cases need
    #[arg(long)]
    install: bool,
}

/// The state that the cases of one call share.
struct Runner {
    installer: Installer,
    build: Result<Build>,
    ledger: Ledger,
    schedule: Schedule,
    renew: bool,
}

/// Runs the selected cases of the checkout in `root`. A case that fails does not stop the others.
pub fn run(mut options: Options, root: &Path) -> Result<Conclusion> {
    let installer = Installer::read(root)?;
    let mut cases = select(&options, root, &installer)?;
    if options.libtest.list {
        return Ok(libtest_mimic::run(&options.libtest, cases.iter().map(name_only).collect()));
    }
    if options.install {
        installer.install_all(&cases)?;
        return Ok(Conclusion {
            num_filtered_out: 0,
            num_passed: 0,
            num_failed: 0,
            num_ignored: 0,
            num_measured: 0,
        });
    }
    let ledger = Ledger::open(root, options.program.as_deref())?;
    if options.resume {
        let passed = ledger.passed()?;
        let all = cases.len();
        cases.retain(|case| !passed.contains(&case.name));
        println!("{} of {all} cases have already passed with these sources", all - cases.len());
    }
    // The long cases begin first, so that the cores finish together.
    cases.sort_by_key(|case| Reverse(case.timeout));

    let build = std::thread::scope(|scope| {
        // A package that arrives between two runs could change their digests, so all are installed first. After an error, each case
        // tries its own needs again, and fails alone.
        scope.spawn(|| installer.install_all(&cases).inspect_err(|error| eprintln!("warning: {error:#}")));
        Build::make(root, options.program, &cases)
    });
    let cores = options.libtest.test_threads.unwrap_or(std::thread::available_parallelism()?.get());
    let schedule = Schedule::new(cases.iter().map(|case| case.time), cores.max(1));
    // Each case waits for its turn in a thread of its own.
    options.libtest.test_threads = Some(cases.len().max(1));
    let runner = Arc::new(Runner { installer, build, ledger, schedule, renew: options.renew });
    let trials = cases.into_iter().enumerate().map(|(place, case)| {
        let runner = Arc::clone(&runner);
        Trial::test(case.name.clone(), move || {
            Ok(runner.run(place, &case).map_err(|error| format!("{error:#}"))?)
        })
    });
    println!("The results go to {}", runner.ledger.path().display());
    Ok(libtest_mimic::run(&options.libtest, trials.collect()))
}

/// Returns a trial for lists and filters.
fn name_only(case: &Case) -> Trial {
    Trial::test(&case.name, || Err("this trial only carries a name".into()))
}

/// Reads all cases, so that every call finds a mistake in any of them, and returns the selected ones.
fn select(options: &Options, root: &Path, installer: &Installer) -> Result<Vec<Case>> {
    let Options { libtest, label, .. } = options;
    ensure!(
        libtest.list || libtest.filter.is_some() || label.is_some(),
        "name a case, or choose cases with --label. --list shows their names"
    );
    let mut cases = Case::read_all(root)?;
    for case in &cases {
        installer.resolve(&case.needs).with_context(|| format!("in the case {}", case.name))?;
    }
    cases.retain(|case| label.is_none_or(|label| case.labels.contains(&label)));
    cases.retain(|case| !libtest.is_filtered_out(&name_only(case)));
    // nextest also asks for the ignored tests, of which there are none.
    ensure!(
        !cases.is_empty() || (libtest.list && libtest.ignored),
        "no case is selected. --list shows their names"
    );
    Ok(cases)
}

impl Runner {
    fn run(&self, place: usize, case: &Case) -> Result<()> {
        let _turn = self.schedule.wait(place);
        process::check_interrupt()?;
        let date = SystemTime::now();
        let start = Instant::now();
        let mut cpu = Duration::ZERO;
        let result = self.prepare(case).and_then(|execution| execution.run(&mut cpu));
        // A renewal has compared nothing, and an interrupted case has no result.
        if !self.renew && process::check_interrupt().is_ok() {
            self.ledger.record(&case.name, &result, date, start.elapsed(), cpu)?;
        }
        result
    }

    fn prepare<'a>(&'a self, case: &'a Case) -> Result<Execution<'a>> {
        let build = self.build.as_ref().map_err(|error| anyhow!("{error:#}"))?;
        let variables = self.installer.install(&case.needs)?;
        Execution::new(case, build, variables, self.ledger.log_of(&case.name), self.renew)
    }
}
