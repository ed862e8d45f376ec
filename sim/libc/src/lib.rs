//! Defines functions of the C library, so that a user's server gets its random numbers, its time, its threads and its files
//! from the simulation. `firedrill_simulator::own::system` has the implementations.
//!
//! This is a separate crate because a linker includes an object file either whole or not at all. The linker can then
//! leave these definitions out of a program that creates no drill and links the C library first, as `firedrill` does.

/// Keeps the definitions in the calling program. Call it from generic code only, so that no library of ours refers to it.
#[inline(never)]
pub fn link() {
    #[cfg(all(
        target_os = "linux",
        target_env = "gnu",
        target_arch = "x86_64",
        not(target_feature = "crt-static")
    ))]
    {
        use firedrill_simulator::own::system;

        /// The symbols are weak, so that another definition in the program wins. `#[linkage = "weak"]` is not stable.
        macro_rules! weak {
            ($($function:ident $(= $alias:ident)*),*) => {$({
                #[unsafe(naked)]
                extern "C" fn entry() {
                    std::arch::naked_asm!(
                        weak!(@symbol $function),
                        $(weak!(@symbol $alias),)*
                        "jmp {}",
                        sym system::$function
                    )
                }
                std::hint::black_box(entry as *const ());
            })*};
            (@symbol $name:ident) => {
                concat!(".weak ", stringify!($name), "\n.type ", stringify!($name), ", @function\n", stringify!($name), ":")
            };
        }
        weak! { getrandom, syscall, clock_gettime, _Unwind_RaiseException }
        weak! { nanosleep, clock_nanosleep, sched_yield, pthread_create, pthread_join }
        weak! {
            open = open64, openat = openat64, opendir, mkdir, mkdirat, unlink, unlinkat, rmdir, rename, renameat, linkat, symlink, chmod,
            access, realpath, statx, stat = stat64, lstat = lstat64, fstat = fstat64, fstatat = fstatat64
        }
        weak! {
            read, pread = pread64, readv, write, pwrite = pwrite64, writev, lseek = lseek64, fsync, fdatasync, ftruncate = ftruncate64,
            flock, fchmod, fcntl = fcntl64, sendfile = sendfile64, close, readdir = readdir64, closedir
        }
    }
}
