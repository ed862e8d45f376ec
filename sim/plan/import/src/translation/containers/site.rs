//! Tells on which machines the containers of a service or the pods of a workload run.

use crate::translation::deployment::machines::Machines;
use crate::translation::formats::yaml::Cursor;

/// The place of a container or a pod, and of its copies.
#[derive(Clone, Debug, Default)]
pub(crate) struct Site {
    /// Identifies the container or the pod. Its processes always share a machine.
    unit: String,
    /// The machine to which the files tie all copies.
    machine: Option<String>,
}

/// Returns the node that `nodeName` or `nodeSelector` below `spec` names.
pub(crate) fn named_node(spec: Cursor<'_>) -> Option<&str> {
    let names = [spec.get("nodeName"), spec.get("nodeSelector").get("kubernetes.io/hostname")];
    names.into_iter().filter(|name| name.peek().is_some_and(|name| !name.is_empty())).find_map(Cursor::text)
}

impl Site {
    /// Returns the site of the service at position `at`, which a constraint of Swarm may tie to a machine.
    pub fn of_service(at: usize, service: Cursor<'_>) -> Site {
        let named = |constraint: Cursor<'_>| {
            let (key, value) = constraint.peek()?.split_once("==")?;
            ["node.hostname", "node.id"].contains(&key.trim()).then(|| {
                constraint.mark_used();
                value.trim().to_owned()
            })
        };
        Site {
            unit: at.to_string(),
            machine: service.at("deploy/placement/constraints").items().find_map(named),
        }
    }

    /// Returns the site of a pod, from the positions of its workload and of itself, and from its `spec`.
    pub fn of_pod(workload: usize, pod: usize, spec: Cursor<'_>) -> Site {
        Site { unit: format!("{workload} {pod}"), machine: named_node(spec).map(str::to_owned) }
    }

    pub fn is_tied(&self) -> bool {
        self.machine.is_some()
    }

    /// Returns the machine of each of `count` copies.
    pub fn machines(&self, count: u32, machines: &mut Machines) -> Vec<usize> {
        let host = |copy: u32| self.machine.clone().unwrap_or_else(|| format!("{} {copy}", self.unit));
        (0..count).map(|copy| machines.of(&[host(copy)])).collect()
    }
}
