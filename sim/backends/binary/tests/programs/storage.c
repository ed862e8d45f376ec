#include "check.h"
#include <sys/resource.h>

#define PAGE 4096

static int new(const char *path, int flags) { return open(path, O_RDWR | O_CREAT | flags, 0600); }

static long size(int file) { return lseek(file, 0, SEEK_END); }

static int lock(int file, int command, long start) { return fcntl(file, command, &(struct flock){F_WRLCK, SEEK_SET, start, 1}); }

int main(void) {
    int file = new("file", 0), ends[2];
    pipe(ends);
    T(pwritev2(file, &(struct iovec){"abc", 3}, 1, 0, RWF_DSYNC));
    T(pwritev2(file, &(struct iovec){"defg", 4}, 1, 3, RWF_SYNC));
    // A file in memory is used, because overlayfs has long ignored `RWF_APPEND`.
    int appended = memfd_create("appended", 0);
    write(appended, "abc", 3), T(pwritev2(appended, &(struct iovec){"defg", 4}, 1, 0, RWF_APPEND) + size(appended)), close(appended);
    T(pwritev2(file, &(struct iovec){"x", 1}, 1, 0, 1 << 30));
    T(fallocate(file, FALLOC_FL_PUNCH_HOLE, 1, 2));
    T(fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 1, 2));
    T(pread(file, buffer, 9, 0) + buffer[0] + buffer[1] + buffer[2] + buffer[3]);
    T(fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 6, 1 << 20) ?: size(file));
    T(fallocate(file, FALLOC_FL_KEEP_SIZE, 0, 1 << 20) ?: size(file));
    T(sync_file_range(file, 0, 0, 7));
    T(sync_file_range(file, -1, 0, 7));
    T(sync_file_range(file, 0, 0, 8));
    T(sync_file_range(ends[1], 0, 0, 7));
    T(fsync(ends[1]));
    T(fsync(open("file", O_PATH)));
    T(syncfs(99));

    T(ftruncate(file, 3 * PAGE));
    char *bytes = mmap(0, 3 * PAGE, PROT_READ, MAP_SHARED, file, 0);
    T(mprotect(bytes + 1, PAGE, PROT_WRITE));
    T(mprotect(bytes, 3 * PAGE, PROT_READ | PROT_WRITE));
    T(mprotect(mmap(0, PAGE, PROT_READ, MAP_SHARED, open("file", O_RDONLY), 0), PAGE, PROT_WRITE));
    T(msync(bytes, PAGE, MS_SYNC | MS_ASYNC));
    T(msync(bytes, PAGE, 64));
    T(munmap(bytes + PAGE, PAGE) ?: msync(bytes, 3 * PAGE, MS_SYNC));
    T(msync(bytes + PAGE, PAGE, MS_ASYNC));
    T(msync(bytes + 2 * PAGE, PAGE, MS_SYNC));
    T(mremap(bytes + PAGE, PAGE, 2 * PAGE, MREMAP_MAYMOVE));
    T(*(char *)mremap(bytes, PAGE, 1 << 20, MREMAP_MAYMOVE));

    int memory = memfd_create("sealed", MFD_ALLOW_SEALING);
    T(fcntl(memfd_create("plain", 0), F_ADD_SEALS, F_SEAL_WRITE));
    T(write(memory, "abc", 3));
    T(fcntl(memory, F_ADD_SEALS, F_SEAL_GROW) ?: write(memory, "d", 1));
    T(ftruncate(memory, 4));
    T(ftruncate(memory, 2));
    T(fcntl(memory, F_ADD_SEALS, F_SEAL_SHRINK) ?: ftruncate(memory, 1));
    bytes = mmap(0, 2, PROT_WRITE, MAP_SHARED, memory, 0);
    T(fcntl(memory, F_ADD_SEALS, F_SEAL_WRITE));
    T(munmap(bytes, 2) ?: fcntl(memory, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_SEAL));
    T(pwrite(memory, "x", 1, 0));
    T(mmap(0, 2, PROT_WRITE, MAP_SHARED, memory, 0));
    T(fcntl(memory, F_GET_SEALS) & 15);

    T(lock(file, F_SETLK, 0));
    pid_t child = fork();
    if (!child) lock(file, F_SETLK, 1), write(ends[1], "x", 1), _exit(lock(file, F_SETLKW, 0) ? errno : 0);
    read(ends[0], buffer, 1);
    // Whichever of the two comes second is refused.
    int error = lock(file, F_SETLKW, 1) ? errno : 0;
    close(file);
    T(error + (status_of(child) >> 8));

    struct stat status;
    sprintf(buffer, "/proc/self/fd/%d", ends[0]);
    int handle = open(buffer, O_PATH);
    close(ends[0]), close(ends[1]);
    T(fstat(handle, &status) ?: S_ISFIFO(status.st_mode));
    mkdir("outer", 0700), mkdir("outer/inner", 0700);
    int inner = open("outer/inner", O_RDONLY);
    rmdir("outer/inner"), rmdir("outer"), fsync(open(".", O_RDONLY));
    T(syscall(SYS_getdents64, inner, buffer, 999));
    T(renameat(AT_FDCWD, "file", inner, "file"));

    file = new("limited", 0);
    if (!(child = fork())) {
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}), setrlimit(RLIMIT_FSIZE, &(struct rlimit){10, 10});
        if (write(file, buffer, 99) == 10) write(file, buffer, 1);
        _exit(0);
    }
    T(status_of(child));
    if (!(child = fork())) {
        signal(SIGXFSZ, SIG_IGN), setrlimit(RLIMIT_FSIZE, &(struct rlimit){10, 10});
        _exit(ftruncate(file, 11) ? errno : 0);
    }
    T(status_of(child) >> 8);
    return DONE;
}
