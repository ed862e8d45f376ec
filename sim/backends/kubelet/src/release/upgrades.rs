//! Changes the release when a drill asks for it. The request comes from `kubectl get --raw`, so that it is a command like any other,
//! which lasts until the answer comes and prints the reason of a failure.

use super::procedure::{Procedure, note};
use super::rollout::{Terms, is_serving, lasting};
use super::{ChangedObject, Direction, OPERATOR_QUIET, PORT, Upgrade};
use crate::api::Mirror;
use crate::control_plane::KUBECTL;
use crate::object::{Object, containers_of};
use crate::{KubeletSettings, Slot};
use firedrill_binary::orchestration::{Handle, Runtime};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The controllers have acted on a change after this time.
const QUIET: Duration = Duration::from_secs(2);
const NO_CHANGE: &str = "the upgrade has replaced no pod, so the drill has tested nothing. Give `--upgrade-to` manifests that \
    change a pod. A changed ConfigMap alone restarts none, and neither does a StatefulSet with `OnDelete`";

#[derive(Clone, Default)]
pub(crate) struct Upgrades {
    listener: Option<Handle>,
    connection: Option<Handle>,
    is_answered: bool,
    change: Option<Change>,
    /// A drill repeats a failed command. Helm would not, so the repetitions get the first answer.
    failures: BTreeMap<Direction, String>,
    power_losses: u32,
    /// The number of unready pods before the upgrade. A rollback must repair only the pods that the upgrade has broken.
    unready: Option<usize>,
}

#[derive(Clone)]
struct Change {
    direction: Direction,
    procedure: Procedure,
    before: Before,
}

/// The pods at the beginning of a change.
#[derive(Clone)]
struct Before {
    pods: BTreeSet<String>,
    data_pods: BTreeSet<String>,
    /// A changed object that describes a data pod.
    changed_owner: Option<ChangedObject>,
}

/// Returns a text that changes when the pod is replaced or gets another image.
fn identity(pod: &Value) -> String {
    containers_of(pod).map(|it| it["image"].text()).chain([pod.uid()]).collect()
}

/// Whether an object describes the pod of a slot.
fn describes(object: &ChangedObject, slot: &Slot) -> bool {
    let pod = &*slot.pod;
    let is_object = |it: &Value| it["kind"] == *object.kind && it["name"] == *object.name;
    // An operator may put a workload between its resource and the pods, whose names then still contain that of the resource.
    let has_name = object.is_custom && format!("-{}-", pod.name()).contains(&format!("-{}-", object.name));
    pod.namespace() == object.namespace
        && (has_name
            || pod["metadata"]["ownerReferences"].items().iter().any(is_object)
            || slot.workload() == Some(format!("{}/{}", object.kind.to_lowercase(), object.name)))
}

impl Before {
    fn new(changed: &[ChangedObject], slots: &[Slot], pods: &[&Value]) -> Before {
        let checked = || slots.iter().filter(|slot| slot.is_checked);
        let data_pods = pods.iter().filter(|pod| checked().any(|slot| slot.pod.uid() == pod.uid()));
        Before {
            pods: pods.iter().map(|pod| identity(pod)).collect(),
            data_pods: data_pods.map(|pod| identity(pod)).collect(),
            changed_owner: changed.iter().find(|it| checked().any(|slot| describes(it, slot))).cloned(),
        }
    }

    /// Says why an upgrade that has ended with these pods has not tested the new release.
    fn reason_for_no_test(&self, after: &BTreeSet<String>) -> Option<String> {
        if self.pods == *after {
            return Some(NO_CHANGE.to_owned());
        }
        let ChangedObject { kind, name, .. } = self.changed_owner.as_ref()?;
        self.data_pods.is_subset(after).then(|| {
            format!(
                "the upgrade has changed the {kind} {name} but replaced no data pod, so no data node has run the new release. A \
                 StatefulSet with `OnDelete` keeps its pods, and an operator may ignore a change or apply it in place. Give \
                 `--upgrade-to` an image, or manifests that replace these pods"
            )
        })
    }
}

/// Reads the direction and the time for the rollout from a request.
fn read_request(head: &str) -> Option<(Direction, Duration)> {
    let (name, seconds) = head.strip_prefix("GET /")?.split([' ', '?']).next()?.split_once('/')?;
    let direction = [Direction::Forward, Direction::Back].into_iter().find(|it| it.name() == name)?;
    Some((direction, Duration::from_secs(seconds.parse::<u32>().ok()?.into())))
}

impl Upgrades {
    fn begin(
        &mut self,
        upgrade: &Upgrade,
        (direction, timeout): (Direction, Duration),
        slots: &[Slot],
        pods: &[&Value],
    ) {
        let steps = if direction == Direction::Forward { &upgrade.forward } else { &upgrade.back };
        let terms = Terms {
            timeout,
            quiet: if upgrade.has_operator { OPERATOR_QUIET } else { QUIET },
            unready: *self.unready.get_or_insert_with(|| pods.iter().filter(|pod| !is_serving(pod)).count()),
        };
        let before = Before::new(&upgrade.changed, slots, pods);
        self.change = Some(Change { direction, procedure: Procedure::with_terms(steps, terms), before });
    }

