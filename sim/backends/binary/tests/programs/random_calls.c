// Makes seeded calls with arguments from a pool of good and bad values. It is only ever simulated, and must not upset the supervisor.
// It prints how many calls each of its rounds has made, and how many have succeeded.
#include "check.h"
#include <sys/eventfd.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/un.h>

enum { ROUNDS = 4, THREADS = 2, TURNS = 1000, DESCRIPTORS = 24 };

static __thread unsigned long state;
static unsigned long draw(unsigned long bound) { return state = state * 6364136223846793005 + 1442695040888963407, (state >> 33) % bound; }

#define ONE_OF(array) (array)[draw(sizeof(array) / sizeof *(array))]
#define PICK(...) ONE_OF(((long[]){__VA_ARGS__}))

// The letters say what an argument usually is: a descriptor, a folder, a path, a buffer, words, a vector, a message, a socket address, a
// length, a tiny or a small number, flags, or zero. Now and then it is anything.
#define C(name, arguments) {SYS_##name, arguments}
// Arm has only the successors of these calls.
#ifdef __x86_64__
#define OLD(name, arguments) C(name, arguments),
#else
#define OLD(name, arguments)
#endif
static const struct { int number; const char *arguments; } CALLS[] = {
    C(read, "dbl"), C(readv, "dvt"), C(pread64, "dbll"), C(preadv2, "dvtl0s"), C(write, "dbl"), C(writev, "dvt"), C(pwrite64, "dbll"),
    C(pwritev2, "dvtl0s"), C(sendfile, "ddwl"), C(fsync, "d"), C(fdatasync, "d"), C(sync, ""), C(syncfs, "d"), C(sync_file_range, "dlls"),
    C(truncate, "pl"), C(ftruncate, "dl"), C(fallocate, "dsll"), C(lseek, "dlt"), C(fadvise64, "dllt"), C(close, "d"), C(dup, "d"),
    C(dup3, "dd0"), OLD(dup2, "dd") C(fcntl, "dsw"), C(fcntl, "dfl"), C(fcntl, "dfw"), C(ioctl, "dfw"), C(flock, "ds"), C(eventfd2, "lt"),
    C(epoll_create1, "0"), C(epoll_ctl, "dtdw"), C(epoll_ctl, "dtdw"), C(epoll_pwait, "dbss0"), OLD(poll, "wss") OLD(select, "swwww")
    C(pipe2, "wf"), OLD(open, "pff") OLD(open, "pff") C(openat, "apff"), C(faccessat2, "apt0"), C(fchmod, "df"), OLD(mkdir, "pf")
    C(mkdirat, "apf"), OLD(mknod, "pf") OLD(unlink, "p") OLD(rmdir, "p") C(unlinkat, "apf"), OLD(rename, "pp") C(renameat2, "apapt"),
    OLD(link, "pp") C(linkat, "apapf"), OLD(symlink, "pp") C(chdir, "p"), C(fchdir, "d"), C(readlinkat, "apbl"), C(getcwd, "bl"),
    C(memfd_create, "pt"), C(getdents64, "dbl"), C(fstat, "db"), C(newfstatat, "apbf"), C(fstatfs, "db"), C(fchownat, "apll0"),
    C(utimensat, "apw0"), OLD(utimes, "pw") OLD(utime, "pw") C(socket, "tt0"), C(socketpair, "ts0w"), C(bind, "dnl"), C(listen, "dt"),
    C(accept4, "d000"), C(connect, "dnl"), C(shutdown, "dt"), C(getsockname, "dbw"), C(getpeername, "dbw"), C(setsockopt, "dtsws"),
    C(setsockopt, "dssws"), C(getsockopt, "dtsbw"), C(sendto, "dblf0l"), C(sendto, "dbl0nl"), C(recvfrom, "dblfbw"), C(sendmsg, "dm0"),
    C(sendmsg, "dm0"), C(recvmsg, "dmt"), C(sendmmsg, "dmt0"), C(recvmmsg, "dmt00"), C(futex, "wstwwt"), C(set_robust_list, "wl"),
    C(setsid, ""), C(setpgid, "00"), C(prctl, "sw"), C(wait4, "lwt0"), C(waitid, "tlbs0"), C(sched_setaffinity, "0sw"),
    C(setpriority, "t0s"), C(sched_setscheduler, "0tw"), C(rt_sigpending, "ws"), C(rt_sigtimedwait, "wbws"), C(signalfd4, "dws0"),
    C(clock_nanosleep, "ttww"), C(timer_create, "s0w"), C(timer_settime, "ttww"), C(timer_delete, "t"), C(timerfd_create, "t0"),
    C(timerfd_settime, "dtww"), C(clock_gettime, "sw"), C(getrusage, "tb"), C(msync, "bls"), C(shmget, "tlf"), C(shmctl, "ltb"),
    C(shmdt, "b"), C(mincore, "blb"), C(getrandom, "blt"), C(prlimit64, "0sww"), C(mmap, "0lttd0"), C(execve, "p00"),
};

