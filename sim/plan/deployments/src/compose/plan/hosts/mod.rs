//! Turns the key `hosts` of `firedrill.yaml` into one node for each service of each machine.
//!
//! `root` lays a host's folder over its programs, `units` finds its services, `owners` gives them their users, files and folders, and
//! `boot` reads what precedes them. `generated` builds hosts around a `patroni.yml`. Each service is also described as one of Compose, with its files as mounts, so that the digests,
//! the logins and the comparisons of members need no code of their own.

mod boot;
mod generated;
mod owners;
mod refusals;
mod root;
#[cfg(test)]
mod tests;
mod units;

use super::Instance;
use crate::compose::CONTAINERS_MAX;
use crate::discovery::Wording;
use crate::discovery::hints::ServiceHints;
use crate::error::InputError;
use firedrill_binary::{Container, Mount, Sandbox, Source};
use firedrill_checkers::text::listed;
use firedrill_containers::compose::settings::{HOSTS, SettingsDocument};
use firedrill_containers::compose::{self, Place, Project, Restart, Service, Subnet};
use firedrill_containers::images::Image;
use firedrill_containers::systemd::{Kind, Line, Privilege, Step, Unit};
use firedrill_contract::Ipv4Addr;
use firedrill_gallery::profiles::{Catalog, Purpose};
use owners::{Accounts, Belongings};
use root::Root;
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use units::Chosen;

/// An operator who waits for a stop without a near timeout kills the service after this time.
const PATIENCE: Duration = Duration::from_secs(30);
const STOP_TIMEOUT_MAX: Duration = Duration::from_secs(120);
/// systemd needs about this long from a request to the first command.
const START_TIME: Duration = Duration::from_millis(10);

/// A machine that runs its servers without containers.
#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct HostSettings {
    /// The folder with the machine's files, such as `etc/hosts`, as seen from this file.
    files: String,
    /// Its address. The default is the one that `/etc/hosts` gives to its name.
    address: Option<std::net::Ipv4Addr>,
    /// The services that run. The default is the known servers and your own enabled units.
    units: Option<Vec<String>>,
    /// The image with its programs. The default is the programs of this machine.
    image: Option<String>,
}

/// Sentences for the user, each with the hosts to which it applies.
#[derive(Default)]
pub(in crate::compose) struct Sentences(BTreeMap<String, BTreeSet<String>>);

#[derive(Default)]
pub(in crate::compose) struct Remarks {
    pub(in crate::compose) assumed: Sentences,
    pub(in crate::compose) warnings: Sentences,
    pub(in crate::compose) left_out: Sentences,
    pub(in crate::compose) not_simulated: Sentences,
}

/// The facts that a plan has about its hosts, beside their services.
#[derive(Default)]
pub(in crate::compose) struct Hosts {
    pub(super) folders: Vec<PathBuf>,
    pub(super) digests: BTreeMap<String, String>,
    /// The addresses that the settings of the services name.
    pub(in crate::compose) named_addresses: BTreeSet<Ipv4Addr>,
    pub(in crate::compose) remarks: Remarks,
}

struct Host {
    name: String,
    host_name: String,
    /// Its name, its host name, and the names that the files of all hosts give to its address.
    names: Vec<String>,
    address: Ipv4Addr,
    place: Place,
    /// The folder from which messages name its files.
    project: PathBuf,
    root: Root,
    accounts: Accounts,
    /// The name of its image, and that image without its files.
    image: (String, Image),
    units: Option<Vec<String>>,
    /// Whether the copy of any host has kept the links that enable units.
    has_links: bool,
}

pub(super) type FindImage<'a> = &'a dyn Fn(&str) -> Result<Arc<Image>, String>;

impl Sentences {
    fn add(&mut self, sentence: String, host: &str) {
        self.0.entry(sentence).or_default().insert(host.to_owned());
    }

    pub(in crate::compose) fn lines(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(sentence, hosts)| {
            format!("on {}, {sentence}", listed(&Vec::from_iter(hosts.iter().cloned())))
        })
    }
}

