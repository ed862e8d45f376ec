// Looks at the stacks and the registers of signal handlers.
#include "check.h"
#include "cpu.h"
#include <sys/resource.h>

#define AUTODISARM (1U << 31)

static char stack[1 << 16];
static stack_t now;

static void look(int signal, siginfo_t *info, void *context) {
    stack_t *saved = &((ucontext_t *)context)->uc_stack;
    T((unsigned long)((char *)context - stack) < sizeof stack);
    T((long)__builtin_frame_address(0) % 16);
    T(saved->ss_size + saved->ss_flags);
    T(sigaltstack(0, &now) ?: now.ss_flags);
    T(sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, 0));
    if (signal == SIGUSR1) raise(SIGUSR2);
}

static void handle(int signal, void *handler, int flags) {
    sigaction(signal, &(struct sigaction){.sa_sigaction = handler, .sa_flags = SA_SIGINFO | flags}, 0);
}

#ifdef __x86_64__
#define RETURN_WITHOUT_FRAME "xor %esp, %esp; mov $15, %eax; syscall"

// Destroys the vector registers, and lets the thread go on behind its `ud2` with two changed registers.
static void skip(int signal, siginfo_t *info, void *context) {
    mcontext_t *saved = &((ucontext_t *)context)->uc_mcontext;
    T(__builtin_ia32_stmxcsr());
    T(saved->fpregs->mxcsr + saved->gregs[REG_TRAPNO]);
    T(info->si_addr == (void *)saved->gregs[REG_RIP]);
    __asm__ volatile("vzeroall; fninit");
    saved->gregs[REG_RIP] += 2, saved->gregs[REG_RBX] = 9, saved->fpregs->_xmm[5].element[0] += 10;
}

static void registers(void) {
    void *flags;
    long vector[4] = {1, 2, 3, 4}, changed = 0;
    double one;
    char carry;
    handle(SIGILL, skip, 0), __builtin_ia32_ldmxcsr(0x3f80);
    __asm__ volatile("vmovdqu %0, %%ymm5; fld1; stc; ud2; setc %2; fstpl %3; vmovdqu %%ymm5, %0"
                     : "+m"(vector), "+b"(changed), "=m"(carry), "=m"(one) : : "xmm5");
    T(__builtin_ia32_stmxcsr());
    dprintf(1, "%ld %ld %ld %d %.1f\n", vector[0], vector[3], changed, carry, one);

    T(syscall(SYS_arch_prctl, 0x1001, stack) ?: syscall(SYS_arch_prctl, 0x1004, &flags) ?: flags == stack);
    T(syscall(SYS_arch_prctl, 0x1003, &flags) ?: flags == (void *)pthread_self());
    T(syscall(SYS_arch_prctl, 0x1002, -1L));
    T(syscall(SYS_arch_prctl, 7, 0));
}
#else
#define RETURN_WITHOUT_FRAME "mov x0, 0; mov sp, x0; mov x8, 139; svc 0"

// Destroys some registers, and lets the thread go on with two changed ones. A tracer cannot see `x7` at a system call.
static void change(int signal, siginfo_t *info, void *context) {
    mcontext_t *saved = &((ucontext_t *)context)->uc_mcontext;
    struct fpsimd_context *vectors = (void *)saved->__reserved;
    T(vectors->head.magic + vectors->head.size + vectors->fpcr + ROUNDING());
    T(saved->regs[7]);
    T((*(long **)__builtin_frame_address(0))[1] == saved->regs[30]);
    if (signal == SIGILL) T(info->si_addr == (void *)saved->pc), saved->pc += 4;
    saved->regs[7] += 9, vectors->vregs[5] += 10;
    SET_ROUNDING(0);
    __asm__ volatile("movi v5.2d, 0; mov x7, 99; msr nzcv, xzr" : : : "x7", "v5", "cc");
}

static void registers(void) {
    handle(SIGILL, change, 0), handle(SIGUSR1, change, 0);
    SET_ROUNDING(1);
    // The later turns reach the call through the fast path.
    for (long turn = 0, vector[2] = {1, 2}, changed, flags; turn < 16; turn++) {
        __asm__ volatile("ldr q5, %0; mov x7, 5; cmp x7, 5; udf 0; mov x0, %3; mov x1, 10; mov x8, 129; svc 0; mov %1, x7; mrs %2, nzcv; str q5, %0"
                         : "+Q"(vector), "=r"(changed), "=r"(flags) : "r"((long)getpid()) : "x0", "x1", "x7", "x8", "v5", "cc");
        dprintf(1, "%ld %ld %ld %lx %d\n", vector[0], vector[1], changed, flags, ROUNDING());
    }
}
#endif

static void *flags_of_stack(void *unused) { return (void *)(long)(sigaltstack(0, &now) ?: now.ss_flags); }

int main(void) {
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    T(flags_of_stack(0));
    T(sigaltstack(BAD, 0));
    T(sigaltstack(&(stack_t){stack, 0, 100}, 0));
    T(sigaltstack(&(stack_t){stack, 9, sizeof stack}, 0));
    handle(SIGUSR1, look, SA_ONSTACK), handle(SIGUSR2, look, SA_ONSTACK);
    T(sigaltstack(&(stack_t){stack, AUTODISARM, sizeof stack}, 0) ?: raise(SIGUSR1) ?: (long)flags_of_stack(0));
    T(sigaltstack(&(stack_t){stack, 0, sizeof stack}, 0) ?: raise(SIGUSR1) ?: (long)flags_of_stack(0));
    pthread_t thread;
    void *flags;
    T(pthread_create(&thread, 0, flags_of_stack, 0) ?: pthread_join(thread, &flags) ?: (long)flags);
    for (int way = 0; way < 3; way++) {
        pid_t child = fork();
        if (child) T(status_of(child));
        else if (way == 0) _exit((long)flags_of_stack(0));
        else if (way == 1) handle(SIGUSR1, raise, SA_ONSTACK | SA_NODEFER), raise(SIGUSR1);
        else __asm__ volatile(RETURN_WITHOUT_FRAME);
    }
    registers();
    return DONE;
}
