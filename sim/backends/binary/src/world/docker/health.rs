//! Runs health checks as Moby's `daemon/health.go` does. Only dependencies wait for the result: Docker restarts no unhealthy
//! container.

use super::Chore;
use crate::linux::JobId;
use crate::world::{BinaryWorld, Purpose};
use crate::{Exit, HealthCheck};
use firedrill_checkers::record::Sentence;
use firedrill_contract::{Observation, Shard};

const OUTPUT_MAX: usize = 4_096;

#[derive(Clone, Default)]
pub(super) struct Health {
    /// It is `None` in Docker's state `starting`.
    pub(super) verdict: Option<bool>,
    failures: u32,
    /// The present check began in the start period.
    is_excused: bool,
    output: Vec<u8>,
    last_failure: String,
}

impl Health {
    /// Continues a sentence that begins with the container's name.
    pub(super) fn complaint(&self) -> String {
        Sentence::Unhealthy.with(&[&self.last_failure])
    }
}

impl BinaryWorld {
    /// The check of a running container, and whether that is still starting within its start period.
    fn health_check_of(&self, node: usize) -> Option<(HealthCheck, bool)> {
        let managed = &self.shared.containers[&node];
        let check = managed.spec.health_check.clone()?;
        if !self.takes_commands(node) {
            return None;
        }
        let is_early =
            u128::from(self.shared.linux.now() - managed.started_at) < check.start_period.as_nanos();
        Some((check, is_early && managed.health.verdict.is_none()))
    }

    pub(super) fn plan_health_check(&mut self, node: usize) {
        if let Some((check, is_starting)) = self.health_check_of(node)
            && self.shared.real_time.is_none()
        {
            self.plan_chore(
                node,
                if is_starting { check.start_interval } else { check.interval },
                Chore::CheckHealth,
            );
        }
    }

    pub(super) fn check_health(&mut self, node: usize) {
        let Some((check, is_starting)) = self.health_check_of(node) else { return };
        // Docker does not check a paused container either.
        if self.shared.linux.is_paused(node) {
            return self.plan_health_check(node);
        }
        self.managed(node).health.is_excused = is_starting;
        match self.shared.linux.start_job(node, &check.command, false) {
            Ok(job) => {
                self.jobs.insert(job, Purpose::Health(node));
                self.plan_chore(node, check.timeout, Chore::GiveUpCheck(job));
            }
            Err(error) => {
                self.judge_health(node, Some(format!("cannot run `{}`: {error}", check.command.program())))
            }
        }
    }

    pub(in crate::world) fn read_health_output(&mut self, node: usize, bytes: &[u8]) {
        let output = &mut self.managed(node).health.output;
        output.extend(bytes.iter().take(OUTPUT_MAX - output.len()));
    }

    /// A check has ended, or has run out of time.
    pub(in crate::world) fn finish_health_check(&mut self, node: usize, job: JobId, exit: Option<Exit>) {
        if self.jobs.remove(&job).is_none() {
            return;
        }
        let output =
            String::from_utf8_lossy(&std::mem::take(&mut self.managed(node).health.output)).into_owned();
        let last_line = output.trim_end().lines().last().map(|line| format!(": {line}"));
        let failure = match exit {
            Some(Exit::Code(0)) => None,
            Some(exit) => Some(format!("ended with {exit}{}", last_line.unwrap_or_default())),
            None => {
                self.shared.linux.kill_leader(job);
                Some("timed out".to_owned())
            }
        };
        self.judge_health(node, failure);
    }

    fn judge_health(&mut self, node: usize, failure: Option<String>) {
        let Some((check, _)) = self.health_check_of(node) else { return };
        let health = &mut self.managed(node).health;
        let before = health.verdict;
        match failure {
            None => {
                health.verdict = Some(true);
                health.failures = 0;
            }
            Some(_) if health.is_excused => {}
            Some(failure) => {
                health.failures += 1;
                health.last_failure = failure;
                if health.failures >= check.retries {
                    health.verdict = Some(false);
                }
            }
        }
        if health.verdict != before {
            self.announce_health(node);
            self.start_due_containers();
        }
        self.plan_health_check(node);
    }

    fn announce_health(&mut self, node: usize) {
        let health = &self.managed(node).health;
        let note =
            if health.verdict == Some(true) { Sentence::Healthy.with(&[]) } else { health.complaint() };
        self.announce(node, Shard(0), Observation::Note(note));
    }

    /// A real engine has changed its verdict on a container.
    pub(in crate::world) fn see_real_health(&mut self, node: usize, verdict: Result<(), String>) {
        let health = &mut self.managed(node).health;
        health.verdict = Some(verdict.is_ok());
        health.last_failure = verdict.err().map(|output| format!("failed: {output}")).unwrap_or_default();
        self.announce_health(node);
    }
}
