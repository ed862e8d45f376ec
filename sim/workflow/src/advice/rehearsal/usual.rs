//! Deploys the changes as users do: they apply the patch, and run `docker compose up -d` or `kubectl apply`.
//!
//! Neither command restarts a container whose files alone have changed. Something restarts it sooner or later, so the rehearsal does.

use super::deployment::{Deployment, Member, MemberIndex, Platform};
use super::judge::{self, Effect, Harm};
use super::run::{self, Console, until};
use super::settings::{self, Values};
use super::survey::Survey;
use super::{Objection, docker};
use firedrill_checkers::text::{listed, shell_word};
use firedrill_deployments::kubernetes::{ChangedObject, OPERATOR_QUIET};
use firedrill_engine::scenario::faults::RunEnded;
use firedrill_engine::scenario::units::Span;
use firedrill_engine::topology::NodeRole;
use firedrill_reports::result::rehearsal::Verdict;
use std::sync::Arc;

/// Kubernetes may take this long to replace a pod, or all pods of a workload.
const ROLLOUT_WITHIN: Span = Span::secs(600);

/// The result of the usual way.
pub(super) struct Usual {
    pub(super) survey: Survey,
    pub(super) values: Values,
    pub(super) harms: Vec<Harm>,
    pub(super) write_gap_ms: Option<f64>,
    /// The error with which `kubectl apply` has refused the changes.
    refusal: Option<String>,
    /// The harm of the same restarts without the changes. It is measured only if there are `harms`.
    harms_without_changes: Vec<Harm>,
}

impl Usual {
    /// The error is the reason why the run shows nothing.
    pub(super) fn rehearse(deployment: &Arc<Deployment>) -> Result<Usual, String> {
        let ((survey, deployed, values), measurement) = run::rehearse(deployment, |console| {
            let deployment = console.deployment;
            let survey = Survey::take(console, deployment)?;
            let deployed = deploy(console)?;
            let values = settings::read_all(console, deployment, &survey.values)?;
            Ok((survey, deployed, values))
        })?;
        let harms = Harm::of(&measurement);
        let mut harms_without_changes = Vec::new();
        if harms.is_empty() {
            judge::require_evidence(&measurement)?;
        } else if let Ok(restarted) = deployed.clone() {
            let control = run::rehearse(deployment, move |console| restart(console, &restarted));
            harms_without_changes =
                control.map(|((), measurement)| Harm::of(&measurement)).unwrap_or_default();
        }
        let write_gap_ms = measurement.rto.write_gap.map(|gap| gap.ms);
        Ok(Usual { survey, values, harms, write_gap_ms, refusal: deployed.err(), harms_without_changes })
    }

    /// Whether the same restarts do about this harm without the changes.
    pub(super) fn is_usual(&self, harm: &Harm) -> bool {
        self.harms_without_changes.iter().any(|usual| harm.is_like(usual))
    }

    pub(super) fn harm_of_changes(&self) -> Option<&Harm> {
        self.harms.iter().find(|harm| !self.is_usual(harm))
    }

    /// Returns an entry for each change. One run cannot tell which change has done the harm, so that counts against all.
    pub(super) fn objections(&self, deployment: &Deployment) -> Vec<Option<Objection>> {
        let objection = |change| {
            if let Some(harm) = self.harm_of_changes() {
                return Some(Objection {
                    verdict: Verdict::Harmful,
                    reason: harm.to_string(),
                    is_unsafe: true,
                });
            }
            let refusal = self.refusal.as_ref().map(|error| format!("`kubectl apply` failed ({error})"));
            let reason =
                refusal.or(Effect::of(change, deployment, &self.survey.values, &self.values).missing)?;
            Some(Objection { verdict: Verdict::NoEffect, reason, is_unsafe: self.refusal.is_some() })
        };
        (0..deployment.changes).map(objection).collect()
    }

    /// Says why the usual command is not enough, although the changes themselves do no harm.
    pub(super) fn need_for_steps(&self, deployment: &Deployment) -> Option<String> {
        // No script changes how Kubernetes replaces its pods.
        let avoidable = self.harms.iter().find(|harm| !deployment.is_on_kubernetes() || !harm.is_slight());
        if let Some(harm) = avoidable {
            return Some(format!("{harm}, as it does without the patch"));
        }
        let unaware = deployment.names_of(&unaware_members(deployment));
        (!unaware.is_empty()).then(|| format!("{} kept running with the old files", listed(&unaware)))
    }
}

/// Returns the members that see their changed files only after a restart, which the usual command does not cause.
fn unaware_members(deployment: &Deployment) -> Vec<MemberIndex> {
    if matches!(&deployment.platform, Platform::Kubernetes(objects) if !objects.iter().any(|it| it.is_configuration))
    {
        return Vec::new();
    }
    deployment.members_with(|member| member.is_changed() && !member.has_new_definition())
}

