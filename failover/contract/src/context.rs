//! Each handler receives a context, which is the node's only access to the outside world.

use super::*;
use crate::terms::CompactSort;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use core::net::SocketAddrV4;

/// The state that the runner passes to a node at each step and keeps between steps.
#[derive(Clone, Debug)]
pub struct Surroundings {
    /// The node's monotonic clock at this step.
    pub now: LocalTime,
    /// The node's wall clock at this step.
    pub wall: WallTime,
    /// The node's random stream.
    pub random: ChaCha8Rng,
    /// The next session id. The runner also takes ids from this counter, for sessions that peers open.
    pub next_session: u64,
    /// The next sync token. The ids of child processes come from the same counter.
    pub next_token: u64,
    /// Whether notes are recorded. If not, their text is never built.
    pub notes: bool,
}

/// The result of a blocking host name lookup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LookedUp {
    /// The address, or `None` if the name has no address or the lookup got no answer.
    pub ip: Option<Ipv4Addr>,
    /// How long the lookup took.
    pub took: Duration,
}

/// The context of one step. A handler uses it to read the node's clocks and random stream, and to request effects.
pub struct Cx<'a, S: System> {
    surroundings: &'a mut Surroundings,
    effects: &'a mut Vec<Effect<S>>,
    /// The number of effects that have been flushed.
    flushed: usize,
    names: Option<&'a dyn Fn(&str) -> LookedUp>,
}

impl<'a, S: System> Cx<'a, S> {
    /// Creates the context for one step.
    pub fn new(surroundings: &'a mut Surroundings, effects: &'a mut Vec<Effect<S>>) -> Self {
        Cx { surroundings, effects, flushed: 0, names: None }
    }

    /// Sets the resolver that [`Cx::look_up`] uses. Without one, no host name resolves.
    pub fn with_names(self, names: &'a dyn Fn(&str) -> LookedUp) -> Self {
        Cx { names: Some(names), ..self }
    }

    /// Resolves a host name and blocks the node until the answer arrives, as `getaddrinfo` does.
    ///
    /// The later effects of this step, and later inputs, are delayed by the time that the lookup takes. If you only
    /// want to connect to the name, pass it to [`Cx::open`] instead.
    pub fn look_up(&mut self, name: &str) -> Option<Ipv4Addr> {
        let found = self.names.map_or_else(LookedUp::default, |names| names(name));
        if !found.took.is_zero() {
            self.busy(found.took);
        }
        found.ip
    }

    /// Returns the time on the node's monotonic clock.
    pub fn now(&self) -> LocalTime {
        self.surroundings.now
    }

    /// Returns the time on the node's wall clock.
    pub fn wall(&self) -> WallTime {
        self.surroundings.wall
    }

    /// Returns the node's own random stream.
    pub fn random(&mut self) -> &mut ChaCha8Rng {
        &mut self.surroundings.random
    }

    /// Opens a session. The runner reports the result by calling `on_open` or `on_close` with the returned id.
    pub fn open(&mut self, to: impl Into<Endpoint>, kind: S::Kind) -> SessionId {
        let session = SessionId(self.surroundings.next_session);
        self.surroundings.next_session += 1;
        self.effects.push(Effect::Open { session, to: to.into(), kind });
        session
    }

    /// Queues a message on a session.
    #[inline]
    pub fn send(&mut self, session: SessionId, message: S::Message) {
        self.push_in_place(|| Effect::Send { session, message });
    }

    /// Sends one datagram, which may be lost, duplicated or reordered.
    pub fn cast(&mut self, to: SocketAddrV4, message: S::Message) {
        self.effects.push(Effect::Cast { to, message });
    }

    /// Closes a session. `on_close` is not called for it.
    pub fn close(&mut self, session: SessionId) {
        self.effects.push(Effect::Close { session });
    }

    /// Sets a timer to fire `after` from now on the monotonic clock. A timer that is already set is rescheduled.
    pub fn set_timer(&mut self, timer: S::Timer, after: Duration) {
        self.effects.push(Effect::SetTimer { timer, after });
    }

    /// Cancels a timer. This does nothing if the timer is not set.
    pub fn cancel_timer(&mut self, timer: S::Timer) {
        self.effects.push(Effect::CancelTimer { timer });
    }

    /// Appends a record to a file. The record is durable only after a [`Cx::sync`].
    pub fn append(&mut self, file: &'static str, record: S::Record) {
        self.effects.push(Effect::Append { file, record });
    }

    /// Truncates a file to its first `records` records.
    pub fn truncate(&mut self, file: &'static str, records: usize) {
        self.effects.push(Effect::Truncate { file, records });
    }

    /// Atomically replaces the content of a file with one record. The change is durable only after a [`Cx::sync`].
    pub fn replace(&mut self, file: &'static str, record: S::Record) {
        self.effects.push(Effect::Replace { file, record });
    }

    /// Starts to make a file durable. `on_synced` reports the result with the returned token.
    pub fn sync(&mut self, file: &'static str) -> Token {
        let token = Token(self.surroundings.next_token);
        self.surroundings.next_token += 1;
        self.effects.push(Effect::Sync { file, token });
        token
    }

    /// Returns a builder for effects that run only after the sync `token` has succeeded.
    pub fn after(&mut self, token: Token) -> After<'_, 'a, S> {
        After { cx: self, token }
    }

