//! Describes the behaviour of a deployment's pods that affects a failover, such as their shutdown hooks and
//! the time until a new pod is ready.

use super::{Deployment, millis};
pub(crate) use firedrill_drills::{HookFailover, NEW_POD_MS, NO_HOOK, Pods};
use serde_json::json;

/// Kubernetes ends all containers of a pod together, and only a hook of its own keeps the sentinel there.
pub(crate) const ASKS_IN_VAIN: &str =
    "the preStop hook moves no role, because the sentinel that it asks exits at the same time";

/// A hook that does not pause writes waits until its server is a replica, some ten seconds after the failover.
pub(crate) const UNPAUSED_HOOK_MS: u64 = 12_000;

/// A drill does not wait longer for a pod.
pub(crate) const READY_AFTER_MAX_S: u64 = 600;

/// Returns the warning for a setting that lets pods start together although each may then make itself the primary.
pub(crate) fn parallel_start(setting: &str) -> String {
    format!(
        "{setting}: the start script makes its own pod the primary if no sentinel answers, so pods that start together each become \
         primary and stay apart. Use OrderedReady"
    )
}

impl Deployment {
    /// Puts the servers into pods that sentinels watch. `script` says how a server that starts finds its primary.
    pub fn under_sentinels(&mut self, mut pods: Pods, script: Option<&str>) {
        if let HookFailover::Missed(why) = pods.failover {
            self.assumed.push(why.to_owned());
        }
        let sentinel = &mut self.system["sentinel"];
        if let Some(script) = script {
            sentinel["data"]["start_script"] = json!(script);
        }
        if !pods.keeps_address && sentinel.get("announce-hostnames").is_none() {
            // Clients know the sentinels by the name of a Service.
            sentinel["client"]["sentinels_by_name"] = json!(true);
            pods.repaired_after_ms = millis(sentinel.get("failover-timeout")).unwrap_or(0);
        }
        self.pods = Some(pods);
    }

    /// Puts the servers into pods without sentinels. Clients and replicas then know the primary by the name of a Service. `probe` names
    /// the setting that decides when a pod is ready.
    pub fn behind_service(&mut self, pods: Pods, probe: &str) {
        let ready = pods.unseen_ms() / 1_000;
        self.assumed.push(format!(
            "clients connect to the Service of the primary, which leads to its pod only when that is ready: {ready} s after each start ({probe})"
        ));
        self.pods = Some(pods);
    }
}
