//! Runs the steps of processes. In one step a node handles an input, and the kernel executes the effects that
//! the handler requested.

use super::*;

impl<S: System> Kernel<S> {
    /// Delivers an input to a process, which handles it now or queues it until it can run.
    pub(super) fn input(&mut self, node: u16, incarnation: u32, input: Input<S>) {
        let process = &mut self.processes[usize::from(node)];
        if !process.runs(incarnation) {
            return;
        }
        if !process.is_free(self.now) {
            for fault in &process.paused_by {
                self.effects[fault.0 as usize] += 1;
            }
            process.inbox.push_back(input);
            // The process may have become free at this very instant. Earlier inputs are still handled first.
            return self.drain(node);
        }
        let late = self.wakes_late(node, &input);
        if late > 0 {
            let process = &mut self.processes[usize::from(node)];
            process.busy_until = self.now + late;
            process.inbox.push_back(input);
            return self.queue.push(self.now + late, Event::Free { node, incarnation });
        }
        self.take(node, input);
    }

    /// Returns the scheduling delay, in microseconds, of a process that this input wakes.
    fn wakes_late(&mut self, node: u16, input: &Input<S>) -> u64 {
        let Some(late) = &mut self.late_wakes else { return 0 };
        let wake = match input {
            Input::Timer(timer, id) if self.processes[usize::from(node)].timers.is_set(*timer, *id) => {
                Wake::Timer
            }
            // A timer that was moved or cancelled wakes no process.
            Input::Timer(..) => return 0,
            // A request of the workload stands for the end of the client's own sleep.
            Input::Request(..) => Wake::Timer,
            Input::Open(..)
            | Input::Message(..)
            | Input::Closed(..)
            | Input::Datagram(..)
            | Input::Greeting(_)
            | Input::ChildEnded(..)
            | Input::Signal(_) => Wake::Arrival,
        };
        late.draw(node, self.now, wake)
    }

    /// The process handles one input.
    pub(super) fn take(&mut self, node: u16, input: Input<S>) {
        let at = usize::from(node);
        debug_assert!(self.processes[at].is_up(), "an input has outlived its process");
        debug_assert!(!self.processes[at].is_held(), "a paused or blocked process handles an input");
        debug_assert!(self.processes[at].busy_until <= self.now, "a busy process handles an input");
        match input {
            Input::Open(session, opened) => {
                trace!(self, OPEN, node, digest_of(&session), "{session:?} opens: {opened:?}");
                self.step(node, |machine, cx| machine.on_open(cx, session, opened));
            }
            Input::Message(session, message) => {
                if self.processes[at].sessions.is_open(session) {
                    self.take_message(node, session, *message);
                }
            }
            Input::Closed(session, why) => {
                if !self.processes[at].sessions.forget(session) {
                    return;
                }
                trace!(self, CLOSED, node, digest_of(&(session, why)), "{session:?} ends: {why:?}");
                self.step(node, |machine, cx| machine.on_close(cx, session, why));
            }
            Input::Timer(timer, id) => {
                if !self.processes[at].timers.fire(timer, id) {
                    return;
                }
                self.count_clock_reading(node);
                trace!(self, TIMER, node, digest_of(&timer), "timer {timer:?}");
                self.step(node, |machine, cx| machine.on_timer(cx, timer));
            }
            Input::Datagram(from, message) => {
                trace!(
                    self,
                    DATAGRAM,
                    node,
                    digest_of(&(from, &message)),
                    "datagram from {from}: {message:?}"
                );
                self.step(node, |machine, cx| machine.on_datagram(cx, from, *message));
            }
            Input::Request(request) => {
                let (request, op, deadline) = *request;
                self.take_request(node, request, op, deadline);
            }
            Input::ChildEnded(child, ended) => {
                trace!(self, CHILD_ENDED, node, digest_of(&(child, ended)), "{child:?} ended: {ended:?}");
                self.step(node, |machine, cx| machine.on_child_ended(cx, child, ended));
            }
            Input::Signal(signal) => {
                trace!(self, SIGNAL, node, 0, "{signal:?}");
                self.step(node, |machine, cx| machine.on_signal(cx, signal));
            }
            Input::Greeting(conn) => {
                trace!(self, GREETING, node, 0, "is greeted");
                self.greeted(conn);
            }
        }
    }

    /// Returns whether the process can handle an input immediately, which is the usual case.
    pub(super) fn is_at_hand(&self, node: u16) -> bool {
        self.late_wakes.is_none() && self.processes[usize::from(node)].is_free(self.now)
    }

    pub(super) fn take_message(&mut self, node: u16, session: SessionId, message: S::Message) {
        trace!(self, MESSAGE, node, digest_of(&(session, &message)), "{session:?} {message:?}");
        self.step(node, |machine, cx| machine.on_message(cx, session, message));
    }

    #[inline(always)]
    pub(super) fn take_request(&mut self, node: u16, request: RequestId, op: Op, deadline: Duration) {
        trace!(self, REQUEST, node, digest_of(&(request, &op)), "asked {op:?}");
        self.step(node, |machine, cx| machine.on_request(cx, request, op, deadline));
    }

    #[cold]
    pub(super) fn keep_text(&mut self, node: u16, text: fmt::Arguments<'_>) {
        let name = &self.processes[usize::from(node)].name;
        self.tracer.keep_text(self.now, format_args!("{name} {text}"));
    }

