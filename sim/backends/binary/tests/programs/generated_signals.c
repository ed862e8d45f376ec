// Generates calls that send, block, handle and wait for signals. Signals go only to the sequence's process, from itself or from
// a child that it waits for, so each arrives at a known call.
#include "generate.h"
#include <sys/signalfd.h>

// SIGBUS and SIGSYS overtake lower numbers. They always keep a handler or are ignored, so that no core is dumped.
static const int USED[] = {SIGHUP, SIGBUS, SIGUSR1, SIGUSR2, SIGTERM, SIGCHLD, SIGCONT, SIGURG, SIGSYS, 40, 40, 41, 64};
static const unsigned long ALL = -1UL & ~(1UL << SIGALRM - 1);
static pid_t own;
static int reader, epoll, raised_by_handler;
static char other_stack[1 << 18];

static unsigned long bit(int signal) { return 1UL << signal - 1; }
static int dumps_core(int signal) { return signal == SIGBUS || signal == SIGSYS; }

static unsigned long some_set(void) {
    unsigned long set = sometimes(bit(SIGKILL), 8);
    for (int count = draw(14); count > 0; count--) set |= bit(ONE_OF(USED));
    return set;
}

static long change_mask(int how, unsigned long *set, unsigned long *old) { return syscall(SYS_rt_sigprocmask, how, set, old, 8); }

static unsigned long mask(void) {
    unsigned long set;
    return change_mask(SIG_BLOCK, 0, &set), set;
}

static unsigned long pending(void) {
    unsigned long set = 0;
    return syscall(SYS_rt_sigpending, &set, 8), set;
}

static void say_info(siginfo_t *info) {
    int value = info->si_code == SI_QUEUE ? info->si_int : info->si_code > 0 ? info->si_status : 0;
    printf("  signal %d, code %d, own %d, value %d\n", info->si_signo, info->si_code, info->si_pid == own, value);
}

// No signal interrupts `printf`, so a handler may use it.
static void handle(int signal, siginfo_t *info, void *context) {
    char local;
    int error = errno, next = raised_by_handler, is_on_other = &local >= other_stack && &local < other_stack + sizeof other_stack;
    printf("  handler %d, mask %lx, returns to %lx, stack %d\n", signal, mask(), *(long *)&((ucontext_t *)context)->uc_sigmask, is_on_other);
    say_info(info), raised_by_handler = 0;
    if (next) kill(own, next), printf("  handler %d has sent %d\n", signal, next);
    errno = error;
}

static void set_action(int signal, int kind) {
    struct sigaction action = {.sa_flags = SA_SIGINFO | sometimes(SA_NODEFER, 4) | sometimes(SA_RESTART, 2) | sometimes(SA_ONSTACK, 4)}, old;
    action.sa_flags |= dumps_core(signal) ? 0 : sometimes(SA_RESETHAND, 25) | sometimes(SA_NOCLDWAIT, 6);
    action.sa_sigaction = kind == 0 && !dumps_core(signal) ? (void *)SIG_DFL : kind == 1 ? (void *)SIG_IGN : (void *)handle;
    *(long *)&action.sa_mask = draw(2) ? some_set() : 0;
    if (say(sigaction(signal, &action, &old), "sigaction(%d, %d, %#x, %lx)", signal, kind, action.sa_flags, *(long *)&action.sa_mask)) return;
    printf("  was %ld, %#x, %lx\n", old.sa_sigaction == handle ? 2 : (long)old.sa_handler, old.sa_flags, *(long *)&old.sa_mask);
}

static void prepare(void) {
    // A signal may end the sequence at any moment.
    setvbuf(stdout, 0, _IOLBF, 0);
    own = getpid(), sigaltstack(&(stack_t){other_stack, 0, sizeof other_stack}, 0);
    for (int at = 0; at < COUNT(USED); at++) sigaction(USED[at], &(struct sigaction){.sa_sigaction = handle, .sa_flags = SA_SIGINFO}, 0);
    unsigned long set = some_set();
    reader = syscall(SYS_signalfd4, -1, &set, 8, SFD_NONBLOCK), epoll = set_aside(epoll_create1(0));
    epoll_ctl(epoll, EPOLL_CTL_ADD, reader, &(struct epoll_event){EPOLLIN});
}

