#include "check.h"
#include <linux/futex.h>
#include <semaphore.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static __thread int own;
static int turn, word, second;

static long futex(int *address, int operation, int value, void *time, int *other, int bits) {
    return syscall(SYS_futex, address, operation, value, time, other, bits);
}

static void *take_turns(void *number) {
    for (int round = 0; round < 50; round++, own++) {
        pthread_mutex_lock(&mutex);
        while (turn % 4 != (long)number) pthread_cond_wait(&changed, &mutex);
        turn++;
        pthread_cond_broadcast(&changed);
        pthread_mutex_unlock(&mutex);
    }
    return (void *)(long)(own + (gettid() != getpid()));
}

static void *sleep_on_word(void *unused) { return (void *)futex(&word, FUTEX_WAIT_BITSET_PRIVATE, 0, 0, 0, 2); }
static void *wait_forever(void *unused) { pause(); }

static void *outlive(void *first) {
    pthread_join(*(pthread_t *)first, 0);
    exit(9);
}

int main(void) {
    pthread_t threads[4];
    void *result;
    for (long at = 0; at < 4; at++) T(pthread_create(threads + at, 0, take_turns, (void *)at));
    for (long at = 0; at < 4; at++) T(pthread_join(threads[at], &result) ?: (long)result);
    T(turn);

    T(futex(&word, FUTEX_WAIT, 1, 0, 0, 0));
    T(futex(BAD, FUTEX_WAIT, 1, 0, 0, 0));
    T(futex((int *)(buffer + 1), FUTEX_WAIT, 1, 0, 0, 0));
    T(futex(&word, FUTEX_WAIT, 0, &(struct timespec){0, 1000}, 0, 0));
    T(futex(&word, FUTEX_WAIT, 0, &(struct timespec){-1, 0}, 0, 0));
    T(futex(&word, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, 0, &(struct timespec){1, 0}, 0, 1));
    T(futex(&word, FUTEX_WAKE_BITSET, 1, 0, 0, 0));
    T(futex(&word, FUTEX_WAKE, 1, 0, 0, 0));
    T(futex(&word, FUTEX_CMP_REQUEUE_PRIVATE, 0, (void *)1, &second, 5));
    pthread_create(threads, 0, sleep_on_word, 0);
    while (futex(&word, FUTEX_CMP_REQUEUE_PRIVATE, 0, (void *)1, &second, 0) == 0) sched_yield();
    T(futex(&word, FUTEX_WAKE_PRIVATE, 9, 0, 0, 0));
    T(futex(&second, FUTEX_WAKE_BITSET_PRIVATE, 9, 0, 0, 1));
    T(futex(&second, FUTEX_WAKE_BITSET_PRIVATE, 9, 0, 0, 2));
    T(pthread_join(threads[0], &result) ?: (long)result);

    pthread_create(threads, 0, wait_forever, 0);
    T(pthread_cancel(threads[0]) ?: pthread_join(threads[0], &result) ?: result == PTHREAD_CANCELED);
    pthread_attr_t attributes;
    size_t size;
    T(pthread_getattr_np(pthread_self(), &attributes) ?: pthread_attr_getstack(&attributes, &result, &size));
    T((char *)result < (char *)&size && (char *)&size < (char *)result + size);

    sem_t *shared = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    sem_init(shared, 1, 0);
    pid_t child = fork();
    if (!child) _exit(usleep(2000) ?: sem_post(shared));
    T(sem_wait(shared) ?: status_of(child));
    if (!(child = fork())) {
        static pthread_t first;
        first = pthread_self();
        pthread_create(threads, 0, outlive, &first);
        pthread_exit(0);
    }
    T(status_of(child));
    return DONE;
}
