//! Starts the commands of a unit with their variables and folders, as `systemd.exec(5)` describes.

use crate::linux::{Invocation, NOTIFY_SOCKET};
use crate::world::{BinaryWorld, Purpose};
use crate::{Command, HostEntry};
use firedrill_containers::signals::signal_name;
use firedrill_containers::systemd::{Line, NotifyAccess, Privilege, Status, Step, environment_file};
use std::collections::BTreeMap;

const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const EXIT_EXEC: u8 = 203;

impl BinaryWorld {
    /// The error is the path of an `EnvironmentFile` that is missing.
    pub(super) fn variables_of_unit(&mut self, node: usize) -> Result<BTreeMap<String, String>, String> {
        let unit = self.unit(node);
        let execution = &unit.execution;
        let mut all = BTreeMap::new();
        let mut set = |name: &str, value: &str| _ = all.insert(name.to_owned(), value.to_owned());
        set("PATH", PATH);
        set("LANG", "C.UTF-8");
        set("INVOCATION_ID", &format!("{:016x}{node:016x}", self.shared.units[&node].recent_starts.0));
        if let Some([home, shell]) = self.shared.linux.login_of(node, &execution.user) {
            for (name, value) in
                [("USER", &execution.user), ("LOGNAME", &execution.user), ("HOME", &home), ("SHELL", &shell)]
            {
                set(name, value);
            }
        }
        if unit.notify_access != NotifyAccess::None {
            set("NOTIFY_SOCKET", NOTIFY_SOCKET);
        }
        unit.watchdog.iter().for_each(|time| set("WATCHDOG_USEC", &time.as_micros().to_string()));
        unit.pid_file.iter().for_each(|path| set("PIDFILE", path));
        for folder in &unit.folders {
            let alike = unit.folders.iter().filter(|it| it.variable == folder.variable);
            set(&folder.variable, &Vec::from_iter(alike.map(|it| it.path.as_str())).join(":"));
        }
        all.extend(execution.environment.clone());
        for file in &execution.environment_files {
            match self.shared.linux.read_file(node, &file.path) {
                Some(bytes) => all.extend(environment_file(&String::from_utf8_lossy(&bytes))),
                None if file.may_be_missing => {}
                None => return Err(file.path.clone()),
            }
        }
        Ok(all)
    }

    /// The variables that tell a command about the main process.
    fn state_in_variables(&self, node: usize, step: Step) -> Vec<(&'static str, String)> {
        let own = &self.shared.units[&node];
        let mut all = Vec::from_iter(own.main.map(|pid| ("MAINPID", pid.to_string())));
        if matches!(step, Step::Stop | Step::StopPost) {
            all.push(("SERVICE_RESULT", own.outcome.name().to_owned()));
            all.extend(own.main_status.into_iter().flat_map(|status| match status {
                Status::Code(code) => [("EXIT_CODE", "exited".to_owned()), ("EXIT_STATUS", code.to_string())],
                Status::Signal(signal) => {
                    [("EXIT_CODE", "killed".to_owned()), ("EXIT_STATUS", signal_name(signal))]
                }
            }));
        }
        all
    }

    /// Returns the id of the new process. The error has an exit code if systemd would have failed only after its `fork`.
    pub(super) fn start_line(&mut self, node: usize, step: Step, line: &Line) -> Result<i32, Option<u8>> {
        let unit = self.unit(node);
        let execution = &unit.execution;
        let mut environment = self.variables_of_unit(node).map_err(|path| {
            self.log_of_manager(node, &format!("Failed to load environment files: {path} does not exist."));
            None
        })?;
        environment.extend(
            self.state_in_variables(node, step).into_iter().map(|(name, value)| (name.to_owned(), value)),
        );
        let command = Command {
            words: line.arguments(&environment),
            path: Some(line.program.clone()),
            environment,
            shown_as: None,
        };
        let is_helper = execution.has_privileged_helpers && step != Step::Start;
        let how =
            Invocation { execution, privilege: if is_helper { Privilege::Full } else { line.privilege } };
        let linux = &mut self.shared.linux;
        let prepared = unit.folders.iter().try_for_each(|folder| {
            let is_roots = folder.path.starts_with("/etc/");
            let [user, group] = [&execution.user, &execution.group]
                .map(|it| if is_roots { String::new() } else { it.clone() });
            linux.prepare_entry(
                node,
                &HostEntry {
                    path: folder.path.clone(),
                    is_folder: true,
                    user,
                    group,
                    mode: Some(folder.mode),
                },
            )
        });
        match prepared.and_then(|()| linux.start_in_unit(node, &command, how)) {
            Ok((job, pid)) => {
                self.jobs.insert(job, Purpose::Program(node));
                self.supervised(node).group.push(job);
                Ok(pid)
            }
            Err(error) => {
                self.log_of_manager(node, &format!("Failed to execute {}: {error}", line.program));
                Err(Some(EXIT_EXEC))
            }
        }
    }

    pub(super) fn remove_runtime_files(&mut self, node: usize) {
        let unit = self.unit(node);
        let runtime = unit
            .folders
            .iter()
            .map(|it| &it.path)
            .filter(|it| it.starts_with("/run/") && !unit.keeps_runtime_folders);
        unit.pid_file.iter().chain(runtime).for_each(|path| self.shared.linux.remove_path(node, path));
    }
}
