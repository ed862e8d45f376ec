//! Sets up the client program, which either comes with Firedrill or is the user's own.

use super::SetUpError;
use super::description::{ClientProgram, OwnClient, ShippedClient};
use super::mistake::Mistake;
use super::templates::Variables;
use crate::installed::Installed;
use firedrill_binary::{Command, Deployment, Exit, HOME, Program};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The variables of this machine that tell interpreters where libraries are installed.
const LIBRARY_PATHS: [&str; 2] = ["NODE_PATH", "PYTHONPATH"];

/// The shipped clients in Python share their loop over the operations.
const PYTHON_LOOP: (&str, &str) = ("operations.py", include_str!("../../clients/operations.py"));

/// The exit code with which the check of an interpreter says that the library is not installed.
const NO_LIBRARY: u8 = 97;

/// What clients are told.
#[derive(Default)]
pub(crate) struct ClientSetting<'a> {
    pub(crate) variables: Variables,
    pub(crate) installed: &'a [Installed],
    /// Each as `host:port`. Every client gets them in another order.
    pub(crate) servers: Vec<String>,
    /// The arbiters that have a port, in the same form.
    pub(crate) arbiters: Vec<String>,
    pub(crate) more: Vec<(&'static str, String)>,
}

impl ShippedClient {
    /// The name and the text of its file, the library that it imports, and how to get that.
    fn parts(self) -> (&'static str, &'static str, &'static str, &'static str) {
        match self {
            ShippedClient::RedisPy => (
                "redis_py.py",
                include_str!("../../clients/redis_py.py"),
                "redis",
                "`pip install redis`, or the package `python3-redis`",
            ),
            ShippedClient::Ioredis => (
                "ioredis.js",
                include_str!("../../clients/ioredis.js"),
                "ioredis",
                "`npm install ioredis`, with NODE_PATH set to that folder `node_modules`",
            ),
            ShippedClient::Etcd => (
                "etcd_gateway.py",
                include_str!("../../clients/etcd_gateway.py"),
                "http.client",
                "the package `python3`",
            ),
            ShippedClient::Postgresql => (
                "postgresql.py",
                include_str!("../../clients/postgresql.py"),
                "psycopg2",
                "the package `python3-psycopg2`",
            ),
            ShippedClient::Zookeeper => (
                "zookeeper.py",
                include_str!("../../clients/zookeeper.py"),
                "kazoo",
                "the package `python3-kazoo`",
            ),
        }
    }

    /// The program, run by the first interpreter on this machine that has the library.
    fn program(
        self,
        installed: &[Installed],
        environment: &BTreeMap<String, String>,
    ) -> Result<Program, SetUpError> {
        let (file, text, library, remedy) = self.parts();
        let (name, check) = match self {
            ShippedClient::Ioredis => {
                let find =
                    format!("try {{ require.resolve('{library}') }} catch {{ process.exit({NO_LIBRARY}) }}");
                ("node", ["-e".to_owned(), format!("{find} require('{library}')")])
            }
            _ => {
                let find = format!("importlib.util.find_spec('{library}') or sys.exit({NO_LIBRARY})");
                (
                    "python3",
                    ["-c".to_owned(), format!("import importlib.util, sys; {find}; import {library}")],
                )
            }
        };
        let with_libraries = |interpreter: &Installed, arguments: &[String]| {
            let mut program =
                Program::new(Command { environment: environment.clone(), ..interpreter.command(arguments) });
            interpreter.show_to(&mut program);
            show_libraries(&mut program, environment);
            program
        };
        let mut is_installed = false;
        let mut other_failure = None;
        let has_library = |interpreter: &Installed| {
            let Err(failure) = firedrill_binary::output_of(&with_libraries(interpreter, &check)) else {
                return true;
            };
            is_installed = true;
            if failure.exit != Some(Exit::Code(NO_LIBRARY)) {
                let path = interpreter.path();
                other_failure.get_or_insert(SetUpError::BrokenLibrary { library, path, failure });
            }
            false
        };
        let beside = installed.iter().filter_map(|other| Installed::in_folder(other.folder(), name));
        let interpreter = beside.chain(Installed::all(name)).filter(Installed::is_compiled).find(has_library);
        let Some(interpreter) = interpreter else {
            return Err(match other_failure {
                Some(failure) => failure,
                None if is_installed => SetUpError::NoLibrary { name, library, remedy },
                None => SetUpError::NoInterpreter { name, remedy },
            });
        };
        let mut program = with_libraries(&interpreter, &[file.to_owned()]);
        program.files =
            [(file, text), PYTHON_LOOP].map(|(name, text)| (format!("{HOME}/{name}"), text.into())).into();
        Ok(program)
    }
}