static void send_one(void) {
    int signal = draw(25) ? ONE_OF(USED) : PICK(0, 65, -1), value = draw(100);
    switch (draw(3)) {
    case 0: say(kill(own, signal), "kill(%d)", signal); break;
    case 1: say(syscall(SYS_tgkill, own, own, signal), "tgkill(%d)", signal); break;
    case 2: say(sigqueue(own, signal, (union sigval){value}), "sigqueue(%d, %d)", signal, value);
    }
}

static void use_child(void) {
    unsigned long before, all = ALL;
    int signal = ONE_OF(USED), code = draw(4), status = 0;
    change_mask(SIG_BLOCK, &all, &before);
    pid_t child = fork();
    if (!child) {
        printf("  the child has %lx pending\n", pending()), kill(own, signal);
        code ? _exit(code) : kill(getpid(), SIGKILL);
    }
    say(waitpid(child, &status, 0) < 0 ? -1 : status, "a child that sends %d", signal), change_mask(SIG_SETMASK, &before, 0);
}

static void read_signals(void) {
    struct signalfd_siginfo records[3];
    long got = say(read(reader, records, PICK(0, 127, 128, 128, 200, 384)), "read(signalfd)");
    for (struct signalfd_siginfo *it = records; (char *)it < (char *)records + got; it++)
        printf("  signal %d, code %d, own %d, status %d, value %d\n", it->ssi_signo, it->ssi_code, it->ssi_pid == own, it->ssi_status, it->ssi_int);
}

static int has_handler_for_one_of(unsigned long set) {
    struct sigaction action;
    for (int at = 0; at < COUNT(USED); at++)
        if (set & bit(USED[at]) && !sigaction(USED[at], 0, &action) && action.sa_sigaction == handle) return 1;
    return 0;
}

// Waits under another mask, but only for as long as the result is certain.
static void wait_with(unsigned long set) {
    struct timespec time = {has_handler_for_one_of(pending() & ~set) && draw(2) ? 100 : 0};
    struct pollfd entry = {draw(2) ? reader : -1, POLLIN};
    struct epoll_event event;
    switch (draw(4)) {
    case 0: if (time.tv_sec) say(syscall(SYS_rt_sigsuspend, &set, 8), "sigsuspend(%lx)", set); break;
    case 1: say(syscall(SYS_ppoll, &entry, 1, &time, &set, 8), "ppoll(%d, %lx)", entry.fd, set); break;
    case 2: say(syscall(SYS_pselect6, 0, 0, 0, 0, &time, (long[]){(long)&set, 8}), "pselect(%lx)", set); break;
    case 3: say(syscall(SYS_epoll_pwait, epoll, &event, 1, time.tv_sec * 1000, &set, 8), "epoll_pwait(%lx)", set);
    }
}

static void step(void) {
    unsigned long set = some_set();
    int how = PICK(SIG_BLOCK, SIG_BLOCK, SIG_BLOCK, SIG_UNBLOCK, SIG_SETMASK, 9);
    siginfo_t info;
    switch (draw(22)) {
    case 0: case 1: case 2: say(change_mask(how, &set, 0), "sigprocmask(%d, %lx)", how, set); break;
    case 3: case 4: set_action(draw(15) ? ONE_OF(USED) : PICK(SIGKILL, SIGSTOP), draw(25) ? 1 + draw(5) : 0); break;
    case 5: case 6:
        if (say(syscall(SYS_rt_sigtimedwait, &set, &info, &(struct timespec){0}, 8), "sigtimedwait(%lx)", set) > 0) say_info(&info);
        break;
    case 7: read_signals(); break;
    case 8: say(syscall(SYS_signalfd4, reader, &set, PICK(8, 8, 8, 4), 0), "signalfd(%lx)", set); break;
    case 9: say_events(), say_epoll_events(epoll); break;
    case 10: case 11: wait_with(set); break;
    case 12: raised_by_handler = ONE_OF(USED); break;
    case 13: if (!draw(3)) use_child(); break;
    default: send_one();
    }
    printf("  mask %lx, pending %lx\n", mask(), pending());
}
