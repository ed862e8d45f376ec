//! Lets a scenario name a user's asynchronous servers as its system. Only a test in the user's crate runs them.

use super::{SystemSettings, Visit};
use firedrill_contract::units::Span;
pub(crate) use firedrill_engine::system::own::Config;
use firedrill_simulator::layout::{Client, Network};
use firedrill_simulator::own::OwnCode;
use firedrill_simulator::world::Layout;

impl SystemSettings for Config {
    type System = OwnCode;

    fn layout(&self, network: Network, clients: &[Client]) -> Layout<OwnCode> {
        Config::layout(self, network, clients)
    }

    fn accept<V: Visit>(&self, _: V) -> Option<V::Out> {
        None
    }

    fn warmup(&self) -> Span {
        self.warmup
    }

    fn quiesce(&self) -> Span {
        self.quiesce
    }

    fn follows_addresses(&self) -> bool {
        true
    }
}
