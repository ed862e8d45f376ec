#include "check.h"
#include "cpu.h"
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/times.h>

// MySQL looks for the resolution of a clock with such pairs of readings.
static int mostly_advances(clockid_t clock) {
    int advances = 0;
    for (int pair = 0; pair < 100; pair++) {
        struct timespec first, second;
        clock_gettime(clock, &first);
        clock_gettime(clock, &second);
        advances += first.tv_nsec != second.tv_nsec;
    }
    return advances > 50;
}

int main(void) {
    struct timespec now;
    struct timeval day;
    for (int clock = 0; clock <= 7; clock++) T(clock_gettime(clock, &now) ?: clock_getres(clock, &now));
    T(clock_gettime(99, &now));
    T(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, BAD));
    double wall = seconds(CLOCK_REALTIME), begun = seconds(CLOCK_MONOTONIC);
    T(gettimeofday(&day, 0) ?: day.tv_usec < 1000000 && day.tv_sec + day.tv_usec / 1e6 - wall < 5 && day.tv_sec + 1 > wall);
    T(syscall(SYS_gettimeofday, &day, 0) ?: labs(day.tv_sec - time(0)) < 5);
#ifdef SYS_time
    T(labs(syscall(SYS_time, 0) - (long)wall) < 5);
#endif
    T(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now) ?: now.tv_sec + now.tv_nsec / 1e9 >= begun);
    T(nanosleep(&(struct timespec){0, 1000000000}, 0));
    T(syscall(SYS_nanosleep, &(struct timespec){0, 20000000}, 0) ?: seconds(CLOCK_MONOTONIC) - begun >= 0.02);
    T(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &(struct timespec){1, 0}, 0));
    // A loop that only reads a clock must see it advance.
    unsigned long counter = COUNTER();
    while (seconds(CLOCK_MONOTONIC) < begun + 0.1) {}
    T(COUNTER() > counter);
    struct rusage usage;
    T(getrusage(RUSAGE_SELF, &usage));
    T(getrusage(9, &usage));
    OK(times(&(struct tms){0}));

    T(alarm(100));
    T(alarm(0) > 90);
    struct itimerval interval;
    T(setitimer(9, &(struct itimerval){0}, 0));
    T(getitimer(ITIMER_REAL, &interval) ?: interval.it_value.tv_usec);
    sigset_t set;
    siginfo_t info;
    sigemptyset(&set), sigaddset(&set, SIGUSR1), sigprocmask(SIG_BLOCK, &set, 0);
    timer_t timer;
    struct itimerspec periodic = {{0, 5000000}, {0, 1000000}}, setting;
    T(timer_create(99, 0, &timer));
    T(timer_create(CLOCK_MONOTONIC, &(struct sigevent){{42}, SIGUSR1, SIGEV_SIGNAL}, &timer));
    T(timer_settime(timer, 0, &periodic, 0));
    for (int round = 0; round < 2; round++) T(sigwaitinfo(&set, &info) * 1000 + info.si_value.sival_int + info.si_code);
    T(timer_gettime(timer, &setting) ?: setting.it_interval.tv_nsec);
    T(timer_delete(timer));
    T(syscall(SYS_timer_delete, 77));

    T(timerfd_create(CLOCK_PROCESS_CPUTIME_ID, 0));
    int file = OK(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK));
    unsigned long expired;
    T(read(file, &expired, 8));
    T(timerfd_settime(1, 0, &periodic, 0));
    T(timerfd_settime(file, 0, &periodic, 0) ?: usleep(20000) ?: read(file, &expired, 8) + (expired >= 4));
    T(timerfd_gettime(file, &setting) ?: setting.it_interval.tv_nsec);
    T(timerfd_settime(file, TFD_TIMER_ABSTIME, &(struct itimerspec){{0}, {0, 1}}, 0) ?: events(file, 5000));

    T(mostly_advances(CLOCK_THREAD_CPUTIME_ID));
    T(mostly_advances(CLOCK_PROCESS_CPUTIME_ID));
    return DONE;
}
