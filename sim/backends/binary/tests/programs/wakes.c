// Calls that wait, and what ends their waits. The results are the same whether or not a call has begun to wait by then.
#include "check.h"
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/un.h>

static int shared;
static void *shut_down(void *unused) { return usleep(20000), shutdown(shared, SHUT_RDWR), NULL; }
static void *drain(void *unused) { return usleep(20000), read(shared, &(long){0}, 8), NULL; }
static void *open_and_close(void *unused) { return usleep(20000), close(open("fifo", O_WRONLY)), unlink("fifo"), NULL; }

static pthread_t start(void *(*function)(void *)) {
    pthread_t thread;
    return pthread_create(&thread, 0, function, 0), thread;
}

static void shutdowns(void) {
    struct sockaddr_un name = {AF_UNIX, "listener"};
    int ends[2];
    shared = socket(AF_UNIX, SOCK_STREAM, 0), bind(shared, (void *)&name, sizeof name), listen(shared, 1);
    pthread_t thread = start(shut_down);
    T(accept(shared, 0, 0)), pthread_join(thread, 0);
    shared = socket(AF_INET, SOCK_DGRAM, 0), thread = start(shut_down);
    T(recv(shared, buffer, 1, 0)), pthread_join(thread, 0);
    socketpair(AF_UNIX, SOCK_DGRAM, 0, ends), shared = ends[0], thread = start(shut_down);
    T(recv(shared, buffer, 1, 0)), pthread_join(thread, 0);
}

static void counters_and_named_pipes(void) {
    shared = eventfd(5, 0);
    pthread_t thread = start(drain);
    T(write(shared, &(long){-2}, 8)), pthread_join(thread, 0);
    // The writer is gone again, and the name too, before the reader goes on.
    mkfifo("fifo", 0600), thread = start(open_and_close);
    int reader = OK(open("fifo", O_RDONLY));
    pthread_join(thread, 0), T(events(reader, 0)), T(read(reader, buffer, 1));
}

// A call that finds no free descriptor loses no connection and creates no file.
static void too_many_files(void) {
    struct sockaddr_un name = {AF_UNIX, "busy"};
    struct rlimit limit;
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    bind(listener, (void *)&name, sizeof name), listen(listener, 1), connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name);
    getrlimit(RLIMIT_NOFILE, &limit), setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, limit.rlim_max});
    T(accept(listener, 0, 0)), T(open("new", O_CREAT | O_WRONLY, 0600));
    setrlimit(RLIMIT_NOFILE, &limit);
    OK(accept(listener, 0, 0)), T(access("new", F_OK));
}

// Releases of Linux allow five or six epoll instances in a row.
static void chain_of_instances(void) {
    int inner = epoll_create(1), outer, length = 1;
    for (; length < 10 && !epoll_ctl(outer = epoll_create(1), EPOLL_CTL_ADD, inner, &(struct epoll_event){EPOLLIN}); length++) inner = outer;
    T(errno == ELOOP && (length == 5 || length == 6));
}

int main(void) {
    shutdowns(), counters_and_named_pipes(), too_many_files(), chain_of_instances();
    return DONE;
}
