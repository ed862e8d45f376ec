//! The keeper runs beside the data process and stands for a separate lease holder, such as Patroni beside PostgreSQL.
//! In the model, the data process still talks to the coordination service itself, and the keeper only prompts it
//! periodically to check its lease.
//!
//! The data process renews its lease only while the keeper is alive, and gives up its role only when the keeper prompts
//! it to check. If the keeper is killed, the lease expires and another node is promoted, but the data process keeps
//! serving because nothing tells it to stop.

use crate::agent::message::Message;
use crate::agent::settings::{AgentConfig, AtPort, KEEPER_PORT, NodeId};
use crate::agent::{Agent, Job, Kind, Timer};
use crate::contract::*;
use alloc::sync::Arc;

/// Until it dials a data process again that was not there.
const AGAIN: Duration = Duration::from_secs(1);

/// A keeper of one data node.
#[derive(Clone)]
pub struct Keeper {
    settings: Arc<AgentConfig>,
    node: NodeId,
    session: Option<SessionId>,
    /// The data process has not answered yet: a stopped one shall not find a row of old orders when it continues.
    asked: bool,
}

impl Keeper {
    /// The keeper beside `node`.
    pub fn new(settings: Arc<AgentConfig>, node: NodeId) -> Self {
        Keeper { settings, node, session: None, asked: false }
    }

    fn dial(&mut self, cx: &mut Cx<'_, Agent>) {
        let address = self.settings.cluster.address(self.node).at_port(KEEPER_PORT);
        self.session = Some(cx.open(address, Kind::Keeper));
    }
}

impl Node<Agent> for Keeper {
    fn start(&mut self, cx: &mut Cx<'_, Agent>, _disk: &DiskImage<Agent>) {
        self.dial(cx);
        let first = cx.random().duration(Duration::ZERO, self.settings.agent.lease.keeper_period.0);
        cx.set_timer(Timer::Look, first);
    }

    fn on_open(&mut self, _cx: &mut Cx<'_, Agent>, _session: SessionId, _opened: Opened<Kind>) {}

    fn on_message(&mut self, _cx: &mut Cx<'_, Agent>, _session: SessionId, _message: Message) {
        self.asked = false;
    }

    fn on_close(&mut self, cx: &mut Cx<'_, Agent>, _session: SessionId, _why: Closed) {
        (self.session, self.asked) = (None, false);
        cx.set_timer(Timer::Job(Job::Again), AGAIN);
    }

    fn on_timer(&mut self, cx: &mut Cx<'_, Agent>, timer: Timer) {
        match timer {
            Timer::Job(Job::Again) => self.dial(cx),
            Timer::Look => {
                if let Some(session) = self.session.filter(|_| !self.asked) {
                    cx.send(session, Message::Look);
                    self.asked = true;
                }
                cx.set_timer(Timer::Look, self.settings.agent.lease.keeper_period.0);
            }
            _ => {}
        }
    }
}
