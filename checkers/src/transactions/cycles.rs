//! Searches the dependency graph for short cycles of a given shape. A *miss* is an anti-dependency: a read that lacks a write.
//!
//! The searches are limited in steps, so they can overlook a cycle. They never return one that passes a transaction twice.

use super::graph::{Cycle, Edge, Graph, Kind, Node};
use std::collections::VecDeque;

/// The first search collects the cycles of up to this many transactions. Only if there is none, the second one seeks a longer one.
const SHORT: u32 = 4;

/// The edges that each of the two searches may follow.
const STEPS: usize = 2_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// G0.
    Writes,
    /// G1c.
    Flow,
    /// G-single.
    OneMiss,
    /// G-nonadjacent.
    SeparateMisses,
    /// G2-item.
    AdjacentMisses,
}

/// The progress of a path towards its shape.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Start,
    AfterFirstMiss,
    BetweenMisses,
    AfterLaterMiss,
    /// The path has the shape if it ends here.
    Complete,
}

impl Shape {
    pub fn has_misses(self) -> bool {
        !matches!(self, Shape::Writes | Shape::Flow)
    }

    fn has(self, kind: Kind) -> bool {
        match kind {
            Kind::Ww | Kind::Through => true,
            Kind::Wr => self != Shape::Writes,
            Kind::Rw => self.has_misses(),
            Kind::Session | Kind::Time => false,
        }
    }

    /// Returns the state after an edge, or `None` if the shape does not allow that edge here.
    fn after(self, state: State, kind: Kind) -> Option<State> {
        if !self.has(kind) {
            return None;
        }
        match (self, state, kind) {
            (_, _, Kind::Through) => Some(state),
            (Shape::Writes, ..)
            | (Shape::Flow, State::Start, Kind::Wr)
            | (Shape::OneMiss, State::Start, Kind::Rw) => Some(State::Complete),
            (_, State::Start, Kind::Rw) => Some(State::AfterFirstMiss),
            (_, State::Start, _) | (Shape::OneMiss, _, Kind::Rw) => None,
            (Shape::AdjacentMisses, _, Kind::Rw) => Some(State::Complete),
            (Shape::AdjacentMisses, State::AfterFirstMiss, _)
            | (_, State::AfterFirstMiss | State::AfterLaterMiss, Kind::Rw) => None,
            (_, _, Kind::Rw) => Some(State::AfterLaterMiss),
            (_, State::AfterFirstMiss | State::BetweenMisses, _) => Some(State::BetweenMisses),
            (_, State::AfterLaterMiss | State::Complete, _) => Some(State::Complete),
        }
    }
}

/// The strongly connected component of each node. No cycle leaves its component.
pub(super) struct Components(Vec<u32>);

const NONE: u32 = u32::MAX;

impl Components {
    /// Runs Tarjan's algorithm on the edges that the shape can have.
    pub fn of(graph: &Graph, shape: Shape) -> Components {
        let mut component = vec![NONE; graph.nodes];
        let mut number = vec![NONE; graph.nodes];
        let mut lowest = vec![NONE; graph.nodes];
        let mut visited = 0;
        let mut unassigned = Vec::new();
        let mut path = Vec::new();
        for root in 0..graph.nodes {
            if number[root] == NONE {
                path.push((root, graph.from(root as Node).iter()));
            }
            while let Some((node, edges)) = path.last_mut() {
                let node = *node;
                if number[node] == NONE {
                    number[node] = visited;
                    lowest[node] = visited;
                    visited += 1;
                    unassigned.push(node);
                }
                if let Some(edge) = edges.find(|edge| shape.has(edge.kind)) {
                    let to = edge.to as usize;
                    if number[to] == NONE {
                        path.push((to, graph.from(edge.to).iter()));
                    } else if component[to] == NONE {
                        lowest[node] = lowest[node].min(number[to]);
                    }
                    continue;
                }
                path.pop();
                if let Some(&(parent, _)) = path.last() {
                    lowest[parent] = lowest[parent].min(lowest[node]);
                }
                while lowest[node] == number[node] && component[node] == NONE {
                    component[unassigned.pop().expect("the node itself is left")] = number[node];
                }
            }
        }
        Components(component)
    }

