//! Handles `--real`, `--run PROGRAM` and `--backend`, which choose where scenarios run. A real program starts only if
//! these flags ask for it.

use crate::exit::Failure;
use crate::inputs::changes;
use crate::inputs::images::ImageArgs;
use clap::ValueEnum;
use firedrill_checkers::record::programs::Programs;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Capsule, backend_flags};
use firedrill_engine::scenario::{Loaded, Scenario};
use firedrill_reports::text::printable;
use firedrill_systems::SystemConfig;
use firedrill_systems::backends::installation;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

#[derive(Clone, Debug, Default, clap::Args)]
pub struct BackendArgs {
    /// Run real programs in virtual time: the installed servers instead of a model, or the containers of stored drills.
    #[arg(long, conflicts_with = "backend")]
    real: bool,
    /// Where to run. Default: `binary` for containers and with --real or --run, and otherwise `kernel`, which runs the model.
    #[arg(long, value_enum)]
    backend: Option<Backend>,
    /// As --real, with this installation of the server, such as /opt/redis/bin/redis-server.
    #[arg(long, value_name = "PROGRAM")]
    run: Option<String>,
    /// With --real: also run redis-py or ioredis instead of the modelled clients, or haproxy instead of its model.
    #[arg(long, value_name = "NAME")]
    with: Vec<String>,
    #[command(flatten)]
    pub images: ImageArgs,
}

impl BackendArgs {
    pub fn new(backend: Option<Backend>, run: Option<String>) -> BackendArgs {
        BackendArgs { backend, run, ..BackendArgs::default() }
    }

    /// Adds `--real`, unless the command line has chosen a backend.
    pub fn imply_real(&mut self) {
        self.real |= self.chosen().is_none();
    }

    pub fn backend(&self) -> Backend {
        self.chosen().unwrap_or_default()
    }

    pub fn names_program(&self) -> bool {
        self.run.is_some()
    }

    /// The backend, if the command line says anything about it.
    pub fn chosen(&self) -> Option<Backend> {
        self.backend.or((self.real || self.run.is_some()).then_some(Backend::Binary))
    }

    /// Where one side of a comparison runs, which its values `backend=` and `run=` may say, and its other values.
    pub fn of_side(&self, values: &[String]) -> Result<(BackendArgs, Vec<String>), Failure> {
        let mut own = BackendArgs::default();
        let mut others = Vec::new();
        own.images = self.images.clone();
        for value in values.iter().flat_map(|text| text.split_whitespace()) {
            match value.split_once('=') {
                Some(("run", program)) => own.run = Some(program.to_owned()),
                Some(("with", name)) => own.with.push(name.to_owned()),
                Some(("backend", name)) => {
                    let unknown = |_| {
                        Failure::Usage(format!(
                            "`{name}` is not a backend: write kernel, binary, docker, turmoil or tcp"
                        ))
                    };
                    own.backend = Some(Backend::from_str(name, true).map_err(unknown)?);
                }
                _ => others.push(value.to_owned()),
            }
        }
        let with = [&self.with[..], &own.with].concat();
        Ok((if own.chosen().is_some() { own } else { BackendArgs { with, ..self.clone() } }, others))
    }

    /// The same flags for another build, which may be older than `--real`.
    pub fn arguments_for_any_build(&self) -> Vec<String> {
        BackendArgs {
            real: false,
            backend: self.backend.or(self.real.then_some(Backend::Binary)),
            ..self.clone()
        }
        .arguments()
    }

    /// The same flags for another invocation of this program.
    pub fn arguments(&self) -> Vec<String> {
        let backend = self.backend.map(|backend| format!("--backend={}", backend.name()));
        let backend = backend.or(self.real.then(|| "--real".to_owned()));
        let with = self.with.iter().map(|name| format!("--with={name}"));
        let images = if self.images.has_paths_from_command_line() { &self.images.images[..] } else { &[] };
        backend
            .into_iter()
            .chain(self.run.as_ref().map(|program| format!("--run={program}")))
            .chain(with)
            .chain(images.iter().map(|path| format!("--images={}", path.display())))
            .chain(self.images.pull.then(|| "--pull".to_owned()))
            .collect()
    }

