//! Makes the worlds of a protocol behind trait objects, so that the code which drives them is compiled only once.

use crate::kernel::{Kernel, WorldSettings};
use crate::turmoil::Turmoil;
use crate::world::{Layout, World};
use firedrill_contract::System;
use firedrill_driver::driver::Wire;
use std::ops::Range;
use std::rc::Rc;

/// A world in which a seed is a run.
pub trait Simulation: World {
    /// Keep the text of the events in this range, to compare two runs.
    fn keep_events(&mut self, range: Range<u64>);

    fn kept_events(&self) -> Vec<String>;
}

/// A simulation that can go on in more than one way from the same moment.
pub trait Branching: Simulation {
    /// Skips the digest of this run, for a caller that will not read it.
    fn skip_digest(&mut self);

    fn copy(&self) -> Box<dyn Branching>;
}

impl<S: System + Clone> Simulation for Kernel<S> {
    fn keep_events(&mut self, range: Range<u64>) {
        Kernel::keep_events(self, range);
    }

    fn kept_events(&self) -> Vec<String> {
        Kernel::kept_events(self).to_vec()
    }
}

impl<S: System> Simulation for Turmoil<S> {
    fn keep_events(&mut self, range: Range<u64>) {
        Turmoil::keep_events(self, range);
    }

    fn kept_events(&self) -> Vec<String> {
        Turmoil::kept_events(self)
    }
}

impl<S: System + Clone> Branching for Kernel<S> {
    fn skip_digest(&mut self) {
        Kernel::skip_digest(self);
    }

    fn copy(&self) -> Box<dyn Branching> {
        Box::new(self.clone())
    }
}

type NewTurmoil<S> = fn(Layout<S>, WorldSettings, Rc<dyn Wire<S>>) -> Box<dyn Simulation>;

/// Makes the worlds of one protocol.
#[derive(Clone)]
pub struct Worlds<S: System> {
    pub kernel: fn(Layout<S>, WorldSettings) -> Box<dyn Branching>,
    pub turmoil: NewTurmoil<S>,
}

impl<S: System + Clone> Worlds<S> {
    /// Compiled in the crate that calls this.
    pub const fn new() -> Self {
        Worlds {
            kernel: |layout, settings| Box::new(Kernel::new(layout, settings)),
            turmoil: |layout, settings, wire| Box::new(Turmoil::new(layout, settings, wire)),
        }
    }
}

impl<S: System + Clone> Default for Worlds<S> {
    fn default() -> Self {
        Worlds::new()
    }
}
