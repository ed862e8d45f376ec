//! The machine code that runs inside every guest: the clocks of its vDSO, native calls, and the fast path. `arch` has its source.
//!
//! It is assembly so that every build of this crate leaves the same values in a guest's registers and stack. The bytes are
//! data to this process, which never executes them.

use super::layout;

/// The entry points, in the order of the table at the start of the code. The functions of the vDSO follow them there.
#[derive(Clone, Copy)]
pub enum Entry {
    /// Runs the list of native calls, and then a breakpoint.
    NativeCalls,
    /// The address after the only system call that the seccomp filter always allows.
    AfterNativeCall,
    /// Takes a call from a trampoline, and serves it or asks the supervisor.
    FastPath,
    /// Gives up the call that the fast path has begun.
    FastPathAbort,
    FastPathEnd,
    /// Copies a call's output. If that fails, the thread continues at `OutputFailed`.
    CopyOutput,
    OutputFailed,
}

/// Defines [`CODE`] from a source that begins with the offsets of the vDSO's functions. Further constants may follow it.
macro_rules! assemble {
    ($source:literal $(, $name:ident = $value:expr)* $(,)?) => { std::arch::global_asm!(
        r"
        .pushsection .rodata
        .balign 16
        .globl firedrill_stub
        .hidden firedrill_stub
        firedrill_stub:
        .short .Lnative_calls - firedrill_stub, .Lafter_native_call - firedrill_stub
        .short .Lfast - firedrill_stub, .Lslow - firedrill_stub, .Lfast_end - firedrill_stub
        .short .Lcopy_output - firedrill_stub, .Loutput_failed - firedrill_stub
        ",
        $source,
        ".org firedrill_stub + {code_size}, 0xcc",
        ".popsection",
        code_size = const $crate::guest::stub::CODE_SIZE,
        shared = const layout::SHARED,
        shared_size = const layout::SHARED_SIZE,
        call_yield = const layout::CALL_YIELD,
        call_nanos = const layout::CALL_NANOS,
        reading = const field::READING,
        long_row = const field::LONG_ROW,
        row = const field::ROW,
        row_mark = const field::ROW_MARK,
        timer_slack = const layout::TIMER_SLACK,
        now = const field::NOW,
        closable = const field::CLOSABLE,
        counter = const field::COUNTER,
        count = const field::COUNT,
        flags = const field::FLAGS,
        edited_epoll = const field::EDITED_EPOLL,
        seekable = const field::SEEKABLE,
        position = const field::POSITION,
        length = const field::LENGTH,
        pipe_output = const field::PIPE_OUTPUT,
        byte_written = const field::BYTE_WRITTEN,
        pipe_input = const field::PIPE_INPUT,
        byte_to_read = const field::BYTE_TO_READ,
        quiet_after_read = const field::QUIET_AFTER_READ,
        slot_interest = const slot::INTEREST,
        interest_size = const record::INTEREST_SIZE,
        thread_id = const field::THREAD_ID,
        process_id = const field::PROCESS_ID,
        quiet_epoll = const field::QUIET_EPOLL,
        futexes = const field::FUTEXES,
        futexes_end = const field::FUTEXES_END,
        naps_until = const field::NAPS_UNTIL,
        nap_slack = const field::NAP_SLACK,
        monotonic = const field::MONOTONIC,
        wall = const field::WALL,
        readings_left = const field::READINGS_LEFT,
        calls_left = const field::CALLS_LEFT,
        futex_word = const field::FUTEX_WORD,
        futex_timeout = const field::FUTEX_TIMEOUT,
        file_slot = const field::FILE_SLOT,
        slots_end = const field::SLOTS_END,
        log_end = const field::LOG_END,
        saved = const field::SAVED,
        asked = const field::ASKED,
        output_address = const field::OUTPUT_ADDRESS,
        output_length = const field::OUTPUT_LENGTH,
        native_data = const field::NATIVE_DATA,
        native_calls = const field::NATIVE_CALLS,
        slot_size = const slot::SIZE,
        slot_descriptor = const slot::DESCRIPTOR,
        slot_input = const slot::INPUT,
        slot_input_left = const slot::INPUT_LEFT,
        slot_then = const slot::THEN,
        slot_room = const slot::ROOM,
        then_more = const slot::THEN_MORE,
        then_end = const slot::THEN_END,
        then_eagain = const slot::THEN_EAGAIN,
        record_size = const record::SIZE,
        record_number = const record::NUMBER,
        record_slot = const record::SLOT,
        record_result = const record::RESULT,
        record_time = const record::TIME,
        $($name = const $value,)*
    ); };
}

pub(super) use assemble;

pub(super) const CODE_SIZE: usize = 3_584;

// SAFETY: `assemble` defines this symbol as exactly `CODE_SIZE` bytes of read-only data.
unsafe extern "C" {
    #[link_name = "firedrill_stub"]
    pub safe static CODE: [u8; CODE_SIZE];
}

fn address_of(entry: usize) -> u64 {
    layout::CODE + u64::from(u16::from_le_bytes([CODE[2 * entry], CODE[2 * entry + 1]]))
}

/// The address in a guest of the vDSO's function with this index.
pub fn function(index: usize) -> u64 {
    address_of(Entry::OutputFailed as usize + 1 + index)
}

/// The address in a guest of a breakpoint, which follows the code.
pub const BREAKPOINT: u64 = layout::CODE + CODE_SIZE as u64;

impl Entry {
    /// The entry's address in a guest.
    pub fn address(self) -> u64 {
        address_of(self as usize)
    }
}
