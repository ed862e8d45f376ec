//! Implements `--confirm PROGRAM`, which repeats on the real program what a search has found with the model.

use crate::console::progress::ProgressBar;
use crate::exit::{Exit, Failure};
use crate::inputs::backend::BackendArgs;
use firedrill_checkers::measure::Measurement;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Interrupt, Job, judge, line_of, spread};
use firedrill_engine::scenario::{Loaded, Scenario};
use firedrill_reports::confirmation::{Confirmation, agreement};
use firedrill_reports::result::{Judgement, RunLine};
use firedrill_simulator::activity;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

/// A seed is another run on the real program than on the model, so several are needed.
const REAL_RUNS: u64 = 10;
const MODEL_RUNS: u64 = 50;

#[derive(Debug, clap::Args)]
pub struct Confirm {
    /// Repeat the result on this real program, such as redis-server, to confirm it. Exit 6 if it is not confirmed.
    #[arg(long, value_name = "PROGRAM", conflicts_with_all = ["real", "run", "backend"])]
    confirm: Option<String>,
}

/// Makes the runs of a confirmation.
pub struct Confirmer<'a> {
    real: BackendArgs,
    threads: usize,
    interrupt: &'a Interrupt,
}

impl Confirm {
    /// Checks before a search that the program can run these scenarios.
    pub fn check(&self, scenarios: &[Loaded]) -> Result<(), Failure> {
        if self.confirm.is_some() {
            let real = BackendArgs::new(None, self.confirm.clone());
            for loaded in scenarios {
                real.prepare(&mut loaded.clone())?;
            }
        }
        Ok(())
    }

    pub fn wanted<'a>(&self, threads: usize, interrupt: &'a Interrupt) -> Option<Confirmer<'a>> {
        let is_wanted = self.confirm.is_some() && !interrupt.load(Ordering::Relaxed);
        is_wanted.then(|| Confirmer {
            real: BackendArgs::new(None, self.confirm.clone()),
            threads,
            interrupt,
        })
    }
}

/// A result that the real program does not confirm is inconclusive.
pub fn exit_with(confirmation: Option<&Confirmation>, exit: Exit) -> Exit {
    if confirmation.is_some_and(|confirmation| confirmation.holds != Some(true)) {
        Exit::Verdict(6)
    } else {
        exit
    }
}

impl Confirmer<'_> {
    fn job(&self, scenario: &Scenario, backend: Backend) -> Result<Job, Failure> {
        let mut loaded = Loaded { scenario: scenario.clone(), path: String::new(), text: String::new() };
        let runs = if backend == Backend::Binary { REAL_RUNS } else { MODEL_RUNS };
        if backend == Backend::Binary {
            self.real.prepare(&mut loaded)?;
        }
        Ok(Job { loaded, seeds: (1..=runs).collect(), own_seeds: false, backend })
    }

    fn lines(&self, job: &Job) -> Vec<RunLine> {
        let status = || format!("confirming {}", job.loaded.scenario.name);
        let bar = Mutex::new(ProgressBar::saying(job.seeds.len() as f64, status()));
        let run = |seed: &u64| {
            let line = (!self.interrupt.load(Ordering::Relaxed))
                .then(|| activity::unless_stopped(|| line_of(job, *seed)))??;
            let mut bar = bar.lock().expect("no thread panics while holding the lock");
            bar.advance(1.0, status);
            Some(line)
        };
        spread(&job.seeds, self.threads, run).into_iter().flatten().collect()
    }

    /// Whether the real program recovers and loses as the model does in these scenarios, and keeps the expectations that it keeps.
    pub fn as_the_model(&self, values: &str, scenarios: &[&Scenario]) -> Result<Confirmation, Failure> {
        let mut all = Vec::new();
        let mut details = Vec::new();
        let mut differs = false;
        let mut is_open = scenarios.is_empty();
        for scenario in scenarios {
            let model_job = self.job(scenario, Backend::Kernel)?;
            let real_job = self.job(scenario, Backend::Binary)?;
            let model = self.lines(&model_job);
            let real = self.lines(&real_job);
            let expected = judge(&model_job, model.clone()).summary;
            let found = judge(&real_job, real.clone()).summary;
            let (agrees, figures) = agreement(&model, &real);
            let pairs = expected.expectations.iter().zip(&found.expectations);
            let broken = pairs
                .filter(|(model, real)| model.verdict == Judgement::Ok && real.verdict == Judgement::Broken);
            let broken: Vec<String> = broken.map(|(_, real)| format!("it misses {}", real.text)).collect();
            let doubts: Vec<String> =
                found.unproven.into_iter().filter(|why| !expected.unproven.contains(why)).collect();
            let is_proven = doubts.is_empty() && real.len() == real_job.seeds.len();
            is_open |= !is_proven;
            differs |= is_proven && (!agrees || !broken.is_empty());
            let words = [figures].into_iter().chain(broken).chain(doubts).filter(|words| !words.is_empty());
            details.push(format!(
                "{} with {values}: {}",
                scenario.name,
                words.collect::<Vec<_>>().join(", ")
            ));
            all.extend(real);
        }
        let mut confirmation = Confirmation::of(&all);
        confirmation.holds = (differs || !is_open).then_some(!differs);
        confirmation.details =
            if scenarios.is_empty() { vec!["the search has no result".to_owned()] } else { details };
        Ok(confirmation)
    }

    /// Whether some run of the real program is nearly as bad as the worst one of the model. Gives the worst real run too.
    pub fn as_bad(
        &self,
        scenario: &Scenario,
        bound: f64,
        figure: &dyn Fn(&Measurement) -> Option<f64>,
        show: &dyn Fn(f64) -> String,
    ) -> Result<(Confirmation, Option<(Job, u64)>), Failure> {
        let job = self.job(scenario, Backend::Binary)?;
        let lines = self.lines(&job);
        let values: Vec<(f64, u64)> =
            lines.iter().filter_map(|line| Some((figure(&line.measurement)?, line.seed.0))).collect();
        let worst = values.iter().copied().reduce(|a, b| if b.0 > a.0 { b } else { a });
        let as_bad = values.iter().filter(|(value, _)| *value >= bound).count();
        let mut confirmation = Confirmation::of(&lines);
        confirmation.holds = (as_bad > 0 || values.len() == job.seeds.len()).then_some(as_bad > 0);
        confirmation.details.extend(worst.map(|(value, seed)| {
            format!("{as_bad} of them reach {}; the worst is seed {seed} with {}", show(bound), show(value))
        }));
        confirmation.details.extend(judge(&job, lines).summary.unproven);
        Ok((confirmation, worst.map(|(_, seed)| (job, seed))))
    }
}
