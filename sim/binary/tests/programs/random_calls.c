// Makes seeded calls with arguments from a pool of good and bad values. It is only ever simulated, and must not upset the supervisor.
#include "check.h"
#include <sys/eventfd.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/un.h>

static unsigned long state;
static unsigned long draw(unsigned long bound) { return state = state * 6364136223846793005 + 1442695040888963407, (state >> 33) % bound; }

#define C(name) SYS_##name
static const int CALLS[] = {
    C(read), C(readv), C(pread64), C(preadv2), C(write), C(writev), C(pwrite64), C(pwritev2), C(sendfile), C(fsync), C(fdatasync),
    C(sync), C(syncfs), C(sync_file_range), C(truncate), C(ftruncate), C(fallocate), C(lseek), C(fadvise64), C(close), C(dup),
    C(dup3), C(fcntl), C(fcntl), C(ioctl), C(flock), C(eventfd2), C(epoll_create1), C(epoll_ctl), C(epoll_ctl), C(epoll_pwait),
    C(poll), C(select), C(pipe2), C(open), C(open), C(openat), C(openat), C(faccessat2), C(fchmod), C(mkdir), C(mkdirat),
    C(mknod), C(unlink), C(rmdir), C(unlinkat), C(rename), C(renameat2), C(link), C(linkat), C(symlink), C(chdir), C(fchdir),
    C(readlinkat), C(getcwd), C(memfd_create), C(getdents64), C(fstat), C(newfstatat), C(fstatfs), C(fchownat), C(utimensat),
    C(utimes), C(utime), C(socket), C(socketpair), C(bind), C(listen), C(accept4), C(connect), C(shutdown), C(getsockname),
    C(getpeername), C(setsockopt), C(getsockopt), C(sendto), C(recvfrom), C(sendmsg), C(recvmsg), C(sendmmsg), C(recvmmsg),
    C(futex), C(set_robust_list), C(setsid), C(setpgid), C(prctl), C(wait4), C(waitid), C(sched_setaffinity), C(setpriority),
    C(sched_setscheduler), C(rt_sigpending), C(rt_sigtimedwait), C(signalfd4), C(clock_nanosleep), C(timer_create),
    C(timer_settime), C(timer_delete), C(timerfd_create), C(timerfd_settime), C(clock_gettime), C(getrusage), C(msync),
    C(shmget), C(shmctl), C(shmdt), C(mincore), C(getrandom), C(prlimit64), C(mmap), C(execve),
};

static long argument(void) {
    static const char *PATHS[] = {"a", "b", "d", "d/a", "d/e", "d/e/..", ".", "..", "", "a/", "/dev/shm/a", "/run/d", "/proc/self/fd/4",
                                  "/proc/self/fd/9", "/proc/self/fd", "/proc/self/cwd", "/dev/null", "fifo", "socket"};
    static const long ODD[] = {-1, -100, 0x7fffffff, 0x80000000, 0x7fffffffffffffff, -0x7fffffffffffffff - 1, -4096, 4096, 1 << 20, 99999,
                               O_CREAT | O_RDWR, O_PATH, O_DIRECT | O_RDWR, O_NONBLOCK, O_TRUNC | O_WRONLY, O_SYNC | O_RDWR,
                               AT_EMPTY_PATH, AT_REMOVEDIR, S_IFIFO | 0600, F_SETPIPE_SZ, F_ADD_SEALS, F_OFD_SETLK, FIONREAD, MSG_WAITALL};
    static long words[16];
    static struct sockaddr_un local = {AF_UNIX, "socket"};
    static struct sockaddr_in inet = {AF_INET, 0x5050};
    static struct iovec vector[2] = {{buffer, 600}, {buffer, 5000}};
    static struct msghdr message[2] = {{0, 0, vector, 2}};
    switch (draw(12)) {
    case 0: case 1: return (long)PATHS[draw(sizeof PATHS / 8)];
    case 2: case 3: return ODD[draw(sizeof ODD / 8)];
    case 4: return words[draw(16)] = draw(2) ? ODD[draw(sizeof ODD / 8)] : draw(4), (long)words;
    case 5: return (long)(void *[]){&local, &inet, vector, message, buffer}[draw(5)];
    case 6: case 7: return draw(3);
    default: return draw(20);
    }
}

static void nothing(int signal) {}

// A child may end itself in many ways, or wait for ever, so each has a short life.
static void child(void) {
    int ends[2];
    pipe(ends), socketpair(AF_UNIX, SOCK_STREAM, 0, ends), open("a", O_CREAT | O_RDWR, 0600), mkdir("d", 0700), open("d", O_RDONLY);
    socket(AF_INET, SOCK_STREAM, 0), socket(AF_INET, SOCK_DGRAM, 0), socket(AF_UNIX, SOCK_STREAM, 0), epoll_create(1), eventfd(0, 0);
    timerfd_create(CLOCK_REALTIME, 0), mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, 7, 0);
    sigaction(SIGALRM, &(struct sigaction){nothing}, 0), signal(SIGPIPE, SIG_IGN), signal(SIGXFSZ, SIG_IGN);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 20000}, {0, 20000}}, 0);
    for (int turn = 0; turn < 2000; turn++) {
        int call = CALLS[draw(sizeof CALLS / sizeof *CALLS)];
        long first = draw(2) ? draw(20) : argument(), rest[] = {argument(), argument(), argument(), argument(), argument()};
        syscall(call, first, rest[0], rest[1], rest[2], rest[3], rest[4]);
    }
}

int main(int count, char **words) {
    for (int round = 0; round < 5; round++) {
        pid_t pid = fork();
        if (!pid) state = atol(words[1]) * 8 + round, dup2(open("/dev/null", O_WRONLY), 1), dup2(1, 2), close(3), child(), _exit(0);
        sleep(5), kill(pid, SIGKILL), waitpid(pid, 0, 0);
    }
    return DONE;
}
