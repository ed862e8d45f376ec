//! Adds the moves of floating addresses to a timeline, and the periods in which two machines held the same one.

use super::{TimelineBuilder, Weight, after_all};
use crate::text::ms;
use firedrill_checkers::meter::{AddressConflict, address_conflicts};

impl TimelineBuilder<'_> {
    pub(super) fn addresses(&mut self) {
        let records = self.records;
        for event in &records.journal.addresses {
            let machine = &records.topology.nodes[usize::from(event.node.0)].host;
            let verb = if event.is_held { "takes" } else { "no longer holds" };
            // The first holder matters too, so these lines are not background before the first fault.
            self.add(event.instant, Weight::Turn, format!("{machine} {verb} the address {}", event.address));
        }
        for AddressConflict { address, machines: [first, second], from, until, .. } in
            address_conflicts(records)
        {
            let length = ms((until.0 - from.0) as f64 / 1_000.0);
            let text =
                format!("SPLIT-BRAIN  {first} and {second} both hold the address {address} for {length}");
            self.add(after_all(from), Weight::Key, text);
        }
    }
}