    pub(crate) fn step(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &KubeletSettings,
        slots: &[Slot],
        pods: &Mirror,
    ) {
        let Some(upgrade) = &settings.upgrade else { return };
        let node = settings.process(KUBECTL);
        let state = runtime.state(node);
        if std::mem::replace(&mut self.power_losses, state.power_losses) != state.power_losses {
            self.close(runtime);
        }
        if !state.is_running {
            return;
        }
        self.accept(runtime, node);
        if let Some(connection) = self.connection
            && self.change.is_none()
            && !self.is_answered
            && let Some((head, _)) =
                String::from_utf8_lossy(&runtime.transfer(connection).bytes).split_once("\r\n\r\n")
        {
            match read_request(head) {
                None => {
                    self.answer(runtime, Err("expected /upgrade/SECONDS or /rollback/SECONDS".to_owned()))
                }
                Some((direction, _)) if self.failures.contains_key(&direction) => {
                    self.answer(runtime, Err(self.failures[&direction].clone()));
                }
                Some(request) => {
                    note(runtime, settings, &format!("the {} begins", request.0.name()));
                    self.begin(upgrade, request, slots, &Vec::from_iter(lasting(pods)));
                }
            }
        }
        let Some(result) = self.change.as_mut().and_then(|it| it.procedure.step(runtime, settings, slots))
        else {
            return;
        };
        let Some(Change { direction, before, .. }) = self.change.take() else { return };
        let end = if result.is_ok() { "is complete" } else { "has failed" };
        note(runtime, settings, &format!("the {} {end}", direction.name()));
        if result.is_ok()
            && direction == Direction::Forward
            && let Some(why) = before.reason_for_no_test(&lasting(pods).map(identity).collect())
        {
            runtime.abort(why);
        }
        // A drill keeps only one line of a command's output.
        let result = result.map_err(|why| {
            format!("the {} {end}: {}", direction.name(), why.replace(":\n  ", ": ").replace("\n  ", " | "))
        });
        self.failures.extend(result.clone().err().map(|why| (direction, why)));
        self.answer(runtime, result);
    }

    /// Takes the next connection once the last one is answered, or its client has gone. Some builds of `kubectl` ask for the
    /// server's version first, and keep that connection open.
    fn accept(&mut self, runtime: &mut dyn Runtime, node: usize) {
        let listener = *self.listener.get_or_insert_with(|| runtime.listen(node, PORT));
        let is_over = |it: &mut Handle| {
            runtime.transfer(*it).end.is_some() || self.is_answered && runtime.end_input(*it)
        };
        if let Some(connection) = self.connection.take_if(is_over) {
            runtime.close(connection);
        }
        if self.connection.is_none() && self.change.is_none() {
            self.connection = runtime.accept(listener);
            self.is_answered = false;
        }
    }

    fn answer(&mut self, runtime: &mut dyn Runtime, result: Result<(), String>) {
        let Some(connection) = self.connection else { return };
        let (code, status, message) = match result {
            Ok(()) => ("200 OK", "Success", String::new()),
            Err(why) => ("409 Conflict", "Failure", why),
        };
        let body =
            json!({ "apiVersion": "v1", "kind": "Status", "status": status, "message": message }).to_string();
        let head =
            format!("HTTP/1.1 {code}\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
        runtime.write(connection, format!("{head}\r\nConnection: close\r\n\r\n{body}").as_bytes());
        self.is_answered = true;
    }

    fn close(&mut self, runtime: &mut dyn Runtime) {
        self.listener.take().into_iter().chain(self.connection.take()).for_each(|it| runtime.close(it));
        if let Some(mut change) = self.change.take() {
            change.procedure.close(runtime);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_of_a_drill_is_understood() {
        let timeout = Duration::from_secs(90);
        for direction in [Direction::Forward, Direction::Back] {
            let command = direction.command(timeout);
            let head = format!("GET {} HTTP/1.1", command.rsplit(' ').next().unwrap());
            assert_eq!(read_request(&head), Some((direction, timeout)));
        }
        assert_eq!(read_request("GET /upgrade HTTP/1.1"), None);
    }

    #[test]
    fn a_change_of_the_data_pods_is_tested_only_if_one_is_replaced() {
        let pod = |name: &str, uid: &str| {
            let owner = json!({ "kind": "StatefulSet", "name": "redis-db" });
            json!({ "metadata": { "name": name, "namespace": "shop", "uid": uid, "ownerReferences": [owner] } })
        };
        let data = pod("redis-db-0", "1");
        let mut slot = Slot::default();
        slot.is_checked = true;
        slot.pod = data.clone().into();
        let reason = |kind: &str, name: &str, after: [&str; 2]| {
            let changed = ChangedObject {
                kind: kind.to_owned(),
                namespace: "shop".to_owned(),
                name: name.to_owned(),
                is_custom: kind == "Store",
            };
            let before = Before::new(&[changed], std::slice::from_ref(&slot), &[&data, &pod("web", "2")]);
            before.reason_for_no_test(&after.map(str::to_owned).into())
        };
        assert!(reason("StatefulSet", "redis-db", ["1", "3"]).unwrap().contains("the StatefulSet redis-db"));
        assert!(reason("Store", "db", ["1", "3"]).unwrap().contains("the Store db"));
        assert_eq!(reason("StatefulSet", "redis-db", ["3", "2"]), None);
        assert_eq!(reason("Deployment", "db", ["1", "3"]), None);
        assert_eq!(reason("Store", "db-pool", ["1", "3"]), None);
        assert_eq!(reason("Deployment", "web", ["1", "2"]).as_deref(), Some(NO_CHANGE));
    }

    #[test]
    fn a_rollback_tolerates_as_many_unready_pods_as_there_were_before_the_upgrade() {
        let upgrade =
            Upgrade { forward: Vec::new(), back: Vec::new(), has_operator: false, changed: Vec::new() };
        let unready = json!({});
        let mut upgrades = Upgrades::default();
        upgrades.begin(&upgrade, (Direction::Forward, QUIET), &[], &[&unready]);
        upgrades.begin(&upgrade, (Direction::Back, QUIET), &[], &[&unready, &unready]);
        assert_eq!(upgrades.unready, Some(1));
    }
}
