//! The fixed addresses of a guest, and the fields of the page that guests share with the supervisor.

pub use super::arch::USER_END;

pub const PAGE_SIZE: u64 = 4_096;

/// Our vDSO and code, followed by trampolines.
pub const STUB: u64 = 0x5000_0000_0000;
pub const CODE: u64 = STUB + PAGE_SIZE;
pub const TRAMPOLINES: u64 = CODE + PAGE_SIZE;
pub const TRAMPOLINES_SIZE: u64 = 2 * PAGE_SIZE;
pub const SHARED: u64 = TRAMPOLINES + TRAMPOLINES_SIZE;
pub const SHARED_SIZE: u64 = 256 << 10;
/// Most hosts keep ordinary users from mapping lower addresses.
pub const USER_START: u64 = 64 << 10;

pub const STACK_TOP: u64 = STUB;
pub const STACK_SIZE: u64 = 8 << 20;
pub const STACK_GUARD: u64 = 1 << 20;
/// Where a position-independent program is loaded.
pub const PROGRAM: u64 = 0x4800_0000_0000;
/// The address at which `/etc/ld.so.cache` is mapped. Its size depends on all packages of the host. Among the libraries it would
/// shift their addresses, from which allocators and hash tables take their seeds.
pub const LOADER_CACHE: u64 = 0x4700_0000_0000;

/// A number that no system call has. The stub asks for it when a thread has read the clock too often.
pub const CALL_YIELD: u64 = 1_023;

/// The virtual time that a system call and a reading of the clock take. Time must pass, or a loop that polls would never end.
pub const CALL_NANOS: u64 = 1_000;
pub const READING_NANOS: u64 = 50;
/// Linux lets a timer fire this much later by default, to serve several at once.
pub const TIMER_SLACK: u64 = 50_000;

/// The resident size that `getrusage` reports for every process, in KiB.
pub const RESIDENT_KIB: u64 = 10_240;

