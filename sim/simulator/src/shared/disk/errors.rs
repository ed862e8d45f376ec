//! Reports failed writes to the device once to each open file, as Linux's `errseq_t` does.

use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub(super) struct Errors {
    count: u64,
    /// The count when a failure was last reported. An unreported failure also reaches files that are opened later.
    reported: u64,
    /// The count that each open file knows, unless that is zero.
    known: BTreeMap<u64, u64>,
}

impl Errors {
    pub(super) fn add(&mut self) {
        self.count += 1;
    }

    pub(super) fn open(&mut self, opener: u64) {
        if self.reported > 0 {
            self.known.insert(opener, self.reported);
        }
    }

    pub(super) fn take(&mut self, opener: u64) -> bool {
        self.reported = self.count;
        self.count > 0 && self.known.insert(opener, self.count) != Some(self.count)
    }
}