    /// Adapts a scenario to these flags: it sets the programs, shortens a drill that was written for a model, and
    /// renews the digests of its files. The scenario's text changes too, so that results and capsules name the
    /// programs. It fails if this host cannot run real programs, or the flags do not fit the scenario.
    pub fn apply_to(&self, loaded: &mut Loaded) -> Result<(), Failure> {
        if self.backend().has_programs() {
            check_host()?;
        } else if !self.with.is_empty() && self.chosen().is_none() {
            return Err(Failure::Usage("--with needs real programs: add --real".to_owned()));
        }
        let original_system = loaded.scenario.system.clone();
        if let Some(program) = &self.run {
            self.set_program(&mut loaded.scenario, program)?;
        } else if self.backend() == Backend::Binary {
            SystemConfig::edit(&mut loaded.scenario, |system| *system = system.with_usual_program());
        }
        self.add_companions(loaded)?;
        if self.backend() == Backend::Binary {
            self.adapt_model_drill_to_programs(loaded);
        }
        self.renew_digests(loaded, "the drills were written")?;
        if loaded.scenario.system != original_system {
            loaded.renew_text();
        }
        if let Some(warning) = self.other_release(&loaded.scenario) {
            warn_once(warning);
        }
        Ok(())
    }

    /// Implements `--run PROGRAM`.
    fn set_program(&self, scenario: &mut Scenario, program: &str) -> Result<(), Failure> {
        match self.backend() {
            Backend::Binary | Backend::Tcp => {}
            Backend::Docker => {
                return Err(Failure::Usage(
                    "Docker runs the programs of its images: leave out --run".to_owned(),
                ));
            }
            other => {
                let what = format!(
                    "the backend {} runs no real programs: leave out --backend or --run",
                    other.name()
                );
                return Err(Failure::Usage(what));
            }
        }
        let was_usual = installation::is_usual(SystemConfig::of(scenario));
        let takes_program = SystemConfig::edit(scenario, |system| system.set_program(program));
        if !takes_program {
            let name = &scenario.name;
            let system = scenario.system.name();
            let what =
                format!("{name}: --run cannot start servers of the system `{system}`: leave it out here");
            return Err(Failure::Usage(what));
        }
        // Hints would say `--real` for the usual name, and that runs the program which the file names. A path avoids that.
        if !was_usual
            && installation::is_usual(SystemConfig::of(scenario))
            && let Some(path) = installation::path_of(program)
        {
            SystemConfig::edit(scenario, |system| system.set_program(&path));
        }
        Ok(())
    }

    fn adapt_model_drill_to_programs(&self, loaded: &mut Loaded) {
        // The long absence of a machine shows for how long a client library hangs, so it stays for a real library.
        if self.with.is_empty() {
            crate::inputs::fit_to_programs::shorten(loaded);
        }
        let had_quirks = SystemConfig::edit(&mut loaded.scenario, SystemConfig::remove_quirks);
        if had_quirks {
            let name = printable(&loaded.scenario.name);
            eprintln!(
                "{name}: `quirks` and `rules` are left out, because the real program has the bugs of its own release"
            );
        }
    }

    fn add_companions(&self, loaded: &mut Loaded) -> Result<(), Failure> {
        for name in &self.with {
            let is_known = ["redis-py", "ioredis"].contains(&name.as_str()) || name.ends_with("haproxy");
            if self.backend() != Backend::Binary
                || !is_known
                || !SystemConfig::edit(&mut loaded.scenario, |system| system.add_companion(name))
            {
                let rule = "in virtual time, Sentinel systems run with redis-py, ioredis and haproxy, and clusters with the first two";
                return Err(Failure::Usage(format!(
                    "{} cannot run with `{name}`: {rule}",
                    loaded.scenario.name
                )));
            }
        }
        Ok(())
    }

    fn renew_digests(&self, loaded: &mut Loaded, since: &str) -> Result<(), Failure> {
        if self.backend().has_programs() {
            self.images.apply();
            changes::render_withheld(SystemConfig::of(&loaded.scenario))?;
            changes::renew_digests(loaded, since);
        }
        Ok(())
    }

    /// Refuses to repeat the stored runs of containers if their files or images have changed.
    pub fn must_be_unchanged(&self, scenario: &Scenario) -> Result<(), Failure> {
        self.images.apply();
        changes::render_withheld(SystemConfig::of(scenario))?;
        match changes::changes(SystemConfig::of(scenario)).and_then(|(_, changed)| changed.into_iter().next())
        {
            Some(change) => Err(Failure::BadInput(format!(
                "since these runs were made, {}\n  help: restore it, because the report repeats some of them",
                printable(&change.to_string())
            ))),
            None => Ok(()),
        }
    }

