// Generates calls on TCP and UDP sockets. Packets go only to loopback ports that the sequence holds at that moment.
#include "generate.h"
#include <sched.h>

enum Kind { FRESH, LISTENER, STREAM, DATAGRAM };
// Each socket has an id of its own, by which a UDP socket notices that its peer was closed.
static struct Socket { enum Kind kind; int id, writes, peer, peer_id; } sockets[64];
// These stay open throughout. The two `deaf` ones are bound, but refuse everything.
static int echo, deaf_tcp, deaf_udp, epoll;

static struct sockaddr_in address_of(int fd) {
    struct sockaddr_in address = {0};
    if (getsockname(fd, (void *)&address, &(socklen_t){sizeof address}) || !address.sin_port) exit(2);
    return address;
}

static int connect_to(int fd, int other) {
    struct sockaddr_in address = address_of(other);
    return connect(fd, (void *)&address, sizeof address);
}

static int bound(int type) {
    int fd = socket(AF_INET, type, 0);
    if (bind(fd, (void *)&(struct sockaddr_in){AF_INET, 0, {htonl(INADDR_LOOPBACK)}}, sizeof(struct sockaddr_in))) exit(2);
    return fd;
}

// Waits until all packets and their answers have arrived. Loopback has one queue for each core, and this process stays on one
// core, so a datagram to itself arrives after everything that was sent before it.
static void settle(void) {
    for (int round = 0; round < 4; round++) send(echo, "", 1, 0), recv(echo, &(char){0}, 1, 0);
}

static void prepare(void) {
    cpu_set_t cores = {0};
    CPU_SET(sched_getcpu(), &cores);
    sched_setaffinity(0, sizeof cores, &cores);
    echo = set_aside(bound(SOCK_DGRAM)), connect_to(echo, echo), epoll = set_aside(epoll_create1(0));
    deaf_tcp = set_aside(bound(SOCK_STREAM)), deaf_udp = set_aside(bound(SOCK_DGRAM)), connect_to(deaf_udp, echo);
}

static int note(int fd, enum Kind kind) {
    if (fd < 0) return fd;
    // With Nagle's algorithm, bytes would wait for a delayed acknowledgement.
    if (kind != DATAGRAM) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    static int last_id;
    sockets[fd] = (struct Socket){kind, ++last_id};
    return fd;
}

static int find(enum Kind kind) {
    for (int tries = 0; tries < 30; tries++) {
        int fd = some_fd();
        if (is_open(fd) && sockets[fd].kind == kind) return fd;
    }
    return -1;
}

static void take_connection(int listener) { note(say(accept4(listener, 0, 0, SOCK_NONBLOCK), "accept(%d)", listener), STREAM); }

static void dial(void) {
    int listener = find(LISTENER), to = listener < 0 || !draw(8) ? deaf_tcp : listener, waits = draw(2);
    int fd = note(socket(AF_INET, SOCK_STREAM | (waits ? 0 : SOCK_NONBLOCK), 0), STREAM);
    int again = !draw(4);
    say(connect_to(fd, to), "connect(%d, %d, waits %d)", fd, to, waits), fcntl(fd, F_SETFL, O_NONBLOCK), settle();
    if (again) say(connect_to(fd, to), "connect(%d) again", fd), settle();
    if (to == deaf_tcp && waits != again) sockets[fd].kind = FRESH;
    if (to == listener && draw(4)) take_connection(listener);
}

static void create(void) {
    static int datagrams = -1;
    if (datagrams < 0) datagrams = !draw(3);
    make_room();
    if (datagrams && draw(3)) {
        say(note(bound(SOCK_DGRAM | SOCK_NONBLOCK), DATAGRAM), "UDP socket");
    } else if (find(LISTENER) < 0) {
        int fd = note(bound(SOCK_STREAM | SOCK_NONBLOCK), LISTENER);
        say(listen(fd, 100), "listen(%d)", fd);
    } else if (!draw(10)) {
        say(note(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), FRESH), "TCP socket");
    } else {
        dial();
    }
}

