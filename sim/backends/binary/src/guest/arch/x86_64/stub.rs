//! The code of the stub. The fast path takes a call's registers, and in `rcx` the address of its `syscall` instruction. It jumps behind
//! that instruction, or to it if the call's handler needs all registers.

use crate::guest::layout::{self, field, record, slot};

pub const VDSO_FUNCTIONS: [&str; 4] =
    ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time", "__vdso_getcpu"];
/// The version of these symbols, and its ELF hash.
pub const VDSO_VERSION: (&str, u64) = ("LINUX_2.6", 0x3ae_75f6);

crate::guest::stub::assemble!(
    r"
    .short .Lclock_gettime - firedrill_stub, .Lgettimeofday - firedrill_stub, .Ltime - firedrill_stub
    .short .Lgetcpu - firedrill_stub

    // Advances time by one reading, and leaves the clock whose offset is at r9 in rax (seconds) and rdx (nanoseconds).
    .macro firedrill_read_clock
    movabs r8, {shared}
    dec qword ptr [r8 + {readings_left}]
    jns 2f
    mov r11, r8
    mov qword ptr [r11 + {saved}], {call_yield}
    lea rcx, [rip + 2f - 2]
    mov [r11 + {saved} + 8], rcx
    jmp .Lstop
2:  mov rax, [r8 + {calls_left}]
    shl rax, 48
    xor rax, rsp
    xor ecx, ecx
    cmp rax, [r8 + {row_mark}]
    cmove rcx, [r8 + {row}]
    mov [r8 + {row_mark}], rax
    inc ecx
    mov [r8 + {row}], rcx
    mov rax, [r8 + {reading}]
    sub rcx, [r8 + {long_row}]
    jb 5f
    // The time doubles with each pair of readings, and begins anew after ten pairs.
    shr ecx, 1
    cmp ecx, 10
    jb 6f
    sub qword ptr [r8 + {row}], 20
    xor ecx, ecx
6:  shl rax, cl
5:  add rax, [r8 + {now}]
    mov [r8 + {now}], rax
    add rax, [r8 + r9]
    mov rcx, rax
    shr rax, 9
    movabs rdx, 0x44b82fa09b5a53
    mul rdx
    shr rdx, 11
    mov rax, rdx
    imul rdx, rdx, -1000000000
    add rdx, rcx
    .endm

.Lclock_gettime:
    cmp edi, 7
    ja .Lask_clock
    mov r9d, {wall}
    mov eax, 0x21 // CLOCK_REALTIME and CLOCK_REALTIME_COARSE
    bt eax, edi
    jc .Lread
    mov r9d, {monotonic}
    mov eax, 0xd2 // CLOCK_MONOTONIC with its raw, coarse and boot time variants
    bt eax, edi
    jnc .Lask_clock
.Lread:
    firedrill_read_clock
    mov [rsi], rax
    mov [rsi + 8], rdx
    xor eax, eax
    ret
.Lask_clock:
    mov eax, 228
    syscall
    ret

.Lgettimeofday:
    mov r9d, {wall}
    firedrill_read_clock
    test rdi, rdi
    jz 3f
    mov [rdi], rax
    imul rdx, rdx, 0x10624dd3
    shr rdx, 38
    mov [rdi + 8], rdx
3:  xor eax, eax
    test rsi, rsi
    jz 4f
    mov [rsi], rax
4:  ret

.Ltime:
    mov r9d, {wall}
    firedrill_read_clock
    test rdi, rdi
    jz 3f
    mov [rdi], rax
3:  ret

.Lgetcpu:
    xor eax, eax
    test rdi, rdi
    jz 3f
    mov [rdi], eax
3:  test rsi, rsi
    jz 4f
    mov [rsi], eax
4:  ret

.Lnative_calls:
    movabs rbx, {shared} + {native_calls}
3:  mov rax, [rbx]
    test rax, rax
    js .Lbreakpoint
    mov rdi, [rbx + 8]
    mov rsi, [rbx + 16]
    mov rdx, [rbx + 24]
    mov r10, [rbx + 32]
    mov r8, [rbx + 40]
    mov r9, [rbx + 48]
    syscall
.Lafter_native_call:
    mov [rbx + 56], rax
    add rbx, 64
    jmp 3b
.Lbreakpoint:
    int3

    // `popf` would need the guest's stack. The addition overflows if `seto` has saved a 1, and `sahf` sets the other flags.
    .macro firedrill_restore_flags
    mov ax, [r11 + {flags}]
    add al, 0x7f
    sahf
    .endm

    .macro firedrill_restore
    mov rcx, [r11 + {saved} + 8]
    mov rdi, [r11 + {saved} + 16]
    mov rsi, [r11 + {saved} + 24]
    mov rdx, [r11 + {saved} + 32]
    mov r8, [r11 + {saved} + 40]
    mov r9, [r11 + {saved} + 48]
    mov r10, [r11 + {saved} + 56]
    .endm

    // No offer is used up before all bytes are copied, so a bad pointer can abort the call at any instruction.
.Lfast:
    movabs r11, {shared}
    mov [r11 + {saved}], rax
    mov [r11 + {saved} + 8], rcx
    mov [r11 + {saved} + 16], rdi
    mov [r11 + {saved} + 24], rsi
    mov [r11 + {saved} + 32], rdx
    mov [r11 + {saved} + 40], r8
    mov [r11 + {saved} + 48], r9
    mov [r11 + {saved} + 56], r10
    lahf
    seto al
    mov [r11 + {flags}], ax
    mov rax, [r11 + {saved}]
    cmp qword ptr [r11 + {calls_left}], 1
    jle .Lslow
    cmp qword ptr [r11 + {log_end}], {shared_size} - 2 * {record_size}
    ja .Lslow
    cmp rax, 202
    je .Lfutex
    cmp rax, 35
    je .Lnanosleep
    cmp rax, 232
    je .Lepoll_wait
    cmp rax, 281
    je .Lepoll_pwait
    cmp rax, 186
    je .Lgettid
    cmp rax, 39
    je .Lgetpid
    cmp rax, 61
    je .Lwait4
    cmp rax, 98
    je .Lgetrusage
    cmp rax, 2
    je .Lopen
    cmp rax, 257
    je .Lopenat
    mov edi, edi
    cmp rax, 3
    je .Lclose
    cmp rax, 8
    je .Llseek
    cmp rax, 233 // epoll_ctl
    jne 3f
    cmp rdi, [r11 + {new_epoll}]
    je .Lfirst_interest
    cmp rdi, [r11 + {edited_epoll}]
    jne .Lslow
    mov edi, edx
    jmp .Lfind_slot
3:  cmp rdi, [r11 + {counter}]
    je .Lcounter
    cmp rdi, [r11 + {pipe_output}]
    je .Lwrite_byte
    cmp rdi, [r11 + {pipe_input}]
    je .Lread_byte
.Lfind_slot:
    mov r9d, {file_slot} - {slot_size}
3:  add r9d, {slot_size}
    cmp r9, [r11 + {slots_end}]
    jae .Lslow
    cmp edi, [r11 + r9 + {slot_descriptor}]
    jne 3b
    mov rdi, [r11 + {log_end}]
    test rdx, rdx
    jle .Lslow
    test rax, rax // read
    jz .Lread_input
    cmp r9d, {file_slot}
    je .Lslow
    cmp rax, 233
    je .Lepoll_ctl
    cmp rax, 1 // write
    je .Lwrite
    cmp rax, 20 // writev
    je .Lwritev
    test r8, r8
    jnz .Lslow
    cmp rax, 44 // sendto
    jne 3f
    test r10d, ~0x4000 // MSG_NOSIGNAL
    jz .Lwrite
3:  cmp rax, 45 // recvfrom
    jne .Lslow
    test r10d, r10d
    jnz .Lslow

.Lread_input:
    mov ecx, [r11 + r9 + {slot_input_left}]
    cmp rdx, rcx
    jbe 3f
    cmp dword ptr [r11 + r9 + {slot_then}], {then_more}
    je .Lslow
    mov rdx, rcx
    test rcx, rcx
    jnz 3f
    cmp dword ptr [r11 + r9 + {slot_then}], {then_end}
    je .Lcommit
    cmp dword ptr [r11 + r9 + {slot_then}], {then_eagain}
    jne .Lslow
    mov rdx, -11
    xor ecx, ecx
    jmp .Lcommit
3:  mov rcx, rdx
    mov rdi, rsi
    mov esi, [r11 + r9 + {slot_input}]
    add rsi, r11
    rep movsb
    add [r11 + r9 + {slot_input}], edx
    sub [r11 + r9 + {slot_input_left}], edx
    jmp .Lcommit

    // Copies the futex and the timeout of a wait into the page, which saves the supervisor two reads of the guest's memory.
.Lfutex_wait:
    and esi, 0x7f
    jz 3f // FUTEX_WAIT
    cmp esi, 9 // FUTEX_WAIT_BITSET
    jne .Lslow
3:  test r10, r10
    jz 4f
    mov rax, [r10]
    mov [r11 + {futex_timeout}], rax
    mov rax, [r10 + 8]
    mov [r11 + {futex_timeout} + 8], rax
4:  mov eax, [rdi]
    mov [r11 + {futex_word}], rax
    jmp .Lslow

.Lfutex:
    cmp esi, 129 // FUTEX_WAKE_PRIVATE
    jne .Lfutex_wait
    test edi, 3
    jnz .Lslow
    test edx, edx
    jle .Lslow
    mov rcx, [r11 + {futexes_end}]
    test rcx, rcx
    jz .Lslow
    mov r9d, {futexes} - 16
3:  add r9d, 16
    cmp r9, rcx
    jae .Lanswer_zero
    cmp rdi, [r11 + r9]
    jne 3b
    cmp edx, [r11 + r9 + 8]
    cmova edx, [r11 + r9 + 8]
    sub [r11 + r9 + 8], edx
    jmp .Lanswer

.Lnanosleep:
    cmp qword ptr [rdi], 0
    jne .Lslow
    mov r9, [rdi + 8]
    cmp r9, 1000000000
    jae .Lslow
    mov rax, [r11 + {now}]
    lea rax, [rax + r9 + {call_nanos} + {timer_slack}]
    cmp rax, [r11 + {naps_until}]
    jb 3f
    mov qword ptr [r11 + {futex_word}], 0 // This tells the supervisor that the span is in the page.
    mov qword ptr [r11 + {futex_timeout}], 0
    mov [r11 + {futex_timeout} + 8], r9
    jmp .Lslow
3:  add r9, [r11 + {nap_slack}]
    add [r11 + {now}], r9
    xor edx, edx
    xor ecx, ecx
    jmp .Llog

.Lclose:
    cmp rdi, [r11 + {closable}]
    jne .Lslow
    mov qword ptr [r11 + {closable}], -1
    mov qword ptr [r11 + {seekable}], -1
    mov qword ptr [r11 + {edited_epoll}], -1
    mov qword ptr [r11 + {new_epoll}], -1
    mov qword ptr [r11 + {own_call}], -1
    xor edx, edx
.Ldrop_file_slot:
    mov dword ptr [r11 + {file_slot} + {slot_input_left}], 0
    mov dword ptr [r11 + {file_slot} + {slot_then}], {then_more}
    test eax, 8 // This bit tells `lseek` from `close`.
    jz .Lmay_cause_event
    jmp .Lanswer

.Llseek:
    cmp rdi, [r11 + {seekable}]
    jne .Lslow
    mov ecx, edx
    xor edx, edx
    jrcxz 3f // SEEK_SET
    cmp ecx, 2
    ja .Lslow
    mov rdx, [r11 + {position}]
    cmove rdx, [r11 + {length}] // SEEK_END
    test rdx, rdx
    js .Lslow
3:  add rdx, rsi
    js .Lslow
    mov [r11 + {position}], rdx
    jmp .Ldrop_file_slot

.Lwrite_byte:
    cmp rax, 1 // write
    jne .Lslow
    cmp rdx, 1
    jne .Lslow
    mov al, [rsi]
    mov [r11 + {byte_written}], al
    mov qword ptr [r11 + {pipe_output}], -1
    mov qword ptr [r11 + {pipe_input}], -1
    mov qword ptr [r11 + {quiet_epoll}], -1
    mov r9d, {pipe_output}
    jmp .Lanswer

.Lread_byte:
    test rax, rax // read
    jnz .Lslow
    dec rdx
    cmp rdx, 65536
    ja .Lslow
    mov al, [r11 + {byte_to_read}]
    mov [rsi], al
    mov qword ptr [r11 + {pipe_input}], -1
    mov rax, [r11 + {quiet_after_read}]
    mov [r11 + {quiet_epoll}], rax
    mov edx, 1
    mov r9d, {pipe_input}
    jmp .Lanswer

.Lepoll_ctl:
    lea eax, [rsi - 1]
    cmp eax, 2
    ja .Lslow
    test eax, eax // EPOLL_CTL_ADD
    setnz al
    cmp eax, [r11 + r9 + {slot_interest}]
    jne .Lslow
    mov [r11 + rdi + {record_size}], esi
    xor eax, eax
    cmp esi, 2 // EPOLL_CTL_DEL
    je 3f
    mov ecx, [r10]
    test ecx, 1 << 28 // EPOLLEXCLUSIVE
    jnz .Lslow
    mov [r11 + rdi + {record_size} + 4], ecx
    mov rcx, [r10 + 4]
    mov [r11 + rdi + {record_size} + 8], rcx
    inc eax
3:  mov [r11 + r9 + {slot_interest}], eax
.Linterest_changed:
    mov qword ptr [r11 + {quiet_epoll}], -1
    mov qword ptr [r11 + {quiet_after_read}], -1
    xor edx, edx
    mov ecx, {interest_size}
    jmp .Lcommit

.Lfirst_interest:
    cmp esi, 1 // EPOLL_CTL_ADD
    jne .Lslow
    mov r9d, edx
    cmp r9d, 63
    ja .Lslow
    mov rax, [r11 + {addable}]
    btr rax, r9
    jnc .Lslow
    mov ecx, [r10]
    test ecx, 1 << 28 // EPOLLEXCLUSIVE
    jnz .Lslow
    mov rdx, [r10 + 4]
    mov rdi, [r11 + {log_end}]
    mov [r11 + rdi + {record_size}], esi
    mov [r11 + rdi + {record_size} + 4], ecx
    mov [r11 + rdi + {record_size} + 8], rdx
    mov [r11 + {addable}], rax
    jmp .Linterest_changed

.Lopen:
    mov edx, esi
    mov rsi, rdi
.Lopenat:
    mov edx, edx
    shl rax, 32
    or rdx, rax
    cmp rdx, [r11 + {own_call}]
    jne .Lslow
    xor ecx, ecx
3:  mov al, [rsi + rcx]
    cmp al, [r11 + rcx + {own_path}]
    jne .Lslow
    inc ecx
    test al, al
    jnz 3b
    mov qword ptr [r11 + {own_call}], -1
    mov rax, [r11 + {own_slot} + 8]
    mov [r11 + {file_slot} + 8], rax
    mov rax, [r11 + {own_slot}]
    mov [r11 + {file_slot}], rax
    mov edx, eax
    mov [r11 + {closable}], rdx
    jmp .Lanswer

.Lwait4:
    cmp edi, -1
    jne .Lslow
    cmp edx, 1 // WNOHANG
    jne .Lslow
    cmp qword ptr [r11 + {childless}], 0
    je .Lslow
    mov rdx, -10 // ECHILD
    jmp .Lanswer

.Lgetrusage:
    lea r9d, [rdi + 1]
    cmp r9d, 2
    ja .Lslow
    cmp qword ptr [r11 + {cpu_origins}], -1
    je .Lslow
    xor eax, eax
    test r9d, r9d // RUSAGE_CHILDREN
    jz 3f
    mov rax, [r11 + {now}]
    add rax, {call_nanos}
    sub rax, [r11 + 8 * r9 + {cpu_origins} - 8]
3:  xor edx, edx
    mov ecx, 1000
    div rcx
    xor edx, edx
    mov ecx, 1000000
    div rcx
    mov [rsi], rax
    mov [rsi + 8], rdx
    lea rdi, [rsi + 16]
    xor eax, eax
    mov ecx, 16
    rep stosq
    mov qword ptr [rsi + 32], {resident_kib}
    jmp .Lanswer_zero

.Lcounter:
    sub rdx, 8
    cmp rdx, 65536
    ja .Lslow
    cmp rax, 1 // write
    ja .Lslow
    je 3f
    mov rax, [r11 + {count}]
    test rax, rax
    jz .Lslow
    mov [rsi], rax
    mov qword ptr [r11 + {count}], 0
    jmp 4f
3:  cmp qword ptr [rsi], 1
    jne .Lslow
    inc qword ptr [r11 + {count}]
4:  mov edx, 8
.Lmay_cause_event:
    mov qword ptr [r11 + {quiet_after_read}], -1
    mov qword ptr [r11 + {quiet_epoll}], -1
    xor r9d, r9d
    jmp .Lanswer

.Lgettid:
    mov rdx, [r11 + {thread_id}]
    jmp .Lanswer
.Lgetpid:
    mov rdx, [r11 + {process_id}]
    jmp .Lanswer

.Lepoll_pwait:
    test r8, r8
    jnz .Lslow
.Lepoll_wait:
    test r10d, r10d
    jnz .Lslow
    test edx, edx
    jle .Lslow
    mov edi, edi
    cmp rdi, [r11 + {quiet_epoll}]
    jne .Lslow
.Lanswer_zero:
    xor edx, edx
.Lanswer:
    xor ecx, ecx
    jmp .Lcommit

    // Leaves in rax how many bytes may be written, and in rdi where they go.
    .macro firedrill_write_limit
    mov eax, {shared_size} - {record_size} - 8
    sub eax, edi
    cmp eax, [r11 + r9 + {slot_room}]
    cmova eax, [r11 + r9 + {slot_room}]
    lea rdi, [r11 + rdi + {record_size}]
    .endm

.Lwrite:
    firedrill_write_limit
    cmp rdx, rax
    ja .Lslow
    mov rcx, rdx
    rep movsb
    jmp .Lwritten

.Lwritev:
    cmp rdx, 1024
    ja .Lslow
    firedrill_write_limit
    mov r8, rsi
    mov r10, rdx
    xor edx, edx
3:  mov rsi, [r8]
    mov rcx, [r8 + 8]
    sub rax, rcx
    jb .Lslow
    add rdx, rcx
    rep movsb
    add r8, 16
    dec r10
    jnz 3b
    test rdx, rdx
    jz .Lslow
.Lwritten:
    sub [r11 + r9 + {slot_room}], edx
    lea rcx, [rdx + 7]
    and rcx, -8

    // Logs the call. Its result is in rdx, and the number of bytes that follow the record in rcx.
.Lcommit:
    mov qword ptr [r11 + {naps_until}], 0
.Llog:
    mov rdi, [r11 + {log_end}]
    lea rcx, [rdi + rcx + {record_size}]
    mov [r11 + {log_end}], rcx
    mov rax, [r11 + {saved}]
    mov [r11 + rdi + {record_number}], eax
    mov [r11 + rdi + {record_slot}], r9d
    mov [r11 + rdi + {record_result}], rdx
    mov rax, [r11 + {now}]
    add rax, {call_nanos}
    mov [r11 + {now}], rax
    mov [r11 + rdi + {record_time}], rax
    dec qword ptr [r11 + {calls_left}]
    firedrill_restore_flags
    mov rax, rdx
    firedrill_restore
    lea rcx, [rcx + 2]
    jmp rcx
.Lslow:
    mov rax, [r11 + {saved}]
    firedrill_restore
    cmp rax, 131 // sigaltstack
    je .Lin_place
    cmp rax, 158 // arch_prctl
    je .Lin_place
    cmp rax, 31
    ja .Lask
    mov ecx, 0x12008e00 // mmap, mprotect, munmap, rt_sigreturn, mremap and madvise
    bt ecx, eax
    jnc .Lask
.Lin_place:
    firedrill_restore_flags
    mov rax, [r11 + {saved}]
    jmp [r11 + {saved} + 8]
.Lfast_end:

.Lask:
    firedrill_restore_flags
    // Any call would stop the thread, and none runs.
.Lstop:
    mov qword ptr [r11 + {asked}], 1
    mov eax, 110 // getppid
    syscall
    movabs r11, {shared}
    mov rcx, [r11 + {output_length}]
    jrcxz .Lanswered
    mov [r11 + {saved} + 16], rdi
    mov [r11 + {saved} + 24], rsi
    mov rdi, [r11 + {output_address}]
    lea rsi, [r11 + {native_data}]
.Lcopy_output:
    rep movsb
3:  mov rdi, [r11 + {saved} + 16]
    mov rsi, [r11 + {saved} + 24]
.Lanswered:
    mov rax, [r11 + {saved}]
    mov rcx, [r11 + {saved} + 8]
    jmp rcx
.Loutput_failed:
    mov qword ptr [r11 + {saved}], -14 // EFAULT
    jmp 3b

    .purgem firedrill_read_clock
    .purgem firedrill_restore
    .purgem firedrill_restore_flags
    .purgem firedrill_write_limit
    ",
    childless = field::CHILDLESS,
    cpu_origins = field::CPU_ORIGINS,
    resident_kib = layout::RESIDENT_KIB,
    new_epoll = field::NEW_EPOLL,
    addable = field::ADDABLE,
    own_call = field::OWN_CALL,
    own_path = field::OWN_PATH,
    own_slot = field::OWN_SLOT,
);
