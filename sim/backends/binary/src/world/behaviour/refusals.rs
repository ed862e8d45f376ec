//! Follows the requests that a data node has refused while the deployment started. A container that never repeats such a request
//! has given up that work before the first fault, so no comparison with that time could show it.

use firedrill_checkers::record::behaviour::Pattern;
use firedrill_simulator::shared::net::{SocketId, Tapped};
use std::collections::BTreeMap;

/// The errors with which Redis refuses a request that will succeed later, or at another node.
const PASSING_ERRORS: [&str; 5] = ["NOREPLICAS", "LOADING", "READONLY", "MASTERDOWN", "CLUSTERDOWN"];

#[derive(Clone, Default)]
pub(super) struct Refusals {
    /// Whether the connections of the start are tapped.
    pub(super) is_tapping: bool,
    /// The unanswered request on each socket of a server.
    asked: BTreeMap<SocketId, Pattern>,
    /// The refused request and the error, by the container and the request's command.
    pub(super) not_repeated: BTreeMap<(usize, String), (String, &'static str)>,
}

impl Refusals {
    /// Takes a request that a container has sent during the start.
    pub(super) fn see_request(&mut self, container: usize, segment: &Tapped, request: Pattern) {
        self.see_repetition(container, &request);
        self.asked.insert(segment.receiver, request);
    }

    pub(super) fn see_repetition(&mut self, container: usize, request: &Pattern) {
        self.not_repeated.retain(|(own, command), _| *own != container || *command != request.family);
    }

    pub(super) fn see_reply(&mut self, container: usize, segment: &Tapped) {
        let Some(request) = segment.sender.and_then(|socket| self.asked.remove(&socket)) else { return };
        let Some(error) = segment.head.strip_prefix(b"-") else { return };
        if let Some(code) = PASSING_ERRORS.into_iter().find(|code| error.starts_with(code.as_bytes())) {
            self.not_repeated.insert((container, request.family), (request.example, code));
        }
    }
}
