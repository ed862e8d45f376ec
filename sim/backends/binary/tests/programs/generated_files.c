// Generates calls on files, folders, links and locks.
#include "generate.h"
#include <sys/file.h>
#include <sys/sendfile.h>

static char home[4096];

// No path leaves the sequence's folder: `..` never occurs in a link, and only ends a path in calls that cannot use it.
static const char *path(void) {
    static const char *PLAIN[] = {"a", "a", "b", "b", "c", "d", "e", "d/a", "d/b", "d/e", "e/a", "d/e/a"};
    static const char *ODD[] = {"a/", "c/", "d/", "d//e/", "./b", ".", "d/.", "a/.", "c/a", "c/./e", ""};
    return draw(5) ? ONE_OF(PLAIN) : ONE_OF(ODD);
}

static const char *path_or_parent(void) { return draw(25) ? path() : draw(2) ? "d/.." : "d/e/.."; }

static int folder(void) {
    int fd = some_fd();
    return !draw(type_of(fd) == S_IFDIR ? 2 : 20) ? fd : AT_FDCWD;
}

static long size(void) { return PICK(0, 1, 7, 100, 100, 4095, 4096, 5000, 20000); }
static long offset(void) { return PICK(0, 0, 1, 50, 4090, 4096, 9000, 70000); }
static int is_regular(int fd) { return type_of(fd) == S_IFREG && !(fcntl(fd, F_GETFL) & O_PATH); }

static void prepare(void) {
    getcwd(home, sizeof home), mkdir("d", 0700), mkdir("d/e", 0700);
    open("a", O_CREAT | O_RDWR, 0600), open("a", O_RDWR), open("a", O_RDWR | O_APPEND), open("d", O_RDONLY);
}

static void open_something(void) {
    make_room();
    int at = folder(), flags = PICK(O_RDONLY, O_RDONLY, O_WRONLY, O_RDWR, O_RDWR) | sometimes(O_APPEND, 4) | sometimes(O_TRUNC, 6);
    flags |= PICK(0, 0, 0, O_CREAT, O_CREAT, O_CREAT | O_EXCL, O_DIRECTORY) | sometimes(O_NOFOLLOW, 6) | sometimes(O_PATH, 10);
    flags |= sometimes(O_CLOEXEC, 4) | sometimes(O_NONBLOCK, 8);
    const char *name = path();
    if (draw(20)) say(openat(at, name, flags, 0600), "openat(%d, %s, %#o)", at, name, flags);
    else say(memfd_create("memory", 0), "memfd_create");
}

static void configure(int fd) {
    int other = FIRST + draw(LIMIT - FIRST), flags = sometimes(O_APPEND, 2) | sometimes(O_NONBLOCK, 2) | sometimes(O_WRONLY, 4);
    switch (draw(8)) {
    case 0: say(close(fd), "close(%d)", fd); break;
    case 1: make_room(), say(fcntl(fd, PICK(F_DUPFD, F_DUPFD_CLOEXEC), FIRST), "F_DUPFD(%d)", fd); break;
    case 2: say(dup2(fd, other), "dup2(%d, %d)", fd, other); break;
    case 3: say(dup3(fd, other, PICK(0, O_CLOEXEC, O_CLOEXEC, O_APPEND)), "dup3(%d, %d)", fd, other); break;
    case 4: say(fcntl(fd, F_SETFD, draw(4)), "F_SETFD(%d)", fd); break;
    case 5: say(fcntl(fd, F_SETFL, flags), "F_SETFL(%d, %#o)", fd, flags); break;
    case 6: say(ioctl(fd, PICK(FIOCLEX, FIONCLEX)), "FIOCLEX or FIONCLEX(%d)", fd); break;
    }
    say(fcntl(fd, F_GETFD), "F_GETFD(%d)", fd), say(fcntl(fd, F_GETFL), "F_GETFL(%d)", fd);
}

static void transfer(int fd) {
    long length = size(), at = draw(20) ? offset() : -2, half = draw(length + 1), done;
    struct iovec parts[] = {{buffer, half}, {0, 0}, {buffer + half, length - half}};
    // The calls with flags get none, because overlayfs has long ignored `RWF_APPEND`.
    int kind = draw(5);
    static const char *KINDS[] = {"plain", "at", "vector", "vector at", "vector with flags"};
    if (kind == 4 && draw(2)) at = -1;
    if (draw(2)) {
        fresh_bytes(length);
        done = kind == 0 ? write(fd, buffer, length) : kind == 1 ? pwrite(fd, buffer, length, at) : kind == 2 ? writev(fd, parts, 3)
             : kind == 3 ? pwritev(fd, parts, 3, at) : pwritev2(fd, parts, 3, at, 0);
        say(done, "write %s(%d, %ld, %ld)", KINDS[kind], fd, length, at);
    } else {
        done = kind == 0 ? read(fd, buffer, length) : kind == 1 ? pread(fd, buffer, length, at) : kind == 2 ? readv(fd, parts, 3)
             : kind == 3 ? preadv(fd, parts, 3, at) : preadv2(fd, parts, 3, at, 0);
        say_bytes(buffer, say(done, "read %s(%d, %ld, %ld)", KINDS[kind], fd, length, at));
    }
    if (is_regular(fd)) say(lseek(fd, 0, SEEK_CUR), "  offset");
}

