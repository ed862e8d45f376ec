//! Applies the directives of a unit's files in their order.

use super::syntax::{self, Assignment, assignments, span, switch, timeout, words};
use super::{
    Access, Condition, Execution, Folder, Fragment, Kill, KillMode, Kind, NotifyAccess, OptionalPath,
    PathTest, Relation, Restart, Status, Step, Unit,
};
use crate::compose::{Omission, Place};
use crate::signals::signal_number;
use firedrill_files::input::rules::is_listed;
use std::collections::BTreeMap;
use std::time::Duration;

/// These describe the unit, tune its speed or its log, or limit something that no drill exhausts.
const WITHOUT_EFFECT: &str = "Description Documentation SourcePath DefaultDependencies RequiresMountsFor IgnoreOnIsolate AllowIsolate \
    CollectMode RefuseManualStart RefuseManualStop Nice OOM* CoredumpFilter IOScheduling* CPUScheduling* CPUAffinity NUMA* TimerSlackNSec \
    Syslog* Log* StandardOutput StandardError Utmp* Slice Delegate CPUAccounting MemoryAccounting IOAccounting BlockIOAccounting IPAccounting \
    TasksAccounting CPUWeight CPUShares IOWeight BlockIOWeight MemoryMin MemoryLow LimitCORE LimitMEMLOCK LimitNICE LimitRTPRIO LimitLOCKS \
    LimitSIGPENDING LimitMSGQUEUE LimitSTACK LimitRSS KeyringMode NonBlocking PassEnvironment ProtectClock ProtectControlGroups \
    ProtectHostname ProtectKernel* LockPersonality RestrictNamespaces RestrictRealtime RestrictSUIDSGID SystemCallArchitectures \
    SystemCallErrorNumber RemoveIPC PrivateMounts MountFlags PropagatesReloadTo ReloadPropagatedFrom";
/// These only take rights or resources away. A server that they would break usually fails at its first start.
const UNENFORCED: &str = "SystemCallFilter RestrictAddressFamilies MemoryDenyWriteExecute PrivateUsers PrivateTmp PrivateIPC ProtectProc \
    ProcSubset SecureBits DeviceAllow DevicePolicy SELinuxContext AppArmorProfile PAMName TasksMax LimitNPROC LimitAS LimitDATA LimitFSIZE \
    LimitCPU MemoryHigh MemorySwapMax";
const OF_UNIT_ONLY: &str = "Wants Requires BindsTo BindTo PartOf Conflicts After Before OnFailure Condition* Assert* StartLimitIntervalSec";
const OF_BOTH_SECTIONS: &str = "StartLimitInterval StartLimitBurst StartLimitAction FailureAction";
/// `system.conf` has these with `Default` before their names.
const WITH_DEFAULT: &str = "TimeoutStartSec TimeoutStopSec RestartSec StartLimitIntervalSec StartLimitInterval StartLimitBurst LimitNOFILE Environment";

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(90);
/// Each kind of folder, with the folder above it.
const FOLDERS: [(&str, &str); 5] = [
    ("Runtime", "/run"),
    ("State", "/var/lib"),
    ("Cache", "/var/cache"),
    ("Logs", "/var/log"),
    ("Configuration", "/etc"),
];
const PATH_LISTS: [(&str, Access); 5] = [
    ("ReadOnlyPaths ReadOnlyDirectories", Access::ReadOnly),
    ("ReadWritePaths ReadWriteDirectories", Access::Writable),
    ("InaccessiblePaths InaccessibleDirectories", Access::Hidden),
    ("NoExecPaths", Access::NotExecutable),
    ("ExecPaths", Access::Executable),
];

struct Reader<'a> {
    unit: Unit,
    host_name: &'a str,
    /// The last value of each directive whose meaning depends on others.
    deferred: BTreeMap<String, String>,
    /// The names in each directive such as `RuntimeDirectory`.
    folders: BTreeMap<String, Vec<String>>,
    has_start_timeout: bool,
}

