//! Finds the units that systemd would refuse, or would treat otherwise than the simulation. Each of these keeps every drill from passing.

use super::units::Chosen;
use super::{Host, boot};
use firedrill_containers::systemd::{Access, Kind, Relation, Restart, Step, assignments};

impl Host {
    /// Returns the values of a directive in a unit's files, from the last empty one on.
    fn values_of(&self, chosen: &Chosen, key: &str) -> Vec<String> {
        let all = chosen.paths.iter().flat_map(|path| assignments(&self.root.read(path).unwrap_or_default()));
        let values = Vec::from_iter(all.filter(|it| it.key == key).map(|it| it.value));
        values.rsplit(String::is_empty).next().unwrap_or_default().to_vec()
    }

    /// Applies `DevicePolicy` and `DeviceAllow` to the only devices that a failover needs.
    pub(super) fn hide_denied_watchdogs(&self, chosen: &mut Chosen) {
        let allowed = self.values_of(chosen, "DeviceAllow");
        let is_closed = self.values_of(chosen, "DevicePolicy").last().is_some_and(|it| it != "auto");
        if (is_closed || !allowed.is_empty())
            && !allowed.iter().any(|it| it.contains("watchdog") || it.contains("char-misc"))
        {
            chosen.unit.execution.paths.extend(boot::WATCHDOGS.map(|path| (path.to_owned(), Access::Hidden)));
        }
    }

    /// Whether a folder below `/run` exists when a unit starts after a boot.
    fn is_created(&self, folder: &str, all: &[Chosen]) -> bool {
        let Some(name) = folder.trim_start_matches("/var").strip_prefix("/run/") else { return true };
        let path = format!("/run/{}", name.trim_end_matches('/'));
        let mut rules = boot::files_of(&self.root, "tmpfiles.d", ".conf")
            .into_iter()
            .filter_map(|it| self.root.read(&it));
        all.iter().flat_map(|it| &it.unit.folders).any(|it| it.path.starts_with(&path))
            || rules.any(|text| text.contains(&path))
    }

    pub(super) fn refusals(&self, chosen: &Chosen, all: &[Chosen]) -> Vec<String> {
        let unit = &chosen.unit;
        let starts = unit.lines(Step::Start);
        let mut found = Vec::new();
        if unit.kind != Kind::Oneshot && starts.len() != 1 {
            found.push("needs exactly one `ExecStart`, so systemd refuses it. A drop-in must begin with an empty one".to_owned());
        } else if unit.kind == Kind::Oneshot && matches!(unit.restart, Restart::Always | Restart::OnSuccess) {
            found.push("has a `Restart` that systemd refuses for `Type=oneshot`".to_owned());
        } else if starts.iter().any(|it| it.may_fail)
            && matches!(unit.restart, Restart::OnFailure | Restart::OnAbnormal | Restart::OnAbort)
        {
            found.push("has `-` before its `ExecStart`, so systemd takes a crash for a success, and does not restart it".to_owned());
        }
        let required = unit.related(Relation::Requires).chain(unit.related(Relation::BindsTo));
        let missing = required.filter(|name| name.ends_with(".service") && self.load(name).is_none());
        found.extend(missing.map(|name| format!("requires {name}, which is masked or missing")));
        let bound = unit.related(Relation::PartOf).chain(unit.related(Relation::BindsTo));
        let targets = bound.filter(|name| name.ends_with(".target"));
        found.extend(targets.map(|name| format!("stops with {name}, and no target is simulated")));
        let idle =
            unit.related(Relation::OnFailure).filter(|name| !all.iter().any(|it| it.unit.is_called(name)));
        found.extend(idle.map(|name| format!("has `OnFailure={name}`, which does not run")));
        for key in ["RefuseManualStart", "RefuseManualStop"] {
            let is_set = self
                .values_of(chosen, key)
                .last()
                .is_some_and(|it| ["1", "yes", "true", "on"].contains(&&*it.to_lowercase()));
            found.extend(is_set.then(|| format!("has `{key}`, which is not obeyed")));
        }
        let slice = self.values_of(chosen, "Slice").pop().filter(|it| self.is_defined_by_user(it));
        found.extend(slice.map(|name| format!("is in {name}, whose limits do not apply")));
        let outputs = ["StandardOutput", "StandardError"]
            .map(|key| self.values_of(chosen, key).pop().unwrap_or_default());
        let writable =
            ["ReadWritePaths", "ReadWriteDirectories"].map(|key| self.values_of(chosen, key).join(" "));
        let folders = outputs.iter().filter_map(|it| Some(it.split_once(':')?.1.rsplit_once('/')?.0));
        let absent = folders
            .chain(writable.iter().flat_map(|it| it.split_whitespace()))
            .filter(|it| !self.is_created(it, all));
        found.extend(absent.map(|folder| format!("needs {folder}, which nothing creates after a boot")));
        let execution = &unit.execution;
        let groups = execution.groups.iter().chain([&execution.group]).map(|name| ("/etc/group", name));
        for (file, name) in groups.chain([("/etc/passwd", &execution.user)]) {
            let records = self.root.own.contains_key(file).then(|| self.root.read(file)).flatten();
            let lacks = |text: String| !text.lines().any(|line| line.split(':').next() == Some(name));
            if !name.is_empty() && name.parse::<u32>().is_err() && records.is_some_and(lacks) {
                found.push(format!("names the account {name}, which {file} lacks"));
            }
        }
        found.into_iter().map(|what| format!("{} {what}", unit.name)).collect()
    }
}
