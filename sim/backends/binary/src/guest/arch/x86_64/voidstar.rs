//! The code of the library for Antithesis. The first three arguments of a function are those of a system call too.

use crate::guest::voidstar;

voidstar::assemble!(
    r"
    .Lvoidstar_message:
    mov eax, {call_message}
    syscall
    .Lvoidstar_flush:
    ret

    .Lvoidstar_random:
    mov eax, {call_random}
    syscall
    ret

    .Lvoidstar_module:
    lea rdx, [rip + .Lvoidstar + {to_bitmap}]
    mov eax, {call_module}
    syscall
    ret

    .Lvoidstar_guards:
    lea rdx, [rip + .Lvoidstar + {to_bitmap}]
    mov eax, {call_guards}
    syscall
    ret

    // These three differ in their result, which waits in r8. False tells the caller that it need not report the edge again.
    .Lvoidstar_lease:
    movabs r8, {lease}
    jmp .Lvoidstar_edge
    .Lvoidstar_guard:
    mov edi, [rdi]
    .Lvoidstar_notify:
    xor r8d, r8d
    .Lvoidstar_edge:
    cmp rdi, {edges_max}
    jae .Lvoidstar_known
    lea rdx, [rip + .Lvoidstar + {to_bitmap}]
    mov eax, edi
    shr eax, 5
    mov ecx, [rdx + 4 * rax]
    bts ecx, edi
    jc .Lvoidstar_known
    mov [rdx + 4 * rax], ecx
    mov eax, {call_edge}
    syscall
    .Lvoidstar_known:
    mov rax, r8
    ret

    .Lvoidstar_generation:
    lea rax, [rip + .Lvoidstar + {to_generation}]
    ret

    .Lvoidstar_newest:
    mov edi, {version}
    .Lvoidstar_version:
    mov eax, {version}
    cmp rdi, rax
    cmovb rax, rdi
    ret
    "
);
