#include "check.h"
#include <sys/eventfd.h>
#include <sys/select.h>

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    int ends[2], number;
    T(pipe2(BAD, 0));
    T(pipe2(ends, 1));
    T(pipe2(ends, O_NONBLOCK | O_CLOEXEC));
    T(fcntl(ends[0], F_GETFD));
    T(fcntl(ends[1], F_GETFL));
    T(dup2(ends[1], 40));
    T(fcntl(40, F_GETFD));
    T(dup3(40, 40, 0));
    T(dup2(99, 41));
    T(fcntl(40, F_DUPFD_CLOEXEC, 40));
    T(ioctl(41, FIONCLEX) ?: fcntl(41, F_GETFD));
    T(close(dup(41)));
    T(syscall(SYS_close_range, 40, 50, 0));
    T(fcntl(41, F_SETFD, 1));
    T(read(ends[0], buffer, 9));
    T(read(ends[1], buffer, 9));
    T(lseek(ends[0], 0, SEEK_CUR));
    T(pread(ends[0], buffer, 1, 0));
    T(fsync(ends[0]));
    T(isatty(ends[0]));
    T(events(ends[0], 0));
    T(events(ends[1], 0));
    T(events(99, 0));
    T(fcntl(ends[0], F_GETPIPE_SZ));
    T(write(ends[1], buffer, sizeof buffer));
    T(write(ends[1], "x", 1));
    T(events(ends[1], 0));
    T(ioctl(ends[0], FIONREAD, &number) ?: number);
    T(read(ends[0], buffer, sizeof buffer));

    int epoll = OK(epoll_create1(EPOLL_CLOEXEC)), counter = OK(eventfd(0, EFD_NONBLOCK));
    struct epoll_event level = {EPOLLIN, {.u64 = 1}}, edge = {EPOLLIN | EPOLLET, {.u64 = 2}}, found[4];
    struct epoll_event once = {EPOLLIN | EPOLLONESHOT, {.u64 = 3}};
    T(epoll_create(0));
    T(epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &level));
    T(epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &level));
    T(epoll_ctl(epoll, EPOLL_CTL_MOD, counter, &edge));
    T(epoll_ctl(epoll, EPOLL_CTL_ADD, epoll, &edge));
    T(epoll_ctl(epoll, EPOLL_CTL_ADD, creat("file", 0600), &edge));
    T(epoll_ctl(epoll, EPOLL_CTL_ADD, counter, &edge));
    T(epoll_wait(epoll, found, 0, 0));
    T(epoll_wait(counter, found, 4, 0));
    T(epoll_wait(epoll, found, 4, 5));
    T(write(ends[1], "ab", 2));
    T(eventfd_write(counter, 5));
    T(events(epoll, 0));
    T(epoll_wait(epoll, found, 4, -1));
    T(epoll_pwait(epoll, found, 4, -1, 0) * 10 + found[0].data.u64);
    T(eventfd_write(counter, 1));
    T(epoll_ctl(epoll, EPOLL_CTL_MOD, ends[0], &once));
    T(epoll_wait(epoll, found, 4, 0));
    T(epoll_wait(epoll, found, 4, 0));
    T(read(counter, buffer, 4));
    T(read(counter, buffer, 8) + buffer[0]);
    T(read(counter, buffer, 8));
    T(eventfd_write(counter, 1) ?: close(counter) ?: epoll_wait(epoll, found, 4, 0));
    T(epoll_ctl(epoll, EPOLL_CTL_DEL, ends[0], 0));
    T(read(eventfd(3, EFD_SEMAPHORE), buffer, 8) + buffer[0]);

    fd_set reads, writes;
    FD_ZERO(&reads);
    FD_ZERO(&writes);
    FD_SET(ends[0], &reads), FD_SET(ends[1], &writes);
    T(select(ends[1] + 1, &reads, &writes, 0, 0));
    T(read(ends[0], buffer, 9));
    struct timeval time = {0, 5000};
#ifdef SYS_select
    T(syscall(SYS_select, ends[0] + 1, &reads, 0, 0, &time) + FD_ISSET(ends[0], &reads) + time.tv_usec);
#endif
    FD_SET(60, &reads);
    T(pselect(61, &reads, 0, 0, 0, 0));
    T(ppoll(0, 0, &(struct timespec){0, 1000}, 0));
    T(ppoll(0, 0, &(struct timespec){0, -1}, 0));
    T(poll(BAD, 1, 0));
    T(close(ends[1]) ?: events(ends[0], 0));
    T(read(ends[0], buffer, 9));
    T(pipe(ends) ?: close(ends[0]) ?: events(ends[1], 0));
    T(write(ends[1], "x", 1));

    // A blocking write returns only when all is written.
    static char large[1 << 20];
    {
        // A shell sleeps by reading a pipe that it has reopened as a writer too.
        int ends[2];
        char path[32];
        struct stat status;
        T(pipe(ends) ?: close(ends[1]));
        snprintf(path, sizeof path, "/proc/self/fd/%d", ends[0]);
        int both = open(path, O_RDWR | O_NONBLOCK);
        T(read(both, path, 1));
        T(write(both, "a", 1) + read(ends[0], path, 1));
        T(fstat(both, &status) ?: status.st_mtime > 0);
        T(close(both) ?: read(ends[0], path, 1));
        close(ends[0]);
    }
    T(mkfifo("fifo", 0600));
    T(open("fifo", O_WRONLY | O_NONBLOCK));
    pid_t child = fork();
    if (!child) _exit(write(open("fifo", O_WRONLY), large, sizeof large) != sizeof large);
    long total = 0, length;
    for (int fifo = open("fifo", O_RDONLY); (length = read(fifo, buffer, 5000)) > 0;) total += length;
    T(total);
    T(status_of(child));
    return DONE;
}