/// Returns the steps of the usual way as instructions.
pub(super) fn steps(deployment: &Deployment, has_patch: bool) -> Vec<String> {
    let unaware = unaware_members(deployment);
    let first = if has_patch { "apply the patch" } else { "make the changes in your files" };
    let mut steps = vec![first.to_owned()];
    match &deployment.platform {
        Platform::Compose(_) if deployment.is_on_hosts() => {
            let services = listed(&deployment.names_of(&deployment.members_with(Member::is_changed)));
            steps.push(format!("stop {services}, copy the patched files to their hosts, run `systemctl daemon-reload`, and start them"));
        }
        Platform::Compose(_) if unaware.is_empty() => steps.push("run `docker compose up -d`".to_owned()),
        Platform::Compose(_) => {
            let services = deployment.services_of(&deployment.members_with(Member::is_changed)).join(" ");
            steps.push(format!("run `docker compose up -d --no-deps --force-recreate {services}`"));
        }
        Platform::Kubernetes(_) => {
            steps.push("deploy the manifests as `kubectl apply` does".to_owned());
            if !unaware.is_empty() {
                let pods = listed(&deployment.names_of(&pods_in_turn(deployment, &unaware)));
                steps.push(format!("delete {pods} in turn, each when the pod before it is ready"));
            }
        }
    }
    steps
}

/// Deploys the changed files, and returns the members that it has restarted. The inner error is that of `kubectl apply`.
pub(super) fn deploy(console: &mut Console<'_>) -> Result<Result<Vec<MemberIndex>, String>, RunEnded> {
    let deployment = console.deployment;
    let Platform::Kubernetes(objects) = &deployment.platform else {
        let changed = deployment.members_with(Member::is_changed);
        docker::recreate(console, &changed, true)?;
        return Ok(Ok(changed));
    };
    let before = starts(console);
    if let Err(error) = apply(console, objects)? {
        return Ok(Err(error));
    }
    let restarted = |console: &Console<'_>| -> Vec<MemberIndex> {
        let now = starts(console);
        (0..now.len()).filter(|member| now[*member] > before[*member]).collect()
    };
    let mut unaware = unaware_members(deployment);
    unaware.retain(|member| !restarted(console).contains(member));
    restart(console, &unaware)?;
    Ok(Ok(restarted(console)))
}

fn starts(console: &Console<'_>) -> Vec<u32> {
    let members = 0..console.deployment.members.len();
    members.map(|member| console.terminal.view().starts(console.node(member))).collect()
}

/// Applies the objects with the real `kubectl`, and waits until the pods have been replaced.
fn apply(console: &mut Console<'_>, objects: &[ChangedObject]) -> Result<Result<(), String>, RunEnded> {
    for ChangedObject { namespace, manifest, .. } in objects {
        let command =
            format!("apply --namespace {} --filename - <<'END'\n{manifest}\nEND", shell_word(namespace));
        if let Err(error) = console.kubectl(0, &command)? {
            return Ok(Err(error));
        }
    }
    for ChangedObject { namespace, workload, .. } in objects {
        if let Some(workload) = workload {
            let seconds = ROLLOUT_WITHIN.0.as_secs();
            // The recovery check judges a rollout that does not finish.
            let _ = console.kubectl(
                0,
                &format!("rollout status --namespace {namespace} {workload} --timeout {seconds}s"),
            )?;
        }
    }
    // No workload shows the progress of an operator.
    if console.deployment.members.iter().any(|member| member.node.role == NodeRole::Operator) {
        for _ in 0..ROLLOUT_WITHIN.0.as_secs() / OPERATOR_QUIET.as_secs() {
            let before = starts(console);
            console.terminal.wait(Span(OPERATOR_QUIET))?;
            if starts(console) == before {
                break;
            }
        }
    }
    Ok(Ok(()))
}

/// Returns one member of each pod, in the order of a rolling update.
fn pods_in_turn(deployment: &Deployment, members: &[MemberIndex]) -> Vec<MemberIndex> {
    let mut pods = members.to_vec();
    pods.dedup_by_key(|member| deployment.members[*member].node.machine.clone());
    pods.reverse();
    pods
}

/// Replaces these members without changing any file.
fn restart(console: &mut Console<'_>, members: &[MemberIndex]) -> Result<(), RunEnded> {
    if !console.deployment.is_on_kubernetes() {
        return docker::recreate(console, members, false);
    }
    for member in pods_in_turn(console.deployment, members) {
        let before = starts(console)[member];
        let _ = console.kubectl(member, "delete --namespace $NAMESPACE --wait=false pod/$POD")?;
        until(console, ROLLOUT_WITHIN, |console| Ok(starts(console)[member] > before))?;
        let seconds = ROLLOUT_WITHIN.0.as_secs();
        let wait = format!("wait --for condition=Ready --namespace $NAMESPACE pod/$POD --timeout {seconds}s");
        if console.kubectl(member, &wait)?.is_err() {
            break;
        }
    }
    Ok(())
}
