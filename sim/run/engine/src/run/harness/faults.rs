//! Injects and heals the faults of a run.
//!
//! A `fault` is an index into the scenario's faults, and an `injection` is an index into [`Harness::injections`]. They differ
//! because faults may begin in another order than they are written, and because a repeated fault is injected several times.

use super::Harness;
use crate::run::alarms::Alarm;
use crate::run::purpose;
use crate::run::time::{Moment, NEVER, moment};
use crate::scenario::Span;
use crate::scenario::faults::{Fault, Plan};
use crate::scenario::units::{BEGAN, READY, WHOLE};
use firedrill_checkers::record::impacts::Impact;
use firedrill_checkers::record::{Life, NodeIndex, Sentence, SimTime};
use firedrill_contract::stream;
use firedrill_simulator::world::{Action, FaultId, HostIndex, World};
use std::time::Duration;

/// The event that follows the healing of a fault.
const HEALED: &str = "healed";

/// An index into the faults of the scenario.
pub(super) type FaultIndex = usize;

/// An index into [`Harness::injections`].
pub(super) type InjectionIndex = usize;

/// One injection of a fault.
#[derive(Clone)]
pub(super) struct Injection {
    /// The name by which the world knows this injection.
    pub(super) id: FaultId,
    pub(super) fault: FaultIndex,
    /// The index of its record in the journal.
    pub(super) record: usize,
    pub(super) began: SimTime,
    pub(super) healed: Option<SimTime>,
    /// Whether the end of all faults leaves it in place, as it does a partition with `left_behind`.
    never_heals: bool,
    /// Whether its effect remains after it heals, like a setting that a command changed.
    pub(super) outlasts_healing: bool,
    /// Whether it changes what a host name resolves to.
    pub(super) renames: bool,
    /// The operator's commands that were executed for it. The world counts all other effects.
    pub(super) commands_executed: u64,
    /// The reason why the fault cannot have an effect, or why a command had none.
    pub(super) why_without_effect: Option<String>,
    isolated: Vec<NodeIndex>,
    pub(super) cut_clients: Vec<NodeIndex>,
    healing_commands: Vec<(NodeIndex, String)>,
    /// The pairs of machines that it separates, if it cuts only some links.
    pub(super) links: Vec<(HostIndex, HostIndex)>,
    pub(super) targets: Vec<Target>,
    /// How long the targets may take to exit.
    pub(super) grace: Option<Span>,
    /// When the targets restart, if the fault stopped them.
    restarts_at: Option<SimTime>,
    /// The intended duration, if the scenario gives one.
    pub(super) length: Option<Span>,
    pub(super) impact: Impact,
}

#[derive(Clone, Copy)]
pub(super) struct Target {
    pub(super) node: NodeIndex,
    /// How often the node had started before the fault. A higher count later shows that it has restarted.
    pub(super) starts_before: u32,
}

impl Injection {
    pub(super) fn has_target(&self, node: NodeIndex) -> bool {
        self.targets.iter().any(|target| target.node == node)
    }
}

/// A fault that begins some time after an event, such as a promotion.
#[derive(Clone)]
pub(super) struct WaitingFault {
    pub(super) fault: FaultIndex,
    pub(super) event: String,
    pub(super) delay: Duration,
}

/// An action that an injection carries out after its beginning, such as the restart of a killed process.
#[derive(Clone)]
pub(super) struct DelayedAction {
    pub(super) injection: InjectionIndex,
    pub(super) action: Action,
    /// Whether it was carried out before its alarm, because the fault healed early.
    is_done: bool,
}

/// Returns the pairs of machines that a cut with `from` separates. Other faults have none.
fn cut_links(fault: &Fault, plan: &Plan) -> Vec<(HostIndex, HostIndex)> {
    match (fault, &plan.actions[..]) {
        (Fault::Cut(cut), [Action::Block(pairs)]) if cut.from.is_some() => pairs.clone(),
        _ => Vec::new(),
    }
}

/// Returns the time of the last restart that a fault plans, or [`NEVER`] if it stops its targets for good.
fn time_of_last_restart(fault: &Fault, plan: &Plan, now: SimTime) -> Option<SimTime> {
    let kills = plan.actions.iter().any(|action| matches!(action, Action::Kill(_) | Action::LoseHost(_)));
    if kills && fault.stays() {
        return Some(NEVER);
    }
    let restarts = plan.later.iter().filter(|(_, action)| {
        matches!(action, Action::Start { .. } | Action::Recreate(_) | Action::Replace(_))
    });
    restarts.map(|(after, _)| now.later_by(after.0)).max()
}

