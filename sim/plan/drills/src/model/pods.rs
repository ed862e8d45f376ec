//! Describes how the pods of a model end, and how others take their place. All times are in ms.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pods {
    /// What becomes of the role of a primary whose pod ends.
    pub failover: HookFailover,
    /// From a pod's start to the moment when Kubernetes calls it ready, at the earliest.
    pub ready_after_ms: u64,
    /// From SIGTERM until the server of the next pod begins.
    pub back_ms: u64,
    /// The same for the pod that has the primary.
    pub primary_back_ms: u64,
    /// A pod has the address of a Service of its own, which stays when the pod is replaced.
    pub keeps_address: bool,
    /// Clients dial a Service, which leads to the primary's pod only while that is ready.
    pub by_service: bool,
    /// The primary has a StatefulSet of its own, so an upgrade replaces it together with the first replica.
    pub primary_apart: bool,
    /// The primary's next pod follows itself until another container of it notices that, so many ms later.
    pub follows_itself_ms: Option<u64>,
    /// Replicas whose old addresses the sentinels still know follow a wrong server for so long (`failover-timeout`).
    pub repaired_after_ms: u64,
}

/// How long it takes until there is another pod.
pub const NEW_POD_MS: u64 = 5_000;

impl Pods {
    /// Pods that are ready after this time, and whose end moves no role.
    pub fn without_hook(ready_after_ms: u64) -> Pods {
        Pods {
            failover: HookFailover::Missed(NO_HOOK),
            ready_after_ms,
            back_ms: NEW_POD_MS,
            primary_back_ms: NEW_POD_MS,
            keeps_address: false,
            by_service: false,
            primary_apart: false,
            follows_itself_ms: None,
            repaired_after_ms: 0,
        }
    }

    /// Those of a deployment without sentinels: clients and replicas know the primary by the name of a Service.
    pub fn behind_service(ready_after_ms: u64) -> Pods {
        Pods { keeps_address: true, by_service: true, ..Pods::without_hook(ready_after_ms) }
    }

    /// From the start of the primary's server until clients reach it.
    pub fn unseen_ms(self) -> u64 {
        if self.by_service { self.ready_after_ms } else { 0 }
    }
}

/// Why nothing moves the role of a primary whose pod ends.
pub const NO_HOOK: &str = "no preStop hook moves the primary's role";

/// What becomes of the failover that a preStop hook asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HookFailover {
    /// Writes are held back meanwhile (CLIENT PAUSE), for so many ms.
    Paused(u64),
    /// The old primary goes on taking writes until it is told that it is one no more. SIGTERM comes after so many ms.
    Unpaused(u64),
    /// The hook pauses writes for so many ms and asks for a failover, but SIGTERM follows at once.
    Hurried(u64),
    /// There is none, for this reason.
    Missed(&'static str),
    /// Nor does SIGTERM reach the server, which is killed when the grace period of so many ms is over.
    Killed(u64),
}

impl HookFailover {
    /// From the beginning of the hook to SIGTERM, in ms.
    pub fn lasts_ms(self) -> u64 {
        match self {
            // Until the sentinels name another primary.
            HookFailover::Paused(_) => 3_000,
            HookFailover::Unpaused(ms) | HookFailover::Killed(ms) => ms,
            HookFailover::Missed(_) | HookFailover::Hurried(_) => 0,
        }
    }

    /// Says what happens to the primary's pod.
    pub(crate) fn in_words(self) -> String {
        match self {
            HookFailover::Paused(_) => {
                "the chart's preStop hook holds writes back and moves the primary's role away".to_owned()
            }
            HookFailover::Hurried(_) => "the preStop hook holds writes back and asks for a failover, but does not wait for it".to_owned(),
            HookFailover::Unpaused(_) => {
                "the preStop hook moves the primary's role away without holding writes back: the old primary loses what it still takes, and refuses the rest until a sentinel makes a replica of it".to_owned()
            }
            HookFailover::Missed(why) => {
                format!("{why}. So clients wait for the next pod, or for down-after")
            }
            HookFailover::Killed(ms) => format!(
                "{NO_HOOK}, and SIGTERM does not reach the server, which is killed {} s later",
                ms / 1_000
            ),
        }
    }
}
