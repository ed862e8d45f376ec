//! Implements `firedrill availability`, which estimates a year's outages from an assumed rate of each failure and
//! compares them with an objective.

use super::sweep::Format;
use crate::cli::Cli;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::slo::{YEAR, YearEstimate, lost_in_words};
use firedrill_engine::campaign::{Job, cores, judge, line_without_digest, spread};
use firedrill_reports::text::printable;
use firedrill_workflow::console::stdout;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::inputs::seeds::SeedArgs;
use firedrill_workflow::inputs::select;
use serde::Serialize;

/// Arguments of `availability`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenarios, each with its number of failures per year if it differs from --failures: `memgraph/main-killed=6`.
    #[arg(required = true, value_parser = rated)]
    names: Vec<Rated>,
    /// Failures per year of each scenario without a number of its own.
    #[arg(long, default_value_t = 12.0, value_name = "NUMBER", value_parser = failures)]
    failures: f64,
    /// Availability to reach, in percent of the year.
    #[arg(long, default_value_t = 99.99, value_name = "PERCENT", value_parser = percentage)]
    objective: f64,
    #[command(flatten)]
    seeds: SeedArgs,
    #[command(flatten)]
    pub(crate) real: BackendArgs,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

/// A scenario and how often a year it happens.
#[derive(Clone, Debug, PartialEq)]
struct Rated {
    name: String,
    failures: Option<f64>,
}

fn rated(text: &str) -> Result<Rated, String> {
    let Some((name, number)) = text.rsplit_once('=') else {
        return Ok(Rated { name: text.to_owned(), failures: None });
    };
    Ok(Rated { name: name.to_owned(), failures: Some(failures(number)?) })
}

fn failures(text: &str) -> Result<f64, String> {
    let number = text.parse().ok().filter(|number: &f64| number.is_finite() && *number >= 0.0);
    number.ok_or_else(|| format!("`{text}` is not a number of failures per year: expected 0 or more"))
}

/// An objective. A share of 1, as 0.9999 for 99.99 %, would allow nearly everything.
fn percentage(text: &str) -> Result<f64, String> {
    let number: f64 =
        text.parse().map_err(|_| format!("`{text}` is not a number: expected a percentage such as 99.99"))?;
    if (50.0..=100.0).contains(&number) {
        return Ok(number);
    }
    // Rounded, as 0.9999 * 100 is not quite 99.99.
    let meant = (number * 1e8).round() / 1e6;
    let hint =
        if (50.0..=100.0).contains(&meant) { format!("; did you mean {meant}?") } else { String::new() };
    Err(format!("expected a percentage from 50 to 100{hint}"))
}

/// What a year gives. Its JSON is a public interface: fields keep name, type and unit; more may be added.
#[derive(Debug, Serialize)]
struct Year {
    scenarios: Vec<Scenario>,
    outage_s_per_year: f64,
    /// Some runs never recovered: the truth is worse.
    at_best: bool,
    /// `null`: not measured in some scenario.
    lost_writes_per_year: Option<f64>,
    available_percent: f64,
    objective_percent: f64,
    allowed_s_per_year: f64,
    /// `met`, `missed` or `inconclusive`; of the availability alone.
    verdict: &'static str,
    /// Why the runs do not prove that the objective is met, such as a fault without effect.
    unproven: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Scenario {
    name: String,
    #[serde(flatten)]
    estimate: YearEstimate,
}

/// Prints an estimate for each scenario, their sum, and whether the objective allows it. Failures are taken not to overlap, and
/// to be like the drilled ones; nothing else is taken to fail. Exit 3: the objective is missed; 6: that cannot be said, as
/// `run` would be inconclusive too, or as runs never recovered that would decide it.
pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    let seeds = args.seeds.chosen()?;
    let threads = args.jobs.unwrap_or_else(cores).max(1);
    let mut scenarios = Vec::new();
    let mut unproven = Vec::new();
    for Rated { name, failures } in &args.names {
        for mut job in
            select::jobs(&cli.scenarios, std::slice::from_ref(name), seeds.as_ref(), args.real.backend())?
        {
            args.real.prepare(&mut job.loaded)?;
            let name = job.loaded.scenario.name.clone();
            let (estimate, reasons) = estimate(&job, failures.unwrap_or(args.failures), threads);
            unproven.extend(reasons.iter().map(|why| format!("{name}: {why}")));
            if args.format == Format::Human {
                let words =
                    estimate.map_or("no recovery was measured".to_owned(), |estimate| estimate.words());
                println!("{:<44} {words}", printable(&name));
            }
            scenarios.extend(estimate.map(|estimate| Scenario { name, estimate }));
        }
    }
    let year = Year::new(scenarios, args.objective, unproven);
    match args.format {
        Format::Human => {
            year.unproven.iter().for_each(|why| println!("inconclusive: {}", printable(why)));
            if !year.scenarios.is_empty() {
                println!("{}", year.words());
            }
        }
        Format::Json => {
            let text = serde_json::to_string_pretty(&year).map_err(|error| Failure::Io(error.into()))?;
            stdout::data(&(text + "\n"));
        }
    }
    Ok(match year.verdict {
        "met" => Exit::Holds,
        "missed" => Exit::Verdict(3),
        _ => Exit::Verdict(6),
    })
}