fn with_defaults(name: &str) -> Unit {
    Unit {
        name: name.to_owned(),
        aliases: Vec::new(),
        relations: Vec::new(),
        conditions: Vec::new(),
        kind: Kind::Simple,
        commands: BTreeMap::new(),
        remains_after_exit: false,
        pid_file: None,
        guesses_main_process: true,
        notify_access: NotifyAccess::None,
        restart: Restart::No,
        restart_after: Duration::from_millis(100),
        start_timeout: Some(DEFAULT_TIMEOUT),
        stop_timeout: Some(DEFAULT_TIMEOUT),
        watchdog: None,
        start_interval: Duration::from_secs(10),
        start_burst: 5,
        successes: Vec::new(),
        prevent_restart: Vec::new(),
        force_restart: Vec::new(),
        kill: Kill {
            mode: KillMode::ControlGroup,
            signal: 15,
            final_signal: 9,
            watchdog_signal: 6,
            sends_hangup: false,
            sends_final_signal: true,
        },
        execution: Execution {
            umask: 0o022,
            open_files: (1_024, 524_288),
            ignores_broken_pipes: true,
            ..Execution::default()
        },
        folders: Vec::new(),
        keeps_runtime_folders: false,
        memory_limit: None,
        cpu_limit: None,
        refused: Vec::new(),
        unenforced: Vec::new(),
    }
}

pub(super) fn read(name: &str, host_name: &str, manager: &[Fragment], fragments: &[Fragment]) -> Unit {
    let mut reader = Reader {
        unit: with_defaults(name),
        host_name,
        deferred: BTreeMap::new(),
        folders: BTreeMap::new(),
        has_start_timeout: false,
    };
    for fragment in manager {
        for it in assignments(&fragment.text) {
            let is_watchdog = it.key == "RuntimeWatchdogSec" && !["0", "off"].contains(&&*it.value);
            let is_taken = match it.key.strip_prefix("Default").filter(|key| is_listed(WITH_DEFAULT, key)) {
                Some(key) => reader.apply(key, &it.value).is_some(),
                None => !is_watchdog,
            };
            reader.unit.refused.extend((!is_taken).then(|| omission(fragment, &it, "this is not simulated")));
        }
    }
    reader.has_start_timeout = false;
    for fragment in fragments {
        assignments(&fragment.text).iter().for_each(|it| reader.take(fragment, it));
    }
    reader.finish()
}

fn omission(fragment: &Fragment, assignment: &Assignment, reason: &str) -> Omission {
    let place = Place { file: fragment.file.clone(), line: assignment.line };
    // A line without an equals sign may be a part of a password.
    let is_name = assignment.key.chars().all(|it| it.is_ascii_alphanumeric());
    let name = if is_name { assignment.key.clone() } else { "a line".to_owned() };
    Omission { place, name, reason: reason.to_owned() }
}

fn choice<T: Copy>(value: &str, choices: &[(&str, T)]) -> Option<T> {
    choices.iter().find(|(names, _)| names.split(' ').any(|name| name == value)).map(|(_, chosen)| *chosen)
}

/// An empty value resets a list.
fn extend<T>(list: &mut Vec<T>, more: Vec<T>) {
    if more.is_empty() {
        list.clear();
    }
    list.extend(more);
}

fn optional(path: &str) -> OptionalPath {
    OptionalPath { path: path.trim_start_matches('-').to_owned(), may_be_missing: path.starts_with('-') }
}