    /// Says so if the server that was found for a scenario is another release than the one that it describes.
    pub fn other_release(&self, scenario: &Scenario) -> Option<String> {
        let is_found = self.backend() == Backend::Binary && self.run.is_none();
        is_found.then(|| installation::other_release(scenario)).flatten()
    }

    /// Refuses to repeat stored runs of real programs unless the command line asks for real programs too.
    pub fn must_allow(&self, stored: Backend, scenario: &Scenario, what: &str) -> Result<(), Failure> {
        let starts_programs =
            stored.has_programs() || stored == Backend::Tcp && SystemConfig::of(scenario).program().is_some();
        if self.chosen() == Some(stored) || !starts_programs {
            return Ok(());
        }
        let flags = printable(&backend_flags(stored, scenario));
        Err(Failure::Usage(format!(
            "{what} was made with real programs, which start only if the command line asks for them\n  help: if you trust it, add{flags}"
        )))
    }

    /// The scenario of a capsule, and where it runs: on its own backend unless the command line names one.
    pub fn open(&self, capsule: &Capsule, path: &Path) -> Result<(Loaded, Backend), Failure> {
        let mut loaded = capsule.loaded(path)?;
        let unknown = |_| Failure::BadInput(format!("unknown backend `{}`", printable(&capsule.backend)));
        let stored = Backend::from_str(&capsule.backend, true).map_err(unknown)?;
        if self.chosen().is_none() {
            self.must_allow(stored, &loaded.scenario, &path.display().to_string())?;
        }
        let place = BackendArgs { backend: self.chosen().or(Some(stored)), ..self.clone() };
        changes::find_moved_files(&mut loaded)?;
        place.renew_digests(&mut loaded, "the reproducer was made")?;
        place.prepare(&mut loaded)?;
        Ok((loaded, place.backend()))
    }

    /// The backend of a search, which repeats runs.
    pub fn for_search(&self) -> Result<Backend, Failure> {
        match self.backend() {
            backend @ (Backend::Kernel | Backend::Binary) => Ok(backend),
            other => Err(Failure::Usage(format!(
                "searches run on the backends kernel and binary, not on {}",
                other.name()
            ))),
        }
    }

    /// Works as [`Self::apply_to`], and fails if the backend cannot run the scenario.
    pub fn prepare(&self, loaded: &mut Loaded) -> Result<(), Failure> {
        self.apply_to(loaded)?;
        self.backend().check_support(&loaded.scenario).map_err(Failure::from)
    }
}

/// Fails if this machine cannot run real programs.
pub fn check_host() -> Result<(), Failure> {
    firedrill_deployments::host::check_host().map_err(|why| Failure::Node(std::io::Error::other(why)))
}

/// Many scenarios of a campaign have the same warning.
pub fn warn_once(warning: String) {
    static GIVEN: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut given = GIVEN.lock().unwrap_or_else(PoisonError::into_inner);
    if !given.contains(&warning) {
        eprintln!("warning: {}", printable(&warning));
        given.push(warning);
    }
}

/// Lists how the files that real servers got differ from the user's.
pub fn tell_changes<'a>(programs: impl Iterator<Item = &'a Programs>) {
    let changes: BTreeSet<&String> = programs.flat_map(|programs| &programs.changes).collect();
    if !changes.is_empty() {
        eprintln!("The servers got your configuration files with these changes:");
        changes.into_iter().for_each(|change| eprintln!("  {}", printable(change)));
    }
}

/// Fails if the processes of a run in real time could not be started, for example because a server rejected its
/// configuration. Further seeds would only wait for the same error.
pub fn must_have_started_if_real_time(line: &firedrill_reports::result::RunLine) -> Result<(), Failure> {
    let has_no_containers = line.backend == Backend::Docker.name() && line.sim_seconds == 0.0;
    if (has_no_containers || line.backend == Backend::Tcp.name())
        && let Some(problem) = line.measurement.problems().first()
    {
        return Err(Failure::Node(std::io::Error::other(format!("real processes cannot run: {problem}"))));
    }
    Ok(())
}
