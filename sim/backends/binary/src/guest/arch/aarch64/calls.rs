//! The conventions of system calls, and their translation into those of the simulated kernel.

use crate::guest::layout::CALL_YIELD;
use crate::guest::{Sysno, Tracee, voidstar};
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::sync::LazyLock;

pub use linux_raw_sys::ptrace::AUDIT_ARCH_AARCH64 as AUDIT_ARCH;

/// Arm has no such flag.
pub const MAP_32BIT: u32 = 0;
/// The length of the instruction `svc`.
pub const CALL_LENGTH: u64 = 4;
pub const CALL_AND_BREAKPOINT: [u8; 8] = [0x01, 0, 0, 0xd4, 0, 0, 0x20, 0xd4];

/// This is added to a number that no call has here, because the simulated kernel may know it as another call.
const UNKNOWN: u64 = 1 << 32;

/// The calls by their numbers on Arm.
static CALLS: LazyLock<BTreeMap<u64, Sysno>> = LazyLock::new(|| {
    let pair = |call: syscalls::Sysno| {
        let name = if call == syscalls::Sysno::fstatat { "newfstatat" } else { call.name() };
        Some((call.id() as u64, name.parse().ok()?))
    };
    syscalls::Sysno::iter().filter_map(pair).collect()
});

pub fn host_number(call: Sysno) -> u64 {
    static NUMBERS: LazyLock<BTreeMap<Sysno, u64>> =
        LazyLock::new(|| CALLS.iter().map(|(number, call)| (*call, *number)).collect());
    *NUMBERS.get(&call).expect("the supervisor makes only calls that every architecture has")
}

/// Linux ignores the upper half of the number.
pub fn common_number(number: u64) -> u64 {
    match number % UNKNOWN {
        CALL_YIELD => CALL_YIELD,
        number if voidstar::CALLS.contains(&number) => number,
        number => CALLS.get(&number).map_or(UNKNOWN + number, |call| call.id() as u64),
    }
}

pub fn common_call((number, mut arguments): (u64, [u64; 6])) -> (u64, [u64; 6]) {
    let number = common_number(number);
    // The thread pointer comes before the child's id here.
    if number == Sysno::clone.id() as u64 {
        arguments.swap(3, 4);
    }
    (number, arguments)
}

/// Returns the call whose registers the stub has saved, and the address at which the stub continues.
pub fn saved_call([number, returns_to, arguments @ ..]: [u64; 8]) -> ((u64, [u64; 6]), u64) {
    ((number, arguments), returns_to)
}

/// No number leads to this call of x86-64.
pub fn arch_prctl(_: &mut Tracee, _option: u32, _value: u64) -> Result<u64, Errno> {
    Err(Errno::NOSYS)
}

/// Arm has no `arch_prctl`.
pub fn sets_thread_state(_option: u32) -> bool {
    false
}