static void put_datagram(int fd, long length) {
    int to = draw(5) ? find(DATAGRAM) : deaf_udp, peer = sockets[fd].peer;
    if (to < 0) return;
    struct sockaddr_in address = address_of(to);
    if (!draw(4)) {
        say(connect_to(fd, to), "connect(%d, %d)", fd, to);
        sockets[fd].peer = to, sockets[fd].peer_id = sockets[to].id;
    } else if (draw(2)) {
        say(sendto(fd, buffer, length, MSG_NOSIGNAL, (void *)&address, sizeof address), "sendto(%d, %ld, %d)", fd, length, to);
    } else if (!peer || is_open(peer) && sockets[peer].id == sockets[fd].peer_id) {
        say(send(fd, buffer, length, MSG_NOSIGNAL), "send(%d, %ld)", fd, length);
    }
}

static void put(int fd) {
    long length = PICK(0, 1, 10, 10, 100, 2000);
    int flags = sometimes(MSG_NOSIGNAL, 2);
    fresh_bytes(length);
    if (is_open(fd) && sockets[fd].kind == DATAGRAM) put_datagram(fd, draw(20) ? length : 65508);
    // More packets than the first congestion window would wait for a delayed acknowledgement.
    else if (++sockets[fd].writes <= 8) say(flags ? send(fd, buffer, length, flags) : write(fd, buffer, length), "send(%d, %ld, %#x)", fd, length, flags);
}

static void get(int fd) {
    long length = PICK(1, 5, 50, 5000, 5000);
    int flags = sometimes(MSG_PEEK, 4) | sometimes(MSG_TRUNC, 6) | sometimes(MSG_WAITALL, 6);
    if (!draw(3)) return say_bytes(buffer, say(read(fd, buffer, length - 1), "read(%d, %ld)", fd, length - 1));
    struct sockaddr_in from;
    struct iovec part = {memset(buffer, 0, length), length};
    struct msghdr message = {&from, sizeof from, &part, 1};
    long got = say(recvmsg(fd, &message, flags), "recvmsg(%d, %ld, %#x)", fd, length, flags);
    if (got >= 0) say_bytes(buffer, got < length ? got : length), printf("  flags %#x, address %d\n", message.msg_flags, message.msg_namelen);
}

static void inspect(int fd) {
    struct sockaddr_in address;
    int value;
    switch (draw(7)) {
    case 0: say(getpeername(fd, (void *)&address, &(socklen_t){sizeof address}), "getpeername(%d)", fd); break;
    case 1: say(getsockopt(fd, SOL_SOCKET, SO_ERROR, &value, &(socklen_t){sizeof value}) ?: value, "SO_ERROR(%d)", fd); break;
    case 2: say_unread(fd); break;
    case 3: make_room(), take_connection(fd); break;
    case 4: say(setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)), "SO_LINGER(%d)", fd); break;
    case 5: say_selected(); break;
    case 6: make_room(), take_connection(find(LISTENER));
    }
}

static void shut(int fd) {
    int how = PICK(SHUT_RD, SHUT_WR, SHUT_WR, SHUT_WR, SHUT_RDWR, 7);
    // Linux remembers a failed shutdown of a TCP socket that has no connection, and the simulation does not.
    if (sockets[fd].kind == FRESH) return;
    // A listener that stops listening gives up its port.
    if (!say(shutdown(fd, how), "shutdown(%d, %d)", fd, how) && sockets[fd].kind == LISTENER && how != SHUT_WR) sockets[fd].kind = FRESH;
}

static void step(void) {
    int fd = some_fd();
    switch (draw(24)) {
    case 0: case 1: case 2: create(); break;
    case 3: case 4: say(close(fd), "close(%d)", fd); break;
    case 5: case 6: shut(fd); break;
    case 7: case 8: case 9: case 10: case 11: case 12: put(fd); break;
    case 13: case 14: case 15: case 16: case 17: get(fd); break;
    case 18: case 19: case 20: case 21: inspect(fd); break;
    case 22: change_interest(epoll, fd, EPOLLIN | sometimes(EPOLLOUT, 3) | sometimes(EPOLLRDHUP, 2) | sometimes(EPOLLONESHOT, 4)); break;
    case 23: say_epoll_events(epoll);
    }
    settle(), say_events();
}
