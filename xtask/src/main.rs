//! This is the entry point of `cargo xtask`.

// This puts the C library and the unwinder before our crates on the linker's command line, so that `firedrill-libc` replaces nothing here.
#[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
#[link(name = "c")]
#[link(name = "gcc_s")]
unsafe extern "C" {}

/// The benchmarks must measure with the program's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 10);
    xtask::main()
}
