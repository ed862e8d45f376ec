//! Determines what a container runs. The readers of Compose files and Kubernetes manifests share this module.
//!
//! [`Container::start`] evaluates the image's entry point and the container's command on a virtual file system, and finds the servers
//! that they start. [`group`] joins the servers of all containers into one deployment. No program is ever executed.

mod bitnami;
pub(crate) mod calls;
pub(crate) mod dockerfile;
pub(crate) mod files;
pub(crate) mod group;
pub(crate) mod image;
mod script;
pub(crate) mod site;

use crate::Error;
use crate::translation::formats::dotenv::Variables;
use crate::translation::input::rules::is_listed;
use crate::translation::input::secrets::is_secret_name;
use crate::translation::input::{Ledger, Place, unknown};
use crate::translation::redis::conf::{self, TextLine};
use crate::translation::redis::line::{Line, Origin};
use crate::translation::redis::pika;
use calls::Call;
use files::{Chunk, Mount, Text, Volumes};
use image::{Family, Image};
use script::{Answers, Shell, Status};
use std::collections::BTreeSet;

/// The variables that change nothing about a failover, whoever reads them.
const HARMLESS_VARIABLES: &str = "TZ LANG LANGUAGE LC_* PATH HOME TERM PUID PGID DEBIAN_FRONTEND BITNAMI_DEBUG REDISCLI_AUTH VALKEYCLI_AUTH \
    POD_NAME POD_IP POD_NAMESPACE NODE_NAME ALLOW_EMPTY_PASSWORD OPENSSL_FIPS SKIP_FIX_PERMS SKIP_DROP_PRIVS MGCONSOLE_* *_LOG_LEVEL";

/// Parts of the names of servers, and of the proxies and managers that people put in front of them.
const SERVER_WORDS: [&str; 11] = [
    "redis",
    "valkey",
    "sentinel",
    "pika",
    "memgraph",
    "haproxy",
    "twemproxy",
    "nutcracker",
    "predixy",
    "envoy",
    "keepalived",
];

/// A container as Compose or Kubernetes describes it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Container {
    pub place: Place,
    pub image: Image,
    /// `None` leaves the image's entry point.
    pub entrypoint: Option<Vec<Chunk>>,
    /// `None` leaves the image's command, unless the entry point is replaced.
    pub command: Option<Vec<Chunk>>,
    /// The `RUN` commands of its Dockerfile.
    pub build: Vec<Vec<Chunk>>,
    pub variables: Variables,
    pub hostname: String,
    pub working_dir: Option<String>,
    pub mounts: Vec<Mount>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Program {
    Redis,
    Sentinel,
    Pika,
    Memgraph,
    HaProxy,
}

impl Program {
    /// Whether it is a server of Redis, Valkey or Pika.
    pub fn is_data_node(self) -> bool {
        matches!(self, Program::Redis | Program::Pika)
    }

    /// Whether it is a server of Redis, Valkey or Pika, or a sentinel.
    pub fn is_redis(self) -> bool {
        matches!(self, Program::Redis | Program::Sentinel | Program::Pika)
    }
}

/// A server that a container starts.
#[derive(Clone, Debug)]
pub(crate) struct Launch {
    pub program: Program,
    pub is_valkey: bool,
    pub place: Place,
    /// The configuration file as it is at that moment.
    pub config: Text,
    /// The arguments without the program and the configuration file.
    pub arguments: Vec<Chunk>,
    pub working_dir: String,
    /// Whether a command that cannot be followed ran before it.
    pub is_doubtful: bool,
}

/// What the commands of a container do.
#[derive(Clone, Debug, Default)]
pub(crate) struct Started {
    pub launches: Vec<Launch>,
    /// What they send to servers.
    pub calls: Vec<Call>,
    /// The commands that cannot be followed, each with its name and the reason.
    pub unfollowed: Vec<(Place, String, String)>,
    /// Where they end with an error before they start a server.
    aborted_at: Option<Place>,
    /// Whether `sh -c` got arguments that its script never reads.
    has_lost_arguments: bool,
    /// The first script file that runs.
    pub script: Option<String>,
    /// The variables that something reads.
    read: BTreeSet<String>,
    /// Whether Bitnami's scripts turn variables into options.
    has_bitnami_setup: bool,
}