// Calls write only into this memory, which an inaccessible page ends. Otherwise they would soon damage the program itself.
static struct Arena {
    char bytes[1 << 16];
    long words[16];
    struct iovec vector[3];
    struct mmsghdr messages[3];
    struct { struct cmsghdr header; int files[2]; } control;
    struct sockaddr_un local;
    struct sockaddr_in inet;
} *arenas[THREADS];
static __thread struct Arena *arena;
static struct { long made, succeeded; } *counts;

static long odd(void) {
    return PICK(-1, -100, 0x7fffffff, 0x80000000, 0x7fffffffffffffff, 0x7ffffffffffff000, -0x7fffffffffffffff - 1, -4096, 1L << 33, 1 << 20);
}

static long argument(char kind) {
    static const char *PATHS[] = {"a", "b", "d", "d/a", "d/e", "d/e/..", ".", "..", "", "a/", "/dev/shm/a", "/run/d", "/proc/self/fd/4",
                                  "/proc/self/fd/9", "/proc/self/fd", "/proc/self/cwd", "/proc/self/status", "/dev/zero", "fifo", "socket"};
    if (!draw(12)) kind = "dpbwvmnlsf0xxxx"[draw(15)];
    switch (kind) {
    case 'a': return draw(3) ? AT_FDCWD : draw(DESCRIPTORS);
    case 'd': return draw(DESCRIPTORS);
    case 'p': return (long)ONE_OF(PATHS);
    case 'b': return (long)arena->bytes;
    case 'w':
        for (int at = 0; at < 16; at++) arena->words[at] = draw(6) ? PICK(0, 0, 1, 2, 16, 5000) : odd();
        return (long)arena->words;
    case 'v':
        for (int at = 0; at < 3; at++) arena->vector[at] = (struct iovec){arena->bytes, draw(20) ? PICK(0, 512, 5000, 60000) : odd()};
        return (long)arena->vector;
    case 'm':
        arena->control.header = (struct cmsghdr){draw(20) ? CMSG_LEN(4 * draw(3)) : odd(), SOL_SOCKET, SCM_RIGHTS};
        arena->control.files[0] = draw(DESCRIPTORS), arena->control.files[1] = draw(DESCRIPTORS), argument('v');
        for (int at = 0; at < 3; at++) arena->messages[at].msg_hdr = (struct msghdr){0, 0, arena->vector, draw(3), &arena->control, 24 * draw(2)};
        return (long)arena->messages;
    case 'n':
        arena->local = (struct sockaddr_un){AF_UNIX, "socket"}, arena->inet = (struct sockaddr_in){draw(6) ? AF_INET : AF_UNSPEC, 0x5050};
        return draw(2) ? (long)&arena->local : (long)&arena->inet;
    case 'l': return draw(8) ? PICK(0, 1, 8, 16, 16, 24, 512, 4096, 9000, 65536) : odd();
    case 't': return draw(4);
    case 's': return draw(3) ? draw(20) : 8;
    case 'f':
        return PICK(0, O_CREAT | O_RDWR, O_CREAT | O_RDWR, O_PATH, O_DIRECT | O_RDWR, O_DIRECT, O_NONBLOCK, O_TRUNC | O_WRONLY, O_SYNC | O_RDWR, 0700,
                    AT_EMPTY_PATH, AT_REMOVEDIR, S_IFIFO | 0600, F_SETPIPE_SZ, F_ADD_SEALS, F_OFD_SETLKW, FIONREAD, MSG_WAITALL, 01600);
    case 'x': return odd();
    default: return 0;
    }
}