    /// Runs one step: calls the handler and then executes the effects that it requested.
    // Inlining avoids an extra copy of the input before the handler receives it.
    #[inline(always)]
    pub(super) fn step(&mut self, node: u16, handler: impl FnOnce(&mut dyn Node<S>, &mut Cx<'_, S>)) {
        let process = &mut self.processes[usize::from(node)];
        let host = &self.hosts[usize::from(process.host.0)];
        process.step(host, &self.names, self.now, &mut self.scratch, handler);
        self.end_step(node);
    }

    #[inline(always)]
    pub(super) fn end_step(&mut self, node: u16) {
        if !self.scratch.is_empty() {
            self.execute_all(node);
        }
    }

    /// Pauses a process that has a pending `hold_next` fault, after its handler ran and before its messages
    /// are sent. Returns false, and does not pause, if this step sends nothing.
    #[cold]
    fn hold(&mut self, node: u16) -> bool {
        if !self.scratch.iter().any(|effect| matches!(effect, Effect::Send { .. })) {
            return false;
        }
        let process = &mut self.processes[usize::from(node)];
        let fault = process.hold_next.take().expect("the caller checked");
        process.paused_by.push(fault);
        process.held_effects = std::mem::take(&mut self.scratch);
        self.effects[fault.0 as usize] += 1;
        self.happenings.push(Happening::Life { node: NodeIndex(node), life: Life::Paused });
        true
    }

    /// Executes the effects in `scratch` and leaves it empty.
    #[inline(never)]
    fn execute_all(&mut self, node: u16) {
        if self.processes[usize::from(node)].hold_next.is_some() && self.hold(node) {
            return;
        }
        let mut at = 0;
        while let Some(effect) = self.scratch.get_mut(at) {
            // Sends, completions and timers are by far the most frequent effects. They neither run nor end a
            // process, so they can stay in `scratch` until their destination is known.
            match *effect {
                Effect::Send { session, .. } => self.send_effect(node, session, at),
                Effect::Complete { request, ref mut outcome, by } => {
                    let outcome = std::mem::replace(outcome, Outcome::Done);
                    self.complete(node, request, outcome, by);
                }
                Effect::SetTimer { timer, after } => self.set_timer(node, timer, after),
                _ => {
                    let mut effects = std::mem::take(&mut self.scratch);
                    self.execute_each(node, &mut effects.drain(at..));
                    self.scratch = effects;
                    break;
                }
            }
            at += 1;
        }
        // The remaining values own no resources, so they need not be dropped.
        while self.scratch.pop().map(std::mem::forget).is_some() {}
    }

    #[inline(never)]
    pub(super) fn execute_each(&mut self, node: u16, effects: &mut dyn Iterator<Item = Effect<S>>) {
        let incarnation = self.processes[usize::from(node)].incarnation;
        let mut delay = 0;
        for effect in effects {
            let process = &mut self.processes[usize::from(node)];
            match effect {
                _ if !process.runs(incarnation) => {}
                Effect::Busy { span } => {
                    delay += span.as_micros() as u64;
                    process.busy_until = self.now + delay;
                }
                other => self.execute(node, other, delay),
            }
        }
        if delay > 0 {
            // This is scheduled after the deferred effects, so that inputs which arrived meanwhile are
            // handled after them.
            self.queue.push(self.now + delay, Event::Free { node, incarnation });
        }
    }

    #[inline(always)]
    fn complete(&mut self, node: u16, request: RequestId, outcome: Outcome, by: Option<SocketAddrV4>) {
        trace!(self, COMPLETED, node, digest_of(&(request, &outcome)), "completes {outcome:?}");
        self.happenings.push(Happening::Completed { node: NodeIndex(node), request, outcome, by });
    }

    /// Executes one effect, `delay` microseconds from now.
    fn execute(&mut self, node: u16, effect: Effect<S>, delay: u64) {
        let at = usize::from(node);
        if delay > 0 && !matches!(effect, Effect::Open { .. }) {
            let incarnation = self.processes[at].incarnation;
            let effect = Box::new(effect);
            self.queue.push(self.now + delay, Event::Deferred { node, incarnation, effect });
            return;
        }
        match effect {
            Effect::Open { session, to, kind } => self.dial(node, session, to, kind, delay),
            Effect::Close { session } => self.close(node, session),
            Effect::Cast { to, message } => self.cast(node, to, message),
            Effect::SetTimer { timer, after } => self.set_timer(node, timer, after),
            Effect::CancelTimer { timer } => self.processes[at].timers.cancel(timer),
            Effect::Append { file, record } => {
                let full = self.processes[at].disk.append(file, record);
                self.count(full);
            }
            Effect::Truncate { file, records } => self.processes[at].disk.truncate(file, records),
            Effect::Replace { file, record } => {
                let full = self.processes[at].disk.replace(file, record);
                self.count(full);
            }
            Effect::Sync { file, token } => self.begin_sync(node, file, token),
            Effect::After { token, effect } => self.processes[at].waiting.push((token, *effect)),
            Effect::Complete { request, outcome, by } => self.complete(node, request, outcome, by),
            Effect::Observe { shard, fact } => self.observe(node, shard, fact),
            Effect::Send { session, message } => self.send(node, session, message),
            Effect::Busy { .. } => unreachable!("handled by the caller"),
            Effect::AwaitSync { token } => {
                let process = &mut self.processes[at];
                process.awaited = Some(token).filter(|token| process.disk.waiting().contains(token));
            }
            Effect::Exit => self.end(node, Life::Exited),
            Effect::Orchestrate { target, action } => self.orchestrate(target, action),
            Effect::Run { child, program, arguments } => {
                let incarnation = self.processes[at].incarnation;
                let due =
                    self.children.run(NodeIndex(node), incarnation, child, &program, &arguments, self.now);
                self.queue.push(due, Event::Children);
            }
            Effect::KillChild { child } => {
                self.children.kill(NodeIndex(node), child, self.now);
                self.queue.push(self.now, Event::Children);
            }
        }
    }
}
