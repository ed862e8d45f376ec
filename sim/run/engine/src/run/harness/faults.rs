//! Injects and heals the faults of a run, and records their effects.

use super::super::agenda::Alarm;
use super::super::purpose;
use super::Harness;
use crate::faults::{Command, Fault, Plan};
use crate::scenario::{Span, shortened};
use crate::units::{BEGAN, READY, WHOLE};
use crate::world::{Action, FaultId, World};
use firedrill_checkers::record::impacts::Impact;
use firedrill_checkers::record::{Life, NodeIndex, Sentence, SimTime};
use firedrill_protocols::contract::{self as node, Op, RequestId, stream};
use firedrill_protocols::flat::FlatMap;
use std::time::Duration;

/// With real programs a fault begins only when the running thread's time slice ends. One that is written to end exactly at
/// `heal_at` is shorter by that delay, which is no shortening by the scenario.
const LATE_BEGIN_MICROS: u64 = 1_000;

/// One injection of a fault.
#[derive(Clone)]
pub(super) struct InjectedFault {
    pub(super) id: FaultId,
    /// The index of the fault in the scenario. A repeated fault is injected several times.
    pub(super) fault: usize,
    record: usize,
    pub(super) healed: Option<SimTime>,
    left_behind: bool,
    /// Whether its effect remains after it heals, like a setting that a command changed.
    pub(super) lasting: bool,
    /// Whether it changes what a host name resolves to.
    renames: bool,
    /// The number of effects that the harness itself observed, which are operator commands that were executed.
    pub(super) seen: u64,
    /// The reason why the fault cannot have an effect, or why a command had none.
    why: Option<String>,
    isolated: Vec<NodeIndex>,
    cut_clients: Vec<NodeIndex>,
    healing_commands: Vec<(NodeIndex, String)>,
    /// The pairs of machines that it separates, if it cuts only some links.
    links: Vec<(u16, u16)>,
    /// The targets, each with the number of times that it had started before the fault.
    pub(super) targets: Vec<(NodeIndex, u32)>,
    pub(super) began: SimTime,
    /// How long the targets may take to exit.
    pub(super) grace: Option<Span>,
    /// When the targets restart, if the fault stopped them.
    back_at: Option<SimTime>,
    /// The intended duration, if the scenario gives one.
    length: Option<Span>,
    pub(super) impact: Impact,
}

/// The first request id for operator commands. Lower ids are indices of client operations.
const COMMAND_BASE: u64 = 1 << 40;
/// The distance between the request ids of one command's targets. It exceeds the number of injections in any run.
const COMMANDS_APART: u64 = 1 << 20;

/// Explains why an operator's command was not executed, for servers that gave no reason.
pub(super) fn refusal_of(why: node::Failure) -> &'static str {
    match why {
        node::Failure::Timeout => Sentence::NoAnswer.wording(),
        node::Failure::Unreachable | node::Failure::NoRoute => Sentence::Unreachable.wording(),
        node::Failure::Disconnected => Sentence::Disconnected.wording(),
        node::Failure::NotPrimary => "refused: the node is not the primary",
        node::Failure::Unsafe => "refused: too few replicas, or no lease or quorum",
        node::Failure::Unavailable => "refused: the node is not in service",
        node::Failure::Limited => "refused: a limit was reached, or an earlier command is not finished",
        node::Failure::Rejected | node::Failure::Other => {
            "refused: this node does not know such a command, or it would change nothing"
        }
    }
}

/// Returns whether the action kills processes.
fn stops(action: &Action) -> bool {
    matches!(action, Action::Kill(_) | Action::LoseHost(_))
}

