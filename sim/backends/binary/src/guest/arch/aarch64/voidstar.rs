//! The code of the library for Antithesis. The first three arguments of a function are those of a system call too.

use crate::guest::voidstar;

voidstar::assemble!(
    r"
    .Lvoidstar_message:
    mov x8, {call_message}
    svc 0
    .Lvoidstar_flush:
    ret

    .Lvoidstar_random:
    mov x8, {call_random}
    svc 0
    ret

    .Lvoidstar_module:
    adr x2, .Lvoidstar + {to_bitmap}
    mov x8, {call_module}
    svc 0
    ret

    .Lvoidstar_guards:
    adr x2, .Lvoidstar + {to_bitmap}
    mov x8, {call_guards}
    svc 0
    ret

    // These three differ in their result, which waits in x9. False tells the caller that it need not report the edge again.
    .Lvoidstar_lease:
    mov x9, {lease}
    b .Lvoidstar_edge
    .Lvoidstar_guard:
    ldr w0, [x0]
    .Lvoidstar_notify:
    mov x9, 0
    .Lvoidstar_edge:
    mov x10, {edges_max}
    cmp x0, x10
    b.hs .Lvoidstar_known
    adr x2, .Lvoidstar + {to_bitmap}
    lsr x10, x0, 5
    ldr w11, [x2, x10, lsl 2]
    mov w12, 1
    lsl w12, w12, w0
    tst w11, w12
    b.ne .Lvoidstar_known
    orr w11, w11, w12
    str w11, [x2, x10, lsl 2]
    mov x8, {call_edge}
    svc 0
    .Lvoidstar_known:
    mov x0, x9
    ret

    .Lvoidstar_generation:
    adr x0, .Lvoidstar + {to_generation}
    ret

    .Lvoidstar_newest:
    mov x0, {version}
    .Lvoidstar_version:
    mov x9, {version}
    cmp x0, x9
    csel x0, x0, x9, lo
    ret
    "
);
