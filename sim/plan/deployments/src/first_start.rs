//! Starts the containers of a deployment once, without load or faults, to see what runs in them.

use crate::discovery::watch::{Formation, Memory};
use crate::{Findings, RealPrograms, RealSystem, compose, kubernetes};
use firedrill_binary::activity::{self, Activity};
use firedrill_binary::{Report, Snapshots, TwoWatchers};
use firedrill_checkers::record::NodeClass;
use firedrill_checkers::record::Sentence;
use firedrill_secrets::Passwords;
use firedrill_secrets::run::{self, mask};
use firedrill_simulator::layout::{Client, NoModel, SIMULATED};
use firedrill_simulator::shared::settings::Settings;
use firedrill_simulator::world::Layout;
use std::cell::RefCell;

/// The first seed of every drill has the same start.
const SEED: u64 = TwoWatchers::SEED;

thread_local! {
    /// The world of the last discovery, while [`keeping_discovery`] asks for it.
    static KEPT: RefCell<Option<Snapshots>> = const { RefCell::new(None) };
}

/// The state that a run needs to continue from the discovery.
pub(crate) struct Seen {
    formation: Formation,
    memory: Memory,
    findings: Findings,
    /// The passwords that the programs have shown while they started.
    masked: Vec<String>,
}

impl Seen {
    pub(crate) fn new(formation: Formation, memory: Memory, findings: &Findings) -> Seen {
        let mut masked = Vec::new();
        run::with_passwords(|all| masked.extend(all.iter().map(str::to_owned)));
        Seen { formation, memory, findings: findings.clone(), masked }
    }

    /// Hands the discovery's findings and passwords to the run of this thread.
    pub(crate) fn resume(self, findings: &mut Findings) -> (Formation, Memory) {
        run::with_passwords(|all| self.masked.iter().for_each(|password| all.insert(password)));
        *findings = self.findings;
        (self.formation, self.memory)
    }
}

impl From<firedrill_binary::Seen> for Seen {
    fn from(seen: firedrill_binary::Seen) -> Seen {
        *seen.downcast().expect("the first of the two watchers has made it")
    }
}

/// Does some work, and also returns the world of its last discovery, from which a run on this thread can continue.
#[doc(hidden)]
pub fn keeping_discovery<T>(work: impl FnOnce() -> T) -> (T, Snapshots) {
    struct Forget;
    impl Drop for Forget {
        fn drop(&mut self) {
            KEPT.take();
        }
    }
    let _even_after_an_interrupt = Forget;
    KEPT.set(Some(Snapshots::default()));
    (work(), KEPT.take().unwrap_or_default())
}

impl compose::Config {
    /// Starts the project once, and finds its servers, their roles and the way to them.
    ///
    /// # Errors
    /// A file or an image is missing or invalid, or the containers form no cluster that takes writes.
    pub fn surveyed(&self) -> Result<compose::DiscoveredProject, String> {
        if let Some(result) = self.discover_with_standby() {
            return result;
        }
        let first = survey(&self.before_discovery()?, |findings| findings.discovered_project)?;
        match first.config.managed.clone().filter(|_| self.managed.is_none()) {
            None => Ok(first),
            managed => compose::Config { managed, ..self.clone() }.surveyed(),
        }
    }

    /// Gives the database its standby at once. It returns `None` if the databases alone do not show that it needs one.
    fn discover_with_standby(&self) -> Option<Result<compose::DiscoveredProject, String>> {
        let alone = self.managed.is_none().then(|| self.discover_databases())??;
        let standby = alone.managed.clone()?.standby;
        let whole = compose::Config { managed: alone.managed, ..self.clone() }.before_discovery().ok()?;
        let (report, findings) = start(&whole, &|layout| whole.programs(layout)).ok()?;
        let was_foreseen = |name: &String| {
            Some(name) == standby.as_ref() || alone.containers.iter().any(|it| it.name == *name)
        };
        findings
            .databases
            .iter()
            .all(was_foreseen)
            .then(|| unless_failed(report, findings.discovered_project))
    }

