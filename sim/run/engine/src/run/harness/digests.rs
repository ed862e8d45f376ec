//! Asks each data node for a digest of all its data, before the final reads.

use super::{Harness, request_ids};
use crate::run::alarms::Alarm;
use crate::run::time::Moment;
use firedrill_checkers::judge::digests_among;
use firedrill_checkers::record::programs::Digest;
use firedrill_contract::{Op, Outcome, RequestId};
use firedrill_simulator::world::World;
use std::time::Duration;

const REQUEST_IDS_PER_ROUND: u64 = 1 << 16;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// A key that expires or a background job can change the data between two answers, so different digests are asked for again.
const ROUNDS_MAX: u32 = 3;
const PAUSE_BETWEEN_ROUNDS: Duration = Duration::from_secs(3);

pub(super) const ALL_ROUNDS_WITHIN: Duration =
    REQUEST_TIMEOUT.saturating_add(PAUSE_BETWEEN_ROUNDS).saturating_mul(ROUNDS_MAX);

/// The latest round of requests.
#[derive(Clone, Default)]
pub(super) struct Digests {
    /// One entry for each node that was asked. Its text is empty until the node has answered.
    pub(super) answers: Vec<Digest>,
    unanswered: usize,
    round: u32,
}

impl Digests {
    fn first_request_id(&self) -> u64 {
        request_ids::DIGESTS + u64::from(self.round) * REQUEST_IDS_PER_ROUND
    }

    /// Returns the place of a request's answer, or `None` if the request is not one of this round.
    pub(super) fn index_of(&self, request: RequestId) -> Option<usize> {
        let index = request.0.checked_sub(self.first_request_id())? as usize;
        (index < self.answers.len()).then_some(index)
    }
}

impl Harness<'_> {
    /// Begins a round of requests, after which the final reads follow. They begin at once if there are no digests to ask for.
    pub(super) fn ask_for_digests_then_read(&mut self, world: &mut dyn World) {
        let nodes = self.running_data_nodes();
        let Some(command) = &self.scenario.probe.digest else { return self.begin_final_reads(world) };
        if nodes.is_empty() {
            return self.begin_final_reads(world);
        }
        self.digests =
            Digests { answers: Vec::new(), unanswered: nodes.len(), round: self.digests.round + 1 };
        debug_assert!(self.digests.round <= ROUNDS_MAX, "the end of the run leaves no time for more rounds");
        for ((node, shard), request) in nodes.into_iter().zip(self.digests.first_request_id()..) {
            let digest = Digest {
                node: self.view.name(node).to_owned(),
                shard: shard.unwrap_or_default().0,
                ..Digest::default()
            };
            self.digests.answers.push(digest);
            let op = Op::Command { node: self.view.address(node), words: command.clone() };
            world.request(self.operator, RequestId(request), op, REQUEST_TIMEOUT);
        }
    }

    /// Stores one answer. The last answer of a round leads to the next round if the digests differ or one has failed, or else to the final reads.
    pub(super) fn on_digest_answer(&mut self, index: usize, outcome: &Outcome, world: &mut dyn World) {
        let text = match outcome {
            Outcome::Text(text) => text.trim().to_owned(),
            Outcome::Fail(failure) | Outcome::Unknown(failure) => self.take_refusal(*failure),
            _ => String::new(),
        };
        let digest = &mut self.digests.answers[index];
        digest.text = text;
        digest.is_ok = matches!(outcome, Outcome::Text(_));

        self.digests.unanswered -= 1;
        if self.digests.unanswered > 0 {
            return;
        }
        let do_copies_differ = digests_among(&self.digests.answers).is_some_and(|distinct| distinct > 1);
        // An error can be transient, such as a conflict with the recovery of a standby.
        let has_failed = self.digests.answers.iter().any(Digest::has_failed);
        if (do_copies_differ || has_failed) && self.digests.round < ROUNDS_MAX {
            Alarm::Digests.set(world.now().later_by(PAUSE_BETWEEN_ROUNDS), world);
        } else {
            self.begin_final_reads(world);
        }
    }
}