    /// Replaces a file, syncs it, and returns a builder for effects that run once the record is durable.
    ///
    /// Use it for replies that must not be sent before their state is saved, such as votes.
    pub fn persist(&mut self, file: &'static str, record: S::Record) -> After<'_, 'a, S> {
        self.replace(file, record);
        let token = self.sync(file);
        self.after(token)
    }

    /// Completes an operation of the workload. `by` is the node that gave the answer.
    pub fn complete(&mut self, request: RequestId, outcome: Outcome, by: Option<SocketAddrV4>) {
        self.push_in_place(|| Effect::Complete { request, outcome, by });
    }

    /// Pushes one of the most frequent effects. If the list has room, the effect is built in place, without a copy.
    #[inline(always)]
    fn push_in_place(&mut self, effect: impl FnOnce() -> Effect<S>) {
        if self.effects.len() == self.effects.capacity() {
            return self.push_growing(effect());
        }
        self.effects.push(effect());
    }

    #[cold]
    fn push_growing(&mut self, effect: Effect<S>) {
        self.effects.push(effect);
    }

    /// Announces a fact about shard 0.
    pub fn observe(&mut self, fact: Observation) {
        self.observe_shard(Shard(0), fact);
    }

    /// Announces a fact about a shard.
    pub fn observe_shard(&mut self, shard: Shard, fact: Observation) {
        self.effects.push(Effect::Observe { shard, fact });
    }

    /// Announces a step of a failover in shard 0.
    pub fn mark(&mut self, mark: Mark, about: Option<SocketAddrV4>) {
        self.observe(Observation::Mark { mark, about });
    }

    /// Adds a note to the run's timeline. `text` is called only if notes are recorded.
    pub fn note(&mut self, text: impl FnOnce() -> String) {
        if self.surroundings.notes {
            self.observe(Observation::Note(text()));
        }
    }

    /// Keeps the node busy for `span`. The later effects of this step, and later inputs, are delayed.
    pub fn busy(&mut self, span: Duration) {
        self.effects.push(Effect::Busy { span });
    }

    /// Like [`Cx::busy`], but also delays the effects that this step has already requested.
    ///
    /// This models servers that send their replies at the end of a step. Flushed effects, marks and notes are not
    /// delayed. Neither are timers, which count from the time of the step.
    pub fn busy_first(&mut self, span: Duration) {
        let is_early = |effect: &Effect<S>| match effect {
            Effect::Observe { fact, .. } => matches!(fact, Observation::Mark { .. } | Observation::Note(_)),
            Effect::SetTimer { .. } | Effect::CancelTimer { .. } => true,
            _ => false,
        };
        let waiting = &mut self.effects[self.flushed..];
        waiting.compact_sort_by_key(|effect| !is_early(effect));
        let early = self.flushed + waiting.partition_point(is_early);
        self.effects.insert(early, Effect::Busy { span });
    }

    /// Blocks the node from the end of this step until the sync has finished, like a process that waits for its disk.
    /// Inputs are delayed until then.
    pub fn await_sync(&mut self, token: Token) {
        self.effects.push(Effect::AwaitSync { token });
    }

    /// Releases all effects requested so far, so that a later `busy_first` does not delay them.
    pub fn flush(&mut self) {
        self.flushed = self.effects.len();
    }

    /// Exits the process cleanly.
    pub fn exit(&mut self) {
        self.effects.push(Effect::Exit);
    }

    /// Stops or starts another process, as an orchestrator does.
    pub fn orchestrate(&mut self, target: SocketAddrV4, action: Orchestration) {
        self.effects.push(Effect::Orchestrate { target, action });
    }

    /// Starts a child process on this host. `on_child_ended` reports how it ended.
    pub fn run(&mut self, program: Arc<str>, arguments: Arc<[String]>) -> ChildId {
        let child = ChildId(self.surroundings.next_token);
        self.surroundings.next_token += 1;
        self.effects.push(Effect::Run { child, program, arguments });
        child
    }

    /// Kills a child process. `on_child_ended` reports this like any other exit.
    pub fn kill_child(&mut self, child: ChildId) {
        self.effects.push(Effect::KillChild { child });
    }
}

/// A builder for effects that wait for a sync. They run when the data is durable, and are dropped if the sync fails.
pub struct After<'c, 'a, S: System> {
    cx: &'c mut Cx<'a, S>,
    token: Token,
}

impl<S: System> After<'_, '_, S> {
    /// Sends a message once the data is durable.
    pub fn send(self, session: SessionId, message: S::Message) -> Self {
        self.then(Effect::Send { session, message })
    }

    /// Completes an operation of the workload once the data is durable.
    pub fn complete(self, request: RequestId, outcome: Outcome, by: Option<SocketAddrV4>) -> Self {
        self.then(Effect::Complete { request, outcome, by })
    }

    /// Announces a fact once the data is durable.
    pub fn observe(self, shard: Shard, fact: Observation) -> Self {
        self.then(Effect::Observe { shard, fact })
    }

    /// Returns the token of the sync that these effects wait for.
    pub fn token(&self) -> Token {
        self.token
    }

    fn then(self, effect: Effect<S>) -> Self {
        self.cx.effects.push(Effect::After { token: self.token, effect: Box::new(effect) });
        self
    }
}
