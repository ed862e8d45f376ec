//! Runs one pod, as a pod worker of the kubelet does: it prepares the volumes and the network, starts the containers in their
//! order, and stops them when the pod is deleted.
//!
//! `container` follows the life of one container, with its `probes` and hooks, both of which run `handlers`. `sources` fetches the
//! objects that `volumes` and `environment` need, `sandbox` translates a container for the runtime, and `status` reports back.

mod container;
mod environment;
mod fields;
mod grpc;
mod handlers;
mod http;
mod probes;
mod sandbox;
mod sources;
mod status;
mod volumes;

use crate::Unready;
use crate::cluster::Common;
use crate::node::Machine;
use crate::object::{Object, containers_of, has_ended};
use crate::{SECOND, is_due, slots, view};
use container::{Container, Kind};
use firedrill_binary::orchestration::{Runtime, VolumeFile};
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::time::Duration;

/// The times that containerd needs for the network of a pod, and for each container. Up to half as much is added.
const NETWORK_TIME: Duration = Duration::from_millis(600);
const CONTAINER_TIME: Duration = Duration::from_millis(200);
/// The runtime removes the network this long after the containers have ended, so their last packets leave.
const TEARDOWN_TIME: Duration = Duration::from_millis(200);
/// A pod that was deleted by force ends within 3 s. A successor that gets no spare slot waits this long, and then ends the run.
const SLOT_PATIENCE: Duration = Duration::from_secs(5);

pub(crate) struct Context<'a> {
    pub(crate) runtime: &'a mut dyn Runtime,
    pub(crate) common: &'a mut Common,
    pub(crate) machine: &'a mut Machine,
}

#[derive(Clone)]
pub(crate) struct Pod {
    object: Rc<Value>,
    /// The API server no longer has the pod.
    is_gone: bool,
    admitted_at: Duration,
    slot: Option<usize>,
    lacks_slot_since: Option<Duration>,
    address: Option<Ipv4Addr>,
    /// In the order in which they start.
    containers: Vec<Container>,
    /// The time at which the runtime has prepared the next container.
    next_start: Option<Duration>,
    teardown_at: Option<Duration>,
    sources: sources::Sources,
    /// The runtime's name of each volume, and the files that the kubelet has written into it.
    volumes: BTreeMap<String, (String, Vec<VolumeFile>)>,
    /// The bytes that each volume can hold, if its claim or the pod says so.
    volume_sizes: BTreeMap<String, u64>,
    volumes_are_stale: bool,
    reporter: status::Reporter,
    /// The reason why the next container cannot be created.
    hindrance: Option<String>,
}

impl Pod {
    pub(crate) fn new(object: Rc<Value>, context: &mut Context<'_>) -> Pod {
        context.common.omit(context.runtime, fields::omissions(&object));
        let now = context.runtime.now();
        let mut containers: Vec<Container> =
            (0..containers_of(&object).count()).map(|at| Container::new(&object, at, now)).collect();
        containers.rotate_left(view::Pod(&object).main_containers().len());
        Pod {
            is_gone: false,
            admitted_at: now,
            slot: None,
            lacks_slot_since: None,
            address: None,
            containers,
            next_start: None,
            teardown_at: None,
            sources: sources::Sources::new(context.machine.process, &object),
            volumes: BTreeMap::new(),
            volume_sizes: BTreeMap::new(),
            volumes_are_stale: true,
            reporter: status::Reporter::new(context.machine.process),
            hindrance: None,
            object,
        }
    }

    pub(crate) fn update(&mut self, object: Option<&Rc<Value>>, is_gone: bool) {
        self.is_gone = is_gone;
        if let Some(object) = object.filter(|object| !Rc::ptr_eq(object, &self.object)) {
            let new = view::Pod(object);
            let old = view::Pod(&self.object);
            if new.labels() != old.labels() || new.annotations() != old.annotations() {
                self.sources.expire();
            }
            self.object = object.clone();
            self.volumes_are_stale = true;
            self.reporter.compare_with(object);
        }
    }

