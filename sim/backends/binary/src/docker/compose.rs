//! Calls the real Compose, to read the user's files and to start their copy.

use crate::docker::api::Api;
use crate::docker::{Request, Result};
use firedrill_simulator::activity;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{Read, Seek, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

const QUOTED_LINES: usize = 3;
const ENDS_WITHIN: Duration = Duration::from_secs(900);

#[derive(Clone)]
pub(crate) struct Compose {
    words: &'static [&'static str],
    pub(crate) release: &'static str,
    variables: BTreeMap<String, String>,
}

impl Compose {
    pub(crate) fn find(api: &Api, request: &Request) -> Result<Compose> {
        static FOUND: OnceLock<Option<(&[&str], String)>> = OnceLock::new();
        let with_release = |words: &'static [&'static str]| {
            let output =
                Command::new(words[0]).args(&words[1..]).args(["version", "--short"]).output().ok()?;
            let release = String::from_utf8_lossy(&output.stdout).trim().trim_start_matches('v').to_owned();
            // The first generation cannot print a project as JSON.
            (output.status.success() && !release.starts_with("1.")).then_some((words, release))
        };
        let found = FOUND.get_or_init(|| {
            with_release(&["docker", "compose"]).or_else(|| with_release(&["docker-compose"]))
        });
        let (words, release) = found
            .as_ref()
            .ok_or("neither `docker compose` nor `docker-compose` of release 2 or later is installed")?;
        let mut variables = request.variables.clone();
        variables.insert("DOCKER_HOST".to_owned(), api.host());
        Ok(Compose { words, release, variables })
    }

    fn command(&self) -> Command {
        let mut command = Command::new(self.words[0]);
        command
            .args(&self.words[1..])
            .args(["--ansi", "never"])
            .envs(&self.variables)
            .env_remove("DOCKER_CONTEXT");
        command
    }

    /// Returns the project with all its files merged and its variables replaced.
    pub(crate) fn read(&self, request: &Request) -> Result<Value> {
        let mut command = self.command();
        let lists = [
            ("--file", &request.files),
            ("--env-file", &request.env_files),
            ("--profile", &request.profiles),
        ];
        for (flag, values) in lists {
            values.iter().for_each(|value| _ = command.arg(format!("{flag}={value}")));
        }
        let output = run(command.args(["config", "--format", "json"]), "config", b"")?;
        serde_json::from_str(&output)
            .map_err(|error| format!("`docker compose config` printed no JSON: {error}"))
    }

    /// Starts the missing containers of one service, or else the whole project. That holds passwords, so it is never written to a file.
    pub(crate) fn up(&self, project: &Value, folder: &Path, service: Option<&str>) -> Result<()> {
        let mut command = self.command();
        let own = self
            .variables
            .keys()
            .cloned()
            .chain(std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()));
        own.filter(|name| name.starts_with("COMPOSE_")).for_each(|name| _ = command.env_remove(name));
        command.current_dir(folder).args(["--file=-", "up", "--detach", "--no-build", "--no-recreate"]);
        command.args(service.into_iter().flat_map(|service| ["--no-deps", "--", service]));
        run(&mut command, "up", project.to_string().as_bytes()).map(drop)
    }
}

/// Returns the standard output. An interrupt ends the command, which may wait for a health check without limit.
fn run(command: &mut Command, name: &str, input: &[u8]) -> Result<String> {
    let failed = |error: std::io::Error| format!("cannot run `docker compose {name}`: {error}");
    let mut files = [tempfile::tempfile().map_err(failed)?, tempfile::tempfile().map_err(failed)?];
    command.stderr(files[1].try_clone().map_err(failed)?);
    // The program `docker` runs Compose as its child, so both get a group that can be ended.
    command.process_group(0);
    let began = Instant::now();
    let mut child = command
        .stdout(files[0].try_clone().map_err(failed)?)
        .stdin(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    // A command that ends without reading its input says why.
    let _ = child.stdin.take().map(|mut stdin| stdin.write_all(input));
    let status = loop {
        match child.try_wait().map_err(failed)? {
            Some(status) => break status,
            None if activity::is_stopped() || began.elapsed() > ENDS_WITHIN => {
                _ = kill_process_group(Pid::from_child(&child), Signal::KILL)
            }
            None => {}
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    let [output, errors] = files.each_mut().map(|file| {
        let mut bytes = Vec::new();
        let _ = file.rewind().and_then(|()| file.read_to_end(&mut bytes));
        String::from_utf8_lossy(&bytes).into_owned()
    });
    let lines = Vec::from_iter(errors.lines().map(str::trim).filter(|line| !line.is_empty()));
    match status.success() {
        true => Ok(output),
        false => Err(format!(
            "`docker compose {name}` has {}. Its last lines:\n  {}",
            if began.elapsed() > ENDS_WITHIN { "not ended within 15 minutes" } else { "failed" },
            lines[lines.len().saturating_sub(QUOTED_LINES)..].join("\n  ")
        )),
    }
}
