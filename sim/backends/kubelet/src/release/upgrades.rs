//! Changes the release when a drill asks for it. The request comes from `kubectl get --raw`, so that it is a command like any other,
//! which lasts until the answer comes and prints the reason of a failure.

use super::procedure::{Procedure, note};
use super::rollout::{Terms, is_serving, lasting};
use super::{Direction, OPERATOR_QUIET, PORT, Upgrade};
use crate::api::Mirror;
use crate::control_plane::KUBECTL;
use crate::object::{Object, containers_of};
use crate::{Settings, Slot};
use firedrill_binary::orchestration::{Handle, Runtime};
use serde_json::json;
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
}

#[derive(Clone)]
struct Change {
    direction: Direction,
    procedure: Procedure,
    pods_before: BTreeSet<String>,
}

/// Returns a text for each pod, which changes when the pod is replaced or gets another image.
fn identities(pods: &Mirror) -> BTreeSet<String> {
    let identity =
        |pod| containers_of(pod).map(|it| it["image"].text()).chain([Object::uid(pod)]).collect::<String>();
    lasting(pods).map(identity).collect()
}

/// Reads the direction and the time for the rollout from a request.
fn read_request(head: &str) -> Option<(Direction, Duration)> {
    let (name, seconds) = head.strip_prefix("GET /")?.split([' ', '?']).next()?.split_once('/')?;
    let direction = [Direction::Forward, Direction::Back].into_iter().find(|it| it.name() == name)?;
    Some((direction, Duration::from_secs(seconds.parse::<u32>().ok()?.into())))
}

impl Change {
    fn new(upgrade: &Upgrade, (direction, timeout): (Direction, Duration), pods: &Mirror) -> Change {
        let steps = if direction == Direction::Forward { &upgrade.forward } else { &upgrade.back };
        let terms = Terms {
            timeout,
            quiet: if upgrade.has_operator { OPERATOR_QUIET } else { QUIET },
            // A rollback must repair the pods that the upgrade has broken.
            unready: lasting(pods).filter(|pod| direction == Direction::Forward && !is_serving(pod)).count(),
        };
        Change { direction, procedure: Procedure::with_terms(steps, terms), pods_before: identities(pods) }
    }
}

impl Upgrades {
    pub(crate) fn step(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &Settings,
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
                    self.change = Some(Change::new(upgrade, request, pods));
                }
            }
        }
        let Some(result) = self.change.as_mut().and_then(|it| it.procedure.step(runtime, settings, slots))
        else {
            return;
        };
        let Some(Change { direction, pods_before, .. }) = self.change.take() else { return };
        let end = if result.is_ok() { "is complete" } else { "has failed" };
        note(runtime, settings, &format!("the {} {end}", direction.name()));
        if result.is_ok() && direction == Direction::Forward && pods_before == identities(pods) {
            runtime.abort(NO_CHANGE.to_owned());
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
}
