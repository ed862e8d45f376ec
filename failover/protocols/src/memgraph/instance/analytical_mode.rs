//! This module implements analytical mode, which is meant for bulk imports. In this mode, MAIN neither logs nor
//! replicates its commits.
//!
//! Memgraph allows it since 3.13, and only on a MAIN without replicas, so operators unregister the replicas first and
//! register them again afterwards. The imported data exists only in memory until a snapshot is taken. Switching back to
//! transactional mode takes a snapshot.

use super::super::message::Answer;
use super::super::rows::Rows;
use super::*;
use alloc::string::ToString;

/// `STORAGE MODE ..`: whether it is the analytical one.
pub(super) fn order_of(words: &str) -> Option<bool> {
    let upper = words.to_ascii_uppercase();
    match upper.split_whitespace().collect::<Vec<_>>().as_slice() {
        ["STORAGE", "MODE", "IN_MEMORY_ANALYTICAL"] => Some(true),
        ["STORAGE", "MODE", "IN_MEMORY_TRANSACTIONAL"] => Some(false),
        _ => None,
    }
}

impl Instance {
    /// Whether a database is in analytical mode: then replicas can neither be registered nor unregistered.
    pub(super) fn is_importing(&self) -> bool {
        self.databases.iter().any(Storage::is_analytical)
    }

    /// Changes the mode of the database that this connection uses. Open transactions go on in the new mode; Memgraph waits for them.
    pub(super) fn on_mode_order(&mut self, cx: &mut Cx<'_, Memgraph>, client: SessionId, analytical: bool) {
        let database = self.used_by(client);
        let refused = match &self.state {
            _ if !analytical => None,
            _ if !self.config.version.has_analytical_main() => {
                Some("before 3.13, data instances have no analytical mode")
            }
            State::Replica { .. } => Some("a replica cannot be in analytical mode: ask MAIN"),
            State::Main(main) if !main.replicas.is_empty() => {
                Some("MAIN has replicas, which would miss what is written: unregister them first")
            }
            State::Main(_) => None,
        };
        let answer = match refused {
            Some(why) => Answer::Refused(why.to_string()),
            None => {
                self.databases[database].set_analytical(cx, analytical);
                Answer::Rows(Rows::default())
            }
        };
        cx.send(client, Message::Answer(answer));
    }
}