/// Returns the pairs of machines that a cut with `from` separates. Other faults have none.
fn cut_links(fault: &Fault, plan: &Plan) -> Vec<(u16, u16)> {
    match (fault, &plan.actions[..]) {
        (Fault::Cut(cut), [Action::Block(pairs)]) if cut.from.is_some() => {
            pairs.iter().map(|(a, b)| (a.0, b.0)).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the time from the injection of a fault to the last restart that it plans.
fn starts(plan: &Plan) -> Option<Span> {
    let starts =
        plan.later.iter().filter(|(_, action)| matches!(action, Action::Start { .. } | Action::Recreate(_)));
    starts.map(|(after, _)| *after).max()
}

impl Harness<'_> {
    pub(super) fn event(&mut self, event: &str, world: &mut dyn World) {
        if world.now() < self.warmup || self.waiting.is_empty() {
            return;
        }
        // A fault reacts to an event only after the preceding fault has been injected.
        let is_skipped = |fault: usize| event == WHOLE && self.triggers.has_expired(fault);
        let ready =
            |fault: usize, strikes: &[u32]| fault == 0 || strikes[fault - 1] > 0 || is_skipped(fault - 1);
        let mut due = Vec::new();
        let strikes = &self.strikes;
        self.waiting.retain(|(fault, on, plus)| {
            let fires = on == event && ready(*fault, strikes);
            if fires {
                due.push((*fault, *plus));
            }
            !fires
        });
        for (fault, plus) in due {
            let at = SimTime(world.now().0 + plus.as_micros() as u64);
            world.alarm(at, Alarm::Strike(fault).tag());
        }
    }

    /// Schedules the faults that wait for the targets of the preceding fault, if those targets serve again.
    pub(super) fn see_return(&mut self, world: &mut dyn World) {
        if self.waiting.iter().all(|(_, on, _)| on != READY) {
            return;
        }
        let is_back =
            |(node, starts): &(NodeIndex, u32)| self.view.starts(*node) > *starts && self.view.serves(*node);
        let returned = |fault: usize| {
            let before = self.struck.iter().rev().find(|struck| struck.fault + 1 == fault);
            before.is_some_and(|struck| struck.targets.iter().all(is_back))
        };
        let (due, waiting) = std::mem::take(&mut self.waiting)
            .into_iter()
            .partition::<Vec<_>, _>(|(fault, on, _)| on == READY && returned(*fault));
        self.waiting = waiting;
        for (fault, _, plus) in due {
            let at = SimTime(world.now().0 + plus.as_micros() as u64);
            world.alarm(at, Alarm::Strike(fault).tag());
        }
    }

    pub(super) fn strike(&mut self, at: usize, world: &mut dyn World) {
        let now = world.now();
        if self.calm
            || now.0 > self.scenario.heal_at().micros()
            || self.load_ended.is_some_and(|ended| ended < now)
        {
            return;
        }
        self.view.at(now);
        self.whole.iter_mut().for_each(|whole| whole.see_strike(now));
        self.view.set_cause(self.triggers.cause_of(at));
        // Collect the evidence about backups before the fault can destroy it.
        self.see_backups(world, false);
        let fault: &Fault = &self.scenario.faults[at];
        let mut plan = fault.plan(&self.view, &mut self.random);
        if matches!(fault, Fault::Cut(cut) if cut.flaps())
            && (!cut_links(fault, &plan).is_empty() || self.links.contains_key(&at))
        {
            plan = Plan { heal_after: plan.heal_after, ..self.links.entry(at).or_insert(plan).clone() };
        }
        self.apply_restart_policies(fault, &mut plan);
        let record = self.clients.recorder.fault(
            now,
            fault.kind(),
            plan.label.clone(),
            plan.targets.clone(),
            fault.planned(),
        );
        let renames = matches!(fault, Fault::Rename(_));
        let finds_nobody = plan.targets.is_empty() && !renames;
        let struck = self.struck.len();
        let id = FaultId(struck as u32);
        self.struck.push(InjectedFault {
            id,
            impact: self.impact(at, &plan, now),
            fault: at,
            record,
            healed: None,
            left_behind: plan.left_behind,
            lasting: fault.stays(),
            renames,
            seen: 0,
            why: finds_nobody.then(|| Sentence::NoSuchNode.with(&[])),
            isolated: plan.isolated.clone(),
            cut_clients: plan.cut_clients.clone(),
            healing_commands: plan.healing_commands.clone(),
            links: cut_links(fault, &plan),
            targets: plan.targets.iter().map(|node| (*node, self.view.starts(*node))).collect(),
            began: now,
            grace: plan.grace,
            length: plan.heal_after.filter(|_| fault.over_after().is_some() && !fault.stays()),
            back_at: match fault.stays() && plan.actions.iter().any(stops) {
                true => Some(SimTime(u64::MAX)),
                false => starts(&plan).map(|after| SimTime(now.0 + after.micros())),
            },
        });
        for action in &plan.actions {
            world.act(id, action);
            self.view.note_release(action);
        }
        for (nth, (node, words)) in plan.commands.iter().enumerate() {
            self.command(struck, nth, *node, words.clone(), world);
        }
        for node in &plan.isolated {
            self.clients.recorder.life(now, *node, Life::Isolated);
        }
        self.view.struck(&plan.targets);
        self.schedule(struck, &plan, world);
        self.begin_runbook(struck, &plan.steps, world);
        if let Some(plans) = self.plans {
            plans.borrow_mut().push((at, plan));
        }
        self.again(at, world);
        self.strikes[at] += 1;
        self.event(BEGAN, world);
    }

    fn schedule(&mut self, struck: usize, plan: &Plan, world: &mut dyn World) {
        let now = world.now();
        let later = |span: Span| SimTime(now.0 + span.micros());
        for (after, action) in &plan.later {
            self.later.push((struck, action.clone()));
            world.alarm(later(*after), Alarm::Later(self.later.len() - 1).tag());
        }
        if let Some(after) = plan.heal_after {
            world.alarm(later(after), Alarm::Heal(struck).tag());
        }
    }

    /// Performs a delayed action that was planned when the fault was injected.
    pub(super) fn act_later(&mut self, struck: usize, action: &Action, world: &mut dyn World) {
        let began_again = |node: &NodeIndex| {
            let targets = &self.struck[struck].targets;
            targets.iter().any(|(target, starts)| target == node && self.view.starts(*node) != *starts)
        };
        // A disk that works again brings back only a process that has exited by itself.
        let is_of_disk =
            matches!(self.scenario.faults[self.struck[struck].fault], Fault::Disk(_) | Fault::DiskSpace(_));
        if matches!(action, Action::Start { node, .. } if is_of_disk && self.is_kept_down(*node, world.now()))
        {
            return;
        }
        if matches!(action, Action::Kill(node) if began_again(node)) || self.must_wait(struck, action, world)
        {
            return;
        }
        if let Action::Readdress { host, to } = action {
            // If another fault has restarted a process on this machine, the machine keeps its address.
            if self.view.processes_on(*host).iter().any(|node| self.view.is_up(*node)) {
                return;
            }
            self.view.readdressed(*host, *to);
        }
        world.act(self.struck[struck].id, action);
    }

    fn is_kept_down(&self, node: NodeIndex, now: SimTime) -> bool {
        self.struck.iter().any(|it| {
            matches!(
                self.scenario.faults[it.fault],
                Fault::Crash(_) | Fault::HostCrash(_) | Fault::Terminate(_)
            ) && it.back_at > Some(now)
                && it.targets.iter().any(|(target, _)| *target == node)
        })
    }

    /// Ends a fault before its time, and starts the processes that it has stopped.
    pub(super) fn end_early(&mut self, struck: usize, world: &mut dyn World) {
        self.struck[struck].length = None;
        self.struck[struck].back_at = None;
        for at in 0..self.later.len() {
            if self.later[at].0 == struck && !matches!(self.later[at].1, Action::Kill(_)) {
                self.act_later(struck, &self.later[at].1.clone(), world);
                self.done_early.push(at);
            }
        }
        self.heal(struck, world);
    }

    fn again(&mut self, at: usize, world: &mut dyn World) {
        if let (times, Some(every)) = self.scenario.faults[at].repeats()
            && self.strikes[at] + 1 < times
        {
            let next = SimTime(world.now().0 + every.micros());
            world.alarm(next, Alarm::Strike(at).tag());
        }
    }

    fn command(
        &mut self,
        struck: usize,
        nth: usize,
        target: NodeIndex,
        words: String,
        world: &mut dyn World,
    ) {
        let request = COMMAND_BASE + (nth as u64 * COMMANDS_APART) + struck as u64;
        self.commands.insert(request, struck);
        let op = Op::Command { node: self.view.address(target), words };
        world.request(self.operator, RequestId(request), op, Command::PATIENCE + self.time_for_data());
    }

    /// Heals all faults at `heal_at`. A process whose restart is planned for later stays down until then.
    pub(super) fn heal_all(&mut self, world: &mut dyn World) {
        let now = world.now();
        for at in 0..self.struck.len() {
            if self.struck[at].back_at.is_none_or(|back| back <= now) {
                self.heal(at, world);
            } else if self.struck[at].healed.is_none() {
                // This fault heals later, but faults that wait for the event `healed` are released now.
                self.event("healed", world);
            }
        }
    }

    pub(super) fn heal(&mut self, at: usize, world: &mut dyn World) {
        if self.heals_later(at) {
            return;
        }
        let now = world.now();
        let struck = &mut self.struck[at];
        if struck.left_behind || struck.healed.is_some() {
            return;
        }
        struck.healed = Some(now);
        let id = struck.id;
        let record = struck.record;
        let began = struck.began;
        let isolated = struck.isolated.clone();
        let cut_clients = struck.cut_clients.clone();
        world.undo(id);
        let commands = std::mem::take(&mut self.struck[at].healing_commands);
        // The commands that began the fault have the lower numbers.
        for (nth, (node, words)) in (commands.len()..).zip(commands) {
            self.command(at, nth, node, words, world);
        }
        self.clients.recorder.healed(now, record);
        for node in isolated {
            self.clients.recorder.life(now, node, Life::Rejoined);
        }
        for client in cut_clients {
            self.clients.recorder.cut_client(client, began, now);
        }
        self.event("healed", world);
    }

    /// Diverges from the run that has been replayed so far.
    pub(super) fn part(&mut self, world: &mut dyn World) {
        let Some(branch) = self.branch else { return };
        world.reseed(branch.seed);
        self.random = stream(branch.seed, purpose::FAULTS, 0, 0);
        self.clients.reseed(branch.seed);
        if branch.heals {
            self.calm = true;
            (0..self.struck.len()).for_each(|struck| self.heal(struck, world));
            // Processes whose restart was planned for later restart now.
            for (struck, action) in self.later.clone() {
                if matches!(
                    action,
                    Action::Start { .. } | Action::Readdress { .. } | Action::PointNames { .. }
                ) {
                    self.act_later(struck, &action, world);
                }
            }
        }
    }

    /// Remembers why a server refused a command. The operator's client reports the reason just before it completes the
    /// command.
    pub(super) fn see_refusal(&mut self, node: NodeIndex, fact: &node::Observation) {
        if let (true, node::Observation::Note(note)) = (node == self.operator, fact)
            && note.starts_with(Op::REFUSED)
        {
            self.refusal = Some(note.clone());
        }
    }

    /// Records whether an operator's command had an effect, based on its reply.
    pub(super) fn answered(&mut self, struck: usize, outcome: &node::Outcome) {
        // A command has had an effect if one of its own steps has set off the fault that ends it.
        let is_target =
            |node: NodeIndex| self.struck[struck].targets.iter().any(|(target, _)| *target == node);
        let has_triggered = self.struck[struck + 1..]
            .iter()
            .any(|later| self.triggers.cause_of(later.fault).is_some_and(is_target));
        let struck = &mut self.struck[struck];
        let fault = &self.scenario.faults[struck.fault];
        let is_command =
            |test: &dyn Fn(&Command) -> bool| matches!(fault, Fault::Command(command) if test(command));
        match outcome {
            // A program that has started during the fault would accept the signal to continue too.
            _ if matches!(fault, Fault::Hang(_)) && struck.healed.is_some() => {
                // Without an answer, the program may still be stopped, which is not the deployment's fault.
                if matches!(outcome, node::Outcome::Unknown(_)) {
                    struck.seen = 0;
                    struck.why = Some("the command that ends the hang got no answer".to_owned());
                }
                self.refusal = None;
            }
            _ if has_triggered => struck.seen += 1,
            node::Outcome::Unknown(why) if is_command(&|command| command.explains(*why)) => struck.seen += 1,
            node::Outcome::Fail(why) | node::Outcome::Unknown(why) => {
                struck.why = Some(self.refusal.take().unwrap_or_else(|| refusal_of(*why).to_owned()));
            }
            node::Outcome::Text(answer) if is_command(&|command| command.matched_nothing(answer)) => {
                struck.why = Some("it matched nothing: the server answered 0".to_owned());
            }
            _ => struck.seen += 1,
        }
    }

    /// Records the clients that are still on the isolated side of a cut when the run ends.
    pub(super) fn record_cuts_that_stay(&mut self, now: SimTime) {
        for struck in self.struck.iter().filter(|struck| struck.healed.is_none()) {
            struck
                .cut_clients
                .iter()
                .for_each(|client| self.clients.recorder.cut_client(*client, struck.began, now));
        }
    }

    /// Records the number of effects of each fault, and the reason if it had none.
    pub(super) fn record_effects(&mut self, world: &dyn World) {
        // Renames at the same time count as one event, as when a machine gets another address, because not every zone
        // looks the name up.
        let mut renamed: FlatMap<SimTime, u64> = FlatMap::new();
        for struck in self.struck.iter().filter(|struck| struck.renames) {
            *renamed.entry(struck.began).or_default() += world.effects(struck.id);
        }
        // No client could notice a fault that healed before the workload began.
        let warmup = self.warmup;
        let is_early =
            |struck: &InjectedFault| !struck.lasting && struck.healed.is_some_and(|healed| healed <= warmup);
        let effects_of = |struck: &InjectedFault| {
            struck.seen + if struck.renames { renamed[&struck.began] } else { world.effects(struck.id) }
        };
        // If a repeated fault starts before the workload, its early occurrences are credited with the effects of the
        // later ones.
        let mut noticed: FlatMap<usize, u64> = FlatMap::new();
        for struck in self.struck.iter().filter(|struck| !is_early(struck)) {
            *noticed.entry(struck.fault).or_default() += effects_of(struck);
        }
        // TCP waits ever longer before it sends again, so a link that flaps may carry nothing during one of its cuts. The repetitions
        // that cut exactly the same links therefore share their effects.
        let mut of_links = std::collections::BTreeMap::<_, u64>::new();
        for struck in self.struck.iter().filter(|struck| !is_early(struck) && !struck.links.is_empty()) {
            *of_links.entry((struck.fault, struck.links.clone())).or_default() += effects_of(struck);
        }
        for struck in &mut self.struck {
            let again = noticed.get(&struck.fault).copied().unwrap_or(0);
            let shared = of_links.get(&(struck.fault, struck.links.clone())).copied();
            let effects = if is_early(struck) { again } else { shared.unwrap_or_else(|| effects_of(struck)) };
            let early = is_early(struck) && effects == 0;
            self.clients.recorder.set_effects(struck.record, effects);
            let too_early = || {
                let begins = Span(Duration::from_micros(self.warmup.0));
                format!("over before the first operation at {begins}")
            };
            let why = match effects {
                _ if early => Some(too_early()),
                0 => world.why_without_effect(struck.id).or(struck.why.take()),
                _ => None,
            };
            if let Some(why) = why {
                self.clients.recorder.without_effect(struck.record, why);
            }
        }
    }

    /// Records the faults that `heal_at` or the end of the load cut short, in length or in number.
    pub(super) fn record_shortened_faults(&mut self, now: SimTime) {
        let scenario = self.scenario;
        let load_ends = self.load_ended.unwrap_or(SimTime(self.scenario.duration.micros()));
        // A branch ends all faults on purpose, and a run that stops at its first violation has no end to compare with.
        if self.calm || now < load_ends {
            return;
        }
        for struck in &self.struck {
            let Some(length) = struck.length else { continue };
            let ended = struck.healed.unwrap_or(load_ends).min(load_ends);
            let lasted = Span(Duration::from_micros(ended.0.saturating_sub(struck.began.0)));
            if lasted.micros() + LATE_BEGIN_MICROS < length.micros() {
                let how = shortened::in_length(scenario, struck.fault, lasted, length);
                self.clients.recorder.shortened(struck.fault, how);
            }
        }
        for (at, (fault, began)) in scenario.faults.iter().zip(&self.strikes).enumerate() {
            if matches!(fault.repeats(), (times, Some(_)) if (1..times).contains(began)) {
                self.clients.recorder.shortened(at, shortened::in_number(scenario, at, *began));
            }
        }
    }

    /// Records each fault that never started as a fault without effect.
    pub(super) fn record_faults_that_never_struck(&mut self, now: SimTime) {
        for at in 0..self.strikes.len() {
            if self.strikes[at] == 0 {
                let fault = &self.scenario.faults[at];
                let label = format!("{} never began", fault.kind());
                let record =
                    self.clients.recorder.fault(now, fault.kind(), label, Vec::new(), fault.planned());
                self.clients.recorder.without_effect(record, "what it waited for never happened".to_owned());
            }
        }
    }
}
