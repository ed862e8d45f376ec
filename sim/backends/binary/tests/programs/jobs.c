// Stopped processes, robust mutexes, priorities, and sendfile between files.
#include "check.h"
#include <sched.h>
#include <sys/resource.h>
#include <sys/sendfile.h>

static pthread_mutex_t *mutex;

static int news(pid_t child, int options) {
    int status = -2;
    return waitpid(child, &status, options) == -1 ? -1 : status;
}

static int state_of(pid_t child) {
    sprintf(buffer, "/proc/%d/stat", child);
    int file = open(buffer, O_RDONLY);
    buffer[read(file, buffer, 999)] = 0, close(file);
    return strrchr(buffer, ')')[2];
}

static void *lock_and_end(void *unused) { return (void *)(long)pthread_mutex_lock(mutex); }

static void stops(void) {
    int ends[2];
    siginfo_t info = {};
    // Whatever has started the test may ignore these.
    signal(SIGTSTP, SIG_DFL), signal(SIGTERM, SIG_DFL);
    pipe(ends);
    pid_t child = fork();
    if (!child) raise(SIGSTOP), write(ends[1], "x", 1), usleep(1000000), _exit(3);
    T(waitid(P_PID, child, &info, WSTOPPED | WNOWAIT) ?: info.si_code * 100 + info.si_status);
    T(news(child, WNOHANG));
    T(news(child, WUNTRACED));
    T(news(child, WUNTRACED | WNOHANG));
    T(state_of(child));
    T(events(ends[0], 50));
    T(kill(child, SIGCONT) ?: news(child, WCONTINUED));
    T(news(child, 0));
    T(waitpid(-1, 0, 0x100));

    // A signal that would end a stopped process waits for it to continue.
    if (!(child = fork())) for (;;) pause();
    T(setpgid(child, 0) ?: kill(child, SIGTSTP) ?: news(child, WUNTRACED));
    T(kill(child, SIGTERM) ?: usleep(50000) ?: news(child, WNOHANG));
    T(kill(child, SIGCONT) ?: news(child, 0));
    if (!(child = fork())) setsid(), raise(SIGTSTP), _exit(4);
    T(news(child, WUNTRACED));

    for (int polls = 0; polls < 2; polls++) {
        if (!(child = fork())) _exit((polls ? poll(0, 0, 3000) : epoll_wait(epoll_create(1), (void *)buffer, 1, 3000)) ? errno : 0);
        do usleep(100000);
        while (state_of(child) != 'S');
        kill(child, SIGSTOP), news(child, WUNTRACED), kill(child, SIGCONT);
        T(news(child, 0));
    }
}

static void robust_mutexes(int protocol) {
    pthread_mutexattr_t kind;
    pthread_t thread;
    int ends[2];
    mutex = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0), pipe(ends);
    pthread_mutexattr_init(&kind), pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
    T(pthread_mutexattr_setprotocol(&kind, protocol));
    pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST), pthread_mutex_init(mutex, &kind);
    for (int way = 0; way < 4; way++) {
        if (!fork()) {
            pthread_mutex_lock(mutex), write(ends[1], "x", 1), usleep(20000);
            if (way == 0) raise(SIGKILL);
            if (way == 3) pthread_mutex_unlock(mutex);
            if (way == 1) execl("/bin/true", "true", NULL);
            _exit(0);
        }
        read(ends[0], buffer, 1);
        T(pthread_mutex_lock(mutex));
        pthread_mutex_consistent(mutex), pthread_mutex_unlock(mutex), wait(0);
    }
    pthread_create(&thread, 0, lock_and_end, 0), pthread_join(thread, 0);
    T(pthread_mutex_trylock(mutex));
    T(pthread_mutex_unlock(mutex) ?: pthread_mutex_lock(mutex));
    T(syscall(SYS_set_robust_list, buffer, 1));
}

static void priorities(void) {
    cpu_set_t none = {};
    T(sched_get_priority_min(SCHED_FIFO) * 1000 + sched_get_priority_max(SCHED_RR));
    T(sched_get_priority_max(77));
    T(sched_getscheduler(-1));
    T(sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){5}));
    T(sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0}) ?: sched_getscheduler(0));
    T(sched_setaffinity(0, sizeof none, &none));
    T(sched_getaffinity(-1, sizeof none, &none));
    T(setpriority(PRIO_PROCESS, 0, 30) ?: getpriority(PRIO_PROCESS, 0));
    pid_t child = fork();
    if (!child) _exit(getpriority(PRIO_PROCESS, 0));
    T(status_of(child));
}

int main(void) {
    stops(), robust_mutexes(PTHREAD_PRIO_NONE), robust_mutexes(PTHREAD_PRIO_INHERIT), priorities();
    int from = open("from", O_CREAT | O_RDWR, 0600), to = open("to", O_CREAT | O_RDWR | O_DSYNC, 0600);
    off_t offset = 2;
    write(from, "abcdef", 6), lseek(from, 1, SEEK_SET);
    T(sendfile(to, from, &offset, 3) * 100 + offset);
    T(sendfile(to, from, 0, 99) * 100 + lseek(from, 0, SEEK_CUR));
    TEXT(buffer, pread(to, buffer, 99, 0));
    T(sendfile(open("to", O_WRONLY | O_APPEND), from, &offset, 1));
    struct flock lock = {F_WRLCK};
    int ends[2];
    T(pipe(ends) ?: fcntl(ends[0], F_OFD_GETLK, &lock) ?: lock.l_type);
    T(open("new/", O_CREAT | O_WRONLY, 0600));
    return DONE;
}
