//! Counts the messages and bytes that nodes under the driver exchange, in the same way as the kernel. Bytes
//! are counted at the end that opened the connection, because only that end knows both peers.

use crate::world::{Layout, Traffic};
use firedrill_checkers::record::{NodeClass, NodeIndex};
use firedrill_contract::flat::FlatSet;
use firedrill_contract::{SocketAddrV4, System};
use serde::{Deserialize, Serialize};
use std::cell::Cell;
use std::rc::Rc;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Said {
    /// Messages that were received.
    pub messages: u64,
    pub traffic: Traffic,
}

impl std::ops::AddAssign for Said {
    fn add_assign(&mut self, more: Said) {
        self.messages += more.messages;
        self.traffic += more.traffic;
    }
}

/// Counts what is said by the nodes that share it. Clones count together.
#[derive(Clone, Debug)]
pub struct Counts {
    said: Rc<Cell<Said>>,
    data_nodes: Rc<DataNodes>,
}

#[derive(Debug, Default)]
struct DataNodes {
    nodes: FlatSet<NodeIndex>,
    addresses: FlatSet<SocketAddrV4>,
}

impl Counts {
    pub fn new<S: System>(layout: &Layout<S>) -> Counts {
        let mut data = DataNodes::default();
        for (at, process) in layout.processes.iter().enumerate() {
            if process.class == NodeClass::Data {
                let ip = layout.hosts[usize::from(process.host.0)].ip;
                data.nodes.insert(NodeIndex(at as u16));
                data.addresses.extend(process.listens.iter().map(|(port, _)| SocketAddrV4::new(ip, *port)));
            }
        }
        Counts { said: Rc::default(), data_nodes: Rc::new(data) }
    }

    /// What was said so far.
    pub fn said(&self) -> Said {
        self.said.get()
    }

    pub fn received(&self) {
        self.add(Said { messages: 1, ..Said::default() });
    }

    /// So many bytes went between a node and the one that listens there.
    pub fn carried(&self, dialler: NodeIndex, listener: SocketAddrV4, bytes: usize) {
        let sent = bytes as u64;
        let data = &self.data_nodes;
        let replicates = data.nodes.contains(&dialler) && data.addresses.contains(&listener);
        let traffic = Traffic { sent, replicated: if replicates { sent } else { 0 } };
        self.add(Said { messages: 0, traffic });
    }

    fn add(&self, more: Said) {
        let mut said = self.said.get();
        said += more;
        self.said.set(said);
    }
}
