//! Copies state that cannot be cloned, such as a closure or a future, by giving a new one the same inputs.

use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::Log;
use std::rc::Rc;

/// A journal that grows beyond this is given up, and its owner can no longer be copied.
const BYTES_MAX: usize = 16 << 20;

#[derive(Clone)]
pub(super) struct Journal<T> {
    inputs: Vec<T>,
    bytes: usize,
}

impl<T> Journal<T> {
    pub(super) fn new() -> Journal<T> {
        Journal { inputs: Vec::new(), bytes: 0 }
    }

    /// Adds an input that holds this many bytes on the heap.
    pub(super) fn add(&mut self, bytes: usize, input: impl FnOnce() -> T) {
        self.bytes += size_of::<T>() + bytes;
        if self.is_complete() { self.inputs.push(input()) } else { self.inputs = Vec::new() }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.bytes <= BYTES_MAX
    }

    pub(super) fn inputs(&self) -> &[T] {
        assert!(self.is_complete(), "a world with an incomplete journal is not frozen");
        &self.inputs
    }
}

/// Reads the lines of one start of a program.
pub(super) struct LogReader {
    make: Rc<dyn Fn() -> Log>,
    read: Log,
    pub(super) journal: Journal<Rc<str>>,
}

impl LogReader {
    pub(super) fn new(make: Rc<dyn Fn() -> Log>) -> LogReader {
        LogReader { read: make(), make, journal: Journal::new() }
    }

    pub(super) fn fresh(&self) -> LogReader {
        LogReader::new(self.make.clone())
    }

    pub(super) fn restart(&mut self) {
        *self = self.fresh();
    }

    pub(super) fn read(&mut self, line: &str) -> Vec<(Shard, Observation)> {
        self.journal.add(line.len(), || line.into());
        (self.read)(line)
    }
}

impl Clone for LogReader {
    fn clone(&self) -> LogReader {
        let mut read = (self.make)();
        self.journal.inputs().iter().for_each(|line| _ = read(line));
        LogReader { make: self.make.clone(), read, journal: self.journal.clone() }
    }
}
