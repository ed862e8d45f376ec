//! Finds the units of a host as systemd does, and chooses those that the test runs.

use super::root::Root;
use super::{Host, Remarks};
use firedrill_containers::systemd::{Fragment, Relation, Step, Unit, assignments, full_name};
use firedrill_gallery::profiles::Catalog;
use std::collections::BTreeSet;

const OF_ADMINISTRATOR: &str = "/etc/systemd/system";
const FOLDERS: [&str; 4] =
    [OF_ADMINISTRATOR, "/usr/local/lib/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system"];
/// The targets that a usual boot reaches.
const OF_BOOT: &str = "default graphical multi-user basic sysinit local-fs remote-fs network network-pre network-online sockets timers paths \
    time-sync getty";
const PROGRAMS: [&str; 6] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/// A unit that runs in the test.
pub(super) struct Chosen {
    pub(super) unit: Unit,
    /// The paths of its file and its drop-ins on the host.
    pub(super) paths: Vec<String>,
    pub(super) is_enabled: bool,
    pub(super) is_on_demand: bool,
}

fn last_part(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The name of a unit without its instance and its type.
pub(super) fn prefix(name: &str) -> &str {
    name.split('@').next().unwrap_or(name).trim_end_matches(".service")
}

fn template_of(name: &str) -> Option<String> {
    Some(format!("{}@.{}", name.split_once('@')?.0, name.rsplit_once('.')?.1))
}

impl Root {
    /// Returns the path of a program, which may be given by its name alone.
    pub(super) fn program(&self, program: &str) -> Option<String> {
        let paths = if program.contains('/') {
            vec![program.to_owned()]
        } else {
            PROGRAMS.map(|it| format!("{it}/{program}")).into()
        };
        paths.into_iter().find(|path| self.has(path))
    }

    /// Returns the file of a unit without links. It is `/dev/null` for a masked one.
    fn file_of_unit(&self, name: &str) -> Option<String> {
        let names = [Some(name.to_owned()), template_of(name)].into_iter().flatten();
        let mut files =
            names.flat_map(|name| FOLDERS.map(|folder| self.resolve(&format!("{folder}/{name}"))));
        files.find(|(path, entry)| entry.is_some() || path == "/dev/null").map(|(path, _)| path)
    }

    /// The names that the folders `.wants` and `.requires` of a unit add to it.
    fn linked_to(&self, name: &str) -> impl Iterator<Item = (Relation, String)> {
        [(Relation::Wants, "wants"), (Relation::Requires, "requires")].into_iter().flat_map(
            move |(relation, ending)| {
                self.list(&format!("{OF_ADMINISTRATOR}/{name}.{ending}"))
                    .into_iter()
                    .map(move |other| (relation, other))
            },
        )
    }
}

impl Host {
    fn fragment(&self, path: &str) -> Fragment {
        Fragment { file: self.shown(path), text: self.root.read(path).unwrap_or_default() }
    }

    /// Reads a unit with its drop-ins, unless it is missing or masked. An alias gives the unit that it stands for.
    pub(super) fn load(&self, name: &str) -> Option<Chosen> {
        let root = &self.root;
        let file = root.file_of_unit(name)?;
        let own = root.read(&file).filter(|text| !text.is_empty())?;
        let name = if name.contains('@') { name } else { last_part(&file) };
        let installed = assignments(&own).into_iter().filter(|it| it.key == "Alias");
        let mut aliases = BTreeSet::from_iter(
            installed.flat_map(|it| Vec::from_iter(it.value.split_whitespace().map(str::to_owned))),
        );
        aliases.retain(|alias| root.file_of_unit(alias).is_none());
        aliases.extend(root.list(OF_ADMINISTRATOR).into_iter().filter(|other| {
            other != name
                && !other.contains('@')
                && root.resolve(&format!("{OF_ADMINISTRATOR}/{other}")).0 == file
        }));
        let kind = name.rsplit('.').next()?;
        let beginnings = name.match_indices('-').map(|(at, _)| format!("{}.{kind}", &name[..=at]));
        let names =
            [name.to_owned()].into_iter().chain(aliases.clone()).chain(template_of(name)).chain(beginnings);
        let names = Vec::from_iter(names.chain([kind.to_owned()]));
        let drop_ins = root.merged(
            FOLDERS.iter().flat_map(|folder| names.iter().map(move |name| format!("{folder}/{name}.d"))),
            ".conf",
        );
        let paths = [vec![file.clone()], drop_ins].concat();
        let manager = [
            vec!["/etc/systemd/system.conf".to_owned()],
            root.merged(["/etc/systemd/system.conf.d".to_owned()], ".conf"),
        ]
        .concat();
        let [manager, fragments] =
            [&manager, &paths].map(|paths| Vec::from_iter(paths.iter().map(|it| self.fragment(it))));
        let mut unit = Unit::parse(name, &self.host_name, &manager, &fragments);
        unit.aliases = aliases.into_iter().collect();
        unit.relations.extend(root.linked_to(name));
        Some(Chosen { unit, paths, is_enabled: false, is_on_demand: false })
    }

    pub(super) fn is_defined_by_user(&self, name: &str) -> bool {
        self.root.file_of_unit(name).is_some_and(|file| self.root.own.contains_key(&file))
    }

    pub(super) fn linked_targets(&self) -> Vec<String> {
        let names = self.root.list(OF_ADMINISTRATOR);
        let linked = names.iter().filter_map(|it| it.strip_suffix(".wants").or(it.strip_suffix(".requires")));
        linked.filter(|it| it.ends_with(".target")).map(str::to_owned).collect()
    }

    /// Returns the units that a boot starts, or `None` if the folders do not tell.
    fn enabled(&self) -> Option<BTreeSet<String>> {
        let mut open = Vec::from_iter(OF_BOOT.split_whitespace().map(|name| format!("{name}.target")));
        let mut all = BTreeSet::new();
        while let Some(name) = open.pop() {
            if all.insert(name.clone()) && name.ends_with(".target") {
                open.extend(self.root.linked_to(&name).map(|(_, other)| other));
                let own = self.load(&name).filter(|it| self.is_defined_by_user(&it.unit.name));
                open.extend(own.iter().flat_map(|it| pulled_in(&it.unit)));
            }
        }
        self.has_links.then_some(all)
    }

    /// Whether the user's folder has a file that the unit's start names, or a folder with the unit's name.
    fn is_configured(&self, unit: &Unit) -> bool {
        let execution = &unit.execution;
        let words =
            unit.lines(Step::Start).iter().flat_map(|it| &it.words).chain(execution.environment.values());
        let mut named = words
            .chain(unit.conditions.iter().map(|it| &it.path))
            .chain(execution.environment_files.iter().map(|it| &it.path));
        let own = format!("/etc/{}/", prefix(&unit.name));
        named.any(|path| self.root.own.contains_key(path))
            || self.root.own.keys().any(|path| path.starts_with(&own))
    }

    /// Chooses the known servers and the user's own services that are enabled, and the known servers that are only configured.
    fn usual_names(&self, enabled: &BTreeSet<String>, catalog: &Catalog) -> Vec<String> {
        let packaged = FOLDERS.iter().flat_map(|folder| self.root.list(folder));
        let may_be_server = |name: &String| {
            let is_known = catalog.products().iter().any(|it| it.has_program(prefix(name)));
            name.ends_with(".service")
                && !name.ends_with("@.service")
                && (is_known || self.is_defined_by_user(name))
        };
        let others = BTreeSet::from_iter(packaged.filter(may_be_server));
        let mut servers = Vec::new();
        let mut names = Vec::new();
        for name in enabled.iter().filter(|it| it.ends_with(".service")).chain(&others) {
            let Some(Chosen { unit, .. }) = self.load(name) else {
                // The error for a missing unit says what to install.
                names.extend(
                    (may_be_server(name) && self.root.file_of_unit(name).is_none()).then(|| name.clone()),
                );
                continue;
            };
            let server = server_of(&unit, catalog);
            let is_own = self.is_defined_by_user(name);
            let can_start = !unit.conditions.iter().any(|it| {
                !it.is_negated && !it.is_trigger && it.path.starts_with("/etc/") && !self.root.has(&it.path)
            });
            let is_wanted = match enabled.contains(name) {
                true => {
                    server.is_some()
                        || is_own
                            && unit
                                .lines(Step::Start)
                                .iter()
                                .all(|it| self.root.program(&it.program).is_some())
                }
                false => {
                    server.is_some() && !servers.contains(&server) && (is_own || self.is_configured(&unit))
                }
            };
            if is_wanted && can_start {
                servers.push(server);
                names.push(unit.name);
            }
        }
        names
    }

    /// Returns the services of `given`, or else the usual ones, and the services that these pull in.
    pub(super) fn choose_units(
        &self,
        given: Option<&[String]>,
        catalog: &Catalog,
        remarks: &mut Remarks,
    ) -> Result<Vec<Chosen>, String> {
        let enabled = self.enabled();
        let known = enabled.clone().unwrap_or_default();
        let names = given.map_or_else(
            || self.usual_names(&known, catalog),
            |all| all.iter().map(|it| full_name(it)).collect(),
        );
        let mut chosen: Vec<Chosen> = Vec::new();
        let mut open = std::collections::VecDeque::from_iter(names.into_iter().map(|name| (name, false)));
        while let Some((name, is_on_demand)) = open.pop_front() {
            if chosen.iter().any(|it| it.unit.is_called(&name)) {
                continue;
            }
            let missing = || {
                format!(
                    "there is no service {name}, or it is masked. Install its package, give the host an `image` that has it, or add its file to {OF_ADMINISTRATOR}"
                )
            };
            let found =
                self.load(&name).filter(|it| it.unit.name.ends_with(".service")).ok_or_else(missing)?;
            let is_part = |name: &String| {
                let is_server = self.load(name).is_some_and(|it| server_of(&it.unit, catalog).is_some());
                name.ends_with(".service") && (is_server || self.is_defined_by_user(name))
            };
            let needed =
                pulled_in(&found.unit).chain(found.unit.related(Relation::OnFailure).map(str::to_owned));
            open.extend(needed.filter(is_part).map(|name| (name, true)));
            let is_enabled =
                !is_on_demand && enabled.is_none() || known.iter().any(|name| found.unit.is_called(name));
            chosen.push(Chosen { is_enabled, is_on_demand, ..found });
        }
        check_order(&chosen)?;
        if enabled.is_none() {
            remarks.assumed.add(format!("the units are enabled, because {OF_ADMINISTRATOR} has no folder such as multi-user.target.wants"), &self.name);
        }
        self.name_absent_units(&known, &chosen, remarks);
        Ok(chosen)
    }

    fn name_absent_units(&self, enabled: &BTreeSet<String>, chosen: &[Chosen], remarks: &mut Remarks) {
        let is_chosen = |name: &str| chosen.iter().any(|it| it.unit.is_called(name));
        let required = chosen
            .iter()
            .flat_map(|it| it.unit.related(Relation::Requires).chain(it.unit.related(Relation::BindsTo)));
        let mut absent = BTreeSet::from_iter(enabled.iter().map(String::as_str).chain(required));
        absent.retain(|name| !name.ends_with(".target") && !is_chosen(name));
        for name in &absent {
            let is_own = name.ends_with(".service") && self.is_defined_by_user(name);
            if is_own && self.units.is_none() && enabled.contains(*name) {
                let what =
                    format!("your {name} does not run: add its files, or choose the services with `units`");
                remarks.not_simulated.add(what, &self.name);
            }
            if let Some((stem, "socket" | "path" | "timer")) = name.rsplit_once('.')
                && is_chosen(&full_name(stem))
            {
                remarks.not_simulated.add(format!("{name} does not start its service"), &self.name);
            }
        }
        if !absent.is_empty() {
            let names = Vec::from_iter(absent).join(", ");
            remarks.left_out.add(
                format!("these units do not run, and `units` can add the services among them: {names}"),
                &self.name,
            );
        }
        if self.root.own.keys().any(|path| path.starts_with("/etc/cron")) {
            remarks.left_out.add("the jobs of cron do not run".to_owned(), &self.name);
        }
    }
}

/// systemd breaks a cycle by deleting the start of one of its units, and the files do not say which.
fn check_order(chosen: &[Chosen]) -> Result<(), String> {
    // A unit that only `OnFailure` names does not start together with the others.
    let pulled = Vec::from_iter(chosen.iter().flat_map(|it| pulled_in(&it.unit)));
    let is_of_boot = |it: &&Chosen| !it.is_on_demand || pulled.iter().any(|name| it.unit.is_called(name));
    let mut left = Vec::from_iter(chosen.iter().filter(is_of_boot).map(|it| &it.unit));
    let is_between = |unit: &Unit, all: &[&Unit]| {
        all.iter().any(|it| unit.comes_after(it)) && all.iter().any(|it| it.comes_after(unit))
    };
    while let Some(at) = left.iter().position(|unit| !is_between(unit, &left)) {
        left.remove(at);
    }
    if left.is_empty() {
        return Ok(());
    }
    let names = Vec::from_iter(left.iter().map(|it| it.name.as_str())).join(", ");
    Err(format!(
        "there is an ordering cycle among these units, so systemd does not start them all: {names}. Remove an `After` or a `Before`"
    ))
}

fn pulled_in(unit: &Unit) -> impl Iterator<Item = String> {
    [Relation::Wants, Relation::Requires, Relation::BindsTo]
        .into_iter()
        .flat_map(|it| unit.related(it))
        .map(str::to_owned)
}

/// Returns the name of the known server that a unit starts, or after which it is named.
pub(super) fn server_of(unit: &Unit, catalog: &Catalog) -> Option<String> {
    let line = unit.lines(Step::Start).first()?;
    let by_name = |name: &str| catalog.products().iter().find(|it| it.has_program(name)).cloned();
    let product = catalog.by_process(&line.program, &line.words).or_else(|| by_name(&line.program));
    product.or_else(|| by_name(prefix(&unit.name))).map(|it| it.name.clone())
}
