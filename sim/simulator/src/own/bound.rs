//! Wraps a value that must stay on the drill's thread in a type that is `Send`. Many libraries require `Send` although
//! they never use another thread.

use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::thread::{self, ThreadId};

/// Panics when another thread uses it.
pub(super) struct Bound<T> {
    value: ManuallyDrop<T>,
    thread: ThreadId,
}

// SAFETY: other threads can neither reach the value nor drop it.
unsafe impl<T> Send for Bound<T> {}
// SAFETY: the same.
unsafe impl<T> Sync for Bound<T> {}

impl<T> Bound<T> {
    pub(super) fn new(value: T) -> Self {
        Bound { value: ManuallyDrop::new(value), thread: thread::current().id() }
    }

    fn is_here(&self) -> bool {
        self.thread == thread::current().id()
    }
}

impl<T> Deref for Bound<T> {
    type Target = T;

    fn deref(&self) -> &T {
        assert!(
            self.is_here(),
            "Env works only on the runtime of its process, not on other threads (spawn_blocking, std::thread)"
        );
        &self.value
    }
}

impl<T: Clone> Clone for Bound<T> {
    fn clone(&self) -> Self {
        Bound::new(T::clone(self))
    }
}

impl<T> Drop for Bound<T> {
    fn drop(&mut self) {
        // Elsewhere it stays in memory.
        if self.is_here() {
            // SAFETY: this happens once, and the value is not used afterwards.
            unsafe { ManuallyDrop::drop(&mut self.value) }
        }
    }
}
