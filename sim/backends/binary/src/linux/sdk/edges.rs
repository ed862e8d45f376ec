//! Records the edges of instrumented code that a run has reached, in any of its processes.

use crate::guest::voidstar::EDGES_MAX;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::code::Module;

/// The numbers of a module begin at a multiple of this, so that no word of the library's bitmap belongs to two modules.
const ALIGNMENT: u64 = 64;

#[derive(Clone)]
struct Registered {
    name: String,
    edges: u64,
    /// The library knows the module's edge 0 by this number.
    first: u64,
    /// One bit for each edge says whether it was reached.
    bits: Vec<u8>,
    /// Each reached edge with its true time.
    reached: Vec<(u32, u64)>,
}

/// The modules are ordered by their numbers.
#[derive(Clone, Default)]
pub struct Edges(Vec<Registered>);

impl Edges {
    /// Returns the number of a module's edge 0 and its bits. There are none if the library has no room for the module.
    pub(super) fn register(&mut self, name: &str, edges: u64) -> Option<(u64, &[u8])> {
        let known = self.0.iter().position(|it| it.name == name && it.edges == edges);
        if known.is_none() {
            // A guard is 0 until its module is registered, so no edge has that number.
            let first = self.0.last().map_or(ALIGNMENT, |last| last.first + 8 * last.bits.len() as u64);
            // Some instrumentors count their edges from 1.
            let numbers = (edges.min(EDGES_MAX) + 1).next_multiple_of(ALIGNMENT);
            if first + numbers > EDGES_MAX {
                return None;
            }
            let bits = vec![0; numbers as usize / 8];
            self.0.push(Registered { name: name.to_owned(), edges, first, bits, reached: Vec::new() });
        }
        let found = &self.0[known.unwrap_or(self.0.len() - 1)];
        Some((found.first, &found.bits))
    }

    /// Code can run before its module is registered, and the number of such an edge belongs to no module.
    pub(super) fn reach(&mut self, number: u64, now: u64) {
        let Some(owner) = self.0.iter_mut().rfind(|it| it.first <= number) else { return };
        let edge = number - owner.first;
        let bit = 1 << (edge % 8);
        if edge <= owner.edges && owner.bits[edge as usize / 8] & bit == 0 {
            owner.bits[edge as usize / 8] |= bit;
            owner.reached.push((edge as u32, now));
        }
    }

    /// Returns the modules for a run that has begun at the true time `origin`.
    pub fn modules(&self, origin: u64) -> Vec<Module> {
        let in_run = |(edge, at): &(u32, u64)| (*edge, SimTime(at.saturating_sub(origin) / 1_000));
        let module = |it: &Registered| Module {
            name: it.name.clone(),
            edges: it.edges,
            reached: it.reached.iter().map(in_run).collect(),
        };
        self.0.iter().map(module).collect()
    }
}
