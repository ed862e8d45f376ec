//! Answers the calls of `systemctl` that scripts make. Any other call makes the run inconclusive.

use super::jobs::Job;
use super::service::State;
use crate::world::BinaryWorld;
use firedrill_containers::signals::signal_number;
use firedrill_containers::systemd::{Outcome, Step, full_name};

/// These verbs need no privilege.
const QUESTIONS: [&str; 6] = ["is-active", "is-failed", "is-enabled", "status", "show", "check"];

#[derive(Default)]
struct Request<'a> {
    verb: &'a str,
    units: Vec<&'a str>,
    is_quiet: bool,
    does_not_wait: bool,
    only_values: bool,
    only_main: bool,
    properties: Vec<&'a str>,
    signal: &'a str,
}

impl<'a> Request<'a> {
    /// Returns `None` for an unknown option.
    fn parse(words: &'a [String]) -> Option<Request<'a>> {
        let mut request = Request::default();
        let mut words = words.iter().map(String::as_str);
        while let Some(word) = words.next() {
            let (option, attached) =
                word.split_once('=').map_or((word, None), |(option, value)| (option, Some(value)));
            let mut value = || attached.or_else(|| words.next());
            match option {
                "-q" | "--quiet" => request.is_quiet = true,
                "--no-block" => request.does_not_wait = true,
                "--value" => request.only_values = true,
                "-p" | "--property" => request.properties.extend(value()?.split(',')),
                "-s" | "--signal" => request.signal = value()?,
                "--kill-who" | "--kill-whom" => request.only_main = value()? == "main",
                "--system" | "--no-pager" | "--no-ask-password" | "-l" | "--full" => {}
                _ if option.starts_with('-') => return None,
                _ if request.verb.is_empty() => request.verb = word,
                _ => request.units.push(word),
            }
        }
        Some(request)
    }
}

impl BinaryWorld {
    fn active_state(&self, node: usize) -> &'static str {
        let own = &self.shared.units[&node];
        match own.state {
            State::Dead if own.outcome.is_failure() => "failed",
            State::Dead => "inactive",
            State::Reloading => "reloading",
            state if state.is_active() => "active",
            state if state.is_stopping() => "deactivating",
            _ => "activating",
        }
    }

    fn property(&self, node: usize, name: &str) -> Option<String> {
        let own = &self.shared.units[&node];
        Some(match (name, own.state) {
            ("ActiveState", _) | ("SubState", State::Dead)
                if own.outcome.is_failure() || name == "ActiveState" =>
            {
                self.active_state(node).to_owned()
            }
            ("SubState", State::Dead) => "dead".to_owned(),
            ("SubState", State::Running) => "running".to_owned(),
            ("SubState", State::Exited) => "exited".to_owned(),
            ("SubState", State::AwaitingRestart) => "auto-restart".to_owned(),
            ("SubState", state) => if state.is_stopping() { "stop" } else { "start" }.to_owned(),
            ("MainPID", _) => own.main.unwrap_or(0).to_string(),
            ("Result", _) => own.outcome.name().to_owned(),
            ("NRestarts", _) => own.restarts.to_string(),
            _ => return None,
        })
    }

    pub(super) fn serve_systemctl(&mut self, caller: usize, pid: i32, words: &[String], is_root: bool) {
        if Request::parse(words)
            .and_then(|request| self.serve_request(caller, pid, &request, is_root))
            .is_none()
        {
            let what = format!(
                "runs `systemctl {}`, which is not simulated. Each unit that a script names must be among the `units` of its host",
                words.join(" ")
            );
            self.fail(caller, &what);
        }
    }

