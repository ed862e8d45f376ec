//! Measures the CPU time in which `hunt --bugs` finds each known bug, without that bug's scenario.

mod cases;

use crate::bench::figure::{Bar, Table};
use crate::bench::{Bench, Error};
use cases::Case;
use cpu_time::ProcessTime;
use firedrill_engine::scenario::Span;
use firedrill_search::{BugLab, BugSearch, Finding, Strategy, Subject};
use regex_lite::Regex;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

/// The options of the section `bugs`.
#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
pub struct BugOptions {
    /// `bugs`: search real programs and not the models. The folder has their releases, as in DIR/redis-6.2.6/bin.
    #[arg(long, value_name = "DIR")]
    servers: Option<PathBuf>,
    /// `bugs`: with --servers, the bugs in this folder, such as xtask/bench/bugs/studied.
    #[arg(long, value_name = "DIR", requires = "servers")]
    bugs_in: Option<PathBuf>,
    /// `bugs`: only the bugs whose names contain this text.
    #[arg(long, value_name = "TEXT", value_delimiter = ',')]
    bug: Vec<String>,
    /// `bugs`: the CPU time for each search. Default: 1m, or 10m with --servers.
    #[arg(long, value_name = "TIME")]
    budget: Option<Span>,
    /// `bugs`: the CPU time for shrinking each suspected bug. One that needs more is not counted. Default: no limit.
    #[arg(long, value_name = "TIME")]
    shrink_budget: Option<Span>,
    /// `bugs`: the seeds of the searches. Default: 1,2,3, or 1 with --servers.
    #[arg(long, value_name = "N", value_delimiter = ',')]
    search_seed: Vec<u64>,
    /// `bugs`: the ways to search. Default: guided and uniform, which is the baseline.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = STRATEGIES.map(|(name, _)| name))]
    strategy: Vec<String>,
}

const STRATEGIES: [(&str, Strategy); 4] = [
    ("guided", Strategy::Guided),
    ("unguided", Strategy::Unguided),
    ("uniform", Strategy::Uniform),
    ("crashes", Strategy::Crashes),
];

/// The conditions of one part of the benchmark.
struct Terms {
    budget: Duration,
    shrink_budget: Option<Duration>,
    seeds: Vec<u64>,
    /// Any change to a system changes its runs, so a finding must also be absent from this many other seeds of the fixed one.
    other_seeds: u64,
    target_percent: f64,
}

impl From<firedrill_search::Error> for Error {
    fn from(error: firedrill_search::Error) -> Error {
        Error::BadInput(error.to_string())
    }
}

fn chosen_cases(options: &BugOptions) -> Result<Vec<Case>, Error> {
    let mut cases = match (&options.servers, &options.bugs_in) {
        (Some(servers), Some(bugs)) => cases::of_folder(bugs, &std::path::absolute(servers)?)?,
        (Some(servers), None) => cases::of_programs(&std::path::absolute(servers)?),
        (None, _) => cases::of_models(),
    };
    if let Some(text) = options.bug.iter().find(|text| !cases.iter().any(|case| case.name.contains(*text))) {
        let names: Vec<&str> = cases.iter().map(|case| case.name.as_str()).collect();
        return Err(Error::BadInput(format!(
            "--bug: no name contains `{text}`\n  help: choose from {}",
            names.join(", ")
        )));
    }
    cases.retain(|case| options.bug.is_empty() || options.bug.iter().any(|text| case.name.contains(text)));
    Ok(cases)
}

/// Runs of real programs are slow, so they get more time and fewer seeds than the models do.
fn terms_of(options: &BugOptions) -> Terms {
    let minute = Duration::from_secs(60);
    let shrink_budget = options.shrink_budget.map(|Span(budget)| budget);
    let mut terms = if options.servers.is_some() {
        Terms { budget: 10 * minute, shrink_budget, seeds: vec![1], other_seeds: 2, target_percent: 45.0 }
    } else {
        Terms { budget: minute, shrink_budget, seeds: vec![1, 2, 3], other_seeds: 20, target_percent: 60.0 }
    };
    if let Some(Span(budget)) = options.budget {
        terms.budget = budget;
    }
    if !options.search_seed.is_empty() {
        terms.seeds.clone_from(&options.search_seed);
    }
    terms
}

pub(super) fn measure(
    bench: &Bench<'_>,
    options: &BugOptions,
    table: &mut Table<impl Write>,
) -> Result<(), Error> {
    let cases = chosen_cases(options)?;
    let terms = terms_of(options);
    for (name, strategy) in STRATEGIES {
        let is_chosen = if options.strategy.is_empty() {
            matches!(strategy, Strategy::Guided | Strategy::Uniform)
        } else {
            options.strategy.iter().any(|it| it == name)
        };
        if !is_chosen {
            continue;
        }
        table.heading(&format!(
            "Known bugs, {name} search, up to {} of CPU time for each",
            Span(terms.budget)
        ))?;
        let mut found = 0.0;
        for (case, seed) in cases.iter().flat_map(|case| terms.seeds.iter().map(move |seed| (case, *seed))) {
            found += f64::from(finds(bench, case, (strategy, seed), &terms, &mut table.out)?);
        }
        let bar = if strategy == Strategy::Guided { Bar::AtLeast(terms.target_percent) } else { Bar::None };
        table.figure(
            &format!("{name} searches that found their bug"),
            100.0 * found / (cases.len() * terms.seeds.len()) as f64,
            "%",
            bar,
        )?;
    }
    Ok(())
}