/// The estimate for one scenario if a failure was measured, and the reasons why its runs prove nothing.
fn estimate(job: &Job, failures: f64, threads: usize) -> (Option<YearEstimate>, Vec<String>) {
    let result = judge(job, spread(&job.seeds, threads, |seed| line_without_digest(job, *seed)));
    let summary = result.summary;
    let runs: Vec<Measurement> = result.lines.into_iter().map(|line| line.measurement).collect();
    if !summary.shortened.is_empty() && job.loaded.scenario.allows_shortened_faults() {
        eprintln!("warning: {}: {}", printable(&summary.name), summary.shortened);
    }
    // A rolling update has no fault, but it has failovers or an outage.
    let happened = |estimate: &YearEstimate| {
        summary.faults.injected > 0 || summary.failovers.max > Some(0) || estimate.outage_ms > 0.0
    };
    let estimate = YearEstimate::new(&runs, failures).filter(happened);
    let mut reasons = summary.unproven;
    if estimate.is_none() && reasons.is_empty() {
        let why = if summary.faults.injected == 0 { "the scenario has no fault, so " } else { "" };
        reasons.push(format!("{why}no recovery was measured"));
    }
    (estimate, reasons)
}

impl Year {
    fn new(scenarios: Vec<Scenario>, objective_percent: f64, unproven: Vec<String>) -> Year {
        let year_s = YEAR.0 as f64 / 1e6;
        let estimates = || scenarios.iter().map(|scenario| scenario.estimate);
        let outage_s_per_year = estimates().map(|estimate| estimate.outage_s_per_year).sum();
        let at_best = estimates().any(|estimate| estimate.at_best);
        let allowed_s_per_year = (100.0 - objective_percent) / 100.0 * year_s;
        Year {
            outage_s_per_year,
            at_best,
            lost_writes_per_year: estimates().map(|estimate| estimate.lost_writes_per_year).sum(),
            available_percent: 100.0 * (1.0 - outage_s_per_year / year_s).max(0.0),
            objective_percent,
            allowed_s_per_year,
            verdict: match (outage_s_per_year <= allowed_s_per_year, at_best || !unproven.is_empty()) {
                (true, false) => "met",
                (true, true) => "inconclusive",
                (false, _) => "missed",
            },
            scenarios,
            unproven,
        }
    }

    fn words(&self) -> String {
        let verdict = match self.verdict {
            "inconclusive" if self.at_best => "inconclusive, as some runs never recovered",
            verdict => verdict,
        };
        // An availability says nothing of answers that did not last.
        let (without, lost) = match self.lost_writes_per_year {
            Some(lost) if lost > 0.0 => (
                "in which writes fail or are lost later",
                format!(", BUT {} acknowledged writes are lost a year", lost_in_words(lost)),
            ),
            Some(_) => ("without writes", String::new()),
            None => ("without writes", "; lost writes were not measured in all scenarios".to_owned()),
        };
        format!(
            "in total {:.1} min a year {without}{}, {:.5} % available; {} % allows {:.1} min: {verdict}{lost}",
            self.outage_s_per_year / 60.0,
            if self.at_best { " or more" } else { "" },
            self.available_percent,
            self.objective_percent,
            self.allowed_s_per_year / 60.0
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::measure::Span;

    #[test]
    fn a_name_may_have_a_number() {
        let of = |name: &str, failures| Ok(Rated { name: name.to_owned(), failures });
        assert_eq!(rated("memgraph/main-killed"), of("memgraph/main-killed", None));
        assert_eq!(rated("memgraph/main-killed=0.5"), of("memgraph/main-killed", Some(0.5)));
        assert!(rated("memgraph/main-killed=-1").is_err() && rated("memgraph=often").is_err());
    }

    #[test]
    fn an_objective_that_is_met_says_how_many_writes_are_lost() {
        let scenario = |writes| {
            let mut run = Measurement::default();
            run.rto.first = Some(Span { ms: 6_000.0, censored: false });
            run.rpo.writes = writes;
            let estimate = YearEstimate::new(&[run], 10.0).expect("a recovery was measured");
            Scenario { name: "a/b".to_owned(), estimate }
        };
        let year = |writes| Year::new(vec![scenario(Some(0)), scenario(writes)], 99.99, Vec::new());
        assert!(year(Some(0)).words().ends_with(": met"), "{}", year(Some(0)).words());
        assert!(year(Some(130)).words().ends_with("met, BUT 1300 acknowledged writes are lost a year"));
        assert!(year(None).words().ends_with("met; lost writes were not measured in all scenarios"));
    }

    #[test]
    fn an_objective_is_a_percentage_and_no_fraction() {
        assert_eq!((percentage("99.99"), percentage("100")), (Ok(99.99), Ok(100.0)));
        let why = |text: &str| percentage(text).expect_err(text);
        assert_eq!(why("0.9999"), "expected a percentage from 50 to 100; did you mean 99.99?");
        assert_eq!(why("101"), "expected a percentage from 50 to 100");
        assert!(why("NaN").starts_with("expected") && why("much").contains("is not a number"));
        assert!(failures("-1").is_err() && failures("inf").is_err() && failures("0.5") == Ok(0.5));
    }
}