impl Container {
    /// Evaluates the first start, at which no other server answers yet. If the commands then give up, servers are taken to answer.
    pub fn start(&self, ledger: &Ledger, volumes: &mut Volumes) -> Result<Started, Error> {
        let mut arguments = self.entrypoint.clone().unwrap_or_else(|| self.image.entrypoint(&self.place));
        let default = || if self.entrypoint.is_some() { Vec::new() } else { self.image.command(&self.place) };
        arguments.extend(self.command.clone().unwrap_or_else(default));
        let mut first_volumes = volumes.clone();
        let (mut started, gave_up) = self.run(ledger, &mut first_volumes, &arguments, Answers::None)?;
        if gave_up {
            let first =
                std::mem::replace(&mut started, self.run(ledger, volumes, &arguments, Answers::Unknown)?.0);
            started.calls.extend(first.calls);
        } else {
            *volumes = first_volumes;
        }
        if let Some(place) = started.aborted_at.take() {
            let why =
                "as far as we can tell, it fails here at the first start, so its other commands do not run";
            started.unfollowed.push((place, "a script".to_owned(), why.to_owned()));
        }
        Ok(started)
    }

    /// Evaluates a hook, which runs while all servers are up.
    pub fn run_hook(
        &self,
        ledger: &Ledger,
        volumes: &Volumes,
        arguments: &[Chunk],
    ) -> Result<Started, Error> {
        self.run(ledger, &mut volumes.clone(), arguments, Answers::Unknown).map(|(started, _)| started)
    }

    /// Returns what the arguments do, and whether they fail or write an incomplete line for lack of an answer.
    fn run(
        &self,
        ledger: &Ledger,
        volumes: &mut Volumes,
        arguments: &[Chunk],
        answers: Answers,
    ) -> Result<(Started, bool), Error> {
        let mut shell = Shell::new(ledger, self, volumes, answers);
        for step in &self.build {
            shell.run_alone(step)?;
        }
        let status = shell.run_alone(arguments)?;
        let (is_incomplete, has_failed) = (shell.wrote_incomplete_line, matches!(status, Status::Code(1..)));
        let aborted_at = shell.aborted_at.take();
        let mut started = shell.finish();
        let starts_nothing = has_failed && started.launches.is_empty();
        started.aborted_at = aborted_at.filter(|_| starts_nothing);
        let gave_up = !started.calls.is_empty() && (is_incomplete || starts_nothing);
        Ok((started, gave_up))
    }

    /// Returns the options with which a server of this container starts.
    pub fn options(&self, ledger: &Ledger, volumes: &Volumes, launch: &Launch) -> Result<Vec<Line>, Error> {
        let mut text = launch.config.lines();
        let mut lines = Vec::new();
        script::report_unknown_lines(ledger, &mut text)?;
        if let Some((place, why)) = &launch.config.missing {
            ledger.add(place.clone(), "the configuration file")?.reject(why);
            // Like any other `include` that is left over, this says that the options are incomplete.
            lines.push(Line::of("include missing"));
            text.retain(|line| !unknown::is_whole(&line.text));
        }
        if launch.program == Program::Pika {
            lines.push(Line::of("instance-mode classic"));
            lines.extend(pika::parse(ledger, text.iter().map(|line| (&*line.text, line.place.clone())))?);
            return Ok(lines);
        }
        let arguments: Vec<TextLine> = launch.arguments.iter().map(Chunk::as_line).collect();
        let mut arguments = conf::from_arguments(&arguments);
        script::report_unknown_lines(ledger, &mut arguments)?;
        text.extend(arguments);
        for line in text.iter_mut().filter(|line| launch.is_doubtful && line.origin == Origin::Written) {
            line.origin = Origin::Doubtful;
        }
        let includes = |pattern: &str, _: &Place| {
            let found =
                volumes.read_all(ledger, &self.mounts, &files::absolute(&launch.working_dir, pattern))?;
            let mut found = found.filter(|text| text.missing.is_none()).map(|text| text.lines());
            found.iter_mut().try_for_each(|lines| script::report_unknown_lines(ledger, lines))?;
            Ok(found)
        };
        lines.extend(conf::parse(ledger, &text, &includes)?);
        lines.iter().for_each(script::reject_unknown_results);
        let users = crate::translation::redis::line::last(&lines, &["aclfile"])
            .map(|line| includes(line.word(1), &launch.place));
        if let Some(users) = users.transpose()?.flatten() {
            lines.extract_if(.., |line| line[0] == "aclfile").for_each(|line| line.mark_used());
            lines.extend(conf::parse(ledger, &users, &includes)?);
        }
        Ok(lines)
    }

    /// Whether it runs the default command of an image that we do not know.
    pub fn is_opaque(&self) -> bool {
        self.image.family == Family::Unknown && self.entrypoint.is_none() && self.command.is_none()
    }