/// Reads the key `hosts`. The error has its place.
pub(crate) fn settings_of_hosts(
    settings: &SettingsDocument,
) -> Result<BTreeMap<String, HostSettings>, String> {
    let mistake = |keys: &[&str], what: &dyn std::fmt::Display| {
        format!("{}: {}: {what}", settings.place_of(keys), keys.join("."))
    };
    let Some(given) = settings.fields.get(HOSTS) else { return Ok(BTreeMap::new()) };
    let all = given.as_object().filter(|all| !all.is_empty());
    let read = |(name, fields): (&String, &serde_json::Value)| {
        if name.is_empty() || !name.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it)) {
            return Err(mistake(
                &[HOSTS, name],
                &"a host's name may have only letters, digits, dots and dashes",
            ));
        }
        let host = firedrill_engine::quoted::read_unquoted(fields.clone())
            .map_err(|why| mistake(&[HOSTS, name], &why))?;
        Ok((name.clone(), host))
    };
    all.ok_or_else(|| mistake(&[HOSTS], &"expected lines such as `db1: {files: hosts/db1}`"))?
        .iter()
        .map(read)
        .collect()
}

/// The addresses outside loopback that a host's `/etc/hosts` has, each with its names.
fn lines_of_hosts_file(root: &Root) -> Vec<(Ipv4Addr, Vec<String>)> {
    let line = |line: &str| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next()?.parse().ok().filter(|it: &Ipv4Addr| !it.is_loopback())?;
        Some((address, words.map(str::to_lowercase).collect()))
    };
    root.read("/etc/hosts").unwrap_or_default().lines().filter_map(line).collect()
}

fn first_label(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}

impl Host {
    /// Returns a host that has only its programs.
    fn new(name: &str, image: Option<&str>, find_image: FindImage<'_>) -> Result<Host, String> {
        let found = image.map(find_image).transpose()?;
        let root = found.as_ref().map_or_else(Root::of_installed_programs, |it| Root::over(it.root.clone()));
        let [users, groups] = ["/etc/passwd", "/etc/group"].map(|path| match found {
            Some(_) => root.read(path).unwrap_or_default(),
            // The people who use this machine have no part in a run.
            None => {
                let is_of_system =
                    |line: &&str| line.split(':').nth(2).is_some_and(|id| id.len() < 4 || id == "65534");
                std::fs::read_to_string(path)
                    .unwrap_or_default()
                    .split_inclusive('\n')
                    .filter(is_of_system)
                    .collect()
            }
        });
        let mut accounts = Accounts::new();
        accounts.add_files(&users, &groups);
        let (digest, config) = found.map(|it| (it.digest.clone(), it.config.clone())).unwrap_or_default();
        Ok(Host {
            name: name.to_owned(),
            host_name: name.to_owned(),
            names: Vec::new(),
            address: Ipv4Addr::UNSPECIFIED,
            place: Place::default(),
            project: PathBuf::new(),
            root,
            accounts,
            image: (
                image.unwrap_or("installed programs").to_owned(),
                Image::new(digest, config, root::folder(0o755)),
            ),
            units: None,
            has_links: false,
        })
    }

    fn read(
        name: &str,
        given: &HostSettings,
        project: &Path,
        find_image: FindImage<'_>,
    ) -> Result<Host, String> {
        let folder = firedrill_files::input::text::normalized(&project.join(&given.files));
        if !folder.join("etc").is_dir() {
            return Err(format!(
                "{} has no folder `etc`. Let `files` name the folder that stands for the machine's `/`",
                folder.display()
            ));
        }
        let mut host = Host::new(name, given.image.as_deref(), find_image)?;
        host.root.add_folder("", &folder)?;
        let own = |path: &str| {
            host.root.own.contains_key(path).then(|| host.root.read(path)).flatten().unwrap_or_default()
        };
        let [users, groups, host_name] = ["/etc/passwd", "/etc/group", "/etc/hostname"].map(own);
        host.accounts.add_files(&users, &groups);
        let host_name = host_name
            .lines()
            .map(|it| it.trim_start_matches('\u{feff}').trim())
            .find(|it| !it.is_empty() && !it.starts_with('#'));
        Ok(Host {
            host_name: host_name.unwrap_or(name).to_owned(),
            address: given.address.unwrap_or(Ipv4Addr::UNSPECIFIED),
            project: project.to_owned(),
            units: given.units.clone(),
            ..host
        })
    }

    /// The name of a file on this host in messages: its path in the project if it is the user's.
    fn shown(&self, path: &str) -> String {
        let own = self.root.own.get(&self.root.resolve(path).0);
        own.map_or_else(
            || path.to_owned(),
            |it| it.strip_prefix(&self.project).unwrap_or(it).display().to_string(),
        )
    }

