#include "check.h"
#include <sys/statfs.h>
#include <sys/time.h>

static struct stat status;

static int mode(const char *path) { return lstat(path, &status) ?: status.st_mode; }

int main(void) {
    umask(022);
    T(umask(027));
    T(mkdir("a", 0777));
    T(mkdir("a", 0777));
    T(mkdir("x/y", 0777));
    T(mode("a"));
    int a = OK(open("a", O_RDONLY | O_DIRECTORY));
    T(mkdirat(a, "b/", 0700));
    T(close(openat(a, "b/../f", O_CREAT | O_WRONLY, 0666)));
    T(openat(99, "f", O_RDONLY));
    T(mode("a/f"));
    T(mode("a/f/"));
    T(mode("a/f/g"));
    T(open("a/f", O_RDONLY | O_DIRECTORY));
    T(stat("a", BAD));
    memset(buffer, 'n', 300);
    T(mode(buffer));
    T(symlink("a/f", "link"));
    T(symlinkat("loop", AT_FDCWD, "loop"));
    T(symlink("nothing", "dangling"));
    T(mode("link"));
    T(stat("link", &status) ?: status.st_mode);
    T(stat("loop", &status));
    T(open("link", O_RDONLY | O_NOFOLLOW));
    T(close(open("dangling", O_CREAT | O_WRONLY, 0600)) ?: mode("nothing"));
    TEXT(buffer, T(readlink("link", buffer, 99)));
    T(readlinkat(AT_FDCWD, "link", buffer, 2));
    T(readlink("a", buffer, 99));
    T(link("a/f", "hard"));
    T(linkat(AT_FDCWD, "a", AT_FDCWD, "hard2", 0));
    T(stat("hard", &status) ?: status.st_nlink);
    T(rename("hard", "a/f"));
    T(rename("hard", "a"));
    T(rename("a", "hard"));
    T(rename("a", "a/b/c"));
    T(rename("missing", "other"));
    T(renameat2(AT_FDCWD, "hard", AT_FDCWD, "link", RENAME_NOREPLACE));
    T(renameat(AT_FDCWD, "hard", a, "g"));
    T(mkdir("empty", 0700) ?: rename("empty", "a"));
    T(rename("a", "empty"));
    T(fstatat(a, "g", &status, 0));
    T(fstatat(a, "", &status, AT_EMPTY_PATH) ?: S_ISDIR(status.st_mode));
    T(rmdir("empty"));
    T(rmdir("empty/f"));
    T(unlink("empty"));
    T(unlinkat(a, "b", AT_REMOVEDIR));
    T(access("empty/f", R_OK | W_OK));
    T(access("empty/f", X_OK));
    T(access("empty/f", 99));
    T(chmod("empty/f", 0700) ?: faccessat(a, "f", X_OK, AT_EACCESS));
    T(fchmod(a, 0711) ?: mode("empty"));
    T(fchmodat(a, "missing", 0700, 0));
    T(chown("empty", getuid(), -1));
    T(lchown("missing", -1, -1));
    T(fchown(a, -1, -1));
    T(utimensat(a, "f", (struct timespec[]){{1, 0}, {77, 5}}, 0) ?: mode("empty/f") * 0 + status.st_mtime);
    T(utimes("empty/f", (struct timeval[]){{1, 0}, {78, 0}}) ?: mode("empty/f") * 0 + status.st_mtime);
    T(futimens(a, 0));
    T(mkfifo("fifo", 0600) ?: mode("fifo"));
    struct statfs space;
    T(statfs(".", &space) ?: space.f_bavail > 0);
    T(fstatfs(99, &space));

    struct dirent **entries;
    int count = T(scandir(".", &entries, 0, alphasort));
    for (int at = 0; at < count; at++) dprintf(1, "%s %d\n", entries[at]->d_name, entries[at]->d_type);
    T(syscall(SYS_getdents64, a, buffer, 4));
    T(syscall(SYS_getdents64, a, buffer, 999));
    T(syscall(SYS_getdents64, a, buffer, 999));
    T(lseek(a, 0, SEEK_SET) ?: syscall(SYS_getdents64, a, buffer, 999));
    T(chdir("nothing"));
    T(fchdir(a));
    T(syscall(SYS_getcwd, buffer, 2));
    TEXT(strrchr(getcwd(buffer, 999), '/'), 99);
    T(chdir("..") ?: mode("fifo"));
    sprintf(buffer, "/proc/self/fd/%d/f", a);
    T(mode(buffer));
    T(stat("/proc/self/exe", &status) ?: S_ISREG(status.st_mode));
    return DONE;
}
