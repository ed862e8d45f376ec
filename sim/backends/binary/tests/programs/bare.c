// A program without a C library, which reads its arguments and auxiliary vector from the stack.
#include <sys/syscall.h>

#ifdef __x86_64__
__asm__(".globl _start\n_start: mov %rsp, %rdi\ncall begin");

static long call(long number, long a, long b, long c) {
    __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c) : "rcx", "r11", "memory");
    return number;
}
#else
__asm__(".globl _start\n_start: mov x0, sp\nbl begin\ncall: mov x8, x0\nmov x0, x1\nmov x1, x2\nmov x2, x3\nsvc 0\nret");
long call(long number, long a, long b, long c);
#endif

static char zeroed[9000];
static volatile char text[] = "done\n";

void begin(long *stack) {
    long *entry = stack + stack[0] + 2, page_size = 0;
    while (*entry++) {}
    for (; *entry; entry += 2) if (*entry == 6) page_size = entry[1];
    for (volatile char *at = zeroed; at < zeroed + sizeof zeroed; at++) page_size += *at;
    if (page_size == 4096 && (long)stack % 16 == 0) call(SYS_write, 1, (long)text, 5);
    call(SYS_exit_group, 0, 0, 0);
}
