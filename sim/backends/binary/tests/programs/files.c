#include "check.h"
#include <sys/file.h>

int main(void) {
    struct stat status;
    T(open("missing", O_RDONLY));
    T(open(BAD, O_RDONLY));
    T(open("", O_RDONLY));
    int fd = OK(open("file", O_RDWR | O_CREAT | O_EXCL, 0600));
    T(open("file", O_RDWR | O_CREAT | O_EXCL, 0600));
    T(write(fd, "hello world", 11));
    T(write(fd, BAD, 1));
    T(write(fd, "", 0));
    T(read(fd, buffer, 9));
    T(lseek(fd, -5, SEEK_END));
    T(read(fd, BAD, 5));
    TEXT(buffer, T(read(fd, buffer, 99)));
    T(lseek(fd, -99, SEEK_CUR));
    T(lseek(fd, 0, 77));
    T(lseek(fd, 99, SEEK_DATA));
    T(pwrite(fd, "J", 1, 0));
    TEXT(buffer, T(pread(fd, buffer, 5, 0)));
    T(pread(fd, buffer, 5, -1));
    T(lseek(fd, 0, SEEK_CUR));
    struct iovec parts[] = {{"ab", 2}, {"", 0}, {"cde", 3}}, into[] = {{buffer, 4}, {buffer + 4, 99}};
    T(writev(fd, parts, 3));
    T(writev(fd, parts, 2000));
    T(pwritev(fd, parts, 3, 20));
    T(preadv(fd, into, 2, 8));
    T(buffer[9]);
    T(preadv2(fd, into, 2, -1, 0));
    T(pwritev2(fd, parts, 1, -1, 0));
    T(lseek(fd, 0, SEEK_SET));
    T(readv(fd, into, 2));
    T(ftruncate(fd, 3));
    T(ftruncate(fd, -1));
    T(fallocate(fd, 0, 0, 100));
    T(fallocate(fd, 0, 0, 0));
    T(fstat(fd, &status) ?: status.st_size);
    T(fsync(fd));
    T(fdatasync(fd));
    T(fsync(99));
    T(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED));
    T(sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE));

    int reader = OK(open("file", O_RDONLY)), appender = OK(open("file", O_WRONLY | O_APPEND | O_DSYNC));
    T(write(reader, "x", 1));
    T(read(appender, buffer, 1));
    T(ftruncate(reader, 0));
    T(write(appender, "end", 3));
    T(lseek(appender, 0, SEEK_CUR));
    T(unlink("file"));
    TEXT(buffer, T(pread(reader, buffer, 9, 100)));
    T(fstat(reader, &status) ?: status.st_nlink);

    T(flock(fd, LOCK_EX));
    T(flock(reader, LOCK_SH | LOCK_NB));
    T(flock(fd, 77));
    struct flock lock = {.l_type = F_WRLCK, .l_start = 5, .l_len = 10};
    T(fcntl(reader, F_SETLK, &lock));
    T(fcntl(fd, F_SETLK, &lock));
    pid_t child = fork();
    if (!child) {
        struct flock asked = {.l_type = F_RDLCK, .l_len = 6}, before = {.l_type = F_WRLCK, .l_len = 5};
        T(fcntl(fd, F_SETLK, &asked));
        T(fcntl(fd, F_SETLK, &before));
        T(fcntl(fd, F_GETLK, &asked) ?: asked.l_pid == getppid() && asked.l_start == 5 && asked.l_len == 10);
        _exit(0);
    }
    T(status_of(child));
    T(fcntl(appender, F_OFD_SETLK, &lock));
    T(close(fd));
    T(close(fd));
    T(fcntl(appender, F_OFD_SETLKW, &lock));
    T(flock(reader, LOCK_SH | LOCK_NB));

    T(read(open("/dev/null", O_RDONLY), buffer, 9));
    T(write(open("/dev/null", O_WRONLY), buffer, 9));
    T(read(open("/dev/zero", O_RDONLY), buffer, 9) + buffer[3]);
    T(read(open("/dev/urandom", O_RDONLY), buffer, 9));
    T(read(open(".", O_RDONLY), buffer, 9));
    T(open(".", O_WRONLY));
    T(write(creat("other", 0600), "abc", 3));
    T(truncate("other", 1));
    T(truncate(".", 1));
    T(fstat(open("other", O_RDWR | O_TRUNC), &status) ?: status.st_size);
    T(write(memfd_create("name", 0), "abc", 3));
    return DONE;
}
