// System V semaphores, descriptors of processes, subreapers, asynchronous requests and inotify.
#include "check.h"
#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/sem.h>

#define OP(index, change, flags) &(struct sembuf){index, change, flags}, 1

static void semaphores(void) {
    T(semget(IPC_PRIVATE, 0, 0600));
    int set = OK(semget(IPC_PRIVATE, 2, 0600));
    T(semop(set, OP(0, -1, IPC_NOWAIT)));
    T(semop(set, OP(2, 1, 0)));
    T(semtimedop(set, OP(0, -1, 0), &(struct timespec){0, 1000000}));
    T(semop(set, (struct sembuf[]){{0, 1, 0}, {1, -1, IPC_NOWAIT}}, 2));
    T(semctl(set, 0, GETVAL));
    T(semctl(set, 0, SETVAL, 40000));
    T(semctl(set, 5, GETVAL));
    T(semctl(set, 0, SETALL, (unsigned short[]){1, 32767}));
    T(semop(set, OP(1, 1, 0)));
    T(semctl(set, 1, GETPID) == getpid());
    pid_t child = fork();
    if (!child) _exit(semop(set, OP(0, -1, SEM_UNDO)) || semop(set, OP(1, 0, 0)));
    while (!semctl(set, 1, GETZCNT)) usleep(1000);
    T(semctl(set, 0, GETVAL));
    T(semctl(set, 1, SETVAL, 0) ?: semop(set, OP(1, 1, 0)) ?: status_of(child));
    T(semctl(set, 1, SETVAL, 0));
    T(semctl(set, 0, GETVAL));
    struct semid_ds status;
    T(semctl(set, 0, IPC_STAT, &status) ?: status.sem_nsems);
    if (!(child = fork())) _exit(semop(set, OP(1, -1, 0)) ? errno : 0);
    while (!semctl(set, 1, GETNCNT)) usleep(1000);
    T(semctl(set, 0, IPC_RMID));
    T(status_of(child) >> 8);
    T(semop(set, OP(0, 1, 0)));
}

static void descriptors_of_processes(void) {
    siginfo_t info = {0};
    pid_t child = fork();
    if (!child) for (;;) pause();
    int fd = T(syscall(SYS_pidfd_open, child, 0)), impatient = T(syscall(SYS_pidfd_open, child, O_NONBLOCK));
    T(syscall(SYS_pidfd_open, child, 1));
    int own = open("/proc/self", O_DIRECTORY), all = open("/proc", O_DIRECTORY);
    T(syscall(SYS_pidfd_send_signal, own, 0, 0, 0)), close(own);
    T(syscall(SYS_pidfd_send_signal, all, 0, 0, 0)), close(all);
    T(fcntl(fd, F_GETFD));
    T(events(fd, 0));
    T(waitid(P_PIDFD, impatient, &info, WEXITED));
    T(waitid(P_PIDFD, 1, &info, WEXITED));
    T(syscall(SYS_pidfd_send_signal, fd, SIGTERM, 0, 0));
    T(events(fd, 60000));
    T(waitid(P_PIDFD, fd, &info, WEXITED) ?: info.si_status);
    T(syscall(SYS_pidfd_send_signal, fd, 0, 0, 0));
    T(waitid(P_PIDFD, fd, &info, WEXITED));
    if (!syscall(SYS_clone, CLONE_PIDFD | SIGCHLD, 0, &fd, 0, 0)) _exit(7);
    T(waitid(P_PIDFD, fd, &info, WEXITED) ?: info.si_status);
}

static void subreaper(void) {
    int is_set, status;
    pid_t me = getpid();
    T(prctl(PR_SET_CHILD_SUBREAPER, 1));
    T(prctl(PR_GET_CHILD_SUBREAPER, &is_set) ?: is_set);
    pid_t child = fork();
    if (!child) {
        if (fork()) _exit(0);
        while (getppid() != me) usleep(1000);
        _exit(9);
    }
    T(status_of(child));
    T(wait(&status) > 0 ? status >> 8 : -1);
    T(wait(0));
}

