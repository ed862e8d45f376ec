//! Records all that the harness tells a world, and all that the world answers. Worlds are deterministic, so a run that gives the
//! same inputs can read the answers from the tape.

use crate::world::{BinaryWorld, Clients, Progress};
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_contract::{Observation, Op, Outcome, RequestId};
use firedrill_simulator::world::{
    Action, FaultId, Happening, Point, TransactionClient, TransactionRequest, World,
};
use std::rc::Rc;
use std::time::Duration;

/// The steps of a run since its servers were started.
pub(super) type Tape = Vec<Rc<TapeStep>>;

#[derive(Clone, PartialEq)]
pub(super) enum Input {
    /// The clients with this identity are added.
    Join(String),
    /// The run leaves its start, and draws from its own seed.
    Branch(u64),
    Reseed(u64),
    Request(NodeIndex, RequestId, Op, Duration),
    RequestAtOnce(NodeIndex, RequestId, Op, Duration),
    RequestOnNewConnection(NodeIndex, RequestId, Op, Duration),
    Transact(TransactionClient, Box<TransactionRequest>),
    Act(FaultId, Box<Action>),
    Undo(FaultId),
    Watch(Vec<Point>),
    CheckRecovery(u64, NodeIndex),
    RenewClient(NodeIndex),
    TakeInventories,
    EndLoad,
    WatchContainers(Vec<NodeIndex>, Duration),
    /// The world runs until something happens, or until this alarm. It never learns of later alarms, so runs whose faults
    /// come at different times are the same until the earlier one.
    Advance(Option<SimTime>),
}

pub(super) fn first_fault(tape: &Tape) -> Option<&Input> {
    tape.iter().map(|step| &step.input).find(|input| matches!(input, Input::Act(..)))
}

pub(super) struct TapeStep {
    pub(super) input: Input,
    /// The time after the step.
    pub(super) now: SimTime,
    pub(super) progress: Progress,
    pub(super) happenings: Vec<Happening>,
}

impl TapeStep {
    pub(super) fn take(world: &mut BinaryWorld, input: Input, clients: &Clients) -> TapeStep {
        let mut progress = Progress::Happened;
        let mut happenings = Vec::new();
        match &input {
            Input::Join(_) => world.join(clients),
            Input::Branch(seed) => world.branch(*seed, clients),
            Input::Reseed(seed) => world.reseed(*seed),
            Input::Request(client, id, op, deadline) => world.request(*client, *id, op.clone(), *deadline),
            Input::RequestAtOnce(client, id, op, deadline) => {
                world.request_at_once(*client, *id, op.clone(), *deadline)
            }
            Input::RequestOnNewConnection(client, id, op, deadline) => {
                world.request_on_new_connection(*client, *id, op.clone(), *deadline)
            }
            Input::Transact(client, request) => _ = world.transact(*client, (**request).clone()),
            Input::Act(fault, action) => world.act(*fault, action),
            Input::Watch(points) => world.watch(points),
            Input::CheckRecovery(number, client) => _ = world.call_roll(*number, *client),
            Input::RenewClient(client) => world.renew_client(*client),
            Input::EndLoad => world.end_load(),
            Input::TakeInventories => world.take_inventories(),
            Input::WatchContainers(containers, tick) => world.watch_containers(containers, *tick),
            Input::Undo(fault) => world.undo(*fault),
            Input::Advance(alarm) => progress = world.advance_until(*alarm, &mut happenings),
        }
        TapeStep { input, now: world.now(), progress, happenings }
    }

    /// Whether this input would have led to the same step.
    pub(super) fn answers(&self, input: &Input) -> bool {
        let is_not_reached =
            |input: &Input| matches!(input, Input::Advance(Some(alarm)) if *alarm > self.now);
        self.input == *input
            || self.progress == Progress::Happened && is_not_reached(&self.input) && is_not_reached(input)
    }

    /// Estimates its memory.
    pub(super) fn bytes(&self) -> usize {
        let on_heap = |happening: &Happening| match happening {
            Happening::Completed { outcome: Outcome::List(values), .. } => size_of::<u64>() * values.len(),
            Happening::Observed { fact: Observation::Note(text), .. }
            | Happening::Reached { subject: text, .. }
            | Happening::Message { label: text, .. } => text.len(),
            _ => 0,
        };
        size_of::<TapeStep>()
            + size_of::<Happening>() * self.happenings.capacity()
            + self.happenings.iter().map(on_heap).sum::<usize>()
    }

    pub(super) fn repeats(&self, earlier: &TapeStep) -> bool {
        (self.now, self.progress, self.happenings.len())
            == (earlier.now, earlier.progress, earlier.happenings.len())
    }
}