impl Reader<'_> {
    fn take(&mut self, fragment: &Fragment, it: &Assignment) {
        let key = it.key.as_str();
        let is_harmless = it.section == "Install"
            || it.section.starts_with("X-")
            || key.starts_with("X-")
            || is_listed(WITHOUT_EFFECT, key) && !key.starts_with("LogsDirectory");
        let section = if is_listed(OF_UNIT_ONLY, key) { "Unit" } else { "Service" };
        let is_in_place = it.section == section || it.section == "Unit" && is_listed(OF_BOTH_SECTIONS, key);
        if is_harmless {
            return;
        }
        if is_listed(UNENFORCED, key) {
            let restricts = it.value != "infinity" && switch(&it.value) != Some(false);
            return self
                .unit
                .unenforced
                .extend(restricts.then(|| omission(fragment, it, "this is not enforced")));
        }
        let mut trial =
            Reader { unit: self.unit.clone(), deferred: BTreeMap::new(), folders: BTreeMap::new(), ..*self };
        let reader = if is_in_place { &mut *self } else { &mut trial };
        match reader.apply(key, &it.value) {
            None => self.unit.refused.push(omission(
                fragment,
                it,
                "this directive, or this value of it, is not simulated",
            )),
            Some(()) if is_in_place => {}
            Some(()) => {
                let reason = format!("systemd ignores this outside [{section}], and so does the test");
                self.unit.unenforced.push(omission(fragment, it, &reason));
            }
        }
    }

    /// Replaces the specifiers, unless one of them is unknown.
    fn resolve(&self, text: &str) -> Option<String> {
        let stem = self.unit.name.rsplit_once('.')?.0;
        let (prefix, instance) = stem.split_once('@').unwrap_or((stem, ""));
        let unescaped = |name: &str| words(&name.replace('-', "/")).map(|all| all.concat());
        let mut resolved = String::new();
        let mut letters = text.chars();
        while let Some(letter) = letters.next() {
            if letter != '%' {
                resolved.push(letter);
                continue;
            }
            match letters.next() {
                Some('I') => resolved += &unescaped(instance)?,
                Some('P') => resolved += &unescaped(prefix)?,
                Some(other) if !other.is_ascii_alphanumeric() && other != '%' => {
                    resolved.extend(['%', other])
                }
                specifier => {
                    resolved += match specifier.unwrap_or('%') {
                        '%' => "%",
                        'n' => &self.unit.name,
                        'N' => stem,
                        'p' => prefix,
                        'i' => instance,
                        'H' => self.host_name,
                        'l' => self.host_name.split('.').next()?,
                        't' => "/run",
                        'S' => "/var/lib",
                        'C' => "/var/cache",
                        'L' => "/var/log",
                        'E' => "/etc",
                        'T' => "/tmp",
                        'V' => "/var/tmp",
                        'h' => "/root",
                        'u' | 'g' => "root",
                        'U' | 'G' => "0",
                        _ => return None,
                    }
                }
            }
        }
        Some(resolved)
    }

    fn list(&self, value: &str) -> Option<Vec<String>> {
        words(value)?.iter().map(|word| self.resolve(word)).collect()
    }

    /// Returns `None` if the directive or its value is not understood.
    fn apply(&mut self, key: &str, value: &str) -> Option<()> {
        let relations = [
            ("Wants", Relation::Wants),
            ("Requires", Relation::Requires),
            ("BindsTo BindTo", Relation::BindsTo),
            ("PartOf", Relation::PartOf),
            ("Conflicts", Relation::Conflicts),
            ("After", Relation::After),
            ("Before", Relation::Before),
            ("OnFailure", Relation::OnFailure),
        ];
        let steps = [
            ("ExecCondition", Step::Condition),
            ("ExecStartPre", Step::StartPre),
            ("ExecStart", Step::Start),
            ("ExecStartPost", Step::StartPost),
            ("ExecReload", Step::Reload),
            ("ExecStop", Step::Stop),
            ("ExecStopPost", Step::StopPost),
        ];
        if let Some(relation) = choice(key, &relations) {
            let names = self.list(value)?;
            self.unit.relations.extend(names.into_iter().map(|name| (relation, name)));
        } else if let Some(step) = choice(key, &steps) {
            let lines = syntax::command_lines(value, &|word| self.resolve(word))?;
            extend(self.unit.commands.entry(step).or_default(), lines);
        } else if let Some(access) = choice(key, &PATH_LISTS) {
            let paths = self.list(value)?;
            let rules = &mut self.unit.execution.paths;
            rules.retain(|(_, own)| *own != access || !paths.is_empty());
            rules.extend(paths.iter().map(|path| (path.trim_start_matches(['-', '+']).to_owned(), access)));
        } else if let Some(test) = key.strip_prefix("Condition").or(key.strip_prefix("Assert")) {
            self.add_condition(test, value, key.starts_with('A'))?;
        } else if FOLDERS.iter().any(|(kind, _)| key.strip_prefix(kind) == Some("Directory")) {
            let names = self.list(value)?;
            extend(self.folders.entry(key.to_owned()).or_default(), names);
        } else {
            self.apply_to_life(key, value).or_else(|| self.apply_to_execution(key, value))?;
        }
        Some(())
    }

    fn add_condition(&mut self, test: &str, value: &str, is_assertion: bool) -> Option<()> {
        if value.is_empty() {
            self.unit.conditions.retain(|it| it.is_assertion != is_assertion);
            return Some(());
        }
        let tests = [
            ("PathExists", PathTest::Exists),
            ("PathIsDirectory", PathTest::IsFolder),
            ("FileNotEmpty", PathTest::IsFileWithContent),
            ("FileIsExecutable", PathTest::IsExecutable),
        ];
        let rest = value.trim_start_matches(['|', ' ']);
        let condition = Condition {
            test: choice(test, &tests)?,
            path: self.resolve(rest.trim_start_matches(['!', ' ']))?,
            is_negated: rest.starts_with('!'),
            is_trigger: value.starts_with('|'),
            is_assertion,
        };
        self.unit.conditions.push(condition);
        Some(())
    }

    /// Applies a directive about the start, the restart or the stop.
    fn apply_to_life(&mut self, key: &str, value: &str) -> Option<()> {
        let statuses = || value.split_whitespace().map(syntax::status).collect::<Option<Vec<Status>>>();
        let resolved = self.resolve(value);
        let unit = &mut self.unit;
        match key {
            "Type" => {
                let kinds = [
                    ("simple idle", Kind::Simple),
                    ("exec", Kind::Exec),
                    ("forking", Kind::Forking),
                    ("oneshot", Kind::Oneshot),
                    ("notify", Kind::Notify),
                ];
                unit.kind = choice(value, &kinds)?;
            }
            "RemainAfterExit" => unit.remains_after_exit = switch(value)?,
            "GuessMainPID" => unit.guesses_main_process = switch(value)?,
            "PIDFile" => {
                let path = Some(resolved?).filter(|it| !it.is_empty());
                unit.pid_file = path.map(|it| if it.starts_with('/') { it } else { format!("/run/{it}") });
            }
            "NotifyAccess" => {
                use NotifyAccess::{All, Exec, Main};
                unit.notify_access = choice(
                    value,
                    &[("none", NotifyAccess::None), ("main", Main), ("exec", Exec), ("all", All)],
                )?;
            }
            "Restart" => {
                let policies = [
                    ("no", Restart::No),
                    ("always", Restart::Always),
                    ("on-success", Restart::OnSuccess),
                    ("on-failure", Restart::OnFailure),
                    ("on-abnormal", Restart::OnAbnormal),
                    ("on-abort", Restart::OnAbort),
                    ("on-watchdog", Restart::OnWatchdog),
                ];
                unit.restart = choice(value, &policies)?;
            }
            "RestartSec" => unit.restart_after = span(value).filter(|it| *it != Duration::MAX)?,
            "TimeoutStopSec" => unit.stop_timeout = timeout(value)?,
            "TimeoutStartSec" | "TimeoutSec" => {
                unit.start_timeout = timeout(value)?;
                self.has_start_timeout = true;
                if key == "TimeoutSec" {
                    unit.stop_timeout = unit.start_timeout;
                }
            }
            "WatchdogSec" => unit.watchdog = timeout(value)?,
            "StartLimitIntervalSec" | "StartLimitInterval" => unit.start_interval = span(value)?,
            "StartLimitBurst" => unit.start_burst = value.parse().ok()?,
            "StartLimitAction" | "FailureAction" if value == "none" => {}
            "SuccessExitStatus" => extend(&mut unit.successes, statuses()?),
            "RestartPreventExitStatus" => extend(&mut unit.prevent_restart, statuses()?),
            "RestartForceExitStatus" => extend(&mut unit.force_restart, statuses()?),
            "KillMode" => {
                use KillMode::{ControlGroup, Mixed, Process};
                let modes = [
                    ("control-group", ControlGroup),
                    ("mixed", Mixed),
                    ("process", Process),
                    ("none", KillMode::None),
                ];
                unit.kill.mode = choice(value, &modes)?;
            }
            "KillSignal" => unit.kill.signal = signal_number(value)?,
            "FinalKillSignal" => unit.kill.final_signal = signal_number(value)?,
            "WatchdogSignal" => unit.kill.watchdog_signal = signal_number(value)?,
            "SendSIGHUP" => unit.kill.sends_hangup = switch(value)?,
            "SendSIGKILL" => unit.kill.sends_final_signal = switch(value)?,
            "RuntimeDirectoryPreserve" => unit.keeps_runtime_folders = switch(value)?,
            "MemoryMax" | "MemoryLimit" if ["", "infinity"].contains(&value) => unit.memory_limit = None,
            "MemoryMax" | "MemoryLimit" => unit.memory_limit = Some(syntax::bytes(value)?),
            "CPUQuota" => {
                unit.cpu_limit = Some((value.strip_suffix('%')?.parse::<f64>().ok()? * 10.0) as u32)
            }
            _ => return None,
        }
        Some(())
    }

    fn apply_to_execution(&mut self, key: &str, value: &str) -> Option<()> {
        let resolved = self.resolve(value);
        let list = self.list(value.trim_start_matches('~'));
        let execution = &mut self.unit.execution;
        let mode = u32::from_str_radix(value, 8).ok();
        let is_deferred = match key {
            "ProtectSystem" => switch(value).is_some() || ["full", "strict"].contains(&value),
            "ProtectHome" => switch(value).is_some() || ["read-only", "tmpfs"].contains(&value),
            "PrivateDevices" => switch(value).is_some(),
            _ => key.ends_with("DirectoryMode") && mode.is_some(),
        };
        match key {
            _ if is_deferred => _ = self.deferred.insert(key.to_owned(), value.to_owned()),
            "User" => execution.user = resolved?,
            "Group" => execution.group = resolved?,
            "SupplementaryGroups" => extend(&mut execution.groups, list?),
            "PermissionsStartOnly" => execution.has_privileged_helpers = switch(value)?,
            "WorkingDirectory" => {
                execution.working_directory = Some(optional(&resolved?)).filter(|it| !it.path.is_empty())
            }
            "UMask" => execution.umask = mode? & 0o777,
            "Environment" if value.is_empty() => execution.environment.clear(),
            "Environment" => {
                let pair = |word: &String| {
                    word.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()))
                };
                execution.environment.extend(list?.iter().filter_map(pair));
            }
            "EnvironmentFile" if value.is_empty() => execution.environment_files.clear(),
            "EnvironmentFile" if !value.contains(['*', '?']) => {
                execution.environment_files.push(optional(&resolved?))
            }
            "LimitNOFILE" => {
                let (soft, hard) = value.split_once(':').unwrap_or((value, value));
                let [soft, hard] =
                    [soft, hard].map(|it| if it == "infinity" { Some(u64::MAX) } else { it.parse().ok() });
                execution.open_files = soft.zip(hard)?;
            }
            "CapabilityBoundingSet" => {
                let names = list?;
                if names.is_empty() {
                    execution.bounding_capabilities.clear();
                }
                execution.bounding_capabilities.push((names, value.starts_with('~')));
            }
            "AmbientCapabilities" if !value.starts_with('~') => {
                extend(&mut execution.ambient_capabilities, list?)
            }
            "NoNewPrivileges" => execution.no_new_privileges = switch(value)?,
            "IgnoreSIGPIPE" => execution.ignores_broken_pipes = switch(value)?,
            "StandardInput" if value == "null" => {}
            // The log is reached by the name of its socket, also after `chroot`.
            "BindReadOnlyPaths" if list?.iter().all(|it| it.starts_with("/dev/log:")) => {}
            _ => return None,
        }
        Some(())
    }

    /// Returns the rules that `ProtectSystem`, `ProtectHome` and `PrivateDevices` stand for.
    fn implied_paths(&self) -> Vec<(String, Access)> {
        const HOMES: &str = "/home /root /run/user";
        let value = |key: &str| {
            let value = self.deferred.get(key).map_or("no", String::as_str);
            switch(value).map_or(value, |is_on| if is_on { "yes" } else { "no" })
        };
        let rules = [
            (value("ProtectSystem") != "no", "/usr /boot", Access::ReadOnly),
            (value("ProtectSystem") == "full", "/etc", Access::ReadOnly),
            (value("ProtectSystem") == "strict", "/", Access::ReadOnly),
            // Nearly all units with `strict` also have `PrivateTmp`.
            (value("ProtectSystem") == "strict", "/dev /proc /sys /tmp /var/tmp", Access::Writable),
            (value("ProtectHome") == "read-only", HOMES, Access::ReadOnly),
            (["yes", "tmpfs"].contains(&value("ProtectHome")), HOMES, Access::Hidden),
            (value("PrivateDevices") == "yes", "/dev/watchdog /dev/watchdog0", Access::Hidden),
        ];
        let active = rules.into_iter().filter(|(applies, ..)| *applies);
        active
            .flat_map(|(_, paths, access)| paths.split(' ').map(move |path| (path.to_owned(), access)))
            .collect()
    }

    fn finish(mut self) -> Unit {
        let mut paths = self.implied_paths();
        let unit = &mut self.unit;
        for (kind, above) in FOLDERS {
            let mode = self
                .deferred
                .get(&format!("{kind}DirectoryMode"))
                .and_then(|it| u32::from_str_radix(it, 8).ok());
            for name in self.folders.remove(&format!("{kind}Directory")).unwrap_or_default() {
                let path = format!("{above}/{name}");
                paths.push((path.clone(), Access::Writable));
                let variable = format!("{}_DIRECTORY", kind.to_uppercase());
                unit.folders.push(Folder { path, mode: mode.unwrap_or(0o755), variable });
            }
        }
        unit.execution.paths.splice(..0, paths);
        if unit.lines(Step::Start).is_empty() {
            unit.kind = Kind::Oneshot;
        }
        if unit.kind == Kind::Oneshot && !self.has_start_timeout {
            unit.start_timeout = None;
        }
        if unit.notify_access == NotifyAccess::None && (unit.kind == Kind::Notify || unit.watchdog.is_some())
        {
            unit.notify_access = NotifyAccess::Main;
        }
        self.unit
    }
}