// Gives the descriptors files of every kind again. Those are the same for both threads, so one replaces what the other waits for.
static void open_files(void) {
    int ends[2], listener;
    struct sockaddr_in address = {AF_INET, 0x5050};
    for (int fd = 3; fd < 200; fd++) close(fd);
    pipe(ends), socketpair(AF_UNIX, SOCK_STREAM, 0, ends), socketpair(AF_UNIX, PICK(SOCK_DGRAM, SOCK_SEQPACKET), 0, ends);
    mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, open("a", O_CREAT | O_RDWR, 0600), 0), open("a", O_RDWR), mkdir("d", 0700), open("d", O_RDONLY);
    listener = socket(AF_INET, SOCK_STREAM, 0), setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, 4);
    bind(listener, (void *)&address, sizeof address), listen(listener, 2), connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&address, sizeof address);
    accept(listener, 0, 0), socket(AF_INET, SOCK_DGRAM, 0), socket(AF_UNIX, SOCK_STREAM, 0), epoll_create(1), epoll_create(1), eventfd(0, 0);
    timerfd_create(CLOCK_REALTIME, 0), memfd_create("memory", MFD_ALLOW_SEALING), mkfifo("fifo", 0600);
}

static void *make_calls(void *seed) {
    int own = (long)seed % THREADS;
    state = (long)seed * 0x9e3779b97f4a7c15, arena = arenas[own];
    for (int turn = 0; turn < TURNS; turn++) {
        if (turn % 250 == 125 * own) open_files();
        int at = draw(sizeof CALLS / sizeof *CALLS), count = strlen(CALLS[at].arguments);
        long values[6];
        for (int next = 0; next < 6; next++) values[next] = argument(next < count ? CALLS[at].arguments[next] : '0');
        // A fixed mapping could replace the program's own memory.
        if (CALLS[at].number == SYS_mmap) values[3] &= ~MAP_FIXED;
        long result = syscall(CALLS[at].number, values[0], values[1], values[2], values[3], values[4], values[5]);
        counts->made++, counts->succeeded += result != -1;
    }
    return 0;
}

static void nothing(int signal) {}

// Signals end every wait.
static void *interrupt(void *threads) {
    for (;; usleep(5000))
        for (int at = 0; at < THREADS; at++) pthread_kill(((pthread_t *)threads)[at], SIGALRM);
}

static void run_round(long seed) {
    static pthread_t threads[THREADS + 1];
    // A timer may send any signal. A fault still ends the process.
    for (int number = 1; number < NSIG; number++) signal(number, SIG_IGN);
    sigaction(SIGALRM, &(struct sigaction){nothing}, 0);
    dup2(open("/dev/null", O_WRONLY), 1), dup2(1, 2);
    for (long at = 0; at < THREADS; at++) {
        char *start = mmap(0, 18 * 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        mprotect(start + 17 * 4096, 4096, PROT_NONE), arenas[at] = (void *)start;
    }
    for (long at = 0; at < THREADS; at++) pthread_create(&threads[at], 0, make_calls, (void *)(seed * THREADS + at));
    pthread_create(&threads[THREADS], 0, interrupt, threads);
    while (counts->made < THREADS * TURNS) usleep(10000);
    _exit(0);
}

int main(int count, char **words) {
    counts = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    for (int round = 0; round < ROUNDS; round++) {
        counts->made = counts->succeeded = 0;
        pid_t pid = fork();
        if (!pid) run_round(atol(words[1]) * ROUNDS + round);
        int status = status_of(pid);
        dprintf(1, "%d %ld %ld\n", status, counts->made, counts->succeeded);
    }
    return DONE;
}