    fn serve_request(&mut self, caller: usize, pid: i32, request: &Request<'_>, is_root: bool) -> Option<()> {
        let named = |name: &&str| {
            self.units_beside(caller)
                .into_iter()
                .find(|it| self.service(*it).unit.is_called(&full_name(name)))
        };
        let nodes = request.units.iter().map(named).collect::<Option<Vec<usize>>>()?;
        let (code, text) = if QUESTIONS.contains(&request.verb) {
            self.answer_question(request, &nodes)?
        } else if !is_root {
            (
                1,
                format!(
                    "Failed to {} {}: Interactive authentication required.\n",
                    request.verb,
                    request.units.join(" ")
                ),
            )
        } else {
            nodes.iter().try_for_each(|node| self.carry_out(request, *node))?;
            let waiting = Vec::from_iter(
                nodes.iter().filter(|it| !request.does_not_wait && self.shared.units[it].job.is_some()),
            );
            if !waiting.is_empty() {
                waiting.into_iter().for_each(|node| self.supervised(*node).waiters.push((caller, pid)));
                return Some(());
            }
            let cannot_reload = request.verb == "reload" && !request.does_not_wait;
            (u8::from(cannot_reload), String::new())
        };
        (!nodes.is_empty() || request.verb == "daemon-reload").then(|| {
            self.shared.linux.answer_systemctl(caller, pid, code, if request.is_quiet { "" } else { &text });
        })
    }

    fn answer_question(&self, request: &Request<'_>, nodes: &[usize]) -> Option<(u8, String)> {
        let mut text = String::new();
        let mut is_true = request.verb == "show";
        for node in nodes.iter().copied() {
            let state = self.active_state(node);
            let service = self.service(node);
            let (holds, line) = match request.verb {
                "is-failed" => (state == "failed", state.to_owned()),
                "is-enabled" => {
                    (service.is_enabled, if service.is_enabled { "enabled" } else { "disabled" }.to_owned())
                }
                "show" if request.properties.is_empty() => return None,
                "show" => {
                    let line = |name: &&str| {
                        let value = self.property(node, name)?;
                        Some(if request.only_values { value } else { format!("{name}={value}") })
                    };
                    (true, request.properties.iter().map(line).collect::<Option<Vec<_>>>()?.join("\n"))
                }
                verb => {
                    let status = format!(
                        "* {}\n     Active: {state} ({})",
                        service.unit.name,
                        self.property(node, "SubState")?
                    );
                    (
                        self.shared.units[&node].state.is_active(),
                        if verb == "status" { status } else { state.to_owned() },
                    )
                }
            };
            is_true |= holds;
            text += &(line + "\n");
        }
        let failure = if ["is-failed", "is-enabled"].contains(&request.verb) { 1 } else { 3 };
        Some((if is_true { 0 } else { failure }, text))
    }

    fn carry_out(&mut self, request: &Request<'_>, node: usize) -> Option<()> {
        let state = self.supervised(node).state;
        let can_reload = state.is_active() && !self.unit(node).lines(Step::Reload).is_empty();
        match request.verb {
            "start" => self.enqueue(node, Job::Start),
            "stop" => self.enqueue(node, Job::Stop),
            "reload" | "reload-or-restart" if can_reload => {
                let own = self.supervised(node);
                own.job = Some(Job::Reload);
                own.has_failed_job = false;
                self.run_step(node, Step::Reload, 0);
            }
            "restart" | "reload-or-restart" => self.enqueue(node, Job::Restart),
            "try-restart" | "condrestart" if !state.is_inactive() => self.enqueue(node, Job::Restart),
            "try-restart" | "condrestart" | "reload" => {}
            "reset-failed" => {
                let own = self.supervised(node);
                own.recent_starts.1 = 0;
                own.outcome = if state == State::Dead { Outcome::Success } else { own.outcome };
            }
            "kill" => {
                let signal = signal_number(request.signal)?;
                let main = self.supervised(node).main;
                for (pid, _) in self
                    .processes_of_unit(node)
                    .into_iter()
                    .filter(|(pid, _)| !request.only_main || main == Some(*pid))
                {
                    self.shared.linux.signal_process(node, pid, signal);
                }
            }
            _ => return None,
        }
        Some(())
    }

    /// Ends each `systemctl` that has waited for the job of this unit, unless it also waits for another one.
    pub(super) fn answer_waiters(&mut self, node: usize) {
        let has_failed = self.supervised(node).has_failed_job;
        for waiter @ (caller, pid) in std::mem::take(&mut self.supervised(node).waiters) {
            if has_failed || self.shared.units.values().all(|it| !it.waiters.contains(&waiter)) {
                self.shared.linux.answer_systemctl(caller, pid, has_failed.into(), "");
            }
        }
    }
}
