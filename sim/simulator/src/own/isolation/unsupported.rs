//! Takes the place of `seccomp.rs` on systems that cannot restrict a single thread. It refuses nothing.

use super::{RealFiles, Seen};

pub(super) struct Filter;
pub(super) struct Supervisor;

pub(super) fn pair() -> (Filter, Supervisor) {
    (Filter, Supervisor)
}

impl Filter {
    pub(super) fn install(self, _: RealFiles) -> Filter {
        self
    }
}

impl Supervisor {
    pub(super) fn answer_calls(self) -> Seen {
        Seen::default()
    }
}
