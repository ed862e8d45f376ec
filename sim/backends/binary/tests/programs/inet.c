#include "check.h"
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/sendfile.h>

static struct sockaddr_in at, other;
static socklen_t size;
static int listener;

static int option(int fd, int level, int name) {
    int value;
    return getsockopt(fd, level, name, &value, &(socklen_t){4}) ?: value;
}

static int bound(int type) {
    int fd = socket(AF_INET, type, 0);
    at = (struct sockaddr_in){AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    T(bind(fd, (void *)&at, size = sizeof at) ?: getsockname(fd, (void *)&at, &size) ?: size);
    return fd;
}

static void pair(int *client, int *server) {
    T(connect(*client = socket(AF_INET, SOCK_STREAM, 0), (void *)&at, size));
    *server = OK(accept4(listener, (void *)&other, &size, SOCK_NONBLOCK));
}

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    int client, server, one = 1;
    T(socket(AF_INET, 99, 0));
    T(socket(AF_INET, SOCK_STREAM, IPPROTO_UDP));
    T(listen(1, 1));
    listener = bound(SOCK_STREAM | SOCK_NONBLOCK);
    T(bind(listener, (void *)&at, size));
    client = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    T(bind(client, (void *)&at, size));
    T(bind(client, (void *)&at, 3));
    T(read(client, buffer, 1));
    T(write(client, "x", 1));
    T(events(client, 0));
    T(shutdown(client, SHUT_RDWR));
    client = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    T(connect(client, (void *)&at, size));
    T(events(client, 5000));
    T(option(client, SOL_SOCKET, SO_ERROR));
    T(option(client, SOL_SOCKET, SO_ERROR));
    T(connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&at, size));
    T(accept(listener, 0, 0));
    T(listen(listener, 8));
    T(accept(listener, 0, 0));
    T(option(listener, SOL_SOCKET, SO_ACCEPTCONN));
    T(getpeername(listener, (void *)&other, &size));
    T(ioctl(listener, FIONBIO, &(int){0}));

    pair(&client, &server);
    T(connect(client, (void *)&at, size));
    T(getpeername(client, (void *)&other, &size) ?: other.sin_port == at.sin_port);
    T(option(server, SOL_SOCKET, SO_TYPE));
    T(setsockopt(server, IPPROTO_TCP, TCP_NODELAY, &one, 4) ?: option(server, IPPROTO_TCP, TCP_NODELAY));
    T(setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &one, 4));
    T(setsockopt(server, SOL_SOCKET, SO_KEEPALIVE, &one, 1));
    T(setsockopt(server, IPPROTO_TCP, TCP_KEEPIDLE, &(int){0}, 4));
    T(setsockopt(server, IPPROTO_TCP, TCP_KEEPCNT, &(int){3}, 4) ?: option(server, IPPROTO_TCP, TCP_KEEPCNT));
    T(setsockopt(server, SOL_SOCKET, SO_SNDBUF, &(int){50000}, 4) ?: option(server, SOL_SOCKET, SO_SNDBUF));
    T(setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 9000}, 16));
    T(read(client, buffer, 1));
    T(setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0}, 16));
    T(recv(client, buffer, 1, MSG_DONTWAIT));
    // Enough rounds for the fast path to take over, and then its bad pointers.
    long total = 0;
    for (int round = 0; round < 50; round++) {
        total += write(server, "ab", 2) + writev(server, (struct iovec[]){{"c", 1}, {"de", 2}}, 2) + send(server, "f", 1, MSG_NOSIGNAL);
        for (int got = 0, length; got < 6; got += length) total += length = round % 2 ? read(client, buffer + got, 4) : recv(client, buffer + got, 99, 0);
        total += read(server, buffer + 9, 9);
    }
    TEXT(buffer, T(total) * 0 + 6);
    T(write(server, BAD, 5));
    T(writev(server, BAD, 1));
    T(write(server, "x", 1) * events(client, 5000));
    T(read(client, BAD, 1));
    T(recv(client, buffer, 9, MSG_PEEK));
    T(sendmsg(server, &(struct msghdr){.msg_iov = &(struct iovec){"yz", 2}, .msg_iovlen = 1}, 0));
    TEXT(buffer, T(recv(client, buffer, 3, MSG_WAITALL)));
    T(shutdown(server, SHUT_WR));
    T(shutdown(server, 9));
    T(write(server, "x", 1));
    T(events(client, 5000));
    T(read(client, buffer, 9));
    T(close(client) ?: events(server, 5000));

    // Closing with unread bytes resets the connection.
    pair(&client, &server);
    T(write(client, "x", 1) * events(server, 5000));
    T(close(server) ?: events(client, 5000));
    T(read(client, buffer, 9));
    T(read(client, buffer, 9));
    T(send(client, "x", 1, MSG_NOSIGNAL));
    pair(&client, &server);
    T(setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, 8) ?: close(server) ?: read(client, buffer, 9));

    // A blocking write of more than the buffers hold.
    static char large[16 << 20];
    pair(&client, &server);
    pid_t child = fork();
    if (!child) _exit(write(client, large, sizeof large) != sizeof large);
    T(close(client) ?: fcntl(server, F_SETFL, 0));
    total = 0;
    for (long length; (length = read(server, buffer, sizeof buffer)) > 0;) total += length;
    T(total + status_of(child));

    // A corked socket keeps small writes, and `connect` with AF_UNSPEC resets the connection.
    pair(&client, &server);
    T(option(client, IPPROTO_TCP, TCP_NODELAY) * 10 + option(client, IPPROTO_TCP, TCP_QUICKACK));
    T(setsockopt(client, IPPROTO_TCP, TCP_QUICKACK, &(int){0}, 4) ?: option(client, IPPROTO_TCP, TCP_QUICKACK));
    T(setsockopt(client, IPPROTO_TCP, TCP_LINGER2, &(int){-5}, 4) ?: option(client, IPPROTO_TCP, TCP_LINGER2) < 0);
    T(setsockopt(client, IPPROTO_TCP, TCP_CORK, &(int){1}, 4) ?: write(client, "x", 1));
    T(ioctl(client, TIOCOUTQ, &one) ?: one);
    T(setsockopt(client, IPPROTO_TCP, TCP_CORK, &(int){0}, 4) ?: events(server, 5000));
    T(send(client, "y", 1, MSG_MORE) + read(server, buffer, 1) + events(server, 5000) * read(server, buffer, 9));
    T(connect(client, &(struct sockaddr){AF_UNSPEC}, 16) ?: events(server, 5000));
    T(read(server, buffer, 9));
    T(connect(client, (void *)&at, size) ?: write(client, "z", 1));
    TEXT(buffer, T(read(accept(listener, 0, 0), buffer, 9)));

    // With SO_LINGER, the last `close` waits for a peer that does not read.
    pair(&client, &server);
    while (send(client, large, 1 << 16, MSG_DONTWAIT) > 0) {}
    double began = seconds(CLOCK_MONOTONIC);
    T(setsockopt(client, SOL_SOCKET, SO_LINGER, &(struct linger){1, 1}, 8) ?: close(client));
    T(seconds(CLOCK_MONOTONIC) - began > 0.9);
    pair(&client, &server);
    T(setsockopt(client, SOL_SOCKET, SO_LINGER, &(struct linger){1, 100000}, 8) ?: close(dup(client)) ?: write(client, "x", 1));
    T(close(client) ?: read(server, buffer, 9));

    T(listen(listener = bound(SOCK_STREAM), 1));
    T(setsockopt(listener, IPPROTO_TCP, TCP_DEFER_ACCEPT, &(int){20}, 4) ?: option(listener, IPPROTO_TCP, TCP_DEFER_ACCEPT));
    T(connect(client = socket(AF_INET, SOCK_STREAM, 0), (void *)&at, size) ?: events(listener, 50));
    T(write(client, "x", 1) * events(listener, 5000));

    T(listen(listener = bound(SOCK_STREAM), 1));
    pair(&client, &server);
    int file = open("sent", O_RDWR | O_CREAT, 0600);
    off_t from = 2;
    T(pwrite(file, "from a file", 11, 0));
    T(sendfile(client, file, &from, 4) * 100 + lseek(file, 0, SEEK_CUR));
    T(from);
    T(sendfile(client, file, 0, 99) ?: -2);
    T(sendfile(client, file, 0, 99));
    T(sendfile(client, file, BAD, 1));
    T(close(client) ?: fcntl(server, F_SETFL, 0));
    TEXT(buffer, recv(server, buffer, 99, MSG_WAITALL));
    if (!(child = fork())) usleep(20000), _exit(shutdown(listener, SHUT_RD));
    T(accept(listener, 0, 0));
    T(status_of(child));
    T(connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&at, size));

    server = bound(SOCK_DGRAM), client = socket(AF_INET, SOCK_DGRAM, 0);
    T(listen(server, 1));
    T(write(client, "x", 1));
    T(sendto(client, large, 70000, 0, (void *)&at, size));
    T(sendto(client, "datagram", 8, 0, (void *)&at, size));
    T(recv(server, buffer, 2, MSG_PEEK | MSG_TRUNC));
    T(ioctl(server, FIONREAD, &one) ?: one);
    struct msghdr message = {&other, sizeof other, &(struct iovec){buffer, 4}, 1};
    T(recvmsg(server, &message, 0) * 1000 + message.msg_flags);
    T(connect(server, (void *)&other, size));
    struct mmsghdr many[2] = {{{.msg_iov = &(struct iovec){buffer, 3}, .msg_iovlen = 1}}, {{.msg_iov = &(struct iovec){buffer, 5}, .msg_iovlen = 1}}};
    T(sendmmsg(server, many, 2, 0) * 10 + many[1].msg_len);
    T(recvfrom(client, buffer, 9, 0, (void *)&other, &size) + (other.sin_port == at.sin_port));
    T(recvmmsg(client, many + 1, 1, 0, 0) * 10 + many[1].msg_len);

    // The hop limit comes from a control message, and the traffic class from an option.
    struct { struct cmsghdr header; int value; } fields[2] = {{{CMSG_LEN(4), IPPROTO_IP, IP_TTL}, 7}};
    message = (struct msghdr){0, 0, &(struct iovec){buffer, 1}, 1, fields, sizeof *fields};
    T(setsockopt(client, IPPROTO_IP, IP_RECVTTL, &(int){1}, 4) ?: setsockopt(client, IPPROTO_IP, IP_RECVTOS, &(int){1}, 4));
    T(setsockopt(server, IPPROTO_IP, IP_TOS, &(int){16}, 4) ?: sendmsg(server, &message, 0));
    fields[0].value = 256;
    T(sendmsg(server, &message, 0));
    message.msg_controllen = sizeof fields;
    T(recvmsg(client, &message, 0));
    T(fields[0].value * 10000 + fields[1].value * 100 + fields[1].header.cmsg_len);

    // Only a connected socket hears of a closed port, and only once.
    T(close(server) ?: sendto(client, "x", 1, 0, (void *)&at, size) + events(client, 20));
    T(connect(client, (void *)&at, size) ?: write(client, "x", 1) * events(client, 5000));
    T(recv(client, buffer, 9, MSG_DONTWAIT));
    T(recv(client, buffer, 9, MSG_DONTWAIT));
    T(write(client, "x", 1) * events(client, 5000));
    T(write(client, "x", 1));

    struct ifaddrs *list;
    int loopbacks = 0;
    T(getifaddrs(&list));
    for (; list; list = list->ifa_next) loopbacks += list->ifa_addr && list->ifa_addr->sa_family == AF_INET && !strcmp(list->ifa_name, "lo");
    T(loopbacks);
    T(if_nametoindex("lo"));
    T(if_nametoindex("none"));
    return DONE;
}
