//! Starts the control plane and the nodes in their order, and then applies the manifests with the real `kubectl apply`.

use crate::api::Client;
use crate::control_plane::{
    API_SERVER, CERTIFICATE, CONTROLLER_MANAGER, ETCD, KEY, KUBECTL, LARGE_MANIFESTS, MANIFESTS, PROCESSES,
    SCHEDULER,
};
use crate::{SECOND, Settings, is_due};
use firedrill_binary::orchestration::{Handle, Runtime};
use serde_json::Value;
use std::time::Duration;

/// These errors pass when a custom resource's definition, its webhook or a default service account has become ready.
const PASSING_ERRORS: [&str; 3] =
    ["ensure CRDs are installed first", "failed calling webhook", "error looking up service account"];
/// The pauses between the attempts double, and add up to about two minutes.
const ATTEMPTS: u32 = 7;
const ERROR_LINES_MAX: usize = 8;

#[derive(Clone)]
pub(crate) enum Installation {
    New,
    AwaitsCertificate,
    AwaitsApiServer(Client),
    /// The next attempt begins at this time, or later when all nodes accept pods.
    AwaitsAttempt {
        attempts: u32,
        at: Duration,
        is_server_side: bool,
    },
    Applies {
        attempts: u32,
        command: Handle,
        is_server_side: bool,
    },
    Done,
}

impl Installation {
    pub(crate) fn has_api_server(&self) -> bool {
        matches!(self, Installation::AwaitsAttempt { .. } | Installation::Applies { .. } | Installation::Done)
    }

    pub(crate) fn step(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &Settings,
        nodes_accept_pods: impl Fn() -> bool,
    ) {
        while let Some(next) = self.next(runtime, settings, &nodes_accept_pods) {
            *self = next;
        }
    }

    fn next(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &Settings,
        nodes_accept_pods: &dyn Fn() -> bool,
    ) -> Option<Installation> {
        let kubectl = settings.process(KUBECTL);
        Some(match *self {
            Installation::New => {
                [ETCD, API_SERVER].iter().for_each(|name| runtime.start_node(settings.process(name)));
                Installation::AwaitsCertificate
            }
            Installation::AwaitsCertificate => {
                runtime.wake_at(runtime.now() + SECOND / 2);
                // The key is written last.
                for path in [KEY, CERTIFICATE] {
                    let bytes = runtime
                        .read_file(settings.process(API_SERVER), path)
                        .filter(|bytes| !bytes.is_empty())?;
                    [CONTROLLER_MANAGER, SCHEDULER, KUBECTL]
                        .iter()
                        .for_each(|name| runtime.put_file(settings.process(name), path, &bytes));
                }
                runtime.start_node(kubectl);
                Installation::AwaitsApiServer(Client::new(kubectl))
            }
            Installation::AwaitsApiServer(ref mut client) => {
                if !client.take_reply(runtime).is_some_and(|reply| reply.is_success()) {
                    if client.is_free(runtime) {
                        client.send(runtime, "GET", "/readyz", &Value::Null);
                    }
                    return None;
                }
                (0..PROCESSES.len() + usize::from(settings.nodes))
                    .for_each(|at| runtime.start_node(settings.first_process + at));
                let is_server_side = runtime.read_file(kubectl, LARGE_MANIFESTS).is_some();
                Installation::AwaitsAttempt { attempts: 0, at: Duration::ZERO, is_server_side }
            }
            Installation::AwaitsAttempt { attempts, at, is_server_side }
                if nodes_accept_pods() && is_due(runtime, at) =>
            {
                let file = if is_server_side { LARGE_MANIFESTS } else { MANIFESTS };
                let words =
                    ["kubectl", "apply", "--filename", file, &format!("--server-side={is_server_side}")];
                Installation::Applies {
                    attempts: attempts + 1,
                    command: runtime.exec(kubectl, words.map(str::to_owned).into()),
                    is_server_side,
                }
            }
            Installation::Applies { attempts, command, is_server_side } => {
                after_attempt(runtime, command, attempts, is_server_side)?
            }
            Installation::AwaitsAttempt { .. } | Installation::Done => return None,
        })
    }
}

/// Returns `None` while `kubectl apply` runs.
fn after_attempt(
    runtime: &mut dyn Runtime,
    command: Handle,
    attempts: u32,
    is_server_side: bool,
) -> Option<Installation> {
    let transfer = runtime.transfer(command);
    let result = transfer.end.clone()?;
    let output = String::from_utf8_lossy(&transfer.bytes).into_owned();
    runtime.close(command);
    let may_pass = PASSING_ERRORS.iter().any(|error| output.contains(error));
    if result.is_err() && may_pass && !has_removed_version(&output) && attempts < ATTEMPTS {
        let at = runtime.now() + SECOND * (1 << attempts);
        return Some(Installation::AwaitsAttempt { attempts, at, is_server_side });
    }
    if let Err(why) = result {
        runtime.abort(refusal(&why, &output));
    } else if is_server_side {
        return Some(Installation::AwaitsAttempt { attempts: 0, at: Duration::ZERO, is_server_side: false });
    }
    Some(Installation::Done)
}

/// No definition can bring back a version of one of Kubernetes' own groups.
fn has_removed_version(output: &str) -> bool {
    let groups = ["apps", "batch", "extensions", "policy", "networking.k8s.io", "rbac.authorization.k8s.io"];
    groups.iter().any(|group| output.contains(&format!("in version \"{group}/v1beta")))
}

fn refusal(why: &str, output: &str) -> String {
    let is_error = |line: &&str| {
        ![" created", " unchanged", " configured", "-applied"].iter().any(|end| line.ends_with(end))
    };
    let errors =
        output.lines().filter(is_error).filter(|line| !line.starts_with("Warning:")).take(ERROR_LINES_MAX);
    let errors = errors
        .flat_map(|line| ["\n  ", line])
        .collect::<String>()
        .replace(&format!("\"{MANIFESTS}\""), "the manifests");
    let errors = match has_removed_version(output) {
        true => {
            errors.replace(PASSING_ERRORS[0], "if Kubernetes has removed that version, update `apiVersion`")
        }
        false => errors,
    };
    format!(
        "`kubectl apply` has failed with {why}. Correct the manifests, add what they need, or leave out the objects that it names:{errors}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_version_is_not_taken_for_a_missing_definition() {
        let output =
            |version| format!("no matches for kind \"A\" in version \"{version}\"\n{}", PASSING_ERRORS[0]);
        assert!(refusal("exit code 1", &output("policy/v1beta1")).ends_with("update `apiVersion`"));
        assert!(!has_removed_version(&output("gateway.networking.k8s.io/v1beta1")));
    }
}
