//! Carries out `--stacks`, `--core` and `--pcap`, which look into a run of real programs without changing it.

use super::private_file::{Kind, PrivateFile, write_sysroot};
use super::stacks::{self, name_of, seconds};
use firedrill_binary::examination::{Absence, CoreFile, Examination, Examined, Moment, Process};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::Job;
use firedrill_engine::run::{Detail, Outcome};
use firedrill_engine::scenario::Span;
use firedrill_reports::text::{plural, printable, shell_word};
use firedrill_systems::backends::binary;
use firedrill_workflow::exit::Failure;
use std::io::{self, BufWriter};
use std::path::PathBuf;
use std::time::Duration;

/// Without `--all`, a replay prints all threads of this many failures.
const FAILURES_SHOWN: usize = 3;
const OTHER_OUTPUTS: [&str; 9] =
    ["exec", "logs", "capsule", "records", "trace", "page", "picture", "explain", "all"];

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Options {
    /// With real programs: print the stacks of all threads of the node --on at the moment --at, in place of the timeline.
    #[arg(long, group = "inside", requires_all = ["at", "on"], conflicts_with_all = OTHER_OUTPUTS)]
    stacks: bool,
    /// With real programs: write a core file for gdb, of the node --on at the moment --at, or else of the first crash or failed
    /// assertion. It contains secrets.
    #[arg(long, value_name = "FILE", group = "inside", conflicts_with_all = OTHER_OUTPUTS)]
    core: Option<PathBuf>,
    /// The process for --stacks and --core. By default, --core takes the first one that listens on a port.
    #[arg(long, value_name = "PID", requires = "at", conflicts_with = "exec")]
    process: Option<i32>,
    /// With real programs: write the run's traffic as a capture for Wireshark (pcapng). It contains secrets.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["exec", "logs"])]
    pcap: Option<PathBuf>,
}

/// An examination with its files.
pub(super) struct Request<'a> {
    job: &'a Job,
    wanted: Examination,
    core: Option<PrivateFile>,
    pcap: Option<PrivateFile>,
}

impl Options {
    pub(super) fn replaces_timeline(&self) -> bool {
        self.stacks || self.core.is_some()
    }

    /// Checks the options before any run is made.
    pub(super) fn request<'a>(
        &self,
        job: &'a Job,
        at: Option<Span>,
        on: Option<&str>,
    ) -> Result<Request<'a>, Failure> {
        let flags =
            [("--stacks", self.stacks), ("--core", self.core.is_some()), ("--pcap", self.pcap.is_some())];
        if let Some((flag, _)) = flags.iter().find(|(_, is_given)| *is_given)
            && job.backend != Backend::Binary
        {
            let help = if job.backend == Backend::Kernel {
                "add --real"
            } else {
                "use --real in place of --backend"
            };
            return Err(Failure::Usage(format!("{flag} needs real programs in virtual time: {help}")));
        }
        if self.core.is_some() && self.core == self.pcap {
            return Err(Failure::Usage("--core and --pcap name the same file: give each its own".to_owned()));
        }
        let mut wanted = Examination { captures_traffic: self.pcap.is_some(), ..Examination::default() };
        if let Some(at) = at {
            let help =
                "name the node with --on, or leave --at out to take the first crash or failed assertion";
            let node =
                on.ok_or_else(|| Failure::Usage(format!("--core with --at needs a node\n  help: {help}")))?;
            wanted.moment =
                Some(Moment { at: at.0, node: node.to_owned(), pid: self.process, has_stacks: self.stacks });
        }
        if self.core.is_some() || self.pcap.is_some() {
            firedrill_workflow::console::stdout::outlive_the_reader();
        }
        let begin = |path: &Option<PathBuf>, kind| {
            path.as_ref().map(|path| PrivateFile::begin(path, kind)).transpose()
        };
        Ok(Request {
            job,
            wanted,
            core: begin(&self.core, Kind::Core)?,
            pcap: begin(&self.pcap, Kind::Capture)?,
        })
    }
}

