//! Starts the containers of a deployment once, without load or faults, to see what runs in them.

use crate::{Findings, RealPrograms, RealSystem, compose, kubernetes};
use firedrill_binary::activity::{self, Activity};
use firedrill_binary::{KnownLoop, Report, Values};
use firedrill_checkers::record::NodeClass;
use firedrill_checkers::record::Sentence;
use firedrill_secrets::Passwords;
use firedrill_secrets::run::{self, mask};
use firedrill_simulator::layout::{Client, SIMULATED};
use firedrill_simulator::shared::load::Load;
use firedrill_simulator::shared::settings::Settings;

/// The problem with which a survey ends its world, because it needs no run.
pub(crate) const SURVEYED: &str = "the survey is complete";

/// The first seed of every drill has the same start.
const SEED: u64 = 1;

impl compose::Config {
    /// Starts the project once, and finds its servers, their roles and the way to them.
    ///
    /// # Errors
    /// A file or an image is missing or invalid, or the containers form no cluster that takes writes.
    pub fn surveyed(&self) -> Result<compose::Survey, String> {
        let first = survey(&self.before_survey()?, |findings| findings.survey)?;
        match first.config.managed.clone().filter(|_| self.managed.is_none()) {
            None => Ok(first),
            managed => compose::Config { managed, ..self.clone() }.surveyed(),
        }
    }

    /// Starts the project once, and returns the processes of each container when the cluster has formed.
    ///
    /// # Errors
    /// Fails as [`surveyed`](Self::surveyed) does.
    #[doc(hidden)]
    pub fn processes(&self) -> Result<Vec<Vec<firedrill_binary::Running>>, String> {
        survey(&self.before_survey()?, |findings| findings.survey.map(|_| findings.processes))
    }
}

impl kubernetes::Config {
    /// Applies the manifests once, and finds their pods, their servers and the way to them.
    ///
    /// # Errors
    /// A program, a file or an image is missing or invalid, or the pods form no cluster that takes writes.
    pub fn surveyed(&self) -> Result<kubernetes::Survey, String> {
        survey(&self.before_survey()?, |findings| findings.survey_of_pods)
    }
}

fn survey<T>(system: &dyn RealSystem, result_in: fn(Findings) -> Option<T>) -> Result<T, String> {
    crate::host::check_host()?;
    let _listed =
        activity::begin_run(Activity { name: format!("survey seed {SEED}"), ..Activity::default() });
    let _masking = run::begin(Passwords::default());
    let mut loops = Vec::new();
    loop {
        let (report, mut findings) = start(system, &loops).map_err(|why| mask(&why))?;
        activity::leave_if_stopped();
        // As a run does, the survey begins again for each busy loop that counts its turns.
        if let Some(found) = report.known_loop.filter(|found| found.is_new_among(&loops)) {
            loops.push(found);
            continue;
        }
        findings.mask_passwords();
        let warnings = findings.survey.iter_mut().flat_map(|survey| &mut survey.warnings);
        let of_pods = findings.survey_of_pods.iter_mut().flat_map(|survey| &mut survey.warnings);
        warnings.chain(of_pods).for_each(|text| *text = mask(text));
        let problems: Vec<String> = report.problems.into_iter().filter(|it| it != SURVEYED).collect();
        let failure = || mask(&problems.join("\n")) + &keep_logs(&report.start_logs).unwrap_or_default();
        return result_in(findings).filter(|_| problems.is_empty()).ok_or_else(failure);
    }
}

/// Writes the logs of a failed start into a new folder, and returns the line that names it. The folder of the drills must stay unchanged.
fn keep_logs(logs: &[(String, String)]) -> Option<String> {
    let folder = logs.first().and_then(|_| tempfile::TempDir::with_prefix("firedrill-logs-").ok())?;
    for (name, log) in logs {
        std::fs::write(folder.path().join(format!("{}.log", name.replace('/', "-"))), mask(log)).ok()?;
    }
    Some(Sentence::LogsKept.with(&[&"", &folder.keep().display()]))
}

fn start(system: &dyn RealSystem, loops: &[KnownLoop]) -> Result<(Report, Findings), String> {
    // The discovery asks its questions from the machine of the first client.
    let layout = system.layout(SIMULATED, &[Client::new("client-1", NodeClass::Client)]);
    let RealPrograms { mut deployment, findings, .. } = system.programs(&layout)?;
    findings.borrow().mask_passwords();
    deployment.values = Values { are_lists: true, bytes: Load::default().value.0 as usize };
    deployment.known_loops = loops.to_vec();
    let mut world = firedrill_binary::start(layout, &Settings::usual(SEED), None, deployment)
        .map_err(|error| error.to_string())?;
    let report = world.report();
    world.end_programs();
    Ok((report, findings.take()))
}
