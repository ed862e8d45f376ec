//! Runs `rollout.sh` in a real shell, whose commands `docker`, `kubectl`, `ssh`, `git` and `sleep` act on the simulation.
//!
//! Each of these commands is a function. The functions pass their arguments on, and wait for the answer. The shell has an empty `PATH`, so it can
//! start no program of the host. No real file is patched, so the commands that restore a file's mode do nothing.

use super::deployment::MemberIndex;
use super::run::{self, Console};
use super::script::Script;
use super::settings::{self, Values};
use super::survey::Survey;
use super::{Deployment, docker, usual};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::text::shell_word;
use firedrill_engine::scenario::faults::{Answer, RunEnded};
use firedrill_engine::scenario::units::Span;
use std::fmt;
use std::io::{self, BufRead, BufReader, Read, Seek, Write};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

/// A request is the number of its fields, the two variables that `--env` can name, and the command, each with a zero byte.
/// An answer is a line with the exit code and the number of lines, and then those lines.
const BRIDGE: &str = r#"exec 8<&0 9>&1 < /dev/null >&2
bridge() {
  printf '%s\0' $(($# + 2)) "${FIREDRILL_PASSWORD-}" "${FIREDRILL_ARGUMENTS-}" "$@" >&9
  read -r bridge_code bridge_lines <&8 || exit 125
  while [ "$bridge_lines" -gt 0 ]; do
    IFS= read -r bridge_line <&8 && printf '%s\n' "$bridge_line"
    bridge_lines=$((bridge_lines - 1))
  done
  return "$bridge_code"
}
docker() { bridge docker "$@"; }
kubectl() { bridge kubectl "$@"; }
ssh() {
  bridge_input=
  while IFS= read -r bridge_line; do bridge_input="$bridge_input$bridge_line$newline"; done
  bridge ssh "$@" "$bridge_input"
}
git() { bridge git "$@"; }
sleep() { bridge sleep "$@"; }
stat() { echo 644 0:0; }
chown() { true; }
chmod() { true; }
"#;
/// A rehearsal has little data, so no check needs the script's own patience.
const PATIENCE: &str = "120";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Speed {
    Fast,
    /// The operator hesitates between the steps, and before each command that stops or starts a container.
    Slow,
}

impl Speed {
    fn hesitation(self) -> Span {
        if self == Speed::Slow { Span::secs(15) } else { Span::default() }
    }
}

impl fmt::Display for Speed {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(if *self == Speed::Slow { "a slow" } else { "a fast" })
    }
}

/// Returns the values after the script, and the figures of its run. The error says why the script has not finished.
pub(super) fn rehearse(
    deployment: &Arc<Deployment>,
    script: &Script,
    survey: &Survey,
    speed: Speed,
) -> Result<(Values, Measurement), String> {
    let script = script.clone();
    let before = survey.values.clone();
    let (values, measurement) = run::rehearse(deployment, move |console| {
        let mut shell = match Shell::start(&script, speed) {
            Ok(shell) => shell,
            Err(error) => return Ok(Err(format!("`/bin/sh` cannot run it: {error}"))),
        };
        let mut host = Host { console, speed, is_patched: false };
        while let Some(request) = shell.next_request() {
            shell.answer(&host.execute(&request)?);
        }
        if let Err(complaint) = shell.finish() {
            return Ok(Err(format!("with {speed} operator, {complaint}")));
        }
        // On Kubernetes, the script leaves the deployment of the patched files to the user.
        if console.deployment.is_on_kubernetes() {
            console.terminal.wait(speed.hesitation())?;
            if let Err(error) = usual::deploy(console)? {
                return Ok(Err(format!("`kubectl apply` failed ({error})")));
            }
        }
        Ok(Ok(settings::read_all(console, console.deployment, &before)?))
    })?;
    Ok((values?, measurement))
}

struct Shell {
    child: Child,
    requests: BufReader<std::process::ChildStdout>,
    output: std::fs::File,
}

impl Shell {
    fn start(script: &Script, speed: Speed) -> io::Result<Shell> {
        let output = tempfile::tempfile()?;
        let mut child = Command::new("/bin/sh")
            .args(["-c", &format!("{BRIDGE}{}", script.text), "rollout.sh"])
            .env_clear()
            .envs([("PATH", "/dev/null"), ("PATIENCE", PATIENCE)])
            .env("PAUSE", speed.hesitation().0.as_secs().to_string())
            .envs(script.variables.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(output.try_clone()?)
            .spawn()?;
        let requests = BufReader::new(child.stdout.take().expect("it is a pipe"));
        Ok(Shell { child, requests, output })
    }

    fn next_field(&mut self) -> Option<String> {
        let mut bytes = Vec::new();
        self.requests.read_until(0, &mut bytes).ok()?;
        bytes.pop()?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    fn next_request(&mut self) -> Option<Vec<String>> {
        let count: usize = self.next_field()?.parse().ok()?;
        (0..count).map(|_| self.next_field()).collect()
    }

    fn answer(&mut self, answer: &Answer) {
        let (Ok(text) | Err(text)) = answer;
        let lines: String = text.lines().map(|line| format!("{line}\n")).collect();
        let message = format!("{} {}\n{lines}", u8::from(answer.is_err()), text.lines().count());
        // A shell that has gone sends no further request, and `finish` reports it.
        let _ = self.child.stdin.as_mut().expect("it is a pipe").write_all(message.as_bytes());
    }

    /// The error is the script's own complaint.
    fn finish(&mut self) -> Result<(), String> {
        if self.child.wait().is_ok_and(|status| status.success()) {
            return Ok(());
        }
        let mut output = String::new();
        let _ = self.output.rewind().and_then(|()| self.output.read_to_string(&mut output));
        let complaint = output.lines().find_map(|line| line.strip_prefix("error: "));
        Err(complaint.or(output.lines().last()).unwrap_or("the shell has failed").to_owned())
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The machine on which the script runs.
struct Host<'a, 'b> {
    console: &'a mut Console<'b>,
    speed: Speed,
    is_patched: bool,
}

impl Host<'_, '_> {
    /// Knows exactly the commands that the script's templates use, and refuses any other.
    fn execute(&mut self, request: &[String]) -> Result<Answer, RunEnded> {
        let words: Vec<&str> = request.iter().map(String::as_str).collect();
        let [password, arguments, command @ ..] = &words[..] else { return Ok(unknown(&words)) };
        match command {
            ["sleep", seconds] => {
                self.console.terminal.wait(Span::secs(seconds.parse().unwrap_or_default()))?;
                Ok(Ok(String::new()))
            }
            ["git", "apply", options @ .., _] => Ok(self.apply(options)),
            ["docker", "inspect", "--format", _, container] => {
                let member =
                    self.console.deployment.members.iter().find(|member| member.name() == *container);
                Ok(member.map(|it| it.container.arguments.join("\n")).ok_or("no such container".to_owned()))
            }
            ["docker", "compose", rest @ ..] => {
                let [password, arguments] = [password, arguments].map(|value| shell_word(value));
                self.compose(
                    rest,
                    &format!("export FIREDRILL_PASSWORD={password} FIREDRILL_ARGUMENTS={arguments}"),
                )
            }
            ["ssh", host, "sudo", "-n", words @ .., input] => self.on_host(host, words, input),
            ["kubectl", "exec", "--namespace", _, pod, "--container", name, "--", "sh", "-c", text] => {
                let found = self.console.deployment.members_with(|member| {
                    member.node.machine.as_deref() == Some(pod) && member.name_in_pod == *name
                });
                self.exec(found.first().copied(), "export FIREDRILL_PASSWORD=", text)
            }
            ["kubectl", "get", "pod", "--namespace", _, pod] => {
                let members =
                    self.console.deployment.members_with(|it| it.node.machine.as_deref() == Some(pod));
                Ok(if members.is_empty() { Err("not found".to_owned()) } else { Ok(String::new()) })
            }
            _ => Ok(unknown(command)),
        }
    }

    fn apply(&mut self, options: &[&str]) -> Answer {
        if options.contains(&"--reverse") != self.is_patched {
            return Err("the patch does not apply".to_owned());
        }
        self.is_patched ^= !options.contains(&"--check");
        Ok(String::new())
    }

    fn exec(&mut self, member: Option<MemberIndex>, variables: &str, text: &str) -> Result<Answer, RunEnded> {
        let Some(member) = member else { return Ok(Err("no such container".to_owned())) };
        // Starting the client and entering the container takes about this long.
        self.console.terminal.wait(Span::millis(100))?;
        self.console.run_plain(member, &format!("{variables}\n{text}"))
    }

    fn on_host(&mut self, host: &str, words: &[&str], input: &str) -> Result<Answer, RunEnded> {
        let members = self.console.deployment.members_with(|member| {
            let unit = member.container.unit.as_ref().map(|unit| shell_word(&unit.name));
            member.node.machine.as_deref() == Some(host) && unit.as_deref() == words.last().copied()
        });
        match words {
            ["-u", _, "sh", "-c", _, _] => {
                let (password, text) = input.split_once('\n').unwrap_or_default();
                let variables = format!("export FIREDRILL_PASSWORD={}", shell_word(password));
                return self.exec(members.first().copied(), &variables, text);
            }
            // The simulated hosts were made from the very files that the script finds, and a unit gets the new ones when it starts.
            ["true" | "cmp" | "cp" | "tee", ..] | ["systemctl", "daemon-reload"] => {}
            ["systemctl", "is-active", "--quiet", _] if members.iter().any(|it| self.console.is_up(*it)) => {}
            ["systemctl", "is-active", "--quiet", _] => return Ok(Err(String::new())),
            ["systemctl", "stop", _] => {
                self.console.terminal.wait(self.speed.hesitation())?;
                docker::stop(self.console, &members)?;
            }
            ["systemctl", "start", _] => docker::recreate(self.console, &members, self.is_patched)?,
            _ => return Ok(unknown(words)),
        }
        Ok(Ok(String::new()))
    }

    fn compose(&mut self, mut words: &[&str], variables: &str) -> Result<Answer, RunEnded> {
        while let ["--file" | "--env-file" | "--profile", _, rest @ ..] = words {
            words = rest;
        }
        let deployment = self.console.deployment;
        match words {
            ["exec", "-T", "--index", number, "--env", _, "--env", _, service, "sh", "-c", text] => {
                let mut containers = deployment.containers_of(service).into_iter();
                let member =
                    containers.find(|at| deployment.members[*at].container.number.to_string() == *number);
                return self.exec(member, variables, text);
            }
            ["ps", "--all", "--quiet", service] => {
                return Ok(Ok(deployment.names_of(&deployment.containers_of(service)).join("\n")));
            }
            ["ps", "--quiet", service] => {
                let mut running = deployment.containers_of(service);
                running.retain(|member| self.console.is_up(*member));
                return Ok(Ok(deployment.names_of(&running).join("\n")));
            }
            ["version"] => {}
            // The simulated containers were created from the very files that the script finds.
            ["up", "--detach", "--no-deps", "--dry-run", ..] => {}
            ["stop", service] => {
                self.console.terminal.wait(self.speed.hesitation())?;
                docker::stop(self.console, &deployment.containers_of(service))?;
            }
            // The real command with `--wait` also waits for the health check, so the rehearsal continues earlier than it.
            ["up", "--detach", "--no-deps", "--force-recreate", .., service] => {
                self.console.terminal.wait(self.speed.hesitation())?;
                docker::recreate(self.console, &deployment.containers_of(service), self.is_patched)?;
            }
            _ => return Ok(unknown(words)),
        }
        Ok(Ok(String::new()))
    }
}

fn unknown(words: &[&str]) -> Answer {
    Err(format!("the simulation has no command `{}`", words.first().unwrap_or(&"")))
}
