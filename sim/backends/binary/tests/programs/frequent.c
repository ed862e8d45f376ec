// Calls in a random order, each so often that its site is patched and the fast path answers it.
#include "check.h"
#include <sys/prctl.h>
#include <sys/resource.h>

static unsigned pick(unsigned count) {
    static unsigned state = 1;
    return ((state = state * 1103515245 + 12345) >> 16) % count;
}

// Printing is a stop, which would renew all offers. Results are therefore summed up, and printed rarely.
static void note(long result) {
    static unsigned sum, count;
    sum = sum * 31 + (result == -1 ? -errno : result);
    if (++count % 50 == 0) T(sum);
}

static void seeks(void) {
    int file = open("file", O_CREAT | O_RDWR, 0600), twin = dup(file);
    for (int turn = 0; turn < 3000; turn++) {
        int used = pick(8) ? file : twin, choice = pick(16), distance = (int)pick(40) - 10;
        if (choice < 7) note(lseek(used, distance, choice == 6 ? 9 : choice % 3));
        else if (choice < 14) note(read(used, buffer, 3)), note(buffer[0]);
        else if (choice < 15) note(write(used, &turn, sizeof turn));
        else note(close(twin)), note(lseek(twin, 0, SEEK_CUR)), twin = dup(file);
    }
}

static int connected_socket(void) {
    struct sockaddr_in name = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (void *)&name, sizeof name), listen(listener, 1), getsockname(listener, (void *)&name, &(socklen_t){sizeof name});
    return connect(client, (void *)&name, sizeof name), client;
}

static void interests_and_bytes(void) {
    int client = connected_socket(), epoll = epoll_create(1), ends[2];
    pipe2(ends, O_NONBLOCK);
    epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &(struct epoll_event){EPOLLIN});
    for (int turn = 0; turn < 6000; turn++) {
        unsigned wanted[] = {EPOLLIN, EPOLLIN, EPOLLOUT, EPOLLOUT | EPOLLONESHOT, EPOLLIN | EPOLLEXCLUSIVE};
        struct epoll_event event = {wanted[pick(5)], {.u64 = turn}}, found[2] = {0};
        int choice = pick(12), is_bad = pick(20) == 0;
        if (choice < 4) note(epoll_ctl(epoll, choice + 1, client, is_bad ? BAD : &event));
        else if (choice < 6) note(write(ends[1], &turn, 1));
        else if (choice < 9) note(read(ends[0], is_bad ? BAD : buffer, pick(4))), note(buffer[0]);
        else note(epoll_wait(epoll, found, 2, 0)), note(found[0].data.u64 + found[1].data.u64);
    }
}

// Fills short-lived instances with descriptors of every kind.
static void new_instances(void) {
    int ends[2], file = open("file", O_RDONLY), other = epoll_create(1);
    pipe(ends), write(ends[1], "x", 1);
    for (int turn = 0; turn < 400; turn++) {
        int epoll = epoll_create1(0), all[] = {ends[0], ends[1], dup2(ends[0], 70), file, other, epoll, 60, -1};
        if (pick(4)) close(epoll), epoll = epoll_create1(0);
        for (int step = pick(6); step > 0; step--) {
            struct epoll_event event = {pick(8) ? EPOLLIN : EPOLLIN | EPOLLEXCLUSIVE, {.u64 = step}}, found[8];
            int choice = pick(12), added = all[pick(pick(2) ? 2 : 8)];
            if (choice < 9) note(epoll_ctl(epoll, choice < 8 ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, added, pick(20) ? &event : BAD));
            else if (choice < 11) note(epoll_wait(epoll, found, 8, 0));
            else note(close(epoll));
        }
        note(close(epoll));
    }
}

// After each timeout, the process looks itself up, as a server does in its timer.
static void own_files(void) {
    const char *paths[] = {"/proc/self/stat", "/proc/self/statm", "/proc/self/sta", "/proc/self/stat/", BAD};
    for (int turn = 0; turn < 300; turn++) {
        char name[16], start[64];
        int spare = open("file", O_RDONLY), choice = pick(3) ? 0 : pick(5), flags = pick(10) ? O_RDONLY : O_DIRECTORY;
        sprintf(name, "name%d", turn), prctl(PR_SET_NAME, name);
        int length = sprintf(start, "%d (%s) ", getpid(), name), first = pick(9);
        poll(0, 0, 1);
        if (pick(8) == 0) lseek(spare, 0, SEEK_SET), close(spare);
        note(read(-1, buffer, 1));
        if (pick(4)) poll(0, 0, 1);
        int file = open(paths[choice], flags);
        note(file < 0 ? file : file - spare);
        if (file >= 0 && choice == 0) {
            note(read(file, buffer, first));
            if (pick(8) == 0) note(read(file, BAD, 1)), note(lseek(file, 0, SEEK_CUR)), lseek(file, first, SEEK_SET);
            note(read(file, buffer + first, 4096) > length), note(!memcmp(buffer, start, length)), note(read(file, buffer, 1));
        }
        note(close(file)), note(read(file, buffer, 1)), close(spare);
    }
}