impl Request<'_> {
    fn run(&self, detail: &Detail) -> (Outcome, Examined) {
        let Job { loaded, seeds, backend, .. } = self.job;
        match backend {
            Backend::Binary => binary::examine(&loaded.scenario, seeds[0], detail, self.wanted.clone()),
            _ => (backend.run(&loaded.scenario, seeds[0], detail), Examined::default()),
        }
    }

    /// Makes the run for a timeline.
    pub(super) fn run_with_failures(&mut self, detail: &Detail, shows_all: bool) -> (Outcome, Examined) {
        self.wanted.failures_with_stacks = if shows_all { usize::MAX } else { FAILURES_SHOWN };
        self.run(detail)
    }

    /// Makes the run, and prints stacks and writes files in place of its timeline. `on` narrows the search for the first failure.
    pub(super) fn run_alone(mut self, on: Option<&str>) -> Result<Outcome, Failure> {
        // Faults and expectations can depend on log lines.
        let detail = Detail { notes: true, ..Detail::default() };
        let mut dumped = None;
        if self.wanted.moment.is_none() {
            // Only the rest of the run shows whether a program survives a signal.
            let (outcome, examined) = self.run(&detail);
            let mut failures = examined.failures.into_iter();
            let first = failures
                .find(|it| on.is_none_or(|node| node == it.node))
                .ok_or_else(|| no_failure(&outcome, on))?;
            self.wanted.core_at = Some(first.stop);
            dumped = Some(format!("{}, at {}", name_of(&first.process), stacks::describe(&first)));
        }
        self.wanted.core = self.core.as_ref().map(|file| file.draft.path().to_owned());
        let (outcome, mut examined) = self.run(&detail);
        let seen = match &self.wanted.moment {
            Some(moment) => {
                let seen = examined.moment.take().ok_or_else(|| too_late(&outcome, moment.at))?;
                Some((moment, seen.map_err(|absence| absent(moment, absence))?))
            }
            None => None,
        };
        let name = printable(&self.job.loaded.scenario.name);
        println!("{name}  seed {}  trace {}", self.job.seeds[0], outcome.trace.hex());
        let mut others = Vec::new();
        if let Some((moment, seen)) = seen {
            let place = format!("{} at {}", printable(&moment.node), seconds(seen.at));
            if moment.has_stacks {
                println!("STACKS  {place}");
                seen.processes.iter().filter(|it| !it.threads.is_empty()).for_each(stacks::print_process);
            }
            let pid = examined.core.iter().flatten().map(|core| core.pid).next();
            others = seen.processes;
            dumped =
                others.iter().find(|it| Some(it.pid) == pid).map(|it| format!("{} on {place}", name_of(it)));
            others.retain(|it| Some(it.pid) != pid && moment.pid.is_none());
        }
        if let Some(file) = self.core.take() {
            let missing = || {
                Err("the run did not repeat its failure; check this machine with `firedrill doctor --real`"
                    .to_owned())
            };
            keep_core(
                file,
                examined.core.take().unwrap_or_else(missing),
                &dumped.unwrap_or_default(),
                &others,
            )?;
        }
        self.write_capture(&examined)?;
        Ok(outcome)
    }

    pub(super) fn write_capture(self, examined: &Examined) -> Result<(), Failure> {
        let Some(file) = self.pcap else { return Ok(()) };
        let path = file.path.display().to_string();
        let Some(capture) = &examined.traffic else {
            println!("the programs did not start, so {path} was not written");
            return Ok(());
        };
        let written = capture.write(&mut BufWriter::new(file.draft.as_file()));
        file.finish(written)?;
        let packets = plural(capture.packets() as u64, "packet");
        println!("capture: {path}, with {packets}, of which {} are marked as dropped", capture.dropped());
        println!("  wireshark -N dn -t u {}", shell_word(&path));
        if capture.is_truncated() {
            eprintln!(
                "warning: the capture has reached 1 GiB, and lacks the later packets\n  help: shorten the scenario, or lower its load"
            );
        }
        warn_of_secrets(&path, "all that the programs have sent");
        Ok(())
    }
}

fn warn_of_secrets(path: &str, content: &str) {
    eprintln!(
        "warning: {path} contains {content}, including passwords, keys and data. Only you can read it (mode 0600); check it before you share it"
    );
}

fn keep_core(
    file: PrivateFile,
    core: Result<CoreFile, String>,
    dumped: &str,
    others: &[Process],
) -> Result<(), Failure> {
    let path = file.path.clone();
    let core =
        core.map_err(|why| Failure::Unwritable { path: path.clone(), source: io::Error::other(why) })?;
    let word = |path: &std::path::Path| shell_word(&printable(&path.to_string_lossy())).to_string();
    let mut arguments = word(&core.program);
    if !core.files.is_empty() {
        let root = write_sysroot(&path, &core.files)?;
        let program = root.join(core.program.strip_prefix("/").unwrap_or(&core.program));
        arguments =
            format!("-iex {} {}", shell_word(&format!("set sysroot {}", root.display())), word(&program));
    }
    file.finish(Ok(()))?;
    println!("\ncore file of {dumped}: {}\n  gdb {arguments} {}", path.display(), word(&path));
    if !others.is_empty() {
        println!("--process chooses another one: {}", list(others));
    }
    warn_of_secrets(&path.display().to_string(), "the memory of the process");
    Ok(())
}

fn list(processes: &[Process]) -> String {
    Vec::from_iter(processes.iter().map(|it| format!("{} ({})", it.pid, printable(&it.program)))).join(", ")
}

/// The reason why a run has ended early, as a line of an error.
fn problem_of(outcome: &Outcome) -> String {
    let problem = outcome.records.programs.as_ref().and_then(|programs| programs.problems.first());
    problem.iter().flat_map(|text| text.lines()).map(|line| format!("\n  {}", printable(line))).collect()
}

fn no_failure(outcome: &Outcome, on: Option<&str>) -> Failure {
    let place = on.map(|node| format!(" on {}", printable(node))).unwrap_or_default();
    Failure::Usage(format!(
        "--core: this run has no crash by a signal and no failed assertion{place}{}\n  help: choose a moment with --at TIME --on NODE",
        problem_of(outcome)
    ))
}

fn too_late(outcome: &Outcome, at: Duration) -> Failure {
    let end = seconds(Duration::from_micros(outcome.records.end.0));
    Failure::Usage(format!(
        "--at: the run ends at {end}, before {}{}\n  help: choose an earlier time; without --at, --core takes the first crash",
        seconds(at),
        problem_of(outcome)
    ))
}

fn absent(moment: &Moment, absence: Absence) -> Failure {
    let node = printable(&moment.node);
    let at = seconds(moment.at);
    Failure::Usage(match absence {
        Absence::NoProgram(nodes) => {
            format!(
                "--on: no real program runs on a node `{node}`\n  help: choose from {}",
                printable(&nodes.join(", "))
            )
        }
        Absence::Down => format!(
            "--on: {node} is down at {at}, and has no process\n  help: choose a time at which it runs; `replay --all` shows when it stops and starts"
        ),
        Absence::NoProcess(all) => format!(
            "--process: {node} has no process {} at {at}\n  help: choose from {}",
            moment.pid.unwrap_or_default(),
            list(&all)
        ),
    })
}