static void say_status(int result, const struct stat *status) {
    // File systems disagree about the size and the links of a folder.
    if (!result && S_ISDIR(status->st_mode)) printf("  folder\n");
    else if (!result) printf("  type %o, %ld bytes, %ld links\n", status->st_mode & S_IFMT, status->st_size, status->st_nlink);
}

static void copy(int to, int from) {
    struct stat one, other;
    off_t at = offset(), *pointer = draw(2) ? &at : 0;
    long length = size() + 1;
    if (!is_regular(to) || !is_regular(from) || fstat(to, &one) || fstat(from, &other)) return;
    // A copy within one file can overlap, and its result then depends on the file system.
    if (one.st_ino == other.st_ino && one.st_dev == other.st_dev) return;
    say(sendfile(to, from, pointer, length), "sendfile(%d, %d, %ld, %ld)", to, from, pointer ? at : -1, length);
    printf("  offsets %ld %ld %ld\n", at, lseek(to, 0, SEEK_CUR), lseek(from, 0, SEEK_CUR));
}

static void use_mapping(int fd) {
    struct stat status;
    if (!is_regular(fd) || fstat(fd, &status) || !status.st_size) return;
    int writes = draw(2), sharing = PICK(MAP_SHARED, MAP_PRIVATE);
    char *start = mmap(0, status.st_size, PROT_READ | (writes ? PROT_WRITE : 0), sharing, fd, 0);
    if (say(start == MAP_FAILED ? -1 : 0, "mmap(%d, %d, %d)", fd, writes, sharing)) return;
    if (writes) start[draw(status.st_size)] = draw(256);
    say_bytes(start, status.st_size), munmap(start, status.st_size);
}

static void change_content(int fd) {
    long at = draw(15) ? offset() : -1, length = size();
    int whence = PICK(SEEK_SET, SEEK_CUR, SEEK_END, SEEK_END, 9);
    int mode = PICK(0, FALLOC_FL_KEEP_SIZE, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE);
    const char *name = path();
    struct stat status;
    switch (draw(9)) {
    case 0: case 1:
        if (!draw(3)) at = -at;
        if (type_of(fd) != S_IFDIR) say(lseek(fd, at, whence), "lseek(%d, %ld, %d)", fd, at, whence);
        break;
    case 2: say(ftruncate(fd, at), "ftruncate(%d, %ld)", fd, at); break;
    case 3: say(truncate(name, at), "truncate(%s, %ld)", name, at); break;
    case 4: say(fallocate(fd, mode, at, length), "fallocate(%d, %d, %ld, %ld)", fd, mode, at, length); break;
    case 5: if (type_of(fd) != S_IFDIR) say_unread(fd); break;
    case 6: copy(fd, some_fd()); break;
    case 7: use_mapping(fd); break;
    case 8: say_events(); break;
    }
    say_status(say(fstat(fd, &status), "fstat(%d)", fd), &status);
}

static void list(int at, const char *name) {
    struct dirent **entries;
    int count = scandirat(at, name, &entries, 0, alphasort);
    say(count, "list(%d, %s)", at, name);
    for (int entry = 0; entry < count; entry++) printf("  entry %s\n", entries[entry]->d_name);
}

static int ends_with_slash(const char *name) { return *name && name[strlen(name) - 1] == '/'; }

static void move(int from, const char *old, int to, const char *new) {
    int flags = PICK(0, 0, 0, RENAME_NOREPLACE, RENAME_EXCHANGE);
    long result = syscall(SYS_renameat2, from, old, to, new, flags);
    // XFS has another errno for a folder that is not empty.
    if (result && errno == EEXIST && !flags) errno = ENOTEMPTY;
    // Releases of Linux disagree about whether a slash behind a file's name counts before a move between ancestors does.
    if (result && (ends_with_slash(old) || ends_with_slash(new)) && (errno == ENOTEMPTY || errno == EINVAL)) errno = ENOTDIR;
    say(result, "renameat2(%d, %s, %d, %s, %d)", from, old, to, new, flags);
}

