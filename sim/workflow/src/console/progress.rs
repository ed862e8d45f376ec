//! Shows the progress of long-running work on stderr: how much of it is done, and what each run of real programs is
//! doing. A terminal gets a bar that is redrawn, and a log gets plain lines.

use crate::console::log;
use firedrill_engine::scenario::Span;
use firedrill_reports::screen::WIDTH_MAX;
use firedrill_reports::text::{clipped, plural, printable};
use firedrill_simulator::activity::{self, Activity, Phase};
use indicatif::{HumanDuration, ProgressStyle};
use std::io::IsTerminal;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The status changes at most this often, because formatting it costs more than a short run.
const TEXT_EVERY: Duration = Duration::from_millis(200);
/// The bar counts in whole steps, and work does not.
const STEPS: u64 = 1_000_000;
/// A line names at most this many processes, and a log gets a line for at most this many runs at a time.
const NAMED_MAX: usize = 4;

/// The status of a [`ProgressBar`].
struct Status {
    id: u64,
    began: Instant,
    part: Option<f64>,
    text: String,
}

impl Status {
    fn line(&self) -> String {
        format!("{}  {}", estimate(self.part, self.began.elapsed()), printable(&self.text))
    }
}

struct Display {
    /// The newest one that has a text is shown.
    statuses: Vec<Status>,
    last_id: u64,
    /// What is on the terminal. Dropping it clears the terminal.
    drawn: Option<indicatif::ProgressBar>,
    /// It is `None` until the progress is shown.
    pace: Option<Pace>,
}

/// Decides when a log gets its next line.
struct Pace {
    began: Instant,
    /// The time from then to the last line.
    logged: Duration,
    /// The time between two lines, if the user has chosen one.
    every: Option<Span>,
    /// Whether the command says little until its results.
    is_brief: bool,
}

/// The kind of work that a line of the log is about.
#[derive(Clone, Copy)]
enum Work {
    Models,
    /// Real programs run, and there is nothing to count yet.
    Start,
    RealPrograms,
    Brief,
}

static DISPLAY: Mutex<Display> =
    Mutex::new(Display { statuses: Vec::new(), last_id: 0, drawn: None, pace: None });
/// Whether real programs have run. Their runs are so slow that each one gets a new status.
static HAS_REAL_RUNS: AtomicBool = AtomicBool::new(false);

fn display() -> MutexGuard<'static, Display> {
    DISPLAY.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Display {
    fn status(&self) -> Option<&Status> {
        self.statuses.iter().rfind(|status| !status.text.is_empty())
    }

    /// Redraws the progress on the terminal: the latest status once it is [`TEXT_EVERY`] old, and the first of `runs`.
    /// The display is removed if there is neither.
    fn draw(&mut self, runs: &[Activity]) {
        let status = self.status().filter(|status| status.began.elapsed() >= TEXT_EVERY);
        let part = status.and_then(|status| status.part);
        let line = status.map(Status::line);
        let template = match (part, &line, runs) {
            (_, None, []) => return self.drawn = None,
            (_, None, _) => "{wide_msg}",
            (None, _, []) => "{prefix}",
            (None, _, _) => "{prefix}\n{wide_msg}",
            (Some(_), _, []) => "[{bar:24}] {prefix}",
            (Some(_), _, _) => "[{bar:24}] {prefix}\n{wide_msg}",
        };
        let style = ProgressStyle::with_template(template).expect("the templates are valid");
        let bar = self.drawn.get_or_insert_with(|| {
            indicatif::ProgressBar::new(STEPS).with_finish(indicatif::ProgressFinish::AndClear)
        });
        bar.set_style(style.progress_chars("=> "));
        bar.set_prefix(line.unwrap_or_default());
        bar.set_message(runs.first().map(described).unwrap_or_default());
        bar.set_position((part.unwrap_or(0.0) * STEPS as f64) as u64);
    }

    fn is_brief(&self) -> bool {
        self.pace.as_ref().is_some_and(|pace| pace.is_brief)
    }

    /// Prints these lines to the log if their time has come.
    fn log_if_due(&mut self, work: Work, lines: &[String]) {
        let Some(pace) = &mut self.pace else { return };
        let now = pace.began.elapsed();
        let pause = pace.every.map_or_else(|| usual_pause(pace.logged, work), |every| every.0);
        if now - pace.logged >= pause && !lines.is_empty() {
            pace.logged = now;
            lines.iter().for_each(|line| eprintln!("{line}"));
        }
    }

    /// Logs the status and what the runs are doing.
    fn log(&mut self, runs: &[Activity]) {
        let work = match self.status() {
            _ if runs.is_empty() && !HAS_REAL_RUNS.load(Ordering::Relaxed) => Work::Models,
            _ if self.is_brief() => Work::Brief,
            None => Work::Start,
            Some(_) => Work::RealPrograms,
        };
        let more = (runs.len() > NAMED_MAX)
            .then(|| format!("and {}", plural((runs.len() - NAMED_MAX) as u64, "more run")));
        let runs = runs.iter().take(NAMED_MAX).map(described);
        let mut lines: Vec<String> =
            self.status().map(Status::line).into_iter().chain(runs).chain(more).collect();
        if self.is_brief() && lines.len() > 1 {
            lines = vec![lines[..2].join("; ")];
        }
        let width = if self.is_brief() { WIDTH_MAX } else { usize::MAX };
        let line = |line: &String| clipped(&format!("progress: {}", line.trim_start()), width);
        let lines = Vec::from_iter(lines.iter().map(line));
        self.log_if_due(work, &lines);
    }
}