    /// Returns false when nothing is left of the pod.
    pub(crate) fn step(&mut self, context: &mut Context<'_>) -> bool {
        self.volumes_are_stale |= self.sources.receive(context.runtime);
        let is_deleted = self.is_gone || self.object.is_deleted();
        if let Some(address) = self.address {
            let mut place = handlers::Place {
                runtime: context.runtime,
                pod: &self.object,
                address,
                kubelet: context.machine.process,
            };
            self.containers.iter_mut().for_each(|container| container.step(&mut place, is_deleted));
        }
        if self.is_ending() {
            self.stop_containers(context);
        } else {
            let hindrance = self.prepare(context).and_then(|()| self.start_next(context)).err();
            if let Some(why) = hindrance
                .as_ref()
                .filter(|why| **why != sources::FETCHING && self.hindrance.as_ref() != Some(why))
            {
                context
                    .runtime
                    .note(context.machine.process, format!("pod {} waits: {why}", self.object.name()));
            }
            self.hindrance = hindrance;
            self.sources.request(context.runtime);
        }
        self.update_slot(context);
        if self.is_gone && self.slot.is_none() {
            self.discard(context);
            return false;
        }
        self.report(context);
        true
    }

    fn is_ending(&self) -> bool {
        let is_final = |it: &Container| it.has_finished(&self.object);
        self.is_gone
            || self.object.is_deleted()
            || has_ended(&self.object)
            || self.of_kind(Kind::Main).all(is_final)
            || self.of_kind(Kind::Init).any(|it| is_final(it) && !it.has_succeeded())
    }

    fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Container> {
        self.containers.iter().filter(move |container| container.kind == kind)
    }

    fn is_initialized(&self) -> bool {
        self.of_kind(Kind::Main).any(Container::has_run)
            || self.containers.iter().all(|it| it.kind == Kind::Main || it.lets_next_start())
    }

    /// Gives the pod its slot, its volumes and its network, and keeps the volumes up to date.
    fn prepare(&mut self, context: &mut Context<'_>) -> Result<(), String> {
        if self.slot.is_none() {
            self.attach_claims(context)?;
            self.take_slot(context)?;
        }
        if self.volumes_are_stale {
            let result = self.write_volumes(context);
            self.volumes_are_stale = result.is_err();
            // A running pod keeps its files when their source disappears.
            result.or_else(|why| self.address.map(drop).ok_or(why))?;
        }
        if self.address.is_none() {
            let is_used = |ip: &Ipv4Addr| {
                context.common.slots.iter().any(|it| it.is_taken && view::Pod(&it.pod).ip() == ip.to_string())
            };
            let address =
                std::iter::repeat_with(|| context.machine.next_pod_address()).find(|ip| !is_used(ip));
            context.runtime.place(
                self.containers[0].node,
                context.machine.process,
                address.expect("a node has more addresses than pods"),
            );
            self.address = address;
            self.next_start =
                Some(context.runtime.now() + NETWORK_TIME + context.runtime.jitter(NETWORK_TIME / 2));
        }
        Ok(())
    }

    fn take_slot(&mut self, Context { runtime, common, .. }: &mut Context<'_>) -> Result<(), String> {
        let slot =
            slots::take(&mut common.slots, *runtime, &common.settings, &self.object).map_err(|why| {
                let since = *self.lacks_slot_since.get_or_insert(runtime.now());
                if is_due(*runtime, since + SLOT_PATIENCE) {
                    runtime.abort(why);
                }
                "its predecessor still runs".to_owned()
            })?;
        self.containers.iter_mut().for_each(|it| it.node = common.slots[slot].node(it.index));
        self.slot = Some(slot);
        Ok(())
    }

