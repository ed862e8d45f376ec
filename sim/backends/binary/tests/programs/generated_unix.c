// Generates calls on Unix sockets of all three types, which also pass descriptors. No call waits.
#include "generate.h"
#include <sys/un.h>

// The write end of this pipe travels through the sockets. Sockets never do, because Linux collects their cycles at its leisure.
static int passed[2], epoll;

static void new_pipe(void) { pipe2(passed, O_NONBLOCK), passed[0] = set_aside(passed[0]), passed[1] = set_aside(passed[1]); }
static void prepare(void) { new_pipe(), epoll = set_aside(epoll_create1(0)); }

static int option(int fd, int name) {
    int value;
    return getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof value}) ?: value;
}

static void say_address(struct sockaddr_un *address, socklen_t length) { printf("  address %d '%s'\n", length, length > 2 ? address->sun_path : ""); }

static void create(void) {
    static int favourite;
    favourite = favourite ?: PICK(SOCK_STREAM, SOCK_STREAM, SOCK_SEQPACKET);
    make_room();
    int ends[2], type = draw(5) ? favourite : PICK(SOCK_STREAM, SOCK_SEQPACKET), fd, backlog = draw(3);
    struct sockaddr_un address = {AF_UNIX, {'a' + draw(2)}};
    if (!draw(3)) {
        type = draw(2) ? SOCK_DGRAM : type;
        socketpair(AF_UNIX, type | SOCK_NONBLOCK, 0, ends), printf("socketpair(%d) = %d %d\n", type, ends[0], ends[1]);
        return;
    }
    fd = say(socket(AF_UNIX, type | SOCK_NONBLOCK, 0), "socket(%d)", type);
    if (!draw(3)) {
        if (draw(3)) say(unlink(address.sun_path), "unlink(%s)", address.sun_path);
        say(bind(fd, (void *)&address, sizeof address), "bind(%d, %s)", fd, address.sun_path);
        if (draw(5)) say(listen(fd, backlog), "listen(%d, %d)", fd, backlog);
    } else if (draw(6)) {
        say(connect(fd, (void *)&address, sizeof address), "connect(%d, %s)", fd, address.sun_path);
    }
}

static void put(int fd) {
    // The simulation charges its buffers differently, so they stay almost empty.
    static int writes;
    if (++writes > 35) return;
    int type = option(fd, SO_TYPE);
    struct sockaddr_un peer;
    // Releases of Linux disagree about the errno of a datagram socket that has lost its peer and is also shut down, and about
    // whether an empty message counts as unread when its receiver is closed.
    if (type == SOCK_DGRAM && getpeername(fd, (void *)&peer, &(socklen_t){sizeof peer})) return;
    long length = PICK(type == SOCK_SEQPACKET, 1, 10, 10, 100);
    int files = PICK(0, 0, 0, 1, 2, 3), flags = sometimes(MSG_NOSIGNAL, 2);
    union { struct cmsghdr header; char room[CMSG_SPACE(12)]; } control = {{CMSG_LEN(4 * files), SOL_SOCKET, SCM_RIGHTS}};
    for (int at = 0; at < files; at++) ((int *)CMSG_DATA(&control.header))[at] = draw(30) || type == SOCK_SEQPACKET ? passed[1] : 99;
    struct iovec part = {fresh_bytes(length), length};
    struct msghdr message = {0, 0, &part, 1, files ? &control : 0, files ? CMSG_SPACE(4 * files) : 0};
    // Releases of Linux disagree about SIGPIPE for sockets that carry messages.
    if (type != SOCK_STREAM) flags = MSG_NOSIGNAL;
    say(sendmsg(fd, &message, flags), "sendmsg(%d, %ld bytes, %d files, %#x)", fd, length, files, flags);
}