impl Harness<'_> {
    /// Schedules the faults that wait for this event. Events before the load begins are ignored.
    pub(super) fn on_event(&mut self, event: &str, world: &mut dyn World) {
        if world.now() < self.load_begins || self.waiting.is_empty() {
            return;
        }
        self.schedule_waiting_faults(world, |harness, waiting| {
            waiting.event == event && harness.is_turn_of(waiting.fault, event)
        });
    }

    /// A fault reacts to an event only after the preceding fault has been injected. A fault that waits for a healthy deployment
    /// also follows one whose trigger has never fired.
    fn is_turn_of(&self, fault: FaultIndex, event: &str) -> bool {
        let Some(preceding) = fault.checked_sub(1) else { return true };
        self.times_injected[preceding] > 0 || (event == WHOLE && self.triggers.has_expired(preceding))
    }

    /// Schedules the faults that wait for the targets of the preceding fault, if those targets serve again.
    pub(super) fn schedule_faults_if_targets_ready(&mut self, world: &mut dyn World) {
        if self.waiting.iter().all(|waiting| waiting.event != READY) {
            return;
        }
        self.schedule_waiting_faults(world, |harness, waiting| {
            waiting.event == READY && harness.are_preceding_targets_ready(waiting.fault)
        });
    }

    fn are_preceding_targets_ready(&self, fault: FaultIndex) -> bool {
        let Some(preceding) = self.injections.iter().rfind(|injection| injection.fault + 1 == fault) else {
            return false;
        };
        let is_ready = |target: &Target| {
            self.view.starts(target.node) > target.starts_before && self.view.serves(target.node)
        };
        preceding.targets.iter().all(is_ready)
    }

    /// Sets the alarm of each waiting fault that is due. The others keep waiting.
    fn schedule_waiting_faults(
        &mut self,
        world: &mut dyn World,
        is_due: impl Fn(&Self, &WaitingFault) -> bool,
    ) {
        let mut still_waiting = std::mem::take(&mut self.waiting);
        for due in still_waiting.extract_if(.., |waiting| is_due(self, waiting)) {
            Alarm::Inject(due.fault).set(world.now().later_by(due.delay), world);
        }
        self.waiting = still_waiting;
    }

    /// Injects a fault of the scenario now, schedules its healing and its next repetition, and releases the faults that
    /// wait for its beginning. A fault whose target matches no node is recorded and counted too. It does nothing once
    /// the time for faults is over.
    pub(super) fn inject(&mut self, fault: FaultIndex, world: &mut dyn World) {
        let now = world.now();
        if self.is_too_late_for_faults(now) {
            return;
        }
        if let Some(recovery) = &mut self.recovery {
            recovery.on_fault(now);
        }
        // The fault may destroy the evidence about backups.
        self.collect_logs_for_backups(world);

        let plan = self.plan_fault(fault, now);
        let injection = self.record_injection(fault, &plan, now);
        self.apply_plan(injection, &plan, world);
        self.schedule_rest_of_plan(injection, &plan, world);
        self.begin_runbook(injection, &plan.steps, world);
        if let Some(plans) = self.plans {
            plans.borrow_mut().push((fault, plan));
        }

        self.times_injected[fault] += 1;
        self.clients.see_fault(world);
        self.schedule_repetition(fault, world);
        self.on_event(BEGAN, world);
    }

    fn is_too_late_for_faults(&self, now: SimTime) -> bool {
        self.has_branch_ended_faults
            || now > moment(self.scenario.heal_at())
            || self.load_ended.is_some_and(|load_ended| load_ended < now)
    }

    /// Resolves the fault's targets, such as `primary`, to the nodes that they mean now, and decides the actions on them.
    fn plan_fault(&mut self, index: FaultIndex, now: SimTime) -> Plan {
        let fault = &self.scenario.faults[index];
        self.view.at(now);
        self.view.set_cause(self.triggers.cause_of(index));
        let mut plan = fault.plan(&self.view, &mut self.rng);

        // A link that flaps must be the same link each time, even if the roles of the nodes have changed since.
        if matches!(fault, Fault::Cut(cut) if cut.flaps()) {
            if let Some(first) = self.first_flaps.get(&index) {
                plan = Plan { heal_after: plan.heal_after, ..first.clone() };
            } else if !cut_links(fault, &plan).is_empty() {
                self.first_flaps.insert(index, plan.clone());
            }
        }
        self.apply_restart_policies(fault, &mut plan);
        plan
    }

    /// Adds a fault that begins now to the journal and to the injections, and returns its index among the injections.
    fn record_injection(&mut self, index: FaultIndex, plan: &Plan, now: SimTime) -> InjectionIndex {
        let fault = &self.scenario.faults[index];
        let label = plan.label.clone();
        let record =
            self.clients.recorder.fault(now, fault.kind(), label, plan.targets.clone(), fault.planned());
        let renames = matches!(fault, Fault::Rename(_));
        let lacks_target = plan.targets.is_empty() && !renames;
        let has_length = fault.over_after().is_some() && !fault.stays();
        let target = |&node: &NodeIndex| Target { node, starts_before: self.view.starts(node) };
        let injection = self.injections.len();
        self.injections.push(Injection {
            id: FaultId(injection as u32),
            fault: index,
            record,
            began: now,
            healed: None,
            never_heals: plan.left_behind,
            outlasts_healing: fault.stays(),
            renames,
            commands_executed: 0,
            why_without_effect: lacks_target.then(|| Sentence::NoSuchNode.with(&[])),
            isolated: plan.isolated.clone(),
            cut_clients: plan.cut_clients.clone(),
            healing_commands: plan.healing_commands.clone(),
            links: cut_links(fault, plan),
            targets: plan.targets.iter().map(target).collect(),
            grace: plan.grace,
            restarts_at: time_of_last_restart(fault, plan, now),
            length: if has_length { plan.heal_after } else { None },
            impact: self.impact(index, plan, now),
        });
        injection
    }

    /// Carries out the actions and commands with which a fault begins.
    fn apply_plan(&mut self, injection: InjectionIndex, plan: &Plan, world: &mut dyn World) {
        let began = self.injections[injection].began;
        for action in &plan.actions {
            world.act(self.injections[injection].id, action);
            self.view.note_release(action);
        }
        for (number, (node, words)) in plan.commands.iter().enumerate() {
            self.send_command(injection, number, *node, words.clone(), world);
        }
        for node in &plan.isolated {
            self.clients.recorder.life(began, *node, Life::Isolated);
        }
        self.view.struck(&plan.targets);
    }

    /// Sets the alarms for the delayed actions of a fault and for its healing.
    fn schedule_rest_of_plan(&mut self, injection: InjectionIndex, plan: &Plan, world: &mut dyn World) {
        let now = world.now();
        for (after, action) in &plan.later {
            self.schedule_action(injection, action.clone(), now.later_by(after.0), world);
        }
        if let Some(after) = plan.heal_after {
            Alarm::Heal(injection).set(now.later_by(after.0), world);
        }
    }

    pub(super) fn schedule_action(
        &mut self,
        injection: InjectionIndex,
        action: Action,
        at: SimTime,
        world: &mut dyn World,
    ) {
        Alarm::DelayedAction(self.delayed_actions.len()).set(at, world);
        self.delayed_actions.push(DelayedAction { injection, action, is_done: false });
    }

    fn schedule_repetition(&self, fault: FaultIndex, world: &mut dyn World) {
        if let (times, Some(every)) = self.scenario.faults[fault].repeats()
            && self.times_injected[fault] < times
        {
            Alarm::Inject(fault).set(world.now().later_by(every.0), world);
        }
    }

    pub(super) fn on_delayed_action_due(&mut self, index: usize, world: &mut dyn World) {
        let DelayedAction { injection, action, is_done } = self.delayed_actions[index].clone();
        if !is_done {
            self.perform_delayed_action(injection, &action, world);
        }
    }

    /// Performs an action that was planned when the fault was injected, unless it is obsolete or must wait for an exit.
    pub(super) fn perform_delayed_action(
        &mut self,
        injection: InjectionIndex,
        action: &Action,
        world: &mut dyn World,
    ) {
        if self.is_obsolete(injection, action, world.now()) {
            return;
        }
        if self.postpone_until_exit(injection, action, world) {
            return;
        }
        if let Action::Readdress { host, to } = action {
            // If another fault has restarted a process on this machine, the machine keeps its address.
            if self.view.processes_on(*host).iter().any(|node| self.view.is_up(*node)) {
                return;
            }
            self.view.readdressed(*host, *to);
        }
        world.act(self.injections[injection].id, action);
    }

    /// Whether a delayed action must be dropped, because of what has happened to its node since the action was planned.
    fn is_obsolete(&self, injection: InjectionIndex, action: &Action, now: SimTime) -> bool {
        let injection = &self.injections[injection];
        match *action {
            // A disk that works again brings back only a process that has exited by itself.
            Action::Start { node, .. } => {
                matches!(self.scenario.faults[injection.fault], Fault::Disk(_))
                    && self.is_kept_down(node, now)
            }
            // The kill at the end of a grace period must not hit a process that has restarted since.
            Action::Kill(node) => injection
                .targets
                .iter()
                .any(|target| target.node == node && self.view.starts(node) != target.starts_before),
            _ => false,
        }
    }

    /// Whether a fault has stopped this node, and its restart is still to come.
    fn is_kept_down(&self, node: NodeIndex, now: SimTime) -> bool {
        self.injections.iter().any(|injection| {
            let fault = &self.scenario.faults[injection.fault];
            matches!(fault, Fault::Crash(_) | Fault::HostCrash(_) | Fault::Terminate(_))
                && injection.restarts_at.is_some_and(|restart| restart > now)
                && injection.has_target(node)
        })
    }

    /// Heals a fault before its time, and starts the processes that it has stopped.
    pub(super) fn heal_early(&mut self, injection: InjectionIndex, world: &mut dyn World) {
        // Without a length, the fault is not reported as cut short.
        self.injections[injection].length = None;
        self.injections[injection].restarts_at = None;
        for index in 0..self.delayed_actions.len() {
            let delayed = self.delayed_actions[index].clone();
            if delayed.injection == injection && !matches!(delayed.action, Action::Kill(_)) {
                self.perform_delayed_action(injection, &delayed.action, world);
                self.delayed_actions[index].is_done = true;
            }
        }
        self.heal(injection, world);
    }

    /// Heals all faults. A process whose restart is planned for later stays down until then.
    pub(super) fn heal_all(&mut self, world: &mut dyn World) {
        let now = world.now();
        for injection in 0..self.injections.len() {
            let Injection { restarts_at, healed, .. } = self.injections[injection];
            if restarts_at.is_none_or(|restart| restart <= now) {
                self.heal(injection, world);
            } else if healed.is_none() {
                // This fault heals later, but the faults that wait for a healing are released now.
                self.on_event(HEALED, world);
            }
        }
    }

    /// Undoes a fault, records its end, and releases the faults that wait for a healing. It does nothing for a fault
    /// that has healed, or that never heals. If an action of the fault waits for a process to exit, the healing waits
    /// too.
    pub(super) fn heal(&mut self, index: InjectionIndex, world: &mut dyn World) {
        if self.postpone_healing_until_exit(index) {
            return;
        }
        let now = world.now();
        let injection = &mut self.injections[index];
        if injection.never_heals || injection.healed.is_some() {
            return;
        }
        injection.healed = Some(now);
        world.undo(injection.id);

        // The commands that began the fault have the lower numbers.
        let commands = std::mem::take(&mut injection.healing_commands);
        for (number, (node, words)) in (commands.len()..).zip(commands) {
            self.send_command(index, number, node, words, world);
        }

        let injection = &self.injections[index];
        let recorder = &mut self.clients.recorder;
        recorder.healed(now, injection.record);
        for node in &injection.isolated {
            recorder.life(now, *node, Life::Rejoined);
        }
        for client in &injection.cut_clients {
            recorder.cut_client(*client, injection.began, now);
        }
        self.on_event(HEALED, world);
    }

    /// Diverges from the run that has been replayed so far, by giving all random streams the seed of the branch.
    pub(super) fn take_branch(&mut self, world: &mut dyn World) {
        let Some(branch) = self.branch else { return };
        world.reseed(branch.seed);
        self.rng = stream(branch.seed, purpose::FAULTS, 0, 0);
        self.clients.reseed(branch.seed);
        if !branch.heals {
            return;
        }
        self.has_branch_ended_faults = true;
        for injection in 0..self.injections.len() {
            self.heal(injection, world);
        }
        // Processes whose restart was planned for later restart now.
        for DelayedAction { injection, action, .. } in self.delayed_actions.clone() {
            if matches!(action, Action::Start { .. } | Action::Readdress { .. } | Action::PointNames { .. }) {
                self.perform_delayed_action(injection, &action, world);
            }
        }
    }
}
