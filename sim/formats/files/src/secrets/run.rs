//! Holds the passwords of the run of real programs that this thread is making.
//!
//! Inside a run all text is original, so that masking cannot change what patterns, probes and clients do. The log, the progress
//! line and the result each pass their text through [`mask`] as it leaves the run.

use crate::secrets::forms::without_basic_logins;
use crate::secrets::{Passwords, without_passwords};
use std::cell::RefCell;

thread_local! {
    static CURRENT: RefCell<Option<Passwords>> = const { RefCell::new(None) };
}

/// Ends the masking when it is dropped.
#[must_use]
pub struct Masking {
    outer: Option<Passwords>,
}

/// Begins to mask these passwords on this thread.
pub fn begin(passwords: Passwords) -> Masking {
    Masking { outer: CURRENT.replace(Some(passwords)) }
}

impl Drop for Masking {
    fn drop(&mut self) {
        CURRENT.set(self.outer.take());
    }
}

/// Lets `work` read the passwords of the run or add to them. It is not called outside a run.
pub fn with_passwords<T>(work: impl FnOnce(&mut Passwords) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| current.as_mut().map(work))
}

/// Returns a text without the passwords of the run, and without those in commands of Redis and in Basic headers.
/// Outside a run it is unchanged.
pub fn mask(text: &str) -> String {
    match with_passwords(|passwords| passwords.hide(text)) {
        Some(shown) => without_basic_logins(&shown).split_inclusive('\n').map(without_passwords).collect(),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_masked_from_the_moment_they_are_learnt_until_the_run_ends() {
        let text = "Tulip-4711\nconfig set requirepass unknown";
        let masking = begin(Passwords::default());
        assert_eq!(mask(text), "Tulip-4711\nconfig set requirepass ***");
        with_passwords(|passwords| passwords.learn("Tulip-4711"));
        drop(begin(Passwords::default()));
        assert_eq!(mask(text), "***\nconfig set requirepass ***");
        drop(masking);
        assert_eq!(mask(text), text);
    }
}