/// Offsets in the shared page. Unless a comment says otherwise, each field is a 64-bit number.
pub mod field {
    /// True time in nanoseconds.
    pub const NOW: usize = 0;
    /// What to add to true time for the running thread's monotonic clock and wall clock.
    pub const MONOTONIC: usize = 8;
    pub const WALL: usize = 16;
    /// How many more clock readings and system calls the running thread may make before it lets others run.
    pub const READINGS_LEFT: usize = 24;
    pub const CALLS_LEFT: usize = 32;
    /// The end of the slots that are in use, and of the log.
    pub const SLOTS_END: usize = 40;
    pub const LOG_END: usize = 48;
    /// Not zero when a thread stops with its call in [`SAVED`].
    pub const ASKED: usize = 56;
    /// The number, the place and the arguments of a call. The fast path saves them here because it may not touch the guest's stack.
    pub const SAVED: usize = 64;
    /// Where the stub copies how many bytes of [`NATIVE_DATA`] before such a call returns.
    pub const OUTPUT_ADDRESS: usize = 128;
    pub const OUTPUT_LENGTH: usize = 136;
    pub const THREAD_ID: usize = 144;
    pub const PROCESS_ID: usize = 152;
    /// The descriptor of an epoll instance that has no events, or all ones.
    pub const QUIET_EPOLL: usize = 160;
    /// The end of the list [`FUTEXES`], or zero if there is no list.
    pub const FUTEXES_END: usize = 168;
    /// A sleep that would end before this time needs no stop, and lasts this much longer than it has asked for.
    pub const NAPS_UNTIL: usize = 176;
    pub const NAP_SLACK: usize = 184;
    /// The descriptor of a file that the thread may close, or all ones.
    pub const CLOSABLE: usize = 192;
    /// The descriptor of an eventfd or all ones, and its count.
    pub const COUNTER: usize = 200;
    pub const COUNT: usize = 208;
    /// The flags of the thread, which a system call must not change.
    pub const FLAGS: usize = 216;
    /// The descriptors that the fast path serves, as [`super::slot`]s: one regular file, and then the sockets.
    pub const FILE_SLOT: usize = 224;
    pub const SLOTS: usize = FILE_SLOT + super::slot::SIZE;
    pub const SLOTS_MAX: usize = 24;
    /// Calls to run natively: the number, six arguments and the result. A negative number ends the list.
    pub const NATIVE_CALLS: usize = 1_024;
    pub const NATIVE_CALLS_MAX: usize = 47;
    /// The value of the futex for which a thread is about to wait, or `u64::MAX` if the stub has not copied it. A sleep sets it to zero.
    pub const FUTEX_WORD: usize = 4_064;
    /// The seconds and the nanoseconds of that wait or sleep.
    pub const FUTEX_TIMEOUT: usize = 4_072;
    /// The descriptor of the epoll instance to which [`super::slot::INTEREST`] refers, or all ones.
    pub const EDITED_EPOLL: usize = 4_088;
    /// The descriptor of a regular file and its offset, each of which may be all ones, and its length.
    pub const SEEKABLE: usize = 4_096;
    pub const POSITION: usize = 4_104;
    pub const LENGTH: usize = 4_112;
    /// The descriptor of a pipe that has room for one byte or all ones, and the byte that the thread has written.
    pub const PIPE_OUTPUT: usize = 4_120;
    pub const BYTE_WRITTEN: usize = 4_128;
    /// The descriptor of a pipe that holds exactly one byte or all ones, that byte, and [`QUIET_EPOLL`] for the time after its read.
    pub const PIPE_INPUT: usize = 4_136;
    pub const BYTE_TO_READ: usize = 4_144;
    pub const QUIET_AFTER_READ: usize = 4_152;
    /// The nanoseconds that a reading of the clock takes, and the number of readings in a row from which it takes longer.
    pub const READING: usize = 4_160;
    pub const LONG_ROW: usize = 4_168;
    /// The number of readings in a row, and their mark, which changes with the stack pointer and with each system call.
    pub const ROW: usize = 4_176;
    pub const ROW_MARK: usize = 4_184;
    /// Not zero if the process has no children.
    pub const CHILDLESS: usize = 4_192;
    /// The true times at which the CPU clocks of the process and of the thread would have shown zero. The first may be all ones.
    pub const CPU_ORIGINS: usize = 4_200;
    /// The descriptor of an epoll instance without interests or all ones, and a bit for each descriptor that can be added to it.
    pub const NEW_EPOLL: usize = 4_216;
    pub const ADDABLE: usize = 4_224;
    /// The flags and the number of a call that can open a file of `/proc`, with 32 bits each, or all ones. The file's path and the
    /// first half of its future [`FILE_SLOT`] follow.
    pub const OWN_CALL: usize = 4_232;
    pub const OWN_PATH: usize = 4_240;
    pub const OWN_PATH_SIZE: usize = 32;
    pub const OWN_SLOT: usize = OWN_PATH + OWN_PATH_SIZE;
    /// The futexes that have waiters, each as its address and their number.
    pub const FUTEXES: usize = 4_288;
    /// Bytes that native calls point to, or the output of a call.
    pub const NATIVE_DATA: usize = 8_192;
    /// The bytes that wait to be read.
    pub const INPUT: usize = 20 << 10;
    /// The calls that the fast path has served, as [`super::record`]s, up to the end of the page.
    pub const LOG: usize = 128 << 10;
}

/// Offsets in a slot of the fast path. Each field is a 32-bit number.
pub mod slot {
    pub const DESCRIPTOR: usize = 0;
    /// The offset in the page and the number of the bytes that can be read.
    pub const INPUT: usize = 4;
    pub const INPUT_LEFT: usize = 8;
    /// What follows these bytes: one of the constants below.
    pub const THEN: usize = 12;
    /// How many bytes can be written.
    pub const ROOM: usize = 16;
    /// 1 if the edited epoll instance watches the socket, 0 if it does not, and anything else if only the supervisor may change that.
    pub const INTEREST: usize = 20;
    pub const SIZE: usize = 32;

    /// More bytes follow, which did not fit.
    pub const THEN_MORE: u32 = 0;
    /// The next read waits, fails or finds the end.
    pub const THEN_ASK: u32 = 1;
    pub const THEN_EAGAIN: u32 = 2;
    /// The next read returns zero.
    pub const THEN_END: u32 = 3;
}

/// Offsets in a record of the fast path's log. The bytes of a write follow it, padded to a multiple of eight. An `epoll_ctl`
/// is followed by its operation and its events, with 32 bits each, and by its data.
pub mod record {
    /// Two 32-bit numbers: the call, and the offset of its slot, futex or pipe. The second can also be the length of a sleep, a
    /// descriptor that is added to a new epoll instance, or `who + 1` of `getrusage`.
    pub const NUMBER: usize = 0;
    pub const SLOT: usize = 4;
    pub const RESULT: usize = 8;
    pub const TIME: usize = 16;
    pub const SIZE: usize = 24;
    pub const INTEREST_SIZE: usize = 16;
}

pub fn page_down(address: u64) -> u64 {
    address & !(PAGE_SIZE - 1)
}

pub fn page_up(address: u64) -> u64 {
    page_down(address.saturating_add(PAGE_SIZE - 1))
}
