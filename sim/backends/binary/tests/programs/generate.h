// The frame of the generators. A generator defines `prepare` and `step`, and is run with its first and its last seed. Each seed
// gives one sequence of calls, which has a process and a folder of its own.
//
// A sequence must print the same on every host. It therefore avoids what depends on timing, on the user, on the file system or
// on the release of Linux since 5.10, such as which of two bad arguments some calls report.
#include "check.h"
#include <stdarg.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define PICK(...) ((long[]){__VA_ARGS__}[draw(COUNT(((long[]){__VA_ARGS__})))])
#define ONE_OF(array) (array)[draw(COUNT(array))]
// Sequences use the descriptors from FIRST up to but not including LIMIT.
enum { FIRST = 3, LIMIT = 13, STEPS = 150 };

static unsigned long state;
static void prepare(void), step(void);

static unsigned draw(unsigned bound) {
    state = state * 6364136223846793005 + 1442695040888963407;
    return (state >> 33) % bound;
}

static int sometimes(int flag, unsigned once_in) { return draw(once_in) ? 0 : flag; }

// Prints a call with its result or its errno, and keeps both.
static long say(long result, const char *format, ...) {
    int error = errno;
    va_list arguments;
    va_start(arguments, format), vprintf(format, arguments), va_end(arguments);
    if (result == -1) printf(" fails with %d\n", error);
    else printf(" = %ld\n", result);
    return errno = error, result;
}

static char *fresh_bytes(int length) {
    for (int at = 0, first = draw(251); at < length; at++) buffer[at] = (first + at) % 251 + 1;
    return buffer;
}

static void say_bytes(const char *bytes, long length) {
    unsigned digest = 0;
    for (long at = 0; at < length; at++) digest = digest * 31 + bytes[at];
    if (length > 0) printf("  bytes %x\n", digest);
}

static int is_open(int fd) { return fcntl(fd, F_GETFD) != -1; }

// A descriptor, which is closed now and then.
static int some_fd(void) {
    int fd = FIRST + draw(LIMIT - FIRST);
    for (int tries = 0; tries < 6 && !is_open(fd); tries++) fd = FIRST + draw(LIMIT - FIRST);
    return fd;
}

// Closes descriptors until two are free.
static void make_room(void) {
    for (;;) {
        int free = 0, fd = some_fd();
        for (int other = FIRST; other < LIMIT; other++) free += !is_open(other);
        if (free >= 2) return;
        say(close(fd), "close(%d)", fd);
    }
}

static int type_of(int fd) {
    struct stat status;
    return fstat(fd, &status) ? 0 : status.st_mode & S_IFMT;
}

static void say_unread(int fd) {
    int count = 0;
    say(ioctl(fd, FIONREAD, &count) ?: (long)(unsigned)count, "FIONREAD(%d)", fd);
}

static void say_events(void) {
    struct pollfd entries[LIMIT - FIRST];
    for (int fd = FIRST; fd < LIMIT; fd++) entries[fd - FIRST] = (struct pollfd){fd, POLLIN | POLLOUT | POLLPRI | POLLRDHUP};
    printf("poll = %d:", poll(entries, COUNT(entries), 0));
    for (int at = 0; at < COUNT(entries); at++) entries[at].revents == POLLNVAL || printf(" %d:%x", entries[at].fd, entries[at].revents);
    printf("\n");
}

static void say_selected(void) {
    fd_set sets[3] = {0};
    for (int fd = FIRST; fd < LIMIT; fd++)
        if (is_open(fd)) FD_SET(fd, &sets[draw(3)]), FD_SET(fd, &sets[draw(2)]);
    int ready = select(LIMIT, &sets[0], &sets[1], &sets[2], &(struct timeval){0});
    say(ready, "select %lx %lx %lx", *(long *)&sets[0], *(long *)&sets[1], *(long *)&sets[2]);
}

// The events are sorted, because their order is not promised.
static void say_epoll_events(int epoll) {
    struct epoll_event found[64];
    int count = say(epoll_wait(epoll, found, COUNT(found), 0), "epoll_wait(%d)", epoll);
    unsigned long keys[64];
    for (int at = 0; at < count; at++) {
        int place = at;
        unsigned long key = found[at].data.u64 << 32 | found[at].events;
        for (; place > 0 && keys[place - 1] > key; place--) keys[place] = keys[place - 1];
        keys[place] = key;
    }
    for (int at = 0; at < count; at++) printf("  %ld:%x\n", keys[at] >> 32, (unsigned)keys[at]);
}

static void change_interest(int epoll, int fd, unsigned events) {
    int operation = PICK(EPOLL_CTL_ADD, EPOLL_CTL_ADD, EPOLL_CTL_ADD, EPOLL_CTL_MOD, EPOLL_CTL_MOD, EPOLL_CTL_DEL, 9);
    struct epoll_event event = {events, {.u64 = fd}};
    say(epoll_ctl(epoll, operation, fd, &event), "epoll_ctl(%d, %d, %d, %#x)", epoll, operation, fd, events);
}

// Moves a descriptor that the sequence needs throughout to a number that its steps leave alone.
static int set_aside(int fd) {
    int moved = fcntl(fd, F_DUPFD, 40);
    return close(fd), moved;
}

static volatile int broken_pipes;
static void count_broken_pipe(int signal) { broken_pipes++; }

int main(int count, char **words) {
    sigset_t none;
    sigemptyset(&none), sigprocmask(SIG_SETMASK, &none, 0), umask(022);
    for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
    for (int fd = FIRST; fd < 256; fd++) close(fd);
    for (long seed = atol(words[1]); seed <= atol(words[2]); seed++) {
        char folder[32];
        sprintf(folder, "%ld", seed), printf("sequence %ld\n", seed), fflush(stdout);
        pid_t child = fork();
        if (!child) {
            if (mkdir(folder, 0700) || chdir(folder)) exit(1);
            state = seed * 0x9e3779b97f4a7c15, signal(SIGPIPE, count_broken_pipe), alarm(300), prepare();
            for (int turn = 0; turn < STEPS; turn++) {
                step();
                if (broken_pipes) printf("  SIGPIPE\n"), broken_pipes = 0;
            }
            exit(0);
        }
        printf("status %d\n", status_of(child));
    }
    return fflush(stdout), DONE;
}