/// Shows the progress from now on. `every` is the time between the lines of a log, if the user has chosen one. A bar
/// would overwrite the lines of `--verbose`, so `is_verbose` makes a terminal a log while there are such lines.
#[expect(clippy::disallowed_methods, reason = "the user waits in real time")]
pub fn begin(every: Option<Span>, is_verbose: bool) {
    activity::listen(activity_ended);
    display().pace = Some(Pace { began: Instant::now(), logged: Duration::ZERO, every, is_brief: false });
    let is_terminal = std::io::stderr().is_terminal();
    let show = move || {
        loop {
            std::thread::sleep(TEXT_EVERY);
            // The lock comes first, so that nothing is drawn about a run whose end has been handled.
            let mut display = display();
            let runs = activity::all();
            if is_terminal && (!is_verbose || log::is_muted()) {
                display.draw(&runs);
            } else {
                display.log(&runs);
            }
        }
    };
    // The work is done even if its progress cannot be shown.
    let _ = std::thread::Builder::new().name("progress".to_owned()).spawn(show);
}

/// Drops the remarks on the way from now on, and gives a log only rare, single lines. A user who has chosen the time
/// between the lines still gets everything.
pub(crate) fn keep_brief() {
    if let Some(pace) = &mut display().pace {
        pace.is_brief = pace.every.is_none();
    }
}

/// The time from a line of the log to the next. The first line about real programs comes soon, because a program that
/// does not start should be noticed early. Some CI services end a job that is silent for ten minutes.
fn usual_pause(logged: Duration, work: Work) -> Duration {
    Duration::from_secs(match (work, logged.as_secs()) {
        (Work::Models, _) => 60,
        (_, 0) => 5,
        (Work::Brief, _) => 300,
        (Work::Start, _) => 60,
        (Work::RealPrograms, 1..60) => 10,
        (Work::RealPrograms, _) => 30,
    })
}

/// The command may print its results next, so the terminal is cleared until there is progress to show again.
fn activity_ended(stopped: Option<&Activity>) {
    HAS_REAL_RUNS.store(true, Ordering::Relaxed);
    match stopped {
        Some(run) => say(&format!("stopped: {}", described(run))),
        None => display().drawn = None,
    }
}

pub fn name_long_computations() {
    activity::listen_for_computations(|text| say(&format!("progress: {}", printable(text))));
}