    /// Starts the project once, and returns the processes of each container when the cluster has formed.
    ///
    /// # Errors
    /// Fails as [`surveyed`](Self::surveyed) does.
    #[doc(hidden)]
    pub fn processes(&self) -> Result<Vec<Vec<firedrill_binary::Running>>, String> {
        survey(&self.before_discovery()?, |findings| findings.discovered_project.map(|_| findings.processes))
    }
}

impl kubernetes::Config {
    /// Applies the manifests once, and finds their pods, their servers and the way to them.
    ///
    /// # Errors
    /// A program, a file or an image is missing or invalid, or the pods form no cluster that takes writes.
    pub fn surveyed(&self) -> Result<kubernetes::DiscoveredCluster, String> {
        survey(&self.before_discovery()?, |findings| findings.discovered_pods)
    }
}

fn survey<T>(system: &dyn RealSystem, result_in: fn(Findings) -> Option<T>) -> Result<T, String> {
    let (report, findings) = start(system, &|layout| system.programs(layout))?;
    unless_failed(report, result_in(findings))
}

fn unless_failed<T>(report: Report, result: Option<T>) -> Result<T, String> {
    let failure = || report.problems.join("\n") + &keep_logs(&report.start_logs).unwrap_or_default();
    result.filter(|_| report.problems.is_empty()).ok_or_else(failure)
}

/// Writes the logs of a failed start into a new folder, and returns the line that names it. The folder of the drills must stay unchanged.
fn keep_logs(logs: &[(String, String)]) -> Option<String> {
    let folder = logs.first().and_then(|_| tempfile::TempDir::with_prefix("firedrill-logs-").ok())?;
    for (name, log) in logs {
        std::fs::write(folder.path().join(format!("{}.log", name.replace('/', "-"))), log).ok()?;
    }
    Some(Sentence::LogsKept.with(&[&"", &folder.keep().display()]))
}

/// Returns what a start has shown, with its passwords masked.
pub(crate) fn start(
    system: &dyn RealSystem,
    programs: &dyn Fn(&Layout<NoModel>) -> Result<RealPrograms, String>,
) -> Result<(Report, Findings), String> {
    crate::host::check_host()?;
    let _listed =
        activity::begin_run(Activity { name: format!("survey seed {SEED}"), ..Activity::default() });
    let _masking = run::begin(Passwords::default());
    let mut loops = Vec::new();
    let kept = KEPT.with_borrow_mut(|kept| kept.as_mut().map(std::mem::take));
    // The runs of a campaign read the logs.
    let settings = Settings { notes: kept.is_some(), ..Settings::usual(SEED) };
    let mut world = kept.unwrap_or_default();
    loop {
        // The discovery asks its questions from the machine of the first client.
        let layout = system.layout(SIMULATED, &[Client::new("client-1", NodeClass::Client)]);
        let RealPrograms { mut deployment, findings, .. } = programs(&layout).map_err(|why| mask(&why))?;
        findings.borrow().mask_passwords();
        deployment.known_loops.clone_from(&loops);
        let mut report =
            world.survey(layout, &settings, deployment).map_err(|error| mask(&error.to_string()))?;
        activity::leave_if_stopped();
        // As a run does, the discovery begins again for each busy loop that counts its turns.
        if let Some(found) = report.known_loop.take().filter(|found| found.is_new_among(&loops)) {
            loops.push(found);
            continue;
        }
        let mut findings = findings.take();
        findings.mask_passwords();
        let warnings = findings.discovered_project.iter_mut().flat_map(|survey| &mut survey.warnings);
        let of_pods = findings.discovered_pods.iter_mut().flat_map(|survey| &mut survey.warnings);
        let logs = report.start_logs.iter_mut().map(|(_, log)| log);
        warnings.chain(of_pods).chain(&mut report.problems).chain(logs).for_each(|text| *text = mask(text));
        KEPT.with_borrow_mut(|kept| *kept = kept.is_some().then_some(world));
        return Ok((report, findings));
    }
}
