//! Takes the place of `seccomp.rs` on systems that cannot restrict a single thread. It refuses nothing.

use super::Attempt;
use std::collections::BTreeSet;

pub(super) struct Filter;
pub(super) struct Supervisor;

pub(super) fn pair() -> (Filter, Supervisor) {
    (Filter, Supervisor)
}

impl Filter {
    pub(super) fn install(self) -> Filter {
        self
    }
}

impl Supervisor {
    pub(super) fn refuse_attempts(self) -> BTreeSet<Attempt> {
        BTreeSet::new()
    }
}
