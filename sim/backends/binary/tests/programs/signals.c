#include "check.h"
#include <setjmp.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/time.h>

static volatile int handled, code, value, was_blocked, was_on_alternate_stack;
static void *volatile address;
static char stack[1 << 16];
static sigjmp_buf escape;
static int ends[2];

static void note(int signal, siginfo_t *info, void *context) {
    sigset_t mask;
    sigprocmask(0, 0, &mask);
    handled++, code = info->si_code, value = info->si_value.sival_int, address = info->si_addr;
    was_blocked = sigismember(&mask, signal), was_on_alternate_stack = (unsigned long)((char *)&mask - stack) < sizeof stack;
    if (signal == SIGSEGV) siglongjmp(escape, 1);
    if (signal == SIGALRM) write(ends[1], "x", 1);
}

static int handle(int signal, int flags) { return sigaction(signal, &(struct sigaction){.sa_sigaction = note, .sa_flags = SA_SIGINFO | flags}, 0); }
static void soon(void) { setitimer(ITIMER_REAL, &(struct itimerval){{0}, {0, 200000}}, 0); }

static sigset_t *only(int signal) {
    static sigset_t set;
    sigemptyset(&set);
    if (signal) sigaddset(&set, signal);
    return &set;
}

int main(void) {
    sigset_t set;
    siginfo_t info;
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    T(handle(SIGKILL, 0));
    T(handle(99, 0));
    T(kill(getpid(), 99));
    T(syscall(SYS_rt_sigprocmask, 9, only(0), 0, 8));
    T(syscall(SYS_rt_sigaction, SIGUSR1, BAD, 0, 8));
    T(handle(SIGUSR1, 0) ?: kill(getpid(), SIGUSR1) ?: handled * 100 + code * 10 + was_blocked);
    T(handle(SIGUSR2, SA_NODEFER | SA_RESETHAND) ?: raise(SIGUSR2) ?: code * 10 + was_blocked);
    T(signal(SIGUSR2, SIG_DFL) == SIG_DFL);
    T(syscall(SYS_tkill, gettid(), SIGUSR1) ?: handled);
    T(syscall(SYS_tgkill, getpid() + 1, gettid(), SIGUSR1));

    // Ordinary signals merge while they are blocked, and real-time ones queue.
    handled = 0, handle(SIGRTMIN, 0);
    sigprocmask(SIG_BLOCK, only(SIGUSR1), 0), sigprocmask(SIG_BLOCK, only(SIGRTMIN), 0);
    for (int round = 1; round <= 3; round++) kill(getpid(), SIGUSR1), sigqueue(getpid(), SIGRTMIN, (union sigval){round});
    T(sigpending(&set) ?: sigismember(&set, SIGUSR1) * 10 + handled);
    T(sigprocmask(SIG_UNBLOCK, only(SIGRTMIN), 0) ?: handled * 10 + value);
    T(sigsuspend(only(0)));
    T(sigprocmask(0, 0, &set) ?: sigismember(&set, SIGUSR1) * 10 + handled);
    T(raise(SIGUSR1) ?: ppoll(0, 0, 0, only(0)));
    T(raise(SIGUSR1) ?: sigwaitinfo(only(SIGUSR1), &info));
    T(sigtimedwait(only(SIGUSR1), &info, &(struct timespec){0, 1000}));
    int file = OK(signalfd(-1, only(SIGUSR1), SFD_NONBLOCK));
    struct signalfd_siginfo record;
    T(read(file, &record, sizeof record));
    T(kill(getpid(), SIGUSR1) ?: events(file, 0));
    T(read(file, &record, 9));
    T(read(file, &record, sizeof record) + record.ssi_signo + (record.ssi_pid == getpid()));
    T(raise(SIGUSR1) ?: signal(SIGUSR1, SIG_IGN) == SIG_ERR ?: sigpending(&set) ?: sigismember(&set, SIGUSR1));

    pipe(ends);
    T(handle(SIGALRM, SA_RESTART) ?: (soon(), read(ends[0], buffer, 9)));
    T(handle(SIGALRM, 0) ?: (soon(), read(ends[0], buffer, 9)));
    struct timespec left;
    T((soon(), nanosleep(&(struct timespec){30, 0}, &left)));
    T(left.tv_sec > 20);
    T((soon(), pause()));

    sigaltstack(&(stack_t){stack, 0, sizeof stack}, 0), handle(SIGSEGV, SA_ONSTACK);
    if (!sigsetjmp(escape, 1)) *(volatile int *)BAD = 1;
    T((address == BAD) * 100 + code * 10 + was_on_alternate_stack);
    T(handle(SIGCHLD, SA_RESTART));
    for (int way = 0; way < 4; way++) {
        pid_t child = fork();
        if (child) T(status_of(child) * 10 + code);
        else if (way == 0) abort();
        else if (way == 1) signal(SIGSEGV, SIG_DFL), *(volatile int *)BAD = 1;
        else if (way == 2) signal(SIGPIPE, SIG_DFL), pipe(ends), close(ends[0]), write(ends[1], "x", 1);
        else __builtin_trap();
    }
    return DONE;
}