static void requests(void) {
    aio_context_t context = 0;
    struct io_event done[4];
    int fd = open("file", O_RDWR | O_CREAT, 0600), counter = eventfd(0, 0);
#define SUBMIT(...) syscall(SYS_io_submit, context, 1, &(struct iocb *){&(struct iocb){__VA_ARGS__}})
#define RESULT (syscall(SYS_io_getevents, context, 1, 4, done, 0) == 1 ? done->res + 1000 * done->data : -1)
    T(syscall(SYS_io_setup, 0, &context));
    T(syscall(SYS_io_setup, 4, &context));
    T(syscall(SYS_io_setup, 4, &context));
    T(syscall(SYS_io_getevents, context, 1, 4, done, &(struct timespec){0, 1000000}));
    T(SUBMIT(.aio_data = 1, .aio_lio_opcode = IOCB_CMD_PWRITE, .aio_fildes = fd, .aio_buf = (long)"hello", .aio_nbytes = 5, .aio_offset = 2));
    T(RESULT);
    T(SUBMIT(.aio_data = 2, .aio_lio_opcode = IOCB_CMD_FDSYNC, .aio_fildes = fd, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = counter));
    T(read(counter, buffer, 8) ? *buffer : -1);
    T(RESULT);
    T(SUBMIT(.aio_lio_opcode = IOCB_CMD_PWRITEV, .aio_fildes = fd, .aio_buf = (long)&(struct iovec){"ab", 2}, .aio_nbytes = 1, .aio_rw_flags = RWF_DSYNC));
    T(RESULT);
    T(SUBMIT(.aio_lio_opcode = IOCB_CMD_PREAD, .aio_fildes = fd, .aio_buf = (long)buffer, .aio_nbytes = 99));
    TEXT(buffer, RESULT);
    T(SUBMIT(.aio_lio_opcode = IOCB_CMD_PREAD, .aio_fildes = 99));
    T(SUBMIT(.aio_lio_opcode = 77, .aio_fildes = fd));
    T(syscall(SYS_io_destroy, context));
    T(syscall(SYS_io_destroy, context));
}

static void show_events(int fd, const char *after) {
    int length = read(fd, buffer, sizeof buffer);
    for (struct inotify_event *it = (void *)buffer; (char *)it < buffer + length; it = (void *)(it->name + it->len))
        dprintf(1, "%s: watch %d, mask %x, %s, %d '%s'\n", after, it->wd, it->mask, it->cookie ? "paired" : "alone", it->len, it->len ? it->name : "");
}

static void watches(void) {
    int fd = inotify_init1(IN_NONBLOCK), file, waiting;
#define CHANGE(...) (__VA_ARGS__), show_events(fd, #__VA_ARGS__)
    mkdir("a", 0700), mkdir("b", 0700);
    T(inotify_add_watch(fd, "missing", IN_CREATE));
    T(inotify_add_watch(fd, "file", IN_CREATE | IN_ONLYDIR));
    T(inotify_add_watch(1, "a", IN_CREATE));
    T(inotify_add_watch(fd, "a", IN_ALL_EVENTS));
    T(inotify_add_watch(fd, "b", IN_MOVED_TO));
    T(inotify_add_watch(fd, "b", IN_DELETE | IN_DELETE_SELF | IN_MASK_ADD));
    T(read(fd, buffer, 99));
    CHANGE(file = open("a/one", O_RDWR | O_CREAT, 0600));
    T(inotify_add_watch(fd, "a/one", IN_ALL_EVENTS));
    write(file, "x", 1);
    T(events(fd, 0));
    T(ioctl(fd, FIONREAD, &waiting) ?: waiting);
    T(read(fd, buffer, 17));
    CHANGE(pread(file, buffer, 1, 0), fchmod(file, 0400), close(file));
    CHANGE(rename("a/one", "b/two"));
    CHANGE(link("b/two", "a/three"));
    CHANGE(unlink("a/three"));
    CHANGE(mkdir("a/inner", 0700), rmdir("a/inner"));
    CHANGE(close(creat("new", 0600)), rename("new", "b/two"));
    CHANGE(unlink("b/two"), rmdir("b"));
    CHANGE(inotify_add_watch(fd, "a", IN_CREATE | IN_ONESHOT), symlink("x", "a/l"), symlink("x", "a/m"));
    CHANGE(inotify_rm_watch(fd, inotify_add_watch(fd, "a", IN_CREATE)));
    T(inotify_rm_watch(fd, 1));
}

int main(void) {
    semaphores(), descriptors_of_processes(), subreaper(), requests(), watches();
    return DONE;
}
