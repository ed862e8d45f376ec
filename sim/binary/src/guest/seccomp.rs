//! The seccomp filter of guests. It allows the calls that only change a process's private memory or registers, and stops the
//! thread at every other call. No call that takes a descriptor or a path is allowed, so a guest cannot reach the host's
//! network or files by accident.

use super::stub::Entry;
use linux_raw_sys::general::{MAP_ANONYMOUS, MAP_SHARED, PROT_WRITE};
use linux_raw_sys::ptrace::{
    AUDIT_ARCH_X86_64, BPF_ABS, BPF_JEQ, BPF_JMP, BPF_JSET, BPF_K, BPF_LD, BPF_RET, BPF_W, SECCOMP_RET_ALLOW,
    SECCOMP_RET_KILL_PROCESS, SECCOMP_RET_TRACE, seccomp_data,
};
use std::mem::offset_of;
use syscalls::Sysno;

const NATIVE: [Sysno; 4] = [Sysno::munmap, Sysno::madvise, Sysno::sigaltstack, Sysno::arch_prctl];

/// An instruction of classic BPF, as `struct sock_filter`.
fn instruction(code: u32, if_true: u8, if_false: u8, operand: u32) -> [u8; 8] {
    let [a, b, c, d] = operand.to_le_bytes();
    [code as u8, (code >> 8) as u8, if_true, if_false, a, b, c, d]
}

pub(super) fn filter() -> Vec<[u8; 8]> {
    let load = |offset: usize| instruction(BPF_LD | BPF_W | BPF_ABS, 0, 0, offset as u32);
    let unless_equal = |value: u32, skip: u8| instruction(BPF_JMP | BPF_JEQ | BPF_K, 0, skip, value);
    let has_bits = |bits: u32, skip_if_so: u8, skip_if_not: u8| {
        instruction(BPF_JMP | BPF_JSET | BPF_K, skip_if_so, skip_if_not, bits)
    };
    let decide = |action: u32| instruction(BPF_RET | BPF_K, 0, 0, action);
    let (ip, own) = (offset_of!(seccomp_data, instruction_pointer), Entry::AfterNativeCall.address());
    let mut filter = vec![
        load(offset_of!(seccomp_data, arch)),
        instruction(BPF_JMP | BPF_JEQ | BPF_K, 1, 0, AUDIT_ARCH_X86_64),
        decide(SECCOMP_RET_KILL_PROCESS),
        load(ip),
        unless_equal(own as u32, 3),
        load(ip + 4),
        unless_equal((own >> 32) as u32, 1),
        decide(SECCOMP_RET_ALLOW),
        load(offset_of!(seccomp_data, nr)),
    ];
    for call in NATIVE {
        filter.extend([unless_equal(call.id() as u32, 1), decide(SECCOMP_RET_ALLOW)]);
    }
    filter.extend([
        // The supervisor must learn when a mapped file becomes writable.
        unless_equal(Sysno::mprotect.id() as u32, 4),
        load(offset_of!(seccomp_data, args) + 2 * 8),
        has_bits(PROT_WRITE, 1, 0),
        decide(SECCOMP_RET_ALLOW),
        decide(SECCOMP_RET_TRACE),
        unless_equal(Sysno::mmap.id() as u32, 4),
        load(offset_of!(seccomp_data, args) + 3 * 8),
        has_bits(MAP_ANONYMOUS, 0, 2),
        has_bits(MAP_SHARED, 1, 0),
        decide(SECCOMP_RET_ALLOW),
        decide(SECCOMP_RET_TRACE),
    ]);
    filter
}
