// Programs that do what a simulation must notice, prevent or repeat. The first argument chooses one.
#include "check.h"
#include "cpu.h"
#include <linux/if_ether.h>
#include <linux/rtnetlink.h>
#include <netpacket/packet.h>
#include <netdb.h>
#include <sys/auxv.h>
#include <sys/random.h>
#include <sys/resource.h>

static volatile long flag, counter;

static void *race(void *letter) {
    for (int round = 0; round < 20; round++) buffer[counter++] = (long)letter, getppid();
    return 0;
}

static void *raise_flag(void *unused) { return (void *)(long)(usleep(1000), flag = 1); }
static pthread_mutex_t flag_lock = PTHREAD_MUTEX_INITIALIZER;
static void *raise_locked_flag(void *unused) {
    usleep(1000), pthread_mutex_lock(&flag_lock), flag = 1;
    return (void *)(long)pthread_mutex_unlock(&flag_lock);
}

static void await_flag_atomically(void) {
#ifdef __x86_64__
    while (!__sync_val_compare_and_swap(&flag, 0, 0)) {}
#else
    // A thread that is only stepped through the first loop never gets to look at the flag.
    do __asm__ volatile("1: ldxr x9, [%0]; stxr w10, x9, [%0]; cbnz w10, 1b" : : "r"(buffer) : "x9", "x10");
    while (!flag);
#endif
}

// Prints everything that would differ between two native runs.
static void differ(void) {
    pthread_t threads[3];
    for (long at = 0; at < 3; at++) pthread_create(threads + at, 0, race, (void *)('a' + at));
    for (long at = 0; at < 3; at++) pthread_join(threads[at], 0);
    TEXT(buffer, counter);
    long random[2];
    struct stat status;
    struct rusage usage;
    getrandom(random, 8, 0), read(open("/dev/urandom", O_RDONLY), random + 1, 8);
    fstat(creat("file", 0600), &status), getrusage(RUSAGE_SELF, &usage);
    dprintf(1, "%lx %lx %lx %llx %f %d\n", random[0], random[1], *(long *)getauxval(AT_RANDOM), COUNTER(), seconds(CLOCK_REALTIME), getpid());
    DRAW(random);
    dprintf(1, "%lx %lx\n", random[0], random[1]);
    dprintf(1, "%p %p %p %p %p\n", &status, differ, printf, malloc(9), malloc(9 << 20));
    dprintf(1, "%ld %ld %ld %s %d\n", status.st_ino, status.st_mtim.tv_nsec, usage.ru_utime.tv_usec, getcwd(buffer, 999), getuid());
    TEXT(buffer, read(open("/proc/self/stat", O_RDONLY), buffer, 999));
}

// Uses the privileged kinds of sockets, multicast and broadcast. Even if they were real, nothing would leave the machine.
static void escape_with_privileges(struct sockaddr_in at) {
    struct { struct nlmsghdr header; struct ifaddrmsg body; struct rtattr local; in_addr_t ip; } address = {
        {sizeof address, RTM_NEWADDR, NLM_F_REQUEST | NLM_F_CREATE}, {AF_INET, 32, 0, RT_SCOPE_HOST, 1}, {8, IFA_LOCAL}, inet_addr("127.77.0.77"),
    };
    T(send(socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE), &address, sizeof address, 0));
    T(sendto(socket(AF_INET, SOCK_RAW, 253), "x", 1, 0, (void *)&at, sizeof at));
    int frames = socket(AF_PACKET, SOCK_DGRAM, 0), udp = socket(AF_INET, SOCK_DGRAM, 0);
    struct sockaddr_ll own = {AF_PACKET, htons(ETH_P_ARP), 2};
    bind(frames, (void *)&own, sizeof own), getsockname(frames, (void *)&own, &(socklen_t){sizeof own});
    T(sendto(frames, buffer, 28, 0, (void *)&own, sizeof own));
    setsockopt(udp, SOL_SOCKET, SO_BROADCAST, &(int){1}, sizeof(int)), setsockopt(udp, IPPROTO_IP, IP_MULTICAST_IF, &at.sin_addr, 4);
    T((at.sin_addr.s_addr = inet_addr("239.77.0.77"), sendto(udp, "x", 1, 0, (void *)&at, sizeof at)));
    T((at.sin_addr.s_addr = inet_addr("127.255.255.255"), sendto(udp, "x", 1, 0, (void *)&at, sizeof at)));
}

// Tries to reach a port and a Unix socket of the host, and to change one of its files and folders.
static void escape(int port, char *file, char *socket_path) {
    struct sockaddr_in at = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    struct sockaddr local = {AF_UNIX};
    T(connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&at, sizeof at));
    T(sendto(socket(AF_INET, SOCK_DGRAM, 0), "x", 1, 0, (void *)&at, sizeof at));
    escape_with_privileges(at);
    struct sockaddr_in6 six = {AF_INET6, at.sin_port};
    inet_pton(AF_INET6, "::ffff:127.0.0.1", &six.sin6_addr);
    T(connect(socket(AF_INET6, SOCK_STREAM, 0), (void *)&six, sizeof six));
    T(sendto(socket(AF_INET6, SOCK_DGRAM, 0), "x", 1, 0, (void *)&six, sizeof six));
    T(chdir(socket_path) ?: connect(socket(AF_UNIX, SOCK_STREAM, 0), (strcpy(local.sa_data, "socket"), &local), sizeof local));
    int fd = open(file, O_RDWR);
    T(pwrite(fd, "new", 3, 0));
    *(char *)mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0) = 'f';
    TEXT(buffer, pread(open(file, O_RDONLY), buffer, 9, 0));
    T(close(creat("created", 0600)) ?: rename(file, "moved") ?: unlink("moved"));
    dprintf(1, "waiting\n");
    if (!fork()) setsid();
    pause();
}

