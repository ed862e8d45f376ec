// Opens each of a list of paths under each restriction of `openat2`, and passes bad arguments.
#include "check.h"
#include <linux/openat2.h>

static int folder;

// Returns the mode of the file that the path has led to.
static int opened(const char *path, long flags, long mode, long resolve) {
    struct stat status;
    int fd = syscall(SYS_openat2, folder, path, &(struct open_how){flags, mode, resolve}, 24);
    return fd < 0 ? -1 : (fstat(fd, &status), close(fd), status.st_mode);
}

int main(void) {
    T(mkdir("a", 0710) ?: mkdir("a/b", 0711) ?: close(creat("f", 0600)) ?: close(creat("a/f", 0640)));
    T(symlink("f", "a/near") ?: symlink("../f", "a/up") ?: symlink("/f", "a/far") ?: symlink("b", "a/down"));
    folder = dup2(open("a", O_PATH), 50);
    const char *paths[] = {"f", ".", "", "b/../f", "../f", "b/../../a/f", "/f", "near", "up", "far", "down/../f", "none/..",
                           "/proc/self/fd/50/f", "/proc/self/cwd/f", "/proc/self/stat"};
    int limits[] = {0, RESOLVE_BENEATH, RESOLVE_IN_ROOT, RESOLVE_NO_SYMLINKS, RESOLVE_NO_MAGICLINKS};
    for (int limit = 0; limit < 5; limit++)
        for (int at = 0; at < sizeof paths / sizeof *paths; at++) {
            int result;
            // A rename anywhere on the machine can make Linux ask for another attempt.
            do result = opened(paths[at], O_RDONLY, 0, limits[limit]);
            while (result < 0 && errno == EAGAIN);
            show(paths[at], result, 0);
        }
    T(opened("near", O_PATH | O_NOFOLLOW, 0, RESOLVE_NO_SYMLINKS));
    T(opened("/new", O_CREAT | O_EXCL | O_RDWR, 0600, RESOLVE_IN_ROOT) + access("a/new", F_OK));
    T(opened("f", O_RDONLY, 0600, 0));
    T(opened("f", O_PATH | O_RDWR, 0, 0));
    T(opened("f", 1L << 60, 0, 0));
    T(opened("f", O_RDONLY, 0, RESOLVE_BENEATH | RESOLVE_IN_ROOT));
    T(syscall(SYS_openat2, folder, "f", buffer, 16));
    OK(syscall(SYS_openat2, folder, "f", buffer, 256));
    buffer[255] = 1;
    T(syscall(SYS_openat2, folder, "f", buffer, 256));
    T(syscall(SYS_openat2, folder, "f", BAD, 24));
    return DONE;
}