// CPU times differ between machines. They go into a file, and from there into the digest.
static void children_and_usage(void) {
    long times = 0;
    int ends[2];
    for (int turn = 0; turn < 1000; turn++) {
        struct rusage usage;
        memset(&usage, 1, sizeof usage);
        note(getrusage((int)pick(4) - 1, pick(20) ? &usage : BAD));
        for (int at = 0; at < sizeof usage; at++) times = times * 31 + ((char *)&usage)[at];
        note(waitpid(-1, 0, pick(10) ? WNOHANG : WNOHANG | 0x100));
        if (pick(50) == 0) usleep(100);
        if (turn == 300 && !pipe(ends) && !fork()) close(ends[1]), _exit(read(ends[0], buffer, 1));
        if (turn == 600) close(ends[1]), note(status_of(-1));
    }
    write(open("file", O_WRONLY), &times, sizeof times);
}

// Rust's `rustix` tells the compiler that a system call keeps the flags. The stub answers the first of these calls, the supervisor
// the second, and the host the third.
#ifdef __x86_64__
#define FLAGS_AFTER(number, a, b) ({ \
    char less, below, equal; \
    __asm__ volatile("cmp %4, %3; mov %5, %%eax; syscall; setl %0; setb %1; sete %2" : "=&r"(less), "=&r"(below), "=&r"(equal) \
                     : "r"(a), "r"(b), "i"(number), "D"(1), "S"(1), "d"(PROT_WRITE) : "rax", "rcx", "r11"); \
    less + 2 * below + 4 * equal; })
// As in the C library, no instruction that could be moved follows this FUTEX_WAKE_PRIVATE.
#define WAKE(word) __asm__ volatile("mov $202, %%eax; syscall; nop" : : "D"(word), "S"(129), "d"(1) : "rax", "rcx", "r11")
#else
// Here a call keeps all other registers too, and Linux ignores the upper half of its number.
#define EACH(code) ".irp n, 1, 2, 3, 4, 5, 6, 7, 9, 10, 11, 12, 13, 14, 15, 16, 17; " code "; .endr;"
#define FLAGS_AFTER(number, a, b) ({ \
    long sum; \
    __asm__ volatile(EACH("mov x\\n, \\n") "cmp %w1, %w2; mov x0, 1; mov x8, %3; svc 0; mrs %0, nzcv; eor %0, x8, %0, lsr 28;" \
                     EACH("madd %0, x\\n, x\\n, %0") : "=r"(sum) : "r"(a), "r"(b), "r"(number + (a == b ? 1L << 32 : 0) + ((long)(a & b) << 32)) \
                     : "cc", "x0", "x1", "x2", "x3", "x4", "x5", "x6", "x7", "x8", "x9", "x10", "x11", "x12", "x13", "x14", "x15", "x16", "x17"); \
    sum ^ sum >> 32; })
#define WAKE(word) syscall(SYS_futex, word, 129, 1)
#endif

static void flags(void) {
    for (int turn = 0; turn < 200; turn++) {
        unsigned a = pick(4) << 30, b = pick(4) << 30;
        note(FLAGS_AFTER(SYS_gettid, a, b)), note(FLAGS_AFTER(SYS_getuid, a, b)), note(FLAGS_AFTER(SYS_mprotect, a, b));
    }
}

static void fill(int epoll, int *ends) {
    for (int end = 0; end < 2; end++) epoll_ctl(epoll, EPOLL_CTL_ADD, ends[end], &(struct epoll_event){EPOLLIN});
}

// Makes only one kind of call, so that a test can count how many of them the fast path has answered.
static void repeat(const char *group) {
    int file = open("file", O_CREAT | O_RDWR, 0600), client = connected_socket(), epoll = epoll_create(1), ends[2];
    struct epoll_event event = {EPOLLIN};
    pipe(ends), write(client, "x", 1), epoll_ctl(epoll, EPOLL_CTL_ADD, client, &event);
    for (int turn = 0; turn < 1000; turn++) {
        if (!strcmp(group, "seek")) lseek(file, turn, SEEK_SET);
        if (!strcmp(group, "interest")) epoll_ctl(epoll, EPOLL_CTL_MOD, client, &event);
        if (!strcmp(group, "byte")) turn % 2 ? read(ends[0], buffer, 1) : write(ends[1], "x", 1);
        if (!strcmp(group, "futex")) WAKE(ends);
        if (!strcmp(group, "text")) file = open("/proc/version", O_RDONLY), read(file, buffer, 4096), close(file);
        if (!strcmp(group, "own file")) poll(0, 0, 1), close(open("/proc/self/stat", O_RDONLY));
        if (!strcmp(group, "new epoll")) epoll = epoll_create1(0), fill(epoll, ends), close(epoll);
        if (!strcmp(group, "children")) waitpid(-1, 0, WNOHANG);
        if (!strcmp(group, "usage")) getrusage(RUSAGE_SELF, (void *)buffer);
    }
}

int main(int count, char **arguments) {
    if (count > 1) repeat(arguments[1]);
    else seeks(), interests_and_bytes(), new_instances(), own_files(), children_and_usage(), flags();
    return DONE;
}