    /// Starts one container at a time. A hook that has not ended holds up all others, as it blocks the kubelet's pod worker.
    fn start_next(&mut self, context: &mut Context<'_>) -> Result<(), String> {
        if self.containers.iter().any(Container::blocks_pod) {
            return Ok(());
        }
        let mut allowed = match self.containers.iter().position(|it| !it.lets_next_start()) {
            Some(blocking) if !self.is_initialized() => 0..blocking + 1,
            _ => 0..self.containers.len(),
        };
        let Some(at) = allowed.find(|at| self.containers[*at].is_due(context.runtime, &self.object)) else {
            return Ok(());
        };
        if self.next_start.is_none() {
            self.sources.expire();
        }
        let runtime = &mut *context.runtime;
        let time = *self
            .next_start
            .get_or_insert_with(|| runtime.now() + CONTAINER_TIME + runtime.jitter(CONTAINER_TIME / 2));
        if is_due(runtime, time) {
            self.create_container(at, context)?;
            self.next_start = None;
            context.runtime.wake_at(context.runtime.now());
        }
        Ok(())
    }

    /// Stops all containers at once, except that sidecars get their signals last, in the reverse of their order.
    fn stop_containers(&mut self, context: &mut Context<'_>) {
        let pod = view::Pod(&self.object);
        // `calculateEffectiveGracePeriod` in `pkg/kubelet/pod_workers.go` allows at least a second.
        let grace = pod.deletion_grace_period().unwrap_or(pod.grace_period()).max(SECOND);
        let mut others_run = false;
        for container in self.containers.iter_mut().rev() {
            container.stop(context.runtime, grace, container.kind == Kind::Sidecar && others_run);
            others_run |= container.is_running();
        }
        let now = context.runtime.now();
        if !others_run && is_due(context.runtime, *self.teardown_at.get_or_insert(now + TEARDOWN_TIME)) {
            self.release_slot(context);
        }
    }

    fn update_slot(&self, context: &mut Context<'_>) {
        let Some(slot) = self.slot.map(|at| &mut context.common.slots[at]) else { return };
        let age = context.runtime.now() - self.admitted_at;
        slot.pod = self.object.clone();
        slot.addresses = self.address.map(|address| (address, context.machine.address));
        slot.start_time =
            slot.start_time.or(self.of_kind(Kind::Main).all(Container::is_running).then_some(age));
        slot.ready_time = slot.ready_time.or(self.object.is_ready().then_some(age));
    }

    fn release_slot(&mut self, context: &mut Context<'_>) {
        if let Some(slot) = self.slot.take() {
            slots::release(&mut context.common.slots, context.runtime, slot);
            // The successor may have had its turn in this step already.
            context.runtime.wake_at(context.runtime.now());
        }
    }

    /// Forgets a pod whose containers have ended.
    pub(crate) fn discard(&mut self, context: &mut Context<'_>) {
        self.containers.iter_mut().for_each(|container| container.close(context.runtime));
        self.sources.client.close(context.runtime);
        self.reporter.client.close(context.runtime);
        self.release_slot(context);
    }

    /// Returns the node of a container with the number of its starts, if this is that pod and the container has started.
    pub(crate) fn started_container(
        &self,
        slots: &[slots::Slot],
        namespace: &str,
        pod: &str,
        name: &str,
    ) -> Option<(usize, u64)> {
        let is_meant = !self.is_gone
            && slots.iter().any(|slot| slot.pod.uid() == self.object.uid())
            && self.address.is_some()
            && (self.object.namespace(), self.object.name()) == (namespace, pod);
        let found = self
            .containers
            .iter()
            .find(|it| is_meant && it.has_run() && it.spec(&self.object).name() == name);
        found.map(|container| (container.node, container.starts))
    }

    /// Says why the pod is not ready, with the node whose output may explain it.
    pub(crate) fn obstacle(&self) -> Unready {
        match (&self.hindrance, self.containers.iter().find(|container| !container.is_ready())) {
            (Some(why), _) => Unready::because(why),
            (None, Some(it)) => {
                let (kind, trouble) = it.trouble();
                let why = format!("its container {} {trouble}", it.spec(&self.object).name());
                Unready { kind, why, node: self.address.and(Some(it.node)) }
            }
            (None, None) => Unready::because("it has not finished its work, or waits for a readiness gate"),
        }
    }
}
