// T prints a call and its result, or its errno. OK prints only whether a call has succeeded, for results that differ
// between machines. Native runs and simulated runs must print the same.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static long show(const char *call, long result, int only_success) {
    int error = errno;
    if (result == -1) dprintf(1, "%s fails with %d\n", call, error);
    else dprintf(1, "%s = %ld\n", call, only_success ? 0 : result);
    return result;
}

#define T(...) show(#__VA_ARGS__, (long)(__VA_ARGS__), 0)
#define OK(...) show(#__VA_ARGS__, (long)(__VA_ARGS__), 1)
#define TEXT(bytes, length) dprintf(1, "text '%.*s'\n", (int)(length), bytes)
#define BAD ((void *)8)
#define DONE (dprintf(1, "done\n"), 0)

static char buffer[1 << 16];

static int events(int fd, int wait) {
    struct pollfd entry = {fd, POLLIN | POLLRDHUP | (wait ? 0 : POLLOUT)};
    poll(&entry, 1, wait);
    return entry.revents;
}

static int status_of(pid_t child) {
    int status = -2;
    waitpid(child, &status, 0);
    return status & ~0x80;
}

static double seconds(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec + now.tv_nsec / 1e9;
}