    /// Takes the address and the names from the lines of all hosts.
    fn identify(&mut self, lines: &[(Ipv4Addr, Vec<String>)]) -> Result<(), String> {
        self.names = [&self.name, &self.host_name].map(|it| it.to_lowercase()).into();
        if self.address.is_unspecified() {
            let is_own = |name: &String| {
                self.names.iter().any(|own| own == name || first_label(own) == first_label(name))
            };
            let listed =
                lines.iter().find(|(_, names)| names.iter().any(is_own)).map(|(address, _)| *address);
            self.address = listed
                .or(self.name.parse().ok())
                .ok_or("no `/etc/hosts` has its address, so give it `address: IP`")?;
        }
        self.names.extend(
            lines.iter().filter(|(address, _)| *address == self.address).flat_map(|(_, names)| names.clone()),
        );
        self.names.extend(
            self.names
                .clone()
                .iter()
                .filter(|it| it.parse::<Ipv4Addr>().is_err())
                .map(|it| first_label(it).to_owned()),
        );
        Ok(())
    }

    /// Replaces the files and programs that would reach the rest of a real system.
    fn add_system_files(&mut self) {
        let mut files = vec![
            ("/etc/resolv.conf", "nameserver 127.0.0.11\n".to_owned()),
            ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n".to_owned()),
            ("/etc/hostname", format!("{}\n", self.host_name)),
            ("/etc/machine-id", format!("{:032x}\n", self.address.to_bits())),
        ];
        if lines_of_hosts_file(&self.root).is_empty() && !self.root.own.contains_key("/etc/hosts") {
            files.push(("/etc/hosts", format!("127.0.0.1 localhost\n{} {}\n", self.address, self.host_name)));
        }
        files.into_iter().for_each(|(path, text)| self.root.put(path, root::text(&text, 0o644)));
        self.root.put("/etc/mtab", root::link("/proc/mounts"));
        // The simulation answers for `systemctl`, and the watchdog's module is loaded already.
        for (paths, script) in [
            (["/usr/bin/systemctl", "/bin/systemctl"], "exec sleep 86400"),
            (["/usr/sbin/modprobe", "/sbin/modprobe"], "exit 0"),
        ] {
            paths
                .into_iter()
                .for_each(|path| self.root.put(path, root::text(&format!("#!/bin/sh\n{script}\n"), 0o755)));
        }
    }

    /// Lets a command that begins with `sudo` run as root if `sudoers` allows that without a password, and fail otherwise.
    fn replace_sudo(&self, user: &str, line: &mut Line, remarks: &mut Remarks) {
        let options =
            line.words.iter().skip(1).take_while(|word| ["-n", "--"].contains(&word.as_str())).count();
        let Some(program) = line
            .words
            .get(1 + options)
            .filter(|it| line.program.rsplit('/').next() == Some("sudo") && !it.starts_with('-'))
        else {
            return;
        };
        let files = Vec::from_iter(
            self.root
                .own
                .keys()
                .filter(|path| path.starts_with("/etc/sudoers"))
                .filter_map(|it| self.root.read(it)),
        );
        let names = self.accounts.names_of(user);
        let allows = |rule: &str| {
            let commands = rule.split_once("NOPASSWD:").map(|(_, commands)| commands).unwrap_or_default();
            let name = program.rsplit('/').next().unwrap_or_default();
            names.iter().any(|it| rule.split_whitespace().next() == Some(it))
                && (commands.contains("ALL") || commands.contains(name))
        };
        if files.is_empty() {
            remarks.assumed.add(
                format!("{user} may use `sudo` in a unit, because the files have no `sudoers`"),
                &self.name,
            );
        }
        if ["", "root"].contains(&user)
            || files.is_empty()
            || files.iter().flat_map(|it| it.lines()).any(allows)
        {
            *line = Line {
                program: program.clone(),
                words: line.words[1 + options..].to_vec(),
                privilege: Privilege::Root,
                ..line.clone()
            };
        } else {
            let words = ["/bin/sh", "-c", "echo 'sudo: a password is required'; exit 1"].map(str::to_owned);
            *line = Line { program: words[0].clone(), words: words.into(), ..line.clone() };
        }
    }

    fn substitute(&mut self, missing: &str, other: &str, remarks: &mut Remarks) {
        remarks.assumed.add(format!("{other} stands for {missing}, which the files lack"), &self.name);
        self.root.put(missing, root::link(other));
    }

