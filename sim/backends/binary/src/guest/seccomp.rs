//! The seccomp filter of guests. `PTRACE_SYSEMU` stops a thread at each system call before any filter sees it, so this is a second
//! barrier: only the stub's own instruction may run a call on the host. It also catches the calls of the old vsyscall page.

use super::stub::Entry;
use linux_raw_sys::ptrace::{
    BPF_ABS, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, SECCOMP_RET_ALLOW, SECCOMP_RET_KILL_PROCESS,
    SECCOMP_RET_TRACE, seccomp_data,
};
use std::mem::offset_of;

/// An instruction of classic BPF, as `struct sock_filter`.
fn instruction(code: u32, if_true: u8, if_false: u8, operand: u32) -> [u8; 8] {
    let [a, b, c, d] = operand.to_le_bytes();
    [code as u8, (code >> 8) as u8, if_true, if_false, a, b, c, d]
}

pub(super) fn filter() -> Vec<[u8; 8]> {
    let load = |offset: usize| instruction(BPF_LD | BPF_W | BPF_ABS, 0, 0, offset as u32);
    let unless_equal = |value: u32, skip: u8| instruction(BPF_JMP | BPF_JEQ | BPF_K, 0, skip, value);
    let decide = |action: u32| instruction(BPF_RET | BPF_K, 0, 0, action);
    let ip = offset_of!(seccomp_data, instruction_pointer);
    let own = Entry::AfterNativeCall.address();
    vec![
        load(offset_of!(seccomp_data, arch)),
        instruction(BPF_JMP | BPF_JEQ | BPF_K, 1, 0, super::arch::AUDIT_ARCH),
        decide(SECCOMP_RET_KILL_PROCESS),
        load(ip),
        unless_equal(own as u32, 3),
        load(ip + 4),
        unless_equal((own >> 32) as u32, 1),
        decide(SECCOMP_RET_ALLOW),
        decide(SECCOMP_RET_TRACE),
    ]
}