/// Prints a line to stderr without disturbing the bar.
pub fn say(line: &str) {
    let mut display = display();
    display.drawn = None;
    eprintln!("{line}");
}

/// Prints a remark on the way to the results, unless the command is brief.
pub fn mention(line: &str) {
    let is_brief = display().is_brief();
    if !is_brief {
        say(line);
    }
}

/// Notes a step in a log. A terminal has the bar instead.
pub(crate) fn log_step(step: &str) {
    if !std::io::stderr().is_terminal() {
        say(&format!("progress: {step}"));
    }
}

/// Prints a line about the preparations. In a log it takes the place of another line of progress.
pub(crate) fn say_if_due(line: &str) {
    let mut display = display();
    if display.pace.is_some() && !std::io::stderr().is_terminal() {
        display.log_if_due(Work::Start, &[line.to_owned()]);
    } else {
        display.drawn = None;
        eprintln!("{line}");
    }
}

/// Says how far a run is, as `etcd/leader-killed seed 1: workload, 12.3 s of 60 s simulated`.
fn described(run: &Activity) -> String {
    let time = format!("{:.1} s", run.time.as_secs_f64());
    let simulated = if firedrill_binary::docker::is_busy() { "" } else { " simulated" };
    let what = match &run.phase {
        Phase::Preparing => "preparing the machines".to_owned(),
        Phase::Command(command) => format!("running `{command}`, {time} simulated"),
        Phase::SetUp { node, command } => format!("set-up of {node} with `{command}`, {time} simulated"),
        Phase::Starting(nodes) => {
            format!("start-up, {time}{simulated}; not ready yet: {}", first_names(nodes))
        }
        Phase::Running if run.time <= run.duration => {
            format!("workload, {time} of {:.0} s{simulated}", run.duration.as_secs_f64())
        }
        Phase::Running => format!("settling and final reads, {time}{simulated}"),
        Phase::Checking => "checking the history".to_owned(),
    };
    let name = if run.name.is_empty() { String::new() } else { format!("{}: ", run.name) };
    let computes = if run.is_computing { "; a program is computing without a system call" } else { "" };
    printable(&format!("{name}{what}{computes}{}", busy_containers(run)))
}

/// Names the containers that keep a run busy. Others often only follow a throttled one, and are then left out.
fn busy_containers(run: &Activity) -> String {
    match (&run.throttled[..], &run.looping[..]) {
        ([], []) => String::new(),
        ([], names) => format!("; busy with the API server: {}", first_names(names)),
        (names, _) => format!("; busy and slowed to the CPU limit: {}", first_names(names)),
    }
}

fn first_names(all: &[String]) -> String {
    let mut names = all[..all.len().min(NAMED_MAX)].join(", ");
    names.extend((all.len() > NAMED_MAX).then(|| format!(" and {} more", all.len() - NAMED_MAX)));
    names
}

/// Counts the work of one step of a command, and shows it with the remaining time until it is dropped.
pub struct ProgressBar {
    id: u64,
    began: Instant,
    total: f64,
    done: f64,
    /// The time since the start at which the status last changed.
    shown: Option<Duration>,
}

impl ProgressBar {
    /// Creates a bar for `total` units of work, such as runs or their expected seconds. A total of 0 means that the end
    /// is unknown.
    #[expect(clippy::disallowed_methods, reason = "the user waits in real time")]
    pub fn new(total: f64) -> Self {
        let mut display = display();
        let began = Instant::now();
        display.last_id += 1;
        let id = display.last_id;
        display.statuses.push(Status { id, began, part: None, text: String::new() });
        ProgressBar { id, began, total, done: 0.0, shown: None }
    }

    /// The same with a status for the time before the first unit is done.
    pub fn saying(total: f64, text: String) -> Self {
        let mut bar = ProgressBar::new(total);
        bar.advance(0.0, || text);
        bar
    }

    /// Returns the current estimate of the total work, or 0 if the end is unknown.
    pub fn total(&self) -> f64 {
        self.total
    }

