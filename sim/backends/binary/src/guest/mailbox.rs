//! Passes system calls to the supervisor through the shared page. The stub writes a call's registers to the page, stops
//! the thread, and later reads the result from the page. This saves the supervisor from reading and writing the
//! registers with ptrace, which is almost half the cost of a stop.

use super::layout::field;
use super::{Memory, Page};

/// A thread that has stopped in the stub.
#[derive(Clone)]
pub(super) struct Mailbox {
    /// The address to which the stub jumps with the result.
    pub(super) returns_to: u64,
    pub(super) result: u64,
    /// An address, and the bytes that the stub copies there before the call returns.
    pub(super) output: Option<(u64, Vec<u8>)>,
}

impl Mailbox {
    /// The most bytes of [`Mailbox::output`].
    pub(super) const OUTPUT_MAX: usize = field::INPUT - field::NATIVE_DATA;

    /// The call that the thread has just left in the page, if it has left one: its number and its arguments.
    pub(super) fn take(page: &mut Page) -> Option<(Mailbox, (u64, [u64; 6]))> {
        if page.get(field::ASKED) == 0 {
            return None;
        }
        page.set(field::ASKED, 0);
        let (call, returns_to) =
            super::arch::saved_call(std::array::from_fn(|at| page.get(field::SAVED + 8 * at)));
        Some((Mailbox { returns_to, result: 0, output: None }, call))
    }

    /// Leaves the answer in the page for the thread that is about to continue.
    pub(super) fn answer(self, page: &mut Page) {
        let (address, bytes) = self.output.unwrap_or_default();
        page.set(field::SAVED, self.result);
        page.set(field::SAVED + 8, self.returns_to);
        page.set(field::OUTPUT_ADDRESS, address);
        page.set(field::OUTPUT_LENGTH, bytes.len() as u64);
        page.write(field::NATIVE_DATA, &bytes);
    }

    /// Writes the output from outside, for a thread that will not continue in the stub. Gives the call's result.
    pub(super) fn deliver(&self, memory: Memory) -> u64 {
        let written = self.output.as_ref().map_or(Ok(()), |(address, bytes)| memory.write(*address, bytes));
        written.map_or_else(|errno| -i64::from(errno.raw_os_error()) as u64, |()| self.result)
    }
}