    /// Provides the locales that the settings name. A machine generates its own, so no copy of `/etc` has them.
    fn add_locales(&mut self, texts: &[String], remarks: &mut Remarks) {
        const PLAIN: &str = "/usr/lib/locale/C.utf8";
        let pattern = regex_lite::Regex::new(r"\b([a-z]{2}_[A-Z]{2})\.(?i:utf-?8)").expect("it is valid");
        for found in texts.iter().flat_map(|text| pattern.captures_iter(text)) {
            let path = format!("/usr/lib/locale/{}.utf8", &found[1]);
            if !self.root.has(&path) && self.root.has(PLAIN) {
                self.substitute(&path, PLAIN, remarks);
            }
        }
    }

    /// Lets the commands of a unit find their programs, and reports the directives that are not obeyed.
    fn prepare(&mut self, unit: &mut Unit, remarks: &mut Remarks) -> Result<(), String> {
        self.accounts.add_those_of(unit);
        for (step, lines) in &mut unit.commands {
            for line in lines {
                self.replace_sudo(&unit.execution.user, line, remarks);
                let wanted = &line.program;
                // A shell in a command starts further programs.
                let words = line.words.iter().flat_map(|it| it.split_whitespace());
                for path in
                    words.filter(|it| it.starts_with('/') && it.contains("bin/")).chain([wanted.as_str()])
                {
                    let other = self.root.program(path.rsplit('/').next().unwrap_or_default());
                    if let (None, Some(other)) = (self.root.program(path), other) {
                        self.substitute(path, &other, remarks);
                    }
                }
                match self.root.program(wanted) {
                    Some(_) => {}
                    None if *step == Step::Start => {
                        return Err(format!(
                            "{} needs {wanted}. Install it, add it to the host's folder, or give the host an `image` that has it",
                            unit.name
                        ));
                    }
                    None => remarks.not_simulated.add(
                        format!("{} runs {wanted}, which is missing: add it to the host's folder", unit.name),
                        &self.name,
                    ),
                }
            }
        }
        unit.refused.iter().for_each(|it| remarks.not_simulated.add(it.to_string(), &self.name));
        let mut by_reason = BTreeMap::<&str, BTreeSet<&str>>::new();
        unit.unenforced.iter().for_each(|it| _ = by_reason.entry(&it.reason).or_default().insert(&it.name));
        for (reason, names) in by_reason {
            remarks
                .left_out
                .add(format!("{} has {}: {reason}", unit.name, Vec::from_iter(names).join(", ")), &self.name);
        }
        Ok(())
    }

    /// Describes a unit as a service of Compose.
    fn service(&self, unit: &Unit, belongings: &Belongings) -> Service {
        let mount = |path: &String| compose::Mount {
            target: path.clone(),
            source: compose::Source::Bind { path: self.root.own[path].clone() },
            read_only: false,
            place: self.place.clone(),
        };
        let host = if self.name.parse::<Ipv4Addr>().is_ok() { &self.name } else { first_label(&self.name) };
        // The supervisor's own kill must come before that of a drill.
        let steps = 1 + unit.lines(Step::Stop).len() as u32;
        let timeout = unit
            .stop_timeout
            .filter(|it| *it <= STOP_TIMEOUT_MAX)
            .map(|it| it * steps + Duration::from_secs(1));
        Service {
            name: format!("{host}-{}", unit.stem())
                .replace(|it: char| !it.is_ascii_alphanumeric() && it != '_', "-"),
            place: self.place.clone(),
            image: self.image.0.clone(),
            entrypoint: Some(
                unit.lines(Step::Start)
                    .first()
                    .map_or_else(|| vec!["true".to_owned()], |it| it.arguments(&belongings.variables)),
            ),
            environment: belongings.variables.clone(),
            replicas: 1,
            restart: if unit.restarts_after_kill() && unit.kind != Kind::Oneshot {
                Restart::Always
            } else {
                Restart::No
            },
            stop_grace_period: Some(timeout.unwrap_or(PATIENCE)),
            mounts: belongings.files.iter().map(mount).collect(),
            ..Service::default()
        }
    }

