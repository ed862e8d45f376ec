//! Tells which data nodes the requests of writers have reached. A proxy or an application also checks the health of a node, so its
//! traffic counts only where it carries a value of the workload.

use super::BinaryWorld;
use firedrill_checkers::record::NodeClass;
use std::collections::{BTreeMap, BTreeSet};

/// The traffic that a data node has got so far.
#[derive(Clone, Copy, Default)]
pub(super) struct Arrivals {
    /// The bytes from the clients themselves, and the segments with values from services.
    pub(super) certain: u64,
    /// The bytes from services whose traffic never shows a value, for example because it is encrypted.
    pub(super) unreadable: u64,
}

/// A value is a number that is padded with dots.
pub(super) fn has_value(bytes: &[u8]) -> bool {
    let is_end =
        |at: usize| bytes[at..].starts_with(b"....") && bytes[..at].last().is_some_and(u8::is_ascii_digit);
    memchr::memchr_iter(b'.', bytes).any(is_end)
}

impl BinaryWorld {
    /// Follows the requests from the clients through the services to which they lead.
    pub(super) fn arrivals_from_writers(&self) -> BTreeMap<usize, Arrivals> {
        let members = &self.shared.members;
        let net = &self.shared.linux.net;
        let node = |owner| Self::node_of(owner).map(|it| usize::from(it.0));
        let flow = |((from, to), bytes)| Some((node(from)?, node(to)?, bytes, net.marked((from, to))));
        let flows = Vec::from_iter(net.carried().filter_map(flow));
        // A standby proxy has only checked health so far, but its traffic would be as readable as that of the active one.
        let shows_values = flows.iter().any(|&(from, to, _, values)| {
            values > 0 && (members[from].class, members[to].class) == (NodeClass::Service, NodeClass::Data)
        });
        let mut open = Vec::from_iter((0..members.len()).filter(|it| members[*it].class.is_client()));
        let mut seen = BTreeSet::new();
        let mut sums = BTreeMap::<usize, Arrivals>::new();
        while let Some(writer) = open.pop() {
            for &(_, to, bytes, values) in flows.iter().filter(|(from, ..)| *from == writer) {
                match members[to].class {
                    NodeClass::Data if members[writer].class.is_client() => {
                        sums.entry(to).or_default().certain += bytes
                    }
                    NodeClass::Data if shows_values => sums.entry(to).or_default().certain += values,
                    NodeClass::Data => sums.entry(to).or_default().unreadable += bytes,
                    NodeClass::Service if seen.insert(to) => open.push(to),
                    _ => {}
                }
            }
        }
        sums
    }
}
