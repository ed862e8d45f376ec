//! The code of the program that `doctor` runs.

use crate::guest::probe::CODE_SIZE;

/// The digest of its run with seed 1. A change of the simulated kernel may change it, and a test then shows the new one.
pub const PROBE_DIGEST: &str = "36e258279084a3e9";

std::arch::global_asm!(
    r"
    .pushsection .rodata
    .globl firedrill_probe
    .hidden firedrill_probe

    // Each result is pushed, and the stack is printed at the end.
    .macro firedrill_try number, a=0, b=0, c=0, d=0, e=0
    mov rdi, \a
    mov rsi, \b
    mov rdx, \c
    mov r10, \d
    mov r8, \e
    mov eax, \number
    syscall
    push rax
    .endm

firedrill_probe:
    mov rbp, rsp
    firedrill_try 9, 0, 0x400000, 7, 0x22 // mmap of memory that suits huge pages
    mov r12, rax
    firedrill_try 9, 0, 0x1000, 3, 0x62 // mmap with MAP_32BIT
    firedrill_try 25, rax, 0x1000, 0x300000, 1 // mremap
    firedrill_try 11, rax, 0x1000 // munmap
    firedrill_try 28, r12, 0x1000, 8 // MADV_FREE
    firedrill_try 28, r12, 0x1000, 23 // MADV_POPULATE_WRITE
    firedrill_try 28, r12, 0x1000, 102 // MADV_GUARD_INSTALL
    push 0x66 // the name `f`
    firedrill_try 2, rsp, 0x42, 0x180 // open
    mov r13, rax
    firedrill_try 1, r13, r12, 0x1000 // write
    firedrill_try 74, r13 // fsync
    firedrill_try 9, 0, 0x400000, 1, 2, r13 // mmap of that file
    firedrill_try 318, rax, 8 // getrandom into memory that cannot be written
    firedrill_try 318, rsp, 8

    firedrill_try 435 // clone3, which Docker refuses
    firedrill_try 41, 2, 1 // socket
    mov r13, rax
    push 0
    push 0x40400002
    firedrill_try 49, r13, rsp, 16 // bind and listen, which WSL intercepts
    firedrill_try 50, r13, 1

    mov eax, 1
    cpuid
    push rax
    mov dword ptr [r12], 0xc3a20f // cpuid; ret
    mov eax, 1
    call r12
    push rax
    rdtsc
    push rax

    push 0
    lea rax, [rip + .Lprobe_return]
    push rax
    push 0x4000004 // SA_RESTORER and SA_SIGINFO
    lea rax, [rip + .Lprobe_handler]
    push rax
    firedrill_try 13, 17, rsp, 0, 8 // rt_sigaction for SIGCHLD
    movq xmm1, rbp
    firedrill_try 57 // fork
    test rax, rax
    jz .Lprobe_exit
    xor eax, eax
    cmp eax, eax // The frame shows the flags, of which `test` leaves one undefined.
    firedrill_try 61, -1 // wait4
    movq rax, xmm1
    push rax
    sub rbp, rsp
    firedrill_try 1, 1, rsp, rbp
.Lprobe_exit:
    firedrill_try 231

.Lprobe_handler:
    sub rbp, rsp
    firedrill_try 1, 1, rsp, rbp
    pop rax
    ret
.Lprobe_return:
    firedrill_try 15

    .purgem firedrill_try
    .org firedrill_probe + {code_size}, 0xcc
    .popsection
    ",
    code_size = const CODE_SIZE,
);
