// Makes the calls of a language's runtime that the fast path answers, in a random order and with some bad arguments.
#include "check.h"
#include <linux/futex.h>
#include <sys/eventfd.h>

static int futexes[3];

static void *waiter(void *number) {
    for (;;) syscall(SYS_futex, &futexes[(long)number % 2], FUTEX_WAIT_PRIVATE, 0, &(struct timespec){0, 3000000});
}

// Reads a file in pieces up to its end, and writes them elsewhere, which puts them into the digest.
static void read_pieces(int is_bad) {
    int file = open("long", O_RDWR | O_CREAT, 0600), piece = 1 + rand() % 300, got = 0, length;
    for (int at = 0; at < 5000; at++) buffer[at] = rand();
    pwrite(file, buffer, 5000, 0), memset(buffer, 0, 5000);
    char *mapped = rand() % 4 ? 0 : mmap(0, 5000, PROT_WRITE, MAP_SHARED, file, 0);
    while ((length = read(file, rand() % 50 ? buffer + got : BAD, piece))) {
        got += length < 0 ? 0 : length;
        if (mapped) mapped[got % 5000]++;
        if (rand() % 50 == 0) recv(file, buffer, 1, 0), lseek(file, 1, SEEK_CUR);
        if (is_bad && got > 2000) break;
    }
    close(file), read(file, buffer, 1), mapped && munmap(mapped, 5000), unlink("long");
    write(file = open("file", O_WRONLY | O_CREAT, 0600), buffer, got), close(file);
}

int main(void) {
    int file, epoll = epoll_create1(0), counter = eventfd(0, EFD_NONBLOCK);
    epoll_ctl(epoll, EPOLL_CTL_ADD, counter, &(struct epoll_event){EPOLLIN});
    pthread_t thread;
    for (long number = 0; number < 5; number++) pthread_create(&thread, 0, waiter, (void *)number);
    for (int turn = 0; turn < 4000; turn++) {
        int is_bad = rand() % 20 == 0;
        struct timespec before, after, span = {0, is_bad ? -1 : rand() % 200000};
        if (turn % 50 == 0) read_pieces(turn % 200 == 0);
        if (is_bad) syscall(SYS_futex, rand() % 2 ? BAD : futexes, FUTEX_WAIT_PRIVATE, 1, (void *[]){0, BAD, &span}[rand() % 3]);
        switch (rand() % 7) {
        case 0: syscall(SYS_futex, (char *)&futexes[rand() % 3] + is_bad, FUTEX_WAKE_PRIVATE, rand() % 4); break;
        case 1: epoll_wait(is_bad ? counter : epoll, (void *)buffer, rand() % 8, 0); break;
        case 2: rand() % 3 ? read(counter, is_bad ? BAD : buffer, 7 + rand() % 9) : eventfd_write(counter, 1 + is_bad); break;
        case 4: write(file = open("file", O_WRONLY | O_CREAT, 0600), buffer, 8), close(file), is_bad && close(file); break;
        case 3: gettid(), getpid(); break;
        default:
            for (int nap = 0; nap < 4; nap++) {
                clock_gettime(CLOCK_MONOTONIC, &before);
                int has_slept = !syscall(SYS_nanosleep, rand() % 50 ? &span : BAD, 0);
                clock_gettime(CLOCK_MONOTONIC, &after);
                long late = (after.tv_sec - before.tv_sec) * 1000000000 + after.tv_nsec - before.tv_nsec - span.tv_nsec;
                if (has_slept && (late < 50000 || late > 100000)) dprintf(1, "a sleep was %ld ns late\n", late);
            }
        }
    }
    // The sleeps have taken most of a second.
    if (clock() > CLOCKS_PER_SEC / 10) dprintf(1, "sleeps count as CPU time\n");
    return DONE;
}
