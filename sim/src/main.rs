//! This is the entry point of the `firedrill` program. The command line itself is in `cli`.

use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};

// This puts the C library and the unwinder before our crates on the linker's command line, so that `firedrill-libc` replaces nothing here.
#[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
#[link(name = "c")]
#[link(name = "gcc_s")]
unsafe extern "C" {}

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

/// Names the cause if the host has no memory left. Rust itself would only abort.
struct Allocator;

#[cold]
fn without_memory() -> ! {
    let message = "error: Firedrill has run out of memory\n  help: raise `ulimit -v` and `ulimit -d`, or lower `--jobs`\n";
    let _ = rustix::io::write(std::io::stderr(), message.as_bytes());
    std::process::exit(firedrill_workflow::exit::Exit::Io.code().into())
}

#[inline(always)]
fn granted(memory: *mut u8) -> *mut u8 {
    // In an unoptimised build, `is_null` would add several calls to each allocation.
    if memory as usize == 0 { without_memory() } else { memory }
}

// SAFETY: each method passes its arguments, and so its caller's promises, on to mimalloc.
unsafe impl GlobalAlloc for Allocator {
    #[inline(always)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        granted(unsafe { MiMalloc.alloc(layout) })
    }

    #[inline(always)]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        granted(unsafe { MiMalloc.alloc_zeroed(layout) })
    }

    #[inline(always)]
    unsafe fn realloc(&self, memory: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        granted(unsafe { MiMalloc.realloc(memory, layout, size) })
    }

    #[inline(always)]
    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        unsafe { MiMalloc.dealloc(memory, layout) }
    }
}

fn main() -> std::process::ExitCode {
    // By default, unused memory returns to the system after a second: too late for the judges of a run that lasts a day.
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 10);
    firedrill::cli::main()
}