static void get(int fd) {
    long length = PICK(1, 5, 10, 50, 1000), room = PICK(0, CMSG_LEN(4), CMSG_SPACE(8), 64, 64);
    int flags = sometimes(MSG_PEEK, 4) | sometimes(MSG_TRUNC, 5) | sometimes(MSG_WAITALL, 5) | sometimes(MSG_CMSG_CLOEXEC, 3);
    if (!draw(4)) return say_bytes(buffer, say(read(fd, buffer, length - 1), "read(%d, %ld)", fd, length - 1));
    union { struct cmsghdr header; char room[64]; } control;
    struct sockaddr_un from = {0};
    struct iovec part = {buffer, length};
    struct msghdr message = {&from, sizeof from, &part, 1, &control, room};
    long got = say(recvmsg(fd, &message, flags), "recvmsg(%d, %ld, room %ld, %#x)", fd, length, room, flags);
    if (got < 0) return;
    say_bytes(buffer, got < length ? got : length), say_address(&from, message.msg_namelen);
    printf("  flags %#x, control %ld\n", message.msg_flags & (MSG_TRUNC | MSG_CTRUNC), message.msg_controllen);
    for (int at = 0; message.msg_controllen && CMSG_LEN(4 * at) < control.header.cmsg_len; at++) {
        int file = ((int *)CMSG_DATA(&control.header))[at];
        printf("  file %d, type %o, %d\n", file, type_of(file), fcntl(file, F_GETFD)), close(file);
    }
}

static void take_connection(void) {
    make_room();
    int fd = some_fd();
    for (int tries = 0; tries < 12 && option(fd, SO_ACCEPTCONN) != 1; tries++) fd = some_fd();
    struct sockaddr_un from = {0};
    socklen_t length = sizeof from;
    if (say(accept4(fd, (void *)&from, &length, SOCK_NONBLOCK), "accept(%d)", fd) >= 0) say_address(&from, length);
}

static void inspect(int fd) {
    struct sockaddr_un address = {AF_UNIX, {'a' + draw(2)}};
    socklen_t length = sizeof address;
    switch (draw(7)) {
    case 0: say(getsockname(fd, (void *)&address, &length), "getsockname(%d)", fd) || (say_address(&address, length), 0); break;
    case 1: say(getpeername(fd, (void *)&address, &length), "getpeername(%d)", fd) || (say_address(&address, length), 0); break;
    case 2: say(option(fd, SO_ERROR), "SO_ERROR(%d)", fd); break;
    case 3: say_unread(fd); break;
    case 4: say(listen(fd, 1), "listen(%d, 1)", fd); break;
    case 5: if (option(fd, SO_TYPE) != SOCK_DGRAM) say(connect(fd, (void *)&address, length), "connect(%d, %s)", fd, address.sun_path); break;
    case 6: say_selected();
    }
}

// The pipe ends once no message holds its write end any more.
static void check_passed(void) {
    close(passed[1]), say(read(passed[0], buffer, 1), "read(passed pipe)"), close(passed[0]), new_pipe();
}

static void step(void) {
    int fd = some_fd(), how = PICK(SHUT_RD, SHUT_WR, SHUT_WR, SHUT_RDWR, 7);
    switch (draw(24)) {
    case 0: case 1: case 2: create(); break;
    case 3: case 4: take_connection(); break;
    case 5: say(close(fd), "close(%d)", fd); break;
    case 6: say(shutdown(fd, how), "shutdown(%d, %d)", fd, how); break;
    case 7: case 8: case 9: case 10: case 11: case 12: put(fd); break;
    case 13: case 14: case 15: case 16: case 17: get(fd); break;
    case 18: case 19: case 20: inspect(fd); break;
    case 21: change_interest(epoll, fd, EPOLLIN | sometimes(EPOLLOUT, 3) | sometimes(EPOLLRDHUP, 2) | sometimes(EPOLLONESHOT, 4)); break;
    case 22: say_epoll_events(epoll); break;
    case 23: check_passed();
    }
    say_events();
}
