//! Restores what a copy of `/etc` lacks: the users, the owners of the files, and the folders that packages or playbooks create.

use super::root::{self, Root};
use super::units::{Chosen, prefix};
use firedrill_containers::systemd::{Unit, environment_file};
use regex_lite::Regex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// A boot or a package provides what is below these folders, so nothing is created there.
const OF_SYSTEM: [&str; 13] = [
    "/run",
    "/var/run",
    "/var/lock",
    "/tmp",
    "/var/tmp",
    "/dev",
    "/proc",
    "/sys",
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/root",
];
/// All services use these folders, which therefore stay root's.
const SHARED: [&str; 12] = [
    "",
    "/etc",
    "/etc/default",
    "/etc/sysconfig",
    "/etc/ssl/certs",
    "/etc/ssl/private",
    "/home",
    "/opt",
    "/srv",
    "/var",
    "/var/lib",
    "/var/log",
];
const FIRST_NEW_ID: u32 = 800;

fn is_below(path: &str, folder: &str) -> bool {
    std::path::Path::new(path).starts_with(folder)
}

fn above(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// The lines of `/etc/passwd` or `/etc/group`, as fields.
struct Records(Vec<Vec<String>>);

impl Records {
    fn id_of(&self, name: &str) -> Option<u32> {
        name.parse().ok().or_else(|| self.0.iter().find(|it| it[0] == name)?[2].parse().ok())
    }

    /// Keeps the id of an earlier record, because the image's files have it. Returns the record.
    fn add(&mut self, mut fields: Vec<String>) -> &mut Vec<String> {
        let known = self.0.iter().position(|it| it[0] == fields[0]);
        let is_free = |id: &String| !id.is_empty() && self.0.iter().all(|it| it[2] != *id);
        if known.is_none() {
            let ids = [fields[2].clone()].into_iter().chain((FIRST_NEW_ID..).map(|id| id.to_string()));
            fields[2] = ids.into_iter().find(is_free).expect("there are more ids than records");
            self.0.push(fields);
        }
        let last = self.0.len() - 1;
        &mut self.0[known.unwrap_or(last)]
    }

    fn text(&self) -> String {
        self.0.iter().map(|fields| fields.join(":") + "\n").collect()
    }
}

fn records(text: &str, length: usize) -> Vec<Vec<String>> {
    let all = text.lines().map(|line| Vec::from_iter(line.trim().split(':').map(str::to_owned)));
    all.filter(|fields| fields.len() == length).collect()
}

pub(super) struct Accounts {
    users: Records,
    groups: Records,
}

impl Accounts {
    pub(super) fn new() -> Accounts {
        Accounts {
            users: Records(records("root:x:0:0::/root:/bin/sh", 7)),
            groups: Records(records("root:x:0:", 4)),
        }
    }

    /// Adds the accounts of a `passwd` and a `group`. Of an account that exists already, only the ids remain.
    pub(super) fn add_files(&mut self, users: &str, groups: &str) {
        let groups = records(groups, 4);
        for fields in &groups {
            self.groups.add(fields.clone())[3].clone_from(&fields[3]);
        }
        for mut fields in records(users, 7) {
            let group = groups.iter().find(|it| it[2] == fields[3]).and_then(|it| self.groups.id_of(&it[0]));
            fields[3] = group.map_or(fields[3].clone(), |id| id.to_string());
            self.users.add(fields.clone())[4..].clone_from_slice(&fields[4..]);
        }
    }

    /// Adds the accounts that a unit names, and one with its own name, to which servers such as HAProxy change.
    pub(super) fn add_those_of(&mut self, unit: &Unit) {
        let execution = &unit.execution;
        let is_name = |name: &&str| !name.is_empty() && name.parse::<u32>().is_err();
        let users = [&execution.user, prefix(&unit.name)];
        for name in users
            .into_iter()
            .chain(execution.groups.iter().chain([&execution.group]).map(String::as_str))
            .filter(is_name)
        {
            let group = self.groups.add([name, "x", "", ""].map(str::to_owned).into())[2].clone();
            if users.contains(&name) {
                self.users.add(
                    [name, "x", "", &group, "", &format!("/var/lib/{name}"), "/bin/sh"]
                        .map(str::to_owned)
                        .into(),
                );
            }
        }
    }

    pub(super) fn write_to(&self, root: &mut Root) {
        root.put("/etc/passwd", root::text(&self.users.text(), 0o644));
        root.put("/etc/group", root::text(&self.groups.text(), 0o644));
    }

    /// The names by which `sudoers` can mean a user.
    pub(super) fn names_of(&self, user: &str) -> Vec<String> {
        let joined =
            self.groups.0.iter().filter(|it| it[0] == user || it[3].split(',').any(|member| member == user));
        joined.map(|it| format!("%{}", it[0])).chain([user.to_owned(), "ALL".to_owned()]).collect()
    }

    /// The ids of a unit's user and group, and the user's home.
    fn owner_of(&self, unit: &Unit) -> ((u32, u32), Option<&str>) {
        let execution = &unit.execution;
        let record = self.users.0.iter().find(|it| it[0] == execution.user);
        let group = self.groups.id_of(&execution.group).or_else(|| record?[3].parse().ok());
        (
            (self.users.id_of(&execution.user).unwrap_or(0), group.unwrap_or(0)),
            record.map(|it| it[5].as_str()),
        )
    }
}

/// The files from which a unit takes its settings, and the folders in which those let it write.
#[derive(Default)]
pub(super) struct Belongings {
    /// Paths on the host. Only the user's own files count.
    pub(super) files: BTreeSet<String>,
    folders: BTreeSet<String>,
    pub(super) variables: BTreeMap<String, String>,
}

impl Belongings {
    /// Follows the paths in a unit, and then those in the files to which they lead.
    pub(super) fn of(chosen: &Chosen, root: &Root) -> Belongings {
        let unit = &chosen.unit;
        let execution = &unit.execution;
        let mut found = Belongings { variables: execution.environment.clone(), ..Belongings::default() };
        let mut lines = Vec::from_iter(
            unit.commands
                .values()
                .flatten()
                .flat_map(|it| it.words.join(" ").split(" -").map(str::to_owned).collect::<Vec<_>>()),
        );
        lines.extend(execution.environment.iter().map(|(name, value)| format!("{name}={value}")));
        lines.extend(execution.working_directory.iter().map(|it| format!("dir {}", it.path)));
        for file in &execution.environment_files {
            found.variables.extend(environment_file(&root.read(&file.path).unwrap_or_default()));
            lines.push(file.path.clone());
        }
        // The servers of one user share that user's folder, so it counts only if the unit names none of its files.
        let of_user = format!("/etc/{}", execution.user);
        let names_config = lines.iter().any(|line| line.contains("/etc/") && !line.contains("/etc/default/"));
        lines.extend((!names_config && !execution.user.is_empty()).then_some(of_user));
        lines.push(format!("/etc/{}", prefix(&unit.name)));
        while let Some(line) = lines.pop() {
            for file in found.follow(&line, root) {
                let text = root.read(&file).unwrap_or_default();
                lines.extend(
                    text.lines().filter(|line| !line.trim_start().starts_with(['#', ';'])).map(str::to_owned),
                );
            }
        }
        found.files.extend(
            chosen.paths.iter().map(|path| root.resolve(path).0).filter(|path| root.own.contains_key(path)),
        );
        found
    }

    /// Takes the paths of a line, and returns the files among them that are new.
    fn follow(&mut self, line: &str, root: &Root) -> Vec<String> {
        static PATH: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r#"(?:^|[\s="',\[:])(/[\w.@+-][\w./@+-]*)"#).expect("it is valid"));
        let mut new = Vec::new();
        for found in PATH.captures_iter(line) {
            let (path, _) = root.resolve(&found[1]);
            let inside =
                root.own.range(path.clone()..).map(|(own, _)| own).take_while(|own| own.starts_with(&path));
            if !SHARED.contains(&&*path) && !OF_SYSTEM.contains(&&*path) {
                new.extend(
                    inside.filter(|own| is_below(own, &path) && self.files.insert((*own).clone())).cloned(),
                );
            }
            let key = line[..found.get(1).map_or(0, |it| it.start())].to_lowercase();
            let is_folder = ["dir", "chroot", "pgdata"].iter().any(|word| key.contains(word));
            let folder = if is_folder { &path } else { above(&path) };
            if (is_folder || !is_below(folder, "/etc")) && !OF_SYSTEM.iter().any(|own| is_below(folder, own))
            {
                self.folders.insert(folder.to_owned());
            }
        }
        new
    }

    /// Gives the files and the folders to the unit's user, unless another unit has them. Scripts and units stay root's.
    pub(super) fn assign(&self, unit: &Unit, accounts: &Accounts, root: &mut Root) {
        let ((user, group), home) = accounts.owner_of(unit);
        let names = [&unit.execution.user, prefix(&unit.name)].into_iter().filter(|it| !it.is_empty());
        let usual = names.flat_map(|name| [format!("/var/lib/{name}"), format!("/var/log/{name}")]);
        let mut folders =
            BTreeSet::from_iter(usual.chain(home.map(str::to_owned)).chain(self.folders.clone()));
        let is_of_root =
            |path: &str| is_below(path, "/etc/systemd") || OF_SYSTEM.iter().any(|own| is_below(path, own));
        for path in self.files.iter().filter(|path| user != 0 && !is_of_root(path)) {
            let has_key = root.read(path).is_some_and(|text| text.contains("PRIVATE KEY-----"))
                || path.contains("pgpass");
            let file = root.entry(path);
            if file.user == 0 && file.mode & 0o100 == 0 {
                file.user = user;
                file.group = group;
                // Servers refuse a key that others may read.
                file.mode = if has_key { 0o600 } else { file.mode };
                folders.insert(above(path).to_owned());
            } else if file.user != user {
                file.mode |= 0o044;
            }
        }
        // Patroni renames a folder for data, for which it needs the folder above.
        let between = folders.iter().flat_map(|path| path.match_indices('/').map(|(at, _)| &path[..at]));
        let between = Vec::from_iter(between.filter(|path| !root.has(path)).map(str::to_owned));
        folders.extend(between);
        for path in folders
            .iter()
            .filter(|path| !SHARED.contains(&path.as_str()) && !is_of_root(path) && root.read(path).is_none())
            .collect::<Vec<_>>()
        {
            // PostgreSQL refuses a folder for its data that others may read.
            let is_private =
                self.folders.contains(path) && !is_below(path, "/var/log") && !root.has(path) && user != 0;
            let folder = root.entry(path);
            if folder.user == 0 {
                folder.user = user;
                folder.group = group;
                folder.mode = if is_private { 0o750 } else { folder.mode };
            }
        }
    }
}