fn show_libraries(program: &mut Program, environment: &BTreeMap<String, String>) {
    let folders =
        LIBRARY_PATHS.iter().filter_map(|name| environment.get(*name)).flat_map(std::env::split_paths);
    program
        .mounts
        .extend(folders.filter(|folder| folder.is_absolute()).map(|folder| (folder.clone(), folder)));
}

/// These variables of this machine, with absolute paths.
fn library_paths() -> BTreeMap<String, String> {
    let absolute = |name: &&str| {
        let folders: Vec<PathBuf> =
            std::env::split_paths(&std::env::var_os(name)?).filter_map(|it| it.canonicalize().ok()).collect();
        Some(((*name).to_owned(), std::env::join_paths(folders).ok()?.into_string().ok()?))
    };
    LIBRARY_PATHS.iter().filter_map(absolute).collect()
}

impl ClientProgram {
    /// Runs this client on the `nodes` of a system that has no description. `more` are further variables, and `place` begins an
    /// error in the client's own settings.
    pub fn add_beside_servers(
        &self,
        deployment: &mut Deployment,
        nodes: Vec<usize>,
        servers: Vec<String>,
        more: Vec<(&'static str, String)>,
        place: &str,
    ) -> Result<(), SetUpError> {
        let setting = ClientSetting { servers, more, ..ClientSetting::default() };
        self.check(&setting)
            .map_err(|mistake| SetUpError::ClientSettings { place: place.to_owned(), mistake })?;
        self.add_to(deployment, nodes.into_iter(), &setting)
    }

    fn spelled_out(&self) -> OwnClient {
        match self {
            ClientProgram::Shipped(library) => OwnClient { library: Some(*library), ..OwnClient::default() },
            ClientProgram::Own(own) => own.clone(),
            ClientProgram::BuiltIn(_) => unreachable!("callers treat a built-in client first"),
        }
    }

    /// Finds mistakes without looking at this machine.
    pub(crate) fn check(&self, setting: &ClientSetting<'_>) -> Result<(), Mistake> {
        if let ClientProgram::BuiltIn(client) = self {
            return client.settings_in_turn(setting, 0).map(drop);
        }
        let own = self.spelled_out();
        let variables = &setting.variables;
        variables.files(&own.files)?;
        let command = variables.command(&own.command, &variables.environment(&own.environment)?);
        match command.map_err(|it| it.below(&["command"]))?.words.is_empty() == own.library.is_some() {
            true => Ok(()),
            false => {
                Err(Mistake::new("a client needs either a `command` or a `library`, or else a `protocol`"))
            }
        }
    }

    /// Lets this program run on these nodes.
    pub(crate) fn add_to(
        &self,
        deployment: &mut Deployment,
        nodes: impl Iterator<Item = usize>,
        setting: &ClientSetting<'_>,
    ) -> Result<(), SetUpError> {
        if let ClientProgram::BuiltIn(client) = self {
            for (turn, node) in nodes.enumerate() {
                let settings = client.settings_in_turn(setting, turn)?;
                if turn == 0 {
                    super::endpoints::add_check(deployment, node, &settings);
                }
                deployment.additions.entry(node).or_default().built_in = Some(settings);
                deployment
                    .programs
                    .insert(node, Program { is_client: true, ..Program::new(Command::default()) });
            }
            return Ok(());
        }
        let own = self.spelled_out();
        for (turn, node) in nodes.enumerate() {
            let mut servers = setting.servers.clone();
            servers.rotate_left(turn % setting.servers.len().max(1));
            let mut environment = Installed::search_path(setting.installed);
            environment.extend(library_paths());
            let given = [("SERVERS", servers.join(","))].into_iter().chain(setting.more.clone());
            environment.extend(given.map(|(name, value)| (name.to_owned(), value)));
            environment.extend(setting.variables.environment(&own.environment)?);
            let mut program = match own.library {
                Some(shipped) => shipped.program(setting.installed, &environment)?,
                None => {
                    let command = setting.variables.command(&own.command, &BTreeMap::new())?;
                    let mut program = Program::new(Command { environment: environment.clone(), ..command });
                    setting.installed.iter().for_each(|needed| needed.show_to(&mut program));
                    show_libraries(&mut program, &environment);
                    program
                }
            };
            program.files.extend(setting.variables.files(&own.files)?);
            program.is_client = true;
            deployment.programs.insert(node, program);
        }
        Ok(())
    }
}
