//! Intercepts direct requests to the operating system for random numbers (from `HashMap`, `rand` and most crates) and
//! for the time (from `std::time`). In a drill the simulation supplies both, so that a seed reproduces its run.
//!
//! The crate `firedrill-libc` replaces the C library's functions with these, on x86-64 Linux with a dynamically linked
//! glibc only. Threads that run no drill get the real results. A program that defines such a function itself keeps its
//! own definition.

/// Whether the system's random numbers and clocks can be simulated here.
pub const SIMULATED: bool = cfg!(all(
    target_os = "linux",
    target_env = "gnu",
    target_arch = "x86_64",
    not(target_feature = "crt-static")
));

pub use libc::*;

#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    target_arch = "x86_64",
    not(target_feature = "crt-static")
)))]
mod libc {
    pub fn seed_thread(_seed: u64) {}

    pub fn replaced() -> bool {
        false
    }
}

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    target_arch = "x86_64",
    not(target_feature = "crt-static")
))]
mod libc {
    use crate::own::clocks;
    use std::cell::Cell;
    use std::ffi::{c_char, c_void};
    use std::sync::atomic::{AtomicPtr, Ordering};

    thread_local! {
        static STATE: Cell<Option<u64>> = const { Cell::new(None) };
        static WAS_ASKED: Cell<bool> = const { Cell::new(false) };
    }

    /// Lets the random numbers of this thread follow a seed. The thread must be new, because threads keep the keys of `HashMap`
    /// and the state of `rand::rng`.
    pub fn seed_thread(seed: u64) {
        STATE.set(Some(seed));
    }

    /// Whether the program has another `getrandom` than ours, because it defines one itself.
    pub fn replaced() -> bool {
        unsafe extern "C" {
            #[link_name = "getrandom"]
            fn linked(buffer: *mut u8, length: usize, flags: u32) -> isize;
        }
        WAS_ASKED.set(false);
        // SAFETY: no bytes are asked for, so none are written and no generator advances.
        unsafe {
            std::hint::black_box(linked as unsafe extern "C" fn(*mut u8, usize, u32) -> isize)(
                [0].as_mut_ptr(),
                0,
                0,
            )
        };
        !WAS_ASKED.get()
    }

    /// Fill from the seed of this thread (SplitMix64), if it has one.
    ///
    /// # Safety
    /// `buffer` is valid for writes of `length` bytes.
    unsafe fn fill(buffer: *mut u8, length: usize) -> bool {
        let Some(mut state) = STATE.get() else { return false };
        for at in 0..length {
            state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
            let z = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            // SAFETY: `at` is below `length`.
            unsafe { buffer.add(at).write((z >> 56) as u8) };
        }
        STATE.set(Some(state));
        true
    }

    const GETRANDOM: i64 = 318;

    /// Linux's `timespec`.
    #[repr(C)]
    pub struct Time {
        seconds: i64,
        nanoseconds: i64,
    }

    /// What the clocks of the process show that runs on this thread, if one does.
    fn reading(clock: i32) -> Option<Time> {
        let micros = match clock {
            // Wall clocks: real time, coarse, TAI.
            0 | 5 | 11 => clocks::read(true)?,
            // Monotonic ones: precise, raw, coarse, since the boot.
            1 | 4 | 6 | 7 => clocks::read(false)?,
            // CPU time.
            _ => return None,
        };
        Some(Time { seconds: (micros / 1_000_000) as i64, nanoseconds: (micros % 1_000_000 * 1_000) as i64 })
    }

    /// # Safety
    /// As the C library's function of this name.
    pub unsafe extern "C" fn clock_gettime(clock: i32, time: *mut Time) -> i32 {
        match reading(clock) {
            Some(shown) => {
                // SAFETY: the caller promises that there is room for a time.
                unsafe { time.write(shown) };
                0
            }
            // SAFETY: the caller's promise is the same.
            None => unsafe { real_clock()(clock, time) },
        }
    }

    type ReadClock = unsafe extern "C" fn(i32, *mut Time) -> i32;

    /// The C library's function behind the one above. It reads most clocks without a system call, which takes ten times as long.
    fn real_clock() -> ReadClock {
        unsafe extern "C" {
            fn dlsym(object: *mut c_void, name: *const c_char) -> *mut c_void;
        }
        /// Linux's RTLD_NEXT: the objects after this one.
        const NEXT: *mut c_void = std::ptr::without_provenance_mut(usize::MAX);
        static FOUND: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
        let mut found = FOUND.load(Ordering::Relaxed);
        if found.is_null() {
            // SAFETY: the name ends with a zero.
            found = unsafe { dlsym(NEXT, c"clock_gettime".as_ptr()) };
            assert!(!found.is_null(), "the C library has clocks");
            FOUND.store(found, Ordering::Relaxed);
        }
        // SAFETY: it is the C library's function of this type.
        unsafe { std::mem::transmute::<*mut c_void, ReadClock>(found) }
    }

    /// # Safety
    /// As the C library's function of this name.
    pub unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: u32) -> isize {
        WAS_ASKED.set(true);
        // SAFETY: the caller's promise is the same.
        unsafe { syscall(GETRANDOM, buffer as i64, length as i64, i64::from(flags), 0, 0, 0) as isize }
    }

    /// Some crates ask for random numbers by the number of the call.
    ///
    /// # Safety
    /// As the C library's function of this name.
    pub unsafe extern "C" fn syscall(number: i64, a: i64, b: i64, c: i64, d: i64, e: i64, f: i64) -> i64 {
        unsafe extern "C" {
            fn __errno_location() -> *mut i32;
        }
        // SAFETY: `getrandom` is called with a buffer and its length.
        if number == GETRANDOM && unsafe { fill(a as *mut u8, b as usize) } {
            return b;
        }
        let mut result = number;
        // SAFETY: the kernel's calling convention on x86-64; errors are reported as the C library does.
        unsafe {
            std::arch::asm!("syscall", inout("rax") result, in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d,
                in("r8") e, in("r9") f, out("rcx") _, out("r11") _, options(nostack));
            if (-4095..0).contains(&result) {
                *__errno_location() = -result as i32;
                return -1;
            }
        }
        result
    }
}
