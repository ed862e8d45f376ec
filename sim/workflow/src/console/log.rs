//! Logs to stderr, with the run, the simulated time and the node on each line. `-v` shows role changes and faults,
//! `-vv` adds the nodes' own notes, and `-vvv` adds every message. Each line loses the passwords of its run here.
//!
//! For the drills of a deployment, `-v` shows the details of the discovery and of each drill instead, and the log begins
//! with `-vv`. Its dozens of lines for each run would bury those details.

use firedrill_files::secrets::{mask, run};
use firedrill_reports::text::{Style, harmless, printable};
use std::fmt::{self, Write as _};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::{Targets, dynamic_filter_fn};
use tracing_subscriber::fmt::format::{FormatEvent, FormatFields, Writer};
use tracing_subscriber::fmt::{FmtContext, FormattedFields};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;

/// How often `-v` was given.
static VERBOSITY: AtomicU8 = AtomicU8::new(0);
static IS_MUTED: AtomicBool = AtomicBool::new(false);

pub fn is_verbose() -> bool {
    VERBOSITY.load(Ordering::Relaxed) > 0
}

/// Ends the log, unless the user has given `-v` more than once.
pub(crate) fn leave_runs_to_higher_levels() {
    IS_MUTED.store(VERBOSITY.load(Ordering::Relaxed) == 1, Ordering::Relaxed);
}

pub(crate) fn is_muted() -> bool {
    IS_MUTED.load(Ordering::Relaxed)
}

/// Begin to log, if the user asked for it.
pub fn begin(verbose: u8) {
    VERBOSITY.store(verbose, Ordering::Relaxed);
    let level = match verbose {
        0 => return,
        1 => Level::INFO,
        2 => Level::DEBUG,
        _ => Level::TRACE,
    };
    // Other crates' events (turmoil's, tokio's) are not about a run.
    let ours = Targets::new().with_target("firedrill", level);
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr).event_format(SimulatedTime);
    // A run that is logged cannot come from the cache, so a muted log must count as disabled.
    let unless_muted = dynamic_filter_fn(|_, _| !is_muted());
    tracing_subscriber::registry().with(lines).with(unless_muted).with(ours).init();
}

/// One line per event: `run{scenario=.. seed=..}   28.126000s sentinel-1   text`.
struct SimulatedTime;

impl<S, N> FormatEvent<S, N> for SimulatedTime
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, at: &FmtContext<'_, S, N>, mut out: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let mut text = String::new();
        for span in at.event_scope().into_iter().flat_map(|scope| scope.from_root()) {
            let extensions = span.extensions();
            if let Some(fields) = extensions.get::<FormattedFields<N>>() {
                write!(text, "{}{{{fields}}} ", span.name())?;
            }
        }
        let mut line = Line::default();
        event.record(&mut line);
        if let Some(micros) = line.micros {
            write!(text, "{:>11.6}s ", micros as f64 / 1e6)?;
        }
        if let Some(node) = &line.node {
            write!(text, "{node:<12} ")?;
        }
        writeln!(out, "{}", harmless(&printable(&(text + &mask(&run::mask(&line.text)))), Style::Plain))
    }
}

/// The fields of an event.
#[derive(Default)]
struct Line {
    micros: Option<u64>,
    node: Option<String>,
    text: String,
}

impl Visit for Line {
    fn record_u64(&mut self, field: &Field, value: u64) {
        if field.name() == "micros" {
            self.micros = Some(value);
        }
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        if field.name() == "node" {
            self.node = Some(value.to_owned());
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if field.name() == "message" {
            self.text = format!("{value:?}");
        }
    }
}
