//! Asks each data node for a digest of all its data, before the final reads.

use super::super::agenda::Alarm;
use super::Harness;
use crate::world::World;
use firedrill_checkers::judge::digests_among;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::programs::Digest;
use firedrill_protocols::contract::{Op, Outcome, RequestId};
use std::time::Duration;

/// The request ids of digests lie between those of single commands and those of runbooks.
const REQUEST_BASE: u64 = 1 << 46;
const REQUESTS_APART: u64 = 1 << 16;
const PATIENCE: Duration = Duration::from_secs(5);
/// A key that expires or a background job can change the data between two answers, so different digests are asked for again.
const ROUNDS: u32 = 3;
const PAUSE: Duration = Duration::from_secs(3);

/// The longest time that all rounds take.
pub(super) const WITHIN: Duration = PATIENCE.saturating_add(PAUSE).saturating_mul(ROUNDS);

#[derive(Clone, Default)]
pub(super) struct Digests {
    pub(super) answers: Vec<Digest>,
    open: usize,
    rounds: u32,
}

impl Digests {
    fn first_request(&self) -> u64 {
        REQUEST_BASE + u64::from(self.rounds) * REQUESTS_APART
    }
}

impl Harness<'_> {
    /// The final reads follow when the digests are known.
    pub(super) fn ask_for_digests(&mut self, world: &mut dyn World) {
        let nodes = self.running_copies();
        let Some(words) = self.scenario.probe.digest.as_ref().filter(|_| nodes.len() > 1) else {
            return self.final_reads(world);
        };
        self.digests = Digests { answers: Vec::new(), open: nodes.len(), rounds: self.digests.rounds + 1 };
        for ((node, shard), request) in nodes.into_iter().zip(self.digests.first_request()..) {
            let mut digest = Digest::default();
            digest.node = self.view.name(node).to_owned();
            digest.shard = shard.unwrap_or_default().0;
            self.digests.answers.push(digest);
            let op = Op::Command { node: self.view.address(node), words: words.clone() };
            world.request(self.operator, RequestId(request), op, PATIENCE);
        }
    }

    /// Returns false if the request is not that of a digest.
    pub(super) fn take_digest(
        &mut self,
        request: RequestId,
        outcome: &Outcome,
        world: &mut dyn World,
    ) -> bool {
        let at = request.0.checked_sub(self.digests.first_request());
        let Some(digest) = at.and_then(|at| self.digests.answers.get_mut(at as usize)) else { return false };
        (digest.text, digest.is_ok) = match outcome {
            Outcome::Text(text) => (text.trim().to_owned(), true),
            Outcome::Fail(why) | Outcome::Unknown(why) => {
                (self.refusal.take().unwrap_or_else(|| super::faults::refusal_of(*why).to_owned()), false)
            }
            _ => (String::new(), false),
        };
        self.digests.open -= 1;
        match self.digests.open {
            0 if digests_among(&self.digests.answers) > Some(1) && self.digests.rounds < ROUNDS => {
                world.alarm(SimTime(world.now().0 + PAUSE.as_micros() as u64), Alarm::Digests.tag());
            }
            0 => self.final_reads(world),
            _ => {}
        }
        true
    }
}
