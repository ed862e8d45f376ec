//! Notes the writes that an application confirms while nothing reaches its database. If they are lost, the database is not to blame.

use crate::world::BinaryWorld;
use firedrill_contract::{Key, Op};

impl BinaryWorld {
    /// Counts the traffic of writers at the data nodes that can store it. It is `None` unless the load goes through an application.
    fn arrivals_through_application(&self) -> Option<u64> {
        let is_visible = !self.built_in.reads_copies && self.shared.real_time.is_none() && self.has_had_fault;
        let all = is_visible.then(|| self.arrivals_from_writers())?;
        let storing = all.into_iter().filter(|(node, _)| Some(*node) != self.application.endpoint.demoted);
        Some(storing.map(|(_, it)| it.certain + it.unreadable).sum())
    }

    pub(in crate::world) fn see_request_to_application(&mut self, op: &Op) {
        let arrived = value_of(op).and_then(|value| Some((value, self.arrivals_through_application()?)));
        self.application.arrived.extend(arrived);
    }

    pub(in crate::world) fn see_answer_of_application(&mut self, op: &Op, is_confirmed: bool) {
        let before = value_of(op).and_then(|value| self.application.arrived.remove(&value));
        if is_confirmed && before.is_some() && before == self.arrivals_through_application() {
            self.application.record.unsent.push(self.shared.now());
        }
    }
}

fn value_of(op: &Op) -> Option<(Key, u64)> {
    if let Op::Append { key, value, .. } | Op::Write { key, value, .. } = op {
        Some((*key, *value))
    } else {
        None
    }
}
