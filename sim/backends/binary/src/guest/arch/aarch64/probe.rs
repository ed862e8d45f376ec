//! The code of the program that `doctor` runs.

use crate::guest::probe::CODE_SIZE;

/// The digest of its run with seed 1. A change of the simulated kernel may change it, and a test then shows the new one.
pub const PROBE_DIGEST: &str = "38a06e21f0683a26";

std::arch::global_asm!(
    r"
    .pushsection .rodata
    .balign 4
    .globl firedrill_probe
    .hidden firedrill_probe

    .macro firedrill_push first, second=xzr
    stp \first, \second, [sp, -16]!
    .endm

    // Each result is pushed, and the stack is printed at the end.
    .macro firedrill_try number, a=0, b=0, c=0, d=0, e=0
    mov x0, \a
    mov x1, \b
    mov x2, \c
    mov x3, \d
    mov x4, \e
    mov x8, \number
    svc 0
    firedrill_push x0
    .endm

firedrill_probe:
    mov x19, sp
    firedrill_try 222, 0, 0x400000, 7, 0x22 // mmap of memory that suits huge pages
    mov x20, x0
    firedrill_try 222, 0, 0x1000, 3, 0x22
    firedrill_try 216, x0, 0x1000, 0x300000, 1 // mremap
    firedrill_try 215, x0, 0x1000 // munmap
    firedrill_try 233, x20, 0x1000, 8 // MADV_FREE
    firedrill_try 233, x20, 0x1000, 23 // MADV_POPULATE_WRITE
    firedrill_try 233, x20, 0x1000, 102 // MADV_GUARD_INSTALL
    mov x7, 0x66 // the name `f`
    firedrill_push x7
    firedrill_try 56, -100, sp, 0x42, 0x180 // openat
    mov x21, x0
    firedrill_try 64, x21, x20, 0x1000 // write
    firedrill_try 82, x21 // fsync
    firedrill_try 222, 0, 0x400000, 1, 2, x21 // mmap of that file
    firedrill_try 278, x0, 8 // getrandom into memory that cannot be written
    firedrill_try 278, sp, 8

    firedrill_try 435 // clone3, which Docker refuses
    firedrill_try 198, 2, 1 // socket
    mov x21, x0
    mov x0, 2
    movk x0, 0x4040, lsl 16
    firedrill_push x0
    firedrill_try 200, x21, sp, 16 // bind and listen, which WSL intercepts
    firedrill_try 201, x21, 1

    .irp register, midr_el1, ctr_el0, dczid_el0, cntvct_el0, cntfrq_el0, s3_3_c2_c4_0
    mrs x0, \register
    firedrill_push x0
    .endr
    mov x0, 0xd5380000 // mrs x0, midr_el1; ret
    movk x0, 0x03c0, lsl 32
    movk x0, 0xd65f, lsl 48
    str x0, [x20]
    dc cvau, x20
    dsb ish
    ic ivau, x20
    dsb ish
    isb
    blr x20
    hint 25 // paciasp
    firedrill_push x0, x30

    adr x0, .Lprobe_handler
    mov x1, 4 // SA_SIGINFO
    firedrill_push xzr
    firedrill_push x0, x1
    firedrill_try 134, 17, sp, 0, 8 // rt_sigaction for SIGCHLD
    fmov d1, x19
    firedrill_try 220, 17 // clone
    cbz x0, .Lprobe_exit
    firedrill_try 260, -1 // wait4
    fmov x0, d1
    firedrill_push x0, x7
    bl .Lprobe_handler
.Lprobe_exit:
    firedrill_try 94

.Lprobe_handler:
    mov x7, sp
    sub x7, x19, x7
    firedrill_try 64, 1, sp, x7
    add sp, sp, 16
    ret

    .purgem firedrill_try
    .purgem firedrill_push
    .org firedrill_probe + {code_size}, 0xcc
    .popsection
    ",
    code_size = const CODE_SIZE,
);
