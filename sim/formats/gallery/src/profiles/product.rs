//! Defines the content of a `product.yaml`. `firedrill manual profile` explains each field.
//!
//! In the advice of a built-in profile, `models`, `set` and `when` let a model measure the change. The profiles `compose`,
//! `kubernetes` and `machines` have the advice that concerns no single server. The script `rates.sh` measures the default rates
//! of `size`.
//!
//! The field `files` of a `product.yaml` has the `words`, file `names` and `keys` by which `new` recognises files that it cannot
//! import, and the `help` that it then gives. `of` is the software's name in that error. Set `imported` if `new` can import the
//! server's own configuration.

use crate::profiles::edit::Edit;
use crate::profiles::formula::Formula;
use crate::profiles::situation::Derived;
use crate::profiles::{Access, Dialect, Syntax};
use serde_json::{Map, Value};
use std::path::PathBuf;

/// The protocol in which a built-in client uses a database and asks for its role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protocol {
    Redis,
    Postgresql,
    Mysql,
    Etcd,
    /// The folder's `client` and `status` take the place of a built-in protocol.
    Own,
    Mongodb,
    Nats,
    Amqp,
    Zookeeper,
    Consul,
    Bolt,
    Elasticsearch,
    S3,
}

impl Protocol {
    /// Whether a built-in client can ask a server whether it is the primary.
    pub fn tells_role(self) -> bool {
        !matches!(self, Protocol::Own | Protocol::Amqp | Protocol::S3)
    }
}

/// The part that a server has in a deployment of containers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Purpose {
    /// The server holds data.
    Store(Protocol),
    /// The server speaks the protocol of Redis Sentinel.
    Sentinel,
    /// The folder describes stores that speak the protocol of Redis Cluster.
    Cluster,
    /// The folder describes stores that listen at one of its `group_ports`.
    Group,
    /// The program runs beside a database, and fails it over.
    Manager,
    /// A manager can keep its state in this server.
    Coordinator,
    /// Clients use the server unless a hint says otherwise.
    Proxy,
    /// The server may stand in front of the database, but more often in front of something else.
    WebProxy,
    /// The program moves an address between machines, and listens on no port.
    FloatingAddress,
    /// Only hints can describe the server.
    #[default]
    Unknown,
    /// The program makes the database's pods from a custom resource of Kubernetes.
    Operator,
}