    /// Returns the services of this host, which is complete then.
    fn into_instances(
        mut self,
        subnet: Subnet,
        catalog: &Catalog,
        hosts: &mut Hosts,
    ) -> Result<Vec<Instance>, String> {
        let remarks = &mut hosts.remarks;
        self.add_system_files();
        let mut chosen = self.choose_units(self.units.as_deref(), catalog, remarks)?;
        if chosen.is_empty() {
            return Err("its folder configures no known server and enables no unit of its own. Name its services with `units`".to_owned());
        }
        for refusal in chosen.iter().flat_map(|it| self.refusals(it, &chosen)) {
            remarks.not_simulated.add(refusal, &self.name);
        }
        chosen.iter_mut().for_each(|it| self.hide_denied_watchdogs(it));
        chosen.iter_mut().try_for_each(|it| self.prepare(&mut it.unit, remarks))?;
        self.accounts.write_to(&mut self.root);
        let belongings = Vec::from_iter(chosen.iter().map(|it| Belongings::of(it, &self.root)));
        chosen
            .iter()
            .zip(&belongings)
            .for_each(|(it, own)| own.assign(&it.unit, &self.accounts, &mut self.root));
        remarks.assumed.add(
            "each service's user owns its files, and the folders that they name exist and are empty"
                .to_owned(),
            &self.name,
        );
        let texts = Vec::from_iter(
            belongings.iter().flat_map(|it| &it.files).filter_map(|path| self.root.read(path)),
        );
        self.add_locales(&texts, remarks);
        let words = texts.iter().flat_map(|text| text.split(|it: char| !it.is_ascii_digit() && it != '.'));
        hosts
            .named_addresses
            .extend(words.filter_map(|word| word.parse::<Ipv4Addr>().ok()).filter(|it| subnet.contains(*it)));
        hosts.digests.insert(format!("host {}", self.name), format!("{:016x}", self.root.digest.digest()));

        let image = Arc::new(Image { root: self.root.top.clone(), ..self.image.1.clone() });
        let mut shared = Sandbox::new(image.clone(), self.host_name.clone());
        self.prepare_boot(&texts, &mut shared, remarks);
        shared.mounts = [("/run", 0o755), ("/tmp", 0o1777)]
            .map(|(path, mode)| Mount::new(Source::Tmpfs { mode, user: 0, group: 0 }, path))
            .into();
        shared.added_capabilities = vec!["ALL".to_owned()];
        shared.pause_owner = Some((0, 0));
        shared.working_directory.clear();
        let mut instances = Vec::new();
        for (Chosen { unit, is_enabled, is_on_demand, .. }, belongings) in chosen.into_iter().zip(&belongings)
        {
            let service = self.service(&unit, belongings);
            if !is_enabled && !is_on_demand {
                remarks.warnings.add(
                    format!("{} is not enabled. It runs at first, but a reboot does not start it", unit.name),
                    &self.name,
                );
            }
            let sandbox = Sandbox {
                user: unit.execution.user.clone(),
                memory_limit: unit.memory_limit,
                cpu_limit: unit.cpu_limit,
                ..shared.clone()
            };
            let mut container = Container::new(sandbox);
            // One service answers for the host, so that a lookup gives its address once.
            container.networks =
                [("lan".to_owned(), if instances.is_empty() { self.names.clone() } else { Vec::new() })]
                    .into();
            container.is_endpoint = true;
            container.prefix_length = subnet.prefix;
            container.start_time = START_TIME;
            container.service = Some(firedrill_binary::Service {
                unit: unit.into(),
                is_enabled,
                is_on_demand,
                deployed_files: Vec::new(),
            });
            instances.push(Instance {
                name: service.name.clone(),
                container_name: service.name.clone(),
                service,
                hints: ServiceHints { machine: Some(self.name.clone()), ..ServiceHints::default() },
                image: image.clone(),
                address: self.address,
                prefix_length: subnet.prefix,
                gateway: None,
                on_host: Some((container, self.names.clone())),
            });
        }
        Ok(instances)
    }
}

/// Reads or generates the hosts of a project, and gives it their services.
pub(super) fn read(
    project: &mut Project,
    catalog: &Catalog,
    find_image: FindImage<'_>,
) -> Result<(Vec<Instance>, Hosts), InputError> {
    let settings = project.settings.clone().unwrap_or_default();
    let folder = settings.path.parent().unwrap_or(Path::new(""));
    let mut hosts = Hosts::default();
    let mut all = Vec::new();
    if !project.files.is_empty() {
        all = generated::hosts(project, find_image, &mut hosts.remarks).map_err(InputError::Files)?;
    }
    for (name, given) in settings_of_hosts(&settings).map_err(InputError::Hints)? {
        let place = Place::from(settings.place_of(&[HOSTS, &name]));
        let host = Host::read(&name, &given, folder, find_image)
            .map_err(|why| InputError::Files(format!("{place}: hosts.{name}: {why}")))?;
        hosts.folders.push(folder.join(&given.files));
        all.push(Host { place, ..host });
    }
    let instances = instances_of(all, catalog, &mut hosts).map_err(InputError::Files)?;
    Ok((with_hints(instances, &settings, project).map_err(InputError::Hints)?, hosts))
}

