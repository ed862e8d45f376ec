// Prints what a program notices of its machine: a boot, a step of the wall clock, and the CPU.
#include "check.h"
#include "cpu.h"
#include <sys/auxv.h>
#include <sys/time.h>
#include <sys/timerfd.h>

static struct itimerspec due;

static void *wait_for_timer(void *name) {
    long count;
    timer_t timer;
    sigset_t alarms = {};
    int file = timerfd_create(CLOCK_REALTIME, 0), signal;
    errno = 0, sigaddset(&alarms, SIGALRM);
    if (!strcmp(name, "file")) timerfd_settime(file, TFD_TIMER_ABSTIME, &due, 0);
    if (!strcmp(name, "relative")) timerfd_settime(file, 0, &(struct itimerspec){{}, {20}}, 0);
    if (!strcmp(name, "cancelled")) timerfd_settime(file, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &due, 0);
    if (strcmp(name, "signal")) read(file, &count, 8);
    else timer_create(CLOCK_REALTIME, 0, &timer), timer_settime(timer, TIMER_ABSTIME, &due, 0), sigwait(&alarms, &signal);
    return dprintf(1, "%s %d\n", name, errno), NULL;
}

#ifdef __x86_64__
#include <cpuid.h>
// This is `push rbx; mov eax, edi; cpuid; pop rbx; ret`.
#define IDENTIFY "\x53\x89\xf8\x0f\xa2\x5b\xc3"

static void describe_cpu(void) {
    unsigned a, b, c, d;
    __cpuid(1, a, b, c, d);
    dprintf(1, "%x %x\n", a, b);
    dprintf(1, "%d %d %ld\n", !!__builtin_cpu_supports("avx512f"), !!(c & bit_RDRND), sysconf(_SC_LEVEL3_CACHE_SIZE));
    __asm__ volatile("xgetbv" : "=a"(a) : "c"(0) : "edx");
    dprintf(1, "xgetbv %x\n", a);
}
#else
// This is `mrs x0, midr_el1; ret`.
#define IDENTIFY "\x00\x00\x38\xd5\xc0\x03\x5f\xd6"

static void describe_cpu(void) {
    long pointer;
    dprintf(1, "%lx %lx %lx %lx %ld\n", READ("midr_el1"), READ("id_aa64isar0_el1"), READ("ctr_el0"), READ("dczid_el0"), READ("cntfrq_el0"));
    dprintf(1, "%lx %lx\n", getauxval(AT_HWCAP), getauxval(AT_HWCAP2));
    __asm__ volatile("mov x17, 4096; hint 8 /* pacia1716 */; mov %0, x17" : "=r"(pointer) : : "x17");
    dprintf(1, "signed %lx\n", pointer);
}
#endif

int main(int count, char **words) {
    if (!strcmp(words[1], "step")) {
        char *names[] = {"file", "relative", "cancelled", "signal"};
        pthread_t threads[4];
        sigblock(sigmask(SIGALRM)), clock_gettime(CLOCK_REALTIME, &due.it_value), due.it_value.tv_sec += 20;
        for (int at = 0; at < 4; at++) pthread_create(threads + at, 0, wait_for_timer, names[at]);
        for (int at = 0; at < 4; at++) pthread_join(threads[at], 0);
    } else if (!strcmp(words[1], "boot")) {
        int is_empty = !mkdir("/run/server", 0700), has_image = !unlink("/run/image/file") && !access("/run/lock", F_OK);
        fsync(creat("/run/server/pid", 0600)), sync(), read(open("/proc/sys/kernel/random/boot_id", O_RDONLY), buffer, 36);
        dprintf(1, "%d %d %.0f %.0f %d %s\n", is_empty, has_image, seconds(CLOCK_MONOTONIC), seconds(CLOCK_REALTIME), getpid(), buffer);
        sleep(1), dprintf(1, "slept\n"), pause();
    } else if (!strcmp(words[1], "chain")) {
        // Each socket holds the one before it in an unread message, and the first holds the write end of a pipe.
        int witness[2], ends[2];
        pipe2(witness, O_NONBLOCK);
        struct { struct cmsghdr header; int file; } control = {{CMSG_LEN(4), SOL_SOCKET, SCM_RIGHTS}, witness[1]};
        for (int link = 0; link < 8000; link++) {
            socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
            sendmsg(ends[0], &(struct msghdr){0, 0, &(struct iovec){"x", 1}, 1, &control, sizeof control}, 0);
            close(ends[0]), close(control.file), control.file = ends[1];
        }
        dprintf(1, "before %ld\n", read(witness[0], buffer, 1)), close(control.file), dprintf(1, "after %ld\n", read(witness[0], buffer, 1));
    } else if (!strcmp(words[1], "mtu")) {
        int size;
        getsockopt(socket(AF_INET, SOCK_STREAM, 0), IPPROTO_TCP, TCP_MAXSEG, &size, &(socklen_t){4}), dprintf(1, "%d\n", size);
    } else if (!strcmp(words[1], "host")) {
        int flags = MAP_PRIVATE | MAP_ANONYMOUS;
        int (*writable)(int) = memcpy(mmap(0, 7, PROT_READ | PROT_WRITE | PROT_EXEC, flags, -1, 0), IDENTIFY, 8);
        int (*sealed)(int) = memcpy(mmap(0, 7, PROT_READ | PROT_WRITE, flags, -1, 0), IDENTIFY, 8);
        __builtin___clear_cache((char *)writable, (char *)writable + 8), __builtin___clear_cache((char *)sealed, (char *)sealed + 8);
        mprotect(sealed, 7, PROT_READ | PROT_EXEC), dprintf(1, "identity %x %x\n", writable(1), sealed(1));
        char *huge = mmap(0, 1L << 40, PROT_READ | PROT_WRITE, flags, -1, 0);
        dprintf(1, "a terabyte %d\n", *huge = 1), madvise(huge, 1, MADV_FREE), dprintf(1, "freed %d\n", *huge);
        // The host cannot join these two pages, which look like one mapping.
        char *other = mmap(0, 1, PROT_READ | PROT_WRITE, flags, -1, 0);
        *other = 5, mremap(other, 4096, 4096, MREMAP_MAYMOVE | MREMAP_FIXED, huge + 8192);
        dprintf(1, "moved %d\n", ((char *)mremap(huge + 4096, 8192, 16384, MREMAP_MAYMOVE))[4096]);
        // Linux 6.1 has `MADV_POPULATE_WRITE`, and lacks `MADV_GUARD_INSTALL`.
        dprintf(1, "advice %d %d\n", madvise(huge, 1, 23), madvise(huge, 1, 102));
    } else if (!strcmp(words[1], "cpu")) {
        describe_cpu();
    } else {
        syscall(SYS_io_uring_setup, 1, buffer), getxattr(".", "user.x", 0, 0), getpid();
        setitimer(ITIMER_PROF, &(struct itimerval){{}, {1}}, 0), open("/etc/os-release", O_RDONLY);
    }
}
