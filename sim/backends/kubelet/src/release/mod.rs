//! Does the work of `helm install`, `helm upgrade` and `helm rollback` in the cluster, from steps that were planned in advance.
//!
//! A `procedure` works through the steps. It runs the real `kubectl`, and waits for a `hook` or a `rollout`. A drill asks
//! `upgrades` for a procedure.

mod hook;
mod kubectl;
mod pods;
mod procedure;
mod rollout;
mod upgrades;

pub(crate) use procedure::Procedure;
pub(crate) use upgrades::Upgrades;

use std::time::Duration;

/// Helm waits this long for each hook, unless it gets `--timeout`.
pub const HOOK_TIMEOUT: Duration = Duration::from_secs(300);
/// An operator's work counts as done when no pod has changed for this long. A new operator must first win its lease.
pub const OPERATOR_QUIET: Duration = Duration::from_secs(60);
/// The port of the control plane's machine at which a drill asks for an upgrade.
const PORT: u16 = 8002;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Gives `kubectl` the objects in the file with this path.
    Kubectl(Action, String),
    AwaitHook(Hook),
    AwaitRollout,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Apply,
    ApplyOnServer,
    Create,
    /// Deletes the objects, and waits until they are gone.
    Delete,
    /// Deletes the objects without waiting, because a pod that is yet to be replaced may still use one.
    Remove,
}

/// A Job or a Pod that the previous step has created last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hook {
    /// The event that runs the hook, such as `pre-install`.
    pub event: &'static str,
    pub is_job: bool,
    pub namespace: String,
    /// The file with the objects that are deleted if the hook fails.
    pub cleanup: Option<String>,
}

/// The ways to another release and back.
#[derive(Clone, Debug)]
pub struct Upgrade {
    pub forward: Vec<Step>,
    pub back: Vec<Step>,
    /// Whether pods may be replaced by a program whose progress no workload shows.
    pub has_operator: bool,
    pub changed: Vec<ChangedObject>,
}

/// A workload whose pod template an upgrade changes, or a custom resource whose `spec` it changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedObject {
    pub kind: String,
    pub namespace: String,
    pub name: String,
    pub is_custom: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    Forward,
    Back,
}

impl Direction {
    fn name(self) -> &'static str {
        match self {
            Direction::Forward => "upgrade",
            Direction::Back => "rollback",
        }
    }

    /// Returns the command that changes the release, and ends when that is done. The rollout may take this long.
    pub fn command(self, timeout: Duration) -> String {
        let address = crate::control_plane::ADDRESS;
        format!("kubectl --server http://{address}:{PORT} get --raw /{}/{}", self.name(), timeout.as_secs())
    }
}
