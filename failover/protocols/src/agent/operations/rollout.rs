//! This module rolls out a change, and rolls it back if the golden signals (latency and errors) degrade soon
//! afterwards.
//!
//! It rolls back at most once, only on evidence, and only if the change is recent. A slow service without a recent
//! change has another cause, and rolling back a good change would make things worse. The on-call engineer is notified,
//! also of a rollback.

use crate::agent::message::{Message, Order};
use crate::agent::settings::{AgentConfig, AtPort, HEALTH_PORT, NodeId, RolloutSettings};
use crate::agent::{Agent, Job, Kind, Timer};
use crate::contract::*;
use crate::flat::FlatMap;
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

/// How long nodes may need to take a version back.
const SETTLES: Duration = Duration::from_secs(1);

/// From one look at the signals to the next.
const LOOK: Duration = Duration::from_millis(200);

/// What was seen of the service lately.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Signals {
    /// Answers and open requests looked at.
    pub samples: usize,
    /// 99th percentile of their latency; an open request counts with its age.
    pub p99: Duration,
    /// Operations of clients meanwhile, and how many of them failed.
    pub served: u64,
    pub failed: u64,
}

impl Signals {
    pub fn of(mut latencies: Vec<Duration>) -> Signals {
        latencies.sort_unstable();
        let at = (latencies.len() * 99).div_ceil(100).saturating_sub(1);
        let p99 = latencies.get(at).copied().unwrap_or_default();
        Signals { samples: latencies.len(), p99, ..Signals::default() }
    }
}

/// What follows from the signals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// All is well, or there is too little to tell.
    Keep,
    /// The change is taken back.
    RollBack,
    /// The service is bad, and not because of a change of ours.
    Withhold,
}

/// Samples that a decision needs.
const SAMPLES_MIN: usize = 20;

/// The rule: slow or failing beyond the limit, and the change is recent.
pub fn decide(settings: &RolloutSettings, signals: Signals, since_change: Option<Duration>) -> Decision {
    let slow = signals.samples >= SAMPLES_MIN && signals.p99 > settings.p99_limit.0;
    let allowed = signals.served * u64::from(settings.errors_limit.ppm);
    let failing = signals.served >= SAMPLES_MIN as u64 && signals.failed * 1_000_000 > allowed;
    if !slow && !failing {
        return Decision::Keep;
    }
    match since_change {
        Some(since) if since <= settings.recent.0 => Decision::RollBack,
        Some(_) | None => Decision::Withhold,
    }
}

#[derive(Clone)]
pub struct Rollout {
    settings: Arc<AgentConfig>,
    sessions: FlatMap<NodeId, SessionId>,
    open: FlatMap<NodeId, bool>,
    asked: FlatMap<NodeId, LocalTime>,
    answered: VecDeque<(LocalTime, Duration)>,
    /// What each node has counted since it started, and what came of it since the last probe.
    counted: FlatMap<NodeId, (u32, u32)>,
    outcomes: VecDeque<(LocalTime, u32, u32)>,
    changed_at: Option<LocalTime>,
    withheld: u64,
    notified: u64,
    /// Until then, failures are still those of the version that was taken back.
    settled_at: Option<LocalTime>,
}

impl Rollout {
    /// A rollout of one change.
    pub fn new(settings: Arc<AgentConfig>) -> Self {
        Rollout {
            settings,
            sessions: FlatMap::new(),
            open: FlatMap::new(),
            asked: FlatMap::new(),
            answered: VecDeque::new(),
            counted: FlatMap::new(),
            outcomes: VecDeque::new(),
            changed_at: None,
            withheld: 0,
            notified: 0,
            settled_at: None,
        }
    }

    fn rollout(&self) -> &RolloutSettings {
        self.settings.rollout.as_ref().expect("a rollout is only built with its settings")
    }

    fn configure(&self, cx: &mut Cx<'_, Agent>, version: u32) {
        for session in self.sessions.values() {
            cx.send(*session, Message::Order(Order::Configure { version }));
        }
        cx.observe(Observation::Gauge { name: "rollout_version", value: u64::from(version) });
    }

    fn look(&mut self, cx: &mut Cx<'_, Agent>) {
        let now = cx.now();
        for node in self.settings.cluster.nodes() {
            match self.sessions.get(&node) {
                None => {
                    let address = self.settings.cluster.address(node).at_port(HEALTH_PORT);
                    self.sessions.insert(node, cx.open(address, Kind::Health));
                }
                Some(session) if self.open.contains_key(&node) && !self.asked.contains_key(&node) => {
                    cx.send(*session, Message::Probe);
                    self.asked.insert(node, now);
                }
                Some(_) => {}
            }
        }
        let window = self.rollout().window;
        while self.answered.front().is_some_and(|(at, _)| now.since(*at) > window) {
            self.answered.pop_front();
        }
        while self.outcomes.front().is_some_and(|(at, ..)| now.since(*at) > window) {
            self.outcomes.pop_front();
        }
        let open = self.asked.values().map(|asked| now.since(*asked));
        let latency = Signals::of(self.answered.iter().map(|(_, latency)| *latency).chain(open).collect());
        let sum = |count: fn(&(LocalTime, u32, u32)) -> u32| {
            self.outcomes.iter().map(|c| u64::from(count(c))).sum()
        };
        let signals = Signals { served: sum(|c| c.1), failed: sum(|c| c.2), ..latency };
        let since = self.changed_at.map(|at| now.since(at));
        self.act(cx, decide(self.rollout(), signals, since), signals);
        cx.set_timer(Timer::Job(Job::Again), LOOK);
    }