/// The facts about a server that hold in every deployment. The default is a server of which nothing is known.
#[derive(Clone, Debug, Default)]
pub struct Product {
    pub folder: PathBuf,
    /// Whether the folder is the user's.
    pub is_own: bool,
    pub name: String,
    pub(crate) rank: u16,
    pub purpose: Purpose,
    /// The names of its programs, with the usual one first.
    pub programs: Vec<String>,
    /// The argument that turns another known program into this server. A path that ends with it counts too.
    pub argument: Option<String>,
    /// The programs of other servers under whose names it is also installed.
    pub poses_as: Vec<String>,
    /// The kinds of an operator's custom resources, each with its group, as in `Cluster.postgresql.cnpg.io`.
    pub resources: Vec<String>,
    /// Its usual port for clients, or 0.
    pub port: u16,
    pub(crate) is_typical: bool,
    /// The ports at which the members speak with each other, and the one that is open while a member gets its first copy.
    pub group_ports: Vec<u16>,
    pub transfer_port: Option<u16>,
    /// Whether a store can also keep the state of a manager.
    pub can_coordinate: bool,
    /// Whether a manager keeps its state in another server, and whether it starts the database itself.
    pub needs_coordinator: bool,
    pub starts_database: bool,
    /// Whether its data nodes take writes only while most of them are connected.
    pub needs_majority: bool,
    /// Of several proxies in a row, clients use the one with the lowest number.
    pub proxy_rank: u16,
    pub release: Release,
    pub logins: Logins,
    pub client: Option<Part>,
    pub status: Option<Part>,
    /// The questions that show whether a member is a part of its cluster.
    pub whole: Option<Part>,
    /// The rules for the settings of its data nodes.
    pub audit: Option<Part>,
    /// The ways in which its times and limits depend on the size of its data.
    pub size: Option<Part>,
    /// For each step of a failover, the pattern of the log line that shows it.
    pub log: Option<Part>,
    /// The defaults of the settings that its formulas name, and the HTTP path at which the server tells its own.
    pub settings: Map<String, Value>,
    pub settings_at: Option<String>,
    /// The setting from which its times mainly follow.
    pub timeout: Option<String>,
    /// The times and conditions of the drills, each with its name and place.
    pub(crate) formulas: Vec<(&'static str, Formula, String)>,
    /// Its other fields of the drills.
    pub drills: Vec<(&'static str, Part)>,
    /// The states from which it recovers only with an operator, as in a `search.yaml`.
    pub needs_operator: Vec<Value>,
    pub signs: Vec<Sign>,
    pub advice: Vec<KnownFix>,
    pub(crate) advice_from: Option<Part>,
    pub(crate) syntax: Option<Syntax>,
    pub files: Option<Files>,
    pub standby: Option<Standby>,
    pub library: Library,
    pub witness: Option<Witness>,
    pub(crate) access: Access,
    pub(crate) dialect: Option<Dialect>,
    pub jobs: Vec<Job>,
    pub known_bugs: Vec<KnownBug>,
}

/// A bug of some releases, which shows in a clue of this kind.
#[derive(Clone, Debug)]
pub struct KnownBug {
    pub name: String,
    pub clue: String,
    pub releases: Vec<String>,
}

/// A process whose unfinished work only an operator can repair.
#[derive(Clone, Debug)]
pub struct Job {
    pub node: String,
    /// The beginning of the line that it logs when it has finished.
    pub done: String,
    pub reason: String,
}

/// The way to give a single database a standby, so that it stands for a managed one. The commands are for `/bin/sh`.
#[derive(Clone, Debug, Default)]
pub struct Standby {
    /// The options that the primary gets in addition to its own.
    pub arguments: Vec<String>,
    /// The beginning of each command.
    pub shell: String,
    /// The command that lets the primary admit the standby.
    pub prepare: String,
    /// The command that the standby's container runs before its entry point, and the one that it runs when its server is up.
    pub before_start: String,
    pub follow: String,
    pub promote: String,
    pub demote: String,
    /// For a variable that would prevent a standby, the variables that both servers get if it is set.
    pub variables: std::collections::BTreeMap<String, std::collections::BTreeMap<String, String>>,
}

impl Standby {
    /// Returns the words with which the primary starts.
    pub fn words_of_primary(&self, original: &[String]) -> Vec<String> {
        // A script in the place of the server would not pass the options on.
        let is_script = original.iter().any(|word| ["-c", "-ec", "-ce"].contains(&word.as_str()));
        [original, if is_script { &[] } else { &self.arguments }].concat()
    }

    /// Returns the words that come before the standby's entry point.
    pub fn wrapper(&self, primary: &str, port: u16) -> Vec<String> {
        let Standby { shell, before_start, .. } = self;
        let script = format!(
            "(set -e; FIREDRILL_PRIMARY={primary} FIREDRILL_PORT={port}\n{shell}\n{before_start}\n) && exec \"$@\""
        );
        if before_start.is_empty() {
            Vec::new()
        } else {
            ["/bin/sh", "-c", &script, "sh"].map(str::to_owned).into()
        }
    }

    pub fn changed_variables(&self, is_set: &dyn Fn(&str) -> bool) -> Vec<(&String, &String)> {
        self.variables.iter().filter(|(name, _)| is_set(name)).flat_map(|(_, changes)| changes).collect()
    }
}

/// The signs that an application uses a client library. A server has none.
#[derive(Clone, Debug, Default)]
pub struct Library {
    /// Parts of the paths of its files.
    pub files: Vec<String>,
    /// Texts in a compiled program or a Java archive that contains it.
    pub texts: Vec<String>,
    /// The protocols of the databases to which its advice applies. Without any, it applies to all.
    pub protocols: Vec<Protocol>,
    /// The names of the libraries that it uses in a way of its own, so that their advice does not apply beside it.
    pub wraps: Vec<String>,
}

/// The ways to tell a manager's witness from a primary.
#[derive(Clone, Debug)]
pub struct Witness {
    /// A text that only a witness logs.
    pub log: String,
    /// The query for the databases, and the query that returns a row in one of them only on a witness.
    pub databases: String,
    pub ask: String,
}

/// A field whose format belongs to another crate, which also checks it.
#[derive(Clone, Debug)]
pub struct Part {
    pub value: Value,
    /// Its file and line.
    pub place: String,
}

/// The ways to ask a server for its release.
#[derive(Clone, Debug, Default)]
pub struct Release {
    pub flag: Option<String>,
    /// An HTTP path, and a JSON pointer into its reply.
    pub http: Option<(String, String)>,
}

/// The places of a server's logins, beyond those that all servers share.
#[derive(Clone, Debug, Default)]
pub struct Logins {
    /// Empty texts select the protocol's administrator and its default database.
    pub user: String,
    pub database: String,
    /// The variables that name a user who may have no password.
    pub user_variables: Vec<String>,
    /// A variable such as `POSTGRES_USER`, which names both a user and the default database.
    pub database_variable: Option<String>,
    pub password_variables: Vec<String>,
    /// The options of its command line and configuration files whose values are passwords.
    pub password_options: Vec<String>,
    /// The configuration files that it reads although its command line does not name them.
    pub files: Vec<String>,
    /// The beginnings of the schemes in an application's URLs for it.
    pub schemes: Vec<String>,
}

/// Begins the name of an unknown server that is treated as a known one.
pub(crate) const IMITATION: &str = "a server like ";

/// A change that an operator can make to the server.
#[derive(Clone, Debug, Default)]
pub struct KnownFix {
    pub change: String,
    /// The drawback of the change, which the drills do not show.
    pub cost: String,
    /// The systems on whose models it can be measured.
    pub models: Vec<String>,
    /// Names as `sweep --vary` takes them, with their new values.
    pub set: Vec<(String, String)>,
    /// The condition on the model's settings and on `release`.
    pub when: Option<Formula>,
    /// The kinds of the clues that it helps with, or words in those clues. Without these and `bears_on`, it may help with every failure.
    pub helps: Vec<String>,
    /// The symptoms that the change can lessen whatever their cause, such as `loss`. It is then measured, but never just proposed.
    pub bears_on: Vec<String>,
    /// The symptoms that the change can worsen. It is not offered for a failure that has one of them.
    pub never_for: Vec<String>,
    /// The options whose values a cause states, beside those that `edits` would change.
    pub caused_by: Vec<String>,
    /// Whether it changes the members, the volumes or the scripts of a deployment, because no setting removes the cause.
    pub is_of_design: bool,
    /// Whether the reference deployment has it. Such changes are also tried together, whatever a failure shows.
    pub is_of_reference: bool,
    /// The name of the profile that has this advice.
    pub profile: String,
    /// Whether a change to the platform is for all members, and not only for those like the one that showed the cause.
    pub is_for_all_members: bool,
    /// The conditions under which it applies, and under which it can reach the objectives.
    pub(crate) needs: Option<Formula>,
    pub(crate) suffices: Option<Formula>,
    pub(crate) values: Vec<Derived>,
    /// A copy of this advice whose texts still have the names of its `values`.
    pub(crate) template: Option<Box<KnownFix>>,
    /// The steps that make the change in the user's files.
    pub edits: Vec<Edit>,
    /// For a change in the application, the hints with which the built-in clients behave in the same way.
    pub hints: Option<Value>,
    /// The change that takes its place where a primary has only one replica.
    pub with_one_replica: Option<String>,
    /// Drills start a new deployment, so they cannot show what the change does to one that has data.
    pub rollout: Option<Rollout>,
}

/// The facts about making a change in a deployment that already runs.
#[derive(Clone, Debug)]
pub struct Rollout {
    /// Its preconditions and hazards, in sentences. It is empty if the change has none.
    pub requires: String,
    /// Written steps, which no rehearsal runs. Only a user's own profile has them.
    pub steps: String,
    /// The documentation or code on which the advice rests.
    pub source: String,
}

/// A line of the server's log whose meaning is known.
#[derive(Clone, Debug)]
pub struct Sign {
    pub kind: String,
    /// The line contains one of these texts.
    pub log: Vec<String>,
    /// The meaning, in words that follow the name of the member.
    pub means: String,
    /// Some of `loss`, `outage` and `redundancy`.
    pub explains: Vec<String>,
}

/// The ways in which `new` recognises files of a server that it does not read. Each list has patterns between white space.
#[derive(Clone, Debug, Default)]
pub struct Files {
    /// The name in errors.
    pub of: String,
    /// Words in the names of its images, variables, charts and custom resources, in lower case.
    pub words: String,
    /// The names of its configuration files.
    pub names: String,
    /// Keys that begin a line of its configuration. A dot separates the keys of a path.
    pub keys: String,
    /// The next step, in which `{describe}` stands for the advice to describe its programs.
    pub help: String,
    /// Whether `new` reads the server's own configuration, although not the files that deploy it.
    pub is_imported: bool,
}

impl KnownFix {
    /// Returns a change that no profile describes. `profile` names the server that gets it, and may be empty.
    pub fn of_edit(change: String, cost: &str, profile: &str, edit: Edit) -> KnownFix {
        KnownFix {
            change,
            cost: cost.to_owned(),
            profile: profile.to_owned(),
            edits: vec![edit],
            ..KnownFix::default()
        }
    }

    /// Whether both changes give a value to the same setting.
    pub fn is_alternative_to(&self, other: &KnownFix) -> bool {
        other.changed_settings().any(|name| self.changed_settings().any(|own| own == name))
    }

    fn changed_settings(&self) -> impl Iterator<Item = &str> {
        let in_files =
            self.edits.iter().filter(|it| it.within.is_none()).filter_map(|it| Some(it.setting()?.0));
        self.set.iter().map(|(name, _)| name.as_str()).chain(in_files)
    }
}

impl Product {
    /// The name of its folder.
    pub fn id(&self) -> &str {
        self.folder.file_name().and_then(|name| name.to_str()).unwrap_or_default()
    }

    /// Whether a field of the drills comes from a built-in folder.
    pub fn inherits(&self, field: &str) -> bool {
        let formulas = self.formulas.iter().map(|(name, _, place)| (name, place));
        let mut all = formulas.chain(self.drills.iter().map(|(name, part)| (name, &part.place)));
        all.any(|(name, place)| *name == field && place.starts_with(crate::BUILT_IN))
    }

    pub fn has_program(&self, path: &str) -> bool {
        self.programs.iter().any(|own| Some(own.as_str()) == path.rsplit('/').next())
    }

    /// Returns a server of which only the protocol is known. It is never asked for a release, because it might ignore the flag.
    pub(crate) fn imitation(&self) -> Product {
        Product {
            name: format!("{IMITATION}{}", self.name),
            programs: Vec::new(),
            release: Release::default(),
            log: None,
            ..self.clone()
        }
    }
}