    /// Returns at most one cycle for each of `starts`. With `needs_two_keys`, the cycles on a single list are ignored.
    pub fn short_cycles(
        &self,
        graph: &Graph,
        shape: Shape,
        starts: &[Node],
        needs_two_keys: bool,
    ) -> Vec<Cycle> {
        let reached = vec![0; graph.nodes];
        let mut search = CycleSearch {
            graph,
            components: &self.0,
            shape,
            needs_two_keys,
            reached,
            visits: Vec::new(),
            steps: 0,
        };
        let mut cycles = Vec::new();
        for &start in starts {
            cycles.extend(search.cycle_through(start, SHORT));
        }
        if !cycles.is_empty() {
            return cycles;
        }
        search.steps = 0;
        for &start in starts {
            let length_max = cycles.last().map_or(u32::MAX, |shortest| shortest.len() as u32 - 1);
            cycles.extend(search.cycle_through(start, length_max));
        }
        cycles
    }
}

/// A node at the end of a path.
#[derive(Clone, Copy)]
struct Visit {
    node: Node,
    state: State,
    /// The number of transactions on the path.
    length: u32,
    /// The visit of the last transaction before it, and the edge by which the path left that one.
    before: Option<(usize, Edge)>,
}

struct CycleSearch<'a> {
    graph: &'a Graph,
    components: &'a [u32],
    shape: Shape,
    needs_two_keys: bool,
    /// One bit for each state in which the present search has reached a node.
    reached: Vec<u8>,
    visits: Vec<Visit>,
    steps: usize,
}

impl CycleSearch<'_> {
    /// Searches breadth first. Helpers do not lengthen a path, so they go to the front of the queue.
    fn cycle_through(&mut self, start: Node, length_max: u32) -> Option<Cycle> {
        for visit in self.visits.drain(..) {
            self.reached[visit.node as usize] = 0;
        }
        self.visits.push(Visit { node: start, state: State::Start, length: 1, before: None });
        let mut queue = VecDeque::from([0]);
        let graph = self.graph;
        while self.steps < STEPS
            && let Some(at) = queue.pop_front()
        {
            let visit = self.visits[at];
            for edge in graph.from(visit.node) {
                let to = edge.to as usize;
                let Some(state) = self.shape.after(visit.state, edge.kind) else { continue };
                if self.components[to] != self.components[start as usize] {
                    continue;
                }
                self.steps += 1;
                let before = if edge.kind == Kind::Through { visit.before } else { Some((at, *edge)) };
                if edge.to == start {
                    if state == State::Complete
                        && let Some(cycle) = self.accepted(before)
                    {
                        return Some(cycle);
                    }
                    continue;
                }
                let is_helper = to >= graph.transactions;
                let bit = 1 << state as u8;
                if self.reached[to] & bit != 0
                    || (!is_helper && (visit.length == length_max || self.is_on_path(edge.to, before)))
                {
                    continue;
                }
                self.reached[to] |= bit;
                if is_helper {
                    queue.push_front(self.visits.len())
                } else {
                    queue.push_back(self.visits.len())
                }
                self.visits.push(Visit {
                    node: edge.to,
                    state,
                    length: visit.length + u32::from(!is_helper),
                    before,
                });
            }
        }
        None
    }

    /// Returns the path that ends with this edge, from its end to its start.
    fn path(&self, last: Option<(usize, Edge)>) -> impl Iterator<Item = (Node, Edge)> {
        std::iter::successors(last, |(at, _)| self.visits[*at].before)
            .map(|(at, edge)| (self.visits[at].node, edge))
    }

    fn is_on_path(&mut self, node: Node, last: Option<(usize, Edge)>) -> bool {
        if self.reached[node as usize] == 0 {
            return false;
        }
        self.steps += last.map_or(0, |(at, _)| self.visits[at].length as usize);
        self.path(last).any(|(other, _)| other == node)
    }

    fn accepted(&mut self, last: Option<(usize, Edge)>) -> Option<Cycle> {
        let mut cycle = Vec::from_iter(self.path(last));
        cycle.reverse();
        self.steps += cycle.len();
        (!self.needs_two_keys || cycle.iter().any(|(_, edge)| edge.key != cycle[0].1.key)).then_some(cycle)
    }
}