    fn act(&mut self, cx: &mut Cx<'_, Agent>, decision: Decision, signals: Signals) {
        match (decision, self.changed_at) {
            (Decision::RollBack, Some(at)) => {
                let Signals { p99, served, failed, .. } = signals;
                cx.note(|| {
                    alloc::format!(
                        "rolls the change back: p99 is {} ms, and {failed} of {served} requests failed",
                        p99.as_millis()
                    )
                });
                self.notify(cx);
                cx.observe(Observation::Gauge { name: "rollbacks", value: 1 });
                let after = cx.now().since(at).as_millis() as u64;
                cx.observe(Observation::Gauge { name: "rollback_after_ms", value: after });
                self.changed_at = None;
                self.answered.clear();
                self.outcomes.clear();
                self.settled_at = Some(cx.now() + SETTLES);
                self.configure(cx, 1);
            }
            (Decision::Withhold, _) => {
                self.withheld += 1;
                if self.withheld == 1 {
                    cx.note(|| {
                        alloc::format!(
                            "calls an operator: p99 is {} ms, and there was no recent change",
                            signals.p99.as_millis()
                        )
                    });
                    self.notify(cx);
                }
                cx.observe(Observation::Gauge { name: "rollbacks_withheld", value: self.withheld });
            }
            (Decision::Keep | Decision::RollBack, _) => {}
        }
    }
}

impl Rollout {
    /// Whoever is on call gets a message: that something was done, or that something has to be.
    fn notify(&mut self, cx: &mut Cx<'_, Agent>) {
        self.notified += 1;
        cx.observe(Observation::Gauge { name: "on_call_notified", value: self.notified });
    }

    /// What a node has served since the last probe. One that has restarted counts from zero again.
    fn count(&mut self, now: LocalTime, node: NodeId, served: u32, failed: u32) {
        let before = self.counted.insert(node, (served, failed));
        if self.settled_at.is_some_and(|settled| now < settled) {
            return;
        }
        let before =
            before.filter(|before| before.0 <= served && before.1 <= failed).unwrap_or((served, failed));
        self.outcomes.push_back((now, served - before.0, failed - before.1));
    }
}

impl Node<Agent> for Rollout {
    fn start(&mut self, cx: &mut Cx<'_, Agent>, _disk: &DiskImage<Agent>) {
        cx.set_timer(Timer::Job(Job::Again), LOOK);
        cx.set_timer(Timer::Job(Job::Schedule), self.rollout().at.0);
        cx.observe(Observation::Gauge { name: "rollbacks", value: 0 });
        cx.observe(Observation::Gauge { name: "rollbacks_withheld", value: 0 });
    }

    fn on_open(&mut self, _cx: &mut Cx<'_, Agent>, session: SessionId, _opened: Opened<Kind>) {
        if let Some((node, _)) = self.sessions.iter().find(|(_, ours)| **ours == session) {
            self.open.insert(*node, true);
        }
    }

    fn on_message(&mut self, cx: &mut Cx<'_, Agent>, session: SessionId, message: Message) {
        let Message::Health { served, failed, .. } = message else { return };
        let Some((node, _)) = self.sessions.iter().find(|(_, ours)| **ours == session) else { return };
        let node = *node;
        if let Some(asked) = self.asked.remove(&node) {
            self.answered.push_back((cx.now(), cx.now().since(asked)));
        }
        self.count(cx.now(), node, served, failed);
    }

    fn on_close(&mut self, _cx: &mut Cx<'_, Agent>, session: SessionId, _why: Closed) {
        self.sessions.retain(|_, ours| *ours != session);
        let sessions = &self.sessions;
        self.open.retain(|node, _| sessions.contains_key(node));
        self.asked.retain(|node, _| sessions.contains_key(node));
    }

    fn on_timer(&mut self, cx: &mut Cx<'_, Agent>, timer: Timer) {
        match timer {
            Timer::Job(Job::Again) => self.look(cx),
            Timer::Job(Job::Schedule) => {
                self.changed_at = Some(cx.now());
                self.configure(cx, 2);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_change_is_rolled_back_and_only_on_evidence() {
        let settings = RolloutSettings::default();
        let slow = Signals { samples: 50, p99: Duration::from_millis(1_500), ..Signals::default() };
        let seconds = |seconds| Some(Duration::from_secs(seconds));
        assert_eq!(decide(&settings, slow, seconds(10)), Decision::RollBack);
        assert_eq!(decide(&settings, slow, seconds(10_000)), Decision::Withhold);
        assert_eq!(decide(&settings, slow, None), Decision::Withhold);
        assert_eq!(decide(&settings, Signals { samples: 3, ..slow }, seconds(10)), Decision::Keep);
        let fast = Signals { p99: Duration::from_millis(20), ..slow };
        assert_eq!(decide(&settings, fast, seconds(10)), Decision::Keep);
    }

    #[test]
    fn a_fast_service_that_fails_one_operation_in_fifty_is_rolled_back() {
        let settings = RolloutSettings::default();
        let failing = Signals { samples: 50, served: 1_000, failed: 20, ..Signals::default() };
        let recently = Some(Duration::from_secs(10));
        assert_eq!(decide(&settings, failing, recently), Decision::RollBack);
        assert_eq!(decide(&settings, Signals { failed: 10, ..failing }, recently), Decision::Keep);
        assert_eq!(decide(&settings, Signals { served: 10, ..failing }, recently), Decision::Keep);
    }

    #[test]
    fn the_tail_counts_and_open_requests_count_with_their_age() {
        let mut latencies = alloc::vec![Duration::from_millis(5); 99];
        latencies.push(Duration::from_secs(9));
        assert_eq!(Signals::of(latencies.clone()).p99, Duration::from_millis(5));
        latencies.push(Duration::from_secs(8));
        assert_eq!(Signals::of(latencies).p99, Duration::from_secs(8));
        assert_eq!(Signals::of(Vec::new()), Signals::default());
    }
}
