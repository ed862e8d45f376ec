//! Waits until the Job or the Pod of a hook has ended, as `watchUntilReady` in Helm's `pkg/kube/client.go` does.

use super::{HOOK_TIMEOUT, Hook, pods};
use crate::api::Mirror;
use crate::object::Object;
use crate::{Slot, is_due, view};
use firedrill_binary::orchestration::Runtime;
use serde_json::Value;
use std::time::Duration;

#[derive(Clone)]
pub(super) struct RunningHook {
    pub(super) hook: Hook,
    name: String,
    mirror: Mirror,
    deadline: Duration,
}

/// Returns `None` while a Job or a Pod runs, and the reason if it has failed.
fn outcome(object: &Value) -> Option<Result<(), &str>> {
    let failure = object.condition("Failed");
    match object["status"]["phase"].text() {
        "Succeeded" => Some(Ok(())),
        "Failed" => Some(Err("a container has exited with an error")),
        _ if object.condition("Complete")["status"] == "True" => Some(Ok(())),
        _ => (failure["status"] == "True").then(|| Err(failure["reason"].text())),
    }
}

impl RunningHook {
    pub(super) fn new(hook: Hook, name: String, from: usize, now: Duration) -> RunningHook {
        let (group, resource) = if hook.is_job { ("apis/batch", "jobs") } else { ("api", "pods") };
        let path = format!("/{group}/v1/namespaces/{}/{resource}", hook.namespace);
        let mirror = Mirror::new(from, &path, &format!("fieldSelector=metadata.name%3D{name}"));
        RunningHook { hook, name, mirror, deadline: now + HOOK_TIMEOUT }
    }

    pub(super) fn title(&self) -> String {
        format!("the {} hook {}", self.hook.event, self.name)
    }

    pub(super) fn step(&mut self, runtime: &mut dyn Runtime, slots: &[Slot]) -> Option<Result<(), String>> {
        self.mirror.step(runtime);
        let object = self.mirror.all().chain(self.mirror.deleted.values().map(|it| &**it)).next();
        let problem = match object.and_then(outcome) {
            Some(Ok(())) => return Some(Ok(())),
            Some(Err(why)) => format!("has failed ({why})"),
            // Helm takes the deletion of a hook for its success.
            None if !self.mirror.deleted.is_empty() => return Some(Ok(())),
            None if is_due(runtime, self.deadline) => {
                format!("has not ended within Helm's timeout of {} s", HOOK_TIMEOUT.as_secs())
            }
            None => return None,
        };
        let uid = object.map(Object::uid);
        let is_own = |pod: &&Value| [pod.uid(), view::Pod(pod).owner().uid()].map(Some).contains(&uid);
        let details = match slots.iter().map(|slot| &*slot.pod).rfind(is_own) {
            Some(pod) => pods::details(runtime, slots, pod),
            None => String::new(),
        };
        Some(Err(format!("{} {problem}{details}", self.title())))
    }

    pub(super) fn close(&mut self, runtime: &mut dyn Runtime) {
        self.mirror.close(runtime);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_job_runs_until_it_has_a_final_condition() {
        let job = |kind| json!({ "status": { "failed": 1, "conditions": [{ "type": kind, "status": "True", "reason": "Limit" }] } });
        assert_eq!(outcome(&job("FailureTarget")), None);
        assert_eq!(outcome(&job("Failed")), Some(Err("Limit")));
        assert_eq!(outcome(&job("Complete")), Some(Ok(())));
    }
}