/// Whether a suspected bug is the bug of a case.
#[derive(Clone, Copy, PartialEq)]
enum Identity {
    ThisBug,
    Another,
    /// Only the shrunk schedule can tell, and the time for shrinking ran out.
    Undecided,
}

/// Compares the finding with the bug of this case. If it has the bug's rule, it may be shrunk.
fn identify(
    bench: &Bench<'_>,
    case: &Case,
    (affected, finding): (&Subject, &mut Finding),
    (has_line, terms): (bool, &Terms),
) -> Result<Identity, Error> {
    let has = |finding: &Finding, text: &Regex| finding.details().iter().any(|line| text.is_match(line));
    let fits = |finding: &Finding| {
        case.needs.iter().all(|text| has(finding, text))
            && !case.excludes.iter().any(|text| has(finding, text))
    };
    let has_rule = case.rules.is_empty() || case.rules.iter().any(|rule| finding.title().starts_with(rule));
    if !has_rule || !has_line && finding.is_of_sweep() {
        return Ok(Identity::Another);
    }
    let fixed = case.has_fix.then(|| case.fixed_subject(bench.gallery)).transpose()?;
    let is_fixed = |finding: &Finding| {
        fixed.iter().all(|it| {
            finding.is_absent_from(&BugLab::new(it, 1, &|_| false), terms.other_seeds).unwrap_or(false)
        })
    };
    // The history of a trial has passed without its crash, so that is not there by chance.
    let is_clear = case.needs.is_none() && case.excludes.is_none() || finding.is_of_sweep() && fits(finding);
    if has_line && is_clear && is_fixed(finding) {
        return Ok(Identity::ThisBug);
    }
    // A fault schedule can have the fault of this bug by chance, or further faults that break the fixed system too. Users see it shrunk,
    // and their search goes on with the shrunk finding, which hides other runs than the whole schedule does.
    let began = ProcessTime::now();
    let is_over = |lab: &BugLab<'_>| {
        terms.shrink_budget.is_some_and(|limit| began.elapsed() + lab.programs_cpu() >= limit)
    };
    let Ok(shrunk) = finding.shrunk(&BugLab::new(affected, 1, &is_over)) else {
        return Ok(if has_line { Identity::Undecided } else { Identity::Another });
    };
    *finding = shrunk;
    Ok(if has_line && fits(finding) && is_fixed(finding) { Identity::ThisBug } else { Identity::Another })
}

/// Searches until a finding is absent from the fixed system. The time includes neither that check nor any shrinking.
fn finds(
    bench: &Bench<'_>,
    case: &Case,
    (strategy, seed): (Strategy, u64),
    terms: &Terms,
    out: &mut impl Write,
) -> Result<bool, Error> {
    let affected = case.affected_subject(bench.gallery)?;
    firedrill_systems::backends::binary::drop_snapshots();
    let mut search = BugSearch::new(&affected, seed, None, strategy);
    let mut used = Duration::ZERO;
    let mut found = None;
    let mut lines = Vec::new();
    while found.is_none() && !search.is_complete() && used < terms.budget {
        let began = ProcessTime::now();
        let left = terms.budget - used;
        let known = search.findings.len();
        let is_over = |lab: &BugLab<'_>| began.elapsed() + lab.programs_cpu() >= left;
        let lab = BugLab::new(&affected, 1, &is_over);
        let mut has_line = true;
        search.advance(&lab, 1, &mut |_, new| {
            has_line = new.zip(case.log.as_ref()).is_none_or(|((_, shown), line)| shown.logs(line));
            Ok(())
        })?;
        used += began.elapsed() + lab.programs_cpu();
        if used > terms.budget {
            break;
        }
        let Some(new) = search.findings.get_mut(known) else { continue };
        match identify(bench, case, (&affected, new), (has_line, terms))? {
            Identity::ThisBug => {
                found = Some(new.title());
                if case.is_real() {
                    lines.push("shown by:".to_owned());
                }
            }
            Identity::Another => lines.push(format!("not this bug: {}", new.title())),
            Identity::Undecided => lines.push(format!("not shrunk in time, so not counted: {}", new.title())),
        }
        if case.is_real() {
            lines.extend(new.details().iter().map(|line| format!("  {line}")));
        }
    }
    let result = firedrill_reports::text::printable(found.as_deref().unwrap_or("not found"));
    writeln!(
        out,
        "  {:<44} seed {seed} {:>6.1} s {:>5} runs {:>5} faults  {result}",
        case.name,
        used.as_secs_f64(),
        search.runs,
        search.effective_faults()
    )?;
    for line in lines {
        writeln!(out, "      {}", firedrill_reports::text::printable(&line))?;
    }
    Ok(found.is_some())
}
