//! The code of the stub. The fast path takes a call from a trampoline (see `patch`), and returns there with all registers but `x0` as they were.
//!
//! Meanwhile `x17` points to the shared page, and the room for native calls keeps `x16`, `x17` and `x9` to `x14`. No code here uses `x7`,
//! because the supervisor can read that only after a breakpoint.

use crate::guest::layout::{self, field, record, slot};

pub const VDSO_FUNCTIONS: [&str; 3] =
    ["__kernel_clock_gettime", "__kernel_gettimeofday", "__kernel_rt_sigreturn"];
/// The index of the function to which signal handlers return.
pub const SIGNAL_RETURN: usize = 2;
/// The version of these symbols, and its ELF hash.
pub const VDSO_VERSION: (&str, u64) = ("LINUX_2.6.39", 0x75f_cb89);

crate::guest::stub::assemble!(
    r"
    .short .Lclock_gettime - firedrill_stub, .Lgettimeofday - firedrill_stub, .Lsignal_return - firedrill_stub
    .balign 4

    .macro firedrill_set register, value
    movz \register, #((\value) & 0xffff)
    .if ((\value) >> 16) & 0xffff
    movk \register, #(((\value) >> 16) & 0xffff), lsl 16
    .endif
    .if (\value) >> 32
    movk \register, #((\value) >> 32), lsl 32
    .endif
    .endm

    // Compares a register with a field of the page.
    .macro firedrill_compare register, field
    ldr x16, [x17, \field]
    cmp \register, x16
    .endm

    // Takes back the offers in these fields.
    .macro firedrill_withdraw fields:vararg
    mov x16, -1
    .irp field, \fields
    str x16, [x17, \field]
    .endr
    .endm

    // Copies x11 bytes from x13 to x12.
    .macro firedrill_copy
7:  cmp x11, 8
    b.lo 8f
    ldr x16, [x13], 8
    str x16, [x12], 8
    sub x11, x11, 8
    b 7b
8:  cbz x11, 9f
    ldrb w16, [x13], 1
    strb w16, [x12], 1
    sub x11, x11, 1
    b 8b
9:
    .endm

    // Advances time by one reading, and leaves the clock whose offset is at x9 in x10 (seconds) and x11 (nanoseconds).
    .macro firedrill_read_clock
    firedrill_set x17, {shared}
    ldr x10, [x17, {readings_left}]
    subs x10, x10, 1
    str x10, [x17, {readings_left}]
    b.pl 2f
    mov x8, {call_yield}
    svc 0
2:  ldr x10, [x17, {calls_left}]
    mov x11, sp
    eor x10, x11, x10, lsl 48
    ldr x12, [x17, {row}]
    firedrill_compare x10, {row_mark}
    csel x12, x12, xzr, eq
    str x10, [x17, {row_mark}]
    add x12, x12, 1
    ldr x10, [x17, {reading}]
    ldr x16, [x17, {long_row}]
    subs x11, x12, x16
    b.lo 5f
    // The time doubles with each pair of readings, and begins anew after ten pairs.
    lsr x11, x11, 1
    cmp x11, 10
    b.lo 6f
    sub x12, x12, 20
    mov x11, 0
6:  lsl x10, x10, x11
5:  str x12, [x17, {row}]
    ldr x11, [x17, {now}]
    add x11, x11, x10
    str x11, [x17, {now}]
    ldr x10, [x17, x9]
    add x11, x11, x10
    firedrill_set x12, 1000000000
    udiv x10, x11, x12
    msub x11, x10, x12, x11
    .endm

.Lclock_gettime:
    cmp w0, 7
    b.hi .Lask_clock
    mov x9, {wall}
    mov w10, 0x21 // CLOCK_REALTIME and CLOCK_REALTIME_COARSE
    lsr w10, w10, w0
    tbnz w10, 0, .Lread
    mov x9, {monotonic}
    mov w10, 0xd2 // CLOCK_MONOTONIC with its raw, coarse and boot time variants
    lsr w10, w10, w0
    tbz w10, 0, .Lask_clock
.Lread:
    firedrill_read_clock
    stp x10, x11, [x1]
    mov x0, 0
    ret
.Lask_clock:
    mov x8, 113
    svc 0
    ret

.Lgettimeofday:
    mov x9, {wall}
    firedrill_read_clock
    cbz x0, 3f
    mov x12, 1000
    udiv x11, x11, x12
    stp x10, x11, [x0]
3:  cbz x1, 4f
    str xzr, [x1]
4:  mov x0, 0
    ret

    // Unwinders recognise a signal frame by these two instructions.
.Lsignal_return:
    mov x8, 139
    svc 0

.Lnative_calls:
    firedrill_set x9, ({shared}+{native_calls})
3:  ldp x8, x0, [x9]
    tbnz x8, 63, 4f
    ldp x1, x2, [x9, 16]
    ldp x3, x4, [x9, 32]
    ldr x5, [x9, 48]
    svc 0
.Lafter_native_call:
    str x0, [x9, 56]
    add x9, x9, 64
    b 3b
4:  brk 0

    .macro firedrill_keep
    mrs x16, nzcv
    str x16, [x17, {flags}]
    add x16, x17, {native_calls}
    stp x9, x10, [x16, 16]
    stp x11, x12, [x16, 32]
    stp x13, x14, [x16, 48]
    .endm

    // Leaves in x17 the address of the guest's x16 and x17, and in x16 that of the trampoline's end.
    .macro firedrill_restore
    ldr x16, [x17, {flags}]
    msr nzcv, x16
    ldr x16, [x17, {saved} + 8]
    add x17, x17, {native_calls}
    ldp x9, x10, [x17, 16]
    ldp x11, x12, [x17, 32]
    ldp x13, x14, [x17, 48]
    .endm

    // No offer is used up before all bytes are copied, so a bad pointer can abort the call at any instruction.
.Lfast:
    firedrill_set x17, {shared}
    and x8, x8, 0xffff
    stp x8, x16, [x17, {saved}]
    firedrill_keep
    add x9, x17, x8
    add x9, x9, {native_data}
    ldp x9, x10, [x9]
    stp x9, x10, [x16]
    mov x9, 0
    mov w12, w0
    ldr x16, [x17, {calls_left}]
    cmp x16, 1
    b.le .Lslow
    firedrill_set x10, ({shared_size}-2*{record_size})
    firedrill_compare x10, {log_end}
    b.lo .Lslow
    cmp x8, 98
    b.eq .Lfutex
    cmp x8, 101
    b.eq .Lnanosleep
    cmp x8, 22
    b.eq .Lepoll_pwait
    cmp x8, 178
    b.eq .Lgettid
    cmp x8, 172
    b.eq .Lgetpid
    cmp x8, 57
    b.eq .Lclose
    cmp x8, 62
    b.eq .Llseek
    cmp x8, 21 // epoll_ctl
    b.ne 3f
    firedrill_compare x12, {edited_epoll}
    b.ne .Lslow
    mov w12, w2
    b .Lfind_slot
3:  firedrill_compare x12, {counter}
    b.eq .Lcounter
    firedrill_compare x12, {pipe_output}
    b.eq .Lwrite_byte
    firedrill_compare x12, {pipe_input}
    b.eq .Lread_byte
    // Leaves the slot's offset in x9, its address in x14, and the address behind the next record in x12.
.Lfind_slot:
    mov x9, {file_slot} - {slot_size}
3:  add x9, x9, {slot_size}
    firedrill_compare x9, {slots_end}
    b.hs .Lslow
    add x14, x17, x9
    ldr w16, [x14, {slot_descriptor}]
    cmp w12, w16
    b.ne 3b
    ldr x12, [x17, {log_end}]
    add x12, x12, x17
    add x12, x12, {record_size}
    cmp x2, 0
    b.le .Lslow
    cmp x8, 63 // read
    b.eq .Lread_input
    cmp x9, {file_slot}
    b.eq .Lslow
    cmp x8, 21
    b.eq .Lepoll_ctl
    cmp x8, 64
    b.eq .Lwrite
    cmp x8, 66
    b.eq .Lwritev
    cbnz x4, .Lslow
    cmp x8, 206 // sendto
    b.ne 3f
    tst w3, 0xffffbfff // MSG_NOSIGNAL
    b.eq .Lwrite
3:  cmp x8, 207 // recvfrom
    b.ne .Lslow
    cbnz w3, .Lslow

.Lread_input:
    mov x10, x2
    ldr w11, [x14, {slot_input_left}]
    cmp x10, x11
    b.ls 3f
    ldr w16, [x14, {slot_then}]
    cmp w16, {then_more}
    b.eq .Lslow
    mov x10, x11
    cbnz x10, 3f
    cmp w16, {then_end}
    b.eq .Lanswer
    cmp w16, {then_eagain}
    b.ne .Lslow
    mov x10, -11
    b .Lanswer
3:  mov x11, x10
    mov x12, x1
    ldr w13, [x14, {slot_input}]
    add x13, x13, x17
    firedrill_copy
    sub x13, x13, x17
    str w13, [x14, {slot_input}]
    ldr w16, [x14, {slot_input_left}]
    sub w16, w16, w10
    str w16, [x14, {slot_input_left}]
    b .Lanswer

    // Copies the futex and the timeout of a wait into the page, which saves the supervisor two reads of the guest's memory.
.Lfutex_wait:
    ands w16, w1, 0x7f
    b.eq 3f // FUTEX_WAIT
    cmp w16, 9 // FUTEX_WAIT_BITSET
    b.ne .Lslow
3:  cbz x3, 4f
    ldp x10, x11, [x3]
    str x10, [x17, {futex_timeout}]
    str x11, [x17, {futex_timeout} + 8]
4:  ldr w16, [x0]
    str x16, [x17, {futex_word}]
    b .Lslow

.Lfutex:
    cmp w1, 129 // FUTEX_WAKE_PRIVATE
    b.ne .Lfutex_wait
    tst x0, 3
    b.ne .Lslow
    cmp w2, 0
    b.le .Lslow
    ldr x11, [x17, {futexes_end}]
    cbz x11, .Lslow
    mov x9, {futexes} - 16
3:  add x9, x9, 16
    cmp x9, x11
    b.hs .Lanswer_zero
    add x14, x17, x9
    ldp x12, x13, [x14]
    cmp x0, x12
    b.ne 3b
    cmp w2, w13
    csel w10, w13, w2, hi
    sub x13, x13, x10
    str x13, [x14, 8]
    b .Lanswer

.Lnanosleep:
    ldp x10, x9, [x0]
    cbnz x10, .Lslow
    firedrill_set x16, 1000000000
    cmp x9, x16
    b.hs .Lslow
    ldr x12, [x17, {now}]
    mov x13, {call_nanos} + {timer_slack}
    add x13, x13, x12
    add x13, x13, x9
    firedrill_compare x13, {naps_until}
    b.lo 3f
    str xzr, [x17, {futex_word}] // This tells the supervisor that the span is in the page.
    str xzr, [x17, {futex_timeout}]
    str x9, [x17, {futex_timeout} + 8]
    b .Lslow
3:  ldr x16, [x17, {nap_slack}]
    add x9, x9, x16
    add x12, x12, x9
    str x12, [x17, {now}]
    mov x11, 0
    b .Llog

.Lclose:
    firedrill_compare x12, {closable}
    b.ne .Lslow
    firedrill_withdraw {closable}, {seekable}, {edited_epoll}, {quiet_epoll}, {quiet_after_read}
    mov x10, 0
.Ldrop_file_slot:
    str wzr, [x17, {file_slot} + {slot_input_left}]
    mov w16, {then_more}
    str w16, [x17, {file_slot} + {slot_then}]
    b .Lanswer

.Llseek:
    firedrill_compare x12, {seekable}
    b.ne .Lslow
    mov x10, 0
    cbz w2, 3f // SEEK_SET
    cmp w2, 2
    b.hi .Lslow
    ldr x10, [x17, {position}]
    ldr x11, [x17, {length}]
    csel x10, x11, x10, eq // SEEK_END
    tbnz x10, 63, .Lslow
3:  adds x10, x10, x1
    b.mi .Lslow
    str x10, [x17, {position}]
    b .Ldrop_file_slot

.Lwrite_byte:
    cmp x8, 64 // write
    ccmp x2, 1, 0, eq
    b.ne .Lslow
    ldrb w16, [x1]
    str x16, [x17, {byte_written}]
    firedrill_withdraw {pipe_output}, {pipe_input}, {quiet_epoll}
    mov x9, {pipe_output}
    mov x10, 1
    b .Lanswer

.Lread_byte:
    cmp x8, 63 // read
    b.ne .Lslow
    sub x16, x2, 1
    cmp x16, 65536
    b.hi .Lslow
    ldr x16, [x17, {byte_to_read}]
    strb w16, [x1]
    firedrill_withdraw {pipe_input}
    ldr x16, [x17, {quiet_after_read}]
    str x16, [x17, {quiet_epoll}]
    mov x9, {pipe_input}
    mov x10, 1
    b .Lanswer

.Lepoll_ctl:
    sub w16, w1, 1
    cmp w16, 2
    b.hi .Lslow
    cmp w1, 1 // EPOLL_CTL_ADD
    cset w10, ne
    ldr w16, [x14, {slot_interest}]
    cmp w10, w16
    b.ne .Lslow
    str w1, [x12]
    cmp w1, 2 // EPOLL_CTL_DEL
    cset w10, ne
    b.eq 3f
    ldp x11, x13, [x3]
    tbnz w11, 28, .Lslow // EPOLLEXCLUSIVE
    str w11, [x12, 4]
    str x13, [x12, 8]
3:  str w10, [x14, {slot_interest}]
    firedrill_withdraw {quiet_epoll}, {quiet_after_read}
    mov x10, 0
    mov x11, {interest_size}
    b .Lcommit

.Lcounter:
    sub x16, x2, 8
    cmp x16, 65536
    b.hi .Lslow
    ldr x11, [x17, {count}]
    cmp x8, 64 // write
    b.eq 3f
    cmp x8, 63 // read
    b.ne .Lslow
    cbz x11, .Lslow
    str x11, [x1]
    mov x11, 0
    b 4f
3:  ldr x16, [x1]
    cmp x16, 1
    b.ne .Lslow
    add x11, x11, 1
4:  str x11, [x17, {count}]
    firedrill_withdraw {quiet_epoll}, {quiet_after_read}
    mov x10, 8
    b .Lanswer

.Lgettid:
    ldr x10, [x17, {thread_id}]
    b .Lanswer
.Lgetpid:
    ldr x10, [x17, {process_id}]
    b .Lanswer

.Lepoll_pwait:
    cbnz x4, .Lslow
    cbnz w3, .Lslow
    cmp w2, 0
    b.le .Lslow
    firedrill_compare x12, {quiet_epoll}
    b.ne .Lslow
.Lanswer_zero:
    mov x10, 0
.Lanswer:
    mov x11, 0
    b .Lcommit

    // Appends x11 bytes from x13 to the x10 bytes of a write, if the slot and the log have room.
    .macro firedrill_append
    adds x10, x10, x11
    b.cs .Lslow
    add x16, x17, x9
    ldr w16, [x16, {slot_room}]
    cmp x10, x16
    b.hi .Lslow
    firedrill_set x16, ({shared}+{shared_size}-8)
    sub x16, x16, x12
    cmp x11, x16
    b.hi .Lslow
    firedrill_copy
    .endm

.Lwrite:
    mov x10, 0
    mov x11, x2
    mov x13, x1
    firedrill_append
    b .Lwritten

.Lwritev:
    cmp x2, 1024
    b.hi .Lslow
    mov x10, 0
    mov x14, 0
3:  add x16, x1, x14, lsl 4
    ldp x13, x11, [x16]
    firedrill_append
    add x14, x14, 1
    cmp x14, x2
    b.lo 3b
    cbz x10, .Lslow
.Lwritten:
    add x14, x17, x9
    ldr w16, [x14, {slot_room}]
    sub w16, w16, w10
    str w16, [x14, {slot_room}]
    add x11, x10, 7
    and x11, x11, -8

    // Logs the call. Its result is in x10, and the number of bytes that follow the record in x11.
.Lcommit:
    str xzr, [x17, {naps_until}]
.Llog:
    ldr x12, [x17, {log_end}]
    add x11, x11, x12
    add x11, x11, {record_size}
    str x11, [x17, {log_end}]
    add x12, x12, x17
    str w8, [x12, {record_number}]
    str w9, [x12, {record_slot}]
    str x10, [x12, {record_result}]
    ldr x16, [x17, {now}]
    add x16, x16, {call_nanos}
    str x16, [x17, {now}]
    str x16, [x12, {record_time}]
    ldr x16, [x17, {calls_left}]
    sub x16, x16, 1
    str x16, [x17, {calls_left}]
    mov x0, x10
.Lreturn:
    firedrill_restore
    br x16
.Lfast_end:

    // Other threads use the page while this one is stopped, so it stops with all its own registers.
.Lslow:
    stp x0, x1, [x17, {saved} + 16]
    stp x2, x3, [x17, {saved} + 32]
    stp x4, x5, [x17, {saved} + 48]
    str x17, [x17, {asked}]
    mov x0, x17
    firedrill_restore
    ldp x16, x17, [x17]
    svc 0
    str x16, [x0, {native_calls}]
    str x17, [x0, {native_calls} + 8]
    mov x17, x0
    firedrill_keep
    ldr x0, [x17, {saved}]
    ldr x11, [x17, {output_length}]
    ldr x12, [x17, {output_address}]
    add x13, x17, {native_data}
.Lcopy_output:
    firedrill_copy
    b .Lreturn
.Loutput_failed:
    mov x0, -14 // EFAULT
    b .Lreturn

    .irp name, set, compare, withdraw, copy, read_clock, keep, restore, append
    .purgem firedrill_\name
    .endr
    "
);
