// Holds each kind of state that `fork` alone would lose or share, and prints it once a second.
#include "check.h"
#include "cpu.h"
#include <linux/futex.h>
#include <sys/random.h>
#include <sys/shm.h>

#define RW (PROT_READ | PROT_WRITE)

static __thread int own;
static __thread char *signal_stack;
static int futex;

static void on_signal(int number) {
    char here;
    own += &here > signal_stack && &here < signal_stack + 65536;
}

static void *worker(void *number) {
    sigaltstack(&(stack_t){.ss_sp = signal_stack = malloc(65536), .ss_size = 65536}, 0);
    SET_ROUNDING((long)number);
    for (;;) {
        syscall(SYS_futex, &futex, FUTEX_WAIT_PRIVATE, 0, 0);
        raise(SIGUSR1);
        dprintf(1, "thread %ld: %d signals on its stack, mode %d\n", (long)number, own, ROUNDING());
    }
}

static void *counter(void *is_private) {
    int file = open("mapped", O_RDWR | O_CREAT, 0600), deleted = open("deleted", O_RDWR | O_CREAT, 0600);
    ftruncate(file, 1 << 30), ftruncate(deleted, 4096), unlink("deleted");
    int *shared[] = {mmap(0, 1 << 30, RW, MAP_SHARED, file, 0), mmap(0, 4096, RW, MAP_SHARED, deleted, 0),
                     mmap(0, 1 << 30, RW, MAP_SHARED | MAP_ANONYMOUS, -1, 0), shmat(shmget(IPC_PRIVATE, 4096, 0600), 0, 0)};
    int *view = mmap(0, 8192, RW, MAP_PRIVATE, file, 0), *special = mmap(0, 8192, RW, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (is_private) view[1024] = 1;
    madvise(special, 4096, MADV_WIPEONFORK), madvise(special + 1024, 4096, MADV_DONTFORK);
    if (!fork())
        for (;; sleep(1))
            for (int i = 0; i < 4; i++) ++*shared[i];
    usleep(500000);
    for (int round = 1; round <= 8; round++, sleep(1)) {
        int stored, status, random;
        special[0]++, special[1024]++;
        if (!fork()) _exit(special[0]);
        wait(&status), pread(file, &stored, 4, 0), getrandom(&random, 4, 0);
        dprintf(1, "counts %d %d %d %d %d %d %d %d, wiped %d\n", *shared[0], *shared[1], *shared[2], *shared[3], *view, stored,
                special[0], special[1024], status);
        dprintf(1, "random %d\n", random);
        syscall(SYS_futex, &futex, FUTEX_WAKE_PRIVATE, 2);
    }
    exit(DONE);
}

int main(int count, char **words) {
    pthread_t thread;
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_ONSTACK}, 0);
    for (long number = 1; number <= 2; number++) pthread_create(&thread, 0, worker, (void *)number);
    pthread_create(&thread, 0, counter, words[1]);
    syscall(SYS_exit, 0);
}