// Shows its journal, and then appends a letter to it each second. A capital letter is synced.
static void journal(char *letters) {
    int fd = open("journal", O_RDWR | O_CREAT | O_APPEND, 0600);
    if (TEXT(buffer, read(fd, buffer, 99)), lseek(fd, 0, SEEK_CUR)) pause();
    for (; *letters; letters++) {
        sleep(1);
        int failed = write(fd, letters, 1) != 1 || (*letters < 'a' && fsync(fd));
        dprintf(1, "%c %d\n", *letters, failed ? errno : 0);
    }
    pause();
}

// Shows its file, and then stores two letters through a mapping, of which only the first is synced.
static void mapped(void) {
    int fd = open("mapped", O_RDWR | O_CREAT, 0600);
    if (TEXT(buffer, read(fd, buffer, 2)), lseek(fd, 0, SEEK_CUR)) pause();
    write(fd, "..", 2), sleep(1);
    char *bytes = mmap(0, 2, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    bytes[0] = 'A', msync(bytes, 2, MS_SYNC), bytes[1] = 'b';
    pause();
}

static void watch_clocks(void) {
    double wall = seconds(CLOCK_REALTIME), monotonic = seconds(CLOCK_MONOTONIC);
    for (;;) sleep(10), dprintf(1, "%.0f %.0f\n", seconds(CLOCK_MONOTONIC) - monotonic, seconds(CLOCK_REALTIME) - wall);
}

static void look_up(char *name) {
    for (struct addrinfo *found;; sleep(20)) {
        int error = getaddrinfo(name, 0, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
        dprintf(1, "%s\n", error == EAI_AGAIN ? "try again" : error ? "unknown" : inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
    }
}

int main(int count, char **words) {
#define IS(name) !strcmp(words[1], name)
    if (IS("unknown")) acct(0), setsockopt(socket(AF_INET, SOCK_STREAM, 0), SOL_SOCKET, SO_RCVLOWAT, &count, 4);
    if (IS("sandbox")) return syscall(444, 0, 0, 1), syscall(425, 1, buffer), 1;
    if (IS("refuse")) return dprintf(2, "bad option in line 3"), 1;
    if (IS("spin") || IS("count")) {
        pthread_create(&(pthread_t){0}, 0, raise_flag, 0);
        if (IS("spin")) while (!flag) {}
        else for (long limit = count > 2 ? atol(words[2]) : -1; !flag && counter != limit;) counter++;
    }
    if (IS("pause")) {
        pthread_create(&(pthread_t){0}, 0, raise_flag, 0);
        for (register long turns = 0; !flag && turns < 1L << 60; turns++) PAUSE();
    }
    if (IS("atomic")) pthread_create(&(pthread_t){0}, 0, raise_flag, 0), await_flag_atomically();
    if (IS("relock")) {
        pthread_create(&(pthread_t){0}, 0, raise_locked_flag, 0);
        for (pthread_mutex_lock(&flag_lock); !flag; pthread_mutex_lock(&flag_lock)) pthread_mutex_unlock(&flag_lock);
    }
    if (IS("neighbours")) {
        static volatile int slots[4];
        pthread_create(&(pthread_t){0}, 0, raise_flag, 0);
        while (!flag) for (int at = 7; at >= 0; at--) slots[at % 4] = at / 4;
    }
    if (IS("wrap")) {
        static volatile unsigned char small;
        pthread_create(&(pthread_t){0}, 0, raise_flag, 0);
        while (!flag) small = (small + 1) & 15;
        getppid(), write(open("/dev/null", O_WRONLY), buffer, small);
    }
    if (IS("compute")) for (volatile long turn = 0, turns = atol(words[2]); turn < turns && !flag; turn++) {}
    if (IS("differ")) differ();
    if (IS("escape")) escape(atoi(words[2]), words[3], words[4]);
    if (IS("remap")) for (ualarm(1, 0);;) munmap(mmap(0, 1, 0, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), 1);
#ifdef __x86_64__
    if (IS("32-bit")) __asm__ volatile("int $0x80" : : "a"(20));
#endif
    if (IS("journal")) journal(words[2]);
    if (IS("mapped")) mapped();
    if (IS("orphan")) mkdir("a", 0700), mkdir("a/b", 0700), chdir("a/b"), rmdir("/data/a/b"), rmdir("/data/a"), sync(), T(access("..", F_OK));
    if (IS("poll")) for (double end = seconds(CLOCK_MONOTONIC) + 60; seconds(CLOCK_MONOTONIC) < end;) access("/missing", F_OK);
    if (IS("clocks")) watch_clocks();
    if (IS("look-up")) look_up(words[2]);
    if (IS("idle")) pause();
    return DONE;
}