    /// Whether its name or its image suggests that it takes part in the deployment.
    pub fn may_be_server(&self, name: &str) -> bool {
        let names = format!("{name} {}", self.image.name).to_lowercase();
        let mounts_config = self
            .mounts
            .iter()
            .any(|mount| is_listed("*redis.conf *sentinel.conf *valkey.conf *haproxy.cfg", &mount.path));
        self.image.family != Family::Observer
            && (mounts_config || SERVER_WORDS.iter().any(|word| names.contains(word)))
    }

    /// Returns a line of an error that says why it gave no data node, if it looks as if it should.
    pub fn why_no_server(
        &self,
        name: &str,
        started: &Started,
        problems: &[(Place, String, String)],
    ) -> Option<String> {
        let why = match problems.iter().chain(&started.unfollowed).next() {
            _ if !self.may_be_server(name) => return None,
            _ if !started.launches.is_empty() => "it runs only a sentinel or a proxy".to_owned(),
            Some((place, name, why)) => format!("{place}: {name}: {why}"),
            None => format!("the image `{}` is not known, or its command starts no server", self.image.name),
        };
        Some(format!("\n  `{name}`: {why}"))
    }

    /// Accounts for the commands and variables of a container that belongs to the deployment. Returns warnings. A helper starts no server.
    pub fn account(
        &self,
        ledger: &Ledger,
        name: &str,
        started: &Started,
        is_helper: bool,
    ) -> Result<Vec<String>, Error> {
        for (place, command, why) in &started.unfollowed {
            ledger.add(place.clone(), command)?.reject(why);
        }
        if self.image.is_guessed {
            let why = format!(
                "`{}` is not known, and is read as Bitnami's image because of its variables",
                self.image.reference
            );
            ledger.add(self.place.clone(), &format!("the image of {name}"))?.reject(&why);
        }
        let mut mistaken = Vec::new();
        for (variable, entry) in
            self.variables.iter().filter_map(|(name, variable)| Some((name, variable.entry.as_ref()?)))
        {
            let is_of_server =
                ["REDIS_", "VALKEY_", "MEMGRAPH_"].iter().any(|prefix| variable.starts_with(prefix));
            if started.read.contains(variable) || entry.is_marked() {
                entry.mark_used();
            } else if is_listed(HARMLESS_VARIABLES, variable) || bitnami::is_harmless(variable) {
                entry.ignore("the variable concerns logs, paths, certificates or the command-line client");
            } else if is_secret_name(variable) && started.is_given(&self.variables[variable].value) {
                entry.ignore("the server gets the same password in its options");
            } else if is_helper || is_of_server && started.script.is_some() && !started.has_bitnami_setup {
                entry.ignore("the container's scripts do not read it at the start");
            } else if bitnami::changes_failovers(variable) && !started.has_bitnami_setup {
                entry.mark_used();
                mistaken.push(variable.as_str());
            } else if is_of_server && (started.has_bitnami_setup || self.image.family == Family::Memgraph) {
                entry.reject("the image's scripts that we know do not read it");
            } else if !self.is_opaque() {
                entry.note("neither the image nor the command reads it");
            }
        }
        let why = "only the start script of Bitnami's images reads such variables, and this container does not run it";
        let warning = (!mistaken.is_empty())
            .then(|| format!("{} of `{name}` without effect: {why}", mistaken.join(", ")));
        let lost = started.has_lost_arguments.then(|| {
            format!("`{name}` has arguments behind the script of `sh -c`, which never reads them: they are without effect")
        });
        Ok(warning.into_iter().chain(lost).collect())
    }
}

impl Started {
    /// Adds the variables and unfollowed commands of a hook, or of the same container in another pod.
    pub fn absorb(&mut self, other: &Started) {
        self.read.extend(other.read.iter().cloned());
        self.unfollowed.extend(other.unfollowed.iter().cloned());
    }

    /// Whether a value is among the arguments of a server, or in its configuration file.
    fn is_given(&self, value: &str) -> bool {
        let has = |launch: &Launch| {
            launch.arguments.iter().chain(&launch.config.chunks).any(|chunk| chunk.text.contains(value))
        };
        !value.is_empty() && self.launches.iter().any(has)
    }

    /// Whether it starts a server of Redis, Valkey or Pika, or a sentinel.
    pub fn runs_redis(&self) -> bool {
        self.launches.iter().any(|launch| launch.program.is_redis())
    }

    pub fn launch_of(&self, program: Program) -> Option<&Launch> {
        self.launches.iter().find(|launch| launch.program == program)
    }
}
