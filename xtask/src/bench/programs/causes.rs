//! Splits the CPU time of drills by its causes: the phases of a run, the programs, and their system calls.

use crate::bench::figure::{Bar, Table};
use crate::bench::{Bench, Error};
use firedrill_binary::profile;
use firedrill_checkers::record::{Records, SimTime};
use firedrill_contract::terms::CompactSort;
use firedrill_engine::backends::{Backend, FinishedRun, RunOptions};
use firedrill_reports::text::printable;
use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

/// A table has only its largest rows.
const ROWS: usize = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Start,
    BeforeFault,
    Fault,
    Recovery,
    Recovered,
}

impl Phase {
    /// `time` is `None` while the servers start.
    fn at(time: Option<Duration>, records: &Records) -> Phase {
        let Some(time) = time else { return Phase::Start };
        let now = SimTime(time.as_micros() as u64);
        let mut begun = records.journal.faults.iter().filter(|fault| fault.began.at <= now).peekable();
        let mut unhealthy = records.roll_calls.iter().flat_map(|checks| &checks.spells);
        if begun.peek().is_none() {
            Phase::BeforeFault
        } else if begun.any(|fault| fault.healed.is_none_or(|healed| now < healed.at)) {
            Phase::Fault
        } else if unhealthy.any(|(from, until)| *from <= now && until.is_none_or(|until| now < until)) {
            Phase::Recovery
        } else {
            Phase::Recovered
        }
    }

    fn name(self) -> &'static str {
        match self {
            Phase::Start => "the start of the servers",
            Phase::BeforeFault => "before the first fault",
            Phase::Fault => "during a fault",
            Phase::Recovery => "after a fault, until the full recovery",
            Phase::Recovered => "after the full recovery",
        }
    }
}

/// The sums over all runs. Times are in seconds.
#[derive(Default)]
struct Causes {
    cpu: f64,
    simulated: f64,
    phases: BTreeMap<Phase, f64>,
    /// The CPU time after the start.
    programs: BTreeMap<String, f64>,
    stops: BTreeMap<String, f64>,
}

impl Causes {
    fn add(&mut self, profile: profile::Profile, records: &Records) {
        self.simulated += records.end.as_ms() / 1e3;
        for (origin, cpu) in profile.cpu {
            *self.phases.entry(Phase::at(origin.time, records)).or_default() += cpu.as_secs_f64();
            if origin.time.is_some() {
                *self.programs.entry(origin.program).or_default() += cpu.as_secs_f64();
            }
        }
        for ((program, call), count) in profile.stops {
            *self.stops.entry(format!("{program}: {call}")).or_default() += count as f64;
        }
    }

    fn print(&self, table: &mut Table<impl Write>) -> std::io::Result<()> {
        table.figure("CPU time, with the profile's own cost", self.cpu, "CPU s", Bar::None)?;
        table.figure("simulated time", self.simulated, "s", Bar::None)?;

        table.heading("the programs' CPU time by phase, with the supervisor's work for them")?;
        for (phase, cpu) in &self.phases {
            table.figure(phase.name(), 100.0 * cpu / self.cpu, "% of CPU", Bar::None)?;
        }
        let rest = self.cpu - self.phases.values().sum::<f64>();
        table.figure(
            "the rest: network, clients, harness, snapshots",
            100.0 * rest / self.cpu,
            "% of CPU",
            Bar::None,
        )?;

        table.heading("the same by program, after the start")?;
        for (program, cpu) in largest(&self.programs) {
            table.figure(&printable(program), 100.0 * cpu / self.cpu, "% of CPU", Bar::None)?;
        }
        table.heading("stops for system calls, after the start")?;
        for (call, count) in largest(&self.stops) {
            table.figure(&printable(call), count / self.simulated, "per second", Bar::None)?;
        }
        Ok(())
    }
}

fn largest(sums: &BTreeMap<String, f64>) -> Vec<(&String, &f64)> {
    let mut rows = Vec::from_iter(sums);
    rows.compact_sort_by(|one, other| other.1.total_cmp(one.1));
    rows.truncate(ROWS);
    rows
}

/// Runs seed 1 of each scenario as a campaign would, and prints the causes of their CPU time together.
pub(crate) fn measure(bench: &Bench<'_>, table: &mut Table<impl Write>) -> Result<(), Error> {
    if bench.scenarios.is_empty() {
        let help =
            "write drills with `firedrill new --from FILE --real --out drills`, and add `--scenario drills`";
        return Err(Error::BadInput(format!("the section `causes` needs scenarios\n  help: {help}")));
    }
    table.heading(&format!("causes of the CPU time of {} scenarios, with seed 1", bench.scenarios.len()))?;
    let mut causes = Causes::default();
    for mut loaded in bench.scenarios.clone() {
        (bench.prepare_programs)(&mut loaded).map_err(Error::Program)?;
        let began = cpu_time::ProcessTime::now();
        let (FinishedRun { outcome, cost, .. }, profile) = profile::record(|| {
            Backend::Binary.run_with(&loaded.scenario, 1, &Default::default(), RunOptions::default())
        });
        causes.cpu += (began.elapsed() + cost.programs_cpu).as_secs_f64();
        if let Some(problem) = outcome.records.programs.iter().flat_map(|programs| &programs.problems).next()
        {
            return Err(Error::BadInput(format!("{}: {problem}", loaded.scenario.name)));
        }
        causes.add(profile, &outcome.records);
    }
    Ok(causes.print(table)?)
}
