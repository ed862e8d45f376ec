// Generates calls on pipes, named pipes, eventfds and epoll instances. No call waits.
#include "generate.h"
#include <sys/eventfd.h>

enum Kind { PIPE, COUNTER, EPOLL };
static enum Kind kinds[LIMIT];

static void create(void) {
    make_room();
    int ends[2], fd, flags = O_NONBLOCK | sometimes(O_CLOEXEC, 2), access = PICK(O_RDONLY, O_RDONLY, O_WRONLY, O_WRONLY, O_RDWR);
    const char *name = draw(4) ? "one" : "other";
    switch (draw(8)) {
    case 0: case 1:
        if (!say(pipe2(ends, flags | sometimes(O_APPEND, 12)), "pipe2")) printf("  %d %d\n", ends[0], ends[1]), kinds[ends[0]] = kinds[ends[1]] = PIPE;
        break;
    case 2: case 3: case 4:
        if ((fd = say(open(name, access | flags | sometimes(O_TRUNC, 5)), "open(%s, %d)", name, access)) >= 0) kinds[fd] = PIPE;
        break;
    case 5: flags |= sometimes(EFD_SEMAPHORE, 2), kinds[say(eventfd(draw(3), flags), "eventfd(%#o)", flags)] = COUNTER; break;
    case 6: {
        // Releases of Linux limit long chains of instances differently.
        int instances = 0;
        for (fd = FIRST; fd < LIMIT; fd++) instances += is_open(fd) && kinds[fd] == EPOLL;
        if (instances < 3) kinds[say(epoll_create1(flags & O_CLOEXEC), "epoll_create1")] = EPOLL;
        break;
    }
    case 7: draw(3) ? say(mkfifo(name, 0600), "mkfifo(%s)", name) : say(unlink(name), "unlink(%s)", name);
    }
}

static void prepare(void) { mkfifo("one", 0600), kinds[epoll_create1(0)] = EPOLL, create(), create(); }

static int unread(int fd) {
    int count = 0;
    return ioctl(fd, FIONREAD, &count), count;
}

static void put(int fd) {
    long length = PICK(0, 1, 8, 100, 4096, 5000);
    struct iovec parts[] = {{fresh_bytes(length), length / 2}, {buffer + length / 2, length - length / 2}};
    unsigned long value = PICK(0, 1, 1, 2, 5, -1, -2, -4);
    // Newer releases refuse more than 8 bytes for an eventfd. The simulation counts the room of a pipe in bytes and not in pages.
    if (kinds[fd] == COUNTER) say(write(fd, &value, PICK(8, 8, 8, 8, 4, 0)), "write(%d, %ld)", fd, value);
    else if (unread(fd) < 8000) say(draw(2) ? write(fd, buffer, length) : writev(fd, parts, 2), "write(%d, %ld bytes)", fd, length);
}

static void get(int fd) {
    long length = PICK(0, 1, 8, 8, 100, 4096, 20000);
    struct iovec parts[] = {{buffer, length / 2}, {buffer + length / 2, length - length / 2}};
    int is_vector = kinds[fd] == PIPE && draw(2);
    say_bytes(buffer, say(is_vector ? readv(fd, parts, 2) : read(fd, buffer, length), "read(%d, %ld)", fd, length));
}

// Fills a new pipe with whole pages, or passes packets through it.
static void use_new_pipe(void) {
    int ends[2], has_packets = draw(2);
    make_room(), pipe2(ends, O_NONBLOCK | (has_packets ? O_DIRECT : 0));
    for (int turn = 0; turn < 3; turn++) {
        long length = has_packets ? PICK(0, 1, 100, 4096, 5000) : 4096 * (1 + draw(12));
        say(write(ends[1], fresh_bytes(length), length), "write(new pipe %d, %ld)", has_packets, length);
    }
    for (int turn = 0; turn < 4; turn++) {
        long length = has_packets ? PICK(1, 50, 9000) : 4096 * (1 + draw(4));
        say_events(), say_bytes(buffer, say(read(ends[0], buffer, length), "read(new pipe, %ld)", length));
    }
    close(ends[0]), close(ends[1]);
}

static void misuse(int fd) {
    switch (draw(7)) {
    case 0: say(lseek(fd, 0, SEEK_CUR), "lseek(%d)", fd); break;
    case 1: say(pread(fd, buffer, 8, 0), "pread(%d)", fd); break;
    case 2: say(fsync(fd), "fsync(%d)", fd); break;
    case 3: if (kinds[fd] == PIPE) say(fallocate(fd, 0, 0, 1), "fallocate(%d)", fd), say(ftruncate(fd, 0), "ftruncate(%d)", fd); break;
    case 4: say(recv(fd, buffer, 8, 0), "recv(%d)", fd); break;
    case 5: say(fcntl(fd, F_GETPIPE_SZ), "F_GETPIPE_SZ(%d)", fd); break;
    case 6: say(fcntl(fd, F_GETFL), "F_GETFL(%d)", fd), say(fcntl(fd, F_GETFD), "F_GETFD(%d)", fd);
    }
}

static int some_epoll(void) {
    int fd = some_fd();
    for (int tries = 0; tries < 20 && kinds[fd] != EPOLL; tries++) fd = some_fd();
    return fd;
}

static void watch(int fd) {
    unsigned events = sometimes(EPOLLIN, 1 + draw(2)) | sometimes(EPOLLOUT, 2) | sometimes(EPOLLONESHOT, 4) | sometimes(EPOLLEXCLUSIVE, 10);
    // Releases of Linux disagree about the edges of pipes, so only writes to an eventfd are used as edges.
    if (kinds[fd] == COUNTER && draw(2)) events = EPOLLIN | EPOLLET;
    change_interest(some_epoll(), fd, events);
}

static void step(void) {
    int fd = some_fd(), copy;
    switch (draw(20)) {
    case 0: case 1: case 2: create(); break;
    case 3: say(close(fd), "close(%d)", fd); break;
    case 4: if (make_room(), (copy = say(dup(fd), "dup(%d)", fd)) >= 0) kinds[copy] = kinds[fd]; break;
    case 5: case 6: case 7: case 8: put(fd); break;
    case 9: case 10: case 11: get(fd); break;
    case 12: case 13: case 14: watch(fd); break;
    case 15: case 16: say_epoll_events(some_epoll()); break;
    case 17: if (kinds[fd] == PIPE) say_unread(fd); break;
    case 18: draw(4) ? say_selected() : use_new_pipe(); break;
    case 19: misuse(fd);
    }
    say_events();
}
