//! Presents a player to the harness as a world. It keeps the alarms, and lets the run leave its start at the right moment.

use super::player::Player;
use super::tape::Input;
use crate::world::Progress;
use crate::{Branching, ProgramWorld, Report};
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_contract::{Inspection, Op, RequestId, Unfinished};
use firedrill_simulator::simulation::Simulation;
use firedrill_simulator::trace::TraceHash;
use firedrill_simulator::world::{
    Action, FaultId, Happening, Point, RepeatedFailure, Traffic, TransactionClient, TransactionRequest, World,
};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

pub(super) struct Run<'a> {
    /// Even a question can make it copy a snapshot.
    player: RefCell<Player<'a>>,
    /// The tags by time, and then in the order of planning. The run's own alarm has none.
    alarms: BTreeMap<(SimTime, u64), Option<u64>>,
    planned: u64,
    /// It is taken when the run leaves its start.
    seed: Option<u64>,
}

impl<'a> Run<'a> {
    pub(super) fn new(player: Player<'a>, branching: &Branching) -> Run<'a> {
        let alarms = BTreeMap::from([((SimTime(branching.at.as_micros() as u64), 0), None)]);
        Run { player: player.into(), alarms, planned: 0, seed: Some(branching.seed) }
    }

    fn branch(&mut self) {
        if let Some(seed) = self.seed.take() {
            _ = self.player.get_mut().step(Input::Branch(seed));
        }
    }

    fn submit(&mut self, input: Input) {
        self.branch();
        self.player.get_mut().step(input);
    }
}

impl World for Run<'_> {
    fn now(&self) -> SimTime {
        self.player.borrow().now
    }

    fn alarm(&mut self, at: SimTime, tag: u64) {
        self.planned += 1;
        self.alarms.insert((at, self.planned), Some(tag));
    }

    fn request(&mut self, client: NodeIndex, request: RequestId, op: Op, deadline: Duration) {
        self.submit(Input::Request(client, request, op, deadline));
    }

    fn request_at_once(&mut self, client: NodeIndex, request: RequestId, op: Op, deadline: Duration) {
        self.submit(Input::RequestAtOnce(client, request, op, deadline));
    }

    fn can_connect_anew(&self, client: NodeIndex) -> bool {
        self.player.borrow_mut().ask(|world| world.can_connect_anew(client))
    }

    fn request_on_new_connection(
        &mut self,
        client: NodeIndex,
        request: RequestId,
        op: Op,
        deadline: Duration,
    ) {
        self.submit(Input::RequestOnNewConnection(client, request, op, deadline));
    }

    fn transact(&mut self, client: TransactionClient, request: TransactionRequest) -> bool {
        self.submit(Input::Transact(client, request.into()));
        true
    }

    fn act(&mut self, fault: FaultId, action: &Action) {
        self.submit(Input::Act(fault, action.clone().into()));
    }

    fn undo(&mut self, fault: FaultId) {
        self.submit(Input::Undo(fault));
    }

    fn watch(&mut self, points: &[Point]) {
        self.submit(Input::Watch(points.to_vec()));
    }

    fn call_roll(&mut self, number: u64, client: NodeIndex) -> bool {
        self.submit(Input::CheckRecovery(number, client));
        true
    }

    fn end_load(&mut self) {
        self.submit(Input::EndLoad);
    }

    fn take_inventories(&mut self) {
        self.submit(Input::TakeInventories);
    }

    fn watch_containers(&mut self, containers: &[NodeIndex], tick: Duration) {
        self.submit(Input::WatchContainers(containers.to_vec(), tick));
    }

    fn renew_client(&mut self, client: NodeIndex) {
        self.submit(Input::RenewClient(client));
    }

    fn last_lines(&self, node: NodeIndex) -> Vec<String> {
        self.player.borrow_mut().ask(|world| world.last_lines(node))
    }

    fn repeated_failure(&mut self, node: NodeIndex) -> Option<RepeatedFailure> {
        self.player.get_mut().ask(|world| world.repeated_failure(node))
    }

    fn reseed(&mut self, seed: u64) {
        self.submit(Input::Reseed(seed));
    }

    fn advance(&mut self, happenings: &mut Vec<Happening>) -> bool {
        loop {
            let step =
                self.player.get_mut().step(Input::Advance(self.alarms.keys().next().map(|(at, _)| *at)));
            if step.progress != Progress::ReachedAlarm {
                happenings.extend_from_slice(&step.happenings);
                return step.progress == Progress::Happened;
            }
            if let Some((_, Some(tag))) = self.alarms.pop_first() {
                happenings.push(Happening::Alarm(tag));
                return true;
            }
            self.branch();
        }
    }

    fn effects(&self, fault: FaultId) -> u64 {
        self.player.borrow_mut().ask(|world| world.effects(fault))
    }

    fn why_without_effect(&self, fault: FaultId) -> Option<String> {
        self.player.borrow_mut().ask(|world| world.why_without_effect(fault))
    }

    fn inspect(&self, _: NodeIndex) -> Vec<Inspection> {
        Vec::new()
    }

    fn unfinished(&self, node: NodeIndex) -> Vec<Unfinished> {
        self.player.borrow_mut().ask(|world| world.unfinished(node))
    }

    fn messages(&self) -> u64 {
        self.player.borrow_mut().ask(|world| world.messages())
    }

    fn traffic(&self) -> Option<Traffic> {
        self.player.borrow_mut().ask(|world| world.traffic())
    }

    fn trace(&self) -> Option<TraceHash> {
        Some(self.player.borrow_mut().ask(|world| world.trace()).unwrap_or_default())
    }
}

impl Simulation for Run<'_> {
    fn keep_events(&mut self, range: Range<u64>) {
        self.player.get_mut().ask(|world| world.keep_events(range));
    }

    fn kept_events(&self) -> Vec<String> {
        self.player.borrow_mut().ask(|world| world.kept_events())
    }
}

impl ProgramWorld for Run<'_> {
    fn report(&self) -> Report {
        self.player.borrow_mut().report()
    }

    fn memory(&self) -> u64 {
        self.player.borrow_mut().ask(|world| world.memory())
    }

    fn finish_test_commands(&mut self, are_faults_over: bool) {
        self.player.get_mut().ask(|world| world.finish_test_commands(are_faults_over));
    }

    fn end_programs(&mut self) {
        self.player.get_mut().ask(|world| world.end_programs());
    }
}
