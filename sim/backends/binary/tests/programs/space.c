// Fills each folder among its arguments, which must be on a small file system. Every result is followed by the free blocks.
#include "check.h"
#include <sys/statfs.h>

enum { PAGE = 4096, PUNCH = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE };

// ext4 shows the blocks that it has freed only after a commit.
static long free_blocks(void) {
    struct statfs space;
    int folder = open(".", O_RDONLY);
    syncfs(folder), fstatfs(folder, &space), close(folder);
    return space.f_bavail;
}

#define S(...) (T(__VA_ARGS__), dprintf(1, "  %ld free\n", free_blocks()))

static int create(const char *name) { return open(name, O_RDWR | O_CREAT, 0600); }
static long length(int file) { return lseek(file, 0, SEEK_END); }

// ext4 with large folios takes or refuses an aligned group of pages as a whole. A write that partly fits must therefore run
// out of space at the end of such a group, or consist of one page.
static long pages_until_full(int file) {
    long pages = 0;
    while (write(file, buffer, PAGE) == PAGE) pages++;
    return pages;
}

static void writes(void) {
    int log = create("log");
    S(write(log, buffer, 100));
    S(write(log, buffer, 5 * PAGE));
    S(write(log, buffer, 4 * PAGE));
    S(write(log, buffer, 1));
    S(pwrite(log, buffer, 8 * PAGE, 0));
    S(close(create("empty")));
    S(rename("empty", "other"));
    S(ftruncate(log, 20 * PAGE));
    S(pwrite(log, buffer, 1, 15 * PAGE));
    S(fallocate(log, PUNCH, PAGE + 1, 3 * PAGE));
    S(pwrite(log, buffer, 2, 15 * PAGE - 1));
    S(pwrite(log, buffer, 6 * PAGE, 0));
    S(ftruncate(log, PAGE + 1));
    S(close(open("log", O_WRONLY | O_TRUNC)));
    close(log), unlink("log");
}

static void allocations(void) {
    int file = create("reserved");
    S(fallocate(file, FALLOC_FL_KEEP_SIZE, 0, 3 * PAGE));
    S(write(file, buffer, 2 * PAGE));
    S(ftruncate(file, 2 * PAGE));
    S(fallocate(file, 0, 0, 12 * PAGE));
    T(length(file));
    S(fallocate(file, 0, 0, 8 * PAGE));
    S(fallocate(file, 0, 0, 8 * PAGE + 1));
    S(pwrite(file, buffer, 8 * PAGE, 0));
    close(file), unlink("reserved");
}

static void names(void) {
    char target[200] = {0};
    memset(target, 'x', 150);
    S(mkdir("folder", 0700));
    S(symlink(target, "long"));
    int file = create("data");
    S(pages_until_full(file));
    S(mkdir("second", 0700));
    S(symlink(target, "longer"));
    S(symlink("x", "short"));
    S(link("data", "alias"));
    S(unlink("data"));
    void *mapping = mmap(0, PAGE, PROT_READ, MAP_SHARED, file, 0);
    S(unlink("alias"));
    S(close(file));
    S(munmap(mapping, PAGE));
    S(rmdir("folder"));
    S(unlink("long"));
}

static void replacement(void) {
    int old = create("old"), new = create("new");
    S(write(old, buffer, 5 * PAGE));
    S(pages_until_full(new));
    close(old);
    // The space must be usable at once, without a sync.
    T(rename("new", "old")), S(write(new, buffer, 4 * PAGE));
}

int main(int count, char **words) {
    memset(buffer, 'x', sizeof buffer);
    for (int at = 1; at < count; at++) {
        dprintf(1, "in %s\n", words[at]);
        if (chdir(words[at])) return 1;
        int filler = create("filler");
        // The filler can need a block for its own list of extents, so it grows in two steps.
        fallocate(filler, 0, 0, (free_blocks() - 20) * PAGE);
        S(fallocate(filler, 0, length(filler), (free_blocks() - 8) * PAGE));
        writes(), allocations(), names(), replacement();
        if (chdir("..")) return 1;
    }
    return DONE;
}