fn instances_of(mut all: Vec<Host>, catalog: &Catalog, hosts: &mut Hosts) -> Result<Vec<Instance>, String> {
    let lines = Vec::from_iter(all.iter().flat_map(|host| lines_of_hosts_file(&host.root)));
    let mut by_address = BTreeMap::new();
    let has_links = all.iter().any(|host| !host.linked_targets().is_empty());
    for host in &mut all {
        host.has_links = has_links;
        hosts
            .remarks
            .assumed
            .add("DNS knows the names that any host's /etc/hosts has".to_owned(), &host.name);
        let prefix = format!("{}: hosts.{}", host.place, host.name);
        host.identify(&lines).map_err(|why| format!("{prefix}: {why}"))?;
        if let Some(other) = by_address.insert(host.address, host.name.clone()) {
            return Err(format!("{prefix}: {other} has the address {} too", host.address));
        }
    }
    let first = *by_address.keys().next().ok_or("the settings have no `hosts`")?;
    let mut subnets = (0..=24).rev().map(|prefix| Subnet::around(first, prefix));
    let subnet = subnets
        .find(|it| by_address.keys().all(|address| it.contains(*address)))
        .expect("the last one has all addresses");
    let mut instances = Vec::new();
    for host in all {
        let prefix = format!("{}: hosts.{}", host.place, host.name);
        instances
            .extend(host.into_instances(subnet, catalog, hosts).map_err(|why| format!("{prefix}: {why}"))?);
    }
    if instances.len() > CONTAINERS_MAX {
        return Err(format!("the hosts have more than {CONTAINERS_MAX} services: name fewer with `units`"));
    }
    Ok(instances)
}

/// Applies the key `services`, in which the name of a unit stands for it on all hosts.
fn with_hints(
    instances: Vec<Instance>,
    settings: &SettingsDocument,
    project: &mut Project,
) -> Result<Vec<Instance>, String> {
    let is_called = |instance: &Instance, name: &str| {
        instance.name == name || instance.unit().is_some_and(|it| it.stem() == name)
    };
    if let Some((name, _)) =
        settings.services().find(|(name, _)| !instances.iter().any(|it| is_called(it, name)))
    {
        let names = Vec::from_iter(instances.iter().map(|it| it.name.as_str())).join(", ");
        return Err(format!(
            "{}: services.{name}: there is no such service. Choose from {names}",
            settings.place_of(&["services", name])
        ));
    }
    let mut kept = Vec::new();
    for mut instance in instances {
        for (name, hints) in settings.services() {
            if is_called(&instance, name) {
                compose::settings::override_hints(&mut instance.service.hints, hints);
            }
        }
        let hints = ServiceHints::read(&instance.service.hints, &instance.service.place, Wording::Hosts)?;
        instance.hints = ServiceHints { machine: instance.hints.machine.clone(), ..hints };
        project.services.push(instance.service.clone());
        kept.extend((!instance.hints.ignore).then_some(instance));
    }
    Ok(kept)
}

impl Instance {
    pub(in crate::compose) fn unit(&self) -> Option<&Unit> {
        Some(&self.on_host.as_ref()?.0.service.as_ref()?.unit)
    }
}

impl super::Plan {
    pub(super) fn files_of_unit(&self, instance: &Instance) -> Vec<String> {
        let name = |mount: &compose::Mount| match (&mount.source, &instance.on_host) {
            (compose::Source::Bind { path }, Some(_)) => {
                Some(path.strip_prefix(self.project.folder()).unwrap_or(path).display().to_string())
            }
            _ => None,
        };
        instance.service.mounts.iter().filter_map(name).collect()
    }

    /// Whether a node is a unit that keeps running although it may never listen, as keepalived does.
    pub(in crate::compose) fn may_be_silent(&self, node: usize) -> bool {
        self.instances[node].unit().is_some_and(|unit| {
            let server = units::server_of(unit, &self.catalog).and_then(|name| self.catalog.by_name(&name));
            unit.kind != Kind::Oneshot && server.is_none_or(|it| it.purpose == Purpose::FloatingAddress)
        })
    }
}
