//! Notices the panics that our panic hook misses, because the user's code has replaced it.

use super::find;
use crate::own::current;
use std::ffi::{c_int, c_void};
use std::sync::atomic::AtomicPtr;

type Raise = unsafe extern "C-unwind" fn(*mut c_void) -> c_int;

/// Every panic begins to unwind with this function, after its hook has run. So do the exceptions of C++.
#[allow(non_snake_case, reason = "the unwinder has named it")]
pub unsafe extern "C-unwind" fn _Unwind_RaiseException(exception: *mut c_void) -> c_int {
    static FOUND: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
    if std::thread::panicking() {
        current::with(|process| {
            process.crash("panicked past a panic hook of your code, or called resume_unwind".to_owned())
        });
    }
    // SAFETY: the unwinder's function has this type, and the caller's promise is the same.
    unsafe { std::mem::transmute::<*mut c_void, Raise>(find(&FOUND, "_Unwind_RaiseException\0"))(exception) }
}