    /// Estimates the time for the remaining work from the work so far.
    pub fn time_left(&self) -> Duration {
        let seconds = self.began.elapsed().as_secs_f64() * (self.total - self.done) / self.done;
        Duration::try_from_secs_f64(seconds).unwrap_or_default()
    }

    /// Updates the estimate of the remaining work.
    pub fn expect(&mut self, more: f64) {
        self.total = self.done + more;
    }

    /// Records that `by` more units are done. `text` supplies a status such as `12 of 40 runs, 1 failed`.
    pub fn advance(&mut self, by: f64, text: impl FnOnce() -> String) {
        self.done += by;
        let taken = self.began.elapsed();
        if self.shown.is_some_and(|shown| taken - shown < TEXT_EVERY)
            && !HAS_REAL_RUNS.load(Ordering::Relaxed)
        {
            return;
        }
        self.shown = Some(taken);
        let part = (self.total > 0.0).then(|| (self.done / self.total).clamp(0.0, 1.0));
        let text = text();
        if let Some(status) = display().statuses.iter_mut().find(|status| status.id == self.id) {
            status.part = part;
            status.text = text;
        }
    }
}

impl Drop for ProgressBar {
    fn drop(&mut self) {
        let mut display = display();
        display.statuses.retain(|status| status.id != self.id);
        display.drawn = None;
    }
}

/// Returns how much is done and how long the rest will take, or the time so far if the end is unknown.
fn estimate(part: Option<f64>, taken: Duration) -> String {
    let Some(part) = part.filter(|part| *part > 0.0) else { return HumanDuration(taken).to_string() };
    let left = Duration::try_from_secs_f64(taken.as_secs_f64() * (1.0 - part) / part).unwrap_or(taken);
    format!("{:>3.0} %  {} left", (part * 100.0).floor(), HumanDuration(left))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_says_how_much_is_done_and_how_long_the_rest_takes() {
        assert_eq!(estimate(Some(0.25), Duration::from_secs(9)), " 25 %  27 seconds left");
        assert_eq!(estimate(None, Duration::from_secs(600)), "10 minutes");
    }

    #[test]
    fn drills_log_two_lines_in_six_minutes_and_are_never_silent_for_long() {
        let next = |logged: &Duration| Some(*logged + usual_pause(*logged, Work::Brief));
        let times = std::iter::successors(Some(Duration::ZERO), next).skip(1).map(|time| time.as_secs());
        assert_eq!(Vec::from_iter(times.take(4)), [5, 305, 605, 905]);
    }

    #[test]
    fn work_that_turns_out_shorter_has_a_new_end() {
        let mut bar = ProgressBar::new(0.0);
        bar.advance(10.0, String::new);
        bar.expect(190.0);
        assert!((bar.total() - 200.0).abs() < 1e-9);
        bar.expect(40.0);
        assert!((bar.total() - 50.0).abs() < 1e-9);
    }

    #[test]
    fn a_run_is_described_by_its_phase_and_its_simulated_time() {
        let at = |phase, seconds| {
            let time = Duration::from_secs(seconds);
            let duration = Duration::from_secs(60);
            described(&Activity { name: "a seed 1".to_owned(), phase, time, duration, ..Activity::default() })
        };
        assert_eq!(at(Phase::Running, 12), "a seed 1: workload, 12.0 s of 60 s simulated");
        assert_eq!(at(Phase::Running, 61), "a seed 1: settling and final reads, 61.0 s simulated");
        let nodes = (1..=6).map(|number| format!("db-{number}")).collect();
        assert!(at(Phase::Starting(nodes), 3).ends_with("not ready yet: db-1, db-2, db-3, db-4 and 2 more"));
    }

    #[test]
    fn a_throttled_container_is_named_before_those_that_only_loop() {
        let mut run = Activity { looping: vec!["db-0".to_owned()], ..Activity::default() };
        assert!(described(&run).ends_with("; busy with the API server: db-0"));
        run.throttled.push("operator-pod1".to_owned());
        assert!(described(&run).ends_with("; busy and slowed to the CPU limit: operator-pod1"));
    }
}