static void change_names(void) {
    int at = folder(), to = folder(), flags;
    const char *name = path_or_parent(), *other = path();
    struct stat status;
    char text[4096];
    switch (draw(16)) {
    case 0: case 1: say(mkdirat(at, name, 0700), "mkdirat(%d, %s)", at, name); break;
    case 2: case 3: flags = sometimes(AT_REMOVEDIR, 2), say(unlinkat(at, name, flags), "unlinkat(%d, %s, %#x)", at, name, flags); break;
    case 4: case 5: case 6: move(at, name, to, draw(9) ? other : path_or_parent()); break;
    case 7:
        flags = sometimes(AT_SYMLINK_FOLLOW, 2);
        say(linkat(at, other, to, name, flags), "linkat(%d, %s, %d, %s, %#x)", at, other, to, name, flags);
        break;
    case 8: case 9: say(symlinkat(other, at, name), "symlinkat(%s, %d, %s)", other, at, name); break;
    case 10: say_bytes(text, say(readlinkat(at, name, text, PICK(2, 100)), "readlinkat(%d, %s)", at, name)); break;
    case 11:
        flags = sometimes(AT_SYMLINK_NOFOLLOW, 2) | sometimes(AT_EMPTY_PATH, 3);
        say_status(say(fstatat(at, name, &status, flags), "fstatat(%d, %s, %#x)", at, name, flags), &status);
        break;
    case 12: say(syscall(SYS_faccessat, at, name, PICK(F_OK, R_OK | W_OK)), "faccessat(%d, %s)", at, name); break;
    case 13: list(at, other); break;
    case 14:
        if (draw(2)) chdir(home);
        else say(at == AT_FDCWD ? chdir(other) : fchdir(at), "chdir(%d, %s)", at, other);
        say(getcwd(text, sizeof text) ? 0 : -1, "getcwd") || printf("  at .%s\n", text + strlen(home));
        break;
    case 15:
        say(unlinkat(AT_FDCWD, "a", 1), "unlinkat with a bad flag");
        say(linkat(AT_FDCWD, "a", AT_FDCWD, "b", 1), "linkat with a bad flag");
        say(fstatat(AT_FDCWD, ".", &status, 1), "fstatat with a bad flag");
    }
}

static void record_lock(int fd, int command, int type) {
    struct flock lock = {type, PICK(SEEK_SET, SEEK_SET, SEEK_SET, SEEK_CUR, SEEK_END), 10 * draw(6), PICK(0, 10, 10, 20, 30, -10)};
    if (type_of(fd) == S_IFDIR) lock.l_whence = SEEK_SET;
    struct flock asked = lock;
    int result = fcntl(fd, command, &lock);
    say(result, "lock(%d, %d, type %d, %d, %ld, %ld)", fd, command, type, asked.l_whence, asked.l_start, asked.l_len);
    if (!result && (command == F_GETLK || command == F_OFD_GETLK))
        printf("  type %d, %d, %ld, %ld, %d\n", lock.l_type, lock.l_whence, lock.l_start, lock.l_len, lock.l_pid > 0 ? 1 : lock.l_pid);
}

static void lock(int fd) {
    int operation = PICK(LOCK_SH, LOCK_EX, LOCK_UN) | LOCK_NB;
    switch (draw(16)) {
    case 0: case 1: case 2: case 3: say(flock(fd, operation), "flock(%d, %d)", fd, operation); break;
    case 4: case 5: case 6: case 7: record_lock(fd, PICK(F_GETLK, F_OFD_GETLK), PICK(F_RDLCK, F_WRLCK)); break;
    case 8:
        // A child has the locks of its open files, but not those of its parent.
        fflush(stdout);
        pid_t child = fork();
        if (!child) record_lock(fd, F_GETLK, F_WRLCK), record_lock(fd, F_SETLK, F_WRLCK), exit(0);
        status_of(child);
        break;
    default: record_lock(fd, PICK(F_SETLK, F_OFD_SETLK), PICK(F_RDLCK, F_RDLCK, F_WRLCK, F_WRLCK, F_UNLCK, F_UNLCK, 7));
    }
}

static void step(void) {
    // Each sequence favours one kind of step, so that it reaches deeper states.
    static int favourite = -1;
    if (favourite < 0) favourite = draw(6);
    switch (draw(2) ? favourite : draw(8)) {
    case 0: case 1: case 2: change_names(); break;
    case 3: lock(some_fd()); break;
    case 4: transfer(some_fd()); break;
    case 5: change_content(some_fd()); break;
    case 6: open_something(); break;
    case 7: draw(2) ? configure(some_fd()) : open_something();
    }
}
